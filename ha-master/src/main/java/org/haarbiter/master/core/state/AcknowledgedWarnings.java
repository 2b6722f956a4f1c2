package org.haarbiter.master.core.state;

import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * The standing warnings that operators have accepted. No rule depends on them. Immutable.
 *
 * @param byKey by {@code GROUP/CODE}; the group is empty for the whole fleet
 */
public record AcknowledgedWarnings(SortedMap<String, Acknowledgement> byKey) {
    /** No warning is acknowledged. */
    public static final AcknowledgedWarnings NONE = new AcknowledgedWarnings(new TreeMap<>());

    /** Who has accepted a warning, and why. */
    public record Acknowledgement(String actor, String reason) {}

    public AcknowledgedWarnings {
        byKey = ClusterState.persistent(byKey);
    }

    /** The acknowledgement for exactly this group, or for the fleet if it is empty; null if there is none. */
    public @Nullable Acknowledgement find(String group, ProblemCode code) {
        return byKey.get(group + "/" + code);
    }

    /** A copy with this acknowledgement; null removes it. */
    AcknowledgedWarnings with(String group, String code, @Nullable Acknowledgement acknowledgement) {
        String key = group + "/" + code;
        return new AcknowledgedWarnings(
                acknowledgement == null
                        ? ClusterState.persistent(byKey).minus(key)
                        : ClusterState.persistent(byKey).plus(key, acknowledgement));
    }

    AcknowledgedWarnings without(String group) {
        return new AcknowledgedWarnings(ClusterState.persistent(byKey)
                .minusAll(byKey.keySet().stream()
                        .filter(key -> key.startsWith(group + "/"))
                        .toList()));
    }
}
