package org.haarbiter.agent.engine.mysql.replication;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.mysql.client.ExternalChannelSettings;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.time.Deadline;

/** MySQL's statements and result parsing for replication channels. */
public final class MysqlChannels implements UnmanagedChannels.Dialect {
    @Override
    public String listSql() {
        return "SELECT c.CHANNEL_NAME, c.HOST, c.PORT, s.SERVICE_STATE AS INPUT, s.LAST_ERROR_NUMBER,"
                + " a.SERVICE_STATE AS APPLIER FROM performance_schema.replication_connection_configuration c"
                + " JOIN performance_schema.replication_connection_status s USING (CHANNEL_NAME)"
                + " JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)"
                + " WHERE c.CHANNEL_NAME NOT IN ('','group_replication_applier','group_replication_recovery')";
    }

    @Override
    public List<UnmanagedChannels.Channel> parseChannels(QueryResult rows) {
        List<UnmanagedChannels.Channel> channels = new ArrayList<>();
        for (int i = 0; i < rows.size(); i++) {
            channels.add(new UnmanagedChannels.Channel(
                    rows.text(i, "CHANNEL_NAME"),
                    rows.text(i, "HOST") + ":" + rows.text(i, "PORT"),
                    !rows.text(i, "INPUT").equals("OFF"),
                    (int) rows.number(i, "LAST_ERROR_NUMBER", 0),
                    rows.text(i, "APPLIER").equals("ON")));
        }
        return channels;
    }

    @Override
    public String stopReceiverSql(String channel) {
        return "STOP REPLICA IO_THREAD FOR CHANNEL " + SqlLiterals.quote(channel);
    }

    @Override
    public String startReceiverSql(String channel) {
        return "START REPLICA IO_THREAD FOR CHANNEL " + SqlLiterals.quote(channel);
    }

    @Override
    public void stopApplier(MysqlConnection session, String channel, Deadline deadline) throws MysqlException {
        try {
            session.run("STOP REPLICA SQL_THREAD FOR CHANNEL " + SqlLiterals.quote(channel), deadline);
        } catch (MysqlException e) {
            if (e.code() != MysqlException.LOCKED_FOR_BACKUP) {
                throw e;
            }
            killApplier(session, channel, deadline);
        }
    }

    /**
     * Stops an applier without waiting for a backup, which may take hours, and without ending it. As in a regular stop,
     * the coordinator lets its workers finish their transactions. It then reports error 1756 until its next start.
     */
    private static void killApplier(MysqlConnection session, String channel, Deadline deadline) throws MysqlException {
        String ofChannel = " WHERE CHANNEL_NAME=" + SqlLiterals.quote(channel);
        // Without parallel workers there is no coordinator, and the applier is listed as worker 0.
        Query<List<String>> threads = Query.column("SELECT PROCESSLIST_ID FROM performance_schema.threads"
                + " JOIN (SELECT THREAD_ID FROM performance_schema.replication_applier_status_by_coordinator"
                + ofChannel
                + " UNION SELECT THREAD_ID FROM performance_schema.replication_applier_status_by_worker" + ofChannel
                + " AND WORKER_ID=0) a USING (THREAD_ID)");
        Query<List<String>> state =
                Query.column("SELECT SERVICE_STATE FROM performance_schema.replication_applier_status" + ofChannel);
        while (session.run(state, deadline).contains("ON")) {
            for (String thread : session.run(threads, deadline)) {
                try {
                    session.run("KILL " + thread, deadline);
                } catch (MysqlException e) {
                    if (e.code() != MysqlException.NO_SUCH_SESSION) {
                        throw e;
                    }
                }
            }
            // This times out once the deadline has passed.
            session.run("DO SLEEP(0.02)", deadline);
        }
    }

    @Override
    public String resetSql(String channel) {
        return "RESET REPLICA ALL FOR CHANNEL " + SqlLiterals.quote(channel);
    }

    @Override
    public String configureSql(ExternalChannelSettings channel) {
        return "CHANGE REPLICATION SOURCE TO SOURCE_HOST="
                + SqlLiterals.quote(channel.source().host())
                + ", SOURCE_PORT=" + channel.source().port()
                + ", SOURCE_USER=" + SqlLiterals.quote(channel.credentials().user())
                + ", SOURCE_PASSWORD=" + SqlLiterals.quote(channel.credentials().password())
                + channel.tls().sourceOptions("SOURCE") + channel.tls().newChannelOptions("SOURCE")
                + ", SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=100000, SOURCE_AUTO_POSITION=1,"
                + " GET_SOURCE_PUBLIC_KEY=1 FOR CHANNEL " + SqlLiterals.quote(channel.name());
    }

    @Override
    public String startSql(String channel) {
        return "START REPLICA FOR CHANNEL " + SqlLiterals.quote(channel);
    }
}
