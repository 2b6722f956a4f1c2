package org.haarbiter.agent.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Tells a slow server from a hung one. It judges by the processor time that the server gets meanwhile, and by how crowded the
 * machine is. On a crowded machine the agent has to wait for its turn as well. One thread.
 */
public final class Pulse {
    /** The share of one processor from which a server counts as working. An idle server uses less for its own upkeep. */
    private static final int WORKING_PERCENT = 5;

    /** The machine counts as crowded if some task waited for a processor during this share of the last ten seconds. */
    private static final double CROWDED_PERCENT = 50;

    /** The factor by which a server may be silent longer on a crowded machine: it may not have had its turn yet. */
    private static final int CROWDED_FACTOR = 3;

    private static final Path PRESSURE = Path.of("/proc/pressure/cpu");
    private static final String SHARE = "some avg10=";

    private String instance = "";
    private long askedNanos;
    private long processorMillis = -1;

    /** Notes that a request goes to this server now. */
    public void asked(WatchedProcess server, long nowNanos) {
        instance = server.instance();
        askedNanos = nowNanos;
        processorMillis = server.processorMillis();
    }

    /**
     * How long the server may be silent before it counts as hung, in ms.
     *
     * @param hungMillis the limit for a server that does nothing
     * @param busyMillis the limit for a server that is working
     */
    public long limitMillis(WatchedProcess server, int hungMillis, int busyMillis, long nowNanos) {
        if (server.stopped()) {
            return hungMillis;
        }
        if (server.instance().equals(instance) && processorMillis >= 0) {
            long worked = server.processorMillis() - processorMillis;
            if (worked * 100 * 1_000_000 >= (nowNanos - askedNanos) * WORKING_PERCENT) {
                return Math.max(hungMillis, busyMillis);
            }
        }
        return crowded() ? Math.max(hungMillis, Math.min(busyMillis, CROWDED_FACTOR * hungMillis)) : hungMillis;
    }

    private static boolean crowded() {
        try {
            return share(Files.readString(PRESSURE, StandardCharsets.US_ASCII)) >= CROWDED_PERCENT;
        } catch (IOException e) {
            // Not every kernel counts it: then the server is judged by its own work alone.
            return false;
        }
    }

    /** The percentage in the first line of {@code /proc/pressure/cpu}; 0 where there is none. */
    static double share(String pressure) {
        int at = pressure.indexOf(SHARE);
        int end = at < 0 ? -1 : pressure.indexOf(' ', at + SHARE.length());
        return end < 0 ? 0 : Double.parseDouble(pressure.substring(at + SHARE.length(), end));
    }
}
