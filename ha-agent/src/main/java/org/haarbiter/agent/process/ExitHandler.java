package org.haarbiter.agent.process;

import java.io.IOException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.haarbiter.agent.core.kill.KillPolicy;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ExitListener;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the server's process, reports its exit, and then resets its client connections, which the kernel closes only
 * after it has freed the server's memory. Thread-safe.
 */
public final class ExitHandler implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ExitHandler.class);
    private static final long JOIN_TIMEOUT_MILLIS = 2_000;
    private static final long KILL_TIMEOUT_NANOS = 1_000_000_000;
    private static final long POLL_NANOS = 200_000;
    private static final long RESET_DELAY_NANOS = 15_000_000;

    private final HostPort address;
    private final ConnectionReset connectionReset;
    private final ProcessWatch processWatch;
    private final Thread resetThread;
    private volatile @Nullable ServerProcess watched;
    private volatile @Nullable ExitListener listener;
    private volatile Consumer<KillRequest> killListener = request -> {};
    private volatile boolean resetPending;
    private volatile boolean closed;

    /**
     * Creates a handler that watches nothing until {@link #watch} is called.
     *
     * @param address the server's address, for messages
     * @param connectionReset resets the connections at that address; the caller still owns it
     */
    public ExitHandler(HostPort address, ConnectionReset connectionReset) {
        this.address = address;
        this.connectionReset = connectionReset;
        this.resetThread = DaemonThreads.create("connection-reset", this::runResetLoop);
        this.processWatch = new ProcessWatch(this::handleExit);
        resetThread.start();
    }

    /** See {@link org.haarbiter.agent.engine.Engine#onExit}. */
    public void onExit(ExitListener exitListener) {
        listener = exitListener;
    }

    /** See {@link org.haarbiter.agent.engine.Engine#onKill}. */
    public void onKill(Consumer<KillRequest> newListener) {
        killListener = newListener;
    }

    /** Watches this process from now on, and closes the previous one. */
    public void watch(ServerProcess process) {
        watched = process;
        processWatch.watch(process);
    }

    /** Checks the process at once, on the calling thread. */
    public void recheck() {
        processWatch.recheck();
    }

    private void handleExit(String instance, String evidence) {
        // Notify the masters first: the reset takes several milliseconds of CPU time.
        ExitListener currentListener = listener;
        if (currentListener != null) {
            currentListener.onExit(instance, evidence);
        }
        resetPending = true;
        LockSupport.unpark(resetThread);
    }

    private void runResetLoop() {
        while (!closed) {
            if (resetPending) {
                resetPending = false;
                long start = System.nanoTime();
                ServerProcess current = watched;
                // The server may already have restarted.
                ServerProcess exited = current != null && current.exitReason() != null ? current : null;
                if (exited != null) {
                    exited.lowerPriority();
                }
                // A small server's connections have closed by then, and no new primary could accept these clients
                // sooner.
                LockSupport.parkNanos(RESET_DELAY_NANOS);
                // With socket activation the listener is systemd's, and the next server inherits it.
                int resetCount = connectionReset.reset(
                        exited == null || !exited.isIndirect(), () -> exited != null && !exited.hasFullyExited());
                if (resetCount >= 0) {
                    LOG.info(
                            "reset {} connections of {} in {} us",
                            resetCount,
                            address,
                            (System.nanoTime() - start) / 1_000);
                }
            } else {
                LockSupport.park(this);
            }
        }
    }

    /**
     * Kills the process, and waits until the kernel shows that it can execute no further instruction.
     *
     * @throws EngineException if {@link KillPolicy} objects, or the process cannot be killed, or is not shown as
     *     exiting within a second
     */
    public void kill(ServerProcess target, KillRequest request) throws EngineException {
        String objection = KillPolicy.objection(request);
        if (objection != null) {
            throw new EngineException(request.detail() + "; but " + objection + ", so it is not killed");
        }
        boolean alive = target.pollExit() == null;
        LOG.warn("killing the server, process {}: {}", target.pid(), request.detail());
        try {
            target.kill(request.detail());
        } catch (IOException e) {
            throw new EngineException(ErrorText.of(e), e);
        }
        if (alive) {
            killListener.accept(request);
        }
        long deadline = System.nanoTime() + KILL_TIMEOUT_NANOS;
        while (target.pollExit() == null) {
            if (System.nanoTime() - deadline > 0) {
                throw new EngineException("server process " + target.pid() + " was sent SIGKILL a second ago, but"
                        + " /proc does not show it exiting");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        processWatch.recheck();
    }

    /** Stops both threads. */
    @Override
    public void close() {
        closed = true;
        processWatch.close();
        LockSupport.unpark(resetThread);
        DaemonThreads.join(resetThread, JOIN_TIMEOUT_MILLIS);
    }
}
