package org.haarbiter.system.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;

@Tag("components")
class DatabaseServersIT {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    enum Kind {
        MYSQL,
        MARIADB;

        ReplicatedGroup<SqlServer> start(Path workDir, List<HostPort> addresses) throws IOException {
            return this == MYSQL
                    ? ReplicatedGroup.mysql(workDir, addresses)
                    : ReplicatedGroup.mariadb(workDir, addresses);
        }
    }

    private static List<HostPort> addresses(int servers) {
        List<HostPort> addresses = new ArrayList<>();
        for (int i = 1; i <= servers; i++) {
            addresses.add(new HostPort("127.0.211." + i, 24_306));
        }
        return addresses;
    }

    @ParameterizedTest
    @EnumSource
    void groupStartsFencedReplicatesAndCheckerFindsInjectedLoss(Kind kind, @TempDir Path workDir) throws Exception {
        try (ReplicatedGroup<SqlServer> group = kind.start(workDir, addresses(2))) {
            SqlServer primary = group.primary();
            SqlServer replica = group.servers().get(1);
            assertThatThrownBy(() -> writeOne(primary)).isInstanceOf(SQLException.class);

            group.enableWritesManually();
            WriteWorkload load =
                    WriteWorkload.start(new WriteWorkload.AnyMember(addresses(2)), WriteWorkload.Config.of(4, 400));
            load.awaitAcknowledged(200, TIMEOUT);
            load.close();
            awaitSameRows(primary, replica);

            assertThat(load.history().acks()).allMatch(a -> a.server().equals(primary.address()));
            assertThat(load.findLostWrites(primary)).isEmpty();
            assertThat(load.findLostWrites(replica)).isEmpty();

            long deletedId = load.history().ids().get(100);
            primary.executeAsRoot("DELETE FROM app.writes WHERE id=" + deletedId);
            SortedSet<Long> lost = load.findLostWrites(primary);
            assertThat(lost).containsExactly(deletedId);

            // A killed server restarts fenced.
            primary.kill9();
            primary.awaitExit(TIMEOUT);
            primary.start();
            primary.awaitReady(TIMEOUT);
            assertThatThrownBy(() -> writeOne(primary)).isInstanceOf(SQLException.class);
        }
    }

    @ParameterizedTest
    @EnumSource
    void frozenServerDoesNotRespondUntilThawed(Kind kind, @TempDir Path workDir) throws Exception {
        try (ReplicatedGroup<SqlServer> group = kind.start(workDir, addresses(1))) {
            SqlServer server = group.primary();
            group.enableWritesManually();
            writeOne(server);

            server.freeze();
            assertThatThrownBy(() -> Jdbc.connect(Jdbc.url(server.address(), TestAccount.APPLICATION, 300, 300)))
                    .isInstanceOf(SQLException.class);
            assertThat(server.isAlive()).isTrue();

            server.thaw();
            server.awaitReady(TIMEOUT);
            assertThat(server.queryAsRoot("SELECT COUNT(*) FROM app.writes")).isEqualTo("1");
        }
    }

    @Test
    void twoWritableServersAreDetectedAsTwoWriters(@TempDir Path workDir) throws Exception {
        try (ReplicatedGroup<SqlServer> group = ReplicatedGroup.mariadb(workDir, addresses(2))) {
            for (SqlServer server : group.servers()) {
                server.enableWritesManually();
            }
            WriteWorkload load =
                    WriteWorkload.start(new WriteWorkload.AnyMember(addresses(2)), WriteWorkload.Config.of(2, 200));
            load.awaitAcknowledgedBy(addresses(2).get(1), TIMEOUT);
            load.awaitAcknowledgedBy(addresses(2).get(0), TIMEOUT);
            load.awaitAcknowledgedBy(addresses(2).get(1), TIMEOUT);
            load.awaitAcknowledgedBy(addresses(2).get(0), TIMEOUT);
            load.close();

            assertThat(load.history().twoWritersMillis()).isPositive();
            assertThat(load.history().provenTwoWritersMillis()).isPositive();
            assertThat(load.findLostWrites(group.primary())).isNotEmpty();
        }
    }

    @Test
    void redisGroupStartsFencedReplicatesAndRestartsFenced(@TempDir Path workDir) throws Exception {
        try (ReplicatedGroup<RedisServer> group =
                ReplicatedGroup.redis(workDir, addresses(2), ServerBinaries.redis())) {
            RedisServer primary = group.primary();
            RedisServer replica = group.servers().get(1);
            assertThatThrownBy(() -> add(primary, "0"))
                    .isInstanceOf(JedisDataException.class)
                    .hasMessageContaining("READONLY");

            group.enableWritesManually();
            for (int i = 1; i <= 200; i++) {
                add(primary, Integer.toString(i));
            }
            awaitSetSize(replica, 200);
            assertThatThrownBy(() -> add(replica, "201")).hasMessageContaining("READONLY");

            // A kill loses the source's unpersisted data. The replica keeps it, because the source restarts fenced.
            primary.kill9();
            primary.awaitExit(TIMEOUT);
            primary.start();
            primary.awaitReady(TIMEOUT);
            assertThat(setSize(primary)).isZero();
            assertThatThrownBy(() -> add(primary, "0")).hasMessageContaining("READONLY");
            try (Jedis root = replica.connect(TestAccount.ROOT)) {
                Polling.await("the replication link is down", TIMEOUT)
                        .until(() -> root.info("replication").contains("master_link_status:down"));
            }
            assertThat(setSize(replica)).isEqualTo(200);
        }
    }

    @Test
    void frozenRedisDoesNotRespondUntilThawed(@TempDir Path workDir) throws Exception {
        try (ReplicatedGroup<RedisServer> group =
                ReplicatedGroup.redis(workDir, addresses(1), ServerBinaries.redis())) {
            RedisServer server = group.primary();
            group.enableWritesManually();
            add(server, "1");

            server.freeze();
            assertThatThrownBy(() -> server.connect(TestAccount.APPLICATION, 300))
                    .isInstanceOf(JedisConnectionException.class);
            assertThat(server.isAlive()).isTrue();

            server.thaw();
            server.awaitReady(TIMEOUT);
            assertThat(setSize(server)).isEqualTo(1);
        }
    }

    private static void add(RedisServer server, String member) {
        try (Jedis application = server.connect(TestAccount.APPLICATION)) {
            application.sadd("writes", member);
        }
    }

    private static long setSize(RedisServer server) {
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            return root.scard("writes");
        }
    }

    private static void awaitSetSize(RedisServer server, long count) {
        Polling.await(server + " has " + count + " set members", TIMEOUT)
                .until(() -> setSize(server), size -> size == count);
    }

    private static void writeOne(SqlServer server) throws SQLException {
        try (Connection connection = Jdbc.connect(server.url(TestAccount.APPLICATION))) {
            connection.createStatement().executeUpdate("INSERT INTO app.writes (id) VALUES (-1)");
        }
    }

    private static void awaitSameRows(SqlServer first, SqlServer second) throws Exception {
        String query = "SELECT CONCAT(COUNT(*), ' ', COALESCE(SUM(id), 0)) FROM app.writes";
        // Query both each time, because a disconnected client's last writes may still be in flight.
        Polling.await(second + " has the rows of " + first, TIMEOUT)
                .until(() -> second.queryAsRoot(query).equals(first.queryAsRoot(query)));
    }
}
