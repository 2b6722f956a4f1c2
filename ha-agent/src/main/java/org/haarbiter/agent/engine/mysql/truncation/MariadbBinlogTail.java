package org.haarbiter.agent.engine.mysql.truncation;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import org.haarbiter.agent.engine.mysql.client.BinlogEncryption;

/**
 * Examines the commits that wait at the end of a MariaDB server's binary log. Crash recovery removes them if each ends
 * with an XID event. If DDL, XA or a write to a non-transactional table follows one that does, the server refuses to
 * start.
 */
public final class MariadbBinlogTail {
    private static final int HEADER_BYTES = 19;
    private static final int TYPE_OFFSET = 4;
    private static final int LENGTH_OFFSET = 9;
    private static final int GTID = 162;

    /** The length of an XID event with a checksum. Any other event that ends a transaction is longer. */
    private static final int MAX_XID_BYTES = 31;

    private MariadbBinlogTail() {}

    /**
     * True if crash recovery would roll back everything from this offset on. An encrypted log shows only the lengths of
     * its events, so only its last transaction is examined. That finds all DDL, because nothing is logged behind a
     * statement that queues for its ack.
     *
     * @throws IOException if the file is unreadable or damaged
     */
    public static boolean isRemovable(Path log, long offset) throws IOException {
        ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        long withoutXid = 0;
        long length = 0;
        try (FileChannel file = FileChannel.open(log)) {
            long size = file.size();
            for (long at = offset; at < size; at += length) {
                int count = file.read(header.clear(), at);
                length = Integer.toUnsignedLong(header.getInt(LENGTH_OFFSET));
                if (count < HEADER_BYTES || length < HEADER_BYTES || at + length > size) {
                    throw new IOException("the event at " + at + " of " + log + " has an invalid length");
                }
                int type = Byte.toUnsignedInt(header.get(TYPE_OFFSET));
                withoutXid += type == GTID ? 1 : type == BinlogReader.XID ? -1 : 0;
            }
        }
        // A group that has filled its log waits after the rotation, so its commits precede the offset.
        if (length == 0) {
            return false;
        }
        return BinlogEncryption.isEncrypted(log) ? length <= MAX_XID_BYTES : withoutXid == 0;
    }
}
