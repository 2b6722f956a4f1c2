package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.DurableFiles;

/**
 * MySQL's doublewrite files, which a clone does not replace. Crash recovery copies a page from them over any page that
 * is still all zeros on disk. If that copy is from before the clone and has a higher LSN, the page's redo records are
 * skipped, and the data is corrupt (seen on MySQL 9.7.4).
 */
final class DoublewriteFiles {
    private static final int CHUNK_BYTES = 1 << 20;

    private DoublewriteFiles() {}

    /**
     * The directory of the files.
     *
     * @param doublewriteDir {@code innodb_doublewrite_dir}; empty if it is not set. MySQL prefixes a plain name with
     *     {@code #}
     * @param homeDir {@code innodb_data_home_dir}; empty if it is not set
     */
    static Path directory(Path dataDirectory, String doublewriteDir, String homeDir) {
        if (doublewriteDir.isEmpty()) {
            return dataDirectory.resolve(homeDir);
        }
        return dataDirectory.resolve(
                "/.#".indexOf(doublewriteDir.charAt(0)) < 0 ? "#" + doublewriteDir : doublewriteDir);
    }

    /** Fills the files with zeros, like new ones. The server may be running: it reads them only when it starts. */
    static void erase(Path directory, Path dataDirectory) throws IOException, EngineException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "#ib_*.{dblwr,bdblwr}")) {
            for (Path file : files) {
                DurableFiles.requireServerFile(file, dataDirectory);
                try (FileChannel channel =
                        FileChannel.open(file, StandardOpenOption.WRITE, LinkOption.NOFOLLOW_LINKS)) {
                    ByteBuffer zeros = ByteBuffer.allocate(CHUNK_BYTES);
                    long remaining = channel.size();
                    while (remaining > 0) {
                        remaining -= channel.write(zeros.clear().limit((int) Math.min(CHUNK_BYTES, remaining)));
                    }
                    channel.force(false);
                }
            }
        }
    }
}
