package org.haarbiter.wire;

import java.util.List;
import java.util.function.Consumer;
import org.haarbiter.words.Answer;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Guard;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Peer;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerList;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Peering;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Printable;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ReplicaConnections;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Setup;
import org.haarbiter.words.Severity;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * Translates words to wire messages. Sentences for people are cut to {@link WireLimits}, since a long error text must not keep a
 * sighting from being heard. Anything else that is too long is refused by the {@link LinkReader} at the other end.
 * Stateless; for any thread.
 */
public final class LinkWriter {
    private static final LinkFrame PING =
            newFrame().setPing(PingMessage.getDefaultInstance()).build();
    private static final LinkFrame PONG = pong(false);
    private static final LinkFrame LACKS_BASIS = pong(true);

    private LinkWriter() {}

    /** The question whether the other end is there. */
    public static LinkFrame ping() {
        return PING;
    }

    /** The answer to a ping. */
    public static LinkFrame pong() {
        return PONG;
    }

    /** The heartbeat's frame. */
    public static LinkFrame frame(Heartbeat heartbeat) {
        return newFrame()
                .setHeartbeat(HeartbeatMessage.newBuilder()
                        .setSession(heartbeat.session())
                        .setSequence(heartbeat.sequence())
                        .setLookAnswered(heartbeat.lookAnswered())
                        .setSighting(message(heartbeat.sighting())))
                .build();
    }

    /**
     * The brief frame of a heartbeat, which holds only its figures.
     *
     * @param basis the heartbeat that was last sent whole on this connection
     * @return null if the heartbeat says anything else than its basis, and must be sent whole
     */
    public static @Nullable LinkFrame brief(Heartbeat heartbeat, Heartbeat basis) {
        Sighting sighting = heartbeat.sighting();
        if (heartbeat.session() != basis.session() || !sighting.sameButForFigures(basis.sighting())) {
            return null;
        }
        BriefMessage.Builder message = BriefMessage.newBuilder()
                .setBasis(basis.sequence())
                .setSequence(heartbeat.sequence())
                .setLookAnswered(heartbeat.lookAnswered())
                .setReceived(sighting.received())
                .setLagMillis(sighting.lagMillis())
                .setSourceHeardMillis(sighting.sourceHeardMillis())
                .setWaitingMillis(sighting.waitingMillis())
                .setAskedMillis(sighting.peering().askedMillis());
        if (!sighting.applied().equals(sighting.received())) {
            message.setApplied(sighting.applied());
        }
        return newFrame().setBrief(message).build();
    }

    /**
     * The brief frame of an answer.
     *
     * @param basis the answer that was last sent whole on this connection
     * @return null if the answer says anything else than its basis, and must be sent whole
     */
    public static @Nullable LinkFrame brief(Answer answer, Answer basis) {
        return answer.session() == basis.session() && answer.goal().sameButForPosition(basis.goal())
                ? newFrame()
                        .setBriefAnswer(BriefAnswerMessage.newBuilder()
                                .setSequence(answer.sequence())
                                .setPrimaryPosition(answer.goal().primaryPosition()))
                        .build()
                : null;
    }

    /** The answer to a brief heartbeat whose basis wasn't read. */
    public static LinkFrame lacksBasis() {
        return LACKS_BASIS;
    }

    /** The answer's frame. */
    public static LinkFrame frame(Answer answer) {
        return newFrame()
                .setAnswer(AnswerMessage.newBuilder()
                        .setSession(answer.session())
                        .setSequence(answer.sequence())
                        .setGoal(message(answer.goal())))
                .build();
    }

    /** The request's frame. */
    public static LinkFrame frame(PeerRequest request) {
        return newFrame()
                .setPeerRequest(PeerRequestMessage.newBuilder()
                        .setGroup(request.group())
                        .setMember(request.member())
                        .setSession(request.session())
                        .setRound(request.round())
                        .setEpoch(request.epoch())
                        .setOpen(request.open())
                        .setLeaseMillis(request.leaseMillis()))
                .build();
    }

    /** The frame of the answer to a peer's request. */
    public static LinkFrame frame(PeerAnswer answer) {
        return newFrame()
                .setPeerAnswer(PeerAnswerMessage.newBuilder()
                        .setMember(answer.member())
                        .setSession(answer.session())
                        .setRound(answer.round())
                        .setEpoch(answer.epoch())
                        .setGranted(answer.granted())
                        .setReason(cut(answer.reason())))
                .build();
    }

    private static PeeringMessage message(Peering peering) {
        PeeringMessage.Builder message = PeeringMessage.newBuilder()
                .addAllList(peering.list())
                .setRememberedEpoch(peering.rememberedEpoch())
                .setPromised(peering.promised())
                .setAskedMillis(peering.askedMillis())
                .setStamp(message(peering.stamp()));
        Endpoint agent = peering.agent();
        if (agent != null) {
            message.setAgent(message(agent));
        }
        return message.build();
    }

    private static EpochStampMessage message(EpochStamp stamp) {
        return EpochStampMessage.newBuilder()
                .setGroupId(stamp.groupId())
                .setEpoch(stamp.epoch())
                .setRevision(stamp.revision())
                .setToken(stamp.token())
                .setPrimary(stamp.primary())
                .build();
    }

    private static PeerListMessage message(PeerList list) {
        PeerListMessage.Builder message = PeerListMessage.newBuilder().setHold(list.hold());
        for (Peer peer : list.peers()) {
            message.addPeers(PeerMessage.newBuilder().setMember(peer.member()).setAgent(message(peer.agent())));
        }
        return message.build();
    }

    private static GuardMessage message(Guard guard) {
        return GuardMessage.newBuilder()
                .setKind(message(guard.kind()))
                .setWithinMillis(guard.withinMillis())
                .build();
    }

    private static SightingMessage message(Sighting sighting) {
        SightingMessage.Builder message = SightingMessage.newBuilder()
                .setGroup(sighting.group())
                .setMember(sighting.member())
                .setSite(sighting.site())
                .setEngine(sighting.engine())
                .setPositionKind(message(sighting.positionKind()))
                .setAddress(message(sighting.address()))
                .setState(message(sighting.state()))
                .setDetail(cut(sighting.detail()))
                .setInstance(sighting.instance())
                .setServerId(sighting.serverId())
                .setVersion(sighting.version())
                .setWritable(sighting.writable())
                .setReceiving(sighting.receiving())
                .setApplying(sighting.applying())
                .setReceived(sighting.received())
                .setApplied(sighting.applied())
                .setLagMillis(sighting.lagMillis())
                .setSourceHeardMillis(sighting.sourceHeardMillis())
                .setAcceptedTerm(sighting.acceptedTerm())
                .setAcceptedEpoch(sighting.acceptedEpoch())
                .setSealedEpoch(sighting.sealedEpoch())
                .setFencedEpoch(sighting.fencedEpoch())
                .setOpenEpoch(sighting.openEpoch())
                .setAcknowledgers(sighting.acknowledgers())
                .setAcknowledgersRequired(sighting.acknowledgersRequired())
                .setWaitingMillis(sighting.waitingMillis())
                .setHistoryComplete(sighting.historyComplete())
                .setPriority(sighting.priority())
                .setPeering(message(sighting.peering()))
                .setUnconfirmedStart(sighting.contents().unconfirmedStart())
                .setRebuilding(sighting.rebuilding())
                .setSurplus(cut(sighting.surplus()))
                .setGuard(message(sighting.guard()))
                .setFitness(message(sighting.fitness()));
        if (sighting.acknowledgements().replicas().known()) {
            message.setReplicas(message(sighting.acknowledgements().replicas()));
        }
        Endpoint source = sighting.source();
        if (source != null) {
            message.setSource(message(source));
        }
        ClusterNode node = sighting.node();
        if (node != null) {
            message.setNode(message(node));
        }
        addProblems(sighting.problems(), message::addProblems);
        return message.build();
    }

    private static FitnessMessage message(Fitness fitness) {
        FitnessMessage.Builder message = FitnessMessage.newBuilder()
                .setPurged(fitness.purged())
                .setLostMillisAndOne(fitness.lostMillis() + 1)
                .setEmpty(fitness.empty())
                .setPriorPosition(fitness.prior().position())
                .setPriorSlack(fitness.prior().slack())
                .setPriorRolledBack(fitness.prior().rolledBack())
                .setRefusesReaders(fitness.refusesReaders());
        if (!fitness.setup().equals(Setup.UNKNOWN)) {
            message.setSetup(message(fitness.setup()));
        }
        addProblems(fitness.obstacles(), message::addObstacles);
        fitness.unreached()
                .forEach((member, why) -> message.addUnreached(UnreachedMessage.newBuilder()
                        .setMember(member)
                        .setReason(cut(why.reason()))
                        .setRefused(why.refused())));
        return message.build();
    }

    private static SetupMessage message(Setup setup) {
        SetupMessage.Builder message = SetupMessage.newBuilder().setKind(setup.kind());
        setup.accounts().forEach((name, digest) -> message.addAccounts(named(cut(name), digest)));
        setup.settings().forEach((name, value) -> message.addSettings(named(name, cut(value))));
        return message.build();
    }

    /** The clients choose these texts, so they are cut to what the reader accepts. */
    private static ReplicaConnectionsMessage message(ReplicaConnections replicas) {
        ReplicaConnectionsMessage.Builder message =
                ReplicaConnectionsMessage.newBuilder().setAcknowledging(replicas.acknowledging());
        for (ReplicaConnections.Connection connection : replicas.connections()) {
            message.addConnections(named(
                    Printable.cut(connection.serverId(), WireLimits.NAME),
                    Printable.cut(connection.address(), WireLimits.NAME)));
        }
        return message.build();
    }

    private static NamedTextMessage named(String name, String text) {
        return NamedTextMessage.newBuilder().setName(name).setText(text).build();
    }

    /** Passes each problem to the consumer as a message. If there are too many problems, the least severe ones are left out. */
    public static void addProblems(List<Problem> problems, Consumer<ProblemMessage> message) {
        List<Problem> sent = problems.size() <= WireLimits.SENTENCES
                ? problems
                : problems.stream()
                        .sorted(Problem.WORST_FIRST)
                        .limit(WireLimits.SENTENCES)
                        .toList();
        for (Problem problem : sent) {
            message.accept(ProblemMessage.newBuilder()
                    .setCode(problem.code().name())
                    .setSeverity(message(problem.severity()))
                    .setMessage(Printable.cut(problem.message(), WireLimits.PROBLEM_TEXT))
                    .setRemedy(Printable.cut(problem.remedy(), WireLimits.PROBLEM_TEXT))
                    .build());
        }
    }

    private static SeverityMessage message(Severity severity) {
        return switch (severity) {
            case INFO -> SeverityMessage.SEVERITY_INFO;
            case WARNING -> SeverityMessage.SEVERITY_WARNING;
            case CRITICAL -> SeverityMessage.SEVERITY_CRITICAL;
        };
    }

    private static void addSentences(List<String> sentences, Consumer<String> message) {
        for (String sentence : sentences.subList(0, Math.min(sentences.size(), WireLimits.SENTENCES))) {
            message.accept(cut(sentence));
        }
    }

    private static ClusterNodeMessage message(ClusterNode node) {
        ClusterNodeMessage.Builder message = ClusterNodeMessage.newBuilder()
                .setName(node.name())
                .setTerm(node.term())
                .setCluster(node.cluster());
        node.nodes()
                .forEach((name, address) -> message.addNodes(
                        NodeAddressMessage.newBuilder().setName(name).setAddress(message(address))));
        addSentences(node.figures(), message::addFigures);
        return message.build();
    }

    private static GoalMessage message(Goal goal) {
        GoalMessage.Builder message = GoalMessage.newBuilder()
                .setTerm(goal.term())
                .setEpoch(goal.epoch())
                .setRole(message(goal.role()))
                .setUpTo(goal.upTo())
                .setLeaseMillis(goal.leaseMillis())
                .setAcknowledgers(goal.acknowledgers())
                .setAcknowledges(goal.acknowledges())
                .setPrimaryPosition(goal.primaryPosition())
                .setPeers(message(goal.peers()))
                .setReason(cut(goal.reason()))
                .setStamp(message(goal.stamp()));
        goal.others()
                .forEach((member, address) -> message.addOthers(
                        NodeAddressMessage.newBuilder().setName(member).setAddress(message(address))));
        Endpoint source = goal.source();
        if (source != null) {
            message.setSource(message(source));
        }
        return message.build();
    }

    private static EndpointMessage message(Endpoint endpoint) {
        return EndpointMessage.newBuilder()
                .setHost(endpoint.host())
                .setPort(endpoint.port())
                .build();
    }

    private static StateMessage message(ServerState state) {
        return switch (state) {
            case UNKNOWN -> StateMessage.STATE_UNKNOWN;
            case RUNNING -> StateMessage.STATE_RUNNING;
            case STARTING -> StateMessage.STATE_STARTING;
            case REFUSING -> StateMessage.STATE_REFUSING;
            case HUNG -> StateMessage.STATE_HUNG;
            case DEAD -> StateMessage.STATE_DEAD;
        };
    }

    private static RoleMessage message(Role role) {
        return switch (role) {
            case OBSERVE -> RoleMessage.ROLE_OBSERVE;
            case PRIMARY -> RoleMessage.ROLE_PRIMARY;
            case REPLICA -> RoleMessage.ROLE_REPLICA;
            case SEALED -> RoleMessage.ROLE_SEALED;
            case FENCED -> RoleMessage.ROLE_FENCED;
            case DRAINED -> RoleMessage.ROLE_DRAINED;
            case REBUILT -> RoleMessage.ROLE_REBUILT;
            case KILLED -> RoleMessage.ROLE_KILLED;
        };
    }

    private static GuardKindMessage message(Guard.Kind kind) {
        return switch (kind) {
            case NONE -> GuardKindMessage.GUARD_NONE;
            case WATCHDOG -> GuardKindMessage.GUARD_WATCHDOG;
            case STOP_HOOK -> GuardKindMessage.GUARD_STOP_HOOK;
            case LATE -> GuardKindMessage.GUARD_LATE;
            case IN_TIME -> GuardKindMessage.GUARD_IN_TIME;
            case ALWAYS -> GuardKindMessage.GUARD_ALWAYS;
        };
    }

    private static PositionKindMessage message(PositionKind kind) {
        return switch (kind) {
            case MYSQL_GTID -> PositionKindMessage.POSITION_MYSQL_GTID;
            case MARIADB_GTID -> PositionKindMessage.POSITION_MARIADB_GTID;
            case REPLICATION_OFFSET -> PositionKindMessage.POSITION_REPLICATION_OFFSET;
            case STREAM_OFFSETS -> PositionKindMessage.POSITION_STREAM_OFFSETS;
        };
    }

    private static String cut(String sentence) {
        return Printable.cut(sentence, WireLimits.SENTENCE);
    }

    private static LinkFrame.Builder newFrame() {
        return LinkFrame.newBuilder().setFormatVersion(FormatVersion.CURRENT);
    }

    private static LinkFrame pong(boolean lacksBasis) {
        return newFrame()
                .setPong(PongMessage.newBuilder().setLacksBasis(lacksBasis))
                .build();
    }
}
