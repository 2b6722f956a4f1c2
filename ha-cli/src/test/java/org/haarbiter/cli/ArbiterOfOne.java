package org.haarbiter.cli;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.Acts;
import org.haarbiter.admin.Backup;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.DnsView;
import org.haarbiter.admin.EndpointGroupView;
import org.haarbiter.admin.EndpointsView;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.LogView;
import org.haarbiter.admin.MasterView;
import org.haarbiter.admin.MastersView;
import org.haarbiter.admin.NamesView;
import org.haarbiter.admin.PlanView;
import org.haarbiter.admin.ReportView;
import org.haarbiter.admin.SiteView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.admin.WhyView;
import org.haarbiter.dns.ServerReading;
import org.haarbiter.link.Tls;
import org.haarbiter.master.admin.Access;
import org.haarbiter.master.admin.AdminBackend;
import org.haarbiter.master.admin.AdminException;
import org.haarbiter.master.admin.AdminServer;
import org.haarbiter.master.admin.ConsoleSettings;
import org.haarbiter.master.admin.GroupLines;
import org.haarbiter.master.admin.MasterFacts;
import org.haarbiter.master.admin.Requests;
import org.haarbiter.master.admin.SiteReading;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.hearing.Blocking;
import org.haarbiter.master.core.hearing.EndpointReport;
import org.haarbiter.master.core.hearing.Hooks;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Policies;
import org.haarbiter.master.core.hearing.Storms;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.TrafficClass;
import org.haarbiter.master.names.WantedNamesOfGroup;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Guard;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Peering;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * A real arbiter behind a real admin server, with a log of one node and members in memory that do what their goals say. Each
 * request first lets everything settle.
 */
final class ArbiterOfOne implements AdminBackend, AutoCloseable {
    private static final Limits LIMITS = new Limits(
            1_500,
            3_000,
            20,
            50,
            new Limits.Waits(5_000, 0, 10_000),
            Policies.of(Policy.LOSSLESS),
            WhenArbiterLost.HOLD,
            Storms.usual(1_500),
            Blocking.USUAL,
            10_000,
            Hooks.NONE);
    private static final WantedNamesOfGroup NAMES = new WantedNamesOfGroup("{group}-rw", "{group}-ro", 1);

    /** A change that a member reports is acted on only once it was seen again after the leader's next answer. */
    private static final int QUIET_ROUNDS = 3;

    private static final String HISTORY = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-";

    /** A server and its agent. */
    static final class Server {
        final String group;
        final String name;
        Endpoint address;
        String site = "north";
        ServerState state = ServerState.RUNNING;
        String detail = "";
        List<Problem> problems = List.of();
        Guard guard = Guard.NONE;

        @Nullable
        Endpoint source;

        boolean writable;
        boolean obeys = true;
        boolean heard = true;
        int transactions = 100;
        long lagMillis;
        int acknowledgersRequired;
        long sealedEpoch;
        long fencedEpoch;
        long openEpoch;
        long sequence;
        long answered;
        long term;
        long epoch;
        List<String> list = List.of();

        Server(String group, String name, Endpoint address, @Nullable Endpoint source) {
            this.group = group;
            this.name = name;
            this.address = address;
            this.source = source;
            this.writable = source == null;
        }

        void obey(Goal goal) {
            answered = sequence;
            term = goal.term();
            epoch = goal.epoch();
            list = goal.peers().names();
            if (!obeys || goal.role() == Role.OBSERVE) {
                return;
            }
            boolean primary = goal.role() == Role.PRIMARY;
            writable = primary;
            openEpoch = primary ? goal.epoch() : 0;
            fencedEpoch = primary ? 0 : goal.epoch();
            sealedEpoch = goal.role() == Role.SEALED || goal.role() == Role.FENCED ? goal.epoch() : 0;
            source = goal.source();
            acknowledgersRequired = primary ? goal.acknowledgers() : 0;
        }

        Heartbeat heartbeat(int replicas) {
            boolean follows = source != null && state == ServerState.RUNNING;
            return new Heartbeat(
                    1,
                    ++sequence,
                    answered,
                    new Sighting(
                            new Sighting.Speaker(group, name, site, "mysql", PositionKind.MYSQL_GTID, address),
                            new ServerStatus(state, detail, "boot-1-" + name, "uuid-" + name, "8.4.6", writable),
                            new ReplicationStatus(
                                    source,
                                    follows,
                                    follows,
                                    HISTORY + transactions,
                                    HISTORY + transactions,
                                    lagMillis,
                                    follows ? 10 : -1),
                            new Sighting.Epochs(term, 0, sealedEpoch, fencedEpoch, openEpoch),
                            new Acknowledgements(writable ? replicas : 0, acknowledgersRequired, 0),
                            new Sighting.Contents(true, false, "", false),
                            100,
                            new Peering(new Endpoint("127.0.0.1", 7401), list, epoch, false, -1, EpochStamp.NONE),
                            guard,
                            null,
                            problems,
                            Fitness.UNKNOWN));
        }
    }

    private final Arbiter arbiter = new Arbiter(LIMITS, Masters.ALONE, System.nanoTime());
    private final TreeMap<String, Server> servers = new TreeMap<>();
    private final GroupLines lines = new GroupLines();
    private final AdminServer http;

    /** Who may do what. */
    final Access access;

    private ClusterState state = ClusterState.empty();
    private long index;

    /** What the answer to the next request of anything is about; set by tests. */
    volatile boolean leads = true;

    volatile @Nullable Endpoint leaderElsewhere;
    volatile String dnsProblem = "";
    volatile boolean allMastersReachable;
    volatile String unreadableGroup = "";
    volatile @Nullable Act lastMastersCommand;

    ArbiterOfOne() throws IOException {
        this(null, Access.everybody(Set.of()));
    }

    /** Whose admin port speaks TLS unless that is null. */
    ArbiterOfOne(@Nullable Tls tls, Access access) throws IOException {
        this.access = access;
        arbiter.leaderStarted(7, System.nanoTime());
        http = new AdminServer(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                this,
                new CollectorRegistry(),
                tls,
                access,
                ConsoleSettings.USUAL);
    }

    /** A group of three: db-1 is open, db-2 and db-3 follow it. */
    static ArbiterOfOne withOrders() throws IOException {
        return withOrders(null, Access.everybody(Set.of()));
    }

    static ArbiterOfOne withOrders(@Nullable Tls tls, Access access) throws IOException {
        ArbiterOfOne arbiter = new ArbiterOfOne(tls, access);
        arbiter.addGroup("orders", 1);
        arbiter.settle();
        return arbiter;
    }

    void addGroup(String group, int network) {
        addGroup(group, network, 3);
    }

    void addGroup(String group, int network, int members) {
        String net = "127." + network / 250 + "." + network % 250 + ".";
        Endpoint primary = new Endpoint(net + 1, 3306);
        for (int i = 1; i <= members; i++) {
            Endpoint address = new Endpoint(net + i, 3306);
            servers.put(group + "/db-" + i, new Server(group, "db-" + i, address, i == 1 ? null : primary));
        }
    }

    Server server(String name) {
        Server server = servers.get(name);
        if (server == null) {
            throw new IllegalArgumentException("no server " + name);
        }
        return server;
    }

    String address() {
        return "127.0.0.1:" + http.port();
    }

    /** Members report, the arbiter decides, members obey, until nothing changes. */
    synchronized void settle() {
        int quiet = 0;
        for (int round = 0; quiet < QUIET_ROUNDS && round < 50; round++) {
            for (Server server : servers.values()) {
                if (server.heard) {
                    arbiter.heard(server.heartbeat(2 - cutOff(server.group)), System.nanoTime());
                }
            }
            quiet++;
            for (Entry entry : arbiter.decide(System.nanoTime(), System.currentTimeMillis())) {
                quiet = 0;
                commit(entry);
            }
            Entry serving = arbiter.serving(System.nanoTime(), System.currentTimeMillis());
            if (serving != null) {
                quiet = 0;
                commit(serving);
            }
            for (Server server : servers.values()) {
                Goal goal = arbiter.goal(server.group, server.name);
                if (goal != null && server.heard && server.state == ServerState.RUNNING) {
                    server.obey(goal);
                }
            }
            for (Group group : state.groups().values()) {
                TreeSet<String> gone = new TreeSet<>(group.names().classes().keySet());
                gone.removeIf(name ->
                        !TrafficClass.REMOVED.equals(group.names().classes().get(name)));
                if (dnsProblem.isEmpty()
                        && group.phase() instanceof Phase.Steady
                        && (group.names().publishedEpoch() < group.epoch() || !gone.isEmpty())) {
                    arbiter.namesServed(group.name(), group.epoch(), gone, System.nanoTime());
                    quiet = 0;
                }
                if (arbiter.dueNanos(group.name()) < Long.MAX_VALUE) {
                    // It holds something back for a moment.
                    LockSupport.parkNanos(arbiter.dueNanos(group.name()) - System.nanoTime());
                    quiet = 0;
                }
            }
        }
    }

    /** How many replicas are out of service by a person's order, and have obeyed. */
    private int cutOff(String name) {
        Group group = state.group(name);
        return (int) servers.values().stream()
                .filter(s -> group != null && s.group.equals(name) && group.outOfService(s.name) && s.source == null)
                .count();
    }

    /** The one master finds those endpoints healthy, and those not; the arbiter judges. */
    synchronized void findsEndpoints(String group, Map<String, Boolean> healthy) {
        TreeMap<String, EndpointReport.Finding> found = new TreeMap<>();
        healthy.forEach((endpoint, well) ->
                found.put(endpoint, new EndpointReport.Finding(well, well ? "connected" : "connecting: refused")));
        long setIndex = Objects.requireNonNull(state.endpoints().get(group)).setIndex();
        arbiter.reportedEndpoints(
                "m1",
                new EndpointReport(new TreeMap<>(Map.of(group, new EndpointReport.OfGroup(setIndex, found)))),
                System.nanoTime());
        commit(Objects.requireNonNull(arbiter.judgeEndpoints(System.nanoTime(), System.currentTimeMillis())));
    }

    private long commit(Entry entry) {
        state = entry.applyTo(state, ++index);
        arbiter.applied(state, System.nanoTime());
        arbiter.proposalEnded(entry.group());
        return index;
    }

    private MasterFacts facts() {
        TreeMap<String, NamesView> names = new TreeMap<>();
        TreeMap<String, List<Problem>> problems = new TreeMap<>();
        for (Group group : state.groups().values()) {
            WantedNamesOfGroup.Reading reading = NAMES.of(group);
            boolean served = dnsProblem.isEmpty();
            names.put(
                    group.name(),
                    Views.names(
                            reading.names(),
                            served,
                            dnsProblem,
                            List.of(new ServerReading(
                                    "127.0.0.53:53",
                                    served ? ServerReading.State.MATCHES : ServerReading.State.UNREACHABLE,
                                    dnsProblem)),
                            System.currentTimeMillis()));
            problems.put(group.name(), reading.problems());
        }
        String leader = leads ? "m1" : "";
        return new MasterFacts(
                "test",
                "m1",
                leader,
                7,
                index,
                List.of(
                        new MasterView(
                                "m1", "127.0.0.1:7100", "127.0.0.1:7200", address(), leads ? "leader" : "follower", ""),
                        new MasterView("m2", "127.0.0.2:7100", "127.0.0.2:7200", "127.0.0.2:7300", "follower", ""),
                        new MasterView(
                                "m3",
                                "127.0.0.3:7100",
                                "127.0.0.3:7200",
                                "127.0.0.3:7300",
                                allMastersReachable ? "follower" : "unreachable",
                                allMastersReachable ? "" : "connection refused")),
                new MastersView.Dates(0, 0),
                new MasterFacts.Zone(
                        "db.test", "a test", DnsView.Provider.NONE, List.of(), new TreeMap<>(), names::get),
                group -> null,
                group -> problems.getOrDefault(group, List.of()),
                List.of());
    }

    private void sendHeartbeats(String group) {
        for (Server server : servers.subMap(group + "/", group + "/~").values()) {
            if (server.heard) {
                arbiter.heard(server.heartbeat(2 - cutOff(group)), System.nanoTime());
            }
        }
    }

    private <T> CompletableFuture<T> answer(boolean local, Callable<T> question) {
        return answer(local, this::settle, question);
    }

    private synchronized <T> CompletableFuture<T> answer(boolean local, Runnable before, Callable<T> question) {
        try {
            if (!leads && !local) {
                throw AdminException.notLeader(leaderElsewhere);
            }
            before.run();
            return CompletableFuture.completedFuture(question.call());
        } catch (Exception e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    @Override
    public CompletableFuture<StatusView> status(boolean local) {
        return answer(local, () -> {
            long now = System.nanoTime();
            MasterFacts facts = facts();
            return Views.status(
                    arbiter,
                    facts,
                    arbiter.groups().stream()
                            .map(name -> lines.of(arbiter, facts, name, now, System.currentTimeMillis()))
                            .toList(),
                    SiteReading.summaries(state),
                    now,
                    System.currentTimeMillis());
        });
    }

    @Override
    public CompletableFuture<GroupView> group(String name, boolean local) {
        if (name.equals(unreadableGroup)) {
            return CompletableFuture.failedFuture(new IllegalStateException("injected by the test"));
        }
        return answer(local, () -> Views.group(arbiter, facts(), name, System.nanoTime(), System.currentTimeMillis()));
    }

    @Override
    public CompletableFuture<WhyView> why(String name, boolean local) {
        return answer(local, () -> Views.why(arbiter, facts(), name, System.nanoTime(), System.currentTimeMillis()));
    }

    @Override
    public CompletableFuture<PlanView> plan(PlanQuery query) {
        return answer(
                false,
                () -> Views.plan(
                        arbiter,
                        facts(),
                        query,
                        group -> NAMES.of(group).names(),
                        System.nanoTime(),
                        System.currentTimeMillis()));
    }

    @Override
    public CompletableFuture<CommandResult> judge(Act act) {
        return answer(
                false,
                () -> Views.judged(
                        arbiter.judge(Requests.command(act), System.nanoTime(), System.currentTimeMillis())));
    }

    @Override
    public CompletableFuture<SiteView> site(String name, boolean local) {
        return answer(local, () -> {
            SiteReading.checkKnown(state, name);
            return SiteReading.view(
                    state,
                    name,
                    state.groups().keySet().stream()
                            .flatMap(group -> Stream.ofNullable(SiteReading.move(
                                    arbiter, name, group, System.nanoTime(), System.currentTimeMillis())))
                            .toList());
        });
    }

    @Override
    public CompletableFuture<DnsView> dns(@Nullable String group, boolean readNow, boolean local) {
        return answer(local, () -> Views.dns(Views.stateWithNames(arbiter, group), facts(), group));
    }

    @Override
    public CompletableFuture<EndpointsView> endpoints(boolean local) {
        return answer(local, () -> Views.endpoints(arbiter, facts(), System.nanoTime()));
    }

    @Override
    public CompletableFuture<EndpointGroupView> endpointGroup(String name, boolean local) {
        return answer(local, () -> Views.endpointGroup(arbiter, facts(), name, System.nanoTime()));
    }

    @Override
    public CompletableFuture<LogView> log(LogQuery query, boolean local) {
        return answer(local, () -> Views.log(state.recent(), state, facts(), query));
    }

    @Override
    public CompletableFuture<ReportView> report(
            @Nullable String group, @Nullable String site, long sinceWallMillis, boolean local) {
        return answer(
                local,
                () -> Views.report(
                        state.recent(), state, facts(), group, site, sinceWallMillis, System.currentTimeMillis()));
    }

    @Override
    public CompletableFuture<Backup> backup(boolean local) {
        return answer(local, () -> {
            ClusterState state = arbiter.state();
            return Backup.of("test", state.recent().size(), 0, state.groups().size(), new StateCodec().state(state));
        });
    }

    @Override
    public CompletableFuture<MastersView> masters(boolean local) {
        return answer(local, () -> Views.masters(facts()));
    }

    @Override
    public CompletableFuture<CommandResult> command(Act act) {
        // Settling a large fleet before each of a thousand commands would take minutes.
        String only = act instanceof Act.ConfirmAddresses confirm ? confirm.group() : null;
        return answer(false, only == null ? this::settle : () -> sendHeartbeats(only), () -> {
            if (act instanceof Act.OfMaster || act instanceof Act.RepairDns) {
                lastMastersCommand = act;
                return new CommandResult(true, Acts.word(act), 0, ++index);
            }
            Command command = Requests.command(act);
            Outcome outcome = arbiter.command(command, System.nanoTime(), System.currentTimeMillis());
            Entry entry = outcome.entry();
            if (entry == null) {
                return new CommandResult(false, outcome.sentence(), 0, 0);
            }
            long at = commit(entry);
            Group group = state.group(command.group());
            return new CommandResult(true, outcome.sentence(), group == null ? 0 : group.nextEpoch(), at);
        });
    }

    @Override
    public boolean leading() {
        return leads;
    }

    @Override
    public void close() {
        http.close();
    }
}
