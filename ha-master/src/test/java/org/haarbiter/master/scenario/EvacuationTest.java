package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.PromiseEntries;
import org.haarbiter.master.core.state.SwitchEntries;
import org.junit.jupiter.api.Test;

/** What becomes of many groups when a person wants their site empty, and full again. */
class EvacuationTest extends TenGroups {
    private int mostAtOnce;

    private String says(Command command) {
        Outcome outcome = arbiter.command(command, nanos(), nowMillis);
        if (outcome.entry() != null) {
            apply(outcome.entry());
        }
        return outcome.sentence();
    }

    private String wants(Evacuation.Act act, int parallel) {
        return says(new Command.Evacuate("north", act, parallel, "ann", "work on the power"));
    }

    /** Lets time pass; the groups that began a planned switch, in the order in which they did. */
    private List<String> move(int millis) {
        List<String> moved = new ArrayList<>();
        for (int passed = 0; passed < millis; passed += STEP) {
            nowMillis += STEP;
            hear();
            for (Entry entry : look()) {
                if (entry instanceof SwitchEntries.PreparationStarted) {
                    moved.add(entry.group());
                }
            }
            int atOnce = (int) state.groups().values().stream()
                    .filter(group -> !(group.phase() instanceof Phase.Steady))
                    .count();
            mostAtOnce = Math.max(mostAtOnce, atOnce);
        }
        return moved;
    }

    private TreeSet<String> inTheNorth() {
        TreeSet<String> names = new TreeSet<>();
        for (Group group : state.groups().values()) {
            if (group.primaryMember().site().equals("north")) {
                names.add(group.name());
            }
        }
        return names;
    }

    private void important(String group, int priority) {
        apply(new PromiseEntries.PolicyChanged(
                group, 1, new Policy(Durability.LOSSLESS, 0, 0, OnNoAcknowledger.WAIT, priority), "ann", "test", 0));
    }

    @Test
    void allGroupsLeaveTheMostImportantFirstAndComeBackToWhereTheyWere() {
        important("g4", 1);
        important("g0", 9);
        assertThat(inTheNorth()).hasSize(NORTHERN);
        wants(Evacuation.Act.EVACUATE, 2);
        List<String> moved = move(10_000);
        assertThat(moved).hasSize(NORTHERN).startsWith("g4").endsWith("g0");
        assertThat(mostAtOnce).isEqualTo(2);
        assertThat(inTheNorth()).isEmpty();
        assertThat(state.site("north").avoided()).isTrue();

        assertThat(wants(Evacuation.Act.RETURN, 3)).contains("6 group(s) come back");
        assertThat(move(10_000)).hasSize(NORTHERN).startsWith("g4").endsWith("g0");
        assertThat(inTheNorth()).hasSize(NORTHERN);
        assertThat(state.groups().values())
                .allMatch(group -> group.primary().equals("a") && group.phase() instanceof Phase.Steady);
        assertThat(state.sites()).as("it is over").isEmpty();
    }

    @Test
    void aNewLeaderGoesOn() {
        wants(Evacuation.Act.EVACUATE, 1);
        assertThat(move(STEP)).hasSize(1);
        arbiter.leaderStopped();
        arbiter = new Arbiter(limits, MASTERS, nanos());
        arbiter.applied(state, nanos());
        arbiter.leaderStarted(2, nanos());
        move(15_000);
        assertThat(mostAtOnce).isEqualTo(1);
        assertThat(inTheNorth()).isEmpty();
        assertThat(Objects.requireNonNull(state.site("north").evacuation()).left())
                .hasSize(NORTHERN)
                .containsEntry("g0", "a");
    }

    @Test
    void aStopEndsItWhereItIsAndAReturnBringsBackWhoHasLeft() {
        wants(Evacuation.Act.EVACUATE, 2);
        move(2 * STEP);
        wants(Evacuation.Act.STOP, 0);
        assertThat(wants(Evacuation.Act.STOP, 0)).contains("already");
        move(10_000);
        assertThat(inTheNorth()).hasSize(NORTHERN - 2);
        wants(Evacuation.Act.RETURN, 2);
        assertThat(move(10_000)).hasSize(2);
        assertThat(inTheNorth()).hasSize(NORTHERN);
    }

    @Test
    void whoIsAboutToLeaveWhenAPersonWantsThemBackComesBackToo() {
        wants(Evacuation.Act.EVACUATE, 1);
        move(STEP);
        assertThat(wants(Evacuation.Act.RETURN, 1)).contains("come back");
        move(10_000);
        assertThat(inTheNorth()).hasSize(NORTHERN);
        assertThat(state.sites()).isEmpty();
    }

    @Test
    void nobodyInAnEvacuatedSiteIsChosenWhileThereIsAnother() {
        // Its primary is in the south, and both of its replicas in the north.
        wants(Evacuation.Act.EVACUATE, 6);
        move(10_000);
        peer(new org.haarbiter.master.core.hearing.Testimony.MemberName("g9", "a"))
                .died();
        pass(5_000);
        assertThat(inTheNorth()).as("there is no other").containsExactly("g9");
        assertThat(says(new Command.Switchover("g0", "a", "ann", "test")))
                .contains("a is in site north, which is evacuated");
        wants(Evacuation.Act.END, 0);
        assertThat(says(new Command.Switchover("g0", "a", "ann", "test"))).contains("begins");
    }

    @Test
    void aPausedSiteDoesNothingByItself() {
        assertThat(says(new Command.PauseSite("east", "ann", "test", 0))).contains("(known: north, south)");
        says(new Command.PauseSite("north", "ann", "work on the power", 60_000));
        for (String group : List.of("g0", "g9")) {
            peer(new org.haarbiter.master.core.hearing.Testimony.MemberName(group, "a"))
                    .died();
        }
        assertThat(pass(5_000)).as("the other's primary is in the south").containsExactly("g9");
        nowMillis += 60_000;
        apply(Objects.requireNonNull(arbiter.endPause(nowMillis)));
        assertThat(arbiter.endPause(nowMillis)).isNull();
        assertThat(pass(5_000)).containsExactly("g0");
    }
}
