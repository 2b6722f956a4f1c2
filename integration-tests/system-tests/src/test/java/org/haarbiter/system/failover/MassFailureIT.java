package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.haarbiter.testkit.cluster.SiteLossScenario;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The loss of a site under a limit on concurrent failovers, with a fleet small enough for a busy machine. No timing is
 * asserted.
 */
@Tag("failover")
class MassFailureIT {

    /** The site has the leader and the primaries of several groups. */
    @Test
    void everyGroupIsWritableAgainAfterSiteLoss() throws Exception {
        int groups = 6;
        Path workDir = WorkDirectories.create("ha-arbiter-site-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        // Two concurrent failovers. The queue can drain before it is observed, so MassFailureTest covers queueing.
        SiteLossScenario.Outcome outcome = SiteLossScenario.run(
                groups, workDir, "normal", "mass-failure: {max-concurrent-failovers-per-site: 2}\n");
        assertThat(outcome.writeMillis()).hasSize(groups);
        assertThat(outcome.dnsMillis()).isPositive();
        WorkDirectories.delete(workDir);
    }
}
