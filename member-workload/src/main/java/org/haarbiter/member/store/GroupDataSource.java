package org.haarbiter.member.store;

import java.io.IOException;
import java.io.PrintWriter;
import java.net.UnknownHostException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.haarbiter.client.MysqlSocketFactory;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.member.dns.DnsResolver;
import org.jspecify.annotations.Nullable;

/**
 * Connects to a group's primary through {@code ha-client}, or to the address that a DNS name currently resolves to.
 * Thread-safe.
 */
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

    /** As long as the pool's timeout. The executor decides whether a request waits any longer. */
    private static final String WAIT_MILLIS = "1000";

    private final DnsResolver resolver;
    private final HostPort target;
    private final String options;
    private final @Nullable CaTrustStore trustStore;
    private final Properties account = new Properties();

    /** The parameters of {@code ha-client}; empty to use only DNS. */
    private final Properties routing = new Properties();

    private volatile long lastDemandNanos = System.nanoTime() - DEMAND_WINDOW_NANOS;
    private volatile @Nullable SQLException lastFailure;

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
        routing.putAll(original.routing);
    }

    /** A data source for the same group whose statements may take an hour. */
    DataSource forSchemaChanges() {
        return new GroupDataSource(this, SCHEMA_CHANGE_OPTIONS);
    }

    /**
     * Makes the connections follow the primary that these masters announce. Call it before the first connection.
     *
     * @param clusterPin empty if the masters have no TLS
     * @param defaultGroup the arbiter's name for the group, unless the target's name begins with {@code GROUP-rw}
     */
    void followPrimary(List<HostPort> masters, @Nullable Credentials login, String clusterPin, String defaultGroup) {
        routing.setProperty("socketFactory", MysqlSocketFactory.class.getName());
        routing.setProperty(
                "haMasters", masters.stream().map(HostPort::toString).collect(Collectors.joining(",")));
        routing.setProperty("haWaitMillis", WAIT_MILLIS);
        // Always explicit, because the URL may name an address in place of the target.
        String label = target.host().split("\\.", 2)[0];
        routing.setProperty("haGroup", label.endsWith("-rw") ? label.replaceFirst("-rw$", "") : defaultGroup);
        if (login != null) {
            routing.setProperty("haPassword", login.password());
        }
        if (!clusterPin.isEmpty()) {
            routing.setProperty("haCluster", clusterPin);
        }
    }

    /** Whether the connections use {@code ha-client}. */
    boolean followsPrimary() {
        return !routing.isEmpty();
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
        Properties properties = new Properties();
        properties.putAll(routing);
        try {
            properties.putAll(trustStore == null ? account : trustStore.withTrustStore(account));
        } catch (IOException e) {
            throw new SQLException(ErrorText.of(e), "08001", e);
        }
        if (followsPrimary()) {
            try {
                return DriverManager.getConnection("jdbc:mysql://" + target + "/" + options, properties);
            } catch (SQLException e) {
                // Without masters it asks the system's resolver, and the configured DNS servers may know more.
                if (Stream.<Throwable>iterate(e, Objects::nonNull, Throwable::getCause)
                        .noneMatch(UnknownHostException.class::isInstance)) {
                    throw e;
                }
            }
        }
        try {
            HostPort address = new HostPort(resolver.resolveAll(target.host()).get(0), target.port());
            return DriverManager.getConnection("jdbc:mysql://" + address + "/" + options, properties);
        } catch (IOException e) {
            throw new SQLException("cannot resolve " + target.host() + ": " + ErrorText.of(e), "08001", e);
        }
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
