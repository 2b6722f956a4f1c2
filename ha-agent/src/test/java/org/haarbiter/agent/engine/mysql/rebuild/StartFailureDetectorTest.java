package org.haarbiter.agent.engine.mysql.rebuild;

import static java.util.concurrent.TimeUnit.HOURS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class StartFailureDetectorTest {
    private final StartFailureDetector detector = new StartFailureDetector(0);

    @Test
    void timeoutStartsWhenLongRunningProcessExits() {
        long exitNanos = HOURS.toNanos(5);
        assertThat(detector.update(100, 0)).isNull();
        assertThat(detector.update(100, exitNanos)).isNull();
        assertThat(detector.update(-1, exitNanos + SECONDS.toNanos(119))).isNull();
        assertThat(detector.update(-1, exitNanos + SECONDS.toNanos(120))).isEqualTo("no process has run for 120 s");
    }

    @Test
    void processThatIsReplacedBetweenChecksCountsAsExit() {
        for (int pid = 100; pid < 110; pid++) {
            assertThat(detector.update(pid, 0)).isNull();
        }
        assertThat(detector.update(110, 0)).isEqualTo("its process has exited 10 times");
    }
}
