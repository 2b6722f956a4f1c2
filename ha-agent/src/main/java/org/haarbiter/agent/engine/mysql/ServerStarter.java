package org.haarbiter.agent.engine.mysql;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Restarts the server: kills it, and runs {@code server.start-command} if no supervisor starts it. Thread-safe. */
public final class ServerStarter implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ServerStarter.class);

    /** Longer than the 5 s after which systemd restarts MariaDB. */
    private static final long SUPERVISOR_GRACE_SECONDS = 10;

    private static final Duration COMMAND_TIMEOUT = Duration.ofHours(1);

    private final LocalServer local;
    private final CountDownLatch closed = new CountDownLatch(1);

    ServerStarter(LocalServer local) {
        this.local = local;
    }

    /**
     * Kills a former primary whose commits will never be acknowledged, so that its crash recovery can roll them back.
     *
     * @return the failure of the current command, for the caller to throw
     */
    public EngineException killForWaitingCommits(ServerProcess server) throws EngineException {
        String reason = "it is no longer the primary, and only a restart removes its unacknowledged commits";
        killForRestart(server, new KillRequest.UnacknowledgedCommits(reason));
        return new EngineException("the server was killed: " + reason);
    }

    /** Kills the server, and starts it again unless its supervisor does. */
    public void killForRestart(ServerProcess server, KillRequest request) throws EngineException {
        local.kill(server, request);
        startUnlessSupervised(server);
    }

    /**
     * Starts the server once, unless another process has replaced the killed one by the end of the grace period. Does
     * not block.
     */
    private void startUnlessSupervised(ServerProcess killed) {
        DaemonThreads.create("server-start", () -> startAfterGrace(killed)).start();
    }

    private void startAfterGrace(ServerProcess killed) {
        try {
            // A large server takes long to free its memory.
            do {
                if (closed.await(SUPERVISOR_GRACE_SECONDS, TimeUnit.SECONDS)) {
                    return;
                }
            } while (killed.equals(local.monitor().server()) && !killed.hasFullyExited());
            // A later process that is down has been stopped on purpose, as by a rebuild.
            if (killed.equals(local.monitor().server()) && !local.isRunning()) {
                LOG.warn("no supervisor has restarted the killed server: running server.start-command");
                local.settings()
                        .rebuild()
                        .commands()
                        .start(Deadline.after(COMMAND_TIMEOUT).nanos());
            }
        } catch (EngineException e) {
            LOG.error("cannot start the server, so an operator must: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        closed.countDown();
    }
}
