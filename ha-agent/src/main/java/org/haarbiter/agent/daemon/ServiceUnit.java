package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.supervisor.Supervisor;
import org.jspecify.annotations.Nullable;

/**
 * The service manager that this process runs under, and what it would do if the process ended. For the latter this class asks
 * systemd itself, which knows the unit as it is in force, with all its drop-ins. The unit's main process must be this process. A
 * variable that a unit sets wouldn't do: it would still be there when the hook is not. Any thread.
 */
final class ServiceUnit {
    /** The environment variable that names the unit. The unit sets it with {@code Environment=HA_AGENT_UNIT=%n}. */
    static final String UNIT = "HA_AGENT_UNIT";

    private static final long ASK_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final int ASK_SECONDS = 10;
    private static final int ANSWER_LIMIT = 64 * 1024;

    /**
     * What systemd said of the stop hook.
     *
     * @param missing why the hook doesn't count; null if it does
     */
    record Hook(@Nullable String missing) {}

    private final Supervisor supervisor;
    private final String unit;
    private final long pid;
    private final Path settings;
    private volatile @Nullable Hook hook;

    private ServiceUnit(Supervisor supervisor, String unit, long pid, Path settings) {
        this.supervisor = supervisor;
        this.unit = unit;
        this.pid = pid;
        this.settings = settings;
    }

    static ServiceUnit none() {
        return new ServiceUnit(Supervisor.none(), "", 0, Path.of(""));
    }

    /**
     * The unit that the environment names. Begins to ask each minute what its manager would do.
     *
     * @param settings the settings as they were given to this process; the hook must have been given the same
     */
    static ServiceUnit of(Map<String, String> environment, long pid, Path settings) {
        ServiceUnit unit =
                new ServiceUnit(Supervisor.of(environment, pid), environment.getOrDefault(UNIT, ""), pid, settings);
        if (unit.supervisor.present()) {
            Thread thread = new Thread(unit::keepAsking, "supervision");
            thread.setDaemon(true);
            thread.start();
        }
        return unit;
    }

    Supervisor supervisor() {
        return supervisor;
    }

    /** Null until systemd was asked, and without a service manager. */
    @Nullable
    Hook hook() {
        return hook;
    }

    private void keepAsking() {
        while (true) {
            hook = new Hook(ask());
            LockSupport.parkNanos(this, ASK_NANOS);
        }
    }

    /** Asks systemd for the stop hook. The result is null if the hook is there, otherwise a sentence. */
    private @Nullable String ask() {
        if (unit.isEmpty()) {
            return "its unit isn't known (must have Environment=" + UNIT + "=%n)";
        }
        Process process = null;
        try {
            process = new ProcessBuilder("systemctl", "show", "--property=MainPID,ExecStopPost", unit)
                    .redirectErrorStream(true)
                    .start();
            process.getOutputStream().close();
            // A killed systemctl ends the reading, too.
            Process asked = process;
            process.onExit().orTimeout(ASK_SECONDS, TimeUnit.SECONDS).exceptionally(late -> asked.destroyForcibly());
            String answer = new String(process.getInputStream().readNBytes(ANSWER_LIMIT), StandardCharsets.UTF_8);
            int code = process.waitFor();
            return code == 0
                    ? hookMissing(answer, pid, settings)
                    : "systemctl show " + unit + " ended with " + code + ": " + answer.strip();
        } catch (IOException e) {
            return "systemd can't be asked for " + unit + ": " + e.getMessage();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return "interrupted";
        } finally {
            if (process != null) {
                process.destroy();
            }
        }
    }

    /** The reason why the stop hook doesn't count, from what systemctl shows of the unit. Null if the hook is there, and for this agent. */
    static @Nullable String hookMissing(String shown, long pid, Path settings) {
        boolean main = false;
        boolean hook = false;
        for (String line : shown.split("\n", -1)) {
            main |= line.equals("MainPID=" + pid);
            hook |= line.startsWith("ExecStopPost=")
                    && line.contains(" " + StopHook.COMMAND + " ")
                    && line.contains(" " + settings + " ");
        }
        if (!main) {
            return "systemd says that another process is the unit's main one (must be this agent, " + pid + "; does "
                    + UNIT + " name its unit?)";
        }
        return hook ? null : "its unit has no ExecStopPost=... " + StopHook.COMMAND + " --config " + settings;
    }
}
