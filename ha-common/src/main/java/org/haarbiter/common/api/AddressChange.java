package org.haarbiter.common.api;

/**
 * A server address that a member's agent reports instead of the one in the Raft log. Both addresses are {@code HOST:PORT}.
 *
 * @param member the member's name
 * @param site the member's site in the log; may be left out in a request, which ignores it
 * @param from the address in the log
 * @param to the address that the agent reports
 */
public record AddressChange(String member, String site, String from, String to) {}
