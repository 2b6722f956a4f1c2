package org.haarbiter.agent.engine.mysql.client;

import java.util.List;

/**
 * The statements that give MariaDB an equivalent of MySQL's {@code offline_mode}. Commits that wait for an ack block
 * {@code read_only}. Ending their wait would commit them, and a replaced primary would then have errant transactions.
 * So a fence leaves them waiting, and puts a failing statement in front of {@code init_connect}. That rejects every
 * account without CONNECTION ADMIN, including the replicas'.
 *
 * <p>Invariant: an offline server completes no commit for a client. One commit waits for an ack, all later ones queue
 * behind it, no replica can connect to acknowledge it, and no client to cancel it. The mode is stored in the server, so
 * it outlasts the agent, but not a restart.
 */
public final class MariadbOfflineMode {
    private static final String MESSAGE = "fenced by ha-agent";
    private static final String REJECTION = "SIGNAL SQLSTATE 'HY000' SET MESSAGE_TEXT='" + MESSAGE + "';";
    private static final String WAITS = "STATE LIKE 'Waiting for semi-sync ACK%'";
    private static final String COMMITS = "(" + WAITS + " OR STATE IN ('Commit','Writing to binlog'))";

    /** Starts a block that kills sessions. Its syntax depends on the mode. */
    private static final String BEGIN_BLOCK = "SET SESSION sql_mode='';BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR "
            + MysqlException.NO_SUCH_SESSION + " BEGIN END;";

    /** The expression that is 1 in offline mode, and 0 otherwise. */
    public static final String IS_ON = "(LOCATE('" + MESSAGE + "', @@global.init_connect)>0)";

    /** Ends offline mode, and leaves the operator's {@code init_connect}. */
    public static final String DISABLE =
            "SET GLOBAL init_connect=REPLACE(@@global.init_connect, " + SqlLiterals.quote(REJECTION) + ", '')";

    private static final String HAS_WAITING_COMMIT = exists(WAITS);
    private static final String HAS_KILLED_COMMIT = exists("COMMAND='Killed' AND " + COMMITS);

    public static final Query<Status> STATUS = Query.select(IS_ON, HAS_WAITING_COMMIT, HAS_KILLED_COMMIT)
            .map(row -> new Status(row.isOn(IS_ON), row.isOn(HAS_WAITING_COMMIT), row.isOn(HAS_KILLED_COMMIT)));

    /**
     * The mode, and the commits that it holds back.
     *
     * @param hasWaitingCommit true if a commit waits for an ack
     * @param hasKilledCommit true if the session of a waiting or queued commit was killed
     */
    public record Status(boolean offline, boolean hasWaitingCommit, boolean hasKilledCommit) {}

    /** Disconnects all clients on TCP, for an agent that cannot reset their connections. Their commits keep waiting. */
    public static final String DISCONNECT_REMOTE_CLIENTS = killSoftly("HOST LIKE '%:%' AND COMMAND<>'Binlog Dump'");

    /**
     * Makes the queued commits whose clients have cancelled them wait for an ack again. They would skip it for their
     * whole group.
     */
    public static final String REVOKE_CANCELLATIONS = killSoftly(COMMITS + " AND COMMAND='Killed'");

    private MariadbOfflineMode() {}

    /**
     * Disconnects the clients on the Unix socket that may be committing, and spares a backup. The state does not
     * identify a queued commit: that of XA COMMIT is "starting", and that of DROP TABLE is empty.
     *
     * @param keepWaiting true if only an ack may complete the commits. Otherwise the kills do, so the caller must have
     *     reset the TCP connections
     */
    public static String disconnectLocalSql(MysqlSettings settings, boolean keepWaiting) {
        return kill(
                keepWaiting ? "SOFT" : "HARD",
                "HOST NOT LIKE '%:%' AND (" + COMMITS + " OR (USER<>"
                        + SqlLiterals.quote(settings.agent().user())
                        + " AND COMMAND NOT IN ('Sleep','Daemon','Connect','Binlog Dump')"
                        + " AND COALESCE(INFO, '') NOT LIKE 'BACKUP STAGE%'))");
    }

    private static String killSoftly(String condition) {
        return kill("SOFT", condition);
    }

    /** The session that waits for the ack comes last, because its hard kill completes the commits of the others. */
    private static String kill(String mode, String condition) {
        return BEGIN_BLOCK + " FOR s IN (SELECT ID FROM information_schema.PROCESSLIST WHERE USER<>'system user' AND "
                + condition + " ORDER BY " + WAITS + ") DO KILL " + mode + " s.ID; END FOR; END";
    }

    private static String exists(String condition) {
        return "EXISTS (SELECT 1 FROM information_schema.PROCESSLIST WHERE " + condition + ")";
    }

    /**
     * Disconnects the clients. If a commit waits for an ack, it first enters offline mode, and disconnects the replicas
     * too. It is one statement, so that an agent crash cannot leave an offline server with its sessions. The last
     * result is {@link #IS_ON}.
     *
     * <p>KILL SOFT closes a connection without ending its session's wait. No later kill can end that wait either; only
     * an ack does.
     *
     * @param connectionsReset true if the TCP connections have been reset, so that their commits need no kill
     */
    public static String disconnectSql(MysqlSettings settings, boolean connectionsReset) {
        return BEGIN_BLOCK + " IF NOT " + IS_ON + " AND " + exists(WAITS) + " THEN SET GLOBAL init_connect=CONCAT("
                + SqlLiterals.quote(REJECTION) + ", @@global.init_connect); END IF;"
                + " FOR s IN (SELECT ID FROM information_schema.PROCESSLIST WHERE USER NOT IN ("
                + SqlLiterals.quote(settings.agent().user())
                + ",'system user','event_scheduler','unauthenticated user','') AND (COMMAND<>'Binlog Dump' OR " + IS_ON
                + ")" + (connectionsReset ? " AND NOT (HOST LIKE '%:%' AND COALESCE(" + COMMITS + ", 0))" : "")
                + ") DO KILL SOFT s.ID; END FOR; END;SELECT " + IS_ON;
    }

    /** True if the response to {@link #disconnectSql} shows the server in offline mode. */
    public static boolean isOnAfterDisconnect(List<QueryResult> results) {
        return results.getLast().text(0, 0).equals("1");
    }

    /** A value of {@code init_connect} as the operator has set it. */
    public static String configuredPart(String initConnect) {
        return initConnect.replace(REJECTION, "");
    }
}
