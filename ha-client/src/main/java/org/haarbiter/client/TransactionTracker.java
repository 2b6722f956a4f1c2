package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.sql.CallableStatement;
import java.sql.SQLException;
import java.sql.SQLNonTransientConnectionException;
import java.sql.SQLTransactionRollbackException;
import java.sql.Statement;
import java.util.Arrays;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import org.haarbiter.client.CommitTable.Outcome;
import org.haarbiter.client.JdbcProxy.Call;
import org.jspecify.annotations.Nullable;

/**
 * Observes the transactions of a borrowed connection, and tells the application what has become of a lost commit.
 * Thread-safe.
 *
 * <p>Invariant: a transaction is reported as not committed only if the server's status has shown for each of its
 * statements that it committed nothing. The flag for an open transaction cannot show that, because a procedure or
 * {@code START TRANSACTION} commits one and opens the next. So the session tracks its own GTIDs, and the server flags
 * the response to every statement that commits a write. The drivers keep only the status of the last response, so an
 * error, a batch, and a statement with several results leave a doubt. The doubt ends with the transaction.
 */
final class TransactionTracker {
    private static final System.Logger LOG = System.getLogger(TransactionTracker.class.getName());

    /** Bounds {@link #unread} for an application that does not close its statements. */
    private static final int MAX_UNREAD = 1_000;

    private final BorrowedConnection connection;
    private final DriverSession session;
    private final CommitTable table;

    /** Keeps a statement and its status together. Not a monitor, which would pin a virtual thread. */
    private final ReentrantLock lock = new ReentrantLock();

    /** The transaction's statements that may have further results. Looking would close the current one. */
    private final Set<Statement> unread =
            Collections.synchronizedSet(Collections.newSetFromMap(new IdentityHashMap<>()));

    private boolean autoCommit;
    private boolean begun;
    private boolean written;
    private boolean hasCommitted;

    /** True if a part of the transaction may have been committed. */
    private volatile boolean doubtful;

    private volatile boolean unwrapped;

    /** What the application has been told about a commit that lost the connection. */
    private volatile Outcome answer = Outcome.UNKNOWN;

    TransactionTracker(BorrowedConnection connection, CommitTable table) throws SQLException {
        this.connection = connection;
        this.session = connection.session;
        this.table = table;
        this.autoCommit = session.connection.getAutoCommit();
    }

    void onUnwrapped() {
        unwrapped = true;
    }

    /** True if a commit has lost the connection, and the application has been told its outcome. */
    boolean hasResolvedCommit() {
        return answer != Outcome.UNKNOWN;
    }

    @Nullable
    Object execute(Statement statement, Call call) throws SQLException {
        return locked(() -> {
            connection.requireOpen();
            onResultsDropped(statement);
            Object result = observe(call);
            if (result instanceof int[] || result instanceof long[]) {
                long[] counts = result instanceof int[]
                        ? Arrays.stream((int[]) result).asLongStream().toArray()
                        : (long[]) result;
                written |= Arrays.stream(counts).anyMatch(count -> count != 0);
                doubtful |= counts.length > 0;
                return result;
            }
            Object count = Boolean.FALSE.equals(result) ? connection.translating(statement::getUpdateCount) : result;
            written |= count instanceof Number && ((Number) count).longValue() > 0;
            // A driver reads the output parameters of a call as a further result, or with a statement of its own.
            doubtful |= statement instanceof CallableStatement || unread.size() >= MAX_UNREAD;
            if (!doubtful && !autoCommit && !session.hasOnlyOneResult(statement)) {
                unread.add(statement);
            }
            return result;
        });
    }

    @Nullable
    Object changeRow(Call call) throws SQLException {
        return locked(() -> {
            connection.requireOpen();
            written = true;
            return observe(call);
        });
    }

    private @Nullable Object observe(Call call) throws SQLException {
        boolean wasOpen = session.isInTransaction();
        boolean succeeded = false;
        begun = true;
        try {
            Object result = connection.translating(() -> session.watchState(call, () -> doubtful = true));
            // SQL can change it.
            autoCommit = isAutoCommit();
            succeeded = true;
            return result;
        } finally {
            doubtful |= !succeeded || (wasOpen && !session.isInTransaction());
        }
    }

    /** Handles {@link Statement#getMoreResults}. */
    @Nullable
    Object nextResult(Statement statement, Call call) throws SQLException {
        Object more = true;
        try {
            more = connection.translating(call);
            return more;
        } finally {
            boolean hasRows = Boolean.TRUE.equals(more);
            settle(statement, () -> hasRows);
        }
    }

    /** Looks for further results of a statement, which the application is about to lose anyway. */
    void onResultsDropped(Statement statement) {
        // Closing the current result could close the statement, and keeping a streamed one would load it.
        settle(
                statement,
                () -> statement.getFetchSize() == 0
                        ? statement.getMoreResults(Statement.KEEP_CURRENT_RESULT)
                        : statement.isCloseOnCompletion() || statement.getMoreResults());
    }

    /** The call moves to the statement's second result, and returns true if that has rows or is unknown. */
    private void settle(Statement statement, Call next) {
        if (!unread.contains(statement)) {
            return;
        }
        try {
            if (Boolean.TRUE.equals(next.run()) || statement.getUpdateCount() != -1) {
                doubtful = true;
            }
        } catch (SQLException e) {
            doubtful = true;
            LOG.log(Level.DEBUG, "Cannot tell whether a statement had further results", e);
        }
        unread.remove(statement);
    }

    /** Records a call of {@code setAutoCommit} that is ignored after a resolved commit. */
    void onAutoCommitRestored(boolean enable) throws SQLException {
        locked(() -> autoCommit = enable);
    }

    @Nullable
    Object rollback(Call call) throws SQLException {
        return locked(() -> {
            // Frameworks roll back after a failed commit, and an error would replace the commit's.
            if (answer != Outcome.NOT_COMMITTED || autoCommit) {
                connection.send(call);
                reset();
            }
            return null;
        });
    }

    @Nullable
    Object setAutoCommit(boolean enable, Call call) throws SQLException {
        return locked(() -> {
            boolean changes = enable != autoCommit;
            // Connector/J misses a change by SQL. If the server is in auto-commit mode already, it commits nothing.
            boolean commits = enable && changes && !session.isInAutoCommitMode();
            // After a commit and further reads it is only a cleanup, whose 40001 would repeat the committed work.
            if (commits && (written || (!hasCommitted && (begun || unwrapped)))) {
                // JDBC defines this as a commit.
                commit(call);
            } else {
                connection.send(call);
            }
            autoCommit = enable;
            if (changes && !session.isInTransaction()) {
                reset();
            }
            return null;
        });
    }

    /** Makes a call that commits. */
    @Nullable
    Object commit(Call call) throws SQLException {
        return locked(() -> {
            if (autoCommit || answer == Outcome.COMMITTED || connection.isClosed()) {
                connection.send(call);
                reset();
                return null;
            }
            boolean marked = false;
            boolean sent = false;
            try {
                marked = written
                        && session.isInTransaction()
                        && Boolean.TRUE.equals(connection.send(() -> table.mark(session.connection)));
                connection.requireOpen();
                sent = true;
                connection.translating(call);
            } catch (SQLException e) {
                if (sent && !connection.socket.isClosed() && !BorrowedConnection.isConnectionError(e)) {
                    doubtful = true;
                    throw e;
                }
                onCommitLost(sent, marked, e);
                return null;
            }
            if (marked) {
                table.onCommitted(session.connection, connection.socket);
            }
            hasCommitted = true;
            reset();
            return null;
        });
    }

    /** Returns only if the transaction has committed. */
    private void onCommitLost(boolean sent, boolean marked, SQLException error) throws SQLException {
        // The server then rolls back what it has not committed, and releases the row's lock.
        connection.socket.abandon();
        List.of(unread.toArray(new Statement[0])).forEach(this::onResultsDropped);
        boolean atomic = table.tracksCommits() && !doubtful && !unwrapped;
        Outcome outcome = !sent
                ? Outcome.NOT_COMMITTED
                : marked
                        ? table.resolve(new GroupAccess(connection.socket, session), connection.socket, error)
                        : Outcome.UNKNOWN;
        if (outcome == Outcome.COMMITTED) {
            answer = outcome;
        } else if (outcome == Outcome.UNKNOWN || !atomic) {
            // Another call of commit() must not give another answer.
            doubtful = true;
            throw new SQLNonTransientConnectionException(
                    "Group " + connection.socket.settings.group
                            + " cannot prove whether the transaction has committed.",
                    "08007",
                    error);
        } else if (!sent && CommitTable.isUnusable(error)) {
            answer = outcome;
            // Repeating the transaction would fail again.
            throw table.describe(error);
        } else {
            answer = outcome;
            throw new SQLTransactionRollbackException(
                    "The transaction did not commit. Repeat it on another connection.", "40001", error);
        }
    }

    private boolean isAutoCommit() throws SQLException {
        return Boolean.TRUE.equals(connection.translating(session.connection::getAutoCommit));
    }

    private void reset() {
        begun = false;
        written = false;
        doubtful = false;
        unread.clear();
    }

    private @Nullable Object locked(Call call) throws SQLException {
        lock.lock();
        try {
            return call.run();
        } finally {
            lock.unlock();
        }
    }
}
