package org.haarbiter.client;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLNonTransientConnectionException;
import java.sql.SQLRecoverableException;
import java.sql.SQLTransactionRollbackException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.client.CommitTable.Outcome;
import org.haarbiter.client.SqlEffect.Kind;
import org.jspecify.annotations.Nullable;

/**
 * The application's connection. A pool keeps it through a switch, so it moves to the new primary between two
 * transactions. For one thread at a time; any thread may close or abort it.
 *
 * <p>Invariant: a transaction runs on one server, and a statement is sent again only if nothing of its first attempt
 * can be committed.
 */
final class RoutedConnection extends JdbcProxy {
    /** A call of the server's driver. */
    interface Call {
        @Nullable
        Object on(ServerConnection server) throws SQLException;
    }

    /**
     * Allows for two switches in a row. MySQL also uses the code of its read-only error for {@code secure_file_priv}.
     */
    private static final int MAX_ATTEMPTS = 3;

    private final ClientSettings settings;
    private final MasterWatcher watcher;
    private final GroupRouter router;
    private final SessionState session = new SessionState();
    private final PrimaryConnector connector;
    private final @Nullable CommitTable commits;

    private final AtomicBoolean released = new AtomicBoolean();
    private boolean readOnly;

    /** True from {@link #reserve} until the end of the next statement. */
    private boolean reserved;

    private RoutedConnection(ClientSettings settings) {
        this.settings = settings;
        this.watcher = MasterWatcher.acquire(settings);
        this.router = watcher.router(settings.group);
        this.connector = new PrimaryConnector(settings, router, session::restore);
        this.commits = settings.commitTable == null ? null : new CommitTable(settings.commitTable, settings, router);
    }

    static Connection open(ClientSettings settings) throws SQLException {
        RoutedConnection connection = new RoutedConnection(settings);
        try {
            connection.callIdempotent(connection::prepareSession);
            return connection.as(Connection.class);
        } catch (SQLException | RuntimeException e) {
            connection.close(true);
            throw e;
        }
    }

    private @Nullable Object prepareSession(ServerConnection server) throws SQLException {
        // The URL may turn it off.
        session.setAutoCommit(server.jdbc().getAutoCommit());
        if (commits != null) {
            commits.verify(server);
        }
        return null;
    }

    @Override
    @Nullable
    Object handle(Object proxy, Method method, Object[] arguments) throws SQLException {
        Call call = server -> RecordedCall.invoke(server.jdbc(), method, arguments);
        String name = method.getName();
        switch (name) {
            case "close":
            case "abort":
                close(name.equals("abort"));
                return null;
            case "isClosed":
                return isClosed();
            case "isValid":
                return isValid((Integer) arguments[0]);
            case "getAutoCommit":
                return isClosed() ? callIdempotent(call) : (Object) session.isAutoCommit();
            case "getWarnings":
            case "clearWarnings":
                return callIfConnected(call);
            case "createStatement":
            case "prepareStatement":
            case "prepareCall":
                return createStatement(proxy, method, arguments);
            case "commit":
                return commit(call);
            case "rollback":
                return arguments.length == 0 ? rollback(call) : callIdempotent(call);
            case "setSavepoint":
                return execute(null, SqlEffect.of("SAVEPOINT s"), call);
            case "getClientInfo":
                return callIdempotent(
                        arguments.length == 1 && HaDriver.SERVER_HOST.equals(arguments[0])
                                ? server -> server.address.host
                                : call);
            case "unwrap":
                Object unwrapped = callIdempotent(call);
                session.stopTracking();
                return unwrapped;
            default:
                return name.startsWith("set") ? set(method, arguments, call) : callIdempotent(call);
        }
    }

    private @Nullable Object set(Method method, Object[] arguments, Call call) throws SQLException {
        boolean autoCommit = method.getName().equals("setAutoCommit");
        if (autoCommit && (Boolean) arguments[0] && !session.isAutoCommit() && session.isInTransaction()) {
            // JDBC defines this as a commit.
            commit(server -> {
                server.jdbc().commit();
                return null;
            });
        }
        // A pool configures a connection when it validates, returns or closes it, and must not wait for a primary then.
        ServerConnection existing = isClosed() || !session.isMovable() ? requireExisting() : connector.existing();
        try {
            if (existing != null) {
                call.on(existing);
            }
        } catch (SQLException e) {
            if (existing == null || !existing.closeIfLost(e) || !session.isMovable()) {
                throw e;
            }
        }
        if (autoCommit) {
            session.setAutoCommit((Boolean) arguments[0]);
        } else if (method.getName().equals("setReadOnly")) {
            readOnly = (Boolean) arguments[0];
        } else if (method.getName().equals("setCatalog") || method.getName().equals("setSchema")) {
            session.onDatabaseSet(String.valueOf(arguments[0]));
        }
        RecordedCall setting = new RecordedCall(method, arguments);
        // Only client information has several values.
        boolean keyed = arguments.length == 2 && arguments[0] instanceof String;
        session.remember(keyed ? List.of(method, arguments[0]) : method, server -> setting.applyTo(server.jdbc()));
        return null;
    }

    private Object createStatement(Object proxy, Method method, Object[] arguments) throws SQLException {
        RoutedStatement statement = new RoutedStatement(this, proxy, method, arguments);
        callIdempotent(statement::on);
        int concurrencyIndex = method.getName().equals("createStatement") ? 1 : 2;
        if (arguments.length > concurrencyIndex && arguments[concurrencyIndex].equals(ResultSet.CONCUR_UPDATABLE)) {
            // Its result sets write through the driver.
            session.stopTracking();
        }
        return statement.as(method.getReturnType());
    }

    /**
     * Makes a call that changes no data, on the existing connection if there is one. If that is lost, it uses the next.
     */
    @Nullable
    Object callIdempotent(Call call) throws SQLException {
        long deadline = connector.deadline();
        for (int attempt = 1; ; attempt++) {
            ServerConnection server = connector.existing();
            if (server == null) {
                server = begin(false, deadline);
                endIfIdle();
            }
            try {
                return call.on(server);
            } catch (SQLException e) {
                if (!server.closeIfLost(e) || !session.isMovable() || attempt == MAX_ATTEMPTS) {
                    endIfIdle();
                    throw e;
                }
            }
        }
    }

    /**
     * Executes statements.
     *
     * @param sql their text; null for a batch
     */
    @Nullable
    Object execute(@Nullable String sql, List<SqlEffect> effects, Call call) throws SQLException {
        Kind kind = sql != null && effects.size() == 1 ? effects.get(0).kind : null;
        if (kind == Kind.COMMIT) {
            return commit(call);
        } else if (kind == Kind.ROLLBACK) {
            return rollback(call);
        }
        boolean continues = !effects.isEmpty() && (effects.get(0).readsInsertId || effects.get(0).readsPrevious);
        long deadline = connector.deadline();
        try {
            ServerConnection server = continues && connector.existing() != null ? stay() : begin(false, deadline);
            for (int attempt = 1; ; attempt++) {
                session.requireResults(effects, server);
                boolean mayRepeat = session.isMovable() && !continues && attempt < MAX_ATTEMPTS;
                try {
                    Object result = call.on(server);
                    onSent(sql, effects, true);
                    return result;
                } catch (SQLException e) {
                    boolean lost = server.closeIfLost(e);
                    if (!mayRepeat || !hadNoEffect(kind, effects, e, lost, server)) {
                        onSent(sql, effects, false);
                        if (!lost) {
                            session.onServerError();
                        }
                        throw e;
                    }
                    server = beginAgain(e, deadline);
                } catch (RuntimeException e) {
                    onSent(sql, effects, false);
                    throw e;
                }
            }
        } finally {
            endIfIdle();
        }
    }

    private void onSent(@Nullable String sql, List<SqlEffect> effects, boolean succeeded) {
        session.apply(effects, succeeded);
        if (effects.stream().anyMatch(effect -> effect.kind == Kind.SETTING)) {
            if (sql == null || effects.size() > 1) {
                session.pin();
            } else if (succeeded) {
                session.remember(effects.get(0).changesDatabase ? "USE" : sql, server -> server.execute(sql));
            }
        }
    }

    /** True if statements that failed outside a transaction have left nothing that survives their connection. */
    private boolean hadNoEffect(
            @Nullable Kind only, List<SqlEffect> effects, SQLException error, boolean lost, ServerConnection server) {
        boolean begins = !effects.isEmpty() && effects.get(0).kind == Kind.BEGIN;
        boolean uncommitted = (begins || !session.isAutoCommit())
                && effects.stream()
                        .skip(begins ? 1 : 0)
                        .allMatch(effect -> effect.kind == Kind.READ || effect.kind == Kind.WRITE);
        if (lost) {
            // Not after a timeout, or an administrator's KILL: the statement itself may be the cause.
            return only == Kind.BEGIN || only == Kind.NEUTRAL || (uncommitted && server.isSuperseded());
        }
        return isReadOnlyError(error) && (uncommitted || only == Kind.READ || only == Kind.WRITE || only == Kind.DDL);
    }

    private static boolean isReadOnlyError(SQLException error) {
        return error.getErrorCode() == 1290 || error.getErrorCode() == 1836;
    }

    private ServerConnection beginAgain(SQLException failure, long deadline) throws SQLException {
        connector.discard();
        endIfIdle();
        try {
            return begin(isReadOnlyError(failure), deadline);
        } catch (SQLException e) {
            failure.addSuppressed(e);
            throw failure;
        }
    }

    private @Nullable Object commit(Call call) throws SQLException {
        if (!session.isInTransaction()) {
            return callIfConnected(call);
        }
        boolean marked = false;
        boolean sent = false;
        try {
            ServerConnection server = stay();
            marked = commits != null && session.hasWritten() && !readOnly && commits.mark(server);
            sent = true;
            Object result = call.on(server);
            if (commits != null && marked) {
                commits.onCommitted(server);
            }
            session.endTransaction();
            return result;
        } catch (SQLException e) {
            if (commits == null) {
                ServerConnection server = connector.existing();
                if (server == null || server.closeIfLost(e)) {
                    // A rollback must not claim that it has undone this transaction.
                    session.pin();
                }
                throw e;
            }
            boolean atomic = session.isAtomic();
            connector.discard();
            session.endTransaction();
            endIfIdle();
            if (!sent && atomic && CommitTable.isUnusable(e)) {
                // Repeating the transaction would fail again.
                throw commits.describe(e);
            }
            requireCommitted(!sent ? Outcome.NOT_COMMITTED : marked ? commits.resolve(e) : Outcome.UNKNOWN, atomic, e);
            return null;
        } finally {
            endIfIdle();
        }
    }

    private void requireCommitted(Outcome outcome, boolean atomic, SQLException cause) throws SQLException {
        if (outcome == Outcome.NOT_COMMITTED && atomic) {
            throw new SQLTransactionRollbackException(
                    "The transaction did not commit, and may be repeated.", "40001", cause);
        } else if (outcome != Outcome.COMMITTED) {
            session.pin();
            throw new SQLNonTransientConnectionException(
                    "Group " + settings.group + " cannot prove whether the transaction has committed.", "08007", cause);
        }
    }

    private @Nullable Object rollback(Call call) throws SQLException {
        if (!session.isInTransaction()) {
            return callIfConnected(call);
        }
        ServerConnection server = null;
        try {
            server = stay();
            Object result = call.on(server);
            session.endTransaction();
            return result;
        } catch (SQLException e) {
            if (isClosed() || (server != null && !server.closeIfLost(e))) {
                throw e;
            } else if (session.isPinned() || !session.isAtomic()) {
                session.pin();
                throw e;
            }
            // The server rolls back the transaction of a lost connection.
            session.endTransaction();
            return null;
        } finally {
            endIfIdle();
        }
    }

    /**
     * For a call that would do nothing on a new connection, such as a commit outside a transaction, and so waits for no
     * primary.
     */
    private @Nullable Object callIfConnected(Call call) throws SQLException {
        return connector.existing() == null && !isClosed() ? null : callIdempotent(call);
    }

    /** The connection for the next statement. Unless the session must stay, this waits for a switch to end. */
    private ServerConnection begin(boolean writable, long deadline) throws SQLException {
        return !session.isMovable() || (reserved && connector.existing() != null)
                ? stay()
                : connector.begin(writable, deadline);
    }

    /** Begins the next statement now, because it cannot move once it has this parameter. */
    void reserve() throws SQLException {
        begin(false, connector.deadline());
        reserved = true;
    }

    private ServerConnection stay() throws SQLException {
        ServerConnection server = requireExisting();
        router.begin(connector);
        return server;
    }

    private ServerConnection requireExisting() throws SQLException {
        ServerConnection server = connector.existing();
        if (server == null) {
            throw closedError(
                    connector.isClosed()
                            ? "The connection is closed."
                            : "The connection to the primary of group " + settings.group + " is lost, and with it the "
                                    + (session.isInTransaction() ? "open transaction." : "session's state."));
        }
        return server;
    }

    void endIfIdle() {
        if (!session.isInTransaction() || connector.existing() == null) {
            reserved = false;
            router.end(connector);
        }
    }

    private boolean isValid(int seconds) throws SQLException {
        if (seconds < 0) {
            throw ClientSettings.invalid("The timeout must be at least 0, got " + seconds + ".");
        }
        long deadline = connector.deadline();
        long ownDeadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        ServerConnection server = connector.existing();
        if (server != null && server.jdbc().isValid(seconds)) {
            return true;
        }
        if (server != null && !server.isSuperseded()) {
            connector.discard();
            return false;
        }
        try {
            begin(false, seconds > 0 && ownDeadline - deadline < 0 ? ownDeadline : deadline);
            return true;
        } catch (SQLException e) {
            System.getLogger(RoutedConnection.class.getName()).log(System.Logger.Level.DEBUG, "Not valid", e);
            return false;
        } finally {
            endIfIdle();
        }
    }

    SessionState session() {
        return session;
    }

    boolean isClosed() {
        return connector.isClosed() || (session.isPinned() && connector.existing() == null);
    }

    private void close(boolean abort) {
        connector.close(abort);
        endIfIdle();
        if (released.compareAndSet(false, true)) {
            watcher.release();
        }
    }

    /** An error after which a pool evicts the connection. */
    static SQLException closedError(String message) {
        return new SQLRecoverableException(message, "08003");
    }

    @Override
    public String toString() {
        ServerConnection server = connector.existing();
        return "ha-client connection to group " + settings.group + (server == null ? "" : " at " + server.address);
    }
}
