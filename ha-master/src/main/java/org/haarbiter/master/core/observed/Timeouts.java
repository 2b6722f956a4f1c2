package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.Leases;
import org.jspecify.annotations.Nullable;

/**
 * The times by which the rules judge. Milliseconds unless the name says otherwise.
 *
 * @param heartbeatTimeoutMillis the silence after which a member is suspect
 * @param leaseMillis how long a primary may write after the heartbeat that was answered
 * @param maxClockDriftPerMille allowance for clocks that run at different speeds, in thousandths of the lease
 * @param replicaWaitMillis how long to wait for the remaining reachable replicas once the switch has begun
 * @param waits how long a step may take, or must have lasted, before the leader goes on
 * @param policies the policies that groups get on adoption
 * @param onQuorumLoss the behaviour of primaries without masters
 * @param massFailure the limits that apply when many groups lose their primaries at once
 * @param cooldown the wait between two automatic failovers of a group
 * @param readMaxLagMillis the largest lag of a replica that reading clients are sent to
 * @param hooks how switches wait for the executables that are run beside them
 */
public record Timeouts(
        int heartbeatTimeoutMillis,
        int leaseMillis,
        int maxClockDriftPerMille,
        int replicaWaitMillis,
        Waits waits,
        DefaultPolicies policies,
        QuorumLossPolicy onQuorumLoss,
        MassFailureSettings massFailure,
        FailoverCooldown cooldown,
        int readMaxLagMillis,
        HookTimeouts hooks) {
    /**
     * How long a step may take, or must have lasted, before the leader goes on.
     *
     * @param drainTimeoutMillis how long a planned switch may keep the primary drained before it is given up. Also how long a manual
     *     failover, or any failover of a Redis group, waits for a replica that runs and isn't sealed
     * @param adoptionDelayMillis how long an unambiguous topology must have stood before it is adopted
     * @param syncReplicaTimeoutMillis how long commits may wait for acknowledgements that nobody gives before fewer are asked for
     */
    public record Waits(int drainTimeoutMillis, int adoptionDelayMillis, int syncReplicaTimeoutMillis) {}

    /** The lowest possible limit on a candidate's lag, in ms. */
    public static long minLagLimitMillis(
            int leaseMillis, int maxClockDriftPerMille, int heartbeatTimeoutMillis, int replicaWaitMillis) {
        return leaseMillis * (1_000L + maxClockDriftPerMille) / 1_000 + heartbeatTimeoutMillis + replicaWaitMillis;
    }

    /** Why a candidate's lag can't be limited to so many milliseconds; null where it can. */
    public @Nullable String lagLimitProblem(long maxLagMillis) {
        long min = minLagLimitMillis(leaseMillis, maxClockDriftPerMille, heartbeatTimeoutMillis, replicaWaitMillis);
        return maxLagMillis > 0 && maxLagMillis < min
                ? "max-lag-millis is " + maxLagMillis + " (must be at least " + min
                        + ", a lease, a silence and the gathering of replicas: within less a host that falls silent is never"
                        + " known to have stopped)"
                : null;
    }

    /** How long after the newest possible renewal a lease has surely run out, in nanoseconds. */
    long leaseWaitNanos() {
        return nanos(leaseMillis) * (1_000 + maxClockDriftPerMille) / 1_000;
    }

    /** The time after the end of its lease by which a primary whose commits wait for acknowledgements has surely closed, in nanoseconds. */
    long fenceWaitNanos() {
        return nanos(Leases.fencingMillis(leaseMillis)) * (1_000 + maxClockDriftPerMille) / 1_000;
    }

    public static long nanos(long millis) {
        return millis * 1_000_000;
    }
}
