package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.PositionKind;

/**
 * The servers that may have written a group's history. The next primary does not need transactions that cannot have
 * been confirmed to a client. The last writable member remains a candidate until another member has been writable.
 *
 * @param writers the persistent IDs of the servers that may have accepted writes since the group was last known to be
 *     writable, in order. An empty ID means an unknown server; every transaction then counts as confirmed
 * @param lastWritable the member that was last known to be writable; empty if unknown
 * @param diverged the members that missed a switch and may have errant transactions. Other out-of-sync members have not
 *     diverged
 * @param unproved the members that the group left behind without a lossless proof. Their errant transactions may be
 *     acknowledged writes
 * @param forks by member, from the switch that left it behind until it rejoins or is selected, also if it is removed meanwhile
 */
public record WriterHistory(
        List<String> writers,
        String lastWritable,
        SortedSet<String> diverged,
        SortedSet<String> unproved,
        SortedMap<String, Fork> forks) {

    /** A history with unknown writers, in which every transaction counts as confirmed. */
    public static final WriterHistory UNKNOWN = new WriterHistory(
            List.of(""), "", Collections.emptySortedSet(), Collections.emptySortedSet(), Collections.emptySortedMap());

    /** Copies the collections. */
    public WriterHistory {
        writers = List.copyOf(writers);
        diverged = Collections.unmodifiableSortedSet(new TreeSet<>(diverged));
        unproved = Collections.unmodifiableSortedSet(new TreeSet<>(unproved));
        forks = Collections.unmodifiableSortedMap(new TreeMap<>(forks));
    }

    /** The history of a newly adopted group. Out-of-sync members may have diverged long before. */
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
        return new WriterHistory(List.of(writer), primary, diverged, diverged, new TreeMap<>());
    }

    /**
     * The history once the latest writer is known to be writable. No other server has accepted writes since it was
     * selected.
     */
    WriterHistory withActiveWriter(String member) {
        return new WriterHistory(newestWriter(), member, diverged, unproved, forks);
    }

    /** The last of the {@link #writers}, if there is one. */
    List<String> newestWriter() {
        return writers.subList(Math.max(0, writers.size() - 1), writers.size());
    }

    /** The history once another server may accept writes. */
    WriterHistory withCandidate(String writer, SortedSet<String> newDiverged) {
        List<String> all = new ArrayList<>(writers);
        all.remove(writer);
        all.add(writer);
        TreeSet<String> stillUnproved = new TreeSet<>(unproved);
        stillUnproved.retainAll(newDiverged);
        return new WriterHistory(all, lastWritable, newDiverged, stillUnproved, forks);
    }

    /**
     * Records a fork for each member that a switch leaves behind, and updates the earlier ones. Call before {@link #withCandidate}.
     *
     * @param rebuilding the members that may have cloned transactions of the latest writers since their fork
     * @param writer the candidate's server ID
     * @param target the candidate's position, a GTID set
     */
    WriterHistory withForks(
            Set<String> leftBehind,
            List<String> rebuilding,
            String candidate,
            String writer,
            Position target,
            PositionKind kind) {
        TreeMap<String, Fork> updated = new TreeMap<>(forks);
        updated.remove(candidate);
        rebuilding.forEach(member -> updated.computeIfPresent(member, (name, fork) -> fork.withWriters(writers)));
        leftBehind.forEach(member -> updated.putIfAbsent(member, new Fork(target.toString(), writers, false)));
        updated.replaceAll((member, fork) -> fork.withCandidate(writer, target, kind));
        return new WriterHistory(writers, lastWritable, diverged, unproved, updated);
    }

    /** The history during a switch that may lose acknowledged writes. Its candidate selection clears the compatible members. */
    WriterHistory withoutProof(Set<String> members) {
        return new WriterHistory(writers, lastWritable, diverged, new TreeSet<>(members), forks);
    }

    WriterHistory withJoined(String member) {
        TreeSet<String> remaining = new TreeSet<>(diverged);
        remaining.remove(member);
        TreeSet<String> stillUnproved = new TreeSet<>(unproved);
        stillUnproved.remove(member);
        TreeMap<String, Fork> remainingForks = new TreeMap<>(forks);
        remainingForks.remove(member);
        return new WriterHistory(writers, lastWritable, remaining, stillUnproved, remainingForks);
    }

    /** True if all writers are known. Transactions from other servers were then not confirmed to any client. */
    public boolean isKnown() {
        return !writers.isEmpty() && !writers.contains("");
    }
}
