package org.haarbiter.common.api;

/**
 * One master, as seen by the responding master.
 *
 * @param name its configured name, or its Raft address if it has none
 * @param site its site; empty if it is not configured
 * @param raft its address for other masters
 * @param agents its address for agents; empty if unknown
 * @param admin the address of its admin API; empty if unknown
 * @param state {@code leader}, {@code follower}, {@code unreachable} or {@code unknown}
 * @param detail a description of its problem; empty if it has none
 */
public record MasterView(
        String name, String site, String raft, String agents, String admin, String state, String detail) {}
