package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.agent.engine.mysql.SqlEngine;
import org.haarbiter.agent.engine.mysql.StatusReader;
import org.haarbiter.agent.engine.mysql.checks.CheckRunner;
import org.haarbiter.agent.engine.mysql.checks.EventScheduler;
import org.haarbiter.agent.engine.mysql.checks.MariadbEligibilityChecks;
import org.haarbiter.agent.engine.mysql.checks.MysqlEligibilityChecks;
import org.haarbiter.agent.engine.mysql.checks.PrivilegedSessions;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbQueries.Positions;
import org.haarbiter.agent.engine.mysql.prepare.UnloggedGtids;
import org.haarbiter.agent.engine.mysql.rebuild.BackupServer;
import org.haarbiter.agent.engine.mysql.rebuild.ErrantTransactionExporter;
import org.haarbiter.agent.engine.mysql.rebuild.ExternalTools;
import org.haarbiter.agent.engine.mysql.rebuild.MariadbBackupRestore;
import org.haarbiter.agent.engine.mysql.rebuild.MariadbErrantTransactions;
import org.haarbiter.agent.engine.mysql.replication.MariadbChannels;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.workarounds.ShutdownGuard;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.time.Deadline;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/** The engine for MariaDB 10.11 to 11.8, with GTIDs. The server must be configured to start read-only. */
public final class MariadbEngine extends SqlEngine {

    private final MariadbStatusReader statusReader;
    private final MariadbWaitingCommits waitingCommits;
    private final MariadbFence fence;
    private final MariadbPromoter promoter;
    private final MariadbReplica replica;
    private final ServerIdReplacer serverIds;
    private final PrivilegedSessions privilegedSessions;

    private final @Nullable TlsContext tls;
    private final @Nullable BackupServer backupServer;

    /**
     * Starts monitoring, and serves backups if a backup port is configured. The server need not be running yet.
     *
     * @throws org.haarbiter.common.settings.SettingsException if the TLS files are unusable
     */
    public MariadbEngine(MysqlSettings settings) {
        super(settings, SqlDialect.MARIADB, new MariadbChannels());
        this.waitingCommits = new MariadbWaitingCommits(parts);
        this.serverIds = new ServerIdReplacer(
                settings.rebuild().stateDirectory(), settings.agent().user());
        this.privilegedSessions = new PrivilegedSessions(settings);
        PrivilegedWriteGuard privilegedWrites = new PrivilegedWriteGuard(commands, settings, privilegedSessions);
        MariadbScheduler scheduler = new MariadbScheduler(runningEvents);
        MariadbRelayLogRecovery relayRecovery = new MariadbRelayLogRecovery();
        UnloggedGtids unloggedGtids = preparer().unloggedGtids();
        TlsSettings tlsSettings = settings.rebuild().tls();
        this.tls = tlsSettings == null ? null : TlsContext.load(tlsSettings);
        this.backupServer =
                settings.rebuild().backupPort() > 0 ? new BackupServer(rebuilds, unloggedGtids, settings, tls) : null;
        this.statusReader = new MariadbStatusReader(
                parts, waitingCommits, scheduler, relayRecovery, serverIds, unloggedGtids, backupServer);
        this.fence = new MariadbFence(parts, waitingCommits, scheduler, privilegedWrites);
        MariadbReceiver receiver = new MariadbReceiver(parts, fence);
        MariadbApplier applier =
                new MariadbApplier(parts, statusReader, waitingCommits, receiver, relayRecovery, unloggedGtids);
        this.promoter = new MariadbPromoter(
                parts, statusReader, waitingCommits, receiver, applier, serverIds, privilegedWrites);
        this.replica =
                new MariadbReplica(parts, statusReader, waitingCommits, receiver, applier, serverIds, privilegedWrites);
    }

    @Override
    protected StatusReader statusReader() {
        return statusReader;
    }

    @Override
    public List<ConnectionLimits> connectionLimits() {
        return backupServer == null ? List.of() : List.of(backupServer.limits());
    }

    @Override
    protected boolean readsAckSettingBeforeConnecting() {
        return true;
    }

    @Override
    protected void onClose() {
        if (backupServer != null) {
            backupServer.close();
        }
    }

    @Override
    public void refreshMetadata(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        statusReader.refreshMetadata(connection, server, deadline);
    }

    @Override
    protected ShutdownGuard.WaitingCommits waitingCommits() {
        return waitingCommits;
    }

    @Override
    protected Observation afterProbe(Observation observation) {
        if (observation.writable()
                && local.isAdopted()
                && serverIds.onWriter(observation.instance(), observation.serverId())) {
            housekeeper.wakeUp();
        }
        return waitingCommits.afterProbe(observation);
    }

    @Override
    protected void onDrainedShutdown(String instance) {
        serverIds.onWritesKept(instance);
        housekeeper.wakeUp();
    }

    @Override
    public void markReleased() {
        super.markReleased();
        serverIds.onReleased();
        housekeeper.wakeUp();
    }

    @Override
    public void storeState() {
        super.storeState();
        waitingCommits.unackedCommits().store();
        serverIds.store();
    }

    @Override
    public void checkDynamicSettings(CheckRunner checks) throws MysqlException {
        MariadbEligibilityChecks.checkDynamicSettings(checks, observer.hasSource());
        EventScheduler.check(checks, runningEvents);
        checks.runAdvisory("privileged sessions", privilegedSessions::check);
        fence.checkScheduler(checks);
        ReplicaStatus status = observer.lastReplication();
        if (local.isAdopted()
                && status != null
                && status.source() != null
                && status.applierErrno() == LocalGtidSkipper.OUT_OF_ORDER) {
            checks.runAdvisory(
                    "own transactions",
                    (session, deadline, found) ->
                            LocalGtidSkipper.skip(settings().dataDirectory(), rebuilds, session));
        }
    }

    @Override
    public void checkStaticSettings(CheckRunner checks) throws MysqlException {
        checks.runBlocking(
                "privileges for the agent",
                (session, deadline, found) -> fence.setControlsScheduler(MariadbEligibilityChecks.checkPrivileges(
                        session, settings().agent().user(), deadline, found)));
        MysqlEligibilityChecks.checkStartOptions(checks, "slave_skip_errors", SqlDialect.MARIADB);
        ExternalTools.check(checks, settings().rebuild(), SqlDialect.MARIADB);
    }

    // Commands.

    @Override
    protected String acksVariable() {
        return "rpl_semi_sync_slave_enabled";
    }

    @Override
    protected void fenceClients(GracePeriod gracePeriod) throws EngineException {
        fence.fence(gracePeriod);
    }

    @Override
    public void completeWaitingCommits(Duration timeout) throws EngineException {
        waitingCommits.completeIfOffline(timeout);
    }

    @Override
    protected boolean locksClientsOut() {
        return waitingCommits.isOffline();
    }

    @Override
    protected @Nullable Observation drainWrites(ServerProcess server, Deadline deadline) throws EngineException {
        return fence.drain(server, deadline);
    }

    @Override
    protected @Nullable Observation sealGroupChannel(Duration timeout) throws EngineException {
        return replica.seal(timeout);
    }

    @Override
    protected void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        promoter.enableWrites(request, leaseValid, timeout);
    }

    @Override
    public void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException {
        MariadbWaitingCommits.requireAtMostOne(requiredAcks);
        Deadline deadline = Deadline.after(timeout);
        String operation = "setting required acks to " + requiredAcks;
        recordOriginals();
        observer.verifyRequiredAcks(operation, expectedAcks, deadline);
        waitingCommits.setRequiredAcks(operation, requiredAcks, deadline);
        stallResolver.onRequiredAcksSet();
    }

    @Override
    public void releaseCommits(String replicated, Duration timeout) throws EngineException {
        waitingCommits.release(replicated, timeout);
    }

    @Override
    protected void removeOldSource(Duration timeout) throws EngineException {
        promoter.removeOldSource(timeout);
    }

    @Override
    protected void replicateFrom(FollowRequest request, Duration timeout) throws EngineException {
        replica.follow(request, Deadline.after(timeout));
    }

    // Errant transactions and rebuilds.

    @Override
    protected ErrantTransactionExporter.@Nullable Selection errantTransactions(
            String primaryPosition, ProbeResult probe, ReplicaStatus status, Deadline deadline) throws EngineException {
        String operation = "exporting the errant transactions";
        MariadbGtidSet primary = parse(primaryPosition);
        if (!probe.applied().covers(status.received()) && !primary.covers(status.received())) {
            throw new EngineException(operation + ": " + status.received().minus(probe.applied())
                    + unappliedMessage(status, "STOP SLAVE; RESET SLAVE, and a restart of this agent"));
        }
        Positions positions = commands.run(operation, MariadbQueries.POSITIONS, deadline);
        MariadbErrantTransactions errant =
                new MariadbErrantTransactions(primary, parse(positions.logged()), parse(positions.replicated()));
        if (errant.isEmpty()) {
            return null;
        }
        // A rebuild is about to discard them.
        serverIds.onWriter(local.process().instance(), probe.serverId());
        serverIds.store();
        return errant;
    }

    @Override
    protected void replaceData(HostPort donor, RebuildOptions options, ProgressListener progress, Deadline deadline)
            throws EngineException {
        new MariadbBackupRestore(rebuilds, preparer().unloggedGtids(), donor, options, tls, progress, deadline).run();
    }
}
