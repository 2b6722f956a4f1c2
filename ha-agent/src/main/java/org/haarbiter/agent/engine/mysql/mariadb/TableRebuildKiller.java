package org.haarbiter.agent.engine.mysql.mariadb;

import java.util.List;
import java.util.Set;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ends a table rebuild by MariaDB's applier, such as a long {@code ALTER TABLE}. A replica can change its source only
 * with its applier stopped, {@code STOP SLAVE} waits for the current statement, and the new primary's commits may wait
 * for this replica.
 *
 * <p>Only a statement that is building a new copy of a table or an index is killed. The server discards that copy,
 * whatever the storage engine, and runs the statement again when the source resends it. Other statements are left
 * alone: a kill would leave a write to a non-transactional table half done, and a table that is being repaired corrupt.
 * For the command thread.
 */
final class TableRebuildKiller {
    private static final Logger LOG = LoggerFactory.getLogger(TableRebuildKiller.class);

    /** Finds none while another channel's applier runs: the process list does not show an applier's channel. */
    private static final Query<List<String>> REBUILD_QUERY_IDS = Query.column(
                    "SELECT QUERY_ID FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Slave_SQL','Slave_worker')"
                            + " AND STATE IN ('copy to tmp table','Enabling keys','altering table')")
            .and(
                    MariadbQueries.RUNNING_APPLIERS,
                    (ids, channels) -> Set.of("").containsAll(channels) ? ids : List.of());

    private final CommandRunner commands;

    TableRebuildKiller(CommandRunner commands) {
        this.commands = commands;
    }

    /** True if {@link #kill} would find a statement. */
    boolean isRebuilding(Deadline deadline) throws EngineException {
        return !queryIds(deadline).isEmpty();
    }

    /**
     * Kills the rebuilds, which stops the applier with an error. Works while the command session is blocked. True if
     * there was one.
     */
    boolean kill(Deadline deadline) throws EngineException {
        List<String> queryIds = queryIds(deadline);
        for (String queryId : queryIds) {
            LOG.warn("a table rebuild keeps the applier from stopping: killing it");
            try {
                // The query ID cannot match a later statement.
                commands.tryRunSlow("KILL QUERY ID " + queryId, deadline);
            } catch (MysqlException e) {
                if (e.code() != MysqlException.NO_SUCH_QUERY) {
                    throw commands.failure("killing the applier's table rebuild", e);
                }
            }
        }
        return !queryIds.isEmpty();
    }

    private List<String> queryIds(Deadline deadline) throws EngineException {
        try {
            return commands.tryRunSlow(REBUILD_QUERY_IDS, deadline);
        } catch (MysqlException e) {
            throw commands.failure("checking what the applier is doing", e);
        }
    }
}
