package org.haarbiter.dns.zonefile;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/** The command that makes the DNS server reload the file. Thread-safe; runs are serialized. */
final class ReloadCommand {

    private static final int MAX_QUOTED_BYTES = 300;

    private final List<String> command;
    private final Duration timeout;

    /**
     * Creates the command without running it.
     *
     * @param command the program and its arguments; empty for no command
     */
    ReloadCommand(List<String> command, Duration timeout) {
        this.command = List.copyOf(command);
        this.timeout = timeout;
    }

    /** Runs the command. Returns an error message, or null on success. */
    synchronized @Nullable String run() {
        if (command.isEmpty()) {
            return null;
        }
        String description = "reload-command '" + String.join(" ", command) + "'";
        Path output = null;
        Process process = null;
        try {
            // Redirect to a file: it needs no reader thread, and a child that outlives the command cannot block this
            // call.
            output = Files.createTempFile("ha-arbiter-reload", ".out");
            process = new ProcessBuilder(command)
                    .redirectInput(
                            ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile())
                    .start();
            if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                return description + " timed out after " + timeout.toMillis()
                        + " ms and was killed: find out why it hangs, or raise reload-timeout-millis";
            }
            return process.exitValue() == 0
                    ? null
                    : description + " exited with code " + process.exitValue() + ": " + readExcerpt(output)
                            + " (run it as ha-master's user to see why)";
        } catch (IOException e) {
            return description + " cannot be run: " + ErrorText.of(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return description + " was interrupted: this process is stopping";
        } finally {
            if (process != null) {
                process.descendants().forEach(ProcessHandle::destroyForcibly);
                process.destroyForcibly();
            }
            delete(output);
        }
    }

    private static String readExcerpt(Path output) throws IOException {
        try (InputStream in = Files.newInputStream(output)) {
            String text = new String(in.readNBytes(MAX_QUOTED_BYTES), StandardCharsets.UTF_8).strip();
            return text.isEmpty() ? "no output" : text.replaceAll("\\s+", " ");
        }
    }

    private static void delete(@Nullable Path output) {
        try {
            if (output != null) {
                Files.deleteIfExists(output);
            }
        } catch (IOException e) {
            output.toFile().deleteOnExit();
        }
    }

    /** Checks whether the command is executable, without running it. Returns the error, or null if none is found. */
    @Nullable
    String checkExecutable() {
        if (command.isEmpty()) {
            return null;
        }
        String program = command.get(0);
        if (program.indexOf('/') >= 0) {
            return Files.isExecutable(Path.of(program)) ? null : notFoundMessage(program, "an executable file");
        }
        String path = System.getenv("PATH");
        for (String directory : (path == null ? "" : path).split(":", -1)) {
            if (Files.isExecutable(Path.of(directory, program))) {
                return null;
            }
        }
        return notFoundMessage(program, "an executable in PATH, " + path);
    }

    private static String notFoundMessage(String program, String expected) {
        return "reload-command: '" + program + "' (must be " + expected + ")";
    }
}
