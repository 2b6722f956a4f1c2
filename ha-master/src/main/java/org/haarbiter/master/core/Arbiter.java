package org.haarbiter.master.core;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import org.haarbiter.master.core.acts.AddressCommands;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.acts.Commands;
import org.haarbiter.master.core.acts.Plan;
import org.haarbiter.master.core.hearing.Around;
import org.haarbiter.master.core.hearing.EndpointReport;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Moves;
import org.haarbiter.master.core.hearing.Turns;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.rules.Verdict;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Serving;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Switches;
import org.haarbiter.master.core.state.TakenNames;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * One master's decision logic: the state from the log, the heartbeats heard, and the decisions that follow. Every master keeps
 * receiving heartbeats, so that a new leader knows the latest reports at once; only the leader decides. Confined to one thread; time
 * comes in as monotonic nanoseconds of this master.
 */
public final class Arbiter {
    private final Limits limits;
    private final Memories memories;
    private final Listening listening;
    private final FleetWatch fleet;
    private final Turns turns;
    private final GroupFaults faults;
    private ClusterState state = ClusterState.empty();
    private long servingNanos = Long.MIN_VALUE;

    /** Creates an arbiter that knows nothing yet. */
    public Arbiter(Limits limits, Masters masters, long nowNanos) {
        this.limits = limits;
        this.memories = new Memories(limits);
        this.faults = new GroupFaults(memories);
        this.listening = new Listening(limits, masters, memories, nowNanos);
        this.fleet = new FleetWatch(limits, masters);
        this.turns = new Turns(limits);
    }

    // The log, and who leads.

    /** The state that the log has now. */
    public ClusterState state() {
        return state;
    }

    /** True between {@link #leaderStarted} and {@link #leaderStopped}. */
    public boolean leading() {
        return listening.leading();
    }

    /** The term in which this master leads or last led. */
    public long term() {
        return listening.leadership().term();
    }

    /** Tells the arbiter that this master leads from now on. Every lease is taken to have been renewed at this very moment. */
    public void leaderStarted(long newTerm, long nowNanos) {
        listening.leaderStarted(newTerm, nowNanos);
        fleet.leaderStarted();
        for (GroupMemory memory : memories.all()) {
            if (memory.pending() != null) {
                // It led before, and never heard what became of that.
                proposalEnded(memory.name());
            }
            memory.leaderStarted();
        }
    }

    /** Tells the arbiter that this master no longer leads. */
    public void leaderStopped() {
        listening.leaderStopped();
        // A switch that it proposed may never begin; where one does, the log says so.
        for (Group group : state.groups().values()) {
            if (group.phase() instanceof Phase.Steady) {
                turns.ended(group.name());
            }
        }
    }

    /** Takes the new state after the log has advanced. */
    public void applied(ClusterState newState, long nowNanos) {
        ClusterState before = state;
        state = newState;
        listening.applied(newState);
        if (newState.groups().size() < before.groups().size()
                || !newState.formerGroups().equals(before.formerGroups())) {
            for (String name : before.groups().keySet()) {
                if (newState.group(name) == null) {
                    memories.remove(name);
                    turns.ended(name);
                }
            }
        }
        if (newState.ordersDifferFrom(before)) {
            memories.all().forEach(memory -> memory.attention().news());
        }
        for (Group group : newState.changedSince(before)) {
            if (memories.of(group.name()).applied(group, nowNanos)) {
                phaseChanged(group, nowNanos);
            }
        }
    }

    private void phaseChanged(Group group, long nowNanos) {
        if (group.phase() instanceof Phase.Sealing) {
            turns.began(group, nowNanos);
        } else if (group.phase() instanceof Phase.Steady) {
            turns.ended(group.name());
        } else if (!(group.phase() instanceof Phase.Promoting)) {
            turns.planned(group.name());
        }
    }

    // What agents and others say.

    /**
     * Records a heartbeat.
     *
     * @return the reason why the heartbeat is rejected; null if it is accepted
     */
    public @Nullable Problem heard(Heartbeat heartbeat, long arrivedNanos) {
        Sighting sighting = heartbeat.sighting();
        GroupMemory memory = memories.of(sighting.group());
        Group group = memory.group();
        // Its positions could be compared with nobody's. Before the adoption that is told there.
        return group == null || group.positionKind() == sighting.positionKind()
                ? memory.heard(heartbeat, arrivedNanos, listening.sinceNanos())
                : Problem.warning(
                                ProblemCode.ENGINE_MISMATCH,
                                "The member's engine is " + sighting.engine() + ", but that of group " + group.name()
                                        + " is " + group.engine() + ".",
                                "Correct 'group' or 'engine' in its agent's settings.")
                        .about(sighting.member());
    }

    /** True if a heartbeat that was {@linkplain #heard recorded} comes from the agent process whose reports count. No other is answered. */
    public boolean accepts(Heartbeat heartbeat) {
        GroupMemory memory = memories.get(heartbeat.sighting().group());
        return memory != null && memory.accepts(heartbeat);
    }

    /**
     * Records that every authoritative DNS server was read back with the names of this epoch.
     *
     * @param group a group of databases or of endpoints
     * @param epoch the epoch; for a group of endpoints, the log index since which the names are wanted
     * @param gone names that must not exist, and don't
     */
    public void namesServed(String group, long epoch, SortedSet<String> gone, long nowNanos) {
        if (!fleet.namesServed(state, group, epoch, gone)) {
            memories.of(group).namesServed(epoch, gone, nowNanos);
        }
    }

    /**
     * Records that the hook before a switch has ended.
     *
     * @param begunIndex the index of the log entry that began the switch or its preparation; a call for an earlier switch is ignored
     * @param veto the reason why a planned switch must not go on; empty if it may
     */
    public void hookEnded(String group, long begunIndex, String veto) {
        GroupMemory memory = memories.get(group);
        Group known = state.group(group);
        Switches.Switch now = known == null ? null : known.switches().underWay();
        if (memory != null && now != null && now.hookBeforeDue() && now.index() == begunIndex) {
            memory.hookEnded(veto);
        }
    }

    /**
     * Records a report on endpoints from this master or another.
     *
     * @param askedNanos when that master was asked, on this master's clock
     */
    public void reportedEndpoints(String master, EndpointReport report, long askedNanos) {
        if (leading() && askedNanos >= listening.leadership().leaderSinceNanos()) {
            fleet.reported(master, report, askedNanos);
        }
    }

    /** The current findings on an endpoint, by master; null for a master that hasn't reported lately. Empty on followers. */
    public SortedMap<String, EndpointReport.@Nullable Finding> findingsOf(
            EndpointGroup group, String endpoint, long nowNanos) {
        return leading() ? fleet.findingsOf(group, endpoint, nowNanos) : Collections.emptySortedMap();
    }

    /** The record of which members this master hears, and of what the other masters say about that. */
    public Listening listening() {
        return listening;
    }

    // Decisions.

    /** Judges every group that doesn't rest. The returned entries are to be proposed in {@link #term}. Empty while this master doesn't lead. */
    public List<Entry> decide(long nowNanos, long wallMillis) {
        listening.noticeOwnPause(nowNanos);
        memories.forgetGone(state, listening.sinceNanos(), nowNanos);
        List<Entry> entries = new ArrayList<>();
        if (!leading()) {
            return entries;
        }
        listening.listen(nowNanos);
        turns.askAll();
        for (GroupMemory memory : memories.awake(state, nowNanos)) {
            Entry entry = decideOn(memory, nowNanos, wallMillis);
            if (entry != null) {
                entries.add(entry);
            }
        }
        turns.asked();
        return entries;
    }

    /** Looks at one group; null where there is nothing to do, or this master doesn't lead. */
    public @Nullable Entry decide(String group, long nowNanos, long wallMillis) {
        listening.noticeOwnPause(nowNanos);
        // No name is that of an entry for all groups, or for none: a memory kept for it would be shown as a group.
        GroupMemory memory = group.isEmpty() ? null : memories.of(group);
        if (memory == null || memory.attention().rests(nowNanos)) {
            return null;
        }
        memory.due(listening.listenFor(memory.group(), nowNanos));
        return memory.dueNanos() > nowNanos ? null : decideOn(memory, nowNanos, wallMillis);
    }

    private @Nullable Entry decideOn(GroupMemory memory, long nowNanos, long wallMillis) {
        String name = memory.name();
        memory.due(Long.MAX_VALUE);
        if (!leading()
                || memory.pending() != null
                || memory.attention().restsOn(memory.heard().values(), limits, nowNanos)) {
            return null;
        }
        Verdict verdict = faults.alone(name, () -> {
            View view = view(name, turns.inOrder(), nowNanos, wallMillis);
            Verdict found = Rule.decide(view);
            memory.attention().judged(view, found == null);
            return found;
        });
        if (verdict instanceof Verdict.Hold hold) {
            memory.due(hold.untilNanos());
            if (hold.forTurn()) {
                turns.waits(name);
            }
        }
        return verdict instanceof Verdict.Act act ? taken(memory, act.entry(), nowNanos) : null;
    }

    /** The faults of groups since the last call, by the groups' names. */
    public SortedMap<String, RuntimeException> takeFaults() {
        return faults.take();
    }

    private Entry taken(GroupMemory memory, Entry entry, long nowNanos) {
        memory.proposed(entry, nowNanos);
        if (entry instanceof SwitchEntries.PreparationStarted) {
            turns.planned(entry.group());
        }
        if (entry instanceof SwitchEntries.SwitchStarted started) {
            Group group = state.group(entry.group());
            if (group != null && !started.planned()) {
                turns.began(group, nowNanos);
            }
        }
        return entry;
    }

    /** Records that a proposal has ended, in whatever way, so that its group may be decided on again. An empty name means the fleet. */
    public void proposalEnded(String group) {
        if (group.isEmpty()) {
            fleet.proposalEnded();
        }
        GroupMemory memory = memories.get(group);
        if (memory != null) {
            memory.proposalEnded();
        }
        Group present = state.group(group);
        if (present == null || present.phase() instanceof Phase.Steady || present.phase() instanceof Phase.Drilling) {
            turns.ended(group);
        }
    }

    /** Decides for the groups that don't rest which members clients may be sent to; null if nothing changes, or this master doesn't lead. */
    public @Nullable Entry serving(long nowNanos, long wallMillis) {
        if (!leading() || fleet.servingPending()) {
            return null;
        }
        TreeMap<String, Serving> changes = new TreeMap<>();
        for (GroupMemory memory : memories.stirredSince(servingNanos)) {
            Group group = memory.group();
            String name = memory.name();
            Serving found = group == null || memory.logInDoubt()
                    ? null
                    : faults.alone(name, () -> memory.serving(view(name, nowNanos, wallMillis)));
            if (group != null && found != null && !found.equals(group.names().serving())) {
                changes.put(group.name(), found);
            }
        }
        servingNanos = nowNanos + 1;
        return fleet.serving(changes, wallMillis);
    }

    /** Ends a pause of the fleet or of a site that was set for a while; null where there is none to end, or this master doesn't lead. */
    public @Nullable Entry endPause(long wallMillis) {
        return leading() ? fleet.endPause(state, wallMillis) : null;
    }

    /**
     * Judges the endpoints by the masters' reports, or notes which names of removed and forgotten groups have left the DNS. The result
     * is null if nothing changes, the fleet is paused, or this master doesn't lead.
     */
    public @Nullable Entry judgeEndpoints(long nowNanos, long wallMillis) {
        return leading() ? fleet.judge(state, nowNanos, wallMillis) : null;
    }

    /** When this group is to be looked at again, though nothing may be heard until then; {@link Long#MAX_VALUE} for no such time. */
    public long dueNanos(String group) {
        GroupMemory memory = memories.get(group);
        return memory == null ? Long.MAX_VALUE : memory.dueNanos();
    }

    /** The number of groups that wait for a turn. If a turn may have become free, all groups are to be judged, the most important first. */
    public int waitingForATurn() {
        return leading() ? turns.waiting() : 0;
    }

    // What people ask for.

    /** A decision on the group is being committed: a command would be refused. */
    public boolean deciding(String group) {
        GroupMemory memory = memories.get(group);
        return memory != null && memory.pending() != null;
    }

    /** Judges a command. An accepted command is to be proposed like a decision. */
    public Outcome command(Command command, long nowNanos, long wallMillis) {
        if (command instanceof Command.OfView
                && deciding(command.group())
                && Commands.early(state, groups(), command) == null) {
            return Outcome.refused("a decision on group '" + command.group() + "' is being committed; ask again");
        }
        Outcome outcome = judge(command, nowNanos, wallMillis);
        if (outcome.entry() != null && !command.group().isEmpty()) {
            taken(memories.of(command.group()), outcome.entry(), nowNanos);
        }
        return outcome;
    }

    /** The answer that a command would get now. Nothing changes. */
    public Outcome judge(Command command, long nowNanos, long wallMillis) {
        if (command instanceof Command.RaiseSerial) {
            // Secondaries would replace their newer records with those of the outdated log.
            for (GroupMemory memory : memories.all()) {
                if (memory.logInDoubt()) {
                    return Outcome.refused("the serial number is not raised while the log may be outdated for group '"
                            + memory.name() + "' (hactl why " + memory.name() + ")");
                }
            }
        }
        Outcome outcome =
                Commands.judge(state, groups(), command, () -> view(command.group(), nowNanos, wallMillis), wallMillis);
        Outcome collision = outcome.entry() != null && command instanceof Command.ConfirmAddresses confirm
                ? AddressCommands.collision(state, confirm, group -> view(group, nowNanos, wallMillis))
                : null;
        return collision == null ? outcome : collision;
    }

    /**
     * The plan of a manual switch of a group, if it started now; null if the group isn't adopted.
     *
     * @param failover whether the primary is to be replaced as if it were lost, even if it is well
     * @param to the member that is to take over; null for the best
     */
    public @Nullable Plan plan(String group, boolean failover, @Nullable String to, long nowNanos, long wallMillis) {
        return state.group(group) == null ? null : Plan.of(state, view(group, nowNanos, wallMillis), failover, to);
    }

    /** Each rule's current verdict on a group, in order. */
    public List<Explanation> why(String group, long nowNanos, long wallMillis) {
        return Explanation.all(view(group, nowNanos, wallMillis));
    }

    /** The problems that affect many groups at once; empty if there are none. */
    public List<Problem> fleetProblems() {
        List<Problem> problems = new ArrayList<>();
        String doubted = listening.sentence();
        if (doubted != null) {
            problems.add(Problem.critical(ProblemCode.MASS_FAILURE_SUSPECTED, doubted + ".", ""));
        }
        if (waitingForATurn() > 0) {
            String message =
                    turns.underWay() + " groups are switching, and " + turns.waiting() + " are queued by priority.";
            problems.add(Problem.warning(ProblemCode.SWITCHES_QUEUED, message, ""));
        }
        return problems;
    }

    /**
     * True while a master that has just started should not publish its state, because its log may have been restored. Agents get one lease
     * to report. If one knows more than the log, the leader gets four leases to catch up, twice what that normally takes. The waits
     * are bounded so that one group cannot withhold the records of all others.
     *
     * @param waitedNanos the time since this master first had all committed entries
     */
    public boolean awaitsAgents(long waitedNanos) {
        long leaseNanos = Limits.nanos(limits.leaseMillis());
        return memories.all().stream()
                .anyMatch(memory -> memory.logInDoubt() && waitedNanos < (memory.logOutdated() ? 4 : 1) * leaseNanos);
    }

    /** Every group that the log names or an agent has reported. */
    public SortedSet<String> groups() {
        return memories.names(state);
    }

    /** The groups that may have changed since this time. All others have rested. */
    public List<String> stirredSince(long nanos) {
        return memories.stirredSince(nanos).stream().map(GroupMemory::name).toList();
    }

    /** True if the group has had no news for a while; see {@link Attention#quiet}. */
    boolean quiet(String group, long nowNanos) {
        GroupMemory memory = memories.get(group);
        return memory != null && memory.attention().quiet(nowNanos);
    }

    /** True if the group has had no news since before the given time; see {@link Attention#quietSince}. */
    public boolean quietSince(String group, long nanos) {
        GroupMemory memory = memories.get(group);
        return memory != null && memory.attention().quietSince(nanos);
    }

    Limits limits() {
        return limits;
    }

    /** True if the group is among {@link #groups}, which takes longer. */
    public boolean knows(String group) {
        return memories.knows(state, group);
    }

    /** The latest report of each member of a group. */
    public SortedMap<String, Heard> heardOf(String group) {
        GroupMemory memory = memories.get(group);
        return memory == null ? Collections.emptySortedMap() : memory.heard();
    }

    /** The recent reports of the agents of a cluster member's nodes, one for each node; empty if the member is a single server. */
    public List<String> nodesOf(String group, String member, long nowNanos) {
        GroupMemory memory = memories.get(group);
        return memory == null ? List.of() : memory.nodesOf(member, nowNanos);
    }

    // What agents are told.

    /** The whole goal of a member; null if nothing was heard of the member, or its goal can't be determined yet. */
    public @Nullable Goal goal(String group, String member) {
        GroupMemory memory = memories.get(group);
        return memory == null || state.keptElsewhere(group)
                ? null
                : faults.alone(group, () -> memory.goal(member, term()));
    }

    /** As {@link #goal}, for a member whose group has been quiet since the member got its last goal. */
    @Nullable
    Goal goalAgain(String group, String member, Goal last) {
        Goal again = memories.of(group).goalAgain(last);
        return again == null ? goal(group, member) : again;
    }

    /** An answer with a lease went out to a heartbeat that had arrived at this time. */
    public void granted(String group, String member, Goal goal, long arrivedNanos) {
        memories.of(group).granted(member, goal, arrivedNanos);
    }

    /** Everything a rule may look at, as if it were the group's turn. */
    public View view(String name, long nowNanos, long wallMillis) {
        return view(name, true, nowNanos, wallMillis);
    }

    private View view(String name, boolean inOrder, long nowNanos, long wallMillis) {
        GroupMemory memory = memories.get(name);
        GroupMemory known = memory == null ? new GroupMemory(name, limits) : memory;
        Group group = known.group();
        return new View(
                name,
                group,
                new Around(
                        state.expectedGroup(name),
                        group == null ? TakenNames.groupProblem(state, name) : null,
                        group == null ? state.formerGroups().get(name) : null,
                        state.fleetPause(),
                        state.sites()),
                new Moves(
                        inOrder,
                        // Of no interest while nobody wants groups moved.
                        state.sites().isEmpty() ? 0 : turns.others(name, nowNanos),
                        turns.waiting(),
                        known.givenUpNanos(),
                        group == null ? null : listening.doubtAbout(group, nowNanos),
                        group == null ? null : turns.notYet(group, nowNanos)),
                known.heard(),
                known.said(nowNanos),
                known.remembered(nowNanos),
                listening.leadership(),
                limits,
                nowNanos,
                wallMillis);
    }
}
