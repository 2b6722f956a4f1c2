package org.haarbiter.master.core.observed;

import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.state.Group;
import org.jspecify.annotations.Nullable;

/**
 * Decides which groups switch at the same time. After the loss of a site hundreds of groups want to switch at once. So many
 * promotions would hinder each other, and the important groups would wait as long as the rest. Confined to the arbiter's thread.
 */
public final class SwitchLimiter {
    private record Slot(String site, long sinceNanos) {}

    private final Timeouts timeouts;
    private final TreeMap<String, Slot> slots = new TreeMap<>();

    /** The groups that are in a planned switch. They take no turn from groups that have lost their primary. */
    private final TreeSet<String> switchovers = new TreeSet<>();

    private final TreeSet<String> queued = new TreeSet<>();

    /**
     * True while the groups are asked in the order of their importance. A group that is refused now may have its turn before others are
     * asked.
     */
    private boolean inPriorityOrder;

    public SwitchLimiter(Timeouts timeouts) {
        this.timeouts = timeouts;
    }

    /** A switch begins; where it has begun already nothing changes. */
    public void onFailoverStarted(Group group, long nowNanos) {
        slots.putIfAbsent(group.name(), new Slot(group.primaryMember().site(), nowNanos));
        queued.remove(group.name());
    }

    /** A planned switch begins. */
    public void onSwitchoverStarted(String group) {
        switchovers.add(group);
    }

    /** No switch of the group is under way. */
    public void onSwitchEnded(String group) {
        slots.remove(group);
        switchovers.remove(group);
    }

    public boolean inPriorityOrder() {
        return inPriorityOrder;
    }

    /** How many other groups are being switched, planned or not. */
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
        return Timeouts.nanos((long) MassFailureSettings.SLOT_EXPIRY_TIMEOUTS * timeouts.heartbeatTimeoutMillis());
    }

    /** All groups are asked now, the most important first, until {@link #endPass}. */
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

    /** Why a switch of this group can't begin yet; null where it can. */
    @Nullable
    public String queuedReason(Group group, long nowNanos) {
        if (!inPriorityOrder && !queued.isEmpty()) {
            return queued.size() + " groups wait for their turn";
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
        if (total >= timeouts.massFailure().maxConcurrent()) {
            return total + " groups switch already, as many as may at once";
        }
        return inSite >= timeouts.massFailure().maxConcurrentPerSite()
                ? inSite + " groups of site " + (site.isEmpty() ? "''" : site)
                        + " switch already, as many as may at once"
                : null;
    }
}
