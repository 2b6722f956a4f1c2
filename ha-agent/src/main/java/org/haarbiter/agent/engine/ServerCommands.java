package org.haarbiter.agent.engine;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.ChildProcesses;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * The shell commands through which the unprivileged agent acts on its server's host; each is null if it is not set. A
 * method throws {@link EngineException} if its command is not set, fails, or does not finish before the deadline
 * ({@link System#nanoTime}). Messages omit the command, because it may contain a password. Thread-safe.
 *
 * @param stopCommand stops the server and keeps it stopped
 * @param startCommand starts the server
 * @param configureCommand installs the settings on its standard input so that the server reads them last; empty input
 *     removes them
 */
public record ServerCommands(
        @Nullable String stopCommand,
        @Nullable String startCommand,
        @Nullable String configureCommand) {
    /** No commands. */
    public static final ServerCommands NONE = new ServerCommands(null, null, null);

    private static final int TAIL_BYTES = 600;

    /** Reads the commands from the {@code server} section, and records each error in it. */
    public static ServerCommands read(SettingsSection section) {
        String stop = section.has("stop-command") ? section.string("stop-command") : null;
        String start = section.has("start-command") ? section.string("start-command") : null;
        section.check(
                stop == null || start != null,
                "stop-command",
                String.valueOf(stop),
                "must be given together with start-command: a server that is stopped must be started again");
        return new ServerCommands(
                stop, start, section.has("configure-command") ? section.string("configure-command") : null);
    }

    /** Runs {@code stop-command}. */
    public void stop(long deadlineNanos) throws EngineException {
        run("server.stop-command", stopCommand, "", deadlineNanos);
    }

    /** Runs {@code start-command}. The server may not accept connections yet when it returns. */
    public void start(long deadlineNanos) throws EngineException {
        run("server.start-command", startCommand, "", deadlineNanos);
    }

    /** Runs {@code configure-command} with these configuration lines; no lines remove the installed ones. */
    public void configure(List<String> lines, long deadlineNanos) throws EngineException {
        run(
                "server.configure-command",
                configureCommand,
                lines.isEmpty() ? "" : String.join("\n", lines) + "\n",
                deadlineNanos);
    }

    /**
     * Runs one of the commands at the agent's priority.
     *
     * @param operation identifies the command in messages
     */
    public static void run(String operation, @Nullable String command, String input, long deadlineNanos)
            throws EngineException {
        if (command == null) {
            throw new EngineException(operation + " is not set in the agent's settings");
        }
        // Files instead of pipes: a started server inherits them, and a command need not read its input.
        try (TempFile stdin = new TempFile();
                TempFile output = new TempFile()) {
            Files.writeString(stdin.path, input);
            Process process = ChildProcesses.start(new ProcessBuilder("/bin/sh", "-c", command)
                    .redirectInput(stdin.path.toFile())
                    .redirectErrorStream(true)
                    .redirectOutput(output.path.toFile()));
            int exitCode = await(process, operation, deadlineNanos);
            if (exitCode != 0) {
                throw new EngineException(operation + " exited with code " + exitCode + ": " + tail(output.path));
            }
        } catch (IOException e) {
            throw new EngineException(operation + ": " + ErrorText.of(e), e);
        }
    }

    /** Waits for the process and returns its exit code. On timeout, kills it and throws. */
    public static int await(Process process, String description, long deadlineNanos) throws EngineException {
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

    /** The end of a program's output file, on one line. */
    public static String tail(Path file) throws IOException {
        try (RandomAccessFile input = new RandomAccessFile(file.toFile(), "r")) {
            long from = Math.max(0, input.length() - TAIL_BYTES);
            byte[] tail = new byte[(int) (input.length() - from)];
            input.seek(from);
            input.readFully(tail);
            return new String(tail, StandardCharsets.UTF_8).strip().replaceAll("\\s*\\n\\s*", "; ");
        }
    }

    private static final class TempFile implements AutoCloseable {
        final Path path;

        TempFile() throws IOException {
            path = Files.createTempFile("ha-agent-command-", ".txt");
        }

        @Override
        public void close() throws IOException {
            Files.deleteIfExists(path);
        }
    }
}
