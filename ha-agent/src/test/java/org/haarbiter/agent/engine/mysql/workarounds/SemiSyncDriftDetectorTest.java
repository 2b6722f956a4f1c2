package org.haarbiter.agent.engine.mysql.workarounds;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SemiSyncDriftDetectorTest {
    @Test
    void noticesDisablingAfterTheStatusWasFlushed() {
        SemiSyncDriftDetector detector = new SemiSyncDriftDetector();
        assertThat(detector.wasDisabledExternally(1)).isFalse();
        assertThat(detector.wasDisabledExternally(-1)).isFalse();
        assertThat(detector.wasDisabledExternally(1)).isFalse();
        assertThat(detector.wasDisabledExternally(0)).isFalse();
        assertThat(detector.wasDisabledExternally(1)).isTrue();
    }
}
