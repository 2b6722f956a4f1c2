package org.haarbiter.sim;

import static org.haarbiter.sim.MutantRunner.agent;
import static org.haarbiter.sim.MutantRunner.engine;
import static org.haarbiter.sim.MutantRunner.master;
import static org.haarbiter.sim.MutantRunner.model;
import static org.haarbiter.sim.MutantRunner.sim;

import java.util.List;
import org.haarbiter.sim.MutantRunner.Mutant;
import org.haarbiter.sim.ScriptedFaults.Script;
import org.haarbiter.sim.Simulation.ExtraFaults;
import org.jspecify.annotations.Nullable;

/** The mutants. If the simulator misses one, add richer faults instead of removing the mutant. */
@SuppressWarnings("StringConcatToTextBlock") // each line matches a line of the mutated source
final class MutantCatalog {
    private static final String SPLIT_BRAIN = "1 single writer";
    private static final String LOST_WRITE = "3 no acknowledged write is lost";
    private static final String STALE_REPORT = "16 reports reflect a promotion";

    private MutantCatalog() {}

    private static Mutant mutant(String description, String file, String original, String replacement, int seeds) {
        return new Mutant(description, file, List.of(original, replacement), 1, seeds);
    }

    /** A mutant that must break the given invariant in one of the seeds that inject the given faults. */
    private static Mutant mutant(
            ExtraFaults faults,
            String description,
            String invariant,
            String file,
            String original,
            String replacement) {
        return new Mutant(
                description, file, List.of(original, replacement), faults.firstSeed, faults.step, 2_000, invariant);
    }

    /** A mutant that must break the given invariant in one of the first seeds of a range. */
    private static Mutant mutant(
            SeedRange range, String description, String invariant, String file, String original, String replacement) {
        return new Mutant(description, file, List.of(original, replacement), range.firstSeed, 1, 500, invariant);
    }

    /** A mutant that must break any invariant in one of the first seeds of a script. */
    private static Mutant mutant(Script script, String description, String file, String original, String replacement) {
        return mutant(script, description, null, file, original, replacement);
    }

    private static Mutant mutant(
            Script script,
            String description,
            @Nullable String invariant,
            String file,
            String original,
            String replacement) {
        return new Mutant(
                description, file, List.of(original, replacement), script.firstSeed(), script.step(), 200, invariant);
    }

    /** A mutant that understates what a switch loses. */
    private static Mutant claimMutant(String description, String original, String replacement) {
        return new Mutant(
                description,
                master("rules/selection/ProofBuilder"),
                List.of(original, replacement),
                1,
                1,
                12_000,
                InvariantChecker.FALSE_CLAIM);
    }

    /** A mutant that must change the output of a scenario file. See {@link Mutant#edits}. */
    private static Mutant scenarioMutant(String description, String file, String... edits) {
        return new Mutant(description, file, List.of(edits), 0, 0);
    }

    static final List<Mutant> DEFAULTS = List.of(
            mutant(
                    ExtraFaults.REPLICA_EXITS,
                    "an asynchronous replica counts towards the sealed quorum",
                    InvariantChecker.UNDER_REPLICATED,
                    master("rules/selection/LosslessProof"),
                    "return snapshot.inSyncSet(sealed).stream()",
                    "return sealed.stream()"),
            mutant(
                    "a replica sends acks although it is not in the sync set",
                    master("rules/goals/GoalPlanner"),
                    "return member.ackRole() == AckRole.SYNC",
                    "return member.ackRole() != AckRole.LEAVING",
                    12_000),
            mutant(
                    "a replica leaves the sync set before the others have its writes",
                    master("rules/membership/SyncSetRule"),
                    "return change(local, AckRole.LEAVING,",
                    "return change(local, AckRole.ASYNC,",
                    12_000),
            mutant(
                    SeedRange.UNATTENDED,
                    "local replicas never stand in for a lost site",
                    "liveness",
                    master("rules/membership/SyncSetRule"),
                    "if (!ready.isEmpty() && unserved &&",
                    "if (false &&"),
            mutant(
                    SeedRange.UNATTENDED,
                    "a lost replica stays in the sync set",
                    "liveness",
                    master("rules/membership/MembershipRules"),
                    "Fire lost = checkLost(snapshot);",
                    "Fire lost = null;"),
            mutant(
                    SeedRange.LYING_AGENT,
                    "the masters believe a stamp without checking its signature",
                    LyingAgentSimulation.INVARIANT,
                    master("observed/EpochReports"),
                    "boolean authentic = authenticator.isAuthentic(memberReport);",
                    "boolean authentic = true;"),
            mutant(
                    SeedRange.LYING_AGENT,
                    "a replica's unverified stamp counts although the primary contradicts it",
                    LyingAgentSimulation.INVARIANT,
                    master("observed/EpochReports"),
                    "if (confirmed && secretKnown &&",
                    "if (false &&"),
            mutant(
                    SeedRange.LYING_AGENT,
                    "a replica's request starts a switchover",
                    LyingAgentSimulation.INVARIANT,
                    master("rules/switchover/RequestedSwitchoverRule"),
                    "SwitchoverRequest.NONE : requestOf(primary);",
                    "SwitchoverRequest.NONE : snapshot.reports().values().stream().map(r -> requestOf(r)).max(Enum::compareTo).orElseThrow();"),
            mutant(
                    SeedRange.LYING_AGENT,
                    "a new name takes part before an admin has accepted it",
                    LyingAgentSimulation.INVARIANT,
                    master("GroupTracker"),
                    "if (adopted != null && !isAdmitted(adopted, report)) {",
                    "if (false) {"),
            mutant(
                    SeedRange.ELASTICSEARCH,
                    "an Elasticsearch cluster is selected with an old end of the stream",
                    LOST_WRITE,
                    master("observed/LossBound"),
                    "sawSourceAfter(fencedSinceNanos());",
                    "sawSourceAfter(Long.MIN_VALUE);"),
            mutant(
                    SeedRange.ELASTICSEARCH,
                    "the end of a stream is dated from the arrival of its report",
                    LOST_WRITE,
                    master("observed/ReceivedReport"),
                    "probedNanos - Nanos",
                    "arrivedNanos - Nanos"),
            mutant(
                    SeedRange.UNATTENDED,
                    "commits whose acks were lost are never released",
                    "liveness",
                    master("rules/acks/LostAckCheck"),
                    "holders >= report.requiredAcks()",
                    "holders < 0"),
            mutant(
                    Script.REPLICAS_HANG,
                    "stalled commits are released although no replica has them",
                    master("rules/acks/LostAckCheck"),
                    "holders >= report.requiredAcks()",
                    "holders >= 0"),
            mutant(
                    SeedRange.STOPPED_REPLICAS,
                    "a restarted agent undoes an operator's stop",
                    StoppedReplicaFaults.STOP_UNDONE,
                    agent("ExternalStopTracker"),
                    "inherited = previous;",
                    "inherited = \"\";"),
            mutant(
                    SeedRange.STOPPED_REPLICAS,
                    "a seal counts as an operator's stop",
                    "liveness",
                    agent("Reconciler"),
                    "        } else {\n            externalStops.reset();",
                    "        } else {"),
            mutant(
                    SeedRange.STOPPED_REPLICAS,
                    "commits wait for a stopped replica for ever",
                    "liveness",
                    master("rules/goals/GoalPlanner"),
                    "neededThreads(group, member, primary, settings)));",
                    "NeededThreads.NONE));"),
            mutant(
                    SeedRange.REDIS_CLUSTER,
                    "a Redis Cluster node is fenced",
                    ShardSimulation.INTERFERENCE,
                    agent("Reconciler"),
                    "if (!capabilities.protocol().usesLeases()) {",
                    "if (nowNanos < 0) {"),
            mutant(
                    SeedRange.UNATTENDED,
                    "a primary is killed for its waiting commits before another member is selected",
                    InvariantChecker.NEEDLESS_RESTART,
                    agent("Reconciler"),
                    "if (step instanceof Step.Seal && awaitsSelection(server, goal, nowNanos)) {",
                    "step = step instanceof Step.Seal && goal.stamp().primary().isEmpty() && server.waitingMillis() > 0\n"
                            + "                ? new Step.Seal(goal.epoch()) : step;\n"
                            + "        if (step instanceof Step.Seal seal && seal.keepsCommits() && awaitsSelection(server, goal, nowNanos)) {"),
            mutant(
                    SeedRange.UNATTENDED,
                    "a MariaDB primary is killed for its waiting commits before its successor is writable",
                    InvariantChecker.NEEDLESS_RESTART,
                    agent("Reconciler"),
                    "? fenced.truncateTo() == null",
                    "? goal.stamp().primary().isEmpty()"),
            mutant(
                    SeedRange.UNATTENDED,
                    "an unreachable primary is never replaced",
                    "liveness",
                    master("rules/failover/PrimaryUnreachableRule"),
                    "if (grantingPeer != null) {",
                    "if (cause != null) {"),
            claimMutant(
                    "the promotion of a lagging replica claims no loss",
                    "DataLoss.bounded(snapshot.lossBound().maxLagMillis()) : DataLoss.UNKNOWN",
                    "DataLoss.NONE : DataLoss.NONE"),
            mutant(
                    Script.LAGGING_CANDIDATE_RETURNS,
                    "a switch omits the loss of the one that it has superseded",
                    InvariantChecker.FALSE_CLAIM,
                    master("rules/selection/ProofBuilder"),
                    "earlier.plus(loss)",
                    "loss"),
            scenarioMutant(
                    "an automatic rebuild erases errant transactions that it cannot save",
                    master("rules/goals/GoalPlanner"),
                    "group.member(lastReport.report().member()).givenUp()",
                    "lastReport.purged().toString()"),
            scenarioMutant(
                    "a member joins with its old data after its rebuild has failed",
                    master("rules/membership/MemberJoinRule"),
                    "loggedMember.rebuildFailure() != null",
                    "group.epoch() < 0"),
            scenarioMutant(
                    "a write of the primary is accepted as an errant transaction",
                    master("observed/ErrantGtids"),
                    "Position errant = extra.minus(group.committedPart(extra));",
                    "Position errant = extra;"),
            scenarioMutant(
                    "a member may skip all that the primary has purged",
                    master("observed/ErrantGtids"),
                    "MysqlGtidSet.parse(group.history().errant().promoted()).intersect(primary.purged())",
                    "primary.purged()"),
            scenarioMutant(
                    "an accepted GTID stays accepted although the primary may reuse it",
                    master("state/history/ErrantHistory"),
                    "before.minus(reusable).toString()",
                    "before.toString()"),
            scenarioMutant(
                    "an agent vouches for another server's errant transaction",
                    master("state/history/ErrantHistory"),
                    "return position.guaranteedPart(List.of(server), MysqlGtidSet.parse(\"\"));",
                    "return position;"),
            scenarioMutant(
                    "a rebuild erases what was purged after its confirmation",
                    master("rules/goals/GoalPlanner"),
                    "group.protocol().parse(givenUp)",
                    "lastReport.purged()"),
            scenarioMutant(
                    "an agent vouches for a GTID that an external channel may deliver",
                    master("rules/membership/HarmlessErrantRule"),
                    "anyMatch(ErrantGtids::hasExternalChannel)",
                    "anyMatch(other -> false)"),
            scenarioMutant(
                    "an agent vouches for a UUID that the log does not have",
                    master("rules/membership/HarmlessErrantRule"),
                    "&& id.equalsIgnoreCase(loggedId)",
                    ""),
            scenarioMutant(
                    "an agent vouches for a GTID after a gap",
                    master("rules/membership/HarmlessErrantRule"),
                    "&& leavesNoGap(snapshot, member.report().serverId(), harmless)",
                    ""),
            scenarioMutant(
                    "an agent vouches for many GTIDs at once",
                    master("rules/membership/HarmlessErrantRule"),
                    "harmless.transactions() <= MAX_AT_ONCE",
                    "true"),
            scenarioMutant(
                    "an agent vouches for GTIDs without end",
                    master("rules/membership/HarmlessErrantRule"),
                    "<= MAX_PER_SERVER",
                    "> 0"),
            scenarioMutant(
                    "an agent vouches for a GTID that another member has",
                    master("rules/membership/HarmlessErrantRule"),
                    ".equals(List.of(name))",
                    ".contains(name)"),
            scenarioMutant(
                    "writes that a failover has lost are accepted as errant",
                    master("observed/ErrantGtids"),
                    "divergence.mayHaveErrant() && !divergence.proved()",
                    "false"),
            scenarioMutant(
                    "a replica stays in sync with a GTID that the new primary will reuse",
                    master("rules/selection/SelectionEntry"),
                    "ErrantGtids.mayHold(snapshot, member, reused)",
                    "false"),
            scenarioMutant(
                    "a switchover keeps a replica with a GTID that the new primary will reuse",
                    master("rules/selection/SelectionEntry"),
                    "if (!reused.isEmpty())",
                    "if (!reused.isEmpty() && !sealed.isEmpty())"),
            scenarioMutant(
                    "a replica with an unknown position stays in sync although GTIDs are reused",
                    master("observed/ErrantGtids"),
                    "return unknown ||",
                    "return"),
            scenarioMutant(
                    "a member rejoins with an unaccepted GTID that the primary has reused",
                    master("state/SwitchEntries"),
                    "reusesGtids ?",
                    "reusesGtids && !current.history().errant().accepted().isEmpty() ?"),
            scenarioMutant(
                    "members with GTIDs that a candidate would reuse do not count as stranded",
                    master("observed/ErrantGtids"),
                    "leftBehind.contains(name) || ",
                    ""),
            scenarioMutant(
                    "the errant transactions of a switchover's candidate count as lost",
                    master("rules/switchover/DrainRules"),
                    "target = target.union(",
                    "target.union("),
            scenarioMutant(
                    "a rebuild erases reused GTIDs unsaved once the member has purged one",
                    master("rules/goals/GoalPlanner"),
                    "lastReport.savedBeyond(primary, group)",
                    "lastReport.purgedErrant(primary, group).isEmpty() ? lastReport.savedBeyond(primary, group) : primary.logged()"),
            scenarioMutant(
                    "an automatic rebuild starts although reused GTIDs cannot be saved",
                    master("rules/membership/RebuildRules"),
                    "lastReport.hasReusedGtids(group) &&",
                    "false &&"),
            scenarioMutant(
                    "an agent saves only what is beyond the primary's position",
                    agent("Reconciler"),
                    "isRebuilt(goal) ? rebuild.primaryPosition() : rebuild.savedBeyond()",
                    "rebuild.primaryPosition()"),
            mutant(
                    SeedRange.ERRANT_TRANSACTIONS,
                    "a candidate's lost GTIDs are not looked for on other members",
                    InvariantChecker.DIVERGED,
                    master("observed/ErrantGtids"),
                    "known = known.union(gtidsOf(snapshot, name));",
                    ""),
            mutant(
                    SeedRange.ERRANT_TRANSACTIONS,
                    "no member records the accepted GTIDs that the primary has purged",
                    "liveness",
                    master("rules/goals/GoalPlanner"),
                    "primary.purged().union(ErrantGtids.skippedBy(group, member))",
                    "ErrantGtids.skippedBy(group, member)"),
            scenarioMutant(
                    "a switchover promotes a candidate that strands every member",
                    master("rules/switchover/SwitchoverInitiator"),
                    "stranded.contains(snapshot.adopted().primary())",
                    "false"),
            scenarioMutant(
                    "an evacuation promotes a candidate that strands every member",
                    master("rules/switchover/EvacuationRules"),
                    "stranding == null ?",
                    "true ?"),
            scenarioMutant(
                    "a switchover is rejected for writes that the primary has yet to report",
                    master("rules/switchover/SwitchoverInitiator"),
                    "group.acknowledgedPart(lacking).covers(lacking)",
                    "false"),
            scenarioMutant(
                    "a kill drill leads to a primary that strands every member",
                    master("commands/SwitchCommands"),
                    "if (stranding != null)",
                    "if (false)"),
            scenarioMutant(
                    "a purge during a switchover's preparation goes unnoticed",
                    master("rules/switchover/CatchUpRules"),
                    "if (stranding != null)",
                    "if (false)"),
            scenarioMutant(
                    "a replica is repointed to a candidate that strands it",
                    master("rules/switchover/SwitchoverInitiator"),
                    "!stranded.contains(member)",
                    "true"),
            scenarioMutant(
                    "a switchover goes on although its repointed replica is left behind",
                    master("rules/switchover/DrainRules"),
                    "ErrantGtids.mayHold(snapshot, repointed, reused)",
                    "false"),
            scenarioMutant(
                    "a primary's inherited errant transactions cannot be accepted",
                    master("state/SwitchEntries"),
                    "target.guaranteedPart(servers, none)",
                    "target.guaranteedPart(List.of(writerId), none)"),
            scenarioMutant(
                    "lost writes count as errant after a forced promotion",
                    master("state/SwitchEntries"),
                    "current.history().writerHistory().divergenceOf(candidate).proved()",
                    "true"),
            scenarioMutant(
                    "a replica never records its own errant transactions that it has lost",
                    master("rules/goals/GoalPlanner"),
                    ".union(ErrantGtids.skippedBy(group, member))",
                    ""),
            scenarioMutant(
                    "the GTIDs of a server that is down are not known to be reused",
                    master("observed/ErrantGtids"),
                    "lastReport.received().union(mark.received())",
                    "lastReport.received()"),
            scenarioMutant(
                    "a switchover keeps a replica whose position is unknown",
                    master("rules/selection/SelectionEntry"),
                    "compatible.removeAll(unchecked);",
                    ""),
            scenarioMutant(
                    "a member that was not checked rejoins with a reused GTID",
                    master("state/history/Fork"),
                    "return unchecked != null",
                    "return false"),
            scenarioMutant(
                    "a member that was not checked cannot rejoin from a later backup",
                    master("state/history/Fork"),
                    "&& unchecked.serverId().equals(serverId)",
                    ""),
            scenarioMutant(
                    "an earlier primary's errant GTIDs are not known to be reused",
                    master("observed/ErrantGtids"),
                    "known = known.union(MysqlGtidSet.parse(group.history().errant().promoted()));",
                    ""),
            scenarioMutant(
                    "a finished copy must save the transactions beyond its fork",
                    master("observed/ReceivedReport"),
                    "|| isCopy(group)",
                    ""),
            scenarioMutant(
                    "a member whose logs have expired counts as a copy",
                    master("observed/ReceivedReport"),
                    "&& !report.serverId().equals(member.serverId())",
                    ""),
            scenarioMutant(
                    "a switchover waives acks because a new leader has not heard from a replica",
                    master("rules/switchover/DrainRules"),
                    "selected.unchecked().contains(replica.name())",
                    "false"),
            scenarioMutant(
                    "members with an older version do not count as stranded",
                    master("rules/selection/CandidateRanking"),
                    "older || lacking",
                    "lacking"),
            scenarioMutant(
                    "a member rejoins with an accepted GTID that the primary has reused",
                    master("observed/ErrantGtids"),
                    "Position known = MysqlGtidSet.parse(group.history().errant().accepted());",
                    "Position known = NONE;"),
            scenarioMutant(
                    "the leader grants a longer lease than it waits for",
                    master("observed/LeaseLedger"),
                    "arrivedNanos - shortenedNanos",
                    "arrivedNanos - 3 * shortenedNanos"),
            mutant(
                    SeedRange.REBUILDS,
                    "a member is rebuilt automatically after a failover without a lossless proof",
                    InvariantChecker.WRITE_ERASED,
                    master("state/SwitchEntries"),
                    "leavesNoOnlyCopy(current) ||",
                    "true ||"),
            mutant(
                    Script.REBUILD_IS_PAUSED,
                    "a stopped rebuild releases its slot while its agent transfers data",
                    InvariantChecker.REBUILDS_LIMITED,
                    master("rules/membership/RebuildRules"),
                    "&& !lastReport.data().isTransferring()",
                    ""),
            mutant(
                    SeedRange.REBUILDS,
                    "a member whose rebuild was interrupted is never rebuilt again",
                    "liveness",
                    master("rules/membership/RebuildRules"),
                    "case REBUILD_INTERRUPTED, TRUNCATION_UNVERIFIED -> true;",
                    "case REBUILD_INTERRUPTED, TRUNCATION_UNVERIFIED -> false;"),
            mutant(
                    SeedRange.REDIS_CLUSTER,
                    "a Redis Cluster election ignores a slot that only the other side has reported as open",
                    ShardSimulation.RESHARDING,
                    master("rules/shards/ReshardingCheck"),
                    ".contains(primary.id())",
                    ".contains(name + primary.id())"),
            mutant(
                    ExtraFaults.CATCH_UP,
                    "a preferred replica is promoted without the transactions of a donor that failed",
                    InvariantChecker.UNDER_REPLICATED,
                    master("rules/selection/FailoverCatchUp"),
                    ".filter(replica -> hasPosition(snapshot, replica, catchUp))",
                    ""),
            mutant(
                    ExtraFaults.RESTORED_MASTERS,
                    "restored masters ignore an agent whose epoch stamp is ahead of the log",
                    InvariantChecker.EPOCH_REUSED,
                    master("observed/EpochReports"),
                    "return !group.issued(newestDecision(group));",
                    "return false;"),
            mutant(
                    ExtraFaults.RESTORED_MASTERS,
                    "restored masters act before enough agents have reported",
                    "2 epochs are monotonic",
                    master("observed/EpochReports"),
                    "return confirmed || (enoughReported(group) && !hasUnmanagedRoles(group));",
                    "return true;"),
            mutant(
                    ExtraFaults.RESTORED_MASTERS,
                    "restored masters adopt a group below the epoch that its agents have stored",
                    InvariantChecker.EPOCH_REUSED,
                    master("state/MemberEntries"),
                    "Math.max(reportedEpoch, tombstone",
                    "Math.max(0, tombstone"),
            mutant(
                    ExtraFaults.EXTERNAL_REPLICAS,
                    "an unmanaged sync replica is detected only if the primary has more sync replicas than the group",
                    LOST_WRITE,
                    master("rules/acks/UnmanagedAcksRule"),
                    "if (count <= 0) {",
                    "if (replicas.syncReplicas() <= group.syncSet().size()) {"),
            mutant(
                    ExtraFaults.EXTERNAL_REPLICAS,
                    "the lossless proof ignores an unmanaged sync replica that has disconnected",
                    LOST_WRITE,
                    master("rules/acks/UnmanagedAcksRule"),
                    "connectedClients != null ? connectedClients : group.primaryTerm().unmanagedAcks();",
                    "connectedClients != null ? connectedClients : \"\";"),
            mutant(
                    ExtraFaults.EXTERNAL_REPLICAS,
                    "an unmanaged sync replica's acks are disregarded before the replicas have caught up",
                    LOST_WRITE,
                    master("rules/acks/UnmanagedAcksRule"),
                    "return replicasCaughtUp(snapshot)",
                    "return snapshot.runningReport(group.primary()) != null"),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a restarted primary is trusted without its replicas, though it was restored from a snapshot",
                    InvariantChecker.UNDER_REPLICATED,
                    master("rules/selection/LosslessProof"),
                    "needsReplicasProof(snapshot.adopted(), primary) || RestoreCheck.awaitsComparison(snapshot, primary);",
                    "!snapshot.adopted().isLosslessByAcks() && RestoreCheck.awaitsComparison(snapshot, primary);"),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a restarted master counts a restored replica in the lossless proof",
                    InvariantChecker.UNDER_REPLICATED,
                    master("rules/selection/LosslessProof"),
                    "&& !RestoreCheck.mayBeRestored(snapshot, r, sealed)",
                    ""),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a restored primary of a group that is not lossless does not wait for its replicas",
                    InvariantChecker.RESTORED_PROMOTED,
                    master("rules/selection/LosslessProof"),
                    " || RestoreCheck.awaitsComparison(snapshot, primary);",
                    ";"),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a Redis primary that was restored from an older append-only file is trusted to have kept everything",
                    InvariantChecker.RESTORED_PROMOTED,
                    master("rules/selection/FullRestartRecovery"),
                    "if (PositionComparison.wasRolledBack(snapshot, oldPrimary, sealed)) {",
                    "if (false) {"),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "an agent that lost its state directory leaves a partitioned primary writable",
                    SPLIT_BRAIN,
                    agent("AgentCore"),
                    "fencing.markPreviouslyAdopted();",
                    ""),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a clone's agent displaces the live agent",
                    InvariantChecker.CLONE_ACCEPTED,
                    master("observed/HeartbeatFilter"),
                    "if (report.instance().equals(agent.instance) || (sameAddress && agent.exited)) {",
                    "if (true) {"),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a fenced clone counts as proof that the original primary is fenced",
                    SPLIT_BRAIN,
                    master("rules/selection/OldPrimaryFenceCheck"),
                    "primaryReport == null || !primaryReport.mayBeClone(group);",
                    "true;"),
            mutant(
                    Script.ADVANCED_REPLICA_APPLIES_SLOWLY,
                    "a MariaDB failover keeps the minimum position of the old primary",
                    master("state/SwitchEntries"),
                    "if (keepsMinPosition(current, next)) {",
                    "if (current.protocol().positionHasWaitingCommits()) {"),
            mutant(
                    Script.WAITING_COMMIT_IS_RETRIED,
                    "the commits that a MariaDB promotion completes do not enter the minimum position",
                    InvariantChecker.UNDER_REPLICATED,
                    master("state/SwitchEntries"),
                    "next = next.withMinPositionCovering(current.waitingPosition());",
                    ""),
            mutant(
                    Script.CARRIER_PAUSES,
                    "a failover does not wait for a lost carrier to return",
                    InvariantChecker.PAUSE_LOSES,
                    master("rules/failover/IsolatedPrimaryRule"),
                    "carrierReturnNanos(snapshot, primary));",
                    "snapshot.nowNanos());"),
            mutant(
                    Script.PEER_LEASE_OUTLASTS_LAG_LIMIT,
                    "a replica's lag ends with the leader's last lease, although peers have renewed it",
                    InvariantChecker.BEYOND_BOUND,
                    master("observed/LossBound"),
                    "endNanos = lastLeaseEndNanos();",
                    "endNanos = leases.leaseEndNanos(current.primary());"),
            mutant(
                    Script.ADVANCED_ASYNC_REPLICA_APPLIES_SLOWLY,
                    "every sealed replica of a group without acks counts as the most advanced",
                    InvariantChecker.NOT_MOST_ADVANCED,
                    master("rules/selection/PositionComparison"),
                    "return covering(snapshot, sealed, sealed);",
                    "return sealed;"),
            mutant(
                    Script.HOLDERS_ARE_UPGRADED,
                    "a server of an unsupported version is reported as running, with an empty position",
                    LOST_WRITE,
                    agent("AgentCore"),
                    "Problem unreadable = server.unreadableReason();",
                    "Problem unreadable = null;"),
            mutant(
                    Script.DROPPED_REPLICA_RECONNECTS,
                    "a dropped replica whose agent has failed reconnects with acks",
                    InvariantChecker.UNDER_REPLICATED,
                    agent("AgentCore"),
                    "mayBeSyncReplica() && !hookSuffices",
                    "false"),
            mutant(
                    Script.DROPPED_REPLICA_RECONNECTS,
                    "an agent that resumes turns a dropped replica's acks on again",
                    InvariantChecker.UNDER_REPLICATED,
                    agent("AckLease"),
                    "sentNanos > nowNanos - responseTimeoutNanos",
                    "true"),
            scenarioMutant(
                    "writes that a selection has given up block the next failover",
                    master("rules/selection/LosslessProof"),
                    "(earlier == null || !earlier.covers(position))",
                    "true"),
            mutant(
                    Script.OUT_OF_SYNC_HOLDER_IS_UPGRADED,
                    "the acks of an out-of-sync member are forgotten when it restarts",
                    LOST_WRITE,
                    master("observed/HighWaterMarks"),
                    "data = data.awaiting(tracked.mark);",
                    ""),
            mutant(
                    Script.PROCESS_PAUSES,
                    "a group that can lose writes does not wait for a paused primary",
                    InvariantChecker.PAUSE_LOSES,
                    master("rules/failover/FailoverInitiator"),
                    "snapshot.nowNanos() < returnNanos &&",
                    "snapshot.nowNanos() < 0 &&"),
            mutant(
                    Script.LINK_PAUSES,
                    "a failover does not wait for the agent that a watchdog restarts after a pause",
                    InvariantChecker.PAUSE_LOSES,
                    master("observed/PauseAllowance"),
                    "primary.report().watchdog().killsHungAgent()",
                    "false"),
            mutant(
                    Script.PROCESS_PAUSES,
                    "a paused primary that responds again is replaced by a replica that is behind",
                    InvariantChecker.PAUSE_LOSES,
                    master("rules/selection/CandidateSelector"),
                    "byPosition(SelectionByPosition::resumedPrimary),",
                    ""),
            mutant(
                    Script.PROCESS_PAUSES,
                    "a paused primary is killed before its lease expires",
                    InvariantChecker.PAUSE_LOSES,
                    agent("FencingPolicy"),
                    "return commitsWaitForAcks(server, state, requiredAcks)",
                    "return server.state() == ServerState.HUNG ? Long.MIN_VALUE : commitsWaitForAcks(server, state, requiredAcks)"),
            scenarioMutant(
                    "a restarted agent does not fence a busy primary that has not responded yet",
                    agent("FencingPolicy"),
                    "ServerState.UNKNOWN && !writable)",
                    "ServerState.UNKNOWN && state.writableEpoch() == 0 && !state.enablingWrites())"),
            mutant(
                    ExtraFaults.PROBES,
                    "a partial probe response confirms a seal with an old position",
                    LOST_WRITE,
                    agent("Reconciler"),
                    "step instanceof Step.Seal ? current.fullResponse() : current.responded();",
                    "current.responded();"),
            mutant(
                    ExtraFaults.PROBES,
                    "a partial probe response reports a drained primary with an old position",
                    LOST_WRITE,
                    agent("Reconciler"),
                    "return fencedPositionStale ? 0 : state.fencedEpoch();",
                    "return state.fencedEpoch();"),
            mutant(
                    ExtraFaults.PROBES,
                    "an unanswered probe replaces the position of a seal with an old one",
                    LOST_WRITE,
                    agent("ProbeFreshness"),
                    "boolean repeatsOlder = !observation.responded()",
                    "boolean repeatsOlder = startNanos == Long.MIN_VALUE"),
            mutant(
                    ExtraFaults.PROBES,
                    "an unanswered probe counts as a new response",
                    STALE_REPORT,
                    engine("Observation"),
                    "return ageNanos != NO_RESPONSE;",
                    "return true;"),
            mutant(
                    ExtraFaults.PROBES,
                    "a late probe response counts as a response to the current probe",
                    STALE_REPORT,
                    agent("ProbeFreshness"),
                    "return observation.responded() ? startNanos - observation.ageNanos() : startNanos;",
                    "return startNanos;"),
            mutant(
                    ExtraFaults.PROBES,
                    "the engine does not mark a late probe response",
                    STALE_REPORT,
                    engine("probe/ServerMonitor"),
                    "return lateNanos == 0 ? observation : observation.withAge(lateNanos);",
                    "return observation;"),
            mutant(
                    ExtraFaults.PROBES,
                    "a partial probe response counts as a report of the required acks",
                    STALE_REPORT,
                    agent("AgentCore"),
                    "reconciler.requiredAcks(server, probes.fullResponseNanos())",
                    "reconciler.requiredAcks(server, probes.respondedNanos())"),
            mutant(
                    Script.REDIS_PRIMARY_RESTARTS,
                    "a Redis primary that restarted empty becomes writable before its replicas have reported",
                    master("rules/selection/SelectionByPosition"),
                    "if (selection.oldPrimary() == null &&",
                    "if (selection.group().replicas().isEmpty() &&"),
            mutant(
                    Script.REDIS_REPLICA_RESTARTS,
                    "a Redis replica that restarted empty is promoted before the others have reported",
                    master("rules/selection/SelectionByPosition"),
                    "return replica.data().isComplete() ||",
                    "return true ||"),
            mutant(
                    "the replicas of a primary that lost writes stay in sync without a comparison",
                    master("rules/selection/SelectionEntry"),
                    "&& (candidate.data().isComplete()",
                    "&& (true",
                    12_000),
            mutant(
                    "Redis offsets are compared across replication IDs",
                    model("position/ReplicationOffset"),
                    "                .filter(part -> part.id().equals(id))\n",
                    "                .filter(part -> !id.isEmpty())\n",
                    12_000),
            mutant(
                    Script.HOLDER_EXITS_BEFORE_SEAL,
                    "after a full restart, a member is promoted before all members are back",
                    master("rules/selection/LosslessProof"),
                    "if (lastReport == null || lastReport.report().data().empty()) {\n                return List.of();",
                    "if (lastReport == null || lastReport.report().data().empty()) {\n                continue;"),
            mutant(
                    "a recovered member never returns to the read records",
                    master("rules/ServingSelector"),
                    "            if (!inDowntime && (wasHealthy || mayRejoin) && isHealthy(snapshot, member, wasHealthy)) {\n",
                    "            if (!inDowntime && wasHealthy && isHealthy(snapshot, member, mayRejoin)) {\n",
                    2_000),
            mutant(
                    "a single master's vote marks an endpoint down",
                    master("endpoints/EndpointVotes"),
                    "return masters.size() / 2 + 1;",
                    "return 1;",
                    4_000),
            mutant(
                    "an unhealthy endpoint is served although enough others are healthy",
                    master("endpoints/EndpointGroup"),
                    "checked.isEligible() || (!enough && checked.state().served()",
                    "checked.isEligible() || (checked.state().served()",
                    4_000),
            mutant(
                    "the limit on concurrent failovers is ignored",
                    master("observed/SwitchLimiter"),
                    "if (total >= settings.massFailure().maxConcurrent()) {",
                    "if (total < 0) {",
                    12_000),
            mutant(
                    "a mass failure is accepted without confirmation from another site",
                    master("observed/MassFailureDetector"),
                    "inOtherSites.isEmpty() || isConfirmed(primary)",
                    "inOtherSites.isEmpty() || unreachablePrimaries >= 0",
                    12_000),
            mutant(
                    Script.REPLACED_CANDIDATE_CATCHES_UP,
                    "writes are enabled without a final lease check",
                    sim("SimAgent"),
                    "if (!running.core.hasLease(promote.epoch(), clock())) {",
                    "if (promote.epoch() < 0) {"),
            mutant(
                    Script.RESPONSES_ARRIVE_LATE,
                    "a lease counts from the receipt of the response",
                    agent("AgentCore"),
                    "sentNanos + AgentTimeouts.nanos(newGoal.leaseMillis())",
                    "clock.nanos() + AgentTimeouts.nanos(newGoal.leaseMillis())"),
            mutant(
                    Script.SHORT_LEASE_EXPIRES,
                    "a lease never expires",
                    agent("WriteLease"),
                    "&& nowNanos < current.endNanos()",
                    "&& nowNanos - 1_000_000_000_000L < current.endNanos()"),
            mutant(
                    "a heartbeat response is sent without confirming leadership",
                    master("HeartbeatResponder"),
                    "            enqueue(pending);\n",
                    "            respond(pending);\n",
                    12_000),
            mutant(
                    Script.LEADER_CHANGES,
                    "a new leader does not wait for the previous leader's leases to expire",
                    master("observed/LeaseEvidence"),
                    "grantedNanos == null ? electedNanos : Math.max(grantedNanos, electedNanos)",
                    "grantedNanos == null ? electedNanos - snapshot.settings().leaseWaitNanos() : grantedNanos"),
            mutant(
                    "the leader waits only half a lease period",
                    master("observed/RuleSettings"),
                    "return Nanos.ofMillis(leaseMillis) * (1_000 + maxClockDriftPerMille) / 1_000;",
                    "return Nanos.ofMillis(leaseMillis) / 2;",
                    12_000),
            mutant(
                    "the agent accepts stale goals",
                    agent("HeartbeatTracker"),
                    "                && (goal.supersedes(term, currentGoal == null ? Long.MAX_VALUE : currentGoal.epoch())\n"
                            + "                        || isFromRestoredMasters(response))\n"
                            + "                && (goal.term() > term || response.sequence() >= respondedSequence)\n"
                            + "                && (currentGoal == null || goal.epoch() >= currentGoal.epoch());",
                    "                ;",
                    12_000),
            mutant(
                    "the lossless proof requires one sealed replica too few",
                    master("state/Group"),
                    "return syncSet().size() - primaryTerm.requiredAcks() + 1;",
                    "return Math.max(1, syncSet().size() - primaryTerm.requiredAcks());",
                    12_000),
            mutant(
                    Script.HOLDER_EXITS_AS_CANDIDATE,
                    "the candidate need not have reached the minimum position",
                    master("rules/selection/SelectionByAcks"),
                    ".filter(replica -> replica.received().covers(minPosition))",
                    ""),
            mutant(
                    "the required acks are decreased before the change is logged",
                    master("rules/goals/GoalPlanner"),
                    "syncReplicas >= desired ? desired : group.requiredAcks();",
                    "syncReplicas >= desired ? desired : Math.min(syncReplicas, group.requiredAcks());",
                    12_000),
            mutant(
                    "a member with errant transactions joins",
                    master("rules/membership/MemberJoinRule"),
                    "if (!errant.isEmpty() && !hasOnlyLocalWrites()) {",
                    "if (group.epoch() < 0) {",
                    12_000),
            mutant(
                    Script.ADVANCED_REPLICA_APPLIES_SLOWLY,
                    "the candidate is missing transactions of another sealed replica",
                    master("rules/selection/SelectionByAcks"),
                    "return covering(selection, selection.sealed());",
                    "return covering(selection, List.of());"),
            mutant(
                    "a replica with an incomplete history counts in the lossless proof",
                    master("rules/selection/LosslessProof"),
                    "r.data().isComplete() && !RestoreCheck.mayBeRestored(snapshot, r, sealed) && !r.mayBeClone(snapshot.adopted())",
                    "true",
                    12_000),
            mutant(
                    "the primary's final position is read before the drain",
                    master("rules/switchover/DrainRules"),
                    "if (primary == null || !primary.isFenced(group.epoch())) {",
                    "if (primary == null) {",
                    12_000),
            mutant(
                    "a dead replica is marked out of sync while no other replica has the writes that it acknowledged",
                    master("rules/membership/MembershipRules"),
                    "snapshot.barrierSince(stoppedNanos)::isReachedBy,",
                    "other -> true,",
                    12_000),
            mutant(
                    Script.HOLDER_IS_FENCED,
                    "a replica is marked out of sync although too few of the others have its writes",
                    InvariantChecker.UNDER_REPLICATED,
                    master("rules/membership/MembershipRules"),
                    "&& holders >= group.requiredAcks()",
                    "&& holders >= 0"),
            mutant(
                    ExtraFaults.QUERY_TIMEOUTS,
                    "a cancelled commit does not enter the minimum position",
                    LOST_WRITE,
                    master("rules/acks/UnreplicatedCommitsRule"),
                    "if (group.parsedMinPosition().covers(cancelled)) {",
                    "if (cancelled != null) {"),
            mutant(
                    "an unsealed replica stays in sync after a failover",
                    master("rules/selection/SelectionEntry"),
                    "if (primaryKeepsAll || group.phase() instanceof Phase.Draining) {",
                    "if (candidate != null) {",
                    12_000),
            mutant(
                    "a fenced member is never sealed",
                    agent("Reconciler"),
                    "case FENCED, SEALED -> state.sealedEpoch() == goal.epoch() ? donorStep(goal) : new Step.Seal(goal.epoch(), goal.role() == TargetRole.SEALED, keepsCommits(goal));",
                    "case SEALED -> state.sealedEpoch() == goal.epoch() ? donorStep(goal) : new Step.Seal(goal.epoch());\n"
                            + "            case FENCED -> null;",
                    12_000),
            mutant(
                    "a restarted agent assumes that its server's history is complete",
                    agent("DataCompleteness"),
                    "this.complete = (capabilities.historySurvivesRestart() && !mustCatchUp) || knownEpoch == 0;",
                    "this.complete = true;",
                    12_000),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a MySQL replica that drops its relay log at each start reports a complete history",
                    LOST_WRITE,
                    agent("DataCompleteness"),
                    "if (!primary && !firstSight) {",
                    "if (!primary && !firstSight && !complete) {"),
            mutant(
                    "a restarted primary becomes writable under the previous process's epoch",
                    master("rules/goals/GoalPlanner"),
                    "|| !lastReport.report().instance().equals(group.primaryInstance())) {",
                    ") {",
                    12_000),
            mutant(
                    "an increase of the required acks is logged before enough replicas have the earlier commits",
                    master("rules/acks/SemiSyncRules"),
                    "if (caughtUp < targetAcks) {",
                    "if (caughtUp < 0) {",
                    12_000),
            mutant(
                    "a member joins while its old source may still send",
                    master("rules/membership/MemberJoinRule"),
                    "report.fencedEpoch() != group.epoch() || report.sealedEpoch() != group.epoch()",
                    "report.fencedEpoch() != group.epoch() || report.receiving()",
                    12_000),
            mutant(
                    "an old primary's position is compared while its commits still wait for acks",
                    master("rules/membership/MemberJoinRule"),
                    "report.fencedEpoch() != group.epoch() || report.sealedEpoch() != group.epoch()",
                    "report.fencedEpoch() != group.epoch() || (report.source() != null && report.sealedEpoch() != group.epoch())",
                    12_000),
            mutant(
                    Script.AGENT_FREEZES,
                    "the watchdog has its long timeout on a primary",
                    SPLIT_BRAIN,
                    agent("FencingPolicy"),
                    "return goal.role() == TargetRole.PRIMARY || (writable && goal.role() != TargetRole.OBSERVE);",
                    "return goal.role() != TargetRole.PRIMARY && writable && goal.role() != TargetRole.OBSERVE;"),
            mutant(
                    Script.DRAIN_HANGS,
                    "a draining primary is not fenced when its lease expires",
                    agent("FencingPolicy"),
                    "new Step.Fence(0, \"the lease expired during the drain\")",
                    "null"),
            mutant(
                    "DNS accepts an update with an older epoch",
                    sim("SimDns"),
                    "if (desired.epoch() <= epoch(primaryZone, group)) {",
                    "if (desired.epoch() < 0) {",
                    12_000),
            mutant(
                    "the leader assumes that the old primary's lease has expired",
                    master("observed/LeaseEvidence"),
                    "return leaseEnforced() && fenceDeadlinePassed(primary) && peerLeaseExpired()",
                    "return primary != null",
                    12_000));

    /** Mutants that only one seed in thousands catches, or none. A scenario file catches each instead. */
    static final List<Mutant> RARE = List.of(
            scenarioMutant(
                    "a host that answers a replica counts as silent",
                    master("observed/PauseAllowance"),
                    "!findsHostSilent(snapshot.adopted(), replica, primary)",
                    "false"),
            scenarioMutant(
                    "an agent takes a restart lease that the log lacks",
                    agent("AgentCore"),
                    "primary.restartId() == requestedRestartId",
                    "true"),
            scenarioMutant(
                    "the leader ignores peer leases",
                    master("observed/LeaseEvidence"),
                    "return leaseEnforced() && fenceDeadlinePassed(primary) && peerLeaseExpired()",
                    "return leaseEnforced() && fenceDeadlinePassed(primary)"),
            scenarioMutant(
                    "the leader does not wait for a granted peer lease to expire",
                    master("observed/LeaseEvidence"),
                    "&& !lastReport.report().peerLeaseStatus().leaseGranted()) {",
                    "&& lastReport.report() != null) {"),
            scenarioMutant(
                    "a new agent trusts the relay log of a replica that has lost power",
                    agent("DataCompleteness"),
                    "if (!primary && !firstSight) {",
                    "if (!primary && !firstSight && goalSeen) {"),
            scenarioMutant(
                    "a delayed report ends a restart lease",
                    master("rules/RestartLeaseRule"),
                    "snapshot.probedAfter(loggedNanos, primary)",
                    "true"),
            scenarioMutant(
                    "the leader does not wait for a restart lease",
                    master("observed/LeaseEvidence"),
                    "ordinaryLeaseEndNanos(member) + restartNanos(member)",
                    "ordinaryLeaseEndNanos(member)"),
            scenarioMutant(
                    "a failover forgets the primary's unidentified clients",
                    master("rules/acks/UnmanagedAcksRule"),
                    "confirmed = failing",
                    "confirmed = false"),
            scenarioMutant(
                    "a leaving replica hides a listed outside client for a second",
                    master("rules/acks/UnmanagedAcksRule"),
                    "|| (hasOutsideClient(snapshot, primary)",
                    "|| (false"),
            scenarioMutant(
                    "an exited server is reported with the acks that a step may have lowered",
                    agent("AckTracker"),
                    "Math.min(requestedAcks, required)",
                    "required"),
            scenarioMutant(
                    "a primary that exits before it drops its acks must return with its waiting commits",
                    master("observed/HighWaterMarks"),
                    "markOf(group, received, tracked.mark, true)",
                    "markOf(group, received, tracked.mark, tracked.acksUnlogged)"),
            scenarioMutant(
                    "masters without a log reject an original for ever if its clone reports first",
                    master("observed/HeartbeatFilter"),
                    "group != null && !sameAddress",
                    "!sameAddress"),
            scenarioMutant(
                    "a Redis replica on a newer history is preferred to one with more data",
                    master("rules/selection/PositionComparison"),
                    "? newest : highest",
                    "? newest : newest"),
            scenarioMutant(
                    "a replica's lag ends at the exit of an earlier primary process",
                    master("observed/LossBound"),
                    "snapshot.positions().hasSeen(current)",
                    "true"),
            scenarioMutant(
                    "a mark from before a Redis primary's selection shows that its offset continues",
                    master("rules/selection/PositionComparison"),
                    "snapshot.positions().hasSeenWritable(group)",
                    "true"),
            scenarioMutant(
                    "a catch-up ignores the unmanaged acks that are reported meanwhile",
                    master("rules/selection/FailoverCatchUp"),
                    "|| outsideAcks",
                    ""),
            scenarioMutant(
                    "a catch-up ignores the cancelled commits that are reported meanwhile",
                    master("rules/selection/FailoverCatchUp"),
                    ".covers(group.parsedMinPosition())",
                    ".covers(group.protocol().parse(catchUp.position()))"),
            scenarioMutant(
                    "a promoted server reports the cancelled commits that it has given up",
                    agent("Reconciler"),
                    "return outdated ? CancelledCommits",
                    "return false ? CancelledCommits"),
            scenarioMutant(
                    "a repeated promotion gives up the cancelled commits of a writable server",
                    agent("Reconciler"),
                    "!server.writable() && lacksCancelledCommits(server)",
                    "lacksCancelledCommits(server)"),
            scenarioMutant(
                    "two replicas of an asynchronous group that cannot catch up wait for each other",
                    master("rules/membership/MembershipRules"),
                    ": mayCatchUp(snapshot, other, primary)",
                    ": true"),
            scenarioMutant(
                    "new writes with the GTIDs of given-up commits make a promoted server report those again",
                    agent("Reconciler"),
                    "return outdated ? CancelledCommits",
                    "return outdated && lacksCancelledCommits(server) ? CancelledCommits"),
            scenarioMutant(
                    "a high-water mark ignores the prior position of a complete Redis member",
                    master("observed/HighWaterMarks"),
                    "report.protocol().parse(prior)",
                    "received.comparablePosition()"),
            scenarioMutant(
                    "a Redis primary that restarts after two fences counts as restored",
                    master("rules/selection/PositionComparison"),
                    "|| (snapshot.positions().hasSeenWritable(group)",
                    "|| (false"),
            scenarioMutant(
                    "a stand-in leaves the sync set while commits need it",
                    master("rules/membership/SyncSetRule"),
                    "if (isUnserved() ||",
                    "if (working.isEmpty() ||"),
            scenarioMutant(
                    "a primary that was read-only in two reports has not written between them",
                    master("observed/LossBound"),
                    "lastReport.sinceNanos(MemberClock.FENCED), lastReport.sinceNanos(MemberClock.FENCED_EPOCH)",
                    "lastReport.sinceNanos(MemberClock.FENCED), Long.MIN_VALUE"),
            scenarioMutant(
                    "a restart of a primary without acks voids the proofs of earlier failovers",
                    master("state/SwitchEntries"),
                    "|| keepsEarlierProof(current, member)",
                    ""),
            scenarioMutant(
                    "a former primary keeps its clients during its rebuild",
                    agent("Reconciler"),
                    "runningStep instanceof Step.Rebuild && !fencing ?",
                    "false ?"),
            scenarioMutant(
                    "a restarted Redis primary with all its data yields to replicas that cannot be promoted",
                    master("rules/selection/FullRestartRecovery"),
                    "!isOnlyCandidateWithNewestData(snapshot, oldPrimary, sealed)",
                    "true"),
            scenarioMutant(
                    "the required acks of a silent primary are lowered",
                    master("rules/acks/SemiSyncRules"),
                    "if (snapshot.isSilent(group.primary()))",
                    "if (false)"),
            scenarioMutant(
                    "a restarted primary waits for the acks of a lost site whose members cannot rejoin",
                    master("rules/acks/SyncSetPlanner"),
                    "candidate.equals(group.primary()) && !group.commitsWait()",
                    "false"),
            scenarioMutant(
                    "a failover waits for ever for a commit that crash recovery has removed",
                    master("rules/selection/LosslessProof"),
                    "&& position.covers(member.received())) {",
                    "&& position.isEmpty()) {"),
            scenarioMutant(
                    "a primary with unsafe settings is trusted to have kept its cancelled commits",
                    master("rules/selection/LosslessProof"),
                    "&& !mayHaveLostCommits(group, member)",
                    ""),
            scenarioMutant(
                    "commits that succeeded when a primary stopped requiring acks count as rolled back",
                    master("observed/HighWaterMarks"),
                    "usesBound && report",
                    "report"),
            scenarioMutant(
                    "a restored primary is trusted to have kept its cancelled commits",
                    master("rules/selection/LosslessProof"),
                    "member.report().ackStatus().unackedUpTo()",
                    "member.report().ackStatus().cancelledUpTo()"),
            scenarioMutant(
                    "a MariaDB primary must return with commits that began to wait before the log required acks",
                    master("observed/HighWaterMarks"),
                    "usesBound && report.requiredAcks() > 0",
                    "usesBound && report.requiredAcks() > 1"),
            scenarioMutant(
                    "a restarted master forgets the positions that it saw before it had applied its log",
                    master("observed/HighWaterMarks"),
                    "early != null && isAhead(early, received)",
                    "false"),
            scenarioMutant(
                    "a restarted master misses a restore that completes before it has applied its log",
                    master("observed/HighWaterMarks"),
                    "group == null && wentBack(earlier, later)",
                    "false"),
            scenarioMutant(
                    "a restarted master misses a Redis restore that completes before it has applied its log",
                    master("observed/HighWaterMarks"),
                    " || later.hasPriorPosition()",
                    ""),
            scenarioMutant(
                    "a restarted master misses an Elasticsearch restore that completes before it has applied its log",
                    master("observed/HighWaterMarks"),
                    "!report.protocol().resyncsAutomatically() || later",
                    "report.protocol().gtidBased() || later"),
            scenarioMutant(
                    "a restarted master takes a MariaDB primary's waiting commits for completed ones",
                    master("observed/HighWaterMarks"),
                    "report.protocol().parse(\"\") : applied",
                    "applied : applied"),
            scenarioMutant(
                    "a restarted master lets a MariaDB primary return without the commits that had no ack",
                    master("observed/HighWaterMarks"),
                    "|| completed.isEmpty()",
                    ""),
            scenarioMutant(
                    "a restarted Redis replica is promoted while a member with newer data is still starting",
                    master("rules/selection/FullRestartRecovery"),
                    "shown <= 1",
                    "shown < 1"),
            scenarioMutant(
                    "a restarted Redis replica with unknown loss replaces an in-sync one with a higher offset",
                    master("rules/selection/FullRestartRecovery"),
                    "PositionComparison.wasRolledBack(snapshot, other, replicas)",
                    "false"),
            scenarioMutant(
                    "a resynced Redis replica keeps its old high-water mark, and counts as restored once selected",
                    master("observed/HighWaterMarks"),
                    "|| (!received.hasPriorPosition() && isOnGroupHistory(tracked, group, received, primary))",
                    ""),
            scenarioMutant(
                    "an agent shortens an inherited restart lease before its first probe",
                    agent("AgentCore"),
                    "hasProbed() && fencing.shortenInheritedLease",
                    "fencing.shortenInheritedLease"),
            scenarioMutant(
                    "a slow first probe earns more of an inherited lease after a suspend",
                    agent("FencingPolicy"),
                    "confirmDeadlineNanos = earliestConfirmDeadlineNanos;",
                    ""),
            scenarioMutant(
                    "a Redis position of an unrelated history is verified by a small high-water mark",
                    master("observed/HighWaterMarks"),
                    " && related",
                    ""),
            scenarioMutant(
                    "the offsets of Redis replicas are compared although no history links them",
                    master("rules/selection/PositionComparison"),
                    "return linked.containsAll(positions);",
                    "return true;"),
            scenarioMutant(
                    "a high-water mark from after a Redis primary's selection is discarded",
                    master("observed/ReceivedReport"),
                    "&& group.predatesSelection(position)",
                    ""),
            scenarioMutant(
                    "a high-water mark from before a Redis primary's selection shows a restore",
                    master("observed/HighWaterMarks"),
                    " || isObsolete(tracked.mark, group, received)",
                    ""),
            scenarioMutant(
                    "every Redis history that the primary does not know counts as an earlier one",
                    master("rules/selection/PositionComparison"),
                    "return group.predatesSelection(position)",
                    "return true"),
            scenarioMutant(
                    "a Redis primary that was restored to a time before its selection overwrites its replicas",
                    master("observed/ReceivedReport"),
                    "&& group.includesSelection(positionWithAncestors())",
                    ""),
            scenarioMutant(
                    "a Redis primary that restarts twice counts as restored",
                    master("state/SwitchEntries"),
                    ".withLineage(lineage)",
                    ""),
            scenarioMutant(
                    "the Redis replica with the lowest offset is promoted after two quick failovers",
                    master("rules/selection/PositionComparison"),
                    "Position::transactions).max()",
                    "Position::transactions).min()"),
            scenarioMutant(
                    "an adoption ignores a member's waiting commits",
                    master("rules/adoption/AdoptionCheck"),
                    "kept.covers(lastReport.logged())",
                    "kept.covers(lastReport.received())"),
            scenarioMutant(
                    "the promotion policy is not named after a restart of all members",
                    master("rules/selection/SelectionByAcks"),
                    "proved.isEmpty() ? promotableOfAll(snapshot) : proved",
                    "proved"),
            scenarioMutant(
                    "a rebuilt member needs only those of its own writes that the minimum position has",
                    master("observed/ReceivedReport"),
                    "group.parsedMinPosition().union(source.received);",
                    "group.parsedMinPosition();"),
            scenarioMutant(
                    "the log omits the server ID with which a primary was selected",
                    master("state/SwitchEntries"),
                    "serverIds.withPrimary(candidate, writerId, target, current.protocol())",
                    "serverIds"),
            scenarioMutant(
                    "the log forgets a member's writes when a copy with its server ID is promoted",
                    master("state/history/ServerIdHistory"),
                    "ofId.intersect(kind.parse(end))",
                    "none"),
            scenarioMutant(
                    "a copy of the primary counts as a writer of the primary's server ID",
                    master("state/history/ServerIdHistory"),
                    "!serverId.equals(serverIds.get(primary))",
                    "true"),
            scenarioMutant(
                    "the goal repeats the required acks of a reported drift",
                    master("rules/goals/GoalPlanner"),
                    "int requiredAcks = requiredAcks(group, lastReport, reports, history, settings);",
                    "int requiredAcks = lastReport.hasAcksDrift(group) ? lastReport.report().requiredAcks()"
                            + " : requiredAcks(group, lastReport, reports, history, settings);"),
            scenarioMutant(
                    "unknown required acks count as a drift",
                    master("observed/ReceivedReport"),
                    "report.ackStatus().requiresFewerThan(group.requiredAcks());",
                    "report.ackStatus().requiresFewerThan(group.requiredAcks()) || report.requiredAcks() < 0;"),
            scenarioMutant(
                    "a restarted server is repointed by a goal for the previous process",
                    agent("Reconciler"),
                    " || !heartbeats.isGoalForCurrentProcess()) {",
                    ") {"),
            scenarioMutant(
                    "a restarted Redis replica that was far behind is preferred to one that kept running",
                    master("rules/selection/FullRestartRecovery"),
                    "if (survivor != null) {",
                    "if (survivor != null && eligible.isEmpty()) {"),
            scenarioMutant(
                    "an idle replica that may have dropped transactions reports a complete history",
                    agent("DataCompleteness"),
                    "complete &= capabilities.historySurvivesRestart() || !idleReplica;",
                    "complete &= capabilities.historySurvivesRestart() || sourceChecked;"),
            scenarioMutant(
                    "with accepted data loss, the leader does not wait for a slow primary to be fenced",
                    master("observed/LeaseEvidence"),
                    "return semiSyncUntilNanos == Long.MIN_VALUE",
                    "return snapshot != null"),
            scenarioMutant(
                    "a primary that requires no acks gets the fencing grace period",
                    agent("FencingPolicy"),
                    "goal.requiredAcks() > 0 && capabilities.protocol().maxRequiredAcks() > 0;",
                    "goal.leaseMillis() > 0;",
                    "return fenceGraceNanos > 0 && (!writable || requiredAcks > 0);",
                    "return fenceGraceNanos > 0 && (!writable || requiredAcks >= 0);"),
            scenarioMutant(
                    "the leader relies on acks that it has already told the primary not to require",
                    master("rules/acks/SemiSyncRules"),
                    "snapshot.observations().leases().acksLoweredNanos() + 1,",
                    "0,"),
            scenarioMutant(
                    "a partially rebuilt member is promoted",
                    master("observed/GroupSnapshot"),
                    "!report.receiving() && lastReport.data().isValid()",
                    "!report.receiving()"),
            scenarioMutant(
                    "the log records more required acks than the primary enforces",
                    master("rules/acks/SemiSyncRules"),
                    "primary.report().requiredAcks() <= group.requiredAcks()",
                    "primary.report().requiredAcks() < 0",
                    "Math.min(primary.report().requiredAcks(), group.desiredAcks())",
                    "group.desiredAcks()"),
            scenarioMutant(
                    "peer leases are enabled before the peer list is logged",
                    master("rules/goals/GoalPlanner"),
                    "return new PeerList(peers, complete && !group.peers().isEmpty());",
                    "return new PeerList(peers, complete);"),
            scenarioMutant(
                    "a lease peer is logged before the primary's agent knows it",
                    master("rules/PeerLeaseRule"),
                    "&& !confirmed.contains(peer));",
                    "&& desiredPeers.isEmpty());"),
            scenarioMutant(
                    "a peer grants a lease to any requester",
                    agent("PeerLeaseGrantor"),
                    "long knownEpoch = Math.max(persistedEpoch, goal == null ? 0 : goal.epoch());",
                    "long knownEpoch = Math.min(1, persistedEpoch);",
                    "boolean primary = goal != null\n",
                    "boolean primary = goal != null && knownEpoch < 0\n"),
            scenarioMutant(
                    "a restarted agent ignores the peer leases that it may have granted",
                    agent("PeerLeaseGrantor"),
                    "if (knownEpoch > 0) {",
                    "if (knownEpoch < 0) {"),
            scenarioMutant(
                    "one peer's grant is enough for a peer lease",
                    agent("PeerLeaseRequester"),
                    "round.grantors().containsAll(goal.peers().names())",
                    "!round.grantors().isEmpty()"),
            scenarioMutant(
                    "a replica beyond the lag limit of a bounded group is promoted",
                    master("observed/LossBound"),
                    "if (maxLagMillis > 0\n",
                    "if (maxLagMillis < 0\n"),
            scenarioMutant(
                    "the agent restores the required acks before the drift is logged",
                    agent("AckTracker"),
                    "return !heartbeats.hasResponse(shortfallSequence);",
                    "return shortfallSequence < 0;"),
            scenarioMutant(
                    "the leader does not detect that the required acks have drifted",
                    master("observed/ReceivedReport"),
                    "requiresFewerThan(group.requiredAcks());",
                    "requiresFewerThan(0);"),
            scenarioMutant(
                    "a peer lease counts from the receipt of the response",
                    agent("AgentCore"),
                    "roundStartNanos + AgentTimeouts.nanos(currentGoal.leaseMillis())",
                    "clock.nanos() + AgentTimeouts.nanos(currentGoal.leaseMillis())"),
            scenarioMutant(
                    "an inherited lease counts from the new agent's start",
                    agent("FencingPolicy"),
                    "this.confirmDeadlineNanos = leaseEndNanos == Long.MIN_VALUE",
                    "this.confirmDeadlineNanos = leaseEndNanos != 0"),
            scenarioMutant(
                    "an agent shuts down without a fence during a promotion",
                    agent("FencingPolicy"),
                    "if (runningStep instanceof Step.Promote || (state.mayWrite(server) && (leaseExpiring || justPromoted))) {",
                    "if (state.mayWrite(server) && leaseExpiring) {"),
            scenarioMutant(
                    "a catch-up ignores a member that is out of sync and ahead",
                    master("rules/selection/FailoverCatchUp"),
                    "|| LosslessProof.outOfSyncAndAhead(snapshot, position) != null",
                    ""),
            scenarioMutant(
                    "a stall alone moves the acks into one site",
                    master("rules/membership/SyncSetRule"),
                    "|| snapshot.isSilent(member.name())",
                    "|| true"),
            scenarioMutant(
                    "a stand-in leaves at each flap of the link",
                    master("rules/membership/SyncSetRule"),
                    "&& !isLinkUnstable(replica)",
                    ""),
            scenarioMutant(
                    "a stand-in leaves although the remote replica is cut off",
                    master("rules/membership/SyncSetRule"),
                    "isPreferred(replica) && !isCutOff(replica)",
                    "isPreferred(replica)"),
            scenarioMutant(
                    "a restarted MariaDB replica has an incomplete history after a promotion or a fence",
                    agent("DataCompleteness"),
                    "relayLogEvidence = RelayLogEvidence.IRRELEVANT;",
                    ""),
            scenarioMutant(
                    "a replica with a full disk stays a sync replica",
                    master("rules/membership/SyncSetRule"),
                    "snapshot.isInState(ServerState.BLOCKED, replica.name())",
                    "false"),
            scenarioMutant(
                    "a replica that lacks an imported dump is promoted as lossless",
                    master("rules/acks/UnreplicatedCommitsRule"),
                    "if (hasUnloggedImport(snapshot)",
                    "if (false"),
            scenarioMutant(
                    "the only copy of an imported dump is rebuilt",
                    master("rules/acks/RevealedLossRule"),
                    "&& primary.missesPurgedFrom(member)",
                    "&& false"),
            scenarioMutant(
                    "a switchover repoints the last acknowledging replica",
                    master("rules/switchover/SwitchoverInitiator"),
                    "&& acknowledging > group.requiredAcks()",
                    ""),
            scenarioMutant(
                    "a MariaDB primary's commits in progress count as restored away",
                    master("rules/selection/LosslessProof"),
                    "keepsCommits ? mark.completed() : mark.applied()",
                    "mark.applied()"),
            scenarioMutant(
                    "a Redis primary counts as restored because it has forgotten its replicas' history",
                    master("observed/ReceivedReport"),
                    ".parse(report.data().prior().position())",
                    ".parse(report.data().prior().withoutAncestors())"),
            scenarioMutant(
                    "a mark that a restarted Redis primary's ancestors cover shows a restore",
                    master("observed/ReceivedReport"),
                    "positionWithAncestors().covers(position)",
                    "false"),
            scenarioMutant(
                    "a lagging Redis replica hides one with newer data from a restored primary",
                    master("rules/selection/PositionComparison"),
                    "primary && position.transactions() > own.transactions()",
                    "false"),
            scenarioMutant(
                    "a Redis replica on a forgotten history rules out the primary's restore",
                    master("rules/selection/RestoreCheck"),
                    "!isForgottenAncestor(other.comparablePosition(), lastReport, group)",
                    "true"),
            scenarioMutant(
                    "a Redis replica is preferred to one that has forgotten its history",
                    master("rules/selection/PositionComparison"),
                    "descendant.covers(own)",
                    "false"),
            scenarioMutant(
                    "a Redis primary's second selection forgets the histories of its first",
                    master("rules/selection/SelectionEntry"),
                    "if (candidate.continuesSelection(group)) {",
                    "if (false) {"),
            scenarioMutant(
                    "a Redis primary that restarts before it is writable counts as restored",
                    master("state/Group"),
                    "Stream.of(minPosition(), primaryTerm.lineage().priorPosition())",
                    "Stream.of(minPosition())"),
            scenarioMutant(
                    "a Redis replica from before the primary's selection rules out its restore",
                    master("rules/selection/RestoreCheck"),
                    "member.descendsFrom(position, group)",
                    "member.positionWithAncestors().covers(position)"),
            scenarioMutant(
                    "a killed primary that restarts with less data confirms its start",
                    agent("DataCompleteness"),
                    "&& covers(current.applied(), killed.received())",
                    ""),
            scenarioMutant(
                    "a primary that its own agent has restarted waits for a lost site",
                    master("rules/selection/LosslessProof"),
                    " && !confirmed;",
                    ";"),
            scenarioMutant(
                    "a revealed loss is logged again and again",
                    master("state/MemberEntries"),
                    "current.withWriterHistory(history.withRevealedLoss(member))",
                    "current"),
            new Mutant(
                    "a Redis primary that its agent could not probe counts as restored",
                    master("rules/selection/PositionComparison"),
                    List.of("+ member.report().data().prior().slack()", ""),
                    723_456_079,
                    1),
            scenarioMutant(
                    "a restarted Redis replica keeps the primary that kept running from being selected again",
                    master("rules/selection/LosslessProof"),
                    "group.protocol().resyncsAutomatically() && !primary.wasRestarted(group)",
                    "false"),
            scenarioMutant(
                    "a reverted Redis primary on a forgotten history overwrites its replica",
                    master("observed/HighWaterMarks"),
                    "(offsetFell || ",
                    "("),
            new Mutant(
                    "a sealed clone keeps its original in sync",
                    master("rules/selection/SelectionEntry"),
                    List.of(".filter(r -> !r.mayBeClone(group))", ""),
                    627_890_243,
                    1),
            scenarioMutant(
                    "a follow step that has failed is not repeated, because an earlier one has succeeded",
                    agent("Reconciler"),
                    "lastFollow = null; movedDuringStep = false;",
                    "movedDuringStep = false;"),
            scenarioMutant(
                    "a promotion that fails after it has enabled writes is never completed",
                    agent("Reconciler"),
                    "state.enablingWrites() ? 0 : goal.epoch()",
                    "goal.epoch()"),
            scenarioMutant(
                    "a failure is reported although its step is no longer needed",
                    agent("Reconciler"),
                    "desired == null && goal.role() != TargetRole.REBUILT",
                    "false"),
            scenarioMutant(
                    "a MariaDB commit counts as completed although it waits",
                    master("observed/HighWaterMarks"),
                    "if (report.waitingMillis() > 0)",
                    "if (false)"),
            new Mutant(
                    "a sealed replica that had stopped its acks hides a semi-sync client outside the group",
                    master("rules/acks/UnmanagedAcksRule"),
                    List.of("&& hasOutsideClient(snapshot, primary)", "&& false"),
                    633_456_790,
                    1),
            new Mutant(
                    "the replicas of a restored Redis primary are overwritten without saving their newer data",
                    master("rules/selection/SelectionEntry"),
                    List.of("&& !PositionComparison.wasRolledBack(snapshot, candidate, sealed)", ""),
                    2_001_417,
                    1),
            new Mutant(
                    "a Redis replica counts as restored after a full resync",
                    master("observed/HighWaterMarks"),
                    List.of("wasResynced(received, tracked.mark, primary) ||", ""),
                    702_100_163,
                    1),
            scenarioMutant(
                    "a lost candidate brings back cancelled commits that its selection gave up",
                    master("rules/acks/UnreplicatedCommitsRule"),
                    "commits.predate(group.primaryTerm().selectionEpoch())",
                    "false"),
            scenarioMutant(
                    "a forced promotion gives up the cancelled commits that the candidate has",
                    master("rules/acks/UnreplicatedCommitsRule"),
                    "&& lacksCancelledCommits(primary)",
                    ""),
            scenarioMutant(
                    "a candidate whose position is unknown counts as lacking its cancelled commits",
                    master("rules/acks/UnreplicatedCommitsRule"),
                    "!position.isEmpty() &&",
                    ""),
            scenarioMutant(
                    "a selection gives up the cancelled commits of its own epoch",
                    master("rules/acks/UnreplicatedCommitsRule"),
                    "commits.predate(group.primaryTerm().selectionEpoch())",
                    "commits.predate(group.primaryTerm().selectionEpoch() + 1)"),
            scenarioMutant(
                    "a mark from before its selection makes a Redis primary count as restored",
                    master("observed/HighWaterMarks"),
                    "|| isFromBeforeSelection(mark, group, received)",
                    ""),
            new Mutant(
                    "a Redis candidate that was fenced twice waits for a history that it has forgotten",
                    agent("Reconciler"),
                    List.of("reached ? \"\" : primary.position()", "primary.position()"),
                    735_679_664,
                    1),
            scenarioMutant(
                    "a bounded group's restarted replica is promoted although a former primary has newer data",
                    master("rules/selection/FullRestartRecovery"),
                    "if (higher != null)",
                    "if (false)"),
            scenarioMutant(
                    "a barrier of an earlier process makes a replica complete",
                    agent("DataCompleteness"),
                    "barrierReached = false; firstBarrier = null;",
                    "barrierReached = false;"),
            scenarioMutant(
                    "a switch claims no loss despite a replication filter",
                    master("rules/selection/ProofBuilder"),
                    "|| !hasFilter(snapshot)",
                    "|| true"),
            scenarioMutant(
                    "a server that has started writable is killed while it is the only writer",
                    agent("FencingPolicy"),
                    "&& !primary.isEmpty() && !primary.equals(member)",
                    ""),
            scenarioMutant(
                    "an Elasticsearch agent that starts in time waits for the leader beyond its lease",
                    agent("FencingPolicy"),
                    "!nodeReached && nowNanos >= unconfirmedFenceNanos()",
                    "!nodeReached"),
            scenarioMutant(
                    "an Elasticsearch agent that starts late waits for the leader without a limit",
                    agent("FencingPolicy"),
                    "nodeReached = true;",
                    ""),
            scenarioMutant(
                    "an Elasticsearch node that starts is killed for an inherited lease",
                    agent("AgentCore"),
                    "reconciler.onStartedOnStandby();",
                    ""),
            scenarioMutant(
                    "an Elasticsearch cluster counts as hung although one of its nodes runs",
                    master("observed/NodeReportAggregator"),
                    "&& !electedAlive && !anyRunning",
                    "&& !electedAlive"),
            scenarioMutant(
                    "an Elasticsearch cluster keeps its lease across a full restart",
                    agent("AgentCore"),
                    "after.isInSameCluster(before)",
                    "after.node() != null"),
            scenarioMutant(
                    "an Elasticsearch backup grants a peer lease to any member",
                    agent("AgentCore"),
                    "&& goal.stamp().primary().equals(request.member())",
                    ""));
}
