package org.haarbiter.agent.engine.mysql.workarounds;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.haarbiter.agent.process.TcpDelivery;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReplicaTransferTrackerTest {
    private final ReplicaTransferTracker tracker = new ReplicaTransferTracker();

    private void probeWithOneSilentReplica(long bytes, int syncReplicas, boolean leaderResponds, long waitingMillis) {
        tracker.update(
                Map.of(1, new TcpDelivery(bytes, 0), 2, new TcpDelivery(0, 500)),
                2,
                syncReplicas,
                50_000,
                leaderResponds,
                waitingMillis);
    }

    @Test
    void heartbeatsAreNoTransfer() {
        probeWithOneSilentReplica(0, 2, false, 100);
        probeWithOneSilentReplica(50_000, 2, false, 200);
        probeWithOneSilentReplica(50_100, 2, false, 500);
        assertThat(tracker.syncReplicaResponds()).isTrue();
        assertThat(tracker.idleMillis(500)).isEqualTo(300);
    }

    @ParameterizedTest
    @CsvSource({"false, 500", "true, 0"})
    void transferThatMayBeAsynchronousCountsWhileTheLeaderResponds(boolean leaderResponds, long idleMillis) {
        probeWithOneSilentReplica(0, 1, leaderResponds, 100);
        probeWithOneSilentReplica(50_000, 1, leaderResponds, 500);

        assertThat(tracker.syncReplicaResponds()).isFalse();
        assertThat(tracker.idleMillis(500)).isEqualTo(idleMillis);
    }

    @Test
    void readerOfOldLogsCannotProlongTheWaitForever() {
        for (int probe = 1; probe <= 10; probe++) {
            tracker.update(
                    Map.of(1, new TcpDelivery(probe * 50_000L, 0), 2, new TcpDelivery(0, 0)),
                    2,
                    1,
                    50_000,
                    true,
                    probe * 100L);
        }
        assertThat(tracker.idleMillis(1_000)).isEqualTo(700);
    }

    @Test
    void unknownConnectionsCountAsSilent() {
        tracker.update(Map.of(), 1, 2, 0, true, 500);
        assertThat(tracker.syncReplicaResponds()).isFalse();
    }
}
