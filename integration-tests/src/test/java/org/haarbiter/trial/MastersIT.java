package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.admin.SwitchView;
import org.haarbiter.lab.Privileges;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteHistory;
import org.haarbiter.lab.WriteLoad;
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
 * Masters are killed, frozen and robbed of their disk beside a real group that takes writes: the group never
 * switches on their account, and switches when it must. One arena for all; the last two tests need root, to mount a small tmpfs.
 */
@Tag("servers")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class MastersIT {
    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final int RATE = 200;
    private static final int MEMBERS = 3;
    private static final int MASTERS = 5;
    private static final int SNAPSHOT_ENTRIES = 10;

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("masters");

    private static Arena arena;
    private static Path work;
    private static Path smallDisk;
    private static long firstId = 1;

    /** The group as the test found it, and its switches on record by then. */
    private GroupView before;

    private int switches;

    @BeforeAll
    static void openTheArena() throws IOException, SQLException, InterruptedException {
        work = RESOURCES.work();
        // m2's log lies on a disk of its own from the start; it is filled, and made read-only, in the last tests.
        smallDisk = Files.createDirectories(work.resolve("m2").resolve("raft"));
        if (Privileges.canMount()) {
            run("mount", "-t", "tmpfs", "-o", "size=60m", "tmpfs", smallDisk.toString());
            RESOURCES.add(() -> run("umount", "-l", smallDisk.toString()));
        }
        arena = RESOURCES.add(Arena.open(new ArenaPlan(
                ArenaPlan.Engine.MARIADB,
                MEMBERS,
                work,
                false,
                MASTERS,
                ArenaPlan.PATIENT,
                "lossless",
                "snapshot-every-entries: " + SNAPSHOT_ENTRIES + "\n")));
    }

    @BeforeEach
    void everythingIsWell(TestInfo test) throws IOException {
        System.out.println(test.getDisplayName());
        arena.makeWhole(LIMIT);
        before = group();
        switches = switches().size();
    }

    @Test
    @Order(1)
    void aKilledLeaderIsReplacedWithoutASwitchAndCatchesUp() throws IOException, SQLException {
        kill(List.of(arena.awaitLeader(LIMIT)));
    }

    @Test
    @Order(2)
    void aMinorityWithTheLeaderInItIsKilledAndComesBack() throws IOException, SQLException {
        String leader = arena.awaitLeader(LIMIT);
        kill(List.of(leader, follower(leader)));
    }

    /** At once; under writes, which mustn't notice. */
    private void kill(List<String> masters) throws IOException, SQLException {
        SqlServer primary = arena.awaitSteady(LIMIT);
        String leader = arena.awaitLeader(LIMIT);
        WriteLoad load = load();
        try (load) {
            load.awaitAcknowledged(RATE, LIMIT);
            long killed = System.nanoTime();
            masters.forEach(m -> arena.master(m).kill9());
            String next = awaitOtherLeader(leader);
            System.out.printf(
                    "%s killed, %s leads as the admin API says after %.0f ms%n",
                    masters, next, (System.nanoTime() - killed) / 1e6);
            WriteHistory after = writesGoOnForMoreThanALease(load, killed);
            assertThat(after.acknowledgements())
                    .allSatisfy(a -> assertThat(a.server()).isEqualTo(primary.address()));
            for (String master : masters) {
                arena.master(master).start();
                awaitCaughtUp(master);
            }
        }
        assertThat(load.verify(primary)).as("acknowledged writes lost").isEmpty();
        assertNoSwitch();
    }

    /** Whoever would have fenced itself for the lack of a leader has done so by then. */
    private static WriteHistory writesGoOnForMoreThanALease(WriteLoad load, long sinceNanos) {
        load.awaitAcknowledged(
                load.history().ids().size() + RATE * (ArenaPlan.PATIENT_LEASE_MILLIS / 1_000 + 1), LIMIT);
        WriteHistory since = load.history().between(sinceNanos, System.nanoTime());
        System.out.printf("longest silence %.0f ms%n", since.longestSilenceMillis());
        assertThat(since.longestSilenceMillis())
                .as("ms without an acknowledged write")
                .isLessThan(ArenaPlan.PATIENT_LEASE_MILLIS);
        return since;
    }

    private static String follower(String leader) {
        return arena.masterNames().stream()
                .filter(m -> !m.equals(leader))
                .findFirst()
                .orElseThrow();
    }

    @Test
    @Order(3)
    void aFrozenFollowerHarmsNothingWhenItWakes() throws IOException {
        String follower = follower(arena.awaitLeader(LIMIT));
        arena.master(follower).freeze();
        // Longer than several election timeouts, so that it wakes with all its timers past.
        awaitStatus("is 3 s older", LIMIT, olderBy(3_000));
        arena.master(follower).thaw();
        awaitCaughtUp(follower);
        assertNoSwitch();
    }

    @Test
    @Order(4)
    @Tag("gate")
    void theLeaderAndThePrimaryDieTogether() throws IOException, SQLException {
        SqlServer old = arena.awaitSteady(LIMIT);
        String leader = arena.awaitLeader(LIMIT);
        WriteLoad load = load();
        SqlServer fresh;
        try (load) {
            load.awaitAcknowledged(RATE, LIMIT);
            long struck = System.nanoTime();
            arena.master(leader).kill9();
            old.kill9();
            WriteHistory.Outage outage = load.awaitOutageEnd(struck, old.address(), LIMIT);
            System.out.printf("both killed: outage %.0f ms%n", outage.silenceMillis());
            load.awaitAcknowledged(load.history().ids().size() + RATE, LIMIT);
            fresh = arena.group().at(outage.newServer());
        }
        arena.api().awaitPublished(Arena.GROUP, LIMIT);
        assertThat(load.verify(fresh)).as("acknowledged writes lost").isEmpty();
        assertThat(load.history().provenTwoWritersMillis()).isZero();
        GroupView group = group();
        assertThat(group.epoch()).isGreaterThan(before.epoch());
        assertThat(group.primary()).isEqualTo(fresh.name()).isNotEqualTo(old.name());
        assertThat(group.members().stream().filter(m -> m.writes().writable())).hasSize(1);
        arena.master(leader).start();
        awaitCaughtUp(leader);
        old.restart();
        old.awaitReady(LIMIT);
    }

    @Test
    @Order(5)
    void writesGoOnWithoutAnyMasterWhileThePeersCanBeAsked() throws IOException, SQLException {
        SqlServer primary = arena.awaitSteady(LIMIT);
        awaitTrue(
                "the primary has its list of peers",
                () -> group().promise().peers().size() == MEMBERS - 1);
        ServerProcess peer = arena.agent(group().promise().peers().get(0));
        WriteLoad load = load();
        try (load) {
            load.awaitAcknowledged(RATE, LIMIT);
            long killed = System.nanoTime();
            for (String master : arena.masterNames()) {
                arena.master(master).kill9();
            }
            for (String master : arena.masterNames()) {
                arena.master(master).awaitEnd(LIMIT);
            }
            writesGoOnForMoreThanALease(load, killed);

            peer.kill9();
            awaitTrue("a primary that can't ask a peer is fenced", () -> readOnlyIs("1", primary));
            peer.start();
            awaitTrue("it opens again when all its peers permit it", () -> readOnlyIs("0", primary));
            load.awaitAcknowledged(load.history().ids().size() + RATE, LIMIT);

            for (String master : arena.masterNames()) {
                arena.master(master).start();
            }
            arena.api().awaitWhole(Arena.GROUP, MEMBERS, LIMIT);
            for (String master : arena.masterNames()) {
                awaitCaughtUp(master);
            }
            load.awaitAcknowledged(load.history().ids().size() + RATE, LIMIT);
            assertThat(load.history().acknowledgements())
                    .allSatisfy(a -> assertThat(a.server()).isEqualTo(primary.address()));
        }
        assertThat(load.verify(primary)).as("acknowledged writes lost").isEmpty();
        assertNoSwitch();
    }

    private static boolean readOnlyIs(String wanted, SqlServer server) {
        try {
            return server.askRoot("SELECT @@global.read_only").equals(wanted);
        } catch (SQLException e) {
            // A fence ends all connections, this one as well: asked again.
            return false;
        }
    }

    @Test
    @Order(6)
    void aMasterWhoseDiskIsFullStopsAndTheOthersGoOn() throws IOException, InterruptedException {
        Privileges.assumeMounts("mount a small tmpfs");
        Path filler = smallDisk.resolve("filler");
        fill(filler);
        ServerProcess full = arena.master("m2");
        full.awaitEnd(LIMIT);
        assertThat(full.exitCode()).isEqualTo(1);
        assertThatItSaysWhy(0);
        assertTheOthersGoOn();
        Files.delete(filler);
        full.start();
        awaitCaughtUp("m2");
    }

    @Test
    @Order(7)
    void aMasterWhoseDiskHasBecomeReadOnlyDoesNotStartAndTheOthersGoOn() throws IOException, InterruptedException {
        Privileges.assumeMounts("mount a small tmpfs");
        int said = Files.readString(work.resolve("m2").resolve("log")).length();
        ServerProcess robbed = arena.master("m2");
        // A disk with files that are open for writing can't be remounted.
        robbed.kill9();
        robbed.awaitEnd(LIMIT);
        run("mount", "-o", "remount,ro", smallDisk.toString());
        robbed.start();
        robbed.awaitEnd(LIMIT);
        assertThat(robbed.exitCode()).isEqualTo(1);
        assertThatItSaysWhy(said);
        assertTheOthersGoOn();
        run("mount", "-o", "remount,rw", smallDisk.toString());
        robbed.start();
        awaitCaughtUp("m2");
    }

    private static void assertThatItSaysWhy(int from) throws IOException {
        String log = Files.readString(work.resolve("m2").resolve("log")).substring(from);
        assertThat(log).contains("is full or read-only").contains(smallDisk.toString());
        System.out.println(log.lines()
                .filter(l -> l.contains("is full or read-only"))
                .findFirst()
                .orElseThrow());
    }

    private void assertTheOthersGoOn() throws IOException, InterruptedException {
        pauseAndResume("four masters still decide");
        assertThat(arena.awaitLeader(LIMIT)).isNotEqualTo("m2");
        assertNoSwitch();
    }

    private static void pauseAndResume(String reason) throws IOException, InterruptedException {
        hactl("pause", "--fleet", "--reason", reason);
        hactl("resume", "--fleet", "--reason", reason);
    }

    /** On a busy machine Raft may give a change up after a second or two, and whoever wants it asks again. */
    private static void hactl(String... arguments) throws IOException, InterruptedException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (Hactl.run(arena, arguments) != 0) {
            assertThat(System.nanoTime())
                    .as("hactl " + String.join(" ", arguments))
                    .isLessThan(end);
        }
    }

    private static WriteLoad load() {
        long from = firstId;
        firstId += 1_000_000;
        return WriteLoad.start(
                arena.byName(),
                WriteLoad.Behaviour.of(8, RATE)
                        .warming(arena.addresses())
                        .startingAt(from)
                        .on(arena.clients()));
    }

    private static GroupView group() {
        return arena.api().await(Arena.GROUP, "is known", LIMIT, g -> true);
    }

    private static List<SwitchView> switches() {
        return arena.api().switches(Arena.GROUP);
    }

    private void assertNoSwitch() {
        GroupView now = group();
        assertThat(now.epoch()).as("epoch").isEqualTo(before.epoch());
        assertThat(now.primary()).isEqualTo(before.primary());
        assertThat(switches()).as("switches on record").hasSize(switches);
    }

    private interface Condition {
        boolean holds() throws IOException;
    }

    private static void awaitTrue(String what, Condition condition) throws IOException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!condition.holds()) {
            if (System.nanoTime() - end > 0) {
                throw new IllegalStateException("waited " + LIMIT.toSeconds() + " s until " + what);
            }
            LockSupport.parkNanos(5_000_000);
        }
    }

    private static Predicate<StatusView> olderBy(long millis) {
        long start = System.nanoTime();
        return s -> System.nanoTime() - start > millis * 1_000_000;
    }

    private static StatusView awaitStatus(String what, Duration limit, Predicate<StatusView> condition) {
        long end = System.nanoTime() + limit.toNanos();
        StatusView status = arena.api().status();
        while (status == null || !condition.test(status)) {
            if (System.nanoTime() - end > 0) {
                throw new IllegalStateException("waited until the status " + what + "; last: " + status);
            }
            LockSupport.parkNanos(5_000_000);
            status = arena.api().status();
        }
        return status;
    }

    private static String awaitOtherLeader(String former) {
        return awaitStatus(
                        "names another leader than " + former,
                        LIMIT,
                        s -> !s.leader().isEmpty() && !s.leader().equals(former))
                .leader();
    }

    /** Until this master has applied as much as the leader had when it was asked. */
    private static void awaitCaughtUp(String master) {
        StatusView leading =
                awaitStatus("names a leader", LIMIT, s -> !s.leader().isEmpty());
        long end = System.nanoTime() + LIMIT.toNanos();
        StatusView own = arena.api().ownStatus(arena.admin(master));
        while (own == null
                || own.appliedIndex() < leading.appliedIndex()
                || !epochs(own).equals(epochs(leading))) {
            if (System.nanoTime() - end > 0) {
                throw new IllegalStateException(
                        master + " hasn't caught up; the leader had " + leading + ", it has " + own);
            }
            LockSupport.parkNanos(5_000_000);
            own = arena.api().ownStatus(arena.admin(master));
        }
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
        } catch (IOException full) {
            assertThat(full).hasMessageContaining("No space");
        }
    }

    private static void run(String... command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException(String.join(" ", command) + ": " + said);
        }
    }
}
