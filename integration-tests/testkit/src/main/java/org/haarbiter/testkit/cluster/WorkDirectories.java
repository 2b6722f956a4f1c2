package org.haarbiter.testkit.cluster;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Comparator;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Creates and deletes the directories that hold the configuration, data and logs of test processes. */
public final class WorkDirectories {
    private static final long MIN_TMPFS_BYTES = 4L << 30;
    private static final Duration DELETE_TIMEOUT = Duration.ofSeconds(10);

    private WorkDirectories() {}

    /**
     * Creates a work directory, on tmpfs if there is enough space. Durable servers that share a disk delay each other,
     * unlike servers on separate hosts.
     */
    public static Path create(String prefix) throws IOException {
        Path memory = Path.of("/dev/shm");
        boolean hasSpace =
                Files.isWritable(memory) && Files.getFileStore(memory).getUsableSpace() > MIN_TMPFS_BYTES;
        return hasSpace ? Files.createTempDirectory(memory, prefix) : Files.createTempDirectory(prefix);
    }

    /** Says where the files of a work directory are, for the conditions of a measurement. */
    public static String describeStorage(Path workDir) throws IOException {
        return Files.getFileStore(workDir).type().equals("tmpfs") ? "data in memory" : "data on one shared disk";
    }

    /** Creates a work directory that a shutdown hook deletes. */
    public static Path createTemporary(String prefix) throws IOException {
        return deleteAtExit(create(prefix));
    }

    /** Registers a shutdown hook that deletes the directory, and returns the directory. */
    public static Path deleteAtExit(Path workDir) {
        Runtime.getRuntime()
                .addShutdownHook(new Thread(() -> deleteWithRetries(workDir), "delete-" + workDir.getFileName()));
        return workDir;
    }

    /**
     * Copies the logs, and the configuration files without secrets, to a permanent directory. Returns that directory.
     */
    public static Path saveLogs(Path workDir, Path directory) throws IOException {
        Files.createDirectories(directory);
        // Unlike Files, File tolerates the temporary files that running servers delete meanwhile.
        for (File entry : Objects.requireNonNullElse(workDir.toFile().listFiles(), new File[0])) {
            for (File file : Objects.requireNonNullElse(entry.listFiles(), new File[] {entry})) {
                if (isDiagnosticFile(file.toPath())) {
                    String name = workDir.relativize(file.toPath()).toString().replace('/', '-');
                    try {
                        Files.copy(file.toPath(), directory.resolve(name), StandardCopyOption.REPLACE_EXISTING);
                    } catch (NoSuchFileException e) {
                        System.err.println(file + " was rotated before it could be saved");
                    }
                }
            }
        }
        return directory;
    }

    private static boolean isDiagnosticFile(Path file) {
        String name = String.valueOf(file.getFileName());
        return Files.isRegularFile(file)
                && (name.equals("log")
                        || name.endsWith(".log")
                        || name.endsWith(".jsonl")
                        || name.endsWith(".yaml")
                        || name.endsWith(".cnf"))
                && !name.contains("credentials")
                && !name.contains("zone-key")
                && !name.contains("replication");
    }

    /** Retries, because the servers are being killed at the same time and may still write. */
    private static void deleteWithRetries(Path workDir) {
        long deadline = System.nanoTime() + DELETE_TIMEOUT.toNanos();
        while (Files.exists(workDir)) {
            try {
                delete(workDir);
            } catch (IOException | UncheckedIOException e) {
                if (System.nanoTime() - deadline > 0) {
                    System.err.println("Cannot delete " + workDir + ": " + e);
                    return;
                }
                LockSupport.parkNanos(20_000_000);
            }
        }
    }

    /** Deletes a directory recursively. */
    public static void delete(Path workDir) throws IOException {
        try (Stream<Path> files = Files.walk(workDir)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(file);
            }
        }
    }

    /** Writes a file that only its owner can read. */
    public static void writeSecret(Path file, String text) throws IOException {
        Files.deleteIfExists(file);
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, text);
    }
}
