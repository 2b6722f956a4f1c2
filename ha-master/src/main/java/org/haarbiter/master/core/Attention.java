package org.haarbiter.master.core;

import java.util.Collection;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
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
 * <p>A group in which nothing at all is amiss rests on while all its members are heard, and none lags. Its rules are run every {@value
 * #LONG_SILENCES} silences.
 *
 * <p>A rest only delays a decision. No decision rests on anything that was found before. Confined to the arbiter's thread.
 */
final class Attention {
    private static final int LONG_SILENCES = 4;

    /** A lag from which on the group is judged in each silence, in ms; or else half of what readers bear. */
    private static final int LAG_MILLIS = 1_000;

    /** The share of the time without news that a rest may last, in percent. Groups differ in it, so that their rests end apart. */
    private final int percent;

    private final long silenceNanos;
    private long newsNanos = Long.MIN_VALUE;
    private long untilNanos = Long.MIN_VALUE;
    private long judgedNanos = Long.MIN_VALUE;
    private int freshMembers;
    private boolean allFresh;

    /** Until when the rest may go on without the rules being run. */
    private long longestNanos = Long.MIN_VALUE;

    Attention(String group, long silenceNanos) {
        this.percent = 50 + Math.floorMod(group.hashCode() * 31, 51);
        this.silenceNanos = silenceNanos;
    }

    /** Something has happened. The group is judged at the next chance, and often for a while. */
    void news() {
        newsNanos = Long.MIN_VALUE;
        untilNanos = Long.MIN_VALUE;
        longestNanos = Long.MIN_VALUE;
    }

    /**
     * Lets a rest that has ended go on, if it may.
     *
     * @param members the latest reports of the group's members
     * @return false if the group is to be judged
     */
    boolean restsOn(Collection<Heard> members, Limits limits, long nowNanos) {
        long until = longestNanos;
        for (Heard last : members) {
            boolean lags = last.sighting().lagMillis() > Math.min(LAG_MILLIS, limits.readMaxLagMillis() / 2);
            until = Math.min(until, lags ? nowNanos : last.arrivedNanos() + silenceNanos);
        }
        untilNanos = until > nowNanos ? until : untilNanos;
        return until > nowNanos;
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

    /**
     * The rules were run on this view. A rest begins if it may; a decision that they made is news, and ends it.
     *
     * @param passed true if no rule acts, or holds anything back
     */
    void judged(View view, boolean passed) {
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
        longestNanos = passed && allFresh && nothingAmiss(view, group)
                ? now + Math.min(now - newsNanos, LONG_SILENCES * silenceNanos) / 100 * percent
                : Long.MIN_VALUE;
    }

    /** True if no member waits to follow or to serve, and no order falls due. The nodes of a cluster fall silent one by one. */
    private static boolean nothingAmiss(View view, Group group) {
        return !group.positionKind().streamed()
                && view.heard().size() == group.members().size()
                && group.followers().size() == group.members().size() - 1
                && group.names().serving().well().size() == group.members().size()
                && view.heard().values().stream()
                        .allMatch(last -> last.replicates() || last.sighting().writable())
                && !group.maintenance()
                        .dueBy(view.wallMillis()
                                + (LONG_SILENCES + 1L) * view.limits().silenceMillis());
    }

    private static boolean mayRest(View view, Group group) {
        Heard primary = view.heardOf(group.primary());
        return group.phase() instanceof Phase.Steady
                && primary != null
                && view.in(ServerState.RUNNING, group.primary())
                && primary.sighting().openEpoch() == group.epoch()
                && !primary.sighting().rebuilding()
                && !view.primaryRestarted()
                && group.reign().unmanagedAcks().isEmpty()
                && primary.since().shortNanos() == Long.MAX_VALUE
                && primary.sighting().acknowledgersRequired() == group.acknowledgers()
                && !group.maintenance().dueBy(view.wallMillis() + view.limits().silenceMillis())
                && !Relocation.wanted(view);
    }
}
