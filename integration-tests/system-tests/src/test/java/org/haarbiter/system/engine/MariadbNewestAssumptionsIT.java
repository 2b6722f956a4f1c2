package org.haarbiter.system.engine;

import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("engines")
class MariadbNewestAssumptionsIT extends RealServerAssumptions {
    @Override
    String addressPrefix() {
        return "127.0.195.";
    }

    @Override
    SqlServer newServer(ServerSpec spec) {
        return new MariadbServer(spec, ServerBinaries.newestMariadb());
    }

    @Test
    void restoreIsNotTakenForCrashRecovery() throws Exception {
        checkRestoreIsNotTakenForCrashRecovery();
    }
}
