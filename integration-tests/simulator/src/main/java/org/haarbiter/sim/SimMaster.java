package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.HeartbeatResponder;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.endpoints.EndpointVoteCollector;
import org.jspecify.annotations.Nullable;

/**
 * A simulated master: the production {@link Arbiter}, driven as in the master's event loop, on top of a minimal Raft
 * implementation.
 */
final class SimMaster extends SimProcess {
    private static final long RAFT_HEARTBEAT = 80_000_000;
    private static final long TICK = 50_000_000;
    private static final long RESPONSE_TIMEOUT = 500_000_000;

    /**
     * The minimum interval between confirmation rounds during a switch. As in the master's settings, both intervals
     * derive from the heartbeat interval.
     */
    private static final long SWITCH_GAP = SimAgent.HEARTBEAT_NANOS / 20;

    private static final long STEADY_GAP = SimAgent.HEARTBEAT_NANOS / 2;

    /** The timeout of a confirmation round: two election timeouts, as in the production Raft log. */
    private static final long ROUND_TIMEOUT = 1_000_000_000;

    private static final long HEARTBEAT_GAP = 450_000_000;
    private static final long RECENT_GAP_WINDOW = 1_600_000_000;

    record RaftEntry(long term, @Nullable LogEntry entry) {}

    /**
     * A copy of a master's data directory.
     *
     * @param state the cluster state after all entries are applied
     */
    record Backup(List<RaftEntry> log, long term, ClusterState state) {
        static final Backup EMPTY = new Backup(List.of(), 0, ClusterState.empty());

        int index() {
            return log.size();
        }
    }

    private final World world;
    private final QuorumTopology masters;
    private final SimNetwork network;
    private final SeededRandom random;

    // Persistent state.
    private final List<RaftEntry> log = new ArrayList<>();
    private long term;
    private @Nullable String votedFor;

    // Volatile state.
    private Arbiter arbiter;
    private HeartbeatResponder<SimAgentProcess> responder;
    private @Nullable EndpointVoteCollector endpointVotes;
    private boolean leader;
    private boolean announced;
    private int commitIndex;
    private int appliedIndex;
    private ClusterState state = ClusterState.empty();
    private long electionDeadline;
    private final TreeSet<String> votes = new TreeSet<>();
    private final TreeMap<String, Integer> nextIndex = new TreeMap<>();
    private final TreeMap<String, Integer> matchIndex = new TreeMap<>();
    private long readSequence;
    private final TreeMap<String, Long> ackedReads = new TreeMap<>();
    private HeartbeatResponder<SimAgentProcess>.@Nullable ConfirmationRound round;
    private long roundNumber;
    private int noopIndex;
    private final TreeMap<String, Long> pendingRequests = new TreeMap<>();
    private final TreeMap<String, Long> lastSeenNanos = new TreeMap<>();
    private final TreeMap<String, Long> gapEndNanos = new TreeMap<>();

    SimMaster(String name, SortedMap<String, String> quorum, World world, SeededRandom random) {
        super(name, world.eventQueue, random);
        this.masters = new QuorumTopology(name, quorum);
        this.world = world;
        this.network = world.network;
        this.random = random;
        this.arbiter = new Arbiter(world.ruleSettings, masters, 0);
        this.responder = newResponder(arbiter);
    }

    private static HeartbeatResponder<SimAgentProcess> newResponder(Arbiter arbiter) {
        return new HeartbeatResponder<>(arbiter, SWITCH_GAP, STEADY_GAP);
    }

    boolean isLeader() {
        return isUp() && leader && announced;
    }

    Arbiter arbiter() {
        return arbiter;
    }

    long term() {
        return term;
    }

    void start() {
        markStarted();
        arbiter = new Arbiter(world.ruleSettings, masters, clock());
        responder = newResponder(arbiter);
        pendingRequests.clear();
        lastSeenNanos.clear();
        gapEndNanos.clear();
        leader = false;
        announced = false;
        commitIndex = 0;
        appliedIndex = 0;
        state = ClusterState.empty();
        round = null;
        resetElection();
        runElectionTimer();
        SimEndpoints endpoints = world.endpoints;
        if (endpoints != null) {
            endpoints.onMasterStarted(this);
            endpointVotes = new EndpointVoteCollector(
                    masters,
                    world.ruleSettings.heartbeatTimeoutMillis(),
                    () -> CompletableFuture.completedFuture(endpoints.report(this)),
                    other -> requestEndpointReport(endpoints, other),
                    action -> action.accept(arbiter));
        }
        tick();
    }

    void stop(String reason) {
        world.eventQueue.log("master " + name + " exited: " + reason);
        markExited();
    }

    Backup backUp() {
        return new Backup(List.copyOf(log.subList(0, appliedIndex)), term, state);
    }

    /** Replaces the data directory of this stopped master. */
    void restore(Backup backup) {
        log.clear();
        log.addAll(backup.log());
        term = backup.term();
        votedFor = null;
    }

    // ---- Raft

    private void resetElection() {
        electionDeadline = clock() + random.millis(300, 700);
    }

    private void runElectionTimer() {
        schedule(20_000_000, () -> {
            if (!leader && clock() >= electionDeadline) {
                campaign();
            }
            runElectionTimer();
        });
    }

    private long lastTerm() {
        return log.isEmpty() ? 0 : log.getLast().term();
    }

    private void campaign() {
        term++;
        votedFor = name;
        votes.clear();
        votes.add(name);
        resetElection();
        long currentTerm = term;
        int size = log.size();
        long lastLogTerm = lastTerm();
        for (SimMaster other : world.masters) {
            if (other != this) {
                send(other, () -> other.onVoteRequest(this, currentTerm, size, lastLogTerm));
            }
        }
        maybeBecomeLeader();
    }

    /** Starts an election immediately, for a leadership transfer to this master. */
    void campaignNow() {
        if (!leader) {
            campaign();
        }
    }

    private void send(SimMaster other, Runnable action) {
        int incarnation = other.incarnation();
        network.sendDatagram(name, other.name, () -> other.deliver(incarnation, action));
    }

    private void onVoteRequest(SimMaster from, long peerTerm, int peerLogSize, long peerLastTerm) {
        observeTerm(peerTerm);
        boolean upToDate = peerLastTerm > lastTerm() || (peerLastTerm == lastTerm() && peerLogSize >= log.size());
        if (peerTerm != term || !upToDate || (votedFor != null && !votedFor.equals(from.name))) {
            long currentTerm = term;
            send(from, () -> from.observeTerm(currentTerm));
            return;
        }
        votedFor = from.name;
        resetElection();
        send(from, () -> from.onVoteGranted(this, peerTerm));
    }

    private void onVoteGranted(SimMaster from, long peerTerm) {
        if (peerTerm == term && !leader && name.equals(votedFor)) {
            votes.add(from.name);
            maybeBecomeLeader();
        }
    }

    private void maybeBecomeLeader() {
        if (leader || votes.size() <= world.masters.size() / 2) {
            return;
        }
        leader = true;
        announced = false;
        world.count("leader-elected");
        world.eventQueue.log("master " + name + " is elected in term " + term);
        for (SimMaster other : world.masters) {
            nextIndex.put(other.name, log.size());
            matchIndex.put(other.name, 0);
            ackedReads.put(other.name, 0L);
        }
        log.add(new RaftEntry(term, null));
        noopIndex = log.size();
        sendHeartbeats(term);
    }

    private void observeTerm(long peerTerm) {
        if (peerTerm > term) {
            term = peerTerm;
            votedFor = null;
            stepDown();
        }
    }

    private void stepDown() {
        if (!leader) {
            return;
        }
        leader = false;
        resetElection();
        if (announced) {
            announced = false;
            world.eventQueue.log("master " + name + " steps down");
            responder.onLeaderStopped();
        }
        finishRound(false);
    }

    private void sendHeartbeats(long leaderTerm) {
        if (!leader || term != leaderTerm) {
            return;
        }
        replicate();
        schedule(RAFT_HEARTBEAT, () -> sendHeartbeats(leaderTerm));
    }

    private void replicate() {
        for (SimMaster other : world.masters) {
            if (other != this) {
                sendAppend(other);
            }
        }
        advanceCommitIndex();
    }

    private void sendAppend(SimMaster other) {
        int from = nextIndex.getOrDefault(other.name, log.size());
        long prevTerm = from == 0 ? 0 : log.get(from - 1).term();
        List<RaftEntry> entries = from == log.size() ? List.of() : List.copyOf(log.subList(from, log.size()));
        long currentTerm = term;
        int commit = commitIndex;
        long read = readSequence;
        send(other, () -> other.onAppend(this, currentTerm, from, prevTerm, entries, commit, read));
    }

    private void onAppend(
            SimMaster from,
            long peerTerm,
            int prevIndex,
            long prevTerm,
            List<RaftEntry> entries,
            int commit,
            long read) {
        observeTerm(peerTerm);
        if (peerTerm < term) {
            long currentTerm = term;
            send(from, () -> from.observeTerm(currentTerm));
            return;
        }
        stepDown();
        resetElection();
        if (prevIndex > log.size() || (prevIndex > 0 && log.get(prevIndex - 1).term() != prevTerm)) {
            int size = Math.min(log.size(), Math.max(0, prevIndex - 1));
            send(from, () -> from.onAppendResponse(this, peerTerm, false, size, read));
            return;
        }
        for (int i = 0; i < entries.size(); i++) {
            int index = prevIndex + i;
            if (index < log.size() && log.get(index).term() != entries.get(i).term()) {
                while (log.size() > index) {
                    log.remove(log.size() - 1);
                }
            }
            if (index == log.size()) {
                log.add(entries.get(i));
            }
        }
        int matched = prevIndex + entries.size();
        commitTo(Math.min(commit, matched));
        send(from, () -> from.onAppendResponse(this, peerTerm, true, matched, read));
    }

    private void onAppendResponse(SimMaster from, long peerTerm, boolean accepted, int size, long read) {
        observeTerm(peerTerm);
        if (!leader || peerTerm != term) {
            return;
        }
        ackedReads.merge(from.name, read, Math::max);
        if (accepted) {
            matchIndex.merge(from.name, size, Math::max);
            nextIndex.merge(from.name, size, Math::max);
        } else {
            nextIndex.put(from.name, size);
            sendAppend(from);
        }
        advanceCommitIndex();
        checkConfirmation();
    }

    private void advanceCommitIndex() {
        for (int size = log.size(); size > commitIndex && log.get(size - 1).term() == term; size--) {
            int acks = 1;
            for (SimMaster other : world.masters) {
                if (other != this && matchIndex.getOrDefault(other.name, 0) >= size) {
                    acks++;
                }
            }
            if (acks > world.masters.size() / 2) {
                commitTo(size);
                return;
            }
        }
    }

    private void commitTo(int size) {
        commitIndex = Math.max(commitIndex, size);
        while (appliedIndex < commitIndex) {
            RaftEntry item = log.get(appliedIndex);
            appliedIndex++;
            LogEntry entry = item.entry();
            if (entry != null) {
                apply(entry);
            }
            if (leader && !announced && appliedIndex >= noopIndex) {
                announced = true;
                responder.onLeaderStarted(term, clock());
                world.eventQueue.log("master " + name + " leads term " + term);
                startConfirmation();
            }
        }
    }

    // ---- event loop

    private void apply(LogEntry entry) {
        ClusterState before = state;
        state = entry.applyTo(before, appliedIndex);
        world.invariants.onApplied(this, appliedIndex, entry.unwrapped(), before, state);
        arbiter.onApplied(state, clock());
        if (!arbiter.isLeader() || !leader) {
            return;
        }
        String group = entry.group();
        responder.onCommitted(group);
        sendResponses();
        decide(group);
        // The production loop evaluates all groups once per batch of entries. In a large fleet, leave that to the next
        // tick.
        if (arbiter.queuedSwitches() > 0 && !world.isLarge()) {
            decideAll();
        }
        startConfirmation();
    }

    private void decideAll() {
        arbiter.decide(clock(), world.timestampMillis()).forEach(this::propose);
        arbiter.takeErrors().values().forEach(fault -> {
            throw fault;
        });
    }

    private void updateServingMembers() {
        LogEntry serving = arbiter.decideServing(clock(), world.timestampMillis());
        if (serving != null) {
            propose(serving);
        }
    }

    /** Queries the other masters about unreachable members, and transfers leadership to a master that reaches more. */
    private void queryPeerLiveness() {
        long requestNanos = clock();
        SortedSet<MemberName> unreachable = arbiter.liveness().membersToQuery(requestNanos);
        for (SimMaster other : unreachable.isEmpty() ? List.<SimMaster>of() : world.masters) {
            Long pendingSince = pendingRequests.get(other.name);
            if (other == this || (pendingSince != null && requestNanos - pendingSince < RESPONSE_TIMEOUT)) {
                continue;
            }
            pendingRequests.put(other.name, requestNanos);
            send(other, () -> {
                PeerLivenessReport livenessReport = other.arbiter.liveness().livenessReport(unreachable, other.clock());
                other.send(this, () -> {
                    pendingRequests.remove(other.name);
                    world.count("peer-liveness-report");
                    arbiter.liveness().recordPeerReport(other.name, livenessReport, requestNanos, clock());
                });
            });
        }
        String betterLeader = arbiter.liveness().betterLeader(requestNanos);
        if (betterLeader != null) {
            world.count("leadership-transferred");
            world.eventQueue.log("master " + name + " transfers leadership to " + betterLeader);
            for (SimMaster other : world.masters) {
                if (other.name.equals(betterLeader)) {
                    send(other, other::campaignNow);
                }
            }
        }
    }

    private CompletableFuture<EndpointReport> requestEndpointReport(SimEndpoints endpoints, String name) {
        CompletableFuture<EndpointReport> response = new CompletableFuture<>();
        for (SimMaster other : world.masters) {
            if (other.name.equals(name)) {
                send(other, () -> {
                    EndpointReport report = endpoints.report(other);
                    other.send(this, () -> response.complete(report));
                });
            }
        }
        schedule(
                RESPONSE_TIMEOUT,
                () -> response.completeExceptionally(new TimeoutException(name + " does not respond")));
        return response;
    }

    private void evaluateEndpoints() {
        SimEndpoints endpoints = world.endpoints;
        if (endpoints == null || endpointVotes == null) {
            return;
        }
        endpointVotes.tick(arbiter, clock());
        if (arbiter.evaluateEndpoints(clock(), world.timestampMillis())
                instanceof DnsEntries.EndpointHealthChanged change) {
            endpoints.checkMajority(this, change);
            propose(change);
        }
    }

    /**
     * True if this master may recently have reported the member as unreachable. Member names are unique across groups.
     */
    boolean mayReportUnreachable(String member) {
        long now = clock();
        return !isUp()
                || isFrozen()
                || now - lastSeenNanos.getOrDefault(member, Long.MIN_VALUE / 2) >= HEARTBEAT_GAP
                || now - gapEndNanos.getOrDefault(member, Long.MIN_VALUE / 2) < RECENT_GAP_WINDOW;
    }

    /**
     * Handles a heartbeat from a clone's agent, and checks that the clone does not displace an original that is still
     * reporting.
     */
    void onCloneHeartbeat(SimAgent connection, Heartbeat heartbeat) {
        SimServer original = connection.server;
        ReceivedReport before = arbiter.reportsOf(original.group.name).get(original.name);
        responder.recordHeartbeat(heartbeat, clock(), connection);
        ReceivedReport after = arbiter.reportsOf(original.group.name).get(original.name);
        if (before != null
                && after != null
                && before.report().address().equals(original.address)
                && !after.report().address().equals(original.address)) {
            world.count("clone-accepted");
            world.invariants.checkCloneTakeover(this, original, clock() - before.arrivedNanos());
        }
        if (arbiter.isLeader()) {
            decide(original.group.name);
            sendResponses();
            startConfirmation();
        }
    }

    void onHeartbeat(SimAgentProcess agent, Heartbeat heartbeat) {
        long now = clock();
        // A heartbeat counts as a sign of life only after the agent has reached its server.
        if (heartbeat.report().serverReached()) {
            Long before = lastSeenNanos.put(agent.member, now);
            if (before == null || now - before >= HEARTBEAT_GAP) {
                gapEndNanos.put(agent.member, now);
            }
        }
        if (responder.recordHeartbeat(heartbeat, now, agent) != null) {
            world.count("heartbeat-rejected");
        } else if (arbiter.isLeader()) {
            decide(agent.groupName);
            sendResponses();
            startConfirmation();
        }
    }

    private void decide(String group) {
        LogEntry entry = arbiter.decide(group, clock(), world.timestampMillis());
        if (entry != null) {
            propose(entry);
        }
    }

    private void propose(LogEntry entry) {
        if (!leader || arbiter.term() != term) {
            arbiter.onProposalEnded(entry.group());
            return;
        }
        world.eventQueue.log("master " + name + " proposes " + World.describe(entry.unwrapped()));
        if (entry instanceof SwitchEntries.SwitchStarted started && started.trigger() == Trigger.PRIMARY_UNREACHABLE) {
            GroupSnapshot snapshot = arbiter.snapshot(started.group(), clock(), world.timestampMillis());
            if (snapshot.isUnreachable(snapshot.adopted().primary())) {
                world.invariants.checkUnreachableConfirmed(this, started.group());
            } else {
                world.count("failover-after-host-probes");
            }
        }
        world.invariants.onProposed(this, entry.unwrapped());
        responder.onProposed(entry.group());
        log.add(new RaftEntry(term, entry));
        replicate();
    }

    private void tick() {
        schedule(TICK, this::tick);
        responder.tick();
        sendResponses();
        decideAll();
        updateServingMembers();
        if (!arbiter.isLeader()) {
            return;
        }
        queryPeerLiveness();
        evaluateEndpoints();
        for (Group group : state.groups().values()) {
            boolean publishable = group.phase() instanceof Phase.Steady || group.phase() instanceof Phase.Promoting;
            if (publishable && group.dns().publishedEpoch() < group.epoch()) {
                world.dns.publish(this, group.name(), group.epoch(), group.primary());
            }
        }
        startConfirmation();
    }

    void onDnsPublished(String group, long epoch) {
        arbiter.onDnsVerified(group, epoch, Collections.emptySortedSet(), clock());
        decide(group);
    }

    private void startConfirmation() {
        HeartbeatResponder<SimAgentProcess>.ConfirmationRound newRound = responder.maybeStartRound(clock());
        if (newRound == null) {
            return;
        }
        round = newRound;
        roundNumber = ++readSequence;
        schedule(ROUND_TIMEOUT, () -> {
            if (round == newRound) {
                finishRound(false);
            }
        });
        replicate();
    }

    private void checkConfirmation() {
        int acks = 1;
        for (SimMaster other : world.masters) {
            if (other != this && ackedReads.getOrDefault(other.name, 0L) >= roundNumber) {
                acks++;
            }
        }
        if (acks > world.masters.size() / 2) {
            finishRound(true);
        }
    }

    private void finishRound(boolean confirmed) {
        HeartbeatResponder<SimAgentProcess>.ConfirmationRound finished = round;
        if (finished != null) {
            round = null;
            responder.onRoundEnded(finished, confirmed);
            sendResponses();
            startConfirmation();
        }
    }

    private void sendResponses() {
        for (HeartbeatResponder.Reply<SimAgentProcess> reply : responder.takeResponses()) {
            Goal sent = reply.response().goal();
            Goal desired = arbiter.goal(reply.path().groupName, reply.path().member);
            // The addresses for the connectivity check may lag by one tick, so they are not compared.
            if (desired != null
                    && !reply.response().isAdvisory()
                    && !desired.withOtherMembers(sent.otherMembers()).equals(sent)) {
                throw new InvariantChecker.Violation(
                        "2 responses carry the current goal", "sent " + sent + ", but the current goal is " + desired);
            }
            world.sendResponse(this, reply.path(), reply.response());
        }
    }

    /** Executes an operator's command. */
    CommandOutcome command(AdminCommand command) {
        CommandOutcome outcome = arbiter.submitCommand(command, clock(), world.timestampMillis());
        LogEntry entry = outcome.entry();
        if (entry != null) {
            propose(entry);
        }
        return outcome;
    }
}
