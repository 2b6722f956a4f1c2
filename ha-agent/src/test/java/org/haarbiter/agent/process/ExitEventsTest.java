package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;

class ExitEventsTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final int PID = 4711;

    private static ByteBuffer datagram(int eventType, int tgid) {
        ByteBuffer bytes = ByteBuffer.allocate(76).order(ByteOrder.nativeOrder());
        bytes.putInt(0, 76).putInt(16, 1).putInt(20, 1).putShort(32, (short) 40);
        return bytes.putInt(36, eventType).putInt(52, tgid + 1).putInt(56, tgid);
    }

    @Test
    void matchesOnlyExitAndCoreDumpOfWatchedProcess() {
        assertThat(ExitEvents.isExitEvent(datagram(0x80000000, PID), 76, PID)).isTrue();
        assertThat(ExitEvents.isExitEvent(datagram(0x40000000, PID), 76, PID)).isTrue();
        assertThat(ExitEvents.isExitEvent(datagram(0x80000000, PID + 1), 76, PID))
                .isFalse();
        // fork, exec, comm change
        for (int eventType : new int[] {1, 2, 0x200}) {
            assertThat(ExitEvents.isExitEvent(datagram(eventType, PID), 76, PID))
                    .isFalse();
        }
    }

    @Test
    void ignoresShortOrForeignDatagrams() {
        for (int length = -1; length < 60; length++) {
            assertThat(ExitEvents.isExitEvent(datagram(0x80000000, PID), length, PID))
                    .isFalse();
            assertThat(ExitEvents.subscriptionError(datagram(0, PID), length)).isZero();
        }
        assertThat(ExitEvents.isExitEvent(datagram(0x80000000, PID).putInt(16, 2), 76, PID))
                .isFalse();
        assertThat(ExitEvents.isExitEvent(datagram(0x80000000, PID).putInt(20, 2), 76, PID))
                .isFalse();
    }

    @Test
    void rejectedSubscriptionReportsErrno() {
        assertThat(ExitEvents.subscriptionError(datagram(0, 0).putInt(52, 1), 76))
                .isEqualTo(1);
        assertThat(ExitEvents.subscriptionError(datagram(0, 0).putInt(52, 0), 76))
                .isZero();
        assertThat(ExitEvents.subscriptionError(datagram(0x80000000, PID), 76)).isZero();
    }

    /**
     * The subscription's self-test has 300 ms, which a busy machine can miss. That must not look like a missing kernel
     * feature.
     */
    private static ExitEvents subscribe() {
        ExitEvents events = new ExitEvents();
        for (int retries = 0; retries < 5 && events.unavailable() != null; retries++) {
            events = new ExitEvents();
        }
        return events;
    }

    @Test
    void receivesEventsOfWatchedProcessOnly() throws Exception {
        try (ExitEvents events = subscribe()) {
            Assumptions.assumeTrue(events.unavailable() == null, "needs process events: " + events.unavailable());
            Process watched = new ProcessBuilder("sleep", "600").start();
            Process unrelated = new ProcessBuilder("sleep", "600").start();
            try {
                events.watch((int) watched.pid());
                events.pollExit();
                unrelated.destroyForcibly().waitFor();
                assertThat(events.pollExit()).isFalse();
                watched.destroyForcibly();
                Eventually.await("the exit event arrives", TIMEOUT).until(events::pollExit);
            } finally {
                watched.destroyForcibly();
                unrelated.destroyForcibly();
            }
        }
    }
}
