package org.haarbiter.common.http;

import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.exporter.common.TextFormat;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;

/** Renders metrics in the Prometheus text format. Thread-safe. */
public final class MetricsText {
    /** The content type of a metrics response. */
    public static final String CONTENT_TYPE = TextFormat.CONTENT_TYPE_004;

    private MetricsText() {}

    /** Renders the current values of all registered metrics. */
    public static String of(CollectorRegistry registry) {
        StringWriter text = new StringWriter();
        try {
            TextFormat.write004(text, registry.metricFamilySamples());
        } catch (IOException e) {
            throw new UncheckedIOException("a StringWriter never fails", e);
        }
        return text.toString();
    }
}
