package org.haarbiter.testkit.cluster;

import com.sun.jna.Library;
import com.sun.jna.Native;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.daemon.AgentNode;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.transport.LinkLoop;
import org.haarbiter.testkit.Polling;

/**
 * Additional groups for a test cluster, more than this machine could run database servers for. The agents and their
 * connections to the masters are real; the servers are in-memory fakes. Each group has its primary in the north site
 * and two replicas in the south site.
 */
final class InMemoryGroups implements AutoCloseable {
    private static final int MEMBERS = 3;
    private static final int PR_FUTEX_HASH = 78;
    private static final long PR_FUTEX_HASH_SET_SLOTS = 1;
    private static final long FUTEX_SLOTS = 16_384;

    private interface LibC extends Library {
        int prctl(int option, long second, long third, long fourth, long fifth);
    }

    /** One in-memory group. */
    record Shard(String name, List<MemoryServer> servers, List<AgentNode> agents) {
        MemoryServer primary() {
            return servers.get(0);
        }

        List<MemoryServer> replicas() {
            return servers.subList(1, MEMBERS);
        }
    }

    private final List<Shard> shards = new ArrayList<>();
    private final CountDownLatch closed = new CountDownLatch(1);

    /** One loop per site. With a loop for each of 750 agents, their heartbeats took most of a CPU from the masters. */
    private final LinkLoop north = new LinkLoop();

    private final LinkLoop south = new LinkLoop();

    /** Starts the shards, in a cluster with TLS. Does not wait for the masters to adopt them. */
    InMemoryGroups(TestCluster cluster, int count, Timing timing) throws IOException {
        enlargeFutexTable();
        for (int i = 1; i <= count; i++) {
            String name = "shard-%03d".formatted(i);
            MemoryFleet fleet = new MemoryFleet();
            Shard shard = new Shard(name, new ArrayList<>(), new ArrayList<>());
            shards.add(shard);
            for (int member = 1; member <= MEMBERS; member++) {
                MemoryServer server = fleet.add(new HostPort("127.7." + i + "." + member, 3306));
                if (member > 1) {
                    server.configureSource(shard.primary().address());
                }
                shard.servers().add(server);
                Path stateDir = cluster.spec().workDir().resolve("shards").resolve(name + "-" + member);
                MemberIdentity identity = new MemberIdentity(
                        name,
                        name + "-" + member,
                        member == 1 ? "north" : "south",
                        server.address(),
                        new HostPort(server.address().host(), 17_401),
                        true);
                shard.agents()
                        .add(AgentNode.onSharedLoop(
                                identity,
                                new MemoryEngine(fleet, server),
                                timing,
                                stateDir,
                                cluster.masters().agentListenerAddresses(),
                                cluster.authority()
                                        .createAgentContext(
                                                stateDir.resolve("tls"),
                                                name,
                                                identity.member(),
                                                server.address().host()),
                                member == 1 ? north : south));
            }
            // A member whose TLS handshake waits behind many others would miss its group's automatic adoption.
            Polling.await("the agents of " + name + " are connected", TestCluster.START_TIMEOUT)
                    .pollInterval(Polling.backOff())
                    .until(() -> shard.agents().stream()
                            .allMatch(agent ->
                                    agent.mastersConnected() == cluster.spec().masters()));
        }
    }

    List<Shard> all() {
        return List.copyOf(shards);
    }

    /**
     * Simulates a power loss in the north site. Its agents fall silent at once and reset no connection. Closing them
     * instead would take seconds, and CPU time from the survivors.
     */
    void loseNorthSite() {
        north.executor().execute(this::awaitClose);
        shards.forEach(shard -> shard.primary().setPartitioned(true));
    }

    private void awaitClose() {
        try {
            closed.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Since Linux 6.16, a process's futex hash table is sized by the number of CPUs. With the thousands of threads of
     * 750 agents on two CPUs, searching it took a quarter of the machine. Older kernels reject the call, and do not
     * need it.
     */
    private static void enlargeFutexTable() {
        Native.load("c", LibC.class).prctl(PR_FUTEX_HASH, PR_FUTEX_HASH_SET_SLOTS, FUTEX_SLOTS, 0, 0);
    }

    @Override
    public void close() {
        closed.countDown();
        shards.forEach(shard -> shard.agents().forEach(AgentNode::close));
        north.close();
        south.close();
    }
}
