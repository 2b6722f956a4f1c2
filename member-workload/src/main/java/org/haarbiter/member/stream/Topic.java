package org.haarbiter.member.stream;

import java.util.List;
import java.util.Map;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;

/** A topic: messages in order within each part, for readers that keep their own position in each part. For any thread. */
public interface Topic {
    /**
     * The number of messages that each part has had.
     *
     * @param millis the wall clock before the ends were asked for: every earlier message is counted here
     */
    record Ends(Map<String, Long> parts, long millis) {}

    /**
     * Messages of one part.
     *
     * @param next the position to go on from: the number of messages, counted from the first, that lie before it
     */
    record Messages(List<Entry> entries, long next) {}

    /** How many messages each part has had. */
    Ends ends() throws CopyException;

    /** The number of messages that a part has had, freshly queried. */
    long end(String part) throws CopyException;

    /** The number of messages that a part has dropped, as happens after some days. */
    long dropped(String part) throws CopyException;

    /** The next messages of a part after a position; empty if there are none yet. */
    Messages after(String part, long position, int most) throws CopyException;
}
