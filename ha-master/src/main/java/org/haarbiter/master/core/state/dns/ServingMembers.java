package org.haarbiter.master.core.state.dns;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The members of a group that clients may be sent to, and their hosts, as last determined by a leader. They are logged
 * so that every master derives a group's DNS records from the log alone. Immutable.
 *
 * @param healthy the members that respond, accept clients and keep up with the primary
 * @param hosts for each clustered member, the hosts at which its nodes serve clients; for each member that is recorded
 *     by host name, the IP addresses that the name last resolved to. Other members serve at their own address
 */
public record ServingMembers(SortedSet<String> healthy, SortedMap<String, SortedSet<String>> hosts) {

    public ServingMembers {
        healthy = Collections.unmodifiableSortedSet(new TreeSet<>(healthy));
        TreeMap<String, SortedSet<String>> copies = new TreeMap<>();
        hosts.forEach(
                (member, addresses) -> copies.put(member, Collections.unmodifiableSortedSet(new TreeSet<>(addresses))));
        hosts = Collections.unmodifiableSortedMap(copies);
    }

    /** The initial state: all members count as healthy, so that none is excluded without evidence. */
    public static ServingMembers ofAll(SortedSet<String> members) {
        return new ServingMembers(members, new TreeMap<>());
    }

    /** A copy without a member that was removed. */
    public ServingMembers without(String member) {
        TreeSet<String> remaining = new TreeSet<>(healthy);
        remaining.remove(member);
        TreeMap<String, SortedSet<String>> remainingHosts = new TreeMap<>(hosts);
        remainingHosts.remove(member);
        return new ServingMembers(remaining, remainingHosts);
    }

    /** True if any member has become healthy since the earlier state. */
    public boolean hasRejoinedSince(ServingMembers before) {
        return !before.healthy.containsAll(healthy);
    }

    /** The changes since the earlier state, as text for operators. */
    public String describeChanges(ServingMembers before) {
        List<String> changes = new ArrayList<>();
        TreeSet<String> all = new TreeSet<>(healthy);
        all.addAll(before.healthy);
        for (String member : all) {
            if (!healthy.contains(member)) {
                changes.add(member + " is excluded");
            } else if (!before.healthy.contains(member)) {
                changes.add(member + " is back");
            }
        }
        before.hosts.keySet().stream()
                .filter(member -> !hosts.containsKey(member))
                .forEach(member -> changes.add(member + " serves at its recorded address"));
        hosts.forEach((member, addresses) -> {
            if (!addresses.equals(before.hosts.get(member))) {
                changes.add(member + " serves at " + String.join(", ", addresses));
            }
        });
        return String.join("; ", changes);
    }
}
