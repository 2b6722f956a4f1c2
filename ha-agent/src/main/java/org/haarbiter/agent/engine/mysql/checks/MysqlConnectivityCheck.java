package org.haarbiter.agent.engine.mysql.checks;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.ConnectFailure;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SourceTlsVerifier;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.TcpSessions;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks, as the local replica would, that another member's server is reachable and accepts the replication account.
 */
final class MysqlConnectivityCheck {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlConnectivityCheck.class);

    private static final int TOO_MANY_CONNECTIONS = 1040;
    private static final int HOST_BLOCKED = 1129;
    private static final int HOST_NOT_ALLOWED = 1130;
    private static final int SHUTTING_DOWN = 1053;
    private static final int TOO_MANY_USER_CONNECTIONS = 1203;
    private static final int USER_LIMIT_REACHED = 1226;
    private static final int MUST_CHANGE_PASSWORD = 1820;
    private static final int PASSWORD_EXPIRED = 1862;
    private static final int ACCOUNT_LOCKED = 3118;
    private static final int MARIADB_ACCOUNT_LOCKED = 4151;
    private static final int OFFLINE_MODE = 3032;

    /** Matches the REPLICATION SLAVE privilege, but not REPLICATION SLAVE ADMIN. */
    private static final Pattern REPLICATION_GRANT =
            Pattern.compile("REPLICATION SLAVE(,| ON)|ALL PRIVILEGES ON \\*\\.\\*");

    private final MysqlSettings settings;
    private final ReplicationTls tls;
    private final HostPort server;
    private final boolean mariadb;
    private final Deadline deadline;
    private @Nullable ConfigSnapshot remoteConfig;

    MysqlConnectivityCheck(
            MysqlSettings settings, ReplicationTls tls, HostPort server, boolean mariadb, Deadline deadline) {
        this.tls = tls;
        this.settings = settings;
        this.server = server;
        this.mariadb = mariadb;
        this.deadline = deadline;
    }

    /**
     * Returns why the local server could not replicate from that server; null if no reason was found.
     *
     * @param localIdentity the identity of the local server; null if unknown
     * @param usesClientCertificate true if the local replica presents a client certificate, which the agent does not
     *     have
     */
    @Nullable
    ConnectivityFailure run(@Nullable SqlServerIdentity localIdentity, boolean usesClientCertificate) {
        try {
            SourceTlsVerifier verifier = SourceTlsVerifier.of(tls, mariadb);
            ConnectivityFailure failure = logIn(verifier, localIdentity, usesClientCertificate);
            if (failure == null || verifier.usesTls()) {
                return failure;
            }
            // A manually configured channel may use TLS anyway, and keeps that setting.
            return logIn(SourceTlsVerifier.encryptOnly(mariadb), localIdentity, usesClientCertificate) == null
                    ? null
                    : failure;
        } catch (IOException | GeneralSecurityException e) {
            LOG.debug("cannot read the certificates in replication-ca-file; the security check reports this", e);
            return logIn(SourceTlsVerifier.rejectAll(), null, true);
        }
    }

    /** The remote server's client-visible settings; null until a login has succeeded. */
    @Nullable
    ConfigSnapshot remoteConfig() {
        return remoteConfig;
    }

    /**
     * Logs in to the remote server with the replication account.
     *
     * @param greetingOnly true to ignore login failures, which would prove nothing about the account
     */
    private @Nullable ConnectivityFailure logIn(
            SourceTlsVerifier verifier, @Nullable SqlServerIdentity localIdentity, boolean greetingOnly) {
        try (MysqlConnection session = TcpSessions.open(server, verifier, settings.replication(), deadline)) {
            return checkServer(session, localIdentity);
        } catch (MysqlException e) {
            return greetingOnly && e.code() != HOST_NOT_ALLOWED && e.code() != HOST_BLOCKED ? null : toFailure(e);
        } catch (IOException e) {
            return ConnectivityFailure.unreachable(ConnectFailure.message(server, e, "bind_address and port"));
        }
    }

    private @Nullable ConnectivityFailure toFailure(MysqlException e) {
        String account = settings.replication().user();
        return switch (e.kind()) {
            case TIMEOUT -> ConnectivityFailure.unreachable(server + " accepts connections but does not respond");
            case CONNECTION_LOST -> ConnectivityFailure.unreachable(server + ": " + e.getMessage());
            case REJECTED ->
                switch (e.code()) {
                    // A fenced server returns this error only after successful authentication.
                    case OFFLINE_MODE -> null;
                    case USER_LIMIT_REACHED ->
                        String.valueOf(e.getMessage()).contains("per_hour")
                                ? ConnectivityFailure.rejected(account
                                        + " has exceeded its hourly connection limit on the source: "
                                        + alterUserSql("WITH MAX_CONNECTIONS_PER_HOUR 0"))
                                : null;
                    case PASSWORD_EXPIRED, MUST_CHANGE_PASSWORD ->
                        ConnectivityFailure.rejected("the password of " + account + " has expired on the source: "
                                + alterUserSql("PASSWORD EXPIRE NEVER"));
                    case ACCOUNT_LOCKED, MARIADB_ACCOUNT_LOCKED ->
                        ConnectivityFailure.rejected(account + " is locked on the source: "
                                + (settings.replicationAccount().isManaged()
                                        ? "if a rotation has retired it, leave it locked; the agent gets the new account from the masters"
                                        : alterUserSql("ACCOUNT UNLOCK")));
                    // These are transient, and the server's own agent reports them.
                    case TOO_MANY_CONNECTIONS, TOO_MANY_USER_CONNECTIONS, SHUTTING_DOWN -> null;
                    case MysqlConnection.UNKNOWN_PLUGIN -> null;
                    case MysqlException.ACCESS_DENIED ->
                        ConnectivityFailure.rejected(account + " cannot log in to the source (error " + e.code() + "): "
                                + (settings.replicationAccount().isManaged()
                                        ? "check that member's agent, which creates the account"
                                        : "run ALTER USER, or fix replication-credentials-file"));
                    case MysqlException.SECURE_TRANSPORT_REQUIRED ->
                        ConnectivityFailure.rejected(
                                account + " cannot log in to the source without TLS: set replication-tls");
                    default ->
                        ConnectivityFailure.rejected(account + " cannot log in to the source: " + e.getMessage());
                };
        };
    }

    /**
     * The statements that fix the replication account on a primary whose commits wait for the locked-out replicas. A
     * logged ALTER USER would wait for them too, and block all logins meanwhile. It therefore runs unlogged first, and
     * again with logging once the replicas have connected.
     */
    private String alterUserSql(String clause) {
        String statement = "ALTER USER " + settings.replication().user() + " " + clause;
        return "SET sql_log_bin=0; " + statement + "; DO SLEEP(5); SET sql_log_bin=1; " + statement;
    }

    private @Nullable ConnectivityFailure checkServer(
            MysqlConnection session, @Nullable SqlServerIdentity localIdentity) throws MysqlException {
        try {
            if (localIdentity != null) {
                SqlServerIdentity remoteIdentity = SqlServerIdentity.of(
                        session.run(SqlServerIdentity.sql(mariadb ? SqlDialect.MARIADB : SqlDialect.MYSQL), deadline)
                                .get(0));
                if (remoteIdentity.location().equals(localIdentity.location())) {
                    return ConnectivityFailure.unreachable(server
                            + " connects to the replica itself: 'address' must be reachable from the other members");
                }
                String conflict = remoteIdentity.conflictWith(localIdentity);
                if (conflict != null) {
                    return ConnectivityFailure.rejected(conflict);
                }
                remoteConfig = SqlConfigReader.parse(session.run(SqlConfigReader.SQL, deadline));
            }
            QueryResult grants = session.run("SHOW GRANTS", deadline).get(0);
            for (int i = 0; i < grants.size(); i++) {
                // Privileges granted through a role are not listed.
                if (!grants.text(i, 0).contains(" ON ")
                        || REPLICATION_GRANT.matcher(grants.text(i, 0)).find()) {
                    return null;
                }
            }
            return ConnectivityFailure.rejected(settings.replication().user()
                    + " lacks the replication privilege on the source: GRANT REPLICATION SLAVE ON *.* TO "
                    + settings.replication().user());
        } catch (IndexOutOfBoundsException e) {
            LOG.debug("querying {}", server, e);
            return ConnectivityFailure.unreachable(server + " does not respond like a MySQL or MariaDB server");
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REJECTED) {
                throw e;
            }
            LOG.debug("querying {} for the account's privileges", server, e);
            return null;
        }
    }
}
