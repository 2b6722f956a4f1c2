package org.haarbiter.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReadRoutesTest {
    private static final ReadRoutes ROUTES =
            parse("readers shop a:1,b:1,[::1]:1 3 ro.shop a:1,b:1 reports [::1]:1 reports.north b:1 later-field");

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "ro.shop.db.example       | [a:1, b:1]",
                "shop-ro                  | [a:1, b:1]",
                "Reports.db.example       | [[::1]:1]",
                "reports.north.db.example | [b:1]",
                "reports-2.db.example     | null",
                "shop-rw.db.example       | null",
                "db-1                     | null"
            })
    void findsTheServersOfAHost(String host, String servers) {
        assertThat(String.valueOf(ROUTES.serversFor("shop", host))).isEqualTo(servers);
    }

    @Test
    void readNameNeverStandsForThePrimary() {
        assertThat(ReadRoutes.NONE.serversFor("shop", "shop-ro.db.example")).isEmpty();
    }

    @Test
    void rejectsAMalformedMessage() {
        assertThatThrownBy(() -> parse("readers shop a:1 2 shop-ro a:1")).hasMessageContaining("2 pairs");
        assertThatThrownBy(() -> parse("readers shop a 0")).hasMessageContaining("'a'; expected HOST:PORT");
    }

    private static ReadRoutes parse(String message) {
        return ReadRoutes.parse(List.of(message.split(" ", -1)));
    }
}
