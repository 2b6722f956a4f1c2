package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Answering;
import org.haarbiter.master.core.hearing.Testimony.MemberName;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.scenario.Line;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.ServerState;
import org.junit.jupiter.api.Test;

/** What whoever has the key of one member's agent can make every master keep in its memory, and write. */
class HostileMemberTest extends TenGroups {
    private static final Line LINE = new Line("", 0, List.of());
    private static final int MANY = 600;

    private int processes = 10;

    private final Answering<String> answering = new Answering<>(arbiter, 5, 50);

    /** Beside a node that nobody has heard of before, with a word of some length that is like no other. */
    private static Heartbeat ofNode(int number) {
        Peer node = new Peer("search", "thief/n" + number);
        node.set(LINE, "engine", "elasticsearch");
        node.set(LINE, "received", number + "x".repeat(5_000) + ":1");
        return node.heartbeat();
    }

    /** Of an agent that has just been started and doesn't reach its server. */
    private static Heartbeat ofNewAgent(int number) {
        Peer agent = new Peer("g0", "c");
        agent.set(LINE, "agent", Integer.toString(MANY + number));
        agent.set(LINE, "reached", "no");
        agent.set(LINE, "detail", number + "x".repeat(1_900));
        return agent.heartbeat();
    }

    @Test
    void nodesThatItMakesUpTakeNoMoreMemoryThanAClusterHas() throws Exception {
        for (int i = 0; i < MANY; i++) {
            answering.heard(ofNode(i), nanos(), "thief");
        }
        Reachable before = Reachable.from(answering);
        for (int i = MANY; i < 2 * MANY; i++) {
            answering.heard(ofNode(i), nanos(), "thief");
        }
        Reachable after = Reachable.from(answering);
        assertThat(after.characters()).isLessThan(500_000);
        assertThat(after.objects()).isLessThan(before.objects() + 100);
    }

    @Test
    void agentsThatItStartsAnewTakeTheMemoryOfOne() throws Exception {
        Reachable before = Reachable.from(answering);
        for (int i = 0; i < MANY; i++) {
            answering.heard(ofNewAgent(i), nanos(), "thief");
        }
        Reachable after = Reachable.from(answering);
        assertThat(after.characters()).isLessThan(before.characters() + 10_000);
    }

    @Test
    void nodesThatItMakesUpTakeNobodysPlace() {
        Peer other = new Peer("search", "other");
        other.set(LINE, "engine", "elasticsearch");
        other.set(LINE, "received", "orders-0:7");
        Heartbeat late = other.heartbeat();
        other.died();
        answering.heard(other.heartbeat(), nanos(), "other");
        for (int i = 0; i < MANY; i++) {
            answering.heard(ofNode(i), nanos(), "thief");
        }
        answering.heard(late, nanos(), "other");
        assertThat(Objects.requireNonNull(arbiter.heardOf("search").get("other"))
                        .sighting()
                        .state())
                .isEqualTo(ServerState.DEAD);
    }

    @Test
    void aPositionOfManyRangesIsCutWhereTheLogTellsOfIt() {
        peer(primary(0)).set(LINE, "received", "a:1-100000");
        peer(new MemberName("g0", "b")).set(LINE, "received", "a:1-100000");
        Peer thief = peer(new MemberName("g0", "c"));
        thief.set(
                LINE,
                "received",
                "a:"
                        + IntStream.range(0, 20_000)
                                .mapToObj(i -> Integer.toString(2 * i + 1))
                                .collect(Collectors.joining(":")));
        List<Entry> entries = new ArrayList<>();
        for (int process = 2; process < 5; process++) {
            thief.died();
            entries.addAll(entriesOf(1_000));
            thief.set(LINE, "restart", Integer.toString(process));
            entries.addAll(entriesOf(1_000));
        }
        StateCodec codec = new StateCodec();
        assertThat(entries)
                .filteredOn(MemberEntries.MemberJoined.class::isInstance)
                .hasSize(3);
        assertThat(entries).allSatisfy(entry -> assertThat(codec.entry(entry)).hasSizeLessThan(10_000));
    }

    @Test
    void oneThatComesAndGoesMayDoSoOnceInAWhile() {
        Peer thief = peer(new MemberName("g0", "c"));
        assertThat(returnsOf(thief, 40)).isBetween(30L, 33L);
        assertThat(returnsOf(thief, 100)).isBetween(4L, 6L);
    }

    @Test
    void aClusterWhoseNodesMoveWithoutEndMayDoSoOnceInAWhile() {
        Peer thief = new Peer("g0", "c/n0");
        thief.set(LINE, "elected", "1");
        int entries = 0;
        for (int i = 0; i < MANY; i++) {
            nowMillis += STEP;
            thief.set(LINE, "nodes", "n0,moved" + i);
            arbiter.heard(thief.heartbeat(), nanos());
            Entry serving = arbiter.serving(nanos(), nowMillis);
            if (serving != null) {
                apply(serving);
                entries++;
            }
        }
        assertThat(entries).isBetween(30, 40);
    }

    @Test
    void aGroupWhoseNameDiffersByCapitalsGetsNoNamesOfAnother() {
        arbiter.heard(new Peer("G0", "a").heartbeat(), nanos());
        assertThat(arbiter.why("G0", nanos(), nowMillis).get(0).sentence())
                .isEqualTo("the name 'G0' is the same in DNS as that of group 'g0' (another name)");
    }

    private long returnsOf(Peer thief, int times) {
        List<Entry> entries = new ArrayList<>();
        for (int i = 0; i < times; i++) {
            thief.died();
            entries.addAll(entriesOf(500));
            processes++;
            thief.set(LINE, "restart", Integer.toString(processes));
            entries.addAll(entriesOf(500));
        }
        return entries.stream()
                .filter(MemberEntries.MemberJoined.class::isInstance)
                .count();
    }

    private List<Entry> entriesOf(int millis) {
        List<Entry> entries = new ArrayList<>();
        for (int passed = 0; passed < millis; passed += STEP) {
            nowMillis += STEP;
            hear();
            entries.addAll(look());
        }
        return entries;
    }
}
