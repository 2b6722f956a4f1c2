package org.haarbiter.agent.engine.mysql.checks;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.BiFunction;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs configuration checks so that a failing check hides no other. A failed check keeps its last results, and the
 * failure is reported too. A timeout is reported only from the second consecutive one. Confined to one thread.
 */
final class PeriodicCheckRunner implements CheckRunner, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicCheckRunner.class);

    private final MysqlSettings settings;
    private final Duration timeout;
    private final BiFunction<String, MysqlException, Problem> problemFactory;
    private final Map<String, CheckState> states = new LinkedHashMap<>();
    private ReconnectingMysqlConnection connection;
    private @Nullable ServerProcess server;

    /** The state of one check for the current server process. */
    private static final class CheckState {
        /** The results of the last run that finished; null if none did. */
        @Nullable
        ProblemCollector results;

        /**
         * The session that still waits for this check's query. The check is not sent again meanwhile, so sessions
         * cannot pile up.
         */
        @Nullable
        ReconnectingMysqlConnection pendingConnection;

        @Nullable
        Problem failure;

        boolean blocksPromotion;
        boolean timedOut;
        boolean inCurrentRound;

        void closePending() {
            if (pendingConnection != null) {
                pendingConnection.close();
                pendingConnection = null;
            }
        }
    }

    /**
     * Creates a runner with its own session.
     *
     * @param timeout the timeout of each check
     * @param problemFactory creates the problem from a check's subject and its failure
     */
    PeriodicCheckRunner(
            MysqlSettings settings, Duration timeout, BiFunction<String, MysqlException, Problem> problemFactory) {
        this.settings = settings;
        this.timeout = timeout;
        this.problemFactory = problemFactory;
        this.connection = new ReconnectingMysqlConnection(settings);
    }

    /** Starts a round of checks. The results are discarded if the server process has changed. */
    void startRound(ServerProcess process) {
        if (process != server) {
            close();
            states.clear();
            server = process;
        }
        states.values().forEach(state -> state.inCurrentRound = false);
    }

    @Override
    public boolean runBlocking(String subject, Check check) throws MysqlException {
        return run(subject, true, check);
    }

    @Override
    public boolean runAdvisory(String subject, Check check) throws MysqlException {
        return run(subject, false, check);
    }

    private boolean run(String subject, boolean blocking, Check check) throws MysqlException {
        ServerProcess process = server;
        if (process == null) {
            throw new IllegalStateException("startRound() must be called before a check");
        }
        Deadline deadline = Deadline.after(timeout);
        connection.withSession(process, deadline, MysqlConnection::isReady);
        CheckState state = states.computeIfAbsent(subject, key -> new CheckState());
        state.inCurrentRound = true;
        try {
            if (state.pendingConnection != null) {
                state.pendingConnection.drainPending(process, Deadline.now());
                state.closePending();
            }
            state.results = connection.withSession(process, deadline, session -> {
                ProblemCollector found = new ProblemCollector();
                check.run(session, deadline, found);
                return found;
            });
            state.failure = null;
            state.timedOut = false;
            return true;
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.CONNECTION_LOST) {
                state.closePending();
                throw e;
            }
            LOG.debug("checking the server's {}", subject, e);
            if (connection.isPending()) {
                state.pendingConnection = connection;
                connection = new ReconnectingMysqlConnection(settings);
            }
            boolean timeout = e.kind() == MysqlException.Kind.TIMEOUT || e.code() == MysqlException.LOCK_WAIT_TIMEOUT;
            if (!timeout || state.timedOut) {
                state.failure = problemFactory.apply(subject, e);
                // A replica that was checked before must not lose its eligibility only because it is overloaded.
                state.blocksPromotion = blocking && (!timeout || state.results == null);
            }
            state.timedOut = timeout;
            return false;
        }
    }

    /** True if a check of this round has timed out, and has no results from an earlier round. */
    boolean isIncomplete() {
        return states.values().stream()
                .anyMatch(state -> state.inCurrentRound && state.timedOut && state.results == null);
    }

    /** The results and failures of this round's checks. */
    ProblemCollector results() {
        ProblemCollector all = new ProblemCollector();
        for (CheckState state : states.values()) {
            if (state.inCurrentRound && state.results != null) {
                all.addAll(state.results);
            }
            if (state.inCurrentRound && state.failure != null) {
                all.add(state.blocksPromotion, state.failure);
            }
        }
        return all;
    }

    /** Closes the session; the next check logs in again. */
    void disconnect() {
        connection.close();
    }

    @Override
    public void close() {
        disconnect();
        states.values().forEach(CheckState::closePending);
    }
}
