package org.haarbiter.agent.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Tells a slow server from a hung one. It judges by the processor time that the server gets meanwhile, and by how crowded the
 * machine is. On a crowded machine the agent has to wait for its turn as well. One thread.
 */
public final class CpuActivityMonitor {
    /** The share of one processor from which a server counts as working. An idle server uses less for its own upkeep. */
    private static final int BUSY_PERCENT = 5;

    /** The machine counts as crowded if some task waited for a processor during this share of the last ten seconds. */
    private static final double OVERLOAD_PERCENT = 50;

    /** The factor by which a server may be silent longer on a crowded machine: it may not have had its turn yet. */
    private static final int OVERLOAD_FACTOR = 3;

    private static final Path CPU_PRESSURE_FILE = Path.of("/proc/pressure/cpu");
    private static final String PRESSURE_PREFIX = "some avg10=";

    private String instance = "";
    private long requestedNanos;
    private long cpuMillis = -1;

    /** Notes that a request goes to this server now. */
    public void onRequest(WatchedProcess server, long nowNanos) {
        instance = server.instance();
        requestedNanos = nowNanos;
        cpuMillis = server.cpuMillis();
    }

    /**
     * How long the server may be silent before it counts as hung, in ms.
     *
     * @param probeTimeoutMillis the limit for a server that does nothing
     * @param busyTimeoutMillis the limit for a server that is working
     */
    public long timeoutMillis(WatchedProcess server, int probeTimeoutMillis, int busyTimeoutMillis, long nowNanos) {
        if (server.isStopped()) {
            return probeTimeoutMillis;
        }
        if (server.instance().equals(instance) && cpuMillis >= 0) {
            long usedCpuMillis = server.cpuMillis() - cpuMillis;
            if (usedCpuMillis * 100 * 1_000_000 >= (nowNanos - requestedNanos) * BUSY_PERCENT) {
                return Math.max(probeTimeoutMillis, busyTimeoutMillis);
            }
        }
        return isHostOverloaded()
                ? Math.max(probeTimeoutMillis, Math.min(busyTimeoutMillis, OVERLOAD_FACTOR * probeTimeoutMillis))
                : probeTimeoutMillis;
    }

    private static boolean isHostOverloaded() {
        try {
            return parsePressure(Files.readString(CPU_PRESSURE_FILE, StandardCharsets.US_ASCII)) >= OVERLOAD_PERCENT;
        } catch (IOException e) {
            // Not every kernel counts it: then the server is judged by its own work alone.
            return false;
        }
    }

    /** The percentage in the first line of {@code /proc/pressure/cpu}; 0 where there is none. */
    static double parsePressure(String pressure) {
        int start = pressure.indexOf(PRESSURE_PREFIX);
        int end = start < 0 ? -1 : pressure.indexOf(' ', start + PRESSURE_PREFIX.length());
        return end < 0 ? 0 : Double.parseDouble(pressure.substring(start + PRESSURE_PREFIX.length(), end));
    }
}
