package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * What the lossless proof assumes of a server. The same tests run on each supported real server and on
 * {@link SimServer}, so that the simulator cannot share a wrong belief with the rules.
 * {@code docs/contributing/models.md} lists the assumptions.
 */
public abstract class AssumptionContract {
    protected static final int PRIMARY = 0;
    private static final int FIRST = 1;
    private static final int SECOND = 2;

    /** A client's attempt to insert a row. */
    public interface Write {
        /** True once the client has been told that the commit succeeded. */
        boolean succeeded();

        /** True if a reader of this member sees the row. */
        boolean isVisibleOn(int member);
    }

    /** A primary and two replicas, which only the test controls. Each method returns when the server has done it. */
    public interface Servers {
        ReplicationProtocol protocol();

        /** Starts a commit on the primary, and returns when it waits for an ack or has succeeded. */
        Write insert() throws Exception;

        /** Sends {@code KILL QUERY} to the session whose commit waits. */
        void cancelQuery() throws Exception;

        /** See {@link org.haarbiter.agent.engine.Engine#releaseCommits}. */
        void releaseCommits(String replicated) throws Exception;

        void requireTwoAcks() throws Exception;

        void fencePrimary() throws Exception;

        void follow(int replica, boolean sendsAcks) throws Exception;

        void seal(int replica) throws Exception;

        /** Keeps a replica from applying what it receives, until its restart. */
        void blockApplier(int replica) throws Exception;

        /** Kills the server's process, starts it again, and seals it. */
        void crashAndRestart(int member) throws Exception;

        /** Commits on several connections for as long as the action runs. */
        void underLoad(Runnable action) throws Exception;

        Observation probe(int member);

        void await(String description, BooleanSupplier condition);

        /** Lets enough time pass for anything that would end a wait. */
        void pause() throws Exception;
    }

    /** A writable primary whose commits wait for one ack, and two sealed replicas that have all its transactions. */
    protected abstract Servers prepare() throws Exception;

    private Servers servers;

    @BeforeEach
    final void prepareServers() throws Exception {
        servers = prepare();
    }

    @Test
    void commitWaitsWithoutReplicaUntilOneAcknowledges() throws Exception {
        Write write = servers.insert();
        assertStillWaits(write);
        servers.follow(FIRST, true);
        servers.await("the commit", write::succeeded);
    }

    @Test
    void cancellationEndsWaitOnlyOnMariadbAndIsReported() throws Exception {
        Write write = servers.insert();
        servers.cancelQuery();
        if (isMysql()) {
            assertStillWaits(write);
        } else {
            servers.await("the commit", write::succeeded);
            servers.await(
                    "its report",
                    () -> covers(servers.probe(PRIMARY).ackStatus().cancelledUpTo(), logged()));
        }
    }

    @Test
    void crashKeepsCancelledCommitAndRemovesOnlyWhatWaitedBehindIt() throws Exception {
        if (isMysql()) {
            return;
        }
        Write cancelled = servers.insert();
        String completed = logged();
        servers.insert();
        servers.await("the second commit", () -> !covers(completed, logged()));
        String all = logged();
        servers.cancelQuery();
        servers.await("the commit", cancelled::succeeded);
        servers.await(
                "its report", () -> covers(servers.probe(PRIMARY).ackStatus().unackedUpTo(), all));
        servers.crashAndRestart(PRIMARY);
        assertThat(covers(logged(), completed)).isTrue();
        assertThat(covers(logged(), all)).isFalse();
        servers.await(
                "the report that the rest had not completed",
                () -> covers(servers.probe(PRIMARY).ackStatus().unackedUpTo(), all));
    }

    @Test
    void fenceLetsNoWaitingCommitSucceed() throws Exception {
        Write write = servers.insert();
        servers.fencePrimary();
        assertStillWaits(write);
    }

    @Test
    void waitingCommitIsInvisibleButReachesReplicas() throws Exception {
        String before = logged();
        Write write = servers.insert();
        servers.follow(FIRST, false);
        servers.await("the row on the replica", () -> write.isVisibleOn(FIRST));
        assertThat(write.isVisibleOn(PRIMARY)).isFalse();
        assertThat(covers(before, logged())).isFalse();
        // Only MariaDB's position includes it.
        assertThat(covers(before, servers.probe(PRIMARY).applied())).isEqualTo(isMysql());
    }

    /**
     * A commit barrier is one probe of the primary. A commit that ends during the probe must be in one of its two sets.
     */
    @Test
    void probeOfPrimaryIncludesEverythingThatReplicaHad() throws Exception {
        servers.follow(FIRST, true);
        servers.underLoad(() -> {
            int[] changes = {0};
            String[] last = {""};
            servers.await("200 positions", () -> {
                String received = servers.probe(FIRST).received();
                String logged = logged();
                assertThat(covers(logged, received))
                        .as("%s includes %s", logged, received)
                        .isTrue();
                changes[0] += received.equals(last[0]) ? 0 : 1;
                last[0] = received;
                return changes[0] >= 200;
            });
        });
    }

    @Test
    void onlySemiSyncReplicaAcknowledges() throws Exception {
        servers.follow(FIRST, false);
        Write write = servers.insert();
        awaitReceived(FIRST);
        assertStillWaits(write);
    }

    /** So a replica may have acknowledged anything that it has, however it got it. */
    @Test
    void onlyNextAckCoversWhatReplicaHadBeforeItConnected() throws Exception {
        Write write = insertWithoutAck();
        connectWithoutAck(write);
        servers.insert();
        servers.await("the commit", write::succeeded);
    }

    @Test
    void releaseCompletesCommitsThatReplicaHas() throws Exception {
        Write first = insertWithoutAck();
        String beforeSecond = logged();
        Write second = insertWithoutAck();
        servers.seal(FIRST);
        servers.releaseCommits(beforeSecond);
        assertStillWaits(first);
        servers.follow(FIRST, false);
        awaitReceived(FIRST);
        connectWithoutAck(first);
        servers.releaseCommits(logged());
        servers.await("the first commit", first::succeeded);
        if (!isMysql()) {
            assertStillWaits(second);
            servers.releaseCommits(logged());
        }
        servers.await("the second commit", second::succeeded);
    }

    private Write insertWithoutAck() throws Exception {
        servers.follow(FIRST, false);
        Write write = servers.insert();
        servers.await("the row on the replica", () -> write.isVisibleOn(FIRST));
        return write;
    }

    private void connectWithoutAck(Write waiting) throws Exception {
        servers.seal(FIRST);
        servers.follow(FIRST, true);
        servers.await("the sync replica", () -> servers.probe(PRIMARY).syncReplicas() == 1);
        assertStillWaits(waiting);
    }

    @Test
    void sealedReplicaAcknowledgesNothingMore() throws Exception {
        servers.follow(FIRST, true);
        servers.await("a commit", servers.insert()::succeeded);
        servers.seal(FIRST);
        String sealed = servers.probe(FIRST).received();
        assertStillWaits(servers.insert());
        assertThat(covers(sealed, servers.probe(FIRST).received())).isTrue();
    }

    /** MariaDB cannot wait for two acks. */
    protected final void checkAckCountsOnceAndOutlivesItsConnection() throws Exception {
        servers.requireTwoAcks();
        Write write = servers.insert();
        connectAndLeave(write);
        servers.follow(SECOND, true);
        servers.await("the commit", write::succeeded);
        servers.seal(SECOND);

        Write next = servers.insert();
        connectAndLeave(next);
        servers.insert();
        connectAndLeave(next);
    }

    private void connectAndLeave(Write waiting) throws Exception {
        servers.follow(FIRST, true);
        awaitReceived(FIRST);
        assertStillWaits(waiting);
        servers.seal(FIRST);
        servers.await("no replica", () -> servers.probe(PRIMARY).syncReplicas() == 0);
    }

    @Test
    void replicaAcknowledgesBeforeItAppliesAndKeepsThatInCrash() throws Exception {
        servers.follow(FIRST, true);
        servers.await("a commit", servers.insert()::succeeded);
        servers.await("its row", () -> covers(servers.probe(FIRST).applied(), logged()));
        servers.blockApplier(FIRST);
        Write write = servers.insert();
        servers.await("the commit", write::succeeded);
        assertThat(covers(servers.probe(FIRST).received(), logged())).isTrue();
        assertThat(covers(servers.probe(FIRST).applied(), logged())).isFalse();
        servers.crashAndRestart(FIRST);
        awaitReceived(FIRST);
    }

    @Test
    void crashedPrimaryStartsReadOnlyAndKeepsAcknowledgedWrite() throws Exception {
        servers.follow(FIRST, true);
        Write acknowledged = servers.insert();
        servers.await("the commit", acknowledged::succeeded);
        servers.seal(FIRST);
        Write waiting = servers.insert();
        servers.crashAndRestart(PRIMARY);
        assertThat(servers.probe(PRIMARY).writable()).isFalse();
        assertThat(acknowledged.isVisibleOn(PRIMARY)).isTrue();
        assertThat(waiting.succeeded()).isFalse();
        // MySQL's recovery commits it, and MariaDB's truncates it.
        assertThat(waiting.isVisibleOn(PRIMARY)).isEqualTo(isMysql());
    }

    private void assertStillWaits(Write write) throws Exception {
        servers.pause();
        assertThat(write.succeeded()).isFalse();
        assertThat(write.isVisibleOn(PRIMARY)).isFalse();
    }

    private void awaitReceived(int replica) {
        servers.await(
                "the transaction on the replica",
                () -> covers(servers.probe(replica).received(), logged()));
    }

    /** The primary's position and its waiting commits. */
    private String logged() {
        Observation primary = servers.probe(PRIMARY);
        return primary.received() + "," + primary.ackStatus().waitingCommits();
    }

    private boolean covers(String position, String other) {
        return servers.protocol().parse(position).covers(servers.protocol().parse(other));
    }

    private boolean isMysql() {
        return servers.protocol() == ReplicationProtocol.MYSQL;
    }
}
