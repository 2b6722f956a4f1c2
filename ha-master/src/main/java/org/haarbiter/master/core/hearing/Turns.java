package org.haarbiter.master.core.hearing;

import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.state.Group;
import org.jspecify.annotations.Nullable;

/**
 * Decides which groups switch at the same time. After the loss of a site hundreds of groups want to switch at once. So many
 * promotions would hinder each other, and the important groups would wait as long as the rest. Confined to the arbiter's thread.
 */
public final class Turns {
    private record Running(String site, long sinceNanos) {}

    private final Limits limits;
    private final TreeMap<String, Running> running = new TreeMap<>();

    /** The groups that are in a planned switch. They take no turn from groups that have lost their primary. */
    private final TreeSet<String> planned = new TreeSet<>();

    private final TreeSet<String> waiting = new TreeSet<>();

    /**
     * True while the groups are asked in the order of their importance. A group that is refused now may have its turn before others are
     * asked.
     */
    private boolean inOrder;

    public Turns(Limits limits) {
        this.limits = limits;
    }

    /** A switch begins; where it has begun already nothing changes. */
    public void began(Group group, long nowNanos) {
        running.putIfAbsent(group.name(), new Running(group.primaryMember().site(), nowNanos));
        waiting.remove(group.name());
    }

    /** A planned switch begins. */
    public void planned(String group) {
        planned.add(group);
    }

    /** No switch of the group is under way. */
    public void ended(String group) {
        running.remove(group);
        planned.remove(group);
    }

    public boolean inOrder() {
        return inOrder;
    }

    /** How many other groups are being switched, planned or not. */
    public int others(String group, long nowNanos) {
        TreeSet<String> all = new TreeSet<>(planned);
        running.forEach((name, since) -> {
            if (nowNanos - since.sinceNanos() < patienceNanos()) {
                all.add(name);
            }
        });
        all.remove(group);
        return all.size();
    }

    private long patienceNanos() {
        return Limits.nanos((long) Storms.TURN_SILENCES * limits.silenceMillis());
    }

    /** All groups are asked now, the most important first, until {@link #asked}. */
    public void askAll() {
        waiting.clear();
        inOrder = true;
    }

    public void asked() {
        inOrder = false;
    }

    public void waits(String group) {
        waiting.add(group);
    }

    public int waiting() {
        return waiting.size();
    }

    public int underWay() {
        return running.size();
    }

    /** Why a switch of this group can't begin yet; null where it can. */
    @Nullable
    public String notYet(Group group, long nowNanos) {
        if (!inOrder && !waiting.isEmpty()) {
            return waiting.size() + " groups wait for their turn";
        }
        String site = group.primaryMember().site();
        long patience = patienceNanos();
        int all = 0;
        int here = 0;
        for (var entry : running.entrySet()) {
            boolean counts = !entry.getKey().equals(group.name())
                    && nowNanos - entry.getValue().sinceNanos() < patience;
            all += counts ? 1 : 0;
            here += counts && entry.getValue().site().equals(site) ? 1 : 0;
        }
        if (all >= limits.storms().atOnce()) {
            return all + " groups switch already, as many as may at once";
        }
        return here >= limits.storms().atOncePerSite()
                ? here + " groups of site " + (site.isEmpty() ? "''" : site) + " switch already, as many as may at once"
                : null;
    }
}
