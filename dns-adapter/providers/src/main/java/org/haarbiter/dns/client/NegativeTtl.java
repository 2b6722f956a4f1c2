package org.haarbiter.dns.client;

import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Name;
import org.xbill.DNS.SOARecord;

/** Checks the zone's negative TTL, which is how long resolvers cache NXDOMAIN. */
public final class NegativeTtl {

    /** The highest recommended negative TTL: a cached NXDOMAIN should not outlive a switch by more than this. */
    private static final long MAX_SECONDS = 5;

    private NegativeTtl() {}

    /** Returns a problem if the negative TTL is too high, otherwise null. */
    public static @Nullable Problem warning(Name zone, SOARecord soa) {
        // RFC 2308 5: the smaller value applies.
        long negativeTtl = Math.min(soa.getMinimum(), soa.getTTL());
        return negativeTtl <= MAX_SECONDS
                ? null
                : Problem.warning(
                        ProblemCode.DNS_NEGATIVE_TTL_HIGH,
                        "The negative TTL of zone " + zone + " is " + negativeTtl + " s and should be at most "
                                + MAX_SECONDS
                                + " s. A name that was queried before it existed stays unknown that long.",
                        "Lower the last number of the zone's SOA record.");
    }
}
