package org.haarbiter.agent.engine.mysql.client;

import com.mysql.cj.NativeSession;
import com.mysql.cj.TransactionEventHandler;
import com.mysql.cj.conf.DefaultPropertySet;
import com.mysql.cj.conf.HostInfo;
import com.mysql.cj.conf.PropertyKey;
import com.mysql.cj.conf.PropertySet;
import com.mysql.cj.exceptions.CJException;
import com.mysql.cj.log.NullLogger;
import com.mysql.cj.protocol.SocketFactory;
import com.mysql.cj.protocol.a.NativePacketPayload;
import com.mysql.cj.protocol.a.NativeProtocol;
import com.mysql.cj.protocol.a.NativeServerSession;
import com.mysql.cj.protocol.a.NativeSocketConnection;
import java.util.Properties;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * Connector/J's protocol layer, configured to reveal no more of the replication account than a replica would.
 *
 * <p>A server that fails verification gets an anonymous login. Aborting the handshake, as the driver's own verification
 * does, would count towards {@code max_connect_errors}: after 100 checks the server would block this host, including
 * its replica.
 */
final class SourceLoginProtocol extends NativeProtocol implements TransactionEventHandler {
    /** Plugins that replicas do not use. A malicious server must not be able to start them. */
    private static final String UNUSED_PLUGINS = "mysql_old_password,authentication_ldap_sasl_client,"
            + "authentication_kerberos_client,authentication_oci_client,authentication_webauthn_client,"
            + "authentication_openid_connect_client";

    /** Plugins through which a server can obtain the password itself. */
    private static final String DISCLOSING_PLUGINS = "caching_sha2_password,sha256_password,mysql_clear_password";

    private final SourceTlsVerifier verifier;
    private @Nullable String trustFailure;

    private SourceLoginProtocol(SourceTlsVerifier verifier) {
        super(new NullLogger(""));
        this.verifier = verifier;
    }

    /** Sets the driver up on the factory's socket, without any I/O. */
    static SourceLoginProtocol create(SourceSocketFactory factory) {
        Properties values = new Properties();
        values.setProperty("sslMode", factory.verifier().usesTls() ? "PREFERRED" : "DISABLED");
        values.setProperty("maxAllowedPacket", String.valueOf(SourceSocketFactory.MAX_RECEIVED_BYTES));
        values.setProperty("connectionCollation", "utf8mb4_general_ci");
        values.setProperty("allowMultiQueries", "true");
        values.setProperty("allowPublicKeyRetrieval", "true");
        values.setProperty("disabledAuthenticationPlugins", UNUSED_PLUGINS);
        values.setProperty("connectionAttributes", "none");
        values.setProperty("useReadAheadInput", "false");
        values.setProperty("maintainTimeStats", "false");
        values.setProperty("openTelemetry", "DISABLED");
        values.setProperty("logger", NullLogger.class.getName());
        PropertySet properties = new DefaultPropertySet();
        properties.initializeProperties(values);

        SourceLoginProtocol protocol = new SourceLoginProtocol(factory.verifier());
        NativeSocketConnection connection = new NativeSocketConnection() {
            @Override
            protected SocketFactory createSocketFactory(String className) {
                return factory;
            }
        };
        connection.connect(factory.server().host(), factory.server().port(), properties, null, protocol.log, 0);
        protocol.init(new DriverSession(properties, protocol), connection, properties, protocol);
        return protocol;
    }

    /**
     * Logs in.
     *
     * @param declinedCapabilities the protocol flags not to negotiate
     * @throws MysqlException if the server failed verification, or asked for a plugin that is unknown or not allowed
     * @throws RuntimeException from the driver, for all other failures
     */
    void logIn(Credentials account, int declinedCapabilities) throws MysqlException {
        try {
            beforeHandshake();
            serverSession
                    .getCapabilities()
                    .setCapabilityFlags(serverSession.getCapabilities().getCapabilityFlags() & ~declinedCapabilities);
            NativePacketPayload greeting = serverSession.getCapabilities().getInitialHandshakePacket();
            int position = greeting.getPosition();
            try {
                authenticate(account);
            } catch (UntrustedServerException e) {
                greeting.setPosition(position);
                authProvider.connect("", "", null);
            }
        } catch (RuntimeException e) {
            if (trustFailure == null) {
                if (e instanceof CJException
                        && e.getCause() == null
                        && reusablePacket.isAuthMethodSwitchRequestPacket()) {
                    throw MysqlException.rejected(MysqlConnection.UNKNOWN_PLUGIN, ErrorText.of(e));
                }
                throw e;
            }
        }
        if (trustFailure != null) {
            throw MysqlException.untrusted(trustFailure);
        }
    }

    private void authenticate(Credentials account) {
        boolean offersTls =
                (serverSession.getCapabilities().getCapabilityFlags() & NativeServerSession.CLIENT_SSL) != 0;
        if (!offersTls || !verifier.usesTls()) {
            verifyServer(false);
        }
        if (!verifier.allowsPasswordDisclosure()) {
            propertySet
                    .getStringProperty(PropertyKey.defaultAuthenticationPlugin)
                    .setValue("mysql_native_password");
            propertySet
                    .getStringProperty(PropertyKey.disabledAuthenticationPlugins)
                    .setValue(UNUSED_PLUGINS + "," + DISCLOSING_PLUGINS);
        }
        authProvider.connect(account.user(), account.password(), null);
    }

    /** Called by the driver before it sends the user name, and again for the anonymous login. */
    @Override
    public void negotiateSSLConnection() {
        if (!socketConnection.isSSLEstablished()) {
            super.negotiateSSLConnection();
            verifyServer(true);
        }
    }

    private void verifyServer(boolean encrypted) {
        trustFailure = verifier.trustFailure(encrypted);
        if (trustFailure != null) {
            throw new UntrustedServerException();
        }
    }

    /** Reports an error that comes instead of the greeting like any other, with the server's own message. */
    @Override
    public void rejectProtocol(NativePacketPayload packet) {
        checkErrorMessage(packet);
    }

    @Override
    public void transactionBegun() {
        // The agent runs no transactions here.
    }

    @Override
    public void transactionCompleted() {
        // The agent runs no transactions here.
    }

    /** Interrupts the driver's login before it sends the account. */
    private static final class UntrustedServerException extends RuntimeException {
        private static final long serialVersionUID = 1L;
    }

    private static final class DriverSession extends NativeSession {
        private static final long serialVersionUID = 1L;

        DriverSession(PropertySet properties, NativeProtocol protocol) {
            super(new HostInfo(), properties);
            this.protocol = protocol;
        }
    }
}
