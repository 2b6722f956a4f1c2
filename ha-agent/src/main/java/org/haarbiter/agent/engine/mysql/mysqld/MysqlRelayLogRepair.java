package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.DEFAULT_CHANNEL;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_REPLICA;

import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlFollowPlanner.RelayLogVerdict;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogFlusher;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.replication.WritableSourceCheck;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces a relay log that a crash has damaged, once per server process. The methods with a deadline are for the
 * command thread; the others are thread-safe.
 */
final class MysqlRelayLogRepair {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlRelayLogRepair.class);

    private final WritableSourceCheck writableSource;
    private final CommandRunner commands;
    private final RelayLogFlusher relayLog;

    /**
     * True once this process's relay log was discarded. If it is unreadable again, the cause is not a crash, and an
     * operator must see it.
     */
    private volatile boolean discarded;

    MysqlRelayLogRepair(SqlComponents parts) {
        this.writableSource = new WritableSourceCheck(parts.local(), MysqlQueries.IS_WRITABLE);
        this.commands = parts.commands();
        this.relayLog = parts.relayLog();
    }

    void onRestart() {
        discarded = false;
    }

    boolean isNeeded(int error) {
        return MysqlFollowPlanner.needsNewRelayLog(error, discarded);
    }

    boolean mayDiscard(FollowRequest request, int error, Deadline deadline) {
        return MysqlFollowPlanner.afterError(request, error, discarded) == RelayLogVerdict.DISCARD_IF_SOURCE_WRITABLE
                && writableSource.passes(request, deadline);
    }

    /** Deletes a relay log that a crash has damaged. The source sends its transactions again. */
    void discard(ReplicaStatus status, Deadline deadline) throws EngineException {
        String operation = "discarding the unreadable relay log";
        commands.run(operation, STOP_REPLICA, deadline);
        if (status.isReceiverStarted()) {
            // The leader issues a new barrier when it sees the position go back, so it must first see the last ack.
            throw new EngineException(operation + ": the final position is not reported yet");
        }
        LOG.warn(operation);
        relayLog.distrust(deadline);
        commands.run(operation, "RESET REPLICA" + DEFAULT_CHANNEL, deadline);
        discarded = true;
    }
}
