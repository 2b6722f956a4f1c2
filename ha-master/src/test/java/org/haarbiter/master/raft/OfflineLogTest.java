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
import org.haarbiter.common.model.HostPort;
import org.haarbiter.master.raft.RaftCluster.Member;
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

    private static void startGeneration(Member member, long generation, List<String> values, List<HostPort> voters)
            throws Exception {
        try (OfflineLog log = new OfflineLog(member.settings)) {
            log.startGeneration(generation, String.join("\n", values).getBytes(UTF_8), voters);
        }
    }

    private static void resetAndStart(Member member) throws Exception {
        try (OfflineLog log = new OfflineLog(member.settings)) {
            assertThat(log.reset()).isNotEmptyDirectory();
        }
        member.start();
    }

    private static List<String> read(Member member) throws Exception {
        List<String> values = new ArrayList<>();
        try (OfflineLog log = new OfflineLog(member.settings)) {
            log.read(new OfflineLog.Reader() {
                @Override
                public void onSnapshot(byte[] state) {
                    values.addAll(new String(state, UTF_8).lines().toList());
                }

                @Override
                public void onEntry(long index, byte[] entry) {
                    values.add(new String(entry, UTF_8));
                }
            });
        }
        return values;
    }

    private static void awaitSuperseded(Member member) {
        await(member.address() + " stops", () -> member.state.fatalError.get() != null);
        assertThat(member.state.fatalError.get()).contains("is superseded", "ha-master reset");
        member.stop();
        assertThatThrownBy(() -> RaftDataDirectory.open(member.settings)).hasMessageContaining("is superseded");
    }

    @Test
    void recoveredSurvivorKeepsLogAndSupersedesOldMajority() throws Exception {
        try (RaftCluster cluster = cluster()) {
            Member survivor = cluster.get(2);
            for (int i = 0; i < 3; i++) {
                cluster.get(i).start();
            }
            List<String> values = new ArrayList<>(proposeAll(cluster.awaitLeader(), "early", 12));
            await("a snapshot", () -> survivor.state.snapshotsSaved.get() > 0);
            values.addAll(proposeAll(cluster.awaitLeader(), "late", 3));
            cluster.awaitReplicated(values);
            assertThatThrownBy(() -> new OfflineLog(survivor.settings))
                    .hasMessageContaining("in use by another process");
            survivor.stop();
            try (OfflineLog log = new OfflineLog(survivor.settings)) {
                assertThat(log.runningWithLog(
                                List.of(cluster.get(0).address(), cluster.get(1).address())))
                        .hasSize(2);
            }
            cluster.running().forEach(Member::stop);

            assertThat(read(survivor)).isEqualTo(values);
            startGeneration(survivor, GENERATION, values, List.of(survivor.address()));
            survivor.start();
            assertThat(cluster.awaitLeader().state.leadingTerm()).isGreaterThan(GENERATION);
            assertThat(survivor.propose("recovered").get(30, TimeUnit.SECONDS)).isGreaterThan(GENERATION);
            values.add("recovered");

            cluster.get(0).start();
            cluster.get(1).start();
            awaitSuperseded(cluster.get(0));
            awaitSuperseded(cluster.get(1));

            resetAndStart(cluster.get(0));
            survivor.node().addMember(cluster.get(0).address()).get(30, TimeUnit.SECONDS);
            cluster.awaitReplicated(values);
            cluster.running().forEach(Member::stop);
            cluster.get(0).start();
            survivor.start();
            values.addAll(proposeAll(cluster.awaitLeader(), "restarted", 1));
            cluster.awaitReplicated(values);
        }
    }

    @Test
    void latestRestoredGenerationWins() throws Exception {
        try (RaftCluster cluster = cluster()) {
            List<HostPort> voters = cluster.get(0).settings.initialMembers();
            startGeneration(cluster.get(0), GENERATION, List.of("first"), voters);
            startGeneration(cluster.get(1), GENERATION + 1, List.of("second"), voters);
            cluster.get(0).start();
            cluster.get(1).start();
            awaitSuperseded(cluster.get(0));
            assertThat(cluster.get(0).state.values()).containsExactly("first");

            resetAndStart(cluster.get(0));
            cluster.get(2).start();
            proposeAll(cluster.awaitLeader(), "new", 1);
            cluster.awaitReplicated(List.of("second", "new0"));
        }
    }

    @Test
    void rejectsAddingMasterOfOtherGeneration() throws Exception {
        try (RaftCluster cluster = cluster()) {
            Member old = cluster.newJoiningMember();
            Member recovered = cluster.get(0);
            startGeneration(old, GENERATION, List.of("old"), List.of(old.address()));
            startGeneration(recovered, GENERATION + 1, List.of("new"), List.of(recovered.address()));
            recovered.start();
            cluster.awaitLeader();
            old.start();
            assertThatThrownBy(() -> recovered.node().addMember(old.address()).get(30, TimeUnit.SECONDS))
                    .hasMessageContaining("has the log of generation " + GENERATION);
            assertThat(old.state.values()).containsExactly("old");
        }
    }

    @Test
    void generationsAreUniqueAndIncreasingDespiteWrongClock() throws Exception {
        long now = Instant.parse("2030-01-01T00:00:00Z").toEpochMilli();
        TreeSet<Long> chosen = new TreeSet<>();
        try (RaftCluster cluster = cluster()) {
            for (int i = 0; i < 3; i++) {
                List<HostPort> voters = cluster.get(i).settings.initialMembers();
                try (OfflineLog log = new OfflineLog(cluster.get(i).settings)) {
                    long generation = log.nextGeneration(7, voters, now);
                    chosen.add(generation);
                    assertThat(log.nextGeneration(7, voters, now + 60_000)).isGreaterThan(generation + 200);
                    assertThat(log.nextGeneration(generation, voters, 0)).isGreaterThan(generation);
                }
            }
        }
        assertThat(chosen).hasSize(3);
    }

    @Test
    void rejectsRecoveryOfEmptyDirectory() throws Exception {
        try (RaftCluster cluster = cluster()) {
            assertThatThrownBy(() -> read(cluster.get(0))).hasMessageContaining("holds no log of cluster test");
            assertThat(Files.exists(cluster.get(0).settings.dataDirectory().resolve("identity")))
                    .isFalse();
        }
    }
}
