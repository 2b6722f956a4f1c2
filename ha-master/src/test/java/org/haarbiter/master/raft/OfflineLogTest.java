package org.haarbiter.master.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.master.raft.RaftCluster.await;
import static org.haarbiter.master.raft.RaftCluster.proposeAll;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.haarbiter.master.raft.RaftCluster.Member;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OfflineLogTest {
    private static final long GENERATION = 5_000;

    @TempDir
    private Path root;

    private RaftCluster cluster() throws Exception {
        return RaftCluster.of(
                3, root, settings -> settings.withElection(1_500, 1_000).withSnapshots(600, 10));
    }

    private static void startGeneration(Member member, long generation, List<String> words, List<Endpoint> voters)
            throws Exception {
        try (OfflineLog log = new OfflineLog(member.settings)) {
            log.startGeneration(generation, String.join("\n", words).getBytes(UTF_8), voters);
        }
    }

    private static void resetAndStart(Member member) throws Exception {
        try (OfflineLog log = new OfflineLog(member.settings)) {
            assertThat(log.reset()).isNotEmptyDirectory();
        }
        member.start();
    }

    private static List<String> read(Member member) throws Exception {
        List<String> words = new ArrayList<>();
        try (OfflineLog log = new OfflineLog(member.settings)) {
            log.read(new OfflineLog.Reader() {
                @Override
                public void snapshot(byte[] state) {
                    words.addAll(new String(state, UTF_8).lines().toList());
                }

                @Override
                public void entry(long index, byte[] entry) {
                    words.add(new String(entry, UTF_8));
                }
            });
        }
        return words;
    }

    private static void awaitSuperseded(Member member) {
        await(member.address() + " stops", () -> member.state.fault.get() != null);
        assertThat(member.state.fault.get()).contains("is superseded", "ha-master reset");
        member.stop();
        assertThatThrownBy(() -> DataDirectory.open(member.settings)).hasMessageContaining("is superseded");
    }

    @Test
    void aSurvivorKeepsItsWholeLogAndTheOldMajorityStopsWhenItReturns() throws Exception {
        try (RaftCluster cluster = cluster()) {
            Member survivor = cluster.get(2);
            for (int i = 0; i < 3; i++) {
                cluster.get(i).start();
            }
            List<String> words = new ArrayList<>(proposeAll(cluster.awaitLeader(), "early", 12));
            await("a snapshot", () -> survivor.state.snapshotsSaved.get() > 0);
            words.addAll(proposeAll(cluster.awaitLeader(), "late", 3));
            cluster.awaitAllHave(words);
            assertThatThrownBy(() -> new OfflineLog(survivor.settings))
                    .hasMessageContaining("in use by another process");
            survivor.stop();
            try (OfflineLog log = new OfflineLog(survivor.settings)) {
                assertThat(log.runningWithLog(
                                List.of(cluster.get(0).address(), cluster.get(1).address())))
                        .hasSize(2);
            }
            cluster.running().forEach(Member::stop);

            assertThat(read(survivor)).isEqualTo(words);
            startGeneration(survivor, GENERATION, words, List.of(survivor.address()));
            survivor.start();
            assertThat(cluster.awaitLeader().state.leadingTerm()).isGreaterThan(GENERATION);
            assertThat(survivor.propose("recovered").get(30, TimeUnit.SECONDS)).isGreaterThan(GENERATION);
            words.add("recovered");

            cluster.get(0).start();
            cluster.get(1).start();
            awaitSuperseded(cluster.get(0));
            awaitSuperseded(cluster.get(1));

            resetAndStart(cluster.get(0));
            survivor.node().addMember(cluster.get(0).address()).get(30, TimeUnit.SECONDS);
            cluster.awaitAllHave(words);
            cluster.running().forEach(Member::stop);
            cluster.get(0).start();
            survivor.start();
            words.addAll(proposeAll(cluster.awaitLeader(), "restarted", 1));
            cluster.awaitAllHave(words);
        }
    }

    @Test
    void ofMastersRestoredFromDifferentBackupsTheLastWins() throws Exception {
        try (RaftCluster cluster = cluster()) {
            List<Endpoint> all = cluster.get(0).settings.initialMembers();
            startGeneration(cluster.get(0), GENERATION, List.of("first"), all);
            startGeneration(cluster.get(1), GENERATION + 1, List.of("second"), all);
            cluster.get(0).start();
            cluster.get(1).start();
            awaitSuperseded(cluster.get(0));
            assertThat(cluster.get(0).state.words()).containsExactly("first");

            resetAndStart(cluster.get(0));
            cluster.get(2).start();
            proposeAll(cluster.awaitLeader(), "new", 1);
            cluster.awaitAllHave(List.of("second", "new0"));
        }
    }

    @Test
    void aMasterWithTheLogOfAnotherGenerationIsNotAdded() throws Exception {
        try (RaftCluster cluster = cluster()) {
            Member old = cluster.joining();
            Member recovered = cluster.get(0);
            startGeneration(old, GENERATION, List.of("old"), List.of(old.address()));
            startGeneration(recovered, GENERATION + 1, List.of("new"), List.of(recovered.address()));
            recovered.start();
            cluster.awaitLeader();
            old.start();
            assertThatThrownBy(() -> recovered.node().addMember(old.address()).get(30, TimeUnit.SECONDS))
                    .hasMessageContaining("has the log of generation " + GENERATION);
            assertThat(old.state.words()).containsExactly("old");
        }
    }

    @Test
    void generationsAreUniqueAndAboveAllThatIsKnownEvenIfTheClockIsWrong() throws Exception {
        long now = Instant.parse("2030-01-01T00:00:00Z").toEpochMilli();
        TreeSet<Long> chosen = new TreeSet<>();
        try (RaftCluster cluster = cluster()) {
            for (int i = 0; i < 3; i++) {
                List<Endpoint> all = cluster.get(i).settings.initialMembers();
                try (OfflineLog log = new OfflineLog(cluster.get(i).settings)) {
                    long generation = log.nextGeneration(7, all, now);
                    chosen.add(generation);
                    assertThat(log.nextGeneration(7, all, now + 60_000)).isGreaterThan(generation + 200);
                    assertThat(log.nextGeneration(generation, all, 0)).isGreaterThan(generation);
                }
            }
        }
        assertThat(chosen).hasSize(3);
    }

    @Test
    void anEmptyDirectoryCannotBeRecovered() throws Exception {
        try (RaftCluster cluster = cluster()) {
            assertThatThrownBy(() -> read(cluster.get(0))).hasMessageContaining("holds no log of cluster test");
            assertThat(Files.exists(cluster.get(0).settings.dataDirectory().resolve("identity")))
                    .isFalse();
        }
    }
}
