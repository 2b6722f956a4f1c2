package org.haarbiter.system.engine;

import org.haarbiter.testkit.ServerBinaries;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;

@Tag("engines")
@Order(2)
class MariadbEngineIT extends MariadbContract {
    @Override
    ServerBinaries.Program program() {
        return ServerBinaries.mariadb();
    }

    @Override
    String addressPrefix() {
        return "127.0.214.";
    }
}
