package org.haarbiter.master.scenario;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.haarbiter.common.api.AddressChange;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.api.SiteSpec;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.api.TransitionView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.NeededThreads;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.PreparationTask.Action;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.StampAuthenticator;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.scenario.ScenarioFile;
import org.haarbiter.common.scenario.ScenarioLine;
import org.haarbiter.master.admin.AdminBackend;
import org.haarbiter.master.admin.AdminException;
import org.haarbiter.master.admin.GroupSummaryCache;
import org.haarbiter.master.admin.MasterInfo;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.codec.PeerLivenessCodec;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.AdoptionMode;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Invariants;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.PendingHooks;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.haarbiter.master.core.state.policy.DrillPolicy;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.dns.GroupRecordPlanner;
import org.jspecify.annotations.Nullable;

/**
 * Runs one scenario file against three masters that share a log. Inputs and comments start in column 0; outputs are
 * indented. Time is simulated, with a heartbeat every {@value #HEARTBEAT_MILLIS} ms. The verbs are listed in
 * src/test/scenario-format.md.
 */
final class MasterScenario {
    static final int HEARTBEAT_MILLIS = 100;

    static final String GROUP = "shop";
    static final long WALL_CLOCK_START_MILLIS = 1_000_000_000_000L;
    private static final String VERBS =
            "config, leader, step-down, partition, heal, peer-report, steady, heartbeat, send, deliver, converge, wait, stall,"
                    + " commit, fail, replay, dns-verified, sources, promote, switchover, failover, rebuild, accept, remove, demote, pause,"
                    + " resume, policy, clear-cooldown, adopt, plan, release, delete, schedule, confirm, unschedule, fence,"
                    + " unfence, rebuilds, drills, drill, traffic-class, hook, site, downtime, downtime-end, why, show, outage, losses, report, restart,"
                    + " restart-without-log, apply, backup, restore, new-secret, dns-repair, truncation, problems, dns, resolved";

    private static final MasterInfo MASTER_INFO = masterInfo(List.of());

    private final ScenarioFile out = new ScenarioFile();
    private final TreeMap<String, ScenarioAgent> agents = new TreeMap<>();
    private final TreeMap<String, Long> heartbeatMillis = new TreeMap<>();
    private final TreeMap<String, String> printedGoals = new TreeMap<>();
    private final List<LogEntry> entries = new ArrayList<>();
    /** Delayed heartbeats, each with its member. */
    private final List<Map.Entry<String, Heartbeat>> inFlight = new ArrayList<>();

    private final TreeMap<String, Arbiter> masters = new TreeMap<>();
    /** The members whose heartbeats are dropped, by master. */
    private final TreeMap<String, TreeSet<String>> unreachable = new TreeMap<>();

    private RuleSettings settings = new RuleSettings(
            1_500,
            3_000,
            100,
            1_000,
            new RuleSettings.Waits(5_000, 2_000, 10_000, 250),
            DefaultPolicies.of(Policy.LOSSLESS),
            QuorumLossPolicy.PEER_LEASE,
            MassFailureSettings.defaults(1_500),
            FailoverCooldown.NONE,
            10_000,
            HookTimeouts.NONE);
    private ClusterState state = ClusterState.empty();
    private ClusterState backup = ClusterState.empty();
    private long index;
    private long arrivals;
    private long nowMillis = 1_000_000;
    private long startMillis = nowMillis;
    private @Nullable Arbiter leader;
    private @Nullable LogEntry proposed;
    private @Nullable Arbiter proposer;
    private String printedBlock = "";
    private boolean muted;
    private Consumer<String> outputListener = text -> {};

    /** Returns the scenario with its outputs regenerated. */
    static String run(String file, String text) {
        MasterScenario scenario = new MasterScenario();
        return scenario.out.run(file, text, scenario::execute);
    }

    void execute(ScenarioLine line) {
        if (masters.isEmpty() && !line.verb().equals("config")) {
            for (String name : List.of("m1", "m2", "m3")) {
                masters.put(name, new Arbiter(settings, QuorumTopology.SINGLE, nanos()));
            }
        }
        switch (line.verb()) {
            case "config" -> setTimeouts(line);
            case "leader" -> electLeader(line);
            case "step-down" -> deposeLeader(line);
            case "partition" -> {
                line.requireAtMost(2);
                unreachable
                        .computeIfAbsent(masterName(line), m -> new TreeSet<>())
                        .add(line.argument(1, "member"));
            }
            case "heal" -> {
                line.requireAtMost(0);
                unreachable.clear();
            }
            case "peer-report" -> reportLiveness(line);
            case "steady" -> adoptSteadyGroup(line);
            case "heartbeat" -> sendHeartbeat(configureAgent(line));
            case "send" -> {
                String name = configureAgent(line);
                inFlight.add(
                        Map.entry(name, Objects.requireNonNull(agents.get(name)).heartbeat()));
            }
            case "deliver" -> {
                line.requireAtMost(0);
                inFlight.forEach(heartbeat -> deliver(heartbeat.getKey(), heartbeat.getValue()));
                inFlight.clear();
            }
            case "converge" -> members(line, line.arguments()).forEach(this::applyGoal);
            case "wait" -> advanceTime(line);
            case "stall" -> {
                // The master's host was suspended, so it received no heartbeats and evaluated nothing.
                nowMillis += line.millis(line.argument(0, "time"), "a time");
                line.requireAtMost(1);
            }
            case "commit" -> commit(line);
            case "fail" -> fail(line);
            case "replay" -> replay(line);
            case "dns-verified" ->
                requireLeader(line)
                        .onDnsVerified(
                                GROUP,
                                line.number(line.argument(0, "epoch"), "an epoch"),
                                new TreeSet<>(line.arguments()
                                        .subList(1, line.arguments().size())),
                                nanos());
            case "promote",
                    "switchover",
                    "failover",
                    "rebuild",
                    "remove",
                    "demote",
                    "pause",
                    "resume",
                    "policy",
                    "clear-cooldown",
                    "delete" -> runCommand(line);
            case "adopt" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.Adopt(
                                GROUP,
                                line.arguments().contains("--no-switchover"),
                                line.arguments().contains("--ignore-unmanaged-replicas"),
                                "ann",
                                "trial"));
            case "plan" -> printAdoptionPlan(line);
            case "release" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.Release(GROUP, line.arguments().contains("--no-switchover"), "ann", "trial"));
            case "schedule" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.Switchover(
                                GROUP,
                                line.arguments().size() > 1 ? line.argument(1, "member") : null,
                                0,
                                wallMillis() + line.number(line.argument(0, "time"), "a delay in ms"),
                                "ann",
                                "work on the rack"));
            case "accept" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.AcceptMember(
                                GROUP, line.argument(0, "member"), null, "ann", "it is expected"));
            case "confirm" -> submit(requireLeader(line), confirmCommand(line));
            case "unschedule" ->
                submit(requireLeader(line), new AdminCommand.CancelSwitchover(GROUP, "ann", "postponed"));
            case "fence" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.Fence(GROUP, line.argument(0, "member"), 0, "ann", "its disk is replaced"));
            case "saved" -> printSaved(line);
            case "accept-errant" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.AcceptErrant(
                                GROUP, line.argument(0, "member"), null, "ann", "they are harmless"));
            case "unfence" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.Unfence(GROUP, line.argument(0, "member"), "ann", "it has a new disk"));
            case "prefer" -> submit(requireLeader(line), promotionCommand(line));
            case "rebuilds" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.SetPolicy(
                                GROUP,
                                new PolicyPatch(
                                        null,
                                        null,
                                        null,
                                        null,
                                        null,
                                        null,
                                        null,
                                        null,
                                        null,
                                        line.argument(0, "rebuild policy"),
                                        null,
                                        null),
                                "ann",
                                "unattended repair"));
            case "drills" -> {
                line.requireAtMost(1);
                DrillPolicy drills = line.oneOf(DrillPolicy.class, line.argument(0, "drill policy"), "drill policy");
                submit(
                        requireLeader(line),
                        new AdminCommand.SetPolicy(
                                GROUP,
                                new PolicyPatch(
                                        null,
                                        null,
                                        null,
                                        null,
                                        null,
                                        drills.name().toLowerCase(Locale.ROOT),
                                        null,
                                        null,
                                        null,
                                        null,
                                        null,
                                        null),
                                "ann",
                                "failover testing"));
            }
            case "drill" -> {
                line.requireAtMost(1);
                submit(
                        requireLeader(line),
                        line.arguments().equals(List.of("kill"))
                                ? new AdminCommand.DrillKill(GROUP, 0, "ann", "every month")
                                : new AdminCommand.Drill(GROUP, "ann", "every month"));
            }
            case "traffic-class" -> submit(requireLeader(line), trafficClassCommand(line));
            case "freeze" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.Freeze(
                                line.millis(line.argument(0, "duration"), "a duration"), "bob", "the sale"));
            case "ack-warning" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.AckWarning(GROUP, line.argument(0, "code"), false, "ann", "it is known"));
            case "unfreeze" -> submit(requireLeader(line), new AdminCommand.Unfreeze("bob", "the sale is over"));
            case "undo" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.Undo(line.number(line.argument(0, "ID"), "an ID"), "bob", "a mistake"));
            case "hook" -> finishHook(line);
            case "site" -> submit(requireLeader(line), siteCommand(line));
            case "downtime" -> {
                line.requireAtMost(1);
                submit(
                        requireLeader(line),
                        new AdminCommand.StartDowntime(
                                GROUP, line.argument(0, "member"), 60_000, "ann", "another disk"));
            }
            case "downtime-end" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.EndDowntime(GROUP, line.argument(0, "member"), "ann", "done"));
            case "why" -> printExplanation(line);
            case "show" -> printGroup(line);
            case "outage" -> printOutages(line);
            case "losses" ->
                loggedSwitches(line)
                        .forEach(view -> print("epoch " + view.epoch() + ", " + view.kind() + ": loss "
                                + (view.safety().loss() == null
                                        ? "not known yet"
                                        : view.safety().loss().describe())));
            case "report" -> printReport(line);
            case "restart" -> restart(line).onApplied(state, nanos());
            case "restart-without-log" -> restart(line);
            case "apply" -> masters.values().forEach(master -> master.onApplied(state, nanos()));
            case "backup" -> backup = state;
            case "new-secret" ->
                settings = new RuleSettings(
                        settings.heartbeatTimeoutMillis(),
                        settings.leaseMillis(),
                        settings.maxClockDriftPerMille(),
                        settings.replicaWaitMillis(),
                        settings.waits(),
                        settings.policies(),
                        settings.onQuorumLoss(),
                        settings.massFailure(),
                        settings.cooldown(),
                        settings.readMaxLagMillis(),
                        settings.hooks(),
                        settings.rebuilds(),
                        StampAuthenticator.of("another secret"));
            case "restore" -> restore(line);
            case "dns-repair" ->
                submit(
                        requireLeader(line),
                        new AdminCommand.RaiseEpoch(
                                GROUP,
                                line.number(line.argument(0, "epoch"), "the epoch in the DNS"),
                                "ann",
                                "after a restore"));
            case "truncation" -> printTruncation(line.argument(0, "member"));
            case "default-rebuild" ->
                print("default rebuild policy: "
                        + Objects.requireNonNull(leader)
                                .snapshot(GROUP, nanos(), 0)
                                .defaultPolicy()
                                .rebuild());
            case "targets" ->
                Objects.requireNonNull(leader)
                        .metricsAddresses(GROUP, nanos())
                        .forEach(agent ->
                                print("target: " + agent.address() + " of " + agent.member() + " in " + agent.site()));
            case "problems" -> printProblems(line);
            case "guarantees" -> printGuarantees(line);

            case "sources" -> printSources(line);
            case "dns" -> printDns(line);
            case "resolved" ->
                requireLeader(line)
                        .onHostResolved(
                                GROUP,
                                line.argument(0, "host"),
                                new TreeSet<>(line.arguments()
                                        .subList(1, line.arguments().size())));
            default -> throw line.error("unknown verb '" + line.verb() + "' (known: " + VERBS + ")");
        }
        evaluate();
    }

    void onOutput(Consumer<String> listener) {
        outputListener = listener;
    }

    /** True if there is a leader, and it has nothing to commit. */
    boolean isAtRest() {
        return leader != null && proposed == null;
    }

    /** The agents whose last heartbeat is within the heartbeat timeout. */
    List<String> reportingAgents() {
        return agents.keySet().stream()
                .filter(name -> nowMillis - heartbeatMillis.getOrDefault(name, 0L) < settings.heartbeatTimeoutMillis())
                .toList();
    }

    private void setTimeouts(ScenarioLine line) {
        if (!masters.isEmpty()) {
            throw line.error("config must be the first input");
        }
        for (String token : line.arguments()) {
            String[] parts = line.pair(token);
            int heartbeatTimeout = settings.heartbeatTimeoutMillis();
            int lease = settings.leaseMillis();
            int replicaWait = settings.replicaWaitMillis();
            int drain = settings.waits().drainTimeoutMillis();
            DefaultPolicies policies = settings.policies();
            int syncReplicaTimeout = settings.waits().syncReplicaTimeoutMillis();
            FailoverCooldown cooldown = settings.cooldown();
            HookTimeouts hooks = settings.hooks();
            StampAuthenticator stamps = settings.stamps();
            switch (parts[0]) {
                case "heartbeat-timeout" -> heartbeatTimeout = line.millis(parts[1], "a timeout");
                case "stamps" ->
                    stamps = switch (parts[1]) {
                        case "signed" -> StampAuthenticator.of("the masters' secret");
                        case "unsigned" -> StampAuthenticator.WITHOUT_SECRET;
                        default -> throw line.error("stamps is '" + parts[1] + "' (must be signed or unsigned)");
                    };
                case "lease" -> lease = line.millis(parts[1], "a lease");
                case "replica-wait" -> replicaWait = line.millis(parts[1], "a wait");
                case "drain-timeout" -> drain = line.millis(parts[1], "a timeout");
                case "durability" ->
                    policies = DefaultPolicies.of(
                            switch (parts[1]) {
                                case "lossless" -> Policy.LOSSLESS;
                                case "degrading" ->
                                    new Policy(
                                            Durability.LOSSLESS,
                                            0,
                                            0,
                                            NoSyncReplicaPolicy.DEGRADE,
                                            Policy.DEFAULT_PRIORITY);
                                case "blocking" ->
                                    new Policy(
                                            Durability.LOSSLESS,
                                            0,
                                            0,
                                            NoSyncReplicaPolicy.BLOCK,
                                            Policy.DEFAULT_PRIORITY);
                                case "available" -> Policy.AVAILABLE;
                                default ->
                                    throw line.error("durability is '" + parts[1]
                                            + "' (must be lossless, degrading, blocking or available)");
                            });
                case "max-lag" ->
                    policies = DefaultPolicies.of(new Policy(
                            Durability.BOUNDED,
                            line.millis(parts[1], "a lag limit"),
                            0,
                            NoSyncReplicaPolicy.WAIT,
                            Policy.DEFAULT_PRIORITY));
                case "adoption" ->
                    policies = policies.withAdoption(AdoptionMode.valueOf(parts[1].toUpperCase(Locale.ROOT)));
                case "rebuild" ->
                    policies = new DefaultPolicies(
                            policies.semiSync(),
                            policies.asynchronous(),
                            policies.streamed(),
                            policies.adoption(),
                            !parts[1].equals("unset"));
                case "cooldown" -> {
                    int initialMillis = line.millis(parts[1], "a cooldown");
                    cooldown = new FailoverCooldown(initialMillis, 8 * initialMillis, 100 * initialMillis);
                }
                case "switchover-hook-timeout" ->
                    hooks = new HookTimeouts(line.millis(parts[1], "a timeout"), hooks.failoverMillis(), false);
                case "failover-hook-timeout" ->
                    hooks = new HookTimeouts(hooks.switchoverMillis(), line.millis(parts[1], "a timeout"), false);
                case "sync-replica-timeout" -> syncReplicaTimeout = line.millis(parts[1], "a timeout");
                default ->
                    throw line.error("unknown setting '" + parts[0]
                            + "' (known: heartbeat-timeout, lease, replica-wait, drain-timeout, durability,"
                            + " max-lag, sync-replica-timeout, cooldown, switchover-hook-timeout,"
                            + " failover-hook-timeout, adoption, rebuild, stamps)");
            }
            settings = new RuleSettings(
                    heartbeatTimeout,
                    lease,
                    100,
                    replicaWait,
                    new RuleSettings.Waits(drain, 2_000, syncReplicaTimeout, 250),
                    policies,
                    QuorumLossPolicy.PEER_LEASE,
                    settings.massFailure(),
                    cooldown,
                    settings.readMaxLagMillis(),
                    hooks,
                    settings.rebuilds(),
                    stamps);
        }
    }

    private void electLeader(ScenarioLine line) {
        Arbiter next = masters.get(masterName(line));
        int term = line.number(line.argument(1, "term"), "a term");
        line.requireAtMost(2);
        depose();
        Objects.requireNonNull(next).onLeaderStarted(term, nanos());
        leader = next;
    }

    private String masterName(ScenarioLine line) {
        String name = line.argument(0, "master");
        if (!masters.containsKey(name)) {
            throw line.error("'" + name + "' isn't a master (known: " + masters.keySet() + ")");
        }
        return name;
    }

    private void deposeLeader(ScenarioLine line) {
        line.requireAtMost(0);
        requireLeader(line);
        depose();
    }

    /** Until its first liveness report, a leader acts as a single master. */
    private void reportLiveness(ScenarioLine line) {
        line.requireAtMost(1);
        String name = masterName(line);
        Arbiter currentLeader = requireLeader(line);
        currentLeader.setMasters(new QuorumTopology("leader", new TreeMap<>(Map.of(name, ""))));
        SortedSet<MemberName> queried = currentLeader.liveness().membersToQuery(nanos());
        PeerLivenessReport sent =
                Objects.requireNonNull(masters.get(name)).liveness().livenessReport(queried, nanos());
        PeerLivenessReport report = PeerLivenessCodec.fromResponse(queried, PeerLivenessCodec.toResponse(sent));
        print("unreachable: "
                + report.queried().stream()
                        .filter(m -> !report.reachable().contains(m))
                        .map(MemberName::member)
                        .toList()
                + ", lost primaries: "
                + report.lostPrimaries().stream().map(MemberName::member).toList());
        currentLeader.liveness().recordPeerReport(name, report, nanos(), nanos());
    }

    private void depose() {
        Arbiter previous = leader;
        if (previous != null) {
            previous.onLeaderStopped();
        }
        leader = null;
        printedBlock = "";
    }

    Arbiter requireLeader(ScenarioLine line) {
        Arbiter currentLeader = leader;
        if (currentLeader == null) {
            throw line.error("there is no leader (add a line such as: leader m1 1)");
        }
        return currentLeader;
    }

    /**
     * Adopts a group whose first member is the primary and runs it until it is steady. Only the final state is printed.
     */
    private void adoptSteadyGroup(ScenarioLine line) {
        requireLeader(line);
        muted = true;
        String primary = line.argument(0, "primary");
        for (String name : line.arguments()) {
            ScenarioAgent agent = agents.computeIfAbsent(name, n -> new ScenarioAgent(GROUP, n));
            if (!name.equals(primary)) {
                agent.set(line, "source", primary);
            }
        }
        List<String> all = List.copyOf(agents.keySet());
        tick(line, 2_500, all);
        for (int i = 0; i < 8; i++) {
            if (proposed != null) {
                commit(line);
            }
            all.forEach(this::applyGoal);
            agent(line, primary).set(line, "sync-replicas", Integer.toString(all.size() - 1));
            requireLeader(line).onDnsVerified(GROUP, 1, Collections.emptySortedSet(), nanos());
            tick(line, HEARTBEAT_MILLIS, all);
        }
        muted = false;
        printGroup(line);
        startMillis = nowMillis;
    }

    /** Applies the line's settings to an agent and returns its member. */
    private String configureAgent(ScenarioLine line) {
        String name = line.argument(0, "member");
        ScenarioAgent agent = agents.computeIfAbsent(name, n -> new ScenarioAgent(GROUP, n));
        for (String token : line.arguments().subList(1, line.arguments().size())) {
            String[] parts = line.pair(token);
            agent.set(line, parts[0], parts[1]);
        }
        return name;
    }

    private void sendHeartbeat(String name) {
        deliver(name, Objects.requireNonNull(agents.get(name)).heartbeat());
    }

    private void deliver(String name, Heartbeat heartbeat) {
        // Heartbeats get distinct arrival times, because rules compare them.
        arrivals++;
        heartbeatMillis.put(name, nowMillis);
        boolean accepted = false;
        for (Map.Entry<String, Arbiter> master : masters.entrySet()) {
            if (unreachable.getOrDefault(master.getKey(), new TreeSet<>()).contains(name)) {
                continue;
            }
            Arbiter arbiter = master.getValue();
            Problem problem = arbiter.recordHeartbeat(heartbeat, nanos());
            if (arbiter == leader) {
                accepted = problem == null && arbiter.accepts(heartbeat);
                if (problem != null) {
                    print("heartbeat rejected: " + problem);
                }
            }
        }
        Arbiter currentLeader = accepted && heartbeat.report().serverReached() ? leader : null;
        ScenarioAgent agent = Objects.requireNonNull(agents.get(name));
        Goal goal = currentLeader == null ? null : currentLeader.goal(GROUP, agent.member());
        if (currentLeader == null || goal == null) {
            return;
        }
        agent.onResponse(goal);
        if (goal.leaseMillis() > 0) {
            currentLeader.recordLeaseGrant(GROUP, agent.member(), goal, nanos());
        }
    }

    private void printTruncation(String member) {
        Arbiter currentLeader = Objects.requireNonNull(leader);
        print("goal: " + describePrimaryPosition(currentLeader.goal(GROUP, member)) + "; advisory goal: "
                + describePrimaryPosition(currentLeader.advisoryGoal(GROUP, member)));
    }

    private static String describePrimaryPosition(@Nullable Goal goal) {
        return goal == null
                ? "none"
                : goal.role().name().toLowerCase(Locale.ROOT) + ", primary position "
                        + Objects.requireNonNullElse(
                                goal.target() instanceof RoleGoal.Fenced fenced
                                        ? fenced.truncateTo()
                                        : goal.target() instanceof RoleGoal.Rebuild rebuild
                                                ? rebuild.primaryPosition()
                                                : goal.primaryPosition(),
                                "unknown")
                        + (goal.target() instanceof RoleGoal.Fenced kept && kept.keepsLog() ? ", keeps its log" : "");
    }

    private void applyGoal(String name) {
        Arbiter currentLeader = leader;
        ScenarioAgent agent = Objects.requireNonNull(agents.get(name));
        Goal goal = currentLeader == null ? null : currentLeader.goal(GROUP, agent.member());
        if (goal != null) {
            agent.applyGoal(goal);
        }
        sendHeartbeat(name);
    }

    private void advanceTime(ScenarioLine line) {
        int millis = line.millis(line.argument(0, "time"), "a time");
        List<String> reporting = List.of();
        if (line.arguments().size() > 1) {
            if (!line.arguments().get(1).equals("reporting")) {
                throw line.error(
                        "'" + line.arguments().get(1) + "' isn't expected (wait MS [reporting MEMBER... | all])");
            }
            reporting =
                    members(line, line.arguments().subList(2, line.arguments().size()));
        }
        tick(line, millis, reporting);
    }

    private void tick(ScenarioLine line, int millis, List<String> reporting) {
        if (millis % HEARTBEAT_MILLIS != 0) {
            throw line.error(millis + " ms is not a multiple of the heartbeat interval of " + HEARTBEAT_MILLIS + " ms");
        }
        for (int elapsed = 0; elapsed < millis; elapsed += HEARTBEAT_MILLIS) {
            nowMillis += HEARTBEAT_MILLIS;
            reporting.forEach(this::sendHeartbeat);
            evaluate();
        }
    }

    private List<String> members(ScenarioLine line, List<String> names) {
        if (names.isEmpty()) {
            throw line.error("the members are missing (names, or all)");
        }
        if (names.equals(List.of("all"))) {
            return List.copyOf(agents.keySet());
        }
        names.forEach(name -> agent(line, name));
        return names;
    }

    private ScenarioAgent agent(ScenarioLine line, String name) {
        ScenarioAgent agent = agents.get(name);
        if (agent == null) {
            throw line.error("member '" + name + "' has not reported yet (known: " + agents.keySet() + ")");
        }
        return agent;
    }

    private void commit(ScenarioLine line) {
        LogEntry entry = proposed;
        if (entry == null) {
            throw line.error("nothing is proposed");
        }
        line.requireAtMost(line.verb().equals("steady") ? Integer.MAX_VALUE : 0);
        apply(entry);
        endProposal();
    }

    private void fail(ScenarioLine line) {
        if (proposed == null) {
            throw line.error("nothing is proposed");
        }
        line.requireAtMost(0);
        endProposal();
    }

    private void endProposal() {
        Objects.requireNonNull(proposer).onProposalEnded(GROUP);
        proposed = null;
        proposer = null;
    }

    private void apply(LogEntry entry) {
        ClusterState before = state;
        index++;
        state = entry.applyTo(state, index);
        String violation = Invariants.findViolation(before, state, entry);
        if (violation != null) {
            throw new IllegalStateException("after " + entry + ": " + violation);
        }
        masters.values().forEach(master -> master.onApplied(state, nanos()));
        if (state.equals(before)) {
            print("log: stale entry, no effect");
            return;
        }
        AuditEvent event = state.recentEvents().get(state.recentEvents().size() - 1);
        print("log: " + event.kind() + " by " + event.actor() + ": " + event.message());
    }

    private void replay(ScenarioLine line) {
        int number = line.number(line.argument(0, "number"), "the number of a proposal since steady");
        line.requireAtMost(1);
        if (number < 1 || number > entries.size()) {
            throw line.error("there are proposals 1 to " + entries.size());
        }
        apply(entries.get(number - 1));
    }

    private void runCommand(ScenarioLine line) {
        Arbiter currentLeader = requireLeader(line);
        List<String> args = new ArrayList<>(line.arguments());
        boolean acceptDataLoss =
                List.of("promote", "failover").contains(line.verb()) && args.remove("--accept-data-loss");
        boolean fleet = args.remove("fleet");
        long durationMillis = 0;
        if (line.verb().equals("pause") && args.size() == 2 && args.get(0).equals("for")) {
            durationMillis = line.number(args.get(1), "a duration in ms");
            args.clear();
        }
        boolean drillReason = args.remove("drill-reason");
        boolean hasReason = !args.remove("without-reason");
        String group = fleet ? "" : GROUP;
        String reason = drillReason ? "drill: only in name" : hasReason ? "work on the rack" : "";
        boolean needsArgument =
                List.of("promote", "demote", "rebuild", "remove", "policy").contains(line.verb());
        boolean allowsArgument = List.of("switchover", "failover").contains(line.verb());
        if (args.size() != (needsArgument ? 1 : 0) && !(allowsArgument && args.size() == 1)) {
            throw line.error(
                    "must be promote MEMBER [--accept-data-loss], switchover [MEMBER], failover [MEMBER] [--accept-data-loss], demote MEMBER, rebuild MEMBER, remove MEMBER, policy DURABILITY,"
                            + " delete, clear-cooldown, pause [fleet] [for MILLIS] or resume [fleet]");
        }
        AdminCommand command = switch (line.verb()) {
            case "promote" -> new AdminCommand.Promote(group, args.get(0), acceptDataLoss, 0, "ann", reason);
            case "rebuild" -> new AdminCommand.Rebuild(group, args.get(0), null, 0, "ann", reason);
            case "remove" -> new AdminCommand.RemoveMember(group, args.get(0), "ann", reason);
            case "switchover" ->
                new AdminCommand.Switchover(group, args.isEmpty() ? null : args.get(0), 0, 0, "ann", reason);
            case "failover" ->
                new AdminCommand.Failover(group, args.isEmpty() ? null : args.get(0), acceptDataLoss, 0, "ann", reason);
            case "demote" -> new AdminCommand.Demote(group, args.get(0), "ann", reason);
            case "policy" ->
                new AdminCommand.SetPolicy(
                        group,
                        new PolicyPatch(
                                line.oneOf(Durability.class, args.get(0), "durability")
                                        .name()
                                        .toLowerCase(Locale.ROOT),
                                null,
                                null,
                                null,
                                null,
                                null,
                                null,
                                null,
                                null,
                                null,
                                null,
                                null),
                        "ann",
                        reason);
            case "pause" -> new AdminCommand.Pause(group.isEmpty() ? null : group, null, durationMillis, "ann", reason);
            case "delete" -> new AdminCommand.DeleteGroup(group, "ann", reason);
            case "clear-cooldown" -> new AdminCommand.ClearCooldown(group, "ann", reason);
            default -> new AdminCommand.Resume(group.isEmpty() ? null : group, null, "ann", reason);
        };
        submit(currentLeader, command);
    }

    /** The confirmation of new hosts, each given as MEMBER=HOST. */
    private AdminCommand confirmCommand(ScenarioLine line) {
        List<AddressChange> changes = new ArrayList<>();
        for (String token : line.arguments()) {
            String[] parts = line.pair(token);
            HostPort from =
                    Objects.requireNonNull(state.group(GROUP)).member(parts[0]).address();
            changes.add(new AddressChange(
                    parts[0],
                    "",
                    from.toString(),
                    ScenarioAgent.address(parts[1]).toString()));
        }
        return new AdminCommand.ConfirmAddresses(GROUP, changes, "ann", "new network");
    }

    private static AdminCommand promotionCommand(ScenarioLine line) {
        TreeMap<String, Long> priorities = new TreeMap<>();
        String sitePolicy = null;
        String survive = null;
        Long timeout = null;
        Long maxPause = null;
        for (String token : line.arguments()) {
            String[] pair = line.pair(token);
            switch (pair[0]) {
                case "site" -> sitePolicy = pair[1];
                case "survive" -> survive = pair[1];
                case "max-pause" -> maxPause = (long) line.millis(pair[1], "a pause");
                case "timeout" -> timeout = (long) line.millis(pair[1], "timeout");
                default -> priorities.put(pair[0], (long) line.number(pair[1], "priority"));
            }
        }
        PolicyPatch patch = new PolicyPatch(
                null, null, null, null, null, null, sitePolicy, timeout, priorities, null, survive, maxPause);
        return new AdminCommand.SetPolicy(GROUP, patch, "ann", "latency");
    }

    /** NAME, and pause, resume, or an {@link Evacuation.Action}. */
    private static AdminCommand siteCommand(ScenarioLine line) {
        line.requireAtMost(2);
        SiteSpec site = new SiteSpec(line.argument(0, "site"), 4);
        String action = line.argument(1, "action");
        return switch (action) {
            case "pause" -> new AdminCommand.Pause(null, site, 0, "ann", "work on the power");
            case "resume" -> new AdminCommand.Resume(null, site, "ann", "the power is back");
            default -> evacuationCommand(site, line.oneOf(Evacuation.Action.class, action, "action"));
        };
    }

    static AdminCommand evacuationCommand(SiteSpec site, Evacuation.Action action) {
        String reason = "work on the power";
        return switch (action) {
            case EVACUATE -> new AdminCommand.Evacuate(site, "ann", reason);
            case STOP -> new AdminCommand.StopEvacuation(site, "ann", reason);
            case FAILBACK -> new AdminCommand.Failback(site, "ann", reason);
            case END -> new AdminCommand.EndEvacuation(site, "ann", reason);
        };
    }

    /** NAME, and removed, primary, replicas, or MEMBER[,MEMBER] fallback=MODE. */
    private static AdminCommand trafficClassCommand(ScenarioLine line) {
        line.requireAtMost(3);
        String name = line.argument(0, "name");
        String rule = line.argument(1, "rule");
        TrafficClassSpec spec = List.of("removed", "primary", "replicas").contains(rule)
                ? new TrafficClassSpec(name, rule, List.of(), "")
                : new TrafficClassSpec(
                        name, "members", List.of(rule.split(",")), line.pair(line.argument(2, "fallback"))[1]);
        return rule.equals("removed")
                ? new AdminCommand.RemoveTrafficClass(GROUP, spec, "ann", "the sale")
                : new AdminCommand.SetTrafficClass(GROUP, spec, "ann", "the sale");
    }

    CommandOutcome submit(Arbiter currentLeader, AdminCommand command) {
        CommandOutcome outcome = currentLeader.submitCommand(command, nanos(), wallMillis());
        LogEntry entry = outcome.entry();
        print((entry == null ? "rejected: " : "accepted: ") + outcome.message());
        if (entry != null) {
            recordProposal(currentLeader, entry);
            print("proposes " + describeEntry(entry));
        }
        return outcome;
    }

    private void recordProposal(Arbiter master, LogEntry entry) {
        proposed = entry;
        proposer = master;
        if (!muted) {
            entries.add(entry);
        }
    }

    /** Evaluates the group and the members' goals, as the leader's thread does after each input. */
    private void evaluate() {
        for (Arbiter master : masters.values()) {
            if (master != leader) {
                master.decide(nanos(), wallMillis());
            }
        }
        Arbiter currentLeader = leader;
        if (currentLeader == null) {
            return;
        }
        LogEntry entry = currentLeader.decide(GROUP, nanos(), wallMillis());
        if (entry == null) {
            // As on each tick, when the groups are evaluated in priority order.
            entry = currentLeader.decide(nanos(), wallMillis()).stream()
                    .findFirst()
                    .orElse(null);
        }
        if (entry != null) {
            Explanation fired = decisiveExplanation(currentLeader);
            recordProposal(currentLeader, entry);
            print(fired.rule() + " fires: " + fired.message());
            print("proposes " + describeEntry(entry));
            printedBlock = "";
        } else if (proposed == null) {
            Explanation decisive = decisiveExplanation(currentLeader);
            // Ignore durations that grow with every heartbeat.
            String blockText = decisive.outcome().equals("blocks")
                    ? decisive.rule() + " " + decisive.message().replaceAll("[0-9.]+ (ms|s|min)\\b", "N ms")
                    : "";
            if (!blockText.isEmpty() && !blockText.equals(printedBlock)) {
                print(decisive);
            }
            printedBlock = blockText;
        }
        TreeSet<String> members = new TreeSet<>();
        agents.values().forEach(agent -> members.add(agent.member()));
        for (String member : members) {
            Goal goal = currentLeader.goal(GROUP, member);
            String text = goal == null ? "" : describeGoal(goal);
            if (goal != null && !text.equals(printedGoals.get(member))) {
                print("goal of " + member + ": " + text);
                printedGoals.put(member, text);
            }
        }
    }

    /** The rule that fires or blocks, or else the last rule. */
    private Explanation decisiveExplanation(Arbiter currentLeader) {
        List<Explanation> all = currentLeader.explain(GROUP, nanos(), wallMillis());
        for (Explanation explanation : all) {
            if (explanation.outcome().equals("fires") || explanation.outcome().equals("blocks")) {
                return explanation;
            }
        }
        return all.getLast();
    }

    private void printExplanation(ScenarioLine line) {
        Arbiter currentLeader = requireLeader(line);
        line.requireAtMost(1);
        List<Explanation> all = currentLeader.explain(GROUP, nanos(), wallMillis());
        if (line.arguments().isEmpty()) {
            all.forEach(this::print);
            return;
        }
        String ruleName = line.arguments().get(0);
        List<Explanation> matching =
                all.stream().filter(e -> e.rule().name().equals(ruleName)).toList();
        if (matching.isEmpty()) {
            throw line.error("'" + ruleName + "' isn't a rule (known: " + List.of(Rule.values()) + ")");
        }
        matching.forEach(this::print);
    }

    static MasterInfo masterInfo(List<String> hosts) {
        return new MasterInfo(
                "test",
                "m1",
                "m1",
                1,
                1,
                hosts.stream()
                        .map(host -> new MasterView(host, "", host + ":7101", "", "", "follower", ""))
                        .toList(),
                new MastersView.Timestamps(0, 0),
                new MasterInfo.Zone(
                        "db.example.", "", DnsView.Provider.NONE, List.of(), new TreeMap<>(), group -> null),
                "",
                group -> null,
                group -> List.of(),
                List.of());
    }

    private void printGuarantees(ScenarioLine line) {
        line.requireAtMost(0);
        try {
            Views.explain(requireLeader(line), masterInfo(List.of("m1")), GROUP, nanos(), wallMillis())
                    .guarantees()
                    .stream()
                    .filter(row -> !row.failure().contains("agent"))
                    .forEach(row -> print(row.failure() + ": " + (row.survived() ? "survived" : "not survived")
                            + (row.warning() ? " (warning)" : "") + "; loses " + row.loss() + ". " + row.detail()));
        } catch (AdminException e) {
            throw line.error("the group can't be read: " + e.getMessage());
        }
    }

    private void printSources(ScenarioLine line) {
        line.requireAtMost(0);
        try {
            Views.group(requireLeader(line), MASTER_INFO, GROUP, nanos(), wallMillis())
                    .members()
                    .forEach(member -> print(member.name() + " has the source '"
                            + member.replication().source() + "'"));
        } catch (AdminException e) {
            throw line.error("the group can't be read: " + e.getMessage());
        }
    }

    private void printAdoptionPlan(ScenarioLine line) {
        try {
            TransitionView plan = Views.transition(
                    requireLeader(line),
                    new AdminBackend.TransitionQuery(GROUP, "adopt", false, false),
                    nanos(),
                    wallMillis());
            print("the plan is " + plan.state());
            plan.notices().stream()
                    .filter(notice -> line.arguments().stream().allMatch(notice::contains))
                    .forEach(this::print);
        } catch (AdminException e) {
            throw line.error("there is no plan: " + e.getMessage());
        }
    }

    /** The optional arguments are the hosts of the masters. */
    private void printProblems(ScenarioLine line) {
        GroupSummary summary = new GroupSummaryCache()
                .get(
                        requireLeader(line),
                        masterInfo(line.arguments().isEmpty() ? List.of("m1", "m2", "m3") : line.arguments()),
                        GROUP,
                        nanos(),
                        wallMillis());
        print("the group is " + summary.state());
        summary.problems().forEach(this::print);
    }

    private void print(Problem problem) {
        print(problem.severity() + " " + problem + (problem.command().isEmpty() ? "" : " -> " + problem.command()));
    }

    /** The switches as the API reports them, oldest first. */
    private List<SwitchView> loggedSwitches(ScenarioLine line) {
        line.requireAtMost(0);
        AdminBackend.LogQuery query = new AdminBackend.LogQuery(GROUP, 0, 100, 0, 0, Long.MAX_VALUE, null, null, null);
        List<SwitchView> switches;
        try {
            switches = new ArrayList<>(Views.auditLog(state.recentEvents(), state, MASTER_INFO, query)
                    .switches());
        } catch (AdminException e) {
            throw line.error("the log can't be read: " + e.getMessage());
        }
        Collections.reverse(switches);
        return switches;
    }

    private void printOutages(ScenarioLine line) {
        for (SwitchView switchView : loggedSwitches(line)) {
            OutageView outage = switchView.outage();
            print("epoch " + switchView.epoch() + ", " + switchView.kind()
                    + (switchView.origin().drill() ? " (drill)" : "") + ", "
                    + switchView.outcome() + ": "
                    + (outage == null
                            ? "no outage"
                            : "total " + outage.totalMillis() + ", detection " + outage.detectionMillis()
                                    + ", failover " + outage.failoverMillis()
                                    + (outage.lowerBound() ? ", lower bound" : "")));
        }
    }

    /**
     * Commits the outages that have ended without a switch, and prints those of the availability report, oldest first.
     */
    private void printReport(ScenarioLine line) {
        line.requireAtMost(0);
        Arbiter currentLeader = requireLeader(line);
        currentLeader.takeOutages(nanos(), wallMillis()).forEach(this::apply);
        Views.ReportPeriod period = new Views.ReportPeriod(
                0, wallMillis(), wallMillis(), 99.99, currentLeader.ongoingOutages(nanos(), wallMillis()));
        ReportView report;
        try {
            report = Views.report(state.recentEvents(), state, MASTER_INFO, GROUP, null, period);
        } catch (AdminException e) {
            throw line.error("the report cannot be built: " + e.getMessage());
        }
        List<ReportView.Outage> outages = new ArrayList<>(report.outages());
        Collections.reverse(outages);
        outages.forEach(outage -> print((outage.epoch() == 0 ? "no switch" : "epoch " + outage.epoch()) + ": "
                + outage.outage().totalMillis() + " ms" + (outage.ended() ? "" : ", ongoing") + ": " + outage.cause()));
        print("down for "
                + report.groups().stream().mapToLong(ReportView.Row::downMillis).sum() + " ms");
    }

    /** A master restarts as a follower, and has not applied its snapshot yet. */
    private Arbiter restart(ScenarioLine line) {
        String name = masterName(line);
        line.requireAtMost(1);
        if (masters.get(name) == leader) {
            depose();
        }
        StateCodec codec = new StateCodec();
        try {
            state = codec.state(codec.state(state));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Arbiter restarted = new Arbiter(settings, QuorumTopology.SINGLE, nanos());
        masters.put(name, restarted);
        return restarted;
    }

    /** All masters start again with the state of the last {@code backup}, or empty if there was none. */
    private void restore(ScenarioLine line) {
        line.requireAtMost(0);
        depose();
        proposed = null;
        state = backup;
        printedGoals.clear();
        masters.replaceAll((name, previous) -> new Arbiter(settings, QuorumTopology.SINGLE, nanos()));
        masters.values().forEach(master -> master.onApplied(state, nanos()));
    }

    private void print(Explanation explanation) {
        print(explanation.rule() + " " + explanation.outcome()
                + (explanation.message().isEmpty() ? "" : ": " + explanation.message()));
    }

    /** The hook before the newest switch has finished: done, or veto. */
    private void finishHook(ScenarioLine line) {
        line.requireAtMost(1);
        String result = line.argument(0, "result");
        if (!List.of("done", "veto").contains(result)) {
            throw line.error("'" + result + "' (must be done or veto)");
        }
        Group group = state.group(GROUP);
        PendingHooks.Switch activeSwitch =
                group == null ? null : group.pendingHooks().inProgress();
        if (activeSwitch == null) {
            throw line.error("no switch is in progress");
        }
        requireLeader(line)
                .onHookFinished(
                        GROUP, activeSwitch.index(), result.equals("veto") ? "vetoed: the backup isn't done" : "");
    }

    private void printGroup(ScenarioLine line) {
        line.requireAtMost(line.verb().equals("steady") ? Integer.MAX_VALUE : 0);
        Group group = state.group(GROUP);
        if (group == null) {
            print("the group isn't adopted");
            return;
        }
        print("group: epoch " + group.epoch() + ", primary " + group.primary() + ", " + describePhase(group.phase())
                + ", required acks " + group.requiredAcks() + ", DNS shows epoch "
                + group.dns().publishedEpoch()
                + (group.maintenance().pause() == null ? "" : ", paused")
                + (group.minPosition().isEmpty() ? "" : ", min position " + group.minPosition()));
        print("members: "
                + group.members().values().stream()
                        .map(MasterScenario::describeMember)
                        .collect(Collectors.joining(", ")));
        Arbiter currentLeader = leader;
        if (currentLeader != null) {
            currentLeader.reportsOf(GROUP).values().forEach(lastReport -> printCluster(currentLeader, lastReport));
        }
    }

    private void printCluster(Arbiter currentLeader, ReceivedReport lastReport) {
        MemberReport report = lastReport.report();
        ClusterNode node = report.node();
        if (node == null) {
            return;
        }
        if (nanos() - lastReport.arrivedNanos() >= settings.heartbeatTimeoutMillis() * 1_000_000L) {
            print("cluster " + report.member() + ": no elected node reports; nodes: "
                    + String.join("; ", currentLeader.describeNodes(GROUP, report.member(), nanos())));
        } else {
            print("cluster " + report.member() + ": reachable at "
                    + String.join(", ", node.nodes().keySet())
                    + report.problems().stream().map(p -> "; " + p).collect(Collectors.joining()));
        }
    }

    /** Commits the members that the leader considers healthy now, and prints the group's resulting DNS records. */
    private void printDns(ScenarioLine line) {
        line.requireAtMost(0);
        Arbiter currentLeader = requireLeader(line);
        LogEntry entry = currentLeader.decideServing(nanos(), wallMillis());
        if (entry != null) {
            apply(entry);
            currentLeader.onProposalEnded(entry.group());
        }
        // DNS records need IP addresses, but scenario files name hosts after their members.
        Group group = Objects.requireNonNull(state.group(GROUP));
        TreeMap<String, String> hostsByAddress = new TreeMap<>();
        TreeMap<String, SortedSet<String>> addresses = new TreeMap<>();
        for (String member : group.members().keySet()) {
            for (String host : group.hostsOf(member)) {
                String address = "10.0.0." + (100 + hostsByAddress.size());
                hostsByAddress.put(address, host);
                addresses.computeIfAbsent(member, name -> new TreeSet<>()).add(address);
            }
        }
        ClusterState withAddresses = new DnsEntries.ServingChanged(
                        new TreeMap<>(Map.of(
                                GROUP, new ServingMembers(group.dns().serving().healthy(), addresses))),
                        wallMillis())
                .applyTo(state, Long.MAX_VALUE);
        GroupRecordPlanner.Plan plan = new GroupRecordPlanner("{group}-rw", "{group}-ro", 1)
                .plan(Objects.requireNonNull(withAddresses.group(GROUP)));
        print("epoch " + plan.records().epoch());
        plan.records()
                .names()
                .forEach(name -> print(name.name() + " -> "
                        + name.addresses().stream()
                                .map(hostsByAddress::get)
                                .sorted()
                                .toList()));
        plan.problems().forEach(this::print);
    }

    private static String describeMember(Member member) {
        return member.name() + " "
                + member.status().name().toLowerCase(Locale.ROOT).replace('_', '-')
                + (member.status() == MembershipStatus.IN_SYNC && member.ackRole() != AckRole.SYNC
                        ? " (" + member.ackRole().name().toLowerCase(Locale.ROOT) + ")"
                        : "");
    }

    private static String describePhase(Phase phase) {
        return phase.getClass().getSimpleName().toLowerCase(Locale.ROOT);
    }

    private static String describeGoal(Goal goal) {
        PreparationTask task = goal.task();
        return goal.role().name().toLowerCase(Locale.ROOT) + " at epoch " + goal.epoch() + " of term " + goal.term()
                + (goal.source() == null ? "" : ", source " + goal.source().host())
                + (goal.target() instanceof RoleGoal.Replica replica && replica.sendsAcks() ? ", sends acks" : "")
                + (goal.target() instanceof RoleGoal.Replica stopped && stopped.needed() != NeededThreads.NONE
                        ? ", needs " + stopped.needed().name().toLowerCase(Locale.ROOT)
                        : "")
                + (goal.target() instanceof RoleGoal.Rebuild rebuild && rebuild.automatic()
                        ? ", " + rebuild.maxMibPerSecond() + " MiB/s"
                        : "")
                + (goal.target() instanceof RoleGoal.Replica behind && behind.barrier() != null
                        ? ", complete at " + behind.barrier()
                        : "")
                + (goal.target().position().isEmpty()
                        ? ""
                        : ", up to " + goal.target().position())
                + (goal.leaseMillis() == 0
                        ? ""
                        : ", lease " + goal.leaseMillis() + " ms, required acks " + goal.requiredAcks())
                + (goal.target() instanceof RoleGoal.Primary primary && primary.driftPending() ? ", drift pending" : "")
                + (goal.target() instanceof RoleGoal.Primary primary && primary.restartId() != 0
                        ? ", restart lease " + primary.restartId()
                        : "")
                + (goal.target() instanceof RoleGoal.Primary primary && primary.switchoverStarted()
                        ? ", switchover started"
                        : "")
                + (goal.target() instanceof RoleGoal.Primary primary
                                && !primary.replicated().isEmpty()
                        ? ", releases " + primary.replicated()
                        : "")
                + (goal.peers().peers().isEmpty()
                        ? ""
                        : goal.role() == TargetRole.REPLICA
                                ? ", probes " + goal.peers().names()
                                : ", peers " + goal.peers().names()
                                        + (goal.peers().leaseEnabled()
                                                ? " (peer lease enabled)"
                                                : " (peer lease not enabled yet)"))
                + (goal.errant().inspect().isEmpty()
                        ? ""
                        : ", inspects " + goal.errant().inspect())
                + (goal.errant().accept().isEmpty()
                        ? ""
                        : ", records " + goal.errant().accept())
                + (task == null || task.action() == Action.PLAN ? "" : ", task " + task.action())
                + " (" + goal.reason() + ")";
    }

    /** Prints the position beyond which a member's transactions are saved before its rebuild. */
    private void printSaved(ScenarioLine line) {
        Goal goal = requireLeader(line).goal(GROUP, line.argument(0, "member"));
        print(
                goal != null && goal.target() instanceof RoleGoal.Rebuild rebuild
                        ? "saves what is beyond " + rebuild.savedBeyond()
                        : "no rebuild");
    }

    private static String describeEntry(LogEntry proposal) {
        LogEntry entry = proposal.unwrapped();
        String suffix = "";
        if (entry instanceof SwitchEntries.CandidateSelected selected) {
            suffix = ": " + selected.candidate() + " up to " + selected.targetPosition() + ", compatible: "
                    + selected.compatible() + ", " + selected.proof().basis().label() + ", loss: "
                    + selected.proof().loss().describe();
        }
        return ScenarioFile.kind(entry.getClass()) + suffix;
    }

    private void print(String text) {
        if (!muted) {
            outputListener.accept(text);
            out.print(nowMillis - startMillis, GtidShorthand.abbreviate(text));
        }
    }

    long nanos() {
        return nowMillis * 1_000_000 + arrivals;
    }

    long wallMillis() {
        return WALL_CLOCK_START_MILLIS + nowMillis;
    }
}
