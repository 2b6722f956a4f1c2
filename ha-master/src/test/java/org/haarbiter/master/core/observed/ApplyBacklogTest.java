package org.haarbiter.master.core.observed;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.function.IntUnaryOperator;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.junit.jupiter.api.Test;

class ApplyBacklogTest {
    private static final int REPORTS = 15;
    private static final long INTERVAL_MILLIS = 200;
    private static final long END_NANOS = Nanos.ofMillis(REPORTS * INTERVAL_MILLIS);

    /** The replica applies 10 transactions between two reports, and receives this many before each report. */
    private static ApplyBacklog measure(IntUnaryOperator input) {
        ApplyBacklog backlog = ApplyBacklog.NONE;
        int received = 100;
        for (int report = 1; report <= REPORTS; report++) {
            received += input.applyAsInt(report);
            backlog = backlog.next(
                    ReplicationProtocol.MARIADB.parse("0-1-" + received),
                    ReplicationProtocol.MARIADB.parse("0-1-" + 10 * report),
                    2_000,
                    Nanos.ofMillis(report * INTERVAL_MILLIS));
        }
        return backlog;
    }

    @Test
    void replicaGainsOnceABurstHasEnded() {
        ApplyBacklog backlog = measure(report -> report <= 4 ? 200 : 2);

        assertThat(backlog.hasNotGainedFor(2_000, END_NANOS)).isFalse();
        assertThat(backlog.catchUpMillis()).isEqualTo(backlog.size() * INTERVAL_MILLIS / 8);
    }

    @Test
    void shortGapsInTheInputAreNoGain() {
        assertThat(measure(report -> report % 3 == 0 ? 40 : 0).hasNotGainedFor(2_000, END_NANOS))
                .isTrue();
    }
}
