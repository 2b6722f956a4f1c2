package org.haarbiter.agent.engine.disk;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.UUID;

/** Measures how long a disk takes to flush what is appended to a log. */
public final class FlushTimer {
    private static final int SAMPLES = 5;
    private static final int BLOCK_BYTES = 4096;

    private FlushTimer() {}

    /**
     * The median time of a few flushes, in ms. Blocks for as long as the disk does. The JDK unlinks the temporary file
     * as soon as it is open, so a backup does not find it.
     */
    public static double medianMillis(Path directory) throws IOException {
        long[] nanos = new long[SAMPLES];
        Path file = directory.resolve(".ha-arbiter-" + UUID.randomUUID());
        try (FileChannel channel = FileChannel.open(file, CREATE_NEW, WRITE, DELETE_ON_CLOSE)) {
            for (int i = 0; i < SAMPLES; i++) {
                channel.write(ByteBuffer.allocate(BLOCK_BYTES));
                long startNanos = System.nanoTime();
                channel.force(false);
                nanos[i] = System.nanoTime() - startNanos;
            }
        }
        Arrays.sort(nanos);
        return nanos[SAMPLES / 2] / 1e6;
    }
}
