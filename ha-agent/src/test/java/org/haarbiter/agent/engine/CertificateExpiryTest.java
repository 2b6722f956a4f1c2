package org.haarbiter.agent.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.junit.jupiter.api.Test;

class CertificateExpiryTest {
    private static final Instant NOW = Instant.parse("2026-12-23T12:00:00Z");

    @Test
    void warnsTwoWeeksBeforeExpiry() {
        assertThat(CertificateExpiry.problem(null, NOW, "renew it")).isNull();
        assertThat(CertificateExpiry.problem(Instant.parse("2027-01-06T12:00:01Z"), NOW, "renew it"))
                .isNull();
        assertThat(CertificateExpiry.problem(Instant.parse("2027-01-06T11:00:00Z"), NOW, "renew it"))
                .returns(ProblemCode.SERVER_CERTIFICATE_EXPIRING, Problem::code)
                .returns(Severity.INFO, Problem::severity)
                .returns("renew it", Problem::remedy)
                .asString()
                .contains("expires at 2027-01-06T11:00:00Z");
        assertThat(CertificateExpiry.problem(Instant.parse("2026-12-23T11:59:59Z"), NOW, "renew it"))
                .asString()
                .contains("expired at 2026-12-23T11:59:59Z");
    }
}
