package org.haarbiter.master.core.hearing;

import org.haarbiter.words.Leases;
import org.jspecify.annotations.Nullable;

/**
 * The times by which the rules judge. Milliseconds unless the name says otherwise.
 *
 * @param silenceMillis the silence after which a member is suspect
 * @param leaseMillis how long a primary may write after the heartbeat that was answered
 * @param driftPerMille allowance for clocks that run at different speeds, in thousandths of the lease
 * @param gatherMillis how long to wait for the remaining reachable replicas once the switch has begun
 * @param waits how long a step may take, or must have lasted, before the leader goes on
 * @param policies the policies that groups get on adoption
 * @param whenArbiterLost the behaviour of primaries without masters
 * @param storms the limits that apply when many groups lose their primaries at once
 * @param blocking the wait between two automatic failovers of a group
 * @param readMaxLagMillis the largest lag of a replica that reading clients are sent to
 * @param hooks how switches wait for the executables that are run beside them
 */
public record Limits(
        int silenceMillis,
        int leaseMillis,
        int driftPerMille,
        int gatherMillis,
        Waits waits,
        Policies policies,
        WhenArbiterLost whenArbiterLost,
        Storms storms,
        Blocking blocking,
        int readMaxLagMillis,
        Hooks hooks) {
    /**
     * How long a step may take, or must have lasted, before the leader goes on.
     *
     * @param drainMillis how long a planned switch may keep the primary drained before it is given up. Also how long a manual
     *     failover, or any failover of a Redis group, waits for a replica that runs and isn't sealed
     * @param adoptMillis how long an unambiguous topology must have stood before it is adopted
     * @param noAcknowledgerMillis how long commits may wait for acknowledgements that nobody gives before fewer are asked for
     */
    public record Waits(int drainMillis, int adoptMillis, int noAcknowledgerMillis) {}

    /** The lowest possible limit on a candidate's lag, in ms. */
    public static long leastLagMillis(int leaseMillis, int driftPerMille, int silenceMillis, int gatherMillis) {
        return leaseMillis * (1_000L + driftPerMille) / 1_000 + silenceMillis + gatherMillis;
    }

    /** Why a candidate's lag can't be limited to so many milliseconds; null where it can. */
    public @Nullable String tooShort(long maxLagMillis) {
        long least = leastLagMillis(leaseMillis, driftPerMille, silenceMillis, gatherMillis);
        return maxLagMillis > 0 && maxLagMillis < least
                ? "max-lag-millis is " + maxLagMillis + " (must be at least " + least
                        + ", a lease, a silence and the gathering of replicas: within less a host that falls silent is never"
                        + " known to have stopped)"
                : null;
    }

    /** How long after the newest possible renewal a lease has surely run out, in nanoseconds. */
    long leaseWaitNanos() {
        return nanos(leaseMillis) * (1_000 + driftPerMille) / 1_000;
    }

    /** The time after the end of its lease by which a primary whose commits wait for acknowledgements has surely closed, in nanoseconds. */
    long closingWaitNanos() {
        return nanos(Leases.closingMillis(leaseMillis)) * (1_000 + driftPerMille) / 1_000;
    }

    public static long nanos(long millis) {
        return millis * 1_000_000;
    }
}
