package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.WriteWorkload;

/** The HA system that consists of the test cluster's own masters and agents. */
public record ArbiterSystem(TestCluster cluster) implements HaSystem {

    @Override
    public String label() {
        return "ha-arbiter";
    }

    @Override
    public DatabaseServer awaitRecovered(Duration timeout) throws IOException {
        cluster.recover(timeout);
        return cluster.awaitPrimary(timeout);
    }

    @Override
    public DatabaseServer awaitSettled(Duration timeout) {
        cluster.api().awaitPublished(TestCluster.GROUP, timeout);
        return cluster.awaitPrimary(timeout);
    }

    @Override
    public WriteWorkload.Target target(FailoverRun.Client client) {
        return switch (client) {
            case DNS -> cluster.dns().writeTarget();
            case VIP -> cluster.servers().virtualIpTarget(TestTopology.VIRTUAL_IPS.get(0));
            case ANY -> cluster.servers().anyMemberTarget();
            case SENTINEL -> new WriteWorkload.Sentinels(cluster.masters().sentinelAddresses(), TestCluster.GROUP);
        };
    }

    @Override
    public void switchOver() throws IOException {
        cluster.switchOver("", "measuring a switchover");
    }

    @Override
    public SortedMap<String, Double> phases() {
        return new TreeMap<>(cluster.api().phases(TestCluster.GROUP));
    }
}
