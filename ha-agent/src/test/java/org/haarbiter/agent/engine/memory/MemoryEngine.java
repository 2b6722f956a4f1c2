package org.haarbiter.agent.engine.memory;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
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
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.engine.probe.ProbeException;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.ServerProbe;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.jspecify.annotations.Nullable;

/** The engine SPI over a {@link MemoryServer}. */
public final class MemoryEngine implements Engine {
    private final MemoryFleet fleet;
    private final MemoryServer server;
    private final ServerMonitor<MemoryProcess> monitor;

    /** Creates the engine for one server. */
    public MemoryEngine(MemoryFleet fleet, MemoryServer server) {
        this.fleet = fleet;
        this.server = server;
        // An in-memory server is never slow, so one that does not respond immediately is hung.
        this.monitor = new ServerMonitor<>(server.address(), new MemoryProbe(), 0, 0, 0);
    }

    @Override
    public EngineCapabilities capabilities() {
        return new EngineCapabilities("memory", ReplicationProtocol.MYSQL, true);
    }

    @Override
    public void markPrimary(long epoch) {
        server.primaryEpoch = epoch;
    }

    @Override
    public Observation observe(Duration timeout) {
        return monitor.observe(System.nanoTime() + timeout.toNanos());
    }

    /** Reads the server's fields where a real engine sends a statement. */
    private final class MemoryProbe implements ServerProbe<MemoryProcess> {
        @Override
        public WatchedProcess process(MemoryProcess process) {
            return process;
        }

        @Override
        public void send() {
            // The response is computed in read.
        }

        @Override
        public Observation read(long deadlineNanos) throws ProbeException {
            fleet.lock.lock();
            try {
                if (!server.process().equals(monitor.server())) {
                    monitor.attach(server.process());
                }
                if (server.state() == ServerState.DEAD) {
                    throw ProbeException.notListening("the in-memory server is not listening");
                }
                if (server.state() == ServerState.HUNG) {
                    throw ProbeException.timeout("the in-memory server is frozen");
                }
                return snapshot();
            } finally {
                fleet.lock.unlock();
            }
        }

        @Override
        public void disconnect() {
            // There is no connection.
        }

        @Override
        public void recheckProcess() {
            // The server reports its own exit.
        }

        @Override
        public long sourceLastSeenMillis(Observation last) {
            return -1;
        }
    }

    private Observation snapshot() {
        fleet.lock.lock();
        try {
            MemoryServer source = fleet.serverAt(server.source());
            boolean connected = source != null && server.receivesFrom(source);
            int syncReplicas = (int)
                    fleet.replicasOf(server).stream().filter(r -> r.sendsAcks).count();
            return new Observation(
                    new ServerStatus(
                            ServerState.RUNNING, "", server.instance(), server.serverId(), "1", server.writable),
                    new ReplicationStatus(
                            server.source(),
                            connected,
                            true,
                            server.executed().toString(),
                            server.executed().toString(),
                            0,
                            connected ? 0 : -1),
                    new AckStatus(syncReplicas, server.requiredAcks, -1),
                    server.sendsAcks,
                    List.of());
        } finally {
            fleet.lock.unlock();
        }
    }

    @Override
    public void onExit(ExitListener listener) {
        server.onExit(listener);
    }

    @Override
    public ServerPreparer preparer() {
        return server.preparer();
    }

    @Override
    public void kill() {
        server.kill();
    }

    @Override
    public void fence(Duration timeout, GracePeriod gracePeriod) {
        if (serverState() == ServerState.HUNG) {
            server.kill();
            return;
        }
        mutate(() -> server.writable = false);
    }

    @Override
    public Observation drain(Duration timeout) throws EngineException {
        requireRunning();
        mutate(() -> server.writable = false);
        return snapshot();
    }

    @Override
    public Observation seal(Duration timeout) throws EngineException {
        requireRunning();
        mutate(() -> server.receiving = false);
        return snapshot();
    }

    @Override
    public void promote(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout) throws EngineException {
        requireRunning();
        MysqlGtidSet target = (MysqlGtidSet) ReplicationProtocol.MYSQL.parse(request.targetPosition());
        fleet.lock.lock();
        try {
            if (!fleet.await(() -> server.executed().covers(target), timeout.toMillis())) {
                throw new EngineException("promotion: " + target.minus(server.executed()) + " was not applied in time");
            }
            if (!leaseValid.getAsBoolean()) {
                throw new EngineException("promotion: the lease expired before writes could be enabled");
            }
            server.receiving = false;
            server.requiredAcks = request.requiredAcks();
            server.writable = true;
            fleet.replicate();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new EngineException("promotion: interrupted", e);
        } finally {
            fleet.lock.unlock();
        }
    }

    @Override
    public void finishPromotion(Duration timeout) {
        mutate(() -> server.follow(null));
    }

    @Override
    public void follow(FollowRequest request, Duration timeout) throws EngineException {
        requireRunning();
        mutate(() -> {
            server.writable = false;
            server.requiredAcks = 0;
            server.sendsAcks = request.sendsAcks();
            server.follow(request.source());
        });
    }

    @Override
    public void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException {
        requireRunning();
        fleet.lock.lock();
        try {
            if (server.requiredAcks != expectedAcks) {
                throw new EngineException("required acks are " + server.requiredAcks + " (expected " + expectedAcks
                        + "): the setting was changed outside the arbiter");
            }
            mutate(() -> server.requiredAcks = requiredAcks);
        } finally {
            fleet.lock.unlock();
        }
    }

    @Override
    public @Nullable ErrantTransactions exportErrantTransactions(
            String primaryPosition, Path directory, Duration timeout) throws EngineException {
        requireRunning();
        MysqlGtidSet primary = (MysqlGtidSet) ReplicationProtocol.MYSQL.parse(primaryPosition);
        List<MemoryServer.Transaction> errantTransactions = new ArrayList<>();
        MysqlGtidSet positions;
        fleet.lock.lock();
        try {
            if (server.writable || (server.receiving && server.source() != null)) {
                throw new EngineException(
                        server.address() + " is writable or still receiving (must be fenced and sealed)");
            }
            positions = server.executed().minus(primary);
            for (MemoryServer.Transaction transaction : server.history()) {
                if (positions.covers(ReplicationProtocol.MYSQL.parse(transaction.gtid()))) {
                    errantTransactions.add(transaction);
                }
            }
        } finally {
            fleet.lock.unlock();
        }
        if (errantTransactions.isEmpty()) {
            return null;
        }
        Path file = directory.resolve(
                "errant-" + server.serverId() + "-" + Integer.toHexString(positions.hashCode()) + ".txt");
        try {
            Files.createDirectories(directory);
            Path part = file.resolveSibling(file.getFileName() + ".part");
            Files.write(
                    part,
                    errantTransactions.stream()
                            .map(transaction -> transaction.gtid() + " " + transaction.payload())
                            .toList());
            Files.move(part, file, StandardCopyOption.ATOMIC_MOVE);
            return new ErrantTransactions(file, positions.toString(), errantTransactions.size(), Files.size(file));
        } catch (IOException e) {
            throw new EngineException("exporting errant transactions to " + directory + ": " + e, e);
        }
    }

    @Override
    public void rebuild(HostPort donor, ProgressListener progress, Duration timeout) throws EngineException {
        requireRunning();
        fleet.lock.lock();
        try {
            MemoryServer donorServer = fleet.serverAt(donor);
            if (donorServer == null || donorServer == server || donorServer.state() != ServerState.RUNNING) {
                throw new EngineException(
                        "rebuilding from " + donor + ": the donor does not respond; the data is unchanged");
            }
            if (server.writable) {
                throw new EngineException(server.address() + " is writable (must be fenced)");
            }
            server.cloneFrom(donorServer);
            progress.onProgress("copied", 1, 1);
        } finally {
            fleet.lock.unlock();
        }
    }

    @Override
    public void close() {
        // Owns no thread and no connection.
    }

    private void requireRunning() throws EngineException {
        ServerState state = serverState();
        if (state != ServerState.RUNNING) {
            throw new EngineException(server.address() + " is " + state + " (must be RUNNING)");
        }
    }

    private ServerState serverState() {
        fleet.lock.lock();
        try {
            return server.state();
        } finally {
            fleet.lock.unlock();
        }
    }

    private void mutate(Runnable mutation) {
        fleet.lock.lock();
        try {
            mutation.run();
            fleet.replicate();
        } finally {
            fleet.lock.unlock();
        }
    }
}
