package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Invariants;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PolicyEntries;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.sim.WriteLedger.Write;
import org.jspecify.annotations.Nullable;

/** Records the complete history of a simulation run, and checks the design's invariants against it. */
final class InvariantChecker {

    /** An invariant violation, which ends the run. */
    static final class Violation extends RuntimeException {
        private static final long serialVersionUID = 1L;
        final String invariant;

        Violation(String invariant, String message) {
            super(invariant + ": " + message);
            this.invariant = invariant;
        }
    }

    static final String EPOCH_REUSED = "2 no epoch is reused";

    /**
     * The tolerance on the lag bound. A reported position may be stale on arrival by one probe plus the delay of a slow
     * link.
     */
    private static final long BOUND_SLACK_MILLIS = 1_200;

    static final String UNDER_REPLICATED = "4 acknowledged writes stay replicated";

    static final String BEYOND_BOUND = "3 data loss is within the bound";

    static final String FALSE_CLAIM = "5 a switch admits its loss";

    static final String DIVERGED = "8 replicas do not diverge";

    static final String RESTORED_PROMOTED = "17 a restored member erases no replica";
    static final String CLONE_ACCEPTED = "18 a clone does not replace its original";

    static final String WRITE_ERASED = "19 an automatic rebuild erases no acknowledged write";
    static final String NEEDLESS_RESTART = "21 waiting commits cost only a replaced primary a restart";
    static final String PAUSE_LOSES = "25 a short pause loses no write";
    static final String NOT_MOST_ADVANCED = "22 a failover keeps what a sealed replica has";
    static final String REBUILDS_LIMITED = "20 concurrent rebuilds are limited";

    private static final long REPLICA_WAIT_NANOS = 9_900_000_000L;
    private static final long SLOT_TIMEOUT_NANOS = 4_000_000_000L;
    private static final long HEARTBEAT_TIMEOUT_NANOS = 500_000_000;
    private static final long SLACK_NANOS = 100_000_000;

    private static final class GroupHistory {
        final TreeMap<String, Long> writerEpochs = new TreeMap<>();
        final WriteLedger ledger = new WriteLedger();

        /** When the durability policy last changed. */
        long policyNanos = Long.MIN_VALUE;

        /**
         * True if the latest primary was selected by the lossless proof, so that no replica still sends acks to the
         * previous primary.
         */
        boolean losslessChoice;

        @Nullable
        SimServer lastWriter;

        long lastWriteEpoch;

        @Nullable
        SimServer lastPromoted;

        long promotedEpoch;
        /** The group's replicas at the time the latest primary was selected. */
        List<String> replicas = List.of();

        /** The primary's report on which the leader based each proposal. */
        final IdentityHashMap<LogEntry, ReceivedReport> reports = new IdentityHashMap<>();

        /** The transactions that restores have erased from a server. */
        final TreeSet<Long> erased = new TreeSet<>();

        /**
         * The subset of {@link #erased} that had not been reported to the masters. The durability guarantee does not
         * cover it.
         */
        final TreeSet<Long> unreported = new TreeSet<>();

        /** The writes that a member outside the sync set has acknowledged while its agent could report them. */
        final List<Write> ackedByUncounted = new ArrayList<>();

        /**
         * The erased transactions that the failed primary had not reported, by restored replica. They are added to
         * {@link #unreported} once the replica replicates again, because it can then reach the primary's last reported
         * position without them.
         */
        final TreeMap<String, List<Long>> unreportedAfterCatchUp = new TreeMap<>();

        /**
         * The transactions that a restore has erased from the primary of a lossless group, and that a running master
         * has not seen. Only the proof by its replicas protects them, so they are added to {@link #unreported} if the
         * group gets another policy before it has a new primary.
         */
        final List<Long> protectedOnlyByProof = new ArrayList<>();

        /**
         * True if, since a primary last became writable, a candidate was selected by comparing the positions of all
         * members.
         */
        boolean comparedAll;

        /** The time from the start of the switch to the selection of the latest candidate. */
        long choiceNanos;

        /**
         * True once a replica with other writes under the primary's GTIDs has joined; see
         * {@link Exemption#REUSED_GTID}.
         */
        boolean reusedGtids;

        boolean lossAccepted;
        long lossEpoch;

        /**
         * Records that an operator accepted data loss from this epoch on. An earlier acceptance that is still pending
         * keeps its epoch.
         */
        void acceptLoss(long epoch) {
            lossEpoch = lossAccepted ? Math.min(lossEpoch, epoch) : epoch;
            lossAccepted = true;
        }

        /** By how much a restart lease raises the lag limit of the latest switch. */
        long restartLeaseMillis;

        boolean acceptsLossAt(long epoch) {
            return lossAccepted && epoch >= lossEpoch;
        }

        boolean claimsNoLoss(long epoch) {
            DataLoss claim = claims.get(epoch);
            return claim != null && !claim.mayLoseWrites();
        }

        /** The primary of each epoch, according to the goals that agents accepted. */
        final TreeMap<Long, String> primaries = new TreeMap<>();

        /** The latest acknowledged write of a lossless group; null for none. Replicas receive writes in order. */
        @Nullable
        Write replicatedWrite;

        long replicatedEpoch;

        /** The loss that the latest selection of each epoch has claimed. */
        final TreeMap<Long, DataLoss> claims = new TreeMap<>();

        long lastAckNanos = Long.MIN_VALUE;

        /** The time at which the current switch began; {@link Long#MAX_VALUE} while no switch is under way. */
        long switchStartNanos = Long.MAX_VALUE;

        @Nullable
        SimServer lastAckServer;
    }

    private final World world;
    private final TreeMap<String, GroupHistory> groups = new TreeMap<>();
    private final List<ClusterState> states = new ArrayList<>();
    private final List<Integer> indexes = new ArrayList<>();

    /** The agents whose transfers the leader must still count. */
    private final List<SimAgent> rebuilders = new ArrayList<>();

    InvariantChecker(World world) {
        this.world = world;
    }

    private GroupHistory history(String group) {
        return groups.computeIfAbsent(group, g -> new GroupHistory());
    }

    Violation violation(String invariant, String message) {
        return new Violation(invariant, message);
    }

    ClusterState latestState() {
        return states.isEmpty() ? ClusterState.empty() : states.getLast();
    }

    /**
     * Discards the log after the index to which all masters were restored. The history of servers and clients is kept.
     */
    void onRestored(int index) {
        while (!indexes.isEmpty() && indexes.getLast() > index) {
            indexes.removeLast();
            states.remove(states.size() - 1);
        }
        groups.forEach((name, history) -> {
            history.switchStartNanos = Long.MAX_VALUE;
            // If no agent reveals the restore, the log uses the number of a discarded epoch again.
            Group restored = latestState().group(name);
            if (restored == null || restored.epoch() < history.replicatedEpoch) {
                history.replicatedEpoch = 0;
            }
        });
    }

    /**
     * Checks that no two agents accept different primaries for the same epoch, which would mean that the masters reused
     * it.
     */
    void onGoalAccepted(SimServer server, Goal goal) {
        String primary = goal.stamp().primary();
        String before =
                primary.isEmpty() ? null : history(server.group.name).primaries.putIfAbsent(goal.epoch(), primary);
        if (before != null && !before.equals(primary)) {
            throw violation(
                    EPOCH_REUSED,
                    server.name + " accepts " + primary + " as the primary of epoch " + goal.epoch() + ", which was "
                            + before);
        }
    }

    /**
     * Checks the kill of a server whose commits wait: another member is selected, or the failover has been blocked for
     * a lease. If the minimum position may include those commits, a successor must be writable.
     *
     * @param goal the goal when the step began that kills it
     * @param epochNanos how long its agent had known that goal's epoch by then
     */
    void checkRestartNeeded(SimServer server, @Nullable Goal goal, long epochNanos) {
        if (goal != null
                && server.group.kind.positionHasWaitingCommits()
                && goal.target() instanceof RoleGoal.Fenced fenced
                && fenced.truncateTo() == null) {
            throw violation(NEEDLESS_RESTART, server.name + " is killed without a writable successor");
        }
        if (goal != null
                && goal.stamp().primary().isEmpty()
                && epochNanos < SimAgent.TIMEOUTS.leaseMillis() * 1_000_000L) {
            throw violation(NEEDLESS_RESTART, server.name + " is killed, but may be selected in epoch " + goal.epoch());
        }
    }

    /** True if a client has seen this write succeed, and no switch has lost it. */
    boolean isAcknowledged(SimGroup group, long write) {
        return history(group.name).ledger.contains(write);
    }

    /** The server that has acknowledged the newest write; empty if there is none. */
    String lastWriter(SimGroup group) {
        SimServer writer = history(group.name).lastAckServer;
        return writer == null ? "" : writer.name;
    }

    /** True if a client of the group has seen a write succeed since this time. */
    boolean hasAcknowledgedSince(SimGroup group, long nanos) {
        return history(group.name).lastAckNanos >= nanos;
    }

    /** True if a selection has admitted that it may lose writes. */
    boolean hasSelectedWithoutProof(SimGroup group) {
        return history(group.name).claims.values().stream().anyMatch(DataLoss::mayLoseWrites);
    }

    /** The primary of the highest epoch that any agent has accepted, or else the one before the adoption. */
    String latestPrimary(SimGroup group) {
        var latest = history(group.name).primaries.lastEntry();
        return latest == null ? group.servers.get(0).name : latest.getValue();
    }

    void onApplied(SimMaster master, int index, LogEntry entry, ClusterState before, ClusterState after) {
        String violation = Invariants.findViolation(before, after, entry);
        if (violation != null) {
            throw violation("2 epochs are monotonic", violation);
        }
        int lastIndex = indexes.isEmpty() ? 0 : indexes.getLast();
        if (index <= lastIndex) {
            int position = java.util.Collections.binarySearch(indexes, index);
            // Comparing thousands of groups at each entry would take most of the run.
            boolean compareState = !world.isLarge() || index % 100 == 0;
            if (position < 0 || (compareState && !states.get(position).equals(after))) {
                throw violation(
                        "7 masters apply the same log", master.name + " has a different state at index " + index);
            }
            return;
        }
        indexes.add(index);
        states.add(after);
        boolean stale = before.equals(after);
        world.count(stale ? "entry-stale" : entry.getClass().getSimpleName());
        world.eventQueue.log("applied " + index + ": " + World.describe(entry) + (stale ? " (stale)" : ""));
        if (world.endpoints != null) {
            world.endpoints.onApplied();
        }
        Group oldGroup = before.group(entry.group());
        Group newGroup = after.group(entry.group());
        if (world.rebuildsAutomatically() && !stale) {
            checkRebuildLimit(entry, after);
        }
        if (newGroup == null || stale) {
            return;
        }
        GroupHistory history = history(newGroup.name());
        if (entry instanceof SwitchEntries.PreparationStarted started
                && started.repointedReplica() != null
                && newGroup.syncReplicas().size() <= newGroup.requiredAcks()) {
            throw violation(
                    "28 a switchover leaves the primary its acks",
                    started.repointedReplica() + " is repointed, although every commit needs its ack");
        }
        if (entry instanceof MemberEntries.ErrantAccepted accepted) {
            onAccepted(history, newGroup, accepted);
        }
        if (entry instanceof MemberEntries.GroupAdopted adopted && adopted.acceptDataLoss()) {
            history.acceptLoss(newGroup.epoch());
            world.count("data-loss-accepted");
        }
        if (oldGroup != null) {
            if (entry instanceof SwitchEntries.CandidateSelected chosen) {
                checkCancelledCommits(history, chosen, oldGroup);
            }
            protectExternallyAcked(history, entry, oldGroup);
        }
        if (entry instanceof PolicyEntries.RequiredAcksChanged
                && oldGroup != null
                && newGroup.requiredAcks() > oldGroup.requiredAcks()) {
            // The entry is based on a probe from before semi-sync was disabled, so the leader cannot have known of
            // these writes.
            writesDuringDrift(simGroup(newGroup).server(newGroup.primary()))
                    .forEach(write -> write.exemptions.add(Exemption.SETTINGS_CHANGED));
        }
        if (newGroup.phase() instanceof Phase.Steady) {
            history.switchStartNanos = Long.MAX_VALUE;
        }
        if (entry instanceof SwitchEntries.SwitchStarted started) {
            world.count("switch-" + started.trigger());
            checkConcurrencyLimit(started);
            history.switchStartNanos =
                    started.switchover() ? Long.MAX_VALUE : Math.min(history.switchStartNanos, world.eventQueue.now());
            if (started.switchover()) {
                world.count("switchover" + (started.repointedReplica() == null ? "" : "-with-repointed-replica"));
            }
            if (started.acceptDataLoss()) {
                history.acceptLoss(newGroup.epoch());
                world.count("data-loss-accepted");
            }
        }
        if (entry instanceof SwitchEntries.CandidateSelected chosen && oldGroup != null) {
            history.claims.put(chosen.epoch(), chosen.proof().loss());
            history.restartLeaseMillis = oldGroup.primaryTerm().restartId() != 0
                    ? Leases.restartMillis(0)
                    : oldGroup.lossSoFar().mayLoseWrites() ? history.restartLeaseMillis : 0;
            history.comparedAll |= chosen.proof().basis() == Proof.Basis.ALL_MEMBERS;
            if (history.comparedAll) {
                exemptWritesOnNoServer(history, simGroup(newGroup));
            }
            history.choiceNanos = Math.max(0, world.eventQueue.now() - history.switchStartNanos);
            history.replicas = oldGroup.replicas().stream().map(Member::name).toList();
        }
        if (newGroup.phase() instanceof Phase.Promoting
                && (oldGroup == null
                        || oldGroup.epoch() != newGroup.epoch()
                        || !oldGroup.phase().equals(newGroup.phase()))) {
            history.writerEpochs.put(newGroup.primary(), newGroup.epoch());
            history.losslessChoice = newGroup.durability() == Durability.LOSSLESS;
        }
        if (oldGroup != null && oldGroup.durability() != newGroup.durability()) {
            history.ledger.exempt(write -> true, Exemption.NOT_LOSSLESS);
            history.unreported.addAll(history.protectedOnlyByProof);
            history.policyNanos = world.eventQueue.now();
        }
        if (oldGroup == null && newGroup.epoch() == 1 && world.restores == 0 && history.replicatedWrite != null) {
            // A member that had not reported when the adoption was proposed may have acknowledged writes since.
            excuseOutsideAck(
                    history,
                    newGroup,
                    simGroup(newGroup).server(newGroup.primary()),
                    newGroup.members().values());
        }
        checkReplicated(history, oldGroup, newGroup, () -> World.describe(entry));
    }

    /**
     * Checks what the lossless proof relies on: every acknowledged write is on W replicas of the sync set, or within
     * the minimum position. Only an acknowledgement or an entry can change that. A violation loses a write only if the
     * right servers fail next.
     */
    private void checkReplicated(GroupHistory history, @Nullable Group before, Group group, Supplier<String> event) {
        Write latest = history.replicatedWrite;
        if (latest == null || !latest.isGuaranteed() || isReplicated(group, latest.transaction)) {
            return;
        }
        long write = latest.transaction;
        boolean skipped = history.reusedGtids
                && group.replicas().stream()
                        .map(replica -> simGroup(group).server(replica.name()))
                        .anyMatch(replica -> replica.hasGtid(write) && !replica.contains(write));
        boolean erased = history.unreported.contains(write)
                && !latest.isOn(simGroup(group).server(group.primary()));
        // A restored log does not describe the servers, and an operator may accept a loss. No later entry may add to
        // that.
        boolean causedByEntry = before != null
                && before.epoch() == group.epoch()
                && history.replicatedEpoch == group.epoch()
                && isReplicated(before, write);
        if (!world.excuses(Exemption.REUSED_GTID, skipped)
                && !world.excuses(Exemption.UNDETECTED_RESTORE, erased)
                && !world.excuses(Exemption.RESTORED_MASTERS, world.restores > 0 && !causedByEntry)
                && !world.excuses(Exemption.ACCEPTED_LOSS, history.lossAccepted && !causedByEntry)) {
            throw violation(
                    UNDER_REPLICATED,
                    "after " + event.get() + ", fewer than " + group.requiredAcks() + " sync replicas have received "
                            + SimServer.format(write));
        }
    }

    private boolean isReplicated(Group group, long write) {
        SimGroup servers = simGroup(group);
        return servers.server(group.primary()).includes(group.parsedMinPosition(), write)
                || group.syncSet().stream()
                                .filter(replica ->
                                        servers.server(replica.name()).hasReceived(write))
                                .count()
                        >= group.requiredAcks();
    }

    /**
     * Stops counting the copies of the latest write if a server has acknowledged it on a connection that this epoch's
     * goals know nothing of: an operator has set it up, or the server has missed the switch (model assumption {@code
     * NO_STALE_FOLLOWER}). It is then a semi-sync client outside the group, and invariant 3 still covers the write. A
     * member that was dropped from the sync set has no such excuse.
     */
    private void excuseOutsideAck(GroupHistory history, Group group, SimServer writer, Collection<Member> counted) {
        Write write = history.replicatedWrite;
        if (write == null || !write.isOn(writer) || isReplicated(group, write.transaction)) {
            return;
        }
        SimGroup servers = simGroup(group);
        List<SimServer> holders = servers.servers.stream()
                .filter(server -> !server.name.equals(group.primary()))
                // A replica also acknowledges a transaction that it skips because it has another with that GTID.
                .filter(server -> server.hasReceived(write.transaction) || server.hasSkipped(write.transaction))
                .filter(server -> (server.followEpoch < group.epoch()
                                && counted.stream()
                                        .noneMatch(member -> member.name().equals(server.name)))
                        || (server.acksTampered && !group.isInSyncSet(server.name)))
                .toList();
        if (!world.excuses(Exemption.OUTSIDE_CLIENT, !holders.isEmpty())) {
            return;
        }
        world.count("acked-by-uncounted-member");
        history.replicatedWrite = null;
        if (holders.stream().allMatch(holder -> hasUnrevealedAcks(group, holder))) {
            exemptUntilDetected(write, Exemption.OUTSIDE_CLIENT);
        } else {
            history.ackedByUncounted.add(write);
        }
    }

    /**
     * True if an operator has turned the server's acks on, and its own reports cannot reveal that. The masters use no
     * position of a non-member, and an asynchronous replica is often ahead of the sync set without having sent an ack.
     */
    private boolean hasUnrevealedAcks(Group group, SimServer holder) {
        boolean agentDown = !simGroup(group).agent(holder.name).isUp();
        return (holder.followEpoch == 0 && (agentDown || !group.members().containsKey(holder.name)))
                || (holder.acksTampered && (agentDown || isInSyncReplica(group, holder)));
    }

    private static boolean isInSyncReplica(Group group, SimServer server) {
        return group.replicas().stream().anyMatch(member -> member.name().equals(server.name));
    }

    private SimGroup simGroup(Group group) {
        return world.groups.stream()
                .filter(candidate -> candidate.name.equals(group.name()))
                .findFirst()
                .orElseThrow();
    }

    /** Records the primary's latest report at the time the leader proposed an entry. */
    void onProposed(SimMaster leader, LogEntry entry) {
        Group group = leader.arbiter().state().group(entry.group());
        ReceivedReport primary =
                group == null ? null : leader.arbiter().reportsOf(group.name()).get(group.primary());
        if (group != null && primary != null && primary.report().instance().equals(group.primaryInstance())) {
            history(group.name()).reports.put(entry, primary);
        }
    }

    /** Records a write that a cancellation has completed without an ack. */
    void onCancelled(SimServer server, long transaction) {
        world.count("commit-cancelled");
        recordWrite(server, transaction, Exemption.CANCELLED);
    }

    /**
     * Guarantees the cancelled commits of which the selecting leader had a report, and checks that the candidate has
     * them. Nothing protects the others.
     */
    private void checkCancelledCommits(GroupHistory history, SwitchEntries.CandidateSelected chosen, Group oldGroup) {
        ReceivedReport report = history.reports.get(chosen);
        for (Write write : history.ledger.undecided(Exemption.CANCELLED)) {
            boolean reported = report != null && write.server.includes(report.cancelledUpTo(), write.transaction);
            write.decide(Exemption.CANCELLED, reported);
            if (reported
                    && oldGroup.isLosslessByAcks()
                    && !simGroup(oldGroup).server(chosen.candidate()).hasReceived(write.transaction)
                    && !world.excuses(Exemption.ACCEPTED_LOSS, history.lossAccepted)) {
                throw violation(
                        "3 no acknowledged write is lost",
                        chosen.candidate() + " is selected without the cancelled commit " + write);
            }
        }
    }

    /** Records a write that committed only because an unmanaged replica acknowledged it. */
    void onExternalAck(SimServer server, long transaction) {
        world.count("acked-by-unmanaged-replica");
        recordWrite(server, transaction, Exemption.OUTSIDE_CLIENT);
    }

    /** The masters look for an outside client only on the primary in their log, and only while semi-sync is intact. */
    private void exemptUntilDetected(Write write, Exemption exemption) {
        write.exemptions.add(exemption);
        SimServer server = write.server;
        if (exemption != Exemption.OUTSIDE_CLIENT || (isLosslessPrimary(server) && !server.semiSyncTampered)) {
            write.undecided.add(exemption);
        }
    }

    private boolean isLosslessPrimary(SimServer server) {
        Group committed = latestState().group(server.group.name);
        return committed != null && committed.primary().equals(server.name) && server.group.isLossless();
    }

    /**
     * Applies the durability guarantee to writes that an unmanaged replica acknowledged. They must survive a switch if
     * the Raft log or the deciding leader's latest report shows that replica, and any later switch once the log records
     * that the managed replicas have caught up. They may be lost only if no leader detected the unmanaged replica.
     */
    private void protectExternallyAcked(GroupHistory history, LogEntry entry, Group oldGroup) {
        ReceivedReport report = history.reports.remove(entry);
        if (entry instanceof SwitchEntries.CandidateSelected) {
            boolean noticed = !oldGroup.primaryTerm().unmanagedAcks().isEmpty()
                    || (report != null && ExternalReplicaFaults.showsExternalSyncReplica(report.report()));
            List<Write> writes = history.ledger.undecided(Exemption.OUTSIDE_CLIENT);
            if (noticed && !writes.isEmpty()) {
                world.count("switch-after-unmanaged-acks");
            }
            writes.forEach(write -> write.decide(Exemption.OUTSIDE_CLIENT, noticed));
        } else if (entry instanceof PolicyEntries.UnmanagedAcksChanged changed
                && changed.clients().isEmpty()
                && report != null) {
            history.ledger.undecided(Exemption.OUTSIDE_CLIENT).stream()
                    .filter(write -> write.server.includes(report.received(), write.transaction))
                    .forEach(write -> write.decide(Exemption.OUTSIDE_CLIENT, true));
        }
    }

    /**
     * Checks the limit on automatic rebuilds, in the log and on the agents. A transfer stops counting if its agent was
     * unreachable for long, or if a command or a restore of the masters has taken its slot away.
     */
    private void checkRebuildLimit(LogEntry entry, ClusterState state) {
        boolean releasedAsIdle = entry instanceof MemberEntries.RebuildEnded ended
                && !ended.evidence().contains("unreachable");
        rebuilders.removeIf(agent -> {
            Group group = state.group(agent.groupName);
            Member member = group == null ? null : group.members().get(agent.member);
            if (member != null && member.holdsRebuildSlot()) {
                return false;
            }
            if (releasedAsIdle && entry.group().equals(agent.groupName) && agent.isRebuilding()) {
                throw violation(REBUILDS_LIMITED, agent.member + " has lost its slot, but is still transferring data");
            }
            return true;
        });
        if (entry instanceof MemberEntries.RebuildStarted started && started.limits() != null) {
            world.groups.stream()
                    .filter(group -> group.name.equals(started.group()))
                    .forEach(group -> rebuilders.add(group.agent(started.member())));
            // The entry's limit includes the slots that LOG_OUTDATED keeps from being released.
            if (rebuilders.size() > started.limits().maxConcurrent()) {
                throw violation(REBUILDS_LIMITED, rebuilders.size() + " automatic rebuilds are running");
            }
        }
    }

    /** Checks that the latest writer has every acknowledged write, whatever the group's policy. */
    void checkNothingLost(SimGroup group) {
        GroupHistory history = history(group.name);
        SimServer writer = history.lastAckServer;
        List<Write> missing = history.ledger.matching(write -> writer != null && !write.isOn(writer));
        if (!missing.isEmpty()) {
            throw violation(PAUSE_LOSES, lastWriter(group) + " lacks acknowledged write " + missing.get(0));
        }
    }

    /**
     * Checks that the latest writer has a write that a healthy replica had received before the failover, whatever the
     * group's policy.
     */
    void checkWriterHas(SimGroup group, SimServer replica, long transaction) {
        GroupHistory history = history(group.name);
        SimServer writer = history.lastAckServer;
        // A failover does not wait longer for a replica's seal. The margin covers clock drift.
        boolean awaited = history.choiceNanos < world.ruleSettings.replicaWaitMillis() * 990_000L;
        if (writer != null && !writer.contains(transaction) && !world.excuses(Exemption.LATE_REPLICA, !awaited)) {
            throw violation(
                    NOT_MOST_ADVANCED,
                    writer.name + " lacks " + SimServer.format(transaction) + ", which " + replica.name
                            + " had received");
        }
    }

    /** Checks that a server that is about to be erased has no acknowledged write that every other server lacks. */
    void checkErasable(SimServer server) {
        GroupHistory history = history(server.group.name);
        List<Write> onlyCopies = history.ledger.matching(
                write -> server.group.servers.stream().allMatch(other -> write.isOn(other) == (other == server)));
        for (Write write : onlyCopies) {
            // An agent remembers the cancelled commits of its own server, even if the failover has missed them.
            boolean remembered = write.bypass == Exemption.CANCELLED && write.server == server;
            if (!(write.bypass != null && !remembered && excuses(write.bypass, write))
                    && !excuses(Exemption.SETTINGS_CHANGED, write)
                    && !world.excuses(Exemption.UNDETECTED_RESTORE, history.erased.contains(write.transaction))) {
                throw violation(WRITE_ERASED, server.name + " is rebuilt, but has the only copy of " + write);
            }
        }
    }

    private boolean excuses(Exemption exemption, Write write) {
        return world.excuses(exemption, write.exemptions.contains(exemption));
    }

    /** Checks the concurrency limit for automatic failovers. A failover stops counting once its slot has timed out. */
    private void checkConcurrencyLimit(SwitchEntries.SwitchStarted started) {
        boolean limited = started.trigger() == Trigger.PRIMARY_DEAD
                || started.trigger() == Trigger.PRIMARY_HUNG
                || started.trigger() == Trigger.PRIMARY_ISOLATED
                || started.trigger() == Trigger.PRIMARY_UNREACHABLE;
        long cutoff = world.eventQueue.now() - SLOT_TIMEOUT_NANOS;
        long others = groups.entrySet().stream()
                .filter(entry -> !entry.getKey().equals(started.group()))
                .map(Map.Entry::getValue)
                .filter(entry -> entry.switchStartNanos != Long.MAX_VALUE && entry.switchStartNanos > cutoff)
                .count();
        if (limited && others >= world.ruleSettings.massFailure().maxConcurrent()) {
            throw violation(
                    "9 concurrent switches are limited",
                    "group " + started.group() + " starts a switch while " + others + " others are in progress");
        }
    }

    /**
     * Checks a leader that is about to fail over from an unreachable primary. In a suspected mass failure, a master in
     * another site must also find this primary unreachable.
     */
    void checkUnreachableConfirmed(SimMaster leader, String group) {
        long now = leader.clock();
        List<Long> reportAges = new ArrayList<>();
        int adopted = 0;
        for (Group other : leader.arbiter().state().groups().values()) {
            adopted++;
            ReceivedReport lastReport = leader.arbiter().reportsOf(other.name()).get(other.primary());
            long reportAge = lastReport == null ? now : now - lastReport.arrivedNanos();
            if (reportAge > HEARTBEAT_TIMEOUT_NANOS + SLACK_NANOS) {
                reportAges.add(reportAge);
            }
        }
        int threshold = Math.max(
                world.ruleSettings.massFailure().minGroups(),
                (adopted * world.ruleSettings.massFailure().minPercent() + 99) / 100);
        Group target = leader.arbiter().state().group(group);
        if (reportAges.size() < threshold || target == null) {
            return;
        }
        reportAges.sort(Comparator.reverseOrder());
        long suspectedNanos = reportAges.get(threshold - 1) - HEARTBEAT_TIMEOUT_NANOS;
        if (suspectedNanos > (world.ruleSettings.massFailure().confirmTimeoutMillis() - 500) * 1_000_000L) {
            return;
        }
        world.count("mass-failure-confirmed");
        String leaderSite = world.sites.getOrDefault(leader.name, "");
        for (SimMaster master : world.masters) {
            if (!leaderSite.equals(world.sites.get(master.name)) && master.mayReportUnreachable(target.primary())) {
                return;
            }
        }
        throw violation(
                "10 mass failures are confirmed",
                leader.name + " treats " + target.primary() + " as unreachable, like " + (reportAges.size() - 1)
                        + " others, although every master in another site receives its heartbeats");
    }

    /**
     * Records that semi-sync is enabled again after configuration drift. From now on, the durability guarantee also
     * covers the writes committed during the drift.
     */
    void onSemiSyncRestored(SimServer server) {
        boolean detected = isLosslessPrimary(server);
        if (detected) {
            world.count("config-drift-reverted");
        }
        writesDuringDrift(server).forEach(write -> write.decide(Exemption.SETTINGS_CHANGED, detected));
    }

    /** Records that a fence, a restart or a promotion has ended a drift, which the masters can no longer detect. */
    void onDriftHidden(SimServer server) {
        writesDuringDrift(server).forEach(write -> write.decide(Exemption.SETTINGS_CHANGED, false));
    }

    private List<Write> writesDuringDrift(SimServer server) {
        return history(server.group.name).ledger.undecided(Exemption.SETTINGS_CHANGED).stream()
                .filter(write -> write.server == server)
                .toList();
    }

    /**
     * Checks the data loss of a bounded group: the acknowledged writes that the new primary is missing must span no
     * more than the lag limit.
     */
    private void checkBoundedLoss(GroupHistory history, SimGroup group, SimServer server, long epoch) {
        long maxLagMillis = group.policy().maxLagMillis();
        List<Write> lost = history.ledger.missingFrom(server).stream()
                .filter(write -> write.durability == Durability.BOUNDED && write.nanos >= history.policyNanos)
                .filter(write -> !excuses(Exemption.NOT_ADOPTED, write)
                        && !excuses(Exemption.SETTINGS_CHANGED, write)
                        && !world.excuses(Exemption.ON_NO_SERVER, write.isOnNoServer()))
                .toList();
        if (!lost.isEmpty()
                && group.policy().durability() == Durability.BOUNDED
                && maxLagMillis > 0
                && !world.excuses(Exemption.ACCEPTED_LOSS, history.acceptsLossAt(epoch))) {
            world.count("lost-within-bound");
            long newest = lost.getLast().nanos;
            long oldest = lost.get(0).nanos;
            if (newest - oldest > (maxLagMillis + history.restartLeaseMillis + BOUND_SLACK_MILLIS) * 1_000_000L) {
                throw violation(
                        BEYOND_BOUND,
                        server.name + " became writable at epoch " + epoch + " and lost acknowledged writes spanning "
                                + (newest - oldest) / 1_000_000 + " ms (the limit is " + maxLagMillis + ")");
            }
        }
    }

    /**
     * Checks that a server that lost data in a restart is not made writable in preference to a more advanced replica.
     */
    private void checkRestartKeptHistory(GroupHistory history, SimServer server, long epoch) {
        if (!server.truncated) {
            return;
        }
        for (String name : history.replicas) {
            SimServer replica = server.group.server(name);
            long extra = replica.firstMissingFrom(server);
            if (extra != 0
                    && !world.excuses(Exemption.ACCEPTED_LOSS, history.acceptsLossAt(epoch))
                    && !world.excuses(Exemption.RESTARTED_REDIS, replica.restarted)) {
                throw violation(
                        "11 an empty restart erases no replica",
                        server.name + " was restarted and became writable at epoch " + epoch + " without "
                                + SimServer.format(extra) + ", which its replica " + name + " has");
            }
        }
    }

    /**
     * Records the transactions that a restore erases from a server, and which of them the primary had not reported to
     * every master.
     */
    void onRestored(SimServer server, List<Long> erased, List<Long> unreported, boolean primaryFails) {
        GroupHistory history = history(server.group.name);
        history.erased.addAll(erased);
        // No later report can show that the member had acknowledged them.
        history.ackedByUncounted.stream()
                .filter(write -> erased.contains(write.transaction) && write.server != server)
                .filter(write -> server.group.servers.stream()
                        .noneMatch(other ->
                                other != server && other != write.server && other.hasReceived(write.transaction)))
                .forEach(write -> exemptUntilDetected(write, Exemption.OUTSIDE_CLIENT));
        if (!primaryFails) {
            history.unreported.addAll(unreported);
        } else if (!server.writable) {
            history.unreportedAfterCatchUp.put(server.name, unreported);
        }
    }

    /** Records a restore of a lossless group's primary that does not take it below a running master's mark. */
    void onRestoreWithinMark(SimServer primary, List<Long> erased) {
        history(primary.group.name).protectedOnlyByProof.addAll(erased);
    }

    /**
     * Checks, for a group that is not lossless, that a restored server is not made writable in preference to a replica
     * that has the erased transactions. Does not apply once the wait for unreachable replicas has timed out.
     */
    private void checkRestoredPromotion(GroupHistory history, SimServer server, long epoch) {
        if (!server.restored || server.group.isLossless()) {
            return;
        }
        for (String name : history.replicas) {
            for (long transaction : history.erased) {
                if (!server.contains(transaction)
                        && server.isClientWrite(transaction)
                        && server.group.server(name).contains(transaction)
                        && !world.excuses(Exemption.ACCEPTED_LOSS, history.acceptsLossAt(epoch))
                        && !world.excuses(Exemption.LATE_REPLICA, history.choiceNanos >= REPLICA_WAIT_NANOS)
                        && !world.excuses(Exemption.UNDETECTED_RESTORE, history.unreported.contains(transaction))) {
                    throw violation(
                            RESTORED_PROMOTED,
                            server.name + " was restored and became writable at epoch " + epoch + " without "
                                    + SimServer.format(transaction) + ", which its replica " + name + " has");
                }
            }
        }
    }

    /**
     * Checks that a switch that claims no loss keeps the writes of the previous primary, in every engine and under
     * every policy.
     */
    private void checkClaim(GroupHistory history, SimServer server, long epoch) {
        for (Write write : history.ledger.matching(each -> each.inCurrentTerm)) {
            write.inCurrentTerm = false;
            if (write.isOn(server) || !history.claimsNoLoss(epoch)) {
                continue;
            }
            if (history.erased.contains(write.transaction) && write.isOnNoServer()) {
                // No member is left whose position could reveal the restore.
                write.exemptions.add(Exemption.UNDETECTED_RESTORE);
            }
            countUnadmittedLoss(write.exemptions.stream()
                    .filter(Exemption::mayBeUndetected)
                    .findFirst()
                    .orElseThrow(() -> violation(
                            FALSE_CLAIM,
                            server.name + " became writable at epoch " + epoch + " without acknowledged write " + write
                                    + ", but the proof claims no loss")));
        }
    }

    private void countUnadmittedLoss(Exemption exemption) {
        world.countExemption(exemption);
        world.counts.put(exemption.unadmittedLossCount(), 1L);
    }

    /** Checks that a master accepts a clone's agent only after the original agent's heartbeat has timed out. */
    void checkCloneTakeover(SimMaster master, SimServer original, long reportAgeNanos) {
        if (reportAgeNanos < HEARTBEAT_TIMEOUT_NANOS - SLACK_NANOS) {
            throw violation(
                    CLONE_ACCEPTED,
                    master.name + " accepted a clone of " + original.name + ", whose agent reported "
                            + reportAgeNanos / 1_000_000 + " ms ago");
        }
    }

    /** Records that a server has become writable, and checks the epoch and durability invariants. */
    void onWritable(SimServer server, long epoch) {
        SimGroup group = server.group;
        world.eventQueue.log("server " + server.name + " becomes writable at epoch " + epoch);
        world.count("writes-enabled");
        GroupHistory history = history(group.name);
        // A lossless failover does not wait for the old primary's lease to expire. Until then the old primary may
        // become writable again, which is harmless because no replica sends it acks.
        boolean harmless = history.losslessChoice
                && epoch < history.promotedEpoch
                && history.writerEpochs.getOrDefault(server.name, 0L) == epoch;
        if (epoch <= history.promotedEpoch && server != history.lastPromoted && !harmless) {
            throw violation(
                    "2 epochs are monotonic",
                    server.name + " became writable at epoch " + epoch + " after epoch " + history.promotedEpoch);
        }
        if (harmless) {
            return;
        }
        if (epoch > history.promotedEpoch) {
            checkRestartKeptHistory(history, server, epoch);
            checkRestoredPromotion(history, server, epoch);
            history.protectedOnlyByProof.clear();
        }
        boolean newEpoch = epoch > history.promotedEpoch;
        history.promotedEpoch = epoch;
        history.lastPromoted = server;
        if (!group.isLossless()) {
            checkBoundedLoss(history, group, server, epoch);
        }
        checkNoLoss(history, group, server, epoch);
        if (newEpoch) {
            checkClaim(history, server, epoch);
        }
    }

    /** Only MariaDB's recovery and a restore remove what a server had. */
    private static void exemptWritesOnNoServer(GroupHistory history, SimGroup group) {
        history.ledger.exempt(
                write -> (group.kind == ReplicationProtocol.MARIADB || history.erased.contains(write.transaction))
                        && write.isOnNoServer(),
                Exemption.ON_NO_SERVER);
    }

    private void checkNoLoss(GroupHistory history, SimGroup group, SimServer server, long epoch) {
        WriteLedger ledger = history.ledger;
        if (history.acceptsLossAt(epoch)) {
            ledger.exempt(write -> !write.isOn(server), Exemption.ACCEPTED_LOSS);
            history.lossAccepted = false;
            // The minimum position may have been lowered for an earlier candidate, even if this one has the write.
            history.replicatedWrite = null;
        }
        if (history.comparedAll) {
            exemptWritesOnNoServer(history, group);
        }
        history.comparedAll = false;
        ledger.exempt(
                write -> !write.isOn(server) && history.unreported.contains(write.transaction),
                Exemption.UNDETECTED_RESTORE);
        for (Write write : ledger.missingFrom(server)) {
            if (history.reusedGtids && server.hasGtid(write.transaction)) {
                write.exemptions.add(Exemption.REUSED_GTID);
            }
            if (write.isGuaranteed()) {
                throw violation(
                        "3 no acknowledged write is lost",
                        server.name + " became writable at epoch " + epoch + " without acknowledged write " + write);
            }
            write.lost = true;
            write.exemptions.forEach(world::countExemption);
        }
    }

    /**
     * Checks a heartbeat of an agent that has promoted its server. A report with values from before the promotion would
     * make the leader treat a writable primary as fenced, or as a primary whose commits need no acks and that therefore
     * cannot be replaced.
     */
    void checkReportAfterPromotion(SimServer server, MemberReport report) {
        if (server.writable
                && report.instance().equals(server.instance())
                && (!report.writable() || report.requiredAcks() < server.minRequiredAcks)) {
            throw violation(
                    "16 reports reflect a promotion",
                    server.name + " is writable with at least " + server.minRequiredAcks
                            + " required acks, but its agent reports writable=" + report.writable() + " with "
                            + report.requiredAcks());
        }
    }

    /** Records a write that was acknowledged to a client, and checks the single-writer and durability invariants. */
    void onAcknowledged(SimServer server, long transaction) {
        Group committed = latestState().group(server.group.name);
        boolean noAcksRequired =
                committed != null && committed.primary().equals(server.name) && committed.requiredAcks() == 0;
        // A commit made while drift has disabled semi-sync has no durability guarantee until the Raft log records the
        // drift.
        boolean drifted = server.semiSyncTampered && !noAcksRequired;
        if (drifted) {
            world.count("acked-during-config-drift");
        }
        recordWrite(server, transaction, drifted ? Exemption.SETTINGS_CHANGED : null);
    }

    /** Every write that a client sees succeed enters the ledger here. See {@link Write#bypass}. */
    private void recordWrite(SimServer server, long transaction, @Nullable Exemption bypass) {
        world.ackedWrites++;
        GroupHistory history = history(server.group.name);
        Group committed = latestState().group(server.group.name);
        long epoch = history.writerEpochs.getOrDefault(server.name, 0L);
        Write write = history.ledger.add(transaction, server, world.eventQueue.now(), bypass);
        write.inCurrentTerm = server == history.lastPromoted;
        if (committed == null && server.requiredAcks == 0 && bypass == null) {
            write.exemptions.add(Exemption.NOT_ADOPTED);
        } else if (write.durability != Durability.LOSSLESS) {
            write.exemptions.add(Exemption.NOT_LOSSLESS);
        } else if (epoch < history.lossEpoch) {
            write.exemptions.add(Exemption.ACCEPTED_LOSS);
        }
        if (bypass != null) {
            exemptUntilDetected(write, bypass);
        } else if (server.semiSyncTampered) {
            write.undecided.add(Exemption.SETTINGS_CHANGED);
        }
        checkWriteOfReplacedPrimary(history, write, epoch);
        if (epoch >= history.lastWriteEpoch) {
            history.lastWriteEpoch = epoch;
            history.lastWriter = server;
            // A group whose commits complete only without its members' acks has not recovered.
            if (bypass == null) {
                history.lastAckNanos = write.nanos;
                history.lastAckServer = server;
            }
        }
        if (write.isGuaranteed()) {
            history.replicatedWrite = write;
            history.replicatedEpoch = epoch;
            if (committed != null) {
                excuseOutsideAck(history, committed, server, committed.replicas());
                checkReplicated(history, null, committed, () -> "its acknowledgement by " + server.name);
            }
        }
    }

    /** Checks a write of a server whose successor is already writable, or has even acknowledged a write. */
    private void checkWriteOfReplacedPrimary(GroupHistory history, Write write, long epoch) {
        SimServer server = write.server;
        SimServer promoted = history.lastPromoted;
        // A lossless switch stops the old primary by withholding acks, and does not wait for its fence.
        boolean stoppedByAcks = history.losslessChoice && history.promotedEpoch > epoch;
        // An ack that was in flight when the replica was sealed may still arrive. That is safe if the new primary has
        // the write.
        if (history.losslessChoice && promoted != null && write.isOn(promoted)) {
            return;
        }
        if (write.bypass != null && world.excuses(write.bypass, stoppedByAcks)) {
            if (history.claimsNoLoss(history.promotedEpoch)) {
                countUnadmittedLoss(write.bypass);
            }
            return;
        }
        // Accepting data loss waives the proof that the old primary gets no acks. If its agent cannot fence it either,
        // nothing prevents a second writer.
        if (epoch < history.lastWriteEpoch
                && !world.excuses(Exemption.ACCEPTED_LOSS, server.unsupervised && epoch < history.lossEpoch)) {
            SimServer writer = history.lastWriter;
            throw violation(
                    "1 single writer",
                    server.name + " (epoch " + epoch + ") acknowledged " + write + " after "
                            + (writer == null ? "?" : writer.name) + " had acknowledged a write at epoch "
                            + history.lastWriteEpoch);
        }
        if (stoppedByAcks
                && promoted != null
                && write.durability == Durability.LOSSLESS
                && !world.excuses(Exemption.ACCEPTED_LOSS, epoch < history.lossEpoch)) {
            throw violation(
                    "3 no acknowledged write is lost",
                    server.name + " acknowledged " + write + " which " + promoted.name + ", writable at epoch "
                            + history.promotedEpoch + ", is missing");
        }
    }

    /**
     * Checks a server that passes the load balancers' primary health check. No other server of the group may pass it at
     * the same time, except an old primary that gets no acks after a lossless switch.
     */
    void checkAdvertisedWriter(SimServer server) {
        GroupHistory history = history(server.group.name);
        long epoch = server.group.agent(server.name).advertisedEpoch();
        for (SimServer other : server.group.servers) {
            long otherEpoch =
                    other == server ? 0 : server.group.agent(other.name).advertisedEpoch();
            if (otherEpoch == 0) {
                continue;
            }
            world.count("two-reported-writable");
            // A switch of a lossless group needn't wait until the former primary's lease expires.
            if (epoch == otherEpoch || !history.losslessChoice) {
                throw violation(
                        "14 health checks show one primary",
                        server.name + " (epoch " + epoch + ") and " + other.name + " (epoch " + otherEpoch
                                + ") both pass the primary health check");
            }
        }
    }

    /** Returns a running server of a lossless group that provably has every acknowledged write; null for none. */
    @Nullable
    String serverWithAllWrites(SimGroup group) {
        GroupHistory history = history(group.name);
        // A restore may erase the only copy of a write that was acknowledged before the group became lossless.
        List<Write> erased = history.ledger.matching(write -> history.erased.contains(write.transaction));
        if (world.excuses(Exemption.ON_NO_SERVER, erased.stream().anyMatch(Write::isOnNoServer))) {
            return null;
        }
        for (SimServer server : group.servers) {
            if (group.isLossless()
                    && server.isResponsive()
                    && !server.rebuilding
                    && !server.brokenApplier
                    && history.ledger.missingFrom(server).stream().noneMatch(Write::isGuaranteed)
                    && !world.excuses(Exemption.NO_PROOF, !canProveAllWrites(group, server))) {
                return server.name;
            }
        }
        return null;
    }

    /** False if the masters cannot know that this server has every acknowledged write. */
    private boolean canProveAllWrites(SimGroup group, SimServer server) {
        // A restarted MariaDB server may have dropped acknowledged writes.
        return (group.kind == ReplicationProtocol.MYSQL || replicasHaveFullHistory(group))
                && coversMinPosition(group, server)
                && !primaryHasErrantWrites(group, server)
                // The additional writes of a replica with a broken applier may have been acknowledged.
                && group.servers.stream()
                        .noneMatch(other -> other.brokenApplier && other.firstClientWriteMissingFrom(server) != 0)
                // No replica is sealed until an operator has abandoned the candidate that cannot become writable.
                && !world.isBlockedBy(group, Rule.CANDIDATE_LOST);
    }

    /**
     * True if the recorded primary is ahead of the server only by errant transactions from its time as a replica. The
     * masters cannot distinguish these from client writes.
     */
    private boolean primaryHasErrantWrites(SimGroup group, SimServer server) {
        Group committed = latestState().group(group.name);
        SimServer primary = committed == null ? server : group.server(committed.primary());
        return primary.firstMissingFrom(server) != 0 && primary.firstClientWriteMissingFrom(server) == 0;
    }

    /**
     * False if the server is missing transactions that an earlier candidate had. The masters must assume that these
     * were acknowledged.
     */
    private boolean coversMinPosition(SimGroup group, SimServer server) {
        Group committed = latestState().group(group.name);
        if (committed == null) {
            return true;
        }
        // Only the primary can show that its waiting commits are gone.
        String waiting = group.server(committed.primary()).isResponsive() ? "" : committed.waitingPosition();
        return group.kind
                .parse(server.probe().received())
                .covers(committed.parsedMinPosition().union(group.kind.parse(waiting)));
    }

    private boolean replicasHaveFullHistory(SimGroup group) {
        Group committed = latestState().group(group.name);
        return group.kind == ReplicationProtocol.MARIADB
                && committed != null
                && committed.requiredAcks() > 0
                && committed.replicas().size() == group.servers.size() - 1
                && !(committed.phase() instanceof Phase.Sealing sealing && sealing.target() != null)
                && committed.replicas().stream()
                        .map(replica -> group.agent(replica.name()).report())
                        .allMatch(report -> report != null && report.data().historyComplete());
    }

    /** Checks that no accepted transaction is a write that the group still guarantees. */
    private void onAccepted(GroupHistory history, Group group, MemberEntries.ErrantAccepted accepted) {
        SimGroup servers = simGroup(group);
        List<Long> transactions = servers.server(accepted.member())
                .transactionsIn(group.protocol().parse(accepted.gtids()));
        List<Write> writes =
                history.ledger.matching(write -> write.isGuaranteed() && transactions.contains(write.transaction));
        if (!writes.isEmpty()) {
            throw violation("3 no acknowledged write is lost", writes.get(0) + " is accepted as an errant transaction");
        }
        servers.errant.addAll(transactions);
    }

    /** Checks a replica that does not get a client's write, because it has an errant transaction with that GTID. */
    void onSkippedForErrant(SimServer replica, SimServer source, long write) {
        GroupHistory history = history(replica.group.name);
        Group group = latestState().group(replica.group.name);
        if (group == null
                || history.lastPromoted != source
                || !group.primary().equals(source.name)
                || !isInSyncReplica(group, replica)) {
            return;
        }
        if (!world.excuses(Exemption.REUSED_GTID, history.lossEpoch > 0)) {
            throw violation(
                    DIVERGED,
                    replica.name + " skips " + SimServer.format(write)
                            + ", because it has an errant transaction with that GTID");
        }
        history.reusedGtids = true;
    }

    /** Checks that a replica that starts replicating has not diverged from its source. */
    void onReplicating(SimServer replica, SimServer source) {
        GroupHistory history = history(replica.group.name);
        history.unreported.addAll(history.unreportedAfterCatchUp.getOrDefault(replica.name, List.of()));
        if (history.promotedEpoch == 0 || history.lastPromoted != source) {
            return;
        }
        Group group = latestState().group(replica.group.name);
        if (group == null
                || !group.primary().equals(source.name)
                || !group.members().containsKey(replica.name)
                || group.member(replica.name).status() != MembershipStatus.IN_SYNC) {
            return;
        }
        long extra = replica.firstClientWriteMissingFrom(source);
        if (extra != 0 && world.excuses(Exemption.REUSED_GTID, source.hasGtid(extra) && history.lossEpoch > 0)) {
            history.reusedGtids = true;
        } else if (extra != 0 && source.isUp() && !(group.phase() instanceof Phase.Sealing)) {
            throw violation(
                    DIVERGED,
                    replica.name + " replicates from " + source.name + " and has " + SimServer.format(extra)
                            + ", which its source is missing");
        }
    }

    /**
     * Returns why a group is unhealthy; null if it is healthy. A healthy group is steady, its primary acknowledges
     * writes, DNS resolves to that primary, and the read records include the working replicas.
     */
    @Nullable
    String unhealthyReason(SimGroup simGroup, long since) {
        Group group = latestState().group(simGroup.name);
        if (group == null) {
            return "not adopted";
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return "phase " + group.phase();
        }
        if (!group.primaryTerm().unmanagedAcks().isEmpty()) {
            return "no failover is possible since " + group.primaryTerm().unmanagedAcks() + " acknowledged";
        }
        GroupHistory history = history(simGroup.name);
        SimServer writer = history.lastAckServer;
        if (history.lastAckNanos < since || writer == null || !writer.name.equals(group.primary())) {
            return "primary " + group.primary() + " acknowledges no writes";
        }
        if (group.dns().publishedEpoch() != group.epoch()
                || !world.dns.serves(simGroup.name, group.epoch(), group.primary())) {
            return "DNS does not serve epoch " + group.epoch();
        }
        for (SimServer server : simGroup.servers) {
            boolean replicating = group.members().containsKey(server.name)
                    && group.member(server.name).status() == MembershipStatus.IN_SYNC;
            // design-notes.md: after a reuse of its GTIDs, a member needs a rebuild, whatever its data is.
            boolean reusedGtids = world.config.unattended() && RebuildFaults.mayHaveReusedGtids(world, group, server);
            if (!replicating
                    && !world.excuses(
                            Exemption.MANUAL_REBUILD,
                            reusedGtids || server.firstMissingFrom(simGroup.server(group.primary())) != 0)) {
                return server.name + " does not replicate, although it has no errant transactions";
            }
            if (replicating
                    && !server.brokenApplier
                    && !group.dns().serving().healthy().contains(server.name)) {
                return "the read records omit " + server.name + ", although it replicates";
            }
            MemberReport report = simGroup.agent(server.name).report();
            if (replicating
                    && report != null
                    && report.problems().stream()
                            .anyMatch(problem -> problem.code() == ProblemCode.AGENT_COMMAND_FAILED)) {
                return "the agent of " + server.name + " still reports a failed command";
            }
        }
        String misplaced = misplacedAcks(group, simGroup);
        return misplaced != null ? misplaced : RebuildFaults.pendingRebuild(world, simGroup);
    }

    /**
     * Why the sync set is not what the policy asks for; null if it is. With invariant 4, that puts every acknowledged
     * write of a group that must survive a site into two sites.
     */
    private static @Nullable String misplacedAcks(Group group, SimGroup servers) {
        List<Member> working = group.replicas().stream()
                .filter(replica -> replica.electable() && !servers.server(replica.name()).brokenApplier)
                .toList();
        List<Member> remote = working.stream().filter(group::isRemote).toList();
        List<Member> expected = group.mustSurviveSite() && !remote.isEmpty() ? remote : working;
        // Local replicas join only when they are needed, and broken ones leave only when they can.
        boolean decided =
                group.isLosslessByAcks() && !expected.isEmpty() && (!group.mustSurviveSite() || !remote.isEmpty());
        return decided && !group.syncSet().equals(expected)
                ? "the sync set is "
                        + group.syncSet().stream().map(Member::name).toList()
                : null;
    }
}
