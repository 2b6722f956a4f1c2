package org.haarbiter.agent.engine;

/**
 * A request to enable writes.
 *
 * @param epoch the group's epoch in which writes are enabled
 * @param targetPosition the position that must be applied first; empty for none
 * @param requiredAcks the number of acks that each commit waits for indefinitely; 0 for none
 * @param writerId the server ID that the writes must have; empty for the one that the engine reports
 */
public record PromoteRequest(long epoch, String targetPosition, int requiredAcks, String writerId) {
    /** A request for the server ID that the engine reports. */
    public PromoteRequest(long epoch, String targetPosition, int requiredAcks) {
        this(epoch, targetPosition, requiredAcks, "");
    }
}
