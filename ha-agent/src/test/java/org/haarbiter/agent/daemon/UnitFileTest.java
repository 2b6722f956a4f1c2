package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.settings.Timing;
import org.junit.jupiter.api.Test;

/** The agent recognizes the unit in conf/systemd as providing a watchdog. */
class UnitFileTest {
    private static final Path UNIT = Path.of("..", "conf", "systemd", "ha-agent@.service");

    private static Map<String, String> unit() throws IOException {
        Map<String, String> settings = new LinkedHashMap<>();
        for (String line : Files.readAllLines(UNIT)) {
            int separator = line.indexOf('=');
            if (!line.startsWith("#") && separator > 0) {
                settings.put(line.substring(0, separator), line.substring(separator + 1));
            }
        }
        return settings;
    }

    @Test
    void watchdogFitsNormalAndWanProfiles() throws IOException {
        String seconds = unit().getOrDefault("WatchdogSec", "");
        assertThat(seconds).matches("[0-9]+s");
        long millis = Long.parseLong(seconds.substring(0, seconds.length() - 1)) * 1_000;

        assertThat(WatchdogReporter.status(millis, true, Timing.Profile.NORMAL.timing())
                        .kind())
                .isEqualTo(WatchdogStatus.Kind.IN_TIME);
        assertThat(WatchdogReporter.status(millis, true, Timing.Profile.WAN.timing())
                        .kind())
                .isEqualTo(WatchdogStatus.Kind.IN_TIME);
        assertThat(WatchdogReporter.status(millis, true, Timing.Profile.FAST.timing())
                        .kind())
                .isEqualTo(WatchdogStatus.Kind.LATE);
    }

    @Test
    void stopTimeoutOutlastsTheSwitchoverAndTheAgentsOwnStop() throws IOException {
        assertThat(Long.parseLong(unit().getOrDefault("TimeoutStopSec", "")))
                .isGreaterThanOrEqualTo(BeforeStopMain.SWITCHOVER_TIMEOUT.toSeconds() + 15);
    }

    @Test
    void unitIsolatesAgentFromOtherProcesses() throws IOException {
        assertThat(unit())
                .containsEntry("NoNewPrivileges", "yes")
                .containsEntry("AmbientCapabilities", "CAP_NET_ADMIN CAP_SYS_NICE CAP_IPC_LOCK")
                .containsEntry("CapabilityBoundingSet", "CAP_NET_ADMIN CAP_SYS_NICE CAP_IPC_LOCK")
                .containsEntry("SystemCallFilter", "~process_vm_readv process_vm_writev ptrace pidfd_getfd");
        assertThat(Path.of("..", "scripts/bin", "ha-agent")).content().contains(" -XX:+DisableAttachMechanism ");
    }

    @Test
    void agentRecognizesStopHook() throws IOException {
        Map<String, String> unit = unit();
        String start = unit.getOrDefault("ExecStart", "");
        String settings = start.substring(start.indexOf("--config ") + "--config ".length());

        // In the format of systemctl show.
        String output =
                "MainPID=1\nExecStopPost={ path=/x ; argv[]=" + unit.get("ExecStopPost") + " ; ignore_errors=no }";
        assertThat(ServiceManager.hookProblem(output, 1, Path.of(settings))).isNull();
        assertThat(unit)
                .containsEntry("Type", "notify")
                .containsEntry("NotifyAccess", "main")
                .containsEntry("Environment", ServiceManager.UNIT_VARIABLE + "=%n")
                .containsEntry("WatchdogSignal", "SIGKILL")
                .containsEntry("SuccessExitStatus", "143")
                .containsEntry("Restart", "always")
                .containsEntry("StartLimitIntervalSec", "0");
    }
}
