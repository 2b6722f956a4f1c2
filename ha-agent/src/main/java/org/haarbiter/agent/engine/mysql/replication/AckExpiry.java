package org.haarbiter.agent.engine.mysql.replication;

import java.time.Duration;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@link org.haarbiter.agent.engine.Engine#setAckExpiry} inside the server.
 *
 * <p>One session holds a user-level lock, and has a short {@code wait_timeout}. A second one has begun the statement
 * that turns the replica's acks off, and waits in it for that lock. The server ends the first session when the agent
 * exits or stops renewing it, and then completes the statement.
 *
 * <p>The server checks once a second whether a waiting client has left, and then abandons the statement. That wins if
 * it falls between the agent's exit and the end of the first session, which are about a millisecond apart.
 */
public final class AckExpiry implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AckExpiry.class);

    private static final int RENEWALS_PER_TIMEOUT = 4;
    private static final long YEAR_SECONDS = Duration.ofDays(365).toSeconds();

    private final ReconnectingMysqlConnection holder;
    private final ReconnectingMysqlConnection waiter;
    private final Supplier<String> acksVariable;

    private volatile Duration timeout = Duration.ZERO;

    // Guarded by this.
    /** The server process and the session that have the lock; empty and 0 while the expiry is not set up. */
    private String instance = "";

    private long holderId;
    private Deadline nextRenewal = Deadline.now();

    /** True while a cancellation is unfinished. The lock may be gone, so it cannot be renewed. */
    private boolean cancelling;

    private boolean warned;
    private boolean closed;

    /**
     * Creates an expiry that is off.
     *
     * @param acksVariable the name of the replica's semi-sync setting
     */
    public AckExpiry(MysqlSettings settings, Supplier<String> acksVariable) {
        this.holder = new ReconnectingMysqlConnection(settings);
        this.waiter = new ReconnectingMysqlConnection(settings);
        this.acksVariable = acksVariable;
    }

    /** Takes effect at the next {@link #update}; zero turns the expiry off. Thread-safe; does not block. */
    public void setTimeout(Duration timeout) {
        this.timeout = timeout;
    }

    /**
     * Sets the expiry up, renews it or cancels it. Call at each probe. A failure is logged, and retried later.
     *
     * @param acksEnabled true if the server's next replication connection would send acks
     */
    public synchronized void update(ServerProcess server, boolean acksEnabled, Deadline deadline) {
        Duration current = timeout;
        if (closed) {
            return;
        }
        if (!instance.equals(server.instance())) {
            disconnect();
        }
        try {
            if (cancelling || current.isZero() || !acksEnabled) {
                cancel(server, deadline);
            } else if (nextRenewal.hasPassed()) {
                renew(server, current, deadline);
            }
            warned = false;
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT && !warned) {
                LOG.warn("this replica's acks may outlast its agent: {}", e.getMessage());
                warned = true;
            }
        }
    }

    private void renew(ServerProcess server, Duration current, Deadline deadline) throws MysqlException {
        instance = server.instance();
        nextRenewal = Deadline.after(current.dividedBy(RENEWALS_PER_TIMEOUT));
        holder.run(server, "DO 0", deadline);
        if (holder.connectionId() != holderId) {
            // A new session, so the statement of an earlier one has ended.
            waiter.close();
            long id = holder.connectionId();
            holder.run(
                    server,
                    "SET SESSION wait_timeout=" + (current.toMillis() + 999) / 1_000 + "; DO GET_LOCK(" + lock(id)
                            + ", 0)",
                    deadline);
            holderId = id;
        }
        waiter.withSession(server, deadline, session -> {
            if (!isWaiting(session)) {
                session.send(expirySql());
            }
            return session;
        });
    }

    /**
     * The value 2 is invalid, so a statement that was cancelled or killed fails and changes nothing. MariaDB continues
     * a statement after KILL QUERY has ended its wait.
     */
    private String expirySql() {
        return "SET SESSION long_query_time=" + YEAR_SECONDS + " /*M! , SESSION max_statement_time=0 */;"
                + " SET @expired=GET_LOCK(" + lock(holderId) + ", " + YEAR_SECONDS + "), GLOBAL " + acksVariable.get()
                + "=IF(IS_USED_LOCK(" + lock(holderId) + ")=CONNECTION_ID() AND IS_FREE_LOCK(" + cancelLock(holderId)
                + "), 0, 2)";
    }

    /** False if the statement has ended, for example because an operator has killed it. */
    private static boolean isWaiting(MysqlConnection session) throws MysqlException {
        try {
            session.drainPending(Deadline.now());
            return false;
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.TIMEOUT) {
                return true;
            }
            throw e;
        }
    }

    private void cancel(ServerProcess server, Deadline deadline) throws MysqlException {
        if (waiter.isPending()) {
            cancelling = true;
            try {
                holder.run(
                        server,
                        "DO GET_LOCK(" + cancelLock(holderId) + ", 0), RELEASE_LOCK(" + lock(holderId) + ")",
                        deadline);
                waiter.drainPending(server, deadline);
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.CONNECTION_LOST) {
                    throw e;
                }
                LOG.debug("the acks have already expired", e);
            }
        }
        disconnect();
    }

    private static String lock(long sessionId) {
        return "'ha-agent-" + sessionId + "-runs'";
    }

    private static String cancelLock(long sessionId) {
        return "'ha-agent-" + sessionId + "-cancels'";
    }

    private void disconnect() {
        holder.close();
        waiter.close();
        instance = "";
        holderId = 0;
        cancelling = false;
        nextRenewal = Deadline.now();
    }

    /** Lets the acks expire, if the expiry is set up. */
    @Override
    public synchronized void close() {
        closed = true;
        disconnect();
    }
}
