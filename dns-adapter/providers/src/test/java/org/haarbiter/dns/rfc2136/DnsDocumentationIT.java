package org.haarbiter.dns.rfc2136;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult.State;
import org.haarbiter.dns.testkit.DnsServers;
import org.haarbiter.dns.testkit.DocumentedDnsServers;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Servers that are set up as {@code docs/how-to/dns.md} says take updates, and their secondaries follow. */
@Tag("components")
class DnsDocumentationIT {

    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    @TempDir
    Path directory;

    @Test
    void documentedBindConfigWorks() throws IOException {
        try (DocumentedDnsServers servers = DocumentedDnsServers.bind(directory)) {
            assertPublishesAndReplicates(servers);
        }
    }

    @Test
    void documentedKnotConfigWorks() throws IOException {
        try (DocumentedDnsServers servers = DocumentedDnsServers.knot(directory)) {
            assertPublishesAndReplicates(servers);
        }
    }

    @Test
    void documentedPowerDnsConfigWorks() throws IOException {
        try (DocumentedDnsServers servers = DocumentedDnsServers.powerDns(directory)) {
            assertPublishesAndReplicates(servers);
        }
    }

    private static void assertPublishesAndReplicates(DocumentedDnsServers servers) {
        Rfc2136Settings settings = new Rfc2136Settings(
                DocumentedDnsServers.DOCUMENTED_ZONE,
                servers.primary(),
                List.of(servers.primary(), servers.secondary()),
                "arbiter",
                "hmac-sha256",
                DnsServers.SECRET,
                1);
        try (Rfc2136Provider provider = new Rfc2136Provider(settings)) {
            for (int epoch = 1; epoch <= 2; epoch++) {
                DesiredRecords desired = new DesiredRecords(
                        "orders",
                        epoch,
                        "_ha-epoch.orders",
                        List.of(new AddressName("orders-rw", List.of("10.0.0." + epoch), 1)));
                PublishOutcome outcome = provider.publish(desired, TIMEOUT);
                assertThat(outcome.result()).as(outcome.detail()).isEqualTo(Result.PUBLISHED);
                DnsServers.await(
                        "the secondary",
                        () -> provider.readBack(desired, TIMEOUT).stream()
                                .allMatch(result -> result.state() == State.MATCHES));
                assertThat(provider.warnings(desired, TIMEOUT)).isEmpty();
            }
        }
    }
}
