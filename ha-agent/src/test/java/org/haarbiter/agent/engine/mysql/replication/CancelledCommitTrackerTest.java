package org.haarbiter.agent.engine.mysql.replication;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.CancelledCommits;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CancelledCommitTrackerTest {
    private static final String LOGGED = "0-1-120";

    @TempDir
    Path parent;

    @Test
    void recordCountsAtOnceAndIsWrittenWhenTheDiskAllowsIt() throws IOException {
        CancelledCommitTracker tracker = cancelWhileUnwritable();
        assertThat(tracker.recorded().upTo()).isEqualTo(LOGGED);
        tracker.retryWrite();
        assertThat(new CancelledCommitTracker(directory(), ReplicationProtocol.MARIADB)
                        .recorded()
                        .upTo())
                .isEqualTo(LOGGED);
    }

    @Test
    void clearedRecordIsNotWritten() throws IOException {
        CancelledCommitTracker tracker = cancelWhileUnwritable();
        tracker.clear();
        tracker.retryWrite();
        assertThat(directory()).doesNotExist();
    }

    @Test
    void damagedRecordCoversEverythingLogged() throws IOException {
        Files.writeString(parent.resolve("cancelled-commits"), "position=0-1-1");
        CancelledCommitTracker tracker = new CancelledCommitTracker(parent, ReplicationProtocol.MARIADB);
        tracker.update(0, () -> MariadbGtidSet.parse(LOGGED), true, false);
        assertThat(tracker.recorded().upTo()).isEqualTo(LOGGED);
    }

    @Test
    void recordOfRestartedAgentGetsTheEpochOfItsFirstGoal() {
        CancelledCommitTracker tracker = new CancelledCommitTracker(parent, ReplicationProtocol.MARIADB);
        tracker.update(1, () -> MariadbGtidSet.parse(LOGGED), true, true);
        assertThat(tracker.recorded()).isEqualTo(new CancelledCommits(LOGGED, 0));

        tracker.markPrimary(3);
        tracker.update(1, () -> MariadbGtidSet.parse("0-1-121"), true, true);

        assertThat(new CancelledCommitTracker(parent, ReplicationProtocol.MARIADB).recorded())
                .isEqualTo(new CancelledCommits(LOGGED, 3));
    }

    @Test
    void shutdownKeepsItsEpochAndLaterCancellationReplacesIt() {
        CancelledCommitTracker before = new CancelledCommitTracker(parent, ReplicationProtocol.MARIADB);
        before.markPrimary(3);
        before.onShutdown(null);

        CancelledCommitTracker tracker = new CancelledCommitTracker(parent, ReplicationProtocol.MARIADB);
        tracker.markPrimary(4);
        tracker.update(0, () -> MariadbGtidSet.parse(LOGGED), true, false);
        assertThat(tracker.recorded()).isEqualTo(new CancelledCommits(LOGGED, 3));
        tracker.update(1, () -> MariadbGtidSet.parse("0-1-121"), true, true);
        assertThat(tracker.recorded()).isEqualTo(new CancelledCommits("0-1-121", 4));
    }

    private CancelledCommitTracker cancelWhileUnwritable() throws IOException {
        CancelledCommitTracker tracker = new CancelledCommitTracker(directory(), ReplicationProtocol.MARIADB);
        Files.createFile(directory());
        tracker.update(1, () -> MariadbGtidSet.parse(LOGGED), true, true);
        tracker.retryWrite();
        Files.delete(directory());
        return tracker;
    }

    private Path directory() {
        return parent.resolve("state");
    }
}
