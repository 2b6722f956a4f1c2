package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;
import org.haarbiter.words.Printable;

/**
 * Inspects the donor's stream, and refuses files that belong in no copy. Earlier versions of mbstream write wherever a name leads,
 * and MariaDB reads some files of its data directory as settings. {@code mariadb-backup --stream=mbstream} sends pieces of files,
 * each after a header with its kind and the file's name. For one thread.
 */
final class CopiedNames {
    private static final Pattern EXPECTED = Pattern.compile("backup-my\\.cnf|[\\w#@-]+(\\.(\\d+|ibd))?"
            + "|[^./\\p{Cntrl}][^/\\p{Cntrl}]*/[^./\\p{Cntrl}][^/\\p{Cntrl}]*");

    private static final int KIND = 9;
    private static final int LENGTH = 10;
    private static final int NAME = 14;
    private static final int LONGEST_NAME = 511;

    /** The header's bytes after the name: the piece's length, its offset in the file, and a checksum. */
    private static final int OF_PIECE = 20;

    private final ByteBuffer head =
            ByteBuffer.allocate(NAME + 2 * LONGEST_NAME + OF_PIECE).order(ByteOrder.LITTLE_ENDIAN);

    /** The bytes left of the current piece. */
    private long left;

    /**
     * Checks the received bytes; call this before mbstream gets them.
     *
     * @throws IOException names the file that was refused
     */
    void read(byte[] sent, int length) throws IOException {
        int at = 0;
        while (at < length) {
            if (left > 0) {
                int passed = (int) Math.min(left, length - at);
                left -= passed;
                at += passed;
                continue;
            }
            head.put(sent[at++]);
            if (head.position() == headBytes()) {
                head.clear();
            }
        }
    }

    /** The header's length, as far as the bytes received so far tell. Checks the names once the header is complete. */
    private int headBytes() throws IOException {
        int has = head.position();
        if (has < NAME) {
            return NAME;
        }
        int named = NAME + nameBytes(LENGTH);
        char kind = (char) head.get(KIND);
        int whole = switch (kind) {
            case 'P' -> named + OF_PIECE;
            // The rest of the file belongs elsewhere in it, it is whole, or it is to be deleted.
            case 'S' -> named + Long.BYTES;
            case 'E', 'D' -> named;
            // It gets another name.
            case 'R' -> named + Integer.BYTES + (has < named + Integer.BYTES ? 0 : nameBytes(named));
            default -> throw new IOException("the donor sent something else than a copy");
        };
        if (has == whole) {
            check(NAME, named);
            if (kind == 'R') {
                check(named + Integer.BYTES, whole);
            }
            left = kind == 'P' ? head.getLong(named) : 0;
        }
        return whole;
    }

    private int nameBytes(int at) throws IOException {
        int bytes = head.getInt(at);
        if (bytes < 1 || bytes > LONGEST_NAME) {
            throw new IOException("the donor sent a name of " + bytes + " bytes (must be 1 to " + LONGEST_NAME + ")");
        }
        return bytes;
    }

    private void check(int from, int to) throws IOException {
        String name = new String(head.array(), from, to - from, StandardCharsets.ISO_8859_1);
        if (!EXPECTED.matcher(name).matches()) {
            throw new IOException("the donor sent a file that no copy has: '" + Printable.of(name) + "'");
        }
    }
}
