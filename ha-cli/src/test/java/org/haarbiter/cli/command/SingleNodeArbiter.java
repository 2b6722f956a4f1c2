package org.haarbiter.cli.command;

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
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.api.ChangesView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.ConfigView;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.EndpointGroupView;
import org.haarbiter.common.api.EndpointsView;
import org.haarbiter.common.api.EnrollmentsView;
import org.haarbiter.common.api.GroupHistoryView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.PlanView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.api.ScrapeTarget;
import org.haarbiter.common.api.SiteLossView;
import org.haarbiter.common.api.SiteView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.TransitionView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.master.admin.AdminBackend;
import org.haarbiter.master.admin.AdminException;
import org.haarbiter.master.admin.AdminServer;
import org.haarbiter.master.admin.Authorizer;
import org.haarbiter.master.admin.ChangeViewBuilder;
import org.haarbiter.master.admin.ConsoleSettings;
import org.haarbiter.master.admin.GroupSummaryCache;
import org.haarbiter.master.admin.MasterInfo;
import org.haarbiter.master.admin.ReplicationHistory;
import org.haarbiter.master.admin.SiteLossViewBuilder;
import org.haarbiter.master.admin.SiteViewBuilder;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.commands.CommandTable;
import org.haarbiter.master.core.commands.InvalidCommandException;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.dns.GroupRecordPlanner;
import org.jspecify.annotations.Nullable;

/**
 * A real arbiter and admin server with a single-node log and in-memory members that apply their goals. Each request
 * first runs the system until it converges.
 */
final class SingleNodeArbiter implements AdminBackend, AutoCloseable {
    /** The masters' part of a JDBC URL; empty for masters without a Sentinel port. */
    volatile String clientParameters = "";

    private static final RuleSettings SETTINGS = new RuleSettings(
            1_500,
            3_000,
            20,
            50,
            new RuleSettings.Waits(5_000, 0, 10_000, 250),
            DefaultPolicies.of(Policy.LOSSLESS),
            QuorumLossPolicy.PEER_LEASE,
            MassFailureSettings.defaults(1_500),
            FailoverCooldown.DEFAULTS,
            10_000,
            HookTimeouts.NONE);
    private static final GroupRecordPlanner RECORD_PLANNER = new GroupRecordPlanner("{group}-rw", "{group}-ro", 1);

    /** A reported change takes effect only after it is reported again following the leader's next response. */
    private static final int QUIET_ROUNDS = 3;

    /** The server UUID in the GTIDs of every member. */
    static final String WRITER_UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562";

    private static final String GTID_PREFIX = WRITER_UUID + ":1-";

    /** A server and its agent. */
    static final class Server {
        final String group;
        final String name;
        HostPort address;
        String serverId;
        String site = "north";
        ServerState state = ServerState.RUNNING;
        String detail = "";
        List<Problem> problems = List.of();
        WatchdogStatus watchdog = WatchdogStatus.NONE;

        @Nullable
        HostPort source;

        boolean writable;
        boolean appliesGoals = true;
        boolean sendsHeartbeats = true;
        int transactions = 100;

        /** Further GTIDs, after a comma. */
        String errantGtids = "";

        long lagMillis;
        int requiredAcks;
        long sealedEpoch;
        long fencedEpoch;
        long writableEpoch;
        long sequence;
        long respondedSequence;
        long term;
        long epoch;
        List<String> peerNames = List.of();
        EpochStamp stamp = EpochStamp.NONE;
        boolean acksDisabled;

        Server(String group, String name, HostPort address, @Nullable HostPort source) {
            this.group = group;
            this.name = name;
            this.address = address;
            this.serverId = "uuid-" + name;
            this.source = source;
            this.writable = source == null;
        }

        void applyGoal(Goal goal) {
            respondedSequence = sequence;
            term = goal.term();
            epoch = goal.epoch();
            peerNames = goal.peers().names();
            if (!appliesGoals || goal.role() == TargetRole.OBSERVE) {
                return;
            }
            boolean primary = goal.role() == TargetRole.PRIMARY;
            acksDisabled = goal.target() instanceof RoleGoal.Replica replica && !replica.sendsAcks();
            // Only a replica that leaves the sync set must confirm which decision it knows.
            stamp = acksDisabled ? goal.stamp() : EpochStamp.NONE;
            writable = primary;
            writableEpoch = primary ? goal.epoch() : 0;
            fencedEpoch = primary ? 0 : goal.epoch();
            sealedEpoch = goal.role() == TargetRole.SEALED || goal.role() == TargetRole.FENCED ? goal.epoch() : 0;
            source = goal.source();
            requiredAcks = primary ? goal.requiredAcks() : 0;
        }

        Heartbeat heartbeat(int replicas) {
            boolean replicating = source != null && state == ServerState.RUNNING;
            return new Heartbeat(
                    1,
                    ++sequence,
                    respondedSequence,
                    new MemberReport(
                            new MemberReport.Identity(group, name, site, "mysql", ReplicationProtocol.MYSQL, address),
                            new ServerStatus(state, detail, "boot-1-" + name, serverId, "8.4.6", writable),
                            new ReplicationStatus(
                                    source,
                                    replicating,
                                    replicating,
                                    GTID_PREFIX + transactions + errantGtids,
                                    GTID_PREFIX + transactions + errantGtids,
                                    lagMillis,
                                    replicating ? 10 : -1),
                            new MemberReport.Epochs(term, 0, sealedEpoch, fencedEpoch, writableEpoch),
                            new AckStatus(writable ? replicas : 0, requiredAcks, 0),
                            MemberReport.DataStatus.COMPLETE,
                            100,
                            new PeerLeaseStatus(new HostPort("127.0.0.1", 7401), peerNames, epoch, false, -1),
                            new AgentStatus(stamp, 0, 0, "", acksDisabled),
                            watchdog,
                            null,
                            List.of(),
                            problems,
                            CheckResults.NONE,
                            null,
                            VirtualIpStatus.NONE));
        }
    }

    private final Arbiter arbiter = new Arbiter(SETTINGS, QuorumTopology.SINGLE, System.nanoTime());
    private final TreeMap<String, Server> servers = new TreeMap<>();
    private final GroupSummaryCache summaries = new GroupSummaryCache();
    private final AdminServer http;

    private ClusterState state = ClusterState.empty();
    private long index;

    /** Whether this master responds as the leader. Set by tests. */
    volatile boolean isLeader = true;

    volatile @Nullable HostPort otherLeader;
    volatile String dnsProblem = "";
    volatile boolean allMastersReachable;
    volatile List<String> masterSites = List.of("", "", "");
    volatile String unreadableGroup = "";
    volatile Predicate<AdminCommand> failingCommands = command -> false;
    volatile @Nullable AdminCommand lastMastersCommand;

    SingleNodeArbiter() throws IOException {
        this(null, Authorizer.allowAll(Set.of()));
    }

    /** The admin port uses TLS unless {@code tls} is null. */
    SingleNodeArbiter(@Nullable TlsContext tls, Authorizer authorizer) throws IOException {
        arbiter.onLeaderStarted(7, System.nanoTime());
        http = new AdminServer(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                this,
                new CollectorRegistry(),
                tls,
                () -> authorizer,
                () -> ConsoleSettings.DEFAULTS);
    }

    /** A group of three, with db-1 as the writable primary and db-2 and db-3 as replicas. */
    static SingleNodeArbiter withOrders() throws IOException {
        return withOrders(null, Authorizer.allowAll(Set.of()));
    }

    static SingleNodeArbiter withOrders(@Nullable TlsContext tls, Authorizer authorizer) throws IOException {
        SingleNodeArbiter arbiter = new SingleNodeArbiter(tls, authorizer);
        arbiter.addGroup("orders", 1);
        arbiter.converge();
        return arbiter;
    }

    void addGroup(String group, int subnet) {
        addGroup(group, subnet, 3);
    }

    void addGroup(String group, int subnet, int members) {
        String prefix = "127." + subnet / 250 + "." + subnet % 250 + ".";
        HostPort primary = new HostPort(prefix + 1, 3306);
        for (int i = 1; i <= members; i++) {
            HostPort address = new HostPort(prefix + i, 3306);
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

    /** Exchanges reports, decisions and goals until nothing changes. */
    synchronized void converge() {
        int quietRounds = 0;
        for (int round = 0; quietRounds < QUIET_ROUNDS && round < 50; round++) {
            for (Server server : servers.values()) {
                if (server.sendsHeartbeats) {
                    arbiter.recordHeartbeat(server.heartbeat(2 - notAckingCount(server.group)), System.nanoTime());
                }
            }
            quietRounds++;
            for (LogEntry entry : arbiter.decide(System.nanoTime(), System.currentTimeMillis())) {
                quietRounds = 0;
                commit(entry);
            }
            LogEntry serving = arbiter.decideServing(System.nanoTime(), System.currentTimeMillis());
            if (serving != null) {
                quietRounds = 0;
                commit(serving);
            }
            for (Server server : servers.values()) {
                Goal goal = arbiter.goal(server.group, server.name);
                if (goal != null && server.sendsHeartbeats && server.state == ServerState.RUNNING) {
                    server.applyGoal(goal);
                }
            }
            for (Group group : state.groups().values()) {
                TreeSet<String> removedClasses =
                        new TreeSet<>(group.dns().classes().keySet());
                removedClasses.removeIf(name ->
                        !TrafficClass.REMOVED.equals(group.dns().classes().get(name)));
                if (dnsProblem.isEmpty()
                        && group.phase() instanceof Phase.Steady
                        && (group.dns().publishedEpoch() < group.epoch() || !removedClasses.isEmpty())) {
                    arbiter.onDnsVerified(group.name(), group.epoch(), removedClasses, System.nanoTime());
                    quietRounds = 0;
                }
                if (arbiter.nextEvaluationNanos(group.name()) < Long.MAX_VALUE) {
                    // The arbiter has deferred a decision.
                    LockSupport.parkNanos(arbiter.nextEvaluationNanos(group.name()) - System.nanoTime());
                    quietRounds = 0;
                }
            }
        }
    }

    /** The number of replicas that have applied a goal without acks, or one that takes them out of service. */
    private int notAckingCount(String name) {
        Group group = state.group(name);
        return (int) servers.subMap(name + "/", name + "/~").values().stream()
                .filter(s -> s.acksDisabled || (group != null && group.isOutOfService(s.name) && s.source == null))
                .count();
    }

    /** Reports health check results from the only master, and lets the arbiter evaluate them. */
    synchronized void reportEndpoints(String group, Map<String, Boolean> healthy) {
        TreeMap<String, EndpointReport.CheckResult> found = new TreeMap<>();
        healthy.forEach((endpoint, isHealthy) -> found.put(
                endpoint, new EndpointReport.CheckResult(isHealthy, isHealthy ? "connected" : "connecting: refused")));
        long setIndex = Objects.requireNonNull(state.endpoints().get(group)).setIndex();
        arbiter.recordEndpointReport(
                "m1",
                new EndpointReport(new TreeMap<>(Map.of(group, new EndpointReport.GroupResults(setIndex, found)))),
                System.nanoTime());
        commit(Objects.requireNonNull(arbiter.evaluateEndpoints(System.nanoTime(), System.currentTimeMillis())));
    }

    private long commit(LogEntry entry) {
        state = entry.applyTo(state, ++index);
        arbiter.onApplied(state, System.nanoTime());
        arbiter.onProposalEnded(entry.group());
        return index;
    }

    private MasterInfo masterInfo() {
        TreeMap<String, DnsNamesView> dnsViews = new TreeMap<>();
        TreeMap<String, List<Problem>> problems = new TreeMap<>();
        for (Group group : state.groups().values()) {
            GroupRecordPlanner.Plan plan = RECORD_PLANNER.plan(group);
            boolean served = dnsProblem.isEmpty();
            dnsViews.put(
                    group.name(),
                    Views.dnsNames(
                            plan.records(),
                            served,
                            dnsProblem,
                            List.of(new VerificationResult(
                                    "127.0.0.53:53",
                                    served ? VerificationResult.State.MATCHES : VerificationResult.State.UNREACHABLE,
                                    dnsProblem)),
                            System.currentTimeMillis()));
            problems.put(group.name(), plan.problems());
        }
        String leader = isLeader ? "m1" : "";
        return new MasterInfo(
                "test",
                "m1",
                leader,
                7,
                index,
                List.of(
                        new MasterView(
                                "m1",
                                masterSites.get(0),
                                "127.0.0.1:7100",
                                "127.0.0.1:7200",
                                address(),
                                isLeader ? "leader" : "follower",
                                ""),
                        new MasterView(
                                "m2",
                                masterSites.get(1),
                                "127.0.0.2:7100",
                                "127.0.0.2:7200",
                                "127.0.0.2:7300",
                                "follower",
                                ""),
                        new MasterView(
                                "m3",
                                masterSites.get(2),
                                "127.0.0.3:7100",
                                "127.0.0.3:7200",
                                "127.0.0.3:7300",
                                allMastersReachable ? "follower" : "unreachable",
                                allMastersReachable ? "" : "connection refused")),
                new MastersView.Timestamps(0, 0),
                new MasterInfo.Zone(
                        "db.test", "a test", DnsView.Provider.NONE, List.of(), new TreeMap<>(), dnsViews::get),
                clientParameters,
                group -> Views.lastSuccessfulSwitch(state.recentEvents(), state, masterInfo(), group),
                group -> problems.getOrDefault(group, List.of()),
                List.of());
    }

    private void sendHeartbeats(String group) {
        for (Server server : servers.subMap(group + "/", group + "/~").values()) {
            if (server.sendsHeartbeats) {
                arbiter.recordHeartbeat(server.heartbeat(2 - notAckingCount(group)), System.nanoTime());
            }
        }
    }

    private <T> CompletableFuture<T> respond(boolean local, Callable<T> query) {
        return respond(local, this::converge, query);
    }

    private synchronized <T> CompletableFuture<T> respond(boolean local, Runnable prepare, Callable<T> query) {
        try {
            if (!isLeader && !local) {
                throw AdminException.notLeader(otherLeader);
            }
            prepare.run();
            return CompletableFuture.completedFuture(query.call());
        } catch (Exception e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    @Override
    public CompletableFuture<StatusView> status(boolean local) {
        return respond(local, () -> {
            long now = System.nanoTime();
            MasterInfo info = masterInfo();
            return Views.status(
                    arbiter,
                    info,
                    arbiter.groups().stream()
                            .map(name -> summaries.get(arbiter, info, name, now, System.currentTimeMillis()))
                            .toList(),
                    SiteViewBuilder.summaries(state),
                    now,
                    System.currentTimeMillis());
        });
    }

    @Override
    public CompletableFuture<GroupView> group(String name, boolean local) {
        if (name.equals(unreadableGroup)) {
            return CompletableFuture.failedFuture(new IllegalStateException("injected by the test"));
        }
        return respond(
                local, () -> Views.group(arbiter, masterInfo(), name, System.nanoTime(), System.currentTimeMillis()));
    }

    @Override
    public CompletableFuture<WhyView> explain(String name, boolean local) {
        return respond(
                local, () -> Views.explain(arbiter, masterInfo(), name, System.nanoTime(), System.currentTimeMillis()));
    }

    /** Returns a history with one sample, of the current reports. */
    @Override
    public CompletableFuture<GroupHistoryView> history(String name, boolean local) {
        return respond(local, () -> {
            ReplicationHistory history = new ReplicationHistory(SETTINGS.heartbeatTimeoutMillis());
            history.sample(arbiter, name, System.nanoTime());
            return history.view(arbiter, name, System.nanoTime(), System.currentTimeMillis());
        });
    }

    @Override
    public CompletableFuture<PlanView> plan(PlanQuery query) {
        return respond(
                false,
                () -> Views.plan(
                        arbiter,
                        masterInfo(),
                        query,
                        group -> RECORD_PLANNER.plan(group).records(),
                        System.nanoTime(),
                        System.currentTimeMillis()));
    }

    @Override
    public CompletableFuture<CommandResult> validate(AdminCommand request) {
        return respond(
                false,
                () -> Views.dryRunResult(
                        arbiter.validate(checked(request), System.nanoTime(), System.currentTimeMillis())));
    }

    @Override
    public CompletableFuture<TransitionView> transition(TransitionQuery query) {
        return respond(false, () -> Views.transition(arbiter, query, System.nanoTime(), System.currentTimeMillis()));
    }

    @Override
    public CompletableFuture<SiteView> site(String name, boolean local) {
        return respond(local, () -> {
            SiteViewBuilder.requireSite(state, masterSites, name);
            return SiteViewBuilder.build(
                    state,
                    name,
                    state.groups().keySet().stream()
                            .flatMap(group -> Stream.ofNullable(SiteViewBuilder.groupMove(
                                    arbiter, name, group, System.nanoTime(), System.currentTimeMillis())))
                            .toList());
        });
    }

    @Override
    public CompletableFuture<SiteLossView> siteLoss(String name) {
        return respond(false, () -> {
            SiteViewBuilder.requireSite(state, masterSites, name);
            SiteLossViewBuilder builder = new SiteLossViewBuilder(name, masterInfo());
            arbiter.groups()
                    .forEach(group -> builder.add(arbiter, group, System.nanoTime(), System.currentTimeMillis()));
            return builder.build();
        });
    }

    @Override
    public CompletableFuture<DnsView> dns(@Nullable String group, boolean readNow, boolean local) {
        return respond(local, () -> Views.dns(Views.stateForDns(arbiter, group), masterInfo(), group));
    }

    @Override
    public CompletableFuture<EndpointsView> endpoints(boolean local) {
        return respond(local, () -> Views.endpoints(arbiter, masterInfo(), System.nanoTime()));
    }

    @Override
    public CompletableFuture<EndpointGroupView> endpointGroup(String name, boolean local) {
        return respond(local, () -> Views.endpointGroup(arbiter, masterInfo(), name, System.nanoTime()));
    }

    @Override
    public CompletableFuture<AuditLogView> auditLog(LogQuery query, boolean local) {
        return respond(local, () -> Views.auditLog(state.recentEvents(), state, masterInfo(), query));
    }

    @Override
    public CompletableFuture<ChangesView> changes(ChangeQuery query, boolean local) {
        return respond(local, () -> ChangeViewBuilder.build(state, query));
    }

    @Override
    public CompletableFuture<ReportView> report(
            @Nullable String group, @Nullable String site, long sinceAtMillis, boolean local) {
        return respond(
                local,
                () -> Views.report(state.recentEvents(), state, masterInfo(), group, site, periodSince(sinceAtMillis)));
    }

    private Views.ReportPeriod periodSince(long sinceMillis) {
        long nowMillis = System.currentTimeMillis();
        return new Views.ReportPeriod(
                sinceMillis, nowMillis, nowMillis, 99.99, arbiter.ongoingOutages(System.nanoTime(), nowMillis));
    }

    @Override
    public CompletableFuture<Backup> backup(boolean local) {
        // A backup needs no fresh reports, and converging a large fleet can take longer than the client's timeout.
        return respond(local, () -> {}, () -> {
            ClusterState state = arbiter.state();
            return Backup.of(
                    FormatVersion.CURRENT,
                    "test",
                    state.recentEvents().size(),
                    0,
                    state.groups().size(),
                    new StateCodec().state(state));
        });
    }

    @Override
    public CompletableFuture<EnrollmentsView> enrollments(boolean local) {
        return CompletableFuture.failedFuture(new AdminException(AdminException.Kind.NOT_FOUND, "no built-in CA"));
    }

    @Override
    public CompletableFuture<List<ScrapeTarget>> scrapeTargets() {
        throw new UnsupportedOperationException("hactl does not use this route");
    }

    @Override
    public CompletableFuture<Void> catchUp() {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<ConfigView> config(boolean local) {
        return respond(local, () -> Views.config(arbiter.state()));
    }

    @Override
    public CompletableFuture<MastersView> masters(boolean local) {
        return respond(local, () -> Views.masters(masterInfo()));
    }

    @Override
    public CompletableFuture<CommandResult> execute(AdminCommand request) {
        if (failingCommands.test(request)) {
            return CompletableFuture.failedFuture(new IllegalStateException("injected by the test"));
        }
        // Converging a large fleet before each of a thousand commands would take minutes.
        String targetGroup = request instanceof AdminCommand.ConfirmAddresses confirm ? confirm.group() : null;
        return respond(false, targetGroup == null ? this::converge : () -> sendHeartbeats(targetGroup), () -> {
            if (request instanceof AdminCommand.MasterScoped
                    || request instanceof AdminCommand.ActivateFormat
                    || request instanceof AdminCommand.RepairDns) {
                lastMastersCommand = request;
                return new CommandResult(true, AdminCommandBinder.action(request), 0, ++index);
            }
            AdminCommand command = checked(request);
            CommandOutcome outcome = arbiter.submitCommand(command, System.nanoTime(), System.currentTimeMillis());
            LogEntry entry = outcome.entry();
            if (entry == null) {
                return new CommandResult(false, outcome.message(), 0, 0);
            }
            long entryIndex = commit(entry);
            Group group = state.group(CommandTable.databaseGroup(state, command));
            return new CommandResult(true, outcome.message(), group == null ? 0 : group.nextEpoch(), entryIndex);
        });
    }

    private static AdminCommand checked(AdminCommand command) throws AdminException {
        try {
            CommandTable.checkArguments(command);
            return command;
        } catch (InvalidCommandException e) {
            throw AdminException.badRequest(e);
        }
    }

    @Override
    public boolean isLeader() {
        return isLeader;
    }

    @Override
    public void close() {
        http.close();
    }
}
