package org.haarbiter.agent.engine.mysql.checks;

import java.util.List;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlAccounts;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Manages scheduled events. Replicated events are disabled on replicas, and a promoted replica must run them. */
public final class EventScheduler {
    private static final Logger LOG = LoggerFactory.getLogger(EventScheduler.class);

    private static final String OPERATION = "enabling events";

    /** ER_EVENTS_DB_ERROR: with {@code event_scheduler=DISABLED}, MariaDB runs no events and does not list them. */
    private static final int SCHEDULER_DISABLED = 1577;

    /** Lists the events that replication has disabled, among those visible to the account. */
    private static final String REPLICA_DISABLED_SQL =
            "SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER FROM information_schema.EVENTS"
                    + " WHERE STATUS IN ('SLAVESIDE_DISABLED','REPLICA_SIDE_DISABLED')";

    private static final String ENABLED_SQL =
            "SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER FROM information_schema.EVENTS WHERE STATUS='ENABLED'";

    /** Counts the events that should run, on this server or on the primary. */
    public static final String COUNT_ACTIVE_SQL =
            "SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS<>'DISABLED'";

    /** The beginning of the remedy that lets the agent manage events. */
    public static final String MANAGE_REMEDY = "Set server.manage-events: true in the settings of the group's agents";

    private EventScheduler() {}

    /**
     * Enables the events that ran on the previous primary, if events are managed. An event that cannot be enabled is
     * skipped, and {@link #checkEvents} reports it.
     *
     * @param lockedForBackup tells whether a backup blocks DDL; null if no backup does so for long. Each attempt would
     *     otherwise wait for the lock, and delay the agent's other commands for hours
     * @throws EngineException if a retry may succeed, as after a backup has released its lock
     */
    public static void enable(
            CommandRunner commands, RunningEvents running, @Nullable Query<Boolean> lockedForBackup, Deadline deadline)
            throws EngineException {
        if (!running.isManaged()) {
            return;
        }
        QueryResult events =
                commands.run(OPERATION, REPLICA_DISABLED_SQL, deadline).get(0);
        for (int i = 0; i < events.size(); i++) {
            if (!running.runs(events, i)) {
                continue;
            }
            if (lockedForBackup != null && commands.run(OPERATION, lockedForBackup, deadline)) {
                throw new EngineException(OPERATION + ": a backup holds the instance lock");
            }
            try {
                commands.tryRun(alterSql(events, i, "ENABLE"), deadline);
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.REJECTED || e.code() == MysqlException.LOCK_WAIT_TIMEOUT) {
                    throw commands.failure(OPERATION, e);
                }
                LOG.warn("enabling event {}.{}: {}", events.text(i, 0), events.text(i, 1), e.getMessage());
            }
        }
    }

    /**
     * Disables the events that were dormant on the previous primary, and that MariaDB's scheduler would start on this
     * one. Not replicated.
     *
     * @return false if the server has rejected that, so that the scheduler must stay off; a problem is then added
     */
    public static boolean disableDormant(
            MysqlConnection session, RunningEvents running, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        if (!running.schedulerRuns()) {
            return true;
        }
        QueryResult events = session.run(ENABLED_SQL, deadline).get(0);
        for (int i = 0; i < events.size(); i++) {
            if (!running.isKnown(events, i) || running.runs(events, i)) {
                continue;
            }
            try {
                session.run("SET sql_log_bin=0;" + alterSql(events, i, "DISABLE ON SLAVE"), deadline);
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.REJECTED) {
                    throw e;
                }
                found.addProblem(Problem.warning(
                        ProblemCode.EVENTS_NOT_RUNNING,
                        "The scheduler stays off, because the agent cannot disable a dormant event (error " + e.code()
                                + ").",
                        "Grant it SET USER and BINLOG ADMIN, or run: " + alterSql(events, i, "DISABLE")));
                return false;
            }
        }
        return true;
    }

    /**
     * The statements that give this server's enabled events the status that replication would have given them. The
     * session's binary log must be off.
     */
    public static List<String> disableOnReplicaSql(MysqlConnection session, Deadline deadline) throws MysqlException {
        QueryResult events;
        try {
            events = session.run(ENABLED_SQL, deadline).get(0);
        } catch (MysqlException e) {
            if (e.code() == SCHEDULER_DISABLED) {
                return List.of();
            }
            throw e;
        }
        String version = session.serverVersion();
        String status = SqlDialect.ofVersion(version) == SqlDialect.MARIADB
                        || version.startsWith("8.0.")
                        || version.startsWith("8.1.")
                ? "DISABLE ON SLAVE"
                : "DISABLE ON REPLICA";
        return IntStream.range(0, events.size())
                .mapToObj(row -> alterSql(events, row, status))
                .toList();
    }

    /** Finds out which events run on the primary, and then checks them. */
    public static void check(CheckRunner checks, RunningEvents running) throws MysqlException {
        checks.runAdvisory("running events", (session, deadline, found) -> running.refresh(session, deadline));
        checks.runAdvisory(
                "events",
                (session, deadline, found) ->
                        checkEvents(session, running.isManaged() ? running : null, deadline, found));
    }

    /**
     * Reports the events that don't run on a primary, and those that a switch would leave disabled.
     *
     * @param running null if no agent manages the events
     */
    public static void checkEvents(
            MysqlConnection session, @Nullable RunningEvents running, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        List<QueryResult> results;
        try {
            results = session.run("SELECT @@global.read_only;" + REPLICA_DISABLED_SQL, deadline);
        } catch (MysqlException e) {
            if (e.code() == SCHEDULER_DISABLED) {
                return;
            }
            throw e;
        }
        boolean primary = results.get(0).text(0, 0).equals("0") && (running == null || !running.hasSource());
        QueryResult events = results.get(1);
        int[] rows = IntStream.range(0, events.size())
                .filter(row ->
                        running == null || !running.isKnown(events, row) || (primary && running.runs(events, row)))
                .toArray();
        if (rows.length == 0) {
            return;
        }
        if (primary) {
            found.addProblem(Problem.warning(
                    ProblemCode.EVENTS_NOT_RUNNING,
                    (rows.length == 1 ? "A scheduled event is" : rows.length + " scheduled events are")
                            + " still disabled on the primary.",
                    "Run: " + alterSql(events, rows[0], "ENABLE")));
        } else {
            found.addProblem(
                    Problem.info(
                            ProblemCode.EVENTS_NOT_RUNNING,
                            rows.length + " scheduled event(s) would stay disabled with this server as the primary.",
                            running == null
                                    ? MANAGE_REMEDY + ", or enable the events manually after each switch."
                                    : "Let the replication account call " + SqlAccounts.EVENTS_PROCEDURE
                                            + " on the primary (docs/without-join/prepare-mysql.md), so that the agent can see which events run there."));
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
     * The statement that sets an event's status. It specifies the definer; otherwise the agent would become the
     * definer, and the event would run with the agent's privileges.
     */
    private static String alterSql(QueryResult events, int row, String status) {
        String definer = events.text(row, 2);
        int separator = definer.lastIndexOf('@');
        return "ALTER DEFINER=" + SqlLiterals.quote(definer.substring(0, Math.max(0, separator))) + "@"
                + SqlLiterals.quote(definer.substring(separator + 1)) + " EVENT " + quoteIdentifier(events.text(row, 0))
                + "."
                + quoteIdentifier(events.text(row, 1)) + " " + status;
    }

    private static String quoteIdentifier(String text) {
        return "`" + text.replace("`", "``") + "`";
    }
}
