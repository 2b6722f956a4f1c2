package org.haarbiter.common.model;

/**
 * The answer to a {@link PeerLeaseRequest}.
 *
 * @param member the answering member
 * @param session the asking agent's session
 * @param round the request's round
 * @param epoch the newest epoch that the answering agent knows
 * @param granted the answering agent promises that no other member takes writes by its doing until the lease is over
 * @param reason why the lease isn't granted, a sentence; empty where granted
 */
public record PeerLeaseResponse(String member, long session, long round, long epoch, boolean granted, String reason) {}
