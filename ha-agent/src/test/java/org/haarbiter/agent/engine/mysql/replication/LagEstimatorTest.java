package org.haarbiter.agent.engine.mysql.replication;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class LagEstimatorTest {
    private static final HostPort SOURCE_A = new HostPort("127.0.0.1", 3306);
    private static final HostPort SOURCE_B = new HostPort("127.0.0.2", 3306);

    private final LagEstimator estimator = new LagEstimator();
    private String eventMarker = "";

    private void probeAt(long millis, @Nullable HostPort source, String received, String applied, int heartbeats) {
        probeAt(millis, source, received, applied, heartbeats, 0, 0);
    }

    private void probeAt(
            long millis,
            @Nullable HostPort source,
            String received,
            String applied,
            int heartbeats,
            long waiting,
            long acknowledged) {
        estimator.update(
                new ReplicaStatus(
                        source,
                        ReplicaStatus.ReceiverState.RUNNING,
                        0,
                        "",
                        true,
                        0,
                        "",
                        position(received),
                        "beats " + heartbeats,
                        eventMarker,
                        new ReplicaStatus.SemiSyncState(false, false, false, 0, 0, waiting, acknowledged, 0),
                        new ReplicaStatus.Connections(1, 100, 0)),
                position(applied),
                millis * 1_000_000);
    }

    private static Position position(String text) {
        return ReplicationProtocol.MARIADB.parse(text);
    }

    private long lastSeen(long millis) {
        return estimator.lastSeenMillis(millis * 1_000_000);
    }

    private long lag(long millis) {
        return estimator.lagMillis(millis * 1_000_000);
    }

    @Test
    void eventsWithoutHeartbeatAreLargeTransactionUntilTheyStop() {
        probeAt(0, SOURCE_A, "0-1-1", "0-1-1", 1);
        eventMarker = "1";
        probeAt(500, SOURCE_A, "0-1-1", "0-1-1", 2);
        assertThat(estimator.isReceivingLargeTransaction()).isFalse();
        eventMarker = "2";
        probeAt(1_000, SOURCE_A, "0-1-1", "0-1-1", 2);
        assertThat(estimator.isReceivingLargeTransaction()).isTrue();
        eventMarker = "";
        probeAt(5_000, SOURCE_A, "0-1-1", "0-1-1", 2);
        assertThat(estimator.isReceivingLargeTransaction()).isFalse();
        assertThat(lastSeen(5_000)).isEqualTo(4_000);
    }

    @Test
    void heartbeatOrTransactionUpdatesLastSeen() {
        probeAt(100, SOURCE_A, "0-1-1", "0-1-1", 1);
        assertThat(lastSeen(150)).isEqualTo(-1);
        probeAt(200, SOURCE_A, "0-1-1", "0-1-1", 2);
        probeAt(300, SOURCE_A, "0-1-1", "0-1-1", 2);
        assertThat(lastSeen(350)).isEqualTo(150);
        probeAt(400, SOURCE_A, "0-1-2", "0-1-1", 2);
        assertThat(lastSeen(450)).isEqualTo(50);
    }

    @Test
    void waitingTimeResetsWhenCommitIsAcknowledged() {
        probeAt(100, null, "", "0-1-1", 0, 0, 5);
        probeAt(200, null, "", "0-1-1", 0, 1, 5);
        assertThat(estimator.waitingMillis()).isZero();
        probeAt(300, null, "", "0-1-1", 0, 1, 5);
        assertThat(estimator.waitingMillis()).isEqualTo(100);
        probeAt(400, null, "", "0-1-1", 0, 1, 6);
        assertThat(estimator.waitingMillis()).isZero();
    }

    @Test
    void waitingTimeRestartsWhenFenceEnds() {
        probeAt(100, null, "", "0-1-1", 0, 1, 5);
        probeAt(15_000, null, "", "0-1-1", 0, 1, 5);
        estimator.setWritable(true);
        assertThat(estimator.waitingMillis()).isZero();
        probeAt(15_100, null, "", "0-1-1", 0, 1, 5);
        estimator.setWritable(true);
        probeAt(15_200, null, "", "0-1-1", 0, 1, 5);
        assertThat(estimator.waitingMillis()).isEqualTo(100);
    }

    @Test
    void newSourceResetsLastSeen() {
        probeAt(100, SOURCE_A, "0-1-1", "0-1-1", 1);
        probeAt(200, SOURCE_A, "0-1-2", "0-1-2", 2);
        probeAt(300, SOURCE_B, "0-1-2", "0-1-2", 3);
        assertThat(lastSeen(300)).isEqualTo(-1);
    }

    @Test
    void lagIsAgeOfOldestUnappliedTransaction() {
        probeAt(100, SOURCE_A, "0-1-5", "0-1-5", 1);
        assertThat(lag(150)).isZero();
        probeAt(200, SOURCE_A, "0-1-9", "0-1-5", 1);
        probeAt(300, SOURCE_A, "0-1-20", "0-1-7", 1);
        assertThat(lag(400)).isEqualTo(200);
        probeAt(500, SOURCE_A, "0-1-20", "0-1-12", 1);
        assertThat(lag(500)).isEqualTo(200);
        probeAt(600, SOURCE_A, "0-1-20", "0-1-20", 1);
        assertThat(lag(600)).isZero();
    }

    /** An operator has accepted data loss, so the transactions received from the old source will never be applied. */
    @Test
    void droppedTransactionsDoNotCountAsLag() {
        probeAt(0, SOURCE_A, "0-1-10", "0-1-10", 1);
        probeAt(100, SOURCE_A, "0-1-12", "0-1-10", 2);
        probeAt(200, SOURCE_B, "0-1-10", "0-1-10", 3);
        probeAt(900, SOURCE_B, "0-1-10,0-2-11", "0-1-10,0-2-11", 4);
        assertThat(estimator.lagMillis(1_000_000_000L)).isZero();
    }
}
