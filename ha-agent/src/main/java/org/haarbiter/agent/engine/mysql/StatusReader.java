package org.haarbiter.agent.engine.mysql;

import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.replication.CancelledCommitTracker;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/**
 * An engine's status queries, and the interpretation of their results. The probe thread and commands call it
 * concurrently.
 */
public interface StatusReader {
    /** The query that every probe runs. It takes no lock. */
    Query<SelectedRow> probeQuery();

    /** Interprets a result of {@link #probeQuery}, and updates the engine's state from it. */
    ProbeResult onProbe(SelectedRow row);

    /** The query for the replication and semi-sync status, which may block. Its text can change between calls. */
    Query<ReplicationRows> replicationQuery();

    /**
     * Interprets a result of {@link #replicationQuery}, and updates the engine's state from it. It compares
     * consecutive results, so pass only a current one.
     */
    ReplicaStatus onReplication(ReplicationRows rows, Position applied);

    /** Discards what is known about the previous server process. A command may run before {@link #onAttach} does. */
    void onNewProcess();

    /** Reads the properties of a new server process that do not change while it runs. */
    default void onAttach(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {}

    /**
     * A statement that fails with {@link MysqlException#NO_BINARY_LOGGING} if the server's binary log is off; null if
     * the server exits rather than turn it off after an error. It must not block while commits wait.
     */
    default @Nullable String verifyLogSql() {
        return null;
    }

    /** The ID that this process puts into the GTIDs of its writes, if it is or becomes the primary. */
    default String writerId(String instance, ProbeResult probe) {
        return probe.serverId();
    }

    /** The record of the commits that have succeeded without their acks. */
    CancelledCommitTracker cancelledCommits();

    /** See {@link org.haarbiter.common.model.report.AckStatus#unackedUpTo}. */
    default String unackedUpTo() {
        return "";
    }

    /** {@link org.haarbiter.agent.engine.ObservedData#lostMillis} of the current server process. */
    default long lostMillis() {
        return -1;
    }

    /** Why no other member can be rebuilt from this one; null if no reason is known. */
    default @Nullable Problem backupProblem() {
        return null;
    }
}
