package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.channels.ServerSocketChannel;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConnectionResetTest {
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
