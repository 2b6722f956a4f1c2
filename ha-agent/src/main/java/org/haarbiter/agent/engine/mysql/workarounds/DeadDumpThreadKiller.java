package org.haarbiter.agent.engine.mysql.workarounds;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Kills the binary log dump threads whose replicas' hosts are gone. After a power loss or a partition, the kernel keeps
 * such a connection for about 15 minutes. The primary counts it as a sync replica meanwhile, so the leader could not
 * drop that replica from the sync set.
 *
 * <p>The evidence is TCP's own: the heartbeats to the replica are retransmitted without an answer. The kernel of a host
 * whose server is slow or frozen does answer. The kill completes no waiting commit, because the primary also waits
 * without replicas. Confined to the probe thread.
 */
final class DeadDumpThreadKiller {
    private static final Logger LOG = LoggerFactory.getLogger(DeadDumpThreadKiller.class);

    /** Each check makes the kernel walk its table of connections. */
    private static final long CHECK_INTERVAL_NANOS = 2_000_000_000L;

    /** They take 1.4 s with Linux's minimum retransmission timeout. */
    static final int RETRANSMISSIONS = 3;

    /**
     * How long every check must find them. By then a live replica has abandoned the connection itself
     * ({@code replica_net_timeout}).
     */
    private static final long SILENCE_NANOS = 4_000_000_000L;

    private final LocalServer local;

    /** When each unresponsive client was first found, by its port. */
    private final Map<Integer, Long> silentSinceNanos = new HashMap<>();

    private long nextCheckNanos = System.nanoTime();

    DeadDumpThreadKiller(LocalServer local) {
        this.local = local;
    }

    /** Evaluates a probe of a writable server. Sends no statement while all clients respond. */
    void check(ReconnectingMysqlConnection connection, ServerProcess server, ReplicaStatus status, Deadline deadline)
            throws MysqlException {
        long nowNanos = System.nanoTime();
        if (nowNanos - nextCheckNanos < 0) {
            return;
        }
        nextCheckNanos = nowNanos + CHECK_INTERVAL_NANOS;
        Set<Integer> ports = status.semiSync().syncReplicas() > 0
                ? local.connectionReset().unresponsiveClientPorts(RETRANSMISSIONS)
                : Set.of();
        silentSinceNanos.keySet().retainAll(ports);
        ports.forEach(port -> silentSinceNanos.putIfAbsent(port, nowNanos));
        if (silentSinceNanos.values().stream().noneMatch(since -> nowNanos - since >= SILENCE_NANOS)) {
            return;
        }
        QueryResult threads = connection
                .run(server, local.dialect().dumpThreadsSql(), deadline)
                .get(0);
        for (int i = 0; i < threads.size(); i++) {
            String client = threads.text(i, 1);
            String port = client.substring(client.lastIndexOf(':') + 1);
            if (port.matches("\\d{1,5}")
                    && nowNanos - silentSinceNanos.getOrDefault(Integer.valueOf(port), nowNanos) >= SILENCE_NANOS) {
                LOG.warn(
                        "the host of the replica at {} no longer responds: killing its binary log dump thread", client);
                try {
                    connection.run(server, "KILL " + threads.text(i, 0), deadline);
                } catch (MysqlException e) {
                    if (e.code() != MysqlException.NO_SUCH_SESSION) {
                        throw e;
                    }
                }
            }
        }
    }
}
