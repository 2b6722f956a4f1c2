package org.haarbiter.sim;

import java.util.Locale;
import org.haarbiter.agent.core.SwitchoverWait;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.master.core.state.Group;

/**
 * Stops the server of a primary, or those of all members together, as {@code ha-agent before-stop} does: each after its
 * wait for a switchover. These faults have their own random stream.
 */
final class PlannedStopFaults {
    private static final int IDLE_MILLIS = 1_000;
    private static final long POLL_NANOS = 10_000_000;

    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;

    PlannedStopFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    void start() {
        world.scheduleFault(random.millis(500, 3_000), () -> {
            world.groups.forEach(this::stopServers);
            start();
        });
    }

    private void stopServers(SimGroup group) {
        Group committed = world.committed(group);
        if (committed == null) {
            return;
        }
        boolean all = random.percent(20);
        for (SimServer server : group.servers) {
            if (all || server.name.equals(committed.primary())) {
                // A short timeout stops the server in the middle of its switchover.
                int maxMillis = random.percent(30) ? random.nextInt(500) : 5_000;
                world.scheduleFault(
                        random.millis(0, 400),
                        () -> stopAfter(
                                new SwitchoverWait(
                                        SwitchoverRequest.SERVER_STOP, IDLE_MILLIS, maxMillis, world.eventQueue.now()),
                                group.agent(server.name)));
            }
        }
    }

    private void stopAfter(SwitchoverWait wait, SimAgent agent) {
        SwitchoverWait.Outcome outcome = wait.poll(agent.goal(), agent.report(), world.eventQueue.now());
        if (outcome == null && !world.healed) {
            agent.switchoverRequest = SwitchoverRequest.SERVER_STOP;
            world.eventQueue.schedule(POLL_NANOS, () -> stopAfter(wait, agent));
            return;
        }
        agent.switchoverRequest = SwitchoverRequest.NONE;
        if (outcome != null && !world.healed) {
            world.count(
                    "planned-stop-" + outcome.name().toLowerCase(Locale.ROOT).replace('_', '-'));
            world.eventQueue.log("planned stop of " + agent.server.name + ": " + outcome);
            faults.kill(agent.server);
        }
    }
}
