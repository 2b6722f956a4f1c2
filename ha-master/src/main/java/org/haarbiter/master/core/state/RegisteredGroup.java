package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;

/**
 * A group that an operator has registered before its agents report. It is adopted automatically, with this policy, only
 * once all its agents report. Immutable.
 *
 * @param group the group's name
 * @param engine the engine that its agents must report; only compared as a string
 * @param protocol how its positions compare
 * @param policy the policy that the group gets on adoption
 * @param namesRebuild true if the operator has chosen the rebuild policy, here or in the masters' settings
 * @param members the addresses of all its servers, never empty
 * @param actor the operator who registered the group
 * @param reason the operator's reason
 * @param timestampMillis the time of the registration; for display only
 */
public record RegisteredGroup(
        String group,
        String engine,
        ReplicationProtocol protocol,
        Policy policy,
        boolean namesRebuild,
        SortedSet<HostPort> members,
        String actor,
        String reason,
        long timestampMillis) {

    public RegisteredGroup {
        members = Collections.unmodifiableSortedSet(new TreeSet<>(members));
        if (members.isEmpty()) {
            throw new IllegalArgumentException("group " + group + " is registered without members");
        }
    }

    public static String describe(SortedSet<HostPort> addresses) {
        return addresses.stream().map(HostPort::toString).collect(Collectors.joining(", "));
    }
}
