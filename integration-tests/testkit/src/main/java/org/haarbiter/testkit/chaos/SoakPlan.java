package org.haarbiter.testkit.chaos;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.testkit.chaos.EpisodeRunner.Cost;
import org.haarbiter.testkit.chaos.ScheduledFault.Kind;
import org.haarbiter.testkit.chaos.ScheduledFault.Target;

/**
 * The soak test: rounds of 20 pauses and one crash, what each may cost, and the table of what they did cost. A round
 * pauses the primary's process, host and link once in each range of lengths, and a replica and the leader once each.
 * Not thread-safe.
 */
final class SoakPlan {
    static final int PAUSES_PER_ROUND = 20;

    /** The bounds of the ranges of lengths. */
    private static final List<Long> BOUNDS_MILLIS = List.of(100L, 250L, 500L, 1_000L, 2_000L, 4_000L, 10_000L);

    private static final List<Kind> KINDS = List.of(Kind.HANG, Kind.PAUSE, Kind.ISOLATE);
    private static final ScheduledFault CRASH = new ScheduledFault(Kind.KILL, Target.PRIMARY, 0, ScheduledFault.HOLD);

    /** Half the shortest failover cooldown. A crash that takes longer has waited for something. */
    private static final double MAX_CRASH_OUTAGE_MILLIS = 5_000;

    private static final Timing TIMING = Timing.Profile.NORMAL.timing();

    /** The least that is left of a Redis primary's lease when a pause begins. */
    private static final long REDIS_LEASE_MILLIS = (long) TIMING.leaseMillis() - TIMING.heartbeatIntervalMillis();

    /**
     * A row of the table. {@code range} is the index of its upper bound in {@link #BOUNDS_MILLIS}, or 0 for all
     * lengths.
     */
    private record Row(String subject, int range) {
        static Row of(ScheduledFault fault) {
            if (fault.target() != Target.PRIMARY) {
                return new Row("replica or leader", 0);
            } else if (fault.equals(CRASH)) {
                return new Row("server crash", 0);
            }
            int range = 1;
            while (fault.durationMillis() > BOUNDS_MILLIS.get(range)) {
                range++;
            }
            return new Row(fault.kind() == Kind.HANG ? "process" : fault.kind() == Kind.PAUSE ? "host" : "link", range);
        }

        String lengths() {
            return range == 0 ? "" : BOUNDS_MILLIS.get(range - 1) + " to " + BOUNDS_MILLIS.get(range) + " ms";
        }
    }

    private final boolean redis;
    private final SortedMap<Row, List<Cost>> costs =
            new TreeMap<>(Comparator.comparing(Row::subject).thenComparingInt(Row::range));

    SoakPlan(boolean redis) {
        this.redis = redis;
    }

    /** The fault of each episode. The sequence depends only on the seed. */
    static List<ScheduledFault> faults(long seed, int rounds) {
        Random random = new Random(seed);
        List<ScheduledFault> faults = new ArrayList<>();
        for (int round = 0; round < rounds; round++) {
            List<ScheduledFault> pauses = new ArrayList<>();
            for (Kind kind : KINDS) {
                for (int range = 1; range < BOUNDS_MILLIS.size(); range++) {
                    pauses.add(pause(kind, Target.PRIMARY, range, random));
                }
            }
            for (Target target : List.of(Target.REPLICA1, Target.LEADER)) {
                pauses.add(pause(
                        KINDS.get(random.nextInt(KINDS.size())),
                        target,
                        random.nextInt(1, BOUNDS_MILLIS.size()),
                        random));
            }
            Collections.shuffle(pauses, random);
            faults.addAll(pauses);
            faults.add(CRASH);
        }
        return faults;
    }

    private static ScheduledFault pause(Kind kind, Target target, int range, Random random) {
        return new ScheduledFault(
                kind, target, 0, random.nextLong(BOUNDS_MILLIS.get(range - 1), BOUNDS_MILLIS.get(range)) + 1);
    }

    /** Records what a fault of {@link #faults} has cost, and returns what it must not have cost. */
    List<Violation> record(ScheduledFault fault, Cost cost) {
        costs.computeIfAbsent(Row.of(fault), row -> new ArrayList<>()).add(cost);
        List<Violation> violations = new ArrayList<>();
        boolean crash = fault.equals(CRASH);
        boolean mayLoseWrites =
                redis && fault.target() == Target.PRIMARY && (crash || fault.durationMillis() > REDIS_LEASE_MILLIS);
        if (cost.lostWrites() > 0 && !mayLoseWrites) {
            violations.add(new Violation(
                    Violation.Kind.LOST,
                    cost.lostWrites() + " acknowledged writes are lost, which this fault must not cause"));
        }
        // Only a full resync removes the writes that a replaced Redis primary has in excess.
        if (cost.rebuilt() && !mayLoseWrites) {
            violations.add(new Violation(Violation.Kind.REBUILT, "a member was rebuilt"));
        }
        if (crash && cost.outageMillis() > MAX_CRASH_OUTAGE_MILLIS) {
            violations.add(new Violation(
                    Violation.Kind.DELAYED,
                    "writes resumed only " + Math.round(cost.outageMillis()) + " ms after the crash"));
        } else if (!crash && cost.startedCooldown()) {
            violations.add(new Violation(
                    Violation.Kind.DELAYED, "the pause has started a cooldown, which would delay a failover"));
        }
        return violations;
    }

    /** The recorded costs as a Markdown table. */
    String table() {
        StringBuilder table = new StringBuilder("""
                | pause of | length | runs | median outage | longest outage | with a switch | with a server restart | with lost writes |
                | --- | --- | --- | --- | --- | --- | --- | --- |""");
        for (Map.Entry<Row, List<Cost>> row : costs.entrySet()) {
            List<Cost> runs = row.getValue();
            double[] outages =
                    runs.stream().mapToDouble(Cost::outageMillis).sorted().toArray();
            table.append(String.format(
                    Locale.ROOT,
                    "%n| %s | %s | %d | %.2f s | %.2f s | %d | %d | %d |",
                    row.getKey().subject(),
                    row.getKey().lengths(),
                    runs.size(),
                    (outages[(outages.length - 1) / 2] + outages[outages.length / 2]) / 2_000,
                    outages[outages.length - 1] / 1_000,
                    count(runs, Cost::switched),
                    count(runs, Cost::restarted),
                    count(runs, cost -> cost.lostWrites() > 0)));
        }
        return table.toString();
    }

    private static long count(List<Cost> runs, Predicate<Cost> condition) {
        return runs.stream().filter(condition).count();
    }
}
