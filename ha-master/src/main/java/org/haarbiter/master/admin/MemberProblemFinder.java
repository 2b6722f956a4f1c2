package org.haarbiter.master.admin;

import static org.haarbiter.master.admin.RemedyCheck.DRY_RUN;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.stream.Collectors;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.enrollment.Enrollments;
import org.haarbiter.master.core.observed.ApplyBacklog;
import org.haarbiter.master.core.observed.ErrantGtids;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.acks.RevealedLossRule;
import org.haarbiter.master.core.rules.adoption.AdoptionCheck;
import org.haarbiter.master.core.rules.adoption.LogRecovery;
import org.haarbiter.master.core.rules.failover.FailoverEstimate;
import org.haarbiter.master.core.rules.failover.FailoverInitiator;
import org.haarbiter.master.core.rules.failover.Readiness;
import org.haarbiter.master.core.rules.goals.AdditionRules;
import org.haarbiter.master.core.rules.membership.RebuildRules;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.state.AutoRebuild;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.OperatorOverrides;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.jspecify.annotations.Nullable;

/** Finds the problems of each member of one group: those of its agent, its server and its replication. */
final class MemberProblemFinder {
    /**
     * The lag at which a replica is reported, because a candidate becomes writable only after applying all it has
     * received. Orchestrator uses the same threshold.
     */
    static final long HIGH_LAG_MILLIS = 10_000;

    /** How long a backlog must delay a failover before it is reported, so that a burst of writes is not. */
    private static final long LASTING_BACKLOG_NANOS = 10_000_000_000L;

    /** How long a connected replica may make no progress on what it lacks. One large transaction may take seconds. */
    private static final long GAP_NANOS = 30_000_000_000L;

    /** With this many failures, retries are unlikely to help, and an operator is alerted. */
    private static final int CRITICAL_REBUILD_FAILURES = 3;

    /** An older kill is unlikely to be the reason why a server is down. */
    private static final long RECENT_KILL_MILLIS = 24 * 3_600_000L;

    private static final String DISK_FULL_REMEDY = "Free space on its full disk first.";

    /** An agent cannot know whether its member must be fenced first, so the commands are added to its remedy here. */
    private static final Set<ProblemCode> REPAIRED_BY_REBUILD = Set.of(
            ProblemCode.REBUILD_REQUIRED,
            ProblemCode.REBUILD_INCOMPLETE,
            ProblemCode.TRUNCATION_UNVERIFIED,
            ProblemCode.APPLIER_ERROR,
            ProblemCode.REPLICATION_FILTER,
            ProblemCode.REPLICATION_SKIPS_ERRORS,
            ProblemCode.REDIS_REPLICA_DIVERGED);

    private final ObservedGroup observed;
    private final String name;
    private final GroupSnapshot snapshot;
    private final @Nullable Group group;
    private final SortedMap<String, ReceivedReport> reports;
    private final Arbiter arbiter;
    private final MasterInfo masterInfo;

    MemberProblemFinder(ObservedGroup observed, Arbiter arbiter, MasterInfo masterInfo) {
        this.observed = observed;
        this.name = observed.name();
        this.snapshot = observed.snapshot();
        this.group = observed.group();
        this.reports = observed.reports();
        this.arbiter = arbiter;
        this.masterInfo = masterInfo;
    }

    /**
     * Returns a member's problems, worst first, with the member as their subject.
     *
     * @param recorded the member in the Raft state; null if it has not joined
     * @param role the result of {@link ObservedGroup#role}
     */
    List<Problem> find(String member, @Nullable Member recorded, String role) {
        ReceivedReport lastReport = reports.get(member);
        List<Problem> found =
                lastReport == null ? findWithoutReport(member, role) : findInReport(member, recorded, role, lastReport);
        AutoRebuild rebuild = recorded == null ? null : recorded.autoRebuild();
        if (rebuild != null && rebuild.failures() > 0) {
            found = new ArrayList<>(found);
            found.add(rebuildFailedProblem(member, rebuild));
        }
        if (recorded != null && recorded.rebuildFailure() != null) {
            found = new ArrayList<>(found);
            found.add(manualRebuild("To repeat it", member)
                    .precededBy("Fix the cause, or keep the member's data with 'hactl unfence " + name + " " + member
                            + " --reason ...'.")
                    .problem(
                            ProblemCode.REBUILD_FAILED,
                            Severity.WARNING,
                            Problem.withPeriod("The rebuild could not start, and the member stays fenced: "
                                    + recorded.rebuildFailure())));
        }
        boolean onlyObserved = AdoptionCheck.isObserved(snapshot);
        return Views.worstFirst(found.stream()
                // The agent of a new member changes these settings itself.
                .filter(problem -> recorded == null
                        || lastReport == null
                        || AdditionRules.isPrepared(recorded, lastReport)
                        || !AdoptionCheck.FIXED_BY_ADOPTION.contains(problem.code()))
                .map(problem -> onlyObserved ? forObservedGroup(problem, lastReport) : problem)
                .map(problem -> withPrivilegedSession(problem, lastReport).withSubject(member))
                .map(problem -> Views.applyAcknowledgement(snapshot.state(), name, problem))
                .toList());
    }

    /** Names the likely writer of errant transactions, which would also make a rebuilt member diverge again. */
    private static Problem withPrivilegedSession(Problem problem, @Nullable ReceivedReport lastReport) {
        if (lastReport == null
                || (problem.code() != ProblemCode.ERRANT_TRANSACTIONS && problem.code() != ProblemCode.APPLIER_ERROR)) {
            return problem;
        }
        return lastReport.report().problems().stream()
                .filter(session -> session.code() == ProblemCode.PRIVILEGED_SESSION)
                .findFirst()
                .map(session -> new Problem(
                        problem.code(),
                        problem.severity(),
                        problem.subject(),
                        problem.message() + " " + session.message(),
                        "If that session writes, stop its program first. " + problem.remedy(),
                        problem.command()))
                .orElse(problem);
    }

    /**
     * Adapts a problem to a group that does not depend on its agents. The usual remedies would harm it: a primary that
     * is configured to start fenced would stay read-only.
     */
    private Problem forObservedGroup(Problem problem, @Nullable ReceivedReport lastReport) {
        if (problem.code() == ProblemCode.AGENT_UNREACHABLE) {
            return problem.withSeverity(Severity.WARNING);
        }
        boolean fixedByAdoption = lastReport != null
                && !lastReport.report().protocol().streamed()
                && !lastReport.report().protocol().electsPrimary()
                && AdoptionCheck.FIXED_BY_ADOPTION.contains(problem.code());
        return fixedByAdoption
                ? Problem.info(
                        problem.code(),
                        problem.message(),
                        RemedyCheck.adoptionRejection(snapshot) == null
                                ? "'hactl adopt " + name + "' normally changes this, and shows its plan first."
                                : "The adoption normally changes this.")
                : problem;
    }

    private List<Problem> findWithoutReport(String member, String role) {
        MemberReport unconnected = snapshot.unconnected().get(member);
        // A master that has just started has not had time to receive heartbeats.
        boolean justStarted =
                snapshot.nowNanos() - snapshot.leadership().listeningSinceNanos() < observed.heartbeatTimeoutNanos();
        return unconnected != null
                ? List.of(escalateIfPrimary(unconnectedProblem(unconnected), role))
                : justStarted
                        ? List.of()
                        : List.of(escalateIfPrimary(
                                agentUnreachable(member, "since " + masterInfo.name() + " started"), role));
    }

    private List<Problem> findInReport(
            String member, @Nullable Member recorded, String role, ReceivedReport lastReport) {
        MemberReport report = lastReport.report();
        boolean fresh = observed.isFresh(member);
        List<Problem> found = new ArrayList<>();
        MemberReport unconnected = snapshot.unconnected().get(member);
        if (!fresh && unconnected != null) {
            found.add(escalateIfPrimary(unconnectedProblem(unconnected), role));
        } else if (role.equals("primary") && report.node() == null && observed.isPrimaryAgentRestarting()) {
            found.add(Problem.warning(
                    ProblemCode.AGENT_UNREACHABLE,
                    "The agent was stopped, and has left the server writable for the next one.",
                    "Start ha-agent, unless it is being restarted."));
        } else if (!fresh) {
            found.add(escalateIfPrimary(
                    unreachableProblem(member, Views.seconds(snapshot.nowNanos() - lastReport.arrivedNanos())), role));
        } else {
            Problem stateProblem = stateProblem(lastReport, recorded, role);
            if (stateProblem != null) {
                found.add(escalateIfPrimary(stateProblem, role));
            } else if (!LogRecovery.isOutdated(snapshot)) {
                // The roles in an outdated log would lead to harmful advice, such as to rebuild the newest primary.
                findRoleProblems(role, lastReport, found);
            }
            if (recorded != null && lastReport.addressDiffers(recorded)) {
                found.add(addressChangedProblem(recorded, lastReport, role));
            }
            if (recorded != null && report.node() == null && !report.site().equals(recorded.site())) {
                found.add(
                        Problem.warning(
                                ProblemCode.MEMBER_SITE_CHANGED,
                                "The agent reports the site " + report.site() + ", but " + recorded.site()
                                        + " is recorded and still applies.",
                                "Correct 'site' in the agent's settings. If the server has moved, stop it, run 'hactl member remove', and let it join again."));
            }
            report.problems().forEach(problem -> found.add(withRebuildCommands(problem, recorded)));
            // The agent cannot know that an acceptance spares the member a copy; TRANSACTIONS_PURGED says so.
            boolean needsNoCopy = group != null
                    && lastReport.data().isValid()
                    && ErrantGtids.lacksOnlyPurgedErrant(snapshot, lastReport);
            report.checks().blockers().stream()
                    .filter(blocker -> !needsNoCopy || blocker.code() != ProblemCode.REBUILD_REQUIRED)
                    .map(blocker -> withRebuildCommands(blocker, recorded))
                    .forEach(blocker -> found.add(role.equals("primary") ? blocker : asPromotionBlocker(blocker)));
            report.checks()
                    .connectivityFailures()
                    .forEach((other, reason) -> found.add(Problem.warning(
                            ProblemCode.REPLICATION_SOURCE_UNREACHABLE,
                            Problem.withPeriod(
                                    "This member could not replicate from " + other + ": " + reason.reason()),
                            reason.rejected()
                                    ? "Fix the replication account on " + other + "."
                                    : "Check the server of " + other + " and the network path to it.")));
        }
        return found;
    }

    private Problem withRebuildCommands(Problem problem, @Nullable Member recorded) {
        return recorded == null
                        || !REPAIRED_BY_REBUILD.contains(problem.code())
                        || recorded.name().equals(observed.primary())
                        || !(snapshot.adopted().phase() instanceof Phase.Steady)
                        || LogRecovery.isOutdated(snapshot)
                ? problem
                : manualRebuild("To rebuild the member", recorded.name())
                        .precededBy(problem.remedy())
                        .problem(problem.code(), problem.severity(), problem.message());
    }

    /**
     * Describes an unreachable member. In an Elasticsearch cluster, other nodes may still report while the elected node
     * does not.
     */
    private Problem unreachableProblem(String member, String duration) {
        List<String> nodes = arbiter.describeNodes(name, member, snapshot.nowNanos());
        return nodes.isEmpty()
                ? agentUnreachable(member, "for " + duration)
                : Problem.warning(
                        ProblemCode.NO_ELECTED_NODE,
                        Problem.withPeriod("No elected node has reported for " + duration
                                + ": the cluster has none, or its agent cannot reach the masters. Of the nodes, "
                                + String.join("; ", nodes)),
                        "Start the missing nodes, or the agent beside the elected node.");
    }

    private Problem agentUnreachable(String member, String since) {
        Enrollments enrollments = snapshot.state().enrollments();
        Enrollments.Holder holder = enrollments.holder(name, member);
        if (holder != null && enrollments.isRevoked(holder)) {
            String rejection = RemedyCheck.rejection(
                    snapshot, new AdminCommand.RotatePassword(name, RemedyCheck.DRY_RUN, RemedyCheck.DRY_RUN));
            Remedy remedy = rejection == null
                    ? Remedy.run("To lock its server out too", "group rotate-password " + name)
                    : new Remedy("To lock its server out too, change the replication password manually.", "");
            return remedy.problem(
                    ProblemCode.AGENT_UNREACHABLE,
                    Severity.WARNING,
                    "The agent's certificate is revoked. While its server acknowledges commits, a failover may have to wait for it.");
        }
        AuditEvent failover = failoverFromLostHost(member);
        if (failover != null) {
            return Problem.warning(
                    ProblemCode.AGENT_UNREACHABLE,
                    "The host does not respond. No heartbeat has arrived from the agent " + since
                            + ", and the replicas lost its server before the failover "
                            + DurationFormat.format(
                                    Math.max(0, snapshot.timestampMillis() - failover.timestampMillis()))
                            + " ago. The primary is now " + snapshot.adopted().primary() + ".",
                    "Check the host's power and network.");
        }
        return Problem.warning(
                ProblemCode.AGENT_UNREACHABLE,
                "No heartbeat has arrived from the agent " + since + ".",
                "Check that its host is up, that ha-agent runs there, and that its log shows no errors connecting to the masters.");
    }

    /** The start of the failover that replaced this member with its host, if it is silent since; otherwise null. */
    private @Nullable AuditEvent failoverFromLostHost(String member) {
        Member recorded = group == null ? null : group.members().get(member);
        if (recorded == null || recorded.status() == MembershipStatus.IN_SYNC || member.equals(observed.primary())) {
            return null;
        }
        ReceivedReport lastReport = reports.get(member);
        long silentMillis =
                lastReport == null ? Long.MAX_VALUE : Views.millis(snapshot.nowNanos() - lastReport.arrivedNanos());
        return snapshot.state().recentEvents().stream()
                .filter(event -> event.group().equals(name)
                        && member.equals(event.details().get(FailoverInitiator.LOST_HOST))
                        && snapshot.timestampMillis() - event.timestampMillis() <= silentMillis)
                .reduce((earlier, later) -> later)
                .orElse(null);
    }

    /**
     * Describes a server that its agent has not connected to. The agent itself is running, so the remedy concerns the
     * server.
     */
    private Problem unconnectedProblem(MemberReport unconnected) {
        if (unconnected.state() == ServerState.INACCESSIBLE) {
            return Problem.warning(
                    ProblemCode.SERVER_REJECTS_CLIENTS,
                    Problem.withPeriod(
                            "The server has rejected its agent since the agent started: " + unconnected.detail()),
                    "Remove the cause. The agent connects automatically.");
        }
        // This agent has not seen the exit if the stop hook, the watchdog or an earlier agent has killed the server.
        String lastKill = unconnected.agentStatus().kills().stream()
                .filter(kill -> snapshot.timestampMillis() - kill.atMillis() < RECENT_KILL_MILLIS)
                .map(kill -> ". The arbiter last killed the server at " + Instant.ofEpochSecond(kill.atMillis() / 1_000)
                        + ": " + kill.detail())
                .reduce("", (earlier, later) -> later);
        return Problem.warning(
                ProblemCode.AGENT_NOT_CONNECTED,
                Problem.withPeriod("The agent has not connected to its server since it started: " + unconnected.detail()
                        + lastKill),
                "Start the server, or correct the address and account in the agent's settings.");
    }

    /** The problem of a member that is not known to be running. It is critical on the primary. */
    private static Problem escalateIfPrimary(Problem problem, String role) {
        return role.equals("primary") ? problem.withSeverity(Severity.CRITICAL) : problem;
    }

    private @Nullable Problem stateProblem(ReceivedReport lastReport, @Nullable Member recorded, String role) {
        MemberReport report = lastReport.report();
        String detail = Problem.withPeriod(report.detail().isEmpty() ? "" : ": " + report.detail());
        if (report.state() == ServerState.DEAD && report.loginRejection() != null) {
            // The state is that of the last process that the agent could identify.
            return report.loginRejection();
        }
        if (report.server().cause() == StateCause.SHUTDOWN) {
            return shutdownProblem(lastReport);
        }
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
            case BLOCKED, INACCESSIBLE ->
                (role.equals("primary")
                                ? new Remedy("The member recovers automatically.", "")
                                : outlook(lastReport, recorded, "The member recovers automatically"))
                        .precededBy("Remove the cause.")
                        .problem(
                                ProblemCode.SERVER_REJECTS_CLIENTS,
                                Severity.WARNING,
                                "The server rejects clients or writes" + detail);
            case STOPPING -> shutdownProblem(lastReport);
            case HUNG ->
                Problem.warning(
                        ProblemCode.SERVER_HUNG,
                        "The server is hung" + detail,
                        role.equals("primary") ? "" : "Check its disk and its error log, and restart it.");
            case DEAD ->
                restartAdvice(lastReport, recorded)
                        .problem(ProblemCode.SERVER_DOWN, Severity.WARNING, "The server has exited" + detail);
        };
    }

    private Remedy restartAdvice(ReceivedReport lastReport, @Nullable Member recorded) {
        MemberReport exited = lastReport.report();
        Remedy restart = (exited.protocol().usesLeases()
                        ? outlook(lastReport, recorded, "It starts read-only and rejoins automatically")
                        : Remedy.NONE)
                .precededBy("Check its error log and restart it.");
        // With init_rpl_role=SLAVE, MariaDB's crash recovery gives up at a waiting commit that it cannot undo.
        boolean mayRefuseToStart = exited.protocol().positionHasWaitingCommits()
                && exited.source() == null
                && exited.server().cause() != StateCause.SHUTDOWN;
        return mayRefuseToStart
                ? restart.followedBy(
                        "If the log says 'Cannot truncate the binary log', as after a crash during XA or DDL, start it once with init_rpl_role=MASTER.")
                : restart;
    }

    /**
     * What becomes of a member once its server works again.
     *
     * @param recovery the promise for a member that needs no operator, without a full stop
     */
    private Remedy outlook(ReceivedReport lastReport, @Nullable Member recorded, String recovery) {
        if (group == null || recorded == null || LogRecovery.isOutdated(snapshot)) {
            // No rule would make it a replica.
            return Remedy.NONE;
        }
        String member = recorded.name();
        if (group.isOutOfService(member)) {
            return Remedy.run("It stays out of service. To end that", "unfence " + name + " " + member);
        }
        if (recorded.donor() != null || recorded.rebuildFailure() != null || recorded.addition() != null) {
            return new Remedy("It stays fenced until it has a complete copy of the data.", "");
        }
        boolean isPrimary = member.equals(group.primary());
        ReceivedReport primary = reports.get(group.primary());
        String blocker = !lastReport.data().isValid()
                ? "has data that cannot be trusted"
                : isPrimary || primary == null || lastReport.received().isEmpty()
                        ? null
                        : lastReport.catchUpBlocker(primary, group);
        if (blocker != null && lastReport.data().isValid() && primary != null && !isPrimary) {
            if (lastReport.missesPurgedFrom(primary)
                    && lastReport.received().canResumeFrom(group.withoutAcceptedErrant(primary.purged()))) {
                // Its agent records the accepted errant transactions.
                blocker = null;
            } else if (ErrantGtids.lacksOnlyPurgedErrant(snapshot, lastReport)
                    && RemedyCheck.wouldAcceptErrant(snapshot, group.primary())) {
                return Remedy.run(
                        "It lacks errant transactions that " + group.primary()
                                + " has purged. To let it rejoin without them",
                        "accept-errant " + name + " " + group.primary());
            }
        }
        if (blocker != null) {
            return new Remedy("It then needs a rebuild, because it " + blocker + ".", "");
        }
        if (lastReport.hasMovedFrom(recorded)) {
            return new Remedy("Its new address must be confirmed too.", "");
        }
        if (!isPrimary && recorded.status() == MembershipStatus.IN_SYNC) {
            return new Remedy(recovery + ".", "");
        }
        if (!isPrimary && observed.pause() != null) {
            return Remedy.run("No member rejoins during a pause. To end it", "resume " + observed.pauseScope());
        }
        // Whether it has any is known only once it is sealed, because a restart can remove waiting commits.
        boolean resyncs =
                group.protocol().resyncsAutomatically() && group.policy().rebuild() == RebuildPolicy.AUTOMATIC;
        return new Remedy(recovery + (resyncs ? "." : ", unless it has errant transactions."), "");
    }

    private static Problem shutdownProblem(ReceivedReport lastReport) {
        return Problem.warning(
                ProblemCode.SERVER_DOWN,
                "The server is shutting down.",
                lastReport.data().isTransferring()
                        ? "This is expected while a rebuild restarts the server."
                        : "Start it again once its process has exited.");
    }

    private Problem addressChangedProblem(Member recorded, ReceivedReport lastReport, String role) {
        Severity severity = Severity.WARNING;
        String impact = "The member serves no reads and cannot be promoted.";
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

    /** Appends to a replica's problem that it blocks promotion. */
    private static Problem asPromotionBlocker(Problem blocker) {
        return new Problem(
                blocker.code(),
                blocker.severity(),
                blocker.subject(),
                blocker.message() + " This blocks automatic promotion.",
                blocker.remedy(),
                blocker.command());
    }

    private void findRoleProblems(String role, ReceivedReport lastReport, List<Problem> found) {
        MemberReport report = lastReport.report();
        if (group == null) {
            return;
        }
        if (group.protocol().electsPrimary() && !role.equals("primary")) {
            findShardReplicaProblems(group, lastReport, found);
            return;
        }
        Problem newServer = group.isOutOfService(report.member()) ? null : newServerProblem(group, lastReport);
        if (newServer != null) {
            found.add(newServer);
            return;
        }
        if (report.writable() && !role.equals("primary")) {
            found.add(Problem.critical(
                    ProblemCode.SPLIT_BRAIN,
                    "The server is writable but is not the primary. Its agent has been instructed to fence it.",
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
            if (steady && !observed.isPrimaryWritable()) {
                found.add(Problem.critical(
                        ProblemCode.PRIMARY_NOT_WRITABLE,
                        Problem.withPeriod("The primary is not writable"
                                + (report.detail().isEmpty() ? "" : ": " + report.detail())),
                        "Run 'hactl why " + name + "' to see what the arbiter is waiting for."));
            } else if (steady
                    && lastReport.data().lostAppliedTransactions()
                    && !lastReport.received().isEmpty()) {
                found.add(
                        Problem.critical(
                                ProblemCode.PRIMARY_ROLLED_BACK,
                                "The primary has less data than it reported before, as after a restore from a snapshot.",
                                "Fail over to a member that has the newer data, or, for Elasticsearch, wait until the stream is reapplied."));
            }
            return;
        }
        if (!steady || !observed.isPrimaryWritable()) {
            return;
        }
        if (role.equals("replica")) {
            findReplicaProblems(group, lastReport, found);
        } else {
            Problem outOfSync = outOfSyncProblem(group, lastReport);
            // The position of a partial copy says nothing about errant transactions.
            if (outOfSync.code() != ProblemCode.MEMBER_REJOINING
                    || !lastReport.data().isTransferring()) {
                found.add(outOfSync);
            }
        }
    }

    /** The state of a server that has never been a replica; null for any other, and for one that only has to join. */
    private @Nullable Problem newServerProblem(Group adoptedGroup, ReceivedReport lastReport) {
        String member = lastReport.report().member();
        Member recorded = adoptedGroup.members().get(member);
        ReceivedReport primary = reports.get(adoptedGroup.primary());
        if (primary != null && AdditionRules.hasForeignData(adoptedGroup, lastReport, primary)) {
            return manualRebuild("To erase that data", member)
                    .problem(
                            ProblemCode.REBUILD_REQUIRED,
                            Severity.WARNING,
                            "The server has data that is not known to be the group's, so it does not become a replica.");
        }
        if (recorded == null) {
            return primary != null && AdditionRules.isEmptyServer(adoptedGroup, lastReport, primary)
                    ? Problem.info(
                            ProblemCode.MEMBER_BEING_ADDED,
                            "The server is empty, and is about to be added.",
                            "If this persists, see the rule MEMBER_ADDED in 'hactl why " + name + " --rules'.")
                    : null;
        }
        if (recorded.addition() == null) {
            return null;
        }
        String error = AdditionRules.preparationError(recorded, lastReport);
        if (!error.isEmpty()) {
            return Problem.warning(
                    ProblemCode.MEMBER_BEING_ADDED,
                    Problem.withPeriod("The new member cannot get the group's settings: " + error),
                    "Fix the cause. After a failed restart, start the server and restart its agent; the agent retries any other change.");
        }
        return Problem.info(
                ProblemCode.MEMBER_BEING_ADDED,
                Problem.withPeriod("The member is new, and "
                        + (recorded.donor() == null
                                ? AdditionRules.describeWait(recorded, lastReport)
                                : "is being copied from " + recorded.donor())),
                "");
    }

    /** The agents do not repair a Redis Cluster node, so the remedies differ from those for other replicas. */
    private void findShardReplicaProblems(Group shard, ReceivedReport lastReport, List<Problem> found) {
        MemberReport report = lastReport.report();
        if (!(shard.phase() instanceof Phase.Steady) || !observed.isPrimaryWritable()) {
            return;
        }
        if (report.writable()) {
            found.add(
                    Problem.critical(
                            ProblemCode.SPLIT_BRAIN,
                            "The node accepts writes, and so does " + shard.primary() + ".",
                            "Compare CLUSTER NODES on both. If they serve the same slots, stop the one with the lower epoch. Otherwise correct 'group' in its agent's settings."));
        } else if (!shard.primaryMember().address().equals(report.source())) {
            found.add(
                    Problem.warning(
                            ProblemCode.WRONG_REPLICATION_SOURCE,
                            "The replication source is " + (report.source() == null ? "none" : report.source())
                                    + " instead of " + shard.primary() + ".",
                            "If this persists, run CLUSTER REPLICATE on the node, or correct 'group' in its agent's settings."));
        } else if (!report.receiving()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_RECEIVER_STOPPED,
                    "The replica receives nothing from " + shard.primary() + ".",
                    "Read the cause in the server's log."));
        } else if (hasLastingGap(shard, lastReport)) {
            found.add(gapProblem(
                    shard,
                    new Remedy(
                            "Read the cause in the server's log. To reconnect it, run CLIENT KILL TYPE master on the node.",
                            "")));
        }
    }

    /**
     * True if the candidate's backlog has been large for some time, and no other candidate would make the failover
     * fast.
     */
    private boolean delaysFailover(ReceivedReport replica) {
        Readiness readiness = observed.readiness();
        return replica.backlog().slowSinceNanos() <= snapshot.nowNanos() - LASTING_BACKLOG_NANOS
                && readiness != null
                && readiness.candidates().contains(replica.report().member())
                && Objects.requireNonNullElse(readiness.failoverMillis(), 0L) > ApplyBacklog.SLOW_MILLIS;
    }

    private Problem lagProblem(ReceivedReport replica) {
        MemberReport report = replica.report();
        ApplyBacklog backlog = replica.backlog();
        String remedy = "Check it for a lock, a long statement such as ALTER TABLE, or a slow disk.";
        if (report.protocol().gtidBased() && !backlog.isStalled(snapshot.nowNanos())) {
            remedy = "Unless it is catching up or delayed on purpose, raise "
                    + (report.protocol() == ReplicationProtocol.MARIADB
                            ? "slave_parallel_threads"
                            : "replica_parallel_workers")
                    + ", check it for a slow disk and tables without a primary key, or reduce the writes.";
        }
        return Problem.warning(
                ProblemCode.REPLICATION_LAG_HIGH,
                "The replica is " + report.lagMillis() / 1000 + " s behind and must catch up before it can take over."
                        + (backlog.size() == 0 || report.checks().delayed()
                                ? ""
                                : " A failover to it would take about "
                                        + DurationFormat.format(FailoverEstimate.millis(replica)) + ": it "
                                        + backlog.describe(report.protocol().unit(), snapshot.nowNanos()) + "."),
                remedy);
    }

    private static boolean hasProblem(@Nullable ReceivedReport lastReport, ProblemCode code) {
        return lastReport != null
                && lastReport.report().problems().stream().anyMatch(problem -> problem.code() == code);
    }

    private void findReplicaProblems(Group adoptedGroup, ReceivedReport lastReport, List<Problem> found) {
        MemberReport report = lastReport.report();
        String primary = adoptedGroup.primary();
        String address = adoptedGroup.primaryMember().address().toString();
        String source = report.source() == null ? "none" : report.source().toString();
        // An agent's problem names the cause; advice to check the network or the applier would mislead.
        String knownCause = hasProblem(lastReport, ProblemCode.DISK_FULL)
                ? DISK_FULL_REMEDY
                : hasProblem(reports.get(primary), ProblemCode.REDIS_RESYNC_LOOP)
                        ? "Raise client-output-buffer-limit: see REDIS_RESYNC_LOOP of " + primary + "."
                        : null;
        if (!source.equals(address)) {
            found.add(Problem.warning(
                    ProblemCode.WRONG_REPLICATION_SOURCE,
                    "The replication source is " + source + " instead of " + primary + " (" + address
                            + "). The agent has been instructed to change it.",
                    "If this persists, check the agent's log."));
        } else if (!report.receiving() && isMissingPurged(lastReport)) {
            found.add(purgedProblem(lastReport));
        } else if (!report.receiving()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_RECEIVER_STOPPED,
                    "The replica receives nothing from " + primary + ".",
                    knownCause != null
                            ? knownCause
                            : "Check its replication status for network, account or purged-log errors."
                                    + (adoptedGroup.protocol().gtidBased()
                                            ? " If there is none and no backup is running, run: START REPLICA"
                                            : "")));
        }
        if (hasLastingGap(adoptedGroup, lastReport)) {
            found.add(gapProblem(
                    adoptedGroup,
                    manualRebuild("If the gap stays", report.member())
                            .precededBy("Check its replication filters and server ID.")));
        }
        if (!report.applying()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_APPLIER_STOPPED,
                    "The replica does not apply what it has received.",
                    knownCause != null
                            ? knownCause
                            : adoptedGroup.protocol().gtidBased()
                                    ? "Check its replication status for an error. If there is none and no backup is running, run: START REPLICA SQL_THREAD"
                                    : "Check its replication status for the error."));
        } else if (report.lagMillis() >= HIGH_LAG_MILLIS || delaysFailover(lastReport)) {
            found.add(lagProblem(lastReport));
        }
        Position errant = errantTransactions(lastReport);
        if (errant != null && !errant.isEmpty()) {
            OptionalLong count = errant.sizeOfDifference();
            ReceivedReport ofPrimary = Objects.requireNonNull(reports.get(primary));
            boolean purged = !adoptedGroup
                            .withoutAcceptedErrant(lastReport.purgedErrant(ofPrimary, adoptedGroup))
                            .isEmpty()
                    && ErrantGtids.strandedBy(snapshot, lastReport).contains(primary);
            found.add(withAcceptance(manualRebuild("To drop them", report.member()), lastReport)
                    .problem(
                            ProblemCode.ERRANT_TRANSACTIONS,
                            purged ? Severity.CRITICAL : Severity.WARNING,
                            "The replica has " + (count.orElse(0) > 1 ? count.getAsLong() + " " : "") + "errant "
                                    + report.protocol().unit() + " that " + primary + " lacks: " + errant + "."
                                    + (purged
                                            ? " Its binary logs no longer have them, so no member could replicate from it after its promotion. It is promoted last."
                                            : "")));
        }
        Position lost = ErrantGtids.lostBy(snapshot, lastReport);
        if (!lost.isEmpty() && !ErrantGtids.holders(snapshot, lost).isEmpty()) {
            String holders = String.join(", ", ErrantGtids.holders(snapshot, lost));
            found.add(Problem.warning(
                    ProblemCode.ERRANT_TRANSACTIONS,
                    "The replica has lost its errant transactions " + lost.abbreviated() + ", which remain on "
                            + holders + ". After its promotion it would reuse their GTIDs, so " + holders
                            + " could not replicate from it.",
                    "Accept or drop them on " + holders + " before you promote " + report.member() + "."));
        }
        Position skipped = adoptedGroup.withoutAcceptedErrant(ErrantGtids.skippedBy(adoptedGroup, lastReport));
        if (!skipped.isEmpty()) {
            found.add(Remedy.run("To let it catch up without them", "accept-errant " + name + " " + primary)
                    .problem(
                            ProblemCode.ERRANT_TRANSACTIONS,
                            Severity.WARNING,
                            "The replica has lost its errant transactions " + skipped.abbreviated() + ", which "
                                    + primary + " has. Replication skips a server's own transactions."));
        }
        if (!lastReport.data().isComplete()) {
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
            found.addAll(report.checks()
                    .config()
                    .differences(primaryReport.report().checks().config(), primary));
            VirtualIpStatus expected = primaryReport.report().virtualIps();
            if (report.electable() && !report.virtualIps().addresses().equals(expected.addresses())) {
                found.add(
                        Problem.warning(
                                ProblemCode.CONFIGURATION_DRIFT,
                                "virtual-ips is " + report.virtualIps().describe() + ", but " + expected.describe()
                                        + " on " + primary
                                        + ". The addresses would change or disappear after this member's promotion.",
                                "Use the same value in the settings of all agents of the group, or set 'electable: false' for this one."));
            }
        }
    }

    private static Problem gapProblem(Group adoptedGroup, Remedy remedy) {
        return remedy.problem(
                ProblemCode.REPLICATION_GAP,
                Severity.WARNING,
                "The replica is connected to " + adoptedGroup.primary() + ", but has not received older writes for "
                        + GAP_NANOS / 1_000_000_000 + " s.");
    }

    /** True if a connected replica has long been behind, and either receives nothing or receives only later writes. */
    private boolean hasLastingGap(Group adoptedGroup, ReceivedReport replica) {
        long cutoffNanos = snapshot.nowNanos() - GAP_NANOS;
        Position newest = snapshot.positions().newest();
        if (newest == null
                || adoptedGroup.protocol().streamed()
                // A Redis replica has no position during a full synchronization.
                || (adoptedGroup.protocol().resyncsAutomatically()
                        && !replica.report().applying())
                || replica.report().protocol() != adoptedGroup.protocol()
                || replica.sinceNanos(MemberClock.SOURCE) > cutoffNanos
                || replica.received().covers(newest)
                || snapshot.positions().caughtUpNanos(replica.received()) > cutoffNanos) {
            return false;
        }
        if (replica.sinceNanos(MemberClock.RECEIVED) <= cutoffNanos
                && !replica.report().checks().receivingLargeTransaction()) {
            return true;
        }
        // A replica that only lags receives the writes in order.
        Position old = snapshot.positions().at(cutoffNanos);
        return adoptedGroup.protocol().gtidBased()
                && old != null
                && !replica.received().covers(old.intersect(newest))
                && !old.covers(replica.received().intersect(newest));
    }

    /** Lists the members that run an older version than the given member, with their versions. */
    private String olderVersions(MemberReport report) {
        return snapshot.reports().values().stream()
                .map(ReceivedReport::report)
                // A starting server has not reported its version yet.
                .filter(other -> !other.version().isEmpty() && !other.version().equals(report.version()))
                .filter(other -> ServerVersion.of(other.version()).compareTo(ServerVersion.of(report.version())) < 0)
                .map(other -> other.member() + " (" + ServerVersion.of(other.version()) + ")")
                .collect(Collectors.joining(", "));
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
        if (lastReport.isWiped(adoptedGroup)) {
            return rebuildRemedy("To rebuild the member", report.member())
                    .problem(
                            ProblemCode.REBUILD_REQUIRED,
                            Severity.WARNING,
                            "The member has lost all its data, and stays fenced.");
        }
        if (extra.isEmpty()) {
            Remedy remedy = observed.pause() != null
                    ? Remedy.run("No member rejoins during a pause. To end it", "resume " + observed.pauseScope())
                    : new Remedy(
                            "If this persists, see the rule MEMBER_JOINS in 'hactl why " + name + " --rules'.", "");
            if (!isMissingPurged(lastReport) && lastReport.lostOwnWrites(reports.get(primary), adoptedGroup) != null) {
                return rebuildRemedy("To rebuild the member", report.member())
                        .problem(
                                ProblemCode.REPLICATION_GAP,
                                Severity.WARNING,
                                "The member lacks transactions that it wrote itself, which replication skips. It stays fenced.");
            }
            return isMissingPurged(lastReport)
                    ? purgedProblem(lastReport)
                    : remedy.problem(
                            ProblemCode.MEMBER_REJOINING,
                            Severity.WARNING,
                            "The member stays fenced until it rejoins. It has no errant transactions.");
        }
        String message =
                "The member has errant " + report.protocol().unit() + " that " + primary + " lacks: " + extra + ".";
        ReceivedReport primaryReport = reports.get(primary);
        String unreplicated =
                primaryReport == null ? null : RevealedLossRule.lostWrites(adoptedGroup, lastReport, primaryReport);
        if (unreplicated != null) {
            return rebuildRemedy("To save them for review and rebuild the member", report.member())
                    .problem(
                            ProblemCode.ERRANT_TRANSACTIONS,
                            Severity.CRITICAL,
                            message + " Some may be lost writes: it has " + unreplicated + ".");
        }
        if (report.protocol().gtidBased()
                && adoptedGroup.members().containsKey(report.member())
                && report.sealedEpoch() != adoptedGroup.epoch()
                && report.agentStatus().commandFailure().isEmpty()) {
            // The seal restarts a server whose commits still wait for acks, which removes them.
            return Problem.warning(
                    ProblemCode.MEMBER_REJOINING,
                    "The member stays fenced until its position is final. It has " + extra + ", which " + primary
                            + " lacks.",
                    "Wait: its agent removes commits that were never acknowledged.");
        }
        return report.protocol().resyncsAutomatically()
                        && adoptedGroup.policy().rebuild() == RebuildPolicy.AUTOMATIC
                        && observed.pause() == null
                        && adoptedGroup.members().containsKey(report.member())
                ? Problem.warning(
                        ProblemCode.ERRANT_TRANSACTIONS,
                        message + " Its agent saves its data and then starts a full resync.",
                        "")
                : withAcceptance(rebuildRemedy("To save them and rebuild the member", report.member()), lastReport)
                        .problem(ProblemCode.ERRANT_TRANSACTIONS, Severity.WARNING, message + " It stays fenced.");
    }

    /** The remedy for errant transactions, preceded by the command that accepts them, if it would. */
    private Remedy withAcceptance(Remedy rebuild, ReceivedReport lastReport) {
        return !RemedyCheck.wouldAcceptErrant(snapshot, lastReport.report().member())
                ? rebuild
                : rebuild.precededBy("To see them, and keep them if they are harmless, run 'hactl accept-errant " + name
                        + " " + lastReport.report().member() + " --reason ...'.");
    }

    /** The commands that rebuild a member in its current state, or the reason why the first would be rejected. */
    private Remedy manualRebuild(String purpose, String member) {
        Group adoptedGroup = snapshot.adopted();
        Member recorded = adoptedGroup.members().get(member);
        if (recorded != null && recorded.donor() != null && !hasFailedAttempt(recorded)) {
            return new Remedy("It is being rebuilt from " + recorded.donor() + ".", "");
        }
        boolean outOfService = adoptedGroup.isOutOfService(member);
        boolean needsFence = recorded != null && recorded.status() == MembershipStatus.IN_SYNC && !outOfService;
        String rejection = RemedyCheck.rejection(
                snapshot,
                needsFence
                        ? new AdminCommand.Fence(name, member, 0, DRY_RUN, DRY_RUN)
                        : new AdminCommand.Rebuild(name, member, null, 0, DRY_RUN, DRY_RUN));
        if (rejection != null) {
            return new Remedy(Problem.withPeriod("A rebuild is not possible now: " + rejection), "");
        }
        String scope = name + " " + member;
        if (!needsFence && !outOfService) {
            return Remedy.run(purpose, "rebuild " + scope);
        }
        // A member that is out of service does not replicate, which is what the command would wait for.
        String rebuild = "'hactl rebuild " + name + " " + member + " --no-wait --reason ...'"
                + (needsFence ? " until it is accepted" : "") + ", then 'hactl unfence "
                + name + " " + member + " --reason ...'.";
        return needsFence
                ? new Remedy(
                        purpose + ", run 'hactl fence " + name + " " + member + " --reason ...', then " + rebuild,
                        "fence " + scope)
                : new Remedy(purpose + ", run " + rebuild, "rebuild " + scope);
    }

    private static boolean hasFailedAttempt(Member recorded) {
        return recorded.autoRebuild() != null && recorded.autoRebuild().stage() != AutoRebuild.Stage.RUNNING;
    }

    /** The remedy for a member that needs a rebuild, which depends on the group's policy. */
    private Remedy rebuildRemedy(String purpose, String member) {
        Remedy manual = manualRebuild(purpose, member);
        Member recorded = group == null ? null : group.members().get(member);
        if (group == null
                || recorded == null
                || !group.protocol().gtidBased()
                || recorded.status() == MembershipStatus.IN_SYNC) {
            return manual;
        }
        String operatorReason = RebuildRules.operatorReason(snapshot, recorded);
        if (!RebuildRules.isEnabled(group, recorded)) {
            String hint = "To have such members rebuilt automatically, run 'hactl group set " + name
                    + " --rebuild automatic --reason ...'.";
            return operatorReason != null || recorded.donor() != null ? manual : manual.followedBy(hint);
        }
        if (observed.pause() != null && recorded.donor() == null) {
            return manual.precededBy("No rebuild starts automatically during a pause.");
        }
        return operatorReason != null && recorded.donor() == null
                ? manual.precededBy("It is not rebuilt automatically: " + operatorReason)
                : new Remedy(
                        "The rebuild policy is automatic. If no rebuild starts, see the rule MEMBER_REBUILD in 'hactl why "
                                + name + " --rules'.",
                        "");
    }

    private Problem rebuildFailedProblem(String member, AutoRebuild rebuild) {
        // The leader retries only on a running server. A running attempt restarts the server itself.
        boolean stuck =
                rebuild.stage() != AutoRebuild.Stage.RUNNING && !snapshot.isInState(ServerState.RUNNING, member);
        return (stuck
                        ? new Remedy(
                                "Fix the cause, and start its server and its agent: no attempt starts without them.",
                                "")
                        : manualRebuild("To retry without waiting for the backoff", member)
                                .precededBy("Fix the cause."))
                .problem(
                        ProblemCode.REBUILD_FAILED,
                        stuck || rebuild.failures() >= CRITICAL_REBUILD_FAILURES ? Severity.CRITICAL : Severity.WARNING,
                        Problem.withPeriod(rebuild.failures() + " automatic rebuild(s) failed, the last at "
                                + Instant.ofEpochSecond(rebuild.failedAtMillis() / 1_000) + ": "
                                + rebuild.lastFailure()));
    }

    private Problem purgedProblem(ReceivedReport lastReport) {
        String member = lastReport.report().member();
        String primary = snapshot.adopted().primary();
        ReceivedReport source = Objects.requireNonNull(reports.get(primary));
        String message = "The member lacks transactions that " + primary + " has purged.";
        Position missing =
                snapshot.adopted().withoutAcceptedErrant(source.purged().minus(lastReport.received()));
        Position errant = ErrantGtids.of(snapshot, source);
        Remedy remedy;
        if (missing.isEmpty()) {
            remedy = new Remedy("They are accepted errant transactions. Wait: its agent records them.", "");
        } else if (!errant.isEmpty() && errant.covers(missing) && RemedyCheck.wouldAcceptErrant(snapshot, primary)) {
            message += " They are errant transactions from before the promotion of " + primary + ".";
            remedy = Remedy.run("To let the member replicate without them", "accept-errant " + name + " " + primary);
        } else {
            remedy = rebuildRemedy("To rebuild the member", member);
        }
        return remedy.problem(ProblemCode.TRANSACTIONS_PURGED, Severity.WARNING, message);
    }

    private boolean isMissingPurged(ReceivedReport lastReport) {
        ReceivedReport primaryReport = group == null ? null : reports.get(group.primary());
        return primaryReport != null
                && primaryReport.report().protocol() == lastReport.report().protocol()
                && lastReport.missesPurgedFrom(primaryReport);
    }

    private @Nullable Position beyondPrimary(ReceivedReport lastReport) {
        ReceivedReport primaryReport = group == null ? null : reports.get(group.primary());
        if (group == null
                || primaryReport == null
                || primaryReport.report().protocol() != lastReport.report().protocol()) {
            return null;
        }
        return lastReport.errantRelativeTo(primaryReport, group);
    }

    /**
     * Returns a replica's transactions that the primary is missing and that no primary wrote. They were written on the
     * replica or arrived through another channel.
     */
    private @Nullable Position errantTransactions(ReceivedReport lastReport) {
        Position extra = beyondPrimary(lastReport);
        return group == null
                        || extra == null
                        || !group.history().writerHistory().isKnown()
                ? null
                : extra.minus(group.committedPart(extra));
    }
}
