package org.haarbiter.member.store;

import java.io.IOException;
import java.io.PrintWriter;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.Logger;
import javax.sql.DataSource;
import org.haarbiter.member.Threads;
import org.haarbiter.member.names.Names;
import org.haarbiter.settings.Credentials;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/** Connects to wherever the group's name leads at that moment. For any thread. */
final class GroupSource implements DataSource {
    /** The driver's options. A server that hangs must not hold a thread for ever, and a crowded host needs some time to accept. */
    private static final String OPTIONS = "?connectTimeout=1000&socketTimeout=2000&useLocalSessionState=true"
            + "&cachePrepStmts=true&connectionTimeZone=SERVER&openTelemetry=DISABLED"
            // What belongs together goes together. Whatever a client sent is a value, never a part of a statement.
            + "&allowMultiQueries=true"
            // A host that vanishes leaves transactions behind, and their locks.
            + "&sessionVariables=wait_timeout=30,innodb_lock_wait_timeout=1";

    /** How long a connection counts as wanted. No caller waits for longer than a second, see the pool. */
    private static final long WANTED_NANOS = 2_000_000_000;

    private static final long LEAST_PAUSE_NANOS = 10_000_000;
    private static final long MOST_PAUSE_NANOS = 100_000_000;

    /** The divisor for the pause between attempts: a pause adds a twentieth to an outage. */
    private static final int SHARE = 20;

    private static final long LOOK_MILLIS = 100;

    private final Names names;
    private final Endpoint writes;
    private final @Nullable Authority authority;
    private final Properties account = new Properties();

    /** The address that the newest connection went to; empty before the first. */
    private volatile String last = "";

    private volatile long wantedNanos = System.nanoTime() - WANTED_NANOS;
    private volatile @Nullable SQLException problem;

    /**
     * Creates the source for one group.
     *
     * @param authority the authority of the servers' certificates; null if any server that answers gets the password
     */
    GroupSource(Names names, Endpoint writes, Credentials credentials, @Nullable Authority authority) {
        this.names = names;
        this.authority = authority;
        this.writes = writes;
        account.setProperty("user", credentials.user());
        account.setProperty("password", credentials.password());
        account.setProperty("sslMode", authority == null ? "PREFERRED" : "VERIFY_IDENTITY");
        account.setProperty("allowPublicKeyRetrieval", Boolean.toString(authority == null));
        account.setProperty("fallbackToSystemTrustStore", "false");
    }

    /** Notes that a caller waits for a connection. */
    void want() {
        wantedNanos = System.nanoTime();
    }

    /** Why there is no connection; null where the newest attempt has made one. */
    @Nullable
    SQLException problem() {
        return problem;
    }

    /**
     * Tries until it has a connection, or nobody waits any more. The pool itself would pause ever longer, up to 5 s, while the group
     * is already back.
     */
    @Override
    public Connection getConnection() throws SQLException {
        long began = System.nanoTime();
        while (true) {
            try {
                Connection made = connect();
                problem = null;
                return made;
            } catch (SQLException e) {
                problem = e;
                long now = System.nanoTime();
                if (now - wantedNanos > WANTED_NANOS || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                LockSupport.parkNanos(Math.min(MOST_PAUSE_NANOS, LEAST_PAUSE_NANOS + (now - began) / SHARE));
            }
        }
    }

    private Connection connect() throws SQLException {
        String address;
        try {
            address = names.address(writes.host());
        } catch (IOException e) {
            throw new SQLException("where " + writes.host() + " leads isn't known: " + e.getMessage(), "08001", e);
        }
        Properties with = account;
        if (authority != null) {
            try {
                with = authority.trustedBy(account);
            } catch (IOException e) {
                throw new SQLException(String.valueOf(e.getMessage()), "08001", e);
            }
        }
        last = address;
        return following("jdbc:mysql://" + new Endpoint(address, writes.port()) + "/" + OPTIONS, with);
    }

    /** Connects, but gives up if the name moves to another server. Otherwise a server that hangs would hold this thread for 2 s. */
    private Connection following(String url, Properties with) throws SQLException {
        CompletableFuture<Connection> made = new CompletableFuture<>();
        Threads.daemon("connects", () -> {
                    try {
                        Connection connection = DriverManager.getConnection(url, with);
                        if (!made.complete(connection)) {
                            connection.close();
                        }
                    } catch (SQLException | RuntimeException e) {
                        made.completeExceptionally(e);
                    }
                })
                .start();
        while (true) {
            try {
                return made.get(LOOK_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException e) {
                if (hasMoved() && made.cancel(false)) {
                    throw new SQLException(writes.host() + " leads elsewhere now", "08001", e);
                }
            } catch (ExecutionException e) {
                throw e.getCause() instanceof SQLException cause ? cause : new SQLException(e.getCause());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                boolean unused = made.cancel(false);
                throw new SQLException("the service ends", "08001", e);
            }
        }
    }

    /** Whether the name leads to another server than the newest connection went to. */
    boolean hasMoved() {
        try {
            return !last.isEmpty() && !names.address(writes.host()).equals(last);
        } catch (IOException e) {
            return false;
        }
    }

    @Override
    public Connection getConnection(String user, String password) throws SQLException {
        throw new SQLFeatureNotSupportedException("the account is that of the settings");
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
        // The address has connectTimeout.
    }

    @Override
    public int getLoginTimeout() {
        // So long a pool that is closed waits for a connection that is being made.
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
