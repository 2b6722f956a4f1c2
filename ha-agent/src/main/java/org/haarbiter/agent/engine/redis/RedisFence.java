package org.haarbiter.agent.engine.redis;

import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.WritabilityTracker;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ExitHandler;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repeats a command that stops writes until it succeeds. A server that does not comply in time may have the only copy
 * of its data, so it is killed only if its replies cannot be withheld. Thread-safe.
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

    /** The part of the grace period that is left for withholding the replies, which takes longer than a kill. */
    private static final long WITHHOLDING_NANOS = 200_000_000;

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
    private final ConnectionReset connectionReset;
    private final ReconnectingRedisConnection fenceConnection;

    /** The caller keeps the connection open, because a server at {@code maxclients} accepts no new one. */
    RedisFence(
            RedisConnections connections,
            ServerMonitor<RedisProcess> monitor,
            ExitHandler exitHandler,
            ConnectionReset connectionReset,
            ReconnectingRedisConnection fenceConnection) {
        this.connections = connections;
        this.monitor = monitor;
        this.writability = monitor.writability();
        this.exitHandler = exitHandler;
        this.connectionReset = connectionReset;
        this.fenceConnection = fenceConnection;
    }

    /**
     * Returns once the server rejects writes or has exited.
     *
     * @param onDemoted runs after the fence if the command returned true
     * @throws EngineException if the process is unknown or cannot be killed, or if the command fails on a server that
     *     is read-only anyway or whose replies are withheld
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
     * connection loss, which that check would not cover.
     *
     * @param undo follows them if the server does not respond, because it might run them after the lease has expired
     *     and a fence has succeeded
     */
    void lift(
            ReconnectingRedisConnection connection,
            RedisProcess target,
            List<String[]> commands,
            String[] undo,
            long deadline)
            throws RedisException {
        connection.withConnection(target, deadline, new AtMostOnce(commands, undo, deadline));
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
        private final String[] undo;
        private final long deadline;
        private boolean tried;

        AtMostOnce(List<String[]> commands, String[] undo, long deadline) {
            this.commands = commands;
            this.undo = undo;
            this.deadline = deadline;
        }

        @Override
        public List<Object> call(RedisConnection connection) throws RedisException {
            if (tried) {
                throw RedisException.lost("the connection was lost while a command to enable writes was in flight");
            }
            tried = true;
            try {
                return connection.run(deadline, commands);
            } catch (RedisException e) {
                if (e.kind() == RedisException.Kind.NO_RESPONSE) {
                    connection.send(List.<String[]>of(undo));
                }
                throw e;
            }
        }
    }

    private boolean fenceOrKill(Command command, RedisProcess target, GracePeriod gracePeriod) throws EngineException {
        int generation = writability.generation();
        boolean demoted;
        try {
            try {
                demoted = repeat(command, target, () -> Math.max(0, gracePeriod.remainingNanos() - WITHHOLDING_NANOS));
            } catch (RedisException e) {
                if (target.process().pollExit() == null
                        && !writability.isFenced()
                        && gracePeriod.withholdReplies(target.process().listeners())) {
                    connectionReset.resetLocalClients();
                    throw new EngineException(
                            "the server does not obey its fence, so its replies are withheld: " + e.getMessage(), e);
                }
                if (gracePeriod.remainingNanos() == 0) {
                    throw e;
                }
                demoted = repeat(command, target, gracePeriod);
            }
        } catch (RedisException e) {
            if (target.process().pollExit() != null) {
                exitHandler.recheck();
                return false;
            }
            exitHandler.kill(
                    target.process(),
                    new KillRequest.FenceTimeout(
                            "it could not be fenced before another member may become writable: " + e.getMessage(),
                            writability.isFenced()));
            return false;
        }
        writability.markFenced(generation);
        return demoted;
    }

    /** Repeats the command while the process is alive and grace time remains, and then throws the last error. */
    private boolean repeat(Command command, RedisProcess target, GracePeriod gracePeriod) throws RedisException {
        GracePeriod whileAlive = () -> target.process().pollExit() == null ? gracePeriod.remainingNanos() : 0;
        while (true) {
            try {
                // The connection is usually open. If this process has just started, the login time must not count
                // against the server's fence timeout.
                fenceConnection.prepare(target, System.nanoTime() + LOGIN_NANOS);
                return stopWritesWithRetry(command, target, whileAlive);
            } catch (RedisException e) {
                if (e.kind() != RedisException.Kind.NO_RESPONSE) {
                    LockSupport.parkNanos(RETRY_NANOS);
                }
                if (whileAlive.remainingNanos() == 0) {
                    throw e;
                }
            }
        }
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
        Object reply = connection
                .exchange(target, deadline, new String[] {kind, "KILL"})
                .get(0);
        if (!RedisConnection.text(reply).startsWith("NOTBUSY")) {
            RedisConnection.check(reply);
            LOG.warn("killed a client's script: {}", busy.getMessage());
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
