package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LastContactTrackerTest {
    private static final long SECOND = 1_000_000_000;

    private final LastContactTracker tracker = new LastContactTracker();

    private static ServerInfo replica(boolean up, long offset, int lastIoSeconds) {
        return ServerInfo.parse("role:slave\nmaster_host:10.0.1.21\nmaster_port:6379\nmaster_link_status:"
                + (up ? "up" : "down") + "\nmaster_last_io_seconds_ago:" + lastIoSeconds
                + "\nmaster_repl_offset:" + offset + "\nslave_repl_offset:" + offset + "\n");
    }

    @Test
    void firstProbeUsesServerValueAndLaterProbesRefineIt() {
        tracker.update(replica(false, 10, -1), 100 * SECOND);
        assertThat(tracker.lastSeenMillis(100 * SECOND)).isEqualTo(-1);
        tracker.update(replica(true, 10, 2), 101 * SECOND);
        assertThat(tracker.lastSeenMillis(101 * SECOND)).isEqualTo(2_000);
        tracker.update(replica(true, 24, 0), 101 * SECOND + SECOND / 4);
        assertThat(tracker.lastSeenMillis(101 * SECOND + SECOND / 2)).isEqualTo(250);
    }

    @Test
    void ageGrowsWhileLinkIsDown() {
        tracker.update(replica(true, 10, 0), 100 * SECOND);
        tracker.update(replica(false, 10, -1), 103 * SECOND);
        assertThat(tracker.lastSeenMillis(103 * SECOND)).isEqualTo(3_000);
    }

    @Test
    void idleConnectedSourceStaysRecent() {
        tracker.update(replica(true, 10, 0), 100 * SECOND);
        tracker.update(replica(true, 10, 1), 109 * SECOND);
        assertThat(tracker.lastSeenMillis(109 * SECOND)).isEqualTo(2_000);
    }
}
