package org.haarbiter.common.api;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One switch, put together from the log's entries of one epoch of a group.
 *
 * @param group the group
 * @param epoch the switch's epoch
 * @param kind {@code adoption}, {@code switchover} (planned), {@code manual} (asked for by an operator, the log doesn't say
 *     whether it was planned), {@code failover} or {@code unknown}, where the log no longer reaches back to its beginning
 * @param outcome {@code completed}, {@code aborted} (the old primary stays), {@code superseded} (another switch took over before
 *     it was complete) or {@code in-progress}
 * @param origin what set the switch off
 * @param from the primary before; empty for an adoption
 * @param to the primary after; empty while none was chosen
 * @param safety what was kept of the data
 * @param outage the time without writes; null for an adoption, which causes none
 * @param startedAtMillis when the switch's first entry was proposed
 * @param durationMillis the time from the first entry to the entry that records the new primary as writable; null before that
 * @param phasesMillis the duration of each phase as the leader measured it, by name, in ms with fractions
 * @param timeline the measured phases in order; empty if no leader has measured any
 * @param dns {@code served} or {@code pending}: whether every DNS server was seen to show this epoch; {@code none} where the
 *     arbiter keeps no names, or a later switch's were shown instead
 * @param evidence what was last heard of each member when the switch began
 * @param events the entries, oldest first
 */
public record SwitchView(
        String group,
        long epoch,
        String kind,
        String outcome,
        Origin origin,
        String from,
        String to,
        Safety safety,
        @Nullable OutageView outage,
        long startedAtMillis,
        @Nullable Long durationMillis,
        SortedMap<String, Double> phasesMillis,
        List<Span> timeline,
        String dns,
        SortedMap<String, String> evidence,
        List<EventView> events) {
    /** Copies the collections. */
    public SwitchView {
        evidence = Collections.unmodifiableSortedMap(new TreeMap<>(evidence));
        events = List.copyOf(events);
        phasesMillis = Collections.unmodifiableSortedMap(new TreeMap<>(phasesMillis));
        timeline = List.copyOf(timeline);
    }

    /**
     * What set the switch off.
     *
     * @param trigger what set the switch off, e.g. {@code PRIMARY_DEAD}; empty for an adoption
     * @param actor the rule or the operator
     * @param cause the cause, as a sentence
     * @param site the old primary's data centre; empty if the group no longer has that member
     * @param drill true if a drill caused the switch
     */
    public record Origin(String trigger, String actor, String cause, String site, boolean drill) {}

    /**
     * What was kept of the data.
     *
     * @param dataLossAccepted an operator said that acknowledged writes may be lost
     * @param proof why no acknowledged write is lost, or what may be lost; empty while no candidate was chosen
     * @param targetPosition the position that was kept; empty while no candidate was chosen
     */
    public record Safety(boolean dataLossAccepted, String proof, String targetPosition) {}

    /**
     * One phase of a switch in time.
     *
     * @param name as in {@link SwitchView#phasesMillis}
     * @param fromMillis when the phase began, in ms since the first phase began
     * @param toMillis when it ended
     */
    public record Span(String name, double fromMillis, double toMillis) {}
}
