package org.haarbiter.agent.engine.mysql;

import java.time.Duration;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.rebuild.RebuildCoordinator;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/** Makes a primary read-only for a switchover, and writable again if that fails. Command thread only. */
public final class WriteDrainer {
    private static final Duration KILL_QUERY_TIMEOUT = Duration.ofMillis(100);

    private final CommandRunner commands;
    private final FenceRunner fences;
    private final SqlObserver observer;
    private final RebuildCoordinator rebuilds;

    WriteDrainer(CommandRunner commands, FenceRunner fences, SqlObserver observer, RebuildCoordinator rebuilds) {
        this.commands = commands;
        this.fences = fences;
        this.observer = observer;
        this.rebuilds = rebuilds;
    }

    /**
     * Disables writes and reads the position in one request. All clients wait for both steps, and a second request
     * would add scheduling delay for the server's and the agent's threads.
     *
     * @param readOnlySql one statement that makes the server read-only; it waits for running commits
     * @param verifyLogSql see {@link StatusReader#verifyLogSql}
     * @return as {@link SqlObserver#toObservation}
     */
    public @Nullable Observation drain(
            ServerProcess server,
            String readOnlySql,
            String allowWritesSql,
            @Nullable String verifyLogSql,
            Deadline deadline)
            throws EngineException {
        String operation = "draining writes for a switchover";
        Query<FullProbe> query = observer.fullProbe().after(SqlQueries.SAVE_WRITABLE, readOnlySql);
        if (verifyLogSql != null) {
            // With the binary log off, the position would omit the last commits.
            query = query.followedBy(verifyLogSql);
        }
        try {
            return observer.toObservation(server, commands.tryRun(query, deadline));
        } catch (MysqlException e) {
            if (e.code() == MysqlException.NO_BINARY_LOGGING) {
                // The server stays read-only.
                rebuilds.onLogClosed();
                throw commands.failure(operation, e);
            }
            if (e.kind() == MysqlException.Kind.TIMEOUT) {
                fences.queryOrNull(
                        "killing the blocked statement",
                        server,
                        "KILL QUERY " + commands.connection().connectionId(),
                        Deadline.after(KILL_QUERY_TIMEOUT));
            }
            // The session's lock_wait_timeout is 1 s.
            Deadline recoveryDeadline = Deadline.after(Duration.ofMillis(1_500));
            // A server that was already read-only must stay so. After a reconnect the variable is unset, with the same
            // effect.
            if (commands.run(operation, SqlQueries.WAS_WRITABLE, recoveryDeadline)) {
                // The statement may have taken effect despite the error.
                commands.run(operation, allowWritesSql, recoveryDeadline);
            }
            throw new EngineException(
                    operation + ": " + e.getMessage()
                            + (e.code() == MysqlException.LOCK_WAIT_TIMEOUT || e.kind() == MysqlException.Kind.TIMEOUT
                                    ? ": blocked by a long-running statement, LOCK TABLES, or commits that wait for an"
                                            + " ack; writes are enabled again"
                                    : ""),
                    e);
        }
    }
}
