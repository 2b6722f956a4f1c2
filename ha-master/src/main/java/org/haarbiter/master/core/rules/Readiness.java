package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Severity;
import org.jspecify.annotations.Nullable;

/**
 * Whether a group could bear the loss of its primary now. This is the only answer to that question: rules, {@code why},
 * {@code status}, metrics and the Sentinel port show it.
 *
 * @param candidates the names of the replicas that could take over automatically
 * @param spare how many replicas may be lost before a failover isn't possible any more; negative if too few are left
 * @param obstacles every reason why no failover could succeed, without a subject; empty if a failover could. A pause and the {@link
 *     #cooldown} are not among them, since they do not stop a manual failover
 * @param advice what an operator can do about the first obstacle once the primary is lost. Unlike the obstacle's own remedy it may
 *     accept data loss
 */
public record Readiness(List<String> candidates, int spare, List<Problem> obstacles, Advice advice) {

    /** Copies the collections. */
    public Readiness {
        candidates = List.copyOf(candidates);
        obstacles = List.copyOf(obstacles);
    }

    /** The first obstacle with its {@link #advice}, as text; null if a failover could succeed. */
    public @Nullable String missing() {
        return obstacles.isEmpty() ? null : advice.appendTo(obstacles.get(0).message());
    }

    /** The cooldown that delays the next automatic failover of an adopted group, without a subject; null if there is none. */
    public static @Nullable Problem cooldown(View view) {
        long remaining = view.blockedMillis();
        if (remaining == 0) {
            return null;
        }
        int failovers = view.adopted().history().streak().failovers();
        return Advice.run("To clear the cooldown", "ack " + view.name())
                .problem(
                        ProblemCode.FAILOVER_COOLDOWN,
                        Severity.WARNING,
                        "Failover cooldown: " + remaining + " ms remaining after "
                                + (failovers == 1 ? "a failover." : failovers + " consecutive failovers."));
    }

    /** Judges an adopted group. Same view, same answer. */
    public static Readiness of(View view) {
        Group group = view.adopted();
        boolean isolated = IsolatedPrimaryRule.isolated(view);
        // A replica is not at fault for receiving nothing from an isolated primary.
        boolean open = PlannedSwitch.primaryIsWell(view, group) && !isolated;
        List<String> candidates = new ArrayList<>();
        List<String> unfit = new ArrayList<>();
        for (Member follower : group.followers()) {
            String reason = reason(view, follower, open, isolated);
            if (reason == null) {
                candidates.add(follower.name());
            } else {
                unfit.add(reason);
            }
        }
        String reasons = unfit.isEmpty() ? "the group has none" : String.join("; ", unfit);
        return of(view, candidates, candidates.isEmpty() ? reasons : null);
    }

    /**
     * The reason why no failover to this member could end well, apart from reasons against its automatic promotion; null if a failover
     * could.
     */
    public static @Nullable String missingFor(View view, String target) {
        Group group = view.adopted();
        Heard heard = view.heardOf(target);
        String beyond = heard == null || group.durability() != Durability.BOUNDED ? null : view.beyondBound(heard);
        return of(view, List.of(), beyond).missing();
    }

    /** The number of replicas that must be reachable for a failover. */
    private static int needed(Group group) {
        return group.losslessByAcknowledgements() && group.acknowledgers() > 0 ? group.sealsNeeded() : 1;
    }

    /**
     * The number of reachable replicas. A proof counts only replicas that still hold all that they have acknowledged. Once the primary
     * is lost a switch begins all the same, since a returning replica may complete the proof.
     */
    private static int reachable(View view) {
        Group group = view.adopted();
        boolean whole = group.losslessByAcknowledgements() && PlannedSwitch.primaryIsWell(view, group);
        return (int) view.reachableFollowers().stream()
                .map(follower -> view.heardOf(follower.name()))
                .filter(heard -> !whole || (heard != null && heard.sighting().historyComplete()))
                .count();
    }

    /**
     * Collects the obstacles.
     *
     * @param noCandidate why no replica is eligible; null if one is
     */
    private static Readiness of(View view, List<String> candidates, @Nullable String noCandidate) {
        Group group = view.adopted();
        int reachable = reachable(view);
        int needed = needed(group);
        List<Problem> obstacles = new ArrayList<>();
        if (group.losslessByAcknowledgements() && group.acknowledgers() == 0) {
            obstacles.add(Problem.critical(
                    ProblemCode.SEMI_SYNC_NOT_ACTIVE,
                    "Commits of " + group.primary()
                            + " are not known to wait for acknowledgements, so a failover could lose writes.",
                    "Bring a replica up: commits wait again once it has caught up. If one is attached already, check that"
                            + " semi-sync replication is installed."));
        }
        Problem unmanaged = UnmanagedAcksRule.problem(view);
        if (unmanaged != null) {
            obstacles.add(unmanaged);
        }
        if (reachable < needed) {
            String few = "Only " + reachable + " of the " + needed + " replicas that a failover needs ";
            obstacles.add(
                    reachable < view.reachableFollowers().size()
                            ? Problem.critical(
                                    ProblemCode.TOO_FEW_REPLICAS,
                                    few + "are known to have all writes that they acknowledged.",
                                    "Wait until the others have caught up.")
                            : Problem.critical(
                                    ProblemCode.TOO_FEW_REPLICAS, few + "are reachable.", "Bring replicas up."));
        }
        if (noCandidate != null) {
            obstacles.add(Problem.critical(
                    ProblemCode.NO_ELIGIBLE_CANDIDATE,
                    Problem.sentence("No replica could take over: " + noCandidate),
                    "Make at least one replica eligible."));
        }
        Advice advice = obstacles.isEmpty()
                ? Advice.NONE
                : obstacles.get(0).code() == ProblemCode.TOO_FEW_REPLICAS
                                || (unmanaged != null && PlannedSwitch.primaryIsWell(view, group))
                        ? Advice.of(obstacles.get(0))
                        : Advice.overrides(view);
        return new Readiness(candidates, reachable - needed, obstacles, advice);
    }

    /** Why a replica is not eligible, including its name; null if it is. */
    private static @Nullable String reason(View view, Member follower, boolean open, boolean isolated) {
        String name = follower.name();
        Heard heard = view.heardOf(name);
        if (heard == null || !view.in(ServerState.RUNNING, name)) {
            return name + ": it isn't known to run";
        }
        String unfit = Suitability.unfit(view, follower);
        if (unfit != null) {
            return name + ": " + unfit;
        }
        if (open && !heard.replicates() && !view.attaching()) {
            return heard.sighting().receiving()
                    ? name + ": it doesn't apply what it receives"
                    : name + ": it receives nothing from " + view.adopted().primary();
        }
        Group group = view.adopted();
        if (isolated && !heard.received().covers(group.floorPosition())) {
            return name + ": it is missing transactions that " + group.primary() + " had when it became the primary";
        }
        return group.durability() == Durability.BOUNDED ? view.beyondBound(heard) : null;
    }
}
