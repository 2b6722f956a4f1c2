package org.haarbiter.master.daemon;

import io.prometheus.client.Collector;
import io.prometheus.client.CounterMetricFamily;
import io.prometheus.client.GaugeMetricFamily;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.haarbiter.dns.server.AuthoritativeServer;
import org.haarbiter.dns.server.DnsServerMetrics;
import org.jspecify.annotations.Nullable;

/** The Prometheus metrics of the embedded DNS server. */
final class DnsServerCollector extends Collector {
    private final Supplier<@Nullable AuthoritativeServer> runningServer;

    DnsServerCollector(Supplier<@Nullable AuthoritativeServer> runningServer) {
        this.runningServer = runningServer;
    }

    @Override
    public List<MetricFamilySamples> collect() {
        AuthoritativeServer server = runningServer.get();
        if (server == null) {
            return List.of();
        }
        DnsServerMetrics.Snapshot counts = server.metrics();
        CounterMetricFamily queries = new CounterMetricFamily(
                "ha_dns_queries", "queries received, by transport (udp or tcp)", List.of("transport"));
        queries.addMetric(List.of("udp"), (double) counts.udpQueries());
        queries.addMetric(List.of("tcp"), (double) counts.tcpQueries());
        CounterMetricFamily responses =
                new CounterMetricFamily("ha_dns_responses", "responses, by response code", List.of("rcode"));
        counts.responsesByRcode().forEach((rcode, count) -> responses.addMetric(List.of(rcode), (double) count));
        CounterMetricFamily unanswered = new CounterMetricFamily(
                "ha_dns_unanswered",
                "queries with no response or an empty one: no-query, malformed, rate-limit, rate-limit-slipped, overload, send-failure, connections",
                List.of("reason"));
        unanswered.addMetric(List.of("no-query"), (double) counts.unanswerable());
        unanswered.addMetric(List.of("malformed"), (double) counts.malformed());
        unanswered.addMetric(List.of("rate-limit"), (double) counts.dropped().rateDropped());
        unanswered.addMetric(
                List.of("rate-limit-slipped"), (double) counts.dropped().rateSlipped());
        unanswered.addMetric(List.of("overload"), (double) counts.dropped().overloadDropped());
        unanswered.addMetric(List.of("send-failure"), (double) counts.dropped().sendFailures());
        unanswered.addMetric(List.of("connections"), (double) counts.dropped().tcpRejected());
        GaugeMetricFamily serial = new GaugeMetricFamily(
                "ha_dns_serial",
                "the served zone serial, which is the index of the last log entry that changed the zone",
                List.of("zone"));
        server.serials().forEach((zone, number) -> serial.addMetric(List.of(zone), (double) number));
        return new ArrayList<>(List.of(queries, responses, unanswered, serial));
    }
}
