package org.haarbiter.agent.engine.mysql;

import java.util.List;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Eligibility;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/** An engine's status queries, and the interpretation of their results. The probe thread and commands call it concurrently. */
interface StatusQueries {
    /** The statement of every tick; its result goes to {@link #parseProbe}. */
    String probeSql();

    ProbeResult parseProbe(QueryResult rows);

    /** The statements whose results go to {@link #parseReplication}. */
    String replicationSql();

    ReplicaStatus parseReplication(List<QueryResult> results, Position applied);

    /** Learns the facts about a new server process that don't change while it runs. */
    void onAttach(ReconnectingMysqlConnection connection, ServerProcess server, long deadlineNanos)
            throws MysqlException;

    /** {@link Eligibility#lostMillis} of this run of the server. */
    default long lostMillis() {
        return -1;
    }

    /** {@link Observation#dropsUnappliedOnRestart} of this run of the server. */
    default boolean dropsRelayLogOnRestart() {
        return false;
    }

    /** Why no other member can be rebuilt from this one; null where nothing is known to stand against it. */
    default @Nullable Problem backupProblem() {
        return null;
    }
}
