package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerState;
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
                engine, MarkerFile.replication(stateDirectory), TIMEOUT, TIMEOUT, TIMEOUT, null, () -> false);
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
    void killsHungServerAndSkipsDeadServer() throws Exception {
        startReplication();
        primary.freeze();

        assertThat(runHook(primaryEngine)).isTrue();
        assertThat(primaryEngine.observe(TIMEOUT).state()).isEqualTo(ServerState.DEAD);
        assertThat(runHook(primaryEngine)).isTrue();
    }
}
