package org.haarbiter.master.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Objects;
import org.haarbiter.master.core.hearing.Blocking;
import org.haarbiter.master.core.hearing.Hooks;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Policies;
import org.haarbiter.master.core.hearing.Storms;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Guard;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Peering;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Sighting;
import org.junit.jupiter.api.Test;

/** The way back to an agent is its name here, so that an answer reads "a 3": the third heartbeat of a's agent. */
class AnsweringTest {
    private static final long GAP = 5;
    private static final long STEADY_GAP = 50;

    private final Arbiter arbiter = new Arbiter(
            new Limits(
                    200,
                    400,
                    10,
                    100,
                    new Limits.Waits(1000, 1000, 10_000),
                    Policies.of(Policy.LOSSLESS),
                    WhenArbiterLost.HOLD,
                    Storms.usual(200),
                    Blocking.NONE,
                    10_000,
                    Hooks.NONE),
            Masters.ALONE,
            0);
    private final Answering<String> answering = new Answering<>(arbiter, GAP, STEADY_GAP);

    private void hear(String member, long sequence) {
        hear(member, 1, "process", sequence);
    }

    private void hear(String member, long session, String process, long sequence) {
        Sighting sighting = new Sighting(
                new Sighting.Speaker(
                        "g", member, "north", "mysql", PositionKind.MYSQL_GTID, new Endpoint(member, 3306)),
                new ServerStatus(ServerState.RUNNING, "", process, "server-of-" + member, "8.4", false),
                new ReplicationStatus(null, false, false, "", "", -1, -1),
                new Sighting.Epochs(0, 0, 0, 0, 0),
                new Acknowledgements(-1, 0, -1),
                new Sighting.Contents(true, false, "", false),
                100,
                Peering.NONE,
                Guard.NONE,
                null,
                List.of(),
                Fitness.UNKNOWN);
        assertThat(answering.heard(new Heartbeat(session, sequence, sighting), sequence, member))
                .isNull();
    }

    private List<String> answers() {
        return answering.takeAnswers().stream()
                .map(reply -> reply.path() + " " + reply.answer().sequence())
                .toList();
    }

    private Answering<String>.Round round(long nowNanos) {
        return Objects.requireNonNull(answering.confirm(nowNanos), "a round begins");
    }

    @Test
    void aRoundAnswersWhatHadArrivedBeforeItBeganAndNothingElse() {
        answering.leaderStarted(1, 0);
        hear("a", 1);
        hear("b", 1);
        assertThat(answers()).isEmpty();
        Answering<String>.Round first = round(100);
        assertThat(first.term()).isEqualTo(1);
        hear("a", 2);
        assertThat(answering.confirm(100 + STEADY_GAP))
                .as("one round at a time")
                .isNull();
        answering.ended(first, true);
        assertThat(answers()).containsExactly("a 1", "b 1");
        assertThat(answers()).as("handed out once").isEmpty();
        answering.ended(round(100 + STEADY_GAP), true);
        assertThat(answers()).containsExactly("a 2");
    }

    @Test
    void aRoundThatTheQuorumDoesNotConfirmAnswersNobody() {
        answering.leaderStarted(1, 0);
        hear("a", 1);
        answering.ended(round(100), false);
        answering.tick();
        assertThat(answers()).isEmpty();
    }

    @Test
    void aSecondAgentBesideAnotherServerIsNotAnsweredButARestartedAgentIs() {
        answering.leaderStarted(1, 0);
        hear("a", 1);
        hear("a", 2, "clone", 2);
        answering.ended(round(100), true);
        assertThat(answers()).containsExactly("a 1");
        hear("a", 3, "process", 3);
        answering.ended(round(200), true);
        assertThat(answers()).containsExactly("a 3");
    }

    @Test
    void aRoundOfAnEarlierTermAnswersNobody() {
        answering.leaderStarted(1, 0);
        hear("a", 1);
        Answering<String>.Round old = round(100);
        answering.leaderStopped();
        answering.leaderStarted(2, 200);
        answering.ended(old, true);
        assertThat(answers()).isEmpty();
        answering.ended(round(200), true);
        assertThat(answers()).as("who spoke to the leader of before").containsExactly("a 1");
    }

    @Test
    void aCommitAnswersWhatHadArrivedBeforeItsOwnProposal() {
        answering.leaderStarted(1, 0);
        hear("a", 1);
        answering.proposed("g");
        hear("a", 2);
        answering.proposed("g");
        hear("a", 3);
        answering.committed("g");
        assertThat(answers()).as("the first commit may be older than a 2").containsExactly("a 1");
        answering.committed("g");
        assertThat(answers()).containsExactly("a 2");
    }

    @Test
    void aProposalThatFailedProvesNothing() {
        answering.leaderStarted(1, 0);
        hear("a", 1);
        Answering<String>.Proposal refused = answering.proposed("g");
        hear("a", 2);
        answering.proposed("g");
        answering.failed(refused);
        assertThat(answers()).isEmpty();
        answering.committed("g");
        assertThat(answers()).containsExactly("a 2");
    }

    @Test
    void aFollowerAnswersNobody() {
        hear("a", 1);
        answering.committed("g");
        answering.tick();
        assertThat(answering.confirm(100)).isNull();
        assertThat(answers()).isEmpty();
    }

    @Test
    void whoHasHeardItAllWaitsForTheLongerGap() {
        answering.leaderStarted(1, 0);
        hear("a", 1);
        answering.ended(round(100), true);
        hear("a", 2);
        assertThat(answering.confirm(100 + GAP)).as("it was told that already").isNull();
        hear("b", 1);
        answering.ended(round(100 + GAP), true);
        assertThat(answers()).containsExactly("a 1", "a 2", "b 1");
    }
}
