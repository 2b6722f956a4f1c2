package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.SortedMap;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.WriteWorkload;

/**
 * The HA system that manages a test cluster's group: the arbiter, or another system that it is compared with. Not
 * thread-safe.
 */
public interface HaSystem {

    /** The name of the HA system in result tables. */
    String label();

    /** Waits until all members have joined and one of them is the primary; returns the primary. */
    DatabaseServer awaitRecovered(Duration timeout) throws IOException;

    /** Waits until a switch has completed and clients can discover the primary; returns the primary. */
    DatabaseServer awaitSettled(Duration timeout) throws IOException;

    /** The target through which the given kind of client discovers the primary. */
    WriteWorkload.Target target(FailoverRun.Client client);

    /** Requests a switchover. Does not wait for it. */
    void switchOver() throws IOException;

    /** The duration of each phase of the last switch, in ms; empty if the system does not record phases. */
    SortedMap<String, Double> phases();
}
