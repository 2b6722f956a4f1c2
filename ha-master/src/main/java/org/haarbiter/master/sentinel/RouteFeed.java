package org.haarbiter.master.sentinel;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pushes the primaries of SQL groups to {@code ha-client}, on the Sentinel port. Every message is a RESP array of
 * strings:
 *
 * <pre>
 * from the client  ARBITER WATCH GROUP...     requests the groups' routes, now and after each change
 *                  ARBITER IDLE GROUP EPOCH   it has no open transaction on the draining primary
 * from the master  route GROUP EPOCH STATE HOST PORT LOSSLESS
 *                                             STATE is draining, sealing, promoting or steady; LOSSLESS is 0 or 1
 *                  unmanaged GROUP
 *                  quorum 0|1                 every second: whether this master's routes are current; the client
 *                                             answers with PING
 * </pre>
 *
 * <p>Applications keep their client for years. It ignores other kinds of messages and further strings at the end of
 * one, up to 256 strings of 4 KB. In a state that it does not know, it treats the group as if no master were reachable,
 * so map a new phase to one of these.
 *
 * <p>The decision thread only marks a group as changed, so its work does not depend on the number of clients.
 * Everything else is confined to the listener's thread.
 */
public final class RouteFeed {
    /** A client's connection. */
    interface Watcher {
        /** Must not block. */
        void send(List<RespReply> messages);

        /** The {@link System#nanoTime} of the client's last command. */
        long lastCommandNanos();
    }

    private static final Logger LOG = LoggerFactory.getLogger(RouteFeed.class);
    private static final long QUORUM_INTERVAL_MILLIS = 1_000;

    /**
     * No switchover waits for a client that has been silent for this long. The connection to a lost host stays open for
     * minutes.
     */
    private static final long SILENCE_NANOS = TimeUnit.MILLISECONDS.toNanos(4 * QUORUM_INTERVAL_MILLIS);

    /**
     * A client's groups are a bit set of their hashes, so that it costs 2 KB whatever it watches. It ignores the others
     * that match.
     */
    private static final int FILTER_BITS = 1 << 14;

    /** About 10 KB, which a socket accepts at once. */
    private static final int ROUTES_PER_WRITE = 100;

    /**
     * A follower only repeats the leader's messages, for clients that cannot reach the leader. It waits 1 ms for this
     * many clients, so that a large number does not take CPU time from the switch, and then sends only its latest
     * state.
     */
    private static final int WATCHERS_PER_FOLLOWER_MILLI = 5;

    private static final int MAX_FOLLOWER_DELAY_MILLIS = 200;

    /** A switchover that waits for the clients' transactions. */
    private static final class Drain {
        final String epoch;
        final Set<Watcher> busy = new HashSet<>();

        // Guarded by this.
        @Nullable
        Runnable action;

        boolean over;

        Drain(long epoch) {
            this.epoch = Long.toString(epoch);
        }
    }

    private final ScheduledExecutorService thread;
    private final Supplier<CompletableFuture<Void>> catchUp;
    private final Map<Watcher, BitSet> watchers = new LinkedHashMap<>();
    private final Set<String> changed = ConcurrentHashMap.newKeySet();
    private final Map<String, Drain> drains = new ConcurrentHashMap<>();
    private final AtomicBoolean deliveryScheduled = new AtomicBoolean();
    private volatile ClusterState state = ClusterState.empty();
    private volatile int watcherCount;

    /**
     * Creates a feed without clients.
     *
     * @param catchUp completes when this master has applied all committed entries, and fails without a quorum
     */
    RouteFeed(ScheduledExecutorService thread, Supplier<CompletableFuture<Void>> catchUp) {
        this.thread = thread;
        this.catchUp = catchUp;
        thread.scheduleAtFixedRate(
                this::announceQuorum, QUORUM_INTERVAL_MILLIS, QUORUM_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
    }

    /**
     * Publishes the changes of a log entry. For the decision thread.
     *
     * @param graceMillis how long a switchover waits for open transactions
     */
    public void onApplied(ClusterState after, boolean leading, int graceMillis) {
        ClusterState before = state;
        state = after;
        if (watcherCount == 0) {
            return;
        }
        int added = 0;
        for (Group group : after.changedSince(before)) {
            Group previous = before.group(group.name());
            added += previous == null ? 1 : 0;
            if (!routeOf(group.name(), group).equals(routeOf(group.name(), previous))) {
                if (group.phase() instanceof Phase.Draining) {
                    Drain drain = new Drain(group.epoch());
                    drains.put(group.name(), drain);
                    // Not on the listener's thread, which clients can keep busy.
                    CompletableFuture.delayedExecutor(graceMillis, TimeUnit.MILLISECONDS, Runnable::run)
                            .execute(() -> end(group.name(), drain));
                }
                changed.add(group.name());
            }
        }
        if (before.groups().size() + added > after.groups().size()) {
            before.groups().keySet().stream()
                    .filter(name -> after.group(name) == null)
                    .forEach(changed::add);
        }
        scheduleDelivery(leading ? 0 : Math.min(MAX_FOLLOWER_DELAY_MILLIS, watcherCount / WATCHERS_PER_FOLLOWER_MILLI));
    }

    /**
     * Runs the action once the clients have ended their transactions on the group's draining primary, or have had their
     * time. Without clients it runs at once. An action that is still waiting is dropped for a later one. Any thread.
     */
    public void afterTransactionsEnd(String group, Runnable action) {
        Drain drain = drains.get(group);
        if (drain != null) {
            synchronized (drain) {
                if (!drain.over) {
                    drain.action = action;
                    return;
                }
            }
        }
        action.run();
    }

    private void end(String group, Drain drain) {
        synchronized (drain) {
            drain.over = true;
            if (drain.action != null) {
                drain.action.run();
                drain.action = null;
            }
        }
        drains.remove(group, drain);
    }

    static boolean isCommand(List<String> request) {
        return !request.isEmpty() && request.get(0).equalsIgnoreCase("ARBITER");
    }

    /** Handles a command. The result completes, on the listener's thread, when it has been answered. */
    CompletableFuture<?> handle(Watcher watcher, List<String> request) {
        if (request.size() > 2 && request.get(1).equalsIgnoreCase("WATCH")) {
            List<String> groups = request.subList(2, request.size());
            BitSet filter = watchers.computeIfAbsent(watcher, unused -> new BitSet());
            watcherCount = watchers.size();
            return quorumMessage().thenAcceptAsync(quorum -> answer(watcher, filter, groups, quorum), thread);
        }
        if (request.size() == 4 && request.get(1).equalsIgnoreCase("IDLE")) {
            Drain drain = drains.get(request.get(2));
            if (drain != null && drain.epoch.equals(request.get(3))) {
                onIdle(request.get(2), drain, watcher);
            }
        } else {
            watcher.send(List.of(RespReply.error("expected ARBITER WATCH GROUP... or ARBITER IDLE GROUP EPOCH")));
        }
        return CompletableFuture.completedFuture(null);
    }

    private void answer(Watcher watcher, BitSet filter, List<String> groups, RespReply quorum) {
        List<RespReply> messages = new ArrayList<>(List.of(quorum));
        for (String group : groups) {
            filter.set(bitOf(group));
            messages.add(routeOf(group, state.group(group)));
        }
        watcher.send(messages);
    }

    void onClosed(Watcher watcher) {
        if (watchers.remove(watcher) != null) {
            watcherCount = watchers.size();
            drains.forEach((group, drain) -> onIdle(group, drain, watcher));
        }
    }

    private void onIdle(String group, Drain drain, Watcher watcher) {
        if (drain.busy.remove(watcher) && drain.busy.isEmpty()) {
            end(group, drain);
        }
    }

    private void announceQuorum() {
        if (watcherCount > 0) {
            quorumMessage()
                    .thenAcceptAsync(
                            quorum -> List.copyOf(watchers.keySet()).forEach(watcher -> watcher.send(List.of(quorum))),
                            thread);
        }
    }

    private CompletableFuture<RespReply> quorumMessage() {
        return catchUp.get()
                .handle((done, failure) -> failure == null)
                .completeOnTimeout(false, QUORUM_INTERVAL_MILLIS, TimeUnit.MILLISECONDS)
                .thenApply(confirmed -> RespReply.bulkStrings("quorum", confirmed ? "1" : "0"));
    }

    private void scheduleDelivery(int millis) {
        try {
            if (!changed.isEmpty() && deliveryScheduled.compareAndSet(false, true)) {
                thread.schedule(this::deliver, millis, TimeUnit.MILLISECONDS);
            }
        } catch (RejectedExecutionException e) {
            LOG.debug("sentinel: routes are not published, because the listener is closed", e);
        }
    }

    /** Sends only the latest route of a group that has changed several times. */
    private void deliver() {
        deliveryScheduled.set(false);
        Map<String, RespReply> routes = new LinkedHashMap<>();
        Map<String, Drain> announced = new HashMap<>();
        for (Iterator<String> names = changed.iterator(); names.hasNext() && routes.size() < ROUTES_PER_WRITE; ) {
            String name = names.next();
            names.remove();
            // Before the state, which is then at least as new.
            Drain drain = drains.get(name);
            routes.put(name, routeOf(name, state.group(name)));
            if (drain != null) {
                announced.put(name, drain);
            }
        }
        // Sending may close a connection, which removes its watcher.
        new LinkedHashMap<>(watchers).forEach((watcher, filter) -> {
            List<RespReply> messages = new ArrayList<>();
            routes.forEach((name, route) -> {
                if (filter.get(bitOf(name))) {
                    messages.add(route);
                    Drain drain = announced.get(name);
                    if (drain != null && System.nanoTime() - watcher.lastCommandNanos() < SILENCE_NANOS) {
                        drain.busy.add(watcher);
                    }
                }
            });
            if (!messages.isEmpty()) {
                watcher.send(messages);
            }
        });
        announced.forEach((name, drain) -> {
            if (drain.busy.isEmpty()) {
                end(name, drain);
            }
        });
        scheduleDelivery(0);
    }

    private static int bitOf(String group) {
        return group.hashCode() & (FILTER_BITS - 1);
    }

    private static RespReply routeOf(String name, @Nullable Group group) {
        if (group == null || !group.protocol().gtidBased()) {
            return RespReply.bulkStrings("unmanaged", name);
        }
        HostPort primary = group.clientAddressOf(group.primary());
        return RespReply.bulkStrings(
                "route",
                name,
                Long.toString(group.epoch()),
                switch (group.phase().kind()) {
                    case STEADY, DRILLING, PREPARING -> "steady";
                    case DRAINING, ELECTING -> "draining";
                    case SEALING -> "sealing";
                    case PROMOTING -> "promoting";
                },
                primary.host(),
                Integer.toString(primary.port()),
                group.isLosslessByAcks() ? "1" : "0");
    }
}
