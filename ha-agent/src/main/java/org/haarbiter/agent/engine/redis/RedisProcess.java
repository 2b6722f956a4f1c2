package org.haarbiter.agent.engine.redis;

import org.haarbiter.agent.process.ServerProcess;

/**
 * The process that serves the address.
 *
 * @param runId the server's name for its current run; empty if it has never answered
 */
record RedisProcess(ServerProcess process, String runId) {

    /** The permanent name of the process. */
    String instance() {
        return process.instance();
    }
}
