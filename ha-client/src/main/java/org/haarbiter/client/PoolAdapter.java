package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Arrays;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;

/** What JDBC does not define for pools: their timeout, and how to make them drop a connection. Thread-safe. */
final class PoolAdapter {
    private static final System.Logger LOG = System.getLogger(PoolAdapter.class.getName());

    /** Of HikariCP, of Tomcat JDBC and Druid, and of DBCP2. Each returns milliseconds. */
    private static final Set<String> TIMEOUT_GETTERS = Set.of("getConnectionTimeout", "getMaxWait", "getMaxWaitMillis");

    private static final String TOMCAT_CONNECTION = "org.apache.tomcat.jdbc.pool.PooledConnection";

    private final DataSource pool;
    private final Optional<Method> timeoutGetter;

    PoolAdapter(DataSource pool) {
        this.pool = pool;
        this.timeoutGetter = Arrays.stream(pool.getClass().getMethods())
                .filter(method -> TIMEOUT_GETTERS.contains(method.getName()) && method.getParameterCount() == 0)
                .filter(method -> method.getReturnType() == int.class || method.getReturnType() == long.class)
                .findFirst();
    }

    /** How long the pool lets a borrower wait; 0 or less if it has no limit. */
    int timeoutMillis() {
        try {
            long millis = timeoutGetter.isPresent()
                    ? ((Number) timeoutGetter.get().invoke(pool)).longValue()
                    : TimeUnit.SECONDS.toMillis(pool.getLoginTimeout());
            return (int) Math.min(Integer.MAX_VALUE, millis);
        } catch (ReflectiveOperationException | SQLException | UnsupportedOperationException e) {
            LOG.log(Level.DEBUG, "The pool does not tell its timeout", e);
            return 0;
        }
    }

    /** Tomcat's pool has the method without the interface. */
    void close() throws SQLException {
        try {
            if (pool instanceof AutoCloseable) {
                ((AutoCloseable) pool).close();
            } else {
                pool.getClass().getMethod("close").invoke(pool);
            }
        } catch (NoSuchMethodException e) {
            LOG.log(Level.TRACE, "The data source has nothing to close", e);
        } catch (Exception e) {
            throw new SQLException("Cannot close the pool: " + e, e);
        }
    }

    /**
     * Returns a connection whose socket is closed, so that the pool drops it. DBCP2 and Druid drop one that the driver
     * has closed, HikariCP one that has thrown a connection error, and Tomcat JDBC only one that is marked.
     */
    static void discard(Connection pooled, Connection driver) {
        markForTomcat(pooled);
        try (pooled) {
            driver.abort(Runnable::run);
            try (Statement statement = pooled.createStatement()) {
                statement.execute("SELECT 1");
            }
        } catch (SQLException e) {
            LOG.log(Level.TRACE, "The pool has seen that its connection is closed", e);
        }
    }

    private static void markForTomcat(Connection pooled) {
        try {
            Class<?> type =
                    Class.forName(TOMCAT_CONNECTION, false, pooled.getClass().getClassLoader());
            Object entry = pooled.unwrap(type);
            if (type.isInstance(entry)) {
                type.getMethod("setDiscarded", boolean.class).invoke(entry, true);
            }
        } catch (ReflectiveOperationException | SQLException | IllegalArgumentException e) {
            // The last is thrown by a wrapper that unwraps only interfaces.
            LOG.log(Level.TRACE, "The connection is not of Tomcat's pool", e);
        }
    }
}
