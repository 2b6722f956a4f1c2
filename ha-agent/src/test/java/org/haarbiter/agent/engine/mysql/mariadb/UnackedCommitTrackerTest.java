package org.haarbiter.agent.engine.mysql.mariadb;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.stream.IntStream;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UnackedCommitTrackerTest {
    @TempDir
    Path directory;

    private UnackedCommitTracker tracker;

    @BeforeEach
    void observePrimary() {
        tracker = new UnackedCommitTracker(directory);
        read(2, true);
    }

    /** A writable server whose log ends with this sequence number, and has 100 bytes for each. */
    private void read(int sequence, boolean waits) {
        tracker.update("log.1", sequence * 100L, () -> MariadbGtidSet.parse("0-1-" + sequence), waits, true);
    }

    @Test
    void boundaryFollowsTheCommitsThatWaitedBehindAnUnackedOneAndThenStays() {
        IntStream.of(2, 2, 2, 2, 3, 4, 5, 6).forEach(sequence -> read(sequence, true));
        assertThat(tracker.position()).isEqualTo("0-1-5");
        tracker.onUnackedCommit();
        read(7, true);
        assertThat(tracker.position()).isEqualTo("0-1-7");
    }

    @Test
    void serverThatRequiresNoAcksHasNoBoundaryUntilItDoesAgain() {
        tracker.store();
        read(3, false);
        tracker.store();
        assertThat(tracker.position()).isEmpty();
        assertThat(directory).isEmptyDirectory();
        read(4, true);
        assertThat(tracker.position()).isEqualTo("0-1-4");
    }

    @Test
    void restartedServerNeedsEveryCompletedCommit() {
        tracker.onRestart();
        assertThat(tracker.position()).isEmpty();
        tracker.verify(boundary -> boundary.offset() <= 200);
        assertThat(tracker.position()).isEqualTo("0-1-2");

        tracker.onRestart();
        tracker.verify(boundary -> boundary.offset() <= 199);
        tracker.verify(boundary -> true);
        assertThat(tracker.position()).isEmpty();
    }

    @Test
    void checkOfAnEarlierProcessDoesNotCount() {
        tracker.onRestart();
        tracker.verify(boundary -> {
            tracker.onRestart();
            return true;
        });
        assertThat(tracker.position()).isEmpty();
    }

    @Test
    void promotionForgetsCommitsThatRecoveryHasRemoved() {
        tracker.onPromoted(position -> true);
        assertThat(tracker.position()).isEqualTo("0-1-2");
        tracker.onPromoted(position -> false);
        assertThat(tracker.position()).isEmpty();
    }
}
