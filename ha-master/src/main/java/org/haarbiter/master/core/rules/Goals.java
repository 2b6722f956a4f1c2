package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.PositionHistory;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Orders;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Peer;
import org.haarbiter.words.PeerList;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/** Computes the leader's goal for each member, as a function of the log and of the agents' reports. */
public final class Goals {
    /**
     * The largest lag of a follower that counts as close. Commits that begin to wait for a follower with more lag would wait until it
     * has caught up. If agents report seldom, no lag is known to be less than a silence.
     */
    private static final int CLOSE_MILLIS = 2_000;

    private Goals() {}

    /**
     * The goal of a member.
     *
     * @param group the group as the log has it; null while it isn't adopted
     * @param heard the latest report of the member
     * @param others the latest report of each member, by name
     * @param history the positions that the group's primaries were heard to hold
     */
    public static Goal of(
            @Nullable Group group,
            Heard heard,
            Map<String, Heard> others,
            PositionHistory history,
            long term,
            Limits limits) {
        Goal wish = wish(group, heard, others, history, term, limits);
        return group == null
                ? wish
                : wish.withOthers(toBeTried(group, heard, others, limits)).withStamp(group.stamp());
    }

    /**
     * The goal of a member whose group is steady and has had no news since the member got its last goal. It equals what {@link #of}
     * finds, at a fraction of the cost.
     *
     * @param primary the latest report of the group's open primary
     * @return null where the goal depends on figures, and must be found anew
     */
    public static @Nullable Goal again(Goal last, Group group, Heard primary) {
        if (last.role() == Role.REPLICA) {
            return last.withPrimaryPosition(primary.sighting().received());
        }
        // Whether commits may wait for more depends on how close the followers are.
        boolean settled = primary.sighting().acknowledgersRequired() == group.acknowledgers()
                && group.acknowledgersWanted() <= group.acknowledgers();
        return last.role() == Role.PRIMARY && settled ? last : null;
    }

    /** The running servers at which a replica beside this member's agent must be able to log in, should it have to. */
    private static SortedMap<String, Endpoint> toBeTried(
            Group group, Heard heard, Map<String, Heard> others, Limits limits) {
        TreeMap<String, Endpoint> servers = new TreeMap<>();
        for (Member member : group.members().values()) {
            Heard other = others.get(member.name());
            if (other != null
                    && !member.name().equals(heard.sighting().member())
                    && !group.positionKind().streamed()
                    && !group.outOfService(member.name())
                    && other.sighting().state() == ServerState.RUNNING
                    && !other.sighting().rebuilding()
                    // Replicas still use the old address of a primary, so its failure must be detected.
                    && (member.name().equals(group.primary()) || !other.movedFrom(member))
                    && heard.arrivedNanos() - other.arrivedNanos() < Limits.nanos(limits.silenceMillis())) {
                servers.put(member.name(), member.address());
            }
        }
        return servers;
    }

    private static Goal wish(
            @Nullable Group group,
            Heard heard,
            Map<String, Heard> others,
            PositionHistory history,
            long term,
            Limits limits) {
        if (group == null) {
            return observe(term, 0, "the group isn't adopted yet");
        }
        Member member = group.members().get(heard.sighting().member());
        if (member == null) {
            // A replica of an old primary's is cut off, so that what it holds is final; of anybody else nothing is
            // known.
            boolean ofOldPrimary = !heard.sighting().writable()
                    && group.members().values().stream()
                            .anyMatch(m -> !m.name().equals(group.primary())
                                    && m.address().equals(heard.sighting().source()));
            if (group.history().past().removed().contains(heard.sighting().member())
                    && !heard.sighting().writable()) {
                return fenced(term, group, "it was removed, and joins once its history is known to be the primary's");
            }
            return ofOldPrimary
                    ? fenced(term, group, "it follows another than the primary")
                    : observe(term, group.epoch(), "the member isn't part of the group yet");
        }
        if (member.name().equals(group.primary())) {
            return ofPrimary(group, heard, others, history, term, limits);
        }
        Heard primary = others.get(group.primary());
        Member donor = donorNow(group, member, others);
        if (donor != null && primary != null) {
            return new Goal(
                    term,
                    group.epoch(),
                    Role.REBUILT,
                    donor.address(),
                    heard.lacksPurgedOf(primary) ? primary.purged().toString() : "",
                    0,
                    0,
                    false,
                    primary.sighting().received(),
                    PeerList.NONE,
                    "it is rebuilt from " + donor.name());
        }
        Orders.Fenced order = group.maintenance().orders().fenced().get(member.name());
        if (order != null && !(group.phase() instanceof Phase.Sealing && member.standing() == Standing.FOLLOWING)) {
            return fenced(term, group, order.words());
        }
        if (member.standing() == Standing.AWAY) {
            return fenced(term, group, "it is away until its history is known to be part of the primary's");
        }
        return group.phase() instanceof Phase.Sealing || waitsForOpening(group, heard, primary)
                ? new Goal(
                        term,
                        group.epoch(),
                        Role.SEALED,
                        null,
                        "",
                        0,
                        0,
                        false,
                        "",
                        PeerList.NONE,
                        "a switch is under way")
                : new Goal(
                        term,
                        group.epoch(),
                        Role.REPLICA,
                        source(group, member).address(),
                        // A planned switch waits for what it says next.
                        group.phase() instanceof Phase.Draining draining
                                        && draining.candidate().equals(member.name())
                                        && primary != null
                                ? primary.sighting().received()
                                : "",
                        0,
                        0,
                        // As long as the log says that commits wait.
                        group.durability() == Durability.LOSSLESS || group.acknowledgers() > 0,
                        primary != null && primary.sighting().openEpoch() == group.epoch()
                                ? primary.sighting().received()
                                : "",
                        PeerList.NONE,
                        "follows " + source(group, member).name());
    }

    /**
     * True if a sealed member must stay sealed until the new primary has opened. A server of an asynchronous engine, such as Redis,
     * refuses replicas before it is a primary, and they retry only after a while. Nor does its first write wait for any replica.
     */
    private static boolean waitsForOpening(Group group, Heard heard, @Nullable Heard primary) {
        return group.phase() instanceof Phase.Promoting
                && group.positionKind().acknowledgersLimit() == 0
                && heard.sighting().sealedEpoch() == group.epoch()
                && (primary == null || primary.sighting().openEpoch() != group.epoch());
    }

    /** The member that a follower follows: the primary, or the candidate if the follower goes ahead in a planned switch. */
    private static Member source(Group group, Member member) {
        String vanguard = null;
        String candidate = group.primary();
        if (group.phase() instanceof Phase.Preparing preparing) {
            vanguard = preparing.vanguard();
            candidate = preparing.candidate();
        } else if (group.phase() instanceof Phase.Draining draining) {
            vanguard = draining.vanguard();
            candidate = draining.candidate();
        }
        return group.member(member.name().equals(vanguard) ? candidate : group.primary());
    }

    private static Goal ofPrimary(
            Group group, Heard heard, Map<String, Heard> others, PositionHistory history, long term, Limits limits) {
        if (group.phase() instanceof Phase.Sealing) {
            return fenced(term, group, "it is being replaced");
        }
        if (group.phase() instanceof Phase.Draining) {
            return new Goal(
                    term,
                    group.epoch(),
                    Role.DRAINED,
                    null,
                    "",
                    0,
                    0,
                    false,
                    "",
                    PeerList.NONE,
                    "a planned switch is under way");
        }
        // Whoever said that the process is gone may be believed to have lost its permission: never give it back.
        boolean ended = heard.sighting().state() == ServerState.DEAD;
        if (ended || !heard.sighting().instance().equals(group.primaryInstance())) {
            return fenced(
                    term, group, ended ? "its server has ended" : "its server was restarted since it was made primary");
        }
        if (group.phase() instanceof Phase.Drilling) {
            return new Goal(
                    term, group.epoch(), Role.KILLED, null, "", 0, 0, false, "", PeerList.NONE, "a drill is under way");
        }
        String upTo = group.phase() instanceof Phase.Promoting promoting ? promoting.upTo() : "";
        int acknowledgers = acknowledgers(group, heard, others, history, limits);
        return new Goal(
                term,
                group.epoch(),
                Role.PRIMARY,
                null,
                upTo,
                limits.leaseMillis(),
                acknowledgers,
                false,
                "",
                peers(group, others, limits),
                "primary of epoch " + group.epoch());
    }

    /** How many acknowledgements the primary's commits shall wait for. */
    private static int acknowledgers(
            Group group, Heard primary, Map<String, Heard> others, PositionHistory history, Limits limits) {
        if (primary.waitsForFewer(group)) {
            // It is put back once the log says so, or a proof would count on what wasn't.
            return primary.sighting().acknowledgersRequired();
        }
        int wanted = group.acknowledgersWanted();
        int attached = primary.sighting().acknowledgers();
        if (primary.sighting().acknowledgersRequired() < wanted) {
            attached = Math.min(attached, close(group, "", primary, others, history, limits));
        }
        // Fewer only after the log says so; more only when there are enough to answer, or every commit would hang.
        return wanted > group.acknowledgers() && attached >= wanted ? wanted : group.acknowledgers();
    }

    /** How many followers would acknowledge without delay if this member weren't there. */
    public static int closeWithout(View view, String member) {
        Heard primary = view.heardOf(view.adopted().primary());
        return primary == null
                ? 0
                : close(
                        view.adopted(),
                        member,
                        primary,
                        view.heard(),
                        view.said().history(),
                        view.limits());
    }

    /** The number of followers, except the named one, that receive from the primary and lack at most its writes of a moment ago. */
    private static int close(
            Group group, String but, Heard primary, Map<String, Heard> others, PositionHistory history, Limits limits) {
        int close = 0;
        long within = Limits.nanos(Math.max(CLOSE_MILLIS, limits.silenceMillis()));
        for (Member follower : group.followers()) {
            Heard heard = others.get(follower.name());
            if (heard != null
                    && !follower.name().equals(but)
                    && heard.sighting().state() == ServerState.RUNNING
                    && heard.sighting().receiving()
                    && primary.arrivedNanos() - heard.arrivedNanos() < Limits.nanos(limits.silenceMillis())
                    && history.heldAllNanos(heard.received()) > primary.arrivedNanos() - within) {
                close++;
            }
        }
        return close;
    }

    /**
     * The donor whose copy may be replacing the member's data right now, since the member's agent is told to take one. Null if there is
     * none.
     */
    public static @Nullable Member donorNow(Group group, Member member, Map<String, Heard> others) {
        Heard primary = others.get(group.primary());
        return primary != null && primary.sighting().openEpoch() == group.epoch() ? donor(group, member, others) : null;
    }

    /** The donor whose copy replaces the member's data: the chosen donor, or another if that is unavailable; null if there is none. */
    private static @Nullable Member donor(Group group, Member member, Map<String, Heard> others) {
        String wanted = member.donor();
        if (wanted == null || member.standing() != Standing.AWAY) {
            return null;
        }
        List<Member> donors = donors(group, others);
        return donors.stream()
                .filter(donor -> donor.name().equals(wanted))
                .findFirst()
                .orElse(donors.isEmpty() ? null : donors.get(0));
    }

    /** The members that may hand out a copy. Working replicas come first, since a copy puts load on its donor; then the primary. */
    public static List<Member> donors(Group group, Map<String, Heard> heard) {
        List<Member> donors = new ArrayList<>();
        for (Member follower : group.followers()) {
            Heard last = heard.get(follower.name());
            if (last != null
                    && last.sighting().state() == ServerState.RUNNING
                    && last.replicates()
                    && !last.movedFrom(follower)
                    && !last.unverified()
                    && !last.lostAppliedTransactions()) {
                donors.add(follower);
            }
        }
        Heard primary = heard.get(group.primary());
        if (primary != null
                && primary.sighting().state() == ServerState.RUNNING
                && !primary.movedFrom(group.primaryMember())
                && !primary.lostAppliedTransactions()
                && primary.sighting().openEpoch() == group.epoch()) {
            donors.add(group.primaryMember());
        }
        return donors;
    }

    /** The peers that count already, and the peers that will count once the primary's agent has confirmed this list. */
    private static PeerList peers(Group group, Map<String, Heard> others, Limits limits) {
        if (limits.whenArbiterLost() == WhenArbiterLost.FENCE) {
            return PeerList.NONE;
        }
        TreeSet<String> names = new TreeSet<>(group.peersWanted());
        names.addAll(group.peers());
        List<Peer> peers = new ArrayList<>();
        boolean whole = true;
        for (String name : names) {
            Heard last = others.get(name);
            Endpoint agent = last == null ? null : last.sighting().peering().agent();
            if (agent != null) {
                peers.add(new Peer(name, agent));
            } else {
                whole = whole && !group.peers().contains(name);
            }
        }
        return new PeerList(peers, whole && !group.peers().isEmpty());
    }

    private static Goal observe(long term, long epoch, String reason) {
        return new Goal(term, epoch, Role.OBSERVE, null, "", 0, 0, false, "", PeerList.NONE, reason);
    }

    static Goal fenced(long term, Group group, String reason) {
        return new Goal(term, group.epoch(), Role.FENCED, null, "", 0, 0, false, "", PeerList.NONE, reason);
    }
}
