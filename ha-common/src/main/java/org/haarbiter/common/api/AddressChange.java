package org.haarbiter.common.api;

/**
 * A server address reported by a member's agent that differs from the one in the Raft log. Both addresses are
 * {@code HOST:PORT}.
 *
 * @param member the member name
 * @param site the member's site in the log; optional and ignored in a request
 * @param from the address in the log
 * @param to the address that the agent reports
 */
public record AddressChange(String member, String site, String from, String to) {}
