package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Watches all masters of an arbiter cluster for all groups that this process uses. One master would not do, because it
 * may be lost together with a primary. Thread-safe.
 */
final class MasterWatcher {
    private static final System.Logger LOG = System.getLogger(MasterWatcher.class.getName());

    /** The threads outlast the last connection for this long, for applications without a pool. */
    private static final long LINGER_NANOS = TimeUnit.SECONDS.toNanos(60);

    /** How long the process's first connections wait for a quorum, and a group's for the masters' response. */
    private static final long FIRST_ROUTE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Each group that starts to be watched brings a quorum message, which must not cost a pass over all groups. */
    private static final long RECOUNT_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** By masters and credentials. Its monitor also guards each watcher's use count. */
    private static final Map<List<?>, MasterWatcher> RUNNING = new HashMap<>();

    private final List<?> key;
    private final ClientSettings settings;
    private final long createdNanos = System.nanoTime();
    private final List<MasterLink> links = new CopyOnWriteArrayList<>();
    private final List<MasterStatus> masters = new CopyOnWriteArrayList<>();
    private final Map<String, GroupRouter> routers = new ConcurrentHashMap<>();

    // Guarded by this.
    private final MasterDirectory directory;
    private final Map<Endpoint, MasterLink> learned = new HashMap<>();
    private List<MasterStatus> voters = List.of();
    private long recountedNanos = createdNanos;

    /** When the first master responded, if that was at the start; otherwise when this watcher was created. */
    private volatile long respondedNanos = createdNanos;

    private volatile boolean responded;

    private int users;
    private long releasedNanos;

    private MasterWatcher(List<?> key, ClientSettings settings) {
        this.key = key;
        this.settings = settings;
        settings.masters.stream().distinct().forEach(this::addLink);
        this.directory = new MasterDirectory(List.copyOf(masters));
    }

    private MasterLink addLink(Endpoint address) {
        MasterLink link = new MasterLink(address, settings, this);
        links.add(link);
        masters.add(link.status);
        return link;
    }

    /** The shared watcher for these settings. Each call needs one {@link #release}. */
    static MasterWatcher acquire(ClientSettings settings) {
        List<?> key = Arrays.asList(settings.masters, settings.password, settings.clusterPins);
        synchronized (RUNNING) {
            MasterWatcher watcher = RUNNING.get(key);
            if (watcher == null) {
                if (settings.clusterPins.isEmpty()) {
                    LOG.log(
                            Level.WARNING,
                            "The masters " + settings.masters + " are not authenticated, so whatever responds at their"
                                    + " addresses can redirect this application. Add haCluster to the URL, as"
                                    + " 'hactl group show' prints it if the masters have TLS.");
                }
                watcher = new MasterWatcher(key, settings);
                RUNNING.put(key, watcher);
                watcher.links.forEach(MasterLink::start);
            }
            watcher.users++;
            return watcher;
        }
    }

    void release() {
        synchronized (RUNNING) {
            users--;
            releasedNanos = System.nanoTime();
        }
    }

    /** False for good once the watcher has been unused for a while. */
    boolean isNeeded() {
        synchronized (RUNNING) {
            if (users == 0
                    && System.nanoTime() - releasedNanos > LINGER_NANOS
                    && routers.values().stream().noneMatch(GroupRouter::hasOpenSockets)) {
                RUNNING.remove(key, this);
                return false;
            }
            return true;
        }
    }

    /** The group's router. The first call starts to watch the group. */
    GroupRouter router(String group) {
        GroupRouter created = new GroupRouter(group, this);
        GroupRouter existing = routers.putIfAbsent(group, created);
        if (existing != null) {
            return existing;
        }
        links.forEach(link -> link.watch(List.of(group)));
        return created;
    }

    List<String> groups() {
        return new ArrayList<>(routers.keySet());
    }

    /** A live view of the configured and the learned masters. */
    List<MasterStatus> masters() {
        return masters;
    }

    /**
     * True while a group's first route is worth waiting for. Without a quorum that is only so at the start, so that a
     * process with many groups waits once.
     *
     * @param watchedNanos the {@link System#nanoTime} at which the group was first requested
     */
    boolean expectsFirstRoute(long watchedNanos) {
        long now = System.nanoTime();
        if (masters.stream().anyMatch(master -> master.isMember() && master.isConfirmed(now))) {
            return now - watchedNanos < FIRST_ROUTE_NANOS || now - respondedNanos < FIRST_ROUTE_NANOS;
        }
        if (!responded && links.stream().anyMatch(MasterLink::isInFirstHandshake)) {
            // The first TLS handshake of a JVM can take seconds on a busy host.
            return now - createdNanos < TimeUnit.MILLISECONDS.toNanos(MasterLink.TIMEOUT_MILLIS);
        }
        return now - respondedNanos < FIRST_ROUTE_NANOS
                && !masters.stream().allMatch(master -> master.failure() != null);
    }

    /** A sentence for the operator on why no master has a quorum; null if one has. */
    @Nullable
    String explainMissingQuorum() {
        long now = System.nanoTime();
        return masters.stream().anyMatch(master -> master.isMember() && master.isConfirmed(now))
                ? null
                : masters.stream()
                        .map(MasterStatus::failure)
                        .filter(Objects::nonNull)
                        .findFirst()
                        .orElse("No master has confirmed a quorum.");
    }

    void onIdentity(MasterLink link, MasterStatus.Identity identity) {
        changeMasters(() -> {
            long now = System.nanoTime();
            if (!responded && now - createdNanos < TimeUnit.MILLISECONDS.toNanos(MasterLink.TIMEOUT_MILLIS)) {
                respondedNanos = now;
            }
            responded = true;
            link.status.onIdentity(identity);
        });
    }

    void onQuorumCheck(MasterLink link, boolean confirmed) {
        changeMasters(() -> {
            if (confirmed) {
                link.status.onQuorum(System.nanoTime());
            }
        });
    }

    /** Changes a master's status, follows the roster, and has the groups count their votes again. */
    private void changeMasters(Runnable change) {
        synchronized (this) {
            change.run();
            long now = System.nanoTime();
            followRoster(directory.update(
                    learned.values().stream().map(link -> link.status).collect(Collectors.toList()), now));
            List<MasterStatus> before = voters;
            voters = masters.stream()
                    .filter(master -> master.isMember() && master.isConfirmed(now))
                    .collect(Collectors.toList());
            if (voters.equals(before) && now - recountedNanos < RECOUNT_NANOS) {
                return;
            }
            recountedNanos = now;
        }
        routers.values().forEach(GroupRouter::onMastersChanged);
    }

    private void followRoster(Set<Endpoint> addresses) {
        for (Endpoint address : List.copyOf(learned.keySet())) {
            if (!addresses.contains(address)) {
                MasterLink link = Objects.requireNonNull(learned.remove(address));
                link.stop();
                link.status.setMember(false);
                links.remove(link);
                masters.remove(link.status);
            }
        }
        for (Endpoint address : addresses) {
            if (!learned.containsKey(address)) {
                MasterLink link = addLink(address);
                learned.put(address, link);
                link.start();
            }
        }
    }

    /** Handles a master's message. The route is null if the group is not managed. */
    void onRoute(MasterLink link, String group, @Nullable PrimaryRoute route) {
        GroupRouter router = routers.get(group);
        if (router != null) {
            router.onRoute(link, route);
        } else if (route != null && route.state == PrimaryRoute.State.DRAINING) {
            // A master's filter also passes some groups that this process does not use.
            link.reportIdle(group, route.epoch);
        }
    }

    void onUnknownState(MasterLink link, String group, String state) {
        GroupRouter router = routers.get(group);
        if (router != null) {
            router.onUnknownState(link, state);
        }
    }

    void onDisconnected(MasterLink link, String reason) {
        changeMasters(() -> link.status.onDisconnected(reason));
        routers.values().forEach(router -> router.onDisconnected(link));
    }
}
