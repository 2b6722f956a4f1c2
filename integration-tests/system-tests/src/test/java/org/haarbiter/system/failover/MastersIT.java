package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.mysql.client.MariadbOfflineMode;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.DaemonSetup;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Kills and freezes masters and breaks their disks while a real group accepts writes. Master failures must never cause
 * a switch or prevent a necessary one. The tests share one cluster; the last two need root to mount a small tmpfs.
 */
@Tag("restarts")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class MastersIT {
    /** Five masters that start together need over a minute of CPU time. */
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    private static final int RATE = 200;
    private static final int MEMBERS = 3;
    private static final int MASTERS = 5;

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("masters");

    private static TestCluster cluster;
    private static Path workDir;
    private static Path smallDisk;
    private static long firstId = 1;

    /** The group's state and switch count at the start of the test. */
    private GroupView before;

    private int switches;

    @BeforeAll
    static void startCluster() throws IOException, SQLException, InterruptedException {
        workDir = RESOURCES.workDir();
        // m2's log is on its own disk from the start. The last tests fill it and make it read-only.
        smallDisk = Files.createDirectories(workDir.resolve("m2").resolve("raft"));
        if (RootPrivileges.canMount()) {
            run("mount", "-t", "tmpfs", "-o", "size=60m", "tmpfs", smallDisk.toString());
            RESOURCES.add(() -> run("umount", "-l", smallDisk.toString()));
        }
        cluster = RESOURCES.add(TestCluster.openWith(
                new TestClusterSpec(
                        TestClusterSpec.Engine.MARIADB,
                        MEMBERS,
                        workDir,
                        false,
                        MASTERS,
                        TestClusterSpec.LONG_LEASE_PROFILE,
                        "lossless",
                        ""),
                DaemonSetup.FREQUENT_SNAPSHOTS));
    }

    @BeforeEach
    void recoverCluster(TestInfo test) throws IOException {
        System.out.println(test.getDisplayName());
        cluster.recover(TIMEOUT);
        before = group();
        switches = switches().size();
    }

    @Test
    @Order(1)
    void killedLeaderIsReplacedWithoutSwitchAndCatchesUp() throws IOException, SQLException {
        killAndRestart(List.of(cluster.masters().awaitLeader(TIMEOUT)));
    }

    @Test
    @Order(2)
    void killedMinorityIncludingLeaderRejoins() throws IOException, SQLException {
        String leader = cluster.masters().awaitLeader(TIMEOUT);
        killAndRestart(List.of(leader, follower(leader)));
    }

    /** Kills the masters simultaneously. Writes must continue. */
    private void killAndRestart(List<String> masters) throws IOException, SQLException {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        String leader = cluster.masters().awaitLeader(TIMEOUT);
        WriteWorkload load = startLoad();
        try (load) {
            load.awaitAcknowledged(RATE, TIMEOUT);
            long killedAt = System.nanoTime();
            masters.forEach(m -> cluster.master(m).kill9());
            String newLeader = awaitOtherLeader(leader);
            System.out.printf(
                    "%s killed, %s is the leader in the admin API after %.0f ms%n",
                    masters, newLeader, (System.nanoTime() - killedAt) / 1e6);
            WriteHistory after = verifyWritesOutlastLease(load, killedAt);
            assertThat(after.acks()).allSatisfy(a -> assertThat(a.server()).isEqualTo(primary.address()));
            for (String master : masters) {
                cluster.master(master).start();
                awaitCaughtUp(master);
            }
        }
        assertThat(load.findLostWrites(primary)).as("acknowledged writes lost").isEmpty();
        assertNoSwitch();
    }

    /** Waits longer than a lease, so that a primary that fences itself without a leader would have done so. */
    private static WriteHistory verifyWritesOutlastLease(WriteWorkload load, long sinceNanos) {
        load.awaitAcknowledged(
                load.history().ids().size() + RATE * (TestClusterSpec.LONG_LEASE_MILLIS / 1_000 + 1), TIMEOUT);
        WriteHistory history = load.history().between(sinceNanos, System.nanoTime());
        System.out.printf("longest write outage %.0f ms%n", history.maxGapMillis());
        assertThat(history.maxGapMillis())
                .as("ms without an acknowledged write")
                .isLessThan(TestClusterSpec.LONG_LEASE_MILLIS);
        return history;
    }

    private static String follower(String leader) {
        return cluster.masters().names().stream()
                .filter(m -> !m.equals(leader))
                .findFirst()
                .orElseThrow();
    }

    @Test
    @Order(3)
    void frozenFollowerCausesNoSwitchAfterThaw() throws IOException {
        String follower = follower(cluster.masters().awaitLeader(TIMEOUT));
        cluster.master(follower).freeze();
        // Longer than several election timeouts, so that all its timers have expired when it resumes.
        awaitStatus("is available after 3 s", TIMEOUT, afterMillis(3_000));
        cluster.master(follower).thaw();
        awaitCaughtUp(follower);
        assertNoSwitch();
    }

    @Test
    @Order(4)
    void failsOverWhenLeaderAndPrimaryDieTogether() throws IOException, SQLException {
        SqlServer oldPrimary = cluster.awaitSteady(TIMEOUT);
        String leader = cluster.masters().awaitLeader(TIMEOUT);
        WriteWorkload load = startLoad();
        SqlServer newPrimary;
        try (load) {
            load.awaitAcknowledged(RATE, TIMEOUT);
            long faultedAt = System.nanoTime();
            cluster.master(leader).kill9();
            oldPrimary.kill9();
            WriteHistory.Outage outage = load.awaitOutageEnd(faultedAt, oldPrimary.address(), TIMEOUT);
            System.out.printf("both killed: outage %.0f ms%n", outage.durationMillis());
            load.awaitAcknowledged(load.history().ids().size() + RATE, TIMEOUT);
            newPrimary = cluster.servers().sqlGroup().serverAt(outage.newServer());
        }
        cluster.api().awaitPublished(TestCluster.GROUP, TIMEOUT);
        assertThat(load.findLostWrites(newPrimary))
                .as("acknowledged writes lost")
                .isEmpty();
        assertThat(load.history().provenTwoWritersMillis()).isZero();
        GroupView group = group();
        assertThat(group.epoch()).isGreaterThan(before.epoch());
        assertThat(group.primary()).isEqualTo(newPrimary.name()).isNotEqualTo(oldPrimary.name());
        assertThat(group.members().stream().filter(m -> m.writes().writable())).hasSize(1);
        cluster.master(leader).start();
        awaitCaughtUp(leader);
        oldPrimary.restart();
        oldPrimary.awaitReady(TIMEOUT);
    }

    @Test
    @Order(5)
    void writesContinueWithoutMastersWhilePeersAreReachable() throws IOException, SQLException {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        awaitTrue(
                "the primary has its list of peers",
                () -> group().guarantees().peers().size() == MEMBERS - 1);
        ChildProcess peer = cluster.agent(group().guarantees().peers().get(0));
        WriteWorkload load = startLoad();
        try (load) {
            load.awaitAcknowledged(RATE, TIMEOUT);
            long killedAt = System.nanoTime();
            for (String master : cluster.masters().names()) {
                cluster.master(master).kill9();
            }
            for (String master : cluster.masters().names()) {
                cluster.master(master).awaitExit(TIMEOUT);
            }
            verifyWritesOutlastLease(load, killedAt);

            peer.kill9();
            awaitTrue("a primary that can't reach a peer is fenced", () -> fencedIs("1", primary));
            peer.start();
            awaitTrue("it is writable again when all peers grant a lease", () -> fencedIs("0", primary));
            load.awaitAcknowledged(load.history().ids().size() + RATE, TIMEOUT);

            for (String master : cluster.masters().names()) {
                cluster.master(master).start();
            }
            cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
            for (String master : cluster.masters().names()) {
                awaitCaughtUp(master);
            }
            load.awaitAcknowledged(load.history().ids().size() + RATE, TIMEOUT);
            assertThat(load.history().acks())
                    .allSatisfy(a -> assertThat(a.server()).isEqualTo(primary.address()));
        }
        assertThat(load.findLostWrites(primary)).as("acknowledged writes lost").isEmpty();
        assertNoSwitch();
    }

    /** A fence that finds a commit waiting for its ack leaves read_only off. */
    private static boolean fencedIs(String expected, SqlServer server) {
        try {
            return server.queryAsRoot("SELECT @@global.read_only OR " + MariadbOfflineMode.IS_ON)
                    .equals(expected);
        } catch (SQLException e) {
            // A fence closes all connections, including this one. The caller retries.
            return false;
        }
    }

    @Test
    @Order(6)
    void masterWithFullDiskExitsAndOthersContinue() throws IOException, InterruptedException {
        RootPrivileges.assumeMounts("mount a small tmpfs");
        Path filler = smallDisk.resolve("filler");
        fill(filler);
        ChildProcess master = cluster.master("m2");
        master.awaitExit(TIMEOUT);
        assertThat(master.exitCode()).isEqualTo(1);
        assertDiskErrorLogged(0);
        assertOtherMastersContinue();
        Files.delete(filler);
        master.start();
        awaitCaughtUp("m2");
    }

    @Test
    @Order(7)
    void masterWithReadOnlyDiskFailsToStartAndOthersContinue() throws IOException, InterruptedException {
        RootPrivileges.assumeMounts("mount a small tmpfs");
        int logOffset = Files.readString(workDir.resolve("m2").resolve("log")).length();
        ChildProcess master = cluster.master("m2");
        // A file system cannot be remounted read-only while files are open for writing.
        master.kill9();
        master.awaitExit(TIMEOUT);
        run("mount", "-o", "remount,ro", smallDisk.toString());
        master.start();
        master.awaitExit(TIMEOUT);
        assertThat(master.exitCode()).isEqualTo(1);
        assertDiskErrorLogged(logOffset);
        assertOtherMastersContinue();
        run("mount", "-o", "remount,rw", smallDisk.toString());
        master.start();
        awaitCaughtUp("m2");
    }

    private static void assertDiskErrorLogged(int logOffset) throws IOException {
        String log = Files.readString(workDir.resolve("m2").resolve("log")).substring(logOffset);
        assertThat(log).contains("is full or read-only").contains(smallDisk.toString());
        System.out.println(log.lines()
                .filter(l -> l.contains("is full or read-only"))
                .findFirst()
                .orElseThrow());
    }

    private void assertOtherMastersContinue() throws IOException, InterruptedException {
        pauseAndResume("quorum check with four masters");
        assertThat(cluster.masters().awaitLeader(TIMEOUT)).isNotEqualTo("m2");
        assertNoSwitch();
    }

    private static void pauseAndResume(String reason) throws IOException, InterruptedException {
        hactl("pause", "--fleet", "--reason", reason);
        hactl("resume", "--fleet", "--reason", reason);
    }

    /** Retries, because a command can fail on a busy machine. */
    private static void hactl(String... arguments) throws IOException, InterruptedException {
        Polling.await("hactl " + String.join(" ", arguments) + " succeeds", TIMEOUT)
                .until(() -> HactlRunner.run(cluster, arguments) == 0);
    }

    private static WriteWorkload startLoad() {
        long from = firstId;
        firstId += 1_000_000;
        return WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(8, RATE)
                        .withWarmServers(cluster.servers().addresses())
                        .withFirstId(from)
                        .withHost(cluster.topology().clientHost()));
    }

    private static GroupView group() {
        return cluster.api().await(TestCluster.GROUP, "exists", TIMEOUT, g -> true);
    }

    private static List<SwitchView> switches() {
        return cluster.api().switches(TestCluster.GROUP);
    }

    private void assertNoSwitch() {
        GroupView current = group();
        assertThat(current.epoch()).as("epoch").isEqualTo(before.epoch());
        assertThat(current.primary()).isEqualTo(before.primary());
        assertThat(switches()).as("switches in the audit log").hasSize(switches);
    }

    private interface Condition {
        boolean isMet() throws IOException;
    }

    private static void awaitTrue(String description, Condition condition) throws IOException {
        Polling.await(description, TIMEOUT).pollInterval(Duration.ofMillis(5)).until(condition::isMet);
    }

    private static Predicate<StatusView> afterMillis(long millis) {
        long start = System.nanoTime();
        return s -> System.nanoTime() - start > millis * 1_000_000;
    }

    private static StatusView awaitStatus(String description, Duration timeout, Predicate<StatusView> condition) {
        return Polling.await("the status " + description, timeout)
                .pollInterval(Duration.ofMillis(5))
                .until(cluster.api()::status, status -> status != null && condition.test(status));
    }

    private static String awaitOtherLeader(String oldLeader) {
        return awaitStatus(
                        "names a leader other than " + oldLeader,
                        TIMEOUT,
                        s -> !s.leader().isEmpty() && !s.leader().equals(oldLeader))
                .leader();
    }

    /** Waits until this master has applied everything that the leader had applied at the time of the call. */
    private static void awaitCaughtUp(String master) {
        StatusView leaderStatus =
                awaitStatus("names a leader", TIMEOUT, s -> !s.leader().isEmpty());
        Polling.await(master + " has caught up with " + leaderStatus, TIMEOUT)
                .pollInterval(Duration.ofMillis(5))
                .until(
                        () -> cluster.api().localStatus(cluster.masters().adminAddress(master)),
                        local -> local != null
                                && local.appliedIndex() >= leaderStatus.appliedIndex()
                                && epochs(local).equals(epochs(leaderStatus)));
    }

    private static List<Long> epochs(StatusView status) {
        return status.groups().stream().map(GroupSummary::epoch).toList();
    }

    private static void fill(Path file) throws IOException {
        byte[] block = new byte[4 << 10];
        try (OutputStream out = Files.newOutputStream(file)) {
            while (true) {
                out.write(block);
            }
        } catch (IOException e) {
            assertThat(e).hasMessageContaining("No space");
        }
    }

    private static void run(String... command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException(String.join(" ", command) + ": " + output);
        }
    }
}
