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
        checkpoints.update(docs, millis * 1_000_000);
    }

    @Test
    void restoredCheckpointDoesNotProveStreamEnd() {
        update(8, 100, 0);
        update(9, 110, 100);
        assertThat(checkpoints.endAgeMillis(100_000_000)).isEqualTo(100);

        update(3, 40, 200);
        assertThat(checkpoints.endAgeMillis(200_000_000)).isEqualTo(-1);

        update(4, 50, 300);
        assertThat(checkpoints.endAgeMillis(300_000_000)).isEqualTo(100);
    }
}
