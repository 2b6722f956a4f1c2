package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The evacuation of a site, and the groups that have left it. It is replicated so that a new leader can continue it.
 * Immutable.
 *
 * @param stage the current stage
 * @param parallelism how many groups are moved concurrently
 * @param actor the operator who requested the evacuation
 * @param reason the operator's reason
 * @param timestampMillis the time of the request, by the leader's clock
 * @param movedGroups the groups that have left the site since then, by any kind of switch, each with its former primary
 *     there
 */
public record Evacuation(
        Stage stage,
        int parallelism,
        String actor,
        String reason,
        long timestampMillis,
        SortedMap<String, String> movedGroups) {

    /** The maximum number of groups that are moved concurrently. */
    public static final int MAX_PARALLEL = 100;

    /** The stage of an evacuation. */
    public enum Stage {
        /** Groups are switched over to other sites, each as soon as it can be. */
        EVACUATING,
        /** No further groups are moved. Members in the site are still selected only if there is no other candidate. */
        STOPPED,
        /** The groups that have left are switched back. */
        FAILING_BACK,
        /** No further groups are moved, and the site is no longer avoided. */
        FAILBACK_STOPPED;

        /** True if members in the site are promoted only when there is no other candidate. */
        public boolean avoidsSite() {
            return this == EVACUATING || this == STOPPED;
        }
    }

    /** The operator commands on an evacuation. */
    public enum Action {
        /** Moves the primaries out of the site. */
        EVACUATE,
        /** Stops moving groups, in either direction. */
        STOP,
        /** Moves the groups that have left back to the site. */
        FAILBACK,
        /** Ends the evacuation; every group keeps its current primary. */
        END
    }

    public Evacuation {
        movedGroups = Collections.unmodifiableSortedMap(new TreeMap<>(movedGroups));
    }

    private Evacuation with(Stage newStage) {
        return new Evacuation(newStage, parallelism, actor, reason, timestampMillis, movedGroups);
    }

    private Evacuation with(SortedMap<String, String> newMovedGroups) {
        return new Evacuation(stage, parallelism, actor, reason, timestampMillis, newMovedGroups);
    }

    /** The evacuation of a site after an operator's command; null if it has ended or there was none. */
    static @Nullable Evacuation after(ClusterState state, FleetEntries.SiteEvacuated entry) {
        Evacuation before = state.site(entry.site()).evacuation();
        return switch (entry.action()) {
            case EVACUATE ->
                new Evacuation(
                        Stage.EVACUATING,
                        entry.parallelism(),
                        entry.actor(),
                        entry.reason(),
                        entry.timestampMillis(),
                        before == null ? new TreeMap<>() : before.movedGroups());
            case STOP ->
                before == null
                        ? null
                        : before.with(before.stage().avoidsSite() ? Stage.STOPPED : Stage.FAILBACK_STOPPED);
            case FAILBACK -> {
                TreeMap<String, String> movedGroups =
                        new TreeMap<>(before == null ? new TreeMap<>() : before.movedGroups());
                for (Group group : state.groups().values()) {
                    // A group that is still leaving fails back afterwards.
                    if (before != null
                            && !(group.phase() instanceof Phase.Steady)
                            && group.primaryMember().site().equals(entry.site())) {
                        movedGroups.putIfAbsent(group.name(), group.primary());
                    }
                }
                yield movedGroups.isEmpty()
                        ? null
                        : new Evacuation(
                                Stage.FAILING_BACK,
                                entry.parallelism(),
                                entry.actor(),
                                entry.reason(),
                                entry.timestampMillis(),
                                movedGroups);
            }
            case END -> null;
        };
    }

    /** The sites without a deleted group, so that no failback waits for it. */
    static SortedMap<String, SiteState> withoutGroup(SortedMap<String, SiteState> sites, String group) {
        TreeMap<String, SiteState> changed = new TreeMap<>(sites);
        sites.forEach((name, site) -> {
            Evacuation evacuation = site.evacuation();
            if (evacuation != null && evacuation.movedGroups().containsKey(group)) {
                TreeMap<String, String> movedGroups = new TreeMap<>(evacuation.movedGroups());
                movedGroups.remove(group);
                put(changed, name, site, evacuation.with(movedGroups));
            }
        });
        return changed;
    }

    private static void put(SortedMap<String, SiteState> sites, String name, SiteState site, Evacuation evacuation) {
        boolean finished =
                evacuation.movedGroups().isEmpty() && !evacuation.stage().avoidsSite();
        SiteState next = new SiteState(site.pause(), finished ? null : evacuation);
        if (next.equals(SiteState.DEFAULT)) {
            sites.remove(name);
        } else {
            sites.put(name, next);
        }
    }

    /** The sites after this change of a group, recording whether it has left an evacuated site or returned. */
    static SortedMap<String, SiteState> trackMove(
            SortedMap<String, SiteState> sites, @Nullable Group before, Group after) {
        if (before == null || sites.isEmpty()) {
            return sites;
        }
        TreeMap<String, SiteState> changed = new TreeMap<>(sites);
        sites.forEach((name, site) -> {
            Evacuation evacuation = site.evacuation();
            if (evacuation == null) {
                return;
            }
            boolean wasInSite = before.primaryMember().site().equals(name);
            boolean isInSite = after.primaryMember().site().equals(name);
            TreeMap<String, String> movedGroups = new TreeMap<>(evacuation.movedGroups());
            if (evacuation.stage().avoidsSite()) {
                if (wasInSite && !isInSite) {
                    movedGroups.putIfAbsent(after.name(), before.primary());
                } else if (isInSite && !wasInSite) {
                    movedGroups.remove(after.name());
                }
            } else if (isInSite && after.phase() instanceof Phase.Steady) {
                movedGroups.remove(after.name());
            }
            put(changed, name, site, evacuation.with(movedGroups));
        });
        return changed;
    }
}
