package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.haarbiter.agent.engine.disk.OriginalSettings;
import org.haarbiter.system.MysqlVersions;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("adoption")
class SqlAdoptionIT extends SqlAdoptionContract {
    @Override
    SqlServer newMariadb(ServerSpec spec) {
        return new MariadbServer(spec);
    }

    /**
     * After the first release, each binary log has outdated GTIDs of the other members, because log_slave_updates is
     * off again.
     */
    @Test
    void mariadbCanBeAdoptedAndReleasedTwice() throws Exception {
        startGroup("twice", 4, Engine.MARIADB, MariadbServer::new, List.of("", "", ""));
        try (StickyWriter writer = startAgentsAndWriter()) {
            transition("adopt", writer);
            // A replica that enters the sync set restarts its receiver, and a release is rejected meanwhile.
            awaitSteady();
            transition("release", writer);
            assertNothingLost(writer, primary());
        }
        // Without writes, which would bring those GTIDs up to date.
        for (String command : List.of("adopt", "release")) {
            if (command.equals("release")) {
                awaitSteady();
            }
            CommandOutput output = HactlRunner.capture(cluster, command, group, "--yes");
            assertThat(output.exitCode())
                    .as("%s%s", output, HactlRunner.capture(cluster, "check", group))
                    .isZero();
        }
    }

    /**
     * The replicas have logged no write of the first primary, and gtid_slave_pos forgets its last one with the next
     * primary's first.
     */
    @Test
    void idleMariadbFailsOverAfterItsFirstPrimaryIsRebuilt() throws Exception {
        startGroup("idle", 5, Engine.MARIADB, MariadbServer::new, List.of("", "", ""));
        startAgents();
        awaitSuccess("adopt", group, "--yes");
        if (awaitSteady().equals(primary())) {
            awaitSuccess("switchover", group, "--reason", "test");
        }
        SqlServer second = awaitSteady();
        second.executeAsRoot("INSERT INTO app.writes VALUES (1)");
        awaitSuccess("fence", group, primary().name(), "--reason", "test");
        awaitSuccess("rebuild", group, primary().name(), "--yes", "--no-wait", "--reason", "test");
        awaitSuccess("unfence", group, primary().name(), "--reason", "test");
        awaitSteady();
        second.kill9();
        cluster.api()
                .await(
                        group,
                        "has failed over",
                        TIMEOUT,
                        view -> !view.primary().equals(second.name()));
    }

    /** The replica is only read_only after the release, which does not stop an event that root has defined. */
    @Test
    void releaseStartsNoEventOnRebuiltReplica() throws Exception {
        var program = MysqlVersions.assume80();
        startGroup("copied", 6, Engine.MYSQL, spec -> new MysqlServer(spec, program), List.of("", "read_only=ON", ""));
        startAgents();
        awaitSuccess("adopt", group, "--yes");
        SqlServer donor = awaitSteady();
        SqlServer replica = server(1);
        awaitSuccess("fence", group, replica.name(), "--reason", "test");
        awaitSuccess(
                "rebuild", group, replica.name(), "--from", donor.name(), "--yes", "--no-wait", "--reason", "test");
        awaitSuccess("unfence", group, replica.name(), "--reason", "test");
        awaitSteady();
        String status = "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_NAME='tick'";
        assertThat(replica.queryAsRoot(status)).isEqualTo("SLAVESIDE_DISABLED");
        // As if the agent had been killed while it disabled the event.
        ChildProcess agent = cluster.agent(replica.name());
        agent.kill9();
        replica.executeAsRoot("SET GLOBAL event_scheduler=OFF", "SET GLOBAL super_read_only=OFF");
        new OriginalSettings(cluster.spec().workDir().resolve("agent-" + replica.name() + "/state"))
                .put("cleanup", "SET GLOBAL super_read_only=@@global.read_only;SET GLOBAL event_scheduler=ON");
        agent.start();
        Polling.await("the next agent restores the scheduler", TIMEOUT)
                .until(() -> replica.queryAsRoot("SELECT CONCAT(@@super_read_only, ' ', @@event_scheduler)")
                        .equals("1 ON"));
        awaitSteady();
        // As if the agent had been killed right after the copy.
        replica.executeAsRoot(
                "SET sql_log_bin=0",
                "SET GLOBAL event_scheduler=OFF",
                "SET GLOBAL super_read_only=OFF",
                "ALTER EVENT app.tick ENABLE",
                "SET GLOBAL super_read_only=ON",
                "SET GLOBAL event_scheduler=ON");

        awaitSuccess("release", group, "--yes");
        assertThat(replica.queryAsRoot(status)).isEqualTo("SLAVESIDE_DISABLED");
        assertThat(replica.queryAsRoot("SELECT CONCAT(@@super_read_only, ' ', @@event_scheduler)"))
                .isEqualTo("0 ON");
        String ticks = "SELECT COUNT(*) FROM app.ticks";
        long released = Long.parseLong(primary().queryAsRoot(ticks));
        Polling.await("the replica gets the primary's next ticks", TIMEOUT)
                .until(() -> Long.parseLong(replica.queryAsRoot(ticks)) >= released + 3);
        assertThat(replica.queryAsRoot("SELECT SERVICE_STATE FROM performance_schema.replication_applier_status"))
                .isEqualTo("ON");
    }

    /** Repeats a command that the arbiter rejects until an earlier one has taken effect. */
    private static void awaitSuccess(String... command) {
        Polling.await(command[0], TIMEOUT).untilAsserted(() -> {
            CommandOutput output = HactlRunner.capture(cluster, command);
            assertThat(output.exitCode()).as(output.toString()).isZero();
        });
    }

    @Test
    void mysql80WithoutGtidsIsRestoredAfterFailover() throws Exception {
        var program = MysqlVersions.assume80();
        startGroup(
                "my",
                2,
                Engine.MYSQL,
                spec -> new MysqlServer(spec, program),
                List.of("", "super_read_only=ON", "binlog_format=MIXED"));
        primary()
                .executeAsRoot(
                        "SET PERSIST read_only=OFF",
                        "SET PERSIST sync_binlog=0",
                        "CREATE TABLE app.legacy (id INT) ENGINE=MyISAM");
        List<Map<String, String>> before = snapshots();
        try (StickyWriter writer = startAgentsAndWriter()) {
            primary()
                    .executeAsRoot(
                            "SET GLOBAL enforce_gtid_consistency=WARN",
                            "BEGIN",
                            "INSERT INTO app.ticks VALUES ()",
                            "INSERT INTO app.legacy VALUES (1)",
                            "COMMIT",
                            "DROP TABLE app.legacy",
                            "SET GLOBAL enforce_gtid_consistency=OFF");
            HactlRunner.capture(cluster, "adopt", group, "--yes", "--wait-timeout", "1");
            Path log = cluster.agents().configFile(primary().name()).resolveSibling("log");
            Polling.await("the adoption has stopped", TIMEOUT)
                    .until(() -> Files.readString(log).contains("would fail with GTIDs"));
            assertThat(primary().queryAsRoot("SELECT @@enforce_gtid_consistency"))
                    .isEqualTo("WARN");
            primary().executeAsRoot("TRUNCATE performance_schema.events_errors_summary_global_by_error");

            transition("adopt", writer);
            failOver(writer);
            transition("release", writer);
            assertRestored(before);
            assertNothingLost(writer, primary());
        }
    }

    @Test
    void releaseWithAnotherPrimaryKeepsRolesAndOperatorsChanges() throws Exception {
        startGroup("moved", 3, Engine.MARIADB, MariadbServer::new, List.of("", "skip_log_bin", "skip_log_bin"));
        SqlServer original = primary();
        try (StickyWriter writer = startAgentsAndWriter()) {
            transition("adopt", writer);
            SqlServer successor = awaitSteady();
            assertThat(successor).isNotSameAs(original);
            successor.executeAsRoot("SET GLOBAL slave_net_timeout=77");

            transition("release", writer, "--no-switchover");

            assertThat(snapshot(successor))
                    .containsEntry("slave_net_timeout", "77")
                    .containsEntry("sync_binlog", "0")
                    .containsEntry("rpl_semi_sync_master_enabled", "OFF")
                    .containsEntry("arbiter.cnf", "log_bin=binlog");
            assertThat(snapshot(original))
                    .containsEntry("read_only", "ON")
                    .containsEntry("arbiter.cnf", "read_only=ON");
            assertThat(successor.queryAsRoot("SELECT COUNT(*) FROM app.ticks"))
                    .as("runs of an event whose scheduler was off")
                    .isEqualTo("0");
            assertNothingLost(writer, successor);
        }
    }
}
