package org.haarbiter.system.engine;

import org.haarbiter.system.MysqlVersions;
import org.haarbiter.testkit.MysqlServer;
import org.haarbiter.testkit.ServerSpec;
import org.haarbiter.testkit.SqlServer;
import org.junit.jupiter.api.Tag;

@Tag("engines")
class Mysql80AssumptionsIT extends MysqlAssumptionsIT {
    @Override
    String addressPrefix() {
        return "127.0.192.";
    }

    @Override
    SqlServer newServer(ServerSpec spec) {
        return new MysqlServer(spec, MysqlVersions.assume80());
    }
}
