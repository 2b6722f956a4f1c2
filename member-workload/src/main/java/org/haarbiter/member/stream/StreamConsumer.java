package org.haarbiter.member.stream;

import io.prometheus.client.Gauge;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.derived.DerivedStore;
import org.haarbiter.member.derived.DerivedStore.Progress;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.stream.Backfill.Gap;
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
    private static final long JOIN_TIMEOUT_MILLIS = 5_000;

    /** A stream counts as unavailable after this time without progress. */
    private static final long UNAVAILABLE_NANOS = 1_500_000_000;

    private static final Gauge LAG_MESSAGES = Gauge.build(
                    "member_consumer_lag_messages", "The messages of a stream that a store has not applied.")
            .labelNames("store", "stream")
            .register();
    private static final Gauge LAG_SECONDS = Gauge.build(
                    "member_consumer_lag_seconds", "The time since a store was last at the end of a stream.")
            .labelNames("store", "stream")
            .register();

    private final String storeName;
    private final String stream;
    private final String name;
    private final Topic topic;
    private final DerivedStore store;
    private final Backfill backfill;

    /** When each of the store's streams was last checkpointed by its own consumer. Shared by these consumers. */
    private final Map<String, Long> checkpointNanos;

    private final long pauseNanos;
    private final Thread thread;
    private volatile boolean running = true;
    private volatile long caughtUpNanos = System.nanoTime();
    private String lastError = "";
    private boolean markedIncomplete;

    /** The positions at the last step, from which the lag is computed while the store is down. */
    private Map<String, Long> positions = Map.of();

    /** The end of the stream when a gap was detected; null if there is no gap. */
    private @Nullable EndOffsets gapEnd;

    /** The partitions whose next message was still on the brokers at the last step. */
    private final Set<String> gaplessPartitions = new HashSet<>();

    /**
     * Starts a consumer for each of a store's streams.
     *
     * @param streams the streams by name. If there are several, each must carry every change, and name its partitions
     *     with {@link Topic#partitionPrefix}
     * @param pause the pause after a step that leaves nothing to read; see {@link #PAUSE}
     */
    public static List<StreamConsumer> start(
            String name, Map<String, ? extends Topic> streams, DerivedStore store, Backfill backfill, Duration pause) {
        Map<String, Long> checkpointNanos = new ConcurrentHashMap<>();
        List<StreamConsumer> consumers = new ArrayList<>();
        streams.forEach((stream, topic) ->
                consumers.add(new StreamConsumer(name, stream, topic, store, backfill, checkpointNanos, pause)));
        consumers.forEach(consumer -> consumer.thread.start());
        return consumers;
    }

    /** Creates a consumer without starting its thread, so that the caller runs each step. */
    StreamConsumer(
            String storeName,
            String stream,
            Topic topic,
            DerivedStore store,
            Backfill backfill,
            Map<String, Long> checkpointNanos,
            Duration pause) {
        this.pauseNanos = pause.toNanos();
        this.storeName = storeName;
        this.stream = stream;
        this.name = storeName + " from " + stream;
        this.topic = topic;
        this.store = store;
        this.backfill = backfill;
        this.checkpointNanos = checkpointNanos;
        this.thread = DaemonThreads.create("consumer-" + storeName + "-" + stream, this::run);
        checkpointNanos.put(stream, System.nanoTime());
        Gauge.Child lag = new Gauge.Child() {
            @Override
            public double get() {
                return (System.nanoTime() - caughtUpNanos) / 1e9;
            }
        };
        LAG_SECONDS.setChild(lag, storeName, stream);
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
                String message = ErrorText.of(e);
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
        try {
            positions = new TreeMap<>(store.positions(endOffsets.partitions().keySet()));
            if (backfill.isPending()) {
                markIncomplete(endOffsets);
                throw new DerivedStoreException("the store must first be backfilled from the shards");
            }
            markedIncomplete = false;
            boolean hasMore = consume(endOffsets);
            if (lag(endOffsets) == 0) {
                caughtUpNanos = System.nanoTime();
                renewUnavailableStreams(endOffsets.timestampMillis());
            }
            return hasMore;
        } finally {
            LAG_MESSAGES.labels(storeName, stream).set((double) lag(endOffsets));
        }
    }

    private long lag(EndOffsets endOffsets) {
        return endOffsets.partitions().entrySet().stream()
                .mapToLong(end -> Math.max(0, end.getValue() - positions.getOrDefault(end.getKey(), 0L)))
                .sum();
    }

    /**
     * Makes the checkpoints show unapplied messages. They are written only once, because the arbiter does not select a
     * cluster whose checkpoints are not renewed, whereas it would select a lagging one and wait for it.
     */
    private void markIncomplete(EndOffsets endOffsets) throws DerivedStoreException {
        if (!markedIncomplete && !positions.isEmpty()) {
            Map<String, Progress> progress = new TreeMap<>();
            positions.forEach((partition, position) ->
                    progress.put(partition, new Progress(position, position + 1, endOffsets.timestampMillis())));
            store.checkpoint(progress);
            markedIncomplete = true;
        }
    }

    /**
     * Renews the checkpoints of unavailable streams at their positions, because this stream carries the same changes.
     * Otherwise the arbiter could promote no cluster after the loss of a site and its brokers.
     */
    private void renewUnavailableStreams(long timestampMillis) throws DerivedStoreException {
        for (Map.Entry<String, Long> other : checkpointNanos.entrySet()) {
            if (other.getKey().equals(stream) || System.nanoTime() - other.getValue() < UNAVAILABLE_NANOS) {
                continue;
            }
            List<String> partitions = store.monitoredPartitions().stream()
                    .filter(partition -> partition.startsWith(Topic.partitionPrefix(other.getKey())))
                    .toList();
            Map<String, Progress> progress = new TreeMap<>();
            if (!partitions.isEmpty()) {
                store.positions(partitions)
                        .forEach((partition, at) -> progress.put(partition, new Progress(at, at, timestampMillis)));
            }
            if (!progress.isEmpty()) {
                store.checkpoint(progress);
            }
        }
    }

    private boolean consume(EndOffsets endOffsets) throws DerivedStoreException {
        Map<String, Progress> progress = new TreeMap<>();
        boolean hasMore = false;
        for (Map.Entry<String, Long> partition : endOffsets.partitions().entrySet()) {
            long end = partition.getValue();
            long position = startPosition(partition.getKey(), end, endOffsets);
            if (position < end) {
                Messages messages = topic.read(partition.getKey(), position, BATCH_SIZE);
                if (messages.documents().isEmpty()) {
                    gaplessPartitions.remove(partition.getKey());
                } else {
                    Map<String, MemberDocument> newest = new TreeMap<>();
                    messages.documents()
                            .forEach(document ->
                                    newest.merge(document.id(), document, (a, b) -> a.version() > b.version() ? a : b));
                    store.replay(newest.values());
                }
                // Without the first condition, the consumer would spin while the brokers withhold a message.
                hasMore |= messages.next() > position && messages.next() < end;
                position = messages.next();
            }
            progress.put(
                    partition.getKey(), new Progress(position, Math.max(position, end), endOffsets.timestampMillis()));
        }
        store.checkpoint(progress);
        progress.forEach((partition, saved) -> positions.put(partition, saved.position()));
        checkpointNanos.put(stream, System.nanoTime());
        gapEnd = null;
        return hasMore;
    }

    private long startPosition(String partition, long end, EndOffsets endOffsets) throws DerivedStoreException {
        Long storedPosition = positions.get(partition);
        if (storedPosition == null && !store.needsAllMembers()) {
            // The store is empty, so nothing in it can be stale.
            return end;
        }
        long position = storedPosition == null ? 0 : storedPosition;
        // Messages may have arrived since the end offset was queried.
        if (position > end && position > topic.endOffset(partition)) {
            long resume =
                    Math.min(end, requireCovered(Gap.TOPIC_RESET, endOffsets).getOrDefault(partition, 0L));
            LOG.warn("{}: {} ends before the position {}; resuming at {}", name, partition, position, resume);
            store.deleteCheckpoint(partition);
            return resume;
        }
        if (position >= end || gaplessPartitions.contains(partition)) {
            return position;
        }
        long startOffset = topic.startOffset(partition);
        if (position < startOffset) {
            var _ = requireCovered(
                    storedPosition == null ? Gap.FIRST_MESSAGES_EXPIRED : Gap.MESSAGES_EXPIRED, endOffsets);
            LOG.warn("{}: skipping the expired messages {} to {} of {}", name, position, startOffset, partition);
            position = startOffset;
        }
        gaplessPartitions.add(partition);
        return position;
    }

    /** Throws until the backfill has covered a gap; then returns the end offsets from when the gap was detected. */
    private Map<String, Long> requireCovered(Gap gap, EndOffsets endOffsets) throws DerivedStoreException {
        if (gapEnd == null) {
            gapEnd = new EndOffsets(endOffsets.partitions(), System.currentTimeMillis());
        }
        backfill.requireCovered(gap, gapEnd.timestampMillis());
        return gapEnd.partitions();
    }

    @Override
    public void close() {
        running = false;
        LockSupport.unpark(thread);
        DaemonThreads.join(thread, JOIN_TIMEOUT_MILLIS);
    }
}
