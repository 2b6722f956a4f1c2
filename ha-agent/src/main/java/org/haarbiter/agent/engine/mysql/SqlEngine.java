package org.haarbiter.agent.engine.mysql;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.ExitListener;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.agent.engine.disk.SecondaryDiskMonitor;
import org.haarbiter.agent.engine.mysql.checks.ConfigChecker;
import org.haarbiter.agent.engine.mysql.checks.RunningEvents;
import org.haarbiter.agent.engine.mysql.checks.SourceChecker;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.prepare.OriginalsRecorder;
import org.haarbiter.agent.engine.mysql.prepare.SqlPreparer;
import org.haarbiter.agent.engine.mysql.rebuild.ErrantTransactionExporter;
import org.haarbiter.agent.engine.mysql.rebuild.RebuildCoordinator;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogFlusher;
import org.haarbiter.agent.engine.mysql.replication.AckExpiry;
import org.haarbiter.agent.engine.mysql.replication.ExternalChannel;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.replication.UnmanagedChannels;
import org.haarbiter.agent.engine.mysql.workarounds.BlockedWriteResolver;
import org.haarbiter.agent.engine.mysql.workarounds.ReaderEvictor;
import org.haarbiter.agent.engine.mysql.workarounds.SemiSyncDriftDetector;
import org.haarbiter.agent.engine.mysql.workarounds.ShutdownGuard;
import org.haarbiter.agent.engine.mysql.workarounds.StallResolver;
import org.haarbiter.agent.engine.probe.ShutdownStage;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The common part of the MySQL and MariaDB engines. It wires the components that probe, fence, check and rebuild the
 * server, and implements the commands whose steps are the same on both.
 */
public abstract class SqlEngine implements Engine, ConfigChecker.EngineChecks, SqlHousekeeper.Tasks {

    private static final Logger LOG = LoggerFactory.getLogger(SqlEngine.class);

    /** How long the external channel may delay a fence: long enough to send the statement that stops it. */
    private static final Duration CHANNEL_STOP_SEND_TIMEOUT = Duration.ofMillis(2);

    private static final Duration CHANNEL_STOP_WAIT = Duration.ofMillis(100);
    private static final Duration DISABLE_EVENTS_TIMEOUT = Duration.ofSeconds(30);

    protected final SqlComponents parts;
    protected final LocalServer local;
    protected final CommandRunner commands;
    private final FenceRunner fences;
    protected final RebuildCoordinator rebuilds;
    protected final StallResolver stallResolver;
    protected final SqlObserver observer;
    private final RelayLogFlusher relayLog;
    protected final RunningEvents runningEvents;
    private final ExternalChannel externalChannel;

    private final SqlProbe serverProbe;
    private final BlockedWriteResolver writeResolver;
    private final UnmanagedChannels unmanagedChannels;

    private final SourceChecker sourceChecker;
    protected final SqlHousekeeper housekeeper;
    private final OriginalsRecorder originals;
    private final SqlPreparer preparer;
    private final ServerStarter starter;
    private final ShutdownGuard shutdownGuard;
    private final AckExpiry ackExpiry;

    /** The server process that was drained and not promoted since; empty for none. */
    private volatile String drainedInstance = "";

    // The parts only store the engine. They first call it in a probe or a command.
    @SuppressWarnings("this-escape")
    protected SqlEngine(MysqlSettings settings, SqlDialect dialect, UnmanagedChannels.Dialect channelDialect) {
        this.serverProbe = new SqlProbe(settings, dialect, this::statusReader, new ProbeListener());
        this.local = serverProbe.localServer();
        this.commands = new CommandRunner(local);
        this.fences = new FenceRunner(local, commands);
        this.writeResolver = new BlockedWriteResolver(settings, dialect.sessionsSql());
        ReaderEvictor evictor = new ReaderEvictor(local, commands, fences, writeResolver);
        SemiSyncDriftDetector driftDetector = new SemiSyncDriftDetector();
        this.stallResolver = new StallResolver(local, writeResolver, driftDetector);
        this.unmanagedChannels = new UnmanagedChannels(channelDialect, settings);
        this.externalChannel = new ExternalChannel(dialect, channelDialect, settings);
        this.rebuilds = new RebuildCoordinator(local, commands, unmanagedChannels);
        this.sourceChecker = new SourceChecker(local);
        SecondaryDiskMonitor diskMonitor = new SecondaryDiskMonitor(
                settings.dataDirectory(), settings.timeouts().diskTimeoutMillis(), local::isAdopted);
        ConfigChecker configChecker = new ConfigChecker(local, this, diskMonitor);
        this.relayLog =
                new RelayLogFlusher(settings.dataDirectory(), settings.rebuild().stateDirectory(), local::isAdopted);
        this.observer = new SqlObserver(
                local,
                this::statusReader,
                commands,
                rebuilds,
                stallResolver,
                configChecker,
                sourceChecker,
                unmanagedChannels,
                externalChannel,
                relayLog,
                diskMonitor);
        this.housekeeper = new SqlHousekeeper(
                local,
                this,
                List.of(fences.firstConnection(), fences.secondConnection(), commands.connection()),
                configChecker,
                unmanagedChannels,
                rebuilds);
        this.runningEvents = new RunningEvents(local);
        this.originals = new OriginalsRecorder(local);
        this.preparer = new SqlPreparer(local, originals, housekeeper::recheck, this::onShutdown);
        this.starter = new ServerStarter(local);
        this.shutdownGuard = new ShutdownGuard(local, this::waitingCommits);
        this.ackExpiry = new AckExpiry(settings, this::acksVariable);
        WriteDrainer drainer = new WriteDrainer(commands, fences, observer, rebuilds);
        this.parts = new SqlComponents(
                local,
                commands,
                fences,
                drainer,
                evictor,
                observer,
                housekeeper,
                rebuilds,
                stallResolver,
                driftDetector,
                externalChannel,
                relayLog,
                runningEvents,
                starter);
        housekeeper.start();
    }

    /** Connects the probe to the components that are created after it. */
    private final class ProbeListener implements SqlProbe.Listener {
        @Override
        public void onNewProcess() {
            observer.reset();
        }

        @Override
        public Observation onResponse(ProbeResult probe, MysqlConnection session, Deadline deadline) {
            Observation observation = observer.observeRunning(probe, session, deadline);
            if (observation.fullResponse()) {
                ackExpiry.update(Objects.requireNonNull(local.monitor().server()), areAcksEnabled(), deadline);
            }
            return observation;
        }

        @Override
        public ShutdownStage checkShutdown(ServerProcess server) {
            return shutdownGuard.check(server, observer.syncReplicaPorts(), serverProbe.notListeningNanos());
        }

        @Override
        public long sourceLastSeenMillis() {
            return observer.sourceLastSeenMillis();
        }

        @Override
        public boolean isStallExpected() {
            return commands.isStallExpected();
        }
    }

    /** Always the same instance. It is first needed by a probe or a command, so the subclass can create it. */
    protected abstract StatusReader statusReader();

    /** Always the same instance. It is first needed by a probe, so the subclass can create it. */
    protected abstract ShutdownGuard.WaitingCommits waitingCommits();

    /** The name of the setting that decides whether a replica's next connection sends acks. */
    protected abstract String acksVariable();

    private String setAcksSql(boolean enabled) {
        return "SET GLOBAL " + acksVariable() + "=" + (enabled ? 1 : 0);
    }

    /** Implements {@link #drain}, except for the external channel. */
    protected abstract @Nullable Observation drainWrites(ServerProcess server, Deadline deadline)
            throws EngineException;

    /**
     * The transactions in the binary logs that the primary is missing; null if there are none.
     *
     * @param probe the server's state, just probed
     * @param status the server's replication state, just probed
     */
    protected abstract ErrantTransactionExporter.@Nullable Selection errantTransactions(
            String primaryPosition, ProbeResult probe, ReplicaStatus status, Deadline deadline) throws EngineException;

    /**
     * Does the work of {@link #rebuild}, one call at a time. Writes the marker before it destroys anything, and removes
     * the marker last.
     */
    protected abstract void replaceData(
            HostPort donor, RebuildOptions options, ProgressListener progress, Deadline deadline)
            throws EngineException;

    /** Implements {@link #promote}, which has already recorded that the server may be writable. */
    protected abstract void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException;

    /** Implements {@link #fence}, except for the external channel. */
    protected abstract void fenceClients(GracePeriod gracePeriod) throws EngineException;

    /** Implements {@link #seal}, except for the external channel. */
    protected abstract @Nullable Observation sealGroupChannel(Duration timeout) throws EngineException;

    /** Implements {@link #follow} on a server without the external channel. */
    protected abstract void replicateFrom(FollowRequest request, Duration timeout) throws EngineException;

    /** Implements {@link #finishPromotion}, except for the external channel. */
    protected abstract void removeOldSource(Duration timeout) throws EngineException;

    /**
     * True if the fence keeps all clients away, and a kill of their remaining sessions would complete unacknowledged
     * commits.
     */
    protected boolean locksClientsOut() {
        return false;
    }

    /** True if a receiver's first connection uses the ack setting from the time at which the receiver started. */
    protected boolean readsAckSettingBeforeConnecting() {
        return false;
    }

    /** Closes the resources of the specific engine. */
    protected void onClose() {}

    /** Explains why a rebuild must wait for received transactions, with the remedy if the applier is stopped. */
    protected static String unappliedMessage(ReplicaStatus status, String resetSql) {
        return status.applierRunning()
                ? " are received but not yet applied: retry later"
                : " are received, but the applier thread is stopped: fix and start it, or discard them permanently with "
                        + resetSql + "; then repeat the rebuild";
    }

    @Override
    public final EngineCapabilities capabilities() {
        return local.dialect().capabilities();
    }

    protected final MysqlSettings settings() {
        return local.settings();
    }

    @Override
    public final Path dataDirectory() {
        return settings().dataDirectory();
    }

    @Override
    public final List<ResourceUsage> measureUsage() throws EngineException {
        return observer.measureUsage();
    }

    @Override
    public final void markPrimary(long epoch) {
        statusReader().cancelledCommits().markPrimary(epoch);
    }

    @Override
    public final void markLeaderContact(Duration validity) {
        stallResolver.markLeaderContact(validity);
    }

    @Override
    public final void setAckExpiry(Duration timeout) {
        ackExpiry.setTimeout(timeout);
    }

    @Override
    public final boolean limitAcksToConnection(Duration timeout) throws EngineException {
        // A command may have turned them on since the last status.
        if (!areAcksEnabled() && !observer.areAcksRequested()) {
            return true;
        }
        FullProbe result = fences.queryOrNull(
                "limiting the acks",
                local.process(),
                observer.fullProbe().after(setAcksSql(false)),
                Deadline.after(timeout));
        if (result == null) {
            throw new EngineException("the server has not completed " + setAcksSql(false));
        }
        return observer.updateReplication(result).receiver() != ReplicaStatus.ReceiverState.CONNECTING
                || !readsAckSettingBeforeConnecting();
    }

    private boolean areAcksEnabled() {
        ReplicaStatus status = observer.lastReplication();
        return status != null && status.semiSync().replicaEnabled();
    }

    @Override
    public final void markAdopted() {
        local.markAdopted();
    }

    @Override
    public void markReleased() {
        local.markReleased();
    }

    @Override
    public final SqlPreparer preparer() {
        return preparer;
    }

    @Override
    public final @Nullable ManagedAccounts managedAccounts() {
        return settings().replicationAccount().isManaged() ? new SqlManagedAccounts(local, observer) : null;
    }

    @Override
    public final boolean needsServerCertificate() {
        return local.settings().replicationTls().mode() == ReplicationTls.Mode.AUTOMATIC
                || preparer.certificateFiles().isInstalled();
    }

    @Override
    public final void maintainCertificate(boolean serverResponds) {
        preparer.certificateFiles().maintain(serverResponds);
    }

    @Override
    public void storeState() {
        originals.flush();
    }

    @Override
    public void finishInterruptedChanges() {
        preparer.finishEventCleanup();
    }

    /** Call before a command that may be the first after an adoption. A fence and a seal must not wait for this. */
    protected final void recordOriginals() {
        if (originals.beforeChange()) {
            housekeeper.wakeUp();
        }
    }

    @Override
    public final void onKill(Consumer<KillRequest> killListener) {
        local.exitHandler().onKill(killListener);
    }

    @Override
    public final void onExit(ExitListener exitListener) {
        local.exitHandler().onExit(exitListener);
    }

    @Override
    public final Observation observe(Duration timeout) {
        Observation observation = serverProbe.afterRejectedLogin(
                local.monitor().observe(Deadline.after(timeout).nanos()));
        housekeeper.setResponsive(observation.state().acceptsCommands() && serverProbe.isVersionSupported());
        rebuilds.detectLogReset(observation);
        observation = afterProbe(observation);
        // A shutdown changes that record without a response, and so does the first probe after it.
        return rebuilds.withRebuildProblem(
                observation.withCancelled(statusReader().cancelledCommits().recorded()));
    }

    /** Called on the probe thread after every probe, even if the server is down. Returns what to report. */
    protected abstract Observation afterProbe(Observation observation);

    private void onShutdown(String instance) {
        // The stop command may have ended with SIGKILL, but a drain leaves no commit for a crash recovery to remove.
        if (instance.equals(drainedInstance)) {
            onDrainedShutdown(instance);
        }
    }

    /** Called when an adoption or a release has shut this former primary down after a switchover. Must not block. */
    protected void onDrainedShutdown(String instance) {}

    @Override
    public final @Nullable ConnectivityFailure checkConnectivity(HostPort server, Duration timeout) {
        return sourceChecker.checkConnectivity(server, timeout);
    }

    @Override
    public final void promote(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        if (!local.shutdownLock().tryLock()) {
            throw new EngineException(
                    "enabling writes: the server is being restarted, or its accounts are being changed");
        }
        try {
            serverProbe.requireSupportedVersion("enabling writes");
            rebuilds.requireCompleteData("enabling writes");
            recordOriginals();
            local.monitor().writability().beginEnablingWrites();
            try {
                drainedInstance = "";
                observer.beforePromotion(request.requiredAcks());
                enableWrites(request, leaseValid, timeout);
                stallResolver.onPromoted();
                stallResolver.onRequiredAcksSet();
                housekeeper.scheduleChannelRestart();
            } finally {
                // Even a call that times out may enable writes. The channel starts only on a writable server.
                externalChannel.resume();
                local.monitor().writability().endEnablingWrites();
            }
        } finally {
            local.shutdownLock().unlock();
        }
    }

    @Override
    public final void finishPromotion(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        originals.onChannelRemoved();
        removeOldSource(timeout);
        if (externalChannel.isConfigured()) {
            // The channel starts once the old source is known to be gone.
            observer.queryReplication("starting the external channel", deadline);
            housekeeper.wakeUp();
        }
    }

    @Override
    public final void reconcileExternalChannel(ServerProcess server, Deadline deadline) throws MysqlException {
        if (local.isAdopted()) {
            externalChannel.reconcile(server, observer.hasSource(), deadline);
        } else {
            // A released replica may be the primary when its group is adopted again, which needs no promotion.
            externalChannel.resume();
        }
    }

    @Override
    public final void fence(Duration timeout, GracePeriod gracePeriod) throws EngineException {
        // First, while the replicas can still acknowledge the applier's last commits.
        boolean stopped = trySuspendExternalChannel(CHANNEL_STOP_SEND_TIMEOUT);
        fenceClients(gracePeriod);
        if (!stopped && !trySuspendExternalChannel(CHANNEL_STOP_WAIT)) {
            LOG.warn("clients are fenced, but the external channel has not stopped yet");
            housekeeper.wakeUp();
        }
    }

    private boolean trySuspendExternalChannel(Duration timeout) {
        ServerProcess server = local.monitor().server();
        try {
            if (server != null && server.exitReason() == null) {
                externalChannel.suspend(server, Deadline.after(timeout));
            }
            return true;
        } catch (MysqlException e) {
            LOG.debug("stopping the external channel", e);
            return false;
        }
    }

    @Override
    public final @Nullable Observation seal(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        if (serverProbe.isVersionSupported()) {
            prepareRelayLog(local.process(), deadline);
        }
        // First, because it resolves commits that wait for an ack, which also keep the external channel from stopping.
        Observation sealed = sealGroupChannel(timeout);
        if (serverProbe.isVersionSupported() && !flushUnapplied(sealed, deadline)) {
            relayLog.distrust(deadline);
            sealed = null;
        }
        // A position that was read while the channel existed is not final.
        return removeExternalChannel(deadline) || !serverProbe.isVersionSupported() ? null : sealed;
    }

    /**
     * The leader may make a sealed position the group's minimum, so it must survive a power loss. What is applied
     * already does.
     *
     * @return false if neither a flush nor the applier can achieve that. The seal must still succeed, because a rebuild
     *     needs it
     */
    private boolean flushUnapplied(@Nullable Observation sealed, Deadline deadline) throws EngineException {
        ReplicationProtocol protocol = capabilities().protocol();
        boolean applied;
        if (sealed != null) {
            applied = protocol.parse(sealed.applied()).covers(protocol.parse(sealed.received()));
        } else {
            FullProbe result = commands.run("reading the sealed position", observer.fullProbe(), deadline);
            applied = statusReader()
                    .onProbe(result.probe())
                    .applied()
                    .covers(observer.updateReplication(result).received());
        }
        try {
            if (!applied) {
                relayLog.flush(deadline);
            }
            return true;
        } catch (EngineException e) {
            if (observer.queryReplication(e.getMessage() + "; checking the applier", deadline)
                    .isApplying()) {
                throw e;
            }
            LOG.warn("the seal proves nothing: {}", e.getMessage());
            return false;
        }
    }

    /** Call before a statement that reads the relay log or starts replication. */
    private void prepareRelayLog(ServerProcess server, Deadline deadline) throws EngineException {
        if (!relayLog.isAttachedTo(server.instance())) {
            // No probe has read the status of this process, as at the connection limit.
            relayLog.onSettings(
                    server.instance(), commands.run("locating the relay log", SqlQueries.RELAY_LOG_SETTINGS, deadline));
        }
        relayLog.beforeReplication(deadline);
    }

    @Override
    public final void follow(FollowRequest request, Duration timeout) throws EngineException {
        serverProbe.requireSupportedVersion("replicating from " + request.source());
        recordOriginals();
        Deadline deadline = Deadline.after(timeout);
        if (request.sendsAcks()) {
            removeAckLimit(deadline);
        }
        observer.onAcksRequested(request.sendsAcks());
        if (!request.sendsAcks()) {
            endAcksIfBlocked(deadline);
        }
        prepareRelayLog(local.process(), deadline);
        removeExternalChannel(deadline);
        if (!local.shutdownLock().tryLock()) {
            throw new EngineException("replicating from " + request.source()
                    + ": the server is being restarted, or its accounts are being changed");
        }
        try {
            replicateFrom(request, deadline.remaining());
        } finally {
            local.shutdownLock().unlock();
        }
    }

    /** Undoes {@link #limitAcksToConnection}. If the connection has lasted, the receiver then needs no restart. */
    private void removeAckLimit(Deadline deadline) throws EngineException {
        ReplicaStatus status = observer.lastReplication();
        if (status != null
                && status.isReceiverStarted()
                && status.semiSync().replicaActive()
                && !status.semiSync().replicaEnabled()) {
            commands.run("turning acks on", setAcksSql(true), deadline);
        }
    }

    /**
     * A receiver that waits for disk space cannot be stopped, and the leader counts it while the primary has its
     * connection. The setting keeps it from acknowledging again when it resumes.
     */
    private void endAcksIfBlocked(Deadline deadline) throws EngineException {
        Observation last = local.monitor().last();
        ReplicaStatus status = observer.lastReplication();
        HostPort source = status == null || !status.maySendAcks() ? null : status.source();
        ServerProcess server = local.process();
        if (last != null
                && last.state() == ServerState.BLOCKED
                && source != null
                && fences.attempt("turning acks off", false, server, setAcksSql(false), deadline.half())) {
            local.resetOutgoing(source.port(), server);
        }
    }

    private boolean removeExternalChannel(Deadline deadline) throws EngineException {
        try {
            return externalChannel.isConfigured() && externalChannel.remove(local.process(), deadline);
        } catch (MysqlException e) {
            throw commands.failure("removing the external channel", e);
        }
    }

    @Override
    public final @Nullable Observation drain(Duration timeout) throws EngineException {
        rebuilds.requireCompleteData("draining writes");
        recordOriginals();
        Deadline deadline = Deadline.after(timeout);
        boolean drained = false;
        try {
            // First, so that the position is final and clients do not wait for the stop.
            ServerProcess server = local.process();
            externalChannel.suspend(server, deadline);
            // A failed drain enables writes again.
            local.monitor().writability().beginEnablingWrites();
            try {
                Observation observation = drainWrites(server, deadline);
                drainedInstance = server.instance();
                drained = true;
                return observation;
            } finally {
                local.monitor().writability().endEnablingWrites();
            }
        } catch (MysqlException e) {
            throw commands.failure("stopping the external channel for a switchover", e);
        } finally {
            if (!drained) {
                externalChannel.resume();
            }
        }
    }

    @Override
    public final int disconnectClients(Duration timeout) throws EngineException {
        if (locksClientsOut()) {
            return 0;
        }
        try {
            return writeResolver.disconnectApplications(
                    commands.connection(), local.process(), Deadline.after(timeout));
        } catch (MysqlException e) {
            throw commands.failure("disconnecting the clients of a former primary", e);
        }
    }

    @Override
    public final void kill() throws EngineException {
        local.kill(local.process(), new KillRequest.Drill());
    }

    @Override
    public final @Nullable ErrantTransactions exportErrantTransactions(
            String primaryPosition, Path directory, Duration timeout) throws EngineException {
        String operation = "exporting the errant transactions";
        Deadline deadline = Deadline.after(timeout);
        rebuilds.requireDataAllowingLogReset(operation);
        record ExportState(FullProbe server, SqlQueries.BinaryLogs logs) {}
        ExportState state =
                commands.run(operation, observer.fullProbe().and(SqlQueries.BINARY_LOGS, ExportState::new), deadline);
        ProbeResult probe = statusReader().onProbe(state.server().probe());
        ReplicaStatus status = observer.updateReplication(state.server());
        if (probe.writable()) {
            throw new EngineException(operation + ": the server is writable (must be fenced)");
        }
        List<Path> logs = state.logs().paths(dataDirectory());
        if (rebuilds.marker().isLogReset()) {
            return runExport(
                    logs, deadline, () -> rebuilds.exportResetLogs(probe.serverId(), logs, directory, deadline));
        }
        if (status.receiver() != ReplicaStatus.ReceiverState.STOPPED) {
            throw new EngineException(
                    operation + ": the server still replicates from " + status.source() + " (must be sealed)");
        }
        ErrantTransactionExporter.Selection selection = errantTransactions(primaryPosition, probe, status, deadline);
        return selection == null
                ? null
                : runExport(
                        logs,
                        deadline,
                        () -> rebuilds.exporter(selection).export(probe.serverId(), logs, directory, deadline));
    }

    /** An export of errant transactions. */
    protected interface Export {
        @Nullable
        ErrantTransactions run() throws EngineException;
    }

    /** Runs an export from these logs of the fenced server, which may have to log in as a replica. */
    protected @Nullable ErrantTransactions runExport(List<Path> logs, Deadline deadline, Export export)
            throws EngineException {
        return export.run();
    }

    @Override
    public final void rebuild(HostPort donor, ProgressListener progress, Duration timeout) throws EngineException {
        rebuild(donor, RebuildOptions.MANUAL, progress, timeout);
    }

    @Override
    public final void rebuild(HostPort donor, RebuildOptions options, ProgressListener progress, Duration timeout)
            throws EngineException {
        originals.onChannelRemoved();
        rebuilds.rebuild(deadline -> replaceData(donor, options, progress, deadline), donor, timeout);
        try {
            preparer.disableCopiedEvents(DISABLE_EVENTS_TIMEOUT);
        } catch (EngineException e) {
            // Another copy would not help. The fence keeps the events from running, and a release disables them.
            LOG.warn("{}", e.getMessage());
        }
    }

    @Override
    public final void close() {
        housekeeper.requestStop();
        onClose();
        starter.close();
        stallResolver.close();
        local.exitHandler().close();
        housekeeper.wakeUp();
        ackExpiry.close();
        observer.close();
        relayLog.close();
        commands.close();
        housekeeper.disconnect();
        fences.close();
        unmanagedChannels.close();
        externalChannel.close();
        serverProbe.disconnect();
        local.connectionReset().close();
        housekeeper.awaitStop();
    }
}
