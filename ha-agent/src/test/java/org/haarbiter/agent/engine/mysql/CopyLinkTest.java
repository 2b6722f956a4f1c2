package org.haarbiter.agent.engine.mysql;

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
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLSocket;
import org.haarbiter.agent.engine.setup.ServerLimits;
import org.haarbiter.link.PeerRules;
import org.haarbiter.link.TestAuthority;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.net.FreeEndpoint;
import org.haarbiter.settings.Credentials;
import org.haarbiter.wire.FormatVersion;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CopyLinkTest {
    private static final Endpoint SERVER = new Endpoint("127.0.0.1", 3306);

    private final ExecutorService donor = Executors.newSingleThreadExecutor();

    @AfterEach
    void end() {
        donor.shutdownNow();
    }

    private static ServerSocket port() throws IOException {
        ServerSocket port = new ServerSocket();
        port.bind(new InetSocketAddress(InetAddress.getByName(SERVER.host()), 0));
        return port;
    }

    private static CopyLink recipient(ServerSocket port, String password) throws IOException {
        return CopyLink.toDonor(SERVER, port.getLocalPort(), password, null, true);
    }

    private <T> Future<T> beside(Callable<T> work) {
        return donor.submit(work);
    }

    @Test
    void framesArriveWholeAndInOrder() throws Exception {
        try (ServerSocket port = port()) {
            Future<?> sent = beside(() -> {
                try (CopyLink link = CopyLink.toRecipient(port.accept(), SERVER, "secret", null)) {
                    link.send(CopyLink.STATE, "0-1-5");
                    link.send(CopyLink.DATA, new byte[CopyLink.LONGEST], CopyLink.LONGEST);
                    link.send(CopyLink.WHOLE, new byte[0], 0);
                    return null;
                }
            });
            byte[] payload = new byte[CopyLink.LONGEST];
            try (CopyLink link = recipient(port, "secret")) {
                CopyLink.Frame state = link.receive(payload);
                assertThat(state.kind()).isEqualTo(CopyLink.STATE);
                assertThat(CopyLink.text(payload, state)).isEqualTo("0-1-5");
                assertThat(link.receive(payload)).isEqualTo(new CopyLink.Frame(CopyLink.DATA, CopyLink.LONGEST));
                assertThat(link.receive(payload)).isEqualTo(new CopyLink.Frame(CopyLink.WHOLE, 0));
                sent.get(10, TimeUnit.SECONDS);
                assertThatThrownBy(() -> link.receive(payload)).isInstanceOf(IOException.class);
            }
        }
    }

    @Test
    void whoDoesntKnowThePasswordGetsNothing() throws Exception {
        try (ServerSocket port = port()) {
            Future<?> sent = beside(() -> CopyLink.toRecipient(port.accept(), SERVER, "secret", null));
            assertThatThrownBy(() -> recipient(port, "guessed").close()).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> sent.get(10, TimeUnit.SECONDS))
                    .isInstanceOf(ExecutionException.class)
                    .hasMessageContaining("password");
        }
    }

    @Test
    void anotherServersAgentIsRefused() throws Exception {
        try (ServerSocket port = port()) {
            Future<?> sent =
                    beside(() -> CopyLink.toRecipient(port.accept(), new Endpoint("127.0.0.1", 3307), "secret", null));
            assertThatThrownBy(() -> recipient(port, "secret").close()).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> sent.get(10, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
        }
    }

    @Test
    void bothEndsReportAnotherFormatVersion() throws Exception {
        int version = FormatVersion.CURRENT + 1;
        byte[] greeting = ByteBuffer.allocate(42)
                .put("HACOPY".getBytes(StandardCharsets.US_ASCII))
                .putInt(version)
                .array();
        try (ServerSocket port = port()) {
            Future<?> served = beside(() -> CopyLink.toRecipient(port.accept(), SERVER, "secret", null));
            try (Socket recipient = new Socket(SERVER.host(), port.getLocalPort())) {
                recipient.getOutputStream().write(greeting);
                byte[] reply = recipient.getInputStream().readAllBytes();
                assertThat(reply).hasSameSizeAs(greeting);
                assertThat(ByteBuffer.wrap(reply).getInt(6)).isEqualTo(FormatVersion.CURRENT);
            }
            assertThatThrownBy(() -> served.get(10, TimeUnit.SECONDS))
                    .hasMessageContaining(FormatVersion.peerMismatch("the recipient's agent", version));

            Future<byte[]> received = beside(() -> {
                try (Socket accepted = port.accept()) {
                    accepted.getOutputStream().write(greeting);
                    return accepted.getInputStream().readAllBytes();
                }
            });
            assertThatThrownBy(() -> recipient(port, "secret").close())
                    .hasMessage(FormatVersion.peerMismatch("the donor's agent", version));
            assertThat(received.get(10, TimeUnit.SECONDS))
                    .as("no proof follows the greeting")
                    .hasSameSizeAs(greeting);
        }
    }

    private static Socket callerFromElsewhere(Endpoint port) throws IOException {
        for (long end = System.nanoTime() + 10_000_000_000L; ; ) {
            Socket caller = new Socket();
            try {
                caller.bind(new InetSocketAddress("127.0.0.2", 0));
                caller.connect(new InetSocketAddress(port.host(), port.port()));
                return caller;
            } catch (ConnectException e) {
                // The port opens a moment after the engine.
                caller.close();
                if (System.nanoTime() > end) {
                    throw e;
                }
            }
        }
    }

    /** It is given the reason why there is no copy: beside this agent no server runs. */
    @Test
    void whoComesAgainAndAgainAndIsSilentKeepsNobodyFromACopy(@TempDir Path directory) throws Exception {
        Endpoint port = FreeEndpoint.at(SERVER.host());
        MysqlSettings settings = new MysqlSettings(
                directory.resolve("none"),
                SERVER,
                directory,
                new Credentials("agent", ""),
                "none",
                new Credentials("repl", "secret"),
                ReplicationTls.NONE,
                new ServerLimits(1_000, 1_000, 1_000, 100),
                new RebuildSettings(directory, null, null, null, port.port(), null),
                false);
        List<Socket> silent = new ArrayList<>();
        try (MariadbEngine engine = new MariadbEngine(settings)) {
            while (silent.size() < 40) {
                silent.add(callerFromElsewhere(port));
            }
            try (CopyLink link = CopyLink.toDonor(SERVER, port.port(), "secret", null, true)) {
                assertThat(link.receive(new byte[CopyLink.LONGEST]).kind()).isEqualTo(CopyLink.FAILED);
            }
            assertThat(engine.ports().get(0).refused()).containsEntry("connections", 32L);
        } finally {
            for (Socket caller : silent) {
                caller.close();
            }
        }
    }

    @Test
    void aRefusedCertificateEndsTheCopyThatIsUnderWay(@TempDir Path directory) throws Exception {
        TestAuthority authority = new TestAuthority(directory, "ours");
        TlsSettings files = authority.issue("donor", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/agent/orders/a");
        TlsSettings stolen = authority.issue("thief", "EC", "ip:127.0.0.2,uri:ha-arbiter://eu/agent/orders/b");
        Path refused = Files.createFile(directory.resolve("refused"));
        Tls donors =
                Tls.load(new TlsSettings(files.certificate(), files.key(), files.ca(), true, PeerRules.USUAL, refused));
        try (ServerSocket port = port()) {
            Future<?> sent = beside(() -> {
                try (CopyLink link = CopyLink.toRecipient(port.accept(), SERVER, "secret", donors)) {
                    while (true) {
                        link.send(CopyLink.DATA, new byte[1], 1);
                        Thread.sleep(10);
                    }
                }
            });
            try (CopyLink link = CopyLink.toDonor(SERVER, port.getLocalPort(), "secret", Tls.load(stolen), true)) {
                byte[] payload = new byte[CopyLink.LONGEST];
                // For longer than until the first look.
                for (long end = System.nanoTime() + 1_200_000_000; System.nanoTime() < end; ) {
                    assertThat(link.receive(payload).kind()).isEqualTo(CopyLink.DATA);
                }
                Files.writeString(refused, TestAuthority.serial(stolen) + "\n");
                assertThatThrownBy(() -> sent.get(5, TimeUnit.SECONDS))
                        .isInstanceOf(ExecutionException.class)
                        .hasMessageContaining("is in " + refused);
            }
        }
    }

    @Test
    void anAgentOfAnotherGroupOrAPersonGetsNothingThoughItKnowsThePassword(@TempDir Path directory) throws Exception {
        TestAuthority authority = new TestAuthority(directory, "ours");
        Tls orders = Tls.load(authority.issue("orders", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/agent/orders/a"));
        for (String name : List.of("ip:127.0.0.1,uri:ha-arbiter://eu/agent/other/x", "email:alice@example.org")) {
            Tls stranger = Tls.load(authority.issue("stranger", "EC", name));
            try (ServerSocket port = port()) {
                Future<?> sent = beside(() -> CopyLink.toRecipient(port.accept(), SERVER, "secret", orders));
                // An agent as it is would end this itself.
                try (Socket thief =
                        stranger.clientContext().getSocketFactory().createSocket(SERVER.host(), port.getLocalPort())) {
                    ((SSLSocket) thief).startHandshake();
                    assertThatThrownBy(() -> sent.get(10, TimeUnit.SECONDS))
                            .isInstanceOf(ExecutionException.class)
                            .hasMessageContaining("isn't an agent of this group");
                }
            }
            try (ServerSocket port = port()) {
                Future<?> sent = beside(() -> CopyLink.toRecipient(port.accept(), SERVER, "secret", stranger));
                assertThatThrownBy(() -> CopyLink.toDonor(SERVER, port.getLocalPort(), "secret", orders, false)
                                .close())
                        .isInstanceOf(IOException.class)
                        .hasMessageContaining("isn't an agent of this group");
                assertThatThrownBy(() -> sent.get(10, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
            }
        }
    }

    @Test
    void withTlsBothShowACertificateAndTheDonorsNamesItsHost(@TempDir Path directory) throws Exception {
        TestAuthority authority = new TestAuthority(directory, "ours");
        Tls donors = Tls.load(authority.issue("donor", "EC", "ip:127.0.0.1,uri:ha-arbiter://eu/agent/orders/a"));
        Tls recipients =
                Tls.load(authority.issue("recipient", "EC", "ip:127.0.0.2,uri:ha-arbiter://eu/agent/orders/b"));
        try (ServerSocket port = port()) {
            Future<?> sent = beside(() -> {
                try (CopyLink link = CopyLink.toRecipient(port.accept(), SERVER, "secret", donors)) {
                    link.send(CopyLink.WHOLE, new byte[0], 0);
                    return null;
                }
            });
            try (CopyLink link = CopyLink.toDonor(SERVER, port.getLocalPort(), "secret", recipients, true)) {
                assertThat(link.receive(new byte[CopyLink.LONGEST]).kind()).isEqualTo(CopyLink.WHOLE);
            }
            sent.get(10, TimeUnit.SECONDS);
        }
        Tls strangers = Tls.load(new TestAuthority(directory, "theirs").issue("stranger", "EC", "ip:127.0.0.1"));
        try (ServerSocket port = port()) {
            Future<?> refused = beside(() -> CopyLink.toRecipient(port.accept(), SERVER, "secret", donors));
            assertThatThrownBy(() -> CopyLink.toDonor(SERVER, port.getLocalPort(), "secret", strangers, true)
                            .close())
                    .isInstanceOf(IOException.class);
            assertThatThrownBy(() -> refused.get(10, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
        }
        // The recipient's certificate is valid, and of another host.
        try (ServerSocket port = port()) {
            Future<?> refused = beside(() -> CopyLink.toRecipient(port.accept(), SERVER, "secret", recipients));
            assertThatThrownBy(() -> CopyLink.toDonor(SERVER, port.getLocalPort(), "secret", donors, true)
                            .close())
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("127.0.0.1");
            assertThatThrownBy(() -> refused.get(10, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
        }
    }
}
