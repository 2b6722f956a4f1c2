package org.haarbiter.member.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.prometheus.client.CollectorRegistry;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.haarbiter.member.derived.DerivedStore;
import org.haarbiter.member.derived.DerivedStore.Progress;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.stream.Backfill.Gap;
import org.junit.jupiter.api.Test;

/** Injects rare failures into an in-memory queue and derived store. */
class StreamConsumerTest {
    private static final String PARTITION = "members-0";

    private static final class InMemoryTopic implements Topic {
        final List<MemberDocument> messages = new ArrayList<>();
        int dropped;

        @Override
        public EndOffsets endOffsets() {
            return new EndOffsets(Map.of(PARTITION, (long) messages.size()), 7);
        }

        @Override
        public long endOffset(String partition) {
            return messages.size();
        }

        @Override
        public long startOffset(String partition) {
            return dropped;
        }

        @Override
        public Messages read(String partition, long position, int limit) {
            return new Messages(List.copyOf(messages.subList((int) position, messages.size())), messages.size());
        }
    }

    private static final class InMemoryStore implements DerivedStore {
        final Map<String, Long> members = new TreeMap<>();
        final Map<String, Long> positions = new TreeMap<>();
        final List<Map<String, Progress>> checkpoints = new ArrayList<>();
        final boolean complete;

        InMemoryStore(boolean complete) {
            this.complete = complete;
        }

        @Override
        public boolean needsAllMembers() {
            return complete;
        }

        @Override
        public void put(Collection<MemberDocument> documents) {
            documents.forEach(document -> members.merge(document.id(), document.version(), Math::max));
        }

        @Override
        public Map<String, Long> versions(Collection<String> ids) {
            return members;
        }

        @Override
        public Map<String, MemberDocument> documents(Collection<String> ids) {
            throw new UnsupportedOperationException("only the audit calls this");
        }

        @Override
        public Map<String, Long> positions(Collection<String> partitions) {
            Map<String, Long> found = new TreeMap<>(positions);
            found.keySet().retainAll(partitions);
            return found;
        }

        @Override
        public void checkpoint(Map<String, Progress> partitions) {
            partitions.forEach((partition, progress) -> positions.merge(partition, progress.position(), Math::max));
            checkpoints.add(partitions);
        }

        @Override
        public void deleteCheckpoint(String partition) {
            positions.remove(partition);
        }

        @Override
        public Collection<String> monitoredPartitions() {
            return positions.keySet();
        }

        @Override
        public void close() {
            // There is nothing to close.
        }
    }

    private final InMemoryTopic topic = new InMemoryTopic();
    private final List<Gap> backfilled = new ArrayList<>();
    private final Map<String, Long> checkpointNanos = new TreeMap<>();
    private boolean backfillPending;

    private StreamConsumer consumer(DerivedStore store) {
        return consumer(store, new Backfill() {
            @Override
            public boolean isPending() {
                return backfillPending;
            }

            @Override
            public void requireCovered(Gap gap, long detectedMillis) {
                backfilled.add(gap);
            }
        });
    }

    private StreamConsumer consumer(DerivedStore store, Backfill backfill) {
        return new StreamConsumer(
                "search-north", "stream-north", topic, store, backfill, checkpointNanos, StreamConsumer.PAUSE);
    }

    private void publish(String member, long version) {
        topic.messages.add(new MemberDocument(member, version, "{}"));
    }

    @Test
    void storeThatLostWritesConsumesThemAgain() throws Exception {
        InMemoryStore store = new InMemoryStore(true);
        StreamConsumer consumer = consumer(store);
        publish("1", 1);
        assertThat(consumer.step()).isFalse();
        Map<String, Long> positions = Map.copyOf(store.positions);
        publish("1", 3);
        publish("1", 2);
        consumer.step();
        assertThat(store.members).containsEntry("1", 3L);

        store.members.put("1", 1L);
        store.positions.putAll(positions);
        consumer.step();
        assertThat(store.members).containsEntry("1", 3L);
        assertThat(store.positions).containsEntry(PARTITION, 3L);
        assertThat(backfilled).isEmpty();
    }

    @Test
    void storeBehindRetentionIsBackfilled() throws Exception {
        InMemoryStore store = new InMemoryStore(true);
        publish("1", 1);
        publish("2", 1);
        publish("3", 1);
        topic.dropped = 2;
        consumer(store).step();
        assertThat(backfilled).containsExactly(Gap.FIRST_MESSAGES_EXPIRED);
        assertThat(store.members).containsOnlyKeys("3");
        assertThat(store.positions).containsEntry(PARTITION, 3L);
    }

    @Test
    void emptyCacheStartsAtEndOfTopic() throws Exception {
        InMemoryStore store = new InMemoryStore(false);
        publish("1", 1);
        StreamConsumer consumer = consumer(store);
        consumer.step();
        assertThat(store.members).isEmpty();
        publish("2", 1);
        consumer.step();
        assertThat(store.members).containsOnlyKeys("2");
    }

    @Test
    void failsWhenTopicLostItsMessages() {
        InMemoryStore store = new InMemoryStore(true);
        store.positions.put(PARTITION, 9L);
        assertThatThrownBy(() -> consumer(store, Backfill.none(true)).step())
                .hasMessageContaining("configure a new topic for the stream");
    }

    @Test
    void resumesOnRecreatedTopicAfterBackfill() throws Exception {
        InMemoryStore store = new InMemoryStore(true);
        store.positions.put(PARTITION, 9L);
        StreamConsumer consumer = consumer(store);
        consumer.step();
        publish("1", 1);
        consumer.step();
        assertThat(backfilled).containsExactly(Gap.TOPIC_RESET);
        assertThat(store.members).containsOnlyKeys("1");
        assertThat(store.positions).containsEntry(PARTITION, 1L);
    }

    @Test
    void checkpointIsIncompleteAndNotRenewedDuringBackfill() throws Exception {
        InMemoryStore store = new InMemoryStore(true);
        StreamConsumer consumer = consumer(store);
        consumer.step();
        store.checkpoints.clear();
        backfillPending = true;
        assertThatThrownBy(consumer::step).hasMessageContaining("backfilled");
        publish("1", 1);
        publish("2", 1);
        assertThatThrownBy(consumer::step).hasMessageContaining("backfilled");
        assertThat(store.checkpoints).containsExactly(Map.of(PARTITION, new Progress(0, 1, 7)));
        assertThat(lagMessages()).isEqualTo(2);

        backfillPending = false;
        consumer.step();
        assertThat(store.checkpoints).last().isEqualTo(Map.of(PARTITION, new Progress(2, 2, 7)));
        assertThat(lagMessages()).isZero();
    }

    private static Double lagMessages() {
        return CollectorRegistry.defaultRegistry.getSampleValue(
                "member_consumer_lag_messages",
                new String[] {"store", "stream"},
                new String[] {"search-north", "stream-north"});
    }

    @Test
    void renewsOnlyTheCheckpointsOfUnavailableStreams() throws Exception {
        InMemoryStore store = new InMemoryStore(true);
        store.positions.putAll(Map.of("stream-south/0", 5L, "stream-west/0", 6L, "another-application-0", 8L));
        checkpointNanos.put("stream-south", System.nanoTime() - TimeUnit.HOURS.toNanos(1));
        checkpointNanos.put("stream-west", System.nanoTime() + TimeUnit.HOURS.toNanos(1));
        consumer(store).step();
        assertThat(store.checkpoints)
                .containsExactly(
                        Map.of(PARTITION, new Progress(0, 0, 7)), Map.of("stream-south/0", new Progress(5, 5, 7)));
    }
}
