package org.haarbiter.master.core.commands;

import java.util.Objects;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.DnsNameConflicts;
import org.jspecify.annotations.Nullable;

/** Validates commands on endpoint groups. Stateless. */
final class EndpointCommands {
    private EndpointCommands() {}

    /** The manual overrides of an endpoint. */
    enum Action {
        /** No clients are sent to the endpoint. */
        DRAIN,
        /** Ends the drain. */
        UNDRAIN,
        /** Pins the endpoint to its current state, up or down. */
        FREEZE,
        /** Forces the endpoint up. */
        FORCE_UP,
        /** Forces the endpoint down. */
        FORCE_DOWN,
        /** Clears {@code FREEZE}, {@code FORCE_UP} or {@code FORCE_DOWN}. */
        CLEAR
    }

    private static CommandOutcome unknownGroup(ClusterState state, String name) {
        return CommandOutcome.rejected("no endpoint group '" + name + "'"
                + (state.endpoints().isEmpty()
                        ? " (there is none)"
                        : " (known: " + String.join(", ", state.endpoints().keySet()) + ")"));
    }

    static CommandOutcome remove(ClusterState state, AdminCommand.RemoveEndpoints command, long timestampMillis) {
        EndpointGroup existing = state.endpoints().get(command.group());
        return existing == null
                ? unknownGroup(state, command.group())
                : CommandOutcome.accepted(
                        new DnsEntries.EndpointGroupRemoved(
                                command.group(), command.actor(), command.reason(), timestampMillis),
                        "removed: " + existing.describe());
    }

    static CommandOutcome set(ClusterState state, AdminCommand.SetEndpoints command, long timestampMillis) {
        EndpointGroup desired = CommandArguments.endpointGroup(command);
        EndpointGroup before = state.endpoints().get(command.group());
        String problem = before == null ? DnsNameConflicts.forEndpointGroup(state, command.group()) : null;
        int otherCount = state.endpoints().values().stream()
                .filter(group -> !group.name().equals(command.group()))
                .mapToInt(group -> group.endpoints().size())
                .sum();
        int total = otherCount + desired.endpoints().size();
        if (problem == null && total > EndpointGroup.MAX_TOTAL_ENDPOINTS) {
            problem = "endpoints: " + total + " including those of other groups (must be at most "
                    + EndpointGroup.MAX_TOTAL_ENDPOINTS + " in total)";
        }
        EndpointGroup after = desired.mergedWith(before, before == null ? 0 : before.setIndex(), timestampMillis);
        if (problem == null) {
            problem = after.problem();
        }
        if (problem == null && after.equals(before)) {
            problem = "endpoint group '" + command.group() + "' already has these settings";
        }
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new DnsEntries.EndpointGroupSet(desired, command.actor(), command.reason(), timestampMillis),
                        "set: " + after.describe());
    }

    static CommandOutcome override(
            ClusterState state, AdminCommand.EndpointScoped command, Action action, long timestampMillis) {
        EndpointGroup group = state.endpoints().get(command.group());
        if (group == null) {
            return unknownGroup(state, command.group());
        }
        String endpoint = command.member();
        CheckedEndpoint existing = group.endpoints().get(endpoint);
        if (existing == null) {
            return CommandOutcome.rejected(Objects.requireNonNull(group.overrideProblem(endpoint, null)));
        }
        CheckedEndpoint.ManualOverride before = existing.state().override();
        CheckedEndpoint.OverrideMode desired = desiredMode(action, existing);
        CheckedEndpoint.OverrideMode current = before == null ? null : before.mode();
        String rejection = rejection(action, desired, current, endpoint);
        return rejection != null
                ? CommandOutcome.rejected(rejection)
                : replaceOverride(group, command, desired, timestampMillis);
    }

    /** Replaces the override of an existing endpoint, whatever it is; a null mode clears it. */
    static CommandOutcome replaceOverride(
            EndpointGroup group,
            AdminCommand.EndpointScoped command,
            CheckedEndpoint.@Nullable OverrideMode desired,
            long timestampMillis) {
        String endpoint = command.member();
        CheckedEndpoint.ManualOverride override = desired == null
                ? null
                : new CheckedEndpoint.ManualOverride(desired, command.actor(), command.reason(), timestampMillis);
        String problem = group.overrideProblem(endpoint, override);
        if (problem != null) {
            return CommandOutcome.rejected(problem);
        }
        EndpointGroup after = group.withOverride(endpoint, override);
        long eligibleCount = after.endpoints().values().stream()
                .filter(CheckedEndpoint::isEligible)
                .count();
        return CommandOutcome.accepted(
                new DnsEntries.EndpointOverridden(
                        group.name(), endpoint, override, command.actor(), command.reason(), timestampMillis),
                endpoint + " is " + (desired == null ? "controlled by health checks again" : desired.describe()) + "; '"
                        + group.name() + "' resolves to " + String.join(", ", after.served())
                        + (desired != null && desired.excludes() && eligibleCount < group.minHealthy()
                                ? ". That is fewer than min-healthy, " + group.minHealthy()
                                        + ", so health checks will remove no further endpoints"
                                : ""));
    }

    private static CheckedEndpoint.@Nullable OverrideMode desiredMode(Action action, CheckedEndpoint existing) {
        return switch (action) {
            case DRAIN -> CheckedEndpoint.OverrideMode.DRAINED;
            case FREEZE ->
                existing.state().served()
                        ? CheckedEndpoint.OverrideMode.FORCED_UP
                        : CheckedEndpoint.OverrideMode.FORCED_DOWN;
            case FORCE_UP -> CheckedEndpoint.OverrideMode.FORCED_UP;
            case FORCE_DOWN -> CheckedEndpoint.OverrideMode.FORCED_DOWN;
            case UNDRAIN, CLEAR -> null;
        };
    }

    private static @Nullable String rejection(
            Action action,
            CheckedEndpoint.@Nullable OverrideMode desired,
            CheckedEndpoint.@Nullable OverrideMode current,
            String endpoint) {
        boolean drained = current == CheckedEndpoint.OverrideMode.DRAINED;
        return switch (action) {
            case UNDRAIN ->
                drained
                        ? null
                        : endpoint + " is not drained" + (current == null ? "" : "; it is " + current.describe());
            case CLEAR ->
                current == null || drained
                        ? endpoint + " is not forced up or down" + (drained ? "; it is drained" : "")
                        : null;
            case DRAIN -> drained ? endpoint + " is already drained" : null;
            case FREEZE, FORCE_UP, FORCE_DOWN ->
                drained
                        ? endpoint + " is drained (undrain it first)"
                        : current != null && current == desired ? endpoint + " is already " + current.describe() : null;
        };
    }
}
