package org.haarbiter.member.breaker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.Test;

class BreakerTest {
    private final Breaker breaker = new Breaker(Breaker.Kind.SENTINELS, "test", IOException.class::isInstance);

    @Test
    void opensOnFailuresButNotOnRejectedRequests() {
        for (int i = 0; i < 10; i++) {
            breaker.recordFailure(new IllegalArgumentException("bad request"));
        }
        for (int i = 0; i < 3; i++) {
            assertThat(breaker.isOpen()).isFalse();
            breaker.recordFailure(new IOException("timeout"));
        }
        assertThat(breaker.isOpen()).isTrue();
        // Even if the pause has passed, only one trial call is admitted at a time.
        assertThatThrownBy(() -> breaker.call(() -> breaker.call(() -> "", IOException::new), IOException::new))
                .hasMessage("the circuit breaker of sentinels test is open");
    }

    @Test
    void opensOnLatencyAndClosesAfterTrialInBackground() {
        Breaker cache = new Breaker(Breaker.Kind.CACHE, "test");
        for (int i = 0; i < 3; i++) {
            cache.record(() -> new CompletableFuture<>()
                    .completeOnTimeout("", 60, TimeUnit.MILLISECONDS)
                    .join());
        }
        assertThat(cache.isOpen()).isTrue();
        Eventually.await("a trial call closes the breaker", Duration.ofMinutes(1))
                .until(() -> !cache.diverts(() -> ""));
    }
}
