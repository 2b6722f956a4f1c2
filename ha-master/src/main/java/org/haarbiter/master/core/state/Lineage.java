package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The servers from which a group's history can have come. The next primary needn't hold a transaction that can't have been promised
 * to any client. The member that took writes last is a candidate until another member has taken writes.
 *
 * @param writers the lasting identities of the servers that may have taken writes since the group was last known to be open, in
 *     their order. An empty identity means an unknown server; then every transaction counts as promised
 * @param opened the member that was last known to take writes; empty if it isn't known
 * @param parted the members that a switch left behind: their history may have parted from the group's. The history of other members
 *     that are away hasn't parted
 */
public record Lineage(List<String> writers, String opened, SortedSet<String> parted) {

    /** A lineage whose writers are unknown, so that every transaction counts as promised. */
    public static final Lineage UNKNOWN = new Lineage(List.of(""), "", Collections.emptySortedSet());

    /** Copies the collections. */
    public Lineage {
        writers = List.copyOf(writers);
        parted = Collections.unmodifiableSortedSet(new TreeSet<>(parted));
    }

    /** The lineage of a newly adopted group. The history of members that don't follow may have parted from the group's long ago. */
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

    /** The lineage once the newest writer is known to take writes. No other server has taken any since that writer was chosen. */
    Lineage openedBy(String member) {
        return new Lineage(newestWriter(), member, parted);
    }

    /** The last of {@link #writers}, where there is one. */
    List<String> newestWriter() {
        return writers.subList(Math.max(0, writers.size() - 1), writers.size());
    }

    /** The lineage once another server may take writes. */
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

    /** True if all writers are known. Transactions that other servers wrote were then promised to no client. */
    public boolean known() {
        return !writers.isEmpty() && !writers.contains("");
    }
}
