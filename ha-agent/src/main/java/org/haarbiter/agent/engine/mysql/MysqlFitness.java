package org.haarbiter.agent.engine.mysql;

import java.util.List;
import java.util.Locale;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Severity;

/** Finds the settings that keep a MySQL server from being a primary, or its replicas from having all its data. */
final class MysqlFitness {
    /** The query for variables that can be changed while the server runs. */
    private static final String RUNNING = "SHOW GLOBAL VARIABLES WHERE Variable_name IN"
            + " ('read_only','binlog_format','replica_exec_mode','transaction_read_only',"
            + "'gtid_mode','log_bin','log_replica_updates','wsrep_on','wsrep_provider','group_replication_group_name')";

    private static final String FILTERS =
            "SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_filters"
                    + " WHERE CHANNEL_NAME='' AND FILTER_RULE<>''"
                    + " UNION SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_global_filters"
                    + " WHERE FILTER_RULE<>''";

    private static final String CHANNEL =
            "SELECT c.AUTO_POSITION, a.DESIRED_DELAY FROM performance_schema.replication_connection_configuration c"
                    + " JOIN performance_schema.replication_applier_configuration a USING (CHANNEL_NAME)"
                    + " WHERE c.CHANNEL_NAME='' AND c.HOST<>''";

    /** The query for the account that has taken a read-only server offline. */
    private static final String OFFLINE =
            "SELECT SET_USER FROM performance_schema.variables_info WHERE VARIABLE_NAME='offline_mode'"
                    + " AND VARIABLE_SOURCE='DYNAMIC' AND @@global.offline_mode AND @@global.read_only";

    /** The query for the state of the event scheduler, on MySQL and MariaDB. */
    static final String SCHEDULER = "SHOW GLOBAL VARIABLES LIKE 'event_scheduler'";

    /** The privileges without which the agent can't open a server. */
    private static final List<String> PROMOTION =
            List.of("CONNECTION_ADMIN", "SYSTEM_VARIABLES_ADMIN", "REPLICATION_SLAVE_ADMIN", "RELOAD");

    private MysqlFitness() {}

    /**
     * Judges what can change while the server runs.
     *
     * @param user the agent's account
     * @param follows true if the server has a source in its group
     */
    static void running(CheckRunner checks, String user, boolean follows) throws SqlProblem {
        checks.blocking(
                "replication settings", (session, deadline, found) -> variables(session, follows, deadline, found));
        checks.blocking("replication filters", MysqlFitness::filters);
        checks.advisory("event scheduler", MysqlFitness::scheduler);
        checks.advisory("redo log status", MysqlFitness::redoLog);
        if (follows) {
            checks.advisory("offline_mode", (session, deadline, found) -> offline(session, user, deadline, found));
        }
        checks.advisory("replication channel", MysqlFitness::channel);
    }

    private static void variables(Session session, boolean follows, long deadline, Findings found) throws SqlProblem {
        Rows variables = session.run(RUNNING, deadline).get(0);
        boolean primary = isPrimary(variables);
        String format = variables.named("binlog_format");
        if (!format.isEmpty() && !format.equals("ROW")) {
            found.obstacleIf(
                    !primary,
                    Problem.warning(
                            ProblemCode.BINLOG_FORMAT_NOT_ROW,
                            "binlog_format is " + format
                                    + " (must be ROW). Replicas stop at the writes of such a primary.",
                            primary
                                    ? "Run SET GLOBAL binlog_format=ROW, then reconnect the clients."
                                    : "Run: STOP REPLICA SQL_THREAD; SET GLOBAL binlog_format=ROW; START REPLICA"));
        }
        clusterMode(variables, found);
        execMode(variables, "replica_exec_mode", found);
        readOnlyTransactions(variables, "transaction_read_only", found);
        logs(variables, "log_replica_updates", follows, found);
    }

    private static void filters(Session session, long deadline, Findings found) throws SqlProblem {
        Rows filters = session.run(FILTERS, deadline).get(0);
        for (int i = 0; i < filters.size(); i++) {
            String name = filters.text(i, 0);
            filter(
                    found,
                    name.toLowerCase(Locale.ROOT),
                    filters.text(i, 1),
                    "STOP REPLICA SQL_THREAD; CHANGE REPLICATION FILTER " + name + "=(); START REPLICA SQL_THREAD");
        }
    }

    private static void scheduler(Session session, long deadline, Findings found) throws SqlProblem {
        List<Rows> results = session.run(SCHEDULER + ";" + Events.WANTED, deadline);
        if (results.get(0).named("event_scheduler").equals("OFF")) {
            Events.judgeScheduler(results.get(1), found);
        }
    }

    private static void redoLog(Session session, long deadline, Findings found) throws SqlProblem {
        Rows status = session.run("SHOW GLOBAL STATUS LIKE 'Innodb_redo_log_enabled'", deadline)
                .get(0);
        if (status.named("Innodb_redo_log_enabled").equals("OFF")) {
            found.problem(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    "The InnoDB redo log is disabled, so a crash destroys the data.",
                    "Run: ALTER INSTANCE ENABLE INNODB REDO_LOG"));
        }
    }

    private static void offline(Session session, String user, long deadline, Findings found) throws SqlProblem {
        Rows offline = session.run(OFFLINE, deadline).get(0);
        if (!offline.isEmpty() && !offline.text(0, 0).equals(user)) {
            found.refusesReaders(Problem.warning(
                    ProblemCode.OFFLINE_MODE_ENABLED,
                    "offline_mode is ON, set by " + offline.text(0, 0)
                            + ". The server rejects readers, so none are sent to it.",
                    "Run: SET GLOBAL offline_mode=0"));
        }
    }

    private static void channel(Session session, long deadline, Findings found) throws SqlProblem {
        Rows channel = session.run(CHANNEL, deadline).get(0);
        if (channel.isEmpty()) {
            return;
        }
        long delay = channel.number(0, "DESIRED_DELAY", 0);
        if (delay > 0) {
            found.late(
                    delay,
                    "STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0; START REPLICA SQL_THREAD");
        }
        if (channel.text(0, "AUTO_POSITION").equals("0")) {
            found.problem(Problem.warning(
                    ProblemCode.GTID_DISABLED,
                    "SOURCE_AUTO_POSITION is 0 (must be 1), so the replica cannot replicate from a new primary.",
                    "Run: STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION=1; START REPLICA"));
        }
    }

    /** Judges what stays fixed until the server's next start. */
    static void started(CheckRunner checks, String user) throws SqlProblem {
        checks.blocking(
                "privileges for the agent", (session, deadline, found) -> privileges(session, user, deadline, found));
        checks.advisory("performance_schema setting", MysqlFitness::performanceSchema);
        startOptions(checks, "replica_skip_errors", "SHOW BINARY LOG STATUS");
    }

    private static void privileges(Session session, String user, long deadline, Findings found) throws SqlProblem {
        List<Rows> results = session.run(SCHEDULER + ";" + Rights.sql(user), deadline);
        Rights rights = new Rights(results.get(1));
        rights.judge(PROMOTION, MysqlEngine.PRIVILEGES, found);
        String grant = rights.grant(List.of("EVENT", "SET_ANY_DEFINER"));
        if (!results.get(0).named("event_scheduler").equals("DISABLED") && !grant.isEmpty()) {
            found.problem(Problem.info(
                    ProblemCode.EVENTS_NOT_RUNNING,
                    "Scheduled events, if there are any, do not run after a switch, because the agent lacks the privileges to enable them.",
                    "Run: " + grant));
        }
    }

    private static void performanceSchema(Session session, long deadline, Findings found) throws SqlProblem {
        Rows variables = session.run(
                        "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only','performance_schema')", deadline)
                .get(0);
        if (variables.named("performance_schema").equals("OFF")) {
            Problem since = Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    "performance_schema is OFF (must be ON), so the agent cannot see replication filters and locks.",
                    Findings.configure("performance_schema=ON"));
            if (isPrimary(variables)) {
                found.problem(since);
            } else {
                found.lastChoice(since);
            }
        }
    }

    /**
     * Judges the start options that block a promotion, on MySQL and MariaDB.
     *
     * @param skipErrors the name of the variable that lists the errors which the applier skips
     * @param logStatus the statement that shows the binary log's filters
     */
    static void startOptions(CheckRunner checks, String skipErrors, String logStatus) throws SqlProblem {
        checks.blocking(
                "binary log filters",
                (session, deadline, found) ->
                        loggedDatabases(session.run(logStatus, deadline).get(0), found));
        checks.blocking("start options", (session, deadline, found) -> {
            Rows variables = session.run(
                            "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only','innodb_force_recovery','"
                                    + skipErrors + "')",
                            deadline)
                    .get(0);
            recovery(variables, found);
            skippedErrors(variables, skipErrors, found);
        });
    }

    /** Judges the binary log's database filters, on MySQL and MariaDB. No replica gets changes that aren't in the binary log. */
    private static void loggedDatabases(Rows log, Findings found) {
        for (String name : List.of("Binlog_Do_DB", "Binlog_Ignore_DB")) {
            String databases = log.isEmpty() ? "" : log.text(0, name);
            if (!databases.isEmpty()) {
                found.obstacle(Problem.warning(
                        ProblemCode.REPLICATION_FILTER,
                        name.toLowerCase(Locale.ROOT) + " is " + Findings.shortened(databases)
                                + " (must not be set). Changes that are not logged reach no replica.",
                        Findings.REMOVE + " Then rebuild its replicas."));
            }
        }
    }

    /**
     * Judges the binary log's settings, on MySQL and MariaDB. Once a replica without a log is promoted, no server could follow it or
     * acknowledge its writes. A server without a source has written all changes itself, and goes on as it was.
     *
     * @param updates the name of the setting by which a replica logs what it applies
     */
    static void logs(Rows variables, String updates, boolean follows, Findings found) {
        if (variables.named("log_bin").equals("OFF")) {
            found.obstacleIf(
                    follows,
                    Problem.warning(
                            ProblemCode.BINLOG_DISABLED,
                            "log_bin is OFF (must be ON), so no replica could replicate from this server.",
                            Findings.configure("log_bin")));
        } else if (variables.named(updates).equals("OFF")) {
            Problem since = Problem.warning(
                    ProblemCode.BINLOG_DISABLED,
                    updates
                            + " is OFF (must be ON), so other replicas could not get missing transactions from this server.",
                    Findings.configure(updates + "=ON"));
            if (follows) {
                found.lastChoice(since);
            } else {
                found.problem(since);
            }
        }
        String gtids = variables.named("gtid_mode");
        if (!gtids.isEmpty() && !gtids.equals("ON")) {
            found.obstacleIf(
                    follows,
                    Problem.warning(
                            ProblemCode.GTID_DISABLED,
                            "gtid_mode is " + gtids + " (must be ON), so no replica could replicate from this server.",
                            Findings.configure("gtid_mode=ON and enforce_gtid_consistency=ON")));
        }
    }

    /** Reports a node of Galera or Group Replication, on MySQL and MariaDB. Such a cluster decides itself which nodes are writable. */
    static void clusterMode(Rows variables, Findings found) {
        String provider = variables.named("wsrep_provider");
        if (variables.named("wsrep_on").equals("ON") && !provider.isEmpty() && !provider.equalsIgnoreCase("none")) {
            found.obstacle(Problem.critical(
                    ProblemCode.SERVER_MODE_UNSUPPORTED,
                    "The server is a Galera node (wsrep_on is ON). Writes to the other nodes would bypass its fence.",
                    "Stop this agent. The arbiter manages only servers without a wsrep_provider."));
        }
        if (!variables.named("group_replication_group_name").isEmpty()) {
            found.obstacle(
                    Problem.critical(
                            ProblemCode.SERVER_MODE_UNSUPPORTED,
                            "The server is configured for Group Replication (group_replication_group_name is set), which elects its own primary.",
                            "Stop this agent. If the server has left its group for good, run: UNINSTALL PLUGIN group_replication"));
        }
    }

    /** Judges innodb_force_recovery, on MySQL and MariaDB. */
    private static void recovery(Rows variables, Findings found) {
        long level = variables.number("innodb_force_recovery", 0);
        if (level > 0) {
            found.obstacleIf(
                    !isPrimary(variables),
                    Problem.warning(
                            ProblemCode.SETTING_BLOCKS_WRITES,
                            "innodb_force_recovery is " + level + " (must be 0), so the server may reject writes.",
                            Findings.REMOVE));
        }
    }

    /** Judges the setting that makes transactions read-only, which MySQL and MariaDB name differently. */
    static void readOnlyTransactions(Rows variables, String name, Findings found) {
        if (variables.named(name).equals("ON")) {
            found.obstacleIf(
                    !isPrimary(variables),
                    Problem.warning(
                                    ProblemCode.SETTING_BLOCKS_WRITES,
                                    name + " is ON (must be OFF), so writes of new connections fail.",
                                    "Run: SET GLOBAL " + name + "=0")
                            .withSeverity(isPrimary(variables) ? Severity.CRITICAL : Severity.WARNING));
        }
    }

    /** Reports an applier mode that ignores conflicts, under the variable's name on MySQL or MariaDB. */
    static void execMode(Rows variables, String name, Findings found) {
        String mode = variables.named(name);
        if (!mode.isEmpty() && !mode.equals("STRICT")) {
            found.obstacle(Problem.warning(
                    ProblemCode.REPLICATION_SKIPS_ERRORS,
                    name + " is " + mode + " (must be STRICT), so the applier skips conflicting changes.",
                    "Run SET GLOBAL " + name + "=STRICT, then " + Findings.REBUILD));
        }
    }

    /** Reports errors that the applier is configured to skip, under the variable's name on MySQL or MariaDB. */
    private static void skippedErrors(Rows variables, String name, Findings found) {
        String skipped = variables.named(name);
        if (!skipped.isEmpty() && !skipped.equals("OFF")) {
            found.obstacle(Problem.warning(
                    ProblemCode.REPLICATION_SKIPS_ERRORS,
                    name + " is " + Findings.shortened(skipped)
                            + " (must be OFF), so the applier skips changes that fail.",
                    Findings.REMOVE + " Then " + Findings.REBUILD));
        }
    }

    /** Reports a replication filter, with the statements that remove it. */
    static void filter(Findings found, String name, String rule, String statements) {
        found.obstacle(Problem.warning(
                ProblemCode.REPLICATION_FILTER,
                name + "=" + Findings.shortened(rule) + " filters out replicated changes.",
                "Run " + statements + ", then " + Findings.REBUILD));
    }

    static boolean isPrimary(Rows variables) {
        return variables.named("read_only").equals("OFF");
    }
}
