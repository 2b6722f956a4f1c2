package org.haarbiter.agent.engine.mysql.mariadb;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.agent.engine.mysql.checks.PrivilegedSessions;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a program such as {@code pt-heartbeat} as root from writing on a MariaDB primary after a switchover. MariaDB
 * has no {@code super_read_only}, and the program reconnects after a kill. But a session takes its transaction access
 * mode from a global default when it connects, and that mode binds root too. So the drain makes the default read-only,
 * and kills the privileged sessions.
 *
 * <p>An applier takes that mode as well. The default is therefore restored before it starts, once the programs have had
 * time to reconnect. Their sessions stay read-only, so a promotion closes them. A file lets the next agent finish both.
 * Command thread only.
 */
public final class PrivilegedWriteGuard {
    private static final Logger LOG = LoggerFactory.getLogger(PrivilegedWriteGuard.class);
    private static final String OPERATION = "making the sessions of privileged accounts read-only";
    private static final String UNDO_OPERATION = "letting new sessions write again";

    /**
     * A session counts if it was used within this time, and then gets as long to reconnect. The server's applier waits
     * for that.
     */
    private static final int ACTIVE_SECONDS = 2;

    private static final long POLL_NANOS = 10_000_000;

    /**
     * The sessions that may be read-only.
     *
     * @param endId they have lower connection IDs than this; {@link #OPEN} while the default is read-only
     */
    private record Block(String instance, long endId) {
        static final long OPEN = Long.MAX_VALUE;
    }

    private final CommandRunner commands;
    private final MysqlSettings settings;
    private final PrivilegedSessions privileged;
    private final StateFile file;
    private @Nullable Block block;

    /** Until when the killed sessions' programs may reconnect. */
    private Deadline reconnectEnd = Deadline.now();

    /** Reads the record of a previous agent, if any. */
    public PrivilegedWriteGuard(CommandRunner commands, MysqlSettings settings, PrivilegedSessions privileged) {
        this.privileged = privileged;
        this.commands = commands;
        this.settings = settings;
        this.file = new StateFile(settings.rebuild().stateDirectory(), "read-only-sessions");
        try {
            StateFile.Values values = file.read();
            block = values == null ? null : new Block(values.text("instance"), values.number("end-id"));
        } catch (IOException e) {
            LOG.warn("cannot read {}, so new sessions are assumed to be read-only: {}", file, ErrorText.of(e));
            block = new Block("", Block.OPEN);
        }
    }

    /** True if a privileged session is in use. Call it before the drain, so that no client waits for it. */
    public boolean hasActiveSession(Deadline deadline) throws EngineException {
        return !privilegedSessions(" AND TIME<" + ACTIVE_SECONDS, deadline).isEmpty();
    }

    private List<String> privilegedSessions(String condition, Deadline deadline) throws EngineException {
        return commands.run(OPERATION, Query.column("SELECT ID FROM" + privileged.from() + condition), deadline);
    }

    /**
     * Ends the privileged sessions of a drained server, and makes their successors read-only. The server's position is
     * final only after this.
     */
    public void block(String instance, Deadline deadline) throws EngineException {
        try {
            file.write(Map.of("instance", instance, "end-id", Block.OPEN));
            commands.tryRun("SET GLOBAL TRANSACTION READ ONLY", deadline);
        } catch (IOException | MysqlException e) {
            if (e instanceof MysqlException cause && cause.code() != MysqlException.MISSING_PRIVILEGE) {
                block = new Block(instance, Block.OPEN);
                throw commands.failure(OPERATION, cause);
            }
            LOG.warn("{} failed, so they can still write: {}", OPERATION, ErrorText.of(e));
            forget();
            return;
        }
        block = new Block(instance, Block.OPEN);
        List<String> sessions = privilegedSessions("", deadline);
        LOG.warn("{}: {} of them could write after the switchover", OPERATION, sessions.size());
        kill(OPERATION, sessions, deadline);
        reconnectEnd = Deadline.after(Duration.ofSeconds(ACTIVE_SECONDS));
        // A killed session may still be committing.
        for (String session : sessions) {
            while (!privilegedSessions(" AND ID=" + session, deadline).isEmpty()) {
                if (deadline.hasPassed()) {
                    throw new EngineException(OPERATION + ": session " + session + " has not ended");
                }
                LockSupport.parkNanos(POLL_NANOS);
            }
        }
    }

    /** True if {@link #beforeApplier} would wait. */
    public boolean awaitsReconnects() {
        return !reconnectEnd.hasPassed();
    }

    /**
     * Restores the default before an applier starts.
     *
     * @return true if it was read-only
     */
    public boolean beforeApplier(String instance, Deadline deadline) throws EngineException {
        // The whole time, because a new session may be another program's.
        Deadline halfDeadline = deadline.half();
        while (awaitsReconnects() && !halfDeadline.hasPassed()) {
            LockSupport.parkNanos(POLL_NANOS);
        }
        return restoreDefault(instance, deadline);
    }

    /**
     * Restores the default, and closes the sessions that may be read-only. None of them can have a commit that waits
     * for an ack.
     *
     * @return true if the default was read-only
     */
    public boolean beforePromotion(String instance, Deadline deadline) throws EngineException {
        boolean restored = restoreDefault(instance, deadline);
        Block last = block;
        if (last != null && last.instance().equals(instance)) {
            String sql = "SELECT ID FROM" + SqlDialect.MARIADB_CLIENT_SESSIONS + " AND ID<" + last.endId()
                    + " AND USER NOT IN ('system user',"
                    + SqlLiterals.quote(settings.agent().user()) + ","
                    + SqlLiterals.quote(settings.replication().user()) + ")";
            kill(UNDO_OPERATION, commands.run(UNDO_OPERATION, Query.column(sql), deadline), deadline);
        }
        if (last != null) {
            forget();
        }
        return restored;
    }

    /** Also in another process, because the restart of an adoption carries the variables over. */
    private boolean restoreDefault(String instance, Deadline deadline) throws EngineException {
        reconnectEnd = Deadline.now();
        if (block == null || block.endId() != Block.OPEN) {
            return false;
        }
        commands.run(UNDO_OPERATION, "SET GLOBAL TRANSACTION READ WRITE", deadline);
        // This session may be read-only too.
        commands.connection().close();
        long endId = commands.run(UNDO_OPERATION, MariadbQueries.CONNECTION_ID, deadline);
        block = new Block(instance, endId);
        try {
            file.write(Map.of("instance", instance, "end-id", endId));
        } catch (IOException e) {
            LOG.warn(
                    "cannot write {}, so the next agent may close more sessions than it must: {}",
                    file,
                    ErrorText.of(e));
        }
        return true;
    }

    private void forget() {
        block = null;
        try {
            file.delete();
        } catch (IOException e) {
            LOG.warn(
                    "cannot delete {}, so the next agent may close more sessions than it must: {}",
                    file,
                    ErrorText.of(e));
        }
    }

    private void kill(String operation, List<String> sessions, Deadline deadline) throws EngineException {
        for (String session : sessions) {
            try {
                commands.tryRun("KILL " + session, deadline);
            } catch (MysqlException e) {
                if (e.code() != MysqlException.NO_SUCH_SESSION) {
                    throw commands.failure(operation, e);
                }
            }
        }
    }
}
