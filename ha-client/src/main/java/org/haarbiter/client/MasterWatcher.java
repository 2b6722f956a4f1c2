package org.haarbiter.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Watches all masters of an arbiter cluster for all groups that this process uses. One master would not do, because it
 * may be lost together with a primary. Thread-safe.
 */
final class MasterWatcher {
    /** The threads outlast the last connection for this long, for applications without a pool. */
    private static final long LINGER_NANOS = TimeUnit.SECONDS.toNanos(60);

    /** By masters and credentials. Its monitor also guards each watcher's use count. */
    private static final Map<List<?>, MasterWatcher> RUNNING = new HashMap<>();

    private final List<?> key;
    private final List<MasterLink> links = new ArrayList<>();
    private final Map<String, GroupRouter> routers = new ConcurrentHashMap<>();
    private int users;
    private long releasedNanos;

    private MasterWatcher(List<?> key) {
        this.key = key;
    }

    /** The shared watcher for these settings. Each call needs one {@link #release}. */
    static MasterWatcher acquire(ClientSettings settings) {
        List<?> key = Arrays.asList(settings.masters, settings.password, settings.caFile);
        synchronized (RUNNING) {
            MasterWatcher watcher = RUNNING.computeIfAbsent(key, MasterWatcher::new);
            watcher.users++;
            if (watcher.links.isEmpty()) {
                for (Endpoint master : settings.masters) {
                    MasterLink link = new MasterLink(master, settings, watcher);
                    watcher.links.add(link);
                    Thread thread = new Thread(link, "ha-client " + master);
                    thread.setDaemon(true);
                    thread.start();
                }
            }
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
            if (users == 0 && System.nanoTime() - releasedNanos > LINGER_NANOS) {
                RUNNING.remove(key, this);
                return false;
            }
            return true;
        }
    }

    /** The group's router. The first call starts to watch the group. */
    GroupRouter router(String group) {
        GroupRouter created = new GroupRouter(group, links);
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

    void onDisconnected(MasterLink link) {
        routers.values().forEach(router -> router.onDisconnected(link));
    }
}
