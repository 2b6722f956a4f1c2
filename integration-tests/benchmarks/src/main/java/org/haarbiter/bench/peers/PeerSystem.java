package org.haarbiter.bench.peers;

import java.io.IOException;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;

/** A failover system with one choice of settings: a row of the comparison. */
interface PeerSystem {
    /** The name on the command line and in the results. */
    String name();

    Engine engine();

    /** True for the shortest timeouts that work, false for the defaults. */
    boolean tuned();

    /** The name of the settings on the command line and in the results. */
    default String settings() {
        return tuned() ? "tuned" : "defaults";
    }

    /**
     * The product and the version that its program reports.
     *
     * @throws IllegalStateException if it is not installed; the message gives the remedy
     */
    String version() throws IOException, InterruptedException;

    /**
     * Starts the servers and the system, and returns once it would replace the first server, which is the primary.
     *
     * @return the system's usual way for an application to reach the primary
     */
    ClientRoute.Factory start(Testbed testbed) throws Exception;
}
