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
            cache.record(() -> respondAfter(60));
        }
        assertThat(cache.isOpen()).isTrue();
        Eventually.await("a trial call closes the breaker", Duration.ofMinutes(1))
                .until(() -> !cache.diverts(() -> ""));
    }

    /** The calls are nested, so that the inner one cannot be a trial call, however long the test takes. */
    @Test
    void slowStreamGetsAllCallsUntilOneFails() throws IOException {
        Breaker stream = new Breaker(Breaker.Kind.STREAM, "test");
        stream.recordFailure(new IOException("timeout"));
        stream.recordFailure(new IOException("timeout"));
        stream.record(() -> respondAfter(810));
        assertThat(stream.isOpen()).isTrue();
        Breaker.Call<String, IOException> inner = () -> stream.call(() -> "read", IOException::new);
        assertThat(stream.call(inner, IOException::new)).isEqualTo("read");

        for (int i = 0; i < 3; i++) {
            stream.recordFailure(new IOException("timeout"));
        }
        assertThatThrownBy(() -> stream.call(inner, IOException::new))
                .hasMessage("the circuit breaker of stream test is open");
    }

    private static String respondAfter(int millis) {
        return new CompletableFuture<String>()
                .completeOnTimeout("", millis, TimeUnit.MILLISECONDS)
                .join();
    }
}
