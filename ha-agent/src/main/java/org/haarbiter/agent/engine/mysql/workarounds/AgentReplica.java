package org.haarbiter.agent.engine.mysql.workarounds;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SourceTlsVerifier;
import org.haarbiter.agent.engine.mysql.client.TcpSessions;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects the agent to its own MariaDB server as a semi-sync replica, for a moment. The server takes the position at
 * which such a replica starts as an ack ({@code dump_start} in {@code sql/semisync_master.cc}). That ends the wait of a
 * session that {@code KILL SOFT} has disconnected, which no other kill can. If the agent {@linkplain #hasFailed fails}
 * at that, the server must be fenced. Thread-safe.
 */
public final class AgentReplica {
    private static final Logger LOG = LoggerFactory.getLogger(AgentReplica.class);

    /** The 100 ms heartbeats let the dump thread notice if the agent disappears without killing it. */
    private static final String INIT_SQL = "SET @rpl_semi_sync_slave=1, @mariadb_slave_capability=4,"
            + " @master_binlog_checksum=@@global.binlog_checksum, @master_heartbeat_period=100000000";

    private static final Duration DETACH_TIMEOUT = Duration.ofMillis(500);

    private static final int MAX_FAILURES = 3;

    private final LocalServer local;
    private final AtomicLong acks = new AtomicLong();

    /** The failed acks since commits began to wait. */
    private final AtomicInteger failures = new AtomicInteger();

    /** True if no wait may depend on an ack of the agent, as when the account requires a client certificate. */
    private volatile boolean disabled;

    /** A position in the binary log; the file name has no directory. */
    public record LogPosition(String file, long offset) {}

    AgentReplica(LocalServer local) {
        this.local = local;
    }

    /**
     * The end of the binary log; null if the agent cannot acknowledge it, because it cannot see the file or
     * {@linkplain #hasFailed has failed}. SHOW MASTER STATUS would block behind waiting commits.
     */
    public @Nullable LogPosition endOfLog(
            ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline) throws MysqlException {
        if (disabled || hasFailed()) {
            return null;
        }
        List<QueryResult> results = connection.run(
                server, "SELECT @@global.log_bin_basename;SHOW STATUS LIKE 'Binlog_snapshot_file'", deadline);
        String file = results.get(1).variable("Binlog_snapshot_file");
        Path log = local.settings()
                .dataDirectory()
                .resolve(results.get(0).text(0, 0))
                .resolveSibling(file);
        try {
            return new LogPosition(file, Files.size(log));
        } catch (IOException e) {
            LOG.warn("cannot find the end of the binary log: {}", ErrorText.of(e));
            return null;
        }
    }

    /**
     * Completes the waiting commits up to a position. The caller ensures that the replicas have them, or that no client
     * is told.
     *
     * @param position a result of {@link #endOfLog}; null counts as a failure
     */
    public void acknowledge(
            @Nullable LogPosition position,
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            Deadline deadline)
            throws MysqlException {
        try {
            if (position == null) {
                throw MysqlException.rejected(0, "the agent cannot acknowledge the commit of a disconnected session");
            }
            sendAck(position, connection, server, deadline);
        } catch (MysqlException e) {
            // A full server is no reason for a fence: ConnectionReserve makes room.
            if (!e.isTooManyConnections()) {
                onFailure(position != null && e.kind() != MysqlException.Kind.TIMEOUT);
            }
            throw e;
        }
    }

    /** True if several acks have failed, so that the waiting commits would block all writes forever. */
    public boolean hasFailed() {
        return failures.get() >= MAX_FAILURES;
    }

    /** Records that no commit is stalled. */
    public void onProgress() {
        failures.set(0);
    }

    private void onFailure(boolean rejected) {
        if (failures.incrementAndGet() == MAX_FAILURES && rejected) {
            disabled = true;
            LOG.warn("the agent cannot connect to its server as a replica: until it restarts, it only resets the"
                    + " connections of stalled commits");
        }
    }

    private void sendAck(
            LogPosition position, ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        LOG.info("acknowledging the commits up to {}:{}", position.file(), position.offset());
        try (MysqlConnection session = connect(deadline)) {
            // A different one of the highest server IDs each time, because the dump thread may get stuck.
            int serverId = (int) (-1_000_000 - acks.incrementAndGet());
            session.requestBinlogDump(serverId, position.file(), position.offset());
            try {
                session.awaitBinlogEvent(deadline);
            } finally {
                detach(connection, server, session);
            }
        } catch (IOException | GeneralSecurityException e) {
            throw MysqlException.connectionLost("cannot connect as a replica: " + ErrorText.of(e));
        }
    }

    /** How often the agent has acknowledged commits. The server does not count those as completed without an ack. */
    public long acks() {
        return acks.get();
    }

    /**
     * True if the agent can log in as a replica now, or lacks only a connection, which disconnecting the clients frees.
     * Acknowledges nothing, and a failure does not count for {@link #hasFailed}.
     */
    public boolean mayConnect(Deadline deadline) {
        try {
            connect(deadline).close();
            return true;
        } catch (MysqlException | IOException | GeneralSecurityException e) {
            LOG.warn("cannot connect as a replica: {}", ErrorText.of(e));
            return e instanceof MysqlException error && error.isTooManyConnections();
        }
    }

    /** Opens a replica's session. It uses TLS if the server offers it, because the account may require it. */
    MysqlConnection connect(Deadline deadline) throws MysqlException, IOException, GeneralSecurityException {
        SourceTlsVerifier verifier = SourceTlsVerifier.of(local.channelTls().current(), true);
        MysqlConnection session = TcpSessions.open(
                local.settings().address(),
                verifier.usesTls() ? verifier : SourceTlsVerifier.encryptOnly(true),
                local.settings().replication(),
                deadline);
        try {
            session.run(INIT_SQL, deadline);
            return session;
        } catch (MysqlException e) {
            session.close();
            throw e;
        }
    }

    /** Kills the agent's replica session immediately, so that the next probe does not count it. */
    static void detach(ReconnectingMysqlConnection connection, ServerProcess server, MysqlConnection session)
            throws MysqlException {
        try {
            connection.run(server, "KILL " + session.connectionId(), Deadline.after(DETACH_TIMEOUT));
        } catch (MysqlException e) {
            if (e.code() != MysqlException.NO_SUCH_SESSION) {
                throw e;
            }
        }
    }
}
