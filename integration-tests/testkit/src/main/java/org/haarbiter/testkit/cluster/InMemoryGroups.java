package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.daemon.AgentNode;
import org.haarbiter.agent.daemon.WatchdogReporter;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Timing;

/**
 * Additional groups for a test cluster, more than this machine could run database servers for. The agents and their
 * connections to the masters are real; the servers are in-memory fakes. Each group has its primary in the north site
 * and two replicas in the south site.
 */
final class InMemoryGroups implements AutoCloseable {
    private static final int MEMBERS = 3;
    private static final int MIN_THREADS = 16;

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

    /** Starts the shards. Does not wait for the masters to adopt them. */
    InMemoryGroups(TestCluster cluster, int count, Timing timing) throws IOException {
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
                shard.agents()
                        .add(new AgentNode(
                                new MemberIdentity(
                                        name,
                                        name + "-" + member,
                                        member == 1 ? "north" : "south",
                                        server.address(),
                                        new HostPort(server.address().host(), 17_401),
                                        true),
                                new MemoryEngine(fleet, server),
                                timing,
                                0,
                                stateDir,
                                cluster.masters().agentListenerAddresses(),
                                null,
                                WatchdogReporter.none()));
            }
        }
    }

    List<Shard> all() {
        return List.copyOf(shards);
    }

    /** Simulates the permanent loss of the north site, including its servers and agents. */
    void loseNorthSite() throws InterruptedException, ExecutionException {
        runInParallel(shards, shard -> {
            shard.primary().setPartitioned(true);
            shard.agents().get(0).close();
            shard.primary().kill();
            return shard.name();
        });
    }

    /** Runs the task with one thread per shard, and returns the results in shard order. */
    static <T> List<T> runInParallel(List<Shard> shards, ShardTask<T> task)
            throws InterruptedException, ExecutionException {
        ExecutorService executor = Executors.newFixedThreadPool(Math.max(MIN_THREADS, shards.size()));
        try {
            List<Callable<T>> calls = new ArrayList<>();
            shards.forEach(shard -> calls.add(() -> task.run(shard)));
            List<T> results = new ArrayList<>();
            for (Future<T> future : executor.invokeAll(calls)) {
                results.add(future.get());
            }
            return results;
        } finally {
            executor.shutdownNow();
        }
    }

    /** A task that runs against one shard. */
    interface ShardTask<T> {
        T run(Shard shard) throws InterruptedException;
    }

    @Override
    public void close() {
        shards.forEach(shard -> shard.agents().forEach(AgentNode::close));
    }
}
