package org.haarbiter.agent.engine.mysql.prepare;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies online changes through one session, before one deadline. Confined to one thread. */
final class OnlineChanges {
    private static final Logger LOG = LoggerFactory.getLogger(OnlineChanges.class);
    private static final long POLL_NANOS = 100_000_000;
    private static final Duration CLEANUP_TIMEOUT = Duration.ofSeconds(30);

    /** How long the primary's workload is watched for statements that GTIDs forbid. */
    private static final Duration GTID_WATCH = Duration.ofSeconds(3);

    private static final String ERROR_SUMMARY = "performance_schema.events_errors_summary_global_by_error";

    private final LocalServer local;
    private final OriginalsRecorder originals;
    private final MysqlConnection session;
    private final Deadline deadline;

    OnlineChanges(LocalServer local, OriginalsRecorder originals, MysqlConnection session, Deadline deadline) {
        this.local = local;
        this.originals = originals;
        this.session = session;
        this.deadline = deadline;
    }

    /** Pauses between two polls, or throws if the deadline has passed. */
    static void pause(String awaited, Deadline deadline) throws EngineException {
        if (deadline.remaining().toNanos() <= POLL_NANOS
                || Thread.currentThread().isInterrupted()) {
            throw new EngineException("timed out waiting until " + awaited);
        }
        LockSupport.parkNanos(POLL_NANOS);
    }

    void apply(SqlServerState server, SqlStep step) throws EngineException, MysqlException {
        switch (step.precondition()) {
            case NONE -> {}
            case NO_GTID_VIOLATIONS -> requireNoGtidViolations(server);
            case CAUGHT_UP -> catchUp(server);
        }
        originals.put(SqlOriginals.CLEANUP, String.join(";", step.cleanup()));
        try {
            session.run(String.join(";", step.statements()), deadline);
        } catch (MysqlException e) {
            throw new EngineException("changing " + step.change().setting() + ": " + e.getMessage(), e);
        } finally {
            cleanUp();
        }
    }

    /** Runs the cleanup of the last change, which an earlier agent process may have begun. */
    void cleanUp() throws EngineException, MysqlException {
        String sql = originals.read().get(SqlOriginals.CLEANUP);
        if (!sql.isEmpty()) {
            session.run(sql, Deadline.after(CLEANUP_TIMEOUT));
            originals.put(SqlOriginals.CLEANUP, "");
        }
    }

    private void requireNoGtidViolations(SqlServerState server) throws EngineException, MysqlException {
        if (server.isReplica()) {
            return;
        }
        String countsErrors = "SELECT 1 FROM performance_schema.setup_instruments WHERE NAME='error' AND ENABLED='YES'"
                + " AND @@performance_schema AND @@performance_schema_error_size>0";
        if (session.run(countsErrors, deadline).get(0).isEmpty()) {
            throw new EngineException(
                    "The agent cannot see violations of GTID consistency, because the performance schema does not"
                            + " count errors. If the server's error log shows none, run: SET GLOBAL enforce_gtid_consistency=ON");
        }
        Deadline watchDeadline = Deadline.after(GTID_WATCH);
        do {
            pause("the workload has been checked for GTID consistency", deadline);
            QueryResult errors = session.run(
                            "SELECT ERROR_NAME, LAST_SEEN FROM " + ERROR_SUMMARY
                                    + " WHERE ERROR_NAME LIKE '%GTID_UNSAFE%' AND SUM_ERROR_RAISED>0",
                            deadline)
                    .get(0);
            if (!errors.isEmpty()) {
                throw new EngineException("Clients run statements that would fail with GTIDs (" + errors.text(0, 0)
                        + ", last at " + errors.text(0, 1) + "). Correct the application, then run: TRUNCATE "
                        + ERROR_SUMMARY);
            }
        } while (!watchDeadline.hasPassed());
    }

    /**
     * Waits until the source has finished the transactions of its previous gtid_mode, and the replica has applied all
     * it has logged.
     *
     * @return the source's binary log status that the replica has reached
     */
    private QueryResult catchUp(SqlServerState server) throws EngineException, MysqlException {
        Credentials account = local.settings().replication();
        QueryResult position;
        String executed;
        try (MysqlConnection source = local.openRemoteSession(server.source(), account, deadline)) {
            while (server.isMysql() && hasTransactionsOfPreviousMode(source)) {
                pause("the source has finished the transactions of its previous gtid_mode", deadline);
            }
            String version = source.run("SELECT @@version", deadline).get(0).text(0, 0);
            position = source.run(server.dialect().binaryLogStatusSql(version), deadline)
                    .get(0);
            executed = server.isMysql() ? executedIfIdle(source) : null;
        } catch (IOException | MysqlException e) {
            throw new EngineException(
                    "reading the binary log position of " + server.source() + " as " + account.user() + ": "
                            + ErrorText.of(e),
                    e);
        }
        if (position.isEmpty()) {
            throw new EngineException("the source " + server.source() + " has no binary log");
        }
        String target = position.text(0, 0) + ":" + position.text(0, 1);
        String waitSql = server.translate("SELECT SOURCE_POS_WAIT(") + SqlLiterals.quote(position.text(0, 0)) + ", "
                + position.number(0, "Position", 0) + ", 1, '') AS EVENTS";
        while (session.run(waitSql, deadline.plus(CLEANUP_TIMEOUT)).get(0).number(0, "EVENTS", -1) < 0
                && (executed == null || !hasReachedWithoutFilePosition(executed))) {
            pause("the replica has applied " + target + "; its replication must run without a delay", deadline);
        }
        return position;
    }

    /**
     * The source's GTIDs; null while it commits, because a transaction is in its binary log before it is in that set.
     */
    private @Nullable String executedIfIdle(MysqlConnection source) throws MysqlException {
        return source.run("SELECT @@global.gtid_owned", deadline)
                        .get(0)
                        .text(0, 0)
                        .isEmpty()
                ? source.run("SELECT @@global.gtid_executed", deadline)
                        .get(0)
                        .text(0, 0)
                        .replace("\n", "")
                : null;
    }

    private boolean hasReachedWithoutFilePosition(String executed) throws MysqlException {
        return hasNoFilePosition(SqlServerState.read(session, deadline))
                && session.run(
                                "SELECT GTID_SUBSET(" + SqlLiterals.quote(executed) + ", @@global.gtid_executed)",
                                deadline)
                        .get(0)
                        .text(0, 0)
                        .equals("1");
    }

    /**
     * After a restart, a MySQL channel with GTID_ONLY has no file position until it applies a transaction. Its source
     * may be idle.
     */
    private static boolean hasNoFilePosition(SqlServerState server) {
        return server.isMysql() && server.channel("Relay_Source_Log_File").equals("INVALID");
    }

    private boolean hasTransactionsOfPreviousMode(MysqlConnection source) throws MysqlException {
        QueryResult gtids = source.run("SELECT @@global.gtid_mode, @@global.gtid_owned", deadline)
                .get(0);
        String counter = "Ongoing_anonymous_transaction_count";
        return gtids.text(0, 0).startsWith("OFF")
                ? !gtids.text(0, 1).isEmpty()
                : source.run("SHOW GLOBAL STATUS LIKE '" + counter + "'", deadline)
                                .get(0)
                                .number(counter, 0)
                        > 0;
    }

    /** Restores the options of the default channel. */
    void restoreChannel(SqlServerState server) throws EngineException, MysqlException {
        Map<String, String> current = ChannelOptions.read(server, session, deadline);
        String password = originals.read().get(SqlOriginals.SOURCE_PASSWORD);
        String user =
                ChannelOptions.toRestore(server, current, originals.read()).get(ChannelOptions.USER);
        if (user != null && !canLogIn(server.source(), new Credentials(user, password))) {
            originals.put(SqlOriginals.ACCOUNT_REJECTED, "true");
        }
        Map<String, String> options = ChannelOptions.toRestore(server, current, originals.read());
        if (options.isEmpty()) {
            return;
        }
        if (options.containsKey(ChannelOptions.USER)) {
            options.put("SOURCE_PASSWORD", SqlLiterals.quote(password));
        }
        boolean filePosition = ChannelOptions.usesFilePosition(current, options);
        // A replica that has just connected by GTID shows the start of a log, and would apply that log again.
        QueryResult reached = filePosition ? catchUp(server) : null;
        // A change of the host resets the heartbeat period unless it is given.
        options.putIfAbsent("SOURCE_HEARTBEAT_PERIOD", current.getOrDefault("SOURCE_HEARTBEAT_PERIOD", "0"));
        originals.put(SqlOriginals.CLEANUP, String.join(";", server.resumeSql(true)));
        try {
            session.run(server.stopSql(""), deadline);
            if (reached != null) {
                SqlServerState stopped = SqlServerState.read(session, deadline);
                boolean idle = hasNoFilePosition(stopped);
                options.put(
                        "SOURCE_LOG_FILE",
                        SqlLiterals.quote(idle ? reached.text(0, 0) : stopped.channel("Relay_Source_Log_File")));
                options.put(
                        "SOURCE_LOG_POS",
                        idle
                                ? Long.toString(reached.number(0, "Position", 0))
                                : stopped.channel("Exec_Source_Log_Pos"));
            }
            session.run(server.changeSourceSql(ChannelOptions.toSql(server, options)), deadline);
        } finally {
            cleanUp();
        }
    }

    /**
     * False if the source rejects the account, which may have been dropped or given a new password since the adoption.
     */
    private boolean canLogIn(HostPort source, Credentials account) throws EngineException {
        try {
            local.openRemoteSession(source, account, deadline).close();
            return true;
        } catch (IOException | MysqlException e) {
            if (e instanceof MysqlException cause
                    && cause.kind() == MysqlException.Kind.REJECTED
                    && !cause.isTooManyConnections()) {
                LOG.warn(
                        "{} rejects the original replication account ({}); the replica keeps the agent's",
                        source,
                        ErrorText.of(e));
                return false;
            }
            throw new EngineException(
                    "testing the original replication account at " + source + ": " + ErrorText.of(e), e);
        }
    }
}
