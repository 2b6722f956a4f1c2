package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.ALLOW_READS;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.DEFAULT_CHANNEL;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.READ_ONLY;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.START_APPLIER;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.START_RECEIVER;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.START_REPLICA;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_RECEIVER;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.isNotReplicaError;

import java.time.Duration;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.mysql.FullProbe;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.SqlHousekeeper;
import org.haarbiter.agent.engine.mysql.SqlObserver;
import org.haarbiter.agent.engine.mysql.SqlQueries;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlFollowPlanner.RelayLogVerdict;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlFollowPlanner.Step;
import org.haarbiter.agent.engine.mysql.rebuild.RebuildCoordinator;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.workarounds.ReaderEvictor;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Seals a MySQL server, or makes it replicate from a source. Command thread only. */
final class MysqlReplica {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlReplica.class);

    /**
     * The options for reconnecting to a source. By default a replica retries once a minute and stops after ten
     * attempts, and the first write would wait that long.
     */
    private static final String RETRY_OPTIONS =
            "SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=100000, SOURCE_HEARTBEAT_PERIOD=0.2";

    private static final long MIN_RETRIES = 1_000;

    private static final int STOP_APPLIER_FIRST = 3081;
    private static final int STOP_REPLICA_FIRST = 3021;

    private final MysqlSettings settings;
    private final LocalServer local;
    private final CommandRunner commands;
    private final ReaderEvictor evictor;
    private final SqlObserver observer;
    private final SqlHousekeeper housekeeper;
    private final RebuildCoordinator rebuilds;
    private final MysqlStatusReader statusReader;
    private final MysqlWaitingCommits waitingCommits;
    private final MysqlReceiver receiver;
    private final MysqlApplier applier;
    private final MysqlRelayLogRepair relayLogRepair;

    MysqlReplica(
            SqlComponents parts,
            MysqlStatusReader statusReader,
            MysqlWaitingCommits waitingCommits,
            MysqlReceiver receiver,
            MysqlApplier applier,
            MysqlRelayLogRepair relayLogRepair) {
        this.settings = parts.local().settings();
        this.local = parts.local();
        this.commands = parts.commands();
        this.evictor = parts.evictor();
        this.observer = parts.observer();
        this.housekeeper = parts.housekeeper();
        this.rebuilds = parts.rebuilds();
        this.statusReader = statusReader;
        this.waitingCommits = waitingCommits;
        this.receiver = receiver;
        this.applier = applier;
        this.relayLogRepair = relayLogRepair;
    }

    @Nullable
    Observation seal(Duration timeout) throws EngineException {
        rebuilds.requireDataAllowingLogReset("stopping the receiver thread");
        Deadline deadline = Deadline.after(timeout);
        ServerProcess server = local.process();
        Observation observation;
        try {
            // Also set read-only: a commit that waits for an ack is not in the position yet, but could enter it later.
            Query<FullProbe> seal = observer.fullProbe().after(STOP_RECEIVER, READ_ONLY);
            observation = observer.toObservation(server, seal.parse(receiver.stop(seal.sql(), deadline)));
        } catch (MysqlException e) {
            if (isNotReplicaError(e)) {
                setReadOnly("sealing the server", deadline);
                return null;
            }
            waitingCommits.removeIfBlocking(e);
            throw commands.failure("stopping the receiver thread", e);
        }
        housekeeper.scheduleChannelRestart();
        ReplicaStatus status = observer.lastReplication();
        if (status != null
                && status.source() != null
                && !status.applierRunning()
                && (status.applierErrno() == 0
                        || status.applierErrno() == MysqlQueries.APPLIER_KILLED
                        || MysqlFollowPlanner.isUnreadable(status.applierErrno()))) {
            applier.start(deadline);
            return null;
        }
        return observation;
    }

    void follow(FollowRequest request, Deadline deadline) throws EngineException {
        String operation = "replicating from " + request.source();
        rebuilds.requireCompleteData(operation);
        if (request.sendsAcks()) {
            statusReader.requireReplicaPlugin(operation + " with semi-sync", deadline);
        }
        evictor.awaitPendingStatement(operation, deadline);
        ReplicaStatus status = setReadOnly(operation, deadline);
        if (!relayLogRepair.mayDiscard(request, status.applierErrno(), deadline)) {
            try {
                startReplication(request, status, operation, deadline);
                return;
            } catch (EngineException e) {
                if (!(e.getCause() instanceof MysqlException cause)
                        || !relayLogRepair.mayDiscard(request, cause.code(), deadline)) {
                    throw e;
                }
            }
        }
        relayLogRepair.discard(status, deadline);
        startReplication(
                new FollowRequest(request.source(), request.sendsAcks()),
                observer.queryReplication(operation, deadline),
                operation,
                deadline);
    }

    private void startReplication(FollowRequest request, ReplicaStatus status, String operation, Deadline deadline)
            throws EngineException {
        String semiSyncSql = statusReader.plugins().replicaLoaded() && !status.matchesAcks(request.sendsAcks())
                ? statusReader.plugins().translate("SET GLOBAL rpl_semi_sync_replica_enabled=")
                        + (request.sendsAcks() ? 1 : 0) + ";"
                : "";
        ReplicationThreads kept = request.keepStopped().intersect(status.stoppedThreads());
        // The options wait for the end of an external stop, because changing them would discard the relay log.
        boolean configured = request.source().equals(status.source())
                && (kept != ReplicationThreads.NONE || hasOptions(operation, deadline));
        Step step = MysqlFollowPlanner.nextStep(request, status, configured, !semiSyncSql.isEmpty());
        if (MysqlFollowPlanner.stopsReceiverFirst(request, status, step)) {
            try {
                receiver.stop(STOP_RECEIVER, deadline);
            } catch (MysqlException e) {
                throw commands.failure(operation, e);
            }
        }
        String startSql = startSql(kept) + ";" + ALLOW_READS;
        switch (step) {
            case NONE -> commands.run(operation, ALLOW_READS, deadline);
            case START_THREADS -> commands.run(operation, startSql, deadline);
            case RESTART_RECEIVER -> commands.run(operation, semiSyncSql + STOP_RECEIVER + ";" + startSql, deadline);
            case REPOINT -> repoint(request.source(), status, kept, semiSyncSql, operation, deadline);
        }
        if (!semiSyncSql.isEmpty()) {
            housekeeper.scheduleChannelRestart();
        }
        if (status.semiSync().sourceEnabled()) {
            // Last, because it takes a second. The server is read-only, so no waiting commit is falsely reported as
            // acknowledged.
            waitingCommits.disableWhileFenced(operation, deadline);
        }
    }

    private void repoint(
            HostPort source,
            ReplicaStatus status,
            ReplicationThreads kept,
            String semiSyncSql,
            String operation,
            Deadline deadline)
            throws EngineException {
        // Set the account too: the agents' connectivity checks have tested the login with the configured one.
        String changeSourceSql = "CHANGE REPLICATION SOURCE TO SOURCE_HOST=" + SqlLiterals.quote(source.host())
                + ", SOURCE_PORT="
                + source.port() + ", SOURCE_USER="
                + SqlLiterals.quote(settings.replication().user()) + ", SOURCE_PASSWORD="
                + SqlLiterals.quote(settings.replication().password()) + ", GET_SOURCE_PUBLIC_KEY=1, " + RETRY_OPTIONS
                + local.channelTls().sourceOptions("SOURCE");
        if (status.source() != null) {
            // While the applier runs, the unapplied relay log survives the change.
            String startApplierSql = MysqlFollowPlanner.beforeRepoint(status, kept) == RelayLogVerdict.START_APPLIER
                    ? START_APPLIER + ";"
                    : "";
            try {
                evictor.tryRunEvictingReaders(
                        new ResumableQuery(STOP_RECEIVER + ";" + startApplierSql + semiSyncSql + changeSourceSql
                                + DEFAULT_CHANNEL + ";" + startSql(kept) + ";" + ALLOW_READS),
                        deadline);
                return;
            } catch (MysqlException e) {
                boolean needsFullStop =
                        e.code() == STOP_APPLIER_FIRST || e.code() == STOP_REPLICA_FIRST || isNotReplicaError(e);
                if (e.kind() != MysqlException.Kind.REJECTED || !needsFullStop) {
                    throw commands.failure(operation, e);
                }
                LOG.warn("{}: {}: stopping the applier as well", operation, e.getMessage());
            }
        }
        applier.stopDespiteBackup(operation, deadline);
        // GTID_ONLY would save CPU time, but needs REQUIRE_ROW_FORMAT, with which pt-table-checksum stops the applier.
        commands.run(
                operation,
                semiSyncSql + changeSourceSql + settings.replicationTls().newChannelOptions("SOURCE")
                        + ", SOURCE_AUTO_POSITION=1"
                        + DEFAULT_CHANNEL + ";" + startSql(kept) + ";" + ALLOW_READS,
                deadline);
    }

    /** Makes the server read-only, then probes its replication status. */
    private ReplicaStatus setReadOnly(String operation, Deadline deadline) throws EngineException {
        try {
            return observer.updateReplication(
                    commands.tryRun(observer.fullProbe().after(READ_ONLY), deadline));
        } catch (MysqlException e) {
            waitingCommits.removeIfBlocking(e);
            throw commands.failure(operation + ": disabling writes", e);
        }
    }

    /**
     * True if the channel has its account and TLS options, and retries its source every second. A manually configured
     * channel usually does not.
     */
    private boolean hasOptions(String operation, Deadline deadline) throws EngineException {
        MysqlQueries.ConnectionOptions options = commands.run(operation, MysqlQueries.CONNECTION_OPTIONS, deadline)
                .orElse(null);
        return options != null
                && !settings.replicationAccount().isOutdated(options.user())
                && options.retrySeconds() == 1
                && options.retries() >= MIN_RETRIES
                && local.channelTls().isAppliedTo(options.verifiesCertificate(), options.caFile());
    }

    /** The statement that starts the threads other than these. */
    private static String startSql(ReplicationThreads kept) {
        return switch (kept) {
            case NONE -> START_REPLICA;
            case RECEIVER -> START_APPLIER;
            case APPLIER -> START_RECEIVER;
            case BOTH -> SqlQueries.NO_OP;
        };
    }
}
