package org.haarbiter.dns.server;

/**
 * The possible age of this server's data.
 *
 * @param appliedIndex the last log entry that the answers come from; 0 or more
 * @param leaderLastSeenMillisAgo the time since the leader was last heard, on the monotonic clock. It is 0 at the leader itself, -1 if
 *     no leader was heard since the start
 */
public record Staleness(long appliedIndex, long leaderLastSeenMillisAgo) {}
