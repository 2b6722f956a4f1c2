package org.haarbiter.master.sentinel;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ServerState;

/**
 * A Redis group as Sentinel's clients see it.
 *
 * @param name the group's name
 * @param epoch the group's fencing number
 * @param primary the address that takes writes, or will in a moment: the candidate's, once a candidate is chosen
 * @param down true if no member takes writes, and no successor is chosen yet
 * @param replicas all other members
 * @param missing why the group couldn't survive the loss of its primary now; empty if it could
 */
record Watched(String name, long epoch, Endpoint primary, boolean down, List<Replica> replicas, String missing) {
    /** Copies the list. */
    public Watched {
        replicas = List.copyOf(replicas);
    }

    /**
     * A member that isn't the primary.
     *
     * @param down true if clients shouldn't read from the member: it is away, silent, has moved, or doesn't run
     * @param linked true if the member receives from the primary
     */
    record Replica(Endpoint address, boolean down, boolean linked, int priority) {}

    /** True if clients of Sentinel may ask for this group. */
    static boolean watches(Group group) {
        return group.positionKind() == PositionKind.REPLICATION_OFFSET;
    }

    /**
     * The given group as Sentinel's clients see it.
     *
     * @param heard the last heartbeat of each member
     */
    static Watched of(Group group, SortedMap<String, Heard> heard, String missing, long silenceNanos, long nowNanos) {
        Endpoint primary = group.primaryMember().address();
        List<Member> following = group.followers();
        List<Replica> replicas = new ArrayList<>();
        for (Member member : group.members().values()) {
            if (member.name().equals(group.primary())) {
                continue;
            }
            Heard last = heard.get(member.name());
            boolean runs = last != null
                    && nowNanos - last.arrivedNanos() < silenceNanos
                    && !last.movedFrom(member)
                    && last.sighting().state() == ServerState.RUNNING;
            boolean linked = last != null
                    && runs
                    && last.sighting().receiving()
                    && last.sighting().applying()
                    && primary.equals(last.sighting().source());
            int priority = last == null ? 100 : last.sighting().priority();
            replicas.add(new Replica(member.address(), !runs || !following.contains(member), linked, priority));
        }
        return new Watched(
                group.name(), group.epoch(), primary, group.phase() instanceof Phase.Sealing, replicas, missing);
    }
}
