package org.haarbiter.master.core.commands;

import java.util.List;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.adoption.LogRecovery;
import org.haarbiter.master.core.rules.goals.TransitionEffects;
import org.haarbiter.master.core.rules.switchover.SwitchoverInitiator;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsNameConflicts;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PolicyEntries;
import org.haarbiter.master.core.state.policy.DrillPolicy;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.PromotionPolicy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.haarbiter.master.core.state.policy.SitePolicy;
import org.jspecify.annotations.Nullable;

/** Validates what all commands have in common, and the commands on a group as a whole. Stateless. */
public final class CommandValidator {
    private CommandValidator() {}

    /**
     * Returns a rejection if the reason, the group or a DNS name is unacceptable; otherwise null. The group may be
     * empty.
     */
    public static @Nullable CommandOutcome precheck(
            ClusterState state, SortedSet<String> groups, AdminCommand command, String group) {
        if (command.reason().isBlank()) {
            return CommandOutcome.rejected("a reason is required (--reason)");
        }
        boolean allowsUnknownGroup = command instanceof AdminCommand.DeleteGroup && state.releasedGroup(group) != null;
        if (!group.isEmpty() && !groups.contains(group) && !allowsUnknownGroup) {
            return CommandOutcome.rejected("no group '" + group + "' (known: " + String.join(", ", groups) + ")");
        }
        if (TransitionEffects.isDetaching(state, group)
                && !(command instanceof AdminCommand.Release || command instanceof AdminCommand.DeleteGroup)) {
            return CommandOutcome.rejected(
                    "group '" + group + "' is being released, and its primary may be writable without a lease"
                            + " (hactl release " + group + " completes that)");
        }
        String conflict = null;
        if (command instanceof AdminCommand.TrafficClassScoped scoped) {
            String name = scoped.trafficClass().name();
            conflict = DnsNameConflicts.forTrafficClass(state, name, group);
            conflict = conflict == null ? DnsNameConflicts.withEndpointGroup(state, name) : conflict;
        }
        return conflict == null ? null : CommandOutcome.rejected(conflict);
    }

    static CommandOutcome rejectNotAdopted(GroupSnapshot snapshot) {
        return CommandOutcome.rejected("group '" + snapshot.name() + "' is not adopted");
    }

    /** Returns a rejection if the group is not adopted or its log is outdated; otherwise null. */
    static @Nullable CommandOutcome rejectUnlessManaged(GroupSnapshot snapshot) {
        if (snapshot.group() == null) {
            return rejectNotAdopted(snapshot);
        }
        return LogRecovery.isOutdated(snapshot)
                ? CommandOutcome.rejected("the agents of group '" + snapshot.name()
                        + "' report decisions that are missing from the masters' log (hactl why " + snapshot.name()
                        + ")")
                : null;
    }

    static CommandOutcome pause(GroupSnapshot snapshot, AdminCommand.Pause command) {
        if (snapshot.group() == null && !snapshot.name().isEmpty()) {
            return rejectNotAdopted(snapshot);
        }
        String problem = Pause.problem(command.durationMillis());
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new FleetEntries.Paused(
                                snapshot.name(),
                                command.actor(),
                                command.reason(),
                                snapshot.timestampMillis(),
                                command.durationMillis()),
                        "paused"
                                + (command.durationMillis() == 0
                                        ? ""
                                        : " for " + DurationFormat.exact(command.durationMillis())));
    }

    static CommandOutcome clearCooldown(GroupSnapshot snapshot, Group group, AdminCommand command) {
        int failovers = group.history().consecutiveFailovers().count();
        return failovers == 0
                ? CommandOutcome.rejected("group '" + group.name() + "' has no cooldown to clear")
                : CommandOutcome.accepted(
                        new FleetEntries.CooldownCleared(
                                group.name(), command.actor(), command.reason(), snapshot.timestampMillis()),
                        "the cooldown of group '" + group.name() + "' is cleared (consecutive failovers: " + failovers
                                + ")");
    }

    static CommandOutcome acknowledgeWarning(GroupSnapshot snapshot, AdminCommand.AckWarning command) {
        ProblemCode code = Stream.of(ProblemCode.values())
                .filter(known -> known.name().equalsIgnoreCase(command.code()))
                .findFirst()
                .orElse(null);
        if (code == null) {
            return CommandOutcome.rejected("no problem code '" + command.code() + "' (hactl check shows the codes)");
        }
        if (code == ProblemCode.HOOK_FAILED) {
            Group group = snapshot.group();
            if (group == null || group.pendingHooks().lastFailed() == null) {
                return CommandOutcome.rejected(
                        code + " needs the name of a group whose hook has failed (hactl status)");
            }
        } else if (!code.canBeAcknowledged()) {
            List<String> allowed = Stream.of(ProblemCode.values())
                    .filter(ProblemCode::canBeAcknowledged)
                    .map(ProblemCode::name)
                    .sorted()
                    .toList();
            return CommandOutcome.rejected(
                    code + " cannot be acknowledged, because that could hide a later problem (must be one of "
                            + String.join(", ", allowed) + "; for a member under maintenance, start a downtime)");
        }
        String scope = snapshot.name().isEmpty() ? "the fleet" : "group '" + snapshot.name() + "'";
        if (command.clear() && snapshot.state().acknowledged().find(snapshot.name(), code) == null) {
            return CommandOutcome.rejected(code + " is not acknowledged for " + scope);
        }
        return CommandOutcome.accepted(
                new FleetEntries.WarningAcknowledged(
                        snapshot.name(),
                        code.name(),
                        command.clear(),
                        command.actor(),
                        command.reason(),
                        snapshot.timestampMillis()),
                "the warning " + code + (command.clear() ? " is no longer" : " is") + " acknowledged for " + scope);
    }

    static CommandOutcome resume(GroupSnapshot snapshot, AdminCommand.Resume command) {
        if (snapshot.group() == null && !snapshot.name().isEmpty()) {
            return rejectNotAdopted(snapshot);
        }
        Group group = snapshot.group();
        Pause existing = group == null
                ? snapshot.state().fleetPause()
                : group.maintenance().pause();
        String subject = group == null ? "the fleet" : "group '" + group.name() + "'";
        return existing == null
                ? CommandOutcome.rejected(subject + " is not paused")
                : CommandOutcome.accepted(
                        new FleetEntries.Resumed(
                                snapshot.name(), command.actor(), command.reason(), snapshot.timestampMillis()),
                        "resumed");
    }

    static CommandOutcome changePolicy(GroupSnapshot snapshot, Group group, AdminCommand.SetPolicy command) {
        if (!(group.phase() instanceof Phase.Steady)) {
            return SwitchoverInitiator.rejectInProgress(group);
        }
        Policy before = group.policy();
        PolicyResult result = applyPolicyChange(snapshot, group.protocol(), before, command.policy());
        Policy after = result.policy();
        if (after == null) {
            return CommandOutcome.rejected(result.problem());
        }
        for (String member : after.promotion().priorities().keySet()) {
            if (!group.members().containsKey(member)
                    && !before.promotion().priorities().containsKey(member)) {
                return SwitchoverInitiator.rejectUnknownMember(group, member);
            }
        }
        return after.equals(before)
                ? CommandOutcome.rejected("group '" + group.name() + "' already has this policy: "
                        + before.describe(group.protocol()) + "; all other settings have their defaults")
                : CommandOutcome.accepted(
                        new PolicyEntries.PolicyChanged(
                                group.name(),
                                group.epoch(),
                                after,
                                command.actor(),
                                command.reason(),
                                snapshot.timestampMillis()),
                        "group '" + group.name() + "' is " + after.describe(group.protocol()) + " (before: "
                                + before.describe(group.protocol()) + ")");
    }

    /** A policy with an operator's changes applied, or the reason why it is invalid. */
    private record PolicyResult(@Nullable Policy policy, String problem) {}

    private static PolicyResult applyPolicyChange(
            GroupSnapshot snapshot, ReplicationProtocol kind, Policy before, PolicyPatch patch) {
        CommandArguments.PolicyModes modes = CommandArguments.policyModes(patch);
        Durability durability = modes.durability() == null ? before.durability() : modes.durability();
        long maxLagMillis = patch.maxLagMillis() == null ? before.maxLagMillis() : patch.maxLagMillis();
        long maxLagTransactions =
                patch.maxLagTransactions() == null ? before.maxLagTransactions() : patch.maxLagTransactions();
        long priority = patch.priority() == null ? before.priority() : patch.priority();
        DrillPolicy drills = modes.drills() == null ? before.drills() : modes.drills();
        RebuildPolicy rebuild = modes.rebuild() == null ? before.rebuild() : modes.rebuild();
        String problem = Policy.problem(durability, maxLagMillis, maxLagTransactions, priority);
        if (problem == null) {
            problem = rebuild.problem(kind);
        }
        long maxPauseMillis = patch.maxPauseMillis() == null ? before.maxPauseMillis() : patch.maxPauseMillis();
        if (problem == null) {
            problem = pauseProblem(maxPauseMillis, snapshot.settings().leaseMillis(), durability, kind);
        }
        if (problem == null && drills == DrillPolicy.KILL && kind.streamed()) {
            problem =
                    "drills: kill is not supported for clustered members, which survive the loss of a node (must be none or switchover)";
        }
        if (problem == null) {
            problem = durability == Durability.BOUNDED && !kind.electsPrimary()
                    ? snapshot.settings().lagLimitProblem(maxLagMillis)
                    : DefaultPolicies.problem(kind, durability);
        }
        if (problem != null) {
            return new PolicyResult(null, problem);
        }
        return new PolicyResult(
                new Policy(
                        durability,
                        maxLagMillis,
                        maxLagTransactions,
                        modes.onNoSyncReplica() == null ? before.onNoSyncReplica() : modes.onNoSyncReplica(),
                        (int) priority,
                        drills,
                        applyPromotionChange(before.promotion(), patch, modes.sitePolicy()),
                        rebuild,
                        modes.survive() == null ? before.survive() : modes.survive(),
                        maxPauseMillis),
                "");
    }

    private static @Nullable String pauseProblem(
            long maxPauseMillis, int leaseMillis, Durability durability, ReplicationProtocol kind) {
        String value = "max-pause-millis is " + maxPauseMillis;
        if (maxPauseMillis < 0 || maxPauseMillis > leaseMillis) {
            return value + " (must be 0 to lease-millis = " + leaseMillis + ")";
        }
        return maxPauseMillis > 0 && (durability == Durability.LOSSLESS || kind.electsPrimary())
                ? value + " (must be 0): a lossless group or a Redis Cluster shard does not wait for a paused primary"
                : null;
    }

    private static PromotionPolicy applyPromotionChange(
            PromotionPolicy before, PolicyPatch patch, @Nullable SitePolicy sitePolicy) {
        TreeMap<String, Long> priorities = new TreeMap<>(before.priorities());
        if (patch.promotionPriorities() != null) {
            priorities.putAll(patch.promotionPriorities());
        }
        return new PromotionPolicy(
                Objects.requireNonNullElse(sitePolicy, before.sitePolicy()),
                Objects.requireNonNullElse(patch.catchUpTimeoutMillis(), before.catchUpTimeoutMillis()),
                priorities);
    }

    static CommandOutcome delete(GroupSnapshot snapshot, AdminCommand command) {
        String name = snapshot.name();
        Group group = snapshot.group();
        if (group != null) {
            TreeSet<String> members = new TreeSet<>(group.members().keySet());
            members.addAll(snapshot.reports().keySet());
            String stillActive = stillActiveReason(snapshot, members);
            return stillActive != null
                    ? CommandOutcome.rejected("group '" + name + "' cannot be deleted: " + stillActive)
                    : CommandOutcome.accepted(
                            new MemberEntries.GroupDeleted(
                                    name, group.epoch(), command.actor(), command.reason(), snapshot.timestampMillis()),
                            "group '" + name + "' is deleted" + dnsRemoval(group));
        }
        Group released = snapshot.state().releasedGroup(name);
        if (released != null) {
            return CommandOutcome.accepted(
                    new MemberEntries.GroupDeleted(
                            name, 0, command.actor(), command.reason(), snapshot.timestampMillis()),
                    "the released group '" + name + "' is listed until ten minutes after its last agent stops"
                            + dnsRemoval(released));
        }
        return CommandOutcome.rejected(
                "group '" + name
                        + "' is not adopted and is listed only because its agents report it; it expires ten minutes after the last agent stops");
    }

    private static String dnsRemoval(Group group) {
        return group.dns().publishedEpoch() > 0 ? "; its DNS records will be removed" : "";
    }

    /**
     * The reason why the members cannot be considered gone: their agents are reporting or have not timed out yet. Null
     * if they are gone.
     */
    static @Nullable String stillActiveReason(GroupSnapshot snapshot, SortedSet<String> members) {
        List<String> reporting = members.stream().filter(snapshot::isFresh).toList();
        if (!reporting.isEmpty()) {
            return (reporting.size() == 1 ? "the agent of " : "agents of ") + String.join(", ", reporting)
                    + (reporting.size() == 1 ? " still reports" : " still report")
                    + " and would add it again immediately (first stop ha-agent there permanently)";
        }
        return members.stream()
                        .allMatch(member -> snapshot.isUnreachable(member)
                                && !snapshot.activeClusters().contains(member))
                ? null
                : "it is not known yet whether its agents have stopped (retry in a few seconds)";
    }
}
