package org.haarbiter.agent.engine.inspect;

import org.haarbiter.common.model.HostPort;

/**
 * Runs an engine's checks and its adoption planner over TCP, with a read-only account. No method changes a server. Each
 * call opens and closes its own connections. Confined to one thread.
 */
public interface ServerInspector {
    /** The default name of the agent's account, which the checks do not treat as an application's. */
    String AGENT_USER = "ha_agent";

    /** The same for the replication account of MySQL and MariaDB. */
    String REPLICATION_USER = "ha_repl";

    /** Reads a server's place in its replication topology. */
    TopologyNode locate(HostPort address) throws InspectionException;

    /** Checks a server that {@link #locate} has found. A check that cannot run is listed in the result. */
    ServerAssessment assess(TopologyNode server) throws InspectionException;
}
