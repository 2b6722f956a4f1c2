package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.AgentTimeouts;
import org.haarbiter.agent.core.AnnouncedStop;
import org.haarbiter.agent.core.HostStatus;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.core.SwitchoverWait;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.LogTruncator;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.disk.ErrantDirectory;
import org.haarbiter.agent.state.AdoptionMarker;
import org.haarbiter.agent.state.EpochFile;
import org.haarbiter.agent.state.KillFile;
import org.haarbiter.agent.state.LastWriteFile;
import org.haarbiter.agent.state.LeaseHandoverFile;
import org.haarbiter.agent.state.MarkerFile;
import org.haarbiter.common.join.CertificateRenewer;
import org.haarbiter.common.join.JoinRoute;
import org.haarbiter.common.join.JoinTransport;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.KillReason;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.time.Deadline;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateReloader;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.transport.LinkClient;
import org.haarbiter.common.transport.LinkLoop;
import org.haarbiter.common.transport.LinkSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A complete agent: the engine, the loop, and a connection to every master. */
public final class AgentNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AgentNode.class);

    private static final int REBUILD_RETRY_MILLIS = 30_000;

    /** The last 1/n of the fence budget is reserved for killing a server that is not yet fenced. */
    private static final int KILL_FRACTION = 5;

    /**
     * The minimum age at which a probe counts as stale. A short agent pause must not remove a server from a load
     * balancer.
     */
    private static final int MIN_STALE_MILLIS = 2_000;

    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);

    /** How long a planned stop waits at least for a switchover to start. It covers a leader election. */
    private static final int MIN_SWITCHOVER_IDLE_MILLIS = 5_000;

    private static final long SWITCHOVER_POLL_NANOS = 10_000_000;

    private final Engine engine;
    private final EpochFile epochFile;
    private final ExecutorService epochWriter;
    private final MasterLinks masters;
    private final @Nullable CertificateRenewer renewer;
    private final @Nullable ReplicationPasswordKeeper passwordKeeper;
    private final PeerLinks peers;

    private final @Nullable CertificateReloader certificateReloader;
    private final WatchdogReporter watchdog;
    private final int switchoverIdleMillis;
    private final Queue<SwitchoverRequest> plannedStops = new ConcurrentLinkedQueue<>();
    private volatile @Nullable AnnouncedStop announcedStop;
    private volatile @Nullable HostPort metricsAddress;
    private final BeforeStopCheck beforeStopCheck = new BeforeStopCheck();
    private final LeaseHandoverFile leaseHandover;
    private final MarkerFile completenessFile;
    private final MarkerFile replicationFile;

    /** A process with several servers has half a lease to stop, or its primaries are fenced. */
    private final Duration replicaStopTimeout;

    private final KillFile killFile;
    private final LastWriteFile lastWrite;
    private final RestartPolicyCheck restartPolicy = new RestartPolicyCheck();
    private final ReplyGateHolder replyGate;
    private final AgentLoop loop;
    private final @Nullable VirtualIpHolder virtualIps;
    private final ConnectivityChecker connectivityChecker;
    private final UsageSampler usageSampler = new UsageSampler();
    private final SourceNameWatcher sourceName = new SourceNameWatcher(this::onSourceMoved);
    private final StateDirectoryProbe stateProbe;
    private volatile @Nullable Problem errantDirectoryProblem;
    private final AdoptionMarker adoption;
    private final PreparationRunner preparation;
    private final ExecutorService adoptionWriter =
            Executors.newSingleThreadExecutor(DaemonThreads.factory("agent-adoption"));
    private final ExecutorService startHookWorker =
            Executors.newSingleThreadExecutor(DaemonThreads.factory("agent-start-hook"));
    private final @Nullable StartHookHandler startHook;

    // Confined to the loop thread.
    private final AgentCore core;
    private EpochStamp storedStamp;
    private boolean persistingEpoch;
    private boolean serverSeen;
    /** The deletion of the files that record the adoption; null unless the group is released. */
    private @Nullable CompletableFuture<Void> adoptionDeletion;

    private @Nullable Problem epochProblem;

    /**
     * Creates and starts the agent.
     *
     * @param engine the engine, which is closed with this node
     * @param clientEvictionMillis see {@link AgentSettings#clientEvictionMillis}
     * @param watchdog reports the agent's status to the service manager
     * @throws IOException if the state directory or the peer port cannot be used; the engine is then not closed
     */
    public AgentNode(
            MemberIdentity identity,
            Engine engine,
            Timing timing,
            int clientEvictionMillis,
            java.nio.file.Path stateDirectory,
            List<HostPort> masterAddresses,
            @Nullable TlsContext tls,
            WatchdogReporter watchdog)
            throws IOException {
        this(
                identity,
                engine,
                timing,
                clientEvictionMillis,
                stateDirectory,
                new MasterLinks(masterAddresses, timing, tls, new LinkLoop()),
                watchdog,
                null);
    }

    /** Creates and starts an agent without a watchdog that {@linkplain LinkLoop#share shares} a loop's thread. */
    public static AgentNode onSharedLoop(
            MemberIdentity identity,
            Engine engine,
            Timing timing,
            java.nio.file.Path stateDirectory,
            List<HostPort> masterAddresses,
            TlsContext tls,
            LinkLoop loop)
            throws IOException {
        return new AgentNode(
                identity,
                engine,
                timing,
                0,
                stateDirectory,
                new MasterLinks(masterAddresses, timing, tls, loop.share()),
                WatchdogReporter.none(),
                null);
    }

    /** Creates and starts an agent that also starts and stops the holder of its virtual IP addresses, if any. */
    AgentNode(
            MemberIdentity identity,
            Engine engine,
            Timing timing,
            int clientEvictionMillis,
            java.nio.file.Path stateDirectory,
            MasterLinks masters,
            WatchdogReporter watchdog,
            @Nullable VirtualIpHolder virtualIps)
            throws IOException {
        this.masters = masters;
        TlsContext tls = masters.tls();
        this.engine = engine;
        this.connectivityChecker = new ConnectivityChecker(this::checkConnectivity, Ticker.SYSTEM);

        this.watchdog = watchdog;
        this.switchoverIdleMillis = Math.max(MIN_SWITCHOVER_IDLE_MILLIS, timing.leaseMillis());
        this.epochFile = new EpochFile(stateDirectory);
        this.storedStamp = epochFile.read();
        this.killFile = new KillFile(stateDirectory);
        killFile.load();
        this.lastWrite = new LastWriteFile(stateDirectory, System.currentTimeMillis());
        this.stateProbe = new StateDirectoryProbe(
                stateDirectory, this::probeStateDirectory, StateDirectoryProbe.INTERVAL, Ticker.SYSTEM);
        if (storedStamp.epoch() > 0) {
            engine.markAdopted();
        }
        this.preparation = new PreparationRunner(engine::preparer, this::onSourceMoved, stateDirectory, Ticker.SYSTEM);
        this.leaseHandover = new LeaseHandoverFile(stateDirectory);
        this.completenessFile = MarkerFile.completeness(stateDirectory);
        this.replicaStopTimeout = Duration.ofMillis(timing.leaseMillis() / 3);
        this.replicationFile = MarkerFile.replication(stateDirectory);
        this.replyGate = new ReplyGateHolder(
                identity.address(), virtualIps == null ? List.of() : virtualIps.addresses(), timing);
        engine.onKill(this::onServerKilled);
        LeaseHandoverFile.Handover handover = leaseHandover.consume(timing.leaseMillis());
        long handedOverNanos = handover.remainingNanos();
        long now = Ticker.SYSTEM.nanos();
        this.epochWriter = Executors.newSingleThreadExecutor(DaemonThreads.factory("agent-epoch"));
        this.adoption = new AdoptionMarker(
                identity.group(), identity.member(), engine::dataDirectory, adoptionWriter, Ticker.SYSTEM);
        LogTruncator truncator = engine.logTruncator();
        this.startHook = truncator == null ? null : new StartHookHandler(truncator, startHookWorker, Ticker.SYSTEM);
        this.core = new AgentCore(
                identity,
                engine.capabilities(),
                new AgentTimeouts(
                        timing.fenceBudgetMillis(),
                        timing.fenceBudgetMillis() / KILL_FRACTION,
                        timing.heartbeatIntervalMillis(),
                        REBUILD_RETRY_MILLIS,
                        timing.leaseMillis() / 2,
                        timing.leaseMillis() - timing.fenceBudgetMillis(),
                        timing.leaseMillis(),
                        timing.maxClockDriftPerMille(),
                        clientEvictionMillis,
                        timing.minLeaseMillis(),
                        timing.suspicionTimeoutMillis()),
                new SecureRandom().nextLong(),
                storedStamp,
                handedOverNanos == Long.MIN_VALUE ? handedOverNanos : now + handedOverNanos,
                completenessFile.read(),
                now);
        core.inheritReplicationMarker(replicationFile.read());
        core.inheritFenceGrace(handover.fenceGraceNanos());
        core.inheritRestartId(handover.restartId());
        LinkLoop linkLoop = masters.linkLoop();
        PeerListener listener = new PeerListener();
        TlsDirectory tlsDirectory = tls == null ? null : tls.directory();
        this.renewer = tls == null || tlsDirectory == null
                ? null
                : new CertificateRenewer(
                        tls,
                        tlsDirectory,
                        engine.needsServerCertificate() ? identity.address().host() : null);
        this.passwordKeeper =
                tls == null || renewer == null ? null : newPasswordKeeper(engine, tls, renewer, this::onSourceMoved);
        try {
            this.peers = new PeerLinks(
                    identity.group(),
                    identity.agent(),
                    tls,
                    LinkSettings.forPeers(timing),
                    linkLoop,
                    Ticker.SYSTEM,
                    listener::onPeerRequest,
                    listener::onPeerResponse,
                    listener::onPeerPong);
        } catch (IOException e) {
            masters.close();
            if (handedOverNanos != Long.MIN_VALUE) {
                // Restore the lease for the next start attempt.
                leaseHandover.write(
                        now + handedOverNanos - Ticker.SYSTEM.nanos(),
                        handover.fenceGraceNanos(),
                        handover.restartId());
            }
            throw e;
        }
        this.virtualIps = virtualIps;
        this.certificateReloader = tls == null ? null : new CertificateReloader(tls);
        this.loop = new AgentLoop(
                core,
                engine,
                new AgentLoop.Timing(
                        timing.heartbeatIntervalMillis(),
                        timing.probeTimeoutMillis(),
                        Math.max(AgentLoop.Timing.MIN_COMMAND_MILLIS, timing.leaseMillis()),
                        timing.fenceBudgetMillis()),
                Ticker.SYSTEM,
                System::currentTimeMillis,
                new AgentLoop.Masters() {
                    @Override
                    public void broadcast(Heartbeat heartbeat) {
                        send(masters.all(), heartbeat);
                    }

                    @Override
                    public void sendToLeader(Heartbeat heartbeat) {
                        send(masters.toLeader(), heartbeat);
                    }
                },
                peers,
                this::hostStatus,
                ErrantDirectory.in(stateDirectory),
                linkLoop.executor(),
                watchdog,
                virtualIps,
                replyGate);
        listener.loop = loop;
        masters.deliverTo(new MasterLinks.Handlers(this::onResponse, this::onRoster, this::onPasswordTask));
        if (renewer != null) {
            renewer.start();
        }
        if (passwordKeeper != null) {
            passwordKeeper.start();
        }
        masters.start();
        connectivityChecker.start();
        usageSampler.start(engine);
        stateProbe.start();
    }

    private void onPasswordTask(PasswordTask task) {
        if (renewer != null) {
            renewer.onHeard();
        }
        if (passwordKeeper != null) {
            passwordKeeper.onAnnounced(task);
        }
    }

    private static @Nullable ReplicationPasswordKeeper newPasswordKeeper(
            Engine engine, TlsContext tls, CertificateRenewer renewer, Consumer<HostPort> reconnect) {
        ManagedAccounts accounts = engine.managedAccounts();
        ReplicationPasswordKeeper.Leader leader = request -> JoinTransport.of(tls)
                .call(renewer.roster().joinAddresses(), JoinRoute.REPLICATION_PASSWORD, request, Duration.ZERO)
                .body();
        return accounts == null ? null : new ReplicationPasswordKeeper(accounts, leader, reconnect, Ticker.SYSTEM);
    }

    /** A server in an unknown state counts too, because it may have another host's password for the agent. */
    private void updatePasswordKeeper(MemberReport report, @Nullable Goal goal) {
        if (passwordKeeper == null) {
            return;
        }
        boolean available = switch (report.state()) {
            case RUNNING, BLOCKED, INACCESSIBLE, UNKNOWN -> report.data().validity() != DataValidity.REBUILDING;
            case STARTING, STOPPING, HUNG, DEAD -> false;
        };
        HostPort source = goal != null && goal.role() == TargetRole.REPLICA ? goal.source() : null;
        passwordKeeper.onServer(
                available
                        ? new ReplicationPasswordKeeper.Server(
                                report.instance(), report.state() != ServerState.UNKNOWN, source)
                        : null);
    }

    private void onResponse(HeartbeatResponse response) {
        if (startHook != null) {
            startHook.onGoal(response.goal());
        }
        loop.onResponse(response);
        connectivityChecker.onLeaderResponse();
    }

    private void onRoster(Roster roster) {
        if (renewer != null && renewer.offer(roster)) {
            masters.update(roster);
        }
    }

    /** See {@link AgentCore#setLastRenewalBound}; the time is from {@link Ticker#SYSTEM}. Thread-safe. */
    void setLastRenewalBound(long nanos) {
        loop.post(() -> core.setLastRenewalBound(nanos));
    }

    /** Sets the address that the masters give to Prometheus; null for none. Thread-safe. */
    public void announceMetrics(@Nullable HostPort address) {
        metricsAddress = address;
    }

    /** The health checks for load balancers. */
    HealthChecks healthChecks(MemberIdentity identity, Timing timing) {
        int staleMillis = Math.max(MIN_STALE_MILLIS, 2 * timing.heartbeatTimeoutMillis() + timing.probeTimeoutMillis());
        return new HealthChecks(identity, loop::health, loop::hasLease, Ticker.SYSTEM, staleMillis);
    }

    private void send(List<LinkClient> receivers, Heartbeat heartbeat) {
        LinkClient.sendToAll(receivers, heartbeat);
        watchdog.reportStatus(() -> describeStatus(heartbeat.report()));
        EpochStamp stamp = heartbeat.report().agentStatus().stamp();
        // A stored epoch means that the member is adopted, which an observed member of an adopted group is not.
        if (stamp.epoch() > 0 && stamp.replaces(storedStamp) && !persistingEpoch && loop.isManaged()) {
            persistingEpoch = true;
            persistEpoch(stamp);
        }
        Goal goal = core.goal();
        if (goal != null) {
            connectivityChecker.onGoal(goal);
            sourceName.watch(goal);
        }
        completenessFile.update(core.completenessMarker(), epochWriter);
        replicationFile.update(core.replicationMarker(), epochWriter);
        MemberReport report = heartbeat.report();
        updateStartHook(report, goal);
        updatePasswordKeeper(report, goal);
        if (goal == null || !goal.released()) {
            adoptionDeletion = null;
            preparation.update(goal, report);
        } else if (forgetAdoption(stamp)) {
            // The result of the task tells the masters that neither the next agent nor the stop hook would fence the
            // server.
            preparation.update(goal, report);
        }
        if (report.serverReached() && report.state().acceptsCommands()) {
            // Only on first contact: a node that is elected later must wait for its goal instead of fencing
            // immediately.
            if (!serverSeen && engine.hasAdoptionMarker()) {
                loop.post(() -> core.markPreviouslyAdopted(report.instance()));
            }
            serverSeen = true;
            adoption.update(
                    report.instance(),
                    goal != null && goal.role() != TargetRole.OBSERVE,
                    instance -> loop.post(() -> core.markPreviouslyAdopted(instance)));
        }
    }

    private void updateStartHook(MemberReport report, @Nullable Goal goal) {
        LogTruncator truncator = engine.logTruncator();
        if (startHook == null || truncator == null) {
            return;
        }
        startHook.onHeartbeat(report, goal, mastersConnected() > 0);
        core.recordLogTruncation(truncator.summary());
    }

    /** Replaces the records of the adoption with the release, and retries after a failure. Returns true once done. */
    private boolean forgetAdoption(EpochStamp released) {
        if (persistingEpoch) {
            return false;
        }
        CompletableFuture<Void> deletion = adoptionDeletion;
        if (deletion == null || deletion.isCompletedExceptionally() || !released.equals(storedStamp)) {
            storedStamp = released;
            deletion = CompletableFuture.allOf(
                            adoption.delete(), CompletableFuture.runAsync(() -> persistRelease(released), epochWriter))
                    .whenComplete((done, error) -> loop.post(() -> onAdoptionDeleted(error)));
            adoptionDeletion = deletion;
        }
        return deletion.isDone() && !deletion.isCompletedExceptionally();
    }

    private void probeStateDirectory(Path directory) throws IOException {
        // A stop hook or a watchdog may have killed the server since this agent started.
        killFile.load();
        errantDirectoryProblem =
                ErrantDirectory.measure(ErrantDirectory.in(directory)).problem();
        StateDirectoryProbe.writeFile(directory);
        lastWrite.persist(StateDirectoryProbe.INTERVAL.toMillis());
    }

    private void persistRelease(EpochStamp released) {
        try {
            killFile.delete();
            epochFile.writeRelease(released);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void onAdoptionDeleted(@Nullable Throwable error) {
        if (error == null) {
            LOG.info("the group is released: this agent no longer enforces a role");
            epochProblem = null;
            return;
        }
        Problem problem = Problem.warning(
                ProblemCode.STATE_DIRECTORY_NOT_WRITABLE,
                "The agent cannot record the release: " + ErrorText.of(error) + ".",
                "Free space in the state directory, and check its permissions and those of the data directory.");
        if (!problem.equals(epochProblem)) {
            LOG.error("{}", problem);
        }
        epochProblem = problem;
    }

    private void persistEpoch(EpochStamp stamp) {
        long epoch = stamp.epoch();
        try {
            epochWriter.execute(() -> {
                Problem problem = null;
                try {
                    epochFile.write(stamp);
                } catch (IOException e) {
                    problem = Problem.warning(
                            ProblemCode.STATE_DIRECTORY_NOT_WRITABLE,
                            "The agent cannot persist epoch " + epoch + ": " + ErrorText.of(e) + ".",
                            "Free space in the state directory, or fix its permissions.");
                }
                Problem failure = problem;
                loop.post(() -> onEpochPersisted(stamp, failure));
            });
        } catch (RejectedExecutionException e) {
            LOG.warn("epoch {} was not persisted: the agent is stopping", epoch);
        }
    }

    private void onEpochPersisted(EpochStamp stamp, @Nullable Problem problem) {
        // After a failure, the next heartbeat retries.
        persistingEpoch = false;
        if (problem == null) {
            storedStamp = stamp;
            loop.onEpochPersisted(stamp.epoch());
        } else if (!problem.equals(epochProblem)) {
            LOG.error("{}", problem);
        }
        epochProblem = problem;
    }

    private String describeStatus(MemberReport report) {
        String serverStatus;
        if (report.state() != ServerState.RUNNING) {
            serverStatus = "server is " + report.state().name().toLowerCase(Locale.ROOT)
                    + (report.detail().isEmpty() ? "" : ": " + report.detail());
        } else if (report.writableEpoch() > 0) {
            serverStatus = "primary, writable in epoch " + report.writableEpoch();
        } else if (report.writable()) {
            serverStatus = "server is writable, but this agent did not enable writes";
        } else if (report.receiving()) {
            serverStatus = "replica of " + report.source();
        } else {
            serverStatus = report.fencedEpoch() > 0 ? "fenced" : "server is read-only";
        }
        return mastersConnected() + " of " + masters.all().size() + " masters connected; " + serverStatus;
    }

    private void onServerKilled(KillRequest kill) {
        killFile.record(System.currentTimeMillis(), kill.reason(), kill.detail());
        // A drill must look like a crash.
        if (kill.reason() != KillReason.DRILL) {
            long nowNanos = Ticker.SYSTEM.nanos();
            loop.post(() -> core.onServerKilled(nowNanos));
        }
    }

    private void onSourceMoved(HostPort source) {
        loop.post(() -> core.onSourceMoved(source));
    }

    private @Nullable ConnectivityFailure checkConnectivity(HostPort server, Duration timeout) {
        // Called periodically for each other member, whose agent runs on the same host as its server.
        peers.expect(server.host());
        return passwordKeeper == null || passwordKeeper.hasPassword()
                ? engine.checkConnectivity(server, timeout)
                : null;
    }

    private HostStatus hostStatus() {
        Observation server = core.observation();
        connectivityChecker.onReceiving(server.receiving());
        if (engine.capabilities().protocol().gtidBased()) {
            connectivityChecker.onReplicationStatus(server.replication());
        }
        WatchdogStatus protection = watchdog.status();
        core.setEnforcedLeaseMillis(replyGate.enforcedLeaseMillis(protection.withinMillis()));
        core.setKills(killFile.kills());
        core.setWritableUntilMillis(lastWrite.update(
                server.state() == ServerState.RUNNING && server.writable(),
                server.replication().receiving(),
                System.currentTimeMillis()));
        List<Problem> blockers = new ArrayList<>();
        List<Problem> problems = daemonProblems();
        Problem restartProblem = restartPolicy.problem(server.instance(), Ticker.SYSTEM.nanos());
        if (restartProblem != null) {
            problems.add(restartProblem);
        }
        Problem beforeStopProblem = beforeStopCheck.problem(server.instance());
        if (beforeStopProblem != null) {
            problems.add(beforeStopProblem);
        }
        if (virtualIps != null) {
            virtualIps.addProblems(blockers, problems);
        }
        return new HostStatus(
                protection,
                usageSampler.usage(),
                preparation.status(server.instance()),
                virtualIps == null ? VirtualIpStatus.NONE : virtualIps.status(),
                switchoverRequest(server),
                metricsAddress,
                connectivityChecker.connectivityFailures(),
                blockers,
                problems);
    }

    private SwitchoverRequest switchoverRequest(Observation server) {
        SwitchoverRequest stop = AnnouncedStop.reportedStop(
                announcedStop, plannedStops.peek(), server.instance(), Ticker.SYSTEM.nanos());
        if (stop != null) {
            return stop;
        }
        return virtualIps == null ? SwitchoverRequest.NONE : virtualIps.switchoverRequest();
    }

    /**
     * Requests a switchover before a planned stop if this member is the primary, and waits for it while the agent keeps
     * running. Thread-safe.
     *
     * @return the outcome, as a sentence
     */
    String switchOverBefore(SwitchoverRequest stop) {
        SwitchoverWait wait = new SwitchoverWait(
                stop, switchoverIdleMillis, BeforeStopMain.SWITCHOVER_TIMEOUT.toMillis(), Ticker.SYSTEM.nanos());
        Supplier<SwitchoverWait.@Nullable Outcome> poll =
                () -> wait.poll(loop.latestGoal(), loop.latestReport(), Ticker.SYSTEM.nanos());
        SwitchoverWait.Outcome outcome = poll.get();
        if (outcome == null) {
            LOG.info("requesting a switchover before the stop");
            plannedStops.add(stop);
            while (outcome == null) {
                LockSupport.parkNanos(SWITCHOVER_POLL_NANOS);
                outcome = poll.get();
            }
            MemberReport report = loop.latestReport();
            if (stop == SwitchoverRequest.SERVER_STOP
                    && outcome == SwitchoverWait.Outcome.TIMED_OUT
                    && report != null) {
                announcedStop = new AnnouncedStop(report.instance(), Ticker.SYSTEM.nanos());
            }
            plannedStops.remove(stop);
        }
        return switch (outcome) {
            case NOT_NEEDED -> "No switchover is needed: the server is not the running primary of an adopted group.";
            case SWITCHED -> "Another member has taken over as the primary.";
            case FENCED ->
                "This member is no longer the primary, and is not a replica yet. Check the group with 'hactl why'.";
            case TIMED_OUT ->
                "Stopping the primary without a switchover: "
                        + (mastersConnected() == 0
                                ? "no master is reachable."
                                : "the group is paused, or no replica could take over in time.");
        };
    }

    /** The check whose problem the agent reports; the caller starts it. */
    BeforeStopCheck beforeStopCheck() {
        return beforeStopCheck;
    }

    /** True if the agent has assigned virtual IP addresses to its host. Thread-safe. */
    boolean holdsVirtualIp() {
        return virtualIps != null && virtualIps.status().held();
    }

    private List<Problem> daemonProblems() {
        List<Problem> problems = new ArrayList<>();
        Problem stateProblem = epochProblem != null ? epochProblem : stateProbe.problem();
        if (stateProblem != null) {
            problems.add(stateProblem);
        }
        Problem errantProblem = errantDirectoryProblem;
        if (errantProblem != null) {
            problems.add(errantProblem);
        }
        Problem adoptionProblem = adoption.problem();
        if (adoptionProblem != null) {
            problems.add(adoptionProblem);
        }
        if (certificateReloader != null) {
            problems.addAll(certificateReloader.problems());
        }
        Problem renewalProblem = renewer == null ? null : renewer.problem();
        if (renewalProblem != null) {
            problems.add(renewalProblem);
        }
        Problem passwordProblem = passwordKeeper == null ? null : passwordKeeper.problem();
        if (passwordProblem != null) {
            problems.add(passwordProblem);
        }
        Problem watchdogProblem = watchdog.problem();
        if (watchdogProblem != null) {
            problems.add(watchdogProblem);
        }
        Goal goal = core.goal();
        problems.addAll(peers.problems(goal != null && goal.role() == TargetRole.PRIMARY));
        for (LinkClient master : masters.all()) {
            String failure = master.failure();
            if (!master.connected() && failure != null) {
                problems.add(Problem.warning(
                        ProblemCode.MASTER_LINK_DOWN,
                        "The agent cannot reach a master: " + failure + ".",
                        "If the master at " + master.remote()
                                + " was removed or has moved, delete this address from the agent's settings."
                                + " Otherwise start that master, and check the network path to it."));
            }
        }
        return problems;
    }

    /** The peer listener's connection limits and rejection counts. */
    ConnectionLimits limits() {
        return peers.limits();
    }

    /** The loop, for metrics and watchdogs. */
    public AgentLoop loop() {
        return loop;
    }

    /** How many masters the agent is connected to. */
    public long mastersConnected() {
        return masters.all().stream().filter(LinkClient::connected).count();
    }

    /**
     * Receives messages from peers. Messages that arrive before the loop exists are dropped; the sender repeats them.
     */
    private static final class PeerListener {
        volatile @Nullable AgentLoop loop;

        PeerLeaseResponse onPeerRequest(PeerLeaseRequest request, Predicate<String> isAtHost) {
            AgentLoop currentLoop = loop;
            return currentLoop == null
                    ? new PeerLeaseResponse(
                            request.member(), request.session(), request.round(), 0, false, "the agent is starting")
                    : currentLoop.onPeerRequest(request, isAtHost);
        }

        void onPeerPong(String member) {
            AgentLoop currentLoop = loop;
            if (currentLoop != null) {
                currentLoop.onPong(member);
            }
        }

        void onPeerResponse(PeerLeaseResponse response) {
            AgentLoop currentLoop = loop;
            if (currentLoop != null) {
                currentLoop.onResponse(response);
            }
        }
    }

    /**
     * Stops gracefully; call before {@link #close}. A writable server with a valid lease stays writable, and the lease
     * is handed over to the next agent. Any other server is fenced first.
     *
     * @param mayRestart false if no agent will follow
     * @param reloading see {@link AgentCore#fenceBeforeStop}
     * @return false on failure; the process's supervisor must then ensure that the server is fenced
     */
    boolean stopGracefully(boolean mayRestart, boolean reloading) {
        @Nullable Long leaseEnd = loop.stopGracefully(mayRestart, reloading, STOP_TIMEOUT);
        boolean success = leaseEnd != null;
        if (leaseEnd != null && leaseEnd != Long.MIN_VALUE) {
            try {
                // The loop has stopped, so the core no longer changes.
                leaseHandover.write(leaseEnd - Ticker.SYSTEM.nanos(), core.handoverGraceNanos(), core.restartId());
            } catch (IOException e) {
                LOG.error("cannot hand over the lease to the next agent: {}", ErrorText.of(e));
                success = false;
            }
        }
        if (success && core.mayBeSyncReplica()) {
            Deadline deadline = Deadline.after(replicaStopTimeout);
            loop.endCommands(deadline.half().remaining());
            StopHook.leaveReplica(engine, replicationFile, deadline);
        }
        return success;
    }

    /** Releases all resources without changing the server. */
    @Override
    public void close() {
        loop.close();
        connectivityChecker.close();
        usageSampler.close();
        beforeStopCheck.close();
        sourceName.close();
        if (renewer != null) {
            renewer.close();
        }
        if (passwordKeeper != null) {
            passwordKeeper.close();
        }
        preparation.close();
        peers.close();
        masters.close();
        if (certificateReloader != null) {
            certificateReloader.close();
        }
        epochWriter.shutdownNow();
        adoptionWriter.shutdownNow();
        startHookWorker.shutdownNow();
        engine.close();
        killFile.awaitWritten();
        stateProbe.close();
    }
}
