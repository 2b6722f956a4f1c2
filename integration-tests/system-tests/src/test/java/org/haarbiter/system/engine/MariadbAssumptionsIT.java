package org.haarbiter.system.engine;

import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("engines")
class MariadbAssumptionsIT extends RealServerAssumptions {
    @Override
    String addressPrefix() {
        return "127.0.194.";
    }

    @Override
    SqlServer newServer(ServerSpec spec) {
        return new MariadbServer(spec);
    }

    @Test
    void restoreIsNotTakenForCrashRecovery() throws Exception {
        checkRestoreIsNotTakenForCrashRecovery();
    }
}
