package org.haarbiter.common.protocol;

import java.util.List;
import java.util.function.Consumer;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.NeededThreads;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.DataContents;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.ErrantInspection;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.PreparationStatus;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.model.report.ServerKill;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.model.text.TextSanitizer;
import org.jspecify.annotations.Nullable;

/**
 * Converts model objects to wire messages. Human-readable text is truncated to {@link WireLimits}, so that a long error
 * message cannot get a report rejected. Any other oversized value is rejected by the receiver's {@link MessageDecoder}.
 * Stateless and thread-safe.
 */
public final class MessageEncoder {
    private static final LinkFrame PING =
            newFrame().setPing(PingMessage.getDefaultInstance()).build();
    private static final LinkFrame PONG = pong(false);
    private static final LinkFrame BASE_MISSING = pong(true);

    private MessageEncoder() {}

    /** A liveness check. */
    public static LinkFrame ping() {
        return PING;
    }

    /** The response to a ping. */
    public static LinkFrame pong() {
        return PONG;
    }

    /** Encodes a password task. */
    public static LinkFrame frame(PasswordTask task) {
        return newFrame().setPasswordTask(task.toText()).build();
    }

    /** Encodes a roster. */
    public static LinkFrame frame(Roster roster) {
        return newFrame().setRoster(roster.toText()).build();
    }

    /** Encodes a full heartbeat. */
    public static LinkFrame frame(Heartbeat heartbeat) {
        return newFrame()
                .setHeartbeat(HeartbeatMessage.newBuilder()
                        .setSession(heartbeat.session())
                        .setSequence(heartbeat.sequence())
                        .setProbedAfterSequence(heartbeat.probedAfterSequence())
                        .setReport(encode(heartbeat.report())))
                .build();
    }

    /**
     * Encodes a delta heartbeat, which contains only the progress values.
     *
     * @param base the last full heartbeat sent on this connection
     * @return null if the heartbeat differs from its base in other fields and must be sent in full
     */
    public static @Nullable LinkFrame delta(Heartbeat heartbeat, Heartbeat base) {
        MemberReport report = heartbeat.report();
        if (heartbeat.session() != base.session() || !report.equalsIgnoringProgress(base.report())) {
            return null;
        }
        DeltaHeartbeatMessage.Builder message = DeltaHeartbeatMessage.newBuilder()
                .setBaseSequence(base.sequence())
                .setSequence(heartbeat.sequence())
                .setProbedAfterSequence(heartbeat.probedAfterSequence())
                .setReceived(report.received())
                .setLagMillis(report.lagMillis())
                .setSourceLastSeenMillis(report.sourceLastSeenMillis())
                .setWaitingMillis(report.waitingMillis())
                .setWaitingCommits(report.ackStatus().waitingCommits())
                .setLastRequestMillis(report.peerLeaseStatus().lastRequestMillis());
        if (!report.applied().equals(report.received())) {
            message.setApplied(report.applied());
        }
        return newFrame().setDeltaHeartbeat(message).build();
    }

    /**
     * Encodes a delta response.
     *
     * @param base the last full response sent on this connection
     * @return null if the response differs from its base in other fields and must be sent in full
     */
    public static @Nullable LinkFrame delta(HeartbeatResponse response, HeartbeatResponse base) {
        if (response.session() != base.session() || !response.goal().equalsIgnoringPosition(base.goal())) {
            return null;
        }
        DeltaResponseMessage.Builder message = DeltaResponseMessage.newBuilder().setSequence(response.sequence());
        String position = response.goal().primaryPosition();
        if (position != null) {
            message.setPrimaryPosition(position);
        }
        return newFrame().setDeltaResponse(message).build();
    }

    /** The response to a delta heartbeat whose base was not received. */
    public static LinkFrame baseMissing() {
        return BASE_MISSING;
    }

    /** Encodes a full response. */
    public static LinkFrame frame(HeartbeatResponse response) {
        return newFrame()
                .setResponse(HeartbeatResponseMessage.newBuilder()
                        .setSession(response.session())
                        .setSequence(response.sequence())
                        .setGoal(encode(response.goal())))
                .build();
    }

    /** Encodes a peer lease request. */
    public static LinkFrame frame(PeerLeaseRequest request) {
        return newFrame()
                .setPeerLeaseRequest(PeerLeaseRequestMessage.newBuilder()
                        .setGroup(request.group())
                        .setMember(request.member())
                        .setSession(request.session())
                        .setRound(request.round())
                        .setEpoch(request.epoch())
                        .setWritable(request.writable())
                        .setLeaseMillis(request.leaseMillis()))
                .build();
    }

    /** Encodes a peer lease response. */
    public static LinkFrame frame(PeerLeaseResponse response) {
        return newFrame()
                .setPeerLeaseResponse(PeerLeaseResponseMessage.newBuilder()
                        .setMember(response.member())
                        .setSession(response.session())
                        .setRound(response.round())
                        .setEpoch(response.epoch())
                        .setGranted(response.granted())
                        .setReason(truncate(response.reason())))
                .build();
    }

    private static PeerLeaseStatusMessage encode(PeerLeaseStatus peerLeaseStatus) {
        PeerLeaseStatusMessage.Builder message = PeerLeaseStatusMessage.newBuilder()
                .addAllPeerNames(peerLeaseStatus.peerNames())
                .setPersistedEpoch(peerLeaseStatus.persistedEpoch())
                .setLeaseGranted(peerLeaseStatus.leaseGranted())
                .setLastRequestMillis(peerLeaseStatus.lastRequestMillis());
        HostPort agent = peerLeaseStatus.agent();
        if (agent != null) {
            message.setAgent(encode(agent));
        }
        return message.build();
    }

    private static AgentStatusMessage encode(AgentStatus status) {
        AgentStatusMessage.Builder message = AgentStatusMessage.newBuilder();
        HostPort metrics = status.metrics();
        if (metrics != null) {
            message.setMetrics(encode(metrics));
        }
        return message.setStamp(encode(status.stamp()))
                .setRequestedLeaseMillis(status.requestedLeaseMillis())
                .setPrimaryUnreachableEpoch(status.primaryUnreachableEpoch())
                .setAcksDisabled(status.acksDisabled())
                .addAllKills(status.kills().stream().map(MessageEncoder::encode).toList())
                .setSwitchoverRequest(encode(status.switchoverRequest()))
                .setWritableUntilMillis(status.writableUntilMillis())
                .setRestartId(status.restartId())
                .setCommandFailure(TextSanitizer.truncate(status.commandFailure(), WireLimits.MAX_PROBLEM_TEXT))
                .build();
    }

    private static ServerKillMessage encode(ServerKill kill) {
        return ServerKillMessage.newBuilder()
                .setAtMillis(kill.atMillis())
                .setReason(
                        switch (kill.reason()) {
                            case FENCE_TIMEOUT -> KillReasonMessage.KILL_FENCE_TIMEOUT;
                            case UNACKNOWLEDGED_COMMITS -> KillReasonMessage.KILL_UNACKNOWLEDGED_COMMITS;
                            case DEADLOCK -> KillReasonMessage.KILL_DEADLOCK;
                            case DRILL -> KillReasonMessage.KILL_DRILL;
                        })
                .setDetail(TextSanitizer.truncate(kill.detail(), WireLimits.MAX_PROBLEM_TEXT))
                .build();
    }

    private static EpochStampMessage encode(EpochStamp stamp) {
        return EpochStampMessage.newBuilder()
                .setGroupId(stamp.groupId())
                .setEpoch(stamp.epoch())
                .setRevision(stamp.revision())
                .setToken(stamp.token())
                .setPrimary(stamp.primary())
                .setReleasedEpoch(stamp.releasedEpoch())
                .setSignature(stamp.signature())
                .build();
    }

    private static PeerListMessage encode(PeerList list) {
        PeerListMessage.Builder message = PeerListMessage.newBuilder().setLeaseEnabled(list.leaseEnabled());
        for (Peer peer : list.peers()) {
            message.addPeers(PeerMessage.newBuilder().setMember(peer.member()).setAgent(encode(peer.agent())));
        }
        return message.build();
    }

    private static WatchdogStatusMessage encode(WatchdogStatus watchdog) {
        return WatchdogStatusMessage.newBuilder()
                .setKind(encode(watchdog.kind()))
                .setWithinMillis(watchdog.withinMillis())
                .build();
    }

    private static MemberReportMessage encode(MemberReport report) {
        MemberReportMessage.Builder message = MemberReportMessage.newBuilder()
                .setGroup(report.group())
                .setMember(report.member())
                .setSite(report.site())
                .setEngine(report.engine())
                .setProtocol(encode(report.protocol()))
                .setAddress(encode(report.address()))
                .setState(encode(report.state()))
                .setDetail(truncate(report.detail()))
                .setInstance(report.instance())
                .setServerId(report.serverId())
                .setVersion(report.version())
                .setWritable(report.writable())
                .setReceiving(report.receiving())
                .setApplying(report.applying())
                .setReceived(report.received())
                .setApplied(report.applied())
                .setLagMillis(report.lagMillis())
                .setSourceLastSeenMillis(report.sourceLastSeenMillis())
                .setAcceptedTerm(report.acceptedTerm())
                .setAcceptedEpoch(report.acceptedEpoch())
                .setSealedEpoch(report.sealedEpoch())
                .setFencedEpoch(report.fencedEpoch())
                .setWritableEpoch(report.writableEpoch())
                .setSyncReplicas(report.syncReplicas())
                .setRequiredAcks(report.requiredAcks())
                .setWaitingMillis(report.waitingMillis())
                .setWaitingCommits(report.ackStatus().waitingCommits())
                .setCancelledUpTo(report.ackStatus().cancelledUpTo())
                .setCancelledEpoch(report.ackStatus().cancelled().epoch())
                .setUnackedUpTo(report.ackStatus().unackedUpTo())
                .setHistoryComplete(report.data().historyComplete())
                .setPriority(report.priority())
                .setPeerLeaseStatus(encode(report.peerLeaseStatus()))
                .setAgentStatus(encode(report.agentStatus()))
                .setUnconfirmedStart(report.data().unconfirmedStart())
                .setEmpty(report.data().empty())
                .setDataContents(
                        report.data().contents() == DataContents.UNKNOWN
                                ? ""
                                : report.data().contents().name())
                .setPurged(report.data().purged())
                .setLostMillisPlusOne(report.data().lostMillis() + 1)
                .setPriorPosition(report.data().prior().position())
                .setPriorSlack(report.data().prior().slack())
                .setPriorRolledBack(report.data().prior().rolledBack())
                .setDataValidity(
                        report.data().validity() == DataValidity.VALID
                                ? ""
                                : report.data().validity().name())
                .setErrantTransactions(truncate(report.errantTransactions()))
                .setWatchdog(encode(report.watchdog()))
                .addAllVirtualIps(report.virtualIps().addresses())
                .setVirtualIpsHeld(report.virtualIps().held())
                .setVirtualIpsUnavailable(report.virtualIps().unavailable())
                .setChecks(encode(report.checks()));
        if (report.ackStatus().replicas().known()) {
            message.setReplicas(encode(report.ackStatus().replicas()));
        }
        HostPort source = report.source();
        if (source != null) {
            message.setSource(encode(source));
        }
        PreparationStatus preparation = report.preparation();
        if (preparation != null) {
            message.setPreparation(encode(preparation));
        }
        message.setPausedMillis(report.server().pausedMillis());
        message.setStateCause(encode(report.server().cause()));
        ShardStatus shard = report.server().shard();
        if (shard != null) {
            message.setShard(ShardStatusMessage.newBuilder()
                    .setCluster(shard.cluster())
                    .setPrimaries(shard.primaries())
                    .setConfigEpoch(shard.configEpoch())
                    .setServesSlots(shard.servesSlots())
                    .addAllMigrationPeers(shard.openSlots().peers())
                    .setMigrationRuledOut(shard.openSlots().ruledOut())
                    .setPrimaryId(shard.primary().id())
                    .setPrimaryFailed(shard.primary().failed())
                    .setNodeTimeoutMillis(shard.primary().nodeTimeoutMillis())
                    .setPersistent(shard.persistent()));
        }
        ClusterNode node = report.node();
        if (node != null) {
            message.setNode(encode(node));
        }
        for (ResourceUsage usage : report.usage()) {
            message.addUsage(ResourceUsageMessage.newBuilder()
                    .setResource(usage.resource().name())
                    .setUsed(usage.used())
                    .setLimit(usage.limit()));
        }
        addProblems(report.problems(), message::addProblems);
        return message.build();
    }

    private static PreparationStatusMessage encode(PreparationStatus status) {
        PreparationStatusMessage.Builder message = PreparationStatusMessage.newBuilder()
                .setTaskId(status.taskId())
                .setRoundTripMicros(status.roundTripMicros())
                .setPurpose(status.purpose().name())
                .setError(truncate(status.error()));
        for (ServerChange change : status.changes()) {
            message.addChanges(ServerChangeMessage.newBuilder()
                    .setSetting(TextSanitizer.truncate(change.setting(), WireLimits.MAX_NAME))
                    .setCurrent(TextSanitizer.truncate(change.current(), WireLimits.MAX_NAME))
                    .setDesired(TextSanitizer.truncate(change.desired(), WireLimits.MAX_NAME))
                    .setMethod(change.method().name())
                    .setStage(change.stage())
                    .setReason(TextSanitizer.truncate(change.reason(), WireLimits.MAX_PROBLEM_TEXT)));
        }
        status.sourceAddresses().forEach(address -> message.addSourceAddresses(encode(address)));
        status.replicas().forEach(replica -> message.addReplicas(TextSanitizer.truncate(replica, WireLimits.MAX_NAME)));
        return message.build();
    }

    private static CheckResultsMessage encode(CheckResults checks) {
        CheckResultsMessage.Builder message = CheckResultsMessage.newBuilder()
                .setRejectsReads(checks.rejectsReads())
                .setDelayed(checks.delayed())
                .setSentinelAttached(checks.sentinelAttached())
                .setBackupPortUnavailable(checks.backupPortUnavailable())
                .setSemiSyncMissing(checks.semiSyncMissing())
                .setUnsafeSettings(checks.unsafeSettings())
                .setReceivingLargeTransaction(checks.receivingLargeTransaction());
        if (!checks.config().equals(ConfigSnapshot.UNKNOWN)) {
            message.setConfig(encode(checks.config()));
        }
        ErrantInspection errant = checks.errant();
        if (!errant.equals(ErrantInspection.NONE)) {
            message.setErrant(ErrantInspectionMessage.newBuilder()
                    .setGtids(errant.gtids())
                    .setFinished(errant.finished())
                    .setFailure(truncate(errant.failure()))
                    .addAllStatements(errant.statements().stream()
                            .map(text -> TextSanitizer.truncate(text, WireLimits.MAX_NAME))
                            .toList())
                    .setChangedData(errant.changedData())
                    .setHarmless(errant.harmless()));
        }
        addProblems(checks.blockers(), message::addBlockers);
        checks.connectivityFailures()
                .forEach((member, failure) -> message.addConnectivityFailures(ConnectivityFailureMessage.newBuilder()
                        .setMember(member)
                        .setReason(truncate(failure.reason()))
                        .setRejected(failure.rejected())));
        return message.build();
    }

    private static ConfigSnapshotMessage encode(ConfigSnapshot config) {
        ConfigSnapshotMessage.Builder message =
                ConfigSnapshotMessage.newBuilder().setKind(config.kind());
        config.accounts().forEach((name, digest) -> message.addAccounts(namedText(truncate(name), digest)));
        config.settings().forEach((name, value) -> message.addSettings(namedText(name, truncate(value))));
        return message.build();
    }

    /** Clients control these strings, so they are truncated to what the decoder accepts. */
    private static ReplicaConnectionsMessage encode(ReplicaConnections replicas) {
        ReplicaConnectionsMessage.Builder message =
                ReplicaConnectionsMessage.newBuilder().setSyncReplicas(replicas.syncReplicas());
        for (ReplicaConnections.Connection connection : replicas.connections()) {
            message.addConnections(namedText(
                    TextSanitizer.truncate(connection.serverId(), WireLimits.MAX_NAME),
                    TextSanitizer.truncate(connection.address(), WireLimits.MAX_NAME)));
        }
        return message.build();
    }

    private static NamedTextMessage namedText(String name, String text) {
        return NamedTextMessage.newBuilder().setName(name).setText(text).build();
    }

    /**
     * Passes each problem to the consumer as a message. If there are too many problems, the least severe ones are left
     * out.
     */
    public static void addProblems(List<Problem> problems, Consumer<ProblemMessage> consumer) {
        List<Problem> sent = problems.size() <= WireLimits.MAX_LIST_SIZE
                ? problems
                : problems.stream()
                        .sorted(Problem.WORST_FIRST)
                        .limit(WireLimits.MAX_LIST_SIZE)
                        .toList();
        for (Problem problem : sent) {
            consumer.accept(ProblemMessage.newBuilder()
                    .setCode(problem.code().name())
                    .setSeverity(encode(problem.severity()))
                    .setMessage(TextSanitizer.truncate(problem.message(), WireLimits.MAX_PROBLEM_TEXT))
                    .setRemedy(TextSanitizer.truncate(problem.remedy(), WireLimits.MAX_PROBLEM_TEXT))
                    .build());
        }
    }

    private static SeverityMessage encode(Severity severity) {
        return switch (severity) {
            case ACKNOWLEDGED, INFO -> SeverityMessage.SEVERITY_INFO;
            case WARNING -> SeverityMessage.SEVERITY_WARNING;
            case CRITICAL -> SeverityMessage.SEVERITY_CRITICAL;
        };
    }

    private static void addTexts(List<String> texts, Consumer<String> consumer) {
        for (String text : texts.subList(0, Math.min(texts.size(), WireLimits.MAX_LIST_SIZE))) {
            consumer.accept(truncate(text));
        }
    }

    private static ClusterNodeMessage encode(ClusterNode node) {
        ClusterNodeMessage.Builder message = ClusterNodeMessage.newBuilder()
                .setName(node.name())
                .setTerm(node.term())
                .setCluster(node.cluster());
        node.nodes()
                .forEach((name, address) -> message.addNodes(
                        NodeAddressMessage.newBuilder().setName(name).setAddress(encode(address))));
        addTexts(node.stats(), message::addStats);
        return message.build();
    }

    private static GoalMessage encode(Goal goal) {
        GoalMessage.Builder message = GoalMessage.newBuilder()
                .setTerm(goal.term())
                .setEpoch(goal.epoch())
                .setReason(truncate(goal.reason()))
                .setInspectErrant(goal.errant().inspect())
                .setAcceptErrant(goal.errant().accept())
                .setStamp(encode(goal.stamp()));
        goal.otherMembers()
                .forEach((member, address) -> message.addOtherMembers(
                        NodeAddressMessage.newBuilder().setName(member).setAddress(encode(address))));
        PreparationTask task = goal.task();
        if (task != null) {
            PreparationTaskMessage.Builder encoded = PreparationTaskMessage.newBuilder()
                    .setId(task.id())
                    .setPurpose(task.purpose().name())
                    .setAction(task.action().name())
                    .setStage(task.stage())
                    .setInstance(task.instance());
            HostPort primaryAgent = task.primaryAgent();
            message.setTask(primaryAgent == null ? encoded : encoded.setPrimaryAgent(encode(primaryAgent)));
        }
        return withTarget(message, goal.target()).build();
    }

    private static HostPortMessage encode(HostPort endpoint) {
        return HostPortMessage.newBuilder()
                .setHost(endpoint.host())
                .setPort(endpoint.port())
                .build();
    }

    private static StateCauseMessage encode(StateCause cause) {
        return switch (cause) {
            case OTHER -> StateCauseMessage.CAUSE_OTHER;
            case FROZEN -> StateCauseMessage.CAUSE_FROZEN;
            case DISK -> StateCauseMessage.CAUSE_DISK;
            case LOGIN_REJECTED -> StateCauseMessage.CAUSE_LOGIN_REJECTED;
            case FENCE -> StateCauseMessage.CAUSE_FENCE;
            case SHUTDOWN -> StateCauseMessage.CAUSE_SHUTDOWN;
        };
    }

    private static SwitchoverRequestMessage encode(SwitchoverRequest request) {
        return switch (request) {
            case NONE -> SwitchoverRequestMessage.REQUEST_NONE;
            case SERVER_STOP -> SwitchoverRequestMessage.REQUEST_SERVER_STOP;
            case AGENT_STOP -> SwitchoverRequestMessage.REQUEST_AGENT_STOP;
            case VIRTUAL_IP_UNAVAILABLE -> SwitchoverRequestMessage.REQUEST_VIRTUAL_IP_UNAVAILABLE;
            case NO_CARRIER -> SwitchoverRequestMessage.REQUEST_NO_CARRIER;
        };
    }

    private static ServerStateMessage encode(ServerState state) {
        return switch (state) {
            case UNKNOWN -> ServerStateMessage.STATE_UNKNOWN;
            case RUNNING -> ServerStateMessage.STATE_RUNNING;
            case STARTING -> ServerStateMessage.STATE_STARTING;
            case BLOCKED -> ServerStateMessage.STATE_BLOCKED;
            case INACCESSIBLE -> ServerStateMessage.STATE_INACCESSIBLE;
            case STOPPING -> ServerStateMessage.STATE_STOPPING;
            case HUNG -> ServerStateMessage.STATE_HUNG;
            case DEAD -> ServerStateMessage.STATE_DEAD;
        };
    }

    private static GoalMessage.Builder withTarget(GoalMessage.Builder message, RoleGoal target) {
        return switch (target.role()) {
            case OBSERVE ->
                message.setObserve(
                        GoalMessage.ObserveMessage.newBuilder().setReleased(((RoleGoal.Observe) target).released()));
            case PRIMARY -> message.setPrimary(encode((RoleGoal.Primary) target));
            case REPLICA -> message.setReplica(encode((RoleGoal.Replica) target));
            case SEALED ->
                message.setSealed(GoalMessage.SealedMessage.newBuilder().setPosition(target.position()));
            case FENCED -> message.setFenced(encode((RoleGoal.Fenced) target));
            case DRAINED -> message.setDrained(true);
            case REBUILT -> message.setRebuild(encode((RoleGoal.Rebuild) target));
            case KILLED -> message.setKill(true);
            case ELECT, ELECT_FORCED, TAKE_OVER -> message.setElect(encode((RoleGoal.Elect) target));
        };
    }

    private static GoalMessage.PrimaryMessage.Builder encode(RoleGoal.Primary primary) {
        return GoalMessage.PrimaryMessage.newBuilder()
                .setPosition(primary.position())
                .setLeaseMillis(primary.leaseMillis())
                .setRequiredAcks(primary.requiredAcks())
                .setDriftPending(primary.driftPending())
                .setSwitchoverStarted(primary.switchoverStarted())
                .setRestartId(primary.restartId())
                .setReplicated(primary.replicated())
                .setWriterId(primary.writerId())
                .setPeers(encode(primary.peers()));
    }

    private static GoalMessage.ReplicaMessage.Builder encode(RoleGoal.Replica replica) {
        GoalMessage.ReplicaMessage.Builder message = GoalMessage.ReplicaMessage.newBuilder()
                .setSource(encode(replica.source()))
                .setSendsAcks(replica.sendsAcks())
                .setReceiverNeeded(replica.needed() != NeededThreads.NONE)
                .setApplierNeeded(replica.needed() == NeededThreads.BOTH)
                .setPosition(replica.position())
                .setPeers(encode(replica.peers()));
        String barrier = replica.barrier();
        if (barrier != null) {
            message.setBarrier(barrier);
        }
        return replica.primaryPosition() == null ? message : message.setPrimaryPosition(replica.primaryPosition());
    }

    private static GoalMessage.FencedMessage.Builder encode(RoleGoal.Fenced fenced) {
        GoalMessage.FencedMessage.Builder message =
                GoalMessage.FencedMessage.newBuilder().setKeepsLog(fenced.keepsLog());
        return fenced.truncateTo() == null ? message : message.setTruncateTo(fenced.truncateTo());
    }

    private static GoalMessage.RebuildMessage.Builder encode(RoleGoal.Rebuild rebuild) {
        return GoalMessage.RebuildMessage.newBuilder()
                .setSource(encode(rebuild.source()))
                .setPosition(rebuild.position())
                .setPrimaryPosition(rebuild.primaryPosition())
                .setSavedBeyond(rebuild.savedBeyond())
                .setAutomatic(rebuild.automatic())
                .setMaxMibPerSecond(rebuild.maxMibPerSecond());
    }

    private static GoalMessage.ElectMessage.Builder encode(RoleGoal.Elect elect) {
        return GoalMessage.ElectMessage.newBuilder()
                .setRole(elect.role().name())
                .setSource(encode(elect.source()))
                .setLeaseMillis(elect.leaseMillis());
    }

    private static WatchdogKindMessage encode(WatchdogStatus.Kind kind) {
        return switch (kind) {
            case NONE -> WatchdogKindMessage.WATCHDOG_KIND_NONE;
            case WATCHDOG -> WatchdogKindMessage.WATCHDOG_KIND_WATCHDOG;
            case STOP_HOOK -> WatchdogKindMessage.WATCHDOG_KIND_STOP_HOOK;
            case LATE -> WatchdogKindMessage.WATCHDOG_KIND_LATE;
            case IN_TIME -> WatchdogKindMessage.WATCHDOG_KIND_IN_TIME;
            case ALWAYS -> WatchdogKindMessage.WATCHDOG_KIND_ALWAYS;
        };
    }

    private static ProtocolMessage encode(ReplicationProtocol kind) {
        return switch (kind) {
            case MYSQL -> ProtocolMessage.PROTOCOL_MYSQL;
            case MARIADB -> ProtocolMessage.PROTOCOL_MARIADB;
            case REDIS -> ProtocolMessage.PROTOCOL_REDIS;
            case STREAM -> ProtocolMessage.PROTOCOL_STREAM;
            case REDIS_CLUSTER -> ProtocolMessage.PROTOCOL_REDIS_CLUSTER;
        };
    }

    private static String truncate(String message) {
        return TextSanitizer.truncate(message, WireLimits.MAX_TEXT);
    }

    private static LinkFrame.Builder newFrame() {
        return LinkFrame.newBuilder().setFormatVersion(FormatVersion.CURRENT);
    }

    private static LinkFrame pong(boolean baseMissing) {
        return newFrame()
                .setPong(PongMessage.newBuilder().setBaseMissing(baseMissing))
                .build();
    }
}
