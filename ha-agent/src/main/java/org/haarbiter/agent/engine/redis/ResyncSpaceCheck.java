package org.haarbiter.agent.engine.redis;

import java.util.Map;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Detects a replica whose disk is too small for a full resync. Redis deletes the partial file after each attempt and
 * reports only a link that is down, so neither INFO nor the disk shows the cause. A diskless source does not announce
 * the size either. This class therefore compares the bytes that a failed attempt received with the free space.
 * Thread-safe.
 */
final class ResyncSpaceCheck {
    /**
     * An attempt that received this share of the free space, in percent, failed for lack of space. Other files grow and
     * shrink too.
     */
    private static final int FULL_PERCENT = 90;

    private ServerInfo.@Nullable History history;

    /** The server's count of replication input at the start of the current or next attempt. */
    private long attemptStartBytes;

    /**
     * The announced size of the snapshot, or else the bytes that the last failed attempt received; 0 if neither is
     * known.
     */
    private long neededBytes;

    private boolean sizeAnnounced;

    /** Processes a probe of the server. */
    synchronized void update(ServerInfo info) {
        ServerInfo.SourceLink link = info.link();
        long startBytes = link.inputBytes() - link.syncReadBytes();
        boolean disconnected = info.source() != null && !link.up();
        if (!disconnected || info.loading() || !info.history().equals(history)) {
            neededBytes = 0;
            sizeAnnounced = false;
        } else if (link.syncTotalBytes() > 0) {
            neededBytes = link.syncTotalBytes();
            sizeAnnounced = true;
        } else if (!sizeAnnounced) {
            neededBytes = Math.max(neededBytes, startBytes - attemptStartBytes);
        }
        history = disconnected ? info.history() : null;
        attemptStartBytes = startBytes;
    }

    /** True if the replica has started a full resync that has not succeeded, so that {@link #problem} may apply. */
    synchronized boolean isPending() {
        return neededBytes > 0;
    }

    /**
     * The problem if the snapshot does not fit on the disk; otherwise null.
     *
     * @param config the server's {@code dir} and {@code repl-diskless-load}
     * @param freeBytes the free space in {@code dir} at the time of {@code info}
     */
    synchronized @Nullable Problem problem(ServerInfo info, Map<String, String> config, long freeBytes) {
        String load = config.getOrDefault("repl-diskless-load", "disabled");
        boolean usesDisk = load.equals("disabled")
                || (load.equals("on-empty-db") && info.memory().keys() > 0);
        // The partial file of the current attempt occupies space that the snapshot can use.
        long available = freeBytes + info.link().syncReadBytes();
        boolean fits = sizeAnnounced ? neededBytes <= available : neededBytes * 100 < available * FULL_PERCENT;
        if (neededBytes == 0 || !usesDisk || fits) {
            return null;
        }
        return Problem.warning(
                ProblemCode.DISK_FULL,
                "The disk of " + config.get("dir") + " is too full for a full resync from " + info.source() + ": only "
                        + (available >> 20) + " MB are free"
                        + (sizeAnnounced ? ", and the snapshot has " + (neededBytes >> 20) + " MB." : "."),
                "Free enough space for a snapshot of the primary. The replica retries automatically.");
    }
}
