package org.haarbiter.client;

import java.io.PrintWriter;
import java.lang.System.Logger.Level;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.Collections;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * Wraps the pool of one group, so that a switchover fails no short transaction. The pool's URL must name {@link
 * MysqlSocketFactory} or {@link MariadbSocketFactory}, and has all settings. Thread-safe.
 *
 * <pre>
 * DataSource orders = new HaDataSource(pool);
 * </pre>
 *
 * <p>A switchover waits briefly for the borrowed connections, and {@link #getConnection()} waits for the switch. A
 * connection that is held across a switch fails with an SQLSTATE that begins with 08; close it, and borrow another.
 *
 * <p>If the URL's host is the read name or a traffic class, a switchover and this class do not wait for each other, and
 * only connections to the servers that the masters offer for that name are handed out.
 *
 * <p>If the URL has {@code haCommitTable} and the connection is lost, {@link Connection#commit} returns only if the
 * transaction has committed. It throws SQLSTATE 40001 if no part of it has, and 08007 if that is unknown.
 */
public final class HaDataSource implements DataSource, AutoCloseable {
    /** The name for which {@link Connection#getClientInfo(String)} returns the address of the connection's server. */
    public static final String SERVER_HOST = "haServerHost";

    private static final System.Logger LOG = System.getLogger(HaDataSource.class.getName());

    /** A pool may open its connections this long before the application wraps it. */
    private static final long WRAPPING_SECONDS = 10;

    /** The instances that have not borrowed yet, and so may be for any group. */
    private static final Set<HaDataSource> UNUSED =
            Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** More than a pool has. A pool that hands out further closed connections does not drop them. */
    private static final int DISCARDS_WITHOUT_PAUSE = 1_000;

    private interface Source {
        Connection get() throws SQLException;
    }

    private final DataSource pool;
    private final PoolAdapter adapter;

    /** Of the latest connection; null before the first. */
    private volatile @Nullable GroupAccess latest;

    /**
     * Wraps a pool, or any other data source, without connecting.
     *
     * @param pool is closed by {@link #close}
     */
    public HaDataSource(DataSource pool) {
        this.pool = Objects.requireNonNull(pool, "pool");
        this.adapter = new PoolAdapter(pool);
        UNUSED.add(this);
    }

    /** Warns once if the group's connections have a commit table that no instance uses. */
    static void expectFor(GroupRouter router, String group) {
        if (!router.expectsWrapper.getAndSet(true)) {
            CompletableFuture.delayedExecutor(WRAPPING_SECONDS, TimeUnit.SECONDS, Runnable::run)
                    .execute(() -> {
                        if (UNUSED.isEmpty() && !router.hasWrapper) {
                            LOG.log(
                                    Level.WARNING,
                                    "haCommitTable has no effect for group " + group
                                            + ", because no HaDataSource wraps its pool. Use new HaDataSource(pool).");
                        }
                    });
        }
    }

    /**
     * Borrows a connection to the primary. During a switch it first waits, for at most the shortest of {@code
     * haWaitMillis}, the driver's connect and login timeouts, and the pool's timeout.
     *
     * @throws SQLException with SQLSTATE 08001 after that wait, with HY024 if the pool's URL lacks the socket factory
     *     or its commit table is not InnoDB, or as the pool does
     */
    @Override
    public Connection getConnection() throws SQLException {
        return borrow(pool::getConnection);
    }

    /** Like {@link #getConnection()}, if the pool supports other accounts. */
    @Override
    public Connection getConnection(String user, String password) throws SQLException {
        return borrow(() -> pool.getConnection(user, password));
    }

    @SuppressWarnings("ReferenceEquality")
    private Connection borrow(Source source) throws SQLException {
        long startNanos = System.nanoTime();
        for (int attempt = 0; ; attempt++) {
            GroupAccess known = latest;
            PrimaryRoute route = known == null ? null : awaitAdmission(known, startNanos, attempt);
            boolean nested = known != null && known.router.beginNestedBorrow();
            try {
                Connection connection = adopt(source.get());
                if (connection != null) {
                    return connection;
                } else if (latest == null && attempt > DISCARDS_WITHOUT_PAUSE) {
                    throw ClientSettings.invalid("The pool hands out only closed connections. Let it validate them.");
                }
            } catch (SQLException e) {
                // A switch may have interrupted the login.
                if (known == null
                        || known.router.current() == route
                        || !BorrowedConnection.isConnectionError(e)
                        || nanosLeft(known, startNanos) <= 0) {
                    throw e;
                }
                LOG.log(Level.DEBUG, "Borrowing again after a switch", e);
            } finally {
                if (known != null && nested) {
                    known.router.endNestedBorrow();
                }
            }
        }
    }

    /** Waits until no switch is in progress, and returns the route; null if there is none. */
    private @Nullable PrimaryRoute awaitAdmission(GroupAccess known, long startNanos, int attempt) throws SQLException {
        GroupRouter router = known.router;
        boolean pauses = attempt > DISCARDS_WITHOUT_PAUSE;
        while (true) {
            PrimaryRoute route = router.current();
            if (!pauses && (router.readers(route, known.settings) != null || router.admitsBorrower(route))) {
                return route;
            }
            long leftNanos = nanosLeft(known, startNanos);
            if (leftNanos <= 0) {
                throw router.noServer(known.settings, route, startNanos, null);
            }
            if (route != null) {
                PromotionProbe.startOnce(known, route);
            }
            // A route can also expire without a message.
            router.pause(route, Math.min(leftNanos, RETRY_NANOS));
            pauses = false;
        }
    }

    private long nanosLeft(GroupAccess known, long startNanos) {
        int millis = PrimaryConnector.shorter(known.waitMillis, adapter.timeoutMillis());
        return startNanos + TimeUnit.MILLISECONDS.toNanos(millis) - System.nanoTime();
    }

    /** Wraps a connection of the pool, or gives it back and returns null if it cannot be used now. */
    private @Nullable Connection adopt(Connection pooled) throws SQLException {
        DriverSession session;
        RoutedSocket socket;
        try {
            session = DriverSession.of(pooled);
            if (session == null) {
                throw ClientSettings.invalid("HaDataSource needs a pool whose URL has haMasters and socketFactory="
                        + "org.haarbiter.client.MysqlSocketFactory, or MariadbSocketFactory for jdbc:mariadb.");
            }
            socket = RoutedSocket.of(session.connection);
            GroupAccess known = latest;
            if (known != null && socket != null && !known.settings.group.equals(socket.settings.group)) {
                // A switch of one group would hold the borrowers of the other.
                throw ClientSettings.invalid("HaDataSource needs a pool of one group, got connections to "
                        + known.settings.group + " and " + socket.settings.group + ". Wrap each group's pool.");
            }
        } catch (SQLException | RuntimeException e) {
            try (pooled) {
                throw e;
            }
        }
        if (socket == null) {
            PoolAdapter.discard(pooled, session.connection);
            return null;
        }
        socket.router.hasWrapper = true;
        if (latest == null) {
            UNUSED.remove(this);
        }
        latest = new GroupAccess(socket, session);
        return BorrowedConnection.open(pooled, session, socket);
    }

    /**
     * Closes the pool, if it is {@link AutoCloseable} or has a public method {@code close()}.
     *
     * @throws SQLException if that fails
     */
    @Override
    public void close() throws SQLException {
        UNUSED.remove(this);
        adapter.close();
    }

    @Override
    public @Nullable PrintWriter getLogWriter() throws SQLException {
        return pool.getLogWriter();
    }

    @Override
    public void setLogWriter(PrintWriter writer) throws SQLException {
        pool.setLogWriter(writer);
    }

    @Override
    public int getLoginTimeout() throws SQLException {
        return pool.getLoginTimeout();
    }

    @Override
    public void setLoginTimeout(int seconds) throws SQLException {
        pool.setLoginTimeout(seconds);
    }

    @Override
    public Logger getParentLogger() throws SQLFeatureNotSupportedException {
        return pool.getParentLogger();
    }

    @Override
    public <T> T unwrap(Class<T> type) throws SQLException {
        return type.isInstance(this) ? type.cast(this) : type.isInstance(pool) ? type.cast(pool) : pool.unwrap(type);
    }

    @Override
    public boolean isWrapperFor(Class<?> type) throws SQLException {
        return type.isInstance(this) || type.isInstance(pool) || pool.isWrapperFor(type);
    }
}
