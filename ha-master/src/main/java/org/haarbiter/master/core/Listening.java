package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Doubt;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Leadership;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Testimony;
import org.haarbiter.master.core.hearing.Testimony.MemberName;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Masters;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which members this master hears, whether a silence may be its own, and what the other masters say about that. Confined to
 * the arbiter's thread.
 */
public final class Listening {
    /**
     * A leader listens for this many silences before it concludes that another master hears more. The wait doubles after each handover,
     * since a member that speaks to one master at a time could move the lead for ever.
     */
    private static final int HAND_OVER_SILENCES = 4;

    private static final long LONGEST_WAIT_NANOS = Limits.nanos(3_600_000);

    /** The least time between two looks at all members, for each group. A look takes about a tenth of that. */
    private static final long GAP_NANOS_A_GROUP = 30_000;

    private final long silenceNanos;
    private final Doubt doubt;
    private final Memories memories;
    private ClusterState state = ClusterState.empty();
    private Leadership leadership;
    private boolean leading;
    private long lastLookNanos;
    private long handedOverNanos = Long.MIN_VALUE / 2;
    private int handOvers;
    private long listenedNanos = Long.MIN_VALUE / 2;

    /**
     * Starts listening at the given time.
     *
     * @param memories the memories of all groups; the arbiter changes them
     */
    Listening(Limits limits, Masters masters, Memories memories, long nowNanos) {
        this.silenceNanos = Limits.nanos(limits.silenceMillis());
        this.doubt = new Doubt(limits, masters);
        this.memories = memories;
        this.leadership = new Leadership(0, 0, nowNanos);
        this.lastLookNanos = nowNanos;
    }

    void applied(ClusterState newState) {
        state = newState;
    }

    void leaderStarted(long newTerm, long nowNanos) {
        leadership = new Leadership(newTerm, nowNanos, sinceNanos());
        leading = true;
        doubt.forget();
    }

    void leaderStopped() {
        leading = false;
    }

    boolean leading() {
        return leading;
    }

    Leadership leadership() {
        return leadership;
    }

    /** The time since which this master has listened without a pause of its own. */
    long sinceNanos() {
        return leadership.listeningSinceNanos();
    }

    /** Detects a pause of this master. A master that didn't run for a while heard nothing meanwhile, so that silence is its own. */
    void noticeOwnPause(long nowNanos) {
        if (nowNanos - lastLookNanos > silenceNanos / 2) {
            leadership = new Leadership(leadership.term(), leadership.leaderSinceNanos(), nowNanos);
        }
        lastLookNanos = nowNanos;
    }

    private boolean silent(String group, String member, long nowNanos) {
        return silentNanos(group, member, nowNanos) >= silenceNanos;
    }

    private long silentNanos(String group, String member, long nowNanos) {
        return View.silentNanos(last(group, member), Math.max(leadership.leaderSinceNanos(), sinceNanos()), nowNanos);
    }

    private @Nullable Heard last(String group, String member) {
        GroupMemory memory = memories.get(group);
        return memory == null ? null : memory.heardOf(member);
    }

    /** Determines which members this master hears. */
    void listen(long nowNanos) {
        listenedNanos = nowNanos;
        TreeSet<MemberName> unheard = new TreeSet<>();
        int hearing = 0;
        int primaries = 0;
        for (GroupMemory memory : memories.all()) {
            Group group = memory.group();
            if (group == null) {
                continue;
            }
            if (memory.attention().hearsAll(nowNanos)) {
                hearing += group.members().size();
                continue;
            }
            for (String member : group.members().keySet()) {
                if (!silent(group.name(), member, nowNanos)) {
                    hearing++;
                    continue;
                }
                unheard.add(new MemberName(group.name(), member));
                primaries += member.equals(group.primary()) ? 1 : 0;
            }
        }
        doubt.look(unheard, hearing, primaries, state.groups().size(), nowNanos);
    }

    /**
     * Listens anew before one group is judged, if its primary has fallen silent: other primaries may have fallen silent at the same
     * moment. When hundreds do, one look serves all that fall silent within a short time.
     *
     * @return the time until which the group must not be judged; now if it may be
     */
    long listenFor(@Nullable Group group, long nowNanos) {
        if (leading
                && group != null
                && silent(group.name(), group.primary(), nowNanos)
                && !doubt.unheard().contains(new MemberName(group.name(), group.primary()))) {
            long next = listenedNanos + GAP_NANOS_A_GROUP * (state.groups().size() - 1);
            if (nowNanos < next) {
                return next;
            }
            listen(nowNanos);
        }
        return nowNanos;
    }

    /** Why the silence of a group's primary isn't acted upon yet; null where it may be. */
    @Nullable
    String doubtAbout(Group group, long nowNanos) {
        return doubt.about(new MemberName(group.name(), group.primary()), nowNanos);
    }

    /** The reason why this leader suspects itself, when many primaries are silent at once; null if it has no such doubt. */
    public @Nullable String sentence() {
        return leading ? doubt.sentence() : null;
    }

    /**
     * The number of members of adopted groups that this leader didn't hear when it last judged all groups. Members under maintenance
     * don't count.
     */
    public int unheard() {
        return leading
                ? (int) doubt.unheard().stream().filter(name -> !workedOn(name)).count()
                : 0;
    }

    private boolean workedOn(MemberName name) {
        Group group = state.group(name.group());
        return group != null && group.maintenance().downtimes().containsKey(name.member());
    }

    /** The members that the leader should ask each other master about now, by {@link #testify}; empty if there is no need. */
    public SortedSet<MemberName> toAsk(long nowNanos) {
        return leading ? doubt.toAsk(nowNanos) : Collections.emptySortedSet();
    }

    /** This master's testimony about members that the leader doesn't hear. */
    public Testimony testify(SortedSet<MemberName> asked, long nowNanos) {
        TreeSet<MemberName> heard = new TreeSet<>();
        int hearing = 0;
        for (Group group : state.groups().values()) {
            for (String member : group.members().keySet()) {
                Heard last = last(group.name(), member);
                if (last == null || nowNanos - last.arrivedNanos() >= silenceNanos) {
                    continue;
                }
                hearing++;
                MemberName name = new MemberName(group.name(), member);
                if (asked.contains(name)) {
                    heard.add(name);
                }
            }
        }
        boolean canTell = nowNanos - sinceNanos() >= silenceNanos;
        return new Testimony(canTell ? asked : heard, heard, hearing);
    }

    /**
     * Another master has answered.
     *
     * @param askedNanos when it was asked, on this master's clock
     */
    public void testified(String master, Testimony testimony, long askedNanos, long nowNanos) {
        if (leading && askedNanos >= leadership.leaderSinceNanos()) {
            doubt.testified(master, testimony, askedNanos, nowNanos);
        }
    }

    /** The master that should lead instead of this one, since it hears more; null where none does, or one was named lately. */
    public @Nullable String betterLeader(long nowNanos) {
        // Not again at once where it didn't take the lead, nor back and forth.
        long since = Math.max(Math.max(leadership.leaderSinceNanos(), sinceNanos()), handedOverNanos);
        if (nowNanos - handedOverNanos > 2 * LONGEST_WAIT_NANOS) {
            handOvers = 0;
        }
        long wait = Math.min(LONGEST_WAIT_NANOS, (HAND_OVER_SILENCES * silenceNanos) << Math.min(handOvers, 12));
        if (!leading || nowNanos - since < wait) {
            return null;
        }
        TreeSet<MemberName> longUnheard = new TreeSet<>(doubt.unheard());
        longUnheard.removeIf(name -> silentNanos(name.group(), name.member(), nowNanos) < 2 * silenceNanos);
        String better = doubt.better(longUnheard);
        if (better != null) {
            handedOverNanos = nowNanos;
            handOvers++;
        }
        return better;
    }
}
