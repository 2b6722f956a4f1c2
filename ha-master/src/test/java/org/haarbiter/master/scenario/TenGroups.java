package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.hearing.Blocking;
import org.haarbiter.master.core.hearing.Hooks;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Policies;
import org.haarbiter.master.core.hearing.Storms;
import org.haarbiter.master.core.hearing.Testimony.MemberName;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.words.Goal;
import org.haarbiter.words.PositionKind;

/** A leader and ten groups in memory, the first six with primaries in the north and two replicas in the south, the others the other way round. */
abstract class TenGroups {
    static final int GROUPS = 10;
    static final int NORTHERN = 6;
    static final int SILENCE = 1_000;
    static final int STEP = 100;
    static final Storms STORMS = new Storms(3, 10, 5_000, 3, 2);
    static final Masters MASTERS =
            new Masters("m1", new TreeMap<>(Map.of("m1", "north", "m2", "north", "m3", "south")));

    final TreeMap<MemberName, Peer> peers = new TreeMap<>();
    final Limits limits = new Limits(
            SILENCE,
            2_000,
            10,
            300,
            new Limits.Waits(5_000, 1_000, 10_000),
            Policies.of(Policy.LOSSLESS),
            WhenArbiterLost.HOLD,
            STORMS,
            Blocking.NONE,
            10_000,
            Hooks.NONE);
    Arbiter arbiter = new Arbiter(limits, MASTERS, 0);
    ClusterState state = ClusterState.empty();
    long index;
    long nowMillis;
    Predicate<MemberName> audible = name -> true;

    TenGroups() {
        for (int i = 0; i < GROUPS; i++) {
            adopt("g" + i, i < NORTHERN ? "north" : "south");
        }
        arbiter.leaderStarted(1, nanos());
        pass(3_000);
        assertThat(state.groups().values()).allMatch(group -> group.epoch() == 1 && group.acknowledgers() == 1);
    }

    void adopt(String group, String site) {
        String other = site.equals("north") ? "south" : "north";
        TreeMap<String, Member> members = new TreeMap<>();
        for (String name : List.of("a", "b", "c")) {
            String where = name.equals("a") ? site : other;
            peers.put(new MemberName(group, name), new Peer(group, name, where));
            members.put(
                    name, new Member(name, where, Peer.address(name), "id-" + name, true, Standing.FOLLOWING, null));
        }
        String instance =
                peer(new MemberName(group, "a")).heartbeat().sighting().instance();
        apply(new MemberEntries.GroupAdopted(
                group,
                "mysql",
                PositionKind.MYSQL_GTID,
                Policy.LOSSLESS,
                new MemberEntries.GroupAdopted.Start("a", instance, 1, ""),
                false,
                members,
                0,
                0,
                0,
                "test",
                "test",
                0));
    }

    void apply(Entry entry) {
        state = entry.applyTo(state, ++index);
        arbiter.applied(state, nanos());
        arbiter.proposalEnded(entry.group());
    }

    long nanos() {
        return nowMillis * 1_000_000;
    }

    Peer peer(MemberName name) {
        return Objects.requireNonNull(peers.get(name));
    }

    static MemberName primary(int group) {
        return new MemberName("g" + group, "a");
    }

    /** Whoever is audible obeys and is heard; nothing is decided. */
    void hear() {
        peers.forEach((name, peer) -> {
            Goal goal = arbiter.goal(name.group(), name.member());
            if (audible.test(name)) {
                if (goal != null) {
                    peer.obey(goal);
                    peer.answered(goal);
                }
                arbiter.heard(peer.heartbeat(), nanos());
            }
        });
    }

    /** One look at all groups; what it says is committed at once. */
    List<Entry> look() {
        List<Entry> entries = new ArrayList<>(arbiter.decide(nanos(), nowMillis));
        entries.forEach(this::apply);
        return entries;
    }

    /** Lets time pass; the groups that began to switch, in the order in which they did. */
    List<String> pass(int millis) {
        List<String> switched = new ArrayList<>();
        for (int passed = 0; passed < millis; passed += STEP) {
            nowMillis += STEP;
            hear();
            look().stream()
                    .filter(SwitchEntries.SwitchStarted.class::isInstance)
                    .map(Entry::group)
                    .forEach(switched::add);
        }
        return switched;
    }
}
