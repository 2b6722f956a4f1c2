package org.haarbiter.agent.engine.mysql.checks;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Recognizes the definition file of a MEMORY table. Listing tables in SQL requires privileges on all data. */
final class MemoryTableFiles {
    private static final Logger LOG = LoggerFactory.getLogger(MemoryTableFiles.class);

    /** The offset of the engine's number in the header of a .frm file. */
    private static final int ENGINE_OFFSET = 3;

    /** The same for the partitions of a table. */
    private static final int PARTITION_ENGINE_OFFSET = 61;

    /** DB_TYPE_HEAP in MariaDB's handler.h. */
    private static final int MEMORY_ENGINE = 6;

    private static final int MAX_SDI_BYTES = 4 << 20;
    private static final Pattern SDI_NAME = Pattern.compile("\"dd_object\":\\{\"name\":\"(.*?)\",\"");

    private MemoryTableFiles() {}

    /**
     * The MEMORY table that a .frm file (MariaDB) or .sdi file (MySQL) defines; null for any other or unreadable file.
     */
    static @Nullable String tableName(Path file) {
        String name = String.valueOf(file.getFileName());
        // Skips the temporary tables of ALTER TABLE, and avoids opening the file of each InnoDB table.
        if (name.startsWith("#") || Files.exists(file.resolveSibling(name.substring(0, name.length() - 3) + "ibd"))) {
            return null;
        }
        try (InputStream in = Files.newInputStream(file)) {
            if (name.endsWith(".sdi")) {
                // The file's name has only the first 16 characters of the table's.
                String json = new String(in.readNBytes(MAX_SDI_BYTES), StandardCharsets.UTF_8);
                Matcher table = SDI_NAME.matcher(json);
                return json.contains("\"engine\":\"MEMORY\"") && table.find() ? table.group(1) : null;
            }
            byte[] header = in.readNBytes(PARTITION_ENGINE_OFFSET + 1);
            return header.length > PARTITION_ENGINE_OFFSET
                            && (header[ENGINE_OFFSET] == MEMORY_ENGINE
                                    || header[PARTITION_ENGINE_OFFSET] == MEMORY_ENGINE)
                    ? name.substring(0, name.length() - ".frm".length())
                    : null;
        } catch (IOException e) {
            LOG.debug("reading the table definition {}", file, e);
            return null;
        }
    }
}
