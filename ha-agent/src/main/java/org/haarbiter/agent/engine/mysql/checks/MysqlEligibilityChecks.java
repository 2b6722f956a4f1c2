package org.haarbiter.agent.engine.mysql.checks;

import java.util.List;
import java.util.Locale;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.truncation.Zstd;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.time.Deadline;

/**
 * Finds the settings that make a MySQL server ineligible as a primary, or that would leave its replicas with incomplete
 * data.
 */
public final class MysqlEligibilityChecks {
    /** The query for the dynamic variables. */
    private static final String DYNAMIC_VARIABLES_SQL = "SHOW GLOBAL VARIABLES WHERE Variable_name IN"
            + " ('read_only','binlog_format','replica_exec_mode','transaction_read_only',"
            + "'gtid_mode','log_bin','log_replica_updates','wsrep_on','wsrep_provider','group_replication_group_name')";

    private static final String FILTERS_SQL =
            "SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_filters"
                    + " WHERE CHANNEL_NAME='' AND FILTER_RULE<>''"
                    + " UNION SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_global_filters"
                    + " WHERE FILTER_RULE<>''";

    private static final String CHANNEL_SQL = "SELECT c.AUTO_POSITION, a.DESIRED_DELAY, a.REQUIRE_ROW_FORMAT"
            + " FROM performance_schema.replication_connection_configuration c"
            + " JOIN performance_schema.replication_applier_configuration a USING (CHANNEL_NAME)"
            + " WHERE c.CHANNEL_NAME='' AND c.HOST<>''";

    /** The query for the account that has taken a read-only server offline. */
    private static final String OFFLINE_SQL =
            "SELECT SET_USER FROM performance_schema.variables_info WHERE VARIABLE_NAME='offline_mode'"
                    + " AND VARIABLE_SOURCE='DYNAMIC' AND @@global.offline_mode AND @@global.read_only";

    /** The query for the state of the event scheduler, on MySQL and MariaDB. */
    static final String SCHEDULER_SQL = "SHOW GLOBAL VARIABLES LIKE 'event_scheduler'";

    /** The privileges that the agent needs to enable writes. */
    private static final List<String> PROMOTION_PRIVILEGES =
            List.of("CONNECTION_ADMIN", "SYSTEM_VARIABLES_ADMIN", "REPLICATION_SLAVE_ADMIN", "RELOAD");

    private MysqlEligibilityChecks() {}

    /**
     * Checks the dynamic settings.
     *
     * @param user the agent's account
     * @param hasSource true if the server has a source in its group
     * @param needsScheduler false if the scheduler is known to be off on the primary, so that its events are dormant
     */
    public static void checkDynamicSettings(CheckRunner checks, String user, boolean hasSource, boolean needsScheduler)
            throws MysqlException {
        checks.runBlocking(
                "replication settings",
                (session, deadline, found) -> checkVariables(session, hasSource, deadline, found));
        checks.runBlocking("replication filters", MysqlEligibilityChecks::checkFilters);
        if (needsScheduler) {
            checks.runAdvisory("event scheduler", MysqlEligibilityChecks::checkScheduler);
        }
        checks.runAdvisory("binary log encoding", MysqlEligibilityChecks::checkLogEncoding);
        checks.runAdvisory("redo log status", MysqlEligibilityChecks::checkRedoLog);
        if (hasSource) {
            checks.runAdvisory(
                    "offline_mode", (session, deadline, found) -> checkOfflineMode(session, user, deadline, found));
        }
        checks.runAdvisory("replication channel", MysqlEligibilityChecks::checkChannel);
    }

    private static void checkVariables(
            MysqlConnection session, boolean hasSource, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        QueryResult variables = session.run(DYNAMIC_VARIABLES_SQL, deadline).get(0);
        boolean primary = isPrimary(variables);
        String format = variables.variable("binlog_format");
        if (!format.isEmpty() && !format.equals("ROW")) {
            found.add(
                    !primary,
                    Problem.warning(
                            ProblemCode.BINLOG_FORMAT_NOT_ROW,
                            "binlog_format is " + format
                                    + " (must be ROW). The data on the replicas of such a primary can diverge.",
                            primary
                                    ? "Run SET GLOBAL binlog_format=ROW, then reconnect the clients."
                                    : "Run: STOP REPLICA SQL_THREAD; SET GLOBAL binlog_format=ROW; START REPLICA"));
        }
        checkClusterMode(variables, found);
        checkExecMode(variables, "replica_exec_mode", found);
        checkTransactionReadOnly(variables, "transaction_read_only", found);
        checkBinlog(variables, "log_replica_updates", hasSource, found);
    }

    private static void checkFilters(MysqlConnection session, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        QueryResult filters = session.run(FILTERS_SQL, deadline).get(0);
        for (int i = 0; i < filters.size(); i++) {
            String name = filters.text(i, 0);
            reportFilter(
                    found,
                    name.toLowerCase(Locale.ROOT),
                    filters.text(i, 1),
                    "STOP REPLICA SQL_THREAD; CHANGE REPLICATION FILTER " + name + "=(); START REPLICA SQL_THREAD");
        }
    }

    private static void checkScheduler(MysqlConnection session, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        List<QueryResult> results = session.run(SCHEDULER_SQL + ";" + EventScheduler.COUNT_ACTIVE_SQL, deadline);
        if (results.get(0).variable("event_scheduler").equals("OFF")) {
            EventScheduler.reportSchedulerOff(results.get(1), found);
        }
    }

    /** Reports a binary log in which the agent could not find the unacknowledged transactions. */
    private static void checkLogEncoding(MysqlConnection session, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        QueryResult settings = session.run(
                        "SELECT @@global.binlog_encryption, @@global.binlog_transaction_compression", deadline)
                .get(0);
        String consequence =
                ", so the agent cannot remove unacknowledged transactions. After a failover under load, this server needs a rebuild if it was the primary.";
        if (settings.text(0, 0).equals("1")) {
            found.addProblem(Problem.info(
                    ProblemCode.TRUNCATION_UNAVAILABLE,
                    "binlog_encryption is ON" + consequence,
                    "Set the group's rebuild policy to automatic, or encrypt the file system instead."));
        } else if (settings.text(0, 1).equals("1") && Zstd.loadError() != null) {
            found.addProblem(Problem.warning(
                    ProblemCode.TRUNCATION_UNAVAILABLE,
                    "binlog_transaction_compression is ON and " + Zstd.loadError() + consequence,
                    "Install libzstd on the agent's host, and restart the agent."));
        }
    }

    private static void checkRedoLog(MysqlConnection session, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        QueryResult status = session.run("SHOW GLOBAL STATUS LIKE 'Innodb_redo_log_enabled'", deadline)
                .get(0);
        if (status.variable("Innodb_redo_log_enabled").equals("OFF")) {
            found.addProblem(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    "The InnoDB redo log is disabled, so a crash destroys the data.",
                    "Run: ALTER INSTANCE ENABLE INNODB REDO_LOG"));
        }
    }

    private static void checkOfflineMode(
            MysqlConnection session, String user, Deadline deadline, ProblemCollector found) throws MysqlException {
        QueryResult offline = session.run(OFFLINE_SQL, deadline).get(0);
        if (!offline.isEmpty() && !offline.text(0, 0).equals(user)) {
            found.addReadBlocker(Problem.warning(
                    ProblemCode.OFFLINE_MODE_ENABLED,
                    "offline_mode is ON, set by " + offline.text(0, 0)
                            + ". The server rejects readers, so none are sent to it.",
                    "Run: SET GLOBAL offline_mode=0"));
        }
    }

    private static void checkChannel(MysqlConnection session, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        QueryResult channel = session.run(CHANNEL_SQL, deadline).get(0);
        if (channel.isEmpty()) {
            return;
        }
        long delay = channel.number(0, "DESIRED_DELAY", 0);
        if (delay > 0) {
            found.addReplicationDelay(
                    delay,
                    "STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0; START REPLICA SQL_THREAD");
        }
        if (channel.text(0, "AUTO_POSITION").equals("0")) {
            found.addProblem(Problem.warning(
                    ProblemCode.GTID_DISABLED,
                    "SOURCE_AUTO_POSITION is 0 (must be 1), so the replica cannot replicate from a new primary.",
                    "Run: STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION=1; START REPLICA"));
        }
        if (channel.text(0, "REQUIRE_ROW_FORMAT").equals("YES")) {
            found.addProblem(
                    Problem.info(
                            ProblemCode.ROW_FORMAT_REQUIRED,
                            "The channel has REQUIRE_ROW_FORMAT=1, so pt-table-checksum and pt-table-sync would stop its applier.",
                            "Before you use them, run: STOP REPLICA; CHANGE REPLICATION SOURCE TO GTID_ONLY=0, REQUIRE_ROW_FORMAT=0; START REPLICA"));
        }
    }

    /** Checks the settings that change only with a restart. */
    public static void checkStaticSettings(CheckRunner checks, String user) throws MysqlException {
        checks.runBlocking(
                "privileges for the agent",
                (session, deadline, found) -> checkPrivileges(session, user, deadline, found));
        checks.runAdvisory("performance_schema setting", MysqlEligibilityChecks::checkPerformanceSchema);
        checkStartOptions(checks, "replica_skip_errors", SqlDialect.MYSQL);
    }

    private static void checkPrivileges(MysqlConnection session, String user, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        List<QueryResult> results = session.run(SCHEDULER_SQL + ";" + Privileges.sql(user), deadline);
        Privileges privileges = new Privileges(results.get(1));
        privileges.check(PROMOTION_PRIVILEGES, SqlDialect.MYSQL.agentPrivileges(), found);
        String grant =
                privileges.grantSql(List.of("EVENT", SqlDialect.MYSQL.definerPrivilege(session.serverVersion())));
        if (!results.get(0).variable("event_scheduler").equals("DISABLED") && !grant.isEmpty()) {
            found.addProblem(Problem.info(
                    ProblemCode.EVENTS_NOT_RUNNING,
                    "Scheduled events, if there are any, do not run after a switch, because the agent lacks the privileges to enable them.",
                    "Run: " + grant));
        }
    }

    private static void checkPerformanceSchema(MysqlConnection session, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        QueryResult variables = session.run(
                        "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only','performance_schema')", deadline)
                .get(0);
        if (variables.variable("performance_schema").equals("OFF")) {
            Problem problem = Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    "performance_schema is OFF (must be ON), so the agent cannot see replication filters and locks.",
                    ProblemCollector.configRemedy("performance_schema=ON"));
            if (isPrimary(variables)) {
                found.addProblem(problem);
            } else {
                found.addLastResort(problem);
            }
        }
    }

    /**
     * Checks the startup options that block a promotion, on MySQL and MariaDB.
     *
     * @param skipErrorsVariable the variable that lists the errors that the applier skips
     */
    public static void checkStartOptions(CheckRunner checks, String skipErrorsVariable, SqlDialect dialect)
            throws MysqlException {
        checks.runBlocking(
                "binary log filters",
                (session, deadline, found) -> checkBinlogFilters(
                        session.run(dialect.binaryLogStatusSql(session.serverVersion()), deadline)
                                .get(0),
                        found));
        checks.runBlocking("start options", (session, deadline, found) -> {
            QueryResult variables = session.run(
                            "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only','innodb_force_recovery','"
                                    + skipErrorsVariable + "')",
                            deadline)
                    .get(0);
            checkForceRecovery(variables, dialect, found);
            checkSkippedErrors(variables, skipErrorsVariable, found);
        });
    }

    /** Checks the binary log's database filters, on MySQL and MariaDB. Changes that are not logged reach no replica. */
    private static void checkBinlogFilters(QueryResult log, ProblemCollector found) {
        for (String name : List.of("Binlog_Do_DB", "Binlog_Ignore_DB")) {
            String databases = log.isEmpty() ? "" : log.text(0, name);
            if (!databases.isEmpty()) {
                found.addBlocker(Problem.warning(
                        ProblemCode.REPLICATION_FILTER,
                        name.toLowerCase(Locale.ROOT) + " is " + ProblemCollector.abbreviate(databases)
                                + " (must not be set). Changes that are not logged reach no replica.",
                        ProblemCollector.REMOVE_REMEDY + " Then rebuild its replicas."));
            }
        }
    }

    /**
     * Checks the binary log settings, on MySQL and MariaDB. If a replica without a binary log were promoted, no server
     * could replicate from it or acknowledge its writes. A server without a source originated all its changes, and
     * stays eligible.
     *
     * @param updatesVariable the variable that makes a replica log the changes that it applies
     */
    static void checkBinlog(QueryResult variables, String updatesVariable, boolean hasSource, ProblemCollector found) {
        if (variables.variable("log_bin").equals("OFF")) {
            found.add(
                    hasSource,
                    Problem.warning(
                            ProblemCode.BINLOG_DISABLED,
                            "log_bin is OFF (must be ON), so no replica could replicate from this server.",
                            ProblemCollector.configRemedy("log_bin")));
        } else if (variables.variable(updatesVariable).equals("OFF")) {
            Problem problem = Problem.warning(
                    ProblemCode.BINLOG_DISABLED,
                    updatesVariable
                            + " is OFF (must be ON), so other replicas could not get missing transactions from this server.",
                    ProblemCollector.configRemedy(updatesVariable + "=ON"));
            if (hasSource) {
                found.addLastResort(problem);
            } else {
                found.addProblem(problem);
            }
        }
        String gtidMode = variables.variable("gtid_mode");
        if (!gtidMode.isEmpty() && !gtidMode.equals("ON")) {
            found.add(
                    hasSource,
                    Problem.warning(
                            ProblemCode.GTID_DISABLED,
                            "gtid_mode is " + gtidMode
                                    + " (must be ON), so no replica could replicate from this server.",
                            ProblemCollector.configRemedy("gtid_mode=ON and enforce_gtid_consistency=ON")));
        }
    }

    /**
     * Reports a node of Galera or Group Replication, on MySQL and MariaDB. Such a cluster decides itself which nodes
     * are writable.
     */
    static void checkClusterMode(QueryResult variables, ProblemCollector found) {
        String provider = variables.variable("wsrep_provider");
        if (variables.variable("wsrep_on").equals("ON") && !provider.isEmpty() && !provider.equalsIgnoreCase("none")) {
            found.addBlocker(Problem.critical(
                    ProblemCode.SERVER_MODE_UNSUPPORTED,
                    "The server is a Galera node (wsrep_on is ON). Writes to the other nodes would bypass its fence.",
                    "Stop this agent. The arbiter manages only servers without a wsrep_provider."));
        }
        if (!variables.variable("group_replication_group_name").isEmpty()) {
            found.addBlocker(
                    Problem.critical(
                            ProblemCode.SERVER_MODE_UNSUPPORTED,
                            "The server is configured for Group Replication (group_replication_group_name is set), which elects its own primary.",
                            "Stop this agent. If the server has permanently left its group, run: UNINSTALL PLUGIN group_replication"));
        }
    }

    /** Checks innodb_force_recovery, on MySQL and MariaDB. */
    static void checkForceRecovery(QueryResult variables, SqlDialect dialect, ProblemCollector found) {
        long level = variables.number("innodb_force_recovery", 0);
        // MySQL rejects writes at every level, and MariaDB only at the highest ones.
        boolean writesFail = isPrimary(variables) && (dialect == SqlDialect.MYSQL || level >= 5);
        if (level > 0) {
            found.add(
                    !isPrimary(variables),
                    Problem.warning(
                                    ProblemCode.SETTING_BLOCKS_WRITES,
                                    "innodb_force_recovery is " + level
                                            + " (must be 0), so the server may reject writes.",
                                    ProblemCollector.REMOVE_REMEDY)
                            .withSeverity(writesFail ? Severity.CRITICAL : Severity.WARNING));
        }
    }

    /** Checks the variable that makes transactions read-only, whose name differs between MySQL and MariaDB. */
    static void checkTransactionReadOnly(QueryResult variables, String name, ProblemCollector found) {
        if (variables.variable(name).equals("ON")) {
            found.add(
                    !isPrimary(variables),
                    Problem.warning(
                                    ProblemCode.SETTING_BLOCKS_WRITES,
                                    name + " is ON (must be OFF), so writes of new connections fail.",
                                    "Run: SET GLOBAL " + name + "=0")
                            .withSeverity(isPrimary(variables) ? Severity.CRITICAL : Severity.WARNING));
        }
    }

    /** Reports an applier mode that ignores conflicts, under the variable's name on MySQL or MariaDB. */
    static void checkExecMode(QueryResult variables, String name, ProblemCollector found) {
        String mode = variables.variable(name);
        if (!mode.isEmpty() && !mode.equals("STRICT")) {
            found.addBlocker(Problem.warning(
                    ProblemCode.REPLICATION_SKIPS_ERRORS,
                    name + " is " + mode + " (must be STRICT), so the applier skips conflicting changes.",
                    "Run SET GLOBAL " + name + "=STRICT, then " + ProblemCollector.REBUILD_REMEDY));
        }
    }

    /** Reports errors that the applier is configured to skip, under the variable's name on MySQL or MariaDB. */
    private static void checkSkippedErrors(QueryResult variables, String name, ProblemCollector found) {
        String skipped = variables.variable(name);
        if (!skipped.isEmpty() && !skipped.equals("OFF")) {
            found.addBlocker(Problem.warning(
                    ProblemCode.REPLICATION_SKIPS_ERRORS,
                    name + " is " + ProblemCollector.abbreviate(skipped)
                            + " (must be OFF), so the applier skips changes that fail.",
                    ProblemCollector.REMOVE_REMEDY + " Then " + ProblemCollector.REBUILD_REMEDY));
        }
    }

    /** Reports a replication filter, with the statements that remove it. */
    static void reportFilter(ProblemCollector found, String name, String rule, String statements) {
        found.addBlocker(Problem.warning(
                ProblemCode.REPLICATION_FILTER,
                name + "=" + ProblemCollector.abbreviate(rule) + " filters out replicated changes.",
                "Run " + statements + ", then " + ProblemCollector.REBUILD_REMEDY));
    }

    static boolean isPrimary(QueryResult variables) {
        return variables.variable("read_only").equals("OFF");
    }
}
