package org.haarbiter.words;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Compares the settings, of all engines, that clients rely on and that aren't replicated. If a replica's differ from its primary's,
 * statements fail or mean something else after a switch. Nobody thinks of the settings then. Stateless.
 */
final class ClientSettings {
    /**
     * A replica's client limit is reported if the primary's is more than this many times as high. The agent of a primary may double its
     * limit for a while.
     */
    private static final int FEWER = 2;

    /** The vital settings. A replica that differs in these refuses clients once it is the primary, or loses data they take for written. */
    private static final Set<String> VITAL = Set.of(
            "autocommit",
            "completion_type",
            "foreign_key_checks",
            "mandatory_roles",
            "sql_safe_updates",
            "sql_select_limit",
            "unique_checks",
            "init_connect",
            "default_password_lifetime",
            "max_user_connections",
            Setup.MEMORY,
            "activate_all_roles_on_login",
            "have_ssl",
            "tls_version");

    /** The settings that must be at least as high as the primary's. With a lower value, statements fail that the primary takes. */
    private static final Set<String> AT_LEAST = Set.of(
            "max_allowed_packet",
            "wait_timeout",
            "max_prepared_stmt_count",
            "group_concat_max_len",
            "innodb_lock_wait_timeout",
            "sql_select_limit",
            "max_session_mem_used",
            "proto-max-bulk-len",
            "client-query-buffer-limit");

    /** The settings that must be at least as high as the primary's, and in which 0 stands for no limit. */
    private static final Set<String> AT_LEAST_OR_0 = Set.of(
            "default_password_lifetime",
            "max_user_connections",
            "max_execution_time",
            "max_statement_time",
            Setup.MEMORY,
            "maxmemory-clients",
            "timeout");

    /** The settings that must be no higher than the primary's: they are times for which commits wait. */
    private static final Set<String> AT_MOST = Set.of("binlog_commit_wait_usec", "binlog_group_commit_sync_delay");

    /** The settings that can't be changed while the server runs. */
    private static final Set<String> OF_START =
            Set.of("have_ssl", "skip_name_resolve", "innodb_rollback_on_timeout", "disabled_storage_engines");

    /** The only characters allowed in a suggested statement. An agent passes on what its server says, and operators paste the statements. */
    private static final Pattern HARMLESS = Pattern.compile("[\\w ,.:/=+-]*");

    private static final Pattern PLAIN = Pattern.compile("-?\\d+(\\.\\d+)?|ON|OFF");

    /** The remedy where the primary's value is not safe to put into a statement. */
    private static final String SET_MANUALLY = "Set it to the primary's value.";

    private ClientSettings() {}

    /**
     * The difference that the primary's clients would notice on this replica, with the remedy.
     *
     * @param name the setting's name on its server
     * @param here the replica's value, which differs from the primary's
     * @param primary the name or the address of the server that has the value {@code there}
     * @return null where no client would mind
     */
    static @Nullable Problem difference(String name, String here, String there, String primary) {
        String values = name + " is " + shown(here) + ", but " + shown(there) + " on " + primary + ".";
        return switch (name) {
            case Setup.DATABASES ->
                Problem.warning(
                        ProblemCode.CONFIGURATION_DRIFT,
                        values + " A replica applies changes to a database that it lacks to another database.",
                        "Set the same value in the configuration file and restart the server.");
            case Setup.MODULES -> {
                String lacking = without(there, here);
                yield lacking.isEmpty()
                        ? null
                        : Problem.warning(
                                ProblemCode.MISSING_EXTENSIONS,
                                "Modules of " + primary + " are not loaded: " + lacking
                                        + ". The server would reject their commands after a promotion.",
                                "Add a line 'loadmodule FILE' for each module and restart the server.");
            }
            case Setup.RENAMED -> {
                String lacking = without(here, there);
                yield lacking.isEmpty()
                        ? null
                        : Problem.warning(
                                ProblemCode.CONFIGURATION_DRIFT,
                                "After a promotion the server would reject commands that " + primary + " accepts: "
                                        + lacking + ".",
                                "Remove 'rename-command' from the configuration file and restart the server.");
            }
            case Setup.PLUGINS -> {
                String lacking = plugins(here, there);
                yield lacking.isEmpty()
                        ? null
                        : Problem.info(
                                ProblemCode.MISSING_EXTENSIONS,
                                "Plugins of " + primary + " are not loaded.",
                                // A replica that refuses writes refuses INSTALL PLUGIN, too.
                                HARMLESS.matcher(lacking).matches()
                                        ? configure("plugin_load_add='" + lacking.replace(',', ';') + "'")
                                        : "Compare SHOW PLUGINS on both servers and load the missing plugins.");
            }
            case Setup.MODES -> modes(here, there, primary);
            // A host's time zone has another name in summer, and one zone has several names.
            case Setup.TIME_ZONE ->
                last(here).equals(last(there))
                        ? null
                        : drift(
                                name,
                                "The time zone is " + last(here) + " minutes ahead of UTC, but " + last(there)
                                        + " minutes on " + primary + ".",
                                zone(here, there));
            case Setup.TIME_ZONE_NAMES ->
                here.equals("1")
                        ? null
                        : drift(
                                name,
                                "The time zone tables are empty, unlike those of " + primary + ".",
                                "On the primary, run: mysql_tzinfo_to_sql /usr/share/zoneinfo | mysql mysql");
            case Setup.UNCOPIED -> null; // No client's business.
            case Setup.TABLES -> schemaDrift(Severity.WARNING, "tables", "SHOW TABLES", without(there, here), primary);
            case Setup.INDEXES ->
                schemaDrift(Severity.INFO, "indexes", "SHOW CREATE TABLE", without(there, here), primary);
            case Setup.READ_ONLY -> {
                String closed = names(without(here, there));
                yield closed.isEmpty()
                        ? null
                        : Problem.warning(
                                ProblemCode.SCHEMA_DRIFT,
                                "After a promotion the server would reject writes to " + closed + ", which " + primary
                                        + " accepts.",
                                "Run: SET sql_log_bin=0; SET GLOBAL super_read_only=0; ALTER SCHEMA "
                                        + (HARMLESS.matcher(closed).matches() && !closed.contains(",") ? closed : "...")
                                        + " READ ONLY=0; SET GLOBAL super_read_only=1");
            }
            case Setup.COMPONENTS -> {
                String lacking = names(without(there, here));
                yield lacking.isEmpty()
                        ? null
                        : Problem.info(
                                ProblemCode.MISSING_EXTENSIONS,
                                "Components of " + primary + " are not installed, and statements may need them.",
                                HARMLESS.matcher(lacking).matches()
                                        ? "Run: SET sql_log_bin=0; SET GLOBAL super_read_only=0; INSTALL COMPONENT 'file://"
                                                + lacking.replace(", ", "', 'file://")
                                                + "'; SET GLOBAL super_read_only=1"
                                        : "Compare mysql.component on both servers and install the missing components.");
            }
            case Setup.LOCAL_ACCOUNTS -> {
                String lacking = names(without(there, here));
                yield lacking.isEmpty()
                        ? null
                        : Problem.info(
                                ProblemCode.ACCOUNT_DRIFT,
                                "Local accounts of " + primary + " are missing: " + lacking
                                        + ". Triggers that run as these accounts would fail after a promotion.",
                                "On the primary, run CREATE USER IF NOT EXISTS and GRANT again for each account.");
            }
            case "require_secure_transport" ->
                here.equals("OFF")
                        ? null
                        : drift(
                                name,
                                "The server rejects clients without TLS, unlike " + primary + ".",
                                sql(name, "0"));
            case "tls_version" -> {
                String lacking = without(there, here);
                yield lacking.isEmpty()
                        ? null
                        : drift(
                                name,
                                "The server rejects " + lacking + ", which " + primary
                                        + " accepts from clients and replicas.",
                                configure("tls_version=" + there));
            }
            case "max_connections" ->
                number(here) * FEWER < number(there) ? drift(name, values, sql(name, there)) : null;
            case "collation_server" ->
                // Newer servers call the same by another name.
                here.replaceFirst("^utf8_", "utf8mb3_").equals(there.replaceFirst("^utf8_", "utf8mb3_"))
                        ? null
                        : drift(name, values, sql(name, there));
            // MySQL takes another value only with an empty data directory.
            case "lower_case_table_names" ->
                drift(name, values, "Initialize this server again with the primary's value.");
            case "maxclients" -> number(here) * FEWER < number(there) ? drift(name, values, redis(name, there)) : null;
            default -> matters(name, here, there) ? drift(name, values, mend(name, there)) : null;
        };
    }

    /** The problem of a Redis replica that already holds more than its {@code maxmemory}, which is lower than the primary's. */
    static Problem memoryTooSmall(String here, String there, String primary) {
        return Problem.warning(
                ProblemCode.REPLICA_MEMORY_TOO_SMALL,
                "maxmemory is " + shown(here) + ", but " + shown(there) + " on " + primary
                        + ". The replica is promoted last, because it would evict keys or reject writes immediately.",
                redis(Setup.MEMORY, there));
    }

    private static Problem drift(String setting, String message, String remedy) {
        return Problem.info(ProblemCode.CONFIGURATION_DRIFT, message, remedy)
                .withSeverity(VITAL.contains(setting) ? Severity.WARNING : Severity.INFO);
    }

    /** True if a client of the primary would mind this replica's value once it is connected to the replica. */
    static boolean matters(String name, String here, String there) {
        if (name.equals("have_ssl") || name.equals("activate_all_roles_on_login")) {
            // A server that has it refuses nobody.
            return !here.equals("YES") && !here.equals("ON");
        }
        double own = number(here);
        double other = number(there);
        if (AT_LEAST_OR_0.contains(name)) {
            return own != 0 && (other == 0 || own < other);
        }
        return AT_LEAST.contains(name) ? own < other : !AT_MOST.contains(name) || own > other;
    }

    /**
     * The problem of tables or indexes that differ from the primary's; null if no database differs.
     *
     * @param databases the databases that differ, as {@link Setup#listed} writes them
     */
    private static @Nullable Problem schemaDrift(
            Severity severity, String what, String statement, String databases, String primary) {
        String others = names(databases);
        return others.isEmpty()
                ? null
                : Problem.info(
                                ProblemCode.SCHEMA_DRIFT,
                                "The " + what + " in " + others + " differ from those on " + primary + ".",
                                "Compare " + statement + " on both servers, or copy all data with hactl rebuild.")
                        .withSeverity(severity);
    }

    /** The names in a list that {@link Setup#listed} wrote. */
    private static String names(String list) {
        return Arrays.stream(list.split(",", -1))
                .map(each -> each.split(" ", 2)[0])
                .collect(Collectors.joining(", "));
    }

    private static String last(String words) {
        return words.substring(words.lastIndexOf(' ') + 1);
    }

    private static String zone(String here, String there) {
        return here.startsWith("SYSTEM ") && there.startsWith("SYSTEM ")
                ? "Set the host's time zone to that of the primary's host and restart the server."
                : sql(Setup.TIME_ZONE, there.split(" ", 2)[0]);
    }

    /** The plugins that were loaded on the primary, and are neither loaded nor built in on the replica. */
    private static String plugins(String here, String there) {
        return Arrays.stream(there.split(",", -1))
                .filter(plugin -> !plugin.endsWith("=") && !("," + here).contains("," + plugin.split("=", 2)[0] + "="))
                .filter(plugin -> !plugin.isEmpty())
                .collect(Collectors.joining(","));
    }

    private static Problem modes(String here, String there, String primary) {
        String surplus = without(here, there);
        if (!surplus.isEmpty()) {
            return drift(Setup.MODES, "sql_mode has " + surplus + ", unlike " + primary + ".", sql(Setup.MODES, there));
        }
        String lacking = without(there, here);
        return drift(
                Setup.MODES,
                "sql_mode lacks " + lacking + ", unlike " + primary + ".",
                HARMLESS.matcher(lacking).matches()
                        ? "Run: SET GLOBAL sql_mode=CONCAT(@@GLOBAL.sql_mode,'," + lacking + "')"
                        : sql(Setup.MODES, there));
    }

    private static String configure(String options) {
        return "Add " + options + " to the configuration file and restart the server.";
    }

    /** The remedy for a setting, chosen by its name: names of MySQL and MariaDB have underscores, names of Redis have hyphens. */
    private static String mend(String name, String value) {
        if (OF_START.contains(name)) {
            return name.equals("have_ssl")
                    ? configure("ssl_cert, ssl_key and ssl_ca")
                    : configure("the primary's value");
        }
        return name.contains("_") || name.equals("autocommit") ? sql(name, value) : redis(name, value);
    }

    private static String sql(String name, String value) {
        if (!HARMLESS.matcher(value).matches()) {
            return SET_MANUALLY;
        }
        return "Run: SET GLOBAL " + name + "="
                + (PLAIN.matcher(value.toUpperCase(Locale.ROOT)).matches() ? value : "'" + value + "'");
    }

    private static String redis(String name, String value) {
        return HARMLESS.matcher(value).matches() && !value.contains(" ")
                ? "Update the configuration file and run: CONFIG SET " + name + " " + shown(value)
                : SET_MANUALLY;
    }

    /** The items that only the first list has, in its order. */
    private static String without(String all, String others) {
        List<String> known = List.of(others.split(",", -1));
        return String.join(
                ",",
                Arrays.stream(all.split(",", -1))
                        .filter(each -> !known.contains(each))
                        .toList());
    }

    private static double number(String value) {
        try {
            return Double.parseDouble(value);
        } catch (NumberFormatException e) {
            // An agent tells what its server says, whatever that is: nobody can say by how much it differs.
            return 0;
        }
    }

    private static String shown(String value) {
        return value.isEmpty() ? "''" : value;
    }
}
