package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LeaderContactMonitorTest {
    private static final int BASE_MILLIS = 500;

    private final LeaderContactMonitor monitor = new LeaderContactMonitor();
    private long millis = 1_000;

    private void contactAfter(int pauseMillis, long term) {
        millis += pauseMillis;
        monitor.recordContact(term, millis * 1_000_000);
    }

    private int timeout() {
        return monitor.timeoutMillis(BASE_MILLIS, millis * 1_000_000);
    }

    @Test
    void usesBaseTimeoutWithoutDelays() {
        assertThat(timeout()).isEqualTo(BASE_MILLIS);
        for (int i = 0; i < 100; i++) {
            contactAfter(83, 1);
        }
        assertThat(timeout()).isEqualTo(BASE_MILLIS);
    }

    @Test
    void timeoutGrowsWithLongestGapUpToLimit() {
        contactAfter(0, 1);
        contactAfter(400, 1);
        assertThat(timeout()).isEqualTo(1_000);
        contactAfter(5_000, 1);
        assertThat(timeout()).isEqualTo(LeaderContactMonitor.MAX_FACTOR * BASE_MILLIS);
    }

    @Test
    void oldGapsExpire() {
        contactAfter(0, 1);
        contactAfter(400, 1);
        for (int i = 0; i < 1_000; i++) {
            contactAfter(83, 1);
        }
        assertThat(timeout()).isEqualTo(BASE_MILLIS);
    }

    @Test
    void ignoresGapBetweenTerms() {
        contactAfter(0, 1);
        contactAfter(1_900, 2);
        assertThat(timeout()).isEqualTo(BASE_MILLIS);
    }
}
