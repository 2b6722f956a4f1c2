package org.haarbiter.agent.engine.mysql.mysqld;

import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.mysql.checks.SemiSyncPlugins;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.replication.ReplicaConnectionReader;
import org.haarbiter.common.model.position.MysqlGtidSet;

/** The statements and queries of MySQL's commands, each query with the type of its result. */
final class MysqlQueries {
    static final String GO_OFFLINE = "SET GLOBAL offline_mode=1";
    static final String READ_ONLY = "SET GLOBAL super_read_only=1";
    static final String ALLOW_READS = "SET GLOBAL offline_mode=0";

    /**
     * The clause for the group's channel. A member may also have unmanaged channels; without this clause a statement
     * applies to all channels, or is rejected.
     */
    static final String DEFAULT_CHANNEL = " FOR CHANNEL ''";

    static final String STOP_RECEIVER = "STOP REPLICA IO_THREAD" + DEFAULT_CHANNEL;
    static final String START_RECEIVER = "START REPLICA IO_THREAD" + DEFAULT_CHANNEL;
    static final String START_APPLIER = "START REPLICA SQL_THREAD" + DEFAULT_CHANNEL;
    static final String START_REPLICA = "START REPLICA" + DEFAULT_CHANNEL;
    static final String STOP_REPLICA = "STOP REPLICA" + DEFAULT_CHANNEL;
    static final String RESET_REPLICA = "RESET REPLICA ALL" + DEFAULT_CHANNEL;

    private static final int NOT_CONFIGURED = 1200;

    /** ER_REPLICA_FATAL_ERROR. A statement fails with it if the channel has no source. */
    static final int FATAL_ERROR = 13117;

    /** ER_MTA_INCONSISTENT_DATA: the applier's error after a kill of its threads. A start resumes its work. */
    static final int APPLIER_KILLED = 1756;

    static final Query<Boolean> IS_OFFLINE =
            Query.value("SELECT @@global.offline_mode").map("1"::equals);

    static final Query<Boolean> IS_WRITABLE =
            Query.value("SELECT " + SqlDialect.MYSQL.fencedExpression()).map("0"::equals);

    static final Query<SemiSyncPlugins> PLUGINS = Query.of(SemiSyncPlugins.SQL, SemiSyncPlugins::of);

    /** The connection IDs of the dump threads that serve semi-sync replicas. */
    static final Query<List<String>> SEMI_SYNC_DUMP_THREADS =
            Query.column(ReplicaConnectionReader.MYSQL_SEMI_SYNC_DUMP_THREADS);

    /** The connection IDs of the applier workers of the group's channel. */
    static final Query<List<String>> APPLIER_WORKERS =
            Query.column("SELECT t.PROCESSLIST_ID FROM performance_schema.replication_applier_status_by_worker w"
                    + " JOIN performance_schema.threads t USING (THREAD_ID) WHERE w.CHANNEL_NAME=''");

    /** True while a session holds {@code LOCK INSTANCE FOR BACKUP}, which blocks DDL. */
    static final Query<Boolean> IS_LOCKED_FOR_BACKUP = Query.value(
                    "SELECT COUNT(*)>0 FROM performance_schema.metadata_locks"
                            + " WHERE OBJECT_TYPE='BACKUP LOCK' AND LOCK_TYPE='SHARED'")
            .map("1"::equals);

    /** Empty if the group's channel does not exist. */
    static final Query<Optional<ConnectionOptions>> CONNECTION_OPTIONS = Query.of(
            "SELECT USER, CONNECTION_RETRY_INTERVAL, CONNECTION_RETRY_COUNT, SSL_VERIFY_SERVER_CERTIFICATE, SSL_CA_FILE"
                    + " FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME=''",
            channel -> channel.isEmpty()
                    ? Optional.empty()
                    : Optional.of(new ConnectionOptions(
                            channel.text(0, "USER"),
                            channel.number(0, "CONNECTION_RETRY_INTERVAL", 0),
                            channel.number(0, "CONNECTION_RETRY_COUNT", 0),
                            channel.text(0, "SSL_VERIFY_SERVER_CERTIFICATE").equals("YES"),
                            channel.text(0, "SSL_CA_FILE"))));

    /** How the receiver connects to its source. */
    record ConnectionOptions(
            String user, long retrySeconds, long retries, boolean verifiesCertificate, String caFile) {}

    /**
     * The result of {@link #awaitGtids}.
     *
     * @param missing the GTIDs that were not applied when the wait began
     * @param reached false after a timeout
     */
    record GtidWait(String missing, boolean reached) {
        private static GtidWait of(String missing, String timedOut) {
            return new GtidWait(missing, timedOut.equals("0"));
        }
    }

    /** A constant, so that the JVM does not link it during a failover. */
    private static final BiFunction<String, String, GtidWait> TO_GTID_WAIT = GtidWait::of;

    /** A UUID may begin with digits too, so only the length of its first group shows where the thread ID ends. */
    private static final Pattern OWNER_BEFORE_UUID = Pattern.compile("#\\d+?(?=\\p{XDigit}{8}-)");

    private static final Pattern OWNER = Pattern.compile("#\\d+");

    private MysqlQueries() {}

    /**
     * Parses a value of {@code @@global.gtid_owned}. The server follows each number with its owner's thread ID, and
     * puts nothing between that and the next UUID: {@code UUID:7#12:8#15UUID:tag:3#9}. Seen on MySQL 8.0.33 and 9.7.4.
     */
    static MysqlGtidSet parseOwnedGtids(String owned) {
        String separated = OWNER_BEFORE_UUID.matcher(owned).replaceAll(",");
        return MysqlGtidSet.parse(OWNER.matcher(separated).replaceAll(""));
    }

    /** True if a replication statement has failed because the channel has no source. */
    static boolean isNotReplicaError(MysqlException e) {
        return e.kind() == MysqlException.Kind.REJECTED && (e.code() == NOT_CONFIGURED || e.code() == FATAL_ERROR);
    }

    /**
     * Waits until the server has applied these GTIDs.
     *
     * @param timeoutMillis at least 1, because the server takes 0 for no timeout
     */
    static Query<GtidWait> awaitGtids(String gtids, long timeoutMillis) {
        String quoted = SqlLiterals.quote(gtids);
        return Query.value("SELECT GTID_SUBTRACT(" + quoted + ", @@global.gtid_executed)")
                .and(
                        Query.value("SELECT WAIT_FOR_EXECUTED_GTID_SET(" + quoted + ", " + timeoutMillis + "e-3)"),
                        TO_GTID_WAIT);
    }
}
