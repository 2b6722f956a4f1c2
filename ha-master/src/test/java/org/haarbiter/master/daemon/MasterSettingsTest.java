package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.dns.DnsSettings;
import org.haarbiter.dns.rfc2136.Rfc2136Settings;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.state.Configuration;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.haarbiter.master.dns.EmbeddedDnsSettings;
import org.haarbiter.master.hooks.HookSettings;
import org.haarbiter.master.sentinel.SentinelSettings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MasterSettingsTest {
    private static final String MASTERS = """
            masters:
              m1: {raft: "10.0.1.11:7101", agents: "10.0.1.11:7201", admin: "10.0.1.11:7301", site: north}
            """;
    private static final String SENTINEL_MASTERS = """
            masters:
              m1: {raft: "10.0.1.11:7101", agents: "10.0.1.11:7201", admin: "10.0.1.11:7301", sentinel: "10.0.1.11:26379"}
              m2: {raft: "10.0.2.11:7101", agents: "10.0.2.11:7201", admin: "10.0.2.11:7301", sentinel: "10.0.2.11:26379"}
              m3: {raft: "10.0.3.11:7101", agents: "10.0.3.11:7201", admin: "10.0.3.11:7301"}
            """;

    private static final String ADMIN = "initial-settings: {access: {certificates: {alice: admin}}}\n";

    @TempDir
    Path directory;

    private MasterSettings read(String masters, String name, String extraYaml) throws IOException {
        Path file = directory.resolve("ha-master.yaml");
        Files.writeString(
                file,
                masters
                        + """
                cluster-id: members-eu
                name: %s
                data-directory: raft
                audit-file: audit.jsonl
                timing: {profile: fast}
                %s%s""".formatted(
                                name,
                                Pattern.compile("(?m)^tls:").matcher(extraYaml).find() ? "" : "allow-plaintext: true\n",
                                extraYaml));
        return MasterSettings.read(file);
    }

    private SharedSettings shared(String yaml) throws IOException {
        MasterSettings local = read(MASTERS, "m1", "files-directory: .\n");
        return SettingsReader.text("shared", yaml).read(root -> SharedSettings.read(root, local));
    }

    private Policy redisPolicy(String extraYaml) throws IOException {
        return shared(extraYaml).decisions().policies().asynchronous();
    }

    @Test
    void keyOfLaterReleaseLeavesDnsOnButInvalidValueDoesNot() throws IOException {
        MasterSettings local = read(MASTERS, "m1", "");
        for (String key : List.of("dns.added-later", "dns.ttl-seconds")) {
            SharedSettingsTracker tracker = new SharedSettingsTracker(local, 0);
            TreeMap<String, String> settings = new TreeMap<>(Map.of("dns.zone", "db.example", key, "x"));
            tracker.refresh(local, new Configuration(1, settings, settings, new TreeMap<>(), new TreeMap<>()), 0);
            assertThat(Objects.requireNonNull(tracker.current().dns()).provider() != null)
                    .as(key)
                    .isEqualTo(key.equals("dns.added-later"));
        }
    }

    @Test
    void longValuesNeedLittleStack() throws Exception {
        String name = "a.".repeat(2_000) + "a";
        FutureTask<SharedSettings> read = new FutureTask<>(() -> shared(
                "console: {links: {Logs: 'http://%s'}, address: 'https://%s'}\nreports: {mail: {server: 'a:25', from: '%s@%s', to: [a@b]}}"
                        .formatted("a".repeat(1_000), name, name, name)));
        new Thread(null, read, "small-stack", 256 << 10).start();
        assertThat(read.get().console().links()).containsKey("Logs");
    }

    @Test
    void consoleLinksMustBeHttpUrls() throws IOException {
        assertThat(shared("console: {address: \"https://Arbiter.example:7301\"}")
                        .console()
                        .host())
                .isEqualTo("arbiter.example");
        assertThatThrownBy(() -> shared("console: {links: {Logs: \"javascript:alert(1)\"}}"))
                .hasMessageContaining("for Logs (must begin with http:// or https://");
        assertThatThrownBy(() -> shared("console: {links: {Logs: \"https://logs/{host}\"}}"))
                .hasMessageContaining("may contain {group}, {member} and {site}");
    }

    @Test
    void rebuildBandwidthIsDividedBetweenSlots() throws IOException {
        SharedSettings.Decisions decisions = shared(
                        "rebuild: {policy: automatic, max-concurrent: 3, max-mib-per-second: 100}")
                .decisions();
        assertThat(decisions.policies().semiSync().rebuild()).isEqualTo(RebuildPolicy.AUTOMATIC);
        assertThat(decisions.policies().namesRebuild()).isTrue();
        assertThat(shared("rebuild: {max-concurrent: 3}").decisions().policies().namesRebuild())
                .isFalse();
        assertThat(decisions.rebuilds().slotMibPerSecond()).isEqualTo(33);
        assertThatThrownBy(() -> shared("rebuild: {max-mib-per-second: 3}")).hasMessageContaining("must be at least 4");
    }

    @Test
    void sampleFileIsValid() throws IOException {
        MasterSettings settings = MasterSettings.read(Path.of("..", "conf", "master", "ha-master.yaml"));

        assertThat(settings.masters()).containsOnlyKeys("m1", "m2", "m3");
        assertThat(settings.security().tls()).isNotNull();
        assertThat(settings.sentinel()).isNull();
        assertThat(shared(sharedSample()).decisions().policies().semiSync()).isEqualTo(Policy.LOSSLESS);
    }

    /** Uncomments each provider's section of the sample. */
    @Test
    void dnsProviderSamplesAreValid() throws IOException {
        writeSecret(directory.resolve("zone-key.yaml"), "user: arbiter\npassword: c2VjcmV0\n");
        assertThat(dns(sample("rfc2136"))).isInstanceOf(Rfc2136Settings.class);
        assertThat(dns(sample("embedded"))).isInstanceOf(EmbeddedDnsSettings.class);
    }

    @Test
    void hooksSampleIsValid() throws IOException {
        Path before = Files.createFile(directory.resolve("before-switch"));
        Path after = Files.createFile(directory.resolve("after-switch"));
        String sample = sharedSample();
        String lines = sample.substring(sample.indexOf("# hooks:"), sample.indexOf("\n# dns:"))
                .replaceAll("(?m)^# ?", "");

        assertThatThrownBy(() -> shared(lines))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining(
                        "hooks.before: " + before + " (must be a file that the master's user may execute");
        Files.setPosixFilePermissions(before, PosixFilePermissions.fromString("rwx------"));
        Files.setPosixFilePermissions(after, PosixFilePermissions.fromString("rwx------"));
        assertThat(shared(lines).hooks()).isEqualTo(new HookSettings(before, after, 10_000, true, 0));
    }

    @Test
    void plaintextBeyondLoopbackNeedsTheSetting() throws IOException {
        String loopback = """
                cluster-id: test
                name: m1
                masters:
                  m1: {raft: "127.0.0.1:7101", agents: "localhost:7201", admin: "[::1]:7301"}
                  m2: {raft: "127.0.0.2:7101", agents: "127.0.0.2:7201", admin: "127.0.0.2:7301"}
                join: true
                data-directory: raft
                audit-file: audit.jsonl
                """;
        Path file = directory.resolve("plain.yaml");
        assertThat(MasterSettings.read(Files.writeString(file, loopback))
                        .security()
                        .allowPlaintext())
                .isFalse();
        for (String host : List.of("127.0.0.1", "localhost", "[::1]", "127.0.0.2")) {
            String exposed = loopback.replace(host, "0.0.0.0");
            assertThatThrownBy(() -> MasterSettings.read(Files.writeString(file, exposed)))
                    .hasMessageContainingAll("tls: missing", "0.0.0.0", "'allow-plaintext: true'");
            assertThat(MasterSettings.read(Files.writeString(file, exposed + "allow-plaintext: true"))
                            .security()
                            .allowPlaintext())
                    .isTrue();
        }
        assertThatThrownBy(() -> read(MASTERS, "m1", "tls: {certificate: a, key: b, ca: c}\nallow-plaintext: true"))
                .hasMessageContaining("must be omitted with a section 'tls'");
    }

    @Test
    void containerSamplesUseTls() throws IOException {
        for (String name : List.of("containers/ha-master.yaml", "kubernetes/masters.yaml")) {
            boolean kubernetes = name.startsWith("kubernetes");
            String sample = Files.readString(Path.of("../conf", name));
            String settings = (kubernetes
                            ? sample.substring(sample.indexOf("    cluster-id:"), sample.indexOf("---"))
                            : sample)
                    .replace("${env:HOSTNAME}", kubernetes ? "ha-master-0" : "master-1")
                    .replace("${env:NETWORK}", "10.0.0")
                    .replaceAll("\\$\\{env:\\w+}", "11")
                    .replace("/run/credentials", directory.toString());
            assertThat(MasterSettings.read(Files.writeString(directory.resolve("sample.yaml"), settings))
                            .security()
                            .tls())
                    .as(name)
                    .isNotNull();
        }
    }

    @Test
    void tlsWithoutAccessIsRejected() throws Exception {
        String tls = "tls: {certificate: m1.crt, key: m1.key, ca: ca.crt}\n";
        String missing = "must give a certificate the role admin";

        assertThat(read(MASTERS, "m1", tls + ADMIN).security().tls()).isNotNull();
        assertThatThrownBy(() -> read(MASTERS, "m1", tls)).hasMessageContaining(missing);
        assertThatThrownBy(() -> read(MASTERS, "m1", tls + ADMIN.replace("admin", "viewer")))
                .hasMessageContaining(missing);
    }

    @Test
    void sharedSettingsAreOnlyInitialOnesInTheFile() throws IOException {
        assertThatThrownBy(() -> read(MASTERS, "m1", "durability: available\n"))
                .hasMessageContainingAll("durability: is a shared setting", "hactl config set", "initial-settings");
        String deletedHook = "initial-settings: {hooks: {before: deleted}}\n";
        assertThatThrownBy(() -> read(MASTERS, "m1", deletedHook))
                .hasMessageContaining("initial-settings.hooks.before");

        Files.writeString(Files.createDirectory(directory.resolve("raft")).resolve("identity"), "format 1\n");
        assertThat(read(MASTERS, "m1", deletedHook).initial().values()).containsEntry("hooks.before", "deleted");
    }

    @Test
    void sharedSettingsNameNoFileOutsideTheirDirectory() {
        for (String yaml : List.of(
                "hooks: {before: /bin/true}",
                "hooks: {after: ../../../../../../bin/true}",
                "reports: {webhook: {url-file: /etc/hostname}}",
                "dns: {zone: a, server: {cookie-secret-file: ../key}}")) {
            assertThatThrownBy(() -> shared(yaml)).hasMessageContaining("(must be a file in " + directory + ")");
        }
    }

    @Test
    void rejectsSettingsThatTrustCertificatesWithoutClusterId() {
        for (String setting :
                List.of("old-names: true", "agent-name: '{member}.{group}.example'", "master-name: '{name}.example'")) {
            String lines = "tls: {certificate: m1.crt, key: m1.key, ca: ca.crt, " + setting + "}\n" + ADMIN;
            assertThatThrownBy(() -> read(MASTERS, "m1", lines))
                    .isInstanceOf(SettingsException.class)
                    .hasMessageContaining("tls." + setting.substring(0, setting.indexOf(':')));
        }
    }

    @Test
    void warnsAboutUnauthenticatedSentinelPort() throws IOException {
        assertThat(MasterNode.sentinelAccessProblem(read(SENTINEL_MASTERS, "m1", "")))
                .returns(ProblemCode.ACCESS_UNRESTRICTED, Problem::code)
                .asString()
                .contains("sentinel-credentials-file: FILE");
        assertThat(MasterNode.sentinelAccessProblem(read(SENTINEL_MASTERS, "m3", "")))
                .as("no Sentinel account is configured")
                .isNull();
        writeSecret(directory.resolve("sentinel.yaml"), "user: clients\npassword: secret\n");
        assertThat(MasterNode.sentinelAccessProblem(read(
                        SENTINEL_MASTERS,
                        "m1",
                        "sentinel-credentials-file: " + directory.resolve("sentinel.yaml") + "\n")))
                .isNull();
    }

    @Test
    void tlsSampleIsValid() throws IOException {
        String sample = Files.readString(Path.of("..", "conf", "master", "ha-master.yaml"));
        MasterSettings settings =
                read(MASTERS, "m1", sample.substring(sample.indexOf("\ntls:")).replaceAll("(?m)^  # ", "  "));

        assertThat(Objects.requireNonNull(settings.security().tls()).rules())
                .isEqualTo(IdentityRules.DEFAULTS.withCluster(settings.clusterId()));
    }

    @Test
    void rejectsUnknownRole() {
        assertThatThrownBy(() -> shared("access: {certificates: {alice: root}}"))
                .hasMessageContainingAll("access.certificates", "alice: 'root' (must be viewer, operator or admin)");
    }

    private static String sharedSample() throws IOException {
        return Files.readString(Path.of("..", "conf", "master", "ha-master-shared.yaml")) + "\n";
    }

    private static String sample(String provider) throws IOException {
        String sample = sharedSample();
        int from = sample.lastIndexOf("# dns:", sample.indexOf("#   provider: " + provider));
        return sample.substring(from, sample.indexOf("\n\n", from)).replaceAll("(?m)^# ", "") + "\n";
    }

    private DnsSettings dns(String lines) throws IOException {
        return Objects.requireNonNull(
                Objects.requireNonNull(shared(lines).dns()).provider());
    }

    @Test
    void reportsAllProviderErrorsAndRejectsOtherProvidersKeys() {
        assertThatThrownBy(() -> dns("""
                        dns:
                          provider: rfc2136
                          zone: db.example
                          update-server: "ns1.example:53"
                          key-file: no-such-file
                          port: 53
                        """))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("dns.update-server")
                .hasMessageContaining("must be an address, not a host name")
                .hasMessageContaining("dns.key-file")
                .hasMessageContaining("dns.authoritative-servers")
                .hasMessageContaining("dns.port");
        assertThatThrownBy(() -> dns("dns: {zone: a..b}\n"))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("a..b");
        assertThatThrownBy(() -> dns("dns: {provider: route53, zone: db.example}\n"))
                .hasMessageContaining("one of embedded, rfc2136");
    }

    @Test
    void redisDefaultsToAsynchronousPolicy() throws IOException {
        assertThat(redisPolicy("")).isEqualTo(DefaultPolicies.ASYNCHRONOUS);
        assertThat(redisPolicy("durability: available\n"))
                .as("the other groups' durability does not apply")
                .isEqualTo(DefaultPolicies.ASYNCHRONOUS);
    }

    @Test
    void redisGroupsHaveSeparateDefaultPolicy() throws IOException {
        Policy policy = redisPolicy("""
                redis:
                  durability: bounded
                  max-lag-millis: 4000
                  max-lag-bytes: 65536
                  on-no-sync-replica: wait
                """);
        assertThat(policy)
                .isEqualTo(new Policy(
                        Durability.BOUNDED, 4_000, 65_536, NoSyncReplicaPolicy.WAIT, Policy.DEFAULT_PRIORITY));
        assertThat(redisPolicy("redis: {durability: available}\n").durability()).isEqualTo(Durability.AVAILABLE);
        assertThat(shared("redis: {durability: available}\n")
                        .decisions()
                        .policies()
                        .semiSync())
                .isEqualTo(Policy.LOSSLESS);
    }

    @Test
    void rejectsLosslessRedisAndReportsAllErrors() {
        assertThatThrownBy(() -> redisPolicy("redis: {durability: lossless, max-lag: 5}\n"))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("redis.durability")
                .hasMessageContaining("cannot be lossless (must be bounded or available)")
                .hasMessageContaining("max-lag");
        assertThatThrownBy(() -> redisPolicy("redis: {durability: bounded, max-lag-millis: 100}\n"))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("redis.max-lag-millis")
                .hasMessageContaining("must be at least");
    }

    @Test
    void parsesEmbeddedDnsServersAndRegions() throws IOException {
        Files.writeString(directory.resolve("regions"), "10.1.0.0/16 north\n");
        EmbeddedDnsSettings embedded =
                Objects.requireNonNull(Objects.requireNonNull(shared("""
                        dns:
                          zone: DB.example
                          name-servers: {ns1: 10.0.1.11, ns2.example.: 10.0.9.53}
                          region-sites: {north: [a, b]}
                          server:
                            regions-file: regions
                        """).dns()).embedded());
        assertThat(embedded.zone()).isEqualTo("db.example.");
        assertThat(embedded.servers()).containsExactly(new HostPort("10.0.1.11", 53));
        assertThat(embedded.nameServers()).containsEntry("ns1", List.of("10.0.1.11"));
        assertThat(embedded.sitesByRegion()).containsEntry("north", List.of("a", "b"));
    }

    @Test
    void reportsAllEmbeddedDnsErrors() {
        assertThatThrownBy(() -> shared("""
                        dns:
                          zone: db.example
                          name-servers: {ns1: ns.example}
                          key-file: nowhere
                          listen: {m2: ["0.0.0.0:53"]}
                        """))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("ns1: ns.example")
                .hasMessageContaining("0.0.0.0:53")
                .hasMessageContaining("key-file");
    }

    @Test
    void onlyMastersWithSentinelAddressServeSentinel() throws IOException {
        SentinelSettings settings =
                Objects.requireNonNull(read(SENTINEL_MASTERS, "m1", "").sentinel());
        assertThat(settings.masters())
                .containsOnlyKeys("m1", "m2")
                .containsEntry("m2", new HostPort("10.0.2.11", 26_379));
        assertThat(settings.credentials()).isNull();
        assertThat(read(SENTINEL_MASTERS, "m3", "").sentinel()).isNull();
    }

    @Test
    void sentinelCredentialsFileMustBeOwnerOnly() throws IOException {
        Path file = directory.resolve("sentinel.yaml");
        writeSecret(file, "user: default\npassword: hidden\n");
        String line = "sentinel-credentials-file: sentinel.yaml\n";
        SentinelSettings settings =
                Objects.requireNonNull(read(SENTINEL_MASTERS, "m1", line).sentinel());
        assertThat(settings.credentials()).isNotNull();
        assertThat(settings.toString()).doesNotContain("hidden");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
        assertThatThrownBy(() -> read(SENTINEL_MASTERS, "m1", "sentinel-credentials-file: sentinel.yaml\n"))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("sentinel-credentials-file");
    }

    @Test
    void sentinelTlsRequiresCertificateAndPassword() throws IOException {
        writeSecret(directory.resolve("sentinel.yaml"), "user: clients\npassword: secret\n");
        String login = "sentinel-credentials-file: sentinel.yaml\n";
        String tls = "tls: {certificate: m1.crt, key: m1.key, ca: ca.crt}\n" + ADMIN;
        String enabled = "sentinel-tls: true\n";
        assertThatThrownBy(() -> read(SENTINEL_MASTERS, "m1", enabled + login))
                .hasMessageContaining("sentinel-tls: true (requires a 'tls' section");
        assertThatThrownBy(() -> read(SENTINEL_MASTERS, "m1", enabled + tls))
                .hasMessageContaining("sentinel-tls: true (requires sentinel-credentials-file");

        CertificateNames names = new CertificateNames(List.of(), List.of(), List.of("10.0.1.11"));
        assertThat(MasterNode.sentinelCertificateProblem(read(SENTINEL_MASTERS, "m1", enabled + tls + login), names))
                .isNull();
        assertThat(MasterNode.sentinelCertificateProblem(read(SENTINEL_MASTERS, "m2", enabled + tls + login), names))
                .asString()
                .contains("does not name 10.0.2.11");
        assertThat(MasterNode.sentinelCertificateProblem(read(SENTINEL_MASTERS, "m2", tls + login), names))
                .as("TLS is off by default")
                .isNull();
    }

    @Test
    void rejectsDuplicateAddress() {
        assertThatThrownBy(() -> read(SENTINEL_MASTERS.replace("10.0.2.11:26379", "10.0.1.11:26379"), "m1", ""))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("10.0.1.11:26379")
                .hasMessageContaining("each address must be unique within masters");
    }

    private static void writeSecret(Path file, String text) throws IOException {
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, text);
    }

    @Test
    void rejectsEvenMasterCountOnlyAtBootstrap() throws IOException {
        String fourMasters = SENTINEL_MASTERS
                + "  m4: {raft: \"10.0.4.11:7101\", agents: \"10.0.4.11:7201\", admin: \"10.0.4.11:7301\"}\n";
        assertThatThrownBy(() -> read(fourMasters, "m1", ""))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("4 masters (must be 1, 3 or 5 to bootstrap");
        Path data = read(fourMasters, "m4", "join: true").storage().dataDirectory();

        Files.writeString(Files.createDirectories(data).resolve("identity"), "format 1\n");

        assertThat(read(fourMasters, "m1", "").masters()).hasSize(4);
    }
}
