package org.haarbiter.agent.engine.redis;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Compares the {@link ReplicationBuffers} of one server process with its write rate, and detects full resyncs that
 * overflow them. Redis 7.0 reports an overflow only in its log, so this class counts the bytes that were written during
 * each resync. Thread-safe.
 */
final class ReplicationBufferCheck {
    /** The interruption of a replica's link that the backlog should bridge, and the shortest full resync assumed. */
    private static final int OUTAGE_SECONDS = 10;

    /** A cautious speed for saving, sending and loading a snapshot, in bytes of memory per second. */
    private static final double RESYNC_BYTES_PER_SECOND = 50e6;

    /** A recommended size is this much above the need, so that it still suffices at a slightly higher rate. */
    private static final double HEADROOM = 1.25;

    /** Redis counts the memory that it has allocated for a buffer, which is a little more than the content. */
    private static final double ALLOCATION_OVERHEAD = 1.1;

    /** A replica retries within seconds, unless it first has to load the snapshot that it has received. */
    private static final long ABSENCE_NANOS = TimeUnit.MINUTES.toNanos(2);

    /** The writes between two probes. */
    private record Span(long startOffset, long startNanos, long endOffset, long endNanos) {
        double bytes() {
            return (double) (endOffset - startOffset);
        }

        double seconds() {
            return (endNanos - startNanos) / 1e9;
        }

        Span until(long offset, long nanos) {
            return new Span(startOffset, startNanos, offset, nanos);
        }
    }

    /** The full resyncs of one replica since it was last up to date. */
    private static final class Resync {
        /** The current attempt; it ends at the first probe that does not list the replica. */
        Span attempt;

        /** The largest attempt after which the replica has begun another; null if there is none. */
        @Nullable
        Span failed;

        boolean attached = true;

        /** The primary's offset when the replica had loaded the snapshot; 0 before. Reaching it ends the resync. */
        long catchUpOffset;

        Resync(Span attempt) {
            this.attempt = attempt;
        }

        void retry(Span next) {
            failed = failed == null || attempt.bytes() > failed.bytes() ? attempt : failed;
            attempt = next;
            catchUpOffset = 0;
        }
    }

    private final WriteRateMeter rate = new WriteRateMeter();
    private final Map<String, Resync> resyncs = new TreeMap<>();
    private @Nullable ServerInfo previous;
    private long previousNanos;

    /** Processes a probe of the server. */
    synchronized void update(ServerInfo info, long nowNanos) {
        rate.update(info, nowNanos);
        ServerInfo before = previous;
        if (before == null || !info.primary()) {
            resyncs.clear();
        } else {
            trackResyncs(
                    info.feeds(),
                    info.feeds().fullResyncs() > before.feeds().fullResyncs(),
                    new Span(
                            before.history().offset(),
                            previousNanos,
                            info.history().offset(),
                            nowNanos));
        }
        previous = info;
        previousNanos = nowNanos;
    }

    private void trackResyncs(ServerInfo.Feeds feeds, boolean begun, Span step) {
        resyncs.forEach((replica, resync) -> {
            if (resync.attached) {
                resync.attempt = resync.attempt.until(step.endOffset(), step.endNanos());
            }
            resync.attached = feeds.ackedOffsets().containsKey(replica);
        });
        resyncs.values().removeIf(resync -> step.endNanos() - resync.attempt.endNanos() > ABSENCE_NANOS);
        feeds.ackedOffsets().forEach((replica, acked) -> {
            Resync resync = resyncs.get(replica);
            if (acked == 0 && begun) {
                if (resync == null) {
                    resyncs.put(replica, new Resync(step));
                } else {
                    resync.retry(step);
                }
            } else if (acked > 0 && resync != null) {
                resync.catchUpOffset = resync.catchUpOffset == 0 ? step.endOffset() : resync.catchUpOffset;
                if (acked >= resync.catchUpOffset) {
                    resyncs.remove(replica);
                }
            }
        });
    }

    /** The problems of the server with these settings. */
    synchronized List<Problem> problems(ServerInfo info, ReplicationBuffers buffers) {
        List<Problem> problems = new ArrayList<>();
        long perSecond = rate.bytesPerSecond();
        double resyncSeconds = Math.max(OUTAGE_SECONDS, info.memory().usedBytes() / RESYNC_BYTES_PER_SECOND);
        resyncs.forEach((replica, resync) -> {
            Span failed = resync.failed;
            if (failed != null && buffers.overflows(failed.bytes() * ALLOCATION_OVERHEAD, failed.seconds())) {
                double failedPerSecond = failed.bytes() / failed.seconds();
                // The attempt did not finish, so it only shows that a resync takes longer than that.
                double needed = failedPerSecond * Math.max(resyncSeconds, 2 * failed.seconds());
                problems.add(Problem.warning(
                        ProblemCode.REDIS_RESYNC_LOOP,
                        "The replica " + replica + " repeats its full resync, because the writes meanwhile ("
                                + describe(failedPerSecond) + ") overflow " + describeOutputLimit(buffers) + ".",
                        outputLimitRemedy(needed)));
            }
        });
        if (problems.isEmpty() && buffers.overflows(perSecond * resyncSeconds, resyncSeconds)) {
            problems.add(Problem.info(
                    ProblemCode.REDIS_BUFFER_TOO_SMALL,
                    "At " + describe((double) perSecond) + ", the writes during a full resync may overflow "
                            + describeOutputLimit(buffers) + ". A replica would then repeat it endlessly.",
                    outputLimitRemedy(perSecond * resyncSeconds)));
        }
        if (perSecond * OUTAGE_SECONDS > buffers.backlogBytes()) {
            problems.add(Problem.info(
                    ProblemCode.REDIS_BUFFER_TOO_SMALL,
                    String.format(
                            Locale.ROOT,
                            "At %s, %s (%dmb) holds %.1f s of writes. A replica that misses more needs a full resync.",
                            describe((double) perSecond),
                            ReplicationBuffers.BACKLOG,
                            buffers.backlogBytes() >> 20,
                            (double) buffers.backlogBytes() / perSecond),
                    remedy(
                            ReplicationBuffers.BACKLOG,
                            recommend(Math.max(
                                    RedisAdoptionPlan.MIN_BACKLOG_BYTES / HEADROOM,
                                    (double) perSecond * OUTAGE_SECONDS)))));
        }
        return problems;
    }

    private static String describe(double bytesPerSecond) {
        return String.format(Locale.ROOT, "%.1f MB/s", bytesPerSecond / 1e6);
    }

    private static String describeOutputLimit(ReplicationBuffers buffers) {
        return ReplicationBuffers.OUTPUT_LIMIT + " (" + buffers.describeOutputLimit() + ")";
    }

    private static String outputLimitRemedy(double neededBytes) {
        String size = recommend(neededBytes);
        return remedy(ReplicationBuffers.OUTPUT_LIMIT, "\"replica " + size + " " + size + " 60\"");
    }

    private static String remedy(String setting, String value) {
        return "Run CONFIG SET " + setting + " " + value
                + " on every member that has the memory, and set it at the end of its configuration file.";
    }

    /** Rounds up to a power of two, so that members and repeated checks agree. */
    private static String recommend(double neededBytes) {
        long mebibytes = Math.max(2, (long) Math.ceil(neededBytes * HEADROOM / (1 << 20)));
        return 2 * Long.highestOneBit(mebibytes - 1) + "mb";
    }
}
