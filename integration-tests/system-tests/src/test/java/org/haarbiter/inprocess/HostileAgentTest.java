package org.haarbiter.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.protocol.ClusterNodeMessage;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.HeartbeatMessage;
import org.haarbiter.common.protocol.HostPortMessage;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MemberReportMessage;
import org.haarbiter.common.protocol.NodeAddressMessage;
import org.haarbiter.common.protocol.ProtocolMessage;
import org.haarbiter.common.protocol.ServerStateMessage;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An attacker with one agent's key can report anything about that member. No such report may affect the masters or
 * other groups.
 */
@Tag("full-only")
class HostileAgentTest {
    /** More than a master accepts from one sender in a burst. */
    private static final int BURST_SIZE = 60;

    @Test
    void maliciousHeartbeatsDoNotAffectMastersOrOtherMembers(@TempDir Path directory) throws Exception {
        try (MemoryArbiter arbiter = new MemoryArbiter(directory, MemoryArbiter.RELAXED_TIMING, 3)) {
            arbiter.startMasters();
            arbiter.startAgents("a", "b", "c");
            MemoryServer server = arbiter.server(arbiter.awaitPrimary());
            long epoch = arbiter.group().epoch();
            for (String master : List.of("m1", "m2", "m3")) {
                sendMaliciousReports(arbiter.addresses(master).agents());
            }
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(3);
            int writes = 0;
            for (int i = 0; System.nanoTime() < deadline; i++) {
                writes += server.write("hostile-" + i, 200) ? 1 : 0;
            }
            assertThat(writes).as("writes acknowledged during the attack").isGreaterThan(100);
            assertThat(arbiter.errors).isEmpty();
            assertThat(arbiter.group().epoch()).as("no switch happened").isEqualTo(epoch);
        }
    }

    private static void sendMaliciousReports(HostPort port) {
        // A position of another engine, which cannot be compared with the group's.
        send(port, report().setProtocol(ProtocolMessage.PROTOCOL_MARIADB).setReceived("0-1-5"), 1);
        // As many new nodes as fit into a frame, each with a long position.
        send(port, oversizedReport(), 3);
        send(
                port,
                report().setProtocol(ProtocolMessage.PROTOCOL_REDIS).setReceived("a1:1,".repeat(30_000) + "a1:1"),
                3);
        send(port, report().setReceived(" ".repeat(190_000)).setApplied(" ".repeat(190_000)), BURST_SIZE);
    }

    private static MemberReportMessage.Builder report() {
        return MemberReportMessage.newBuilder()
                .setGroup(MemoryArbiter.GROUP)
                .setMember("attacker")
                .setEngine("memory")
                .setProtocol(ProtocolMessage.PROTOCOL_MYSQL)
                .setAddress(HostPortMessage.newBuilder().setHost("127.0.0.1").setPort(3_306))
                .setState(ServerStateMessage.STATE_RUNNING)
                .setReceiving(true)
                .setApplying(true)
                .setPriority(1);
    }

    private static MemberReportMessage.Builder oversizedReport() {
        ClusterNodeMessage.Builder node = ClusterNodeMessage.newBuilder().setName("n");
        for (int i = 0; i < 300_000; i++) {
            node.addNodes(NodeAddressMessage.getDefaultInstance());
        }
        return report().setNode(node);
    }

    private static void send(HostPort port, MemberReportMessage.Builder report, int times) {
        try (Socket socket = new Socket(port.host(), port.port())) {
            for (int i = 1; i <= times; i++) {
                LinkFrame.newBuilder()
                        .setFormatVersion(FormatVersion.CURRENT)
                        .setHeartbeat(HeartbeatMessage.newBuilder()
                                .setSession(7)
                                .setSequence(i)
                                .setReport(report))
                        .build()
                        .writeDelimitedTo(socket.getOutputStream());
            }
            socket.getOutputStream().flush();
            socket.setSoTimeout(200);
            int _ = socket.getInputStream().read();
        } catch (IOException e) {
            // A rejection and a missing response are equally acceptable.
            assertThat(e).isNotNull();
        }
    }
}
