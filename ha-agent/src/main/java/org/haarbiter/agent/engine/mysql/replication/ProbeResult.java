package org.haarbiter.agent.engine.mysql.replication;

import org.haarbiter.common.model.position.Position;

/**
 * The result of the query that every probe runs. The query is cheap and takes no lock that a stuck server may hold.
 *
 * @param applied the transactions executed on this server
 * @param waitingCommits see {@link org.haarbiter.common.model.report.AckStatus#waitingCommits}
 * @param purged the applied transactions that are no longer in the binary logs
 * @param threadHandling the server's {@code thread_handling}
 */
public record ProbeResult(
        String serverId,
        String version,
        boolean writable,
        Position applied,
        String waitingCommits,
        String purged,
        String threadHandling) {}
