package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Objects;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.rules.ShardRules;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries;
import org.junit.jupiter.api.Test;

/** Two shards of one Redis Cluster, among the fixture's other groups. */
class ShardElectionTest extends TenGroupFixture {
    private static final List<String> SHARDS = List.of("s1", "s2");

    private void startShards(int primaries) {
        for (String shard : SHARDS) {
            agents.put(new MemberName(shard, "a"), ScenarioAgent.ofShard(shard, "a", null, primaries));
            agents.put(new MemberName(shard, "b"), ScenarioAgent.ofShard(shard, "b", "a", primaries));
        }
        advance(15_000);
    }

    @Test
    void shardsOfOneClusterElectOneAfterTheOther() {
        startShards(5);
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

    @Test
    void drillIsBlockedWhileAnotherPrimaryIsDown() {
        startShards(3);
        assertThat(ShardRules.drillBlocker(arbiter.snapshot("s1", nanos(), nowMillis)))
                .isNull();

        agent(new MemberName("s2", "a")).killServer();
        deliverHeartbeats();
        assertThat(ShardRules.drillBlocker(arbiter.snapshot("s1", nanos(), nowMillis)))
                .contains("at most 1 can vote");
    }

    @Test
    void drillIsBlockedByAnotherShardsDrill() {
        startShards(3);
        apply(new SwitchEntries.DrillStarted("s2", 1, "test", "test", nowMillis));
        assertThat(ShardRules.drillBlocker(arbiter.snapshot("s1", nanos(), nowMillis)))
                .contains("at most 1 can vote");
    }

    @Test
    void forcedElectionWaitsForAMajorityOfPrimaries() {
        startShards(3);
        SHARDS.forEach(shard -> agent(new MemberName(shard, "a")).killServer());
        advance(3_000);
        assertThat(SHARDS)
                .allMatch(shard -> Objects.requireNonNull(state.group(shard)).phase() instanceof Phase.Sealing);

        agents.put(new MemberName("s2", "a"), ScenarioAgent.ofShard("s2", "a", null, 3));
        advance(3_000);
        assertThat(Objects.requireNonNull(state.group("s1")).primary()).isEqualTo("b");
    }
}
