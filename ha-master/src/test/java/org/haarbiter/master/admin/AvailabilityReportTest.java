package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.audit.Detection;
import org.haarbiter.master.core.state.audit.SwitchFacts;
import org.haarbiter.master.core.state.audit.WriteOutage;
import org.haarbiter.master.core.state.policy.Policy;
import org.junit.jupiter.api.Test;

class AvailabilityReportTest {
    private static final MasterInfo MASTER_INFO = new MasterInfo(
            "test",
            "m1",
            "m1",
            1,
            1,
            List.of(),
            new MastersView.Timestamps(0, 0),
            MasterInfo.Zone.NONE,
            "",
            group -> null,
            group -> List.of(),
            List.of());

    private final List<AuditEvent> events = new ArrayList<>();
    private long index;

    private static Member member(String name, String site) {
        return new Member(name, site, new HostPort(name, 3306), "id-" + name, true, MembershipStatus.IN_SYNC, null);
    }

    /** db-1 in north is the primary, db-2 is in south. */
    private static ClusterState stateWithGroup() {
        return new MemberEntries.GroupAdopted(
                        "orders",
                        "mysql",
                        ReplicationProtocol.MYSQL,
                        Policy.LOSSLESS,
                        new MemberEntries.GroupAdopted.InitialPrimary("db-1", "i", 1, "", 0),
                        false,
                        new TreeMap<>(Map.of("db-1", member("db-1", "north"), "db-2", member("db-2", "south"))),
                        0,
                        0,
                        0,
                        "",
                        "x",
                        "x",
                        0)
                .applyTo(ClusterState.empty(), 1);
    }

    private static WriteOutage failure(long detectionMillis, boolean lowerBound, long switchedAtMillis) {
        return new WriteOutage(false, false, new Detection(detectionMillis, lowerBound), switchedAtMillis);
    }

    private void addSwitchStart(long atMillis, long epoch, String primary, WriteOutage outage) {
        addEvent(atMillis, epoch, "switch-started", new SwitchFacts(outage, null, new TreeMap<>()), "from", primary);
    }

    private void addEvent(long atMillis, long epoch, String kind, String... details) {
        addEvent(atMillis, epoch, kind, SwitchFacts.NONE, details);
    }

    private void addEvent(long atMillis, long epoch, String kind, SwitchFacts facts, String... details) {
        TreeMap<String, String> map = new TreeMap<>();
        for (int i = 0; i < details.length; i += 2) {
            map.put(details[i], details[i + 1]);
        }
        events.add(Objects.requireNonNull(AvailabilityReport.stripEvidence(new AuditEvent(
                ++index, atMillis, "orders", epoch, kind, "rule PRIMARY_DEAD", "it ended", map, facts))));
    }

    private static SwitchFacts promotedIn(long micros) {
        return new SwitchFacts(null, null, new TreeMap<>(Map.of("promoted", micros)));
    }

    private ReportView report(String site) {
        return AvailabilityReport.of(
                events,
                stateWithGroup(),
                MASTER_INFO,
                null,
                site.isEmpty() ? null : site,
                new Views.ReportPeriod(0, 100_000, 100_000, 99, List.of()));
    }

    @Test
    void outageIncludesDetection() {
        addSwitchStart(20_000, 2, "db-1", failure(100, false, 20_000));
        addEvent(20_300, 2, "candidate-selected", "candidate", "db-2");
        addEvent(20_900, 2, "switch-completed", promotedIn(600_000));

        ReportView report = report("");
        assertThat(report.outages()).singleElement().satisfies(outage -> {
            assertThat(outage.outage()).isEqualTo(new OutageView(19_900, 1_000L, 100L, 900L, false, null));
            assertThat(outage.site()).isEqualTo("north");
            assertThat(outage.to()).isEqualTo("db-2");
            assertThat(outage.planned()).isFalse();
            assertThat(outage.ended()).isTrue();
        });
        assertThat(report.groups())
                .containsExactly(new ReportView.Row("orders", 0.99, 100_000, 1_000, 1_000, true, 1, 0, 1_000, false));
        assertThat(report.sites())
                .extracting(ReportView.Row::name, ReportView.Row::observedMillis, ReportView.Row::downMillis)
                .containsExactly(tuple("north", 20_900L, 1_000L), tuple("south", 79_100L, 0L));
        assertThat(report.phases()).contains(new ReportView.Phase("promoted", 1, 600, 600));
        assertThat(report("south").outages()).isEmpty();
        assertThat(report("south").groups())
                .containsExactly(new ReportView.Row("orders", 1, 79_100, 0, 791, true, 0, 0, 0, false));
    }

    @Test
    void medianOfTwoSwitchesIsMean() {
        addSwitchStart(20_000, 2, "db-1", failure(100, false, 20_000));
        addEvent(20_900, 2, "switch-completed", promotedIn(600_000));
        addSwitchStart(40_000, 3, "db-2", failure(100, false, 40_000));
        addEvent(40_300, 3, "switch-completed", promotedIn(200_000));
        assertThat(report("").phases()).contains(new ReportView.Phase("promoted", 2, 400, 600));
    }

    @Test
    void lowerBoundOutageMarksGroupDowntime() {
        addSwitchStart(20_000, 2, "db-1", failure(100, true, 20_000));
        addEvent(20_900, 2, "switch-completed");
        assertThat(report("").groups().get(0).lowerBound()).isTrue();
    }

    @Test
    void backwardClockJumpYieldsLowerBound() {
        addSwitchStart(20_000, 2, "db-1", failure(100, false, 20_000));
        addEvent(15_000, 2, "switch-completed");
        assertThat(report("").outages().get(0).outage()).isEqualTo(new OutageView(19_900, 100L, 100L, 0L, true, null));
    }

    @Test
    void outageIsClippedToReportPeriod() {
        addSwitchStart(1_000, 2, "db-1", failure(5_000, false, 1_000));
        addEvent(1_200, 2, "switch-completed");
        assertThat(report("").groups().get(0).downMillis()).isEqualTo(1_200);
    }

    @Test
    void switchStartedBeforePeriodCountsUntilCompletion() {
        addEvent(30_000, 2, "switch-completed", new SwitchFacts(failure(100, false, -5_000), null, new TreeMap<>()));

        ReportView report = report("");
        assertThat(report.groups().get(0).downMillis()).isEqualTo(30_000);
        assertThat(report.outages())
                .extracting(entry -> entry.outage().totalMillis(), ReportView.Outage::from, ReportView.Outage::to)
                .containsExactly(tuple(35_100L, "", "db-1"));
    }

    @Test
    void switchStuckForEntirePeriodYieldsZeroAvailability() {
        ClusterState stuck = new SwitchEntries.SwitchStarted(
                        "orders",
                        1,
                        Trigger.PRIMARY_DEAD,
                        false,
                        null,
                        null,
                        false,
                        1,
                        false,
                        "rule PRIMARY_DEAD",
                        "it ended",
                        Detection.NONE,
                        new TreeMap<>(),
                        10_000)
                .applyTo(stateWithGroup(), 2);

        ReportView report = AvailabilityReport.of(
                List.of(),
                stuck,
                MASTER_INFO,
                null,
                null,
                new Views.ReportPeriod(50_000, 100_000, 100_000, 99, List.of()));
        assertThat(report.groups().get(0).availability()).isZero();
        assertThat(report.outages())
                .extracting(entry -> entry.outage().totalMillis(), ReportView.Outage::epoch, ReportView.Outage::ended)
                .containsExactly(tuple(90_000L, 2L, false));
    }

    @Test
    void outageIsSplitBetweenPastPeriodsAndComparedWithTheirBudgets() {
        addSwitchStart(20_000, 2, "db-1", failure(100, false, 20_000));
        addEvent(20_300, 2, "candidate-selected", "candidate", "db-2");
        addEvent(20_900, 2, "switch-completed", promotedIn(600_000));

        ReportView earlier = pastReport(0, 10_000);
        assertThat(earlier.outages()).isEmpty();
        assertThat(earlier.phases()).isEmpty();
        assertThat(List.of(earlier, pastReport(0, 20_100), pastReport(20_100, 40_100)))
                .map(report -> report.groups().get(0))
                .extracting(
                        ReportView.Row::observedMillis,
                        ReportView.Row::downMillis,
                        ReportView.Row::budgetMillis,
                        ReportView.Row::targetMet)
                .containsExactly(
                        tuple(10_000L, 0L, 100L, true),
                        tuple(20_100L, 200L, 201L, true),
                        tuple(20_000L, 800L, 200L, false));
    }

    private ReportView pastReport(long fromMillis, long toMillis) {
        return AvailabilityReport.of(
                events,
                stateWithGroup(),
                MASTER_INFO,
                null,
                null,
                new Views.ReportPeriod(fromMillis, toMillis, 100_000, 99, List.of()));
    }

    @Test
    void adoptionIsExcludedFromPhaseStats() {
        addEvent(1_000, 1, "group-adopted", "primary", "db-1");
        addEvent(1_100, 1, "switch-completed", promotedIn(100_000));
        assertThat(report("").phases()).isEmpty();
    }

    @Test
    void supersededSwitchCountsOnceAndOngoingSwitchLastsUntilNow() {
        addSwitchStart(20_000, 2, "db-1", failure(0, false, 20_000));
        addSwitchStart(25_000, 3, "db-1", failure(0, false, 20_000));
        addEvent(26_000, 3, "candidate-selected", "candidate", "db-2");
        addEvent(30_000, 3, "switch-completed");
        addSwitchStart(90_000, 4, "db-2", failure(0, false, 90_000));

        ReportView report = report("");
        assertThat(report.outages())
                .extracting(entry -> entry.outage().totalMillis(), ReportView.Outage::ended)
                .containsExactly(tuple(10_000L, false), tuple(10_000L, true));
        assertThat(report.groups().get(0).availability()).isEqualTo(0.8);
    }

    @Test
    void switchoverCountsWritePauseAndAdoptionCountsNothing() {
        addEvent(50_000, 1, "group-adopted", "primary", "db-1");
        addEvent(50_100, 1, "switch-completed");
        addSwitchStart(60_000, 2, "db-1", new WriteOutage(true, false, Detection.NONE, 60_000));
        addEvent(60_050, 2, "candidate-selected", "candidate", "db-2");
        addEvent(60_080, 2, "switch-completed");

        ReportView.Row line = report("").groups().get(0);
        assertThat(line.observedMillis()).isEqualTo(50_000);
        assertThat(line.downMillis()).isEqualTo(80);
        assertThat(line.failures()).isZero();
        assertThat(line.switchovers()).isOne();
    }

    @Test
    void reportIsIncompleteIfItStartsAfterTheRequestedTime() {
        ReportView report = AvailabilityReport.of(
                events,
                stateWithGroup(),
                MASTER_INFO,
                null,
                null,
                new Views.ReportPeriod(70_000, 100_000, 100_000, 99, List.of()));
        assertThat(report.withRequestedStart(69_000).incomplete()).isFalse();
        assertThat(report.withRequestedStart(0)
                        .withCurrentState(List.of(), List.of())
                        .incomplete())
                .isTrue();
    }

    @Test
    void repeatedAdoptionKeepsTheEarlierTime() {
        addEvent(10_000, 1, "group-adopted", "primary", "db-1");
        addSwitchStart(20_000, 2, "db-1", failure(100, false, 20_000));
        addEvent(20_900, 2, "switch-completed");
        addEvent(90_000, 3, "group-adopted", "primary", "db-1");
        assertThat(report("").groups())
                .extracting(ReportView.Row::observedMillis, ReportView.Row::downMillis)
                .containsExactly(tuple(90_000L, 1_000L));
    }
}
