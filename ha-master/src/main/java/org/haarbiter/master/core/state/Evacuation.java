package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The evacuation of a data centre: why its primaries are to be elsewhere, and which groups have left it. With this record in the
 * log, a new leader goes on where the previous leader stopped. Immutable.
 *
 * @param stage the present stage
 * @param parallelism how many groups are on the move at the same time
 * @param actor the operator who ordered the evacuation
 * @param reason the operator's reason
 * @param timestampMillis the time of the order, by the leader's clock
 * @param movedGroups the groups that left the site since then, by whatever switch, each with the member that was its primary there
 */
public record Evacuation(
        Stage stage,
        int parallelism,
        String actor,
        String reason,
        long timestampMillis,
        SortedMap<String, String> movedGroups) {

    /** How many groups may be on the move at the most. */
    public static final int MAX_PARALLEL = 100;

    /** The stage of an evacuation. */
    public enum Stage {
        /** Groups are switched over to members elsewhere. Groups that can't switch yet follow once they can. */
        EVACUATING,
        /** No group is moved any more. Members in the site are still not chosen while there is another candidate. */
        STOPPED,
        /** The groups that have left are switched back. */
        FAILING_BACK,
        /** No group is moved any more; the site is like any other. */
        FAILBACK_STOPPED;

        /** True if no member in the site is to become a primary while there is another candidate. */
        public boolean avoidsSite() {
            return this == EVACUATING || this == STOPPED;
        }
    }

    /** The orders that an operator can give for an evacuation. */
    public enum Action {
        /** The primaries leave. */
        EVACUATE,
        /** No further group is moved, whichever way. */
        STOP,
        /** The groups that have left come back. */
        FAILBACK,
        /** The evacuation is over, and every group stays where it is. */
        END
    }

    /** Copies the groups. */
    public Evacuation {
        movedGroups = Collections.unmodifiableSortedMap(new TreeMap<>(movedGroups));
    }

    private Evacuation with(Stage newStage) {
        return new Evacuation(newStage, parallelism, actor, reason, timestampMillis, movedGroups);
    }

    private Evacuation with(SortedMap<String, String> newMovedGroups) {
        return new Evacuation(stage, parallelism, actor, reason, timestampMillis, newMovedGroups);
    }

    /** The evacuation of a site after a person's act; null where it is over, or there was none. */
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
                    // One that is about to leave comes back once it has.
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

    /** The sites without a forgotten group: no evacuation waits for that group's return. */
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

    /** The sites after this change of a group. They record which groups have left an evacuated site, and which are back. */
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
