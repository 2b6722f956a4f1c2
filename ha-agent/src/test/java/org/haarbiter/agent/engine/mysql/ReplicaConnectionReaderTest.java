package org.haarbiter.agent.engine.mysql;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import org.haarbiter.words.ReplicaConnections.Connection;
import org.junit.jupiter.api.Test;

class ReplicaConnectionReaderTest {

    private static Rows threads() {
        Rows threads = new Rows();
        threads.row(Arrays.asList("10.0.0.2", "uuid-2", "1"));
        threads.row(Arrays.asList("10.0.0.8", "uuid-8", null));
        threads.row(Arrays.asList("10.0.0.9", null, "1"));
        return threads;
    }

    @Test
    void listsSemiSyncClientsWhetherOrNotTheyHaveAUuid() {
        assertThat(ReplicaConnectionReader.ofMysqlThreads(threads(), 2).connections())
                .containsExactly(new Connection("uuid-2", "10.0.0.2"), new Connection("", "10.0.0.9"));
    }

    @Test
    void aListThatLacksCountedClientsIsUnknown() {
        assertThat(ReplicaConnectionReader.ofMysqlThreads(threads(), 3).known()).isFalse();
        assertThat(ReplicaConnectionReader.ofMysqlThreads(new Rows(), 3).known())
                .isFalse();
    }
}
