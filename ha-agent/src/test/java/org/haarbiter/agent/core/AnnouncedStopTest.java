package org.haarbiter.agent.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.report.SwitchoverRequest;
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

    @Test
    void stoppingAgentDoesNotHideTheStopOfItsServer() {
        AnnouncedStop stop = new AnnouncedStop("first", 0);
        assertThat(AnnouncedStop.reportedStop(stop, SwitchoverRequest.AGENT_STOP, "first", 1))
                .isEqualTo(SwitchoverRequest.SERVER_STOP);
        assertThat(AnnouncedStop.reportedStop(stop, SwitchoverRequest.AGENT_STOP, "second", 1))
                .isEqualTo(SwitchoverRequest.AGENT_STOP);
        assertThat(AnnouncedStop.reportedStop(null, null, "first", 1)).isNull();
    }
}
