package org.haarbiter.master.core.rules.forecast;

import java.util.Collection;
import java.util.List;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.state.Member;
import org.jspecify.annotations.Nullable;

/**
 * What the loss of a site, with all its members and masters, would do to one group now, without an operator. Immutable.
 *
 * @param acks who acknowledges commits afterwards; null if writes stop, or the outcome is unknown
 * @param candidates the members of which one would be promoted, the likeliest first; empty unless the group fails over
 * @param waitMillis the longest time for which writes wait on the arbiter's timeouts. The election of a leader, the
 *     queue of failovers and the promotion add to it. Null if writes stop, or the arbiter does not control the time
 * @param loss the confirmed writes that may be lost, as a noun phrase such as {@code nothing}
 * @param reason complete sentences
 * @param remedy what an operator can do beforehand if writes would stop
 */
public record SiteLossForecast(
        Outcome outcome,
        @Nullable Acks acks,
        List<String> candidates,
        @Nullable Long waitMillis,
        String loss,
        String reason,
        Remedy remedy) {
    public SiteLossForecast {
        candidates = List.copyOf(candidates);
    }

    /** What happens to the group's writes, worst first. */
    public enum Outcome {
        /** Until the site returns, or an operator intervenes. */
        STOPS,
        /** The group has no working primary now, or the arbiter does not manage it. */
        UNKNOWN,
        /** A member in another site becomes the primary. */
        FAILS_OVER,
        /** The primary stays, without some replicas or without masters. */
        CONTINUES,
        /** The group has no member in the site, and the masters keep their quorum. */
        UNAFFECTED
    }

    /** Where a commit is before the client learns of its success. */
    public enum Acks {
        /** Only replicas outside the primary's site acknowledge. */
        REMOTE,
        /** A replica in the primary's site may acknowledge. */
        LOCAL,
        /** Commits wait for no replica. */
        NONE;

        static Acks of(Member primary, Collection<Member> acknowledging) {
            if (acknowledging.isEmpty()) {
                return NONE;
            }
            return acknowledging.stream().anyMatch(replica -> replica.site().equals(primary.site())) ? LOCAL : REMOTE;
        }
    }

    /** True if the group would accept writes afterwards. */
    public boolean survives() {
        return outcome != Outcome.STOPS && outcome != Outcome.UNKNOWN;
    }
}
