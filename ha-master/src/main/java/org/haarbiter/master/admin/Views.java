package org.haarbiter.master.admin;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.Function;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.DnsView;
import org.haarbiter.admin.EndpointGroupView;
import org.haarbiter.admin.EndpointsView;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.LogView;
import org.haarbiter.admin.MasterView;
import org.haarbiter.admin.MastersView;
import org.haarbiter.admin.NamesView;
import org.haarbiter.admin.PauseView;
import org.haarbiter.admin.PlanView;
import org.haarbiter.admin.ReportView;
import org.haarbiter.admin.SiteSummary;
import org.haarbiter.admin.StatusView;
import org.haarbiter.admin.WhyView;
import org.haarbiter.dns.ServerReading;
import org.haarbiter.dns.WantedNames;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.rules.Advice;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.RecordsByHand;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Severity;
import org.jspecify.annotations.Nullable;

/**
 * Makes the API's views from what an arbiter knows. Pure; must be called on the arbiter's thread. {@code nowNanos} is the
 * master's monotonic clock, the one by which the arbiter heard its heartbeats.
 */
public final class Views {
    private Views() {}

    /** The fleet, with these lines of its groups. */
    public static StatusView status(
            Arbiter arbiter,
            MasterFacts facts,
            List<GroupSummary> groups,
            List<SiteSummary> sites,
            long nowNanos,
            long wallMillis) {
        List<Problem> problems = mastersProblems(facts);
        problems.addAll(facts.fleetProblems());
        problems.addAll(arbiter.fleetProblems());
        for (EndpointGroup group : arbiter.state().endpoints().values()) {
            problems.addAll(new EndpointReading(arbiter, group, facts.zone().sitesByRegion(), nowNanos).problems());
        }
        if (groups.isEmpty() && arbiter.state().endpoints().isEmpty()) {
            problems.add(Problem.warning(
                    ProblemCode.NO_GROUPS,
                    "No group is known, because no agent has reported.",
                    "Start ha-agent beside a database server, with these masters in its settings."));
        }
        Pause pause = arbiter.state().fleetPause();
        if (pause != null) {
            problems.add(paused("The whole fleet", pause, "--fleet"));
        }
        problems.addAll(SiteReading.problems(arbiter));
        return new StatusView(
                facts.cluster(),
                facts.name(),
                facts.leader(),
                facts.term(),
                facts.appliedIndex(),
                facts.masters(),
                pause(pause, "--fleet"),
                wallMillis,
                groups,
                sites,
                worstFirst(problems));
    }

    /**
     * One group.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static GroupView group(Arbiter arbiter, MasterFacts facts, String name, long nowNanos, long wallMillis)
            throws AdminException {
        checkKnown(arbiter, name);
        return new GroupReading(arbiter, facts, name, nowNanos, wallMillis).view();
    }

    /**
     * Each rule's verdict on one group.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static WhyView why(Arbiter arbiter, MasterFacts facts, String name, long nowNanos, long wallMillis)
            throws AdminException {
        checkKnown(arbiter, name);
        return new GroupReading(arbiter, facts, name, nowNanos, wallMillis).why();
    }

    /**
     * The plan of a switch of one group.
     *
     * @param names gives the DNS names that are wanted for a group, or null if no names are kept
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static PlanView plan(
            Arbiter arbiter,
            MasterFacts facts,
            AdminBackend.PlanQuery query,
            Function<Group, @Nullable WantedNames> names,
            long nowNanos,
            long wallMillis)
            throws AdminException {
        checkKnown(arbiter, query.group());
        return PlanReading.of(arbiter, facts, query, names, nowNanos, wallMillis);
    }

    /**
     * The switch log. Needs no arbiter: the state is immutable, so any thread may call.
     *
     * @param past the known part of the log, oldest first; the state's own entries or more
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static LogView log(List<AuditEvent> past, ClusterState state, MasterFacts facts, AdminBackend.LogQuery query)
            throws AdminException {
        return SwitchLog.of(past, state, facts, query);
    }

    /**
     * The newest switch by which another member of a group took over; null where there was none. Any thread may call.
     *
     * @param past oldest first, as {@link #reported} leaves them or whole
     */
    public static WhyView.@Nullable Proof proved(
            List<AuditEvent> past, ClusterState state, MasterFacts facts, String group) {
        return SwitchLog.switches(past, state, facts, group).stream()
                .filter(one -> one.outcome().equals("completed")
                        && one.times().outage() != null
                        && !one.from().isEmpty()
                        && !one.from().equals(one.to()))
                .reduce((earlier, last) -> last)
                .map(one -> new WhyView.Proof(
                        one.epoch(),
                        one.kind(),
                        one.from(),
                        one.to(),
                        one.origin().by(),
                        one.times().startedWallMillis(),
                        Objects.requireNonNull(one.times().outage()),
                        one.origin().drill()))
                .orElse(null);
    }

    /** The part of an entry that {@link #report} needs; null if it needs none. */
    public static @Nullable AuditEvent reported(AuditEvent event) {
        return Availability.needed(event);
    }

    /**
     * The availability report of the groups. Any thread may call.
     *
     * @param past the events, oldest first, whole or as {@link #reported} leaves them; none is missing since {@code fromWallMillis}
     * @param group null for all
     * @param site null for all
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static ReportView report(
            List<AuditEvent> past,
            ClusterState state,
            MasterFacts facts,
            @Nullable String group,
            @Nullable String site,
            long fromWallMillis,
            long wallMillis)
            throws AdminException {
        if (group != null && state.group(group) == null) {
            throw noGroup(group, state.groups().keySet());
        }
        TreeSet<String> sites = new TreeSet<>();
        state.groups().values().forEach(one -> one.members().values().forEach(member -> sites.add(member.site())));
        if (site != null && !sites.contains(site)) {
            throw AdminException.notFound("no site '" + site + "' (there are " + String.join(", ", sites) + ")");
        }
        return Availability.of(past, state, facts, group, site, fromWallMillis, wallMillis);
    }

    /** The masters. */
    public static MastersView masters(MasterFacts facts) {
        return new MastersView(
                facts.cluster(),
                facts.name(),
                facts.leader(),
                facts.term(),
                facts.appliedIndex(),
                facts.masters(),
                facts.dates(),
                worstFirst(mastersProblems(facts)));
    }

    /** The answer to an act that was only judged. */
    public static CommandResult judged(Outcome outcome) {
        return new CommandResult(outcome.entry() != null, outcome.sentence(), 0, 0);
    }

    /**
     * The state for {@link #dns}.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND} if the group is given, and is unknown
     */
    public static ClusterState stateWithNames(Arbiter arbiter, @Nullable String only) throws AdminException {
        if (only != null && !arbiter.state().endpoints().containsKey(only)) {
            checkKnown(arbiter, only);
        }
        return arbiter.state();
    }

    /** The DNS names of all groups, or of one. Any thread may call. */
    public static DnsView dns(ClusterState state, MasterFacts facts, @Nullable String only) {
        List<DnsView.GroupNames> groups = new ArrayList<>();
        for (Group group : state.groups().values()) {
            if (only == null || group.name().equals(only)) {
                groups.add(new DnsView.GroupNames(group.name(), GroupReading.names(group, facts)));
            }
        }
        TreeSet<String> ofEndpoints = new TreeSet<>(state.endpoints().keySet());
        ofEndpoints.addAll(state.formerEndpoints().keySet());
        for (String name : ofEndpoints) {
            if (only == null || name.equals(only)) {
                groups.add(new DnsView.GroupNames(
                        name, Objects.requireNonNullElse(facts.zone().names().apply(name), NamesView.none())));
            }
        }
        List<DnsView.Records> records = new ArrayList<>();
        for (RecordsByHand set : only == null ? state.records().values() : List.<RecordsByHand>of()) {
            records.add(new DnsView.Records(set.name(), set.type(), set.region(), set.ttlSeconds(), set.values()));
        }
        return new DnsView(
                facts.zone().name(),
                facts.zone().keptBy(),
                facts.zone().provider(),
                facts.zone().templates(),
                groups,
                records);
    }

    /** All groups of endpoints. */
    public static EndpointsView endpoints(Arbiter arbiter, MasterFacts facts, long nowNanos) {
        List<EndpointGroupView> groups = new ArrayList<>();
        for (EndpointGroup group : arbiter.state().endpoints().values()) {
            groups.add(new EndpointReading(arbiter, group, facts.zone().sitesByRegion(), nowNanos).view());
        }
        return new EndpointsView(groups);
    }

    /**
     * One group of endpoints.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static EndpointGroupView endpointGroup(Arbiter arbiter, MasterFacts facts, String name, long nowNanos)
            throws AdminException {
        EndpointGroup group = arbiter.state().endpoints().get(name);
        if (group == null) {
            String known = String.join(", ", arbiter.state().endpoints().keySet());
            throw AdminException.notFound("no group of endpoints '" + name + "' ("
                    + (known.isEmpty() ? "there is none" : "known: " + known) + ")");
        }
        return new EndpointReading(arbiter, group, facts.zone().sitesByRegion(), nowNanos).view();
    }

    /** A group's names, from what the publisher last found; for {@link MasterFacts#names}. */
    public static NamesView names(
            WantedNames wanted, boolean served, String detail, List<ServerReading> readings, long readWallMillis) {
        return new NamesView(
                served ? "served" : "pending",
                wanted.epoch(),
                0,
                detail,
                wanted.names().stream()
                        .map(n -> new NamesView.Name(n.name(), n.addresses(), n.ttlSeconds(), ""))
                        .toList(),
                readings.stream()
                        .map(r -> new NamesView.Server(
                                r.server(),
                                word(r.state()),
                                r.detail(),
                                r.differences().stream()
                                        .map(d -> new NamesView.Difference(d.name(), d.wanted(), d.served()))
                                        .toList(),
                                readWallMillis))
                        .toList());
    }

    private static void checkKnown(Arbiter arbiter, String name) throws AdminException {
        if (!arbiter.knows(name)) {
            throw noGroup(name, arbiter.groups());
        }
    }

    static AdminException noGroup(String name, Iterable<String> known) {
        String names = String.join(", ", known);
        return AdminException.notFound(
                "no group '" + name + "' (" + (names.isEmpty() ? "none is known" : "known: " + names) + ")");
    }

    /** When a pause ends by itself, as a part of a sentence; empty where it doesn't. */
    static String until(Pause pause) {
        return pause.untilMillis() == 0
                ? ""
                : " until " + Instant.ofEpochMilli(pause.untilMillis()).truncatedTo(ChronoUnit.SECONDS);
    }

    /**
     * The problem of a pause, without a subject.
     *
     * @param what the start of the message, such as {@code The site}
     * @param scope the arguments of {@code hactl resume}
     */
    static Problem paused(String what, Pause pause, String scope) {
        return Advice.run("To end the pause", "resume " + scope)
                .problem(
                        ProblemCode.FAILOVER_PAUSED,
                        Severity.CRITICAL,
                        Problem.sentence(what + " is paused by " + pause.by() + until(pause) + ": " + pause.reason()));
    }

    static List<Problem> worstFirst(List<Problem> problems) {
        return problems.stream().sorted(Problem.WORST_FIRST).toList();
    }

    static @Nullable PauseView pause(@Nullable Pause pause, String scope) {
        return pause == null
                ? null
                : new PauseView(pause.by(), pause.reason(), pause.wallMillis(), pause.untilMillis(), scope);
    }

    static String word(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT);
    }

    private static List<Problem> mastersProblems(MasterFacts facts) {
        List<Problem> problems = new ArrayList<>();
        int voters = facts.masters().size();
        List<MasterView> unreachable = facts.masters().stream()
                .filter(m -> m.state().equals("unreachable"))
                .toList();
        if (facts.leader().isEmpty()) {
            problems.add(Problem.critical(
                    ProblemCode.NO_LEADER,
                    "There is no leader, so no switch can happen and nothing can be changed.",
                    "Bring " + majority(voters) + " of the " + voters + " masters up and within reach of each other."
                            + " If they are lost for good, see 'Recover from a lost quorum' in masters.md."));
        }
        for (MasterView master : unreachable) {
            int spare = voters - unreachable.size() - majority(voters);
            String message = "The master at " + master.raft() + " is unreachable from " + facts.name() + "."
                    + (spare < 0 ? "" : " " + spare + " more may be lost before switches stop.");
            String start = "Start it, or check its log and the network.";
            Advice advice = facts.leader().isEmpty()
                    ? new Advice(start, "")
                    : Advice.run("To remove it permanently", "master remove " + master.name())
                            .after(start);
            problems.add(advice.problem(ProblemCode.MASTER_UNREACHABLE, Severity.WARNING, message)
                    .about(master.name()));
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
}
