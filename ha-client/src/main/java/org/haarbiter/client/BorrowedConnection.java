package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLRecoverableException;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * A connection of {@link HaDataSource}, which a switchover waits for until it is closed. It is as thread-safe as the
 * pool's.
 *
 * <p>Invariant: it has one socket. Once that is closed, nothing is sent, and the pool does not keep the connection.
 */
final class BorrowedConnection extends JdbcProxy {
    private static final System.Logger LOG = System.getLogger(BorrowedConnection.class.getName());

    /** The errors of a server that is shutting down, is offline, or has killed the session. */
    private static final Set<Integer> DISCONNECTED = Set.of(1053, 1927, 3032, 3169);

    /** The errors of a read-only server. The first is also that of other options, such as secure_file_priv. */
    private static final Set<Integer> READ_ONLY = Set.of(1290, 1836);

    /** What frameworks call after a commit to restore a connection. An error would hide the commit's outcome. */
    private static final Set<String> CLEANUP =
            Set.of("setAutoCommit", "setReadOnly", "setTransactionIsolation", "getWarnings", "clearWarnings");

    final Connection proxy = as(Connection.class);
    final RoutedSocket socket;
    final DriverSession session;

    private final Connection pooled;
    private final AtomicBoolean closed = new AtomicBoolean();

    /** Null without {@code haCommitTable}. */
    private @Nullable TransactionTracker tracker;

    private BorrowedConnection(Connection pooled, DriverSession session, RoutedSocket socket) {
        super(pooled);
        this.pooled = pooled;
        this.session = session;
        this.socket = socket;
    }

    /** Returns null, and gives the connection back, if it is lost or a switch has begun. */
    static @Nullable Connection open(Connection pooled, DriverSession session, RoutedSocket socket)
            throws SQLException {
        BorrowedConnection borrowed = new BorrowedConnection(pooled, session, socket);
        boolean usable = false;
        try {
            if (socket.router.tryBorrow(borrowed)) {
                if (socket.settings.commitTable != null && !socket.isForReads()) {
                    borrowed.tracker = new TransactionTracker(borrowed, CommitTable.of(socket, session));
                }
                usable = true;
            }
        } catch (SQLException e) {
            if (!socket.isClosed()) {
                throw e;
            }
            LOG.log(Level.DEBUG, "The connection was lost before it was handed out", e);
        } finally {
            if (!usable) {
                borrowed.close();
            }
        }
        return usable ? borrowed.proxy : null;
    }

    @Override
    @Nullable
    Object handle(Object self, Method method, Object[] arguments, Call call) throws SQLException {
        String name = method.getName();
        if (tracker != null && tracker.hasResolvedCommit() && !closed.get() && CLEANUP.contains(name)) {
            if (name.equals("setAutoCommit")) {
                tracker.onAutoCommitRestored((Boolean) arguments[0]);
            }
            return null;
        }
        switch (name) {
            case "close":
                close();
                return null;
            case "abort":
                if (!closed.get()) {
                    call.run();
                    socket.abandon();
                    close();
                }
                return null;
            case "isClosed":
                return closed.get() || pooled.isClosed();
            case "isValid":
                return !closed.get() && !socket.isClosed() ? call.run() : (Object) false;
            case "setClientInfo":
                // It may throw only its own kind of exception.
                return call.run();
            case "getClientInfo":
                return arguments.length == 1 && HaDataSource.SERVER_HOST.equals(arguments[0])
                        ? socket.server.host
                        : send(call);
            case "commit":
                return tracker == null ? send(call) : tracker.commit(call);
            case "rollback":
                return tracker == null || arguments.length > 0 ? send(call) : tracker.rollback(call);
            case "setAutoCommit":
                return tracker == null ? send(call) : tracker.setAutoCommit((Boolean) arguments[0], call);
            default:
                return BorrowedObject.wrap(this, null, method, send(call));
        }
    }

    @Override
    void onUnwrapped() {
        if (tracker != null) {
            tracker.onUnwrapped();
        }
    }

    @Nullable
    TransactionTracker tracker() {
        return tracker;
    }

    boolean isClosed() {
        return closed.get();
    }

    /** Throws unless a statement can be sent. */
    void requireOpen() throws SQLException {
        if (closed.get()) {
            throw new SQLRecoverableException("The connection is closed.", "08003");
        } else if (socket.isClosed()) {
            throw lost("08003", null);
        }
    }

    /** Makes a call that needs the session. */
    @Nullable
    Object send(Call call) throws SQLException {
        requireOpen();
        return translating(call);
    }

    /** Makes a call, and turns the errors that a switch causes into connection errors. */
    @Nullable
    Object translating(Call call) throws SQLException {
        boolean wasLost = socket.isClosed();
        try {
            return call.run();
        } catch (SQLException e) {
            if (closed.get()) {
                throw e;
            }
            if (DISCONNECTED.contains(e.getErrorCode())
                    || (READ_ONLY.contains(e.getErrorCode()) && !socket.isForReads() && isReadOnly(e))) {
                socket.abandon();
                socket.router.onFenced();
            }
            // The pools and drivers report a closed statement without such an SQLSTATE.
            throw (wasLost || socket.isAbandoned()) && !hasConnectionState(e) ? lost("08S01", e) : e;
        }
    }

    /** Asks the server, because it may have been fenced before the masters announce a switch. */
    private boolean isReadOnly(SQLException error) {
        try {
            return socket.isClosed() || !SessionQueries.isWritable(session.connection);
        } catch (SQLException e) {
            error.addSuppressed(e);
            return socket.isClosed();
        }
    }

    private SQLException lost(String sqlState, @Nullable SQLException cause) {
        return new SQLRecoverableException(
                "The connection to " + socket.server + " is lost, or that server is no longer "
                        + (socket.isForReads() ? "a reader" : "the primary") + " of group " + socket.settings.group
                        + ". Close it, and borrow another.",
                sqlState,
                cause);
    }

    static boolean isConnectionError(SQLException error) {
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause instanceof SQLException
                    && (hasConnectionState((SQLException) cause)
                            || DISCONNECTED.contains(((SQLException) cause).getErrorCode()))) {
                return true;
            }
        }
        return false;
    }

    private static boolean hasConnectionState(SQLException error) {
        return error.getSQLState() != null && error.getSQLState().startsWith("08");
    }

    private void close() throws SQLException {
        if (closed.getAndSet(true)) {
            return;
        }
        try {
            if (socket.isClosed()) {
                PoolAdapter.discard(pooled, session.connection);
            } else {
                pooled.close();
            }
        } catch (SQLException e) {
            if (!socket.isClosed() && !isConnectionError(e)) {
                throw e;
            }
            // The pool could not restore the settings. After a commit, an error would make the application repeat it.
            LOG.log(Level.DEBUG, "The connection was lost while it was returned", e);
        } finally {
            // Only now, because the pool may commit or roll back.
            socket.router.endBorrow(this);
        }
    }
}
