package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.jspecify.annotations.Nullable;

/**
 * Runs the server's utility programs as child processes. They run at the lowest priority, because the agent's priority
 * may be higher than the database's.
 */
public final class ExternalTools {
    private static final List<String> NICE = List.of("nice", "-n", "39");
    private static final long VERSION_TIMEOUT_NANOS = 10_000_000_000L;
    private static final int TAIL_BYTES = 600;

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
        for (Path candidate : candidates(name)) {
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

    private List<Path> candidates(String name) {
        List<Path> found = new ArrayList<>();
        if (directory != null) {
            found.add(directory.resolve(name));
        }
        String path = System.getenv("PATH");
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
            Process process = new ProcessBuilder(program.toString(), "--version")
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile())
                    .start();
            await(process, program.getFileName() + " --version", System.nanoTime() + VERSION_TIMEOUT_NANOS);
            return Files.readString(output, StandardCharsets.ISO_8859_1).strip();
        } catch (IOException e) {
            return String.valueOf(e.getMessage());
        } finally {
            deleteQuietly(output);
        }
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
    public static void run(String operation, List<String> command, Path output, long deadlineNanos)
            throws EngineException {
        Path errorLog = createTempFile("stderr");
        String name = String.valueOf(Path.of(command.get(0)).getFileName());
        try {
            Process process = new ProcessBuilder(atLowPriority(command))
                    .redirectInput(
                            ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                    .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()))
                    .redirectError(errorLog.toFile())
                    .start();
            int exitCode = await(process, operation + ": " + name, deadlineNanos);
            if (exitCode != 0) {
                throw new EngineException(
                        operation + ": " + name + " exited with code " + exitCode + ": " + tail(errorLog));
            }
        } catch (IOException e) {
            throw new EngineException(operation + ": " + name + ": " + e.getMessage(), e);
        } finally {
            deleteQuietly(errorLog);
        }
    }

    /**
     * Runs a configured command in the shell, at the agent's priority. Messages omit the command, because it may
     * contain a password.
     *
     * @param operation identifies the command in messages
     * @throws EngineException as {@link #run}
     */
    static void runShell(String operation, String command, long deadlineNanos) throws EngineException {
        Path output = createTempFile("command");
        try {
            Process process = new ProcessBuilder("/bin/sh", "-c", command)
                    .redirectInput(
                            ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile())
                    .start();
            int exitCode = await(process, operation, deadlineNanos);
            if (exitCode != 0) {
                throw new EngineException(operation + " exited with code " + exitCode + ": " + tail(output));
            }
        } catch (IOException e) {
            throw new EngineException(operation + ": " + e.getMessage(), e);
        } finally {
            deleteQuietly(output);
        }
    }

    /** Waits for the process and returns its exit code. On timeout, kills it and throws. */
    static int await(Process process, String description, long deadlineNanos) throws EngineException {
        try {
            if (process.waitFor(Math.max(0, deadlineNanos - System.nanoTime()), TimeUnit.NANOSECONDS)) {
                return process.exitValue();
            }
            process.destroyForcibly();
            throw new EngineException(description + " timed out");
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
            throw new EngineException(description + ": the agent is being stopped", e);
        }
    }

    static Path createTempFile(String purpose) throws EngineException {
        try {
            return Files.createTempFile("ha-agent-" + purpose + "-", ".txt");
        } catch (IOException e) {
            throw new EngineException("cannot create a temporary file: " + e.getMessage(), e);
        }
    }

    /** The end of a program's output file, on one line. */
    static String tail(Path file) throws IOException {
        try (RandomAccessFile input = new RandomAccessFile(file.toFile(), "r")) {
            long from = Math.max(0, input.length() - TAIL_BYTES);
            byte[] tail = new byte[(int) (input.length() - from)];
            input.seek(from);
            input.readFully(tail);
            return new String(tail, StandardCharsets.UTF_8).strip().replaceAll("\\s*\\n\\s*", "; ");
        }
    }

    /** Deletes a temporary file of the agent, on a best-effort basis. */
    public static void deleteQuietly(Path file) {
        if (file.toFile().exists() && !file.toFile().delete()) {
            file.toFile().deleteOnExit();
        }
    }
}
