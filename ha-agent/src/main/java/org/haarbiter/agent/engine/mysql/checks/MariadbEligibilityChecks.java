package org.haarbiter.agent.engine.mysql.checks;

import java.util.List;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.time.Deadline;

/**
 * Finds the settings that make a MariaDB server ineligible as a primary, or that would leave its replicas with
 * incomplete data.
 */
public final class MariadbEligibilityChecks {
    /** The replication filters, each of which can be changed while the server runs. */
    private static final List<String> FILTERS = List.of(
            "replicate_do_db",
            "replicate_do_table",
            "replicate_ignore_db",
            "replicate_ignore_table",
            "replicate_wild_do_table",
            "replicate_wild_ignore_table",
            "replicate_rewrite_db");

    /** The filters that CHANGE MASTER sets, by their names in the replica's status. */
    private static final List<String> CHANNEL_FILTERS =
            List.of("Do_Domain_Ids", "Ignore_Domain_Ids", "Ignore_Server_Ids");

    private static final String DYNAMIC_VARIABLES_SQL =
            "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only','binlog_format','tx_read_only',"
                    + "'log_bin','log_slave_updates','wsrep_on','wsrep_provider','gtid_slave_pos','slave_parallel_threads','slave_parallel_mode',"
                    + "'slave_exec_mode','replicate_events_marked_for_skip','"
                    + String.join("','", FILTERS) + "')";

    /** The privileges that the agent needs to enable writes. */
    private static final List<String> PROMOTION_PRIVILEGES =
            List.of("READ_ONLY ADMIN", "REPLICATION MASTER ADMIN", "REPLICATION SLAVE ADMIN", "RELOAD");

    private MariadbEligibilityChecks() {}

    /**
     * Checks the dynamic settings.
     *
     * @param hasSource true if the server has a source in its group
     */
    public static void checkDynamicSettings(CheckRunner checks, boolean hasSource) throws MysqlException {
        checks.runBlocking(
                "replication settings",
                (session, deadline, found) -> checkVariables(session, hasSource, deadline, found));
        checks.runBlocking("replication channels", MariadbEligibilityChecks::checkChannels);
    }

    private static void checkVariables(
            MysqlConnection session, boolean hasSource, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        QueryResult variables = session.run(DYNAMIC_VARIABLES_SQL, deadline).get(0);
        boolean primary = MysqlEligibilityChecks.isPrimary(variables);
        String format = variables.variable("binlog_format");
        if (!format.isEmpty() && !format.equals("ROW")) {
            found.add(
                    !primary,
                    Problem.warning(
                            ProblemCode.BINLOG_FORMAT_NOT_ROW,
                            "binlog_format is " + format
                                    + " (must be ROW). The data on the replicas of such a primary can diverge.",
                            "Run SET GLOBAL binlog_format=ROW, then reconnect the clients."));
        }
        if (hasSource
                && variables.number("slave_parallel_threads", 0) > 0
                && !variables.variable("slave_parallel_mode").matches("none|minimal")
                && variables.variable("gtid_slave_pos").contains(",")) {
            // The agent resumes a relay log at one file position, and such an applier has one for each domain.
            found.addProblem(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    "The parallel applier commits several GTID domains out of order. After a stop or a crash, a failover may be unable to apply the relay log.",
                    ProblemCollector.configRemedy("slave_parallel_mode=minimal")));
        }
        MysqlEligibilityChecks.checkClusterMode(variables, found);
        MysqlEligibilityChecks.checkExecMode(variables, "slave_exec_mode", found);
        MysqlEligibilityChecks.checkTransactionReadOnly(variables, "tx_read_only", found);
        String skipMode = variables.variable("replicate_events_marked_for_skip");
        if (!skipMode.isEmpty() && !skipMode.equals("REPLICATE")) {
            reportFilter(
                    found,
                    "replicate_events_marked_for_skip",
                    skipMode,
                    "SET GLOBAL replicate_events_marked_for_skip=REPLICATE");
        }
        for (String name : FILTERS) {
            String rule = variables.variable(name);
            if (!rule.isEmpty()) {
                reportFilter(found, name, rule, "SET GLOBAL " + name + "=''");
            }
        }
        MysqlEligibilityChecks.checkBinlog(variables, "log_slave_updates", hasSource, found);
    }

    private static void checkChannels(MysqlConnection session, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        List<QueryResult> results =
                session.run("SELECT @@global.gtid_ignore_duplicates;SHOW ALL SLAVES STATUS", deadline);
        boolean ignoresDuplicates = results.get(0).text(0, 0).equals("1");
        QueryResult channels = results.get(1);
        for (int i = 0; i < channels.size(); i++) {
            String name = channels.text(i, "Connection_name");
            if (name.isEmpty()) {
                checkManagedChannel(channels, i, found);
            } else if (!ignoresDuplicates) {
                // The group's primary may be behind this replica on the external source's transactions, and rejects a
                // replica that is ahead of it (error 1236).
                found.addProblem(
                        Problem.warning(
                                ProblemCode.EXTERNAL_CHANNEL_CONFLICT,
                                "Channel " + name
                                        + " can prevent replication from a new primary, because gtid_ignore_duplicates is OFF.",
                                "Update the configuration file and run: STOP ALL SLAVES; SET GLOBAL gtid_ignore_duplicates=ON; START ALL SLAVES"));
            }
        }
    }

    /** Checks the channel from the group's primary. */
    private static void checkManagedChannel(QueryResult channels, int row, ProblemCollector found) {
        for (String name : CHANNEL_FILTERS) {
            String rule = channels.text(row, "Replicate_" + name);
            if (!rule.isEmpty()) {
                reportFilter(found, name, rule, "CHANGE MASTER TO " + name + "=()");
            }
        }
        long delay = channels.number(row, "SQL_Delay", 0);
        if (delay > 0) {
            found.addReplicationDelay(delay, "STOP SLAVE; CHANGE MASTER TO MASTER_DELAY=0; START SLAVE");
        }
    }

    private static void reportFilter(ProblemCollector found, String name, String rule, String fixSql) {
        MysqlEligibilityChecks.reportFilter(found, name, rule, "STOP SLAVE; " + fixSql + "; START SLAVE");
    }

    /**
     * Checks the agent's privileges. Returns whether the agent can turn the event scheduler on and off, and enable
     * events.
     */
    public static boolean checkPrivileges(
            MysqlConnection session, String user, Deadline deadline, ProblemCollector found) throws MysqlException {
        List<QueryResult> results =
                session.run(MysqlEligibilityChecks.SCHEDULER_SQL + ";" + Privileges.sql(user), deadline);
        Privileges privileges = new Privileges(results.get(1));
        privileges.check(PROMOTION_PRIVILEGES, SqlDialect.MARIADB.agentPrivileges(), found);
        // SUPER is for the scheduler, which must be off while the server is fenced: read-only doesn't stop every
        // definer.
        List<String> forScheduler = List.of("EVENT", "SUPER");
        // Before MariaDB 11, SUPER also lets the agent alter the events of other definers, with and without logging.
        String grant = privileges.grantSql(
                ServerVersion.isAtLeast(session.serverVersion(), 11, 0, 0)
                        ? List.of("EVENT", "SUPER", "SET USER", "BINLOG ADMIN")
                        : forScheduler);
        boolean schedulerAvailable = !results.get(0).variable("event_scheduler").equals("DISABLED");
        if (schedulerAvailable && !grant.isEmpty()) {
            found.addProblem(Problem.info(
                    ProblemCode.EVENTS_NOT_RUNNING,
                    "Scheduled events, if there are any, do not run on a primary, because the agent lacks the privileges to enable them.",
                    "Run: " + grant));
        }
        return schedulerAvailable && privileges.grantSql(forScheduler).isEmpty();
    }
}
