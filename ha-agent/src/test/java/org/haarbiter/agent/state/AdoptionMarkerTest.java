package org.haarbiter.agent.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AdoptionMarkerTest {
    @TempDir
    Path data;

    private final List<String> found = new ArrayList<>();
    private long nanos;

    private AdoptionMarker newAgent(String member) {
        return new AdoptionMarker("shop", member, () -> data, Runnable::run, () -> nanos);
    }

    @Test
    void reportsFailedWriteUntilRetrySucceeds() throws IOException {
        Files.delete(data);
        AdoptionMarker marker = newAgent("db1");
        marker.update("boot/7/1", true, found::add);
        assertThat(marker.problem()).asString().contains("ADOPTION_NOT_RECORDED", data.toString());

        Files.createDirectory(data);
        marker.update("boot/7/1", true, found::add);
        assertThat(data).isEmptyDirectory();
        nanos += AdoptionMarker.RETRY_NANOS;
        marker.update("boot/7/1", true, found::add);
        assertThat(marker.problem()).isNull();
        assertThat(AdoptionMarker.exists("shop", "db1", data)).isTrue();
    }

    @Test
    void nothingIsWrittenBeforeAdoption() {
        newAgent("db1").update("boot/7/1", false, found::add);
        assertThat(data).isEmptyDirectory();
        assertThat(found).isEmpty();
    }

    @Test
    void markerMatchesOnlySameMemberAndProcess() {
        AdoptionMarker first = newAgent("db1");
        first.update("boot/7/1", false, found::add);
        assertThat(AdoptionMarker.exists("shop", "db1", data)).isFalse();
        first.update("boot/7/1", true, found::add);
        assertThat(AdoptionMarker.exists("shop", "db1", data)).isTrue();

        newAgent("db1").update("boot/7/2", false, found::add);
        newAgent("db2").update("boot/7/1", false, found::add);
        assertThat(found).isEmpty();

        newAgent("db1").update("boot/7/1", false, found::add);
        assertThat(found).containsExactly("boot/7/1");
    }
}
