package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.conf.ConfigurationManager;
import com.alipay.sofa.jraft.entity.EnumOutter;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.codec.v2.LogEntryV2CodecFactory;
import com.alipay.sofa.jraft.option.LogStorageOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LostEntryGuardTest {
    private Path file;

    @BeforeEach
    void acknowledge(@TempDir Path directory) throws Exception {
        file = Files.write(directory.resolve("last-entry"), LastEntryFile.initialContent());
        open(entry(5, 10)).close();
    }

    private static LogId entry(long term, long index) {
        return new LogId(index, term);
    }

    private LostEntryGuard open(LogId endOfLog) throws RaftStartException {
        LostEntryGuard guard = new LostEntryGuard(file, (message, cause) -> {
            throw new AssertionError(message, cause);
        });
        guard.onStored(endOfLog);
        return guard;
    }

    @Test
    void lossIsRememberedUntilTheLogIsAsRecentAgain() throws Exception {
        try (LostEntryGuard guard = open(entry(4, 8))) {
            assertThat(guard.beforeTruncation(entry(4, 7))).isTrue();
            guard.onStored(entry(5, 9));
        }
        try (LostEntryGuard guard = open(entry(5, 9))) {
            assertThat(guard.allowsVote(entry(5, 9))).isFalse();
            assertThat(guard.allowsVote(entry(4, 11))).isFalse();
            assertThat(guard.allowsVote(entry(5, 10))).isTrue();
            assertThat(guard.hasLostEntries()).isTrue();

            guard.onStored(entry(6, 9));
            assertThat(guard.hasLostEntries()).isFalse();
        }
    }

    @Test
    void entriesThatALeaderReplacesAreNotLost() throws Exception {
        try (LostEntryGuard guard = open(entry(5, 10))) {
            assertThat(guard.beforeTruncation(entry(4, 7))).isTrue();
        }
        try (LostEntryGuard guard = open(entry(4, 7))) {
            assertThat(guard.hasLostEntries()).isFalse();
        }
    }

    @Test
    void fileWithoutAnIntactPageIsRejected() throws IOException {
        Files.write(file, new byte[(int) Files.size(file)]);

        assertThatThrownBy(() -> open(entry(5, 10))).hasMessageContaining("both pages");
    }

    @Test
    void noWriteToTheLogBeginsBeforeThePreviousEntryIsRecorded(@TempDir Path data) throws Exception {
        HostPort self = RaftCluster.freeAddress();
        RaftSettings settings = RaftSettings.of("test", self, List.of(self), data);
        ExecutorService stalledWriter = Executors.newSingleThreadExecutor();
        stalledWriter.shutdown();
        LogStorageOptions options = new LogStorageOptions();
        options.setGroupId(settings.groupId());
        options.setConfigurationManager(new ConfigurationManager());
        options.setLogEntryCodecFactory(LogEntryV2CodecFactory.getInstance());
        try (RaftDataDirectory directory = RaftDataDirectory.open(settings);
                LostEntryGuard guard =
                        new LostEntryGuard(directory.lastEntry(), (message, cause) -> {}, stalledWriter)) {
            directory.loadNativeLibrary();
            LogStorageTuning.apply();
            GuardedLogStorage log = new GuardedLogStorage(directory, settings, new RaftOptions(), guard);
            assertThat(log.init(options)).isTrue();
            try {
                append(log, 1);
                append(log, 2);
                assertThat(recorded(directory)).isEqualTo(entry(1, 1));
                log.truncatePrefix(2);
                assertThat(recorded(directory)).isEqualTo(entry(1, 2));
            } finally {
                log.shutdown();
            }
        }
    }

    private static void append(GuardedLogStorage log, long index) {
        LogEntry entry = new LogEntry(EnumOutter.EntryType.ENTRY_TYPE_NO_OP);
        entry.setId(entry(1, index));
        assertThat(log.appendEntries(List.of(entry))).isOne();
    }

    private static LogId recorded(RaftDataDirectory directory) throws Exception {
        try (LastEntryFile lastEntry = new LastEntryFile(directory.lastEntry())) {
            return lastEntry.entry();
        }
    }
}
