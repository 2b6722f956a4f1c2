package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.api.AddressChange;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.GoalView;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.api.GroupState;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.ReadinessView;
import org.haarbiter.common.api.RegistrationView;
import org.haarbiter.common.api.ScheduledView;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.ClusterNode;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ReplicaConnections;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.WatchdogStatus;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.LogRecovery;
import org.haarbiter.master.core.rules.Readiness;
import org.haarbiter.master.core.rules.Remedy;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.OperatorOverrides;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.RegisteredGroup;
import org.haarbiter.master.core.state.TrafficClass;
import org.jspecify.annotations.Nullable;

/** One group, read off once for one answer. */
final class GroupViewBuilder {

    /** A switch that has made no progress for this long counts as an outage. */
    private static final long STUCK_MILLIS = 10_000;

    /**
     * The lag from which a replica is reported, since a candidate opens only once it has applied what it received. Orchestrator uses the
     * same threshold.
     */
    private static final long HIGH_LAG_MILLIS = 10_000;

    private static final String DISK_FULL_REMEDY = "Free space on its full disk first.";

    /**
     * The wait before replicas without an agent are reported. With its usual settings a Redis primary still counts a lost replica for
     * half this time.
     */
    private static final long UNMANAGED_GRACE_MILLIS = 20_000;

    private static final int MAX_NAMED_REPLICAS = 8;

    private final Arbiter arbiter;
    private final MasterInfo masterInfo;
    private final String name;
    private final GroupSnapshot snapshot;
    private final @Nullable Group group;
    private final @Nullable Readiness readiness;
    private final SortedMap<String, ReceivedReport> reports;
    private final List<Explanation> explanations;
    private final DnsNamesView dns;
    private final List<MemberView> members = new ArrayList<>();

    /** The problems of the group and its members, worst first once the constructor has ended. */
    private final List<Problem> problems = new ArrayList<>();

    private final GroupState state;

    GroupViewBuilder(Arbiter arbiter, MasterInfo masterInfo, String name, long nowNanos, long timestampMillis) {
        this.arbiter = arbiter;
        this.masterInfo = masterInfo;
        this.name = name;
        this.snapshot = arbiter.snapshot(name, nowNanos, timestampMillis);
        this.group = snapshot.group();
        this.readiness = group == null ? null : Readiness.of(snapshot);
        this.reports = snapshot.reports();
        this.explanations = arbiter.explain(name, nowNanos, timestampMillis);
        this.dns = dnsView();
        findGroupProblems();
        TreeSet<String> memberNames = new TreeSet<>(reports.keySet());
        memberNames.addAll(snapshot.agents().unattached().keySet());
        if (group != null) {
            memberNames.addAll(group.members().keySet());
        }
        for (String member : memberNames) {
            MemberView memberView = memberView(member);
            members.add(memberView);
            Pause downtime =
                    group == null ? null : group.maintenance().downtimes().get(member);
            if (downtime == null) {
                problems.addAll(memberView.problems());
            } else {
                String message = "The member is under maintenance by " + downtime.actor() + Views.untilSuffix(downtime)
                        + ": " + downtime.reason();
                problems.add(Remedy.run("To end the downtime", "downtime " + name + " " + member + " --end")
                        .problem(ProblemCode.MEMBER_IN_DOWNTIME, Severity.INFO, Problem.withPeriod(message))
                        .withSubject(member));
                // They are expected, so they neither degrade the group nor raise an alert. A second writer never is.
                for (Problem problem : memberView.problems()) {
                    problems.add(
                            problem.code() == ProblemCode.SPLIT_BRAIN ? problem : problem.withSeverity(Severity.INFO));
                }
            }
        }
        if (masterInfo.masters().size() == 1) {
            // The agent reaches the only voter, so the masters that it does not reach can never lead.
            problems.replaceAll(problem ->
                    problem.code() == ProblemCode.MASTER_LINK_DOWN ? problem.withSeverity(Severity.INFO) : problem);
        }
        // The state is decided before the remaining problems are added: they concern the next failover of a group that
        // is healthy.
        this.state = computeState(problems.stream().anyMatch(problem -> problem.severity() != Severity.INFO));
        Pause pause = pause();
        if (pause != null) {
            problems.add(Views.pauseProblem("Automatic failover", pause, pauseScope()));
        }
        Problem cooldown = group == null ? null : Readiness.cooldown(snapshot);
        if (cooldown != null) {
            problems.add(cooldown);
        }
        if (group != null && readiness != null && readiness.blockers().isEmpty()) {
            findBlockedWritesAfterFailover(group);
        }
        problems.replaceAll(problem -> problem.subject().isEmpty() ? problem.withSubject(name) : problem);
        problems.sort(Problem.WORST_FIRST);
    }

    /** The scope of the pause, as the command that ends the pause names it. */
    private String pauseScope() {
        return group == null ? "--fleet" : snapshot.pauseScope();
    }

    GroupSummary summary() {
        String primary = group == null ? "" : group.primary();
        long lag = -1;
        for (MemberView member : members) {
            if (member.role().equals("replica")) {
                lag = Math.max(
                        lag, Objects.requireNonNullElse(member.replication().lagMillis(), -1L));
            }
        }
        return new GroupSummary(
                name,
                engine(),
                state.label(),
                primary,
                group == null ? "" : group.primaryMember().address().toString(),
                group == null ? "" : group.primaryMember().site(),
                group == null ? 0 : group.epoch(),
                new GroupSummary.Health(
                        members.size() + snapshot.pendingMembers().size(),
                        (int) members.stream().filter(MemberView::healthy).count(),
                        Views.nullIfUnknown(lag),
                        unreachableSites(),
                        members.stream()
                                .filter(member -> !member.healthy())
                                .map(member -> member.site())
                                .toList()),
                dns.state(),
                toStrings(snapshot.pendingMembers()),
                addressChanges(),
                problems,
                scheduledSwitchover(),
                group == null
                        ? new GroupSummary.PolicySummary(0, "", "", pause() != null)
                        : new GroupSummary.PolicySummary(
                                group.policy().priority(),
                                Views.label(group.durability()),
                                Views.label(group.policy().drills()),
                                pause() != null),
                masterInfo.lastSwitch().apply(name));
    }

    /**
     * The line of a group that was well, and has had no news since, with the present lag and proof.
     *
     * @return null if the group must be read anew, since it may no longer be well
     */
    static @Nullable GroupSummary reuseSummary(GroupSummary cached, Arbiter arbiter, MasterInfo masterInfo) {
        Group group = arbiter.state().group(cached.name());
        if (group == null
                || !masterInfo.groupProblems().apply(cached.name()).isEmpty()
                || !dnsView(group, masterInfo).state().equals(cached.dns())) {
            return null;
        }
        long lag = -1;
        for (ReceivedReport lastReport : arbiter.reportsOf(cached.name()).values()) {
            if (!lastReport.report().member().equals(group.primary())) {
                lag = Math.max(lag, lastReport.report().lagMillis());
            }
        }
        return lag >= HIGH_LAG_MILLIS
                ? null
                : cached.withLagAndLastSwitch(
                        Views.nullIfUnknown(lag), masterInfo.lastSwitch().apply(cached.name()));
    }

    private List<AddressChange> addressChanges() {
        List<AddressChange> changes = new ArrayList<>();
        if (group != null) {
            snapshot.unconfirmedAddresses().forEach((member, address) -> {
                Member recorded = snapshot.adopted().member(member);
                changes.add(new AddressChange(
                        member, recorded.site(), recorded.address().toString(), address.toString()));
            });
        }
        return changes;
    }

    private List<String> unreachableSites() {
        TreeMap<String, Boolean> unreachable = new TreeMap<>();
        members.forEach(
                member -> unreachable.merge(member.site(), member.state().equals("silent"), Boolean::logicalAnd));
        unreachable.values().removeIf(all -> !all);
        return List.copyOf(unreachable.keySet());
    }

    GroupView toView() {
        return new GroupView(
                name,
                engine(),
                state.label(),
                group == null ? 0 : group.epoch(),
                group == null ? "none" : phaseName(group.phase()),
                phaseDetail(),
                group == null
                        ? 0
                        : millis(snapshot.nowNanos() - snapshot.timestamps().phaseSinceNanos()),
                group == null ? "" : group.primary(),
                new GroupView.Guarantees(
                        group == null ? "" : group.policy().describe(group.positionKind()),
                        group == null ? "" : Views.label(group.positionKind()),
                        unit(),
                        group == null ? "" : group.positionKind().describeAcks(group.requiredAcks()),
                        group == null ? 0 : group.requiredAcks(),
                        group == null ? 0 : group.desiredAcks(),
                        group == null ? List.of() : List.copyOf(group.peers()),
                        group == null ? "" : agentLossProtection(group)),
                snapshot.fleet().ownerCluster(),
                registration(),
                Views.pauseView(pause(), pauseScope()),
                group == null ? null : settings(group),
                scheduledSwitchover(),
                members,
                dns,
                problems,
                readiness == null ? null : toView(readiness));
    }

    private static ReadinessView toView(Readiness readiness) {
        String missing = readiness.firstBlocker();
        return new ReadinessView(readiness.candidates(), readiness.spareReplicas(), missing == null ? "" : missing);
    }

    private @Nullable ScheduledView scheduledSwitchover() {
        OperatorOverrides.Scheduled command =
                group == null ? null : group.maintenance().overrides().switchover();
        return command == null
                ? null
                : new ScheduledView(
                        command.target() == null ? "" : command.target(),
                        command.atMillis(),
                        command.actor(),
                        command.reason());
    }

    private static GroupSettings settings(Group group) {
        Policy policy = group.policy();
        List<TrafficClassSpec> classes = new ArrayList<>();
        group.dns().classes().forEach((name, trafficClass) -> {
            if (!trafficClass.equals(TrafficClass.REMOVED)) {
                classes.add(new TrafficClassSpec(
                        name,
                        Views.label(trafficClass.target()),
                        List.copyOf(trafficClass.pinnedMembers()),
                        Views.label(trafficClass.fallback())));
            }
        });
        return new GroupSettings(
                new PolicyPatch(
                        Views.label(policy.durability()),
                        policy.maxLagMillis(),
                        policy.maxLagTransactions(),
                        Views.label(policy.onNoSyncReplica()),
                        (long) policy.priority(),
                        Views.label(policy.drills())),
                classes);
    }

    WhyView explain() {
        List<WhyView.RuleView> rules = new ArrayList<>();
        for (Explanation e : explanations) {
            rules.add(new WhyView.RuleView(e.rule().name(), e.rule().description(), e.outcome(), e.message()));
        }
        return new WhyView(name, state.label(), summaryMessage(), guarantees(), streamStats(), problems, null, rules);
    }

    /** Each member's progress in applying the stream, and its counters. Only for groups whose members are fed by a stream. */
    private List<String> streamStats() {
        List<String> messages = new ArrayList<>();
        reports.forEach((member, lastReport) -> {
            MemberReport report = lastReport.report();
            if (!report.positionKind().streamed()) {
                return;
            }
            long remaining = lastReport.received().minus(lastReport.applied()).transactions();
            messages.add(member + " has applied "
                    + (report.applied().isEmpty() ? "nothing of the stream" : report.applied())
                    + (remaining > 0
                            ? ", and lacks " + remaining + " messages of what its consumer has seen in the stream"
                            : "")
                    + (report.lagMillis() > 0 ? ", the oldest for " + report.lagMillis() + " ms" : "")
                    + (report.sourceLastSeenMillis() < 0
                            ? "; its consumer hasn't asked for the stream's end yet"
                            : "; its consumer asked for the stream's end "
                                    + (report.sourceLastSeenMillis()
                                            + millis(snapshot.nowNanos() - lastReport.arrivedNanos()))
                                    + " ms ago"));
            ClusterNode node = report.node();
            if (node != null) {
                node.stats().forEach(stat -> messages.add(member + ", " + stat));
            }
        });
        return messages;
    }

    private String engine() {
        if (group != null) {
            return group.engine();
        }
        RegisteredGroup registered = snapshot.fleet().registered();
        return allReports().map(MemberReport::engine).findFirst().orElse(registered == null ? "" : registered.engine());
    }

    private Stream<MemberReport> allReports() {
        return Stream.concat(
                reports.values().stream().map(ReceivedReport::report),
                snapshot.agents().unattached().values().stream());
    }

    private String unit() {
        if (group != null) {
            return group.positionKind().unit();
        }
        return allReports()
                .map(report -> report.positionKind().unit())
                .findFirst()
                .orElse("");
    }

    private @Nullable RegistrationView registration() {
        RegisteredGroup registered = snapshot.fleet().registered();
        return registered == null
                ? null
                : new RegistrationView(
                        registered.engine(),
                        registered.policy().describe(registered.positionKind()),
                        toStrings(registered.members()),
                        toStrings(snapshot.pendingMembers()),
                        registered.actor(),
                        registered.reason(),
                        registered.timestampMillis());
    }

    private static List<String> toStrings(SortedSet<HostPort> addresses) {
        return addresses.stream().map(HostPort::toString).toList();
    }

    private @Nullable Pause pause() {
        return group == null ? snapshot.fleet().fleetPause() : snapshot.pause();
    }

    // The whole group

    private GroupState computeState(boolean degraded) {
        if (group == null) {
            return GroupState.NOT_ADOPTED;
        }
        if (LogRecovery.isOutdated(snapshot)) {
            boolean writable = reports.keySet().stream()
                    .anyMatch(member -> isFresh(member)
                            && Objects.requireNonNull(reports.get(member))
                                    .report()
                                    .writable());
            return writable ? GroupState.DEGRADED : GroupState.DOWN;
        }
        boolean primaryWritable = isPrimaryWritable() || isPrimarySeenByReplica();
        if (!(group.phase() instanceof Phase.Steady)) {
            boolean stuck = millis(snapshot.nowNanos() - snapshot.timestamps().phaseSinceNanos()) >= STUCK_MILLIS;
            return stuck && !primaryWritable ? GroupState.DOWN : GroupState.SWITCHING;
        }
        if (!primaryWritable || areCommitsBlocked()) {
            return GroupState.DOWN;
        }
        if (degraded) {
            return GroupState.DEGRADED;
        }
        return pause() != null ? GroupState.PAUSED : GroupState.OK;
    }

    /** True if the primary is open, but no write is acknowledged. */
    private boolean areCommitsBlocked() {
        if (group == null || group.requiredAcks() == 0 || !isFresh(group.primary())) {
            return false;
        }
        ReceivedReport primaryReport = reports.get(group.primary());
        return primaryReport != null
                && primaryReport.report().waitingMillis() >= snapshot.timeouts().heartbeatTimeoutMillis();
    }

    private void findGroupProblems() {
        problems.addAll(masterInfo.groupProblems().apply(name));
        Explanation decisive = decisiveRule();
        Explanation blocking = decisive != null && decisive.outcome().equals("holds") ? decisive : null;
        if (group == null) {
            if (blocking != null) {
                problems.add(blockedProblem(ProblemCode.GROUP_NOT_ADOPTED, "Automatic failover is off: ", blocking));
            }
            return;
        }
        if (LogRecovery.isOutdated(snapshot)) {
            problems.add(
                    blocking == null
                            ? Problem.critical(
                                    ProblemCode.LOG_BEHIND_AGENTS,
                                    "The masters have an older state than the agents, and are catching up.",
                                    "")
                            : blockedProblem(ProblemCode.LOG_BEHIND_AGENTS, "Automatic failover is off: ", blocking));
            return;
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            Explanation pending = pendingRule();
            String message = "The switch to epoch " + group.epoch() + " has been under way for "
                    + seconds(snapshot.nowNanos() - snapshot.timestamps().phaseSinceNanos())
                    + (pending == null || pending.reason().isEmpty() ? "" : ": " + pending.reason());
            Remedy remedy = pending == null ? Remedy.NONE : pending.remedy();
            problems.add(remedy.problem(
                    ProblemCode.SWITCH_IN_PROGRESS,
                    isPrimaryWritable() ? Severity.WARNING : Severity.CRITICAL,
                    Problem.withPeriod(message)));
            return;
        }
        if (blocking != null && blocking.rule() != Rule.PAUSED) {
            problems.add(blockedProblem(ProblemCode.FAILOVER_BLOCKED, "Automatic failover is blocked: ", blocking));
        }
        if (!isPrimaryWritable() && pause() != null) {
            problems.add(Remedy.run("To end the pause", "resume " + pauseScope())
                    .precededBy("Promote a replica with 'hactl promote " + name + " MEMBER --reason ...'.")
                    .problem(
                            ProblemCode.FAILOVER_BLOCKED,
                            Severity.CRITICAL,
                            group.primary()
                                    + " is not known to be writable, and the pause blocks automatic failover."));
        }
        if (dns.state().equals("pending")) {
            problems.add(
                    Problem.warning(
                            ProblemCode.DNS_PENDING,
                            Problem.withPeriod("Not every DNS server serves the records of epoch " + group.epoch()
                                    + " yet" + (dns.detail().isEmpty() ? "" : ": " + dns.detail())),
                            "If this persists, find the server with 'hactl dns " + name
                                    + "' and fix it. If the masters were restored or replaced, run 'hactl dns repair --reason ...'."));
        }
        findAckProblems(group);
        findFailoverBlockers(group);
    }

    /** The problem of a rule that blocks; its message is {@code prefix} followed by the rule's reason. */
    private static Problem blockedProblem(ProblemCode code, String prefix, Explanation blocking) {
        return blocking.remedy().problem(code, Severity.CRITICAL, Problem.withPeriod(prefix + blocking.reason()));
    }

    private void findAckProblems(Group adoptedGroup) {
        String primary = adoptedGroup.primary();
        ReceivedReport primaryReport = reports.get(primary);
        Problem blockedWrites = primaryReport == null || !isPrimaryWritable()
                ? null
                : blockedWritesProblem(adoptedGroup, primaryReport.report());
        if (blockedWrites != null) {
            problems.add(blockedWrites);
        } else if (adoptedGroup.durability() == Durability.LOSSLESS
                // A group without any is an obstacle of the readiness.
                && adoptedGroup.requiredAcks() > 0
                && adoptedGroup.requiredAcks() < adoptedGroup.desiredAcks()) {
            problems.add(Problem.warning(
                    ProblemCode.TOO_FEW_REQUIRED_ACKS,
                    "Commits of " + primary + " wait for " + adoptedGroup.requiredAcks()
                            + " acknowledgement(s) instead of " + adoptedGroup.desiredAcks() + ".",
                    "Check semi-sync replication on the replicas."));
        }
        if (primaryReport != null && adoptedGroup.positionKind().supportsMinReplicas()) {
            findUnmanagedReplicas(adoptedGroup, primaryReport);
        }
    }

    /** Adds all obstacles of the readiness. Without a candidate it also adds the blockers that a replica's own problems omit. */
    private void findFailoverBlockers(Group adoptedGroup) {
        if (readiness == null) {
            return;
        }
        problems.addAll(readiness.blockers());
        if (!readiness.candidates().isEmpty()) {
            return;
        }
        for (Member replica : reachableReplicas()) {
            if (!EligibilityCheck.isAllowedBySettings(snapshot, replica)) {
                problems.add(Problem.warning(
                                ProblemCode.PROMOTION_DISABLED,
                                "The settings of the member forbid its promotion.",
                                "Set 'electable' in its agent's settings, or a replica-priority above 0 on Redis.")
                        .withSubject(replica.name()));
            }
            ReceivedReport lastReport = reports.get(replica.name());
            String lagViolation = lastReport == null || adoptedGroup.durability() != Durability.BOUNDED
                    ? null
                    : snapshot.lagLimitViolation(lastReport);
            if (lagViolation != null) {
                problems.add(Problem.warning(
                                ProblemCode.REPLICATION_LAG_HIGH,
                                "The replica is not within the group's lag limits: " + lagViolation + ".",
                                "Let the replica catch up, or raise the limits with 'hactl group set'.")
                        .withSubject(replica.name()));
            }
        }
    }

    /** Reports a failover that would succeed but leave the new primary without a sync replica, unless the operator has chosen a policy. */
    private void findBlockedWritesAfterFailover(Group adoptedGroup) {
        List<Member> replicas = reachableReplicas();
        if (!adoptedGroup.isLosslessByAcks()
                || adoptedGroup.policy().onNoSyncReplica() != NoSyncReplicaPolicy.WAIT
                || replicas.size() != 1
                || !(adoptedGroup.phase() instanceof Phase.Steady)
                || !isPrimaryWritable()) {
            return;
        }
        // A downtime is expected to reduce redundancy, and must not raise an alert.
        boolean inDowntime = adoptedGroup.maintenance().downtimes().keySet().stream()
                .anyMatch(member -> !member.equals(replicas.get(0).name()));
        problems.add(Remedy.run(
                        "To continue without a replica after "
                                + snapshot.timeouts().waits().syncReplicaTimeoutMillis() + " ms",
                        "group set " + name + " --on-no-sync-replica degrade")
                .precededBy("Add or restore a member, or accept the wait with '--on-no-sync-replica block'.")
                .problem(
                        ProblemCode.NO_SYNC_REPLICA_AFTER_FAILOVER,
                        inDowntime ? Severity.INFO : Severity.WARNING,
                        "After a failover to " + replicas.get(0).name()
                                + ", no replica would be left to acknowledge its commits, so writes would wait until"
                                + " another member is back."));
    }

    /** Reports the replicas of a Redis primary that have had no agent for a while. */
    private void findUnmanagedReplicas(Group adoptedGroup, ReceivedReport primaryReport) {
        long sinceNanos = Math.max(
                primaryReport.since().syncReplicasNanos(), snapshot.timestamps().phaseSinceNanos());
        if (millis(snapshot.nowNanos() - sinceNanos) < UNMANAGED_GRACE_MILLIS) {
            return;
        }
        ReplicaConnections replicas = primaryReport.report().ackStatus().replicas();
        List<String> addresses = new ArrayList<>();
        replicas.connections().forEach(connection -> addresses.add(connection.address()));
        int unmanaged =
                replicas.known() ? addresses.size() : primaryReport.report().syncReplicas();
        TreeMap<String, HostPort> members = new TreeMap<>();
        adoptedGroup.replicas().forEach(replica -> members.put(replica.name(), replica.address()));
        // One that takes a copy, or is about to join.
        reports.forEach((member, lastReport) -> {
            if (adoptedGroup
                    .primaryMember()
                    .address()
                    .equals(lastReport.report().source())) {
                members.put(member, lastReport.report().address());
            }
        });
        for (Map.Entry<String, HostPort> member : members.entrySet()) {
            ReceivedReport lastReport = reports.get(member.getKey());
            boolean disconnected = lastReport != null
                    && isFresh(member.getKey())
                    && !lastReport.report().receiving()
                    && millis(snapshot.nowNanos() - lastReport.since().stateNanos()) >= UNMANAGED_GRACE_MILLIS;
            // The primary may know a member by another address, so only a disconnected member explains no connection.
            if (addresses.remove(member.getValue().toString()) || !disconnected) {
                unmanaged--;
            }
        }
        if (unmanaged > 0) {
            String addressList = (unmanaged < addresses.size() ? "among " : "")
                    + addresses.stream().limit(MAX_NAMED_REPLICAS).collect(Collectors.joining(", "));
            problems.add(Problem.warning(
                    ProblemCode.UNMANAGED_REPLICAS,
                    unmanaged + " replica(s) of " + adoptedGroup.primary() + " are not members of the group"
                            + (addresses.isEmpty() ? "" : " (" + addressList + ")")
                            + ". min-replicas-to-write and WAIT count them, but they cannot take over.",
                    "Find them with INFO replication on " + adoptedGroup.primary()
                            + ". Start ha-agent beside each, or run there: REPLICAOF NO ONE"));
        }
    }

    private @Nullable Problem blockedWritesProblem(Group adoptedGroup, MemberReport report) {
        boolean tooFew = report.syncReplicas() < adoptedGroup.requiredAcks();
        if (adoptedGroup.requiredAcks() == 0 || !(tooFew || areCommitsBlocked())) {
            return null;
        }
        Remedy remedy = pause() != null
                ? Remedy.run(
                        "No member rejoins and no policy applies during a pause. To end it", "resume " + pauseScope())
                : Remedy.run("To allow writes without one", "group set " + name + " --on-no-sync-replica degrade");
        return remedy.precededBy("Bring a replica up.")
                .problem(
                        ProblemCode.WRITES_WAITING_FOR_ACKS,
                        Severity.CRITICAL,
                        "Writes of " + report.member() + " are blocked: " + adoptedGroup.requiredAcks()
                                + " replica(s) must acknowledge each, " + Math.max(0, report.syncReplicas())
                                + " are attached"
                                + (report.waitingMillis() > 0
                                        ? ", and one write has waited " + report.waitingMillis() + " ms."
                                        : "."));
    }

    /** The rule that acts or holds; null where all pass. */
    private @Nullable Explanation decisiveRule() {
        for (Explanation e : explanations) {
            if (e.outcome().equals("acts") || e.outcome().equals("holds")) {
                return e;
            }
        }
        return null;
    }

    private String summaryMessage() {
        Explanation decisive = decisiveRule();
        if (decisive != null) {
            return decisive.outcome().equals("acts")
                    ? "rule " + decisive.rule().name() + " acts now: " + decisive.message()
                    : "rule " + decisive.rule().name() + " holds everything after it back: " + decisive.message();
        }
        if (group == null) {
            return "the group isn't adopted";
        }
        return state == GroupState.OK
                ? "all is well: " + group.primary() + " takes writes under epoch " + group.epoch()
                        + ", and no rule has anything to do"
                : "no rule has anything to do; what is wrong needs a person, or time";
    }

    private String phaseDetail() {
        Explanation pending = pendingRule();
        return pending == null ? "" : pending.message();
    }

    /** The verdict that says what the current switch waits for; null if there is no switch. */
    private @Nullable Explanation pendingRule() {
        if (group == null || group.phase() instanceof Phase.Steady) {
            return null;
        }
        Explanation decisive = decisiveRule();
        if (decisive != null && decisive.rule() != Rule.ABANDON) {
            return decisive;
        }
        Rule expectedRule = group.phase() instanceof Phase.Draining
                ? Rule.CHOOSE_DRAINED
                : group.phase() instanceof Phase.Drilling ? Rule.DRILL : Rule.COMPLETE;
        return explanations.stream()
                .filter(e -> e.rule() == expectedRule)
                .findFirst()
                .orElse(null);
    }

    /** Describes the guarantees of a server that acknowledges writes without waiting for replicas. */
    private static String describeAsyncWrites(Group adoptedGroup) {
        String primary = adoptedGroup.primary();
        return (adoptedGroup.requiredAcks() > 0
                        ? primary + " refuses writes while fewer than " + adoptedGroup.requiredAcks()
                                + " replica(s) have been heard within its min-replicas-max-lag; "
                        : primary + " takes writes also while no replica is attached; ")
                + "what it acknowledges is its own until a replica has it: a client that can't lose it says WAIT 1 after the"
                + " write, and takes a shorter answer for unknown";
    }

    private List<String> guarantees() {
        List<String> messages = new ArrayList<>();
        if (group == null) {
            messages.add("none: the arbiter does nothing about a group that isn't adopted");
            return messages;
        }
        int replicas = group.replicas().size();
        String primary = group.primary();
        if (group.durability() == Durability.LOSSLESS && group.requiredAcks() > 0) {
            messages.add("lossless: every commit of " + primary + " waits for " + group.requiredAcks() + " of "
                    + replicas
                    + " followers; after a failure " + group.requiredSeals()
                    + " of them must be reached for the proof that nothing is"
                    + " lost");
        } else if (group.durability() == Durability.LOSSLESS
                && group.positionKind().streamed()) {
            messages.add(
                    "lossless: nobody is promoted who hasn't applied the stream to the end that it had once " + primary
                            + " took no writes any more; what is acknowledged and not in the stream isn't covered"
                            + describeStreamLag());
        } else if (group.durability() == Durability.LOSSLESS) {
            messages.add("not lossless yet: commits of " + primary
                    + " aren't known to wait for acknowledgements; until then a person must decide on every failover");
        } else if (group.durability() == Durability.BOUNDED) {
            messages.add(group.policy().describe(group.positionKind())
                    + ": nobody is promoted by itself who may lack more than that of what " + primary
                    + " wrote up to the moment at which it stopped, or may have" + describeLaggingReplicas());
        } else {
            messages.add(
                    "available: after a failover the newest writes may be missing; the switch log says how many are"
                            + " known to be");
        }
        if (group.positionKind().supportsMinReplicas()) {
            messages.add(describeAsyncWrites(group));
        }
        String missing = readiness == null ? "" : readiness.firstBlocker();
        messages.add(
                readiness != null && missing == null && pause() == null
                        ? "a failure of " + primary + " is followed by an automatic switch to one of "
                                + String.join(", ", readiness.candidates()) + "; " + readiness.spareReplicas()
                                + " replica(s) may be lost before that no longer holds"
                        : "a failure of " + primary + " is NOT followed by an automatic switch now"
                                + (missing == null ? "" : ": " + missing));
        ReceivedReport lastReport = reports.get(primary);
        if (lastReport != null && isFresh(primary) && lastReport.report().requiredAcks() > 0) {
            int spare = lastReport.report().syncReplicas() - lastReport.report().requiredAcks();
            messages.add(
                    spare >= 0
                            ? lastReport.report().syncReplicas() + " replica(s) acknowledge and "
                                    + lastReport.report().requiredAcks() + " must: " + spare
                                    + " may be lost before writes wait"
                            : "writes wait: " + lastReport.report().requiredAcks()
                                    + " replica(s) must acknowledge, "
                                    + Math.max(0, lastReport.report().syncReplicas()) + " do");
        }
        Long leaseMillis = leaseRemainingMillis(primary);
        if (leaseMillis != null && leaseMillis > 0) {
            messages.add("permission: " + primary + " may write for at most " + leaseMillis
                    + " ms more unless it is renewed; a silent primary is replaced after that");
        }
        messages.add("agent lost: " + agentLossProtection(group));
        messages.add(describeQuorumLoss(group));
        messages.add(
                switch (dns.state()) {
                    case "served" -> "DNS: every authoritative server shows epoch " + group.epoch();
                    case "pending" ->
                        "DNS: clients that use the names may still go to an older primary, which is fenced";
                    default -> "DNS: the arbiter keeps no names for this group";
                });
        return messages;
    }

    /** How far each member that can be reached has applied the stream. */
    private String describeStreamLag() {
        StringBuilder text = new StringBuilder();
        for (Member replica : reachableReplicas()) {
            ReceivedReport lastReport = reports.get(replica.name());
            if (lastReport == null) {
                continue;
            }
            long remaining = lastReport.received().countAheadOf(lastReport.applied());
            long lastSeenMillis = lastReport.report().sourceLastSeenMillis();
            text.append("; ").append(replica.name()).append(" has ");
            text.append(remaining == 0 ? "applied all that it knows of" : remaining + " messages to apply");
            text.append(
                    lastSeenMillis < 0 ? ", and hasn't heard of the stream" : ", as of " + lastSeenMillis + " ms ago");
        }
        return text.toString();
    }

    /** Describes the followers whose lag is too large now. */
    private String describeLaggingReplicas() {
        StringBuilder text = new StringBuilder();
        for (Member replica : reachableReplicas()) {
            ReceivedReport lastReport = reports.get(replica.name());
            String lagViolation = lastReport == null ? null : snapshot.lagLimitViolation(lastReport);
            if (lagViolation != null) {
                text.append("; now ").append(lagViolation);
            }
        }
        return text.toString();
    }

    /**
     * Describes the group's protection if the primary's agent ends or stalls while its server runs on. No lease protects then, since the
     * agent is what enforces the lease.
     */
    private String agentLossProtection(Group adoptedGroup) {
        String primary = adoptedGroup.primary();
        ReceivedReport lastReport = reports.get(primary);
        WatchdogStatus watchdog = lastReport == null || !isFresh(primary)
                ? null
                : lastReport.report().watchdog();
        String watchdogText = watchdog == null
                ? "whether a service manager would fence " + primary + " isn't known now"
                : describeWatchdog(watchdog);
        String weakerText = describeWeakerWatchdogs(adoptedGroup, watchdog);
        if (adoptedGroup.durability() == Durability.LOSSLESS && adoptedGroup.requiredAcks() > 0) {
            return "lossless: " + primary
                    + " can't acknowledge a write any more once its replicas are sealed, and nobody is"
                    + " promoted before; " + watchdogText + weakerText;
        }
        boolean fencedInTime = watchdog != null && watchdog.kind().compareTo(WatchdogStatus.Kind.IN_TIME) >= 0;
        if (adoptedGroup.positionKind().streamed()) {
            return (fencedInTime
                            ? "guarded: "
                            : "not guarded in time: without the agent beside its elected node " + primary
                                    + " may go on taking writes; there is no automatic switch while agents of its other nodes are"
                                    + " heard, and where none is two clusters may take writes; ")
                    + watchdogText
                    + weakerText;
        }
        return fencedInTime
                ? "not lossless, and guarded: " + watchdogText + weakerText
                : "not lossless, and not guarded in time: " + primary
                        + " may go on taking writes without its agent; there is"
                        + " no automatic switch while a replica hears it, and where none does two servers may take writes; "
                        + watchdogText + " (docs/getting-started.md has the units)" + weakerText;
    }

    /** Names the electable followers whose guard is weaker than the given guard; empty if there are none. */
    private String describeWeakerWatchdogs(Group adoptedGroup, @Nullable WatchdogStatus watchdog) {
        List<String> weaker = new ArrayList<>();
        for (Member replica : adoptedGroup.replicas()) {
            ReceivedReport lastReport = reports.get(replica.name());
            if (watchdog != null
                    && lastReport != null
                    && EligibilityCheck.isElectable(snapshot, replica)
                    && isFresh(replica.name())
                    && lastReport.report().watchdog().kind().compareTo(watchdog.kind()) < 0) {
                weaker.add(replica.name());
            }
        }
        return weaker.isEmpty() ? "" : "; less so of " + String.join(", ", weaker) + ", which may be promoted";
    }

    private static String describeWatchdog(WatchdogStatus watchdog) {
        String prefix = "the service manager fences it within " + watchdog.withinMillis()
                + " ms of its agent's last sign of life, ";
        return switch (watchdog.kind()) {
            case NONE -> "no service manager fences it (WatchdogSec, ExecStopPost)";
            case WATCHDOG ->
                "the service manager ends an agent that stands still, but nothing fences the server (ExecStopPost)";
            case STOP_HOOK ->
                "the service manager fences it when its agent ends, but notices none that stands still (WatchdogSec)";
            case LATE -> prefix + "which may be after its permission has ended (WatchdogSec)";
            case IN_TIME -> prefix + "before its permission ends";
            case ALWAYS -> prefix + "before its permission ends, even where it had no answer for a while before";
        };
    }

    private String describeQuorumLoss(Group adoptedGroup) {
        String primary = adoptedGroup.primary();
        if (snapshot.timeouts().onQuorumLoss() == QuorumLossPolicy.FENCE) {
            return "without masters: " + primary + " is fenced when its permission ends (on-quorum-loss: fence)";
        }
        if (adoptedGroup.peers().isEmpty()) {
            return "without masters: " + primary
                    + " would be fenced when its permission ends, since its agent isn't known to"
                    + " have a list of electable replicas whose agents could let it go on";
        }
        List<String> unreachable =
                adoptedGroup.peers().stream().filter(peer -> !isFresh(peer)).toList();
        return "without masters: " + primary + " goes on while the agents of all of "
                + String.join(", ", adoptedGroup.peers())
                + " permit it"
                + (unreachable.isEmpty()
                        ? ""
                        : "; nothing is heard of " + String.join(", ", unreachable) + " now, so it would be fenced");
    }

    private List<Member> reachableReplicas() {
        return group == null
                ? List.of()
                : group.replicas().stream()
                        .filter(m -> isInState(ServerState.RUNNING, m.name()))
                        .toList();
    }

    private boolean isPrimaryWritable() {
        if (group == null) {
            return false;
        }
        ReceivedReport lastReport = reports.get(group.primary());
        return lastReport != null
                && isInState(ServerState.RUNNING, group.primary())
                && lastReport.report().writable()
                && lastReport.report().writableEpoch() == group.epoch();
    }

    /** True if the primary's agent is gone but its server is well, as far as its replicas can tell. */
    private boolean isPrimarySeenByReplica() {
        if (group == null || (isFresh(group.primary()) && !isInState(ServerState.UNKNOWN, group.primary()))) {
            return false;
        }
        return reachableReplicas().stream().anyMatch(m -> {
            ReceivedReport lastReport = reports.get(m.name());
            return lastReport != null
                    && lastReport.report().receiving()
                    && lastReport.report().sourceLastSeenMillis() >= 0
                    && lastReport.report().sourceLastSeenMillis()
                            < snapshot.timeouts().heartbeatTimeoutMillis();
        });
    }

    /** Describes a member's silence. In a cluster, other nodes may still be heard while the node that spoke for it is silent. */
    private Problem unreachableProblem(String member, String duration) {
        List<String> nodes = arbiter.describeNodes(name, member, snapshot.nowNanos());
        return nodes.isEmpty()
                ? agentUnreachable("for " + duration)
                : Problem.warning(
                        ProblemCode.NO_ELECTED_NODE,
                        Problem.withPeriod("No elected node has reported for " + duration
                                + ": the cluster has none, or its agent cannot reach the masters. Of the nodes, "
                                + String.join("; ", nodes)),
                        "Start the missing nodes, or the agent beside the elected node.");
    }

    private static Problem agentUnreachable(String since) {
        return Problem.warning(
                ProblemCode.AGENT_UNREACHABLE,
                "No heartbeat has arrived from the agent " + since + ".",
                "Check that ha-agent is running, and that its log shows no errors connecting to the masters.");
    }

    /** The problem of a member that is not known to be running. It is critical on the primary. */
    private static Problem escalateIfPrimary(Problem problem, String role) {
        return role.equals("primary") ? problem.withSeverity(Severity.CRITICAL) : problem;
    }

    /** The problems with the member as their subject, worst first. */
    private static List<Problem> withSubject(String member, List<Problem> found) {
        return Views.worstFirst(
                found.stream().map(problem -> problem.withSubject(member)).toList());
    }

    private static List<DnsNamesView.Name> withTrafficClasses(Group adoptedGroup, List<DnsNamesView.Name> desired) {
        return desired.stream()
                .map(name -> {
                    TrafficClass trafficClass = adoptedGroup.dns().classes().get(name.name());
                    return new DnsNamesView.Name(
                            name.name(),
                            name.addresses(),
                            name.ttlSeconds(),
                            trafficClass == null ? "" : trafficClass.describe());
                })
                .toList();
    }

    private DnsNamesView dnsView() {
        return group == null ? DnsNamesView.none() : dnsView(group, masterInfo);
    }

    /** The state of a group's DNS names. */
    static DnsNamesView dnsView(Group group, MasterInfo masterInfo) {
        DnsNamesView dnsStatus = masterInfo.zone().dnsStatus().apply(group.name());
        boolean published = group.dns().publishedEpoch() >= group.epoch();
        if (dnsStatus != null) {
            boolean served = dnsStatus.state().equals("served") && dnsStatus.epoch() == group.epoch();
            return new DnsNamesView(
                    served ? "served" : "pending",
                    dnsStatus.epoch(),
                    group.dns().publishedEpoch(),
                    dnsStatus.detail(),
                    withTrafficClasses(group, dnsStatus.desired()),
                    dnsStatus.servers());
        }
        // Only a leader publishes; what it once published, the log tells every master.
        return group.dns().publishedEpoch() == 0
                ? DnsNamesView.none()
                : new DnsNamesView(
                        published ? "served" : "pending",
                        group.epoch(),
                        group.dns().publishedEpoch(),
                        "",
                        List.of(),
                        List.of());
    }

    // One member

    private MemberView memberView(String member) {
        Member recorded = group == null ? null : group.members().get(member);
        ReceivedReport lastReport = reports.get(member);
        String role = role(member, recorded);
        if (lastReport == null) {
            return unreportedMemberView(member, recorded, role);
        }
        MemberReport report = lastReport.report();
        boolean fresh = isFresh(member);
        List<Problem> found = new ArrayList<>();
        MemberReport unattached = snapshot.agents().unattached().get(member);
        if (!fresh && unattached != null) {
            found.add(escalateIfPrimary(unattachedProblem(unattached), role));
        } else if (!fresh) {
            found.add(escalateIfPrimary(
                    unreachableProblem(member, seconds(snapshot.nowNanos() - lastReport.arrivedNanos())), role));
        } else {
            Problem stateProblem = stateProblem(report, role);
            if (stateProblem != null) {
                found.add(escalateIfPrimary(stateProblem, role));
            } else if (!LogRecovery.isOutdated(snapshot)) {
                // The roles in an outdated log would lead to harmful advice, such as to rebuild the newest primary.
                findRoleProblems(role, lastReport, found);
            }
            if (recorded != null && lastReport.addressDiffers(recorded)) {
                found.add(addressChangedProblem(recorded, lastReport, role));
            }
            found.addAll(report.problems());
            report.eligibility()
                    .blockers()
                    .forEach(blocker -> found.add(role.equals("primary") ? blocker : asPromotionBlocker(blocker)));
            report.eligibility()
                    .connectivityFailures()
                    .forEach((other, reason) -> found.add(Problem.warning(
                            ProblemCode.REPLICATION_SOURCE_UNREACHABLE,
                            Problem.withPeriod(
                                    "This member could not replicate from " + other + ": " + reason.reason()),
                            reason.rejected()
                                    ? "Fix the replication account on " + other + "."
                                    : "Check the server of " + other + " and the network path to it.")));
        }
        Goal goal = arbiter.goal(name, member);
        return new MemberView(
                member,
                recorded == null ? report.site() : recorded.site(),
                (recorded == null ? report.address() : recorded.address()).toString(),
                report.version(),
                role,
                fresh ? Views.label(report.state()) : unattached != null ? Views.label(unattached.state()) : "silent",
                isHealthy(role, lastReport),
                report.detail(),
                new MemberView.Writes(
                        report.writable(),
                        report.sealedEpoch(),
                        report.fencedEpoch(),
                        report.writableEpoch(),
                        leaseRemainingMillis(member),
                        report.syncReplicas() < 0 ? null : report.syncReplicas(),
                        report.requiredAcks()),
                new MemberView.Replication(
                        report.source() == null ? "" : report.source().toString(),
                        report.receiving(),
                        report.applying(),
                        report.received(),
                        report.applied(),
                        transactionsBehind(lastReport),
                        Math.max(
                                0,
                                lastReport.received().transactions()
                                        - lastReport.applied().transactions()),
                        // The lag that a server had before it stopped answering says nothing of now.
                        fresh && (report.state() == ServerState.RUNNING || report.state() == ServerState.REFUSING)
                                ? Views.nullIfUnknown(report.lagMillis())
                                : null),
                new MemberView.Agent(
                        millis(snapshot.nowNanos() - lastReport.arrivedNanos()),
                        recorded == null ? report.electable() : EligibilityCheck.isElectable(snapshot, recorded),
                        describeWatchdog(report.watchdog()),
                        goal == null
                                ? null
                                : new GoalView(
                                        Views.label(goal.role()),
                                        goal.epoch(),
                                        goal.source() == null
                                                ? ""
                                                : goal.source().toString(),
                                        goal.targetPosition(),
                                        goal.reason())),
                withSubject(member, found));
    }

    private Problem addressChangedProblem(Member recorded, ReceivedReport lastReport, String role) {
        Severity severity = Severity.WARNING;
        String impact = "The member gets no readers and cannot be promoted.";
        if (!lastReport.hasMovedFrom(recorded)) {
            impact = "No node of the cluster has the recorded address, which hooks and other clusters' agents use.";
        } else if (role.equals("primary")) {
            severity = Severity.CRITICAL;
            impact = "Replicas and DNS records still use the recorded address.";
        }
        return Remedy.confirmAddress(snapshot, recorded.name())
                .problem(
                        ProblemCode.MEMBER_ADDRESS_CHANGED,
                        severity,
                        "The agent reports the address " + lastReport.report().address() + ", but " + recorded.address()
                                + " is recorded. " + impact);
    }

    /** A replica's promotion blocker, with a message that says that it is one. */
    private static Problem asPromotionBlocker(Problem blocker) {
        return new Problem(
                blocker.code(),
                blocker.severity(),
                blocker.subject(),
                blocker.message() + " This blocks automatic promotion.",
                blocker.remedy(),
                blocker.command());
    }

    /** Describes a server that its agent hasn't reached. The agent runs, so nobody needs to look for it. */
    private static Problem unattachedProblem(MemberReport unattached) {
        if (unattached.state() == ServerState.REFUSING) {
            return Problem.warning(
                    ProblemCode.SERVER_REJECTS_CLIENTS,
                    Problem.withPeriod(
                            "The server has rejected its agent since the agent started: " + unattached.detail()),
                    "Remove the cause. The agent connects automatically.");
        }
        return Problem.warning(
                ProblemCode.AGENT_NOT_CONNECTED,
                Problem.withPeriod(
                        "The agent has not connected to its server since it started: " + unattached.detail()),
                "Start the server, or correct the address and account in the agent's settings.");
    }

    private MemberView unreportedMemberView(String member, @Nullable Member recorded, String role) {
        MemberReport unattached = snapshot.agents().unattached().get(member);
        // A master that has only just started hasn't had time to hear of anybody.
        boolean justStarted =
                snapshot.nowNanos() - snapshot.leadership().listeningSinceNanos() < heartbeatTimeoutNanos();
        List<Problem> found = unattached != null
                ? List.of(escalateIfPrimary(unattachedProblem(unattached), role))
                : justStarted
                        ? List.of()
                        : List.of(escalateIfPrimary(agentUnreachable("since " + masterInfo.name() + " started"), role));
        return new MemberView(
                member,
                recorded != null ? recorded.site() : unattached != null ? unattached.site() : "",
                recorded != null
                        ? recorded.address().toString()
                        : unattached != null ? unattached.address().toString() : "",
                "",
                role,
                unattached != null ? Views.label(unattached.state()) : "silent",
                false,
                "",
                new MemberView.Writes(false, 0, 0, 0, leaseRemainingMillis(member), null, 0),
                new MemberView.Replication("", false, false, "", "", null, null, null),
                new MemberView.Agent(null, recorded != null && recorded.electable(), "", null),
                withSubject(member, found));
    }

    private String role(String member, @Nullable Member recorded) {
        if (group == null || recorded == null) {
            return "none";
        }
        if (member.equals(group.primary())) {
            return "primary";
        }
        if (group.isOutOfService(member)) {
            return "fenced";
        }
        if (recorded.status() == MembershipStatus.FOLLOWING) {
            return "replica";
        }
        return recorded.donor() == null ? "away" : "rebuilt";
    }

    private boolean isHealthy(String role, ReceivedReport lastReport) {
        MemberReport report = lastReport.report();
        if (!isInState(ServerState.RUNNING, report.member())) {
            return false;
        }
        return switch (role) {
            case "primary" -> group != null && report.writable() && report.writableEpoch() == group.epoch();
            case "replica" -> report.receiving() && report.applying() && !report.writable();
            case "none" -> group == null;
            default -> false;
        };
    }

    private static @Nullable Problem stateProblem(MemberReport report, String role) {
        String detail = Problem.withPeriod(report.detail().isEmpty() ? "" : ": " + report.detail());
        return switch (report.state()) {
            case RUNNING -> null;
            case UNKNOWN ->
                Problem.warning(
                        ProblemCode.SERVER_STATE_UNKNOWN,
                        "The agent cannot determine the server's state" + detail,
                        "Check the agent's log.");
            case STARTING ->
                Problem.warning(
                        ProblemCode.SERVER_STARTING,
                        "The server is starting" + detail,
                        "Wait, or check its error log.");
            case REFUSING ->
                Problem.warning(
                        ProblemCode.SERVER_REJECTS_CLIENTS,
                        "The server rejects clients or writes" + detail,
                        "Remove the cause. The member recovers automatically.");
            case HUNG ->
                Problem.warning(
                        ProblemCode.SERVER_HUNG,
                        "The server is hung" + detail,
                        role.equals("primary") ? "" : "Check its disk and its error log, and restart it.");
            case DEAD ->
                Problem.warning(
                        ProblemCode.SERVER_DOWN,
                        "The server has exited" + detail,
                        "Check its error log and restart it. It starts read-only and rejoins automatically.");
        };
    }

    /** The members that run an older release than the given member, each with its release. */
    private String olderVersions(MemberReport report) {
        return snapshot.reports().values().stream()
                .map(ReceivedReport::report)
                // One that starts hasn't said its release yet.
                .filter(other -> !other.version().isEmpty() && !other.version().equals(report.version()))
                .filter(other -> ServerVersion.of(other.version()).compareTo(ServerVersion.of(report.version())) < 0)
                .map(other -> other.member() + " (" + ServerVersion.of(other.version()) + ")")
                .collect(Collectors.joining(", "));
    }

    private void findRoleProblems(String role, ReceivedReport lastReport, List<Problem> found) {
        MemberReport report = lastReport.report();
        if (group == null) {
            return;
        }
        if (report.writable() && !role.equals("primary")) {
            found.add(Problem.critical(
                    ProblemCode.SPLIT_BRAIN,
                    "The server is writable but is not the primary. Its agent has been told to fence it.",
                    "Check the agent's log."));
        }
        OperatorOverrides.Fenced command =
                group.maintenance().overrides().fenced().get(report.member());
        if (command != null) {
            found.add(Remedy.run("To return it to service", "unfence " + name + " " + report.member())
                    .problem(
                            ProblemCode.MEMBER_OUT_OF_SERVICE,
                            Severity.WARNING,
                            Problem.withPeriod("The member was taken out of service by " + command.actor() + ": "
                                    + command.reason())));
            return;
        }
        boolean steady = group.phase() instanceof Phase.Steady;
        if (role.equals("primary")) {
            if (steady && !isPrimaryWritable()) {
                found.add(Problem.critical(
                        ProblemCode.PRIMARY_NOT_WRITABLE,
                        Problem.withPeriod("The primary is not writable"
                                + (report.detail().isEmpty() ? "" : ": " + report.detail())),
                        "Run 'hactl why " + name + "' to see what the arbiter is waiting for."));
            } else if (steady
                    && lastReport.lostAppliedTransactions()
                    && !lastReport.received().isEmpty()) {
                found.add(
                        Problem.critical(
                                ProblemCode.PRIMARY_ROLLED_BACK,
                                "The primary has less data than it reported before, as after a restore from a snapshot.",
                                "Fail over to a member that has the newer data, or wait until the stream has been applied again."));
            }
            return;
        }
        if (!steady || !isPrimaryWritable()) {
            return;
        }
        if (role.equals("replica")) {
            findReplicaProblems(group, lastReport, found);
        } else {
            found.add(outOfSyncProblem(group, lastReport));
        }
    }

    private void findReplicaProblems(Group adoptedGroup, ReceivedReport lastReport, List<Problem> found) {
        MemberReport report = lastReport.report();
        String primary = adoptedGroup.primary();
        String address = adoptedGroup.primaryMember().address().toString();
        String source = report.source() == null ? "none" : report.source().toString();
        // The agent's problem names the cause; advice to check the network or the applier would mislead.
        boolean diskFull = report.problems().stream().anyMatch(problem -> problem.code() == ProblemCode.DISK_FULL);
        if (!source.equals(address)) {
            found.add(Problem.warning(
                    ProblemCode.WRONG_REPLICATION_SOURCE,
                    "The replication source is " + source + " instead of " + primary + " (" + address
                            + "). The agent has been told to change it.",
                    "If this persists, check the agent's log."));
        } else if (!report.receiving() && isMissingPurged(lastReport)) {
            found.add(purgedProblem(primary, report.member()));
        } else if (!report.receiving()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_RECEIVER_STOPPED,
                    "The replica receives nothing from " + primary + ".",
                    diskFull
                            ? DISK_FULL_REMEDY
                            : "Check its replication status for network, account or purged-log errors."));
        }
        if (!report.applying()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_APPLIER_STOPPED,
                    "The replica does not apply what it has received.",
                    diskFull
                            ? DISK_FULL_REMEDY
                            : adoptedGroup.positionKind().gtidBased()
                                    ? "Check its replication status for an error. If there is none, run: START REPLICA SQL_THREAD"
                                    : "Check its replication status for the error."));
        } else if (report.lagMillis() >= HIGH_LAG_MILLIS) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_LAG_HIGH,
                    "The replica is " + report.lagMillis() / 1000
                            + " s behind and must catch up before it can take over.",
                    "Check it for a lock, a long statement such as ALTER TABLE, or a slow disk."));
        }
        Position errant = errantTransactions(lastReport);
        if (errant != null && !errant.isEmpty()) {
            found.add(Problem.warning(
                            ProblemCode.ERRANT_TRANSACTIONS,
                            "The replica has " + errant.transactions() + " errant "
                                    + report.positionKind().unit() + " that " + primary + " lacks: " + errant + ".",
                            "To drop them, run 'hactl fence " + name + " " + report.member()
                                    + " --reason ...', then 'hactl rebuild'.")
                    .withCommand("fence " + name + " " + report.member()));
        }
        if (!report.historyComplete()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICA_CATCHING_UP,
                    "Until it has caught up, the replica may lack writes that it acknowledged before its restart.",
                    ""));
        }
        String older = olderVersions(report);
        if (!older.isEmpty()) {
            found.add(Problem.info(
                    ProblemCode.VERSION_MISMATCH,
                    "The replica runs version " + ServerVersion.of(report.version())
                            + ". After its promotion, these members could not replicate from it: " + older + ".",
                    "Upgrade these members."));
        }
        ReceivedReport primaryReport = reports.get(primary);
        if (primaryReport != null) {
            found.addAll(report.eligibility()
                    .config()
                    .differences(primaryReport.report().eligibility().config(), primary));
        }
    }

    /** Why a running member is neither the primary nor a replica. */
    private Problem outOfSyncProblem(Group adoptedGroup, ReceivedReport lastReport) {
        MemberReport report = lastReport.report();
        String primary = adoptedGroup.primary();
        Position extra = beyondPrimary(lastReport);
        if (extra == null) {
            return Problem.warning(
                    ProblemCode.ENGINE_MISMATCH,
                    "The member's position cannot be compared with that of " + primary + ".",
                    "Correct 'group' or 'engine' in its agent's settings.");
        }
        if (extra.isEmpty()) {
            Remedy remedy = pause() != null
                    ? Remedy.run("No member rejoins during a pause. To end it", "resume " + pauseScope())
                    : new Remedy("If this persists, see the rule MEMBER_JOINS in 'hactl why " + name + "'.", "");
            return isMissingPurged(lastReport)
                    ? purgedProblem(primary, report.member())
                    : remedy.problem(
                            ProblemCode.MEMBER_REJOINING,
                            Severity.WARNING,
                            "The member stays fenced until it rejoins. It has no errant transactions.");
        }
        String message =
                "The member has errant " + report.positionKind().unit() + " that " + primary + " lacks: " + extra + ".";
        return report.positionKind().resyncsAutomatically()
                        && adoptedGroup.members().containsKey(report.member())
                ? Problem.warning(
                        ProblemCode.ERRANT_TRANSACTIONS,
                        message + " Its agent saves its data and then starts a full resync.",
                        "")
                : Remedy.run("To save them and rebuild the member", "rebuild " + name + " " + report.member())
                        .problem(ProblemCode.ERRANT_TRANSACTIONS, Severity.WARNING, message + " It stays fenced.");
    }

    private Problem purgedProblem(String primary, String member) {
        return Remedy.run("To rebuild the member", "rebuild " + name + " " + member)
                .problem(
                        ProblemCode.TRANSACTIONS_PURGED,
                        Severity.WARNING,
                        "The member lacks transactions that " + primary + " has purged.");
    }

    private boolean isMissingPurged(ReceivedReport lastReport) {
        ReceivedReport primaryReport = group == null ? null : reports.get(group.primary());
        return primaryReport != null
                && primaryReport.report().positionKind() == lastReport.report().positionKind()
                && lastReport.missesPurgedFrom(primaryReport);
    }

    private @Nullable Position beyondPrimary(ReceivedReport lastReport) {
        ReceivedReport primaryReport = group == null ? null : reports.get(group.primary());
        if (primaryReport == null
                || primaryReport.report().positionKind() != lastReport.report().positionKind()) {
            return null;
        }
        return lastReport.errantRelativeTo(primaryReport);
    }

    /**
     * The transactions that a replica holds beyond the primary and that no primary wrote. They were written on the replica, or came by
     * another channel.
     */
    private @Nullable Position errantTransactions(ReceivedReport lastReport) {
        Position extra = beyondPrimary(lastReport);
        return group == null
                        || extra == null
                        || !group.history().writerHistory().isKnown()
                ? null
                : extra.minus(group.committedPart(extra));
    }

    private @Nullable Long transactionsBehind(ReceivedReport lastReport) {
        ReceivedReport primaryReport = group == null ? null : reports.get(group.primary());
        if (primaryReport == null
                || primaryReport.report().positionKind() != lastReport.report().positionKind()) {
            return null;
        }
        if (lastReport.received().covers(primaryReport.received())) {
            // Of a busy primary a replica that was heard a moment later has more.
            return 0L;
        }
        return primaryReport.received().covers(lastReport.received())
                ? primaryReport.received().transactions()
                        - lastReport.received().transactions()
                : null;
    }

    private @Nullable Long leaseRemainingMillis(String member) {
        if (!arbiter.isLeader()) {
            return null;
        }
        Long grantedNanos = snapshot.timestamps().leaseGrantedNanos().get(member);
        boolean isPrimary = group != null && member.equals(group.primary());
        if (grantedNanos == null && !isPrimary) {
            return 0L;
        }
        long leaseStartNanos = Math.max(
                grantedNanos == null ? snapshot.leadership().leaderSinceNanos() : grantedNanos,
                snapshot.leadership().leaderSinceNanos());
        long leaseNanos = snapshot.timeouts().leaseMillis()
                * (1_000L + snapshot.timeouts().maxClockDriftPerMille())
                * 1_000L;
        return Math.max(0, millis(leaseStartNanos + leaseNanos - snapshot.nowNanos()));
    }

    private boolean isFresh(String member) {
        ReceivedReport lastReport = reports.get(member);
        return lastReport != null && snapshot.nowNanos() - lastReport.arrivedNanos() < heartbeatTimeoutNanos();
    }

    private boolean isInState(ServerState expected, String member) {
        ReceivedReport lastReport = reports.get(member);
        return lastReport != null && isFresh(member) && lastReport.report().state() == expected;
    }

    private long heartbeatTimeoutNanos() {
        return snapshot.timeouts().heartbeatTimeoutMillis() * 1_000_000L;
    }

    private static String phaseName(Phase phase) {
        if (phase instanceof Phase.Steady) {
            return "steady";
        }
        if (phase instanceof Phase.Sealing) {
            return "sealing";
        }
        if (phase instanceof Phase.Preparing) {
            return "preparing";
        }
        if (phase instanceof Phase.Drilling) {
            return "drilling";
        }
        return phase instanceof Phase.Draining ? "draining" : "promoting";
    }

    private static long millis(long nanos) {
        return nanos / 1_000_000;
    }

    private static String seconds(long nanos) {
        return String.format(Locale.ROOT, "%.1f s", nanos / 1e9);
    }
}
