package org.haarbiter.client;

import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** A driver's own connection, with what JDBC does not expose. No method but {@link #openAnother} has a round trip. */
abstract class DriverSession {
    /** Flags of the server's status in the MySQL protocol. */
    private static final int IN_TRANSACTION = 1;

    private static final int STATE_CHANGED = 1 << 14;

    private static final boolean HAS_MYSQL = isPresent("com.mysql.cj.jdbc.JdbcConnection");
    private static final boolean HAS_MARIADB = isPresent("org.mariadb.jdbc.Connection");

    final Connection connection;

    DriverSession(Connection connection) {
        this.connection = connection;
    }

    /** The session behind a pool's connection; null if it is of another driver, or does not use a socket factory here. */
    static @Nullable DriverSession of(Connection pooled) throws SQLException {
        DriverSession session = HAS_MYSQL ? MysqlSession.find(pooled) : null;
        return session == null && HAS_MARIADB ? MariadbSession.find(pooled) : session;
    }

    private static boolean isPresent(String className) {
        return DriverSession.class.getResource("/" + className.replace('.', '/') + ".class") != null;
    }

    /** The server's status in its last response. After an error, the drivers only guess it. */
    abstract int status();

    /** True if the server may report changes of the session's state to this driver. */
    abstract boolean supportsStateTracking();

    /** Opens a connection with the same parameters and account, outside the pool. It does not reconnect. */
    abstract Connection openAnother(int timeoutMillis) throws SQLException;

    final boolean isInTransaction() {
        return (status() & IN_TRANSACTION) != 0;
    }

    /** Makes the call, and runs the action if the server reports a change of the tracked state in its last response. */
    @Nullable
    Object watchState(JdbcProxy.Call call, Runnable onChange) throws SQLException {
        Object result = call.run();
        if ((status() & STATE_CHANGED) != 0) {
            onChange.run();
        }
        return result;
    }
}
