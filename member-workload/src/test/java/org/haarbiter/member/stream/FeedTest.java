package org.haarbiter.member.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.member.copies.Copy;
import org.haarbiter.member.copies.Entry;
import org.junit.jupiter.api.Test;

/** A queue and a copy in memory, to which happens what seldom happens to real ones. */
class FeedTest {
    private static final String PART = "members-0";

    private static final class Queue implements Topic {
        final List<Entry> messages = new ArrayList<>();
        int dropped;

        @Override
        public Ends ends() {
            return new Ends(Map.of(PART, (long) messages.size()), 7);
        }

        @Override
        public long end(String part) {
            return messages.size();
        }

        @Override
        public long dropped(String part) {
            return dropped;
        }

        @Override
        public Messages after(String part, long position, int most) {
            return new Messages(List.copyOf(messages.subList((int) position, messages.size())), messages.size());
        }
    }

    private static final class Memory implements Copy {
        final Map<String, Long> members = new TreeMap<>();
        final Map<String, Long> places = new TreeMap<>();
        final boolean complete;

        Memory(boolean complete) {
            this.complete = complete;
        }

        @Override
        public boolean complete() {
            return complete;
        }

        @Override
        public void put(Collection<Entry> some) {
            some.forEach(one -> members.merge(one.id(), one.version(), Math::max));
        }

        @Override
        public Map<String, Long> versions(Collection<String> ids) {
            return members;
        }

        @Override
        public Map<String, Entry> entries(Collection<String> ids) {
            throw new UnsupportedOperationException("only an audit asks");
        }

        @Override
        public Map<String, Long> positions(Collection<String> parts) {
            return places;
        }

        @Override
        public void confirm(Map<String, Progress> parts) {
            parts.forEach((part, progress) -> places.put(part, progress.position()));
        }

        @Override
        public void close() {
            // Nothing is open.
        }
    }

    private final Queue queue = new Queue();
    private final List<String> filled = new ArrayList<>();

    private Feed feed(Copy copy) {
        return new Feed("search-north", queue, copy, (lacking, begins) -> filled.add(lacking), Feed.PAUSE);
    }

    private void change(String member, long version) {
        queue.messages.add(new Entry(member, version, "{}"));
    }

    @Test
    void aCopyThatHasLostItsLastWritesReadsThemAgain() throws Exception {
        Memory copy = new Memory(true);
        Feed feed = feed(copy);
        change("1", 1);
        assertThat(feed.step()).isFalse();
        Map<String, Long> places = Map.copyOf(copy.places);
        change("1", 3);
        change("1", 2);
        feed.step();
        assertThat(copy.members).containsEntry("1", 3L);

        copy.members.put("1", 1L);
        copy.places.putAll(places);
        feed.step();
        assertThat(copy.members).containsEntry("1", 3L);
        assertThat(copy.places).containsEntry(PART, 3L);
        assertThat(filled).isEmpty();
    }

    @Test
    void aCopyThatWasAwayForLongerThanMessagesAreKeptGetsEverything() throws Exception {
        Memory copy = new Memory(true);
        change("1", 1);
        change("2", 1);
        change("3", 1);
        queue.dropped = 2;
        feed(copy).step();
        assertThat(filled).containsExactly("search-north");
        assertThat(copy.members).containsOnlyKeys("3");
        assertThat(copy.places).containsEntry(PART, 3L);
    }

    @Test
    void anEmptyCacheNeedsNothingOld() throws Exception {
        Memory copy = new Memory(false);
        change("1", 1);
        Feed feed = feed(copy);
        feed.step();
        assertThat(copy.members).isEmpty();
        change("2", 1);
        feed.step();
        assertThat(copy.members).containsOnlyKeys("2");
    }

    @Test
    void aQueueThatHasLostItsMessagesIsTold() {
        Memory copy = new Memory(true);
        copy.places.put(PART, 9L);
        assertThatThrownBy(() -> feed(copy).step()).hasMessageContaining("give the stream another topic");
    }
}
