package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.Test;

class PreparationRunnerTest {
    @Test
    void roundTripIsKnownOnlyIfAgentAcceptsConnections() throws IOException {
        HostPort agent;
        try (ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            agent = new HostPort("127.0.0.1", listener.getLocalPort());
            assertThat(PreparationRunner.roundTripMicros(agent)).isPositive();
        }
        assertThat(PreparationRunner.roundTripMicros(agent)).isZero();
    }
}
