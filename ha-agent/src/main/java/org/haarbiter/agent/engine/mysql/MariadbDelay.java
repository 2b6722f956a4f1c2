package org.haarbiter.agent.engine.mysql;

import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.words.DomainGtids;
import org.haarbiter.words.PositionKind;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the delay (MASTER_DELAY) off a MariaDB replica that an operator has chosen to be the primary. The server changes the delay
 * only while both threads are stopped. It then forgets what it has received, acknowledged writes too, unless it is told where in its
 * relay log to go on. From there on it counts by files instead of GTIDs, until {@link #countByGtid}.
 */
final class MariadbDelay {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbDelay.class);
    private static final String AIM = "taking off the replica's delay";

    private MariadbDelay() {}

    /**
     * Takes the delay off a server that must apply everything up to a position. Does nothing if there is no delay, or if some of those
     * changes aren't received yet.
     *
     * @return whether a delay was taken off
     */
    static boolean takeOff(MariadbEngine engine, DomainGtids applied, DomainGtids upTo, long deadline)
            throws EngineException {
        Rows before = engine.run(AIM, "SHOW SLAVE STATUS", deadline).get(0);
        if (before.isEmpty() || before.number(0, "SQL_Delay", 0) <= 0) {
            return false;
        }
        DomainGtids received = (DomainGtids) PositionKind.MARIADB_GTID.parse(before.text(0, "Gtid_IO_Pos"));
        if (!applied.plus(received).covers(upTo)) {
            return false;
        }
        LOG.warn("{} of {} s", AIM, before.text(0, "SQL_Delay"));
        engine.cutInput(AIM, deadline);
        Rows stopped = engine.run(AIM, "STOP SLAVE SQL_THREAD;SHOW SLAVE STATUS", deadline)
                .get(1);
        engine.run(
                AIM,
                "CHANGE MASTER TO MASTER_DELAY=0, RELAY_LOG_FILE=" + SqlEngine.quoted(stopped.text(0, "Relay_Log_File"))
                        + ", RELAY_LOG_POS=" + stopped.number(0, "Relay_Log_Pos", 4) + ";START SLAVE SQL_THREAD",
                deadline);
        return true;
    }

    /**
     * True if the replica applies changes late on purpose. Such a replica needn't apply what it received before it follows another
     * source. The candidate has all of it, and sends it again.
     */
    static boolean delays(SqlEngine engine, long deadline) throws EngineException {
        Rows status = engine.run(AIM, "SHOW SLAVE STATUS", deadline).get(0);
        return !status.isEmpty() && status.number(0, "SQL_Delay", 0) > 0;
    }

    /** Switches a server that has applied everything back to GTIDs. The rest of its relay log is dropped. */
    static void countByGtid(SqlEngine engine, long deadline) throws EngineException {
        engine.run(AIM, "STOP SLAVE SQL_THREAD;CHANGE MASTER TO MASTER_USE_GTID=slave_pos", deadline);
    }
}
