package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.net.ConnectException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.disk.DiskCanary;
import org.haarbiter.agent.engine.probe.Question;
import org.haarbiter.agent.engine.probe.TurnedAway;
import org.haarbiter.agent.engine.probe.Unanswered;
import org.haarbiter.agent.engine.probe.Watched;
import org.haarbiter.agent.process.DeathWatch;
import org.haarbiter.agent.process.ProcessTable;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.UnixSocket;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Severity;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import redis.clients.jedis.exceptions.JedisDataException;

/** Asks a Redis server how it is, and reads the answer. One thread probes; any thread may ask what was seen. */
final class Looks implements Question<Attached> {
    private static final Logger LOG = LoggerFactory.getLogger(Looks.class);

    private static final int LINK_DOWN_SECONDS = 5;
    private static final Pattern PROGRAM = Pattern.compile("(redis|valkey).*server.*");
    private static final int ERROR_BYTES = 128;

    /** How long to wait for the error of a server at {@code maxclients}. Any other server sends nothing. */
    private static final long ERROR_NANOS = 50_000_000;

    static final List<String[]> LOOK = List.<String[]>of(ServerInfo.COMMAND, LiveSettings.COMMAND);

    private final RedisSettings settings;
    private final Links links;
    private final DeathWatch watch;
    private final Upkeep upkeep;
    private final Keeping keeping;
    private final SourceClock clock = new SourceClock();
    private final TurnedAway turnedAway = new TurnedAway("maxclients");
    private final Watched<Attached> watched;

    /** The failed changes of the attached process. */
    private volatile FailedChanges failures = new FailedChanges();

    private volatile boolean replicaMayBePaused;

    private volatile @Nullable LiveSettings lastSettings;

    /** True if the last {@link RedisEngine#follow} asked for acknowledgements. The server always acknowledges, wanted or not. */
    private volatile boolean acknowledging = true;

    /** How often a primary pings its replicas when it isn't drained. */
    private volatile int pingSeconds = 1;

    /** Only the probing thread uses it. */
    private @Nullable Link probe;

    Looks(RedisSettings settings, Links links, DeathWatch watch, Upkeep upkeep, Keeping keeping) {
        this.settings = settings;
        this.links = links;
        this.watch = watch;
        this.upkeep = upkeep;
        this.keeping = keeping;
        this.watched = new Watched<>(
                settings.address(),
                this,
                settings.limits().hungMillis(),
                settings.limits().busyMillis());
    }

    Watched<Attached> watched() {
        return watched;
    }

    /**
     * True if the newest probe found a replica on which a command waits. That may be the source's command, waiting for the end of a
     * pause.
     */
    boolean replicaMayBePaused() {
        return replicaMayBePaused;
    }

    /** The server's data was replaced by a whole copy. */
    void copied() {
        failures.copied();
    }

    boolean acknowledging() {
        return acknowledging;
    }

    void acknowledges(boolean wanted) {
        acknowledging = wanted;
    }

    int pingSeconds() {
        return pingSeconds;
    }

    @Override
    public WatchedProcess process(Attached server) {
        return server.process();
    }

    @Override
    public void connect(long deadlineNanos) throws Unanswered {
        Link link = probe;
        if (link == null) {
            try {
                link = links.connect(deadlineNanos);
            } catch (ConnectException e) {
                throw Unanswered.absent(
                        watched.server() != null
                                ? String.valueOf(e.getMessage())
                                : "nobody listens at " + settings.address() + " (" + e.getMessage()
                                        + "): start the server");
            } catch (IOException e) {
                checkConnectionLimit(deadlineNanos);
                throw Unanswered.unreachable("can't connect to " + settings.address() + ": " + e.getMessage());
            }
            probe = link;
        }
        if (!link.ready()) {
            login(link, deadlineNanos);
        }
    }

    /**
     * Throws if the server is at {@code maxclients}. Its TLS port then closes connections before the handshake, without a reason. Its
     * Unix socket sends the error unasked.
     */
    private void checkConnectionLimit(long deadlineNanos) throws Unanswered {
        Path socket = settings.socket();
        if (socket == null || settings.tls() == null) {
            return;
        }
        try (UnixSocket peer = UnixSocket.connect(socket)) {
            byte[] bytes = new byte[ERROR_BYTES];
            long now = System.nanoTime();
            int count = peer.read(bytes, 0, bytes.length, now + Math.min(ERROR_NANOS, deadlineNanos - now));
            String error = new String(bytes, 0, count, StandardCharsets.UTF_8).strip();
            if (error.startsWith("-ERR max number of clients")) {
                throw atConnectionLimit(error.substring(1));
            }
        } catch (IOException e) {
            LOG.debug("checking at {} whether the server is at maxclients: {}", socket, e.toString());
        }
    }

    private static Unanswered atConnectionLimit(String error) {
        return Unanswered.loginRefused(
                ServerState.REFUSING,
                "it turns new connections away, the agent's too (" + error + "): raise maxclients");
    }

    private void login(Link link, long deadlineNanos) throws Unanswered {
        try {
            link.login(deadlineNanos);
        } catch (RedisProblem e) {
            if (e.kind() != RedisProblem.Kind.REFUSED) {
                throw unanswered(e);
            }
            throw e.tooManyClients()
                    ? atConnectionLimit(String.valueOf(e.getMessage()))
                    : Unanswered.loginRefused(
                            ServerState.UNKNOWN,
                            "the agent can't log in as " + settings.agent().user() + " (" + e.code()
                                    + "): check user and password in " + settings.credentialsFile()
                                    + ", or ACL SETUSER "
                                    + settings.agent().user() + " on >PASSWORD");
        }
    }

    @Override
    public void send() throws Unanswered {
        try {
            Objects.requireNonNull(probe).send(LOOK);
        } catch (RedisProblem e) {
            throw unanswered(e);
        }
    }

    @Override
    public Observation read(long deadlineNanos) throws Unanswered {
        List<Object> answers;
        try {
            answers = Objects.requireNonNull(probe).await(deadlineNanos);
            Link.check(answers.get(0));
        } catch (RedisProblem e) {
            throw unanswered(e);
        }
        ServerInfo info = ServerInfo.parse(Link.text(answers.get(0)));
        adopt(info);
        Observation seen = running(info, answers.get(1), true);
        watched.told(seen.writable());
        return seen;
    }

    /** Finds the process that has given this answer. */
    private void adopt(ServerInfo info) throws Unanswered {
        Attached known = watched.server();
        if (known != null && known.runId().equals(info.run().id()) && watched.alive()) {
            return;
        }
        Path socket = settings.socket();
        try {
            int pid = info.run().processId();
            if (socket != null) {
                try (UnixSocket peer = UnixSocket.connect(socket)) {
                    int creator = peer.peerPid();
                    // The socket's creator may be a proxy or a service manager.
                    if (isServer(creator, pid)) {
                        pid = creator;
                    }
                }
            }
            if (!isServer(pid, info.run().processId())) {
                throw stranger("process " + pid + ", which INFO names, is not a Redis or Valkey server here: run the"
                        + " agent in the server's pid namespace, or give the server's own Unix socket in 'socket'");
            }
            ServerProcess process = ServerProcess.of(pid);
            if (!listens(process)) {
                process.close();
                throw stranger(
                        socket == null
                                ? "process " + pid + ", which INFO names, doesn't listen at " + settings.address()
                                        + ": give the server's Unix socket in 'socket'"
                                : "the server of " + socket + " doesn't listen at port "
                                        + settings.address().port()
                                        + ": 'address' must have its own port, not that of a mapping");
            }
            if (known != null && known.instance().equals(process.instance()) && !watched.alive()) {
                process.close();
                throw Unanswered.lost("its sockets take connections until its memory is freed");
            }
            become(new Attached(process, info.run().id()));
        } catch (IOException e) {
            throw stranger("its process isn't known: " + e.getMessage());
        }
    }

    /** A sandbox with PrivateUsers, like that of Debian's unit, hides the server's descriptors even from its own user. */
    private boolean listens(ServerProcess process) throws IOException {
        return process.listensAt(settings.address().port(), "server");
    }

    private static boolean isServer(int pid, int reportedPid) throws IOException {
        return ProcessTable.runs(pid, PROGRAM) && ProcessTable.innerPid(pid) == reportedPid;
    }

    private Unanswered stranger(String sentence) {
        drop();
        return Unanswered.refused(ServerState.UNKNOWN, sentence);
    }

    private void become(Attached now) {
        watched.attach(now);
        lastSettings = null;
        turnedAway.forget();
        failures = new FailedChanges();
        upkeep.forget();
        watch.watch(now.process());
    }

    /**
     * The observation of a server that has answered.
     *
     * @param clocked true if the observing thread got the answer: only that thread measures times
     */
    private Observation running(ServerInfo info, Object settingsAnswer, boolean clocked) {
        Attached server = Objects.requireNonNull(watched.server());
        List<Problem> problems = new ArrayList<>();
        List<Problem> obstacles = new ArrayList<>();
        if (info.run().clustered()) {
            // Not left to the periodic checks: the masters must know it from the first report on.
            obstacles.add(Problem.critical(
                    ProblemCode.SERVER_MODE_UNSUPPORTED,
                    "The server is a Redis Cluster node (cluster-enabled yes). Redis Cluster elects its own primaries and rejects REPLICAOF.",
                    "Stop this agent. The arbiter manages only servers with 'cluster-enabled no'."));
        }
        LiveSettings live;
        if (settingsAnswer instanceof JedisDataException error) {
            live = lastSettings;
            obstacles.add(Account.refused(
                    "CONFIG",
                    "GET",
                    String.valueOf(error.getMessage()),
                    settings.agent().user()));
        } else {
            live = LiveSettings.parse(settingsAnswer);
            lastSettings = live;
            if (live.pingSeconds() != LiveSettings.NO_PINGS && live.pingSeconds() > 0) {
                pingSeconds = live.pingSeconds();
            }
        }
        if (clocked) {
            clock.saw(info, System.nanoTime());
            failures.saw(info);
            upkeep.sawReplication(info);
            turnedAway.saw(info.clients().refused());
        }
        boolean drained = live != null && live.drained();
        if (info.primary() && live != null && !drained && live.pingSeconds() == LiveSettings.NO_PINGS) {
            problems.add(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    "repl-ping-replica-period is " + LiveSettings.NO_PINGS
                            + " (must be 1). An interrupted switchover left this value.",
                    "Run CONFIG SET repl-ping-replica-period 1 on this server."));
        }
        Problem diskFull = upkeep.resyncDiskFull();
        if (diskFull != null) {
            problems.add(diskFull);
        } else if (info.source() != null
                && !info.link().up()
                && !info.syncing()
                && info.link().downSeconds() >= LINK_DOWN_SECONDS) {
            problems.add(Problem.warning(
                    ProblemCode.REPLICATION_ERROR,
                    "The replication link to " + info.source() + " has been down for "
                            + info.link().downSeconds() + " s.",
                    "Read the cause in the server's log."));
        }
        if (info.outOfMemory()) {
            problems.add(Problem.warning(
                            ProblemCode.REDIS_OUT_OF_MEMORY,
                            (info.primary() ? "The server rejects" : "Once promoted, the server would reject")
                                    + " writes (OOM): it uses " + (info.memory().used() >> 20) + " MB, maxmemory is "
                                    + (info.memory().limit() >> 20) + " MB, and "
                                    + info.memory().policy() + " evicts no key.",
                            "Raise maxmemory, or delete keys.")
                    .withSeverity(info.primary() ? Severity.CRITICAL : Severity.WARNING));
        }
        boolean unsaved = !info.primary() && stopsUnsaved(info, live);
        if (unsaved) {
            problems.add(
                    Problem.warning(
                            ProblemCode.REDIS_SNAPSHOT_FAILING,
                            "The last snapshot failed. The server is promoted last, because it would reject writes (MISCONF).",
                            "Read the cause in the server's log, free space or fix the directory's permissions, then run BGSAVE."));
        }
        long failed = failures.left(info);
        if (failed > 0) {
            problems.add(Problem.warning(
                    ProblemCode.REDIS_REPLICA_DIVERGED,
                    "Replicated commands failed on this server (" + failed
                            + "), so its data differs from the primary's. It is promoted last.",
                    "Fix the cause that the server's log names, then run hactl fence and hactl rebuild."));
        }
        replicaMayBePaused = !info.primary() && info.clients().waiting() > 0;
        upkeep.sawFailover(info.role().failingOver());
        upkeep.sawWaiting(info.primary() && !drained && info.clients().waiting() > 0);
        if (info.role().failingOver()) {
            problems.add(Problem.critical(
                    ProblemCode.REDIS_WRITES_PAUSED,
                    "Writes are blocked by a FAILOVER command from another client."
                            + (upkeep.adopted() ? " The agent aborts it within seconds." : ""),
                    upkeep.adopted() ? "" : "If it does not finish, run FAILOVER ABORT on this server."));
        }
        problems.addAll(upkeep.problems());
        Problem unkillable = server.process().killProblem();
        if (unkillable != null) {
            problems.add(unkillable);
        }
        for (Problem obstacle : upkeep.obstacles()) {
            if (!obstacles.contains(obstacle)) {
                obstacles.add(obstacle);
            }
        }
        ServerState state = ServerState.RUNNING;
        String detail = "";
        String refusing = refusing(info, live);
        DiskCanary.Trouble disk = upkeep.diskTrouble(info);
        if (info.loading()) {
            state = ServerState.STARTING;
            detail = info.syncing()
                    ? "it reads the copy that " + info.source() + " has sent"
                    : "it reads its data from the disk";
        } else if (disk != null) {
            state = disk.state();
            detail = disk.detail();
        } else if (refusing != null) {
            state = ServerState.REFUSING;
            detail = refusing;
        }
        String position = info.position();
        boolean open = info.primary() ? !drained : !info.readOnly();
        boolean follows = info.source() != null;
        int lagLimitSeconds = live == null || live.lagLimitSeconds() == 0
                ? LiveSettings.USUAL_LAG_LIMIT_SECONDS
                : live.lagLimitSeconds();
        return new Observation(
                new ServerStatus(
                        state,
                        detail,
                        server.instance(),
                        settings.address().toString(),
                        info.run().version(),
                        open && !info.loading()),
                new ReplicationStatus(
                        info.source(),
                        follows && (info.link().up() || info.syncing()),
                        follows && info.link().up() && !info.syncing() && !info.loading(),
                        position,
                        position,
                        follows && info.link().up() ? 0 : -1,
                        follows ? clock.heardMillis(System.nanoTime()) : -1),
                new Acknowledgements(
                        info.acknowledgers(lagLimitSeconds),
                        live == null ? 0 : live.acknowledgersRequired(),
                        0,
                        info.replicas(lagLimitSeconds)),
                acknowledging,
                problems,
                false,
                // 0 is never.
                info.role().priority() > 0 && (unsaved || upkeep.lastChoice() || failed > 0)
                        ? Observation.LAST_PRIORITY
                        : info.role().priority(),
                null,
                new Fitness(
                        obstacles,
                        Collections.emptySortedMap(),
                        "",
                        keeping.saw(server.instance(), info, live, System.nanoTime()),
                        info.memory().keys() == 0 && !info.loading() && !info.syncing(),
                        false,
                        upkeep.setup(),
                        keeping.prior(server.instance())),
                !info.loading(),
                false,
                0);
    }

    /** True if a failed snapshot would make this server refuse writes as a primary. */
    private static boolean stopsUnsaved(ServerInfo info, @Nullable LiveSettings live) {
        return info.files().saveFailed()
                && live != null
                && live.stopsOnSaveError()
                && !live.saves().isEmpty();
    }

    /** The reason why the server turns clients or writes away; null if it doesn't. */
    private @Nullable String refusing(ServerInfo info, @Nullable LiveSettings live) {
        String full = turnedAway.sentence(info.clients().open(), info.clients().limit());
        if (full != null || !info.primary()) {
            return full;
        }
        if (stopsUnsaved(info, live)) {
            return "it refuses writes (MISCONF): the last snapshot couldn't be written; its log says why (no room, or no"
                    + " right to write in its directory)";
        }
        return info.files().logEnabled() && info.files().logFailed()
                ? "it refuses writes (MISCONF): its append-only file can't be written; its log says why"
                : null;
    }

    /**
     * The observation that a command got from {@link #LOOK}. A command can't judge the server's condition, so that comes from the newest
     * probe. Null if that probe was of another process, or found the server not running.
     */
    @Nullable
    Observation seen(Attached server, List<Object> answers) {
        if (watched.lastRunning(server.instance()) == null
                || answers.get(0) instanceof JedisDataException
                || answers.get(1) instanceof JedisDataException) {
            return null;
        }
        return running(ServerInfo.parse(Link.text(answers.get(0))), answers.get(1), false);
    }

    private Unanswered unanswered(RedisProblem e) {
        String said = String.valueOf(e.getMessage());
        return switch (e.kind()) {
            case LOST -> Unanswered.lost("the agent's connection ended: " + said);
            case NO_ANSWER -> {
                findSilent();
                yield Unanswered.silent(said);
            }
            case REFUSED ->
                e.is("BUSY")
                        ? Unanswered.refused(
                                ServerState.REFUSING,
                                "it is busy with a script and refuses everything else (" + said + ")")
                        : Unanswered.refused(
                                ServerState.UNKNOWN,
                                said.contains("ERR syntax error")
                                        ? "it is older than Redis 7.0 (must be 7.0 or newer): upgrade the server"
                                        : Account.refused(
                                                        "INFO",
                                                        "",
                                                        said,
                                                        settings.agent().user())
                                                .toString());
        };
    }

    /** Finds a process that takes connections and has never answered by its Unix socket, so that it can be fenced. */
    private void findSilent() {
        Path socket = settings.socket();
        if (socket == null || watched.alive()) {
            return;
        }
        Attached before = watched.server();
        try (UnixSocket peer = UnixSocket.connect(socket)) {
            ServerProcess process = ServerProcess.of(peer.peerPid());
            boolean same = before != null && before.instance().equals(process.instance());
            if (same || !ProcessTable.runs(process.pid(), PROGRAM) || !listens(process)) {
                process.close();
            } else {
                become(new Attached(process, ""));
            }
        } catch (IOException e) {
            LOG.debug("looking for a server that doesn't answer: {}", e.toString());
        }
    }

    @Override
    public void drop() {
        Link present = probe;
        probe = null;
        if (present != null) {
            present.close();
        }
    }

    @Override
    public void recheck() {
        watch.recheck();
    }

    @Override
    public long sourceHeardMillis(Observation last) {
        return last.source() == null ? -1 : clock.heardMillis(System.nanoTime());
    }
}
