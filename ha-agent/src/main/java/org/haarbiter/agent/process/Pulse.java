package org.haarbiter.agent.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Tells a server that is slow to answer from one that hangs: by the processor time that it gets meanwhile, and by how crowded the
 * machine is, on which the agent has to wait for its turn as well. One thread.
 */
public final class Pulse {
    /** Of one processor: a server at rest gets less for its own upkeep. */
    private static final int WORKING_PERCENT = 5;

    /** So much of the last ten seconds somebody had to wait for a processor. */
    private static final double CROWDED_PERCENT = 50;

    /** How many times as long a server may be silent there: what it does may not have had its turn yet. */
    private static final int CROWDED_FACTOR = 3;

    private static final Path PRESSURE = Path.of("/proc/pressure/cpu");
    private static final String SHARE = "some avg10=";

    private String instance = "";
    private long askedNanos;
    private long processorMillis = -1;

    /** A question goes to this server now. */
    public void asked(WatchedProcess server, long nowNanos) {
        instance = server.instance();
        askedNanos = nowNanos;
        processorMillis = server.processorMillis();
    }

    /**
     * How long the server may be silent before it counts as hung, in ms.
     *
     * @param hungMillis where it does nothing
     * @param busyMillis where it is at work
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
