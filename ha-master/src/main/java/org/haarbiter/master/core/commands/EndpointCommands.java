package org.haarbiter.master.core.commands;

import java.util.Objects;
import org.haarbiter.master.core.rules.CommandOutcome;
import org.haarbiter.master.core.state.CheckedEndpoint;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.DnsNameConflicts;
import org.haarbiter.master.core.state.EndpointGroup;
import org.jspecify.annotations.Nullable;

/** Judges operators' commands about groups of endpoints. A refusal says what is wrong and changes nothing. */
final class EndpointCommands {
    private EndpointCommands() {}

    private static CommandOutcome unknownGroup(ClusterState state, String name) {
        return CommandOutcome.rejected("no group of endpoints '" + name + "'"
                + (state.endpoints().isEmpty()
                        ? " (there is none)"
                        : " (known: " + String.join(", ", state.endpoints().keySet()) + ")"));
    }

    static CommandOutcome remove(ClusterState state, Command.RemoveEndpoints command, long timestampMillis) {
        EndpointGroup existing = state.endpoints().get(command.name());
        return existing == null
                ? unknownGroup(state, command.name())
                : CommandOutcome.accepted(
                        new DnsEntries.EndpointGroupRemoved(
                                command.name(), command.actor(), command.reason(), timestampMillis),
                        "removed: " + existing.describe());
    }

    static CommandOutcome set(ClusterState state, Command.SetEndpoints command, long timestampMillis) {
        EndpointGroup before = state.endpoints().get(command.name());
        String problem = before == null ? DnsNameConflicts.forEndpointGroup(state, command.name()) : null;
        int otherCount = state.endpoints().values().stream()
                .filter(group -> !group.name().equals(command.name()))
                .mapToInt(group -> group.endpoints().size())
                .sum();
        int total = otherCount + command.desired().endpoints().size();
        if (problem == null && total > EndpointGroup.MAX_TOTAL_ENDPOINTS) {
            problem = "endpoints: " + total + " with those of other groups (must be at most "
                    + EndpointGroup.MAX_TOTAL_ENDPOINTS + " in all)";
        }
        EndpointGroup after =
                command.desired().mergedWith(before, before == null ? 0 : before.setIndex(), timestampMillis);
        if (problem == null) {
            problem = after.problem();
        }
        if (problem == null && after.equals(before)) {
            problem = "the group of endpoints '" + command.name() + "' is that already";
        }
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new DnsEntries.EndpointGroupSet(
                                command.desired(), command.actor(), command.reason(), timestampMillis),
                        "set: " + after.describe());
    }

    static CommandOutcome override(ClusterState state, Command.OverrideEndpoint command, long timestampMillis) {
        EndpointGroup group = state.endpoints().get(command.name());
        if (group == null) {
            return unknownGroup(state, command.name());
        }
        String endpoint = command.endpoint();
        CheckedEndpoint existing = group.endpoints().get(endpoint);
        if (existing == null) {
            return CommandOutcome.rejected(Objects.requireNonNull(group.overrideProblem(endpoint, null)));
        }
        CheckedEndpoint.ManualOverride before = existing.state().override();
        CheckedEndpoint.OverrideMode desired = desiredMode(command.action(), existing);
        CheckedEndpoint.OverrideMode current = before == null ? null : before.mode();
        String rejection = rejection(command.action(), desired, current, endpoint);
        if (rejection != null) {
            return CommandOutcome.rejected(rejection);
        }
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
                endpoint + " is " + (desired == null ? "left to the checks again" : desired.describe()) + "; '"
                        + group.name()
                        + "' leads to " + String.join(", ", after.served())
                        + (desired != null && desired.excludes() && eligibleCount < group.minHealthy()
                                ? ". That is fewer than min-healthy, " + group.minHealthy()
                                        + ": nobody more is taken out by the checks"
                                : ""));
    }

    private static CheckedEndpoint.@Nullable OverrideMode desiredMode(
            Command.EndpointAction action, CheckedEndpoint existing) {
        return switch (action) {
            case DRAIN -> CheckedEndpoint.OverrideMode.DRAINED;
            case FREEZE ->
                existing.state().served()
                        ? CheckedEndpoint.OverrideMode.HELD_IN
                        : CheckedEndpoint.OverrideMode.HELD_OUT;
            case FORCE_UP -> CheckedEndpoint.OverrideMode.HELD_IN;
            case FORCE_DOWN -> CheckedEndpoint.OverrideMode.HELD_OUT;
            case UNDRAIN, CLEAR -> null;
        };
    }

    private static @Nullable String rejection(
            Command.EndpointAction action,
            CheckedEndpoint.@Nullable OverrideMode desired,
            CheckedEndpoint.@Nullable OverrideMode current,
            String endpoint) {
        boolean drained = current == CheckedEndpoint.OverrideMode.DRAINED;
        return switch (action) {
            case UNDRAIN ->
                drained ? null : endpoint + " isn't drained" + (current == null ? "" : ", it is " + current.describe());
            case CLEAR ->
                current == null || drained ? endpoint + " isn't held" + (drained ? ", it is drained" : "") : null;
            case DRAIN -> drained ? endpoint + " is drained already" : null;
            case FREEZE, FORCE_UP, FORCE_DOWN ->
                drained
                        ? endpoint + " is drained (undrain it first)"
                        : current != null && current == desired
                                ? endpoint + " is " + current.describe() + " already"
                                : null;
        };
    }
}
