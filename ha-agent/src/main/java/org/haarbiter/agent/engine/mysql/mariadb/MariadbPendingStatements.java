package org.haarbiter.agent.engine.mysql.mariadb;

import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;

/**
 * Finds the statements on a fenced MariaDB server that crash recovery might not undo. The binary log does not show them
 * all: behind two groups of waiting commits, a statement does its work and then blocks before it is logged. After a
 * kill, a TRUNCATE or a MyISAM write would remain without a GTID, and the member would rejoin with different data.
 */
final class MariadbPendingStatements {
    /** The first lines of a prepared transaction in InnoDB's status, up to its session. */
    private static final Pattern PREPARED = Pattern.compile(
            "^---TRANSACTION \\w+, ACTIVE \\(PREPARED\\).*\\n(?:[^-\\n].*\\n){0,3}?MariaDB thread id (\\d+),",
            Pattern.MULTILINE);

    private MariadbPendingStatements() {}

    /** Queries the IDs of the sessions that are doing anything but commit a prepared InnoDB transaction. */
    static Query<Set<String>> unpreparedSessions(MysqlSettings settings) {
        // The sessions that may be changing data. SHOW and the arbiter's own queries also block on the log.
        String sessionsSql =
                "SELECT ID, COALESCE(INFO LIKE 'XA %', 0) FROM information_schema.PROCESSLIST WHERE USER NOT IN ("
                        + SqlLiterals.quote(settings.agent().user()) + ","
                        + SqlLiterals.quote(settings.replication().user())
                        + ",'event_scheduler','unauthenticated user') AND COALESCE(INFO NOT LIKE 'SHOW %', STATE='Commit' OR"
                        + " (USER<>'system user' AND COMMAND NOT IN ('Sleep','Daemon','Binlog Dump')))";
        return Query.of(sessionsSql, sessions -> sessions)
                .and(
                        Query.of("SHOW ENGINE INNODB STATUS", engine -> engine.text(0, "Status")),
                        MariadbPendingStatements::unprepared);
    }

    private static Set<String> unprepared(QueryResult sessions, String innodbStatus) {
        Set<String> prepared = new TreeSet<>();
        Matcher transactions = PREPARED.matcher(innodbStatus);
        while (transactions.find()) {
            prepared.add(transactions.group(1));
        }
        Set<String> others = new TreeSet<>();
        for (int i = 0; i < sessions.size(); i++) {
            String id = sessions.text(i, "ID");
            boolean isXa = sessions.text(i, 1).equals("1");
            // Recovery keeps a prepared XA transaction.
            if (!prepared.contains(id) || isXa) {
                others.add(id);
            }
        }
        return others;
    }
}
