package org.haarbiter.master.core;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.WindowedMax;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.master.core.observed.AgentMetricsAddress;
import org.haarbiter.master.core.observed.DnsProgress;
import org.haarbiter.master.core.observed.EpochReports;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.HeartbeatFilter;
import org.haarbiter.master.core.observed.HighWaterMarks;
import org.haarbiter.master.core.observed.LeaderObservations;
import org.haarbiter.master.core.observed.Leadership;
import org.haarbiter.master.core.observed.LeaseLedger;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.NodeReportAggregator;
import org.haarbiter.master.core.observed.ObservedPrimary;
import org.haarbiter.master.core.observed.PositionHistory;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.observed.SwitchProgress;
import org.haarbiter.master.core.observed.UnacceptedAgents;
import org.haarbiter.master.core.observed.UnconnectedAgents;
import org.haarbiter.master.core.rules.ServingSelector;
import org.haarbiter.master.core.rules.adoption.LogRecovery;
import org.haarbiter.master.core.rules.goals.GoalPlanner;
import org.haarbiter.master.core.rules.goals.TransitionEffects;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PolicyEntries;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Transition;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.jspecify.annotations.Nullable;

/**
 * One master's soft state for one group: the agents' reports and event timestamps. Confined to the arbiter's thread.
 */
final class GroupTracker {

    /** How long agents keep reporting a plan after an operator last asked for it. */
    private static final long PREVIEW_NANOS = Nanos.ofMillis(10_000);

    private final String name;
    private RuleSettings settings;
    private final long heartbeatTimeoutNanos;

    private final EvaluationBackoff backoff;
    private final WriteAvailabilityTracker writeAvailability;
    private HeartbeatFilter heartbeatFilter = new HeartbeatFilter();
    private EpochReports epochs;
    private ObservedPrimary observedPrimary = ObservedPrimary.NONE;
    private final UnconnectedAgents unconnected = new UnconnectedAgents();
    private final UnacceptedAgents unaccepted = new UnacceptedAgents();
    private final TreeMap<String, ReceivedReport> reports = new TreeMap<>();

    /** Aggregates the node reports of members that are clusters of several servers. */
    private final TreeMap<String, NodeReportAggregator> clusterAggregators = new TreeMap<>();

    /** The longest recent gap between each member's heartbeats, in ns. */
    private final LinkedHashMap<String, WindowedMax> heartbeatGaps = new LinkedHashMap<>();

    private final LeaseLedger leases = new LeaseLedger();
    private final SwitchProgress switchProgress = new SwitchProgress();
    private final PositionHistory history = new PositionHistory();
    private final HighWaterMarks highWaterMarks;
    private final SwitchTimes switchTimes = new SwitchTimes();
    private final RejoinBackoff rejoinBackoff = new RejoinBackoff();
    private final KillTracker kills = new KillTracker();

    /** The IP addresses of the members' host names, as resolved in this term. */
    private final TreeMap<String, SortedSet<String>> resolvedHosts = new TreeMap<>();

    /** The group's replicated state; null until it is adopted. */
    private @Nullable Group adopted;

    /** The proposed entry that is being committed. */
    private @Nullable LogEntry pending;

    /** The epoch that this master has proposed to replace; any later one confirms the log. */
    private long outdatedEpoch = Long.MAX_VALUE;

    /** When a gap in the heartbeats of a member other than the primary last ended. */
    private long gapEndNanos = Long.MIN_VALUE;

    /** The arrival time of the latest report that {@link #clearReports} has discarded. */
    private long clearedNanos = Long.MIN_VALUE;

    private long nextEvaluationNanos = Long.MAX_VALUE;

    /** The purpose whose plan an operator wants to see; null for none. */
    private @Nullable Purpose preview;

    private long previewRequestedNanos;
    private long overridesSinceNanos;
    private DnsProgress dns = DnsProgress.NONE;
    private long servingRejoinNanos = Long.MIN_VALUE / 2;

    GroupTracker(String name, RuleSettings settings) {
        this.name = name;
        this.settings = settings;
        this.epochs = new EpochReports(settings.stamps());
        this.heartbeatTimeoutNanos = Nanos.ofMillis(settings.heartbeatTimeoutMillis());
        this.backoff = new EvaluationBackoff(name, heartbeatTimeoutNanos);
        this.highWaterMarks = new HighWaterMarks(heartbeatTimeoutNanos);
        this.writeAvailability = new WriteAvailabilityTracker(heartbeatTimeoutNanos);
    }

    String name() {
        return name;
    }

    /** The group's replicated state; null until it is adopted. */
    @Nullable
    Group group() {
        return adopted;
    }

    EvaluationBackoff backoff() {
        return backoff;
    }

    // Agent reports.

    /**
     * Records a heartbeat.
     *
     * @return the reason why the heartbeat is rejected; null if it is accepted or deferred
     */
    @Nullable
    Problem recordHeartbeat(ClusterState state, Heartbeat heartbeat, long arrivedNanos, long listeningSinceNanos) {
        MemberReport report = heartbeat.report();
        if (adopted != null
                && adopted.isForeign(
                        report.member(), report.address(), report.agentStatus().stamp())) {
            return Problem.warning(
                            ProblemCode.GROUP_ID_MISMATCH,
                            "The agent of the server at " + report.address() + " belongs to another group named " + name
                                    + ", probably of another arbiter cluster, and is ignored.",
                            "Correct 'masters' or 'group' in its settings. To add that server to this group instead, stop its agent and delete the file 'epoch' in its state directory.")
                    .withSubject(report.member());
        }
        if (adopted != null && !isAdmitted(adopted, report)) {
            EpochStamp stamp = report.agentStatus().stamp();
            // It may have joined after the backup of masters without a secret, and be the primary by now.
            if (stamp.groupId() == adopted.stamp().groupId()
                    && !adopted.issued(stamp)
                    && epochs.record(heartbeat, arrivedNanos, heartbeatTimeoutNanos)) {
                backoff.reset();
            }
            return unaccepted.record(report, arrivedNanos);
        }
        // After a restore to the middle of an adoption, a signed stamp shows a member that was accepted later.
        if (!isPlanned(state, report.member())
                && !(report.agentStatus().stamp().epoch() > state.lastEpochOf(name)
                        && settings.stamps().isAuthentic(report))) {
            return unaccepted.record(report, arrivedNanos);
        }
        if (preview != null && arrivedNanos - previewRequestedNanos > PREVIEW_NANOS) {
            preview = null;
            backoff.reset();
        }
        if (heartbeatFilter.isStale(heartbeat)) {
            return null;
        }
        if (!report.serverReached()) {
            // The stop hook may have killed the server before this agent started.
            recordKills(report, arrivedNanos);
            unconnected.recordHeartbeat(heartbeat, arrivedNanos);
            epochs.record(heartbeat, arrivedNanos, heartbeatTimeoutNanos);
            backoff.reset();
            return null;
        }
        unconnected.onConnected(heartbeat);
        HeartbeatFilter.Admission admission =
                heartbeatFilter.admit(heartbeat, adopted, arrivedNanos, listeningSinceNanos, heartbeatTimeoutNanos);
        if (admission == HeartbeatFilter.Admission.DEFER) {
            return null;
        }
        if (admission == HeartbeatFilter.Admission.REJECT) {
            return Problem.warning(
                            ProblemCode.DUPLICATE_AGENT,
                            "Two agents report for " + report.agentName() + " of group " + report.group()
                                    + ". The agent of the server at " + report.address() + " is ignored.",
                            "Stop it, or give it its own member name. If it is meant to replace the other agent, stop that one and restart this one.")
                    .withSubject(report.member());
        }
        if (epochs.record(heartbeat, arrivedNanos, heartbeatTimeoutNanos)) {
            backoff.reset();
        }
        recordKills(report, arrivedNanos);
        boolean sameSession = heartbeatFilter.isCurrentSession(heartbeat);
        long probedNanos = heartbeatFilter.recordHeartbeat(heartbeat, arrivedNanos);
        Group group = adopted;
        if (group != null) {
            writeAvailability.onAgentReport(group, report, arrivedNanos);
        }
        try {
            MemberReport memberReport = aggregate(report, arrivedNanos);
            if (memberReport != null) {
                ReceivedReport previous = reports.get(memberReport.member());
                // A gap that not even the longest timeout covers is an outage. It must not postpone the detection of
                // the next one.
                if (previous != null
                        && sameSession
                        && previous.arrivedNanos() - listeningSinceNanos >= 0
                        && arrivedNanos - previous.arrivedNanos() < 2 * heartbeatTimeoutNanos) {
                    heartbeatGaps
                            .computeIfAbsent(memberReport.member(), m -> new WindowedMax())
                            .add(arrivedNanos - previous.arrivedNanos(), arrivedNanos);
                }
                ReceivedReport next = ReceivedReport.next(previous, memberReport, arrivedNanos, probedNanos);
                next = highWaterMarks.check(
                        group,
                        sameSession ? next : next.fromNewAgent(),
                        group == null ? null : reports.get(group.primary()));
                storeReport(next);
                if (previous == null
                        || !sameSession
                        || next.data().completeness() != previous.data().completeness()
                        || (next.data().lostAppliedTransactions() && memberReport.writableEpoch() > 0)
                        || isSignificantChange(previous, next.report(), arrivedNanos)) {
                    backoff.reset();
                }
            }
        } catch (IllegalArgumentException e) {
            return Problem.warning(
                            ProblemCode.INVALID_POSITION,
                            Problem.withPeriod("The agent reports a position that cannot be parsed: " + e.getMessage()),
                            "Check the agent's log.")
                    .withSubject(report.member());
        }
        return null;
    }

    private void recordKills(MemberReport report, long arrivedNanos) {
        if (adopted != null && kills.record(adopted, report, arrivedNanos)) {
            backoff.reset();
        }
    }

    /**
     * True if the rules may use this report. A join token is enough to get a certificate for a new name, so that name
     * must have no influence. An authentic stamp that is missing from the log shows that it was accepted after the
     * backup.
     */
    private boolean isAdmitted(Group group, MemberReport report) {
        return !settings.stamps().isEnabled()
                || group.isAccepted(report.member())
                || (!group.issued(report.agentStatus().stamp())
                        && settings.stamps().isAuthentic(report));
    }

    /** See {@link Arbiter#isOutsider}. */
    boolean isOutsider(ClusterState state, String member) {
        long lastEpoch = state.lastEpochOf(name);
        return !epochs.provesEpochAbove(lastEpoch, member)
                && (!isPlanned(state, member) || epochs.provesEpochAbove(lastEpoch, null));
    }

    /** False if an adoption is in progress, and this name was not in the plan that the admin has confirmed. */
    private boolean isPlanned(ClusterState state, String member) {
        Transition transition = adopted == null && settings.stamps().isEnabled() ? state.runningTransition(name) : null;
        return transition == null
                || transition.purpose() != Purpose.ADOPTION
                || transition.request().members().contains(member);
    }

    /** A master also receives heartbeats before it has applied the adoption, or the removal of a member. */
    private void forgetUnaccepted(Group group) {
        for (String member : epochs.stamps().keySet()) {
            if (group.isAccepted(member) || epochs.hasJoinedSince(group, member)) {
                continue;
            }
            if (!epochs.unknownTo(group).containsKey(member)) {
                epochs.forget(member);
            }
            unconnected.forget(member);
            forgetReport(member);
        }
    }

    private void forget(String member) {
        epochs.forget(member);
        unconnected.forget(member);
        forgetReport(member);
    }

    private void forgetReport(String member) {
        reports.remove(member);
        highWaterMarks.forget(member);
        clusterAggregators.remove(member);
    }

    /** True if the heartbeat comes from the current agent session. */
    boolean accepts(Heartbeat heartbeat) {
        return heartbeatFilter.isCurrentSession(heartbeat);
    }

    /** The member-level report derived from one agent's report; null if that gives no information about the member. */
    private @Nullable MemberReport aggregate(MemberReport report, long arrivedNanos) {
        return report.node() == null
                ? report
                : clusterAggregators
                        .computeIfAbsent(report.member(), m -> new NodeReportAggregator())
                        .aggregate(report, arrivedNanos, heartbeatTimeoutNanos);
    }

    private boolean isSignificantChange(ReceivedReport previous, MemberReport report, long arrivedNanos) {
        return arrivedNanos - previous.arrivedNanos() >= heartbeatTimeoutNanos
                // A rule fires at twice this time.
                || report.waitingMillis() > settings.waits().syncReplicaTimeoutMillis() / 2
                // A rule may be waiting for the position of a member whose receiver has stopped.
                || (!report.receiving()
                        && !report.writable()
                        && !report.received().equals(previous.report().received()))
                || !report.equalsIgnoringProgress(previous.report());
    }

    private void storeReport(ReceivedReport latest) {
        Group group = adopted;
        String member = latest.report().member();
        ReceivedReport previous = reports.put(member, latest);
        if (isGap(previous, latest.arrivedNanos()) && (group == null || !member.equals(group.primary()))) {
            gapEndNanos = latest.arrivedNanos();
        }
        observedPrimary = group == null ? observedPrimary.after(latest, reports.values()) : ObservedPrimary.NONE;
        switchProgress.onReport(previous, latest);
        if (group != null && member.equals(group.primary())) {
            switchProgress.onPrimaryReport(previous, latest);
            writeAvailability.onPrimaryReport(group, latest);
            confirmLogByPrimary(group);
            history.onPrimaryReport(latest, group);
        } else if (group != null && isReplicaOfReachablePrimary(group, latest)) {
            history.onReplicaReport(latest, heartbeatTimeoutNanos);
        }
        if (group != null
                && member.equals(group.primary())
                && latest.report().writableEpoch() == group.epoch()
                && !latest.data().lostAppliedTransactions()) {
            history.add(
                    latest.probedNanos(),
                    latest.logged(),
                    latest.report().received().length()
                            + latest.report().ackStatus().waitingCommits().length());
        }
    }

    private boolean isReplicaOfReachablePrimary(Group group, ReceivedReport replica) {
        ReceivedReport primary = reports.get(group.primary());
        return group.protocol().gtidBased()
                && primary != null
                && replica.arrivedNanos() - primary.arrivedNanos() < heartbeatTimeoutNanos
                && !primary.wasRestarted(group)
                && replica.report().receiving()
                && group.primaryMember().address().equals(replica.report().source());
    }

    /** A primary that had been replaced would have lost its lease, so a writable one shows that the log is current. */
    private void confirmLogByPrimary(Group group) {
        ReceivedReport primary = reports.get(group.primary());
        if (primary != null
                && epochs.isManagedWriter(group, primary.report())
                && primary.report().instance().equals(group.primaryInstance())) {
            epochs.confirm();
        }
    }

    /** See {@link EpochReports#blocksDecisions}. */
    boolean isLogUnconfirmed() {
        return epochs.blocksDecisions(adopted);
    }

    /** True if an agent has reported a decision that is missing from the log. */
    boolean isLogOutdated() {
        return adopted != null && !epochs.unknownTo(adopted).isEmpty();
    }

    /** Discards the members' reports after they made a rule throw. Only reports that arrive afterwards are used. */
    void clearReports() {
        backoff.reset();
        reports.values().forEach(report -> clearedNanos = Math.max(clearedNanos, report.arrivedNanos()));
        reports.keySet().forEach(highWaterMarks::forget);
        reports.clear();
        clusterAggregators.clear();
        history.clear();
    }

    /**
     * Discarded heartbeats were not missed. Otherwise a replica that makes a rule throw would make the primary
     * unreachable.
     */
    Leadership sinceReportsCleared(Leadership leadership) {
        return clearedNanos <= leadership.listeningSinceNanos()
                ? leadership
                : new Leadership(leadership.term(), leadership.leaderSinceNanos(), clearedNanos);
    }

    /** Drops the agents outside the group that have not reported since this time. */
    void expireAgents(ClusterState state, long beforeNanos) {
        unconnected.expireBefore(beforeNanos);
        unaccepted.expireBefore(beforeNanos);
        if (adopted != null || !settings.stamps().isEnabled()) {
            return;
        }
        // An outsider blocks the adoption of a group that these masters have lost, but only while it reports. A pending
        // agent is ignored, but a master that has not applied its enrollment yet records its reports.
        SortedSet<String> outsiders = epochs.outsiders();
        for (String member : epochs.stamps().keySet()) {
            if ((!isPlanned(state, member) && !epochs.provesEpochAbove(state.lastEpochOf(name), member))
                    || (!hasReportedSince(member, beforeNanos)
                            && (outsiders.contains(member)
                                    || state.enrollments().isPending(name, member)))) {
                forget(member);
            }
        }
    }

    private boolean hasReportedSince(String member, long nanos) {
        ReceivedReport lastReport = reports.get(member);
        return (lastReport != null && lastReport.arrivedNanos() >= nanos)
                || unconnected.reportsSince(nanos).containsKey(member);
    }

    /** True if an agent has reported, whether or not it reached its server. */
    boolean hasReports() {
        return !reports.isEmpty() || !unconnected.isEmpty();
    }

    /** True if no report has arrived since the given time and no entry is being committed. */
    boolean isIdleSince(long nanos) {
        return pending == null && reports.values().stream().allMatch(lastReport -> lastReport.arrivedNanos() <= nanos);
    }

    /** The latest report of each member. */
    SortedMap<String, ReceivedReport> reports() {
        return Collections.unmodifiableSortedMap(reports);
    }

    @Nullable
    ReceivedReport reportOf(String member) {
        return reports.get(member);
    }

    /**
     * Since when every replica's heartbeats have arrived without a gap of half the heartbeat timeout; now during such a
     * gap.
     */
    long replicasReportingSinceNanos(Group group, long nowNanos) {
        List<Member> replicas = group.replicas();
        return replicas.isEmpty() || replicas.stream().anyMatch(replica -> isGap(reports.get(replica.name()), nowNanos))
                ? nowNanos
                : gapEndNanos;
    }

    private boolean isGap(@Nullable ReceivedReport lastReport, long nowNanos) {
        return lastReport == null || nowNanos - lastReport.arrivedNanos() > heartbeatTimeoutNanos / 2;
    }

    WriteAvailabilityTracker writeAvailability() {
        return writeAvailability;
    }

    PositionHistory history() {
        return history;
    }

    ObservedPrimary observedPrimary() {
        return observedPrimary;
    }

    /** Called when the audit log has recorded a failure of the observed primary. */
    void onFailureRecorded(long nowNanos) {
        observedPrimary = observedPrimary.withFailureRecorded(nowNanos);
    }

    EpochReports epochs() {
        return epochs;
    }

    /** The reports of reachable agents that have not connected to their servers, by member. */
    SortedMap<String, MemberReport> unconnectedReports(long nowNanos) {
        return unconnected.reportsSince(nowNanos - heartbeatTimeoutNanos);
    }

    /** Describes the recent report of each node of a clustered member; empty if the member is a single server. */
    List<String> describeNodes(String member, long nowNanos) {
        NodeReportAggregator aggregator = clusterAggregators.get(member);
        return aggregator == null ? List.of() : aggregator.describeNodes(nowNanos - heartbeatTimeoutNanos);
    }

    /** See {@link Arbiter#metricsAddresses}. */
    List<AgentMetricsAddress> metricsAddresses(long nowNanos) {
        List<MemberReport> latest = new ArrayList<>(unconnectedReports(nowNanos).values());
        reports.values().forEach(received -> latest.add(received.report()));
        // A dead member must not hide another one that has its address now.
        LinkedHashMap<String, AgentMetricsAddress> found = new LinkedHashMap<>();
        for (MemberReport report : latest) {
            NodeReportAggregator cluster = clusterAggregators.get(report.member());
            Stream.concat(
                            Stream.ofNullable(report.agentStatus().metrics()),
                            cluster == null ? Stream.empty() : cluster.metricsAddresses().stream())
                    .forEach(address -> found.putIfAbsent(
                            report.member() + " " + address,
                            new AgentMetricsAddress(report.member(), report.site(), address)));
        }
        return List.copyOf(found.values());
    }

    SortedSet<String> activeClusters(long nowNanos) {
        TreeSet<String> members = new TreeSet<>(unconnected.lockedOutClustersSince(nowNanos - heartbeatTimeoutNanos));
        clusterAggregators.forEach((member, aggregator) -> {
            if (aggregator.isActive(nowNanos - heartbeatTimeoutNanos)) {
                members.add(member);
            } else if (aggregator.isFullyStopped()) {
                // Its nodes have started fenced, so it does not matter that they reject their agents.
                members.remove(member);
            }
        });
        return members;
    }

    SortedMap<String, Long> maxGapNanos(long nowNanos) {
        TreeMap<String, Long> maxGaps = new TreeMap<>();
        heartbeatGaps.forEach((member, gap) -> maxGaps.put(member, gap.max(nowNanos)));
        return maxGaps;
    }

    // Log updates.

    /**
     * Installs the group's new state after log entries were applied.
     *
     * @return whether the phase or the epoch changed
     */
    boolean onApplied(Group group, long nowNanos) {
        Group previous = adopted;
        adopted = group;
        kills.onApplied(group);
        if (previous == null && epochs.hasForeignAgent(group)) {
            // A restarted master receives heartbeats before it has applied its log. The group's own agents will report
            // again.
            heartbeatFilter = new HeartbeatFilter();
            epochs = new EpochReports(settings.stamps());
            clearReports();
        }
        if (previous == null) {
            // Positions of different engines cannot be compared, and only an adopted group rejects such reports.
            reports.values().removeIf(lastReport -> lastReport.report().protocol() != group.protocol());
        }
        if (settings.stamps().isEnabled()) {
            forgetUnaccepted(group);
        }
        if (group.epoch() > outdatedEpoch) {
            epochs.confirm();
        }
        confirmLogByPrimary(group);
        backoff.reset();
        if (previous == null || !previous.primary().equals(group.primary())) {
            writeAvailability.onPrimaryChanged(nowNanos);
        }
        writeAvailability.onApplied(group, reports.get(group.primary()), nowNanos);
        if (previous != null) {
            trackChanges(previous, group, nowNanos);
        }
        leases.onApplied(previous, group, nowNanos);
        boolean phaseChanged = switchProgress.onApplied(previous, group, reports.get(group.primary()), nowNanos);
        if (phaseChanged) {
            switchTimes.onPhaseEntered(group.phase(), nowNanos);
            if (pending instanceof SwitchEntries.CandidateSelected && group.phase() instanceof Phase.Promoting) {
                switchProgress.onOwnSelection(group, reports.values());
            }
        }
        return phaseChanged;
    }

    private void trackChanges(Group previous, Group group, long nowNanos) {
        rejoinBackoff.trackChanges(previous, group, nowNanos);
        for (String member : previous.members().keySet()) {
            if (!group.members().containsKey(member)) {
                forgetReport(member);
            }
        }
        if (group.dns().serving().hasRejoinedSince(previous.dns().serving())) {
            servingRejoinNanos = nowNanos;
        }
        if (!previous.dns().classes().equals(group.dns().classes())) {
            dns = dns.withNamesChanged();
        }
        boolean rebuildOrdered = !group.members().equals(previous.members())
                && group.members().values().stream().anyMatch(member -> member.donor() != null);
        if (rebuildOrdered
                || !previous.maintenance()
                        .overrides()
                        .equals(group.maintenance().overrides())) {
            overridesSinceNanos = nowNanos;
        }
    }

    // Actions of this master.

    /** Called when this master becomes the leader. It does not know what an earlier leader did in the meantime. */
    void onLeaderStarted() {
        // Another leader may have logged newer addresses.
        resolvedHosts.clear();
        backoff.reset();
        leases.onLeaderStarted();
        switchProgress.onLeaderStarted();
        switchTimes.clear();
    }

    /** Records that a lease was granted in response to a heartbeat that arrived at this time. */
    void recordLeaseGrant(String member, Goal goal, long arrivedNanos) {
        leases.onGranted(member, goal, adopted, settings, arrivedNanos);
        if (!goal.role().isElection()) {
            writeAvailability.onLeaseGranted(arrivedNanos);
        }
    }

    @Nullable
    LogEntry pending() {
        return pending;
    }

    /** True if the pending entry removes the member from the group or from the sync set. */
    private boolean isBeingRemoved(String member) {
        return (pending instanceof MemberEntries.MemberOutOfSync outOfSync
                        && outOfSync.member().equals(member))
                || (pending instanceof MemberEntries.MemberRemoved removed
                        && removed.member().equals(member))
                || (pending instanceof PolicyEntries.SyncReplicasChanged changed
                        && changed.roles().get(member) == AckRole.ASYNC);
    }

    void onProposed(LogEntry entry, long nowNanos) {
        pending = entry;
        if (entry instanceof SwitchEntries.SwitchStarted || entry instanceof MemberEntries.GroupAdopted) {
            if (adopted != null && epochs.hasUnmanagedRoles(adopted)) {
                // Until the entry is committed, the goals would still make the outdated primary a second writer.
                outdatedEpoch = adopted.epoch();
            } else {
                epochs.confirm();
            }
        }
        backoff.reset();
        switchTimes.onProposed(nowNanos);
    }

    void onProposalEnded() {
        pending = null;
    }

    /** When the group must be evaluated again even without a heartbeat; {@link Long#MAX_VALUE} if not scheduled. */
    long nextEvaluationNanos() {
        return nextEvaluationNanos;
    }

    void scheduleEvaluation(long nanos) {
        nextEvaluationNanos = nanos;
    }

    /** Records that every DNS server was verified to have the records of this epoch and none of the removed names. */
    void onDnsVerified(long verifiedEpoch, SortedSet<String> absentNames, long nowNanos) {
        DnsProgress verified = dns.withVerified(verifiedEpoch, absentNames, switchTimes.microsSinceSelection(nowNanos));
        if (!verified.equals(dns)) {
            dns = verified;
            backoff.reset();
        }
    }

    /** See {@link Arbiter#requestPlans}. */
    void requestPlans(Purpose purpose, long nowNanos) {
        preview = purpose;
        previewRequestedNanos = nowNanos;
        backoff.reset();
    }

    void onHookFinished(String veto) {
        switchProgress.onHookFinished(veto);
    }

    /**
     * The members that may serve clients, and their addresses. Changes are suppressed for members that are flapping.
     */
    ServingMembers selectServing(GroupSnapshot snapshot) {
        long now = snapshot.nowNanos();
        boolean mayRejoin = now - servingRejoinNanos >= ServingSelector.REJOIN_DELAY_TIMEOUTS * heartbeatTimeoutNanos;
        return ServingSelector.select(snapshot, mayRejoin, member -> rejoinBackoff.mayMove(member, now), resolvedHosts);
    }

    /** Records the addresses of a member's host name, and forgets the names that no member has any more. */
    void onHostResolved(String host, SortedSet<String> addresses) {
        Group group = adopted;
        if (group != null && !addresses.equals(resolvedHosts.put(host, addresses))) {
            resolvedHosts
                    .keySet()
                    .retainAll(group.members().values().stream()
                            .map(member -> member.address().host())
                            .toList());
            backoff().reset();
        }
    }

    /** The part of this tracker's state that is exposed to the rules. */
    LeaderObservations observations(long nowNanos) {
        return new LeaderObservations(
                leases,
                switchProgress,
                dns,
                overridesSinceNanos,
                rejoinBackoff.nextRejoinNanos(),
                phaseMicros(nowNanos),
                writeAvailability.detection(nowNanos),
                unaccepted.addresses(),
                kills.unlogged());
    }

    private SortedMap<String, Long> phaseMicros(long nowNanos) {
        Group group = adopted;
        if (group == null || !(group.phase() instanceof Phase.Promoting)) {
            return switchTimes.durations();
        }
        ReceivedReport candidate = reports.get(group.primary());
        return switchTimes.durationsUntil(
                candidate == null ? nowNanos : Math.min(nowNanos, candidate.writableSinceNanos(group.epoch())));
    }

    /** See {@link Arbiter#goal}. */
    @Nullable
    Goal goal(ClusterState state, String member, long term) {
        ReceivedReport lastReport = reportOf(member);
        // A member that is being removed may have returned in the meantime. It must not replicate and send acks.
        if (lastReport == null || isBeingRemoved(member) || waitsForPrimary(member)) {
            return null;
        }
        Group group = adopted;
        Goal goal = GoalPlanner.goalFor(state, group, lastReport, reports(), history(), term, settings);
        Goal adjusted = group != null && isLogUnconfirmed()
                ? LogRecovery.restrict(goal, group, lastReport, epochs)
                : TransitionEffects.adjust(goal, state, lastReport.report(), reports, preview);
        return adjusted == null ? null : settings.stamps().sign(adjusted, lastReport.report());
    }

    /** See {@link GoalPlanner#advisoryGoal}. */
    @Nullable
    Goal advisoryGoal(ClusterState state, String member, long term) {
        Group group = adopted;
        return group == null || isLogUnconfirmed()
                ? null
                : GoalPlanner.advisoryGoal(state, group, member, reports(), term);
    }

    /** See {@link GoalPlanner#refresh}. */
    @Nullable
    Goal refreshGoal(String member, Goal lastGoal) {
        Group adopted = group();
        ReceivedReport primary = adopted == null ? null : reportOf(adopted.primary());
        ReceivedReport lastReport = reportOf(member);
        return adopted == null || primary == null || lastReport == null
                ? null
                : GoalPlanner.refresh(lastGoal, adopted, lastReport, primary);
    }

    /**
     * True if restored or empty masters have just adopted the group again, and its primary still has the goal of the
     * lost masters. The primary may be requesting a peer lease. A peer that learned the new epoch first would deny it,
     * and the primary would be fenced needlessly.
     */
    private boolean waitsForPrimary(String member) {
        Group group = adopted;
        ReceivedReport primary =
                group == null || !group.isJustAdopted() || group.primary().equals(member)
                        ? null
                        : reportOf(group.primary());
        return group != null
                && primary != null
                && primary.report().writableEpoch() > 0
                && Math.max(primary.report().writableEpoch(), primary.report().acceptedEpoch()) < group.epoch();
    }

    void setSettings(RuleSettings changed) {
        settings = changed;
        backoff().reset();
    }
}
