package org.haarbiter.common.tls;

import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;

/** The period in which a certificate is valid. Immutable. */
public record CertificateValidity(Instant start, Instant end) {
    /** The certificate's own dates. */
    public static CertificateValidity of(X509Certificate certificate) {
        return new CertificateValidity(
                certificate.getNotBefore().toInstant(),
                certificate.getNotAfter().toInstant());
    }

    Duration lifetime() {
        return Duration.between(start, end);
    }

    /**
     * Whether at most this time is left, and at most this fraction of the lifetime. The fraction keeps a short-lived
     * certificate from being reported before its renewal is overdue.
     */
    public boolean endsWithin(Instant now, Duration period, int lifetimeDivisor) {
        return !now.isBefore(end.minus(period))
                && !now.isBefore(end.minus(lifetime().dividedBy(lifetimeDivisor)));
    }
}
