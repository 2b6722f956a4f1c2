package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.SortedMap;
import org.haarbiter.testkit.DatabaseServer;
import org.haarbiter.testkit.WriteWorkload;

/** The system that keeps a test cluster's group available: this arbiter, or another system that it is compared with. One thread. */
public interface HaSystem {

    /** The HA system's name in tables. */
    String label();

    /** Waits until all members are there and one of them is primary; returns the primary. */
    DatabaseServer awaitRecovered(Duration timeout) throws IOException;

    /** Waits until a switch is over, as seen by a client that asks for the primary; returns the primary. */
    DatabaseServer awaitSettled(Duration timeout) throws IOException;

    /** The target at which the given kind of client looks for the primary. */
    WriteWorkload.Target target(FailoverRun.Client client);

    /** Asks for a planned switch; returns at once. */
    void switchOver() throws IOException;

    /** How long each part of the last switch took, in ms, where that is on record. */
    SortedMap<String, Double> phases();
}
