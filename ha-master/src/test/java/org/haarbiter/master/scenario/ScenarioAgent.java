package org.haarbiter.master.scenario;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.PreparationTask.Action;
import org.haarbiter.common.model.goal.RoleGoal;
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
import org.haarbiter.common.model.report.ServerKill;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.scenario.ScenarioLine;
import org.jspecify.annotations.Nullable;

/** The next report of a scripted agent. Each value persists until another line changes it. */
final class ScenarioAgent {
    /** The settings that a scenario may use. */
    static final String SETTINGS =
            "state, detail, restart, session, connected, max-loss, unconfirmed, prior, slack, rolled-back, empty, contents,"
                    + " accepts-reads, site, version, uncloned, maxmemory, over-maxmemory, engine, address, writable, source,"
                    + " probed, receiving, applying, source-last-seen, primary-unreachable-epoch, requested-lease, lag, received, applied, sealed-epoch, fenced-epoch,"
                    + " accepted-epoch, writable-epoch, sync-replicas, connections, required-acks, commit-wait, waiting, cancelled, problem-code,"
                    + " history-complete, watchdog, peer-listener, persisted-epoch, has-stamp, foreign-epoch, peer-lease-granted,"
                    + " killed, paused, cause, data, errant, blocker, blocker-code, virtual-ip, requests, unsupported, disk-full, warning, info, unreachable, denied, purged,"
                    + " external-channel,"
                    + " elected-term, nodes, config-epoch, migrating, primary-failed, primaries, peer-lease-requested, electable, changes, task-error, source-resolves-to, round-trip, priority";

    static final int NODE_TIMEOUT_MILLIS = 4_000;

    private final String group;
    private final String name;
    private String host;
    private long session = 1;
    private long sequence;
    private long acceptedTerm;
    private long acceptedEpoch;
    private long respondedSequence;
    private long probedAfterSequence;
    private boolean probed = true;
    private int process = 1;

    /** The server's UUID once it has got a new one; empty before. */
    private String newUuid = "";

    private boolean connected = true;
    private long lostMillis = -1;
    private boolean empty;
    private DataContents contents = DataContents.UNKNOWN;
    private boolean unconfirmedStart;
    private PriorPosition prior = PriorPosition.NONE;
    private boolean rejectsReads;
    private ServerState state = ServerState.RUNNING;
    private String detail = "";
    private String version = "1";
    private ConfigSnapshot config = ConfigSnapshot.UNKNOWN;
    private String site;
    private ReplicationProtocol kind = ReplicationProtocol.MYSQL;
    private boolean writable;
    private @Nullable HostPort source;
    private boolean receiving;
    private boolean applying = true;
    private long sourceLastSeenMillis = -1;
    private long primaryUnreachableEpoch;
    private boolean acksDisabled;
    private final List<ServerKill> kills = new ArrayList<>();
    private SwitchoverRequest switchoverRequest = SwitchoverRequest.NONE;
    private long writableUntilMillis;
    private long requestedLeaseMillis;
    private long restartId;
    private boolean sourceLost;
    private long lagMillis;
    private long roundTripMicros;
    private String received = "a:1-100";
    private String applied = "";
    private long sealedEpoch;
    private long fencedEpoch;
    private long writableEpoch;
    private int syncReplicas;
    private @Nullable List<ReplicaConnections.Connection> connections;
    private int requiredAcks;
    private long waitingMillis;
    private long pausedMillis;
    private StateCause cause = StateCause.OTHER;
    private String waitingCommits = "";
    private String cancelledUpTo = "";
    private long cancelledEpoch;
    private long primaryEpoch;
    private String unackedUpTo = "";
    private boolean historyComplete = true;
    private int priority = 100;
    private boolean acceptsPeerRequests;
    private WatchdogStatus watchdog = WatchdogStatus.NONE;
    private List<String> leasePeers = List.of();
    private long rememberedEpoch;
    private String redisCluster = "cache";
    private EpochStamp stamp = EpochStamp.NONE;
    private boolean leaseGranted;
    private @Nullable PreparationTask finishedTask;
    private List<ServerChange> changes = List.of();
    private String taskError = "";
    private List<HostPort> sourceAddresses = List.of();
    private long leaseRequestMillis = -1;
    private DataValidity validity = DataValidity.VALID;
    private String errantTransactions = "";
    private ErrantInspection inspection = ErrantInspection.NONE;
    private String purged = "";
    private long electedTerm;
    long configEpoch;

    /** The node ID of the other side of an open slot; null if none is open. */
    @Nullable
    String migrationPeer;

    /** Whether the node's file rules out a resharding, once the node has stopped responding. */
    boolean slotsSettled = true;

    boolean primaryFailed;
    boolean persistent = true;
    int nodeTimeoutMillis = NODE_TIMEOUT_MILLIS;
    private int primaries = 3;
    private List<String> nodes = List.of();
    private List<String> virtualIps = List.of();
    private List<Problem> blockers = List.of();
    private List<Problem> problems = List.of();
    private final TreeMap<String, ConnectivityFailure> connectivityFailures = new TreeMap<>();

    /**
     * @param name MEMBER, or MEMBER/NODE for one node of a cluster, or MEMBER@HOST for a clone
     */
    ScenarioAgent(String group, String name) {
        this(group, name, "north");
    }

    ScenarioAgent(String group, String name, String site) {
        this.group = group;
        this.name = name;
        this.site = site;
        this.host = name.contains("@") ? name.substring(name.indexOf('@') + 1) : member();
    }

    /** The member that this agent reports for. */
    String member() {
        if (name.contains("@")) {
            return name.substring(0, name.indexOf('@'));
        }
        return name.contains("/") ? name.substring(0, name.indexOf('/')) : name;
    }

    private @Nullable ClusterNode node() {
        if (!name.contains("/")) {
            return null;
        }
        TreeMap<String, HostPort> nodeAddresses = new TreeMap<>();
        nodes.forEach(node -> nodeAddresses.put(node, new HostPort(node + "." + member(), 9200)));
        return new ClusterNode(
                name.substring(name.indexOf('/') + 1),
                electedTerm,
                "cluster-" + process + "-of-" + member(),
                nodeAddresses,
                List.of());
    }

    private ShardStatus.OpenSlots openSlots() {
        return migrationPeer != null
                ? new ShardStatus.OpenSlots(List.of(migrationPeer), false)
                : new ShardStatus.OpenSlots(List.of(), slotsSettled && state != ServerState.RUNNING);
    }

    void killServer() {
        state = ServerState.DEAD;
        detail = "killed";
    }

    /** The agent of a Redis Cluster node, which is a primary if it has no source. */
    static ScenarioAgent ofShard(String group, String name, @Nullable String source, int primaries) {
        ScenarioAgent agent = new ScenarioAgent(group, name);
        agent.primaries = primaries;
        agent.kind = ReplicationProtocol.REDIS_CLUSTER;
        agent.received = "a1:100";
        agent.source = source == null ? null : address(source);
        agent.receiving = source != null;
        agent.writable = source == null;
        return agent;
    }

    static HostPort address(String member) {
        return member.contains(":") ? HostPort.parse(member) : new HostPort(member, 3306);
    }

    private void setConnectivityFailures(String members, ConnectivityFailure failure) {
        connectivityFailures.clear();
        if (!members.equals("none")) {
            List.of(members.split(",", -1)).forEach(member -> connectivityFailures.put(member, failure));
        }
    }

    /** One problem for each message of a comma-separated list; none for {@code none}. */
    private static List<Problem> problems(Severity severity, String messages) {
        return messages.equals("none")
                ? List.of()
                : Stream.of(messages.split(",", -1))
                        .map(message -> new Problem(
                                ProblemCode.UNSAFE_SERVER_SETTING, severity, "", message.replace('_', ' '), "", ""))
                        .toList();
    }

    void set(ScenarioLine line, String setting, String value) {
        switch (setting) {
            case "state" -> {
                state = line.oneOf(ServerState.class, value, setting);
                detail = switch (state) {
                    case RUNNING -> "";
                    case DEAD -> "connection refused";
                    case HUNG -> "probe timed out";
                    default -> "it is " + value;
                };
            }
            case "detail" -> detail = value.replace('_', ' ');
            case "restart" -> {
                // A restarted server comes up fenced, with a new process identity.
                process = line.number(value, "a process number");
                state = ServerState.RUNNING;
                detail = "";
                writable = false;
                receiving = false;
                writableEpoch = 0;
                sealedEpoch = 0;
                fencedEpoch = 0;
            }
            case "session" -> {
                session = line.number(value, "an agent's session");
                sequence = 0;
                acceptedTerm = 0;
                acceptedEpoch = 0;
                respondedSequence = 0;
                probedAfterSequence = 0;
            }
            case "connected" -> {
                connected = line.yesOrNo(value, setting);
                state = connected ? ServerState.RUNNING : ServerState.UNKNOWN;
            }
            case "max-loss" -> lostMillis = value.equals("unknown") ? -1 : line.millis(value, "a time");
            case "uuid" -> newUuid = GtidShorthand.serverUuid(value.charAt(0));
            case "unconfirmed" -> unconfirmedStart = line.yesOrNo(value, setting);
            case "prior" -> prior = new PriorPosition(value, prior.slack(), prior.rolledBack());
            case "slack" ->
                prior = new PriorPosition(
                        prior.position(), line.number(value, "a number of bytes"), prior.rolledBack());
            case "rolled-back" ->
                prior = new PriorPosition(prior.position(), prior.slack(), line.yesOrNo(value, setting));
            case "empty" -> empty = line.yesOrNo(value, setting);
            case "contents" -> contents = line.oneOf(DataContents.class, value, setting);
            case "accepts-reads" -> rejectsReads = !line.yesOrNo(value, setting);
            case "redis-cluster" -> redisCluster = value;
            case "site" -> site = value;
            case "version" -> version = value;
            case "uncloned" ->
                config = value.equals("none")
                        ? ConfigSnapshot.UNKNOWN
                        : ConfigSnapshot.UNKNOWN.with(ConfigSnapshot.UNCLONED_TABLES, value);
            case "external-channel" -> config = config.with(ConfigSnapshot.EXTERNAL_CHANNEL, value);
            case "maxmemory" -> config = config.with(setting, value);
            case "over-maxmemory" -> config = config.with(ConfigSnapshot.OVER_MAX_MEMORY, value);
            case "engine" ->
                kind = switch (value) {
                    case "mysql" -> ReplicationProtocol.MYSQL;
                    case "mariadb" -> ReplicationProtocol.MARIADB;
                    case "redis" -> ReplicationProtocol.REDIS;
                    case "redis-cluster" -> ReplicationProtocol.REDIS_CLUSTER;
                    case "elasticsearch" -> ReplicationProtocol.STREAM;
                    default ->
                        throw line.error("engine is '" + value
                                + "' (must be mysql, mariadb, redis, redis-cluster or elasticsearch)");
                };
            case "address" -> host = value;
            case "writable" -> writable = line.yesOrNo(value, setting);
            case "source" -> {
                source = value.equals("none") ? null : address(value);
                receiving = source != null;
                sourceLastSeenMillis = receiving ? 0 : -1;
            }
            case "probed" -> probed = line.yesOrNo(value, setting);
            case "receiving" -> receiving = line.yesOrNo(value, setting);
            case "applying" -> applying = line.yesOrNo(value, setting);
            case "primary-unreachable-epoch" -> primaryUnreachableEpoch = line.number(value, "an epoch");
            case "restart-id" -> restartId = line.number(value, "the ID of a restart lease");
            case "requested-lease" -> requestedLeaseMillis = line.millis(value, "a lease");
            case "source-last-seen" ->
                sourceLastSeenMillis = line.millis(value, "the time since the last contact with the source");
            case "round-trip" -> roundTripMicros = line.number(value, "a round trip in microseconds");
            case "lag" -> lagMillis = line.millis(value, "a lag");
            case "received" -> received = value;
            case "applied" -> applied = value;
            case "sealed-epoch" -> sealedEpoch = line.number(value, "an epoch");
            case "fenced-epoch" -> fencedEpoch = line.number(value, "an epoch");
            case "accepted-epoch" -> acceptedEpoch = line.number(value, "an epoch");
            case "writable-epoch" -> writableEpoch = line.number(value, "an epoch");
            case "sync-replicas" -> syncReplicas = line.number(value, "a count");
            case "connections" ->
                connections =
                        Stream.of(value.split(",", -1)).map(this::connection).toList();
            case "required-acks" ->
                requiredAcks = value.equals("unknown") ? -1 : line.number(value, "a count, or unknown");
            case "commit-wait" -> waitingMillis = line.millis(value, "a commit wait");
            case "waiting" -> waitingCommits = value.equals("none") ? "" : value;
            case "cancelled" -> {
                cancelledUpTo = value.equals("none") ? "" : value;
                cancelledEpoch = primaryEpoch;
            }
            case "unacked" -> unackedUpTo = value.equals("none") ? "" : value;
            case "history-complete" -> historyComplete = line.yesOrNo(value, setting);
            case "watchdog" ->
                watchdog = line.yesOrNo(value, setting)
                        ? new WatchdogStatus(WatchdogStatus.Kind.IN_TIME, 2_000)
                        : WatchdogStatus.NONE;
            case "peer-listener" -> acceptsPeerRequests = line.yesOrNo(value, setting);
            case "persisted-epoch" -> rememberedEpoch = line.number(value, "an epoch");
            case "has-stamp" -> stamp = line.yesOrNo(value, setting) ? stamp : EpochStamp.NONE;
            case "forged-epoch" ->
                stamp = new EpochStamp(stamp.groupId(), line.number(value, "an epoch"), 1, 1, member())
                        .withSignature(stamp.signature());
            case "foreign-epoch" -> stamp = new EpochStamp(-1, line.number(value, "an epoch"), 1, 1, member());
            case "peer-lease-granted" -> leaseGranted = line.yesOrNo(value, setting);
            case "data" ->
                validity = DataValidity.valueOf(value.toUpperCase(Locale.ROOT).replace('-', '_'));
            case "killed" ->
                kills.add(new ServerKill(
                        MasterScenario.WALL_CLOCK_START_MILLIS + kills.size(),
                        KillReason.FENCE_TIMEOUT,
                        value.replace('_', ' ')));
            case "cause" ->
                cause = StateCause.valueOf(value.toUpperCase(Locale.ROOT).replace('-', '_'));
            case "paused" -> pausedMillis = line.millis(value, "a pause");
            case "inspecting" -> inspection = ErrantInspection.running(GtidShorthand.expand(value));
            case "inspected" ->
                inspection = new ErrantInspection(GtidShorthand.expand(value), true, "", List.of(), true, "");
            case "harmless" ->
                inspection = new ErrantInspection(
                        inspection.gtids(), true, "", List.of(), false, GtidShorthand.expand(value));
            case "errant" -> errantTransactions = value.replace('_', ' ');
            case "blocker" -> blockers = problems(Severity.WARNING, value);
            case "blocker-code" -> blockers = List.of(Problem.critical(ProblemCode.valueOf(value), "A blocker.", ""));
            case "requests" ->
                switchoverRequest =
                        SwitchoverRequest.valueOf(value.toUpperCase(Locale.ROOT).replace('-', '_'));
            case "writable-until" ->
                writableUntilMillis = MasterScenario.WALL_CLOCK_START_MILLIS + Long.parseLong(value);
            case "virtual-ip" -> virtualIps = List.of(value);
            case "unsupported" ->
                blockers = List.of(Problem.critical(
                        ProblemCode.SERVER_MODE_UNSUPPORTED, value.replace('_', ' '), "Stop this agent."));
            case "disk-full" ->
                problems = List.of(Problem.warning(ProblemCode.DISK_FULL, "The disk of " + value + " is full.", ""));
            case "sentinel" ->
                problems = List.of(Problem.warning(
                        ProblemCode.REDIS_SENTINEL_ATTACHED,
                        "A Redis Sentinel at " + value + " monitors this server.",
                        ""));
            case "problem-code" ->
                problems = value.equals("none")
                        ? List.of()
                        : List.of(Problem.warning(ProblemCode.valueOf(value), "A problem.", ""));
            case "warning" -> problems = problems(Severity.WARNING, value);
            case "info" -> problems = problems(Severity.INFO, value);
            case "unreachable" -> setConnectivityFailures(value, ConnectivityFailure.unreachable("connection refused"));
            case "denied" ->
                setConnectivityFailures(value, ConnectivityFailure.rejected("the account can't log in there"));
            case "changes" ->
                changes = Stream.of(value.split(",", -1))
                        .filter(change -> !change.equals("none"))
                        .map(change -> change.matches("[0-9]+")
                                ? new ServerChange(
                                        "online_" + change, "OFF", "ON", Method.ONLINE, Integer.parseInt(change), "")
                                : new ServerChange(
                                        change, "OFF", "ON", line.oneOf(Method.class, change, setting), 0, ""))
                        .toList();
            case "task-error" -> taskError = value.equals("none") ? "" : value.replace('_', ' ');
            case "source-resolves-to" -> sourceAddresses = List.of(address(value));
            case "purged" -> purged = value;
            case "elected-term" -> electedTerm = line.number(value, "a term; 0 for another node");
            case "config-epoch" -> configEpoch = line.number(value, "an epoch");
            case "primaries" -> primaries = line.number(value, "a number of primaries");
            case "migrating" -> migrationPeer = line.yesOrNo(value, setting) ? "another node" : null;
            case "primary-failed" -> primaryFailed = line.yesOrNo(value, setting);
            case "nodes" -> nodes = List.of(value.split(",", -1));
            case "peer-lease-requested" ->
                leaseRequestMillis = line.millis(value, "the time since the last peer lease request");
            case "electable" -> priority = line.yesOrNo(value, setting) ? 100 : 0;
            case "priority" -> priority = Math.toIntExact(line.number(value, "a priority"));
            default -> throw line.error("unknown setting '" + setting + "' (known: " + SETTINGS + ")");
        }
    }

    private void runTask(@Nullable PreparationTask task) {
        if (task != null && !task.equals(finishedTask) && taskError.isEmpty()) {
            changes = changes.stream()
                    .filter(change -> switch (task.action()) {
                        case APPLY_ONLINE ->
                            change.method() != Method.ONLINE
                                    || (task.stage() == ServerChange.VERIFICATION_STAGE
                                            ? change.stage() != task.stage()
                                            : change.stage() > task.stage());
                        case CONFIGURE -> change.method() != Method.CONFIG_FILE;
                        case RESTART -> change.method() != Method.RESTART;
                        case PREPARE -> false;
                        case PLAN, FINISH -> true;
                    })
                    .toList();
            process += task.action() == Action.RESTART ? 1 : 0;
        }
        finishedTask = task;
    }

    /** The agent has converged to its goal. */
    void applyGoal(Goal goal) {
        runTask(goal.task());
        acksDisabled = goal.target() instanceof RoleGoal.Replica replica && !replica.sendsAcks();
        if (goal.released()) {
            acceptedEpoch = 0;
            writableEpoch = 0;
            stamp = stamp.releasedAt(goal.epoch(), goal.stamp().signature());
        }
        switch (goal.role()) {
            case OBSERVE -> {}
            case PRIMARY -> {
                writableEpoch = goal.epoch();
                primaryEpoch = goal.epoch();
                writable = true;
                sealedEpoch = 0;
                fencedEpoch = 0;
                source = null;
                receiving = false;
                sourceLastSeenMillis = -1;
                requiredAcks = goal.requiredAcks();
                historyComplete = true;
                unconfirmedStart = false;
                prior = PriorPosition.NONE;
            }
            case REPLICA -> {
                writableEpoch = 0;
                writable = false;
                sealedEpoch = 0;
                fencedEpoch = 0;
                source = goal.source();
                receiving = true;
                sourceLastSeenMillis = 0;
            }
            case SEALED -> {
                sealedEpoch = goal.epoch();
                receiving = false;
            }
            case FENCED, REBUILT -> {
                fencedEpoch = goal.epoch();
                sealedEpoch = goal.epoch();
                writableEpoch = 0;
                writable = false;
                receiving = false;
            }
            case KILLED -> {
                state = ServerState.DEAD;
                detail = "killed for a drill";
                writableEpoch = 0;
                writable = false;
                receiving = false;
            }
            case ELECT, ELECT_FORCED, TAKE_OVER -> {
                configEpoch = goal.epoch();
                writable = true;
                source = null;
                receiving = false;
            }
            case DRAINED -> {
                fencedEpoch = goal.epoch();
                writableEpoch = 0;
                writable = false;
            }
        }
    }

    /** The leader has responded to the last heartbeat. The agent probes its server before it sends the next. */
    void onResponse(Goal goal) {
        if (!goal.supersedes(acceptedTerm, acceptedEpoch) || goal.epoch() < acceptedEpoch) {
            return;
        }
        if (goal.term() != acceptedTerm) {
            probedAfterSequence = 0;
        }
        acceptedTerm = goal.term();
        acceptedEpoch = goal.released() ? acceptedEpoch : goal.epoch();
        stamp = !goal.released() && goal.stamp().replaces(stamp) ? goal.stamp() : stamp;
        leasePeers = goal.peers().names();
        respondedSequence = sequence;
    }

    /** From now on the replica reports no contact with its source, whatever its goal is. */
    void loseSource() {
        sourceLost = true;
    }

    Heartbeat heartbeat() {
        if (state == ServerState.RUNNING && acceptedTerm > 0 && probed) {
            probedAfterSequence = respondedSequence;
        }
        sequence++;
        return new Heartbeat(
                session,
                sequence,
                probedAfterSequence,
                new MemberReport(
                        new MemberReport.Identity(
                                group,
                                member(),
                                site,
                                switch (kind) {
                                    case MYSQL -> "mysql";
                                    case MARIADB -> "mariadb";
                                    case REDIS -> "redis";
                                    case REDIS_CLUSTER -> "redis-cluster";
                                    case STREAM -> "elasticsearch";
                                },
                                kind,
                                address(host)),
                        new ServerStatus(
                                state,
                                detail,
                                connected ? "process-" + process + "-of-" + name : "",
                                newUuid.isEmpty() ? serverId(member()) : newUuid,
                                version,
                                writable,
                                kind.electsPrimary()
                                        ? new ShardStatus(
                                                redisCluster,
                                                primaries,
                                                configEpoch,
                                                source == null,
                                                openSlots(),
                                                new ShardStatus.Primary(
                                                        group + "/" + (source == null ? host : source.host()),
                                                        primaryFailed,
                                                        nodeTimeoutMillis),
                                                persistent)
                                        : null,
                                pausedMillis,
                                cause),
                        new ReplicationStatus(
                                source,
                                receiving,
                                applying,
                                GtidShorthand.expand(received),
                                GtidShorthand.expand(applied.isEmpty() ? received : applied),
                                lagMillis,
                                sourceLost ? -1 : sourceLastSeenMillis),
                        new MemberReport.Epochs(acceptedTerm, acceptedEpoch, sealedEpoch, fencedEpoch, writableEpoch),
                        new AckStatus(
                                syncReplicas,
                                requiredAcks,
                                waitingMillis,
                                GtidShorthand.expand(waitingCommits),
                                new CancelledCommits(GtidShorthand.expand(cancelledUpTo), cancelledEpoch),
                                GtidShorthand.expand(unackedUpTo),
                                connections == null
                                        ? ReplicaConnections.UNKNOWN
                                        : ReplicaConnections.of(syncReplicas, connections)),
                        new MemberReport.DataStatus(
                                historyComplete,
                                validity,
                                errantTransactions,
                                unconfirmedStart,
                                empty,
                                GtidShorthand.expand(purged),
                                lostMillis,
                                prior,
                                contents),
                        priority,
                        peerLeaseStatus(),
                        new AgentStatus(
                                stamp,
                                requestedLeaseMillis,
                                primaryUnreachableEpoch,
                                reports(ProblemCode.AGENT_COMMAND_FAILED)
                                        ? problems.get(0).message()
                                        : "",
                                acksDisabled,
                                kills,
                                switchoverRequest,
                                new HostPort(name.contains("/") ? name.replaceAll("[/@]", ".") : host, 9101),
                                writableUntilMillis,
                                restartId),
                        watchdog,
                        node(),
                        List.of(),
                        problems,
                        new CheckResults(
                                blockers,
                                connectivityFailures,
                                config,
                                rejectsReads,
                                reports(ProblemCode.DELAYED_REPLICA),
                                reports(ProblemCode.REDIS_SENTINEL_ATTACHED),
                                reports(ProblemCode.BACKUP_PORT_UNAVAILABLE),
                                reports(ProblemCode.SEMI_SYNC_PLUGIN_MISSING),
                                reports(ProblemCode.UNSAFE_SERVER_SETTING),
                                reports(ProblemCode.RECEIVING_LARGE_TRANSACTION),
                                inspection),
                        finishedTask == null
                                ? null
                                : new PreparationStatus(
                                        finishedTask.id(),
                                        finishedTask.purpose(),
                                        changes,
                                        taskError,
                                        sourceAddresses,
                                        List.of(),
                                        finishedTask.primaryAgent() == null ? 0 : roundTripMicros),
                        new VirtualIpStatus(virtualIps, false, reports(ProblemCode.VIRTUAL_IP_UNAVAILABLE))));
    }

    /** The connection of a member, or of a client at another address that gives no identity. */
    private ReplicaConnections.Connection connection(String client) {
        boolean isMember = client.startsWith("db");
        return new ReplicaConnections.Connection(
                isMember && kind.gtidBased() ? serverId(client) : "",
                isMember ? address(client).toString() : client);
    }

    private String serverId(String member) {
        if (kind == ReplicationProtocol.MARIADB && member.matches("db[1-6]")) {
            return member.substring(2);
        }
        boolean hasUuid = kind == ReplicationProtocol.MYSQL && member.matches("db[1-6]");
        return hasUuid ? GtidShorthand.serverUuid((char) ('a' + member.charAt(2) - '1')) : "server-of-" + member;
    }

    /** A scenario names a fact by the code of the problem that a real agent reports with it. */
    private boolean reports(ProblemCode code) {
        return Stream.concat(problems.stream(), blockers.stream()).anyMatch(problem -> problem.code() == code);
    }

    private PeerLeaseStatus peerLeaseStatus() {
        return acceptsPeerRequests
                ? new PeerLeaseStatus(
                        new HostPort(member(), 7401), leasePeers, rememberedEpoch, leaseGranted, leaseRequestMillis)
                : PeerLeaseStatus.NONE;
    }
}
