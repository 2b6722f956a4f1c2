package org.haarbiter.common.model;

/** The lease expiry rules shared by masters and agents. */
public final class Leases {
    private static final long MIN_FENCING_MILLIS = 3_000;

    private Leases() {}

    /**
     * How long after its lease expires a primary whose commits wait for acks may take to finish fencing. This is safe:
     * a replica is promoted only when enough replicas are sealed, after which no write on the old primary is
     * acknowledged. If an operator accepts data loss, that proof does not apply, and the masters also wait for this
     * time.
     *
     * @param leaseMillis the lease duration in ms
     */
    public static long fencingMillis(long leaseMillis) {
        return Math.max(leaseMillis, MIN_FENCING_MILLIS);
    }
}
