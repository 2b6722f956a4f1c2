package org.haarbiter.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The URL lists m1, m2 and m3 without haCluster. A master's host is its name, unless a test says otherwise. */
class MasterDirectoryTest {
    private final Map<String, MasterStatus> configured = new TreeMap<>();
    private final Map<String, MasterStatus> learned = new TreeMap<>();
    private final MasterDirectory directory;
    private long now;

    MasterDirectoryTest() {
        List.of("m1", "m2", "m3").forEach(host -> configured.put(host, status(host)));
        directory = new MasterDirectory(new ArrayList<>(configured.values()));
    }

    @Test
    void learnsOfAddedAndRemovedMasters() {
        configured.keySet().forEach(host -> respond(host, "own", host, "m1 m2 m3"));
        assertThat(learned).isEmpty();
        configured.keySet().forEach(host -> respond(host, "own", host, "m1 m2 m3 m4"));
        respond("m4", "own", "m4", "m1 m2 m3 m4");
        assertThat(members()).containsExactly("m1", "m2", "m3", "m4");

        List.of("m1", "m2").forEach(host -> respond(host, "own", host, "m1 m2 m5"));
        assertThat(learned).containsOnlyKeys("m5");
        assertThat(members()).containsExactly("m1", "m2");
    }

    @Test
    void learnedMastersCarryOnWhenAllConfiguredOnesAreGone() {
        configured.keySet().forEach(host -> respond(host, "own", host, "m1 m2 m3 m4"));
        configured.values().forEach(master -> master.onDisconnected("stopped"));
        respond("m4", "own", "m4", "m4 m5 m6");
        assertThat(learned).containsOnlyKeys("m4", "m5", "m6");
        configured.keySet().forEach(host -> respond(host, "other", host, "m1 m2 m3"));
        assertThat(members()).containsExactly("m4");
    }

    @Test
    void doesNotWatchAMasterAgainThatItReachesThroughARelay() {
        respond("m1", "own", "a", "a b m3");
        respond("m2", "own", "a", "a b m3");
        passSeconds(1);
        assertThat(learned).containsOnlyKeys("b");
    }

    @Test
    void foreignMasterThatRespondsFirstIsNoMember() {
        respond("m3", "other", "m3", "m3 x y");
        assertThat(members()).isEmpty();
        assertThat(learned).isEmpty();
        respond("m1", "own", "m1", "m1 m2 m3");
        respond("m2", "own", "m2", "m1 m2 m3");
        assertThat(members()).containsExactly("m1", "m2");

        at("m1").onDisconnected("stopped");
        at("m2").onDisconnected("stopped");
        passSeconds(10);
        respond("m3", "other", "m3", "m3 x y");
        assertThat(members()).isEmpty();
    }

    @Test
    void tieGoesToTheClusterThatListsMoreOfTheAddresses() {
        respond("m3", "other", "m3", "m3 x y");
        respond("m1", "own", "m1", "m1 m2 m3");
        passSeconds(1);
        assertThat(members()).containsExactly("m1");
    }

    @Test
    void peersOfAForeignMasterCannotOutvoteTheConfiguredOnes() {
        for (String cluster : List.of("other", "own")) {
            MasterDirectoryTest run = new MasterDirectoryTest();
            run.passSeconds(1);
            List.of("m3", "x", "y", "z").forEach(host -> run.respond(host, cluster, host, "m3 x y z"));
            assertThat(run.members()).hasSize(4);
            List.of("m1", "m2").forEach(host -> run.respond(host, "own", host, "m1 m2 m4"));
            assertThat(run.members()).containsExactly("m1", "m2");
            assertThat(run.learned).containsOnlyKeys("m4");
        }
    }

    @Test
    void followsAClusterThatReplacesTheOldOneAtItsAddresses() {
        configured.keySet().forEach(host -> respond(host, "old", host, "m1 m2 m3"));
        configured.values().forEach(master -> master.onDisconnected("stopped"));
        configured.keySet().forEach(host -> respond(host, "new", host, "m1 m2 m3"));
        assertThat(members()).containsExactly("m1", "m2", "m3");
    }

    private MasterStatus at(String host) {
        return Objects.requireNonNull(configured.containsKey(host) ? configured.get(host) : learned.get(host), host);
    }

    private MasterStatus status(String host) {
        return new MasterStatus(new Endpoint(host, 7601), false, now);
    }

    /** The master at this host identifies itself, and has a quorum. */
    private void respond(String host, String cluster, String name, String roster) {
        Map<String, Endpoint> addresses = new HashMap<>();
        for (String master : roster.split(" ", -1)) {
            addresses.put(master, new Endpoint(master, 7601));
        }
        MasterStatus master = at(host);
        master.onIdentity(new MasterStatus.Identity(cluster, name, addresses));
        master.onQuorum(now);
        passSeconds(0);
    }

    private void passSeconds(int seconds) {
        now += TimeUnit.SECONDS.toNanos(seconds);
        List<String> hosts = directory.update(learned.values(), now).stream()
                .map(address -> address.host)
                .collect(Collectors.toList());
        learned.keySet().retainAll(hosts);
        hosts.forEach(host -> learned.computeIfAbsent(host, this::status));
    }

    private List<String> members() {
        Map<String, MasterStatus> all = new TreeMap<>(configured);
        all.putAll(learned);
        all.values().removeIf(master -> !master.isMember());
        return new ArrayList<>(all.keySet());
    }
}
