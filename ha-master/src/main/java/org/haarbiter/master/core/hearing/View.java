package org.haarbiter.master.core.hearing;

import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.Site;
import org.haarbiter.master.core.state.Streak;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * Everything a rule may look at. Times are the leader's monotonic nanoseconds.
 *
 * @param name the group's name
 * @param group the group as the log has it; null while it isn't adopted
 * @param around the parts of the log's state outside the group
 * @param moves the state of other groups' switches
 * @param heard the latest report of each member, by name
 * @param said the agents' other statements
 * @param remembered the times of the group's events, as far as this master saw them
 * @param leadership since when this master leads and listens
 * @param limits the times by which rules judge
 * @param nowNanos now
 * @param wallMillis the wall clock, a label
 */
public record View(
        String name,
        @Nullable Group group,
        Around around,
        Moves moves,
        SortedMap<String, Heard> heard,
        Said said,
        Remembered remembered,
        Leadership leadership,
        Limits limits,
        long nowNanos,
        long wallMillis) {

    /** The allowance for the first writes after a switch. They take some ten milliseconds more if the servers have no processor to spare. */
    private static final long FIRST_WRITES_NANOS = Limits.nanos(100);

    /** The allowance for the first writes if no replica has a copy of them before the replicas are told that the primary is open. */
    private static final long FIRST_WRITES_ALONE_NANOS = Limits.nanos(30);

    /**
     * The allowance for replicas to attach to the new primary after a switch, and for their agents to see that. It takes some ten
     * milliseconds.
     */
    private static final long ATTACHING_NANOS = Limits.nanos(200);

    /** True if no member in this site is to become a primary while there is another candidate. */
    public boolean avoided(String site) {
        Site known = around.sites().get(site);
        return known != null && known.avoided();
    }

    /** The pause that stops all automatic action on the group; null if there is none. */
    public @Nullable Pause pause() {
        Group present = adopted();
        if (present.maintenance().pause() != null) {
            return present.maintenance().pause();
        }
        Site site = around.sites().get(present.primaryMember().site());
        return site != null && site.pause() != null ? site.pause() : around.fleetPause();
    }

    /** The scope of {@link #pause}, as an argument for hactl. */
    public String pauseScope() {
        Group present = adopted();
        if (present.maintenance().pause() != null) {
            return present.name();
        }
        String site = present.primaryMember().site();
        Site known = around.sites().get(site);
        return known != null && known.pause() != null ? "--site " + site : "--fleet";
    }

    /** The adopted group; only for rules that have checked that it is there. */
    public Group adopted() {
        return Objects.requireNonNull(group, "the group isn't adopted");
    }

    /** The policy that the group gets when it is adopted with this kind of positions. */
    public Policy policyOnAdoption(PositionKind kind) {
        return around.expected() != null && around.expected().positionKind() == kind
                ? around.expected().policy()
                : limits.policies().of(kind);
    }

    /** The expected addresses that no agent speaks for now; empty where none is expected. */
    public SortedSet<Endpoint> awaited() {
        TreeSet<Endpoint> awaited = new TreeSet<>(
                around.expected() == null ? List.of() : around.expected().members());
        for (Heard last : heard.values()) {
            if (fresh(last.sighting().member())) {
                awaited.remove(last.sighting().address());
            }
        }
        said.speechless().values().forEach(sighting -> awaited.remove(sighting.address()));
        return awaited;
    }

    @Nullable
    public Heard heardOf(String member) {
        return heard.get(member);
    }

    /** The new addresses that reachable members of the adopted group report, and that no operator has confirmed yet; by member. */
    public SortedMap<String, Endpoint> unconfirmedAddresses() {
        TreeMap<String, Endpoint> addresses = new TreeMap<>();
        for (Member member : adopted().members().values()) {
            Heard last = heard.get(member.name());
            if (last != null && last.addressDiffers(member) && fresh(member.name())) {
                addresses.put(member.name(), last.sighting().address());
            }
        }
        return addresses;
    }

    /** The arguments of {@code hactl member confirm-address} for a member. Several are confirmed together, since members may have swapped. */
    public String confirmScope(String member) {
        return name + (unconfirmedAddresses().size() > 1 ? "" : " " + member);
    }

    /** True if nothing has come from the member for the whole silence limit, while this master was listening. */
    public boolean silent(String member) {
        return silentNanos(member) >= silenceNanos(member);
    }

    /**
     * The length from which a silence of this member counts. On a crowded machine it is twice the member's recent delay, and at most
     * twice the usual time.
     */
    public long silenceNanos(String member) {
        long usual = Limits.nanos(limits.silenceMillis());
        return Math.max(usual, 2 * Math.min(usual, said.lateNanos().getOrDefault(member, 0L)));
    }

    public long silentNanos(String member) {
        return silentNanos(
                heard.get(member), Math.max(leadership.leaderSinceNanos(), leadership.listeningSinceNanos()), nowNanos);
    }

    /** How long nothing has come from a member, while this master was listening. */
    public static long silentNanos(@Nullable Heard last, long listeningSinceNanos, long nowNanos) {
        return nowNanos - (last == null ? listeningSinceNanos : Math.max(listeningSinceNanos, last.arrivedNanos()));
    }

    /** True if the member was heard recently enough to be believed. */
    public boolean fresh(String member) {
        Heard last = heard.get(member);
        return last != null && nowNanos - last.arrivedNanos() < Limits.nanos(limits.silenceMillis());
    }

    /** True if the report comes from a probe of the server that began after this moment, as this leader's answers prove. */
    public boolean lookedAfter(long nanos, Heard last) {
        return saidToThisLeader(last) && last.lookedNanos() >= nanos;
    }

    /** True if the member is fresh and in this state. */
    public boolean in(ServerState state, String member) {
        Heard last = heard.get(member);
        return last != null && fresh(member) && last.sighting().state() == state;
    }

    /** When the newest lease the member can have has surely run out, on this master's clock. */
    public long leaseEndNanos(String member) {
        Long granted = remembered.grantedNanos().get(member);
        long newest =
                granted == null ? leadership.leaderSinceNanos() : Math.max(granted, leadership.leaderSinceNanos());
        return newest + limits.leaseWaitNanos();
    }

    public boolean leaseOver(String member) {
        return nowNanos >= leaseEndNanos(member);
    }

    /**
     * The time by which a member whose lease runs out has surely been closed. Its agent takes longer if commits wait for
     * acknowledgements, according to the newest goal that it can have accepted.
     */
    public long closedByNanos(String member) {
        long end = leaseEndNanos(member);
        return remembered.waitedNanos() == Long.MIN_VALUE
                ? end
                : Math.max(
                        end,
                        Math.min(end, remembered.waitedNanos() + limits.leaseWaitNanos()) + limits.closingWaitNanos());
    }

    /**
     * True if the end of its lease doesn't close the member. A cluster is closed by the agent beside its elected node. While that agent
     * isn't known to have done so, other nodes that are at work may elect another node.
     */
    public boolean outlivesItsLease(String member) {
        Heard last = heard.get(member);
        ClusterNode speaker = last == null ? null : last.sighting().node();
        boolean closed = last != null
                && speaker != null
                && speaker.elected()
                && fresh(member)
                && !last.sighting().writable();
        return said.clustersAtWork().contains(member) && !closed;
    }

    /**
     * True if the previous epoch's primary has no lease from its peers left, and will get none. That primary must ask all its peers, and
     * one of them knows the present epoch for good and keeps no promise any more.
     */
    boolean peerLeaseOver() {
        Group present = adopted();
        return present.peers().isEmpty()
                || present.peers().stream().anyMatch(peer -> {
                    Heard last = heard.get(peer);
                    return last != null
                            && last.sighting().peering().rememberedEpoch() >= present.epoch()
                            && !last.sighting().peering().promised();
                });
    }

    /** True if the member's agent has an address at which a primary's agent can ask it. */
    public boolean listens(String member) {
        Heard last = heard.get(member);
        return last != null && last.sighting().peering().agent() != null;
    }

    /** True if the member's lease has run out, and its agent has had the time to close it. */
    public boolean closingOver(String member) {
        return nowNanos >= closedByNanos(member);
    }

    /**
     * A peer that lately granted a lease to the agent of a writing primary. Null if no peer was asked, or if a peer that is heard says
     * that it wasn't: a primary asks them all.
     */
    @Nullable
    public String askedPeer() {
        String one = null;
        for (String peer : adopted().peers()) {
            Heard last = heard.get(peer);
            if (last == null
                    || !fresh(peer)
                    || last.sighting().acceptedEpoch() != adopted().epoch()) {
                continue;
            }
            long asked = last.sighting().peering().askedMillis();
            if (asked < 0 || asked + silentMillisOf(last) >= limits.silenceMillis()) {
                return null;
            }
            one = peer;
        }
        return one;
    }

    /**
     * The reason why a bounded group's policy forbids this candidate's automatic promotion, namely what it may lack; null if the policy
     * allows it.
     */
    public @Nullable String beyondBound(Heard candidate) {
        Policy policy = adopted().policy();
        Position newest = said.history().newest();
        String member = candidate.sighting().member();
        if (newest == null) {
            return "it isn't known what " + member + " lacks: this master has heard of no primary that was open";
        }
        long heldAll = said.history().heldAllNanos(candidate.received());
        if (policy.maxLagMillis() > 0
                && (heldAll == Long.MIN_VALUE || stopNanos() - heldAll > Limits.nanos(policy.maxLagMillis()))) {
            return member
                    + (heldAll == Long.MIN_VALUE
                            ? " was never heard to hold all that the primary had"
                            : " may lack what was written in the last " + (stopNanos() - heldAll) / 1_000_000 + " ms")
                    + " (the limit is " + policy.maxLagMillis() + " ms)";
        }
        long lacks = newest.beyond(candidate.received());
        return policy.maxLagTransactions() > 0 && lacks > policy.maxLagTransactions()
                ? member + " lacks " + lacks + " " + adopted().positionKind().unit()
                        + " that the primary was heard to have (the limit is " + policy.maxLagTransactions() + ")"
                : null;
    }

    /**
     * The time since which the old primary of a switch surely takes no writes: it has ended, is fenced, or has no lease left. Only for a
     * switch for which {@code Choice} has found this to be sure.
     */
    long closedNanos() {
        String primary = adopted().primary();
        Heard last = heard.get(primary);
        boolean closed = last != null
                && !last.sighting().writable()
                && (primaryEnded() || last.sighting().fencedEpoch() == adopted().epoch());
        return last != null && closed ? last.since().closedNanos() : leaseEndNanos(primary);
    }

    /**
     * True if the member is known to have heard the end of its stream at a time when the primary no longer wrote.
     *
     * @param candidate a member of a group whose positions are those of a stream
     */
    public boolean knowsStreamsEnd(Heard candidate) {
        long ago = candidate.sighting().sourceHeardMillis();
        return ago >= 0 && candidate.arrivedNanos() - Limits.nanos(ago) > closedNanos();
    }

    /**
     * True if the primary's agent closes the primary when no lease is left. A primary that was open before the group's adoption goes on
     * until its agent has heard of the adoption.
     */
    private boolean underOrders() {
        Heard last = heardOf(adopted().primary());
        return adopted().history().past().permitted()
                || (last != null
                        && last.sighting().acceptedEpoch()
                                >= adopted().history().past().firstEpoch());
    }

    /**
     * The reason why a recently adopted group can't have another primary yet; null if it can. If commits wait, a proof by
     * acknowledgements needs no lease that runs out. Without that proof an operator would be asked to accept a loss, not two writers.
     */
    @Nullable
    public String unpermittedWriter() {
        return silent(adopted().primary()) ? neverPermitted() : null;
    }

    /** The reason why a recently adopted group can't have another primary yet, for use before the primary is known to be silent. */
    @Nullable
    public String neverPermitted() {
        Group present = adopted();
        boolean proof = present.losslessByAcknowledgements() && present.acknowledgers() > 0;
        return !underOrders() && !proof
                ? present.primary() + " was adopted and hasn't been heard of since: it may be taking writes"
                        + " without a permission that could run out"
                : null;
    }

    /** True if the primary has no lease left, and its agent has had the time to close it. */
    public boolean closedBySilence() {
        String primary = adopted().primary();
        return underOrders() && closingOver(primary) && peerLeaseOver() && !outlivesItsLease(primary);
    }

    /** How long the last part of a switch has stalled: the time in which the candidate has neither opened nor applied anything, in ns. */
    public long stalledNanos() {
        Heard candidate = heardOf(adopted().primary());
        return candidate == null
                ? 0
                : nowNanos
                        - Math.max(
                                remembered.phaseSinceNanos(), candidate.since().appliedNanos());
    }

    /** Until when the primary may have been taking writes, or may still, without having been heard of. */
    private long stopNanos() {
        String primary = adopted().primary();
        Heard last = heard.get(primary);
        if (last != null && primaryEnded()) {
            return last.since().stateNanos();
        }
        if (last != null && fresh(primary)) {
            // One that was restarted has come up closed: what it is heard of since tells of no newer write.
            return primaryRestarted() && !last.sighting().writable()
                    ? last.since().closedNanos()
                    : last.arrivedNanos();
        }
        // Its peers may have let it go on after that.
        return adopted().peers().isEmpty() ? leaseEndNanos(primary) : Math.max(nowNanos, leaseEndNanos(primary));
    }

    /** How long the group still waits before it fails over by itself again, in ms; 0 where it needn't. */
    public long blockedMillis() {
        Streak streak = adopted().history().streak();
        long block = limits.blocking().millis(streak.failovers());
        // By two clocks: one that was set back would prolong it, and a master that was started since knows no other.
        long left = Math.min(streak.lastMillis() + block - wallMillis, block - phaseNanos() / 1_000_000);
        return Math.max(0, left);
    }

    /** The number that an automatic failover would have in its row of failovers. */
    public int nextInARow() {
        Streak streak = adopted().history().streak();
        boolean newRow = wallMillis - streak.lastMillis() > limits.blocking().forgetMillis();
        return newRow ? 1 : streak.failovers() + 1;
    }

    /** Followers that are heard of, answer, and could be sealed now. */
    public List<Member> reachableFollowers() {
        return adopted().followers().stream()
                .filter(m -> in(ServerState.RUNNING, m.name()))
                .toList();
    }

    /** True if the process that may open as the group's primary has ended. */
    public boolean primaryEnded() {
        Heard primary = heard.get(adopted().primary());
        return primary != null
                && primary.sighting().state() == ServerState.DEAD
                && (saidToThisLeader(primary)
                        // The very process that may open; of a cluster the name lives on.
                        || (primary.sighting().node() == null
                                && primary.sighting()
                                        .instance()
                                        .equals(adopted().primaryInstance())));
    }

    /** True if the primary's process differs from the process that may open. */
    public boolean primaryRestarted() {
        Heard primary = heard.get(adopted().primary());
        return primary != null
                && saidToThisLeader(primary)
                && !primary.sighting().instance().isEmpty()
                && !primary.sighting().instance().equals(adopted().primaryInstance());
    }

    /**
     * True if the report was made to this leader. An earlier report may describe a server that an earlier leader has made primary since,
     * after a restart that this master missed.
     */
    public boolean saidToThisLeader(Heard last) {
        return last.sighting().acceptedTerm() == leadership.term();
    }

    public long phaseNanos() {
        return nowNanos - remembered.phaseSinceNanos();
    }

    /** The time since which the primary reports being open under the group's epoch; {@link Long#MAX_VALUE} while it doesn't. */
    public long openedNanos() {
        Heard primary = heardOf(adopted().primary());
        return primary == null ? Long.MAX_VALUE : primary.openedNanos(adopted().epoch());
    }

    /**
     * The time until which clients of a newly opened primary may still wait for their first writes. It is {@link Long#MIN_VALUE} if the
     * group was only adopted, or other groups wait for the end of this switch.
     */
    public long firstWritesNanos() {
        boolean replicasWait = adopted().positionKind().acknowledgersLimit() == 0;
        return moves.waiting() > 0 || adopted().atFirstEpoch()
                ? Long.MIN_VALUE
                : openedNanos() + (replicasWait ? FIRST_WRITES_ALONE_NANOS : FIRST_WRITES_NANOS);
    }

    /**
     * True if the phase is so new that replicas may still be attaching to the new primary, whose first commits wait for them. Entries
     * that no write waits for are held back meanwhile: each takes processor time from opening the group again.
     */
    public boolean attaching() {
        return phaseNanos() < ATTACHING_NANOS;
    }

    /** Whether a member's server came into its state so lately that a switch may be about to begin. */
    public boolean justChanged(Heard member) {
        return nowNanos - member.since().stateNanos() < ATTACHING_NANOS;
    }

    /** The evidence for the switch log, one line for each member. */
    public SortedMap<String, String> evidence() {
        TreeMap<String, String> evidence = new TreeMap<>();
        heard.forEach((member, last) -> evidence.put("saw_" + member, describe(member, last)));
        return evidence;
    }

    public String describe(String member, Heard last) {
        var s = last.sighting();
        return s.state().name().toLowerCase(java.util.Locale.ROOT)
                + (s.detail().isEmpty() ? "" : " (" + s.detail() + ")")
                + ", heard " + silentMillisOf(last) + " ms ago"
                + (s.writable() ? ", writable" : "")
                + (s.receiving() ? ", receiving" : "")
                + ", holds "
                + (last.received().isEmpty() ? "nothing" : last.received().words());
    }

    private long silentMillisOf(Heard last) {
        return (nowNanos - last.arrivedNanos()) / 1_000_000;
    }
}
