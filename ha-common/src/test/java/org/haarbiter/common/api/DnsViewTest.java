package org.haarbiter.common.api;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class DnsViewTest {
    private static DnsView view(String zone, DnsView.Provider.Kind kind, String server, String description) {
        return new DnsView(
                zone, description, new DnsView.Provider(kind, server), List.of("{group}-rw"), List.of(), List.of());
    }

    @Test
    void zoneIsSharedByProviderServerAndNameRegardlessOfDescription() {
        DnsView view = view("db.test.", DnsView.Provider.Kind.RFC2136, "ns1:53", "one text");

        assertThat(view.sharesZoneWith(view("DB.test.", DnsView.Provider.Kind.RFC2136, "NS1:53", "another text")))
                .isTrue();
        assertThat(List.of(
                        view("other.test.", DnsView.Provider.Kind.RFC2136, "ns1:53", "one text"),
                        view("db.test.", DnsView.Provider.Kind.RFC2136, "ns2:53", "one text"),
                        view("", DnsView.Provider.Kind.NONE, "", "")))
                .noneMatch(view::sharesZoneWith);
    }

    @Test
    void embeddedZoneIsNeverShared() {
        assertThat(List.of(
                        view("db.test.", DnsView.Provider.Kind.EMBEDDED, "", ""),
                        view("db.test.", DnsView.Provider.Kind.ZONE_FILE, "", "")))
                .noneMatch(view -> view.sharesZoneWith(view));
        assertThat(view("", DnsView.Provider.Kind.NONE, "", "")
                        .sharesZoneWith(view("", DnsView.Provider.Kind.NONE, "", "")))
                .isTrue();
    }
}
