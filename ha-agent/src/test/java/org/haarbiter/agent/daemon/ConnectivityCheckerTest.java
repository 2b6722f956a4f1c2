package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ConnectivityCheckerTest {
    private static final ConnectivityFailure UNREACHABLE = ConnectivityFailure.unreachable("connection refused");
    private static final HostPort B = new HostPort("b", 3306);
    private static final HostPort C = new HostPort("c", 3306);

    private final List<HostPort> checked = new ArrayList<>();
    private final Map<HostPort, ConnectivityFailure> failures = new TreeMap<>();
    private long seconds;
    private boolean reachesLeader = true;
    private final ConnectivityChecker checker =
            new ConnectivityChecker((server, timeout) -> check(server), this::nanos);

    private @Nullable ConnectivityFailure check(HostPort server) {
        checked.add(server);
        return failures.get(server);
    }

    private long nanos() {
        return TimeUnit.SECONDS.toNanos(seconds);
    }

    private void setMembers(Map<String, HostPort> others) {
        checker.onGoal(new Goal(1, 1, new RoleGoal.Observe(false), "").withOtherMembers(new TreeMap<>(others)));
    }

    private void advanceSeconds(int count) {
        for (int i = 0; i < count; i++) {
            seconds++;
            if (reachesLeader) {
                checker.onLeaderResponse();
            }
            checker.tick();
        }
    }

    @AfterEach
    void close() {
        checker.close();
    }

    @Test
    void checksEachMemberAfterStartThenPeriodically() {
        setMembers(Map.of("b", B, "c", C));
        advanceSeconds(10);
        assertThat(checked).containsExactlyInAnyOrder(B, C);
        advanceSeconds(30);
        assertThat(checked).hasSize(4);
        assertThat(checker.connectivityFailures()).isEmpty();
    }

    @Test
    void checksStaleSourceOnceAheadOfSchedule() {
        setMembers(Map.of("b", B, "c", C));
        checker.onReplicationStatus(new ReplicationStatus(B, true, true, "", "", 0, 200));
        advanceSeconds(10);
        checked.clear();
        checker.onReplicationStatus(new ReplicationStatus(B, true, true, "", "", 0, 1_500));
        advanceSeconds(1);
        assertThat(checked).isEmpty();
        advanceSeconds(1);
        assertThat(checked).containsExactly(B);
        advanceSeconds(10);
        assertThat(checked).containsExactly(B);
    }

    @Test
    void reportsOnlyAfterTwoConsecutiveFailures() {
        failures.put(B, UNREACHABLE);
        setMembers(Map.of("b", B));
        advanceSeconds(6);
        assertThat(checked).hasSize(1);
        assertThat(checker.connectivityFailures()).isEmpty();
        advanceSeconds(6);
        assertThat(checker.connectivityFailures()).containsExactly(Map.entry("b", UNREACHABLE));
        failures.clear();
        advanceSeconds(8);
        assertThat(checker.connectivityFailures()).isEmpty();
    }

    /** Leaves a failure reported whose cause has ended, and whose next check is not due. */
    private void reportOutdatedFailure() {
        failures.put(B, UNREACHABLE);
        setMembers(Map.of("b", B));
        advanceSeconds(40);
        failures.clear();
        advanceSeconds(1);
        assertThat(checker.connectivityFailures()).containsKey("b");
    }

    @Test
    void repeatsFailedChecksAtOnceAfterSwitch() {
        reportOutdatedFailure();
        checker.onGoal(new Goal(2, 2, new RoleGoal.Observe(false), "").withOtherMembers(new TreeMap<>(Map.of("b", B))));
        advanceSeconds(1);
        assertThat(checker.connectivityFailures()).isEmpty();
    }

    @Test
    void reportsNothingThatFailedWhileThisHostWasCutOff() {
        setMembers(Map.of("b", B, "c", C));
        advanceSeconds(10);
        reachesLeader = false;
        failures.put(B, UNREACHABLE);
        failures.put(C, UNREACHABLE);
        advanceSeconds(120);
        assertThat(checker.connectivityFailures()).isEmpty();
        reachesLeader = true;
        failures.remove(B);
        advanceSeconds(1);
        assertThat(checker.connectivityFailures()).containsOnlyKeys("c");
    }

    @Test
    void repeatsFailedChecksAtOnceWhenReplicationResumes() {
        reportOutdatedFailure();
        checker.onReceiving(true);
        advanceSeconds(1);
        assertThat(checker.connectivityFailures()).isEmpty();
    }

    @Test
    void repeatsRejectedLoginRarely() {
        failures.put(B, ConnectivityFailure.rejected("access denied"));
        setMembers(Map.of("b", B));
        advanceSeconds(38);
        assertThat(checked).hasSize(2);
    }

    @Test
    void clearsFailuresOfRemovedOrMovedMembers() {
        failures.put(B, UNREACHABLE);
        setMembers(Map.of("b", B));
        advanceSeconds(12);
        assertThat(checker.connectivityFailures()).containsKey("b");
        setMembers(Map.of("b", C));
        advanceSeconds(1);
        assertThat(checker.connectivityFailures()).isEmpty();
        advanceSeconds(5);
        assertThat(checked).endsWith(C);
        setMembers(Map.of());
        advanceSeconds(60);
        assertThat(checker.connectivityFailures()).isEmpty();
    }
}
