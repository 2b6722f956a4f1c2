package org.haarbiter.member.stream;

import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.member.Threads;
import org.haarbiter.member.copies.Copy;
import org.haarbiter.member.copies.Copy.Progress;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;
import org.haarbiter.member.stream.Topic.Ends;
import org.haarbiter.member.stream.Topic.Messages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Feeds one copy the messages of the stream that it lacks, and tells the copy how far it has got. The feed asks the copy for its
 * position each time. So a copy that has failed over, was emptied or is fed by another process goes on from the position that it
 * reports. A feed has one thread of its own.
 */
public final class Feed implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Feed.class);
    private static final int AT_ONCE = 500;

    /**
     * The pause after a step that has left nothing to read. The arbiter waits for two pauses in a planned switch, and must hear
     * something each second.
     */
    public static final Duration PAUSE = Duration.ofMillis(200);

    private static final long FAILED_PAUSE_NANOS = 500_000_000;
    private static final long FILL_NANOS = 300_000_000_000L;
    private static final long END_MILLIS = 5_000;

    /** Handles a copy that lacks messages which the brokers no longer have. */
    public interface Gap {
        /**
         * Arranges that the copy gets everything in another way. The copy reads no further until this method returns.
         *
         * @param begins true if the copy has had nothing from the stream yet
         * @return true if the copy gets everything; false if it only goes on without the missing messages
         */
        boolean fill(String copy, boolean begins) throws CopyException;
    }

    private final String name;
    private final Topic topic;
    private final Copy copy;
    private final Gap gap;
    private final long pauseNanos;
    private final Thread thread;
    private volatile boolean running = true;
    private String problem = "";

    /** The time at which everything was last sent to the copy in another way. */
    private long filledNanos = System.nanoTime() - FILL_NANOS - 1;

    /** The parts whose next message is still on the brokers, as far as the last step knows. */
    private final Set<String> begun = new HashSet<>();

    /**
     * Starts a feed at once, on a thread that the caller's thread creates.
     *
     * @param pause the pause after a step that has left nothing to read: see {@link #PAUSE}
     */
    public static Feed start(String name, Topic topic, Copy copy, Gap gap, Duration pause) {
        Feed feed = new Feed(name, topic, copy, gap, pause);
        feed.thread.start();
        return feed;
    }

    /** Creates a feed that takes a step only when it is told to. */
    Feed(String name, Topic topic, Copy copy, Gap gap, Duration pause) {
        this.pauseNanos = pause.toNanos();
        this.name = name;
        this.topic = topic;
        this.copy = copy;
        this.gap = gap;
        this.thread = Threads.daemon("feeds-" + name, this::run);
    }

    private void run() {
        while (running) {
            try {
                boolean more = step();
                if (!problem.isEmpty()) {
                    LOG.info("{} is fed again", name);
                    problem = "";
                }
                if (!more) {
                    LockSupport.parkNanos(pauseNanos);
                }
            } catch (CopyException | RuntimeException e) {
                begun.clear();
                String sentence = String.valueOf(e.getMessage());
                if (!sentence.equals(problem)) {
                    LOG.warn("{} isn't fed: {}", name, sentence);
                    problem = sentence;
                }
                LockSupport.parkNanos(FAILED_PAUSE_NANOS);
            }
        }
    }

    /** Returns whether there is more to read. */
    boolean step() throws CopyException {
        Ends ends = topic.ends();
        Map<String, Long> positions = copy.positions(ends.parts().keySet());
        Map<String, Progress> reached = new TreeMap<>();
        boolean more = false;
        for (Map.Entry<String, Long> part : ends.parts().entrySet()) {
            long end = part.getValue();
            long position = begin(part.getKey(), positions.get(part.getKey()), end);
            if (position < end) {
                Messages messages = topic.after(part.getKey(), position, AT_ONCE);
                if (messages.entries().isEmpty()) {
                    begun.remove(part.getKey());
                } else {
                    Map<String, Entry> newest = new TreeMap<>();
                    messages.entries()
                            .forEach(one -> newest.merge(one.id(), one, (a, b) -> a.version() > b.version() ? a : b));
                    copy.put(newest.values());
                }
                // Without the first, brokers that hold a message back would be asked without a pause.
                more |= messages.next() > position && messages.next() < end;
                position = messages.next();
            }
            reached.put(part.getKey(), new Progress(position, Math.max(position, end), ends.millis()));
        }
        copy.confirm(reached);
        return more;
    }

    private long begin(String part, @Nullable Long known, long end) throws CopyException {
        if (known == null && !copy.complete()) {
            // It has nothing yet that could be too old.
            return end;
        }
        long position = known == null ? 0 : known;
        // Messages may have come since the end was asked for.
        if (position > end && position > topic.end(part)) {
            throw new CopyException("it has " + position + " messages of " + part + ", which has had " + end
                    + ": the brokers have lost their data, so give the stream another topic");
        }
        if (position >= end || begun.contains(part)) {
            return position;
        }
        long dropped = topic.dropped(part);
        if (position < dropped) {
            LOG.warn("{} lacks messages {} to {} of {}, which the brokers have no more", name, position, dropped, part);
            // Each part has its own gap; what was sent long ago may lack what came since.
            if (System.nanoTime() - filledNanos > FILL_NANOS) {
                if (gap.fill(name, known == null)) {
                    filledNanos = System.nanoTime();
                }
            }
            position = dropped;
        }
        begun.add(part);
        return position;
    }

    @Override
    public void close() {
        running = false;
        LockSupport.unpark(thread);
        try {
            thread.join(END_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
