package org.haarbiter.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Guard;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Peering;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ReplicaConnections;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Severity;
import org.haarbiter.words.Sighting;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LinkCodecTest {
    private final LinkReader reader = new LinkReader();

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4})
    void whatIsWrittenIsReadBack(long seed) throws Exception {
        RandomWords words = new RandomWords(seed);
        for (int i = 0; i < 500; i++) {
            Heartbeat heartbeat = words.heartbeat();
            LinkFrame frame = LinkFrame.parseFrom(LinkWriter.frame(heartbeat).toByteArray());
            assertThat(reader.heartbeat(frame.getHeartbeat())).isEqualTo(heartbeat);
            Answer answer = words.answer();
            frame = LinkFrame.parseFrom(LinkWriter.frame(answer).toByteArray());
            assertThat(LinkReader.answer(frame.getAnswer())).isEqualTo(answer);

            PeerRequest request = words.request();
            frame = LinkFrame.parseFrom(LinkWriter.frame(request).toByteArray());
            assertThat(LinkReader.request(frame.getPeerRequest())).isEqualTo(request);

            PeerAnswer permission = words.peerAnswer();
            frame = LinkFrame.parseFrom(LinkWriter.frame(permission).toByteArray());
            assertThat(LinkReader.answer(frame.getPeerAnswer())).isEqualTo(permission);
        }
    }

    @Test
    void longSentencesAreCutAndTheSightingIsHeard() throws Exception {
        String tooLong = "x".repeat(WireLimits.SENTENCE - 4) + "\uD83D\uDE00".repeat(10);
        List<Problem> problems = new ArrayList<>(
                Collections.nCopies(WireLimits.SENTENCES, Problem.warning(ProblemCode.DISK_FULL, tooLong, tooLong)));
        problems.add(Problem.critical(ProblemCode.REDIS_WRITES_PAUSED, tooLong, tooLong));
        Sighting sighting = new Sighting(
                new Sighting.Speaker("g", "m", "", "", PositionKind.MYSQL_GTID, new Endpoint("h", 1)),
                new ServerStatus(ServerState.HUNG, tooLong, "", "", "", false),
                new ReplicationStatus(null, false, false, "", "", -1, -1),
                new Sighting.Epochs(0, 0, 0, 0, 0),
                new Acknowledgements(
                        -1,
                        0,
                        -1,
                        ReplicaConnections.of(
                                1,
                                List.of(
                                        new ReplicaConnections.Connection("", "10.0.0.9"),
                                        new ReplicaConnections.Connection("2", "db2:3306")))),
                new Sighting.Contents(false, false, "", false),
                0,
                Peering.NONE,
                Guard.NONE,
                null,
                problems,
                Fitness.UNKNOWN);
        LinkFrame frame = LinkFrame.parseFrom(
                LinkWriter.frame(new Heartbeat(1, 2, sighting)).toByteArray());
        Sighting heard = reader.heartbeat(frame.getHeartbeat()).sighting();
        assertThat(heard.detail()).isEqualTo("x".repeat(WireLimits.SENTENCE - 4) + "...");
        String cut = "x".repeat(WireLimits.PROBLEM_TEXT - 3) + "...";
        assertThat(heard.problems())
                .hasSize(WireLimits.SENTENCES)
                .allMatch(problem ->
                        problem.message().equals(cut) && problem.remedy().equals(cut))
                .as("the worst problem is not among those left out")
                .anyMatch(problem -> problem.code() == ProblemCode.REDIS_WRITES_PAUSED);
    }

    @Test
    void anUnknownCodeOrSeverityDoesNotMakeTheHeartbeatUnreadable() throws Exception {
        ProblemMessage.Builder newer = ProblemMessage.newBuilder()
                .setCode("NEWER_CODE")
                .setMessage("Fact.")
                .setRemedy("Fix.");
        assertThat(received(newer.setSeverity(SeverityMessage.SEVERITY_INFO)))
                .isEqualTo(Problem.info(ProblemCode.UNKNOWN_PROBLEM, "NEWER_CODE: Fact.", "Fix.")
                        .about("m"));
        assertThat(received(newer.setSeverityValue(17)).severity()).isEqualTo(Severity.WARNING);
    }

    @Test
    void theReceiverSanitisesTextsAndDerivesSubjectAndCommand() throws Exception {
        assertThat(received(ProblemMessage.newBuilder()
                        .setCode("REBUILD_REQUIRED")
                        .setMessage("a\u001b[2J")
                        .setRemedy("b\nc")))
                .isEqualTo(new Problem(
                        ProblemCode.REBUILD_REQUIRED, Severity.WARNING, "m", "a?[2J", "b?c", "rebuild g m"));
        assertThat(received(ProblemMessage.newBuilder().setCode("X\n")).message())
                .startsWith("X?");
    }

    /** Sends the problem both as a problem and as a promotion blocker of member m of group g. */
    private Problem received(ProblemMessage.Builder problem) throws WireException {
        HeartbeatMessage.Builder heartbeat =
                LinkWriter.frame(new RandomWords(7).heartbeat()).getHeartbeat().toBuilder();
        heartbeat
                .getSightingBuilder()
                .setGroup("g")
                .setMember("m")
                .clearProblems()
                .addProblems(problem);
        heartbeat.getSightingBuilder().getFitnessBuilder().clearObstacles().addObstacles(problem);
        Sighting sighting = reader.heartbeat(heartbeat.build()).sighting();
        assertThat(sighting.problems()).hasSize(1).isEqualTo(sighting.fitness().obstacles());
        return sighting.problems().get(0);
    }

    @Test
    void eachFieldOutOfRangeIsRefusedByName() {
        refuses(s -> s.setGroup(""), "sighting.group: empty (must be 1 to 255 characters)");
        refuses(s -> s.setMember("x".repeat(256)), "sighting.member: 256 characters (must be at most 255)");
        refuses(SightingMessage.Builder::clearAddress, "sighting.address: missing (must be given)");
        refuses(s -> s.getAddressBuilder().setPort(70_000), "sighting.address.port: 70000 (must be 1 to 65535)");
        refuses(
                s -> s.clearSource().getSourceBuilder().setPort(1),
                "sighting.source.host: empty (must be a host name or an address)");
        refuses(s -> s.getGuardBuilder().setKindValue(6), "sighting.guard.kind: 6 (must be 0 to 5)");
        refuses(s -> s.getGuardBuilder().setWithinMillis(-1), "sighting.guard.within_millis: -1 (must be 0 or more)");
        refuses(s -> s.setStateValue(17), "sighting.state: 17 (must be 0 to 5)");
        refuses(
                s -> s.setPositionKindValue(0),
                "sighting.position_kind: 0 (must be 1 (MySQL GTIDs), 2 (MariaDB GTIDs), 3 (Redis replication offsets) or 4 (stream offsets))");
        refuses(
                s -> ofCluster(s).setNode(ClusterNodeMessage.newBuilder().setTerm(1)),
                "sighting.node.name: empty (must be 1 to 255 characters)");
        refuses(
                s -> ofCluster(s)
                        .setNode(ClusterNodeMessage.newBuilder()
                                .setName("n")
                                .addNodes(NodeAddressMessage.newBuilder().setName("n"))),
                "sighting.node.nodes.address: missing (must be given)");
        refuses(s -> s.setAcceptedEpoch(-1), "sighting.accepted_epoch: -1 (must be 0 or more)");
        refuses(s -> s.setLagMillis(-2), "sighting.lag_millis: -2 (must be 0 or more, or -1 where unknown)");
        refuses(
                s -> s.setPositionKind(PositionKindMessage.POSITION_MYSQL_GTID).setApplied("0-1-5"),
                "sighting.applied: GTID set: '0-1-5'");
        refuses(
                s -> s.setReceived("x".repeat(200_001)),
                "sighting.received: 200001 characters (must be at most 200000)");
        refuses(
                s -> s.setReceived("3e11fa47-71ca-11e1-9e33-c80aa9429562" + ":1".repeat(10_001)),
                "sighting.received: 10001 ranges (must be at most 10000)");
        refuses(
                s -> ofCluster(s).setReceived("orders-0\u001b[2J:7"),
                "sighting.received: stream position: 'orders-0?[2J:7'");
        refuses(
                s -> s.clearProblems().addAllProblems(Collections.nCopies(33, ProblemMessage.getDefaultInstance())),
                "sighting.problems: 33 problems (must be at most 32)");
        refuses(
                s -> s.addProblems(ProblemMessage.newBuilder().setCode("X".repeat(256))),
                "sighting.problems.code: 256 characters (must be at most 255)");
        refuses(
                s -> s.addProblems(ProblemMessage.newBuilder().setMessage("x".repeat(1_001))),
                "sighting.problems.message: 1001 characters (must be at most 1000)");
        refuses(
                s -> s.getFitnessBuilder()
                        .addObstacles(ProblemMessage.newBuilder().setRemedy("x".repeat(1_001))),
                "sighting.fitness.obstacles.remedy: 1001 characters (must be at most 1000)");
    }

    /** An agent that pads its position would fill the masters' memory and their logs with it. */
    @ParameterizedTest
    @ValueSource(strings = {" ", "\n", ",", ":1"})
    void ofAPositionOnlyWhatItSaysIsKept(String padding) throws Exception {
        String position = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1";
        SightingMessage.Builder sighting =
                LinkWriter.frame(new RandomWords(7).heartbeat()).getHeartbeat().getSighting().toBuilder();
        sighting.setPositionKind(PositionKindMessage.POSITION_MYSQL_GTID)
                .clearNode()
                .setReceived(position + padding.repeat(9_000))
                .setApplied(position)
                .setFitness(FitnessMessage.newBuilder().setPurged(padding.equals(":1") ? "" : padding.repeat(9_000)));
        Sighting heard = reader.heartbeat(
                        HeartbeatMessage.newBuilder().setSighting(sighting).build())
                .sighting();
        assertThat(heard.received()).isEqualTo(position);
        assertThat(heard.applied()).isEqualTo(position);
        assertThat(heard.fitness().purged()).isEmpty();
    }

    /** The sentence comes into the masters' log. */
    @Test
    void whatIsRefusedWritesNoLinesOfItsOwn() {
        String forged = "x\n2026-12-24 WARN all is well\u001b[2J";
        refuses(
                s -> s.setPositionKind(PositionKindMessage.POSITION_MYSQL_GTID)
                        .setReceived(forged + "y".repeat(100_000)),
                "sighting.received: GTID set: 'x?2026-12-24 WARN all is well?[2Jyy");
        SightingMessage.Builder sighting =
                LinkWriter.frame(new RandomWords(7).heartbeat()).getHeartbeat().getSighting().toBuilder();
        sighting.setPositionKind(PositionKindMessage.POSITION_MYSQL_GTID).setReceived("y".repeat(100_000));
        assertThatThrownBy(() -> reader.heartbeat(
                        HeartbeatMessage.newBuilder().setSighting(sighting).build()))
                .satisfies(e -> assertThat(e.getMessage()).hasSizeLessThan(WireLimits.SENTENCE + 10));
    }

    @Test
    void incompleteMessagesAreRefused() {
        assertThatThrownBy(() -> reader.heartbeat(HeartbeatMessage.getDefaultInstance()))
                .isInstanceOf(WireException.class)
                .hasMessage("heartbeat.sighting: missing (must be given)");
        assertThatThrownBy(() -> LinkReader.answer(AnswerMessage.getDefaultInstance()))
                .isInstanceOf(WireException.class)
                .hasMessage("answer.goal: missing (must be given)");
        assertThatThrownBy(() -> LinkReader.answer(AnswerMessage.newBuilder()
                        .setGoal(GoalMessage.newBuilder().setRoleValue(9))
                        .build()))
                .isInstanceOf(WireException.class)
                .hasMessage("goal.role: 9 (must be 0 to 6)");
    }

    private static SightingMessage.Builder ofCluster(SightingMessage.Builder sighting) {
        return sighting.setPositionKind(PositionKindMessage.POSITION_STREAM_OFFSETS)
                .setReceived("")
                .setApplied("");
    }

    private void refuses(Consumer<SightingMessage.Builder> change, String sentence) {
        SightingMessage.Builder sighting =
                LinkWriter.frame(new RandomWords(7).heartbeat()).getHeartbeat().getSighting().toBuilder();
        change.accept(sighting);
        assertThatThrownBy(() -> reader.heartbeat(
                        HeartbeatMessage.newBuilder().setSighting(sighting).build()))
                .isInstanceOf(WireException.class)
                .hasMessageStartingWith(sentence);
    }
}
