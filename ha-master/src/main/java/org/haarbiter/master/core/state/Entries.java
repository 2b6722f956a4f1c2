package org.haarbiter.master.core.state;

import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Helpers that entries share when they are applied. */
public final class Entries {
    static String givenUp(Group group, String cause) {
        return "given up, " + group.primary() + " stays primary: " + cause;
    }

    static ClusterState pauseChanged(
            ClusterState state, Entry entry, long index, @Nullable Pause pause, String kind, String by, String reason) {
        if (entry.group().isEmpty()) {
            return state.withFleetPause(pause, event(index, entry, 0, kind, by, reason, new TreeMap<>()));
        }
        Group present = state.group(entry.group());
        if (present == null) {
            return state;
        }
        return state.with(
                present.withPause(pause), event(index, entry, present.epoch(), kind, by, reason, new TreeMap<>()));
    }

    /** The group, where it is at this epoch and no switch is under way; otherwise null. */
    static @Nullable Group steady(ClusterState state, String group, long epoch) {
        Group present = state.group(group);
        return present != null
                        && present.epoch() == epoch
                        && (present.phase() instanceof Phase.Steady || present.phase() instanceof Phase.Drilling)
                ? present
                : null;
    }

    static AuditEvent event(
            long index,
            Entry entry,
            long epoch,
            String kind,
            String by,
            String text,
            SortedMap<String, String> details) {
        return new AuditEvent(index, entry.wallMillis(), entry.group(), epoch, kind, by, text, details);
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
