package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Leadership;
import org.haarbiter.master.core.observed.MassFailureDetector;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.QuorumTopology;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which members this master can reach, whether missing heartbeats may be a local problem, and the other masters'
 * liveness reports. Confined to the arbiter's thread.
 */
public final class LivenessTracker {
    /**
     * Heartbeat timeouts that a leader waits before it concludes that another master reaches more members. The wait
     * doubles after each transfer, because a member that reports to one master at a time could otherwise cause endless
     * transfers.
     */
    private static final int TRANSFER_WAIT_TIMEOUTS = 4;

    /** The longest silence before its election, in heartbeat timeouts, that a new leader counts against a primary. */
    private static final int MAX_INHERITED_TIMEOUTS = 2;

    private static final long MAX_WAIT_NANOS = Nanos.ofMillis(3_600_000);

    /** Minimum time between two scans of all members, per group. A scan takes about a tenth of that. */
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
     * @param trackers the trackers of all groups; the arbiter modifies them
     */
    LivenessTracker(RuleSettings settings, QuorumTopology masters, GroupTrackers trackers, long nowNanos) {
        this.heartbeatTimeoutNanos = Nanos.ofMillis(settings.heartbeatTimeoutMillis());
        this.massFailure = new MassFailureDetector(settings, masters);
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

    /** The time since which this master has been receiving heartbeats without a process pause. */
    long listeningSinceNanos() {
        return leadership.listeningSinceNanos();
    }

    /** Detects a process pause of this master. Heartbeats missed during a pause must not count against the members. */
    void detectOwnPause(long nowNanos) {
        if (nowNanos - lastCheckNanos > heartbeatTimeoutNanos / 2) {
            leadership = new Leadership(leadership.term(), leadership.leaderSinceNanos(), nowNanos);
        }
        lastCheckNanos = nowNanos;
    }

    private boolean isUnreachable(Group group, String member, long nowNanos) {
        return nanosSinceHeartbeat(group.name(), member, nowNanos) >= heartbeatTimeoutNanos
                || (member.equals(group.primary()) && isLostWithLeader(group, nowNanos));
    }

    /** True during the first heartbeat timeout of this master's leadership. */
    private boolean isNewLeader(long nowNanos) {
        return leader && nowNanos - leadership.leaderSinceNanos() < heartbeatTimeoutNanos;
    }

    /**
     * True if the primary of a lossless group was {@linkplain #isPrimaryLost lost} shortly before this master's
     * election. After a longer silence, the election may mean that a partition has just healed, and the primary's agent
     * needs time to reconnect. Other groups wait for a lease anyway, and would lose writes to a needless failover.
     */
    private boolean isLostWithLeader(Group group, long nowNanos) {
        if (!isNewLeader(nowNanos) || !group.isLosslessByAcks() || !group.commitsWait()) {
            return false;
        }
        ReceivedReport lastReport = lastReport(group.name(), group.primary());
        return lastReport != null
                && leadership.leaderSinceNanos() - lastReport.arrivedNanos()
                        <= MAX_INHERITED_TIMEOUTS * heartbeatTimeoutNanos
                && isPrimaryLost(group, nowNanos);
    }

    /**
     * True if the primary has sent no heartbeat for the heartbeat timeout while every replica's heartbeats arrived. If
     * that holds for masters in two sites, the links between the sites were up. One replica would not show that: each
     * master may have seen only a local one.
     */
    private boolean isPrimaryLost(Group group, long nowNanos) {
        GroupTracker tracker = trackers.get(group.name());
        ReceivedReport lastReport = lastReport(group.name(), group.primary());
        if (tracker == null || lastReport == null || nowNanos - lastReport.arrivedNanos() < heartbeatTimeoutNanos) {
            return false;
        }
        long sinceNanos = Math.max(listeningSinceNanos(), tracker.replicasReportingSinceNanos(group, nowNanos));
        return nowNanos - sinceNanos >= heartbeatTimeoutNanos;
    }

    /** See {@link GroupSnapshot#primaryLostWithLeader}. */
    boolean isConfirmedLostWithLeader(Group group, long nowNanos) {
        return isLostWithLeader(group, nowNanos)
                && massFailure.isConfirmedLost(new MemberName(group.name(), group.primary()));
    }

    private long nanosSinceHeartbeat(String group, String member, long nowNanos) {
        return GroupSnapshot.nanosSinceHeartbeat(
                lastReport(group, member), Math.max(leadership.leaderSinceNanos(), listeningSinceNanos()), nowNanos);
    }

    private @Nullable ReceivedReport lastReport(String group, String member) {
        GroupTracker tracker = trackers.get(group);
        return tracker == null ? null : tracker.reportOf(member);
    }

    /** Determines which members are reachable from this master. */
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
                if (!isUnreachable(group, member, nowNanos)) {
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
     * Rescans before a group is evaluated if its primary has just become unreachable, because other primaries may have
     * timed out at the same moment. When hundreds do, one scan covers all that time out within a short interval.
     *
     * @return the earliest time at which the group may be evaluated; now if there is no need to wait
     */
    long scanIfNeeded(@Nullable Group group, long nowNanos) {
        if (leader
                && group != null
                && isUnreachable(group, group.primary(), nowNanos)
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

    /** The reason why failover from the group's unreachable primary must wait; null if it may proceed. */
    @Nullable
    String suspectedPartition(Group group, long nowNanos) {
        return massFailure.blockReason(new MemberName(group.name(), group.primary()), nowNanos);
    }

    /**
     * Describes why this leader suspects that it is partitioned, when many primaries time out at once; otherwise null.
     */
    public @Nullable String massFailureMessage() {
        return leader ? massFailure.message() : null;
    }

    /**
     * The number of unreachable members of adopted groups at this leader's last scan, excluding members in downtime.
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

    /**
     * The members about which the leader should request a {@link #livenessReport} from each other master now; empty if
     * none.
     */
    public SortedSet<MemberName> membersToQuery(long nowNanos) {
        return leader ? massFailure.membersToQuery(isNewLeader(nowNanos), nowNanos) : Collections.emptySortedSet();
    }

    /** This master's liveness report on members that the leader cannot reach. */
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
        TreeSet<MemberName> lostPrimaries = new TreeSet<>();
        for (MemberName name : queried) {
            Group group = state.group(name.group());
            if (group != null && group.primary().equals(name.member()) && isPrimaryLost(group, nowNanos)) {
                lostPrimaries.add(name);
            }
        }
        return new PeerLivenessReport(
                listenedLongEnough ? queried : reachable, reachable, lostPrimaries, reachableCount);
    }

    /**
     * Records another master's liveness report.
     *
     * @param requestedNanos when the report was requested, on this master's clock
     */
    public void recordPeerReport(String master, PeerLivenessReport livenessReport, long requestedNanos, long nowNanos) {
        if (leader && requestedNanos >= leadership.leaderSinceNanos()) {
            massFailure.recordPeerReport(master, livenessReport, requestedNanos, nowNanos);
        }
    }

    /** See {@link MassFailureDetector#acceptConfirmations}. */
    void acceptConfirmations() {
        massFailure.acceptConfirmations();
    }

    /**
     * The master that should take over leadership because it reaches more members; null if there is none or one was
     * returned recently.
     */
    public @Nullable String betterLeader(long nowNanos) {
        // Do not retry a failed transfer immediately, and do not transfer back and forth.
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

    /** Replaces the masters after one has joined or left. */
    void setMasters(QuorumTopology newMasters) {
        massFailure.setMasters(newMasters);
    }

    void setSettings(RuleSettings changed) {
        massFailure.setSettings(changed);
    }
}
