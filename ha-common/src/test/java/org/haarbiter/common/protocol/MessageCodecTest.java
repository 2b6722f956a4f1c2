package org.haarbiter.common.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MessageCodecTest {
    private final MessageDecoder decoder = new MessageDecoder();

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4})
    void messagesRoundTrip(long seed) throws Exception {
        RandomMessages messages = new RandomMessages(seed);
        for (int i = 0; i < 500; i++) {
            Heartbeat heartbeat = messages.heartbeat();
            LinkFrame frame =
                    LinkFrame.parseFrom(MessageEncoder.frame(heartbeat).toByteArray());
            assertThat(decoder.heartbeat(frame.getHeartbeat())).isEqualTo(heartbeat);
            HeartbeatResponse response = messages.response();
            frame = LinkFrame.parseFrom(MessageEncoder.frame(response).toByteArray());
            assertThat(MessageDecoder.response(frame.getResponse())).isEqualTo(response);

            PeerLeaseRequest request = messages.request();
            frame = LinkFrame.parseFrom(MessageEncoder.frame(request).toByteArray());
            assertThat(MessageDecoder.request(frame.getPeerLeaseRequest())).isEqualTo(request);

            PeerLeaseResponse leaseResponse = messages.peerLeaseResponse();
            frame = LinkFrame.parseFrom(MessageEncoder.frame(leaseResponse).toByteArray());
            assertThat(MessageDecoder.response(frame.getPeerLeaseResponse())).isEqualTo(leaseResponse);
        }
    }

    @Test
    void longTextsAreTruncatedAndReportIsAccepted() throws Exception {
        String tooLong = "x".repeat(WireLimits.MAX_TEXT - 4) + "\uD83D\uDE00".repeat(10);
        List<Problem> problems = new ArrayList<>(Collections.nCopies(
                WireLimits.MAX_LIST_SIZE, Problem.warning(ProblemCode.DISK_FULL, tooLong, tooLong)));
        problems.add(Problem.critical(ProblemCode.REDIS_WRITES_PAUSED, tooLong, tooLong));
        MemberReport report = new MemberReport(
                new MemberReport.Identity("g", "m", "", "", ReplicationProtocol.MYSQL, new HostPort("h", 1)),
                new ServerStatus(ServerState.HUNG, tooLong, "", "", "", false),
                new ReplicationStatus(null, false, false, "", "", -1, -1),
                new MemberReport.Epochs(0, 0, 0, 0, 0),
                new AckStatus(
                        -1,
                        0,
                        -1,
                        "",
                        CancelledCommits.NONE,
                        "",
                        ReplicaConnections.of(
                                1,
                                List.of(
                                        new ReplicaConnections.Connection("", "10.0.0.9"),
                                        new ReplicaConnections.Connection("2", "db2:3306")))),
                MemberReport.DataStatus.COMPLETE,
                0,
                PeerLeaseStatus.NONE,
                new AgentStatus(EpochStamp.NONE, 0, 0, "", false),
                WatchdogStatus.NONE,
                null,
                List.of(),
                problems,
                CheckResults.NONE,
                null,
                VirtualIpStatus.NONE);
        LinkFrame frame = LinkFrame.parseFrom(
                MessageEncoder.frame(new Heartbeat(1, 2, 0, report)).toByteArray());
        MemberReport decoded = decoder.heartbeat(frame.getHeartbeat()).report();
        assertThat(decoded.detail()).isEqualTo("x".repeat(WireLimits.MAX_TEXT - 4) + "...");
        String truncated = "x".repeat(WireLimits.MAX_PROBLEM_TEXT - 3) + "...";
        assertThat(decoded.problems())
                .hasSize(WireLimits.MAX_LIST_SIZE)
                .allMatch(problem ->
                        problem.message().equals(truncated) && problem.remedy().equals(truncated))
                .as("the most severe problem is not dropped")
                .anyMatch(problem -> problem.code() == ProblemCode.REDIS_WRITES_PAUSED);
    }

    @Test
    void toleratesUnknownProblemCodeOrSeverity() throws Exception {
        ProblemMessage.Builder newer = ProblemMessage.newBuilder()
                .setCode("NEWER_CODE")
                .setMessage("Fact.")
                .setRemedy("Fix.");
        assertThat(roundTrip(newer.setSeverity(SeverityMessage.SEVERITY_INFO)))
                .isEqualTo(Problem.info(ProblemCode.UNKNOWN_PROBLEM, "NEWER_CODE: Fact.", "Fix.")
                        .withSubject("m"));
        assertThat(roundTrip(newer.setSeverityValue(17)).severity()).isEqualTo(Severity.WARNING);
    }

    @Test
    void decoderSanitizesTextsAndDerivesSubjectAndCommand() throws Exception {
        assertThat(roundTrip(ProblemMessage.newBuilder()
                        .setCode("REBUILD_REQUIRED")
                        .setMessage("a\u001b[2J")
                        .setRemedy("b\nc")))
                .isEqualTo(new Problem(
                        ProblemCode.REBUILD_REQUIRED, Severity.WARNING, "m", "a?[2J", "b?c", "rebuild g m"));
        assertThat(roundTrip(ProblemMessage.newBuilder().setCode("X\n")).message())
                .startsWith("X?");
    }

    /** Sends the problem both as a problem and as a promotion blocker of member m of group g. */
    private Problem roundTrip(ProblemMessage.Builder problem) throws WireException {
        HeartbeatMessage.Builder heartbeat =
                MessageEncoder.frame(new RandomMessages(7).heartbeat()).getHeartbeat().toBuilder();
        heartbeat
                .getReportBuilder()
                .setGroup("g")
                .setMember("m")
                .clearProblems()
                .addProblems(problem);
        heartbeat.getReportBuilder().getChecksBuilder().clearBlockers().addBlockers(problem);
        MemberReport report = decoder.heartbeat(heartbeat.build()).report();
        assertThat(report.problems()).hasSize(1).isEqualTo(report.checks().blockers());
        return report.problems().get(0);
    }

    @Test
    void rejectsOutOfRangeFieldsByName() {
        assertRejected(s -> s.setGroup(""), "report.group: empty (must be 1 to 255 characters)");
        assertRejected(s -> s.setMember("x".repeat(256)), "report.member: 256 characters (must be at most 255)");
        assertRejected(MemberReportMessage.Builder::clearAddress, "report.address: missing (must be present)");
        assertRejected(s -> s.getAddressBuilder().setPort(70_000), "report.address.port: 70000 (must be 1 to 65535)");
        assertRejected(
                s -> s.clearSource().getSourceBuilder().setPort(1),
                "report.source.host: empty (must be a host name or an address)");
        assertRejected(s -> s.getWatchdogBuilder().setKindValue(6), "report.watchdog.kind: 6 (must be 0 to 5)");
        assertRejected(
                s -> s.getWatchdogBuilder().setWithinMillis(-1),
                "report.watchdog.within_millis: -1 (must be 0 or more)");
        assertRejected(s -> s.setStateValue(17), "report.state: 17 (must be 0 to 7)");
        assertRejected(
                s -> s.setProtocol(ProtocolMessage.PROTOCOL_UNSPECIFIED),
                "report.protocol: 0 (must be 1 (MySQL GTIDs), 2 (MariaDB GTIDs), 3 (Redis replication offsets), 4 (stream offsets) or 65 (Redis Cluster offsets))");
        assertRejected(
                s -> asCluster(s).setNode(ClusterNodeMessage.newBuilder().setTerm(1)),
                "report.node.name: empty (must be 1 to 255 characters)");
        assertRejected(
                s -> asCluster(s)
                        .setNode(ClusterNodeMessage.newBuilder()
                                .setName("n")
                                .addNodes(NodeAddressMessage.newBuilder().setName("n"))),
                "report.node.nodes.address: missing (must be present)");
        assertRejected(s -> s.setAcceptedEpoch(-1), "report.accepted_epoch: -1 (must be 0 or more)");
        assertRejected(s -> s.setLagMillis(-2), "report.lag_millis: -2 (must be 0 or more, or -1 if unknown)");
        assertRejected(
                s -> s.setProtocol(ProtocolMessage.PROTOCOL_MYSQL).setApplied("0-1-5"),
                "report.applied: GTID set: '0-1-5'");
        assertRejected(
                s -> s.setReceived("x".repeat(200_001)), "report.received: 200001 characters (must be at most 200000)");
        assertRejected(
                s -> s.setReceived("3e11fa47-71ca-11e1-9e33-c80aa9429562" + ":1".repeat(10_001)),
                "report.received: 10001 ranges (must be at most 10000)");
        assertRejected(
                s -> asCluster(s).setReceived("orders-0\u001b[2J:7"),
                "report.received: stream position: 'orders-0?[2J:7'");
        assertRejected(
                s -> s.clearProblems().addAllProblems(Collections.nCopies(33, ProblemMessage.getDefaultInstance())),
                "report.problems: 33 problems (must be at most 32)");
        assertRejected(
                s -> s.addProblems(ProblemMessage.newBuilder().setCode("X".repeat(256))),
                "report.problems.code: 256 characters (must be at most 255)");
        assertRejected(
                s -> s.addProblems(ProblemMessage.newBuilder().setMessage("x".repeat(1_001))),
                "report.problems.message: 1001 characters (must be at most 1000)");
        assertRejected(
                s -> s.getChecksBuilder()
                        .addBlockers(ProblemMessage.newBuilder().setRemedy("x".repeat(1_001))),
                "report.checks.blockers.remedy: 1001 characters (must be at most 1000)");
    }

    /** Otherwise an agent could fill the masters' memory and logs by padding its position. */
    @ParameterizedTest
    @ValueSource(strings = {" ", "\n", ",", ":1"})
    void stripsPaddingFromPositions(String padding) throws Exception {
        String position = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1";
        MemberReportMessage.Builder report =
                MessageEncoder.frame(new RandomMessages(7).heartbeat()).getHeartbeat().getReport().toBuilder();
        report.setProtocol(ProtocolMessage.PROTOCOL_MYSQL)
                .clearNode()
                .setReceived(position + padding.repeat(9_000))
                .setApplied(position)
                .clearPriorPosition()
                .setPurged(padding.equals(":1") ? "" : padding.repeat(9_000));
        MemberReport decoded = decoder.heartbeat(
                        HeartbeatMessage.newBuilder().setReport(report).build())
                .report();
        assertThat(decoded.received()).isEqualTo(position);
        assertThat(decoded.applied()).isEqualTo(position);
        assertThat(decoded.data().purged()).isEmpty();
    }

    /** The error message is written to the masters' log. */
    @Test
    void rejectedInputCannotForgeLogLines() {
        String forged = "x\n2026-12-24 WARN all is well\u001b[2J";
        assertRejected(
                s -> s.setProtocol(ProtocolMessage.PROTOCOL_MYSQL).setReceived(forged + "y".repeat(100_000)),
                "report.received: GTID set: 'x?2026-12-24 WARN all is well?[2Jyy");
        MemberReportMessage.Builder report =
                MessageEncoder.frame(new RandomMessages(7).heartbeat()).getHeartbeat().getReport().toBuilder();
        report.setProtocol(ProtocolMessage.PROTOCOL_MYSQL).setReceived("y".repeat(100_000));
        assertThatThrownBy(() -> decoder.heartbeat(
                        HeartbeatMessage.newBuilder().setReport(report).build()))
                .satisfies(e -> assertThat(e.getMessage()).hasSizeLessThan(WireLimits.MAX_TEXT + 10));
    }

    @Test
    void rejectsIncompleteMessages() {
        assertThatThrownBy(() -> decoder.heartbeat(HeartbeatMessage.getDefaultInstance()))
                .isInstanceOf(WireException.class)
                .hasMessage("heartbeat.report: missing (must be present)");
        assertThatThrownBy(() -> MessageDecoder.response(HeartbeatResponseMessage.getDefaultInstance()))
                .isInstanceOf(WireException.class)
                .hasMessage("response.goal: missing (must be present)");
        assertThatThrownBy(() -> MessageDecoder.response(HeartbeatResponseMessage.newBuilder()
                        .setGoal(GoalMessage.newBuilder())
                        .build()))
                .isInstanceOf(WireException.class)
                .hasMessage("goal.target: missing (must be a known role)");
    }

    private static MemberReportMessage.Builder asCluster(MemberReportMessage.Builder report) {
        return report.clearPurged()
                .clearPriorPosition()
                .setProtocol(ProtocolMessage.PROTOCOL_STREAM)
                .setReceived("")
                .setApplied("");
    }

    private void assertRejected(Consumer<MemberReportMessage.Builder> change, String message) {
        MemberReportMessage.Builder report =
                MessageEncoder.frame(new RandomMessages(7).heartbeat()).getHeartbeat().getReport().toBuilder();
        change.accept(report);
        assertThatThrownBy(() -> decoder.heartbeat(
                        HeartbeatMessage.newBuilder().setReport(report).build()))
                .isInstanceOf(WireException.class)
                .hasMessageStartingWith(message);
    }
}
