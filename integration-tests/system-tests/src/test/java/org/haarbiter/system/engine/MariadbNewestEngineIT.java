package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The MariaDB contract on the newest supported series, and what only that has. */
@Tag("versions")
@Tag("full-only")
@Order(1)
class MariadbNewestEngineIT extends MariadbContract {
    @Override
    ServerBinaries.Program program() {
        return ServerBinaries.newestMariadb();
    }

    @Override
    String addressPrefix() {
        return "127.0.189.";
    }

    /** Not a test here: this series is installed in root's cache, where the server's user cannot run its programs. */
    @Override
    void rootAgentRebuildsAsServerUser() {}

    @Test
    void stalledCommitIsNoticedAfterFlushGlobalStatus() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        // The server records the time of a flush in seconds.
        Polling.await("the server's first second has passed", EngineNode.TIMEOUT)
                .until(() -> !status(primary, "Uptime").equals("0"));
        startBlocked(primary, "INSERT INTO app.writes VALUES (1)", 1);
        awaitWaitingSession(primary);

        primary.server.executeAsRoot("FLUSH LOCAL GLOBAL STATUS");

        assertThat(status(primary, "Rpl_semi_sync_master_wait_sessions")).isEqualTo("0");
        primary.await("a stall", obs -> obs.waitingMillis() > 0);
        awaitDisconnectedCommit(primary);
    }

    /** The server turns the cache of such a transaction into its next binary log. */
    @Test
    void sealRemovesLargeWaitingCommit() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        primary.server.executeAsRoot(
                "SET sql_log_bin=0",
                "CREATE TABLE app.large (id INT PRIMARY KEY, words TEXT)",
                "SET GLOBAL binlog_large_commit_threshold=10*1024*1024");
        String log = status(primary, "Binlog_snapshot_file");
        startBlocked(primary, "INSERT INTO app.large SELECT seq, REPEAT('x', 4000) FROM app.seq_1_to_3000", 1);
        awaitWaitingSession(primary);
        assertThat(status(primary, "Binlog_snapshot_file")).isNotEqualTo(log);
        fence(primary);

        assertThatThrownBy(() -> primary.engine.seal(EngineNode.TIMEOUT)).hasMessageContaining("was killed");

        primary.awaitState(ServerState.DEAD);
        Observation restarted = primary.awaitState(ServerState.RUNNING);
        assertThat(restarted.applied()).isEmpty();
        assertThat(query(primary, "SELECT COUNT(*) FROM app.large")).isEqualTo("0");
    }

    @Test
    void reportsEventPrivilegesThatSuperNoLongerIncludes() throws Exception {
        startNodes(1);
        SqlServer server = nodes.get(0).server;
        nodes.get(0).close();
        server.executeAsRoot("SET sql_log_bin=0", "REVOKE SET USER, BINLOG ADMIN ON *.* FROM ha_agent");

        nodes.set(0, newNode(server, TestAccount.AGENT.password()));

        assertThat(nodes.get(0)
                        .await("the problem", obs -> hasProblem(obs, ProblemCode.EVENTS_NOT_RUNNING))
                        .problems())
                .anyMatch(problem -> problem.remedy().contains("GRANT SET USER, BINLOG ADMIN ON *.*"));
    }

    private static String status(EngineNode<SqlServer> node, String name) {
        return query(
                node, "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='" + name + "'");
    }
}
