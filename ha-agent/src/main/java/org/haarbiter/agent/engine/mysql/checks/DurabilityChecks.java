package org.haarbiter.agent.engine.mysql.checks;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/** Reports the server settings that can lose acknowledged writes, or that let a restarted server accept writes. */
final class DurabilityChecks {
    /** The variables that cannot be changed at run time. */
    private static final Set<String> STATIC_VARIABLES =
            Set.of("relay_log_recovery", "skip_replica_start", "init_rpl_role");

    private DurabilityChecks() {}

    static List<Problem> run(SqlDialect dialect, MysqlConnection session, long deadline) throws MysqlException {
        return switch (dialect) {
            case MYSQL -> checkMysql(session, deadline);
            case MARIADB -> checkMariadb(session, deadline);
        };
    }

    private static List<Problem> checkMysql(MysqlConnection session, long deadline) throws MysqlException {
        List<QueryResult> results = session.run(
                "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('enforce_gtid_consistency',"
                        + "'sync_binlog','innodb_flush_log_at_trx_commit','relay_log_recovery',"
                        + "'sync_relay_log','skip_replica_start','rpl_semi_sync_source_wait_point');"
                        + "SELECT VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema.persisted_variables WHERE"
                        + " VARIABLE_NAME IN ('super_read_only','read_only','offline_mode','skip_replica_start');"
                        + "SELECT VARIABLE_NAME, VARIABLE_SOURCE FROM performance_schema.variables_info WHERE"
                        + " VARIABLE_NAME IN ('super_read_only','offline_mode')",
                deadline);
        List<Problem> problems = new ArrayList<>();
        QueryResult variables = results.get(0);
        checkVariable(problems, variables, "sync_binlog", "1", "A host crash loses acknowledged writes.");
        checkVariable(
                problems, variables, "innodb_flush_log_at_trx_commit", "1", "A host crash loses acknowledged writes.");
        checkVariable(
                problems,
                variables,
                "relay_log_recovery",
                "OFF",
                "A restart discards transactions that were acknowledged but not yet applied.");
        checkVariable(
                problems,
                variables,
                "sync_relay_log",
                "1",
                "A host crash loses transactions that this replica acknowledged.");
        checkVariable(
                problems,
                variables,
                "skip_replica_start",
                "ON",
                "The server would replicate from an old source after a restart.");
        QueryResult persisted = results.get(1);
        for (int i = 0; i < persisted.size(); i++) {
            if (persisted.text(i, 1).equals("OFF")) {
                problems.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        persisted.text(i, 0)
                                + " is persisted as OFF, which overrides the configuration file. The server would not start fenced.",
                        "Run: RESET PERSIST " + persisted.text(i, 0)));
            }
        }
        QueryResult sources = results.get(2);
        for (int i = 0; i < sources.size(); i++) {
            if (sources.text(i, 1).equals("COMPILED")) {
                problems.add(startsWritable(sources.text(i, 0)));
            }
        }
        return problems;
    }

    private static List<Problem> checkMariadb(MysqlConnection session, long deadline) throws MysqlException {
        List<QueryResult> results = session.run(
                "SELECT VARIABLE_NAME, GLOBAL_VALUE FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME IN"
                        + " ('GTID_STRICT_MODE','SYNC_BINLOG',"
                        + "'INNODB_FLUSH_LOG_AT_TRX_COMMIT','SYNC_RELAY_LOG',"
                        + "'RPL_SEMI_SYNC_MASTER_WAIT_POINT','INIT_RPL_ROLE');"
                        + "SELECT VARIABLE_NAME, GLOBAL_VALUE_ORIGIN FROM information_schema.SYSTEM_VARIABLES WHERE"
                        + " VARIABLE_NAME IN ('READ_ONLY');" + SqlConfigReader.UNPERSISTED_SQL,
                deadline);
        List<Problem> problems = new ArrayList<>();
        QueryResult variables = results.get(0);
        checkVariable(problems, variables, "GTID_STRICT_MODE", "ON", "Diverged histories go undetected.");
        checkVariable(problems, variables, "SYNC_BINLOG", "1", "A host crash loses acknowledged writes.");
        checkVariable(
                problems,
                variables,
                "INNODB_FLUSH_LOG_AT_TRX_COMMIT",
                "3",
                "After a crash the server discards the last writes that it acknowledged.");
        checkVariable(
                problems,
                variables,
                "SYNC_RELAY_LOG",
                "1",
                "A host crash loses transactions that this replica acknowledged.");
        checkVariable(
                problems,
                variables,
                "INIT_RPL_ROLE",
                "SLAVE",
                "After a crash the server keeps errant transactions and cannot rejoin.");
        if (results.get(1).variable("READ_ONLY").equals("COMPILE-TIME")) {
            problems.add(startsWritable("read_only"));
        }
        ProblemCollector.addIfAny(
                problems, SqlConfigReader.unpersistedProblem(results.get(2).text(0, 0)));
        return problems;
    }

    /** Adds a problem if a variable does not have the expected value. */
    private static void checkVariable(
            List<Problem> problems, QueryResult variables, String name, String expected, String consequence) {
        String actual = variables.variable(name);
        String setting = name.toLowerCase(Locale.ROOT);
        if (!actual.isEmpty() && !actual.equalsIgnoreCase(expected)) {
            problems.add(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    setting + " is " + actual + " (must be " + expected + "). " + consequence,
                    STATIC_VARIABLES.contains(setting)
                            ? ProblemCollector.configRemedy(setting + "=" + expected)
                            : "Update the configuration file and run: SET GLOBAL " + setting + "=" + expected));
        }
    }

    /** The problem of a server whose configuration file does not turn on this fencing variable. */
    private static Problem startsWritable(String variable) {
        return Problem.warning(
                ProblemCode.STARTS_WRITABLE,
                "The server does not start fenced, because " + variable + " is not configured.",
                "Add " + variable + "=ON to the configuration file.");
    }
}
