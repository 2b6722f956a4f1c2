package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A group that an operator has deleted or released. Agents and DNS servers may still know its
 * epochs, so a later group of the same name continues from there. Immutable.
 *
 * @param epoch the epoch of the deletion; higher than any that the group had
 * @param classes the names of its traffic classes, whose DNS records are removed with the group's
 * @param dnsRemoved whether all its records are gone from every DNS server
 * @param released the last state of a group that an operator has released; otherwise null. Its DNS records and Sentinel
 *     responses stay as they were, and are neither updated nor removed
 */
public record GroupTombstone(
        long epoch,
        SortedSet<String> classes,
        boolean dnsRemoved,
        @Nullable Group released) {
    public GroupTombstone {
        classes = Collections.unmodifiableSortedSet(new TreeSet<>(classes));
    }

    /** True if the group's DNS records are still to be removed, and include this class name. */
    boolean reservesClassName(String className) {
        return (!dnsRemoved || released != null) && classes.contains(className);
    }
}
