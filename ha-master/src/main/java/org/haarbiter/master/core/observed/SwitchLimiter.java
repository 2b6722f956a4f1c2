package org.haarbiter.master.core.observed;

import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.state.Group;
import org.jspecify.annotations.Nullable;

/**
 * Limits concurrent switches. After the loss of a site, hundreds of groups need to fail over at once. That many
 * promotions would slow each other down, and high-priority groups would wait as long as the rest. Confined to the
 * arbiter's thread.
 */
public final class SwitchLimiter {
    private record Slot(String site, long sinceNanos) {}

    private RuleSettings settings;
    private final TreeMap<String, Slot> slots = new TreeMap<>();

    /** The groups in a switchover. They do not take slots from groups that have lost their primary. */
    private final TreeSet<String> switchovers = new TreeSet<>();

    private final TreeSet<String> queued = new TreeSet<>();

    /** True while groups are evaluated in priority order. Only then may a group take a slot while others are queued. */
    private boolean inPriorityOrder;

    public SwitchLimiter(RuleSettings settings) {
        this.settings = settings;
    }

    /** Takes a slot for the group's failover. Idempotent. */
    public void onFailoverStarted(Group group, long nowNanos) {
        slots.putIfAbsent(group.name(), new Slot(group.primaryMember().site(), nowNanos));
        queued.remove(group.name());
    }

    /** Records the start of a switchover. */
    public void onSwitchoverStarted(String group) {
        switchovers.add(group);
    }

    /** Records that the group has no switch in progress. */
    public void onSwitchEnded(String group) {
        slots.remove(group);
        switchovers.remove(group);
    }

    public boolean inPriorityOrder() {
        return inPriorityOrder;
    }

    /** The number of other groups in a switchover or failover. */
    public int otherSwitches(String group, long nowNanos) {
        TreeSet<String> active = new TreeSet<>(switchovers);
        slots.forEach((name, slot) -> {
            if (nowNanos - slot.sinceNanos() < slotExpiryNanos()) {
                active.add(name);
            }
        });
        active.remove(group);
        return active.size();
    }

    private long slotExpiryNanos() {
        return Nanos.ofMillis((long) MassFailureSettings.SLOT_EXPIRY_TIMEOUTS * settings.heartbeatTimeoutMillis());
    }

    /** Starts a pass that evaluates all groups in priority order, until {@link #endPass}. */
    public void beginPass() {
        queued.clear();
        inPriorityOrder = true;
    }

    public void endPass() {
        inPriorityOrder = false;
    }

    public void enqueue(String group) {
        queued.add(group);
    }

    public int queuedCount() {
        return queued.size();
    }

    public int inProgress() {
        return slots.size();
    }

    /** The reason why a switch of this group cannot start yet; null if it can. */
    @Nullable
    public String queuedReason(Group group, long nowNanos) {
        if (!inPriorityOrder && !queued.isEmpty()) {
            return queued.size() + " groups are queued";
        }
        if (slots.size()
                < Math.min(
                        settings.massFailure().maxConcurrent(),
                        settings.massFailure().maxConcurrentPerSite())) {
            // Every evaluation gets here, so spare it a scan of hundreds of slots.
            return null;
        }
        String site = group.primaryMember().site();
        long expiryNanos = slotExpiryNanos();
        int total = 0;
        int inSite = 0;
        for (var entry : slots.entrySet()) {
            boolean occupied = !entry.getKey().equals(group.name())
                    && nowNanos - entry.getValue().sinceNanos() < expiryNanos;
            total += occupied ? 1 : 0;
            inSite += occupied && entry.getValue().site().equals(site) ? 1 : 0;
        }
        if (total >= settings.massFailure().maxConcurrent()) {
            return total + " groups are already switching, which is the concurrency limit";
        }
        return inSite >= settings.massFailure().maxConcurrentPerSite()
                ? inSite + " groups of site " + (site.isEmpty() ? "''" : site)
                        + " are already switching, which is the concurrency limit"
                : null;
    }

    /** Replaces the settings after a change of the shared ones. */
    public void setSettings(RuleSettings changed) {
        settings = changed;
    }
}
