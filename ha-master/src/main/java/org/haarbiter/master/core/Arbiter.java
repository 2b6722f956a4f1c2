package org.haarbiter.master.core;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.master.core.commands.AddressCommands;
import org.haarbiter.master.core.commands.CommandTable;
import org.haarbiter.master.core.commands.CommandValidator;
import org.haarbiter.master.core.commands.SwitchPlan;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.observed.AgentMetricsAddress;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.observed.SwitchLimiter;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.rules.failover.Readiness;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.PendingHooks;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.ReportEntries.OutageRecorded;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.jspecify.annotations.Nullable;

/**
 * The decision logic of one master: holds the replicated state and the received heartbeats, and derives decisions from
 * them. Every master receives heartbeats, so a new leader has the latest reports immediately; only the leader decides.
 * Confined to one thread; time is passed in as this master's monotonic nanoseconds.
 */
public final class Arbiter {
    /** After a mass failure, these entries must not delay the decisions. */
    private static final int MAX_OUTAGES_PER_CALL = 10;

    private RuleSettings settings;
    private final GroupTrackers trackers;
    private final LivenessTracker liveness;
    private final FleetController fleet;
    private final SwitchLimiter switchLimiter;
    private final GroupErrorIsolation errorIsolation;
    private ClusterState state = ClusterState.empty();
    private long servingCheckedNanos = Long.MIN_VALUE;

    /** Creates an arbiter with an empty state. */
    public Arbiter(RuleSettings settings, QuorumTopology masters, long nowNanos) {
        this.settings = settings;
        this.trackers = new GroupTrackers(settings);
        this.errorIsolation = new GroupErrorIsolation(trackers);
        this.liveness = new LivenessTracker(settings, masters, trackers, nowNanos);
        this.fleet = new FleetController(settings, masters);
        this.switchLimiter = new SwitchLimiter(settings);
    }

    // Log and leadership.

    /** The latest applied state. */
    public ClusterState state() {
        return state;
    }

    /** True between {@link #onLeaderStarted} and {@link #onLeaderStopped}. */
    public boolean isLeader() {
        return liveness.isLeader();
    }

    /** The term in which this master leads or last led. */
    public long term() {
        return liveness.leadership().term();
    }

    /** Called when this master becomes the leader. Every lease is assumed to have been renewed at this moment. */
    public void onLeaderStarted(long newTerm, long nowNanos) {
        liveness.onLeaderStarted(newTerm, nowNanos);
        fleet.onLeaderStarted();
        for (GroupTracker tracker : trackers.all()) {
            if (tracker.pending() != null) {
                // Left over from an earlier term; the outcome was never reported.
                onProposalEnded(tracker.name());
            }
            tracker.onLeaderStarted();
        }
    }

    /** Called when this master loses leadership. */
    public void onLeaderStopped() {
        liveness.onLeaderStopped();
        // A proposed switch may never start. If it does, applying its entry takes the slot again.
        for (Group group : state.groups().values()) {
            if (group.phase() instanceof Phase.Steady) {
                switchLimiter.onSwitchEnded(group.name());
            }
        }
    }

    /** Installs the new state after log entries were applied. */
    public void onApplied(ClusterState newState, long nowNanos) {
        ClusterState before = state;
        state = newState;
        liveness.onApplied(newState);
        if (newState.groups().size() < before.groups().size()
                || !newState.tombstones().equals(before.tombstones())) {
            for (String name : before.groups().keySet()) {
                if (newState.group(name) == null) {
                    trackers.remove(name);
                    switchLimiter.onSwitchEnded(name);
                }
            }
        }
        if (newState.overridesDifferFrom(before)) {
            trackers.all().forEach(tracker -> tracker.backoff().reset());
        }
        for (Group group : newState.changedSince(before)) {
            if (trackers.getOrCreate(group.name()).onApplied(group, nowNanos)) {
                onPhaseChanged(group, nowNanos);
            }
        }
        // Every master notes these records, so that a new leader does not repeat them.
        List<AuditEvent> known = before.recentEvents();
        long knownIndex = known.isEmpty() ? 0 : known.getLast().index();
        List<AuditEvent> events = newState.recentEvents();
        for (int i = events.size() - 1; i >= 0 && events.get(i).index() > knownIndex; i--) {
            GroupTracker tracker = trackers.get(events.get(i).group());
            if (tracker != null && events.get(i).kind().equals(FleetEntries.FailoverSkipped.KIND)) {
                tracker.onFailureRecorded(nowNanos);
            }
            if (tracker != null && !isLeader() && events.get(i).kind().equals(OutageRecorded.KIND)) {
                tracker.writeAvailability().outages().onLogged();
            }
        }
    }

    private void onPhaseChanged(Group group, long nowNanos) {
        switch (group.phase().kind()) {
            case SEALING -> switchLimiter.onFailoverStarted(group, nowNanos);
            case STEADY -> switchLimiter.onSwitchEnded(group.name());
            case DRILLING, PREPARING, DRAINING -> switchLimiter.onSwitchoverStarted(group.name());
            case ELECTING, PROMOTING -> {}
        }
    }

    // Reports from agents and other components.

    /**
     * Records a heartbeat.
     *
     * @return the reason why the heartbeat is rejected; null if it is accepted
     */
    public @Nullable Problem recordHeartbeat(Heartbeat heartbeat, long arrivedNanos) {
        MemberReport report = heartbeat.report();
        GroupTracker tracker = trackers.getOrCreate(report.group());
        Group group = tracker.group();
        // Positions of different engines cannot be compared. Before adoption, the adoption rule reports a mismatch.
        return group == null || group.protocol() == report.protocol()
                ? tracker.recordHeartbeat(state, heartbeat, arrivedNanos, liveness.listeningSinceNanos())
                : Problem.warning(
                                ProblemCode.ENGINE_MISMATCH,
                                "The member's engine is " + report.engine()
                                        + ", but that of group " + group.name() + " is "
                                        + group.engine() + ".",
                                "Correct 'group' or 'engine' in its agent's settings.")
                        .withSubject(report.member());
    }

    /**
     * True if a {@linkplain #recordHeartbeat recorded} heartbeat comes from the current agent session. Only that
     * session gets responses.
     */
    public boolean accepts(Heartbeat heartbeat) {
        GroupTracker tracker = trackers.get(heartbeat.report().group());
        return tracker != null && tracker.accepts(heartbeat);
    }

    /**
     * Records that the DNS records of this epoch were verified on every authoritative server.
     *
     * @param group a database group or an endpoint group
     * @param epoch the epoch; for an endpoint group, the log index at which the desired records last changed
     * @param removedNames names that were verified to be absent
     */
    public void onDnsVerified(String group, long epoch, SortedSet<String> removedNames, long nowNanos) {
        if (!fleet.onDnsVerified(state, group, epoch, removedNames)) {
            trackers.getOrCreate(group).onDnsVerified(epoch, removedNames, nowNanos);
        }
    }

    /**
     * Records the result of this master's own lookup of a member's recorded host name.
     *
     * @param addresses the IP addresses; empty if the lookup failed, which changes nothing
     */
    public void onHostResolved(String group, String host, SortedSet<String> addresses) {
        GroupTracker tracker = trackers.get(group);
        if (tracker != null && !addresses.isEmpty()) {
            tracker.onHostResolved(host, addresses);
        }
    }

    /**
     * Records that the pre-switch hook has finished.
     *
     * @param startIndex the index of the log entry that started the switch or its preparation; a call for an earlier
     *     switch is ignored
     * @param veto the reason why a switchover must not proceed; empty if it may
     */
    public void onHookFinished(String group, long startIndex, String veto) {
        GroupTracker tracker = trackers.get(group);
        Group current = state.group(group);
        PendingHooks.Switch activeSwitch =
                current == null ? null : current.pendingHooks().inProgress();
        if (tracker != null
                && activeSwitch != null
                && activeSwitch.isHookBeforeDue()
                && activeSwitch.index() == startIndex) {
            tracker.onHookFinished(veto);
        }
    }

    /**
     * Records an endpoint report from this or another master.
     *
     * @param requestedNanos when the report was requested, on this master's clock
     */
    public void recordEndpointReport(String master, EndpointReport report, long requestedNanos) {
        if (isLeader() && requestedNanos >= liveness.leadership().leaderSinceNanos()) {
            fleet.recordReport(master, report, requestedNanos);
        }
    }

    /**
     * The current check results of an endpoint, by master; null for a master without a recent report. Empty on
     * followers.
     */
    public SortedMap<String, EndpointReport.@Nullable CheckResult> checkResults(
            EndpointGroup group, String endpoint, long nowNanos) {
        return isLeader() ? fleet.checkResults(group, endpoint, nowNanos) : Collections.emptySortedMap();
    }

    /** Tracks which members this master and the other masters can reach. */
    public LivenessTracker liveness() {
        return liveness;
    }

    // Decisions.

    /**
     * Evaluates every group that is not backing off. The caller proposes the returned entries in {@link #term}. Empty
     * on followers.
     */
    public List<LogEntry> decide(long nowNanos, long timestampMillis) {
        liveness.detectOwnPause(nowNanos);
        trackers.expireIdle(state, liveness.listeningSinceNanos(), nowNanos);
        List<LogEntry> entries = new ArrayList<>();
        if (!isLeader()) {
            return entries;
        }
        liveness.scan(nowNanos);
        liveness.acceptConfirmations();
        switchLimiter.beginPass();
        for (GroupTracker tracker : trackers.dueForEvaluation(nowNanos)) {
            LogEntry entry = evaluate(tracker, nowNanos, timestampMillis);
            if (entry != null) {
                entries.add(entry);
            }
        }
        switchLimiter.endPass();
        return entries;
    }

    /** The groups in the order in which they should be evaluated: by priority, then by name. */
    public List<String> inPriorityOrder(List<String> groups) {
        return trackers.inPriorityOrder(groups);
    }

    /** Evaluates one group; null if there is nothing to do or this master is not the leader. */
    public @Nullable LogEntry decide(String group, long nowNanos, long timestampMillis) {
        liveness.detectOwnPause(nowNanos);
        // The empty name marks entries that concern no single group. A tracker for it would be listed as a group.
        GroupTracker tracker = group.isEmpty() ? null : trackers.getOrCreate(group);
        if (tracker == null || tracker.backoff().isActive(nowNanos)) {
            return null;
        }
        tracker.scheduleEvaluation(liveness.scanIfNeeded(tracker.group(), nowNanos));
        return tracker.nextEvaluationNanos() > nowNanos ? null : evaluate(tracker, nowNanos, timestampMillis);
    }

    private @Nullable LogEntry evaluate(GroupTracker tracker, long nowNanos, long timestampMillis) {
        String name = tracker.name();
        tracker.scheduleEvaluation(Long.MAX_VALUE);
        if (!isLeader()
                || tracker.pending() != null
                || tracker.backoff().tryExtend(tracker.reports().values(), settings, nowNanos)) {
            return null;
        }
        Verdict verdict = errorIsolation.runIsolated(name, () -> {
            GroupSnapshot snapshot = snapshot(name, switchLimiter.inPriorityOrder(), nowNanos, timestampMillis);
            Verdict result = Rule.decide(snapshot);
            tracker.backoff().onEvaluated(snapshot, result == null);
            return result;
        });
        if (verdict instanceof Verdict.Block block) {
            tracker.scheduleEvaluation(block.untilNanos());
            if (block.untilNanos() != Long.MAX_VALUE) {
                tracker.backoff().reset();
            }
            if (block.queued()) {
                switchLimiter.enqueue(name);
            }
        }
        return verdict instanceof Verdict.Fire fire ? markProposed(tracker, fire.entry(), nowNanos) : null;
    }

    /** The internal errors since the last call, by group name. */
    public SortedMap<String, RuntimeException> takeErrors() {
        return errorIsolation.takeErrors();
    }

    private LogEntry markProposed(GroupTracker tracker, LogEntry proposal, long nowNanos) {
        LogEntry entry = proposal.unwrapped();
        tracker.onProposed(entry, nowNanos);
        if (entry instanceof SwitchEntries.PreparationStarted) {
            switchLimiter.onSwitchoverStarted(entry.group());
        }
        if (entry instanceof SwitchEntries.SwitchStarted started) {
            Group group = state.group(entry.group());
            if (group != null && !started.switchover()) {
                switchLimiter.onFailoverStarted(group, nowNanos);
            }
        }
        return proposal;
    }

    /**
     * Records that a proposal has ended, with any outcome, so that its group can be evaluated again. An empty name
     * means the fleet.
     */
    public void onProposalEnded(String group) {
        if (group.isEmpty()) {
            fleet.onProposalEnded();
        }
        GroupTracker tracker = trackers.get(group);
        if (tracker != null) {
            tracker.onProposalEnded();
        }
        Group current = state.group(group);
        if (current == null || current.phase() instanceof Phase.Steady || current.phase() instanceof Phase.Drilling) {
            switchLimiter.onSwitchEnded(group);
        }
    }

    /**
     * Selects the serving members of the groups that are not backing off; null if nothing changes or this master is not
     * the leader.
     */
    public @Nullable LogEntry decideServing(long nowNanos, long timestampMillis) {
        if (!isLeader() || fleet.isServingPending()) {
            return null;
        }
        TreeMap<String, ServingMembers> changes = new TreeMap<>();
        for (GroupTracker tracker : trackers.activeSince(servingCheckedNanos)) {
            Group group = tracker.group();
            String name = tracker.name();
            ServingMembers serving = group == null || tracker.isLogUnconfirmed()
                    ? null
                    : errorIsolation.runIsolated(
                            name, () -> tracker.selectServing(snapshot(name, nowNanos, timestampMillis)));
            if (group != null && serving != null && !serving.equals(group.dns().serving())) {
                changes.put(group.name(), serving);
            }
        }
        servingCheckedNanos = nowNanos + 1;
        return fleet.servingEntry(changes, timestampMillis);
    }

    /**
     * Removes and returns some outages that have ended without a switch, for the caller to propose. Empty on followers.
     */
    public List<LogEntry> takeOutages(long nowNanos, long timestampMillis) {
        List<LogEntry> entries = new ArrayList<>();
        for (GroupTracker tracker : isLeader() ? trackers.all() : List.<GroupTracker>of()) {
            Group group = tracker.group();
            LogEntry entry = group == null || entries.size() == MAX_OUTAGES_PER_CALL
                    ? null
                    : tracker.writeAvailability().outages().take(group, nowNanos, timestampMillis);
            if (entry != null) {
                entries.add(entry);
            }
        }
        return entries;
    }

    /** The outages that continue and have no switch, up to now, in the form in which they would be logged. */
    public List<AuditEvent> ongoingOutages(long nowNanos, long timestampMillis) {
        List<AuditEvent> events = new ArrayList<>();
        for (GroupTracker tracker : trackers.all()) {
            Group group = tracker.group();
            OutageRecorded outage =
                    group == null ? null : tracker.writeAvailability().ongoingOutage(group, nowNanos, timestampMillis);
            if (outage != null) {
                events.add(outage.toEvent(0, 0));
            }
        }
        return events;
    }

    /**
     * Ends an expired freeze, or pause of the fleet or a site; null if there is none or this master is not the leader.
     */
    public @Nullable LogEntry expirePause(long timestampMillis) {
        return isLeader() ? fleet.expirePause(state, timestampMillis) : null;
    }

    /**
     * Evaluates the endpoints from the masters' reports, or records that the DNS records of deleted groups are gone.
     * Returns null if nothing changes, the fleet is paused, or this master is not the leader.
     */
    public @Nullable LogEntry evaluateEndpoints(long nowNanos, long timestampMillis) {
        return isLeader() ? fleet.evaluate(state, nowNanos, timestampMillis) : null;
    }

    /** When this group must be evaluated again even without a heartbeat; {@link Long#MAX_VALUE} if not scheduled. */
    public long nextEvaluationNanos(String group) {
        GroupTracker tracker = trackers.get(group);
        return tracker == null ? Long.MAX_VALUE : tracker.nextEvaluationNanos();
    }

    /**
     * The number of groups queued for a switch slot. When a slot may have been freed, evaluate all groups in priority
     * order.
     */
    public int queuedSwitches() {
        return isLeader() ? switchLimiter.queuedCount() : 0;
    }

    // Operator commands and queries.

    /** True while a decision on the group is being committed; a command would be rejected. */
    public boolean hasPendingDecision(String group) {
        GroupTracker tracker = trackers.get(group);
        return tracker != null && tracker.pending() != null;
    }

    /** Validates a command. The caller proposes the entry of an accepted command like a decision. */
    public CommandOutcome submitCommand(AdminCommand command, long nowNanos, long timestampMillis) {
        String group = CommandTable.databaseGroup(state, command);
        if (command instanceof AdminCommand.Adopt || command instanceof AdminCommand.Release) {
            requestPlans(group, command instanceof AdminCommand.Adopt ? Purpose.ADOPTION : Purpose.RELEASE, nowNanos);
        }
        if (hasPendingDecision(group) && CommandValidator.precheck(state, groups(), command, group) == null) {
            return CommandOutcome.rejected("a decision on group '" + group + "' is being committed; retry the command");
        }
        CommandOutcome outcome = validate(command, nowNanos, timestampMillis);
        if (outcome.entry() != null && !group.isEmpty()) {
            markProposed(trackers.getOrCreate(group), outcome.entry(), nowNanos);
        }
        return outcome;
    }

    /**
     * Asks the group's agents to report their servers' pending changes for the next seconds. This changes no server and
     * is not logged.
     */
    public void requestPlans(String group, Purpose purpose, long nowNanos) {
        GroupTracker tracker = trackers.get(group);
        if (tracker != null) {
            tracker.requestPlans(purpose, nowNanos);
        }
    }

    /** The outcome that a command would have now. Has no side effects. */
    public CommandOutcome validate(AdminCommand command, long nowNanos, long timestampMillis) {
        if (command instanceof AdminCommand.RaiseSerial) {
            // The zone's newer records of endpoint groups would be replaced with those of the outdated log.
            for (GroupTracker tracker : trackers.all()) {
                if (tracker.isLogUnconfirmed()) {
                    return CommandOutcome.rejected(
                            "the serial number is not raised while the log may be outdated for group '" + tracker.name()
                                    + "' (hactl why " + tracker.name() + ")");
                }
            }
        }
        CommandOutcome outcome = CommandTable.validate(
                state,
                groups(),
                command,
                () -> snapshot(CommandTable.databaseGroup(state, command), nowNanos, timestampMillis),
                timestampMillis);
        CommandOutcome collision = outcome.entry() != null && command instanceof AdminCommand.ConfirmAddresses confirm
                ? AddressCommands.findCollision(state, confirm, group -> snapshot(group, nowNanos, timestampMillis))
                : null;
        return collision == null ? outcome : collision;
    }

    /**
     * The plan for a manual switch that starts now; null if the group is not adopted.
     *
     * @param failover whether to replace the primary as if it had failed, even if it is healthy
     * @param target the member to promote; null for the best candidate
     */
    public @Nullable SwitchPlan plan(
            String group, boolean failover, @Nullable String target, long nowNanos, long timestampMillis) {
        return state.group(group) == null
                ? null
                : SwitchPlan.of(state, snapshot(group, nowNanos, timestampMillis), failover, target);
    }

    /** Each rule's current verdict on a group, in order. */
    public List<Explanation> explain(String group, long nowNanos, long timestampMillis) {
        return Explanation.explainAll(snapshot(group, nowNanos, timestampMillis));
    }

    /** The problems that affect many groups at once; empty if there are none. */
    public List<Problem> fleetProblems() {
        List<Problem> problems = new ArrayList<>();
        String suspectedPartition = liveness.massFailureMessage();
        if (suspectedPartition != null) {
            problems.add(Problem.critical(ProblemCode.MASS_FAILURE_SUSPECTED, suspectedPartition + ".", ""));
        }
        if (queuedSwitches() > 0) {
            String message = switchLimiter.inProgress() + " groups are switching, and " + switchLimiter.queuedCount()
                    + " are queued by priority.";
            problems.add(Problem.warning(ProblemCode.SWITCHES_QUEUED, message, ""));
        }
        return problems;
    }

    /**
     * True while a newly started master should not publish its state, because its log may have been restored. Agents
     * get one lease period to report. If one is ahead of the log, the leader gets four lease periods to catch up, twice
     * the usual time. The waits are bounded so that one group cannot withhold the records of all others.
     *
     * @param waitedNanos the time since this master first had all committed entries
     */
    public boolean awaitsAgents(long waitedNanos) {
        long leaseNanos = Nanos.ofMillis(settings.leaseMillis());
        return trackers.all().stream()
                .anyMatch(tracker ->
                        tracker.isLogUnconfirmed() && waitedNanos < (tracker.isLogOutdated() ? 4 : 1) * leaseNanos);
    }

    /** Every group that is in the log or was reported by an agent. */
    public SortedSet<String> groups() {
        return trackers.groupNames(state);
    }

    /** The groups that may have changed since this time. All others were backing off throughout. */
    public List<String> activeSince(long nanos) {
        return trackers.activeSince(nanos).stream().map(GroupTracker::name).toList();
    }

    /** True if the group has not changed for a while; see {@link EvaluationBackoff#isQuiet}. */
    boolean isQuiet(String group, long nowNanos) {
        GroupTracker tracker = trackers.get(group);
        return tracker != null && tracker.backoff().isQuiet(nowNanos);
    }

    /** True if the group has not changed since before the given time; see {@link EvaluationBackoff#isQuietSince}. */
    public boolean isQuietSince(String group, long nanos) {
        GroupTracker tracker = trackers.get(group);
        return tracker != null && tracker.backoff().isQuietSince(nanos);
    }

    RuleSettings settings() {
        return settings;
    }

    /** True if the group is in {@link #groups}; cheaper than building that set. */
    public boolean isKnownGroup(String group) {
        return trackers.isKnown(group);
    }

    /** The latest report of each member of a group. */
    public SortedMap<String, ReceivedReport> reportsOf(String group) {
        GroupTracker tracker = trackers.get(group);
        return tracker == null ? Collections.emptySortedMap() : tracker.reports();
    }

    /**
     * The reports by which clients may be directed in a group that is not adopted. If these masters have released or
     * lost it, a new name has no say, because a join token is enough to get one.
     */
    public SortedMap<String, ReceivedReport> reportsOfKnownMembers(String group, long nowNanos) {
        SortedMap<String, ReceivedReport> all = reportsOf(group);
        TreeMap<String, ReceivedReport> known = new TreeMap<>(all);
        GroupTracker tracker = trackers.get(group);
        Group released = state.releasedGroup(group);
        if (tracker != null && tracker.epochs().provesEpochAbove(state.lastEpochOf(group), null)) {
            known.keySet().removeAll(tracker.epochs().outsiders());
        } else if (released != null && settings.stamps().isEnabled()) {
            known.keySet().retainAll(released.members().keySet());
        }
        // Another tool may have promoted a new server. It needs a majority, so that one member cannot add voters.
        List<MemberReport> voters = known.values().stream()
                .filter(last -> nowNanos - last.arrivedNanos() < Nanos.ofMillis(settings.heartbeatTimeoutMillis()))
                .map(ReceivedReport::report)
                .toList();
        for (ReceivedReport last : all.values()) {
            long followers = voters.stream()
                    .filter(voter -> last.report().address().equals(voter.source()))
                    .count();
            if (2 * followers > voters.size()) {
                known.put(last.report().member(), last);
            } else if (followers > 0
                    && 2 * followers == voters.size()
                    && !known.containsKey(last.report().member())) {
                // Without that server, a former primary could win with its own vote.
                return new TreeMap<>();
            }
        }
        return known;
    }

    /**
     * True if the group is being adopted without this name, or these masters have lost it and the name has no signed
     * stamp.
     */
    public boolean isOutsider(String group, String member) {
        GroupTracker tracker = trackers.get(group);
        return tracker != null && state.group(group) == null && tracker.isOutsider(state, member);
    }

    /** Whether an adopted group could fail over now; null if a report has caused an {@linkplain #takeErrors error}. */
    public @Nullable Readiness readiness(String group, long nowNanos, long timestampMillis) {
        return errorIsolation.runIsolated(group, () -> Readiness.of(snapshot(group, nowNanos, timestampMillis)));
    }

    /** Describes the recent report of each node of a clustered member; empty if the member is a single server. */
    public List<String> describeNodes(String group, String member, long nowNanos) {
        GroupTracker tracker = trackers.get(group);
        return tracker == null ? List.of() : tracker.describeNodes(member, nowNanos);
    }

    /**
     * The metrics addresses of a group's accepted agents that this master has heard from, even if they are unreachable
     * now.
     */
    public List<AgentMetricsAddress> metricsAddresses(String group, long nowNanos) {
        GroupTracker tracker = trackers.get(group);
        return tracker == null ? List.of() : tracker.metricsAddresses(nowNanos);
    }

    // Responses to agents.

    /** The full goal of a member; null if the member has not reported or its goal cannot be determined yet. */
    public @Nullable Goal goal(String group, String member) {
        GroupTracker tracker = trackers.get(group);
        return tracker == null ? null : errorIsolation.runIsolated(group, () -> tracker.goal(state, member, term()));
    }

    /**
     * The goal of a {@linkplain org.haarbiter.common.model.goal.HeartbeatResponse#advisory response} that is not
     * enforced; null for none.
     */
    public @Nullable Goal advisoryGoal(String group, String member) {
        GroupTracker tracker = trackers.get(group);
        return tracker == null || !isLeader()
                ? null
                : errorIsolation.runIsolated(group, () -> tracker.advisoryGoal(state, member, term()));
    }

    /** As {@link #goal}, for a member whose group has been quiet since the member got its last goal. */
    @Nullable
    Goal refreshGoal(String group, String member, Goal lastGoal) {
        Goal refreshed = trackers.getOrCreate(group).refreshGoal(member, lastGoal);
        return refreshed == null ? goal(group, member) : refreshed;
    }

    /** Records that a lease was granted in response to a heartbeat that arrived at this time. */
    public void recordLeaseGrant(String group, String member, Goal goal, long arrivedNanos) {
        trackers.getOrCreate(group).recordLeaseGrant(member, goal, arrivedNanos);
    }

    /** The input of the rules, as if no group with a higher priority were waiting for a switch slot. */
    public GroupSnapshot snapshot(String name, long nowNanos, long timestampMillis) {
        return snapshot(name, true, nowNanos, timestampMillis);
    }

    private GroupSnapshot snapshot(String name, boolean inPriorityOrder, long nowNanos, long timestampMillis) {
        GroupTracker existing = trackers.get(name);
        GroupTracker tracker = existing == null ? new GroupTracker(name, settings) : existing;
        Group group = tracker.group();
        return new GroupSnapshot(
                name,
                group,
                state,
                tracker.reports(),
                tracker.unconnectedReports(nowNanos),
                tracker.activeClusters(nowNanos),
                tracker.history(),
                tracker.maxGapNanos(nowNanos),
                tracker.epochs(),
                tracker.observedPrimary(),
                inPriorityOrder,
                // Only needed when site settings may move groups.
                state.sites().isEmpty() ? 0 : switchLimiter.otherSwitches(name, nowNanos),
                switchLimiter.inProgress(),
                switchLimiter.queuedCount(),
                group == null ? null : switchLimiter.queuedReason(group, nowNanos),
                group == null ? null : liveness.suspectedPartition(group, nowNanos),
                group != null && liveness.isConfirmedLostWithLeader(group, nowNanos),
                other -> snapshot(other, nowNanos, timestampMillis),
                tracker.observations(nowNanos),
                tracker.sinceReportsCleared(liveness.leadership()),
                settings,
                nowNanos,
                timestampMillis);
    }

    /** Replaces the masters after one has joined or left. */
    public void setMasters(QuorumTopology newMasters) {
        liveness.setMasters(newMasters);
        fleet.setMasters(newMasters);
    }

    /**
     * Replaces the settings. The timing, the quorum loss policy and the stamps must stay the same, because leases
     * depend on them.
     */
    public void setSettings(RuleSettings changed) {
        settings = changed;
        trackers.setSettings(changed);
        liveness.setSettings(changed);
        switchLimiter.setSettings(changed);
    }
}
