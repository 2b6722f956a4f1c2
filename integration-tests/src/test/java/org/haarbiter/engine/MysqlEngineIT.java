package org.haarbiter.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.mysql.MysqlEngine;
import org.haarbiter.agent.engine.mysql.MysqlSettings;
import org.haarbiter.lab.Account;
import org.haarbiter.lab.MysqlServer;
import org.haarbiter.lab.Privileges;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Severity;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("servers")
@Order(1)
class MysqlEngineIT extends SqlContract {

    @Override
    ReplicatedGroup<SqlServer> start(Path directory, List<Endpoint> addresses) throws IOException, SQLException {
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.mysql(directory, addresses);
        for (SqlServer server : group.servers()) {
            // Without it the agent can't end an applier that waits for the rest of a transaction.
            server.asRoot(
                    "SET SESSION sql_log_bin=0",
                    "SET GLOBAL super_read_only=0",
                    "GRANT SYSTEM_USER ON *.* TO '" + Account.AGENT.user() + "'@'%'",
                    "SET GLOBAL super_read_only=1");
        }
        return group;
    }

    /** A stopped server acknowledges whatever waits, but for what conf/mysql-stop.conf does first. */
    @Test
    void aStoppedPrimaryAcknowledgesNothingThatNoReplicaHas() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        seats.get(1).engine.seal(Seat.LIMIT);
        primary.await("no acknowledger", seen -> seen.acknowledgers() == 0);
        String unit = Files.readString(Path.of("../conf/mysql-stop.conf"));
        Matcher statement = Pattern.compile("(?m)^ExecStop=.* -e \"(.*)\"$").matcher(unit);
        assertThat(statement.find()).isTrue();
        try (Writers<SqlServer> writers = new Writers<>(primary, 4, 1)) {
            primary.await("commits wait", seen -> seen.waitingMillis() > 0);
            primary.server.asRoot(statement.group(1));
            primary.server.terminate();
            primary.server.awaitEnd(Seat.LIMIT);
            assertThat(writers.acknowledged).isEmpty();
        }
    }

    @Test
    void sealAndRepointingDoNotWaitForAConnectionAttempt() throws Exception {
        Privileges.assumeRoot("reset the server's connections");
        seats(1);
        Seat<SqlServer> replica = seats.get(0);
        replica.server.asRoot("SET GLOBAL replica_net_timeout=3600");
        try (ServerSocket silentSource = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                ServerSocket nextSource = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            nextSource.setSoTimeout((int) Seat.LIMIT.toMillis());
            silentSource.setSoTimeout((int) Seat.LIMIT.toMillis());
            replica.server.asRoot(
                    "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_USER='repl', SOURCE_PORT="
                            + silentSource.getLocalPort(),
                    "START REPLICA");
            try (Socket attempt = silentSource.accept()) {
                replica.await("the source", seen -> seen.source() != null);
                Endpoint next = new Endpoint("127.0.0.1", nextSource.getLocalPort());
                replica.engine.follow(new Following(next, true), Seat.LIMIT);
                assertThatThrownBy(attempt.getInputStream()::read).hasMessageContaining("reset");
            }
            try (Socket attempt = nextSource.accept()) {
                replica.await(
                        "the next source",
                        seen -> String.valueOf(seen.source()).endsWith(":" + nextSource.getLocalPort()));
                replica.engine.seal(Seat.LIMIT);
                assertThatThrownBy(attempt.getInputStream()::read).hasMessageContaining("reset");
            }
        }
    }

    @Override
    Severity fenceBypassSeverity() {
        return Severity.INFO;
    }

    @Override
    List<String> closeDatabase(SqlServer replica) throws SQLException {
        replica.asRoot(
                "SET GLOBAL super_read_only=0",
                "CREATE SCHEMA old",
                "ALTER SCHEMA old READ ONLY=1",
                "SET GLOBAL super_read_only=1");
        return List.of("Run: SET sql_log_bin=0; SET GLOBAL super_read_only=0;"
                + " ALTER SCHEMA old READ ONLY=0; SET GLOBAL super_read_only=1");
    }

    @Override
    String uncopied() {
        return "app.old";
    }

    @Override
    SqlServer server(ServerPlan plan) {
        return new MysqlServer(plan);
    }

    @Override
    Engine engine(MysqlSettings settings) {
        return new MysqlEngine(settings);
    }

    /** As a server is set up that was meant to be a replica for ever. What mends it is run as it is told. */
    @Test
    void aReplicaWithoutTheSourcesPluginTakesOverOnceItIsLoaded() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> primary = seats.get(0);
        Seat<SqlServer> replica = seats.get(1);
        replica.server.asRoot(
                "SET GLOBAL super_read_only=0",
                "UNINSTALL PLUGIN rpl_semi_sync_source",
                "SET GLOBAL super_read_only=1");
        applyRemedy(replica.server, obstacle(replica, ProblemCode.SEMI_SYNC_PLUGIN_MISSING, "rpl_semi_sync_source"));
        replica.await("no obstacle", seen -> seen.fitness().obstacles().isEmpty());
        primary.server.kill9();
        replica.engine.seal(Seat.LIMIT);
        replica.engine.promote(new Promotion(2, replica.look().received(), 1), () -> true, Seat.LIMIT);
        assertThat(replica.look().acknowledgersRequired()).isEqualTo(1);
    }

    /** A server that is told what to do about it has no problem any more. */
    @Test
    void whatAPersonLeftBehindOnAReplicaIsTold() throws Exception {
        losslessGroup(2);
        Seat<SqlServer> replica = seats.get(1);
        replica.server.asRoot("SET GLOBAL event_scheduler=OFF");
        seats.get(0).server.asRoot("CREATE EVENT app.tick ON SCHEDULE EVERY 1 HOUR DO DELETE FROM app.writes");
        replica.server.asRoot("SET GLOBAL offline_mode=1", "ALTER INSTANCE DISABLE INNODB REDO_LOG");
        replica.await("readers are refused", seen -> seen.fitness().refusesReaders());
        applyRemedy(replica.server, problem(replica, ProblemCode.EVENTS_NOT_RUNNING, "event_scheduler is OFF"));
        applyRemedy(replica.server, problem(replica, ProblemCode.OFFLINE_MODE_ENABLED, "root"));
        applyRemedy(replica.server, problem(replica, ProblemCode.UNSAFE_SERVER_SETTING, "redo log"));
        replica.await(
                "no problem",
                seen -> seen.problems().stream().allMatch(one -> one.message().contains("would stay disabled"))
                        && !seen.fitness().refusesReaders());
    }

    @Override
    List<Flaw> flaws() {
        String stop = "STOP REPLICA SQL_THREAD";
        String start = startApplier();
        return List.of(
                new Flaw(
                        List.of(stop, "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE=('audit.%')", start),
                        ProblemCode.REPLICATION_FILTER,
                        "replicate_wild_ignore_table=audit.%",
                        List.of(stop, "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE=()", start)),
                new Flaw(
                        List.of(stop, "CHANGE REPLICATION FILTER REPLICATE_DO_DB=(app)", start),
                        ProblemCode.REPLICATION_FILTER,
                        "replicate_do_db=app",
                        List.of(stop, "CHANGE REPLICATION FILTER REPLICATE_DO_DB=()", start)),
                new Flaw(
                        List.of(stop, "SET GLOBAL binlog_format=MIXED", start),
                        ProblemCode.BINLOG_FORMAT_NOT_ROW,
                        "binlog_format is MIXED",
                        List.of(stop, "SET GLOBAL binlog_format=ROW", start)),
                new Flaw(
                        List.of("SET GLOBAL replica_exec_mode=IDEMPOTENT"),
                        ProblemCode.REPLICATION_SKIPS_ERRORS,
                        "replica_exec_mode is IDEMPOTENT",
                        List.of("SET GLOBAL replica_exec_mode=STRICT")));
    }

    @Override
    List<String> delay(int seconds) {
        return List.of(
                "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY=" + seconds, startApplier());
    }

    @Override
    String plugin() {
        return "auth_socket=auth_socket.so";
    }

    @Override
    String startApplier() {
        return "START REPLICA SQL_THREAD";
    }

    @Override
    void ownRow(SqlServer replica, String statement) throws SQLException {
        replica.asRoot(
                "SET GLOBAL super_read_only=0", "SET SESSION sql_log_bin=0", statement, "SET GLOBAL super_read_only=1");
    }

    @Override
    String waitSetting() {
        return "rpl_semi_sync_source_enabled";
    }

    @Override
    String byHand(SqlServer source, String channel) {
        return "CHANGE REPLICATION SOURCE TO SOURCE_HOST='" + source.address().host() + "', SOURCE_PORT="
                + source.address().port() + ", SOURCE_USER='" + Account.REPLICATION.user() + "', SOURCE_PASSWORD='"
                + Account.REPLICATION.password()
                + "', SOURCE_SSL=0, GET_SOURCE_PUBLIC_KEY=1, SOURCE_AUTO_POSITION=1, SOURCE_CONNECT_RETRY=60 FOR CHANNEL '"
                + channel + "'";
    }

    @Override
    String ownChannel(SqlServer server, String what) throws SQLException {
        return server.askRoot("SELECT " + what
                + " FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME=''");
    }

    @Override
    String retrySeconds() {
        return "CONNECTION_RETRY_INTERVAL";
    }

    @Override
    String start(String channel) {
        return "START REPLICA FOR CHANNEL '" + channel + "'";
    }

    @Override
    void separate(SqlServer source, SqlServer member) {}

    @Override
    String addressPrefix() {
        return "127.0.213.";
    }

    @Override
    String unreachable() {
        return "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5";
    }

    @Override
    boolean dropsDataFirst() {
        return true;
    }

    @Override
    void slowCopies(Seat<SqlServer> recipient, Seat<SqlServer> donor) throws SQLException {
        recipient.server.asRoot("SET GLOBAL clone_max_data_bandwidth=12");
    }

    /** Many have this setting; after a restart such a replica may lack what it had acknowledged. */
    @Test
    void whetherEachStartDropsWhatWasReceivedIsKnown() throws Exception {
        ServerPlan plan = ServerPlan.of("recovers", new Endpoint(addressPrefix() + 1, 24_316), 1, work)
                .with(List.of("relay_log_recovery=ON"));
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(plan), this::server);
        open.add(group);
        Seat<SqlServer> seat = seat(group.servers().get(0), Account.AGENT.password());
        seats.add(seat);
        seat.await("the setting", Observation::restartDrops);
    }

    @Override
    boolean detectsUnsavedSettings() {
        return false;
    }

    @Override
    String openAll() {
        return "SET GLOBAL super_read_only=0";
    }

    @Override
    String switchOn(String role, String account) {
        return "SET DEFAULT ROLE " + role + " TO " + account;
    }
}
