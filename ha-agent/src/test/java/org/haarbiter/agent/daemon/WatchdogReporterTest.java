package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.settings.Timing;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how the agent detects and reports a watchdog. */
class WatchdogReporterTest {
    private static final Timing NORMAL = Timing.Profile.NORMAL.timing();
    private static final Path SETTINGS = Path.of("/etc/ha-arbiter/agent-a.yaml");
    private static final String HOOK = "ExecStopPost={ path=/usr/lib/ha-arbiter/agent/bin/ha-agent ; argv[]="
            + "/usr/lib/ha-arbiter/agent/bin/ha-agent fence-after-stop --config /etc/ha-arbiter/agent-a.yaml ;"
            + " ignore_errors=no ; start_time=[n/a] ; stop_time=[n/a] ; pid=0 ; code=(null) ; status=0/0 }\n";

    @Test
    void hookMustMatchProcessAndSettings() {
        assertThat(ServiceManager.hookProblem("MainPID=12\n" + HOOK, 12, SETTINGS))
                .isNull();
        assertThat(ServiceManager.hookProblem("MainPID=12\n" + HOOK, 1, SETTINGS))
                .contains("another process as the unit's main process");
        assertThat(ServiceManager.hookProblem("MainPID=0\n", 12, SETTINGS)).contains("another process");
        assertThat(ServiceManager.hookProblem("MainPID=12\nExecStopPost=\n", 12, SETTINGS))
                .isEqualTo("its unit has no ExecStopPost=... fence-after-stop --config /etc/ha-arbiter/agent-a.yaml");
        assertThat(ServiceManager.hookProblem("MainPID=12\n" + HOOK.replace("agent-a", "agent-b"), 12, SETTINGS))
                .contains("has no ExecStopPost");
        assertThat(ServiceManager.hookProblem("MainPID=12\n" + HOOK.replace("fence-after-stop", "check"), 12, SETTINGS))
                .contains("has no ExecStopPost");
    }

    @Test
    void describesMissingOrSlowWatchdog() {
        Timing fast = Timing.Profile.FAST.timing();
        assertThat(message(1_000, null, NORMAL))
                .isEqualTo(
                        "protected: if this agent exits or hangs, its server is fenced within 2000 ms (watchdog 1000,"
                                + " hook 1000), before its lease of 3000 ms expires, provided that the masters were responding until then");
        assertThat(message(250, null, fast))
                .startsWith("protected too late: ")
                .contains("within 1250 ms", "100 ms exceeds the lease of 1000 ms. Lower WatchdogSec");
        assertThat(message(500, null, new Timing(250, 1500, 4000, 1800, 10, 250, 1500, 1000, 4000, 250)))
                .endsWith("within 1500 ms (watchdog 500, hook 1000), which is within fence-budget-millis");
        assertThat(message(1_000, "its unit has no hook", NORMAL))
                .isEqualTo("not protected against an agent exit: its unit has no hook");
        assertThat(message(0, null, NORMAL))
                .isEqualTo("not protected against an agent hang: the unit has no WatchdogSec");
        assertThat(message(0, "its unit has no hook", NORMAL))
                .isEqualTo("not protected: the unit has no WatchdogSec; its unit has no hook");
    }

    private static String message(long watchdogMillis, @Nullable String hookProblem, Timing timing) {
        return WatchdogReporter.message(
                WatchdogReporter.status(watchdogMillis, hookProblem == null, timing),
                new ServiceManager.Protection(watchdogMillis, hookProblem, true),
                timing);
    }

    @Test
    void classifiesWatchdogStatusAtBoundaries() {
        assertThat(WatchdogReporter.status(1_750, true, NORMAL))
                .isEqualTo(new WatchdogStatus(WatchdogStatus.Kind.IN_TIME, 2_750));
        assertThat(WatchdogReporter.status(1_751, true, NORMAL))
                .isEqualTo(new WatchdogStatus(WatchdogStatus.Kind.LATE, 2_751));
        assertThat(WatchdogReporter.status(0, true, NORMAL))
                .isEqualTo(new WatchdogStatus(WatchdogStatus.Kind.STOP_HOOK, 0));
        assertThat(WatchdogReporter.status(1_000, false, NORMAL))
                .isEqualTo(new WatchdogStatus(WatchdogStatus.Kind.WATCHDOG, 0));
        assertThat(WatchdogReporter.status(0, false, NORMAL)).isEqualTo(WatchdogStatus.NONE);
    }

    @Test
    void onlySuccessIsCleanStop() {
        assertThat(StopHook.wasCleanStop(Map.of())).isNull();
        assertThat(StopHook.wasCleanStop(Map.of("SERVICE_RESULT", ""))).isNull();
        assertThat(StopHook.wasCleanStop(Map.of("SERVICE_RESULT", "success"))).isTrue();
        for (String result : new String[] {"protocol", "timeout", "exit-code", "signal", "watchdog", "oom-kill", "x"}) {
            assertThat(StopHook.wasCleanStop(Map.of("SERVICE_RESULT", result)))
                    .as(result)
                    .isFalse();
        }
    }

    @Test
    void agentHasLongTimeoutUntilItsLoopRunsSteadily(@TempDir Path directory) {
        ServiceManager unit = ServiceManager.of(
                Map.of("NOTIFY_SOCKET", directory.resolve("notify").toString(), "WATCHDOG_USEC", "1000000"),
                1,
                directory);
        WatchdogReporter reporter = new WatchdogReporter(unit, null, this, NORMAL, status -> {});
        long nanos = 0;

        reporter.selectTimeout(false, false, false, false, nanos);
        assertThat(reporter.minTimeoutMillis()).as("a replica without a goal").isEqualTo(30_000);
        reporter.selectTimeout(false, false, true, false, nanos);
        assertThat(reporter.minTimeoutMillis()).as("a replica with a goal").isEqualTo(6_000);
        reporter.selectTimeout(true, false, true, false, nanos);
        assertThat(reporter.minTimeoutMillis()).as("a primary without acks").isZero();
        for (int second = 0; second < 60; second++) {
            nanos += 1_000_000_000;
            reporter.selectTimeout(true, true, true, false, nanos);
        }
        assertThat(reporter.minTimeoutMillis())
                .as("a starved primary with acks")
                .isEqualTo(3_000);
        for (int beat = 0; beat < 20; beat++) {
            nanos += 250_000_000;
            reporter.selectTimeout(true, true, true, false, nanos);
        }
        assertThat(reporter.minTimeoutMillis()).as("a started primary").isZero();
        reporter.selectTimeout(false, false, true, false, nanos);
        assertThat(reporter.minTimeoutMillis()).as("a started replica").isEqualTo(6_000);
    }
}
