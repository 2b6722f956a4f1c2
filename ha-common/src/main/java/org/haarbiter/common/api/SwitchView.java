package org.haarbiter.common.api;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.Proof;
import org.jspecify.annotations.Nullable;

/**
 * One switch, assembled from a group's log entries of one epoch.
 *
 * @param group the group
 * @param epoch the switch's epoch
 * @param kind {@code adoption}, {@code switchover}, {@code manual} (requested by an operator; the log does not record
 *     whether it was a switchover), {@code failover}, or {@code unknown} if its first entry is no longer in the log
 * @param outcome {@code completed}, {@code aborted} (the old primary remains), {@code superseded} (another switch
 *     started before it completed) or {@code in-progress}
 * @param origin what triggered the switch
 * @param from the old primary; empty for an adoption
 * @param to the new primary; empty until one is selected
 * @param safety the data safety of the switch
 * @param outage the write outage; null for an adoption, which causes none
 * @param startedAtMillis when the switch's first entry was proposed
 * @param durationMillis the time from the first entry to the entry that records the new primary as writable; null
 *     before that
 * @param phasesMillis the duration of each phase as measured by the leader, by name, in fractional ms
 * @param timeline the measured phases in order; empty if no leader has measured any
 * @param dns {@code current} or {@code pending}: whether the DNS servers were seen to serve this epoch; {@code none} if
 *     the arbiter does not manage DNS, or a later switch's records were served instead
 * @param evidence each member's last report when the switch began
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
    public SwitchView {
        evidence = Collections.unmodifiableSortedMap(new TreeMap<>(evidence));
        events = List.copyOf(events);
        phasesMillis = Collections.unmodifiableSortedMap(new TreeMap<>(phasesMillis));
        timeline = List.copyOf(timeline);
    }

    /**
     * What triggered the switch.
     *
     * @param trigger e.g. {@code PRIMARY_DEAD}; empty for an adoption
     * @param actor the rule or the operator
     * @param cause a description of the cause
     * @param site the old primary's site; empty if that member is no longer in the group
     * @param drill true if a drill caused the switch
     */
    public record Origin(String trigger, String actor, String cause, String site, boolean drill) {}

    /**
     * The data safety of the switch.
     *
     * @param dataLossAccepted true if an operator accepted the loss of acknowledged writes
     * @param basis the kind of evidence on which the new primary was selected; null until one is
     * @param loss which acknowledged writes may be lost, including those of the switches that this one superseded; null
     *     until a primary is selected
     * @param proof why no acknowledged write is lost, or what may be lost; empty until a candidate is selected
     * @param targetPosition the position up to which data was preserved; empty until a candidate is selected
     */
    public record Safety(
            boolean dataLossAccepted,
            Proof.@Nullable Basis basis,
            @Nullable DataLoss loss,
            String proof,
            String targetPosition) {}

    /**
     * The time span of one switch phase.
     *
     * @param name as in {@link SwitchView#phasesMillis}
     * @param fromMillis the start, in ms since the start of the first phase
     * @param toMillis the end
     */
    public record Span(String name, double fromMillis, double toMillis) {}
}
