package org.haarbiter.master.core.hearing;

import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;

/** Finds reasons against the promotion of a member, whatever data it holds. Stateless. */
public final class Suitability {
    /** An agent has tried the other members' servers once its own server has run for this long. It tries them twice a minute. */
    private static final long TRIED_NANOS = Limits.nanos(60_000);

    private Suitability() {}

    /**
     * True if no operator, no agent setting and no server setting forbids the member's promotion. The server's settings may have changed
     * since it joined.
     */
    public static boolean electable(View view, Member member) {
        return unfit(view, member) == null;
    }

    /** The reason against a member's automatic promotion, whatever data it holds, with the remedy; null if there is none. */
    public static @Nullable String unfit(View view, Member member) {
        String forbidden = forbidden(view, member);
        return forbidden != null ? forbidden : worksAlone(view, member) ? null : unfitness(view, member);
    }

    /**
     * True if the member's only flaw is that it refuses the replicas' account, as every other possible candidate does. The member is
     * then better than no primary, since its writes may go on without acknowledgement.
     */
    private static boolean worksAlone(View view, Member member) {
        Heard last = view.heard().get(member.name());
        return view.adopted().policy().onNoAcknowledger() != OnNoAcknowledger.BLOCK
                && last != null
                && last.sighting().fitness().obstacles().isEmpty()
                && refusedEverywhere(view);
    }

    /** Why a member couldn't do a primary's work, as its own agent or those of the others have found; null where nothing is known. */
    public static @Nullable String unfitness(View view, Member member) {
        Heard last = view.heard().get(member.name());
        if (last != null && !last.sighting().fitness().obstacles().isEmpty()) {
            return last.sighting().fitness().obstacles().get(0).text();
        }
        Unreached why = unreached(view, member.name());
        return why == null ? null : "no replica could follow it: " + why.reason();
    }

    /** True unless a setting of the member's agent or server forbids its automatic promotion. */
    public static boolean allowedBySettings(View view, Member member) {
        Heard last = view.heard().get(member.name());
        // What the log has follows the settings while there is a primary: its peers are those that may be promoted.
        return last == null
                ? member.electable()
                : last.sighting().electable() && (member.electable() || view.primaryEnded());
    }

    /** The setting, order or unconfirmed address that forbids a member's automatic promotion; null if there is none. */
    public static @Nullable String forbidden(View view, Member member) {
        String name = member.name();
        if (!allowedBySettings(view, member)) {
            return "settings forbid its promotion (electable of its agent, replica-priority of Redis)";
        }
        if (view.adopted().outOfService(name)) {
            return "it is out of service (hactl unfence " + view.adopted().name() + " " + name
                    + " --reason ... ends it)";
        }
        if (view.adopted().maintenance().downtimes().containsKey(name)) {
            return "it is under maintenance";
        }
        return unconfirmedAddress(view, name);
    }

    /**
     * Why a member with a new address cannot be promoted, even by an operator; null if it has none. Replicas and DNS would go to the old
     * address, so the new primary would get neither clients nor acknowledgements.
     */
    public static @Nullable String unconfirmedAddress(View view, String name) {
        Heard last = view.heardOf(name);
        Member member = view.adopted().members().get(name);
        return last == null || member == null || !last.movedFrom(member)
                ? null
                : "its new address " + last.sighting().address()
                        + " is not confirmed (run 'hactl member confirm-address " + view.confirmScope(name)
                        + " --reason ...')";
    }

    /** The reason why no other member could follow the named member; null if some member could, or hasn't tried. */
    private static @Nullable Unreached unreached(View view, String name) {
        Unreached reason = null;
        for (String other : view.adopted().members().keySet()) {
            Heard last = view.heard().get(other);
            if (other.equals(name) || last == null || !view.fresh(other)) {
                continue;
            }
            if (other.equals(view.adopted().primary()) && cutOffFromPrimary(view, name)) {
                // What matters then is whether the other replicas can connect to it.
                continue;
            }
            Unreached found = last.sighting().fitness().unreached().get(name);
            boolean tried = view.in(ServerState.RUNNING, other)
                    && view.nowNanos() - last.since().stateNanos() >= TRIED_NANOS;
            if (found == null && tried) {
                return null;
            }
            reason = found == null ? reason : found;
        }
        return reason;
    }

    /**
     * True if the member is one of several replicas, and its agent cannot connect to the primary's server. Agents forget that result
     * when the primary's server exits, so every replica counts as cut off from then until the failover ends.
     */
    private static boolean cutOffFromPrimary(View view, String name) {
        Heard last = view.heard().get(name);
        Unreached why = last == null
                ? null
                : last.sighting().fitness().unreached().get(view.adopted().primary());
        boolean primaryFailed = view.adopted().phase() instanceof Phase.Sealing
                || !view.in(ServerState.RUNNING, view.adopted().primary());
        boolean cutOff = why == null ? primaryFailed : !why.refused();
        return cutOff && view.adopted().followers().size() > 1;
    }

    /**
     * True if every replica would refuse the others after taking over. Then the account that they log in with is at fault, not any
     * replica.
     */
    private static boolean refusedEverywhere(View view) {
        return view.reachableFollowers().stream().allMatch(follower -> {
            Unreached why = unreached(view, follower.name());
            return why != null && why.refused();
        });
    }

    /**
     * True if every follower runs, and the primary refuses the account that it logs in with. None of the followers comes back by itself
     * then.
     */
    public static boolean refusesItsFollowers(View view) {
        Group group = view.adopted();
        return !group.followers().isEmpty()
                && group.followers().stream().allMatch(follower -> {
                    Heard last = view.heard().get(follower.name());
                    Unreached why = last == null || !view.in(ServerState.RUNNING, follower.name())
                            ? null
                            : last.sighting().fitness().unreached().get(group.primary());
                    return why != null && why.refused();
                });
    }
}
