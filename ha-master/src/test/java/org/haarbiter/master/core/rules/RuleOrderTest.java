package org.haarbiter.master.core.rules;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import java.util.EnumSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The order on which safety depends; the Javadoc of {@link Rule} gives the reasons. */
class RuleOrderTest {
    private static final Set<Rule> PRIMARY_FAILURES = EnumSet.of(
            Rule.PRIMARY_DEAD,
            Rule.PRIMARY_RESTARTED,
            Rule.PRIMARY_HUNG,
            Rule.PRIMARY_RESET,
            Rule.PRIMARY_UNREACHABLE,
            Rule.PRIMARY_ISOLATED);
    private static final Set<Rule> SWITCH_STEPS = EnumSet.of(
            Rule.SHARD_ELECTION,
            Rule.COMPLETE,
            Rule.CANDIDATE_LOST,
            Rule.PREPARE,
            Rule.DRAIN_LOST,
            Rule.SELECT_SWITCHOVER_CANDIDATE,
            Rule.ABORT_SWITCHOVER,
            Rule.SELECT_FAILOVER_CANDIDATE);
    private static final Set<Rule> MEMBER_CHANGES = EnumSet.of(
            Rule.MEMBER_OUT_OF_SYNC,
            Rule.MEMBER_ADDED,
            Rule.MEMBER_JOINS,
            Rule.MEMBER_RESYNC,
            Rule.INCREASE_ACKS,
            Rule.MEMBER_REBUILD);

    private static void assertBefore(Set<Rule> earlier, Set<Rule> later) {
        assertThat(Collections.max(earlier)).isLessThan(Collections.min(later));
    }

    @Test
    void authorityIsCheckedFirst() {
        assertThat(Rule.values()).startsWith(Rule.ADOPT, Rule.LOG_OUTDATED, Rule.RELEASE);
    }

    @Test
    void weakenedProofIsLoggedBeforeItIsUsed() {
        assertBefore(Set.of(Rule.UNMANAGED_ACKS, Rule.UNREPLICATED_COMMITS), SWITCH_STEPS);
        assertBefore(Set.of(Rule.ACKS_DRIFTED), PRIMARY_FAILURES);
    }

    @Test
    void outcomeOfElectionIsLoggedBeforeAnotherStarts() {
        assertBefore(Set.of(Rule.SHARD_ELECTED), Set.of(Rule.SHARD_ELECTION));
    }

    @Test
    void switchAndPauseStopRebuild() {
        assertBefore(Set.of(Rule.REBUILD_STOPPED), Set.of(Rule.COMPLETE, Rule.PAUSED));
    }

    @Test
    void drainedPrimaryIsCheckedBeforeItsPositionIsUsed() {
        assertBefore(Set.of(Rule.DRAIN_LOST), Set.of(Rule.SELECT_SWITCHOVER_CANDIDATE));
    }

    @Test
    void switchInProgressPrecedesRulesForSteadyGroups() {
        assertBefore(SWITCH_STEPS, Set.of(Rule.ACKS_DRIFTED));
    }

    @Test
    void pausePrecedesAutomaticActions() {
        assertBefore(Set.of(Rule.PAUSED), PRIMARY_FAILURES);
        assertBefore(
                Set.of(Rule.PAUSED),
                Set.of(
                        Rule.SWITCHOVER_REQUESTED,
                        Rule.SWITCH_SCHEDULED,
                        Rule.DECREASE_ACKS,
                        Rule.SYNC_REPLICAS_LOST,
                        Rule.EVACUATE,
                        Rule.FAILBACK,
                        Rule.CHANGE_SERVERS));
    }

    @Test
    void failedPrimaryIsReplacedBeforeMembersAreComparedWithIt() {
        assertBefore(PRIMARY_FAILURES, MEMBER_CHANGES);
    }

    @Test
    void memberThatCanJoinIsNotErased() {
        assertBefore(Set.of(Rule.MEMBER_JOINS), Set.of(Rule.MEMBER_RESYNC, Rule.MEMBER_REBUILD));
    }
}
