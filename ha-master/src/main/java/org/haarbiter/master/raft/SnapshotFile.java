package org.haarbiter.master.raft;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;

/**
 * The single file of a snapshot: a magic number, the state's checksum and length, and the state, which names its own
 * format version.
 */
final class SnapshotFile {
    static final String NAME = "state";

    private static final int MAGIC = 0x4841534e; // "HASN"
    private static final int HEADER_BYTES = 3 * Integer.BYTES;

    private SnapshotFile() {}

    /** Writes and syncs the file. */
    static void write(Path file, byte[] state) throws IOException {
        ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES);
        header.putInt(MAGIC).putInt(checksum(state)).putInt(state.length).flip();
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            ByteBuffer[] parts = {header, ByteBuffer.wrap(state)};
            while (parts[1].hasRemaining() || parts[0].hasRemaining()) {
                channel.write(parts);
            }
            channel.force(true);
        }
    }

    /**
     * Reads the state's bytes back from the file.
     *
     * @throws IOException also when the file is damaged
     */
    static byte[] read(Path file) throws IOException {
        byte[] content = Files.readAllBytes(file);
        if (content.length < HEADER_BYTES) {
            throw new IOException("the snapshot " + file + " has " + content.length + " bytes (must be at least "
                    + HEADER_BYTES + ")");
        }
        ByteBuffer bytes = ByteBuffer.wrap(content);
        if (bytes.getInt() != MAGIC) {
            throw new IOException("the file " + file + " is not a snapshot");
        }
        int expected = bytes.getInt();
        int length = bytes.getInt();
        if (length != bytes.remaining()) {
            throw new IOException("the snapshot " + file + " is damaged: it has " + bytes.remaining()
                    + " bytes of state (must be " + length + ")");
        }
        byte[] state = new byte[length];
        bytes.get(state);
        if (checksum(state) != expected) {
            throw new IOException("the snapshot " + file + " is damaged: its checksum does not match");
        }
        return state;
    }

    private static int checksum(byte[] state) {
        CRC32C crc = new CRC32C();
        crc.update(state);
        return (int) crc.getValue();
    }
}
