package org.haarbiter.system.engine;

import org.haarbiter.testkit.MysqlServer;
import org.haarbiter.testkit.ServerSpec;
import org.haarbiter.testkit.SqlServer;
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
