package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Three masters report on a MariaDB group to a real SMTP server and a webhook. Each test continues the previous one.
 */
@Tag("operations")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ReportsIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String PASSWORD = "s3cret-password";

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("reports");

    private record Post(String id, JsonNode report) {}

    private static final List<Post> POSTS = new CopyOnWriteArrayList<>();
    private static final AtomicInteger WEBHOOK_STATUS = new AtomicInteger(204);

    private static TestCluster cluster;
    private static Path workDir;
    private static Path mailbox;
    private static HostPort smtpAddress;
    private static TestCa ca;
    private static TlsSettings certificate;

    @BeforeAll
    static void runDrillAndEnableReports() throws Exception {
        workDir = RESOURCES.workDir();
        mailbox = Files.createDirectories(workDir.resolve("mailbox"));
        smtpAddress = FreeEndpoint.at("127.0.0.1");
        ca = new TestCa(workDir, "mail");
        certificate = ca.issue("smtp", "EC", "ip:127.0.0.1");
        writePassword(PASSWORD);
        HttpServer webhook = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        webhook.createContext("/reports", exchange -> {
            POSTS.add(new Post(
                    exchange.getRequestHeaders().getFirst("Idempotency-Key"),
                    JSON.readTree(exchange.getRequestBody())));
            exchange.sendResponseHeaders(WEBHOOK_STATUS.get(), -1);
            exchange.close();
        });
        webhook.start();
        RESOURCES.add(() -> webhook.stop(0));
        cluster = RESOURCES.add(TestCluster.open(new TestClusterSpec(
                TestClusterSpec.Engine.MARIADB,
                2,
                workDir,
                false,
                3,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "available",
                "")));
        cluster.recover(TIMEOUT);
        assertThat(hactl("send-report", "--reason", "test").err()).contains("neither reports.mail nor reports.webhook");
        assertThat(hactl("group", "set", TestCluster.GROUP, "--drills", "switchover", "--reason", "test")
                        .err())
                .isEmpty();
        CommandOutput drill = hactl("drill", TestCluster.GROUP, "--reason", "quarterly");
        assertThat(drill.exitCode()).as("%s", drill).isZero();

        Path urlFile = workDir.resolve("webhook-url");
        WorkDirectories.writeSecret(
                urlFile, "http://127.0.0.1:" + webhook.getAddress().getPort() + "/reports\n");
        // In this time zone, a day ends in the next second.
        int secondOfDay = Math.floorMod(Instant.now().getEpochSecond() + 1, 86_400);
        ZoneOffset zone = ZoneOffset.ofTotalSeconds(secondOfDay < 43_200 ? -secondOfDay : 86_400 - secondOfDay);
        configure("reports={schedules: [daily], target: 99.99999, time-zone: '" + zone + "', webhook: {url-file: "
                + urlFile
                + "}, mail: {server: '" + smtpAddress + "', encryption: starttls, credentials-file: "
                + workDir.resolve("smtp.yaml") + ", ca-file: " + certificate.ca()
                + ", from: arbiter@example.com, to: [dba@example.com, lead@example.com]}}");
    }

    @Test
    @Order(1)
    void webhookGetsTheReportWhileTheFailingMailIsAProblem() throws Exception {
        String leader = cluster.masters().awaitLeader(TIMEOUT);
        cluster.masters().awaitAudited(leader, TIMEOUT, "is delivered by webhook", "usage-recorded");

        assertThat(POSTS).hasSize(1);
        JsonNode report = POSTS.get(0).report();
        assertThat(report.at("/outages/0/drill").asBoolean()).as("%s", report).isTrue();
        assertThat(report.at("/groups/0/targetMet").asText()).isEqualTo("false");
        Polling.await("the problem's metric", TIMEOUT)
                .untilAsserted(() -> assertThat(metrics(leader))
                        .contains(
                                "code=\"REPORT_DELIVERY_FAILED\"",
                                "ha_report_deliveries_total{channel=\"mail\",result=\"failed\""));
        Polling.await("the status shows the problem", TIMEOUT)
                .untilAsserted(() ->
                        assertThat(hactl("status").out()).contains("REPORT_DELIVERY_FAILED", "Connection refused"));
    }

    @Test
    @Order(2)
    void nextLeaderSendsOnlyTheMail() throws Exception {
        cluster.master(cluster.masters().awaitLeader(TIMEOUT)).kill9();
        try (ChildProcess smtp = smtpServer("starttls", certificate)) {
            startAndAwait(smtp);
            cluster.masters().awaitAudited(cluster.masters().awaitLeader(TIMEOUT), TIMEOUT, "is delivered by mail");
        }

        assertThat(POSTS).hasSize(1);
        JsonNode mail = JSON.readTree(mailbox.resolve("0.json").toFile());
        assertThat(mail.path("id").asText()).isEqualTo("<" + POSTS.get(0).id() + "@example.com>");
        assertThat(mail.path("recipients"))
                .map(JsonNode::asText)
                .containsExactly("dba@example.com", "lead@example.com");
        assertThat(mail.path("subject").asText())
                .contains("daily report from", "0 of 1 groups met the target of 99.99999 %");
        assertThat(mail.path("html").asText()).contains("bgcolor", "<td>switchover</td><td>completed</td>");
        assertThat(mail.at("/report/groups")).isEqualTo(POSTS.get(0).report().path("groups"));
        Polling.await("the status omits the problem", TIMEOUT)
                .untilAsserted(() -> assertThat(hactl("status").out())
                        .contains(TestCluster.GROUP)
                        .doesNotContain("REPORT_DELIVERY_FAILED"));
    }

    @Test
    @Order(3)
    void restartRepeatsNothingAndKeepsTheUsageHistory() throws Exception {
        configure("reports.mail.encryption=tls");
        try (ChildProcess smtp = smtpServer("tls", certificate)) {
            startAndAwait(smtp);
            restartMasters();
            // The first sample is taken after the scheduler's first run.
            Polling.await("the usage", TIMEOUT)
                    .pollInterval(Duration.ofSeconds(2))
                    .untilAsserted(() -> assertThat(hactl("report").out())
                            .containsPattern("members +disk .* 1 d .*too little history")
                            .containsPattern("members +memory .* 1 d ")
                            .containsPattern("members +connections .* 1 d "));
            CommandOutput sent = hactl("send-report", "--reason", "test");
            assertThat(sent.exitCode()).as("%s", sent).isZero();
        }

        assertThat(POSTS).hasSize(2);
        assertThat(mailbox.toFile().list()).containsExactlyInAnyOrder("0.json", "1.json");
        assertThat(JSON.readTree(mailbox.resolve("1.json").toFile()).at("/report/capacity"))
                .hasSize(3);
    }

    @Test
    @Order(4)
    void commandShowsWhyADeliveryFails() throws Exception {
        WEBHOOK_STATUS.set(503);
        assertSendFails(ca.issue("other", "EC", "dns:other.example.com"), "127.0.0.1 found");
        assertSendFails(new TestCa(workDir, "untrusted").issue("smtp", "EC", "ip:127.0.0.1"), "PKIX path");
        writePassword(PASSWORD + "-old");
        assertSendFails(certificate, "535 5.7.8");
        assertThat(mailbox.toFile().list()).hasSize(2);
    }

    private static void assertSendFails(TlsSettings serverCertificate, String cause) throws Exception {
        try (ChildProcess smtp = smtpServer("tls", serverCertificate)) {
            startAndAwait(smtp);
            CommandOutput sent = hactl("send-report", "--reason", "test");
            assertThat(sent.exitCode()).isNotZero();
            assertThat(sent.err()).contains(cause, "HTTP status 503").doesNotContain(PASSWORD);
        }
    }

    private static void writePassword(String password) throws IOException {
        Path file = Files.writeString(workDir.resolve("smtp.yaml"), "user: arbiter\npassword: " + password + "\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    }

    private static ChildProcess smtpServer(String mode, TlsSettings tls) throws IOException {
        return new ChildProcess(
                "smtp",
                Host.local(),
                List.of(
                        "/usr/bin/python3",
                        Path.of("src/test/clients/smtp_server.py")
                                .toAbsolutePath()
                                .toString(),
                        mode,
                        smtpAddress.host(),
                        Integer.toString(smtpAddress.port()),
                        tls.certificate().toString(),
                        tls.key().toString(),
                        "arbiter",
                        PASSWORD,
                        mailbox.toString()),
                Files.createTempFile(workDir, "smtp", ".log"));
    }

    private static void startAndAwait(ChildProcess smtp) throws IOException {
        smtp.start();
        Polling.await("the SMTP server", TIMEOUT)
                .untilAsserted(() -> assertThat(smtp.logTail()).contains("listening"));
    }

    private static void configure(String assignment) throws IOException, InterruptedException {
        CommandOutput set = hactl("config", "set", assignment);
        assertThat(set.exitCode()).as("%s", set).isZero();
    }

    private static void restartMasters() throws IOException {
        for (String master : cluster.masters().names()) {
            if (cluster.master(master).isAlive()) {
                cluster.master(master).kill9();
            }
        }
        for (String master : cluster.masters().names()) {
            cluster.master(master).awaitExit(TIMEOUT);
            cluster.master(master).start();
        }
        cluster.masters().awaitLeader(TIMEOUT);
    }

    private static String metrics(String master) throws IOException {
        try (InputStream in = URI.create("http://" + cluster.masters().adminAddress(master) + "/metrics")
                .toURL()
                .openStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private static CommandOutput hactl(String... arguments) throws IOException, InterruptedException {
        return HactlRunner.capture(cluster, arguments);
    }
}
