package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.agent.engine.disk.ErrantDirectory;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/**
 * Exports all data of a former primary as an RDB snapshot, because Redis keeps no log that identifies the errant
 * writes. A text file next to the snapshot describes it. A snapshot that is too large for the agent's disk stays in the
 * server's directory, and a symbolic link takes its place.
 */
final class RdbExporter {
    private static final String OPERATION = "exporting errant transactions";
    private static final long POLL_NANOS = 10_000_000;
    private static final FileAttribute<Set<PosixFilePermission>> OWNER_FILE =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

    /** After a kept snapshot, the resync needs a new one, and each later save needs a temporary file beside that. */
    private static final int SPARE_SNAPSHOTS = 2;

    private final RedisSettings settings;
    private final ReconnectingRedisConnection connection;

    RdbExporter(RedisSettings settings, ReconnectingRedisConnection connection) {
        this.settings = settings;
        this.connection = connection;
    }

    @Nullable
    ErrantTransactions export(RedisProcess server, String primaryPosition, Path directory, long deadline)
            throws EngineException {
        ServerInfo info = readInfo(server, deadline);
        if (info.primary() || !info.readOnly()) {
            throw new EngineException(OPERATION + ": the server is writable or may become writable (must be fenced)");
        }
        if (info.source() != null) {
            throw new EngineException(
                    OPERATION + ": the server still replicates from " + info.source() + " (must be sealed)");
        }
        ReplicationProtocol kind = ReplicationProtocol.REDIS;
        Position errantTransactions = kind.parse(info.position()).minus(kind.parse(primaryPosition));
        if (errantTransactions.isEmpty()) {
            return null;
        }
        // The name is stable for the same errant data: the primary may advance meanwhile, but never receives this data.
        String name = "errant-" + settings.address().toString().replaceAll("[^0-9A-Za-z.]", "-") + "-"
                + info.history()
                        .id()
                        .substring(0, Math.min(12, info.history().id().length())) + "-"
                + info.history().offset();
        Path file = directory.resolve(name + ".rdb");
        Path partFile = directory.resolve(name + ".rdb.part");
        Path noteFile = directory.resolve(name + ".txt");
        try {
            if (!Files.exists(file)) {
                ErrantDirectory.create(directory);
                Path snapshot = snapshot(server, deadline);
                Files.deleteIfExists(partFile);
                if (ErrantDirectory.measure(directory).hasSpaceFor(Files.size(snapshot))) {
                    copy(snapshot, partFile);
                } else {
                    Files.createSymbolicLink(partFile, keepWithServer(snapshot, name + ".rdb", directory));
                }
                if (!readInfo(server, deadline).position().equals(info.position())) {
                    throw new EngineException(
                            OPERATION + ": the server's position changed during the export (must be sealed)");
                }
                write(noteFile, describe(info, errantTransactions, primaryPosition));
                Files.move(partFile, file, StandardCopyOption.ATOMIC_MOVE);
                DurableFiles.syncDirectory(directory);
            }
            return new ErrantTransactions(
                    Files.isSymbolicLink(file) ? Files.readSymbolicLink(file) : file,
                    errantTransactions.toString(),
                    errantTransactions.transactions(),
                    Files.size(file));
        } catch (IOException e) {
            throw new EngineException(OPERATION + " to " + directory + ": " + ErrorText.of(e), e);
        } finally {
            discard(partFile);
        }
    }

    /** True if an export would find the space for a snapshot of this size, which the server has yet to write. */
    static boolean hasSpace(long snapshotBytes, long serverFreeBytes, ErrantDirectory errant, boolean sameDisk) {
        long leftBytes = serverFreeBytes - snapshotBytes;
        return leftBytes >= SPARE_SNAPSHOTS * snapshotBytes
                || (leftBytes >= 0 && !sameDisk && errant.hasSpaceFor(snapshotBytes));
    }

    private static void copy(Path snapshot, Path target) throws IOException {
        Files.createFile(target, OWNER_FILE);
        // Redis has just recreated the file, so a link there was planted, possibly to a file that the server may not
        // read.
        try (InputStream content = Files.newInputStream(snapshot, LinkOption.NOFOLLOW_LINKS)) {
            Files.copy(content, target, StandardCopyOption.REPLACE_EXISTING);
        }
        Files.setPosixFilePermissions(target, PosixFilePermissions.fromString("rw-------"));
        DurableFiles.syncFile(target);
    }

    /** Keeps the snapshot on the server's disk. Redis replaces its file by a rename, which leaves a hard link alone. */
    private static Path keepWithServer(Path snapshot, String name, Path fullDirectory) throws IOException {
        Path directory = Objects.requireNonNull(snapshot.toAbsolutePath().getParent());
        long bytes = Files.size(snapshot);
        long freeBytes = Files.getFileStore(snapshot).getUsableSpace();
        if (freeBytes < SPARE_SNAPSHOTS * bytes) {
            throw new IOException("the snapshot has " + bytes + " bytes, and needs twice that much free space in "
                    + fullDirectory + " or in " + directory);
        }
        Path link = directory.resolve(name);
        Files.deleteIfExists(link);
        Files.createLink(link, snapshot);
        DurableFiles.syncDirectory(directory);
        return link;
    }

    private String describe(ServerInfo info, Position errantTransactions, String primaryPosition) {
        return "A full snapshot of the Redis server at " + settings.address() + ": "
                + info.memory().keys() + " keys.\n"
                + "taken: " + Instant.now().truncatedTo(ChronoUnit.SECONDS) + "\n"
                + "its position: " + info.position() + "\n"
                + "the primary's position: " + primaryPosition + "\n"
                + "missing on the primary: " + errantTransactions + ", " + errantTransactions.transactions()
                + " bytes of its replication stream\n"
                + "To inspect it, start a redis-server on a copy of the file (dbfilename), with 'save \"\"' and without"
                + " 'replicaof'.\n";
    }

    private static void write(Path noteFile, String text) throws IOException {
        Files.deleteIfExists(noteFile);
        Files.createFile(noteFile, OWNER_FILE);
        Files.writeString(noteFile, text, StandardCharsets.UTF_8);
        DurableFiles.syncFile(noteFile);
    }

    private static void discard(Path partFile) {
        try {
            Files.deleteIfExists(partFile);
        } catch (IOException e) {
            org.slf4j.LoggerFactory.getLogger(RdbExporter.class)
                    .warn("cannot delete {}: {}", partFile, ErrorText.of(e));
        }
    }

    /** Makes the server write a new snapshot, since one already in progress may have started too early. */
    private Path snapshot(RedisProcess server, long deadline) throws EngineException {
        try {
            awaitSaved(server, deadline);
            Map<String, String> config = LiveSettings.toMap(connection
                    .run(server, deadline, new String[] {"CONFIG", "GET", "dir", "dbfilename"})
                    .get(0));
            connection.run(server, deadline, new String[] {"BGSAVE"});
            ServerInfo after = awaitSaved(server, deadline);
            if (after.persistence().saveFailed()) {
                throw new EngineException(OPERATION + ": the server could not write its snapshot to "
                        + config.get("dir") + ": see its log (disk full or permission denied)");
            }
            Path configured = settings.dataDirectory();
            Path directory = configured == null ? Path.of(config.getOrDefault("dir", "")) : configured;
            Path file = directory.resolve(config.getOrDefault("dbfilename", "dump.rdb"));
            if (!Files.isReadable(file)) {
                throw new EngineException(
                        OPERATION + ": the server wrote its snapshot, but the agent cannot read " + file
                                + ": run the agent as the server's user, or set data-directory to the path that the agent sees");
            }
            return file;
        } catch (RedisException e) {
            throw toEngineException(e);
        }
    }

    private ServerInfo awaitSaved(RedisProcess server, long deadline) throws EngineException {
        while (true) {
            ServerInfo info = readInfo(server, deadline);
            if (!info.persistence().saving()) {
                return info;
            }
            if (System.nanoTime() - deadline > 0) {
                throw new EngineException(OPERATION + ": the server's snapshot was not written in time");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    private ServerInfo readInfo(RedisProcess server, long deadline) throws EngineException {
        try {
            List<Object> replies = connection.run(server, deadline, ServerInfo.COMMAND);
            return ServerInfo.parse(RedisConnection.text(replies.get(0)));
        } catch (RedisException e) {
            throw toEngineException(e);
        }
    }

    private EngineException toEngineException(RedisException e) {
        String remedy = e.hasCode("NOPERM")
                ? "; the agent's account needs: "
                        + AclRequirements.createUserCommand(settings.agent().user())
                : "";
        return new EngineException(OPERATION + ": " + e.getMessage() + remedy, e);
    }
}
