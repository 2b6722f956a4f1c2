package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.junit.jupiter.api.Test;

/** The samples come from Redis 7.0.15. */
class ServerInfoTest {

    private static String fixture(String name) throws IOException {
        try (InputStream in = Objects.requireNonNull(ServerInfoTest.class.getResourceAsStream("/redis/" + name))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private static Position position(ServerInfo info) {
        return ReplicationProtocol.REDIS.parse(info.position());
    }

    @Test
    void parsesPrimaryWithReplica() throws IOException {
        ServerInfo info = ServerInfo.parse(fixture("primary.info"));
        assertThat(info.instance().version()).isEqualTo("7.0.15");
        assertThat(info.instance().id()).hasSize(40);
        assertThat(info.instance().processId()).isPositive();
        assertThat(info.primary()).isTrue();
        assertThat(info.source()).isNull();
        assertThat(info.syncing()).isFalse();
        assertThat(info.loading()).isFalse();
        assertThat(info.memory().keys()).isEqualTo(2);
        assertThat(info.replicas()).hasSize(1);
        assertThat(info.syncReplicaCount(10)).isEqualTo(1);
        assertThat(info.clients().max()).isEqualTo(10_000);
        // One client connection and one replica connection.
        assertThat(info.clients().connected()).isEqualTo(2);
        assertThat(info.position())
                .isEqualTo(info.history().id() + ":" + info.history().offset());
    }

    @Test
    void parsesReplicaBeforeAndAfterPromotion() throws IOException {
        ServerInfo primary = ServerInfo.parse(fixture("primary.info"));
        ServerInfo replica = ServerInfo.parse(fixture("replica.info"));
        assertThat(replica.primary()).isFalse();
        assertThat(replica.source()).isEqualTo(new HostPort("127.0.0.1", 7801));
        assertThat(replica.link().up()).isTrue();
        assertThat(replica.readOnly()).isTrue();
        assertThat(replica.role().priority()).isEqualTo(100);
        assertThat(replica.link().lastIoSeconds()).isNotNegative();
        assertThat(replica.history().id()).isEqualTo(primary.history().id());
        ServerInfo promoted = ServerInfo.parse(fixture("promoted.info"));
        assertThat(promoted.primary()).isTrue();
        assertThat(promoted.history().id()).isNotEqualTo(replica.history().id());
        assertThat(promoted.history().previousId()).isEqualTo(replica.history().id());
        assertThat(position(promoted).covers(position(replica))).isTrue();
        assertThat(position(replica).covers(position(promoted))).isFalse();
    }

    @Test
    void fencedServerHasNoSourceAndKeepsPosition() throws IOException {
        ServerInfo fenced = ServerInfo.parse(fixture("fenced.info"));
        assertThat(fenced.primary()).isFalse();
        assertThat(fenced.source()).isNull();
        assertThat(fenced.link().up()).isFalse();
        ServerInfo primary = ServerInfo.parse(fixture("primary.info"));
        assertThat(position(fenced).covers(position(primary))).isTrue();
    }

    @Test
    void positionIsNotEmptyWithKeysUnderNewReplicationId() {
        String base = "role:slave\nmaster_host:127.0.0.1\nmaster_port:1\nmaster_replid:" + "ab".repeat(20)
                + "\nmaster_replid2:" + "0".repeat(40) + "\nmaster_repl_offset:0\nslave_repl_offset:1\n";
        assertThat(ServerInfo.parse(base).position()).isEmpty();
        assertThat(ServerInfo.parse(base + "db0:keys=3,expires=0,avg_ttl=0\n").position())
                .isEqualTo("ab".repeat(20) + ":1");
    }

    /**
     * During a full resync the replica still reports its old replication ID and keeps the old data, but the position is
     * no longer valid.
     */
    @Test
    void fullResyncDiscardsOldPosition() {
        String base = "role:slave\nmaster_host:10.0.1.21\nmaster_port:6379\nmaster_link_status:down\n"
                + "master_replid:" + "ab".repeat(20) + "\nmaster_repl_offset:5000\nslave_repl_offset:1\n";
        String keys = "db0:keys=3,expires=0,avg_ttl=0\n";
        assertThat(ServerInfo.parse(base + keys + "master_sync_in_progress:1\n").position())
                .isEmpty();
        assertThat(ServerInfo.parse(base + "loading:1\n" + keys).position()).isEqualTo("ab".repeat(20) + ":1");
        assertThat(ServerInfo.parse(base).position()).isEmpty();
        assertThat(ServerInfo.parse(base + keys + "master_sync_in_progress:0\n").position())
                .isEqualTo("ab".repeat(20) + ":5000");
    }

    @Test
    void detectsReplicaOverMemoryLimit() {
        String memory = "role:slave\nused_memory:1300\nmem_clients_normal:%d\nmaxmemory:1000\nmaxmemory_policy:%s\n";
        ServerInfo small = ServerInfo.parse(memory.formatted(0, "allkeys-lru"));
        assertThat(small.isReplicaOverLimit()).isTrue();
        // The replication buffer does not count as data.
        assertThat(ServerInfo.parse(memory.formatted(300, "noeviction")).isReplicaOverLimit())
                .isFalse();
        assertThat(ServerInfo.parse(memory.formatted(100, "noeviction")).outOfMemory())
                .isTrue();
        assertThat(ServerInfo.parse(memory.formatted(100, "allkeys-lru")).outOfMemory())
                .isFalse();
        // A primary evicts keys, and a replica in a full resync holds two data sets.
        assertThat(ServerInfo.parse(memory.formatted(0, "allkeys-lru").replace("slave", "master"))
                        .isReplicaOverLimit())
                .isFalse();
        assertThat(ServerInfo.parse(memory.formatted(0, "allkeys-lru") + "master_sync_in_progress:1\n")
                        .isReplicaOverLimit())
                .isFalse();
    }

    @Test
    void countsOnlyOnlineReplicasWithinMaxLag() {
        ServerInfo info = ServerInfo.parse("""
                role:master
                slave0:ip=10.0.1.22,port=6379,state=online,offset=14,lag=0
                slave1:ip=10.0.1.23,port=6379,state=online,offset=14,lag=9
                slave2:ip=10.0.1.24,port=6379,state=wait_bgsave,offset=0,lag=0
                """);
        assertThat(info.syncReplicaCount(2)).isEqualTo(1);
        assertThat(info.syncReplicaCount(10)).isEqualTo(2);
        assertThat(info.replicas(2).connections())
                .extracting(ReplicaConnections.Connection::address)
                .containsExactly("10.0.1.22:6379");
    }

    @Test
    void failedSnapshotOfAReplicaIsReportedIfItWouldStopWrites() throws IOException {
        ServerInfo info = ServerInfo.parse(
                fixture("replica.info").replace("rdb_last_bgsave_status:ok", "rdb_last_bgsave_status:err"));
        LiveSettings stopping = new LiveSettings(0, 10, 1, true, "3600 1", "everysec", false);
        LiveSettings continuing = new LiveSettings(0, 10, 1, false, "3600 1", "everysec", false);
        assertThat(RedisProbe.stateProblems(info, stopping, 0, true))
                .extracting(Problem::code)
                .containsExactly(ProblemCode.REDIS_SNAPSHOT_FAILING);
        assertThat(RedisProbe.stateProblems(info, continuing, 0, true)).isEmpty();
    }
}
