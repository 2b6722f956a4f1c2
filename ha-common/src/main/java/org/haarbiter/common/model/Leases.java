package org.haarbiter.common.model;

/** The rules about the end of a lease that masters and agents must share. */
public final class Leases {
    private static final long MIN_FENCING_MILLIS = 3_000;

    private Leases() {}

    /**
     * The time after the end of its lease in which a primary may still be closing, if its commits wait for acknowledgements. That
     * primary does no harm meanwhile. A replica is promoted once enough replicas are sealed, and then none of the old primary's writes
     * is acknowledged any more. Only an operator who accepts a loss gives up that proof, so then the masters wait this much longer.
     *
     * @param leaseMillis how long a lease lasts, in ms
     */
    public static long fencingMillis(long leaseMillis) {
        return Math.max(leaseMillis, MIN_FENCING_MILLIS);
    }
}
