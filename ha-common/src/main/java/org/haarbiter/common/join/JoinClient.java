package org.haarbiter.common.join;

import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.protocol.JoinResponse;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsDirectory;

/**
 * Enrolls a host with a join token. The token is sent only to a master that matches its pin. Calls block. Immutable.
 */
public final class JoinClient {
    /** Covers the start of a master, or an election. */
    private static final Duration RETRY_FOR = Duration.ofSeconds(15);

    private final List<HostPort> masters;
    private final JoinToken token;
    private final String ca;
    private final JoinTransport transport;
    private final JoinTransport.Result scope;

    private JoinClient(HostPort master, JoinToken token, JoinRequest.Builder request)
            throws JoinException, SSLException {
        this.masters = List.of(master);
        this.token = token;
        // This request has no secret, and the pin authenticates its response.
        JoinResponse offered = new JoinTransport(
                        context(SslContextBuilder.forClient().trustManager(InsecureTrustManagerFactory.INSTANCE)),
                        session -> null,
                        null)
                .call(masters, JoinRoute.CA, JoinRequest.newBuilder(), RETRY_FOR)
                .body();
        this.ca = offered.getCa();
        if (!JoinToken.pin(offered.getCluster(), ca).equals(token.pin())) {
            throw new JoinException("the CA of " + master + " is not the one that the token pins, so the token was not"
                    + " sent. It belongs to another arbiter cluster, or the connection is intercepted");
        }
        PeerVerifier verifier =
                IdentityRules.DEFAULTS.withCluster(offered.getCluster()).anyMaster();
        this.transport = new JoinTransport(
                context(SslContextBuilder.forClient().trustManager(Pem.parseCertificates(ca))),
                session -> verifier.verify(CertificateNames.of(session)),
                null);
        this.scope = transport.call(masters, JoinRoute.TOKEN, request.setToken(token.text()), RETRY_FOR);
    }

    /**
     * Authenticates the master at this join address and has it validate the token. Changes nothing.
     *
     * @throws JoinException if either fails, or no leader responds for 15 s
     */
    public static JoinClient connect(HostPort master, JoinToken token) throws JoinException {
        return connect(master, token, JoinRequest.newBuilder());
    }

    /** As {@link #connect(HostPort, JoinToken)}, for an agent of this group; empty for the token's only group. */
    public static JoinClient connect(HostPort master, JoinToken token, String group) throws JoinException {
        return connect(master, token, JoinRequest.newBuilder().setGroup(group));
    }

    /**
     * As {@link #connect(HostPort, JoinToken)}, for an agent that has joined before with this key, and has this version
     * of the roster.
     */
    public static JoinClient reconnect(
            HostPort master, JoinToken token, String group, String member, String keyId, long rosterVersion)
            throws JoinException {
        return connect(
                master,
                token,
                JoinRequest.newBuilder()
                        .setGroup(group)
                        .setName(member)
                        .setKeyId(keyId)
                        .setRosterVersion(rosterVersion));
    }

    private static JoinClient connect(HostPort master, JoinToken token, JoinRequest.Builder request)
            throws JoinException {
        try {
            return new JoinClient(master, token, request);
        } catch (SSLException | SettingsException e) {
            throw new JoinException("cannot use the CA of " + master + ": " + ErrorText.of(e), e);
        }
    }

    private static SSLContext context(SslContextBuilder builder) throws SSLException {
        return ((JdkSslContext) builder.sslProvider(SslProvider.JDK).build()).context();
    }

    /** The group that the agent joins; throws for a master token. */
    public String group() throws JoinException {
        if (scope.body().getGroup().isEmpty()) {
            throw new JoinException(token + " joins masters (must be from 'hactl token create GROUP')");
        }
        return scope.body().getGroup();
    }

    /** True if the token's group is adopted. */
    public boolean isGroupAdopted() {
        return scope.body().getAdopted();
    }

    /**
     * After {@link #reconnect}: true if {@link #enrollAgent} would only replace a certificate that the masters accept.
     */
    public boolean isEnrolled() {
        return scope.body().getEnrolled();
    }

    /** The keys that must be the same in every master's file, as YAML; throws for a group's token. */
    public String masterSettings() throws JoinException {
        if (!scope.body().getGroup().isEmpty()) {
            throw new JoinException(token + " joins agents (must be from 'hactl token create --master')");
        }
        return scope.body().getSettings();
    }

    /** True if the masters have one of these root CAs, given as PEM. */
    public boolean hasCa(String pem) {
        return Pem.parseCertificates(pem).stream().anyMatch(Pem.parseCertificates(ca)::contains);
    }

    /** The IP address from which this host reaches the leader. */
    public String localAddress() {
        return scope.localAddress();
    }

    /**
     * Obtains an agent's certificate. A key that is already in the directory is reused, so the call can be repeated.
     *
     * @param hosts the member's IP addresses or host names, at least one. Each must resolve to the source address of
     *     the connection, which is the first host if possible, or be listed in the token
     * @param directory becomes the agent's {@link TlsDirectory}; created if it is missing
     */
    public AgentEnrollment enrollAgent(String member, List<String> hosts, Path directory) throws JoinException {
        String group = group();
        TlsDirectory files = new TlsDirectory(directory.toAbsolutePath());
        try {
            Files.createDirectories(directory);
            JoinResponse response = enroll(
                    JoinRoute.ENROLL_AGENT,
                    JoinRequest.newBuilder().setGroup(group).setName(member).addAllHosts(hosts),
                    files.keyPair(files.key()),
                    hosts.get(0),
                    files);
            // They may be from another cluster, whose CA must not outlive the move. The agent fetches them again.
            for (Path file : List.of(files.databaseCertificate(), files.databaseCa(), files.databaseCrl())) {
                files.delete(file);
            }
            files.write(files.certificate(), response.getChain());
            return new AgentEnrollment(
                    group,
                    files.roster().agentAddresses(List.of()),
                    response.getSettings(),
                    "{directory: '" + files.path().toString().replace("'", "''") + "'}",
                    response.getSecret(),
                    response.getSecret().isEmpty()
                            ? 0
                            : PasswordTask.parse(response.getPasswordTask()).generation());
        } catch (IOException | SettingsException | IllegalArgumentException e) {
            throw new JoinException("cannot enroll " + member + " in " + directory + ": " + ErrorText.of(e), e);
        }
    }

    /** Sends an enrollment request for this key from this host, and stores the root CAs and the roster. */
    public JoinResponse enroll(
            JoinRoute route, JoinRequest.Builder request, KeyPair keys, String host, TlsDirectory files)
            throws JoinException, IOException {
        JoinResponse response = new JoinTransport(
                        transport.context(), transport.verifier(), new InetSocketAddress(host, 0).getAddress())
                .call(masters, route, JoinProof.sign(request.setToken(token.text()), keys), RETRY_FOR)
                .body();
        files.write(files.ca(), ca);
        files.write(files.rosterFile(), response.getRoster());
        return response;
    }
}
