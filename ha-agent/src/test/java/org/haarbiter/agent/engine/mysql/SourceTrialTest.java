package org.haarbiter.agent.engine.mysql;

import static org.assertj.core.api.Assertions.assertThat;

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
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import javax.crypto.Cipher;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.haarbiter.agent.engine.setup.ServerLimits;
import org.haarbiter.link.TestAuthority;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.settings.Credentials;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Somebody on the network answers in the place of a source, and wants the password of the replicas. */
class SourceTrialTest {
    private static final String PASSWORD = "hunter2";
    private static final String CHALLENGE = "abcdefghijklmnopqrst";

    @TempDir
    static Path directory;

    private static TlsSettings ours = new TlsSettings(Path.of(""), Path.of(""), Path.of(""), true);
    private static TlsSettings elsewhere = ours;
    private static TlsSettings theirs = ours;
    private static final KeyPair PASSWORDS_KEY = rsa();

    private static KeyPair rsa() {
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
        TestAuthority authority = new TestAuthority(directory, "ours");
        ours = authority.issue("source", "EC", "ip:127.0.0.1");
        elsewhere = authority.issue("elsewhere", "EC", "ip:10.9.9.9");
        theirs = new TestAuthority(directory, "theirs").issue("source", "EC", "ip:127.0.0.1");
    }

    private static ReplicationTls verified(Path ca) {
        return new ReplicationTls(ReplicationTls.Mode.VERIFIED, ca.toString());
    }

    private static @Nullable Unreached tried(Pretender source, ReplicationTls tls, boolean mariadb) {
        MysqlSettings settings = new MysqlSettings(
                Path.of("none"),
                new Endpoint("127.0.0.1", 1),
                Path.of("none"),
                new Credentials("agent", ""),
                "none",
                new Credentials("repl", PASSWORD),
                tls,
                new ServerLimits(1_000, 1_000, 1_000, 100),
                new RebuildSettings(directory, null, null, null, 0, null),
                false);
        return new SourceTrial(settings, source.address(), mariadb, System.nanoTime() + TimeUnit.SECONDS.toNanos(10))
                .problem(null, false);
    }

    private static void getsNothing(@Nullable TlsSettings shown, String reason) throws Exception {
        for (boolean mariadb : new boolean[] {false, true}) {
            for (String plugin : List.of("caching_sha2_password", "mysql_clear_password")) {
                try (Pretender source = new Pretender(shown, plugin)) {
                    assertThat(Objects.requireNonNull(tried(source, verified(ours.ca()), mariadb))
                                    .reason())
                            .contains("it can't prove who it is (" + reason)
                            .contains("write ssl_cert");
                    assertThat(source.logins).isNotEmpty().allMatch(String::isEmpty);
                    assertThat(source.passwords).allMatch(String::isEmpty);
                }
            }
        }
    }

    @Test
    void whoOffersNoTlsHearsNothing() throws Exception {
        getsNothing(null, "it offers no TLS");
    }

    @Test
    void whoShowsACertificateOfHisOwnOrOfAnotherHostHearsNothing() throws Exception {
        getsNothing(theirs, "PKIX path");
        getsNothing(elsewhere, "No subject alternative names matching IP address 127.0.0.1");
    }

    @Test
    void whereTheAgentCannotReadTheAuthorityNobodyHearsAnything() throws Exception {
        Path damaged = Files.writeString(directory.resolve("damaged.crt"), "hello\n");
        for (Path file : List.of(directory.resolve("none.crt"), damaged)) {
            try (Pretender source = new Pretender(ours, "caching_sha2_password")) {
                assertThat(tried(source, verified(file), false)).isNull();
                assertThat(source.logins).containsExactly("");
                assertThat(source.passwords).allMatch(String::isEmpty);
            }
        }
    }

    @Test
    void whoProvesHimselfMayAskForThePassword() throws Exception {
        try (Pretender source = new Pretender(ours, "caching_sha2_password")) {
            assertThat(Objects.requireNonNull(tried(source, verified(ours.ca()), false))
                            .reason())
                    .contains("can't log in there");
            assertThat(source.logins).containsExactly("repl");
            assertThat(source.passwords).containsExactly(PASSWORD);
        }
    }

    /** Without any proof a replica of MySQL tells its password to a key that it is sent, and one of MariaDB answers challenges only. */
    @Test
    void withoutVerificationAnAgentTellsWhatAReplicaWouldAndNoMore() throws Exception {
        try (Pretender source = new Pretender(null, "caching_sha2_password")) {
            tried(source, ReplicationTls.NONE, false);
            assertThat(source.passwords).contains(PASSWORD);
        }
        for (String plugin : List.of("caching_sha2_password", "mysql_clear_password")) {
            for (TlsSettings shown : new @Nullable TlsSettings[] {null, theirs}) {
                try (Pretender source = new Pretender(shown, plugin)) {
                    tried(source, ReplicationTls.NONE, true);
                    assertThat(source.logins).isNotEmpty();
                    assertThat(source.passwords).isEmpty();
                }
            }
        }
    }

    /** Asks whoever comes for the whole password, and refuses him. */
    private static final class Pretender implements AutoCloseable {
        private static final int TLS = 0x800;

        final List<String> logins = new CopyOnWriteArrayList<>();
        final List<String> passwords = new CopyOnWriteArrayList<>();
        private final ServerSocket port = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
        private final @Nullable SSLContext tls;
        private final String plugin;
        private final Thread thread = new Thread(this::run, "pretender");
        private int sequence;

        Pretender(@Nullable TlsSettings shown, String plugin) throws IOException {
            this.tls = shown == null
                    ? null
                    : ((JdkSslContext) SslContextBuilder.forServer(
                                            shown.certificate().toFile(),
                                            shown.key().toFile())
                                    .sslProvider(SslProvider.JDK)
                                    .build())
                            .context();
            this.plugin = plugin;
            thread.start();
        }

        Endpoint address() {
            return new Endpoint("127.0.0.1", port.getLocalPort());
        }

        private void run() {
            while (!port.isClosed()) {
                try (Socket caller = port.accept()) {
                    serve(caller);
                } catch (EOFException e) {
                    // He has hung up, and the next one comes.
                } catch (IOException e) {
                    if (!port.isClosed()) {
                        throw new IllegalStateException("pretending", e);
                    }
                } catch (GeneralSecurityException e) {
                    throw new IllegalStateException("pretending", e);
                }
            }
        }

        private void serve(Socket plain) throws IOException, GeneralSecurityException {
            Socket caller = plain;
            sequence = 0;
            say(
                    caller,
                    "\n8.4.0\0____" + CHALLENGE.substring(0, 8) + "\0\0" + (char) (tls == null ? 0 : TLS >> 8)
                            + "__\0__\25__________" + CHALLENGE.substring(8) + "\0caching_sha2_password\0");
            String login = heard(caller);
            if (tls != null && login.length() == 32) {
                SSLSocket secure = (SSLSocket) tls.getSocketFactory().createSocket(caller, null, true);
                secure.startHandshake();
                caller = secure;
                login = heard(caller);
            }
            logins.add(login.substring(32, login.indexOf('\0', 32)));
            if (plugin.equals("mysql_clear_password")) {
                say(caller, "\u00fe" + plugin + "\0");
                passwords.add(heard(caller).replace("\0", ""));
            } else {
                say(caller, "\1\4");
                String answer = heard(caller);
                if (answer.equals("\2")) {
                    say(
                            caller,
                            "\1-----BEGIN PUBLIC KEY-----\n"
                                    + Base64.getMimeEncoder()
                                            .encodeToString(
                                                    PASSWORDS_KEY.getPublic().getEncoded())
                                    + "\n-----END PUBLIC KEY-----\n");
                    answer = decrypted(heard(caller));
                }
                passwords.add(answer.replace("\0", ""));
            }
            say(caller, "\u00ff\25\4#28000Access denied\nand a line of his own");
        }

        private String decrypted(String text) throws GeneralSecurityException {
            Cipher cipher = Cipher.getInstance("RSA/ECB/OAEPWithSHA-1AndMGF1Padding");
            cipher.init(Cipher.DECRYPT_MODE, PASSWORDS_KEY.getPrivate());
            byte[] hidden = cipher.doFinal(text.getBytes(StandardCharsets.ISO_8859_1));
            for (int i = 0; i < hidden.length; i++) {
                hidden[i] ^= (byte) CHALLENGE.charAt(i % CHALLENGE.length());
            }
            return new String(hidden, StandardCharsets.ISO_8859_1);
        }

        private void say(Socket to, String content) throws IOException {
            byte[] bytes = content.getBytes(StandardCharsets.ISO_8859_1);
            byte[] packet = new byte[bytes.length + 4];
            packet[0] = (byte) bytes.length;
            packet[1] = (byte) (bytes.length >> 8);
            packet[3] = (byte) sequence;
            System.arraycopy(bytes, 0, packet, 4, bytes.length);
            to.getOutputStream().write(packet);
            to.getOutputStream().flush();
        }

        private String heard(Socket from) throws IOException {
            DataInputStream in = new DataInputStream(from.getInputStream());
            int size = in.readUnsignedByte() | in.readUnsignedByte() << 8 | in.readUnsignedByte() << 16;
            sequence = in.readUnsignedByte() + 1;
            return new String(in.readNBytes(size), StandardCharsets.ISO_8859_1);
        }

        @Override
        public void close() throws IOException {
            port.close();
        }
    }
}
