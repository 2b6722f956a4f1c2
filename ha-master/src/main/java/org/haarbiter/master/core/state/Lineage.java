package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * From whom a group's history can have come. A transaction that nobody can have been promised needn't be held by the next primary, and
 * the member that took writes last is a candidate until another has taken some.
 *
 * @param writers the lasting identities of the servers that may have taken writes since the group was last known to be open, in their order.
 *     Where one is empty it isn't known, and every transaction counts as promised
 * @param opened the member that was last known to take writes; empty where it isn't known
 * @param parted the members that a switch left behind: their history may have parted from the group's. Of other members that are away it
 *     hasn't
 */
public record Lineage(List<String> writers, String opened, SortedSet<String> parted) {

    /** Of a group that was adopted by a master of the version before. */
    public static final Lineage UNKNOWN = new Lineage(List.of(""), "", Collections.emptySortedSet());

    /** Copies the collections. */
    public Lineage {
        writers = List.copyOf(writers);
        parted = Collections.unmodifiableSortedSet(new TreeSet<>(parted));
    }

    /** Of a group that is adopted: what members that don't follow hold may have parted from it long ago. */
    static Lineage adopted(SortedMap<String, Member> members, String primary) {
        TreeSet<String> apart = new TreeSet<>();
        String writer = "";
        for (Member member : members.values()) {
            if (member.name().equals(primary)) {
                writer = member.serverId();
            } else if (member.standing() == Standing.AWAY) {
                apart.add(member.name());
            }
        }
        return new Lineage(List.of(writer), primary, apart);
    }

    /** The newest writer is known to take writes: nobody else has since it was chosen. */
    Lineage openedBy(String member) {
        return new Lineage(newestWriter(), member, parted);
    }

    /** The last of {@link #writers}, where there is one. */
    List<String> newestWriter() {
        return writers.subList(Math.max(0, writers.size() - 1), writers.size());
    }

    /** Another server may take writes from here on. */
    Lineage chosen(String writer, SortedSet<String> left) {
        List<String> all = new ArrayList<>(writers);
        all.remove(writer);
        all.add(writer);
        return new Lineage(all, opened, left);
    }

    Lineage joined(String member) {
        TreeSet<String> others = new TreeSet<>(parted);
        others.remove(member);
        return new Lineage(writers, opened, others);
    }

    /** It is known who wrote: what others wrote is nobody's promise. */
    public boolean known() {
        return !writers.isEmpty() && !writers.contains("");
    }
}
