package org.haarbiter.master.core.rules.forecast;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Where the voting masters are. Immutable.
 *
 * @param sites each voter's site, by name. It is empty if it is not configured; such a master is assumed to survive the
 *     loss of any site
 * @param unreachable the voters that are lost already
 */
public record MasterPlacement(SortedMap<String, String> sites, SortedSet<String> unreachable) {
    public MasterPlacement {
        sites = Collections.unmodifiableSortedMap(new TreeMap<>(sites));
        unreachable = Collections.unmodifiableSortedSet(new TreeSet<>(unreachable));
    }

    /** The voters that would be left without the site, in name order. */
    public List<String> survivors(String site) {
        return sites.keySet().stream()
                .filter(master -> !site.equals(sites.get(master)) && !unreachable.contains(master))
                .toList();
    }

    /** The number of voters that elect a leader. */
    public int majority() {
        return sites.size() / 2 + 1;
    }

    /** True if a leader could be elected without the site. */
    public boolean keepsQuorum(String site) {
        return survivors(site).size() >= majority();
    }

    /** This placement once every voter is back. */
    public MasterPlacement allReachable() {
        return new MasterPlacement(sites, new TreeSet<>());
    }
}
