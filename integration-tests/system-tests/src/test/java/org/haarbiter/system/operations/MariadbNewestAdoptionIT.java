package org.haarbiter.system.operations;

import org.haarbiter.testkit.MariadbServer;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.ServerSpec;
import org.haarbiter.testkit.SqlServer;
import org.haarbiter.testkit.cluster.TestCluster;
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
