package org.haarbiter.agent.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class AnnouncedStopTest {
    @Test
    void endsWithTheNextProcessOrAfterOneMinute() {
        AnnouncedStop stop = new AnnouncedStop("first", 0);
        assertThat(stop.isInProgress("first", 1)).isTrue();
        assertThat(stop.isInProgress("", 1)).isTrue();
        assertThat(stop.isInProgress("second", 1)).isFalse();
        assertThat(stop.isInProgress("first", TimeUnit.MINUTES.toNanos(1))).isFalse();
    }
}
