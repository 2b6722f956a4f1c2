package org.haarbiter.common.model.report;

/**
 * An agent's message to a master.
 *
 * @param session chosen randomly at each agent start; responses for another session are ignored
 * @param sequence incremented with each heartbeat of the session; the agent records the send time of each
 * @param probedAfterSequence the latest heartbeat of this session whose response arrived before the last probe of the
 *     server began, so that the report is newer than that response; 0 for none. Only responses from the leader of the
 *     accepted term count
 * @param report the agent's report on its server
 */
public record Heartbeat(long session, long sequence, long probedAfterSequence, MemberReport report) {}
