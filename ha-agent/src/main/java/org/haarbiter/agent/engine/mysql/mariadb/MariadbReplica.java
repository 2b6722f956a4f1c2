package org.haarbiter.agent.engine.mysql.mariadb;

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
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbFollowPlanner.Channel;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbFollowPlanner.RelayLogVerdict;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbFollowPlanner.Step;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbQueries.Positions;
import org.haarbiter.agent.engine.mysql.rebuild.RebuildCoordinator;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.workarounds.ReaderEvictor;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Seals a MariaDB server, or makes it replicate from a source. Command thread only. */
final class MariadbReplica {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbReplica.class);

    /** The error for a missing or corrupt replication metadata file, or a relay log that it refers to. */
    private static final int MASTER_INFO_ERROR = 1201;

    private final MysqlSettings settings;
    private final LocalServer local;
    private final CommandRunner commands;
    private final ReaderEvictor evictor;
    private final SqlObserver observer;
    private final SqlHousekeeper housekeeper;
    private final RebuildCoordinator rebuilds;
    private final MariadbStatusReader statusReader;
    private final MariadbWaitingCommits waitingCommits;
    private final MariadbReceiver receiver;
    private final MariadbApplier applier;
    private final ServerIdReplacer serverIds;
    private final PrivilegedWriteGuard privilegedWrites;

    MariadbReplica(
            SqlComponents parts,
            MariadbStatusReader statusReader,
            MariadbWaitingCommits waitingCommits,
            MariadbReceiver receiver,
            MariadbApplier applier,
            ServerIdReplacer serverIds,
            PrivilegedWriteGuard privilegedWrites) {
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
        this.serverIds = serverIds;
        this.privilegedWrites = privilegedWrites;
    }

    @Nullable
    Observation seal(Duration timeout) throws EngineException {
        String operation = "stopping the receiver thread";
        rebuilds.requireDataAllowingLogReset(operation);
        Deadline deadline = Deadline.after(timeout);
        waitingCommits.remove(deadline);
        ServerProcess server = local.process();
        serverIds.apply(commands, server.instance(), deadline);
        applier.recoverRelayLog(server, deadline);
        FullProbe stopped = receiver.stop(operation, deadline);
        housekeeper.scheduleChannelRestart();
        if (stopped == null) {
            return null;
        }
        return !observer.updateReplication(stopped).applierRunning()
                        && applier.resumeRelayLog(
                                server, statusReader.onProbe(stopped.probe()).applied(), deadline)
                ? null
                : observer.toObservation(server, stopped);
    }

    void follow(FollowRequest request, Deadline deadline) throws EngineException {
        String operation = "replicating from " + request.source();
        rebuilds.requireCompleteData(operation);
        applier.unblockPendingStop(deadline);
        waitingCommits.remove(deadline);
        evictor.awaitPendingStatement(operation, deadline);
        ServerProcess server = local.process();
        // The receiver does not wait, because the new primary's commits may need its acks.
        boolean defersApplier = privilegedWrites.awaitsReconnects()
                && observer.queryReplication(operation, deadline).source() == null;
        if (!defersApplier) {
            allowApplierWrites(server, deadline);
        }
        boolean newServerId = serverIds.apply(commands, server.instance(), deadline);
        if (newServerId) {
            receiver.stop(operation, deadline);
        }
        if (request.keepStopped() == ReplicationThreads.NONE) {
            // Otherwise an earlier request has started replication in this process.
            applier.recoverRelayLog(server, deadline);
        }
        Query<Snapshot> readOnly = snapshotQuery().after(MariadbQueries.READ_ONLY);
        Snapshot snapshot = commands.run(operation + ": disabling writes", readOnly, deadline);
        ReplicaStatus status = observer.updateReplication(snapshot.server());
        boolean stopped = !status.isReceiverStarted() && !status.applierRunning();
        // A delayed replica's account changes only now, when a start would discard its relay log anyway.
        boolean replacesAccount = stopped
                && snapshot.channel().isDelayed()
                && settings.replicationAccount().isOutdated(snapshot.channel().user());
        ReplicationThreads kept = replacesAccount || newServerId
                ? ReplicationThreads.NONE
                : request.keepStopped().intersect(status.stoppedThreads());
        if (kept.hasReceiver() && request.source().equals(status.source())) {
            commands.run(operation, semiSyncSql(request, status) + SqlQueries.NO_OP, deadline);
            return;
        }
        boolean skipped = stopped
                && applier.skipWritesOfFormerIds(
                        snapshot.positions(),
                        statusReader.onProbe(snapshot.server().probe()),
                        deadline);
        boolean resumed = MariadbFollowPlanner.beforeStart(request, status, skipped)
                        == RelayLogVerdict.APPLY_UNLESS_DELAYED
                && !MariadbDelay.isDelayed(commands, deadline)
                && applier.resumeRelayLog(
                        server, statusReader.onProbe(snapshot.server().probe()).applied(), deadline);
        if (resumed) {
            applier.finishResumedRelayLog(operation, deadline);
            // The data has changed, so the stop no longer protects a backup, and the operator may have ended it
            // meanwhile.
            kept = ReplicationThreads.NONE;
        } else if (defersApplier) {
            kept = ReplicationThreads.APPLIER;
        }
        if (skipped || resumed) {
            snapshot = commands.run(operation, readOnly, deadline);
            status = observer.updateReplication(snapshot.server());
        }
        String semiSyncSql = semiSyncSql(request, status);
        Channel channel = replacesAccount ? Channel.MUST_CHANGE : classify(snapshot.channel());
        configureOrRecreate(
                new Change(operation, request, kept, semiSyncSql), status, channel, snapshot.positions(), deadline);
        waitingCommits.onFollowing();
        serverIds.onWritesKept(server.instance());
        if (!semiSyncSql.isEmpty()) {
            housekeeper.scheduleChannelRestart();
        }
        if (status.semiSync().sourceEnabled()) {
            waitingCommits.disableOnReplica(operation, deadline);
        }
        if (defersApplier) {
            allowApplierWrites(server, deadline);
            commands.run(operation, "START SLAVE SQL_THREAD", deadline);
        }
    }

    private Channel classify(MariadbChannelStatus channel) {
        if (!channel.exists()) {
            return Channel.CURRENT;
        }
        if (channel.usesFilePositions()) {
            return Channel.MUST_CHANGE;
        }
        // A manually configured channel usually reconnects only once a minute.
        boolean hasOptions = channel.connectRetrySeconds() == 1
                && !settings.replicationAccount().isOutdated(channel.user())
                && local.channelTls().isAppliedTo(channel.verifiesCertificate(), channel.caFile());
        return hasOptions ? Channel.CURRENT : Channel.OUTDATED_OPTIONS;
    }

    /**
     * The change that one request makes to the channel.
     *
     * @param kept the threads that stay stopped
     * @param semiSyncSql see {@link MariadbReplica#semiSyncSql}
     */
    private record Change(String operation, FollowRequest request, ReplicationThreads kept, String semiSyncSql) {}

    private void configureOrRecreate(
            Change change, ReplicaStatus status, Channel channel, Positions positions, Deadline deadline)
            throws EngineException {
        try {
            configure(change, status, channel, positions, deadline);
        } catch (EngineException e) {
            if (!(e.getCause() instanceof MysqlException cause) || cause.code() != MASTER_INFO_ERROR) {
                throw e;
            }
            // The server was killed while deleting its relay logs, and rejects every replication statement except RESET
            // SLAVE ALL. The logs are unreadable anyway, so it resumes from its applied position.
            LOG.warn("{}: {}; recreating the replication settings", change.operation(), cause.getMessage());
            commands.run(change.operation(), "RESET SLAVE ALL", deadline);
            Snapshot refreshed = commands.run(change.operation(), snapshotQuery(), deadline);
            repoint(change, observer.updateReplication(refreshed.server()), refreshed.positions(), deadline);
        }
    }

    private void configure(Change change, ReplicaStatus status, Channel channel, Positions positions, Deadline deadline)
            throws EngineException {
        String operation = change.operation();
        String startSql = startSql(change.kept());
        Step step = MariadbFollowPlanner.nextStep(change.request(), status, change.kept(), channel);
        if (step == Step.UPDATE_OPTIONS && MariadbDelay.isDelayed(commands, deadline)) {
            // A delayed replica keeps its options, and with them its relay log.
            step = MariadbFollowPlanner.nextStep(change.request(), status, change.kept(), Channel.CURRENT);
        }
        switch (step) {
            case NONE -> {}
            case KEEP_APPLIER_STOPPED -> commands.run(operation, SqlQueries.NO_OP, deadline);
            case START_THREADS -> commands.run(operation, change.semiSyncSql() + startSql, deadline);
            case RESTART_RECEIVER -> {
                receiver.stop(operation, deadline);
                commands.run(operation, change.semiSyncSql() + startSql, deadline);
            }
            case RESET_CONNECTION -> {
                commands.run(operation, change.semiSyncSql() + SqlQueries.NO_OP, deadline);
                if (!receiver.resetConnection(change.request(), operation, deadline)
                        && !change.semiSyncSql().isEmpty()) {
                    receiver.stop(operation, deadline);
                    commands.run(operation, startSql, deadline);
                }
            }
            case UPDATE_OPTIONS -> updateOptions(change, status, positions, deadline);
            case APPLY_BY_FILE_POSITION_AND_REPOINT -> {
                applier.awaitAppliedByFilePosition(operation, deadline);
                repoint(change, status, positions, deadline);
            }
            case REPOINT -> repoint(change, status, positions, deadline);
        }
    }

    private void updateOptions(Change change, ReplicaStatus status, Positions positions, Deadline deadline)
            throws EngineException {
        // Prevent a second attempt from discarding the relay log: no other server may have its transactions.
        applier.forgetLastAttempt();
        try {
            // Its wait for the applier ends halfway to the deadline, which leaves time to start again.
            repoint(change, status, positions, deadline);
        } catch (EngineException e) {
            if (e.getCause() != null) {
                throw e;
            }
            // Keeping the received transactions matters more than the options.
            LOG.warn("{}: cannot change the channel's options: {}", change.operation(), e.getMessage());
            commands.run(change.operation(), change.semiSyncSql() + "START SLAVE", deadline);
        }
    }

    /**
     * Repoints the replica to another source.
     *
     * @param initialStatus a recent replication status
     * @param positions as read at the same time
     */
    private void repoint(Change change, ReplicaStatus initialStatus, Positions positions, Deadline deadline)
            throws EngineException {
        String operation = change.operation();
        HostPort source = change.request().source();
        ReplicaStatus status = initialStatus;
        boolean newChannel = status.source() == null;
        if (status.isReceiverStarted()) {
            FullProbe stopped = receiver.stop(operation, deadline);
            status = stopped == null ? status : observer.updateReplication(stopped);
        }
        boolean delayed = status.applierRunning() && MariadbDelay.isDelayed(commands, deadline);
        RelayLogVerdict verdict = MariadbFollowPlanner.beforeRepoint(
                change.request(), status, delayed, applier.hasRecoveredBacklog(positions));
        if (verdict == RelayLogVerdict.APPLY) {
            // Stopping the applier too would discard the unapplied relay log.
            applier.awaitAppliedOrStall(
                    change.request(),
                    positions,
                    status.received().toString(),
                    !source.equals(initialStatus.source()),
                    deadline);
        } else if (verdict == RelayLogVerdict.DISCARD_IF_SOURCE_WRITABLE) {
            applier.requireWritableSource(change.request(), deadline);
        }
        if (!newChannel) {
            positions = applier.stop(operation, deadline);
        }
        applier.onRelayLogDiscarded(positions);
        evictor.runEvictingReaders(
                operation,
                change.semiSyncSql() + "CHANGE MASTER TO MASTER_HOST="
                        + SqlLiterals.quote(source.host())
                        + ", MASTER_PORT=" + source.port()
                        // The agents' connectivity checks have tested the login with this account.
                        + ", MASTER_USER="
                        + SqlLiterals.quote(settings.replication().user()) + ", MASTER_PASSWORD="
                        + SqlLiterals.quote(settings.replication().password())
                        + local.channelTls().sourceOptions("MASTER")
                        + (newChannel ? settings.replicationTls().newChannelOptions("MASTER") : "")
                        + ", MASTER_CONNECT_RETRY=1, MASTER_HEARTBEAT_PERIOD=0.2, MASTER_USE_GTID=slave_pos"
                        + (positions.hasLocalWrites() ? ", MASTER_DEMOTE_TO_SLAVE=1" : "") + ";"
                        + startSql(change.kept()),
                deadline);
    }

    /** The server's positions and status, from one request. */
    private record Snapshot(Positions positions, FullProbe server) {
        MariadbChannelStatus channel() {
            return new MariadbChannelStatus(server.replication().channel());
        }
    }

    private Query<Snapshot> snapshotQuery() {
        return MariadbQueries.POSITIONS.and(observer.fullProbe(), Snapshot::new);
    }

    private void allowApplierWrites(ServerProcess server, Deadline deadline) throws EngineException {
        if (privilegedWrites.beforeApplier(server.instance(), deadline)) {
            // A check may have reported the setting.
            housekeeper.wakeUp();
        }
    }

    /** The statement that turns the acks on or off, with a semicolon; empty if they are as requested. */
    private static String semiSyncSql(FollowRequest request, ReplicaStatus status) {
        return status.matchesAcks(request.sendsAcks())
                ? ""
                : "SET GLOBAL rpl_semi_sync_slave_enabled=" + (request.sendsAcks() ? 1 : 0) + ";";
    }

    /** The statement that starts the threads other than these. */
    private static String startSql(ReplicationThreads kept) {
        return switch (kept) {
            case NONE -> "START SLAVE";
            case RECEIVER -> "START SLAVE SQL_THREAD";
            case APPLIER -> "START SLAVE IO_THREAD";
            case BOTH -> SqlQueries.NO_OP;
        };
    }
}
