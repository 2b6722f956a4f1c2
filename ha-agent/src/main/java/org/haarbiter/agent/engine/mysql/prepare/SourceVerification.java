package org.haarbiter.agent.engine.mysql.prepare;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SourceTlsVerifier;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.TcpSessions;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.time.Deadline;
import org.haarbiter.common.tls.Pem;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The change of {@link ServerChange#VERIFICATION_STAGE}. Verification begins only when this agent has verified every
 * server of the group itself, and is stored, so that an attacker cannot end it by presenting no certificate. The engine
 * changes the channel, because only it knows how to keep the transactions that the replica has acknowledged. Confined
 * to the preparer's thread.
 */
final class SourceVerification {

    private static final Logger LOG = LoggerFactory.getLogger(SourceVerification.class);

    /** The value of {@link SqlOriginals#SOURCE_CA} once the verification has ended. */
    private static final String ENDED = "none";

    private static final Duration LOGIN_TIMEOUT = Duration.ofSeconds(2);
    private static final String SSL_CONNECTION_ERROR = "2026";

    /**
     * Too many connections, host blocked, host not allowed. Any other rejection of a login follows a successful
     * verification.
     */
    private static final Set<Integer> REJECTED_BEFORE_TLS = Set.of(1040, 1129, 1130);

    private final LocalServer local;
    private final OriginalsRecorder originals;
    private final ServerCertificateFiles files;

    private List<HostPort> otherServers = List.of();

    /**
     * The error with which the server has rejected a source that the agent accepts; null if none. Their TLS libraries
     * differ.
     */
    private @Nullable String rejection;

    SourceVerification(LocalServer local, OriginalsRecorder originals, ServerCertificateFiles files, String storedCa) {
        this.local = local;
        this.originals = originals;
        this.files = files;
        local.channelTls().override(settingsFor(storedCa));
    }

    private @Nullable ReplicationTls settingsFor(String ca) {
        if (ca.isEmpty()) {
            return null;
        }
        if (ca.equals(ENDED)) {
            return local.settings().replicationTls();
        }
        return ca.equals(files.verification().caFile())
                ? files.verification()
                : new ReplicationTls(ReplicationTls.Mode.VERIFIED, ca);
    }

    private void store(String ca) throws EngineException {
        originals.put(SqlOriginals.SOURCE_CA, ca);
        local.channelTls().override(settingsFor(ca));
    }

    void setOtherServers(Collection<HostPort> servers) {
        otherServers = List.copyOf(servers);
    }

    /**
     * The pending change, if any. An adoption has none if a server's certificate cannot be verified.
     *
     * @throws EngineException if the server has rejected its source. This stops the adoption before the primary, which
     *     cannot test its channel, begins to verify
     */
    List<ServerChange> changes(Purpose purpose, SqlServerState server, SqlSecurityPlan plan) throws EngineException {
        String setting = server.translate("SOURCE_SSL_VERIFY_SERVER_CERT");
        if (purpose == Purpose.RELEASE) {
            return usesArbitersCa() && local.isAdopted()
                    ? List.of(new ServerChange(setting, "1", "0", Method.ONLINE, ServerChange.VERIFICATION_STAGE, ""))
                    : List.of();
        }
        if (rejection != null) {
            throw new EngineException(
                    "The server cannot verify its source, and replicates without verification (" + rejection
                            + "). Fix the certificates, or set replication-tls: server-default in each agent's settings. Then restart the agents.");
        }
        ReplicationTls tls = candidate(server, plan);
        try {
            if (tls == null || ((!plan.providesCertificate() || plan.usesCertificate()) && !verifiesAll(tls))) {
                return List.of();
            }
        } catch (EngineException e) {
            LOG.debug("the change stays in the plan, and reports this error if it persists", e);
        }
        return List.of(new ServerChange(
                setting,
                "",
                "1",
                Method.ONLINE,
                ServerChange.VERIFICATION_STAGE,
                "Otherwise a replica logs in to any server at its source's address. Each replica reconnects once, and then uses TLS."
                        + " This is skipped unless "
                        + (plan.providesCertificate()
                                ? "every server gets the arbiter's certificate."
                                : "ssl_ca verifies every server.")));
    }

    private boolean usesArbitersCa() {
        return local.channelTls().current().equals(files.verification());
    }

    /** The settings that an adoption would turn on; null if there are none, or they are on. */
    private @Nullable ReplicationTls candidate(SqlServerState server, SqlSecurityPlan plan) {
        if (local.channelTls().current().mode() != ReplicationTls.Mode.AUTOMATIC || rejection != null) {
            return null;
        }
        if (plan.providesCertificate()) {
            return files.verification();
        }
        Path ca = local.settings().dataDirectory().resolve(server.variable("ssl_ca"));
        return !server.variable("ssl_ca").isEmpty() && hasRoot(ca) ? settingsFor(ca.toString()) : null;
    }

    /** OpenSSL, unlike Java, does not accept an intermediate CA as the end of a chain. */
    private static boolean hasRoot(Path caFile) {
        try {
            for (X509Certificate ca : Pem.readCertificates(caFile)) {
                if (ca.getIssuerX500Principal().equals(ca.getSubjectX500Principal())) {
                    return true;
                }
            }
        } catch (SettingsException e) {
            LOG.debug("cannot use ssl_ca to verify sources", e);
        }
        return false;
    }

    /** Whether the certificates of all servers are valid. Throws if that cannot be determined. */
    private boolean verifiesAll(ReplicationTls tls) throws EngineException {
        List<HostPort> servers = new ArrayList<>(otherServers);
        servers.add(local.settings().address());
        for (HostPort server : servers) {
            try {
                TcpSessions.open(
                                server,
                                SourceTlsVerifier.of(tls, local.dialect() == SqlDialect.MARIADB),
                                local.settings().replication(),
                                Deadline.after(LOGIN_TIMEOUT))
                        .close();
            } catch (IOException | GeneralSecurityException | MysqlException e) {
                if (!(e instanceof MysqlException failure)
                        || failure.kind() != MysqlException.Kind.REJECTED
                        || REJECTED_BEFORE_TLS.contains(failure.code())) {
                    throw new EngineException("verifying the certificate of " + server + ": " + ErrorText.of(e), e);
                }
                if (failure.isUntrusted()) {
                    LOG.debug("sources are not verified because of {}: {}", server, ErrorText.of(e));
                    return false;
                }
            }
        }
        return true;
    }

    /** Applies the change, and waits until a replica has reconnected. */
    void apply(
            Purpose purpose,
            SqlServerState server,
            SqlSecurityPlan plan,
            Runnable reconnect,
            MysqlConnection session,
            Deadline deadline)
            throws EngineException, MysqlException {
        if (purpose == Purpose.RELEASE) {
            end();
        } else {
            ReplicationTls tls = candidate(server, plan);
            if (tls != null && verifiesAll(tls)) {
                store(String.valueOf(tls.caFile()));
            }
        }
        if (!isApplied(server)) {
            reconnect.run();
        }
        // A change would discard the relay log of a delayed MariaDB replica, so the engine leaves it to the next
        // switch.
        if (!server.isReplica()
                || (!server.isMysql() && !server.channel("SQL_Delay").equals("0"))) {
            return;
        }
        for (SqlServerState now = server;
                now.isReplica()
                        && !(isApplied(now) && now.channel("Replica_IO_Running").equals("Yes"));
                now = SqlServerState.read(session, deadline)) {
            if (isApplied(now)
                    && local.channelTls().current().caFile() != null
                    && now.channel("Last_IO_Errno").equals(SSL_CONNECTION_ERROR)) {
                LOG.warn(
                        "the replica cannot verify its source, and continues without: {}",
                        now.channel("Last_IO_Error"));
                rejection = now.channel("Last_IO_Error");
                store(ENDED);
                reconnect.run();
            }
            OnlineChanges.pause("the replica has reconnected to its source", deadline);
        }
    }

    private boolean isApplied(SqlServerState server) {
        return local.channelTls()
                .isAppliedTo(
                        server.channel("Source_SSL_Verify_Server_Cert").equals("Yes"),
                        server.channel("Source_SSL_CA_File"));
    }

    /**
     * Stops requiring the certificates that a release removes. The operator's own stay valid until the channel is
     * restored.
     */
    void end() throws EngineException {
        if (usesArbitersCa()) {
            store(ENDED);
        }
    }

    /** Call when the stored values have been deleted. */
    void forget() {
        local.channelTls().override(null);
        rejection = null;
    }
}
