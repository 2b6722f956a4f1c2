package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.SiteSpec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PolicyEntries;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.Policy;
import org.junit.jupiter.api.Test;

/** Tests site evacuation and failback with many groups. */
class EvacuationTest extends TenGroupFixture {
    private int maxConcurrent;

    private String submit(AdminCommand command) {
        CommandOutcome outcome = arbiter.submitCommand(command, nanos(), nowMillis);
        if (outcome.entry() != null) {
            apply(outcome.entry());
        }
        return outcome.message();
    }

    private String evacuate(Evacuation.Action action, int parallelism) {
        return submit(MasterScenario.evacuationCommand(new SiteSpec("north", parallelism), action));
    }

    /** Advances time and returns the groups that started a switchover, in order. */
    private List<String> runSwitchovers(int millis) {
        List<String> moved = new ArrayList<>();
        for (int elapsed = 0; elapsed < millis; elapsed += STEP_MILLIS) {
            nowMillis += STEP_MILLIS;
            deliverHeartbeats();
            for (LogEntry entry : evaluate()) {
                if (entry instanceof SwitchEntries.PreparationStarted) {
                    moved.add(entry.group());
                }
            }
            int concurrent = (int) state.groups().values().stream()
                    .filter(group -> !(group.phase() instanceof Phase.Steady))
                    .count();
            maxConcurrent = Math.max(maxConcurrent, concurrent);
        }
        return moved;
    }

    private TreeSet<String> groupsInNorth() {
        TreeSet<String> names = new TreeSet<>();
        for (Group group : state.groups().values()) {
            if (group.primaryMember().site().equals("north")) {
                names.add(group.name());
            }
        }
        return names;
    }

    private void setPriority(String group, int priority) {
        apply(new PolicyEntries.PolicyChanged(
                group, 1, new Policy(Durability.LOSSLESS, 0, 0, NoSyncReplicaPolicy.WAIT, priority), "ann", "test", 0));
    }

    @Test
    void groupsEvacuateAndFailBackInPriorityOrder() {
        setPriority("g4", 1);
        setPriority("g0", 9);
        assertThat(groupsInNorth()).hasSize(NORTH_GROUPS);
        evacuate(Evacuation.Action.EVACUATE, 2);
        List<String> moved = runSwitchovers(10_000);
        assertThat(moved).hasSize(NORTH_GROUPS).startsWith("g4").endsWith("g0");
        assertThat(maxConcurrent).isEqualTo(2);
        assertThat(groupsInNorth()).isEmpty();
        assertThat(state.site("north").isAvoided()).isTrue();

        assertThat(evacuate(Evacuation.Action.FAILBACK, 3)).contains("6 group(s) will fail back");
        assertThat(runSwitchovers(10_000))
                .hasSize(NORTH_GROUPS)
                .startsWith("g4")
                .endsWith("g0");
        assertThat(groupsInNorth()).hasSize(NORTH_GROUPS);
        assertThat(state.groups().values())
                .allMatch(group -> group.primary().equals("a") && group.phase() instanceof Phase.Steady);
        assertThat(state.sites()).as("the evacuation has finished").isEmpty();
    }

    @Test
    void newLeaderContinuesEvacuation() {
        evacuate(Evacuation.Action.EVACUATE, 1);
        assertThat(runSwitchovers(STEP_MILLIS)).hasSize(1);
        arbiter.onLeaderStopped();
        arbiter = new Arbiter(settings, MASTERS, nanos());
        arbiter.onApplied(state, nanos());
        arbiter.onLeaderStarted(2, nanos());
        runSwitchovers(15_000);
        assertThat(maxConcurrent).isEqualTo(1);
        assertThat(groupsInNorth()).isEmpty();
        assertThat(Objects.requireNonNull(state.site("north").evacuation()).movedGroups())
                .hasSize(NORTH_GROUPS)
                .containsEntry("g0", "a");
    }

    @Test
    void stopHaltsEvacuationAndFailbackReturnsMovedGroups() {
        evacuate(Evacuation.Action.EVACUATE, 2);
        runSwitchovers(2 * STEP_MILLIS);
        evacuate(Evacuation.Action.STOP, 0);
        assertThat(evacuate(Evacuation.Action.STOP, 0)).contains("already");
        runSwitchovers(10_000);
        assertThat(groupsInNorth()).hasSize(NORTH_GROUPS - 2);
        evacuate(Evacuation.Action.FAILBACK, 2);
        assertThat(runSwitchovers(10_000)).hasSize(2);
        assertThat(groupsInNorth()).hasSize(NORTH_GROUPS);
    }

    @Test
    void failbackIncludesGroupThatIsStillLeaving() {
        evacuate(Evacuation.Action.EVACUATE, 1);
        runSwitchovers(STEP_MILLIS);
        assertThat(evacuate(Evacuation.Action.FAILBACK, 1)).contains("is no longer evacuated");
        runSwitchovers(10_000);
        assertThat(groupsInNorth()).hasSize(NORTH_GROUPS);
        assertThat(state.sites()).isEmpty();
    }

    @Test
    void evacuatedSiteIsSelectedOnlyAsLastResort() {
        // Its primary is in the south, and both of its replicas in the north.
        evacuate(Evacuation.Action.EVACUATE, 6);
        runSwitchovers(10_000);
        agent(new org.haarbiter.master.core.observed.PeerLivenessReport.MemberName("g9", "a"))
                .killServer();
        advance(5_000);
        assertThat(groupsInNorth()).as("no other group can move").containsExactly("g9");
        assertThat(submit(new AdminCommand.Switchover("g0", "a", 0, 0, "ann", "test")))
                .contains("a is in site north, which is evacuated");
        evacuate(Evacuation.Action.END, 0);
        assertThat(submit(new AdminCommand.Switchover("g0", "a", 0, 0, "ann", "test")))
                .contains("started");
    }

    @Test
    void pausedSiteDoesNotFailOver() {
        assertThat(submit(new AdminCommand.Pause(null, new SiteSpec("east", 0), 0, "ann", "test")))
                .contains("(known: north, south)");
        submit(new AdminCommand.Pause(null, new SiteSpec("north", 0), 60_000, "ann", "work on the power"));
        for (String group : List.of("g0", "g9")) {
            agent(new org.haarbiter.master.core.observed.PeerLivenessReport.MemberName(group, "a"))
                    .killServer();
        }
        assertThat(advance(5_000))
                .as("the other group's primary is in the south")
                .containsExactly("g9");
        nowMillis += 60_000;
        apply(Objects.requireNonNull(arbiter.expirePause(nowMillis)));
        assertThat(arbiter.expirePause(nowMillis)).isNull();
        assertThat(advance(5_000)).containsExactly("g0");
    }
}
