package org.haarbiter.master.daemon;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.FormatVersion;

/** Reads and writes backup files. Thread-safe. */
final class BackupCodec {
    /**
     * A backup of 1,000 groups has less than 1 MB. A much larger file is something else, and could exhaust the heap.
     */
    private static final long MAX_BYTES = 64 << 20;

    private static final ObjectMapper JSON = JsonMapper.builder()
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
            .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
            .build();

    private BackupCodec() {}

    /** Writes a new file, as {@link Backup#write} does. */
    static void write(Path file, Backup backup) throws IOException {
        Backup.write(file, JSON.writeValueAsString(backup), false);
    }

    /**
     * Reads a backup and verifies its checksum.
     *
     * @throws IOException with a message for the operator, if the file is unreadable, damaged or of an unsupported
     *     format version
     */
    static Backup read(Path file) throws IOException {
        if (!Files.isRegularFile(file) || !Files.isReadable(file)) {
            throw new IOException("The backup " + file + " is not a file that this user can read.");
        }
        if (Files.size(file) > MAX_BYTES) {
            throw new IOException(corruptMessage(file, "it has more than " + MAX_BYTES + " bytes"));
        }
        Backup backup;
        try (InputStream in = Files.newInputStream(file)) {
            JsonNode tree = JSON.readTree(in);
            JsonNode version = tree.path("formatVersion");
            if (!version.isInt()) {
                throw new IOException(corruptMessage(file, "it has no format version"));
            }
            if (!FormatVersion.isReadable(version.intValue())) {
                throw new IOException(FormatVersion.mismatch("The backup " + file, version.intValue())
                        + ". Restore it with the release that wrote it.");
            }
            backup = JSON.treeToValue(tree, Backup.class);
        } catch (JsonProcessingException e) {
            throw new IOException(corruptMessage(file, "its JSON is incomplete or invalid"), e);
        }
        try {
            backup.verifiedState();
        } catch (IOException e) {
            throw new IOException(corruptMessage(file, ErrorText.of(e)), e);
        }
        return backup;
    }

    private static String corruptMessage(Path file, String reason) {
        return "The file " + file + " is damaged or is not a backup: " + reason + ". Use another backup.";
    }
}
