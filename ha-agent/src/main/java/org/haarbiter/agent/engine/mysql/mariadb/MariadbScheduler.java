package org.haarbiter.agent.engine.mysql.mariadb;

import org.haarbiter.agent.engine.mysql.checks.EventScheduler;
import org.haarbiter.agent.engine.mysql.checks.ProblemCollector;
import org.haarbiter.agent.engine.mysql.checks.RunningEvents;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.time.Deadline;

/**
 * Keeps MariaDB's event scheduler off while an adopted server is read-only, because read_only does not stop every
 * definer. Turns it on for a primary only to undo that, or if events are managed and it ran on the previous primary.
 * Thread-safe.
 */
final class MariadbScheduler {
    private static final String IS_FENCED = SqlDialect.MARIADB.fencedExpression();

    /** Turns the scheduler on only if the server is still writable, so that a concurrent fence wins. */
    private static final String FOLLOW_READ_ONLY = "SET GLOBAL event_scheduler=IF(" + IS_FENCED + ", 0, 1)";

    private static final Query<State> STATE = Query.select(IS_FENCED, "@@global.event_scheduler")
            .and(
                    Query.of(EventScheduler.COUNT_ACTIVE_SQL, count -> count.number(0, "COUNT(*)", 0)),
                    (row, events) -> new State(
                            row.isOff(IS_FENCED),
                            row.text("@@global.event_scheduler").equals("ON"),
                            events));

    private record State(boolean primary, boolean running, long activeEvents) {}

    private final RunningEvents runningEvents;

    /** The scheduler was on at the last probe. */
    private volatile boolean enabled;

    /** This agent has turned the scheduler of the current server process off. */
    private volatile boolean suspended;

    /** The number of fences and drains that are turning the scheduler off. The server may be writable meanwhile. */
    private int activeSuspensions;

    /** The number of those that have ended. */
    private long endedSuspensions;

    MariadbScheduler(RunningEvents runningEvents) {
        this.runningEvents = runningEvents;
    }

    /** Records the value of event_scheduler from a probe. */
    void onProbe(String value) {
        enabled = value.equals("ON");
    }

    /**
     * Records that a fence or a drain is about to turn the scheduler off. Must be followed by {@link #endSuspension}.
     */
    synchronized void beginSuspension() {
        activeSuspensions++;
        suspended |= enabled;
    }

    /**
     * Records that the fence or drain has succeeded or failed. The next check turns the scheduler on if the server is
     * writable.
     */
    synchronized void endSuspension() {
        activeSuspensions--;
        endedSuspensions++;
    }

    private synchronized long endedSuspensions() {
        return endedSuspensions;
    }

    /**
     * True if a fence or a drain has run since {@link #endedSuspensions} had this value, so that a result from that
     * time may be stale.
     */
    private synchronized boolean isOvertaken(long ended) {
        return activeSuspensions > 0 || endedSuspensions != ended;
    }

    /** Records the scheduler's state from a check that began when {@link #endedSuspensions} had this value. */
    private synchronized void onState(boolean running, long ended) {
        enabled = running;
        suspended = !running || isOvertaken(ended);
    }

    /** Records a server restart, after which the configuration file determines the scheduler's state. */
    void onRestart() {
        suspended = false;
    }

    /**
     * Reports a primary whose events do not run, and turns the scheduler on or off as needed.
     *
     * @param adopted false to change nothing
     */
    void reconcile(MysqlConnection session, boolean adopted, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        long ended = endedSuspensions();
        State state = session.run(STATE, deadline);
        boolean primary = state.primary();
        boolean running = state.running();
        long events = state.activeEvents();
        if (primary && running) {
            onState(true, ended);
        } else if (running && adopted) {
            suspended = true;
            session.run("SET GLOBAL event_scheduler=0", deadline);
        } else if (!primary || isOvertaken(ended)) {
            return;
        } else if (adopted && (runningEvents.schedulerRuns() || suspended)) {
            if (!EventScheduler.disableDormant(session, runningEvents, deadline, found)) {
                return;
            }
            String value =
                    session.run(Query.value("SELECT @@global.event_scheduler").after(FOLLOW_READ_ONLY), deadline);
            onState(value.equals("ON"), ended);
        } else if (events > 0 && !runningEvents.hasSource()) {
            String message = "event_scheduler is OFF, so " + events + " event(s) do not run on the primary.";
            found.addProblem(
                    runningEvents.isManaged()
                            ? Problem.info(
                                    ProblemCode.EVENTS_NOT_RUNNING,
                                    message,
                                    "If they should run, run SET GLOBAL event_scheduler=ON, and ALTER EVENT ... ENABLE for each that a switch has left SLAVESIDE_DISABLED.")
                            : Problem.warning(
                                    ProblemCode.EVENTS_NOT_RUNNING,
                                    message,
                                    EventScheduler.MANAGE_REMEDY
                                            + " and turn the scheduler on. Otherwise disable or drop them."));
        }
    }
}
