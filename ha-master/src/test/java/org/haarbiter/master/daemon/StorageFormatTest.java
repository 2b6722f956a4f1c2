package org.haarbiter.master.daemon;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.formats.ReleasedFormats;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.ConfigEntries;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.raft.JraftNode;
import org.haarbiter.master.raft.LogListener;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Starts on the data directories, and reads the backups, of the released format versions. This covers the Raft
 * library's own files.
 */
class StorageFormatTest {
    private static final int TIMEOUT_SECONDS = 60;

    private final StateCodec codec = new StateCodec();
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    @TempDir
    private Path directory;

    @BeforeEach
    void writeSettings() throws IOException {
        Files.writeString(directory.resolve("ha-master.yaml"), """
                cluster-id: test
                name: m1
                masters:
                  m1: {raft: "127.77.0.10:7101", agents: "127.0.0.1:7201", admin: "127.0.0.1:7301"}
                data-directory: raft
                audit-file: audit.jsonl
                """);
    }

    private MasterSettings settings() {
        return MasterSettings.read(directory.resolve("ha-master.yaml"));
    }

    private DisasterRecovery recovery() {
        return new DisasterRecovery(settings(), "alice", new PrintStream(output, true, UTF_8));
    }

    @ParameterizedTest
    @MethodSource(ReleasedFormats.VERSIONS)
    void readsReleasedBackup(int version) throws Exception {
        byte[] backup = ReleasedFormats.read(version, "backup.json", () -> Files.readAllBytes(writeBackup()));
        recovery().restore(Files.write(directory.resolve("released.json"), backup), true);
        assertThat(output.toString(UTF_8)).contains("is intact");
    }

    private Path writeBackup() throws IOException {
        ClusterState state = new ConfigEntries.FormatActivated(FormatVersion.CURRENT, "bob", "in the snapshot", 1)
                .applyTo(ClusterState.empty(), 7);
        Path file = directory.resolve("backup.json");
        BackupCodec.write(file, Backup.of(FormatVersion.CURRENT, "test", 7, 1, 0, codec.state(state)));
        return file;
    }

    @ParameterizedTest
    @MethodSource(ReleasedFormats.VERSIONS)
    void startsOnReleasedDataDirectory(int version) throws Exception {
        Path data = settings().storage().dataDirectory();
        byte[] archive = ReleasedFormats.read(version, "data-directory.zip", () -> {
            recovery().restore(writeBackup(), false);
            runMaster(new FleetEntries.Paused("", "bob", "in the log", 2, 0));
            return zip(Files.move(data, directory.resolve("written")));
        });
        try (ZipInputStream zip = new ZipInputStream(new ByteArrayInputStream(archive))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                Path file = data.resolve(entry.getName());
                Files.createDirectories(file.getParent());
                Files.copy(zip, file);
            }
        }
        ClusterState state = runMaster(new FleetEntries.Resumed("", "bob", "after the upgrade", 3));
        assertThat(state.formatVersion()).isEqualTo(version);
        assertThat(state.recentEvents().toString())
                .as(ReleasedFormats.ADVICE)
                .containsSubsequence("in the snapshot", "in the log", "after the upgrade");
    }

    /** Omits the unpacked storage library, and the diagnostics that name this machine. */
    private static byte[] zip(Path data) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ZipOutputStream zip = new ZipOutputStream(bytes);
                Stream<Path> files = Files.walk(data)) {
            for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
                String name = data.relativize(file).toString();
                if (!name.matches("lib/.*|log/(LOG|OPTIONS).*")) {
                    zip.putNextEntry(new ZipEntry(name));
                    Files.copy(file, zip);
                }
            }
        }
        return bytes.toByteArray();
    }

    /** Starts the Raft node, commits the entry, and returns the state. */
    private ClusterState runMaster(LogEntry entry) throws Exception {
        Listener listener = new Listener();
        try (JraftNode node = new JraftNode(MasterNode.raftSettings(settings(), null), listener)) {
            node.start();
            node.onFormatActive(listener.state.formatVersion(), false);
            long term = listener.leaderTerm.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            node.propose(codec.entry(entry), term).get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        }
        return listener.state;
    }

    private final class Listener implements LogListener {
        final CompletableFuture<Long> leaderTerm = new CompletableFuture<>();
        volatile ClusterState state = ClusterState.empty();

        @Override
        public synchronized void apply(long index, long term, byte[] entry) {
            try {
                state = codec.entry(entry).applyTo(state, index);
            } catch (IOException e) {
                throw new AssertionError(ReleasedFormats.ADVICE, e);
            }
        }

        @Override
        public Supplier<byte[]> saveSnapshot() {
            ClusterState current = state;
            return () -> codec.state(current);
        }

        @Override
        public synchronized void loadSnapshot(long lastIndex, byte[] snapshot) {
            try {
                state = codec.state(snapshot);
            } catch (IOException e) {
                throw new AssertionError(ReleasedFormats.ADVICE, e);
            }
        }

        @Override
        public void onLeaderStart(long term) {
            leaderTerm.complete(term);
        }

        @Override
        public void onLeaderStop(long term) {}

        @Override
        public void onFatalError(String message, Throwable cause) {
            leaderTerm.completeExceptionally(new AssertionError(message, cause));
        }
    }
}
