package org.haarbiter.master.hooks;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongFunction;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Detection;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.NameEntries;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.PositionKind;
import org.junit.jupiter.api.Test;

class HookRunsTest {
    private static final Path TRUE = Path.of("/bin/true");
    private static final int GROUPS = 1_000;
    private static final long LIMIT_NANOS = 30_000_000_000L;

    /** The log of one master: an entry is applied at once. */
    private static final class Log implements HookRuns.Listener {
        private ClusterState state = ClusterState.empty();
        private long index;

        /** By group, the indices of the entries for which a hook was run. */
        final TreeMap<String, List<String>> runs = new TreeMap<>();

        /** Groups that are still to switch: five while a hook runs. */
        private final List<String> next = new ArrayList<>();

        synchronized void apply(Entry entry) {
            state = entry.applyTo(state, ++index);
        }

        synchronized ClusterState state() {
            return state;
        }

        synchronized int ran() {
            return runs.values().stream().mapToInt(List::size).sum();
        }

        synchronized Group group(String name) {
            return Objects.requireNonNull(state.group(name));
        }

        synchronized void adopt(String name) {
            TreeMap<String, Member> members = new TreeMap<>();
            for (String member : List.of("a", "b")) {
                Endpoint at = new Endpoint(member + "." + name, 3306);
                members.put(member, new Member(member, "north", at, "id-" + member, true, Standing.FOLLOWING, null));
            }
            PositionKind kind = PositionKind.MYSQL_GTID;
            apply(new MemberEntries.GroupAdopted(
                    name,
                    "mysql",
                    kind,
                    Policy.LOSSLESS,
                    new MemberEntries.GroupAdopted.Start("a", "1", 1, ""),
                    false,
                    members,
                    0,
                    0,
                    0,
                    "rule ADOPT",
                    "they follow",
                    1));
            apply(new SwitchEntries.SwitchCompleted(name, 1, new TreeMap<>(), 1));
            next.add(name);
        }

        synchronized void begin(String name, boolean hookAfter) {
            long epoch = group(name).epoch();
            apply(new SwitchEntries.SwitchStarted(
                    name,
                    epoch,
                    Trigger.PRIMARY_DEAD,
                    false,
                    null,
                    null,
                    false,
                    1,
                    hookAfter,
                    "rule PRIMARY_DEAD",
                    "its process has ended",
                    Detection.NONE,
                    new TreeMap<>(),
                    1));
        }

        synchronized void complete(String name) {
            long epoch = group(name).epoch();
            apply(new SwitchEntries.CandidateChosen(
                    name, epoch, "b", "2", "", "", new TreeSet<>(), "proof", new TreeMap<>(), 1));
            apply(new SwitchEntries.SwitchCompleted(name, epoch, new TreeMap<>(), 1));
            apply(new NameEntries.NamesPublished(name, epoch, new TreeMap<>(), 1));
        }

        synchronized void switchNext(int most) {
            for (int i = 0; i < most && !next.isEmpty(); i++) {
                String name = next.remove(next.size() - 1);
                begin(name, true);
                complete(name);
            }
        }

        @Override
        public void endedBefore(String group, long begunIndex, String veto) {
            // No rule waits for it here.
        }

        @Override
        public synchronized void record(LongFunction<Entry> entry) {
            FleetEntries.HookRan ran = (FleetEntries.HookRan) entry.apply(1);
            runs.computeIfAbsent(ran.name(), n -> new ArrayList<>())
                    .add(ran.details().get("hook") + " " + ran.epoch());
            apply(ran);
            switchNext(5);
        }
    }

    private static void await(Log log, HookRuns runs, int wanted) throws InterruptedException {
        long began = System.nanoTime();
        while (log.ran() < wanted) {
            assertThat(System.nanoTime() - began).as("%s hooks ran", log.ran()).isLessThan(LIMIT_NANOS);
            runs.look(log.state());
            Thread.sleep(1);
        }
    }

    @Test
    void everySwitchOfAStormHasItsHookRunThoughTheSwitchLogIsFull() throws InterruptedException {
        Log log = new Log();
        for (int i = 0; i < GROUPS; i++) {
            log.adopt("g" + i);
        }
        log.switchNext(GROUPS / 2);
        List<HookCall> due = HookCall.due(log.state().groups().values());
        while (!due.isEmpty()) {
            // A process for each would take minutes on a busy machine.
            HookCall call = due.get(0);
            log.record(wallMillis -> call.ran("it ended well", new TreeMap<>(), wallMillis));
            due = HookCall.due(log.state().groups().values());
        }
        assertThat(log.runs).hasSize(GROUPS);
        assertThat(log.runs.values()).allSatisfy(of -> assertThat(of).containsExactly("after 2"));
    }

    @Test
    void twoSwitchesOfAGroupHaveAHookEach() throws InterruptedException {
        Log log = new Log();
        log.adopt("g");
        for (int i = 0; i < 2; i++) {
            log.begin("g", true);
            log.complete("g");
        }
        try (HookRuns runs = new HookRuns(new HookSettings(null, TRUE, 10_000, true, 0), log)) {
            runs.leading(true);
            await(log, runs, 2);
        }
        assertThat(log.runs.get("g")).containsExactly("after 2", "after 3");
    }

    @Test
    void aPreparationThatWasGivenUpHasAHookAfterItOnceTheOneBeforeItHasEnded() {
        Log log = new Log();
        log.adopt("g");
        log.apply(new SwitchEntries.PreparationStarted("g", 1, "b", null, "ann", "test", false, 1));
        HookCall before = HookCall.due(log.state().groups().values()).get(0);
        assertThat(before.environment()).containsEntry("HA_HOOK", "before").containsEntry("HA_EPOCH", "2");
        log.apply(new SwitchEntries.PreparationEnded("g", 1, "too slow", 1));
        assertThat(HookCall.due(log.state().groups().values())).isEmpty();
        log.apply(before.ran("it ended well", new TreeMap<>(), 1));
        assertThat(HookCall.due(log.state().groups().values()))
                .singleElement()
                .satisfies(after -> assertThat(after.environment())
                        .containsEntry("HA_HOOK", "after")
                        .containsEntry("HA_KIND", "switchover")
                        .containsEntry("HA_OUTCOME", "given-up")
                        .containsEntry("HA_NEW_PRIMARY", "a")
                        .containsEntry("HA_OUTCOME_REASON", "given up, a stays primary: too slow"));
    }

    @Test
    void withoutHooksNothingIsKeptOnceASwitchIsOver() {
        Log log = new Log();
        log.adopt("g");
        log.apply(new SwitchEntries.PreparationStarted("g", 1, "b", null, "ann", "test", false, 1));
        log.apply(new SwitchEntries.PreparationEnded("g", 1, "too slow", 1));
        log.begin("g", false);
        assertThat(log.group("g").switches().underWay()).isNotNull();
        log.complete("g");
        assertThat(log.group("g").switches().list()).isEmpty();
    }
}
