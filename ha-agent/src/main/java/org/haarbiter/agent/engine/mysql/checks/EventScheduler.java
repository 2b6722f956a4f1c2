package org.haarbiter.agent.engine.mysql.checks;

import java.util.List;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.TextSanitizer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Manages scheduled events. Replicated events are disabled on replicas, and a promoted replica must run them. */
public final class EventScheduler {
    private static final Logger LOG = LoggerFactory.getLogger(EventScheduler.class);

    private static final String OPERATION = "enabling events";

    /** Lists the events that replication has disabled, among those visible to the account. */
    private static final String REPLICA_DISABLED_SQL =
            "SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER FROM information_schema.EVENTS"
                    + " WHERE STATUS IN ('SLAVESIDE_DISABLED','REPLICA_SIDE_DISABLED')";

    /** Counts the events that should run, on this server or on the primary. */
    public static final String COUNT_ACTIVE_SQL =
            "SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS<>'DISABLED'";

    /** Finds an event that an operator has disabled. A replica cannot distinguish it from an enabled one. */
    private static final String USER_DISABLED_SQL =
            "SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) FROM information_schema.EVENTS"
                    + " WHERE STATUS='DISABLED' ORDER BY 1 LIMIT 1";

    /** The beginning of the remedy that lets the agent manage events. */
    public static final String MANAGE_REMEDY = "Set server.manage-events: true in the settings of the group's agents";

    private EventScheduler() {}

    /**
     * Enables the replicated events on a primary, if events are managed. An event that cannot be enabled is skipped,
     * and {@link #checkEvents} reports it.
     */
    public static void enable(CommandRunner commands, boolean managed, long deadline) throws EngineException {
        if (!managed) {
            return;
        }
        QueryResult events =
                commands.run(OPERATION, REPLICA_DISABLED_SQL, deadline).get(0);
        for (int i = 0; i < events.size(); i++) {
            try {
                commands.tryRun(enableSql(events, i), deadline);
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.REJECTED) {
                    throw commands.failure(OPERATION, e);
                }
                LOG.warn("enabling event {}.{}: {}", events.text(i, 0), events.text(i, 1), e.getMessage());
            }
        }
    }

    /**
     * Reports the events that don't run on a primary, and those that a switch would leave disabled or would enable.
     *
     * @param managed {@code MysqlSettings.manageEvents}
     */
    public static void checkEvents(MysqlConnection session, boolean managed, long deadline, ProblemCollector found)
            throws MysqlException {
        List<QueryResult> results =
                session.run("SELECT @@global.read_only;" + REPLICA_DISABLED_SQL + ";" + USER_DISABLED_SQL, deadline);
        boolean primary = results.get(0).text(0, 0).equals("0");
        QueryResult events = results.get(1);
        if (primary && !events.isEmpty()) {
            found.addProblem(Problem.warning(
                    ProblemCode.EVENTS_NOT_RUNNING,
                    (events.size() == 1 ? "A scheduled event is" : events.size() + " scheduled events are")
                            + " still disabled on the primary.",
                    "Run: " + enableSql(events, 0)));
        } else if (!managed && !events.isEmpty()) {
            found.addProblem(Problem.info(
                    ProblemCode.EVENTS_NOT_RUNNING,
                    events.size() + " scheduled event(s) would stay disabled with this server as the primary.",
                    MANAGE_REMEDY + ", or enable the events manually after each switch."));
        }
        QueryResult userDisabled = results.get(2);
        if (primary && managed && !userDisabled.isEmpty()) {
            found.addProblem(Problem.warning(
                    ProblemCode.DISABLED_EVENT_WOULD_RUN,
                    "Event " + TextSanitizer.sanitize(userDisabled.text(0, 0))
                            + " is disabled, but would run after a switch, because replicas do not record that.",
                    "Drop the event, or remove server.manage-events from the settings of the group's agents."));
        }
    }

    /**
     * Reports the events that would not run on a MySQL server whose scheduler is off. The agent does not turn the
     * scheduler on: if it is off in the whole group, obsolete events could start to run.
     */
    static void reportSchedulerOff(QueryResult activeEvents, ProblemCollector found) {
        long events = activeEvents.number(0, "COUNT(*)", 0);
        if (events > 0) {
            found.addProblem(Problem.warning(
                    ProblemCode.EVENTS_NOT_RUNNING,
                    "event_scheduler is OFF, so " + events + " event(s) would not run with this server as the primary.",
                    "Run: SET PERSIST event_scheduler=ON"));
        }
    }

    /**
     * The statement that enables an event. It specifies the definer; otherwise the agent would become the definer, and
     * the event would run with the agent's privileges.
     */
    private static String enableSql(QueryResult events, int row) {
        String definer = events.text(row, 2);
        int separator = definer.lastIndexOf('@');
        return "ALTER DEFINER=" + SqlLiterals.quote(definer.substring(0, Math.max(0, separator))) + "@"
                + SqlLiterals.quote(definer.substring(separator + 1)) + " EVENT " + quoteIdentifier(events.text(row, 0))
                + "."
                + quoteIdentifier(events.text(row, 1)) + " ENABLE";
    }

    private static String quoteIdentifier(String text) {
        return "`" + text.replace("`", "``") + "`";
    }
}
