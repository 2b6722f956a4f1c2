package org.haarbiter.master.core.commands;

import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.DnsRecordSpec;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.Change;
import org.haarbiter.master.core.state.ChangeEntries;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Setting;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/**
 * Validates undos, release markers and the commands of the change freeze. An undo is validated as the ordinary command
 * that restores the earlier value. Stateless.
 */
public final class ChangeCommands {
    private static final int MAX_RELEASE_NAME_LENGTH = 100;

    private ChangeCommands() {}

    /** The command that reverses the change, if this is an undo that is possible; otherwise the command itself. */
    public static AdminCommand resolve(ClusterState state, AdminCommand command) {
        if (!(command instanceof AdminCommand.Undo undo)
                || undo.reason().isBlank()
                || state.changes().undoProblem(undo.id(), state) != null) {
            return command;
        }
        return Objects.requireNonNull(reverse(
                Objects.requireNonNull(state.changes().find(undo.id())),
                undo.actor(),
                "undo of change " + undo.id() + ": " + undo.reason()));
    }

    /** True if the change needed the admin role, and so does its undo. False for a change that has no undo. */
    public static boolean undoNeedsAdmin(Change change) {
        return reverse(change, "", "") instanceof AdminCommand.AdminOnly;
    }

    /** The command that restores the value from before the change; null if such changes have no undo. */
    static @Nullable AdminCommand reverse(Change change, String actor, String reason) {
        Setting before = change.reversible() ? change.before() : null;
        return switch (before) {
            case Setting.GroupPolicy old
            when change.after() instanceof Setting.GroupPolicy current ->
                new AdminCommand.SetPolicy(old.group(), patch(current.policy(), old.policy()), actor, reason);
            case Setting.Shared old
            when change.after() instanceof Setting.Shared current -> {
                TreeMap<String, String> values = new TreeMap<>(old.values());
                current.values().keySet().forEach(key -> values.putIfAbsent(key, ""));
                yield new AdminCommand.SetConfig(values, 0, actor, reason);
            }
            case Setting.Primary old -> new AdminCommand.Switchover(old.group(), old.member(), 0, 0, actor, reason);
            case Setting.TrafficRule old -> {
                TrafficClass rule = old.rule();
                TrafficClassSpec spec = new TrafficClassSpec(
                        old.name(),
                        CommandArguments.label(rule.target()),
                        List.copyOf(rule.pinnedMembers()),
                        CommandArguments.label(rule.fallback()));
                yield rule.equals(TrafficClass.REMOVED)
                        ? new AdminCommand.RemoveTrafficClass(old.group(), spec, actor, reason)
                        : new AdminCommand.SetTrafficClass(old.group(), spec, actor, reason);
            }
            case Setting.Records old -> {
                StaticRecords set = old.records();
                DnsRecordSpec spec =
                        new DnsRecordSpec(set.name(), set.type(), set.region(), set.ttlSeconds(), set.values());
                yield set.values().isEmpty()
                        ? new AdminCommand.RemoveRecords(spec, actor, reason)
                        : new AdminCommand.SetRecords(spec, actor, reason);
            }
            case Setting.Endpoints old ->
                old.group() == null
                        ? new AdminCommand.RemoveEndpoints(old.name(), actor, reason)
                        : new AdminCommand.SetEndpoints(
                                old.name(), CommandArguments.toSpec(old.group()), actor, reason);
            case Setting.EndpointOverride old
            when change.after() instanceof Setting.EndpointOverride current ->
                restoreOverride(old, current.mode() == CheckedEndpoint.OverrideMode.DRAINED, actor, reason);
            // The change has no later value of the same kind to compare the earlier one with.
            case Setting.GroupPolicy _, Setting.Shared _, Setting.EndpointOverride _, Setting.Described _ -> null;
            case null -> null;
        };
    }

    private static AdminCommand restoreOverride(
            Setting.EndpointOverride old, boolean drained, String actor, String reason) {
        CheckedEndpoint.OverrideMode mode = old.mode();
        if (mode == null) {
            return drained
                    ? new AdminCommand.UndrainEndpoint(old.group(), old.endpoint(), actor, reason)
                    : new AdminCommand.ClearEndpointOverride(old.group(), old.endpoint(), actor, reason);
        }
        return switch (mode) {
            case DRAINED -> new AdminCommand.DrainEndpoint(old.group(), old.endpoint(), actor, reason);
            case FORCED_UP -> new AdminCommand.OverrideEndpointUp(old.group(), old.endpoint(), actor, reason);
            case FORCED_DOWN -> new AdminCommand.OverrideEndpointDown(old.group(), old.endpoint(), actor, reason);
        };
    }

    private static PolicyPatch patch(Policy from, Policy to) {
        TreeMap<String, Long> priorities = new TreeMap<>(from.promotion().priorities());
        priorities.replaceAll((member, priority) -> PolicyPatch.DEFAULT_PROMOTION_PRIORITY);
        priorities.putAll(to.promotion().priorities());
        return new PolicyPatch(
                CommandArguments.label(to.durability()),
                to.maxLagMillis(),
                to.maxLagTransactions(),
                CommandArguments.label(to.onNoSyncReplica()),
                (long) to.priority(),
                CommandArguments.label(to.drills()),
                CommandArguments.label(to.promotion().sitePolicy()),
                to.promotion().catchUpTimeoutMillis(),
                priorities,
                CommandArguments.label(to.rebuild()),
                CommandArguments.label(to.survive()),
                to.maxPauseMillis());
    }

    /** Rejects an undo for which {@link #resolve} has no command. */
    static CommandOutcome rejectUndo(ClusterState state, AdminCommand.Undo command) {
        return CommandOutcome.rejected(Objects.requireNonNull(state.changes().undoProblem(command.id(), state)));
    }

    /**
     * Returns the outcome of an undo.
     *
     * @param reverse the result of {@link #resolve}
     * @param validate validates the reverse command like any other
     */
    static CommandOutcome undo(
            ClusterState state,
            AdminCommand.Undo undo,
            AdminCommand reverse,
            Supplier<CommandOutcome> validate,
            long timestampMillis) {
        Change change = Objects.requireNonNull(state.changes().find(undo.id()));
        // Unlike an ordinary override, an undo may replace a drain.
        CommandOutcome outcome = change.before() instanceof Setting.EndpointOverride old
                ? EndpointCommands.replaceOverride(
                        Objects.requireNonNull(state.endpoints().get(old.group())),
                        (AdminCommand.EndpointScoped) reverse,
                        old.mode(),
                        timestampMillis)
                : validate.get();
        LogEntry entry = outcome.entry();
        if (entry == null) {
            return CommandOutcome.rejected("change " + undo.id() + " cannot be undone now: " + outcome.message());
        }
        if (change.before() instanceof Setting.Endpoints old && old.group() != null) {
            // A command has no overrides. An endpoint that was drained when it was removed must not get clients.
            entry = new DnsEntries.EndpointGroupSet(old.group(), reverse.actor(), reverse.reason(), timestampMillis);
        }
        String message = "undo of change " + undo.id() + ": " + outcome.message();
        Change.Request request = new Change.Request(
                AdminCommandBinder.action(undo),
                change.request().group(),
                undo.actor(),
                undo.reason(),
                message,
                undo.id());
        return CommandOutcome.accepted(new ChangeEntries.ChangeRequested(request, false, entry), message);
    }

    /**
     * Returns the outcome of an accepted command: its entry, wrapped so that it is recorded, or the freeze's rejection.
     */
    static CommandOutcome recorded(
            ClusterState state, AdminCommand command, LogEntry entry, String message, boolean planned) {
        String problem = planned ? state.changes().freezeProblem(entry.timestampMillis()) : null;
        if (problem != null) {
            return CommandOutcome.rejected(problem);
        }
        Change.Request request = new Change.Request(
                AdminCommandBinder.action(command),
                Objects.requireNonNullElse(command.group(), ""),
                command.actor(),
                command.reason(),
                message,
                0);
        return CommandOutcome.accepted(new ChangeEntries.ChangeRequested(request, planned, entry), message);
    }

    static void checkMarker(AdminCommand.MarkRelease command) {
        int length = command.name().length();
        if (length > MAX_RELEASE_NAME_LENGTH) {
            throw new InvalidCommandException(
                    "name", length + " characters (must be at most " + MAX_RELEASE_NAME_LENGTH + ")");
        }
    }

    static CommandOutcome mark(ClusterState state, AdminCommand.MarkRelease command, long timestampMillis) {
        String group = Objects.requireNonNullElse(command.group(), "");
        if (!group.isEmpty() && state.group(group) == null && !state.endpoints().containsKey(group)) {
            return CommandOutcome.rejected("no group '" + group + "' (must be an adopted group or an endpoint group)");
        }
        return CommandOutcome.accepted(
                new ChangeEntries.ReleaseMarked(
                        command.name(), group, command.actor(), command.reason(), timestampMillis),
                "release " + command.name());
    }

    static CommandOutcome freeze(AdminCommand.Freeze command, long timestampMillis) {
        long durationMillis = command.durationMillis();
        String problem = Pause.problem(durationMillis);
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new ChangeEntries.Frozen(command.actor(), command.reason(), timestampMillis, durationMillis),
                        "planned changes are frozen"
                                + (durationMillis == 0 ? "" : " for " + DurationFormat.exact(durationMillis)));
    }

    static CommandOutcome unfreeze(ClusterState state, AdminCommand.Unfreeze command, long timestampMillis) {
        return state.changes().freeze() == null
                ? CommandOutcome.rejected("changes are not frozen")
                : CommandOutcome.accepted(
                        new ChangeEntries.Unfrozen(false, command.actor(), command.reason(), timestampMillis),
                        "planned changes are allowed again");
    }
}
