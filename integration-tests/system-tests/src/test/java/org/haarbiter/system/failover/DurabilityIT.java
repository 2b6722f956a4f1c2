package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests a group's durability guarantee on real servers when replicas fail or an operator changes server settings. */
@Tag("failover")
class DurabilityIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int MEMBERS = 3;
    private static final int WRITES_PER_SECOND = 100;

    @ParameterizedTest
    @EnumSource(
            value = TestClusterSpec.Engine.class,
            names = {"MARIADB", "MYSQL"})
    void reducedAcksAreLoggedBeforeTheyTakeEffect(TestClusterSpec.Engine engine) throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-durability-");
        System.out.println(engine + ": logs are kept in " + workDir + " if this fails");
        TestClusterSpec spec = new TestClusterSpec(
                engine, MEMBERS, workDir, false, 1, "normal", "lossless", "sync-replica-timeout-millis: 2000\n");
        try (TestCluster cluster = TestCluster.open(spec.inOneSite())) {
            cluster.recover(TIMEOUT);
            verifyUnmanagedSemiSyncReplicaIsReported(cluster, engine);
            verifyExternalChangesAreReverted(cluster, engine);
            verifyNoSyncReplicaPolicies(cluster);
            verifyChangeToBoundedAndBack(cluster);
        }
        WorkDirectories.delete(workDir);
    }

    @Test
    void discardedRelayLogsBlockLosslessFailover() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-relay-log-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        TestClusterSpec spec =
                new TestClusterSpec(TestClusterSpec.Engine.MYSQL, MEMBERS, workDir, false, 1, "normal", "lossless", "");
        try (TestCluster cluster = TestCluster.open(spec.inOneSite())) {
            cluster.recover(TIMEOUT);
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            List<SqlServer> replicas = cluster.servers().sqlGroup().servers().stream()
                    .filter(server -> !server.equals(primary))
                    .toList();
            // A replica without any transaction counts as wiped, and the group would wait for an operator.
            primary.executeAsRoot("SET sql_log_bin=1", "CREATE DATABASE earlier");
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has applied a write everywhere",
                            TIMEOUT,
                            g -> g.members().stream()
                                    .noneMatch(m -> m.replication().applied().isEmpty()));
            assertThat(HactlRunner.run(cluster, "pause", TestCluster.GROUP, "--reason", "a test"))
                    .isZero();
            reconfigure(replicas, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY=3600");
            primary.executeAsRoot("SET sql_log_bin=1", "CREATE DATABASE acknowledged");
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has the write in both relay logs",
                            TIMEOUT,
                            g -> g.members().stream()
                                            .filter(m -> !m.replication()
                                                    .received()
                                                    .equals(m.replication().applied()))
                                            .count()
                                    == replicas.size());
            primary.kill9();
            reconfigure(replicas, "STOP REPLICA", "RESET REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0");
            assertThat(HactlRunner.run(cluster, "resume", TestCluster.GROUP, "--reason", "a test"))
                    .isZero();

            Polling.await("the failover is blocked", TIMEOUT)
                    .untilAsserted(() -> assertThat(HactlRunner.capture(cluster, "why", TestCluster.GROUP)
                                    .out())
                            .containsIgnoringWhitespaces("has lost transactions from its relay log"));
            primary.restart();
            cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
            assertThat(cluster.awaitSteady(TIMEOUT).queryAsRoot("SHOW DATABASES LIKE 'acknowledged'"))
                    .isEqualTo("acknowledged");
        }
        WorkDirectories.delete(workDir);
    }

    /** Retries the statements, because the agent may restart replication between them. */
    private static void reconfigure(List<SqlServer> replicas, String... statements) {
        for (SqlServer replica : replicas) {
            Polling.await(replica.name() + " is reconfigured", TIMEOUT)
                    .ignoreExceptionsInstanceOf(java.sql.SQLException.class)
                    .untilAsserted(() -> replica.executeAsRoot(statements));
        }
    }

    /**
     * An unmanaged replica acknowledges while a member is down, so the primary's semi-sync replica count does not
     * change.
     */
    private static void verifyUnmanagedSemiSyncReplicaIsReported(TestCluster cluster, TestClusterSpec.Engine engine)
            throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        boolean mysql = engine == TestClusterSpec.Engine.MYSQL;
        ServerSpec spec = ServerSpec.of(
                "outsider",
                new HostPort("127.0.1.99", primary.address().port()),
                99,
                cluster.spec().workDir());
        SqlServer member = cluster.servers().sqlGroup().servers().stream()
                .filter(server -> !server.equals(primary))
                .findFirst()
                .orElseThrow();
        try (SqlServer unmanaged = mysql ? new MysqlServer(spec) : new MariadbServer(spec)) {
            unmanaged.start();
            unmanaged.awaitReady(TIMEOUT);
            String semiSync = "SET GLOBAL " + (mysql ? "rpl_semi_sync_replica_enabled" : "rpl_semi_sync_slave_enabled");
            unmanaged.executeAsRoot(semiSync + "=0");
            unmanaged.provisionReplicaOf(primary);
            unmanaged.replicateManually(primary);
            awaitDumpThreads(primary, MEMBERS);
            member.kill9();
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "no longer counts " + member.name(),
                            TIMEOUT,
                            g -> g.members().stream().anyMatch(m -> m.role().equals("out-of-sync")));
            assertThat(eventMessages(cluster, "unmanaged-acks-changed"))
                    .as("an asynchronous unmanaged replica does no harm")
                    .isEmpty();

            unmanaged.executeAsRoot("STOP REPLICA", semiSync + "=1", "START REPLICA");
            String identity = unmanaged.queryAsRoot(mysql ? "SELECT @@server_uuid" : "SELECT @@server_id");
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "names the unmanaged replica",
                            TIMEOUT,
                            g -> g.problems().stream()
                                    .anyMatch(p -> p.code() == ProblemCode.UNMANAGED_SYNC_REPLICAS
                                            && p.message()
                                                    .matches(".*by 127\\.0\\.[0-9.:]+ \\(server ID " + identity
                                                            + "\\)\\.")));
            CommandOutput rejected =
                    HactlRunner.capture(cluster, "failover", TestCluster.GROUP, "--yes", "--reason", "a test");
            assertThat(rejected.err()).contains("No failover is lossless");
        }
        member.restart();
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "is ready again",
                        TIMEOUT,
                        g -> g.problems().stream().noneMatch(p -> p.code() == ProblemCode.UNMANAGED_SYNC_REPLICAS));
        cluster.recover(TIMEOUT);
    }

    private static void awaitDumpThreads(SqlServer primary, int count) {
        await(count + " replicas are connected", () -> {
            try {
                return primary.queryAsRoot(
                                "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'")
                        .equals(String.valueOf(count));
            } catch (java.sql.SQLException e) {
                throw new AssertionError(e);
            }
        });
    }

    private static void verifyExternalChangesAreReverted(TestCluster cluster, TestClusterSpec.Engine engine)
            throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        boolean mysql = engine == TestClusterSpec.Engine.MYSQL;
        String setting = mysql ? "rpl_semi_sync_source_timeout" : "rpl_semi_sync_master_enabled";
        long before = eventCount(cluster, "required-acks-changed");
        primary.executeAsRoot("SET GLOBAL " + setting + "=" + (mysql ? "1000" : "0"));
        await(
                "the log records that the required acks drifted and were restored",
                () -> eventCount(cluster, "required-acks-changed") >= before + 2);
        assertThat(eventMessages(cluster, "required-acks-changed"))
                .anyMatch(text -> text.contains("commits wait for 0 acknowledgements (before: 1)"));
        GroupView group = cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has restored the required acks",
                        TIMEOUT,
                        g -> g.guarantees().requiredAcks() == 1
                                && g.problems().stream()
                                        .anyMatch(p -> p.code() == ProblemCode.SERVER_CHANGED_EXTERNALLY
                                                && p.toString().contains("set to 0")));
        assertThat(primary.queryAsRoot("SELECT @@global." + setting))
                .as(group.problems().toString())
                .isEqualTo(mysql ? "4294967295" : "1");
        SqlServer replica = cluster.servers().sqlGroup().servers().stream()
                .filter(server -> !server.equals(primary))
                .findFirst()
                .orElseThrow();
        String flag = mysql ? "rpl_semi_sync_replica_enabled" : "rpl_semi_sync_slave_enabled";
        replica.executeAsRoot("SET GLOBAL " + flag + "=0");
        await("the replica acknowledges again", () -> {
            try {
                return replica.queryAsRoot("SELECT @@global." + flag).equals("1");
            } catch (java.sql.SQLException e) {
                throw new AssertionError(e);
            }
        });
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "reports the replica whose settings were changed",
                        TIMEOUT,
                        g -> g.problems().stream()
                                .anyMatch(p -> p.code() == ProblemCode.SERVER_CHANGED_EXTERNALLY
                                        && !p.subject().equals(primary.name())));
        cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
    }

    private static void verifyNoSyncReplicaPolicies(TestCluster cluster) throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        List<SqlServer> replicas = cluster.servers().sqlGroup().servers().stream()
                .filter(server -> !server.equals(primary))
                .toList();
        WriteWorkload load = WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(4, WRITES_PER_SECOND)
                        .withWarmServers(cluster.servers().addresses())
                        .withHost(cluster.topology().clientHost()));
        try (load) {
            load.awaitAcknowledged(WRITES_PER_SECOND, TIMEOUT);
            replicas.forEach(SqlServer::kill9);
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "reports blocked writes",
                            TIMEOUT,
                            g -> g.problems().stream().anyMatch(p -> p.code() == ProblemCode.WRITES_WAITING_FOR_ACKS));
            String reason = HactlRunner.capture(cluster, "why", TestCluster.GROUP, "--rules")
                    .out();
            assertThat(reason).contains("SYNC_REPLICAS_LOST");
            CommandOutput result = HactlRunner.capture(
                    cluster,
                    "group",
                    "set",
                    TestCluster.GROUP,
                    "--on-no-sync-replica",
                    "degrade",
                    "--reason",
                    "availability comes first");
            assertThat(result.exitCode()).as(result.combined()).isZero();
            assertThat(result.out()).contains("lossless, on-no-sync-replica degrade (before: lossless");
            await("the log records that the group is degraded", () -> eventCount(cluster, "degraded") == 1);
            load.awaitAcknowledged(load.history().ids().size() + WRITES_PER_SECOND, TIMEOUT);

            long epoch = cluster.api()
                    .await(TestCluster.GROUP, "exists", TIMEOUT, g -> true)
                    .epoch();
            primary.kill9();
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "blocks a failover that could lose writes",
                            TIMEOUT,
                            g -> g.problems().stream().anyMatch(p -> p.code() == ProblemCode.FAILOVER_BLOCKED));
            for (SqlServer replica : replicas) {
                replica.restart();
            }
            for (SqlServer replica : replicas) {
                replica.awaitReady(TIMEOUT);
            }
            GroupView unchanged = cluster.api().await(TestCluster.GROUP, "exists", TIMEOUT, g -> true);
            assertThat(unchanged.primary()).isEqualTo(primary.name());
            assertThat(unchanged.epoch()).isEqualTo(epoch);
            primary.restart();
            primary.awaitReady(TIMEOUT);
            cluster.recover(TIMEOUT);
            load.awaitAcknowledged(load.history().ids().size() + WRITES_PER_SECOND, TIMEOUT);
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "is lossless again",
                            TIMEOUT,
                            g -> g.guarantees().requiredAcks() == 1);
        }
        assertThat(load.findLostWrites(cluster.awaitSteady(TIMEOUT)))
                .as("acknowledged writes lost")
                .isEmpty();
    }

    private static void verifyChangeToBoundedAndBack(TestCluster cluster) throws Exception {
        CommandOutput rejected = HactlRunner.capture(
                cluster, "group", "set", TestCluster.GROUP, "--durability", "bounded", "--reason", "speed");
        assertThat(rejected.exitCode()).as(rejected.combined()).isEqualTo(1);
        assertThat(rejected.err()).contains("durability bounded needs a limit");
        CommandOutput tooShort = HactlRunner.capture(
                cluster,
                "group",
                "set",
                TestCluster.GROUP,
                "--durability",
                "bounded",
                "--max-lag-millis",
                "100",
                "--reason",
                "speed");
        assertThat(tooShort.exitCode()).as(tooShort.combined()).isEqualTo(1);
        assertThat(tooShort.err()).contains("max-lag-millis must be at least", "got 100;");
        setDurability(cluster, "bounded", "--max-lag-millis", "5000");
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "requires no acks",
                        TIMEOUT,
                        g -> g.guarantees().durability().equals("bounded to 5000 ms")
                                && g.guarantees().requiredAcks() == 0);
        SqlServer oldPrimary = cluster.awaitSteady(TIMEOUT);
        oldPrimary.kill9();
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has a new primary",
                        TIMEOUT,
                        g -> !g.primary().equals(oldPrimary.name()) && g.phase().equals("steady"));
        oldPrimary.restart();
        setDurability(cluster, "lossless");
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "is lossless again",
                        TIMEOUT,
                        g -> g.guarantees().requiredAcks() == 1);
    }

    private static void setDurability(TestCluster cluster, String durability, String... extraArgs) throws Exception {
        List<String> args = new java.util.ArrayList<>(
                List.of("group", "set", TestCluster.GROUP, "--durability", durability, "--reason", "a test"));
        args.addAll(List.of(extraArgs));
        CommandOutput result = HactlRunner.capture(cluster, args.toArray(String[]::new));
        assertThat(result.exitCode()).as(result.combined()).isZero();
    }

    private static long eventCount(TestCluster cluster, String kind) {
        return eventMessages(cluster, kind).size();
    }

    private static List<String> eventMessages(TestCluster cluster, String kind) {
        return cluster.api().events().stream()
                .filter(event -> event.kind().equals(kind))
                .map(org.haarbiter.common.api.EventView::message)
                .toList();
    }

    private static void await(String description, BooleanSupplier condition) {
        Polling.await(description, TIMEOUT).pollInterval(Duration.ofMillis(20)).until(condition::getAsBoolean);
    }
}
