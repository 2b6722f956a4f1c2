package org.haarbiter.client;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Opens one socket for a driver: to the group's primary, to a reader, or to cancel a statement. */
final class PrimaryConnector {
    /** Applies the driver's socket options, and connects the socket to its address. */
    interface Dialer {
        void connect(RoutedSocket socket) throws IOException;
    }

    private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);
    private static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** For this long after a socket is closed, its driver may still be about to cancel a statement of that session. */
    private static final long LATE_KILL_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** The {@link System#nanoTime} at which this thread's {@link #openBefore} ends. */
    private static final ThreadLocal<@Nullable Long> OPEN_DEADLINE = new ThreadLocal<>();

    private final ClientSettings settings;
    private final Object configuration;
    private final int waitMillis;
    private final Dialer dialer;
    private final long startNanos = System.nanoTime();
    private final long deadline;

    /**
     * Starts the wait.
     *
     * @param configuration the driver's object with the parameters, which it passes again to cancel a statement
     * @param timeoutMillis the driver's connect or login timeout; 0 for none
     */
    PrimaryConnector(ClientSettings settings, Object configuration, int timeoutMillis, Dialer dialer) {
        this.settings = settings;
        this.configuration = configuration;
        this.waitMillis = limit(shorter(settings.waitMillis, timeoutMillis));
        this.dialer = dialer;
        this.deadline = startNanos + TimeUnit.MILLISECONDS.toNanos(waitMillis);
    }

    /**
     * True if this thread is within the driver's method. A driver tells its socket factory in no other way whether it
     * opens a session or sends a KILL.
     */
    static boolean isCalledBy(Class<?> type, String method) {
        // The type may inherit the method.
        return StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
                .walk(frames ->
                        frames.anyMatch(frame -> frame.getDeclaringClass().isAssignableFrom(type)
                                && frame.getMethodName().equals(method)));
    }

    /** Waits for a writable primary, or a reader, and connects to it. Without a route, uses the URL's host. */
    RoutedSocket openSession() throws SQLException {
        MasterWatcher watcher = MasterWatcher.acquire(settings);
        try {
            GroupRouter router = watcher.router(settings.group);
            if (settings.commitTable != null) {
                HaDataSource.expectFor(router, settings.group);
            }
            return awaitPrimary(router);
        } finally {
            // From now on the open socket keeps the watcher running.
            watcher.release();
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private RoutedSocket awaitPrimary(GroupRouter router) throws SQLException {
        IOException failure = null;
        while (true) {
            PrimaryRoute route = router.current();
            // Half of a short timeout is left for the URL's host.
            boolean early = System.nanoTime() - startNanos < (deadline - startNanos) / 2;
            Endpoint server = route != null
                    ? serverOf(router, route)
                    : early && router.awaitsFirstRoute() ? null : serverWithoutRoute(router);
            if (server != null) {
                try {
                    return open(router, server, route);
                } catch (IOException e) {
                    if (route == null && server == settings.name && router.current() == null) {
                        throw withoutRoute(router, "cannot be reached: " + e.getMessage(), e);
                    }
                    failure = e;
                }
            }
            long now = System.nanoTime();
            if (now - deadline >= 0) {
                throw router.noServer(settings, route, startNanos, failure);
            }
            // A new route ends the pause. Without one, it prolongs an outage by at most 5%.
            long waitedNanos = Math.min(now - startNanos, route == null ? Long.MAX_VALUE : now - route.receivedNanos);
            router.pause(
                    route, Math.min(deadline - now, Math.min(MAX_PAUSE_NANOS, MIN_PAUSE_NANOS + waitedNanos / 20)));
        }
    }

    /** Null if the connection must wait for another route. */
    private @Nullable Endpoint serverOf(GroupRouter router, PrimaryRoute route) {
        List<Endpoint> readers = router.readers(route, settings);
        if (readers == null) {
            return router.admitsSocket(route) ? route.primary : null;
        }
        return readers.isEmpty() ? null : router.nextReader(readers, settings);
    }

    /**
     * The last known primary may have become a replica, which a socket cannot tell. So it is used only if the URL's
     * host is certainly worse: unknown, as when the masters are its DNS servers, one member's address, or cached from
     * before the last switch.
     */
    private Endpoint serverWithoutRoute(GroupRouter router) throws SQLException {
        List<Endpoint> readers = router.readers(null, settings);
        Endpoint last = readers == null
                ? router.lastPrimary()
                : readers.isEmpty() ? null : router.nextReader(readers, settings);
        InetSocketAddress named = settings.name.resolve();
        if (last == null && named.isUnresolved()) {
            throw withoutRoute(router, "is unknown", new UnknownHostException(settings.name.host));
        }
        Endpoint former = router.recentlyReplacedPrimary();
        return last != null
                        && (named.isUnresolved()
                                || router.isMemberAddress(settings.name)
                                || (former != null && named.equals(former.resolve())))
                ? last
                : settings.name;
    }

    private SQLException withoutRoute(GroupRouter router, String fact, IOException cause) {
        return new SQLTransientConnectionException(
                "No master reports the primary of group " + settings.group + ", and the host " + settings.name.host
                        + " " + fact + ". " + router.explainMissingRoute(),
                "08001",
                cause);
    }

    private RoutedSocket open(GroupRouter router, Endpoint server, @Nullable PrimaryRoute route) throws IOException {
        IOException failure = new UnknownHostException(server.host);
        for (InetAddress host : InetAddress.getAllByName(server.host)) {
            InetSocketAddress address = new InetSocketAddress(host, server.port);
            try {
                return dial(
                        new RoutedSocket(router, settings, waitMillis, server, address, configuration, deadline),
                        route);
            } catch (IOException e) {
                failure = e;
            }
        }
        throw failure;
    }

    private RoutedSocket dial(RoutedSocket socket, @Nullable PrimaryRoute route) throws IOException {
        try {
            socket.router.register(socket, route);
            dialer.connect(socket);
            return socket;
        } catch (IOException | RuntimeException e) {
            socket.router.unregister(socket);
            socket.abandon();
            throw e;
        }
    }

    /**
     * Connects to the server of the session whose statement the driver cancels, without waiting. On another server the
     * KILL would hit an unrelated session, so this fails unless all sessions that it may concern are on the same one.
     *
     * @param host the IP address of that server; null if the driver does not tell
     */
    RoutedSocket openForKill(@Nullable String host) throws SQLException {
        MasterWatcher watcher = MasterWatcher.acquire(settings);
        try {
            GroupRouter router = watcher.router(settings.group);
            PrimaryRoute route = router.current();
            List<RoutedSocket> sessions = router.sockets().stream()
                    .filter(socket -> socket.belongsTo(configuration) && socket.wasOpenWithin(LATE_KILL_NANOS))
                    .filter(socket -> host == null || socket.host().equals(host))
                    .collect(Collectors.toList());
            if (sessions.stream().allMatch(RoutedSocket::isClosed)
                    || sessions.stream()
                                    .map(socket -> socket.address)
                                    .distinct()
                                    .count()
                            > 1) {
                throw new IOException("its server may have been replaced");
            }
            RoutedSocket session = sessions.get(0);
            return dial(
                    new RoutedSocket(router, settings, waitMillis, session.server, session.address, null, deadline),
                    route);
        } catch (IOException e) {
            throw new SQLTransientConnectionException(
                    "Cannot cancel a statement in group " + settings.group + ": " + e.getMessage() + ".", "08001", e);
        } finally {
            watcher.release();
        }
    }

    /** Opens one of the client's own connections. The deadline limits the wait for a primary, and each read. */
    static Connection openBefore(long deadline, DriverSession.Opener opener) throws SQLException {
        OPEN_DEADLINE.set(deadline);
        try {
            return opener.open();
        } finally {
            OPEN_DEADLINE.remove();
        }
    }

    /** A timeout, shortened to what {@link #openBefore} has left; 0 means none. */
    static int limit(int millis) {
        Long deadline = OPEN_DEADLINE.get();
        return deadline == null ? millis : shorter(millis, millisUntil(deadline));
    }

    /** The shorter of two timeouts, of which 0 or less means none. */
    static int shorter(int first, int second) {
        return first <= 0 || second <= 0 ? Math.max(0, Math.max(first, second)) : Math.min(first, second);
    }

    static int millisUntil(long deadline) {
        return (int) Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime()));
    }
}
