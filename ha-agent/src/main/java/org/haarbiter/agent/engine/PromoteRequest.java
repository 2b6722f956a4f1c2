package org.haarbiter.agent.engine;

/**
 * A request to enable writes.
 *
 * @param epoch the group's epoch in which writes are enabled
 * @param targetPosition the position that must be applied first; empty for none
 * @param requiredAcks the number of acks that each commit waits for indefinitely; 0 for none
 */
public record PromoteRequest(long epoch, String targetPosition, int requiredAcks) {}
