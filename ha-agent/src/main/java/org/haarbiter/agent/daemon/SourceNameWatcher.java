package org.haarbiter.agent.daemon;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the host name of the replication source has moved to another address. A server resolves the name only when it connects.
 * After a stale answer it would keep replicating from the server that now has the old address, and acknowledge nothing to the primary.
 * Lookups run on a thread of their own, which starts with the first source that has a name.
 */
final class SourceNameWatcher implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SourceNameWatcher.class);

    private static final long INTERVAL_MILLIS = 1_000;

    private final Consumer<HostPort> listener;
    private final ScheduledThreadPoolExecutor scheduler = new ScheduledThreadPoolExecutor(
            1, DaemonThreads.factory("source-resolver"), new ThreadPoolExecutor.DiscardPolicy());
    private final AtomicBoolean lookupQueued = new AtomicBoolean();
    private volatile @Nullable HostPort source;

    /** Confined to the caller of {@link #watch}. */
    private boolean started;

    // Confined to the lookup thread.
    private @Nullable HostPort resolvedSource;
    private List<InetAddress> addresses = List.of();

    /** The listener receives a source whose name has lost an address, on the lookup thread. */
    SourceNameWatcher(Consumer<HostPort> listener) {
        this.listener = listener;
    }

    /** Sets the current source; null for none. Does not block. Must not be called concurrently. */
    void watch(@Nullable HostPort newSource) {
        if (Objects.equals(source, newSource)) {
            return;
        }
        source = newSource;
        if (newSource == null || newSource.numeric()) {
            return;
        }
        if (!started) {
            started = true;
            var unused = scheduler.scheduleWithFixedDelay(this::lookUp, 0, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        } else if (!lookupQueued.getAndSet(true)) {
            // At once, to get the same answer as the server.
            scheduler.execute(this::lookUp);
        }
    }

    private void lookUp() {
        lookupQueued.set(false);
        HostPort current = source;
        if (current == null || current.numeric()) {
            resolvedSource = null;
            return;
        }
        try {
            List<InetAddress> found = List.of(InetAddress.getAllByName(current.host()));
            if (current.equals(resolvedSource) && !found.containsAll(addresses)) {
                LOG.info("the source {} has moved from {} to {}; reconnecting", current, addresses, found);
                listener.accept(current);
            }
            resolvedSource = current;
            addresses = found;
        } catch (UnknownHostException e) {
            LOG.debug("cannot resolve the source {}", current, e);
        }
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}
