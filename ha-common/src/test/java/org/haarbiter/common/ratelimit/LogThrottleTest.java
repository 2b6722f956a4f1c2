package org.haarbiter.common.ratelimit;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class LogThrottleTest {
    private static final long INTERVAL_NANOS = 1_000;

    private final LogThrottle<String> throttle = new LogThrottle<>(Duration.ofNanos(INTERVAL_NANOS));

    @Test
    void allowsOneLinePerKeyAndCountsSuppressedLines() {
        assertThat(throttle.tryAcquire("a", 0)).hasValue(0);
        assertThat(throttle.tryAcquire("a", 1)).isEmpty();
        assertThat(throttle.tryAcquire("b", 1)).hasValue(0);
        assertThat(throttle.tryAcquire("a", INTERVAL_NANOS - 1)).isEmpty();
        assertThat(throttle.tryAcquire("a", INTERVAL_NANOS)).hasValue(2);
        assertThat(throttle.tryAcquire("a", 2 * INTERVAL_NANOS)).hasValue(0);
    }

    @Test
    void limitsLinesOfAllKeysTogether() {
        for (int i = 0; i < LogThrottle.MAX_LINES_PER_INTERVAL; i++) {
            assertThat(throttle.tryAcquire("key " + i, 0)).isPresent();
        }
        assertThat(throttle.tryAcquire("another", 1)).isEmpty();
        assertThat(throttle.tryAcquire("another", INTERVAL_NANOS)).isPresent();
    }
}
