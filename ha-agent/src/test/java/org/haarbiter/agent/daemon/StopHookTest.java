package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.agent.core.HandedOverLease;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchSettings;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.agent.state.MarkerFile;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.ServerState;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StopHookTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(1);

    private final MemoryFleet fleet = new MemoryFleet();
    private final MemoryServer primary = fleet.add(new HostPort("a", 3306));
    private final MemoryEngine primaryEngine = new MemoryEngine(fleet, primary);
    private final MemoryServer replica = fleet.add(new HostPort("b", 3306));
    private final MemoryEngine replicaEngine = new MemoryEngine(fleet, replica);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    Path stateDirectory;

    private void startReplication() throws Exception {
        primaryEngine.promote(new PromoteRequest(1, "", 0), () -> true, TIMEOUT);
        replicaEngine.follow(new FollowRequest(primary.address(), true), TIMEOUT);
        assertThat(primary.write("before", 1_000)).isTrue();
    }

    private boolean runHook(MemoryEngine engine) {
        return StopHook.fence(
                engine,
                MarkerFile.replication(stateDirectory),
                TIMEOUT,
                TIMEOUT,
                TIMEOUT,
                null,
                listeners -> false,
                () -> false);
    }

    /** The next agent would otherwise take the seal for an operator's stop. */
    @Test
    void sealOfDisconnectedReplicaClearsTheReplicationMarker() throws Exception {
        replicaEngine.follow(new FollowRequest(new HostPort("gone", 3306), true), TIMEOUT);
        MarkerFile.replication(stateDirectory).update("a marker", Runnable::run);

        assertThat(runHook(replicaEngine)).isTrue();
        assertThat(MarkerFile.replication(stateDirectory).read()).isEmpty();
    }

    @Test
    void fencesPrimaryButNotReplica() throws Exception {
        startReplication();

        assertThat(runHook(replicaEngine)).isTrue();
        assertThat(replicaEngine.observe(TIMEOUT).receiving()).isTrue();
        assertThat(primary.write("meanwhile", 1_000)).isTrue();

        assertThat(runHook(primaryEngine)).isTrue();
        assertThat(primaryEngine.observe(TIMEOUT).writable()).isFalse();
        assertThat(primary.write("after", 100)).isFalse();
        assertThat(runHook(primaryEngine)).isTrue();
    }

    @Test
    void firstProbeLeavesTimeForTheFenceOfAnExpiringLease() throws Exception {
        startReplication();
        long now = System.nanoTime();

        assertThat(firstCalls(new HandedOverLease(now, now, now)).get("observe"))
                .containsExactly(Duration.ofMillis(100));
    }

    @Test
    void serverThatShowsNoSettingsKeepsTheGracePeriodOfItsLease() throws Exception {
        startReplication();
        long now = System.nanoTime();

        Object[] fence = firstCalls(
                        new HandedOverLease(now, now, now + Duration.ofHours(1).toNanos()))
                .get("fenceProvisionally");
        assertThat(((GracePeriod) Objects.requireNonNull(fence)[1]).remainingNanos())
                .isPositive();
    }

    /**
     * Runs the hook on a primary whose first probe times out. Returns the arguments of the first call of each engine
     * method.
     */
    private Map<String, Object[]> firstCalls(HandedOverLease lease) {
        Map<String, Object[]> calls = new HashMap<>();
        Engine target = new MemoryEngine(fleet, primary);
        Engine engine = (Engine) Proxy.newProxyInstance(
                Engine.class.getClassLoader(), new Class<?>[] {Engine.class}, (proxy, method, arguments) -> {
                    boolean first = calls.putIfAbsent(method.getName(), arguments) == null;
                    return first && method.getName().equals("observe")
                            ? Observation.ofState(ServerState.HUNG, "the login has timed out", "1")
                            : method.invoke(target, arguments);
                });
        StopHook.fence(
                engine,
                MarkerFile.replication(stateDirectory),
                TIMEOUT,
                TIMEOUT,
                TIMEOUT,
                lease,
                listeners -> false,
                () -> false);
        return calls;
    }

    /** The masters replace the cluster unless the next agent reports it in time, and that agent waits for the hook. */
    @Test
    void givesUpEarlyOnClusterNodeThatAllowsNoLogin() throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
                Engine engine = new ElasticsearchSettings(
                                new HostPort("127.0.0.1", silent.getLocalPort()),
                                null,
                                null,
                                null,
                                List.of("orders"),
                                "ha-checkpoint",
                                5_000,
                                5_000,
                                false)
                        .open()) {
            Duration probeTimeout = TIMEOUT.dividedBy(8);
            assertThat(engine.observe(probeTimeout).state())
                    .as("a node that is slow to reject its first login")
                    .isEqualTo(ServerState.INACCESSIBLE);
            AtomicInteger attempts = new AtomicInteger();

            boolean safe = StopHook.fence(
                    engine,
                    MarkerFile.replication(stateDirectory),
                    probeTimeout,
                    TIMEOUT,
                    TIMEOUT,
                    null,
                    listeners -> false,
                    () -> {
                        attempts.incrementAndGet();
                        return false;
                    });

            assertThat(safe).isFalse();
            assertThat(attempts)
                    .as("one attempt asks after its probe and after its fence")
                    .hasValue(2);
        }
    }

    @Test
    void killsHungServerAndSkipsDeadServer() throws Exception {
        startReplication();
        primary.freeze();

        assertThat(runHook(primaryEngine)).isTrue();
        assertThat(primaryEngine.observe(TIMEOUT).state()).isEqualTo(ServerState.DEAD);
        assertThat(runHook(primaryEngine)).isTrue();
    }
}
