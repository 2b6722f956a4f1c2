package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.client.CollectorRegistry;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.Proof;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.audit.Detection;
import org.haarbiter.master.core.state.audit.SwitchFacts;
import org.haarbiter.master.core.state.audit.SwitchStep;
import org.haarbiter.master.core.state.audit.WriteOutage;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class MasterMetricsTest {
    private final CollectorRegistry registry = new CollectorRegistry();
    private final MasterMetrics metrics = new MasterMetrics(registry);

    /** Applies the events of a switch that begins at 10 s and completes 250 ms later. */
    private void applySwitch(@Nullable WriteOutage outage, boolean isLeader) {
        Proof proof = outage == null ? null : new Proof(Proof.Basis.MOST_ADVANCED, DataLoss.bounded(10_000), "");
        SwitchFacts facts = new SwitchFacts(outage, proof, new TreeMap<>());
        List<AuditEvent> events = List.of(
                new AuditEvent(1, 10_000, "g", 2, SwitchStep.SWITCH_STARTED.kind(), "rule", "", new TreeMap<>(), facts),
                new AuditEvent(
                        2, 10_250, "g", 2, SwitchStep.SWITCH_COMPLETED.kind(), "arbiter", "", new TreeMap<>(), facts));
        metrics.onApplied(ClusterState.empty(), ClusterState.empty(), events, isLeader);
    }

    private static WriteOutage failover(boolean lowerBound) {
        return new WriteOutage(false, false, new Detection(1_500, lowerBound), 10_000);
    }

    private Double outage(String suffix, String type, String lowerBound) {
        return registry.getSampleValue(
                "ha_write_outage_seconds_" + suffix,
                new String[] {"type", "lower_bound"},
                new String[] {type, lowerBound});
    }

    @Test
    void leaderCountsEachOutageOnceByTypeAndAccuracy() {
        applySwitch(failover(false), true);
        applySwitch(failover(true), true);
        applySwitch(new WriteOutage(true, false, Detection.NONE, 10_000), true);

        assertThat(outage("count", "failover", "false")).isEqualTo(1);
        assertThat(outage("sum", "failover", "false")).isEqualTo(1.75);
        assertThat(outage("count", "failover", "true")).isEqualTo(1);
        assertThat(outage("sum", "switchover", "false")).isEqualTo(0.25);
        assertThat(registry.getSampleValue("ha_write_outage_detection_seconds_count"))
                .isEqualTo(2);
        assertThat(registry.getSampleValue("ha_write_outage_detection_seconds_sum"))
                .isEqualTo(3);
    }

    @Test
    void countsPromotionsByProofAndLoss() {
        applySwitch(failover(false), true);

        String[] labels = {"basis", "loss"};
        assertThat(registry.getSampleValue("ha_promotions_total", labels, new String[] {"most-advanced", "bounded"}))
                .isEqualTo(1);
        assertThat(registry.getSampleValue("ha_promotions_total", labels, new String[] {"operator", "unknown"}))
                .isZero();
    }

    @Test
    void ignoresFollowersLogReplayAndAdoptions() {
        applySwitch(failover(false), false);
        applySwitch(null, true);

        assertThat(outage("count", "failover", "false")).isZero();
        assertThat(outage("count", "switchover", "false")).isZero();
    }

    @Test
    void dropsTheEventCountsOfADeletedGroup() {
        applySwitch(failover(false), true);
        String[] labels = {"group", "kind"};
        String[] values = {"g", SwitchStep.SWITCH_STARTED.kind()};
        assertThat(registry.getSampleValue("ha_audit_events_total", labels, values))
                .isEqualTo(1);

        ClusterState empty = ClusterState.empty();
        ClusterState deleted = new ClusterState(
                empty.formatVersion(),
                empty.groups(),
                empty.changes(),
                null,
                empty.sites(),
                empty.records(),
                empty.reports(),
                empty.endpoints(),
                empty.removedEndpoints(),
                new TreeMap<>(Map.of("g", new GroupTombstone(3, new TreeSet<>(), false, null))),
                0,
                List.of(),
                empty.enrollments(),
                empty.transitions(),
                empty.acknowledged(),
                empty.config());
        metrics.onApplied(empty, deleted, List.of(), false);

        assertThat(registry.getSampleValue("ha_audit_events_total", labels, values))
                .isNull();
    }
}
