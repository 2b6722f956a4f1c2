package org.haarbiter.system.client;

import org.haarbiter.testkit.server.MariadbServer;
import org.junit.jupiter.api.Tag;

@Tag("applications")
class MariadbDifferentialIT extends DifferentialContract {
    MariadbDifferentialIT() {
        super(MariadbServer::new);
    }
}
