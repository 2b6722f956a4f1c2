package org.haarbiter.master.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Instant;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.master.core.reports.ReportState;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.LogEntry;
import org.junit.jupiter.api.Test;

/** Each scheduler stands for one master; they share the log. */
class ReportSchedulerTest implements ReportScheduler.Context {
    private final MemoryChannel mail = new MemoryChannel("mail");
    private final MemoryChannel webhook = new MemoryChannel("webhook");
    private final CapacityTracker capacity = new CapacityTracker();
    private Instant now = Instant.parse("2026-03-27T12:00:00Z");
    private ClusterState state =
            new FleetEntries.Resumed("", "me", "start", now.toEpochMilli()).applyTo(ClusterState.empty(), 1);
    private long index = 1;
    private boolean leader = true;
    private boolean quorum = true;
    private boolean commitsFail;

    private static final class MemoryChannel implements ReportChannel {
        final List<Delivery> received = new ArrayList<>();
        final String name;
        boolean down;
        int attempts;

        MemoryChannel(String name) {
            this.name = name;
        }

        @Override
        public String name() {
            return name;
        }

        @Override
        public String server() {
            return "example.com";
        }

        @Override
        public void send(Delivery delivery) throws IOException {
            attempts++;
            if (down) {
                throw new IOException("451 try\r\nlater");
            }
            received.add(delivery);
        }

        List<String> ids() {
            return received.stream().map(Delivery::id).toList();
        }
    }

    @Override
    public boolean isLeader() {
        return leader;
    }

    @Override
    public ClusterState state() {
        return state;
    }

    @Override
    public CompletableFuture<Void> catchUp() {
        return quorum ? CompletableFuture.allOf() : CompletableFuture.failedFuture(new IOException("no quorum"));
    }

    @Override
    public CompletableFuture<ReportView> report(long fromMillis, long toMillis) {
        return CompletableFuture.completedFuture(new ReportView(
                "c",
                "m1",
                fromMillis,
                toMillis,
                false,
                99.99,
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                List.of()));
    }

    @Override
    public CompletableFuture<Long> commit(LongFunction<LogEntry> entry) {
        if (commitsFail) {
            return CompletableFuture.failedFuture(new IOException("no quorum"));
        }
        state = entry.apply(now.toEpochMilli()).applyTo(state, ++index);
        return CompletableFuture.completedFuture(index);
    }

    @Override
    public void onAttempt(String channel, boolean delivered) {}

    private ReportScheduler master(ReportSchedule... schedules) {
        return new ReportScheduler(
                new ReportSettings(99.99, ZoneId.of("Europe/Berlin"), List.of(schedules), null, null),
                List.of(mail, webhook),
                capacity,
                this,
                () -> TimeUnit.MILLISECONDS.toNanos(now.toEpochMilli()));
    }

    private void runAt(ReportScheduler master, String time) {
        now = Instant.parse(time);
        master.runDueTasks(now);
    }

    private void runHourly(ReportScheduler master, int hours) {
        for (int i = 0; i < hours; i++) {
            now = now.plusSeconds(3_600);
            master.runDueTasks(now);
        }
    }

    @Test
    void sendsEachCalendarPeriodOnceAlthoughTheLeaderChangesEveryHour() {
        for (int i = 0; i < 5 * 24; i++) {
            runHourly(master(ReportSchedule.values()), 1);
        }
        assertThat(mail.ids())
                .containsExactly(
                        "c-daily-2026-03-27",
                        "c-daily-2026-03-28",
                        "c-daily-2026-03-29",
                        "c-weekly-2026-03-23",
                        "c-daily-2026-03-30",
                        "c-daily-2026-03-31",
                        "c-monthly-2026-03-01")
                .isEqualTo(webhook.ids());
        // Daylight saving time begins on this day.
        ReportView shortDay = mail.received.get(2).report();
        assertThat(Instant.ofEpochMilli(shortDay.fromMillis())).isEqualTo("2026-03-28T23:00:00Z");
        assertThat(Instant.ofEpochMilli(shortDay.toMillis())).isEqualTo("2026-03-29T22:00:00Z");
    }

    @Test
    void followerAndLeaderWithoutQuorumSendNothing() {
        leader = false;
        runHourly(master(ReportSchedule.DAILY), 24);
        leader = true;
        quorum = false;
        runHourly(master(ReportSchedule.DAILY), 24);
        assertThat(mail.attempts).isZero();
    }

    @Test
    void failedChannelIsRetriedWithBackoffAndDoesNotRepeatTheOther() {
        ReportScheduler master = master(ReportSchedule.DAILY);
        mail.down = true;
        for (String second : List.of("00", "05", "10", "25")) {
            runAt(master, "2026-03-28T00:00:" + second + "Z");
        }
        assertThat(mail.attempts).isEqualTo(2);
        assertThat(master.problems())
                .singleElement()
                .asString()
                .contains("The daily report from 2026-03-27 is not delivered by mail to example.com: 451 try later.");

        mail.down = false;
        runAt(master, "2026-03-28T00:00:30Z");
        assertThat(master.problems()).isEmpty();
        assertThat(mail.ids()).containsExactly("c-daily-2026-03-27").isEqualTo(webhook.ids());
    }

    @Test
    void uncommittedDeliveryIsRepeatedOnlyByAnotherLeaderAndWithTheSameId() {
        commitsFail = true;
        ReportScheduler first = master(ReportSchedule.DAILY);
        runAt(first, "2026-03-28T00:00:00Z");
        runHourly(first, 2);
        assertThat(mail.ids()).hasSize(1);

        commitsFail = false;
        runHourly(master(ReportSchedule.DAILY), 2);
        assertThat(mail.ids()).containsExactly("c-daily-2026-03-27", "c-daily-2026-03-27");
    }

    @Test
    void catchesUpWithSevenPeriodsAndRecoversFromAClockThatWasAhead() {
        ReportScheduler master = master(ReportSchedule.DAILY);
        runAt(master, "2026-03-28T00:00:00Z");
        runAt(master, "2027-01-10T00:00:00Z");
        runHourly(master, 10);
        assertThat(mail.ids()).hasSize(8).element(1).isEqualTo("c-daily-2027-01-03");

        runAt(master, "2026-03-29T00:00:00Z");
        assertThat(mail.ids()).endsWith("c-daily-2027-01-09", "c-daily-2026-03-28");
    }

    @Test
    void recordsEachDaysPeakInOneEntryAndKeepsFourWeeks() {
        ReportScheduler master = master();
        for (int day = 1; day <= 30; day++) {
            capacity.add("orders", new ResourceUsage(ResourceUsage.Resource.DISK, 50 - day, 100));
            capacity.add("orders", new ResourceUsage(ResourceUsage.Resource.DISK, 1, 100));
            runHourly(master, 24);
        }
        assertThat(index).isEqualTo(31);
        assertThat(state.reports().usage())
                .map(day -> day.groups().get("orders"))
                .hasSize(28)
                .endsWith(new ReportState.Peaks(2_100, -1, -1), new ReportState.Peaks(2_000, -1, -1));
    }

    @Test
    void commandReportsEachChannelAndLeavesTheSchedulesAlone() {
        webhook.down = true;
        try (ReportScheduler master = master(ReportSchedule.DAILY)) {
            CommandResult result = master.sendNow(new AdminCommand.SendReport(1_000, "me", "test"), now.toEpochMilli())
                    .join();
            assertThat(result.accepted()).isFalse();
            assertThat(result.message())
                    .isEqualTo("mail to example.com: delivered; webhook to example.com: 451 try later");
            assertThat(master.problems()).isEmpty();
            assertThat(state.reports()).isEqualTo(ReportState.EMPTY);
        }
    }

    @Test
    void failedUsageCommitDoesNotStopTheDelivery() {
        capacity.add("orders", new ResourceUsage(ResourceUsage.Resource.DISK, 1, 100));
        commitsFail = true;
        runAt(master(ReportSchedule.DAILY), "2026-03-28T00:00:00Z");
        assertThat(mail.ids()).containsExactly("c-daily-2026-03-27");
    }
}
