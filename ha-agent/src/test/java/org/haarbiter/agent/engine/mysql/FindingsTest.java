package org.haarbiter.agent.engine.mysql;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.junit.jupiter.api.Test;

class FindingsTest {

    @Test
    void aDelayedReplicaIsPromotedLastButIsNotBlocked() {
        Findings found = new Findings();
        found.late(3_600, "STOP SLAVE");
        assertThat(found.isLastChoice()).isTrue();
        assertThat(found.obstacles()).isEmpty();
        assertThat(found.problems()).map(Problem::code).containsExactly(ProblemCode.DELAYED_REPLICA);
    }

    @Test
    void nodesOfGaleraAndGroupReplicationAreUnsupported() {
        assertThat(clusterBlockers("wsrep_on", "ON", "wsrep_provider", "/usr/lib/galera/libgalera_smm.so"))
                .containsExactly(ProblemCode.SERVER_MODE_UNSUPPORTED);
        assertThat(clusterBlockers("group_replication_group_name", "3e11fa47-71ca-11e1-9e33-c80aa9429562"))
                .containsExactly(ProblemCode.SERVER_MODE_UNSUPPORTED);
        assertThat(clusterBlockers("wsrep_on", "ON", "wsrep_provider", "none")).isEmpty();
        assertThat(clusterBlockers("wsrep_on", "OFF", "group_replication_group_name", ""))
                .isEmpty();
    }

    private static List<ProblemCode> clusterBlockers(String... namesAndValues) {
        Rows variables = new Rows();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            variables.row(Arrays.asList(namesAndValues[i], namesAndValues[i + 1]));
        }
        Findings found = new Findings();
        MysqlFitness.clusterMode(variables, found);
        return found.obstacles().stream().map(Problem::code).toList();
    }

    @Test
    void aMissingSourcePluginBlocksOnlyASemiSyncReplica() {
        Findings semiSync = new Findings();
        new SemiSync(false, true, true, false).judge(semiSync);
        assertThat(semiSync.obstacles()).map(Problem::code).containsExactly(ProblemCode.SEMI_SYNC_PLUGIN_MISSING);
        assertThat(semiSync.problems()).isEmpty();

        Findings async = new Findings();
        new SemiSync(false, true, false, false).judge(async);
        assertThat(async.obstacles()).isEmpty();
        assertThat(async.problems()).isEqualTo(semiSync.obstacles());
    }
}
