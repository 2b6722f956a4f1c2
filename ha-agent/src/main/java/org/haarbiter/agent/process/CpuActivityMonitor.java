package org.haarbiter.agent.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Distinguishes a slow server from a hung one, by the CPU time that it uses during a request and by the host's CPU
 * pressure. On an overloaded host the agent is delayed too. Confined to one thread.
 */
public final class CpuActivityMonitor {
    /** The share of one CPU from which a server counts as busy. An idle server's background work uses less. */
    private static final int BUSY_PERCENT = 5;

    /** The host counts as overloaded if some task waited for a CPU during this share of the last ten seconds. */
    private static final double OVERLOAD_PERCENT = 50;

    /**
     * The factor by which the timeout grows on an overloaded host, where the server may not have been scheduled yet.
     */
    private static final int OVERLOAD_FACTOR = 3;

    private static final Path CPU_PRESSURE_FILE = Path.of("/proc/pressure/cpu");
    private static final String PRESSURE_PREFIX = "some avg10=";

    private String instance = "";
    private long requestedNanos;
    private long cpuNanos = -1;

    // The latest sample since the request, and for how long the CPU time had been unchanged by then.
    private long sampledNanos;
    private long sampledCpuNanos = -1;
    private long idleNanos;

    /** Records that a request is being sent to this server. */
    public void onRequest(WatchedProcess server, long nowNanos) {
        instance = server.instance();
        requestedNanos = nowNanos;
        cpuNanos = server.cpuNanos();
        sampledNanos = nowNanos;
        sampledCpuNanos = cpuNanos;
        idleNanos = 0;
    }

    /**
     * Samples the CPU time of a server that has not responded yet. Returns true if it has used none at all for the
     * timeout, and is not waiting for a CPU or a disk.
     *
     * @param maxStepNanos the longest time between two calls that counts; the rest is a pause of this agent
     */
    public boolean isStalled(WatchedProcess server, long timeoutNanos, long maxStepNanos, long nowNanos) {
        long currentNanos = server.cpuNanos();
        boolean idle = currentNanos >= 0 && currentNanos == sampledCpuNanos;
        idleNanos = idle ? idleNanos + Math.min(nowNanos - sampledNanos, maxStepNanos) : 0;
        sampledNanos = nowNanos;
        sampledCpuNanos = currentNanos;
        // A thread may have run while the threads were being read.
        return idleNanos >= timeoutNanos && server.isBlocked() && server.cpuNanos() == currentNanos;
    }

    /**
     * How long the server may be unresponsive before it counts as hung, in ms.
     *
     * @param probeTimeoutMillis the timeout for an idle server
     * @param busyTimeoutMillis the timeout for a busy server
     */
    public long timeoutMillis(WatchedProcess server, int probeTimeoutMillis, int busyTimeoutMillis, long nowNanos) {
        if (server.isStopped()) {
            return probeTimeoutMillis;
        }
        if (server.instance().equals(instance) && cpuNanos >= 0) {
            if ((server.cpuNanos() - cpuNanos) * 100 >= (nowNanos - requestedNanos) * BUSY_PERCENT) {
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
            // Not every kernel reports CPU pressure; only the server's CPU time counts then.
            return false;
        }
    }

    /** The percentage in the first line of {@code /proc/pressure/cpu}; 0 if there is none. */
    static double parsePressure(String pressure) {
        int start = pressure.indexOf(PRESSURE_PREFIX);
        int end = start < 0 ? -1 : pressure.indexOf(' ', start + PRESSURE_PREFIX.length());
        return end < 0 ? 0 : Double.parseDouble(pressure.substring(start + PRESSURE_PREFIX.length(), end));
    }
}
