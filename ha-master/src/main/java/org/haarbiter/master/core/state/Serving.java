package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The members of a group that clients may be sent to, and their hosts, as a leader last found them. With this in the log, a
 * group's names follow from the log alone, on every master. Immutable.
 *
 * @param well the members that answer, let clients in and keep up with the primary
 * @param hosts for each member that is a cluster, the hosts at which its nodes serve clients. Other members serve at their
 *     own address
 */
public record Serving(SortedSet<String> well, SortedMap<String, SortedSet<String>> hosts) {

    /** Copies the collections. */
    public Serving {
        well = Collections.unmodifiableSortedSet(new TreeSet<>(well));
        TreeMap<String, SortedSet<String>> copies = new TreeMap<>();
        hosts.forEach(
                (member, addresses) -> copies.put(member, Collections.unmodifiableSortedSet(new TreeSet<>(addresses))));
        hosts = Collections.unmodifiableSortedMap(copies);
    }

    /** The state before a leader has judged the members: all count as well, since no member is left out on a guess. */
    public static Serving ofAll(SortedSet<String> members) {
        return new Serving(members, new TreeMap<>());
    }

    /** A copy without a member that was removed. */
    Serving without(String member) {
        TreeSet<String> left = new TreeSet<>(well);
        left.remove(member);
        TreeMap<String, SortedSet<String>> others = new TreeMap<>(hosts);
        others.remove(member);
        return new Serving(left, others);
    }

    /** True if some member is well now that wasn't well before. */
    public boolean returnsSince(Serving before) {
        return !before.well.containsAll(well);
    }

    /** The changes since the earlier state, as text for operators. */
    String changedFrom(Serving before) {
        List<String> changes = new ArrayList<>();
        TreeSet<String> all = new TreeSet<>(well);
        all.addAll(before.well);
        for (String member : all) {
            if (!well.contains(member)) {
                changes.add(member + " is left out");
            } else if (!before.well.contains(member)) {
                changes.add(member + " is back");
            }
        }
        hosts.forEach((member, addresses) -> {
            if (!addresses.equals(before.hosts.get(member))) {
                changes.add(member + " is reached at " + String.join(", ", addresses));
            }
        });
        return String.join("; ", changes);
    }
}
