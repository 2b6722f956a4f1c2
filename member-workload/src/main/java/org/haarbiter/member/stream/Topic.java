package org.haarbiter.member.stream;

import java.util.List;
import java.util.Map;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;

/** Messages in the order of their parts, for whoever knows his own place in each. For any thread. */
public interface Topic {
    /**
     * How many messages each part has had.
     *
     * @param millis the wall clock before anybody was asked: no message from before it is missing here
     */
    record Ends(Map<String, Long> parts, long millis) {}

    /**
     * Messages of one part.
     *
     * @param next where to go on: as many messages, from the first on, are behind
     */
    record Messages(List<Entry> entries, long next) {}

    /** How many messages each part has had. */
    Ends ends() throws CopyException;

    /** How many messages a part has had, asked anew. */
    long end(String part) throws CopyException;

    /** How many messages of a part are there no more, as happens after some days. */
    long dropped(String part) throws CopyException;

    /** The next messages of a part behind so many; none where there are none yet. */
    Messages after(String part, long position, int most) throws CopyException;
}
