package org.haarbiter.sim;

import org.haarbiter.common.model.position.ReplicationProtocol;
import org.junit.jupiter.api.Test;

class SimMysqlTest extends AssumptionContract {
    @Override
    protected Servers prepare() {
        return new SimulatedServers(ReplicationProtocol.MYSQL);
    }

    @Test
    void ackCountsOnceAndOutlivesItsConnection() throws Exception {
        checkAckCountsOnceAndOutlivesItsConnection();
    }
}
