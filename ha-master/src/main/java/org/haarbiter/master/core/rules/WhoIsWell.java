package org.haarbiter.master.core.rules;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Serving;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ServerState;

/** Finds the members of a group that clients may be sent to now, as far as this leader has heard. */
public final class WhoIsWell {
    /** After one member has come back, the next member of its group comes back this many silences later. Names that flap help nobody. */
    public static final int REST_SILENCES = 4;

    /**
     * The members that may serve clients now.
     *
     * @param mayReturn whether the group has rested since a member came back
     * @param mayMove whether the addresses of a member's nodes may change
     */
    public static Serving found(View view, boolean mayReturn, Predicate<String> mayMove) {
        Group group = view.adopted();
        if (group.phase() instanceof Phase.Sealing || group.phase() instanceof Phase.Draining) {
            // Nobody follows anybody now: that tells nothing of where readers should go.
            return group.names().serving();
        }
        TreeSet<String> well = new TreeSet<>();
        TreeMap<String, SortedSet<String>> hosts = new TreeMap<>();
        for (String member : group.members().keySet()) {
            boolean was = group.names().serving().well().contains(member);
            boolean workedOn = group.maintenance().downtimes().containsKey(member);
            if (!workedOn && (was || mayReturn) && well(view, member, was)) {
                well.add(member);
            }
            SortedSet<String> nodes = nodes(view, member, mayMove.test(member));
            if (!nodes.isEmpty()) {
                hosts.put(member, nodes);
            }
        }
        return new Serving(well, hosts);
    }

    private static boolean well(View view, String member, boolean was) {
        Heard last = view.heardOf(member);
        if (view.silent(member) || last == null || !view.fresh(member)) {
            return was && !view.silent(member); // a leader that is new hasn't listened for long enough to know
        }
        Group group = view.adopted();
        // Right after a choice the replicas are on their way to the new primary.
        boolean moving = group.phase() instanceof Phase.Promoting
                || group.phase() instanceof Phase.Preparing
                || view.attaching();
        if (last.sighting().state() != ServerState.RUNNING) {
            // No reader is sent to a primary that is being replaced: the entries of the switch go first.
            return was && !follows(group, member) && (moving || view.justChanged(last));
        }
        if (member.equals(group.primary())) {
            return true;
        }
        if (group.outOfService(member)
                || last.movedFrom(group.member(member))
                || last.sighting().fitness().refusesReaders()) {
            return false;
        }
        boolean replicates = last.sighting().receiving() && last.sighting().applying();
        long heldAll = heldAllNanos(view, last);
        // Whoever comes back holds first what the primary had when it began to follow: until then it may turn out that
        // it can't.
        if (!was
                && !moving
                && (heldAll < last.since().followsNanos()
                        || !within(view, heldAll, view.limits().readMaxLagMillis()))) {
            return false;
        }
        // A replica whose replication is set up anew, as each one's is at the adoption, lacks nothing by that.
        replicates |= was && within(view, heldAll, view.limits().silenceMillis());
        // One that has fallen behind must have caught up by half, or it would come and go.
        int mostLagMillis =
                was ? view.limits().readMaxLagMillis() : view.limits().readMaxLagMillis() / 2;
        return (moving || replicates) && last.sighting().lagMillis() <= mostLagMillis;
    }

    /**
     * The latest moment for which the member holds all that the primary had; {@link Long#MIN_VALUE} if there is none. A member that
     * comes back with little or no data seems to have no lag while it fetches the rest.
     */
    private static long heldAllNanos(View view, Heard last) {
        if (view.said().history().newest() == null
                || view.adopted().positionKind().streamed()) {
            return last.replicates() ? view.nowNanos() : Long.MIN_VALUE;
        }
        return view.said().history().heldAllNanos(last.applied());
    }

    private static boolean within(View view, long heldAllNanos, int mostMillis) {
        return heldAllNanos != Long.MIN_VALUE && view.nowNanos() - heldAllNanos <= Limits.nanos(mostMillis);
    }

    private static boolean follows(Group group, String member) {
        return group.followers().stream().anyMatch(follower -> follower.name().equals(member));
    }

    private static SortedSet<String> nodes(View view, String member, boolean mayMove) {
        Heard last = view.heardOf(member);
        ClusterNode node = last == null ? null : last.sighting().node();
        if (node == null || node.nodes().isEmpty() || !mayMove) {
            return view.adopted().names().serving().hosts().getOrDefault(member, Collections.emptySortedSet());
        }
        TreeSet<String> addresses = new TreeSet<>();
        for (Endpoint address : node.nodes().values()) {
            addresses.add(address.host());
        }
        return addresses;
    }

    private WhoIsWell() {}
}
