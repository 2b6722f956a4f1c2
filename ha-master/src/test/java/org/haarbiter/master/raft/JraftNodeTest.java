package org.haarbiter.master.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.master.raft.RaftCluster.TIMEOUT;
import static org.haarbiter.master.raft.RaftCluster.await;
import static org.haarbiter.master.raft.RaftCluster.proposeAll;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.master.raft.RaftCluster.Member;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests real Raft nodes in one process. */
@Tag("ci")
class JraftNodeTest {
    @TempDir
    Path root;

    private static void awaitDone(CompletableFuture<?> future) throws Exception {
        future.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }

    private static void assertNotLeader(CompletableFuture<?> future) {
        assertThatThrownBy(() -> awaitDone(future))
                .isInstanceOf(ExecutionException.class)
                .hasCauseInstanceOf(NotLeaderException.class);
    }

    @Test
    void allNodesApplyEntriesInSameOrder() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            Member leader = cluster.awaitLeader();
            List<String> values = proposeAll(leader, "word-", 300);
            cluster.awaitReplicated(values);
            assertThat(leader.node().members()).hasSize(3).contains(leader.address());
        }
    }

    @Test
    void twoOfThreeNodesElectLeader() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            cluster.awaitReplicated(proposeAll(cluster.awaitLeader(), "founded-", 1));
            cluster.running().forEach(Member::stop);
            cluster.get(0).start();
            cluster.get(1).start();
            proposeAll(cluster.awaitLeader(), "word-", 10);
        }
    }

    @Test
    void emptyMembersDoNotOutvoteMemberWithLog() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, s -> s.withElection(600, 300))) {
            List<String> values = proposeAll(cluster.awaitLeader(), "word-", 3);
            cluster.awaitReplicated(values);
            cluster.running().forEach(Member::stop);
            for (Member emptied : List.of(cluster.get(0), cluster.get(1))) {
                Files.move(
                        emptied.settings.dataDirectory(),
                        root.resolve("lost-" + emptied.address().port()));
                emptied.start();
            }
            await(
                    "the two are connected",
                    () -> cluster.get(0).node().isConnected(cluster.get(1).address()));
            long connectedNanos = System.nanoTime();
            await("several election timeouts have passed", () -> {
                assertThat(cluster.get(0).node().leader()).isNull();
                return System.nanoTime() - connectedNanos > TimeUnit.SECONDS.toNanos(2);
            });
            assertThat(cluster.get(0).node().logProblem())
                    .extracting(Problem::code)
                    .isEqualTo(ProblemCode.MASTER_LOG_EMPTY);

            cluster.get(2).start();

            cluster.awaitReplicated(values);
            cluster.get(2).stop();
            assertThat(cluster.awaitLeader().state.values()).isEqualTo(values);
        }
    }

    @Test
    void acknowledgedEntriesSurviveLeaderLoss() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            AtomicInteger unacknowledged = new AtomicInteger();
            List<String> acknowledged = Collections.synchronizedList(new ArrayList<>());
            AtomicBoolean stop = new AtomicBoolean();
            Thread client = new Thread(() -> {
                for (int i = 0; !stop.get(); i++) {
                    String value = "word-" + i;
                    for (Member member : cluster.running()) {
                        if (member.state.leadingTerm() >= 0) {
                            try {
                                member.propose(value).get(2, TimeUnit.SECONDS);
                                acknowledged.add(value);
                                break;
                            } catch (InterruptedException | ExecutionException | TimeoutException e) {
                                unacknowledged.incrementAndGet(); // such an entry may or may not be committed
                            }
                        }
                    }
                }
            });
            client.start();
            await("entries are committed", () -> acknowledged.size() > 50);
            Member first = cluster.awaitLeader();
            first.node().transport().isolate();
            Member second = cluster.awaitLeaderOtherThan(first);
            stop.set(true);
            client.join(TIMEOUT.toMillis());
            assertThat(client.isAlive()).isFalse();
            assertThat(unacknowledged.get()).isPositive();
            first.stop();

            awaitDone(second.propose("after"));
            assertThat(second.state.values()).containsAll(acknowledged).endsWith("after");
            first.start();
            cluster.awaitReplicated(second.state.values());
        }
    }

    @Test
    void rejectsEntryOfOldTerm() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            Member first = cluster.awaitLeader();
            Member second = cluster.follower();
            long oldTerm = first.state.leadingTerm();
            assertNotLeader(second.node().propose("follower".getBytes(UTF_8), oldTerm));

            awaitDone(first.node().transferLeadership(second.address()));
            assertThat(cluster.awaitLeader()).isSameAs(second);
            assertNotLeader(first.node().propose("deposed".getBytes(UTF_8), oldTerm));
            awaitDone(second.node().transferLeadership(first.address()));
            assertThat(cluster.awaitLeader()).isSameAs(first);

            assertThat(first.state.leadingTerm()).isGreaterThan(oldTerm);
            assertNotLeader(first.node().propose("old term".getBytes(UTF_8), oldTerm));
            assertNotLeader(first.node().confirmLeadership(oldTerm));
            awaitDone(first.propose("new term"));
            cluster.awaitReplicated(List.of("new term"));
        }
    }

    @Test
    void followerCatchesUpOnlyWithQuorum() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            Member leader = cluster.awaitLeader();
            Member follower = cluster.follower();
            for (int i = 0; i < 20; i++) {
                awaitDone(leader.propose("word-" + i));
                awaitDone(follower.node().catchUp());
                assertThat(follower.state.values()).contains("word-" + i);
                awaitDone(leader.node().catchUp());
            }
            follower.node().transport().isolate();
            assertThatThrownBy(() -> follower.node().catchUp().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                    .isInstanceOf(ExecutionException.class);
        }
    }

    @Test
    void confirmsOnlyLeaderOfCurrentTerm() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            Member leader = cluster.awaitLeader();
            long term = leader.state.leadingTerm();
            awaitDone(leader.node().confirmLeadership(term));
            assertNotLeader(leader.node().confirmLeadership(term + 1));
            assertNotLeader(cluster.follower().node().confirmLeadership(term));

            leader.node().transport().isolate();
            // After the partition its leadership must never be confirmed, although it considers itself the leader for a
            // while.
            assertThatThrownBy(() -> awaitDone(leader.node().confirmLeadership(term)))
                    .isInstanceOf(ExecutionException.class);
            Member newLeader = cluster.awaitLeaderOtherThan(leader);
            awaitDone(newLeader.node().confirmLeadership(newLeader.state.leadingTerm()));
            assertThatThrownBy(() -> awaitDone(leader.node().confirmLeadership(term)))
                    .isInstanceOf(ExecutionException.class);

            leader.node().transport().heal();
            assertThat(cluster.awaitLeader()).isSameAs(newLeader);
            assertNotLeader(leader.node().confirmLeadership(term));
            leader.node().close();
            assertNotLeader(leader.node().confirmLeadership(term));
            assertNotLeader(leader.node().propose("closed".getBytes(UTF_8), term));
        }
    }

    @Test
    void restartReplaysToSameState() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, s -> s.withSnapshots(600, 40))) {
            List<String> values = proposeAll(cluster.awaitLeader(), "word-", 100);
            cluster.awaitReplicated(values);
            // A node that fell behind on a busy machine installs the leader's snapshot instead of saving its own.
            await(
                    "snapshots",
                    () -> cluster.running().stream()
                            .allMatch(m -> m.state.snapshotsSaved.get() + m.state.snapshotsLoaded.get() > 0));
            List<Member> all = cluster.running();
            all.forEach(Member::stop);
            for (Member member : all) {
                member.start();
            }
            cluster.awaitLeader();
            cluster.awaitReplicated(values);
        }
    }

    @Test
    void laggingMemberCatchesUpFromSnapshot() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, s -> s.withSnapshots(600, 100))) {
            Member leader = cluster.awaitLeader();
            Member offline = cluster.follower();
            List<String> values = new ArrayList<>(proposeAll(leader, "before-", 5));
            cluster.awaitReplicated(values);
            offline.kill();
            for (int round = 1; round <= 4; round++) {
                values.addAll(proposeAll(leader, "round-" + round + "-", 110));
                while (leader.state.snapshotsSaved.get() < round) {
                    values.addAll(proposeAll(leader, "round-" + round + "-" + values.size() + "-", 1));
                }
            }
            offline.start();
            cluster.awaitReplicated(values);
            assertThat(offline.state.snapshotsLoaded.get()).isPositive();
            values.addAll(proposeAll(leader, "after-", 5));
            cluster.awaitReplicated(values);
        }
    }

    @Test
    void addsAndRemovesMembersUnderLoad() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            Member leader = cluster.awaitLeader();
            Member leaving = cluster.follower();
            List<String> acknowledged = Collections.synchronizedList(new ArrayList<>());
            AtomicBoolean stop = new AtomicBoolean();
            CompletableFuture<Void> client = CompletableFuture.runAsync(
                    () -> {
                        for (int i = 0; !stop.get(); i++) {
                            String value = "word-" + i;
                            leader.propose(value)
                                    .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                                    .join();
                            acknowledged.add(value);
                        }
                    },
                    Thread.ofPlatform()::start);
            Member fourth = cluster.newJoiningMember();
            fourth.start();
            awaitDone(leader.node().addMember(fourth.address()));
            assertThat(leader.node().members()).hasSize(4).contains(fourth.address());
            awaitDone(leader.node().removeMember(leaving.address()));
            assertThat(leader.node().members()).hasSize(3).doesNotContain(leaving.address());
            int countBefore = acknowledged.size();
            await("entries are committed", () -> acknowledged.size() > countBefore + 20);
            stop.set(true);
            awaitDone(client);
            leaving.stop();
            cluster.awaitReplicated(acknowledged);
        }
    }

    @Test
    void rejectsAddingUnreachableMember() throws Exception {
        // The leader aborts the change after several election timeouts.
        try (RaftCluster cluster = RaftCluster.startNew(3, root, s -> s.withElection(1_000, 700))) {
            Member leader = cluster.awaitLeader();
            assertThatThrownBy(() -> awaitDone(leader.node().addMember(RaftCluster.freeAddress())))
                    .hasMessageContaining("it is unreachable");
            assertThat(leader.node().members()).hasSize(3);
        }
    }

    @Test
    void rejectsMemberWithoutFormatVersionThatIsBeingActivated() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(1, root, UnaryOperator.identity())) {
            Member leader = cluster.awaitLeader();
            Member joining = cluster.newJoiningMember();
            joining.start();
            leader.node().requireOfJoiners(FormatVersion.CURRENT + 1);
            leader.node().onFormatActive(FormatVersion.CURRENT, false);

            assertThatThrownBy(() -> awaitDone(leader.node().addMember(joining.address())))
                    .hasMessageContaining("it has format version " + FormatVersion.CURRENT);
            assertThat(leader.node().members()).hasSize(1);
        }
    }

    @Test
    void leaderCanRemoveItself() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            Member leader = cluster.awaitLeader();
            awaitDone(leader.node().removeMember(leader.address()));
            Member newLeader = cluster.awaitLeaderOtherThan(leader);
            leader.stop();
            awaitDone(newLeader.propose("word"));
            assertThat(newLeader.node().members()).hasSize(2);
        }
    }

    @Test
    void applyFailureStopsNode() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            Member leader = cluster.awaitLeader();
            proposeAll(leader, "word-", 3);
            CompletableFuture<Long> poison = leader.propose(RecordingLogListener.POISON);
            assertThatThrownBy(() -> awaitDone(poison)).isInstanceOf(ExecutionException.class);
            await("the fatal error", () -> leader.state.fatalError.get() != null);
            assertThat(leader.state.fatalError.get())
                    .contains("cannot apply entry")
                    .contains(RecordingLogListener.POISON);
            assertThat(leader.state.values()).hasSize(3);
        }
    }

    @Test
    void rejectsOversizedEntryImmediately() throws Exception {
        JraftNode node = new JraftNode(
                RaftSettings.of("test", RaftCluster.freeAddress(), List.of(), root), new RecordingLogListener());
        assertThatThrownBy(() -> awaitDone(node.propose(new byte[JraftNode.MAX_ENTRY_BYTES + 1], 1)))
                .hasMessageContaining("1048577");
        assertNotLeader(node.propose(new byte[1], 1));
        node.close();
    }

    @Test
    void leaderTracksFollowerProblemsUntilCleared() throws Exception {
        try (RaftCluster cluster = RaftCluster.startNew(3, root, UnaryOperator.identity())) {
            PeerProblemPoller poller =
                    new PeerProblemPoller(cluster.awaitLeader().node(), address -> "m" + address.port());
            Member follower = cluster.follower();
            Problem stalled = Problem.critical(ProblemCode.MASTER_DISK_STALLED, "The disk is hung.", "Check it.");
            List<Problem> expected =
                    List.of(stalled.withSubject("m" + follower.address().port()));
            AtomicLong clock = new AtomicLong();
            Supplier<List<Problem>> poll = () -> {
                poller.tick(clock.addAndGet(TimeUnit.SECONDS.toNanos(1)));
                return poller.problems();
            };

            follower.problems = List.of(stalled);
            await("the problem is reported", () -> poll.get().equals(expected));
            follower.problems = List.of();
            await("the problem clears", () -> poll.get().isEmpty());
            follower.problems = List.of(stalled);
            await("the problem is reported again", () -> poll.get().equals(expected));
            follower.stop();
            await("a stopped master's report is dropped", () -> poll.get().isEmpty());
        }
    }
}
