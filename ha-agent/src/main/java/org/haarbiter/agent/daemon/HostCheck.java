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
import org.haarbiter.agent.core.Identity;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.link.LinkTrial;
import org.haarbiter.link.Tls;
import org.haarbiter.settings.SettingsException;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Severity;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether a host is ready for its agent. The check covers the server with its settings and the account's privileges, the
 * state directory, ports, masters and certificates. It changes nothing. If the agent runs, the server is left to it. Nobody needs
 * two agents on one server, and the running agent reports the same to the masters.
 */
final class HostCheck {
    /** The name of this check on the command line. */
    static final String COMMAND = "check";

    /** The exit codes for a warning and for a critical problem; the same as those of {@code hactl check}. */
    private static final int EXIT_WARNING = 8;

    private static final int EXIT_CRITICAL = 9;

    private static final int CONNECT_LIMIT_MILLIS = 2_000;
    private static final long LEAST_FREE_BYTES = 64L << 20;
    private static final Duration LOOK = Duration.ofSeconds(2);

    /** The number of probes of the server. An engine checks settings and privileges in the background, once it is connected. */
    private static final int LOOKS = 12;

    private static final long BETWEEN_LOOKS_NANOS = 250_000_000;

    /**
     * The result for one thing that was checked.
     *
     * @param problems empty if the check passed
     */
    record Finding(String what, List<Problem> problems) {
        /** Copies the list. */
        Finding {
            problems = List.copyOf(problems);
        }

        /** One line that says whether the check passed. Informational problems do not fail it. */
        String summary() {
            return (exitCode(problems) == 0 ? "ok    " : "NOT   ") + what;
        }
    }

    private HostCheck() {}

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
            case INFO -> 0;
            case WARNING -> EXIT_WARNING;
            case CRITICAL -> EXIT_CRITICAL;
        };
    }

    /**
     * Runs all checks.
     *
     * @param file the file that the settings were read from
     */
    static List<Finding> run(AgentSettings settings, Path file) {
        List<Finding> findings = new ArrayList<>();
        String group = settings.identity().group();
        if (agentRuns(file)) {
            findings.add(new Finding(
                    "server: its agent runs, and tells the masters what is missing (hactl check " + group + ")",
                    List.of()));
        } else {
            try (Engine engine = settings.server().open()) {
                findings.add(server(engine));
            }
        }
        findings.add(stateDirectory(settings.stateDirectory()));
        findings.add(port("metrics", settings.metrics()));
        findings.add(port("health", settings.health()));
        Tls tls = null;
        if (settings.tls() != null) {
            List<Problem> problems = new ArrayList<>();
            try {
                tls = Tls.load(settings.tls());
            } catch (SettingsException e) {
                problems.add(Problem.critical(
                        ProblemCode.TLS_FILES_UNUSABLE,
                        "The TLS files cannot be loaded: " + e.getMessage() + ".",
                        "Fix the files that the tls section names."));
            }
            findings.add(new Finding("certificates", problems));
        }
        for (Endpoint master : settings.masters()) {
            findings.add(master(master, tls, settings.identity()));
        }
        return findings;
    }

    /** Whether another process on this host is an agent with these settings. */
    private static boolean agentRuns(Path file) {
        long own = ProcessHandle.current().pid();
        return ProcessHandle.allProcesses()
                .filter(process -> process.pid() != own)
                .anyMatch(process -> {
                    List<String> words = List.of(process.info().arguments().orElse(new String[0]));
                    int settings = words.indexOf("--config") + 1;
                    return words.contains(AgentMain.class.getName())
                            && !words.contains(COMMAND)
                            && settings > 0
                            && settings < words.size()
                            && serves(process.pid(), Path.of(words.get(settings)), file);
                });
    }

    private static boolean serves(long pid, Path theirs, Path file) {
        Path directory = Objects.requireNonNull(file.toAbsolutePath().getParent());
        return isSame(pid, theirs, file)
                || isSame(pid, theirs, directory)
                || isSame(pid, SettingsFiles.standIn(theirs), directory);
    }

    /**
     * True if the other process's path names the same file. A relative path counts from that process's directory. If that directory
     * can't be seen, the file's name must do.
     */
    private static boolean isSame(long pid, Path theirs, Path file) {
        Path from = Path.of("/proc", Long.toString(pid), "cwd");
        try {
            return Files.isSameFile(from.resolve(theirs), file);
        } catch (IOException e) {
            return !theirs.isAbsolute() && !Files.isReadable(from) && theirs.endsWith(file.getFileName());
        }
    }

    /** Checks what the server itself lacks; the last probe counts. */
    static Finding server(Engine engine) {
        Observation seen = engine.observe(LOOK);
        // Do not stop at the first problem: the slower checks may find more.
        for (int i = 1; i < LOOKS; i++) {
            LockSupport.parkNanos(BETWEEN_LOOKS_NANOS);
            seen = engine.observe(LOOK);
        }
        List<Problem> problems = new ArrayList<>();
        if (seen.state() != ServerState.RUNNING) {
            problems.add(Problem.critical(
                    ProblemCode.SERVER_NOT_READY,
                    "The server's state is " + seen.state().name().toLowerCase(Locale.ROOT)
                            + (seen.detail().isEmpty() ? "" : ": " + seen.detail()) + ".",
                    "Start the server, or fix the cause."));
        }
        problems.addAll(seen.fitness().obstacles());
        problems.addAll(seen.problems());
        return new Finding(
                "server" + (seen.version().isEmpty() ? "" : ", version " + seen.version())
                        + ", its settings and the agent's account",
                problems);
    }

    private static Finding stateDirectory(Path directory) {
        List<Problem> problems = new ArrayList<>();
        try {
            Path there = directory.toAbsolutePath();
            while (there != null && !Files.exists(there)) {
                there = there.getParent();
            }
            if (there == null || !Files.isDirectory(there) || !Files.isWritable(there)) {
                problems.add(Problem.critical(
                        ProblemCode.STATE_DIRECTORY_NOT_WRITABLE,
                        "The agent cannot write to " + there + ".",
                        "Make the agent's user the owner of " + directory + "."));
            } else if (Files.getFileStore(there).getUsableSpace() < LEAST_FREE_BYTES) {
                problems.add(Problem.warning(
                        ProblemCode.DISK_FULL,
                        "The disk of " + directory + " has less than " + (LEAST_FREE_BYTES >> 20) + " MB free.",
                        "Free space on that disk."));
            }
        } catch (IOException e) {
            problems.add(Problem.critical(
                    ProblemCode.STATE_DIRECTORY_NOT_WRITABLE,
                    "The agent cannot examine " + directory + ": " + e + ".",
                    "Check the directory's permissions and its disk."));
        }
        return new Finding("state-directory " + directory, problems);
    }

    private static Finding port(String name, @Nullable Endpoint address) {
        if (address == null) {
            return new Finding(name + ": not wanted", List.of());
        }
        List<Problem> problems = new ArrayList<>();
        boolean taken = false;
        try (ServerSocket socket = new ServerSocket()) {
            socket.bind(new InetSocketAddress(address.host(), address.port()));
        } catch (IOException e) {
            // By a running agent, most likely: then it listens.
            taken = listens(address);
            if (!taken) {
                problems.add(Problem.critical(
                        ProblemCode.PORT_UNAVAILABLE,
                        "The agent cannot listen on " + address + " (" + name + "): " + e.getMessage() + ".",
                        "Use an address of this host and a free port."));
            }
        }
        return new Finding(name + " at " + address + (taken ? ", where somebody listens already" : ""), problems);
    }

    private static Finding master(Endpoint master, @Nullable Tls tls, Identity identity) {
        Problem problem = !listens(master)
                ? Problem.warning(
                        ProblemCode.MASTER_LINK_DOWN,
                        "Master " + master + " did not accept a connection within " + CONNECT_LIMIT_MILLIS + " ms.",
                        "Start ha-master there, and open the port in every firewall in between.")
                : LinkTrial.problem(master, tls, identity.group(), identity.member(), CONNECT_LIMIT_MILLIS);
        return new Finding("master " + master, problem == null ? List.of() : List.of(problem));
    }

    private static boolean listens(Endpoint address) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(address.host(), address.port()), CONNECT_LIMIT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
