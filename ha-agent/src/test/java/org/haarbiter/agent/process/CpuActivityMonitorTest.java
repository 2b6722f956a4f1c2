package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.Test;

class CpuActivityMonitorTest {
    private static final int PROBE_TIMEOUT_MILLIS = 300;
    private static final int BUSY_TIMEOUT_MILLIS = 10_000;
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @Test
    void busyProcessGetsLongerTimeout() throws IOException {
        Process process = new ProcessBuilder("bash", "-c", "while :; do :; done").start();
        try (ServerProcess busy = ServerProcess.of((int) process.pid())) {
            CpuActivityMonitor monitor =
                    new CpuActivityMonitor(PROBE_TIMEOUT_MILLIS, BUSY_TIMEOUT_MILLIS, BUSY_TIMEOUT_MILLIS);
            long startNanos = System.nanoTime();
            monitor.onRequest(busy, startNanos);
            long before = busy.cpuNanos();
            Eventually.await("the process has used 100 ms of CPU time", TIMEOUT)
                    .until(() -> busy.cpuNanos() >= before + 100_000_000);
            // Evaluated as if the server had been unresponsive for one second, with 10% CPU activity.
            assertThat(monitor.timeoutMillis(busy, false, startNanos + 1_000_000_000L))
                    .isEqualTo(BUSY_TIMEOUT_MILLIS);
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    void stoppedProcessGetsBaseTimeout() throws IOException {
        Process process = new ProcessBuilder("bash", "-c", "while :; do :; done").start();
        try (ServerProcess stopped = ServerProcess.of((int) process.pid())) {
            CpuActivityMonitor monitor =
                    new CpuActivityMonitor(PROBE_TIMEOUT_MILLIS, BUSY_TIMEOUT_MILLIS, BUSY_TIMEOUT_MILLIS);
            long startNanos = System.nanoTime();
            monitor.onRequest(stopped, startNanos);
            new ProcessBuilder("kill", "-STOP", Long.toString(process.pid())).start();
            Eventually.await("the process is stopped", TIMEOUT).until(stopped::isStopped);
            assertThat(monitor.timeoutMillis(stopped, false, startNanos + 1_000_000))
                    .isEqualTo(PROBE_TIMEOUT_MILLIS);
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    void parsesCpuPressure() {
        assertThat(CpuActivityMonitor.parsePressure(
                        "some avg10=90.89 avg60=92.09 avg300=86.75 total=1056210069\nfull avg10=0.00"))
                .isEqualTo(90.89);
        assertThat(CpuActivityMonitor.parsePressure("")).isZero();
    }
}
