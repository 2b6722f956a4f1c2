package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.conf.ConfigurationManager;
import com.alipay.sofa.jraft.entity.EnumOutter;
import com.alipay.sofa.jraft.entity.LocalStorageOutter;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.RaftOutter;
import com.alipay.sofa.jraft.entity.codec.v2.LogEntryV2CodecFactory;
import com.alipay.sofa.jraft.option.LogStorageOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.impl.RocksDBLogStorage;
import com.alipay.sofa.jraft.storage.io.ProtoBufFile;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotStorage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.LastIndexRequest;
import org.haarbiter.common.protocol.LastIndexResponse;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The data directory of a stopped master, locked for a restore, a recovery or a reset. Nothing in it is deleted. Not
 * thread-safe.
 *
 * <p>A new generation starts from a snapshot whose log index and term both equal the generation's number. That number
 * comes from the wall clock, because it must exceed indexes and terms that only the lost masters knew: agents ignore a
 * leader of an older term, the audit file skips an older index, and DNS serial numbers are indexes.
 */
public final class OfflineLog implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(OfflineLog.class);
    private static final Instant CLOCK_ORIGIN = Instant.parse("2026-01-01T00:00:00Z");

    /**
     * Four numbers a second grow faster than a log, and stay below 2^31, the largest DNS serial increment (RFC 1982),
     * for 17 years.
     */
    private static final long MILLIS_PER_NUMBER = 250;

    /** The step beyond the highest known number if the clock is behind it. */
    private static final long FALLBACK_STEP = 100_000;

    private static final Duration PEER_TIMEOUT = Duration.ofSeconds(20);
    private static final int CONNECT_TIMEOUT_MILLIS = 3_000;

    /** The library's name for the file with the term and the vote. */
    private static final String VOTES_FILE = "raft_meta";

    /** Receives the contents of a log, in order. */
    public interface Reader {
        /** Receives the latest snapshot, if there is one, before any entry. */
        void onSnapshot(byte[] state) throws IOException;

        /** Receives an entry that follows the snapshot. */
        void onEntry(long index, byte[] entry) throws IOException;
    }

    /**
     * The last entry of a log. Of two logs, the one with the higher term is the more recent; with equal terms, the
     * higher index.
     */
    public record LastEntry(long term, long index) {}

    private final RaftSettings settings;
    private final RaftDataDirectory directory;

    /**
     * Locks the data directory, and creates it if it is missing.
     *
     * @throws RaftStartException if a master is running on it, or it cannot be written
     */
    public OfflineLog(RaftSettings settings) throws RaftStartException, IOException {
        this.settings = settings;
        Path path = settings.dataDirectory().toAbsolutePath();
        if (!Files.exists(path)) {
            // Use default permissions: on a new host, the master's user must be able to traverse the parents later.
            Files.createDirectories(path.resolveSibling(""));
        }
        this.directory = RaftDataDirectory.lock(path);
    }

    /**
     * Returns the last log index of each master that is running and has a log. A master that accepts no connection
     * counts as stopped.
     *
     * @throws IOException if an address accepts connections but no master of this arbiter cluster responds there
     */
    public SortedMap<HostPort, Long> runningWithLog(Collection<HostPort> masters) throws IOException {
        SortedMap<HostPort, Long> found = new TreeMap<>();
        List<HostPort> listening =
                masters.stream().filter(OfflineLog::isListening).toList();
        if (listening.isEmpty()) {
            return found;
        }
        try (PeerTransport transport = new PeerTransport(settings.withConnectTimeout(CONNECT_TIMEOUT_MILLIS))) {
            for (HostPort master : listening) {
                found.put(master, lastIndex(master, transport.link(master)));
            }
        }
        found.values().removeIf(index -> index == 0);
        return found;
    }

    private static boolean isListening(HostPort master) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(master.host(), master.port()), CONNECT_TIMEOUT_MILLIS);
            return true;
        } catch (IOException e) {
            LOG.debug("master {} is not running: {}", master, ErrorText.of(e));
            return false;
        }
    }

    private static long lastIndex(HostPort master, PeerLink link) throws IOException {
        try {
            return link.whenReady()
                    .orTimeout(PEER_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                    .thenCompose(ready ->
                            link.request(LastIndexRequest.getDefaultInstance(), LastIndexResponse.class, PEER_TIMEOUT))
                    .join()
                    .getLastIndex();
        } catch (CompletionException e) {
            throw new IOException(
                    master + " accepts connections but does not report its log (" + ErrorText.of(e.getCause())
                            + "). Stop the process there, or take that master out of the settings. Nothing was changed.",
                    e);
        }
    }

    /**
     * Reads the newest snapshot and every later entry. That includes entries that were not known to be committed, as an
     * elected leader would commit them too. A damaged end is skipped, and stays in the log.
     *
     * @throws RaftStartException if there is no log of this arbiter cluster and format version
     * @throws IOException if the log is damaged
     */
    public LastEntry read(Reader reader) throws RaftStartException, IOException {
        RaftDataDirectory.checkFormatVersion(settings.dataDirectory().toAbsolutePath());
        LastEntry end = new LastEntry(0, 0);
        if (directory.belongsTo(settings.clusterId())) {
            try (LogCopy copy = new LogCopy(directory.log())) {
                end = readEntries(copy.path(), readSnapshot(reader), reader);
            }
        }
        if (end.index() == 0) {
            throw new RaftStartException(
                    "The data directory " + directory + " holds no log of cluster " + settings.clusterId()
                            + ". Recover another master, or restore a backup.",
                    null);
        }
        return end;
    }

    /** Describes the acknowledged entries that a log with this end has lost; null if it has lost none. */
    public @Nullable String describeLoss(LastEntry end) throws RaftStartException {
        LogId stored = new LogId(end.index(), end.term());
        try (LastEntryFile file = new LastEntryFile(directory.lastEntry())) {
            return stored.compareTo(file.entry()) < 0 ? LostEntryGuard.describeLoss(stored, file.entry()) : null;
        } catch (IOException e) {
            return "It is unknown whether this master's log has lost entries (" + ErrorText.of(e) + ").";
        }
    }

    private LastEntry readSnapshot(Reader reader) throws IOException {
        RaftOutter.SnapshotMeta meta = snapshotMeta(directory);
        if (meta == null) {
            return new LastEntry(0, 0);
        }
        Path snapshot = directory.snapshots().resolve(Snapshot.JRAFT_SNAPSHOT_PREFIX + meta.getLastIncludedIndex());
        reader.onSnapshot(SnapshotFile.read(snapshot.resolve(SnapshotFile.NAME)));
        return new LastEntry(meta.getLastIncludedTerm(), meta.getLastIncludedIndex());
    }

    /** The description of the newest snapshot; null if there is none. */
    static RaftOutter.@Nullable SnapshotMeta snapshotMeta(RaftDataDirectory directory) throws IOException {
        LocalSnapshotStorage storage = openSnapshots(directory.snapshots());
        if (storage.getLastSnapshotIndex() == 0) {
            return null;
        }
        try (SnapshotReader snapshot = storage.open()) {
            RaftOutter.SnapshotMeta meta = snapshot == null ? null : snapshot.load();
            if (meta == null) {
                throw new IOException("the snapshot in " + directory.snapshots() + " is damaged");
            }
            return meta;
        }
    }

    private LastEntry readEntries(Path copy, LastEntry snapshot, Reader reader) throws RaftStartException, IOException {
        directory.loadNativeLibrary();
        LogStorageTuning.apply();
        WalRecovery.run(copy);
        LogStorageOptions options = new LogStorageOptions();
        options.setGroupId(settings.groupId());
        options.setConfigurationManager(new ConfigurationManager());
        options.setLogEntryCodecFactory(LogEntryV2CodecFactory.getInstance());
        RocksDBLogStorage log = new RocksDBLogStorage(copy.toString(), new RaftOptions());
        if (!log.init(options)) {
            throw new IOException("the log in " + directory.log() + " cannot be opened");
        }
        try {
            LogEntry atSnapshot = log.getEntry(snapshot.index());
            if (atSnapshot != null && atSnapshot.getId().getTerm() != snapshot.term()) {
                // The master stopped after it had installed a leader's snapshot, before it discarded its diverged log.
                return snapshot;
            }
            LastEntry end = snapshot;
            long lastIndex = log.getLastLogIndex();
            for (long index = snapshot.index() + 1; index <= lastIndex; index++) {
                LogEntry entry = log.getEntry(index);
                if (entry == null || entry.isCorrupted()) {
                    throw new IOException("entry " + index + " in " + directory.log() + " is missing or damaged");
                }
                if (entry.getType() == EnumOutter.EntryType.ENTRY_TYPE_DATA) {
                    ByteBuffer data = entry.getData().duplicate();
                    byte[] bytes = new byte[data.remaining()];
                    data.get(bytes);
                    reader.onEntry(index, bytes);
                }
                end = new LastEntry(entry.getId().getTerm(), index);
            }
            return end;
        } finally {
            log.shutdown();
        }
    }

    /**
     * Chooses the number of a new generation.
     *
     * @param highestKnown the highest log index or term of the state from which the generation starts
     * @param masters the Raft addresses of all masters. No two of them choose the same number, even at the same moment
     */
    public long nextGeneration(long highestKnown, List<HostPort> masters, long timestampMillis)
            throws RaftStartException {
        long highest = Math.max(highestKnown, directory.generation());
        long fromClock = (timestampMillis - CLOCK_ORIGIN.toEpochMilli()) / MILLIS_PER_NUMBER;
        long min = fromClock > highest ? fromClock : highest + FALLBACK_STEP;
        return min + Math.floorMod(masters.indexOf(settings.self()) - min, masters.size());
    }

    /**
     * Replaces the log by one that consists of this state.
     *
     * @param voters the Raft addresses of the new generation's members, including this master
     * @return the subdirectory with the previous log; null if there was none
     */
    public @Nullable Path startGeneration(long generation, byte[] state, List<HostPort> voters) throws IOException {
        Path staged = directory.newSubdirectory("staged-");
        try (SnapshotWriter writer =
                openSnapshots(staged.resolve(RaftDataDirectory.SNAPSHOTS)).create()) {
            if (writer == null) {
                throw new IOException("a snapshot cannot be created in " + staged);
            }
            SnapshotFile.write(Path.of(writer.getPath(), SnapshotFile.NAME), state);
            writer.addFile(SnapshotFile.NAME);
            writer.saveMeta(RaftOutter.SnapshotMeta.newBuilder()
                    .setLastIncludedIndex(generation)
                    .setLastIncludedTerm(generation)
                    .addAllPeers(voters.stream()
                            .map(voter -> PeerTransport.peerId(voter).toString())
                            .toList())
                    .build());
        }
        Path votes =
                Files.createDirectory(staged.resolve(RaftDataDirectory.VOTES)).resolve(VOTES_FILE);
        LocalStorageOutter.StablePBMeta term = LocalStorageOutter.StablePBMeta.newBuilder()
                .setTerm(generation)
                .setVotedfor(PeerId.emptyPeer().toString())
                .build();
        if (openSnapshots(staged.resolve(RaftDataDirectory.SNAPSHOTS)).getLastSnapshotIndex() != generation
                || !new ProtoBufFile(votes.toString()).save(term, true)) {
            throw new IOException("the new log cannot be written to " + staged);
        }
        Path archivePath = directory.archive();
        directory.install(staged, generation, settings);
        return archivePath;
    }

    /**
     * Leaves the master with an empty log.
     *
     * @return the subdirectory with the previous log; null if there was none
     */
    public @Nullable Path reset() throws IOException {
        return directory.archive();
    }

    private static LocalSnapshotStorage openSnapshots(Path path) throws IOException {
        LocalSnapshotStorage storage = new LocalSnapshotStorage(path.toString(), null, new RaftOptions());
        if (!storage.init(null)) {
            throw new IOException("the snapshots in " + path + " cannot be opened");
        }
        return storage;
    }

    /** Unlocks the directory. */
    @Override
    public void close() throws IOException {
        directory.close();
    }
}
