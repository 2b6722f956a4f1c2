package org.haarbiter.agent.engine;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.tls.CertificateValidity;
import org.jspecify.annotations.Nullable;

/**
 * Warns before a server's certificate expires. Existing connections survive the expiry, so it would otherwise go
 * unnoticed until a switch, when all clients and replicas reconnect.
 */
public final class CertificateExpiry {
    /** Matches the alert on master and agent certificates. */
    private static final Duration WARNING_PERIOD = Duration.ofDays(14);

    /**
     * A short-lived certificate is reported in the last quarter of its lifetime, because cert-manager and step-ca renew
     * in the last third.
     */
    private static final int LIFETIME_DIVISOR = 4;

    private CertificateExpiry() {}

    /**
     * Checks the expiry date.
     *
     * @param validity null if the server has no certificate
     * @param remedy how to renew the certificate, as a complete sentence
     * @return null if the certificate does not expire soon
     */
    public static @Nullable Problem problem(@Nullable CertificateValidity validity, Instant now, String remedy) {
        if (validity == null || !validity.endsWithin(now, WARNING_PERIOD, LIFETIME_DIVISOR)) {
            return null;
        }
        Instant expiresAt = validity.end();
        return Problem.info(
                ProblemCode.SERVER_CERTIFICATE_EXPIRING,
                "The server's certificate " + (now.isBefore(expiresAt) ? "expires" : "expired") + " at "
                        + expiresAt.truncatedTo(ChronoUnit.SECONDS)
                        + ". After that, clients that verify it cannot connect.",
                remedy);
    }
}
