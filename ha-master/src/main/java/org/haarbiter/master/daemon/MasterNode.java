package org.haarbiter.master.daemon;

import io.netty.util.concurrent.DefaultThreadFactory;
import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.goal.StampAuthenticator;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.os.Niceness;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.LivenessRequest;
import org.haarbiter.common.protocol.LivenessResponse;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RejectionMetrics;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.systemd.SystemdNotifier;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateMetrics;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.CertificateReloader;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.master.admin.AccessRole;
import org.haarbiter.master.admin.AdminServer;
import org.haarbiter.master.admin.Authorizer;
import org.haarbiter.master.audit.AuditFile;
import org.haarbiter.master.audit.AuditHistory;
import org.haarbiter.master.codec.EndpointReportCodec;
import org.haarbiter.master.codec.PeerLivenessCodec;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.endpoints.EndpointChecker;
import org.haarbiter.master.endpoints.EndpointVoteCollector;
import org.haarbiter.master.hooks.HookRunner;
import org.haarbiter.master.loop.MasterLoop;
import org.haarbiter.master.loop.Warmup;
import org.haarbiter.master.pki.CaMaintenance;
import org.haarbiter.master.pki.CertificateAuthority;
import org.haarbiter.master.pki.EnrollmentService;
import org.haarbiter.master.pki.JoinServer;
import org.haarbiter.master.raft.JraftNode;
import org.haarbiter.master.raft.PeerProblemPoller;
import org.haarbiter.master.raft.PeerTls;
import org.haarbiter.master.raft.RaftSettings;
import org.haarbiter.master.raft.RaftStartException;
import org.haarbiter.master.report.CapacityTracker;
import org.haarbiter.master.report.ReportScheduler;
import org.haarbiter.master.sentinel.ClusterTrust;
import org.haarbiter.master.sentinel.ReadNames;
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
    private static final int SNAPSHOT_INTERVAL_SECONDS = 600;

    /** Bounds the replay at a start. The property is only for system tests, whose logs are too short for a snapshot. */
    private static final int SNAPSHOT_EVERY_ENTRIES = Integer.getInteger("haarbiter.test.snapshotEveryEntries", 1_000);

    /**
     * Every agent has signed stamps, against which it could test guesses. This many hexadecimal digits are 128 bits.
     */
    private static final int MIN_SECRET_LENGTH = 32;

    /** The number with which the gain of the warm-up was measured. */
    private static final int WARMUP_SWITCHES = 72;

    private static final int MAX_NAMED_CLIENTS = 5;

    private static final Duration WARMUP_PAUSE = Duration.ofMillis(30);

    /** Notified when the node cannot continue; the process must then stop. */
    @FunctionalInterface
    public interface FatalErrorListener {
        /** Reports the error. Called on any thread. */
        void onFatalError(String message, Throwable cause);
    }

    /** Replaced on the loop's thread when the roster changes. */
    private volatile MasterSettings settings;

    private final @Nullable Path settingsFile;
    private volatile Roster roster;
    private volatile @Nullable JoinServer joinServer;
    private volatile @Nullable CaMaintenance caMaintenance;
    private final FatalErrorListener fatalErrors;
    private final SystemdNotifier systemd;
    private final StateCodec codec = new StateCodec();
    private final CountDownLatch warmedUp = new CountDownLatch(1);
    private final MasterMetrics metrics;
    private final AuditFile audit;
    private final AuditHistory history;
    private final StampAuthenticator stamps;
    private final SharedSettingsTracker shared;
    private final MasterLoop loop;
    private final JraftNode log;
    private final RaftMembershipService membership;
    private final PeerGateway peers;
    private final BackupScheduler backups;
    private final CapacityTracker capacity = new CapacityTracker();
    private final ReportScheduler reports;

    /** Encodes backups, one at a time: that takes up to a second and much memory. */
    private final ExecutorService backupEncoder =
            Executors.newSingleThreadExecutor(new DefaultThreadFactory("backup-encoder", true));

    private final PeerProblemPoller peerProblems;
    private final AgentAdmission admission;
    private final DescriptorBudget descriptors;
    private final @Nullable TlsContext tls;
    private volatile Authorizer authorizer;
    private volatile @Nullable CertificateReloader certReloader;
    private final CollectorRegistry registry;
    private final DnsManager dns;
    private final MemberNameResolver memberNames = new MemberNameResolver(Ticker.SYSTEM.nanos());
    private final EndpointChecker endpointChecker = new EndpointChecker(Ticker.SYSTEM, RandomGenerator.getDefault());
    private final EndpointVoteCollector endpointVotes;
    private final HookRunner hooks;
    private final @Nullable SentinelServer sentinel;
    private final @Nullable SentinelGroups sentinelGroups;
    private volatile @Nullable AdminServer admin;
    private volatile @Nullable LoopBackend backend;

    /** When this master became leader, by the wall clock; 0 if it is not the leader. */
    private volatile long leaderSinceMillis;

    /** The leader's problems that take a pass over all agents, which is too slow for every query of the API. */
    private volatile List<Problem> fleetProblems = List.of();

    /**
     * Creates the components; nothing runs before {@link #start}.
     *
     * @param settingsFile the source of the settings, from which joining hosts get the timing; null if they were built
     *     in code
     * @param dnsProvider for tests, replaces the DNS provider of the shared settings; otherwise null
     * @param systemd receives watchdog pings from the decision thread
     */
    public MasterNode(
            MasterSettings settings,
            @Nullable Path settingsFile,
            @Nullable DnsProvider dnsProvider,
            CollectorRegistry registry,
            SystemdNotifier systemd,
            FatalErrorListener fatalErrors)
            throws IOException {
        this.settings = settings;
        this.settingsFile = settingsFile;
        TlsDirectory tlsDirectory = settings.tlsDirectory();
        this.roster = tlsDirectory == null ? Roster.EMPTY : tlsDirectory.roster();
        this.fatalErrors = fatalErrors;
        this.systemd = systemd;
        this.registry = registry;
        this.metrics = new MasterMetrics(registry);
        Timing timing = settings.timing();
        this.audit = new AuditFile(
                settings.storage().auditFile(), (long) settings.storage().auditMaxMegabytes() << 20, codec);
        this.history = new AuditHistory(settings.storage().auditFile(), codec);
        this.stamps = stampAuthenticator(settings.security().tls());
        this.shared = new SharedSettingsTracker(settings, Ticker.SYSTEM.nanos());
        this.hooks = new HookRunner(shared.current().hooks(), new HookListener(), Ticker.SYSTEM);
        this.loop = new MasterLoop(
                shared.current().rules(settings, stamps),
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
        this.authorizer = createAuthorizer(settings, shared.current(), loop);
        if (tls != null) {
            registry.register(new CertificateMetrics(tls));
        }
        this.log = new JraftNode(raftSettings(settings, tls), loop);
        this.peerProblems = new PeerProblemPoller(log, master -> settings().nameOf(master));
        this.membership = new RaftMembershipService(this::settings, loop, log);
        this.peers = new PeerGateway(this::settings, log, membership);
        this.backups = new BackupScheduler(
                settings.storage().backups(), () -> backup(false), metrics::setLastBackupTime, Ticker.SYSTEM);
        this.reports = new ReportScheduler(shared.current().reports(), capacity, new ReportContext());
        this.dns = new DnsManager(dnsProvider, loop, log, metrics, registry);
        dns.configure(shared.current().dns(), ClusterState.empty());
        this.endpointVotes = new EndpointVoteCollector(
                settings.quorum(),
                timing.heartbeatTimeoutMillis(),
                endpointChecker::report,
                peers::requestEndpointReport,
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
                : new SentinelServer(sentinelSettings, tls, sentinelGroups, log::catchUp);
        followReadNames();
        this.admission = new AgentAdmission(settings, tls, loop, sentinel == null ? null : sentinel.routes());
        this.descriptors = new DescriptorBudget(
                DescriptorBudget.processLimit(),
                admission.limits(),
                sentinel == null ? null : sentinel.limits(),
                tlsDirectory != null);
        registry.register(new RejectionMetrics(this::connectionLimits));
    }

    private List<ConnectionLimits> connectionLimits() {
        List<ConnectionLimits> ports = new ArrayList<>(List.of(admission.limits(), log.limits()));
        if (sentinel != null) {
            ports.add(sentinel.limits());
            ports.add(sentinel.tlsLimits());
        }
        AdminServer adminServer = admin;
        if (adminServer != null) {
            ports.add(adminServer.limits());
        }
        Stream.ofNullable(joinServer).map(JoinServer::limits).forEach(ports::add);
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
                                        .map(MasterAddresses::raft)
                                        .toList(),
                        settings.storage().dataDirectory())
                // The jitter scales with the timeout: too little causes split votes, too much causes long outages.
                .withElection(electionMillis, Math.max(100, electionMillis * 3 / 5))
                .withSnapshots(SNAPSHOT_INTERVAL_SECONDS, SNAPSHOT_EVERY_ENTRIES);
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
        Stream.ofNullable(plaintextProblem()).forEach(problem -> LOG.warn("{}", problem.message()));
        startWarmup();
        admission.announce(roster);
        loop.start();
        log.setLivenessHandler(this::reportLiveness);
        log.setEndpointsHandler(request -> endpointChecker.report().thenApply(EndpointReportCodec::toResponse));
        log.setProblemsSupplier(this::quorumProblems);
        log.start();
        loop.attach(log, peers);
        admission.start();
        backups.start();
        if (sentinel != null) {
            sentinel.start();
        }
        dns.start(descriptors.smallPortConnections());
        startCa();
        HostPort address = settings.self().admin();
        LoopBackend loopBackend = new LoopBackend(this, settings, membership);
        backend = loopBackend;
        reports.start();
        registry.register(new ProblemMetrics(loopBackend::leaderStatus, this::problems));
        AdminServer adminServer = new AdminServer(
                new InetSocketAddress(address.host(), address.port()),
                loopBackend,
                registry,
                tls,
                () -> authorizer,
                () -> shared.current().console());
        adminServer.limits().restrictTo(descriptors.smallPortConnections());
        admin = adminServer;
    }

    /**
     * The secret is beside the key, where {@code init} and {@code join} put it. With other certificates it is optional.
     */
    private static StampAuthenticator stampAuthenticator(@Nullable TlsSettings tls) {
        if (tls == null) {
            return StampAuthenticator.DISABLED;
        }
        Path file = tls.key().resolveSibling(CertificateAuthority.SECRET_FILE);
        if (Files.notExists(file)) {
            return StampAuthenticator.WITHOUT_SECRET;
        }
        String secret = OwnerOnlyFile.read(file).strip();
        if (secret.length() < MIN_SECRET_LENGTH) {
            throw new SettingsException(
                    file + " has " + secret.length() + " characters (must be at least " + MIN_SECRET_LENGTH
                            + " random ones, the same on every master)",
                    null);
        }
        return StampAuthenticator.of(secret);
    }

    private void startCa() throws IOException {
        TlsDirectory directory = settings.tlsDirectory();
        if (tls == null || directory == null || settingsFile == null) {
            return;
        }
        CertificateAuthority ca = new CertificateAuthority(directory, settings.clusterId(), Clock.systemUTC());
        EnrollmentService service = new EnrollmentService(
                ca,
                tls,
                loop,
                log,
                Files.readString(settingsFile),
                () -> shared.current().writeName(),
                master -> membership.add("arbiter", "it has joined with a token", master));
        JoinServer server = new JoinServer(settings.self(), tls, ca, service, log, () -> roster);
        server.limits().restrictTo(descriptors.smallPortConnections());
        joinServer = server;
        caMaintenance = new CaMaintenance(settings.name(), settings.self(), tls, ca, service, log);
    }

    /** Passes a newer roster to everything that knows the masters. Runs on the loop's thread. */
    private void onRoster(Roster newRoster) {
        if (newRoster.version() <= roster.version()) {
            return;
        }
        roster = newRoster;
        MasterSettings current = settings.withRoster(newRoster);
        settings = current;
        loop.setMasters(current.quorum());
        endpointVotes.setMasters(current.quorum());
        admission.announce(newRoster);
        SentinelSettings sentinelSettings = current.sentinel();
        if (sentinel != null && sentinelSettings != null) {
            sentinel.setMasters(sentinelSettings);
        }
    }

    /** Passes changed shared settings to everything that uses them. Runs on the loop's thread. */
    private void followSharedSettings(ClusterState state) {
        if (!shared.refresh(settings, state.config(), Ticker.SYSTEM.nanos())) {
            return;
        }
        SharedSettings current = shared.current();
        loop.setRuleSettings(current.rules(settings, stamps));
        authorizer = createAuthorizer(settings, current, loop);
        hooks.setSettings(current.hooks());
        reports.setSettings(current.reports());
        dns.configure(current.dns(), state);
        followReadNames();
        metrics.updateEndpoints(state.endpoints(), current.sitesByRegion());
    }

    private void followReadNames() {
        SharedSettings.Dns zone = shared.current().dns();
        if (sentinel != null) {
            sentinel.routes()
                    .setReadNames(
                            zone == null
                                    ? ReadNames.DEFAULTS
                                    : new ReadNames(zone.planner(), zone.sitesByRegion(), dns::regionOf));
        }
    }

    /** Less than the setting if the group's primary has requested a short lease. */
    private int switchoverGraceMillis(String group) {
        Timing timing = settings.timing();
        return Math.min(
                shared.current().decisions().switchoverGraceMillis(),
                SharedSettings.maxGraceMillis(admission.lastLeaseMillis(group, timing.leaseMillis()), timing));
    }

    /** The Sentinel addresses of the voters, by name. Hand-written settings may still list a removed master. */
    private SortedMap<String, HostPort> sentinelVoters() {
        List<HostPort> voters = log.members();
        TreeMap<String, HostPort> addresses = new TreeMap<>();
        settings.masters().forEach((name, master) -> {
            if (master.sentinel() != null && voters.contains(master.raft())) {
                addresses.put(name, master.sentinel());
            }
        });
        return addresses;
    }

    /** The parameters with which {@code ha-client} finds and verifies the masters; empty if it cannot use them. */
    String clientParameters() {
        SortedMap<String, HostPort> voters = sentinelVoters();
        if (voters.isEmpty()) {
            return "";
        }
        return "haMasters=" + voters.values().stream().map(HostPort::toString).collect(Collectors.joining(","))
                + (tls == null
                        ? ""
                        : "&haCluster=" + String.join(",", new ClusterTrust(settings.clusterId(), tls).pins()))
                + (settings.security().sentinelCredentials() == null ? "" : "&haPassword=PASSWORD");
    }

    SharedSettingsTracker shared() {
        return shared;
    }

    /** The settings, with the current masters. Thread-safe. */
    MasterSettings settings() {
        return settings;
    }

    /** The join port; null if this master issues no certificates. */
    @Nullable
    JoinServer joinServer() {
        return joinServer;
    }

    private @Nullable Problem caProblem() {
        CaMaintenance maintenance = caMaintenance;
        return maintenance == null ? null : maintenance.problem();
    }

    private static Authorizer createAuthorizer(MasterSettings settings, SharedSettings shared, MasterLoop loop) {
        Set<String> hosts = Stream.concat(
                        settings.masters().values().stream()
                                .map(master -> master.admin().host().toLowerCase(Locale.ROOT)),
                        Stream.ofNullable(shared.console().host()))
                .collect(Collectors.toSet());
        TlsSettings tls = settings.security().tls();
        if (tls == null) {
            return Authorizer.allowAll(hosts);
        }
        TreeMap<String, AccessRole> roles = new TreeMap<>(shared.access().certificates());
        TlsDirectory directory = tls.directory();
        if (directory != null) {
            // No change of the settings can lock out root on a master, whose name would take precedence over its unit.
            settings.masters().keySet().forEach(master -> roles.remove("admin@" + master));
            roles.put(
                    "OU=" + new CertificateAuthority(directory, settings.clusterId(), Clock.systemUTC()).adminUnit(),
                    AccessRole.ADMIN);
        }
        return Authorizer.of(
                tls.rules(),
                roles,
                () -> loop.state().config().users(),
                shared.access().anonymousMetrics(),
                hosts);
    }

    private List<Problem> settingsProblems() {
        return shared.problems(loop.state().config(), dns.failure());
    }

    private @Nullable Problem secretProblem() {
        return stamps.isEnabled() && stamps.secretId().isEmpty()
                ? Problem.warning(
                        ProblemCode.TLS_SETTINGS_WEAK,
                        "This master has no file cluster-secret beside its key. A compromised replica can have its primary fenced, and after a restore each group that has changed waits for an operator.",
                        "Give all masters the same one, and restart them (docs/without-join/certificates.md).")
                : null;
    }

    private @Nullable Problem plaintextProblem() {
        return settings.security().allowPlaintext()
                ? Problem.warning(
                        ProblemCode.ACCESS_UNRESTRICTED,
                        "This master has 'allow-plaintext: true', so every client that reaches its ports can control all groups.",
                        "Replace that setting with a section 'tls' on all masters and agents (docs/without-join/certificates.md).")
                : null;
    }

    /** Without TLS on the masters, clients have no choice, and the warning about plaintext covers them. */
    private @Nullable Problem plaintextClientsProblem() {
        SortedSet<String> clients =
                sentinel == null || tls == null ? null : sentinel.routes().plaintextClients();
        if (clients == null || clients.isEmpty()) {
            return null;
        }
        return Problem.warning(
                ProblemCode.PLAINTEXT_CLIENTS,
                "Applications on " + clients.stream().limit(MAX_NAMED_CLIENTS).collect(Collectors.joining(", "))
                        + (clients.size() > MAX_NAMED_CLIENTS
                                ? " and " + (clients.size() - MAX_NAMED_CLIENTS) + " more host(s)"
                                : "")
                        + " use ha-client without TLS, so a forged message can redirect them.",
                "Add haCluster to their URL, as 'hactl group show GROUP' prints it.");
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

    /** Returns a warning if the Sentinel port presents a certificate that does not name its host; otherwise null. */
    static @Nullable Problem sentinelCertificateProblem(MasterSettings settings, CertificateNames names) {
        HostPort sentinel = settings.self().sentinel();
        return sentinel == null || !settings.security().sentinelTls() || names.matchesHost(sentinel.host())
                ? null
                : Problem.warning(
                        ProblemCode.TLS_CERTIFICATE_REJECTED,
                        "The master's certificate does not name " + sentinel.host()
                                + ", so clients that connect to its Sentinel port at that address reject it.",
                        "Issue a certificate that also names this host, or give the Sentinel port an address that the certificate names.");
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
                            Math.max(FormatVersion.OLDEST, state.formatVersion()),
                            settings.clusterId(),
                            events.isEmpty() ? 0 : events.getLast().index(),
                            System.currentTimeMillis(),
                            state.groups().size(),
                            codec.state(state));
                },
                backupEncoder);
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

    private void runOnLoop(Consumer<Arbiter> task) {
        loop.query(arbiter -> {
                    task.accept(arbiter);
                    return true;
                })
                .whenComplete((done, failure) -> {
                    if (failure != null) {
                        LOG.warn("cannot pass a background result to the decision thread: {}", ErrorText.of(failure));
                    }
                });
    }

    private void publishSentinelEvent(String channel, String message) {
        if (sentinel != null) {
            sentinel.publish(channel, message);
        }
    }

    /** Runs the warm-up in the background during startup, so that it does not delay the first leader. */
    private void startWarmup() {
        DaemonThreads.create("warmup", () -> {
                    int completed = new Warmup(shared.current().rules(settings, stamps), codec, dns::desiredRecords)
                            .run(WARMUP_SWITCHES, WARMUP_PAUSE);
                    LOG.info("warm-up simulated {} switches in memory, {} completed", WARMUP_SWITCHES, completed);
                    Niceness.deprioritizeCompilerThreads();
                    warmedUp.countDown();
                })
                .start();
    }

    /** Blocks until the warm-up that {@link #start} began has completed. */
    void awaitWarmup() throws InterruptedException {
        warmedUp.await();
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

    CapacityTracker capacity() {
        return capacity;
    }

    ReportScheduler reports() {
        return reports;
    }

    DnsManager dns() {
        return dns;
    }

    MastersView.Timestamps timestamps() {
        return new MastersView.Timestamps(
                leaderSinceMillis, tls == null ? 0 : tls.expiresAt().toEpochMilli());
    }

    /** This master's own problems, with its name as their subject; empty if there are none. Any thread. */
    List<Problem> problems() {
        List<Problem> problems = new ArrayList<>();
        Stream.of(
                        audit.problem(),
                        plaintextProblem(),
                        plaintextClientsProblem(),
                        secretProblem(),
                        descriptors.problem(),
                        log.diskProblem(),
                        caProblem(),
                        log.logProblem(),
                        backups.problem())
                .filter(Objects::nonNull)
                .forEach(problems::add);
        problems.addAll(settingsProblems());
        problems.addAll(reports.problems());
        CertificateReloader reloader = certReloader;
        if (reloader != null) {
            problems.addAll(reloader.problems());
        }
        if (tls != null) {
            Stream.ofNullable(sentinelCertificateProblem(settings, tls.ownNames()))
                    .forEach(problems::add);
        }
        // The warning about plaintext covers this port. Only Redis groups can be listed; a SQL group's addresses are
        // revealed only to a client that knows its name.
        if (!settings.security().allowPlaintext()
                && loop.state().groups().values().stream()
                        .anyMatch(group -> group.protocol() == ReplicationProtocol.REDIS)) {
            Stream.ofNullable(sentinelAccessProblem(settings)).forEach(problems::add);
        }
        problems.replaceAll(problem -> problem.withSubject(settings.name()));
        return problems;
    }

    /**
     * The problems that this master reports to the leader: those that threaten the quorum or its backups, and those
     * with its settings and its clients. Thread-safe; does not block.
     */
    private List<Problem> quorumProblems() {
        CertificateReloader reloader = certReloader;
        Stream<Problem> own = Stream.of(
                        plaintextProblem(),
                        plaintextClientsProblem(),
                        secretProblem(),
                        log.diskProblem(),
                        caProblem(),
                        descriptors.problem(),
                        backups.problem(),
                        reloader == null ? null : reloader.expiry())
                .filter(Objects::nonNull);
        return Stream.concat(own, settingsProblems().stream()).toList();
    }

    /** This master's own problems and, on the leader, those reported by the followers. Thread-safe. */
    List<Problem> statusProblems() {
        List<Problem> problems = new ArrayList<>(problems());
        if (settings.self().raft().equals(log.leader())) {
            problems.addAll(peerProblems.problems());
            problems.addAll(dns.serverProblems());
            problems.addAll(fleetProblems);
            if (settings.masters().size() > 1 && log.members().size() == 1) {
                problems.add(Problem.warning(
                                ProblemCode.SINGLE_VOTER,
                                "This master is the only voter, but its settings list "
                                        + settings.masters().size() + " masters.",
                                "Start the others with an empty log, and add them with 'hactl master add'.")
                        .withSubject(settings.name()));
            }
        }
        return problems;
    }

    /** The format versions of the other masters and the agents, as this master sees them now. Thread-safe. */
    FormatActivation formatActivation() {
        // In this order, because a joining master becomes a member before it is no longer joining.
        List<HostPort> voters = new ArrayList<>(log.joiningMembers());
        voters.addAll(log.members());
        MasterSettings current = settings;
        TreeMap<String, Integer> masters = new TreeMap<>();
        for (HostPort voter : voters) {
            if (!voter.equals(current.self().raft())) {
                masters.put(current.nameOf(voter), log.formatVersionOf(voter));
            }
        }
        return new FormatActivation(
                FormatVersion.CURRENT, loop.state().formatVersion(), masters, admission.olderAgents());
    }

    /** A group's recent heartbeat rejections and DNS problems. Thread-safe. */
    List<Problem> groupProblems(String group) {
        List<Problem> problems = new ArrayList<>(admission.problems(group));
        problems.addAll(dns.problems(group));
        problems.addAll(memberNames.problems(loop.group(group)));
        return problems;
    }

    private final class ReportContext implements ReportScheduler.Context {
        @Override
        public boolean isLeader() {
            return leaderSinceMillis != 0;
        }

        @Override
        public ClusterState state() {
            return loop.state();
        }

        @Override
        public CompletableFuture<Void> catchUp() {
            // The query is queued behind the entries that the loop has yet to apply.
            return log.catchUp()
                    .thenCompose(done -> loop.query(Arbiter::isLeader))
                    .thenAccept(leading -> {});
        }

        @Override
        public CompletableFuture<ReportView> report(long fromMillis, long toMillis) {
            return Objects.requireNonNull(backend).report(null, null, fromMillis, toMillis, false);
        }

        @Override
        public CompletableFuture<Long> commit(LongFunction<LogEntry> entry) {
            return loop.commit(entry);
        }

        @Override
        public void onAttempt(String channel, boolean delivered) {
            metrics.recordReportAttempt(channel, delivered);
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
                            ErrorText.of(failure));
                }
            });
        }
    }

    private final class LoopObserver implements MasterLoop.Observer {
        private static final long FLEET_PROBLEMS_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
        private static final long VOTERS_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

        private long fleetProblemsDueNanos = Long.MIN_VALUE;
        private long votersDueNanos = Long.MIN_VALUE;
        private boolean isLeader;
        private CompletableFuture<Long> settingsCommit = CompletableFuture.completedFuture(0L);

        @Override
        public void onApplied(ClusterState before, ClusterState after) {
            metrics.onApplied(before, after, MasterLoop.newEvents(before, after), isLeader);
            audit.offer(after.recentEvents());
            if (after.formatVersion() > before.formatVersion()) {
                log.onFormatActive(after.formatVersion(), before.formatVersion() != FormatVersion.NONE);
            }
            onRoster(after.enrollments().roster());
            followSharedSettings(after);
            admission.onApplied(before, after);
            if (after.formatVersion() != before.formatVersion()
                    || !after.enrollments().equals(before.enrollments())) {
                fleetProblemsDueNanos = Long.MIN_VALUE;
            }
            dns.onApplied(after);
            if (!before.endpoints().equals(after.endpoints())) {
                endpointChecker.setEndpoints(after.endpoints());
                metrics.updateEndpoints(after.endpoints(), shared.current().sitesByRegion());
            }
            hooks.startDueHooks(after);
            if (isLeader) {
                dns.publishChanges(before, after);
            }
            if (sentinelGroups != null) {
                sentinelGroups.onApplied(after);
            }
            if (sentinel != null) {
                sentinel.routes().onApplied(after, isLeader, MasterNode.this::switchoverGraceMillis);
            }
        }

        @Override
        public void onLeadershipChanged(boolean leading, long term, ClusterState state) {
            isLeader = leading;
            fleetProblems = List.of();
            leaderSinceMillis = leading ? System.currentTimeMillis() : 0;
            metrics.setLeader(leading);
            hooks.setLeader(leading);
            hooks.startDueHooks(state);
            dns.onLeadershipChanged(leading, state);
            logOwnSettings();
        }

        private void refreshFleetProblems(long nowNanos) {
            if (nowNanos >= fleetProblemsDueNanos) {
                fleetProblemsDueNanos = nowNanos + FLEET_PROBLEMS_INTERVAL_NANOS;
                List<Problem> problems = new ArrayList<>(admission.pendingAgents());
                Stream.ofNullable(formatActivation().problem()).forEach(problems::add);
                fleetProblems = List.copyOf(problems);
            }
        }

        private void logOwnSettings() {
            LongFunction<LogEntry> entry = isLeader
                    ? shared.leaderEntry(
                            loop.state().config(), () -> formatActivation().initialVersion())
                    : null;
            if (entry != null && settingsCommit.isDone()) {
                settingsCommit = loop.commit(entry).whenComplete((index, failure) -> {
                    if (failure != null) {
                        LOG.info("this master's settings are not logged yet: {}", ErrorText.of(failure));
                    }
                });
            }
        }

        @Override
        public void onTick(Arbiter arbiter, long nowNanos) {
            followSharedSettings(arbiter.state());
            logOwnSettings();
            dns.tick(nowNanos);
            memberNames.tick(arbiter, nowNanos);
            endpointVotes.tick(arbiter, nowNanos);
            if (isLeader) {
                peerProblems.tick(nowNanos);
                refreshFleetProblems(nowNanos);
            }
            hooks.startDueHooks(arbiter.state());
            admission.expireRejections(nowNanos);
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
            if (sentinel != null && nowNanos >= votersDueNanos) {
                votersDueNanos = nowNanos + VOTERS_INTERVAL_NANOS;
                sentinel.routes().setVoters(sentinelVoters());
            }
            if (systemd.isEnabled()) {
                int groups = arbiter.state().groups().size();
                systemd.notifyStatus((isLeader ? "leader" : "follower") + ", " + groups + " groups, log index "
                        + loop.appliedIndex());
                systemd.keepAlive(nowNanos);
            }
        }

        @Override
        public void onReadsServed(long nanos) {
            metrics.recordAdminRead(nanos);
        }

        @Override
        public void onHeartbeatRejected(Heartbeat heartbeat, Problem problem) {
            metrics.recordRejectedHeartbeat();
            admission.onHeartbeatRejected(heartbeat, problem);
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
        Stream.ofNullable(caMaintenance).forEach(CaMaintenance::close);
        Stream.ofNullable(joinServer).forEach(JoinServer::close);
        reports.close();
        backups.close();
        backupEncoder.shutdownNow();
        admission.close();
        hooks.close();
        if (sentinel != null) {
            sentinel.close();
        }
        dns.stopServing();
        log.close();
        loop.close();
        endpointChecker.close();
        memberNames.close();
        dns.close();
        audit.close();
        if (certReloader != null) {
            certReloader.close();
        }
    }
}
