package org.haarbiter.agent.engine.mysql.workarounds;

import java.io.IOException;
import java.util.Collection;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.replication.CancelledCommitTracker;
import org.haarbiter.agent.engine.probe.ShutdownStage;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.ServingSockets;
import org.haarbiter.agent.process.TcpDelivery;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a primary's shutdown from telling clients of commits that have no ack, and from delaying its failover.
 *
 * <p>MySQL completes the waiting commits once one replica too few is connected ({@code commitTrx} in
 * {@code semisync_source.cc}), and disconnects its replicas after 8 s. MariaDB ends the wait at once, or never if the
 * session has had {@code KILL SOFT}. So a server whose stalled commits still wait is killed, which also lets its crash
 * recovery remove them. Any other finishes its shutdown, and {@link CancelledCommitTracker} records what that may
 * complete. MySQL would keep idle clients for 10 s, so their connections are reset.
 *
 * <p>A primary that needs no acks keeps its connections, on which it still sends its last writes to the replicas.
 * Confined to the probe thread.
 */
public final class ShutdownGuard {
    private static final Logger LOG = LoggerFactory.getLogger(ShutdownGuard.class);

    /** If the process's sockets cannot be listed, refused connections for this long are the evidence of a shutdown. */
    private static final long REFUSED_NANOS = 5_000_000_000L;

    /** How an engine's shutdown treats waiting commits. */
    public interface WaitingCommits {
        /**
         * True if the commits that were stalled in this state still wait once a shutdown has begun.
         *
         * @param last the server's last state before the shutdown
         */
        boolean outlastShutdown(Observation last);

        /** See {@link CancelledCommitTracker#onShutdown}. */
        void onShutdown(@Nullable Position stalled);
    }

    private final LocalServer local;
    private final Supplier<WaitingCommits> waitingCommits;
    private String stoppingInstance = "";

    /** True if the shutdown has completed stalled commits, which a replica may still be receiving. */
    private boolean commitsCompleted;

    public ShutdownGuard(LocalServer local, Supplier<WaitingCommits> waitingCommits) {
        this.local = local;
        this.waitingCommits = waitingCommits;
    }

    /**
     * Handles a server that has refused the agent's connection.
     *
     * @param replicaPorts the remote ports of the sync replicas; null if they are unknown
     * @param refusedNanos for how long it has refused connections
     */
    public ShutdownStage check(ServerProcess server, @Nullable Set<Integer> replicaPorts, long refusedNanos) {
        Observation last = local.monitor().last();
        Observation primary = last != null && local.isAdopted() && last.requiredAcks() > 0 ? last : null;
        try {
            ServingSockets sockets = server.servingSockets();
            if (sockets.listening()) {
                return ShutdownStage.LISTENING;
            }
            server.closeSessions();
            if (primary != null) {
                onShutdown(server, primary);
                if (local.dialect() == SqlDialect.MYSQL && !commitsCompleted && server.exitReason() == null) {
                    disconnect(server, sockets, replicaPorts, primary.requiredAcks());
                    sockets = server.servingSockets();
                }
            }
            return sockets.isEmpty() ? ShutdownStage.CLOSED : ShutdownStage.CLOSING;
        } catch (IOException e) {
            LOG.debug("cannot list the sockets of server process {}: {}", server.pid(), ErrorText.of(e));
            if (primary != null && refusedNanos >= REFUSED_NANOS) {
                onShutdown(server, primary);
            }
            return ShutdownStage.UNKNOWN;
        }
    }

    private void onShutdown(ServerProcess server, Observation last) {
        if (server.instance().equals(stoppingInstance)) {
            return;
        }
        stoppingInstance = server.instance();
        boolean stalled = last.waitingMillis() > 0;
        boolean stillWait = stalled && waitingCommits.get().outlastShutdown(last);
        boolean killed = stillWait && kill(server);
        // A fence has disconnected the clients.
        boolean tellsClients = !killed && last.writable();
        commitsCompleted = tellsClients && stalled && !stillWait;
        if (tellsClients) {
            ReplicationProtocol protocol = local.dialect().capabilities().protocol();
            Position logged = protocol.parse(last.received())
                    .union(protocol.parse(last.ackStatus().waitingCommits()));
            waitingCommits.get().onShutdown(stalled ? logged : null);
        }
    }

    /**
     * The replicas come a probe after the clients. The loss of their connections would complete the commits of any
     * client, and those that they have not received would be errant.
     */
    private void disconnect(
            ServerProcess server, ServingSockets sockets, @Nullable Set<Integer> replicaPorts, int requiredAcks) {
        Set<Integer> ports = Objects.requireNonNullElse(replicaPorts, Set.of());
        Set<Integer> clients = sockets.tcpConnectionsExcept(ports);
        if (sockets.unixConnections() == 0 && clients.isEmpty()) {
            local.connectionReset().resetSockets(sockets.remotePorts().keySet());
            return;
        }
        if (replicaPorts != null || sockets.unixConnections() == 0) {
            local.connectionReset().resetSockets(clients);
        }
        if ((sockets.unixConnections() > 0 || !local.canResetConnections())
                && server.killProblem() == null
                && areSilent(ports, requiredAcks)) {
            kill(server);
        }
    }

    /** True if a partition keeps the acks away. It may have begun after the last probe. */
    private boolean areSilent(Set<Integer> replicaPorts, int requiredAcks) {
        Collection<TcpDelivery> replicas =
                local.connectionReset().deliveries(replicaPorts).values();
        long silent = replicas.stream().filter(ReplicaTransferTracker::isSilent).count();
        return silent > 0 && replicas.size() - silent < requiredAcks;
    }

    /** Returns false if the server could not be killed. */
    private boolean kill(ServerProcess server) {
        try {
            local.kill(
                    server,
                    new KillRequest.UnacknowledgedCommits(
                            "it is shutting down while its commits wait for acks that cannot come"));
            return true;
        } catch (EngineException e) {
            LOG.warn("cannot kill the server, whose shutdown may acknowledge its waiting commits: {}", e.getMessage());
            return false;
        }
    }
}
