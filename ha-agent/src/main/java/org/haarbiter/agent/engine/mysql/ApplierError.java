package org.haarbiter.agent.engine.mysql;

import java.util.regex.Pattern;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Tracks a lasting error that has stopped the applier. Restarting the applier, as the agent and others do, hides the error for a
 * moment. Confined to one thread.
 */
final class ApplierError {
    private static final long LASTS_NANOS = 1_000_000_000;
    private static final long GONE_NANOS = 5_000_000_000L;
    private static final int LONGEST = 64;

    /** The text that the servers put before and after the actual error. After "on query" comes the statement, with all its contents. */
    private static final Pattern BEFORE =
            Pattern.compile("(?s)^(Worker \\d+ failed executing transaction [^;]*; |Error ')");

    private static final Pattern AFTER = Pattern.compile(
            "(?s)('? on query\\b|,? *Error_code:|; *handler error|\\. See error log|,? *Internal MariaDB error).*");

    private static final Pattern ROW = Pattern.compile("Could not execute \\w+ event on table ([^;]+); ");

    private long sinceNanos;
    private long seenNanos;
    private @Nullable Problem problem;

    /**
     * Takes in a probe of replication.
     *
     * @return why the server can't apply what it has received; null if it can, or if the error has only just appeared
     */
    @Nullable
    Problem lasting(@Nullable Replication now, String start, long nanos) {
        if (now == null || now.source() == null) {
            problem = null;
            return null;
        }
        if (now.applierErrno() != 0) {
            if (problem == null) {
                sinceNanos = nanos;
            }
            seenNanos = nanos;
            problem = Problem.warning(
                    ProblemCode.APPLIER_ERROR,
                    "The applier thread stopped with error " + now.applierErrno() + " (" + essence(now.applierError())
                            + ").",
                    "Fix the cause and run " + start + ", or " + Findings.REBUILD);
        } else if (nanos - seenNanos >= GONE_NANOS) {
            problem = null;
        }
        return nanos - sinceNanos < LASTS_NANOS ? null : problem;
    }

    /** The error's text, without the statement in which it happened. */
    static String essence(String said) {
        String plain = AFTER.matcher(BEFORE.matcher(said).replaceFirst("")).replaceFirst("");
        String line =
                ROW.matcher(plain).replaceFirst("$1: ").replaceAll("\\s+", " ").strip();
        return line.length() <= LONGEST ? line : line.substring(0, LONGEST) + "...";
    }
}
