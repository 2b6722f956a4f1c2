package org.haarbiter.master.core.state;

import java.util.Locale;
import java.util.SortedMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Checks whether a DNS name is taken already. A name in the DNS belongs to one thing only. */
public final class TakenNames {
    /** Why a group of endpoints can't have this name; null where it can. */
    public static @Nullable String nameProblem(ClusterState state, String name) {
        String ofClass = classProblem(state, name, "");
        if (ofClass != null) {
            return ofClass;
        }
        if (state.group(name) != null || state.expectedGroup(name) != null) {
            return "there is a group '" + name + "' of databases (another name)";
        }
        for (RecordsByHand records : state.records().values()) {
            if (records.name().equals(name)) {
                return "'" + name + "' has " + records.type()
                        + " records that were set by hand (first: hactl dns remove " + name + " " + records.type()
                        + " --reason ...)";
            }
        }
        return null;
    }

    /** Why no traffic class, database or record by hand can have this name; null where no endpoints have it. */
    public static @Nullable String takenProblem(ClusterState state, String name) {
        return state.endpoints().containsKey(name)
                ? "the name '" + name
                        + "' is that of a group of endpoints (another name, or first: hactl endpoint remove " + name
                        + " --reason ...)"
                : null;
    }

    /** Why no new group of databases can have this name; null where one can. DNS doesn't tell capital letters from small ones. */
    public static @Nullable String groupProblem(ClusterState state, String name) {
        String alike = alike(state.groups(), name, "", any -> true);
        if (alike == null) {
            alike = alike(state.formerGroups(), name, "", former -> !former.namesGone());
        }
        return alike == null
                ? takenProblem(state, name.toLowerCase(Locale.ROOT))
                : "the name '" + name + "' is the same in DNS as that of group '" + alike + "' (another name)";
    }

    /**
     * The reason why a traffic class of the group, or anything else, can't have this name. Null if the group's own class has the
     * name, or no class has it.
     */
    public static @Nullable String classProblem(ClusterState state, String name, String group) {
        Group carrier = state.groupOfClass(name);
        if (carrier != null) {
            return carrier.name().equals(group)
                    ? null
                    : "the name '" + name + "' belongs to a traffic class of group '" + carrier.name()
                            + "' (another name, or remove that one first)";
        }
        String former = state.formerGroupOfClass(name);
        return former == null
                ? null
                : "the name '" + name + "' was that of a traffic class of group '" + former
                        + "', which is forgotten, and isn't gone from every DNS server yet (another name, or ask again later)";
    }

    /**
     * A name that begins with the prefix and differs from the given name only by capitals; null if there is none. It looks only where a
     * name begins so: a thousand groups that start at once each ask this many times a second.
     */
    private static <V> @Nullable String alike(
            SortedMap<String, V> known, String name, String prefix, Predicate<V> counts) {
        String next = ClusterState.lasting(known).ceilingKey(prefix);
        if (next == null || !next.startsWith(prefix)) {
            return null;
        }
        if (prefix.length() == name.length()) {
            V found = known.get(prefix);
            return found != null && !prefix.equals(name) && counts.test(found) ? prefix : null;
        }
        char capital = Character.toUpperCase(name.charAt(prefix.length()));
        char small = Character.toLowerCase(capital);
        String alike = alike(known, name, prefix + capital, counts);
        return alike != null || small == capital ? alike : alike(known, name, prefix + small, counts);
    }

    private TakenNames() {}
}
