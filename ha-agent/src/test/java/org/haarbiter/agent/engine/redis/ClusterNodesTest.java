package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.common.model.report.ShardStatus.OpenSlots;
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
        assertThat(ClusterNodes.parse(
                        OTHERS + "ee 10.0.0.1:6379@16379 myself,master - 0 0 7 connected 0-5460\n", 500, true))
                .isEqualTo(new ShardStatus("bb", 3, 7, true, OpenSlots.NONE, primary("ee"), true));
        assertThat(ClusterNodes.parse(OTHERS + "aa 10.0.0.1:6379@16379 myself,slave bb 0 0 2 connected\n", 500, true))
                .isEqualTo(new ShardStatus("aa", 2, 2, false, OpenSlots.NONE, primary("bb"), true));
    }

    @Test
    void importedSlotIsNotServedYet() {
        assertThat(ClusterNodes.parse(
                        OTHERS + "ee 10.0.0.1:6379@16379 myself,master - 0 0 0 connected [5461-<-bb]\n", 500, true))
                .isEqualTo(
                        new ShardStatus("bb", 2, 0, false, new OpenSlots(List.of("bb"), false), primary("ee"), true));
    }

    @Test
    void replicaReportsTheFailureOfItsPrimary() {
        assertThat(ClusterNodes.parse(OTHERS + "aa 10.0.0.1:6379@16379 myself,slave dd 0 0 1 connected\n", 500, true))
                .extracting(ShardStatus::primary)
                .isEqualTo(new ShardStatus.Primary("dd", true, 500));
    }

    private static ShardStatus.Primary primary(String id) {
        return new ShardStatus.Primary(id, false, 500);
    }
}
