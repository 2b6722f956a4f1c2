package org.haarbiter.client;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import org.jspecify.annotations.Nullable;

/** A driver's own connection, with what JDBC does not expose. No method has a round trip. */
abstract class DriverSession {
    /** Opens a connection with a session's parameters and account, outside the pool. It does not reconnect. */
    interface Opener {
        Connection open() throws SQLException;
    }

    /** Flags of the server's status in the MySQL protocol. */
    private static final int IN_TRANSACTION = 1;

    private static final int AUTO_COMMIT = 2;

    private static final int STATE_CHANGED = 1 << 14;

    private static final boolean HAS_MYSQL = isPresent("com.mysql.cj.jdbc.JdbcConnection");
    private static final boolean HAS_MARIADB = isPresent("org.mariadb.jdbc.Connection");

    final Connection connection;

    DriverSession(Connection connection) {
        this.connection = connection;
    }

    /**
     * The session behind a pool's connection; null if it is of another driver, or does not use a socket factory here.
     */
    static @Nullable DriverSession of(Connection pooled) throws SQLException {
        DriverSession session = HAS_MYSQL ? MysqlSession.find(pooled) : null;
        return session == null && HAS_MARIADB ? MariadbSession.find(pooled) : session;
    }

    private static boolean isPresent(String className) {
        return DriverSession.class.getResource("/" + className.replace('.', '/') + ".class") != null;
    }

    /** The server's status in its last response. After an error, the drivers only guess it. */
    abstract int status();

    /** As of the server's last response. */
    final boolean isInAutoCommitMode() {
        return (status() & AUTO_COMMIT) != 0;
    }

    /** True if the server may report changes of the session's state to this driver. */
    abstract boolean supportsStateTracking();

    /** True if a pool may reset the session between two borrowers, which ends the tracking of its state. */
    abstract boolean mayHaveBeenReset();

    /** The result does not keep this connection from being collected. */
    abstract Opener opener();

    /** True if a statement's execution is known to have one result. It leaves the statement as it is. */
    abstract boolean hasOnlyOneResult(Statement statement);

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
