package org.haarbiter.master.core;

import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Relocation;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.words.ServerState;

/**
 * Decides when a group needn't be judged. A leader can't run all rules on thousands of groups at each heartbeat.
 *
 * <p>A group rests only while its primary is heard of and open, and no switch is under way, wanted or due. News ends the rest at once: an
 * entry, or a heartbeat that differs in more than its figures. Otherwise a rest lasts at most as long as there has been no news. It
 * ends before any member can have fallen silent. So what time or figures alone bring about is seen at most one silence late.
 *
 * <p>A rest only delays a decision. No decision rests on anything that was found before. Confined to the arbiter's thread.
 */
final class Attention {
    /** The share of the time without news that a rest may last, in percent. Groups differ in it, so that their rests end apart. */
    private final int percent;

    private final long silenceNanos;
    private long newsNanos = Long.MIN_VALUE;
    private long untilNanos = Long.MIN_VALUE;
    private long judgedNanos = Long.MIN_VALUE;
    private int freshMembers;
    private boolean allFresh;

    Attention(String group, long silenceNanos) {
        this.percent = 50 + Math.floorMod(group.hashCode() * 31, 51);
        this.silenceNanos = silenceNanos;
    }

    /** Something has happened. The group is judged at the next chance, and often for a while. */
    void news() {
        newsNanos = Long.MIN_VALUE;
        untilNanos = Long.MIN_VALUE;
    }

    boolean rests(long nowNanos) {
        return nowNanos < untilNanos;
    }

    /** True if the group rests, and has had no news for a silence. Its members' goals are then the same from answer to answer. */
    boolean quiet(long nowNanos) {
        return rests(nowNanos) && nowNanos - newsNanos >= silenceNanos;
    }

    /** True if the group may rest and has had no news since before the given time. */
    boolean quietSince(long nanos) {
        return newsNanos != Long.MIN_VALUE && newsNanos < nanos;
    }

    /** True if the group rests, and none of its members is silent. */
    boolean hearsAll(long nowNanos) {
        return rests(nowNanos) && allFresh;
    }

    /** True unless the group has rested ever since before this time. */
    boolean stirredSince(long nanos) {
        return untilNanos == Long.MIN_VALUE || judgedNanos >= nanos;
    }

    /** The rules were run on this view. A rest begins if it may; a decision that they made is news, and ends it. */
    void judged(View view) {
        long now = view.nowNanos();
        judgedNanos = now;
        Group group = view.group();
        if (group == null || !mayRest(view, group)) {
            news();
            return;
        }
        int fresh = 0;
        long until = Long.MAX_VALUE;
        for (String member : group.members().keySet()) {
            Heard last = view.heardOf(member);
            if (last != null && view.fresh(member)) {
                fresh++;
                until = Math.min(until, last.arrivedNanos() + silenceNanos);
            }
        }
        if (newsNanos == Long.MIN_VALUE || fresh != freshMembers) {
            newsNanos = now;
        }
        freshMembers = fresh;
        allFresh = fresh == group.members().size();
        untilNanos = Math.min(until, now + (now - newsNanos) / 100 * percent);
    }

    private static boolean mayRest(View view, Group group) {
        Heard primary = view.heardOf(group.primary());
        return group.phase() instanceof Phase.Steady
                && primary != null
                && view.in(ServerState.RUNNING, group.primary())
                && primary.sighting().openEpoch() == group.epoch()
                && !primary.sighting().rebuilding()
                && !view.primaryRestarted()
                && primary.since().shortNanos() == Long.MAX_VALUE
                && primary.sighting().acknowledgersRequired() == group.acknowledgers()
                && !group.maintenance().dueBy(view.wallMillis() + view.limits().silenceMillis())
                && !Relocation.wanted(view);
    }
}
