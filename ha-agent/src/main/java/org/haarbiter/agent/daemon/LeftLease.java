package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.agent.engine.disk.Durable;

/**
 * Hands the lease on from an agent that stops in good order to the next agent. The lease's end is stored as the machine's uptime.
 * That is a monotonic clock that all processes share, and that goes on while the machine is suspended. For one thread.
 */
final class LeftLease {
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
    LeftLease(Path directory) {
        this(directory, LeftLease::uptimeNanos);
    }

    LeftLease(Path directory, Clock uptime) {
        this.file = directory.resolve("permission-left");
        this.uptime = uptime;
    }

    /** Leaves the lease behind for the next agent. Needs no sync: the server that holds the lease doesn't outlive the machine either. */
    void leave(long remainingNanos) throws IOException {
        String ends = (uptime.nanos() + remainingNanos - RESOLUTION_NANOS) + "\n";
        try (FileChannel channel = Durable.anew(file)) {
            channel.write(ByteBuffer.wrap(ends.getBytes(StandardCharsets.US_ASCII)));
        }
    }

    /**
     * Takes over the lease that was left; it can be taken only once.
     *
     * @param longestNanos the longest possible lease; a longer lease is from another boot
     * @return how long the lease still runs, 0 or less if it is over; {@link Long#MIN_VALUE} if none was left
     */
    long take(long longestNanos) throws IOException {
        if (!Files.exists(file)) {
            return Long.MIN_VALUE;
        }
        String text = Files.readString(file).strip();
        Files.delete(file);
        try {
            long remaining = Long.parseLong(text) - uptime.nanos();
            return remaining > longestNanos ? 0 : remaining;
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
