package org.haarbiter.agent.engine.redis;

import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.WritabilityTracker;
import org.haarbiter.agent.process.ExitHandler;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repeats a command that stops writes until it succeeds, and kills a server that does not comply in time. Thread-safe.
 */
final class RedisFence {
    private static final Logger LOG = LoggerFactory.getLogger(RedisFence.class);

    private static final long LOGIN_NANOS = 100_000_000;
    private static final long TIMEOUT_NANOS = 50_000_000;

    /**
     * The response timeout for a read-only server. It may be busy with the agent's or other clients' commands, and is
     * harmless.
     */
    private static final long READ_ONLY_TIMEOUT_NANOS = 1_000_000_000;

    /** The delay before a rejected fence is retried. */
    private static final long RETRY_NANOS = 5_000_000;

    private static final long POLL_NANOS = 500_000;

    /** One idempotent attempt to stop writes, on the fence connection. */
    @FunctionalInterface
    interface Command {
        /**
         * Returns true if the server has lost its role as a primary. Waits past the deadline while grace time remains.
         */
        boolean stopWrites(RedisProcess target, long deadlineNanos, GracePeriod gracePeriod) throws RedisException;
    }

    private final RedisConnections connections;
    private final ServerMonitor<RedisProcess> monitor;
    private final WritabilityTracker writability;
    private final ExitHandler exitHandler;
    private final ReconnectingRedisConnection fenceConnection;

    /** The caller keeps the connection open, because a server at {@code maxclients} accepts no new one. */
    RedisFence(
            RedisConnections connections,
            ServerMonitor<RedisProcess> monitor,
            ExitHandler exitHandler,
            ReconnectingRedisConnection fenceConnection) {
        this.connections = connections;
        this.monitor = monitor;
        this.writability = monitor.writability();
        this.exitHandler = exitHandler;
        this.fenceConnection = fenceConnection;
    }

    /**
     * Returns once the server rejects writes or has exited.
     *
     * @param onDemoted runs after the fence if the command returned true
     * @throws EngineException if the process is unknown or cannot be killed, or if the command fails on a server that
     *     is read-only anyway
     */
    void run(Command command, Consumer<RedisProcess> onDemoted, GracePeriod gracePeriod) throws EngineException {
        RedisProcess target = monitor.requireKnown("fencing");
        boolean raised = false;
        boolean alive = target.process().pollExit() == null;
        try {
            if (alive) {
                raised = target.process().boostPriority();
                if (fenceOrKill(command, target, gracePeriod)) {
                    onDemoted.accept(target);
                }
            }
        } finally {
            if (alive) {
                restorePriority(target, raised);
            }
            // A fence may be the last thing that this process does.
            connections.changeLog().flush();
        }
    }

    /**
     * Sends the commands that enable writes, right after the caller has checked the lease. They are not resent after a
     * connection loss, which that check would not cover. A server that does not respond is killed, because it might run
     * them after the lease expires.
     *
     * @throws EngineException if that kill fails
     */
    void lift(ReconnectingRedisConnection connection, RedisProcess target, List<String[]> commands, long deadline)
            throws RedisException, EngineException {
        AtMostOnce attempt = new AtMostOnce(commands, deadline);
        try {
            connection.withConnection(target, deadline, attempt);
        } catch (RedisException e) {
            if (attempt.tried
                    && e.kind() == RedisException.Kind.NO_RESPONSE
                    && target.process().pollExit() == null) {
                exitHandler.kill(
                        target.process(),
                        new KillRequest.FenceTimeout(
                                "a command to enable writes timed out, and might be executed after the lease expires",
                                false));
            }
            throw e;
        }
    }

    /**
     * Ends a boost of the server's CPU priority above the agents', which normally take precedence. A server must not
     * wait behind them while it may be killed for a timeout, or while clients are waiting.
     */
    void restorePriority(RedisProcess server, boolean raised) {
        if (raised) {
            server.process().restorePriority();
        }
        connections.changeLog().add("raised its CPU priority for the duration of the step, if CAP_SYS_NICE allows it");
    }

    /**
     * Not a lambda: the first promotion would spend milliseconds on linking it, whereas a class is in the CDS archive.
     */
    private static final class AtMostOnce implements ReconnectingRedisConnection.Callback<List<Object>> {
        private final List<String[]> commands;
        private final long deadline;
        private boolean tried;

        AtMostOnce(List<String[]> commands, long deadline) {
            this.commands = commands;
            this.deadline = deadline;
        }

        @Override
        public List<Object> call(RedisConnection connection) throws RedisException {
            if (tried) {
                throw RedisException.lost("the connection was lost while a command to enable writes was in flight");
            }
            tried = true;
            return connection.run(deadline, commands);
        }
    }

    private boolean fenceOrKill(Command command, RedisProcess target, GracePeriod gracePeriod) throws EngineException {
        String reason;
        int generation = writability.generation();
        GracePeriod whileAlive = () -> target.process().pollExit() == null ? gracePeriod.remainingNanos() : 0;
        do {
            try {
                // The connection is usually open. If this process has just started, the login time must not count
                // against the server's fence timeout.
                fenceConnection.prepare(target, System.nanoTime() + LOGIN_NANOS);
                boolean demoted = stopWritesWithRetry(command, target, whileAlive);
                writability.markFenced(generation);
                return demoted;
            } catch (RedisException e) {
                if (target.process().pollExit() != null) {
                    exitHandler.recheck();
                    return false;
                }
                reason = String.valueOf(e.getMessage());
                if (e.kind() != RedisException.Kind.NO_RESPONSE) {
                    LockSupport.parkNanos(RETRY_NANOS);
                }
            }
        } while (gracePeriod.remainingNanos() > 0);
        exitHandler.kill(
                target.process(),
                new KillRequest.FenceTimeout(
                        "it could not be fenced before another member may become writable: " + reason,
                        writability.isFenced()));
        return false;
    }

    /**
     * Stops writes, with a longer timeout for a server that is already read-only. Its response may be queued behind the
     * agent's own client disconnects.
     */
    private boolean stopWritesWithRetry(Command command, RedisProcess target, GracePeriod gracePeriod)
            throws RedisException {
        try {
            return stopWrites(command, target, System.nanoTime() + TIMEOUT_NANOS, gracePeriod);
        } catch (RedisException e) {
            if (e.kind() != RedisException.Kind.NO_RESPONSE || !writability.isFenced()) {
                throw e;
            }
            return stopWrites(command, target, System.nanoTime() + READ_ONLY_TIMEOUT_NANOS, gracePeriod);
        }
    }

    /** Runs the command, and kills any script that blocks it. */
    private boolean stopWrites(Command command, RedisProcess target, long deadline, GracePeriod gracePeriod)
            throws RedisException {
        try {
            return command.stopWrites(target, deadline, gracePeriod);
        } catch (RedisException e) {
            if (!e.hasCode("BUSY")) {
                throw e;
            }
            killScript(fenceConnection, target, e, deadline);
            return command.stopWrites(target, deadline, gracePeriod);
        }
    }

    /**
     * Kills a script that is blocking the server.
     *
     * @throws RedisException if the script cannot be killed because it has written
     */
    static void killScript(
            ReconnectingRedisConnection connection, RedisProcess target, RedisException busy, long deadline)
            throws RedisException {
        String kind = String.valueOf(busy.getMessage()).contains("FUNCTION KILL") ? "FUNCTION" : "SCRIPT";
        LOG.warn("killing a client's script: {}", busy.getMessage());
        Object reply = connection
                .exchange(target, deadline, new String[] {kind, "KILL"})
                .get(0);
        if (!RedisConnection.text(reply).startsWith("NOTBUSY")) {
            RedisConnection.check(reply);
        }
        while (true) {
            Object response = connection
                    .exchange(target, deadline, new String[] {"INFO", "replication"})
                    .get(0);
            if (!RedisConnection.text(response).startsWith("BUSY")) {
                return;
            }
            if (System.nanoTime() - deadline > 0) {
                throw RedisException.noResponse("a script is still running after the command to kill it");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }
}
