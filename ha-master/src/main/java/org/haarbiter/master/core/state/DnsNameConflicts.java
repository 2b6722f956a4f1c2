package org.haarbiter.master.core.state;

import java.util.Locale;
import java.util.SortedMap;
import java.util.function.Predicate;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.jspecify.annotations.Nullable;

/** Checks whether a DNS name is already in use. Each name has only one owner. */
public final class DnsNameConflicts {
    /** The reason why an endpoint group cannot have this name; null if it can. */
    public static @Nullable String forEndpointGroup(ClusterState state, String name) {
        String classConflict = forTrafficClass(state, name, "");
        if (classConflict != null) {
            return classConflict;
        }
        if (state.group(name) != null) {
            return "a database group '" + name + "' already exists (choose another name)";
        }
        for (StaticRecords records : state.records().values()) {
            if (records.name().equals(name)) {
                return "'" + name + "' has static " + records.type() + " records (first: hactl dns remove " + name + " "
                        + records.type() + " --reason ...)";
            }
        }
        return null;
    }

    /**
     * The reason why a traffic class, database group or static record cannot have this name; null if no endpoint group
     * has it.
     */
    public static @Nullable String withEndpointGroup(ClusterState state, String name) {
        return state.endpoints().containsKey(name)
                ? "the name '" + name
                        + "' belongs to an endpoint group (choose another name, or first: hactl endpoint remove " + name
                        + " --reason ...)"
                : null;
    }

    /** The reason why a new database group cannot have this name; null if it can. DNS names are case-insensitive. */
    public static @Nullable String forGroup(ClusterState state, String name) {
        String match = findIgnoringCase(state.groups(), name, "", any -> true);
        if (match == null) {
            match = findIgnoringCase(
                    state.tombstones(), name, "", tombstone -> !tombstone.dnsRemoved() || tombstone.released() != null);
        }
        return match == null
                ? withEndpointGroup(state, name.toLowerCase(Locale.ROOT))
                : "the name '" + name + "' conflicts in DNS with group '" + match + "' (choose another name)";
    }

    /**
     * The reason why a traffic class of the group, or anything else, cannot have this name. Null if the group's own
     * class has the name, or no class has it.
     */
    public static @Nullable String forTrafficClass(ClusterState state, String name, String group) {
        Group owner = state.groupOfClass(name);
        if (owner != null) {
            return owner.name().equals(group)
                    ? null
                    : "the name '" + name + "' belongs to a traffic class of group '" + owner.name()
                            + "' (choose another name, or remove that class first)";
        }
        String deletedGroup = state.deletedGroupOfClass(name);
        return deletedGroup == null
                ? null
                : "the name '" + name + "' belonged to a traffic class of the deleted group '" + deletedGroup
                        + "' and is not gone from every DNS server yet (choose another name, or retry later)";
    }

    /**
     * A name with this prefix that differs from the given name only in case; null if there is none. It descends only
     * into existing prefixes, because a thousand groups that start at once each call this many times a second.
     */
    private static <V> @Nullable String findIgnoringCase(
            SortedMap<String, V> names, String name, String prefix, Predicate<V> filter) {
        String next = ClusterState.persistent(names).ceilingKey(prefix);
        if (next == null || !next.startsWith(prefix)) {
            return null;
        }
        if (prefix.length() == name.length()) {
            V found = names.get(prefix);
            return found != null && !prefix.equals(name) && filter.test(found) ? prefix : null;
        }
        char upper = Character.toUpperCase(name.charAt(prefix.length()));
        char lower = Character.toLowerCase(upper);
        String match = findIgnoringCase(names, name, prefix + upper, filter);
        return match != null || lower == upper ? match : findIgnoringCase(names, name, prefix + lower, filter);
    }

    private DnsNameConflicts() {}
}
