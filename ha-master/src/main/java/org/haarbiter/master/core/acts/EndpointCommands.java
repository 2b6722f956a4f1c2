package org.haarbiter.master.core.acts;

import java.util.Objects;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.state.CheckedEndpoint;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.NameEntries;
import org.haarbiter.master.core.state.TakenNames;
import org.jspecify.annotations.Nullable;

/** Judges operators' commands about groups of endpoints. A refusal says what is wrong and changes nothing. */
final class EndpointCommands {
    private EndpointCommands() {}

    private static Outcome unknown(ClusterState state, String name) {
        return Outcome.refused("no group of endpoints '" + name + "'"
                + (state.endpoints().isEmpty()
                        ? " (there is none)"
                        : " (known: " + String.join(", ", state.endpoints().keySet()) + ")"));
    }

    static Outcome remove(ClusterState state, Command.RemoveEndpoints command, long wallMillis) {
        EndpointGroup present = state.endpoints().get(command.name());
        return present == null
                ? unknown(state, command.name())
                : Outcome.accepted(
                        new NameEntries.EndpointGroupRemoved(
                                command.name(), command.by(), command.reason(), wallMillis),
                        "removed: " + present.words());
    }

    static Outcome set(ClusterState state, Command.SetEndpoints command, long wallMillis) {
        EndpointGroup before = state.endpoints().get(command.name());
        String problem = before == null ? TakenNames.nameProblem(state, command.name()) : null;
        int others = state.endpoints().values().stream()
                .filter(group -> !group.name().equals(command.name()))
                .mapToInt(group -> group.endpoints().size())
                .sum();
        int all = others + command.wanted().endpoints().size();
        if (problem == null && all > EndpointGroup.MOST_IN_ALL) {
            problem = "endpoints: " + all + " with those of other groups (must be at most " + EndpointGroup.MOST_IN_ALL
                    + " in all)";
        }
        EndpointGroup after = command.wanted().after(before, before == null ? 0 : before.setIndex(), wallMillis);
        if (problem == null) {
            problem = after.problem();
        }
        if (problem == null && after.equals(before)) {
            problem = "the group of endpoints '" + command.name() + "' is that already";
        }
        return problem != null
                ? Outcome.refused(problem)
                : Outcome.accepted(
                        new NameEntries.EndpointGroupSet(command.wanted(), command.by(), command.reason(), wallMillis),
                        "set: " + after.words());
    }

    static Outcome order(ClusterState state, Command.OrderEndpoint command, long wallMillis) {
        EndpointGroup group = state.endpoints().get(command.name());
        if (group == null) {
            return unknown(state, command.name());
        }
        String endpoint = command.endpoint();
        CheckedEndpoint present = group.endpoints().get(endpoint);
        if (present == null) {
            return Outcome.refused(Objects.requireNonNull(group.orderProblem(endpoint, null)));
        }
        CheckedEndpoint.ByHand before = present.state().byHand();
        CheckedEndpoint.Order wanted = wanted(command.act(), present);
        CheckedEndpoint.Order is = before == null ? null : before.order();
        String refusal = refusal(command.act(), wanted, is, endpoint);
        if (refusal != null) {
            return Outcome.refused(refusal);
        }
        CheckedEndpoint.ByHand order =
                wanted == null ? null : new CheckedEndpoint.ByHand(wanted, command.by(), command.reason(), wallMillis);
        String problem = group.orderProblem(endpoint, order);
        if (problem != null) {
            return Outcome.refused(problem);
        }
        EndpointGroup after = group.ordered(endpoint, order);
        long fit =
                after.endpoints().values().stream().filter(CheckedEndpoint::fit).count();
        return Outcome.accepted(
                new NameEntries.EndpointOrdered(
                        group.name(), endpoint, order, command.by(), command.reason(), wallMillis),
                endpoint + " is " + (wanted == null ? "left to the checks again" : wanted.words()) + "; '"
                        + group.name()
                        + "' leads to " + String.join(", ", after.served())
                        + (wanted != null && wanted.keepsOut() && fit < group.minHealthy()
                                ? ". That is fewer than min-healthy, " + group.minHealthy()
                                        + ": nobody more is taken out by the checks"
                                : ""));
    }

    private static CheckedEndpoint.@Nullable Order wanted(Command.EndpointAct act, CheckedEndpoint present) {
        return switch (act) {
            case DRAIN -> CheckedEndpoint.Order.DRAINED;
            case HOLD -> present.state().served() ? CheckedEndpoint.Order.HELD_IN : CheckedEndpoint.Order.HELD_OUT;
            case HOLD_IN -> CheckedEndpoint.Order.HELD_IN;
            case HOLD_OUT -> CheckedEndpoint.Order.HELD_OUT;
            case UNDRAIN, RELEASE -> null;
        };
    }

    private static @Nullable String refusal(
            Command.EndpointAct act,
            CheckedEndpoint.@Nullable Order wanted,
            CheckedEndpoint.@Nullable Order is,
            String endpoint) {
        boolean drained = is == CheckedEndpoint.Order.DRAINED;
        return switch (act) {
            case UNDRAIN -> drained ? null : endpoint + " isn't drained" + (is == null ? "" : ", it is " + is.words());
            case RELEASE ->
                is == null || drained ? endpoint + " isn't held" + (drained ? ", it is drained" : "") : null;
            case DRAIN -> drained ? endpoint + " is drained already" : null;
            case HOLD, HOLD_IN, HOLD_OUT ->
                drained
                        ? endpoint + " is drained (undrain it first)"
                        : is != null && is == wanted ? endpoint + " is " + is.words() + " already" : null;
        };
    }
}
