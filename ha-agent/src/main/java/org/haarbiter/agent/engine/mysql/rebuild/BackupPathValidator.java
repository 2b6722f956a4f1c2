package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;
import org.haarbiter.common.model.text.TextSanitizer;

/**
 * Validates the donor's stream and rejects files that do not belong in a backup. Older versions of mbstream write to
 * any path, and MariaDB reads some files in its data directory as configuration. {@code mariadb-backup
 * --stream=mbstream} sends file chunks, each preceded by a header with its type and the file name. Confined to one
 * thread.
 */
final class BackupPathValidator {
    private static final Pattern ALLOWED_PATH = Pattern.compile("backup-my\\.cnf|[\\w#@-]+(\\.(\\d+|ibd))?"
            + "|[^./\\p{Cntrl}][^/\\p{Cntrl}]*/[^./\\p{Cntrl}][^/\\p{Cntrl}]*");

    private static final int KIND_OFFSET = 9;
    private static final int LENGTH_OFFSET = 10;
    private static final int NAME_OFFSET = 14;
    private static final int MAX_NAME_BYTES = 511;

    /** The size of the header fields after the name: chunk length, file offset and checksum. */
    private static final int CHUNK_FIELDS_BYTES = 20;

    private final ByteBuffer header = ByteBuffer.allocate(NAME_OFFSET + 2 * MAX_NAME_BYTES + CHUNK_FIELDS_BYTES)
            .order(ByteOrder.LITTLE_ENDIAN);

    /** The bytes remaining in the current chunk. */
    private long remainingBytes;

    /**
     * Validates received bytes. Call it before passing them to mbstream.
     *
     * @throws IOException with the name of the rejected file
     */
    void validate(byte[] data, int length) throws IOException {
        int offset = 0;
        while (offset < length) {
            if (remainingBytes > 0) {
                int skipped = (int) Math.min(remainingBytes, length - offset);
                remainingBytes -= skipped;
                offset += skipped;
                continue;
            }
            header.put(data[offset++]);
            if (header.position() == headerBytes()) {
                header.clear();
            }
        }
    }

    /**
     * The header length as far as it is known from the bytes received. Validates the paths once the header is complete.
     */
    private int headerBytes() throws IOException {
        int buffered = header.position();
        if (buffered < NAME_OFFSET) {
            return NAME_OFFSET;
        }
        int nameEnd = NAME_OFFSET + nameBytes(LENGTH_OFFSET);
        char kind = (char) header.get(KIND_OFFSET);
        int headerLength = switch (kind) {
            case 'P' -> nameEnd + CHUNK_FIELDS_BYTES;
            // S: seek within the file. E: end of file. D: delete the file.
            case 'S' -> nameEnd + Long.BYTES;
            case 'E', 'D' -> nameEnd;
            // Rename.
            case 'R' -> nameEnd + Integer.BYTES + (buffered < nameEnd + Integer.BYTES ? 0 : nameBytes(nameEnd));
            default -> throw new IOException("the donor sent data that is not a backup stream");
        };
        if (buffered == headerLength) {
            checkPath(NAME_OFFSET, nameEnd);
            if (kind == 'R') {
                checkPath(nameEnd + Integer.BYTES, headerLength);
            }
            remainingBytes = kind == 'P' ? header.getLong(nameEnd) : 0;
        }
        return headerLength;
    }

    private int nameBytes(int offset) throws IOException {
        int bytes = header.getInt(offset);
        if (bytes < 1 || bytes > MAX_NAME_BYTES) {
            throw new IOException(
                    "the donor sent a file name of " + bytes + " bytes (must be 1 to " + MAX_NAME_BYTES + ")");
        }
        return bytes;
    }

    private void checkPath(int from, int to) throws IOException {
        String name = new String(header.array(), from, to - from, StandardCharsets.ISO_8859_1);
        if (!ALLOWED_PATH.matcher(name).matches()) {
            throw new IOException(
                    "the donor sent a file that does not belong in a backup: '" + TextSanitizer.sanitize(name) + "'");
        }
    }
}
