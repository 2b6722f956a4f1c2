package org.haarbiter.master.core.rules;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.haarbiter.common.model.ClusterNode;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.ServingMembers;

/** Finds the members of a group that clients may be sent to now, as far as this leader has heard. */
public final class ServingSelector {
    /** After one member has come back, the next member of its group comes back this many silences later. Names that flap help nobody. */
    public static final int REJOIN_DELAY_TIMEOUTS = 4;

    /**
     * The members that may serve clients now.
     *
     * @param mayRejoin whether the group has rested since a member came back
     * @param mayMove whether the addresses of a member's nodes may change
     */
    public static ServingMembers select(GroupSnapshot snapshot, boolean mayRejoin, Predicate<String> mayMove) {
        Group group = snapshot.adopted();
        if (group.phase() instanceof Phase.Sealing || group.phase() instanceof Phase.Draining) {
            // Nobody follows anybody now: that tells nothing of where readers should go.
            return group.dns().serving();
        }
        TreeSet<String> healthy = new TreeSet<>();
        TreeMap<String, SortedSet<String>> hosts = new TreeMap<>();
        for (String member : group.members().keySet()) {
            boolean wasHealthy = group.dns().serving().healthy().contains(member);
            boolean inDowntime = group.maintenance().downtimes().containsKey(member);
            if (!inDowntime && (wasHealthy || mayRejoin) && isHealthy(snapshot, member, wasHealthy)) {
                healthy.add(member);
            }
            SortedSet<String> nodes = nodeHosts(snapshot, member, mayMove.test(member));
            if (!nodes.isEmpty()) {
                hosts.put(member, nodes);
            }
        }
        return new ServingMembers(healthy, hosts);
    }

    private static boolean isHealthy(GroupSnapshot snapshot, String member, boolean wasHealthy) {
        ReceivedReport lastReport = snapshot.reportOf(member);
        if (snapshot.isUnreachable(member) || lastReport == null || !snapshot.isFresh(member)) {
            return wasHealthy
                    && !snapshot.isUnreachable(member); // a leader that is new hasn't listened for long enough to know
        }
        Group group = snapshot.adopted();
        // Right after a choice the replicas are on their way to the new primary.
        boolean repointing = group.phase() instanceof Phase.Promoting
                || group.phase() instanceof Phase.Preparing
                || snapshot.replicasAttaching();
        if (lastReport.report().state() != ServerState.RUNNING) {
            // No reader is sent to a primary that is being replaced: the entries of the switch go first.
            return wasHealthy && !isReplica(group, member) && (repointing || snapshot.stateJustChanged(lastReport));
        }
        if (member.equals(group.primary())) {
            return true;
        }
        if (group.isOutOfService(member)
                || lastReport.hasMovedFrom(group.member(member))
                || lastReport.report().eligibility().rejectsReads()) {
            return false;
        }
        boolean replicates =
                lastReport.report().receiving() && lastReport.report().applying();
        long caughtUpNanos = caughtUpNanos(snapshot, lastReport);
        // Whoever comes back holds first what the primary had when it began to follow: until then it may turn out that
        // it can't.
        if (!wasHealthy
                && !repointing
                && (caughtUpNanos < lastReport.since().sourceNanos()
                        || !isWithin(
                                snapshot, caughtUpNanos, snapshot.timeouts().readMaxLagMillis()))) {
            return false;
        }
        // A replica whose replication is set up anew, as each one's is at the adoption, lacks nothing by that.
        replicates |= wasHealthy
                && isWithin(snapshot, caughtUpNanos, snapshot.timeouts().heartbeatTimeoutMillis());
        // One that has fallen behind must have caught up by half, or it would come and go.
        int maxLagMillis = wasHealthy
                ? snapshot.timeouts().readMaxLagMillis()
                : snapshot.timeouts().readMaxLagMillis() / 2;
        return (repointing || replicates) && lastReport.report().lagMillis() <= maxLagMillis;
    }

    /**
     * The latest moment for which the member holds all that the primary had; {@link Long#MIN_VALUE} if there is none. A member that
     * comes back with little or no data seems to have no lag while it fetches the rest.
     */
    private static long caughtUpNanos(GroupSnapshot snapshot, ReceivedReport lastReport) {
        if (snapshot.agents().history().newest() == null
                || snapshot.adopted().positionKind().streamed()) {
            return lastReport.isReplicating() ? snapshot.nowNanos() : Long.MIN_VALUE;
        }
        return snapshot.agents().history().caughtUpNanos(lastReport.applied());
    }

    private static boolean isWithin(GroupSnapshot snapshot, long caughtUpNanos, int maxMillis) {
        return caughtUpNanos != Long.MIN_VALUE && snapshot.nowNanos() - caughtUpNanos <= Timeouts.nanos(maxMillis);
    }

    private static boolean isReplica(Group group, String member) {
        return group.replicas().stream().anyMatch(replica -> replica.name().equals(member));
    }

    private static SortedSet<String> nodeHosts(GroupSnapshot snapshot, String member, boolean mayMove) {
        ReceivedReport lastReport = snapshot.reportOf(member);
        ClusterNode node = lastReport == null ? null : lastReport.report().node();
        if (node == null || node.nodes().isEmpty() || !mayMove) {
            return snapshot.adopted().dns().serving().hosts().getOrDefault(member, Collections.emptySortedSet());
        }
        TreeSet<String> addresses = new TreeSet<>();
        for (HostPort address : node.nodes().values()) {
            addresses.add(address.host());
        }
        return addresses;
    }

    private ServingSelector() {}
}
