package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlAccounts;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The managed replication accounts of a MySQL or MariaDB server. Each member changes its own, without the binary log.
 */
final class SqlManagedAccounts implements ManagedAccounts {
    private static final Logger LOG = LoggerFactory.getLogger(SqlManagedAccounts.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(5);
    /**
     * The sessions that use {@code BACKUP_ADMIN}. One that holds the backup lock blocks account changes, even as a dump
     * thread.
     */
    private static final String BACKUP_SESSIONS_SQL = "SELECT PROCESSLIST_ID AS ID, PROCESSLIST_USER AS USER FROM"
            + " performance_schema.threads WHERE PROCESSLIST_COMMAND='clone' OR THREAD_ID IN (SELECT OWNER_THREAD_ID FROM"
            + " performance_schema.metadata_locks WHERE OBJECT_TYPE='BACKUP LOCK')";

    private final LocalServer local;
    private final SqlObserver observer;
    private final boolean mysql;

    /**
     * The hash after the last repair, if an anonymous MySQL account may intercept the test login. That would cause
     * endless repairs.
     */
    private @Nullable String repairedHash;

    private interface Task<T> {
        T run(MysqlConnection session, Deadline deadline) throws MysqlException;
    }

    SqlManagedAccounts(LocalServer local, SqlObserver observer) {
        this.observer = observer;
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
            String storedHash = storedHash(session, account, deadline);
            boolean repair = storedHash != null
                    && !storedHash.equals(repairedHash)
                    && hasOtherPassword(account, storedHash, deadline);
            List<String> changes = new ArrayList<>();
            if (storedHash == null) {
                changes.addAll(SqlAccounts.createReplication(local.dialect(), account));
            } else if (repair) {
                // Any account may change its own password, and the primary replicates that.
                changes.add(SqlAccounts.setReplicationPassword(local.dialect(), account));
            }
            if (mysql) {
                // A clone includes mysql.slave_master_info, where the next step stores the new password.
                replacedUsers(session, "mysql.global_grants WHERE PRIV='BACKUP_ADMIN'", newestGeneration(), deadline)
                        .forEach(user -> changes.add(SqlAccounts.revokeClone(user)));
            }
            // An attacker who has changed the password could also hold the backup lock against its repair.
            long closeBelow = Math.max(newestGeneration(), repair ? account().generationOf(account.user()) + 1 : 0);
            change(session, changes, closeBelow, deadline);
            closeBackupSessions(session, newestGeneration(), deadline);
            if (repair) {
                boolean intercepted = mysql
                        && !session.run("SELECT 1 FROM mysql.user WHERE User=''", deadline)
                                .get(0)
                                .isEmpty();
                repairedHash = intercepted ? storedHash(session, account, deadline) : null;
            }
            return changes;
        });
    }

    /** Null unless the account exists with its privileges. */
    private static @Nullable String storedHash(MysqlConnection session, Credentials account, Deadline deadline)
            throws MysqlException {
        QueryResult existing = session.run(
                        "SELECT u.authentication_string FROM mysql.user u JOIN mysql.procs_priv p ON p.User=u.User WHERE"
                                + " u.Repl_slave_priv='Y' AND u.User=" + SqlLiterals.quote(account.user()),
                        deadline)
                .get(0);
        return existing.isEmpty() ? null : existing.text(0, 0);
    }

    /** MySQL salts its hashes. On MariaDB a local login would often match the anonymous account of the installation. */
    private boolean hasOtherPassword(Credentials account, String storedHash, Deadline deadline) {
        if (!mysql) {
            return !storedHash.equalsIgnoreCase(nativeHash(account.password()));
        }
        try (MysqlConnection login =
                MysqlConnection.connect(local.settings().socket(), account.user(), account.password())) {
            login.login(deadline);
            return false;
        } catch (MysqlException | IOException e) {
            LOG.debug("{} cannot log in to this server", account.user(), e);
            return e instanceof MysqlException cause && cause.code() == MysqlException.ACCESS_DENIED;
        }
    }

    /** The stored form of a password for {@code mysql_native_password}. */
    private static String nativeHash(String password) {
        try {
            MessageDigest sha1 = MessageDigest.getInstance("SHA-1");
            return "*" + HexFormat.of().formatHex(sha1.digest(sha1.digest(password.getBytes(StandardCharsets.UTF_8))));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-1", e);
        }
    }

    /**
     * Only locks the accounts. The binary log may hold a {@code SET PASSWORD} of theirs, which would stop a replica
     * that has dropped the account, and no member knows when all others have applied it.
     */
    @Override
    public void dropReplacedBy(long generation) throws EngineException {
        withSession("locking the older accounts", (session, deadline) -> {
            String unlocked = mysql
                    ? "mysql.user WHERE account_locked='N'"
                    : "mysql.global_priv WHERE IFNULL(JSON_VALUE(Priv, '$.account_locked'), '0') NOT IN ('1', 'true')";
            List<String> locks = replacedUsers(session, unlocked, generation, deadline).stream()
                    .map(SqlAccounts::lockReplication)
                    .toList();
            change(session, locks, newestGeneration(), deadline);
            // A session outlives the lock, and keeps its privileges.
            closeSessions(
                    session,
                    mysql ? local.dialect().sessionsSql() : "SELECT ID, USER FROM information_schema.PROCESSLIST",
                    generation,
                    deadline);
            return locks;
        });
    }

    private List<String> replacedUsers(
            MysqlConnection session, String tableAndCondition, long generation, Deadline deadline)
            throws MysqlException {
        QueryResult users = session.run("SELECT User FROM " + tableAndCondition + " AND Host='%'", deadline)
                .get(0);
        return IntStream.range(0, users.size())
                .mapToObj(row -> users.text(row, 0))
                .filter(user -> account().isReplacedBy(user, generation))
                .toList();
    }

    /** Closes the blocking sessions while the change waits. Before it, they could reconnect and take the lock again. */
    private void change(MysqlConnection session, List<String> statements, long closeBelow, Deadline deadline)
            throws MysqlException {
        local.socketAccount().run(statements, () -> closeBackupSessions(session, closeBelow, deadline), deadline);
    }

    private void closeBackupSessions(MysqlConnection session, long belowGeneration, Deadline deadline)
            throws MysqlException {
        if (mysql) {
            closeSessions(session, BACKUP_SESSIONS_SQL, belowGeneration, deadline);
        }
    }

    private long newestGeneration() {
        return account().generationOf(account().newest().user());
    }

    private void closeSessions(MysqlConnection session, String sessionsSql, long generation, Deadline deadline)
            throws MysqlException {
        QueryResult sessions = session.run(sessionsSql, deadline).get(0);
        for (int i = 0; i < sessions.size(); i++) {
            if (account().isReplacedBy(sessions.text(i, "USER"), generation)) {
                try {
                    session.run("KILL " + sessions.number(i, "ID", 0), deadline);
                } catch (MysqlException e) {
                    if (e.code() != MysqlException.NO_SUCH_SESSION) {
                        throw e;
                    }
                }
            }
        }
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
            boolean delayed = !mysql && status.number(0, "SQL_Delay", 0) > 0;
            if (delayed && status.text(0, "Slave_SQL_Running").equals("Yes")) {
                throw new EngineException("MariaDB discards a delayed replica's relay log when its account changes."
                        + " When another replica has caught up, run STOP SLAVE on this one");
            }
            if (delayed && status.text(0, "Slave_IO_Running").equals("No")) {
                // The operator has followed that advice.
                return Channel.OUTDATED;
            }
            ReplicaStatus probed = observer.lastReplication();
            return probed == null || probed.stoppedThreads() == ReplicationThreads.NONE
                    ? Channel.OUTDATED
                    : Channel.STOPPED;
        }
        return status.text(0, "Slave_IO_Running").equals("Yes") ? Channel.CURRENT : Channel.DISCONNECTED;
    }

    private <T> T withSession(String operation, Task<T> task) throws EngineException {
        Deadline deadline = Deadline.after(TIMEOUT);
        try (MysqlConnection session = local.openSession(deadline)) {
            return task.run(session, deadline);
        } catch (MysqlException e) {
            throw new EngineException(operation + ": " + e.getMessage(), e);
        }
    }
}
