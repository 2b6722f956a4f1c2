package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;

import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The log entries of the shared settings, the users and the format version. */
public final class ConfigEntries {
    /** The entries of this file that are an {@link LogEntry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends LogEntry.AtAnyEpoch {}

    /**
     * The first leader of an empty log supplies its format version, and the initial settings from its file. It is not
     * audited: a state without events counts as empty, and its backups must not displace those of a lost log.
     */
    @LogEntry.Kind("config-initialized")
    public record Initialized(int formatVersion, SortedMap<String, String> settings, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.config().version() > 0
                    ? state
                    : state.withFormatVersion(formatVersion)
                            .withConfig(state.config().withSettings(settings), index);
        }
    }

    /** An operator has ended an upgrade. A master that does not support the version stops at this entry. */
    @LogEntry.Kind("format-activated")
    public record FormatActivated(int formatVersion, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            String text = "format version " + formatVersion + " is active: " + reason;
            return formatVersion <= state.formatVersion()
                    ? state
                    : state.withFormatVersion(formatVersion)
                            .withEvent(
                                    event(index, this, 0, "format-activated", actor, text, details("reason", reason)));
        }
    }

    /** A leader's file has other values for {@link Configuration#leaderSettings} than the log. It is not audited. */
    @LogEntry.Kind("leader-settings-recorded")
    public record LeaderSettingsRecorded(SortedMap<String, String> settings, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.withConfig(state.config().withLeaderSettings(settings), index);
        }
    }

    /**
     * Replaces the shared settings.
     *
     * @param version the version that the change is based on
     */
    @LogEntry.Kind("config-changed")
    public record Changed(
            long version, SortedMap<String, String> settings, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public @Nullable String conflict(ClusterState state) {
            long current = state.config().version();
            return current == version
                    ? null
                    : "the shared settings are at version " + current + ", not " + version
                            + " (see 'hactl changes', then retry)";
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            if (conflict(state) != null) {
                return state;
            }
            SortedMap<String, String> before = state.config().settings();
            TreeMap<String, String> details = new TreeMap<>(before);
            details.putAll(settings);
            details.keySet().removeIf(key -> before.getOrDefault(key, "").equals(settings.getOrDefault(key, "")));
            details.replaceAll(
                    (key, value) -> before.getOrDefault(key, "(none)") + " -> " + settings.getOrDefault(key, "(none)"));
            String text = String.join(", ", details.keySet()) + ": " + reason;
            return state.withConfig(
                    state.config().withSettings(settings),
                    event(index, this, 0, "config-changed", actor, text, details));
        }
    }

    /** Adds a user. */
    @LogEntry.Kind("user-added")
    public record UserAdded(String name, Configuration.User user, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public @Nullable String conflict(ClusterState state) {
            SortedMap<String, Configuration.User> users = state.config().users();
            if (users.containsKey(name)) {
                return "user " + name + " already exists (for a new token or role, first run 'hactl user remove " + name
                        + "')";
            }
            return users.values().stream().anyMatch(other -> other.hash().equals(user.hash()))
                    ? "another user has this token"
                    : null;
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Configuration before = state.config();
            String text = "user " + name + " is added as " + user.role() + ": " + reason;
            return conflict(state) != null
                    ? state
                    : state.withConfig(
                            before.withUsers(
                                    ClusterState.persistent(before.users()).plus(name, user)),
                            event(index, this, 0, "user-added", actor, text, details("user", name)));
        }
    }

    /** Removes a user. */
    @LogEntry.Kind("user-removed")
    public record UserRemoved(String name, String actor, String reason, long timestampMillis) implements AtAnyEpoch {
        @Override
        public @Nullable String conflict(ClusterState state) {
            return state.config().users().containsKey(name) ? null : "no user '" + name + "' (see 'hactl config show')";
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Configuration before = state.config();
            String text = "user " + name + " is removed: " + reason;
            return conflict(state) != null
                    ? state
                    : state.withConfig(
                            before.withUsers(
                                    ClusterState.persistent(before.users()).minus(name)),
                            event(index, this, 0, "user-removed", actor, text, details("user", name)));
        }
    }

    private ConfigEntries() {}
}
