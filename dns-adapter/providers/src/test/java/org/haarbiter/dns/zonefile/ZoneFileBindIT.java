package org.haarbiter.dns.zonefile;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.VerificationResult.State;
import org.haarbiter.dns.testkit.DnsServers;
import org.haarbiter.dns.testkit.DocumentedDnsServers;
import org.haarbiter.dns.zonefile.ZoneFileSettings.Format;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a BIND primary that includes the managed file (see {@code docs/how-to/dns.md}), and its secondary. */
@Tag("components")
class ZoneFileBindIT {

    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    @TempDir
    Path directory;

    @Test
    void changesReachPrimaryAndSecondary() throws IOException {
        Path namesFile = directory.resolve("names");
        publish(settings(namesFile, List.of(), List.of()), desired(1));
        try (DocumentedDnsServers servers = DocumentedDnsServers.bindWithFile(directory, namesFile)) {
            // Equivalent to rndc reload, without needing a control channel.
            List<String> reload = List.of(
                    "kill", "-HUP", Long.toString(servers.primaryProcess().pid()));
            ZoneFileSettings settings = settings(namesFile, reload, List.of(servers.primary(), servers.secondary()));
            for (int epoch = 2; epoch <= 3; epoch++) {
                publish(settings, desired(epoch));
                DesiredRecords desired = desired(epoch);
                try (ZoneFileProvider provider = new ZoneFileProvider(settings)) {
                    DnsServers.await(
                            "both servers",
                            () -> provider.readBack(desired, TIMEOUT).stream()
                                    .allMatch(result -> result.state() == State.MATCHES));
                    assertThat(provider.readBack(desired, TIMEOUT))
                            .extracting(VerificationResult::server)
                            .containsExactly(
                                    namesFile.toString(),
                                    servers.primary().toString(),
                                    servers.secondary().toString());
                }
            }
        }
    }

    private static ZoneFileSettings settings(Path namesFile, List<String> reload, List<HostPort> servers) {
        return new ZoneFileSettings(
                DocumentedDnsServers.DOCUMENTED_ZONE,
                namesFile,
                Format.ZONE,
                "ns1.db.example. hostmaster.db.example.",
                reload,
                2_000,
                servers);
    }

    private static DesiredRecords desired(int epoch) {
        return new DesiredRecords(
                "orders",
                epoch,
                "_ha-epoch.orders",
                List.of(new AddressName("orders-rw", List.of("10.0.0." + epoch), 1)));
    }

    private static void publish(ZoneFileSettings settings, DesiredRecords desired) {
        try (ZoneFileProvider provider = new ZoneFileProvider(settings)) {
            PublishOutcome outcome = provider.publish(desired, TIMEOUT);
            assertThat(outcome.result()).as(outcome.detail()).isEqualTo(Result.PUBLISHED);
        }
    }
}
