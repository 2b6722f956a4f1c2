package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.Sighting;

/** The rule for a primary of which nothing is heard. */
final class Silence {
    static Verdict check(View view) {
        Group group = view.adopted();
        String primary = group.primary();
        if (!view.silent(primary)) {
            return new Pass(primary + " is heard of");
        }
        Sighting unconnected = view.said().speechless().get(primary);
        String cause = "nothing heard of " + primary + " for " + view.silentNanos(primary) / 1_000_000 + " ms"
                + (unconnected == null
                        ? ""
                        : " (its agent runs, but cannot query the server: " + unconnected.detail() + ")");
        String asked = view.askedPeer();
        if (asked != null) {
            return new Hold(cause + "; but its agent is there and writes go on by its peers' permission, that of "
                    + asked + " among them: the masters and " + primary + " don't reach each other");
        }
        if (view.said().clustersAtWork().contains(primary)) {
            // Whoever speaks for it would fence it; the others don't.
            return new Hold(
                    cause + "; but agents of other nodes say that the cluster is at work, so only the agent beside"
                            + " its elected node is gone or cut off, and the cluster may be taking writes (start that agent, or"
                            + " stop its node)");
        }
        if (view.moves().doubt() != null) {
            return new Hold(cause + "; but " + view.moves().doubt());
        }
        for (Member follower : view.reachableFollowers()) {
            Heard heard = view.heard().get(follower.name());
            // What comes by a stream doesn't come from the primary.
            if (heard == null || group.positionKind().streamed()) {
                continue;
            }
            Sighting s = heard.sighting();
            // One that goes ahead in a planned switch hears the candidate.
            boolean hears = s.receiving()
                    && group.primaryMember().address().equals(s.source())
                    && s.sourceHeardMillis() >= 0
                    && Limits.nanos(s.sourceHeardMillis()) < view.silenceNanos(primary);
            if (!hears) {
                continue;
            }
            if (group.durability() != Durability.LOSSLESS) {
                return new Hold(cause + "; but replica " + follower.name()
                        + " still hears its server, so "
                        + (unconnected == null ? "its agent is gone or cut off and " : "")
                        + "the server may be taking writes");
            }
            // A cut-off agent fences its server when the lease ends, and then no new write arrives. Where writes
            // still arrive after that, the agent is dead and the server is well.
            long quietFor = view.nowNanos() - Math.max(heard.since().receivedNanos(), view.leaseEndNanos(primary));
            if (quietFor < view.silenceNanos(primary)) {
                return new Hold(cause + "; but replica " + follower.name()
                        + " still receives from its server: an agent's death isn't its server's");
            }
        }
        return Start.ifReachable(view, Trigger.PRIMARY_SILENT, cause);
    }
}
