package org.haarbiter.master.admin;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.ConfigView;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.EndpointGroupView;
import org.haarbiter.common.api.EndpointsView;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.PauseView;
import org.haarbiter.common.api.PlanView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.api.SiteSummary;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.TransitionView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.os.BuildVersion;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.state.AcknowledgedWarnings;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.jspecify.annotations.Nullable;

/**
 * Builds the API's views from the arbiter's state. Pure; must be called on the arbiter's thread. {@code nowNanos} is
 * from the master's monotonic clock, which also timestamps heartbeats.
 */
public final class Views {
    private static final int MAX_REPORTED_PROBLEMS = 1_000;

    private Views() {}

    /** Builds the fleet status from the given group summaries. */
    public static StatusView status(
            Arbiter arbiter,
            MasterInfo masterInfo,
            List<GroupSummary> groups,
            List<SiteSummary> sites,
            long nowNanos,
            long timestampMillis) {
        List<Problem> problems = masterProblems(masterInfo);
        problems.addAll(masterInfo.fleetProblems());
        problems.addAll(arbiter.fleetProblems());
        for (EndpointGroup group : arbiter.state().endpoints().values()) {
            problems.addAll(
                    new EndpointViewBuilder(arbiter, group, masterInfo.zone().sitesByRegion(), nowNanos).problems());
        }
        if (groups.isEmpty() && arbiter.state().endpoints().isEmpty()) {
            problems.add(Problem.warning(
                    ProblemCode.NO_GROUPS,
                    "No group is known, because no agent has reported.",
                    "Start ha-agent beside a database server, with these masters in its settings."));
        }
        Pause pause = arbiter.state().fleetPause();
        if (pause != null) {
            problems.add(pauseProblem("The whole fleet", pause, "--fleet"));
        }
        Pause freeze = arbiter.state().changes().freezeAt(timestampMillis);
        if (freeze != null) {
            problems.add(Remedy.run("To end the freeze", "unfreeze")
                    .problem(
                            ProblemCode.CHANGES_FROZEN,
                            Severity.INFO,
                            Problem.withPeriod("Planned changes and drills are frozen by " + freeze.actor()
                                    + untilSuffix(freeze) + ": " + freeze.reason())));
        }
        problems.addAll(SiteViewBuilder.problems(arbiter));
        problems.replaceAll(problem -> applyAcknowledgement(arbiter.state(), "", problem));
        return new StatusView(
                masterInfo.cluster(),
                masterInfo.name(),
                masterInfo.leader(),
                masterInfo.term(),
                masterInfo.appliedIndex(),
                masterInfo.masters(),
                pauseView(pause, "--fleet"),
                timestampMillis,
                groups,
                sites,
                worstFirst(problems));
    }

    /**
     * One group.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static GroupView group(
            Arbiter arbiter, MasterInfo masterInfo, String name, long nowNanos, long timestampMillis)
            throws AdminException {
        requireGroup(arbiter, name);
        return new GroupViewBuilder(arbiter, masterInfo, name, nowNanos, timestampMillis).toView();
    }

    /**
     * Each rule's verdict on one group.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static WhyView explain(
            Arbiter arbiter, MasterInfo masterInfo, String name, long nowNanos, long timestampMillis)
            throws AdminException {
        requireGroup(arbiter, name);
        return new GroupViewBuilder(arbiter, masterInfo, name, nowNanos, timestampMillis).explain();
    }

    /**
     * Plans a switch of one group.
     *
     * @param desiredRecords returns a group's desired DNS records, or null if DNS is not managed
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static PlanView plan(
            Arbiter arbiter,
            MasterInfo masterInfo,
            AdminBackend.PlanQuery query,
            Function<Group, @Nullable DesiredRecords> desiredRecords,
            long nowNanos,
            long timestampMillis)
            throws AdminException {
        requireGroup(arbiter, query.group());
        return PlanViewBuilder.build(arbiter, masterInfo, query, desiredRecords, nowNanos, timestampMillis);
    }

    /** See {@link AdminBackend#transition}. */
    public static TransitionView transition(
            Arbiter arbiter, AdminBackend.TransitionQuery query, long nowNanos, long timestampMillis)
            throws AdminException {
        // A group that was just released is unknown until its agents report again.
        if (!arbiter.state().transitions().containsKey(query.group())) {
            requireGroup(arbiter, query.group());
        }
        GroupSnapshot snapshot = arbiter.snapshot(query.group(), nowNanos, timestampMillis);
        if (query.plan() == null) {
            return TransitionViewBuilder.progress(snapshot);
        }
        Purpose purpose = "adopt".equals(query.plan()) ? Purpose.ADOPTION : Purpose.RELEASE;
        arbiter.requestPlans(query.group(), purpose, nowNanos);
        return TransitionViewBuilder.plan(snapshot, purpose, query.noSwitchover(), query.ignoreUnmanagedReplicas());
    }

    /**
     * Queries the audit log. Thread-safe: it reads only the immutable state.
     *
     * @param history the available events, oldest first; at least those in the state
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static AuditLogView auditLog(
            List<AuditEvent> history, ClusterState state, MasterInfo masterInfo, AdminBackend.LogQuery query)
            throws AdminException {
        return SwitchHistory.query(history, state, masterInfo, query);
    }

    /**
     * Returns the latest switch that changed a group's primary; null if there is none. Thread-safe.
     *
     * @param history the events, oldest first, complete or reduced by {@link #stripEvidence}
     */
    public static WhyView.@Nullable CompletedSwitch lastSuccessfulSwitch(
            List<AuditEvent> history, ClusterState state, MasterInfo masterInfo, String group) {
        return SwitchHistory.switches(history, state, masterInfo, group).stream()
                .filter(view -> view.outcome().equals("completed")
                        && view.outage() != null
                        && !view.from().isEmpty()
                        && !view.from().equals(view.to()))
                .reduce((earlier, last) -> last)
                .map(view -> new WhyView.CompletedSwitch(
                        view.epoch(),
                        view.kind(),
                        view.from(),
                        view.to(),
                        view.origin().actor(),
                        view.startedAtMillis(),
                        Objects.requireNonNull(view.outage()),
                        view.origin().drill()))
                .orElse(null);
    }

    /** The part of an entry that {@link #report} needs; null if it needs none. */
    public static @Nullable AuditEvent stripEvidence(AuditEvent event) {
        return AvailabilityReport.stripEvidence(event);
    }

    /**
     * Builds the availability report. Thread-safe.
     *
     * @param history all events since {@code fromMillis}, oldest first, complete or reduced by {@link #stripEvidence}
     * @param group null for all
     * @param site null for all
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static ReportView report(
            List<AuditEvent> history,
            ClusterState state,
            MasterInfo masterInfo,
            @Nullable String group,
            @Nullable String site,
            ReportPeriod period)
            throws AdminException {
        if (group != null && state.group(group) == null) {
            throw groupNotFound(group, state.groups().keySet());
        }
        TreeSet<String> sites = new TreeSet<>();
        state.groups().values().forEach(each -> each.members().values().forEach(member -> sites.add(member.site())));
        if (site != null && !sites.contains(site)) {
            throw AdminException.notFound("no site '" + site + "' (known: " + String.join(", ", sites) + ")");
        }
        return AvailabilityReport.of(history, state, masterInfo, group, site, period);
    }

    /**
     * The period of a report, by the wall clock in ms, and its availability target.
     *
     * @param nowMillis the time of the state, at least {@code toMillis}
     * @param ongoing see {@link Arbiter#ongoingOutages}
     */
    public record ReportPeriod(
            long fromMillis, long toMillis, long nowMillis, double targetPercent, List<AuditEvent> ongoing) {}

    /**
     * Adds the open problems and the capacity of the report's groups.
     *
     * @param wholeFleet true to include the problems of the masters, and of groups that the report does not list
     */
    public static ReportView withCurrentState(
            ReportView report, StatusView status, List<ReportView.Capacity> capacity, boolean wholeFleet) {
        TreeSet<String> listed = new TreeSet<>();
        report.groups().forEach(row -> listed.add(row.name()));
        List<ReportView.OpenProblem> problems = new ArrayList<>();
        if (wholeFleet) {
            status.problems().forEach(problem -> problems.add(new ReportView.OpenProblem("", problem)));
        }
        for (GroupSummary group : status.groups()) {
            if (wholeFleet || listed.contains(group.name())) {
                group.problems().forEach(problem -> problems.add(new ReportView.OpenProblem(group.name(), problem)));
            }
        }
        problems.sort(Comparator.comparing(ReportView.OpenProblem::problem, Problem.WORST_FIRST));
        return report.withCurrentState(
                problems.subList(0, Math.min(MAX_REPORTED_PROBLEMS, problems.size())),
                capacity.stream()
                        .filter(row -> wholeFleet || listed.contains(row.group()))
                        .toList());
    }

    /** The masters. */
    public static MastersView masters(MasterInfo masterInfo) {
        return new MastersView(
                masterInfo.cluster(),
                masterInfo.name(),
                BuildVersion.VERSION,
                masterInfo.leader(),
                masterInfo.term(),
                masterInfo.appliedIndex(),
                masterInfo.masters(),
                masterInfo.timestamps(),
                worstFirst(masterProblems(masterInfo)));
    }

    /** The result of a command that was validated but not executed. */
    public static CommandResult dryRunResult(CommandOutcome outcome) {
        return new CommandResult(outcome.entry() != null, outcome.message(), 0, 0);
    }

    /**
     * The state for {@link #dns}.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND} if the group is given, and is unknown
     */
    public static ClusterState stateForDns(Arbiter arbiter, @Nullable String groupFilter) throws AdminException {
        if (groupFilter != null && !arbiter.state().endpoints().containsKey(groupFilter)) {
            requireGroup(arbiter, groupFilter);
        }
        return arbiter.state();
    }

    /** The DNS records of one or all groups. Thread-safe. */
    public static DnsView dns(ClusterState state, MasterInfo masterInfo, @Nullable String groupFilter) {
        List<DnsView.GroupDns> groups = new ArrayList<>();
        for (Group group : state.groups().values()) {
            if (groupFilter == null || group.name().equals(groupFilter)) {
                groups.add(new DnsView.GroupDns(group.name(), GroupViewBuilder.dnsView(group, masterInfo)));
            }
        }
        TreeSet<String> endpointGroups = new TreeSet<>(state.endpoints().keySet());
        endpointGroups.addAll(state.removedEndpoints().keySet());
        for (String name : endpointGroups) {
            if (groupFilter == null || name.equals(groupFilter)) {
                groups.add(new DnsView.GroupDns(
                        name,
                        Objects.requireNonNullElse(masterInfo.zone().dnsStatus().apply(name), DnsNamesView.none())));
            }
        }
        List<DnsView.Records> records = new ArrayList<>();
        for (StaticRecords set : groupFilter == null ? state.records().values() : List.<StaticRecords>of()) {
            records.add(new DnsView.Records(set.name(), set.type(), set.region(), set.ttlSeconds(), set.values()));
        }
        return new DnsView(
                masterInfo.zone().name(),
                masterInfo.zone().providerLabel(),
                masterInfo.zone().provider(),
                masterInfo.zone().templates(),
                groups,
                records);
    }

    /** All endpoint groups. */
    public static EndpointsView endpoints(Arbiter arbiter, MasterInfo masterInfo, long nowNanos) {
        List<EndpointGroupView> groups = new ArrayList<>();
        for (EndpointGroup group : arbiter.state().endpoints().values()) {
            groups.add(new EndpointViewBuilder(arbiter, group, masterInfo.zone().sitesByRegion(), nowNanos).build());
        }
        return new EndpointsView(groups);
    }

    /**
     * One endpoint group.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static EndpointGroupView endpointGroup(Arbiter arbiter, MasterInfo masterInfo, String name, long nowNanos)
            throws AdminException {
        EndpointGroup group = arbiter.state().endpoints().get(name);
        if (group == null) {
            String known = String.join(", ", arbiter.state().endpoints().keySet());
            throw AdminException.notFound("no endpoint group '" + name + "' ("
                    + (known.isEmpty() ? "there is none" : "known: " + known) + ")");
        }
        return new EndpointViewBuilder(arbiter, group, masterInfo.zone().sitesByRegion(), nowNanos).build();
    }

    /** A group's DNS records as the publisher last verified them; for {@link MasterInfo.Zone#dnsStatus}. */
    public static DnsNamesView dnsNames(
            DesiredRecords desired,
            boolean served,
            String detail,
            List<VerificationResult> results,
            long verifiedAtMillis) {
        return new DnsNamesView(
                served ? "current" : "pending",
                desired.epoch(),
                0,
                detail,
                desired.names().stream()
                        .map(n -> new DnsNamesView.Name(n.name(), n.addresses(), n.ttlSeconds(), ""))
                        .toList(),
                results.stream()
                        .map(r -> new DnsNamesView.Server(
                                r.server(),
                                label(r.state()),
                                r.detail(),
                                r.differences().stream()
                                        .map(d -> new DnsNamesView.Difference(d.name(), d.desired(), d.served()))
                                        .toList(),
                                verifiedAtMillis))
                        .toList());
    }

    static void requireGroup(Arbiter arbiter, String name) throws AdminException {
        if (!arbiter.isKnownGroup(name)) {
            throw groupNotFound(name, arbiter.groups());
        }
    }

    static AdminException groupNotFound(String name, Iterable<String> known) {
        String names = String.join(", ", known);
        return AdminException.notFound(
                "no group '" + name + "' (" + (names.isEmpty() ? "none is known" : "known: " + names) + ")");
    }

    /** The expiry of a pause, as a message suffix; empty if it does not expire. */
    static String untilSuffix(Pause pause) {
        return pause.untilMillis() == 0
                ? ""
                : " until " + Instant.ofEpochMilli(pause.untilMillis()).truncatedTo(ChronoUnit.SECONDS);
    }

    /**
     * The problem of a pause, without a subject.
     *
     * @param subject the start of the message, such as {@code The site}
     * @param scope the arguments of {@code hactl resume}
     */
    static Problem pauseProblem(String subject, Pause pause, String scope) {
        return Remedy.run("To end the pause", "resume " + scope)
                .problem(
                        ProblemCode.FAILOVER_PAUSED,
                        Severity.CRITICAL,
                        Problem.withPeriod(subject + " is paused by " + pause.actor() + untilSuffix(pause) + ": "
                                + pause.reason()));
    }

    /**
     * The problem with the severity {@link Severity#ACKNOWLEDGED} if it is a warning that an operator has accepted.
     *
     * @param group empty for a problem of the masters or the fleet
     */
    static Problem applyAcknowledgement(ClusterState state, String group, Problem problem) {
        if (problem.severity() != Severity.WARNING) {
            return problem;
        }
        String scope = state.acknowledged().find(group, problem.code()) == null ? "" : group;
        AcknowledgedWarnings.Acknowledgement found = state.acknowledged().find(scope, problem.code());
        if (found == null) {
            return problem;
        }
        String command = "ack-warning " + problem.code() + " " + (scope.isEmpty() ? "--fleet" : scope) + " --clear";
        return Remedy.run("To see it as a warning again", command)
                .precededBy(Problem.withPeriod("Acknowledged by " + found.actor() + ": " + found.reason()))
                .problem(problem.code(), Severity.ACKNOWLEDGED, problem.message())
                .withSubject(problem.subject());
    }

    static List<Problem> worstFirst(List<Problem> problems) {
        return problems.stream().sorted(Problem.WORST_FIRST).toList();
    }

    static @Nullable PauseView pauseView(@Nullable Pause pause, String scope) {
        return pause == null
                ? null
                : new PauseView(pause.actor(), pause.reason(), pause.timestampMillis(), pause.untilMillis(), scope);
    }

    static String label(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT);
    }

    private static List<Problem> masterProblems(MasterInfo masterInfo) {
        List<Problem> problems = new ArrayList<>();
        int voters = masterInfo.masters().size();
        List<MasterView> unreachable = masterInfo.masters().stream()
                .filter(m -> m.state().equals("unreachable"))
                .toList();
        if (masterInfo.leader().isEmpty()) {
            problems.add(
                    Problem.critical(
                            ProblemCode.NO_LEADER,
                            "There is no leader, so no switch can happen and nothing can be changed.",
                            "Bring " + majority(voters) + " of the " + voters
                                    + " masters up and make sure that they can reach each other. If they are permanently lost, see 'Recover from a lost quorum' in docs/how-to/manage-masters.md."));
        }
        for (MasterView master : unreachable) {
            int spare = voters - unreachable.size() - majority(voters);
            String message = "The master at " + master.raft() + " is unreachable from " + masterInfo.name() + "."
                    + (spare < 0
                            ? ""
                            : spare == 0
                                    ? " If another master fails, the quorum is lost."
                                    : " The quorum survives the failure of " + spare + " more.");
            String firstRemedy = "Start it, or check its log and the network.";
            Remedy remedy = masterInfo.leader().isEmpty()
                    ? new Remedy(firstRemedy, "")
                    : Remedy.run("To remove it permanently", "master remove " + master.name())
                            .precededBy(firstRemedy);
            problems.add(remedy.problem(ProblemCode.MASTER_UNREACHABLE, Severity.WARNING, message)
                    .withSubject(master.name()));
        }
        if (voters > 0 && voters % 2 == 0) {
            problems.add(Problem.info(
                    ProblemCode.MASTER_COUNT_EVEN,
                    "The arbiter cluster has " + voters + " masters, which tolerate no more failures than "
                            + (voters - 1) + ".",
                    "Add or remove one master."));
        }
        return problems;
    }

    private static int majority(int voters) {
        return voters / 2 + 1;
    }

    /** Converts a number from the core, where a negative value means unknown, for the API, where null does. */
    static @Nullable Long nullIfUnknown(long value) {
        return value < 0 ? null : value;
    }

    /** Converts a duration from nanoseconds, rounding down. */
    static long millis(long nanos) {
        return nanos / 1_000_000;
    }

    /** Formats a duration for a message, such as {@code 4.2 s}. */
    static String seconds(long nanos) {
        return nanos < 1_000_000_000
                ? String.format(Locale.ROOT, "%.1f s", nanos / 1e9)
                : DurationFormat.format(millis(nanos));
    }

    /** The shared settings, and the users without their hashes. */
    public static ConfigView config(ClusterState state) {
        TreeMap<String, String> roles = new TreeMap<>();
        state.config().users().forEach((name, user) -> roles.put(name, user.role()));
        return new ConfigView(state.config().version(), state.config().settings(), roles);
    }
}
