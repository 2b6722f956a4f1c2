package org.haarbiter.agent.engine.mysql.replication;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ReplicaConnections.Connection;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/**
 * Identifies the connections that may acknowledge a server's commits. The queries visit every session, so they run only
 * in the probe that finds a new number of semi-sync replicas, and then at growing intervals. The repetitions catch a
 * connection that was still closing, and one that replaced another between two probes. Confined to the probe thread,
 * except for {@link #last}.
 */
public final class ReplicaConnectionReader {
    private static final long FIRST_INTERVAL_NANOS = 250_000_000;
    private static final long PROCESS_LIST_INTERVAL_NANOS = 4 * FIRST_INTERVAL_NANOS;
    private static final long MAX_INTERVAL_NANOS = 5_000_000_000L;

    /**
     * A MySQL client asks for semi-sync and gives its UUID in user variables, whether or not it registers as a replica.
     */
    private static final String MYSQL_SQL = "SELECT t.PROCESSLIST_HOST, " + userVariable("'replica_uuid','slave_uuid'")
            + ", " + userVariable("'rpl_semi_sync_replica','rpl_semi_sync_slave'")
            + ", (SELECT MAX(s.PORT) FROM performance_schema.socket_instances s WHERE s.THREAD_ID=t.THREAD_ID)"
            + " FROM performance_schema.threads t WHERE t.PROCESSLIST_COMMAND LIKE 'Binlog Dump%'";

    /** Selects the connection IDs of the dump threads that serve a MySQL server's semi-sync replicas. */
    public static final String MYSQL_SEMI_SYNC_DUMP_THREADS =
            "SELECT t.PROCESSLIST_ID FROM performance_schema.threads t"
                    + " WHERE t.PROCESSLIST_COMMAND LIKE 'Binlog Dump%' AND "
                    + userVariable("'rpl_semi_sync_replica','rpl_semi_sync_slave'") + "='1'";

    private static final String MARIADB_COUNT = "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_clients'";

    /** Counts before and after the list: the lower count excludes a replica that connects or disconnects in between. */
    private static final String MARIADB_SQL = MARIADB_COUNT + ";SHOW SLAVE HOSTS;" + MARIADB_COUNT;

    private final SqlDialect dialect;

    /** For MariaDB: the hosts of the binlog consumers that have not registered as replicas. */
    private final List<String> unregistered = new ArrayList<>();

    private volatile ReplicaConnections last = ReplicaConnections.UNKNOWN;
    private @Nullable Set<Integer> ports = Set.of();
    private String instance = "";
    private int clients;
    private @Nullable MysqlException lastError;
    private long intervalNanos;
    private long dueNanos;

    public ReplicaConnectionReader(SqlDialect dialect) {
        this.dialect = dialect;
    }

    private static String userVariable(String names) {
        return "(SELECT MAX(v.VARIABLE_VALUE) FROM performance_schema.user_variables_by_thread v"
                + " WHERE v.THREAD_ID=t.THREAD_ID AND v.VARIABLE_NAME IN (" + names + "))";
    }

    /** The latest result; unknown if the connections could not be read since their number changed. Thread-safe. */
    public ReplicaConnections last() {
        return last;
    }

    /**
     * Reads the connections if that is due.
     *
     * @param semiSyncClients the server's count in this probe; -1 without the plugin
     * @throws MysqlException if the server does not respond; for its errors see {@link #lastError}
     */
    public void refresh(
            ReconnectingMysqlConnection connection, ServerProcess server, int semiSyncClients, Deadline deadline)
            throws MysqlException {
        if (semiSyncClients != clients || !server.instance().equals(instance)) {
            instance = server.instance();
            clients = semiSyncClients;
            last = clients > 0 ? ReplicaConnections.UNKNOWN : ReplicaConnections.NONE;
            ports = clients > 0 ? null : Set.of();
            unregistered.clear();
            lastError = null;
            intervalNanos = FIRST_INTERVAL_NANOS;
            dueNanos = System.nanoTime();
        }
        if (clients <= 0 || System.nanoTime() - dueNanos < 0) {
            return;
        }
        try {
            if (dialect == SqlDialect.MARIADB) {
                last = readMariadb(connection, server, deadline);
            } else {
                QueryResult threads =
                        connection.run(server, MYSQL_SQL, deadline).get(0);
                last = ofMysqlThreads(threads, clients);
                ports = last.known() ? portsOf(threads) : null;
            }
            lastError = null;
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REJECTED) {
                throw e;
            }
            lastError = e;
        } finally {
            // Also after a timeout, or a slow query would delay every probe.
            dueNanos = System.nanoTime() + intervalNanos;
            intervalNanos = Math.min(2 * intervalNanos, MAX_INTERVAL_NANOS);
        }
    }

    /** The remote TCP ports of the connections of {@link #last}; null if one is unknown, as always on MariaDB. */
    public @Nullable Set<Integer> ports() {
        return ports;
    }

    /** The server's error if it rejected the last query; otherwise null. */
    public @Nullable MysqlException lastError() {
        return lastError;
    }

    /**
     * Parses the result of {@link #MYSQL_SQL}.
     *
     * @param semiSyncClients the server's own count
     */
    static ReplicaConnections ofMysqlThreads(QueryResult threads, int semiSyncClients) {
        List<Connection> connections = new ArrayList<>();
        for (int i = 0; i < threads.size(); i++) {
            if (isSemiSync(threads, i)) {
                connections.add(new Connection(threads.text(i, 1), threads.text(i, 0)));
            }
        }
        return ifComplete(Math.max(semiSyncClients, connections.size()), connections);
    }

    static @Nullable Set<Integer> portsOf(QueryResult threads) {
        Set<Integer> found = new HashSet<>();
        for (int i = 0; i < threads.size(); i++) {
            if (isSemiSync(threads, i)) {
                String port = threads.text(i, 3);
                if (!port.matches("[1-9]\\d{0,4}")) {
                    return null;
                }
                found.add(Integer.valueOf(port));
            }
        }
        return found;
    }

    private static boolean isSemiSync(QueryResult threads, int row) {
        return !threads.text(row, 2).isEmpty() && !threads.text(row, 2).equals("0");
    }

    /**
     * A server hides connections without an error if performance_schema is off (MySQL), or the agent lacks PROCESS
     * (MariaDB).
     */
    private static ReplicaConnections ifComplete(int syncReplicas, List<Connection> connections) {
        return connections.size() < syncReplicas
                ? ReplicaConnections.UNKNOWN
                : ReplicaConnections.of(syncReplicas, connections);
    }

    private ReplicaConnections readMariadb(
            ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline) throws MysqlException {
        List<QueryResult> results = connection.run(server, MARIADB_SQL, deadline);
        QueryResult registered = results.get(1);
        long syncReplicas = Math.min(
                results.get(0).number("Rpl_semi_sync_master_clients", 0),
                results.get(2).number("Rpl_semi_sync_master_clients", 0));
        List<Connection> connections = new ArrayList<>();
        for (int i = 0; i < registered.size(); i++) {
            connections.add(new Connection(
                    registered.text(i, "Server_id"), registered.text(i, "Host") + ":" + registered.text(i, "Port")));
        }
        // The process list is slow, so it is read only if an unregistered client must exist, and once after each
        // change.
        if (syncReplicas > registered.size() || intervalNanos == PROCESS_LIST_INTERVAL_NANOS) {
            QueryResult threads =
                    connection.run(server, dialect.dumpThreadsSql(), deadline).get(0);
            unregistered.clear();
            for (int i = 0; i < threads.size(); i++) {
                unregistered.add(threads.text(i, 1).replaceFirst(":\\d+$", ""));
            }
            // One thread for each replica: a host may run both a replica and a binlog consumer.
            for (int i = 0; i < registered.size(); i++) {
                unregistered.remove(registered.text(i, "Host"));
            }
        }
        unregistered.forEach(host -> connections.add(new Connection("", host)));
        return ifComplete((int) syncReplicas, connections);
    }
}
