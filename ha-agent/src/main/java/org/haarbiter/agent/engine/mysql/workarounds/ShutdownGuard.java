package org.haarbiter.agent.engine.mysql.workarounds;

import java.io.IOException;
import java.util.Collection;
import java.util.Objects;
import java.util.Set;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.probe.ShutdownStage;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.ServingSockets;
import org.haarbiter.agent.process.TcpDelivery;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a primary's shutdown from telling clients of commits that have no ack, and from delaying its failover.
 *
 * <p>MySQL completes the waiting commits once too few replicas are connected ({@code commitTrx} in
 * {@code semisync_source.cc}), and disconnects its replicas after 8 s. MariaDB ends the wait at once, or never if the
 * session has had {@code KILL SOFT}. So a server whose commits are stalled is killed, which also lets its crash
 * recovery remove them. Any other has its connections reset, and finishes its shutdown.
 *
 * <p>A primary that needs no acks keeps its connections, on which it still sends its last writes to the replicas.
 * Confined to the probe thread.
 */
public final class ShutdownGuard {
    private static final Logger LOG = LoggerFactory.getLogger(ShutdownGuard.class);

    /** If the process's sockets cannot be listed, refused connections for this long are the evidence of a shutdown. */
    private static final long REFUSED_NANOS = 5_000_000_000L;

    /** The engine's treatment of stalled commits. */
    public interface StalledCommits {
        /**
         * Called when a shutdown has begun while commits were stalled. If it may have told their clients of a success
         * already, records them as cancelled.
         *
         * @param last the server's last state before the shutdown
         * @return true if the commits still wait
         */
        boolean onShutdown(Observation last);
    }

    private final LocalServer local;
    private final StalledCommits stalledCommits;
    private String stoppingInstance = "";
    private boolean commitsWait;

    public ShutdownGuard(LocalServer local, StalledCommits stalledCommits) {
        this.local = local;
        this.stalledCommits = stalledCommits;
    }

    /**
     * Handles a server that has refused the agent's connection.
     *
     * @param replicaPorts the remote ports of the sync replicas; null if they are unknown
     * @param refusedNanos for how long it has refused connections
     */
    public ShutdownStage check(ServerProcess server, @Nullable Set<Integer> replicaPorts, long refusedNanos) {
        try {
            ServingSockets sockets = server.servingSockets();
            if (sockets.listening()) {
                return ShutdownStage.LISTENING;
            }
            server.closeSessions();
            Observation last = onShutdown(server);
            if (last != null) {
                disconnect(sockets, replicaPorts);
                sockets = server.servingSockets();
                Set<Integer> ports = Objects.requireNonNullElse(replicaPorts, Set.of());
                boolean hasClients = sockets.unixConnections() > 0
                        || !sockets.tcpConnectionsExcept(ports).isEmpty();
                killIf(commitsWait || (hasClients && areSilent(ports, last.requiredAcks())), server);
            }
            return sockets.isEmpty() ? ShutdownStage.CLOSED : ShutdownStage.CLOSING;
        } catch (IOException e) {
            LOG.debug("cannot list the sockets of server process {}: {}", server.pid(), ErrorText.of(e));
            killIf(refusedNanos >= REFUSED_NANOS && onShutdown(server) != null && commitsWait, server);
            return ShutdownStage.UNKNOWN;
        }
    }

    /** Returns the server's last state if it is a managed primary that requires acks; otherwise null. */
    private @Nullable Observation onShutdown(ServerProcess server) {
        Observation last = local.monitor().last();
        if (last == null || !local.isAdopted() || last.requiredAcks() <= 0) {
            return null;
        }
        if (!server.instance().equals(stoppingInstance)) {
            stoppingInstance = server.instance();
            commitsWait = last.waitingMillis() > 0 && stalledCommits.onShutdown(last);
        }
        return last;
    }

    /** The replicas come last, because the loss of their connections completes the commits of any client. */
    private void disconnect(ServingSockets sockets, @Nullable Set<Integer> replicaPorts) {
        if (replicaPorts != null) {
            local.connectionReset().resetSockets(sockets.tcpConnectionsExcept(replicaPorts));
        }
        if (sockets.unixConnections() == 0) {
            local.connectionReset().resetSockets(sockets.remotePorts().keySet());
        }
    }

    /** True if a partition keeps the acks away. It may have begun after the last probe. */
    private boolean areSilent(Set<Integer> replicaPorts, int requiredAcks) {
        Collection<TcpDelivery> replicas =
                local.connectionReset().deliveries(replicaPorts).values();
        long silent = replicas.stream().filter(ReplicaTransferTracker::isSilent).count();
        return silent > 0 && replicas.size() - silent < requiredAcks;
    }

    private void killIf(boolean stalled, ServerProcess server) {
        try {
            if (stalled && server.killProblem() == null && server.pollExit() == null) {
                local.kill(server, "it is shutting down while its commits wait for acks that cannot come");
            }
        } catch (EngineException e) {
            LOG.warn("cannot kill the server, whose shutdown may acknowledge its waiting commits: {}", e.getMessage());
        }
    }
}
