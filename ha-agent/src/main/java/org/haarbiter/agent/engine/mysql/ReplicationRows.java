package org.haarbiter.agent.engine.mysql;

import java.util.List;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogSettings;
import org.jspecify.annotations.Nullable;

/**
 * The response to {@link StatusReader#replicationQuery}.
 *
 * @param channel one row for the group's replication channel, or none
 * @param settings one row of global variables, including {@link RelayLogSettings#COLUMNS}
 * @param counters rows of {@code SHOW GLOBAL STATUS}
 * @param logState the state of the binary log, read after the counters; null on MySQL
 */
public record ReplicationRows(
        QueryResult channel,
        QueryResult settings,
        QueryResult counters,
        @Nullable SelectedRow logState) {
    /** The query of these statements, without a log state. */
    public static Query<ReplicationRows> query(String channelSql, String settingsSql, List<String> countersSql) {
        return Query.ofAll(List.of(channelSql, settingsSql), results -> results)
                .and(
                        Query.ofAll(countersSql, QueryResult::concat),
                        (results, counters) -> new ReplicationRows(results.get(0), results.get(1), counters, null));
    }

    public ReplicationRows withLogState(SelectedRow row) {
        return new ReplicationRows(channel, settings, counters, row);
    }
}
