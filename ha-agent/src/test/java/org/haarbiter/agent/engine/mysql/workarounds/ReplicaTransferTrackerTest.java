package org.haarbiter.agent.engine.mysql.workarounds;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.haarbiter.agent.process.TcpDelivery;
import org.junit.jupiter.api.Test;

class ReplicaTransferTrackerTest {
    private final ReplicaTransferTracker tracker = new ReplicaTransferTracker();

    private void probeWithOneSilentReplica(long bytes, int syncReplicas, long waitingMillis) {
        tracker.update(
                Map.of(1, new TcpDelivery(bytes, 0), 2, new TcpDelivery(0, 500)), 2, syncReplicas, 0, waitingMillis);
    }

    @Test
    void heartbeatsAreNoTransfer() {
        probeWithOneSilentReplica(0, 2, 100);
        probeWithOneSilentReplica(50_000, 2, 200);
        probeWithOneSilentReplica(50_100, 2, 500);
        assertThat(tracker.syncReplicaResponds()).isTrue();
        assertThat(tracker.idleMillis(500)).isEqualTo(300);
    }

    @Test
    void transferDoesNotCountIfOnlySyncReplicaMayBeSilent() {
        probeWithOneSilentReplica(0, 1, 100);
        probeWithOneSilentReplica(50_000, 1, 500);
        assertThat(tracker.syncReplicaResponds()).isFalse();
        assertThat(tracker.idleMillis(500)).isEqualTo(500);
    }

    @Test
    void readerOfOldLogsCannotProlongTheWaitForever() {
        for (int probe = 1; probe <= 10; probe++) {
            tracker.update(
                    Map.of(1, new TcpDelivery(probe * 50_000L, 0), 2, new TcpDelivery(0, 0)),
                    2,
                    1,
                    50_000,
                    probe * 100L);
        }
        assertThat(tracker.idleMillis(1_000)).isEqualTo(700);
    }

    @Test
    void unknownConnectionsCountAsSilent() {
        tracker.update(Map.of(), 1, 2, 0, 500);
        assertThat(tracker.syncReplicaResponds()).isFalse();
    }
}
