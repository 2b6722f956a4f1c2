package org.haarbiter.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.FakeAgent;
import org.haarbiter.testkit.cluster.FakeFleet;
import org.haarbiter.testkit.cluster.LargeFleet;
import org.haarbiter.testkit.cluster.LoopbackMasters;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Injects faults into a large fleet, and measures the write outage of the affected groups. */
@Command(
        name = "mass-failure",
        mixinStandardHelpOptions = true,
        description = "Injects faults into many groups at once.")
public final class MassFailureBench implements Callable<Integer> {
    private static final String LOST_SITE = "north";
    private static final int LOST_MASTER = 1 + LoopbackMasters.SITES.indexOf(LOST_SITE);

    /**
     * One in this many groups has its primary killed. In the lost site, one in this many groups has a raised priority.
     */
    static final int VICTIM_RATIO = 10;

    /** An agent's downtime during an upgrade. */
    private static final Duration AGENT_RESTART = Duration.ofMillis(700);

    /** The upgrade rate. Each restart costs three TLS handshakes, and two cores manage about 40 a second. */
    private static final int AGENTS_PER_SECOND = 5;

    /** The fault to inject. */
    enum Scenario {
        /** The site that hosts the leader and a quarter of the primaries is lost. */
        SITE,
        /** A tenth of the primaries are killed within a second. */
        KILLS,
        /** A fourth master joins the arbiter cluster. */
        JOIN,
        /** The masters restart one after the other, and then the agents, as in a rolling upgrade. */
        UPGRADE
    }

    @Option(names = "--groups", description = "number of groups of 4 members, 40 to 1500 (default: ${DEFAULT-VALUE})")
    private int groups = 100;

    @Option(
            names = "--fault",
            split = ",",
            paramLabel = "join|upgrade|kills|site",
            description = "in this order, on one fleet; site comes last (default: all)")
    private List<Scenario> scenarios = List.of(Scenario.JOIN, Scenario.UPGRADE, Scenario.KILLS, Scenario.SITE);

    @Option(
            names = "--masters",
            paramLabel = "1|3",
            description =
                    "3, or 1 with --fault kills to leave the leader more CPU on a small machine (default: ${DEFAULT-VALUE})")
    private int masters = 3;

    @Mixin
    LargeFleet.Options options = new LargeFleet.Options();

    /** Exits with 1 if a group switched unnecessarily, or if two primaries of a group held a lease at the same time. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new MassFailureBench())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (groups < 4 * VICTIM_RATIO
                || groups > 1_500
                || scenarios.subList(0, scenarios.size() - 1).contains(Scenario.SITE)) {
            System.err.println("--groups: " + groups + " (must be 40 to 1500); --fault: " + scenarios
                    + " (site must be the last)");
            return CommandLine.ExitCode.USAGE;
        }
        if (masters != 3 && !(masters == 1 && scenarios.equals(List.of(Scenario.KILLS)))) {
            System.err.println("--masters: " + masters + " (must be 3, or 1 with --fault kills)");
            return CommandLine.ExitCode.USAGE;
        }
        try (LargeFleet fleet = new LargeFleet(groups, masters, options)) {
            System.out.printf(
                    Locale.ROOT,
                    "%d groups of %d members, with %d master(s) and a heartbeat every %d ms: all are healthy after %.1f s%n",
                    groups,
                    FakeFleet.MEMBERS,
                    masters,
                    fleet.timing.heartbeatIntervalMillis(),
                    fleet.start());
            long needlessSwitches = 0;
            for (Scenario scenario : scenarios) {
                needlessSwitches += run(scenario, fleet);
            }
            System.out.println("overlapping primary leases: " + fleet.members.leaseOverlaps());
            return needlessSwitches == 0 && fleet.members.leaseOverlaps() == 0 ? 0 : 1;
        }
    }

    /** Runs a mass failure, and returns the number of unnecessary switches. */
    private long run(Scenario scenario, LargeFleet fleet) throws IOException, InterruptedException {
        long before = sumEpochs(fleet);
        int expiredLeases = fleet.members.expiredLeases();
        int expectedSwitches = switch (scenario) {
            case SITE -> loseSite(fleet);
            case KILLS -> killPrimaries(fleet);
            case JOIN -> joinMaster(fleet);
            case UPGRADE -> upgrade(fleet);
        };
        long needlessSwitches = sumEpochs(fleet) - before - expectedSwitches;
        System.out.println(
                "  " + needlessSwitches + " needless switches; " + (fleet.members.expiredLeases() - expiredLeases)
                        + " leases expired (real agents would have needed peer leases)");
        return needlessSwitches;
    }

    /** The sum of all groups' epochs, which each switch raises by one. */
    private static long sumEpochs(LargeFleet fleet) throws IOException, InterruptedException {
        long[] sum = new long[1];
        fleet.await("a leader responds", () -> {
            StatusView status = fleet.api.status();
            sum[0] = status == null
                    ? -1
                    : status.groups().stream().mapToLong(GroupSummary::epoch).sum();
            return status != null;
        });
        return sum[0];
    }

    private int loseSite(LargeFleet fleet) throws IOException, InterruptedException {
        List<Integer> affected = IntStream.range(0, groups)
                .filter(group -> FakeAgent.homeSite(group).equals(LOST_SITE))
                .boxed()
                .toList();
        // Pick the groups that sort last by name, so that only their priority can make them fail over first.
        List<Integer> important = affected.subList(affected.size() - affected.size() / VICTIM_RATIO, affected.size());
        for (int group : important) {
            fleet.command(new AdminCommand.SetPolicy(
                    FakeAgent.name(group),
                    new PolicyPatch(null, null, null, null, 1L, null, null, null, null, null, null, null),
                    "bench",
                    "most important group"));
        }
        fleet.transferLeadership(LOST_MASTER);
        fleet.awaitHealthy();
        TimeUnit.MILLISECONDS.sleep(2L * fleet.timing.heartbeatTimeoutMillis());
        long lossNanos = System.nanoTime();
        // Freeze the master instead of killing it: a lost site sends no TCP resets.
        fleet.master(LOST_MASTER).freeze();
        Map<Integer, LargeFleet.Outage> outages =
                fleet.awaitOutages(fleet.members.loseSite(LOST_SITE), group -> lossNanos);
        System.out.println("a site is lost with the leader and " + affected.size() + " primaries");
        print("all", affected, outages);
        print("important", important, outages);
        return affected.size();
    }

    private static void print(String label, List<Integer> groups, Map<Integer, LargeFleet.Outage> outages) {
        List<LargeFleet.Outage> selected =
                groups.stream().map(outages::get).map(Objects::requireNonNull).toList();
        Distribution.of(selected.stream()
                        .mapToDouble(LargeFleet.Outage::writableMillis)
                        .toArray())
                .print("  %-14s writable".formatted(label));
        Distribution.of(selected.stream()
                        .mapToDouble(LargeFleet.Outage::dnsMillis)
                        .toArray())
                .print("  %-14s in DNS  ".formatted(label));
    }

    private int killPrimaries(LargeFleet fleet) throws IOException, InterruptedException {
        TimeUnit.MILLISECONDS.sleep(2L * fleet.timing.heartbeatTimeoutMillis());
        // Skip groups in the site that a later scenario may take down.
        List<Integer> victims = IntStream.range(0, groups)
                .filter(group -> !FakeAgent.homeSite(group).equals(LOST_SITE) && group % 8 < 2)
                .limit(groups / VICTIM_RATIO)
                .boxed()
                .toList();
        Map<Integer, Long> killedNanos = new ConcurrentHashMap<>();
        Map<Integer, CompletableFuture<FakeAgent.Promotion>> promotions = new TreeMap<>();
        for (int i = 0; i < victims.size(); i++) {
            int group = victims.get(i);
            promotions.put(
                    group,
                    CompletableFuture.supplyAsync(
                                    () -> {
                                        killedNanos.put(group, System.nanoTime());
                                        return fleet.members.kill(group);
                                    },
                                    CompletableFuture.delayedExecutor(
                                            1_000L * i / victims.size(), TimeUnit.MILLISECONDS, Runnable::run))
                            .thenCompose(promotion -> promotion));
        }
        Map<Integer, LargeFleet.Outage> outages =
                fleet.awaitOutages(promotions, group -> Objects.requireNonNull(killedNanos.get(group)));
        System.out.println(victims.size() + " primaries are killed within a second");
        print("each", victims, outages);
        victims.forEach(fleet.members::revive);
        fleet.awaitHealthy();
        // Fail back, so that the site-loss scenario starts from the original placement.
        for (int group : victims) {
            String name = FakeAgent.name(group);
            fleet.command(new AdminCommand.Switchover(name, name + "-1", 0, 0, "bench", "failback"));
        }
        fleet.await(
                "the primaries are in their home sites",
                () -> fleet.countGroups(group ->
                                group.primary().endsWith("-1") && group.state().equals("ok"))
                        == groups);
        return 2 * victims.size();
    }

    private int joinMaster(LargeFleet fleet) throws IOException, InterruptedException {
        int number = 4;
        fleet.restart(number, "join: true\n");
        fleet.await("m4 responds", () -> fleet.respondsOk(number, "/health"));
        long startNanos = System.nanoTime();
        fleet.command(new AdminCommand.AddMaster(LargeFleet.raftAddress(number), "bench", "add a master"));
        double secondsToVote = (System.nanoTime() - startNanos) / 1e9;
        fleet.await("m4 has all groups", () -> knowsAllGroups(fleet, number));
        System.out.printf(
                Locale.ROOT,
                "a master joins: it votes after %.1f s, and shows all groups after %.1f s%n",
                secondsToVote,
                (System.nanoTime() - startNanos) / 1e9);
        fleet.command(
                new AdminCommand.RemoveMaster(LargeFleet.raftAddress(number), "bench", "end of the join benchmark"));
        fleet.stop(number);
        return 0;
    }

    private boolean knowsAllGroups(LargeFleet fleet, int master) {
        StatusView status = fleet.api.localStatus(LargeFleet.adminAddress(master));
        return status != null
                && status.groups().stream().filter(group -> group.epoch() > 0).count() == groups;
    }

    /**
     * Performs the rolling upgrade of docs/how-to/install.md. Each master restarts once the previous one receives all
     * heartbeats again. Then the agents restart, one member per group at a time.
     */
    private int upgrade(LargeFleet fleet) throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        for (int number = 1; number <= 3; number++) {
            int master = number;
            fleet.restart(master, "");
            fleet.await("m" + master + " receives heartbeats from all agents", () -> {
                StatusView status = fleet.api.localStatus(LargeFleet.adminAddress(master));
                return status != null
                        && status.groups().stream()
                                        .filter(group -> group.health().healthyMembers() == FakeFleet.MEMBERS)
                                        .count()
                                == groups;
            });
            fleet.awaitHealthy();
        }
        for (int member = FakeFleet.MEMBERS; member >= 1; member--) {
            for (int group = 0; group < groups; group++) {
                fleet.members.restart(group, member, AGENT_RESTART);
                TimeUnit.MILLISECONDS.sleep(1_000 / AGENTS_PER_SECOND);
            }
            TimeUnit.MILLISECONDS.sleep(2 * AGENT_RESTART.toMillis());
            fleet.awaitHealthy();
        }
        System.out.printf(
                Locale.ROOT,
                "all masters and agents are restarted, in %.0f s%n",
                (System.nanoTime() - startNanos) / 1e9);
        return 0;
    }
}
