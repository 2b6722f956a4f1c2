package org.haarbiter.agent.engine.mysql.client;

import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the steps of a fence on two reserved connections, so that the second step does not wait behind a blocked first
 * one. Thread-safe.
 */
public final class FenceRunner implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(FenceRunner.class);

    private static final Duration FENCE_LOGIN_TIMEOUT = Duration.ofMillis(100);
    private static final long RETRY_DELAY_NANOS = 5_000_000;

    /** How often a fence checks whether its grace period has expired. */
    private static final long GRACE_POLL_NANOS = 50_000_000;

    private final LocalServer local;
    private final CommandRunner commands;
    private final ReconnectingMysqlConnection firstFenceConnection;
    private final ReconnectingMysqlConnection secondFenceConnection;

    public FenceRunner(LocalServer local, CommandRunner commands) {
        this.local = local;
        this.commands = commands;
        this.firstFenceConnection = new ReconnectingMysqlConnection(local.settings());
        this.secondFenceConnection = new ReconnectingMysqlConnection(local.settings());
    }

    public ReconnectingMysqlConnection firstConnection() {
        return firstFenceConnection;
    }

    /** The second connection, which also serves statements that must not wait for a blocked command. */
    public ReconnectingMysqlConnection secondConnection() {
        return secondFenceConnection;
    }

    /** The process to fence; null if it has exited. */
    public @Nullable ServerProcess fenceTarget() throws EngineException {
        ServerProcess current = local.monitor().requireKnown("fencing");
        if (current.pollExit() != null) {
            return null;
        }
        Deadline deadline = Deadline.after(FENCE_LOGIN_TIMEOUT);
        for (ReconnectingMysqlConnection connection : List.of(firstFenceConnection, secondFenceConnection)) {
            // Usually they are already open. Just after the agent starts, the login time must not count as the server
            // failing to fence.
            try {
                connection.open(current, deadline);
            } catch (MysqlException e) {
                LOG.debug("opening a session for a fence", e);
            }
        }
        return current;
    }

    /**
     * Attempts a fence statement once. A failure is left to the next escalation step.
     *
     * @param step the step's name in the log
     */
    public boolean attempt(String step, boolean useFirst, ServerProcess server, String sql, Deadline deadline) {
        return attempt(step, useFirst, server, new ResumableQuery(sql), deadline);
    }

    /** The same for a query that the caller may attempt again. */
    public boolean attempt(
            String step, boolean useFirst, ServerProcess server, ResumableQuery query, Deadline deadline) {
        return attemptWithRetries(step, useFirst, server, query, deadline, GracePeriod.NONE);
    }

    /**
     * Attempts a fence statement and retries until the grace period expires, so that a slow server on an overloaded
     * host can comply.
     *
     * @param deadline the attempt lasts at least until then, regardless of the grace period
     */
    public boolean attemptWithRetries(
            String step,
            boolean useFirst,
            ServerProcess server,
            ResumableQuery query,
            Deadline deadline,
            GracePeriod gracePeriod) {
        return run(step, useFirst, server, query, deadline, gracePeriod) != null;
    }

    /** As {@link #attempt} on the second connection, but returns the results; null after a failure. */
    public @Nullable List<QueryResult> queryOrNull(String step, ServerProcess server, String sql, Deadline deadline) {
        return queryOrNull(step, server, new ResumableQuery(sql), deadline);
    }

    /** The same for a typed query. */
    public <T> @Nullable T queryOrNull(String step, ServerProcess server, Query<T> query, Deadline deadline) {
        List<QueryResult> results = queryOrNull(step, server, query.sql(), deadline);
        return results == null ? null : query.parse(results);
    }

    /** The same for a query that the caller may attempt again. */
    public @Nullable List<QueryResult> queryOrNull(
            String step, ServerProcess server, ResumableQuery query, Deadline deadline) {
        return run(step, false, server, query, deadline, GracePeriod.NONE);
    }

    private @Nullable List<QueryResult> run(
            String step,
            boolean useFirst,
            ServerProcess server,
            ResumableQuery query,
            Deadline deadline,
            GracePeriod gracePeriod) {
        long start = System.nanoTime();
        Deadline attemptDeadline = deadline;
        while (true) {
            try {
                List<QueryResult> results = runFenceQuery(useFirst, server, query, attemptDeadline);
                LOG.info("{}: done in {} us", step, (System.nanoTime() - start) / 1_000);
                return results;
            } catch (MysqlException e) {
                if (gracePeriod.remainingNanos() <= 0 || server.pollExit() != null) {
                    LOG.warn("{}: {} after {} us", step, e.getMessage(), (System.nanoTime() - start) / 1_000);
                    return null;
                }
                if (e.kind() != MysqlException.Kind.TIMEOUT) {
                    LockSupport.parkNanos(RETRY_DELAY_NANOS);
                }
            }
            attemptDeadline =
                    Deadline.after(Duration.ofNanos(Math.min(GRACE_POLL_NANOS, gracePeriod.remainingNanos())));
        }
    }

    private List<QueryResult> runFenceQuery(
            boolean useFirst, ServerProcess server, ResumableQuery query, Deadline deadline) throws MysqlException {
        ReconnectingMysqlConnection connection = useFirst ? firstFenceConnection : secondFenceConnection;
        if (connection.isInUse()) {
            // The agent itself is using the connection; that delay must not count against the server.
            try (ReconnectingMysqlConnection tempConnection = new ReconnectingMysqlConnection(local.settings())) {
                return tempConnection.run(server, query, deadline);
            }
        }
        try {
            return connection.run(server, query, deadline);
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.CONNECTION_LOST || server.pollExit() != null) {
                throw e;
            }
            return connection.run(server, query, deadline);
        }
    }

    /**
     * Kills the server as the last step of a fence.
     *
     * @throws EngineException if it need not or cannot be killed; the fence is then retried
     */
    public void killUnlessFenced(ServerProcess target, String failure) throws EngineException {
        Observation last = local.monitor().last();
        boolean fenced = local.monitor().writability().isFenced();
        boolean stalled = last != null && last.waitingMillis() > 0;
        // Looking for clients takes time, so it is skipped if they do not matter.
        boolean mayHaveClients = fenced || stalled || !isSocketClosed() || target.mayServeClients();
        local.kill(
                target,
                new KillRequest.FenceTimeout(
                        "it could not be fenced before another member may become writable: " + failure,
                        fenced,
                        mayHaveClients,
                        stalled));
    }

    /**
     * No proof, because the file may have been deleted. But it is fast, so that the kill of a hung server is not
     * delayed.
     */
    private boolean isSocketClosed() {
        try {
            local.connectSocket().close();
            return false;
        } catch (IOException e) {
            return e instanceof ConnectException || e instanceof NoSuchFileException;
        }
    }

    /**
     * Kills any pending fence statement, then checks the lease one last time before writes are enabled. Such a
     * statement may still be blocked by unacknowledged commits. Enabling writes releases them, and the statement would
     * then fence the server again.
     */
    public void requireLease(PromoteRequest request, BooleanSupplier leaseValid, Deadline deadline)
            throws EngineException {
        // Without a lease, the statement may belong to a running fence, which would kill the server if it failed.
        checkLease(request, leaseValid);
        String operation = "killing a pending fence statement";
        for (ReconnectingMysqlConnection connection : List.of(firstFenceConnection, secondFenceConnection)) {
            if (connection.isPending()) {
                commands.run(operation, "KILL QUERY " + connection.connectionId(), deadline);
                try {
                    connection.drainPending(local.process(), deadline);
                } catch (MysqlException e) {
                    throw commands.failure(operation, e);
                }
            }
        }
        // Checked last: a fence that started meanwhile has revoked the lease.
        checkLease(request, leaseValid);
    }

    private static void checkLease(PromoteRequest request, BooleanSupplier leaseValid) throws EngineException {
        if (!leaseValid.getAsBoolean()) {
            throw new EngineException("cannot enable writes: the lease for epoch " + request.epoch() + " has expired");
        }
    }

    @Override
    public void close() {
        firstFenceConnection.close();
        secondFenceConnection.close();
    }
}
