package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The figures that the kernel has about a process. */
public final class ProcessStats {
    /** The unit in which the kernel reports processor time to programs, whatever its own unit is. */
    private static final double TICK_SECONDS = 0.01;

    private ProcessStats() {}

    /** The processor time that a process has used since its start. */
    public static double cpuSeconds(long pid) throws IOException {
        String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
        // The name in brackets may hold blanks; after it come state, ..., utime (12th), stime (13th).
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
        return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) * TICK_SECONDS;
    }

    /** The memory that a process has in RAM now. */
    public static long residentMegabytes(long pid) throws IOException {
        return status(pid, "VmRSS:") / 1024;
    }

    /** The most memory that a process has had in RAM. */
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
        throw new IOException("/proc/" + pid + "/status has no " + key + " process " + pid + " has exited");
    }
}
