package org.haarbiter.agent.engine.mysql.truncation;

import com.sun.jna.Memory;
import com.sun.jna.Native;
import com.sun.jna.Pointer;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Decompresses with the system's libzstd, which dpkg, rpm and systemd depend on. A frame's window can be larger than
 * the agent's heap. Thread-safe.
 */
public final class Zstd {
    /** ZSTD_inBuffer and ZSTD_outBuffer: a pointer, a size and a position, of 64 bits each. */
    private static final int STRUCT_BYTES = 24;

    private static final int SIZE_OFFSET = 8;
    private static final int POSITION_OFFSET = 16;

    private static final @Nullable String LOAD_ERROR = load();

    private Zstd() {}

    private static @Nullable String load() {
        try {
            Native.register(Zstd.class, "libzstd.so.1");
            return null;
        } catch (UnsatisfiedLinkError e) {
            return "libzstd.so.1 cannot be loaded ("
                    + String.valueOf(e.getMessage()).lines().findFirst().orElse("") + ")";
        }
    }

    /** Why nothing can be decompressed; null if the library is loaded. */
    public static @Nullable String loadError() {
        return LOAD_ERROR;
    }

    /**
     * Decompresses the beginning of a frame, which may be incomplete.
     *
     * @param length at least 1
     * @return at most {@code maxBytes}
     * @throws IOException if the frame is damaged, or the library is missing
     */
    static byte[] decompressPrefix(byte[] source, int offset, int length, int maxBytes) throws IOException {
        if (LOAD_ERROR != null) {
            throw new IOException(LOAD_ERROR);
        }
        Pointer stream = ZSTD_createDStream();
        if (stream == null) {
            throw new IOException("there is no memory to decompress a transaction");
        }
        try (Memory input = buffer(length);
                Memory output = buffer(maxBytes)) {
            input.write(STRUCT_BYTES, source, offset, length);
            long result = ZSTD_decompressStream(stream, output, input);
            if (ZSTD_isError(result) != 0) {
                throw new IOException("a compressed transaction is damaged: " + ZSTD_getErrorName(result));
            }
            return output.getByteArray(STRUCT_BYTES, (int) output.getLong(POSITION_OFFSET));
        } finally {
            ZSTD_freeDStream(stream);
        }
    }

    /** A buffer's structure, followed by its data. */
    private static Memory buffer(int size) {
        Memory memory = new Memory((long) STRUCT_BYTES + size);
        memory.setPointer(0, memory.share(STRUCT_BYTES));
        memory.setLong(SIZE_OFFSET, size);
        memory.setLong(POSITION_OFFSET, 0);
        return memory;
    }

    private static native @Nullable Pointer ZSTD_createDStream();

    private static native long ZSTD_decompressStream(Pointer stream, Pointer output, Pointer input);

    private static native int ZSTD_isError(long result);

    private static native String ZSTD_getErrorName(long result);

    private static native void ZSTD_freeDStream(Pointer stream);
}
