package org.haarbiter.common.ratelimit;

import io.prometheus.client.Collector;
import io.prometheus.client.CounterMetricFamily;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Exports the rejections of a process's listeners to Prometheus. The embedded DNS server has its own metrics.
 * Thread-safe.
 */
public final class RejectionMetrics extends Collector {
    private final Supplier<List<ConnectionLimits>> ports;

    /**
     * Creates a collector for these listeners.
     *
     * @param ports called at each collection
     */
    public RejectionMetrics(Supplier<List<ConnectionLimits>> ports) {
        this.ports = ports;
    }

    @Override
    public List<MetricFamilySamples> collect() {
        CounterMetricFamily rejected = new CounterMetricFamily(
                "ha_requests_rejected",
                "rejections by listener (masters: agents, raft, sentinel, sentinel-tls, admin; agents: agents, metrics, health, backup) and reason: connections (too many), rate (rate limit exceeded), protocol (malformed, too long, missing or wrong certificate), access (unauthenticated or unauthorized)",
                List.of("port", "reason"));
        for (ConnectionLimits port : ports.get()) {
            for (Map.Entry<String, Long> count : port.rejections().entrySet()) {
                rejected.addMetric(List.of(port.port(), count.getKey()), count.getValue());
            }
        }
        return List.of(rejected);
    }
}
