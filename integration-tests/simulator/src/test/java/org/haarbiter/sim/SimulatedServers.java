package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.state.policy.Policy;

/** Three simulated servers with the shipped settings, in a world whose masters and agents never start. */
final class SimulatedServers implements AssumptionContract.Servers {
    private static final long SECOND = 1_000_000_000L;
    private static final SimServer.Callback SUCCEEDS =
            problem -> assertThat(problem).isNull();

    private final World world;
    private final SimGroup group;
    private final SimServer primary;
    private boolean loaded;

    SimulatedServers(ReplicationProtocol kind) {
        world = new World(
                new World.Config(3, 3, kind, Policy.LOSSLESS, true, 1, QuorumLossPolicy.FENCE, 1, false, false, true),
                new SeededRandom(1),
                false);
        group = world.groups.get(0);
        primary = group.servers.get(0);
        primary.commitNanos = 2_000_000;
        group.servers.forEach(server -> server.boot(1));
        primary.configure(null, true, 1);
        pause();
    }

    @Override
    public ReplicationProtocol protocol() {
        return group.kind;
    }

    @Override
    public AssumptionContract.Write insert() {
        primary.write();
        long transaction = primary.lastTransaction();
        return new AssumptionContract.Write() {
            @Override
            public boolean succeeded() {
                return world.invariants.isAcknowledged(group, transaction);
            }

            @Override
            public boolean isVisibleOn(int member) {
                return group.servers.get(member).isVisible(transaction);
            }
        };
    }

    @Override
    public void cancelQuery() {
        primary.cancelCommits();
    }

    @Override
    public void releaseCommits(String replicated) {
        primary.releaseCommits(replicated, SUCCEEDS);
    }

    @Override
    public void requireTwoAcks() {
        primary.setRequiredAcks(1, 2, SUCCEEDS);
    }

    @Override
    public void fencePrimary() {
        primary.fence(false, SUCCEEDS);
    }

    @Override
    public void follow(int replica, boolean sendsAcks) {
        group.servers.get(replica).follow(new FollowRequest(primary.address, sendsAcks), SUCCEEDS);
    }

    @Override
    public void seal(int replica) {
        group.servers.get(replica).seal(SUCCEEDS);
    }

    @Override
    public void blockApplier(int replica) {
        group.servers.get(replica).applyLagNanos = 3_600 * SECOND;
    }

    @Override
    public void crashAndRestart(int member) {
        SimServer server = group.servers.get(member);
        server.crash("killed");
        server.boot(1);
        pause();
    }

    @Override
    public void underLoad(Runnable action) {
        loaded = true;
        writeWhileLoaded();
        action.run();
        loaded = false;
    }

    private void writeWhileLoaded() {
        if (loaded) {
            primary.write();
            world.eventQueue.schedule(1_000_000, this::writeWhileLoaded);
        }
    }

    @Override
    public Observation probe(int member) {
        return group.servers.get(member).probe();
    }

    @Override
    public void await(String description, BooleanSupplier condition) {
        assertThat(world.runUntil(condition, 60 * SECOND)).as(description).isTrue();
    }

    @Override
    public void pause() {
        world.runFor(SECOND);
    }
}
