package org.haarbiter.master.core.observed;

import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsNameConflicts;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.SiteState;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.history.ConsecutiveFailovers;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.jspecify.annotations.Nullable;

/**
 * The complete input of the rules for one group. Times are the leader's monotonic nanoseconds.
 *
 * @param name the group's name
 * @param group the group's replicated state; null until it is adopted
 * @param state the replicated state of the whole fleet
 * @param reports the latest report of each member, by name
 * @param unconnected the reports of reachable agents that have not connected to their servers since they started, by
 *     member
 * @param activeClusters the members for which a node's agent recently reported that the cluster is active
 * @param positions the positions that the group's primaries have reported
 * @param maxGapNanos the longest recent gap between the heartbeats of each member
 * @param epochs the stamps that the agents have reported
 * @param observedPrimary the primary while the group is not adopted
 * @param inPriorityOrder whether groups are being evaluated in priority order, so that this group may take a free slot
 * @param otherSwitches the number of other groups in a switchover or failover
 * @param failovers the number of groups in a failover, including this one
 * @param queuedSwitches the number of groups waiting for a slot
 * @param queuedReason the reason why a switch must wait for other groups' switches; null if it need not
 * @param suspectedPartition the reason why failover from the unreachable primary must wait; null if it may proceed
 * @param primaryLostWithLeader whether the primary's silence before this leader's election counts, because it began
 *     with the loss of the previous leader and another master confirms it. Leases always count from the election
 * @param snapshotOf the snapshot of another group at the same time, built on demand
 * @param observations what this master has observed of the group besides
 * @param leadership since when this master has been the leader and has been receiving heartbeats
 * @param settings the settings that the rules use
 * @param nowNanos the current time
 * @param timestampMillis the wall-clock time, used as a label
 */
public record GroupSnapshot(
        String name,
        @Nullable Group group,
        ClusterState state,
        SortedMap<String, ReceivedReport> reports,
        SortedMap<String, MemberReport> unconnected,
        SortedSet<String> activeClusters,
        PositionHistory positions,
        SortedMap<String, Long> maxGapNanos,
        EpochReports epochs,
        ObservedPrimary observedPrimary,
        boolean inPriorityOrder,
        int otherSwitches,
        int failovers,
        int queuedSwitches,
        @Nullable String queuedReason,
        @Nullable String suspectedPartition,
        boolean primaryLostWithLeader,
        Function<String, GroupSnapshot> snapshotOf,
        LeaderObservations observations,
        Leadership leadership,
        RuleSettings settings,
        long nowNanos,
        long timestampMillis) {

    /**
     * Time allowed for the first writes after a switch. They take tens of milliseconds longer if the servers are short
     * of CPU.
     */
    private static final long FIRST_WRITES_NANOS = Nanos.ofMillis(100);

    /**
     * Time allowed for the first writes if no replica receives them before the replicas learn that the primary is
     * writable.
     */
    private static final long FIRST_WRITES_ASYNC_NANOS = Nanos.ofMillis(30);

    /**
     * Time allowed for each other failover in progress. The entries that follow a promotion would take CPU time from
     * it.
     */
    private static final long OTHER_FAILOVER_NANOS = Nanos.ofMillis(4);

    private static final long MAX_OTHER_FAILOVERS_NANOS = Nanos.ofMillis(1_000);

    /**
     * Time allowed for replicas to attach to the new primary after a switch, and for their agents to detect that. It
     * takes tens of milliseconds.
     */
    private static final long ATTACHING_NANOS = Nanos.ofMillis(200);

    private static final long MIN_HEARTBEAT_GAP_NANOS = Nanos.ofMillis(300);

    /**
     * This snapshot as if the last heartbeats of these members were long overdue. It is for forecasts, never for a
     * decision.
     */
    public GroupSnapshot withSilent(Predicate<String> members) {
        long arrivedNanos = nowNanos - 4 * Nanos.ofMillis(settings.heartbeatTimeoutMillis()) - MIN_HEARTBEAT_GAP_NANOS;
        TreeMap<String, ReceivedReport> aged = new TreeMap<>(reports);
        aged.replaceAll((member, lastReport) -> members.test(member) ? lastReport.arrivedAt(arrivedNanos) : lastReport);
        return new GroupSnapshot(
                name,
                group,
                state,
                aged,
                unconnected,
                activeClusters,
                positions,
                maxGapNanos,
                epochs,
                observedPrimary,
                inPriorityOrder,
                otherSwitches,
                failovers,
                queuedSwitches,
                queuedReason,
                suspectedPartition,
                primaryLostWithLeader,
                snapshotOf,
                observations,
                leadership,
                settings,
                nowNanos,
                timestampMillis);
    }

    /** The reason why a database group cannot have this name; null if it can. */
    public @Nullable String nameConflict() {
        return group == null ? DnsNameConflicts.forGroup(state, name) : null;
    }

    /** The tombstone of a group of this name that was deleted or released; null if none. */
    public @Nullable GroupTombstone tombstone() {
        return group == null ? state.tombstones().get(name) : null;
    }

    /** True if members in this site are promoted only when there is no other candidate. */
    public boolean isAvoided(String site) {
        SiteState siteState = state.sites().get(site);
        return siteState != null && siteState.isAvoided();
    }

    /** The pause that stops all automatic action on the group; null if there is none. */
    public @Nullable Pause pause() {
        return state.pauseOf(adopted());
    }

    /** The scope of {@link #pause}, as an argument for hactl. */
    public String pauseScope() {
        Group current = adopted();
        if (current.maintenance().pause() != null) {
            return current.name();
        }
        String site = current.primaryMember().site();
        SiteState siteState = state.sites().get(site);
        return siteState != null && siteState.pause() != null ? "--site " + site : "--fleet";
    }

    /** The adopted group; only for rules that have checked that it exists. */
    public Group adopted() {
        return Objects.requireNonNull(group, "the group is not adopted");
    }

    /**
     * The policy that the group gets if it is adopted with this protocol. A SQL group that must survive a site is
     * rebuilt automatically unless an operator has chosen otherwise: the members of a lost site may return with
     * unacknowledged commits, and would stay out of the group.
     */
    public Policy policyOnAdoption(ReplicationProtocol kind) {
        return withRebuildDefault(
                settings.policies().of(kind),
                kind,
                settings.policies().namesRebuild(),
                reports.values().stream().map(member -> member.report().site()));
    }

    /**
     * The policy that the masters' settings would give the adopted group now. It does not depend on which members are
     * reachable. A rebuild erases data, so manual rebuilds stay manual unless those settings name the policy.
     */
    public Policy defaultPolicy() {
        ReplicationProtocol kind = adopted().protocol();
        Policy policy = settings.policies().of(kind);
        boolean namesRebuild = kind.gtidBased() && settings.policies().namesRebuild();
        if (!namesRebuild && adopted().policy().rebuild() == RebuildPolicy.MANUAL) {
            return policy.withRebuild(RebuildPolicy.MANUAL);
        }
        return withRebuildDefault(
                policy,
                kind,
                namesRebuild,
                adopted().members().values().stream().map(Member::site));
    }

    private static Policy withRebuildDefault(
            Policy policy, ReplicationProtocol kind, boolean namesRebuild, Stream<String> sites) {
        return kind.gtidBased() && policy.survive().coversSite(sites.distinct().count() > 1) && !namesRebuild
                ? policy.withRebuild(RebuildPolicy.AUTOMATIC)
                : policy;
    }

    @Nullable
    public ReceivedReport reportOf(String member) {
        return reports.get(member);
    }

    /**
     * The new addresses that reachable members of the adopted group report, and that no operator has confirmed yet; by
     * member.
     */
    public SortedMap<String, HostPort> unconfirmedAddresses() {
        TreeMap<String, HostPort> addresses = new TreeMap<>();
        for (Member member : adopted().members().values()) {
            ReceivedReport lastReport = reports.get(member.name());
            if (lastReport != null && lastReport.addressDiffers(member) && isFresh(member.name())) {
                addresses.put(member.name(), lastReport.report().address());
            }
        }
        return addresses;
    }

    /**
     * The arguments of {@code hactl member confirm-address} for a member. Several are confirmed together, since members
     * may have swapped.
     */
    public String confirmScope(String member) {
        return name + (unconfirmedAddresses().size() > 1 ? "" : " " + member);
    }

    /**
     * True if no heartbeat has arrived from the member for its full heartbeat timeout while this master was listening.
     */
    public boolean isUnreachable(String member) {
        return nanosSinceHeartbeat(member) >= heartbeatTimeoutNanos(member);
    }

    /**
     * The member's heartbeat timeout. On an overloaded host it grows to twice the longest recent gap, up to twice the
     * configured value.
     */
    public long heartbeatTimeoutNanos(String member) {
        long defaultNanos = Nanos.ofMillis(settings.heartbeatTimeoutMillis());
        return Math.max(defaultNanos, 2 * Math.min(defaultNanos, maxGapNanos.getOrDefault(member, 0L)));
    }

    /**
     * The time from which the member's next heartbeat is overdue: just over the default interval after its last one, or
     * a tenth more than its longest recent gap, of which at most half a heartbeat timeout counts. That is too little
     * evidence on its own.
     */
    public long overdueNanos(String member) {
        ReceivedReport lastReport = reports.get(member);
        long lastNanos = lastReport == null ? leadership.listeningSinceNanos() : lastReport.arrivedNanos();
        long gapNanos =
                Math.min(maxGapNanos.getOrDefault(member, 0L), Nanos.ofMillis(settings.heartbeatTimeoutMillis()) / 2);
        return lastNanos + Math.max(MIN_HEARTBEAT_GAP_NANOS, gapNanos * 11 / 10);
    }

    /** True if the member's heartbeat is {@linkplain #overdueNanos overdue}. */
    public boolean isSilent(String member) {
        return nowNanos >= overdueNanos(member);
    }

    public long nanosSinceHeartbeat(String member) {
        long sinceNanos = primaryLostWithLeader && member.equals(adopted().primary())
                ? leadership.listeningSinceNanos()
                : Math.max(leadership.leaderSinceNanos(), leadership.listeningSinceNanos());
        return nanosSinceHeartbeat(reports.get(member), sinceNanos, nowNanos);
    }

    /** The time since a member's last heartbeat, counting only the time this master was listening. */
    public static long nanosSinceHeartbeat(
            @Nullable ReceivedReport lastReport, long listeningSinceNanos, long nowNanos) {
        return nowNanos
                - (lastReport == null ? listeningSinceNanos : Math.max(listeningSinceNanos, lastReport.arrivedNanos()));
    }

    /** True if the member's latest report is younger than the heartbeat timeout. */
    public boolean isFresh(String member) {
        ReceivedReport lastReport = reports.get(member);
        return lastReport != null
                && nowNanos - lastReport.arrivedNanos() < Nanos.ofMillis(settings.heartbeatTimeoutMillis());
    }

    /** True if the report comes from a probe that started after this time, as proved by this leader's responses. */
    public boolean probedAfter(long nanos, ReceivedReport lastReport) {
        return reportedInCurrentTerm(lastReport) && lastReport.probedNanos() >= nanos;
    }

    /** The barrier for the writes that a replica can have acknowledged by this time. */
    public CommitBarrier barrierSince(long nanos) {
        ReceivedReport primary = reportOf(adopted().primary());
        if (primary == null || !reportedInCurrentTerm(primary)) {
            return CommitBarrier.UNKNOWN;
        }
        // The history counts only from the last change of the primary's term, process, epoch or sync replicas.
        long unchangedSinceNanos = Math.max(
                Math.max(primary.sinceNanos(MemberClock.TERM), writableSinceNanos()),
                Math.max(primary.sinceNanos(MemberClock.STATE), primary.sinceNanos(MemberClock.SYNC_REPLICAS)));
        return CommitBarrier.since(nanos, primary).orEarlierIn(positions, Math.max(nanos, unchangedSinceNanos));
    }

    /** The member's report if it is fresh and its server is running; otherwise null. */
    public @Nullable ReceivedReport runningReport(String member) {
        return isInState(ServerState.RUNNING, member) ? reports.get(member) : null;
    }

    /** The primary's {@link #runningReport} if it is writable at the group's epoch; otherwise null. */
    public @Nullable ReceivedReport healthyPrimary() {
        ReceivedReport primary = runningReport(adopted().primary());
        return primary != null && primary.report().writableEpoch() == adopted().epoch() ? primary : null;
    }

    /** True if there is a {@link #healthyPrimary}. */
    public boolean isPrimaryHealthy() {
        return healthyPrimary() != null;
    }

    /** The reports of the {@link #reachableReplicas}. */
    public List<ReceivedReport> runningReplicas() {
        return reachableReplicas().stream()
                .map(replica -> reports.get(replica.name()))
                .toList();
    }

    /** Those of the {@link #runningReplicas} that are in the sync set. */
    public List<ReceivedReport> runningSyncReplicas() {
        return inSyncSet(runningReplicas());
    }

    /** Those of the reports whose members are in the sync set. */
    public List<ReceivedReport> inSyncSet(List<ReceivedReport> members) {
        return members.stream()
                .filter(member -> adopted().isInSyncSet(member.report().member()))
                .toList();
    }

    /**
     * The member's {@link #runningReport} if it was fenced or sealed at this epoch, receives nothing, and has valid
     * data; otherwise null.
     */
    public @Nullable ReceivedReport sealedReport(@Nullable String member) {
        ReceivedReport lastReport = member == null ? null : runningReport(member);
        if (lastReport == null) {
            return null;
        }
        MemberReport report = lastReport.report();
        boolean fencedOrSealed = report.fencedEpoch() == adopted().epoch()
                || report.sealedEpoch() == adopted().epoch();
        return fencedOrSealed
                        && !report.writable()
                        && !report.receiving()
                        && lastReport.data().isValid()
                ? lastReport
                : null;
    }

    /**
     * True if the agents enforce roles already, so that the primary needs leases: the masters have lost their log, or
     * the group has moved here. A writable server whose agent has never had a role is not taken over because of another
     * agent's leftover state.
     */
    public boolean isAlreadyManaged() {
        if (epochs.provesEpochAbove(state.lastEpochOf(name), null)) {
            // No other report can cancel a signed stamp. The adoption then waits while an agent without one reports.
            return true;
        }
        boolean managed = false;
        for (ReceivedReport member : reports.values()) {
            MemberReport report = member.report();
            if (report.acceptedEpoch() > 0 || report.agentStatus().stamp().epoch() > 0) {
                managed = true;
            } else if (report.writable()) {
                return false;
            }
        }
        return managed;
    }

    /** True if the member is fresh and in this state. */
    public boolean isInState(ServerState expected, String member) {
        ReceivedReport lastReport = reports.get(member);
        return lastReport != null && isFresh(member) && lastReport.report().state() == expected;
    }

    /** What this snapshot proves about the primary's leases. */
    public LeaseEvidence leases() {
        return new LeaseEvidence(this);
    }

    /** What this snapshot proves about the writes that a candidate may lack. */
    public LossBound lossBound() {
        return new LossBound(this);
    }

    /**
     * How long the promotion has stalled, in ns: the time in which the candidate has neither become writable nor
     * applied anything.
     */
    public long stalledNanos() {
        ReceivedReport candidate = reportOf(adopted().primary());
        return candidate == null
                ? 0
                : nowNanos - Math.max(phaseSinceNanos(), candidate.sinceNanos(MemberClock.APPLIED));
    }

    /** The reason why a flapping member must wait before it rejoins; null if it need not. */
    public @Nullable String rejoinBackoffReason(String member) {
        Long rejoinNanos = observations.nextRejoinNanos().get(member);
        return rejoinNanos == null || rejoinNanos - nowNanos <= 0
                ? null
                : member + " is flapping: it may rejoin in "
                        + (1 + (rejoinNanos - nowNanos) / 1_000_000_000)
                        + " s (see its agent's log for the cause)";
    }

    /** The remaining cooldown before an automatic failover with this trigger, in ms; 0 if there is none. */
    public long cooldownRemainingMillis(Trigger trigger) {
        ConsecutiveFailovers failovers = adopted().history().consecutiveFailovers();
        if (failovers.suspected() && !isUnexplainedHang(trigger)) {
            return 0;
        }
        long cooldownMillis = settings.cooldown().durationMillis(failovers);
        // Use both clocks: a wall clock that was set back would prolong the cooldown, but a restarted master has no
        // other.
        long remaining = Math.min(
                failovers.lastAtMillis() + cooldownMillis - timestampMillis, cooldownMillis - phaseNanos() / 1_000_000);
        return Math.max(0, remaining);
    }

    /** True if a failover with this trigger would replace a primary that a client's statement may have hung. */
    public boolean isUnexplainedHang(Trigger trigger) {
        ReceivedReport primary = reportOf(adopted().primary());
        return trigger == Trigger.PRIMARY_HUNG
                && (primary == null || primary.report().server().cause() == StateCause.OTHER);
    }

    /**
     * The consecutive failover count that an automatic failover with this trigger would have now. Hangs and crashes do
     * not add up.
     */
    public int nextFailoverCount(Trigger trigger) {
        ConsecutiveFailovers failovers = adopted().history().consecutiveFailovers();
        boolean countExpired =
                timestampMillis - failovers.lastAtMillis() - settings.cooldown().durationMillis(failovers)
                        > settings.cooldown().resetAfterMillis();
        return countExpired || failovers.suspected() != trigger.isSuspicion() ? 1 : failovers.count() + 1;
    }

    /** The replicas that are reachable and running, and so could be sealed now. */
    public List<Member> reachableReplicas() {
        return adopted().replicas().stream()
                .filter(m -> isInState(ServerState.RUNNING, m.name()))
                .toList();
    }

    /** True if the server process that was made primary has exited. */
    public boolean primaryExited() {
        ReceivedReport primary = reports.get(adopted().primary());
        return primary != null
                && primary.report().state() == ServerState.DEAD
                && (reportedInCurrentTerm(primary)
                        // The same process that was made primary. A cluster's instance name outlives its processes.
                        || (primary.report().node() == null
                                && primary.report().instance().equals(adopted().primaryInstance())));
    }

    /** True if the primary's current process is not the one that was made primary. */
    public boolean primaryRestarted() {
        ReceivedReport primary = reports.get(adopted().primary());
        return primary != null
                && reportedInCurrentTerm(primary)
                && !primary.report().instance().isEmpty()
                && !primary.report().instance().equals(adopted().primaryInstance());
    }

    /**
     * True if the report was made in this leader's term. An older report may describe a server that has since restarted
     * unnoticed by this master and was made primary by an earlier leader.
     */
    public boolean reportedInCurrentTerm(ReceivedReport lastReport) {
        return lastReport.report().acceptedTerm() == leadership.term();
    }

    /** See {@link SwitchProgress#phaseSinceNanos}. */
    public long phaseSinceNanos() {
        return observations.switchProgress().phaseSinceNanos();
    }

    public long phaseNanos() {
        return nowNanos - phaseSinceNanos();
    }

    /**
     * The time since which the primary has reported being writable at the group's epoch; {@link Long#MAX_VALUE} if it
     * is not.
     */
    public long writableSinceNanos() {
        ReceivedReport primary = reportOf(adopted().primary());
        return primary == null
                ? Long.MAX_VALUE
                : primary.writableSinceNanos(adopted().epoch());
    }

    /**
     * The time until which clients of a newly writable primary may still be waiting for their first writes, or
     * those of other groups that are failing over.
     * {@link Long#MIN_VALUE} if the group was only adopted, or if other groups are queued behind this switch.
     */
    public long firstWritesDeadlineNanos() {
        boolean asynchronous = adopted().protocol().maxRequiredAcks() == 0;
        return queuedSwitches > 0 || adopted().isAtFirstEpoch()
                ? Long.MIN_VALUE
                : writableSinceNanos()
                        + (asynchronous ? FIRST_WRITES_ASYNC_NANOS : FIRST_WRITES_NANOS)
                        + Math.min(MAX_OTHER_FAILOVERS_NANOS, Math.max(0, failovers - 1) * OTHER_FAILOVER_NANOS);
    }

    /**
     * True if the phase is so recent that replicas may still be attaching to the new primary, whose first commits wait
     * for them. Entries that no write depends on are deferred meanwhile, because each takes CPU time from restoring
     * writes.
     */
    public boolean replicasAttaching() {
        return phaseNanos() < ATTACHING_NANOS;
    }

    /** True if a member's server changed state so recently that a switch may be about to start. */
    public boolean stateJustChanged(ReceivedReport member) {
        return nowNanos - member.sinceNanos(MemberClock.STATE) < ATTACHING_NANOS;
    }

    /** The evidence for the audit log, one line per member. */
    public SortedMap<String, String> evidence() {
        TreeMap<String, String> evidence = new TreeMap<>();
        reports.forEach((member, lastReport) -> evidence.put("reported_" + member, describe(member, lastReport)));
        return evidence;
    }

    public String describe(String member, ReceivedReport lastReport) {
        var report = lastReport.report();
        return report.state().name().toLowerCase(java.util.Locale.ROOT)
                + (report.detail().isEmpty() ? "" : " (" + report.detail() + ")")
                + ", last seen " + DurationFormat.format(reportAgeMillis(lastReport)) + " ago"
                + (report.writable() ? ", writable" : "")
                + (report.receiving() ? ", receiving" : "")
                + ", has "
                + (lastReport.received().isEmpty()
                        ? "nothing"
                        : lastReport.received().abbreviated());
    }

    long reportAgeMillis(ReceivedReport lastReport) {
        return (nowNanos - lastReport.arrivedNanos()) / 1_000_000;
    }
}
