package org.haarbiter.agent.engine.mysql;

import org.haarbiter.agent.engine.EngineException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the delay (SOURCE_DELAY) off a MySQL replica that an operator has chosen to be the primary. If replication is changed while
 * both threads are stopped, the server deletes its relay log, and with it acknowledged writes. The seal has stopped the receiving
 * thread. So that thread runs during the change, pointed to an address where nothing listens.
 */
final class MysqlDelay {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlDelay.class);

    private static final String OWN = " FOR CHANNEL ''";
    private static final String DELAY =
            "SELECT DESIRED_DELAY FROM performance_schema.replication_applier_configuration" + " WHERE CHANNEL_NAME=''";
    private static final String TO_NOBODY = "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_PORT=1" + OWN
            + ";START REPLICA IO_THREAD" + OWN + ";";
    private static final String TAKE_OFF = "STOP REPLICA SQL_THREAD" + OWN
            + ";CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0" + OWN + ";START REPLICA SQL_THREAD" + OWN;

    private MysqlDelay() {}

    private static long delay(Rows configuration) {
        return configuration.isEmpty() ? 0 : configuration.number(0, "DESIRED_DELAY", 0);
    }

    /**
     * Takes the delay off a server that must apply what it has received; does nothing if there is no delay.
     *
     * @param now the replication state a moment ago
     */
    static void takeOff(SqlEngine engine, Replication now, long deadline) throws EngineException {
        String aim = "taking off the replica's delay";
        long seconds = delay(engine.run(aim, DELAY, deadline).get(0));
        if (seconds <= 0) {
            return;
        }
        LOG.warn("{} of {} s", aim, seconds);
        if (now.input() != Replication.Input.STOPPED) {
            engine.run(aim, TAKE_OFF, deadline);
            return;
        }
        String applier = now.applier() ? "" : "START REPLICA SQL_THREAD" + OWN + ";";
        engine.run(aim, applier + TO_NOBODY + TAKE_OFF + ";STOP REPLICA IO_THREAD" + OWN, deadline);
    }
}
