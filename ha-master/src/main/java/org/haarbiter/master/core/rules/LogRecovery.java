package org.haarbiter.master.core.rules;

import java.util.List;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.master.core.hearing.EpochReports;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Peering;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/** Protects a group from a log that went back in time, and brings the log up to date from the agents' reports. Stateless. */
public final class LogRecovery {
    private LogRecovery() {}

    /** True if an agent of the adopted group knows a decision that the log lacks. */
    public static boolean outdated(View view) {
        Group group = view.group();
        return group != null && !view.said().epochs().unknownTo(group).isEmpty();
    }

    /** {@link Rule#LOG_OUTDATED}. */
    static Verdict check(View view) {
        Group group = view.adopted();
        EpochReports epochs = view.said().epochs();
        SortedMap<String, EpochStamp> unknown = epochs.unknownTo(group);
        if (unknown.isEmpty()) {
            return epochs.confirms(group) ? new Pass("no agent knows more than the log") : unconfirmed(view, group);
        }
        EpochStamp newest = EpochReports.newest(unknown);
        String fact =
                "the masters have an older state than the agents, as after a restore from a backup: the log has epoch "
                        + group.epoch() + " with primary " + group.primary() + ", but lacks the decisions known to "
                        + unknown.entrySet().stream()
                                .map(each -> each.getKey() + " (" + describe(each.getValue()) + ")")
                                .collect(Collectors.joining(", "));
        // A primary that is still writable after this time has a lease from all its peers.
        long settleNanos = 2
                * Limits.nanos(
                        Math.max(view.limits().leaseMillis(), view.limits().silenceMillis()));
        long sinceNanos =
                Math.max(epochs.lastChangeNanos(group), view.leadership().listeningSinceNanos());
        if (view.nowNanos() - sinceNanos < settleNanos) {
            return new Hold(
                    fact + "; the masters wait two leases to rule out that other masters manage the group",
                    new Advice(
                            "Wait: the masters normally catch up automatically. If this persists, other masters respond to the"
                                    + " agents: remove either those or these from the agents' settings.",
                            ""));
        }
        Heard primary = view.heardOf(newest.primary());
        String gap =
                primary == null ? "no running member is known to be the primary" : gapInProof(view, primary, newest);
        if (primary != null && gap == null) {
            return Adoption.adopt(view, primary, false, Rule.LOG_OUTDATED.by(), fact);
        }
        Advice promote = view.in(ServerState.RUNNING, newest.primary())
                ? Advice.run(
                        "To continue with the newest primary and give up any data that only other members have",
                        "promote " + group.name() + " " + newest.primary() + " --accept-data-loss")
                : new Advice(
                        "Or name the member with the newest data: 'hactl promote " + group.name()
                                + " MEMBER --reason ...'.",
                        "");
        return new Hold(fact + "; " + gap, promote.after("Start the servers and agents of all members."));
    }

    private static Hold unconfirmed(View view, Group group) {
        SortedMap<String, EpochStamp> stamps = view.said().epochs().stamps();
        List<String> missing = group.members().keySet().stream()
                .filter(member -> !stamps.containsKey(member))
                .toList();
        Advice promote = Advice.adopts(view, "", "If no other member has newer data");
        return new Hold(
                "too few agents have reported since this master started to rule out a newer epoch than " + group.epoch()
                        + ", which a log restored from a backup would lack",
                promote.after("Start the agents of " + String.join(", ", missing) + "."));
    }

    static String describe(EpochStamp stamp) {
        return "epoch " + stamp.epoch()
                + (stamp.primary().isEmpty() ? ", during a switch" : ", primary " + stamp.primary());
    }

    /** Why it is not proved that the primary of the newest unknown stamp has all data and is the only writer; null if it is. */
    private static @Nullable String gapInProof(View view, Heard primary, EpochStamp newest) {
        Group group = view.adopted();
        EpochReports epochs = view.said().epochs();
        String name = newest.primary();
        if (!view.in(ServerState.RUNNING, name) || primary.sighting().rebuilding()) {
            return name + " is not running with complete data";
        }
        TreeSet<String> others = new TreeSet<>(group.members().keySet());
        SortedMap<String, EpochStamp> stamps = epochs.stamps();
        others.addAll(stamps.keySet());
        others.remove(name);
        for (String other : others) {
            EpochStamp stamp = stamps.getOrDefault(other, EpochStamp.NONE);
            if (stamp.epoch() >= newest.epoch()
                    && !stamp.primary().isEmpty()
                    && !stamp.primary().equals(name)) {
                return "the histories have diverged: " + other + " knows " + describe(stamp);
            }
            Heard heard = view.heardOf(other);
            if (heard != null && view.fresh(other) && heard.sighting().writable()) {
                return other + " is writable";
            }
        }
        // A single faulty or compromised agent must not be able to make its own server the primary.
        if (!name.equals(group.primary())
                && others.size() > 1
                && others.stream()
                        .noneMatch(other -> stamps.getOrDefault(other, EpochStamp.NONE)
                                .primary()
                                .equals(name))) {
            return "no other member confirms that " + name + " is the primary";
        }
        boolean leasedByPeers = epochs.unknownTo(group).containsKey(name);
        if (primary.sighting().openEpoch() == newest.epoch() && (leasedByPeers || epochs.enoughReported(group))) {
            return otherWriter(view, primary);
        }
        if (!primary.sighting().historyComplete()) {
            return name + " was restarted and may have lost acknowledged writes";
        }
        if (!primary.applied().covers(primary.received()) && !primary.sighting().writable()) {
            return name + " has not applied all that it received";
        }
        // A primary that was only fenced because a peer is down has lost nothing, and need not wait for that peer.
        boolean onlyFenced = primary.sighting().fencedEpoch() == newest.epoch()
                && primary.since().stateNanos() == primary.since().firstNanos()
                && askingPeers(primary)
                && epochs.enoughReported(group);
        for (String other : others) {
            Heard heard = view.heardOf(other);
            if (heard == null || !view.in(ServerState.RUNNING, other)) {
                if (!onlyFenced) {
                    return name + " has no lease, and the data of " + other + " is unknown";
                }
            } else if (!primary.received().covers(heard.received())) {
                return other + " has data that " + name + " is not known to have";
            }
        }
        return otherWriter(view, primary);
    }

    /** True if the member's agent still has a primary's goal, and so keeps asking its peers for a lease. */
    private static boolean askingPeers(Heard member) {
        return !member.sighting().peering().list().isEmpty();
    }

    /** Why another member may take writes under a lease although it is not seen doing so; null if none can. */
    public static @Nullable String otherWriter(View view, Heard target) {
        Group group = view.group();
        String name = target.sighting().member();
        if (group != null && !group.primary().equals(name) && !view.closingOver(group.primary())) {
            return "the lease of " + group.primary() + " has not expired yet";
        }
        if (target.sighting().openEpoch() == 0) {
            for (Heard heard : view.heard().values()) {
                Peering peering = heard.sighting().peering();
                boolean toTarget =
                        askingPeers(target) && peering.stamp().primary().equals(name);
                if (view.fresh(heard.sighting().member()) && peering.promised() && !toTarget) {
                    return "a lease that the agent of " + heard.sighting().member()
                            + " granted to a primary may still be valid";
                }
            }
        }
        return null;
    }

    /**
     * Restricts a goal while {@link EpochReports#blocks} holds. No replica gets a goal, so none is repointed or resynchronized. A primary
     * that the log does not know continues on its peers' leases. The log's primary is fenced if a member knows that it was replaced.
     *
     * @param goal the member's goal according to the log
     * @return null if the member gets no answer
     */
    public static @Nullable Goal restrict(Goal goal, Group group, Heard member, EpochReports epochs) {
        String name = member.sighting().member();
        SortedMap<String, EpochStamp> unknown = epochs.unknownTo(group);
        if (!name.equals(group.primary()) || unknown.containsKey(name)) {
            return null;
        }
        unknown.keySet().retainAll(group.members().keySet());
        if (!unknown.isEmpty() && !EpochReports.newest(unknown).primary().equals(name)) {
            // An agent that has had no goal cannot open its server, which may be replicating from the newer primary.
            return member.sighting().writable() || member.sighting().acceptedEpoch() > 0
                    ? Goals.fenced(goal.term(), group, "other members know a decision that the masters' log lacks")
                            .withStamp(group.stamp())
                    : null;
        }
        return goal.role() == Role.PRIMARY && member.sighting().writable() ? goal : null;
    }
}
