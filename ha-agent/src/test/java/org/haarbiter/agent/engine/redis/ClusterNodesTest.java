package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.common.model.ShardStatus;
import org.junit.jupiter.api.Test;

class ClusterNodesTest {
    private static final String OTHERS = """
            bb 10.0.0.2:6379@16379 master,fail? - 0 1 2 connected 5461-10922
            cc 10.0.0.3:6379@16379 master - 0 1 3 connected 10923 10924-16383
            dd 10.0.0.4:6379@16379 master,fail - 0 1 1 disconnected
            00 10.0.0.5:6379@16379 handshake - 0 0 0 connected
            """;

    @Test
    void countsOnlyPrimariesWithSlots() {
        assertThat(ClusterNodes.parse(OTHERS + "ee 10.0.0.1:6379@16379 myself,master - 0 0 7 connected 0-5460\n"))
                .isEqualTo(new ShardStatus("bb", 3, 7, true, false));
        assertThat(ClusterNodes.parse(OTHERS + "aa 10.0.0.1:6379@16379 myself,slave bb 0 0 2 connected\n"))
                .isEqualTo(new ShardStatus("aa", 2, 2, false, false));
    }

    @Test
    void importedSlotIsNotServedYet() {
        assertThat(ClusterNodes.parse(OTHERS + "ee 10.0.0.1:6379@16379 myself,master - 0 0 0 connected [5461-<-bb]\n"))
                .isEqualTo(new ShardStatus("bb", 2, 0, false, true));
    }
}
