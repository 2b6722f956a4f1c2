package org.haarbiter.agent.engine.mysql.checks;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.haarbiter.common.model.report.DataContents;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether a server has application databases. It reads the data directory, because the server hides the
 * databases for which the agent's account has no privilege. One thread calls {@link #update}; any thread may read the
 * result.
 */
public final class DatabaseScanner {
    private static final Logger LOG = LoggerFactory.getLogger(DatabaseScanner.class);
    private static final long RESCAN_NANOS = 2_000_000_000L;

    /**
     * A server encodes '.', '#' and '+' in the names of databases, so these directories are its own, the agent's or the
     * file system's.
     */
    private static final Pattern NOT_A_DATABASE =
            Pattern.compile("mysql|sys|performance_schema|lost\\+found|\\..*|#.*");

    private final Path dataDirectory;
    private volatile DataContents contents = DataContents.SOME;
    private String scannedInstance = "";
    private String locatedInstance = "";
    private Path serverDirectory = Path.of("");
    private long scannedNanos;

    public DatabaseScanner(Path dataDirectory) {
        this.dataDirectory = dataDirectory;
    }

    /** The latest result; {@link DataContents#SOME} before the first, and if the directory is unreadable. */
    public DataContents contents() {
        return contents;
    }

    /** True if {@link #locate} was called for this server process. Nothing is scanned before. */
    public boolean isLocated(String instance) {
        return instance.equals(locatedInstance);
    }

    /**
     * Records the server's {@code datadir}. If the configured directory is another one, such as a leftover, the server
     * never counts as empty.
     */
    public void locate(String instance, Path datadir) {
        locatedInstance = instance;
        serverDirectory = datadir;
    }

    /**
     * Reads the directory if the result may have changed. A managed server with data is read only once for each
     * process, so that its probes do not depend on its disk.
     *
     * @param standalone true if the server is neither managed nor a replica, so that an operator may still empty it
     */
    public void update(String instance, boolean standalone, long nowNanos) {
        if (!isLocated(instance)) {
            contents = DataContents.SOME;
            return;
        }
        if (contents == DataContents.NONE
                || !instance.equals(scannedInstance)
                || (standalone && nowNanos - scannedNanos >= RESCAN_NANOS)) {
            contents = isEmpty() ? DataContents.NONE : DataContents.SOME;
            scannedInstance = instance;
            scannedNanos = nowNanos;
        }
    }

    private boolean isEmpty() {
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(dataDirectory)) {
            for (Path entry : entries) {
                if (isDatabase(entry)) {
                    return false;
                }
            }
            return Files.isDirectory(dataDirectory.resolve("mysql"))
                    && Files.isSameFile(dataDirectory, serverDirectory);
        } catch (IOException | DirectoryIteratorException e) {
            LOG.debug("cannot list the databases, so the server counts as having some", e);
            return false;
        }
    }

    private static boolean isDatabase(Path entry) throws IOException {
        String name = String.valueOf(entry.getFileName());
        if (NOT_A_DATABASE.matcher(name).matches() || !(Files.isDirectory(entry) || Files.isSymbolicLink(entry))) {
            return false;
        }
        // MariaDB's installation creates this database. Unlike MySQL, it has a file there for each table.
        if (name.equals("test") && Files.exists(entry.resolve("db.opt"))) {
            try (DirectoryStream<Path> tables = Files.newDirectoryStream(entry, "*.frm")) {
                return tables.iterator().hasNext();
            }
        }
        return true;
    }
}
