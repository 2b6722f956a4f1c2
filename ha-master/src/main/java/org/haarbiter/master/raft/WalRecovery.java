package org.haarbiter.master.raft;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.haarbiter.common.model.text.ErrorText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Cuts the damaged ends off the files to which RocksDB appends: its write-ahead logs (WAL) and its manifest. It makes
 * no cut that would leave a gap. {@link LostEntryGuard} then knows whether an acknowledged entry is missing from the
 * end of the Raft log.
 *
 * <p>Both kinds of file consist of 32 KiB blocks. Each record has a masked CRC32C (4 bytes), a length (2), a type (1)
 * and a payload. A write that crosses a block boundary is split into several records. Source: "Write Ahead Log File
 * Format" in the RocksDB wiki.
 */
final class WalRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(WalRecovery.class);

    private static final int BLOCK_BYTES = 32 << 10;
    private static final int HEADER_BYTES = 7;
    private static final int LENGTH_OFFSET = 4;
    private static final int TYPE_OFFSET = 6;
    private static final int FULL = 1;
    private static final int LAST_FRAGMENT = 4;
    private static final int CRC_MASK = 0xa282ead8;

    /**
     * A write to the WAL begins with the sequence number of its first operation (8 bytes), and the number of operations
     * (4).
     */
    private static final int BATCH_HEADER_BYTES = 12;

    /**
     * The intact beginning of a file.
     *
     * @param completeBytes the length of its complete writes
     * @param damageOffset the offset of the first record that is not intact
     * @param firstSequence the sequence number of a WAL's first write; -1 if there is none
     * @param nextSequence the sequence number that follows its last complete write; -1 if there is none
     */
    private record Scan(
            Path file, ByteBuffer bytes, int completeBytes, int damageOffset, long firstSequence, long nextSequence) {
        boolean isDamaged() {
            return completeBytes < bytes.limit();
        }
    }

    private WalRecovery() {}

    /**
     * Removes the damaged ends, and keeps them beside the directory.
     *
     * @param directory the RocksDB directory, which must not be open; it may be missing
     * @throws RaftStartException if that would leave a gap, or a file cannot be read or truncated
     */
    static void run(Path directory) throws RaftStartException {
        if (!Files.isDirectory(directory)) {
            return;
        }
        try {
            repairWals(directory);
            repairManifest(directory);
        } catch (IOException e) {
            throw new RaftStartException(
                    "raft log: the files in " + directory + " cannot be checked (" + ErrorText.of(e)
                            + "). Check the disk and their permissions. " + RaftStartException.DAMAGE_REMEDY,
                    e);
        }
    }

    private static void repairWals(Path directory) throws IOException, RaftStartException {
        List<Scan> wals = new ArrayList<>();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.filter(file -> file.toFile().getName().matches("[0-9]{1,18}\\.log"))
                    .sorted(Comparator.comparingLong(WalRecovery::fileNumber))
                    .toList()) {
                wals.add(scan(file));
            }
        }
        for (int i = 0; i < wals.size(); i++) {
            Scan wal = wals.get(i);
            if (!wal.isDamaged()) {
                continue;
            }
            long continuation = wals.stream()
                    .skip(i + 1L)
                    .mapToLong(Scan::firstSequence)
                    .filter(sequence -> sequence >= 0)
                    .findFirst()
                    .orElse(wal.nextSequence());
            if (continuation != wal.nextSequence()) {
                throw damaged(wal, "and later entries follow in another file");
            }
            truncate(wal, directory);
        }
    }

    private static long fileNumber(Path file) {
        return Long.parseLong(file.toFile().getName().replace(".log", ""));
    }

    private static void repairManifest(Path directory) throws IOException, RaftStartException {
        Path current = directory.resolve("CURRENT");
        String name = Files.exists(current)
                ? Files.readString(current, StandardCharsets.ISO_8859_1).strip()
                : "";
        if (!name.matches("MANIFEST-[0-9]{1,18}")) {
            return;
        }
        Scan manifest = scan(directory.resolve(name));
        if (!manifest.isDamaged()) {
            return;
        }
        String loss = ManifestCheck.findLoss(
                manifest.file(), Arrays.copyOf(manifest.bytes().array(), manifest.completeBytes()));
        if (loss != null) {
            throw damaged(manifest, "and without that part " + loss);
        }
        truncate(manifest, directory);
    }

    private static RaftStartException damaged(Scan scan, String details) {
        return new RaftStartException(
                "raft log: " + scan.file() + " is damaged at byte " + scan.damageOffset() + ", " + details + ". "
                        + RaftStartException.DAMAGE_REMEDY,
                null);
    }

    private static void truncate(Scan scan, Path directory) throws IOException {
        byte[] tail = Arrays.copyOfRange(
                scan.bytes().array(), scan.completeBytes(), scan.bytes().limit());
        Path parent = directory.resolveSibling("");
        Path copy = Files.createTempFile(parent, "discarded-" + scan.file().getFileName() + "-", "");
        Files.write(copy, tail, StandardOpenOption.WRITE, StandardOpenOption.SYNC);
        RaftDataDirectory.sync(parent);
        LOG.warn(
                "raft log: the last {} bytes of {} are incomplete or damaged, as after a power failure. They are moved to {}.",
                tail.length,
                scan.file(),
                copy);
        try (FileChannel channel = FileChannel.open(scan.file(), StandardOpenOption.WRITE)) {
            channel.truncate(scan.completeBytes());
            channel.force(true);
        }
    }

    private static Scan scan(Path file) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(file)).order(ByteOrder.LITTLE_ENDIAN);
        ByteBuffer batch = ByteBuffer.allocate(BATCH_HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        int offset = 0;
        int completeBytes = 0;
        long firstSequence = -1;
        long nextSequence = -1;
        while (isIntact(bytes, offset)) {
            int type = bytes.get(offset + TYPE_OFFSET);
            int payload = offset + HEADER_BYTES;
            offset = recordEnd(bytes, offset);
            batch.put(bytes.slice(payload, Math.min(batch.remaining(), offset - payload)));
            if (type == FULL || type == LAST_FRAGMENT) {
                completeBytes = offset;
                firstSequence = firstSequence < 0 ? batch.getLong(0) : firstSequence;
                nextSequence = batch.getLong(0) + batch.getInt(Long.BYTES);
                batch.clear();
            }
            int leftInBlock = BLOCK_BYTES - offset % BLOCK_BYTES;
            if (leftInBlock < HEADER_BYTES) {
                offset += leftInBlock;
            }
        }
        return new Scan(file, bytes, completeBytes, offset, firstSequence, nextSequence);
    }

    /** Whether a record of a known type begins at this offset, and ends within its block and the file. */
    private static boolean hasValidHeader(ByteBuffer bytes, int offset) {
        if (offset + HEADER_BYTES > bytes.limit()) {
            return false;
        }
        int type = bytes.get(offset + TYPE_OFFSET);
        int end = recordEnd(bytes, offset);
        return type >= FULL
                && type <= LAST_FRAGMENT
                && end <= bytes.limit()
                && (end - 1) / BLOCK_BYTES == offset / BLOCK_BYTES;
    }

    private static boolean isIntact(ByteBuffer bytes, int offset) {
        if (!hasValidHeader(bytes, offset)) {
            return false;
        }
        CRC32C crc = new CRC32C();
        crc.update(bytes.slice(offset + TYPE_OFFSET, recordEnd(bytes, offset) - offset - TYPE_OFFSET));
        return bytes.getInt(offset) == Integer.rotateRight((int) crc.getValue(), 15) + CRC_MASK;
    }

    private static int recordEnd(ByteBuffer bytes, int offset) {
        return offset + HEADER_BYTES + Short.toUnsignedInt(bytes.getShort(offset + LENGTH_OFFSET));
    }
}
