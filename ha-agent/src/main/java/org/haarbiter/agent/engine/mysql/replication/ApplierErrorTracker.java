package org.haarbiter.agent.engine.mysql.replication;

import java.util.regex.Pattern;
import org.haarbiter.agent.engine.mysql.checks.ProblemCollector;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Tracks a persistent error that has stopped the applier. Restarting the applier, as the agent and other tools do,
 * hides the error briefly. Confined to one thread.
 */
public final class ApplierErrorTracker {
    private static final long REPORT_AFTER_NANOS = 1_000_000_000;
    private static final long CLEAR_AFTER_NANOS = 5_000_000_000L;
    private static final int MAX_SUMMARY_LENGTH = 64;

    /**
     * The text that the server puts around the actual error. "on query" is followed by the full statement, including
     * its data.
     */
    private static final Pattern PREFIX =
            Pattern.compile("(?s)^(Worker \\d+ failed executing transaction [^;]*; |Error ')");

    private static final Pattern SUFFIX = Pattern.compile(
            "(?s)('? on query\\b|,? *Error_code:|; *handler error|\\. See error log|,? *Internal MariaDB error).*");

    private static final Pattern ROW_EVENT = Pattern.compile("Could not execute \\w+ event on table ([^;]+); ");

    private long firstSeenNanos;
    private long lastSeenNanos;
    private @Nullable Problem problem;

    /**
     * Updates the state from a replication probe.
     *
     * @return the applier problem; null if there is none, or if the error has only just appeared
     */
    public @Nullable Problem update(@Nullable ReplicaStatus status, String startSql, long nowNanos) {
        if (status == null || status.source() == null) {
            problem = null;
            return null;
        }
        if (status.applierErrno() != 0) {
            if (problem == null) {
                firstSeenNanos = nowNanos;
            }
            lastSeenNanos = nowNanos;
            problem = Problem.warning(
                    ProblemCode.APPLIER_ERROR,
                    "The applier thread stopped with error " + status.applierErrno() + " ("
                            + summarize(status.applierError()) + ").",
                    "Fix the cause and run " + startSql + ", or " + ProblemCollector.REBUILD_REMEDY);
        } else if (nowNanos - lastSeenNanos >= CLEAR_AFTER_NANOS) {
            problem = null;
        }
        return nowNanos - firstSeenNanos < REPORT_AFTER_NANOS ? null : problem;
    }

    /** The error's text, without the statement in which it happened. */
    public static String summarize(String error) {
        String stripped = SUFFIX.matcher(PREFIX.matcher(error).replaceFirst("")).replaceFirst("");
        String line = ROW_EVENT
                .matcher(stripped)
                .replaceFirst("$1: ")
                .replaceAll("\\s+", " ")
                .strip();
        return line.length() <= MAX_SUMMARY_LENGTH ? line : line.substring(0, MAX_SUMMARY_LENGTH) + "...";
    }
}
