package org.haarbiter.agent.engine.mysql.replication;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.common.model.report.ReplicaConnections.Connection;
import org.junit.jupiter.api.Test;

class ReplicaConnectionReaderTest {

    private static QueryResult threads() {
        QueryResult threads = new QueryResult();
        threads.addRow(Arrays.asList("10.0.0.2", "uuid-2", "1", "40002"));
        threads.addRow(Arrays.asList("10.0.0.8", "uuid-8", null, "40008"));
        threads.addRow(Arrays.asList("10.0.0.9", null, "1", "40009"));
        return threads;
    }

    @Test
    void listsSemiSyncClientsWithOrWithoutUuid() {
        assertThat(ReplicaConnectionReader.ofMysqlThreads(threads(), 2).connections())
                .containsExactly(new Connection("uuid-2", "10.0.0.2"), new Connection("", "10.0.0.9"));
    }

    @Test
    void portsAreKnownOnlyIfEverySemiSyncClientHasOne() {
        QueryResult threads = threads();
        assertThat(ReplicaConnectionReader.portsOf(threads)).containsExactlyInAnyOrder(40_002, 40_009);
        threads.addRow(Arrays.asList("localhost", null, "1", "0"));
        assertThat(ReplicaConnectionReader.portsOf(threads)).isNull();
    }

    @Test
    void incompleteClientListIsUnknown() {
        assertThat(ReplicaConnectionReader.ofMysqlThreads(threads(), 3).known()).isFalse();
        assertThat(ReplicaConnectionReader.ofMysqlThreads(new QueryResult(), 3).known())
                .isFalse();
    }
}
