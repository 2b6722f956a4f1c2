package org.haarbiter.dns.server;

/**
 * How stale this server's data may be.
 *
 * @param appliedIndex the index of the last log entry reflected in the answers; 0 or more
 * @param leaderLastSeenMillisAgo the monotonic time since the last contact with the leader; 0 on the leader itself, -1
 *     if there has been no contact since startup
 */
public record Staleness(long appliedIndex, long leaderLastSeenMillisAgo) {}
