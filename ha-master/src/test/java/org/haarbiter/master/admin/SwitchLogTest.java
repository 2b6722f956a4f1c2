package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.haarbiter.admin.EventView;
import org.haarbiter.admin.LogView;
import org.haarbiter.admin.MastersView;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.junit.jupiter.api.Test;

/** Masters keep the newest entries in a small heap, and a viewer may ask for all of them at once. */
class SwitchLogTest {
    private static final MasterFacts FACTS = new MasterFacts(
            "c",
            "m1",
            "m1",
            1,
            1,
            List.of(),
            new MastersView.Dates(0, 0),
            MasterFacts.Zone.NONE,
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
                new TreeMap<>(Map.of("up_to", position, "saw_a", position, "sealed_micros", "1234567")));
    }

    private static int length(EventView event) {
        return event.text().length()
                + event.details().values().stream().mapToInt(String::length).sum();
    }

    private static LogView log(String kind) throws AdminException {
        List<AuditEvent> past = LongStream.rangeClosed(1, ClusterState.RECENT_LIMIT)
                .mapToObj(index -> event(index, kind))
                .toList();
        return SwitchLog.of(
                past,
                ClusterState.empty(),
                FACTS,
                new AdminBackend.LogQuery(null, 0, 1_000, 0, 0, Long.MAX_VALUE, null, null, null));
    }

    @Test
    void aLineIsCutAndItsNumbersStay() {
        AuditEvent event = event(1, "switch-started");
        assertThat(event.text()).hasSizeBetween(1_000, 10_000).endsWith("x...");
        assertThat(event.details().get("up_to")).hasSizeLessThan(10_000);
        assertThat(event.details()).containsEntry("sealed_micros", "1234567");
    }

    @Test
    void anAnswerHasTheNewestAndSaysThatThereIsMore() throws Exception {
        LogView log = log("switch-started");
        assertThat(log.more()).isTrue();
        assertThat(log.switches().get(0).epoch()).isEqualTo(ClusterState.RECENT_LIMIT);
        assertThat(log.switches().stream()
                        .flatMap(one -> one.events().stream())
                        .mapToInt(SwitchLogTest::length)
                        .sum())
                .isBetween(900_000, 1_100_000);
    }

    @Test
    void theSameHoldsForWhatBelongsToNoSwitch() throws Exception {
        List<EventView> events = log("member-joined").events();
        assertThat(events.get(0).index()).isEqualTo(ClusterState.RECENT_LIMIT);
        assertThat(events.stream().mapToInt(SwitchLogTest::length).sum()).isBetween(900_000, 1_100_000);
    }

    @Test
    void theNewestEntriesOfAllGroupsSayWhereTheyBeginAndShowNoHalfSwitches() throws Exception {
        LogView log = log("names-published");
        assertThat(log.switches()).isEmpty();
        assertThat(log.cutWallMillis()).isEqualTo(1);
    }
}
