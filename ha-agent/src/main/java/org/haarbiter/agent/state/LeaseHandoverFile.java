package org.haarbiter.agent.state;

import java.io.IOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Leases;

/**
 * Hands over the lease from a gracefully stopping agent to the next one. It is counted from the system uptime, a
 * monotonic clock that all processes share and that advances during suspend. Not thread-safe.
 */
public final class LeaseHandoverFile {
    private static final Path UPTIME = Path.of("/proc/uptime");

    /** The kernel reports uptime in hundredths of a second. */
    private static final long RESOLUTION_NANOS = 10_000_000;

    private static final int FIELDS = 5;

    private final Path file;
    private final Clock uptime;

    /**
     * What the previous agent has left.
     *
     * @param remainingNanos the remaining lease time, 0 or less if it has expired; {@link Long#MIN_VALUE} if none was
     *     stored since the boot
     * @param fenceGraceNanos see {@link org.haarbiter.agent.core.AgentCore#handoverGraceNanos}
     * @param restartId see {@link org.haarbiter.agent.core.AgentCore#restartId}
     */
    public record Handover(long remainingNanos, long fenceGraceNanos, long restartId) {
        private static final Handover NONE = new Handover(Long.MIN_VALUE, 0, 0);
        private static final Handover EXPIRED = new Handover(0, 0, 0);
    }

    /** Nanoseconds since boot, including time spent suspended. */
    public interface Clock {
        long nanos() throws IOException;
    }

    /**
     * Uses a file in the given directory.
     *
     * @param directory the directory, which must exist
     */
    public LeaseHandoverFile(Path directory) {
        this(directory, LeaseHandoverFile::uptimeNanos);
    }

    public LeaseHandoverFile(Path directory, Clock uptime) {
        this.file = directory.resolve("lease-handover");
        this.uptime = uptime;
    }

    /**
     * Stores the lease for the next agent. No sync is needed: a host crash also stops the server that holds the lease.
     */
    public void write(long remainingNanos, long fenceGraceNanos, long restartId) throws IOException {
        String line = ServerProcess.BOOT_ID + " " + uptime.nanos() + " " + (remainingNanos - RESOLUTION_NANOS) + " "
                + fenceGraceNanos + " " + restartId + "\n";
        try (FileChannel channel = DurableFiles.recreate(file)) {
            channel.write(ByteBuffer.wrap(line.getBytes(StandardCharsets.US_ASCII)));
        }
    }

    /** {@linkplain #read Reads} and deletes the stored lease. */
    public Handover consume(long leaseMillis) throws IOException {
        Handover handover = read(leaseMillis);
        Files.deleteIfExists(file);
        return handover;
    }

    /**
     * Reads the stored lease.
     *
     * @param leaseMillis the next agent's lease duration, which a reload may have shortened
     */
    public Handover read(long leaseMillis) throws IOException {
        if (!Files.exists(file)) {
            return Handover.NONE;
        }
        String line = Files.readString(file);
        String[] fields = line.strip().split(" ", FIELDS);
        if (fields.length < FIELDS || !line.endsWith("\n")) {
            // Partially written: the previous agent held a lease whose expiry is unknown.
            return Handover.EXPIRED;
        }
        if (!fields[0].equals(ServerProcess.BOOT_ID)) {
            // The server that held the lease is gone. An expired lease would have its successor killed while it starts.
            return Handover.NONE;
        }
        try {
            long elapsed = uptime.nanos() - Long.parseLong(fields[1]);
            long restartId = Long.parseLong(fields[4]);
            long maxNanos = (restartId == 0 ? leaseMillis : Leases.restartMillis(leaseMillis)) * 1_000_000;
            return elapsed < 0
                    ? Handover.EXPIRED
                    : new Handover(
                            Math.min(Long.parseLong(fields[2]) - elapsed, maxNanos),
                            Long.parseLong(fields[3]),
                            restartId);
        } catch (NumberFormatException e) {
            return Handover.EXPIRED;
        }
    }

    private static long uptimeNanos() throws IOException {
        String first = Files.readString(UPTIME).split(" ", 2)[0];
        return new BigDecimal(first).movePointRight(9).longValueExact();
    }
}
