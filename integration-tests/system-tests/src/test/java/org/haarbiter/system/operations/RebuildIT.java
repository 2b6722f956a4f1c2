package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** An old primary returns with an errant transaction and is rebuilt under load. */
@Tag("rebuilds")
class RebuildIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int MEMBERS = 3;
    private static final String COUNT_QUERY = "SELECT COUNT(*) FROM app.writes";

    @ParameterizedTest
    @EnumSource(
            value = TestClusterSpec.Engine.class,
            names = {"MARIADB", "MYSQL"})
    void divergedOldPrimaryIsRebuiltAndErrantTransactionsAreSaved(TestClusterSpec.Engine engine) throws Exception {
        rebuildDivergedOldPrimary(engine, TestCluster::open);
    }

    interface ClusterFactory {
        TestCluster open(TestClusterSpec spec) throws Exception;
    }

    static void rebuildDivergedOldPrimary(TestClusterSpec.Engine engine, ClusterFactory factory) throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-rebuild-");
        System.out.println(engine + ": logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = factory.open(TestClusterSpec.of(engine, workDir, false)
                .withOneMaster()
                .withMembers(MEMBERS)
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE))) {
            cluster.recover(TIMEOUT);
            SqlServer oldPrimary = cluster.awaitSteady(TIMEOUT);
            // Use DNS only: a client that tries every member would write to the old primary while it is manually made
            // writable.
            WriteWorkload load = WriteWorkload.start(
                    cluster.dns().writeTarget(),
                    WriteWorkload.Config.of(4, 200)
                            .withWarmServers(cluster.servers().addresses())
                            .withHost(cluster.topology().clientHost()));
            SqlServer newPrimary;
            try (load) {
                load.awaitAcknowledged(400, TIMEOUT);
                divergeOldPrimary(cluster, oldPrimary, engine);
                newPrimary = cluster.awaitSteady(TIMEOUT);
                MemberView outOfSync = member(
                        cluster.api()
                                .await(
                                        TestCluster.GROUP,
                                        "reports " + oldPrimary.name() + " as sealed and out of sync",
                                        TIMEOUT,
                                        g -> member(g, oldPrimary).writes().sealedEpoch() == g.epoch()
                                                && member(g, oldPrimary).role().equals("out-of-sync")),
                        oldPrimary);
                assertThat(outOfSync.writes().writable()).isFalse();

                CommandOutput rejected = HactlRunner.capture(
                        cluster, "rebuild", TestCluster.GROUP, newPrimary.name(), "--yes", "--reason", "the wrong one");
                assertThat(rejected.exitCode()).as(rejected.combined()).isEqualTo(1);
                assertThat(rejected.err()).contains("is the primary of group");

                long start = System.nanoTime();
                CommandOutput result = HactlRunner.capture(
                        cluster,
                        "rebuild",
                        TestCluster.GROUP,
                        oldPrimary.name(),
                        "--yes",
                        "--wait-timeout=300",
                        "--reason",
                        "diverged history");
                System.out.printf(
                        "%s: rebuilt after %.1f s%n%s", engine, (System.nanoTime() - start) / 1e9, result.combined());
                assertThat(result.exitCode()).as(result.combined()).isZero();
                assertThat(result.out()).contains(oldPrimary.name() + " replicates from " + newPrimary.name());
                cluster.recover(TIMEOUT);
                load.awaitAcknowledged(load.history().ids().size() + 200, TIMEOUT);
            }
            assertThat(load.findLostWrites(newPrimary))
                    .as("acknowledged writes lost")
                    .isEmpty();
            cluster.recover(TIMEOUT);
            assertThat(oldPrimary.queryAsRoot(
                            "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME='errant'"))
                    .isEqualTo("0");
            awaitSameRows(oldPrimary, newPrimary);
            assertThat(savedErrantTransactions(workDir, oldPrimary)).contains("an errant row");
            verifyRebuildIsAudited(cluster, oldPrimary);
            // The first write is invisible in the position; the second looks like an acknowledged write.
            String binlogSql = "SET sql_log_bin=" + (engine == TestClusterSpec.Engine.MYSQL ? 0 : 1);
            verifyReplicaWithMissingRowsIsRebuilt(cluster, oldPrimary, newPrimary, binlogSql);
        }
        WorkDirectories.delete(workDir);
    }

    private static void verifyReplicaWithMissingRowsIsRebuilt(
            TestCluster cluster, SqlServer replica, SqlServer primary, String binlogSql) throws Exception {
        // A MySQL replica rejects root's writes too, and its agent fences it again immediately.
        String enableWritesSql =
                replica.queryAsRoot("SELECT VERSION()").contains("MariaDB") ? "DO 0" : "SET GLOBAL super_read_only=0";
        replica.executeAsRoot(binlogSql, enableWritesSql, "DELETE FROM app.writes LIMIT 5");
        assertThat(replica.queryAsRoot(COUNT_QUERY)).isNotEqualTo(primary.queryAsRoot(COUNT_QUERY));
        runCommand(cluster, "fence", replica);
        runCommand(cluster, "rebuild", replica, "--yes", "--no-wait");
        runCommand(cluster, "unfence", replica);
        // Do not call recover, because the rebuild stops and restarts the server itself.
        cluster.api().await(TestCluster.GROUP, "has recovered", TIMEOUT, g -> ArbiterApi.isRecovered(g, MEMBERS));
        awaitSameRows(replica, primary);
    }

    /** Retries until the masters have observed the effect of the previous command. */
    private static void runCommand(TestCluster cluster, String command, SqlServer member, String... options)
            throws Exception {
        List<String> args =
                new ArrayList<>(List.of(command, TestCluster.GROUP, member.name(), "--reason", "rows are missing"));
        args.addAll(List.of(options));
        Polling.await("hactl " + args + " succeeds", TIMEOUT)
                .pollInterval(Duration.ofMillis(200))
                .until(
                        () -> HactlRunner.capture(cluster, args.toArray(String[]::new)),
                        result -> result.exitCode() == 0);
    }

    /** The first rebuild cannot save anything, because a file is in the way of its directory. */
    @ParameterizedTest
    @EnumSource(
            value = TestClusterSpec.Engine.class,
            names = {"MARIADB", "MYSQL"})
    void rebuildEndsAlthoughErrantTransactionsCannotBeSaved(TestClusterSpec.Engine engine) throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-purged-");
        System.out.println(engine + ": logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(engine, workDir, false)
                .withOneMaster()
                .withMembers(MEMBERS)
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE))) {
            GroupView group = cluster.recover(TIMEOUT);
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            SqlServer replica = replicas(cluster, group).get(0);
            primary.executeAsRoot(
                    "CREATE EVENT app.tidy ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DELETE FROM app.writes",
                    "INSERT INTO app.writes VALUES (1)");
            awaitSameRows(replica, primary);
            runCommand(cluster, "fence", replica);
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has sealed the replica",
                            TIMEOUT,
                            g -> member(g, replica).writes().sealedEpoch() == g.epoch());
            writeLocally(replica, "INSERT INTO app.writes VALUES (700001)");
            purgeLogs(replica);
            writeLocally(replica, "INSERT INTO app.writes VALUES (700002)");
            String[] rebuild = {
                "rebuild", TestCluster.GROUP, replica.name(), "--from", primary.name(), "--reason", "test"
            };
            Polling.await("the confirmation names what is lost", TIMEOUT)
                    .untilAsserted(() -> assertThat(
                                    HactlRunner.capture(cluster, rebuild).err())
                            .containsPattern("Its errant transactions [-0-9a-f:]+ cannot be saved"));

            Path obstacle = Files.createFile(errantDirectory(workDir, replica));
            String[] confirmed =
                    Stream.concat(Stream.of(rebuild), Stream.of("--yes")).toArray(String[]::new);
            CommandOutput failed = Polling.await("the rebuild is accepted", TIMEOUT)
                    .until(
                            () -> HactlRunner.capture(cluster, confirmed),
                            result -> !result.err().contains("rejected"));
            assertThat(failed.exitCode()).as(failed.combined()).isNotZero();
            assertThat(failed.out()).contains("cannot be saved");
            assertThat(failed.err()).contains("The rebuild could not start", obstacle.toString());

            Files.delete(obstacle);
            runCommand(cluster, "rebuild", replica, "--from", primary.name(), "--yes", "--no-wait");
            runCommand(cluster, "unfence", replica);
            cluster.api().await(TestCluster.GROUP, "has recovered", TIMEOUT, g -> ArbiterApi.isRecovered(g, MEMBERS));
            awaitSameRows(replica, primary);
            assertThat(savedErrantTransactions(workDir, replica))
                    .contains("@1=700002")
                    .doesNotContain("@1=700001");
            assertThat(replica.queryAsRoot("SELECT STATUS FROM information_schema.EVENTS"))
                    .as("the copied event")
                    .endsWith("SIDE_DISABLED");
        }
        WorkDirectories.delete(workDir);
    }

    /** Those of a package's update, those of a client, and purged ones that block writes. */
    @Test
    void errantTransactionsAreAcceptedWithoutCopy() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-errant-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.MYSQL, workDir, false)
                .withOneMaster()
                .withMembers(MEMBERS)
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE))) {
            List<SqlServer> replicas = replicas(cluster, cluster.recover(TIMEOUT));
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            acceptPackageUpdates(cluster, primary, replicas);
            acceptRowChange(cluster, primary, replicas.get(0));
            acceptPurgedAfterFailover(cluster, primary, replicas);
            assertThat(cluster.api().events()).noneMatch(event -> event.kind().equals("rebuild-started"));
        }
        WorkDirectories.delete(workDir);
    }

    private static void acceptPackageUpdates(TestCluster cluster, SqlServer primary, List<SqlServer> replicas)
            throws Exception {
        String install = "INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'";
        String account = " USER 'debian-sys-maint'@'localhost' IDENTIFIED WITH 'auth_socket' AS 'root'";
        primary.executeAsRoot(install);
        for (SqlServer replica : replicas) {
            writeLocally(replica, install);
        }
        primary.executeAsRoot("CREATE" + account);
        for (SqlServer replica : replicas) {
            awaitTransactions(primary, replica);
            writeLocally(replica, "ALTER" + account);
        }
        for (SqlServer replica : replicas) {
            awaitTransactions(replica, primary);
        }
        assertThat(cluster.api().events())
                .filteredOn(event -> event.kind().equals("errant-accepted"))
                .hasSize(2);
    }

    private static void acceptRowChange(TestCluster cluster, SqlServer primary, SqlServer replica) throws Exception {
        writeLocally(replica, "INSERT INTO app.writes VALUES (700001)");
        awaitOutput(cluster, "hactl accept-errant members " + replica.name(), "status");
        CommandOutput shown =
                HactlRunner.capture(cluster, "accept-errant", TestCluster.GROUP, replica.name(), "--reason", "test");
        assertThat(shown.out())
                .as(shown.combined())
                .contains("inserted rows into `app`.`writes`")
                .doesNotContain("700001");
        assertThat(shown.err()).contains("They changed rows", "--yes");
        runCommand(cluster, "accept-errant", replica, "--yes");
        awaitTransactions(replica, primary);
        assertThat(primary.queryAsRoot(COUNT_QUERY + " WHERE id=700001")).isEqualTo("0");
    }

    private static void acceptPurgedAfterFailover(TestCluster cluster, SqlServer oldPrimary, List<SqlServer> replicas)
            throws Exception {
        for (SqlServer replica : replicas) {
            awaitTransactions(oldPrimary, replica);
            writeLocally(replica, "FLUSH PRIVILEGES");
            purgeLogs(replica);
        }
        awaitOutput(cluster, "no member could replicate from it", "status");
        awaitOutput(cluster, "until an operator acts", "plan", TestCluster.GROUP, "--failover");

        oldPrimary.kill9();
        SqlServer primary = cluster.server(cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has a new primary",
                        TIMEOUT,
                        g -> !g.primary().equals(oldPrimary.name()) && g.phase().equals("steady"))
                .primary());
        FutureTask<Void> write = new FutureTask<>(() -> {
            try (Connection root = primary.connectAsRoot()) {
                root.setNetworkTimeout(Runnable::run, (int) TIMEOUT.toMillis());
                root.createStatement().execute("INSERT INTO app.writes VALUES (1)");
            }
            return null;
        });
        new Thread(write).start();
        awaitOutput(cluster, "hactl accept-errant members " + primary.name(), "status");
        awaitOutput(cluster, "one write has waited", "status");
        assertThat(write).isNotDone();
        long blockedMillis = System.currentTimeMillis();
        runCommand(cluster, "accept-errant", primary, "--yes");
        write.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        Polling.await("the failover's outage includes the wait for acks", TIMEOUT)
                .untilAsserted(() -> {
                    String why = HactlRunner.capture(cluster, "why", TestCluster.GROUP, "-o", "json")
                            .out();
                    JsonNode outage = new ObjectMapper().readTree(why).findValue("outage");
                    assertThat(outage.get("startedAtMillis").asLong()
                                    + outage.get("totalMillis").asLong())
                            .isGreaterThan(blockedMillis);
                });

        oldPrimary.restart();
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has the old primary as a replica",
                        TIMEOUT,
                        g -> member(g, oldPrimary).healthy());
        awaitTransactions(primary, oldPrimary);
    }

    private static void awaitOutput(TestCluster cluster, String text, String... command) {
        Polling.await("hactl " + command[0] + " prints '" + text + "'", TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .untilAsserted(() -> assertThat(
                                HactlRunner.capture(cluster, command).out().replaceAll("\\s+", " "))
                        .contains(text));
    }

    private static void awaitTransactions(SqlServer source, SqlServer target) throws Exception {
        String executed = source.queryAsRoot("SELECT @@gtid_executed");
        Polling.await(target + " has the transactions of " + source, TIMEOUT)
                .until(() -> target.queryAsRoot("SELECT GTID_SUBSET('" + executed + "', @@gtid_executed)")
                        .equals("1"));
    }

    private static List<SqlServer> replicas(TestCluster cluster, GroupView group) {
        return group.members().stream()
                .filter(m -> m.role().equals("replica"))
                .map(m -> cluster.server(m.name()))
                .toList();
    }

    private static void writeLocally(SqlServer replica, String sql) throws Exception {
        if (replica.queryAsRoot("SELECT VERSION()").contains("MariaDB")) {
            replica.executeAsRoot(sql);
        } else {
            replica.executeAsRoot("SET GLOBAL super_read_only=0", sql, "SET GLOBAL super_read_only=1");
        }
    }

    /** MariaDB keeps a log until its commits are flushed, and either server one that a replica reads. */
    private static void purgeLogs(SqlServer server) throws Exception {
        String oldest = server.queryAsRoot("SHOW BINARY LOGS");
        server.executeAsRoot("FLUSH LOCAL BINARY LOGS");
        Polling.await(server + " has purged its logs", TIMEOUT).until(() -> {
            server.executeAsRoot("PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY");
            try (Connection root = server.connectAsRoot();
                    ResultSet logs = root.createStatement().executeQuery("SHOW BINARY LOGS")) {
                return logs.next() && !logs.getString(1).equals(oldest) && !logs.next();
            }
        });
    }

    private static Path errantDirectory(Path workDir, SqlServer server) {
        return workDir.resolve("agent-" + server.name()).resolve("state").resolve("errant-transactions");
    }

    /**
     * Operators do this to free disk space. The server then reuses GTIDs, and replicas would silently skip those
     * transactions.
     */
    @ParameterizedTest
    @EnumSource(
            value = TestClusterSpec.Engine.class,
            names = {"MARIADB", "MYSQL"})
    void primaryWithResetBinlogIsReplacedAndRebuilt(TestClusterSpec.Engine engine) throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-reset-");
        System.out.println(engine + ": logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(engine, workDir, false)
                .withOneMaster()
                .withMembers(MEMBERS)
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE))) {
            cluster.recover(TIMEOUT);
            SqlServer oldPrimary = cluster.awaitSteady(TIMEOUT);
            WriteWorkload load = WriteWorkload.start(
                    cluster.servers().anyMemberTarget(),
                    WriteWorkload.Config.of(4, 200).withHost(cluster.topology().clientHost()));
            SqlServer newPrimary;
            List<Long> beforeReset;
            long resetStart;
            long resetEnd;
            try (load) {
                load.awaitAcknowledged(400, TIMEOUT);
                beforeReset = load.history().ids();
                resetStart = System.nanoTime();
                oldPrimary.executeAsRoot(
                        engine == TestClusterSpec.Engine.MYSQL ? "RESET BINARY LOGS AND GTIDS" : "RESET MASTER");
                resetEnd = System.nanoTime();
                cluster.api()
                        .await(
                                TestCluster.GROUP,
                                "has a primary other than " + oldPrimary.name(),
                                TIMEOUT,
                                g -> g.phase().equals("steady") && !g.primary().equals(oldPrimary.name()));
                newPrimary = cluster.awaitSteady(TIMEOUT);
                load.awaitAcknowledged(load.history().ids().size() + 200, TIMEOUT);
                MemberView fenced = member(
                        cluster.api()
                                .await(
                                        TestCluster.GROUP,
                                        "has sealed " + oldPrimary.name(),
                                        TIMEOUT,
                                        g -> member(g, oldPrimary).writes().sealedEpoch() == g.epoch()
                                                || member(g, oldPrimary).state().equals("dead")),
                        oldPrimary);
                if (fenced.state().equals("dead")) {
                    // The server was killed because of its waiting commits, and its service manager restarts it.
                    oldPrimary.awaitExit(TIMEOUT);
                    oldPrimary.start();
                    oldPrimary.awaitReady(TIMEOUT);
                    cluster.api()
                            .await(
                                    TestCluster.GROUP,
                                    "has sealed " + oldPrimary.name() + " again",
                                    TIMEOUT,
                                    g -> member(g, oldPrimary).writes().sealedEpoch() == g.epoch());
                }
                assertThat(HactlRunner.capture(cluster, "group", "show", TestCluster.GROUP)
                                .out())
                        .contains("log was reset while it was writable");
                CommandOutput result = HactlRunner.capture(
                        cluster,
                        "rebuild",
                        TestCluster.GROUP,
                        oldPrimary.name(),
                        "--yes",
                        "--wait-timeout=300",
                        "--reason",
                        "its log was reset");
                assertThat(result.exitCode()).as(result.combined()).isZero();
                cluster.recover(TIMEOUT);
            }
            // The server may acknowledge writes between the reset and the fence. Each must be in the exported file.
            String saved = savedErrantTransactions(workDir, oldPrimary);
            assertThat(saved).contains("from the reset of its binary log");
            SortedSet<Long> missing = load.findLostWrites(newPrimary);
            System.out.printf(
                    "%s: %d writes are missing, %d are saved%n",
                    engine,
                    missing.size(),
                    saved.lines().filter(line -> line.contains("@1=")).count());
            assertThat(missing)
                    .as("acknowledged writes that the new primary is missing")
                    .doesNotContainAnyElementsOf(beforeReset);
            // A commit that was in progress during the reset can be in the deleted log, as design-notes.md says.
            assertThat(load.history().acks())
                    .filteredOn(ack -> missing.contains(ack.id()))
                    .filteredOn(ack -> ack.ackedNanos() < resetStart || ack.sentNanos() > resetEnd)
                    .allSatisfy(ack -> assertThat(saved).contains("@1=" + ack.id() + " "));
            assertThat(cluster.api().events()).anySatisfy(event -> {
                assertThat(event.kind()).isEqualTo("rebuild-started");
                assertThat(event.details().get("errant_acknowledged")).startsWith("unknown");
            });
            awaitSameRows(oldPrimary, newPrimary);
        }
        WorkDirectories.delete(workDir);
    }

    private static void awaitSameRows(SqlServer first, SqlServer second) throws Exception {
        Polling.await(second + " has the rows of " + first, TIMEOUT)
                .pollInterval(Duration.ofMillis(20))
                .until(() -> first.queryAsRoot(COUNT_QUERY).equals(second.queryAsRoot(COUNT_QUERY)));
    }

    /** Writes to the old primary while its agent is stopped. */
    static void divergeOldPrimary(TestCluster cluster, SqlServer oldPrimary, TestClusterSpec.Engine engine)
            throws Exception {
        oldPrimary.kill9();
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has a new primary",
                        TIMEOUT,
                        g -> !g.primary().equals(oldPrimary.name()) && g.phase().equals("steady"));
        cluster.agent(oldPrimary.name()).kill9();
        oldPrimary.restart();
        oldPrimary.awaitReady(TIMEOUT);
        if (engine == TestClusterSpec.Engine.MYSQL) {
            oldPrimary.executeAsRoot("SET GLOBAL super_read_only=0", "SET GLOBAL offline_mode=0");
        }
        oldPrimary.executeAsRoot(
                "SET GLOBAL read_only=0",
                "CREATE TABLE app.errant (id INT PRIMARY KEY, words VARCHAR(40))",
                "INSERT INTO app.errant VALUES (1, 'an errant row')");
        // A crashed MariaDB server drops commits that its replica may have, and reuses their sequence numbers. Write
        // more than that.
        for (int i = 0; i < 20; i++) {
            oldPrimary.executeAsRoot("UPDATE app.errant SET id=id+1");
        }
        oldPrimary.executeAsRoot("SET GLOBAL read_only=1");
        cluster.agent(oldPrimary.name()).start();
    }

    private static MemberView member(GroupView group, SqlServer server) {
        return group.members().stream()
                .filter(m -> m.name().equals(server.name()))
                .findFirst()
                .orElseThrow();
    }

    static String savedErrantTransactions(Path workDir, SqlServer oldPrimary) throws IOException {
        Path directory = errantDirectory(workDir, oldPrimary);
        List<Path> files;
        try (Stream<Path> found = Files.list(directory)) {
            files = found.toList();
        }
        assertThat(files).hasSize(1);
        return Files.readString(files.get(0), StandardCharsets.ISO_8859_1);
    }

    private static void verifyRebuildIsAudited(TestCluster cluster, SqlServer oldPrimary) {
        assertThat(cluster.api().events()).anySatisfy(event -> {
            assertThat(event.kind()).isEqualTo("rebuild-started");
            assertThat(event.message()).contains(oldPrimary.name()).contains("diverged history");
            assertThat(event.details()).containsKey("errant_transactions").containsKey("errant_acknowledged");
        });
        assertThat(cluster.api().events()).anySatisfy(event -> {
            assertThat(event.kind()).isEqualTo("member-rejoined");
            assertThat(event.details().get("evidence")).contains("are saved in");
        });
    }
}
