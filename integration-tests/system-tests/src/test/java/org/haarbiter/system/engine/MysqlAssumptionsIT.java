package org.haarbiter.system.engine;

import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("engines")
class MysqlAssumptionsIT extends RealServerAssumptions {
    @Override
    String addressPrefix() {
        return "127.0.191.";
    }

    @Override
    SqlServer newServer(ServerSpec spec) {
        return new MysqlServer(spec);
    }

    @Test
    void ackCountsOnceAndOutlivesItsConnection() throws Exception {
        checkAckCountsOnceAndOutlivesItsConnection();
    }
}
