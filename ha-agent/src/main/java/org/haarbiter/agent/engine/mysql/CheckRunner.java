package org.haarbiter.agent.engine.mysql;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.BiFunction;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.words.Problem;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs checks of a server's configuration so that one that fails hides no other. A failed check keeps its last findings and is itself
 * reported. A timeout is reported from the second one in a row. For one thread.
 */
final class CheckRunner implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CheckRunner.class);

    private final MysqlSettings settings;
    private final long timeoutNanos;
    private final BiFunction<String, SqlProblem, Problem> describe;
    private final Map<String, Outcome> outcomes = new LinkedHashMap<>();
    private Line line;
    private @Nullable ServerProcess server;

    /** One check: queries the server until the deadline ({@link System#nanoTime}), and adds what it finds. */
    @FunctionalInterface
    interface Check {
        void run(Session session, long deadline, Findings found) throws SqlProblem;
    }

    /** What is known of one check on the current server process. */
    private static final class Outcome {
        /** The findings of the last run that finished; null if none did. */
        @Nullable
        Findings found;

        /** The session that still waits for this check's query. The check is not sent again meanwhile, so sessions cannot pile up. */
        @Nullable
        Line waiting;

        @Nullable
        Problem failure;

        boolean blocks;
        boolean timedOut;
        boolean current;

        void stopWaiting() {
            if (waiting != null) {
                waiting.close();
                waiting = null;
            }
        }
    }

    /**
     * Creates a runner with a session of its own.
     *
     * @param timeoutNanos the timeout of each check
     * @param describe makes the problem for a check's subject and its failure
     */
    CheckRunner(MysqlSettings settings, long timeoutNanos, BiFunction<String, SqlProblem, Problem> describe) {
        this.settings = settings;
        this.timeoutNanos = timeoutNanos;
        this.describe = describe;
        this.line = new Line(settings);
    }

    /** Begins a round of checks. Another server process starts without findings. */
    void begin(ServerProcess process) {
        if (process != server) {
            close();
            outcomes.clear();
            server = process;
        }
        outcomes.values().forEach(outcome -> outcome.current = false);
    }

    /** As {@link #advisory}, for a check that can find a promotion blocker. Its failure is a promotion blocker too. */
    boolean blocking(String subject, Check check) throws SqlProblem {
        return run(subject, true, check);
    }

    /**
     * Runs a check that cannot find a promotion blocker.
     *
     * @param subject what the check reads, to complete "the server's ..."; unique among the checks
     * @return true if the check finished
     * @throws SqlProblem only if the agent cannot log in or loses its session, so that no check can run
     */
    boolean advisory(String subject, Check check) throws SqlProblem {
        return run(subject, false, check);
    }

    private boolean run(String subject, boolean blocking, Check check) throws SqlProblem {
        ServerProcess process = server;
        if (process == null) {
            throw new IllegalStateException("begin() must be called before a check");
        }
        long deadline = System.nanoTime() + timeoutNanos;
        line.with(process, deadline, Session::ready);
        Outcome outcome = outcomes.computeIfAbsent(subject, key -> new Outcome());
        outcome.current = true;
        try {
            if (outcome.waiting != null) {
                outcome.waiting.settle(process, System.nanoTime());
                outcome.stopWaiting();
            }
            outcome.found = line.with(process, deadline, session -> {
                Findings found = new Findings();
                check.run(session, deadline, found);
                return found;
            });
            outcome.failure = null;
            outcome.timedOut = false;
            return true;
        } catch (SqlProblem e) {
            if (e.kind() == SqlProblem.Kind.LOST) {
                outcome.stopWaiting();
                throw e;
            }
            LOG.debug("checking the server's {}", subject, e);
            if (line.outstanding()) {
                outcome.waiting = line;
                line = new Line(settings);
            }
            boolean timeout = e.kind() == SqlProblem.Kind.NO_ANSWER || e.code() == SqlEngine.LOCK_WAIT_TIMEOUT;
            if (!timeout || outcome.timedOut) {
                outcome.failure = describe.apply(subject, e);
                // A replica that was checked before must not lose its eligibility only because it is overloaded.
                outcome.blocks = blocking && (!timeout || outcome.found == null);
            }
            outcome.timedOut = timeout;
            return false;
        }
    }

    /** True if a check of this round has timed out, and has no findings from an earlier round. */
    boolean incomplete() {
        return outcomes.values().stream().anyMatch(one -> one.current && one.timedOut && one.found == null);
    }

    /** The findings and failures of this round's checks. */
    Findings findings() {
        Findings all = new Findings();
        for (Outcome outcome : outcomes.values()) {
            if (outcome.current && outcome.found != null) {
                all.addAll(outcome.found);
            }
            if (outcome.current && outcome.failure != null) {
                all.obstacleIf(outcome.blocks, outcome.failure);
            }
        }
        return all;
    }

    /** Closes the session; the next check logs in again. */
    void disconnect() {
        line.close();
    }

    @Override
    public void close() {
        disconnect();
        outcomes.values().forEach(Outcome::stopWaiting);
    }
}
