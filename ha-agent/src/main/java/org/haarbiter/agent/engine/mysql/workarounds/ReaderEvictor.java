package org.haarbiter.agent.engine.mysql.workarounds;

import java.util.List;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.replication.ApplierStallDetector;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Disconnects clients whose locks block the applier, and with it a command. */
public final class ReaderEvictor {
    private static final Logger LOG = LoggerFactory.getLogger(ReaderEvictor.class);

    private final LocalServer local;
    private final CommandRunner commands;
    private final FenceRunner fences;
    private final BlockedWriteResolver writeResolver;

    public ReaderEvictor(
            LocalServer local, CommandRunner commands, FenceRunner fences, BlockedWriteResolver writeResolver) {
        this.local = local;
        this.commands = commands;
        this.fences = fences;
        this.writeResolver = writeResolver;
    }

    /**
     * Kills client sessions on a server whose applier stalls before a promotion or a repoint. It avoids offline_mode,
     * which also disconnects the server's new replicas and exempts a backup's account.
     */
    public void disconnectReaders(Deadline deadline) throws EngineException {
        // Not on the command session, which may be waiting for one of these clients.
        String step = "disconnecting clients that may block replication";
        try {
            LOG.warn(
                    "{}: {} sessions",
                    step,
                    writeResolver.disconnectAll(fences.secondConnection(), local.process(), deadline));
        } catch (MysqlException e) {
            LOG.warn("{}: {}", step, e.getMessage());
        }
    }

    /**
     * As {@link CommandRunner#tryRun}, for statements that stop a replication thread. They wait for an applier that a
     * reader's lock blocks, so the clients are disconnected if no response has arrived after a second.
     */
    public List<QueryResult> tryRunEvictingReaders(ResumableQuery query, Deadline deadline)
            throws EngineException, MysqlException {
        try {
            return commands.tryRun(query, deadline.atMost(ApplierStallDetector.STALL_TIMEOUT));
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT || deadline.hasPassed()) {
                throw e;
            }
        }
        disconnectReaders(deadline);
        return commands.tryRun(query, deadline);
    }

    /** As {@link #tryRunEvictingReaders}; the message of a failure begins with {@code operation}. */
    public void runEvictingReaders(String operation, String sql, Deadline deadline) throws EngineException {
        try {
            tryRunEvictingReaders(new ResumableQuery(sql), deadline);
        } catch (MysqlException e) {
            throw commands.failure(operation, e);
        }
    }

    /**
     * Waits for a statement that an earlier command left running. A reader may block it, and with it every later
     * command.
     */
    public void awaitPendingStatement(String operation, Deadline deadline) throws EngineException {
        if (commands.connection().isPending()) {
            runEvictingReaders(operation, "DO 0", deadline);
        }
    }
}
