package org.haarbiter.common.tls;

import io.prometheus.client.Collector;
import io.prometheus.client.GaugeMetricFamily;
import java.util.List;

/** Exports the metrics of the certificates in use to Prometheus. Thread-safe. */
public final class CertificateMetrics extends Collector {
    private final TlsContext tls;

    /** Creates a collector for the certificates of this TLS context. */
    public CertificateMetrics(TlsContext tls) {
        this.tls = tls;
    }

    @Override
    public List<MetricFamilySamples> collect() {
        return List.of(
                new GaugeMetricFamily(
                        "ha_certificate_expiry_timestamp_seconds",
                        "the earliest expiry among the certificates in use, including the CA's, in seconds since 1970",
                        tls.expiresAt().getEpochSecond()),
                new GaugeMetricFamily(
                        "ha_certificate_lifetime_seconds",
                        "the total lifetime of the certificate that expires first",
                        (double) tls.validities().get(0).lifetime().toSeconds()),
                new GaugeMetricFamily(
                        "ha_certificate_files_unusable",
                        "1 while the current TLS files are unusable and the previously loaded ones stay in use, otherwise 0",
                        tls.problem().isEmpty() ? 0 : 1));
    }
}
