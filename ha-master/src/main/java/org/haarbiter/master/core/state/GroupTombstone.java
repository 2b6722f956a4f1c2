package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * A group that was forgotten on an operator's order, or that another cluster keeps. Agents' disks and DNS servers may still know its epochs, so a later
 * group of the same name goes on from there. Immutable.
 *
 * @param epoch the epoch at which the group was forgotten: newer than all that the group had
 * @param classes the names of its traffic classes, which are to go from the DNS with the group's own names
 * @param dnsRemoved whether all of its names have left every DNS server
 * @param ownerCluster the other cluster whose masters keep the group; empty if none does. These masters then neither adopt it nor answer
 *     its agents, and its names aren't theirs
 */
public record GroupTombstone(long epoch, SortedSet<String> classes, boolean dnsRemoved, String ownerCluster) {
    /** Copies the names. */
    public GroupTombstone {
        classes = Collections.unmodifiableSortedSet(new TreeSet<>(classes));
    }

    /** True if the group's names are still to go from the DNS, and this class name is one of them. */
    boolean reservesClassName(String className) {
        return !dnsRemoved && classes.contains(className);
    }
}
