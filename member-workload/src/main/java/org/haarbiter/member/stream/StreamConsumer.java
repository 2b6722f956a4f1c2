package org.haarbiter.member.stream;

import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.derived.DerivedStore;
import org.haarbiter.member.derived.DerivedStore.Progress;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.stream.Topic.EndOffsets;
import org.haarbiter.member.stream.Topic.Messages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the stream's missing messages to one derived store, and checkpoints the progress there. The position is read
 * from the store at every step, so a store that has failed over, was emptied or is updated by another process resumes
 * from the position that it reports. Each consumer has its own thread.
 */
public final class StreamConsumer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(StreamConsumer.class);
    private static final int BATCH_SIZE = 500;

    /**
     * The pause after a step that leaves nothing to read. In a switchover the arbiter waits for two pauses, and it
     * needs an update every second.
     */
    public static final Duration PAUSE = Duration.ofMillis(200);

    private static final long FAILURE_BACKOFF_NANOS = 500_000_000;
    private static final long BACKFILL_INTERVAL_NANOS = 300_000_000_000L;
    private static final long JOIN_TIMEOUT_MILLIS = 5_000;

    /** Handles a store that is missing messages which the brokers no longer retain. */
    public interface GapHandler {
        /**
         * Arranges a full backfill of the store. The consumer blocks until this method returns.
         *
         * @param firstRun true if the store has not consumed anything yet
         * @return true if the store will be backfilled; false if it continues without the missing messages
         */
        boolean backfill(String store, boolean firstRun) throws DerivedStoreException;
    }

    private final String name;
    private final Topic topic;
    private final DerivedStore store;
    private final GapHandler gapHandler;
    private final long pauseNanos;
    private final Thread thread;
    private volatile boolean running = true;
    private String lastError = "";

    /** The time of the last backfill. */
    private long lastBackfillNanos = System.nanoTime() - BACKFILL_INTERVAL_NANOS - 1;

    /** The partitions whose next message was still on the brokers at the last step. */
    private final Set<String> gaplessPartitions = new HashSet<>();

    /**
     * Creates a consumer and starts its thread.
     *
     * @param pause the pause after a step that leaves nothing to read; see {@link #PAUSE}
     */
    public static StreamConsumer start(
            String name, Topic topic, DerivedStore store, GapHandler gapHandler, Duration pause) {
        StreamConsumer consumer = new StreamConsumer(name, topic, store, gapHandler, pause);
        consumer.thread.start();
        return consumer;
    }

    /** Creates a consumer without starting its thread, so that the caller runs each step. */
    StreamConsumer(String name, Topic topic, DerivedStore store, GapHandler gapHandler, Duration pause) {
        this.pauseNanos = pause.toNanos();
        this.name = name;
        this.topic = topic;
        this.store = store;
        this.gapHandler = gapHandler;
        this.thread = DaemonThreads.create("consumer-" + name, this::run);
    }

    private void run() {
        while (running) {
            try {
                boolean hasMore = step();
                if (!lastError.isEmpty()) {
                    LOG.info("{}: consuming again", name);
                    lastError = "";
                }
                if (!hasMore) {
                    LockSupport.parkNanos(pauseNanos);
                }
            } catch (DerivedStoreException | RuntimeException e) {
                gaplessPartitions.clear();
                String message = String.valueOf(e.getMessage());
                if (!message.equals(lastError)) {
                    LOG.warn("{}: cannot consume: {}", name, message);
                    lastError = message;
                }
                LockSupport.parkNanos(FAILURE_BACKOFF_NANOS);
            }
        }
    }

    /** Returns whether there is more to read. */
    boolean step() throws DerivedStoreException {
        EndOffsets endOffsets = topic.endOffsets();
        Map<String, Long> positions = store.positions(endOffsets.partitions().keySet());
        Map<String, Progress> progress = new TreeMap<>();
        boolean hasMore = false;
        for (Map.Entry<String, Long> partition : endOffsets.partitions().entrySet()) {
            long end = partition.getValue();
            long position = startPosition(partition.getKey(), positions.get(partition.getKey()), end);
            if (position < end) {
                Messages messages = topic.read(partition.getKey(), position, BATCH_SIZE);
                if (messages.documents().isEmpty()) {
                    gaplessPartitions.remove(partition.getKey());
                } else {
                    Map<String, MemberDocument> newest = new TreeMap<>();
                    messages.documents()
                            .forEach(document ->
                                    newest.merge(document.id(), document, (a, b) -> a.version() > b.version() ? a : b));
                    store.put(newest.values());
                }
                // Without the first condition, the consumer would spin while the brokers withhold a message.
                hasMore |= messages.next() > position && messages.next() < end;
                position = messages.next();
            }
            progress.put(
                    partition.getKey(), new Progress(position, Math.max(position, end), endOffsets.timestampMillis()));
        }
        store.checkpoint(progress);
        return hasMore;
    }

    private long startPosition(String partition, @Nullable Long storedPosition, long end) throws DerivedStoreException {
        if (storedPosition == null && !store.needsAllMembers()) {
            // The store is empty, so nothing in it can be stale.
            return end;
        }
        long position = storedPosition == null ? 0 : storedPosition;
        // Messages may have arrived since the end offset was queried.
        if (position > end && position > topic.endOffset(partition)) {
            throw new DerivedStoreException(
                    "the store is at offset " + position + " of " + partition + ", which ends at " + end
                            + ": the brokers have lost their data, so configure a new topic for the stream");
        }
        if (position >= end || gaplessPartitions.contains(partition)) {
            return position;
        }
        long startOffset = topic.startOffset(partition);
        if (position < startOffset) {
            LOG.warn(
                    "{} is missing messages {} to {} of {}, which the brokers no longer retain",
                    name,
                    position,
                    startOffset,
                    partition);
            // One backfill covers the gaps of all partitions, but an old backfill may not cover a new gap.
            if (System.nanoTime() - lastBackfillNanos > BACKFILL_INTERVAL_NANOS) {
                if (gapHandler.backfill(name, storedPosition == null)) {
                    lastBackfillNanos = System.nanoTime();
                }
            }
            position = startOffset;
        }
        gaplessPartitions.add(partition);
        return position;
    }

    @Override
    public void close() {
        running = false;
        LockSupport.unpark(thread);
        DaemonThreads.join(thread, JOIN_TIMEOUT_MILLIS);
    }
}
