package org.haarbiter.agent.engine.mysql;

import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.PositionKind;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the delay (MASTER_DELAY) off a MariaDB replica that an operator has chosen to be the primary. The server changes the delay
 * only while both threads are stopped. It then forgets what it has received, acknowledged writes too, unless it is told where in its
 * relay log to go on. From there on it counts by files instead of GTIDs, until {@link #switchToGtid}.
 */
final class MariadbDelay {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbDelay.class);
    private static final String OPERATION = "taking off the replica's delay";

    /** Stops the receiver thread, even if its source does not respond. */
    @FunctionalInterface
    interface ReceiverControl {
        void stop(String operation, long deadline) throws EngineException;
    }

    private MariadbDelay() {}

    /**
     * Takes the delay off a server that must apply everything up to a position. Does nothing if there is no delay, or if some of those
     * changes aren't received yet.
     *
     * @return whether a delay was taken off
     */
    static boolean remove(
            CommandRunner commands,
            ReceiverControl receiver,
            MariadbGtidSet applied,
            MariadbGtidSet target,
            long deadline)
            throws EngineException {
        QueryResult status =
                commands.run(OPERATION, "SHOW SLAVE STATUS", deadline).get(0);
        if (status.isEmpty() || status.number(0, "SQL_Delay", 0) <= 0) {
            return false;
        }
        MariadbGtidSet received = (MariadbGtidSet) PositionKind.MARIADB_GTID.parse(status.text(0, "Gtid_IO_Pos"));
        if (!applied.union(received).covers(target)) {
            return false;
        }
        LOG.warn("{} of {} s", OPERATION, status.text(0, "SQL_Delay"));
        receiver.stop(OPERATION, deadline);
        QueryResult stoppedStatus = commands.run(OPERATION, "STOP SLAVE SQL_THREAD;SHOW SLAVE STATUS", deadline)
                .get(1);
        commands.run(
                OPERATION,
                "CHANGE MASTER TO MASTER_DELAY=0, RELAY_LOG_FILE="
                        + SqlLiterals.quote(stoppedStatus.text(0, "Relay_Log_File")) + ", RELAY_LOG_POS="
                        + stoppedStatus.number(0, "Relay_Log_Pos", 4) + ";START SLAVE SQL_THREAD",
                deadline);
        return true;
    }

    /**
     * True if the replica applies changes late on purpose. Such a replica needn't apply what it received before it follows another
     * source. The candidate has all of it, and sends it again.
     */
    static boolean isDelayed(CommandRunner commands, long deadline) throws EngineException {
        QueryResult status =
                commands.run(OPERATION, "SHOW SLAVE STATUS", deadline).get(0);
        return !status.isEmpty() && status.number(0, "SQL_Delay", 0) > 0;
    }

    /** Switches a server that has applied everything back to GTIDs. The rest of its relay log is dropped. */
    static void switchToGtid(CommandRunner commands, long deadline) throws EngineException {
        commands.run(OPERATION, "STOP SLAVE SQL_THREAD;CHANGE MASTER TO MASTER_USE_GTID=slave_pos", deadline);
    }
}
