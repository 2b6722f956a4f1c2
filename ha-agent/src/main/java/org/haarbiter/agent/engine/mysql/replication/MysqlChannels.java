package org.haarbiter.agent.engine.mysql.replication;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.mysql.client.ExternalChannelSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;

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
    public String stopApplierSql(String channel) {
        return "STOP REPLICA SQL_THREAD FOR CHANNEL " + SqlLiterals.quote(channel);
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
