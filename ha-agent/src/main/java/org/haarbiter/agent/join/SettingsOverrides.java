package org.haarbiter.agent.join;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.SettingsDocument;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.jspecify.annotations.Nullable;

/**
 * An agent's settings, as the options of {@code ha-agent join} change them. Keys that no option names stay, because the
 * operator may have edited them. Methods throw {@link SettingsException} for invalid input. Immutable.
 *
 * @param replaced for each key that {@code --set} has changed, its value before that; empty if it had none
 */
record SettingsOverrides(SettingsDocument settings, SortedMap<String, String> replaced) {
    /** These have an option of their own, or must match the certificate and the units. */
    private static final List<String> FIXED_KEYS = List.of(
            "group",
            "member",
            "site",
            "address",
            "agent-address",
            "engine",
            "masters",
            "state-directory",
            "tls.directory");

    private static final String BACKUP_PORT = "server.backup-port";
    private static final Map<String, Integer> PORTS = new TreeMap<>(Map.of(
            "agent-address", AgentJoin.AGENT_PORT, "metrics", AgentJoin.METRICS_PORT, "health", AgentJoin.HEALTH_PORT));

    /** Settings that {@code --set} has never changed. */
    static SettingsOverrides of(String yaml) {
        return new SettingsOverrides(
                SettingsReader.text("the agent's settings", yaml).document(), new TreeMap<>());
    }

    @Nullable
    String get(String key) {
        return settings.values().get(key);
    }

    String require(String key) {
        String value = get(key);
        if (value == null) {
            throw new SettingsException(key + ": missing in the agent's settings (must be restored by hand)", null);
        }
        return value;
    }

    String host() {
        return HostPort.parse(require("address")).host();
    }

    int portOffset() {
        return HostPort.parse(require("agent-address")).port() - AgentJoin.AGENT_PORT;
    }

    /** The addresses on which the agent listens. */
    List<HostPort> listeners() {
        List<HostPort> listeners = new ArrayList<>();
        PORTS.keySet().stream()
                .map(this::get)
                .filter(Objects::nonNull)
                .map(HostPort::parse)
                .forEach(listeners::add);
        String backupPort = get(BACKUP_PORT);
        if (backupPort != null) {
            listeners.add(new HostPort(host(), Integer.parseInt(backupPort)));
        }
        return listeners;
    }

    /** Sets a key for good, unless the value is null. */
    SettingsOverrides with(String key, @Nullable String value) {
        return value == null ? this : new SettingsOverrides(settings.with(key, value), replaced);
    }

    /** Moves every address that is at the server's host, and every port that follows the offset. */
    SettingsOverrides relocated(String newHost, int newOffset) {
        return newHost.equals(host()) && newOffset == portOffset()
                ? this
                : new SettingsOverrides(
                        new SettingsDocument(relocate(settings.values(), newHost, newOffset)),
                        relocate(replaced, newHost, newOffset));
    }

    private SortedMap<String, String> relocate(SortedMap<String, String> values, String newHost, int newOffset) {
        TreeMap<String, String> moved = new TreeMap<>(values);
        moved.replaceAll((key, value) -> {
            if (key.equals(BACKUP_PORT) && value.equals(Integer.toString(AgentJoin.BACKUP_PORT + portOffset()))) {
                return Integer.toString(AgentJoin.BACKUP_PORT + newOffset);
            }
            Integer base = PORTS.get(key);
            if (value.isEmpty() || (base == null && !key.equals("address"))) {
                return value;
            }
            HostPort old = HostPort.parse(value);
            return new HostPort(
                            old.host().equals(host()) ? newHost : old.host(),
                            base != null && old.port() == base + portOffset() ? base + newOffset : old.port())
                    .toString();
        });
        return moved;
    }

    /** The settings without any earlier {@code --set}. */
    SettingsOverrides pruned() {
        SettingsDocument restored = settings;
        for (Map.Entry<String, String> entry : replaced.entrySet()) {
            restored = restored.with(entry.getKey(), entry.getValue());
        }
        return new SettingsOverrides(restored, new TreeMap<>());
    }

    /** Applies each {@code KEY=VALUE}. */
    SettingsOverrides withAssignments(List<String> assignments) {
        SettingsDocument changed = settings;
        for (String assignment : assignments) {
            changed = changed.with(assignment);
        }
        TreeMap<String, String> originals = new TreeMap<>(replaced);
        for (String key : settings.changesTo(changed).keySet()) {
            if (FIXED_KEYS.contains(key)) {
                throw new SettingsException(
                        "--set: " + key + " (must be none of " + String.join(", ", FIXED_KEYS) + ")", null);
            }
            originals.putIfAbsent(key, settings.values().getOrDefault(key, ""));
        }
        return new SettingsOverrides(changed, originals);
    }
}
