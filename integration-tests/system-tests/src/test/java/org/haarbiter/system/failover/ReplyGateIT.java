package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.haarbiter.agent.process.ReplyGate;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.VirtualNetwork;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The reply gate's rules in the real kernel, in front of a plain socket. A pause is a time in which the server sends
 * nothing.
 */
@Tag("pauses")
class ReplyGateIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final ReplyGate.Timeouts TIMEOUTS = new ReplyGate.Timeouts(TIMEOUT.toMillis(), 200, false);

    private final Deque<AutoCloseable> resources = new ArrayDeque<>();
    private VirtualNetwork.Node serverHost;
    private VirtualNetwork.Node clientHost;
    private InetSocketAddress address;
    private ServerSocket listener;
    private ReplyGate gate;

    private record Connection(Socket client, Socket server) {
        void reply() throws IOException {
            server.getOutputStream().write(1);
        }

        void assertReplyArrives() throws IOException {
            client.setSoTimeout((int) TIMEOUT.toMillis());
            assertThat(client.getInputStream().read()).isEqualTo(1);
        }

        void assertReplyIsWithheld() throws IOException {
            client.setSoTimeout(500);
            assertThatThrownBy(() -> client.getInputStream().read()).isInstanceOf(SocketTimeoutException.class);
        }
    }

    @BeforeEach
    void install() throws Exception {
        RootPrivileges.assumeNetworkNamespaces();
        List<VirtualNetwork.Node> hosts =
                closedLater(VirtualNetwork.open(List.of("server", "client"))).hosts();
        serverHost = hosts.get(0);
        clientHost = hosts.get(1);
        address = new InetSocketAddress(serverHost.address(), 6379);
        listener = closedLater(serverHost.call(() -> new ServerSocket(address.getPort())));
        gate = closedLater(serverHost.call(() -> new ReplyGate(address, List.of(), TIMEOUTS)));
    }

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    @Test
    void shortRenewalReplacesLongOne() throws Exception {
        Connection connection = connect();
        gate.renew(true);
        awaitShortTimeout();
        connection.reply();
        connection.assertReplyArrives();

        gate.renew(false);
        awaitShortTimeout();
        connection.reply();
        connection.assertReplyIsWithheld();
        gate.renew(true);
        connection.assertReplyArrives();
    }

    /** The replicas lose contact too, so the server may have a successor. */
    @Test
    void staysClosedWithoutAgentUntilItIsRemoved() throws Exception {
        Connection connection = connect();
        gate.renew(false);
        gate.close();
        awaitShortTimeout();
        connection.reply();
        connection.assertReplyIsWithheld();
        connection.assertReplyIsWithheld();
        assertThat(holdsPort("armed")).isTrue();

        serverHost.call(() -> {
            ReplyGate.remove(address);
            return true;
        });
        connection.assertReplyArrives();
    }

    @Test
    void restoredTableHasNoEffectUntilItIsRenewed(@TempDir Path directory) throws Exception {
        gate.renew(false);
        Path saved = Files.writeString(directory.resolve("saved.nft"), nft("list ruleset"));
        nft("flush ruleset; include \"" + saved + "\"");
        assertThat(holdsPort("armed")).isTrue();
        awaitShortTimeout();
        Connection connection = connect();
        connection.reply();
        connection.assertReplyArrives();

        gate.renew(false);
        awaitShortTimeout();
        connection.reply();
        connection.assertReplyIsWithheld();
    }

    @Test
    void strictGateClosesAlthoughTheServerKeepsSending() throws Exception {
        Connection connection = connect();
        ReplyGate.Timeouts strict = new ReplyGate.Timeouts(1_000, 200, true);
        ReplyGate installed = closedLater(serverHost.call(() -> new ReplyGate(address, List.of(), strict)));
        installed.renew(true);
        Connection busy = connect();
        Polling.await("the long timeout", TIMEOUT).until(() -> {
            busy.reply();
            return !holdsPort("open_long");
        });
        connection.reply();
        connection.assertReplyIsWithheld();
        installed.renew(true);
        connection.assertReplyArrives();
    }

    @Test
    void shutGateIgnoresRenewalsAndSparesLocalConnections() throws Exception {
        Connection remote = connect();
        Connection local = connectFrom(serverHost);
        serverHost.call(() -> {
            ReplyGate.shut(address, List.of(new InetSocketAddress(address.getPort())));
            return true;
        });
        assertThat(serverHost.call(() -> ReplyGate.isAbsent(address))).isTrue();
        gate.renew(true);
        remote.reply();
        local.reply();
        local.assertReplyArrives();
        remote.assertReplyIsWithheld();

        closedLater(serverHost.call(() -> new ReplyGate(address, List.of(), TIMEOUTS)));
        remote.assertReplyArrives();
        assertThat(serverHost.call(() -> ReplyGate.isAbsent(address))).isFalse();
    }

    private void awaitShortTimeout() {
        Polling.await("the short timeout", TIMEOUT).until(() -> !holdsPort("open_short"));
    }

    private boolean holdsPort(String set) throws Exception {
        return nft("list set " + nft("list tables").strip().substring("table ".length()) + " " + set)
                .contains("elements");
    }

    private String nft(String command) throws Exception {
        return serverHost.call(() -> ServerBinaries.run("nft", command));
    }

    private Connection connect() throws Exception {
        return connectFrom(clientHost);
    }

    private Connection connectFrom(VirtualNetwork.Node host) throws Exception {
        Socket client = closedLater(host.call(() -> new Socket(address.getAddress(), address.getPort())));
        return new Connection(client, closedLater(listener.accept()));
    }

    private <T extends AutoCloseable> T closedLater(T resource) {
        resources.push(resource);
        return resource;
    }
}
