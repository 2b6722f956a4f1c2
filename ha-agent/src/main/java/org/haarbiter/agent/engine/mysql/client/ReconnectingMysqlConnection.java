package org.haarbiter.agent.engine.mysql.client;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A dedicated long-lived session that reconnects after a lost connection or a server restart. Thread-safe: callers are
 * serialized, each within its own deadline.
 */
public final class ReconnectingMysqlConnection implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReconnectingMysqlConnection.class);

    /**
     * Initializes each session. The agent must not wait for a lock for the server's default of a year, and a session
     * that is reserved for fencing must not be closed for being idle.
     */
    static final String INIT_SQL = "SET SESSION lock_wait_timeout=1, SESSION wait_timeout=31536000";

    private static final ResumableQuery INIT_QUERY = new ResumableQuery(INIT_SQL);

    /** For how long a login is resumed. Below the default {@code connect_timeout}, at which the server ends it. */
    private static final Duration LOGIN_LIFETIME = Duration.ofSeconds(5);

    /**
     * A login that later calls resume after a timeout. A fence waits in short intervals, so it would otherwise never
     * log in to a slow server, and would kill it.
     */
    private record Login(MysqlConnection session, String instance, Deadline expiry) {}

    private final MysqlSettings settings;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile @Nullable MysqlConnection session;
    private volatile String instance = "";
    private volatile long connectionId;
    private final Runnable closer = this::disconnectIfIdle;

    /** The process with which {@link #closer} is registered. */
    private @Nullable ServerProcess registeredWith;

    /** The unfinished login; null if there is none. Guarded by {@link #lock}. */
    private @Nullable Login login;

    /** A task that uses the session. */
    @FunctionalInterface
    public interface SessionTask<T> {
        T apply(MysqlConnection session) throws MysqlException;
    }

    public ReconnectingMysqlConnection(MysqlSettings settings) {
        this.settings = settings;
    }

    /** Opens the connection of a session. */
    @FunctionalInterface
    interface Connector {
        MysqlConnection connect() throws IOException;
    }

    /** A logged-in session that is not reopened. The caller closes it. */
    static MysqlConnection openOnce(Connector connector, Deadline deadline) throws MysqlException {
        MysqlConnection opened;
        try {
            opened = connector.connect();
        } catch (IOException e) {
            throw MysqlException.connectionLost(ErrorText.of(e));
        }
        try {
            opened.login(deadline);
            opened.run(INIT_SQL, deadline);
            return opened;
        } catch (MysqlException e) {
            opened.close();
            throw e;
        }
    }

    /** Runs the statements once any pending response has arrived. */
    public List<QueryResult> run(ServerProcess server, String sql, Deadline deadline) throws MysqlException {
        return withSession(server, deadline, s -> s.run(sql, deadline));
    }

    /** The same for a typed query. */
    public <T> T run(ServerProcess server, Query<T> query, Deadline deadline) throws MysqlException {
        return query.parse(run(server, query.sql(), deadline));
    }

    /** Runs the query, or resumes the wait for its response. */
    public List<QueryResult> run(ServerProcess server, ResumableQuery query, Deadline deadline) throws MysqlException {
        return withSession(server, deadline, s -> s.run(query, deadline));
    }

    public <T> T withSession(ServerProcess server, Deadline deadline, SessionTask<T> task) throws MysqlException {
        try {
            if (!lock.tryLock(Math.max(0, deadline.remaining().toNanos()), TimeUnit.NANOSECONDS)) {
                throw MysqlException.timeout("the server has not responded to an earlier command");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw MysqlException.timeout("the agent is being stopped");
        }
        try {
            MysqlConnection current = ensureSession(server, deadline);
            try {
                return task.apply(current);
            } catch (MysqlException e) {
                if (e.kind() == MysqlException.Kind.CONNECTION_LOST) {
                    disconnect();
                }
                throw e;
            }
        } finally {
            lock.unlock();
        }
    }

    /** Opens the session if it was never opened for this server process. Sends nothing on an open session. */
    public void open(ServerProcess server, Deadline deadline) throws MysqlException {
        if (!instance.equals(server.instance())) {
            withSession(server, deadline, s -> instance);
        }
    }

    /** Opens the session if necessary, and pings the server. Does nothing while the session is in use. */
    public void keepAlive(ServerProcess server, Deadline deadline) throws MysqlException {
        if (lock.tryLock()) {
            try {
                // Resumable like a seal, which then finds this code linked.
                run(server, new ResumableQuery("DO 0"), deadline);
            } finally {
                lock.unlock();
            }
        }
    }

    /** True if a thread is using the open session. False during a login, which a new connection would only repeat. */
    boolean isInUse() {
        return lock.isLocked() && session != null;
    }

    /** True if the response to the last request is pending. */
    public boolean isPending() {
        MysqlConnection current = session;
        return current != null && current.isPending();
    }

    /** Waits until no response is pending. */
    public void drainPending(ServerProcess server, Deadline deadline) throws MysqlException {
        withSession(server, deadline, s -> {
            s.drainPending(deadline);
            return instance;
        });
    }

    /** The server's ID of the newest session; 0 before the first. */
    public long connectionId() {
        return connectionId;
    }

    private MysqlConnection ensureSession(ServerProcess server, Deadline deadline) throws MysqlException {
        MysqlConnection current = session;
        if (current != null && instance.equals(server.instance())) {
            return current;
        }
        Login attempt = login;
        if (attempt != null
                && attempt.instance().equals(server.instance())
                && !attempt.expiry().hasPassed()) {
            try {
                return finishLogin(server, attempt.session(), deadline);
            } catch (MysqlException e) {
                if (e.kind() == MysqlException.Kind.TIMEOUT) {
                    throw e;
                }
                // The cause, such as a connection limit, may be gone by now.
                LOG.debug("a resumed login has failed", e);
            }
        }
        return finishLogin(server, beginLogin(server), deadline);
    }

    private MysqlConnection finishLogin(ServerProcess server, MysqlConnection newSession, Deadline deadline)
            throws MysqlException {
        try {
            if (!server.isIndirect() && newSession.peerPid() != server.pid()) {
                throw MysqlException.connectionLost("another process serves " + settings.socket() + " now");
            }
            newSession.login(deadline);
            newSession.run(INIT_QUERY, deadline);
            // The socket outlives the process, so the response is known to be from this process only if it is still
            // running.
            if (server.isIndirect() && server.pollExit() != null) {
                throw MysqlException.connectionLost("another process serves " + settings.socket() + " now");
            }
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT) {
                disconnect();
            }
            throw e;
        } catch (IOException e) {
            disconnect();
            throw MysqlException.connectionLost(ErrorText.of(e));
        }
        login = null;
        session = newSession;
        instance = server.instance();
        connectionId = newSession.connectionId();
        return newSession;
    }

    private MysqlConnection beginLogin(ServerProcess server) throws MysqlException {
        disconnect();
        if (server.isIndirect() && (server.pollExit() != null || server.hasClosedInheritedListener())) {
            throw MysqlException.connectionLost(
                    "process " + server.pid() + " no longer listens on " + settings.socket());
        }
        MysqlConnection newSession;
        try {
            newSession = MysqlConnection.connect(
                    settings.socket(), settings.agent().user(), settings.agent().password());
        } catch (IOException e) {
            throw MysqlException.connectionLost(ErrorText.of(e));
        }
        login = new Login(newSession, server.instance(), Deadline.after(LOGIN_LIFETIME));
        server.addSession(closer);
        registeredWith = server;
        return newSession;
    }

    private void disconnectIfIdle() {
        if (!lock.isHeldByCurrentThread() && lock.tryLock()) {
            try {
                disconnect();
            } finally {
                lock.unlock();
            }
        }
    }

    private void disconnect() {
        if (registeredWith != null) {
            registeredWith.removeSession(closer);
            registeredWith = null;
        }
        if (login != null) {
            login.session().close();
            login = null;
        }
        MysqlConnection current = session;
        session = null;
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
