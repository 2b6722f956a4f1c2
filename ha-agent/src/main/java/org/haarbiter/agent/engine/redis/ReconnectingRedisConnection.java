package org.haarbiter.agent.engine.redis;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A dedicated connection that stays open, since a server at its connection limit rejects new ones. Reconnects after a
 * connection loss or a server restart. Thread-safe: callers use it one at a time, each within its own deadline.
 */
final class ReconnectingRedisConnection implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReconnectingRedisConnection.class);
    private static final List<String[]> INFO_SERVER = List.<String[]>of(new String[] {"INFO", "server"});

    /** For how long a login is resumed. A new connection then avoids TCP's growing delays between retransmissions. */
    private static final Duration LOGIN_LIFETIME = Duration.ofSeconds(5);

    /**
     * A login that later calls resume after a timeout. A fence waits in short intervals, so it would otherwise never
     * log in to a slow server, and would kill it.
     */
    private record Login(RedisConnection connection, String instance, Deadline expiry) {}

    private final RedisConnections connections;
    private final ReentrantLock lock = new ReentrantLock();
    private @Nullable RedisConnection connection;
    private @Nullable Login login;
    private volatile String instance = "";

    /** A task that uses the connection. */
    @FunctionalInterface
    interface Callback<T> {
        T call(RedisConnection connection) throws RedisException;
    }

    ReconnectingRedisConnection(RedisConnections connections) {
        this.connections = connections;
    }

    /** Runs commands; the first error is thrown. */
    List<Object> run(RedisProcess server, long deadlineNanos, String[]... commands) throws RedisException {
        return run(server, deadlineNanos, List.of(commands));
    }

    /** Runs commands; the first error is thrown. */
    List<Object> run(RedisProcess server, long deadlineNanos, List<String[]> commands) throws RedisException {
        return withConnection(server, deadlineNanos, active -> active.run(deadlineNanos, commands));
    }

    /** Runs commands; errors are returned among the replies. */
    List<Object> exchange(RedisProcess server, long deadlineNanos, String[]... commands) throws RedisException {
        return withConnection(server, deadlineNanos, active -> active.exchange(deadlineNanos, List.of(commands)));
    }

    /**
     * Runs the callback on the connection. Retries once if the connection was lost while the process is alive, for
     * example by a CLIENT KILL. The agent's own kills cannot spare a connection that is still logging in.
     */
    <T> T withConnection(RedisProcess server, long deadlineNanos, Callback<T> callback) throws RedisException {
        try {
            if (!lock.tryLock(Math.max(0, deadlineNanos - System.nanoTime()), TimeUnit.NANOSECONDS)) {
                throw RedisException.noResponse("no response to an earlier command from the agent");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw RedisException.noResponse("the agent is being stopped");
        }
        try {
            try {
                return attempt(server, deadlineNanos, callback);
            } catch (RedisException e) {
                if (e.kind() != RedisException.Kind.CONNECTION_LOST
                        || server.process().pollExit() != null) {
                    throw e;
                }
                return attempt(server, deadlineNanos, callback);
            }
        } finally {
            lock.unlock();
        }
    }

    private <T> T attempt(RedisProcess server, long deadlineNanos, Callback<T> callback) throws RedisException {
        RedisConnection active = ensureOpen(server, deadlineNanos);
        try {
            return callback.call(active);
        } catch (RedisException e) {
            if (e.kind() == RedisException.Kind.CONNECTION_LOST) {
                disconnect();
            }
            throw e;
        }
    }

    /** Opens the connection if it was never opened for this server process. Sends nothing on an open connection. */
    void prepare(RedisProcess server, long deadlineNanos) throws RedisException {
        if (!instance.equals(server.instance())) {
            withConnection(server, deadlineNanos, RedisConnection::id);
        }
    }

    /**
     * Opens the connection if necessary, and checks that the server responds. Does nothing while the connection is in
     * use.
     */
    void keepAlive(RedisProcess server, long deadlineNanos) throws RedisException {
        if (lock.tryLock()) {
            try {
                withConnection(
                        server,
                        deadlineNanos,
                        active -> active.exchange(deadlineNanos, List.<String[]>of(new String[] {"PING"})));
            } finally {
                lock.unlock();
            }
        }
    }

    private RedisConnection ensureOpen(RedisProcess server, long deadlineNanos) throws RedisException {
        RedisConnection current = connection;
        if (current != null && instance.equals(server.instance())) {
            return current;
        }
        Login attempt = login;
        if (attempt != null
                && attempt.instance().equals(server.instance())
                && !attempt.expiry().hasPassed()) {
            try {
                return finishLogin(server, attempt.connection(), deadlineNanos);
            } catch (RedisException e) {
                if (e.kind() == RedisException.Kind.NO_RESPONSE) {
                    throw e;
                }
                // The cause, such as maxclients, may be gone by now.
                LOG.debug("a resumed login has failed", e);
            }
        }
        disconnect();
        RedisConnection fresh = connections.beginConnect(deadlineNanos);
        login = new Login(fresh, server.instance(), Deadline.after(LOGIN_LIFETIME));
        return finishLogin(server, fresh, deadlineNanos);
    }

    private RedisConnection finishLogin(RedisProcess server, RedisConnection fresh, long deadlineNanos)
            throws RedisException {
        try {
            if (!fresh.isReady()) {
                fresh.login(deadlineNanos);
            }
            if (!fresh.hasOutstanding()) {
                fresh.send(INFO_SERVER);
            }
            // A server that is busy with a script does not report its run ID, but the command must proceed anyway.
            Object reply = fresh.await(deadlineNanos).get(0);
            if (reply instanceof byte[] info
                    && !server.runId().isEmpty()
                    && !ServerInfo.parse(RedisConnection.text(info))
                            .instance()
                            .id()
                            .equals(server.runId())) {
                throw RedisException.lost("a different server process now listens at the address");
            }
        } catch (RedisException e) {
            if (e.kind() != RedisException.Kind.NO_RESPONSE) {
                disconnect();
            }
            throw e;
        }
        login = null;
        connection = fresh;
        instance = server.instance();
        return fresh;
    }

    private void disconnect() {
        if (login != null) {
            login.connection().close();
            login = null;
        }
        RedisConnection current = connection;
        connection = null;
        instance = "";
        if (current != null) {
            current.close();
        }
    }

    @Override
    public void close() {
        lock.lock();
        try {
            disconnect();
        } finally {
            lock.unlock();
        }
    }
}
