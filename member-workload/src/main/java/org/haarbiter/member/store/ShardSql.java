package org.haarbiter.member.store;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import org.haarbiter.member.core.Shard;
import org.jspecify.annotations.Nullable;

/** JDBC helpers for the statements of one shard. In a statement, <code>{}</code> stands for the shard's schema. */
final class ShardSql {
    static final int ER_DUP_ENTRY = 1062;
    static final int ER_BAD_FIELD = 1054;
    static final int ER_LOCK_WAIT_TIMEOUT = 1205;
    static final String BEGIN = "START TRANSACTION";

    /** ER_LOCK_WAIT_TIMEOUT, ER_LOCK_DEADLOCK and ER_LOCK_NOWAIT. */
    static final Set<Integer> LOCK_ERRORS = Set.of(ER_LOCK_WAIT_TIMEOUT, 1213, 3572);

    /** Statements sent in one round trip. The first failure ends the batch. */
    static final class Statements {
        private final List<String> sql = new ArrayList<>();
        private final List<Object> values = new ArrayList<>();

        Statements with(String statement, Object... parameters) {
            sql.add(statement);
            values.addAll(List.of(parameters));
            return this;
        }

        String sql() {
            return String.join(";", sql);
        }

        Object[] values() {
            return values.toArray();
        }
    }

    interface RowMapper<T> {
        T read(ResultSet row) throws SQLException;
    }

    interface Work<T> {
        T run(Connection connection) throws SQLException;
    }

    private ShardSql() {}

    static void run(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            boolean _ = statement.execute(sql);
        }
    }

    static PreparedStatement prepare(Connection connection, Shard shard, String sql, Object... values)
            throws SQLException {
        PreparedStatement statement = connection.prepareStatement(sql.replace("{}", shard.schema()));
        for (int i = 0; i < values.length; i++) {
            statement.setObject(i + 1, values[i]);
        }
        return statement;
    }

    static int update(Connection connection, Shard shard, String sql, Object... values) throws SQLException {
        try (PreparedStatement statement = prepare(connection, shard, sql, values)) {
            boolean _ = statement.execute();
            return statement.getUpdateCount();
        }
    }

    static int update(Connection connection, Shard shard, Statements statements) throws SQLException {
        return update(connection, shard, statements.sql(), statements.values());
    }

    /** Inserts a row. Returns true if this call inserted it; false if its key was taken. */
    static boolean insert(Connection connection, Shard shard, String sql, Object... values) throws SQLException {
        try {
            int _ = update(connection, shard, sql, values);
            return true;
        } catch (SQLException e) {
            if (e.getErrorCode() == ER_DUP_ENTRY) {
                return false;
            }
            throw e;
        }
    }

    /** The first number in the result; null if there is no row. */
    static @Nullable Long queryLong(Connection connection, Shard shard, String sql, Object... values)
            throws SQLException {
        try (PreparedStatement statement = prepare(connection, shard, sql, values)) {
            boolean hasResultSet = statement.execute();
            while (!hasResultSet) {
                hasResultSet = statement.getMoreResults();
            }
            try (ResultSet rows = statement.getResultSet()) {
                return rows.next() ? rows.getLong(1) : null;
            }
        }
    }

    static <T> List<T> queryList(Connection connection, Shard shard, RowMapper<T> mapper, String sql, Object... values)
            throws SQLException {
        List<T> found = new ArrayList<>();
        try (PreparedStatement statement = prepare(connection, shard, sql, values);
                ResultSet rows = statement.executeQuery()) {
            while (rows.next()) {
                found.add(mapper.read(rows));
            }
        }
        return found;
    }

    static String placeholders(String placeholder, int count) {
        return String.join(", ", Collections.nCopies(count, placeholder));
    }
}
