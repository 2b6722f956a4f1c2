package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Leadership;
import org.haarbiter.master.core.observed.MassFailureDetector;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Masters;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which members this master hears, whether a silence may be its own, and what the other masters say about that. Confined to
 * the arbiter's thread.
 */
public final class LivenessTracker {
    /**
     * A leader listens for this many silences before it concludes that another master hears more. The wait doubles after each handover,
     * since a member that speaks to one master at a time could move the lead for ever.
     */
    private static final int TRANSFER_WAIT_TIMEOUTS = 4;

    private static final long MAX_WAIT_NANOS = Timeouts.nanos(3_600_000);

    /** The least time between two looks at all members, for each group. A look takes about a tenth of that. */
    private static final long SCAN_GAP_NANOS_PER_GROUP = 30_000;

    private final long heartbeatTimeoutNanos;
    private final MassFailureDetector massFailure;
    private final GroupTrackers trackers;
    private ClusterState state = ClusterState.empty();
    private Leadership leadership;
    private boolean leader;
    private long lastCheckNanos;
    private long lastTransferNanos = Long.MIN_VALUE / 2;
    private int transfers;
    private long lastScanNanos = Long.MIN_VALUE / 2;

    /**
     * Starts listening at the given time.
     *
     * @param trackers the memories of all groups; the arbiter changes them
     */
    LivenessTracker(Timeouts timeouts, Masters masters, GroupTrackers trackers, long nowNanos) {
        this.heartbeatTimeoutNanos = Timeouts.nanos(timeouts.heartbeatTimeoutMillis());
        this.massFailure = new MassFailureDetector(timeouts, masters);
        this.trackers = trackers;
        this.leadership = new Leadership(0, 0, nowNanos);
        this.lastCheckNanos = nowNanos;
    }

    void onApplied(ClusterState newState) {
        state = newState;
    }

    void onLeaderStarted(long newTerm, long nowNanos) {
        leadership = new Leadership(newTerm, nowNanos, listeningSinceNanos());
        leader = true;
        massFailure.reset();
    }

    void onLeaderStopped() {
        leader = false;
    }

    boolean isLeader() {
        return leader;
    }

    Leadership leadership() {
        return leadership;
    }

    /** The time since which this master has listened without a pause of its own. */
    long listeningSinceNanos() {
        return leadership.listeningSinceNanos();
    }

    /** Detects a pause of this master. A master that didn't run for a while heard nothing meanwhile, so that silence is its own. */
    void detectOwnPause(long nowNanos) {
        if (nowNanos - lastCheckNanos > heartbeatTimeoutNanos / 2) {
            leadership = new Leadership(leadership.term(), leadership.leaderSinceNanos(), nowNanos);
        }
        lastCheckNanos = nowNanos;
    }

    private boolean isUnreachable(String group, String member, long nowNanos) {
        return nanosSinceHeartbeat(group, member, nowNanos) >= heartbeatTimeoutNanos;
    }

    private long nanosSinceHeartbeat(String group, String member, long nowNanos) {
        return GroupSnapshot.nanosSinceHeartbeat(
                lastReport(group, member), Math.max(leadership.leaderSinceNanos(), listeningSinceNanos()), nowNanos);
    }

    private @Nullable ReceivedReport lastReport(String group, String member) {
        GroupTracker tracker = trackers.get(group);
        return tracker == null ? null : tracker.reportOf(member);
    }

    /** Determines which members this master hears. */
    void scan(long nowNanos) {
        lastScanNanos = nowNanos;
        TreeSet<MemberName> unreachable = new TreeSet<>();
        int reachableCount = 0;
        int unreachablePrimaries = 0;
        for (GroupTracker tracker : trackers.all()) {
            Group group = tracker.group();
            if (group == null) {
                continue;
            }
            if (tracker.backoff().allMembersReachable(nowNanos)) {
                reachableCount += group.members().size();
                continue;
            }
            for (String member : group.members().keySet()) {
                if (!isUnreachable(group.name(), member, nowNanos)) {
                    reachableCount++;
                    continue;
                }
                unreachable.add(new MemberName(group.name(), member));
                unreachablePrimaries += member.equals(group.primary()) ? 1 : 0;
            }
        }
        massFailure.update(
                unreachable,
                reachableCount,
                unreachablePrimaries,
                state.groups().size(),
                nowNanos);
    }

    /**
     * Listens anew before one group is judged, if its primary has fallen silent: other primaries may have fallen silent at the same
     * moment. When hundreds do, one look serves all that fall silent within a short time.
     *
     * @return the time until which the group must not be judged; now if it may be
     */
    long scanIfNeeded(@Nullable Group group, long nowNanos) {
        if (leader
                && group != null
                && isUnreachable(group.name(), group.primary(), nowNanos)
                && !massFailure.unreachable().contains(new MemberName(group.name(), group.primary()))) {
            long nextScanNanos =
                    lastScanNanos + SCAN_GAP_NANOS_PER_GROUP * (state.groups().size() - 1);
            if (nowNanos < nextScanNanos) {
                return nextScanNanos;
            }
            scan(nowNanos);
        }
        return nowNanos;
    }

    /** Why the silence of a group's primary isn't acted upon yet; null where it may be. */
    @Nullable
    String suspectedPartition(Group group, long nowNanos) {
        return massFailure.blockReason(new MemberName(group.name(), group.primary()), nowNanos);
    }

    /** The reason why this leader suspects itself, when many primaries are silent at once; null if it has no such doubt. */
    public @Nullable String massFailureMessage() {
        return leader ? massFailure.message() : null;
    }

    /**
     * The number of members of adopted groups that this leader didn't hear when it last judged all groups. Members under maintenance
     * don't count.
     */
    public int unreachableCount() {
        return leader
                ? (int) massFailure.unreachable().stream()
                        .filter(name -> !isInDowntime(name))
                        .count()
                : 0;
    }

    private boolean isInDowntime(MemberName name) {
        Group group = state.group(name.group());
        return group != null && group.maintenance().downtimes().containsKey(name.member());
    }

    /** The members that the leader should ask each other master about now, by {@link #livenessReport}; empty if there is no need. */
    public SortedSet<MemberName> membersToQuery(long nowNanos) {
        return leader ? massFailure.membersToQuery(nowNanos) : Collections.emptySortedSet();
    }

    /** This master's testimony about members that the leader doesn't hear. */
    public PeerLivenessReport livenessReport(SortedSet<MemberName> queried, long nowNanos) {
        TreeSet<MemberName> reachable = new TreeSet<>();
        int reachableCount = 0;
        for (Group group : state.groups().values()) {
            for (String member : group.members().keySet()) {
                ReceivedReport lastReport = lastReport(group.name(), member);
                if (lastReport == null || nowNanos - lastReport.arrivedNanos() >= heartbeatTimeoutNanos) {
                    continue;
                }
                reachableCount++;
                MemberName name = new MemberName(group.name(), member);
                if (queried.contains(name)) {
                    reachable.add(name);
                }
            }
        }
        boolean listenedLongEnough = nowNanos - listeningSinceNanos() >= heartbeatTimeoutNanos;
        return new PeerLivenessReport(listenedLongEnough ? queried : reachable, reachable, reachableCount);
    }

    /**
     * Another master has answered.
     *
     * @param requestedNanos when it was asked, on this master's clock
     */
    public void recordPeerReport(String master, PeerLivenessReport livenessReport, long requestedNanos, long nowNanos) {
        if (leader && requestedNanos >= leadership.leaderSinceNanos()) {
            massFailure.recordPeerReport(master, livenessReport, requestedNanos, nowNanos);
        }
    }

    /** The master that should lead instead of this one, since it hears more; null where none does, or one was named lately. */
    public @Nullable String betterLeader(long nowNanos) {
        // Not again at once where it didn't take the lead, nor back and forth.
        long sinceNanos = Math.max(Math.max(leadership.leaderSinceNanos(), listeningSinceNanos()), lastTransferNanos);
        if (nowNanos - lastTransferNanos > 2 * MAX_WAIT_NANOS) {
            transfers = 0;
        }
        long waitNanos =
                Math.min(MAX_WAIT_NANOS, (TRANSFER_WAIT_TIMEOUTS * heartbeatTimeoutNanos) << Math.min(transfers, 12));
        if (!leader || nowNanos - sinceNanos < waitNanos) {
            return null;
        }
        TreeSet<MemberName> longUnreachable = new TreeSet<>(massFailure.unreachable());
        longUnreachable.removeIf(
                name -> nanosSinceHeartbeat(name.group(), name.member(), nowNanos) < 2 * heartbeatTimeoutNanos);
        String betterMaster = massFailure.betterLeader(longUnreachable);
        if (betterMaster != null) {
            lastTransferNanos = nowNanos;
            transfers++;
        }
        return betterMaster;
    }
}
