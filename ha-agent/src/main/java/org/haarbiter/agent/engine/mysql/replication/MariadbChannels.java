package org.haarbiter.agent.engine.mysql.replication;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.mysql.client.ExternalChannelSettings;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.time.Deadline;

/** MariaDB's statements and result parsing for replication channels. */
public final class MariadbChannels implements UnmanagedChannels.Dialect {
    @Override
    public String listSql() {
        return "SHOW ALL SLAVES STATUS";
    }

    @Override
    public List<UnmanagedChannels.Channel> parseChannels(QueryResult rows) {
        List<UnmanagedChannels.Channel> channels = new ArrayList<>();
        for (int i = 0; i < rows.size(); i++) {
            String name = rows.text(i, "Connection_name");
            if (!name.isEmpty()) {
                channels.add(new UnmanagedChannels.Channel(
                        name,
                        rows.text(i, "Master_Host") + ":" + rows.text(i, "Master_Port"),
                        !rows.text(i, "Slave_IO_Running").equals("No"),
                        (int) rows.number(i, "Last_IO_Errno", 0),
                        rows.text(i, "Slave_SQL_Running").equals("Yes")));
            }
        }
        return channels;
    }

    @Override
    public String stopReceiverSql(String channel) {
        return "STOP SLAVE " + SqlLiterals.quote(channel) + " IO_THREAD";
    }

    @Override
    public String startReceiverSql(String channel) {
        return "START SLAVE " + SqlLiterals.quote(channel) + " IO_THREAD";
    }

    @Override
    public void stopApplier(MysqlConnection session, String channel, Deadline deadline) throws MysqlException {
        session.run("STOP SLAVE " + SqlLiterals.quote(channel) + " SQL_THREAD", deadline);
    }

    @Override
    public String resetSql(String channel) {
        return "RESET SLAVE " + SqlLiterals.quote(channel) + " ALL";
    }

    @Override
    public String configureSql(ExternalChannelSettings channel) {
        return "CHANGE MASTER " + SqlLiterals.quote(channel.name()) + " TO MASTER_HOST="
                + SqlLiterals.quote(channel.source().host())
                + ", MASTER_PORT=" + channel.source().port()
                + ", MASTER_USER=" + SqlLiterals.quote(channel.credentials().user())
                + ", MASTER_PASSWORD=" + SqlLiterals.quote(channel.credentials().password())
                + channel.tls().sourceOptions("MASTER") + channel.tls().newChannelOptions("MASTER")
                + ", MASTER_CONNECT_RETRY=1, MASTER_USE_GTID=slave_pos";
    }

    @Override
    public String startSql(String channel) {
        return "START SLAVE " + SqlLiterals.quote(channel);
    }
}
