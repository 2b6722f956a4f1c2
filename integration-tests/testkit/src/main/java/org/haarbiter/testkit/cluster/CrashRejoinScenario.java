package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.SqlServer;

/**
 * Crashes the primary of a MySQL group of three under load, restarts it as its systemd unit would, and compares all
 * members once it has rejoined. Not thread-safe.
 */
public final class CrashRejoinScenario implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    /**
     * What happens besides the crash. Except in {@link #PLAIN_KILL}, the replicas are cut off first, so that commits
     * wait.
     */
    public enum Variant {
        /** Nothing. */
        PLAIN_KILL,
        /** The agent is suspended until the crash, so that it cannot let the replicas reconnect. */
        WAITING_COMMITS,
        /** The agent dies and starts together with the server, as in a power loss. */
        REBOOT,
        /** The agent is killed while it saves or truncates the log, and restarted. */
        AGENT_KILLED_IN_CUT,
        /** The server is killed during the start that follows the truncation. */
        KILLED_IN_RECOVERY,
        /** The server first starts without its hook, and is killed during that start. */
        STARTED_WITHOUT_HOOK,
        /** Semi-sync is disabled before the crash, so that the waiting transactions are committed. */
        COMMITTED_TAIL,
        /**
         * As {@link #COMMITTED_TAIL}, and the agent misses a start with {@code innodb_force_recovery} after the
         * truncation.
         */
        FORCED_START,
        /** The load includes statements that crash recovery cannot undo. */
        IRREVERSIBLE;

        private boolean freezesAgent() {
            return this == WAITING_COMMITS || commitsTail();
        }

        private boolean commitsTail() {
            return this == COMMITTED_TAIL || this == FORCED_START;
        }
    }

    /** How the member rejoined. */
    public enum Outcome {
        TRUNCATED,
        UNCHANGED,
        REBUILT
    }

    /**
     * The result of a crash.
     *
     * @param rejoinMillis from the start of the hook until the member replicates
     * @param evidence what the audit log says about the member's return
     * @param savedTail the file that this truncation saved, or empty
     * @param note where an additional kill hit, and why the member was rebuilt; may be empty
     */
    public record Result(Outcome outcome, long rejoinMillis, String evidence, String savedTail, String note) {}

    private final TestCluster cluster;
    private final Random random;
    private final ExecutorService killer = Executors.newSingleThreadExecutor(DaemonThreads.factory("agent-killer"));

    /** Starts the group. */
    public CrashRejoinScenario(Path workDir, ServerBinaries.Program mysql, long seed) throws IOException, SQLException {
        this.random = new Random(seed);
        this.cluster = TestCluster.open(
                new TestClusterSpec(
                        TestClusterSpec.Engine.MYSQL,
                        3,
                        workDir,
                        false,
                        1,
                        TestClusterSpec.LONG_LEASE_PROFILE,
                        "lossless",
                        "failover-cooldown: {initial-millis: 0}\n"),
                spec -> new MysqlServer(spec, mysql));
        try {
            cluster.awaitSteady(TIMEOUT).executeAsRoot(CrashWorkload.SCHEMA);
        } catch (SQLException | RuntimeException e) {
            cluster.close();
            throw e;
        }
    }

    /**
     * Crashes the primary, and waits until it is a replica. A member with errant transactions is rebuilt with
     * {@code hactl}.
     *
     * @throws IllegalStateException if the members' data differs, or an acknowledged write is lost
     */
    public Result crash(Variant variant) throws IOException, SQLException, InterruptedException {
        GroupView before = cluster.recover(TIMEOUT);
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        long lastEvent = cluster.api().events().stream()
                .mapToLong(EventView::index)
                .max()
                .orElse(0);
        List<Path> savedBefore = savedTails(primary);
        Polling.await("the agent has armed the start hook", TIMEOUT)
                .until(() -> Files.exists(primary.dataDir().resolve(".ha-arbiter-primary")));

        String oldUuid = primary.queryAsRoot("SELECT @@server_uuid");
        Set<Long> acknowledged = crashUnderLoad(primary, variant);
        if (variant == Variant.REBOOT || variant == Variant.STARTED_WITHOUT_HOOK) {
            cluster.api().await(TestCluster.GROUP, "has failed over", TIMEOUT, group -> isReplaced(group, primary));
        }
        long start = System.nanoTime();
        String note = restart(primary, variant);
        GroupView returned = cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has " + primary.name() + " back, or knows that it needs a rebuild",
                        TIMEOUT,
                        group -> group.epoch() > before.epoch()
                                && isReplaced(group, primary)
                                && (isReplica(member(group, primary))
                                        || ArbiterApi.needsRebuild(member(group, primary))));
        if (variant == Variant.FORCED_START) {
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "reports the unverified truncation",
                            TIMEOUT,
                            group -> member(group, primary).problems().stream()
                                    .anyMatch(problem -> problem.code() == ProblemCode.TRUNCATION_UNVERIFIED));
        }
        if (!isReplica(member(returned, primary))) {
            note += rebuildReason(primary);
            cluster.recover(TIMEOUT);
        }
        long millis = (System.nanoTime() - start) / 1_000_000;

        // Without semi-sync, the old primary has acknowledged writes that no replica has.
        compareMembers(variant.commitsTail() ? Set.of() : acknowledged);
        List<EventView> events = cluster.api().events().stream()
                .filter(event -> event.index() > lastEvent)
                .toList();
        String joined = events.stream()
                .filter(event -> event.kind().equals("member-rejoined"))
                .map(event -> event.details().getOrDefault("evidence", ""))
                .collect(Collectors.joining("; "));
        Outcome outcome = events.stream().anyMatch(event -> event.kind().equals("rebuild-started"))
                ? Outcome.REBUILT
                : joined.contains("binary log was truncated") ? Outcome.TRUNCATED : Outcome.UNCHANGED;
        if (outcome != Outcome.UNCHANGED
                && primary.queryAsRoot("SELECT @@server_uuid").equals(oldUuid)) {
            throw new IllegalStateException(primary.name() + " has kept its UUID, and would reuse the discarded GTIDs");
        }
        String saved = savedTails(primary).stream()
                .filter(file -> !savedBefore.contains(file))
                .map(Path::toString)
                .collect(Collectors.joining(" "));
        return new Result(outcome, millis, joined, saved, note);
    }

    /** The agent's last warning about the truncation since it last enabled writes. */
    private String rebuildReason(SqlServer server) throws IOException {
        String log = Files.readString(cluster.agents().configFile(server.name()).resolveSibling("log"));
        return log.substring(Math.max(0, log.lastIndexOf("step promote done")))
                .lines()
                .filter(line -> line.contains(" WARNING ") && line.contains("truncat"))
                .reduce((earlier, later) -> later)
                .map(line -> line.substring(line.indexOf(": ") + 1))
                .orElse("");
    }

    private Set<Long> crashUnderLoad(SqlServer primary, Variant variant)
            throws IOException, SQLException, InterruptedException {
        try (Connection connection = primary.connectAsRoot();
                Statement admin = connection.createStatement()) {
            CrashWorkload workload = new CrashWorkload(primary, random, variant == Variant.IRREVERSIBLE);
            workload.awaitWrites(5 + random.nextInt(20));
            // The agent would let the replicas reconnect.
            ChildProcess agent = cluster.agent(primary.name());
            if (variant == Variant.REBOOT) {
                agent.kill9();
                agent.awaitExit(TIMEOUT);
            } else if (variant.freezesAgent()) {
                agent.freeze();
            }
            if (variant != Variant.PLAIN_KILL) {
                admin.execute("SET GLOBAL offline_mode=1");
                // Without a further transaction, the replicas have everything. None comes if all sessions already wait.
                List<Long> sizes = binlogSizes(primary);
                Polling.becomesTrue(
                        Duration.ofSeconds(1),
                        Duration.ofMillis(2),
                        () -> !binlogSizes(primary).equals(sizes));
                Thread.sleep(10 + random.nextInt(30));
                if (variant == Variant.REBOOT) {
                    Polling.await("a commit waits for an ack", TIMEOUT)
                            .until(() -> !query(
                                            admin, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_wait_sessions'", 2)
                                    .contains("0"));
                }
            }
            if (variant.commitsTail()) {
                admin.execute("SET GLOBAL rpl_semi_sync_source_enabled=0");
                workload.stop();
                // The second commit flushes the redo log record of the first.
                admin.execute("REPLACE INTO app.counters VALUES (-1, " + random.nextInt() + ")");
                admin.execute("REPLACE INTO app.counters VALUES (-2, " + random.nextInt() + ")");
            }
            Set<Long> acknowledged = workload.crash();
            primary.awaitExit(TIMEOUT);
            if (variant.freezesAgent()) {
                agent.thaw();
            }
            return acknowledged;
        }
    }

    /** Reads the files, because SHOW BINARY LOGS waits for a rotation, which waits for the commits. */
    private static List<Long> binlogSizes(SqlServer server) throws IOException {
        try (Stream<Path> files = Files.list(server.dataDir())) {
            return files.filter(file -> String.valueOf(file.getFileName()).matches("binlog\\.\\d+"))
                    .sorted()
                    .map(file -> file.toFile().length())
                    .toList();
        }
    }

    private String restart(SqlServer server, Variant variant) throws IOException, InterruptedException {
        ChildProcess agent = cluster.agent(server.name());
        String note = "";
        if (variant == Variant.REBOOT) {
            agent.start();
        } else if (variant == Variant.STARTED_WITHOUT_HOOK) {
            killDuringStart(server);
        }
        if (variant == Variant.AGENT_KILLED_IN_CUT) {
            note = killDuringCut(agent, server);
        } else {
            StartHook.run(server);
        }
        if (variant == Variant.KILLED_IN_RECOVERY) {
            killDuringStart(server);
            StartHook.run(server);
        }
        if (variant == Variant.FORCED_START) {
            agent.kill9();
            agent.awaitExit(TIMEOUT);
            startWithForcedRecovery(server);
        }
        server.restart();
        if (variant == Variant.FORCED_START) {
            agent.start();
        }
        return note;
    }

    private static void startWithForcedRecovery(SqlServer server) throws IOException {
        Path file = server.dataDir().resolveSibling("server.cnf");
        String settings = Files.readString(file);
        Files.writeString(file, settings + "[mysqld]\ninnodb_force_recovery=1\n");
        server.restart();
        server.awaitReady(TIMEOUT);
        Files.writeString(file, settings);
    }

    /**
     * The steps of a truncation are less than a millisecond apart, so the killing thread must preempt the agent. That
     * needs root.
     */
    private static void useRealTimePriority() {
        try {
            Path thread = Files.readSymbolicLink(Path.of("/proc/thread-self"));
            ServerBinaries.run("chrt", "--fifo", "--pid", "1", String.valueOf(thread.getFileName()));
        } catch (IOException e) {
            System.err.println("Most kills of the agent will come after its truncation: " + e.getMessage());
        }
    }

    /** Kills the agent as soon as it creates one of its files. */
    private String killDuringCut(ChildProcess agent, SqlServer server) throws IOException, InterruptedException {
        Path marker = stateDirectory(server).resolve("binlog-truncation");
        Path trigger =
                random.nextBoolean() ? marker : stateDirectory(server).resolve("errant-transactions/truncated.part");
        List<String> logs = Files.readAllLines(server.dataDir().resolve("binlog.index"));
        Path log = server.dataDir().resolve(logs.getLast());
        long size = Files.size(log);
        CompletableFuture.runAsync(CrashRejoinScenario::useRealTimePriority, killer)
                .join();
        Process hook = StartHook.start(server);
        boolean cutting = CompletableFuture.supplyAsync(
                        () -> {
                            while (hook.isAlive() && !Files.exists(trigger) && !Files.exists(marker)) {
                                LockSupport.parkNanos(50_000);
                            }
                            agent.kill9();
                            return Files.exists(server.dataDir().resolve(".ha-arbiter-starting"));
                        },
                        killer)
                .join();
        agent.awaitExit(TIMEOUT);
        String note = !cutting
                ? ""
                : Files.size(log) < size
                        ? "killed after the truncation"
                        : Files.exists(marker) ? "killed after the marker" : "killed while saving";
        agent.start();
        StartHook.await(hook);
        return note;
    }

    /**
     * Kills the server around the time of its binary log recovery, which follows the creation of InnoDB's temporary
     * tablespace.
     */
    private void killDuringStart(SqlServer server) throws IOException, InterruptedException {
        Path temp = server.dataDir().resolve("ibtmp1");
        long startMillis = System.currentTimeMillis();
        server.restart();
        Polling.becomesTrue(TIMEOUT, Duration.ofMillis(5), () -> temp.toFile().lastModified() > startMillis);
        Thread.sleep(random.nextInt(400));
        server.kill9();
        server.awaitExit(TIMEOUT);
    }

    private void compareMembers(Set<Long> acknowledged) throws SQLException {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        requireEqualMembers(primary);
        List<String> prepared = query(primary, "XA RECOVER", 4);
        for (String xid : prepared) {
            primary.executeAsRoot("XA COMMIT '" + xid + "'");
        }
        if (!prepared.isEmpty()) {
            requireEqualMembers(primary);
        }
        List<String> ids = query(primary, "SELECT id FROM app.writes", 1);
        for (long id : acknowledged) {
            if (!ids.contains(Long.toString(id))) {
                throw new IllegalStateException("the acknowledged write " + id + " is lost");
            }
        }
    }

    private void requireEqualMembers(SqlServer primary) throws SQLException {
        String position = primary.queryAsRoot("SELECT @@global.gtid_executed");
        List<String> expected = describeData(primary);
        for (SqlServer server : cluster.servers().sqlGroup().servers()) {
            if (!server.equals(primary)) {
                Polling.await(server.name() + " has applied " + position, TIMEOUT)
                        .until(() -> server.queryAsRoot("SELECT WAIT_FOR_EXECUTED_GTID_SET('" + position + "', 1)")
                                .equals("0"));
                List<String> actual = describeData(server);
                if (!actual.equals(expected)) {
                    throw new IllegalStateException(
                            server.name() + " has " + actual + ", but " + primary.name() + " has " + expected);
                }
            }
        }
    }

    /** The GTIDs, the prepared XA transactions, and each table's definition and checksum. */
    private static List<String> describeData(SqlServer server) throws SQLException {
        try (Connection connection = server.connectAsRoot();
                Statement session = connection.createStatement()) {
            List<String> data = query(session, "SELECT @@global.gtid_executed", 1);
            data.addAll(query(session, "XA RECOVER", 4));
            for (String table : query(session, "SHOW TABLES", 1)) {
                data.addAll(query(session, "SHOW CREATE TABLE " + table, 2));
                data.addAll(query(session, "CHECKSUM TABLE " + table, 2));
            }
            return data;
        }
    }

    private static List<String> query(SqlServer server, String sql, int column) throws SQLException {
        try (Connection connection = server.connectAsRoot();
                Statement session = connection.createStatement()) {
            return query(session, sql, column);
        }
    }

    private static List<String> query(Statement session, String sql, int column) throws SQLException {
        List<String> values = new ArrayList<>();
        try (ResultSet rows = session.executeQuery(sql)) {
            while (rows.next()) {
                values.add(Objects.requireNonNull(rows.getString(column), sql));
            }
        }
        values.sort(null);
        return values;
    }

    private List<Path> savedTails(SqlServer server) throws IOException {
        Path directory = stateDirectory(server).resolve("errant-transactions");
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().endsWith(".binlog")).toList();
        }
    }

    private Path stateDirectory(SqlServer server) {
        return cluster.agents().configFile(server.name()).resolveSibling("state");
    }

    private static MemberView member(GroupView group, SqlServer server) {
        return group.members().stream()
                .filter(member -> member.name().equals(server.name()))
                .findFirst()
                .orElseThrow();
    }

    private static boolean isReplaced(GroupView group, SqlServer server) {
        return !member(group, server).role().equals("primary");
    }

    private static boolean isReplica(MemberView member) {
        return member.role().equals("replica") && member.replication().receiving();
    }

    @Override
    public void close() throws IOException {
        killer.shutdownNow();
        cluster.close();
    }
}
