package org.haarbiter.sim;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.master.core.commands.CommandArguments;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.endpoints.RiseFallCounter;
import org.jspecify.annotations.Nullable;

/**
 * Simulates non-database endpoints that go up and down, the masters' health checks of them, and an operator who drains
 * them and overrides their health.
 */
final class SimEndpoints {
    private static final String GROUP = "web";
    private static final int INTERVAL_MILLIS = 300;
    private static final EndpointCheck CHECK =
            new EndpointCheck(CheckKind.TCP, 443, "", "", 0, "", "", false, false, INTERVAL_MILLIS, 200, 2, 2);

    /** The time without a probe after which a master no longer reports on an endpoint. */
    private static final long STALE_NANOS = 3L * INTERVAL_MILLIS * 1_000_000;

    /**
     * The maximum age of a check result that a leader may act on. It allows for the checks, the delivery of the
     * reports, and the time for which a report stays valid.
     */
    private static final long MAX_RESULT_AGE_NANOS = 6_000_000_000L;

    /** One master's checks of the endpoints. */
    private static final class CheckState {
        long setIndex;
        final TreeMap<String, RiseFallCounter> counters = new TreeMap<>();
        final TreeMap<String, Long> probedNanos = new TreeMap<>();
    }

    /** The time of each master's last successful and last failed probe of one endpoint. */
    private static final class ProbeTimes {
        final TreeMap<String, Long> success = new TreeMap<>();
        final TreeMap<String, Long> failure = new TreeMap<>();
    }

    private interface OverrideFactory {
        AdminCommand create(String group, String endpoint, String actor, String reason);
    }

    private static final List<OverrideFactory> OVERRIDES = List.of(
            AdminCommand.DrainEndpoint::new,
            AdminCommand.UndrainEndpoint::new,
            AdminCommand.OverrideEndpoint::new,
            AdminCommand.OverrideEndpointUp::new,
            AdminCommand.OverrideEndpointDown::new,
            AdminCommand.ClearEndpointOverride::new);

    private final World world;
    private final SeededRandom random;
    private final TreeMap<String, Boolean> up = new TreeMap<>();
    private final TreeMap<String, CheckState> checks = new TreeMap<>();
    private final TreeMap<String, ProbeTimes> probeTimes = new TreeMap<>();
    private final int minHealthy;

    SimEndpoints(World world, SeededRandom random) {
        this.world = world;
        this.random = random;
        for (int i = 1; i <= 3; i++) {
            up.put("e" + i, true);
            probeTimes.put("e" + i, new ProbeTimes());
            world.sites.put("e" + i, "s" + i);
        }
        this.minHealthy = random.nextInt(3);
    }

    void start() {
        up.keySet().forEach(this::flap);
        runOperator();
    }

    private void flap(String endpoint) {
        world.eventQueue.schedule(random.millis(500, 5_000), () -> {
            if (!world.healed) {
                up.merge(endpoint, false, (wasUp, ignored) -> !wasUp);
                world.eventQueue.log(
                        "endpoint " + endpoint + (Boolean.TRUE.equals(up.get(endpoint)) ? " starts" : " stops"));
                flap(endpoint);
            }
        });
    }

    /** Ensures that at least one endpoint is up when the faults heal. Other endpoints that are down stay down. */
    void heal() {
        if (up.values().stream().noneMatch(Boolean::booleanValue)) {
            up.put("e" + (1 + random.nextInt(3)), true);
        }
    }

    private void runOperator() {
        world.eventQueue.schedule(random.millis(300, 1_500), () -> {
            EndpointGroup group = committed();
            if (group == null) {
                world.command(
                        new AdminCommand.SetEndpoints(GROUP, CommandArguments.toSpec(desired()), "operator", "new"));
            } else if (random.percent(world.healed ? 100 : 20)) {
                override(group);
            }
            runOperator();
        });
    }

    private void override(EndpointGroup group) {
        if (world.healed) {
            group.endpoints().forEach((endpoint, entry) -> {
                CheckedEndpoint.ManualOverride manual = entry.state().override();
                if (manual != null) {
                    boolean drained = manual.mode() == CheckedEndpoint.OverrideMode.DRAINED;
                    override(
                            endpoint,
                            drained ? AdminCommand.UndrainEndpoint::new : AdminCommand.ClearEndpointOverride::new);
                }
            });
            return;
        }
        override("e" + (1 + random.nextInt(3)), OVERRIDES.get(random.nextInt(OVERRIDES.size())));
    }

    private void override(String endpoint, OverrideFactory action) {
        world.command(action.create(GROUP, endpoint, "operator", "work"));
    }

    private @Nullable EndpointGroup committed() {
        return world.invariants.latestState().endpoints().get(GROUP);
    }

    private EndpointGroup desired() {
        TreeMap<String, CheckedEndpoint> endpoints = new TreeMap<>();
        for (String endpoint : up.keySet()) {
            endpoints.put(
                    endpoint,
                    new CheckedEndpoint(
                            "10.0.0." + endpoint.substring(1),
                            "",
                            1,
                            0,
                            0,
                            new CheckedEndpoint.State(CheckedEndpoint.Health.UNCHECKED, "", 0, false, null)));
        }
        return new EndpointGroup(GROUP, 5, EndpointGroup.Mode.ALL, minHealthy, CHECK, new TreeMap<>(), 0, 0, endpoints);
    }

    // ---- checks

    /** Starts the health checks of a newly started master, with no previous results. */
    void onMasterStarted(SimMaster master) {
        CheckState state = new CheckState();
        checks.put(master.name, state);
        for (String endpoint : up.keySet()) {
            probe(master, state, endpoint);
        }
    }

    private void probe(SimMaster master, CheckState state, String endpoint) {
        master.schedule(random.millis(INTERVAL_MILLIS * 9 / 10, INTERVAL_MILLIS * 11 / 10), () -> {
            EndpointGroup group = master.arbiter().state().endpoints().get(GROUP);
            if (group != null) {
                if (state.setIndex != group.setIndex()) {
                    state.setIndex = group.setIndex();
                    state.counters.clear();
                }
                boolean success = Boolean.TRUE.equals(up.get(endpoint))
                        && !world.network.isCut(master.name, endpoint)
                        && !world.network.isCut(endpoint, master.name);
                state.counters
                        .computeIfAbsent(endpoint, e -> new RiseFallCounter(CHECK.rise(), CHECK.fall()))
                        .recordResult(success);
                state.probedNanos.put(endpoint, master.clock());
                ProbeTimes times = probeTimes.computeIfAbsent(endpoint, e -> new ProbeTimes());
                (success ? times.success : times.failure).put(master.name, world.eventQueue.now());
            }
            probe(master, state, endpoint);
        });
    }

    /** Builds a master's report of its recent health check results. */
    EndpointReport report(SimMaster master) {
        CheckState state = checks.getOrDefault(master.name, new CheckState());
        TreeMap<String, EndpointReport.CheckResult> results = new TreeMap<>();
        state.counters.forEach((endpoint, counter) -> {
            Boolean healthy = counter.healthy();
            long age = master.clock() - state.probedNanos.getOrDefault(endpoint, Long.MIN_VALUE / 2);
            if (healthy != null && age < STALE_NANOS) {
                results.put(endpoint, new EndpointReport.CheckResult(healthy, healthy ? "connected" : "refused"));
            }
        });
        return new EndpointReport(
                new TreeMap<>(Map.of(GROUP, new EndpointReport.GroupResults(state.setIndex, results))));
    }

    // ---- invariants

    /**
     * Checks that a majority of the masters recently observed each health change that the leader is about to propose.
     */
    void checkMajority(SimMaster leader, DnsEntries.EndpointHealthChanged entry) {
        entry.changes()
                .getOrDefault(GROUP, new DnsEntries.EndpointHealthChanged.GroupVerdicts(0, new TreeMap<>()))
                .verdicts()
                .forEach((endpoint, verdict) -> {
                    ProbeTimes times = probeTimes.getOrDefault(endpoint, new ProbeTimes());
                    long since = world.eventQueue.now() - MAX_RESULT_AGE_NANOS;
                    List<String> agreeing = (verdict.healthy() ? times.success : times.failure)
                            .entrySet().stream()
                                    .filter(probeTime -> probeTime.getValue() >= since)
                                    .map(Map.Entry::getKey)
                                    .toList();
                    if (agreeing.size() <= world.masters.size() / 2) {
                        throw world.invariants.violation(
                                "12 endpoint health needs a majority",
                                leader.name + " marks " + endpoint + (verdict.healthy() ? " healthy" : " unhealthy")
                                        + ", but only " + agreeing + " of " + world.masters.size() + " masters"
                                        + " have recently observed that");
                    }
                });
    }

    /** Checks the endpoints' invariant after a state has been committed. */
    void onApplied() {
        EndpointGroup group = committed();
        if (group == null) {
            return;
        }
        if (group.served().isEmpty()) {
            throw world.invariants.violation(
                    "13 eligible endpoints are served", "no endpoint is served out of " + group);
        }
        long eligible = group.endpoints().values().stream()
                .filter(CheckedEndpoint::isEligible)
                .count();
        long served = group.served().size();
        if (eligible < Math.max(1, group.minHealthy()) && served < eligible) {
            throw world.invariants.violation(
                    "13 eligible endpoints are served", "not all eligible endpoints are served: " + group);
        }
    }

    /** Returns why the served endpoints are wrong after the faults have healed; null if they are correct. */
    @Nullable
    String unhealthyReason() {
        EndpointGroup group = committed();
        if (group == null) {
            return "no endpoints are set";
        }
        TreeSet<String> healthy = new TreeSet<>();
        up.forEach((endpoint, isHealthy) -> {
            if (isHealthy) {
                healthy.add(endpoint);
            }
        });
        for (Map.Entry<String, CheckedEndpoint> entry : group.endpoints().entrySet()) {
            boolean isHealthy = entry.getValue().state().health() == CheckedEndpoint.Health.HEALTHY;
            if (entry.getValue().state().override() != null || isHealthy != healthy.contains(entry.getKey())) {
                return entry.getKey() + " is recorded as " + entry.getValue().state() + ", but is actually "
                        + (healthy.contains(entry.getKey()) ? "up" : "down");
            }
        }
        boolean enough = healthy.size() >= group.minHealthy();
        return group.served().equals(healthy) || (!enough && group.served().containsAll(healthy))
                ? null
                : "the served endpoints are " + group.served() + ", and " + healthy + " are healthy";
    }
}
