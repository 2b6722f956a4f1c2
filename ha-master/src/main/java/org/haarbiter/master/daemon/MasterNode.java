package org.haarbiter.master.daemon;

import io.netty.util.NetUtil;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.model.Heartbeat;
import org.haarbiter.common.model.HeartbeatResponse;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.os.Niceness;
import org.haarbiter.common.protocol.LivenessRequest;
import org.haarbiter.common.protocol.LivenessResponse;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RejectionMetrics;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.systemd.SystemdNotifier;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateMetrics;
import org.haarbiter.common.tls.CertificateReloader;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.common.transport.AgentConnection;
import org.haarbiter.common.transport.LinkServer;
import org.haarbiter.common.transport.LinkServerListener;
import org.haarbiter.common.transport.LinkSettings;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.server.Staleness;
import org.haarbiter.master.admin.AdminServer;
import org.haarbiter.master.admin.Authorizer;
import org.haarbiter.master.admin.TokenFile;
import org.haarbiter.master.audit.AuditFile;
import org.haarbiter.master.audit.AuditHistory;
import org.haarbiter.master.codec.EndpointReportCodec;
import org.haarbiter.master.codec.PeerLivenessCodec;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.EndpointReport;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.StaticRecords;
import org.haarbiter.master.dns.DnsPublisher;
import org.haarbiter.master.dns.EmbeddedDnsServer;
import org.haarbiter.master.dns.EmbeddedDnsSettings;
import org.haarbiter.master.dns.GroupRecordPlanner;
import org.haarbiter.master.endpoints.EndpointChecker;
import org.haarbiter.master.endpoints.EndpointVoteCollector;
import org.haarbiter.master.hooks.HookRunner;
import org.haarbiter.master.loop.MasterLoop;
import org.haarbiter.master.loop.Warmup;
import org.haarbiter.master.raft.JraftNode;
import org.haarbiter.master.raft.PeerProblemPoller;
import org.haarbiter.master.raft.PeerTls;
import org.haarbiter.master.raft.RaftSettings;
import org.haarbiter.master.raft.RaftStartException;
import org.haarbiter.master.sentinel.SentinelGroups;
import org.haarbiter.master.sentinel.SentinelServer;
import org.haarbiter.master.sentinel.SentinelSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wires up a master: Raft log, loop, agent listener, DNS, audit log and metrics. It reports fatal errors to a listener
 * and never exits the process.
 */
public final class MasterNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MasterNode.class);
    private static final int LINK_THREADS = 2;
    private static final int SNAPSHOT_INTERVAL_SECONDS = 600;
    private static final int WARMUP_SWITCHES = 100;

    /** Notified when the node cannot continue; the process must then stop. */
    @FunctionalInterface
    public interface FatalErrorListener {
        /** Reports the error. Called on any thread. */
        void onFatalError(String message, Throwable cause);
    }

    private final MasterSettings settings;
    private final FatalErrorListener fatalErrors;
    private final SystemdNotifier systemd;
    private final StateCodec codec = new StateCodec();
    private final MasterMetrics metrics;
    private final AuditFile audit;
    private final AuditHistory history;
    private final @Nullable DnsPublisher publisher;
    private final @Nullable GroupRecordPlanner recordPlanner;
    private final Timeouts timeouts;
    private final MasterLoop loop;
    private final JraftNode log;
    private final RaftMembershipService membership;
    private final BackupScheduler backups;

    /** Encodes backups, one at a time: that takes up to a second and much memory. */
    private final ExecutorService backupEncoder =
            Executors.newSingleThreadExecutor(new DefaultThreadFactory("backup-encoder", true));

    private final PeerProblemPoller peerProblems;
    private final LinkServer agents;
    private final DescriptorBudget descriptors;
    private final @Nullable TlsContext tls;
    private final Authorizer authorizer;
    private volatile @Nullable CertificateReloader certReloader;
    private final CollectorRegistry registry;
    private final @Nullable EmbeddedDnsServer embeddedDns;
    private final EndpointChecker endpointChecker = new EndpointChecker(Ticker.SYSTEM, RandomGenerator.getDefault());
    private final EndpointVoteCollector endpointVotes;
    private final @Nullable HookRunner hooks;
    private final @Nullable SentinelServer sentinel;
    private final @Nullable SentinelGroups sentinelGroups;
    private volatile @Nullable AdminServer admin;
    private @Nullable LoopBackend backend;

    /** The problems of rejected heartbeats, by group and member, with the time of the last rejection. */
    private final ConcurrentSkipListMap<String, Rejection> rejections = new ConcurrentSkipListMap<>();

    /** The traffic class problems by group; populated only on the leader. */
    private final ConcurrentSkipListMap<String, List<Problem>> classProblems = new ConcurrentSkipListMap<>();

    private static final long NEVER = Long.MIN_VALUE;

    /** When this master became leader, by the wall clock; 0 if it is not the leader. */
    private volatile long leaderSinceMillis;

    private volatile long leaderSeenNanos = NEVER;

    private record Rejection(String group, Problem problem, long nanos) {}

    /**
     * Creates the components; nothing runs before {@link #start}.
     *
     * @param dns the DNS provider; null for none. It is closed with this node
     * @param systemd receives watchdog pings from the decision thread
     */
    public MasterNode(
            MasterSettings settings,
            @Nullable DnsProvider dns,
            CollectorRegistry registry,
            SystemdNotifier systemd,
            FatalErrorListener fatalErrors)
            throws IOException {
        this.settings = settings;
        this.fatalErrors = fatalErrors;
        this.systemd = systemd;
        this.registry = registry;
        this.metrics = new MasterMetrics(registry);
        Timing timing = settings.timing();
        this.audit = new AuditFile(settings.storage().auditFile(), codec);
        this.history = new AuditHistory(settings.storage().auditFile(), codec);
        MasterSettings.Dns dnsSettings = settings.dns();
        if (dns != null && dnsSettings != null) {
            this.recordPlanner =
                    new GroupRecordPlanner(dnsSettings.writeName(), dnsSettings.readName(), dnsSettings.ttlSeconds());
            this.publisher = new DnsPublisher(
                    dns,
                    Duration.ofMillis(dnsSettings.timeoutMillis()),
                    dnsSettings.verifyIntervalMillis(),
                    this::onDnsStatusChanged);
        } else {
            this.recordPlanner = null;
            this.publisher = null;
        }
        this.timeouts = new Timeouts(
                timing.heartbeatTimeoutMillis(),
                timing.leaseMillis(),
                timing.maxClockDriftPerMille(),
                timing.replicaWaitMillis(),
                new Timeouts.Waits(
                        settings.decisions().drainTimeoutMillis(),
                        settings.decisions().adoptionDelayMillis(),
                        settings.decisions().syncReplicaTimeoutMillis()),
                settings.decisions().policies(),
                settings.decisions().onQuorumLoss(),
                settings.decisions().massFailure(),
                settings.decisions().cooldown(),
                dnsSettings == null ? MasterSettings.DEFAULT_READ_MAX_LAG_MILLIS : dnsSettings.readMaxLagMillis(),
                settings.hooks() == null ? HookTimeouts.NONE : settings.hooks().toTimeouts());
        this.hooks = settings.hooks() == null ? null : new HookRunner(settings.hooks(), new HookListener());
        this.loop = new MasterLoop(
                timeouts,
                settings.quorum(),
                new MasterLoop.Intervals(
                        Math.max(5, timing.heartbeatIntervalMillis() / 2),
                        Math.max(1, timing.heartbeatIntervalMillis() / 20),
                        Math.max(1, timing.heartbeatIntervalMillis() / 2)),
                codec,
                Ticker.SYSTEM,
                System::currentTimeMillis,
                new LoopObserver());
        this.tls = settings.security().tls() == null
                ? null
                : TlsContext.load(settings.security().tls());
        this.authorizer = createAuthorizer(settings);
        if (tls != null) {
            registry.register(new CertificateMetrics(tls));
        }
        this.log = new JraftNode(raftSettings(settings, tls), loop);
        this.peerProblems = new PeerProblemPoller(log, settings::nameOf);
        this.membership = new RaftMembershipService(settings, loop, log);
        this.backups = new BackupScheduler(
                settings.storage().backups(), () -> backup(false), metrics::setLastBackupTime, Ticker.SYSTEM);
        EmbeddedDnsSettings embedded = dnsSettings == null ? null : dnsSettings.embedded();
        this.embeddedDns = embedded == null || recordPlanner == null
                ? null
                : new EmbeddedDnsServer(
                        embedded,
                        recordPlanner,
                        this::awaitApplied,
                        waitedNanos -> loop.query(arbiter -> arbiter.awaitsAgents(waitedNanos)),
                        this::staleness);
        if (embeddedDns != null) {
            registry.register(new DnsServerCollector(embeddedDns.server()));
        }
        this.endpointVotes = new EndpointVoteCollector(
                settings.quorum(),
                timing.heartbeatTimeoutMillis(),
                endpointChecker::report,
                new PeerGateway()::requestEndpointReport,
                this::runOnLoop);
        SentinelSettings sentinelSettings = settings.sentinel();
        this.sentinelGroups = sentinelSettings == null
                ? null
                : new SentinelGroups(
                        TimeUnit.MILLISECONDS.toNanos(timing.heartbeatTimeoutMillis()),
                        Ticker.SYSTEM,
                        this::publishSentinelEvent);
        this.sentinel = sentinelSettings == null || sentinelGroups == null
                ? null
                : new SentinelServer(sentinelSettings, sentinelGroups, log::catchUp);
        this.agents = new LinkServer(
                settings.self().agents(),
                tls,
                LinkSettings.of(timing),
                LINK_THREADS,
                Ticker.SYSTEM,
                new AgentListener());
        this.descriptors = new DescriptorBudget(
                DescriptorBudget.processLimit(), agents.limits(), sentinel == null ? null : sentinel.limits());
        registry.register(new RejectionMetrics(this::connectionLimits));
    }

    private List<ConnectionLimits> connectionLimits() {
        List<ConnectionLimits> ports = new ArrayList<>(List.of(agents.limits(), log.limits()));
        if (sentinel != null) {
            ports.add(sentinel.limits());
        }
        AdminServer adminServer = admin;
        if (adminServer != null) {
            ports.add(adminServer.limits());
        }
        return ports;
    }

    static RaftSettings raftSettings(MasterSettings settings, @Nullable TlsContext tls) {
        int electionMillis = Math.max(300, settings.timing().electionTimeoutMillis());
        RaftSettings raft = RaftSettings.of(
                        settings.clusterId(),
                        settings.self().raft(),
                        settings.join()
                                ? List.of()
                                : settings.masters().values().stream()
                                        .map(MasterSettings.Addresses::raft)
                                        .toList(),
                        settings.storage().dataDirectory())
                // The jitter scales with the timeout: too little causes split votes, too much causes long outages.
                .withElection(electionMillis, Math.max(100, electionMillis * 3 / 5))
                .withSnapshots(SNAPSHOT_INTERVAL_SECONDS, settings.storage().snapshotEveryEntries());
        return tls == null ? raft : raft.withTls(PeerTls.of(tls));
    }

    /**
     * Opens the log and starts the listeners.
     *
     * @throws RaftStartException if the log cannot be opened
     * @throws IOException if an address cannot be bound
     */
    public void start() throws RaftStartException, IOException {
        if (tls != null) {
            certReloader = new CertificateReloader(tls);
        }
        startWarmup();
        loop.start();
        log.setLivenessHandler(this::reportLiveness);
        log.setEndpointsHandler(request -> endpointChecker.report().thenApply(EndpointReportCodec::toResponse));
        log.setProblemsSupplier(this::quorumProblems);
        log.start();
        loop.attach(log, new PeerGateway());
        agents.start();
        backups.start();
        if (sentinel != null) {
            sentinel.start();
        }
        if (embeddedDns != null) {
            embeddedDns.server().tcpLimits().restrictTo(descriptors.smallPortConnections());
            embeddedDns.start();
        }
        HostPort address = settings.self().admin();
        LoopBackend loopBackend = new LoopBackend(this, settings, membership);
        backend = loopBackend;
        registry.register(new ProblemMetrics(loopBackend::leaderStatus, this::problems));
        AdminServer adminServer = new AdminServer(
                new InetSocketAddress(address.host(), address.port()),
                loopBackend,
                registry,
                tls,
                authorizer,
                settings.console());
        adminServer.limits().restrictTo(descriptors.smallPortConnections());
        admin = adminServer;
    }

    private static Authorizer createAuthorizer(MasterSettings settings) {
        MasterSettings.AccessSettings accessSettings = settings.security().access();
        HostPort admin = settings.self().admin();
        Set<String> hosts = Stream.concat(
                        settings.masters().values().stream()
                                .map(master -> master.admin().host().toLowerCase(Locale.ROOT)),
                        Stream.ofNullable(settings.console().host()))
                .collect(Collectors.toSet());
        if (accessSettings != null) {
            Path tokens = accessSettings.tokensFile();
            return Authorizer.of(
                    settings.security().tls() == null
                            ? null
                            : settings.security().tls().rules(),
                    accessSettings.certificates(),
                    tokens == null ? null : new TokenFile(tokens, Ticker.SYSTEM),
                    accessSettings.anonymousMetrics(),
                    hosts);
        }
        TlsSettings tls = settings.security().tls();
        if (tls != null) {
            // A settings file cannot have TLS without roles. Settings built in code fail closed.
            return Authorizer.of(tls.rules(), new TreeMap<>(), null, false, hosts);
        }
        if (!admin.onLoopback()) {
            LOG.warn(
                    "admin {}: every client that reaches the admin port has the admin role (set 'tls' and 'access', or use a loopback address)",
                    admin);
        }
        return Authorizer.allowAll(hosts);
    }

    /**
     * Returns a warning if the Sentinel port requires no authentication and is reachable from other hosts; otherwise
     * null.
     */
    static @Nullable Problem sentinelAccessProblem(MasterSettings settings) {
        HostPort sentinel = settings.self().sentinel();
        return sentinel == null || settings.security().sentinelCredentials() != null || sentinel.onLoopback()
                ? null
                : Problem.warning(
                        ProblemCode.ACCESS_UNRESTRICTED,
                        "Every client that reaches the Sentinel port can list the addresses of all Redis servers.",
                        "Set sentinel-credentials-file: FILE.");
    }

    /** Completes once the loop has applied every entry committed before the call. */
    private CompletableFuture<Void> awaitApplied() {
        return log.catchUp()
                .thenCompose(ignored -> loop.query(Arbiter::isLeader))
                .thenApply(leading -> null);
    }

    /**
     * Creates a backup without involving the decision thread, because the state is immutable. Thread-safe.
     *
     * @param local true for this master's local state. Otherwise the backup includes every committed entry, and fails
     *     without a quorum
     */
    CompletableFuture<Backup> backup(boolean local) {
        CompletableFuture<Void> current = local ? CompletableFuture.completedFuture(null) : log.catchUp();
        return current.thenApplyAsync(
                ignored -> {
                    ClusterState state = loop.state();
                    List<AuditEvent> events = state.recentEvents();
                    return Backup.of(
                            settings.clusterId(),
                            events.isEmpty() ? 0 : events.get(events.size() - 1).index(),
                            System.currentTimeMillis(),
                            state.groups().size(),
                            codec.state(state));
                },
                backupEncoder);
    }

    private Staleness staleness() {
        long seenNanos = leaderSeenNanos;
        return new Staleness(
                loop.appliedIndex(),
                seenNanos == NEVER
                        ? -1
                        : TimeUnit.NANOSECONDS.toMillis(Math.max(0, Ticker.SYSTEM.nanos() - seenNanos)));
    }

    /**
     * Reports to another master which of the queried members are reachable from here. Encoding and decoding stay off
     * the decision thread.
     */
    private CompletableFuture<LivenessResponse> reportLiveness(LivenessRequest request) {
        SortedSet<MemberName> members = PeerLivenessCodec.queriedMembers(request);
        return loop.query(arbiter -> arbiter.liveness().livenessReport(members, Ticker.SYSTEM.nanos()))
                .thenApply(PeerLivenessCodec::toResponse);
    }

    /**
     * Propagates the commit index immediately, so that the followers' DNS servers update without delay. Followers learn
     * of a commit only from the leader's next message, and a read-index request triggers one.
     */
    private void propagateCommitIndex() {
        log.catchUp().whenComplete((ignored, failure) -> {
            if (failure != null) {
                LOG.debug(
                        "cannot propagate the commit index; followers get the DNS change with the next message: {}",
                        failure.toString());
            }
        });
    }

    private void runOnLoop(Consumer<Arbiter> task) {
        loop.query(arbiter -> {
                    task.accept(arbiter);
                    return true;
                })
                .whenComplete((done, failure) -> {
                    if (failure != null) {
                        LOG.warn("cannot pass a background result to the decision thread: {}", failure.toString());
                    }
                });
    }

    private void publishSentinelEvent(String channel, String message) {
        LOG.info("sentinel: {} {}", channel, message);
        if (sentinel != null) {
            sentinel.publish(channel, message);
        }
    }

    /** Runs the warm-up in the background during startup, so that it does not delay the first leader. */
    private void startWarmup() {
        Thread thread = new Thread(
                () -> {
                    int completed = new Warmup(timeouts, codec).run(WARMUP_SWITCHES);
                    LOG.info("warm-up ran {} switches, {} completed", WARMUP_SWITCHES, completed);
                    Niceness.deprioritizeCompilerThreads();
                },
                "rehearsal");
        thread.setDaemon(true);
        thread.start();
    }

    /** The audit history in this master's files. */
    AuditHistory history() {
        return history;
    }

    /** The loop, for queries and commands. */
    public MasterLoop loop() {
        return loop;
    }

    /** The replicated log, for membership. */
    public JraftNode log() {
        return log;
    }

    /** The state of a group's DNS records; null if it has none or this master is not the leader. */
    DnsPublisher.@Nullable PublishStatus dnsStatus(String group) {
        return publisher == null ? null : publisher.status(group);
    }

    MastersView.Timestamps dates() {
        return new MastersView.Timestamps(
                leaderSinceMillis, tls == null ? 0 : tls.expiresAt().toEpochMilli());
    }

    /** A group's desired DNS records; null if DNS is not managed. */
    @Nullable
    DesiredRecords desiredRecords(Group group) {
        return recordPlanner == null ? null : recordPlanner.plan(group).records();
    }

    /** The DNS provider's name, for operators; empty if no zone is managed. */
    String dnsProviderName() {
        return publisher == null ? "" : publisher.provider();
    }

    List<String> nameTemplates() {
        return recordPlanner == null ? List.of() : List.of(recordPlanner.writeName(), recordPlanner.readName());
    }

    /**
     * The commands that raise the log's epochs above those published from an earlier, lost log. An empty group name
     * means all groups.
     */
    List<AdminCommand> dnsEpochRepairCommands(String group, String actor, String reason) {
        ClusterState state = loop.state();
        List<AdminCommand> commands = new ArrayList<>();
        SortedMap<String, Long> newerEpochs = publisher == null ? new TreeMap<>() : publisher.newerEpochs(group);
        long endpointsEpoch = 0;
        for (Map.Entry<String, Long> entry : newerEpochs.entrySet()) {
            if (state.group(entry.getKey()) != null) {
                commands.add(new AdminCommand.RaiseEpoch(entry.getKey(), entry.getValue(), actor, reason));
            } else if (!state.tombstones().containsKey(entry.getKey())) {
                endpointsEpoch = Math.max(endpointsEpoch, entry.getValue());
            }
        }
        // A secondary's serial is unknown until it fails to update, so always raise the embedded server's serial.
        if (endpointsEpoch > 0 || (embeddedDns != null && group.isEmpty())) {
            commands.add(new AdminCommand.RaiseSerial(endpointsEpoch, actor, reason));
        }
        return commands;
    }

    /** Republishes the DNS records. The result's message describes what was done. */
    CommandResult repairDns(String group) {
        int sent = publisher == null ? 0 : publisher.repair(group);
        if (sent > 0) {
            return new CommandResult(true, "republishing the DNS records of " + sent + " group(s)", 0, 0);
        }
        return new CommandResult(
                false,
                publisher == null
                        ? "these masters manage no DNS records (section 'dns' of their settings)"
                        : group.isEmpty()
                                ? "there are no DNS records yet: no group is adopted"
                                : "no DNS records for group '" + group + "' (known: "
                                        + String.join(
                                                ", ", loop.state().groups().keySet()) + ")",
                0,
                0);
    }

    /**
     * Completes once the group's records have been queried on every DNS server. An empty group name means all groups.
     */
    CompletableFuture<Void> verifyDns(String group) {
        return publisher == null ? CompletableFuture.completedFuture(null) : publisher.verifyNow(group);
    }

    /** Returns why these records cannot be added to the zone; empty if they can. */
    CompletableFuture<String> recordsProblem(StaticRecords records) {
        EmbeddedDnsServer embedded = embeddedDns;
        return embedded == null
                ? CompletableFuture.completedFuture(
                        "without the embedded DNS server, these masters manage only group records, not '"
                                + records.key() + "' (dns: provider: embedded)")
                : loop.query(arbiter -> {
                    String problem = embedded.problem(records, arbiter.state());
                    return problem == null ? "" : problem;
                });
    }

    /** Returns why a traffic class or endpoint group cannot have this name; null if it can. */
    @Nullable
    String nameProblem(String name) {
        if (recordPlanner == null) {
            return "these masters manage no DNS records, so the name would not resolve (section 'dns' of their settings)";
        }
        TreeSet<String> groups = new TreeSet<>(loop.state().groups().keySet());
        loop.state().tombstones().forEach((group, tombstone) -> {
            if (!tombstone.dnsRemoved()) {
                groups.add(group);
            }
        });
        String problem = recordPlanner.nameConflict(name, groups);
        if (problem == null) {
            problem = recordPlanner.potentialNameConflict(name);
        }
        EmbeddedDnsSettings embedded =
                settings.dns() == null ? null : settings.dns().embedded();
        return problem == null && embedded != null && embedded.nameServers().containsKey(name)
                ? "the name '" + name + "' is used by a name server of the zone (choose another name)"
                : problem;
    }

    /** This master's own problems, with its name as their subject; empty if there are none. Any thread. */
    List<Problem> problems() {
        List<Problem> problems = new ArrayList<>();
        Stream.of(
                        audit.problem(),
                        authorizer.problem(),
                        descriptors.problem(),
                        log.diskProblem(),
                        log.emptyLogProblem(),
                        backups.problem())
                .filter(Objects::nonNull)
                .forEach(problems::add);
        CertificateReloader reloader = certReloader;
        if (reloader != null) {
            problems.addAll(reloader.problems());
        }
        // Without TLS, the operator has chosen to trust the network.
        if (settings.security().tls() != null) {
            Stream.ofNullable(sentinelAccessProblem(settings)).forEach(problems::add);
        }
        problems.replaceAll(problem -> problem.withSubject(settings.name()));
        return problems;
    }

    /**
     * The problems that this master reports to the leader: those that threaten its place in the quorum or its backups.
     * Thread-safe; does not block.
     */
    private List<Problem> quorumProblems() {
        CertificateReloader reloader = certReloader;
        return Stream.of(
                        log.diskProblem(),
                        descriptors.problem(),
                        backups.problem(),
                        reloader == null ? null : reloader.expiry())
                .filter(Objects::nonNull)
                .toList();
    }

    /** This master's own problems and, on the leader, those reported by the followers. Thread-safe. */
    List<Problem> statusProblems() {
        List<Problem> problems = new ArrayList<>(problems());
        if (settings.self().raft().equals(log.leader())) {
            problems.addAll(peerProblems.problems());
            if (settings.masters().size() > 1 && log.members().size() == 1) {
                problems.add(Problem.warning(
                                ProblemCode.SINGLE_VOTER,
                                "This master is the only voter, but its settings list "
                                        + settings.masters().size() + " masters.",
                                "Add the others with 'hactl master add'.")
                        .withSubject(settings.name()));
            }
        }
        return problems;
    }

    /** A group's recent heartbeat rejections and DNS problems. Thread-safe. */
    List<Problem> groupProblems(String group) {
        List<Problem> problems = new ArrayList<>();
        for (Rejection rejection :
                rejections.subMap(group + "/", group + (char) ('/' + 1)).values()) {
            // A rejected agent can report any group name, including this one followed by a slash.
            if (rejection.group().equals(group)) {
                problems.add(rejection.problem());
            }
        }
        problems.addAll(classProblems.getOrDefault(group, List.of()));
        Problem unserved = embeddedDns == null ? null : embeddedDns.problems().get(group);
        if (unserved != null) {
            problems.add(unserved);
        }
        if (publisher != null) {
            problems.addAll(publisher.warnings(group));
        }
        return problems;
    }

    private void onDnsStatusChanged(DnsPublisher.PublishStatus status) {
        metrics.recordDnsStatus(
                status.desired().group(),
                status.served(),
                publisher == null ? new TreeMap<>() : publisher.behindByServer());
        if (status.served()) {
            loop.onDnsVerified(status.desired().group(), status.desired().epoch(), status.removedNames());
        }
    }

    private final class PeerGateway implements MasterLoop.PeerMasters {
        private final Duration timeout = Duration.ofMillis(settings.timing().heartbeatTimeoutMillis());

        @Override
        public CompletableFuture<PeerLivenessReport> queryLiveness(String master, SortedSet<MemberName> unreachable) {
            return log.requestLiveness(raftAddress(master), PeerLivenessCodec.toRequest(unreachable), timeout)
                    .thenApply(response -> PeerLivenessCodec.fromResponse(unreachable, response));
        }

        @Override
        public void transferLeadership(String master) {
            membership
                    .transferLeadership(
                            "arbiter",
                            master + " receives heartbeats from members that are unreachable from " + settings.name(),
                            raftAddress(master))
                    .thenAccept(result -> {
                        if (!result.accepted()) {
                            LOG.warn("leadership transfer failed: {}", result.message());
                        }
                    });
        }

        private CompletableFuture<EndpointReport> requestEndpointReport(String master) {
            return log.requestEndpoints(raftAddress(master), timeout).thenApply(EndpointReportCodec::fromResponse);
        }

        private HostPort raftAddress(String master) {
            MasterSettings.Addresses addresses = settings.masters().get(master);
            if (addresses == null) {
                throw new IllegalArgumentException("no master '" + master + "' in the settings");
            }
            return addresses.raft();
        }
    }

    private final class HookListener implements HookRunner.Listener {
        @Override
        public void onBeforeHookFinished(String group, long startIndex, String veto) {
            runOnLoop(arbiter -> arbiter.onHookFinished(group, startIndex, veto));
        }

        @Override
        public void commit(LongFunction<LogEntry> entry) {
            loop.commit(entry).whenComplete((index, failure) -> {
                if (failure != null) {
                    LOG.warn(
                            "cannot commit a hook's completion, so the next leader will run it again: {}",
                            failure.toString());
                }
            });
        }
    }

    private record AgentReplyPath(AgentConnection agent) implements MasterLoop.ReplyPath {
        @Override
        public void send(HeartbeatResponse response) {
            agent.send(response);
        }

        @Override
        public void onConsumed() {
            agent.onProcessed();
        }
    }

    private final class AgentListener implements LinkServerListener {
        @Override
        public void onConnected(AgentConnection agent) {
            LOG.info("{} connected", agent);
        }

        @Override
        public void onHeartbeat(AgentConnection from, Heartbeat heartbeat, long arrivedNanos) throws WireException {
            verifyReportedAddress(from, heartbeat.report());
            // Dropping a heartbeat is safe: the next one supersedes it.
            if (from.tryAddPending()) {
                loop.submitHeartbeat(heartbeat, arrivedNanos, new AgentReplyPath(from));
            }
        }

        @Override
        public void onBatchEnd() {
            loop.wake();
        }

        @Override
        public void onRequest(AgentConnection from, PeerLeaseRequest request) throws WireException {
            throw new WireException("frame: a peer lease request (must be a heartbeat: this is a master)");
        }

        @Override
        public void onDisconnected(AgentConnection agent) {
            LOG.info("{} disconnected", agent);
        }
    }

    /**
     * Verifies the server address that an agent reports, because clients and other members are directed there. With
     * TLS, a changed address or a new member's address must match the agent's certificate.
     */
    private void verifyReportedAddress(AgentConnection from, MemberReport report) throws WireException {
        if (from.matchesHost(report.address().host())) {
            return;
        }
        Group group = loop.state().group(report.group());
        Member recorded = group == null ? null : group.members().get(report.member());
        if (recorded == null || !recorded.address().equals(report.address())) {
            if (recorded != null) {
                // Otherwise the status would only show an unreachable agent.
                Problem problem = Problem.warning(
                                ProblemCode.MEMBER_ADDRESS_CHANGED,
                                "The agent reports the address " + report.address() + ", but " + recorded.address()
                                        + " is recorded. Its certificate does not name the new host, so it is rejected.",
                                "If the member has really moved, issue a certificate for the new host, then run 'hactl"
                                        + " member confirm-address " + report.group() + " " + report.member()
                                        + " --reason ...'.")
                        .withSubject(report.member());
                rejections.put(
                        report.group() + "/" + report.member(),
                        new Rejection(report.group(), problem, Ticker.SYSTEM.nanos()));
            }
            throw new WireException(
                    "member " + report.member() + " of group " + report.group() + " reports the server address "
                            + report.address() + (recorded == null ? "" : " instead of " + recorded.address())
                            + " (must be a host in its agent's certificate)");
        }
    }

    private final class LoopObserver implements MasterLoop.Observer {
        private boolean isLeader;

        /** True if DNS records have changed since the last tick. */
        private boolean dnsChanged;

        @Override
        public void onApplied(ClusterState before, ClusterState after) {
            metrics.onApplied(before, after, MasterLoop.newEvents(before, after), isLeader);
            audit.offer(after.recentEvents());
            expectAgents(before, after);
            if (embeddedDns != null) {
                embeddedDns.onApplied(after);
            }
            if (!before.endpoints().equals(after.endpoints())) {
                endpointChecker.setEndpoints(after.endpoints());
                metrics.updateEndpoints(after.endpoints(), settings.sitesByRegion());
            }
            if (hooks != null) {
                hooks.startDueHooks(after);
            }
            if (isLeader) {
                publishChangedRecords(before, after);
                if (embeddedDns != null && before.dnsIndex() != after.dnsIndex()) {
                    dnsChanged = true;
                    propagateCommitIndex();
                }
            }
            if (sentinelGroups != null) {
                sentinelGroups.onApplied(after);
            }
        }

        @Override
        public void onLeadershipChanged(boolean leading, long term, ClusterState state) {
            isLeader = leading;
            leaderSinceMillis = leading ? System.currentTimeMillis() : 0;
            metrics.setLeader(leading);
            if (hooks != null) {
                hooks.setLeader(leading);
                hooks.startDueHooks(state);
            }
            if (leading) {
                publishChangedRecords(ClusterState.empty(), state);
            } else if (publisher != null) {
                publisher.removeAll();
                classProblems.clear();
            }
        }

        @Override
        public void onTick(Arbiter arbiter, long nowNanos) {
            if (log.leader() != null) {
                leaderSeenNanos = nowNanos;
            }
            if (dnsChanged) {
                // Repeat for followers that had not yet stored the entry when its commit was announced.
                dnsChanged = false;
                propagateCommitIndex();
            }
            endpointVotes.tick(arbiter, nowNanos);
            if (isLeader) {
                peerProblems.tick(nowNanos);
            }
            if (hooks != null) {
                hooks.startDueHooks(arbiter.state());
            }
            long retentionNanos =
                    TimeUnit.MILLISECONDS.toNanos(10L * settings.timing().heartbeatTimeoutMillis());
            rejections.values().removeIf(rejection -> nowNanos - rejection.nanos() > retentionNanos);
            metrics.update(
                    arbiter,
                    loop.counters(),
                    audit.problem() != null,
                    TimeUnit.MILLISECONDS.toNanos(settings.timing().heartbeatTimeoutMillis()),
                    nowNanos,
                    System.currentTimeMillis());
            if (sentinelGroups != null) {
                sentinelGroups.tick(arbiter, nowNanos, System.currentTimeMillis());
            }
            if (systemd.isEnabled()) {
                int groups = arbiter.state().groups().size();
                systemd.notifyStatus((isLeader ? "leader" : "follower") + ", " + groups + " groups, log index "
                        + loop.appliedIndex());
                systemd.keepAlive(nowNanos);
            }
        }

        /**
         * Registers each server's address with the agent listener, so that unauthenticated clients cannot lock agents
         * out, even just after a start.
         */
        private void expectAgents(ClusterState before, ClusterState after) {
            for (Group group : after.changedSince(before)) {
                for (Member member : group.members().values()) {
                    // No DNS lookups on the decision thread.
                    InetAddress address = NetUtil.createInetAddressFromIpAddressString(
                            member.address().host());
                    if (address != null) {
                        agents.addKnownAddress(address);
                    }
                }
            }
        }

        private void publishChangedRecords(ClusterState before, ClusterState after) {
            if (publisher == null || recordPlanner == null) {
                return;
            }
            for (Group group : after.changedSince(before)) {
                if (!group.equals(before.group(group.name()))) {
                    GroupRecordPlanner.Plan plan = recordPlanner.plan(group);
                    classProblems.put(group.name(), plan.problems());
                    publisher.publish(plan.records());
                }
            }
            after.tombstones().forEach((name, tombstone) -> {
                if (tombstone.equals(before.tombstones().get(name))) {
                    return;
                }
                classProblems.remove(name);
                if (tombstone.dnsRemoved()) {
                    publisher.remove(name);
                    metrics.removeDnsMetrics(name);
                } else {
                    publisher.publish(recordPlanner.planDeletedGroup(name, tombstone));
                }
            });
            for (EndpointGroup group : after.endpoints().values()) {
                if (!group.equals(before.endpoints().get(group.name()))) {
                    publisher.publish(recordPlanner.plan(group, settings.sitesByRegion()));
                }
            }
            after.removedEndpoints().forEach((name, index) -> {
                if (!index.equals(before.removedEndpoints().get(name))) {
                    publisher.publish(recordPlanner.planRemovedEndpoints(name, index));
                }
            });
            for (String name : before.removedEndpoints().keySet()) {
                if (!after.removedEndpoints().containsKey(name)
                        && !after.endpoints().containsKey(name)) {
                    publisher.remove(name);
                    metrics.removeDnsMetrics(name);
                }
            }
        }

        @Override
        public void onReadsServed(long nanos) {
            metrics.recordAdminRead(nanos);
        }

        @Override
        public void onHeartbeatRejected(Heartbeat heartbeat, Problem problem) {
            metrics.recordRejectedHeartbeat();
            String key = heartbeat.report().group() + "/" + heartbeat.report().member();
            if (rejections.put(key, new Rejection(heartbeat.report().group(), problem, Ticker.SYSTEM.nanos()))
                    == null) {
                LOG.warn(
                        "heartbeat of group {} rejected: {}", heartbeat.report().group(), problem);
            }
        }

        @Override
        public void onFatalError(String message, Throwable cause) {
            fatalErrors.onFatalError(message, cause);
        }
    }

    /** Stops the listeners, the Raft node and all threads. */
    @Override
    public void close() {
        if (admin != null) {
            admin.close();
        }
        if (backend != null) {
            backend.close();
        }
        backups.close();
        backupEncoder.shutdownNow();
        agents.close();
        if (hooks != null) {
            hooks.close();
        }
        if (sentinel != null) {
            sentinel.close();
        }
        if (embeddedDns != null) {
            embeddedDns.close();
        }
        log.close();
        loop.close();
        endpointChecker.close();
        if (publisher != null) {
            publisher.close();
        }
        audit.close();
        if (certReloader != null) {
            certReloader.close();
        }
    }
}
