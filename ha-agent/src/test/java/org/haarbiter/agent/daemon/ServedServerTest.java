package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.core.Identity;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.settings.Timing;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ServedServerTest {
    private static final Duration LIMIT = Duration.ofMinutes(1);

    private static final CompletableFuture<Void> NOW = CompletableFuture.completedFuture(null);
    private final MemoryFleet fleet = new MemoryFleet();
    private final MemoryServer server = fleet.add(new Endpoint("127.0.0.1", 13_306));

    private AgentSettings openPrimary(Path directory) throws Exception {
        new MemoryEngine(fleet, server).promote(new Promotion(1, "", 0), () -> true, LIMIT);
        return settings(directory, 17_409);
    }

    private AgentSettings settings(Path directory, int agentPort) {
        return new AgentSettings(
                new Identity("members", "a", "here", server.address(), new Endpoint("127.0.0.1", agentPort), true),
                List.of(new Endpoint("127.0.0.1", 1)),
                directory,
                null,
                null,
                Timing.Profile.NORMAL.timing(),
                0,
                () -> new MemoryEngine(fleet, server),
                null);
    }

    @Test
    void theStopHookFencesOnlyAnAdoptedServer(@TempDir Path directory) throws Exception {
        AgentSettings settings = openPrimary(directory);
        MemoryEngine witness = new MemoryEngine(fleet, server);

        StopHook.fenceAndClose(settings);
        assertThat(witness.observe(LIMIT).writable()).isTrue();

        new EpochFile(directory).write(new EpochStamp(-2, 1, 1, -1, "db-1"));
        StopHook.fenceAndClose(settings);
        assertThat(witness.observe(LIMIT).writable()).isFalse();
    }

    @Test
    void aSecondAgentOfTheSameServerStartsOnlyAfterTheFirstHasStopped(@TempDir Path directory) throws Exception {
        AgentSettings second = settings(directory.resolve("second"), 17_410);
        AgentSettings first = openPrimary(directory.resolve("first"));
        RunningAgent running = new RunningAgent(first, ServiceUnit.none(), status -> {});
        try {
            assertThatIOException()
                    .isThrownBy(() -> new RunningAgent(second, ServiceUnit.none(), status -> {}).close())
                    .withMessageContaining("another agent on this host already manages members/a at 127.0.0.1:13306");
            assertThat(StopHook.managedByAnotherAgent(second)).isTrue();

            // Any local user can take the lock, so it must not disarm the hook of an agent that has had a lease.
            new EpochFile(first.stateDirectory()).write(new EpochStamp(1, 1, 1, 1, "a"));
            assertThat(StopHook.managedByAnotherAgent(first)).isFalse();
        } finally {
            running.close();
        }
        assertThat(StopHook.managedByAnotherAgent(second)).isFalse();
        new RunningAgent(second, ServiceUnit.none(), status -> {}).close();
    }

    @Test
    void aPrimaryWhoseAgentCannotStartIsFencedIfItEverHadALease(@TempDir Path directory) throws Exception {
        AgentSettings settings = openPrimary(directory);
        Files.writeString(directory.resolve("epoch"), "no number");
        ServedServer served =
                new ServedServer(new ServedServer.Version(settings, ""), ServiceUnit.none(), status -> {}, "a", NOW);
        await(() -> served.failure() != null);
        MemoryEngine witness = new MemoryEngine(fleet, server);
        await(() -> {
            served.watch(100, 0);
            return !witness.observe(LIMIT).writable();
        });
        served.want(null);
        served.ended().get();
    }

    @Test
    void theServerOfAnAgentThatStandsStillIsFencedAndGetsAnother(@TempDir Path directory) throws Exception {
        AgentSettings settings = openPrimary(directory);
        ServiceUnit unit = ServiceUnit.of(
                Map.of("NOTIFY_SOCKET", directory.resolve("notify").toString()), 1, directory);
        AtomicBoolean stall = new AtomicBoolean();
        Semaphore release = new Semaphore(0);
        // The agent's loop reports its status, so that is where it can be held.
        ServedServer served = new ServedServer(
                new ServedServer.Version(settings, ""),
                unit,
                status -> {
                    if (stall.getAndSet(false)) {
                        release.acquireUninterruptibly();
                    }
                },
                "a",
                NOW);
        await(served::up);
        assertThat(server.write("before", 1_000)).isTrue();

        Files.writeString(directory.resolve("epoch"), "1 1 7f 5e db-1");
        stall.set(true);
        await(release::hasQueuedThreads);
        await(() -> {
            served.watch(100, 1_000);
            return !served.up();
        });
        MemoryEngine witness = new MemoryEngine(fleet, server);
        await(() -> !witness.observe(LIMIT).writable());

        release.release();
        await(served::up);
        served.want(null);
        assertThat(served.left().get()).isTrue();
        served.ended().get();
    }

    private static void await(BooleanSupplier condition) {
        long start = System.nanoTime();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime() - start).isLessThan(LIMIT.toNanos());
            LockSupport.parkNanos(5_000_000);
        }
    }
}
