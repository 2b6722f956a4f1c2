package org.haarbiter.agent.engine.elasticsearch;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import org.junit.jupiter.api.Test;

class CheckpointsTest {
    private final Checkpoints checkpoints = new Checkpoints();

    private void update(long version, long position, long millis) {
        ArrayNode docs = JsonNodeFactory.instance.arrayNode();
        docs.addObject()
                .put("_id", "p")
                .put("found", true)
                .put("_seq_no", version)
                .putObject("_source")
                .put("position", position)
                .put("end", position);
        checkpoints.update(docs, millis * 1_000_000, (millis + 5) * 1_000_000);
    }

    @Test
    void endIsAsOldAsLastProbeBeforePreviousCheckpoint() {
        update(7, 90, 0);
        update(7, 90, 100);
        // The consumer may have written version 8, and queried the end for version 9, right after that probe.
        update(8, 100, 200);
        assertThat(checkpoints.endAgeMillis(200_000_000)).isEqualTo(-1);
        update(9, 110, 300);
        assertThat(checkpoints.endAgeMillis(300_000_000)).isEqualTo(200);
    }

    @Test
    void restoredCheckpointDoesNotProveStreamEnd() {
        update(7, 90, 0);
        update(8, 100, 100);
        update(9, 110, 200);
        update(3, 40, 300);
        assertThat(checkpoints.endAgeMillis(300_000_000)).isEqualTo(-1);
        update(4, 50, 400);
        assertThat(checkpoints.endAgeMillis(400_000_000)).isEqualTo(-1);
        update(5, 60, 500);
        assertThat(checkpoints.endAgeMillis(500_000_000)).isEqualTo(200);
    }
}
