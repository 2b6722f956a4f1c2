package org.haarbiter.agent.engine.mysql.workarounds;

import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives a MariaDB server a new {@code server_id} once it may have lost transactions that it wrote, in a crash recovery or a rebuild. A
 * consumer of the binary log may be at such a GTID. If that ID wrote again, the source would accept the consumer's position, and skip
 * everything up to the ID's next transaction. With a new ID the consumer gets error 1236.
 *
 * <p>MariaDB cannot persist a variable, so the ID is kept in the state directory, and set again in each server process.
 *
 * <p>{@link #apply} and {@link #killSessionsWithOldId} must not run concurrently. The other methods are thread-safe.
 */
public final class ServerIdReplacer {
    private static final Logger LOG = LoggerFactory.getLogger(ServerIdReplacer.class);
    private static final String OPERATION = "replacing the server_id";

    /** New IDs are between this and its double: above those that operators choose, and within a signed 32-bit integer. */
    private static final int MIN_ID = 1_000_000_000;

    /**
     * The content of the state file. Absent values are empty.
     *
     * @param configuredId the ID with which the server starts
     * @param replacementId the ID that it gets instead
     * @param writerInstance a server process with transactions of its own that the group may lack
     * @param writerId the ID of those transactions; empty if unknown
     */
    private record State(String configuredId, String replacementId, String writerInstance, String writerId) {
        State withWriter(String instance, String id) {
            return new State(configuredId, replacementId, instance, id);
        }
    }

    private final StateFile file;
    private final String agentUser;

    /** Held while the file is written, so that a probe never waits for the disk. */
    private final Object fileLock = new Object();

    private volatile State state = new State("", "", "", "");
    private State stored;
    private String appliedInstance = "";

    /** The sessions of {@link #appliedInstance} below this connection ID may have the old server ID; 0 if there are none. */
    private long firstNewSession;

    /** Reads the record of a previous agent, if any. */
    public ServerIdReplacer(Path stateDirectory, String agentUser) {
        this.file = new StateFile(stateDirectory, "server-id");
        this.agentUser = agentUser;
        try {
            StateFile.Values values = file.read();
            if (values != null) {
                state = new State(
                        id(values, "configured-id"),
                        id(values, "replacement-id"),
                        values.text("writer-instance"),
                        id(values, "writer-id"));
            }
        } catch (IOException e) {
            LOG.error("cannot read {}, so the server gets a new server_id: {}", file, e.toString());
            state = state.withWriter("unknown", "");
        }
        stored = state;
    }

    private static String id(StateFile.Values values, String name) throws IOException {
        return values.text(name).isEmpty() ? "" : Long.toString(values.number(name));
    }

    /**
     * Records that this process has transactions of its own that the group may never get.
     *
     * @return true if that is new, so that {@link #store} is due
     */
    public synchronized boolean onWriter(String instance, String serverId) {
        State before = state;
        state = before.withWriter(instance, serverId);
        return !state.equals(before);
    }

    /** Records that this process replicates from a primary that has all its transactions. */
    public synchronized void onReplica(String instance) {
        if (state.writerInstance().equals(instance)) {
            state = state.withWriter("", "");
        }
    }

    /** Writes the state if it has changed. May wait for the disk. A failure is logged, and the next call tries again. */
    public void store() {
        synchronized (fileLock) {
            State current = state;
            if (current.equals(stored)) {
                return;
            }
            try {
                file.write(Map.of(
                        "configured-id", current.configuredId(),
                        "replacement-id", current.replacementId(),
                        "writer-instance", current.writerInstance(),
                        "writer-id", current.writerId()));
                stored = current;
            } catch (IOException e) {
                LOG.warn("cannot write {}, so the server may reuse GTIDs after a reboot: {}", file, e.toString());
            }
        }
    }

    /**
     * Sets the ID of a server process. Call it before the first command that seals it or starts its replication. From then on the leader may
     * log its ID as that of the next writer, so a process that is already replicating or writable keeps the one that it has.
     */
    public void apply(CommandRunner commands, String instance, long deadline) throws EngineException {
        State known = state;
        if (appliedInstance.equals(instance)) {
            return;
        }
        firstNewSession = 0;
        if (!known.writerInstance().equals(instance)
                && !(known.writerInstance().isEmpty() && known.replacementId().isEmpty())) {
            List<QueryResult> results = commands.run(
                    OPERATION, "SELECT @@global.server_id, @@global.read_only;SHOW SLAVE STATUS", deadline);
            QueryResult channel = results.get(1);
            if (results.get(0).text(0, 1).equals("1")
                    && (channel.isEmpty() || channel.text(0, "Slave_IO_Running").equals("No"))) {
                replace(commands, instance, results.get(0).text(0, 0), deadline);
            }
        }
        appliedInstance = instance;
    }

    private void replace(CommandRunner commands, String instance, String currentId, long deadline)
            throws EngineException {
        String id = select(currentId);
        if (!id.equals(state.replacementId())) {
            return;
        }
        store();
        if (!id.equals(currentId)) {
            LOG.info(
                    "replacing server_id {} with {}, so that the GTIDs of discarded transactions are not issued again",
                    currentId,
                    id);
            commands.run(OPERATION, "SET GLOBAL server_id=" + id, deadline);
        }
        // A session keeps the ID that it started with. That includes this one, which enables events after a promotion.
        commands.connection().close();
        firstNewSession = Long.parseLong(commands.run(OPERATION, "SELECT CONNECTION_ID()", deadline)
                .get(0)
                .text(0, 0));
        killOlderSessions(commands, deadline);
    }

    /** The ID that the server must have. One that an operator has configured since the last replacement is kept, unless it has written too. */
    private synchronized String select(String currentId) {
        State before = state;
        String id = currentId.equals(before.configuredId()) ? before.replacementId() : currentId;
        if (before.writerInstance().isEmpty()
                || !(before.writerId().isEmpty() || before.writerId().equals(id))) {
            state = before.withWriter("", "");
            return id;
        }
        state = new State(currentId, Integer.toString(MIN_ID + new SecureRandom().nextInt(MIN_ID)), "", "");
        return state.replacementId();
    }

    /**
     * Call it before enabling writes. {@link #apply} has missed any session that the server had not listed yet, and the leader would not
     * take its writes for the primary's.
     */
    public void killSessionsWithOldId(CommandRunner commands, String instance, long deadline) throws EngineException {
        if (firstNewSession > 0 && appliedInstance.equals(instance)) {
            killOlderSessions(commands, deadline);
            firstNewSession = 0;
        }
    }

    private void killOlderSessions(CommandRunner commands, long deadline) throws EngineException {
        QueryResult sessions = commands.run(
                        OPERATION,
                        "SELECT ID FROM information_schema.PROCESSLIST WHERE ID<" + firstNewSession
                                + " AND USER NOT IN ('system user','event_scheduler'," + SqlLiterals.quote(agentUser)
                                + ")",
                        deadline)
                .get(0);
        for (int i = 0; i < sessions.size(); i++) {
            try {
                commands.tryRun("KILL " + sessions.text(i, 0), deadline);
            } catch (MysqlException e) {
                if (e.code() != MysqlException.NO_SUCH_SESSION) {
                    throw commands.failure(OPERATION, e);
                }
            }
        }
    }
}
