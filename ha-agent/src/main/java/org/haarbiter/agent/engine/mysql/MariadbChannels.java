package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.List;

/** MariaDB's statements and answers for its connections to sources. */
final class MariadbChannels implements OtherChannels.Dialect {
    @Override
    public String listSql() {
        return "SHOW ALL SLAVES STATUS";
    }

    @Override
    public List<OtherChannels.Channel> channels(Rows rows) {
        List<OtherChannels.Channel> all = new ArrayList<>();
        for (int i = 0; i < rows.size(); i++) {
            String name = rows.text(i, "Connection_name");
            if (!name.isEmpty()) {
                all.add(new OtherChannels.Channel(
                        name,
                        rows.text(i, "Master_Host") + ":" + rows.text(i, "Master_Port"),
                        !rows.text(i, "Slave_IO_Running").equals("No"),
                        (int) rows.number(i, "Last_IO_Errno", 0),
                        rows.text(i, "Slave_SQL_Running").equals("Yes")));
            }
        }
        return all;
    }

    @Override
    public String stopInputSql(String channel) {
        return "STOP SLAVE " + SqlEngine.quoted(channel) + " IO_THREAD";
    }

    @Override
    public String startInputSql(String channel) {
        return "START SLAVE " + SqlEngine.quoted(channel) + " IO_THREAD";
    }

    @Override
    public String startSql(String channel) {
        return "START SLAVE " + SqlEngine.quoted(channel);
    }
}
