package org.haarbiter.agent.engine.redis;

import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * Tells how long ago the source was heard, by this machine's monotonic clock. The server itself counts whole seconds only. Its
 * offset also grows with each ping of the source, so probes give the time to within the interval between two of them. Confined to
 * one thread, but for {@link #lastSeenMillis}.
 */
final class LastContactTracker {
    private @Nullable HostPort source;
    private long offset;

    /** When the source was heard last; null where it never was. */
    private volatile @Nullable Long lastSeenNanos;

    void update(ServerInfo info, long nowNanos) {
        HostPort currentSource = info.source();
        if (currentSource == null || !currentSource.equals(source)) {
            lastSeenNanos = null;
        }
        long second = 1_000_000_000;
        Long before = lastSeenNanos;
        if (currentSource != null && info.link().up()) {
            if (before == null) {
                lastSeenNanos = nowNanos - Math.max(0, info.link().lastIoSeconds()) * second;
            } else if (info.history().offset() != offset || info.syncing()) {
                lastSeenNanos = nowNanos;
            } else if (info.link().lastIoSeconds() >= 0
                    && nowNanos - before > (info.link().lastIoSeconds() + 1) * second) {
                // It was heard though nothing came of it.
                lastSeenNanos = nowNanos - (info.link().lastIoSeconds() + 1) * second;
            }
        } else if (currentSource != null && info.syncing()) {
            lastSeenNanos = nowNanos - Math.max(0, info.link().lastIoSeconds()) * second;
        }
        source = currentSource;
        offset = info.history().offset();
    }

    /** How long ago the source was heard, in ms; -1 where it never was. */
    long lastSeenMillis(long nowNanos) {
        Long last = lastSeenNanos;
        return last == null ? -1 : (nowNanos - last) / 1_000_000;
    }
}
