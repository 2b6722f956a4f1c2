package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.daemon.VirtualIpPolicy.Action;
import org.haarbiter.agent.daemon.VirtualIpPolicy.Input;
import org.junit.jupiter.api.Test;

/** Times are in ms. The lease lasts 3,000 ms, and the fence begins 500 ms before its end. */
class VirtualIpPolicyTest {
    private static final long MS = 1_000_000;
    private static final Input WRITABLE = new Input(true, 2, Long.MIN_VALUE, Long.MIN_VALUE, true);
    private static final Input READ_ONLY = new Input(true, 2, Long.MIN_VALUE, Long.MIN_VALUE, false);

    private final VirtualIpPolicy policy = new VirtualIpPolicy(3_000);

    private static Input primary(long leaseEnd) {
        return new Input(true, 1, (leaseEnd - 500) * MS, leaseEnd * MS, true);
    }

    /** The actions in this period, if the caller wakes only at the policy's deadlines. */
    private List<String> run(Input input, long from, long to) {
        List<String> actions = new ArrayList<>();
        for (long now = from * MS; now <= to * MS; now = policy.deadlineNanos()) {
            for (Action action = policy.next(input, now); action != Action.NONE; action = policy.next(input, now)) {
                actions.add(action + " " + now / MS);
            }
        }
        return actions;
    }

    @Test
    void announcesOftenUntilTwoSecondsAfterPreviousLease() {
        assertThat(run(primary(3_000), 0, 500))
                .containsExactly("ASSIGN 0", "ANNOUNCE 0", "ANNOUNCE 250", "ANNOUNCE 500");
        assertThat(run(primary(12_000), 600, 11_000))
                .startsWith("ASSIGN 600", "ANNOUNCE 750")
                .endsWith("ANNOUNCE 4750", "ANNOUNCE 5000", "ANNOUNCE 8000", "ANNOUNCE 11000");
    }

    @Test
    void lifetimeIsRestOfLeaseRoundedUp() {
        assertThat(primary(3_000).lifetimeSeconds(0)).isEqualTo(3);
        assertThat(primary(3_000).lifetimeSeconds(999 * MS)).isEqualTo(3);
        assertThat(primary(3_000).lifetimeSeconds(2_499 * MS)).isEqualTo(1);
        assertThat(primary(3_000).lifetimeSeconds(2_500 * MS)).isZero();
    }

    @Test
    void expiringLeaseStopsAnnouncementsAndRemovesAfterFence() {
        assertThat(run(primary(3_000), 0, 9_000)).endsWith("ANNOUNCE 2250", "REMOVE 2950");
    }

    @Test
    void thawedAgentOnlyRemoves() {
        run(primary(3_000), 0, 0);
        // A response that was queued during the freeze extends the lease, but not up to now.
        assertThat(run(primary(3_200), 8_000, 20_000)).containsExactly("REMOVE 8000");
    }

    @Test
    void staysDuringDrainAndLingersOnceWritesAreRefused() {
        run(primary(3_000), 0, 0);
        assertThat(run(WRITABLE, 100, 1_500)).isEmpty();
        assertThat(run(READ_ONLY, 1_500, 9_000)).containsExactly("REMOVE 2500");
    }

    @Test
    void abortedSwitchoverKeepsAddresses() {
        run(primary(3_000), 0, 0);
        run(READ_ONLY, 100, 200);
        assertThat(run(primary(3_200), 200, 2_600))
                .startsWith("ASSIGN 200", "ANNOUNCE 200")
                .noneMatch(action -> action.startsWith("REMOVE"));
    }

    @Test
    void replicaRemovesOnlyInheritedAddresses() {
        assertThat(run(READ_ONLY, 0, 9_000)).isEmpty();
        policy.onInherited(9_000 * MS);
        assertThat(run(READ_ONLY, 9_000, 20_000)).containsExactly("REMOVE 10000");
    }
}
