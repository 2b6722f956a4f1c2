package org.haarbiter.common.settings;

/**
 * The arbiter's intervals and time limits. All are in ms, except the drift.
 *
 * @param heartbeatIntervalMillis an agent speaks at least this often; it also speaks at once when something changed
 * @param heartbeatTimeoutMillis a member unheard for so long is suspected
 * @param leaseMillis a primary may write for so long after it sent a heartbeat that was answered
 * @param fenceBudgetMillis the agent begins to fence itself this long before its lease ends
 * @param maxClockDriftPerMille how much faster one clock may run than another, in thousandths; the wait for a lease's end is that much
 *     longer
 * @param replicaWaitMillis once enough replicas have sealed, the leader waits this long for the other reachable ones
 * @param probeTimeoutMillis a server that hasn't answered for so long counts as hung
 * @param processPollIntervalMillis how often the agent probes the state of the server's process
 * @param electionTimeoutMillis the masters elect another leader after so long without one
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

    /** Values that fit each other. */
    public enum Profile {
        /** For one LAN. */
        FAST,
        /** For data centres of one region. */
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
     * Reads {@code profile} (normal where absent) and what overrides it, and checks the relations between the values.
     * Agents and masters of one arbiter must be given the same.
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

    /** A copy with this fence budget, or with the largest budget that the lease leaves room for. */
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

    /** How long a lease granted elsewhere may still be running by this clock, in ms: the lease and the drift allowance. */
    public long leaseWithDriftMillis() {
        return leaseMillis + (leaseMillis * (long) maxClockDriftPerMille + 999) / 1000;
    }
}
