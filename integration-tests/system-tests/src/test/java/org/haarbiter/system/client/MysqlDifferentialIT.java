package org.haarbiter.system.client;

import org.haarbiter.testkit.server.MysqlServer;
import org.junit.jupiter.api.Tag;

@Tag("applications")
class MysqlDifferentialIT extends DifferentialContract {
    MysqlDifferentialIT() {
        super(MysqlServer::new);
    }
}
