package org.haarbiter.agent.daemon;

import io.prometheus.client.Collector;
import io.prometheus.client.CounterMetricFamily;
import io.prometheus.client.GaugeMetricFamily;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;

/** The agent's Prometheus metrics, computed from the latest report on each scrape. Thread-safe. */
final class AgentMetrics extends Collector {
    private static final List<String> LABELS = List.of("group", "member");

    private final AgentNode node;

    AgentMetrics(AgentNode node) {
        this.node = node;
    }

    @Override
    public List<MetricFamilySamples> collect() {
        List<MetricFamilySamples> families = new ArrayList<>();
        families.add(new GaugeMetricFamily(
                "ha_agent_masters_connected", "masters to which the agent has a live connection", (double)
                        node.mastersConnected()));
        MemberReport report = node.loop().latestReport();
        if (report == null) {
            return families;
        }
        GaugeMetricFamily states = new GaugeMetricFamily(
                "ha_server_state",
                "1 for the server's current state, 0 for the others",
                List.of("group", "member", "state"));
        for (ServerState state : ServerState.values()) {
            states.addMetric(
                    List.of(report.group(), report.member(), state.name().toLowerCase(Locale.ROOT)),
                    report.state() == state ? 1 : 0);
        }
        families.add(states);
        families.add(gauge(
                report, "ha_server_writable", "1 if the server accepts client writes", report.writable() ? 1 : 0));
        families.add(gaugeIfKnown(
                report,
                "ha_server_serves_writes",
                "1 if the server is writable, has any lease that it needs, and nothing blocks its writes; absent unless the member is adopted",
                !isAdopted(report) ? -1 : servesWrites(report) ? 1 : 0));
        families.add(gauge(
                report,
                "ha_replication_receiving",
                "1 if the replica is receiving from its source; 0 on a primary",
                report.receiving() ? 1 : 0));
        families.add(gaugeIfKnown(
                report,
                "ha_replication_lag_seconds",
                "replication lag of the replica; absent while unknown",
                report.lagMillis() / 1e3));
        families.add(gauge(
                report,
                "ha_lease_remaining_seconds",
                "time for which the server may accept writes without a lease renewal; 0 if it has no lease",
                node.loop().leaseRemainingNanos() / 1e9));
        families.add(gaugeIfKnown(
                report,
                "ha_sync_replicas",
                "number of attached sync replicas; absent while unknown",
                report.syncReplicas()));
        families.add(gauge(report, "ha_agent_accepted_epoch", "epoch of the latest accepted goal", (double)
                report.acceptedEpoch()));
        families.add(gaugeIfKnown(
                report,
                "ha_virtual_ip_held",
                "1 if the agent holds the group's virtual IP addresses; absent without virtual-ips",
                report.virtualIps().addresses().isEmpty()
                        ? -1
                        : report.virtualIps().held() ? 1 : 0));
        families.add(problems(report));
        CounterMetricFamily steps = new CounterMetricFamily(
                "ha_agent_steps",
                "commands issued to the server since the agent started",
                List.of("group", "member", "step", "outcome"));
        node.loop()
                .stepCounts()
                .forEach((key, count) -> steps.addMetric(
                        List.of(report.group(), report.member(), key.step(), key.outcome()), (double) count));
        families.add(steps);
        return families;
    }

    /** An agent that starts without masters has no goal, but knows its epoch from its state directory. */
    private boolean isAdopted(MemberReport report) {
        Goal goal = node.loop().latestGoal();
        return goal == null ? report.agentStatus().stamp().epoch() > 0 : goal.role() != TargetRole.OBSERVE;
    }

    /** The lease is read now, because a hung agent keeps its last report. */
    private boolean servesWrites(MemberReport report) {
        return report.servesWrites()
                && (!report.protocol().usesLeases() || node.loop().leaseRemainingNanos() > 0);
    }

    /** The label values come from two enums, so their number is bounded. */
    private static GaugeMetricFamily problems(MemberReport report) {
        GaugeMetricFamily family = new GaugeMetricFamily(
                "ha_agent_problems",
                "problems and promotion blockers that the agent has detected; hactl explain CODE describes each",
                List.of("group", "member", "code", "severity"));
        Stream.concat(report.problems().stream(), report.checks().blockers().stream())
                .collect(Collectors.groupingBy(
                        problem -> List.of(
                                report.group(),
                                report.member(),
                                problem.code().name(),
                                problem.severity().name().toLowerCase(Locale.ROOT)),
                        LinkedHashMap::new,
                        Collectors.counting()))
                .forEach((labels, count) -> family.addMetric(labels, count.doubleValue()));
        return family;
    }

    /** A gauge that has no series while its value is unknown, which the report marks with a negative number. */
    private static GaugeMetricFamily gaugeIfKnown(MemberReport report, String name, String help, double value) {
        return value < 0 ? new GaugeMetricFamily(name, help, LABELS) : gauge(report, name, help, value);
    }

    private static GaugeMetricFamily gauge(MemberReport report, String name, String help, double value) {
        return new GaugeMetricFamily(name, help, LABELS).addMetric(List.of(report.group(), report.member()), value);
    }
}
