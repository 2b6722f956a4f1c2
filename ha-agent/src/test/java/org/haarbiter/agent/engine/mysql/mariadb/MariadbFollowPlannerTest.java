package org.haarbiter.agent.engine.mysql.mariadb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.agent.engine.mysql.replication.ReplicaStatusSamples.OTHER_SOURCE;
import static org.haarbiter.agent.engine.mysql.replication.ReplicaStatusSamples.SOURCE;
import static org.haarbiter.agent.engine.mysql.replication.ReplicaStatusSamples.status;

import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbFollowPlanner.Backlog;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbFollowPlanner.Channel;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbFollowPlanner.RelayLogVerdict;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbFollowPlanner.Step;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus.ReceiverState;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatusSamples.Applier;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MariadbFollowPlannerTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # sameSource | receiver   | applier | positionMoved | verdict
            true         | RUNNING    | RUNNING | false         | KEEP
            true         | CONNECTING | FAILED  | false         | KEEP
            false        | RUNNING    | STOPPED | false         | KEEP
            false        | STOPPED    | RUNNING | false         | KEEP
            true         | STOPPED    | STOPPED | false         | APPLY_UNLESS_DELAYED
            true         | STOPPED    | STOPPED | true          | DISCARD_POSITION_MOVED
            true         | STOPPED    | FAILED  | false         | DISCARD_APPLIER_STOPPED
            false        | STOPPED    | STOPPED | false         | DISCARD_APPLIER_STOPPED
            """)
    void relayLogBeforeStart(
            boolean sameSource,
            ReceiverState receiver,
            Applier applier,
            boolean positionMoved,
            RelayLogVerdict verdict) {
        FollowRequest request = new FollowRequest(sameSource ? SOURCE : OTHER_SOURCE, true);
        assertThat(MariadbFollowPlanner.beforeStart(request, status(receiver, applier), positionMoved))
                .isEqualTo(verdict);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # sameSource | applier | delayed | recovered | verdict
            true         | RUNNING | false   | true      | APPLY
            false        | RUNNING | false   | false     | APPLY
            true         | RUNNING | true    | true      | DISCARD_IF_SOURCE_WRITABLE
            true         | FAILED  | false   | true      | DISCARD_IF_SOURCE_WRITABLE
            true         | RUNNING | true    | false     | DISCARD_DELAYED
            false        | RUNNING | true    | true      | DISCARD_DELAYED
            true         | STOPPED | false   | false     | DISCARD_APPLIER_STOPPED
            true         | FAILED  | false   | false     | DISCARD_APPLIER_STOPPED
            false        | STOPPED | false   | true      | DISCARD_APPLIER_STOPPED
            """)
    void relayLogBeforeRepoint(
            boolean sameSource, Applier applier, boolean delayed, boolean recovered, RelayLogVerdict verdict) {
        FollowRequest request = new FollowRequest(sameSource ? SOURCE : OTHER_SOURCE, true);
        assertThat(MariadbFollowPlanner.beforeRepoint(
                        request, status(ReceiverState.STOPPED, applier), delayed, recovered))
                .isEqualTo(verdict);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # sourceHasAll | backlog       | verdict
            false          | PROGRESSING   | KEEP
            false          | STUCK         | KEEP
            false          | TABLE_REBUILD | KEEP
            true           | PROGRESSING   | KEEP
            true           | STUCK         | DISCARD_IF_SOURCE_WRITABLE
            true           | TABLE_REBUILD | DISCARD_IF_SOURCE_WRITABLE
            """)
    void runningApplierIsInterruptedOnlyIfTheSourceHasAll(
            boolean sourceHasAll, Backlog backlog, RelayLogVerdict verdict) {
        FollowRequest request = new FollowRequest(OTHER_SOURCE, true, false, sourceHasAll);
        assertThat(MariadbFollowPlanner.afterWait(request, backlog)).isEqualTo(verdict);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # change  | receiver   | applier | kept    | channel          | step
            none      | RUNNING    | RUNNING | NONE    | CURRENT          | NONE
            none      | CONNECTING | RUNNING | NONE    | CURRENT          | NONE
            none      | STOPPED    | RUNNING | NONE    | CURRENT          | START_THREADS
            none      | RUNNING    | FAILED  | NONE    | CURRENT          | START_THREADS
            none      | RUNNING    | STOPPED | APPLIER | CURRENT          | KEEP_APPLIER_STOPPED
            acks      | STOPPED    | STOPPED | APPLIER | CURRENT          | START_THREADS
            acks      | RUNNING    | RUNNING | NONE    | CURRENT          | RESTART_RECEIVER
            acks      | RUNNING    | FAILED  | NONE    | CURRENT          | RESTART_RECEIVER
            acks      | RUNNING    | STOPPED | APPLIER | CURRENT          | RESET_CONNECTION
            reconnect | RUNNING    | RUNNING | NONE    | CURRENT          | RESTART_RECEIVER
            reconnect | RUNNING    | STOPPED | APPLIER | CURRENT          | RESET_CONNECTION
            none      | RUNNING    | RUNNING | NONE    | OUTDATED_OPTIONS | UPDATE_OPTIONS
            none      | RUNNING    | STOPPED | NONE    | OUTDATED_OPTIONS | START_THREADS
            none      | RUNNING    | STOPPED | APPLIER | OUTDATED_OPTIONS | KEEP_APPLIER_STOPPED
            none      | RUNNING    | RUNNING | NONE    | MUST_CHANGE      | APPLY_BY_FILE_POSITION_AND_REPOINT
            none      | STOPPED    | STOPPED | NONE    | MUST_CHANGE      | REPOINT
            source    | RUNNING    | RUNNING | NONE    | CURRENT          | REPOINT
            source    | RUNNING    | RUNNING | NONE    | MUST_CHANGE      | REPOINT
            source    | STOPPED    | STOPPED | BOTH    | CURRENT          | REPOINT
            """)
    void nextStep(
            String change,
            ReceiverState receiver,
            Applier applier,
            ReplicationThreads kept,
            Channel channel,
            Step step) {
        FollowRequest request = new FollowRequest(
                change.equals("source") ? OTHER_SOURCE : SOURCE, !change.equals("acks"), change.equals("reconnect"));
        assertThat(MariadbFollowPlanner.nextStep(request, status(receiver, applier), kept, channel))
                .isEqualTo(step);
    }
}
