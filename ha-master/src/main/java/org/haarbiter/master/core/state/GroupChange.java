package org.haarbiter.master.core.state;

import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.Proof;
import org.haarbiter.master.core.state.audit.SwitchFacts;
import org.haarbiter.master.core.state.audit.WriteOutage;
import org.jspecify.annotations.Nullable;

/**
 * The effect of a {@link LogEntry.OfGroup}: the changed group, and the content of its audit event.
 *
 * @param kind the event's kind; null for that of the entry
 */
public record GroupChange(
        Group group,
        @Nullable String kind,
        String actor,
        String message,
        SortedMap<String, String> details,
        SwitchFacts facts) {

    /**
     * A change that the arbiter has made.
     *
     * @param details names and values in turn
     */
    static GroupChange of(Group group, String message, String... details) {
        return new GroupChange(group, null, "arbiter", message, Entries.details(details), SwitchFacts.NONE);
    }

    GroupChange by(String newActor) {
        return new GroupChange(group, kind, newActor, message, details, facts);
    }

    GroupChange withKind(String newKind) {
        return new GroupChange(group, newKind, actor, message, details, facts);
    }

    GroupChange withDetails(Map<String, String> more) {
        TreeMap<String, String> all = new TreeMap<>(more);
        all.putAll(details);
        return new GroupChange(group, kind, actor, message, all, facts);
    }

    GroupChange withFacts(@Nullable WriteOutage outage, @Nullable Proof proof, SortedMap<String, Long> phaseMicros) {
        return new GroupChange(group, kind, actor, message, details, new SwitchFacts(outage, proof, phaseMicros));
    }
}
