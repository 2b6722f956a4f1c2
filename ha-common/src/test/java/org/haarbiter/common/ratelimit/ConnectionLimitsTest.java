package org.haarbiter.common.ratelimit;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.haarbiter.common.ratelimit.ConnectionLimits.Reason;
import org.junit.jupiter.api.Test;

class ConnectionLimitsTest {
    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    @Test
    void rateLimitIsPerAddressAndRefillsOverTime() {
        RateLimiter limiter = new RateLimiter(3, 10);
        for (int i = 0; i < 3; i++) {
            assertThat(limiter.tryAcquire("a", SECOND)).isTrue();
        }
        assertThat(limiter.tryAcquire("a", SECOND)).isFalse();
        assertThat(limiter.tryAcquire("b", SECOND)).as("another address").isTrue();
        assertThat(limiter.tryAcquire("a", SECOND + SECOND / 20))
                .as("half a token")
                .isFalse();
        assertThat(limiter.tryAcquire("a", SECOND + SECOND / 10)).isTrue();
        assertThat(limiter.tryAcquire("a", SECOND + SECOND / 10)).isFalse();
        assertThat(limiter.tryAcquire("a", 100 * SECOND)).isTrue();
        assertThat(limiter.tryAcquire("a", 50 * SECOND))
                .as("a slightly stale timestamp")
                .isTrue();
        assertThat(limiter.tryAcquire("a", 100 * SECOND)).isTrue();
        assertThat(limiter.tryAcquire("a", 100 * SECOND))
                .as("never more than the burst size")
                .isFalse();
    }

    @Test
    void limitsConnectionsInTotalAndPerAddress() {
        ConnectionLimits limits = new ConnectionLimits("test", 3, 2);
        assertThat(limits.tryAcquire("a", 0)).isTrue();
        assertThat(limits.tryAcquire("a", 0)).isTrue();
        assertThat(limits.tryAcquire("a", 0)).as("a third connection from a").isFalse();
        assertThat(limits.tryAcquire("b", 0)).isTrue();
        assertThat(limits.tryAcquire("c", 0)).as("a fourth connection in total").isFalse();
        assertThat(limits.connections()).isEqualTo(3);
        limits.release("a");
        assertThat(limits.tryAcquire("c", 0)).isTrue();
        limits.recordRejection(Reason.RATE, "a", "too fast", 0);
        assertThat(limits.rejections())
                .containsEntry("connections", 2L)
                .containsEntry("rate", 1L)
                .containsEntry("protocol", 0L);
    }

    @Test
    void restrictedListenerKeepsCapacityForOtherAddresses() {
        ConnectionLimits limits = new ConnectionLimits("test", 100, 50);
        limits.restrictTo(2);
        limits.restrictTo(10);

        assertThat(limits.tryAcquire("a", 0)).isTrue();
        assertThat(limits.tryAcquire("a", 0)).isFalse();
        assertThat(limits.tryAcquire("b", 0)).isTrue();
        assertThat(limits.tryAcquire("c", 0)).isFalse();
    }
}
