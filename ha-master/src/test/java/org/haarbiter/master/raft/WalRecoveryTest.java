package org.haarbiter.master.raft;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.master.raft.RaftCluster.await;
import static org.haarbiter.master.raft.RaftCluster.proposeAll;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.raft.RaftCluster.Member;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Damages the files of real nodes, and starts the nodes again. */
@Tag("ci")
class WalRecoveryTest {
    private static final int PAGE = 4096;

    /** A record that adds a table file has two keys and a unique ID, so it is longer than any other in a manifest. */
    private static final int MIN_TABLE_RECORD_BYTES = 70;

    /** What happens to a file from the offset of a write on. */
    enum Damage {
        ZEROED,
        END_OVERWRITTEN,
        OVERWRITTEN,
        FIRST_PAGE_MISSING,
        CUT_SHORT,
        MISSING;

        void apply(Path file, int offset) throws IOException {
            byte[] bytes = Files.readAllBytes(file);
            int middle = (offset + bytes.length) / 2;
            switch (this) {
                case ZEROED -> Arrays.fill(bytes, middle, bytes.length, (byte) 0);
                case END_OVERWRITTEN -> System.arraycopy(garbage(10), 0, bytes, bytes.length - 10, 10);
                case OVERWRITTEN ->
                    System.arraycopy(garbage(bytes.length), offset, bytes, offset, bytes.length - offset);
                case FIRST_PAGE_MISSING -> Arrays.fill(bytes, offset, Math.min(middle, offset + PAGE), (byte) 0);
                case CUT_SHORT -> bytes = Arrays.copyOf(bytes, middle);
                case MISSING -> bytes = Arrays.copyOf(bytes, offset);
            }
            Files.write(file, bytes);
        }
    }

    @TempDir
    Path root;

    private final List<String> values = new ArrayList<>();

    @SuppressWarnings("NullAway.Init") // each test starts a cluster of its own size
    private RaftCluster cluster;

    @AfterEach
    void stop() {
        cluster.close();
    }

    private Member start(int size) throws Exception {
        cluster = RaftCluster.startNew(size, root, settings -> settings.withElection(900, 500));
        commit("first");
        return cluster.awaitLeader();
    }

    private void commit(String value) throws Exception {
        values.addAll(proposeAll(cluster.awaitLeader(), value, 1));
        cluster.awaitReplicated(values);
    }

    private static byte[] garbage(int length) {
        byte[] bytes = new byte[length];
        new Random(1).nextBytes(bytes);
        return bytes;
    }

    private static List<Path> files(Member member, String pattern) throws IOException {
        try (Stream<Path> files = Files.list(member.settings.dataDirectory().resolve("log"))) {
            return files.filter(file -> file.toFile().getName().matches(pattern))
                    .sorted()
                    .toList();
        }
    }

    private static Path wal(Member member) throws IOException {
        return files(member, ".*\\.log").get(0);
    }

    private static Path lastEntry(Member member) {
        return member.settings.dataDirectory().resolve("last-entry");
    }

    private void assertNoLeaderIsElected() {
        long startNanos = System.nanoTime();
        await("several election timeouts have passed", () -> {
            assertThat(cluster.running()).allMatch(member -> member.node().leader() == null);
            return System.nanoTime() - startNanos > TimeUnit.SECONDS.toNanos(3);
        });
    }

    /** The power fails during a write that spans blocks, so the record of the last entry is also torn, or not begun. */
    @ParameterizedTest
    @EnumSource
    void discardsAWriteThatWasNeverAcknowledged(Damage damage) throws Exception {
        Member member = start(1);
        member.stop();
        member.start();
        cluster.awaitLeader();
        int offset = (int) Files.size(wal(member));
        await("the last entry is recorded", () -> recordedTerm(member) == member.state.leadingTerm());
        byte[] recorded = Files.readAllBytes(lastEntry(member));
        proposeAll(member, "x".repeat(90_000), 1);
        member.stop();
        damage.apply(wal(member), offset);
        byte[] written = Files.readAllBytes(lastEntry(member));
        System.arraycopy(garbage(PAGE), 0, recorded, Arrays.mismatch(recorded, written) / PAGE * PAGE, PAGE);
        Files.write(lastEntry(member), recorded);

        member.start();

        commit("after");
    }

    private static long recordedTerm(Member member) {
        try (LastEntryFile file = new LastEntryFile(lastEntry(member))) {
            return file.entry().getTerm();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @ParameterizedTest
    @EnumSource
    void soleVoterThatLostAnEntryStartsOnlyAfterRecovery(Damage damage) throws Exception {
        Member member = start(1);
        int offset = (int) Files.size(wal(member));
        proposeAll(member, "x".repeat(300), 1);
        member.stop();
        damage.apply(wal(member), offset);
        Path wal = wal(member);
        byte[] damaged = Files.readAllBytes(wal);
        try (OfflineLog log = new OfflineLog(member.settings)) {
            OfflineLog.LastEntry end = log.read(new OfflineLog.Reader() {
                @Override
                public void onSnapshot(byte[] state) {}

                @Override
                public void onEntry(long index, byte[] entry) {}
            });
            assertThat(log.describeLoss(end)).contains("has lost entries");
        }
        assertThat(wal).hasBinaryContent(damaged);

        for (int attempt = 0; attempt < 2; attempt++) {
            assertThatThrownBy(member::start).hasMessageContainingAll("has lost entries", "ha-master recover");
        }

        try (OfflineLog log = new OfflineLog(member.settings)) {
            log.startGeneration(100, String.join("\n", values).getBytes(UTF_8), List.of(member.address()));
        }
        member.start();
        commit("after");
    }

    @Test
    void garbageAfterEveryFileOfEveryMasterLosesNothing() throws Exception {
        start(3);
        for (int i = 0; i < 5; i++) {
            commit("x".repeat(600_000));
        }
        List<Member> members = cluster.running();
        members.forEach(Member::kill);
        for (Member member : members) {
            assertThat(files(member, ".*\\.log")).hasSizeGreaterThan(1);
            for (Path file : files(member, ".*\\.log|MANIFEST.*")) {
                Files.write(file, garbage(PAGE), StandardOpenOption.APPEND);
            }
            member.start();
        }

        commit("after");
    }

    @Test
    void damagedMajorityWaitsForTheMasterThatHasTheEntry() throws Exception {
        start(3);
        commit("x".repeat(300));
        cluster.running().forEach(Member::kill);
        for (Member member : List.of(cluster.get(0), cluster.get(1))) {
            Damage.CUT_SHORT.apply(wal(member), (int) Files.size(wal(member)) - 100);
            member.start();
        }
        assertNoLeaderIsElected();
        assertThat(cluster.get(0).node().logProblem())
                .extracting(Problem::code)
                .isEqualTo(ProblemCode.MASTER_LOG_DAMAGED);

        cluster.get(2).start();
        cluster.awaitReplicated(values);

        cluster.get(2).kill();
        commit("after");
    }

    @Test
    void damagedMasterAndLaggingMasterElectNeitherOfThem() throws Exception {
        Member leader = start(3);
        Member lagging = cluster.follower();
        lagging.kill();
        Member damaged = cluster.follower();
        int offset = (int) Files.size(wal(damaged));
        commit("on two masters");
        leader.kill();
        damaged.kill();
        Damage.OVERWRITTEN.apply(wal(damaged), offset);

        damaged.start();
        lagging.start();
        assertNoLeaderIsElected();

        leader.start();
        cluster.awaitReplicated(values);
    }

    /** The second master's log falls back to the first as the only voter, and the first one's to both of them. */
    @Test
    void mastersThatLostMembershipChangesElectTheMasterThatWasAdded() throws Exception {
        Member first = start(1);
        Member second = cluster.newJoiningMember();
        second.start();
        first.node().addMember(second.address()).get(30, TimeUnit.SECONDS);
        commit("two masters");
        int offset = (int) Files.size(wal(first));
        Member leader = cluster.awaitLeader();
        Member third = cluster.newJoiningMember();
        third.start();
        leader.node().addMember(third.address()).get(30, TimeUnit.SECONDS);
        commit("three masters");
        cluster.running().forEach(Member::kill);
        Damage.OVERWRITTEN.apply(wal(first), offset);
        Damage.OVERWRITTEN.apply(
                wal(second),
                Files.readString(wal(second), ISO_8859_1)
                        .indexOf(second.address().toString()));

        for (Member member : List.of(first, second, third)) {
            member.start();
        }

        commit("after");
    }

    @Test
    void followerFetchesWhatFollowsDamageInTheMiddleOfItsLog() throws Exception {
        start(3);
        Member follower = cluster.follower();
        int offset = (int) Files.size(wal(follower));
        commit("damaged");
        commit("intact");
        follower.kill();
        byte[] bytes = Files.readAllBytes(wal(follower));
        bytes[offset + 20] ^= 1;
        Files.write(wal(follower), bytes);

        follower.start();

        cluster.awaitReplicated(values);
    }

    @Test
    void gapBeforeALaterFilePreventsStart() throws Exception {
        Member member = start(1);
        for (int i = 0; i < 6; i++) {
            commit("x".repeat(600_000));
        }
        member.stop();
        Damage.END_OVERWRITTEN.apply(wal(member), 0);
        byte[] damaged = Files.readAllBytes(wal(member));

        assertThatThrownBy(member::start).hasMessageContainingAll("later entries follow", "ha-master restore");
        assertThat(wal(member)).hasBinaryContent(damaged);
    }

    @Test
    void olderFileThatIsCutBetweenTwoRecordsPreventsStart() throws Exception {
        Member member = start(1);
        int offset = (int) Files.size(wal(member));
        commit("lost");
        member.stop();
        Path older = wal(member);
        byte[] bytes = Files.readAllBytes(older);
        List<Path> manifest = files(member, "MANIFEST.*|CURRENT");
        List<byte[]> contents = new ArrayList<>();
        for (Path file : manifest) {
            contents.add(Files.readAllBytes(file));
        }
        member.start();
        commit("later");
        member.stop();
        for (int i = 0; i < manifest.size(); i++) {
            Files.write(manifest.get(i), contents.get(i));
        }
        Files.write(older, Arrays.copyOf(bytes, offset));

        assertThatThrownBy(member::start).hasMessageContainingAll("is missing or damaged", "ha-master restore");
    }

    /** A restart moves the entries to one table file for each column family, and then deletes their write-ahead log. */
    @ParameterizedTest
    @CsvSource({"OVERWRITTEN, 1", "OVERWRITTEN, 2", "CUT_SHORT, 2", "ZEROED, 2"})
    void manifestIsCutOnlyIfTheSourcesOfItsTablesStillExist(Damage damage, int lostTables) throws Exception {
        Member member = start(1);
        member.stop();
        Path source = wal(member);
        byte[] sourceBytes = Files.readAllBytes(source);
        member.start();
        commit("later");
        member.stop();
        List<Path> tables = files(member, ".*\\.sst");
        Path manifest = files(member, "MANIFEST.*").get(0);
        List<Integer> records = tableRecords(manifest);
        assertThat(records).hasSize(2 * tables.size());
        int offset = records.get(records.size() - 2 * lostTables);
        int end = records.get(records.size() - 2 * lostTables + 1);
        Files.write(manifest, Arrays.copyOf(Files.readAllBytes(manifest), end));
        damage.apply(manifest, offset);
        byte[] damaged = Files.readAllBytes(manifest);

        assertThatThrownBy(member::start).hasMessageContainingAll("MANIFEST", ".sst would be lost");
        assertThat(manifest).hasBinaryContent(damaged);
        assertThat(tables).allMatch(Files::exists);

        // After the first table's record, RocksDB ignores the old write-ahead log.
        if (lostTables == tables.size()) {
            Files.write(source, sourceBytes);
            Files.write(source.resolveSibling("000900.sst"), garbage(PAGE));
            member.start();
            commit("after");
        }
    }

    /** The start and the end of each record that adds a table file. */
    private static List<Integer> tableRecords(Path manifest) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(manifest)).order(ByteOrder.LITTLE_ENDIAN);
        List<Integer> offsets = new ArrayList<>();
        for (int start = 0, end; start < bytes.limit(); start = end) {
            end = start + 7 + bytes.getShort(start + 4);
            if (end - start > MIN_TABLE_RECORD_BYTES) {
                offsets.addAll(List.of(start, end));
            }
        }
        return offsets;
    }
}
