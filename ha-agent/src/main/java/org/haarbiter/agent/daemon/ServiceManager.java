package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.ChildProcesses;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.systemd.SystemdNotifier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What guards this process: its systemd unit, or {@code ha-agent watchdog} through each agent's {@link WatchdogClient}.
 *
 * <p>The unit's stop hook is queried from systemd, which knows the effective unit including drop-ins; an environment
 * variable could remain set after the hook was removed. This process must be the unit's main process. Thread-safe.
 */
final class ServiceManager {
    /** The environment variable that names the unit. The unit sets it with {@code Environment=HA_AGENT_UNIT=%n}. */
    static final String UNIT_VARIABLE = "HA_AGENT_UNIT";

    private static final Logger LOG = LoggerFactory.getLogger(ServiceManager.class);

    private static final long QUERY_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final int QUERY_TIMEOUT_SECONDS = 10;
    private static final int STOP_QUERY_TIMEOUT_SECONDS = 2;
    private static final int MAX_OUTPUT_BYTES = 64 * 1024;

    /**
     * What a unit or a watchdog process does for an agent.
     *
     * @param watchdogMillis the time after which a hung agent is killed; 0 if it is not
     * @param problem why the server is not fenced after the agent's exit; null if it is
     * @param systemd false for a watchdog process
     */
    record Protection(long watchdogMillis, @Nullable String problem, boolean systemd) {}

    private final SystemdNotifier notifier;
    private final String unit;
    private final long pid;
    private final Path settings;
    private final List<WatchdogClient> clients = new CopyOnWriteArrayList<>();
    private volatile boolean hostStopping;
    private volatile @Nullable Protection unitProtection;
    private volatile boolean ready;

    /** The watchdog timeout of each server's agent, in ms. Guarded by {@code this}. */
    private final Map<Object, Long> timeouts = new HashMap<>();

    private ServiceManager(SystemdNotifier notifier, String unit, long pid, Path settings) {
        this.notifier = notifier;
        this.unit = unit;
        this.pid = pid;
        this.settings = settings;
    }

    static ServiceManager none() {
        return new ServiceManager(SystemdNotifier.none(), "", 0, Path.of(""));
    }

    /**
     * Returns the unit named in the environment, and starts polling its stop hook every minute.
     *
     * @param settings the settings path passed to this process; the hook must use the same path
     */
    static ServiceManager of(Map<String, String> environment, long pid, Path settings) {
        ServiceManager unit = new ServiceManager(
                SystemdNotifier.of(environment, pid), environment.getOrDefault(UNIT_VARIABLE, ""), pid, settings);
        if (unit.notifier.isEnabled()) {
            DaemonThreads.create("systemd-unit-poller", unit::pollHook).start();
        }
        return unit;
    }

    SystemdNotifier notifier() {
        return notifier;
    }

    /** Null before the first query, and without systemd. */
    @Nullable
    Protection unitProtection() {
        return unitProtection;
    }

    /** Sends this process's keep-alives to the client too, until it is removed. */
    void add(WatchdogClient client) {
        clients.add(client);
    }

    void remove(WatchdogClient client) {
        clients.remove(client);
    }

    /** Reports that startup is complete, which starts the watchdog timeout. */
    void notifyReady() {
        notifier.notifyReady();
        ready = true;
    }

    boolean isReady() {
        return ready;
    }

    /**
     * Sets the watchdog timeout of a server's agent. The shortest applies, but at least the unit's WatchdogSec.
     *
     * @param server identifies the server across its successive agents
     * @param millis null if the server has no agent any more
     */
    synchronized void setTimeout(Object server, @Nullable Long millis, long nowNanos) {
        timeouts.compute(server, (key, old) -> millis);
        long shortest = WatchdogTimeout.STARTING_MILLIS;
        for (long timeout : timeouts.values()) {
            shortest = Math.min(shortest, timeout);
        }
        notifier.extendWatchdog(shortest, nowNanos);
    }

    /** Records that the monitored thread has made progress. Never blocks. */
    void keepAlive(long nowNanos) {
        notifier.keepAlive(nowNanos);
        if (ready) {
            for (WatchdogClient client : clients) {
                client.keepAlive(nowNanos);
            }
        }
    }

    /** The shortest time without a {@link #keepAlive} after which this process is killed, in ms; 0 if there is none. */
    long watchdogMillis() {
        long shortest = notifier.watchdogMillis();
        for (WatchdogClient client : clients) {
            long millis = client.watchdogMillis();
            if (millis > 0 && (shortest == 0 || millis < shortest)) {
                shortest = millis;
            }
        }
        return shortest;
    }

    private void pollHook() {
        while (true) {
            unitProtection = new Protection(notifier.watchdogMillis(), queryHook(), true);
            LockSupport.parkNanos(this, QUERY_INTERVAL_NANOS);
        }
    }

    /** Queries systemd for the stop hook. Returns null if it is configured, otherwise the problem. */
    private @Nullable String queryHook() {
        if (unit.isEmpty()) {
            return "the unit name is unknown (the unit must set Environment=" + UNIT_VARIABLE + "=%n)";
        }
        try {
            return hookProblem(show("MainPID,ExecStopPost", unit), pid, settings);
        } catch (IOException e) {
            return "cannot query systemd for " + unit + ": " + ErrorText.of(e);
        }
    }

    /** The name of this process's unit; null if it is unknown, and without systemd. */
    @Nullable
    String name() {
        return unit.isEmpty() || !notifier.isEnabled() ? null : unit;
    }

    /** Queries the comma-separated properties of the units that match a pattern. Blocks for up to ten seconds. */
    static String show(String properties, String units) throws IOException {
        return systemctl(QUERY_TIMEOUT_SECONDS, "show", "--property=" + properties, units);
    }

    /**
     * Asks systemd why this process is stopping. Blocks for up to four seconds.
     *
     * @return true if systemd is known to start another agent after this one
     */
    boolean inspectStop() {
        if (name() == null) {
            return false;
        }
        // systemd may still be sending SIGTERM to the unit's processes, which then ends the first query.
        for (int attempt = 0; attempt < 2; attempt++) {
            try {
                List<String> jobs = systemctl(STOP_QUERY_TIMEOUT_SECONDS, "list-jobs", "--no-legend", "*")
                        .lines()
                        .toList();
                hostStopping = jobs.stream().anyMatch(job -> job.contains(" shutdown.target "));
                // Without a job, the signal came from another process, and Restart=always applies.
                return jobs.stream().noneMatch(job -> job.contains(" " + unit + " ") && job.contains(" stop "));
            } catch (IOException e) {
                LOG.warn("cannot determine whether {} is being restarted: {}", unit, ErrorText.of(e));
            }
        }
        return false;
    }

    /** True if {@link #inspectStop} has found that the host is shutting down. Thread-safe. */
    boolean isHostStopping() {
        return hostStopping;
    }

    /** Runs systemctl, which must succeed, and returns its output. */
    static String systemctl(int timeoutSeconds, String verb, String option, String unit) throws IOException {
        Process process =
                ChildProcesses.start(new ProcessBuilder("systemctl", verb, option, unit).redirectErrorStream(true));
        try {
            process.getOutputStream().close();
            // Killing systemctl also unblocks the read.
            process.onExit()
                    .orTimeout(timeoutSeconds, TimeUnit.SECONDS)
                    .exceptionally(timeout -> process.destroyForcibly());
            String output = new String(process.getInputStream().readNBytes(MAX_OUTPUT_BYTES), StandardCharsets.UTF_8);
            int exitCode = process.waitFor();
            if (exitCode != 0) {
                throw new IOException("systemctl " + verb + " exited with code " + exitCode + ": " + output.strip());
            }
            return output;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        } finally {
            process.destroy();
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
