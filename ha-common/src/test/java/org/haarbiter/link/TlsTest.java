package org.haarbiter.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;
import static org.haarbiter.link.Heard.HOST;
import static org.haarbiter.link.Heard.QUICK;
import static org.haarbiter.link.Heard.await;
import static org.haarbiter.link.Heard.heartbeat;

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
import org.haarbiter.docs.MetricsPage;
import org.haarbiter.net.FreeEndpoint;
import org.haarbiter.settings.SettingsException;
import org.haarbiter.settings.SettingsReader;
import org.haarbiter.time.Ticker;
import org.haarbiter.wire.WireLimits;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Severity;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TlsTest {
    @TempDir
    static Path directory;

    private static TlsSettings masterFiles = new TlsSettings(Path.of(""), Path.of(""), Path.of(""), true);
    private static TlsSettings agentFiles = masterFiles;
    private static TlsSettings elsewhereFiles = masterFiles;
    private static TlsSettings strangerFiles = masterFiles;

    private final Heard master = new Heard();
    private final Heard agent = new Heard();
    private final LinkLoop loop = new LinkLoop();
    private PeerCheck check = PeerCheck.ANYBODY;
    private Endpoint endpoint = new Endpoint(HOST, 1);

    @BeforeAll
    static void issueCertificates() throws Exception {
        TestAuthority ours = new TestAuthority(directory, "ours");
        masterFiles = ours.issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        agentFiles = ours.issue("agent", "RSA", "dns:agent-1.example.org,uri:ha-arbiter://eu/agent/g/m");
        elsewhereFiles = ours.issue("elsewhere", "Ed25519", "dns:elsewhere.example.org,uri:ha-arbiter://eu/master/m2");
        strangerFiles = new TestAuthority(directory, "theirs").issue("stranger", "EC", "ip:" + HOST);
    }

    @AfterEach
    void endThreads() {
        loop.close();
    }

    @Test
    void bothEndsOfOneAuthorityUnderstandEachOther() throws Exception {
        try (LinkServer server = server(Tls.load(masterFiles));
                LinkClient client = client(server, Tls.load(agentFiles))) {
            await("it connects", client::connected);
            client.send(heartbeat(1, "secret"));
            await("it is heard", () -> master.newestHeartbeat() == 1 && client.connected());
            Objects.requireNonNull(master.agent).send(Heard.answer(1, ""));
            await("the answer is heard", () -> agent.newestAnswer() == 1);
        }
    }

    @Test
    void anAgentOfAnotherAuthorityIsRefusedByTheMaster() throws Exception {
        // It trusts our authority, so only the master has a reason to refuse.
        TlsSettings intruder =
                new TlsSettings(strangerFiles.certificate(), strangerFiles.key(), masterFiles.ca(), true);
        refuses(Tls.load(masterFiles), Tls.load(intruder), "certificate");
    }

    @Test
    void aMasterOfAnotherAuthorityIsRefusedByTheAgent() throws Exception {
        TlsSettings impostor =
                new TlsSettings(strangerFiles.certificate(), strangerFiles.key(), masterFiles.ca(), true);
        refuses(Tls.load(impostor), Tls.load(agentFiles), "unable to find valid certification path");
    }

    @Test
    void aPlainAgentIsRefusedByATlsMasterAndTheReverse() throws Exception {
        refuses(Tls.load(masterFiles), null, "");
        refuses(null, Tls.load(agentFiles), "");
    }

    @Test
    void aMasterUnderAnotherNameIsRefusedUnlessHostsAreNotVerified() throws Exception {
        refuses(Tls.load(elsewhereFiles), Tls.load(agentFiles), "No subject alternative names");
        TlsSettings trusting = new TlsSettings(agentFiles.certificate(), agentFiles.key(), agentFiles.ca(), false);
        try (LinkServer server = server(Tls.load(elsewhereFiles));
                LinkClient client = client(server, Tls.load(trusting))) {
            await("it connects", client::connected);
        }
    }

    @Test
    void anAgentIsHeardForItsOwnMemberOnly() throws Exception {
        TestAuthority ours = new TestAuthority(directory, "members");
        Tls masters = Tls.load(ours.issue("m1", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1"));
        Tls other = Tls.load(ours.issue("other", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/other"));
        try (LinkServer server = server(masters);
                LinkClient client = client(server, other)) {
            // This heartbeat says that it is of member m of group g.
            client.send(heartbeat(1, ""));
            await("it is closed", () -> master.events.contains("disconnected"));
            assertThat(master.heartbeats).isEmpty();
        }
    }

    @Test
    void anAgentDoesNotTakeOrdersOfWhoIsNoMaster() throws Exception {
        TestAuthority ours = new TestAuthority(directory, "impostors");
        Tls agents = Tls.load(ours.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m"));
        check = agents.rules().anyMaster();
        refuses(agents, agents, "must name a master: ha-arbiter://eu/master/{name}");
        check = agents.rules().agentOf("g", "m2");
        refuses(agents, agents, "must name ha-arbiter://eu/agent/g/m2");
        check = agents.rules().agentOf("g", "m");
        try (LinkServer server = server(agents);
                LinkClient client = client(server, agents)) {
            await("it connects", client::connected);
        }
    }

    @Test
    void renewedFilesCountForNewConnectionsAndBrokenOnesDoNot() throws Exception {
        TestAuthority first = new TestAuthority(directory, "first");
        TestAuthority second = new TestAuthority(directory, "second");
        TlsSettings before = first.issue("renewed", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        TlsSettings after = second.issue("renewed", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        Path here = Files.createDirectory(directory.resolve("in-use"));
        TlsSettings files = new TlsSettings(here.resolve("crt"), here.resolve("key"), here.resolve("ca"), true);
        copy(before, files);
        Tls renewed = Tls.load(files);
        Tls old = Tls.load(first.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m"));
        Tls young = Tls.load(second.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m"));
        try (LinkServer server = server(renewed);
                TlsRenewal renewal = new TlsRenewal(renewed, 20, Clock.systemUTC());
                LinkClient stays = client(server, old)) {
            await("it connects", stays::connected);
            assertThat(renewal.problems()).extracting(Problem::code).contains(ProblemCode.TLS_CERTIFICATE_EXPIRING);

            Files.writeString(files.certificate(), "half a certi");
            await(
                    "the broken file is noticed",
                    () -> renewal.problems().toString().contains(files.certificate() + ": "));
            assertThat(renewal.problems())
                    .extracting(Problem::code)
                    .containsExactly(ProblemCode.TLS_FILES_UNUSABLE, ProblemCode.TLS_CERTIFICATE_EXPIRING);
            assertThat(renewal.problems().toString()).contains(renewed.expires().toString());
            try (LinkClient another = another(old)) {
                await("it connects with what was read before", another::connected);
            }

            copy(after, files);
            await(
                    "the new files are taken",
                    () -> renewal.problems().stream()
                            .noneMatch(problem -> problem.code() == ProblemCode.TLS_FILES_UNUSABLE));
            try (LinkClient another = another(young)) {
                await("it connects by the new authority", another::connected);
            }
            try (LinkClient another = another(old)) {
                await("the old authority's is refused", () -> another.failure() != null);
            }
            await(
                    "whom the old authority vouched for is out",
                    () -> agent.events.stream().anyMatch(event -> event.startsWith("disc")));
        }
    }

    @Test
    void anAgentIsNoMasterHoweverTheNamesLook() {
        PeerRules rules = new PeerRules("{member}.{group}.{cluster}.example", "{name}.{cluster}.example", "db");
        CertificateNames agent =
                new CertificateNames(List.of("orders-a.orders.db.example"), List.of(), List.of("10.0.0.3"));
        assertThat(rules.anyMaster().problem(agent)).contains("must name a master");
        assertThat(rules.anyMaster().problem(new CertificateNames(List.of("m1.db.example"), List.of(), List.of())))
                .isNull();
        assertThat(rules.siblingOf(agent)
                        .problem(new CertificateNames(List.of("b.orders.db.example"), List.of(), List.of())))
                .isNull();
        assertThat(rules.siblingOf(agent)
                        .problem(new CertificateNames(List.of("b.users.db.example"), List.of(), List.of())))
                .contains("must be that of an agent of group orders");
        assertThat(agent.at("10.0.0.3")).isTrue();
        assertThat(agent.at("ORDERS-A.orders.db.example")).isTrue();
        assertThat(agent.at("10.0.0.4")).isFalse();
    }

    @Test
    void whoBelongsToAnotherClusterIsNobodyHere() {
        CertificateNames agent = named("ha-arbiter://eu/agent/orders/a");
        assertThat(PeerRules.USUAL.clusterOf(agent)).isEqualTo("eu");
        PeerRules rules = PeerRules.USUAL.in("eu");
        assertThat(rules.anyMaster().problem(named("ha-arbiter://eu/master/m1")))
                .isNull();
        assertThat(rules.anyMaster().problem(named("ha-arbiter://staging/master/m1")))
                .contains("must name a master: ha-arbiter://eu/master/{name}");
        assertThat(rules.agentOf("orders", "a").problem(agent)).isNull();
        assertThat(rules.agentOf("orders", "a").problem(named("ha-arbiter://staging/agent/orders/a")))
                .contains("must name ha-arbiter://eu/agent/orders/a");
        assertThat(rules.siblingOf(agent).problem(named("ha-arbiter://staging/agent/orders/b")))
                .contains("must be that of an agent of group orders");
        assertThat(rules.siblingOf(agent).problem(named("ha-arbiter://eu/agent/orders/b")))
                .isNull();
        assertThat(rules.machine(named("ha-arbiter://staging/agent/orders/a"))).isEqualTo("an agent");
    }

    @Test
    void aPeerWhoseCertificateNamesNoClusterIsRejected() throws Exception {
        TestAuthority authority = new TestAuthority(directory, "clusterless-peer");
        Tls masters = Tls.load(authority.issue("m1", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1"));
        Tls agents = Tls.load(authority.issue("agent", "EC", "uri:ha-arbiter://eu/agent/g/m"));
        assertThat(agents.anyMaster().problem(masters.own())).isNull();
        assertThat(agents.anyMaster().problem(named("ha-arbiter://master/m1"))).contains("must name a master");
        assertThat(agents.rules().siblingOf(agents.own()).problem(named("ha-arbiter://agent/g/other")))
                .contains("must be that of an agent of group g");
        refuses(masters, Tls.load(authority.issue("bare", "EC", "uri:ha-arbiter://agent/g/m")), "");
    }

    @Test
    void anAgentWhoseOwnCertificateNamesNoClusterTrustsNoPeer() throws Exception {
        Tls bare = Tls.load(
                new TestAuthority(directory, "clusterless-agent").issue("agent", "EC", "uri:ha-arbiter://agent/g/m"));
        assertThat(bare.anyMaster().problem(named("ha-arbiter://eu/master/m1"))).isNotNull();
        assertThat(bare.anyMaster().problem(named("ha-arbiter://master/m1"))).isNotNull();
        assertThat(bare.rules().siblingOf(bare.own()).problem(named("ha-arbiter://eu/agent/g/other")))
                .isNotNull();
        assertThat(bare.weaknesses()).extracting(Problem::code).containsExactly(ProblemCode.TLS_CERTIFICATE_REJECTED);
    }

    @Test
    void whatIsLessCarefulThanItCouldBeIsTold() throws Exception {
        TestAuthority authority = new TestAuthority(directory, "weak");
        TlsSettings files = authority.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m");
        Path refused = Files.createFile(directory.resolve("nobody"));
        assertThat(Tls.load(files).weaknesses())
                .as("an agent")
                .extracting(Problem::remedy)
                .singleElement(STRING)
                .contains("refused: FILE");
        assertThat(weaknesses(files, true, refused)).isEmpty();
        assertThat(weaknesses(files, false, refused))
                .extracting(Problem::remedy)
                .singleElement(STRING)
                .contains("verify-host: true");
        assertThat(weaknesses(files, false, null))
                .hasSize(2)
                .allMatch(problem -> problem.code() == ProblemCode.TLS_SETTINGS_WEAK);
    }

    private static List<Problem> weaknesses(TlsSettings files, boolean verifyHost, @Nullable Path refused) {
        return Tls.load(new TlsSettings(
                        files.certificate(), files.key(), files.ca(), verifyHost, PeerRules.USUAL, refused))
                .weaknesses();
    }

    private static CertificateNames named(String name) {
        return new CertificateNames(List.of(name), List.of(), List.of());
    }

    @Test
    void aRefusedSerialNumberEndsOpenConnectionsAndNewOnes() throws Exception {
        TestAuthority authority = new TestAuthority(directory, "refusing");
        TlsSettings own = authority.issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        TlsSettings stolen = authority.issue("stolen", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m");
        Path refused = Files.writeString(directory.resolve("refused"), "# nobody yet\n");
        Tls master = Tls.load(new TlsSettings(own.certificate(), own.key(), own.ca(), true, PeerRules.USUAL, refused));
        try (LinkServer server = server(master);
                TlsRenewal renewal = new TlsRenewal(master, 20, Clock.systemUTC());
                LinkClient thief = client(server, Tls.load(stolen))) {
            await("it connects", thief::connected);
            Files.writeString(refused, "not a number\n");
            await("a mistake is told", () -> renewal.problems().toString().contains(refused + ":1: 'not a number'"));
            assertThat(thief.connected()).isTrue();
            Files.writeString(
                    refused,
                    "serial=" + TestAuthority.serial(stolen).toUpperCase(Locale.ROOT) + "  # of g/m, stolen\n");
            await("it is out", () -> agent.events.stream().anyMatch(event -> event.startsWith("disc")));
            try (LinkClient again = another(Tls.load(stolen))) {
                await("and stays out", () -> again.failure() != null);
            }
        }
    }

    @Test
    void anExpiryBecomesCriticalTwoWeeksAheadAndIsNotHiddenByUnusableFiles() throws Exception {
        TlsSettings files = new TestAuthority(directory, "expiring")
                .issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        Tls tls = Tls.load(files);
        assertThat(expirySeverities(tls, 31)).isEmpty();
        assertThat(expirySeverities(tls, 30)).containsExactly(Severity.WARNING);
        assertThat(expirySeverities(tls, 15)).containsExactly(Severity.WARNING);
        assertThat(expirySeverities(tls, 14)).containsExactly(Severity.CRITICAL);

        Files.writeString(files.certificate(), "truncated");
        tls.look();

        assertThat(tls.problem()).isNotEmpty();
        assertThat(expirySeverities(tls, 1)).containsExactly(Severity.CRITICAL);
    }

    private static List<Severity> expirySeverities(Tls tls, int daysLeft) {
        Clock clock = Clock.fixed(tls.expires().minus(Duration.ofDays(daysLeft)), ZoneOffset.UTC);
        try (TlsRenewal renewal = new TlsRenewal(tls, 60_000, clock)) {
            return renewal.problems().stream()
                    .filter(problem -> problem.code() == ProblemCode.TLS_CERTIFICATE_EXPIRING)
                    .map(Problem::severity)
                    .toList();
        }
    }

    @Test
    void aThiefIsOutWhenHisCertificateEnds() throws Exception {
        TestAuthority authority = new TestAuthority(directory, "ending");
        Tls master = Tls.load(authority.issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1"));
        try (LinkServer server = server(master);
                TlsRenewal renewal = new TlsRenewal(master)) {
            Instant ends = Instant.now().plusSeconds(5);
            Tls stolen = Tls.load(authority.issue(
                    "stolen", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m", Duration.ofSeconds(5)));
            try (LinkClient thief = client(server, stolen)) {
                await("it connects", thief::connected);
                await("it is out", () -> agent.events.stream().anyMatch(event -> event.startsWith("disc")));
                assertThat(Instant.now()).isBetween(ends.minusSeconds(1), ends.plusSeconds(5));
                assertThat(renewal.problems())
                        .as("its own ends in two days")
                        .extracting(Problem::code)
                        .contains(ProblemCode.TLS_CERTIFICATE_EXPIRING);
            }
        }
    }

    /** Neither with a new connection nor with several: a thief has one agent's key. */
    @Test
    void whoeverComesBackHasUsedUpWhatHeHad() throws Exception {
        endpoint = FreeEndpoint.at(HOST);
        LinkSettings few = new LinkSettings(60_000, 60_000, 5_000, 60_000, 100, 100, 1, 10, WireLimits.FRAME_BYTES);
        // No time passes, so that nobody gets anything back.
        try (LinkServer server = new LinkServer(endpoint, Tls.load(masterFiles), few, 1, () -> 0, master)) {
            server.start();
            Tls own = Tls.load(agentFiles);
            try (LinkClient first = another(own, few)) {
                AtomicLong sequence = new AtomicLong();
                await("it has sent too much", () -> {
                    first.send(heartbeat(sequence.incrementAndGet(), ""));
                    return refusedForRate(server) > 0;
                });
            }
            await("it is gone", () -> master.events.contains("disconnected"));
            long before = refusedForRate(server);
            AgentConnection gone = Objects.requireNonNull(master.agent);
            for (int i = 0; i < 16; i++) {
                assertThat(gone.waits()).isTrue();
            }
            try (LinkClient second = another(own, few)) {
                second.send(heartbeat(Long.MAX_VALUE, ""));
                await("it is refused", () -> refusedForRate(server) > before);
                assertThat(master.newestHeartbeat()).isLessThan(Long.MAX_VALUE);
                AgentConnection back = Objects.requireNonNull(master.agent);
                assertThat(back.id()).isNotEqualTo(gone.id());
                assertThat(back.waits()).as("16 of its messages wait").isFalse();
                gone.lookedAt();
                assertThat(back.waits()).isTrue();
            }
        }
    }

    private static long refusedForRate(LinkServer server) {
        return server.limits().refused().getOrDefault("rate", 0L);
    }

    private LinkClient another(Tls tls) {
        return another(tls, QUICK);
    }

    private LinkClient another(Tls tls, LinkSettings settings) {
        LinkClient client =
                new LinkClient(endpoint, "master", tls, PeerCheck.ANYBODY, settings, loop, Ticker.SYSTEM, new Heard());
        client.start();
        return client;
    }

    private static void copy(TlsSettings from, TlsSettings to) throws Exception {
        Files.copy(from.certificate(), to.certificate(), StandardCopyOption.REPLACE_EXISTING);
        Files.copy(from.key(), to.key(), StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.COPY_ATTRIBUTES);
        Files.copy(from.ca(), to.ca(), StandardCopyOption.REPLACE_EXISTING);
    }

    @Test
    void namesOfAgentsAreFilledInOnceAndWholly() {
        PeerRules rules = new PeerRules("{member}.{group}.agents.{cluster}", "{name}.masters.{cluster}", "example");
        assertThat(rules.agentName("{member}", "a")).isEqualTo("a.{member}.agents.example");
        assertThat(rules.agentOf("g", "a")
                        .problem(new CertificateNames(List.of("a.g.agents.example"), List.of(), List.of())))
                .isNull();
        assertThat(rules.agentOf("g", "a")
                        .problem(new CertificateNames(List.of("xa.g.agents.example"), List.of(), List.of())))
                .contains("must name a.g.agents.example");
        assertThat(rules.anyMaster().problem(new CertificateNames(List.of("m1.masters.example"), List.of(), List.of())))
                .isNull();
        assertThat(rules.anyMaster()
                        .problem(new CertificateNames(List.of("m1/x.masters.example"), List.of(), List.of())))
                .contains("must name a master");
        assertThat(rules.anyMaster().problem(CertificateNames.NONE)).contains("that of nobody");
    }

    @Test
    void theEarliestEndOfTheCertificatesIsKnown() {
        assertThat(Tls.load(masterFiles).expires())
                .isBetween(
                        Instant.now().plus(Duration.ofHours(47)), Instant.now().plus(Duration.ofHours(49)));
    }

    @Test
    void filesThatCannotBeUsedAreNamedWithWhatTheyMustBe() throws Exception {
        Path none = directory.resolve("none");
        Path text = Files.writeString(directory.resolve("text"), "hello\n");
        Files.setPosixFilePermissions(text, PosixFilePermissions.fromString("rw-------"));
        Path open = Files.copy(masterFiles.key(), directory.resolve("open.key"));
        Files.setPosixFilePermissions(open, PosixFilePermissions.fromString("rw-r--r--"));
        Path old = Files.writeString(
                directory.resolve("old.key"), "-----BEGIN RSA PRIVATE KEY-----\nAAAA\n-----END RSA PRIVATE KEY-----\n");
        Files.setPosixFilePermissions(old, PosixFilePermissions.fromString("rw-------"));
        Path damaged = directory.resolve("damaged.key");
        TestAuthority.writeKey(damaged, "not a key".getBytes(StandardCharsets.UTF_8));
        Path certificate = masterFiles.certificate();
        Path ca = masterFiles.ca();
        fails(none, masterFiles.key(), ca, none + ": not found (must be a file with certificates in PEM)");
        fails(text, masterFiles.key(), ca, text + ": ");
        fails(certificate, masterFiles.key(), text, text + ": ");
        fails(certificate, none, ca, none + ": not found (must be a file that only its owner can read)");
        fails(certificate, open, ca, open + ": permissions rw-r--r-- (must be rw------- or r--------");
        fails(certificate, text, ca, text + ": no private key in it (must be a private key in PEM)");
        fails(certificate, old, ca, old + ": RSA PRIVATE KEY (must be PRIVATE KEY, that is PKCS #8 and unencrypted");
        fails(certificate, damaged, ca, damaged + ": damaged or unknown private key (must be EC, RSA or Ed25519)");
        fails(certificate, agentFiles.key(), ca, agentFiles.key() + ": another key than that of " + certificate);
    }

    @Test
    void thePageOfMetricsSaysWhatCertificatesExport() throws Exception {
        MetricsPage.check(
                "## Certificates",
                new TlsCollector(Tls.load(masterFiles))
                        .collect().stream()
                                .map(family -> MetricsPage.row(family.name, family.type, family.help, family))
                                .toList());
    }

    @Test
    void theSectionIsOptionalButWholeWhereItIsGiven() {
        assertThat(SettingsReader.text("t", "a: 1").<Boolean>read(root -> {
                    root.has("a");
                    return TlsSettings.read(root.section("tls")) == null;
                }))
                .isTrue();
        assertThatThrownBy(() -> SettingsReader.text("t", "tls:\n  certificate: a\n  verify-host: false\n")
                        .read(root -> Objects.requireNonNull(TlsSettings.read(root.section("tls")))))
                .hasMessage("t:2: tls.key: missing (must be a path of a file)\n"
                        + "t:2: tls.ca: missing (must be a path of a file)");
    }

    private static void fails(Path certificate, Path key, Path ca, String sentence) {
        assertThatThrownBy(() -> Tls.load(new TlsSettings(certificate, key, ca, true)))
                .isInstanceOf(SettingsException.class)
                .hasMessageStartingWith(sentence);
    }

    private void refuses(@Nullable Tls serverTls, @Nullable Tls clientTls, String reason) throws Exception {
        try (LinkServer server = server(serverTls);
                LinkClient client = client(server, clientTls)) {
            client.send(heartbeat(1, ""));
            await(
                    "the refusal is told: " + reason,
                    () -> String.valueOf(client.failure()).contains(reason));
            assertThat(client.connected()).isFalse();
            assertThat(agent.events).isEmpty();
            assertThat(master.heartbeats).isEmpty();
        }
    }

    private LinkServer server(@Nullable Tls tls) throws Exception {
        endpoint = FreeEndpoint.at(HOST);
        LinkServer server = new LinkServer(endpoint, tls, QUICK, 1, Ticker.SYSTEM, master);
        server.start();
        return server;
    }

    private LinkClient client(LinkServer server, @Nullable Tls tls) {
        assertThat(server.connections()).isZero();
        LinkClient client = new LinkClient(
                endpoint, "master", tls, tls == null ? PeerCheck.ANYBODY : check, QUICK, loop, Ticker.SYSTEM, agent);
        client.start();
        return client;
    }
}
