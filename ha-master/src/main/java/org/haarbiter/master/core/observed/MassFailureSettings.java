package org.haarbiter.master.core.observed;

/**
 * The limits that a leader observes when many groups lose their primaries at once.
 *
 * @param minGroups the number of primaries silent at once that, with {@code minPercent}, makes the leader ask other masters
 *     first
 * @param minPercent the share of all groups that those primaries must reach, in percent
 * @param confirmTimeoutMillis the longest wait for a master in another site to confirm a silence, before the leader acts on it
 * @param maxConcurrent how many groups switch automatically at the same time
 * @param maxConcurrentPerSite that limit for groups whose primaries were in one site, so that one site's storm leaves turns to the others
 */
public record MassFailureSettings(
        int minGroups, int minPercent, int confirmTimeoutMillis, int maxConcurrent, int maxConcurrentPerSite) {

    /** A switch gives up its turn after this many silences: it is waiting for something, and other switches needn't. */
    static final int SLOT_EXPIRY_TIMEOUTS = 10;

    /** The default limits for this silence. */
    public static MassFailureSettings defaults(int heartbeatTimeoutMillis) {
        return new MassFailureSettings(3, 10, 10 * heartbeatTimeoutMillis, 128, 64);
    }
}
