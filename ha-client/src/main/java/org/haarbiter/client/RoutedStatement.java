package org.haarbiter.client;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A statement that is created again, with its options, parameters and batch, when its connection has moved. Any thread
 * may cancel it.
 */
final class RoutedStatement extends JdbcProxy {
    private final RoutedConnection connection;
    private final Object connectionProxy;
    private final RecordedCall creation;
    private final int databaseVersion;

    /** Null unless the statement is prepared. */
    private final @Nullable String preparedSql;

    private final List<SqlEffect> preparedEffects;
    private final Map<Object, RecordedCall> options = new LinkedHashMap<>();
    private final Map<Object, RecordedCall> parameters = new LinkedHashMap<>();
    private final List<RecordedCall> batch = new ArrayList<>();
    private final List<SqlEffect> batchEffects = new ArrayList<>();
    private volatile @Nullable Statement statement;
    private @Nullable ServerConnection server;
    private volatile boolean closed;
    private volatile boolean cancelled;

    /** Where the results are, even if the statement has moved since. */
    private @Nullable Statement executed;

    RoutedStatement(RoutedConnection connection, Object connectionProxy, Method creator, Object[] arguments) {
        this.connection = connection;
        this.connectionProxy = connectionProxy;
        this.databaseVersion = connection.session().databaseVersion();
        this.creation = new RecordedCall(creator, arguments);
        this.preparedSql = arguments.length > 0 && arguments[0] instanceof String ? (String) arguments[0] : null;
        this.preparedEffects = preparedSql == null ? List.of() : SqlEffect.of(preparedSql);
    }

    /** The driver's statement on this connection. */
    @SuppressWarnings("ReferenceEquality")
    Statement on(ServerConnection target) throws SQLException {
        if (server == target) {
            return Objects.requireNonNull(statement);
        }
        if (closed) {
            throw new SQLException("The statement is closed.", "HY010");
        }
        List<RecordedCall> calls = new ArrayList<>(options.values());
        calls.addAll(batch);
        calls.addAll(parameters.values());
        if (!calls.stream().allMatch(call -> call.repeatable)
                || databaseVersion != connection.session().databaseVersion()) {
            throw RoutedConnection.closedError(
                    "The statement was not executed: the primary has changed, and the statement has a"
                            + " parameter such as a stream, or was created in another default database.");
        }
        Connection jdbc = target.jdbc();
        Statement created = (Statement) Objects.requireNonNull(creation.applyTo(jdbc));
        for (RecordedCall call : calls) {
            call.applyTo(created);
        }
        statement = created;
        server = target;
        return created;
    }

    @Override
    @Nullable
    Object handle(Object proxy, Method method, Object[] arguments) throws SQLException {
        String name = method.getName();
        if (name.startsWith("execute")) {
            return execute(method, arguments);
        }
        if (name.startsWith("set") || name.equals("registerOutParameter") || name.equals("closeOnCompletion")) {
            set(method, arguments);
            return null;
        }
        Statement current = Objects.requireNonNull(statement);
        switch (name) {
            case "getConnection":
                return connectionProxy;
            case "addBatch":
                configure(method, arguments);
                addToBatch(method, arguments);
                return null;
            case "clearBatch":
                batch.clear();
                batchEffects.clear();
                return configure(method, arguments);
            case "clearParameters":
                parameters.clear();
                return configure(method, arguments);
            case "isClosed":
                return closed || connection.isClosed() || (!isStale() && current.isClosed());
            case "close":
                closed = true;
                if (dropUnrepeatableParameters()) {
                    connection.endIfIdle();
                }
                // Closing a server-side prepared statement would fail on a closed socket.
                return isStale() ? null : RecordedCall.invoke(current, method, arguments);
            case "getWarnings":
            case "clearWarnings":
                return isStale() ? null : RecordedCall.invoke(current, method, arguments);
            case "unwrap":
                connection.session().stopTracking();
                return RecordedCall.invoke(current, method, arguments);
            case "cancel":
                cancelled = true;
                return isStale() ? null : RecordedCall.invoke(current, method, arguments);
            case "getMetaData":
            case "getParameterMetaData":
                return configure(method, arguments);
            case "getResultSet":
            case "getMoreResults":
            case "getUpdateCount":
            case "getLargeUpdateCount":
            case "getGeneratedKeys":
                return RecordedCall.invoke(executed == null ? current : executed, method, arguments);
            default:
                return RecordedCall.invoke(current, method, arguments);
        }
    }

    /** After a move, the driver reports such a parameter as missing. Returns whether there was one. */
    private boolean dropUnrepeatableParameters() {
        return parameters.values().removeIf(call -> !call.repeatable);
    }

    private boolean isStale() {
        return server == null || server.isClosed();
    }

    private void set(Method method, Object[] arguments) throws SQLException {
        RecordedCall call = new RecordedCall(method, arguments);
        if (method.getDeclaringClass() == Statement.class || method.getName().equals("registerOutParameter")) {
            configure(method, arguments);
            options.put(arguments.length > 1 ? arguments[0] : method.getName(), call);
        } else {
            // The value that it replaces may be one that cannot be repeated.
            parameters.remove(arguments[0]);
            if (!call.repeatable) {
                connection.reserve();
            }
            configure(method, arguments);
            parameters.put(arguments[0], call);
        }
    }

    private @Nullable Object configure(Method method, Object[] arguments) throws SQLException {
        return connection.callIdempotent(target -> RecordedCall.invoke(on(target), method, arguments));
    }

    private void addToBatch(Method method, Object[] arguments) {
        if (arguments.length > 0) {
            batchEffects.addAll(SqlEffect.of(String.valueOf(arguments[0])));
        } else if (batch.isEmpty()) {
            batchEffects.addAll(preparedEffects);
        }
        batch.addAll(parameters.values());
        batch.add(new RecordedCall(method, arguments));
    }

    private @Nullable Object execute(Method method, Object[] arguments) throws SQLException {
        boolean batched = method.getName().endsWith("Batch");
        String sql = batched ? null : arguments.length > 0 ? (String) arguments[0] : preparedSql;
        List<SqlEffect> effects =
                batched ? batchEffects : arguments.length > 0 ? SqlEffect.of(String.valueOf(sql)) : preparedEffects;
        cancelled = false;
        try {
            Object result = connection.execute(sql, effects, target -> {
                if (cancelled) {
                    throw new SQLException("The statement was cancelled before it was executed.", "70100");
                }
                executed = on(target);
                return RecordedCall.invoke(executed, method, arguments);
            });
            // Null is the result of a COMMIT whose response was lost.
            return result != null ? result : emptyResult(method.getReturnType());
        } finally {
            dropUnrepeatableParameters();
            if (batched) {
                batch.clear();
                batchEffects.clear();
                if (!closed && !isStale()) {
                    // The driver still has a batch that failed before it was sent.
                    Objects.requireNonNull(statement).clearBatch();
                }
            }
        }
    }

    private static @Nullable Object emptyResult(Class<?> type) {
        if (type == boolean.class) {
            return false;
        } else if (type == int.class) {
            return 0;
        }
        return type == long.class ? 0L : null;
    }

    /** The driver's description, which logging libraries use to show a prepared statement. */
    @Override
    public String toString() {
        return String.valueOf(statement);
    }
}
