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
import org.haarbiter.admin.AddressChange;
import org.haarbiter.admin.ClassChange;
import org.haarbiter.admin.ExpectedView;
import org.haarbiter.admin.GoalView;
import org.haarbiter.admin.GroupSettings;
import org.haarbiter.admin.GroupState;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.MemberView;
import org.haarbiter.admin.NamesView;
import org.haarbiter.admin.PolicyChange;
import org.haarbiter.admin.ReadinessView;
import org.haarbiter.admin.ScheduledView;
import org.haarbiter.admin.WhyView;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.rules.Advice;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.LogRecovery;
import org.haarbiter.master.core.rules.Readiness;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Expected;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.Orders;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.master.core.state.TrafficClass;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Guard;
import org.haarbiter.words.Position;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Release;
import org.haarbiter.words.ReplicaConnections;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Severity;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/** One group, read off once for one answer. */
final class GroupReading {

    /** A switch that has made no progress for this long counts as an outage. */
    private static final long STUCK_MILLIS = 10_000;

    /**
     * The lag from which a replica is reported, since a candidate opens only once it has applied what it received. Orchestrator uses the
     * same threshold.
     */
    private static final long LAGGING_MILLIS = 10_000;

    private static final String FREE_DISK_SPACE = "Free space on its full disk first.";

    /**
     * The wait before replicas without an agent are reported. With its usual settings a Redis primary still counts a lost replica for
     * half this time.
     */
    private static final long STRANGE_MILLIS = 20_000;

    private static final int MAX_NAMED_REPLICAS = 8;

    private final Arbiter arbiter;
    private final MasterFacts facts;
    private final String name;
    private final View view;
    private final @Nullable Group group;
    private final @Nullable Readiness readiness;
    private final SortedMap<String, Heard> heard;
    private final List<Explanation> explanations;
    private final NamesView names;
    private final List<MemberView> members = new ArrayList<>();

    /** The problems of the group and its members, worst first once the constructor has ended. */
    private final List<Problem> problems = new ArrayList<>();

    private final GroupState state;

    GroupReading(Arbiter arbiter, MasterFacts facts, String name, long nowNanos, long wallMillis) {
        this.arbiter = arbiter;
        this.facts = facts;
        this.name = name;
        this.view = arbiter.view(name, nowNanos, wallMillis);
        this.group = view.group();
        this.readiness = group == null ? null : Readiness.of(view);
        this.heard = view.heard();
        this.explanations = arbiter.why(name, nowNanos, wallMillis);
        this.names = names();
        findGroupProblems();
        TreeSet<String> memberNames = new TreeSet<>(heard.keySet());
        memberNames.addAll(view.said().speechless().keySet());
        if (group != null) {
            memberNames.addAll(group.members().keySet());
        }
        for (String member : memberNames) {
            MemberView read = member(member);
            members.add(read);
            Pause downtime =
                    group == null ? null : group.maintenance().downtimes().get(member);
            if (downtime == null) {
                problems.addAll(read.problems());
            } else {
                String message = "The member is under maintenance by " + downtime.by() + Views.until(downtime) + ": "
                        + downtime.reason();
                problems.add(Advice.run("To end the downtime", "downtime " + name + " " + member + " --end")
                        .problem(ProblemCode.MEMBER_IN_DOWNTIME, Severity.INFO, Problem.sentence(message))
                        .about(member));
                // They are expected, so they neither degrade the group nor raise an alert. A second writer never is.
                for (Problem problem : read.problems()) {
                    problems.add(
                            problem.code() == ProblemCode.SPLIT_BRAIN ? problem : problem.withSeverity(Severity.INFO));
                }
            }
        }
        if (facts.masters().size() == 1) {
            // The agent reaches the only voter, so the masters that it does not reach can never lead.
            problems.replaceAll(problem ->
                    problem.code() == ProblemCode.MASTER_LINK_DOWN ? problem.withSeverity(Severity.INFO) : problem);
        }
        // The state is decided before the remaining problems are added: they concern the next failover of a group that
        // is healthy.
        this.state = state(problems.stream().anyMatch(problem -> problem.severity() != Severity.INFO));
        Pause pause = pause();
        if (pause != null) {
            problems.add(Views.paused("Automatic failover", pause, whatIsPaused()));
        }
        Problem cooldown = group == null ? null : Readiness.cooldown(view);
        if (cooldown != null) {
            problems.add(cooldown);
        }
        if (group != null && readiness != null && readiness.obstacles().isEmpty()) {
            findBlockedWritesAfterFailover(group);
        }
        problems.replaceAll(problem -> problem.subject().isEmpty() ? problem.about(name) : problem);
        problems.sort(Problem.WORST_FIRST);
    }

    /** The scope of the pause, as the command that ends the pause names it. */
    private String whatIsPaused() {
        return group == null ? "--fleet" : view.pauseScope();
    }

    GroupSummary summary() {
        String primary = group == null ? "" : group.primary();
        long lag = -1;
        for (MemberView member : members) {
            if (member.role().equals("replica")) {
                lag = Math.max(lag, member.replication().lagMillis());
            }
        }
        return new GroupSummary(
                name,
                engine(),
                state.word(),
                new GroupSummary.Writer(
                        primary,
                        group == null ? "" : group.primaryMember().address().toString(),
                        group == null ? "" : group.primaryMember().site()),
                group == null ? 0 : group.epoch(),
                new GroupSummary.Health(
                        members.size() + view.awaited().size(),
                        (int) members.stream().filter(MemberView::healthy).count(),
                        lag,
                        silentSites(),
                        members.stream()
                                .filter(member -> !member.healthy())
                                .map(member -> member.place().site())
                                .toList()),
                names.state(),
                texts(view.awaited()),
                addressChanges(),
                problems,
                scheduled(),
                group == null
                        ? new GroupSummary.Terms(0, "", "", pause() != null)
                        : new GroupSummary.Terms(
                                group.policy().priority(),
                                Views.word(group.durability()),
                                Views.word(group.policy().drills()),
                                pause() != null),
                facts.proofs().apply(name));
    }

    /**
     * The line of a group that was well, and has had no news since, with the present lag and proof.
     *
     * @return null if the group must be read anew, since it may no longer be well
     */
    static @Nullable GroupSummary again(GroupSummary well, Arbiter arbiter, MasterFacts facts) {
        Group group = arbiter.state().group(well.name());
        if (group == null
                || !facts.groupProblems().apply(well.name()).isEmpty()
                || !names(group, facts).state().equals(well.names())) {
            return null;
        }
        long lag = -1;
        for (Heard last : arbiter.heardOf(well.name()).values()) {
            if (!last.sighting().member().equals(group.primary())) {
                lag = Math.max(lag, last.sighting().lagMillis());
            }
        }
        return lag >= LAGGING_MILLIS ? null : well.with(lag, facts.proofs().apply(well.name()));
    }

    private List<AddressChange> addressChanges() {
        List<AddressChange> changes = new ArrayList<>();
        if (group != null) {
            view.unconfirmedAddresses().forEach((member, address) -> {
                Member logged = view.adopted().member(member);
                changes.add(new AddressChange(
                        member, logged.site(), logged.address().toString(), address.toString()));
            });
        }
        return changes;
    }

    private List<String> silentSites() {
        TreeMap<String, Boolean> silent = new TreeMap<>();
        members.forEach(
                member -> silent.merge(member.place().site(), member.state().equals("silent"), Boolean::logicalAnd));
        silent.values().removeIf(all -> !all);
        return List.copyOf(silent.keySet());
    }

    GroupView view() {
        return new GroupView(
                name,
                engine(),
                state.word(),
                new GroupView.Stage(
                        group == null ? 0 : group.epoch(),
                        group == null ? "none" : phaseWord(group.phase()),
                        phaseDetail(),
                        group == null
                                ? 0
                                : millis(view.nowNanos() - view.remembered().phaseSinceNanos())),
                group == null ? "" : group.primary(),
                new GroupView.Promise(
                        group == null ? "" : group.policy().words(group.positionKind()),
                        group == null ? "" : Views.word(group.positionKind()),
                        unit(),
                        group == null ? "" : group.positionKind().acknowledgement(group.acknowledgers()),
                        group == null ? 0 : group.acknowledgers(),
                        group == null ? 0 : group.acknowledgersWanted(),
                        group == null ? List.of() : List.copyOf(group.peers()),
                        group == null ? "" : agentLost(group)),
                new GroupView.Orders(
                        view.around().keptBy(),
                        expected(),
                        Views.pause(pause(), whatIsPaused()),
                        group == null ? null : settings(group),
                        scheduled()),
                members,
                names,
                problems,
                readiness == null ? null : view(readiness));
    }

    private static ReadinessView view(Readiness readiness) {
        String missing = readiness.missing();
        return new ReadinessView(readiness.candidates(), readiness.spare(), missing == null ? "" : missing);
    }

    private @Nullable ScheduledView scheduled() {
        Orders.Scheduled order =
                group == null ? null : group.maintenance().orders().switchover();
        return order == null
                ? null
                : new ScheduledView(
                        order.to() == null ? "" : order.to(), order.atWallMillis(), order.by(), order.reason());
    }

    private static GroupSettings settings(Group group) {
        Policy policy = group.policy();
        List<ClassChange> classes = new ArrayList<>();
        group.names().classes().forEach((name, rule) -> {
            if (!rule.equals(TrafficClass.REMOVED)) {
                classes.add(new ClassChange(
                        name, Views.word(rule.follows()), List.copyOf(rule.pins()), Views.word(rule.fallBack())));
            }
        });
        return new GroupSettings(
                new PolicyChange(
                        Views.word(policy.durability()),
                        policy.maxLagMillis(),
                        policy.maxLagTransactions(),
                        Views.word(policy.onNoAcknowledger()),
                        (long) policy.priority(),
                        Views.word(policy.drills())),
                classes);
    }

    WhyView why() {
        List<WhyView.RuleView> rules = new ArrayList<>();
        for (Explanation e : explanations) {
            rules.add(new WhyView.RuleView(e.rule().name(), e.rule().sentence(), e.outcome(), e.sentence()));
        }
        return new WhyView(name, state.word(), summarySentence(), protections(), figures(), problems, null, rules);
    }

    /** Each member's progress in applying the stream, and its counters. Only for groups whose members are fed by a stream. */
    private List<String> figures() {
        List<String> sentences = new ArrayList<>();
        heard.forEach((member, last) -> {
            Sighting s = last.sighting();
            if (!s.positionKind().streamed()) {
                return;
            }
            long left = last.received().minus(last.applied()).transactions();
            sentences.add(member + " has applied " + (s.applied().isEmpty() ? "nothing of the stream" : s.applied())
                    + (left > 0 ? ", and lacks " + left + " messages of what its consumer has seen in the stream" : "")
                    + (s.lagMillis() > 0 ? ", the oldest for " + s.lagMillis() + " ms" : "")
                    + (s.sourceHeardMillis() < 0
                            ? "; its consumer hasn't asked for the stream's end yet"
                            : "; its consumer asked for the stream's end "
                                    + (s.sourceHeardMillis() + millis(view.nowNanos() - last.arrivedNanos()))
                                    + " ms ago"));
            ClusterNode node = s.node();
            if (node != null) {
                node.figures().forEach(figure -> sentences.add(member + ", " + figure));
            }
        });
        return sentences;
    }

    private String engine() {
        if (group != null) {
            return group.engine();
        }
        Expected expected = view.around().expected();
        return sightings().map(Sighting::engine).findFirst().orElse(expected == null ? "" : expected.engine());
    }

    private Stream<Sighting> sightings() {
        return Stream.concat(heard.values().stream().map(Heard::sighting), view.said().speechless().values().stream());
    }

    private String unit() {
        if (group != null) {
            return group.positionKind().unit();
        }
        return sightings().map(s -> s.positionKind().unit()).findFirst().orElse("");
    }

    private @Nullable ExpectedView expected() {
        Expected expected = view.around().expected();
        return expected == null
                ? null
                : new ExpectedView(
                        expected.engine(),
                        expected.policy().words(expected.positionKind()),
                        texts(expected.members()),
                        texts(view.awaited()),
                        expected.by(),
                        expected.reason(),
                        expected.wallMillis());
    }

    private static List<String> texts(SortedSet<Endpoint> addresses) {
        return addresses.stream().map(Endpoint::toString).toList();
    }

    private @Nullable Pause pause() {
        return group == null ? view.around().fleetPause() : view.pause();
    }

    // The whole group

    private GroupState state(boolean degraded) {
        if (group == null) {
            return GroupState.NOT_ADOPTED;
        }
        if (LogRecovery.outdated(view)) {
            boolean writable = heard.keySet().stream()
                    .anyMatch(member -> fresh(member)
                            && Objects.requireNonNull(heard.get(member))
                                    .sighting()
                                    .writable());
            return writable ? GroupState.DEGRADED : GroupState.DOWN;
        }
        boolean open = primaryIsOpen() || stillHeardByReplica();
        if (!(group.phase() instanceof Phase.Steady)) {
            boolean stuck = millis(view.nowNanos() - view.remembered().phaseSinceNanos()) >= STUCK_MILLIS;
            return stuck && !open ? GroupState.DOWN : GroupState.SWITCHING;
        }
        if (!open || commitsWait()) {
            return GroupState.DOWN;
        }
        if (degraded) {
            return GroupState.DEGRADED;
        }
        return pause() != null ? GroupState.PAUSED : GroupState.OK;
    }

    /** True if the primary is open, but no write is acknowledged. */
    private boolean commitsWait() {
        if (group == null || group.acknowledgers() == 0 || !fresh(group.primary())) {
            return false;
        }
        Heard primary = heard.get(group.primary());
        return primary != null
                && primary.sighting().waitingMillis() >= view.limits().silenceMillis();
    }

    private void findGroupProblems() {
        problems.addAll(facts.groupProblems().apply(name));
        Explanation ending = ending();
        Explanation blocking = ending != null && ending.outcome().equals("holds") ? ending : null;
        if (group == null) {
            if (blocking != null) {
                problems.add(blocked(ProblemCode.GROUP_NOT_ADOPTED, "Automatic failover is off: ", blocking));
            }
            return;
        }
        if (LogRecovery.outdated(view)) {
            problems.add(
                    blocking == null
                            ? Problem.critical(
                                    ProblemCode.LOG_BEHIND_AGENTS,
                                    "The masters have an older state than the agents, and are catching up.",
                                    "")
                            : blocked(ProblemCode.LOG_BEHIND_AGENTS, "Automatic failover is off: ", blocking));
            return;
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            Explanation awaited = awaited();
            String message = "The switch to epoch " + group.epoch() + " has been under way for "
                    + seconds(view.nowNanos() - view.remembered().phaseSinceNanos())
                    + (awaited == null || awaited.reason().isEmpty() ? "" : ": " + awaited.reason());
            Advice advice = awaited == null ? Advice.NONE : awaited.advice();
            problems.add(advice.problem(
                    ProblemCode.SWITCH_IN_PROGRESS,
                    primaryIsOpen() ? Severity.WARNING : Severity.CRITICAL,
                    Problem.sentence(message)));
            return;
        }
        if (blocking != null && blocking.rule() != Rule.PAUSED) {
            problems.add(blocked(ProblemCode.FAILOVER_BLOCKED, "Automatic failover is blocked: ", blocking));
        }
        if (!primaryIsOpen() && pause() != null) {
            problems.add(Advice.run("To end the pause", "resume " + whatIsPaused())
                    .after("Promote a replica with 'hactl promote " + name + " MEMBER --reason ...'.")
                    .problem(
                            ProblemCode.FAILOVER_BLOCKED,
                            Severity.CRITICAL,
                            group.primary()
                                    + " is not known to be writable, and the pause blocks automatic failover."));
        }
        if (names.state().equals("pending")) {
            problems.add(
                    Problem.warning(
                            ProblemCode.DNS_PENDING,
                            Problem.sentence("Not every DNS server serves the records of epoch " + group.epoch()
                                    + " yet" + (names.detail().isEmpty() ? "" : ": " + names.detail())),
                            "If this persists, find the server with 'hactl dns " + name
                                    + "' and fix it. If the masters were restored or replaced, run 'hactl dns repair --reason ...'."));
        }
        findMissingProtection(group);
        findFailoverObstacles(group);
    }

    /** The problem of a rule that blocks; its message is {@code start} followed by the rule's reason. */
    private static Problem blocked(ProblemCode code, String start, Explanation blocking) {
        return blocking.advice().problem(code, Severity.CRITICAL, Problem.sentence(start + blocking.reason()));
    }

    private void findMissingProtection(Group adopted) {
        String primary = adopted.primary();
        Heard open = heard.get(primary);
        Problem waits = open == null || !primaryIsOpen() ? null : whatWaits(adopted, open.sighting());
        if (waits != null) {
            problems.add(waits);
        } else if (adopted.durability() == Durability.LOSSLESS
                // A group without any is an obstacle of the readiness.
                && adopted.acknowledgers() > 0
                && adopted.acknowledgers() < adopted.acknowledgersWanted()) {
            problems.add(Problem.warning(
                    ProblemCode.TOO_FEW_REQUIRED_ACKS,
                    "Commits of " + primary + " wait for " + adopted.acknowledgers() + " acknowledgement(s) instead of "
                            + adopted.acknowledgersWanted() + ".",
                    "Check semi-sync replication on the replicas."));
        }
        if (open != null && adopted.positionKind().refusesWithoutReplicas()) {
            findUnmanagedReplicas(adopted, open);
        }
    }

    /** Adds all obstacles of the readiness. Without a candidate it also adds the blockers that a replica's own problems omit. */
    private void findFailoverObstacles(Group adopted) {
        if (readiness == null) {
            return;
        }
        problems.addAll(readiness.obstacles());
        if (!readiness.candidates().isEmpty()) {
            return;
        }
        for (Member replica : reachableFollowers()) {
            if (!Suitability.allowedBySettings(view, replica)) {
                problems.add(Problem.warning(
                                ProblemCode.PROMOTION_DISABLED,
                                "The settings of the member forbid its promotion.",
                                "Set 'electable' in its agent's settings, or a replica-priority above 0 on Redis.")
                        .about(replica.name()));
            }
            Heard last = heard.get(replica.name());
            String beyond = last == null || adopted.durability() != Durability.BOUNDED ? null : view.beyondBound(last);
            if (beyond != null) {
                problems.add(Problem.warning(
                                ProblemCode.REPLICATION_LAG_HIGH,
                                "The replica is not within the group's lag limits: " + beyond + ".",
                                "Let the replica catch up, or raise the limits with 'hactl group set'.")
                        .about(replica.name()));
            }
        }
    }

    /** Reports a failover that would succeed but leave the new primary without a sync replica, unless the operator has chosen a policy. */
    private void findBlockedWritesAfterFailover(Group adopted) {
        List<Member> replicas = reachableFollowers();
        if (!adopted.losslessByAcknowledgements()
                || adopted.policy().onNoAcknowledger() != OnNoAcknowledger.WAIT
                || replicas.size() != 1
                || !(adopted.phase() instanceof Phase.Steady)
                || !primaryIsOpen()) {
            return;
        }
        // A downtime is expected to reduce redundancy, and must not raise an alert.
        boolean expected = adopted.maintenance().downtimes().keySet().stream()
                .anyMatch(member -> !member.equals(replicas.get(0).name()));
        problems.add(Advice.run(
                        "To continue without a replica after "
                                + view.limits().waits().noAcknowledgerMillis() + " ms",
                        "group set " + name + " --on-no-acknowledger degrade")
                .after("Add or restore a member, or accept the wait with '--on-no-acknowledger block'.")
                .problem(
                        ProblemCode.NO_SYNC_REPLICA_AFTER_FAILOVER,
                        expected ? Severity.INFO : Severity.WARNING,
                        "After a failover to " + replicas.get(0).name()
                                + ", no replica would be left to acknowledge its commits, so writes would wait until"
                                + " another member is back."));
    }

    /** Reports the replicas of a Redis primary that have had no agent for a while. */
    private void findUnmanagedReplicas(Group adopted, Heard open) {
        long sinceNanos =
                Math.max(open.since().attachedNanos(), view.remembered().phaseSinceNanos());
        if (millis(view.nowNanos() - sinceNanos) < STRANGE_MILLIS) {
            return;
        }
        ReplicaConnections replicas = open.sighting().acknowledgements().replicas();
        List<String> addresses = new ArrayList<>();
        replicas.connections().forEach(connection -> addresses.add(connection.address()));
        int unmanaged = replicas.known() ? addresses.size() : open.sighting().acknowledgers();
        TreeMap<String, Endpoint> members = new TreeMap<>();
        adopted.followers().forEach(replica -> members.put(replica.name(), replica.address()));
        // One that takes a copy, or is about to join.
        heard.forEach((member, last) -> {
            if (adopted.primaryMember().address().equals(last.sighting().source())) {
                members.put(member, last.sighting().address());
            }
        });
        for (Map.Entry<String, Endpoint> member : members.entrySet()) {
            Heard last = heard.get(member.getKey());
            boolean disconnected = last != null
                    && fresh(member.getKey())
                    && !last.sighting().receiving()
                    && millis(view.nowNanos() - last.since().stateNanos()) >= STRANGE_MILLIS;
            // The primary may know a member by another address, so only a disconnected member explains no connection.
            if (addresses.remove(member.getValue().toString()) || !disconnected) {
                unmanaged--;
            }
        }
        if (unmanaged > 0) {
            String named = (unmanaged < addresses.size() ? "among " : "")
                    + addresses.stream().limit(MAX_NAMED_REPLICAS).collect(Collectors.joining(", "));
            problems.add(Problem.warning(
                    ProblemCode.UNMANAGED_REPLICAS,
                    unmanaged + " replica(s) of " + adopted.primary() + " are not members of the group"
                            + (addresses.isEmpty() ? "" : " (" + named + ")")
                            + ". min-replicas-to-write and WAIT count them, but they cannot take over.",
                    "Find them with INFO replication on " + adopted.primary()
                            + ". Start ha-agent beside each, or run there: REPLICAOF NO ONE"));
        }
    }

    private @Nullable Problem whatWaits(Group adopted, Sighting s) {
        boolean tooFew = s.acknowledgers() < adopted.acknowledgers();
        if (adopted.acknowledgers() == 0 || !(tooFew || commitsWait())) {
            return null;
        }
        Advice advice = pause() != null
                ? Advice.run(
                        "No member rejoins and no policy applies during a pause. To end it", "resume " + whatIsPaused())
                : Advice.run("To allow writes without one", "group set " + name + " --on-no-acknowledger degrade");
        return advice.after("Bring a replica up.")
                .problem(
                        ProblemCode.WRITES_WAITING_FOR_ACKS,
                        Severity.CRITICAL,
                        "Writes of " + s.member() + " are blocked: " + adopted.acknowledgers()
                                + " replica(s) must acknowledge each, " + Math.max(0, s.acknowledgers())
                                + " are attached"
                                + (s.waitingMillis() > 0
                                        ? ", and one write has waited " + s.waitingMillis() + " ms."
                                        : "."));
    }

    /** The rule that acts or holds; null where all pass. */
    private @Nullable Explanation ending() {
        for (Explanation e : explanations) {
            if (e.outcome().equals("acts") || e.outcome().equals("holds")) {
                return e;
            }
        }
        return null;
    }

    private String summarySentence() {
        Explanation ending = ending();
        if (ending != null) {
            return ending.outcome().equals("acts")
                    ? "rule " + ending.rule().name() + " acts now: " + ending.sentence()
                    : "rule " + ending.rule().name() + " holds everything after it back: " + ending.sentence();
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
        Explanation awaited = awaited();
        return awaited == null ? "" : awaited.sentence();
    }

    /** The verdict that says what the current switch waits for; null if there is no switch. */
    private @Nullable Explanation awaited() {
        if (group == null || group.phase() instanceof Phase.Steady) {
            return null;
        }
        Explanation ending = ending();
        if (ending != null && ending.rule() != Rule.ABANDON) {
            return ending;
        }
        Rule asked = group.phase() instanceof Phase.Draining
                ? Rule.CHOOSE_DRAINED
                : group.phase() instanceof Phase.Drilling ? Rule.DRILL : Rule.COMPLETE;
        return explanations.stream().filter(e -> e.rule() == asked).findFirst().orElse(null);
    }

    /** Describes the guarantees of a server that acknowledges writes without waiting for replicas. */
    private static String asynchronous(Group adopted) {
        String primary = adopted.primary();
        return (adopted.acknowledgers() > 0
                        ? primary + " refuses writes while fewer than " + adopted.acknowledgers()
                                + " replica(s) have been heard within its min-replicas-max-lag; "
                        : primary + " takes writes also while no replica is attached; ")
                + "what it acknowledges is its own until a replica has it: a client that can't lose it says WAIT 1 after the"
                + " write, and takes a shorter answer for unknown";
    }

    private List<String> protections() {
        List<String> sentences = new ArrayList<>();
        if (group == null) {
            sentences.add("none: the arbiter does nothing about a group that isn't adopted");
            return sentences;
        }
        int followers = group.followers().size();
        String primary = group.primary();
        if (group.durability() == Durability.LOSSLESS && group.acknowledgers() > 0) {
            sentences.add("lossless: every commit of " + primary + " waits for " + group.acknowledgers() + " of "
                    + followers
                    + " followers; after a failure " + group.sealsNeeded()
                    + " of them must be reached for the proof that nothing is"
                    + " lost");
        } else if (group.durability() == Durability.LOSSLESS
                && group.positionKind().streamed()) {
            sentences.add(
                    "lossless: nobody is promoted who hasn't applied the stream to the end that it had once " + primary
                            + " took no writes any more; what is acknowledged and not in the stream isn't covered"
                            + behindStream());
        } else if (group.durability() == Durability.LOSSLESS) {
            sentences.add("not lossless yet: commits of " + primary
                    + " aren't known to wait for acknowledgements; until then a person must decide on every failover");
        } else if (group.durability() == Durability.BOUNDED) {
            sentences.add(group.policy().words(group.positionKind())
                    + ": nobody is promoted by itself who may lack more than that of what " + primary
                    + " wrote up to the moment at which it stopped, or may have" + behind());
        } else {
            sentences.add(
                    "available: after a failover the newest writes may be missing; the switch log says how many are"
                            + " known to be");
        }
        if (group.positionKind().refusesWithoutReplicas()) {
            sentences.add(asynchronous(group));
        }
        String missing = readiness == null ? "" : readiness.missing();
        sentences.add(
                readiness != null && missing == null && pause() == null
                        ? "a failure of " + primary + " is followed by an automatic switch to one of "
                                + String.join(", ", readiness.candidates()) + "; " + readiness.spare()
                                + " replica(s) may be lost before that no longer holds"
                        : "a failure of " + primary + " is NOT followed by an automatic switch now"
                                + (missing == null ? "" : ": " + missing));
        Heard last = heard.get(primary);
        if (last != null && fresh(primary) && last.sighting().acknowledgersRequired() > 0) {
            int spare = last.sighting().acknowledgers() - last.sighting().acknowledgersRequired();
            sentences.add(
                    spare >= 0
                            ? last.sighting().acknowledgers() + " replica(s) acknowledge and "
                                    + last.sighting().acknowledgersRequired() + " must: " + spare
                                    + " may be lost before writes wait"
                            : "writes wait: " + last.sighting().acknowledgersRequired()
                                    + " replica(s) must acknowledge, "
                                    + Math.max(0, last.sighting().acknowledgers()) + " do");
        }
        long lease = leaseEndsMillis(primary);
        if (lease > 0) {
            sentences.add("permission: " + primary + " may write for at most " + lease
                    + " ms more unless it is renewed; a silent primary is replaced after that");
        }
        sentences.add("agent lost: " + agentLost(group));
        sentences.add(withoutMasters(group));
        sentences.add(
                switch (names.state()) {
                    case "served" -> "DNS: every authoritative server shows epoch " + group.epoch();
                    case "pending" ->
                        "DNS: clients that use the names may still go to an older primary, which is fenced";
                    default -> "DNS: the arbiter keeps no names for this group";
                });
        return sentences;
    }

    /** How far each member that can be reached has applied the stream. */
    private String behindStream() {
        StringBuilder far = new StringBuilder();
        for (Member follower : reachableFollowers()) {
            Heard last = heard.get(follower.name());
            if (last == null) {
                continue;
            }
            long left = last.received().beyond(last.applied());
            long ago = last.sighting().sourceHeardMillis();
            far.append("; ").append(follower.name()).append(" has ");
            far.append(left == 0 ? "applied all that it knows of" : left + " messages to apply");
            far.append(ago < 0 ? ", and hasn't heard of the stream" : ", as of " + ago + " ms ago");
        }
        return far.toString();
    }

    /** Describes the followers whose lag is too large now. */
    private String behind() {
        StringBuilder far = new StringBuilder();
        for (Member follower : reachableFollowers()) {
            Heard last = heard.get(follower.name());
            String beyond = last == null ? null : view.beyondBound(last);
            if (beyond != null) {
                far.append("; now ").append(beyond);
            }
        }
        return far.toString();
    }

    /**
     * Describes the group's protection if the primary's agent ends or stalls while its server runs on. No lease protects then, since the
     * agent is what enforces the lease.
     */
    private String agentLost(Group adopted) {
        String primary = adopted.primary();
        Heard last = heard.get(primary);
        Guard guard = last == null || !fresh(primary) ? null : last.sighting().guard();
        String manager =
                guard == null ? "whether a service manager would fence " + primary + " isn't known now" : guard(guard);
        String others = lessGuarded(adopted, guard);
        if (adopted.durability() == Durability.LOSSLESS && adopted.acknowledgers() > 0) {
            return "lossless: " + primary
                    + " can't acknowledge a write any more once its replicas are sealed, and nobody is"
                    + " promoted before; " + manager + others;
        }
        boolean guarded = guard != null && guard.kind().compareTo(Guard.Kind.IN_TIME) >= 0;
        if (adopted.positionKind().streamed()) {
            return (guarded
                            ? "guarded: "
                            : "not guarded in time: without the agent beside its elected node " + primary
                                    + " may go on taking writes; there is no automatic switch while agents of its other nodes are"
                                    + " heard, and where none is two clusters may take writes; ")
                    + manager
                    + others;
        }
        return guarded
                ? "not lossless, and guarded: " + manager + others
                : "not lossless, and not guarded in time: " + primary
                        + " may go on taking writes without its agent; there is"
                        + " no automatic switch while a replica hears it, and where none does two servers may take writes; "
                        + manager + " (docs/getting-started.md has the units)" + others;
    }

    /** Names the electable followers whose guard is weaker than the given guard; empty if there are none. */
    private String lessGuarded(Group adopted, @Nullable Guard guard) {
        List<String> less = new ArrayList<>();
        for (Member follower : adopted.followers()) {
            Heard last = heard.get(follower.name());
            if (guard != null
                    && last != null
                    && Suitability.electable(view, follower)
                    && fresh(follower.name())
                    && last.sighting().guard().kind().compareTo(guard.kind()) < 0) {
                less.add(follower.name());
            }
        }
        return less.isEmpty() ? "" : "; less so of " + String.join(", ", less) + ", which may be promoted";
    }

    private static String guard(Guard guard) {
        String within = "the service manager fences it within " + guard.withinMillis()
                + " ms of its agent's last sign of life, ";
        return switch (guard.kind()) {
            case NONE -> "no service manager fences it (WatchdogSec, ExecStopPost)";
            case WATCHDOG ->
                "the service manager ends an agent that stands still, but nothing fences the server (ExecStopPost)";
            case STOP_HOOK ->
                "the service manager fences it when its agent ends, but notices none that stands still (WatchdogSec)";
            case LATE -> within + "which may be after its permission has ended (WatchdogSec)";
            case IN_TIME -> within + "before its permission ends";
            case ALWAYS -> within + "before its permission ends, even where it had no answer for a while before";
        };
    }

    private String withoutMasters(Group adopted) {
        String primary = adopted.primary();
        if (view.limits().whenArbiterLost() == WhenArbiterLost.FENCE) {
            return "without masters: " + primary + " is fenced when its permission ends (when-arbiter-lost: fence)";
        }
        if (adopted.peers().isEmpty()) {
            return "without masters: " + primary
                    + " would be fenced when its permission ends, since its agent isn't known to"
                    + " have a list of electable replicas whose agents could let it go on";
        }
        List<String> silent =
                adopted.peers().stream().filter(peer -> !fresh(peer)).toList();
        return "without masters: " + primary + " goes on while the agents of all of "
                + String.join(", ", adopted.peers())
                + " permit it"
                + (silent.isEmpty()
                        ? ""
                        : "; nothing is heard of " + String.join(", ", silent) + " now, so it would be fenced");
    }

    private List<Member> reachableFollowers() {
        return group == null
                ? List.of()
                : group.followers().stream()
                        .filter(m -> is(ServerState.RUNNING, m.name()))
                        .toList();
    }

    private boolean primaryIsOpen() {
        if (group == null) {
            return false;
        }
        Heard last = heard.get(group.primary());
        return last != null
                && is(ServerState.RUNNING, group.primary())
                && last.sighting().writable()
                && last.sighting().openEpoch() == group.epoch();
    }

    /** True if the primary's agent is gone but its server is well, as far as its replicas can tell. */
    private boolean stillHeardByReplica() {
        if (group == null || (fresh(group.primary()) && !is(ServerState.UNKNOWN, group.primary()))) {
            return false;
        }
        return reachableFollowers().stream().anyMatch(m -> {
            Heard last = heard.get(m.name());
            return last != null
                    && last.sighting().receiving()
                    && last.sighting().sourceHeardMillis() >= 0
                    && last.sighting().sourceHeardMillis() < view.limits().silenceMillis();
        });
    }

    /** Describes a member's silence. In a cluster, other nodes may still be heard while the node that spoke for it is silent. */
    private Problem unheardFor(String member, String duration) {
        List<String> nodes = arbiter.nodesOf(name, member, view.nowNanos());
        return nodes.isEmpty()
                ? agentUnreachable("for " + duration)
                : Problem.warning(
                        ProblemCode.NO_ELECTED_NODE,
                        Problem.sentence("No elected node has reported for " + duration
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
    private static Problem notRunning(Problem problem, String role) {
        return role.equals("primary") ? problem.withSeverity(Severity.CRITICAL) : problem;
    }

    /** The problems with the member as their subject, worst first. */
    private static List<Problem> ofMember(String member, List<Problem> found) {
        return Views.worstFirst(
                found.stream().map(problem -> problem.about(member)).toList());
    }

    private static List<NamesView.Name> withRules(Group adopted, List<NamesView.Name> wanted) {
        return wanted.stream()
                .map(name -> {
                    TrafficClass trafficClass = adopted.names().classes().get(name.name());
                    return new NamesView.Name(
                            name.name(),
                            name.addresses(),
                            name.ttlSeconds(),
                            trafficClass == null ? "" : trafficClass.words());
                })
                .toList();
    }

    private NamesView names() {
        return group == null ? NamesView.none() : names(group, facts);
    }

    /** The state of a group's DNS names. */
    static NamesView names(Group group, MasterFacts facts) {
        NamesView known = facts.zone().names().apply(group.name());
        boolean published = group.names().publishedEpoch() >= group.epoch();
        if (known != null) {
            boolean served = known.state().equals("served") && known.epoch() == group.epoch();
            return new NamesView(
                    served ? "served" : "pending",
                    known.epoch(),
                    group.names().publishedEpoch(),
                    known.detail(),
                    withRules(group, known.wanted()),
                    known.servers());
        }
        // Only a leader publishes; what it once published, the log tells every master.
        return group.names().publishedEpoch() == 0
                ? NamesView.none()
                : new NamesView(
                        published ? "served" : "pending",
                        group.epoch(),
                        group.names().publishedEpoch(),
                        "",
                        List.of(),
                        List.of());
    }

    // One member

    private MemberView member(String member) {
        Member logged = group == null ? null : group.members().get(member);
        Heard last = heard.get(member);
        String role = role(member, logged);
        if (last == null) {
            return unheard(member, logged, role);
        }
        Sighting s = last.sighting();
        boolean fresh = fresh(member);
        List<Problem> found = new ArrayList<>();
        Sighting speechless = view.said().speechless().get(member);
        if (!fresh && speechless != null) {
            found.add(notRunning(unreached(speechless), role));
        } else if (!fresh) {
            found.add(notRunning(unheardFor(member, seconds(view.nowNanos() - last.arrivedNanos())), role));
        } else {
            Problem stateProblem = stateProblem(s, role);
            if (stateProblem != null) {
                found.add(notRunning(stateProblem, role));
            } else if (!LogRecovery.outdated(view)) {
                // The roles in an outdated log would lead to harmful advice, such as to rebuild the newest primary.
                findRoleProblems(role, last, found);
            }
            if (logged != null && last.addressDiffers(logged)) {
                found.add(addressChanged(logged, last, role));
            }
            found.addAll(s.problems());
            s.fitness()
                    .obstacles()
                    .forEach(obstacle -> found.add(role.equals("primary") ? obstacle : blocker(obstacle)));
            s.fitness()
                    .unreached()
                    .forEach((other, why) -> found.add(Problem.warning(
                            ProblemCode.REPLICATION_SOURCE_UNREACHABLE,
                            Problem.sentence("This member could not replicate from " + other + ": " + why.reason()),
                            why.refused()
                                    ? "Fix the replication account on " + other + "."
                                    : "Check the server of " + other + " and the network path to it.")));
        }
        Goal goal = arbiter.goal(name, member);
        return new MemberView(
                member,
                new MemberView.Place(
                        logged == null ? s.site() : logged.site(),
                        (logged == null ? s.address() : logged.address()).toString(),
                        s.version()),
                role,
                fresh ? Views.word(s.state()) : speechless != null ? Views.word(speechless.state()) : "silent",
                healthy(role, last),
                s.detail(),
                new MemberView.Writes(
                        s.writable(),
                        s.sealedEpoch(),
                        s.fencedEpoch(),
                        s.openEpoch(),
                        leaseEndsMillis(member),
                        s.acknowledgers(),
                        s.acknowledgersRequired()),
                new MemberView.Replication(
                        s.source() == null ? "" : s.source().toString(),
                        s.receiving(),
                        s.applying(),
                        s.received(),
                        s.applied(),
                        transactionsBehind(last),
                        Math.max(
                                0,
                                last.received().transactions() - last.applied().transactions()),
                        // The lag that a server had before it stopped answering says nothing of now.
                        fresh && (s.state() == ServerState.RUNNING || s.state() == ServerState.REFUSING)
                                ? s.lagMillis()
                                : -1),
                new MemberView.Agent(
                        millis(view.nowNanos() - last.arrivedNanos()),
                        logged == null ? s.electable() : Suitability.electable(view, logged),
                        guard(s.guard()),
                        goal == null
                                ? null
                                : new GoalView(
                                        Views.word(goal.role()),
                                        goal.epoch(),
                                        goal.source() == null
                                                ? ""
                                                : goal.source().toString(),
                                        goal.upTo(),
                                        goal.reason())),
                ofMember(member, found));
    }

    private Problem addressChanged(Member logged, Heard last, String role) {
        Severity severity = Severity.WARNING;
        String impact = "The member gets no readers and cannot be promoted.";
        if (!last.movedFrom(logged)) {
            impact = "No node of the cluster has the recorded address, which hooks and other clusters' agents use.";
        } else if (role.equals("primary")) {
            severity = Severity.CRITICAL;
            impact = "Replicas and DNS records still use the recorded address.";
        }
        return Advice.confirmAddress(view, logged.name())
                .problem(
                        ProblemCode.MEMBER_ADDRESS_CHANGED,
                        severity,
                        "The agent reports the address " + last.sighting().address() + ", but " + logged.address()
                                + " is recorded. " + impact);
    }

    /** A replica's promotion blocker, with a message that says that it is one. */
    private static Problem blocker(Problem obstacle) {
        return new Problem(
                obstacle.code(),
                obstacle.severity(),
                obstacle.subject(),
                obstacle.message() + " This blocks automatic promotion.",
                obstacle.remedy(),
                obstacle.command());
    }

    /** Describes a server that its agent hasn't reached. The agent runs, so nobody needs to look for it. */
    private static Problem unreached(Sighting speechless) {
        if (speechless.state() == ServerState.REFUSING) {
            return Problem.warning(
                    ProblemCode.SERVER_REJECTS_CLIENTS,
                    Problem.sentence(
                            "The server has rejected its agent since the agent started: " + speechless.detail()),
                    "Remove the cause. The agent connects automatically.");
        }
        return Problem.warning(
                ProblemCode.AGENT_NOT_CONNECTED,
                Problem.sentence("The agent has not connected to its server since it started: " + speechless.detail()),
                "Start the server, or correct the address and account in the agent's settings.");
    }

    private MemberView unheard(String member, @Nullable Member logged, String role) {
        Sighting speechless = view.said().speechless().get(member);
        // A master that has only just started hasn't had time to hear of anybody.
        boolean early = view.nowNanos() - view.leadership().listeningSinceNanos() < silenceNanos();
        List<Problem> found = speechless != null
                ? List.of(notRunning(unreached(speechless), role))
                : early ? List.of() : List.of(notRunning(agentUnreachable("since " + facts.name() + " started"), role));
        return new MemberView(
                member,
                new MemberView.Place(
                        logged != null ? logged.site() : speechless != null ? speechless.site() : "",
                        logged != null
                                ? logged.address().toString()
                                : speechless != null ? speechless.address().toString() : "",
                        ""),
                role,
                speechless != null ? Views.word(speechless.state()) : "silent",
                false,
                "",
                new MemberView.Writes(false, 0, 0, 0, leaseEndsMillis(member), -1, 0),
                new MemberView.Replication("", false, false, "", "", -1, -1, -1),
                new MemberView.Agent(-1, logged != null && logged.electable(), "", null),
                ofMember(member, found));
    }

    private String role(String member, @Nullable Member logged) {
        if (group == null || logged == null) {
            return "none";
        }
        if (member.equals(group.primary())) {
            return "primary";
        }
        if (group.outOfService(member)) {
            return "fenced";
        }
        if (logged.standing() == Standing.FOLLOWING) {
            return "replica";
        }
        return logged.donor() == null ? "away" : "rebuilt";
    }

    private boolean healthy(String role, Heard last) {
        Sighting s = last.sighting();
        if (!is(ServerState.RUNNING, s.member())) {
            return false;
        }
        return switch (role) {
            case "primary" -> group != null && s.writable() && s.openEpoch() == group.epoch();
            case "replica" -> s.receiving() && s.applying() && !s.writable();
            case "none" -> group == null;
            default -> false;
        };
    }

    private static @Nullable Problem stateProblem(Sighting s, String role) {
        String detail = Problem.sentence(s.detail().isEmpty() ? "" : ": " + s.detail());
        return switch (s.state()) {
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
    private String olderReleases(Sighting of) {
        return view.heard().values().stream()
                .map(Heard::sighting)
                // One that starts hasn't said its release yet.
                .filter(other -> !other.version().isEmpty() && !other.version().equals(of.version()))
                .filter(other -> Release.of(other.version()).compareTo(Release.of(of.version())) < 0)
                .map(other -> other.member() + " (" + Release.of(other.version()) + ")")
                .collect(Collectors.joining(", "));
    }

    private void findRoleProblems(String role, Heard last, List<Problem> found) {
        Sighting s = last.sighting();
        if (group == null) {
            return;
        }
        if (s.writable() && !role.equals("primary")) {
            found.add(Problem.critical(
                    ProblemCode.SPLIT_BRAIN,
                    "The server is writable but is not the primary. Its agent has been told to fence it.",
                    "Check the agent's log."));
        }
        Orders.Fenced order = group.maintenance().orders().fenced().get(s.member());
        if (order != null) {
            found.add(Advice.run("To return it to service", "unfence " + name + " " + s.member())
                    .problem(
                            ProblemCode.MEMBER_OUT_OF_SERVICE,
                            Severity.WARNING,
                            Problem.sentence(
                                    "The member was taken out of service by " + order.by() + ": " + order.reason())));
            return;
        }
        boolean steady = group.phase() instanceof Phase.Steady;
        if (role.equals("primary")) {
            if (steady && !primaryIsOpen()) {
                found.add(Problem.critical(
                        ProblemCode.PRIMARY_NOT_WRITABLE,
                        Problem.sentence(
                                "The primary is not writable" + (s.detail().isEmpty() ? "" : ": " + s.detail())),
                        "Run 'hactl why " + name + "' to see what the arbiter is waiting for."));
            } else if (steady
                    && last.lostAppliedTransactions()
                    && !last.received().isEmpty()) {
                found.add(
                        Problem.critical(
                                ProblemCode.PRIMARY_ROLLED_BACK,
                                "The primary has less data than it reported before, as after a restore from a snapshot.",
                                "Fail over to a member that has the newer data, or wait until the stream has been applied again."));
            }
            return;
        }
        if (!steady || !primaryIsOpen()) {
            return;
        }
        if (role.equals("replica")) {
            findReplicaProblems(group, last, found);
        } else {
            found.add(outOfSync(group, last));
        }
    }

    private void findReplicaProblems(Group adopted, Heard last, List<Problem> found) {
        Sighting s = last.sighting();
        String primary = adopted.primary();
        String address = adopted.primaryMember().address().toString();
        String source = s.source() == null ? "none" : s.source().toString();
        // The agent's problem names the cause; advice to check the network or the applier would mislead.
        boolean diskFull = s.problems().stream().anyMatch(problem -> problem.code() == ProblemCode.DISK_FULL);
        if (!source.equals(address)) {
            found.add(Problem.warning(
                    ProblemCode.WRONG_REPLICATION_SOURCE,
                    "The replication source is " + source + " instead of " + primary + " (" + address
                            + "). The agent has been told to change it.",
                    "If this persists, check the agent's log."));
        } else if (!s.receiving() && lacksPurged(last)) {
            found.add(purged(primary, s.member()));
        } else if (!s.receiving()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_RECEIVER_STOPPED,
                    "The replica receives nothing from " + primary + ".",
                    diskFull
                            ? FREE_DISK_SPACE
                            : "Check its replication status for network, account or purged-log errors."));
        }
        if (!s.applying()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_APPLIER_STOPPED,
                    "The replica does not apply what it has received.",
                    diskFull
                            ? FREE_DISK_SPACE
                            : adopted.positionKind().ofTransactions()
                                    ? "Check its replication status for an error. If there is none, run: START REPLICA SQL_THREAD"
                                    : "Check its replication status for the error."));
        } else if (s.lagMillis() >= LAGGING_MILLIS) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_LAG_HIGH,
                    "The replica is " + s.lagMillis() / 1000 + " s behind and must catch up before it can take over.",
                    "Check it for a lock, a long statement such as ALTER TABLE, or a slow disk."));
        }
        Position own = ownTransactions(last);
        if (own != null && !own.isEmpty()) {
            found.add(Problem.warning(
                            ProblemCode.ERRANT_TRANSACTIONS,
                            "The replica has " + own.transactions() + " errant "
                                    + s.positionKind().unit() + " that " + primary + " lacks: " + own + ".",
                            "To drop them, run 'hactl fence " + name + " " + s.member()
                                    + " --reason ...', then 'hactl rebuild'.")
                    .withCommand("fence " + name + " " + s.member()));
        }
        if (!s.historyComplete()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICA_CATCHING_UP,
                    "Until it has caught up, the replica may lack writes that it acknowledged before its restart.",
                    ""));
        }
        String older = olderReleases(s);
        if (!older.isEmpty()) {
            found.add(Problem.info(
                    ProblemCode.VERSION_MISMATCH,
                    "The replica runs version " + Release.of(s.version())
                            + ". After its promotion, these members could not replicate from it: " + older + ".",
                    "Upgrade these members."));
        }
        Heard open = heard.get(primary);
        if (open != null) {
            found.addAll(
                    s.fitness().setup().differences(open.sighting().fitness().setup(), primary));
        }
    }

    /** Why a running member is neither the primary nor a replica. */
    private Problem outOfSync(Group adopted, Heard last) {
        Sighting s = last.sighting();
        String primary = adopted.primary();
        Position beyond = beyondPrimary(last);
        if (beyond == null) {
            return Problem.warning(
                    ProblemCode.ENGINE_MISMATCH,
                    "The member's position cannot be compared with that of " + primary + ".",
                    "Correct 'group' or 'engine' in its agent's settings.");
        }
        if (beyond.isEmpty()) {
            Advice advice = pause() != null
                    ? Advice.run("No member rejoins during a pause. To end it", "resume " + whatIsPaused())
                    : new Advice("If this persists, see the rule MEMBER_JOINS in 'hactl why " + name + "'.", "");
            return lacksPurged(last)
                    ? purged(primary, s.member())
                    : advice.problem(
                            ProblemCode.MEMBER_REJOINING,
                            Severity.WARNING,
                            "The member stays fenced until it rejoins. It has no errant transactions.");
        }
        String message =
                "The member has errant " + s.positionKind().unit() + " that " + primary + " lacks: " + beyond + ".";
        return s.positionKind().copiedByFollowing() && adopted.members().containsKey(s.member())
                ? Problem.warning(
                        ProblemCode.ERRANT_TRANSACTIONS,
                        message + " Its agent saves its data and then starts a full resync.",
                        "")
                : Advice.run("To save them and rebuild the member", "rebuild " + name + " " + s.member())
                        .problem(ProblemCode.ERRANT_TRANSACTIONS, Severity.WARNING, message + " It stays fenced.");
    }

    private Problem purged(String primary, String member) {
        return Advice.run("To rebuild the member", "rebuild " + name + " " + member)
                .problem(
                        ProblemCode.TRANSACTIONS_PURGED,
                        Severity.WARNING,
                        "The member lacks transactions that " + primary + " has purged.");
    }

    private boolean lacksPurged(Heard last) {
        Heard primary = group == null ? null : heard.get(group.primary());
        return primary != null
                && primary.sighting().positionKind() == last.sighting().positionKind()
                && last.lacksPurgedOf(primary);
    }

    private @Nullable Position beyondPrimary(Heard last) {
        Heard primary = group == null ? null : heard.get(group.primary());
        if (primary == null
                || primary.sighting().positionKind() != last.sighting().positionKind()) {
            return null;
        }
        return last.beyond(primary);
    }

    /**
     * The transactions that a replica holds beyond the primary and that no primary wrote. They were written on the replica, or came by
     * another channel.
     */
    private @Nullable Position ownTransactions(Heard last) {
        Position beyond = beyondPrimary(last);
        return group == null || beyond == null || !group.history().lineage().known()
                ? null
                : beyond.minus(group.promised(beyond));
    }

    private long transactionsBehind(Heard last) {
        Heard primary = group == null ? null : heard.get(group.primary());
        if (primary == null
                || primary.sighting().positionKind() != last.sighting().positionKind()) {
            return -1;
        }
        if (last.received().covers(primary.received())) {
            // Of a busy primary a replica that was heard a moment later has more.
            return 0;
        }
        return primary.received().covers(last.received())
                ? primary.received().transactions() - last.received().transactions()
                : -1;
    }

    private long leaseEndsMillis(String member) {
        if (!arbiter.leading()) {
            return -1;
        }
        Long granted = view.remembered().grantedNanos().get(member);
        boolean primary = group != null && member.equals(group.primary());
        if (granted == null && !primary) {
            return 0;
        }
        long newest = Math.max(
                granted == null ? view.leadership().leaderSinceNanos() : granted,
                view.leadership().leaderSinceNanos());
        long wait = view.limits().leaseMillis() * (1_000L + view.limits().driftPerMille()) * 1_000L;
        return Math.max(0, millis(newest + wait - view.nowNanos()));
    }

    private boolean fresh(String member) {
        Heard last = heard.get(member);
        return last != null && view.nowNanos() - last.arrivedNanos() < silenceNanos();
    }

    private boolean is(ServerState wanted, String member) {
        Heard last = heard.get(member);
        return last != null && fresh(member) && last.sighting().state() == wanted;
    }

    private long silenceNanos() {
        return view.limits().silenceMillis() * 1_000_000L;
    }

    private static String phaseWord(Phase phase) {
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
