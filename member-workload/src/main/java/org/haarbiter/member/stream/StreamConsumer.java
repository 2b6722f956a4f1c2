package org.haarbiter.member.stream;

import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.member.concurrent.DaemonThreads;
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
 * Feeds one copy the messages of the stream that it lacks, and tells the copy how far it has got. The feed asks the copy for its
 * position each time. So a copy that has failed over, was emptied or is fed by another process goes on from the position that it
 * reports. A feed has one thread of its own.
 */
public final class StreamConsumer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(StreamConsumer.class);
    private static final int BATCH_SIZE = 500;

    /**
     * The pause after a step that has left nothing to read. The arbiter waits for two pauses in a planned switch, and must hear
     * something each second.
     */
    public static final Duration PAUSE = Duration.ofMillis(200);

    private static final long FAILURE_BACKOFF_NANOS = 500_000_000;
    private static final long BACKFILL_INTERVAL_NANOS = 300_000_000_000L;
    private static final long JOIN_TIMEOUT_MILLIS = 5_000;

    /** Handles a copy that lacks messages which the brokers no longer have. */
    public interface GapHandler {
        /**
         * Arranges that the copy gets everything in another way. The copy reads no further until this method returns.
         *
         * @param firstRun true if the copy has had nothing from the stream yet
         * @return true if the copy gets everything; false if it only goes on without the missing messages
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

    /** The time at which everything was last sent to the copy in another way. */
    private long lastBackfillNanos = System.nanoTime() - BACKFILL_INTERVAL_NANOS - 1;

    /** The parts whose next message is still on the brokers, as far as the last step knows. */
    private final Set<String> gaplessPartitions = new HashSet<>();

    /**
     * Starts a feed at once, on a thread that the caller's thread creates.
     *
     * @param pause the pause after a step that has left nothing to read: see {@link #PAUSE}
     */
    public static StreamConsumer start(
            String name, Topic topic, DerivedStore store, GapHandler gapHandler, Duration pause) {
        StreamConsumer consumer = new StreamConsumer(name, topic, store, gapHandler, pause);
        consumer.thread.start();
        return consumer;
    }

    /** Creates a feed that takes a step only when it is told to. */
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
                    LOG.info("{} is fed again", name);
                    lastError = "";
                }
                if (!hasMore) {
                    LockSupport.parkNanos(pauseNanos);
                }
            } catch (DerivedStoreException | RuntimeException e) {
                gaplessPartitions.clear();
                String message = String.valueOf(e.getMessage());
                if (!message.equals(lastError)) {
                    LOG.warn("{} isn't fed: {}", name, message);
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
                // Without the first, brokers that hold a message back would be asked without a pause.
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
            // It has nothing yet that could be too old.
            return end;
        }
        long position = storedPosition == null ? 0 : storedPosition;
        // Messages may have come since the end was asked for.
        if (position > end && position > topic.endOffset(partition)) {
            throw new DerivedStoreException("it has " + position + " messages of " + partition + ", which has had "
                    + end + ": the brokers have lost their data, so give the stream another topic");
        }
        if (position >= end || gaplessPartitions.contains(partition)) {
            return position;
        }
        long startOffset = topic.startOffset(partition);
        if (position < startOffset) {
            LOG.warn(
                    "{} lacks messages {} to {} of {}, which the brokers have no more",
                    name,
                    position,
                    startOffset,
                    partition);
            // Each part has its own gap; what was sent long ago may lack what came since.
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
        try {
            thread.join(JOIN_TIMEOUT_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
