package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.testkit.cluster.TestCluster.GROUP;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.MysqlVersions;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The backup programs and the Percona Toolkit on a group under load, as {@code backups-and-tools.md} describes.
 * Debian's toolkit needs MySQL 8.0.
 */
@Tag("maintenance")
@SuppressWarnings("NullAway.Init") // The test sets the fields.
class DbaToolsIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String COUNT_WRITES = "SELECT COUNT(*) FROM app.writes";
    private static final String COUNT_TRIGGERS =
            "SELECT COUNT(*) FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA='app'";

    private final List<Process> processes = new ArrayList<>();
    private boolean mysql;
    private Path workDir;
    private TestCluster cluster;
    private WriteWorkload load;
    private SqlServer a;
    private SqlServer b;
    private SqlServer c;

    /** A running program. A backup blocks on its output until {@link #finish} reads that. */
    private record Tool(Process process, Path log) {
        int finish() {
            CompletableFuture<Process> exit = CompletableFuture.supplyAsync(
                    () -> {
                        try {
                            process.getInputStream().transferTo(OutputStream.nullOutputStream());
                            return process.onExit().join();
                        } catch (IOException e) {
                            throw new IllegalStateException(e);
                        }
                    },
                    Thread.ofPlatform()::start);
            assertThat(exit).as("the exit of the program that writes %s", log).succeedsWithin(TIMEOUT);
            return process.exitValue();
        }

        void assertExit(int expected) throws IOException {
            int code = finish();
            assertThat(code)
                    .as("the exit code after: %s", Files.readString(log))
                    .isEqualTo(expected);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"MARIADB", "MYSQL"})
    void toolsWorkOnAGroupUnderLoad(TestClusterSpec.Engine engine) throws Exception {
        mysql = engine == TestClusterSpec.Engine.MYSQL;
        ServerBinaries.Program program = mysql ? MysqlVersions.assume80() : ServerBinaries.mariadb();
        workDir = WorkDirectories.create("ha-arbiter-dba-tools-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        TestClusterSpec spec = TestClusterSpec.of(engine, workDir, false)
                .withOneMaster()
                .withMembers(3)
                .inOneSite()
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE);
        try (TestCluster opened = TestCluster.open(spec, server -> new MysqlServer(server, program))) {
            cluster = opened;
            awaitRecovered();
            a = cluster.awaitSteady(TIMEOUT);
            b = cluster.servers().sqlGroup().servers().get(1);
            c = cluster.servers().sqlGroup().servers().get(2);
            createData();
            try (WriteWorkload started = WriteWorkload.start(
                    cluster.dns().writeTarget(), WriteWorkload.Config.of(2, 20).withLongTimeouts())) {
                load = started;
                awaitRecovered();
                heartbeatAsRootDoesNotMakeTheOldPrimaryDiverge();
                checksumFindsADifferenceAndSyncRepairsIt();
                backupsSucceed();
                stoppedReplicaStaysStopped();
                switchoverDuringBackupsAndASchemaChange();
                failoverDuringBackupsAndASchemaChange();
                if (!mysql) {
                    slowHeartbeatWithARoleIsNamedBeforeAndAfterACrash();
                }
            } finally {
                for (Process process : processes) {
                    List<ProcessHandle> children = process.children().toList();
                    process.destroyForcibly();
                    children.forEach(ProcessHandle::destroyForcibly);
                }
            }
        }
        WorkDirectories.delete(workDir);
    }

    private void createData() throws SQLException {
        a.executeAsRoot(
                "SET sql_log_bin=1",
                "CREATE USER dba IDENTIFIED BY 'dba'",
                "GRANT ALL ON app.* TO dba",
                "GRANT ALL ON percona.* TO dba",
                "GRANT PROCESS, SUPER, REPLICATION SLAVE, "
                        + (mysql
                                ? "REPLICATION CLIENT"
                                : "BINLOG MONITOR, SLAVE MONITOR, REPLICATION MASTER ADMIN, BINLOG ADMIN")
                        + " ON *.* TO dba",
                "CREATE USER heartbeat IDENTIFIED BY 'heartbeat'",
                "GRANT ALL ON percona.* TO heartbeat",
                "GRANT REPLICATION CLIENT" + (mysql ? "" : ", SLAVE MONITOR") + " ON *.* TO heartbeat",
                "CREATE DATABASE percona",
                "CREATE TABLE app.items (id INT PRIMARY KEY, body TEXT)",
                // More than the pipe and the socket of a backup hold.
                "INSERT INTO app.items WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) SELECT i, REPEAT('x', 5000) FROM n");
    }

    /** Moves the primary from a to b. */
    private void heartbeatAsRootDoesNotMakeTheOldPrimaryDiverge() throws Exception {
        Tool heartbeat =
                start("pt-heartbeat", "--no-version-check", "--update", "--create-table", "-D", "percona", asRoot(a));
        Polling.await("a heartbeat", TIMEOUT)
                .ignoreExceptions()
                .until(() -> !b.queryAsRoot("SELECT ts FROM percona.heartbeat").isEmpty());
        Tool unprivileged = start(
                "pt-heartbeat",
                "--no-version-check",
                "--update",
                "--replace",
                "--check-read-only",
                "-D",
                "percona",
                as("heartbeat", b));
        if (!mysql) {
            Polling.await("the check names root's session", TIMEOUT)
                    .pollInterval(Duration.ofSeconds(1))
                    .untilAsserted(() -> assertThat(
                                    HactlRunner.capture(cluster, "check").out())
                            .containsIgnoringWhitespaces("of root from localhost"));
        }
        switchOver(b);
        awaitRecovered();
        Polling.await("rejected heartbeats", TIMEOUT)
                .until(() ->
                        Files.readString(heartbeat.log()).matches("(?s).*(READ ONLY transaction|super-read-only).*"));

        Polling.await("the new primary's heartbeat", TIMEOUT)
                .until(() ->
                        c.queryAsRoot("SELECT COUNT(*) FROM percona.heartbeat").equals("2"));

        // The heartbeat resumes on a primary.
        switchOver(a);
        String last = a.queryAsRoot("SELECT ts FROM percona.heartbeat");
        Polling.await("a new heartbeat", TIMEOUT)
                .until(() -> !c.queryAsRoot("SELECT ts FROM percona.heartbeat").equals(last));
        awaitRecovered();
        switchOver(b);
        awaitRecovered();
        heartbeat.process().destroyForcibly();
        unprivileged.process().destroyForcibly();
    }

    /** The agent has created the channel of a. */
    private void checksumFindsADifferenceAndSyncRepairsIt() throws Exception {
        String[] checksum = {
            "pt-table-checksum",
            "--no-version-check",
            "--recursion-method=hosts",
            "--no-check-binlog-format",
            "--tables=app.items",
            as("dba", b)
        };
        b.executeAsRoot("SET sql_log_bin=0", "UPDATE app.items SET body='only here' WHERE id=7");
        start(checksum).assertExit(16);
        start(
                        "pt-table-sync",
                        "--no-version-check",
                        "--recursion-method=hosts",
                        "--execute",
                        "--replicate=percona.checksums",
                        as("dba", b))
                .assertExit(2);
        start(checksum).assertExit(0);
        assertThat(a.queryAsRoot("SELECT body FROM app.items WHERE id=7")).isEqualTo("only here");
        if (mysql) {
            c.executeAsRoot(
                    "STOP REPLICA", "CHANGE REPLICATION SOURCE TO REQUIRE_ROW_FORMAT=1, GTID_ONLY=1", "START REPLICA");
            awaitProblem(c, ProblemCode.ROW_FORMAT_REQUIRED);
            assertThat(HactlRunner.capture(cluster, "check").out()).contains("ROW_FORMAT_REQUIRED");
            c.executeAsRoot(
                    "STOP REPLICA", "CHANGE REPLICATION SOURCE TO GTID_ONLY=0, REQUIRE_ROW_FORMAT=0", "START REPLICA");
        }
        awaitRecovered();
    }

    private void backupsSucceed() throws Exception {
        dump(b, "--single-transaction", "--master-data=2").assertExit(0);
        dump(c, "--single-transaction", "--dump-slave=2").assertExit(0);
        dump(c, "--dump-slave=2").assertExit(0);
        if (!mysql) {
            physicalBackup(b).assertExit(0);
            physicalBackup(c, "--slave-info", "--safe-slave-backup").assertExit(0);
        }
        awaitRecovered();
        assertThat(cluster.awaitSteady(TIMEOUT)).isSameAs(b);
    }

    /** Moves the primary from b to a. */
    private void stoppedReplicaStaysStopped() throws Exception {
        c.executeAsRoot("STOP REPLICA");
        String rows = c.queryAsRoot(COUNT_WRITES);
        awaitProblem(c, ProblemCode.REPLICATION_RECEIVER_STOPPED);
        cluster.agent(c.name()).kill9();
        cluster.agent(c.name()).awaitExit(TIMEOUT);
        start(
                        "env",
                        "SERVICE_RESULT=signal",
                        Checkout.launcher("ha-agent"),
                        "fence-after-stop",
                        "--config",
                        cluster.agents().configFile(c.name()).toString())
                .assertExit(0);
        cluster.agent(c.name()).start();
        await(c, "has left the sync set", member -> member.writes().ackRole().equals("async"));
        assertThat(c.queryAsRoot(COUNT_WRITES)).isEqualTo(rows);

        a.executeAsRoot("STOP REPLICA");
        awaitProblem(a, ProblemCode.SERVER_CHANGED_EXTERNALLY);
        load.awaitAcknowledgedBy(b.address(), TIMEOUT);
        await(
                a,
                "receives",
                // MariaDB also applies if the stop has left a backlog.
                member -> member.replication().receiving()
                        && !(mysql && member.replication().applying()));
        a.executeAsRoot("START REPLICA");
        await(a, "is healthy", MemberView::healthy);
        if (!mysql) {
            a.executeAsRoot("STOP REPLICA SQL_THREAD");
            long applied = Long.parseLong(a.queryAsRoot(COUNT_WRITES));
            Polling.await("a backlog", TIMEOUT).until(() -> Long.parseLong(b.queryAsRoot(COUNT_WRITES)) > applied + 5);
            a.executeAsRoot("STOP REPLICA");
            long written = Long.parseLong(b.queryAsRoot(COUNT_WRITES));
            Polling.await("an applier that keeps running", TIMEOUT)
                    .until(() -> Long.parseLong(a.queryAsRoot(COUNT_WRITES)) > written + 5);
            await(a, "is healthy", MemberView::healthy);
        }

        switchOver(a);
        await(
                c,
                "has the new source",
                member -> member.replication().source().equals(a.address().toString()));
        await(b, "has rejoined", MemberView::healthy);
        assertThat(c.queryAsRoot(COUNT_WRITES)).isEqualTo(rows);
        c.executeAsRoot("START REPLICA");
        awaitRecovered();
    }

    /** Moves the primary from a to b. */
    private void switchoverDuringBackupsAndASchemaChange() throws Exception {
        Tool change = startSchemaChange(a);
        Tool onPrimary = mysql ? dump(a, "--single-transaction", "--master-data=2") : physicalBackup(a);
        Tool onCandidate = dump(b, "--single-transaction");
        Tool onReplica = mysql ? dump(c, "--single-transaction", "--dump-slave=2") : physicalBackup(c, "--slave-info");
        switchOver(b);
        await(a, "has rejoined", MemberView::healthy);
        onCandidate.assertExit(0);
        onReplica.assertExit(0);
        assertThat(onPrimary.finish() == 0)
                .as("root's backup on the old primary succeeds")
                .isEqualTo(mysql);
        assertThat(change.finish()).isNotZero();
        awaitRecovered();
        dropLeftoversOfSchemaChange(b);
    }

    private void failoverDuringBackupsAndASchemaChange() throws Exception {
        Tool change = startSchemaChange(b);
        // This one stops the applier, and holds the global read lock.
        Tool locking = dump(c, "--dump-slave=2");
        Tool other = mysql ? dump(a, "--single-transaction") : physicalBackup(a, "--slave-info");
        b.kill9();
        cluster.api()
                .await(
                        GROUP,
                        "has failed over",
                        TIMEOUT,
                        group -> !group.primary().equals(b.name()));
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        load.awaitAcknowledgedBy(primary.address(), TIMEOUT);
        other.assertExit(0);
        // The agent disconnects it if the failover needs the applier.
        locking.finish();
        assertThat(change.finish()).isNotZero();
        await(primary.equals(a) ? c : a, "is healthy", MemberView::healthy);
        assertThat(load.findLostWrites(primary)).isEmpty();

        dropLeftoversOfSchemaChange(primary);
        schemaChange(primary).assertExit(0);
        assertThat(primary.queryAsRoot("SELECT COUNT(*) FROM app.items WHERE note IS NULL"))
                .isEqualTo("900");
    }

    private void slowHeartbeatWithARoleIsNamedBeforeAndAfterACrash() throws Exception {
        cluster.recover(TIMEOUT);
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        primary.executeAsRoot(
                "SET sql_log_bin=1",
                "CREATE ROLE bypass, tools",
                "GRANT READ_ONLY ADMIN ON *.* TO bypass",
                "GRANT bypass TO tools",
                "GRANT tools TO heartbeat",
                // As root has. A former primary would otherwise disconnect it, and a check would see its session only
                // by chance.
                "GRANT CONNECTION ADMIN ON *.* TO heartbeat",
                "SET DEFAULT ROLE tools FOR heartbeat");
        String[] heartbeat = {
            "pt-heartbeat",
            "--no-version-check",
            "--update",
            "--replace",
            "--interval=3",
            "-D",
            "percona",
            as("heartbeat", primary)
        };
        // The tool exits if its server is down, so it is restarted as by a service manager.
        start(List.of("sh", "-c", "while :; do \"$@\"; sleep 1; done", "sh"), heartbeat);
        awaitMessage(primary, "'heartbeat' can write", ProblemCode.ACCOUNT_BYPASSES_FENCE);
        awaitMessage(primary, "of heartbeat from", ProblemCode.PRIVILEGED_SESSION);
        primary.kill9();
        cluster.api()
                .await(
                        GROUP,
                        "has failed over",
                        TIMEOUT,
                        group -> !group.primary().equals(primary.name()));
        primary.awaitExit(TIMEOUT);
        primary.restart();
        // The member may rejoin before the next heartbeat, which then stops its applier.
        awaitMessage(primary, "of heartbeat from", ProblemCode.ERRANT_TRANSACTIONS, ProblemCode.APPLIER_ERROR);
    }

    private void awaitMessage(SqlServer server, String text, ProblemCode... codes) {
        await(
                server,
                "has the problem " + List.of(codes) + " with: " + text,
                member -> member.problems().stream()
                        .anyMatch(problem -> List.of(codes).contains(problem.code())
                                && problem.message().contains(text)));
    }

    private Tool schemaChange(SqlServer primary, String... options) throws IOException {
        return start(
                List.of(
                        "pt-online-schema-change",
                        "--no-version-check",
                        "--recursion-method=none",
                        "--execute",
                        "--alter=ADD COLUMN note TEXT",
                        as("dba", primary) + ",D=app,t=items"),
                options);
    }

    /** Returns once the tool copies rows, which would take it minutes. */
    private Tool startSchemaChange(SqlServer primary) throws IOException {
        Tool change = schemaChange(primary, "--chunk-size=1", "--sleep=0.3");
        for (SqlServer server : List.of(a, b, c)) {
            Polling.await("the triggers", TIMEOUT)
                    .until(() -> server.queryAsRoot(COUNT_TRIGGERS).equals("3"));
        }
        return change;
    }

    /** The table accepts writes meanwhile, which the triggers copy. */
    private void dropLeftoversOfSchemaChange(SqlServer primary) throws SQLException {
        assertThat(primary.queryAsRoot(COUNT_TRIGGERS)).isEqualTo("3");
        primary.executeAsRoot(
                "SET sql_log_bin=1",
                "UPDATE app.items SET body=UUID() WHERE id=900",
                "DROP TRIGGER app.pt_osc_app_items_ins",
                "DROP TRIGGER app.pt_osc_app_items_upd",
                "DROP TRIGGER app.pt_osc_app_items_del",
                "DROP TABLE app._items_new");
    }

    private Tool dump(SqlServer server, String... options) throws IOException {
        Path program = mysql ? server.toolsDir().resolve("mysqldump") : ServerBinaries.onPath("mariadb-dump");
        return startBackup(
                List.of(
                        program.toString(),
                        "--no-defaults",
                        "--user=root",
                        "--socket=" + server.socket(),
                        "--databases",
                        "app"),
                options);
    }

    private Tool physicalBackup(SqlServer server, String... options) throws IOException {
        return startBackup(
                List.of(
                        "mariadb-backup",
                        "--no-defaults",
                        "--backup",
                        "--stream=xbstream",
                        "--user=root",
                        "--socket=" + server.socket(),
                        "--datadir=" + server.dataDir(),
                        "--target-dir=" + Files.createTempDirectory(workDir, "backup")),
                options);
    }

    /** Returns once the program is copying data. */
    private Tool startBackup(List<String> command, String... options) throws IOException {
        Tool backup = start(command, options);
        backup.process().getInputStream().readNBytes(100_000);
        return backup;
    }

    private Tool start(String... command) throws IOException {
        return start(List.of(), command);
    }

    private Tool start(List<String> command, String... options) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(new ArrayList<>(command));
        builder.command().addAll(List.of(options));
        Path log = workDir.resolve(
                processes.size() + "-" + Path.of(builder.command().get(0)).getFileName() + ".out");
        Process process = builder.redirectError(log.toFile()).start();
        processes.add(process);
        return new Tool(process, log);
    }

    private static String asRoot(SqlServer server) {
        return "u=root,S=" + server.socket();
    }

    private static String as(String user, SqlServer server) {
        return "u=" + user + ",p=" + user + ",h=" + server.address().host() + ",P="
                + server.address().port();
    }

    private void switchOver(SqlServer to) throws IOException {
        cluster.switchOver(to.name(), "a test");
        load.awaitAcknowledgedBy(to.address(), TIMEOUT);
    }

    /** Unlike {@link TestCluster#recover}, this rebuilds no member. */
    private void awaitRecovered() {
        cluster.api().awaitRecovered(GROUP, 3, TIMEOUT);
    }

    private void awaitProblem(SqlServer server, ProblemCode code) {
        await(
                server,
                "has the problem " + code,
                member -> member.problems().stream().anyMatch(problem -> problem.code() == code));
    }

    private void await(SqlServer server, String description, Predicate<MemberView> condition) {
        cluster.api()
                .await(
                        GROUP,
                        "shows that " + server.name() + " " + description,
                        TIMEOUT,
                        group -> group.members().stream()
                                .anyMatch(member -> member.name().equals(server.name()) && condition.test(member)));
    }
}
