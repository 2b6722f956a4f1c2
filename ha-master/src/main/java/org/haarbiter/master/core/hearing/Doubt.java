package org.haarbiter.master.core.hearing;

import java.util.Collections;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Testimony.MemberName;
import org.haarbiter.master.core.state.Masters;
import org.jspecify.annotations.Nullable;

/**
 * Makes a leader that hears much less than before suspect itself first. The leader asks the other masters about the silent members,
 * since every agent keeps a connection to them as well. If many primaries are silent at once, a master of another site must confirm
 * the silence before the leader acts. A master that hears more is to lead. Confined to the arbiter's thread.
 */
public final class Doubt {
    private record Given(Testimony testimony, long askedNanos, long answeredNanos) {}

    private final Limits limits;
    private final Masters masters;
    private final TreeMap<String, Given> given = new TreeMap<>();
    private SortedSet<MemberName> silent = Collections.emptySortedSet();
    private int hearing;
    private int silentPrimaries;
    private int groups;
    private long askedNanos = Long.MIN_VALUE / 2;

    /** The time since which enough primaries are silent to make the leader doubt; {@link Long#MAX_VALUE} while too few are. */
    private long sinceNanos = Long.MAX_VALUE;

    public Doubt(Limits limits, Masters masters) {
        this.limits = limits;
        this.masters = masters;
    }

    /** Discards the testimony that was given to an earlier leader, or about an earlier silence. */
    public void forget() {
        given.clear();
        sinceNanos = Long.MAX_VALUE;
    }

    /** Records which members this leader hears now. */
    public void look(
            SortedSet<MemberName> unheard, int heardMembers, int unheardPrimaries, int adopted, long nowNanos) {
        silent = unheard;
        hearing = heardMembers;
        silentPrimaries = unheardPrimaries;
        groups = adopted;
        boolean many = unheardPrimaries >= limits.storms().doubtGroups()
                && unheardPrimaries * 100L >= (long) limits.storms().doubtPercent() * adopted;
        sinceNanos = many ? Math.min(sinceNanos, nowNanos) : Long.MAX_VALUE;
        given.values().removeIf(g -> nowNanos - g.answeredNanos() > silenceNanos());
    }

    public SortedSet<MemberName> unheard() {
        return silent;
    }

    /**
     * The members to ask every other master about now; empty if there is no need. A leader in doubt always asks, otherwise only now and
     * then.
     */
    public SortedSet<MemberName> toAsk(long nowNanos) {
        boolean due = sinceNanos != Long.MAX_VALUE || nowNanos - askedNanos >= silenceNanos() / 2;
        if (masters.others().isEmpty() || silent.isEmpty() || !due) {
            return Collections.emptySortedSet();
        }
        askedNanos = nowNanos;
        return silent;
    }

    public void testified(String master, Testimony testimony, long askedNanos, long nowNanos) {
        Given before = given.get(master);
        if (before == null || before.askedNanos() < askedNanos) {
            given.put(master, new Given(testimony, askedNanos, nowNanos));
        }
    }

    /** Why a primary's silence isn't acted upon yet; null where it may be. */
    @Nullable
    public String about(MemberName primary, long nowNanos) {
        if (sinceNanos == Long.MAX_VALUE || masters.others().isEmpty()) {
            return null;
        }
        TreeSet<String> hear = new TreeSet<>();
        TreeSet<String> confirm = new TreeSet<>();
        given.forEach((master, said) -> {
            if (said.testimony().heard().contains(primary)) {
                hear.add(master);
            } else if (said.testimony().asked().contains(primary)) {
                confirm.add(master);
            }
        });
        boolean patient = nowNanos - sinceNanos < Limits.nanos(limits.storms().doubtMillis());
        if (!patient && !(hear.isEmpty() && confirm.isEmpty())) {
            return null;
        }
        String many =
                silentPrimaries + " of " + groups + " primaries fell silent at once, so this master suspects itself";
        if (!hear.isEmpty()) {
            return many + ": " + String.join(", ", hear) + " still hears " + primary.member();
        }
        confirm.retainAll(masters.elsewhere());
        return confirm.isEmpty()
                ? many + ": none of " + String.join(", ", masters.elsewhere()) + " has confirmed yet that "
                        + primary.member() + " is silent"
                : null;
    }

    /** The leader's doubt as a sentence for operators; null while there is no doubt. */
    @Nullable
    public String sentence() {
        return sinceNanos == Long.MAX_VALUE
                ? null
                : silentPrimaries + " of " + groups + " primaries are silent at once";
    }

    /**
     * The master that should lead instead. It hears members that this master hasn't heard for two silences, and loses no others in
     * exchange. Nothing is gained if each of two masters hears members that the other doesn't.
     */
    @Nullable
    public String better(SortedSet<MemberName> longUnheard) {
        String best = null;
        int most = 0;
        for (Map.Entry<String, Given> entry : given.entrySet()) {
            Testimony said = entry.getValue().testimony();
            TreeSet<MemberName> both = new TreeSet<>(said.heard());
            both.retainAll(longUnheard);
            int gained = both.size();
            if (gained > most && said.hearing() - said.heard().size() >= hearing) {
                best = entry.getKey();
                most = gained;
            }
        }
        return best;
    }

    private long silenceNanos() {
        return Limits.nanos(limits.silenceMillis());
    }
}
