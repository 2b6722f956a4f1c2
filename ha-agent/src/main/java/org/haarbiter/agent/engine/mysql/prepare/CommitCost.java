package org.haarbiter.agent.engine.mysql.prepare;

import java.util.List;
import java.util.Locale;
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
 * @param flushesEachEvent true for an asynchronous replica with {@code sync_relay_log=1}, whose flushes will delay its
 *     acks. Its own commit rate does not show the primary's, because those flushes limit it
 */
public record CommitCost(
        List<ServerChange> changes,
        double commitsPerSecond,
        @Nullable Double measuredFlushMillis,
        boolean flushesEachEvent) {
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

    private List<String> flushingSettings() {
        return changes.stream()
                .filter(change -> addedFlushes(List.of(change)) > 0)
                .map(ServerChange::setting)
                .toList();
    }

    /** The warning; null if the changes are cheap. */
    public @Nullable Problem problem() {
        if (flushesEachEvent) {
            return Problem.warning(
                    ProblemCode.ADOPTION_SLOWS_COMMITS,
                    "This replica has sync_relay_log=1, so it flushes after every event. After the adoption, commits"
                            + " wait for that: with 1 ms for a flush, the group gets fewer than 200 commits a second.",
                    "Set sync_relay_log=10000, unless the group must survive a power loss of all hosts without its"
                            + " primary's disk.");
        }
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
                        String.join(" and ", flushingSettings()),
                        addedMillis,
                        1_000 / addedMillis),
                "Try the new values yourself before the adoption, and watch the application's latency.");
    }

    /** The changes, with any warning as the reason of the first one that adds a flush, or else of the first. */
    List<ServerChange> annotatedChanges() {
        Problem problem = problem();
        if (problem == null || changes.isEmpty()) {
            return changes;
        }
        String setting =
                flushesEachEvent ? changes.get(0).setting() : flushingSettings().get(0);
        return changes.stream()
                .map(change -> change.setting().equals(setting)
                        ? change.withReason("Warning: " + problem.message() + " " + problem.remedy())
                        : change)
                .toList();
    }
}
