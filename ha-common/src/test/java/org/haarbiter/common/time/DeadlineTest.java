package org.haarbiter.common.time;

import static java.time.Duration.ofNanos;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DeadlineTest {
    /** The clock overflows before the deadline. */
    private long now = Long.MAX_VALUE - 50;

    private final Deadline deadline = Deadline.after(ofNanos(100), () -> now);

    @Test
    void passesWhenNoTimeRemains() {
        assertThat(deadline.hasPassed()).isFalse();
        now += 99;
        assertThat(deadline.hasPassed()).isFalse();
        now++;
        assertThat(deadline.hasPassed()).isTrue();
        now += 10;
        assertThat(deadline.remaining()).isEqualTo(ofNanos(-10));
        assertThat(deadline.half().hasPassed()).isTrue();
    }

    @Test
    void shorterDeadlinesCountFromNow() {
        now += 20;
        assertThat(deadline.half().remaining()).isEqualTo(ofNanos(40));
        assertThat(deadline.atMost(ofNanos(10)).remaining()).isEqualTo(ofNanos(10));
        assertThat(deadline.atMost(ofNanos(90)).remaining()).isEqualTo(ofNanos(80));
    }

    @Test
    void canBeExtended() {
        Deadline earlier = deadline.atMost(ofNanos(10));
        assertThat(earlier.notBefore(deadline)).isSameAs(deadline);
        assertThat(deadline.notBefore(earlier)).isSameAs(deadline);
        assertThat(deadline.plus(ofNanos(5)).remaining()).isEqualTo(ofNanos(105));
    }
}
