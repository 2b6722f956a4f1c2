package org.haarbiter.client;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Set;

/** Runs the client's own statements. */
final class SessionQueries {
    private SessionQueries() {}

    static boolean isWritable(Connection connection) throws SQLException {
        // MariaDB 12 has made it an enumeration.
        return Set.of("0", "OFF").contains(queryValue(connection, "SELECT @@global.read_only"));
    }

    /** The first value of a query's result; empty if it has no row. */
    static String queryValue(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery(sql)) {
            return rows.next() ? String.valueOf(rows.getString(1)) : "";
        }
    }

    static void execute(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }
}
