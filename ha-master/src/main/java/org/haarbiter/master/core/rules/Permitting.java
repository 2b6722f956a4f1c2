package org.haarbiter.master.core.rules;

import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.PromiseEntries.PeersChanged;

/** The rule that decides which peers must extend the lease of a primary that hears no master. Stateless. */
final class Permitting {
    private Permitting() {}

    /** {@link Rule#PEERS}. */
    static Verdict check(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (primary == null || primary.sighting().openEpoch() != group.epoch()) {
            return new Pass(group.primary() + " isn't known to be open");
        }
        TreeSet<String> next = new TreeSet<>(group.peersWanted());
        // Nobody goes on by a list before the log knows of one, and each list that is given from then on has all of
        // these.
        boolean first = group.peers().isEmpty()
                && view.limits().whenArbiterLost() == WhenArbiterLost.HOLD
                && next.stream().allMatch(view::listens);
        if (!first && view.attaching()) {
            return new Pass("replicas attach to " + group.primary() + " first");
        }
        // Later one that the primary's agent doesn't have in its list yet would permit nothing and refuse nothing.
        next.removeIf(peer -> !first
                && !group.peers().contains(peer)
                && !primary.sighting().peering().list().contains(peer));
        if (next.isEmpty() || next.equals(group.peers())) {
            return new Pass(
                    group.peers().isEmpty()
                            ? "without masters, " + group.primary() + " would be fenced"
                            : "without masters, " + group.primary() + " goes on while the agents of "
                                    + String.join(", ", group.peers()) + " permit it");
        }
        return new Act(
                new PeersChanged(group.name(), group.epoch(), next, view.wallMillis()),
                "the agent of " + group.primary() + (first ? " must ask " : " knows that it must ask ")
                        + String.join(", ", next));
    }
}
