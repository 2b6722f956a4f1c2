package org.haarbiter.master.raft;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;
import org.haarbiter.wire.FormatVersion;

/** The one file of a snapshot: a mark, the format version, the state's checksum and length, the state's bytes. */
final class SnapshotFile {
    static final String NAME = "state";

    private static final int MARK = 0x4841534e; // "HASN"
    private static final int HEAD_BYTES = 4 * Integer.BYTES;

    private SnapshotFile() {}

    /** Writes and syncs the file. */
    static void write(Path file, byte[] state) throws IOException {
        ByteBuffer head = ByteBuffer.allocate(HEAD_BYTES);
        head.putInt(MARK)
                .putInt(FormatVersion.CURRENT)
                .putInt(checksum(state))
                .putInt(state.length)
                .flip();
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            ByteBuffer[] parts = {head, ByteBuffer.wrap(state)};
            while (parts[1].hasRemaining() || parts[0].hasRemaining()) {
                channel.write(parts);
            }
            channel.force(true);
        }
    }

    /**
     * Reads the state's bytes back from the file.
     *
     * @throws IOException also when the file is damaged, or has another format version
     */
    static byte[] read(Path file) throws IOException {
        byte[] all = Files.readAllBytes(file);
        if (all.length < HEAD_BYTES) {
            throw new IOException(
                    "the snapshot " + file + " has " + all.length + " bytes (must be at least " + HEAD_BYTES + ")");
        }
        ByteBuffer bytes = ByteBuffer.wrap(all);
        if (bytes.getInt() != MARK) {
            throw new IOException("the file " + file + " is not a snapshot");
        }
        int version = bytes.getInt();
        if (version != FormatVersion.CURRENT) {
            throw new IOException(FormatVersion.dataMismatch("the snapshot " + file, version));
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
            throw new IOException("the snapshot " + file + " is damaged: its checksum does not fit");
        }
        return state;
    }

    private static int checksum(byte[] state) {
        CRC32C sum = new CRC32C();
        sum.update(state);
        return (int) sum.getValue();
    }
}
