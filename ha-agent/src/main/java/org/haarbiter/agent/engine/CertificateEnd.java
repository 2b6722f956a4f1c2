package org.haarbiter.agent.engine;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * Warns of the expiry of a server's certificate. Existing connections go on after the expiry. So nobody would notice it before a
 * switch, when all clients and replicas connect anew.
 */
public final class CertificateEnd {
    /** The warning period before the expiry. The alert on the certificates of masters and agents looks ahead just as far. */
    private static final Duration SOON = Duration.ofDays(14);

    private CertificateEnd() {}

    /**
     * A sentence for an operator.
     *
     * @param end when the certificate ends; null where the server has none
     * @param mend what to do
     * @return null while all is well
     */
    public static @Nullable String problem(@Nullable Instant end, Instant now, String mend) {
        if (end == null || now.plus(SOON).isBefore(end)) {
            return null;
        }
        return Sighting.NOTE + "the server's certificate " + (now.isBefore(end) ? "ends" : "ended") + " at "
                + end.truncatedTo(ChronoUnit.SECONDS) + ": whoever checks it and connects after that is refused: "
                + mend;
    }
}
