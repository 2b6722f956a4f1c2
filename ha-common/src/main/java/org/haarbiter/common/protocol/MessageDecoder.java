package org.haarbiter.common.protocol;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.goal.ErrantGoal;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.NeededThreads;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.PreparationTask.Action;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.DataContents;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.ErrantInspection;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.KillReason;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.PreparationStatus;
import org.haarbiter.common.model.report.PriorPosition;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.model.report.ServerKill;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.model.text.TextSanitizer;
import org.jspecify.annotations.Nullable;

/**
 * Converts wire messages to model objects. All network input is validated here and nowhere later, so a decoded object
 * is complete and in range, and its positions are in canonical form. Each connection has its own decoder, which caches
 * the last position. Not thread-safe.
 */
public final class MessageDecoder {
    private static final Pattern HOST = Pattern.compile("[A-Za-z0-9._:%-]{0," + WireLimits.MAX_NAME + "}");

    private static final Map<String, ProblemCode> CODES =
            Arrays.stream(ProblemCode.values()).collect(Collectors.toUnmodifiableMap(ProblemCode::name, code -> code));

    private @Nullable ReplicationProtocol lastKind;
    private String lastText = "";
    private String lastPosition = "";
    private int ranges;
    private @Nullable Heartbeat base;

    /**
     * Decodes a full heartbeat.
     *
     * @throws WireException for the first invalid field
     */
    public Heartbeat heartbeat(HeartbeatMessage message) throws WireException {
        if (!message.hasReport()) {
            throw new WireException("heartbeat.report", "missing", "present");
        }
        ranges = 0;
        Heartbeat full = new Heartbeat(
                message.getSession(),
                nonNegative("heartbeat.sequence", message.getSequence()),
                nonNegative("heartbeat.probed_after_sequence", message.getProbedAfterSequence()),
                report(message.getReport()));
        base = full;
        return full;
    }

    /**
     * Decodes a delta heartbeat. The result shares all objects except the progress values with its base.
     *
     * @return null if its base is not the last full heartbeat decoded
     * @throws WireException if a field is out of range
     */
    public @Nullable Heartbeat heartbeat(DeltaHeartbeatMessage message) throws WireException {
        Heartbeat full = base;
        if (full == null || full.sequence() != message.getBaseSequence()) {
            return null;
        }
        ranges = 0;
        ReplicationProtocol kind = full.report().protocol();
        String received = position("delta_heartbeat.received", kind, message.getReceived());
        return new Heartbeat(
                full.session(),
                nonNegative("delta_heartbeat.sequence", message.getSequence()),
                nonNegative("delta_heartbeat.probed_after_sequence", message.getProbedAfterSequence()),
                full.report()
                        .withProgress(
                                received,
                                message.hasApplied()
                                        ? position("delta_heartbeat.applied", kind, message.getApplied())
                                        : received,
                                nonNegativeOrUnknown("delta_heartbeat.lag_millis", message.getLagMillis()),
                                nonNegativeOrUnknown(
                                        "delta_heartbeat.source_last_seen_millis", message.getSourceLastSeenMillis()),
                                nonNegativeOrUnknown("delta_heartbeat.waiting_millis", message.getWaitingMillis()),
                                gtidSet("delta_heartbeat.waiting_commits", kind, message.getWaitingCommits()),
                                nonNegativeOrUnknown(
                                        "delta_heartbeat.last_request_millis", message.getLastRequestMillis())));
    }

    /** The number of ranges in the positions of the last heartbeat. */
    public int ranges() {
        return ranges;
    }

    /**
     * Decodes a full response.
     *
     * @throws WireException for the first invalid field
     */
    public static HeartbeatResponse response(HeartbeatResponseMessage message) throws WireException {
        if (!message.hasGoal()) {
            throw new WireException("response.goal", "missing", "present");
        }
        return new HeartbeatResponse(
                message.getSession(), nonNegative("response.sequence", message.getSequence()), goal(message.getGoal()));
    }

    /**
     * Decodes a delta response.
     *
     * @param base the preceding full response; null if there was none, or a frame was dropped since
     * @throws WireException if there is no base or a field is out of range
     */
    public static HeartbeatResponse response(DeltaResponseMessage message, @Nullable HeartbeatResponse base)
            throws WireException {
        if (base == null) {
            throw new WireException("frame", "a delta response", "preceded by a full response");
        }
        return new HeartbeatResponse(
                base.session(),
                nonNegative("delta_response.sequence", message.getSequence()),
                base.goal()
                        .withPrimaryPosition(
                                !message.hasPrimaryPosition()
                                        ? null
                                        : bounded(
                                                "delta_response.primary_position",
                                                message.getPrimaryPosition(),
                                                WireLimits.MAX_POSITION)));
    }

    private MemberReport report(MemberReportMessage message) throws WireException {
        ReplicationProtocol kind = kind(message.getProtocolValue(), message.getProtocol());
        MemberReport.Identity identity = new MemberReport.Identity(
                name("report.group", message.getGroup()),
                name("report.member", message.getMember()),
                bounded("report.site", message.getSite(), WireLimits.MAX_NAME),
                bounded("report.engine", message.getEngine(), WireLimits.MAX_NAME),
                kind,
                hostPort("report.address", message.hasAddress(), message.getAddress()));
        return new MemberReport(
                identity,
                new ServerStatus(
                        state(message.getStateValue(), message.getState()),
                        bounded("report.detail", message.getDetail(), WireLimits.MAX_TEXT),
                        bounded("report.instance", message.getInstance(), WireLimits.MAX_NAME),
                        bounded("report.server_id", message.getServerId(), WireLimits.MAX_NAME),
                        bounded("report.version", message.getVersion(), WireLimits.MAX_NAME),
                        message.getWritable(),
                        message.hasShard() ? shard(message.getShard()) : null,
                        nonNegative("report.paused_millis", message.getPausedMillis()),
                        stateCause(message)),
                new ReplicationStatus(
                        message.hasSource() ? hostPort("report.source", true, message.getSource()) : null,
                        message.getReceiving(),
                        message.getApplying(),
                        position("report.received", kind, message.getReceived()),
                        position("report.applied", kind, message.getApplied()),
                        nonNegativeOrUnknown("report.lag_millis", message.getLagMillis()),
                        nonNegativeOrUnknown("report.source_last_seen_millis", message.getSourceLastSeenMillis())),
                new MemberReport.Epochs(
                        nonNegative("report.accepted_term", message.getAcceptedTerm()),
                        nonNegative("report.accepted_epoch", message.getAcceptedEpoch()),
                        nonNegative("report.sealed_epoch", message.getSealedEpoch()),
                        nonNegative("report.fenced_epoch", message.getFencedEpoch()),
                        nonNegative("report.writable_epoch", message.getWritableEpoch())),
                new AckStatus(
                        (int) nonNegativeOrUnknown("report.sync_replicas", message.getSyncReplicas()),
                        (int) nonNegativeOrUnknown("report.required_acks", message.getRequiredAcks()),
                        nonNegativeOrUnknown("report.waiting_millis", message.getWaitingMillis()),
                        gtidSet("report.waiting_commits", kind, message.getWaitingCommits()),
                        new CancelledCommits(
                                gtidSet("report.cancelled_up_to", kind, message.getCancelledUpTo()),
                                nonNegative("report.cancelled_epoch", message.getCancelledEpoch())),
                        gtidSet("report.unacked_up_to", kind, message.getUnackedUpTo()),
                        message.hasReplicas() ? replicas(message.getReplicas()) : ReplicaConnections.UNKNOWN),
                new MemberReport.DataStatus(
                        message.getHistoryComplete(),
                        message.getDataValidity().isEmpty()
                                ? DataValidity.VALID
                                : constant("report.data_validity", DataValidity.values(), message.getDataValidity()),
                        bounded("report.errant_transactions", message.getErrantTransactions(), WireLimits.MAX_TEXT),
                        message.getUnconfirmedStart(),
                        message.getEmpty(),
                        position("report.purged", kind, message.getPurged()),
                        nonNegative("report.lost_millis_plus_one", message.getLostMillisPlusOne()) - 1,
                        new PriorPosition(
                                position("report.prior_position", kind, message.getPriorPosition()),
                                nonNegative("report.prior_slack", message.getPriorSlack()),
                                message.getPriorRolledBack()),
                        message.getDataContents().isEmpty()
                                ? DataContents.UNKNOWN
                                : constant("report.data_contents", DataContents.values(), message.getDataContents())),
                (int) nonNegative("report.priority", message.getPriority()),
                peerLeaseStatus(message.getPeerLeaseStatus()),
                agentStatus(message.getAgentStatus()),
                watchdog(message.getWatchdog()),
                message.hasNode() ? node(kind, message.getNode()) : null,
                usage(message.getUsageList()),
                identity.attributeProblems(problems("report.problems", message.getProblemsList())),
                checks(identity, message.getChecks()),
                message.hasPreparation() ? preparation(message.getPreparation()) : null,
                virtualIps(message));
    }

    private static VirtualIpStatus virtualIps(MemberReportMessage message) throws WireException {
        if (message.getVirtualIpsCount() > VirtualIpStatus.MAX_ADDRESSES) {
            throw new WireException(
                    "report.virtual_ips",
                    message.getVirtualIpsCount() + " addresses",
                    "at most " + VirtualIpStatus.MAX_ADDRESSES);
        }
        List<String> addresses = new ArrayList<>();
        for (String address : message.getVirtualIpsList()) {
            addresses.add(bounded("report.virtual_ips", address, WireLimits.MAX_NAME));
        }
        return new VirtualIpStatus(addresses, message.getVirtualIpsHeld(), message.getVirtualIpsUnavailable());
    }

    /**
     * Decodes problems, which have no subject or command. A newer agent may send an unknown code or severity. Rejecting
     * its heartbeat would make a healthy member unreachable, so an unknown code becomes
     * {@link ProblemCode#UNKNOWN_PROBLEM} and an unknown severity becomes a warning.
     */
    public static List<Problem> problems(String field, List<ProblemMessage> messages) throws WireException {
        if (messages.size() > WireLimits.MAX_LIST_SIZE) {
            throw new WireException(field, messages.size() + " problems", "at most " + WireLimits.MAX_LIST_SIZE);
        }
        List<Problem> problems = new ArrayList<>();
        for (ProblemMessage entry : messages) {
            String name = bounded(field + ".code", entry.getCode(), WireLimits.MAX_NAME);
            String text = bounded(field + ".message", entry.getMessage(), WireLimits.MAX_PROBLEM_TEXT);
            ProblemCode code = CODES.get(name);
            problems.add(new Problem(
                    code == null ? ProblemCode.UNKNOWN_PROBLEM : code,
                    severity(entry.getSeverity()),
                    "",
                    code == null ? name + ": " + text : text,
                    bounded(field + ".remedy", entry.getRemedy(), WireLimits.MAX_PROBLEM_TEXT),
                    ""));
        }
        return problems;
    }

    private static ShardStatus shard(ShardStatusMessage message) throws WireException {
        return new ShardStatus(
                bounded("report.shard.cluster", message.getCluster(), WireLimits.MAX_NAME),
                (int) nonNegative("report.shard.primaries", message.getPrimaries()),
                nonNegative("report.shard.config_epoch", message.getConfigEpoch()),
                message.getServesSlots(),
                new ShardStatus.OpenSlots(
                        messages("report.shard.migration_peers", message.getMigrationPeersList()),
                        message.getMigrationRuledOut()),
                new ShardStatus.Primary(
                        bounded("report.shard.primary_id", message.getPrimaryId(), WireLimits.MAX_NAME),
                        message.getPrimaryFailed(),
                        nonNegative("report.shard.node_timeout_millis", message.getNodeTimeoutMillis())),
                message.getPersistent());
    }

    private static Severity severity(SeverityMessage message) {
        return switch (message) {
            case SEVERITY_INFO -> Severity.INFO;
            case SEVERITY_WARNING, UNRECOGNIZED -> Severity.WARNING;
            case SEVERITY_CRITICAL -> Severity.CRITICAL;
        };
    }

    private static List<ResourceUsage> usage(List<ResourceUsageMessage> messages) throws WireException {
        ResourceUsage.Resource[] resources = ResourceUsage.Resource.values();
        if (messages.size() > resources.length) {
            throw new WireException("report.usage", messages.size() + " resources", "at most " + resources.length);
        }
        List<ResourceUsage> usage = new ArrayList<>();
        for (ResourceUsageMessage message : messages) {
            if (message.getLimit() < 1) {
                throw new WireException("report.usage.limit", message.getLimit(), "1 or more");
            }
            usage.add(new ResourceUsage(
                    constant("report.usage.resource", resources, message.getResource()),
                    nonNegative("report.usage.used", message.getUsed()),
                    message.getLimit()));
        }
        return usage;
    }

    private CheckResults checks(MemberReport.Identity identity, CheckResultsMessage message) throws WireException {
        checkPeerCount("report.checks.connectivity_failures", message.getConnectivityFailuresCount());
        TreeMap<String, ConnectivityFailure> connectivityFailures = new TreeMap<>();
        for (ConnectivityFailureMessage entry : message.getConnectivityFailuresList()) {
            connectivityFailures.put(
                    name("report.checks.connectivity_failures.member", entry.getMember()),
                    new ConnectivityFailure(
                            bounded(
                                    "report.checks.connectivity_failures.reason",
                                    entry.getReason(),
                                    WireLimits.MAX_TEXT),
                            entry.getRejected()));
        }
        return new CheckResults(
                identity.attributeProblems(problems("report.checks.blockers", message.getBlockersList())),
                connectivityFailures,
                message.hasConfig() ? config(message.getConfig()) : ConfigSnapshot.UNKNOWN,
                message.getRejectsReads(),
                message.getDelayed(),
                message.getSentinelAttached(),
                message.getBackupPortUnavailable(),
                message.getSemiSyncMissing(),
                message.getUnsafeSettings(),
                message.getReceivingLargeTransaction(),
                message.hasErrant() ? errant(message.getErrant()) : ErrantInspection.NONE);
    }

    private static ErrantInspection errant(ErrantInspectionMessage message) throws WireException {
        String field = "report.checks.errant.";
        if (message.getStatementsCount() > ErrantInspection.MAX_STATEMENTS) {
            throw new WireException(
                    field + "statements",
                    message.getStatementsCount() + " statements",
                    "at most " + ErrantInspection.MAX_STATEMENTS);
        }
        List<String> statements = new ArrayList<>();
        for (String statement : message.getStatementsList()) {
            statements.add(bounded(field + "statements", statement, WireLimits.MAX_NAME));
        }
        return new ErrantInspection(
                gtids(field + "gtids", message.getGtids()),
                message.getFinished(),
                bounded(field + "failure", message.getFailure(), WireLimits.MAX_TEXT),
                statements,
                message.getChangedData(),
                gtids(field + "harmless", message.getHarmless()));
    }

    /** A MySQL GTID set, in canonical form. The agent puts it into statements and command lines. */
    private static String gtids(String field, String text) throws WireException {
        try {
            return text.isEmpty()
                    ? ""
                    : MysqlGtidSet.parse(bounded(field, text, WireLimits.MAX_POSITION))
                            .toString();
        } catch (IllegalArgumentException e) {
            throw new WireException(field + ": " + e.getMessage());
        }
    }

    private static ConfigSnapshot config(ConfigSnapshotMessage message) throws WireException {
        return new ConfigSnapshot(
                bounded("report.checks.config.kind", message.getKind(), WireLimits.MAX_NAME),
                texts("report.checks.config.accounts", message.getAccountsList()),
                texts("report.checks.config.settings", message.getSettingsList()));
    }

    private static TreeMap<String, String> texts(String field, List<NamedTextMessage> texts) throws WireException {
        if (texts.size() > ConfigSnapshot.MAX_ENTRIES) {
            throw new WireException(field, texts.size() + " entries", "at most " + ConfigSnapshot.MAX_ENTRIES);
        }
        TreeMap<String, String> sanitized = new TreeMap<>();
        for (NamedTextMessage text : texts) {
            sanitized.put(
                    bounded(field, text.getName(), WireLimits.MAX_TEXT),
                    bounded(field, text.getText(), WireLimits.MAX_TEXT));
        }
        return sanitized;
    }

    private static ClusterNode node(ReplicationProtocol kind, ClusterNodeMessage message) throws WireException {
        if (!kind.streamed()) {
            throw new WireException("report.node", "present", "absent: the member is a single server");
        }
        if (message.getNodesCount() > WireLimits.MAX_NODES) {
            throw new WireException(
                    "report.node.nodes", message.getNodesCount() + " nodes", "at most " + WireLimits.MAX_NODES);
        }
        TreeMap<String, HostPort> nodes = new TreeMap<>();
        for (NodeAddressMessage node : message.getNodesList()) {
            nodes.put(
                    name("report.node.nodes.name", node.getName()),
                    hostPort("report.node.nodes.address", node.hasAddress(), node.getAddress()));
        }
        return new ClusterNode(
                name("report.node.name", message.getName()),
                nonNegative("report.node.term", message.getTerm()),
                bounded("report.node.cluster", message.getCluster(), WireLimits.MAX_NAME),
                nodes,
                messages("report.node.stats", message.getStatsList()));
    }

    private static Goal goal(GoalMessage message) throws WireException {
        checkPeerCount("goal.other_members", message.getOtherMembersCount());
        TreeMap<String, HostPort> otherMembers = new TreeMap<>();
        for (NodeAddressMessage other : message.getOtherMembersList()) {
            otherMembers.put(
                    name("goal.other_members.name", other.getName()),
                    hostPort("goal.other_members.address", other.hasAddress(), other.getAddress()));
        }
        return new Goal(
                nonNegative("goal.term", message.getTerm()),
                nonNegative("goal.epoch", message.getEpoch()),
                target(message),
                bounded("goal.reason", message.getReason(), WireLimits.MAX_TEXT),
                otherMembers,
                stamp("goal.stamp", message.getStamp()),
                message.hasTask() ? task(message.getTask()) : null,
                new ErrantGoal(
                        gtids("goal.inspect_errant", message.getInspectErrant()),
                        gtids("goal.accept_errant", message.getAcceptErrant())));
    }

    /**
     * Decodes a peer lease request.
     *
     * @throws WireException for the first invalid field
     */
    public static PeerLeaseRequest request(PeerLeaseRequestMessage message) throws WireException {
        long lease = nonNegative("peer_lease_request.lease_millis", message.getLeaseMillis());
        if (lease > WireLimits.MAX_LEASE_MILLIS) {
            throw new WireException("peer_lease_request.lease_millis", lease, "at most " + WireLimits.MAX_LEASE_MILLIS);
        }
        return new PeerLeaseRequest(
                name("peer_lease_request.group", message.getGroup()),
                name("peer_lease_request.member", message.getMember()),
                message.getSession(),
                nonNegative("peer_lease_request.round", message.getRound()),
                nonNegative("peer_lease_request.epoch", message.getEpoch()),
                message.getWritable(),
                lease);
    }

    /**
     * Decodes a peer lease response.
     *
     * @throws WireException for the first invalid field
     */
    public static PeerLeaseResponse response(PeerLeaseResponseMessage message) throws WireException {
        return new PeerLeaseResponse(
                name("peer_lease_response.member", message.getMember()),
                message.getSession(),
                nonNegative("peer_lease_response.round", message.getRound()),
                nonNegative("peer_lease_response.epoch", message.getEpoch()),
                message.getGranted(),
                bounded("peer_lease_response.reason", message.getReason(), WireLimits.MAX_TEXT));
    }

    private static PeerLeaseStatus peerLeaseStatus(PeerLeaseStatusMessage message) throws WireException {
        List<String> list = message.getPeerNamesList();
        checkPeerCount("report.peer_lease_status.peer_names", list.size());
        for (String member : list) {
            name("report.peer_lease_status.peer_names", member);
        }
        return new PeerLeaseStatus(
                message.hasAgent() ? hostPort("report.peer_lease_status.agent", true, message.getAgent()) : null,
                list,
                nonNegative("report.peer_lease_status.persisted_epoch", message.getPersistedEpoch()),
                message.getLeaseGranted(),
                nonNegativeOrUnknown("report.peer_lease_status.last_request_millis", message.getLastRequestMillis()));
    }

    private static AgentStatus agentStatus(AgentStatusMessage message) throws WireException {
        return new AgentStatus(
                stamp("report.agent_status.stamp", message.getStamp()),
                nonNegative("report.agent_status.requested_lease_millis", message.getRequestedLeaseMillis()),
                nonNegative("report.agent_status.primary_unreachable_epoch", message.getPrimaryUnreachableEpoch()),
                bounded(
                        "report.agent_status.command_failure",
                        message.getCommandFailure(),
                        WireLimits.MAX_PROBLEM_TEXT),
                message.getAcksDisabled(),
                kills(message.getKillsList()),
                switchoverRequest(message),
                message.hasMetrics() ? hostPort("report.agent_status.metrics", true, message.getMetrics()) : null,
                nonNegative("report.agent_status.writable_until_millis", message.getWritableUntilMillis()),
                message.getRestartId());
    }

    private static List<ServerKill> kills(List<ServerKillMessage> messages) throws WireException {
        if (messages.size() > ServerKill.MAX_REPORTED) {
            throw new WireException("report.agent_status.kills: " + messages.size() + " entries (must be at most "
                    + ServerKill.MAX_REPORTED + ")");
        }
        List<ServerKill> kills = new ArrayList<>();
        for (ServerKillMessage kill : messages) {
            kills.add(new ServerKill(
                    nonNegative("report.agent_status.kills.at_millis", kill.getAtMillis()),
                    killReason(kill),
                    bounded("report.agent_status.kills.detail", kill.getDetail(), WireLimits.MAX_PROBLEM_TEXT)));
        }
        return kills;
    }

    private static KillReason killReason(ServerKillMessage message) throws WireException {
        return switch (message.getReason()) {
            case KILL_FENCE_TIMEOUT -> KillReason.FENCE_TIMEOUT;
            case KILL_UNACKNOWLEDGED_COMMITS -> KillReason.UNACKNOWLEDGED_COMMITS;
            case KILL_DEADLOCK -> KillReason.DEADLOCK;
            case KILL_DRILL -> KillReason.DRILL;
            case UNRECOGNIZED ->
                throw new WireException("report.agent_status.kills.reason", message.getReasonValue(), "0 to 3");
        };
    }

    private static StateCause stateCause(MemberReportMessage message) throws WireException {
        return switch (message.getStateCause()) {
            case CAUSE_OTHER -> StateCause.OTHER;
            case CAUSE_FROZEN -> StateCause.FROZEN;
            case CAUSE_DISK -> StateCause.DISK;
            case CAUSE_LOGIN_REJECTED -> StateCause.LOGIN_REJECTED;
            case CAUSE_FENCE -> StateCause.FENCE;
            case CAUSE_SHUTDOWN -> StateCause.SHUTDOWN;
            case UNRECOGNIZED -> throw new WireException("report.state_cause", message.getStateCauseValue(), "0 to 5");
        };
    }

    private static SwitchoverRequest switchoverRequest(AgentStatusMessage message) throws WireException {
        return switch (message.getSwitchoverRequest()) {
            case REQUEST_NONE -> SwitchoverRequest.NONE;
            case REQUEST_SERVER_STOP -> SwitchoverRequest.SERVER_STOP;
            case REQUEST_AGENT_STOP -> SwitchoverRequest.AGENT_STOP;
            case REQUEST_VIRTUAL_IP_UNAVAILABLE -> SwitchoverRequest.VIRTUAL_IP_UNAVAILABLE;
            case REQUEST_NO_CARRIER -> SwitchoverRequest.NO_CARRIER;
            case UNRECOGNIZED ->
                throw new WireException(
                        "report.agent_status.switchover_request", message.getSwitchoverRequestValue(), "0 to 4");
        };
    }

    private static EpochStamp stamp(String field, EpochStampMessage message) throws WireException {
        if (!EpochStamp.SIGNATURE.matcher(message.getSignature()).matches()) {
            throw new WireException(field + ".signature: malformed (must be empty or 32 hexadecimal digits)");
        }
        return new EpochStamp(
                message.getGroupId(),
                nonNegative(field + ".epoch", message.getEpoch()),
                nonNegative(field + ".revision", message.getRevision()),
                message.getToken(),
                message.getPrimary().isEmpty() ? "" : name(field + ".primary", message.getPrimary()),
                nonNegative(field + ".released_epoch", message.getReleasedEpoch()),
                message.getSignature());
    }

    private static WatchdogStatus watchdog(WatchdogStatusMessage message) throws WireException {
        return new WatchdogStatus(watchdogKind(message.getKindValue(), message.getKind()), (int)
                nonNegative("report.watchdog.within_millis", message.getWithinMillis()));
    }

    private static PeerList peers(PeerListMessage message) throws WireException {
        checkPeerCount("goal.peers", message.getPeersCount());
        List<Peer> peers = new ArrayList<>();
        for (PeerMessage peer : message.getPeersList()) {
            peers.add(new Peer(
                    name("goal.peers.member", peer.getMember()),
                    hostPort("goal.peers.agent", peer.hasAgent(), peer.getAgent())));
        }
        return new PeerList(peers, message.getLeaseEnabled());
    }

    private static void checkPeerCount(String field, int count) throws WireException {
        if (count > WireLimits.MAX_PEERS) {
            throw new WireException(field, count + " members", "at most " + WireLimits.MAX_PEERS);
        }
    }

    private String gtidSet(String field, ReplicationProtocol kind, String text) throws WireException {
        if (text.isEmpty()) {
            return text;
        }
        if (!kind.gtidBased()) {
            throw new WireException(field, "present", "empty for " + kind);
        }
        return position(field, kind, text);
    }

    private String position(String field, ReplicationProtocol kind, String text) throws WireException {
        bounded(field, text, WireLimits.MAX_POSITION);
        int count = ranges(text);
        if (count > WireLimits.MAX_RANGES) {
            throw new WireException(field, count + " ranges", "at most " + WireLimits.MAX_RANGES);
        }
        ranges += count;
        // Parsing a large set is expensive, and the text usually equals that of the previous field or heartbeat.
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

    /** Counts the colons and commas in a position. In every format, one of them precedes each range or part. */
    private static int ranges(String text) {
        int count = 0;
        for (int i = 0; i < text.length(); i++) {
            char next = text.charAt(i);
            count += next == ':' || next == ',' ? 1 : 0;
        }
        return count;
    }

    private static HostPort hostPort(String field, boolean present, HostPortMessage message) throws WireException {
        if (!present) {
            throw new WireException(field, "missing", "present");
        }
        if (!HOST.matcher(message.getHost()).matches()) {
            throw new WireException(field + ".host", message.getHost(), "a name or an address");
        }
        try {
            return new HostPort(message.getHost(), message.getPort());
        } catch (IllegalArgumentException e) {
            throw new WireException(field + "." + e.getMessage());
        }
    }

    private static ReplicationProtocol kind(int number, ProtocolMessage message) throws WireException {
        return switch (message) {
            case PROTOCOL_MYSQL -> ReplicationProtocol.MYSQL;
            case PROTOCOL_MARIADB -> ReplicationProtocol.MARIADB;
            case PROTOCOL_REDIS -> ReplicationProtocol.REDIS;
            case PROTOCOL_STREAM -> ReplicationProtocol.STREAM;
            case PROTOCOL_REDIS_CLUSTER -> ReplicationProtocol.REDIS_CLUSTER;
            case PROTOCOL_UNSPECIFIED, UNRECOGNIZED ->
                throw new WireException(
                        "report.protocol",
                        number,
                        "1 (MySQL GTIDs), 2 (MariaDB GTIDs), 3 (Redis replication offsets), 4 (stream offsets) or 65 (Redis Cluster offsets)");
        };
    }

    private static ServerState state(int number, ServerStateMessage message) throws WireException {
        return switch (message) {
            case STATE_UNKNOWN -> ServerState.UNKNOWN;
            case STATE_RUNNING -> ServerState.RUNNING;
            case STATE_STARTING -> ServerState.STARTING;
            case STATE_BLOCKED -> ServerState.BLOCKED;
            case STATE_INACCESSIBLE -> ServerState.INACCESSIBLE;
            case STATE_STOPPING -> ServerState.STOPPING;
            case STATE_HUNG -> ServerState.HUNG;
            case STATE_DEAD -> ServerState.DEAD;
            case UNRECOGNIZED -> throw new WireException("report.state", number, "0 to 7");
        };
    }

    private static RoleGoal target(GoalMessage message) throws WireException {
        return switch (message.getTargetCase()) {
            case OBSERVE -> new RoleGoal.Observe(message.getObserve().getReleased());
            case PRIMARY -> primary(message.getPrimary());
            case REPLICA -> replica(message.getReplica());
            case SEALED ->
                new RoleGoal.Sealed(
                        goalPosition("sealed.position", message.getSealed().getPosition()));
            case FENCED -> fenced(message.getFenced());
            case DRAINED -> new RoleGoal.Drained();
            case REBUILD -> rebuild(message.getRebuild());
            case KILL -> new RoleGoal.Kill();
            case ELECT -> elect(message.getElect());
            case TARGET_NOT_SET -> throw new WireException("goal.target", "missing", "a known role");
        };
    }

    private static RoleGoal primary(GoalMessage.PrimaryMessage message) throws WireException {
        return new RoleGoal.Primary(
                goalPosition("primary.position", message.getPosition()),
                nonNegative("goal.primary.lease_millis", message.getLeaseMillis()),
                (int) nonNegative("goal.primary.required_acks", message.getRequiredAcks()),
                message.getDriftPending(),
                peers(message.getPeers()),
                goalPosition("primary.replicated", message.getReplicated()),
                writerId(message.getWriterId()),
                message.getSwitchoverStarted(),
                message.getRestartId());
    }

    /** The agent puts it into a statement. */
    private static String writerId(String id) throws WireException {
        if (id.length() > 10 || !id.chars().allMatch(c -> c >= '0' && c <= '9')) {
            throw new WireException("goal.primary.writer_id", id.length() + " characters", "up to 10 digits");
        }
        return id;
    }

    private static RoleGoal replica(GoalMessage.ReplicaMessage message) throws WireException {
        return new RoleGoal.Replica(
                hostPort("goal.replica.source", message.hasSource(), message.getSource()),
                message.getSendsAcks(),
                goalPosition("replica.position", message.getPosition()),
                message.hasPrimaryPosition()
                        ? goalPosition("replica.primary_position", message.getPrimaryPosition())
                        : null,
                message.hasBarrier() ? goalPosition("replica.barrier", message.getBarrier()) : null,
                peers(message.getPeers()),
                message.getApplierNeeded()
                        ? NeededThreads.BOTH
                        : message.getReceiverNeeded() ? NeededThreads.RECEIVER : NeededThreads.NONE);
    }

    private static RoleGoal fenced(GoalMessage.FencedMessage message) throws WireException {
        return new RoleGoal.Fenced(
                message.hasTruncateTo() ? goalPosition("fenced.truncate_to", message.getTruncateTo()) : null,
                message.getKeepsLog());
    }

    private static RoleGoal rebuild(GoalMessage.RebuildMessage message) throws WireException {
        return new RoleGoal.Rebuild(
                hostPort("goal.rebuild.source", message.hasSource(), message.getSource()),
                goalPosition("rebuild.position", message.getPosition()),
                goalPosition("rebuild.primary_position", message.getPrimaryPosition()),
                goalPosition("rebuild.saved_beyond", message.getSavedBeyond()),
                message.getAutomatic(),
                (int) nonNegative("goal.rebuild.max_mib_per_second", message.getMaxMibPerSecond()));
    }

    private static RoleGoal elect(GoalMessage.ElectMessage message) throws WireException {
        TargetRole[] elections = {TargetRole.ELECT, TargetRole.ELECT_FORCED, TargetRole.TAKE_OVER};
        return new RoleGoal.Elect(
                constant("goal.elect.role", elections, message.getRole()),
                hostPort("goal.elect.source", message.hasSource(), message.getSource()),
                nonNegative("goal.elect.lease_millis", message.getLeaseMillis()));
    }

    private static String goalPosition(String field, String text) throws WireException {
        return bounded("goal." + field, text, WireLimits.MAX_POSITION);
    }

    private static WatchdogStatus.Kind watchdogKind(int number, WatchdogKindMessage message) throws WireException {
        return switch (message) {
            case WATCHDOG_KIND_NONE -> WatchdogStatus.Kind.NONE;
            case WATCHDOG_KIND_WATCHDOG -> WatchdogStatus.Kind.WATCHDOG;
            case WATCHDOG_KIND_STOP_HOOK -> WatchdogStatus.Kind.STOP_HOOK;
            case WATCHDOG_KIND_LATE -> WatchdogStatus.Kind.LATE;
            case WATCHDOG_KIND_IN_TIME -> WatchdogStatus.Kind.IN_TIME;
            case WATCHDOG_KIND_ALWAYS -> WatchdogStatus.Kind.ALWAYS;
            case UNRECOGNIZED -> throw new WireException("report.watchdog.kind", number, "0 to 5");
        };
    }

    private static long nonNegative(String field, long value) throws WireException {
        if (value < 0) {
            throw new WireException(field, value, "0 or more");
        }
        return value;
    }

    private static long nonNegativeOrUnknown(String field, long value) throws WireException {
        if (value < -1) {
            throw new WireException(field, value, "0 or more, or -1 if unknown");
        }
        return value;
    }

    private static String name(String field, String text) throws WireException {
        if (text.isEmpty()) {
            throw new WireException(field, "empty", "1 to " + WireLimits.MAX_NAME + " characters");
        }
        String sanitized = bounded(field, text, WireLimits.MAX_NAME);
        if (!sanitized.equals(text)) {
            throw new WireException(field, "'" + sanitized + "'", "printable characters");
        }
        return text;
    }

    /** Checks a string's length, and sanitizes human-readable text. */
    private static String bounded(String field, String text, int maxLength) throws WireException {
        if (text.length() > maxLength) {
            throw new WireException(field, text.length() + " characters", "at most " + maxLength);
        }
        // Positions from servers may contain line breaks.
        return maxLength == WireLimits.MAX_POSITION ? text : TextSanitizer.sanitize(text);
    }

    private static ReplicaConnections replicas(ReplicaConnectionsMessage message) throws WireException {
        String field = "report.replicas";
        if (message.getConnectionsCount() > ReplicaConnections.MAX_CONNECTIONS) {
            throw new WireException(
                    field,
                    message.getConnectionsCount() + " connections",
                    "at most " + ReplicaConnections.MAX_CONNECTIONS);
        }
        List<ReplicaConnections.Connection> connections = new ArrayList<>();
        for (NamedTextMessage connection : message.getConnectionsList()) {
            connections.add(new ReplicaConnections.Connection(
                    bounded(field, connection.getName(), WireLimits.MAX_NAME),
                    bounded(field, connection.getText(), WireLimits.MAX_NAME)));
        }
        return ReplicaConnections.of(
                (int) nonNegative(field + ".sync_replicas", message.getSyncReplicas()), connections);
    }

    private static List<String> messages(String field, List<String> texts) throws WireException {
        if (texts.size() > WireLimits.MAX_LIST_SIZE) {
            throw new WireException(field, texts.size() + " messages", "at most " + WireLimits.MAX_LIST_SIZE);
        }
        List<String> sanitized = new ArrayList<>();
        for (String text : texts) {
            sanitized.add(bounded(field, text, WireLimits.MAX_TEXT));
        }
        return sanitized;
    }

    private static PreparationTask task(PreparationTaskMessage message) throws WireException {
        return new PreparationTask(
                nonNegative("goal.task.id", message.getId()),
                constant("goal.task.purpose", Purpose.values(), message.getPurpose()),
                constant("goal.task.action", Action.values(), message.getAction()),
                (int) nonNegative("goal.task.stage", message.getStage()),
                bounded("goal.task.instance", message.getInstance(), WireLimits.MAX_NAME),
                message.hasPrimaryAgent()
                        ? hostPort("goal.task.primary_agent", true, message.getPrimaryAgent())
                        : null);
    }

    private static PreparationStatus preparation(PreparationStatusMessage message) throws WireException {
        String field = "report.preparation.";
        List<ServerChange> changes = new ArrayList<>();
        for (ServerChangeMessage change : message.getChangesList()) {
            changes.add(new ServerChange(
                    bounded(field + "setting", change.getSetting(), WireLimits.MAX_NAME),
                    bounded(field + "current", change.getCurrent(), WireLimits.MAX_NAME),
                    bounded(field + "desired", change.getDesired(), WireLimits.MAX_NAME),
                    constant(field + "method", Method.values(), change.getMethod()),
                    (int) nonNegative(field + "stage", change.getStage()),
                    bounded(field + "reason", change.getReason(), WireLimits.MAX_PROBLEM_TEXT)));
        }
        List<HostPort> sources = new ArrayList<>();
        for (HostPortMessage source : message.getSourceAddressesList()) {
            sources.add(hostPort(field + "source_addresses", true, source));
        }
        List<String> replicas = new ArrayList<>();
        for (String replica : message.getReplicasList()) {
            replicas.add(bounded(field + "replicas", replica, WireLimits.MAX_NAME));
        }
        return new PreparationStatus(
                nonNegative(field + "task_id", message.getTaskId()),
                constant(field + "purpose", Purpose.values(), message.getPurpose()),
                changes,
                bounded(field + "error", message.getError(), WireLimits.MAX_TEXT),
                sources,
                replicas,
                nonNegative(field + "round_trip_micros", message.getRoundTripMicros()));
    }

    private static <E extends Enum<E>> E constant(String field, E[] constants, String name) throws WireException {
        for (E constant : constants) {
            if (constant.name().equals(name)) {
                return constant;
            }
        }
        throw new WireException(
                field, "'" + bounded(field, name, WireLimits.MAX_NAME) + "'", "one of " + List.of(constants));
    }
}
