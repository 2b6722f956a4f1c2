package org.haarbiter.agent.engine.mysql.prepare;

import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange;
import org.jspecify.annotations.Nullable;

/**
 * What the flushes that an adoption adds would cost the clients of a primary. Immutable.
 *
 * @param changes the server's adoption plan
 * @param commitsPerSecond the highest rate that was seen
 * @param measuredFlushMillis the time of one flush; null if it is unknown
 */
record CommitCost(
        List<ServerChange> changes,
        double commitsPerSecond,
        @Nullable Double measuredFlushMillis) {
    /** Typical of network block storage. */
    private static final double ASSUMED_FLUSH_MILLIS = 1;

    /** With this much additional waiting in each second, a single writer loses a third of its throughput. */
    private static final double EXPENSIVE_MILLIS_PER_SECOND = 500;

    /** The flushes that these changes add to each commit. */
    static int addedFlushes(List<ServerChange> changes) {
        int binaryLog = 0;
        int redoLog = 0;
        for (ServerChange change : changes) {
            switch (change.setting()) {
                case "log_bin", "sync_binlog" -> binaryLog = 1;
                case "innodb_flush_log_at_trx_commit" ->
                    redoLog = redoFlushes(change.desired()) - redoFlushes(change.current());
                default -> {}
            }
        }
        return binaryLog + redoLog;
    }

    /** With 1, InnoDB flushes a transaction's prepare record. With MariaDB's 3, it also flushes the commit record. */
    private static int redoFlushes(String value) {
        return switch (value) {
            case "1" -> 1;
            case "3" -> 2;
            default -> 0;
        };
    }

    private static Stream<ServerChange> flushing(List<ServerChange> changes) {
        return changes.stream().filter(change -> addedFlushes(List.of(change)) > 0);
    }

    /** The warning; null if the changes are cheap. */
    @Nullable
    Problem problem() {
        double flushMillis = measuredFlushMillis == null ? ASSUMED_FLUSH_MILLIS : measuredFlushMillis;
        double addedMillis = addedFlushes(changes) * flushMillis;
        if (commitsPerSecond * addedMillis < EXPENSIVE_MILLIS_PER_SECOND) {
            return null;
        }
        return Problem.warning(
                ProblemCode.ADOPTION_SLOWS_COMMITS,
                String.format(
                        Locale.ROOT,
                        "The primary commits up to %,.0f transactions a second, and a flush %s %.1f ms. Changing %s"
                                + " adds at least %.1f ms to each commit, so one connection or one contended row gets"
                                + " fewer than %,.0f commits a second.",
                        commitsPerSecond,
                        measuredFlushMillis == null ? "is assumed to take" : "takes",
                        flushMillis,
                        flushing(changes).map(ServerChange::setting).collect(Collectors.joining(" and ")),
                        addedMillis,
                        1_000 / addedMillis),
                "Try the new values yourself before the adoption, and watch the application's latency.");
    }

    /** Appends the warning, if any, to the reason of the first change that adds a flush, or else of the first. */
    static List<ServerChange> annotate(List<ServerChange> changes, @Nullable Problem warning) {
        if (warning == null || changes.isEmpty()) {
            return changes;
        }
        ServerChange subject = flushing(changes).findFirst().orElse(changes.get(0));
        String reason = (subject.reason() + " Warning: " + warning.message() + " " + warning.remedy()).strip();
        return changes.stream()
                .map(change -> change.equals(subject) ? change.withReason(reason) : change)
                .toList();
    }
}
