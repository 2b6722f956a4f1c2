package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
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
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether a host is ready for its agent. The check covers the server with its settings and the account's privileges, the
 * state directory, ports, masters and certificates. It changes nothing. If the agent runs, the server is left to it. Nobody needs
 * two agents on one server, and the running agent reports the same to the masters.
 */
final class HostCheck {
    /** The name of this check on the command line. */
    static final String COMMAND = "check";

    private static final int CONNECT_LIMIT_MILLIS = 2_000;
    private static final long LEAST_FREE_BYTES = 64L << 20;
    private static final Duration LOOK = Duration.ofSeconds(2);

    /** The most probes of the server. An engine checks settings and privileges in the background, once it is connected. */
    private static final int LOOKS = 12;

    private static final long BETWEEN_LOOKS_NANOS = 250_000_000;

    /**
     * The result for one thing that was checked.
     *
     * @param missing the defects, each with its remedy; empty if all is well
     */
    record Finding(String what, List<String> missing) {
        /** Copies the list. */
        Finding {
            missing = List.copyOf(missing);
        }

        /** The finding as text for operators, with a line for each thing that is missing. */
        String words() {
            StringBuilder text = new StringBuilder((missing.isEmpty() ? "ok    " : "NOT   ") + what);
            missing.forEach(sentence -> text.append("\n      ! ").append(sentence));
            return text.toString();
        }
    }

    private HostCheck() {}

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
        } else if (settings.server().changesServerOnOpen()) {
            findings.add(new Finding(
                    "server: not looked at; once its agent runs, hactl check " + group + " says what is missing",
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
            List<String> missing = new ArrayList<>();
            try {
                tls = Tls.load(settings.tls());
            } catch (SettingsException e) {
                missing.add(String.valueOf(e.getMessage()));
            }
            findings.add(new Finding("certificates", missing));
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
        for (int i = 1; i < LOOKS && (seen.problems().isEmpty() || seen.state() != ServerState.RUNNING); i++) {
            LockSupport.parkNanos(BETWEEN_LOOKS_NANOS);
            seen = engine.observe(LOOK);
        }
        List<String> missing = new ArrayList<>();
        if (seen.state() != ServerState.RUNNING) {
            missing.add("it is " + seen.state().name().toLowerCase(Locale.ROOT)
                    + (seen.detail().isEmpty() ? "" : ": " + seen.detail()) + " (start it, or mend what this says)");
        }
        missing.addAll(seen.fitness().obstacles());
        missing.addAll(seen.problems());
        return new Finding(
                "server" + (seen.version().isEmpty() ? "" : ", version " + seen.version())
                        + ", its settings and the agent's account",
                missing);
    }

    private static Finding stateDirectory(Path directory) {
        List<String> missing = new ArrayList<>();
        try {
            Path there = directory.toAbsolutePath();
            while (there != null && !Files.exists(there)) {
                there = there.getParent();
            }
            if (there == null || !Files.isDirectory(there) || !Files.isWritable(there)) {
                missing.add(there + " can't be written to (must belong to the agent's user)");
            } else if (Files.getFileStore(there).getUsableSpace() < LEAST_FREE_BYTES) {
                missing.add("its disk has less than " + (LEAST_FREE_BYTES >> 20) + " MB left (free space)");
            }
        } catch (IOException e) {
            missing.add("it can't be looked at: " + e);
        }
        return new Finding("state-directory " + directory, missing);
    }

    private static Finding port(String name, @Nullable Endpoint address) {
        if (address == null) {
            return new Finding(name + ": not wanted", List.of());
        }
        List<String> missing = new ArrayList<>();
        boolean taken = false;
        try (ServerSocket socket = new ServerSocket()) {
            socket.bind(new InetSocketAddress(address.host(), address.port()));
        } catch (IOException e) {
            // By a running agent, most likely: then it listens.
            taken = listens(address);
            if (!taken) {
                missing.add("can't listen there: " + e.getMessage()
                        + " (is it an address of this host, and the port free?)");
            }
        }
        return new Finding(name + " at " + address + (taken ? ", where somebody listens already" : ""), missing);
    }

    private static Finding master(Endpoint master, @Nullable Tls tls, Identity identity) {
        String problem = !listens(master)
                ? "no connection within " + CONNECT_LIMIT_MILLIS
                        + " ms (is ha-master running there, and the port open in every firewall between?)"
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
