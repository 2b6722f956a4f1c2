package org.haarbiter.agent.engine.mysql.mysqld;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.agent.engine.mysql.replication.ReplicaStatusSamples.SOURCE;
import static org.haarbiter.agent.engine.mysql.replication.ReplicaStatusSamples.status;

import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlFollowPlanner.RelayLogVerdict;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlFollowPlanner.Step;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus.ReceiverState;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatusSamples.Applier;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MysqlFollowPlannerTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # error | sourceHasAll | discardedBefore | verdict
            0       | true         | false           | KEEP
            1062    | true         | false           | KEEP
            13121   | false        | false           | KEEP
            13121   | true         | true            | KEEP
            13121   | true         | false           | DISCARD_IF_SOURCE_WRITABLE
            13124   | true         | false           | DISCARD_IF_SOURCE_WRITABLE
            1380    | true         | false           | DISCARD_IF_SOURCE_WRITABLE
            1872    | true         | false           | DISCARD_IF_SOURCE_WRITABLE
            """)
    void unreadableRelayLogIsDiscardedOnceAndOnlyIfTheSourceHasAll(
            int error, boolean sourceHasAll, boolean discardedBefore, RelayLogVerdict verdict) {
        FollowRequest request = new FollowRequest(SOURCE, true, false, sourceHasAll);
        assertThat(MysqlFollowPlanner.afterError(request, error, discardedBefore))
                .isEqualTo(verdict);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # applier | kept     | verdict
            RUNNING   | NONE     | KEEP
            RUNNING   | RECEIVER | KEEP
            STOPPED   | NONE     | START_APPLIER
            FAILED    | RECEIVER | START_APPLIER
            STOPPED   | APPLIER  | DISCARD_APPLIER_STOPPED
            STOPPED   | BOTH     | DISCARD_APPLIER_STOPPED
            """)
    void relayLogBeforeRepoint(Applier applier, ReplicationThreads kept, RelayLogVerdict verdict) {
        assertThat(MysqlFollowPlanner.beforeRepoint(status(ReceiverState.STOPPED, applier), kept))
                .isEqualTo(verdict);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # configured | changesAcks | reconnect | receiver   | applier | step             | stopsFirst
            true         | false       | false     | RUNNING    | RUNNING | NONE             | false
            true         | false       | false     | CONNECTING | RUNNING | NONE             | false
            true         | false       | false     | STOPPED    | RUNNING | START_THREADS    | false
            true         | false       | false     | CONNECTING | STOPPED | START_THREADS    | false
            true         | false       | true      | RUNNING    | RUNNING | START_THREADS    | true
            true         | true        | false     | RUNNING    | RUNNING | RESTART_RECEIVER | false
            true         | true        | false     | CONNECTING | RUNNING | RESTART_RECEIVER | true
            true         | true        | true      | RUNNING    | RUNNING | RESTART_RECEIVER | true
            false        | false       | true      | RUNNING    | RUNNING | REPOINT          | false
            false        | true        | false     | CONNECTING | RUNNING | REPOINT          | true
            """)
    void nextStep(
            boolean configured,
            boolean changesAcks,
            boolean reconnect,
            ReceiverState receiver,
            Applier applier,
            Step step,
            boolean stopsFirst) {
        FollowRequest request = new FollowRequest(SOURCE, !changesAcks, reconnect);
        ReplicaStatus status = status(receiver, applier);
        assertThat(MysqlFollowPlanner.nextStep(request, status, configured, changesAcks))
                .isEqualTo(step);
        assertThat(MysqlFollowPlanner.stopsReceiverFirst(request, status, step)).isEqualTo(stopsFirst);
    }
}
