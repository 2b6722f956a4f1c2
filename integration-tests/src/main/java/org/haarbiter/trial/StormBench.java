package org.haarbiter.trial;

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
import org.haarbiter.admin.Act;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.PolicyChange;
import org.haarbiter.admin.StatusView;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Strikes a large fleet, and measures how long its groups go without writes. */
@Command(name = "storm", mixinStandardHelpOptions = true, description = "Strikes many groups at once.")
public final class StormBench implements Callable<Integer> {
    private static final String LOST_SITE = "north";
    private static final int LOST_MASTER = 1 + LoopbackMasters.SITES.indexOf(LOST_SITE);

    /** One group in this many is killed; of those in the lost site, one in this many is important. */
    static final int ONE_IN = 10;

    /** How long an agent is away when it is upgraded. */
    private static final Duration AGENT_RESTART = Duration.ofMillis(700);

    /** Agents are upgraded at this rate: ten hosts of twenty each second. */
    private static final int AGENTS_PER_SECOND = 200;

    /** What strikes. */
    enum Storm {
        /** A site is lost with the leader and a quarter of the primaries. */
        SITE,
        /** A tenth of the primaries are killed within a second. */
        KILLS,
        /** A further master joins. */
        JOIN,
        /** The masters restart one after the other, and then the agents, as in a rolling upgrade. */
        UPGRADE
    }

    @Option(names = "--groups", description = "of 4 members each, 40 to 1500 (default: ${DEFAULT-VALUE})")
    int groups = 1_000;

    @Option(
            names = "--fault",
            split = ",",
            paramLabel = "join|upgrade|kills|site",
            description = "in this order, on one fleet; site comes last (default: all)")
    List<Storm> storms = List.of(Storm.JOIN, Storm.UPGRADE, Storm.KILLS, Storm.SITE);

    @Option(
            names = "--masters",
            paramLabel = "1|3",
            description =
                    "1 is for kills alone, and leaves the leader more of a small machine (default: ${DEFAULT-VALUE})")
    private int masters = 3;

    @Option(
            names = "--sentinel",
            description = "instead, Redis Sentinel keeps so many groups of real Redis servers, and gets the kills")
    private boolean sentinel;

    @Mixin
    LargeFleet.Options options = new LargeFleet.Options();

    /** Exits with 1 if a group switched without need, or had two primaries at once. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new StormBench())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (groups < 4 * ONE_IN
                || groups > 1_500
                || storms.subList(0, storms.size() - 1).contains(Storm.SITE)) {
            System.err.println(
                    "--groups: " + groups + " (must be 40 to 1500); --fault: " + storms + " (site must be the last)");
            return CommandLine.ExitCode.USAGE;
        }
        if (masters != 3 && !(masters == 1 && storms.equals(List.of(Storm.KILLS)))) {
            System.err.println("--masters: " + masters + " (must be 3, or 1 with --fault kills)");
            return CommandLine.ExitCode.USAGE;
        }
        if (sentinel) {
            SentinelStorm.play(groups, options.profile.timing().silenceMillis());
            return 0;
        }
        try (LargeFleet fleet = new LargeFleet(groups, masters, options)) {
            System.out.printf(
                    Locale.ROOT,
                    "%d groups of %d members start at once, with %d master(s) and a heartbeat each %d ms: all are well after %.1f s%n",
                    groups,
                    PretendedFleet.MEMBERS,
                    masters,
                    fleet.timing.heartbeatMillis(),
                    fleet.start());
            long needless = 0;
            for (Storm storm : storms) {
                needless += play(storm, fleet);
            }
            System.out.println(fleet.members.overlaps() + " times two primaries had a lease at once");
            return needless == 0 && fleet.members.overlaps() == 0 ? 0 : 1;
        }
    }

    /** Plays a storm, and gives the number of needless switches. */
    private long play(Storm storm, LargeFleet fleet) throws IOException, InterruptedException {
        long before = epochs(fleet);
        int lapses = fleet.members.lapses();
        int needed = switch (storm) {
            case SITE -> loseSite(fleet);
            case KILLS -> kill(fleet);
            case JOIN -> join(fleet);
            case UPGRADE -> upgrade(fleet);
        };
        long needless = epochs(fleet) - before - needed;
        System.out.println("  " + needless + " needless switches; " + (fleet.members.lapses() - lapses)
                + " leases ran out, which peers would have had to extend");
        return needless;
    }

    /** The sum of all groups' epochs, which each switch raises by one. */
    private static long epochs(LargeFleet fleet) throws IOException, InterruptedException {
        long[] sum = new long[1];
        fleet.await("a leader answers", () -> {
            StatusView status = fleet.api.status();
            sum[0] = status == null
                    ? -1
                    : status.groups().stream().mapToLong(GroupSummary::epoch).sum();
            return status != null;
        });
        return sum[0];
    }

    private int loseSite(LargeFleet fleet) throws IOException, InterruptedException {
        List<Integer> there = IntStream.range(0, groups)
                .filter(group -> PretendedMember.home(group).equals(LOST_SITE))
                .boxed()
                .toList();
        // The last by name, so that only their priority can put them first.
        List<Integer> important = there.subList(there.size() - there.size() / ONE_IN, there.size());
        for (int group : important) {
            fleet.command(new Act.SetPolicy(
                    PretendedMember.name(group),
                    new PolicyChange(null, null, null, null, 1L, null),
                    "bench",
                    "it matters most"));
        }
        fleet.leadFrom(LOST_MASTER);
        fleet.awaitWell();
        TimeUnit.MILLISECONDS.sleep(2L * fleet.timing.silenceMillis());
        long lost = System.nanoTime();
        // Frozen, not killed: a site that is lost resets no connection.
        fleet.master(LOST_MASTER).freeze();
        Map<Integer, LargeFleet.Outage> outages = fleet.outages(fleet.members.lose(LOST_SITE), any -> lost);
        System.out.println("a site is lost with the leader and " + there.size() + " primaries");
        print("all", there, outages);
        print("the important", important, outages);
        return there.size();
    }

    private static void print(String label, List<Integer> of, Map<Integer, LargeFleet.Outage> outages) {
        List<LargeFleet.Outage> theirs =
                of.stream().map(outages::get).map(Objects::requireNonNull).toList();
        Spread.of(theirs.stream().mapToDouble(LargeFleet.Outage::open).toArray())
                .print("  %-14s open ".formatted(label));
        Spread.of(theirs.stream().mapToDouble(LargeFleet.Outage::named).toArray())
                .print("  %-14s named".formatted(label));
    }

    private int kill(LargeFleet fleet) throws IOException, InterruptedException {
        TimeUnit.MILLISECONDS.sleep(2L * fleet.timing.silenceMillis());
        // None of the site that may be lost next.
        List<Integer> victims = IntStream.range(0, groups)
                .filter(group -> !PretendedMember.home(group).equals(LOST_SITE) && group % 8 < 2)
                .limit(groups / ONE_IN)
                .boxed()
                .toList();
        Map<Integer, Long> killedNanos = new ConcurrentHashMap<>();
        Map<Integer, CompletableFuture<PretendedMember.Opened>> struck = new TreeMap<>();
        for (int i = 0; i < victims.size(); i++) {
            int group = victims.get(i);
            struck.put(
                    group,
                    CompletableFuture.supplyAsync(
                                    () -> {
                                        killedNanos.put(group, System.nanoTime());
                                        return fleet.members.kill(group);
                                    },
                                    CompletableFuture.delayedExecutor(
                                            1_000L * i / victims.size(), TimeUnit.MILLISECONDS, Runnable::run))
                            .thenCompose(opened -> opened));
        }
        Map<Integer, LargeFleet.Outage> outages =
                fleet.outages(struck, group -> Objects.requireNonNull(killedNanos.get(group)));
        System.out.println(victims.size() + " primaries are killed within a second");
        print("each", victims, outages);
        victims.forEach(fleet.members::revive);
        fleet.awaitWell();
        // The primaries go home, so that a lost site finds the fleet as it began.
        for (int group : victims) {
            String name = PretendedMember.name(group);
            fleet.command(new Act.Switchover(name, name + "-1", 0, 0, "bench", "back home"));
        }
        fleet.await(
                "the primaries are home",
                () -> fleet.count(group ->
                                group.primary().endsWith("-1") && group.state().equals("ok"))
                        == groups);
        return 2 * victims.size();
    }

    private int join(LargeFleet fleet) throws IOException, InterruptedException {
        int number = 4;
        fleet.startAnew(number, "join: true\n");
        fleet.await("m4 answers", () -> fleet.answers(number, "/health"));
        long began = System.nanoTime();
        fleet.command(new Act.AddMaster(LargeFleet.raft(number), "bench", "one more"));
        double added = (System.nanoTime() - began) / 1e9;
        fleet.await("m4 has all groups", () -> knowsAll(fleet, number));
        System.out.printf(
                Locale.ROOT,
                "a master joins: it votes after %.1f s, and shows all groups after %.1f s%n",
                added,
                (System.nanoTime() - began) / 1e9);
        fleet.command(new Act.RemoveMaster(LargeFleet.raft(number), "bench", "it has shown it"));
        fleet.stop(number);
        return 0;
    }

    private boolean knowsAll(LargeFleet fleet, int master) {
        StatusView own = fleet.api.ownStatus(LargeFleet.admin(master));
        return own != null
                && own.groups().stream().filter(group -> group.epoch() > 0).count() == groups;
    }

    /** As docs/install.md says it: masters first, each once the one before hears all agents; then one member of each group at a time. */
    private int upgrade(LargeFleet fleet) throws IOException, InterruptedException {
        long began = System.nanoTime();
        for (int number = 1; number <= 3; number++) {
            int master = number;
            fleet.startAnew(master, "");
            fleet.await("m" + master + " hears all agents", () -> {
                StatusView own = fleet.api.ownStatus(LargeFleet.admin(master));
                return own != null
                        && own.groups().stream()
                                        .filter(group -> group.health().healthyMembers() == PretendedFleet.MEMBERS)
                                        .count()
                                == groups;
            });
            fleet.awaitWell();
        }
        for (int member = PretendedFleet.MEMBERS; member >= 1; member--) {
            for (int group = 0; group < groups; group++) {
                fleet.members.restart(group, member, AGENT_RESTART);
                TimeUnit.MILLISECONDS.sleep(1_000 / AGENTS_PER_SECOND);
            }
            TimeUnit.MILLISECONDS.sleep(2 * AGENT_RESTART.toMillis());
            fleet.awaitWell();
        }
        System.out.printf(
                Locale.ROOT, "all masters and agents are restarted, in %.0f s%n", (System.nanoTime() - began) / 1e9);
        return 0;
    }
}
