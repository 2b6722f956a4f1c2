package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.agent.engine.disk.DurableFiles;

/**
 * Hands the lease on from an agent that stops in good order to the next agent. The lease's end is stored as the machine's uptime.
 * That is a monotonic clock that all processes share, and that goes on while the machine is suspended. For one thread.
 */
final class LeaseHandoverFile {
    private static final Path UPTIME = Path.of("/proc/uptime");

    /** The uptime is told in hundredths of a second. */
    private static final long RESOLUTION_NANOS = 10_000_000;

    private final Path file;
    private final Clock uptime;

    /** Nanoseconds since the machine's boot, suspended times among them. */
    interface Clock {
        long nanos() throws IOException;
    }

    /**
     * Keeps the lease's file in the given directory.
     *
     * @param directory the directory, which must exist
     */
    LeaseHandoverFile(Path directory) {
        this(directory, LeaseHandoverFile::uptimeNanos);
    }

    LeaseHandoverFile(Path directory, Clock uptime) {
        this.file = directory.resolve("lease-handover");
        this.uptime = uptime;
    }

    /** Leaves the lease behind for the next agent. Needs no sync: the server that holds the lease doesn't outlive the machine either. */
    void write(long remainingNanos) throws IOException {
        String endUptime = (uptime.nanos() + remainingNanos - RESOLUTION_NANOS) + "\n";
        try (FileChannel channel = DurableFiles.recreate(file)) {
            channel.write(ByteBuffer.wrap(endUptime.getBytes(StandardCharsets.US_ASCII)));
        }
    }

    /**
     * Takes over the lease that was left; it can be taken only once.
     *
     * @param maxLeaseNanos the longest possible lease; a longer lease is from another boot
     * @return how long the lease still runs, 0 or less if it is over; {@link Long#MIN_VALUE} if none was left
     */
    long consume(long maxLeaseNanos) throws IOException {
        if (!Files.exists(file)) {
            return Long.MIN_VALUE;
        }
        String text = Files.readString(file).strip();
        Files.delete(file);
        try {
            long remaining = Long.parseLong(text) - uptime.nanos();
            return remaining > maxLeaseNanos ? 0 : remaining;
        } catch (NumberFormatException e) {
            // Half written: whoever wrote it held a permission that can't be told any more.
            return 0;
        }
    }

    private static long uptimeNanos() throws IOException {
        String first = Files.readString(UPTIME).split(" ", 2)[0];
        return new BigDecimal(first).movePointRight(9).longValueExact();
    }
}
