package org.haarbiter.system.operations;

import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.parallel.ResourceLock;

@Tag("versions")
@ResourceLock(TestCluster.PORTS)
class MariadbNewestAdoptionIT extends SqlAdoptionContract {
    @Override
    SqlServer newMariadb(ServerSpec spec) {
        return new MariadbServer(spec, ServerBinaries.newestMariadb());
    }
}
