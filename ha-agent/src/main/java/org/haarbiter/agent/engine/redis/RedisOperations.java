package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.WritabilityTracker;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The commands that change the server's role. */
final class RedisOperations {
    private static final Logger LOG = LoggerFactory.getLogger(RedisOperations.class);

    static final String[] STOP_REPLICATION = {"REPLICAOF", "127.0.0.1", "1"};
    private static final String[] UNPAUSE = {"CLIENT", "UNPAUSE"};
    private static final String[] ROLE = {"INFO", "replication"};

    /** Disconnecting 9,000 clients took 190 ms of server time. No client can write meanwhile. */
    private static final long DISCONNECT_TIMEOUT_NANOS = 1_000_000_000;

    /** The wait for a name that has never been resolved. The step is retried, and a seal may be queued behind it. */
    private static final long LOOKUP_TIMEOUT_NANOS = 200_000_000;

    private static final long UNDO_TIMEOUT_NANOS = 1_500_000_000;
    private static final long POLL_NANOS = 500_000;
    /**
     * The delay before a replica reconnects to its source. A handshake took 3 to 60 ms on a host with all CPUs busy.
     */
    private static final long RECONNECT_DELAY_NANOS = 75_000_000;
    /** The maximum number of forced reconnects, at 75, 225 and 525 ms. Redis itself retries after one second. */
    private static final int MAX_RECONNECTS = 3;

    /**
     * The pause of a drained primary, which lasts longer than a switch takes. Writes are rejected by
     * min-replicas-to-write, which Redis checks before a pause. Only a pause stops expiry, eviction and publishing,
     * which would advance the replication offset.
     */
    private static final String[] PAUSE = {"CLIENT", "PAUSE", "60000", "WRITE"};

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final RedisProbe probe;
    private final ServerMonitor<RedisProcess> monitor;
    private final WritabilityTracker writability;
    private final ExitHandler exitHandler;
    private final ConnectionReset connectionReset;
    private final ReconnectingRedisConnection commandConnection;
    private final ReconnectingRedisConnection fenceConnection;
    private final RedisFence fence;

    /** The number of forced reconnects to the current source. Confined to the command thread. */
    private int reconnects = MAX_RECONNECTS;

    private long nextReconnectNanos;

    private volatile @Nullable IdleSource idleSource;

    RedisOperations(
            RedisSettings settings,
            RedisConnections connections,
            RedisProbe probe,
            ExitHandler exitHandler,
            ConnectionReset connectionReset,
            ReconnectingRedisConnection commandConnection,
            ReconnectingRedisConnection fenceConnection) {
        this.settings = settings;
        this.connections = connections;
        this.probe = probe;
        this.monitor = probe.monitor();
        this.writability = monitor.writability();
        this.exitHandler = exitHandler;
        this.connectionReset = connectionReset;
        this.commandConnection = commandConnection;
        this.fenceConnection = fenceConnection;
        this.fence = new RedisFence(connections, monitor, exitHandler, connectionReset, fenceConnection);
    }

    /** The server's state as read by a command. */
    private record Snapshot(RedisProcess server, ServerInfo info, LiveSettings config, List<Object> responses) {}

    private Snapshot readSnapshot(String operation, long deadline) throws EngineException {
        RedisProcess server = monitor.requireAlive();
        try {
            List<Object> responses = commandConnection.run(server, deadline, RedisProbe.PROBE_COMMANDS);
            return new Snapshot(
                    server,
                    ServerInfo.parse(RedisConnection.text(responses.get(0))),
                    LiveSettings.parse(responses.get(1)),
                    responses);
        } catch (RedisException e) {
            throw toEngineException(operation, e);
        }
    }

    private EngineException toEngineException(String operation, RedisException e) {
        if (e.kind() == RedisException.Kind.CONNECTION_LOST) {
            exitHandler.recheck();
        }
        String remedy = e.hasCode("NOPERM")
                ? "; the agent's account needs: "
                        + AclRequirements.createUserCommand(settings.agent().user())
                : "";
        return new EngineException(operation + ": " + e.getMessage() + remedy, e);
    }

    // Fencing.

    void kill() throws EngineException {
        exitHandler.kill(monitor.requireKnown("killing").process(), new KillRequest.Drill());
    }

    void fence(GracePeriod gracePeriod) throws EngineException {
        fence.run(this::demote, target -> disconnectAllClients(fenceConnection, target, true), gracePeriod);
    }

    void fenceProvisionally(GracePeriod gracePeriod) throws EngineException {
        AtomicBoolean drained = new AtomicBoolean();
        fence.run(
                (target, deadline, grace) -> {
                    drained.set(rejectWrites(target, deadline, grace));
                    return drained.get() || demote(target, deadline, grace);
                },
                target -> disconnectAllClients(fenceConnection, target, !drained.get()),
                gracePeriod);
    }

    /**
     * Drains a primary that has replicas, also in a resync. It then sends them at most the rest of a snapshot, so the
     * masters do not take it for a serving primary. One without replicas has no link to keep, and one without keys may
     * have restarted empty.
     *
     * @return false if the server must be {@linkplain #demote demoted} instead
     */
    private boolean rejectWrites(RedisProcess target, long deadline, GracePeriod gracePeriod) throws RedisException {
        ServerInfo info = probe.latestInfo();
        if (info == null) {
            info = parseRole(exchange(target, deadline, gracePeriod, ROLE).get(0));
        }
        if (!info.primary() || info.feeds().ackedOffsets().isEmpty()) {
            return false;
        }
        // One round trip, so that a busy server executes it as soon as it resumes, and no promotion comes in between.
        List<Object> replies = exchange(
                target,
                deadline,
                gracePeriod,
                PAUSE,
                drainCommand(probe.latestSettings()),
                ServerInfo.COMMAND,
                LiveSettings.COMMAND);
        ServerInfo after = parseRole(replies.get(2));
        return after.primary()
                && after.memory().keys() > 0
                && replies.get(3) instanceof List<?>
                && LiveSettings.parse(replies.get(3)).isDrained();
    }

    private List<Object> exchange(RedisProcess target, long deadline, GracePeriod gracePeriod, String[]... commands)
            throws RedisException {
        return fenceConnection.withConnection(
                target, deadline, conn -> conn.exchange(deadline, gracePeriod, List.of(commands)));
    }

    private static ServerInfo parseRole(Object reply) throws RedisException {
        RedisConnection.check(reply);
        return ServerInfo.parse(RedisConnection.text(reply));
    }

    /** Makes the server a read-only replica. Returns true if it was a primary. */
    private boolean demote(RedisProcess target, long deadline, GracePeriod gracePeriod) throws RedisException {
        long start = System.nanoTime();
        List<Object> replies = exchange(
                target, deadline, gracePeriod, ROLE, new String[] {"CONFIG", "SET", "replica-read-only", "yes"});
        ServerInfo info = parseRole(replies.get(0));
        boolean primary = info.primary();
        if (primary) {
            RedisConnection.check(
                    exchange(target, deadline, gracePeriod, STOP_REPLICATION).get(0));
        }
        if (!info.readOnly()) {
            // If it was already read-only, a failure of CONFIG SET does not matter.
            RedisConnection.check(replies.get(1));
        }
        LOG.info("disabled writes in {} us", (System.nanoTime() - start) / 1_000);
        return primary;
    }

    /**
     * Disconnects the clients of a former primary, so that they discover the new one. Their writes are already
     * rejected.
     *
     * @param unpause false to keep the pause of a drain
     */
    private void disconnectAllClients(ReconnectingRedisConnection connection, RedisProcess target, boolean unpause) {
        long start = System.nanoTime();
        long deadline = start + DISCONNECT_TIMEOUT_NANOS;
        try {
            long disconnected = connection.withConnection(target, deadline, conn -> {
                Object clientList = conn.run(deadline, List.<String[]>of(RedisConnection.CLIENT_LIST))
                        .get(0);
                List<String[]> kills = ClientKiller.killAll(
                        RedisConnection.text(clientList), settings.agent().user(), connections.ownIds(), conn.id());
                kills.add(new String[] {"CLIENT", "KILL", "TYPE", "pubsub"});
                if (unpause) {
                    kills.add(UNPAUSE);
                }
                // A client that has already disconnected yields an error reply.
                long clients = 0;
                for (Object reply : conn.exchange(deadline, kills)) {
                    clients += reply instanceof Long number ? number : 0;
                }
                return clients;
            });
            LOG.info("disconnected {} clients in {} us", disconnected, (System.nanoTime() - start) / 1_000);
        } catch (RedisException e) {
            LOG.warn("cannot disconnect the clients, whose writes are already rejected: {}", e.getMessage());
            connectionReset.reset();
        }
    }

    @Nullable
    Observation seal(long deadline) throws EngineException {
        RedisProcess server = monitor.requireAlive();
        boolean raised = server.process().boostPriority();
        try {
            return seal(server, deadline);
        } finally {
            fence.restorePriority(server, raised);
        }
    }

    private @Nullable Observation seal(RedisProcess server, long deadline) throws EngineException {
        String operation = "stopping replication";
        try {
            if (probe.replicaMayBePaused()) {
                // A paused replica loses its offset when its link closes, and would count as having no data. Unpausing
                // costs an extra round trip, which clients wait for.
                commandConnection.withConnection(
                        server, deadline, conn -> conn.exchange(deadline, List.<String[]>of(UNPAUSE)));
            }
            try {
                return stopReplication(server, deadline);
            } catch (RedisException e) {
                if (!e.hasCode("BUSY")) {
                    throw e;
                }
                RedisFence.killScript(commandConnection, server, e, deadline);
                return stopReplication(server, deadline);
            }
        } catch (RedisException e) {
            throw toEngineException(operation, e);
        }
    }

    /** Stops replication and reads the position in one round trip, since the failover is waiting for that position. */
    private @Nullable Observation stopReplication(RedisProcess server, long deadline) throws RedisException {
        List<String[]> commands = new ArrayList<>();
        commands.add(ROLE);
        commands.add(STOP_REPLICATION);
        commands.addAll(RedisProbe.PROBE_COMMANDS);
        int generation = writability.generation();
        List<Object> replies = commandConnection.run(server, deadline, commands);
        if (ServerInfo.parse(RedisConnection.text(replies.get(2))).rejectsWrites()) {
            writability.markFenced(generation);
        }
        if (ServerInfo.parse(RedisConnection.text(replies.get(0))).primary()) {
            disconnectAllClients(commandConnection, server, true);
        }
        return probe.toObservation(server, replies.subList(2, replies.size()));
    }

    void serveReplicas(long deadline) throws EngineException {
        String operation = "letting other replicas catch up";
        RedisProcess server = monitor.requireAlive();
        try {
            IdleSource source = idleSource;
            if (source == null) {
                source = IdleSource.start();
                idleSource = source;
            }
            String[] attach = replicaOf(source.address());
            Object tls = commandConnection
                    .run(server, deadline, new String[] {"CONFIG", "GET", "tls-replication"})
                    .get(0);
            if (tls instanceof List<?> pair
                    && pair.size() == 2
                    && RedisConnection.text(pair.get(1)).equals("yes")) {
                // REPLICAOF connects immediately, so only this loopback connection is without TLS.
                commandConnection.run(
                        server,
                        deadline,
                        new String[] {"CONFIG", "SET", "tls-replication", "no"},
                        attach,
                        new String[] {"CONFIG", "SET", "tls-replication", "yes"});
            } else {
                commandConnection.run(server, deadline, attach);
            }
        } catch (RedisException e) {
            throw toEngineException(operation, e);
        } catch (IOException e) {
            throw new EngineException(operation + ": cannot listen on " + IdleSource.HOST + ": " + ErrorText.of(e), e);
        }
    }

    /** Call after the server has left the idle source: another local process could take over its port. */
    void closeIdleSource() {
        IdleSource source = idleSource;
        idleSource = null;
        if (source != null) {
            source.close();
        }
    }

    // Switchover.

    @Nullable
    Observation drain(long deadline) throws EngineException {
        String operation = "disabling writes for a switchover";
        Snapshot before;
        try {
            before = readSnapshot(operation, deadline);
        } catch (EngineException e) {
            throw new EngineException(e.getMessage() + "; nothing was changed, so writes were not disabled", e);
        }
        if (!before.info().primary() || before.config().isDrained()) {
            return probe.toObservation(before.server(), before.responses());
        }
        LiveSettings config = before.config();
        List<String[]> commands = new ArrayList<>();
        commands.add(PAUSE);
        commands.add(drainCommand(config));
        commands.addAll(RedisProbe.PROBE_COMMANDS);
        try {
            List<Object> replies = commandConnection.withConnection(before.server(), deadline, conn -> {
                try {
                    return conn.run(deadline, commands);
                } catch (RedisException e) {
                    // Send the undo on the same connection, so that it runs after any commands that may still execute.
                    conn.send(List.of(
                            configSet(config.minReplicas(), config.maxLagSeconds(), probe.pingSeconds()), UNPAUSE));
                    conn.await(System.nanoTime() + UNDO_TIMEOUT_NANOS);
                    throw e;
                }
            });
            return probe.toObservation(before.server(), replies.subList(2, 4));
        } catch (RedisException e) {
            throw toEngineException(
                    operation,
                    e.kind() == RedisException.Kind.NO_RESPONSE || e.hasCode("BUSY")
                            ? RedisException.noResponse(
                                    e.getMessage()
                                            + ": a script or another long-running command is blocking the server; writes are enabled again")
                            : e);
        }
    }

    /**
     * The command that makes a primary reject writes.
     *
     * @param config null if unknown. The command then has no effect if {@code min-replicas-max-lag} is 0
     */
    private static String[] drainCommand(@Nullable LiveSettings config) {
        if (config != null && config.maxLagSeconds() == 0) {
            return configSet(LiveSettings.DRAINED, LiveSettings.DEFAULT_MAX_LAG_SECONDS, LiveSettings.NO_PINGS);
        }
        return new String[] {
            "CONFIG",
            "SET",
            "min-replicas-to-write",
            Integer.toString(LiveSettings.DRAINED),
            "repl-ping-replica-period",
            Integer.toString(LiveSettings.NO_PINGS)
        };
    }

    private static String[] configSet(int minReplicas, int maxLag, int pingSeconds) {
        return new String[] {
            "CONFIG",
            "SET",
            "min-replicas-to-write",
            Integer.toString(minReplicas),
            "min-replicas-max-lag",
            Integer.toString(maxLag),
            "repl-ping-replica-period",
            Integer.toString(pingSeconds)
        };
    }

    // Promotion.

    void promote(PromoteRequest request, BooleanSupplier leaseValid, long deadline) throws EngineException {
        RedisProcess server = monitor.requireAlive();
        boolean raised = server.process().boostPriority();
        try {
            enableWrites(request, leaseValid, deadline);
        } finally {
            fence.restorePriority(server, raised);
        }
    }

    private void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, long deadline)
            throws EngineException {
        String operation = "enabling writes";
        Snapshot snapshot = awaitPosition(operation, request.targetPosition(), deadline);
        boolean replica = !snapshot.info().primary();
        String[] configCommand =
                configSet(request.requiredAcks(), snapshot.config().maxLagSeconds(), probe.pingSeconds());
        try {
            // Not pipelined with the promotion: if this setting fails, writes must stay disabled.
            if (replica && !isConfigured(snapshot.config(), request.requiredAcks())) {
                commandConnection.run(snapshot.server(), deadline, configCommand);
            }
            if (!leaseValid.getAsBoolean()) {
                throw new EngineException(
                        operation + ": the lease for epoch " + request.epoch() + " has expired; writes stay disabled");
            }
            fence.lift(
                    commandConnection,
                    snapshot.server(),
                    List.of(replica ? new String[] {"REPLICAOF", "NO", "ONE"} : configCommand, UNPAUSE),
                    drainCommand(snapshot.config()),
                    deadline);
        } catch (RedisException e) {
            throw toEngineException(operation, e);
        }
    }

    private boolean isConfigured(LiveSettings config, int minReplicas) {
        return config.minReplicas() == minReplicas && config.pingSeconds() == probe.pingSeconds();
    }

    private Snapshot awaitPosition(String operation, String targetPosition, long deadline) throws EngineException {
        ReplicationProtocol kind = ReplicationProtocol.REDIS;
        Position target = kind.parse(targetPosition);
        while (true) {
            Snapshot snapshot = readSnapshot(operation, deadline);
            String position = snapshot.info().position();
            boolean loaded = !snapshot.info().loading() && !snapshot.info().syncing();
            if (loaded && kind.parse(position).covers(target)) {
                return snapshot;
            }
            if (System.nanoTime() - deadline > 0) {
                throw new EngineException(operation + ": the server is at position '" + position + "' (must reach '"
                        + targetPosition + "'" + (loaded ? ")" : " and finish syncing or loading)"));
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    void setRequiredAcks(int expectedAcks, int requiredAcks, long deadline) throws EngineException {
        String operation = "setting min-replicas-to-write to " + requiredAcks;
        Snapshot snapshot = readSnapshot(operation, deadline);
        int actual = snapshot.config().requiredAcks();
        if (actual != expectedAcks) {
            throw new EngineException(operation + ": it is " + actual + " (expected " + expectedAcks
                    + "): the setting was changed outside the arbiter");
        }
        run(operation, snapshot.server(), deadline, new String[] {
            "CONFIG", "SET", "min-replicas-to-write", Integer.toString(requiredAcks)
        });
    }

    void finishPromotion(long deadline) throws EngineException {
        run("unpausing clients", monitor.requireAlive(), deadline, UNPAUSE);
    }

    private void run(String operation, RedisProcess server, long deadline, String[]... commands)
            throws EngineException {
        try {
            commandConnection.run(server, deadline, commands);
        } catch (RedisException e) {
            throw toEngineException(operation, e);
        }
    }

    // Replication.

    void follow(FollowRequest request, long deadline) throws EngineException {
        String operation = "replicating from " + request.source();
        Snapshot snapshot = readSnapshot(operation, deadline);
        boolean primary = snapshot.info().primary();
        List<String[]> commands = new ArrayList<>();
        boolean hasDrainSettings =
                snapshot.config().minReplicas() != 0 || snapshot.config().pingSeconds() == LiveSettings.NO_PINGS;
        Credentials account = settings.replication();
        if (account != null) {
            commands.add(
                    new String[] {"CONFIG", "SET", "masteruser", account.user(), "masterauth", account.password()});
            if (request.reconnect() && settings.managesReplicationAccount()) {
                // A connection keeps the account that it logged in with. A partial resync follows at once.
                commands.add(new String[] {"CLIENT", "KILL", "TYPE", "master"});
            }
        }
        if (!snapshot.info().readOnly()) {
            commands.add(new String[] {"CONFIG", "SET", "replica-read-only", "yes"});
        }
        HostPort current = snapshot.info().source();
        boolean sourceChanges =
                primary || !request.source().equals(probe.sourceNames().nameOf(current));
        HostPort target;
        try {
            target = probe.sourceNames()
                    .select(request.source(), Math.min(LOOKUP_TIMEOUT_NANOS, deadline - System.nanoTime()));
        } catch (UnknownHostException e) {
            if (primary
                    || (current != null
                            && (sourceChanges || !snapshot.info().link().up()))) {
                // It must not stay a primary, keep its old source, or resolve the name itself.
                Object _ = seal(deadline);
            }
            throw new EngineException(operation + ": " + e.getMessage(), e);
        }
        if (primary || !target.equals(current)) {
            reconnects = 0;
            nextReconnectNanos = System.nanoTime() + RECONNECT_DELAY_NANOS;
            commands.add(replicaOf(target));
        } else if (sourceChanges || shouldReconnect(snapshot.info())) {
            // Repeating REPLICAOF alone has no effect. The replication history is kept, so a partial resync follows.
            commands.add(STOP_REPLICATION);
            commands.add(replicaOf(target));
        }
        if (hasDrainSettings) {
            // Only after it has become a replica; otherwise it would accept writes in between.
            commands.add(UNPAUSE);
            commands.add(configSet(0, snapshot.config().maxLagSeconds(), probe.pingSeconds()));
        }
        int generation = writability.generation();
        if (!commands.isEmpty()) {
            run(operation, snapshot.server(), deadline, commands.toArray(String[][]::new));
        }
        // The server is now a read-only replica, possibly as a result of these commands.
        writability.markFenced(generation);
        probe.setSendsAcks(request.sendsAcks());
        if (sourceChanges) {
            // Also if it was already a replica: a client of the demoted primary may have reconnected before it learned
            // of the new one, and would stay connected.
            disconnectAllClients(commandConnection, snapshot.server(), true);
        }
    }

    int disconnectClients(long deadline) throws EngineException {
        Credentials replication = settings.replication();
        try {
            return commandConnection.withConnection(monitor.requireAlive(), deadline, conn -> {
                Object clientList = conn.run(deadline, List.<String[]>of(RedisConnection.CLIENT_LIST))
                        .get(0);
                List<String[]> kills = ClientKiller.killApplications(
                        RedisConnection.text(clientList),
                        replication == null ? null : replication.user(),
                        connections.ownIds(),
                        conn.id());
                int clients = 0;
                for (Object response : kills.isEmpty() ? List.of() : conn.run(deadline, kills)) {
                    clients += response instanceof Long number ? number.intValue() : 0;
                }
                return clients;
            });
        } catch (RedisException e) {
            throw toEngineException("disconnecting the clients of a former primary", e);
        }
    }

    private static String[] replicaOf(HostPort source) {
        return new String[] {"REPLICAOF", source.host(), Integer.toString(source.port())};
    }

    /**
     * True if the replica should reconnect to its source now. A new primary returns NOMASTERLINK just before its
     * promotion, and Redis takes up to a second to retry, during which no replica receives its writes. Reconnects back
     * off and then stop, since each one aborts a handshake that may only be slow.
     */
    private boolean shouldReconnect(ServerInfo info) {
        long nowNanos = System.nanoTime();
        if (info.link().up() || info.syncing() || reconnects >= MAX_RECONNECTS || nowNanos - nextReconnectNanos < 0) {
            return false;
        }
        reconnects++;
        nextReconnectNanos = nowNanos + (RECONNECT_DELAY_NANOS << reconnects);
        return true;
    }
}
