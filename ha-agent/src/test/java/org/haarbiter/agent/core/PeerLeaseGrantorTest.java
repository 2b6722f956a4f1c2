package org.haarbiter.agent.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.RoleGoal;
import org.junit.jupiter.api.Test;

/** An attacker with one agent's key requests peer leases in order to block failover when the primary's host fails. */
class PeerLeaseGrantorTest {
    private static final int MAX_LEASE_MILLIS = 3_000;
    private static final HostPort PRIMARY = new HostPort("10.0.1.21", 3306);

    private final PeerLeaseGrantor grantor = new PeerLeaseGrantor(
            new MemberIdentity("shop", "b", "", new HostPort("10.0.1.22", 3306), new HostPort("10.0.1.22", 7500), true),
            new AgentTimeouts(1, 1, 1, 1, 1, 1, MAX_LEASE_MILLIS, 10, 0, MAX_LEASE_MILLIS, 0),
            MAX_LEASE_MILLIS,
            0,
            0);

    private final Goal replicaGoal =
            new Goal(1, 4, new RoleGoal.Replica(PRIMARY, true, "", null, null, PeerList.NONE), "follows a");

    private String rejection(long epoch, long leaseMillis, Predicate<String> isAtHost) {
        return grantor.respond(
                        new PeerLeaseRequest("shop", "c", 1, 1, epoch, true, leaseMillis), isAtHost, replicaGoal, 1)
                .reason();
    }

    @Test
    void sealedReplicaGrantsLeasesOnlyToMembers() {
        Goal sealed = new Goal(1, 5, new RoleGoal.Sealed(""), "a switch")
                .withStamp(new EpochStamp(1, 5, 9, 9, ""))
                .withOtherMembers(new TreeMap<>(Map.of("c", new HostPort("10.0.1.23", 3306))));

        assertThat(grantor.respond(new PeerLeaseRequest("shop", "x1", 1, 1, 6, true, 1), host -> true, sealed, 1)
                        .reason())
                .isEqualTo("x1 is not known to be a member");
        assertThat(grantor.hasActiveGrant(2)).isFalse();
        assertThat(grantor.respond(new PeerLeaseRequest("shop", "c", 1, 1, 5, true, 1), host -> true, sealed, 1)
                        .granted())
                .isTrue();
    }

    @Test
    void grantsOnlyBoundedLeasesToPrimaryHost() {
        assertThat(rejection(4, MAX_LEASE_MILLIS, "10.0.1.23"::equals))
                .contains("does not come from the primary's address, 10.0.1.21");
        assertThat(rejection(Long.MAX_VALUE, MAX_LEASE_MILLIS, "10.0.1.23"::equals))
                .contains("does not come from the primary's address");
        assertThat(rejection(4, 600_000, PRIMARY.host()::equals)).contains("must be at most 3000 ms, got 600000 ms");
        assertThat(grantor.hasActiveGrant(2)).isFalse();
        assertThat(rejection(4, MAX_LEASE_MILLIS, PRIMARY.host()::equals)).isEmpty();
        assertThat(grantor.hasActiveGrant(2)).isTrue();
    }
}
