package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.HistoryChecker.Writer;
import org.jspecify.annotations.Nullable;

/** A client that writes rows to {@code app.writes}. */
record JdbcDataClient(ClientBehavior behavior) implements DataClient {

    private static final int PING_TIMEOUT_SECONDS = 1;

    @Override
    public DataClient with(ClientBehavior newBehavior) {
        return new JdbcDataClient(newBehavior);
    }

    @Override
    public int retryMillis() {
        return Math.max(DataClient.super.retryMillis(), behavior.minRetryMillis());
    }

    @Override
    public Session connect(HostPort server, int connectTimeoutMillis, int socketTimeoutMillis) throws Failure {
        try {
            Connection connection =
                    Jdbc.connect(Jdbc.url(server, TestAccount.APPLICATION, connectTimeoutMillis, socketTimeoutMillis)
                            + (behavior.counter() == null ? "" : SharedCounter.URL_OPTIONS));
            Statement statement = connection.createStatement();
            statement.setQueryTimeout(behavior.queryTimeoutSeconds());
            return new JdbcSession(connection, statement, behavior.counter());
        } catch (SQLException e) {
            throw failure(e);
        }
    }

    @Override
    public Set<Long> storedIds(DatabaseServer server, long firstId) throws IOException {
        Set<Long> ids = new HashSet<>();
        try (Connection connection = sql(server).connectAsRoot();
                Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery("SELECT id FROM app.writes WHERE id >= " + firstId)) {
            while (rows.next()) {
                ids.add(rows.getLong(1));
            }
            return ids;
        } catch (SQLException e) {
            throw new IOException("can't read app.writes of " + server.name() + ": " + e.getMessage(), e);
        }
    }

    @Override
    public String summary(DatabaseServer server) throws IOException {
        try {
            return sql(server).queryAsRoot("SELECT CONCAT(COUNT(*), ' rows, sum ', BIT_XOR(id)) FROM app.writes");
        } catch (SQLException e) {
            throw new IOException("can't checksum app.writes of " + server.name() + ": " + e.getMessage(), e);
        }
    }

    private static SqlServer sql(DatabaseServer server) {
        if (server instanceof SqlServer sql) {
            return sql;
        }
        throw new IllegalArgumentException(server.name() + " isn't an SQL server: its rows can't be read");
    }

    private static Failure failure(SQLException e) {
        String message = e.getMessage();
        String line =
                message == null ? e.toString() : message.lines().findFirst().orElse("");
        String state = e.getSQLState();
        // SQLSTATE class 08 is a connection failure. Anything else is an error from the server, such as 1290
        // (read-only).
        Kind kind = state == null || state.startsWith("08") ? Kind.BROKEN : Kind.REJECTED;
        return new Failure(kind, e.getErrorCode() == 0 ? line : "error " + e.getErrorCode() + ": " + line, e);
    }

    private record JdbcSession(
            Connection connection,
            Statement statement,
            @Nullable SharedCounter counter) implements Session {
        @Override
        public void write(long id) throws Failure {
            String insert = "INSERT INTO app.writes (id) VALUES (" + id + ")";
            if (counter == null) {
                update(insert);
                return;
            }
            try {
                statement.execute("BEGIN");
                statement.execute(insert);
                long value = counter.increment(statement, id);
                statement.execute("COMMIT");
                counter.recordAcknowledged(id, value);
            } catch (SQLException e) {
                // The transaction may be open, and the next BEGIN would commit it. Dropping the connection rolls it
                // back.
                throw new Failure(Kind.BROKEN, String.valueOf(failure(e).getMessage()), e);
            }
        }

        @Override
        public List<Long> latestIds(List<Writer> writers) throws Failure {
            String query = writers.stream()
                    .map(w -> "(SELECT MAX(id) FROM app.writes WHERE id >= " + w.first() + " AND id < " + w.end() + ")")
                    .collect(Collectors.joining(", ", "SELECT ", ""));
            try (ResultSet rows = statement.executeQuery(query)) {
                rows.next();
                List<Long> latestIds = new ArrayList<>();
                for (int i = 1; i <= writers.size(); i++) {
                    latestIds.add(rows.getLong(i));
                }
                return latestIds;
            } catch (SQLException e) {
                throw failure(e);
            }
        }

        @Override
        public String serverHost() throws Failure {
            try (ResultSet rows = statement.executeQuery("SELECT @@report_host")) {
                rows.next();
                return rows.getString(1);
            } catch (SQLException e) {
                throw failure(e);
            }
        }

        @Override
        public void sendInvalidRequest() throws Failure {
            update("INSERT INTO app.no_such_table (id) VALUES (1)");
        }

        private void update(String sql) throws Failure {
            try {
                statement.executeUpdate(sql);
            } catch (SQLException e) {
                throw failure(e);
            }
        }

        @Override
        public boolean ping() throws Failure {
            try {
                return connection.isValid(PING_TIMEOUT_SECONDS);
            } catch (SQLException e) {
                throw failure(e);
            }
        }

        @Override
        public void abort() throws Failure {
            try {
                connection.abort(Runnable::run);
            } catch (SQLException e) {
                throw failure(e);
            }
        }
    }
}
