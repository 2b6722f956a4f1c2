package org.haarbiter.agent.engine.mysql;

import org.haarbiter.common.model.position.Position;

/**
 * The answer to the statement that every tick asks: cheap, and without any lock that a stuck server may hold.
 *
 * @param applied the transactions that have been executed here
 * @param purged the applied transactions that aren't in the binary logs any more
 */
record ProbeResult(String serverId, String version, boolean writable, Position applied, String purged) {}
