package org.haarbiter.agent.engine.mysql.client;

import java.util.List;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.jspecify.annotations.Nullable;

/** The statements and properties in which MySQL and MariaDB differ, for the code that both engines share. */
public enum SqlDialect {
    MYSQL("MySQL", new EngineCapabilities("mysql", ReplicationProtocol.MYSQL, true)),

    /** A restart drops transactions that were received but not yet applied, even acknowledged ones. */
    MARIADB("MariaDB", new EngineCapabilities("mariadb", ReplicationProtocol.MARIADB, false));

    /** The table and condition that select MariaDB's client sessions, to follow {@code FROM}. */
    public static final String MARIADB_CLIENT_SESSIONS = " information_schema.PROCESSLIST WHERE COMMAND NOT IN"
            + " ('Daemon','Slave_IO','Slave_SQL','Slave_worker','Binlog Dump','Connect')";

    private final String productName;

    @SuppressWarnings("ImmutableEnumChecker") // A record of immutable values.
    private final EngineCapabilities capabilities;

    SqlDialect(String productName, EngineCapabilities capabilities) {
        this.productName = productName;
        this.capabilities = capabilities;
    }

    /** Returns the dialect of a server that reports this version in its handshake. */
    public static SqlDialect ofVersion(String serverVersion) {
        return serverVersion.contains("MariaDB") ? MARIADB : MYSQL;
    }

    public String productName() {
        return productName;
    }

    public EngineCapabilities capabilities() {
        return capabilities;
    }

    /** The sentence that rejects a server of this version; null if the version is supported. */
    public @Nullable String versionRejection(String serverVersion) {
        String version = ServerVersion.of(serverVersion) + "." + ServerVersion.patchOf(serverVersion);
        // MySQL 8.0.27 introduced GTID_ONLY, which the agent reads from every channel. MariaDB 12 reports read_only
        // as a word instead of a number, so the agent would take a writable server for a fenced one.
        boolean supported = this == MYSQL
                ? ServerVersion.isAtLeast(version, 8, 0, 27)
                : ServerVersion.isAtLeast(version, 10, 11, 0) && !ServerVersion.isAtLeast(version, 12, 0, 0);
        return supported
                ? null
                : productName + " " + version + " is not supported (must be "
                        + (this == MYSQL ? "8.0.27 or newer" : "10.11 to 11.8") + ").";
    }

    /**
     * The expression that is 1 on a fenced server, and 0 otherwise. While commits wait for acks, a fence cannot set
     * read_only, and leaves the server in offline mode.
     */
    public String fencedExpression() {
        return "@@global.read_only OR " + (this == MYSQL ? "@@global.offline_mode" : MariadbOfflineMode.IS_ON);
    }

    /** The statement that shows the binary log's position and filters. MySQL 8.2 renamed it. */
    public String binaryLogStatusSql(String serverVersion) {
        return this == MYSQL && ServerVersion.isAtLeast(serverVersion, 8, 2, 0)
                ? "SHOW BINARY LOG STATUS"
                : "SHOW MASTER STATUS";
    }

    /** The privilege to alter an event of another definer. MySQL 8.2 replaced it, and converts it in an upgrade. */
    public String definerPrivilege(String serverVersion) {
        return switch (this) {
            case MYSQL -> ServerVersion.isAtLeast(serverVersion, 8, 2, 0) ? "SET_ANY_DEFINER" : "SET_USER_ID";
            case MARIADB -> "SET USER";
        };
    }

    /** The global privileges that the agent's account requires. */
    public List<String> agentPrivileges() {
        return switch (this) {
            case MYSQL ->
                List.of(
                        "CONNECTION_ADMIN",
                        "SYSTEM_VARIABLES_ADMIN",
                        "REPLICATION_SLAVE_ADMIN",
                        "REPLICATION CLIENT",
                        "SERVICE_CONNECTION_ADMIN",
                        "SYSTEM_USER",
                        "RELOAD");
            case MARIADB ->
                List.of(
                        "BINLOG MONITOR",
                        "SLAVE MONITOR",
                        "READ_ONLY ADMIN",
                        "REPLICATION MASTER ADMIN",
                        "REPLICATION SLAVE ADMIN",
                        "CONNECTION ADMIN",
                        "PROCESS",
                        "RELOAD");
        };
    }

    /** The GRANT statements that give the agent's account everything it needs. */
    public String grantSql(String user) {
        String account = SqlLiterals.quote(user) + "@'localhost'";
        String grant = "GRANT " + String.join(", ", agentPrivileges());
        return switch (this) {
            case MYSQL ->
                grant + ", CLONE_ADMIN, XA_RECOVER_ADMIN ON *.* TO " + account
                        + "; GRANT SELECT ON performance_schema.* TO " + account + "; GRANT SELECT ON mysql.* TO "
                        + account;
            case MARIADB -> grant + " ON *.* TO " + account + "; GRANT SELECT ON mysql.* TO " + account;
        };
    }

    /** The privileges that let a client write to a fenced server, or connect to one in offline mode. */
    public List<String> fenceBypassPrivileges() {
        return switch (this) {
            case MYSQL -> List.of("SUPER", "CONNECTION_ADMIN");
            case MARIADB -> List.of("READ_ONLY ADMIN", "SUPER", "CONNECTION ADMIN");
        };
    }

    /** The statement that starts a stopped applier. */
    public String startApplierSql() {
        return switch (this) {
            case MYSQL -> "START REPLICA";
            case MARIADB -> "START SLAVE";
        };
    }

    /** The expression for the server's UUID. MariaDB has none, and yields an empty string. */
    public String serverUuidSql() {
        return switch (this) {
            case MYSQL -> "@@server_uuid";
            case MARIADB -> "''";
        };
    }

    /** The query for client sessions, with the columns ID, USER, COMMAND, TIME (seconds) and REMOTE (0 or 1). */
    public String sessionsSql() {
        return switch (this) {
            case MYSQL ->
                "SELECT PROCESSLIST_ID AS ID, PROCESSLIST_USER AS USER, PROCESSLIST_COMMAND AS COMMAND,"
                        + " PROCESSLIST_TIME AS TIME, CONNECTION_TYPE<>'Socket' AS REMOTE FROM performance_schema.threads"
                        + " WHERE CONNECTION_TYPE IS NOT NULL AND PROCESSLIST_ID IS NOT NULL";
            case MARIADB -> "SELECT ID, USER, HOST LIKE '%:%' AS REMOTE, COMMAND, TIME FROM" + MARIADB_CLIENT_SESSIONS;
        };
    }

    /** The query for the binary log dump threads: the connection ID, and the client's address as {@code HOST:PORT}. */
    public String dumpThreadsSql() {
        return switch (this) {
            // The process list would need the PROCESS privilege.
            case MYSQL ->
                "SELECT t.PROCESSLIST_ID, CONCAT(s.IP, ':', s.PORT) FROM performance_schema.threads t"
                        + " JOIN performance_schema.socket_instances s USING (THREAD_ID)"
                        + " WHERE t.PROCESSLIST_COMMAND LIKE 'Binlog Dump%'";
            case MARIADB -> "SELECT ID, HOST FROM information_schema.PROCESSLIST WHERE COMMAND='Binlog Dump'";
        };
    }

    /**
     * The query for the number of statements that wait for the global read lock (WAITING) and the session that holds it
     * (HOLDER). MariaDB does not show the holder, and yields 0.
     */
    public String globalLockSql() {
        return switch (this) {
            case MYSQL ->
                "SELECT (SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_STATE IN"
                        + " ('Waiting for global read lock', 'Waiting for commit lock')) AS WAITING,"
                        + " (SELECT MIN(T.PROCESSLIST_ID) FROM performance_schema.metadata_locks L JOIN performance_schema.threads T"
                        + " ON T.THREAD_ID=L.OWNER_THREAD_ID WHERE L.OBJECT_TYPE IN ('GLOBAL', 'COMMIT') AND L.LOCK_TYPE='SHARED'"
                        + " AND L.LOCK_STATUS='GRANTED') AS HOLDER";
            case MARIADB ->
                "SELECT COUNT(*) AS WAITING, 0 AS HOLDER FROM information_schema.PROCESSLIST"
                        + " WHERE STATE='Waiting for backup lock' AND INFO NOT REGEXP '^(BACKUP|ALTER|CREATE|DROP|RENAME|TRUNCATE|OPTIMIZE) '";
        };
    }
}
