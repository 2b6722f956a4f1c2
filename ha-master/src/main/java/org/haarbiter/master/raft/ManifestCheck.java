package org.haarbiter.master.raft;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.rocksdb.ColumnFamilyDescriptor;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.ColumnFamilyOptions;
import org.rocksdb.DBOptions;
import org.rocksdb.Options;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.SstFileReader;
import org.rocksdb.SstFileReaderIterator;
import org.rocksdb.Status;

/**
 * Finds out whether the damaged end of a manifest is needed, which its bytes cannot show. Once a record has added a
 * table file, RocksDB deletes that file's sources. Without the record it would delete the table file too. So the end
 * may be removed only if the rest has everything that is in the unlisted table files.
 */
final class ManifestCheck {
    /** The library stores membership changes in a column family of their own. */
    private static final List<String> FAMILIES = List.of("default", "Configuration");

    private ManifestCheck() {}

    /** What the log would lose if the manifest had only this content; null if nothing. Changes no file of the log. */
    static @Nullable String findLoss(Path manifest, byte[] content) throws IOException {
        try (LogCopy copy = new LogCopy(manifest.resolveSibling(""));
                DBOptions options = new DBOptions();
                ColumnFamilyOptions familyOptions = new ColumnFamilyOptions()) {
            Files.write(copy.path().resolve(manifest.getFileName()), content);
            List<ColumnFamilyDescriptor> descriptors = FAMILIES.stream()
                    .map(name -> new ColumnFamilyDescriptor(name.getBytes(UTF_8), familyOptions))
                    .toList();
            List<ColumnFamilyHandle> families = new ArrayList<>();
            try (RocksDB db = RocksDB.openReadOnly(options, copy.path().toString(), descriptors, families)) {
                try {
                    for (Path table : unlistedTables(db, copy.path())) {
                        if (!isRedundant(table, db, families)) {
                            return "the entries of " + table.getFileName() + " would be lost";
                        }
                    }
                    return null;
                } finally {
                    families.forEach(ColumnFamilyHandle::close);
                }
            }
        } catch (RocksDBException e) {
            return "the log cannot be read (" + e.getMessage() + ")";
        }
    }

    private static List<Path> unlistedTables(RocksDB db, Path directory) throws IOException {
        List<Path> listed = db.getLiveFilesMetaData().stream()
                .map(table -> Path.of(table.fileName()).getFileName())
                .toList();
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().endsWith(".sst") && !listed.contains(file.getFileName()))
                    .toList();
        }
    }

    private static boolean isRedundant(Path table, RocksDB db, List<ColumnFamilyHandle> families)
            throws RocksDBException {
        try (Options options = new Options();
                ReadOptions readOptions = new ReadOptions();
                SstFileReader reader = new SstFileReader(options)) {
            try {
                reader.open(table.toString());
            } catch (RocksDBException e) {
                // No record names a table file before it is complete and synced.
                if (e.getStatus() != null && e.getStatus().getCode() == Status.Code.Corruption) {
                    return true;
                }
                throw e;
            }
            ColumnFamilyHandle family =
                    families.get((int) reader.getTableProperties().getColumnFamilyId());
            try (SstFileReaderIterator entries = reader.newIterator(readOptions)) {
                for (entries.seekToFirst(); entries.isValid(); entries.next()) {
                    if (!Arrays.equals(entries.value(), db.get(family, entries.key()))) {
                        return false;
                    }
                }
                entries.status();
                return true;
            }
        }
    }
}
