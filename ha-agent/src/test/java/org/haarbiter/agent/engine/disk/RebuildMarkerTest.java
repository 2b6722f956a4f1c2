package org.haarbiter.agent.engine.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RebuildMarkerTest {
    @Test
    void closedLogCountsAtOnceAndIsWrittenWhenTheDiskAllowsIt(@TempDir Path parent) throws Exception {
        Path directory = parent.resolve("state");
        RebuildMarker marker = new RebuildMarker(directory);
        Files.createFile(directory);
        assertThatIOException().isThrownBy(marker::writeLogClosed);
        assertThat(marker.hasOwnData()).isTrue();

        Files.delete(directory);
        marker.retryWrite();
        assertThat(new RebuildMarker(directory).hasOwnData()).isTrue();
    }

    private static final HostPort DONOR = new HostPort("10.0.1.22", 3306);

    @TempDir
    Path directory;

    @Test
    void markerSurvivesAgentRestartUntilRemoved() throws Exception {
        Path state = directory.resolve("state");
        RebuildMarker marker = new RebuildMarker(state);
        assertThat(marker.content()).isNull();
        assertThat(marker.problem(false)).isNull();
        assertThat(marker.problem(true)).returns(ProblemCode.REBUILD_IN_PROGRESS, Problem::code);
        RebuildMarker.Content content = new RebuildMarker.Content(DONOR.toString(), "2026-01-02 03:04:05.678", "4");
        marker.write(content);
        for (RebuildMarker instance : new RebuildMarker[] {marker, new RebuildMarker(state)}) {
            assertThat(instance.content()).isEqualTo(content);
            assertThat(instance.problem(false))
                    .returns(ProblemCode.REBUILD_INCOMPLETE, Problem::code)
                    .asString()
                    .contains("10.0.1.22:3306", "rebuilding");
        }
        marker.remove();
        assertThat(marker.content()).isNull();
        assertThat(new RebuildMarker(state).content()).isNull();
    }

    @Test
    void unreadableMarkerCountsAsPresent() throws Exception {
        Files.createDirectories(directory.resolve("rebuilding"));
        assertThat(new RebuildMarker(directory).problem(false)).returns(ProblemCode.REBUILD_INCOMPLETE, Problem::code);
    }
}
