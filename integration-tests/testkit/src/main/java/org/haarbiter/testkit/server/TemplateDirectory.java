package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.Shell;

/**
 * A cached data directory that contains the testkit's accounts. It is initialized once per server version and account
 * script, then copied for each server, which is ten times faster than initializing.
 */
final class TemplateDirectory {

    /** Serializes the threads of this JVM. The file lock only excludes other JVMs. */
    private static final Object LOCK = new Object();

    /** Initializes a new data directory. */
    interface Initialiser {
        void fill(Path dataDir) throws IOException;
    }

    private TemplateDirectory() {}

    /** Copies the template to {@code target}, which must not exist. Creates the template first if necessary. */
    static void copyTo(Path target, String kind, String version, String accounts, Initialiser initialiser)
            throws IOException {
        Path templates = ServerBinaries.directory().resolve("templates");
        Files.createDirectories(templates);
        Path template = templates.resolve(kind + "-" + version + "-" + digest(accounts));
        synchronized (LOCK) {
            if (!Files.isDirectory(template)) {
                create(templates, template, initialiser);
            }
        }
        Shell.run(List.of("cp", "-a", "--reflink=auto", template.toString(), target.toString()), "");
    }

    private static void create(Path templates, Path template, Initialiser initialiser) throws IOException {
        Path lockFile = templates.resolve("lock");
        try (FileChannel channel = FileChannel.open(lockFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
                FileLock lock = channel.lock()) {
            if (!lock.isValid()) {
                throw new IOException(lockFile + " couldn't be locked");
            }
            if (Files.isDirectory(template)) {
                return;
            }
            Path tempDir = Files.createTempDirectory(templates, "making-");
            try {
                Path data = tempDir.resolve("data");
                initialiser.fill(data);
                Files.move(data, template, StandardCopyOption.ATOMIC_MOVE);
            } finally {
                Shell.run(List.of("rm", "-rf", tempDir.toString()), "");
            }
        }
    }

    private static String digest(String text) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
            return HexFormat.of().formatHex(hash, 0, 6);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("this Java has no SHA-256", e);
        }
    }
}
