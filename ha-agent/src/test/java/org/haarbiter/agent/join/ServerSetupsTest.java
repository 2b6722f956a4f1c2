package org.haarbiter.agent.join;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A join selects exactly one server, or explains why it cannot. */
class ServerSetupsTest {
    @Test
    void readsListeningSockets() throws Exception {
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (ServerSocket socket = new ServerSocket(0, 1, loopback)) {
            ListeningProcess self = ListeningProcess.read((int) ProcessHandle.current().pid());
            assertThat(self.listensOn(loopback, socket.getLocalPort())).isTrue();
            assertThat(self.listensOn(InetAddress.getByAddress(new byte[] {10, 0, 1, 21}), socket.getLocalPort())).isFalse();
        }
    }

    @Test
    void needsAPortForSeveralServers() throws Exception {
        List<ListeningProcess> servers = List.of(server(1, 3306), server(2, 3307));
        assertThat(ServerSetups.select(servers, 3307).pid()).isEqualTo(2);
        assertThatThrownBy(() -> ServerSetups.select(servers, 0)).hasMessageContainingAll("3306", "3307", "--port");
        assertThatThrownBy(() -> ServerSetups.select(servers, 3308)).hasMessageContainingAll("port 3308", "3306");
        assertThatThrownBy(() -> ServerSetups.select(List.of(), 0)).hasMessageContaining("Start the server");
    }

    @Test
    void rejectsInvalidOptions() {
        assertThatThrownBy(() -> parse("--tokn=secret")).hasMessageContaining("'--tokn'").hasMessageNotContaining("secret");
        assertThatThrownBy(() -> parse("--site", "--dry-run")).hasMessage("--site requires a value");
        assertThatThrownBy(() -> parse("--dry-run=no")).hasMessage("--dry-run takes no value");
        assertThatThrownBy(() -> parse("--port=x").number("--port", 9)).hasMessageContaining("got 'x'");
    }

    private static HostOptions parse(String... arguments) {
        return HostOptions.parse(List.of(arguments), AgentJoin.OPTIONS);
    }

    private static ListeningProcess server(int pid, int port) {
        return new ListeningProcess(pid, List.of("mariadbd"), List.of(), List.of(new InetSocketAddress(port)));
    }
}
