package org.haarbiter.client;

import java.sql.Connection;
import java.sql.Driver;
import java.sql.DriverManager;
import java.sql.DriverPropertyInfo;
import java.sql.SQLException;
import java.util.Properties;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/**
 * The driver for URLs such as {@code
 * jdbc:ha:mysql://orders-rw.db.example/shop?haMasters=10.0.1.11,10.0.1.12,10.0.1.13}, and the same with
 * {@code mariadb}. All parameters other than its own go to the server's driver. Thread-safe; each connection is for one
 * thread at a time.
 *
 * <p>With the parameter {@code haCommitTable}, a commit that fails throws
 * {@link java.sql.SQLTransactionRollbackException} (SQLSTATE 40001) if the transaction did not commit, and SQLSTATE
 * 08007 if that is unknown.
 */
public final class HaDriver implements Driver {
    /**
     * The name for which {@link Connection#getClientInfo(String)} returns the host of the connection's current server,
     * normally an IP address.
     */
    public static final String SERVER_HOST = "haServerHost";

    static final String URL_PREFIX = "jdbc:ha:";

    static {
        try {
            DriverManager.registerDriver(new HaDriver());
        } catch (SQLException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    /** For the service loader and for connection pools. */
    public HaDriver() {}

    /**
     * Connects to the group's primary. Waits for up to {@code haWaitMillis} if there is none.
     *
     * @return null if the URL is for another driver
     * @throws SQLException for an invalid parameter, an error of the server's driver, or with SQLSTATE 08001 when the
     *     wait is over
     */
    @Override
    public @Nullable Connection connect(String url, @Nullable Properties info) throws SQLException {
        return acceptsURL(url)
                ? RoutedConnection.open(new ClientSettings(url, info == null ? new Properties() : info))
                : null;
    }

    @Override
    public boolean acceptsURL(@Nullable String url) {
        return url != null && url.startsWith(URL_PREFIX);
    }

    @Override
    public DriverPropertyInfo[] getPropertyInfo(String url, @Nullable Properties info) {
        return ClientSettings.NAMES.stream()
                .map(name -> new DriverPropertyInfo(name, null))
                .toArray(DriverPropertyInfo[]::new);
    }

    @Override
    public int getMajorVersion() {
        return 1;
    }

    @Override
    public int getMinorVersion() {
        return 0;
    }

    @Override
    public boolean jdbcCompliant() {
        return false;
    }

    @Override
    public Logger getParentLogger() {
        return Logger.getLogger(HaDriver.class.getPackageName());
    }
}
