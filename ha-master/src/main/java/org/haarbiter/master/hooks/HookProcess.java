package org.haarbiter.master.hooks;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Runs one executable, without a shell, to its end or to the limit. */
final class HookProcess {
    private static final long POLL_MILLIS = 10;

    /** The limit of a hook's output. It is more than a hook needs, and keeps a runaway hook from filling the disk. */
    private static final long MAX_OUTPUT_BYTES = 10L << 20;

    private static final int TAIL_BYTES = 2_000;
    private static final int TAIL_LINES = 10;

    /** The variables of this process's environment that a hook may need. Variables from a service manager are no business of hooks. */
    private static final List<String> INHERITED_VARIABLES = List.of("PATH", "HOME", "LANG", "TZ");

    /**
     * How a hook's process ended.
     *
     * @param exitCode the exit code; -1 if the process was killed or couldn't be run
     * @param problem why the process didn't end well; empty if it did
     * @param output the last lines that the process wrote
     */
    record Result(int exitCode, String problem, long durationMillis, String output) {}

    private HookProcess() {}

    static Result run(Path program, Map<String, String> environment, int timeoutMillis) throws InterruptedException {
        long startNanos = System.nanoTime();
        Path output = null;
        Process process = null;
        int exitCode = -1;
        String problem;
        String outputTail = "";
        try {
            // Into a file: nobody has to read along, and a child that outlives the hook holds nothing up.
            output = Files.createTempFile("ha-arbiter-hook", ".out");
            ProcessBuilder builder = new ProcessBuilder(program.toString())
                    .redirectInput(
                            ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile());
            Map<String, String> childEnvironment = builder.environment();
            childEnvironment.keySet().retainAll(INHERITED_VARIABLES);
            childEnvironment.putAll(environment);
            process = builder.start();
            problem = await(process, output, startNanos, timeoutMillis);
            if (problem.isEmpty()) {
                exitCode = process.exitValue();
                problem = exitCode == 0 ? "" : "ended with exit code " + exitCode;
            }
            outputTail = readTail(output);
        } catch (IOException e) {
            problem = "can't be run: " + e.getMessage();
        } finally {
            if (process != null) {
                process.descendants().forEach(ProcessHandle::destroyForcibly);
                process.destroyForcibly();
            }
            delete(output);
        }
        return new Result(exitCode, problem, millisSince(startNanos), outputTail);
    }

    /** Waits for the process. The result says why it has to be killed, and is empty if it ended by itself. */
    private static String await(Process process, Path output, long startNanos, int timeoutMillis)
            throws InterruptedException, IOException {
        while (!process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
            if (millisSince(startNanos) >= timeoutMillis) {
                return "hasn't ended after " + timeoutMillis + " ms and was killed";
            }
            if (Files.size(output) > MAX_OUTPUT_BYTES) {
                return "wrote more than " + (MAX_OUTPUT_BYTES >> 20) + " MB and was killed";
            }
        }
        return "";
    }

    private static long millisSince(long startNanos) {
        return (System.nanoTime() - startNanos) / 1_000_000;
    }

    private static String readTail(Path output) throws IOException {
        try (RandomAccessFile in = new RandomAccessFile(output.toFile(), "r")) {
            long from = Math.max(0, in.length() - TAIL_BYTES);
            in.seek(from);
            byte[] tail = new byte[(int) (in.length() - from)];
            in.readFully(tail);
            List<String> lines = new String(tail, StandardCharsets.UTF_8)
                    .lines()
                    .map(line -> line.replaceAll("\\p{Cntrl}", " ").stripTrailing())
                    .filter(line -> !line.isEmpty())
                    .toList();
            return String.join("\n", lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size()));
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
}
