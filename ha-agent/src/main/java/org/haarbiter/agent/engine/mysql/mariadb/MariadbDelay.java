package org.haarbiter.agent.engine.mysql.mariadb;

import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes MASTER_DELAY from a MariaDB replica that is being promoted. The delay can change only while both replication
 * threads are stopped. The server then discards its relay log, including acknowledged writes, unless it is given a
 * relay log position to resume from. From then on it uses file positions instead of GTIDs, until {@link #switchToGtid}.
 */
final class MariadbDelay {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbDelay.class);
    private static final String OPERATION = "removing the replication delay";

    private MariadbDelay() {}

    /**
     * Removes the delay from a server that must apply everything up to a position. Does nothing if there is no delay,
     * or if the server has not yet received all those transactions.
     *
     * @return whether a delay was removed
     */
    static boolean remove(
            CommandRunner commands,
            MariadbReceiver receiver,
            MariadbGtidSet applied,
            MariadbGtidSet target,
            Deadline deadline)
            throws EngineException {
        MariadbChannelStatus status = commands.run(OPERATION, MariadbChannelStatus.QUERY, deadline);
        if (!status.isDelayed()) {
            return false;
        }
        MariadbGtidSet received = status.received();
        if (!applied.union(received).covers(target)) {
            return false;
        }
        LOG.warn("{} of {} s", OPERATION, status.delaySeconds());
        receiver.stop(OPERATION, deadline);
        MariadbChannelStatus stoppedStatus =
                commands.run(OPERATION, MariadbChannelStatus.QUERY.after("STOP SLAVE SQL_THREAD"), deadline);
        commands.run(
                OPERATION,
                "CHANGE MASTER TO MASTER_DELAY=0, RELAY_LOG_FILE="
                        + SqlLiterals.quote(stoppedStatus.relayLogFile()) + ", RELAY_LOG_POS="
                        + stoppedStatus.relayLogOffset() + ";START SLAVE SQL_THREAD",
                deadline);
        return true;
    }

    /**
     * True for a delayed replica. It need not apply its relay log before it is repointed: the candidate has all those
     * transactions and sends them again.
     */
    static boolean isDelayed(CommandRunner commands, Deadline deadline) throws EngineException {
        return commands.run(OPERATION, MariadbChannelStatus.QUERY, deadline).isDelayed();
    }

    /** Switches a server that has applied everything back to GTIDs. The rest of its relay log is dropped. */
    static void switchToGtid(CommandRunner commands, Deadline deadline) throws EngineException {
        commands.run(OPERATION, "STOP SLAVE SQL_THREAD;CHANGE MASTER TO MASTER_USE_GTID=slave_pos", deadline);
    }
}
