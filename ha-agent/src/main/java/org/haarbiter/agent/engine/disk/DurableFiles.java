package org.haarbiter.agent.engine.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.UserPrincipal;
import java.util.Set;
import org.haarbiter.agent.engine.EngineException;

/** File operations that survive a host crash and never write through a file or link planted by another user. */
public final class DurableFiles {
    private DurableFiles() {}

    /** Flushes the directory's entries to disk. */
    public static void syncDirectory(Path directory) throws IOException {
        try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    /** Flushes the file's content to disk. */
    public static void syncFile(Path file) throws IOException {
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            channel.force(true);
        }
    }

    /**
     * Creates an empty file, deleting any existing entry of that name. In another user's directory, that entry may be a
     * link to a file that only the agent may write.
     *
     * @throws java.nio.file.FileAlreadyExistsException if another process creates the file concurrently
     */
    public static FileChannel recreate(Path file, FileAttribute<?>... attributes) throws IOException {
        Files.deleteIfExists(file);
        return FileChannel.open(file, Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE), attributes);
    }

    /**
     * Requires a regular file that belongs to the owner of the data directory. The server's user chooses the paths of
     * its files, and must not make an agent that runs as root link, read or overwrite another user's file.
     */
    public static void requireServerFile(Path file, Path dataDirectory) throws IOException, EngineException {
        PosixFileAttributes attributes =
                Files.readAttributes(file, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        UserPrincipal owner = Files.getOwner(dataDirectory);
        if (!attributes.isRegularFile() || !attributes.owner().equals(owner)) {
            throw new EngineException(
                    file + " must be a regular file of " + owner.getName() + ", who owns " + dataDirectory);
        }
    }

    /** Atomically replaces a small file, so that a crash leaves either the old or the new text. */
    public static void replace(Path file, String text, FileAttribute<?>... attributes) throws IOException {
        Path temp = file.resolveSibling(file.getFileName() + ".new");
        try (FileChannel channel = recreate(temp, attributes)) {
            ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
            while (bytes.hasRemaining()) {
                channel.write(bytes);
            }
            channel.force(true);
        }
        Files.move(temp, file, StandardCopyOption.ATOMIC_MOVE);
        syncDirectory(file.toAbsolutePath().resolveSibling(""));
    }

    /** Deletes a file if it exists, so that it does not return after a host crash. */
    public static void delete(Path file) throws IOException {
        if (Files.deleteIfExists(file)) {
            syncDirectory(file.toAbsolutePath().resolveSibling(""));
        }
    }
}
