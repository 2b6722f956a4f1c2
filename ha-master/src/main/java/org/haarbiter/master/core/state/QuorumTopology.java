package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The configured masters.
 *
 * @param self this master's name
 * @param sites each master's site, by name; an empty string if it is not configured
 */
public record QuorumTopology(String self, SortedMap<String, String> sites) {

    /** A single master. */
    public static final QuorumTopology SINGLE = new QuorumTopology("m1", new TreeMap<>());

    public QuorumTopology {
        sites = Collections.unmodifiableSortedMap(new TreeMap<>(sites));
    }

    /** Every master, including this one. */
    public SortedSet<String> all() {
        TreeSet<String> names = new TreeSet<>(sites.keySet());
        names.add(self);
        return names;
    }

    /** Every master but this one. */
    public SortedSet<String> others() {
        TreeSet<String> names = new TreeSet<>(sites.keySet());
        names.remove(self);
        return names;
    }

    /**
     * The masters whose liveness reports can confirm a mass failure: those in other sites, or all other masters if
     * there are none.
     */
    public SortedSet<String> inOtherSites() {
        String ownSite = sites.getOrDefault(self, "");
        TreeSet<String> names = new TreeSet<>(others());
        names.removeIf(name -> sites.getOrDefault(name, "").equals(ownSite));
        return names.isEmpty() ? others() : names;
    }
}
