package org.haarbiter.common.api;

import java.util.List;

/**
 * The registration of a group that is not adopted yet.
 *
 * @param engine the engine that the group's agents must report
 * @param durability the group's future durability policy, with its limits
 * @param members the addresses of all its servers
 * @param pendingMembers the addresses that no agent currently reports; adoption waits for them
 * @param actor the operator who registered the group
 * @param reason the reason for the registration
 * @param sinceMillis the time of the registration by the leader's wall clock, in ms since 1970
 */
public record RegistrationView(
        String engine,
        String durability,
        List<String> members,
        List<String> pendingMembers,
        String actor,
        String reason,
        long sinceMillis) {
    public RegistrationView {
        members = List.copyOf(members);
        pendingMembers = List.copyOf(pendingMembers);
    }
}
