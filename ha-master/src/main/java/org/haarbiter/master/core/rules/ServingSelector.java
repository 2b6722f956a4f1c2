package org.haarbiter.master.core.rules;

import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.jspecify.annotations.Nullable;

/** Selects the members of a group that may serve clients now, based on this leader's reports. */
public final class ServingSelector {
    /** Heartbeat timeouts between two members of a group returning to service. Prevents flapping DNS records. */
    public static final int REJOIN_DELAY_TIMEOUTS = 4;

    /**
     * The members that may serve clients now.
     *
     * @param mayRejoin whether the delay since the last member returned to service has elapsed
     * @param mayMove whether the addresses of a member or its nodes may change
     * @param resolved the IP addresses of the host names that this leader has resolved
     */
    public static ServingMembers select(
            GroupSnapshot snapshot,
            boolean mayRejoin,
            Predicate<String> mayMove,
            SortedMap<String, SortedSet<String>> resolved) {
        Group group = snapshot.adopted();
        TreeMap<String, SortedSet<String>> hosts = new TreeMap<>();
        for (String member : group.members().keySet()) {
            SortedSet<String> addresses = group.protocol().streamed()
                    ? nodeHosts(snapshot, member, !group.phase().isSelectingCandidate() && mayMove.test(member))
                    : resolvedHosts(group, member, mayMove.test(member), resolved);
            if (!addresses.isEmpty()) {
                hosts.put(member, addresses);
            }
        }
        if (group.phase().isSelectingCandidate()) {
            // Replication is interrupted during a switch, which is no reason to move readers.
            TreeSet<String> kept = new TreeSet<>(group.dns().serving().healthy());
            kept.removeIf(member -> !member.equals(group.primary()) && lacksItsData(snapshot.reportOf(member)));
            return new ServingMembers(kept, hosts);
        }
        TreeSet<String> healthy = new TreeSet<>();
        for (String member : group.members().keySet()) {
            boolean wasHealthy = group.dns().serving().healthy().contains(member);
            boolean inDowntime = group.maintenance().downtimes().containsKey(member);
            if (!inDowntime && (wasHealthy || mayRejoin) && isHealthy(snapshot, member, wasHealthy)) {
                healthy.add(member);
            }
        }
        return new ServingMembers(healthy, hosts);
    }

    /** Such a server cannot catch up while a switch is blocked. */
    private static boolean lacksItsData(@Nullable ReceivedReport lastReport) {
        return lastReport != null && !lastReport.hasItsData();
    }

    private static boolean isHealthy(GroupSnapshot snapshot, String member, boolean wasHealthy) {
        ReceivedReport lastReport = snapshot.reportOf(member);
        if (snapshot.isUnreachable(member) || lastReport == null || !snapshot.isFresh(member)) {
            return wasHealthy && !snapshot.isUnreachable(member); // a new leader has not listened long enough to know
        }
        Group group = snapshot.adopted();
        // Right after candidate selection, the replicas are still being repointed.
        boolean repointing = group.phase() instanceof Phase.Promoting
                || group.phase() instanceof Phase.Preparing
                || snapshot.replicasAttaching();
        if (lastReport.report().state() != ServerState.RUNNING) {
            // A primary that is being replaced serves no readers, so let the switch's entries go first.
            return wasHealthy && !isReplica(group, member) && (repointing || snapshot.stateJustChanged(lastReport));
        }
        if (member.equals(group.primary())) {
            return true;
        }
        if (group.isOutOfService(member)
                || group.member(member).addition() != null
                || !lastReport.hasItsData()
                || lastReport.hasMovedFrom(group.member(member))
                || lastReport.report().checks().rejectsReads()) {
            return false;
        }
        boolean replicates =
                lastReport.report().receiving() && lastReport.report().applying();
        long caughtUpNanos = caughtUpNanos(snapshot, lastReport);
        // A returning member must first apply up to the position that the primary had when it attached. Until then its
        // data may be in its relay log only, and its replication may still fail.
        if (!wasHealthy
                && (caughtUpNanos < lastReport.sinceNanos(MemberClock.SOURCE)
                        || !isWithin(
                                snapshot, caughtUpNanos, snapshot.settings().readMaxLagMillis()))) {
            return false;
        }
        // A replica whose replication is being reconfigured, as every replica's is on adoption, is still up to date.
        replicates |= wasHealthy
                && isWithin(snapshot, caughtUpNanos, snapshot.settings().heartbeatTimeoutMillis());
        // Hysteresis: a replica that fell behind returns only at half the maximum lag, or it would flap.
        int maxLagMillis = wasHealthy
                ? snapshot.settings().readMaxLagMillis()
                : snapshot.settings().readMaxLagMillis() / 2;
        return (repointing || replicates) && lastReport.report().lagMillis() <= maxLagMillis;
    }

    /**
     * The latest time at which the member had applied everything on the primary; {@link Long#MIN_VALUE} if there is
     * none. The reported lag is not enough: a member that returns with little or no data shows no lag while it fetches
     * the rest.
     */
    private static long caughtUpNanos(GroupSnapshot snapshot, ReceivedReport lastReport) {
        if (snapshot.adopted().protocol().streamed()) {
            return lastReport.isReplicating() ? snapshot.nowNanos() : Long.MIN_VALUE;
        }
        if (snapshot.positions().newest() == null) {
            boolean appliedAll = lastReport.applied().covers(lastReport.received());
            return lastReport.isReplicating() && appliedAll ? snapshot.nowNanos() : Long.MIN_VALUE;
        }
        return snapshot.positions().caughtUpNanos(lastReport.applied());
    }

    private static boolean isWithin(GroupSnapshot snapshot, long caughtUpNanos, int maxMillis) {
        return caughtUpNanos != Long.MIN_VALUE && snapshot.nowNanos() - caughtUpNanos <= Nanos.ofMillis(maxMillis);
    }

    private static boolean isReplica(Group group, String member) {
        return group.replicas().stream().anyMatch(replica -> replica.name().equals(member));
    }

    /** A name without an answer keeps its logged addresses, so that a resolver's outage removes no record. */
    private static SortedSet<String> resolvedHosts(
            Group group, String member, boolean mayMove, SortedMap<String, SortedSet<String>> resolved) {
        if (!group.isResolvedByLeader(member)) {
            return Collections.emptySortedSet();
        }
        SortedSet<String> logged = group.dns().serving().hosts().getOrDefault(member, Collections.emptySortedSet());
        return mayMove ? resolved.getOrDefault(group.member(member).address().host(), logged) : logged;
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
