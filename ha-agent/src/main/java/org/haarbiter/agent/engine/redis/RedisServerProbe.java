package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.net.ConnectException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.probe.ProbeException;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.ServerProbe;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.agent.process.ProcessTable;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.UnixSocket;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * The part of a probe that a standalone Redis server and a Redis Cluster node share: the connection, the login, and the
 * identification of the server's process. One thread probes; any thread may read the results.
 */
abstract class RedisServerProbe implements ServerProbe<RedisProcess> {
    private static final Logger LOG = LoggerFactory.getLogger(RedisServerProbe.class);

    private static final Pattern PROGRAM = Pattern.compile("(redis|valkey).*server.*");
    private static final int ERROR_BYTES = 128;

    /** How long to wait for the error from a server at {@code maxclients}. Any other server sends nothing. */
    private static final long ERROR_WAIT_NANOS = 50_000_000;

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final ExitHandler exitHandler;
    private final List<String[]> commands;
    private final LastContactTracker lastContact = new LastContactTracker();
    private final ServerMonitor<RedisProcess> monitor;

    /** Confined to the probe thread. */
    private @Nullable RedisConnection probeConnection;

    /** Creates a probe that sends these commands. The first must be {@link ServerInfo#COMMAND}. */
    RedisServerProbe(
            RedisSettings settings, RedisConnections connections, ExitHandler exitHandler, List<String[]> commands) {
        this.settings = settings;
        this.connections = connections;
        this.exitHandler = exitHandler;
        this.commands = commands;
        this.monitor = new ServerMonitor<>(
                settings.address(),
                this,
                settings.timeouts().probeTimeoutMillis(),
                settings.timeouts().busyTimeoutMillis(),
                settings.timeouts().diskTimeoutMillis());
    }

    /** Discards everything that is known about the previous server process. */
    abstract void onAttached();

    /** Builds the observation from the responses, one for each command. An error is a {@link JedisDataException}. */
    abstract Observation interpret(ServerInfo info, List<Object> responses);

    LastContactTracker lastContact() {
        return lastContact;
    }

    ServerMonitor<RedisProcess> monitor() {
        return monitor;
    }

    @Override
    public WatchedProcess process(RedisProcess server) {
        return server.process();
    }

    @Override
    public void connect(long deadlineNanos) throws ProbeException {
        RedisConnection connection = probeConnection;
        if (connection == null) {
            try {
                connection = connections.connect(deadlineNanos);
            } catch (ConnectException e) {
                throw ProbeException.notListening(
                        monitor.server() != null
                                ? String.valueOf(e.getMessage())
                                : "no server is listening at " + settings.address() + " (" + e.getMessage()
                                        + "): start the server");
            } catch (IOException e) {
                checkConnectionLimit(deadlineNanos);
                throw ProbeException.unreachable("cannot connect to " + settings.address() + ": " + ErrorText.of(e));
            }
            probeConnection = connection;
        }
        if (!connection.isReady()) {
            login(connection, deadlineNanos);
        }
    }

    /**
     * Throws if the server is at {@code maxclients}. Its TLS port then closes connections before the handshake without
     * an error, but its Unix socket sends the error on connect.
     */
    private void checkConnectionLimit(long deadlineNanos) throws ProbeException {
        Path socket = settings.socket();
        if (socket == null || settings.tls() == null) {
            return;
        }
        try (UnixSocket peer = UnixSocket.connect(socket)) {
            byte[] bytes = new byte[ERROR_BYTES];
            long now = System.nanoTime();
            int count = peer.read(bytes, 0, bytes.length, now + Math.min(ERROR_WAIT_NANOS, deadlineNanos - now));
            String error = new String(bytes, 0, count, StandardCharsets.UTF_8).strip();
            if (error.startsWith("-ERR max number of clients")) {
                throw atConnectionLimit(error.substring(1));
            }
        } catch (IOException e) {
            LOG.debug("checking at {} whether the server is at maxclients: {}", socket, ErrorText.of(e));
        }
    }

    static String versionRejection(String version) {
        return "Redis " + version + " is not supported (must be 7.0 or newer).";
    }

    private static ProbeException atConnectionLimit(String error) {
        return ProbeException.loginRejected(
                ServerState.INACCESSIBLE, "even the agent cannot connect (" + error + "): raise maxclients");
    }

    private void login(RedisConnection connection, long deadlineNanos) throws ProbeException {
        try {
            connection.login(deadlineNanos);
        } catch (RedisException e) {
            if (e.kind() != RedisException.Kind.REJECTED) {
                throw toProbeException(e);
            }
            // AUTH takes a user name since Redis 6, and the version cannot be queried without a login.
            if (String.valueOf(e.getMessage()).contains("wrong number of arguments")) {
                throw ProbeException.loginRejected(ServerState.UNKNOWN, versionRejection("5 or older"));
            }
            throw e.tooManyClients()
                    ? atConnectionLimit(String.valueOf(e.getMessage()))
                    : ProbeException.loginRejected(
                            ServerState.UNKNOWN,
                            "the agent cannot log in as " + settings.agent().user() + " (" + e.code()
                                    + "): check user and password in " + settings.credentialsFile()
                                    + ", or run ACL SETUSER "
                                    + settings.agent().user() + " on >PASSWORD");
        }
    }

    @Override
    public void send() throws ProbeException {
        try {
            Objects.requireNonNull(probeConnection).send(commands);
        } catch (RedisException e) {
            throw toProbeException(e);
        }
    }

    @Override
    public void awaitResponse(long deadlineNanos) throws ProbeException {
        try {
            Objects.requireNonNull(probeConnection).awaitReplies(deadlineNanos, GracePeriod.NONE);
        } catch (RedisException e) {
            throw toProbeException(e);
        }
    }

    @Override
    public Observation read(long deadlineNanos) throws ProbeException {
        List<Object> responses;
        try {
            RedisConnection connection = Objects.requireNonNull(probeConnection);
            responses = connection.await(deadlineNanos);
            if (responses.get(0) instanceof JedisDataException error
                    && String.valueOf(error.getMessage()).contains("ERR syntax error")) {
                // Before Redis 7, INFO takes at most one section. The version is needed to reject such a server.
                List<String[]> retry = new ArrayList<>(commands);
                retry.set(0, new String[] {"INFO"});
                connection.send(retry);
                responses = connection.await(deadlineNanos);
            }
            RedisConnection.check(responses.get(0));
        } catch (RedisException e) {
            throw toProbeException(e);
        }
        ServerInfo info = ServerInfo.parse(RedisConnection.text(responses.get(0)));
        attachProcess(info);
        Observation observation = interpret(info, responses);
        monitor.recordWritable(observation.writable());
        return observation;
    }

    /** Identifies the process that sent this response. */
    private void attachProcess(ServerInfo info) throws ProbeException {
        RedisProcess known = monitor.server();
        if (known != null && known.runId().equals(info.instance().id()) && monitor.isAlive()) {
            return;
        }
        Path socket = settings.socket();
        try {
            int pid = info.instance().processId();
            if (socket != null) {
                try (UnixSocket peer = UnixSocket.connect(socket)) {
                    int creator = peer.peerPid();
                    // The socket's creator may be a proxy or a service manager.
                    if (isServer(creator, pid)) {
                        pid = creator;
                    }
                }
            }
            if (!isServer(pid, info.instance().processId())) {
                throw unidentifiedProcess(
                        "process " + pid + ", which INFO reports, is not a Redis or Valkey server on this host: run the"
                                + " agent in the server's pid namespace, or set 'socket' to the server's own Unix socket");
            }
            ServerProcess process = ServerProcess.of(pid);
            if (!isListening(process)) {
                process.close();
                throw unidentifiedProcess(
                        socket == null
                                ? "process " + pid + ", which INFO reports, does not listen at " + settings.address()
                                        + ": set 'socket' to the server's Unix socket"
                                : "the server at " + socket + " does not listen on port "
                                        + settings.address().port()
                                        + ": 'address' must use the server's own port, not a mapped one");
            }
            if (known != null && known.instance().equals(process.instance()) && !monitor.isAlive()) {
                process.close();
                throw ProbeException.connectionLost(
                        "the exiting server's sockets accept connections until its memory is freed");
            }
            attach(new RedisProcess(process, info.instance().id()));
        } catch (IOException e) {
            throw unidentifiedProcess("cannot identify the server's process: " + ErrorText.of(e));
        }
    }

    /**
     * A sandbox with PrivateUsers, like that of Debian's unit, hides the server's descriptors even from its own user.
     */
    private boolean isListening(ServerProcess process) throws IOException {
        return process.listensAt(settings.address().port(), "server");
    }

    private static boolean isServer(int pid, int reportedPid) throws IOException {
        return ProcessTable.isRunning(pid, PROGRAM) && ProcessTable.namespacePid(pid) == reportedPid;
    }

    private ProbeException unidentifiedProcess(String message) {
        disconnect();
        return ProbeException.rejected(ServerState.UNKNOWN, message);
    }

    private void attach(RedisProcess server) {
        monitor.attach(server);
        onAttached();
        exitHandler.watch(server.process());
    }

    private ProbeException toProbeException(RedisException e) {
        String message = String.valueOf(e.getMessage());
        return switch (e.kind()) {
            case CONNECTION_LOST -> ProbeException.connectionLost("the agent's connection was lost: " + message);
            case NO_RESPONSE -> {
                attachUnresponsiveProcess();
                yield ProbeException.timeout(message);
            }
            case REJECTED -> {
                if (e.hasCode("BUSY")) {
                    attachUnresponsiveProcess();
                    yield ProbeException.busy(
                            "the server is busy with a script, and counts as hung after server.busy-timeout-millis");
                }
                yield ProbeException.rejected(
                        ServerState.UNKNOWN,
                        AclRequirements.rejectionProblem(
                                        "INFO", "", message, settings.agent().user())
                                .toString());
            }
        };
    }

    /**
     * Uses the Unix socket to identify a process that accepts connections but has never responded, so that it can be
     * fenced.
     */
    private void attachUnresponsiveProcess() {
        Path socket = settings.socket();
        if (socket == null || monitor.isAlive()) {
            return;
        }
        RedisProcess before = monitor.server();
        try (UnixSocket peer = UnixSocket.connect(socket)) {
            ServerProcess process = ServerProcess.of(peer.peerPid());
            boolean same = before != null && before.instance().equals(process.instance());
            if (same || !ProcessTable.isRunning(process.pid(), PROGRAM) || !isListening(process)) {
                process.close();
            } else {
                attach(new RedisProcess(process, ""));
            }
        } catch (IOException e) {
            LOG.debug("cannot identify the process of an unresponsive server: {}", ErrorText.of(e));
        }
    }

    @Override
    public void disconnect() {
        RedisConnection current = probeConnection;
        probeConnection = null;
        if (current != null) {
            current.close();
        }
    }

    @Override
    public boolean isSerial() {
        return true;
    }

    @Override
    public void recheckProcess() {
        exitHandler.recheck();
    }

    @Override
    public long sourceLastSeenMillis(Observation last) {
        return last.source() == null ? -1 : lastContact.lastSeenMillis(System.nanoTime());
    }
}
