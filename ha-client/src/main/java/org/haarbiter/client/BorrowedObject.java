package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A statement, a result set or the metadata of a {@link BorrowedConnection}. It leads only to other wrapped objects.
 */
final class BorrowedObject extends JdbcProxy {
    private static final System.Logger LOG = System.getLogger(BorrowedObject.class.getName());

    private static final Set<String> ROW_CHANGES = Set.of("insertRow", "updateRow", "deleteRow");

    private final BorrowedConnection connection;
    private final Object target;

    /** The wrapped statement of a result set; null for other objects, and for a result set of the metadata. */
    private final @Nullable Statement parent;

    /** The last result set of a statement, so that asking for it twice gives the same object. */
    private volatile @Nullable BorrowedObject lastResult;

    private @Nullable Object proxy;

    private BorrowedObject(BorrowedConnection connection, Object target, @Nullable Statement parent) {
        super(target);
        this.connection = connection;
        this.target = target;
        this.parent = parent;
    }

    /** Wraps a method's result if it leads to the session. The caller is null for a method of the connection. */
    @SuppressWarnings("ReferenceEquality")
    static @Nullable Object wrap(
            BorrowedConnection connection, @Nullable BorrowedObject caller, Method method, @Nullable Object result) {
        Class<?> type = method.getReturnType();
        if (result == null || !type.isInterface()) {
            return result;
        } else if (type == Connection.class) {
            return connection.proxy;
        } else if (type != ResultSet.class
                && type != DatabaseMetaData.class
                && !Statement.class.isAssignableFrom(type)) {
            return result;
        } else if (caller != null && caller.parent != null) {
            return caller.parent;
        }
        BorrowedObject last = caller == null ? null : caller.lastResult;
        if (last != null && last.target == result) {
            return last.proxy;
        }
        Statement parent = caller != null && caller.proxy instanceof Statement ? (Statement) caller.proxy : null;
        BorrowedObject wrapped = new BorrowedObject(connection, result, parent);
        wrapped.proxy = wrapped.as(type);
        if (caller != null) {
            caller.lastResult = wrapped;
        }
        return wrapped.proxy;
    }

    @Override
    @Nullable
    Object handle(Object self, Method method, Object[] arguments, Call call) throws SQLException {
        return wrap(connection, this, method, dispatch(method.getName(), call));
    }

    private @Nullable Object dispatch(String name, Call call) throws SQLException {
        TransactionTracker tracker = connection.tracker();
        if (target instanceof Statement) {
            Statement statement = (Statement) target;
            if (name.startsWith("execute")) {
                return tracker == null ? connection.send(call) : tracker.execute(statement, call);
            } else if (tracker != null && name.equals("getMoreResults")) {
                return tracker.nextResult(statement, call);
            } else if (tracker != null && name.equals("close")) {
                tracker.onResultsDropped(statement);
                return close(call, tracker);
            }
        } else if (target instanceof ResultSet && ROW_CHANGES.contains(name)) {
            return tracker == null ? connection.send(call) : tracker.changeRow(call);
        }
        return connection.translating(call);
    }

    /** A driver may fail to close a statement of a lost connection, which must not hide the outcome of its commit. */
    private @Nullable Object close(Call call, TransactionTracker tracker) throws SQLException {
        try {
            return connection.translating(call);
        } catch (SQLException e) {
            if (!tracker.hasResolvedCommit()) {
                throw e;
            }
            LOG.log(Level.DEBUG, "Cannot close a statement of a lost connection", e);
            return null;
        }
    }

    @Override
    void onUnwrapped() {
        connection.onUnwrapped();
    }
}
