package org.haarbiter.common.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;
import static org.haarbiter.common.transport.RecordingLinkListener.HOST;
import static org.haarbiter.common.transport.RecordingLinkListener.SHORT_TIMEOUTS;
import static org.haarbiter.common.transport.RecordingLinkListener.await;
import static org.haarbiter.common.transport.RecordingLinkListener.heartbeat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.common.docs.MetricsPage;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.protocol.WireLimits;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.transport.AgentConnection;
import org.haarbiter.common.transport.LinkClient;
import org.haarbiter.common.transport.LinkLoop;
import org.haarbiter.common.transport.LinkServer;
import org.haarbiter.common.transport.LinkSettings;
import org.haarbiter.common.transport.RecordingLinkListener;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("ci")
class TlsContextTest {
    @TempDir
    static Path directory;

    private static TlsSettings masterFiles = new TlsSettings(Path.of(""), Path.of(""), Path.of(""), true);
    private static TlsSettings agentFiles = masterFiles;
    private static TlsSettings otherHostFiles = masterFiles;
    private static TlsSettings untrustedFiles = masterFiles;

    private final RecordingLinkListener master = new RecordingLinkListener();
    private final RecordingLinkListener agent = new RecordingLinkListener();
    private final LinkLoop loop = new LinkLoop();
    private PeerVerifier verifier = PeerVerifier.ACCEPT_ALL;
    private HostPort endpoint = new HostPort(HOST, 1);

    @BeforeAll
    static void issueCertificates() throws Exception {
        TestCa ca = new TestCa(directory, "trusted-ca");
        masterFiles = ca.issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        agentFiles = ca.issue("agent", "RSA", "dns:agent-1.example.org,uri:ha-arbiter://eu/agent/g/m");
        otherHostFiles = ca.issue("elsewhere", "Ed25519", "dns:elsewhere.example.org,uri:ha-arbiter://eu/master/m2");
        untrustedFiles = new TestCa(directory, "untrusted-ca").issue("untrusted", "EC", "ip:" + HOST);
    }

    @AfterEach
    void closeLoop() {
        loop.close();
    }

    @Test
    void peersOfSameCaExchangeMessages() throws Exception {
        try (LinkServer server = server(TlsContext.load(masterFiles));
                LinkClient client = client(server, TlsContext.load(agentFiles))) {
            await("the client connects", client::connected);
            client.send(heartbeat(1, "secret"));
            await("it is received", () -> master.newestHeartbeat() == 1 && client.connected());
            Objects.requireNonNull(master.agent).send(RecordingLinkListener.response(1, ""));
            await("the response is received", () -> agent.newestResponse() == 1);
        }
    }

    @Test
    void masterRejectsAgentOfOtherCa() throws Exception {
        // The intruder trusts our CA, so only the master rejects the handshake.
        TlsSettings intruder =
                new TlsSettings(untrustedFiles.certificate(), untrustedFiles.key(), masterFiles.ca(), true);
        assertRejected(TlsContext.load(masterFiles), TlsContext.load(intruder), "certificate");
    }

    @Test
    void agentRejectsMasterOfOtherCa() throws Exception {
        TlsSettings impostor =
                new TlsSettings(untrustedFiles.certificate(), untrustedFiles.key(), masterFiles.ca(), true);
        assertRejected(
                TlsContext.load(impostor), TlsContext.load(agentFiles), "unable to find valid certification path");
    }

    @Test
    void rejectsTlsOnOneSideOnly() throws Exception {
        assertRejected(TlsContext.load(masterFiles), null, "");
        assertRejected(null, TlsContext.load(agentFiles), "");
    }

    @Test
    void rejectsHostNameMismatchUnlessVerificationIsOff() throws Exception {
        assertRejected(TlsContext.load(otherHostFiles), TlsContext.load(agentFiles), "No subject alternative names");
        TlsSettings noHostCheck = new TlsSettings(agentFiles.certificate(), agentFiles.key(), agentFiles.ca(), false);
        try (LinkServer server = server(TlsContext.load(otherHostFiles));
                LinkClient client = client(server, TlsContext.load(noHostCheck))) {
            await("the client connects", client::connected);
        }
    }

    @Test
    void agentMayReportOnlyItsOwnMember() throws Exception {
        TestCa ca = new TestCa(directory, "members");
        TlsContext masters = TlsContext.load(ca.issue("m1", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1"));
        TlsContext other =
                TlsContext.load(ca.issue("other", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/other"));
        try (LinkServer server = server(masters);
                LinkClient client = client(server, other)) {
            // A heartbeat that waits for a slow handshake is dropped as stale.
            await("the client connects", client::connected);
            // This heartbeat claims to come from member m of group g.
            client.send(heartbeat(1, ""));
            await("the connection is closed", () -> master.events.contains("disconnected"));
            assertThat(master.heartbeats).isEmpty();
        }
    }

    @Test
    void agentRejectsServerWithoutMasterIdentity() throws Exception {
        TestCa ca = new TestCa(directory, "impostors");
        TlsContext agents = TlsContext.load(ca.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m"));
        verifier = agents.rules().anyMaster();
        assertRejected(agents, agents, "must name a master: ha-arbiter://eu/master/{name}");
        verifier = agents.rules().agentOf("g", "m2");
        assertRejected(agents, agents, "must name ha-arbiter://eu/agent/g/m2");
        verifier = agents.rules().agentOf("g", "m");
        try (LinkServer server = server(agents);
                LinkClient client = client(server, agents)) {
            await("the client connects", client::connected);
        }
    }

    @Test
    void reloadsRenewedFilesAndIgnoresBrokenOnes() throws Exception {
        TestCa first = new TestCa(directory, "first");
        TestCa second = new TestCa(directory, "second");
        TlsSettings before = first.issue("renewed", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        TlsSettings after = second.issue("renewed", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        Path activeDirectory = Files.createDirectory(directory.resolve("in-use"));
        TlsSettings files = new TlsSettings(
                activeDirectory.resolve("crt"), activeDirectory.resolve("key"), activeDirectory.resolve("ca"), true);
        copy(before, files);
        TlsContext renewed = TlsContext.load(files);
        TlsContext oldAgent =
                TlsContext.load(first.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m"));
        TlsContext newAgent =
                TlsContext.load(second.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m"));
        try (LinkServer server = server(renewed);
                CertificateReloader reloader =
                        new CertificateReloader(renewed, 20, Clock.offset(Clock.systemUTC(), Duration.ofHours(40)));
                LinkClient existing = client(server, oldAgent)) {
            await("the client connects", existing::connected);
            assertThat(reloader.problems()).extracting(Problem::code).contains(ProblemCode.TLS_CERTIFICATE_EXPIRING);

            Files.writeString(files.certificate(), "half a certi");
            await(
                    "the invalid file is reported",
                    () -> reloader.problems().toString().contains(files.certificate() + ": "));
            assertThat(reloader.problems())
                    .extracting(Problem::code)
                    .containsExactly(ProblemCode.TLS_FILES_UNUSABLE, ProblemCode.TLS_CERTIFICATE_EXPIRING);
            assertThat(reloader.problems().toString())
                    .contains(renewed.expiresAt().toString());
            try (LinkClient client = newClient(oldAgent)) {
                await("the client connects with the previous certificate", client::connected);
            }

            copy(after, files);
            await(
                    "the new files are loaded",
                    () -> reloader.problems().stream()
                            .noneMatch(problem -> problem.code() == ProblemCode.TLS_FILES_UNUSABLE));
            try (LinkClient client = newClient(newAgent)) {
                await("the client connects with the new CA", client::connected);
            }
            try (LinkClient client = newClient(oldAgent)) {
                await("a certificate of the old CA is rejected", () -> client.failure() != null);
            }
            await(
                    "connections authenticated by the old CA are closed",
                    () -> agent.events.stream().anyMatch(event -> event.startsWith("disc")));
        }
    }

    @Test
    void agentNeverPassesAsMasterWithOverlappingTemplates() {
        IdentityRules rules = new IdentityRules("{member}.{group}.{cluster}.example", "{name}.{cluster}.example", "db");
        CertificateNames agent =
                new CertificateNames(List.of("orders-a.orders.db.example"), List.of(), List.of("10.0.0.3"));
        assertThat(rules.anyMaster().verify(agent)).contains("must name a master");
        assertThat(rules.anyMaster().verify(new CertificateNames(List.of("m1.db.example"), List.of(), List.of())))
                .isNull();
        assertThat(rules.sameGroupAs(agent)
                        .verify(new CertificateNames(List.of("b.orders.db.example"), List.of(), List.of())))
                .isNull();
        assertThat(rules.sameGroupAs(agent)
                        .verify(new CertificateNames(List.of("b.users.db.example"), List.of(), List.of())))
                .contains("must belong to an agent of group orders");
        assertThat(agent.matchesHost("10.0.0.3")).isTrue();
        assertThat(agent.matchesHost("ORDERS-A.orders.db.example")).isTrue();
        assertThat(agent.matchesHost("10.0.0.4")).isFalse();
    }

    @Test
    void rejectsPeerOfOtherCluster() {
        CertificateNames agent = named("ha-arbiter://eu/agent/orders/a");
        assertThat(IdentityRules.DEFAULTS.clusterOf(agent)).isEqualTo("eu");
        IdentityRules rules = IdentityRules.DEFAULTS.withCluster("eu");
        assertThat(rules.anyMaster().verify(named("ha-arbiter://eu/master/m1"))).isNull();
        assertThat(rules.anyMaster().verify(named("ha-arbiter://staging/master/m1")))
                .contains("must name a master: ha-arbiter://eu/master/{name}");
        assertThat(rules.agentOf("orders", "a").verify(agent)).isNull();
        assertThat(rules.agentOf("orders", "a").verify(named("ha-arbiter://staging/agent/orders/a")))
                .contains("must name ha-arbiter://eu/agent/orders/a");
        assertThat(rules.sameGroupAs(agent).verify(named("ha-arbiter://staging/agent/orders/b")))
                .contains("must belong to an agent of group orders");
        assertThat(rules.sameGroupAs(agent).verify(named("ha-arbiter://eu/agent/orders/b")))
                .isNull();
        assertThat(rules.processKind(named("ha-arbiter://staging/agent/orders/a")))
                .isEqualTo("an agent");
    }

    @Test
    void rejectsPeerCertificateWithoutCluster() throws Exception {
        TestCa ca = new TestCa(directory, "clusterless-peer");
        TlsContext masters = TlsContext.load(ca.issue("m1", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1"));
        TlsContext agents = TlsContext.load(ca.issue("agent", "EC", "uri:ha-arbiter://eu/agent/g/m"));
        assertThat(agents.anyMaster().verify(masters.ownNames())).isNull();
        assertThat(agents.anyMaster().verify(named("ha-arbiter://master/m1"))).contains("must name a master");
        assertThat(agents.rules().sameGroupAs(agents.ownNames()).verify(named("ha-arbiter://agent/g/other")))
                .contains("must belong to an agent of group g");
        assertRejected(masters, TlsContext.load(ca.issue("bare", "EC", "uri:ha-arbiter://agent/g/m")), "");
    }

    @Test
    void agentCertificateWithoutClusterTrustsNoPeer() throws Exception {
        TlsContext clusterless = TlsContext.load(
                new TestCa(directory, "clusterless-agent").issue("agent", "EC", "uri:ha-arbiter://agent/g/m"));
        assertThat(clusterless.anyMaster().verify(named("ha-arbiter://eu/master/m1")))
                .isNotNull();
        assertThat(clusterless.anyMaster().verify(named("ha-arbiter://master/m1")))
                .isNotNull();
        assertThat(clusterless
                        .rules()
                        .sameGroupAs(clusterless.ownNames())
                        .verify(named("ha-arbiter://eu/agent/g/other")))
                .isNotNull();
        assertThat(clusterless.weaknesses())
                .extracting(Problem::code)
                .containsExactly(ProblemCode.TLS_CERTIFICATE_REJECTED);
    }

    @Test
    void reportsWeakSettings() throws Exception {
        TestCa ca = new TestCa(directory, "weak");
        TlsSettings files = ca.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m");
        Path revoked = Files.createFile(directory.resolve("none-revoked"));
        assertThat(TlsContext.load(files).weaknesses())
                .as("an agent")
                .extracting(Problem::remedy)
                .singleElement(STRING)
                .contains("revoked-serials-file: FILE");
        assertThat(weaknesses(files, true, revoked)).isEmpty();
        assertThat(weaknesses(files, false, revoked))
                .extracting(Problem::remedy)
                .singleElement(STRING)
                .contains("verify-host: true");
        assertThat(weaknesses(files, false, null))
                .hasSize(2)
                .allMatch(problem -> problem.code() == ProblemCode.TLS_SETTINGS_WEAK);
    }

    private static List<Problem> weaknesses(TlsSettings files, boolean verifyHost, @Nullable Path revoked) {
        return TlsContext.load(new TlsSettings(
                        files.certificate(), files.key(), files.ca(), verifyHost, IdentityRules.DEFAULTS, revoked))
                .weaknesses();
    }

    private static CertificateNames named(String name) {
        return new CertificateNames(List.of(name), List.of(), List.of());
    }

    @Test
    void revocationClosesOpenConnectionsAndRejectsNewOnes() throws Exception {
        TestCa ca = new TestCa(directory, "revoking");
        TlsSettings masterSettings = ca.issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        TlsSettings stolen = ca.issue("stolen", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m");
        Path revoked = Files.writeString(directory.resolve("revoked-serials"), "# none yet\n");
        TlsContext master = TlsContext.load(new TlsSettings(
                masterSettings.certificate(),
                masterSettings.key(),
                masterSettings.ca(),
                true,
                IdentityRules.DEFAULTS,
                revoked));
        try (LinkServer server = server(master);
                CertificateReloader reloader = new CertificateReloader(master, 20, Clock.systemUTC());
                LinkClient attacker = client(server, TlsContext.load(stolen))) {
            await("the client connects", attacker::connected);
            Files.writeString(revoked, "not a number\n");
            await(
                    "an error is reported",
                    () -> reloader.problems().toString().contains(revoked + ":1: 'not a number'"));
            assertThat(attacker.connected()).isTrue();
            Files.writeString(
                    revoked, "serial=" + TestCa.serial(stolen).toUpperCase(Locale.ROOT) + "  # of g/m, stolen\n");
            await(
                    "the revoked agent is disconnected",
                    () -> agent.events.stream().anyMatch(event -> event.startsWith("disc")));
            try (LinkClient reconnected = newClient(TlsContext.load(stolen))) {
                await("the revoked agent cannot reconnect", () -> reconnected.failure() != null);
            }
        }
    }

    @Test
    void expiryIsCriticalTwoWeeksAheadEvenWithUnusableFiles() throws Exception {
        TlsSettings files = new TestCa(directory, "expiring")
                .issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1", Duration.ofDays(200));
        TlsContext tls = TlsContext.load(files);
        assertThat(expirySeverities(tls, 31)).isEmpty();
        assertThat(expirySeverities(tls, 30)).containsExactly(Severity.WARNING);
        assertThat(expirySeverities(tls, 15)).containsExactly(Severity.WARNING);
        assertThat(expirySeverities(tls, 14)).containsExactly(Severity.CRITICAL);

        Files.writeString(files.certificate(), "truncated");
        tls.reload();

        assertThat(tls.problem()).isNotEmpty();
        assertThat(expirySeverities(tls, 1)).containsExactly(Severity.CRITICAL);
    }

    @Test
    void shortLivedCertificateIsReportedOnlyOnceItsRenewalIsOverdue() throws Exception {
        TlsContext tls = TlsContext.load(
                new TestCa(directory, "brief").issue("master", "EC", "ip:" + HOST, Duration.ofDays(12)));
        assertThat(new CertificateMetrics(tls).collect().get(1).samples)
                .extracting(sample -> sample.labelValues.get(0) + " " + Math.round(sample.value / 86_400))
                .containsExactlyInAnyOrder("own 12", "ca 365");
        assertThat(expirySeverities(tls, 4)).isEmpty();
        assertThat(expirySeverities(tls, 2)).containsExactly(Severity.WARNING);
        assertThat(expirySeverities(tls, 1)).containsExactly(Severity.CRITICAL);
    }

    private static List<Severity> expirySeverities(TlsContext tls, int daysLeft) {
        Clock clock = Clock.fixed(tls.expiresAt().minus(Duration.ofDays(daysLeft)), ZoneOffset.UTC);
        try (CertificateReloader reloader = new CertificateReloader(tls, 60_000, clock)) {
            return reloader.problems().stream()
                    .filter(problem -> problem.code() == ProblemCode.TLS_CERTIFICATE_EXPIRING)
                    .map(Problem::severity)
                    .toList();
        }
    }

    @Test
    void closesConnectionWhenCertificateExpires() throws Exception {
        TestCa ca = new TestCa(directory, "ending");
        TlsContext master = TlsContext.load(ca.issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1"));
        try (LinkServer server = server(master);
                CertificateReloader reloader = new CertificateReloader(master)) {
            Instant expiresAt = Instant.now().plusSeconds(5);
            TlsContext stolen = TlsContext.load(
                    ca.issue("stolen", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m", Duration.ofSeconds(5)));
            try (LinkClient attacker = client(server, stolen)) {
                await("the client connects", attacker::connected);
                await(
                        "the revoked agent is disconnected",
                        () -> agent.events.stream().anyMatch(event -> event.startsWith("disc")));
                assertThat(Instant.now()).isBetween(expiresAt.minusSeconds(1), expiresAt.plusSeconds(5));
                assertThat(reloader.expiry())
                        .as("the local certificate is short-lived, but new")
                        .isNull();
            }
        }
    }

    /** An attacker with one agent's key must not gain anything by reconnecting or by opening several connections. */
    @Test
    void reconnectingDoesNotResetRateLimit() throws Exception {
        endpoint = FreeEndpoint.at(HOST);
        LinkSettings lowRate =
                new LinkSettings(60_000, 60_000, 5_000, 60_000, 100, 100, 1, 10, WireLimits.MAX_FRAME_BYTES);
        // The clock is frozen, so no tokens are refilled.
        try (LinkServer server = new LinkServer(endpoint, TlsContext.load(masterFiles), lowRate, 1, () -> 0, master)) {
            server.start();
            TlsContext agentTls = TlsContext.load(agentFiles);
            try (LinkClient first = newClient(agentTls, lowRate)) {
                AtomicLong sequence = new AtomicLong();
                await("the rate limit is exceeded", () -> {
                    first.send(heartbeat(sequence.incrementAndGet(), ""));
                    return rateRejections(server) > 0;
                });
            }
            await("the client is disconnected", () -> master.events.contains("disconnected"));
            long before = rateRejections(server);
            AgentConnection oldConnection = Objects.requireNonNull(master.agent);
            for (int i = 0; i < 16; i++) {
                assertThat(oldConnection.tryAddPending()).isTrue();
            }
            try (LinkClient second = newClient(agentTls, lowRate)) {
                second.send(heartbeat(Long.MAX_VALUE, ""));
                await("the message is rejected", () -> rateRejections(server) > before);
                assertThat(master.newestHeartbeat()).isLessThan(Long.MAX_VALUE);
                AgentConnection newConnection = Objects.requireNonNull(master.agent);
                assertThat(newConnection).isNotSameAs(oldConnection);
                assertThat(newConnection.tryAddPending())
                        .as("16 messages of the connection are queued")
                        .isFalse();
                oldConnection.onProcessed();
                assertThat(newConnection.tryAddPending()).isTrue();
            }
        }
    }

    private static long rateRejections(LinkServer server) {
        return server.limits().rejections().getOrDefault("rate", 0L);
    }

    private LinkClient newClient(TlsContext tls) {
        return newClient(tls, SHORT_TIMEOUTS);
    }

    private LinkClient newClient(TlsContext tls, LinkSettings settings) {
        LinkClient client = new LinkClient(
                endpoint,
                "master",
                tls,
                PeerVerifier.ACCEPT_ALL,
                settings,
                loop,
                Ticker.SYSTEM,
                new RecordingLinkListener());
        client.start();
        return client;
    }

    private static void copy(TlsSettings from, TlsSettings to) throws Exception {
        Files.copy(from.certificate(), to.certificate(), StandardCopyOption.REPLACE_EXISTING);
        Files.copy(from.key(), to.key(), StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.COPY_ATTRIBUTES);
        Files.copy(from.ca(), to.ca(), StandardCopyOption.REPLACE_EXISTING);
    }

    @Test
    void nameTemplatesExpandOnceAndMatchExactly() {
        IdentityRules rules =
                new IdentityRules("{member}.{group}.agents.{cluster}", "{name}.masters.{cluster}", "example");
        assertThat(rules.agentName("{member}", "a")).isEqualTo("a.{member}.agents.example");
        assertThat(rules.agentOf("g", "a")
                        .verify(new CertificateNames(List.of("a.g.agents.example"), List.of(), List.of())))
                .isNull();
        assertThat(rules.agentOf("g", "a")
                        .verify(new CertificateNames(List.of("xa.g.agents.example"), List.of(), List.of())))
                .contains("must name a.g.agents.example");
        assertThat(rules.anyMaster().verify(new CertificateNames(List.of("m1.masters.example"), List.of(), List.of())))
                .isNull();
        assertThat(rules.anyMaster()
                        .verify(new CertificateNames(List.of("m1/x.masters.example"), List.of(), List.of())))
                .contains("must name a master");
        assertThat(rules.anyMaster().verify(CertificateNames.NONE)).contains("belongs to an unnamed peer");
    }

    @Test
    void reportsEarliestCertificateExpiry() {
        assertThat(TlsContext.load(masterFiles).expiresAt())
                .isBetween(
                        Instant.now().plus(Duration.ofHours(47)), Instant.now().plus(Duration.ofHours(49)));
    }

    @Test
    void errorNamesUnusableFileAndExpectedFormat() throws Exception {
        Path missing = directory.resolve("none");
        Path text = Files.writeString(directory.resolve("text"), "hello\n");
        Files.setPosixFilePermissions(text, PosixFilePermissions.fromString("rw-------"));
        Path readableKey = Files.copy(masterFiles.key(), directory.resolve("open.key"));
        Files.setPosixFilePermissions(readableKey, PosixFilePermissions.fromString("rw-r--r--"));
        Path pkcs1Key = Files.writeString(
                directory.resolve("old.key"), "-----BEGIN RSA PRIVATE KEY-----\nAAAA\n-----END RSA PRIVATE KEY-----\n");
        Files.setPosixFilePermissions(pkcs1Key, PosixFilePermissions.fromString("rw-------"));
        Path damaged = directory.resolve("damaged.key");
        TestCa.writeKey(damaged, "not a key".getBytes(StandardCharsets.UTF_8));
        Path certificate = masterFiles.certificate();
        Path ca = masterFiles.ca();
        assertLoadFails(
                missing, masterFiles.key(), ca, missing + ": not found (must be a file with certificates in PEM)");
        assertLoadFails(text, masterFiles.key(), ca, text + ": ");
        assertLoadFails(certificate, masterFiles.key(), text, text + ": ");
        assertLoadFails(
                certificate, missing, ca, missing + ": not found (must be a file that only its owner can read)");
        assertLoadFails(
                certificate, readableKey, ca, readableKey + ": permissions rw-r--r-- (must be rw------- or r--------");
        assertLoadFails(certificate, text, ca, text + ": no private key in it (must be a private key in PEM)");
        assertLoadFails(
                certificate,
                pkcs1Key,
                ca,
                pkcs1Key + ": RSA PRIVATE KEY (must be PRIVATE KEY, that is PKCS #8 and unencrypted");
        assertLoadFails(
                certificate, damaged, ca, damaged + ": damaged or unknown private key (must be EC, RSA or Ed25519)");
        assertLoadFails(certificate, agentFiles.key(), ca, agentFiles.key() + ": does not match " + certificate);
    }

    @Test
    void metricsPageDocumentsCertificateMetrics() throws Exception {
        MetricsPage.check(
                "## Certificates",
                new CertificateMetrics(TlsContext.load(masterFiles))
                        .collect().stream()
                                .map(family -> MetricsPage.row(family.name, family.type, family.help, family))
                                .toList());
    }

    @Test
    void sectionIsOptionalButMustBeCompleteIfPresent() {
        assertThat(SettingsReader.text("t", "a: 1").<Boolean>read(root -> {
                    root.has("a");
                    return TlsSettings.read(root.section("tls")) == null;
                }))
                .isTrue();
        assertThatThrownBy(() -> SettingsReader.text("t", "tls:\n  certificate: a\n  verify-host: false\n")
                        .read(root -> Objects.requireNonNull(TlsSettings.read(root.section("tls")))))
                .hasMessage(
                        "t:2: tls.key: missing (must be a file path)\n" + "t:2: tls.ca: missing (must be a file path)");
    }

    private static void assertLoadFails(Path certificate, Path key, Path ca, String message) {
        assertThatThrownBy(() -> TlsContext.load(new TlsSettings(certificate, key, ca, true)))
                .isInstanceOf(SettingsException.class)
                .hasMessageStartingWith(message);
    }

    private void assertRejected(@Nullable TlsContext serverTls, @Nullable TlsContext clientTls, String reason)
            throws Exception {
        try (LinkServer server = server(serverTls);
                LinkClient client = client(server, clientTls)) {
            client.send(heartbeat(1, ""));
            await(
                    "the rejection is reported: " + reason,
                    () -> String.valueOf(client.failure()).contains(reason));
            assertThat(client.connected()).isFalse();
            assertThat(agent.events).isEmpty();
            assertThat(master.heartbeats).isEmpty();
        }
    }

    private LinkServer server(@Nullable TlsContext tls) throws Exception {
        endpoint = FreeEndpoint.at(HOST);
        LinkServer server = new LinkServer(endpoint, tls, SHORT_TIMEOUTS, 1, Ticker.SYSTEM, master);
        server.start();
        return server;
    }

    private LinkClient client(LinkServer server, @Nullable TlsContext tls) {
        assertThat(server.connections()).isZero();
        LinkClient client = new LinkClient(
                endpoint,
                "master",
                tls,
                tls == null ? PeerVerifier.ACCEPT_ALL : verifier,
                SHORT_TIMEOUTS,
                loop,
                Ticker.SYSTEM,
                agent);
        client.start();
        return client;
    }
}
