package org.haarbiter.agent.engine.redis;

import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the last contact with the source on the local monotonic clock. Redis reports only whole seconds, but its
 * offset also grows with each ping from the source, so probes give the time to within one probe interval. Not
 * thread-safe, except for {@link #lastSeenMillis}.
 */
final class LastContactTracker {
    private @Nullable HostPort source;
    private long offset;

    /** The time of the last contact with the source; null if there was none. */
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
                // The source sent data that did not advance the offset.
                lastSeenNanos = nowNanos - (info.link().lastIoSeconds() + 1) * second;
            }
        } else if (currentSource != null && info.syncing()) {
            lastSeenNanos = nowNanos - Math.max(0, info.link().lastIoSeconds()) * second;
        }
        source = currentSource;
        offset = info.history().offset();
    }

    /** The time since the last contact with the source, in ms; -1 if there was none. */
    long lastSeenMillis(long nowNanos) {
        Long last = lastSeenNanos;
        return last == null ? -1 : (nowNanos - last) / 1_000_000;
    }
}
