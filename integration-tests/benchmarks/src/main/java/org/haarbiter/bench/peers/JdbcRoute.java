package org.haarbiter.bench.peers;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.server.TestAccount;

/** A route with one Connector/J connection for each writer. The driver has its default of no timeouts. */
abstract class JdbcRoute implements ClientRoute {
    /** The URL parameters of every route. */
    static final String PARAMETERS = "allowPublicKeyRetrieval=true&sslMode=DISABLED";

    private final Map<Integer, Connection> connections = new ConcurrentHashMap<>();

    /** The URL for a new connection. */
    abstract String url();

    /** The server that has just answered on this connection. */
    abstract HostPort server(Connection connection) throws SQLException;

    @Override
    public HostPort write(int writer, long id) throws SQLException {
        Connection connection = connections.get(writer);
        if (connection == null) {
            connection = DriverManager.getConnection(
                    url(), TestAccount.APPLICATION.user(), TestAccount.APPLICATION.password());
            connections.put(writer, connection);
        }
        try (Statement statement = connection.createStatement()) {
            statement.executeUpdate("INSERT INTO writes (id) VALUES (" + id + ")");
            return server(connection);
        } catch (SQLException | RuntimeException e) {
            connections.remove(writer);
            abort(connection);
            throw e;
        }
    }

    /** Also frees the writers that wait for a lost server. */
    final void abortConnections() {
        connections.values().forEach(JdbcRoute::abort);
    }

    private static void abort(Connection connection) {
        try {
            connection.abort(Runnable::run);
        } catch (SQLException e) {
            throw new IllegalStateException("cannot abort a connection", e);
        }
    }

    @Override
    public void close() {
        abortConnections();
    }
}
