package org.haarbiter.system.operations;

import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

@Tag("versions")
@ResourceLock(TestCluster.PORTS)
class MariadbNewestRebuildIT {
    @Test
    void divergedOldPrimaryIsRebuiltAndErrantTransactionsAreSaved() throws Exception {
        RebuildIT.rebuildDivergedOldPrimary(
                TestClusterSpec.Engine.MARIADB, spec -> TestCluster.open(spec, ServerBinaries.newestMariadb()));
    }
}
