package org.haarbiter.client;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.security.cert.CertificateException;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Holds one connection to a group's primary, and replaces it after a switch. For one thread at a time; any thread may
 * abort it.
 */
final class PrimaryConnector {
    /** Prepares the session of a new connection. */
    interface Initializer {
        void initialize(ServerConnection server) throws SQLException;
    }

    /** The connect timeout for a primary that no master vouches for, after which the URL's host is tried. */
    private static final int LAST_PRIMARY_CONNECT_MILLIS = 1_000;

    private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);
    private static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Too many connections, for the server or the account. Waiting would hide that from the operator. */
    private static final String REJECTED = "08004";

    private final ClientSettings settings;
    private final GroupRouter router;
    private final Initializer initializer;
    private volatile @Nullable ServerConnection server;
    private volatile boolean closed;

    PrimaryConnector(ClientSettings settings, GroupRouter router, Initializer initializer) {
        this.settings = settings;
        this.router = router;
        this.initializer = initializer;
    }

    /** The connection, which may lead to a former primary; null if there is none or it is closed. */
    @Nullable
    ServerConnection existing() {
        ServerConnection current = server;
        return current == null || current.isClosed() ? null : current;
    }

    /** The {@link System#nanoTime} until which a request that starts now may wait for a primary. */
    long deadline() {
        return System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(settings.waitMillis);
    }

    /**
     * Waits until no switch is in progress, and returns a connection to the primary. The caller must call
     * {@link GroupRouter#end} when its transaction is over.
     *
     * @param writable true to also wait while the primary is read-only without a switch, when it could otherwise serve
     *     reads
     */
    ServerConnection begin(boolean writable, long deadline) throws SQLException {
        long startNanos = System.nanoTime();
        SQLException failure = null;
        while (true) {
            if (closed) {
                throw RoutedConnection.closedError("The connection is closed.");
            }
            PrimaryRoute route = router.current();
            if (route == null ? !router.awaitsFirstRoute() : router.admits(route)) {
                try {
                    ServerConnection ready = attempt(route, writable, deadline);
                    if (ready != null && router.tryBegin(this, route)) {
                        return ready;
                    }
                } catch (SQLException e) {
                    ServerConnection failed = discard();
                    if (!isTransient(e) && (failed == null || !failed.isSuperseded())) {
                        throw e;
                    }
                    failure = e;
                } catch (RuntimeException e) {
                    // Its session may be incomplete.
                    discard();
                    throw e;
                }
            }
            long now = System.nanoTime();
            if (now - deadline >= 0) {
                throw new SQLTransientConnectionException(
                        "Group " + settings.group + " has had no usable primary for "
                                + TimeUnit.NANOSECONDS.toMillis(now - startNanos) + " ms: "
                                + (route == null ? "no master reports one" : route)
                                + ". Run 'hactl why " + settings.group + "'.",
                        "08001",
                        failure);
            }
            // A new route ends the pause. Without one, it prolongs an outage by at most 5%.
            long waitedNanos = Math.min(now - startNanos, route == null ? Long.MAX_VALUE : now - route.receivedNanos);
            router.pause(route, Math.min(MAX_PAUSE_NANOS, MIN_PAUSE_NANOS + waitedNanos / 20));
        }
    }

    /** Returns null if the server is not ready yet. */
    private @Nullable ServerConnection attempt(@Nullable PrimaryRoute route, boolean writable, long deadline)
            throws SQLException {
        ServerConnection current = existing();
        if (current == null || (route != null && !current.address.equals(route.primary))) {
            discard();
            current = route == null ? openWithoutRoute(deadline) : open(route.primary, route, millisUntil(deadline));
            initializer.initialize(current);
        }
        if (route != null && route.state == PrimaryRoute.State.PROMOTING && !router.isPromoted(route, current)) {
            return null;
        }
        if (writable && !current.isWritable()) {
            if (route == null) {
                discard();
            }
            return null;
        }
        return current;
    }

    /**
     * Prefers the last known primary: the name may be cached from before a switch, and its DNS servers may be the
     * masters.
     */
    private ServerConnection openWithoutRoute(long deadline) throws SQLException {
        Endpoint last = router.lastPrimary();
        SQLException lastFailure = null;
        if (last != null) {
            try {
                ServerConnection candidate = open(last, null, LAST_PRIMARY_CONNECT_MILLIS);
                if (candidate.isWritable()) {
                    return candidate;
                }
            } catch (SQLException e) {
                lastFailure = e;
            }
            discard();
        }
        InetSocketAddress named = settings.name.resolve();
        if (named.isUnresolved()) {
            UnknownHostException unknown = new UnknownHostException(settings.name.host);
            if (last != null) {
                // The last primary may only be restarting, so this is worth waiting for.
                unknown.initCause(lastFailure != null ? lastFailure : new IOException(last + " is read-only"));
            }
            throw new SQLTransientConnectionException(
                    "No master reports the primary of group " + settings.group + ", and the host " + settings.name.host
                            + " is unknown. " + router.explainMissingRoute(),
                    "08001",
                    unknown);
        }
        ServerConnection opened =
                open(new Endpoint(named.getAddress().getHostAddress(), named.getPort()), null, millisUntil(deadline));
        if (last != null && !last.equals(opened.address) && opened.isWritable()) {
            router.forgetLastPrimary();
        }
        return opened;
    }

    @SuppressWarnings("ReferenceEquality")
    private ServerConnection open(Endpoint address, @Nullable PrimaryRoute route, int connectMillis)
            throws SQLException {
        ServerConnection opening = new ServerConnection(router, address, connectMillis);
        server = opening;
        opening.register();
        if (closed || router.current() != route) {
            // It was not registered in time to be closed.
            opening.supersede();
        }
        opening.open(settings);
        return opening;
    }

    static int millisUntil(long deadline) {
        return (int) Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime()));
    }

    /** False for an error that a switch will not end, such as a wrong password or certificate. */
    private static boolean isTransient(SQLException error) {
        // The drivers also use the SQLSTATE of a lost connection when they reject a server themselves.
        boolean reported = error.getErrorCode() > 0;
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause instanceof CertificateException
                    || (cause instanceof UnknownHostException && cause.getCause() == null)) {
                return false;
            }
            reported |= cause instanceof IOException;
        }
        return reported && ServerConnection.isConnectionError(error) && !REJECTED.equals(error.getSQLState());
    }

    /** Gives up the connection, so that the next request opens another. Returns it; null if there was none. */
    @Nullable
    ServerConnection discard() {
        ServerConnection current = server;
        server = null;
        if (current != null) {
            current.abandon();
        }
        return current;
    }

    /** Closes the connection for good; with {@code abort}, without waiting for a running statement. */
    void close(boolean abort) {
        closed = true;
        ServerConnection current = server;
        if (current != null && abort) {
            current.abandon();
        } else if (current != null) {
            current.close();
        }
    }

    boolean isClosed() {
        return closed;
    }
}
