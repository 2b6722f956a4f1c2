package org.haarbiter.agent.engine.mysql.checks;

import java.time.Duration;
import java.util.List;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests whether the local server could replicate from another member, and compares the configuration of the two.
 * Thread-safe.
 */
public final class SourceChecker {
    private static final Logger LOG = LoggerFactory.getLogger(SourceChecker.class);

    private final LocalServer local;
    private final MysqlSettings settings;
    private final SqlDialect dialect;
    private volatile @Nullable SourceDrift sourceDrift;

    /** The differences that a source's clients would notice on this server. */
    private record SourceDrift(HostPort source, List<Problem> problems) {}

    public SourceChecker(LocalServer local) {
        this.local = local;
        this.settings = local.settings();
        this.dialect = local.dialect();
    }

    /** Discards the comparison, because the server has a new process. */
    public void reset() {
        sourceDrift = null;
    }

    /** The configuration differences from this source; empty if the last comparison was with another server. */
    public List<Problem> driftFrom(@Nullable HostPort source) {
        SourceDrift drift = sourceDrift;
        return drift != null && drift.source().equals(source) ? drift.problems() : List.of();
    }

    /** Implements {@link Engine#checkConnectivity}. */
    public @Nullable ConnectivityFailure checkConnectivity(HostPort server, Duration timeout) {
        Deadline deadline = Deadline.after(timeout);
        if (server.equals(settings.address())) {
            return ConnectivityFailure.unreachable(
                    server + " is also the replica's address: each member needs a unique one");
        }
        ServerProcess localProcess = local.monitor().server();
        if (localProcess == null || localProcess.exitReason() != null) {
            return null;
        }
        boolean usesCertificate;
        SqlServerIdentity identity;
        ConfigSnapshot localConfig;
        try (ReconnectingMysqlConnection connection = new ReconnectingMysqlConnection(settings)) {
            usesCertificate = usesClientCertificate(dialect, connection, localProcess, deadline);
            identity = SqlServerIdentity.of(connection
                    .run(localProcess, SqlServerIdentity.sql(dialect), deadline)
                    .get(0));
            localConfig = SqlConfigReader.parse(connection.run(localProcess, SqlConfigReader.SQL, deadline));
        } catch (MysqlException e) {
            LOG.debug("reading the replication connection settings", e);
            return null;
        }
        MysqlConnectivityCheck check = new MysqlConnectivityCheck(
                settings, local.channelTls().current(), server, dialect == SqlDialect.MARIADB, deadline);
        ConnectivityFailure failure = check.run(identity, usesCertificate);
        ConfigSnapshot remoteConfig = check.remoteConfig();
        Observation observation = local.monitor().last();
        if (remoteConfig != null && observation != null && server.equals(observation.source())) {
            sourceDrift = new SourceDrift(server, localConfig.differences(remoteConfig, server.toString()));
        }
        return failure;
    }

    /** True if the server's group channel presents a client certificate, which the agent does not have. */
    public static boolean usesClientCertificate(
            SqlDialect dialect, ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        return switch (dialect) {
            case MYSQL -> mysqlUsesClientCertificate(connection, server, deadline);
            case MARIADB -> mariadbUsesClientCertificate(connection, server, deadline);
        };
    }

    private static boolean mysqlUsesClientCertificate(
            ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline) throws MysqlException {
        QueryResult channel = connection
                .run(
                        server,
                        "SELECT SSL_CERTIFICATE FROM performance_schema.replication_connection_configuration WHERE"
                                + " CHANNEL_NAME=''",
                        deadline)
                .get(0);
        return !channel.isEmpty() && !channel.text(0, 0).isEmpty();
    }

    private static boolean mariadbUsesClientCertificate(
            ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline) throws MysqlException {
        QueryResult channel =
                connection.run(server, "SHOW SLAVE STATUS", deadline).get(0);
        return !channel.isEmpty() && !channel.text(0, "Master_SSL_Cert").isEmpty();
    }
}
