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
 * @param parallel how many groups are on the move at the same time
 * @param by the operator who ordered the evacuation
 * @param reason the operator's reason
 * @param wallMillis the time of the order, by the leader's clock
 * @param left the groups that left the site since then, by whatever switch, each with the member that was its primary there
 */
public record Evacuation(
        Stage stage, int parallel, String by, String reason, long wallMillis, SortedMap<String, String> left) {

    /** How many groups may be on the move at the most. */
    public static final int MOST_PARALLEL = 100;

    /** The stage of an evacuation. */
    public enum Stage {
        /** Groups are switched over to members elsewhere. Groups that can't switch yet follow once they can. */
        LEAVING,
        /** No group is moved any more. Members in the site are still not chosen while there is another candidate. */
        STOPPED,
        /** The groups that have left are switched back. */
        RETURNING,
        /** No group is moved any more; the site is like any other. */
        RETURN_STOPPED;

        /** True if no member in the site is to become a primary while there is another candidate. */
        public boolean avoids() {
            return this == LEAVING || this == STOPPED;
        }
    }

    /** The orders that an operator can give for an evacuation. */
    public enum Act {
        /** The primaries leave. */
        EVACUATE,
        /** No further group is moved, whichever way. */
        STOP,
        /** The groups that have left come back. */
        RETURN,
        /** The evacuation is over, and every group stays where it is. */
        END
    }

    /** Copies the groups. */
    public Evacuation {
        left = Collections.unmodifiableSortedMap(new TreeMap<>(left));
    }

    private Evacuation with(Stage newStage) {
        return new Evacuation(newStage, parallel, by, reason, wallMillis, left);
    }

    private Evacuation with(SortedMap<String, String> nowLeft) {
        return new Evacuation(stage, parallel, by, reason, wallMillis, nowLeft);
    }

    /** The evacuation of a site after a person's act; null where it is over, or there was none. */
    static @Nullable Evacuation after(ClusterState state, FleetEntries.SiteEvacuated entry) {
        Evacuation before = state.site(entry.site()).evacuation();
        return switch (entry.act()) {
            case EVACUATE ->
                new Evacuation(
                        Stage.LEAVING,
                        entry.parallel(),
                        entry.by(),
                        entry.reason(),
                        entry.wallMillis(),
                        before == null ? new TreeMap<>() : before.left());
            case STOP ->
                before == null ? null : before.with(before.stage().avoids() ? Stage.STOPPED : Stage.RETURN_STOPPED);
            case RETURN -> {
                TreeMap<String, String> left = new TreeMap<>(before == null ? new TreeMap<>() : before.left());
                for (Group group : state.groups().values()) {
                    // One that is about to leave comes back once it has.
                    if (before != null
                            && !(group.phase() instanceof Phase.Steady)
                            && group.primaryMember().site().equals(entry.site())) {
                        left.putIfAbsent(group.name(), group.primary());
                    }
                }
                yield left.isEmpty()
                        ? null
                        : new Evacuation(
                                Stage.RETURNING,
                                entry.parallel(),
                                entry.by(),
                                entry.reason(),
                                entry.wallMillis(),
                                left);
            }
            case END -> null;
        };
    }

    /** The sites without a forgotten group: no evacuation waits for that group's return. */
    static SortedMap<String, Site> without(SortedMap<String, Site> sites, String group) {
        TreeMap<String, Site> changed = new TreeMap<>(sites);
        sites.forEach((name, site) -> {
            Evacuation evacuation = site.evacuation();
            if (evacuation != null && evacuation.left().containsKey(group)) {
                TreeMap<String, String> left = new TreeMap<>(evacuation.left());
                left.remove(group);
                put(changed, name, site, evacuation.with(left));
            }
        });
        return changed;
    }

    private static void put(SortedMap<String, Site> sites, String name, Site site, Evacuation evacuation) {
        boolean over = evacuation.left().isEmpty() && !evacuation.stage().avoids();
        Site next = new Site(site.pause(), over ? null : evacuation);
        if (next.equals(Site.PLAIN)) {
            sites.remove(name);
        } else {
            sites.put(name, next);
        }
    }

    /** The sites after this change of a group. They record which groups have left an evacuated site, and which are back. */
    static SortedMap<String, Site> followed(SortedMap<String, Site> sites, @Nullable Group before, Group after) {
        if (before == null || sites.isEmpty()) {
            return sites;
        }
        TreeMap<String, Site> changed = new TreeMap<>(sites);
        sites.forEach((name, site) -> {
            Evacuation evacuation = site.evacuation();
            if (evacuation == null) {
                return;
            }
            boolean was = before.primaryMember().site().equals(name);
            boolean is = after.primaryMember().site().equals(name);
            TreeMap<String, String> left = new TreeMap<>(evacuation.left());
            if (evacuation.stage().avoids()) {
                if (was && !is) {
                    left.putIfAbsent(after.name(), before.primary());
                } else if (is && !was) {
                    left.remove(after.name());
                }
            } else if (is && after.phase() instanceof Phase.Steady) {
                left.remove(after.name());
            }
            put(changed, name, site, evacuation.with(left));
        });
        return changed;
    }
}
