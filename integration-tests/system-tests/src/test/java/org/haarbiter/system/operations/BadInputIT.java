package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Invalid input and environment failures each produce a message with a remedy. */
@Tag("masters")
class BadInputIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @Test
    void invalidSettingsFileReportsAllErrorsAtOnce(@TempDir Path directory) throws Exception {
        Path master = Files.writeString(directory.resolve("ha-master.yaml"), """
                cluster-id: members
                name: m9
                masters:
                  m1: {raft: "127.0.0.1:70000", agents: "127.0.0.1:7201", admin: "127.0.0.1:7301"}
                data-directory: raft
                audit-file: audit.jsonl
                initial-settings: {durability: perhaps}
                drain-milis: 5000
                timing: {profile: quick}
                """);
        CommandOutput masterResult = runDaemon("ha-master", master);
        assertThat(masterResult.exitCode()).as(masterResult.combined()).isEqualTo(2);
        assertThat(masterResult.combined())
                .contains("70000", "durability", "perhaps", "lossless", "drain-milis", "profile", "quick", "fast");
        Path agent = Files.writeString(directory.resolve("ha-agent.yaml"), """
                group: Members!
                member: a
                site: north
                address: "127.0.0.1"
                masters: ["127.0.0.1:7201"]
                state-directory: state
                engine: oracle
                colour: blue
                server:
                  socket: s.sock
                  credentials-file: missing.yaml
                  replication-credentials-file: missing.yaml
                  data-directory: data
                """);
        CommandOutput agentResult = runDaemon("ha-agent", agent);
        assertThat(agentResult.exitCode()).as(agentResult.combined()).isEqualTo(2);
        assertThat(agentResult.combined())
                .contains("Members!", "address", "engine", "oracle", "mariadb", "colour", "missing.yaml");
        assertThat(directory.resolve("raft")).doesNotExist();
        assertThat(directory.resolve("state")).doesNotExist();
    }

    @Test
    void environmentFailuresAreReportedAndDnsDoesNotDelayFailover() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-bad-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.MARIADB, workDir, false)
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE))) {
            cluster.recover(TIMEOUT);
            verifyHungDnsDoesNotDelayPromotion(cluster);
            verifyWrongCredentialsAreReported(cluster);
            verifyConnectionLimitIsReported(cluster);
            verifyUnreachableMasterIsReported(cluster);
        }
        WorkDirectories.delete(workDir);
    }

    @Test
    void unadoptableGroupAndRejectedDnsUpdatesAreReported() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-bad-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster =
                TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.MARIADB, workDir, false))) {
            for (SqlServer server : cluster.servers().sqlGroup().servers()) {
                cluster.agent(server.name()).close();
            }
            Path keyFile = workDir.resolve("zone-key.yaml");
            Files.writeString(keyFile, "user: arbiter.\npassword: \"" + "A".repeat(43) + "=\"\n");
            for (int i = 1; i <= 3; i++) {
                cluster.master("m" + i).close();
                cluster.master("m" + i).start();
            }
            SqlServer first = cluster.servers().sqlGroup().primary();
            SqlServer other = cluster.servers().sqlGroup().servers().get(3);
            first.enableWritesManually();
            other.executeAsRoot("STOP SLAVE", "RESET SLAVE ALL", "SET GLOBAL read_only = 0");
            for (SqlServer server : cluster.servers().sqlGroup().servers()) {
                cluster.agent(server.name()).start();
            }
            String output = awaitOutput(cluster, "2 members have no replication source", "status");
            assertThat(output).contains(first.name(), other.name());
            assertThat(awaitOutput(cluster, "2 members have no replication source", "why", TestCluster.GROUP))
                    .contains(first.name(), other.name());
            assertThat(cluster.api().group(TestCluster.GROUP))
                    .satisfies(g -> assertThat(g.epoch()).isZero());
            assertThat(first.queryAsRoot("SELECT @@read_only")).isEqualTo("0");
            assertThat(other.queryAsRoot("SELECT @@read_only")).isEqualTo("0");

            other.executeAsRoot("SET GLOBAL read_only = 1");
            other.provisionReplicaOf(first);
            awaitOutput(cluster, "DNS_PENDING", "status");
            assertThat(awaitOutput(cluster, "BADSIG", "why", TestCluster.GROUP)).contains("Copy the secret");
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "is writable despite the DNS failure",
                            TIMEOUT,
                            g -> g.members().stream()
                                    .anyMatch(m -> m.role().equals("primary")
                                            && m.writes().writable()
                                            && m.writes().writableEpoch() == g.epoch()));
        }
        WorkDirectories.delete(workDir);
    }

    private static void verifyHungDnsDoesNotDelayPromotion(TestCluster cluster) throws Exception {
        SqlServer oldPrimary = cluster.awaitSteady(TIMEOUT);
        WriteWorkload load = WriteWorkload.start(
                cluster.servers().anyMemberTarget(),
                WriteWorkload.Config.of(4, 100)
                        .withWarmServers(cluster.servers().addresses()));
        WriteHistory.Outage outage;
        try (load) {
            load.awaitAcknowledged(100, TIMEOUT);
            cluster.dns().server().freeze();
            long faultedAt = System.nanoTime();
            oldPrimary.kill9();
            outage = load.awaitOutageEnd(faultedAt, oldPrimary.address(), TIMEOUT);
            load.awaitAcknowledged(load.history().ids().size() + 50, TIMEOUT);
        }
        System.out.println("with an unresponsive DNS server the first write at the new primary came after "
                + outage.firstNewMillis() + " ms");
        SqlServer newPrimary = cluster.servers().sqlGroup().serverAt(outage.newServer());
        assertThat(awaitOutput(cluster, "DNS_PENDING", "status")).contains(newPrimary.name());
        assertThat(awaitOutput(cluster, "pending", "group", "show", TestCluster.GROUP))
                .contains(newPrimary.name());
        assertThat(awaitOutput(cluster, newPrimary.name(), "log")).contains("pending");
        awaitMetric(cluster, "ha_dns_pending{group=\"" + TestCluster.GROUP + "\",} 1.0");
        cluster.dns().server().thaw();
        cluster.api().awaitPublished(TestCluster.GROUP, TIMEOUT);
        assertThat(cluster.dns().server().lookUp(cluster.dns().writeName()))
                .contains(newPrimary.address().host());
        awaitMetric(cluster, "ha_dns_pending{group=\"" + TestCluster.GROUP + "\",} 0.0");
        cluster.recover(TIMEOUT);
    }

    private static void verifyWrongCredentialsAreReported(TestCluster cluster) throws Exception {
        SqlServer replica = replica(cluster);
        Path file = cluster.spec().workDir().resolve("agent-" + replica.name()).resolve("credentials.yaml");
        String original = Files.readString(file);
        Files.writeString(file, "user: " + TestAccount.AGENT.user() + "\npassword: wrong\n");
        cluster.agent(replica.name()).close();
        cluster.agent(replica.name()).start();
        String[] expected = {replica.name(), "Access denied", "check user and password", "credentials.yaml"};
        assertThat(awaitOutput(cluster, "cannot log in", "status")).contains(replica.name());
        assertThat(awaitOutput(cluster, "cannot log in", "why", TestCluster.GROUP))
                .contains(expected);
        Files.writeString(file, original);
        cluster.agent(replica.name()).close();
        cluster.agent(replica.name()).start();
        cluster.api().awaitRecovered(TestCluster.GROUP, 4, TIMEOUT);
    }

    private static void verifyConnectionLimitIsReported(TestCluster cluster) throws Exception {
        SqlServer replica = replica(cluster);
        cluster.agent(replica.name()).close();
        String before = replica.queryAsRoot("SELECT @@max_connections");
        List<Connection> connections = new ArrayList<>();
        try {
            replica.executeAsRoot("SET GLOBAL max_connections = 10");
            // The server admits one more for an administrator, with which the agent would raise the limit.
            while (connections.size() <= 10) {
                Polling.await("a free connection", TIMEOUT)
                        .ignoreExceptionsInstanceOf(SQLException.class)
                        .until(() -> connections.add(replica.connectAsRoot()));
            }
            cluster.agent(replica.name()).start();
            assertThat(awaitOutput(cluster, "even the agent cannot connect", "status"))
                    .contains(replica.name());
            assertThat(awaitOutput(cluster, "even the agent cannot connect", "why", TestCluster.GROUP))
                    .contains("raise max_connections");
        } finally {
            for (Connection connection : connections) {
                connection.close();
            }
        }
        cluster.api().awaitRecovered(TestCluster.GROUP, 4, TIMEOUT);
        replica.executeAsRoot("SET GLOBAL max_connections = " + before);
    }

    private static void verifyUnreachableMasterIsReported(TestCluster cluster) throws Exception {
        SqlServer replica = replica(cluster);
        Path log = cluster.spec().workDir().resolve("agent-" + replica.name()).resolve("log");
        long start = System.nanoTime();
        long before = linesAboutM3(log);
        cluster.master("m3").close();
        assertThat(awaitOutput(cluster, "MASTER_UNREACHABLE", "status"))
                .contains("127.0.0.1:17103", "hactl master remove m3 --reason ...");
        URI metrics =
                URI.create("http://" + replica.address().host() + ":" + (17_400 + replica.serverId()) + "/metrics");
        await("the agent is connected to two masters", () -> fetch(metrics).contains("ha_agent_masters_connected 2.0"));
        // Allow many connection attempts; the agent must not log each one.
        await("five seconds have passed", () -> System.nanoTime() - start > TimeUnit.SECONDS.toNanos(5));
        assertThat(linesAboutM3(log) - before)
                .as(Files.readString(log))
                .isBetween(1L, TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start));
        CommandOutput result = HactlRunner.capture(cluster, "--masters", "127.0.0.1:17303", "status");
        assertThat(result.exitCode()).isEqualTo(3);
        assertThat(result.combined()).contains("no master can be reached: 127.0.0.1:17303: connection refused");
        cluster.master("m3").start();
        await(
                "the agent is connected to three masters",
                () -> fetch(metrics).contains("ha_agent_masters_connected 3.0"));
    }

    private static long linesAboutM3(Path file) throws IOException {
        return Files.readString(file)
                .lines()
                .filter(line -> line.contains("127.0.0.1:17203"))
                .count();
    }

    private static SqlServer replica(TestCluster cluster) throws IOException {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        return cluster.servers().sqlGroup().servers().stream()
                .filter(s -> !s.equals(primary))
                .findFirst()
                .orElseThrow();
    }

    @FunctionalInterface
    private interface Condition {
        boolean isMet() throws Exception;
    }

    private static void await(String description, Condition condition) throws Exception {
        Polling.await(description, TIMEOUT).pollInterval(Duration.ofMillis(100)).until(condition::isMet);
    }

    /** Runs hactl until its output contains the text, and returns the output. */
    private static String awaitOutput(TestCluster cluster, String text, String... arguments) throws Exception {
        long start = System.nanoTime();
        while (true) {
            CommandOutput result = HactlRunner.capture(cluster, arguments);
            if (result.exitCode() == 0 && result.combined().contains(text)) {
                System.out.println("$ hactl " + String.join(" ", arguments) + "\n" + result.combined());
                return result.combined();
            }
            assertThat(System.nanoTime() - start)
                    .as("hactl %s should show '%s' and shows:%n%s", List.of(arguments), text, result.combined())
                    .isLessThan(TIMEOUT.toNanos());
        }
    }

    private static CommandOutput runDaemon(String daemon, Path settings) throws IOException, InterruptedException {
        return CommandOutput.run(new ProcessBuilder(Checkout.launcher(daemon), "--config", settings.toString()));
    }

    private static void awaitMetric(TestCluster cluster, String line) throws Exception {
        await("a master's metrics contain " + line, () -> {
            for (String console : cluster.api().statusUrls()) {
                if (fetch(URI.create(console).resolve("/metrics")).contains(line)) {
                    return true;
                }
            }
            return false;
        });
    }

    private static String fetch(URI address) throws IOException, InterruptedException {
        return HttpClient.newHttpClient()
                .send(HttpRequest.newBuilder(address).build(), HttpResponse.BodyHandlers.ofString())
                .body();
    }
}
