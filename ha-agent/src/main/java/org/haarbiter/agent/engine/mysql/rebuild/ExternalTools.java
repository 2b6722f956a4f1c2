package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.mysql.checks.CheckRunner;
import org.haarbiter.agent.engine.mysql.checks.ProblemCollector;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.RebuildSettings;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.ChildProcesses;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/**
 * Runs the server's utility programs as child processes. They run at the lowest priority, because the agent's priority
 * may be higher than the database's.
 */
public final class ExternalTools {
    /**
     * Must be the first argument. Without it, {@code mysqlbinlog} exits on settings such as
     * {@code [client] default-character-set}.
     */
    static final String NO_DEFAULTS = "--no-defaults";

    private static final List<String> NICE = List.of("nice", "-n", "39");
    private static final Duration VERSION_TIMEOUT = Duration.ofSeconds(10);
    private static final int MAX_LINE_BYTES = 500;

    private final @Nullable Path directory;
    private final SqlDialect dialect;

    ExternalTools(@Nullable Path directory, SqlDialect dialect) {
        this.directory = directory;
        this.dialect = dialect;
    }

    /**
     * Locates a program. MariaDB installs links under MySQL's program names; for MySQL these are skipped.
     *
     * @throws EngineException if the program is not found; the message includes the setting for its directory
     */
    Path find(String name) throws EngineException {
        List<String> rejected = new ArrayList<>();
        for (Path candidate : candidates(name, System.getenv("PATH"))) {
            if (!Files.isExecutable(candidate)) {
                continue;
            }
            if (dialect == SqlDialect.MARIADB) {
                return candidate;
            }
            String version = version(candidate);
            if (!version.toLowerCase(Locale.ROOT).contains("mariadb")) {
                return candidate;
            }
            rejected.add(candidate + " reports '" + version + "'");
        }
        throw new EngineException("cannot find " + name + " of " + dialect.productName() + " in "
                + (directory == null ? "PATH" : directory + " or PATH")
                + (rejected.isEmpty() ? "" : " (" + String.join("; ", rejected) + ")")
                + ": install it on the agent's host, or set server.tools-directory");
    }

    /** Reports missing programs before a rebuild needs them. */
    public static void check(CheckRunner checks, RebuildSettings settings, SqlDialect dialect) throws MysqlException {
        checks.runAdvisory(
                "programs for a rebuild",
                (session, deadline, found) -> ProblemCollector.addIfAny(
                        found.problems(), missingToolsProblem(settings, dialect, System.getenv("PATH"))));
    }

    /**
     * The problem if the settings prepare for rebuilds, but a program that these need is not installed; otherwise null.
     */
    static @Nullable Problem missingToolsProblem(RebuildSettings settings, SqlDialect dialect, @Nullable String path) {
        boolean mariadb = dialect == SqlDialect.MARIADB;
        if (mariadb ? settings.backupPort() == 0 : settings.toolsDirectory() == null) {
            return null;
        }
        ExternalTools tools = new ExternalTools(settings.toolsDirectory(), dialect);
        List<String> missing = (mariadb
                        ? Stream.of("mariadb-backup", "mbstream", "mariadb-binlog")
                        : Stream.of("mysqlbinlog"))
                .filter(name -> tools.candidates(name, path).stream().noneMatch(Files::isExecutable))
                .toList();
        return missing.isEmpty()
                ? null
                : Problem.warning(
                        ProblemCode.REBUILD_TOOL_MISSING,
                        "A rebuild of this member" + (mariadb ? ", or from it, " : " ")
                                + "would fail, because the agent cannot find " + String.join(", ", missing) + ".",
                        "Install " + missing.get(0) + " in the server's version, or set server.tools-directory.");
    }

    private List<Path> candidates(String name, @Nullable String path) {
        List<Path> found = new ArrayList<>();
        if (directory != null) {
            found.add(directory.resolve(name));
        }

        for (String part : path == null ? new String[0] : path.split(":", -1)) {
            if (!part.isEmpty()) {
                found.add(Path.of(part, name));
            }
        }
        return found;
    }

    private static String version(Path program) throws EngineException {
        Path output = createTempFile("version");
        try {
            Process process = ChildProcesses.start(new ProcessBuilder(program.toString(), NO_DEFAULTS, "--version")
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile()));
            ServerCommands.await(
                    process,
                    program.getFileName() + " --version",
                    Deadline.after(VERSION_TIMEOUT).nanos());
            return Files.readString(output, StandardCharsets.ISO_8859_1).strip();
        } catch (IOException e) {
            return ErrorText.of(e);
        } finally {
            deleteQuietly(output);
        }
    }

    /** The options for a login to the server on this host: with TLS if it has that, and with any certificate. */
    List<String> localLoginOptions() {
        return dialect == SqlDialect.MARIADB
                ? List.of("--ssl", "--skip-ssl-verify-server-cert")
                : List.of("--get-server-public-key");
    }

    /** A command line at the lowest priority. */
    static List<String> atLowPriority(List<String> command) {
        List<String> fullCommand = new ArrayList<>(NICE);
        fullCommand.addAll(command);
        return fullCommand;
    }

    /**
     * Runs the command to completion and appends its output to a file.
     *
     * @throws EngineException if the command times out, or if it fails, with the tail of its error output
     */
    public static void run(String operation, List<String> command, Path output, Deadline deadline)
            throws EngineException {
        run(operation, command, Map.of(), output, deadline);
    }

    /** The same with additional environment variables, which other users cannot see. */
    static void run(
            String operation, List<String> command, Map<String, String> environment, Path output, Deadline deadline)
            throws EngineException {
        Path errorLog = createTempFile("stderr");
        String name = String.valueOf(Path.of(command.get(0)).getFileName());
        try {
            ProcessBuilder builder = new ProcessBuilder(atLowPriority(command));
            builder.environment().putAll(environment);
            Process process = ChildProcesses.start(builder.redirectInput(
                            ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                    .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()))
                    .redirectError(errorLog.toFile()));
            int exitCode = ServerCommands.await(process, operation + ": " + name, deadline.nanos());
            if (exitCode != 0) {
                throw new EngineException(operation + ": " + name + " exited with code " + exitCode + ": "
                        + ServerCommands.tail(errorLog));
            }
        } catch (IOException e) {
            throw new EngineException(operation + ": " + name + ": " + ErrorText.of(e), e);
        } finally {
            deleteQuietly(errorLog);
        }
    }

    /**
     * Runs the command, and passes the start of each line of its output to the reader.
     *
     * @param reader returns false to end the command
     * @throws EngineException if the command times out or fails before that
     */
    static void read(
            String operation,
            List<String> command,
            Map<String, String> environment,
            Predicate<String> reader,
            Deadline deadline)
            throws EngineException, IOException {
        Path errorLog = createTempFile("stderr");
        String name = operation + ": " + Path.of(command.get(0)).getFileName();
        ProcessBuilder builder = new ProcessBuilder(atLowPriority(command))
                .redirectInput(Path.of("/dev/null").toFile())
                .redirectError(errorLog.toFile());
        builder.environment().putAll(environment);
        try {
            Process process = ChildProcesses.start(builder);
            // A read from the pipe has no timeout. Unlike the process, its handle leaves the pipe open.
            CompletableFuture.delayedExecutor(deadline.remaining().toNanos(), TimeUnit.NANOSECONDS, Runnable::run)
                    .execute(process.toHandle()::destroyForcibly);
            try (InputStream output = process.getInputStream()) {
                if (!readLines(output, reader)) {
                    return;
                }
                if (deadline.hasPassed()) {
                    throw new EngineException(name + " timed out");
                }
                int exitCode = ServerCommands.await(process, name, deadline.nanos());
                if (exitCode != 0) {
                    throw new EngineException(
                            name + " exited with code " + exitCode + ": " + ServerCommands.tail(errorLog));
                }
            } finally {
                process.destroyForcibly();
            }
        } finally {
            deleteQuietly(errorLog);
        }
    }

    /** Returns false if the reader did. A line can be as long as a statement, so only its start is kept. */
    private static boolean readLines(InputStream input, Predicate<String> reader) throws IOException {
        byte[] chunk = new byte[1 << 16];
        byte[] line = new byte[MAX_LINE_BYTES];
        int length = 0;
        for (int count = input.read(chunk); count >= 0; count = input.read(chunk)) {
            for (int i = 0; i < count; i++) {
                if (chunk[i] == '\n') {
                    if (!reader.test(new String(line, 0, length, StandardCharsets.UTF_8))) {
                        return false;
                    }
                    length = 0;
                } else if (length < line.length) {
                    line[length++] = chunk[i];
                }
            }
        }
        return true;
    }

    static Path createTempFile(String purpose) throws EngineException {
        try {
            return Files.createTempFile("ha-agent-" + purpose + "-", ".txt");
        } catch (IOException e) {
            throw new EngineException("cannot create a temporary file: " + ErrorText.of(e), e);
        }
    }

    /** Deletes a temporary file of the agent, on a best-effort basis. */
    public static void deleteQuietly(Path file) {
        if (file.toFile().exists() && !file.toFile().delete()) {
            file.toFile().deleteOnExit();
        }
    }
}
