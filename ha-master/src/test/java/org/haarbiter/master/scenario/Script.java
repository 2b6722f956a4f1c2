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
import java.util.stream.Collectors;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.MastersView;
import org.haarbiter.admin.OutageView;
import org.haarbiter.admin.SwitchView;
import org.haarbiter.master.admin.AdminBackend;
import org.haarbiter.master.admin.AdminException;
import org.haarbiter.master.admin.GroupLines;
import org.haarbiter.master.admin.MasterFacts;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.hearing.Blocking;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Hooks;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Policies;
import org.haarbiter.master.core.hearing.Storms;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Drills;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Invariants;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.NameEntries;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.Serving;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Switches;
import org.haarbiter.master.core.state.TrafficClass;
import org.haarbiter.master.names.WantedNamesOfGroup;
import org.haarbiter.scenario.Line;
import org.haarbiter.scenario.Transcript;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Problem;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * Plays one transcript against three masters' cores and one log. Column 0 holds inputs and comments, what the cores said is
 * indented. Time is a number; each wait is cut into heartbeats of {@value #HEARTBEAT_MILLIS} ms. The verbs are in docs/development.md.
 */
final class Script {
    static final int HEARTBEAT_MILLIS = 100;

    private static final String GROUP = "shop";
    private static final long WALL_AT_START = 1_000_000_000_000L;
    private static final String VERBS =
            "limits, leader, deposed, cut, steady, hear, send, arrive, obey, wait, frozen, commit, fail, replay, names,"
                    + " promote, switchover, failover, demote, rebuild, pause, resume, policy, class, expect, forget, ack, drills, drill, fence, unfence, confirm, schedule, unschedule, hook, site, downtime, why, show, outage, restart, reboot, apply, backup, restore, repair, problems, dns";

    private static final MasterFacts FACTS = new MasterFacts(
            "test",
            "m1",
            "m1",
            1,
            1,
            List.of(),
            new MastersView.Dates(0, 0),
            MasterFacts.Zone.NONE,
            group -> null,
            group -> List.of(),
            List.of());

    private final Transcript out = new Transcript();
    private final TreeMap<String, Peer> peers = new TreeMap<>();
    private final TreeMap<String, String> saidGoals = new TreeMap<>();
    private final List<Entry> entries = new ArrayList<>();
    /** Heartbeats that are on their way, with their members. */
    private final List<Map.Entry<String, Heartbeat>> sent = new ArrayList<>();

    private final TreeMap<String, Arbiter> masters = new TreeMap<>();
    /** Of each master the members that it doesn't hear. */
    private final TreeMap<String, TreeSet<String>> unheard = new TreeMap<>();

    private Limits limits = new Limits(
            1_500,
            3_000,
            100,
            1_000,
            new Limits.Waits(5_000, 2_000, 10_000),
            Policies.of(Policy.LOSSLESS),
            WhenArbiterLost.HOLD,
            Storms.usual(1_500),
            Blocking.NONE,
            10_000,
            Hooks.NONE);
    private ClusterState state = ClusterState.empty();
    private ClusterState backup = ClusterState.empty();
    private long index;
    private long arrivals;
    private long nowMillis = 1_000_000;
    private long startMillis = nowMillis;
    private @Nullable Arbiter leader;
    private @Nullable Entry proposed;
    private @Nullable Arbiter proposer;
    private String saidHold = "";
    private boolean silent;

    /** The transcript with its outputs derived anew. */
    static String play(String file, String text) {
        Script script = new Script();
        return script.out.play(file, text, script::input);
    }

    private void input(Line line) {
        if (masters.isEmpty() && !line.verb().equals("limits")) {
            for (String name : List.of("m1", "m2", "m3")) {
                masters.put(name, new Arbiter(limits, Masters.ALONE, nanos()));
            }
        }
        switch (line.verb()) {
            case "limits" -> limits(line);
            case "leader" -> leader(line);
            case "deposed" -> deposed(line);
            case "cut" -> {
                line.atMost(2);
                unheard.computeIfAbsent(master(line), m -> new TreeSet<>()).add(line.argument(1, "member"));
            }
            case "steady" -> steady(line);
            case "hear" -> heartbeat(told(line));
            case "send" -> {
                String name = told(line);
                sent.add(Map.entry(name, Objects.requireNonNull(peers.get(name)).heartbeat()));
            }
            case "arrive" -> {
                line.atMost(0);
                sent.forEach(heartbeat -> arrived(heartbeat.getKey(), heartbeat.getValue()));
                sent.clear();
            }
            case "obey" -> members(line, line.arguments()).forEach(this::obey);
            case "wait" -> waiting(line);
            case "frozen" -> {
                // The machine of this master stood still: heartbeats were lost, nothing was looked at.
                nowMillis += line.millis(line.argument(0, "time"), "a time");
                line.atMost(1);
            }
            case "commit" -> commit(line);
            case "fail" -> fail(line);
            case "replay" -> replay(line);
            case "names" ->
                leading(line)
                        .namesServed(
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
                    "ack",
                    "release",
                    "take-over",
                    "forget" -> command(line);
            case "expect" -> judge(leading(line), expect(line));
            case "schedule" ->
                judge(
                        leading(line),
                        new Command.Schedule(
                                GROUP,
                                line.arguments().size() > 1 ? line.argument(1, "member") : null,
                                wall() + line.number(line.argument(0, "time"), "in how many ms"),
                                "ann",
                                "work on the rack"));
            case "confirm" -> judge(leading(line), confirm(line));
            case "unschedule" -> judge(leading(line), new Command.Unschedule(GROUP, "ann", "another night"));
            case "fence" ->
                judge(
                        leading(line),
                        new Command.Fence(GROUP, line.argument(0, "member"), "ann", "its disk is replaced"));
            case "unfence" ->
                judge(
                        leading(line),
                        new Command.Unfence(GROUP, line.argument(0, "member"), "ann", "it has a new disk"));
            case "drills" -> {
                line.atMost(1);
                Drills drills = line.oneOf(Drills.class, line.argument(0, "what is allowed"), "what is allowed");
                judge(
                        leading(line),
                        new Command.ChangePolicy(
                                GROUP, null, null, null, null, null, drills, "ann", "it is to be proved"));
            }
            case "drill" -> {
                line.atMost(1);
                judge(
                        leading(line),
                        new Command.Drill(GROUP, line.arguments().equals(List.of("kill")), "ann", "every month"));
            }
            case "class" -> judge(leading(line), trafficClass(line));
            case "hook" -> hook(line);
            case "site" -> judge(leading(line), ofSite(line));
            case "downtime" -> {
                line.atMost(1);
                judge(
                        leading(line),
                        new Command.StartDowntime(GROUP, line.argument(0, "member"), 60_000, "ann", "another disk"));
            }
            case "why" -> why(line);
            case "show" -> show(line);
            case "outage" -> outage(line);
            case "restart" -> restart(line).applied(state, nanos());
            case "reboot" -> restart(line);
            case "apply" -> masters.values().forEach(master -> master.applied(state, nanos()));
            case "backup" -> backup = state;
            case "restore" -> restore(line);
            case "repair" ->
                judge(
                        leading(line),
                        new Command.RaiseEpoch(
                                GROUP,
                                line.number(line.argument(0, "epoch"), "the epoch in the DNS"),
                                "ann",
                                "after a restore"));
            case "problems" -> problems(line);
            case "dns" -> dns(line);
            default -> throw line.wrong("unknown verb '" + line.verb() + "' (known: " + VERBS + ")");
        }
        look();
    }

    private void limits(Line line) {
        if (!masters.isEmpty()) {
            throw line.wrong("limits must come first");
        }
        for (String word : line.arguments()) {
            String[] parts = line.pair(word);
            int silence = limits.silenceMillis();
            int lease = limits.leaseMillis();
            int gather = limits.gatherMillis();
            int drain = limits.waits().drainMillis();
            Policies policies = limits.policies();
            int noAcknowledger = limits.waits().noAcknowledgerMillis();
            Blocking blocking = limits.blocking();
            Hooks hooks = limits.hooks();
            switch (parts[0]) {
                case "silence" -> silence = line.millis(parts[1], "the silence");
                case "lease" -> lease = line.millis(parts[1], "the lease");
                case "gather" -> gather = line.millis(parts[1], "the gathering time");
                case "drain" -> drain = line.millis(parts[1], "the draining time");
                case "durability" ->
                    policies = Policies.of(
                            switch (parts[1]) {
                                case "lossless" -> Policy.LOSSLESS;
                                case "degrading" ->
                                    new Policy(
                                            Durability.LOSSLESS, 0, 0, OnNoAcknowledger.DEGRADE, Policy.USUAL_PRIORITY);
                                case "blocking" ->
                                    new Policy(
                                            Durability.LOSSLESS, 0, 0, OnNoAcknowledger.BLOCK, Policy.USUAL_PRIORITY);
                                case "available" -> Policy.AVAILABLE;
                                default ->
                                    throw line.wrong("durability is '" + parts[1]
                                            + "' (must be lossless, degrading, blocking or available)");
                            });
                case "max-lag" ->
                    policies = Policies.of(new Policy(
                            Durability.BOUNDED,
                            line.millis(parts[1], "the limit"),
                            0,
                            OnNoAcknowledger.WAIT,
                            Policy.USUAL_PRIORITY));
                case "block" -> {
                    int first = line.millis(parts[1], "the wait after a failover");
                    blocking = new Blocking(first, 8 * first, 100 * first);
                }
                case "hook" ->
                    hooks = new Hooks(line.millis(parts[1], "the hook's time"), hooks.unplannedMillis(), false);
                case "hook-wait" -> hooks = new Hooks(hooks.plannedMillis(), line.millis(parts[1], "the wait"), false);
                case "no-acknowledger" -> noAcknowledger = line.millis(parts[1], "the patience");
                default ->
                    throw line.wrong(
                            "unknown limit '" + parts[0]
                                    + "' (known: silence, lease, gather, drain, durability, max-lag, no-acknowledger, block, hook, hook-wait)");
            }
            limits = new Limits(
                    silence,
                    lease,
                    100,
                    gather,
                    new Limits.Waits(drain, 2_000, noAcknowledger),
                    policies,
                    WhenArbiterLost.HOLD,
                    limits.storms(),
                    blocking,
                    limits.readMaxLagMillis(),
                    hooks);
        }
    }

    private void leader(Line line) {
        Arbiter next = masters.get(master(line));
        int term = line.number(line.argument(1, "term"), "a term");
        line.atMost(2);
        depose();
        Objects.requireNonNull(next).leaderStarted(term, nanos());
        leader = next;
    }

    private String master(Line line) {
        String name = line.argument(0, "master");
        if (!masters.containsKey(name)) {
            throw line.wrong("'" + name + "' isn't a master (known: " + masters.keySet() + ")");
        }
        return name;
    }

    private void deposed(Line line) {
        line.atMost(0);
        leading(line);
        depose();
    }

    private void depose() {
        Arbiter old = leader;
        if (old != null) {
            old.leaderStopped();
        }
        leader = null;
        saidHold = "";
    }

    private Arbiter leading(Line line) {
        Arbiter present = leader;
        if (present == null) {
            throw line.wrong("nobody leads (say: leader m1 1)");
        }
        return present;
    }

    /** Adopts a group whose first member is the primary, and brings it to rest; only the end is in the transcript. */
    private void steady(Line line) {
        leading(line);
        silent = true;
        String first = line.argument(0, "primary");
        for (String name : line.arguments()) {
            Peer peer = peers.computeIfAbsent(name, n -> new Peer(GROUP, n));
            if (!name.equals(first)) {
                peer.set(line, "source", first);
            }
        }
        List<String> all = List.copyOf(peers.keySet());
        tick(line, 2_500, all);
        for (int i = 0; i < 8; i++) {
            if (proposed != null) {
                commit(line);
            }
            all.forEach(this::obey);
            peer(line, first).set(line, "attached", Integer.toString(all.size() - 1));
            leading(line).namesServed(GROUP, 1, Collections.emptySortedSet(), nanos());
            tick(line, HEARTBEAT_MILLIS, all);
        }
        silent = false;
        show(line);
        startMillis = nowMillis;
    }

    /** The member that a line tells something of. */
    private String told(Line line) {
        String name = line.argument(0, "member");
        Peer peer = peers.computeIfAbsent(name, n -> new Peer(GROUP, n));
        for (String word : line.arguments().subList(1, line.arguments().size())) {
            String[] parts = line.pair(word);
            peer.set(line, parts[0], parts[1]);
        }
        return name;
    }

    private void heartbeat(String name) {
        arrived(name, Objects.requireNonNull(peers.get(name)).heartbeat());
    }

    private void arrived(String name, Heartbeat heartbeat) {
        // No two heartbeats arrive at the same moment: rules ask which was first.
        arrivals++;
        boolean answered = false;
        for (Map.Entry<String, Arbiter> master : masters.entrySet()) {
            if (unheard.getOrDefault(master.getKey(), new TreeSet<>()).contains(name)) {
                continue;
            }
            Arbiter arbiter = master.getValue();
            Problem problem = arbiter.heard(heartbeat, nanos());
            if (arbiter == leader) {
                answered = problem == null && arbiter.accepts(heartbeat);
                if (problem != null) {
                    say("not believed: " + problem);
                }
            }
        }
        Arbiter present = answered && heartbeat.sighting().reached() ? leader : null;
        Peer peer = Objects.requireNonNull(peers.get(name));
        Goal goal = present == null ? null : present.goal(GROUP, peer.member());
        if (present == null || goal == null) {
            return;
        }
        peer.answered(goal);
        if (goal.leaseMillis() > 0) {
            present.granted(GROUP, peer.member(), goal, nanos());
        }
    }

    private void obey(String name) {
        Arbiter present = leader;
        Peer peer = Objects.requireNonNull(peers.get(name));
        Goal goal = present == null ? null : present.goal(GROUP, peer.member());
        if (goal != null) {
            peer.obey(goal);
        }
        heartbeat(name);
    }

    private void waiting(Line line) {
        int millis = line.millis(line.argument(0, "time"), "a time");
        List<String> hearing = List.of();
        if (line.arguments().size() > 1) {
            if (!line.arguments().get(1).equals("hearing")) {
                throw line.wrong(
                        "'" + line.arguments().get(1) + "' isn't expected (wait MS [hearing MEMBER... | all])");
            }
            hearing = members(line, line.arguments().subList(2, line.arguments().size()));
        }
        tick(line, millis, hearing);
    }

    private void tick(Line line, int millis, List<String> hearing) {
        if (millis % HEARTBEAT_MILLIS != 0) {
            throw line.wrong(millis + " ms isn't a whole number of heartbeats of " + HEARTBEAT_MILLIS + " ms");
        }
        for (int passed = 0; passed < millis; passed += HEARTBEAT_MILLIS) {
            nowMillis += HEARTBEAT_MILLIS;
            hearing.forEach(this::heartbeat);
            look();
        }
    }

    private List<String> members(Line line, List<String> names) {
        if (names.isEmpty()) {
            throw line.wrong("the members are missing (names, or all)");
        }
        if (names.equals(List.of("all"))) {
            return List.copyOf(peers.keySet());
        }
        names.forEach(name -> peer(line, name));
        return names;
    }

    private Peer peer(Line line, String name) {
        Peer peer = peers.get(name);
        if (peer == null) {
            throw line.wrong("nothing was heard of '" + name + "' yet (known: " + peers.keySet() + ")");
        }
        return peer;
    }

    private void commit(Line line) {
        Entry entry = proposed;
        if (entry == null) {
            throw line.wrong("nothing is proposed");
        }
        line.atMost(line.verb().equals("steady") ? Integer.MAX_VALUE : 0);
        apply(entry);
        end();
    }

    private void fail(Line line) {
        if (proposed == null) {
            throw line.wrong("nothing is proposed");
        }
        line.atMost(0);
        end();
    }

    private void end() {
        Objects.requireNonNull(proposer).proposalEnded(GROUP);
        proposed = null;
        proposer = null;
    }

    private void apply(Entry entry) {
        ClusterState before = state;
        index++;
        state = entry.applyTo(state, index);
        String broken = Invariants.broken(before, state, entry);
        if (broken != null) {
            throw new IllegalStateException("after " + entry + ": " + broken);
        }
        masters.values().forEach(master -> master.applied(state, nanos()));
        if (state.equals(before)) {
            say("log: it came too late and changes nothing");
            return;
        }
        AuditEvent event = state.recent().get(state.recent().size() - 1);
        say("log: " + event.kind() + " by " + event.by() + ": " + event.text());
    }

    private void replay(Line line) {
        int number = line.number(line.argument(0, "number"), "the number of a proposal since steady");
        line.atMost(1);
        if (number < 1 || number > entries.size()) {
            throw line.wrong("there are proposals 1 to " + entries.size());
        }
        apply(entries.get(number - 1));
    }

    private void command(Line line) {
        Arbiter present = leading(line);
        List<String> words = new ArrayList<>(line.arguments());
        boolean accept = List.of("promote", "failover").contains(line.verb()) && words.remove("--accept-data-loss");
        boolean fleet = words.remove("fleet");
        long forMillis = 0;
        if (line.verb().equals("pause") && words.size() == 2 && words.get(0).equals("for")) {
            forMillis = line.number(words.get(1), "for how many ms");
            words.clear();
        }
        boolean drillReason = words.remove("reason-says-drill");
        boolean reasoned = !words.remove("without-reason");
        String group = fleet ? "" : GROUP;
        String reason = drillReason ? "drill: only in name" : reasoned ? "work on the rack" : "";
        boolean named =
                List.of("promote", "demote", "rebuild", "remove", "policy").contains(line.verb());
        boolean mayName = List.of("switchover", "failover").contains(line.verb());
        if (words.size() != (named ? 1 : 0) && !(mayName && words.size() == 1)) {
            throw line.wrong(
                    "must be promote MEMBER [--accept-data-loss], switchover [MEMBER], failover [MEMBER] [--accept-data-loss], demote MEMBER, rebuild MEMBER, remove MEMBER, policy DURABILITY,"
                            + " forget, release, take-over, ack, pause [fleet] [for MILLIS] or resume [fleet]");
        }
        Command command = switch (line.verb()) {
            case "promote" -> new Command.Promote(group, words.get(0), accept, "ann", reason);
            case "rebuild" -> new Command.Rebuild(group, words.get(0), null, "ann", reason);
            case "remove" -> new Command.RemoveMember(group, words.get(0), "ann", reason);
            case "switchover" -> new Command.Switchover(group, words.isEmpty() ? null : words.get(0), "ann", reason);
            case "failover" ->
                new Command.Failover(group, words.isEmpty() ? null : words.get(0), accept, "ann", reason);
            case "demote" -> new Command.Demote(group, words.get(0), "ann", reason);
            case "policy" ->
                new Command.ChangePolicy(
                        group,
                        line.oneOf(Durability.class, words.get(0), "durability"),
                        null,
                        null,
                        null,
                        null,
                        null,
                        "ann",
                        reason);
            case "pause" -> new Command.Pause(group, "ann", reason, forMillis);
            case "forget" -> new Command.ForgetGroup(group, "ann", reason);
            case "release" -> new Command.ReleaseGroup(group, "east", "ann", reason);
            case "take-over" -> new Command.TakeOverGroup(group, false, "ann", reason);
            case "ack" -> new Command.Acknowledge(group, "ann", reason);
            default -> new Command.Resume(group, "ann", reason);
        };
        judge(present, command);
    }

    /** The confirmation of new hosts, each given as MEMBER=HOST. */
    private Command confirm(Line line) {
        TreeMap<String, MemberEntries.Move> moves = new TreeMap<>();
        for (String word : line.arguments()) {
            String[] parts = line.pair(word);
            Endpoint from =
                    Objects.requireNonNull(state.group(GROUP)).member(parts[0]).address();
            moves.put(parts[0], new MemberEntries.Move(from, Peer.address(parts[1])));
        }
        return new Command.ConfirmAddresses(GROUP, moves, "ann", "new network");
    }

    /** MySQL servers at the addresses of these members; the last word may be a durability. */
    private static Command expect(Line line) {
        TreeSet<Endpoint> members = new TreeSet<>();
        Durability durability = null;
        for (String word : line.arguments()) {
            if (word.startsWith("durability=")) {
                durability = line.oneOf(Durability.class, line.pair(word)[1], "durability");
            } else {
                members.add(Peer.address(word));
            }
        }
        return new Command.ExpectGroup(
                "mysql",
                PositionKind.MYSQL_GTID,
                members,
                new Command.ChangePolicy(GROUP, durability, null, null, null, null, null, "ann", "moving over"));
    }

    /** NAME, and pause, resume, evacuate, stop, return or end. */
    private static Command ofSite(Line line) {
        line.atMost(2);
        String site = line.argument(0, "site");
        String act = line.argument(1, "act");
        return switch (act) {
            case "pause" -> new Command.PauseSite(site, "ann", "work on the power", 0);
            case "resume" -> new Command.ResumeSite(site, "ann", "the power is back");
            default ->
                new Command.Evacuate(site, line.oneOf(Evacuation.Act.class, act, "act"), 4, "ann", "work on the power");
        };
    }

    /** NAME, and removed, primary, replicas, or MEMBER[,MEMBER] fall-back=WORD. */
    private static Command trafficClass(Line line) {
        line.atMost(3);
        String rule = line.argument(1, "rule");
        TrafficClass trafficClass = switch (rule) {
            case "removed" -> TrafficClass.REMOVED;
            case "primary", "replicas" ->
                new TrafficClass(
                        line.oneOf(TrafficClass.Follows.class, rule, "rule"),
                        new TreeSet<>(),
                        TrafficClass.FallBack.NONE);
            default ->
                new TrafficClass(
                        TrafficClass.Follows.MEMBERS,
                        new TreeSet<>(List.of(rule.split(","))),
                        line.oneOf(
                                TrafficClass.FallBack.class, line.pair(line.argument(2, "fall-back"))[1], "fall-back"));
        };
        return new Command.SetClass(GROUP, line.argument(0, "name"), trafficClass, "ann", "the sale");
    }

    private void judge(Arbiter present, Command command) {
        Outcome outcome = present.command(command, nanos(), wall());
        Entry entry = outcome.entry();
        say((entry == null ? "refused: " : "accepted: ") + outcome.sentence());
        if (entry != null) {
            proposes(present, entry);
            say("proposes " + kind(entry));
        }
    }

    private void proposes(Arbiter by, Entry entry) {
        proposed = entry;
        proposer = by;
        if (!silent) {
            entries.add(entry);
        }
    }

    /** What the leader's thread does after each input: looks at the group, and at what its members should be told. */
    private void look() {
        for (Arbiter master : masters.values()) {
            if (master != leader) {
                master.decide(nanos(), wall());
            }
        }
        Arbiter present = leader;
        if (present == null) {
            return;
        }
        Entry entry = present.decide(GROUP, nanos(), wall());
        if (entry == null) {
            // As with each tick, when the groups are asked in the order of their importance.
            entry = present.decide(nanos(), wall()).stream().findFirst().orElse(null);
        }
        if (entry != null) {
            Explanation acting = ending(present);
            proposes(present, entry);
            say(acting.rule() + " acts: " + acting.sentence());
            say("proposes " + kind(entry));
            saidHold = "";
        } else if (proposed == null) {
            Explanation holding = ending(present);
            // A time that grows with each heartbeat is no news.
            String hold = holding.outcome().equals("holds")
                    ? holding.rule() + " " + holding.sentence().replaceAll("[0-9]+ ms", "N ms")
                    : "";
            if (!hold.isEmpty() && !hold.equals(saidHold)) {
                say(holding);
            }
            saidHold = hold;
        }
        TreeSet<String> members = new TreeSet<>();
        peers.values().forEach(peer -> members.add(peer.member()));
        for (String member : members) {
            Goal goal = present.goal(GROUP, member);
            String text = goal == null ? "" : text(goal);
            if (goal != null && !text.equals(saidGoals.get(member))) {
                say("goal of " + member + ": " + text);
                saidGoals.put(member, text);
            }
        }
    }

    /** The rule that acts or holds, or the last one. */
    private Explanation ending(Arbiter present) {
        List<Explanation> all = present.why(GROUP, nanos(), wall());
        for (Explanation one : all) {
            if (one.outcome().equals("acts") || one.outcome().equals("holds")) {
                return one;
            }
        }
        return all.get(all.size() - 1);
    }

    private void why(Line line) {
        Arbiter present = leading(line);
        line.atMost(1);
        List<Explanation> all = present.why(GROUP, nanos(), wall());
        if (line.arguments().isEmpty()) {
            all.forEach(this::say);
            return;
        }
        String wanted = line.arguments().get(0);
        List<Explanation> named =
                all.stream().filter(e -> e.rule().name().equals(wanted)).toList();
        if (named.isEmpty()) {
            throw line.wrong("'" + wanted + "' isn't a rule (known: " + List.of(Rule.values()) + ")");
        }
        named.forEach(this::say);
    }

    /** As hactl status shows them. */
    private void problems(Line line) {
        line.atMost(0);
        GroupSummary summary = new GroupLines().of(leading(line), FACTS, GROUP, nanos(), wall());
        say("the group is " + summary.state());
        summary.problems().forEach(this::say);
    }

    private void say(Problem problem) {
        say(problem.severity() + " " + problem + (problem.command().isEmpty() ? "" : " -> " + problem.command()));
    }

    /** Prints the outage of each switch as the API reports it, oldest first. */
    private void outage(Line line) {
        line.atMost(0);
        AdminBackend.LogQuery all = new AdminBackend.LogQuery(GROUP, 0, 100, 0, 0, Long.MAX_VALUE, null, null, null);
        List<SwitchView> switches;
        try {
            switches =
                    new ArrayList<>(Views.log(state.recent(), state, FACTS, all).switches());
        } catch (AdminException e) {
            throw line.wrong("the log can't be read: " + e.getMessage());
        }
        Collections.reverse(switches);
        for (SwitchView one : switches) {
            OutageView outage = one.times().outage();
            say("epoch " + one.epoch() + ", " + one.kind() + (one.origin().drill() ? " (drill)" : "") + ", "
                    + one.outcome() + ": "
                    + (outage == null
                            ? "no outage"
                            : "total " + outage.totalMillis() + ", detection " + outage.detectionMillis()
                                    + ", failover " + outage.failoverMillis()
                                    + (outage.lowerBound() ? ", lower bound" : "")));
        }
    }

    /** A master restarts as a follower, and has not applied its snapshot yet. */
    private Arbiter restart(Line line) {
        String name = master(line);
        line.atMost(1);
        if (masters.get(name) == leader) {
            depose();
        }
        StateCodec codec = new StateCodec();
        try {
            state = codec.state(codec.state(state));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Arbiter restarted = new Arbiter(limits, Masters.ALONE, nanos());
        masters.put(name, restarted);
        return restarted;
    }

    /** All masters start again with the state of the last {@code backup}, or empty if there was none. */
    private void restore(Line line) {
        line.atMost(0);
        depose();
        proposed = null;
        state = backup;
        saidGoals.clear();
        masters.replaceAll((name, lost) -> new Arbiter(limits, Masters.ALONE, nanos()));
        masters.values().forEach(master -> master.applied(state, nanos()));
    }

    private void say(Explanation one) {
        say(one.rule() + " " + one.outcome() + (one.sentence().isEmpty() ? "" : ": " + one.sentence()));
    }

    /** The hook before the newest switch has ended: ended, or veto. */
    private void hook(Line line) {
        line.atMost(1);
        String how = line.argument(0, "end");
        if (!List.of("ended", "veto").contains(how)) {
            throw line.wrong("'" + how + "' (must be ended or veto)");
        }
        Group group = state.group(GROUP);
        Switches.Switch now = group == null ? null : group.switches().underWay();
        if (now == null) {
            throw line.wrong("no switch is under way");
        }
        leading(line).hookEnded(GROUP, now.index(), how.equals("veto") ? "vetoed: the backup isn't done" : "");
    }

    private void show(Line line) {
        line.atMost(line.verb().equals("steady") ? Integer.MAX_VALUE : 0);
        Group group = state.group(GROUP);
        if (group == null) {
            say("the group isn't adopted");
            return;
        }
        say("group: epoch " + group.epoch() + ", primary " + group.primary() + ", " + phase(group.phase())
                + ", commits wait for " + group.acknowledgers() + ", DNS shows epoch "
                + group.names().publishedEpoch()
                + (group.maintenance().pause() == null ? "" : ", paused")
                + (group.floor().isEmpty() ? "" : ", floor " + group.floor()));
        say("members: " + group.members().values().stream().map(Script::member).collect(Collectors.joining(", ")));
        Arbiter leading = leader;
        if (leading != null) {
            leading.heardOf(GROUP).values().forEach(heard -> showCluster(leading, heard));
        }
    }

    private void showCluster(Arbiter leading, Heard heard) {
        Sighting said = heard.sighting();
        ClusterNode node = said.node();
        if (node == null) {
            return;
        }
        if (nanos() - heard.arrivedNanos() >= limits.silenceMillis() * 1_000_000L) {
            say("cluster " + said.member() + ": nobody speaks for it; of its nodes "
                    + String.join("; ", leading.nodesOf(GROUP, said.member(), nanos())));
        } else {
            say("cluster " + said.member() + ": clients find it at "
                    + String.join(", ", node.nodes().keySet())
                    + said.problems().stream().map(p -> "; " + p).collect(Collectors.joining()));
        }
    }

    /** Whom the leader finds well now, committed at once, and what the zone shall therefore say of the group. */
    private void dns(Line line) {
        line.atMost(0);
        Arbiter leading = leading(line);
        Entry found = leading.serving(nanos(), wall());
        if (found != null) {
            apply(found);
            leading.proposalEnded(found.group());
        }
        // Names lead to IP addresses only, and transcripts call hosts by their members.
        Group group = Objects.requireNonNull(state.group(GROUP));
        TreeMap<String, String> hostAt = new TreeMap<>();
        TreeMap<String, SortedSet<String>> addresses = new TreeMap<>();
        for (String member : group.members().keySet()) {
            for (String host : group.hostsOf(member)) {
                String address = "10.0.0." + (100 + hostAt.size());
                hostAt.put(address, host);
                addresses.computeIfAbsent(member, name -> new TreeSet<>()).add(address);
            }
        }
        ClusterState numbered = new NameEntries.ServingChanged(
                        new TreeMap<>(Map.of(
                                GROUP, new Serving(group.names().serving().well(), addresses))),
                        wall())
                .applyTo(state, Long.MAX_VALUE);
        WantedNamesOfGroup.Reading reading =
                new WantedNamesOfGroup("{group}-rw", "{group}-ro", 1).of(Objects.requireNonNull(numbered.group(GROUP)));
        say("epoch " + reading.names().epoch());
        reading.names()
                .names()
                .forEach(name -> say(name.name() + " -> "
                        + name.addresses().stream().map(hostAt::get).sorted().toList()));
        reading.problems().forEach(this::say);
    }

    private static String member(Member member) {
        return member.name() + " " + member.standing().name().toLowerCase(Locale.ROOT);
    }

    private static String phase(Phase phase) {
        return phase.getClass().getSimpleName().toLowerCase(Locale.ROOT);
    }

    private static String text(Goal goal) {
        return goal.role().name().toLowerCase(Locale.ROOT) + " at epoch " + goal.epoch() + " of term " + goal.term()
                + (goal.source() == null ? "" : ", source " + goal.source().host())
                + (goal.acknowledges() ? ", acknowledges" : "")
                + (goal.upTo().isEmpty() ? "" : ", up to " + goal.upTo())
                + (goal.leaseMillis() == 0
                        ? ""
                        : ", lease " + goal.leaseMillis() + " ms, commits wait for " + goal.acknowledgers())
                + (goal.peers().peers().isEmpty()
                        ? ""
                        : ", peers " + goal.peers().names()
                                + (goal.peers().hold() ? " may permit it to go on" : " are to be known"))
                + " (" + goal.reason() + ")";
    }

    private static String kind(Entry entry) {
        String more = "";
        if (entry instanceof SwitchEntries.CandidateChosen chosen) {
            more = ": " + chosen.candidate() + " up to " + chosen.upTo() + ", behind it: " + chosen.behind();
        }
        return Transcript.kind(entry.getClass()) + more;
    }

    private void say(String text) {
        if (!silent) {
            out.say(nowMillis - startMillis, Letters.brief(text));
        }
    }

    private long nanos() {
        return nowMillis * 1_000_000 + arrivals;
    }

    private long wall() {
        return WALL_AT_START + nowMillis;
    }
}
