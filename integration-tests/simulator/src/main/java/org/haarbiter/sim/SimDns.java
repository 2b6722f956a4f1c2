package org.haarbiter.sim;

import java.util.TreeMap;

/**
 * Simulates a primary and a secondary DNS server. A record is updated by compare-and-set, and only to a newer epoch.
 * Updates may be delayed or lost.
 */
final class SimDns {
    record DnsRecord(long epoch, String primary) {}

    private final World world;
    private final SeededRandom random;
    private final TreeMap<String, DnsRecord> primaryZone = new TreeMap<>();
    private final TreeMap<String, DnsRecord> secondaryZone = new TreeMap<>();

    SimDns(World world, SeededRandom random) {
        this.world = world;
        this.random = random;
    }

    void publish(SimMaster master, String group, long epoch, String primary) {
        if (random.percent(15)) {
            return;
        }
        long delay = random.percent(5) ? random.millis(500, 3_000) : random.millis(1, 10);
        int restores = world.restores;
        world.eventQueue.schedule(delay, () -> {
            if (restores == world.restores) {
                update(group, new DnsRecord(epoch, primary));
            }
        });
        int incarnation = master.incarnation();
        world.eventQueue.schedule(random.millis(5, 40), () -> {
            if (epoch(primaryZone, group) == epoch && epoch(secondaryZone, group) == epoch) {
                master.deliver(incarnation, () -> master.onDnsPublished(group, epoch));
            }
        });
    }

    long epoch(String group) {
        return epoch(primaryZone, group);
    }

    private static long epoch(TreeMap<String, DnsRecord> server, String group) {
        DnsRecord current = server.get(group);
        return current == null ? 0 : current.epoch();
    }

    private void update(String group, DnsRecord desired) {
        if (desired.epoch() <= epoch(primaryZone, group)) {
            return;
        }
        primaryZone.put(group, desired);
        world.eventQueue.schedule(random.millis(1, 50), () -> transfer(group));
    }

    private void transfer(String group) {
        DnsRecord latest = primaryZone.get(group);
        if (latest == null) {
            return;
        }
        long previousEpoch = epoch(secondaryZone, group);
        if (latest.epoch() < previousEpoch) {
            throw world.invariants.violation(
                    "6 DNS epochs are monotonic",
                    group + " went from epoch " + previousEpoch + " to " + latest.epoch());
        }
        secondaryZone.put(group, latest);
    }

    boolean serves(String group, long epoch, String primary) {
        DnsRecord current = secondaryZone.get(group);
        return current != null && current.epoch() == epoch && current.primary().equals(primary);
    }
}
