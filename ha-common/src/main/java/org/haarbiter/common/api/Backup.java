package org.haarbiter.common.api;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Set;
import java.util.UUID;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * The state of an arbiter cluster at one log index. Its JSON is both the response to {@code GET /v1/backup} and a
 * backup file.
 *
 * @param formatVersion the format version of the state
 * @param cluster the {@code cluster-id}
 * @param index the log index of the last change of the state; 0 for an empty state
 * @param timestampMillis when the backup was made, by the master's clock
 * @param groups the number of adopted groups
 * @param state the encoded state, compressed with gzip, in Base64
 * @param sha256 the checksum of all other fields, in hexadecimal
 */
public record Backup(
        int formatVersion, String cluster, long index, long timestampMillis, int groups, String state, String sha256) {

    /** Creates a backup from an encoded state. */
    public static Backup of(
            int formatVersion, String cluster, long index, long timestampMillis, int groups, byte[] state) {
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (OutputStream out = new GZIPOutputStream(compressed)) {
            out.write(state);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        String text = Base64.getEncoder().encodeToString(compressed.toByteArray());
        Backup unsigned = new Backup(formatVersion, cluster, index, timestampMillis, groups, text, "");
        return new Backup(formatVersion, cluster, index, timestampMillis, groups, text, unsigned.checksum());
    }

    /**
     * Verifies the checksum and returns the encoded state.
     *
     * @throws IOException if the backup is damaged
     */
    public byte[] verifiedState() throws IOException {
        if (!checksum().equals(sha256)) {
            throw new IOException("its content does not match its SHA-256 checksum");
        }
        try (InputStream in =
                new GZIPInputStream(new ByteArrayInputStream(Base64.getDecoder().decode(state)))) {
            return in.readAllBytes();
        } catch (IllegalArgumentException e) {
            throw new IOException("its state is not Base64", e);
        }
    }

    /** Describes the backup for an operator, without a full stop. */
    public String summary() {
        return "cluster " + cluster + ", " + groups + (groups == 1 ? " group" : " groups") + ", log index " + index
                + ", taken " + Instant.ofEpochSecond(timestampMillis / 1_000);
    }

    private String checksum() {
        String content =
                formatVersion + "\n" + cluster + "\n" + index + "\n" + timestampMillis + "\n" + groups + "\n" + state;
        try {
            return HexFormat.of()
                    .formatHex(MessageDigest.getInstance("SHA-256").digest(content.getBytes(StandardCharsets.UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-256", e);
        }
    }

    /**
     * Writes a backup file with mode 600 and syncs it. The file appears complete or not at all.
     *
     * @param json the JSON of a backup
     * @param overwrite whether an existing file is replaced
     * @throws java.nio.file.FileAlreadyExistsException if the file exists and {@code overwrite} is false
     */
    public static void write(Path file, String json, boolean overwrite) throws IOException {
        Path directory = file.toAbsolutePath().resolveSibling(".");
        Path tempFile = directory.resolve(".backup-" + UUID.randomUUID() + ".tmp");
        try {
            // Opened only once: if root writes to the master's directory, that user could replace the file with a link.
            try (OutputStream out = Channels.newOutputStream(Files.newByteChannel(
                    tempFile,
                    Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE, StandardOpenOption.SYNC),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))))) {
                out.write(json.getBytes(StandardCharsets.UTF_8));
            }
            if (overwrite) {
                Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE);
            } else {
                Files.move(tempFile, file);
            }
        } finally {
            Files.deleteIfExists(tempFile);
        }
        try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }
}
