package org.haarbiter.master.sentinel;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.master.sentinel.SentinelGroup.Replica;
import org.junit.jupiter.api.Test;

class SentinelEventsTest {
    private final List<String> published = new ArrayList<>();
    private final SentinelEvents events =
            new SentinelEvents((channel, message) -> published.add(channel + " " + message));

    private long seconds;

    private static Replica up(String host) {
        return new Replica(new HostPort(host, 1), false, true, 100);
    }

    private static Replica down(String host) {
        return new Replica(new HostPort(host, 1), true, false, 100);
    }

    private List<String> change(String primary, boolean down, Replica... replicas) {
        published.clear();
        if (!down) {
            events.announcePrimary("g", new HostPort(primary, 1));
        }
        events.announceMembers(
                new SentinelGroup("g", 1, new HostPort(primary, 1), down, List.of(replicas), ""),
                TimeUnit.SECONDS.toNanos(seconds));
        return published;
    }

    @Test
    void lostReplicaIsAnnouncedOnce() {
        assertThat(change("a", false, up("b"), up("c"))).isEmpty();
        assertThat(change("a", false, down("b"), up("c"))).containsExactly("+sdown slave b:1 b 1 @ g a 1");
        assertThat(change("a", false, down("b"), up("c"))).isEmpty();
        assertThat(change("a", false, up("b"), up("c"))).containsExactly("-sdown slave b:1 b 1 @ g a 1");
    }

    @Test
    void addedAndRemovedReplicasAreAnnounced() {
        change("a", false, up("b"));

        assertThat(change("a", false, up("b"), up("::1"))).containsExactly("+slave slave [::1]:1 ::1 1 @ g a 1");
        assertThat(change("a", false, up("b"))).containsExactly("+reset-master master g a 1");
    }

    @Test
    void failoverMakesTheOldPrimaryAReplicaThatIsDown() {
        change("a", false, up("b"), up("c"));

        assertThat(change("a", true, up("b"), up("c"))).containsExactly("+sdown master g a 1");
        assertThat(change("b", false, down("a"), up("c")))
                .containsExactly(
                        "+switch-master g a 1 b 1", "+slave slave a:1 a 1 @ g b 1", "+sdown slave a:1 a 1 @ g b 1");
    }

    @Test
    void primaryThatReturnsIsUpAgain() {
        change("a", true, up("b"));

        assertThat(change("a", false, up("b"))).containsExactly("-sdown master g a 1");
    }

    @Test
    void replicaThatStaysDownIsAnnouncedAgainEvenIfItWasNeverSeenUp() {
        change("a", false, down("b"), up("c"));
        for (int round = 0; round < 2; round++) {
            seconds += 29;
            assertThat(change("a", false, down("b"), up("c"))).isEmpty();
            seconds++;
            assertThat(change("a", false, down("b"), up("c"))).containsExactly("+sdown slave b:1 b 1 @ g a 1");
        }
    }
}
