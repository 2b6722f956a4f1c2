package org.haarbiter.agent.engine.mysql.client;

import java.io.EOFException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;

/**
 * Recognizes encrypted binary log files. The server's setting does not tell, because it may have changed since a file
 * was written.
 */
public final class BinlogEncryption {
    private static final int MYSQL_ENCRYPTED_MAGIC = 0xfd62696e;
    private static final int MAGIC_BYTES = 4;
    private static final int TYPE_OFFSET = 4;
    private static final int LENGTH_OFFSET = 9;

    /** The type of the event that follows the format description in an encrypted MariaDB log. */
    private static final int START_ENCRYPTION = 164;

    private BinlogEncryption() {}

    /** True if MySQL or MariaDB has encrypted this file. */
    public static boolean isEncrypted(Path log) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(log.toFile(), "r")) {
            if (file.readInt() == MYSQL_ENCRYPTED_MAGIC) {
                return true;
            }
            file.seek(MAGIC_BYTES + LENGTH_OFFSET);
            file.seek(MAGIC_BYTES + Integer.toUnsignedLong(Integer.reverseBytes(file.readInt())) + TYPE_OFFSET);
            return file.read() == START_ENCRYPTION;
        } catch (EOFException e) {
            return false;
        }
    }
}
