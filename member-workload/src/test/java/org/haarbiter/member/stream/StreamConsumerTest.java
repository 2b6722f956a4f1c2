package org.haarbiter.member.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.member.derived.DerivedStore;
import org.haarbiter.member.derived.MemberDocument;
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
            return positions;
        }

        @Override
        public void checkpoint(Map<String, Progress> partitions) {
            partitions.forEach((partition, progress) -> positions.put(partition, progress.position()));
        }

        @Override
        public void close() {
            // There is nothing to close.
        }
    }

    private final InMemoryTopic topic = new InMemoryTopic();
    private final List<String> backfilled = new ArrayList<>();

    private StreamConsumer consumer(DerivedStore store) {
        return new StreamConsumer(
                "search-north", topic, store, (storeName, firstRun) -> backfilled.add(storeName), StreamConsumer.PAUSE);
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
        assertThat(backfilled).containsExactly("search-north");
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
        assertThatThrownBy(() -> consumer(store).step()).hasMessageContaining("configure a new topic for the stream");
    }
}
