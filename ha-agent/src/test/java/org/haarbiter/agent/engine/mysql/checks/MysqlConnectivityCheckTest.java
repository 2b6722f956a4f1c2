package org.haarbiter.agent.engine.mysql.checks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.crypto.Cipher;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.RebuildSettings;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SourceTlsVerifier;
import org.haarbiter.agent.engine.mysql.client.TcpSessions;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An attacker impersonates the source in order to obtain the replication password. */
@Tag("ci")
class MysqlConnectivityCheckTest {
    private static final String PASSWORD = "hunter2";
    private static final String CHALLENGE = "abcdefghijklmnopqrst";

    @TempDir
    static Path directory;

    private static TlsSettings trusted = new TlsSettings(Path.of(""), Path.of(""), Path.of(""), true);
    private static TlsSettings wrongHost = trusted;
    private static TlsSettings untrusted = trusted;
    private static final KeyPair RSA_KEY_PAIR = generateKeyPair();

    private static KeyPair generateKeyPair() {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
            generator.initialize(2048);
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java has no RSA", e);
        }
    }

    @BeforeAll
    static void issueCertificates() throws Exception {
        TestCa ca = new TestCa(directory, "trusted-ca");
        trusted = ca.issue("source", "EC", "ip:127.0.0.1");
        wrongHost = ca.issue("elsewhere", "EC", "ip:10.9.9.9");
        untrusted = new TestCa(directory, "untrusted-ca").issue("source", "EC", "ip:127.0.0.1");
    }

    private static ReplicationTls verified(Path ca) {
        return new ReplicationTls(ReplicationTls.Mode.VERIFIED, ca.toString());
    }

    private static @Nullable ConnectivityFailure runCheck(RogueServer source, ReplicationTls tls, boolean mariadb) {
        MysqlSettings settings = new MysqlSettings(
                Path.of("none"),
                new HostPort("127.0.0.1", 1),
                Path.of("none"),
                new Credentials("agent", ""),
                "none",
                ReplicationAccount.of(new Credentials("repl", PASSWORD)),
                tls,
                null,
                new ServerTimeouts(1_000, 1_000, 1_000, 100),
                new RebuildSettings(directory, null, ServerCommands.NONE, 0, null),
                false);
        return new MysqlConnectivityCheck(
                        settings, tls, source.address(), mariadb, Deadline.after(Duration.ofSeconds(10)))
                .run(null, false);
    }

    private static void assertCredentialsWithheld(@Nullable TlsSettings certificate, String reason) throws Exception {
        for (boolean mariadb : new boolean[] {false, true}) {
            for (String plugin : List.of("caching_sha2_password", "mysql_clear_password")) {
                try (RogueServer source = new RogueServer(certificate, plugin)) {
                    assertThat(Objects.requireNonNull(runCheck(source, verified(trusted.ca()), mariadb))
                                    .reason())
                            .contains("its identity cannot be verified (" + reason)
                            .contains("set ssl_cert");
                    assertThat(source.logins).isNotEmpty().allMatch(String::isEmpty);
                    assertThat(source.passwords).allMatch(String::isEmpty);
                }
            }
        }
    }

    @Test
    void withholdsCredentialsFromServerWithoutTls() throws Exception {
        assertCredentialsWithheld(null, "it does not offer TLS");
    }

    @Test
    void withholdsCredentialsOnUntrustedOrMismatchedCertificate() throws Exception {
        assertCredentialsWithheld(untrusted, "PKIX path");
        assertCredentialsWithheld(wrongHost, "No subject alternative names matching IP address 127.0.0.1");
    }

    @Test
    void withholdsCredentialsWhenCaFileIsUnreadable() throws Exception {
        Path damaged = Files.writeString(directory.resolve("damaged.crt"), "hello\n");
        for (Path file : List.of(directory.resolve("none.crt"), damaged)) {
            try (RogueServer source = new RogueServer(trusted, "caching_sha2_password")) {
                assertThat(runCheck(source, verified(file), false)).isNull();
                assertThat(source.logins).containsExactly("");
                assertThat(source.passwords).allMatch(String::isEmpty);
            }
        }
    }

    @Test
    void sendsPasswordToVerifiedServer() throws Exception {
        try (RogueServer source = new RogueServer(trusted, "caching_sha2_password")) {
            assertThat(Objects.requireNonNull(runCheck(source, verified(trusted.ca()), false))
                            .reason())
                    .contains("cannot log in to the source");
            assertThat(source.logins).containsExactly("repl");
            assertThat(source.passwords).containsExactly(PASSWORD);
        }
    }

    /**
     * Without certificate verification, a MySQL replica encrypts its password with any key it is sent. A MariaDB
     * replica only answers challenges.
     */
    @Test
    void disclosesNoMoreThanReplicaWithoutVerification() throws Exception {
        try (RogueServer source = new RogueServer(null, "caching_sha2_password")) {
            runCheck(source, ReplicationTls.NONE, false);
            assertThat(source.passwords).contains(PASSWORD);
        }
        for (String plugin : List.of("caching_sha2_password", "mysql_clear_password")) {
            for (TlsSettings certificate : new @Nullable TlsSettings[] {null, untrusted}) {
                try (RogueServer source = new RogueServer(certificate, plugin)) {
                    runCheck(source, ReplicationTls.NONE, true);
                    assertThat(source.logins).isNotEmpty();
                    assertThat(source.passwords).isEmpty();
                }
            }
        }
    }

    @Test
    void unsupportedPluginIsNotStartedAndIsNoFailure() throws Exception {
        for (String plugin : List.of(
                "client_ed25519",
                "mysql_clear_password",
                "mysql_old_password",
                "authentication_ldap_sasl_client",
                "authentication_kerberos_client",
                "authentication_oci_client",
                "authentication_webauthn_client",
                "authentication_openid_connect_client")) {
            try (RogueServer source = new RogueServer(null, plugin)) {
                assertThat(runCheck(source, ReplicationTls.NONE, false))
                        .as(plugin)
                        .isNull();
                assertThat(source.passwords).as(plugin).isEmpty();
            }
        }
    }

    @Test
    void unresponsiveServerTimesOut() throws Exception {
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            HostPort address = new HostPort("127.0.0.1", listener.getLocalPort());
            SourceTlsVerifier verifier = SourceTlsVerifier.of(ReplicationTls.NONE, false);
            Deadline deadline = Deadline.after(Duration.ofSeconds(1));
            assertThatExceptionOfType(MysqlException.class)
                    .isThrownBy(() -> TcpSessions.open(address, verifier, new Credentials("repl", PASSWORD), deadline))
                    .matches(e -> e.kind() == MysqlException.Kind.TIMEOUT);
        }
    }

    /** Requests full authentication from every client and then denies access. */
    private static final class RogueServer implements AutoCloseable {
        private static final int TLS = 0x800;
        private static final int PROTOCOL_41_LOGIN = 0x8200;

        final List<String> logins = new CopyOnWriteArrayList<>();
        final List<String> passwords = new CopyOnWriteArrayList<>();
        private final ServerSocket listener = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
        private final @Nullable SSLContext tls;
        private final String plugin;
        private final Thread thread = new Thread(this::run, "pretender");
        private int sequence;

        RogueServer(@Nullable TlsSettings certificate, String plugin) throws IOException {
            this.tls = certificate == null
                    ? null
                    : ((JdkSslContext) SslContextBuilder.forServer(
                                            certificate.certificate().toFile(),
                                            certificate.key().toFile())
                                    .sslProvider(SslProvider.JDK)
                                    .build())
                            .context();
            this.plugin = plugin;
            thread.start();
        }

        HostPort address() {
            return new HostPort("127.0.0.1", listener.getLocalPort());
        }

        private void run() {
            while (!listener.isClosed()) {
                try (Socket client = listener.accept()) {
                    serve(client);
                } catch (EOFException e) {
                    // The client disconnected; accept the next one.
                } catch (IOException e) {
                    if (!listener.isClosed()) {
                        throw new IllegalStateException("pretending", e);
                    }
                } catch (GeneralSecurityException e) {
                    throw new IllegalStateException("pretending", e);
                }
            }
        }

        private void serve(Socket plain) throws IOException, GeneralSecurityException {
            Socket client = plain;
            sequence = 0;
            writePacket(
                    client,
                    "\n8.4.0\0____" + CHALLENGE.substring(0, 8) + "\0\0"
                            + (char) ((PROTOCOL_41_LOGIN | (tls == null ? 0 : TLS)) >> 8) + "-\2\0\10\0\25__________"
                            + CHALLENGE.substring(8) + "\0caching_sha2_password\0");
            String login = readPacket(client);
            if (tls != null && login.length() == 32) {
                SSLSocket sslSocket = (SSLSocket) tls.getSocketFactory().createSocket(client, null, true);
                sslSocket.startHandshake();
                client = sslSocket;
                login = readPacket(client);
            }
            logins.add(login.substring(32, login.indexOf('\0', 32)));
            writePacket(client, "\u00fe" + plugin + "\0" + CHALLENGE + "\0");
            String response = readPacket(client);
            if (!plugin.equals("caching_sha2_password")) {
                passwords.add(response.replace("\0", ""));
            } else {
                writePacket(client, "\1\4");
                response = readPacket(client);
                if (response.equals("\2")) {
                    writePacket(
                            client,
                            "\1-----BEGIN PUBLIC KEY-----\n"
                                    + Base64.getMimeEncoder()
                                            .encodeToString(
                                                    RSA_KEY_PAIR.getPublic().getEncoded())
                                    + "\n-----END PUBLIC KEY-----\n");
                    response = decrypt(readPacket(client));
                }
                passwords.add(response.replace("\0", ""));
            }
            writePacket(client, "\u00ff\25\4#28000Access denied\nand a line of his own");
        }

        private String decrypt(String text) throws GeneralSecurityException {
            Cipher cipher = Cipher.getInstance("RSA/ECB/OAEPWithSHA-1AndMGF1Padding");
            cipher.init(Cipher.DECRYPT_MODE, RSA_KEY_PAIR.getPrivate());
            byte[] password = cipher.doFinal(text.getBytes(StandardCharsets.ISO_8859_1));
            for (int i = 0; i < password.length; i++) {
                password[i] ^= (byte) CHALLENGE.charAt(i % CHALLENGE.length());
            }
            return new String(password, StandardCharsets.ISO_8859_1);
        }

        private void writePacket(Socket socket, String content) throws IOException {
            byte[] bytes = content.getBytes(StandardCharsets.ISO_8859_1);
            byte[] packet = new byte[bytes.length + 4];
            packet[0] = (byte) bytes.length;
            packet[1] = (byte) (bytes.length >> 8);
            packet[3] = (byte) sequence;
            System.arraycopy(bytes, 0, packet, 4, bytes.length);
            socket.getOutputStream().write(packet);
            socket.getOutputStream().flush();
        }

        private String readPacket(Socket socket) throws IOException {
            DataInputStream in = new DataInputStream(socket.getInputStream());
            int size = in.readUnsignedByte() | in.readUnsignedByte() << 8 | in.readUnsignedByte() << 16;
            sequence = in.readUnsignedByte() + 1;
            return new String(in.readNBytes(size), StandardCharsets.ISO_8859_1);
        }

        @Override
        public void close() throws IOException {
            listener.close();
        }
    }
}
