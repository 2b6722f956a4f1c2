package org.haarbiter.agent.daemon;

import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.transport.AddressCache;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the other members' names in the {@link AddressCache}, so that a failover needs no lookup, and detects that the
 * source's name has moved. A replica would otherwise keep replicating from the server that now has the old address, and
 * acknowledge nothing to the primary. Its thread starts with the first member that has a name.
 */
final class SourceNameWatcher implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SourceNameWatcher.class);

    private static final long INTERVAL_MILLIS = 500;

    /** A move is reported for this many ticks, because the server may get a new source just before this class does. */
    private static final int RECENT_TICKS = 4;

    private final Consumer<HostPort> listener;
    private final ScheduledThreadPoolExecutor scheduler = new ScheduledThreadPoolExecutor(
            1, DaemonThreads.factory("name-watcher"), new ThreadPoolExecutor.DiscardPolicy());
    private volatile @Nullable HostPort source;
    private volatile List<HostPort> names = List.of();

    // Confined to the caller of watch.
    private Map<String, HostPort> otherMembers = Map.of();
    private boolean started;

    // Confined to the watcher thread.
    private final Map<HostPort, List<InetAddress>> addresses = new HashMap<>();
    private final Map<HostPort, Long> movedAtTick = new HashMap<>();
    private long ticks;

    /** The listener receives a source whose name has lost an address, on the watcher thread. */
    SourceNameWatcher(Consumer<HostPort> listener) {
        this.listener = listener;
    }

    /** Takes the source and the other members from the goal. Does not block. Must not be called concurrently. */
    void watch(Goal goal) {
        if (Objects.equals(source, goal.source()) && otherMembers.equals(goal.otherMembers())) {
            return;
        }
        source = goal.source();
        otherMembers = goal.otherMembers();
        names = Stream.concat(Stream.ofNullable(goal.source()), otherMembers.values().stream())
                .filter(address -> !address.numeric())
                .distinct()
                .toList();
        if (!started && !names.isEmpty()) {
            started = true;
            var _ = scheduler.scheduleWithFixedDelay(this::tick, 0, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void tick() {
        ticks++;
        List<HostPort> watched = names;
        addresses.keySet().retainAll(watched);
        movedAtTick.values().removeIf(tick -> ticks - tick > RECENT_TICKS);
        for (HostPort name : watched) {
            List<InetAddress> found = AddressCache.lastKnown(name.host());
            List<InetAddress> before = addresses.put(name, found);
            if (before != null && !found.containsAll(before)) {
                LOG.info("the member at {} has moved from {} to {}", name, before, found);
                movedAtTick.put(name, ticks);
            }
            AddressCache.refresh(name.host());
        }
        HostPort current = source;
        if (current != null && movedAtTick.remove(current) != null) {
            listener.accept(current);
        }
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}
