package org.haarbiter.sim;

import static org.haarbiter.sim.MutantRunner.agent;
import static org.haarbiter.sim.MutantRunner.engine;
import static org.haarbiter.sim.MutantRunner.master;
import static org.haarbiter.sim.MutantRunner.model;
import static org.haarbiter.sim.MutantRunner.sim;

import java.util.List;
import org.haarbiter.sim.MutantRunner.Mutant;
import org.haarbiter.sim.Simulation.ExtraFaults;

/** The planted bugs. One that isn't found asks for richer faults, not for its removal. */
@SuppressWarnings("StringConcatToTextBlock") // each line is a line of the source that is replaced
final class MutantCatalog {
    private static final String SPLIT_BRAIN = "1 one writer";
    private static final String LOST_WRITE = "3 lossless means lossless";
    private static final String STALE_REPORT = "18 reports reflect a promotion";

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

    static final List<Mutant> DEFAULTS = List.of(
            mutant(
                    ExtraFaults.RESTORED_MASTERS,
                    "restored masters ignore an agent that knows more than the log",
                    InvariantChecker.EPOCH_REUSED,
                    master("observed/EpochReports"),
                    "if (!group.issued(agent.stamp)) {",
                    "if (agent.stamp.epoch() < 0) {"),
            mutant(
                    ExtraFaults.RESTORED_MASTERS,
                    "restored masters act before enough agents have reported",
                    "2 epochs only grow",
                    master("observed/EpochReports"),
                    "return confirmed || enoughReported(group);",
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
                    "a semi-sync outsider is noticed only if the primary has more clients than the group has replicas",
                    LOST_WRITE,
                    master("rules/UnmanagedAcksRule"),
                    "if (count <= 0) {",
                    "if (replicas.syncReplicas() <= group.replicas().size()) {"),
            mutant(
                    ExtraFaults.EXTERNAL_REPLICAS,
                    "the lossless proof forgets a semi-sync outsider that has left",
                    LOST_WRITE,
                    master("rules/UnmanagedAcksRule"),
                    "connectedClients != null ? connectedClients : group.primaryTerm().unmanagedAcks();",
                    "connectedClients != null ? connectedClients : \"\";"),
            mutant(
                    ExtraFaults.EXTERNAL_REPLICAS,
                    "an outsider's acks stop mattering before the replicas have caught up",
                    LOST_WRITE,
                    master("rules/UnmanagedAcksRule"),
                    "return replicasCaughtUp(snapshot)",
                    "return snapshot.isInState(ServerState.RUNNING, group.primary())"),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a restarted primary is trusted without its replicas, though it was restored from a snapshot",
                    LOST_WRITE,
                    master("rules/LosslessProof"),
                    "needsReplicasProof(snapshot.adopted(), primary) || awaitsComparison(snapshot, primary);",
                    "!snapshot.adopted().isLosslessByAcks() && awaitsComparison(snapshot, primary);"),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a restarted master counts a restored replica in the lossless proof",
                    LOST_WRITE,
                    master("rules/LosslessProof"),
                    "&& !mayBeRestored(snapshot, r, sealed)",
                    ""),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a restored primary of a group that is not lossless does not wait for its replicas",
                    InvariantChecker.RESTORED_PROMOTED,
                    master("rules/LosslessProof"),
                    " || awaitsComparison(snapshot, primary);",
                    ";"),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a Redis primary that was restored from an older append-only file is trusted to have kept everything",
                    InvariantChecker.RESTORED_PROMOTED,
                    master("rules/FullRestartRecovery"),
                    "if (wasRolledBack(oldPrimary, sealed)) {",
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
                    "a fenced clone proves that the original primary takes no writes",
                    SPLIT_BRAIN,
                    master("rules/OldPrimaryFenceCheck"),
                    "primaryReport == null || !LosslessProof.mayBeClone(snapshot, primaryReport);",
                    "true;"),
            mutant(
                    ExtraFaults.PROBES,
                    "a restarted agent does not fence a busy primary that has not responded yet",
                    SPLIT_BRAIN,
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
                    "a Redis primary that came back without its history opens before its followers are heard",
                    master("rules/CandidateSelector"),
                    "if (oldPrimary != null && !complete && LosslessProof.unsealedMayBeAhead(group, sealed)) {",
                    "if (oldPrimary != null && !complete && LosslessProof.unsealedMayBeAhead(group, List.of()) && group.replicas().isEmpty()) {",
                    12_000),
            mutant(
                    "a Redis replica that came back without its history is promoted before the others are heard",
                    master("rules/CandidateSelector"),
                    "if (!sealing.acceptDataLoss() && !candidates.isEmpty() && LosslessProof.unsealedMayBeAhead(group, sealed)) {",
                    "if (group.members().isEmpty()) {",
                    12_000),
            mutant(
                    "the followers of a primary that lost something count as parts of its history",
                    master("rules/CandidateSelector"),
                    "                && (candidate.report().historyComplete()\n",
                    "                && (candidate.report().state() == ServerState.RUNNING\n",
                    12_000),
            mutant(
                    "Redis offsets are compared whatever the history",
                    model("position/ReplicationOffset"),
                    "                .filter(part -> part.id().equals(id))\n",
                    "                .filter(part -> !id.isEmpty())\n",
                    12_000),
            mutant(
                    "the newest of some servers goes on where all were restarted",
                    master("rules/LosslessProof"),
                    "if (lastReport == null || lastReport.report().eligibility().empty()) {\n                return null;",
                    "if (lastReport == null || lastReport.report().eligibility().empty()) {\n                continue;",
                    12_000),
            mutant(
                    "clients are never sent again to a member that was left out",
                    master("rules/ServingSelector"),
                    "            if (!inDowntime && (wasHealthy || mayRejoin) && isHealthy(snapshot, member, wasHealthy)) {\n",
                    "            if (!inDowntime && wasHealthy && isHealthy(snapshot, member, mayRejoin)) {\n",
                    2_000),
            mutant(
                    "one master's word takes an endpoint out",
                    master("observed/EndpointVotes"),
                    "return voters().size() / 2 + 1;",
                    "return 1;",
                    4_000),
            mutant(
                    "clients are sent to an unhealthy endpoint though others are left",
                    master("state/EndpointGroup"),
                    "checked.isEligible() || (!enough && checked.state().served()",
                    "checked.isEligible() || (checked.state().served()",
                    4_000),
            mutant(
                    "any number of groups switch at once",
                    master("observed/SwitchLimiter"),
                    "if (total >= timeouts.massFailure().maxConcurrent()) {",
                    "if (total < 0) {",
                    12_000),
            mutant(
                    "many silences are believed without a witness",
                    master("observed/MassFailureDetector"),
                    "        confirming.retainAll(masters.inOtherSites());\n        return confirming.isEmpty()\n",
                    "        confirming.retainAll(masters.inOtherSites());\n        return unreachablePrimaries < 0\n",
                    12_000),
            mutant(
                    "writes open without a last look at the permission",
                    sim("SimAgent"),
                    "if (!running.core.hasLease(promote.epoch(), clock())) {",
                    "if (promote.epoch() < 0) {",
                    12_000),
            mutant(
                    "a lease counts from the answer's receipt",
                    agent("AgentCore"),
                    "sentNanos + AgentTimeouts.nanos(newGoal.leaseMillis())",
                    "clock.nanos() + AgentTimeouts.nanos(newGoal.leaseMillis())",
                    12_000),
            mutant(
                    "a lease never ends",
                    agent("WriteLease"),
                    "&& nowNanos < current.endNanos()",
                    "&& nowNanos - 1_000_000_000_000L < current.endNanos()",
                    12_000),
            mutant(
                    "an answer goes out without a confirmation",
                    master("HeartbeatResponder"),
                    "            enqueue(pending);\n",
                    "            respond(pending);\n",
                    12_000),
            mutant(
                    "a new leader doesn't wait for leases that the old one gave",
                    master("observed/GroupSnapshot"),
                    "grantedNanos == null ? leadership.leaderSinceNanos() : Math.max(grantedNanos, leadership.leaderSinceNanos())",
                    "grantedNanos == null ? leadership.leaderSinceNanos() - timeouts.leaseWaitNanos() : grantedNanos",
                    12_000),
            mutant(
                    "the wait for a lease's end is too short",
                    master("observed/Timeouts"),
                    "return nanos(leaseMillis) * (1_000 + maxClockDriftPerMille) / 1_000;",
                    "return nanos(leaseMillis) / 2;",
                    12_000),
            mutant(
                    "the agent takes older goals",
                    agent("HeartbeatTracker"),
                    "                && (goal.supersedes(term, currentGoal == null ? Long.MAX_VALUE : currentGoal.epoch())\n"
                            + "                        || isFromRestoredMasters(response))\n"
                            + "                && (goal.term() > term || response.sequence() >= respondedSequence)\n"
                            + "                && (currentGoal == null || goal.epoch() >= currentGoal.epoch());",
                    "                ;",
                    12_000),
            mutant(
                    "one seal too few is thought to be enough",
                    master("state/Group"),
                    "return replicas().size() - primaryTerm.requiredAcks() + 1;",
                    "return Math.max(1, replicas().size() - primaryTerm.requiredAcks());",
                    12_000),
            mutant(
                    "the floor is ignored",
                    master("rules/CandidateSelector"),
                    "c.received().covers(group.floorPosition()))",
                    "c.received().covers(c.received()))",
                    12_000),
            mutant(
                    "the primary waits for fewer acknowledgements before the log says so",
                    master("rules/GoalPlanner"),
                    "syncReplicas >= desired ? desired : group.requiredAcks();",
                    "syncReplicas >= desired ? desired : Math.min(syncReplicas, group.requiredAcks());",
                    12_000),
            mutant(
                    "a member joins whose history isn't part of the primary's",
                    master("rules/MembershipRules"),
                    "if (!lastReport.errantRelativeTo(primary).isEmpty() && !hasOnlyLocalWrites(group, lastReport, primary)) {",
                    "if (group.epoch() < 0) {",
                    12_000),
            mutant(
                    "a candidate is chosen that lacks what another sealed one has",
                    master("rules/LosslessProof"),
                    "return covering(snapshot, sealed, sealed);",
                    "return sealed;",
                    12_000),
            mutant(
                    "a history that a restart has shortened is taken for whole",
                    master("rules/LosslessProof"),
                    "r.report().historyComplete() && !mayBeRestored(snapshot, r, sealed) && !mayBeClone(snapshot, r)",
                    "true",
                    12_000),
            mutant(
                    "the drained primary's position is taken before it is drained",
                    master("rules/DrainRules"),
                    "if (primary == null || !primary.isFenced(group.epoch())) {",
                    "if (primary == null) {",
                    12_000),
            mutant(
                    "a dead replica stops counting while it alone holds what it acknowledged",
                    master("rules/MembershipRules"),
                    "                                && lastReport.received().covers(primary.received());",
                    "                                && lastReport != primary;",
                    12_000),
            mutant(
                    "whoever wasn't sealed goes on as a follower of the new primary",
                    master("rules/CandidateSelector"),
                    "if (primaryKeepsAll || group.phase() instanceof Phase.Draining) {",
                    "if (candidate != null) {",
                    12_000),
            mutant(
                    "a fenced member is never sealed",
                    agent("Reconciler"),
                    "case FENCED, SEALED -> state.sealedEpoch() == goal.epoch() ? null : new Step.Seal(goal.epoch());",
                    "case SEALED -> state.sealedEpoch() == goal.epoch() ? null : new Step.Seal(goal.epoch());\n"
                            + "            case FENCED -> null;",
                    12_000),
            mutant(
                    "a new agent takes its server's history for whole",
                    agent("DataCompleteness"),
                    "this.complete = capabilities.historySurvivesRestart() || knownEpoch == 0;",
                    "this.complete = true;",
                    12_000),
            mutant(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a MySQL replica that drops its relay log at each start says that it is whole",
                    LOST_WRITE,
                    agent("DataCompleteness"),
                    "complete &= !current.dropsUnappliedOnRestart()\n",
                    "complete &= current.fullResponse()\n"),
            mutant(
                    "a restarted primary may open under the epoch of the process before",
                    master("rules/GoalPlanner"),
                    "|| !lastReport.report().instance().equals(group.primaryInstance())) {",
                    ") {",
                    12_000),
            mutant(
                    "commits of before are counted on to have waited for as many acknowledgements as those of now",
                    master("rules/SemiSyncRules"),
                    "if (caughtUp < targetAcks) {",
                    "if (caughtUp < 0) {",
                    12_000),
            mutant(
                    "a member joins while its old source may still send",
                    master("rules/MembershipRules"),
                    "report.fencedEpoch() != group.epoch() || report.sealedEpoch() != group.epoch()",
                    "report.fencedEpoch() != group.epoch() || report.receiving()",
                    12_000),
            mutant(
                    "an old primary's position is compared while commits of it still wait",
                    master("rules/MembershipRules"),
                    "report.fencedEpoch() != group.epoch() || report.sealedEpoch() != group.epoch()",
                    "report.fencedEpoch() != group.epoch() || (report.source() != null && report.sealedEpoch() != group.epoch())",
                    12_000),
            mutant(
                    "a drained primary needs no permission",
                    agent("FencingPolicy"),
                    "new Step.Fence(0, \"the lease expired during the drain\")",
                    "null",
                    12_000),
            mutant(
                    "a new server process follows on a goal that was meant for the one before",
                    agent("Reconciler"),
                    " || !heartbeats.isGoalForCurrentProcess()) {",
                    ") {",
                    12_000),
            mutant(
                    "DNS takes every update",
                    sim("SimDns"),
                    "if (desired.epoch() <= epoch(primaryZone, group)) {",
                    "if (desired.epoch() < 0) {",
                    12_000),
            mutant(
                    "a primary that was fenced may have been opened again",
                    master("observed/GroupSnapshot"),
                    "return leaseEnforced() && fenceDeadlinePassed(primary) && peerLeaseExpired()",
                    "return primary != null",
                    12_000),
            mutant(
                    "the leader doesn't think of permissions by peers",
                    master("observed/GroupSnapshot"),
                    "return leaseEnforced() && fenceDeadlinePassed(primary) && peerLeaseExpired()",
                    "return leaseEnforced() && fenceDeadlinePassed(primary)",
                    12_000),
            mutant(
                    "the leader doesn't wait for the end of a peer's promise",
                    master("observed/GroupSnapshot"),
                    "&& !lastReport.report().peerLeaseStatus().leaseGranted();",
                    "&& lastReport.report() != null;",
                    12_000));

    /** Those that one history of thousands shows, or none yet: hunted by {@link MutantRunner#main} alone. */
    static final List<Mutant> RARE = List.of(
            mutant(
                    "a restarted Redis replica that was far behind is promoted before one that ran on",
                    master("rules/FullRestartRecovery"),
                    "if (survivor != null) {",
                    "if (survivor != null && eligible.isEmpty()) {",
                    30_000),
            mutant(
                    "a replica that may have dropped what it held says that it is whole",
                    agent("DataCompleteness"),
                    "complete &= capabilities.historySurvivesRestart() || !idleReplica;",
                    "complete &= capabilities.historySurvivesRestart() || sourceChecked;",
                    30_000),
            mutant(
                    "where a loss is accepted, the leader doesn't wait until a slow primary is closed",
                    master("observed/GroupSnapshot"),
                    "return timestamps.semiSyncUntilNanos() == Long.MIN_VALUE",
                    "return timeouts != null",
                    12_000),
            new Mutant(
                    "a slow primary is borne with whose commits wait for nobody",
                    agent("FencingPolicy"),
                    List.of(
                            "goal.requiredAcks() > 0 && capabilities.positionKind().maxRequiredAcks() > 0;",
                            "goal.leaseMillis() > 0;",
                            "return fenceGraceNanos > 0 && (!writable || requiredAcks > 0);",
                            "return fenceGraceNanos > 0 && (!writable || requiredAcks >= 0);"),
                    1,
                    12_000),
            mutant(
                    "what the primary was told to do without is counted on",
                    master("rules/SemiSyncRules"),
                    "snapshot.timestamps().acksLoweredNanos() + 1,",
                    "0,",
                    30_000),
            mutant(
                    "half a copy is promoted",
                    master("rules/OldPrimaryFenceCheck"),
                    "!report.receiving() && !report.rebuilding() ? lastReport : null",
                    "!report.receiving() ? lastReport : null",
                    30_000),
            new Mutant(
                    "the log says more acknowledgements than commits wait for",
                    master("rules/SemiSyncRules"),
                    List.of(
                            "primary.report().requiredAcks() <= group.requiredAcks()",
                            "primary.report().requiredAcks() < 0",
                            "Math.min(primary.report().requiredAcks(), group.desiredAcks())",
                            "group.desiredAcks()"),
                    1,
                    12_000),
            mutant(
                    "the primary may go on by its peers' permission before the log knows whom it asks",
                    master("rules/GoalPlanner"),
                    "return new PeerList(peers, complete && !group.peers().isEmpty());",
                    "return new PeerList(peers, complete);",
                    12_000),
            mutant(
                    "whoever shall be asked is thought to be asked already",
                    master("rules/PeerLeaseRule"),
                    "&& !primary.report().peerLeaseStatus().peerNames().contains(peer));",
                    "&& desiredPeers.isEmpty());",
                    12_000),
            new Mutant(
                    "a peer permits whoever asks to go on",
                    agent("PeerLeaseGrantor"),
                    List.of(
                            "long knownEpoch = Math.max(persistedEpoch, goal == null ? 0 : goal.epoch());",
                            "long knownEpoch = Math.min(1, persistedEpoch);",
                            "boolean primary = goal != null\n",
                            "boolean primary = goal != null && knownEpoch < 0\n"),
                    1,
                    12_000),
            mutant(
                    "an agent forgets what it promised before it was restarted",
                    agent("PeerLeaseGrantor"),
                    "if (knownEpoch > 0) {",
                    "if (knownEpoch < 0) {",
                    12_000),
            mutant(
                    "one peer's permission is enough",
                    agent("PeerLeaseRequester"),
                    "round.grantors().containsAll(goal.peers().names())",
                    "!round.grantors().isEmpty()",
                    12_000),
            mutant(
                    "whoever lacks too much of a bounded group is promoted",
                    master("observed/GroupSnapshot"),
                    "if (policy.maxLagMillis() > 0\n",
                    "if (policy.maxLagMillis() < 0\n",
                    12_000),
            mutant(
                    "commits are made to wait again before the log says that they didn't",
                    agent("AckTracker"),
                    "return !heartbeats.hasResponse(shortfallSequence);",
                    "return shortfallSequence < 0;",
                    12_000),
            mutant(
                    "the leader overlooks that commits were kept from waiting",
                    master("observed/ReceivedReport"),
                    "&& report.requiredAcks() < group.requiredAcks();",
                    "&& report.requiredAcks() < 0;",
                    12_000),
            mutant(
                    "a permission by peers counts from its answer",
                    agent("AgentCore"),
                    "roundStartNanos + AgentTimeouts.nanos(currentGoal.leaseMillis())",
                    "clock.nanos() + AgentTimeouts.nanos(currentGoal.leaseMillis())",
                    12_000),
            mutant(
                    "an agent counts the permission that the one before it left from its own start",
                    agent("FencingPolicy"),
                    "this.confirmDeadlineNanos = leaseEndNanos == Long.MIN_VALUE",
                    "this.confirmDeadlineNanos = leaseEndNanos != 0",
                    12_000),
            mutant(
                    "an agent stops in good order while it opens its server",
                    agent("FencingPolicy"),
                    "if (runningStep instanceof Step.Promote || (state.mayWrite(server) && (leaseExpiring || justPromoted))) {",
                    "if (state.mayWrite(server) && leaseExpiring) {",
                    12_000));
}
