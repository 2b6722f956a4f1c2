package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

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
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.logging.Logger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.admin.AccessRole;
import org.haarbiter.master.admin.Authorizer;
import org.haarbiter.master.core.state.Configuration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests authentication and authorization on an admin port with TLS. */
@Tag("ci")
class HactlAccessTest {
    private static final String REASON = "--reason=planned work";
    private static final String TOKEN = "0123456789abcdef0123456789abcdef";

    @TempDir
    private static Path keys;

    private static TlsSettings master = new TlsSettings(Path.of(""), Path.of(""), Path.of(""), true);
    private static TlsSettings viewer = master;
    private static TlsSettings noRole = master;
    private static TlsSettings admin = master;
    private static TlsSettings agent = master;
    private static TlsSettings remoteMaster = master;
    private static TlsSettings untrusted = master;

    @TempDir
    private Path directory;

    private SingleNodeArbiter arbiter;

    @BeforeAll
    static void issueCertificates() throws Exception {
        TestCa ca = new TestCa(keys, "ours");
        master = ca.issue("m1", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/master/m1");
        remoteMaster = ca.issue("boss-m1", "EC", "dns:boss,uri:ha-arbiter://us/master/m1");
        viewer = ca.issue("wendy", "EC", "email:wendy@example.org");
        noRole = ca.issue("nora", "EC", "email:nora@example.org");
        admin = ca.issue("boss", "EC", "email:boss@example.org");
        // A corporate CA may issue an agent certificate that also contains an operator's email address.
        agent = ca.issue("agent", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/agent/orders/db-1,email:wendy@example.org");
        untrusted = new TestCa(keys, "theirs").issue("wendy", "EC", "email:wendy@example.org");
    }

    @BeforeEach
    void start() throws Exception {
        TreeMap<String, Configuration.User> users =
                new TreeMap<>(Map.of("ci", new Configuration.User("operator", hash(TOKEN))));
        arbiter = SingleNodeArbiter.withOrders(
                TlsContext.load(master),
                Authorizer.of(
                        TlsContext.load(master).rules(),
                        new TreeMap<>(Map.of(
                                "wendy@example.org",
                                AccessRole.VIEWER,
                                "boss",
                                AccessRole.ADMIN,
                                "m1",
                                AccessRole.ADMIN,
                                "ha-arbiter://eu/master/m1",
                                AccessRole.ADMIN,
                                "ha-arbiter://us/master/m1",
                                AccessRole.VIEWER)),
                        () -> users,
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

    private HactlResult runAs(TlsSettings identity, String... arguments) {
        List<String> all = new ArrayList<>(List.of(arguments));
        all.addAll(List.of(
                "--cert",
                identity.certificate().toString(),
                "--key",
                identity.key().toString()));
        return hactl(all.toArray(String[]::new));
    }

    private HactlResult hactl(String... arguments) {
        HactlResult result = HactlResult.run(
                directory,
                Map.of("HA_MASTERS", arbiter.address(), "HA_CA", master.ca().toString()),
                "",
                false,
                arguments);
        assertThat(result.out() + result.err()).doesNotContain(TOKEN);
        return result;
    }

    private HactlResult runWithToken(String token, String... arguments) throws Exception {
        Path file = directory.resolve("token");
        write(file, token + "\n");
        List<String> all = new ArrayList<>(List.of(arguments));
        all.addAll(List.of("--token-file", file.toString()));
        return hactl(all.toArray(String[]::new));
    }

    /** Netty includes non-TLS input in its error as a hex dump, which would expose a token. */
    @Test
    void backupRequiresAdmin() throws Exception {
        Path file = directory.resolve("backup.json");
        assertThat(runAs(viewer, "backup", file.toString()).code()).isEqualTo(ExitCode.NOT_ALLOWED);
        assertThat(runWithToken(TOKEN, "backup", file.toString()).code()).isEqualTo(ExitCode.NOT_ALLOWED);
        assertThat(file).doesNotExist();
        assertThat(runAs(admin, "backup", file.toString()).code()).isZero();
        assertThat(file).isNotEmptyFile();
    }

    @Test
    void plaintextTokenIsNotLogged() throws Exception {
        BlockingQueue<String> lines = new LinkedBlockingQueue<>();
        Logger log = Logger.getLogger(ConnectionLimits.class.getName());
        log.setFilter(line -> lines.add(line.getMessage()));
        try {
            Path file = directory.resolve("token");
            write(file, TOKEN + "\n");
            HactlResult result = HactlResult.run(
                    directory,
                    Map.of("HA_MASTERS", arbiter.address()),
                    "",
                    false,
                    "status",
                    "--token-file",
                    file.toString());
            assertThat(result.code()).isEqualTo(ExitCode.UNREACHABLE);
            assertThat(lines.poll(1, TimeUnit.MINUTES))
                    .endsWith("not an SSL/TLS record (TLS is enabled on only one side)");
        } finally {
            log.setFilter(null);
        }
    }

    /** Otherwise an attacker with an agent's key could pose as a master and collect operators' tokens. */
    @Test
    void sendsNothingToAgentCertificate() throws Exception {
        arbiter.close();
        arbiter = SingleNodeArbiter.withOrders(
                TlsContext.load(agent),
                Authorizer.of(TlsContext.load(master).rules(), new TreeMap<>(), TreeMap::new, false, Set.of()));
        for (String command : List.of("status", "pause")) {
            HactlResult result = command.equals("status")
                    ? runWithToken(TOKEN, command)
                    : runWithToken(TOKEN, command, "orders", REASON);
            assertThat(result.code()).isEqualTo(ExitCode.UNREACHABLE);
            assertThat(result.err()).contains("the peer is an agent, not a master", "nothing was sent");
        }
    }

    /**
     * Java's HTTP client retries automatically. An attacker who resets the connection to a master must not get the
     * token on the retry.
     */
    @Test
    void sendsNothingToAgentCertificateOnRetry() throws Exception {
        List<String> requestLines = new CopyOnWriteArrayList<>();
        try (ServerSocket listener = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
            Thread interceptor = new Thread(() -> {
                requestLines.add(readRequestLine(listener, master));
                requestLines.add(readRequestLine(listener, agent));
            });
            interceptor.setDaemon(true);
            interceptor.start();
            HactlResult result = runWithToken(TOKEN, "status", "--masters", "127.0.0.1:" + listener.getLocalPort());
            assertThat(result.err()).contains("the peer is an agent, not a master", "nothing was sent");
            interceptor.join(10_000);
        }
        assertThat(requestLines).containsExactly("GET /v1/status HTTP/1.1", "");
    }

    /** The first line that the client sends, or an empty string if it sends nothing. */
    private static String readRequestLine(ServerSocket listener, TlsSettings identity) {
        try (SSLSocket caller = (SSLSocket) TlsContext.load(identity)
                .serverContext()
                .getSocketFactory()
                .createSocket(listener.accept(), null, true)) {
            caller.setUseClientMode(false);
            return String.valueOf(
                    new BufferedReader(new InputStreamReader(caller.getInputStream(), StandardCharsets.UTF_8))
                            .readLine());
        } catch (IOException e) {
            return "";
        }
    }

    @Test
    void viewerCanReadButNotRunCommands() {
        HactlResult status = runAs(viewer, "status");
        assertThat(status.code()).as(status.err()).isZero();
        assertThat(status.out()).contains("orders");
        HactlResult pause = runAs(viewer, "pause", "orders", REASON);
        assertThat(pause.code()).isEqualTo(7);
        assertThat(pause.err())
                .isEqualTo("hactl: not allowed: wendy@example.org is a viewer, and pause needs an operator\n");
        assertThat(runAs(viewer, "pause", "orders", REASON, "-o", "json").out()).contains("\"error\":\"forbidden\"");
        assertThat(runAs(viewer, "status").out()).doesNotContain("paused");
    }

    @Test
    void agentAndMasterCertificatesHaveNoRole() {
        HactlResult stolen = runAs(agent, "status");
        assertThat(stolen.code()).isEqualTo(7);
        assertThat(stolen.err()).contains("the certificate belongs to an agent");
        assertThat(runAs(master, "status").err()).contains("the certificate belongs to a master");
    }

    @Test
    void listedMasterOfAnotherClusterIsOnlyViewer() {
        assertThat(runAs(remoteMaster, "status").code()).isZero();
        assertThat(runAs(remoteMaster, "pause", "orders", REASON).err()).contains("is a viewer");
    }

    @Test
    void recordsTokenOwnerAsActor() throws Exception {
        assertThat(runWithToken(TOKEN, "pause", "orders", REASON).code()).isZero();
        assertThat(runWithToken(TOKEN, "log", "-o", "json").out())
                .contains("ci (claims alice@desk)")
                .contains("planned work");
        HactlResult policy = runWithToken(TOKEN, "group", "set", "orders", "--priority", "1", REASON);
        assertThat(policy.code()).isEqualTo(7);
        assertThat(policy.err()).contains("ci is an operator, and set-policy needs an admin");
        HactlResult adminResult = runAs(admin, "group", "set", "orders", "--priority", "1", REASON);
        assertThat(adminResult.code()).as(adminResult.err()).isZero();
    }

    @Test
    void explainsAuthenticationFailures() throws Exception {
        HactlResult anonymous = hactl("status");
        assertThat(anonymous.code()).isEqualTo(7);
        assertThat(anonymous.err()).contains("authentication required: neither a certificate nor a token was sent");
        HactlResult unknown = runAs(noRole, "status");
        assertThat(unknown.code()).isEqualTo(7);
        assertThat(unknown.err()).contains("the certificate of nora, nora@example.org has no role (");
        HactlResult badToken = runWithToken("f".repeat(32), "status");
        assertThat(badToken.code()).isEqualTo(7);
        assertThat(badToken.err()).contains("unknown token");
        // Issued by another CA, for a name that has a role here.
        TlsSettings forged = new TlsSettings(untrusted.certificate(), untrusted.key(), master.ca(), true);
        HactlResult foreign = runAs(forged, "status");
        assertThat(foreign.code()).isEqualTo(7);
        assertThat(foreign.err()).contains("a certificate from another CA is not sent");
        // A valid certificate does not make up for an invalid token.
        write(directory.resolve("token"), "f".repeat(32));
        assertThat(runAs(
                                viewer,
                                "status",
                                "--token-file",
                                directory.resolve("token").toString())
                        .code())
                .isEqualTo(7);
    }

    private HttpResponse<String> send(SSLContext context, String method, String path, String body, String... headers)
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

    /** The cookie is HttpOnly and SameSite. */
    @Test
    void consoleSessionUsesSecureCookie() throws Exception {
        SSLContext browser = TlsContext.trustingContext(master.ca());
        assertThat(send(browser, "GET", "/v1/me", "").statusCode()).isEqualTo(401);
        assertThat(send(browser, "POST", "/v1/session", "{\"token\":\"" + TOKEN + "\"}")
                        .statusCode())
                .as("a cross-site request without the header")
                .isEqualTo(400);
        String badToken = "{\"token\":\"" + "f".repeat(32) + "\"}";
        assertThat(send(browser, "POST", "/v1/session", badToken, "X-HA-Arbiter", "1")
                        .statusCode())
                .isEqualTo(401);
        HttpResponse<String> session =
                send(browser, "POST", "/v1/session", "{\"token\":\"" + TOKEN + "\"}", "X-HA-Arbiter", "1");
        assertThat(session.body()).startsWith("{\"name\":\"ci\",\"role\":\"operator\",");
        String cookie = session.headers().firstValue("Set-Cookie").orElse("");
        assertThat(cookie).startsWith("__Host-ha=").contains("; Path=/; HttpOnly; Secure; SameSite=Strict");
        assertThat(send(browser, "GET", "/v1/me", "", "Cookie", cookie.split(";", 2)[0])
                        .body())
                .isEqualTo(session.body());
    }

    /** A follower proxies the console's requests to the leader, because the browser cannot be redirected there. */
    @Test
    void onlyMasterMayProxyForUser() throws Exception {
        String[] asAdmin = {"X-HA-Caller", "admin boss"};
        assertThat(send(TlsContext.load(master).clientContext(), "GET", "/v1/me", "", asAdmin)
                        .body())
                .startsWith("{\"name\":\"boss\",\"role\":\"admin\",");
        for (TlsSettings other : List.of(viewer, agent)) {
            assertThat(send(TlsContext.load(other).clientContext(), "GET", "/v1/me", "", asAdmin)
                            .statusCode())
                    .isEqualTo(403);
        }
    }

    @Test
    void onlyAnAdminChangesSettingsAndUsers() throws Exception {
        for (String command :
                List.of("config set durability=available", "user add eve --role admin", "user remove ci")) {
            assertThat(runWithToken(TOKEN, command.split(" ", -1)).err())
                    .as(command)
                    .contains("needs an admin");
        }
        assertThat(runAs(viewer, "config", "show").code()).isZero();
    }

    private static void await(BooleanSupplier condition) {
        Eventually.await("the condition holds", Duration.ofSeconds(60))
                .pollInterval(Duration.ofMillis(50))
                .until(condition::getAsBoolean);
    }

    @Test
    void sendsTokenOnlyToConfiguredMastersOverTls() throws Exception {
        arbiter.isLeader = false;
        arbiter.otherLeader = HostPort.parse("127.0.0.9:7300");
        HactlResult redirected = runWithToken(TOKEN, "pause", "orders", REASON);
        assertThat(redirected.code()).isEqualTo(4);
        assertThat(redirected.err()).contains("127.0.0.9:7300").contains("the token is not sent there");
        Path file = directory.resolve("token");
        HactlResult plain = HactlResult.run(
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
        assertThat(plain.err()).contains("cannot send a token to 10.1.2.3:7300 in plain text");
    }

    @Test
    void metricsRequireAuthenticationButHealthChecksDoNot() throws Exception {
        assertThat(status("/health")).isEqualTo(200);
        assertThat(status("/leader")).isEqualTo(200);
        assertThat(status("/metrics")).isEqualTo(401);
        assertThat(status("/v1/status")).isEqualTo(401);
        assertThat(status("/none")).isEqualTo(401);
        try (SingleNodeArbiter anonymous = SingleNodeArbiter.withOrders(
                TlsContext.load(master),
                Authorizer.of(null, new TreeMap<>(Map.of("m1", AccessRole.ADMIN)), TreeMap::new, true, Set.of()))) {
            assertThat(status(anonymous, "/metrics")).isEqualTo(200);
            assertThat(status(anonymous, "/v1/status")).isEqualTo(401);
        }
    }

    @Test
    void removingMasterAdvisesRevokingCertificate() {
        HactlResult removed = runAs(admin, "master", "remove", "m3", REASON, "--yes");
        assertThat(removed.code()).as(removed.err()).isZero();
        assertThat(removed.out()).contains("openssl x509 -noout -serial -in MASTER.crt >>FILE");
    }

    /** With DNS rebinding, a malicious page could otherwise read the anonymous endpoints. */
    @Test
    void rejectsForeignHostHeaderWithoutAuthentication() throws Exception {
        try (SingleNodeArbiter anonymous = SingleNodeArbiter.withOrders()) {
            assertThat(statusLineFor("evil.example:7300", anonymous)).contains(" 403 ");
            assertThat(statusLineFor("LOCALHOST:7300", anonymous)).contains(" 200 ");
            assertThat(statusLineFor("127.0.0.1:7300", anonymous)).contains(" 200 ");
            assertThat(statusLineFor("[::1]", anonymous)).contains(" 200 ");
            assertThat(statusLineFor("evil.example:7300", "/metrics", anonymous))
                    .contains(" 403 ");
            assertThat(statusLineFor("127.0.0.1:7300", "/metrics", anonymous)).contains(" 200 ");
            assertThat(statusLineFor("evil.example:7300", "/health", anonymous)).contains(" 200 ");
        }
        Authorizer roles = Authorizer.of(null, new TreeMap<>(), TreeMap::new, true, Set.of("m1.example"));
        try (SingleNodeArbiter anonymous = SingleNodeArbiter.withOrders(null, roles)) {
            assertThat(statusLineFor("evil.example:7300", "/metrics", anonymous))
                    .contains(" 403 ");
            assertThat(statusLineFor("M1.example:7300", "/metrics", anonymous)).contains(" 200 ");
        }
    }

    private static String statusLineFor(String host, SingleNodeArbiter arbiter) throws Exception {
        return statusLineFor(host, "/v1/status", arbiter);
    }

    private static String statusLineFor(String host, String path, SingleNodeArbiter arbiter) throws Exception {
        HostPort address = HostPort.parse(arbiter.address());
        try (Socket socket = new Socket(address.host(), address.port())) {
            String request = "GET " + path + " HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n\r\n";
            socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
            String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            return response.lines().findFirst().orElse("");
        }
    }

    /** More stalled handshakes than the listener has threads. */
    @Test
    void stalledHandshakesTimeOut() throws Exception {
        List<Socket> sockets = new ArrayList<>();
        try {
            HostPort address = HostPort.parse(arbiter.address());
            for (int i = 0; i < 80; i++) {
                Socket socket = new Socket(address.host(), address.port());
                sockets.add(socket);
                socket.getOutputStream().write(0x16);
            }
            // Requests may be rejected at first, until the stalled handshakes time out.
            await(() -> runAs(viewer, "status").code() == 0);
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }

    private int status(String path) throws Exception {
        return status(arbiter, path);
    }

    private static int status(SingleNodeArbiter target, String path) throws Exception {
        HttpResponse<String> response = HttpClient.newBuilder()
                .sslContext(TlsContext.trustingContext(master.ca()))
                .build()
                .send(
                        HttpRequest.newBuilder(URI.create("https://" + target.address() + path))
                                .build(),
                        HttpResponse.BodyHandlers.ofString());
        return response.statusCode();
    }

    @Test
    void readsTlsFilesFromSettingsAndRequiresKey() throws Exception {
        write(
                directory.resolve("hactl.yaml"),
                "masters: [\"" + arbiter.address() + "\"]\nca: " + master.ca() + "\ncertificate: "
                        + viewer.certificate() + "\nkey: " + viewer.key() + "\n");
        assertThat(HactlResult.run(directory, Map.of(), "", false, "status").code())
                .isZero();
        HactlResult missingKey = hactl("status", "--cert", viewer.certificate().toString(), "--key", "");
        assertThat(missingKey.code()).isEqualTo(2);
        HactlResult plain = HactlResult.run(
                directory.resolve("none"), Map.of("HA_MASTERS", arbiter.address()), "", false, "status");
        assertThat(plain.code()).isEqualTo(3);
        assertThat(plain.err()).contains("if its admin port uses TLS, give --ca");
    }
}
