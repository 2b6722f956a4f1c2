package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.LogTruncator;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The member is db1, the primary of epoch 3 of group 7. */
class StartHookHandlerTest {
    private final List<String> calls = new ArrayList<>();
    private long nowNanos;
    private boolean dataInUse;
    private long waitingMillis = -1;
    private long armedEpoch;

    private final StartHookHandler handler = new StartHookHandler(
            new LogTruncator() {
                @Override
                public void arm(EpochStamp stamp) {
                    calls.add("arm");
                    armedEpoch = stamp.epoch();
                }

                @Override
                public void disarm(boolean inSync) {
                    calls.add(inSync ? "disarm" : "release");
                }

                @Override
                public @Nullable EpochStamp waitingStart() {
                    return calls.contains("start") ? null : new EpochStamp(7, 3, 0, 0, "");
                }

                @Override
                public boolean truncate(String primaryPosition) {
                    return !dataInUse && calls.add("truncate to " + primaryPosition);
                }

                @Override
                public void allowStart() {
                    calls.add("start");
                }

                @Override
                public String summary() {
                    return "";
                }
            },
            Runnable::run,
            () -> nowNanos);

    private static Goal goal(
            TargetRole role, long group, long epoch, String primary, @Nullable String position, int acks) {
        RoleGoal target = switch (role) {
            case PRIMARY -> new RoleGoal.Primary("", 0, acks, PeerList.NONE);
            case FENCED -> new RoleGoal.Fenced(position, false);
            default -> new RoleGoal.Replica(new HostPort(primary, 3306), true, "", position, null, PeerList.NONE);
        };
        return new Goal(1, epoch, target, "").withStamp(new EpochStamp(group, epoch, 1, 1, primary));
    }

    /** Sends two heartbeats, a minute apart. */
    private void run(ServerState state, Goal goal, boolean connected) {
        MemberReport report = report(state, waitingMillis);
        for (int i = 0; i < 2; i++) {
            handler.onGoal(goal);
            handler.onHeartbeat(report, goal, connected);
            nowNanos += 60_000_000_000L;
        }
    }

    static MemberReport report(ServerState state, long waitingMillis) {
        return new MemberReport(
                new MemberReport.Identity(
                        "g", "db1", "north", "mysql", ReplicationProtocol.MYSQL, new HostPort("db1", 1)),
                new ServerStatus(state, "", "process", "", "", false),
                new ReplicationStatus(null, false, false, "", "", -1, -1),
                new MemberReport.Epochs(3, 3, 3, 3, 3),
                new AckStatus(-1, 0, waitingMillis),
                MemberReport.DataStatus.COMPLETE,
                100,
                PeerLeaseStatus.NONE,
                new AgentStatus(EpochStamp.NONE, 0, 0, "", false),
                WatchdogStatus.NONE,
                null,
                List.of(),
                List.of(),
                CheckResults.NONE,
                null,
                VirtualIpStatus.NONE);
    }

    @Test
    void isArmedOnlyForPrimaryThatWaitsForAcks() {
        run(ServerState.RUNNING, goal(TargetRole.PRIMARY, 7, 3, "db1", null, 0), true);
        run(ServerState.RUNNING, goal(TargetRole.PRIMARY, 7, 3, "db1", null, 1), true);
        run(ServerState.RUNNING, goal(TargetRole.FENCED, 7, 4, "db2", null, 0), true);
        assertThat(calls).containsExactly("disarm", "arm");
        run(ServerState.RUNNING, Goal.ofRelease(1, 4, null), true);
        assertThat(calls).containsExactly("disarm", "arm", "release");
        run(ServerState.RUNNING, goal(TargetRole.REPLICA, 7, 5, "db2", null, 0), true);
        assertThat(calls).containsExactly("disarm", "arm", "release", "disarm");
    }

    @Test
    void isArmedOnceForPrimaryThatWasReplacedBeforeItWasArmed() {
        run(ServerState.RUNNING, goal(TargetRole.FENCED, 7, 4, "", null, 0), true);
        assertThat(calls).isEmpty();
        waitingMillis = 1;
        run(ServerState.RUNNING, goal(TargetRole.FENCED, 7, 4, "", null, 0), true);
        run(ServerState.RUNNING, goal(TargetRole.FENCED, 7, 5, "db2", null, 0), true);
        assertThat(calls).containsExactly("arm");
        assertThat(armedEpoch).isEqualTo(3);
    }

    @Test
    void waitsForMastersThenPromotionThenProcessExit() {
        run(ServerState.DEAD, goal(TargetRole.PRIMARY, 7, 3, "db1", null, 1), false);
        run(ServerState.DEAD, goal(TargetRole.FENCED, 7, 4, "db2", null, 0), true);
        dataInUse = true;
        run(ServerState.DEAD, goal(TargetRole.FENCED, 7, 4, "db2", "p", 0), true);
        assertThat(calls).isEmpty();
        dataInUse = false;
        run(ServerState.DEAD, goal(TargetRole.FENCED, 7, 4, "db2", "p", 0), true);
        assertThat(calls).containsExactly("truncate to p", "start");
    }

    @Test
    void startsAtOnceIfLeaderForbidsTruncation() {
        run(
                ServerState.DEAD,
                goal(TargetRole.FENCED, 7, 4, "db2", null, 0).withTarget(new RoleGoal.Fenced(null, true)),
                true);
        assertThat(calls).containsExactly("start");
    }

    @ParameterizedTest
    @CsvSource({"FENCED,8,4,db2", "FENCED,7,3,db2", "FENCED,7,4,db1", "FENCED,7,4,''", "REPLICA,7,4,db2"})
    void startsUnchangedWithoutProof(TargetRole role, long group, long epoch, String primary) {
        run(ServerState.DEAD, goal(role, group, epoch, primary, "p", 0), true);
        assertThat(calls).containsExactly("start");
    }
}
