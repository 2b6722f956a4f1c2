package org.haarbiter.common.model;

/**
 * The response to a {@link PeerLeaseRequest}.
 *
 * @param member the responding member
 * @param session the requesting agent's session
 * @param round the request's round
 * @param epoch the highest epoch known to the responding agent
 * @param granted true if the responding agent will not help another member become writable before the lease expires
 * @param reason why the lease was denied; empty if granted
 */
public record PeerLeaseResponse(String member, long session, long round, long epoch, boolean granted, String reason) {}
