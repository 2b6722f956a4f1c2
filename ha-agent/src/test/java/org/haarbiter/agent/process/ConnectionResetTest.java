package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.Set;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConnectionResetTest {
    @Test
    void countsClientsByPortOnlyWhileItSeesTheListener() throws IOException {
        ServerSocketChannel listener =
                ServerSocketChannel.open().bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        try (ConnectionReset connections =
                new ConnectionReset(new HostPort("127.0.0.1", listener.socket().getLocalPort()))) {
            try (listener;
                    SocketChannel client = SocketChannel.open(listener.getLocalAddress());
                    SocketChannel accepted = listener.accept()) {
                Set<Integer> ports = Set.of(client.socket().getLocalPort());
                assertThat(connections.countResponsiveClients(ports, 3)).isEqualTo(1);
                assertThat(connections.countResponsiveClients(Set.of(), 3)).isZero();
                accepted.shutdownOutput();
                assertThat(connections.countResponsiveClients(ports, 3)).isZero();
            }
            assertThat(connections.countResponsiveClients(Set.of(), 3)).isEqualTo(-1);
        }
    }

    @ParameterizedTest
    @CsvSource({"127.0.0.1, true", "0.0.0.0, false"})
    void findsMissingWildcardListener(String host, boolean lacksIpv4) throws IOException {
        try (ServerSocketChannel listener =
                        ServerSocketChannel.open(StandardProtocolFamily.INET).bind(new InetSocketAddress(host, 0));
                ConnectionReset connections = new ConnectionReset(
                        new HostPort("127.0.0.1", listener.socket().getLocalPort()))) {
            assertThat(connections.lacksWildcardListener(false)).isEqualTo(lacksIpv4);
            assertThat(connections.lacksWildcardListener(true)).isTrue();
        }
    }
}
