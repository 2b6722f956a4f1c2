package org.haarbiter.agent.engine.mysql.mysqld;

import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.mysql.ServerStarter;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.SqlObserver;
import org.haarbiter.agent.engine.mysql.checks.SemiSyncPlugins;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.workarounds.ShutdownGuard;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides what becomes of MySQL's commits that wait for semi-sync acks. Such a commit is in the binary log, but not yet
 * committed.
 *
 * <p>Invariant: while acks are required, the agent ends a wait only if the replicas have the commit, or if no client
 * can be told that it succeeded. These events end a wait. A # marks a method of this class, and
 * a client that is told nothing has lost its connection first.
 *
 * <pre>
 * event                   | when                                                      | the commit | client is told
 * ------------------------+-----------------------------------------------------------+------------+---------------
 * the replicas' acks      | normally; #release causes new ones if they were lost      | completes  | success
 * #setRequiredAcks        | the leader has logged that the group needs fewer acks     | completes  | success
 * #disableWhileFenced     | a promotion needs no acks, or the commit is the applier's | completes  | nothing
 * BlockedCloneResolver    | it has waited 5 s, and blocks the clone for a rebuild     | completes  | nothing
 * #removeIfBlocking       | an offline server is sealed, or follows another           | (1)        | nothing
 * #killIfDeadlocked, the  | it keeps the replicas from logging in;                    | (1)        | nothing
 *   fence's kill, a crash | the server cannot be fenced in time                       |            |
 * ShutdownGuard's kill    | a shutdown begins, and the commit still waits             | (1)        | nothing
 * ------------------------+---- not by the agent; each can lose a write --------------+------------+---------------
 * semi-sync is turned off | an operator changes its settings                          | completes  | success (2)
 * a shutdown              | one replica too few is connected                          | completes  | success (3)
 * </pre>
 *
 * <p>(1) The process exits. Crash recovery completes the commit, unless {@code BinlogTruncator} has removed it from the
 * log. (2) {@link MysqlStatusReader} then reports that no acks are required. (3) {@link #onShutdown} reports the
 * commit as cancelled.
 *
 * <p>These do not end a wait: the loss of all replicas, any kill of the session or its query, and offline mode.
 *
 * <p>{@link #afterProbe} and the methods for a shutdown are for the probe thread, and the rest for the command thread.
 */
final class MysqlWaitingCommits implements ShutdownGuard.WaitingCommits {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlWaitingCommits.class);

    private static final Duration OFFLINE_CHECK_TIMEOUT = Duration.ofMillis(100);
    private static final Duration EMPTY_COMMIT_WAIT = Duration.ofMillis(50);

    /** How long disabling semi-sync may take before the ack receiver thread is assumed to be asleep. */
    private static final Duration ACK_RECEIVER_EXIT_WAIT = Duration.ofMillis(20);

    private static final String IS_ENABLED = "SELECT @@global.rpl_semi_sync_source_enabled";
    private static final String DISABLE_SEMI_SYNC = "SET GLOBAL rpl_semi_sync_source_enabled=0";

    /** In ms: 49 days. */
    private static final String MAX_ACK_TIMEOUT = "4294967295";

    private final MysqlSettings settings;
    private final LocalServer local;
    private final CommandRunner commands;
    private final FenceRunner fences;
    private final SqlObserver observer;
    private final ServerStarter starter;
    private final MysqlStatusReader statusReader;

    MysqlWaitingCommits(SqlComponents parts, MysqlStatusReader statusReader) {
        this.settings = parts.local().settings();
        this.local = parts.local();
        this.commands = parts.commands();
        this.fences = parts.fences();
        this.observer = parts.observer();
        this.starter = parts.starter();
        this.statusReader = statusReader;
    }

    // Whether commits wait at all.

    String requiredAcksSql(int requiredAcks) {
        return statusReader
                .plugins()
                .translate("SET GLOBAL rpl_semi_sync_source_wait_for_replica_count=" + requiredAcks
                        + ", GLOBAL rpl_semi_sync_source_timeout=" + MAX_ACK_TIMEOUT
                        + ", GLOBAL rpl_semi_sync_source_wait_no_replica=1"
                        + ", GLOBAL rpl_semi_sync_source_wait_point=AFTER_SYNC"
                        + ", GLOBAL rpl_semi_sync_source_enabled=1");
    }

    void setRequiredAcks(String operation, int requiredAcks, Deadline deadline) throws EngineException {
        if (requiredAcks > 0) {
            statusReader.requireSourcePlugin(operation, deadline);
            commands.run(operation, requiredAcksSql(requiredAcks), deadline);
        } else if (statusReader.plugins().sourceLoaded()) {
            disableSemiSyncOnPrimary(operation, deadline);
        }
    }

    /**
     * Disables semi-sync without delaying clients. The statement blocks all new connections until the ack receiver
     * thread exits, and that thread polls the replicas' sockets with a timeout of 1 s. Ending one dump thread wakes it,
     * and the replica reconnects immediately. Measured on MySQL 8.0.33: 21 ms instead of 1,000 ms.
     */
    private void disableSemiSyncOnPrimary(String operation, Deadline deadline) throws EngineException {
        String disable = statusReader.plugins().translate(DISABLE_SEMI_SYNC);
        try {
            // Also opens the second session, which cannot connect while the statement runs.
            List<String> dumpThreads = commands.tryRunSlow(MysqlQueries.SEMI_SYNC_DUMP_THREADS, deadline);
            try {
                commands.tryRun(disable, deadline.atMost(ACK_RECEIVER_EXIT_WAIT));
                return;
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.TIMEOUT || dumpThreads.isEmpty()) {
                    throw e;
                }
            }
            commands.tryRunSlow("KILL QUERY " + dumpThreads.get(0), deadline);
        } catch (MysqlException e) {
            LOG.info("{}: new connections may wait for up to 1 s: {}", operation, e.getMessage());
        }
        commands.runExpectingStall(operation, disable, deadline);
    }

    /** Turns semi-sync off on a server on which no client can write. That may stall the server for a second. */
    void disableWhileFenced(String operation, Deadline deadline) throws EngineException {
        commands.runExpectingStall(operation, statusReader.plugins().translate(DISABLE_SEMI_SYNC), deadline);
    }

    // Lost acks.

    /**
     * Commits an empty transaction, whose acks cover all earlier ones. It waits for them too, so it gets its own
     * session.
     */
    void release(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "committing an empty transaction";
        ProbeResult probe = statusReader.onProbe(commands.run(operation, statusReader.probeQuery(), deadline));
        MysqlGtidSet logged = MysqlGtidSet.parse(probe.waitingCommits()).union(probe.applied());
        if (!probe.writable()) {
            return;
        }
        long number = 1
                + logged.guaranteedPart(List.of(probe.serverId()), MysqlGtidSet.parse(""))
                        .transactions();
        while (logged.contains(probe.serverId(), number)) {
            number++;
        }
        try (ReconnectingMysqlConnection session = new ReconnectingMysqlConnection(settings)) {
            session.open(local.process(), deadline);
            session.run(
                    local.process(),
                    "SET gtid_next='" + probe.serverId() + ":" + number + "';BEGIN;COMMIT",
                    deadline.atMost(EMPTY_COMMIT_WAIT));
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT) {
                throw commands.failure(operation, e);
            }
            wakeAckReceiver(deadline);
        }
    }

    /**
     * The ack receiver thread reads from a new replica only after its current poll, which lasts 1 s if the older ones
     * are silent. Ending the oldest dump thread wakes it. If that replica is alive, it reconnects.
     */
    private void wakeAckReceiver(Deadline deadline) throws EngineException {
        ReplicaStatus status = observer.lastReplication();
        try {
            List<String> dumpThreads = commands.tryRunSlow(MysqlQueries.SEMI_SYNC_DUMP_THREADS, deadline);
            if (status != null
                    && dumpThreads.size() > Math.max(1, status.semiSync().requiredAcks())) {
                commands.tryRunSlow(
                        "KILL " + Collections.min(dumpThreads, Comparator.comparing(Long::valueOf)), deadline);
            }
        } catch (MysqlException e) {
            LOG.info("the waiting commits may need up to 1 s longer: {}", e.getMessage());
        }
    }

    void afterProbe(Observation observation) {
        if (observation.fullResponse()) {
            statusReader.cancelledCommits().update(() -> MysqlGtidSet.parse(observation.applied()));
        }
        statusReader.cancelledCommits().retryWrite();
        killIfDeadlocked(observation);
    }

    /** The server compares the numbers for equality, so with fewer replicas still its shutdown never ends. */
    @Override
    public boolean outlastShutdown(Observation last) {
        return last.syncReplicas() != last.requiredAcks() - 1;
    }

    @Override
    public void onShutdown(@Nullable Position stalled) {
        statusReader.cancelledCommits().onShutdown(stalled);
    }

    /**
     * Kills a deadlocked server. Reporting it as hung would not do: no failover may be possible, and a server that is
     * already fenced is not killed for that.
     */
    private void killIfDeadlocked(Observation observation) {
        if (observation.responded() && observer.isDeadlocked()) {
            try {
                ServerProcess server = local.process();
                if (server.killProblem() == null) {
                    starter.killForRestart(
                            server,
                            new KillRequest.Deadlock(
                                    "it is deadlocked, as when an account statement waits for an ack and keeps the replicas from logging in"));
                }
            } catch (EngineException e) {
                LOG.warn("cannot kill the deadlocked server: {}", e.getMessage());
            }
        }
    }

    // Offline mode.

    /**
     * True if semi-sync is on, as on a fenced primary. A rotation of the binary log would then wait for any unfinished
     * commit, and the commit for replicas that cannot connect until offline mode is off.
     *
     * <p>Asks the server, because the last status may be older than the promotion that turned semi-sync on. The number
     * of waiting commits would not do: it omits those that are still being flushed.
     */
    boolean mayExist(Deadline deadline) throws EngineException {
        SemiSyncPlugins plugins = statusReader.plugins();
        return plugins.sourceLoaded()
                && commands.run("checking for waiting commits", Query.value(plugins.translate(IS_ENABLED)), deadline)
                        .equals("1");
    }

    /**
     * Kills a server that cannot become read-only because of unacknowledged commits. It does so only in offline mode;
     * otherwise the cause may be a client's long-running statement.
     */
    void removeIfBlocking(MysqlException e) throws EngineException {
        ServerProcess server = local.process();
        ReplicaStatus status = observer.lastReplication();
        if (e.code() != MysqlException.LOCK_WAIT_TIMEOUT
                || status == null
                || !status.semiSync().sourceEnabled()) {
            return;
        }
        Boolean offline = fences.queryOrNull(
                "checking offline_mode", server, MysqlQueries.IS_OFFLINE, Deadline.after(OFFLINE_CHECK_TIMEOUT));
        if (offline != null && offline) {
            throw starter.killForWaitingCommits(server);
        }
    }
}
