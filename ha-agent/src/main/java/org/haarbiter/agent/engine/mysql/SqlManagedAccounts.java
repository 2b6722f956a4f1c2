package org.haarbiter.agent.engine.mysql;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlAccounts;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.settings.Credentials;

/** The managed replication accounts of a MySQL or MariaDB server. Each member changes its own, without the binary log. */
final class SqlManagedAccounts implements ManagedAccounts {
    private static final long TIMEOUT_NANOS = 5_000_000_000L;
    private static final int UNKNOWN_THREAD = 1094;

    private final LocalServer local;
    private final boolean mysql;

    private interface Task<T> {
        T run(MysqlConnection session, long deadline) throws MysqlException;
    }

    SqlManagedAccounts(LocalServer local) {
        this.local = local;
        this.mysql = local.dialect() == SqlDialect.MYSQL;
    }

    @Override
    public ReplicationAccount account() {
        return local.settings().replicationAccount();
    }

    @Override
    public Duration checkInterval() {
        return Duration.ofSeconds(30);
    }

    @Override
    public void create(Credentials account) throws EngineException {
        withSession("creating " + account.user(), (session, deadline) -> {
            boolean complete = !session.run(
                            "SELECT 1 FROM mysql.user u JOIN mysql.procs_priv p ON p.User=u.User WHERE"
                                    + " u.Repl_slave_priv='Y' AND u.User=" + SqlLiterals.quote(account.user()),
                            deadline)
                    .get(0)
                    .isEmpty();
            local.socketAccount()
                    .run(complete ? List.of() : SqlAccounts.createReplication(local.dialect(), account), deadline);
            return complete;
        });
    }

    @Override
    public void dropOlderThan(long generation) throws EngineException {
        withSession("dropping the older accounts", (session, deadline) -> {
            QueryResult users = session.run("SELECT User FROM mysql.user WHERE Host='%'", deadline)
                    .get(0);
            List<String> drops = new ArrayList<>();
            for (int i = 0; i < users.size(); i++) {
                if (isOlder(users.text(i, 0), generation)) {
                    drops.add(SqlAccounts.dropReplication(users.text(i, 0)));
                }
            }
            local.socketAccount().run(drops, deadline);
            closeSessions(session, generation, deadline);
            return drops;
        });
    }

    /** A session outlives its account, and keeps its privileges. */
    private void closeSessions(MysqlConnection session, long generation, long deadline) throws MysqlException {
        QueryResult sessions = session.run(
                        mysql ? local.dialect().sessionsSql() : "SELECT ID, USER FROM information_schema.PROCESSLIST",
                        deadline)
                .get(0);
        for (int i = 0; i < sessions.size(); i++) {
            if (isOlder(sessions.text(i, "USER"), generation)) {
                try {
                    session.run("KILL " + sessions.number(i, "ID", 0), deadline);
                } catch (MysqlException e) {
                    if (e.code() != UNKNOWN_THREAD) {
                        throw e;
                    }
                }
            }
        }
    }

    private boolean isOlder(String user, long generation) {
        long own = account().generationOf(user);
        return own >= 0 && own < generation;
    }

    @Override
    public Channel channel() throws EngineException {
        QueryResult status = withSession(
                "reading the channel's account",
                (session, deadline) -> session.run(
                                mysql
                                        ? "SELECT USER AS Master_User, IF(SERVICE_STATE='ON', 'Yes', 'No') AS Slave_IO_Running"
                                                + " FROM performance_schema.replication_connection_configuration JOIN"
                                                + " performance_schema.replication_connection_status USING (CHANNEL_NAME)"
                                                + " WHERE CHANNEL_NAME='' AND HOST<>''"
                                        : "SHOW SLAVE STATUS",
                                deadline)
                        .get(0));
        if (status.isEmpty()) {
            return Channel.CURRENT;
        }
        if (account().isOutdated(status.text(0, "Master_User"))) {
            return Channel.OUTDATED;
        }
        return status.text(0, "Slave_IO_Running").equals("Yes") ? Channel.CURRENT : Channel.DISCONNECTED;
    }

    private <T> T withSession(String operation, Task<T> task) throws EngineException {
        long deadline = System.nanoTime() + TIMEOUT_NANOS;
        try (MysqlConnection session = local.openSession(deadline)) {
            return task.run(session, deadline);
        } catch (MysqlException e) {
            throw new EngineException(operation + ": " + e.getMessage(), e);
        }
    }
}
