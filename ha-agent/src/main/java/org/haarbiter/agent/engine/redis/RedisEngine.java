package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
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
import org.haarbiter.agent.engine.HostUsage;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.ResourceUsage;
import org.jspecify.annotations.Nullable;

/**
 * The engine for Redis 7.0 and newer, and Valkey. The server must be configured to start as a replica of a dummy
 * address ({@code replicaof 127.0.0.1 1}): a primary that restarts empty would otherwise empty its replicas.
 *
 * <p>Redis acknowledges a write before any replica has it, so a dead primary's unreplicated writes are lost. A fenced
 * server is a replica of {@code 127.0.0.1 1}, keeps its data and its replication history, and rejects writes; its own
 * replicas stay attached.
 */
public final class RedisEngine implements Engine {
    /**
     * A restart loses all data without persistence, and otherwise the writes since the last snapshot or of the last
     * second.
     */
    private static final EngineCapabilities CAPABILITIES =
            new EngineCapabilities("redis", ReplicationProtocol.REDIS, false);

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final ExitHandler exitHandler;
    private final ConnectionReset connectionReset;
    private final RebuildMarker marker;
    private final ReconnectingRedisConnection commandConnection;
    private final ReconnectingRedisConnection slowConnection;
    private final ReconnectingRedisConnection fenceConnection;
    private final RedisHousekeeper housekeeper;
    private final RedisProbe probe;
    private final RedisOperations operations;
    private final RedisPreparer preparer;
    private final @Nullable RedisManagedAccounts managedAccounts;

    /** True while this process is running a rebuild. */
    private final AtomicBoolean rebuilding = new AtomicBoolean();

    /**
     * Starts monitoring; the server need not be running yet.
     *
     * @throws org.haarbiter.common.settings.SettingsException if the TLS files cannot be used
     */
    public RedisEngine(RedisSettings settings) {
        this.settings = settings;
        this.connections = new RedisConnections(settings);
        this.commandConnection = new ReconnectingRedisConnection(connections);
        this.slowConnection = new ReconnectingRedisConnection(connections);
        this.fenceConnection = new ReconnectingRedisConnection(connections);
        this.connectionReset = new ConnectionReset(settings.address());
        this.marker = new RebuildMarker(settings.stateDirectory());
        this.exitHandler = new ExitHandler(settings.address(), connectionReset);
        PersistenceLossEstimator lossEstimator =
                new PersistenceLossEstimator(settings.stateDirectory(), this::dataDirectory);
        this.housekeeper = new RedisHousekeeper(
                settings,
                connections,
                this::attachedProcess,
                List.of(fenceConnection, commandConnection),
                connectionReset,
                lossEstimator);
        this.probe = new RedisProbe(settings, connections, exitHandler, housekeeper, lossEstimator);
        this.operations = new RedisOperations(
                settings, connections, probe, exitHandler, connectionReset, commandConnection, fenceConnection);
        this.preparer = new RedisPreparer(settings, connections, housekeeper, probe.sourceNames());
        ReplicationAccount account = settings.replicationAccount();
        this.managedAccounts = account == null || !account.isManaged()
                ? null
                : new RedisManagedAccounts(account, connections, this::attachedProcess, housekeeper::recheck);
        housekeeper.start();
    }

    private @Nullable RedisProcess attachedProcess() {
        return probe.monitor().server();
    }

    @Override
    public @Nullable ManagedAccounts managedAccounts() {
        return managedAccounts;
    }

    @Override
    public EngineCapabilities capabilities() {
        return CAPABILITIES;
    }

    @Override
    public List<ResourceUsage> measureUsage() throws EngineException {
        List<ResourceUsage> usage = new ArrayList<>();
        ServerInfo info = probe.latestInfo();
        if (info == null) {
            return usage;
        }
        HostUsage.addDisk(usage, dataDirectory());
        ServerInfo.Memory memory = info.memory();
        // A cache that may evict any key is meant to be full.
        if (memory.maxBytes() > 0 && !memory.policy().startsWith("allkeys-")) {
            usage.add(new ResourceUsage(
                    ResourceUsage.Resource.MEMORY, Math.max(0, memory.usedBytes()), memory.maxBytes()));
        } else {
            HostUsage.addMemory(usage);
        }
        HostUsage.addConnections(
                usage, info.clients().connected(), info.clients().max());
        return usage;
    }

    @Override
    public @Nullable Path dataDirectory() {
        RedisProcess server = probe.monitor().server();
        if (settings.dataDirectory() != null || server == null) {
            return settings.dataDirectory();
        }
        // The server's dir setting is its working directory. This path also works for a server in a container.
        Path workingDirectory = Path.of("/proc/" + server.process().pid() + "/cwd");
        try {
            Files.readSymbolicLink(workingDirectory);
            return workingDirectory;
        } catch (IOException e) {
            // A sandbox with PrivateUsers hides the link.
            return housekeeper.reportedDirectory();
        }
    }

    // Lifecycle.

    @Override
    public void onKill(Consumer<KillRequest> killListener) {
        exitHandler.onKill(killListener);
    }

    @Override
    public void onExit(ExitListener exitListener) {
        exitHandler.onExit(exitListener);
    }

    @Override
    public void markAdopted() {
        housekeeper.markAdopted();
    }

    @Override
    public void markReleased() {
        housekeeper.markReleased();
    }

    @Override
    public ServerPreparer preparer() {
        return preparer;
    }

    // Probes.

    @Override
    public Observation observe(Duration timeout) {
        Observation observation = probe.monitor().observe(deadline(timeout));
        housekeeper.setResponding(observation.state().acceptsCommands());
        connections.changeLog().writeDue();
        return withRebuildState(observation);
    }

    private Observation withRebuildState(Observation observation) {
        return marker.applyTo(observation, rebuilding.get());
    }

    private @Nullable Problem rebuildProblem() {
        return marker.problem(rebuilding.get());
    }

    /**
     * Throws if the server's data is incomplete. For commands that rely on the server's history, or would change the
     * data of a running rebuild.
     */
    private void requireComplete(String operation) throws EngineException {
        Problem reason = rebuildProblem();
        if (reason != null) {
            throw new EngineException(operation + ": rejected: " + reason);
        }
    }

    private static long deadline(Duration timeout) {
        return System.nanoTime() + timeout.toNanos();
    }

    // Commands.

    /** Records the server's original settings if necessary, and returns the deadline of a command that changes them. */
    private long beginChange(Duration timeout) {
        long deadline = deadline(timeout);
        preparer.recordOriginals(commandConnection, attachedProcess(), deadline);
        return deadline;
    }

    @Override
    public void kill() throws EngineException {
        operations.kill();
    }

    @Override
    public void fence(Duration timeout, GracePeriod gracePeriod) throws EngineException {
        operations.fence(gracePeriod);
    }

    @Override
    public void fenceProvisionally(Duration timeout, GracePeriod gracePeriod) throws EngineException {
        operations.fenceProvisionally(gracePeriod);
    }

    @Override
    public @Nullable Observation drain(Duration timeout) throws EngineException {
        requireComplete("disabling writes");
        // A failed drain enables writes again.
        probe.monitor().writability().beginEnablingWrites();
        try {
            return operations.drain(beginChange(timeout));
        } finally {
            probe.monitor().writability().endEnablingWrites();
        }
    }

    @Override
    public @Nullable Observation seal(Duration timeout) throws EngineException {
        requireComplete("stopping replication");
        Observation sealed = operations.seal(deadline(timeout));
        operations.closeIdleSource();
        return sealed;
    }

    @Override
    public void serveReplicas(Duration timeout) throws EngineException {
        operations.serveReplicas(deadline(timeout));
    }

    @Override
    public void promote(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout) throws EngineException {
        requireComplete("enabling writes");
        probe.monitor().writability().beginEnablingWrites();
        try {
            operations.promote(request, leaseValid, beginChange(timeout));
        } finally {
            probe.monitor().writability().endEnablingWrites();
        }
    }

    @Override
    public void finishPromotion(Duration timeout) throws EngineException {
        operations.finishPromotion(deadline(timeout));
        operations.closeIdleSource();
    }

    @Override
    public void follow(FollowRequest request, Duration timeout) throws EngineException {
        requireComplete("replicating from " + request.source());
        operations.follow(request, beginChange(timeout));
        operations.closeIdleSource();
    }

    @Override
    public int disconnectClients(Duration timeout) throws EngineException {
        return operations.disconnectClients(deadline(timeout));
    }

    @Override
    public void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException {
        operations.setRequiredAcks(expectedAcks, requiredAcks, beginChange(timeout));
    }

    @Override
    public @Nullable ErrantTransactions exportErrantTransactions(
            String primaryPosition, Path directory, Duration timeout) throws EngineException {
        String operation = "exporting errant transactions";
        requireComplete(operation);
        return new RdbExporter(settings, slowConnection)
                .export(probe.monitor().requireKnown(operation), primaryPosition, directory, deadline(timeout));
    }

    @Override
    public void rebuild(HostPort donor, ProgressListener progress, Duration timeout) throws EngineException {
        rebuild(donor, RebuildOptions.MANUAL, progress, timeout);
    }

    @Override
    public void rebuild(HostPort donor, RebuildOptions options, ProgressListener progress, Duration timeout)
            throws EngineException {
        String operation = "rebuilding from " + donor;
        if (donor.equals(settings.address())) {
            throw new EngineException(operation + ": the donor is this server itself");
        }
        if (!rebuilding.compareAndSet(false, true)) {
            throw new EngineException(operation + ": a rebuild of this server is already in progress");
        }
        try {
            long deadline = beginChange(timeout);
            HostPort address = probe.sourceNames().select(donor, deadline - System.nanoTime());
            new FullResync(settings, slowConnection, marker, options)
                    .run(probe.monitor().requireKnown(operation), address, progress, deadline);
            probe.onFullResync();
        } catch (UnknownHostException e) {
            throw new EngineException(operation + ": " + e.getMessage(), e);
        } finally {
            rebuilding.set(false);
        }
    }

    @Override
    public @Nullable ConnectivityFailure checkConnectivity(HostPort server, Duration timeout) {
        if (server.equals(settings.address())) {
            return ConnectivityFailure.unreachable(
                    server + " is also the replica's own address: each member needs a unique address");
        }
        RedisProcess process = probe.monitor().server();
        return process == null || process.process().exitReason() != null
                ? null
                : new RedisConnectivityCheck(settings, connections, server, deadline(timeout)).run(process.runId());
    }

    @Override
    public void close() {
        if (managedAccounts != null) {
            managedAccounts.close();
        }
        exitHandler.close();
        housekeeper.close();
        operations.closeIdleSource();
        for (ReconnectingRedisConnection connection : List.of(commandConnection, slowConnection, fenceConnection)) {
            connection.close();
        }
        probe.disconnect();
        connectionReset.close();
        connections.changeLog().flush();
    }
}
