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
import org.haarbiter.admin.Backup;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.MastersView;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.WantedNames;
import org.haarbiter.dns.server.StateAge;
import org.haarbiter.link.AgentConnection;
import org.haarbiter.link.LinkServer;
import org.haarbiter.link.LinkServerListener;
import org.haarbiter.link.LinkSettings;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.RefusalsCollector;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsCollector;
import org.haarbiter.link.TlsRenewal;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.master.admin.Access;
import org.haarbiter.master.admin.AdminServer;
import org.haarbiter.master.admin.TokenFile;
import org.haarbiter.master.audit.AuditFile;
import org.haarbiter.master.audit.AuditHistory;
import org.haarbiter.master.codec.EndpointReportCodec;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.codec.TestimonyCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.hearing.EndpointReport;
import org.haarbiter.master.core.hearing.Hooks;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Testimony;
import org.haarbiter.master.core.hearing.Testimony.MemberName;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.RecordsByHand;
import org.haarbiter.master.endpoints.EndpointChecks;
import org.haarbiter.master.endpoints.EndpointRounds;
import org.haarbiter.master.hooks.HookRuns;
import org.haarbiter.master.loop.MasterLoop;
import org.haarbiter.master.loop.Rehearsal;
import org.haarbiter.master.names.NamePublisher;
import org.haarbiter.master.names.OwnServer;
import org.haarbiter.master.names.OwnZone;
import org.haarbiter.master.names.WantedNamesOfGroup;
import org.haarbiter.master.raft.JraftNode;
import org.haarbiter.master.raft.PeerProblemPoller;
import org.haarbiter.master.raft.PeerTls;
import org.haarbiter.master.raft.RaftSettings;
import org.haarbiter.master.raft.RaftStartException;
import org.haarbiter.master.sentinel.SentinelGroups;
import org.haarbiter.master.sentinel.SentinelServer;
import org.haarbiter.master.sentinel.SentinelSettings;
import org.haarbiter.process.Niceness;
import org.haarbiter.settings.Timing;
import org.haarbiter.supervisor.Supervisor;
import org.haarbiter.time.Ticker;
import org.haarbiter.wire.HearingAnswer;
import org.haarbiter.wire.HearingRequest;
import org.haarbiter.wire.WireException;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A whole master in one object: log, loop, agents, names, switch log, metrics. Ends no process: a fault is told. */
public final class MasterNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MasterNode.class);
    private static final int LINK_THREADS = 2;
    private static final int SNAPSHOT_SECONDS = 600;
    private static final int REHEARSALS = 100;

    /** A listener that is told when the node can't go on; the process must then stop. */
    @FunctionalInterface
    public interface FaultListener {
        /** Reports the fault. Any thread. */
        void fault(String sentence, Throwable cause);
    }

    private final MasterSettings settings;
    private final FaultListener faults;
    private final Supervisor supervisor;
    private final StateCodec codec = new StateCodec();
    private final MasterMetrics metrics;
    private final AuditFile audit;
    private final AuditHistory history;
    private final @Nullable NamePublisher publisher;
    private final @Nullable WantedNamesOfGroup wantedNames;
    private final Limits limits;
    private final MasterLoop loop;
    private final JraftNode log;
    private final MasterChanges changes;
    private final BackupScheduler backups;

    /** Encodes backups, one at a time: that takes up to a second and much memory. */
    private final ExecutorService backupEncoder =
            Executors.newSingleThreadExecutor(new DefaultThreadFactory("backup-encoder", true));

    private final PeerProblemPoller peerProblems;
    private final LinkServer agents;
    private final DescriptorBudget descriptors;
    private final @Nullable Tls tls;
    private final Access access;
    private volatile @Nullable TlsRenewal renewal;
    private final CollectorRegistry registry;
    private final @Nullable OwnServer ownDns;
    private final EndpointChecks endpointChecks = new EndpointChecks(Ticker.SYSTEM, RandomGenerator.getDefault());
    private final EndpointRounds endpointRounds;
    private final @Nullable HookRuns hooks;
    private final @Nullable SentinelServer sentinel;
    private final @Nullable SentinelGroups sentinelGroups;
    private volatile @Nullable AdminServer admin;
    private @Nullable LoopBackend backend;

    /** The problems of heartbeats that aren't believed, by group and member, with when they were last said. */
    private final ConcurrentSkipListMap<String, Refusal> refusals = new ConcurrentSkipListMap<>();

    /** By group, which traffic classes aren't where they belong; only while this master leads. */
    private final ConcurrentSkipListMap<String, List<Problem>> classProblems = new ConcurrentSkipListMap<>();

    private static final long NEVER = Long.MIN_VALUE;

    /** When this master last had a leader, itself included. */
    private volatile long leadsSinceWallMillis;

    private volatile long leaderSeenNanos = NEVER;

    private record Refusal(String group, Problem problem, long nanos) {}

    /**
     * Puts the parts together; nothing runs before {@link #start}.
     *
     * @param dns the provider that publishes names; null for none. It is closed with this node
     * @param supervisor the service manager, which the decision thread tells that it is still running
     */
    public MasterNode(
            MasterSettings settings,
            @Nullable DnsProvider dns,
            CollectorRegistry registry,
            Supervisor supervisor,
            FaultListener faults)
            throws IOException {
        this.settings = settings;
        this.faults = faults;
        this.supervisor = supervisor;
        this.registry = registry;
        this.metrics = new MasterMetrics(registry);
        Timing timing = settings.timing();
        this.audit = new AuditFile(settings.storage().auditFile(), codec);
        this.history = new AuditHistory(settings.storage().auditFile(), codec);
        MasterSettings.Names names = settings.names();
        if (dns != null && names != null) {
            this.wantedNames = new WantedNamesOfGroup(names.writeName(), names.readName(), names.ttlSeconds());
            this.publisher = new NamePublisher(
                    dns, Duration.ofMillis(names.limitMillis()), names.verifyMillis(), this::namesChanged);
        } else {
            this.wantedNames = null;
            this.publisher = null;
        }
        this.limits = new Limits(
                timing.silenceMillis(),
                timing.leaseMillis(),
                timing.driftPerMille(),
                timing.gatherMillis(),
                new Limits.Waits(
                        settings.decisions().drainMillis(),
                        settings.decisions().adoptMillis(),
                        settings.decisions().noAcknowledgerMillis()),
                settings.decisions().policies(),
                settings.decisions().whenArbiterLost(),
                settings.decisions().storms(),
                settings.decisions().blocking(),
                names == null ? MasterSettings.USUAL_READ_MAX_LAG_MILLIS : names.readMaxLagMillis(),
                settings.hooks() == null ? Hooks.NONE : settings.hooks().forRules());
        this.hooks = settings.hooks() == null ? null : new HookRuns(settings.hooks(), new HookEnds());
        this.loop = new MasterLoop(
                limits,
                settings.quorum(),
                new MasterLoop.Pace(
                        Math.max(5, timing.heartbeatMillis() / 2),
                        Math.max(1, timing.heartbeatMillis() / 20),
                        Math.max(1, timing.heartbeatMillis() / 2)),
                codec,
                Ticker.SYSTEM,
                System::currentTimeMillis,
                new LoopObserver());
        this.tls = settings.security().tls() == null
                ? null
                : Tls.load(settings.security().tls());
        this.access = access(settings);
        if (tls != null) {
            registry.register(new TlsCollector(tls));
        }
        this.log = new JraftNode(raftSettings(settings, tls), loop);
        this.peerProblems = new PeerProblemPoller(log, settings::nameOf);
        this.changes = new MasterChanges(settings, loop, log);
        this.backups = new BackupScheduler(
                settings.storage().backups(), () -> backup(false), metrics::newestBackup, Ticker.SYSTEM);
        OwnZone own = names == null ? null : names.own();
        this.ownDns = own == null || wantedNames == null
                ? null
                : new OwnServer(
                        own,
                        wantedNames,
                        this::everythingApplied,
                        waited -> loop.ask(arbiter -> arbiter.awaitsAgents(waited)),
                        this::stateAge);
        if (ownDns != null) {
            registry.register(new DnsServerCollector(ownDns.server()));
        }
        this.endpointRounds = new EndpointRounds(
                settings.quorum(),
                timing.silenceMillis(),
                endpointChecks::report,
                new OtherMasters()::askEndpoints,
                this::onArbitersThread);
        SentinelSettings asSentinel = settings.sentinel();
        this.sentinelGroups = asSentinel == null
                ? null
                : new SentinelGroups(
                        TimeUnit.MILLISECONDS.toNanos(timing.silenceMillis()),
                        Ticker.SYSTEM,
                        this::tellSentinelsClients);
        this.sentinel = asSentinel == null || sentinelGroups == null
                ? null
                : new SentinelServer(asSentinel, sentinelGroups, log::catchUp);
        this.agents = new LinkServer(
                settings.own().agents(), tls, LinkSettings.of(timing), LINK_THREADS, Ticker.SYSTEM, new Agents());
        this.descriptors = new DescriptorBudget(
                DescriptorBudget.processLimit(), agents.limits(), sentinel == null ? null : sentinel.limits());
        registry.register(new RefusalsCollector(this::ports));
    }

    private List<PortLimits> ports() {
        List<PortLimits> ports = new ArrayList<>(List.of(agents.limits(), log.limits()));
        if (sentinel != null) {
            ports.add(sentinel.limits());
        }
        AdminServer listening = admin;
        if (listening != null) {
            ports.add(listening.limits());
        }
        return ports;
    }

    static RaftSettings raftSettings(MasterSettings settings, @Nullable Tls tls) {
        int election = Math.max(300, settings.timing().electionTimeoutMillis());
        RaftSettings raft = RaftSettings.of(
                        settings.clusterId(),
                        settings.own().raft(),
                        settings.join()
                                ? List.of()
                                : settings.masters().values().stream()
                                        .map(MasterSettings.Addresses::raft)
                                        .toList(),
                        settings.storage().dataDirectory())
                // The jitter shrinks and grows with the timeout: a narrow one makes split votes, a wide one long
                // outages.
                .withElection(election, Math.max(100, election * 3 / 5))
                .withSnapshots(SNAPSHOT_SECONDS, settings.storage().snapshotEveryEntries());
        return tls == null ? raft : raft.withTls(PeerTls.of(tls));
    }

    /**
     * Opens the log and listens.
     *
     * @throws RaftStartException where the log can't be opened
     * @throws IOException where an address can't be bound
     */
    public void start() throws RaftStartException, IOException {
        if (tls != null) {
            renewal = new TlsRenewal(tls);
        }
        rehearse();
        loop.start();
        log.answerHearing(this::testify);
        log.answerEndpoints(request -> endpointChecks.report().thenApply(EndpointReportCodec::answer));
        log.answerProblems(this::quorumProblems);
        log.start();
        loop.attach(log, new OtherMasters());
        agents.start();
        backups.start();
        if (sentinel != null) {
            sentinel.start();
        }
        if (ownDns != null) {
            ownDns.server().tcpLimits().restrictTo(descriptors.smallPortConnections());
            ownDns.start();
        }
        Endpoint address = settings.own().admin();
        LoopBackend answers = new LoopBackend(this, settings, changes);
        backend = answers;
        registry.register(new ProblemCollector(answers::leaderStatus, this::problems));
        AdminServer listening = new AdminServer(
                new InetSocketAddress(address.host(), address.port()),
                answers,
                registry,
                tls,
                access,
                settings.console());
        listening.limits().restrictTo(descriptors.smallPortConnections());
        admin = listening;
    }

    private static Access access(MasterSettings settings) {
        MasterSettings.AccessSettings given = settings.security().access();
        Endpoint admin = settings.own().admin();
        Set<String> hosts = Stream.concat(
                        settings.masters().values().stream()
                                .map(master -> master.admin().host().toLowerCase(Locale.ROOT)),
                        Stream.ofNullable(settings.console().host()))
                .collect(Collectors.toSet());
        if (given != null) {
            Path tokens = given.tokensFile();
            return Access.of(
                    settings.security().tls() == null
                            ? null
                            : settings.security().tls().rules(),
                    given.certificates(),
                    tokens == null ? null : new TokenFile(tokens, Ticker.SYSTEM),
                    given.openMetrics(),
                    hosts);
        }
        TlsSettings tls = settings.security().tls();
        if (tls != null) {
            // A settings file can't have TLS without roles. Settings that were built in code fail closed.
            return Access.of(tls.rules(), new TreeMap<>(), null, false, hosts);
        }
        if (!admin.onLoopback()) {
            LOG.warn(
                    "admin {}: whoever reaches the admin port is an admin (set 'tls' and 'access', or use a loopback address)",
                    admin);
        }
        return Access.everybody(hosts);
    }

    /** A warning if clients of Redis Sentinel needn't log in and other hosts can reach the port; null otherwise. */
    static @Nullable Problem whoMayAskSentinel(MasterSettings settings) {
        Endpoint sentinel = settings.own().sentinel();
        return sentinel == null || settings.security().sentinelCredentials() != null || sentinel.onLoopback()
                ? null
                : Problem.warning(
                        ProblemCode.ACCESS_UNRESTRICTED,
                        "Every client that reaches the Sentinel port can list the addresses of all Redis servers.",
                        "Set sentinel-credentials-file: FILE.");
    }

    /** Completes once the loop has seen all that was committed before. */
    private CompletableFuture<Void> everythingApplied() {
        return log.catchUp().thenCompose(nothing -> loop.ask(Arbiter::leading)).thenApply(leading -> null);
    }

    /**
     * Makes a backup without involving the decision thread: the state is immutable. Any thread.
     *
     * @param local true for the state as this master has it. Otherwise the backup has all that is committed, and fails without a quorum
     */
    CompletableFuture<Backup> backup(boolean local) {
        CompletableFuture<Void> current = local ? CompletableFuture.completedFuture(null) : log.catchUp();
        return current.thenApplyAsync(
                nothing -> {
                    ClusterState state = loop.state();
                    List<AuditEvent> events = state.recent();
                    return Backup.of(
                            settings.clusterId(),
                            events.isEmpty() ? 0 : events.get(events.size() - 1).index(),
                            System.currentTimeMillis(),
                            state.groups().size(),
                            codec.state(state));
                },
                backupEncoder);
    }

    private StateAge stateAge() {
        long seen = leaderSeenNanos;
        return new StateAge(
                loop.appliedIndex(),
                seen == NEVER ? -1 : TimeUnit.NANOSECONDS.toMillis(Math.max(0, Ticker.SYSTEM.nanos() - seen)));
    }

    /**
     * Tells another master which of the named members this master hears. The caller's thread reads and writes the names, to spare
     * the decision thread.
     */
    private CompletableFuture<HearingAnswer> testify(HearingRequest request) {
        SortedSet<MemberName> asked = TestimonyCodec.asked(request);
        return loop.ask(arbiter -> arbiter.listening().testify(asked, Ticker.SYSTEM.nanos()))
                .thenApply(TestimonyCodec::answer);
    }

    /**
     * Lets the followers know at once that an entry is committed, so that their DNS servers needn't wait. Followers learn of a commit
     * only with the leader's next message, and a question to the quorum is such a message.
     */
    private void tellTheOthers() {
        log.catchUp().whenComplete((nothing, failure) -> {
            if (failure != null) {
                LOG.debug("the other masters learn of a change of names with the next message: {}", failure.toString());
            }
        });
    }

    private void onArbitersThread(Consumer<Arbiter> act) {
        loop.ask(arbiter -> {
                    act.accept(arbiter);
                    return true;
                })
                .whenComplete((done, failure) -> {
                    if (failure != null) {
                        LOG.warn("what was found beside the decision thread isn't taken in: {}", failure.toString());
                    }
                });
    }

    private void tellSentinelsClients(String channel, String message) {
        LOG.info("sentinel: {} {}", channel, message);
        if (sentinel != null) {
            sentinel.publish(channel, message);
        }
    }

    /** Runs the rehearsal in the background during the start, so that the first leader needn't wait for it. */
    private void rehearse() {
        Thread thread = new Thread(
                () -> {
                    int completed = new Rehearsal(limits, codec).play(REHEARSALS);
                    LOG.info("rehearsed {} switches, {} completed", REHEARSALS, completed);
                    Niceness.lowerCompilers();
                },
                "rehearsal");
        thread.setDaemon(true);
        thread.start();
    }

    /** The part of the switch log that this master's files hold. */
    AuditHistory history() {
        return history;
    }

    /** The loop, for questions and commands. */
    public MasterLoop loop() {
        return loop;
    }

    /** The replicated log, for membership. */
    public JraftNode log() {
        return log;
    }

    /** The state of a group's DNS names; null if it has none, or this master doesn't lead. */
    NamePublisher.@Nullable NamesStatus names(String group) {
        return publisher == null ? null : publisher.status(group);
    }

    MastersView.Dates dates() {
        return new MastersView.Dates(
                leadsSinceWallMillis, tls == null ? 0 : tls.expires().toEpochMilli());
    }

    /** The names that the DNS is to serve for a group; null if no names are kept. */
    @Nullable
    WantedNames namesOf(Group group) {
        return wantedNames == null ? null : wantedNames.of(group).names();
    }

    /** The name of the provider that keeps the zone, for operators; empty if these masters keep no zone. */
    String zoneKeptBy() {
        return publisher == null ? "" : publisher.provider();
    }

    List<String> nameTemplates() {
        return wantedNames == null ? List.of() : List.of(wantedNames.writeName(), wantedNames.readName());
    }

    /** The commands that lift the log above what an earlier, lost log has published. An empty group name means all groups. */
    List<Command> commandsToOvertakeDns(String group, String by, String reason) {
        ClusterState state = loop.state();
        List<Command> commands = new ArrayList<>();
        SortedMap<String, Long> newer = publisher == null ? new TreeMap<>() : publisher.newerEpochs(group);
        long endpointsEpoch = 0;
        for (Map.Entry<String, Long> each : newer.entrySet()) {
            if (state.group(each.getKey()) != null) {
                commands.add(new Command.RaiseEpoch(each.getKey(), each.getValue(), by, reason));
            } else if (!state.formerGroups().containsKey(each.getKey())) {
                endpointsEpoch = Math.max(endpointsEpoch, each.getValue());
            }
        }
        // A secondary's serial number is not known until it fails to follow, so the embedded server's is always raised.
        if (endpointsEpoch > 0 || (ownDns != null && group.isEmpty())) {
            commands.add(new Command.RaiseSerial(endpointsEpoch, by, reason));
        }
        return commands;
    }

    /** Sends the names to the DNS again. The result has a sentence about what is done. */
    CommandResult repairNames(String group) {
        int sent = publisher == null ? 0 : publisher.repair(group);
        if (sent > 0) {
            return new CommandResult(true, "the names of " + sent + " group(s) are sent to the DNS again", 0, 0);
        }
        return new CommandResult(
                false,
                publisher == null
                        ? "these masters keep no DNS names (section 'dns' of their settings)"
                        : group.isEmpty()
                                ? "there are no names yet: no group is adopted"
                                : "no names of a group '" + group + "' (known: "
                                        + String.join(
                                                ", ", loop.state().groups().keySet()) + ")",
                0,
                0);
    }

    /** Completes once every DNS server was asked about the group's names. An empty group name means all groups. */
    CompletableFuture<Void> readNames(String group) {
        return publisher == null ? CompletableFuture.completedFuture(null) : publisher.readNow(group);
    }

    /** Why these records can't be put into the zone; empty where nothing speaks against them. */
    CompletableFuture<String> recordsProblem(RecordsByHand records) {
        OwnServer own = ownDns;
        return own == null
                ? CompletableFuture.completedFuture(
                        "these masters don't answer for a zone themselves, so they keep names of groups only, and not '"
                                + records.key() + "' (dns: provider: embedded)")
                : loop.ask(arbiter -> {
                    String problem = own.problem(records, arbiter.state());
                    return problem == null ? "" : problem;
                });
    }

    /** Why no traffic class or group of endpoints may have this name; null where one may. */
    @Nullable
    String nameProblem(String name) {
        if (wantedNames == null) {
            return "these masters keep no DNS names, so none leads anywhere (section 'dns' of their settings)";
        }
        TreeSet<String> groups = new TreeSet<>(loop.state().groups().keySet());
        loop.state().formerGroups().forEach((group, former) -> {
            if (!former.namesGone()) {
                groups.add(group);
            }
        });
        String problem = wantedNames.problem(name, groups);
        if (problem == null) {
            problem = wantedNames.laterProblem(name);
        }
        OwnZone own = settings.names() == null ? null : settings.names().own();
        return problem == null && own != null && own.nameServers().containsKey(name)
                ? "the name '" + name + "' is that of a server of the zone (another name)"
                : problem;
    }

    /** This master's own problems, with its name as their subject; empty if there are none. Any thread. */
    List<Problem> problems() {
        List<Problem> problems = new ArrayList<>();
        Stream.of(
                        audit.problem(),
                        access.problem(),
                        descriptors.problem(),
                        log.diskProblem(),
                        log.emptyLogProblem(),
                        backups.problem())
                .filter(Objects::nonNull)
                .forEach(problems::add);
        TlsRenewal looking = renewal;
        if (looking != null) {
            problems.addAll(looking.problems());
        }
        // Who doesn't encrypt has chosen to trust the network.
        if (settings.security().tls() != null) {
            Stream.ofNullable(whoMayAskSentinel(settings)).forEach(problems::add);
        }
        problems.replaceAll(problem -> problem.about(settings.name()));
        return problems;
    }

    /** The problems that this master reports to the leader: by them it may drop out of the quorum, or has no backups. Any thread; does not block. */
    private List<Problem> quorumProblems() {
        TlsRenewal certificates = renewal;
        return Stream.of(
                        log.diskProblem(),
                        descriptors.problem(),
                        backups.problem(),
                        certificates == null ? null : certificates.expiry())
                .filter(Objects::nonNull)
                .toList();
    }

    /** This master's own problems and, while it leads, those that the followers have reported. Any thread. */
    List<Problem> statusProblems() {
        List<Problem> problems = new ArrayList<>(problems());
        if (settings.own().raft().equals(log.leader())) {
            problems.addAll(peerProblems.problems());
            if (settings.masters().size() > 1 && log.members().size() == 1) {
                problems.add(Problem.warning(
                                ProblemCode.SINGLE_VOTER,
                                "This master is the only voter, but its settings list "
                                        + settings.masters().size() + " masters.",
                                "Add the others with 'hactl master add'.")
                        .about(settings.name()));
            }
        }
        return problems;
    }

    /** Why heartbeats of a group's agents weren't believed lately, and what the check of its names found. Any thread. */
    List<Problem> groupProblems(String group) {
        List<Problem> problems = new ArrayList<>();
        for (Refusal refusal :
                refusals.subMap(group + "/", group + (char) ('/' + 1)).values()) {
            // A refused agent may call its group anything, also this name with a slash and more.
            if (refusal.group().equals(group)) {
                problems.add(refusal.problem());
            }
        }
        problems.addAll(classProblems.getOrDefault(group, List.of()));
        Problem unserved = ownDns == null ? null : ownDns.problems().get(group);
        if (unserved != null) {
            problems.add(unserved);
        }
        if (publisher != null) {
            problems.addAll(publisher.warnings(group));
        }
        return problems;
    }

    private void namesChanged(NamePublisher.NamesStatus status) {
        metrics.publishedNames(
                status.wanted().group(),
                status.served(),
                publisher == null ? new TreeMap<>() : publisher.behindByServer());
        if (status.served()) {
            loop.namesServed(status.wanted().group(), status.wanted().epoch(), status.gone());
        }
    }

    private final class OtherMasters implements MasterLoop.Witnesses {
        private final Duration limit = Duration.ofMillis(settings.timing().silenceMillis());

        @Override
        public CompletableFuture<Testimony> ask(String master, SortedSet<MemberName> unheard) {
            return log.askHearing(raftOf(master), TestimonyCodec.request(unheard), limit)
                    .thenApply(answer -> TestimonyCodec.testimony(unheard, answer));
        }

        @Override
        public void handOver(String master) {
            changes.transfer(
                            "arbiter",
                            master + " hears members that " + settings.name() + " doesn't hear",
                            raftOf(master))
                    .thenAccept(result -> {
                        if (!result.accepted()) {
                            LOG.warn("the lead stays here: {}", result.sentence());
                        }
                    });
        }

        private CompletableFuture<EndpointReport> askEndpoints(String master) {
            return log.askEndpoints(raftOf(master), limit).thenApply(EndpointReportCodec::report);
        }

        private Endpoint raftOf(String master) {
            MasterSettings.Addresses addresses = settings.masters().get(master);
            if (addresses == null) {
                throw new IllegalArgumentException("no master '" + master + "' in the settings");
            }
            return addresses.raft();
        }
    }

    private final class HookEnds implements HookRuns.Listener {
        @Override
        public void endedBefore(String group, long begunIndex, String veto) {
            onArbitersThread(arbiter -> arbiter.hookEnded(group, begunIndex, veto));
        }

        @Override
        public void record(LongFunction<Entry> entry) {
            loop.commit(entry).whenComplete((index, failure) -> {
                if (failure != null) {
                    LOG.warn(
                            "that a hook has ended isn't in the log, so the next leader runs it again: {}",
                            failure.toString());
                }
            });
        }
    }

    private record Reply(AgentConnection agent) implements MasterLoop.ReplyPath {
        @Override
        public void send(Answer answer) {
            agent.send(answer);
        }

        @Override
        public void heard() {
            agent.lookedAt();
        }
    }

    private final class Agents implements LinkServerListener {
        @Override
        public void connected(AgentConnection agent) {
            LOG.info("{} is there", agent);
        }

        @Override
        public void heartbeat(AgentConnection from, Heartbeat heartbeat, long arrivedNanos) throws WireException {
            mustBeWhereItSays(from, heartbeat.sighting());
            // What is left out says nothing that the next one doesn't say better.
            if (from.waits()) {
                loop.heard(heartbeat, arrivedNanos, new Reply(from));
            }
        }

        @Override
        public void roundEnded() {
            loop.wake();
        }

        @Override
        public void request(AgentConnection from, PeerRequest request) throws WireException {
            throw new WireException("frame: a request for a permission (must be a heartbeat: this is a master)");
        }

        @Override
        public void disconnected(AgentConnection agent) {
            LOG.info("{} is gone", agent);
        }
    }

    /**
     * Checks the server address that an agent reports, since clients and the other members are sent there. With TLS an agent's word
     * alone can't change a member's address, nor let a new member join.
     */
    private void mustBeWhereItSays(AgentConnection from, Sighting said) throws WireException {
        if (from.at(said.address().host())) {
            return;
        }
        Group group = loop.state().group(said.group());
        Member known = group == null ? null : group.members().get(said.member());
        if (known == null || !known.address().equals(said.address())) {
            if (known != null) {
                // Otherwise the status would only show an unreachable agent.
                Problem problem = Problem.warning(
                                ProblemCode.MEMBER_ADDRESS_CHANGED,
                                "The agent reports the address " + said.address() + ", but " + known.address()
                                        + " is recorded. Its certificate does not name the new host, so it is rejected.",
                                "If the member has really moved, issue a certificate for the new host, then run 'hactl"
                                        + " member confirm-address " + said.group() + " " + said.member()
                                        + " --reason ...'.")
                        .about(said.member());
                refusals.put(
                        said.group() + "/" + said.member(), new Refusal(said.group(), problem, Ticker.SYSTEM.nanos()));
            }
            throw new WireException(
                    "member " + said.member() + " of group " + said.group() + " says that its server is at "
                            + said.address() + (known == null ? "" : ", and it was at " + known.address())
                            + " (must be a host that its agent's certificate names)");
        }
    }

    private final class LoopObserver implements MasterLoop.Observer {
        private boolean leads;

        /** True if names have changed since the last tick. */
        private boolean namesAreNew;

        @Override
        public void applied(ClusterState before, ClusterState after) {
            metrics.applied(before, after, MasterLoop.newEvents(before, after), leads);
            audit.offer(after.recent());
            expectAgents(before, after);
            if (ownDns != null) {
                ownDns.applied(after);
            }
            if (!before.endpoints().equals(after.endpoints())) {
                endpointChecks.want(after.endpoints());
                metrics.endpoints(after.endpoints(), settings.sitesByRegion());
            }
            if (hooks != null) {
                hooks.look(after);
            }
            if (leads) {
                want(before, after);
                if (ownDns != null && before.namesIndex() != after.namesIndex()) {
                    namesAreNew = true;
                    tellTheOthers();
                }
            }
            if (sentinelGroups != null) {
                sentinelGroups.applied(after);
            }
        }

        @Override
        public void leading(boolean leading, long term, ClusterState state) {
            leads = leading;
            leadsSinceWallMillis = leading ? System.currentTimeMillis() : 0;
            metrics.leading(leading);
            if (hooks != null) {
                hooks.leading(leading);
                hooks.look(state);
            }
            if (leading) {
                want(ClusterState.empty(), state);
            } else if (publisher != null) {
                publisher.forgetAll();
                classProblems.clear();
            }
        }

        @Override
        public void tick(Arbiter arbiter, long nowNanos) {
            if (log.leader() != null) {
                leaderSeenNanos = nowNanos;
            }
            if (namesAreNew) {
                // Once more: who hadn't stored the entry when a quorum had couldn't apply it when it was told.
                namesAreNew = false;
                tellTheOthers();
            }
            endpointRounds.tick(arbiter, nowNanos);
            if (leads) {
                peerProblems.tick(nowNanos);
            }
            if (hooks != null) {
                hooks.look(arbiter.state());
            }
            long recent = TimeUnit.MILLISECONDS.toNanos(10L * settings.timing().silenceMillis());
            refusals.values().removeIf(refusal -> nowNanos - refusal.nanos() > recent);
            metrics.looked(
                    arbiter,
                    loop.counts(),
                    audit.problem() != null,
                    TimeUnit.MILLISECONDS.toNanos(settings.timing().silenceMillis()),
                    nowNanos,
                    System.currentTimeMillis());
            if (sentinelGroups != null) {
                sentinelGroups.tick(arbiter, nowNanos, System.currentTimeMillis());
            }
            if (supervisor.present()) {
                int groups = arbiter.state().groups().size();
                supervisor.status(
                        (leads ? "leads" : "follows") + ", " + groups + " groups, log index " + loop.appliedIndex());
                supervisor.turned(nowNanos);
            }
        }

        /**
         * Tells the agents' port to expect an agent at each server's address. So strangers can't keep agents out, even from a master
         * that has just started.
         */
        private void expectAgents(ClusterState before, ClusterState after) {
            for (Group group : after.changedSince(before)) {
                for (Member member : group.members().values()) {
                    // Names aren't looked up: this is the decision thread.
                    InetAddress address = NetUtil.createInetAddressFromIpAddressString(
                            member.address().host());
                    if (address != null) {
                        agents.expect(address);
                    }
                }
            }
        }

        private void want(ClusterState before, ClusterState after) {
            if (publisher == null || wantedNames == null) {
                return;
            }
            for (Group group : after.changedSince(before)) {
                if (!group.equals(before.group(group.name()))) {
                    WantedNamesOfGroup.Reading reading = wantedNames.of(group);
                    classProblems.put(group.name(), reading.problems());
                    publisher.want(reading.names());
                }
            }
            after.formerGroups().forEach((name, former) -> {
                if (former.equals(before.formerGroups().get(name))) {
                    return;
                }
                classProblems.remove(name);
                if (former.namesGone()) {
                    publisher.forget(name);
                    metrics.forgetNames(name);
                } else {
                    publisher.want(wantedNames.ofFormerGroup(name, former));
                }
            });
            for (EndpointGroup group : after.endpoints().values()) {
                if (!group.equals(before.endpoints().get(group.name()))) {
                    publisher.want(wantedNames.of(group, settings.sitesByRegion()));
                }
            }
            after.formerEndpoints().forEach((name, index) -> {
                if (!index.equals(before.formerEndpoints().get(name))) {
                    publisher.want(wantedNames.ofFormerEndpoints(name, index));
                }
            });
            for (String name : before.formerEndpoints().keySet()) {
                if (!after.formerEndpoints().containsKey(name)
                        && !after.endpoints().containsKey(name)) {
                    publisher.forget(name);
                    metrics.forgetNames(name);
                }
            }
        }

        @Override
        public void questioned(long nanos) {
            metrics.questioned(nanos);
        }

        @Override
        public void refused(Heartbeat heartbeat, Problem problem) {
            metrics.refusedHeartbeat();
            String key =
                    heartbeat.sighting().group() + "/" + heartbeat.sighting().member();
            if (refusals.put(key, new Refusal(heartbeat.sighting().group(), problem, Ticker.SYSTEM.nanos())) == null) {
                LOG.warn(
                        "heartbeat of group {} refused: {}",
                        heartbeat.sighting().group(),
                        problem);
            }
        }

        @Override
        public void fault(String sentence, Throwable cause) {
            faults.fault(sentence, cause);
        }
    }

    /** Stops listening, leaves the group's traffic, ends all threads. */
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
        if (ownDns != null) {
            ownDns.close();
        }
        log.close();
        loop.close();
        endpointChecks.close();
        if (publisher != null) {
            publisher.close();
        }
        audit.close();
        if (renewal != null) {
            renewal.close();
        }
    }
}
