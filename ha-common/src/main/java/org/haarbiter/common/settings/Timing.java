package org.haarbiter.common.settings;

/**
 * The arbiter's intervals and timeouts. All are in ms, except the drift.
 *
 * @param heartbeatIntervalMillis the maximum time between an agent's heartbeats; a change triggers one immediately
 * @param heartbeatTimeoutMillis a member without a heartbeat for this long is suspected
 * @param leaseMillis how long a primary may stay writable after it sent a heartbeat that got a response
 * @param fenceBudgetMillis the agent starts fencing this long before its lease expires
 * @param maxClockDriftPerMille how much faster one clock may run than another, in thousandths; the wait for lease
 *     expiry is extended accordingly
 * @param replicaWaitMillis once enough replicas are sealed, the leader waits this long for the remaining reachable ones
 * @param probeTimeoutMillis a server that has not responded for this long is considered hung
 * @param electionTimeoutMillis the masters start an election after this long without a leader
 * @param minLeaseMillis the shortest lease that an agent requests, unless the kernel enforces it
 * @param suspicionTimeoutMillis a primary is suspected after this long if its host responds to nothing; 0 leaves that
 *     to the heartbeat timeout
 */
public record Timing(
        int heartbeatIntervalMillis,
        int heartbeatTimeoutMillis,
        int leaseMillis,
        int fenceBudgetMillis,
        int maxClockDriftPerMille,
        int replicaWaitMillis,
        int probeTimeoutMillis,
        int electionTimeoutMillis,
        int minLeaseMillis,
        int suspicionTimeoutMillis) {

    /** Below this, the probes would be at most 10 ms apart. */
    private static final int MIN_SUSPICION_TIMEOUT_MILLIS = 50;

    /** Presets of consistent values. */
    public enum Profile {
        /** For one LAN. */
        FAST,
        /** For sites in one region. */
        NORMAL,
        /** For masters and members in several regions. */
        WAN;

        /** The profile's values. */
        public Timing timing() {
            return switch (this) {
                case FAST -> new Timing(100, 500, 1000, 200, 10, 100, 500, 500, 1000, 250);
                case NORMAL -> new Timing(250, 1500, 3000, 500, 10, 250, 1500, 1000, 2250, 250);
                case WAN -> new Timing(1000, 6000, 10_000, 1000, 10, 1000, 6000, 3000, 6000, 1000);
            };
        }
    }

    /**
     * Reads {@code profile} (default: normal) and its overrides, and validates the constraints between the values. All
     * agents and masters of an arbiter cluster must have the same timing.
     */
    public static Timing read(SettingsSection section) {
        Timing base = section.oneOf("profile", Profile.NORMAL).timing();
        int interval = section.intAt("heartbeat-interval-millis", base.heartbeatIntervalMillis, 10, 60_000);
        int lease = section.intAt("lease-millis", base.leaseMillis, 40, 600_000);
        int fenceBudget = section.intAt("fence-budget-millis", base.fenceBudgetMillis, 10, 300_000);
        // An operator who changes the lease gets that lease.
        int minLease = lease != base.leaseMillis
                ? lease
                : Math.min(lease, Math.max(base.minLeaseMillis, shortestLeaseMillis(interval, fenceBudget)));
        Timing timing = new Timing(
                interval,
                section.intAt("heartbeat-timeout-millis", base.heartbeatTimeoutMillis, 30, 600_000),
                lease,
                fenceBudget,
                section.intAt("max-clock-drift-per-mille", base.maxClockDriftPerMille, 0, 500),
                section.intAt("replica-wait-millis", base.replicaWaitMillis, 0, 60_000),
                section.intAt("probe-timeout-millis", base.probeTimeoutMillis, 50, 600_000),
                section.intAt("election-timeout-millis", base.electionTimeoutMillis, 100, 60_000),
                section.intAt("min-lease-millis", minLease, 40, 600_000),
                section.intAt("suspicion-timeout-millis", base.suspicionTimeoutMillis, 0, 600_000));
        timing.check(section);
        return timing;
    }

    /** The shortest lease that the heartbeat interval and the fence budget allow, in ms. */
    public int shortestLeaseMillis() {
        return Math.min(minLeaseMillis, shortestLeaseMillis(heartbeatIntervalMillis, fenceBudgetMillis));
    }

    /** The shortest lease that meets the constraints of {@link #check}. */
    private static int shortestLeaseMillis(int intervalMillis, int fenceBudgetMillis) {
        return Math.max(2 * fenceBudgetMillis + 1, Math.max(fenceBudgetMillis, intervalMillis) + 3 * intervalMillis);
    }

    /**
     * An upper bound for the regular time between two probes of a writable SQL primary, in ms. It is probed at least
     * twice per suspicion timeout, and without one at every second heartbeat.
     */
    public int primaryProbeIntervalMillis() {
        return suspicionTimeoutMillis == 0
                ? 2 * heartbeatIntervalMillis
                : Math.min(heartbeatIntervalMillis, suspicionTimeoutMillis / 2);
    }

    /**
     * A copy with this fence budget, capped at the maximum that the lease allows. Its primary always gets the full
     * lease.
     */
    public Timing withFenceBudgetMillis(int desired) {
        int max = Math.min((leaseMillis - 1) / 2, leaseMillis - 3 * heartbeatIntervalMillis);
        return new Timing(
                heartbeatIntervalMillis,
                heartbeatTimeoutMillis,
                leaseMillis,
                Math.min(desired, max),
                maxClockDriftPerMille,
                replicaWaitMillis,
                probeTimeoutMillis,
                electionTimeoutMillis,
                leaseMillis,
                suspicionTimeoutMillis);
    }

    private void check(SettingsSection section) {
        atLeast(
                section,
                "heartbeat-timeout-millis",
                heartbeatTimeoutMillis,
                3,
                "heartbeat-interval-millis",
                heartbeatIntervalMillis);
        atLeast(section, "lease-millis", leaseMillis, 4, "heartbeat-interval-millis", heartbeatIntervalMillis);
        section.check(
                2 * fenceBudgetMillis < leaseMillis,
                "fence-budget-millis",
                fenceBudgetMillis,
                "must be less than half of lease-millis = " + leaseMillis / 2);
        // Otherwise two heartbeats lost in a row would already fence a healthy primary.
        section.check(
                leaseMillis - fenceBudgetMillis >= 3 * heartbeatIntervalMillis,
                "lease-millis",
                leaseMillis,
                "must be at least fence-budget-millis + 3 x heartbeat-interval-millis = "
                        + (fenceBudgetMillis + 3 * heartbeatIntervalMillis));
        int shortestLease = shortestLeaseMillis(heartbeatIntervalMillis, fenceBudgetMillis);
        section.check(
                minLeaseMillis == leaseMillis || (minLeaseMillis >= shortestLease && minLeaseMillis < leaseMillis),
                "min-lease-millis",
                minLeaseMillis,
                "must be from " + shortestLease
                        + ", which the heartbeat interval and the fence budget need, to lease-millis = " + leaseMillis);
        section.check(
                suspicionTimeoutMillis == 0 || suspicionTimeoutMillis >= MIN_SUSPICION_TIMEOUT_MILLIS,
                "suspicion-timeout-millis",
                suspicionTimeoutMillis,
                "must be 0 or at least " + MIN_SUSPICION_TIMEOUT_MILLIS);
    }

    private static void atLeast(
            SettingsSection section, String key, int value, int factor, String unit, int unitMillis) {
        section.check(
                value >= factor * unitMillis,
                key,
                value,
                "must be at least " + factor + " x " + unit + " = " + factor * unitMillis);
    }

    /**
     * The maximum duration, by this clock, of a lease granted on another host: the lease plus the drift allowance, in
     * ms.
     */
    public long leaseWithDriftMillis() {
        return leaseMillis + (leaseMillis * (long) maxClockDriftPerMille + 999) / 1000;
    }
}
