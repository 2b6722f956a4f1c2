package org.haarbiter.agent.engine.mysql.mysqld;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Adds GTIDs to a MySQL server's history without changing its data. Command thread only. */
final class MysqlGtidRecorder {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlGtidRecorder.class);

    /** A switchover waits for the running command. */
    private static final Duration BATCH_DURATION = Duration.ofMillis(200);

    private static final int MAX_BATCH_SIZE = 1_000;
    private static final Duration COMMIT_WAIT = Duration.ofMillis(500);

    /** The GTIDs that are committed or being committed. A commit moves from the first variable to the second. */
    private static final Query<MysqlGtidSet> USED = Query.select("@@global.gtid_owned", "@@global.gtid_executed")
            .map(row -> MysqlQueries.parseOwnedGtids(row.text("@@global.gtid_owned"))
                    .union(MysqlGtidSet.parse(row.text("@@global.gtid_executed"))));

    private final LocalServer local;
    private final CommandRunner commands;

    MysqlGtidRecorder(SqlComponents parts) {
        this.local = parts.local();
        this.commands = parts.commands();
    }

    /** A commit may wait for its acks indefinitely, so these get their own session. */
    void commitEmpty(MysqlGtidSet gtids, BooleanSupplier leaseValid, Deadline deadline) throws EngineException {
        String operation = "committing empty transactions";
        MysqlGtidSet missing = gtids.minus(commands.run(operation, USED, deadline));
        try (ReconnectingMysqlConnection session = new ReconnectingMysqlConnection(local.settings())) {
            session.open(local.process(), deadline);
            Deadline batchEnd = deadline.atMost(BATCH_DURATION);
            for (String gtid : missing.first(MAX_BATCH_SIZE)) {
                if (batchEnd.hasPassed() || !leaseValid.getAsBoolean()) {
                    return;
                }
                session.run(
                        local.process(),
                        "SET gtid_next=" + SqlLiterals.quote(gtid) + ";BEGIN;COMMIT",
                        deadline.atMost(COMMIT_WAIT));
            }
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT) {
                throw commands.failure(operation, e);
            }
            LOG.info("{}: the rest follows later: {}", operation, e.getMessage());
        }
    }

    void addToPurged(MysqlGtidSet gtids, Deadline deadline) throws EngineException {
        String operation = "recording the accepted errant transactions";
        MysqlGtidSet missing = gtids.minus(commands.run(operation, USED, deadline));
        if (!missing.isEmpty()) {
            commands.run(operation, "SET GLOBAL gtid_purged=" + SqlLiterals.quote("+" + missing), deadline);
        }
    }
}
