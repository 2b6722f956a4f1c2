package org.haarbiter.testkit.chaos;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.chaos.Violation.Kind;
import org.haarbiter.testkit.workload.SharedCounter;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;
import org.jspecify.annotations.Nullable;

/** Pure checks of acknowledged writes against the stored data and the audit log. */
final class WriteChecks {
    /** The clients time their writes themselves, on a loaded machine. */
    private static final long BOUND_SLACK_MILLIS = 500;

    private WriteChecks() {}

    /**
     * Checks that the counter was incremented once for each write, in an order that agrees with what the clients saw.
     * Reports one example of each kind of violation.
     *
     * @param acks the acknowledged writes that must have survived
     * @param values the value that each increment was given, by the write's ID
     */
    static List<Violation> checkCounter(
            List<Acknowledgement> acks, Map<Long, Long> values, SharedCounter.Stored stored) {
        Map<Kind, String> found = new TreeMap<>();
        Map<Long, Long> positions = new HashMap<>();
        long position = 0;
        for (long id : stored.ledger()) {
            if (positions.put(id, ++position) != null) {
                found.putIfAbsent(Kind.DUPLICATED, "write " + id + " is in the ledger twice");
            }
        }
        if (stored.value() != position) {
            found.putIfAbsent(
                    stored.value() > position ? Kind.DUPLICATED : Kind.LOST,
                    "the counter is " + stored.value() + " after " + position + " increments");
        }
        SortedMap<Long, Acknowledgement> byValue = new TreeMap<>();
        for (Acknowledgement ack : acks) {
            Long value = values.get(ack.id());
            if (value == null) {
                continue;
            }
            if (byValue.put(value, ack) != null) {
                found.putIfAbsent(Kind.DUPLICATED, "two writes were given the counter value " + value);
            }
            Long storedValue = positions.get(ack.id());
            if (storedValue == null) {
                found.putIfAbsent(Kind.LOST, "the increment of write " + ack.id() + " is not in the ledger");
            } else if (!storedValue.equals(value)) {
                found.putIfAbsent(
                        Kind.REORDERED,
                        "write " + ack.id() + " was given the value " + value + ", but is stored as " + storedValue);
            }
        }
        Acknowledgement lastSent = null;
        for (Acknowledgement ack : byValue.values()) {
            if (lastSent == null || ack.sentNanos() - lastSent.sentNanos() > 0) {
                lastSent = ack;
            } else if (lastSent.sentNanos() - ack.ackedNanos() > 0) {
                found.putIfAbsent(
                        Kind.REORDERED,
                        "write " + lastSent.id() + " began after write " + ack.id()
                                + " had ended, but got a lower value");
            }
        }
        return found.entrySet().stream()
                .map(entry -> new Violation(entry.getKey(), entry.getValue()))
                .toList();
    }

    /** The longest period, in ms, in which all writes that one server acknowledged were lost. */
    static long longestLossMillis(List<Acknowledgement> acks, Set<Long> lost) {
        Map<HostPort, Long> lostSince = new HashMap<>();
        long longestNanos = 0;
        for (Acknowledgement ack : new WriteHistory(acks).acks()) {
            if (lost.contains(ack.id())) {
                longestNanos = Math.max(
                        longestNanos,
                        ack.ackedNanos() - lostSince.computeIfAbsent(ack.server(), server -> ack.ackedNanos()));
            } else {
                lostSince.remove(ack.server());
            }
        }
        return longestNanos / 1_000_000;
    }

    /**
     * Checks that the audit log accounts for a lost write: a switch between that write and the next surviving one must
     * admit a loss.
     *
     * @param sentMillis when the write was sent, on the wall clock
     * @param survivorMillis when the first surviving write that began after the lost one was acknowledged
     * @param lossMillis the longest period of lost writes; a switch that states a shorter one admits too little
     */
    static Optional<Violation> checkClaims(
            List<SwitchView> switches, long lostId, long sentMillis, long survivorMillis, long lossMillis) {
        List<SwitchView> later = switches.stream()
                .filter(view ->
                        view.durationMillis() == null || view.startedAtMillis() + view.durationMillis() >= sentMillis)
                .filter(view -> view.startedAtMillis() <= survivorMillis)
                .toList();
        if (later.stream().anyMatch(view -> admitsLoss(view.safety().loss(), lossMillis))) {
            return Optional.empty();
        }
        String claims = later.stream()
                .map(view -> "\"" + view.safety().proof() + "\" for epoch " + view.epoch())
                .collect(Collectors.joining(", and "));
        return Optional.of(new Violation(
                Kind.FALSE_CLAIM,
                "write " + lostId + " is lost, but the audit log has "
                        + (later.isEmpty() ? "no switch at that time" : claims)));
    }

    private static boolean admitsLoss(@Nullable DataLoss loss, long lossMillis) {
        return loss != null
                && loss.mayLoseWrites()
                && (loss.maxMillis() == 0 || lossMillis <= loss.maxMillis() + BOUND_SLACK_MILLIS);
    }
}
