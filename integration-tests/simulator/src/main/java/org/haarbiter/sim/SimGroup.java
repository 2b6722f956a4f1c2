package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/** A simulated group: its servers, its agents and its initial policy. */
final class SimGroup {
    final String name;
    final ReplicationProtocol kind;
    final Policy policy;
    final World world;
    final List<SimServer> servers = new ArrayList<>();
    final List<SimAgent> agents = new ArrayList<>();
    final String[] uuids;

    /** The transactions that no client relies on: those written on a replica, and those that have been accepted. */
    final TreeSet<Long> errant = new TreeSet<>();

    private int historyCount;

    /** The time of the operator's last promote command. */
    long lastPromoteNanos;

    /** Until this time the operator waits for the leader to give up on the member that the last command has named. */
    long awaitsFallbackUntilNanos;

    SimGroup(String name, ReplicationProtocol kind, Policy policy, int size, World world) {
        this.name = name;
        this.kind = kind;
        this.policy = policy;
        this.world = world;
        this.uuids = new String[size + 1];
        for (int i = 0; i <= size; i++) {
            uuids[i] = "00000000-0000-0000-0000-%012d".formatted(i);
        }
    }

    /** Allocates a new Redis replication ID. */
    int nextHistory() {
        return 0xa00 + ++historyCount;
    }

    /** The group's current policy. */
    Policy policy() {
        Group committed = world.invariants.latestState().group(name);
        return committed == null ? policy : committed.policy();
    }

    boolean isLossless() {
        return policy().durability() == Durability.LOSSLESS;
    }

    @Nullable
    SimServer serverAt(@Nullable HostPort address) {
        for (SimServer server : servers) {
            if (server.address.equals(address)) {
                return server;
            }
        }
        return null;
    }

    SimServer server(String serverName) {
        for (SimServer server : servers) {
            if (server.name.equals(serverName)) {
                return server;
            }
        }
        throw new IllegalArgumentException("no server '" + serverName + "' (known: " + servers + ")");
    }

    SimAgent agent(String serverName) {
        for (SimAgent agent : agents) {
            if (agent.server.name.equals(serverName)) {
                return agent;
            }
        }
        throw new IllegalArgumentException("no agent of '" + serverName + "'");
    }
}
