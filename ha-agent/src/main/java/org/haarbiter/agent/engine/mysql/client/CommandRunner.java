package org.haarbiter.agent.engine.mysql.client;

import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;

/** Runs the statements of commands on the local server. Thread-safe. */
public final class CommandRunner implements AutoCloseable {
    private final LocalServer local;
    private final ReconnectingMysqlConnection commandConnection;
    private final ReconnectingMysqlConnection slowConnection;

    /** The number of running commands that make the server unresponsive. */
    private final AtomicInteger stallingCommands = new AtomicInteger();

    public CommandRunner(LocalServer local) {
        this.local = local;
        this.commandConnection = new ReconnectingMysqlConnection(local.settings());
        this.slowConnection = new ReconnectingMysqlConnection(local.settings());
    }

    /** The connection that {@link #run} and {@link #tryRun} use. */
    public ReconnectingMysqlConnection connection() {
        return commandConnection;
    }

    /** True while a statement of {@link #runExpectingStall} is running. */
    public boolean isStallExpected() {
        return stallingCommands.get() > 0;
    }

    /** Runs the statements of a command. The message of a failure starts with {@code operation}. */
    public List<QueryResult> run(String operation, String sql, Deadline deadline) throws EngineException {
        ServerProcess server = local.process();
        try {
            return commandConnection.run(server, sql, deadline);
        } catch (MysqlException e) {
            throw failure(operation, e);
        }
    }

    /** The same for a typed query. */
    public <T> T run(String operation, Query<T> query, Deadline deadline) throws EngineException {
        return query.parse(run(operation, query.sql(), deadline));
    }

    /**
     * As {@link #run}, for a statement that is known to stall the server for up to a second. The server is not reported
     * as hung meanwhile.
     */
    public void runExpectingStall(String operation, String sql, Deadline deadline) throws EngineException {
        stallingCommands.incrementAndGet();
        try {
            run(operation, sql, deadline);
        } finally {
            stallingCommands.decrementAndGet();
        }
    }

    /** As {@link #run}, but propagates the server's error to the caller. */
    public List<QueryResult> tryRun(String sql, Deadline deadline) throws EngineException, MysqlException {
        return commandConnection.run(local.process(), sql, deadline);
    }

    /** The same for a typed query. */
    public <T> T tryRun(Query<T> query, Deadline deadline) throws EngineException, MysqlException {
        return query.parse(tryRun(query.sql(), deadline));
    }

    /** The same for a query whose response the caller awaits in several intervals. */
    public List<QueryResult> tryRun(ResumableQuery query, Deadline deadline) throws EngineException, MysqlException {
        return commandConnection.run(local.process(), query, deadline);
    }

    /** As {@link #tryRun}, on a separate session that may block for a minute without delaying other commands. */
    public List<QueryResult> tryRunSlow(String sql, Deadline deadline) throws EngineException, MysqlException {
        return slowConnection.run(local.process(), sql, deadline);
    }

    /** The same for a typed query. */
    public <T> T tryRunSlow(Query<T> query, Deadline deadline) throws EngineException, MysqlException {
        return query.parse(tryRunSlow(query.sql(), deadline));
    }

    /**
     * Converts a failed statement into the failure of a command. After a lost connection it checks whether the server
     * has exited.
     */
    public EngineException failure(String operation, MysqlException e) {
        if (e.kind() == MysqlException.Kind.CONNECTION_LOST) {
            local.exitHandler().recheck();
        }
        String remedy =
                e.code() == MysqlException.MISSING_PRIVILEGE ? "; the agent's account needs: " + local.grantSql() : "";
        return new EngineException(operation + ": " + e.getMessage() + remedy, e);
    }

    @Override
    public void close() {
        commandConnection.close();
        slowConnection.close();
    }
}
