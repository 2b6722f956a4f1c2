package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * Whether a group could bear the loss of its primary now. This is the only answer to that question: rules, {@code why},
 * {@code status}, metrics and the Sentinel port show it.
 *
 * @param candidates the names of the replicas that could take over automatically
 * @param unfit every other replica, by name, with the reason and the remedy
 * @param spare how many replicas may be lost before a failover isn't possible any more; negative if too few are left
 * @param missing why no failover could end well, as a sentence with the remedy; null if a failover could
 */
public record Readiness(
        List<String> candidates,
        SortedMap<String, String> unfit,
        int spare,
        @Nullable String missing) {

    /** Copies the collections. */
    public Readiness {
        candidates = List.copyOf(candidates);
        unfit = Collections.unmodifiableSortedMap(new TreeMap<>(unfit));
    }

    /** Judges an adopted group. Same view, same answer. */
    public static Readiness of(View view) {
        Group group = view.adopted();
        boolean open = PlannedSwitch.primaryIsWell(view, group);
        List<String> candidates = new ArrayList<>();
        TreeMap<String, String> unfit = new TreeMap<>();
        for (Member follower : group.followers()) {
            String reason = reason(view, follower, open);
            if (reason == null) {
                candidates.add(follower.name());
            } else {
                unfit.put(follower.name(), reason);
            }
        }
        int reachable = reachable(view);
        int needed = needed(group);
        return new Readiness(
                candidates,
                unfit,
                reachable - needed,
                missing(view, reachable, needed, candidates.isEmpty() ? words(unfit) : null));
    }

    /**
     * The reason why no failover to this member could end well, apart from reasons against its automatic promotion; null if a failover
     * could.
     */
    public static @Nullable String missingFor(View view, String target) {
        Group group = view.adopted();
        Heard heard = view.heardOf(target);
        String beyond = heard == null || group.durability() != Durability.BOUNDED ? null : view.beyondBound(heard);
        return missing(view, reachable(view), needed(group), beyond);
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

    private static @Nullable String missing(View view, int reachable, int needed, @Nullable String nobody) {
        Group group = view.adopted();
        if (group.losslessByAcknowledgements() && group.acknowledgers() == 0) {
            return "it isn't known that its commits waited for acknowledgements, so a switch could lose writes"
                    + Advice.overrides(view);
        }
        if (reachable < needed) {
            return reachable < view.reachableFollowers().size()
                    ? "only " + reachable + " of the " + needed
                            + " replicas that are needed are known to hold all that they"
                            + " acknowledged (wait until the others have caught up)"
                    : "only " + reachable + " of the " + needed + " replicas that are needed can be reached"
                            + " (bring replicas up)";
        }
        return nobody == null ? null : "no replica could take over: " + nobody + Advice.overrides(view);
    }

    private static @Nullable String reason(View view, Member follower, boolean open) {
        String name = follower.name();
        Heard heard = view.heardOf(name);
        if (heard == null || !view.in(ServerState.RUNNING, name)) {
            return "it isn't known to run";
        }
        String unfit = Suitability.unfit(view, follower);
        if (unfit != null) {
            return unfit;
        }
        if (open && !heard.replicates() && !view.attaching()) {
            return heard.sighting().receiving()
                    ? "it doesn't apply what it receives"
                    : "it receives nothing from " + view.adopted().primary();
        }
        return view.adopted().durability() == Durability.BOUNDED ? view.beyondBound(heard) : null;
    }

    private static String words(SortedMap<String, String> unfit) {
        return unfit.isEmpty()
                ? "the group has none"
                : unfit.entrySet().stream()
                        .map(each -> each.getValue().startsWith(each.getKey() + " ")
                                ? each.getValue()
                                : each.getKey() + ": " + each.getValue())
                        .collect(Collectors.joining("; "));
    }
}
