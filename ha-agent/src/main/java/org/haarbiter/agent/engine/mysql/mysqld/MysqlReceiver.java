package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.GO_OFFLINE;

import java.time.Duration;
import java.util.List;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.SqlObserver;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.replication.ApplierStallDetector;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.workarounds.ReaderEvictor;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.time.Deadline;

/** Stops the receiver thread of MySQL's group channel. Command thread only. */
final class MysqlReceiver {
    private static final Duration QUERY_WAIT = Duration.ofMillis(20);
    private static final Duration DISCONNECT_TIMEOUT = Duration.ofMillis(100);

    private final LocalServer local;
    private final CommandRunner commands;
    private final FenceRunner fences;
    private final ReaderEvictor evictor;
    private final SqlObserver observer;

    MysqlReceiver(SqlComponents parts) {
        this.local = parts.local();
        this.commands = parts.commands();
        this.fences = parts.fences();
        this.evictor = parts.evictor();
        this.observer = parts.observer();
    }

    /**
     * Runs the statements that stop the receiver, and disconnects readers if they block. A reader's table lock blocks
     * the applier and therefore the stop, and no member could be promoted meanwhile. Readers can reconnect once this
     * server replicates from a source again.
     */
    List<QueryResult> stop(String sql, Deadline deadline) throws EngineException, MysqlException {
        Deadline readerDeadline = deadline.half().atMost(ApplierStallDetector.STALL_TIMEOUT);
        // A lock wait timeout arrives just after this loop. Only that error shows a former primary's stranded commits.
        ResumableQuery query = new ResumableQuery(sql);
        do {
            try {
                return commands.tryRun(query, readerDeadline.atMost(QUERY_WAIT));
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.TIMEOUT) {
                    throw e;
                }
            }
            abortConnectionAttempt();
        } while (!readerDeadline.hasPassed());
        fences.attempt(
                "disconnecting readers that may block replication",
                false,
                local.process(),
                GO_OFFLINE,
                Deadline.after(DISCONNECT_TIMEOUT));
        // Offline mode exempts administrative accounts, such as a backup's.
        return evictor.tryRunEvictingReaders(query, deadline);
    }

    /**
     * Resets the receiver thread's connection while it is being opened. The thread would ignore a stop for up to
     * {@code replica_net_timeout}.
     */
    private void abortConnectionAttempt() throws EngineException {
        ReplicaStatus status = observer.lastReplication();
        HostPort source =
                status == null || status.receiver() != ReplicaStatus.ReceiverState.CONNECTING ? null : status.source();
        if (source != null) {
            local.resetOutgoing(source.port(), local.process());
        }
    }
}
