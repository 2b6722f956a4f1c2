package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.DEFAULT_CHANNEL;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.START_RECEIVER;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_RECEIVER;

import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes SOURCE_DELAY from a MySQL replica that is being promoted. If replication is reconfigured while both threads
 * are stopped, the server deletes its relay log, including acknowledged writes. The seal has stopped the receiver
 * thread, so it is run during the change, pointed at an address where nothing listens.
 */
final class MysqlDelay {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlDelay.class);

    private static final String DELAY_SQL =
            "SELECT DESIRED_DELAY FROM performance_schema.replication_applier_configuration" + " WHERE CHANNEL_NAME=''";
    private static final String PLACEHOLDER_SOURCE_SQL = "CHANGE REPLICATION SOURCE TO SOURCE_HOST='"
            + ReplicaStatus.PLACEHOLDER_SOURCE.host() + "', SOURCE_PORT=" + ReplicaStatus.PLACEHOLDER_SOURCE.port()
            + DEFAULT_CHANNEL + ";START REPLICA IO_THREAD" + DEFAULT_CHANNEL;
    private static final String REMOVE_DELAY_SQL = "CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0" + DEFAULT_CHANNEL
            + ";START REPLICA SQL_THREAD" + DEFAULT_CHANNEL;

    private MysqlDelay() {}

    private static long delaySeconds(QueryResult configuration) {
        return configuration.isEmpty() ? 0 : configuration.number(0, "DESIRED_DELAY", 0);
    }

    /**
     * Removes the delay from a server that must apply its relay log; does nothing if there is no delay.
     *
     * @param status a recent replication status
     */
    static void remove(CommandRunner commands, MysqlApplier applier, ReplicaStatus status, Deadline deadline)
            throws EngineException {
        String operation = "removing the replication delay";
        long seconds = delaySeconds(commands.run(operation, DELAY_SQL, deadline).get(0));
        if (seconds <= 0) {
            return;
        }
        LOG.warn("{} of {} s", operation, seconds);
        boolean receiverStopped = status.receiver() == ReplicaStatus.ReceiverState.STOPPED;
        if (receiverStopped) {
            String startApplierSql = status.applierRunning() ? "" : "START REPLICA SQL_THREAD" + DEFAULT_CHANNEL + ";";
            commands.run(operation, startApplierSql + PLACEHOLDER_SOURCE_SQL, deadline);
        }
        applier.stopEvictingReaders(operation, deadline);
        // The start has no effect, unless the receiver has stopped meanwhile.
        commands.run(
                operation,
                START_RECEIVER + ";" + REMOVE_DELAY_SQL + (receiverStopped ? ";" + STOP_RECEIVER : ""),
                deadline);
    }
}
