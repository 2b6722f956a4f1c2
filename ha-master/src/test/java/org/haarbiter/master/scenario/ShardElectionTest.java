package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Objects;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.state.Phase;
import org.junit.jupiter.api.Test;

/** Two shards of one Redis Cluster, among the fixture's other groups. */
class ShardElectionTest extends TenGroupFixture {
    private static final List<String> SHARDS = List.of("s1", "s2");

    @Test
    void shardsOfOneClusterElectOneAfterTheOther() {
        for (String shard : SHARDS) {
            agents.put(new MemberName(shard, "a"), ScenarioAgent.ofShard(shard, "a", null));
            agents.put(new MemberName(shard, "b"), ScenarioAgent.ofShard(shard, "b", "a"));
        }
        advance(15_000);
        SHARDS.forEach(shard -> agent(new MemberName(shard, "a")).killServer());

        // Both elections are proposed in the same pass, so only the log can order them.
        for (int pass = 0; pass < 20; pass++) {
            advance(STEP_MILLIS);
            assertThat(state.groups().values())
                    .filteredOn(group -> group.phase() instanceof Phase.Electing)
                    .hasSizeLessThan(2);
        }
        assertThat(SHARDS)
                .allMatch(shard ->
                        Objects.requireNonNull(state.group(shard)).primary().equals("b"));
    }
}
