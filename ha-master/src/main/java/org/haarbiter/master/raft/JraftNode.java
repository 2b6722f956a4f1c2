package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.DefaultJRaftServiceFactory;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.LeaderChangeContext;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import com.alipay.sofa.jraft.rpc.RaftRpcServerFactory;
import com.alipay.sofa.jraft.storage.LogStorage;
import com.alipay.sofa.jraft.util.Utils;
import com.alipay.sofa.jraft.util.concurrent.DefaultFixedThreadsExecutorGroupFactory;
import com.alipay.sofa.jraft.util.concurrent.FixedThreadsExecutorGroup;
import com.google.protobuf.Message;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.protocol.EndpointsRequest;
import org.haarbiter.common.protocol.EndpointsResponse;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.GenerationRequest;
import org.haarbiter.common.protocol.GenerationResponse;
import org.haarbiter.common.protocol.LastIndexRequest;
import org.haarbiter.common.protocol.LastIndexResponse;
import org.haarbiter.common.protocol.LivenessRequest;
import org.haarbiter.common.protocol.LivenessResponse;
import org.haarbiter.common.protocol.MessageDecoder;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.protocol.ProblemsRequest;
import org.haarbiter.common.protocol.ProblemsResponse;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member of the Raft group, based on sofa-jraft. Construction and start are separate, because the listener may be
 * called before {@link #start} returns and its owner needs this object by then. Futures complete on the log's threads,
 * so their callbacks must not block.
 */
public final class JraftNode implements ReplicatedLog {
    private static final Logger LOG = LoggerFactory.getLogger(JraftNode.class);

    /** The maximum entry size. A frame holds several entries, and a decision takes a few kilobytes. */
    public static final int MAX_ENTRY_BYTES = 1 << 20;

    private static final int THREADS = 3;
    private static final int MAX_QUEUED_TASKS = 1024;
    private static final int CLOSE_TIMEOUT_MILLIS = 5000;
    private static final int DISK_CHECK_MILLIS = 5000;
    private static final int ADAPT_INTERVAL_MILLIS = 1000;
    private static final int EMPTY_LOG_POLL_MILLIS = 50;

    /** The number of heartbeats that a leader sends in one election timeout. */
    private static final int HEARTBEATS_PER_TIMEOUT = 6;

    /**
     * The divisor of the first election timeout. A node that has never seen a leader need not wait for one to time out,
     * so it starts an election sooner. The other nodes reject it if they have a leader.
     */
    private static final int FIRST_ELECTION_DIVISOR = 3;

    private final RaftSettings settings;
    private final LogListener listener;
    private final PeerTransport transport;
    private final EmptyLogGuard emptyLogGuard;
    private final GenerationGuard generations = new GenerationGuard(new GenerationEvents());
    private final ExecutorService requestExecutor;
    private final FixedThreadsExecutorGroup appendExecutor;
    private final ExecutorService snapshotExecutor;
    private final ScheduledExecutorService timers;
    private final DiskMonitor diskMonitor = new DiskMonitor(Ticker.SYSTEM);
    private final AtomicBoolean fatalErrorReported = new AtomicBoolean();
    private final AtomicBoolean closed = new AtomicBoolean();
    private final AtomicBoolean savingSnapshot = new AtomicBoolean();
    private final List<HostPort> joiningMembers = new CopyOnWriteArrayList<>();
    private final AtomicBoolean snapshotOwed = new AtomicBoolean();
    private final AtomicBoolean leaderKnown = new AtomicBoolean();
    private final AtomicReference<@Nullable Transfer> transfer = new AtomicReference<>();

    private volatile @Nullable RaftDataDirectory directory;
    private volatile @Nullable LostEntryGuard lostEntryGuard;
    private volatile @Nullable NodeImpl node;
    private volatile boolean logOpen;
    private volatile @Nullable HostPort leader;
    private volatile @Nullable HostPort lastFollowed;

    /** A recent copy of {@link #members}, which takes the node's lock. */
    private volatile List<HostPort> voters;

    private volatile long leadingTerm = -1;

    /** The format version that is active, or that this leader has begun to activate. */
    private final AtomicInteger joinerFormatVersion = new AtomicInteger(FormatVersion.OLDEST);

    /**
     * Checks, without writing anything, that a data directory is new or has a supported format version. For any thread.
     *
     * @throws RaftStartException naming both versions and the remedy
     */
    public static void checkFormatVersion(Path dataDirectory) throws RaftStartException {
        RaftDataDirectory.checkFormatVersion(dataDirectory.toAbsolutePath());
    }

    /** Whether a node has been started with this data directory before. Writes nothing. For any thread. */
    public static boolean isInitialized(Path dataDirectory) {
        return RaftDataDirectory.isInitialized(dataDirectory);
    }

    /** Creates the node without opening files or sockets. */
    public JraftNode(RaftSettings settings, LogListener listener) {
        this.settings = settings;
        this.listener = listener;
        this.voters = settings.initialMembers();
        this.transport = new PeerTransport(settings, generations);
        this.emptyLogGuard = new EmptyLogGuard(settings.initialMembers().stream()
                .filter(member -> !member.equals(settings.self()))
                .toList());
        this.requestExecutor = Executors.newFixedThreadPool(THREADS, new DefaultThreadFactory("raft-request", true));
        this.appendExecutor = DefaultFixedThreadsExecutorGroupFactory.INSTANCE.newExecutorGroup(
                2, "raft-append", Utils.MAX_APPEND_ENTRIES_TASKS_PER_THREAD, true);
        this.snapshotExecutor = Executors.newSingleThreadExecutor(new DefaultThreadFactory("raft-snapshot", true));
        this.timers = Executors.newSingleThreadScheduledExecutor(new DefaultThreadFactory("raft-timer", true));
    }

    /**
     * Opens the log, loads the latest snapshot and connects to the other masters. Blocks while the snapshot is read.
     *
     * @throws RaftStartException with a message for the operator; nothing is left running
     */
    public void start() throws RaftStartException {
        try {
            RaftDataDirectory dataDir = RaftDataDirectory.open(settings);
            directory = dataDir;
            generations.setGeneration(dataDir.generation());
            dataDir.loadNativeLibrary();
            LogStorageTuning.apply();
            LostEntryGuard guard = new LostEntryGuard(dataDir.lastEntry(), this::reportFatalError);
            lostEntryGuard = guard;
            WalRecovery.run(dataDir.log());
            // Register before binding, or an early request from a peer would find no processor.
            RaftRpcServerFactory.addRaftRequestProcessors(transport.server(), requestExecutor, null);
            transport.server().filterVotes(last -> guard.allowsVote(last) && emptyLogGuard.allowsVote(last.getIndex()));
            // A lost entry may be the one that added the candidate.
            transport.server().grantPreVotesWhile(() -> logOpen && leader == null && guard.hasLostEntries());
            transport
                    .server()
                    .registerProcessor(new PeerRequestProcessor<>(
                            LastIndexRequest.class, request -> lastIndex(), requestExecutor));
            transport.server().bind();
            startNode(dataDir, guard);
        } catch (RaftStartException | RuntimeException e) {
            close();
            throw e;
        }
        logOpen = true;
        transport.setPeers(settings.initialMembers());
        pollWhileLogIsEmpty();
        timers.scheduleWithFixedDelay(
                this::adaptTimeout, ADAPT_INTERVAL_MILLIS, ADAPT_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        timers.scheduleWithFixedDelay(this::saveOwedSnapshot, 1, 1, TimeUnit.SECONDS);
        diskMonitor.start(this::checkDisk, DISK_CHECK_MILLIS);
    }

    private CompletableFuture<LastIndexResponse> lastIndex() {
        NodeImpl raftNode = node;
        return raftNode == null || !logOpen || closed.get()
                ? CompletableFuture.failedFuture(new IllegalStateException("the log is not open"))
                : CompletableFuture.completedFuture(LastIndexResponse.newBuilder()
                        .setLastIndex(raftNode.getLastLogIndex())
                        .build());
    }

    /** Passes the other masters' last log indexes to the guard, and repeats until this node has an entry. */
    private void pollWhileLogIsEmpty() {
        NodeImpl raftNode = node;
        if (raftNode == null || closed.get() || !emptyLogGuard.isActive()) {
            return;
        }
        if (raftNode.getLastLogIndex() > 0) {
            emptyLogGuard.release();
            generations.onLogWritten();
            return;
        }
        Duration timeout = Duration.ofMillis(2L * settings.electionTimeoutMillis());
        for (HostPort peer : emptyLogGuard.peers()) {
            if (isConnected(peer)) {
                var _ = call(peer, LastIndexRequest.getDefaultInstance(), LastIndexResponse.class, timeout)
                        .whenComplete((response, failure) -> {
                            if (failure == null) {
                                emptyLogGuard.recordLastIndex(peer, response.getLastIndex());
                            } else {
                                LOG.debug(
                                        "master {} did not report its last log index: {}", peer, ErrorText.of(failure));
                            }
                        });
            }
        }
        var _ = timers.schedule(this::pollWhileLogIsEmpty, EMPTY_LOG_POLL_MILLIS, TimeUnit.MILLISECONDS);
    }

    /**
     * The problem of an empty or damaged log that restricts this node's votes; null if there is none. Any thread; does
     * not block.
     */
    public @Nullable Problem logProblem() {
        LostEntryGuard guard = lostEntryGuard;
        if (leader != null || guard == null || !logOpen) {
            return null;
        }
        Problem damage = guard.problem();
        return damage != null ? damage : emptyLogGuard.problem();
    }

    /**
     * Checks that the disk still accepts writes. The log's files are preallocated, and few entries are written on a
     * quiet day. So a full disk would otherwise first be noticed during a switch, possibly on every master at once.
     */
    private void checkDisk() {
        RaftDataDirectory dataDir = directory;
        String diskError = dataDir == null || closed.get() ? null : dataDir.checkDisk();
        // Check again, because the directory is released while the node closes.
        if (diskError != null && !closed.get()) {
            reportFatalError(diskError, new IOException(diskError));
        }
    }

    private void startNode(RaftDataDirectory dataDir, LostEntryGuard guard) throws RaftStartException {
        PeerId self = PeerTransport.peerId(settings.self());
        NodeManager.getInstance().addAddress(self.getEndpoint());
        NodeImpl raftNode = new NodeImpl(settings.groupId(), self);
        node = raftNode;
        RaftNodeOptions options = options(dataDir, guard);
        GuardedLogStorage storage = new GuardedLogStorage(dataDir, settings, options.getRaftOptions(), guard);
        options.setServiceFactory(new DefaultJRaftServiceFactory() {
            @Override
            public LogStorage createLogStorage(String uri, RaftOptions raftOptions) {
                return storage;
            }
        });
        if (!SleepingTimerFactory.initNode(() -> raftNode.init(options), () -> nanosUntilElection(raftNode))) {
            RaftStartException failure = storage.failure();
            if (failure != null) {
                // The storage has closed itself. The library would wait forever for parts of the node that never
                // started.
                node = null;
                NodeManager.getInstance().removeAddress(self.getEndpoint());
                throw failure;
            }
            String diskError = dataDir.checkDisk();
            throw new RaftStartException(
                    diskError != null
                            ? diskError
                            : "raft log: the log in " + dataDir
                                    + " cannot be opened: it is damaged, or a snapshot is unreadable; see the preceding log lines. "
                                    + RaftStartException.DAMAGE_REMEDY,
                    null);
        }
        Problem damage = guard.problem();
        if (damage != null) {
            LOG.warn("raft log: {}", damage.text());
        }
        transport.onNodeInitialized();
        generations.onLogOpened(raftNode.getLastLogIndex() == 0);
        raftNode.resetElectionTimeoutMs(settings.electionTimeoutMillis() / FIRST_ELECTION_DIVISOR);
    }

    /**
     * The time until this node starts an election unless it hears from the leader. The followers take turns in the
     * order of their addresses, because a split vote costs another election timeout. Their last messages from the
     * leader may be a heartbeat interval apart. So the first waits one interval more than the timeout, after which the
     * others grant its pre-vote, and the turns are two intervals apart.
     */
    private long nanosUntilElection(NodeImpl raftNode) {
        long turn = voters.stream()
                .filter(voter -> !voter.equals(lastFollowed) && voter.compareTo(settings.self()) < 0)
                .count();
        long delayMillis = (1 + 2 * turn) * settings.electionTimeoutMillis() / HEARTBEATS_PER_TIMEOUT;
        return transport
                .server()
                .leaderContact()
                .nanosUntilSilentFor(raftNode.getOptions().getElectionTimeoutMs() + delayMillis, System.nanoTime());
    }

    /**
     * Adapts the election timeout to the load. On an overloaded host the leader's messages arrive late, so the timeout
     * must be longer.
     */
    private void adaptTimeout() {
        NodeImpl raftNode = node;
        if (raftNode == null || closed.get() || !leaderKnown.get()) {
            return;
        }
        voters = members();
        int baseMillis = settings.electionTimeoutMillis();
        int timeoutMillis = transport.server().leaderContact().timeoutMillis(baseMillis, System.nanoTime());
        if (timeoutMillis != raftNode.getOptions().getElectionTimeoutMs()) {
            LOG.info("adjusted the election timeout to {} ms", timeoutMillis);
            // Keep the heartbeat interval unchanged in case this node becomes leader: the others may have shorter
            // timeouts.
            raftNode.getRaftOptions().setElectionHeartbeatFactor(HEARTBEATS_PER_TIMEOUT * timeoutMillis / baseMillis);
            raftNode.resetElectionTimeoutMs(timeoutMillis);
        }
    }

    /** Restores the configured election timeout once a leader is known. */
    private void restoreElectionTimeout() {
        if (!closed.get() && leaderKnown.compareAndSet(false, true)) {
            // Not on the apply thread: the node may hold its lock while it waits for that thread.
            timers.execute(() -> {
                NodeImpl raftNode = node;
                if (raftNode != null && !closed.get()) {
                    raftNode.resetElectionTimeoutMs(settings.electionTimeoutMillis());
                }
            });
        }
    }

    private RaftNodeOptions options(RaftDataDirectory dataDir, LostEntryGuard guard) {
        int electionMillis = settings.electionTimeoutMillis();
        RaftOptions raft = new RaftOptions();
        raft.setSync(true);
        raft.setSyncMeta(true); // a vote lost in a power failure allows two leaders in one term
        raft.setEnableLogEntryChecksum(true);
        raft.setReadOnlyOptions(ReadOnlyOption.ReadOnlySafe);
        // A sixth of the timeout: with the default tenth, heartbeats are most of the work of three idle masters.
        raft.setElectionHeartbeatFactor(HEARTBEATS_PER_TIMEOUT);
        raft.setMaxElectionDelayMs(settings.maxElectionDelayMillis());
        raft.setDisruptorBufferSize(MAX_QUEUED_TASKS);
        raft.setOpenStatistics(false);

        RaftNodeOptions options = new RaftNodeOptions(transport, guard);
        options.setRaftOptions(raft);
        options.setInitialConf(new Configuration(
                settings.initialMembers().stream().map(PeerTransport::peerId).toList()));
        options.setFsm(
                new LogStateMachine(listener, new NodeEvents(), snapshotExecutor, settings.snapshotEveryEntries()));
        options.setLogUri(dataDir.log().toString());
        options.setRaftMetaUri(dataDir.votes().toString());
        options.setSnapshotUri(dataDir.snapshots().toString());
        options.setElectionTimeoutMs(electionMillis);
        options.setSnapshotIntervalSecs(settings.snapshotIntervalSeconds());
        options.setRpcConnectTimeoutMs(settings.connectTimeoutMillis());
        options.setRpcDefaultTimeout(2 * electionMillis); // a lost batch of entries is resent after this timeout
        options.setRpcInstallSnapshotTimeout(60_000);
        options.setDisableCli(true);
        options.setRpcProcessorThreadPoolSize(2 * THREADS);
        options.setRaftRpcThreadPoolSize(THREADS);
        options.setTimerPoolSize(2);
        options.setAppendEntriesExecutors(appendExecutor);
        return options;
    }

    @Override
    public CompletableFuture<Long> propose(byte[] entry, long expectedTerm) {
        if (entry.length > MAX_ENTRY_BYTES) {
            return CompletableFuture.failedFuture(new IllegalArgumentException(
                    "entry: " + entry.length + " bytes (at most " + MAX_ENTRY_BYTES + ")"));
        }
        NodeImpl raftNode = node;
        if (raftNode == null || closed.get() || leadingTerm != expectedTerm) {
            return CompletableFuture.failedFuture(notLeaderError(expectedTerm));
        }
        Proposal proposal = new Proposal(expectedTerm, this::leader);
        Task task = new Task(ByteBuffer.wrap(entry.clone()), proposal, expectedTerm);
        try {
            raftNode.apply(task);
        } catch (IllegalStateException e) {
            // Shutting down; the library has notified the proposal as well.
            proposal.result()
                    .completeExceptionally(new NotLeaderException("this node is stopping: " + ErrorText.of(e), leader));
        }
        return proposal.result();
    }

    /**
     * {@inheritDoc}
     *
     * <p>Fails after at most twice the election timeout. The term is compared before and after the quorum's response.
     * The second comparison detects lost and regained leadership: the response arrives only after this node has applied
     * what the quorum had committed, and by then it has also processed the loss.
     */
    @Override
    public CompletableFuture<Void> confirmLeadership(long expectedTerm) {
        NodeImpl raftNode = node;
        if (raftNode == null || closed.get() || leadingTerm != expectedTerm) {
            return CompletableFuture.failedFuture(notLeaderError(expectedTerm));
        }
        return readIndex(raftNode).handle((ignored, failure) -> {
            if (leadingTerm != expectedTerm) {
                throw new CompletionException(notLeaderError(expectedTerm));
            }
            if (failure != null) {
                throw new CompletionException(failure);
            }
            return null;
        });
    }

    @Override
    public CompletableFuture<Void> catchUp() {
        NodeImpl raftNode = node;
        return raftNode == null || closed.get()
                ? CompletableFuture.failedFuture(new NotLeaderException("this node is not running", leader))
                : readIndex(raftNode);
    }

    private CompletableFuture<Void> readIndex(NodeImpl raftNode) {
        CompletableFuture<Void> future = new CompletableFuture<>();
        ReadIndexClosure closure = new ReadIndexClosure(2L * settings.electionTimeoutMillis()) {
            @Override
            public void run(Status status, long index, byte @Nullable [] context) {
                if (status.isOk()) {
                    future.complete(null);
                } else {
                    future.completeExceptionally(failure("no response from a quorum", status));
                }
            }
        };
        try {
            raftNode.readIndex(ReadOnlyOption.ReadOnlySafe, new byte[0], closure);
        } catch (IllegalStateException e) {
            future.completeExceptionally(new NotLeaderException("this node is stopping: " + ErrorText.of(e), leader));
        }
        return future;
    }

    private NotLeaderException notLeaderError(long expectedTerm) {
        long term = leadingTerm;
        return new NotLeaderException(
                "this node is not the leader in term " + expectedTerm + (term < 0 ? "" : " but in term " + term),
                leader);
    }

    private static IllegalStateException failure(String message, Status status) {
        return new IllegalStateException(message + ": " + status.getErrorMsg() + " (" + status.getCode() + ")");
    }

    @Override
    public @Nullable HostPort leader() {
        return leader;
    }

    /** {@inheritDoc} The list is this node's local view. The listener must not call this. */
    @Override
    public List<HostPort> members() {
        NodeImpl raftNode = node;
        if (raftNode == null) {
            return settings.initialMembers();
        }
        Configuration configuration = raftNode.getCurrentConf();
        return configuration == null ? settings.initialMembers() : toHostPorts(configuration.listPeers());
    }

    /** The Raft listener's connection limits and rejection counts, for metrics. */
    public ConnectionLimits limits() {
        return transport.server().limits();
    }

    /** Whether this node has a live connection to the other member. */
    public boolean isConnected(HostPort member) {
        return transport.isConnected(PeerTransport.peerId(member).getEndpoint());
    }

    /**
     * The format version of another member's build; {@link FormatVersion#NONE} while it is not connected. Does not
     * block.
     */
    public int formatVersionOf(HostPort member) {
        return transport.formatVersionOf(member);
    }

    /**
     * Records the active format version in the data directory. Any thread; does not block.
     *
     * @param raised true if the log or its snapshot has an earlier version. A snapshot must then replace them, because
     *     the next release cannot read that version
     */
    public void onFormatActive(int version, boolean raised) {
        requireOfJoiners(version);
        snapshotOwed.compareAndSet(false, raised);
        try {
            snapshotExecutor.execute(() -> {
                try {
                    if (!closed.get() && Objects.requireNonNull(directory).raiseFormatVersion(version, settings)) {
                        LOG.info("format version {} is active", version);
                    }
                } catch (RaftStartException e) {
                    reportFatalError(ErrorText.of(e), e);
                }
            });
        } catch (RejectedExecutionException e) {
            LOG.debug("the node is stopping; its next start records format version {}", version, e);
        }
    }

    /**
     * From now on, {@link #addMember} rejects a master that does not support this format version. Any thread; does not
     * block.
     */
    public void requireOfJoiners(int version) {
        joinerFormatVersion.accumulateAndGet(version, Math::max);
    }

    private void saveSnapshot() {
        NodeImpl raftNode = node;
        if (raftNode != null && !closed.get() && savingSnapshot.compareAndSet(false, true)) {
            boolean owed = snapshotOwed.getAndSet(false);
            raftNode.snapshot(status -> {
                savingSnapshot.set(false);
                if (!status.isOk()) {
                    snapshotOwed.compareAndSet(false, owed);
                    LOG.info("no snapshot was saved: {}", status);
                }
            });
        }
    }

    private void saveOwedSnapshot() {
        if (snapshotOwed.get()) {
            saveSnapshot();
        }
    }

    private static List<HostPort> toHostPorts(Collection<PeerId> peers) {
        return peers.stream()
                .map(peer -> PeerTransport.toHostPort(peer.getEndpoint()))
                .sorted()
                .toList();
    }

    /** {@inheritDoc} The new member must respond within four election timeouts. */
    @Override
    public CompletableFuture<Void> addMember(HostPort member) {
        NodeImpl raftNode = node;
        if (raftNode == null || leadingTerm < 0) {
            return CompletableFuture.failedFuture(
                    new NotLeaderException("only the leader can change the membership", leader));
        }
        joiningMembers.add(member);
        // The library fails immediately if there is no connection to the new member yet.
        return transport
                .link(member)
                .whenReady()
                .orTimeout(4L * settings.electionTimeoutMillis(), TimeUnit.MILLISECONDS)
                .exceptionallyCompose(e -> CompletableFuture.failedFuture(
                        e instanceof TimeoutException
                                ? new IllegalStateException(
                                        "member " + member
                                                + " is not added: it is unreachable; start it in join mode with an empty data directory, and check its address and TLS keys")
                                : e))
                .thenCompose(ready -> checkJoiner(member))
                .thenCompose(checked -> changeMembers(
                        "member " + member + " is not added",
                        done -> raftNode.addPeer(PeerTransport.peerId(member), done)))
                .whenComplete((added, failure) -> joiningMembers.remove(member));
    }

    /** The masters that {@link #addMember} is adding. Any thread; does not block. */
    public List<HostPort> joiningMembers() {
        return List.copyOf(joiningMembers);
    }

    /**
     * Fails if the member has the log of another generation, or cannot read this log. The library would only report
     * that it does not catch up.
     */
    private CompletableFuture<Void> checkJoiner(HostPort member) {
        if (member.equals(settings.self())) {
            return CompletableFuture.completedFuture(null);
        }
        long localGeneration = generations.generation();
        GenerationRequest request =
                GenerationRequest.newBuilder().setGeneration(localGeneration).build();
        return call(member, request, GenerationResponse.class, Duration.ofMillis(4L * settings.electionTimeoutMillis()))
                .thenAccept(response -> {
                    int required = joinerFormatVersion.get();
                    if (!FormatVersion.supports(response.getFormatVersion(), required)) {
                        throw new IllegalStateException("member " + member + " is not added: it has format version "
                                + response.getFormatVersion() + ", but " + required
                                + " is required. Install the release of the other masters there.");
                    }
                    if (!response.getLogEmpty() && response.getGeneration() != localGeneration) {
                        throw new IllegalStateException(
                                "member " + member + " is not added: it has the log of generation "
                                        + response.getGeneration() + ", not " + localGeneration
                                        + ". Stop it, run 'ha-master reset' there, and start it again.");
                    }
                });
    }

    @Override
    public CompletableFuture<Void> removeMember(HostPort member) {
        NodeImpl raftNode = node;
        if (raftNode == null || leadingTerm < 0) {
            return CompletableFuture.failedFuture(
                    new NotLeaderException("only the leader can change the membership", leader));
        }
        return changeMembers(
                "member " + member + " is not removed",
                done -> raftNode.removePeer(PeerTransport.peerId(member), done));
    }

    private interface ConfigChange {
        void start(Closure done);
    }

    private CompletableFuture<Void> changeMembers(String failurePrefix, ConfigChange change) {
        CompletableFuture<Void> future = new CompletableFuture<>();
        try {
            change.start(status -> {
                if (status.isOk()) {
                    future.complete(null);
                } else if (status.getRaftError() == RaftError.EPERM && leadingTerm < 0) {
                    future.completeExceptionally(new NotLeaderException(
                            failurePrefix + ", as far as is known: " + status.getErrorMsg(), leader));
                } else {
                    future.completeExceptionally(failure(failurePrefix, status));
                }
            });
        } catch (IllegalArgumentException e) {
            future.completeExceptionally(new IllegalStateException(failurePrefix + ": " + e.getMessage(), e));
        }
        return future;
    }

    /** {@inheritDoc} Fails after at most three election timeouts; this node may then be the leader again. */
    @Override
    public CompletableFuture<Void> transferLeadership(HostPort member) {
        NodeImpl raftNode = node;
        if (raftNode == null || leadingTerm < 0) {
            return CompletableFuture.failedFuture(
                    new NotLeaderException("only the leader can transfer leadership", leader));
        }
        Transfer pending = new Transfer(
                member,
                new CompletableFuture<Void>().orTimeout(3L * settings.electionTimeoutMillis(), TimeUnit.MILLISECONDS));
        if (!transfer.compareAndSet(null, pending)) {
            return CompletableFuture.failedFuture(
                    new IllegalStateException("a leadership transfer is already in progress; wait for it to finish"));
        }
        Status status = raftNode.transferLeadershipTo(PeerTransport.peerId(member));
        if (!status.isOk()) {
            pending.done.completeExceptionally(failure("cannot transfer leadership to " + member, status));
        } else if (member.equals(settings.self())) {
            pending.done.complete(null);
        }
        return pending.done.whenComplete((ignored, failure) -> transfer.compareAndSet(pending, null));
    }

    /**
     * Sets the handler for other masters' liveness requests. Must be called before {@link #start}; the handler must not
     * block.
     */
    public void setLivenessHandler(Function<LivenessRequest, CompletableFuture<LivenessResponse>> handler) {
        transport
                .server()
                .registerProcessor(new PeerRequestProcessor<>(LivenessRequest.class, handler, requestExecutor));
    }

    /**
     * Queries another master for which members it can reach. Thread-safe.
     *
     * @param timeout the response timeout
     * @return the response; fails if the master is not connected or times out
     */
    public CompletableFuture<LivenessResponse> requestLiveness(
            HostPort member, LivenessRequest request, Duration timeout) {
        return call(member, request, LivenessResponse.class, timeout);
    }

    /**
     * Sets the handler for the leader's requests for endpoint check results. Must be called before {@link #start}; the
     * handler must not block.
     */
    public void setEndpointsHandler(Function<EndpointsRequest, CompletableFuture<EndpointsResponse>> handler) {
        transport
                .server()
                .registerProcessor(new PeerRequestProcessor<>(EndpointsRequest.class, handler, requestExecutor));
    }

    /** Queries another master for its endpoint check results. Fails as {@link #requestLiveness} does. */
    public CompletableFuture<EndpointsResponse> requestEndpoints(HostPort member, Duration timeout) {
        return call(member, EndpointsRequest.getDefaultInstance(), EndpointsResponse.class, timeout);
    }

    /** The problem of a disk that does not complete writes; null if it does. Any thread; does not block. */
    public @Nullable Problem diskProblem() {
        return diskMonitor.problem();
    }

    /**
     * Sets the source of this master's response to {@link #requestProblems}. To be called before {@link #start}. The
     * supplier runs on the network thread and must not block: the request threads may all be waiting for a hung disk.
     */
    public void setProblemsSupplier(Supplier<List<Problem>> problems) {
        transport
                .server()
                .registerProcessor(new PeerRequestProcessor<>(
                        ProblemsRequest.class,
                        request -> {
                            ProblemsResponse.Builder response = ProblemsResponse.newBuilder();
                            MessageEncoder.addProblems(problems.get(), response::addProblems);
                            return CompletableFuture.completedFuture(response.build());
                        },
                        Runnable::run));
    }

    /**
     * Queries another master for its own problems, which have no subject. Fails as {@link #requestLiveness} does. Any
     * thread.
     */
    public CompletableFuture<List<Problem>> requestProblems(HostPort member, Duration timeout) {
        return call(member, ProblemsRequest.getDefaultInstance(), ProblemsResponse.class, timeout)
                .thenApply(response -> {
                    try {
                        return MessageDecoder.problems("problems", response.getProblemsList());
                    } catch (WireException e) {
                        throw new CompletionException(e);
                    }
                });
    }

    /** The other masters to which this node has a live connection. Any thread; does not block. */
    public List<HostPort> connectedPeers() {
        return transport.connectedPeers();
    }

    private <A> CompletableFuture<A> call(HostPort member, Message request, Class<A> responseType, Duration timeout) {
        return transport.link(member).request(request, responseType, timeout);
    }

    /** The transport, for fault tests in this package. */
    PeerTransport transport() {
        return transport;
    }

    /** {@inheritDoc} Takes about 0.1 s; stops waiting after 5 s. */
    @Override
    public void close() {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        timers.shutdownNow();
        diskMonitor.close();
        NodeImpl raftNode = node;
        if (raftNode != null) {
            // The library can block forever here, so use a separate thread.
            Thread stopThread = DaemonThreads.create("raft-stop", () -> stop(raftNode));
            stopThread.start();
            DaemonThreads.join(stopThread, CLOSE_TIMEOUT_MILLIS);
            if (stopThread.isAlive()) {
                LOG.warn("the Raft node did not stop in {} ms; the process must exit", CLOSE_TIMEOUT_MILLIS);
            }
            NodeManager.getInstance()
                    .removeAddress(PeerTransport.peerId(settings.self()).getEndpoint());
        }
        LostEntryGuard guard = lostEntryGuard;
        if (guard != null) {
            // Its disk may hang.
            Thread closeThread = DaemonThreads.create("raft-stop", guard::close);
            closeThread.start();
            DaemonThreads.join(closeThread, CLOSE_TIMEOUT_MILLIS);
        }
        transport.close();
        requestExecutor.shutdown();
        appendExecutor.shutdownGracefully();
        snapshotExecutor.shutdown();
        RaftDataDirectory dataDir = directory;
        if (dataDir != null) {
            try {
                dataDir.close();
            } catch (IOException e) {
                LOG.warn("the lock of {} was not released: {}", dataDir, ErrorText.of(e));
            }
        }
    }

    private static void stop(NodeImpl raftNode) {
        raftNode.shutdown();
        try {
            raftNode.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void reportFatalError(String message, Throwable cause) {
        if (fatalErrorReported.compareAndSet(false, true)) {
            RaftDataDirectory dataDir = directory;
            // Another probe of a hung disk would keep the master from stopping.
            String diskError = dataDir == null || diskMonitor.problem() != null ? null : dataDir.checkDisk();
            String fullMessage = diskError == null ? message : diskError;
            LOG.error("{}", fullMessage, cause);
            listener.onFatalError(fullMessage, cause);
        }
    }

    private record Transfer(HostPort target, CompletableFuture<Void> done) {}

    private final class GenerationEvents implements GenerationGuard.Listener {
        private final AtomicBoolean superseded = new AtomicBoolean();

        @Override
        public void onJoined(long generation) throws IOException {
            Objects.requireNonNull(directory).storeGeneration(generation);
            LOG.info("this master joins generation {} of the arbiter cluster", generation);
        }

        @Override
        public void onSuperseded(HostPort peer, long generation) {
            if (closed.get() || !superseded.compareAndSet(false, true)) {
                return;
            }
            // Isolate immediately, so that the old masters cannot elect a leader while this process stops.
            transport.isolate();
            String message = "raft log: this master is superseded: its log is of generation " + generations.generation()
                    + ", but master " + peer + " was restored or recovered later, in generation " + generation
                    + ". To make this master join that generation, run 'ha-master reset --config FILE' and start it again.";
            timers.execute(() -> {
                IllegalStateException cause = new IllegalStateException("superseded by " + peer);
                try {
                    Objects.requireNonNull(directory).markSuperseded(message);
                } catch (IOException e) {
                    cause.addSuppressed(e);
                }
                reportFatalError(message, cause);
            });
        }
    }

    private final class NodeEvents implements LogStateMachine.Events {
        @Override
        public void onLeaderStart(long term) {
            leader = settings.self();
            leadingTerm = term;
            generations.onLogWritten();
            restoreElectionTimeout();
            Transfer pending = transfer.get();
            if (pending != null) {
                pending.done.completeExceptionally(
                        new IllegalStateException("the leadership transfer to " + pending.target + " timed out"));
            }
        }

        @Override
        public void onLeaderStop() {
            leadingTerm = -1;
            if (settings.self().equals(leader)) {
                leader = null;
            }
        }

        @Override
        public void onStartFollowing(LeaderChangeContext context) {
            HostPort newLeader = PeerTransport.toHostPort(context.getLeaderId().getEndpoint());
            leader = newLeader;
            lastFollowed = newLeader;
            restoreElectionTimeout();
            Transfer pending = transfer.get();
            if (pending != null) {
                if (newLeader.equals(pending.target)) {
                    pending.done.complete(null);
                } else {
                    pending.done.completeExceptionally(
                            new IllegalStateException(newLeader + " became the leader instead of " + pending.target));
                }
            }
        }

        @Override
        public void onStopFollowing() {
            leader = null;
        }

        @Override
        public void onMembersChanged(Configuration members) {
            List<HostPort> peers = new ArrayList<>(toHostPorts(members.listPeers()));
            LOG.info("the members are now {}", peers);
            if (generations.generation() > 0) {
                // A recovered master is the only voter. It must still notice if another master was recovered after it.
                peers.addAll(settings.initialMembers());
            }
            transport.setPeers(peers);
        }

        @Override
        public void onSnapshotLoaded(LogId lastIncluded) {
            Objects.requireNonNull(lostEntryGuard).onStored(lastIncluded);
        }

        @Override
        public void onSnapshotDue() {
            saveSnapshot();
        }

        @Override
        public void onFailure(String message, Throwable cause) {
            reportFatalError(message, cause);
        }
    }
}
