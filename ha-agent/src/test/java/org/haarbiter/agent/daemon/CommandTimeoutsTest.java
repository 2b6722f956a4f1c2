package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.haarbiter.agent.core.Step.Kind;
import org.junit.jupiter.api.Test;

class CommandTimeoutsTest {
    private static final Duration BASE = Duration.ofSeconds(3);

    private final CommandTimeouts timeouts = new CommandTimeouts(BASE);

    @Test
    void growsOnlyWhileStepTimesOut() {
        for (int seconds : new int[] {6, 6}) {
            timeouts.onFinished(Kind.PROMOTE, true, timeouts.of(Kind.PROMOTE));
            assertThat(timeouts.of(Kind.PROMOTE)).hasSeconds(seconds);
        }
        assertThat(timeouts.of(Kind.SEAL)).isEqualTo(BASE);

        timeouts.onFinished(Kind.PROMOTE, true, Duration.ofMillis(5));
        assertThat(timeouts.of(Kind.PROMOTE)).isEqualTo(BASE);
    }

    @Test
    void drainAndFollowKeepTheirTimeout() {
        timeouts.onFinished(Kind.FOLLOW, true, BASE);
        assertThat(timeouts.of(Kind.FOLLOW)).isEqualTo(BASE);
        timeouts.onFinished(Kind.DRAIN, true, BASE);
        assertThat(timeouts.of(Kind.DRAIN)).isEqualTo(BASE);
    }
}
