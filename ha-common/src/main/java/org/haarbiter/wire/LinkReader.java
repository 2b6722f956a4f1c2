package org.haarbiter.wire;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.haarbiter.words.Acknowledgements;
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
import org.haarbiter.words.PriorPosition;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ReplicaConnections;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Setup;
import org.haarbiter.words.Severity;
import org.haarbiter.words.Sighting;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;

/**
 * Translates wire messages to words. All network input is checked here and nowhere later. A word that was read is complete and in
 * range. Its positions are written in one form, without what an agent puts around them. Each connection has its own reader, since a
 * reader remembers the position that it read last. For one thread.
 */
public final class LinkReader {
    private static final Pattern HOST = Pattern.compile("[A-Za-z0-9._:%-]{0," + WireLimits.NAME + "}");

    private static final Map<String, ProblemCode> CODES =
            Arrays.stream(ProblemCode.values()).collect(Collectors.toUnmodifiableMap(ProblemCode::name, code -> code));

    private @Nullable PositionKind lastKind;
    private String lastText = "";
    private String lastPosition = "";
    private int ranges;
    private @Nullable Heartbeat basis;

    /**
     * Reads a heartbeat.
     *
     * @throws WireException naming the first field that isn't as it must be
     */
    public Heartbeat heartbeat(HeartbeatMessage message) throws WireException {
        if (!message.hasSighting()) {
            throw new WireException("heartbeat.sighting", "missing", "given");
        }
        ranges = 0;
        Heartbeat whole = new Heartbeat(
                message.getSession(),
                positive("heartbeat.sequence", message.getSequence()),
                positive("heartbeat.look_answered", message.getLookAnswered()),
                sighting(message.getSighting()));
        basis = whole;
        return whole;
    }

    /**
     * Reads a brief heartbeat. All but its figures are the very objects of its basis.
     *
     * @return null if its basis isn't the whole heartbeat that was read last
     * @throws WireException naming the field that is out of range
     */
    public @Nullable Heartbeat heartbeat(BriefMessage message) throws WireException {
        Heartbeat whole = basis;
        if (whole == null || whole.sequence() != message.getBasis()) {
            return null;
        }
        ranges = 0;
        PositionKind kind = whole.sighting().positionKind();
        String received = position("brief.received", kind, message.getReceived());
        return new Heartbeat(
                whole.session(),
                positive("brief.sequence", message.getSequence()),
                positive("brief.look_answered", message.getLookAnswered()),
                whole.sighting()
                        .withFigures(
                                received,
                                message.hasApplied() ? position("brief.applied", kind, message.getApplied()) : received,
                                orUnknown("brief.lag_millis", message.getLagMillis()),
                                orUnknown("brief.source_heard_millis", message.getSourceHeardMillis()),
                                orUnknown("brief.waiting_millis", message.getWaitingMillis()),
                                orUnknown("brief.asked_millis", message.getAskedMillis())));
    }

    /** How many ranges the positions of the last heartbeat had. */
    public int ranges() {
        return ranges;
    }

    /**
     * Reads an answer.
     *
     * @throws WireException naming the first field that isn't as it must be
     */
    public static Answer answer(AnswerMessage message) throws WireException {
        if (!message.hasGoal()) {
            throw new WireException("answer.goal", "missing", "given");
        }
        return new Answer(
                message.getSession(), positive("answer.sequence", message.getSequence()), goal(message.getGoal()));
    }

    /**
     * Reads a brief answer.
     *
     * @param basis the whole answer before it; null if there was none, or a frame was dropped since
     * @throws WireException without a basis, or naming the field that is out of range
     */
    public static Answer answer(BriefAnswerMessage message, @Nullable Answer basis) throws WireException {
        if (basis == null) {
            throw new WireException("frame", "a brief answer", "a whole one first");
        }
        return new Answer(
                basis.session(),
                positive("brief_answer.sequence", message.getSequence()),
                basis.goal()
                        .withPrimaryPosition(bounded(
                                "brief_answer.primary_position", message.getPrimaryPosition(), WireLimits.POSITION)));
    }

    private Sighting sighting(SightingMessage message) throws WireException {
        PositionKind kind = kind(message.getPositionKindValue(), message.getPositionKind());
        Sighting.Speaker speaker = new Sighting.Speaker(
                name("sighting.group", message.getGroup()),
                name("sighting.member", message.getMember()),
                bounded("sighting.site", message.getSite(), WireLimits.NAME),
                bounded("sighting.engine", message.getEngine(), WireLimits.NAME),
                kind,
                endpoint("sighting.address", message.hasAddress(), message.getAddress()));
        return new Sighting(
                speaker,
                new ServerStatus(
                        state(message.getStateValue(), message.getState()),
                        bounded("sighting.detail", message.getDetail(), WireLimits.SENTENCE),
                        bounded("sighting.instance", message.getInstance(), WireLimits.NAME),
                        bounded("sighting.server_id", message.getServerId(), WireLimits.NAME),
                        bounded("sighting.version", message.getVersion(), WireLimits.NAME),
                        message.getWritable()),
                new ReplicationStatus(
                        message.hasSource() ? endpoint("sighting.source", true, message.getSource()) : null,
                        message.getReceiving(),
                        message.getApplying(),
                        position("sighting.received", kind, message.getReceived()),
                        position("sighting.applied", kind, message.getApplied()),
                        orUnknown("sighting.lag_millis", message.getLagMillis()),
                        orUnknown("sighting.source_heard_millis", message.getSourceHeardMillis())),
                new Sighting.Epochs(
                        positive("sighting.accepted_term", message.getAcceptedTerm()),
                        positive("sighting.accepted_epoch", message.getAcceptedEpoch()),
                        positive("sighting.sealed_epoch", message.getSealedEpoch()),
                        positive("sighting.fenced_epoch", message.getFencedEpoch()),
                        positive("sighting.open_epoch", message.getOpenEpoch())),
                new Acknowledgements(
                        (int) orUnknown("sighting.acknowledgers", message.getAcknowledgers()),
                        (int) positive("sighting.acknowledgers_required", message.getAcknowledgersRequired()),
                        orUnknown("sighting.waiting_millis", message.getWaitingMillis()),
                        message.hasReplicas() ? replicas(message.getReplicas()) : ReplicaConnections.UNKNOWN),
                new Sighting.Contents(
                        message.getHistoryComplete(),
                        message.getRebuilding(),
                        bounded("sighting.surplus", message.getSurplus(), WireLimits.SENTENCE),
                        message.getUnconfirmedStart()),
                (int) positive("sighting.priority", message.getPriority()),
                peering(message.getPeering()),
                guard(message.getGuard()),
                message.hasNode() ? node(kind, message.getNode()) : null,
                speaker.attribute(problems("sighting.problems", message.getProblemsList())),
                fitness(speaker, message.getFitness()));
    }

    /**
     * Reads problems, which have no subject and no command. A newer agent may send a code or a severity
     * that this version lacks. Rejecting its heartbeat would make a healthy member
     * unreachable, so such a code becomes {@link ProblemCode#UNKNOWN_PROBLEM}, and such a severity a warning.
     */
    public static List<Problem> problems(String field, List<ProblemMessage> messages) throws WireException {
        if (messages.size() > WireLimits.SENTENCES) {
            throw new WireException(field, messages.size() + " problems", "at most " + WireLimits.SENTENCES);
        }
        List<Problem> problems = new ArrayList<>();
        for (ProblemMessage each : messages) {
            String name = bounded(field + ".code", each.getCode(), WireLimits.NAME);
            String text = bounded(field + ".message", each.getMessage(), WireLimits.PROBLEM_TEXT);
            ProblemCode code = CODES.get(name);
            problems.add(new Problem(
                    code == null ? ProblemCode.UNKNOWN_PROBLEM : code,
                    severity(each.getSeverity()),
                    "",
                    code == null ? name + ": " + text : text,
                    bounded(field + ".remedy", each.getRemedy(), WireLimits.PROBLEM_TEXT),
                    ""));
        }
        return problems;
    }

    private static Severity severity(SeverityMessage message) {
        return switch (message) {
            case SEVERITY_INFO -> Severity.INFO;
            case SEVERITY_WARNING, UNRECOGNIZED -> Severity.WARNING;
            case SEVERITY_CRITICAL -> Severity.CRITICAL;
        };
    }

    private Fitness fitness(Sighting.Speaker speaker, FitnessMessage message) throws WireException {
        checkPeers("sighting.fitness.unreached", message.getUnreachedCount());
        TreeMap<String, Unreached> unreached = new TreeMap<>();
        for (UnreachedMessage each : message.getUnreachedList()) {
            unreached.put(
                    name("sighting.fitness.unreached.member", each.getMember()),
                    new Unreached(
                            bounded("sighting.fitness.unreached.reason", each.getReason(), WireLimits.SENTENCE),
                            each.getRefused()));
        }
        return new Fitness(
                speaker.attribute(problems("sighting.fitness.obstacles", message.getObstaclesList())),
                unreached,
                position("sighting.fitness.purged", speaker.positionKind(), message.getPurged()),
                positive("sighting.fitness.lost_millis_and_one", message.getLostMillisAndOne()) - 1,
                message.getEmpty(),
                message.getRefusesReaders(),
                message.hasSetup() ? setup(message.getSetup()) : Setup.UNKNOWN,
                new PriorPosition(
                        position("sighting.fitness.prior_position", speaker.positionKind(), message.getPriorPosition()),
                        positive("sighting.fitness.prior_slack", message.getPriorSlack()),
                        message.getPriorRolledBack()));
    }

    private static Setup setup(SetupMessage message) throws WireException {
        return new Setup(
                bounded("sighting.fitness.setup.kind", message.getKind(), WireLimits.NAME),
                texts("sighting.fitness.setup.accounts", message.getAccountsList()),
                texts("sighting.fitness.setup.settings", message.getSettingsList()));
    }

    private static TreeMap<String, String> texts(String field, List<NamedTextMessage> texts) throws WireException {
        if (texts.size() > Setup.MOST) {
            throw new WireException(field, texts.size() + " texts", "at most " + Setup.MOST);
        }
        TreeMap<String, String> printable = new TreeMap<>();
        for (NamedTextMessage text : texts) {
            printable.put(
                    bounded(field, text.getName(), WireLimits.SENTENCE),
                    bounded(field, text.getText(), WireLimits.SENTENCE));
        }
        return printable;
    }

    private static ClusterNode node(PositionKind kind, ClusterNodeMessage message) throws WireException {
        if (!kind.streamed()) {
            throw new WireException("sighting.node", "given", "missing: the member is one server");
        }
        if (message.getNodesCount() > WireLimits.NODES) {
            throw new WireException(
                    "sighting.node.nodes", message.getNodesCount() + " nodes", "at most " + WireLimits.NODES);
        }
        TreeMap<String, Endpoint> nodes = new TreeMap<>();
        for (NodeAddressMessage node : message.getNodesList()) {
            nodes.put(
                    name("sighting.node.nodes.name", node.getName()),
                    endpoint("sighting.node.nodes.address", node.hasAddress(), node.getAddress()));
        }
        return new ClusterNode(
                name("sighting.node.name", message.getName()),
                positive("sighting.node.term", message.getTerm()),
                bounded("sighting.node.cluster", message.getCluster(), WireLimits.NAME),
                nodes,
                sentences("sighting.node.figures", message.getFiguresList()));
    }

    private static Goal goal(GoalMessage message) throws WireException {
        checkPeers("goal.others", message.getOthersCount());
        TreeMap<String, Endpoint> others = new TreeMap<>();
        for (NodeAddressMessage other : message.getOthersList()) {
            others.put(
                    name("goal.others.name", other.getName()),
                    endpoint("goal.others.address", other.hasAddress(), other.getAddress()));
        }
        return new Goal(
                positive("goal.term", message.getTerm()),
                positive("goal.epoch", message.getEpoch()),
                role(message.getRoleValue(), message.getRole()),
                message.hasSource() ? endpoint("goal.source", true, message.getSource()) : null,
                bounded("goal.up_to", message.getUpTo(), WireLimits.POSITION),
                positive("goal.lease_millis", message.getLeaseMillis()),
                (int) positive("goal.acknowledgers", message.getAcknowledgers()),
                message.getAcknowledges(),
                bounded("goal.primary_position", message.getPrimaryPosition(), WireLimits.POSITION),
                peers(message.getPeers()),
                bounded("goal.reason", message.getReason(), WireLimits.SENTENCE),
                others,
                stamp("goal.stamp", message.getStamp()));
    }

    /**
     * Reads a peer's request for a lease.
     *
     * @throws WireException naming the first field that isn't as it must be
     */
    public static PeerRequest request(PeerRequestMessage message) throws WireException {
        long lease = positive("peer_request.lease_millis", message.getLeaseMillis());
        if (lease > WireLimits.LEASE_MILLIS) {
            throw new WireException("peer_request.lease_millis", lease, "at most " + WireLimits.LEASE_MILLIS);
        }
        return new PeerRequest(
                name("peer_request.group", message.getGroup()),
                name("peer_request.member", message.getMember()),
                message.getSession(),
                positive("peer_request.round", message.getRound()),
                positive("peer_request.epoch", message.getEpoch()),
                message.getOpen(),
                lease);
    }

    /**
     * Reads the answer to a peer's request for a lease.
     *
     * @throws WireException naming the first field that isn't as it must be
     */
    public static PeerAnswer answer(PeerAnswerMessage message) throws WireException {
        return new PeerAnswer(
                name("peer_answer.member", message.getMember()),
                message.getSession(),
                positive("peer_answer.round", message.getRound()),
                positive("peer_answer.epoch", message.getEpoch()),
                message.getGranted(),
                bounded("peer_answer.reason", message.getReason(), WireLimits.SENTENCE));
    }

    private static Peering peering(PeeringMessage message) throws WireException {
        List<String> list = message.getListList();
        checkPeers("sighting.peering.list", list.size());
        for (String member : list) {
            name("sighting.peering.list", member);
        }
        return new Peering(
                message.hasAgent() ? endpoint("sighting.peering.agent", true, message.getAgent()) : null,
                list,
                positive("sighting.peering.remembered_epoch", message.getRememberedEpoch()),
                message.getPromised(),
                orUnknown("sighting.peering.asked_millis", message.getAskedMillis()),
                stamp("sighting.peering.stamp", message.getStamp()));
    }

    private static EpochStamp stamp(String field, EpochStampMessage message) throws WireException {
        return new EpochStamp(
                message.getGroupId(),
                positive(field + ".epoch", message.getEpoch()),
                positive(field + ".revision", message.getRevision()),
                message.getToken(),
                message.getPrimary().isEmpty() ? "" : name(field + ".primary", message.getPrimary()));
    }

    private static Guard guard(GuardMessage message) throws WireException {
        return new Guard(guardKind(message.getKindValue(), message.getKind()), (int)
                positive("sighting.guard.within_millis", message.getWithinMillis()));
    }

    private static PeerList peers(PeerListMessage message) throws WireException {
        checkPeers("goal.peers", message.getPeersCount());
        List<Peer> peers = new ArrayList<>();
        for (PeerMessage peer : message.getPeersList()) {
            peers.add(new Peer(
                    name("goal.peers.member", peer.getMember()),
                    endpoint("goal.peers.agent", peer.hasAgent(), peer.getAgent())));
        }
        return new PeerList(peers, message.getHold());
    }

    private static void checkPeers(String field, int count) throws WireException {
        if (count > WireLimits.PEERS) {
            throw new WireException(field, count + " members", "at most " + WireLimits.PEERS);
        }
    }

    private String position(String field, PositionKind kind, String text) throws WireException {
        bounded(field, text, WireLimits.POSITION);
        int own = ranges(text);
        if (own > WireLimits.RANGES) {
            throw new WireException(field, own + " ranges", "at most " + WireLimits.RANGES);
        }
        ranges += own;
        // Mostly the same as the field before, or as in the heartbeat before: parsing a long set is what costs.
        if (kind != lastKind || !text.equals(lastText)) {
            try {
                lastPosition = kind.parse(text).toString();
            } catch (IllegalArgumentException e) {
                throw new WireException(field + ": " + e.getMessage());
            }
            lastKind = kind;
            lastText = text;
        }
        return lastPosition;
    }

    /** Counts the colons and commas in a position. In every notation one of them comes before each range or part. */
    private static int ranges(String text) {
        int count = 0;
        for (int i = 0; i < text.length(); i++) {
            char next = text.charAt(i);
            count += next == ':' || next == ',' ? 1 : 0;
        }
        return count;
    }

    private static Endpoint endpoint(String field, boolean given, EndpointMessage message) throws WireException {
        if (!given) {
            throw new WireException(field, "missing", "given");
        }
        if (!HOST.matcher(message.getHost()).matches()) {
            throw new WireException(field + ".host", message.getHost(), "a name or an address");
        }
        try {
            return new Endpoint(message.getHost(), message.getPort());
        } catch (IllegalArgumentException e) {
            throw new WireException(field + "." + e.getMessage());
        }
    }

    private static PositionKind kind(int number, PositionKindMessage message) throws WireException {
        return switch (message) {
            case POSITION_MYSQL_GTID -> PositionKind.MYSQL_GTID;
            case POSITION_MARIADB_GTID -> PositionKind.MARIADB_GTID;
            case POSITION_REPLICATION_OFFSET -> PositionKind.REPLICATION_OFFSET;
            case POSITION_STREAM_OFFSETS -> PositionKind.STREAM_OFFSETS;
            case POSITION_UNSPECIFIED, UNRECOGNIZED ->
                throw new WireException(
                        "sighting.position_kind",
                        number,
                        "1 (MySQL GTIDs), 2 (MariaDB GTIDs), 3 (Redis replication offsets) or 4 (stream offsets)");
        };
    }

    private static ServerState state(int number, StateMessage message) throws WireException {
        return switch (message) {
            case STATE_UNKNOWN -> ServerState.UNKNOWN;
            case STATE_RUNNING -> ServerState.RUNNING;
            case STATE_STARTING -> ServerState.STARTING;
            case STATE_REFUSING -> ServerState.REFUSING;
            case STATE_HUNG -> ServerState.HUNG;
            case STATE_DEAD -> ServerState.DEAD;
            case UNRECOGNIZED -> throw new WireException("sighting.state", number, "0 to 5");
        };
    }

    private static Role role(int number, RoleMessage message) throws WireException {
        return switch (message) {
            case ROLE_OBSERVE -> Role.OBSERVE;
            case ROLE_PRIMARY -> Role.PRIMARY;
            case ROLE_REPLICA -> Role.REPLICA;
            case ROLE_SEALED -> Role.SEALED;
            case ROLE_FENCED -> Role.FENCED;
            case ROLE_DRAINED -> Role.DRAINED;
            case ROLE_REBUILT -> Role.REBUILT;
            case ROLE_KILLED -> Role.KILLED;
            case UNRECOGNIZED -> throw new WireException("goal.role", number, "0 to 6");
        };
    }

    private static Guard.Kind guardKind(int number, GuardKindMessage message) throws WireException {
        return switch (message) {
            case GUARD_NONE -> Guard.Kind.NONE;
            case GUARD_WATCHDOG -> Guard.Kind.WATCHDOG;
            case GUARD_STOP_HOOK -> Guard.Kind.STOP_HOOK;
            case GUARD_LATE -> Guard.Kind.LATE;
            case GUARD_IN_TIME -> Guard.Kind.IN_TIME;
            case GUARD_ALWAYS -> Guard.Kind.ALWAYS;
            case UNRECOGNIZED -> throw new WireException("sighting.guard.kind", number, "0 to 5");
        };
    }

    private static long positive(String field, long value) throws WireException {
        if (value < 0) {
            throw new WireException(field, value, "0 or more");
        }
        return value;
    }

    private static long orUnknown(String field, long value) throws WireException {
        if (value < -1) {
            throw new WireException(field, value, "0 or more, or -1 where unknown");
        }
        return value;
    }

    private static String name(String field, String text) throws WireException {
        if (text.isEmpty()) {
            throw new WireException(field, "empty", "1 to " + WireLimits.NAME + " characters");
        }
        String printable = bounded(field, text, WireLimits.NAME);
        if (!printable.equals(text)) {
            throw new WireException(field, "'" + printable + "'", "letters, digits and signs");
        }
        return text;
    }

    /** Checks a text's length. A text for people is also made safe for their terminals. */
    private static String bounded(String field, String text, int limit) throws WireException {
        if (text.length() > limit) {
            throw new WireException(field, text.length() + " characters", "at most " + limit);
        }
        // Servers write positions in several lines.
        return limit == WireLimits.POSITION ? text : Printable.of(text);
    }

    private static ReplicaConnections replicas(ReplicaConnectionsMessage message) throws WireException {
        String field = "sighting.replicas";
        if (message.getConnectionsCount() > ReplicaConnections.MAX) {
            throw new WireException(
                    field, message.getConnectionsCount() + " connections", "at most " + ReplicaConnections.MAX);
        }
        List<ReplicaConnections.Connection> connections = new ArrayList<>();
        for (NamedTextMessage connection : message.getConnectionsList()) {
            connections.add(new ReplicaConnections.Connection(
                    bounded(field, connection.getName(), WireLimits.NAME),
                    bounded(field, connection.getText(), WireLimits.NAME)));
        }
        return ReplicaConnections.of((int) positive(field + ".acknowledging", message.getAcknowledging()), connections);
    }

    private static List<String> sentences(String field, List<String> texts) throws WireException {
        if (texts.size() > WireLimits.SENTENCES) {
            throw new WireException(field, texts.size() + " sentences", "at most " + WireLimits.SENTENCES);
        }
        List<String> printable = new ArrayList<>();
        for (String text : texts) {
            printable.add(bounded(field, text, WireLimits.SENTENCE));
        }
        return printable;
    }
}
