package org.haarbiter.common.http;

import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.exporter.common.TextFormat;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;

/** Metrics as Prometheus reads them. For any thread. */
public final class MetricsText {
    /** The content type of an answer with metrics. */
    public static final String CONTENT_TYPE = TextFormat.CONTENT_TYPE_004;

    private MetricsText() {}

    /** The text of all registered metrics, with their present values. */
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
