package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/** A real BIND and a real Knot as secondaries of the embedded server. */
@Tag("components")
@Tag("ci")
class AuthoritativeServerIT {

    @TempDir
    static Path directory;

    private static final HostPort PRIMARY = DnsFixtures.freeEndpoint();
    private static AuthoritativeServer server;
    private static List<RealSecondary> secondaries;
    private static ZoneContents contents = DnsFixtures.zone(1);

    @BeforeAll
    static void start() throws IOException {
        HostPort bind = DnsFixtures.freeEndpoint();
        HostPort knot = DnsFixtures.freeEndpoint();
        server = new AuthoritativeServer(
                DnsFixtures.settings(
                        PRIMARY,
                        new DnsServerSettings.Zone(
                                List.of("k1"),
                                List.of(),
                                List.of(
                                        new DnsServerSettings.Secondary(bind, "k1"),
                                        new DnsServerSettings.Secondary(knot, "k1"))),
                        DnsServerSettings.RateLimit.DEFAULTS,
                        null),
                () -> new Staleness(0, 0));
        server.start();
        server.serve(contents);
        secondaries = List.of(
                RealSecondary.bind(directory.resolve("bind"), bind, PRIMARY, DnsFixtures.SECRET),
                RealSecondary.knot(directory.resolve("knot"), knot, PRIMARY, DnsFixtures.SECRET));
        await("both secondaries have transferred the zone", 1);
    }

    @AfterAll
    static void stop() {
        secondaries.forEach(RealSecondary::close);
        server.close();
    }

    private static void await(String description, long serial) {
        try {
            DnsFixtures.await(
                    description, () -> secondaries.stream().allMatch(secondary -> secondary.serial() == serial));
        } catch (AssertionError e) {
            StringBuilder logs = new StringBuilder(String.valueOf(e.getMessage()));
            secondaries.forEach(secondary -> logs.append("\n--- ").append(secondary.log()));
            throw new AssertionError(logs.toString(), e);
        }
    }

    private static Set<String> addresses(HostPort target, String name, int type) throws IOException {
        Set<String> addresses = new TreeSet<>();
        for (Record record : DnsFixtures.resolve(target, name, type).getSection(Section.ANSWER)) {
            addresses.add(record.getTTL() + " " + record.rdataToString());
        }
        return addresses;
    }

    /** Asserts that the secondaries return the same answers as the primary for every name. */
    private static void assertSecondariesMatchPrimary() throws IOException {
        Set<String> names = new TreeSet<>(contents.names().keySet());
        names.add("gone");
        for (String name : names) {
            for (int type : new int[] {Type.A, Type.AAAA, Type.SRV, Type.TXT, Type.CNAME}) {
                String fqdn = name + "." + DnsFixtures.ZONE;
                if (name.startsWith("loop")) {
                    continue; // servers differ in how far they follow a CNAME loop
                }
                for (RealSecondary secondary : secondaries) {
                    assertThat(addresses(secondary.address(), fqdn, type))
                            .as("%s %s at %s", fqdn, Type.string(type), secondary.address())
                            .isEqualTo(addresses(PRIMARY, fqdn, type));
                }
            }
        }
    }

    @Test
    void changesAreTransferredIncrementally() throws IOException {
        assertSecondariesMatchPrimary();
        DnsServerMetrics.Snapshot before = server.metrics();
        for (int i = 0; i < 20; i++) {
            contents = contents.next(contents.serial() + 1)
                    .put("orders-rw", DnsFixtures.aRecords(1, "10.5.0." + i))
                    .put("new-" + i, DnsFixtures.aRecords(1, "10.6.0." + i))
                    .remove("new-" + (i - 3))
                    .build();
            assertThat(server.serve(contents).result()).isEqualTo(ServeOutcome.Result.SERVED);
        }
        await("both have the last change", contents.serial());
        assertSecondariesMatchPrimary();
        DnsServerMetrics.Snapshot after = server.metrics();
        assertThat(after.transfers().full())
                .as("no further full transfer")
                .isEqualTo(before.transfers().full());
        assertThat(after.transfers().incremental() - before.transfers().incremental())
                .isGreaterThanOrEqualTo(2);
        assertThat(after.transfers().failed()).isZero();
        assertThat(after.badSignatures()).isEqualTo(before.badSignatures());
        DnsFixtures.await(
                "the primary reports the secondaries as up to date",
                () -> server.secondaries().stream()
                        .allMatch(state -> state.acknowledgedSerial() == contents.serial()
                                && state.transferredSerial() == contents.serial()));
    }

    @Test
    void wrongSecretPreventsTransfer() throws IOException {
        long before = server.metrics().badSignatures();
        try (RealSecondary unauthenticated = RealSecondary.bind(
                directory.resolve("unauthorized"),
                DnsFixtures.freeEndpoint(),
                PRIMARY,
                "d3Jvbmcgc2VjcmV0IG9mIGEgc3RyYW5nZXI=")) {
            DnsFixtures.await(
                    "the signature is rejected", () -> server.metrics().badSignatures() > before);
            DnsFixtures.await(
                    "the secondary logs the TSIG error",
                    () -> unauthenticated.log().contains("tsig indicates error"));
            assertThat(unauthenticated.serial()).isEqualTo(-1);
        }
    }
}
