package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.hearing.Blocking;
import org.haarbiter.master.core.hearing.Hooks;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Policies;
import org.haarbiter.master.core.hearing.Storms;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.PromiseEntries;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;

/** Masters, groups, agents, servers, network, clients and DNS, all in one timeline. */
final class World {

    /**
     * The shape of a world.
     *
     * @param open the number of acknowledgements that the group's first member waits for, if that member is open before adoption; -1 if
     *     it comes up fenced
     * @param guarded true if a service manager fences servers whose agents end or stand still
     * @param whenArbiterLost the masters' policy
     * @param groups the number of groups. If there are several, only a few may switch at once, and a group that failed over waits before
     *     its next failover
     * @param probeFaults true if agents probe through {@link SimProbe}, and responses may be late, missing or partial
     */
    record Shape(
            int masters,
            int members,
            PositionKind kind,
            Policy policy,
            boolean guarded,
            int open,
            WhenArbiterLost whenArbiterLost,
            int groups,
            boolean probeFaults) {}

    final Timeline timeline;
    final Chance chance;
    final SimNetwork network;
    final Limits limits;
    final Truth truth;
    final SimDns dns;
    final @Nullable SimEndpoints endpoints;
    final Shape shape;
    final List<SimMaster> masters = new ArrayList<>();
    final List<SimGroup> groups = new ArrayList<>();
    final TreeMap<String, Long> counts = new TreeMap<>();

    /** Whether agents report a source that they cannot connect to. */
    boolean checksConnectivity;

    /** Whether agents report the connections that acknowledge, and not only their number. */
    boolean identifiesReplicas;

    final TreeMap<String, String> sites = new TreeMap<>();
    private final Chance recovery;
    long writes;
    boolean calm;

    /** True while no master can start, because all are being restored. */
    boolean mastersLost;

    /** How often the masters were restored. Messages of the masters before a restore do not arrive after it. */
    int restores;

    World(Shape shape, Chance chance, boolean everything) {
        this.shape = shape;
        this.chance = chance;
        this.timeline = new Timeline(everything);
        this.network = new SimNetwork(timeline, chance.split("network"));
        boolean many = shape.groups() > 1 && !large();
        this.limits = new Limits(
                500,
                1_000,
                10,
                100,
                new Limits.Waits(5_000, 1_000, 1_500),
                Policies.of(shape.policy()),
                shape.whenArbiterLost(),
                many ? new Storms(2, 50, 3_000, 2, 1 + shape.groups() % 2) : Storms.usual(500),
                many ? new Blocking(300, 1_500, 4_000) : Blocking.NONE,
                10_000,
                Hooks.NONE);
        this.truth = new Truth(this);
        this.dns = new SimDns(this, chance.split("dns"));
        this.recovery = chance.split("recovery");
        for (int i = 1; i <= shape.masters(); i++) {
            sites.put("m" + i, "s" + (1 + (i - 1) % 3));
        }
        TreeMap<String, String> quorum = new TreeMap<>(sites);
        quorum.keySet().forEach(name -> masters.add(new SimMaster(name, quorum, this, chance.split(name))));
        for (int i = 1; i <= shape.groups(); i++) {
            addGroup(i == 1 ? "" : String.valueOf(i));
        }
        this.endpoints = some(this, chance.split("endpoints"));
    }

    private static @Nullable SimEndpoints some(World world, Chance chance) {
        return chance.percent(15) ? new SimEndpoints(world, chance) : null;
    }

    private void addGroup(String number) {
        SimGroup group = new SimGroup("g" + number, shape.kind(), shape.policy(), shape.members(), this);
        groups.add(group);
        for (int i = 1; i <= shape.members(); i++) {
            String name = (char) ('a' + i - 1) + number;
            Chance own = chance.split(name);
            SimServer server = new SimServer(name, i, shape.members(), group, timeline, network, own);
            String site = "s" + (1 + (i - 1) % 3);
            sites.put(name, site);
            group.servers.add(server);
            group.agents.add(new SimAgent(server, site, this, own.split("agent")));
        }
    }

    /** True for a fleet that has the usual limits of storms. Its clients write less often, or it couldn't be played. */
    boolean large() {
        return shape.groups() > 10;
    }

    /** Takes a released group over. These masters play the other cluster too: they know nothing of the group but its agents' reports. */
    void takeOver(SimGroup group) {
        if (truth.newest().expectedGroup(group.name) != null) {
            command(new Command.TakeOverGroup(group.name, true, "person", "it moves"));
            return;
        }
        TreeSet<Endpoint> addresses = new TreeSet<>();
        group.servers.forEach(server -> addresses.add(server.address));
        command(new Command.ExpectGroup(
                group.kind.toString(),
                group.kind,
                addresses,
                new Command.ChangePolicy(group.name, null, null, null, null, null, null, "person", "it moves")));
    }

    void start() {
        masters.forEach(SimMaster::start);
        for (SimGroup group : groups) {
            SimServer head = group.servers.get(0);
            for (SimServer server : group.servers) {
                server.boot(1);
                boolean first = server == head;
                server.configured(first ? null : head.address, first && shape.open() >= 0, first ? shape.open() : 0);
                clients(server, chance.split("client-" + server.name));
            }
            group.agents.forEach(SimAgent::start);
        }
        if (endpoints != null) {
            endpoints.start();
        }
    }

    private void clients(SimServer server, Chance own) {
        timeline.after(large() ? own.millis(50, 250) : own.millis(5, 25), () -> {
            server.write();
            clients(server, own);
        });
    }

    long wallMillis() {
        return 1_700_000_000_000L + timeline.now() / 1_000_000;
    }

    void count(String what) {
        counts.merge(what, 1L, Long::sum);
    }

    void heartbeat(SimAgent agent, List<SimMaster> receivers, Heartbeat heartbeat) {
        for (SimMaster master : receivers) {
            int life = master.life();
            String from = agent.server.name;
            network.connected(
                    from,
                    master.name,
                    () -> master.arrive(life, () -> {
                        master.heard(agent, heartbeat);
                    }));
        }
    }

    void answer(SimMaster master, SimAgent agent, Answer answer) {
        String to = agent.server.name;
        int sentAfter = restores;
        network.connected(master.name, to, () -> {
            if (sentAfter != restores) {
                return;
            }
            int life = agent.life();
            agent.arrive(life, () -> agent.answered(master, answer));
        });
    }

    /** Sends an agent's request to another agent of its group. The answer comes back the same way. */
    void request(SimAgent from, SimAgent to, PeerRequest request) {
        String asking = from.server.name;
        String asked = to.server.name;
        network.connected(
                asking,
                asked,
                () -> to.arrive(to.life(), () -> {
                    PeerAnswer answer = to.asked(request);
                    network.connected(asked, asking, () -> from.arrive(from.life(), () -> from.peerAnswered(answer)));
                }));
    }

    /** Starts the server again after a while, as its own supervisor does. */
    void supervise(SimServer server) {
        long delay = calm || recovery.percent(70) ? recovery.millis(100, 2_000) : recovery.millis(2_000, 8_000);
        timeline.after(delay, () -> bootIfDown(server));
    }

    void bootIfDown(SimServer server) {
        if (!server.up()) {
            server.boot(recovery.millis(30, 400));
            timeline.note("server " + server.name + " starts as " + server.instance());
        }
    }

    @Nullable
    SimMaster leader() {
        SimMaster best = null;
        for (SimMaster master : masters) {
            if (master.leads() && !master.frozen() && (best == null || master.term() > best.term())) {
                best = master;
            }
        }
        return best;
    }

    @Nullable
    Outcome command(Command command) {
        SimMaster leader = leader();
        // A command overrides the protection of a log that may be outdated, so operators wait until the members are
        // back.
        if (leader == null || (restores > 0 && !calm)) {
            return null;
        }
        Outcome outcome = leader.command(command);
        count("command-" + command.getClass().getSimpleName() + (outcome.entry() == null ? "-refused" : ""));
        timeline.note("command " + command + ": " + outcome.sentence());
        return outcome;
    }

    /** The obstacles for a group, as the leader's rules explain them. */
    String why(SimGroup group) {
        SimMaster leader = leader();
        if (leader == null) {
            return "no leader";
        }
        StringBuilder text = new StringBuilder();
        for (Explanation next : leader.arbiter().why(group.name, leader.clock(), wallMillis())) {
            if (!next.outcome().equals("passes") && !next.outcome().equals("not asked")) {
                text.append(next.rule())
                        .append(' ')
                        .append(next.outcome())
                        .append(": ")
                        .append(next.sentence());
            }
        }
        return text.toString();
    }

    /** The explanation of rule MEMBER_JOINS, as {@code hactl why} shows it. */
    String whyNotJoined(SimGroup group) {
        SimMaster leader = leader();
        return leader == null
                ? ""
                : leader.arbiter().why(group.name, leader.clock(), wallMillis()).stream()
                        .filter(next -> next.rule() == Rule.MEMBER_JOINS)
                        .map(Explanation::sentence)
                        .findFirst()
                        .orElse("");
    }

    @Nullable
    Group committed(SimGroup group) {
        ClusterState state = truth.newest();
        return state.group(group.name);
    }

    static String describe(Entry entry) {
        String kind = entry.getClass().getSimpleName();
        if (entry instanceof SwitchEntries.SwitchStarted e) {
            return kind + " " + e.group() + " from epoch " + e.baseEpoch() + " " + e.trigger()
                    + (e.planned() ? " planned" : "") + (e.target() == null ? "" : " to " + e.target())
                    + (e.acceptDataLoss() ? " accepting data loss" : "");
        }
        if (entry instanceof SwitchEntries.CandidateChosen e) {
            return kind + " " + e.group() + " epoch " + e.epoch() + " " + e.candidate() + ": " + e.proof();
        }
        if (entry instanceof MemberEntries.MemberJoined e) {
            return kind + " " + e.group() + " epoch " + e.epoch() + " "
                    + e.member().name();
        }
        if (entry instanceof MemberEntries.MemberAway e) {
            return kind + " " + e.group() + " epoch " + e.epoch() + " " + e.member();
        }
        if (entry instanceof PromiseEntries.UnmanagedAcksChanged e) {
            return kind + " " + e.group() + " epoch " + e.epoch() + ": " + e.evidence();
        }
        if (entry instanceof PromiseEntries.AcknowledgersChanged e) {
            return kind + " " + e.group() + " epoch " + e.epoch() + " " + e.acknowledgers();
        }
        if (entry instanceof MemberEntries.GroupAdopted e) {
            return kind + " " + e.group() + " " + e.start().primary() + " acknowledgers "
                    + e.start().acknowledgers();
        }
        return kind + " " + entry.group();
    }
}
