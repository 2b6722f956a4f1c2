package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads process statistics from {@code /proc}. */
public final class ProcessStats {
    /** The kernel reports CPU time in clock ticks of 10 ms (USER_HZ is 100), regardless of its internal tick rate. */
    private static final double TICK_SECONDS = 0.01;

    private ProcessStats() {}

    /** The CPU time that a process has used since it started. */
    public static double cpuSeconds(long pid) throws IOException {
        String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
        // The command name in parentheses may contain spaces. Counted from after it, utime is field 12 and stime field
        // 13.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
        return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) * TICK_SECONDS;
    }

    /** The current resident set size of a process. */
    public static long residentMegabytes(long pid) throws IOException {
        return status(pid, "VmRSS:") / 1024;
    }

    /** The peak resident set size of a process. */
    public static long peakResidentMegabytes(long pid) throws IOException {
        return status(pid, "VmHWM:") / 1024;
    }

    /** The number of threads that a process has now. */
    public static long threads(long pid) throws IOException {
        return status(pid, "Threads:");
    }

    private static long status(long pid, String key) throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc", Long.toString(pid), "status"))) {
            if (line.startsWith(key)) {
                return Long.parseLong(line.replaceAll("[^0-9]", ""));
            }
        }
        throw new IOException("/proc/" + pid + "/status has no " + key + " line, because the process has exited");
    }
}
