package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.junit.jupiter.api.Test;

/** Masters have a small heap, and a viewer can request all recent entries at once. */
class SwitchHistoryTest {
    private static final MasterInfo MASTER_INFO = new MasterInfo(
            "c",
            "m1",
            "m1",
            1,
            1,
            List.of(),
            new MastersView.Timestamps(0, 0),
            new MasterInfo.Zone("db.example.", "", DnsView.Provider.NONE, List.of(), new TreeMap<>(), group -> null),
            "",
            group -> null,
            group -> List.of(),
            List.of());

    private static AuditEvent event(long index, String kind) {
        String position = "x".repeat(200_000);
        return new AuditEvent(
                index,
                index,
                "orders",
                index,
                kind,
                "arbiter",
                position,
                new TreeMap<>(Map.of("target_position", position, "reported_a", position, "candidate", "db-2")));
    }

    private static int length(EventView event) {
        return event.message().length()
                + event.details().values().stream().mapToInt(String::length).sum();
    }

    private static AuditLogView queryLog(String kind) throws AdminException {
        List<AuditEvent> history = LongStream.rangeClosed(1, ClusterState.MAX_RECENT_EVENTS)
                .mapToObj(index -> event(index, kind))
                .toList();
        return SwitchHistory.query(
                history,
                ClusterState.empty(),
                MASTER_INFO,
                new AdminBackend.LogQuery(null, 0, 1_000, 0, 0, Long.MAX_VALUE, null, null, null));
    }

    private static AuditEvent event(long index, long epoch, String kind, long dueIndex) {
        return new AuditEvent(
                index, index, "orders", epoch, kind, "", "", new TreeMap<>(Map.of("due_index", "" + dueIndex)));
    }

    @Test
    void switchOmitsTheHooksOfAnAbortedPreparation() throws AdminException {
        List<AuditEvent> history = List.of(
                event(2, 4, "hook-finished", 1),
                event(3, 3, "preparation-aborted", 0),
                event(5, 4, "hook-finished", 3),
                event(6, 4, "hook-finished", 4),
                event(7, 4, "switch-started", 0));
        AuditLogView log = SwitchHistory.query(
                history,
                ClusterState.empty(),
                MASTER_INFO,
                new AdminBackend.LogQuery("orders", 4, 10, 0, 0, Long.MAX_VALUE, null, null, null));
        assertThat(log.switches().get(0).events()).extracting(EventView::index).containsExactly(6L, 7L);
    }

    @Test
    void truncatesLongTextButKeepsShortDetails() {
        AuditEvent event = event(1, "switch-started");
        assertThat(event.message()).hasSizeBetween(1_000, 10_000).endsWith("x...");
        assertThat(event.details().get("target_position")).hasSizeLessThan(10_000);
        assertThat(event.details()).containsEntry("candidate", "db-2");
    }

    @Test
    void oversizedResponseKeepsNewestSwitchesAndFlagsMore() throws Exception {
        AuditLogView log = queryLog("switch-started");
        assertThat(log.hasMore()).isTrue();
        assertThat(log.switches().get(0).epoch()).isEqualTo(ClusterState.MAX_RECENT_EVENTS);
        assertThat(log.switches().stream()
                        .flatMap(view -> view.events().stream())
                        .mapToInt(SwitchHistoryTest::length)
                        .sum())
                .isBetween(900_000, 1_100_000);
    }

    @Test
    void oversizedResponseKeepsNewestOtherEvents() throws Exception {
        List<EventView> events = queryLog("member-joined").events();
        assertThat(events.get(0).index()).isEqualTo(ClusterState.MAX_RECENT_EVENTS);
        assertThat(events.stream().mapToInt(SwitchHistoryTest::length).sum()).isBetween(900_000, 1_100_000);
    }

    @Test
    void truncatedLogReportsCutoffAndOmitsPartialSwitches() throws Exception {
        AuditLogView log = queryLog("dns-published");
        assertThat(log.switches()).isEmpty();
        assertThat(log.truncatedAtMillis()).isEqualTo(1);
    }
}
