package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.haarbiter.agent.process.ServerProcess;
import org.jspecify.annotations.Nullable;

/**
 * A session that is kept open for one purpose, and opened anew when it was lost or the server was restarted. Any thread may use it,
 * one at a time, each within its own deadline.
 */
final class Line implements AutoCloseable {
    /**
     * The statement that sets up each session. The agent must never wait for a lock as long as the server's default, a year. And a
     * session that is kept for an emergency must not be closed for being idle.
     */
    static final String SET_UP = "SET SESSION lock_wait_timeout=1, SESSION wait_timeout=31536000";

    private final MysqlSettings settings;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile @Nullable Session session;
    private volatile String instance = "";
    private volatile long connectionId;

    /** A task that uses the session. */
    @FunctionalInterface
    interface Work<T> {
        T with(Session session) throws SqlProblem;
    }

    Line(MysqlSettings settings) {
        this.settings = settings;
    }

    /** Runs the statements, as soon as what was outstanding before them has ended. */
    List<Rows> run(ServerProcess server, String sql, long deadlineNanos) throws SqlProblem {
        return with(server, deadlineNanos, s -> s.run(sql, deadlineNanos));
    }

    /** Runs the query, or resumes the wait for its response. */
    List<Rows> run(ServerProcess server, ResumableQuery query, long deadlineNanos) throws SqlProblem {
        return with(server, deadlineNanos, s -> s.run(query, deadlineNanos));
    }

    <T> T with(ServerProcess server, long deadlineNanos, Work<T> work) throws SqlProblem {
        try {
            if (!lock.tryLock(Math.max(0, deadlineNanos - System.nanoTime()), TimeUnit.NANOSECONDS)) {
                throw SqlProblem.noAnswer("the server still owes the answer to an earlier order");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw SqlProblem.noAnswer("the agent is being stopped");
        }
        try {
            Session open = session(server, deadlineNanos);
            try {
                return work.with(open);
            } catch (SqlProblem e) {
                if (e.kind() == SqlProblem.Kind.LOST) {
                    drop();
                }
                throw e;
            }
        } finally {
            lock.unlock();
        }
    }

    /** Opens the session if it was never opened for this server process. Sends nothing on an open session. */
    void open(ServerProcess server, long deadlineNanos) throws SqlProblem {
        if (!instance.equals(server.instance())) {
            with(server, deadlineNanos, s -> instance);
        }
    }

    /** Opens the session if it isn't open, and checks that it answers. Does nothing while the session is in use. */
    void keep(ServerProcess server, long deadlineNanos) throws SqlProblem {
        if (lock.tryLock()) {
            try {
                with(server, deadlineNanos, s -> s.run("DO 0", deadlineNanos));
            } finally {
                lock.unlock();
            }
        }
    }

    /** True if a thread is using the session. */
    boolean taken() {
        return lock.isLocked();
    }

    /** The server still owes the answer to what was sent last. */
    boolean outstanding() {
        Session present = session;
        return present != null && present.outstanding();
    }

    /** Waits until nothing is outstanding. */
    void settle(ServerProcess server, long deadlineNanos) throws SqlProblem {
        with(server, deadlineNanos, s -> {
            s.settle(deadlineNanos);
            return instance;
        });
    }

    /** The number of the newest session on the server; 0 before the first. */
    long connectionId() {
        return connectionId;
    }

    private Session session(ServerProcess server, long deadlineNanos) throws SqlProblem {
        Session present = session;
        if (present != null && instance.equals(server.instance())) {
            return present;
        }
        drop();
        if (server.indirect() && (server.look() != null || server.closedInheritedListener())) {
            throw SqlProblem.lost("process " + server.pid() + " no longer listens at " + settings.socket());
        }
        Session fresh;
        try {
            fresh = Session.connect(
                    settings.socket(), settings.agent().user(), settings.agent().password());
        } catch (IOException e) {
            throw SqlProblem.lost(String.valueOf(e.getMessage()));
        }
        try {
            if (!server.indirect() && fresh.peerPid() != server.pid()) {
                throw SqlProblem.lost("another process serves " + settings.socket() + " now");
            }
            fresh.login(deadlineNanos);
            fresh.run(SET_UP, deadlineNanos);
            // The socket outlives the process, so only a process that still runs can have been the one that answered.
            if (server.indirect() && server.look() != null) {
                throw SqlProblem.lost("another process serves " + settings.socket() + " now");
            }
        } catch (SqlProblem | IOException e) {
            fresh.close();
            throw e instanceof SqlProblem problem ? problem : SqlProblem.lost(String.valueOf(e.getMessage()));
        }
        session = fresh;
        instance = server.instance();
        connectionId = fresh.connectionId();
        return fresh;
    }

    private void drop() {
        Session present = session;
        session = null;
        if (present != null) {
            present.close();
        }
    }

    @Override
    public void close() {
        lock.lock();
        try {
            drop();
        } finally {
            lock.unlock();
        }
    }
}
