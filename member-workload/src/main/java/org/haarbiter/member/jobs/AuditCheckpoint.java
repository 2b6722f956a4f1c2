package org.haarbiter.member.jobs;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.store.AuditCursor;
import org.jspecify.annotations.Nullable;

/**
 * The positions and findings of a manual audit. They are saved in a file, because such an audit may be read-only. The
 * methods throw {@link SettingsException} if the file is unusable. Thread-safe.
 */
final class AuditCheckpoint {
    private static final ObjectMapper JSON = JsonMapper.builder()
            .disable(MapperFeature.AUTO_DETECT_IS_GETTERS)
            .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
            .build();

    record Contents(Map<String, AuditCursor> cursors, AuditReport report) {}

    final AuditReport.Builder report;
    private final @Nullable Path file;
    private final Map<String, AuditCursor> cursors = new TreeMap<>();

    /** The shards with skipped rows. Their positions stay before those rows, so that the next run checks them. */
    private final Set<Shard> incomplete = new HashSet<>();

    /** Resumes from the file if it exists. With null, nothing is saved. */
    AuditCheckpoint(@Nullable Path file, List<Shard> shards, boolean repair) {
        this.file = file;
        this.report = new AuditReport.Builder(repair);
        shards.forEach(shard -> cursors.put(shard.toString(), AuditCursor.START));
        if (file != null && Files.exists(file)) {
            Contents saved = read(file);
            if (saved.report().repair() != repair || !saved.cursors().keySet().equals(cursors.keySet())) {
                throw invalid("must be from an audit with the same shards, --group and --repair", null);
            }
            cursors.putAll(saved.cursors());
            report.addFindings(saved.report());
        }
        save();
    }

    private Contents read(Path path) {
        try {
            return JSON.readValue(path.toFile(), Contents.class);
        } catch (IOException e) {
            throw invalid("must be a new file, or a readable checkpoint of 'member audit'", e);
        }
    }

    synchronized AuditCursor cursor(Shard shard) {
        return Objects.requireNonNull(cursors.get(shard.toString()));
    }

    synchronized void add(AuditBatch batch) {
        report.add(batch);
        if (!batch.failures.isEmpty()) {
            incomplete.add(batch.shard);
        } else if (!incomplete.contains(batch.shard)) {
            cursors.put(batch.shard.toString(), batch.cursor);
        }
        save();
    }

    private void save() {
        if (file == null) {
            return;
        }
        try {
            // Only its owner can read a temporary file. The findings contain account names.
            Path temporary = Files.createTempFile(file.toAbsolutePath().getParent(), "audit", ".tmp");
            byte[] contents = JSON.writeValueAsBytes(new Contents(cursors, report.build()));
            Files.write(temporary, contents, StandardOpenOption.DSYNC);
            Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw invalid("must be in a writable directory: " + ErrorText.of(e), e);
        }
    }

    /** Returns the report, and deletes the file unless another run can add to it. */
    synchronized AuditReport finish() {
        AuditReport result = report.build();
        if (file != null && (result.unchecked().isEmpty() || result.truncated())) {
            try {
                Files.deleteIfExists(file);
            } catch (IOException e) {
                throw invalid("must be in a writable directory: " + ErrorText.of(e), e);
            }
        }
        return result;
    }

    private SettingsException invalid(String expected, @Nullable IOException cause) {
        return new SettingsException("--checkpoint " + file + " (" + expected + ")", cause);
    }
}
