package org.haarbiter.agent.engine.mysql.truncation;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.UUID;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.LogTruncator;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.agent.engine.disk.ErrantDirectory;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.agent.engine.disk.ServerUuidFile;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.truncation.TruncationMarker.State;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Truncates the last binary log of a crashed MySQL primary. A commit that waits for an ack is only prepared in InnoDB,
 * and crash recovery rolls it back unless it is in that log.
 *
 * <p>A removed transaction that was already committed stays visible: InnoDB stores the GTID with the commit, and adds
 * it to {@code gtid_executed} at startup. That does not hold for a commit by crash recovery, so a log is only truncated
 * before the first start since the crash. A hard link to InnoDB's temporary tablespace proves that, because each start
 * replaces that file before recovery. The link is also the signal for the start hook in {@code scripts/bin/ha-agent},
 * which renames it and waits until it is deleted.
 *
 * <p>A start with {@code innodb_force_recovery} can lose the stored GTIDs, and a later process cannot tell how an
 * earlier one was started. So only the process that has recovered the truncated log can verify it. An earlier start has
 * either ended before that recovery, or has marked the log as closed. The running process has then recovered no log, or
 * a later one.
 */
public final class BinlogTruncator implements LogTruncator {
    private static final Logger LOG = LoggerFactory.getLogger(BinlogTruncator.class);

    private static final String FILES_SQL = "SELECT @@global.log_bin_index AS log_index,"
            + " @@global.innodb_data_home_dir AS home, @@global.innodb_data_file_path AS data_files,"
            + " @@global.innodb_temp_data_file_path AS temp_files,"
            + " (SELECT GROUP_CONCAT(ENGINE) FROM information_schema.ENGINES WHERE XA='YES') AS xa_engines,"
            + " @@global.log_bin_basename AS log_basename";

    /**
     * The error codes mean that a page is newer than the end of the redo log. MySQL then starts, but its data may be
     * corrupt. The table includes the messages of earlier starts, so the statement ends with the time of the
     * truncation, in seconds since 1970. The last column is 1 if the running process has recovered a binary log:
     * MY-010229 then follows the last start, MY-010116.
     */
    private static final String VERIFY_SQL = "SELECT @@global.gtid_executed AS executed,"
            + " @@global.innodb_force_recovery AS force_recovery, COUNT(*) AS future_pages,"
            + " (SELECT MAX(IF(ERROR_CODE='MY-010229', LOGGED, NULL)) > MAX(IF(ERROR_CODE='MY-010116', LOGGED, NULL))"
            + " FROM performance_schema.error_log) AS recovered"
            + " FROM performance_schema.error_log WHERE ERROR_CODE IN ('MY-012562', 'MY-011971') AND UNIX_TIMESTAMP(LOGGED) >= ";

    private final Path dataDirectory;
    private final Path stateDirectory;
    private final Path armedLink;
    private final Path startRequest;
    private final Path primaryFile;
    private final Path markerFile;
    private final RebuildMarker rebuildMarker;
    private final Server server;
    private volatile TruncationMarker marker;

    /** Runs a query on the server in a new session, with a timeout. */
    @FunctionalInterface
    public interface Server {
        QueryResult query(String sql) throws MysqlException;
    }

    /** What only the running primary can tell. */
    record Primary(
            long groupId, long epoch, Path logIndex, Path systemTablespace, Path tempTablespace, Path logBasename) {}

    /** Reads the marker of a previous agent, and changes nothing. */
    public BinlogTruncator(Path dataDirectory, Path stateDirectory, RebuildMarker rebuildMarker, Server server) {
        this.dataDirectory = dataDirectory;
        this.stateDirectory = stateDirectory;
        this.armedLink = dataDirectory.resolve(".ha-arbiter-primary");
        this.startRequest = dataDirectory.resolve(".ha-arbiter-starting");
        this.primaryFile = stateDirectory.resolve("last-primary");
        this.markerFile = stateDirectory.resolve("binlog-truncation");
        this.rebuildMarker = rebuildMarker;
        this.server = server;
        this.marker = TruncationMarker.read(markerFile);
    }

    @Override
    public void arm(EpochStamp stamp) throws EngineException {
        disarm(true);
        try {
            QueryResult row = server.query(FILES_SQL);
            if (!row.text(0, "xa_engines").equals("InnoDB")) {
                throw new EngineException("the engines with two-phase commit are " + row.text(0, "xa_engines")
                        + " (must be only InnoDB)");
            }
            Path home = dataDirectory.resolve(row.text(0, "home"));
            Path temp = home.resolve(row.text(0, "temp_files").split(":", 2)[0]);
            DurableFiles.requireServerFile(temp, dataDirectory);
            DurableFiles.replace(
                    primaryFile,
                    stamp.groupId() + "\n" + stamp.epoch() + "\n" + dataDirectory.resolve(row.text(0, "log_index"))
                            + "\n"
                            + home.resolve(row.text(0, "data_files").split(":", 2)[0]) + "\n" + temp + "\n"
                            + dataDirectory.resolve(row.text(0, "log_basename")) + "\n");
            Path candidate = dataDirectory.resolve(armedLink.getFileName() + ".new");
            Files.deleteIfExists(candidate);
            Files.createLink(candidate, temp);
            try {
                // The path may have been replaced since it was checked.
                DurableFiles.requireServerFile(candidate, dataDirectory);
                // A server that responds has finished its recovery, so the link is not to the file of a start that may
                // still fail.
                server.query("SELECT 1");
                Files.move(candidate, armedLink, StandardCopyOption.ATOMIC_MOVE);
            } finally {
                Files.deleteIfExists(candidate);
            }
            DurableFiles.syncDirectory(dataDirectory);
        } catch (IOException | MysqlException e) {
            throw failure(e);
        }
    }

    @Override
    public void disarm(boolean inSync) throws EngineException {
        try {
            // The hook renames the link before each start, and a start replaces the file that it links to.
            if (Files.exists(armedLink, LinkOption.NOFOLLOW_LINKS)
                    && Files.getAttribute(armedLink, "unix:nlink", LinkOption.NOFOLLOW_LINKS)
                            .equals(1)) {
                LOG.warn(
                        "the server has started without 'ha-agent before-start', so after a crash it may need a rebuild");
            }
            DurableFiles.delete(armedLink);
            DurableFiles.delete(startRequest);
            synchronized (this) {
                if (!marker.needsVerification()
                        && (inSync || marker.state() != State.FAILED)
                        && rebuildMarker.content() == null) {
                    DurableFiles.delete(markerFile);
                    marker = TruncationMarker.NONE;
                }
            }
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public @Nullable EpochStamp waitingStart() throws EngineException {
        if (!Files.exists(startRequest, LinkOption.NOFOLLOW_LINKS)) {
            return null;
        }
        Primary primary = readPrimary();
        return new EpochStamp(primary.groupId(), primary.epoch(), 0, 0, "");
    }

    Primary readPrimary() throws EngineException {
        try {
            List<String> lines = Files.readAllLines(primaryFile);
            return new Primary(
                    Long.parseLong(lines.get(0)),
                    Long.parseLong(lines.get(1)),
                    Path.of(lines.get(2)),
                    Path.of(lines.get(3)),
                    Path.of(lines.get(4)),
                    Path.of(lines.get(5)));
        } catch (IOException | IllegalArgumentException | IndexOutOfBoundsException e) {
            throw new EngineException("cannot read " + primaryFile + ": " + ErrorText.of(e), e);
        }
    }

    @Override
    public boolean truncate(String primaryPosition) throws EngineException {
        Primary primary = readPrimary();
        try {
            // The lock is not held while the log is read and saved: a slow disk must not keep the server from starting.
            try (FileChannel lock = lockData(primary)) {
                if (lock == null) {
                    return false;
                }
                requireFirstStart(primary);
            }
            Path log = lastLog(primary);
            BinlogTail tail = findTail(log, primaryPosition);
            if (tail == null) {
                LOG.info("{} has no unacknowledged transactions", log);
                return true;
            }

            // Opened first, so that a log that the agent cannot write leaves no marker.
            try (FileChannel channel = FileChannel.open(
                    log, StandardOpenOption.READ, StandardOpenOption.WRITE, LinkOption.NOFOLLOW_LINKS)) {
                DurableFiles.requireServerFile(log, dataDirectory);
                Path saved = save(channel, tail);
                store(new TruncationMarker(State.UNVERIFIED, tail.gtids(), saved.toString(), log.toString()));
                try (FileChannel lock = lockData(primary)) {
                    if (lock == null) {
                        return false;
                    }
                    requireFirstStart(primary);
                    ServerUuidFile.delete(dataDirectory);
                    channel.truncate(tail.offset());
                    channel.force(true);
                }
                LOG.warn("truncated {} at {}: removed {}, saved in {}", log, tail.offset(), tail.gtids(), saved);
            }
            return true;
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private Path lastLog(Primary primary) throws IOException, EngineException {
        DurableFiles.requireServerFile(primary.logIndex(), dataDirectory);
        List<String> logs = Files.readAllLines(primary.logIndex());
        if (logs.isEmpty()) {
            throw new EngineException(primary.logIndex() + " is empty");
        }
        Path log = dataDirectory.resolve(logs.getLast()).normalize();
        Path base = primary.logBasename();
        String name = String.valueOf(log.getFileName());
        if (!name.matches(Pattern.quote(String.valueOf(base.getFileName())) + "\\.\\d+")
                || !Files.isSameFile(log, base.resolveSibling(name))) {
            throw new EngineException(primary.logIndex() + " ends with " + log + " (must be " + base + ".NUMBER)");
        }
        DurableFiles.requireServerFile(log, dataDirectory);
        return log;
    }

    private static @Nullable BinlogTail findTail(Path log, String primaryPosition) throws EngineException {
        try {
            return BinlogTail.find(log, MysqlGtidSet.parse(primaryPosition));
        } catch (IOException e) {
            throw new EngineException(log + ": " + ErrorText.of(e), e);
        }
    }

    /**
     * Takes the lock that InnoDB holds while it runs, and waits for when it starts. Returns null if another process has
     * it.
     */
    private static @Nullable FileChannel lockData(Primary primary) throws IOException {
        FileChannel channel = FileChannel.open(primary.systemTablespace(), StandardOpenOption.WRITE);
        boolean locked = false;
        try {
            locked = channel.tryLock() != null;
            return locked ? channel : null;
        } finally {
            if (!locked) {
                channel.close();
            }
        }
    }

    private void requireFirstStart(Primary primary) throws IOException, EngineException {
        if (!Files.exists(startRequest)) {
            throw new EngineException("the start hook has timed out");
        }
        if (!Files.exists(primary.tempTablespace()) || !Files.isSameFile(startRequest, primary.tempTablespace())) {
            throw new EngineException("the server was shut down, or has been started since its crash");
        }
    }

    /** Copies the file's header and the tail, which together are a binary log. */
    private Path save(FileChannel log, BinlogTail tail) throws IOException {
        // Even if the directory counts as full, because without its tail the member would need a rebuild.
        Path directory = ErrantDirectory.create(ErrantDirectory.in(stateDirectory));
        // A server that was restored from a snapshot reuses GTIDs, so they are not a unique name.
        String identity = tail.gtids() + " " + tail.offset() + " " + Files.readString(primaryFile);
        Path file = directory.resolve(
                "truncated-" + UUID.nameUUIDFromBytes(identity.getBytes(StandardCharsets.UTF_8)) + ".binlog");
        Path partial = directory.resolve("truncated.part");
        Files.deleteIfExists(partial);
        ErrantDirectory.measure(directory).requireSpace(tail.headerBytes() + log.size() - tail.offset());
        try (FileChannel copy = DurableFiles.recreate(
                partial, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")))) {
            transfer(log, 0, tail.headerBytes(), copy);
            transfer(log, tail.offset(), log.size(), copy);
            copy.force(true);
            Files.move(partial, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(partial);
        }
        DurableFiles.syncDirectory(directory);
        return file;
    }

    private static void transfer(FileChannel source, long from, long to, FileChannel target) throws IOException {
        long position = from;
        while (position < to) {
            long count = source.transferTo(position, to - position, target);
            if (count == 0) {
                throw new IOException("the binary log became shorter while it was saved");
            }
            position += count;
        }
    }

    private synchronized void store(TruncationMarker newMarker) throws IOException {
        newMarker.write(markerFile);
        marker = newMarker;
    }

    @Override
    public void allowStart() throws EngineException {
        try {
            Files.deleteIfExists(startRequest);
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /**
     * Checks the running server after a truncation; otherwise returns at once. Removed transactions that the server has
     * are errant transactions like any others. Thread-safe.
     *
     * @throws EngineException if the result is not known yet, or can never be known; the member then needs a rebuild
     */
    public void verify() throws EngineException {
        TruncationMarker current = marker;
        if (!current.needsVerification()) {
            return;
        }
        try {
            // A deleted marker yields 0, so that every message counts.
            QueryResult row = server.query(VERIFY_SQL + markerFile.toFile().lastModified() / 1_000);
            if (current.state() == State.UNREADABLE
                    || !row.text(0, "force_recovery").equals("0")
                    || !row.text(0, "future_pages").equals("0")
                    || !row.text(0, "recovered").equals("1")
                    || !current.hasOneLaterLog()
                    // A start without the hook may have read the old UUID before it waited for InnoDB's lock.
                    || !ServerUuidFile.exists(dataDirectory)) {
                if (rebuildMarker.content() == null) {
                    rebuildMarker.writeUnverifiedTruncation();
                }
                store(current.with(State.FAILED));
                throw new EngineException("the truncation of the binary log cannot be verified; rebuild the member");
            }
            MysqlGtidSet committed =
                    current.gtids().minus(current.gtids().minus(MysqlGtidSet.parse(row.text(0, "executed"))));
            store(current.with(committed.isEmpty() ? State.ROLLED_BACK : State.FAILED));
            if (committed.isEmpty()) {
                LOG.info("verified the truncation: crash recovery rolled back {}", current.gtids());
            } else {
                LOG.warn(
                        "the truncation did not undo the committed transactions {}; the member needs a rebuild",
                        committed);
            }
        } catch (IOException | MysqlException e) {
            throw new EngineException("verifying the truncation of the binary log: " + ErrorText.of(e), e);
        }
    }

    /** Records that a rebuild has replaced the data, which ends a failed truncation. Thread-safe. */
    public synchronized void onRebuilt() throws EngineException {
        if (marker.state() == State.FAILED) {
            try {
                store(marker.with(State.REBUILT));
            } catch (IOException e) {
                throw failure(e);
            }
        }
    }

    /** The transactions that the last truncation saved, which the binary logs may no longer have. Thread-safe. */
    public MysqlGtidSet savedTransactions() {
        return marker.gtids();
    }

    @Override
    public String summary() {
        return marker.summary();
    }

    private static EngineException failure(Exception e) {
        return new EngineException(ErrorText.of(e), e);
    }
}
