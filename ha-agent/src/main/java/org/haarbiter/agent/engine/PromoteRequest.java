package org.haarbiter.agent.engine;

/**
 * An order to open writes.
 *
 * @param epoch the group's epoch under which they open
 * @param targetPosition the position that must have been applied first; empty for none
 * @param requiredAcks how many acknowledgements each commit waits for, without time limit; 0 for none
 */
public record PromoteRequest(long epoch, String targetPosition, int requiredAcks) {}
