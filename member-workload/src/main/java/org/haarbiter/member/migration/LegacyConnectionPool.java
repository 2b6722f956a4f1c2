package org.haarbiter.member.migration;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.settings.MigrationSettings;
import org.haarbiter.member.settings.MigrationSettings.Query;
import org.jspecify.annotations.Nullable;

/** Runs transactions on the legacy database, using only standard JDBC. Thread-safe. */
final class LegacyConnectionPool implements AutoCloseable {
    /** The legacy database's name where errors name a group. */
    static final String NAME = "legacy";

    private static final int STATEMENT_TIMEOUT_SECONDS = 5;

    /** The timeout of the statements that read a whole table. */
    private static final int SCAN_TIMEOUT_SECONDS = 6 * 3_600;

    private static final long RETRY_PAUSE_NANOS = 20_000_000;

    interface Transaction<T> {
        T run(Session session) throws SQLException;
    }

    interface RowReader<T> {
        T read(ResultSet row) throws SQLException;
    }

    private final MigrationSettings settings;
    private final long graceNanos;
    private final HikariDataSource pool;

    /** Loads the driver without connecting; throws {@link SettingsException} if that fails. */
    LegacyConnectionPool(MigrationSettings settings, int graceMillis) {
        this.settings = settings;
        this.graceNanos = TimeUnit.MILLISECONDS.toNanos(graceMillis);
        HikariConfig config = new HikariConfig();
        config.setPoolName(NAME);
        config.setJdbcUrl(settings.url());
        config.setUsername(settings.credentials().user());
        config.setPassword(settings.credentials().password());
        config.setAutoCommit(false);
        // A statement must see what was committed while its transaction waited for a lock.
        config.setTransactionIsolation("TRANSACTION_READ_COMMITTED");
        config.setMaximumPoolSize(settings.connections());
        config.setMinimumIdle(0);
        config.setConnectionTimeout(1_000);
        config.setValidationTimeout(500);
        config.setInitializationFailTimeout(-1);
        ClassLoader original = Thread.currentThread().getContextClassLoader();
        try {
            if (settings.driverFile() != null) {
                // HikariCP loads the driver through the context class loader.
                URL[] jars = {settings.driverFile().toUri().toURL()};
                Thread.currentThread().setContextClassLoader(new URLClassLoader(jars, original));
            }
            config.setDriverClassName(settings.driver());
            this.pool = new HikariDataSource(config);
        } catch (IOException | RuntimeException e) {
            throw new SettingsException(
                    "migration.driver: '" + settings.driver()
                            + "' (must be a JDBC driver that is bundled or in 'driver-file', and accepts 'url')",
                    e);
        } finally {
            Thread.currentThread().setContextClassLoader(original);
        }
    }

    /** Runs an idempotent transaction. Retries it during the grace period, unless the error is permanent. */
    <T> T execute(Transaction<T> transaction) throws ShardException {
        return execute(graceNanos, transaction);
    }

    <T> T execute(long retryNanos, Transaction<T> transaction) throws ShardException {
        long deadline = System.nanoTime() + retryNanos;
        boolean outcomeUnknown = false;
        while (true) {
            // The pool rolls back a connection that is returned without a commit.
            try (Connection connection = pool.getConnection()) {
                Session session = new Session(connection);
                T result = transaction.run(session);
                outcomeUnknown |= session.hasWritten;
                connection.commit();
                return result;
            } catch (SQLException e) {
                // 28: the login is denied. 3D: no such database. 42: a syntax error or a missing privilege.
                boolean permanent =
                        rejectsData(e) || String.valueOf(e.getSQLState()).matches("(28|3D|42).*");
                if (permanent || System.nanoTime() - deadline >= 0) {
                    Throwable reason = Objects.requireNonNullElse(e.getCause(), e);
                    String message = ErrorText.of(reason).split("\\R", 2)[0];
                    throw new ShardException(NAME, outcomeUnknown, "the legacy database: " + message, e);
                }
                LockSupport.parkNanos(RETRY_PAUSE_NANOS);
            }
        }
    }

    /** Whether this is a data exception or a constraint violation: SQLSTATE class 22 or 23. */
    static boolean rejectsData(@Nullable Throwable failure) {
        return failure instanceof SQLException e
                && String.valueOf(e.getSQLState()).matches("2[23].*");
    }

    /** The statements of one transaction. */
    final class Session {
        private final Connection connection;
        private boolean hasWritten;

        private Session(Connection connection) {
            this.connection = connection;
        }

        /** Prepares one of the operator's statements. */
        PreparedStatement prepare(Query query, Map<String, Object> values) throws SQLException {
            List<Object> positional = new ArrayList<>();
            String sql = MigrationSettings.PARAMETER
                    .matcher(settings.statements().get(query))
                    .replaceAll(match -> {
                        positional.add(values.get(match.group(1)));
                        return "?";
                    });
            boolean scans = query == Query.COUNT_MEMBERS || query == Query.FIND_DUPLICATES;
            return prepare(scans ? SCAN_TIMEOUT_SECONDS : STATEMENT_TIMEOUT_SECONDS, sql, positional);
        }

        PreparedStatement prepare(String sql, Object... values) throws SQLException {
            return prepare(STATEMENT_TIMEOUT_SECONDS, sql, List.of(values));
        }

        private PreparedStatement prepare(int timeoutSeconds, String sql, List<Object> values) throws SQLException {
            // A hung server does not respond to the cancellation that the query timeout sends.
            connection.setNetworkTimeout(Runnable::run, (timeoutSeconds + 1) * 1_000);
            PreparedStatement statement = connection.prepareStatement(sql);
            statement.setQueryTimeout(timeoutSeconds);
            for (int i = 0; i < values.size(); i++) {
                statement.setObject(i + 1, values.get(i));
            }
            return statement;
        }

        /** Runs and closes a statement, and returns the number of rows that it matched. */
        int update(PreparedStatement statement) throws SQLException {
            hasWritten = true;
            try (statement) {
                return statement.executeUpdate();
            }
        }

        /** Runs and closes a query. */
        <T> List<T> query(PreparedStatement statement, RowReader<T> reader) throws SQLException {
            List<T> found = new ArrayList<>();
            try (statement;
                    ResultSet rows = statement.executeQuery()) {
                while (rows.next()) {
                    found.add(reader.read(rows));
                }
            }
            return found;
        }
    }

    @Override
    public void close() {
        pool.close();
    }
}
