package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What this process knows of one group's primary, and its connections and transactions there. Thread-safe.
 *
 * <p>Invariant: a route is used only while {@link RouteSelector} finds it current. Otherwise the connections are left alone, as if there were no client.
 */
final class GroupRouter {
    private static final System.Logger LOG = System.getLogger(GroupRouter.class.getName());

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final String group;
    private final MasterWatcher watcher;
    private final long createdNanos = System.nanoTime();

    // Not a monitor, on which a waiting virtual thread would block its carrier.
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();

    private final RouteSelector selector;
    private final Set<ServerConnection> connections = new HashSet<>();

    /** The masters that wait for this process's transactions, with the epoch of the switchover. */
    private final Map<MasterLink, Long> draining = new HashMap<>();

    /** The connections with a statement or transaction in progress, and the threads that have begun them. */
    private final Map<PrimaryConnector, Thread> transactions = new HashMap<>();

    private @Nullable PrimaryRoute newest;
    private @Nullable Endpoint lastPrimary;
    private long writableEpoch;
    private long polledNanos = createdNanos - POLL_NANOS;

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
        });
    }

    private void follow(@Nullable PrimaryRoute route) {
        PrimaryRoute previous = newest;
        newest = route;
        lastPrimary = route == null || route.holdsTransactions() ? null : route.primary;
        boolean corrected = route != null && previous != null && route.corrects(previous);
        if (route == null || corrected) {
            writableEpoch = 0;
        }
        for (ServerConnection connection : new ArrayList<>(connections)) {
            if (route != null && (corrected || connection.isSupersededBy(route))) {
                connection.supersede();
            }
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

    /** The primary of the newest route, unless it is known to be replaced. */
    @Nullable
    Endpoint lastPrimary() {
        return locked(() -> lastPrimary);
    }

    void forgetLastPrimary() {
        update(() -> lastPrimary = null);
    }

    /** False if that is unknown. */
    boolean isLossless() {
        return locked(() -> newest != null && newest.lossless);
    }

    /**
     * Waits for up to this time, unless the {@link #current} route is no longer the given one, or has just become
     * writable.
     */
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

    /**
     * True if the primary of this route has become writable. The masters announce that only after the first writes, so
     * the connections take turns to ask the server.
     */
    boolean isPromoted(PrimaryRoute route, ServerConnection connection) throws SQLException {
        if (locked(this::takeTurn) && locked(() -> writableEpoch < route.epoch) && connection.isWritable()) {
            update(() -> writableEpoch = Math.max(writableEpoch, route.epoch));
        }
        return locked(() -> writableEpoch >= route.epoch);
    }

    private boolean takeTurn() {
        long now = System.nanoTime();
        boolean due = now - polledNanos >= POLL_NANOS;
        polledNanos = due ? now : polledNanos;
        return due;
    }

    /**
     * Tracks a connection from before its first packet. Returns the epoch of the newest known primary, or 0 if none is
     * known.
     */
    long register(ServerConnection connection) {
        return locked(() -> {
            connections.add(connection);
            return newest == null ? 0 : newest.epoch - (newest.holdsTransactions() ? 1 : 0);
        });
    }

    void unregister(ServerConnection connection) {
        locked(() -> connections.remove(connection));
    }

    /** Counts a transaction or a statement, unless the {@link #current} route is no longer the given one. */
    @SuppressWarnings("ReferenceEquality")
    boolean tryBegin(PrimaryConnector connector, @Nullable PrimaryRoute seen) {
        return locked(() -> {
            boolean unchanged = confirmedRoute() == seen;
            if (unchanged) {
                begin(connector);
            }
            return unchanged;
        });
    }

    /** Counts work that cannot wait for a switch. */
    void begin(PrimaryConnector connector) {
        locked(() -> transactions.put(connector, Thread.currentThread()));
    }

    /** Idempotent. */
    void end(PrimaryConnector connector) {
        if (locked(() -> transactions.remove(connector) != null && transactions.isEmpty() && !draining.isEmpty())) {
            update(() -> {});
        }
    }

    /**
     * True if this thread may begin a transaction. One that is nested in another must not wait for a drain, which waits
     * for the outer one.
     */
    boolean admits(PrimaryRoute route) {
        return !route.holdsTransactions()
                || (route.state == PrimaryRoute.State.DRAINING
                        && locked(() -> transactions.containsValue(Thread.currentThread())));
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
            if (transactions.isEmpty()) {
                idle.putAll(draining);
                draining.clear();
            }
        } finally {
            lock.unlock();
        }
        idle.forEach((link, epoch) -> link.reportIdle(group, epoch));
    }
}
