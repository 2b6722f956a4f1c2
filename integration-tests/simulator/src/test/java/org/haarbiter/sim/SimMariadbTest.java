package org.haarbiter.sim;

import org.haarbiter.common.model.position.ReplicationProtocol;

class SimMariadbTest extends AssumptionContract {
    @Override
    protected Servers prepare() {
        return new SimulatedServers(ReplicationProtocol.MARIADB);
    }
}
