package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.time.Ticker;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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

    /** The previous agent began the restart before the group was adopted. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @Timeout(60)
    void restartRestoresTheRoleOnlyIfAgentEnforcesNone(boolean fenced, @TempDir Path directory) throws Exception {
        MemoryServer server = new MemoryFleet().add(new HostPort("db1", 1));
        CountDownLatch start = server.preparer().delayStart();
        Path file = PreparationRunner.Restart.file(directory);
        new PreparationRunner.Restart(Purpose.ADOPTION, true).write(file);
        MemberReport report = StartHookHandlerTest.report(ServerState.DEAD, -1);
        try (PreparationRunner runner = new PreparationRunner(server::preparer, _ -> {}, directory, Ticker.SYSTEM)) {
            runner.update(null, report);
            runner.update(new Goal(1, 3, fenced ? RoleGoal.Fenced.UNDECIDED : new RoleGoal.Observe(false), ""), report);
            start.countDown();
            while (Files.exists(file)) {
                Thread.sleep(10);
            }
        }
        assertThat(server.write("row", 0)).isEqualTo(!fenced);
    }
}
