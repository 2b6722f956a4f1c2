package org.haarbiter.agent.engine.mysql.truncation;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.UUID;
import java.util.zip.CRC32;

/**
 * Reads the events of a MySQL binary log file in order, in constant memory, and checks their positions and checksums.
 * The accessors describe the current event, and throw {@link IndexOutOfBoundsException} if it is too short for its
 * type. Not thread-safe.
 */
final class BinlogReader implements AutoCloseable {
    static final int QUERY = 2;
    static final int FORMAT_DESCRIPTION = 15;
    static final int XID = 16;
    static final int TABLE_MAP = 19;
    static final int ROWS_QUERY = 29;
    static final int WRITE_ROWS = 30;
    static final int UPDATE_ROWS = 31;
    static final int DELETE_ROWS = 32;
    static final int GTID = 33;
    static final int XA_PREPARE = 38;
    static final int PARTIAL_UPDATE_ROWS = 39;
    static final int COMPRESSED_TRANSACTION = 40;

    private static final byte[] MAGIC = {(byte) 0xfe, 'b', 'i', 'n'};
    private static final int HEADER_BYTES = 19;
    private static final int FLAGS_OFFSET = 17;
    private static final int IN_USE_FLAG = 1;
    private static final int CHECKSUM_BYTES = 4;

    /** Holds the first block of a compressed transaction, which has up to 128 KiB. */
    private static final int BUFFER_BYTES = 132 * 1024;

    /** More than the event that begins a transaction. */
    private static final int FIRST_EVENT_BYTES = 4096;

    private static final int PAYLOAD_HEADER_END = 0;
    private static final int PAYLOAD_COMPRESSION = 2;
    private static final int COMPRESSION_ZSTD = 0;
    private static final int QUERY_FIXED_BYTES = 13;
    private static final int STATUS_DDL_XID = 17;

    private final InputStream input;
    private final byte[] headerBytes = new byte[HEADER_BYTES];
    private final ByteBuffer header = ByteBuffer.wrap(headerBytes).order(ByteOrder.LITTLE_ENDIAN);

    /** The start of the event's body. */
    private final byte[] bodyBytes = new byte[BUFFER_BYTES];

    private final ByteBuffer body = ByteBuffer.wrap(bodyBytes).order(ByteOrder.LITTLE_ENDIAN);

    private final byte[] scratch = new byte[BUFFER_BYTES];
    private final CRC32 crc = new CRC32();
    private boolean checksums;
    private boolean inUse;
    private boolean bodyComplete;
    private long start;
    private long end = MAGIC.length;

    /**
     * Opens the file at its format description event.
     *
     * @throws IOException also if the file is encrypted or not a binary log
     */
    static BinlogReader open(Path file) throws IOException {
        BinlogReader reader = new BinlogReader(
                new BufferedInputStream(Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS), BUFFER_BYTES));
        try {
            if (!Arrays.equals(reader.input.readNBytes(MAGIC.length), MAGIC)
                    || !reader.next()
                    || reader.type() != FORMAT_DESCRIPTION) {
                throw new IOException("it is encrypted, or has no valid header");
            }
            return reader;
        } catch (IOException e) {
            reader.close();
            throw e;
        }
    }

    private BinlogReader(InputStream input) {
        this.input = input;
    }

    /**
     * Advances to the next event.
     *
     * @return false at the end of the file, which may be within an event that was being written
     * @throws IOException also if the event is damaged
     */
    boolean next() throws IOException {
        if (!read(headerBytes, HEADER_BYTES)) {
            return false;
        }
        boolean first = end == MAGIC.length;
        long length = Integer.toUnsignedLong(header.getInt(9));
        // The format description has room for a checksum even if the other events have none.
        int trailer = checksums || first ? CHECKSUM_BYTES : 0;
        long remaining = length - HEADER_BYTES - trailer;
        // The stored end position tells a damaged length from a torn write.
        if (remaining < (first ? 1 : 0) || header.getInt(13) != (int) (end + length)) {
            throw new IOException("the event at " + end + " has an invalid length");
        }
        if (first) {
            // The server changes this flag in place, so the checksum excludes it.
            inUse = (header.get(FLAGS_OFFSET) & IN_USE_FLAG) != 0;
            header.put(FLAGS_OFFSET, (byte) (header.get(FLAGS_OFFSET) & ~IN_USE_FLAG));
        }
        crc.reset();
        crc.update(headerBytes);
        bodyComplete = remaining <= BUFFER_BYTES;
        body.limit((int) Math.min(remaining, BUFFER_BYTES));
        for (byte[] buffer = bodyBytes; remaining > 0; buffer = scratch) {
            int count = (int) Math.min(remaining, BUFFER_BYTES);
            if (!read(buffer, count)) {
                return false;
            }
            crc.update(buffer, 0, count);
            remaining -= count;
        }
        if (!read(scratch, trailer)) {
            return false;
        }
        if (first) {
            checksums = body.get(body.limit() - 1) != 0;
        }
        if (checksums && ByteBuffer.wrap(scratch).order(ByteOrder.LITTLE_ENDIAN).getInt() != (int) crc.getValue()) {
            throw new IOException("the event at " + end + " has an invalid checksum");
        }
        start = end;
        end += length;
        return true;
    }

    private boolean read(byte[] buffer, int count) throws IOException {
        return input.readNBytes(buffer, 0, count) == count;
    }

    /** True if the server did not close the file, so that its next start recovers from it. */
    boolean isInUse() {
        return inUse;
    }

    int type() {
        return unsigned(header.get(4));
    }

    /** The event's offset in the file. */
    long start() {
        return start;
    }

    /** The offset after the event. */
    long end() {
        return end;
    }

    /** The server version in a format description event. */
    String serverVersion() {
        return text(2, endOfString(2) - 3);
    }

    /** The server UUID in a GTID event. */
    String gtidSource() {
        return new UUID(Long.reverseBytes(body.getLong(1)), Long.reverseBytes(body.getLong(9))).toString();
    }

    /** The transaction number in a GTID event. */
    long gtidNumber() {
        return body.getLong(17);
    }

    /** The statement of a query event, one character per byte. See {@link #isStatementComplete}. */
    String statement() {
        int from = statusEnd() + unsigned(body.get(8)) + 1;
        return text(from, body.limit() - from);
    }

    /**
     * The statement that begins a compressed transaction, as {@link #statement} would return it.
     *
     * @throws IOException if it cannot be decompressed
     */
    String firstCompressedStatement() throws IOException {
        // Each field of the header is a type, a length and a value. The first two are small, and so take one byte each.
        int at = 0;
        for (; body.get(at) != PAYLOAD_HEADER_END; at = endOfCounted(at + 1)) {
            if (body.get(at) == PAYLOAD_COMPRESSION && body.get(at + 2) != COMPRESSION_ZSTD) {
                throw new IOException("the transaction at " + start + " is not compressed with zstd");
            }
        }
        byte[] bytes = Zstd.decompressPrefix(bodyBytes, at + 1, body.limit() - at - 1, FIRST_EVENT_BYTES);
        ByteBuffer event = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        if (event.get(4) != QUERY) {
            throw new IOException("the compressed transaction at " + start + " does not begin with a statement");
        }
        int from = HEADER_BYTES
                + QUERY_FIXED_BYTES
                + Short.toUnsignedInt(event.getShort(HEADER_BYTES + 11))
                + unsigned(event.get(HEADER_BYTES + 8))
                + 1;
        return new String(bytes, from, event.getInt(9) - from, StandardCharsets.ISO_8859_1);
    }

    /** False if {@link #statement} returns only the beginning. */
    boolean isStatementComplete() {
        return bodyComplete;
    }

    /** True if a query event is DDL that the storage engine prepares and commits like a transaction. */
    boolean isAtomicDdl() {
        int at = QUERY_FIXED_BYTES;
        while (at < statusEnd()) {
            int code = unsigned(body.get(at++));
            if (code == STATUS_DDL_XID) {
                return true;
            }
            // Status variables have no length field, so an unknown one hides the rest.
            at = switch (code) {
                case 16 -> at + 1;
                case 7, 8 -> at + 2;
                case 13 -> at + 3;
                case 0, 3, 10 -> at + 4;
                case 4 -> at + 6;
                case 1, 9 -> at + 8;
                case 5, 6 -> endOfCounted(at);
                case 11 -> endOfCounted(endOfCounted(at));
                case 12 -> endOfSchemaNames(at);
                default -> statusEnd();
            };
        }
        return false;
    }

    private int statusEnd() {
        return QUERY_FIXED_BYTES + Short.toUnsignedInt(body.getShort(11));
    }

    private int endOfCounted(int at) {
        return at + 1 + unsigned(body.get(at));
    }

    private int endOfSchemaNames(int at) {
        int count = unsigned(body.get(at));
        int next = at + 1;
        // A count above 16 means that no names follow.
        for (int i = 0; count <= 16 && i < count; i++) {
            next = endOfString(next);
        }
        return next;
    }

    private int endOfString(int from) {
        int at = from;
        while (body.get(at) != 0) {
            at++;
        }
        return at + 1;
    }

    private String text(int from, int length) {
        return new String(bodyBytes, from, length, StandardCharsets.ISO_8859_1);
    }

    private static int unsigned(byte value) {
        return Byte.toUnsignedInt(value);
    }

    @Override
    public void close() throws IOException {
        input.close();
    }
}
