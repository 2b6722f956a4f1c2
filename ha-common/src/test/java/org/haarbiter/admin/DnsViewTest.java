package org.haarbiter.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.admin.DnsView.Provider;
import org.junit.jupiter.api.Test;

class DnsViewTest {
    private static DnsView view(String zone, Provider.Kind kind, String server, String description) {
        return new DnsView(zone, description, new Provider(kind, server), List.of("{group}-rw"), List.of(), List.of());
    }

    @Test
    void zoneIsSharedByProviderServerAndNameRegardlessOfDescription() {
        DnsView view = view("db.test.", Provider.Kind.RFC2136, "ns1:53", "one text");

        assertThat(view.sharedWith(view("DB.test.", Provider.Kind.RFC2136, "NS1:53", "another text")))
                .isTrue();
        assertThat(List.of(
                        view("other.test.", Provider.Kind.RFC2136, "ns1:53", "one text"),
                        view("db.test.", Provider.Kind.RFC2136, "ns2:53", "one text"),
                        view("db.test.", Provider.Kind.POWERDNS_API, "ns1:53", "one text"),
                        view("", Provider.Kind.NONE, "", "")))
                .noneMatch(view::sharedWith);
    }

    @Test
    void zoneHeldByTheMastersIsNeverShared() {
        assertThat(List.of(
                        view("db.test.", Provider.Kind.EMBEDDED, "", ""),
                        view("db.test.", Provider.Kind.ZONE_FILE, "", "")))
                .noneMatch(view -> view.sharedWith(view));
        assertThat(view("", Provider.Kind.NONE, "", "").sharedWith(view("", Provider.Kind.NONE, "", "")))
                .isTrue();
    }
}
