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
    private static final long LOOK_MILLIS = 10;

    /** The limit of a hook's output. It is more than a hook needs, and keeps a runaway hook from filling the disk. */
    private static final long MOST_BYTES = 10L << 20;

    private static final int KEPT_BYTES = 2_000;
    private static final int KEPT_LINES = 10;

    /** The variables of this process's environment that a hook may need. Variables from a service manager are no business of hooks. */
    private static final List<String> PASSED_ON = List.of("PATH", "HOME", "LANG", "TZ");

    /**
     * How a hook's process ended.
     *
     * @param exitCode the exit code; -1 if the process was killed or couldn't be run
     * @param problem why the process didn't end well; empty if it did
     * @param output the last lines that the process wrote
     */
    record End(int exitCode, String problem, long millis, String output) {}

    private HookProcess() {}

    static End run(Path program, Map<String, String> environment, int limitMillis) throws InterruptedException {
        long begun = System.nanoTime();
        Path output = null;
        Process process = null;
        int exitCode = -1;
        String problem;
        String said = "";
        try {
            // Into a file: nobody has to read along, and a child that outlives the hook holds nothing up.
            output = Files.createTempFile("ha-arbiter-hook", ".out");
            ProcessBuilder builder = new ProcessBuilder(program.toString())
                    .redirectInput(
                            ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile());
            Map<String, String> told = builder.environment();
            told.keySet().retainAll(PASSED_ON);
            told.putAll(environment);
            process = builder.start();
            problem = await(process, output, begun, limitMillis);
            if (problem.isEmpty()) {
                exitCode = process.exitValue();
                problem = exitCode == 0 ? "" : "ended with exit code " + exitCode;
            }
            said = end(output);
        } catch (IOException e) {
            problem = "can't be run: " + e.getMessage();
        } finally {
            if (process != null) {
                process.descendants().forEach(ProcessHandle::destroyForcibly);
                process.destroyForcibly();
            }
            delete(output);
        }
        return new End(exitCode, problem, millisSince(begun), said);
    }

    /** Waits for the process. The result says why it has to be killed, and is empty if it ended by itself. */
    private static String await(Process process, Path output, long begun, int limitMillis)
            throws InterruptedException, IOException {
        while (!process.waitFor(LOOK_MILLIS, TimeUnit.MILLISECONDS)) {
            if (millisSince(begun) >= limitMillis) {
                return "hasn't ended after " + limitMillis + " ms and was killed";
            }
            if (Files.size(output) > MOST_BYTES) {
                return "wrote more than " + (MOST_BYTES >> 20) + " MB and was killed";
            }
        }
        return "";
    }

    private static long millisSince(long begun) {
        return (System.nanoTime() - begun) / 1_000_000;
    }

    private static String end(Path output) throws IOException {
        try (RandomAccessFile in = new RandomAccessFile(output.toFile(), "r")) {
            long from = Math.max(0, in.length() - KEPT_BYTES);
            in.seek(from);
            byte[] tail = new byte[(int) (in.length() - from)];
            in.readFully(tail);
            List<String> lines = new String(tail, StandardCharsets.UTF_8)
                    .lines()
                    .map(line -> line.replaceAll("\\p{Cntrl}", " ").stripTrailing())
                    .filter(line -> !line.isEmpty())
                    .toList();
            return String.join("\n", lines.subList(Math.max(0, lines.size() - KEPT_LINES), lines.size()));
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
