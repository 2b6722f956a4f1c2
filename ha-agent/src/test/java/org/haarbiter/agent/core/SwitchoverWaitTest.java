package org.haarbiter.agent.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.core.SwitchoverWait.Outcome;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class SwitchoverWaitTest {
    private static final RoleGoal PRIMARY = new RoleGoal.Primary("", 3_000, 1, PeerList.NONE);
    private static final RoleGoal PREPARING = new RoleGoal.Primary("", 3_000, 1, false, PeerList.NONE, "", "", true, 0);
    private static final RoleGoal REPLICA =
            new RoleGoal.Replica(new HostPort("db2", 1), true, "", null, null, PeerList.NONE);

    private SwitchoverWait wait = new SwitchoverWait(SwitchoverRequest.SERVER_STOP, 5_000, 60_000, 0);

    private @Nullable Outcome poll(int seconds, @Nullable RoleGoal target, ServerState state) {
        MemberReport report = new MemberReport(
                new MemberReport.Identity(
                        "g", "db1", "north", "mysql", ReplicationProtocol.MYSQL, new HostPort("db1", 1)),
                new ServerStatus(state, "", "process", "", "", target == null || target instanceof RoleGoal.Primary),
                new ReplicationStatus(null, REPLICA.equals(target), false, "", "", -1, -1),
                new MemberReport.Epochs(1, 1, 0, 0, 0),
                new AckStatus(-1, 0, -1),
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
        return wait.poll(target == null ? null : new Goal(1, 1, target, ""), report, TimeUnit.SECONDS.toNanos(seconds));
    }

    private @Nullable Outcome poll(int seconds, @Nullable RoleGoal target) {
        return poll(seconds, target, ServerState.RUNNING);
    }

    @Test
    void onlyRunningPrimaryWaits() {
        assertThat(poll(0, REPLICA)).isEqualTo(Outcome.NOT_NEEDED);
        assertThat(poll(0, new RoleGoal.Observe(false))).isEqualTo(Outcome.NOT_NEEDED);
        assertThat(poll(0, PRIMARY, ServerState.DEAD)).isEqualTo(Outcome.NOT_NEEDED);
        assertThat(poll(0, null))
                .as("a writable server whose agent has just started")
                .isNull();
    }

    @Test
    void givesUpSoonIfNoSwitchoverStarts() {
        assertThat(poll(4, PRIMARY)).isNull();
        assertThat(poll(5, PRIMARY)).isEqualTo(Outcome.TIMED_OUT);
    }

    @Test
    void waitsForSlowSwitchoverAndThenForReplication() {
        assertThat(poll(30, PREPARING)).isNull();
        assertThat(poll(40, new RoleGoal.Drained())).isNull();
        assertThat(poll(41, RoleGoal.Fenced.UNDECIDED)).isNull();
        assertThat(poll(42, REPLICA)).isEqualTo(Outcome.SWITCHED);
    }

    @Test
    void switchoverInProgressDoesNotExtendTheTimeout() {
        assertThat(poll(59, PREPARING)).isNull();
        assertThat(poll(60, PREPARING)).isEqualTo(Outcome.TIMED_OUT);
    }

    @Test
    void stoppingServerDoesNotWaitForSlowPromotion() {
        assertThat(poll(1, new RoleGoal.Drained())).isNull();
        assertThat(poll(6, RoleGoal.Fenced.UNDECIDED)).isEqualTo(Outcome.FENCED);
    }

    @Test
    void stoppingAgentWaitsForSlowPromotionUntilItsTimeout() {
        wait = new SwitchoverWait(SwitchoverRequest.AGENT_STOP, 5_000, 60_000, 0);
        assertThat(poll(1, new RoleGoal.Drained())).isNull();
        assertThat(poll(59, RoleGoal.Fenced.UNDECIDED)).isNull();
        assertThat(poll(60, RoleGoal.Fenced.UNDECIDED)).isEqualTo(Outcome.FENCED);
    }
}
