package org.haarbiter.master.core.rules;

import java.util.List;
import java.util.TreeSet;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.PolicyEntries.PeersChanged;

/** The rule that decides which peers must renew the lease of a primary that cannot reach a master. Stateless. */
final class PeerLeaseRule {
    private PeerLeaseRule() {}

    /** {@link Rule#UPDATE_LEASE_PEERS}. */
    static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary == null || primary.report().writableEpoch() != group.epoch()) {
            return new Skip(group.primary() + " is not known to be writable");
        }
        TreeSet<String> desiredPeers = new TreeSet<>(group.desiredPeers());
        // The first list can be logged immediately: no primary uses a list before the log has one, and every later goal
        // includes these peers.
        boolean firstList = group.peers().isEmpty()
                && snapshot.settings().onQuorumLoss() == QuorumLossPolicy.PEER_LEASE
                && desiredPeers.stream().allMatch(snapshot.leases()::acceptsPeerRequests);
        if (!firstList && snapshot.replicasAttaching()) {
            return new Skip("waiting for replicas to attach to " + group.primary());
        }
        // After that, a peer that is not yet in the list of the primary's agent could neither grant nor deny a lease.
        // The reported list is outdated if a goal without the peer may have followed it. Model rules: PEER_KNOWN_FIRST
        // and LIST_AFTER_PROBE.
        long goalSentNanos = Math.max(
                snapshot.observations().leases().peerDroppedNanos() + 1,
                snapshot.leadership().leaderSinceNanos());
        List<String> confirmed = snapshot.probedAfter(goalSentNanos, primary)
                ? primary.report().peerLeaseStatus().peerNames()
                : List.of();
        desiredPeers.removeIf(peer -> !firstList && !group.peers().contains(peer) && !confirmed.contains(peer));
        if (desiredPeers.isEmpty() || desiredPeers.equals(group.peers())) {
            return new Skip(
                    group.peers().isEmpty()
                            ? "if quorum is lost, " + group.primary() + " would be fenced"
                            : "if quorum is lost, " + group.primary() + " stays writable while the agents of "
                                    + String.join(", ", group.peers()) + " renew its lease");
        }
        return new Fire(
                new PeersChanged(group.name(), group.epoch(), desiredPeers, snapshot.timestampMillis()),
                "the agent of " + group.primary()
                        + (firstList ? " must request peer leases from " : " has confirmed its lease peers ")
                        + String.join(", ", desiredPeers));
    }
}
