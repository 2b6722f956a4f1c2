package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What this process knows of one group's primary, and its sockets and borrowed connections there. Thread-safe.
 *
 * <p>Invariant: a route is used only while {@link RouteSelector} finds it current. Otherwise the connections are left
 * alone, as if there were no client.
 */
final class GroupRouter {
    private static final System.Logger LOG = System.getLogger(GroupRouter.class.getName());

    /** Twice the time for which the JVM caches a name. */
    private static final long STALE_NAME_NANOS = TimeUnit.SECONDS.toNanos(60);

    /** True once a connection has had {@code haCommitTable}, which needs an {@link HaDataSource}. */
    final AtomicBoolean expectsWrapper = new AtomicBoolean();

    volatile boolean hasWrapper;

    private final String group;
    private final MasterWatcher watcher;
    private final long createdNanos = System.nanoTime();

    // Not a monitor, on which a waiting virtual thread would block its carrier.
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();

    private final RouteSelector selector;

    /** Weak, so that a connection that the application has dropped is collected. It includes closed sockets. */
    private final Set<RoutedSocket> sockets = Collections.newSetFromMap(new WeakHashMap<>());

    /** The masters that wait for this process's transactions, with the epoch of the switchover. */
    private final Map<MasterLink, Long> draining = new HashMap<>();

    /** The borrowed connections whose sockets are open, and the threads that have borrowed them. */
    private final Map<BorrowedConnection, Thread> borrowed = new WeakHashMap<>();

    /** The threads that have a borrowed connection, and wait for the pool to give them another. */
    private int nestedBorrowers;

    /** The route that all sockets have been checked against; null if one has been opened without a route since. */
    private @Nullable PrimaryRoute enforced;

    /** By the URL's host, the number of the reader that is next. */
    private final Map<String, Integer> turns = new HashMap<>();

    /** The readers that have been probed since they were last offered. */
    private final Set<InetSocketAddress> probedReaders = new HashSet<>();

    // The last routes for which a probe has started, and has succeeded.
    private @Nullable PrimaryRoute probed;
    private @Nullable PrimaryRoute promoted;

    /** The last route during which a write was rejected. */
    private @Nullable PrimaryRoute fenced;

    private @Nullable Endpoint formerPrimary;
    private long replacedNanos;

    private @Nullable PrimaryRoute newest;
    private @Nullable Endpoint lastPrimary;

    GroupRouter(String group, MasterWatcher watcher) {
        this.group = group;
        this.watcher = watcher;
        this.selector = new RouteSelector(group, watcher.masters());
    }

    /** Handles a master's message. The route is null if the group is not managed. */
    void onRoute(MasterLink link, @Nullable PrimaryRoute route) {
        select(() -> {
            if (route != null && route.state == PrimaryRoute.State.DRAINING) {
                draining.put(link, route.epoch);
            }
            selector.onRoute(link.status, route, System.nanoTime());
        });
    }

    void onMastersChanged() {
        select(() -> selector.reconsider(System.nanoTime()));
    }

    /** Gives the selector an input, and follows its result. */
    @SuppressWarnings("ReferenceEquality")
    private void select(Runnable input) {
        update(() -> {
            input.run();
            if (selector.selected() != newest) {
                follow(selector.selected());
            }
            PrimaryRoute route = confirmedRoute();
            if (route != null && route != enforced) {
                enforced = route;
                sockets.forEach(socket -> closeIfReplaced(socket, route));
                // A connection that is never given back delays only one switchover.
                borrowed.keySet().removeIf(connection -> connection.socket.isClosed());
            }
        });
    }

    private void follow(@Nullable PrimaryRoute route) {
        if (route != null && newest != null && !newest.primary.equals(route.primary)) {
            formerPrimary = newest.primary;
            replacedNanos = System.nanoTime();
        }
        newest = route;
        lastPrimary = route != null && route.state == PrimaryRoute.State.STEADY ? route.primary : null;
    }

    /**
     * Also closes a socket from the time without a route that reaches the primary through a proxy or a virtual IP,
     * which looks like one to a replica. Its successor connects directly. A reader may finish its work on a server that
     * is no longer offered, unless that server is lost.
     */
    private void closeIfReplaced(RoutedSocket socket, PrimaryRoute route) {
        List<Endpoint> readers = readers(route, socket.settings);
        if (readers != null) {
            if (readers.stream().noneMatch(socket::leadsTo)
                    && route.reads.healthy.stream().noneMatch(socket::leadsTo)) {
                closeIfLost(socket);
            } else {
                probedReaders.remove(socket.address);
            }
        } else if (route.state == PrimaryRoute.State.SEALING
                || (route.state != PrimaryRoute.State.DRAINING && !socket.leadsTo(route.primary))) {
            socket.abandon();
        }
    }

    /** Probes once until the server is offered again, because it counts the probe towards max_connect_errors. */
    private void closeIfLost(RoutedSocket reader) {
        InetSocketAddress address = reader.address;
        if (!reader.isClosed() && probedReaders.add(address)) {
            new ReaderProbe(
                            address,
                            () -> sockets().stream()
                                    .filter(socket -> socket.address.equals(address) && socket.isForReads())
                                    .forEach(RoutedSocket::abandon))
                    .start();
        }
    }

    /**
     * The master's earlier route is outdated, and the new one cannot be followed. So the master vouches for none until
     * its next one.
     */
    void onUnknownState(MasterLink link, String state) {
        LOG.log(
                Level.WARNING,
                "Group " + group + " is in the state '" + state
                        + "', which this ha-client does not know, so its connections are not routed meanwhile. Upgrade ha-client.");
        select(() -> selector.withdraw(link.status, System.nanoTime()));
    }

    void onDisconnected(MasterLink link) {
        select(() -> selector.withdraw(link.status, System.nanoTime()));
    }

    /** The route to use; null if no master vouches for one. */
    @Nullable
    PrimaryRoute current() {
        return locked(this::confirmedRoute);
    }

    private @Nullable PrimaryRoute confirmedRoute() {
        return selector.current(System.nanoTime());
    }

    /** True while the masters have had no time to report the group's first route. */
    boolean awaitsFirstRoute() {
        return !locked(selector::isDecided) && watcher.expectsFirstRoute(createdNanos);
    }

    /** A sentence for the operator if {@link #current} is null. */
    String explainMissingRoute() {
        return Objects.requireNonNullElse(
                watcher.explainMissingQuorum(), "The masters manage no SQL group of this name, or disagree about it.");
    }

    /**
     * The servers that this route offers for a URL whose host is the read name or a traffic class; null if the host
     * stands for the primary.
     *
     * @param route null for the newest route, even if no master vouches for it
     */
    @Nullable
    List<Endpoint> readers(@Nullable PrimaryRoute route, ClientSettings settings) {
        PrimaryRoute known = route != null ? route : locked(() -> newest);
        return (known == null ? ReadRoutes.NONE : known.reads).serversFor(group, settings.name.host);
    }

    /** Takes these servers in turn. The first is random, so that processes with one connection are spread too. */
    Endpoint nextReader(List<Endpoint> readers, ClientSettings settings) {
        int turn = locked(() ->
                turns.merge(settings.name.host, ThreadLocalRandom.current().nextInt(), (last, unused) -> last + 1));
        return readers.get(Math.floorMod(turn, readers.size()));
    }

    /** The primary of the newest route, unless it is known to be replaced. */
    @Nullable
    Endpoint lastPrimary() {
        return locked(() -> lastPrimary);
    }

    /** The primary before the last switch, while a cached name may still lead to it. */
    @Nullable
    Endpoint recentlyReplacedPrimary() {
        return locked(() -> System.nanoTime() - replacedNanos < STALE_NAME_NANOS ? formerPrimary : null);
    }

    /** True if the masters have named this address as a member's, so that it does not follow a switch. */
    boolean isMemberAddress(Endpoint address) {
        return locked(
                () -> address.equals(formerPrimary) || (newest != null && newest.reads.healthy.contains(address)));
    }

    /** False if that is unknown. */
    boolean isLossless() {
        return locked(() -> newest != null && newest.lossless);
    }

    /** Waits for up to this time, unless the {@link #current} route is no longer the given one. */
    @SuppressWarnings({"ReferenceEquality", "WaitNotInLoop"})
    void pause(@Nullable PrimaryRoute seen, long nanos) throws SQLException {
        lock.lock();
        try {
            if (confirmedRoute() == seen) {
                changed.awaitNanos(nanos);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SQLTransientConnectionException(
                    "The wait for the primary of group " + group + " was interrupted.", "08001", e);
        } finally {
            lock.unlock();
        }
    }

    /** The error at the end of a wait that began at this {@link System#nanoTime}. */
    SQLException noServer(
            ClientSettings settings, @Nullable PrimaryRoute route, long startNanos, @Nullable Exception cause) {
        return new SQLTransientConnectionException(
                "Group " + group + " has had no usable "
                        + (readers(route, settings) == null ? "primary" : "server at " + settings.name.host) + " for "
                        + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos) + " ms: "
                        + (route == null ? "no master reports one" : route) + ". Run 'hactl why " + group + "'.",
                "08001",
                cause);
    }

    /**
     * True if a new socket may connect to this route's primary. During a drain, the pool may have to open one for a
     * nested borrower, on a thread of its own.
     */
    boolean admitsSocket(PrimaryRoute route) {
        return isWritable(route)
                || PromotionProbe.isProbing(route)
                || (route.state == PrimaryRoute.State.DRAINING && locked(() -> nestedBorrowers > 0));
    }

    @SuppressWarnings("ReferenceEquality")
    private boolean isWritable(PrimaryRoute route) {
        return route.state == PrimaryRoute.State.STEADY || locked(() -> promoted == route);
    }

    /** True only at the first call for a route. */
    @SuppressWarnings("ReferenceEquality")
    boolean claimProbe(PrimaryRoute route) {
        return locked(() -> {
            boolean first = probed != route;
            probed = route;
            return first;
        });
    }

    /** The primary of this route has been seen to accept writes. */
    void onWritable(PrimaryRoute route) {
        update(() -> promoted = route);
    }

    /** Tracks a socket from before it connects. Closes it if the {@link #current} route is no longer the given one. */
    @SuppressWarnings("ReferenceEquality")
    void register(RoutedSocket socket, @Nullable PrimaryRoute seen) {
        boolean unchanged = locked(() -> {
            enforced = seen == null ? null : enforced;
            probedReaders.remove(socket.address);
            return confirmedRoute() == seen && sockets.add(socket);
        });
        if (!unchanged) {
            socket.abandon();
        }
    }

    /** Forgets a socket that has never had a session. */
    void unregister(RoutedSocket socket) {
        locked(() -> sockets.remove(socket));
    }

    /** The sockets that have not been collected. */
    List<RoutedSocket> sockets() {
        return locked(() -> new ArrayList<>(sockets));
    }

    boolean hasOpenSockets() {
        return locked(() -> sockets.stream().anyMatch(socket -> !socket.isClosed()));
    }

    /**
     * True if this thread may borrow a connection. One that has another must not wait for a drain, which waits for that
     * other one.
     */
    @SuppressWarnings("ReferenceEquality")
    boolean admitsBorrower(@Nullable PrimaryRoute route) {
        return route == null
                || isWritable(route)
                || (route.state == PrimaryRoute.State.DRAINING
                        && locked(() -> fenced != route && borrowed.containsValue(Thread.currentThread())));
    }

    /** The server has rejected a statement as a fenced one does. A drain then no longer waits for any connection. */
    void onFenced() {
        locked(() -> fenced = confirmedRoute());
    }

    /** True if this thread has a borrowed connection. It must then call {@link #endNestedBorrow}. */
    boolean beginNestedBorrow() {
        return locked(() -> {
            boolean nested = borrowed.containsValue(Thread.currentThread());
            nestedBorrowers += nested ? 1 : 0;
            return nested;
        });
    }

    void endNestedBorrow() {
        locked(() -> nestedBorrowers--);
    }

    /**
     * Counts a connection as work that a switchover waits for, unless it is lost or a switch has begun. A reader's
     * connection is not counted; it is closed if its server is no longer offered.
     */
    boolean tryBorrow(BorrowedConnection connection) {
        return locked(() -> {
            PrimaryRoute route = confirmedRoute();
            List<Endpoint> readers = readers(route, connection.socket.settings);
            if (readers != null) {
                if (route != null && readers.stream().noneMatch(connection.socket::leadsTo)) {
                    connection.socket.abandon();
                }
                return !connection.socket.isClosed();
            }
            boolean admitted = !connection.socket.isClosed() && admitsBorrower(route);
            if (admitted) {
                borrowed.put(connection, Thread.currentThread());
            }
            return admitted;
        });
    }

    /** Idempotent. */
    void endBorrow(BorrowedConnection connection) {
        if (locked(() -> borrowed.remove(connection) != null && borrowed.isEmpty() && !draining.isEmpty())) {
            update(() -> {});
        }
    }

    private <T extends @Nullable Object> T locked(Supplier<T> action) {
        lock.lock();
        try {
            return action.get();
        } finally {
            lock.unlock();
        }
    }

    /** Makes a change, wakes the waiting threads, and tells the masters if a switchover need no longer wait. */
    private void update(Runnable change) {
        Map<MasterLink, Long> idle = new HashMap<>();
        lock.lock();
        try {
            change.run();
            changed.signalAll();
            if (borrowed.isEmpty()) {
                idle.putAll(draining);
                draining.clear();
            }
        } finally {
            lock.unlock();
        }
        idle.forEach((link, epoch) -> link.reportIdle(group, epoch));
    }
}
