package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.cluster.SiteReturnScenario;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The scenario of {@code scripts/bench.sh site --return}, with one group of each engine. */
@Tag("rebuilds")
class AutomaticRebuildIT {
    @Test
    void groupsRegainFullRedundancyWhenLostSiteReturns() throws Exception {
        RootPrivileges.assumeNetworkNamespaces();
        Path workDir = WorkDirectories.create("ha-arbiter-return-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        assertThat(SiteReturnScenario.run(2, 48, workDir, TestClusterSpec.LONG_LEASE_PROFILE, System.out::println))
                .isEmpty();
        WorkDirectories.delete(workDir);
    }
}
