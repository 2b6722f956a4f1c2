package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns if the server is the main process of a systemd service that would not restart it after a kill. Nothing is known
 * about other supervisors. Confined to one thread, which never waits for systemd.
 */
final class RestartPolicyCheck {
    private static final Logger LOG = LoggerFactory.getLogger(RestartPolicyCheck.class);

    private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final int QUERY_TIMEOUT_SECONDS = 10;
    private static final Pattern SERVICE = Pattern.compile("/([^/\\n]+\\.service)$", Pattern.MULTILINE);

    /** The settings with which a service stays down after SIGKILL. */
    private static final Pattern NO_RESTART =
            Pattern.compile("Restart=(no|on-success|on-watchdog)|RestartPreventExitStatus=.*KILL.*");

    private String checkedInstance = "";
    private long checkedNanos;
    private volatile @Nullable Problem problem;

    /**
     * Starts a check of this server process if one is due, and returns the result of the last one; null for no problem.
     */
    @Nullable
    Problem problem(String instance, long nowNanos) {
        if (!instance.equals(checkedInstance) || nowNanos - checkedNanos >= INTERVAL_NANOS) {
            checkedInstance = instance;
            checkedNanos = nowNanos;
            int pid = ServerProcess.pidOf(instance);
            if (pid > 0) {
                DaemonThreads.create("restart-policy", () -> check(pid)).start();
            }
        }
        return problem;
    }

    private void check(int pid) {
        try {
            Matcher unit = SERVICE.matcher(Files.readString(Path.of("/proc/" + pid + "/cgroup")));
            problem = unit.find()
                    ? problemOf(
                            unit.group(1),
                            ServiceManager.systemctl(
                                    QUERY_TIMEOUT_SECONDS,
                                    "show",
                                    "--property=MainPID,Restart,RestartPreventExitStatus",
                                    unit.group(1)),
                            pid)
                    : null;
        } catch (IOException e) {
            // A server that has exited keeps its result.
            LOG.debug("cannot query the service of process {}", pid, e);
        }
    }

    /**
     * The problem in the output of systemctl show; null for none. Another main process, such as mysqld_safe, may be a
     * supervisor itself.
     */
    static @Nullable Problem problemOf(String unit, String output, int pid) {
        List<String> lines = output.lines().toList();
        return lines.stream()
                .filter(line -> lines.contains("MainPID=" + pid)
                        && NO_RESTART.matcher(line).matches())
                .findFirst()
                .map(setting -> Problem.warning(
                        ProblemCode.SERVER_NOT_SUPERVISED,
                        "systemd would not restart the server after its agent has killed it, because " + unit + " has "
                                + setting + ".",
                        "Run 'systemctl edit " + unit + "', and set "
                                + (setting.startsWith("Restart=")
                                        ? "Restart=on-failure."
                                        : "RestartPreventExitStatus= to clear it.")))
                .orElse(null);
    }
}
