package org.haarbiter.agent.engine.mysql.rebuild;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLSocket;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.RebuildSettings;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbEngine;
import org.haarbiter.common.model.Hmac;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("ci")
class BackupConnectionTest {
    private static final HostPort SERVER = new HostPort("127.0.0.1", 3306);

    private final ExecutorService donor = Executors.newSingleThreadExecutor();

    @AfterEach
    void tearDown() {
        donor.shutdownNow();
    }

    private static ServerSocket listen() throws IOException {
        ServerSocket listener = new ServerSocket();
        listener.bind(new InetSocketAddress(InetAddress.getByName(SERVER.host()), 0));
        return listener;
    }

    private static BackupConnection connectRecipient(ServerSocket listener, String password) throws IOException {
        return BackupConnection.connectToDonor(SERVER, listener.getLocalPort(), password, null, true);
    }

    private <T> Future<T> runAsDonor(Callable<T> task) {
        return donor.submit(task);
    }

    @Test
    void framesArriveIntactAndInOrder() throws Exception {
        try (ServerSocket listener = listen()) {
            Future<?> donorResult = runAsDonor(() -> {
                try (BackupConnection connection =
                        BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", null)) {
                    connection.send(BackupConnection.BINLOG_STATE, "0-1-5");
                    connection.send(
                            BackupConnection.DATA,
                            new byte[BackupConnection.MAX_FRAME_BYTES],
                            BackupConnection.MAX_FRAME_BYTES);
                    connection.send(BackupConnection.COMPLETE, new byte[0], 0);
                    return null;
                }
            });
            byte[] payload = new byte[BackupConnection.MAX_FRAME_BYTES];
            try (BackupConnection connection = connectRecipient(listener, "secret")) {
                BackupConnection.Frame state = connection.receive(payload);
                assertThat(state.kind()).isEqualTo(BackupConnection.BINLOG_STATE);
                assertThat(BackupConnection.text(payload, state)).isEqualTo("0-1-5");
                assertThat(connection.receive(payload))
                        .isEqualTo(new BackupConnection.Frame(BackupConnection.DATA, BackupConnection.MAX_FRAME_BYTES));
                assertThat(connection.receive(payload))
                        .isEqualTo(new BackupConnection.Frame(BackupConnection.COMPLETE, 0));
                donorResult.get(10, TimeUnit.SECONDS);
                assertThatThrownBy(() -> connection.receive(payload)).isInstanceOf(IOException.class);
            }
        }
    }

    /** The bytes are those of format version 1, and must not change. */
    @Test
    void servesRecipientOfNextFormatVersion() throws Exception {
        try (ServerSocket listener = listen();
                Socket socket = new Socket(SERVER.host(), listener.getLocalPort())) {
            Future<?> donorResult = runAsDonor(() -> {
                try (BackupConnection connection =
                        BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", null)) {
                    connection.send(BackupConnection.BINLOG_STATE, "0-1-5");
                    return null;
                }
            });
            byte[] nonce = new byte[32];
            socket.setSoTimeout(15_000);
            socket.getOutputStream()
                    .write(ByteBuffer.allocate(42)
                            .put("HACOPY".getBytes(StandardCharsets.US_ASCII))
                            .putInt(FormatVersion.CURRENT + 1)
                            .put(nonce)
                            .array());
            byte[] donorNonce = Arrays.copyOfRange(socket.getInputStream().readNBytes(42), 10, 42);
            String key = "ha-arbiter copy\0secret";
            socket.getOutputStream().write(Hmac.SHA256.of(key, "recipient\0" + SERVER + "\0", nonce, donorNonce));
            assertThat(socket.getInputStream().readNBytes(32))
                    .isEqualTo(Hmac.SHA256.of(key, "donor\0" + SERVER + "\0", nonce, donorNonce));
            assertThat(socket.getInputStream().readAllBytes()).asHexString().isEqualTo("5300000005302D312D35");
            donorResult.get(10, TimeUnit.SECONDS);
        }
    }

    @Test
    void rejectsWrongPassword() throws Exception {
        try (ServerSocket listener = listen()) {
            Future<?> donorResult =
                    runAsDonor(() -> BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", null));
            assertThatThrownBy(() -> connectRecipient(listener, "guessed").close())
                    .isInstanceOf(IOException.class);
            assertThatThrownBy(() -> donorResult.get(10, TimeUnit.SECONDS))
                    .isInstanceOf(ExecutionException.class)
                    .hasMessageContaining("password");
        }
    }

    @Test
    void rejectsAgentOfDifferentServer() throws Exception {
        try (ServerSocket listener = listen()) {
            Future<?> donorResult = runAsDonor(() -> BackupConnection.acceptRecipient(
                    listener.accept(), new HostPort("127.0.0.1", 3307), "secret", null));
            assertThatThrownBy(() -> connectRecipient(listener, "secret").close())
                    .isInstanceOf(IOException.class);
            assertThatThrownBy(() -> donorResult.get(10, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
        }
    }

    @Test
    void bothEndsReportFormatVersionMismatch() throws Exception {
        int version = FormatVersion.CURRENT + 2;
        byte[] greeting = ByteBuffer.allocate(42)
                .put("HACOPY".getBytes(StandardCharsets.US_ASCII))
                .putInt(version)
                .array();
        try (ServerSocket listener = listen()) {
            Future<?> donorResult =
                    runAsDonor(() -> BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", null));
            try (Socket recipient = new Socket(SERVER.host(), listener.getLocalPort())) {
                recipient.getOutputStream().write(greeting);
                byte[] reply = recipient.getInputStream().readAllBytes();
                assertThat(reply).hasSameSizeAs(greeting);
                assertThat(ByteBuffer.wrap(reply).getInt(6)).isEqualTo(FormatVersion.CURRENT);
            }
            assertThatThrownBy(() -> donorResult.get(10, TimeUnit.SECONDS))
                    .hasMessageContaining(FormatVersion.peerMismatch("the recipient's agent", version));

            Future<byte[]> received = runAsDonor(() -> {
                try (Socket accepted = listener.accept()) {
                    accepted.getOutputStream().write(greeting);
                    return accepted.getInputStream().readAllBytes();
                }
            });
            assertThatThrownBy(() -> connectRecipient(listener, "secret").close())
                    .hasMessage(FormatVersion.peerMismatch("the donor's agent", version));
            assertThat(received.get(10, TimeUnit.SECONDS))
                    .as("no HMAC follows the greeting")
                    .hasSameSizeAs(greeting);
        }
    }

    private static Socket connectFromOtherAddress(HostPort address) throws IOException {
        for (long deadline = System.nanoTime() + 10_000_000_000L; ; ) {
            Socket client = new Socket();
            try {
                client.bind(new InetSocketAddress("127.0.0.2", 0));
                client.connect(new InetSocketAddress(address.host(), address.port()));
                return client;
            } catch (ConnectException e) {
                // The port opens shortly after the engine starts.
                client.close();
                if (System.nanoTime() > deadline) {
                    throw e;
                }
            }
        }
    }

    /** This agent has no server, so a FAILED frame shows that the request reached the donor. */
    @Test
    void idleConnectionFloodDoesNotBlockBackup(@TempDir Path directory) throws Exception {
        HostPort address = FreeEndpoint.at(SERVER.host());
        MysqlSettings settings = new MysqlSettings(
                directory.resolve("none"),
                SERVER,
                directory,
                new Credentials("agent", ""),
                "none",
                ReplicationAccount.of(new Credentials("repl", "secret")),
                ReplicationTls.NONE,
                null,
                new ServerTimeouts(1_000, 1_000, 1_000, 100),
                new RebuildSettings(directory, null, ServerCommands.NONE, address.port(), null),
                false);
        List<Socket> idleClients = new ArrayList<>();
        try (MariadbEngine engine = new MariadbEngine(settings)) {
            while (idleClients.size() < 40) {
                idleClients.add(connectFromOtherAddress(address));
            }
            try (BackupConnection connection =
                    BackupConnection.connectToDonor(SERVER, address.port(), "secret", null, true)) {
                assertThat(connection
                                .receive(new byte[BackupConnection.MAX_FRAME_BYTES])
                                .kind())
                        .isEqualTo(BackupConnection.FAILED);
            }
            assertThat(engine.connectionLimits().get(0).rejections()).containsEntry("connections", 32L);
        } finally {
            for (Socket client : idleClients) {
                client.close();
            }
        }
    }

    @Test
    void revokedCertificateAbortsRunningBackup(@TempDir Path directory) throws Exception {
        TestCa ca = new TestCa(directory, "trusted-ca");
        TlsSettings donorFiles = ca.issue("donor", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/agent/orders/a");
        TlsSettings stolenFiles = ca.issue("stolen", "EC", "ip:127.0.0.2,uri:ha-arbiter://eu/agent/orders/b");
        Path revocationFile = Files.createFile(directory.resolve("revoked-serials"));
        TlsContext donorTls = TlsContext.load(new TlsSettings(
                donorFiles.certificate(),
                donorFiles.key(),
                donorFiles.ca(),
                true,
                IdentityRules.DEFAULTS,
                revocationFile));
        try (ServerSocket listener = listen()) {
            Future<?> donorResult = runAsDonor(() -> {
                try (BackupConnection connection =
                        BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", donorTls)) {
                    while (true) {
                        connection.send(BackupConnection.DATA, new byte[1], 1);
                        Thread.sleep(10);
                    }
                }
            });
            try (BackupConnection connection = BackupConnection.connectToDonor(
                    SERVER, listener.getLocalPort(), "secret", TlsContext.load(stolenFiles), true)) {
                byte[] payload = new byte[BackupConnection.MAX_FRAME_BYTES];
                // Receive until the donor has revalidated the certificate once.
                for (long deadline = System.nanoTime() + 1_200_000_000; System.nanoTime() < deadline; ) {
                    assertThat(connection.receive(payload).kind()).isEqualTo(BackupConnection.DATA);
                }
                Files.writeString(revocationFile, TestCa.serial(stolenFiles) + "\n");
                assertThatThrownBy(() -> donorResult.get(5, TimeUnit.SECONDS))
                        .isInstanceOf(ExecutionException.class)
                        .hasMessageContaining("is revoked in " + revocationFile);
            }
        }
    }

    @Test
    void rejectsOtherGroupOrOperatorDespiteCorrectPassword(@TempDir Path directory) throws Exception {
        TestCa ca = new TestCa(directory, "trusted-ca");
        TlsContext groupTls =
                TlsContext.load(ca.issue("orders", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/agent/orders/a"));
        for (String name : List.of("ip:127.0.0.1,uri:ha-arbiter://eu/agent/other/x", "email:alice@example.org")) {
            TlsContext outsiderTls = TlsContext.load(ca.issue("outsider", "EC", name));
            try (ServerSocket listener = listen()) {
                Future<?> donorResult = runAsDonor(
                        () -> BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", groupTls));
                // A real agent would abort the handshake itself.
                try (Socket attacker = outsiderTls
                        .clientContext()
                        .getSocketFactory()
                        .createSocket(SERVER.host(), listener.getLocalPort())) {
                    ((SSLSocket) attacker).startHandshake();
                    assertThatThrownBy(() -> donorResult.get(10, TimeUnit.SECONDS))
                            .isInstanceOf(ExecutionException.class)
                            .hasMessageContaining("is not an agent of this group");
                }
            }
            try (ServerSocket listener = listen()) {
                Future<?> donorResult = runAsDonor(
                        () -> BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", outsiderTls));
                assertThatThrownBy(() -> BackupConnection.connectToDonor(
                                        SERVER, listener.getLocalPort(), "secret", groupTls, false)
                                .close())
                        .isInstanceOf(IOException.class)
                        .hasMessageContaining("is not an agent of this group");
                assertThatThrownBy(() -> donorResult.get(10, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
            }
        }
    }

    @Test
    void tlsRequiresMutualAuthAndMatchingDonorHost(@TempDir Path directory) throws Exception {
        TestCa ca = new TestCa(directory, "trusted-ca");
        TlsContext donorTls =
                TlsContext.load(ca.issue("donor", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/agent/orders/a"));
        TlsContext recipientTls =
                TlsContext.load(ca.issue("recipient", "EC", "ip:127.0.0.2,uri:ha-arbiter://eu/agent/orders/b"));
        try (ServerSocket listener = listen()) {
            Future<?> donorResult = runAsDonor(() -> {
                try (BackupConnection connection =
                        BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", donorTls)) {
                    connection.send(BackupConnection.COMPLETE, new byte[0], 0);
                    return null;
                }
            });
            try (BackupConnection connection =
                    BackupConnection.connectToDonor(SERVER, listener.getLocalPort(), "secret", recipientTls, true)) {
                assertThat(connection
                                .receive(new byte[BackupConnection.MAX_FRAME_BYTES])
                                .kind())
                        .isEqualTo(BackupConnection.COMPLETE);
            }
            donorResult.get(10, TimeUnit.SECONDS);
        }
        TlsContext untrustedTls =
                TlsContext.load(new TestCa(directory, "untrusted-ca").issue("untrusted", "EC", "ip:127.0.0.1"));
        try (ServerSocket listener = listen()) {
            Future<?> donorResult =
                    runAsDonor(() -> BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", donorTls));
            assertThatThrownBy(() -> BackupConnection.connectToDonor(
                                    SERVER, listener.getLocalPort(), "secret", untrustedTls, true)
                            .close())
                    .isInstanceOf(IOException.class);
            assertThatThrownBy(() -> donorResult.get(10, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
        }
        // The recipient's certificate is valid but belongs to another host.
        try (ServerSocket listener = listen()) {
            Future<?> donorResult = runAsDonor(
                    () -> BackupConnection.acceptRecipient(listener.accept(), SERVER, "secret", recipientTls));
            assertThatThrownBy(() -> BackupConnection.connectToDonor(
                                    SERVER, listener.getLocalPort(), "secret", donorTls, true)
                            .close())
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("127.0.0.1");
            assertThatThrownBy(() -> donorResult.get(10, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
        }
    }
}
