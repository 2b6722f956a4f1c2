package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.api.GroupHistoryView.HistorySample;
import org.junit.jupiter.api.Test;

class ReplicationHistoryTest {
    /** The monotonic clock may be negative. This origin makes it cross zero within the hour. */
    private static final long ORIGIN_SECONDS = -1_000;

    private final ReplicationHistory history = new ReplicationHistory(1_000);

    private static long nanos(long second) {
        return TimeUnit.SECONDS.toNanos(ORIGIN_SECONDS + second);
    }

    private void add(long second, long lagMillis, long commitWaitMillis) {
        history.add("orders", nanos(second), lagMillis, commitWaitMillis);
    }

    private List<HistorySample> samplesAt(long second) {
        return history.view("orders", nanos(second), second * 1_000).samples();
    }

    @Test
    void keepsMaximumOfEachStepAndOmitsUnknownValues() {
        add(2, 5, 0);
        add(4, 900, -1);
        add(8, 7, 40);
        add(12, -1, -1);
        add(34, Long.MAX_VALUE, -1);

        assertThat(samplesAt(37))
                .containsExactly(
                        new HistorySample(0, 900L, 40L), new HistorySample(30_000, (long) Integer.MAX_VALUE, null));
    }

    @Test
    void keepsExactlyOneHour() {
        for (long second = 0; second < 4_000; second += 10) {
            add(second, 4_000 - second, 0);
        }

        assertThat(samplesAt(3_995))
                .hasSize(360)
                .startsWith(new HistorySample(400_000, 3_600L, 0L))
                .endsWith(new HistorySample(3_990_000, 10L, 0L));
    }

    @Test
    void oldValuesDoNotReappearAfterLongGap() {
        add(0, 100, 100);
        add(10, 200, 200);

        assertThat(samplesAt(3_600)).containsExactly(new HistorySample(10_000, 200L, 200L));
        assertThat(samplesAt(3_610)).isEmpty();
        add(7_220, 1, 2);
        assertThat(samplesAt(7_220)).containsExactly(new HistorySample(7_220_000, 1L, 2L));
    }
}
