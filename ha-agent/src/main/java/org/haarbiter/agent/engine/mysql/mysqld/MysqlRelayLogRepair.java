package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.DEFAULT_CHANNEL;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_REPLICA;

import java.io.IOException;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlFollowPlanner.RelayLogVerdict;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogFlusher;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces a relay log that a crash has damaged, once per server process. The methods with a deadline are for the
 * command thread; the others are thread-safe.
 */
final class MysqlRelayLogRepair {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlRelayLogRepair.class);

    private final MysqlSettings settings;
    private final LocalServer local;
    private final CommandRunner commands;
    private final RelayLogFlusher relayLog;

    /**
     * True once this process's relay log was discarded. If it is unreadable again, the cause is not a crash, and an
     * operator must see it.
     */
    private volatile boolean discarded;

    MysqlRelayLogRepair(SqlComponents parts) {
        this.settings = parts.local().settings();
        this.local = parts.local();
        this.commands = parts.commands();
        this.relayLog = parts.relayLog();
    }

    void onRestart() {
        discarded = false;
    }

    boolean isNeeded(int error) {
        return MysqlFollowPlanner.needsNewRelayLog(error, discarded);
    }

    /**
     * The goal may rest on the last report of a primary that has lost its power too, so the source must show that it is
     * writable now.
     */
    boolean mayDiscard(FollowRequest request, int error, Deadline deadline) {
        if (MysqlFollowPlanner.afterError(request, error, discarded) != RelayLogVerdict.DISCARD_IF_SOURCE_WRITABLE) {
            return false;
        }
        Deadline halfDeadline = deadline.half();
        try (MysqlConnection source = local.openRemoteSession(request.source(), settings.replication(), halfDeadline)) {
            return source.run(MysqlQueries.IS_WRITABLE, halfDeadline);
        } catch (IOException | MysqlException e) {
            LOG.warn(
                    "keeping the unreadable relay log, because {} is unavailable: {}",
                    request.source(),
                    ErrorText.of(e));
            return false;
        }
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
