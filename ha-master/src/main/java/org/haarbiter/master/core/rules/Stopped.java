package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/** Whether the old primary of a switch can still take writes. Stateless. */
final class Stopped {
    private Stopped() {}

    /** Why the old primary may be taking writes, where {@link #why} isn't sure. */
    static String whyNot(View view) {
        String primary = view.adopted().primary();
        String unpermitted = view.neverPermitted();
        if (unpermitted != null) {
            return unpermitted;
        }
        if (!view.leaseOver(primary)) {
            return "its permission ends in " + (view.leaseEndNanos(primary) - view.nowNanos()) / 1_000_000 + " ms";
        }
        if (view.outlivesItsLease(primary)) {
            return "its permission has run out, but nodes of it are at work, and take writes once they have"
                    + " elected one of them, until the agent beside that one has fenced it (start the agents"
                    + " of its nodes, or stop the nodes)";
        }
        if (!view.closingOver(primary)) {
            return "its permission has run out, and its agent has "
                    + (view.closedByNanos(primary) - view.nowNanos()) / 1_000_000
                    + " ms more to close it, since its commits wait for acknowledgements";
        }
        return "its peers may have permitted it to go on: one of "
                + String.join(", ", view.adopted().peers())
                + " must say that it does so no more";
    }

    /** Why the old primary can't be taking writes; null where that isn't sure. */
    static @Nullable String why(View view) {
        Group group = view.adopted();
        String primary = group.primary();
        Heard from = view.heardOf(primary);
        boolean original = from == null || !Holders.mayBeClone(view, from);
        if (original && view.primaryEnded()) {
            return "the process of " + primary + " has ended";
        }
        if (original && from != null && from.fenced(group.epoch())) {
            return primary + " is fenced";
        }
        return view.closedBySilence() ? "the permission of " + primary + " has run out" : null;
    }

    /** The member's report, if it takes no writes, has no input and isn't half a copy, whatever else it holds. Null if that isn't sure. */
    static @Nullable Heard cutOff(View view, @Nullable String member) {
        long epoch = view.adopted().epoch();
        Heard heard = member == null ? null : view.heardOf(member);
        if (heard == null || !view.in(ServerState.RUNNING, heard.sighting().member())) {
            return null;
        }
        Sighting s = heard.sighting();
        boolean asked = s.fencedEpoch() == epoch || s.sealedEpoch() == epoch;
        return asked && !s.writable() && !s.receiving() && !s.rebuilding() ? heard : null;
    }
}
