package org.haarbiter.testkit.chaos;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.testkit.chaos.ScheduledFault.Kind;
import org.haarbiter.testkit.chaos.ScheduledFault.Target;

/** Draws episodes. The sequence depends only on the seed and the fixed sites, not on the outcomes. Not thread-safe. */
final class EpisodeGenerator implements Supplier<EpisodeGenerator.Episode> {
    /** A new cluster takes about as long as an episode, so a layout serves several. */
    private static final int EPISODES_PER_LAYOUT = 5;

    private static final int PERMANENT_PERCENT = 20;

    /**
     * On both sides of the default suspicion timeout, heartbeat timeout, lease (3 s) and sync replica timeout (10 s).
     */
    private static final List<Long> DURATIONS_MILLIS = List.of(200L, 600L, 2_000L, 4_000L, 7_000L, 13_000L);

    /** From an immediate start to that of a JVM on a starved host. */
    private static final List<Long> AGENT_START_MILLIS = List.of(0L, 2_000L, 4_000L, 7_000L, 10_000L);

    /** The upper bounds of the gap to the next fault: the failover after a kill, that after a hang, and a lease. */
    private static final List<Long> GAPS_MILLIS = List.of(150L, 600L, 4_000L);

    /**
     * Faults for a group.
     *
     * @param sites the site of each member
     */
    record Episode(List<String> sites, List<ScheduledFault> faults) {}

    private final SplittableRandom random;
    private final List<String> fixedSites;
    private List<String> sites = List.of();
    private int remainingInLayout;

    /** With empty {@code fixedSites}, the layouts are random too. */
    EpisodeGenerator(long seed, List<String> fixedSites) {
        this.random = new SplittableRandom(seed);
        this.fixedSites = fixedSites;
    }

    @Override
    public Episode get() {
        if (remainingInLayout == 0) {
            sites = fixedSites.isEmpty() ? drawSites() : fixedSites;
            remainingInLayout = EPISODES_PER_LAYOUT;
        }
        List<ScheduledFault> faults = new ArrayList<>();
        long startMillis = 0;
        for (int count = pick(List.of(1, 2, 2, 2, 3, 3)); count > 0; count--) {
            ScheduledFault fault = drawFault(startMillis, faults.isEmpty());
            if (faults.isEmpty() && fault.losesSite() && random.nextBoolean()) {
                // Only on its own must it end exactly as predicted.
                faults.add(new ScheduledFault(fault.kind(), fault.target(), 0, ScheduledFault.HOLD));
                break;
            }
            faults.add(fault);
            startMillis += random.nextLong(pick(GAPS_MILLIS));
        }
        // A permanent fault uses up the cluster anyway.
        remainingInLayout = faults.stream().anyMatch(ScheduledFault::isPermanent) ? 0 : remainingInLayout - 1;
        return new Episode(sites, faults);
    }

    private List<String> drawSites() {
        int members = pick(List.of(2, 3, 3, 4, 4));
        int inNorth = 1 + random.nextInt(members);
        boolean lastInWest = inNorth < members - 1 && random.nextBoolean();
        return IntStream.range(0, members)
                .mapToObj(i -> i < inNorth ? "north" : lastInWest && i == members - 1 ? "west" : "south")
                .toList();
    }

    private ScheduledFault drawFault(long startMillis, boolean first) {
        List<Target> targets = new ArrayList<>(Collections.nCopies(first ? 10 : 2, Target.PRIMARY));
        targets.addAll(List.of(
                Target.LEADER,
                Target.LEADER,
                Target.FOLLOWER,
                Target.SITE,
                Target.SITE,
                Target.OTHER_SITE,
                Target.THIRD_SITE));
        List<Target> replicas =
                List.of(Target.REPLICA1, Target.REPLICA2, Target.REPLICA3).subList(0, sites.size() - 1);
        targets.addAll(Collections.nCopies(first ? 3 : 8, pick(replicas)));
        Target target = pick(targets);
        Kind kind = pick(Stream.of(Kind.values())
                .filter(candidate -> candidate.appliesTo(target))
                .flatMap(candidate -> Collections.nCopies(candidate.weight, candidate).stream())
                .toList());
        boolean permanent = kind.isTotalFailure() && random.nextInt(100) < PERMANENT_PERCENT;
        List<Long> durations = kind == Kind.RESTART_AGENT ? AGENT_START_MILLIS : DURATIONS_MILLIS;
        return new ScheduledFault(
                kind, target, startMillis, kind.isInstant() ? 0 : permanent ? ScheduledFault.NEVER : pick(durations));
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
