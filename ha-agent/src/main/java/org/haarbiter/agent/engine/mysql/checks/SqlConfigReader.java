package org.haarbiter.agent.engine.mysql.checks;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.agent.engine.mysql.client.ConnectionReserve;
import org.haarbiter.agent.engine.mysql.client.MariadbOfflineMode;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.jspecify.annotations.Nullable;

/** Reads the settings that clients of a MySQL or MariaDB server rely on, and that aren't replicated. Stateless. */
public final class SqlConfigReader {
    /** The settings to compare, if the server has them. Settings that no client would notice are omitted. */
    private static final List<String> COMPARED_VARIABLES = List.of(
            ConfigSnapshot.SQL_MODE,
            "activate_all_roles_on_login",
            "auto_increment_increment",
            "autocommit",
            "binlog_commit_wait_usec",
            "binlog_group_commit_sync_delay",
            "block_encryption_mode",
            "collation_server",
            "completion_type",
            "default_password_lifetime",
            "default_storage_engine",
            "default_week_format",
            "disabled_storage_engines",
            "div_precision_increment",
            "enforce_storage_engine",
            "explicit_defaults_for_timestamp",
            "foreign_key_checks",
            "group_concat_max_len",
            "have_ssl",
            "init_connect",
            "innodb_lock_wait_timeout",
            "innodb_rollback_on_timeout",
            "innodb_strict_mode",
            "lc_time_names",
            "local_infile",
            "log_bin_trust_function_creators",
            "lower_case_table_names",
            "mandatory_roles",
            "max_allowed_packet",
            "max_connections",
            "max_execution_time",
            "max_prepared_stmt_count",
            "max_session_mem_used",
            "max_statement_time",
            "max_user_connections",
            "old_mode",
            "partial_revokes",
            "require_secure_transport",
            "skip_name_resolve",
            "sql_require_primary_key",
            "sql_safe_updates",
            "sql_select_limit",
            "tls_version",
            "transaction_isolation",
            "tx_isolation",
            "unique_checks",
            "updatable_views_with_limit",
            "wait_timeout");

    /** The queries for the configuration, which any account may run. */
    public static final String SQL =
            "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('" + String.join("','", COMPARED_VARIABLES) + "');"
                    // Not NOW(): init_connect may have changed the session's time zone.
                    + "SELECT CONCAT(@@GLOBAL.time_zone, ' ', TIMESTAMPDIFF(MINUTE, UTC_TIMESTAMP(),"
                    + " CONVERT_TZ(UTC_TIMESTAMP(), '+00:00', @@GLOBAL.time_zone))),"
                    + " CONVERT_TZ('2000-01-01', 'UTC', 'Europe/London') IS NOT NULL;"
                    + "SELECT PLUGIN_NAME, PLUGIN_LIBRARY FROM information_schema.PLUGINS WHERE PLUGIN_STATUS='ACTIVE'"
                    + " AND PLUGIN_TYPE IN"
                    + " ('AUTHENTICATION','STORAGE ENGINE','FTPARSER','FUNCTION','DATA TYPE') ORDER BY PLUGIN_NAME";

    /**
     * MariaDB's query for the settings that were changed at run time. MySQL has no usable equivalent:
     * performance_schema.variables_info (9.7) also changes when a session sets its own value.
     */
    static final String UNPERSISTED_SQL =
            "SELECT LOWER(GROUP_CONCAT(VARIABLE_NAME ORDER BY VARIABLE_NAME SEPARATOR ', ')) FROM"
                    + " information_schema.SYSTEM_VARIABLES WHERE GLOBAL_VALUE_ORIGIN='SQL' AND VARIABLE_NAME IN ('"
                    + String.join("','", COMPARED_VARIABLES)
                    // The agent itself sometimes changes these two.
                    + "') AND VARIABLE_NAME NOT IN ('MAX_CONNECTIONS','INIT_CONNECT')";

    private SqlConfigReader() {}

    /**
     * The problem of settings that a restart may undo; null if none was changed. After a power failure they would
     * revert on all servers of a group at once.
     *
     * @param names the result of {@link #UNPERSISTED_SQL}
     */
    static @Nullable Problem unpersistedProblem(String names) {
        return names.isEmpty()
                ? null
                : Problem.info(
                        ProblemCode.SETTING_NOT_PERSISTED,
                        "A restart may undo SET GLOBAL " + names + ".",
                        "Add the current values to the configuration file.");
    }

    /**
     * Parses the configuration from the query results.
     *
     * @param results the results of {@link #SQL}
     */
    static ConfigSnapshot parse(List<QueryResult> results) {
        TreeMap<String, String> settings = new TreeMap<>();
        QueryResult variables = results.get(0);
        for (int i = 0; i < variables.size(); i++) {
            settings.put(variables.text(i, 0), variables.text(i, 1));
        }
        settings.computeIfPresent(
                "init_connect",
                (name, value) -> ConnectionReserve.configuredPart(MariadbOfflineMode.configuredPart(value)));
        settings.put(ConfigSnapshot.TIME_ZONE, results.get(1).text(0, 0));
        settings.put(ConfigSnapshot.TIME_ZONE_NAMES, results.get(1).text(0, 1));
        QueryResult pluginRows = results.get(2);
        List<String> plugins = new ArrayList<>();
        for (int i = 0; i < pluginRows.size(); i++) {
            plugins.add(pluginRows.text(i, 0) + "=" + pluginRows.text(i, 1)); // no library if built in
        }
        settings.put(ConfigSnapshot.PLUGINS, String.join(",", plugins));
        return new ConfigSnapshot("", Collections.emptySortedMap(), settings);
    }
}
