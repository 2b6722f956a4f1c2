package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.systemd.SystemdNotifier;
import org.jspecify.annotations.Nullable;

/**
 * The systemd unit that this process runs in, and its stop hook. The hook is queried from systemd, which knows the
 * effective unit including drop-ins; an environment variable could remain set after the hook was removed. This process
 * must be the unit's main process. Thread-safe.
 */
final class SystemdUnit {
    /** The environment variable that names the unit. The unit sets it with {@code Environment=HA_AGENT_UNIT=%n}. */
    static final String UNIT_VARIABLE = "HA_AGENT_UNIT";

    private static final long QUERY_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final int QUERY_TIMEOUT_SECONDS = 10;
    private static final int MAX_OUTPUT_BYTES = 64 * 1024;

    /**
     * The result of querying systemd for the stop hook.
     *
     * @param problem why the hook is ineffective; null if it is effective
     */
    record HookStatus(@Nullable String problem) {}

    private final SystemdNotifier notifier;
    private final String unit;
    private final long pid;
    private final Path settings;
    private volatile @Nullable HookStatus hook;

    private SystemdUnit(SystemdNotifier notifier, String unit, long pid, Path settings) {
        this.notifier = notifier;
        this.unit = unit;
        this.pid = pid;
        this.settings = settings;
    }

    static SystemdUnit none() {
        return new SystemdUnit(SystemdNotifier.none(), "", 0, Path.of(""));
    }

    /**
     * Returns the unit named in the environment, and starts polling its stop hook every minute.
     *
     * @param settings the settings path passed to this process; the hook must use the same path
     */
    static SystemdUnit of(Map<String, String> environment, long pid, Path settings) {
        SystemdUnit unit = new SystemdUnit(
                SystemdNotifier.of(environment, pid), environment.getOrDefault(UNIT_VARIABLE, ""), pid, settings);
        if (unit.notifier.isEnabled()) {
            DaemonThreads.create("systemd-unit-poller", unit::pollHook).start();
        }
        return unit;
    }

    SystemdNotifier notifier() {
        return notifier;
    }

    /** Null before the first query, and without a service manager. */
    @Nullable
    HookStatus hook() {
        return hook;
    }

    private void pollHook() {
        while (true) {
            hook = new HookStatus(queryHook());
            LockSupport.parkNanos(this, QUERY_INTERVAL_NANOS);
        }
    }

    /** Queries systemd for the stop hook. Returns null if it is configured, otherwise the problem. */
    private @Nullable String queryHook() {
        if (unit.isEmpty()) {
            return "the unit name is unknown (the unit must set Environment=" + UNIT_VARIABLE + "=%n)";
        }
        Process process = null;
        try {
            process = new ProcessBuilder("systemctl", "show", "--property=MainPID,ExecStopPost", unit)
                    .redirectErrorStream(true)
                    .start();
            process.getOutputStream().close();
            // Killing systemctl also unblocks the read.
            Process systemctl = process;
            process.onExit()
                    .orTimeout(QUERY_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                    .exceptionally(timeout -> systemctl.destroyForcibly());
            String output = new String(process.getInputStream().readNBytes(MAX_OUTPUT_BYTES), StandardCharsets.UTF_8);
            int exitCode = process.waitFor();
            return exitCode == 0
                    ? hookProblem(output, pid, settings)
                    : "systemctl show " + unit + " exited with code " + exitCode + ": " + output.strip();
        } catch (IOException e) {
            return "cannot query systemd for " + unit + ": " + e.getMessage();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return "interrupted";
        } finally {
            if (process != null) {
                process.destroy();
            }
        }
    }

    /**
     * Why the stop hook is ineffective, given the output of systemctl show; null if it is configured for this agent.
     */
    static @Nullable String hookProblem(String output, long pid, Path settings) {
        boolean isMainProcess = false;
        boolean hasHook = false;
        for (String line : output.split("\n", -1)) {
            isMainProcess |= line.equals("MainPID=" + pid);
            hasHook |= line.startsWith("ExecStopPost=")
                    && line.contains(" " + StopHook.COMMAND + " ")
                    && line.contains(" " + settings + " ");
        }
        if (!isMainProcess) {
            return "systemd reports another process as the unit's main process (must be this agent, " + pid
                    + "; check that " + UNIT_VARIABLE + " names its unit)";
        }
        return hasHook ? null : "its unit has no ExecStopPost=... " + StopHook.COMMAND + " --config " + settings;
    }
}
