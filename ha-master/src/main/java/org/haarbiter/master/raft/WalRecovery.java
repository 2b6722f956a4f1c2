package org.haarbiter.master.raft;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks RocksDB's write-ahead log (WAL) before it is opened, because none of its recovery modes separates a torn tail from damage.
 * The mode in use rejects a last record whose end never reached the disk. It also silently skips the intact records that follow a
 * zeroed header or a damaged length.
 *
 * <p>A WAL file consists of 32 KiB blocks. Each record has a masked CRC32C (4 bytes), a length (2), a type (1) and a payload. A write
 * that crosses a block boundary is split into several records. Source: "Write Ahead Log File Format" in the RocksDB wiki.
 */
final class WalRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(WalRecovery.class);
    private static final int BLOCK_BYTES = 32 << 10;
    private static final int HEADER_BYTES = 7;
    private static final int LENGTH_OFFSET = 4;
    private static final int TYPE_OFFSET = 6;
    private static final int FIRST_FRAGMENT = 2;
    private static final int MIDDLE_FRAGMENT = 3;
    private static final int CRC_MASK = 0xa282ead8;
    private static final int SECTOR_BYTES = 512;

    /** A complete record may end in a few zeros. Fewer than this count as unwritten only if they begin a sector. */
    private static final int MIN_UNWRITTEN_BYTES = 16;

    private WalRecovery() {}

    /**
     * Removes a zero-filled last write from the newest WAL file. Other damage at the end is left to RocksDB.
     *
     * @param directory the RocksDB directory, which must not be open; it may be missing
     * @throws RaftStartException if an intact record follows a damaged one, or a file cannot be read or truncated
     */
    static void run(Path directory) throws RaftStartException {
        if (!Files.isDirectory(directory)) {
            return;
        }
        try (Stream<Path> files = Files.list(directory)) {
            List<Path> newestFirst = files.filter(
                            file -> file.toFile().getName().matches("[0-9]{1,18}\\.log"))
                    .filter(file -> file.toFile().length() > 0)
                    .sorted(Comparator.comparingLong(WalRecovery::fileNumber).reversed())
                    .toList();
            for (Path file : newestFirst) {
                check(file, file.equals(newestFirst.get(0)));
            }
        } catch (IOException e) {
            throw new RaftStartException(
                    "raft log: the files in " + directory + " cannot be checked (" + e
                            + "). Check the disk and their permissions.",
                    e);
        }
    }

    private static long fileNumber(Path file) {
        return Long.parseLong(file.toFile().getName().replace(".log", ""));
    }

    private static void check(Path file, boolean newest) throws IOException, RaftStartException {
        ByteBuffer wal = ByteBuffer.wrap(Files.readAllBytes(file)).order(ByteOrder.LITTLE_ENDIAN);
        int offset = 0;
        int completeBytes = 0;
        while (isIntact(wal, offset)) {
            int type = wal.get(offset + TYPE_OFFSET);
            offset = recordEnd(wal, offset);
            if (type != FIRST_FRAGMENT && type != MIDDLE_FRAGMENT) {
                completeBytes = offset;
            }
            int leftInBlock = BLOCK_BYTES - offset % BLOCK_BYTES;
            if (leftInBlock < HEADER_BYTES) {
                offset += leftInBlock;
            }
        }
        for (int candidate = offset + 1; candidate < wal.limit(); candidate++) {
            if (isIntact(wal, candidate)) {
                throw new RaftStartException(
                        "raft log: " + file + " is damaged at byte " + offset
                                + ", before entries that may be committed."
                                + " Remove this master from the cluster, and add it again with an empty data directory.",
                        null);
            }
        }
        if (newest && isZeroFilled(wal, offset)) {
            LOG.warn(
                    "raft log: {} ends in an incomplete write, as after a power failure. Its last {} bytes are discarded.",
                    file,
                    wal.limit() - completeBytes);
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                channel.truncate(completeBytes);
                channel.force(true);
            }
        }
    }

    /** Whether the file has only zeros from a point inside the record at this offset to its end. */
    private static boolean isZeroFilled(ByteBuffer wal, int offset) {
        if (offset + HEADER_BYTES > wal.limit()) {
            return false;
        }
        int zerosFrom = wal.limit();
        while (zerosFrom > offset && wal.get(zerosFrom - 1) == 0) {
            zerosFrom--;
        }
        int end = Math.min(recordEnd(wal, offset), wal.limit());
        int lastSector = (end - 1) / SECTOR_BYTES * SECTOR_BYTES;
        return zerosFrom <= offset + TYPE_OFFSET || zerosFrom <= lastSector || end - zerosFrom >= MIN_UNWRITTEN_BYTES;
    }

    private static boolean isIntact(ByteBuffer wal, int offset) {
        if (offset + HEADER_BYTES > wal.limit() || wal.get(offset + TYPE_OFFSET) == 0) {
            return false;
        }
        int end = recordEnd(wal, offset);
        if (end > wal.limit() || (end - 1) / BLOCK_BYTES != offset / BLOCK_BYTES) {
            return false;
        }
        CRC32C crc = new CRC32C();
        crc.update(wal.slice(offset + TYPE_OFFSET, end - offset - TYPE_OFFSET));
        return wal.getInt(offset) == Integer.rotateRight((int) crc.getValue(), 15) + CRC_MASK;
    }

    private static int recordEnd(ByteBuffer wal, int offset) {
        return offset + HEADER_BYTES + Short.toUnsignedInt(wal.getShort(offset + LENGTH_OFFSET));
    }
}
