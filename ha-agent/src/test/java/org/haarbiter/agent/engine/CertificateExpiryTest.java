package org.haarbiter.agent.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.tls.CertificateValidity;
import org.junit.jupiter.api.Test;

class CertificateExpiryTest {
    private static final Instant NOW = Instant.parse("2026-12-23T12:00:00Z");

    @Test
    void warnsTwoWeeksBeforeExpiry() {
        assertThat(CertificateExpiry.problem(null, NOW, "renew it")).isNull();
        assertThat(CertificateExpiry.problem(until("2027-01-06T12:00:01Z"), NOW, "renew it"))
                .isNull();
        assertThat(CertificateExpiry.problem(until("2027-01-06T11:00:00Z"), NOW, "renew it"))
                .returns(ProblemCode.SERVER_CERTIFICATE_EXPIRING, Problem::code)
                .returns(Severity.INFO, Problem::severity)
                .returns("renew it", Problem::remedy)
                .asString()
                .contains("expires at 2027-01-06T11:00:00Z");
        assertThat(CertificateExpiry.problem(until("2026-12-23T11:59:59Z"), NOW, "renew it"))
                .asString()
                .contains("expired at 2026-12-23T11:59:59Z");
    }

    @Test
    void warnsOfShortLivedCertificateOnlyOnceItsRenewalIsOverdue() {
        CertificateValidity day = new CertificateValidity(NOW, NOW.plus(Duration.ofDays(1)));
        assertThat(CertificateExpiry.problem(day, NOW.plus(Duration.ofHours(17)), "renew it"))
                .isNull();
        assertThat(CertificateExpiry.problem(day, NOW.plus(Duration.ofHours(18)), "renew it"))
                .isNotNull();
    }

    private static CertificateValidity until(String end) {
        return new CertificateValidity(Instant.parse("2026-01-01T00:00:00Z"), Instant.parse(end));
    }
}
