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
 * @param lastWritable the member that was last known to take writes; empty if it isn't known
 * @param diverged the members that a switch left behind: their history may have parted from the group's. The history of other members
 *     that are away hasn't parted
 */
public record WriterHistory(List<String> writers, String lastWritable, SortedSet<String> diverged) {

    /** A lineage whose writers are unknown, so that every transaction counts as promised. */
    public static final WriterHistory UNKNOWN = new WriterHistory(List.of(""), "", Collections.emptySortedSet());

    /** Copies the collections. */
    public WriterHistory {
        writers = List.copyOf(writers);
        diverged = Collections.unmodifiableSortedSet(new TreeSet<>(diverged));
    }

    /** The lineage of a newly adopted group. The history of members that don't follow may have parted from the group's long ago. */
    static WriterHistory ofAdoption(SortedMap<String, Member> members, String primary) {
        TreeSet<String> diverged = new TreeSet<>();
        String writer = "";
        for (Member member : members.values()) {
            if (member.name().equals(primary)) {
                writer = member.serverId();
            } else if (member.status() == MembershipStatus.OUT_OF_SYNC) {
                diverged.add(member.name());
            }
        }
        return new WriterHistory(List.of(writer), primary, diverged);
    }

    /** The lineage once the newest writer is known to take writes. No other server has taken any since that writer was chosen. */
    WriterHistory withActiveWriter(String member) {
        return new WriterHistory(newestWriter(), member, diverged);
    }

    /** The last of {@link #writers}, where there is one. */
    List<String> newestWriter() {
        return writers.subList(Math.max(0, writers.size() - 1), writers.size());
    }

    /** The lineage once another server may take writes. */
    WriterHistory withCandidate(String writer, SortedSet<String> newDiverged) {
        List<String> all = new ArrayList<>(writers);
        all.remove(writer);
        all.add(writer);
        return new WriterHistory(all, lastWritable, newDiverged);
    }

    WriterHistory withJoined(String member) {
        TreeSet<String> remaining = new TreeSet<>(diverged);
        remaining.remove(member);
        return new WriterHistory(writers, lastWritable, remaining);
    }

    /** True if all writers are known. Transactions that other servers wrote were then promised to no client. */
    public boolean isKnown() {
        return !writers.isEmpty() && !writers.contains("");
    }
}
