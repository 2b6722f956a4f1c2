package org.haarbiter.master.core.state;

import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.jspecify.annotations.Nullable;

/** Helpers that entries share when they are applied. */
public final class Entries {
    static ClusterState applyPause(
            ClusterState state,
            LogEntry entry,
            long index,
            @Nullable Pause pause,
            String kind,
            String actor,
            String reason) {
        if (entry.group().isEmpty()) {
            return state.withFleetPause(pause, event(index, entry, 0, kind, actor, reason, new TreeMap<>()));
        }
        Group current = state.group(entry.group());
        if (current == null) {
            return state;
        }
        return state.with(
                current.withPause(pause), event(index, entry, current.epoch(), kind, actor, reason, new TreeMap<>()));
    }

    /** The group if it is at this epoch and no switch is in progress; otherwise null. */
    static @Nullable Group steadyGroup(ClusterState state, String group, long epoch) {
        Group current = state.group(group);
        return current != null && current.epoch() == epoch && current.phase().isSteady() ? current : null;
    }

    static AuditEvent event(
            long index,
            LogEntry entry,
            long epoch,
            String kind,
            String actor,
            String text,
            SortedMap<String, String> details) {
        return new AuditEvent(index, entry.timestampMillis(), entry.group(), epoch, kind, actor, text, details);
    }

    static SortedMap<String, String> details(String... namesAndValues) {
        TreeMap<String, String> details = new TreeMap<>();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            details.put(namesAndValues[i], namesAndValues[i + 1]);
        }
        return details;
    }

    private Entries() {}
}
