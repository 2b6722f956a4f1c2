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
                        "when the first of the certificates in use ends, the authority's among them, in seconds since 1970",
                        tls.expiresAt().getEpochSecond()),
                new GaugeMetricFamily(
                        "ha_certificate_files_unusable",
                        "1 while the TLS files can't be used as they are now, so that those read before stay in use, otherwise 0",
                        tls.problem().isEmpty() ? 0 : 1));
    }
}
