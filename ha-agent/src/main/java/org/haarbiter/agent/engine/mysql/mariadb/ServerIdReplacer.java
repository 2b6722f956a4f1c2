package org.haarbiter.agent.engine.mysql.mariadb;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives a MariaDB server a new {@code server_id} once it may have lost transactions that it wrote, in a crash recovery
 * or a rebuild. A consumer of the binary log may be at such a GTID. If that ID wrote again, the source would accept the
 * consumer's position, and skip everything up to the ID's next transaction. With a new ID the consumer gets error 1236.
 *
 * <p>MariaDB cannot persist a variable, so the ID is kept in the state directory, and set again in each server process.
 *
 * <p>Invariant: a primary writes only with the ID that the leader logged at its selection, because a later proof
 * ignores the transactions of any other. So {@link #writerId} reports the new ID from the first probe on, and
 * {@link #prepareWrites} sets the logged one.
 *
 * <p>The methods with a {@link CommandRunner} must not run concurrently. The others are thread-safe.
 */
public final class ServerIdReplacer {
    private static final Logger LOG = LoggerFactory.getLogger(ServerIdReplacer.class);
    private static final String OPERATION = "replacing the server_id";

    /**
     * New IDs are between this and its double: above those that operators choose, and within a signed 32-bit integer.
     */
    private static final int MIN_ID = 1_000_000_000;

    /**
     * The ID that a server gets instead of the one with which it starts.
     *
     * @param appliedInstance the server process whose sessions all have it; empty for none
     */
    private record Replacement(String configuredId, String id, String appliedInstance) {
        static final Replacement NONE = new Replacement("", "", "");
    }

    /**
     * A server process with transactions of its own that the group may lack.
     *
     * @param id the server ID of those transactions; empty if unknown
     */
    private record Writer(String instance, String id) {
        static final Writer NONE = new Writer("", "");
    }

    private final StateFile file;
    private final String agentUser;

    /** Held while the file is written, so that a probe never waits for the disk. */
    private final Object fileLock = new Object();

    private Replacement replacement = Replacement.NONE;
    private Writer writer = Writer.NONE;
    private Map<String, String> stored;

    /** The server's global {@code server_id} at the last probe. */
    private volatile String probedId = "";

    /**
     * The process whose ID is being changed, until its older sessions are closed; empty for none. Stored, so that a new
     * agent finishes that.
     */
    private volatile String changingInstance = "";

    /** The process whose ID this agent has changed since its last promotion; empty for none. */
    private String changedInstance = "";

    /** Its sessions below this connection ID may have the old server ID. */
    private long firstNewSession;

    /** Reads the record of a previous agent, if any. */
    public ServerIdReplacer(Path stateDirectory, String agentUser) {
        this.file = new StateFile(stateDirectory, "server-id");
        this.agentUser = agentUser;
        try {
            StateFile.Values values = file.read();
            if (values != null) {
                replacement = new Replacement(
                        id(values, "configured-id"), id(values, "replacement-id"), values.text("applied-instance"));
                writer = new Writer(values.text("writer-instance"), id(values, "writer-id"));
                changingInstance = values.text("changing-instance");
            }
        } catch (IOException e) {
            LOG.error("cannot read {}, so the server gets a new server_id: {}", file, ErrorText.of(e));
            writer = new Writer("unknown", "");
        }
        stored = values();
    }

    private static String id(StateFile.Values values, String name) throws IOException {
        return values.text(name).isEmpty() ? "" : Long.toString(values.number(name));
    }

    private synchronized Map<String, String> values() {
        return Map.of(
                "configured-id",
                replacement.configuredId(),
                "replacement-id",
                replacement.id(),
                "applied-instance",
                replacement.appliedInstance(),
                "changing-instance",
                changingInstance,
                "writer-instance",
                writer.instance(),
                "writer-id",
                writer.id());
    }

    /**
     * Writes the state if it has changed. May wait for the disk. A failure is logged, and the next call tries again.
     */
    public void store() {
        synchronized (fileLock) {
            Map<String, String> current = values();
            try {
                if (!current.equals(stored)) {
                    file.write(current);
                    stored = current;
                }
            } catch (IOException e) {
                LOG.warn("cannot write {}, so the server may reuse GTIDs after a reboot: {}", file, ErrorText.of(e));
            }
        }
    }

    /**
     * Records that this process has transactions of its own that the group may never get.
     *
     * @return true if that is new, so that {@link #store} is due
     */
    public synchronized boolean onWriter(String instance, String serverId) {
        Writer before = writer;
        writer = new Writer(instance, serverId);
        return !writer.equals(before);
    }

    /**
     * Records that no crash recovery will remove this process's transactions: it replicates from a primary that has
     * them all, or the agent has drained it and shut it down.
     */
    public synchronized void onWritesKept(String instance) {
        if (writer.instance().equals(instance)) {
            writer = Writer.NONE;
        }
    }

    /** Forgets everything. The server keeps its current ID until it restarts. */
    public synchronized void onReleased() {
        writer = Writer.NONE;
        replacement = Replacement.NONE;
    }

    /**
     * The ID with which this process writes, or will write. An ID that an operator has configured since the last
     * replacement is kept, unless it has written too.
     *
     * @param currentId the server's global {@code server_id}
     */
    public synchronized String writerId(String instance, String currentId, boolean writable) {
        probedId = currentId;
        if (writable) {
            return currentId;
        }
        if (!currentId.equals(replacement.configuredId())
                && !currentId.equals(replacement.id())
                && !replacement.appliedInstance().equals(instance)) {
            replacement = Replacement.NONE;
        }
        if (hasLostWriter(instance)) {
            if (writer.id().isEmpty()
                    || writer.id().equals(replacement.id().isEmpty() ? currentId : replacement.id())) {
                // The instance is unique, and a restarted agent gets the same ID from it.
                replacement = new Replacement(
                        currentId, Integer.toString(MIN_ID + Math.floorMod(instance.hashCode(), MIN_ID)), "");
            }
            writer = Writer.NONE;
        }
        return replacement.id().isEmpty() ? currentId : replacement.id();
    }

    private boolean hasLostWriter(String instance) {
        return !writer.equals(Writer.NONE) && !writer.instance().equals(instance);
    }

    private synchronized boolean keepsConfiguredId(String instance) {
        return replacement.id().isEmpty() && !hasLostWriter(instance);
    }

    /**
     * Gives the server its {@link #writerId}, and closes the sessions that began earlier, because each keeps the ID
     * that it started with.
     *
     * @return true if it has changed the server. A running receiver thread must then reconnect, or its source lists an
     *     unknown replica
     */
    public boolean apply(CommandRunner commands, String instance, Deadline deadline) throws EngineException {
        return !keepsConfiguredId(instance) && apply(commands, instance, "", deadline);
    }

    private boolean apply(CommandRunner commands, String instance, String loggedId, Deadline deadline)
            throws EngineException {
        SelectedRow server =
                commands.run(OPERATION, Query.select("@@global.server_id", "@@global.read_only"), deadline);
        String currentId = server.text("@@global.server_id");
        boolean writable = server.isOff("@@global.read_only");
        String id = writerId(instance, currentId, writable);
        if (!loggedId.isEmpty()) {
            id = loggedId;
            dropReplacementUnless(loggedId);
        }
        if (id.equals(currentId) && (writable || !mayHaveOldSessions(instance))) {
            return false;
        }
        if (writable) {
            // Killing a session that waits for an ack would complete its commit group.
            throw new EngineException(
                    OPERATION + " " + currentId + " with " + id + ": the server is writable (must be fenced)");
        }
        changingInstance = instance;
        store();
        LOG.info("setting server_id to {} (now {}), and closing the older sessions", id, currentId);
        commands.run(OPERATION, "SET GLOBAL server_id=" + id, deadline);
        // This session enables events after a promotion.
        commands.connection().close();
        firstNewSession = commands.run(OPERATION, MariadbQueries.CONNECTION_ID, deadline);
        killOlderSessions(commands, deadline);
        changingInstance = "";
        changedInstance = instance;
        onApplied(instance);
        return true;
    }

    private synchronized void dropReplacementUnless(String id) {
        if (!replacement.id().equals(id)) {
            replacement = Replacement.NONE;
        }
    }

    private synchronized void onApplied(String instance) {
        if (!replacement.id().isEmpty()) {
            replacement = new Replacement(replacement.configuredId(), replacement.id(), instance);
        }
    }

    private synchronized boolean mayHaveOldSessions(String instance) {
        return changingInstance.equals(instance)
                || (!replacement.id().isEmpty()
                        && !replacement.appliedInstance().equals(instance));
    }

    /**
     * Call it before enabling writes. It also closes a session that was too new to be listed when the ID was set.
     *
     * @param loggedId the ID that the writes must have; empty for {@link #writerId}
     */
    public void prepareWrites(CommandRunner commands, String instance, String loggedId, Deadline deadline)
            throws EngineException {
        if (mayHaveOldSessions(instance)
                || !keepsConfiguredId(instance)
                || !(loggedId.isEmpty() || loggedId.equals(probedId))) {
            apply(commands, instance, loggedId, deadline);
        }
        if (changedInstance.equals(instance)) {
            killOlderSessions(commands, deadline);
        }
        changedInstance = "";
        // The server may exit before a probe sees it writable.
        onWriter(instance, "");
    }

    private void killOlderSessions(CommandRunner commands, Deadline deadline) throws EngineException {
        List<String> sessions = commands.run(
                OPERATION,
                Query.column("SELECT ID FROM information_schema.PROCESSLIST WHERE ID<" + firstNewSession
                        + " AND USER NOT IN ('system user','event_scheduler'," + SqlLiterals.quote(agentUser)
                        + ")"),
                deadline);
        for (String session : sessions) {
            try {
                commands.tryRun("KILL " + session, deadline);
            } catch (MysqlException e) {
                if (e.code() != MysqlException.NO_SUCH_SESSION) {
                    throw commands.failure(OPERATION, e);
                }
            }
        }
    }
}
