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
 * Hands over the lease from a gracefully stopping agent to the next one. The expiry is stored as system uptime, a
 * monotonic clock that all processes share and that advances during suspend. Not thread-safe.
 */
final class LeaseHandoverFile {
    private static final Path UPTIME = Path.of("/proc/uptime");

    /** The kernel reports uptime in hundredths of a second. */
    private static final long RESOLUTION_NANOS = 10_000_000;

    private final Path file;
    private final Clock uptime;

    /** Nanoseconds since boot, including time spent suspended. */
    interface Clock {
        long nanos() throws IOException;
    }

    /**
     * Uses a file in the given directory.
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

    /**
     * Stores the lease for the next agent. No sync is needed: a host crash also stops the server that holds the lease.
     */
    void write(long remainingNanos) throws IOException {
        String endUptime = (uptime.nanos() + remainingNanos - RESOLUTION_NANOS) + "\n";
        try (FileChannel channel = DurableFiles.recreate(file)) {
            channel.write(ByteBuffer.wrap(endUptime.getBytes(StandardCharsets.US_ASCII)));
        }
    }

    /**
     * Reads and deletes the stored lease.
     *
     * @param maxLeaseNanos the longest possible lease; a longer one is from another boot
     * @return the remaining lease time, 0 or less if it has expired; {@link Long#MIN_VALUE} if none was stored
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
            // Partially written: the previous agent held a lease whose expiry is unknown.
            return 0;
        }
    }

    private static long uptimeNanos() throws IOException {
        String first = Files.readString(UPTIME).split(" ", 2)[0];
        return new BigDecimal(first).movePointRight(9).longValueExact();
    }
}
