package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.ALLOW_READS;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.GO_OFFLINE;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.READ_ONLY;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.RESET_REPLICA;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_REPLICA;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.isNotReplicaError;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.LogTruncator;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.agent.engine.mysql.SqlEngine;
import org.haarbiter.agent.engine.mysql.SqlQueries;
import org.haarbiter.agent.engine.mysql.StatusReader;
import org.haarbiter.agent.engine.mysql.checks.CheckRunner;
import org.haarbiter.agent.engine.mysql.checks.EventScheduler;
import org.haarbiter.agent.engine.mysql.checks.MysqlEligibilityChecks;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.rebuild.ErrantInspector;
import org.haarbiter.agent.engine.mysql.rebuild.ErrantTransactionExporter;
import org.haarbiter.agent.engine.mysql.rebuild.ExternalTools;
import org.haarbiter.agent.engine.mysql.rebuild.MysqlClone;
import org.haarbiter.agent.engine.mysql.rebuild.MysqlErrantTransactions;
import org.haarbiter.agent.engine.mysql.replication.MysqlChannels;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.replication.UnmanagedChannels;
import org.haarbiter.agent.engine.mysql.truncation.BinlogTruncator;
import org.haarbiter.agent.engine.mysql.workarounds.ShutdownGuard;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.report.ErrantInspection;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The engine for MySQL 8.0.27 and newer, with GTIDs. The server must be configured to start fenced. */
public final class MysqlEngine extends SqlEngine {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlEngine.class);

    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(2);

    private static final int OFFLINE_MODE = 3032;

    private final MysqlStatusReader statusReader;
    private final MysqlWaitingCommits waitingCommits;
    private final MysqlFence fence;
    private final MysqlApplier applier;
    private final MysqlPromoter promoter;
    private final MysqlReplica replica;
    private final BinlogTruncator truncator;
    private final MysqlGtidRecorder gtidRecorder;
    private final ErrantInspector errantInspector;

    /** Starts monitoring. The server need not be running yet. */
    public MysqlEngine(MysqlSettings settings) {
        super(settings, SqlDialect.MYSQL, new MysqlChannels());
        MysqlRelayLogRepair relayLogRepair = new MysqlRelayLogRepair(parts);
        this.statusReader = new MysqlStatusReader(parts, relayLogRepair);
        this.waitingCommits = new MysqlWaitingCommits(parts, statusReader);
        this.fence = new MysqlFence(parts);
        this.gtidRecorder = new MysqlGtidRecorder(parts);
        this.errantInspector =
                new ErrantInspector(rebuilds, SqlQueries.BINARY_LOGS.map(logs -> logs.paths(settings.dataDirectory())));
        this.applier = new MysqlApplier(parts, waitingCommits);
        this.promoter = new MysqlPromoter(parts, statusReader, waitingCommits, applier);
        this.replica = new MysqlReplica(
                parts, statusReader, waitingCommits, new MysqlReceiver(parts), applier, relayLogRepair);
        this.truncator = new BinlogTruncator(
                settings.dataDirectory(), settings.rebuild().stateDirectory(), rebuilds.marker(), sql -> {
                    Deadline deadline = Deadline.after(QUERY_TIMEOUT);
                    try (MysqlConnection session = local.openSession(deadline)) {
                        return session.run(sql, deadline).get(0);
                    }
                });
    }

    @Override
    protected StatusReader statusReader() {
        return statusReader;
    }

    @Override
    public LogTruncator logTruncator() {
        return truncator;
    }

    @Override
    public void refreshMetadata(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        statusReader.refreshMetadata(connection, server, deadline);
    }

    /**
     * Logs in with the replication account, so that the server caches its password hash. The cache is cleared by a
     * restart and by any account change, which can arrive through replication at any time. An uncached login costs
     * 10,000 hash rounds (measured: 28 ms instead of 2 ms). After a promotion, the first write waits for a replica to
     * log in with that account.
     */
    @Override
    public void warmLoginCache(Deadline deadline) {
        if (!settings().replicationAccount().hasPassword()) {
            return;
        }
        String user = settings().replication().user();
        try (MysqlConnection session = MysqlConnection.connect(
                settings().socket(), user, settings().replication().password())) {
            session.login(deadline);
        } catch (MysqlException | IOException e) {
            if (!(e instanceof MysqlException cause && cause.code() == OFFLINE_MODE)) {
                LOG.info(
                        "{} cannot log in to this server ({}): the first replica may take longer to connect",
                        user,
                        ErrorText.of(e));
            }
        }
    }

    @Override
    public void checkDynamicSettings(CheckRunner checks) throws MysqlException {
        checks.runBlocking("semi-sync plugins", (session, deadline, found) -> {
            statusReader.plugins().check(found);
            statusReader.plugins().checkUpgrade(session.serverVersion(), found);
        });
        MysqlEligibilityChecks.checkDynamicSettings(
                checks,
                settings().agent().user(),
                observer.hasSource(),
                !runningEvents.isManaged() || runningEvents.schedulerRuns());
        EventScheduler.check(checks, runningEvents);
    }

    @Override
    public void checkStaticSettings(CheckRunner checks) throws MysqlException {
        MysqlEligibilityChecks.checkStaticSettings(checks, settings().agent().user());
        ExternalTools.check(checks, settings().rebuild(), SqlDialect.MYSQL);
    }

    @Override
    protected Observation afterProbe(Observation observation) {
        waitingCommits.afterProbe(observation);
        ErrantInspection inspection = errantInspector.result();
        return inspection.equals(observation.checks().errant())
                ? observation
                : observation.withChecks(observation.checks().withErrant(inspection));
    }

    @Override
    protected void onClose() {
        errantInspector.close();
    }

    @Override
    protected ShutdownGuard.WaitingCommits waitingCommits() {
        return waitingCommits;
    }

    // Commands.

    @Override
    protected String acksVariable() {
        return statusReader.plugins().translate("rpl_semi_sync_replica_enabled");
    }

    @Override
    protected void fenceClients(GracePeriod gracePeriod) throws EngineException {
        fence.fence(gracePeriod);
    }

    @Override
    protected @Nullable Observation drainWrites(ServerProcess server, Deadline deadline) throws EngineException {
        return fence.drain(server, deadline);
    }

    @Override
    protected @Nullable Observation sealGroupChannel(Duration timeout) throws EngineException {
        truncator.verify();
        return replica.seal(timeout);
    }

    @Override
    protected void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        truncator.verify();
        promoter.enableWrites(request, leaseValid, timeout);
    }

    @Override
    public void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "setting required acks to " + requiredAcks;
        recordOriginals();
        observer.verifyRequiredAcks(operation, expectedAcks, deadline);
        waitingCommits.setRequiredAcks(operation, requiredAcks, deadline);
        stallResolver.onRequiredAcksSet();
    }

    @Override
    public void releaseCommits(String replicated, Duration timeout) throws EngineException {
        waitingCommits.release(timeout);
    }

    @Override
    protected void removeOldSource(Duration timeout) throws EngineException {
        promoter.removeOldSource(timeout);
    }

    @Override
    protected void replicateFrom(FollowRequest request, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        truncator.verify();
        replica.follow(request, deadline);
        statusReader.cancelledCommits().clear();
    }

    // Errant transactions and rebuilds.

    @Override
    public void inspectErrantTransactions(String gtids) {
        errantInspector.request(gtids);
    }

    @Override
    public void commitEmptyTransactions(String gtids, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        gtidRecorder.commitEmpty(MysqlGtidSet.parse(gtids), leaseValid, Deadline.after(timeout));
    }

    @Override
    public void skipPurgedTransactions(String gtids, Duration timeout) throws EngineException {
        rebuilds.requireCompleteData("recording the accepted errant transactions");
        gtidRecorder.addToPurged(MysqlGtidSet.parse(gtids), Deadline.after(timeout));
    }

    @Override
    protected ErrantTransactionExporter.@Nullable Selection errantTransactions(
            String primaryPosition, ProbeResult probe, ReplicaStatus status, Deadline deadline) throws EngineException {
        String operation = "exporting the errant transactions ";
        MysqlGtidSet errant = ((MysqlGtidSet) status.received())
                .minus(MysqlGtidSet.parse(primaryPosition))
                .minus(truncator.savedTransactions());
        if (errant.isEmpty()) {
            return null;
        }
        MysqlGtidSet unapplied = errant.minus(probe.applied());
        if (!unapplied.isEmpty()) {
            throw new EngineException(
                    operation + errant + ": " + unapplied + unappliedMessage(status, "STOP REPLICA; RESET REPLICA"));
        }
        return new MysqlErrantTransactions(errant);
    }

    /** Offline mode rejects the replication account, and the agent's account may not read the logs. */
    @Override
    protected @Nullable ErrantTransactions runExport(List<Path> logs, Deadline deadline, Export export)
            throws EngineException {
        if (!ErrantTransactionExporter.needsServer(logs)) {
            return export.run();
        }
        String operation = "exporting the errant transactions through the server";
        try {
            commands.run(operation, READ_ONLY + ";" + ALLOW_READS, deadline);
            return export.run();
        } finally {
            commands.run(operation, GO_OFFLINE, Deadline.after(QUERY_TIMEOUT));
        }
    }

    @Override
    protected void replaceData(HostPort donor, RebuildOptions options, ProgressListener progress, Deadline deadline)
            throws EngineException {
        new MysqlClone(rebuilds, new CloneReplicationControl(), donor, options, progress, deadline).run();
        truncator.onRebuilt();
    }

    private final class CloneReplicationControl implements MysqlClone.ReplicationControl {
        @Override
        public void stopReplicationIfAny(String operation, Deadline deadline) throws EngineException {
            try {
                applier.stop(operation, deadline);
            } catch (EngineException e) {
                if (!(e.getCause() instanceof MysqlException cause) || !isNotReplicaError(cause)) {
                    throw e;
                }
            }
        }

        @Override
        public void resetAllChannels(MysqlConnection session, Deadline deadline) throws MysqlException {
            MysqlChannels dialect = new MysqlChannels();
            for (UnmanagedChannels.Channel channel : dialect.parseChannels(
                    session.run(dialect.listSql(), deadline).get(0))) {
                String name = SqlLiterals.quote(channel.name());
                session.run("STOP REPLICA FOR CHANNEL " + name + "; RESET REPLICA ALL FOR CHANNEL " + name, deadline);
            }
            try {
                session.run(STOP_REPLICA, deadline);
            } catch (MysqlException e) {
                if (!isNotReplicaError(e)) {
                    throw e;
                }
            }
            session.run(RESET_REPLICA, deadline);
        }
    }
}
