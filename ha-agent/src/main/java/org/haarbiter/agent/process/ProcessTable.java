package org.haarbiter.agent.process;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Reads facts about processes from {@code /proc} that need no privileges. All pids are those of the agent's namespace.
 * Stateless.
 */
public final class ProcessTable {
    private static final Pattern LOADER = Pattern.compile("ld[-.].*so[.0-9]*");

    /** A server may rewrite its command line into one string with spaces, as Redis does. */
    private static final Pattern SEPARATOR = Pattern.compile("[\0 ]");

    private ProcessTable() {}

    /**
     * True if the process executes a program whose file name matches. A wrapper that merely has the name among its
     * arguments does not match. False if there is no such process.
     */
    public static boolean isRunning(int pid, Pattern program) {
        try {
            String commandLine = read(pid, "cmdline");
            if (commandLine.isEmpty()) {
                // A kernel thread, or a process that is exiting.
                return false;
            }
            String name = read(pid, "comm").strip();
            String[] args = SEPARATOR.split(commandLine, -1);
            // The kernel names the process of a script after the script, which is its interpreter's first argument.
            boolean isScript = args.length > 1 && fileName(args[1]).equals(name);
            if (!isScript && program.matcher(name).matches()) {
                return true;
            }
            if (!LOADER.matcher(fileName(args[0])).matches()) {
                return program.matcher(fileName(args[0])).matches();
            }
            for (String arg : args) {
                if (program.matcher(fileName(arg)).matches()) {
                    return true;
                }
            }
            return false;
        } catch (IOException e) {
            // The process has exited, or is hidden from the agent.
            return false;
        }
    }

    /** The pids of all visible processes for which {@link #isRunning} is true. */
    static List<Integer> findRunning(Pattern program) throws IOException {
        List<Integer> pids = new ArrayList<>();
        try (DirectoryStream<Path> processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
            for (Path process : processes) {
                int pid = Integer.parseInt(process.getFileName().toString());
                if (isRunning(pid, program)) {
                    pids.add(pid);
                }
            }
        } catch (DirectoryIteratorException e) {
            throw new IOException("cannot list /proc: " + e.getMessage(), e);
        }
        return pids;
    }

    /**
     * The pid that the process has in its own pid namespace, which is the one that it reports.
     *
     * @throws IOException if there is no such process
     */
    public static int namespacePid(int pid) throws IOException {
        return read(pid, "status")
                .lines()
                .filter(line -> line.startsWith("NSpid:"))
                .map(line -> Integer.parseInt(line.substring(line.lastIndexOf('\t') + 1)))
                .findFirst()
                .orElse(pid);
    }

    /**
     * The time since the process started, in ms with a resolution of 10 ms.
     *
     * @throws IOException if there is no such process
     */
    public static long ageMillis(int pid) throws IOException {
        byte[] text = Files.readAllBytes(file(pid, "stat"));
        ProcStat stat = new ProcStat();
        if (!stat.parse(ByteBuffer.wrap(text), text.length)) {
            throw new IOException("cannot parse " + file(pid, "stat"));
        }
        String uptimeSeconds = Files.readString(Path.of("/proc/uptime")).split(" ", 2)[0];
        long uptimeMillis = Math.round(Double.parseDouble(uptimeSeconds) * 1_000);
        // A container may virtualize the uptime, but not the start time.
        return Math.max(0, uptimeMillis - stat.startTicks() * ServerProcess.TICK_MILLIS);
    }

    static Path file(int pid, String name) {
        return Path.of("/proc/" + pid + "/" + name);
    }

    private static String read(int pid, String name) throws IOException {
        return Files.readString(file(pid, name), StandardCharsets.ISO_8859_1);
    }

    private static String fileName(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    /** True if this process is outside the host's pid namespace, whose inode the kernel fixes (PROC_PID_INIT_INO). */
    static boolean isInContainer() {
        try {
            return !Files.readSymbolicLink(Path.of("/proc/self/ns/pid"))
                    .toString()
                    .equals("pid:[4026531836]");
        } catch (IOException e) {
            // The kernel has no pid namespaces.
            return false;
        }
    }

    /** True if this process has an effective capability, given its number in capabilities(7). */
    static boolean hasCapability(int number) throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/self/status"))) {
            if (line.startsWith("CapEff:")) {
                return (Long.parseUnsignedLong(
                                        line.substring("CapEff:".length()).strip(), 16)
                                & (1L << number))
                        != 0;
            }
        }
        throw new IOException("/proc/self/status has no field CapEff");
    }
}
