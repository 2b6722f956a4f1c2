package org.haarbiter.common.tls;

import io.prometheus.client.Collector;
import io.prometheus.client.GaugeMetricFamily;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/** Exports the metrics of the certificates in use to Prometheus. Thread-safe. */
public final class CertificateMetrics extends Collector {
    private final TlsContext tls;

    /** Creates a collector for the certificates of this TLS context. */
    public CertificateMetrics(TlsContext tls) {
        this.tls = tls;
    }

    @Override
    public List<MetricFamilySamples> collect() {
        GaugeMetricFamily expiry = new GaugeMetricFamily(
                "ha_certificate_expiry_timestamp_seconds",
                "the expiry in seconds since 1970, by the label certificate: own, or ca for the first of the CAs'",
                List.of("certificate"));
        GaugeMetricFamily lifetime = new GaugeMetricFamily(
                "ha_certificate_lifetime_seconds",
                "the total lifetime of those certificates, with the same label",
                List.of("certificate"));
        List<CertificateValidity> all = tls.validities();
        CertificateValidity ca =
                Collections.min(all.subList(1, all.size()), Comparator.comparing(CertificateValidity::end));
        Map.of("own", all.get(0), "ca", ca).forEach((label, validity) -> {
            expiry.addMetric(List.of(label), (double) validity.end().getEpochSecond());
            lifetime.addMetric(List.of(label), (double) validity.lifetime().toSeconds());
        });
        return List.of(
                expiry,
                lifetime,
                new GaugeMetricFamily(
                        "ha_certificate_files_unusable",
                        "1 while the current TLS files are unusable and the previously loaded ones stay in use, otherwise 0",
                        tls.problem().isEmpty() ? 0 : 1));
    }
}
