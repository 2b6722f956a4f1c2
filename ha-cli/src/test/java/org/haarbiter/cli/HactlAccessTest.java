package org.haarbiter.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.logging.Logger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.TestAuthority;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.master.admin.Access;
import org.haarbiter.master.admin.Role;
import org.haarbiter.master.admin.TokenFile;
import org.haarbiter.settings.SettingsException;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Who may do what at an encrypted admin port. */
class HactlAccessTest {
    private static final String REASON = "--reason=planned work";
    private static final String TOKEN = "0123456789abcdef0123456789abcdef";

    @TempDir
    private static Path keys;

    private static TlsSettings master = new TlsSettings(Path.of(""), Path.of(""), Path.of(""), true);
    private static TlsSettings wendy = master;
    private static TlsSettings nora = master;
    private static TlsSettings boss = master;
    private static TlsSettings agent = master;
    private static TlsSettings stranger = master;

    @TempDir
    private Path directory;

    private ArbiterOfOne arbiter;
    private Path tokens;

    @BeforeAll
    static void issueCertificates() throws Exception {
        TestAuthority ours = new TestAuthority(keys, "ours");
        master = ours.issue("m1", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/master/m1");
        wendy = ours.issue("wendy", "EC", "email:wendy@example.org");
        nora = ours.issue("nora", "EC", "email:nora@example.org");
        boss = ours.issue("boss", "EC", "email:boss@example.org");
        // As a company's authority may issue it for a host of the people who have a role.
        agent = ours.issue("agent", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/agent/orders/db-1,email:wendy@example.org");
        stranger = new TestAuthority(keys, "theirs").issue("wendy", "EC", "email:wendy@example.org");
    }

    @BeforeEach
    void start() throws Exception {
        tokens = directory.resolve("tokens");
        write(tokens, "# who\nci operator " + hash(TOKEN) + "\n");
        arbiter = ArbiterOfOne.withOrders(
                Tls.load(master),
                Access.of(
                        Tls.load(master).rules(),
                        new TreeMap<>(Map.of("wendy@example.org", Role.VIEWER, "boss", Role.ADMIN, "m1", Role.ADMIN)),
                        new TokenFile(tokens, Ticker.SYSTEM),
                        false,
                        Set.of()));
    }

    @AfterEach
    void stop() {
        arbiter.close();
    }

    private static void write(Path file, String text) throws Exception {
        Files.writeString(file, text);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    }

    private static String hash(String token) throws Exception {
        return HexFormat.of()
                .formatHex(MessageDigest.getInstance("SHA-256").digest(token.getBytes(StandardCharsets.UTF_8)));
    }

    private Result as(TlsSettings who, String... arguments) {
        List<String> all = new ArrayList<>(List.of(arguments));
        all.addAll(List.of(
                "--cert", who.certificate().toString(), "--key", who.key().toString()));
        return hactl(all.toArray(String[]::new));
    }

    private Result hactl(String... arguments) {
        Result result = Result.of(
                directory,
                Map.of("HA_MASTERS", arbiter.address(), "HA_CA", master.ca().toString()),
                "",
                false,
                arguments);
        assertThat(result.out() + result.err()).doesNotContain(TOKEN);
        return result;
    }

    private Result byToken(String token, String... arguments) throws Exception {
        Path file = directory.resolve("token");
        write(file, token + "\n");
        List<String> all = new ArrayList<>(List.of(arguments));
        all.addAll(List.of("--token-file", file.toString()));
        return hactl(all.toArray(String[]::new));
    }

    /** Netty quotes what isn't TLS in hexadecimal, which anybody reads back. */
    @Test
    void onlyAnAdminTakesABackup() throws Exception {
        Path file = directory.resolve("backup.json");
        assertThat(as(wendy, "backup", file.toString()).code()).isEqualTo(ExitCode.NOT_ALLOWED);
        assertThat(byToken(TOKEN, "backup", file.toString()).code()).isEqualTo(ExitCode.NOT_ALLOWED);
        assertThat(file).doesNotExist();
        assertThat(as(boss, "backup", file.toString()).code()).isZero();
        assertThat(file).isNotEmptyFile();
    }

    @Test
    void aTokenThatIsSentInTheClearStandsInNoLog() throws Exception {
        BlockingQueue<String> lines = new LinkedBlockingQueue<>();
        Logger log = Logger.getLogger(PortLimits.class.getName());
        log.setFilter(line -> lines.add(line.getMessage()));
        try {
            Path file = directory.resolve("token");
            write(file, TOKEN + "\n");
            Result result = Result.of(
                    directory,
                    Map.of("HA_MASTERS", arbiter.address()),
                    "",
                    false,
                    "status",
                    "--token-file",
                    file.toString());
            assertThat(result.code()).isEqualTo(ExitCode.UNREACHABLE);
            assertThat(lines.poll(1, TimeUnit.MINUTES)).endsWith("not an SSL/TLS record (TLS is set at one end only)");
        } finally {
            log.setFilter(null);
        }
    }

    /** Whoever has its key, and its host, could otherwise be given the tokens of people who think that they ask a master there. */
    @Test
    void anAgentIsAskedNothing() throws Exception {
        arbiter.close();
        arbiter = ArbiterOfOne.withOrders(
                Tls.load(agent), Access.of(Tls.load(master).rules(), new TreeMap<>(), null, false, Set.of()));
        for (String act : List.of("status", "pause")) {
            Result result = act.equals("status") ? byToken(TOKEN, act) : byToken(TOKEN, act, "orders", REASON);
            assertThat(result.code()).isEqualTo(ExitCode.UNREACHABLE);
            assertThat(result.err()).contains("an agent answers there", "nothing was sent");
        }
    }

    /** Java's HTTP client asks a second time by itself: whoever cuts a master's connection mustn't be given the token then. */
    @Test
    void anAgentIsAskedNothingAfterAMastersConnectionIsCut() throws Exception {
        List<String> heard = new CopyOnWriteArrayList<>();
        try (ServerSocket port = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
            Thread between = new Thread(() -> {
                heard.add(request(port, master));
                heard.add(request(port, agent));
            });
            between.setDaemon(true);
            between.start();
            Result result = byToken(TOKEN, "status", "--masters", "127.0.0.1:" + port.getLocalPort());
            assertThat(result.err()).contains("an agent answers there", "nothing was sent");
            between.join(10_000);
        }
        assertThat(heard).containsExactly("GET /v1/status HTTP/1.1", "");
    }

    /** The first line of what a caller sends; empty where he sends nothing. */
    private static String request(ServerSocket port, TlsSettings shown) {
        try (SSLSocket caller = (SSLSocket)
                Tls.load(shown).renewedServer().getSocketFactory().createSocket(port.accept(), null, true)) {
            caller.setUseClientMode(false);
            return String.valueOf(
                    new BufferedReader(new InputStreamReader(caller.getInputStream(), StandardCharsets.UTF_8))
                            .readLine());
        } catch (IOException e) {
            return "";
        }
    }

    @Test
    void aViewerReadsAndIsToldWhatAnActNeeds() {
        Result status = as(wendy, "status");
        assertThat(status.code()).as(status.err()).isZero();
        assertThat(status.out()).contains("orders");
        Result pause = as(wendy, "pause", "orders", REASON);
        assertThat(pause.code()).isEqualTo(7);
        assertThat(pause.err())
                .isEqualTo("hactl: not allowed: wendy@example.org is a viewer, and pause needs an operator\n");
        assertThat(as(wendy, "pause", "orders", REASON, "-o", "json").out()).contains("\"error\":\"forbidden\"");
        assertThat(as(wendy, "status").out()).doesNotContain("paused");
    }

    @Test
    void agentsAndMastersHaveNoRoleWhateverTheyAreCalled() {
        Result stolen = as(agent, "status");
        assertThat(stolen.code()).isEqualTo(7);
        assertThat(stolen.err()).contains("the certificate is that of an agent");
        assertThat(as(master, "status").err()).contains("the certificate is that of a master");
    }

    @Test
    void anOperatorActsUnderTheNameThatTheTokenProves() throws Exception {
        assertThat(byToken(TOKEN, "pause", "orders", REASON).code()).isZero();
        assertThat(byToken(TOKEN, "log", "-o", "json").out())
                .contains("ci (says alice@desk)")
                .contains("planned work");
        Result policy = byToken(TOKEN, "group", "set", "orders", "--priority", "1", REASON);
        assertThat(policy.code()).isEqualTo(7);
        assertThat(policy.err()).contains("ci is an operator, and set-policy needs an admin");
        Result admin = as(boss, "group", "set", "orders", "--priority", "1", REASON);
        assertThat(admin.code()).as(admin.err()).isZero();
    }

    @Test
    void whoIsNotKnownIsToldWhatIsMissing() throws Exception {
        Result nobody = hactl("status");
        assertThat(nobody.code()).isEqualTo(7);
        assertThat(nobody.err()).contains("who asks isn't known: neither a certificate nor a token was sent");
        Result unknown = as(nora, "status");
        assertThat(unknown.code()).isEqualTo(7);
        assertThat(unknown.err()).contains("the certificate of nora, nora@example.org has no role here");
        Result wrong = byToken("f".repeat(32), "status");
        assertThat(wrong.code()).isEqualTo(7);
        assertThat(wrong.err()).contains("the token isn't known here");
        // Of another authority, with a name that has a role here.
        TlsSettings forged = new TlsSettings(stranger.certificate(), stranger.key(), master.ca(), true);
        Result foreign = as(forged, "status");
        assertThat(foreign.code()).isEqualTo(7);
        assertThat(foreign.err()).contains("a certificate of another authority isn't sent");
        // An operator's wrong token isn't made good by a certificate.
        write(directory.resolve("token"), "f".repeat(32));
        assertThat(as(
                                wendy,
                                "status",
                                "--token-file",
                                directory.resolve("token").toString())
                        .code())
                .isEqualTo(7);
    }

    private HttpResponse<String> ask(SSLContext context, String method, String path, String body, String... headers)
            throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("https://" + arbiter.address() + path))
                .method(method, HttpRequest.BodyPublishers.ofString(body));
        for (int i = 0; i < headers.length; i += 2) {
            request.header(headers[i], headers[i + 1]);
        }
        return HttpClient.newBuilder()
                .sslContext(context)
                .build()
                .send(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    /** No script of the page can read it, and no other page can have it sent. */
    @Test
    void aPageKeepsItsTokenInACookie() throws Exception {
        SSLContext browser = Tls.trusting(master.ca());
        assertThat(ask(browser, "GET", "/v1/me", "").statusCode()).isEqualTo(401);
        assertThat(ask(browser, "POST", "/v1/session", "{\"token\":\"" + TOKEN + "\"}")
                        .statusCode())
                .as("without the header, as another page would send it")
                .isEqualTo(400);
        String wrong = "{\"token\":\"" + "f".repeat(32) + "\"}";
        assertThat(ask(browser, "POST", "/v1/session", wrong, "X-HA-Arbiter", "1")
                        .statusCode())
                .isEqualTo(401);
        HttpResponse<String> session =
                ask(browser, "POST", "/v1/session", "{\"token\":\"" + TOKEN + "\"}", "X-HA-Arbiter", "1");
        assertThat(session.body()).startsWith("{\"name\":\"ci\",\"role\":\"operator\",");
        String cookie = session.headers().firstValue("Set-Cookie").orElse("");
        assertThat(cookie).startsWith("__Host-ha=").contains("; Path=/; HttpOnly; Secure; SameSite=Strict");
        assertThat(ask(browser, "GET", "/v1/me", "", "Cookie", cookie.split(";", 2)[0])
                        .body())
                .isEqualTo(session.body());
    }

    /** A follower asks the leader for a page, which can't go there. */
    @Test
    void onlyAMasterAsksForSomebodyElse() throws Exception {
        String[] asAdmin = {"X-HA-For", "admin boss"};
        assertThat(ask(Tls.load(master).clientContext(), "GET", "/v1/me", "", asAdmin)
                        .body())
                .startsWith("{\"name\":\"boss\",\"role\":\"admin\",");
        for (TlsSettings other : List.of(wendy, agent)) {
            assertThat(ask(Tls.load(other).clientContext(), "GET", "/v1/me", "", asAdmin)
                            .statusCode())
                    .isEqualTo(403);
        }
    }

    @Test
    void aChangedFileOfTokensCountsAtOnceAndABrokenOneDoesNot() throws Exception {
        write(tokens, "ci operator " + TOKEN + "\n");
        await(() ->
                as(boss, "status").code() == 0 && arbiterProblem().contains(tokens + ":1: must be NAME ROLE SHA256"));
        assertThat(arbiterProblem()).doesNotContain(TOKEN);
        assertThat(byToken(TOKEN, "status").code()).isZero();
        write(tokens, "ci viewer " + hash("another".repeat(4)) + "\n");
        await(() -> arbiterProblem().isEmpty());
        assertThat(byToken(TOKEN, "status").code()).isEqualTo(7);
        assertThat(byToken("another".repeat(4), "status").code()).isZero();
    }

    private String arbiterProblem() {
        return Objects.toString(arbiter.access.problem(), "");
    }

    private static void await(BooleanSupplier condition) {
        long start = System.nanoTime();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime() - start).isLessThan(60_000_000_000L);
            LockSupport.parkNanos(50_000_000);
        }
    }

    @Test
    void aFileOfTokensThatOthersMayReadIsRefused() throws Exception {
        Files.setPosixFilePermissions(tokens, PosixFilePermissions.fromString("rw-r--r--"));
        assertThatThrownBy(() -> new TokenFile(tokens, Ticker.SYSTEM))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("chmod 600");
    }

    @Test
    void aTokenGoesToNamedMastersOnlyAndNeverInPlainText() throws Exception {
        arbiter.leads = false;
        arbiter.leaderElsewhere = Endpoint.parse("127.0.0.9:7300");
        Result elsewhere = byToken(TOKEN, "pause", "orders", REASON);
        assertThat(elsewhere.code()).isEqualTo(4);
        assertThat(elsewhere.err()).contains("127.0.0.9:7300").contains("the token isn't sent there");
        Path file = directory.resolve("token");
        Result plain = Result.of(
                directory,
                Map.of(),
                "",
                false,
                "status",
                "--masters",
                "10.1.2.3:7300",
                "--token-file",
                file.toString());
        assertThat(plain.code()).isEqualTo(2);
        assertThat(plain.err()).contains("a token isn't sent to 10.1.2.3:7300 in plain text");
    }

    @Test
    void probesNeedNoCertificateAndMetricsDo() throws Exception {
        assertThat(status("/health")).isEqualTo(200);
        assertThat(status("/leader")).isEqualTo(200);
        assertThat(status("/metrics")).isEqualTo(401);
        assertThat(status("/v1/status")).isEqualTo(401);
        assertThat(status("/none")).isEqualTo(401);
        try (ArbiterOfOne open = ArbiterOfOne.withOrders(
                Tls.load(master), Access.of(null, new TreeMap<>(Map.of("m1", Role.ADMIN)), null, true, Set.of()))) {
            assertThat(status(open, "/metrics")).isEqualTo(200);
            assertThat(status(open, "/v1/status")).isEqualTo(401);
        }
    }

    @Test
    void whoRemovesAMasterIsToldToLockOutItsCertificate() {
        Result removed = as(boss, "master", "remove", "m3", REASON, "--yes");
        assertThat(removed.code()).as(removed.err()).isZero();
        assertThat(removed.out()).contains("openssl x509 -noout -serial -in MASTER.crt >>FILE");
    }

    /** A page whose own name leads to this port would read what everybody may. */
    @Test
    void aForeignHostIsRefusedWhereNobodyProvesWhoHeIs() throws Exception {
        try (ArbiterOfOne open = ArbiterOfOne.withOrders()) {
            assertThat(answerFor("evil.example:7300", open)).contains(" 403 ");
            assertThat(answerFor("LOCALHOST:7300", open)).contains(" 200 ");
            assertThat(answerFor("127.0.0.1:7300", open)).contains(" 200 ");
            assertThat(answerFor("[::1]", open)).contains(" 200 ");
            assertThat(answerFor("evil.example:7300", "/metrics", open)).contains(" 403 ");
            assertThat(answerFor("127.0.0.1:7300", "/metrics", open)).contains(" 200 ");
            assertThat(answerFor("evil.example:7300", "/health", open)).contains(" 200 ");
        }
        Access roles = Access.of(null, new TreeMap<>(), null, true, Set.of("m1.example"));
        try (ArbiterOfOne open = ArbiterOfOne.withOrders(null, roles)) {
            assertThat(answerFor("evil.example:7300", "/metrics", open)).contains(" 403 ");
            assertThat(answerFor("M1.example:7300", "/metrics", open)).contains(" 200 ");
        }
    }

    private static String answerFor(String host, ArbiterOfOne arbiter) throws Exception {
        return answerFor(host, "/v1/status", arbiter);
    }

    private static String answerFor(String host, String path, ArbiterOfOne arbiter) throws Exception {
        Endpoint port = Endpoint.parse(arbiter.address());
        try (Socket socket = new Socket(port.host(), port.port())) {
            String request = "GET " + path + " HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n\r\n";
            socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
            String answer = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            return answer.lines().findFirst().orElse("");
        }
    }

    /** More than the port has threads; each begins a handshake and goes no further. */
    @Test
    void halfHandshakesAreGivenUp() throws Exception {
        List<Socket> open = new ArrayList<>();
        try {
            Endpoint port = Endpoint.parse(arbiter.address());
            for (int i = 0; i < 80; i++) {
                Socket socket = new Socket(port.host(), port.port());
                open.add(socket);
                socket.getOutputStream().write(0x16);
            }
            // Who comes meanwhile may be turned away; the sockets stay open, and are still given up.
            await(() -> as(wendy, "status").code() == 0);
        } finally {
            for (Socket socket : open) {
                socket.close();
            }
        }
    }

    private int status(String path) throws Exception {
        return status(arbiter, path);
    }

    private static int status(ArbiterOfOne at, String path) throws Exception {
        HttpResponse<String> answer = HttpClient.newBuilder()
                .sslContext(Tls.trusting(master.ca()))
                .build()
                .send(
                        HttpRequest.newBuilder(URI.create("https://" + at.address() + path))
                                .build(),
                        HttpResponse.BodyHandlers.ofString());
        return answer.statusCode();
    }

    @Test
    void theSettingsFileNamesTheFilesTooAndHalfOfThemIsAMistake() throws Exception {
        write(
                directory.resolve("hactl.yaml"),
                "masters: [\"" + arbiter.address() + "\"]\nca: " + master.ca() + "\ncertificate: " + wendy.certificate()
                        + "\nkey: " + wendy.key() + "\n");
        assertThat(Result.of(directory, Map.of(), "", false, "status").code()).isZero();
        Result half = hactl("status", "--cert", wendy.certificate().toString(), "--key", "");
        assertThat(half.code()).isEqualTo(2);
        Result plain =
                Result.of(directory.resolve("none"), Map.of("HA_MASTERS", arbiter.address()), "", false, "status");
        assertThat(plain.code()).isEqualTo(3);
        assertThat(plain.err()).contains("where its admin port is encrypted, give --ca");
    }
}
