package org.haarbiter.agent.engine.mysql.workarounds;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CommitDeadlockDetectorTest {
    private static final String UUID = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa";

    private int requiredAcks = 1;
    private @Nullable Set<Integer> ports = Set.of(40_001, 40_002);
    private int connected;
    private boolean loginBlocked = true;
    private boolean writable = true;

    private final CommitDeadlockDetector detector = new CommitDeadlockDetector(
            new ServerTimeouts(1_500, 10_000, 6_000, 100), any -> connected, () -> loginBlocked);

    private boolean probe(int second, int applied, boolean commitWaits, boolean statusBlocked) {
        ProbeResult result = result(applied, commitWaits);
        return detector.isDeadlocked(result, statusBlocked, requiredAcks, ports, second * 1_000_000_000L);
    }

    private ProbeResult result(int applied, boolean commitWaits) {
        return new ProbeResult(
                UUID,
                "8.0.33",
                writable,
                MysqlGtidSet.parse(UUID + ":1-" + applied),
                commitWaits ? UUID + ":" + (applied + 1) : "",
                "",
                "");
    }

    /** One commit and the status query stay pending for a minute. */
    private boolean longCommitIsDeadlock() {
        detector.reset();
        return IntStream.range(0, 60).anyMatch(second -> probe(second, 5, true, true));
    }

    @Test
    void needsFewerConnectedReplicasThanRequiredAcks() {
        connected = 1;
        assertThat(longCommitIsDeadlock()).isFalse();
        requiredAcks = 2;
        assertThat(longCommitIsDeadlock()).isTrue();
    }

    @Test
    void commitThatWaitsForNoAckIsNoDeadlock() {
        requiredAcks = 0;
        assertThat(longCommitIsDeadlock()).isFalse();
    }

    @Test
    void promotionCountsUntilTheWritableServerShowsItsStatus() {
        requiredAcks = 0;
        writable = false;
        detector.expectAcks(1);
        detector.onStatus(result(5, false));
        assertThat(longCommitIsDeadlock()).as("still a replica").isFalse();
        writable = true;
        assertThat(longCommitIsDeadlock()).isTrue();
        detector.onStatus(result(5, false));
        assertThat(longCommitIsDeadlock()).as("the status shows no acks").isFalse();
    }

    @Test
    void unknownConnectionsAreNoEvidence() {
        connected = -1;
        assertThat(longCommitIsDeadlock()).isFalse();
        connected = 0;
        ports = null;
        assertThat(longCommitIsDeadlock()).isFalse();
    }

    @Test
    void serverThatAcceptsLoginsIsNotDeadlocked() {
        loginBlocked = false;
        assertThat(longCommitIsDeadlock()).isFalse();
    }

    @Test
    void needsTheWholeTimeout() {
        for (int second = 0; second <= 10; second++) {
            assertThat(probe(second, 5, true, true)).isEqualTo(second == 10);
        }
    }

    @Test
    void pauseOfTheHostIsNoEvidence() {
        assertThat(probe(0, 5, true, true)).isFalse();
        assertThat(probe(60, 5, true, true)).isFalse();
    }

    @Test
    void slowOrWaitingServerIsNotDeadlocked() {
        for (int second = 0; second < 30; second++) {
            assertThat(probe(second, 5 + second / 8, true, true))
                    .as("commits complete")
                    .isFalse();
        }
        for (int second = 30; second < 60; second++) {
            assertThat(probe(second, 9, false, true)).as("no commit waits").isFalse();
        }
        for (int second = 60; second < 90; second++) {
            assertThat(probe(second, 9, true, second % 8 != 0))
                    .as("the status is sometimes read")
                    .isFalse();
        }
    }
}
