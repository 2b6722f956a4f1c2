package org.haarbiter.bench.peers;

import java.io.IOException;
import java.sql.SQLException;
import java.util.List;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;

/** HA Arbiter with three masters, at its default timing profile and durability. */
record ArbiterPeer(Engine engine) implements PeerSystem {
    static final String NAME = "arbiter";

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public boolean tuned() {
        return false;
    }

    @Override
    public String version() throws IOException, InterruptedException {
        return "HA Arbiter "
                + Testbed.output(List.of(Checkout.launcher("hactl"), "--version"))
                        .replaceFirst("^\\D*(\\S+).*", "$1");
    }

    @Override
    public TestCluster start(Testbed testbed) throws IOException, SQLException {
        TestCluster cluster = testbed.startWithArbiter();
        cluster.awaitPrimary(Testbed.START_TIMEOUT);
        cluster.api().awaitRecovered(TestCluster.GROUP, Testbed.SERVERS, Testbed.START_TIMEOUT);
        cluster.api().awaitStable();
        return cluster;
    }
}
