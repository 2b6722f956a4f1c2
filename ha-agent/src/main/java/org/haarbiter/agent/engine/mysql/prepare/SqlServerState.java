package org.haarbiter.agent.engine.mysql.prepare;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.mysql.checks.SemiSyncPlugins;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.time.Deadline;

/** What the plans need to know about a server, at one moment. Immutable. */
public final class SqlServerState {
    private final SqlDialect dialect;
    private final String version;
    private final Map<String, String> variables;
    private final SemiSyncPlugins semiSync;
    private final QueryResult channels;
    private final QueryResult origins;
    private final boolean startedFenced;
    private final boolean defaultFilePriv;

    /** The row of the default channel; -1 if the server has no source. */
    private final int channelRow;

    private SqlServerState(String version, List<QueryResult> results) {
        this.dialect = SqlDialect.ofVersion(version);
        this.version = version;
        this.variables = toMap(results.get(0));
        this.semiSync = SemiSyncPlugins.of(results.get(0));
        this.channels = results.get(1);
        this.origins = results.get(2);
        // SET GLOBAL hides where read_only came from, so a value that is typical of the arbiter's configuration must
        // confirm it.
        this.startedFenced = isMysql()
                ? isOn("skip_replica_start")
                : !results.get(2).variable("READ_ONLY").equals("COMPILE-TIME")
                        && variable("innodb_flush_log_at_trx_commit").equals("3");
        this.defaultFilePriv = !isMysql()
                && variable("secure_file_priv").isEmpty()
                && results.get(2).variable("SECURE_FILE_PRIV").equals("COMPILE-TIME");
        this.channelRow = IntStream.range(0, channels.size())
                .filter(row -> channelName(row).isEmpty()
                        && !channels.text(row, translate("Source_Host")).isEmpty())
                .findFirst()
                .orElse(-1);
    }

    /** Reads the state before the deadline. Needs only the privilege to see the replica status. */
    public static SqlServerState read(MysqlConnection session, Deadline deadline) throws MysqlException {
        String version = session.serverVersion();
        String channelsSql = SqlDialect.ofVersion(version) == SqlDialect.MYSQL
                ? "SHOW REPLICA STATUS;SELECT UPPER(VARIABLE_NAME), VARIABLE_SOURCE FROM performance_schema.variables_info"
                        + " WHERE VARIABLE_NAME IN ('replica_parallel_workers','slave_parallel_workers')"
                : "SHOW ALL SLAVES STATUS;SELECT VARIABLE_NAME, GLOBAL_VALUE_ORIGIN"
                        + " FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME IN ('READ_ONLY','SECURE_FILE_PRIV','SLAVE_PARALLEL_THREADS')";
        return new SqlServerState(version, session.run("SHOW GLOBAL VARIABLES;" + channelsSql, deadline));
    }

    static Map<String, String> toMap(QueryResult namesAndValues) {
        Map<String, String> values = new TreeMap<>();
        for (int i = 0; i < namesAndValues.size(); i++) {
            values.put(namesAndValues.text(i, 0), namesAndValues.text(i, 1));
        }
        return Collections.unmodifiableMap(values);
    }

    SqlDialect dialect() {
        return dialect;
    }

    boolean isMysql() {
        return dialect == SqlDialect.MYSQL;
    }

    String version() {
        return version;
    }

    Map<String, String> variables() {
        return variables;
    }

    /** The value of a global variable; empty if the server lacks it. */
    String variable(String name) {
        return variables.getOrDefault(name, "");
    }

    boolean isOn(String name) {
        return variable(name).equals("ON");
    }

    /**
     * This server's name of a semi-sync variable, given what follows {@code rpl_semi_sync_} in MySQL's current name.
     */
    String semiSync(String suffix) {
        return semiSync.translate("rpl_semi_sync_" + suffix);
    }

    /** The variables that the engine sets according to the member's role. */
    List<String> roleVariables() {
        return Stream.concat(
                        Stream.of(
                                        "source_enabled",
                                        "replica_enabled",
                                        "source_timeout",
                                        "source_wait_point",
                                        "source_wait_no_replica",
                                        "source_wait_for_replica_count")
                                .map(this::semiSync),
                        isMysql()
                                ? Stream.of(
                                        "super_read_only",
                                        "read_only",
                                        "offline_mode",
                                        "clone_valid_donor_list",
                                        "clone_ssl_ca",
                                        "clone_max_network_bandwidth")
                                : Stream.of("read_only", "event_scheduler"))
                .filter(variables::containsKey)
                .toList();
    }

    /** The libraries of the required plugins that are not loaded, by plugin name. */
    Map<String, String> missingPlugins() {
        Map<String, String> missing = new TreeMap<>();
        if (!semiSync.sourceLoaded()) {
            missing.put("rpl_semi_sync_source", "semisync_source.so");
        }
        if (!semiSync.replicaLoaded()) {
            missing.put("rpl_semi_sync_replica", "semisync_replica.so");
        }
        if (isMysql() && !variables.containsKey("clone_valid_donor_list")) {
            missing.put("clone", "mysql_clone.so");
        }
        return missing;
    }

    /** True if the server appears to have been started with the arbiter's configuration. */
    boolean startedFenced() {
        return startedFenced;
    }

    /** True if an option of the server's start has set the number of applier threads. */
    boolean hasConfiguredApplier() {
        return IntStream.range(0, origins.size())
                .anyMatch(row -> origins.text(row, 0).contains("_PARALLEL_")
                        && !origins.text(row, 1).matches("COMPILED|COMPILE-TIME|DYNAMIC|SQL"));
    }

    /** True if secure_file_priv is empty, and no option says so. */
    boolean hasDefaultFilePriv() {
        return defaultFilePriv;
    }

    boolean isReplica() {
        return channelRow >= 0;
    }

    /** The source of a replica. */
    HostPort source() {
        return new HostPort(channel("Source_Host"), Integer.parseInt(channel("Source_Port")));
    }

    /** A column of the default channel's status, by MySQL's name; empty if there is no such channel or column. */
    String channel(String column) {
        return isReplica() ? channels.text(channelRow, translate(column)) : "";
    }

    boolean hasOtherChannels() {
        return IntStream.range(0, channels.size())
                .anyMatch(row -> !channelName(row).isEmpty());
    }

    private String channelName(int row) {
        return channels.text(row, isMysql() ? "Channel_Name" : "Connection_name");
    }

    /** Replaces MySQL's terms in a column name or keyword with this server's. */
    String translate(String name) {
        return isMysql()
                ? name
                : name.replace("Source", "Master").replace("SOURCE", "MASTER").replace("Replica", "Slave");
    }

    /** The statement that stops a thread of the default channel, or both if {@code thread} is empty. */
    String stopSql(String thread) {
        return "STOP " + threadClause("", thread);
    }

    /** The statements that stop the applier of each channel. */
    List<String> stopAppliersSql() {
        return IntStream.range(0, channels.size())
                .mapToObj(row -> "STOP " + threadClause(channelName(row), "SQL_THREAD"))
                .toList();
    }

    /** The statements that start those replication threads that run now, of the default channel or of all others. */
    List<String> resumeSql(boolean defaultChannel) {
        List<String> statements = new ArrayList<>();
        for (int row = 0; row < channels.size(); row++) {
            boolean receiver =
                    !channels.text(row, translate("Replica_IO_Running")).equals("No");
            boolean applier =
                    !channels.text(row, translate("Replica_SQL_Running")).equals("No");
            if (channelName(row).isEmpty() == defaultChannel && (receiver || applier)) {
                statements.add("START "
                        + threadClause(
                                channelName(row), receiver && applier ? "" : receiver ? "IO_THREAD" : "SQL_THREAD"));
            }
        }
        return statements;
    }

    /** Every statement that {@link #resumeSql} can return for the default channel. */
    List<String> defaultChannelStartSql() {
        return Stream.of("", "IO_THREAD", "SQL_THREAD")
                .map(thread -> "START " + threadClause("", thread))
                .toList();
    }

    private String threadClause(String channel, String thread) {
        String name = SqlLiterals.quote(channel);
        return isMysql()
                ? ("REPLICA " + thread).strip() + " FOR CHANNEL " + name
                : ("SLAVE " + name + " " + thread).strip();
    }

    /** The statement that changes options of the default channel. */
    String changeSourceSql(String options) {
        return isMysql()
                ? "CHANGE REPLICATION SOURCE TO " + options + " FOR CHANNEL ''"
                : "CHANGE MASTER TO " + options;
    }
}
