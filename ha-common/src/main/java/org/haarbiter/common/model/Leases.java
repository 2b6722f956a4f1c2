package org.haarbiter.common.model;

/** The lease expiry rules shared by masters and agents. */
public final class Leases {
    private static final long MIN_FENCING_MILLIS = 3_000;

    /** See {@link #selectionWaitMillis}. */
    private static final int SELECTION_WAIT_LEASES = 3;

    /** Twice the time that the JVM of an agent has taken to start on a starved host. */
    private static final long RESTART_MILLIS = 20_000;

    private Leases() {}

    /**
     * The duration of a <i>restart lease</i>, in ms. The primary's agent requests it before a graceful stop, so that
     * the next agent has time to start. It is granted only while the log records it, so that every leader waits for it.
     */
    public static long restartMillis(long leaseMillis) {
        return leaseMillis + RESTART_MILLIS;
    }

    /** The age of a lease at which the primary's agent asks its peers to renew it, in the unit of the argument. */
    public static long peerRequestAge(long lease) {
        return lease * 2 / 5;
    }

    /**
     * How long the agent of a former primary with waiting commits puts its seal off while no candidate is selected, in
     * ms. The masters must wait longer than this for that seal.
     */
    public static long selectionWaitMillis(long leaseMillis) {
        return SELECTION_WAIT_LEASES * leaseMillis;
    }

    /**
     * The time without a master's response after which the agent of a sync replica seals it, if it has also had no
     * contact with its source for a lease. The leader may then drop it from the sync set, so it must not reconnect
     * without a new goal. In ms.
     */
    public static long ackLeaseMillis(long leaseMillis) {
        return 2 * leaseMillis;
    }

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
