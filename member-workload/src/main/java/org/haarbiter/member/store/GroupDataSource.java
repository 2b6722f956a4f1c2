package org.haarbiter.member.store;

import java.io.IOException;
import java.io.PrintWriter;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.Logger;
import javax.sql.DataSource;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.member.dns.DnsResolver;
import org.jspecify.annotations.Nullable;

/** Connects to the address that the group's DNS name currently resolves to. Thread-safe. */
final class GroupDataSource implements DataSource {
    /**
     * The driver's options. A hung server must not block a thread forever, but an overloaded host needs time to accept.
     */
    private static final String OPTIONS = "?connectTimeout=1000&socketTimeout=2000&useLocalSessionState=true"
            + "&cachePrepStmts=true&connectionTimeZone=SERVER&openTelemetry=DISABLED"
            // Sends related statements in one round trip. Client input is always a parameter, never part of the SQL.
            + "&allowMultiQueries=true"
            // A host that vanishes leaves open transactions and their locks behind.
            + "&sessionVariables=wait_timeout=30,innodb_lock_wait_timeout=1"
            // Local time is ambiguous when daylight saving time ends.
            + ",time_zone='%2B00:00'";

    /** Altering a large table takes much longer than any request. */
    private static final String SCHEMA_CHANGE_OPTIONS =
            "?connectTimeout=5000&socketTimeout=3600000&useLocalSessionState=true&openTelemetry=DISABLED";

    /** How long connection attempts continue after a caller's request. A caller waits at most a second. */
    private static final long DEMAND_WINDOW_NANOS = 2_000_000_000;

    private static final long MIN_PAUSE_NANOS = 10_000_000;
    private static final long MAX_PAUSE_NANOS = 100_000_000;

    /** The divisor for the pause between attempts: a pause lengthens an outage by at most 5%. */
    private static final int BACKOFF_DIVISOR = 20;

    private static final long POLL_MILLIS = 100;

    private final DnsResolver resolver;
    private final HostPort target;
    private final String options;
    private final @Nullable CaTrustStore trustStore;
    private final Properties account = new Properties();

    /** The address of the latest connection; empty before the first. */
    private volatile String lastAddress = "";

    private volatile long lastDemandNanos = System.nanoTime() - DEMAND_WINDOW_NANOS;
    private volatile @Nullable SQLException lastFailure;
    private volatile Runnable moveListener = () -> {};

    /**
     * Creates the data source for one group.
     *
     * @param trustStore the CA of the servers' certificates; if null, the password is sent to any server that responds
     */
    GroupDataSource(DnsResolver resolver, HostPort target, Credentials credentials, @Nullable CaTrustStore trustStore) {
        this.resolver = resolver;
        this.trustStore = trustStore;
        this.target = target;
        this.options = OPTIONS;
        account.setProperty("user", credentials.user());
        account.setProperty("password", credentials.password());
        account.setProperty("sslMode", trustStore == null ? "PREFERRED" : "VERIFY_IDENTITY");
        account.setProperty("allowPublicKeyRetrieval", Boolean.toString(trustStore == null));
        account.setProperty("fallbackToSystemTrustStore", "false");
    }

    private GroupDataSource(GroupDataSource original, String options) {
        this.resolver = original.resolver;
        this.trustStore = original.trustStore;
        this.target = original.target;
        this.options = options;
        account.putAll(original.account);
    }

    /** A data source for the same group whose statements may take an hour. */
    DataSource forSchemaChanges() {
        return new GroupDataSource(this, SCHEMA_CHANGE_OPTIONS);
    }

    /** Sets the action to run before connecting to a server that has replaced the previous one in DNS. */
    void setMoveListener(Runnable listener) {
        moveListener = listener;
    }

    /** Records that a caller is waiting for a connection. */
    void recordDemand() {
        lastDemandNanos = System.nanoTime();
    }

    /** The failure of the latest connection attempt; null if it succeeded. */
    @Nullable
    SQLException lastFailure() {
        return lastFailure;
    }

    /**
     * Retries until it connects or no caller is waiting. The pool's own back-off grows to 5 s, which would prolong an
     * outage.
     */
    @Override
    public Connection getConnection() throws SQLException {
        long startNanos = System.nanoTime();
        while (true) {
            try {
                Connection connection = connect();
                lastFailure = null;
                return connection;
            } catch (SQLException e) {
                lastFailure = e;
                long now = System.nanoTime();
                if (now - lastDemandNanos > DEMAND_WINDOW_NANOS
                        || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                LockSupport.parkNanos(
                        Math.min(MAX_PAUSE_NANOS, MIN_PAUSE_NANOS + (now - startNanos) / BACKOFF_DIVISOR));
            }
        }
    }

    private Connection connect() throws SQLException {
        List<String> addresses;
        try {
            addresses = resolver.resolveAll(target.host());
        } catch (IOException e) {
            throw new SQLException("cannot resolve " + target.host() + ": " + e.getMessage(), "08001", e);
        }
        Properties properties = account;
        if (trustStore != null) {
            try {
                properties = trustStore.withTrustStore(account);
            } catch (IOException e) {
                throw new SQLException(String.valueOf(e.getMessage()), "08001", e);
            }
        }
        if (hasMoved(addresses)) {
            // Once lastAddress changes, polling can no longer detect this move.
            moveListener.run();
        }
        String address = addresses.get(0);
        lastAddress = address;
        return connectUnlessMoved("jdbc:mysql://" + new HostPort(address, target.port()) + "/" + options, properties);
    }

    /**
     * Connects, but aborts if the name starts resolving to another server. Otherwise a hung server would block this
     * thread for 2 s.
     */
    private Connection connectUnlessMoved(String url, Properties properties) throws SQLException {
        CompletableFuture<Connection> future = new CompletableFuture<>();
        DaemonThreads.create("connection-opener", () -> {
                    try {
                        Connection connection = DriverManager.getConnection(url, properties);
                        if (!future.complete(connection)) {
                            connection.close();
                        }
                    } catch (SQLException | RuntimeException e) {
                        future.completeExceptionally(e);
                    }
                })
                .start();
        while (true) {
            try {
                return future.get(POLL_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException e) {
                if (hasMoved() && future.cancel(false)) {
                    throw new SQLException(target.host() + " now resolves to another address", "08001", e);
                }
            } catch (ExecutionException e) {
                throw e.getCause() instanceof SQLException cause ? cause : new SQLException(e.getCause());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                boolean unused = future.cancel(false);
                throw new SQLException("the service is shutting down", "08001", e);
            }
        }
    }

    /** Whether the name no longer resolves to the address of the latest connection. */
    boolean hasMoved() {
        try {
            return !lastAddress.isEmpty() && hasMoved(resolver.resolveAll(target.host()));
        } catch (IOException e) {
            return false;
        }
    }

    private boolean hasMoved(List<String> addresses) {
        return !lastAddress.isEmpty() && !addresses.contains(lastAddress);
    }

    @Override
    public Connection getConnection(String user, String password) throws SQLException {
        throw new SQLFeatureNotSupportedException("only the configured account is supported");
    }

    @Override
    public @Nullable PrintWriter getLogWriter() {
        return null;
    }

    @Override
    public void setLogWriter(@Nullable PrintWriter out) {
        // The driver has its own log.
    }

    @Override
    public void setLoginTimeout(int seconds) {
        // The URL sets connectTimeout.
    }

    @Override
    public int getLoginTimeout() {
        // A closing pool waits this long for a connection attempt in progress.
        return 2;
    }

    @Override
    public Logger getParentLogger() throws SQLFeatureNotSupportedException {
        throw new SQLFeatureNotSupportedException();
    }

    @Override
    public <T> T unwrap(Class<T> type) throws SQLException {
        throw new SQLException("no " + type);
    }

    @Override
    public boolean isWrapperFor(Class<?> type) {
        return false;
    }
}
