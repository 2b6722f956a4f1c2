package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.goal.StampAuthenticator;
import org.haarbiter.master.core.state.Group;
import org.jspecify.annotations.Nullable;

/**
 * The masters' settings that the rules use. Milliseconds unless the name says otherwise.
 *
 * @param heartbeatTimeoutMillis the time without a heartbeat after which a member is unreachable
 * @param leaseMillis how long a primary may accept writes after a heartbeat that renewed its lease
 * @param maxClockDriftPerMille allowance for clock drift, in thousandths of the lease
 * @param replicaWaitMillis how long to wait for the remaining reachable replicas once the switch has started
 * @param waits timeouts and delays of individual steps
 * @param policies the policies that groups get on adoption
 * @param onQuorumLoss the behaviour of primaries without masters
 * @param massFailure the limits that apply when many groups lose their primaries at once
 * @param cooldown the wait between two automatic failovers of a group
 * @param readMaxLagMillis the maximum lag of a replica that serves reads
 * @param hooks how long switches wait for hooks
 * @param rebuilds the limits on automatic rebuilds
 * @param stamps signs and verifies the agents' stamps
 */
public record RuleSettings(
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
        HookTimeouts hooks,
        RebuildLimits rebuilds,
        StampAuthenticator stamps) {
    /** Uses the default limits on automatic rebuilds, and authenticates no agent. */
    public RuleSettings(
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
        this(
                heartbeatTimeoutMillis,
                leaseMillis,
                maxClockDriftPerMille,
                replicaWaitMillis,
                waits,
                policies,
                onQuorumLoss,
                massFailure,
                cooldown,
                readMaxLagMillis,
                hooks,
                RebuildLimits.DEFAULTS,
                StampAuthenticator.DISABLED);
    }
    /**
     * Timeouts and delays of individual steps.
     *
     * @param drainTimeoutMillis how long a switchover may keep the primary drained before it is aborted. Also how long
     *     a manual failover, or any failover of a Redis group, waits for a running replica to be sealed
     * @param adoptionDelayMillis how long an unambiguous topology must be stable before it is adopted
     * @param syncReplicaTimeoutMillis how long commits may block on missing acks before the required acks are lowered
     * @param heartbeatIntervalMillis the longest time between two reports of a healthy agent
     */
    public record Waits(
            int drainTimeoutMillis,
            int adoptionDelayMillis,
            int syncReplicaTimeoutMillis,
            int heartbeatIntervalMillis) {
        /**
         * How long a sync replica may fail before another takes its place, in ns. Commits then continue within the
         * timeout.
         */
        public long standInDelayNanos() {
            return Nanos.ofMillis(syncReplicaTimeoutMillis) / 2;
        }

        /**
         * The same if that replica is known to be cut off. It is not shorter, because a site often fails in parts: if
         * only its links fail first, its own replicas must not take over the acks.
         */
        public long cutOffDelayNanos() {
            return Nanos.ofMillis(syncReplicaTimeoutMillis) / 10;
        }
    }

    /** A copy with these policies. */
    public RuleSettings withPolicies(DefaultPolicies other) {
        return new RuleSettings(
                heartbeatTimeoutMillis,
                leaseMillis,
                maxClockDriftPerMille,
                replicaWaitMillis,
                waits,
                other,
                onQuorumLoss,
                massFailure,
                cooldown,
                readMaxLagMillis,
                hooks,
                rebuilds,
                stamps);
    }

    /** The lowest possible limit on a candidate's lag, in ms. */
    public static long minLagLimitMillis(
            int leaseMillis, int maxClockDriftPerMille, int heartbeatTimeoutMillis, int replicaWaitMillis) {
        return leaseMillis * (1_000L + maxClockDriftPerMille) / 1_000 + heartbeatTimeoutMillis + replicaWaitMillis;
    }

    /** The reason why this lag limit is invalid; null if it is valid. */
    public @Nullable String lagLimitProblem(long maxLagMillis) {
        long min = minLagLimitMillis(leaseMillis, maxClockDriftPerMille, heartbeatTimeoutMillis, replicaWaitMillis);
        return maxLagMillis > 0 && maxLagMillis < min
                ? "max-lag-millis must be at least " + min + " (lease + heartbeat timeout + replica wait), got "
                        + maxLagMillis + "; a lower value prevents failover from an unreachable host"
                : null;
    }

    /** The time after the latest possible renewal by which a lease has certainly expired, in nanoseconds. */
    long leaseWaitNanos() {
        return Nanos.ofMillis(leaseMillis) * (1_000 + maxClockDriftPerMille) / 1_000;
    }

    /** The same for a restart lease. */
    long restartWaitNanos() {
        return Nanos.ofMillis(Leases.restartMillis(leaseMillis)) * (1_000 + maxClockDriftPerMille) / 1_000;
    }

    /**
     * The time after lease expiry by which a primary whose commits wait for acks is certainly fenced, in nanoseconds.
     */
    long fenceWaitNanos() {
        return Nanos.ofMillis(Leases.fencingMillis(leaseMillis)) * (1_000 + maxClockDriftPerMille) / 1_000;
    }

    /** The longest pause of its primary that a group which can lose writes waits for, in ms. */
    public long maxPauseMillis(Group group) {
        return group.policy().maxPauseMillis() == 0
                ? leaseMillis
                : group.policy().maxPauseMillis();
    }
}
