package org.haarbiter.agent.engine.mysql.replication;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.inspect.TopologyNode;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/** Reads a server's source and replicas, without relying on {@code report_host}. Stateless. */
public final class SqlTopologyReader {
    private static final String VARIABLES_SQL = "SHOW GLOBAL VARIABLES WHERE Variable_name IN"
            + " ('server_id','server_uuid','hostname','port','datadir','version','read_only','log_bin','gtid_mode')";

    /** Without the PROCESS privilege, this returns no rows. */
    private static final String DUMP_THREADS_SQL =
            "SELECT HOST FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%' ORDER BY HOST";

    private SqlTopologyReader() {}

    /** Queries the server that was reached at this address, before the deadline. */
    public static TopologyNode read(HostPort address, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        SqlDialect dialect = SqlDialect.ofVersion(session.serverVersion());
        boolean mysql = dialect == SqlDialect.MYSQL;
        List<QueryResult> results = session.run(
                VARIABLES_SQL + ";SHOW REPLICA STATUS;" + DUMP_THREADS_SQL + ";SELECT "
                        + (mysql ? "@@global.gtid_executed" : "@@global.gtid_slave_pos, @@global.gtid_binlog_state"),
                deadline);
        QueryResult variables = results.get(0);
        List<String> hosts = new ArrayList<>();
        for (int i = 0; i < results.get(2).size(); i++) {
            hosts.add(TextSanitizer.sanitize(results.get(2).text(i, 0)).replaceFirst(":\\d+$", ""));
        }
        Set<Integer> ports = new TreeSet<>(List.of(address.port(), (int) variables.number("port", address.port())));
        Set<HostPort> candidates = new LinkedHashSet<>();
        QueryResult registered = registeredReplicas(session, mysql, deadline);
        for (int i = 0; i < registered.size(); i++) {
            int port = (int) registered.number(i, "Port", 0);
            String host = TextSanitizer.sanitize(registered.text(i, "Host"));
            // Tools that read the binary log register without a port.
            if (port > 0) {
                ports.add(port);
                if (!host.isBlank()) {
                    candidates.add(new HostPort(host, port));
                }
            }
        }
        hosts.forEach(host -> ports.forEach(port -> candidates.add(new HostPort(host, port))));
        return new TopologyNode(
                address,
                Stream.of("server_id", "server_uuid", "hostname", "port", "datadir")
                        .map(variables::variable)
                        .toList()
                        .toString(),
                Long.toString(variables.number("server_id", 0)),
                dialect.name().toLowerCase(Locale.ROOT),
                TextSanitizer.sanitize(variables.variable("version")).replaceFirst("-.*", ""),
                variables.variable("read_only").equals("OFF"),
                position(variables, results.get(3), mysql),
                mysql ? source(results.get(1), "Source", "Replica") : source(results.get(1), "Master", "Slave"),
                hosts,
                List.copyOf(candidates));
    }

    /** Empty without the privilege for it, which allows more than a monitoring account should have. */
    private static QueryResult registeredReplicas(MysqlConnection session, boolean mysql, Deadline deadline)
            throws MysqlException {
        try {
            return session.run(mysql ? "SHOW REPLICAS" : "SHOW SLAVE HOSTS", deadline)
                    .get(0);
        } catch (MysqlException e) {
            if (e.code() != MysqlException.MISSING_PRIVILEGE) {
                throw e;
            }
            return new QueryResult();
        }
    }

    private static @Nullable Position position(QueryResult variables, QueryResult gtids, boolean mysql) {
        if (!variables.variable("log_bin").equals("ON")
                || (mysql && !variables.variable("gtid_mode").equals("ON"))) {
            return null;
        }
        return mysql
                ? MysqlGtidSet.parse(gtids.text(0, 0))
                : MariadbGtidSet.parse(gtids.text(0, 0)).union(MariadbGtidSet.parse(gtids.text(0, 1)));
    }

    /** The default channel. {@code source} and {@code replica} are the dialect's words in column names. */
    private static TopologyNode.@Nullable Source source(QueryResult status, String source, String replica) {
        for (int i = 0; i < status.size(); i++) {
            String host = TextSanitizer.sanitize(status.text(i, source + "_Host"));
            if (status.text(i, "Channel_Name").isEmpty() && !host.isBlank()) {
                long lag = status.number(i, "Seconds_Behind_" + source, -1);
                return new TopologyNode.Source(
                        new HostPort(host, (int) status.number(i, source + "_Port", 0)),
                        status.text(i, source + "_Server_Id"),
                        status.text(i, replica + "_IO_Running").equals("Yes"),
                        status.text(i, replica + "_SQL_Running").equals("Yes"),
                        // The applier's message is left out, because it may quote a statement with a password.
                        status.number(i, "Last_SQL_Errno", 0) != 0
                                ? "error " + status.number(i, "Last_SQL_Errno", 0) + " (see SHOW REPLICA STATUS)"
                                : TextSanitizer.sanitize(status.text(i, "Last_IO_Error")),
                        lag < 0 ? null : lag);
            }
        }
        return null;
    }
}
