package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DnsServerSettingsTest {

    @TempDir
    Path directory;

    private DnsServerSettings read(String yaml, String... regions) throws IOException {
        Path file = Files.writeString(directory.resolve("master.yml"), yaml);
        return SettingsReader.file(file)
                .read(root -> DnsServerSettings.read(
                        root.section("dns-server"),
                        "db.Example",
                        List.of(new HostPort("127.0.0.1", 5300)),
                        "",
                        List.of(regions)));
    }

    private void writeSecret(String name, String text) throws IOException {
        Path file = Files.writeString(directory.resolve(name), text);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    void minimalSettingsUseDefaults() throws IOException {
        DnsServerSettings settings = read("");
        assertThat(settings)
                .isEqualTo(DnsServerSettings.defaults(new HostPort("127.0.0.1", 5300), List.of("db.example.")));
        assertThat(settings.threads()).isEqualTo(1);
        assertThat(settings.rateLimit().responsesPerSecond()).isEqualTo(5_000);
        assertThat(settings.tcp().maxConnections()).isEqualTo(1_000);
        assertThat(settings.tcp().maxConnectionsPerClient()).isEqualTo(100);
        assertThat(settings.tcp().idleTimeoutMillis()).isEqualTo(10_000);
        assertThat(settings.clientSubnetFrom()).isEqualTo(DnsServerSettings.ALL_NETWORKS);
    }

    @Test
    void readsAllSettings() throws IOException {
        writeSecret("cookie", "000102030405060708090A0b0c0d0e0f\n");
        DnsServerSettings settings = read("""
                dns-server:
                  threads: 2
                  rate-limit:
                    responses-per-second: 0
                    exempt: [10.0.0.0/8, "fd00::/8"]
                  cookie-secret-file: cookie
                  regions-file: regions.txt
                  client-subnet-from: [10.0.0.53]
                """, "north", "south");
        assertThat(settings.rateLimit().exempt()).hasSize(2);
        assertThat(settings.regionsFile()).isEqualTo(directory.resolve("regions.txt"));
        assertThat(settings.clientSubnetFrom()).containsExactly(Cidr.parse("10.0.0.53/32"));
        assertThat(settings.toString()).doesNotContain("0001020304");
    }

    @Test
    void reportsAllErrorsAtOnce() throws IOException {
        writeSecret("cookie", "not!hex");
        assertThatThrownBy(() -> read("""
                dns-server:
                  threads: 0
                  rate-limit:
                    exempt: [10.0.0.1/8]
                  cookie-secret-file: cookie
                  regions-file: regions.txt
                  colour: red
                """))
                .isInstanceOf(SettingsException.class)
                .hasMessageContainingAll(
                        "threads: 0 (must be 1 to 64)",
                        "10.0.0.1/8",
                        "must be the first address of the network",
                        "cookie-secret-file",
                        "must contain exactly 32 hexadecimal digits",
                        "needs its regions in region-sites",
                        "colour: unknown")
                .hasMessageNotContaining("not!hex");
    }

    @Test
    void constructorRejectsInvalidValues() {
        assertThatThrownBy(() -> new DnsServerSettings(
                        List.of(),
                        1,
                        "x".repeat(65),
                        List.of(),
                        new DnsServerSettings.RateLimit(-1, List.of()),
                        DnsServerSettings.TcpLimits.DEFAULTS,
                        "xyz",
                        List.of("north", "north", "a b"),
                        null,
                        List.of()))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll(
                        "listen: 0 addresses",
                        "server-id",
                        "zones: 0 (must be 1 to 64)",
                        "responses-per-second: -1",
                        "cookie secret: 3 characters",
                        "regions: [north, north, a b]",
                        "regions: 'a b'",
                        "regions-file: missing")
                .hasMessageNotContaining("xyz");
    }
}
