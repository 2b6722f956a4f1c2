package org.haarbiter.agent.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.core.PrimaryProber.Probe;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.RoleGoal;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class PrimaryProberTest {
    private static final long MILLI = 1_000_000;

    private final PrimaryProber prober =
            new PrimaryProber(new AgentTimeouts(500, 100, 250, 30_000, 1_500, 1_750, 3_000, 10, 0, 2_250, 250));
    private long now;

    /** Each test starts with a ping that has just been sent to a primary that has responded before. */
    @BeforeEach
    void sendPing() {
        prober.onGoal(goal(1, "db1"), now);
        assertThat(prober.nextProbe(now)).isEqualTo(Probe.PING);
        prober.onPong("db1", now);
        assertThat(run(100)).containsExactly(Probe.PING);
    }

    @Test
    void reportsSilentHostAtTheTimeoutUntilItResponds() {
        assertThat(millisUntilUnreachable()).isEqualTo(250);
        prober.onHostResponse("db1", now);
        assertThat(prober.unreachableEpoch()).isZero();
        run(1);
        assertThat(millisUntilUnreachable())
                .as("an outage does not extend the timeout")
                .isEqualTo(250);
    }

    @Test
    void keepsProbingWhileTheFailoverWaitsForTheHost() {
        millisUntilUnreachable();
        prober.onGoal(new Goal(1, 2, new RoleGoal.Sealed(""), "a switch is in progress"), now);
        assertThat(run(3_500)).contains(Probe.CONNECT);
        assertThat(prober.unreachableEpoch()).isEqualTo(1);
        prober.onHostResponse("db1", now);
        assertThat(prober.unreachableEpoch()).isZero();
    }

    @Test
    void healthyPrimaryGetsOnlyPings() {
        for (int i = 0; i < 50; i++) {
            prober.onPong("db1", now);
            assertThat(run(100)).containsExactly(Probe.PING);
        }
    }

    @Test
    void hostThatAcceptsConnectionsIsReachableWithoutItsAgentAndIsNotProbedForever() {
        for (int i = 0; i < 150; i++) {
            if (run(50).contains(Probe.CONNECT)) {
                prober.onHostResponse("db1", now);
            }
            assertThat(prober.unreachableEpoch()).isZero();
        }
        assertThat(prober.dueNanos()).isEqualTo(Long.MAX_VALUE);
    }

    @Test
    void timeoutGrowsToTwiceTheLongestDelay() {
        run(200);
        prober.onPong("db1", now);
        run(1);
        assertThat(millisUntilUnreachable()).isEqualTo(400);
    }

    @Test
    void ownPauseDoesNotCount() {
        now += 2_000 * MILLI;
        assertThat(millisUntilUnreachable()).isGreaterThan(150);
    }

    @Test
    void serverIsTriedOnlyAfterTheAgentAndShowsThatTheHostIsUp() {
        assertThat(run(100)).containsExactly(Probe.CONNECT, Probe.CONNECT, Probe.CONNECT_SERVER);
        for (int i = 0; i < 20; i++) {
            prober.onHostResponse("db1", now);
            assertThat(run(125)).contains(Probe.CONNECT_SERVER);
            assertThat(prober.unreachableEpoch()).isZero();
        }
    }

    @Test
    void distantPrimaryGetsOnlyPingsOnceItsDelayIsKnown() {
        run(70);
        prober.onPong("db1", now);
        assertThat(run(100)).containsExactly(Probe.PING);
    }

    @Test
    void primaryThatNeverRespondedIsNotReported() {
        prober.onGoal(goal(2, "db2"), now);
        prober.onPong("db1", now);
        assertThat(run(2_000)).containsExactly(Probe.PING);
        assertThat(prober.unreachableEpoch()).isZero();
    }

    private int millisUntilUnreachable() {
        int millis = 0;
        while (prober.unreachableEpoch() == 0 && millis < 10_000) {
            run(1);
            millis++;
        }
        return millis;
    }

    private List<Probe> run(int millis) {
        List<Probe> probes = new ArrayList<>();
        for (int i = 0; i < millis; i++) {
            now += MILLI;
            Probe probe = prober.nextProbe(now);
            if (probe != null) {
                probes.add(probe);
            }
        }
        return probes;
    }

    private static Goal goal(long epoch, String primary) {
        PeerList peers = new PeerList(List.of(new Peer(primary, new HostPort(primary, 7401))), false);
        return new Goal(1, epoch, new RoleGoal.Replica(new HostPort(primary, 3306), true, "", null, null, peers), "");
    }
}
