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
 * @param processPollIntervalMillis how often the agent polls the state of the server process
 * @param electionTimeoutMillis the masters start an election after this long without a leader
 */
public record Timing(
        int heartbeatIntervalMillis,
        int heartbeatTimeoutMillis,
        int leaseMillis,
        int fenceBudgetMillis,
        int maxClockDriftPerMille,
        int replicaWaitMillis,
        int probeTimeoutMillis,
        int processPollIntervalMillis,
        int electionTimeoutMillis) {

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
                case FAST -> new Timing(100, 500, 1000, 200, 10, 100, 500, 1, 500);
                case NORMAL -> new Timing(250, 1500, 3000, 500, 10, 250, 1500, 2, 1000);
                case WAN -> new Timing(1000, 6000, 10_000, 1000, 10, 1000, 6000, 5, 3000);
            };
        }
    }

    /**
     * Reads {@code profile} (default: normal) and its overrides, and validates the constraints between the values. All
     * agents and masters of an arbiter cluster must have the same timing.
     */
    public static Timing read(SettingsSection section) {
        Timing base = section.oneOf("profile", Profile.NORMAL).timing();
        Timing timing = new Timing(
                section.intAt("heartbeat-interval-millis", base.heartbeatIntervalMillis, 10, 60_000),
                section.intAt("heartbeat-timeout-millis", base.heartbeatTimeoutMillis, 30, 600_000),
                section.intAt("lease-millis", base.leaseMillis, 40, 600_000),
                section.intAt("fence-budget-millis", base.fenceBudgetMillis, 10, 300_000),
                section.intAt("max-clock-drift-per-mille", base.maxClockDriftPerMille, 0, 500),
                section.intAt("replica-wait-millis", base.replicaWaitMillis, 0, 60_000),
                section.intAt("probe-timeout-millis", base.probeTimeoutMillis, 50, 600_000),
                section.intAt("process-poll-interval-millis", base.processPollIntervalMillis, 1, 1000),
                section.intAt("election-timeout-millis", base.electionTimeoutMillis, 100, 60_000));
        timing.check(section);
        return timing;
    }

    /** A copy with this fence budget, capped at the maximum that the lease allows. */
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
                processPollIntervalMillis,
                electionTimeoutMillis);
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
        atLeast(
                section,
                "probe-timeout-millis",
                probeTimeoutMillis,
                2,
                "process-poll-interval-millis",
                processPollIntervalMillis);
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
