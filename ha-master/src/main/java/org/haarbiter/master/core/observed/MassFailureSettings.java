package org.haarbiter.master.core.observed;

/**
 * The limits that apply when many groups lose their primaries at once.
 *
 * @param minGroups minimum number of unreachable primaries that counts as a mass failure, which other masters must
 *     confirm; {@code minPercent} must be reached too
 * @param minPercent the minimum share of all groups, in percent
 * @param confirmTimeoutMillis how long the leader waits for confirmation from a master in another site
 * @param maxConcurrent maximum number of concurrent automatic failovers
 * @param maxConcurrentPerSite the same limit per site of the failed primary, so that one site's failure leaves slots
 *     for the others
 */
public record MassFailureSettings(
        int minGroups, int minPercent, int confirmTimeoutMillis, int maxConcurrent, int maxConcurrentPerSite) {

    /** A switch loses its slot after this many heartbeat timeouts, so that a blocked switch does not delay others. */
    static final int SLOT_EXPIRY_TIMEOUTS = 10;

    /** The default limits for this heartbeat timeout. */
    public static MassFailureSettings defaults(int heartbeatTimeoutMillis) {
        return new MassFailureSettings(3, 10, 10 * heartbeatTimeoutMillis, 512, 256);
    }
}
