package org.haarbiter.agent.engine.mysql.replication;

import java.io.IOException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.FollowRequest.SourceEvidence;
import org.haarbiter.agent.engine.mysql.checks.SourceChecker;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks a source whether it is writable now, before a replica discards a relay log that the source is to send again. A
 * goal is no evidence of that: it may rest on the last report of a primary that has lost its power too. Thread-safe.
 */
public final class WritableSourceCheck {
    private static final Logger LOG = LoggerFactory.getLogger(WritableSourceCheck.class);

    private final LocalServer local;
    private final Query<Boolean> isWritable;

    public WritableSourceCheck(LocalServer local, Query<Boolean> isWritable) {
        this.local = local;
        this.isWritable = isWritable;
    }

    /**
     * Logs in as a replica, for at most half the remaining time. False, with a warning, if that fails. If only the
     * server can use the account, the source's rejection shows that it is alive, and the leader must have seen it
     * writable since this server's restart. Otherwise the source may have restarted too, and lost those writes.
     */
    public boolean passes(FollowRequest request, Deadline deadline) {
        HostPort source = request.source();
        Deadline halfDeadline = deadline.half();
        try (MysqlConnection session =
                local.openRemoteSession(source, local.settings().replication(), halfDeadline)) {
            return session.run(isWritable, halfDeadline);
        } catch (IOException | MysqlException e) {
            if (request.evidence() == SourceEvidence.CURRENT
                    && e instanceof MysqlException rejection
                    && onlyServerCanLogIn(rejection, deadline)) {
                return true;
            }
            LOG.warn("keeping the relay log, because {} is unavailable: {}", source, ErrorText.of(e));
            return false;
        }
    }

    /** The agent lacks some authentication plugins, such as {@code ed25519}, and the channel's client certificate. */
    private boolean onlyServerCanLogIn(MysqlException rejection, Deadline deadline) {
        ServerProcess server = local.monitor().server();
        if (rejection.code() != MysqlException.ACCESS_DENIED || server == null) {
            return rejection.code() == MysqlConnection.UNKNOWN_PLUGIN;
        }
        try (ReconnectingMysqlConnection connection = new ReconnectingMysqlConnection(local.settings())) {
            return SourceChecker.usesClientCertificate(local.dialect(), connection, server, deadline.half());
        } catch (MysqlException e) {
            LOG.debug("reading the channel's client certificate", e);
            return false;
        }
    }
}
