package org.haarbiter.master.raft;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;

/**
 * A temporary copy of a closed RocksDB directory, beside it. Opening the original would rewrite it, and delete the
 * files that it no longer lists.
 */
final class LogCopy implements Closeable {
    private final Path root;

    /** The copy of a missing directory is empty. */
    LogCopy(Path directory) throws IOException {
        root = Files.createTempDirectory(directory.resolveSibling(""), "log-copy-");
        try {
            Files.createDirectory(path());
            if (Files.isDirectory(directory)) {
                try (Stream<Path> files = Files.list(directory)) {
                    for (Path file : files.filter(Files::isRegularFile).toList()) {
                        Files.copy(file, path().resolve(file.getFileName()));
                    }
                }
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    Path path() {
        return root.resolve("log");
    }

    /** Deletes the copy, and the files that were created beside it. */
    @Override
    public void close() throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }
}
