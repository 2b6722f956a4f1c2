package org.haarbiter.agent.engine.mysql.replication;

import org.haarbiter.agent.engine.mysql.client.ExternalChannelSettings;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the channel of {@code server.external-channel} on the primary, and deletes it on any other member. An applier
 * ignores read_only, so on a former primary it would create errant transactions. The position needs no transfer: the
 * source's GTIDs reach every member through the group's own replication.
 *
 * <p>Without that setting every method does nothing. Thread-safe: all
 * statements use one session, so a stop cannot overtake a start.
 */
public final class ExternalChannel implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ExternalChannel.class);

    private final @Nullable ExternalChannelSettings settings;
    private final String name;
    private final UnmanagedChannels.Dialect dialect;
    private final String fencedSql;
    private final ReconnectingMysqlConnection connection;

    /** True from a fence, drain, seal or demotion until the next promotion. */
    private volatile boolean suspended;

    /** The server process that is known not to have the channel. It saves replicas a query during a failover. */
    private volatile @Nullable ServerProcess absentFrom;

    /** True once this agent has started the channel. If it stops after that, an operator decides. */
    private volatile boolean started;

    private volatile @Nullable Problem problem;

    public ExternalChannel(SqlDialect sqlDialect, UnmanagedChannels.Dialect dialect, MysqlSettings server) {
        this.settings = server.externalChannel();
        this.name = settings == null ? "" : settings.name();
        this.dialect = dialect;
        this.fencedSql = "SELECT " + sqlDialect.fencedExpression();
        this.connection = new ReconnectingMysqlConnection(server);
    }

    public boolean isConfigured() {
        return settings != null;
    }

    /** Why the server rejected the last attempt to start or delete the channel; null if it did not. */
    public @Nullable Problem problem() {
        return problem;
    }

    /** Lets {@link #reconcile} start the channel again if the server is writable. */
    public void resume() {
        suspended = false;
    }

    /**
     * Lets {@link #reconcile} start the channel again after the agent itself has stopped it, unless it is suspended.
     *
     * @return false if the name is that of another channel
     */
    public boolean restartLater(String channel) {
        if (settings == null || !name.equalsIgnoreCase(channel)) {
            return false;
        }
        started = false;
        return true;
    }

    /**
     * Stops the applier, and keeps it stopped until {@link #resume}. After a timeout the server continues with the
     * stop if the statement was sent; otherwise {@link #reconcile} makes up for it.
     */
    public void suspend(ServerProcess server, Deadline deadline) throws MysqlException {
        suspended = true;
        if (settings == null || absentFrom == server) {
            return;
        }
        connection.withSession(server, deadline, session -> {
            started = false;
            try {
                dialect.stopApplier(session, name, deadline);
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.REJECTED || exists(session, deadline)) {
                    throw e;
                }
            }
            return server;
        });
    }

    /**
     * Stops and deletes the channel until {@link #resume}.
     *
     * @return true if the channel existed
     */
    public boolean remove(ServerProcess server, Deadline deadline) throws MysqlException {
        suspended = true;
        return settings != null
                && absentFrom != server
                && connection.withSession(server, deadline, session -> delete(session, server, deadline));
    }

    /**
     * Starts the channel on a writable server, and deletes it on any other. Only for an adopted server.
     *
     * @param hasSource true if the server has a source in its group, as it has until its promotion is finished
     * @throws MysqlException after a timeout or a lost connection; a rejection becomes the {@link #problem}
     */
    public void reconcile(ServerProcess server, boolean hasSource, Deadline deadline) throws MysqlException {
        ExternalChannelSettings channel = settings;
        if (channel == null) {
            return;
        }
        try {
            connection.withSession(server, deadline, session -> {
                boolean fenced =
                        !session.run(fencedSql, deadline).get(0).text(0, 0).equals("0");
                boolean exists = exists(session, deadline);
                // Cleared before suspended is read: a concurrent suspend then either prevents the start or stops it.
                absentFrom = null;
                if (suspended || fenced) {
                    delete(session, server, deadline);
                } else if (!hasSource && !(exists && started)) {
                    String startSql = dialect.configureSql(channel) + ";" + dialect.startSql(name);
                    if (exists) {
                        stopThenRun(session, startSql, deadline);
                    } else {
                        session.run(startSql, deadline);
                    }
                    started = true;
                    LOG.info("started channel {}", channel);
                }
                return server;
            });
            problem = null;
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REJECTED) {
                throw e;
            }
            problem = Problem.warning(
                    ProblemCode.EXTERNAL_CHANNEL_STOPPED,
                    "The agent cannot move channel " + channel + " (" + e.getMessage() + ").",
                    "Check server.external-channel and the server's error log. The agent retries automatically.");
        }
    }

    private boolean delete(MysqlConnection session, ServerProcess server, Deadline deadline) throws MysqlException {
        boolean existed = exists(session, deadline);
        if (existed) {
            started = false;
            stopThenRun(session, dialect.resetSql(name), deadline);
        }
        absentFrom = server;
        return existed;
    }

    /** The applier stops first, because the receiver can take seconds if its source is unreachable. */
    private void stopThenRun(MysqlConnection session, String sql, Deadline deadline) throws MysqlException {
        dialect.stopApplier(session, name, deadline);
        session.run(dialect.stopReceiverSql(name) + ";" + sql, deadline);
    }

    private boolean exists(MysqlConnection session, Deadline deadline) throws MysqlException {
        return dialect.parseChannels(session.run(dialect.listSql(), deadline).get(0)).stream()
                .anyMatch(channel -> channel.name().equals(name));
    }

    @Override
    public void close() {
        connection.close();
    }
}
