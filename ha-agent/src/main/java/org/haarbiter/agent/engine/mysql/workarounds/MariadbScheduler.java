package org.haarbiter.agent.engine.mysql.workarounds;

import java.util.List;
import org.haarbiter.agent.engine.mysql.checks.EventScheduler;
import org.haarbiter.agent.engine.mysql.checks.ProblemCollector;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/**
 * Keeps MariaDB's event scheduler off while an adopted server is read-only, because read_only does not stop every
 * definer. Turns it on for a primary only to undo that, or if the operator has set {@code MysqlSettings.manageEvents}.
 * Thread-safe.
 */
public final class MariadbScheduler {
    /** Turns the scheduler on only if the server is still writable, so that a concurrent fence wins. */
    private static final String FOLLOW_READ_ONLY = "SET GLOBAL event_scheduler=IF(@@global.read_only, 0, 1)";

    private final boolean managed;

    /** The scheduler was on at the last probe. */
    private volatile boolean enabled;

    /** This agent has turned the scheduler of the current server process off. */
    private volatile boolean suspended;

    public MariadbScheduler(boolean managed) {
        this.managed = managed;
    }

    /** Records the value of event_scheduler from a probe. */
    public void onProbe(String value) {
        enabled = value.equals("ON");
    }

    /** Records that the agent is about to turn the scheduler off. */
    public void onSuspend() {
        if (enabled) {
            suspended = true;
        }
    }

    /** Records a server restart, after which the configuration file determines the scheduler's state. */
    public void onRestart() {
        suspended = false;
    }

    /**
     * Reports a primary whose events do not run, and turns the scheduler on or off as needed.
     *
     * @param adopted false to change nothing
     */
    public void reconcile(MysqlConnection session, boolean adopted, long deadline, ProblemCollector found)
            throws MysqlException {
        List<QueryResult> results = session.run(
                "SELECT @@global.read_only, @@global.event_scheduler;" + EventScheduler.COUNT_ACTIVE_SQL, deadline);
        boolean primary = results.get(0).text(0, 0).equals("0");
        boolean running = results.get(0).text(0, 1).equals("ON");
        long events = results.get(1).number(0, "COUNT(*)", 0);
        if (primary == running) {
            if (primary) {
                suspended = false;
            }
        } else if (adopted && (running || managed || suspended)) {
            session.run(running ? "SET GLOBAL event_scheduler=0" : FOLLOW_READ_ONLY, deadline);
            suspended = running;
        } else if (primary && !managed && events > 0) {
            found.addProblem(Problem.warning(
                    ProblemCode.EVENTS_NOT_RUNNING,
                    "event_scheduler is OFF, so " + events + " event(s) do not run on the primary.",
                    EventScheduler.MANAGE_REMEDY + " to run them. Otherwise disable or drop them."));
        }
    }
}
