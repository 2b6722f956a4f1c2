package org.haarbiter.common.api;

import java.util.List;

/**
 * An operator's announcement of a group that isn't adopted yet.
 *
 * @param engine the engine that the group's agents must report
 * @param durability the durability that the group will promise, with its limits
 * @param members the addresses of all its servers
 * @param pendingMembers the addresses that no agent speaks for now; adoption waits for them
 * @param actor the operator who announced the group
 * @param reason the reason for the announcement
 * @param sinceMillis the time of the announcement, on the leader's wall clock then; ms since 1970
 */
public record RegistrationView(
        String engine,
        String durability,
        List<String> members,
        List<String> pendingMembers,
        String actor,
        String reason,
        long sinceMillis) {
    /** Copies the lists. */
    public RegistrationView {
        members = List.copyOf(members);
        pendingMembers = List.copyOf(pendingMembers);
    }
}
