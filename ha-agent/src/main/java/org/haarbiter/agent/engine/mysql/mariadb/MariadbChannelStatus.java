package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.model.position.MariadbGtidSet;

/** The status of the group's replication channel. Read a column only if the channel {@link #exists}. */
final class MariadbChannelStatus {
    static final Query<MariadbChannelStatus> QUERY = Query.of("SHOW SLAVE STATUS", MariadbChannelStatus::new);

    private final QueryResult row;

    MariadbChannelStatus(QueryResult row) {
        this.row = row;
    }

    boolean exists() {
        return !row.isEmpty();
    }

    /** False also if there is no channel. */
    boolean isDelayed() {
        return exists() && delaySeconds() > 0;
    }

    ReplicaStatus.ReceiverState receiver() {
        return switch (row.text(0, "Slave_IO_Running")) {
            case "Yes" -> ReplicaStatus.ReceiverState.RUNNING;
            case "No" -> ReplicaStatus.ReceiverState.STOPPED;
            default -> ReplicaStatus.ReceiverState.CONNECTING;
        };
    }

    MariadbGtidSet received() {
        return parse(row.text(0, "Gtid_IO_Pos"));
    }

    String sourceHost() {
        return row.text(0, "Master_Host");
    }

    int sourcePort() {
        return (int) row.number(0, "Master_Port", 0);
    }

    String user() {
        return row.text(0, "Master_User");
    }

    long connectRetrySeconds() {
        return row.number(0, "Connect_Retry", 1);
    }

    boolean verifiesCertificate() {
        return row.text(0, "Master_SSL_Verify_Server_Cert").equals("Yes");
    }

    String caFile() {
        return row.text(0, "Master_SSL_CA_File");
    }

    long delaySeconds() {
        return row.number(0, "SQL_Delay", 0);
    }

    boolean usesFilePositions() {
        return row.text(0, "Using_Gtid").equals("No");
    }

    int receiverErrno() {
        return (int) row.number(0, "Last_IO_Errno", 0);
    }

    String receiverError() {
        return row.text(0, "Last_IO_Error");
    }

    boolean applierRunning() {
        return row.text(0, "Slave_SQL_Running").equals("Yes");
    }

    int applierErrno() {
        return (int) row.number(0, "Last_SQL_Errno", 0);
    }

    String applierError() {
        return row.text(0, "Last_SQL_Error");
    }

    /** The source's binary log that the receiver has reached; empty after a change of source. */
    String sourceLogFile() {
        return row.text(0, "Master_Log_File");
    }

    long sourceLogOffset() {
        return row.number(0, "Read_Master_Log_Pos", 0);
    }

    /** The relay log that the applier has reached. */
    String relayLogFile() {
        return row.text(0, "Relay_Log_File");
    }

    long relayLogOffset() {
        return row.number(0, "Relay_Log_Pos", MysqlConnection.FIRST_EVENT_OFFSET);
    }

    long relayLogBytes() {
        return row.number(0, "Relay_Log_Space", 0);
    }
}
