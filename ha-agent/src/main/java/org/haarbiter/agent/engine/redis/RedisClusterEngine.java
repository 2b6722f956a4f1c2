package org.haarbiter.agent.engine.redis;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.ExitListener;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;

/**
 * The engine for a node of Redis Cluster 7.0 or newer. A group is one shard. Redis Cluster decides which node is the
 * primary, so the agent's core issues no step that would fence, repoint or rebuild it. The only command that changes
 * the server is {@code CLUSTER FAILOVER}.
 */
public final class RedisClusterEngine implements Engine {

    private static final long POLL_NANOS = 1_000_000;

    /** A seal gives up after this time, so that it does not delay a takeover. The core repeats it. */
    private static final long SEAL_NANOS = 100_000_000;

    private final RedisSettings settings;
    private final EngineCapabilities capabilities;
    private final RedisConnections connections;
    private final ConnectionReset connectionReset;
    private final ExitHandler exitHandler;
    private final ReconnectingRedisConnection commandConnection;

    private final RedisClusterProbe probe;

    /** Does all file I/O, so that a hung disk delays no probe or command. */
    private final ExecutorService diskExecutor = Executors.newSingleThreadExecutor(DaemonThreads.factory("redis-disk"));

    private final OpenSlotMonitor openSlots = new OpenSlotMonitor(diskExecutor);

    /** The group's epoch at the last {@code CLUSTER FAILOVER}. Confined to the command thread. */
    private long requestedEpoch;

    /**
     * Starts monitoring; the server need not be running yet.
     *
     * @throws org.haarbiter.common.settings.SettingsException if the TLS files cannot be used
     */
    public RedisClusterEngine(RedisSettings settings) {
        this.settings = settings;
        // The masters' rules for a shard do not use the completeness of a member's history.
        this.capabilities = new EngineCapabilities("redis-cluster", ReplicationProtocol.REDIS_CLUSTER, true);
        this.connections = new RedisConnections(settings);
        this.commandConnection = new ReconnectingRedisConnection(connections);
        this.connectionReset = new ConnectionReset(settings.address());
        this.exitHandler = new ExitHandler(settings.address(), connectionReset);
        this.probe = new RedisClusterProbe(settings, connections, exitHandler, openSlots);
    }

    @Override
    public EngineCapabilities capabilities() {
        return capabilities;
    }

    @Override
    public Observation observe(Duration timeout) {
        Observation observation = probe.monitor().observe(System.nanoTime() + timeout.toNanos());
        connections.changeLog().writeDue();
        return openSlots.complete(observation, System.nanoTime());
    }

    @Override
    public void onKill(Consumer<KillRequest> killListener) {
        exitHandler.onKill(killListener);
    }

    @Override
    public void onExit(ExitListener listener) {
        exitHandler.onExit(listener);
    }

    @Override
    public void kill() throws EngineException {
        exitHandler.kill(probe.monitor().requireKnown("killing").process(), new KillRequest.Drill());
    }

    /**
     * Only waits for the link to the exited primary to close. The replica has then read all that the primary's kernel
     * had sent.
     */
    @Override
    public @Nullable Observation seal(Duration timeout) throws EngineException {
        long start = System.nanoTime();
        while (replication(System.nanoTime() + timeout.toNanos()).link().up()
                && System.nanoTime() - start < SEAL_NANOS) {
            LockSupport.parkNanos(POLL_NANOS);
        }
        return null;
    }

    @Override
    public void elect(long epoch, TargetRole role, HostPort primary, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        ServerInfo info = replication(deadline);
        // A second request would restart the election, and pause the primary's clients again.
        if (!info.primary() && (requestedEpoch != epoch || role == TargetRole.TAKE_OVER)) {
            if (!primary.equals(info.source())) {
                throw new EngineException(
                        "no election: the server replicates from " + info.source() + ", not from " + primary);
            }
            if (role == TargetRole.ELECT_FORCED && (info.link().up() || info.syncing())) {
                throw new EngineException("no forced election: the server is still connected to " + primary);
            }
            if (!leaseValid.getAsBoolean()) {
                throw new EngineException("no election: the lease has expired");
            }
            requestedEpoch = epoch;
            run(deadline, failoverCommand(role));
        }

        while (!replication(System.nanoTime() + timeout.toNanos()).primary()) {
            if (System.nanoTime() - deadline > 0) {
                throw new EngineException(String.join(" ", failoverCommand(role))
                        + " has not promoted the server; its log has the cause");
            }
            LockSupport.parkNanos(5 * POLL_NANOS);
        }
    }

    private static String[] failoverCommand(TargetRole role) {
        return role == TargetRole.ELECT
                ? new String[] {"CLUSTER", "FAILOVER"}
                : new String[] {"CLUSTER", "FAILOVER", role == TargetRole.TAKE_OVER ? "TAKEOVER" : "FORCE"};
    }

    private ServerInfo replication(long deadlineNanos) throws EngineException {
        return ServerInfo.parse(RedisConnection.text(run(deadlineNanos, "INFO", "replication")));
    }

    private Object run(long deadlineNanos, String... command) throws EngineException {
        try {
            return commandConnection
                    .run(probe.monitor().requireAlive(), deadlineNanos, command)
                    .get(0);
        } catch (RedisException e) {
            throw new EngineException(String.join(" ", command) + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void fence(Duration timeout, GracePeriod gracePeriod) throws EngineException {
        throw unsupported("fence");
    }

    @Override
    public @Nullable Observation drain(Duration timeout) throws EngineException {
        throw unsupported("drain");
    }

    @Override
    public void promote(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout) throws EngineException {
        throw unsupported("promote");
    }

    @Override
    public void finishPromotion(Duration timeout) throws EngineException {
        throw unsupported("promote");
    }

    @Override
    public void follow(FollowRequest request, Duration timeout) throws EngineException {
        throw unsupported("repoint");
    }

    @Override
    public void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException {
        throw unsupported("configure");
    }

    @Override
    public @Nullable ErrantTransactions exportErrantTransactions(
            String primaryPosition, Path directory, Duration timeout) throws EngineException {
        throw unsupported("rebuild");
    }

    @Override
    public void rebuild(HostPort donor, ProgressListener progress, Duration timeout) throws EngineException {
        throw unsupported("rebuild");
    }

    private EngineException unsupported(String verb) {
        return new EngineException(
                "cannot " + verb + " " + settings.address() + ": Redis Cluster controls the roles of its nodes");
    }

    @Override
    public void close() {
        diskExecutor.shutdown();
        exitHandler.close();
        commandConnection.close();
        probe.disconnect();
        connectionReset.close();
        connections.changeLog().flush();
    }
}
