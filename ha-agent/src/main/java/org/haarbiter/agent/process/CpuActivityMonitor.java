package org.haarbiter.agent.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.common.model.report.StateCause;

/**
 * Decides how long a server may leave a request unanswered, from what its process is doing. A server that works or
 * waits is slow, not hung. Confined to one thread.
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

    /** Stack traces of a large server take longer than any query that the busy timeout allows for. */
    private static final int DEBUGGER_FACTOR = 3;

    private final int probeTimeoutMillis;
    private final int busyTimeoutMillis;
    private final int diskTimeoutMillis;

    private String instance = "";
    private long requestedNanos;
    private long cpuNanos = -1;
    /**
     * The longest timeout that has applied to this request. A server needs a moment to respond once its wait is over.
     */
    private long longestTimeoutMillis;

    private StateCause cause = StateCause.OTHER;

    // The CPU time at the latest sample, and when it was first seen.
    private long sampledCpuNanos = -1;
    private long idleSinceNanos;

    /** Creates a monitor with the timeouts that {@link org.haarbiter.agent.engine.ServerTimeouts} describes. */
    public CpuActivityMonitor(int probeTimeoutMillis, int busyTimeoutMillis, int diskTimeoutMillis) {
        this.probeTimeoutMillis = probeTimeoutMillis;
        this.busyTimeoutMillis = busyTimeoutMillis;
        this.diskTimeoutMillis = diskTimeoutMillis;
    }

    /** Records that a request is being sent to this server. */
    public void onRequest(WatchedProcess server, long nowNanos) {
        instance = server.instance();
        requestedNanos = nowNanos;
        cpuNanos = server.cpuNanos();
        longestTimeoutMillis = 0;
        cause = StateCause.OTHER;
        sampledCpuNanos = cpuNanos;
        idleSinceNanos = nowNanos;
    }

    /**
     * Samples the CPU time of a server that has not responded yet. Returns for how long it is known to have used none
     * at all, in ms.
     */
    public long idleMillis(WatchedProcess server, long nowNanos) {
        long currentNanos = server.cpuNanos();
        if (currentNanos < 0 || currentNanos != sampledCpuNanos) {
            sampledCpuNanos = currentNanos;
            idleSinceNanos = nowNanos;
        }
        return (nowNanos - idleSinceNanos) / 1_000_000;
    }

    /**
     * How long the server may leave the request unanswered before it counts as hung, in ms.
     *
     * @param maySleep see {@link org.haarbiter.agent.engine.probe.ServerProbe#maySleep}
     */
    public long timeoutMillis(WatchedProcess server, boolean maySleep, long nowNanos) {
        longestTimeoutMillis = Math.max(longestTimeoutMillis, currentTimeoutMillis(server, maySleep, nowNanos));
        return Math.max(probeTimeoutMillis, longestTimeoutMillis);
    }

    /** What {@link #timeoutMillis} has found to hold the process up since the request. */
    public StateCause cause() {
        return cause;
    }

    private long currentTimeoutMillis(WatchedProcess server, boolean maySleep, long nowNanos) {
        if (server.isTraced()) {
            cause = StateCause.FROZEN;
            return (long) DEBUGGER_FACTOR * busyTimeoutMillis;
        }
        if (server.isFrozen()) {
            cause = StateCause.FROZEN;
            return probeTimeoutMillis;
        }
        boolean busy = server.instance().equals(instance)
                && cpuNanos >= 0
                && (server.cpuNanos() - cpuNanos) * 100 > (nowNanos - requestedNanos) * BUSY_PERCENT;
        if (server.waitsForDisk()) {
            // A busy server may be waiting for the I/O of a statement.
            cause = busy ? cause : StateCause.DISK;
            return busy ? Math.max(busyTimeoutMillis, diskTimeoutMillis) : diskTimeoutMillis;
        }
        if (busy || maySleep) {
            return busyTimeoutMillis;
        }
        return isHostOverloaded()
                ? Math.min(busyTimeoutMillis, OVERLOAD_FACTOR * probeTimeoutMillis)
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
