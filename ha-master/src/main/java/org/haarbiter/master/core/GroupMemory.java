package org.haarbiter.master.core;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.ClusterSightings;
import org.haarbiter.master.core.hearing.EpochReports;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.HighWaterMarks;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.PositionHistory;
import org.haarbiter.master.core.hearing.Remembered;
import org.haarbiter.master.core.hearing.Said;
import org.haarbiter.master.core.hearing.Speechless;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.hearing.Voices;
import org.haarbiter.master.core.rules.Goals;
import org.haarbiter.master.core.rules.LogRecovery;
import org.haarbiter.master.core.rules.WhoIsWell;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Serving;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.RecentLongest;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * One master's knowledge of one group besides the log: its agents' reports, and the times of events. Confined to the arbiter's
 * thread.
 */
final class GroupMemory {
    private final String name;
    private final Limits limits;
    private final long silenceNanos;

    /** A commit that has waited this long is news: a rule acts on it at twice this time. */
    private final long longWaitMillis;

    private final Attention attention;
    private final WriteAvailabilityTracker writes;
    private Voices voices = new Voices();
    private EpochReports epochs = new EpochReports();
    private final Speechless speechless = new Speechless();
    private final TreeMap<String, Heard> heard = new TreeMap<>();

    /** The sightings of the members that are clusters of several servers. */
    private final TreeMap<String, ClusterSightings> clusters = new TreeMap<>();

    /** The lengths of each member's gaps between heartbeats, in ns. */
    private final LinkedHashMap<String, RecentLongest> gaps = new LinkedHashMap<>();

    private final TreeMap<String, Long> granted = new TreeMap<>();
    private final PositionHistory history = new PositionHistory();
    private final HighWaterMarks marks;
    private final SwitchTimes times = new SwitchTimes();
    private final Returns returns = new Returns();

    /** The group as the log has it; null while it isn't adopted. */
    private @Nullable Group adopted;

    /** The entry that was decided on and is being committed. */
    private @Nullable Entry pending;

    private long dueNanos = Long.MAX_VALUE;
    private long epoch = -1;
    private @Nullable Phase phase;
    private long phaseSinceNanos;

    /** When a planned switch was last given up. */
    private long givenUpNanos = Long.MIN_VALUE;

    /**
     * The arrival time of the newest heartbeat whose answer let the primary's commits wait for fewer acknowledgements than wanted. Or
     * else the time at which the log began to say so.
     */
    private long fewerAskedNanos = Long.MIN_VALUE;

    /** Until when the log may have said that commits wait for acknowledgements. */
    private long waitedNanos = Long.MIN_VALUE;

    private long ordersSinceNanos;
    private long namesEpoch;
    private long namesMicros;
    private SortedSet<String> namesGone = Collections.emptySortedSet();

    /** See {@link Remembered#hookVeto}. */
    private @Nullable String hookVeto;

    private long servingReturnedNanos = Long.MIN_VALUE / 2;

    GroupMemory(String name, Limits limits) {
        this.name = name;
        this.limits = limits;
        this.silenceNanos = Limits.nanos(limits.silenceMillis());
        this.longWaitMillis = limits.waits().noAcknowledgerMillis() / 2;
        this.attention = new Attention(name, silenceNanos);
        this.marks = new HighWaterMarks(silenceNanos);
        this.writes = new WriteAvailabilityTracker(silenceNanos);
    }

    String name() {
        return name;
    }

    /** The group as the log has it; null while it isn't adopted. */
    @Nullable
    Group group() {
        return adopted;
    }

    Attention attention() {
        return attention;
    }

    // What agents say.

    /**
     * Records a heartbeat.
     *
     * @return the reason why the heartbeat is rejected; null if it is accepted or deferred
     */
    @Nullable
    Problem heard(Heartbeat heartbeat, long arrivedNanos, long listeningSinceNanos) {
        Sighting sighting = heartbeat.sighting();
        if (adopted != null
                && adopted.isForeign(
                        sighting.member(),
                        sighting.address(),
                        sighting.peering().stamp())) {
            return Problem.warning(
                            ProblemCode.GROUP_ID_MISMATCH,
                            "The agent of the server at " + sighting.address() + " belongs to another group named "
                                    + name + ", probably of another arbiter cluster, and is ignored.",
                            "Correct 'masters' or 'group' in its settings. To add that server to this group instead, stop its agent and delete the file 'epoch' in its state directory.")
                    .about(sighting.member());
        }
        if (voices.old(heartbeat)) {
            return null;
        }
        if (!sighting.reached()) {
            speechless.heard(heartbeat, arrivedNanos);
            epochs.record(heartbeat, arrivedNanos, silenceNanos);
            attention.news();
            return null;
        }
        speechless.reached(heartbeat);
        Voices.Admission admission = voices.admit(heartbeat, adopted, arrivedNanos, listeningSinceNanos, silenceNanos);
        if (admission == Voices.Admission.DEFER) {
            return null;
        }
        if (admission == Voices.Admission.REJECT) {
            return Problem.warning(
                            ProblemCode.DUPLICATE_AGENT,
                            "Two agents report for " + sighting.agentName() + " of group " + sighting.group()
                                    + ". The agent of the server at " + sighting.address() + " is ignored.",
                            "Stop it, or give it its own member name. If it is meant to replace the other agent, stop that one and restart this one.")
                    .about(sighting.member());
        }
        if (epochs.record(heartbeat, arrivedNanos, silenceNanos)) {
            attention.news();
        }
        boolean goesOn = voices.goesOn(heartbeat);
        long looked = voices.heard(heartbeat, arrivedNanos);
        Group group = adopted;
        if (group != null) {
            writes.agentReported(group, sighting, arrivedNanos);
        }
        try {
            Sighting said = ofMember(sighting, arrivedNanos);
            if (said != null) {
                Heard last = heard.get(said.member());
                if (last != null && goesOn && last.arrivedNanos() - listeningSinceNanos >= 0) {
                    gaps.computeIfAbsent(said.member(), m -> new RecentLongest())
                            .add(arrivedNanos - last.arrivedNanos(), arrivedNanos);
                }
                Heard next = Heard.next(last, said, arrivedNanos, looked);
                next = marks.check(group, next, group == null ? null : heard.get(group.primary()));
                remember(next);
                if (last == null
                        || !goesOn
                        || next.lostAppliedTransactions() != last.lostAppliedTransactions()
                        || (next.lostAppliedTransactions() && said.openEpoch() > 0)
                        || isNews(last, next.sighting(), arrivedNanos)) {
                    attention.news();
                }
            }
        } catch (IllegalArgumentException e) {
            return Problem.warning(
                            ProblemCode.INVALID_POSITION,
                            Problem.sentence("The agent reports a position that cannot be parsed: " + e.getMessage()),
                            "Check the agent's log.")
                    .about(sighting.member());
        }
        return null;
    }

    /** True if the heartbeat comes from the agent process whose reports count. */
    boolean accepts(Heartbeat heartbeat) {
        return voices.goesOn(heartbeat);
    }

    /** The sighting of the whole member that follows from one agent's sighting; null if that tells nothing about the member. */
    private @Nullable Sighting ofMember(Sighting sighting, long arrivedNanos) {
        return sighting.node() == null
                ? sighting
                : clusters.computeIfAbsent(sighting.member(), m -> new ClusterSightings())
                        .heard(sighting, arrivedNanos, silenceNanos);
    }

    private boolean isNews(Heard last, Sighting said, long arrivedNanos) {
        return arrivedNanos - last.arrivedNanos() >= silenceNanos
                || said.waitingMillis() > longWaitMillis
                // A rule may wait for the position of a member that is cut off.
                || (!said.receiving()
                        && !said.writable()
                        && !said.received().equals(last.sighting().received()))
                || !said.sameButForFigures(last.sighting());
    }

    private void remember(Heard now) {
        Group group = adopted;
        String member = now.sighting().member();
        heard.put(member, now);
        if (group != null && member.equals(group.primary())) {
            writes.primaryReported(now);
            confirmByPrimary(group);
        }
        if (group != null
                && member.equals(group.primary())
                && now.sighting().openEpoch() == group.epoch()
                && !now.lostAppliedTransactions()) {
            history.add(
                    now.lookedNanos(), now.received(), now.sighting().received().length());
        }
    }

    /** A primary that had been replaced would have lost its lease, so a writable one shows that the log is current. */
    private void confirmByPrimary(Group group) {
        Heard primary = heard.get(group.primary());
        if (primary != null
                && primary.sighting().writable()
                && primary.sighting().instance().equals(group.primaryInstance())) {
            epochs.confirm();
        }
    }

    /** See {@link EpochReports#blocks}. */
    boolean logInDoubt() {
        return epochs.blocks(adopted);
    }

    /** True if an agent has reported a decision that the log lacks. */
    boolean logOutdated() {
        return adopted != null && !epochs.unknownTo(adopted).isEmpty();
    }

    /** Forgets the members' reports, after they made a rule fail. A report counts again only once its member has repeated it. */
    void forgetHeard() {
        attention.news();
        heard.keySet().forEach(marks::forget);
        heard.clear();
        clusters.clear();
        history.clear();
    }

    void forgetSpeechless(long beforeNanos) {
        speechless.forgetBefore(beforeNanos);
    }

    /** True if an agent has reported, whether or not it reached its server. */
    boolean spokenOf() {
        return !heard.isEmpty() || !speechless.isEmpty();
    }

    /** True if nothing was heard since the given time, and nothing is being committed. */
    boolean goneSince(long nanos) {
        return pending == null && heard.values().stream().allMatch(last -> last.arrivedNanos() <= nanos);
    }

    /** The latest report of each member. */
    SortedMap<String, Heard> heard() {
        return Collections.unmodifiableSortedMap(heard);
    }

    @Nullable
    Heard heardOf(String member) {
        return heard.get(member);
    }

    PositionHistory history() {
        return history;
    }

    /** The agents' other statements, besides each member's latest report. */
    Said said(long nowNanos) {
        return new Said(
                speechless.since(nowNanos - silenceNanos),
                clustersAtWork(nowNanos),
                history,
                lateNanos(nowNanos),
                epochs);
    }

    /** The recent reports of the agents of a cluster member's nodes, one for each node; empty if the member is a single server. */
    List<String> nodesOf(String member, long nowNanos) {
        ClusterSightings cluster = clusters.get(member);
        return cluster == null ? List.of() : cluster.heardNodes(nowNanos - silenceNanos);
    }

    private SortedSet<String> clustersAtWork(long nowNanos) {
        TreeSet<String> members = new TreeSet<>();
        clusters.forEach((member, cluster) -> {
            if (cluster.atWork(nowNanos - silenceNanos)) {
                members.add(member);
            }
        });
        return members;
    }

    private SortedMap<String, Long> lateNanos(long nowNanos) {
        TreeMap<String, Long> late = new TreeMap<>();
        gaps.forEach((member, gap) -> {
            long longest = gap.longest(nowNanos);
            if (2 * longest > silenceNanos) {
                late.put(member, longest);
            }
        });
        return late;
    }

    // What the log says.

    /**
     * Takes the group's new state after the log has advanced.
     *
     * @return whether the group is in another phase, or under another epoch
     */
    boolean applied(Group group, long nowNanos) {
        Group was = adopted;
        adopted = group;
        if (was == null && epochs.hasForeign(group)) {
            // A restarted master hears agents before it has applied its log. The group's own agents will report again.
            voices = new Voices();
            epochs = new EpochReports();
            forgetHeard();
        }
        confirmByPrimary(group);
        attention.news();
        if (was == null || !was.primary().equals(group.primary())) {
            writes.primaryChanged(nowNanos);
        }
        if (was != null) {
            compared(was, group, nowNanos);
        }
        if (group.commitsWait() || (was == null ? !group.justAdopted() : was.commitsWait())) {
            waitedNanos = nowNanos;
        }
        if (epoch == group.epoch() && group.phase().equals(phase)) {
            return false;
        }
        boolean planned = phase instanceof Phase.Preparing || phase instanceof Phase.Draining;
        if (planned
                && was != null
                && group.primary().equals(was.primary())
                && (group.phase() instanceof Phase.Steady || group.phase() instanceof Phase.Promoting)) {
            givenUpNanos = nowNanos;
        }
        epoch = group.epoch();
        phase = group.phase();
        phaseSinceNanos = nowNanos;
        if (phase instanceof Phase.Preparing || phase instanceof Phase.Sealing) {
            hookVeto = null;
        }
        times.entered(phase, nowNanos);
        return true;
    }

    private void compared(Group was, Group group, long nowNanos) {
        returns.compared(was, group, nowNanos);
        for (String member : was.members().keySet()) {
            if (!group.members().containsKey(member)) {
                // What lease it may still have stays known.
                heard.remove(member);
                marks.forget(member);
                clusters.remove(member);
            }
        }
        if (group.acknowledgers() < was.acknowledgers()) {
            fewerAskedNanos = Math.max(fewerAskedNanos, nowNanos);
        }
        if (group.names().serving().returnsSince(was.names().serving())) {
            servingReturnedNanos = nowNanos;
        }
        if (!was.names().classes().equals(group.names().classes())) {
            // What was read back before tells nothing of what is wanted now.
            namesGone = Collections.emptySortedSet();
        }
        boolean rebuilds = !group.members().equals(was.members())
                && group.members().values().stream().anyMatch(member -> member.donor() != null);
        if (rebuilds || !was.maintenance().orders().equals(group.maintenance().orders())) {
            ordersSinceNanos = nowNanos;
        }
    }

    // What this master does.

    /** This master leads from here on, and doesn't know what an earlier leader did meanwhile. */
    void leaderStarted() {
        attention.news();
        granted.clear();
        fewerAskedNanos = Long.MIN_VALUE;
        times.forget();
        hookVeto = null;
    }

    /** An answer with a lease went out to a heartbeat that had arrived at this time. */
    void granted(String member, Goal goal, long arrivedNanos) {
        Group group = adopted;
        granted.merge(member, arrivedNanos, Math::max);
        writes.leaseGranted(arrivedNanos);
        if (group != null && goal.acknowledgers() < group.acknowledgersWanted()) {
            fewerAskedNanos = Math.max(fewerAskedNanos, arrivedNanos);
        }
    }

    @Nullable
    Entry pending() {
        return pending;
    }

    /** True if the entry that is being committed removes the member from the group, or leaves it behind. */
    private boolean takesOff(String member) {
        return (pending instanceof MemberEntries.MemberAway away
                        && away.member().equals(member))
                || (pending instanceof MemberEntries.MemberRemoved removed
                        && removed.member().equals(member));
    }

    void proposed(Entry entry, long nowNanos) {
        pending = entry;
        if (entry instanceof SwitchEntries.SwitchStarted || entry instanceof MemberEntries.GroupAdopted) {
            epochs.confirm();
        }
        attention.news();
        times.decided(nowNanos);
    }

    void proposalEnded() {
        pending = null;
    }

    /** When the group is to be looked at again, though nothing may be heard until then; {@link Long#MAX_VALUE} for no such time. */
    long dueNanos() {
        return dueNanos;
    }

    void due(long nanos) {
        dueNanos = nanos;
    }

    /** Records that every DNS server was read back with the names of this epoch, and without the removed names. */
    void namesServed(long ofEpoch, SortedSet<String> gone, long nowNanos) {
        if (namesEpoch < ofEpoch || !namesGone.equals(gone)) {
            attention.news();
        }
        namesGone = Collections.unmodifiableSortedSet(new TreeSet<>(gone));
        if (namesEpoch < ofEpoch) {
            namesEpoch = ofEpoch;
            namesMicros = times.sinceChoiceMicros(nowNanos);
        }
    }

    void hookEnded(String veto) {
        hookVeto = veto;
    }

    /** The members that clients may be sent to, and their addresses. Anything that has changed too often lately stays as it is. */
    Serving serving(View view) {
        long now = view.nowNanos();
        boolean rested = now - servingReturnedNanos >= WhoIsWell.REST_SILENCES * silenceNanos;
        return WhoIsWell.found(view, rested, member -> returns.mayMove(member, now));
    }

    long givenUpNanos() {
        return givenUpNanos;
    }

    /** The part of this memory that rules may look at. */
    Remembered remembered(long nowNanos) {
        Group group = adopted;
        Heard candidate = group != null && phase instanceof Phase.Promoting ? heard.get(group.primary()) : null;
        long openNanos = group == null || candidate == null
                ? nowNanos
                : Math.min(nowNanos, candidate.openedNanos(group.epoch()));
        return new Remembered(
                Collections.unmodifiableSortedMap(granted),
                fewerAskedNanos,
                group != null && group.commitsWait() ? nowNanos : waitedNanos,
                ordersSinceNanos,
                phaseSinceNanos,
                namesEpoch,
                namesMicros,
                namesGone,
                hookVeto,
                returns.againNanos(),
                group != null && phase instanceof Phase.Promoting ? times.until(openNanos) : times.soFar(),
                writes.detection(nowNanos));
    }

    /** See {@link Arbiter#goal}. */
    @Nullable
    Goal goal(String member, long term) {
        Heard last = heardOf(member);
        // One that is being taken off may have come back meanwhile: it must not follow, and acknowledge.
        if (last == null || takesOff(member) || waitsForPrimary(member)) {
            return null;
        }
        Group group = adopted;
        Goal goal = Goals.of(group, last, heard(), history(), term, limits);
        return group != null && logInDoubt() ? LogRecovery.restrict(goal, group, last, epochs) : goal;
    }

    /** See {@link Goals#again}. */
    @Nullable
    Goal goalAgain(Goal last) {
        Group adopted = group();
        Heard primary = adopted == null ? null : heardOf(adopted.primary());
        return adopted == null || primary == null ? null : Goals.again(last, adopted, primary);
    }

    /**
     * True if the primary of a group that has just moved here still has the other cluster's goal. It may be asking its peers for a lease.
     * One that knew the new epoch first would refuse, and the primary would be fenced for nothing.
     */
    private boolean waitsForPrimary(String member) {
        Group group = adopted;
        Heard primary = group == null || !group.justAdopted() || group.primary().equals(member)
                ? null
                : heardOf(group.primary());
        return group != null
                && primary != null
                && primary.sighting().openEpoch() > 0
                && Math.max(primary.sighting().openEpoch(), primary.sighting().acceptedEpoch()) < group.epoch();
    }
}
