package org.haarbiter.agent.engine.redis;

import org.haarbiter.agent.process.ServerProcess;

/**
 * The Redis process that listens at the address.
 *
 * @param runId the server's {@code run_id}; empty if it has never responded
 */
record RedisProcess(ServerProcess process, String runId) {

    /** The unique identifier of the process. */
    String instance() {
        return process.instance();
    }
}
