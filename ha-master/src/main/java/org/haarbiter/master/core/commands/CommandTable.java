package org.haarbiter.master.core.commands;

import java.util.List;
import java.util.Objects;
import java.util.SortedSet;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.switchover.SwitchoverInitiator;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.Change;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.EnrollmentEntries;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;

/**
 * Maps each command to the function that validates it. A validator returns a log entry or a rejection, and changes
 * nothing. Changes of the masters and their format, {@link AdminCommand.RepairDns} and {@link AdminCommand.SendReport}
 * are not decided by the core, and have no row. Stateless.
 */
public final class CommandTable {
    /** The first row that matches a command handles it. */
    private static final List<Handler<?>> HANDLERS = List.of(
            onSnapshot(AdminCommand.Promote.class, SwitchCommands::promote),
            onGroup(AdminCommand.Switchover.class, SwitchCommands::schedule).when(CommandTable::isScheduled),
            onGroup(
                    AdminCommand.Switchover.class,
                    (snapshot, group, command) -> SwitchoverInitiator.validate(
                            snapshot, command.member(), command.actor(), command.reason())),
            onGroup(AdminCommand.CancelSwitchover.class, SwitchCommands::unschedule),
            onGroup(AdminCommand.Failover.class, SwitchCommands::failover),
            onGroup(AdminCommand.Demote.class, SwitchCommands::demote),
            onGroup(AdminCommand.Drill.class, SwitchCommands::drill),
            onGroup(AdminCommand.DrillKill.class, SwitchCommands::drill),
            onGroup(AdminCommand.Fence.class, MemberCommands::fence),
            onGroup(AdminCommand.Unfence.class, MemberCommands::unfence),
            onGroup(AdminCommand.Rebuild.class, MemberCommands::rebuild),
            onGroup(AdminCommand.AcceptErrant.class, MemberCommands::acceptErrant),
            onGroup(AdminCommand.StartDowntime.class, MemberCommands::startDowntime),
            onGroup(AdminCommand.EndDowntime.class, MemberCommands::endDowntime),
            new Handler<>(
                    AdminCommand.AcceptMember.class,
                    true,
                    (command, state, snapshot, millis) ->
                            state.enrollments().isPending(command.group(), command.member())
                                    ? EnrollmentCommands.acceptPending(state, command, millis)
                                    : MemberCommands.accept(snapshot.get(), command)),
            onGroup(AdminCommand.RemoveMember.class, MemberCommands::removeMember),
            onGroup(AdminCommand.ConfirmAddresses.class, AddressCommands::confirm)
                    .checking(CommandArguments::moves),
            onGroup(AdminCommand.ClearCooldown.class, CommandValidator::clearCooldown),
            onSnapshot(AdminCommand.AckWarning.class, CommandValidator::acknowledgeWarning),
            onState(AdminCommand.Undo.class, (state, command, millis) -> ChangeCommands.rejectUndo(state, command)),
            onState(AdminCommand.MarkRelease.class, ChangeCommands::mark).checking(ChangeCommands::checkMarker),
            onState(AdminCommand.Freeze.class, (state, command, millis) -> ChangeCommands.freeze(command, millis)),
            onState(AdminCommand.Unfreeze.class, ChangeCommands::unfreeze),
            onSnapshot(AdminCommand.Pause.class, CommandValidator::pause).when(command -> command.site() == null),
            onSnapshot(AdminCommand.Resume.class, CommandValidator::resume).when(command -> command.site() == null),
            onState(AdminCommand.Pause.class, SiteCommands::pause)
                    .checking(command -> CommandArguments.checkSite(command.site(), command.group())),
            onState(AdminCommand.Resume.class, SiteCommands::resume)
                    .checking(command -> CommandArguments.checkSite(command.site(), command.group())),
            evacuation(AdminCommand.Evacuate.class, Evacuation.Action.EVACUATE),
            evacuation(AdminCommand.StopEvacuation.class, Evacuation.Action.STOP),
            evacuation(AdminCommand.Failback.class, Evacuation.Action.FAILBACK),
            evacuation(AdminCommand.EndEvacuation.class, Evacuation.Action.END),
            onGroup(AdminCommand.SetPolicy.class, CommandValidator::changePolicy)
                    .checking(command -> CommandArguments.policyModes(command.policy())),
            onSnapshot(AdminCommand.Adopt.class, TransitionCommands::adopt),
            onSnapshot(AdminCommand.Release.class, TransitionCommands::release),
            onSnapshot(AdminCommand.DeleteGroup.class, CommandValidator::delete),
            onGroup(AdminCommand.SetTrafficClass.class, DnsCommands::setTrafficClass)
                    .checking(command -> CommandArguments.trafficClass(command.trafficClass())),
            onGroup(AdminCommand.RemoveTrafficClass.class, DnsCommands::removeTrafficClass)
                    .checking(command -> CommandArguments.checkTrafficClassName(command.trafficClass())),
            onState(AdminCommand.SetRecords.class, DnsCommands::setRecords).checking(CommandArguments::recordsToSet),
            onState(AdminCommand.RemoveRecords.class, DnsCommands::removeRecords)
                    .checking(CommandArguments::recordsToRemove),
            onGroup(AdminCommand.RaiseEpoch.class, DnsCommands::raiseEpoch),
            onState(
                    AdminCommand.RaiseSerial.class,
                    (state, command, millis) -> DnsCommands.raiseSerial(command, millis)),
            onState(AdminCommand.SetEndpoints.class, EndpointCommands::set).checking(CommandArguments::endpointGroup),
            onState(AdminCommand.CreateToken.class, EnrollmentCommands::createToken)
                    .checking(EnrollmentCommands::checkToken),
            onState(AdminCommand.SetConfig.class, ConfigCommands::set),
            onState(AdminCommand.AddUser.class, ConfigCommands::addUser).checking(ConfigCommands::checkUser),
            onState(AdminCommand.RemoveUser.class, ConfigCommands::removeUser),
            onState(AdminCommand.RevokeToken.class, EnrollmentCommands::revokeToken),
            onState(AdminCommand.RevokeCertificate.class, EnrollmentCommands::revokeCertificate),
            onState(AdminCommand.RotatePassword.class, EnrollmentCommands::rotatePassword),
            onState(AdminCommand.RemoveEndpoints.class, EndpointCommands::remove),
            override(AdminCommand.DrainEndpoint.class, EndpointCommands.Action.DRAIN),
            override(AdminCommand.UndrainEndpoint.class, EndpointCommands.Action.UNDRAIN),
            override(AdminCommand.OverrideEndpoint.class, EndpointCommands.Action.FREEZE),
            override(AdminCommand.OverrideEndpointUp.class, EndpointCommands.Action.FORCE_UP),
            override(AdminCommand.OverrideEndpointDown.class, EndpointCommands.Action.FORCE_DOWN),
            override(AdminCommand.ClearEndpointOverride.class, EndpointCommands.Action.CLEAR));

    private CommandTable() {}

    /**
     * Checks the arguments of a command, without the state. Any thread may call it.
     *
     * @throws InvalidCommandException if an argument is malformed
     */
    public static void checkArguments(AdminCommand command) {
        handler(command).checkArguments(command);
    }

    /**
     * Returns the database group whose decisions the command is ordered with; empty for the fleet, a site, records or
     * endpoints.
     */
    public static String databaseGroup(ClusterState state, AdminCommand command) {
        Change undone =
                command instanceof AdminCommand.Undo undo ? state.changes().find(undo.id()) : null;
        if (undone != null) {
            AdminCommand reverse = ChangeCommands.reverse(undone, "", "");
            return reverse == null ? "" : databaseGroup(state, reverse);
        }
        if (command instanceof AdminCommand.AcceptMember accept
                && state.enrollments().isPending(accept.group(), accept.member())) {
            // Its entry belongs to no group, and the group may be unknown.
            return "";
        }
        return handler(command).usesSnapshot() ? Objects.requireNonNullElse(command.group(), "") : "";
    }

    /**
     * Validates a command. The entry of an accepted command also records it in the change history.
     *
     * @param groups all known groups, adopted or not
     * @param snapshot supplies the snapshot of {@link #databaseGroup}; called only if the command needs it
     * @throws InvalidCommandException if the command does not pass {@link #checkArguments}
     */
    public static CommandOutcome validate(
            ClusterState state,
            SortedSet<String> groups,
            AdminCommand command,
            Supplier<GroupSnapshot> snapshot,
            long timestampMillis) {
        checkArguments(command);
        AdminCommand resolved = ChangeCommands.resolve(state, command);
        Supplier<CommandOutcome> validator = () -> runValidator(state, groups, resolved, snapshot, timestampMillis);
        if (command instanceof AdminCommand.Undo undo && !(resolved instanceof AdminCommand.Undo)) {
            return ChangeCommands.undo(state, undo, resolved, validator, timestampMillis);
        }
        CommandOutcome outcome = validator.get();
        LogEntry entry = outcome.entry();
        // The acceptances of one rollout would displace the whole history. The audit log has them.
        return entry == null || entry instanceof EnrollmentEntries.AgentAccepted
                ? outcome
                : ChangeCommands.recorded(
                        state,
                        command,
                        entry,
                        outcome.message(),
                        FreezePolicy.isPlanned(state, command, entry, snapshot));
    }

    private static CommandOutcome runValidator(
            ClusterState state,
            SortedSet<String> groups,
            AdminCommand command,
            Supplier<GroupSnapshot> snapshot,
            long timestampMillis) {
        CommandOutcome rejection = CommandValidator.precheck(state, groups, command, databaseGroup(state, command));
        return rejection != null ? rejection : handler(command).validate(command, state, snapshot, timestampMillis);
    }

    private static Handler<?> handler(AdminCommand command) {
        for (Handler<?> handler : HANDLERS) {
            if (handler.matches(command)) {
                return handler;
            }
        }
        throw new IllegalArgumentException("the core has no handler for " + command);
    }

    private static boolean isScheduled(AdminCommand command) {
        return command instanceof AdminCommand.Switchover switchover && switchover.scheduledAtMillis() != 0;
    }

    /** A row for a command that needs only the replicated state. */
    private static <C extends AdminCommand> Handler<C> onState(Class<C> type, StateValidator<C> validator) {
        return new Handler<>(
                type, false, (command, state, snapshot, millis) -> validator.validate(state, command, millis));
    }

    /** A row for a command that needs the snapshot of its group, adopted or not. */
    private static <C extends AdminCommand> Handler<C> onSnapshot(
            Class<C> type, BiFunction<GroupSnapshot, C, CommandOutcome> validator) {
        return new Handler<>(type, true, (command, state, supplier, millis) -> {
            GroupSnapshot snapshot = supplier.get();
            long expectedEpoch = isScheduled(command) ? 0 : command.expectedEpoch();
            if (expectedEpoch != 0) {
                Group group = snapshot.group();
                if (group == null) {
                    return CommandValidator.rejectNotAdopted(snapshot);
                }
                if (group.epoch() != expectedEpoch) {
                    return CommandOutcome.rejected("the plan was made at epoch " + expectedEpoch + ", but group '"
                            + group.name() + "' is at epoch " + group.epoch() + " with primary " + group.primary()
                            + " (run hactl plan " + group.name() + " for a new plan)");
                }
            }
            return validator.apply(snapshot, command);
        });
    }

    /** A row for a command that needs an adopted group whose log is up to date. */
    private static <C extends AdminCommand> Handler<C> onGroup(Class<C> type, GroupValidator<C> validator) {
        return onSnapshot(type, (snapshot, command) -> {
            CommandOutcome rejection = CommandValidator.rejectUnlessManaged(snapshot);
            return rejection != null ? rejection : validator.validate(snapshot, snapshot.adopted(), command);
        });
    }

    private static <C extends AdminCommand.SiteScoped> Handler<C> evacuation(Class<C> type, Evacuation.Action action) {
        return onState(type, (state, command, millis) -> SiteCommands.evacuate(state, command, action, millis))
                .checking(command -> CommandArguments.checkSite(command.site(), null));
    }

    private static <C extends AdminCommand.EndpointScoped> Handler<C> override(
            Class<C> type, EndpointCommands.Action action) {
        return onState(type, (state, command, millis) -> EndpointCommands.override(state, command, action, millis));
    }

    private interface StateValidator<C> {
        CommandOutcome validate(ClusterState state, C command, long timestampMillis);
    }

    private interface GroupValidator<C> {
        CommandOutcome validate(GroupSnapshot snapshot, Group group, C command);
    }

    private interface Validator<C> {
        CommandOutcome validate(C command, ClusterState state, Supplier<GroupSnapshot> snapshot, long timestampMillis);
    }

    /** One row of the table. */
    private record Handler<C extends AdminCommand>(
            Class<C> type,
            boolean usesSnapshot,
            Validator<C> validator,
            Predicate<C> condition,
            Consumer<C> argumentCheck) {
        Handler(Class<C> type, boolean usesSnapshot, Validator<C> validator) {
            this(type, usesSnapshot, validator, command -> true, command -> {});
        }

        Handler<C> when(Predicate<C> newCondition) {
            return new Handler<>(type, usesSnapshot, validator, newCondition, argumentCheck);
        }

        Handler<C> checking(Consumer<C> newCheck) {
            return new Handler<>(type, usesSnapshot, validator, condition, newCheck);
        }

        boolean matches(AdminCommand command) {
            return type.isInstance(command) && condition.test(type.cast(command));
        }

        void checkArguments(AdminCommand command) {
            argumentCheck.accept(type.cast(command));
        }

        CommandOutcome validate(
                AdminCommand command, ClusterState state, Supplier<GroupSnapshot> snapshot, long timestampMillis) {
            return validator.validate(type.cast(command), state, snapshot, timestampMillis);
        }
    }
}
