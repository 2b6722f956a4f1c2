package org.haarbiter.agent.engine.mysql.prepare;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.time.Deadline;

/**
 * Reads the options of the default replication channel, and determines which of them a release restores. Options have
 * MySQL's names.
 */
final class ChannelOptions {
    static final String USER = "SOURCE_USER";

    private static final String HOST = "SOURCE_HOST";
    private static final String AUTO_POSITION = "SOURCE_AUTO_POSITION";
    private static final String USE_GTID = "SOURCE_USE_GTID";
    private static final String PUBLIC_KEY = "GET_SOURCE_PUBLIC_KEY";
    private static final List<String> TEXT_OPTIONS = List.of(
            HOST,
            USER,
            "SOURCE_SSL_CA",
            "SOURCE_SSL_CAPATH",
            "SOURCE_SSL_CRL",
            "SOURCE_SSL_CERT",
            "SOURCE_SSL_KEY",
            "SOURCE_SSL_CIPHER");

    /** The column of the replica status for each option that both dialects have. */
    private static final Map<String, String> COLUMNS = Map.ofEntries(
            Map.entry(HOST, "Source_Host"),
            Map.entry(USER, "Source_User"),
            Map.entry("SOURCE_CONNECT_RETRY", "Connect_Retry"),
            Map.entry("SOURCE_DELAY", "SQL_Delay"),
            Map.entry("SOURCE_SSL_CA", "Source_SSL_CA_File"),
            Map.entry("SOURCE_SSL_CAPATH", "Source_SSL_CA_Path"),
            Map.entry("SOURCE_SSL_CRL", "Source_SSL_Crl"),
            Map.entry("SOURCE_SSL_CERT", "Source_SSL_Cert"),
            Map.entry("SOURCE_SSL_KEY", "Source_SSL_Key"),
            Map.entry("SOURCE_SSL_CIPHER", "Source_SSL_Cipher"));

    private static final String MYSQL_SQL = "SELECT c.HEARTBEAT_INTERVAL, c.GTID_ONLY='1', a.REQUIRE_ROW_FORMAT='YES'"
            + " FROM performance_schema.replication_connection_configuration c"
            + " JOIN performance_schema.replication_applier_configuration a USING (CHANNEL_NAME) WHERE CHANNEL_NAME=''";

    private ChannelOptions() {}

    /** The current options; empty for a server without a source. */
    static Map<String, String> read(SqlServerState server, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        Map<String, String> options = new TreeMap<>();
        if (!server.isReplica()) {
            return options;
        }
        COLUMNS.forEach((option, column) -> options.put(option, server.channel(column)));
        options.put("SOURCE_SSL", server.channel("Source_SSL_Allowed").equals("No") ? "0" : "1");
        options.put(
                "SOURCE_SSL_VERIFY_SERVER_CERT",
                server.channel("Source_SSL_Verify_Server_Cert").equals("No") ? "0" : "1");
        if (!server.isMysql()) {
            options.put(USE_GTID, server.channel("Using_Gtid"));
            options.put("SOURCE_HEARTBEAT_PERIOD", server.channel("Slave_heartbeat_period"));
            return options;
        }
        options.put(AUTO_POSITION, server.channel("Auto_Position"));
        options.put("SOURCE_RETRY_COUNT", server.channel("Source_Retry_Count"));
        options.put(PUBLIC_KEY, server.channel("Get_Source_public_key"));
        QueryResult row = session.run(MYSQL_SQL, deadline).get(0);
        if (!row.isEmpty()) {
            options.put("SOURCE_HEARTBEAT_PERIOD", row.text(0, 0));
            options.put("GTID_ONLY", row.text(0, 1));
            options.put("REQUIRE_ROW_FORMAT", row.text(0, 2));
        }
        return options;
    }

    /** The options that a release must change, with their new values. */
    static Map<String, String> toRestore(SqlServerState server, Map<String, String> current, SqlOriginals originals) {
        Map<String, String> desired = originals.section(SqlOriginals.CHANNEL);
        if (originals.wasPrimary()
                && originals.get(SqlOriginals.VARIABLE + "gtid_mode").startsWith("OFF")) {
            // The agent created this channel, which must keep working with the restored variables.
            desired.put(AUTO_POSITION, "0");
        }
        boolean changedByAdoption = originals.has(SqlOriginals.SOURCE_CA) || originals.hasCertificate();
        if (current.getOrDefault("SOURCE_SSL_CA", "").endsWith(ServerCertificateFiles.CA)) {
            // The release deletes these files, also on a former primary, which has no original options.
            desired.putIfAbsent("SOURCE_SSL_VERIFY_SERVER_CERT", "0");
            desired.putIfAbsent("SOURCE_SSL_CA", "");
            desired.putIfAbsent("SOURCE_SSL_CRL", "");
        }
        boolean verified = !changedByAdoption && "1".equals(current.get("SOURCE_SSL_VERIFY_SERVER_CERT"));
        if (!changedByAdoption && (verified || !originals.has(SqlOriginals.CHANNEL_REMOVED))) {
            desired.keySet().removeIf(option -> option.startsWith("SOURCE_SSL"));
        }
        if (!originals.has(SqlOriginals.CHANNEL_REMOVED)) {
            desired.remove("SOURCE_DELAY");
        }
        // The certificate of a verified source need not have the original host name.
        boolean sameSource = server.channel("Source_Server_Id").equals(originals.get(SqlOriginals.SOURCE_ID));
        if (verified || !sameSource) {
            desired.remove(HOST);
        }
        if (originals.hasCertificate() && !sameSource) {
            // Each MySQL server generates a CA of its own.
            desired.replace("SOURCE_SSL_CA", "");
        }
        if (originals.has(SqlOriginals.ACCOUNT_REJECTED)) {
            desired.remove(USER);
            desired.remove(PUBLIC_KEY);
        }
        desired.entrySet()
                .removeIf(option -> option.getValue().equals(current.getOrDefault(option.getKey(), option.getValue())));
        return desired;
    }

    /** True if the channel replicates by file and position once these options are changed. */
    static boolean usesFilePosition(Map<String, String> current, Map<String, String> changed) {
        Map<String, String> options = new TreeMap<>(current);
        options.putAll(changed);
        return "0".equals(options.get(AUTO_POSITION)) || "No".equals(options.get(USE_GTID));
    }

    /** The options as a list for CHANGE REPLICATION SOURCE or CHANGE MASTER. */
    static String toSql(SqlServerState server, Map<String, String> options) {
        return options.entrySet().stream()
                .map(option -> server.translate(option.getKey()) + "="
                        + (TEXT_OPTIONS.contains(option.getKey())
                                ? SqlLiterals.quote(option.getValue())
                                : option.getValue()))
                .collect(Collectors.joining(", "));
    }
}
