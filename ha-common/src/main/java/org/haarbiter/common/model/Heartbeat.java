package org.haarbiter.common.model;

/**
 * An agent's message to a master.
 *
 * @param session drawn anew at each start of the agent; answers to another session are ignored
 * @param sequence grows by one with each heartbeat of the session; the agent keeps the send time of each
 * @param probedAfterSequence the newest heartbeat of this session whose answer had come before the last probe of the server began; 0 if
 *     there is none. Only answers by the leader of the accepted term count. The sighting is newer than that answer
 * @param report the agent's report on its server
 */
public record Heartbeat(long session, long sequence, long probedAfterSequence, MemberReport report) {

    /** A heartbeat whose probe isn't known to be newer than any answer. */
    public Heartbeat(long session, long sequence, MemberReport report) {
        this(session, sequence, 0, report);
    }
}
