package org.haarbiter.agent.engine.mysql.checks;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.time.Deadline;

/** Reports the server settings that can lose acknowledged writes, or that let a restarted server accept writes. */
final class DurabilityChecks {
    private DurabilityChecks() {}

    /**
     * Runs the checks.
     *
     * @param configInstalled true if the agent has installed the settings that matter only at the next start
     */
    static List<Problem> run(SqlDialect dialect, boolean configInstalled, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        List<RequiredSetting> settings = RequiredSetting.of(dialect).stream()
                .filter(setting -> setting.durability() && !(configInstalled && setting.method() == Method.CONFIG_FILE))
                .toList();
        QueryResult variables = session.run(
                        settings.stream()
                                .map(RequiredSetting::name)
                                .collect(Collectors.joining(
                                        "','", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('", "')")),
                        deadline)
                .get(0);
        List<Problem> problems = new ArrayList<>();
        settings.forEach(setting -> checkVariable(problems, setting, variables.variable(setting.name())));
        problems.addAll(
                switch (dialect) {
                    case MYSQL -> checkMysql(configInstalled, session, deadline);
                    case MARIADB -> checkMariadb(configInstalled, session, deadline);
                });
        return problems;
    }

    private static List<Problem> checkMysql(boolean configInstalled, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        List<QueryResult> results = session.run(
                "SELECT VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema.persisted_variables WHERE"
                        + " VARIABLE_NAME IN ('super_read_only','read_only','offline_mode','skip_replica_start');"
                        + "SELECT VARIABLE_NAME, VARIABLE_SOURCE FROM performance_schema.variables_info WHERE"
                        + " VARIABLE_NAME IN ('super_read_only','offline_mode')",
                deadline);
        List<Problem> problems = new ArrayList<>();
        QueryResult persisted = results.get(0);
        for (int i = 0; i < persisted.size(); i++) {
            if (persisted.text(i, 1).equals("OFF")) {
                problems.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        persisted.text(i, 0)
                                + " is persisted as OFF, which overrides the configuration file. The server would not start fenced.",
                        "Run: RESET PERSIST " + persisted.text(i, 0)));
            }
        }
        QueryResult sources = results.get(1);
        for (int i = 0; i < sources.size(); i++) {
            if (!configInstalled && sources.text(i, 1).equals("COMPILED")) {
                problems.add(startsWritable(sources.text(i, 0)));
            }
        }
        return problems;
    }

    private static List<Problem> checkMariadb(boolean configInstalled, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        List<QueryResult> results = session.run(
                "SELECT VARIABLE_NAME, GLOBAL_VALUE_ORIGIN FROM information_schema.SYSTEM_VARIABLES WHERE"
                        + " VARIABLE_NAME IN ('READ_ONLY');" + SqlConfigReader.UNPERSISTED_SQL,
                deadline);
        List<Problem> problems = new ArrayList<>();
        if (!configInstalled && results.get(0).variable("READ_ONLY").equals("COMPILE-TIME")) {
            problems.add(startsWritable("read_only"));
        }
        ProblemCollector.addIfAny(
                problems, SqlConfigReader.unpersistedProblem(results.get(1).text(0, 0)));
        return problems;
    }

    private static void checkVariable(List<Problem> problems, RequiredSetting setting, String actual) {
        if (setting.isViolatedBy(actual)) {
            String assignment = setting.name() + "=" + setting.value();
            problems.add(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    setting.name() + " is " + actual + " (must be " + setting.value() + "). " + setting.consequence(),
                    setting.method() == Method.ONLINE
                            ? "Update the configuration file and run: SET GLOBAL " + assignment
                            : ProblemCollector.configRemedy(assignment)));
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
