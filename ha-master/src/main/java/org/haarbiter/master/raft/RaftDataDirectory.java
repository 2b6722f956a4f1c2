package org.haarbiter.master.raft;

import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.jspecify.annotations.Nullable;
import org.rocksdb.NativeLibraryLoader;

/**
 * The directory that holds one member's log. It is locked against a second process, and records its format version and
 * owner. The Raft library itself would silently accept the log of another cluster or member.
 */
final class RaftDataDirectory implements AutoCloseable {
    private static final String IDENTITY = "identity";
    private static final String GENERATION = "generation";
    private static final String SUPERSEDED = "superseded";
    private static final String LOG = "log";
    private static final String LAST_ENTRY = "last-entry";
    private static final String LOCK = "lock";
    private static final String PROBE = "write-probe";

    static final String VOTES = "votes";
    static final String SNAPSHOTS = "snapshots";

    /** The first line of the identity file. */
    private static final Pattern FORMAT_LINE = Pattern.compile("format ([0-9]{1,9})\n");

    /** Permissions for the owner only, since the log reveals all groups and their addresses. */
    private static final FileAttribute<Set<PosixFilePermission>> OWNER_ONLY =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

    private final Path path;
    private final FileChannel lockFile;
    private final FileLock lock;

    /** Not a channel, which an interrupt of the probing thread would close. */
    private final RandomAccessFile probeFile;

    private RaftDataDirectory(Path path, FileChannel lockFile, FileLock lock, RandomAccessFile probeFile) {
        this.probeFile = probeFile;
        this.path = path;
        this.lockFile = lockFile;
        this.lock = lock;
    }

    /**
     * Locks and checks the directory, creating it if it is missing.
     *
     * @throws RaftStartException if it cannot be written, is in use, has an unsupported format version, or belongs to
     *     another cluster or member
     */
    static RaftDataDirectory open(RaftSettings settings) throws RaftStartException {
        Path path = settings.dataDirectory().toAbsolutePath();
        checkFormatVersion(path);
        RaftDataDirectory directory = lock(path);
        try {
            directory.claim(settings);
            return directory;
        } catch (IOException e) {
            closeAfter(e, directory::close);
            throw unwritable(path, e);
        } catch (RaftStartException e) {
            closeAfter(e, directory::close);
            throw e;
        }
    }

    /**
     * Locks the directory regardless of its contents, creating it if it is missing.
     *
     * @throws RaftStartException if it cannot be written or is in use
     */
    static RaftDataDirectory lock(Path path) throws RaftStartException {
        try {
            Files.createDirectories(path, OWNER_ONLY);
            OwnerOnlyFile.removeWorldAccess(path);
        } catch (IOException e) {
            throw new RaftStartException(
                    "raft log: the data directory " + path + " cannot be created (" + ErrorText.of(e)
                            + "); create it and make it writable for this user",
                    e);
        }
        FileChannel lockFile = null;
        RandomAccessFile probeFile = null;
        try {
            lockFile = FileChannel.open(path.resolve(LOCK), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            FileLock lock = tryLock(lockFile);
            if (lock == null) {
                lockFile.close();
                throw new RaftStartException(
                        "raft log: the data directory " + path
                                + " is in use by another process; stop the running master first. Two masters cannot share a directory",
                        null);
            }
            probeFile = new RandomAccessFile(path.resolve(PROBE).toFile(), "rw");
            RaftDataDirectory directory = new RaftDataDirectory(path, lockFile, lock, probeFile);
            directory.probe();
            return directory;
        } catch (IOException e) {
            RaftStartException failure = unwritable(path, e);
            closeAfter(failure, probeFile);
            closeAfter(failure, lockFile);
            throw failure;
        }
    }

    private static RaftStartException unwritable(Path path, IOException cause) {
        return new RaftStartException(
                "raft log: the data directory " + path + " cannot be written (" + ErrorText.of(cause)
                        + "): the disk is full or read-only, or the files belong to another user; correct that and start again",
                cause);
    }

    /**
     * Checks, without writing anything, that this build supports the directory's format version.
     *
     * @return that version. A new directory has the oldest, because its master may yet be rolled back
     * @throws RaftStartException if it has an unsupported version, or the version cannot be read
     */
    static int checkFormatVersion(Path path) throws RaftStartException {
        Path file = path.resolve(IDENTITY);
        if (!Files.exists(file)) {
            return FormatVersion.OLDEST;
        }
        Matcher line;
        try {
            line = FORMAT_LINE.matcher(Files.readString(file));
        } catch (IOException e) {
            throw new RaftStartException(
                    "raft log: " + file + " cannot be read (" + ErrorText.of(e)
                            + "); run the master as the user that owns it",
                    e);
        }
        int found = line.lookingAt() ? Integer.parseInt(line.group(1)) : FormatVersion.NONE;
        if (!FormatVersion.isReadable(found)) {
            throw new RaftStartException(
                    "raft log: " + FormatVersion.dataMismatch("the data directory " + path, found), null);
        }
        return found;
    }

    /**
     * Records an activated format version, so that an older build refuses to start. Returns false if it is already
     * recorded.
     */
    boolean raiseFormatVersion(int version, RaftSettings settings) throws RaftStartException {
        if (version <= checkFormatVersion(path)) {
            return false;
        }
        try {
            writeIdentity(version, settings);
            return true;
        } catch (IOException e) {
            throw unwritable(path, e);
        }
    }

    static boolean isInitialized(Path path) {
        return Files.exists(path.resolve(IDENTITY));
    }

    private static void closeAfter(Exception failure, @Nullable Closeable file) {
        if (file != null) {
            try {
                file.close();
            } catch (IOException e) {
                failure.addSuppressed(e);
            }
        }
    }

    private static @Nullable FileLock tryLock(FileChannel file) throws IOException {
        try {
            return file.tryLock();
        } catch (OverlappingFileLockException e) {
            return null; // locked by another node in this process
        }
    }

    Path log() {
        return path.resolve(LOG);
    }

    /** The path of the {@link LastEntryFile}, which is created if it is missing. */
    Path lastEntry() throws RaftStartException {
        Path file = path.resolve(LAST_ENTRY);
        try {
            if (!Files.exists(file)) {
                writeDurably(LAST_ENTRY, LastEntryFile.initialContent());
            }
            return file;
        } catch (IOException e) {
            throw unwritable(path, e);
        }
    }

    Path votes() {
        return path.resolve(VOTES);
    }

    Path snapshots() {
        return path.resolve(SNAPSHOTS);
    }

    /**
     * Writes and syncs a small file. Needs no new file descriptor, so descriptor exhaustion is not mistaken for a disk
     * failure.
     *
     * @throws IOException if the write fails
     */
    private synchronized void probe() throws IOException {
        if (!Files.isWritable(path)) {
            throw new IOException("the directory is missing or not writable");
        }
        try {
            // More than one block, so that a full disk is noticed.
            probeFile.write(new byte[64 << 10]);
            probeFile.getFD().sync();
        } finally {
            probeFile.setLength(0);
        }
    }

    /** Probes the disk and returns an error message; null if it is writable. */
    @Nullable
    String checkDisk() {
        try {
            probe();
            return null;
        } catch (IOException e) {
            return "raft log: the disk of " + path + " is full or read-only (" + ErrorText.of(e)
                    + "); free space or mount it writable, and start the master again";
        }
    }

    private void claim(RaftSettings settings) throws IOException, RaftStartException {
        if (Files.exists(path.resolve(SUPERSEDED))) {
            throw new RaftStartException(
                    Files.readString(path.resolve(SUPERSEDED)).strip(), null);
        }
        String expected = owner(settings);
        Path file = path.resolve(IDENTITY);
        if (Files.exists(file)) {
            String found = FORMAT_LINE.matcher(Files.readString(file)).replaceFirst("");
            if (!found.equals(expected)) {
                throw new RaftStartException(
                        "raft log: the data directory " + path + " belongs to '" + oneLine(found) + "' (must be '"
                                + oneLine(expected)
                                + "'); correct the settings, or remove this member from the cluster and add it again with an empty directory."
                                + " If all masters have new addresses, see 'ha-master recover'",
                        null);
            }
            return;
        }
        if (hasFiles(log()) || hasFiles(votes()) || hasFiles(snapshots())) {
            throw new RaftStartException(
                    "raft log: the data directory " + path + " holds a log but no file '" + IDENTITY
                            + "' that identifies its owner; restore that file, or remove this member from the cluster and add it again"
                            + " with an empty directory",
                    null);
        }
        writeIdentity(FormatVersion.OLDEST, settings);
    }

    private static String owner(RaftSettings settings) {
        return "cluster " + settings.clusterId() + "\nmember " + settings.self() + "\n";
    }

    private void writeIdentity(int formatVersion, RaftSettings settings) throws IOException {
        writeDurably(IDENTITY, "format " + formatVersion + "\n" + owner(settings));
    }

    /** Whether the directory has been used by a master of this arbiter cluster, at any address. */
    boolean belongsTo(String clusterId) throws IOException {
        return isInitialized(path) && Files.readAllLines(path.resolve(IDENTITY)).contains("cluster " + clusterId);
    }

    /**
     * The generation of the log; see {@link GenerationGuard}.
     *
     * @throws RaftStartException if its file is damaged
     */
    long generation() throws RaftStartException {
        Path file = path.resolve(GENERATION);
        try {
            return Files.exists(file) ? Long.parseLong(Files.readString(file).strip()) : 0;
        } catch (IOException | NumberFormatException e) {
            throw new RaftStartException(
                    "raft log: " + file + " must hold a number (" + ErrorText.of(e)
                            + "). Run 'ha-master reset' and add this master again.",
                    e);
        }
    }

    void storeGeneration(long generation) throws IOException {
        writeDurably(GENERATION, generation + "\n");
    }

    /** Makes every later {@link #open} fail with this message, until the contents are moved aside. */
    void markSuperseded(String message) throws IOException {
        writeDurably(SUPERSEDED, message + "\n");
    }

    /**
     * Creates an empty subdirectory. It is inside the data directory, which may be a mount point, so that a rename
     * reaches it.
     */
    Path newSubdirectory(String prefix) throws IOException {
        return Files.createTempDirectory(path, prefix);
    }

    /**
     * Moves the log and its related files into a new subdirectory. The identity file moves first, so that a master
     * rejects the remains of an interrupted call.
     *
     * @return the subdirectory; null if there was nothing to move
     */
    @Nullable
    Path archive() throws IOException {
        List<String> existing = Stream.of(IDENTITY, GENERATION, SUPERSEDED, LAST_ENTRY, LOG, VOTES, SNAPSHOTS)
                .filter(name -> Files.exists(path.resolve(name)))
                .toList();
        if (existing.isEmpty()) {
            return null;
        }
        Path archiveDir = newSubdirectory("replaced-" + LocalDate.now(ZoneOffset.UTC) + "-");
        for (String name : existing) {
            Files.move(path.resolve(name), archiveDir.resolve(name), StandardCopyOption.ATOMIC_MOVE);
        }
        sync(archiveDir);
        sync(path);
        return archiveDir;
    }

    /**
     * Moves the votes and snapshots in from a subdirectory, after {@link #archive}. The identity file is written last,
     * for the same reason.
     */
    void install(Path staged, long generation, RaftSettings settings) throws IOException {
        for (String name : List.of(SNAPSHOTS, VOTES)) {
            Files.move(staged.resolve(name), path.resolve(name), StandardCopyOption.ATOMIC_MOVE);
        }
        Files.delete(staged);
        storeGeneration(generation);
        writeIdentity(FormatVersion.OLDEST, settings);
    }

    private void writeDurably(String name, String text) throws IOException {
        writeDurably(name, text.getBytes(StandardCharsets.UTF_8));
    }

    private void writeDurably(String name, byte[] content) throws IOException {
        Path tempFile = path.resolve(name + ".new");
        try (FileChannel channel = FileChannel.open(
                tempFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE, StandardOpenOption.TRUNCATE_EXISTING)) {
            writeAll(channel, ByteBuffer.wrap(content));
            channel.force(true);
        }
        Files.move(tempFile, path.resolve(name), StandardCopyOption.ATOMIC_MOVE);
        sync(path);
    }

    static void sync(Path directory) throws IOException {
        try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    private static boolean hasFiles(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return false;
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.findAny().isPresent();
        }
    }

    private static String oneLine(String text) {
        return text.strip().replace('\n', ',');
    }

    private static void writeAll(FileChannel channel, ByteBuffer bytes) throws IOException {
        while (bytes.hasRemaining()) {
            channel.write(bytes);
        }
    }

    /**
     * Loads the storage engine's native library from a fixed file here. By default each start unpacks it into the
     * temporary directory, and a killed process leaves its 13 MB behind.
     */
    void loadNativeLibrary() throws RaftStartException {
        Path directory = path.resolve("lib");
        try {
            Files.createDirectories(directory);
            NativeLibraryLoader.getInstance().loadLibrary(directory.toString());
        } catch (IOException | UnsatisfiedLinkError e) {
            throw new RaftStartException(
                    "raft log: the storage library cannot be unpacked into and loaded from " + directory + " ("
                            + ErrorText.of(e)
                            + "): the disk is full, or mounted noexec; correct that, or specify a directory that contains librocksdbjni.so"
                            + " with -Djava.library.path",
                    e);
        }
    }

    @Override
    public void close() throws IOException {
        try (lockFile;
                probeFile) {
            lock.release();
        }
    }

    @Override
    public String toString() {
        return path.toString();
    }
}
