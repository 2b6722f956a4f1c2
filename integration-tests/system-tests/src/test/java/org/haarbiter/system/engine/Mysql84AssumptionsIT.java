package org.haarbiter.system.engine;

import org.haarbiter.system.MysqlVersions;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;

@Tag("engines")
class Mysql84AssumptionsIT extends MysqlAssumptionsIT {
    @Override
    String addressPrefix() {
        return "127.0.193.";
    }

    @Override
    SqlServer newServer(ServerSpec spec) {
        return new MysqlServer(spec, MysqlVersions.assume84());
    }
}
