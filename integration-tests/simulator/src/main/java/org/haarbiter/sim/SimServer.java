package org.haarbiter.sim;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ObservedData;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationOffset;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.ErrantInspection;
import org.haarbiter.common.model.report.PriorPosition;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.master.core.observed.ErrantGtids;
import org.jspecify.annotations.Nullable;

/**
 * A simulated database server that models the failover-relevant behavior of MySQL, MariaDB or Redis. It keeps a log of
 * numbered transactions and streams it to replicas. Commits wait for acks without a timeout. The server starts fenced,
 * and crash recovery keeps or discards unacknowledged transactions.
 *
 * <p>In Redis mode the server acknowledges writes immediately, begins a new history (replication ID) at each promotion,
 * and fully resyncs a replica that shares no history with it.
 */
final class SimServer extends SimProcess {
    private static final int SOURCE_TIMEOUT_MILLIS = 1_000;
    /** The report of a MariaDB server whose crash recovery may remove acknowledged writes. */
    private static final Problem LOSES_COMMITS =
            Problem.warning(ProblemCode.UNSAFE_SERVER_SETTING, "innodb_flush_log_at_trx_commit is 1 (must be 3).", "");

    /** A transaction is a long: its origin, then how often its GTID was issued before, then its sequence number. */
    private static final int ORIGIN_SHIFT = 56;

    private static final int REUSE_SHIFT = 32;

    /** In place of the number of reuses, this marks a GTID that was recorded without its changes. */
    private static final long EMPTY = 0xFF_FFFFL << REUSE_SHIFT;

    /** The state of one replication connection, shared by the source and the replica. */
    private final class BinlogDump {
        final SimServer replica;
        final SimNetwork.Stream toReplica = new SimNetwork.Stream();
        final SimNetwork.Stream toSource = new SimNetwork.Stream();
        final int sourceIncarnation = incarnation();
        final int replicaIncarnation;
        final boolean semiSync;
        final int history = SimServer.this.history;

        /** True while a full resync is in progress because the replica shares no history with the source. */
        boolean resyncing;

        int sentIndex;

        BinlogDump(SimServer replica) {
            this.replica = replica;
            this.replicaIncarnation = replica.incarnation();
            this.semiSync = replica.semiSync;
        }

        SimServer source() {
            return SimServer.this;
        }
    }

    /**
     * Transactions that were logged together. They wait for the acks of the last one, and complete together.
     *
     * @param length the length of the log that includes them
     */
    private record CommitGroup(List<Long> transactions, int length, long sinceNanos) {}

    final SimGroup group;
    final int number;
    final HostPort address;
    private final SimNetwork network;
    private final SeededRandom random;
    private final String serverId;

    private final List<Long> log = new ArrayList<>();
    private final ArrayDeque<Long> relayLog = new ArrayDeque<>();
    private final BitSet[] stored;
    private final BitSet[] visible;

    /** The transactions that a source has ever sent to this server, including those that it has lost since. */
    private final Set<Long> everReceived = new HashSet<>();

    private final Set<Long> everSkipped = new HashSet<>();

    /** The stored transactions whose GTID was issued more than once, by GTID. A GTID alone does not identify them. */
    private final TreeMap<Long, Long> reused = new TreeMap<>();

    private final BitSet[] applied;
    /** The highest logged sequence number of each originating server, as in MariaDB's {@code gtid_binlog_state}. */
    private final int[] lastLogged;

    /** The sequence numbers that this server has ever issued. */
    private final BitSet issued = new BitSet();

    private int reuses;
    private long lastStored;
    private final ArrayDeque<CommitGroup> pendingCommits = new ArrayDeque<>();

    /** True while the storage engine commits the first of {@link #pendingCommits}, whose wait has ended. */
    private boolean committing;

    /** How long the storage engine takes for a commit. A group is invisible, and its clients wait, until then. */
    long commitNanos;

    /** The number of clients that commit at the same time. */
    int groupSize = 1;

    /** When a commit last completed, or a fence ended. */
    private long committedAt;

    /** The agent's durable record of the commits that succeeded without an ack. */
    private CancelledCommits cancelled = CancelledCommits.NONE;

    /** See {@link org.haarbiter.agent.engine.Engine#markPrimary}; 0 until the current agent has had such a goal. */
    private long primaryEpoch;

    /** True from a primary's shutdown until its next probe, whose position then replaces that record. */
    private boolean cancelledIncomplete;

    /** When the last shutdown has closed all connections; 0 if the process has crashed instead. */
    private long closedNanos;

    /** True while the receiver waits for disk space. It keeps its connection, and no statement can stop it. */
    private boolean diskFull;

    /**
     * The agent's durable record behind {@link AckStatus#unackedUpTo}.
     *
     * @param length the length of the log without the waiting commits
     * @param last the transaction before those; 0 if there is none
     * @param position the whole log
     */
    private record UnackedBoundary(int length, long last, String position) {}

    private @Nullable UnackedBoundary unackedBoundary;

    /** True if a commit may have completed without an ack since the agent has recorded the boundary. */
    private boolean boundaryOutdated;

    /** How often the boundary still follows the completed commits. */
    private int boundaryMovesDue;

    private boolean clientsConnected;

    private int starts;
    boolean starting;

    /** True if the server's agent froze or exited without a watchdog, and the server has not been fenced since. */
    boolean unsupervised;

    /** True if an operator disabled the semi-sync wait, and the arbiter has not restored it yet. */
    boolean semiSyncTampered;

    boolean writable;
    int requiredAcks;

    /** The lowest number of required acks that was set or requested since writes were enabled. */
    int minRequiredAcks;

    private boolean semiSync;

    /** See {@link org.haarbiter.agent.engine.Engine#limitAcksToConnection}. */
    private boolean acksLimited;

    /** True if that limit has stopped MySQL's receiver, which then shows an error. */
    private boolean receiverFailed;

    /** The latest epoch whose goal named the current source; 0 if an operator has configured the replication. */
    long followEpoch;

    /**
     * True once an operator has toggled the acks of this server. An asynchronous replica then acts like a client
     * outside the group.
     */
    boolean acksTampered;

    private @Nullable HostPort source;
    private boolean receiverEnabled;
    private @Nullable BinlogDump dump;
    private long attempt;
    private final List<BinlogDump> dumps = new ArrayList<>();

    /** The length of the log that each replica has acknowledged. An ack outlives its connection, as on MySQL. */
    private final TreeMap<String, Integer> ackedLengths = new TreeMap<>();

    private long sourceLastSeenNanos = Long.MIN_VALUE;
    private boolean applying;

    /**
     * For Redis: the current history (replication ID). The next two fields hold the previous history and its end
     * offset; 0 for none.
     */
    private int history;

    private int previousHistory;
    private int previousHistoryEnd;

    /**
     * For Redis: true if the server has the master role ({@code REPLICAOF NO ONE}), as opposed to being a replica of an
     * unreachable address.
     */
    private boolean master;

    /** For Redis: true if the sealed server is attached to its agent's idle source, and so accepts replicas. */
    private boolean servesReplicas;

    /** For Redis: true if the server's data belongs to its source's history. */
    private boolean synced;

    private int written;

    /** For Redis: true if a restart lost data, and the server has not resynced since. */
    boolean truncated;

    /**
     * For Redis: true if the server was restarted, so that its position cannot be compared with those of the other
     * servers.
     */
    boolean restarted;

    /** The time span of writes that restarts have lost on this server, as known to its agent; -1 if unknown. */
    private long lostMillis = -1;

    /** For Redis: the position that the agent recorded before a restart from the append-only file. */
    private PriorPosition prior = PriorPosition.NONE;

    /** For Redis: the position at the last probe, with the histories that earlier probes have seen. */
    private String recordedOffset = "";

    /** For Redis: true if a full resync has replaced the append-only file that the record describes. */
    private boolean resyncedSinceRecord;

    /** For Redis: true if the next start loads a restored append-only file. */
    private boolean restoredFile;

    /** True from a restore until the server replicates or becomes writable. */
    boolean restored;

    private boolean replicatedSinceStart;

    /**
     * For Redis: true if the server has synced with a source or been writable since it started, so that data lost in
     * earlier restarts no longer matters.
     */
    private boolean caughtUp = true;

    /** For MySQL: true if {@code relay_log_recovery} is on, as on many servers. */
    boolean relayLogRecovery;

    /** True with {@code sync_relay_log=1}. */
    private final boolean syncsRelayLog;
    /**
     * The transactions that were in the relay log at the last seal. No guarantee relies on the flushes in the
     * background.
     */
    private Set<Long> flushed = Set.of();
    /** See {@link Observation#relayLogGeneration}. */
    int relayLogGeneration;

    /**
     * True in offline mode, which disconnects clients and replicas. MariaDB enters it only if a fence finds waiting
     * commits.
     */
    private boolean offline;

    /**
     * True if the source has reported that its history and this server's have diverged. An operator sees that as a
     * replication error.
     */
    boolean diverged;

    /** True while the server is being rebuilt from a donor. Models the rebuild marker on the agent's disk. */
    boolean rebuilding;

    long applyLagNanos = 1_000_000;

    /** True if the applier has stopped with an error: the server still receives, but applies nothing more. */
    boolean brokenApplier;

    /**
     * True while the server has a version whose position its agent cannot read. Changes only while the server is down.
     */
    boolean unsupportedVersion;

    /** The threads that an operator has stopped, and that neither the agent nor a restart has started since. */
    ReplicationThreads stoppedByOperator = ReplicationThreads.NONE;

    /** For MySQL: the GTIDs that this server has, but can no longer send. They stay in {@link #log}. */
    private final BitSet[] purged;

    /** The errant transactions that the agent has been told to read. */
    String inspected = "";

    private ExternalReplicaFaults.@Nullable ExternalReplica externalReplica;

    /** The length of the log that {@link #externalReplica} has acknowledged. */
    private int externalAckedIndex;

    private @Nullable Observation lastRunning;

    /** The fault that affects the responses to probes now; null for none. Only {@link SimProbe} reads it. */
    ProbeFaults.@Nullable Fault probeFault;

    @Nullable
    Consumer<String> exitListener;

    SimServer(
            String name,
            int number,
            int servers,
            SimGroup group,
            EventQueue eventQueue,
            SimNetwork network,
            SeededRandom random) {
        super(name, eventQueue, random);
        this.group = group;
        this.number = number;
        this.network = network;
        this.random = random;
        this.relayLogRecovery = group.kind == ReplicationProtocol.MYSQL
                && !group.world.config.unattended()
                && random.split("relay_log_recovery").percent(20);
        this.syncsRelayLog = random.split("sync_relay_log").percent(20);
        this.address = new HostPort(name, 3306);
        // The masters match this ID with the origins in a position, to tell errant transactions from acknowledged ones.
        this.serverId = group.kind == ReplicationProtocol.MARIADB ? Integer.toString(number) : group.uuids[number];
        this.stored = newBitSets(servers);
        this.visible = newBitSets(servers);
        this.applied = newBitSets(servers);
        this.purged = newBitSets(servers);
        this.lastLogged = new int[servers + 1];
    }

    private static BitSet[] newBitSets(int servers) {
        BitSet[] sets = new BitSet[servers + 1];
        for (int i = 0; i < sets.length; i++) {
            sets[i] = new BitSet();
        }
        return sets;
    }

    private boolean isMysql() {
        return group.kind == ReplicationProtocol.MYSQL;
    }

    private boolean isRedis() {
        return group.kind == ReplicationProtocol.REDIS;
    }

    private static int origin(long transaction) {
        return (int) (transaction >>> ORIGIN_SHIFT);
    }

    private static int sequence(long transaction) {
        return (int) transaction;
    }

    static String format(long transaction) {
        long reuse = (transaction ^ gtid(transaction)) >>> REUSE_SHIFT;
        return origin(transaction) + ":" + sequence(transaction)
                + (reuse == 0 ? "" : isEmpty(transaction) ? " (empty)" : " (reuse " + reuse + ")");
    }

    /** What servers and positions know of a transaction. */
    private static long gtid(long transaction) {
        return gtid(origin(transaction), sequence(transaction));
    }

    private static long gtid(int origin, int sequence) {
        return ((long) origin << ORIGIN_SHIFT) | sequence;
    }

    private static String mariadbGtid(long transaction) {
        return "0-" + origin(transaction) + "-" + sequence(transaction);
    }

    /**
     * Creates a transaction of this server. It differs from every earlier one, even if a loss of data has freed its
     * GTID.
     */
    private long newTransaction(int sequence) {
        long gtid = gtid(number, sequence);
        if (!issued.get(sequence)) {
            issued.set(sequence);
            return gtid;
        }
        group.world.count("gtid-reused");
        return gtid | ((long) ++reuses << REUSE_SHIFT);
    }

    private void store(long transaction) {
        stored[origin(transaction)].set(sequence(transaction));
        if (transaction == gtid(transaction)) {
            reused.remove(transaction);
        } else {
            reused.put(gtid(transaction), transaction);
        }
    }

    boolean hasGtid(long transaction) {
        return stored[origin(transaction)].get(sequence(transaction));
    }

    String instance() {
        return name + "#" + starts;
    }

    /** True if the server has this very write, and not only another with its GTID. */
    boolean contains(long transaction) {
        return hasGtid(transaction) && reused.getOrDefault(gtid(transaction), gtid(transaction)) == transaction;
    }

    /** True if the server has the transaction, or had received it before it lost data. */
    boolean hasReceived(long transaction) {
        return contains(transaction) || everReceived.contains(transaction);
    }

    /** True if a semi-sync connection has left the transaction out, because this server had another with its GTID. */
    boolean hasSkipped(long transaction) {
        return everSkipped.contains(transaction);
    }

    /** True if a source does not send the transaction to this server. Records it for {@link #hasSkipped}. */
    private boolean skips(BinlogDump connection, long transaction) {
        if (hasGtid(transaction) && !contains(transaction)) {
            if (connection.semiSync) {
                everSkipped.add(transaction);
            }
            if (isClientWrite(transaction)
                    && !isClientWrite(reused.getOrDefault(gtid(transaction), gtid(transaction)))) {
                group.world.invariants.onSkippedForErrant(this, connection.source(), transaction);
            }
        }
        return hasGtid(transaction);
    }

    /** A transaction that this server has and {@code other} is missing; 0 if there is none. */
    long firstMissingFrom(SimServer other) {
        return firstMissingFrom(other, false);
    }

    /** Like {@link #firstMissingFrom(SimServer)}, but ignores transactions that were written on a replica. */
    long firstClientWriteMissingFrom(SimServer other) {
        return firstMissingFrom(other, true);
    }

    private long firstMissingFrom(SimServer other, boolean clientWritesOnly) {
        LongPredicate counts = t -> !clientWritesOnly || isClientWrite(t);
        for (int i = 0; i < stored.length; i++) {
            BitSet missing = (BitSet) stored[i].clone();
            missing.andNot(other.stored[i]);
            long first = transactions(i, missing).filter(counts).findFirst().orElse(0);
            if (first != 0) {
                return first;
            }
        }
        return Stream.concat(reused.keySet().stream(), other.reused.keySet().stream())
                .map(gtid -> reused.getOrDefault(gtid, gtid))
                .filter(t -> contains(t) && !other.contains(t) && counts.test(t))
                .findFirst()
                .orElse(0L);
    }

    /** This server's transactions with these sequence numbers of one origin. */
    private LongStream transactions(int origin, BitSet sequences) {
        return sequences.stream()
                .mapToLong(sequence -> gtid(origin, sequence))
                .map(gtid -> reused.getOrDefault(gtid, gtid));
    }

    /** This server's transactions that a position includes. */
    List<Long> transactionsIn(Position position) {
        return Stream.concat(log.stream(), relayLog.stream())
                .filter(t -> includes(position, t))
                .toList();
    }

    boolean isClientWrite(long transaction) {
        return !isEmpty(transaction) && !group.errant.contains(transaction);
    }

    private static boolean isEmpty(long transaction) {
        return (transaction & EMPTY) == EMPTY;
    }

    // ---- process lifecycle

    void boot(long recoveryNanos) {
        markStarted();
        starts++;
        starting = true;
        unsupervised = false;
        clearTampering();
        writable = false;
        requiredAcks = 0;
        semiSync = false;
        receiverEnabled = false;
        stoppedByOperator = ReplicationThreads.NONE;
        offline = isMysql();
        lastRunning = null;
        for (int i = 0; i < purged.length; i++) {
            purged[i].and(stored[i]);
        }
        recover();
        schedule(recoveryNanos, () -> {
            starting = false;
            housekeeping();
        });
    }

    private void recover() {
        if (isRedis()) {
            recoverRedis();
            return;
        }
        if (isMysql()) {
            relayLogGeneration += relayLogRecovery ? 1 : 0;
            if (relayLogRecovery && source != null && !relayLog.isEmpty()) {
                relayLog.forEach(t -> {
                    stored[origin(t)].clear(sequence(t));
                    visible[origin(t)].clear(sequence(t));
                });
                relayLog.clear();
                group.world.count("relay-log-dropped");
            }
            log.forEach(t -> {
                visible[origin(t)].set(sequence(t));
                applied[origin(t)].set(sequence(t));
            });
            applyLater();
            return;
        }
        // MariaDB keeps the relay log until replication is started again, but an unreadable relay log is lost entirely.
        // Recovery truncates an old primary's unacknowledged transactions, and possibly a few more. It never truncates
        // what was logged before the promotion, because preparing the first local write flushed that.
        boolean durable = group.world.config.unattended();
        boolean readable =
                (lostMillis == 0 || replicatedSinceStart) && source != null && (durable || random.nextInt(5) > 0);
        lostMillis = readable ? 0 : -1;
        replicatedSinceStart = false;
        if (!readable) {
            relayLog.clear();
        }
        int truncatedCount = Math.min(
                unacknowledgedAtCrash + (unacknowledgedAtCrash > 0 && !durable ? random.nextInt(4) : 0),
                Math.max(0, log.size() - logLengthAtPromotion));
        for (int i = 0; i < truncatedCount; i++) {
            log.remove(log.size() - 1);
        }
        for (int i = 0; i < stored.length; i++) {
            stored[i].clear();
        }
        log.forEach(this::store);
        relayLog.forEach(this::store);
        Arrays.fill(lastLogged, 0);
        log.forEach(this::recordLogged);
        lastStored = !relayLog.isEmpty() ? relayLog.getLast() : log.isEmpty() ? 0 : log.getLast();
        applyLater();
    }

    /**
     * Recovers a Redis server with no data, its last snapshot, or all data (append-only file). In the last case the
     * replication ID is lost.
     */
    private void recoverRedis() {
        master = false;
        source = null;
        int persistence = restoredFile || group.world.config.unattended() ? 2 : random.nextInt(3);
        restoredFile = false;
        if (persistence != 2) {
            prior = PriorPosition.NONE;
        } else if (caughtUp || prior.equals(PriorPosition.NONE)) {
            prior = recordedPrior();
        }
        lostMillis = persistence == 2 && (caughtUp || lostMillis == 0) && !prior.rolledBack() ? 0 : -1;
        caughtUp = false;
        int keptCount =
                persistence == 0 ? 0 : persistence == 1 ? Math.max(0, log.size() - random.nextInt(40)) : log.size();
        restarted = !log.isEmpty();
        truncated |= keptCount < log.size();
        if (persistence == 1 && keptCount >= previousHistoryEnd) {
            previousHistory = 0;
        } else if (persistence == 1) {
            history = previousHistory;
            previousHistory = 0;
        } else {
            history = group.nextHistory();
            previousHistory = 0;
        }
        previousHistoryEnd = 0;
        replaceLog(List.copyOf(log.subList(0, keptCount)));
        if (keptCount == 0) {
            group.world.count("restarted-empty");
        }
    }

    /**
     * Removes the newest transactions of a stopped server's relay log, as a power loss does without
     * {@code sync_relay_log=1}.
     */
    List<Long> loseUnsyncedWrites(int count) {
        List<Long> lost = new ArrayList<>();
        if (syncsRelayLog) {
            return lost;
        }
        relayLogGeneration++;
        while (lost.size() < count && !relayLog.isEmpty() && !flushed.contains(relayLog.getLast())) {
            long transaction = relayLog.removeLast();
            stored[origin(transaction)].clear(sequence(transaction));
            visible[origin(transaction)].clear(sequence(transaction));
            lost.add(transaction);
        }
        lastStored = !relayLog.isEmpty() ? relayLog.getLast() : log.isEmpty() ? 0 : log.getLast();
        return lost;
    }

    int logLength() {
        return log.size();
    }

    /** The transactions that a restore to this log length would erase. */
    List<Long> erasedBy(int logLength) {
        List<Long> erased = new ArrayList<>(log.subList(logLength, log.size()));
        erased.addAll(relayLog);
        return erased;
    }

    /**
     * True if a snapshot at this log length is a strict prefix of the server's current history. Other restores are not
     * modeled.
     */
    boolean canRestore(int logLength) {
        return logLength > Math.max(1, previousHistoryEnd)
                && logLength < log.size()
                && (group.world.purgesLogs || group.errant.stream().noneMatch(t -> origin(t) == number))
                && !brokenApplier
                && !rebuilding;
    }

    /** True if the position includes this transaction of the server's log. */
    boolean includes(Position position, long transaction) {
        String text = isRedis()
                ? Integer.toHexString(history) + ":" + (log.indexOf(transaction) + 1)
                : isMysql() ? group.uuids[origin(transaction)] + ":" + sequence(transaction) : mariadbGtid(transaction);
        return position.covers(group.kind.parse(text));
    }

    /**
     * Restores a stopped server from a snapshot taken at the given log length.
     *
     * @param withAgentState true if the snapshot includes the agent's record of a Redis server's append-only file
     */
    void restore(int logLength, boolean withAgentState) {
        String before = offset();
        replaceLog(List.copyOf(log.subList(0, logLength)));
        unacknowledgedAtCrash = 0;
        restored = true;
        if (isRedis()) {
            restoredFile = true;
            prior = new PriorPosition(withAgentState ? offset() : before, 0, !withAgentState);
            caughtUp = false;
            lostMillis = 0;
        }
    }

    /** The observation of a clone of this server: the same data in a different, fenced process. */
    Observation probeClone() {
        return new Observation(
                new ServerStatus(ServerState.RUNNING, "", "clone-of-" + instance(), serverId, "1", false),
                new ReplicationStatus(source, false, true, receivedText(), appliedText(), 0, -1),
                new AckStatus(0, 0, 0),
                false,
                List.of(),
                ObservedData.VALID,
                Observation.DEFAULT_PRIORITY,
                null,
                CheckResults.NONE,
                true,
                generationText(),
                0,
                ReplicationThreads.NONE,
                false);
    }

    private void replaceLog(List<Long> transactions) {
        clearData();
        log.addAll(transactions);
        log.forEach(this::store);
    }

    private int unacknowledgedAtCrash;

    /** The length of the log when writes were last enabled. */
    private int logLengthAtPromotion;

    /** Kills the server process. Messages that it has already sent are still delivered. */
    void crash(String reason) {
        exit(reason, 0);
    }

    /**
     * Shuts a SQL server down under the eyes of its agent, as {@code ShutdownGuard} describes.
     *
     * @param closingNanos for how long the server still has connections
     */
    void shutDown(long closingNanos) {
        boolean guarded = writable && effectiveRequiredAcks() > 0;
        boolean stalled = waitingMillis() >= 100;
        boolean outlasts = isMysql() ? attached() != requiredAcks - 1 : waitingMillis() >= 400;
        if (committing || (stalled && (!guarded || outlasts))) {
            crash("killed in its shutdown");
            return;
        }
        while (!pendingCommits.isEmpty()) {
            if (stalled) {
                pendingCommits.peek().transactions().stream()
                        .filter(t -> !isEmpty(t))
                        .forEach(t -> group.world.invariants.onCancelled(this, t));
            }
            commit(false, false);
        }
        if (stalled || guarded) {
            cancelled = new CancelledCommits(stalled ? appliedText() : cancelled.upTo(), primaryEpoch);
        }
        cancelledIncomplete |= guarded;
        boundaryOutdated |= guarded;
        exit("shut down", closingNanos);
    }

    /** Fills or frees the disk of a replica. The receiver has lost its place in the stream meanwhile. */
    void setDiskFull(boolean full) {
        if (diskFull && !full && isUp()) {
            disconnectReceiver();
        }
        diskFull = full;
    }

    private void exit(String reason, long closingNanos) {
        if (!isUp()) {
            return;
        }
        closedNanos = closingNanos == 0 ? 0 : eventQueue.now() + closingNanos;
        diskFull = false;
        group.world.eventQueue.log("server " + name + " exited: " + reason);
        String exitedInstance = instance();
        unacknowledgedAtCrash = pendingCommits.stream()
                .mapToInt(commits -> commits.transactions().size())
                .sum();
        committing = false;
        clientsConnected = false;
        pendingCommits.clear();
        ackedLengths.clear();
        disconnectReplicas();
        disconnectReceiver();
        markExited();
        starting = false;
        writable = false;
        Consumer<String> listener = exitListener;
        // A shutdown may go on for minutes, so only the probes report it.
        if (listener != null && closingNanos == 0) {
            listener.accept(exitedInstance);
        }
    }

    private void onSourceLost(BinlogDump lostDump, SimServer from) {
        if (network.isCut(from.name, name)) {
            return;
        }
        int incarnation = incarnation();
        eventQueue.schedule(
                random.millis(1, 80),
                () -> deliver(incarnation, () -> {
                    if (dump == lostDump) {
                        disconnectReceiver();
                    }
                }));
    }

    private void housekeeping() {
        schedule(100_000_000, this::housekeeping);
        for (BinlogDump connection : List.copyOf(dumps)) {
            // A replica that exited before it was attached has not closed the connection. Its next one replaces it.
            connection.toReplica.broken |= connection.replica.isUp()
                    && connection.replica.dump != null
                    && connection.replica.dump.source() == this
                    && connection.replica.incarnation() != connection.replicaIncarnation;
            if (connection.toReplica.broken) {
                dumps.remove(connection);
            } else if (!(isRedis() && master && !writable)) {
                network.sendOnStream(
                        name,
                        connection.replica.name,
                        connection.toReplica,
                        () -> connection.replica.onSourceHeartbeat(connection));
            }
        }
        BinlogDump current = dump;
        if (current != null && eventQueue.now() - sourceLastSeenNanos > SOURCE_TIMEOUT_MILLIS * 1_000_000L) {
            disconnectReceiver();
        }
        if (receiverEnabled && dump == null) {
            connect();
        }
    }

    /**
     * Starts a rebuild. A SQL server discards its data and runs empty but healthy until the clone completes. A Redis
     * server keeps its data until then.
     */
    void startRebuild() {
        if (isRedis()) {
            return;
        }
        rebuilding = true;
        crash("its data is discarded");
        clearData();
        boot(20_000_000);
    }

    /**
     * What the agent knows of a Redis server's position before its restart. If no probe has seen either of its two
     * histories, that is the last recorded position, and the growth of the append-only file since.
     */
    private PriorPosition recordedPrior() {
        Position recorded = group.kind.parse(recordedOffset);
        Position last = group.kind.parse(offset());
        boolean unseen =
                !resyncedSinceRecord && !recorded.isEmpty() && last.countAheadOf(recorded) == last.transactions();
        return unseen
                ? new PriorPosition(recordedOffset, Math.max(0, last.transactions() - recorded.transactions()), false)
                : new PriorPosition(ReplicationOffset.withAncestors(offset(), recordedOffset), 0, false);
    }

    private void loadSnapshot(List<Long> transactions, int sourceHistory) {
        replaceLog(List.copyOf(transactions));
        resyncedSinceRecord = true;
        history = sourceHistory;
        previousHistory = 0;
        previousHistoryEnd = 0;
        truncated = false;
        restarted = false;
    }

    private void clearData() {
        log.clear();
        relayLog.clear();
        for (int i = 0; i < stored.length; i++) {
            stored[i].clear();
            visible[i].clear();
            applied[i].clear();
        }
        Arrays.fill(lastLogged, 0);
        lastStored = 0;
        logLengthAtPromotion = 0;
    }

    /** Replaces the server's data with a clone of another server. */
    void provision(SimServer from) {
        restored = false;
        if (isRedis()) {
            prior = PriorPosition.NONE;
            loadSnapshot(from.log, from.history);
            group.world.eventQueue.log(name + " is cloned from " + from.name + " at offset " + offset());
            return;
        }
        crash("reprovisioned from " + from.name);
        rebuilding = false;
        clearData();
        from.log.stream()
                .filter(t -> !isMysql() || from.visible[origin(t)].get(sequence(t)))
                .forEach(log::add);
        log.forEach(this::store);
        log.forEach(this::recordLogged);
        lastStored = log.isEmpty() ? 0 : log.getLast();
        if (group.world.purgesLogs) {
            // A clone gets no binary logs.
            log.forEach(this::markPurged);
        }
        unacknowledgedAtCrash = 0;
        diverged = false;
        brokenApplier = false;
        boot(50_000_000);
    }

    // ---- replication: replica side

    private void disconnectReceiver() {
        servesReplicas = false;
        BinlogDump current = dump;
        attempt++;
        if (current != null) {
            dump = null;
            current.toReplica.closed = true;
            current.toReplica.broken = true;
        }
    }

    /** Drops the connection to the source. The receiver reconnects automatically. */
    void loseConnection() {
        if (isUp() && dump != null) {
            disconnectReceiver();
        }
    }

    private void connect() {
        SimServer from = group.serverAt(source);
        if (from == null || diskFull) {
            return;
        }
        long thisAttempt = ++attempt;
        int sourceIncarnation = from.incarnation();
        int incarnation = incarnation();
        network.sendDatagram(
                name,
                from.name,
                () -> from.deliver(sourceIncarnation, () -> from.onReplicaConnected(this, incarnation, thisAttempt)));
    }

    /** Handles a replica's connection request on the source. */
    private void onReplicaConnected(SimServer replica, int replicaIncarnation, long replicaAttempt) {
        if (starting
                || !replica.isUp()
                || replica.incarnation() != replicaIncarnation
                || replica.attempt != replicaAttempt) {
            return;
        }
        if (offline || (isRedis() && !master && !servesReplicas && (dump == null || dump.resyncing))) {
            return;
        }
        if (replica.acksLimited && replica.semiSync) {
            group.world.count("acks-ended-with-connection");
            replica.semiSync = false;
            if (isMysql()) {
                replica.receiverEnabled = false;
                replica.receiverFailed = true;
                return;
            }
        }
        if (purgedMissingFrom(replica).findAny().isPresent()) {
            group.world.count("source-purged-what-replica-lacks");
            replica.receiverEnabled = false;
            replica.receiverFailed = true;
            replica.diverged |= purgedMissingFrom(replica).anyMatch(this::isClientWrite);
            return;
        }
        BinlogDump connection = new BinlogDump(replica);
        if (isRedis()) {
            syncRedisReplica(connection, replicaAttempt);
            return;
        }
        boolean positionKnown =
                isMysql() || replica.lastStored == 0 || log.stream().anyMatch(t -> gtid(t) == gtid(replica.lastStored));
        if (!positionKnown) {
            group.world.count("source-rejected-replica");
            replica.diverged = true;
            return;
        }
        network.sendOnStream(
                name,
                replica.name,
                connection.toReplica,
                () -> replica.deliver(replicaIncarnation, () -> replica.onAttached(connection, replicaAttempt)));
        while (connection.sentIndex < log.size() && replica.skips(connection, log.get(connection.sentIndex))) {
            connection.sentIndex++;
        }
        dumps.add(connection);
        push(connection);
    }

    /**
     * Starts a partial resync if the replica's position is part of this server's history, and a full resync otherwise.
     */
    private void syncRedisReplica(BinlogDump connection, long replicaAttempt) {
        SimServer replica = connection.replica;
        int offset = replica.log.size();
        boolean partial = (replica.history == history && offset <= log.size())
                || (replica.history == previousHistory && previousHistory > 0 && offset <= previousHistoryEnd);
        connection.resyncing = !partial;
        connection.sentIndex = partial ? offset : 0;
        dumps.add(connection);
        network.sendOnStream(
                name,
                replica.name,
                connection.toReplica,
                () -> replica.deliver(
                        connection.replicaIncarnation, () -> replica.onAttached(connection, replicaAttempt)));
        if (partial) {
            push(connection);
            return;
        }
        schedule(random.millis(20, 400), () -> {
            if (!dumps.contains(connection) || connection.toReplica.broken) {
                return;
            }
            List<Long> transactions = List.copyOf(log);
            int sourceHistory = history;
            connection.resyncing = false;
            connection.sentIndex = transactions.size();
            network.sendOnStream(
                    name,
                    replica.name,
                    connection.toReplica,
                    () -> replica.deliver(
                            connection.replicaIncarnation,
                            () -> replica.onSnapshotLoaded(connection, transactions, sourceHistory)));
            push(connection);
        });
    }

    private void onSnapshotLoaded(BinlogDump from, List<Long> transactions, int sourceHistory) {
        if (dump != from) {
            return;
        }
        group.world.count("full-resync");
        group.world.invariants.onReplicating(this, from.source());
        loadSnapshot(transactions, sourceHistory);
        synced = true;
        caughtUp = true;
    }

    private void onAttached(BinlogDump connection, long replicaAttempt) {
        // The same request may have reached the source twice.
        if (attempt != replicaAttempt || !receiverEnabled || dump != null) {
            connection.toReplica.closed = true;
            connection.toReplica.broken = true;
            return;
        }
        dump = connection;
        diverged = false;
        restored = false;
        synced = !connection.resyncing;
        caughtUp |= synced;
        sourceLastSeenNanos = eventQueue.now();
        if (connection.source().incarnation() == connection.sourceIncarnation) {
            // Skip a late message from a source that has exited: it does not make this server a replica of the
            // restarted process.
            group.world.invariants.onReplicating(this, connection.source());
        }
        truncated &= connection.resyncing;
        restarted &= connection.resyncing;
        if (isRedis() && !connection.resyncing && history != connection.history) {
            previousHistory = history;
            previousHistoryEnd = log.size();
            history = connection.history;
            // Its own replicas reconnect, and so learn the new replication ID too.
            disconnectReplicas();
        }
    }

    private void onSourceHeartbeat(BinlogDump from) {
        deliver(from.replicaIncarnation, () -> {
            if (dump == from) {
                sourceLastSeenNanos = eventQueue.now();
            }
        });
    }

    private void push(BinlogDump to) {
        if (to.resyncing) {
            return;
        }
        while (to.sentIndex < log.size()) {
            long transaction = log.get(to.sentIndex);
            int index = ++to.sentIndex;
            // A MySQL replica also skips what has its own server ID. An empty transaction has the primary's.
            boolean own = origin(transaction) == to.replica.number && !isEmpty(transaction);
            if (isMysql() && (to.replica.skips(to, transaction) || own || isPurged(transaction))) {
                continue;
            }
            network.sendOnStream(
                    name,
                    to.replica.name,
                    to.toReplica,
                    () -> to.replica.deliver(to.replicaIncarnation, () -> to.replica.receive(to, transaction, index)));
        }
    }

    private void receive(BinlogDump from, long transaction, int index) {
        if (dump != from || diskFull) {
            return;
        }
        sourceLastSeenNanos = eventQueue.now();
        if (isRedis()) {
            if (index != log.size() + 1) {
                throw new IllegalStateException(name + " gets transaction " + index + " after " + log.size());
            }
            log.add(transaction);
            store(transaction);
            dumps.forEach(this::push);
            return;
        }
        if (!isMysql() && sequence(transaction) != sequence(lastStored) + 1) {
            disconnectReceiver();
            return;
        }
        store(transaction);
        visible[origin(transaction)].set(sequence(transaction));
        everReceived.add(transaction);
        lastStored = transaction;
        relayLog.add(transaction);
        applyLater();
        if (from.semiSync && semiSync) {
            network.sendOnStream(
                    name,
                    from.source().name,
                    from.toSource,
                    () -> from.source()
                            .deliver(from.sourceIncarnation, () -> from.source().onAck(from, index)));
            if (from.toSource.broken) {
                // A reset ends a connection in both directions.
                disconnectReceiver();
            }
        }
    }

    private boolean canApply() {
        return !brokenApplier && !stoppedByOperator.hasApplier();
    }

    /** An operator runs STOP REPLICA for these threads. */
    void stopReplication(ReplicationThreads threads) {
        group.world.eventQueue.log("an operator stops " + threads + " on " + name);
        stoppedByOperator = threads;
        if (threads.hasReceiver()) {
            receiverEnabled = false;
            disconnectReceiver();
        }
    }

    /** An operator starts the threads that are still stopped. */
    void startReplication() {
        receiverEnabled |= stoppedByOperator.hasReceiver();
        keepStopped(ReplicationThreads.NONE);
    }

    private void keepStopped(ReplicationThreads threads) {
        boolean applierWasStopped = stoppedByOperator.hasApplier();
        stoppedByOperator = stoppedByOperator.intersect(threads);
        if (applierWasStopped) {
            applyLater();
        }
    }

    ReplicationThreads stoppedThreads() {
        return source == null || isRedis()
                ? ReplicationThreads.NONE
                : ReplicationThreads.of(!receiverEnabled && !receiverFailed, stoppedByOperator.hasApplier());
    }

    private void applyLater() {
        if (applying || relayLog.isEmpty() || !canApply()) {
            return;
        }
        applying = true;
        int incarnation = incarnation();
        eventQueue.schedule(applyLagNanos, () -> {
            applying = false;
            if (!canApply()) {
                return;
            }
            if (incarnation() == incarnation && !isFrozen()) {
                applyRelayLog();
            } else if (isUp()) {
                eventQueue.schedule(20_000_000, this::applyLater);
            }
        });
    }

    /**
     * Runs a statement on a replica that writes to the replica's binary log, as FLUSH PRIVILEGES does.
     *
     * @return the transaction; 0 if the server is no running MySQL replica
     */
    long writeErrantTransaction() {
        if (!isRunningMysqlReplica()) {
            return 0;
        }
        long transaction = newTransaction(Math.max(1, stored[number].length()));
        group.errant.add(transaction);
        replay(transaction);
        return transaction;
    }

    /** Runs an errant transaction on a replica with its GTID, as the output of mysqlbinlog does. */
    void replay(long transaction) {
        if (isRunningMysqlReplica() && !hasGtid(transaction)) {
            group.world.eventQueue.log(name + " commits a local transaction: " + format(transaction));
            markCommitted(transaction);
            append(transaction);
            dumps.forEach(this::push);
        }
    }

    private boolean isRunningMysqlReplica() {
        return isMysql() && isResponsive() && isReplicating();
    }

    /** Lets MySQL's binary logs expire up to this log length, except those that are in use. */
    void purgeLogs(int logLength) {
        int end = Math.min(logLength, completedLength());
        for (BinlogDump connection : dumps) {
            end = Math.min(end, connection.sentIndex);
        }
        log.subList(0, end).forEach(this::markPurged);
        group.world.eventQueue.log(name + " has purged " + mysqlGtids(purged));
    }

    private void markPurged(long transaction) {
        purged[origin(transaction)].set(sequence(transaction));
    }

    private boolean isPurged(long transaction) {
        return purged[origin(transaction)].get(sequence(transaction));
    }

    /** The transactions for which this server rejects that replica. */
    LongStream purgedMissingFrom(SimServer replica) {
        return IntStream.range(0, purged.length)
                .boxed()
                .flatMapToLong(i -> transactions(i, purged[i]))
                .filter(t -> !replica.hasGtid(t));
    }

    /** False if the binary logs lack a transaction beyond this position. */
    boolean canExportBeyond(String position) {
        return !isMysql() || group.kind.parse(position).covers(group.kind.parse(mysqlGtids(purged)));
    }

    /**
     * Records accepted GTIDs without their changes. The primary commits empty transactions, and any other server adds
     * them to {@code gtid_purged}.
     */
    void recordAccepted(String gtids, boolean asPrimary, Callback callback) {
        if (asPrimary && !writable) {
            callback.complete("the server is read-only");
            return;
        }
        for (String text : MysqlGtidSet.parse(gtids).first(ErrantGtids.MAX_ACCEPTED)) {
            String[] parts = text.split(":", 2);
            long empty = gtid(List.of(group.uuids).indexOf(parts[0]), Integer.parseInt(parts[1])) | EMPTY;
            if (hasGtid(empty)) {
                continue;
            }
            group.world.count(asPrimary ? "accepted-committed" : "accepted-added-to-purged");
            append(empty);
            if (asPrimary) {
                awaitAcks(List.of(empty));
            } else {
                markPurged(empty);
                markCommitted(empty);
            }
        }
        callback.complete(null);
    }

    private void markCommitted(long transaction) {
        visible[origin(transaction)].set(sequence(transaction));
        applied[origin(transaction)].set(sequence(transaction));
    }

    /** Applies the relay log now, and removes the injected apply lag. */
    void applyNow() {
        applyLagNanos = 1_000_000;
        if (isUp() && !isFrozen() && !starting && canApply()) {
            applyRelayLog();
        }
    }

    private void applyRelayLog() {
        while (!relayLog.isEmpty()) {
            long transaction = relayLog.remove();
            log.add(transaction);
            recordLogged(transaction);
            applied[origin(transaction)].set(sequence(transaction));
        }
        dumps.forEach(this::push);
    }

    // ---- replication: source side

    private void onAck(BinlogDump from, int index) {
        if (from.semiSync) {
            ackedLengths.merge(from.replica.name, index, Math::max);
        }
        commitAcknowledged();
    }

    private void commitAcknowledged() {
        while (!pendingCommits.isEmpty() && !committing) {
            CommitGroup first = pendingCommits.peek();
            // A replica that has reconnected counts once, because the server tracks acks by server ID.
            long acks = ackedLengths.values().stream()
                    .filter(length -> length >= first.length())
                    .count();
            boolean ackedByMembers = acks >= requiredAcks;
            if (!ackedByMembers && acks + (first.length() <= externalAckedIndex ? 1 : 0) < requiredAcks) {
                return;
            }
            boolean hasClients = clientsConnected;
            if (commitNanos == 0) {
                commit(ackedByMembers, hasClients);
            } else {
                committing = true;
                schedule(commitNanos, () -> {
                    committing = false;
                    commit(ackedByMembers, hasClients && clientsConnected);
                    commitAcknowledged();
                });
            }
        }
    }

    private void commit(boolean ackedByMembers, boolean hasClients) {
        committedAt = eventQueue.now();
        for (long transaction : pendingCommits.remove().transactions()) {
            markCommitted(transaction);
            if (isEmpty(transaction)) {
                continue;
            }
            if (hasClients && ackedByMembers) {
                group.world.invariants.onAcknowledged(this, transaction);
            } else if (hasClients) {
                group.world.invariants.onExternalAck(this, transaction);
            }
        }
    }

    /** A client sends KILL QUERY to the session that waits for an ack. MariaDB then completes that session's group. */
    void cancelCommits() {
        if (group.kind != ReplicationProtocol.MARIADB
                || !isResponsive()
                || !writable
                || pendingCommits.isEmpty()
                || committing) {
            return;
        }
        group.world.eventQueue.log("a client cancels a commit on " + name);
        cancelled = new CancelledCommits(mariadbGtids(), primaryEpoch);
        pendingCommits.peek().transactions().forEach(t -> group.world.invariants.onCancelled(this, t));
        commit(false, false);
        recordUnackedBoundary();
        commitAcknowledged();
    }

    boolean hasCancelledCommitsMissingFrom(SimServer other) {
        return firstMissingFrom(other) != 0
                && !group.kind.parse(other.appliedText()).covers(group.kind.parse(cancelled.upTo()));
    }

    private void recordUnackedBoundary() {
        moveUnackedBoundary();
        boundaryOutdated = false;
        boundaryMovesDue = 3;
    }

    private void moveUnackedBoundary() {
        int completed = completedLength();
        unackedBoundary = new UnackedBoundary(completed, completed == 0 ? 0 : log.get(completed - 1), mariadbGtids());
    }

    private int completedLength() {
        CommitGroup waiting = pendingCommits.peek();
        return waiting == null
                ? log.size()
                : waiting.length() - waiting.transactions().size();
    }

    private String probeUnackedCommits() {
        if (writable && effectiveRequiredAcks() == 0) {
            unackedBoundary = null;
            boundaryOutdated = true;
        } else if (writable && boundaryOutdated && group.kind == ReplicationProtocol.MARIADB) {
            recordUnackedBoundary();
        } else if (writable
                && boundaryMovesDue > 0
                && unackedBoundary != null
                && unackedBoundary.length() != completedLength()) {
            boundaryMovesDue--;
            moveUnackedBoundary();
        }
        UnackedBoundary boundary = unackedBoundary;
        if (boundary == null) {
            return "";
        }
        int length = boundary.length();
        boolean reached = log.size() >= length && (length == 0 || log.get(length - 1) == boundary.last());
        return reached ? boundary.position() : "";
    }

    /** See {@link org.haarbiter.agent.engine.Engine#releaseCommits}. */
    void releaseCommits(String replicated, Callback callback) {
        if (writable && !pendingCommits.isEmpty() && !committing) {
            if (isMysql()) {
                group.world.count("commits-released");
                startCommit(1);
            } else if (group.kind.parse(replicated).covers(group.kind.parse(mariadbGtids()))) {
                group.world.count("commits-released");
                cancelled = new CancelledCommits(mariadbGtids(), primaryEpoch);
                commit(true, clientsConnected);
                recordUnackedBoundary();
                commitAcknowledged();
            }
        }
        callback.complete(null);
    }

    /** True if a reader of this server sees the write. */
    boolean isVisible(long transaction) {
        return contains(transaction)
                && !relayLog.contains(transaction)
                && pendingCommits.stream()
                        .noneMatch(commits -> commits.transactions().contains(transaction));
    }

    /** The newest transaction that this server has written or received; 0 for none. */
    long lastTransaction() {
        return lastStored;
    }

    private void append(long transaction) {
        store(transaction);
        log.add(transaction);
        recordLogged(transaction);
    }

    private void recordLogged(long transaction) {
        lastLogged[origin(transaction)] = Math.max(lastLogged[origin(transaction)], sequence(transaction));
    }

    /** Simulates a client's attempt to write. */
    void write() {
        // MariaDB logs nothing behind two waiting groups. On MySQL, all connections of the application are then in use.
        if (!isResponsive() || !writable || pendingCommits.size() >= (isMysql() ? 4 : 2)) {
            return;
        }
        if (isRedis()) {
            writeIfEnoughReplicas();
        } else {
            clientsConnected = true;
            startCommit(groupSize);
        }
    }

    private void startCommit(int size) {
        List<Long> transactions = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            lastStored = newTransaction(Math.max(1, isMysql() ? stored[number].length() : sequence(lastStored) + 1));
            append(lastStored);
            transactions.add(lastStored);
        }
        awaitAcks(transactions);
    }

    private void awaitAcks(List<Long> transactions) {
        pendingCommits.add(new CommitGroup(transactions, log.size(), eventQueue.now()));
        dumps.forEach(this::push);
        feedExternalReplica();
        commitAcknowledged();
    }

    /**
     * Connects a replication client that is not a member, unless one is already connected. It stays connected until it
     * or all replicas are disconnected.
     */
    void connectExternalReplica(ExternalReplicaFaults.ExternalReplica client) {
        if (isResponsive() && !offline && externalReplica == null) {
            externalReplica = client;
            feedExternalReplica();
        }
    }

    void disconnectExternalReplica() {
        externalReplica = null;
        externalAckedIndex = 0;
    }

    private boolean externalReplicaSendsAcks() {
        return externalReplica != null && externalReplica.semiSync();
    }

    private void feedExternalReplica() {
        ExternalReplicaFaults.ExternalReplica client = externalReplica;
        int length = log.size();
        if (externalReplicaSendsAcks()) {
            schedule(ExternalReplicaFaults.ACK_DELAY_NANOS, () -> {
                if (client != null && client.equals(externalReplica)) {
                    externalAckedIndex = Math.max(externalAckedIndex, length);
                    commitAcknowledged();
                }
            });
        }
    }

    /**
     * The replica connections as the agent reads them. Reported only in seeds with {@link ExternalReplicaFaults}; the
     * other seeds test the fallback to connection counts.
     */
    private ReplicaConnections replicaConnections() {
        if (!group.world.identifiesReplicas || isRedis()) {
            return ReplicaConnections.UNKNOWN;
        }
        List<ReplicaConnections.Connection> connections = new ArrayList<>();
        for (BinlogDump connection : dumps) {
            // MariaDB also lists asynchronous connections.
            if (!connection.toReplica.broken && (connection.semiSync || group.kind == ReplicationProtocol.MARIADB)) {
                connections.add(
                        new ReplicaConnections.Connection(connection.replica.serverId, connection.replica.name));
            }
        }
        if (externalReplica != null && (externalReplica.semiSync() || !isMysql())) {
            connections.add(externalReplica.connection());
        }
        return ReplicaConnections.of(attached(), connections);
    }

    /** Accepts and immediately acknowledges a write if the required number of replicas is connected. */
    private void writeIfEnoughReplicas() {
        if (attached() < requiredAcks) {
            return;
        }
        long transaction = newTransaction(++written);
        append(transaction);
        clientsConnected = true;
        dumps.forEach(this::push);
        group.world.invariants.onAcknowledged(this, transaction);
    }

    private int attached() {
        return (int) dumps.stream()
                        .filter(d -> !d.toReplica.broken && !d.resyncing && (d.semiSync || isRedis()))
                        .count()
                + (externalReplicaSendsAcks() ? 1 : 0);
    }

    private void disconnectClients() {
        clientsConnected = false;
    }

    /** True if the server is read-only and connected to its source. */
    boolean isReplicating() {
        return !writable && dump != null;
    }

    // ---- agent commands; a failed command passes an error message to its callback

    interface Callback {
        void complete(@Nullable String problem);
    }

    void fence(boolean provisional, Callback callback) {
        clearTampering();
        unsupervised = false;
        writable = false;
        disconnectClients();
        if (isMysql() || hasPendingCommits()) {
            offline = true;
            disconnectReplicas();
        }
        if (isRedis() && !(provisional && master && !dumps.isEmpty())) {
            clearSource();
        }
        callback.complete(null);
    }

    /**
     * True if commits are waiting for acks, even if their clients have disconnected. Such commits are in the server's
     * log but not yet in its position, and will appear there later. Only an ack or a process exit ends the wait.
     */
    boolean hasPendingCommits() {
        return !pendingCommits.isEmpty();
    }

    void drain(BooleanSupplier alive, long deadline, Callback callback) {
        writable = false;
        if (pendingCommits.isEmpty()) {
            callback.complete(null);
        } else if (eventQueue.now() > deadline) {
            // A failed drain turns only read_only off again, so a fence still holds.
            writable = !offline;
            callback.complete("commits wait for acknowledgements");
        } else if (alive.getAsBoolean()) {
            schedule(5_000_000, () -> drain(alive, deadline, callback));
        }
    }

    /** Models pointing a Redis server at an unreachable source. */
    private void clearSource() {
        master = false;
        source = null;
        receiverEnabled = false;
        disconnectReceiver();
    }

    void serveReplicas(Callback callback) {
        servesReplicas = true;
        callback.complete(null);
    }

    void seal(Callback callback) {
        if (diskFull) {
            callback.complete("timed out");
            return;
        }
        offline &= isMysql();
        flushed = Set.copyOf(relayLog);
        keepStopped(ReplicationThreads.NONE);
        receiverEnabled = false;
        disconnectReceiver();
        if (isRedis()) {
            clearSource();
        }
        callback.complete(null);
    }

    /** Commits what waits on a fenced MariaDB server, whose position includes it. No client is told. */
    void completeWaitingCommits() {
        if (group.kind == ReplicationProtocol.MARIADB && offline) {
            while (pendingCommits.size() > (committing ? 1 : 0)) {
                pendingCommits.removeLast();
            }
        }
    }

    void awaitApplied(String targetPosition, long deadline, BooleanSupplier alive, Callback callback) {
        keepStopped(ReplicationThreads.NONE);
        if (group.kind.parse(appliedText()).covers(group.kind.parse(targetPosition))) {
            callback.complete(null);
        } else if (eventQueue.now() > deadline) {
            callback.complete("not applied in time");
        } else if (alive.getAsBoolean()) {
            schedule(5_000_000, () -> awaitApplied(targetPosition, deadline, alive, callback));
        }
    }

    void enableWrites(long epoch, int acks) {
        setDiskFull(false);
        clearTampering();
        if (brokenApplier) {
            // Promotion discards the relay log, including the transactions that could not be applied.
            relayLog.forEach(t -> {
                stored[origin(t)].clear(sequence(t));
                visible[origin(t)].clear(sequence(t));
            });
            relayLog.clear();
            lastStored = log.isEmpty() ? 0 : log.getLast();
            brokenApplier = false;
        }
        if (!group.kind.parse(appliedText()).covers(group.kind.parse(cancelled.upTo()))) {
            cancelled = CancelledCommits.NONE;
        }
        if (unackedBoundary != null
                && !group.kind.parse(appliedText()).covers(group.kind.parse(unackedBoundary.position()))) {
            unackedBoundary = null;
        }
        boundaryOutdated = true;
        requiredAcks = acks;
        minRequiredAcks = acks;
        commitAcknowledged();
        receiverEnabled = false;
        disconnectReceiver();
        offline = false;
        if (isRedis()) {
            beginHistory();
            source = null;
            caughtUp = true;
        }
        committedAt = writable ? committedAt : eventQueue.now();
        writable = true;
        logLengthAtPromotion = log.size();
        group.world.invariants.onWritable(this, epoch);
        restored = false;
    }

    /**
     * Begins a new history if the server is being promoted. A server that was primary all the time keeps its history.
     */
    private void beginHistory() {
        if (!master) {
            previousHistory = history;
            previousHistoryEnd = log.size();
            history = group.nextHistory();
            master = true;
            disconnectReplicas();
        }
    }

    private void disconnectReplicas() {
        for (BinlogDump connection : List.copyOf(dumps)) {
            connection.toReplica.broken = true;
            connection.replica.onSourceLost(connection, this);
        }
        dumps.clear();
        disconnectExternalReplica();
    }

    void finishPromotion(Callback callback) {
        source = null;
        callback.complete(null);
    }

    void markPrimary(long epoch) {
        primaryEpoch = epoch;
        if (cancelled.epoch() == 0 && !cancelled.upTo().isEmpty() && !cancelledIncomplete) {
            cancelled = new CancelledCommits(cancelled.upTo(), epoch);
        }
    }

    /**
     * Models an agent restart. The transactions that a MariaDB server received before its own restart are visible only
     * until it replicates again, so after that a new agent cannot tell what the server lost.
     */
    void onAgentStarted() {
        primaryEpoch = 0;
        if (writable && group.kind == ReplicationProtocol.MARIADB) {
            // The new agent finds the server's counter above 0, and records the commits again before it has a goal.
            cancelled = new CancelledCommits(cancelled.upTo(), 0);
        }
        if (group.kind == ReplicationProtocol.MARIADB && replicatedSinceStart) {
            lostMillis = -1;
        }
    }

    boolean follows(@Nullable HostPort address) {
        return source != null && source.equals(address);
    }

    void limitAcksToConnection() {
        acksLimited = !isRedis() && semiSync;
    }

    void follow(FollowRequest request, Callback callback) {
        if (diskFull) {
            if (!request.sendsAcks()) {
                semiSync = false;
                disconnectReceiver();
            }
            callback.complete("timed out");
            return;
        }
        cancelledIncomplete = false;
        ReplicationThreads kept = request.keepStopped().intersect(stoppedThreads());
        keepStopped(kept);
        replicatedSinceStart = true;
        cancelled = CancelledCommits.NONE;
        unackedBoundary = null;
        writable = false;
        disconnectClients();
        disconnectReceiver();
        offline = false;
        master = false;
        source = request.source();
        semiSync = request.sendsAcks();
        acksLimited = false;
        receiverFailed = false;
        receiverEnabled = !kept.hasReceiver();
        if (receiverEnabled) {
            connect();
        }
        callback.complete(null);
    }

    void setRequiredAcks(int expectedAcks, int acks, Callback callback) {
        if (effectiveRequiredAcks() != expectedAcks) {
            callback.complete("commits wait for " + effectiveRequiredAcks() + ", not " + expectedAcks);
            return;
        }
        if (semiSyncTampered) {
            group.world.invariants.onSemiSyncRestored(this);
        }
        semiSyncTampered = false;
        requiredAcks = acks;
        commitAcknowledged();
        callback.complete(null);
    }

    /**
     * The number of required acks that the agent observes. On MySQL and MariaDB, status counters reveal that the
     * semi-sync wait was disabled, even if it has been enabled again since.
     */
    private int effectiveRequiredAcks() {
        return semiSyncTampered && !isRedis() ? 0 : requiredAcks;
    }

    private void clearTampering() {
        if (semiSyncTampered) {
            semiSyncTampered = false;
            group.world.invariants.onDriftHidden(this);
        }
    }

    /**
     * Changes semi-sync externally. Kind 0 toggles the replica's acks, 1 disables the wait, 2 requires one more ack.
     */
    void tamper(int kind) {
        if (!isResponsive() || group.world.config.unattended()) {
            return;
        }
        group.world.eventQueue.log("an operator changes the settings of " + name + " (kind " + kind + ")");
        if (kind == 0) {
            semiSync = !semiSync;
            acksLimited = false;
            acksTampered = true;
            disconnectReceiver();
        } else {
            semiSyncTampered |= kind == 1 && requiredAcks > 0;
            requiredAcks = kind == 1 ? 0 : requiredAcks + 1;
            minRequiredAcks = Math.min(minRequiredAcks, requiredAcks);
            commitAcknowledged();
        }
    }

    /** Configures the server as an operator would before installing the agent. */
    void configure(@Nullable HostPort from, boolean enableWrites, int acks) {
        source = from;
        receiverEnabled = from != null;
        semiSync = true;
        followEpoch = 0;
        acksLimited = false;
        writable = enableWrites;
        requiredAcks = acks;
        offline = isMysql() && from == null && !enableWrites;
        if (isRedis() && from == null) {
            beginHistory();
            master = enableWrites;
        }
    }

    // ---- agent observations

    private String appliedText() {
        if (isRedis()) {
            return offset();
        }
        return isMysql() ? mysqlGtids(applied) : mariadbGtids();
    }

    private String generationText() {
        return isRedis() ? "" : Integer.toString(relayLogGeneration);
    }

    private String offset() {
        if (log.isEmpty()) {
            return "";
        }
        return Integer.toHexString(history) + ":" + log.size()
                + (previousHistory > 0 && previousHistoryEnd > 0
                        ? "," + Integer.toHexString(previousHistory) + ":" + previousHistoryEnd
                        : "");
    }

    private String receivedText() {
        if (isRedis()) {
            return offset();
        }
        // MariaDB reports only the newest of the transactions that are received but not applied.
        return isMysql() ? mysqlGtids(visible) : lastStored == 0 ? "" : mariadbGtids() + "," + mariadbGtid(lastStored);
    }

    /** MySQL's {@code gtid_owned}. */
    private String waitingCommitsText() {
        if (!isMysql() || pendingCommits.isEmpty()) {
            return "";
        }
        BitSet[] owned = newBitSets(group.servers.size());
        pendingCommits.forEach(commits -> commits.transactions().forEach(t -> owned[origin(t)].set(sequence(t))));
        return mysqlGtids(owned);
    }

    private String mariadbGtids() {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < lastLogged.length; i++) {
            if (lastLogged[i] > 0) {
                text.append(text.isEmpty() ? "" : ",")
                        .append("0-")
                        .append(i)
                        .append('-')
                        .append(lastLogged[i]);
            }
        }
        return text.toString();
    }

    private String mysqlGtids(BitSet[] sets) {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < sets.length; i++) {
            BitSet set = sets[i];
            if (set.isEmpty()) {
                continue;
            }
            text.append(text.isEmpty() ? "" : ",").append(group.uuids[i]);
            int first = set.nextSetBit(0);
            while (first >= 0) {
                int end = set.nextClearBit(first);
                text.append(':').append(first).append('-').append(end - 1);
                first = set.nextSetBit(end);
            }
        }
        return text.toString();
    }

    /**
     * The source, if the agent's connectivity check would fail. Only in seeds with
     * {@link FaultInjector#isolatePrimary}.
     */
    private SortedMap<String, ConnectivityFailure> connectivityFailures() {
        SimServer from = group.world.checksConnectivity ? group.serverAt(source) : null;
        return from != null && (network.isCut(name, from.name) || network.isCut(from.name, name))
                ? new TreeMap<>(Map.of(from.name, ConnectivityFailure.unreachable("the connection timed out")))
                : Collections.emptySortedMap();
    }

    private long waitingMillis() {
        if (pendingCommits.isEmpty()) {
            return 0;
        }
        long sinceNanos = Math.max(committedAt, pendingCommits.getFirst().sinceNanos());
        return Math.max(writable ? 0 : 1, (eventQueue.now() - sinceNanos) / 1_000_000);
    }

    /** The current observation of the running server. */
    Observation probe() {
        ServerState state = diskFull ? ServerState.BLOCKED : ServerState.RUNNING;
        ServerStatus status = new ServerStatus(state, "", instance(), serverId, "1", writable);
        if (cancelledIncomplete) {
            cancelledIncomplete = false;
            cancelled = new CancelledCommits(appliedText(), cancelled.epoch());
        }
        if (unsupportedVersion) {
            lastRunning = Observation.ofUnsupportedVersion(status, "Its version is too new.");
            return lastRunning;
        }
        if (isRedis()) {
            recordedOffset = ReplicationOffset.withAncestors(offset(), recordedOffset);
            resyncedSinceRecord = false;
        }
        Observation observation = new Observation(
                status,
                new ReplicationStatus(
                        source,
                        dump != null,
                        canApply() && (!isRedis() || dump == null || synced),
                        receivedText(),
                        appliedText(),
                        0,
                        dump == null ? -1 : (eventQueue.now() - sourceLastSeenNanos) / 1_000_000),
                new AckStatus(
                        attached(),
                        effectiveRequiredAcks(),
                        waitingMillis(),
                        waitingCommitsText(),
                        cancelled,
                        probeUnackedCommits(),
                        replicaConnections()),
                semiSync && !acksLimited,
                group.kind == ReplicationProtocol.MARIADB && !group.world.config.unattended()
                        ? List.of(LOSES_COMMITS)
                        : List.of(),
                new ObservedData(
                        rebuilding ? DataValidity.REBUILD_INTERRUPTED : DataValidity.VALID,
                        isRedis() && log.isEmpty(),
                        mysqlGtids(purged),
                        isMysql() ? -1 : lostMillis,
                        caughtUp ? PriorPosition.NONE : prior),
                Observation.DEFAULT_PRIORITY,
                null,
                new CheckResults(
                        brokenApplier
                                ? List.of(Problem.warning(
                                        ProblemCode.APPLIER_ERROR, "The applier thread stopped with error 1062.", ""))
                                : List.of(),
                        connectivityFailures(),
                        ConfigSnapshot.UNKNOWN,
                        false,
                        false,
                        false,
                        false,
                        false,
                        false,
                        false,
                        inspection()),
                true,
                generationText(),
                0,
                stoppedThreads(),
                false);
        lastRunning = observation;
        return observation;
    }

    /** Every second errant transaction is the harmless statement of a package's update. */
    private ErrantInspection inspection() {
        if (!group.world.purgesLogs || inspected.isEmpty()) {
            return ErrantInspection.NONE;
        }
        BitSet[] harmless = newBitSets(group.servers.size());
        transactionsIn(group.kind.parse(inspected)).stream()
                .filter(t -> group.errant.contains(t) && sequence(t) % 2 == 1)
                .forEach(t -> harmless[origin(t)].set(sequence(t)));
        return new ErrantInspection(inspected, true, "", List.of(), false, mysqlGtids(harmless));
    }

    /** The agent's observation of a server that is down, starting or hung. */
    Observation probeProcess() {
        ServerState state = !isUp() ? ServerState.DEAD : starting ? ServerState.STARTING : ServerState.HUNG;
        Observation last = lastRunning;
        if (last != null && !isUp() && closedNanos > 0) {
            Observation stopping = last.withCancelled(cancelled);
            return eventQueue.now() < closedNanos
                    ? stopping.withState(ServerState.STOPPING, "connection refused", -1)
                    : stopping.withState(ServerState.DEAD, "it is shutting down", -1)
                            .withCause(StateCause.SHUTDOWN);
        }
        String detail = !isUp() ? "connection refused" : starting ? "still starting" : "probe timed out";
        return last == null
                ? Observation.ofState(state, detail, instance())
                : last.withState(state, detail, -1)
                        .withPausedMillis(isFrozen() ? (eventQueue.now() - frozenSinceNanos()) / 1_000_000 : 0)
                        // Half of the hangs count towards the cooldown.
                        .withCause(
                                state == ServerState.HUNG && isFrozen() && frozenSinceNanos() / 1_000_000 % 2 == 0
                                        ? StateCause.FROZEN
                                        : StateCause.OTHER);
    }

    boolean isResponsive() {
        return isUp() && !isFrozen() && !starting;
    }
}
