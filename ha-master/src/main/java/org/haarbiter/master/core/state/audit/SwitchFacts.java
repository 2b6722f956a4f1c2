package org.haarbiter.master.core.state.audit;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.Proof;
import org.jspecify.annotations.Nullable;

/**
 * The typed part of an audit event that is a {@link SwitchStep} or a {@code ReportEntries.OutageRecorded}. Reports and
 * metrics read it.
 *
 * @param outage the outage that the step starts, continues or ends; null for any other step, including those of an
 *     adoption
 * @param proof the proof of the selection that the step makes or completes; null for any other step
 * @param phaseMicros the duration of each phase so far as measured by the leader, in microseconds, by name
 */
public record SwitchFacts(
        @Nullable WriteOutage outage, @Nullable Proof proof, SortedMap<String, Long> phaseMicros) {
    /** The facts of any other event. */
    public static final SwitchFacts NONE = new SwitchFacts(null, null, Collections.emptySortedMap());

    public SwitchFacts {
        phaseMicros = Collections.unmodifiableSortedMap(new TreeMap<>(phaseMicros));
    }
}
