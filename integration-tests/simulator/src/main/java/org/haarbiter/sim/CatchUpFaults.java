package org.haarbiter.sim;

import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.policy.SitePolicy;

/**
 * Sets site policies and promotion priorities, lets the preferred replica fall behind, and fails the primary. During
 * the catch-up, the donor, a preferred replica or the masters often fail too. These faults have their own random
 * stream.
 */
final class CatchUpFaults {
    private static final Pattern REMEDY =
            Pattern.compile("override the promotion policy, run 'hactl promote \\S+ (\\S+)");

    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;
    private final SimGroup group;
    private long disturbedEpoch;

    CatchUpFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
        this.group = world.groups.get(0);
    }

    /** Acts as an operator who follows the remedy of a failover that the policy blocks; false if there is none. */
    static boolean overridePolicy(World world, SimGroup group) {
        Matcher remedy = REMEDY.matcher(world.explain(group.name));
        if (!remedy.find()) {
            return false;
        }
        world.count("operator-overrode-promotion-policy");
        group.lastPromoteNanos = world.eventQueue.now();
        world.command(new AdminCommand.Promote(group.name, remedy.group(1), false, 0, "operator", "any site will do"));
        return true;
    }

    void start() {
        schedule(1_500, 2_500, this::failPrimary);
        schedule(1_500, 1_600, this::disturbCatchUp);
    }

    private void failPrimary() {
        Group committed = world.committed(group);
        if (committed == null || committed.replicas().isEmpty() || !(committed.phase() instanceof Phase.Steady)) {
            schedule(200, 400, this::failPrimary);
            return;
        }
        schedule(3_000, 6_000, this::failPrimary);
        SimServer primary = group.server(committed.primary());
        String preferred = committed
                .replicas()
                .get(random.nextInt(committed.replicas().size()))
                .name();
        TreeMap<String, Long> priorities = new TreeMap<>();
        committed.members().keySet().forEach(name -> priorities.put(name, 50L * random.nextInt(8)));
        priorities.put(preferred, 1L);
        SitePolicy sitePolicy = random.percent(50)
                ? SitePolicy.ANY
                : random.percent(60) ? SitePolicy.PREFER_SAME : SitePolicy.SAME_ONLY;
        PolicyPatch patch = new PolicyPatch(
                null,
                null,
                null,
                null,
                null,
                null,
                sitePolicy.label(),
                20L + random.nextInt(1_500),
                priorities,
                null,
                null,
                null);
        world.command(new AdminCommand.SetPolicy(group.name, patch, "operator", "latency"));
        cut(primary.name, preferred);
        schedule(100, 450, () -> {
            if (random.percent(70)) {
                faults.kill(primary);
            } else {
                world.command(new AdminCommand.Failover(group.name, null, false, 0, "operator", "test"));
            }
        });
    }

    private void disturbCatchUp() {
        schedule(2, 20, this::disturbCatchUp);
        Group committed = world.committed(group);
        Phase.CatchUp catchUp =
                committed != null && committed.phase() instanceof Phase.Sealing sealing ? sealing.catchUp() : null;
        if (committed == null || catchUp == null || committed.epoch() == disturbedEpoch) {
            return;
        }
        disturbedEpoch = committed.epoch();
        switch (random.nextInt(7)) {
            case 0, 1 -> faults.kill(group.server(catchUp.donor()));
            case 2 -> faults.kill(group.server(catchUp.replicas().first()));
            case 3 -> world.masters.forEach(master -> faults.killMaster(master, random.millis(50, 400)));
            case 4 -> cut(catchUp.donor(), catchUp.replicas().first());
            default -> world.count("catch-up-undisturbed");
        }
    }

    private void cut(String source, String replica) {
        world.network.cut(source, replica, true);
        schedule(500, 2_000, () -> world.network.heal(source, replica));
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }
}
