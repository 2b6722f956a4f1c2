package org.haarbiter.master.sentinel;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pushes the routes of SQL groups to {@code ha-client}, on the Sentinel port. Every message is a RESP array of
 * strings:
 *
 * <pre>
 * from the client  ARBITER WATCH GROUP...     requests the groups' routes, now and after each change
 *                  ARBITER IDLE GROUP EPOCH   it has no open transaction on the draining primary
 *                  ARBITER TRUST              with TLS, before the login; see {@link ClusterTrust}
 * from the master  master CLUSTER NAME COUNT (NAME HOST:PORT)...
 *                                             this master, and all voters; first, and after each change
 *                  readers GROUP HEALTHY COUNT (NAME SERVERS)...
 *                                             part of the route that follows it: the servers that are not lost, and
 *                                             those for the read name and the traffic classes, as HOST:PORT,...
 *                  route GROUP EPOCH STATE HOST PORT LOSSLESS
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

        InetAddress address();

        boolean usesTls();
    }

    /** What a client watches. */
    private static final class Subscription {
        final BitSet filter = new BitSet();

        /** The region whose readers it has been sent. */
        String region;

        Subscription(String region) {
            this.region = region;
        }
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
    private static final int ROUTES_PER_WRITE = 50;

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
    private final Map<Watcher, Subscription> watchers = new LinkedHashMap<>();
    private final Set<String> changed = ConcurrentHashMap.newKeySet();
    private final Map<String, Drain> drains = new ConcurrentHashMap<>();
    private final AtomicBoolean deliveryScheduled = new AtomicBoolean();
    private volatile ClusterState state = ClusterState.empty();
    private volatile int watcherCount;
    private volatile ReadNames readNames = ReadNames.DEFAULTS;
    private volatile SortedSet<String> plaintextClients = new TreeSet<>();
    private final String cluster;
    private final String masterName;
    private volatile RespReply identity;
    private RespReply announcedIdentity;

    /** False if a client's last quorum message may have been negative. */
    private boolean announcedQuorum = true;

    /**
     * Creates a feed without clients.
     *
     * @param catchUp completes when this master has applied all committed entries, and fails without a quorum
     */
    RouteFeed(SentinelSettings settings, ScheduledExecutorService thread, Supplier<CompletableFuture<Void>> catchUp) {
        this.cluster = settings.cluster();
        this.masterName = settings.name();
        this.identity = identityOf(cluster, masterName, settings.masters());
        this.announcedIdentity = identity;
        this.thread = thread;
        this.catchUp = catchUp;
        thread.scheduleAtFixedRate(this::tick, QUORUM_INTERVAL_MILLIS, QUORUM_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
    }

    private static RespReply identityOf(String cluster, String name, SortedMap<String, HostPort> voters) {
        List<String> fields = new ArrayList<>(List.of("master", cluster, name, Integer.toString(voters.size())));
        voters.forEach((voter, address) -> fields.addAll(List.of(voter, address.toString())));
        return RespReply.bulkStrings(fields.toArray(String[]::new));
    }

    /** Sets the Sentinel addresses of the voting masters, by name. Clients learn them within a second. Any thread. */
    public void setVoters(SortedMap<String, HostPort> voters) {
        identity = identityOf(cluster, masterName, voters);
    }

    /** Replaces the read names, and publishes all groups again. For the decision thread. */
    public void setReadNames(ReadNames names) {
        ReadNames before = readNames;
        readNames = names;
        if (watcherCount > 0
                && !(before.planner().equals(names.planner())
                        && before.sitesByRegion().equals(names.sitesByRegion()))) {
            changed.addAll(state.groups().keySet());
            scheduleDelivery(0);
        }
    }

    /** The addresses of the clients that watch without TLS, as of the last second. Any thread. */
    public SortedSet<String> plaintextClients() {
        return plaintextClients;
    }

    /**
     * Publishes the changes of a log entry. For the decision thread.
     *
     * @param graceMillis returns how long a group's switchover waits for open transactions
     */
    public void onApplied(ClusterState after, boolean leading, ToIntFunction<String> graceMillis) {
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
                    CompletableFuture.delayedExecutor(
                                    graceMillis.applyAsInt(group.name()), TimeUnit.MILLISECONDS, Runnable::run)
                            .execute(() -> end(group.name(), drain));
                }
                changed.add(group.name());
            } else if (previous != null && group.protocol().gtidBased() && !hasSameReaders(group, previous)) {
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

    /** Compares the inputs of {@link ReadNames#message}, other than the route. */
    private static boolean hasSameReaders(Group group, Group previous) {
        return group.members().equals(previous.members())
                && group.dns().serving().equals(previous.dns().serving())
                && group.dns().classes().equals(previous.dns().classes())
                && group.maintenance().downtimes().equals(previous.maintenance().downtimes());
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
            boolean first = !watchers.containsKey(watcher);
            Subscription subscription = watchers.computeIfAbsent(watcher, _ -> new Subscription(regionOf(watcher)));
            watcherCount = watchers.size();
            if (first) {
                watcher.send(List.of(announcedIdentity));
            }
            return checkQuorum().thenAcceptAsync(quorum -> answer(watcher, subscription, groups, quorum), thread);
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

    private void answer(Watcher watcher, Subscription subscription, List<String> groups, boolean quorum) {
        List<RespReply> messages = new ArrayList<>(List.of(quorumMessage(quorum)));
        for (String group : groups) {
            subscription.filter.set(bitOf(group));
            messages.addAll(messagesOf(group, state.group(group), subscription.region));
        }
        announcedQuorum &= quorum;
        watcher.send(messages);
    }

    private String regionOf(Watcher watcher) {
        return readNames.regionOf().apply(watcher.address());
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

    private void tick() {
        RespReply current = identity;
        if (!current.equals(announcedIdentity)) {
            announcedIdentity = current;
            sendToAll(current);
        }
        TreeSet<String> plaintext = new TreeSet<>();
        boolean moved = false;
        for (Map.Entry<Watcher, Subscription> watcher : watchers.entrySet()) {
            if (!watcher.getKey().usesTls()) {
                plaintext.add(watcher.getKey().address().getHostAddress());
            }
            // The regions are loaded after this port has opened, and their file may change.
            String region = regionOf(watcher.getKey());
            moved |= !region.equals(watcher.getValue().region);
            watcher.getValue().region = region;
        }
        plaintextClients = plaintext;
        if (moved) {
            changed.addAll(state.groups().keySet());
            scheduleDelivery(0);
        }
        announceQuorum();
    }

    private void announceQuorum() {
        if (watcherCount > 0) {
            checkQuorum()
                    .thenAcceptAsync(
                            quorum -> {
                                announcedQuorum = quorum;
                                sendToAll(quorumMessage(quorum));
                            },
                            thread);
        }
    }

    private void sendToAll(RespReply message) {
        // Sending may close a connection, which removes its watcher.
        List.copyOf(watchers.keySet()).forEach(watcher -> watcher.send(List.of(message)));
    }

    private CompletableFuture<Boolean> checkQuorum() {
        return catchUp.get()
                .handle((done, failure) -> failure == null)
                .completeOnTimeout(false, QUORUM_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
    }

    private static RespReply quorumMessage(boolean confirmed) {
        return RespReply.bulkStrings("quorum", confirmed ? "1" : "0");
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
        Map<String, @Nullable Group> groups = new LinkedHashMap<>();
        Map<String, Drain> announced = new HashMap<>();
        for (Iterator<String> names = changed.iterator(); names.hasNext() && groups.size() < ROUTES_PER_WRITE; ) {
            String name = names.next();
            names.remove();
            // Before the state, which is then at least as new.
            Drain drain = drains.get(name);
            groups.put(name, state.group(name));
            if (drain != null) {
                announced.put(name, drain);
            }
        }
        Map<String, Map<String, List<RespReply>>> routesByRegion = new HashMap<>();
        // Sending may close a connection, which removes its watcher.
        new LinkedHashMap<>(watchers).forEach((watcher, subscription) -> {
            Map<String, List<RespReply>> routes =
                    routesByRegion.computeIfAbsent(subscription.region, _ -> new HashMap<>());
            List<RespReply> messages = new ArrayList<>();
            groups.forEach((name, group) -> {
                if (subscription.filter.get(bitOf(name))) {
                    messages.addAll(routes.computeIfAbsent(name, _ -> messagesOf(name, group, subscription.region)));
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
        if (!announcedQuorum) {
            // A client that has connected during an election uses no route before this master has confirmed a quorum.
            announcedQuorum = true;
            announceQuorum();
        }
        scheduleDelivery(0);
    }

    private List<RespReply> messagesOf(String name, @Nullable Group group, String region) {
        return group == null || !group.protocol().gtidBased()
                ? List.of(routeOf(name, group))
                : List.of(readNames.message(group, region), routeOf(name, group));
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
