package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.scenario.ScenarioLine;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.state.AutoRebuild;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.PolicyEntries;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Member c of every group has diverged, and the fleet has four slots. */
class RebuildQueueTest extends TenGroupFixture {
    private static final ScenarioLine LINE = new ScenarioLine("", 0, List.of());

    @BeforeEach
    void diverge() {
        for (String group : state.groups().keySet()) {
            apply(new PolicyEntries.PolicyChanged(
                    group, 1, Policy.LOSSLESS.withRebuild(RebuildPolicy.AUTOMATIC), "ann", "test", 0));
            apply(new MemberEntries.MemberOutOfSync(group, 1, "c", "test", 0));
            agent(new MemberName(group, "c")).set(LINE, "received", "a:1-101");
        }
    }

    private List<String> rebuilding() {
        return state.groups().values().stream()
                .filter(group -> group.members().values().stream().anyMatch(Member::holdsRebuildSlot))
                .map(Group::name)
                .toList();
    }

    @Test
    void blockedGroupGoesFirstAndFreedSlotIsReused() {
        reachable = name -> !name.equals(new MemberName("g9", "b"));
        advance(5_000);
        assertThat(rebuilding()).containsExactly("g0", "g1", "g2", "g9");
        assertThat(((RoleGoal.Rebuild)
                                Objects.requireNonNull(arbiter.goal("g9", "c")).target())
                        .maxMibPerSecond())
                .isEqualTo(50);

        agent(new MemberName("g1", "c")).set(LINE, "received", "a:1-100");
        advance(2_000);
        assertThat(rebuilding()).containsExactly("g0", "g2", "g3", "g9");
    }

    @Test
    void groupThatCannotRebuildDoesNotHoldUpTheQueue() {
        reachable = name -> !name.equals(new MemberName("g0", "c"));
        advance(5_000);
        assertThat(rebuilding()).containsExactly("g1", "g2", "g3", "g4");
    }

    @Test
    void slotsOfUnreachableGroupsAreNotCountedByNewLeader() {
        advance(5_000);
        List<String> lost = rebuilding();
        assertThat(lost).containsExactly("g0", "g1", "g2", "g3");

        // LOG_OUTDATED blocks these groups, because none of their agents reports to the restarted master.
        reachable = name -> !lost.contains(name.group());
        arbiter = new Arbiter(settings, MASTERS, nanos());
        arbiter.onApplied(state, nanos());
        arbiter.onLeaderStarted(2, nanos());
        advance(5_000);
        assertThat(rebuilding()).isEqualTo(lost);
        advance(7_000);
        assertThat(rebuilding()).containsExactly("g0", "g1", "g2", "g3", "g4", "g5", "g6", "g7");
    }

    @Test
    void concurrentProposalsCannotExceedTheLimit() {
        for (String group : state.groups().keySet()) {
            apply(new MemberEntries.RebuildStarted(
                    group,
                    1,
                    "c",
                    null,
                    "b",
                    null,
                    new MemberEntries.RebuildStarted.Limits(4, 50),
                    "test",
                    "test",
                    new TreeMap<>(),
                    0));
        }
        assertThat(AutoRebuild.slotsInUse(state)).isEqualTo(4);
    }
}
