package org.haarbiter.agent.engine.mysql.checks;

import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.ServerChange.Method;

/**
 * A setting that a managed server needs whatever its role. The checks and the adoption plan share this table.
 *
 * @param name the variable
 * @param value the required value, as SHOW VARIABLES prints it
 * @param method how a change takes effect
 * @param durability true if {@link DurabilityChecks} reports another value
 * @param consequence what happens with another value, as a sentence
 */
public record RequiredSetting(String name, String value, Method method, boolean durability, String consequence) {
    private static final String LOSES_WRITES = "A host crash loses acknowledged writes.";
    private static final String NO_UPDATES = "Other replicas cannot get missing transactions from this server.";
    private static final String SLOW_RECONNECT = "A replica is slow to notice a broken connection.";

    private static final List<RequiredSetting> COMMON = List.of(
            new RequiredSetting("log_bin", "ON", Method.RESTART, false, "No replica can replicate from this server."),
            new RequiredSetting("binlog_format", "ROW", Method.ONLINE, false, "The data on the replicas can diverge."),
            new RequiredSetting("sync_binlog", "1", Method.ONLINE, true, LOSES_WRITES));
    private static final List<RequiredSetting> MYSQL = List.of(
            new RequiredSetting("log_replica_updates", "ON", Method.RESTART, false, NO_UPDATES),
            new RequiredSetting(
                    "performance_schema",
                    "ON",
                    Method.RESTART,
                    false,
                    "The agent cannot see replication filters and locks."),
            new RequiredSetting("innodb_flush_log_at_trx_commit", "1", Method.ONLINE, true, LOSES_WRITES),
            new RequiredSetting(
                    "binlog_error_action",
                    "ABORT_SERVER",
                    Method.ONLINE,
                    true,
                    "After an error in the binary log, commits succeed without reaching a replica."),
            new RequiredSetting(
                    "relay_log_recovery",
                    "OFF",
                    Method.RESTART,
                    true,
                    "A restart discards transactions that were acknowledged but not yet applied."),
            new RequiredSetting(
                    "skip_replica_start",
                    "ON",
                    Method.CONFIG_FILE,
                    true,
                    "The server would replicate from an old source after a restart."),
            new RequiredSetting("replica_net_timeout", "4", Method.ONLINE, false, SLOW_RECONNECT));

    private static final List<RequiredSetting> MARIADB = List.of(
            new RequiredSetting("log_slave_updates", "ON", Method.RESTART, false, NO_UPDATES),
            new RequiredSetting("gtid_strict_mode", "ON", Method.ONLINE, true, "Diverged histories go undetected."),
            new RequiredSetting(
                    "innodb_flush_log_at_trx_commit",
                    "3",
                    Method.ONLINE,
                    true,
                    "After a crash the server discards the last writes that it acknowledged."),
            new RequiredSetting(
                    "init_rpl_role",
                    "SLAVE",
                    Method.CONFIG_FILE,
                    true,
                    "After a crash the server keeps errant transactions and cannot rejoin."),
            new RequiredSetting(
                    "skip_slave_start",
                    "ON",
                    Method.CONFIG_FILE,
                    false,
                    "The server would replicate from an old source after a restart."),
            new RequiredSetting("slave_net_timeout", "4", Method.ONLINE, false, SLOW_RECONNECT));

    /** The settings of a dialect. A server that lacks one of the variables may still accept it as an option. */
    public static List<RequiredSetting> of(SqlDialect dialect) {
        return Stream.concat(COMMON.stream(), (dialect == SqlDialect.MYSQL ? MYSQL : MARIADB).stream())
                .toList();
    }

    /** True if the server has the variable, with another value. */
    public boolean isViolatedBy(String actual) {
        return !actual.isEmpty() && !actual.equalsIgnoreCase(value);
    }
}
