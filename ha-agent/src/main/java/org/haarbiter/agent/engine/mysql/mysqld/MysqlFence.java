package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.GO_OFFLINE;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.READ_ONLY;

import java.time.Duration;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.WriteDrainer;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.rebuild.RebuildCoordinator;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Disables writes on MySQL. {@link #fence} is thread-safe, and {@link #drain} is for the command thread. */
final class MysqlFence {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlFence.class);

    private static final Duration QUERY_WAIT = Duration.ofMillis(20);
    private static final Duration DISCONNECT_TIMEOUT = Duration.ofMillis(100);

    private final LocalServer local;
    private final FenceRunner fences;
    private final WriteDrainer drainer;
    private final RebuildCoordinator rebuilds;

    MysqlFence(SqlComponents parts) {
        this.local = parts.local();
        this.fences = parts.fences();
        this.drainer = parts.drainer();
        this.rebuilds = parts.rebuilds();
    }

    /** Makes the server offline, and read-only if possible, or else kills it. */
    void fence(GracePeriod gracePeriod) throws EngineException {
        ServerProcess target = fences.fenceTarget();
        if (target == null) {
            return;
        }
        Deadline start = Deadline.now();
        // Set read-only first: offline mode also disconnects the semi-sync replicas, after which waiting commits block
        // it. Skip it during a rebuild: a clone fails on a read-only server, even in its last stage, and the recipient
        // has no client data to write.
        boolean readOnly = rebuilds.isRebuilding()
                || fences.attempt("disabling writes", true, target, READ_ONLY, start.plus(QUERY_WAIT));
        ResumableQuery offlineQuery = new ResumableQuery(GO_OFFLINE);
        boolean disconnected =
                fences.attempt("disconnecting clients", false, target, offlineQuery, start.plus(DISCONNECT_TIMEOUT));
        if (!disconnected && gracePeriod.remainingNanos() > 0) {
            // The clients of a hung server would otherwise wait until it is killed, long after its successor is
            // writable.
            local.resetConnections();
            disconnected = fences.attemptWithRetries(
                    "disconnecting clients", false, target, offlineQuery, Deadline.now(), gracePeriod);
        }
        if (disconnected || target.pollExit() != null) {
            if (!readOnly) {
                LOG.warn(
                        "clients are disconnected, but super_read_only is not set yet; commits may be waiting for acks");
            }
            return;
        }
        fences.killUnlessFenced(
                target,
                "it did not enter offline mode within " + (System.nanoTime() - start.nanos()) / 1_000_000 + " ms");
    }

    /** Returns the final position; null if a separate probe must read it. */
    @Nullable
    Observation drain(ServerProcess server, Deadline deadline) throws EngineException {
        return drainer.drain(server, READ_ONLY, "SET GLOBAL super_read_only=0, GLOBAL read_only=0", null, deadline);
    }
}
