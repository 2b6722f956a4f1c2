package org.haarbiter.master.core.rules;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.words.Release;
import org.haarbiter.words.Sighting;

/** Picks the primary among several members that are all eligible. Stateless. */
public final class Preference {
    private Preference() {}

    /**
     * The best of the given members, all of which are eligible. Members outside evacuated sites come first, then members that aren't
     * marked to be promoted last. Next comes the oldest release, since no older server could follow a newer one. Then comes the member
     * that has applied the most, so that it opens soonest. Priority, the old primary's site and the name break ties, in this order.
     */
    public static Heard best(View view, List<Heard> all) {
        String site = view.adopted().primaryMember().site();
        List<Heard> staying = all.stream()
                .filter(heard -> !view.avoided(heard.sighting().site()))
                .toList();
        List<Heard> present = staying.isEmpty() ? all : staying;
        List<Heard> usual = present.stream()
                .filter(heard -> heard.sighting().priority() < Sighting.LAST_PRIORITY
                        && hasRoom(view, heard)
                        && fitsInDns(view, heard))
                .toList();
        List<Heard> candidates = ofOldestRelease(usual.isEmpty() ? present : usual);
        Heard best = candidates.get(0);
        Comparator<Heard> byPriority = Comparator.comparingInt(h -> h.sighting().priority());
        Comparator<Heard> order = byPriority
                .thenComparing(h -> !h.sighting().site().equals(site))
                .thenComparing(h -> h.sighting().member());
        for (Heard next : candidates) {
            boolean more = next.applied().covers(best.applied());
            boolean less = best.applied().covers(next.applied());
            if ((more && !less) || (more == less && order.compare(next, best) < 0)) {
                best = next;
            }
        }
        return best;
    }

    /**
     * True if the member's address suits the write name, which can lead only to an IP address. If the primary has no IP address, nobody
     * relies on that name.
     */
    private static boolean fitsInDns(View view, Heard heard) {
        return !view.adopted().primaryMember().address().numeric()
                || heard.sighting().address().numeric();
    }

    private static boolean hasRoom(View view, Heard heard) {
        Heard primary = view.heardOf(view.adopted().primary());
        return primary == null
                || !heard.sighting()
                        .fitness()
                        .setup()
                        .tooSmallFor(primary.sighting().fitness().setup());
    }

    private static List<Heard> ofOldestRelease(List<Heard> some) {
        Release oldest = Collections.min(some.stream().map(Preference::release).toList());
        return some.stream().filter(heard -> release(heard).equals(oldest)).toList();
    }

    private static Release release(Heard heard) {
        return Release.of(heard.sighting().version());
    }
}
