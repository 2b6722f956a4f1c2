package org.haarbiter.master.core.commands;

import static org.haarbiter.master.core.commands.EnrollmentCommands.require;

import java.util.TreeMap;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.ConfigEntries;
import org.haarbiter.master.core.state.Configuration;
import org.haarbiter.master.core.state.LogEntry;

/**
 * Validates the commands on shared settings and users. Keys and values are validated before, because that reads files.
 */
final class ConfigCommands {
    /** Every request with a token is compared with each of them. */
    private static final int MAX_USERS = 1_000;

    /** In characters. The change history holds the settings twice for each change. */
    private static final int MAX_SIZE = 50_000;

    private ConfigCommands() {}

    static CommandOutcome set(ClusterState state, AdminCommand.SetConfig command, long timestampMillis) {
        Configuration current = state.config();
        TreeMap<String, String> settings = new TreeMap<>(current.settings());
        settings.putAll(command.settings());
        settings.values().removeIf(String::isEmpty);
        if (settings.toString().length() > MAX_SIZE) {
            return CommandOutcome.rejected(
                    "the shared settings are too long (must be at most " + MAX_SIZE + " characters)");
        }
        long version = command.expectedVersion() == 0 ? current.version() : command.expectedVersion();
        return version == current.version() && settings.equals(current.settings())
                ? CommandOutcome.rejected("the shared settings already have these values")
                : unlessConflicting(
                        state,
                        new ConfigEntries.Changed(
                                version, settings, command.actor(), command.reason(), timestampMillis),
                        "the shared settings are at version " + (version + 1));
    }

    static void checkUser(AdminCommand.AddUser command) {
        require(
                Configuration.User.NAME.matcher(command.name()).matches(),
                "name",
                command.name(),
                "1 to 100 letters, digits or @._:/+-, and begin with a letter or digit");
        require(command.role().matches("viewer|operator|admin"), "role", command.role(), "viewer, operator or admin");
        require(command.hash().matches("[0-9a-f]{64}"), "hash", "malformed", "64 hexadecimal digits");
    }

    static CommandOutcome addUser(ClusterState state, AdminCommand.AddUser command, long timestampMillis) {
        Configuration.User user = new Configuration.User(command.role(), command.hash());
        return state.config().users().size() >= MAX_USERS
                ? CommandOutcome.rejected("the limit of " + MAX_USERS + " users is reached (remove unused ones)")
                : unlessConflicting(
                        state,
                        new ConfigEntries.UserAdded(
                                command.name(), user, command.actor(), command.reason(), timestampMillis),
                        "user " + command.name() + " is added as " + command.role());
    }

    static CommandOutcome removeUser(ClusterState state, AdminCommand.RemoveUser command, long timestampMillis) {
        return unlessConflicting(
                state,
                new ConfigEntries.UserRemoved(command.name(), command.actor(), command.reason(), timestampMillis),
                "user " + command.name() + " is removed");
    }

    private static CommandOutcome unlessConflicting(ClusterState state, LogEntry entry, String message) {
        String conflict = entry.conflict(state);
        return conflict == null ? CommandOutcome.accepted(entry, message) : CommandOutcome.rejected(conflict);
    }
}
