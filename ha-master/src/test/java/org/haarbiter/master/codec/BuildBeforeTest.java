package org.haarbiter.master.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Entry;
import org.junit.jupiter.api.Test;

/**
 * The files in {@code before} were written by the build 49431e1e: an entry of every kind, and the snapshots after some of them. During an
 * upgrade masters of both builds read each other's, so the bytes must mean the same in both directions. Never write these files anew.
 */
class BuildBeforeTest {
    private static final Path BEFORE = Path.of("src", "test", "resources", "before");

    private final StateCodec codec = new StateCodec();
    private final ObjectMapper json = new ObjectMapper();

    @Test
    void itsLogAndSnapshotsAreReadAndWrittenAlike() throws IOException {
        ClusterState state = ClusterState.empty();
        long index = 0;
        int snapshots = 0;
        for (String line : Files.readAllLines(BEFORE.resolve("log.jsonl"))) {
            Entry entry = codec.entry(line.getBytes(StandardCharsets.UTF_8));
            assertThat(json.readTree(codec.entry(entry))).isEqualTo(json.readTree(line));
            state = entry.applyTo(state, ++index);
            Path snapshot = BEFORE.resolve("snapshot-" + index + ".json");
            if (Files.exists(snapshot)) {
                byte[] written = Files.readAllBytes(snapshot);
                assertThat(codec.state(written)).as("%s", snapshot).isEqualTo(state);
                assertThat(json.readTree(codec.state(state))).as("%s", snapshot).isEqualTo(json.readTree(written));
                snapshots++;
            }
        }
        assertThat(snapshots).isEqualTo(5);
    }

    @Test
    void aGroupWithAFieldTooManyOrTooFewIsRefused() throws IOException {
        String snapshot = Files.readString(BEFORE.resolve("snapshot-12.json"));
        for (String wrong : new String[] {
            snapshot.replace("\"primaryInstance\":", "\"later\":1,\"primaryInstance\":"),
            snapshot.replaceFirst("\"primaryInstance\":\"[^\"]*\",", "")
        }) {
            assertThatThrownBy(() -> codec.state(wrong.getBytes(StandardCharsets.UTF_8)))
                    .isInstanceOf(IOException.class);
        }
    }
}
