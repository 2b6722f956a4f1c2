package org.haarbiter.sim;

import static org.haarbiter.sim.PlantedBugs.agent;
import static org.haarbiter.sim.PlantedBugs.engine;
import static org.haarbiter.sim.PlantedBugs.master;
import static org.haarbiter.sim.PlantedBugs.sim;
import static org.haarbiter.sim.PlantedBugs.words;

import java.util.List;
import org.haarbiter.sim.PlantedBugs.Bug;
import org.haarbiter.sim.Simulation.ExtraFaults;

/** The planted bugs. One that isn't found asks for richer faults, not for its removal. */
@SuppressWarnings("StringConcatToTextBlock") // each line is a line of the source that is replaced
final class BugList {
    private static final String SPLIT_BRAIN = "1 one writer";
    private static final String LOST_WRITE = "3 lossless means lossless";
    private static final String STALE_REPORT = "18 reports reflect a promotion";

    private BugList() {}

    private static Bug bug(String story, String file, String right, String wrong, int seeds) {
        return new Bug(story, file, List.of(right, wrong), 1, seeds);
    }

    /** A mutant that must break the given invariant in one of the seeds that inject the given faults. */
    private static Bug bug(
            ExtraFaults faults, String story, String invariant, String file, String right, String wrong) {
        return new Bug(story, file, List.of(right, wrong), faults.firstSeed, faults.step, 2_000, invariant);
    }

    static final List<Bug> USUAL = List.of(
            bug(
                    ExtraFaults.RESTORED_MASTERS,
                    "restored masters ignore an agent that knows more than the log",
                    Truth.EPOCH_REUSED,
                    master("hearing/EpochReports"),
                    "if (!group.knows(report.stamp)) {",
                    "if (report.stamp.epoch() < 0) {"),
            bug(
                    ExtraFaults.RESTORED_MASTERS,
                    "restored masters act before enough agents have reported",
                    "2 epochs only grow",
                    master("hearing/EpochReports"),
                    "return confirmed || enoughReported(group);",
                    "return true;"),
            bug(
                    ExtraFaults.RESTORED_MASTERS,
                    "restored masters adopt a group below the epoch that its agents have stored",
                    Truth.EPOCH_REUSED,
                    master("state/MemberEntries"),
                    "Math.max(reportedEpoch, former",
                    "Math.max(0, former"),
            bug(
                    ExtraFaults.OUTSIDERS,
                    "a semi-sync outsider is noticed only if the primary has more clients than the group has replicas",
                    LOST_WRITE,
                    master("rules/UnmanagedAcksRule"),
                    "if (count <= 0) {",
                    "if (replicas.acknowledging() <= group.followers().size()) {"),
            bug(
                    ExtraFaults.OUTSIDERS,
                    "the lossless proof forgets a semi-sync outsider that has left",
                    LOST_WRITE,
                    master("rules/UnmanagedAcksRule"),
                    "connected != null ? connected : group.reign().unmanagedAcks();",
                    "connected != null ? connected : \"\";"),
            bug(
                    ExtraFaults.OUTSIDERS,
                    "an outsider's acks stop mattering before the replicas have caught up",
                    LOST_WRITE,
                    master("rules/UnmanagedAcksRule"),
                    "return replicasCaughtUp(view)",
                    "return view.in(ServerState.RUNNING, group.primary())"),
            bug(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a restarted primary is trusted without its replicas, though it was restored from a snapshot",
                    LOST_WRITE,
                    master("rules/Holders"),
                    "needsReplicasProof(view.adopted(), primary) || awaitsComparison(view, primary);",
                    "!view.adopted().losslessByAcknowledgements() && awaitsComparison(view, primary);"),
            bug(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a restarted master counts a restored replica in the lossless proof",
                    LOST_WRITE,
                    master("rules/Holders"),
                    "&& !mayBeRestored(view, h, sealed)",
                    ""),
            bug(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a restored primary of a group that is not lossless does not wait for its replicas",
                    Truth.RESTORED_OPENED,
                    master("rules/Holders"),
                    " || awaitsComparison(view, primary);",
                    ";"),
            bug(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a Redis primary that was restored from an older append-only file is trusted to have kept everything",
                    Truth.RESTORED_OPENED,
                    master("rules/Outage"),
                    "if (rolledBack(old, sealed)) {",
                    "if (false) {"),
            bug(
                    ExtraFaults.RESTORED_MEMBERS,
                    "an agent that lost its state directory leaves a partitioned primary writable",
                    SPLIT_BRAIN,
                    agent("AgentCore"),
                    "fences.adoptedEarlier();",
                    ""),
            bug(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a clone's agent displaces the live agent",
                    Truth.CLONE_ACCEPTED,
                    master("hearing/Voices"),
                    "if (s.instance().equals(voice.instance) || (sameAddress && voice.exited)) {",
                    "if (true) {"),
            bug(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a fenced clone proves that the original primary takes no writes",
                    SPLIT_BRAIN,
                    master("rules/Stopped"),
                    "from == null || !Holders.mayBeClone(view, from);",
                    "true;"),
            bug(
                    ExtraFaults.PROBES,
                    "a restarted agent does not fence a busy primary that has not responded yet",
                    SPLIT_BRAIN,
                    agent("Fences"),
                    "ServerState.UNKNOWN && !open)",
                    "ServerState.UNKNOWN && hold.openEpoch() == 0 && !hold.opening())"),
            bug(
                    ExtraFaults.PROBES,
                    "a partial probe response confirms a seal with an old position",
                    LOST_WRITE,
                    agent("Steps"),
                    "step instanceof Step.Seal ? now.told() : now.answered();",
                    "now.answered();"),
            bug(
                    ExtraFaults.PROBES,
                    "a partial probe response reports a drained primary with an old position",
                    LOST_WRITE,
                    agent("Steps"),
                    "return fencedPositionStale ? 0 : hold.fencedEpoch();",
                    "return hold.fencedEpoch();"),
            bug(
                    ExtraFaults.PROBES,
                    "an unanswered probe replaces the position of a seal with an old one",
                    LOST_WRITE,
                    agent("Probes"),
                    "boolean repeatsOlder = !observation.answered()",
                    "boolean repeatsOlder = began == Long.MIN_VALUE"),
            bug(
                    ExtraFaults.PROBES,
                    "an unanswered probe counts as a new response",
                    STALE_REPORT,
                    engine("Observation"),
                    "return lateNanos != UNANSWERED;",
                    "return true;"),
            bug(
                    ExtraFaults.PROBES,
                    "a late probe response counts as a response to the current probe",
                    STALE_REPORT,
                    agent("Probes"),
                    "return observation.answered() ? began - observation.lateNanos() : began;",
                    "return began;"),
            bug(
                    ExtraFaults.PROBES,
                    "the engine does not mark a late probe response",
                    STALE_REPORT,
                    engine("probe/Watched"),
                    "return lateNanos == 0 ? seen : seen.late(lateNanos);",
                    "return seen;"),
            bug(
                    ExtraFaults.PROBES,
                    "a partial probe response counts as a report of the required acks",
                    STALE_REPORT,
                    agent("AgentCore"),
                    "steps.acknowledgersRequired(server, probes.toldNanos())",
                    "steps.acknowledgersRequired(server, probes.answeredNanos())"),
            bug(
                    "a Redis primary that came back without its history opens before its followers are heard",
                    master("rules/Choice"),
                    "if (old != null && !whole && Holders.mayHoldMore(group, sealed)) {",
                    "if (old != null && !whole && Holders.mayHoldMore(group, List.of()) && group.followers().isEmpty()) {",
                    12_000),
            bug(
                    "a Redis replica that came back without its history is promoted before the others are heard",
                    master("rules/Choice"),
                    "if (!sealing.acceptDataLoss() && !candidates.isEmpty() && Holders.mayHoldMore(group, sealed)) {",
                    "if (group.members().isEmpty()) {",
                    12_000),
            bug(
                    "the followers of a primary that lost something count as parts of its history",
                    master("rules/Choice"),
                    "                && (candidate.sighting().historyComplete()\n",
                    "                && (candidate.sighting().state() == ServerState.RUNNING\n",
                    12_000),
            bug(
                    "Redis offsets are compared whatever the history",
                    words("ReplicationOffset"),
                    "                .filter(part -> part.id().equals(id))\n",
                    "                .filter(part -> !id.isEmpty())\n",
                    12_000),
            bug(
                    "the newest of some servers goes on where all were restarted",
                    master("rules/Holders"),
                    "if (heard == null || heard.sighting().fitness().empty()) {\n                return null;",
                    "if (heard == null || heard.sighting().fitness().empty()) {\n                continue;",
                    12_000),
            bug(
                    "clients are never sent again to a member that was left out",
                    master("rules/WhoIsWell"),
                    "            if (!workedOn && (was || mayReturn) && well(view, member, was)) {\n",
                    "            if (!workedOn && was && well(view, member, mayReturn)) {\n",
                    2_000),
            bug(
                    "one master's word takes an endpoint out",
                    master("hearing/EndpointVotes"),
                    "return checkers().size() / 2 + 1;",
                    "return 1;",
                    4_000),
            bug(
                    "clients are sent to an unhealthy endpoint though others are left",
                    master("state/EndpointGroup"),
                    "each.fit() || (!enough && each.state().served()",
                    "each.fit() || (each.state().served()",
                    4_000),
            bug(
                    "any number of groups switch at once",
                    master("hearing/Turns"),
                    "if (all >= limits.storms().atOnce()) {",
                    "if (all < 0) {",
                    12_000),
            bug(
                    "many silences are believed without a witness",
                    master("hearing/Doubt"),
                    "        confirm.retainAll(masters.elsewhere());\n        return confirm.isEmpty()\n",
                    "        confirm.retainAll(masters.elsewhere());\n        return silentPrimaries < 0\n",
                    12_000),
            bug(
                    "writes open without a last look at the permission",
                    sim("SimAgent"),
                    "if (!running.core.permitted(promote.epoch(), clock())) {",
                    "if (promote.epoch() < 0) {",
                    12_000),
            bug(
                    "a lease counts from the answer's receipt",
                    agent("AgentCore"),
                    "sentNanos + AgentLimits.nanos(wish.leaseMillis())",
                    "clocks.nanos() + AgentLimits.nanos(wish.leaseMillis())",
                    12_000),
            bug(
                    "a lease never ends",
                    agent("WriteLease"),
                    "&& nowNanos < present.endNanos()",
                    "&& nowNanos - 1_000_000_000_000L < present.endNanos()",
                    12_000),
            bug(
                    "an answer goes out without a confirmation",
                    master("Answering"),
                    "            await(awaiting);\n",
                    "            answer(awaiting);\n",
                    12_000),
            bug(
                    "a new leader doesn't wait for leases that the old one gave",
                    master("hearing/View"),
                    "granted == null ? leadership.leaderSinceNanos() : Math.max(granted, leadership.leaderSinceNanos())",
                    "granted == null ? leadership.leaderSinceNanos() - limits.leaseWaitNanos() : granted",
                    12_000),
            bug(
                    "the wait for a lease's end is too short",
                    master("hearing/Limits"),
                    "return nanos(leaseMillis) * (1_000 + driftPerMille) / 1_000;",
                    "return nanos(leaseMillis) / 2;",
                    12_000),
            bug(
                    "the agent takes older goals",
                    agent("Dialogue"),
                    "                && (wish.supersedes(term, present == null ? Long.MAX_VALUE : present.epoch())\n"
                            + "                        || fromRestoredMasters(answer))\n"
                            + "                && (wish.term() > term || answer.sequence() >= answeredSequence)\n"
                            + "                && (present == null || wish.epoch() >= present.epoch());",
                    "                ;",
                    12_000),
            bug(
                    "one seal too few is thought to be enough",
                    master("state/Group"),
                    "return followers().size() - reign.acknowledgers() + 1;",
                    "return Math.max(1, followers().size() - reign.acknowledgers());",
                    12_000),
            bug(
                    "the floor is ignored",
                    master("rules/Choice"),
                    "c.received().covers(group.floorPosition()))",
                    "c.received().covers(c.received()))",
                    12_000),
            bug(
                    "the primary waits for fewer acknowledgements before the log says so",
                    master("rules/Goals"),
                    "attached >= wanted ? wanted : group.acknowledgers();",
                    "attached >= wanted ? wanted : Math.min(attached, group.acknowledgers());",
                    12_000),
            bug(
                    "a member joins whose history isn't part of the primary's",
                    master("rules/Membership"),
                    "if (!heard.beyond(primary).isEmpty() && !itsOwn(group, heard, primary)) {",
                    "if (group.epoch() < 0) {",
                    12_000),
            bug(
                    "a candidate is chosen that lacks what another sealed one has",
                    master("rules/Holders"),
                    "return covering(view, sealed, sealed);",
                    "return sealed;",
                    12_000),
            bug(
                    "a history that a restart has shortened is taken for whole",
                    master("rules/Holders"),
                    "h.sighting().historyComplete() && !mayBeRestored(view, h, sealed) && !mayBeClone(view, h)",
                    "true",
                    12_000),
            bug(
                    "the drained primary's position is taken before it is drained",
                    master("rules/Drained"),
                    "if (from == null || !from.fenced(group.epoch())) {",
                    "if (from == null) {",
                    12_000),
            bug(
                    "a dead replica stops counting while it alone holds what it acknowledged",
                    master("rules/Membership"),
                    "                                && heard.received().covers(primary.received());",
                    "                                && heard != primary;",
                    12_000),
            bug(
                    "whoever wasn't sealed goes on as a follower of the new primary",
                    master("rules/Choice"),
                    "if (whole || group.phase() instanceof Phase.Draining) {",
                    "if (candidate != null) {",
                    12_000),
            bug(
                    "a fenced member is never sealed",
                    agent("Steps"),
                    "case FENCED, SEALED -> hold.sealedEpoch() == wish.epoch() ? null : new Step.Seal(wish.epoch());",
                    "case SEALED -> hold.sealedEpoch() == wish.epoch() ? null : new Step.Seal(wish.epoch());\n"
                            + "            case FENCED -> null;",
                    12_000),
            bug(
                    "a new agent takes its server's history for whole",
                    agent("History"),
                    "this.complete = traits.historySurvivesRestart() || knownEpoch == 0;",
                    "this.complete = true;",
                    12_000),
            bug(
                    ExtraFaults.RESTORED_MEMBERS,
                    "a MySQL replica that drops its relay log at each start says that it is whole",
                    LOST_WRITE,
                    agent("History"),
                    "complete &= !now.restartDrops()\n",
                    "complete &= now.told()\n"),
            bug(
                    "a restarted primary may open under the epoch of the process before",
                    master("rules/Goals"),
                    "|| !heard.sighting().instance().equals(group.primaryInstance())) {",
                    ") {",
                    12_000),
            bug(
                    "commits of before are counted on to have waited for as many acknowledgements as those of now",
                    master("rules/Acknowledging"),
                    "if (holders < reached) {",
                    "if (holders < 0) {",
                    12_000),
            bug(
                    "a member joins while its old source may still send",
                    master("rules/Membership"),
                    "s.fencedEpoch() != group.epoch() || s.sealedEpoch() != group.epoch()",
                    "s.fencedEpoch() != group.epoch() || s.receiving()",
                    12_000),
            bug(
                    "an old primary's position is compared while commits of it still wait",
                    master("rules/Membership"),
                    "s.fencedEpoch() != group.epoch() || s.sealedEpoch() != group.epoch()",
                    "s.fencedEpoch() != group.epoch() || (s.source() != null && s.sealedEpoch() != group.epoch())",
                    12_000),
            bug(
                    "a drained primary needs no permission",
                    agent("Fences"),
                    "new Step.Fence(0, \"the permission to write has run out while it is drained\")",
                    "null",
                    12_000),
            bug(
                    "a new server process follows on a goal that was meant for the one before",
                    agent("Steps"),
                    " || !dialogue.aboutThisProcess()) {",
                    ") {",
                    12_000),
            bug(
                    "DNS takes every update",
                    sim("SimDns"),
                    "if (wanted.epoch() <= epoch(first, group)) {",
                    "if (wanted.epoch() < 0) {",
                    12_000),
            bug(
                    "a primary that was fenced may have been opened again",
                    master("hearing/View"),
                    "return underOrders() && closingOver(primary) && peerLeaseOver()",
                    "return primary != null",
                    12_000),
            bug(
                    "the leader doesn't think of permissions by peers",
                    master("hearing/View"),
                    "return underOrders() && closingOver(primary) && peerLeaseOver()",
                    "return underOrders() && closingOver(primary)",
                    12_000),
            bug(
                    "the leader doesn't wait for the end of a peer's promise",
                    master("hearing/View"),
                    "&& !last.sighting().peering().promised();",
                    "&& last.sighting() != null;",
                    12_000));

    /** Those that one history of thousands shows, or none yet: hunted by {@link PlantedBugs#main} alone. */
    static final List<Bug> RARE = List.of(
            bug(
                    "a restarted Redis replica that was far behind is promoted before one that ran on",
                    master("rules/Outage"),
                    "if (ranOn != null) {",
                    "if (ranOn != null && able.isEmpty()) {",
                    30_000),
            bug(
                    "a replica that may have dropped what it held says that it is whole",
                    agent("History"),
                    "complete &= traits.historySurvivesRestart() || !idleReplica;",
                    "complete &= traits.historySurvivesRestart() || sourceSeen;",
                    30_000),
            bug(
                    "where a loss is accepted, the leader doesn't wait until a slow primary is closed",
                    master("hearing/View"),
                    "return remembered.waitedNanos() == Long.MIN_VALUE",
                    "return limits != null",
                    12_000),
            new Bug(
                    "a slow primary is borne with whose commits wait for nobody",
                    agent("Fences"),
                    List.of(
                            "wish.acknowledgers() > 0 && traits.positionKind().acknowledgersLimit() > 0;",
                            "wish.leaseMillis() > 0;",
                            "return closingNanos > 0 && (!open || acknowledgers > 0);",
                            "return closingNanos > 0 && (!open || acknowledgers >= 0);"),
                    1,
                    12_000),
            bug(
                    "what the primary was told to do without is counted on",
                    master("rules/Acknowledging"),
                    "view.remembered().fewerAskedNanos() + 1,",
                    "0,",
                    30_000),
            bug(
                    "half a copy is promoted",
                    master("rules/Stopped"),
                    "!s.receiving() && !s.rebuilding() ? heard : null",
                    "!s.receiving() ? heard : null",
                    30_000),
            new Bug(
                    "the log says more acknowledgements than commits wait for",
                    master("rules/Acknowledging"),
                    List.of(
                            "primary.sighting().acknowledgersRequired() <= group.acknowledgers()",
                            "primary.sighting().acknowledgersRequired() < 0",
                            "Math.min(primary.sighting().acknowledgersRequired(), group.acknowledgersWanted())",
                            "group.acknowledgersWanted()"),
                    1,
                    12_000),
            bug(
                    "the primary may go on by its peers' permission before the log knows whom it asks",
                    master("rules/Goals"),
                    "return new PeerList(peers, whole && !group.peers().isEmpty());",
                    "return new PeerList(peers, whole);",
                    12_000),
            bug(
                    "whoever shall be asked is thought to be asked already",
                    master("rules/Permitting"),
                    "&& !primary.sighting().peering().list().contains(peer));",
                    "&& next.isEmpty());",
                    12_000),
            new Bug(
                    "a peer permits whoever asks to go on",
                    agent("Promises"),
                    List.of(
                            "long known = Math.max(rememberedEpoch, goal == null ? 0 : goal.epoch());",
                            "long known = Math.min(1, rememberedEpoch);",
                            "boolean primary = goal != null\n",
                            "boolean primary = goal != null && known < 0\n"),
                    1,
                    12_000),
            bug(
                    "an agent forgets what it promised before it was restarted",
                    agent("Promises"),
                    "if (knownEpoch > 0) {",
                    "if (knownEpoch < 0) {",
                    12_000),
            bug(
                    "one peer's permission is enough",
                    agent("Peers"),
                    "round.granted().containsAll(wish.peers().names())",
                    "!round.granted().isEmpty()",
                    12_000),
            bug(
                    "whoever lacks too much of a bounded group is promoted",
                    master("hearing/View"),
                    "if (policy.maxLagMillis() > 0\n",
                    "if (policy.maxLagMillis() < 0\n",
                    12_000),
            bug(
                    "commits are made to wait again before the log says that they didn't",
                    agent("Acknowledgers"),
                    "return !dialogue.answered(fewerSequence);",
                    "return fewerSequence < 0;",
                    12_000),
            bug(
                    "the leader overlooks that commits were kept from waiting",
                    master("hearing/Heard"),
                    "&& sighting.acknowledgersRequired() < group.acknowledgers();",
                    "&& sighting.acknowledgersRequired() < 0;",
                    12_000),
            bug(
                    "a permission by peers counts from its answer",
                    agent("AgentCore"),
                    "began + AgentLimits.nanos(wish.leaseMillis())",
                    "clocks.nanos() + AgentLimits.nanos(wish.leaseMillis())",
                    12_000),
            bug(
                    "an agent counts the permission that the one before it left from its own start",
                    agent("Fences"),
                    "this.unansweredEndNanos = heldUntilNanos == Long.MIN_VALUE",
                    "this.unansweredEndNanos = heldUntilNanos != 0",
                    12_000),
            bug(
                    "an agent stops in good order while it opens its server",
                    agent("Fences"),
                    "if (running instanceof Step.Promote || (hold.mayWrite(server) && (little || unheard))) {",
                    "if (hold.mayWrite(server) && little) {",
                    12_000));
}
