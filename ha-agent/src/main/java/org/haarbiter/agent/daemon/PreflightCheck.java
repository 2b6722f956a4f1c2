package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.tls.TlsConnectivityCheck;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether a host is ready for its agent: the server, its settings, the account's privileges, the state
 * directory, ports, masters and certificates. Changes nothing. If the agent is already running, the server check is
 * skipped, since that agent reports the same problems to the masters.
 */
final class PreflightCheck {
    /** The name of this check on the command line. */
    static final String COMMAND = "check";

    /** The exit codes for a warning and for a critical problem; the same as those of {@code hactl check}. */
    private static final int EXIT_WARNING = 8;

    private static final int EXIT_CRITICAL = 9;

    private static final int CONNECT_TIMEOUT_MILLIS = 2_000;
    private static final long MIN_FREE_BYTES = 64L << 20;
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

    /**
     * The number of probes of the server. An engine checks settings and privileges in the background, once it is
     * connected.
     */
    private static final int PROBE_COUNT = 12;

    private static final long PROBE_INTERVAL_NANOS = 250_000_000;

    /**
     * The result of one check.
     *
     * @param problems empty if the check passed
     */
    record Result(String subject, List<Problem> problems) {
        Result {
            problems = List.copyOf(problems);
        }

        /** A one-line pass or fail summary. Informational problems do not fail the check. */
        String summary() {
            return (exitCode(problems) == 0 ? "ok    " : "FAIL  ") + subject;
        }
    }

    private PreflightCheck() {}

    /** One line for each problem, worst first. */
    static List<String> report(List<Problem> problems) {
        return problems.stream()
                .sorted(Problem.WORST_FIRST)
                .map(problem -> String.format("%-8s  %s", problem.severity(), problem))
                .toList();
    }

    /** The exit code for the worst of these problems; 0 if all are informational. */
    static int exitCode(List<Problem> problems) {
        return switch (problems.stream()
                .map(Problem::severity)
                .max(Comparator.naturalOrder())
                .orElse(Severity.INFO)) {
            case ACKNOWLEDGED, INFO -> 0;
            case WARNING -> EXIT_WARNING;
            case CRITICAL -> EXIT_CRITICAL;
        };
    }

    /**
     * Runs all checks.
     *
     * @param file the file that the settings were read from
     */
    static List<Result> run(AgentSettings settings, Path file) {
        List<Result> results = new ArrayList<>();
        String group = settings.identity().group();
        if (isAgentRunning(file)) {
            results.add(new Result(
                    "server: its agent is running and reports problems to the masters (hactl check " + group + ")",
                    List.of()));
        } else {
            try (Engine engine = settings.server().open()) {
                results.add(checkServer(engine));
            }
        }
        results.add(checkStateDirectory(settings.stateDirectory()));
        results.add(checkPort("metrics", settings.metrics()));
        results.add(checkPort("health", settings.health()));
        if (!settings.virtualIps().isEmpty()) {
            Problem problem = VirtualIpHolder.checkHost(settings);
            results.add(new Result("virtual-ips", problem == null ? List.of() : List.of(problem)));
        }
        TlsContext tls = null;
        if (settings.tls() != null) {
            List<Problem> problems = new ArrayList<>();
            try {
                tls = TlsContext.load(settings.tls());
            } catch (SettingsException e) {
                problems.add(Problem.critical(
                        ProblemCode.TLS_FILES_UNUSABLE,
                        "The TLS files cannot be loaded: " + e.getMessage() + ".",
                        "Fix the files listed in the tls section."));
            }
            results.add(new Result("certificates", problems));
        }
        TlsDirectory directory = settings.tls() == null ? null : settings.tls().directory();
        for (HostPort master :
                (directory == null ? Roster.EMPTY : directory.roster()).agentAddresses(settings.masters())) {
            results.add(checkMaster(master, tls, settings.identity()));
        }
        return results;
    }

    /** Whether another process on this host is an agent with these settings. */
    private static boolean isAgentRunning(Path file) {
        long ownPid = ProcessHandle.current().pid();
        return ProcessHandle.allProcesses()
                .filter(process -> process.pid() != ownPid)
                .anyMatch(process -> {
                    List<String> args = List.of(process.info().arguments().orElse(new String[0]));
                    int configIndex = args.indexOf("--config") + 1;
                    return args.contains(AgentMain.class.getName())
                            && !args.contains(COMMAND)
                            && configIndex > 0
                            && configIndex < args.size()
                            && usesConfig(process.pid(), Path.of(args.get(configIndex)), file);
                });
    }

    private static boolean usesConfig(long pid, Path configPath, Path file) {
        Path directory = Objects.requireNonNull(file.toAbsolutePath().getParent());
        return isSameFile(pid, configPath, file)
                || isSameFile(pid, configPath, directory)
                || isSameFile(pid, SettingsFiles.fallbackDirectory(configPath), directory);
    }

    /**
     * True if the other process's path refers to the same file. A relative path is resolved against that process's
     * working directory. If that directory is not readable, only the file names are compared.
     */
    private static boolean isSameFile(long pid, Path configPath, Path file) {
        Path cwd = Path.of("/proc", Long.toString(pid), "cwd");
        try {
            return Files.isSameFile(cwd.resolve(configPath), file);
        } catch (IOException e) {
            return !configPath.isAbsolute() && !Files.isReadable(cwd) && configPath.endsWith(file.getFileName());
        }
    }

    /** Checks the server, using the result of the last probe. */
    static Result checkServer(Engine engine) {
        Observation observation = engine.observe(PROBE_TIMEOUT);
        // Do not stop at the first problem: the slower checks may find more.
        for (int i = 1; i < PROBE_COUNT; i++) {
            LockSupport.parkNanos(PROBE_INTERVAL_NANOS);
            observation = engine.observe(PROBE_TIMEOUT);
        }
        List<Problem> problems = new ArrayList<>();
        if (observation.state() != ServerState.RUNNING) {
            problems.add(Problem.critical(
                    ProblemCode.SERVER_NOT_READY,
                    "The server's state is " + observation.state().name().toLowerCase(Locale.ROOT)
                            + (observation.detail().isEmpty() ? "" : ": " + observation.detail()) + ".",
                    "Start the server, or fix the cause."));
        }
        problems.addAll(observation.checks().blockers());
        problems.addAll(observation.problems());
        return new Result(
                "server" + (observation.version().isEmpty() ? "" : ", version " + observation.version())
                        + ", its settings and the agent's account",
                problems);
    }

    private static Result checkStateDirectory(Path directory) {
        List<Problem> problems = new ArrayList<>();
        try {
            Path existing = directory.toAbsolutePath();
            while (existing != null && !Files.exists(existing)) {
                existing = existing.getParent();
            }
            if (existing == null || !Files.isDirectory(existing) || !Files.isWritable(existing)) {
                problems.add(Problem.critical(
                        ProblemCode.STATE_DIRECTORY_NOT_WRITABLE,
                        "The agent cannot write to " + existing + ".",
                        "Make the agent's user the owner of " + directory + "."));
            } else if (Files.getFileStore(existing).getUsableSpace() < MIN_FREE_BYTES) {
                problems.add(Problem.warning(
                        ProblemCode.DISK_FULL,
                        "The disk of " + directory + " has less than " + (MIN_FREE_BYTES >> 20) + " MB free.",
                        "Free space on that disk."));
            }
        } catch (IOException e) {
            problems.add(Problem.critical(
                    ProblemCode.STATE_DIRECTORY_NOT_WRITABLE,
                    "The agent cannot examine " + directory + ": " + ErrorText.of(e) + ".",
                    "Check the directory's permissions and its disk."));
        }
        return new Result("state-directory " + directory, problems);
    }

    static Result checkPort(String name, @Nullable HostPort address) {
        if (address == null) {
            return new Result(name + ": not configured", List.of());
        }
        List<Problem> problems = new ArrayList<>();
        boolean inUse = false;
        try (ServerSocket socket = new ServerSocket()) {
            socket.bind(new InetSocketAddress(address.host(), address.port()));
        } catch (IOException e) {
            // The port is most likely bound by a running agent, which accepts connections.
            inUse = isListening(address);
            if (!inUse) {
                problems.add(Problem.critical(
                        ProblemCode.PORT_UNAVAILABLE,
                        "The agent cannot listen on " + address + " (" + name + "): " + ErrorText.of(e) + ".",
                        "Use an address of this host and a free port."));
            }
        }
        return new Result(name + " at " + address + (inUse ? ", already in use" : ""), problems);
    }

    private static Result checkMaster(HostPort master, @Nullable TlsContext tls, MemberIdentity identity) {
        Problem problem = !isListening(master)
                ? Problem.warning(
                        ProblemCode.MASTER_LINK_DOWN,
                        "Master " + master + " did not accept a connection within " + CONNECT_TIMEOUT_MILLIS + " ms.",
                        "Start ha-master there, and open the port in every firewall in between.")
                : TlsConnectivityCheck.run(master, tls, identity.group(), identity.member(), CONNECT_TIMEOUT_MILLIS);
        return new Result("master " + master, problem == null ? List.of() : List.of(problem));
    }

    private static boolean isListening(HostPort address) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(address.host(), address.port()), CONNECT_TIMEOUT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
