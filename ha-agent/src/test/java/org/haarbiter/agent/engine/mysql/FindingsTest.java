package org.haarbiter.agent.engine.mysql;

import static org.assertj.core.api.Assertions.assertThat;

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
