package org.haarbiter.master.report;

import java.io.IOException;
import java.time.Instant;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongFunction;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.core.reports.ReportState;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.ReportEntries;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the scheduled reports and records the daily usage while this master leads, on its own thread.
 *
 * <p>A delivery is committed to the log after the server has accepted it, separately for each channel. So a report is
 * delivered at least once. It is repeated only if the server's confirmation is lost, or if the leader changes between
 * the start of a delivery and its commit; the repetition has the same ID.
 */
public final class ReportScheduler implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReportScheduler.class);
    private static final int CHECK_INTERVAL_SECONDS = 5;
    private static final int FIRST_RETRY_SECONDS = 10;
    private static final int MAX_RETRY_SECONDS = 600;
    private static final int MASTER_TIMEOUT_SECONDS = 60;
    private static final int MAX_ERROR_LENGTH = 300;

    /** Older undelivered periods are skipped, so that a long interruption does not end in a flood. */
    private static final int MAX_BACKLOG = 7;

    /** Shorter than the admin API's timeout. */
    private static final int COMMAND_TIMEOUT_SECONDS = 8;

    /** The master that the scheduler runs in. Thread-safe; no call blocks. */
    public interface Context {
        /** True if this master considers itself the leader. */
        boolean isLeader();

        /** The applied state. */
        ClusterState state();

        /** Completes once every committed entry is applied; fails without a quorum. */
        CompletableFuture<Void> catchUp();

        /** Builds the whole fleet's report for a period in wall-clock ms; fails unless this master leads. */
        CompletableFuture<ReportView> report(long fromMillis, long toMillis);

        /** Commits the entry for the current wall clock, and returns its index once it is applied. */
        CompletableFuture<Long> commit(LongFunction<LogEntry> entry);

        /** Counts an attempt to deliver a scheduled report. */
        void onAttempt(String channel, boolean delivered);
    }

    private record Failure(Problem problem, int delaySeconds, long retryNanos) {}

    /** A copy of {@code latestSettings} that does not change during a run. */
    private ReportSettings settings;

    private volatile ReportSettings latestSettings;
    private volatile List<ReportChannel> channels;
    private final CapacityTracker capacity;
    private final Context context;
    private final Ticker ticker;
    private final ScheduledExecutorService executor =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("report-scheduler"));

    /** Has a thread per channel at most, because of {@link #commandRunning}. */
    private final ExecutorService commandExecutor =
            Executors.newCachedThreadPool(DaemonThreads.factory("report-sender"));

    private final AtomicBoolean commandRunning = new AtomicBoolean();

    /** The failing deliveries, by {@link ReportState#key}. */
    private final Map<String, Failure> failures = new ConcurrentSkipListMap<>();

    /** The last period that a server accepted from this master, by key, so that a failed commit repeats no delivery. */
    private final Map<String, LocalDate> accepted = new HashMap<>();

    /** The time of the last usage record that this master has seen; 0 for none. */
    private long lastUsageMillis;

    /** Creates the scheduler, which is idle until {@link #start}. */
    public ReportScheduler(ReportSettings settings, CapacityTracker capacity, Context context) {
        this(settings, channels(settings), capacity, context, Ticker.SYSTEM);
    }

    ReportScheduler(
            ReportSettings settings,
            List<ReportChannel> channels,
            CapacityTracker capacity,
            Context context,
            Ticker ticker) {
        this.settings = settings;
        this.latestSettings = settings;
        this.channels = channels;
        this.capacity = capacity;
        this.context = context;
        this.ticker = ticker;
    }

    private static List<ReportChannel> channels(ReportSettings settings) {
        List<ReportChannel> channels = new ArrayList<>();
        ReportSettings.Mail mail = settings.mail();
        if (mail != null) {
            channels.add(new MailChannel(mail, settings.zone()));
        }
        ReportSettings.Webhook webhook = settings.webhook();
        if (webhook != null) {
            channels.add(new WebhookChannel(webhook));
        }
        return channels;
    }

    /** Replaces the settings, and retries failed deliveries at the next run. Thread-safe; does not block. */
    public void setSettings(ReportSettings changed) {
        channels = channels(changed);
        latestSettings = changed;
    }

    /** Starts the periodic checks. */
    public void start() {
        var _ = executor.scheduleWithFixedDelay(
                () -> runDueTasks(Instant.now()), CHECK_INTERVAL_SECONDS, CHECK_INTERVAL_SECONDS, TimeUnit.SECONDS);
    }

    /** Records the usage and sends the reports that are due. Not thread-safe. */
    void runDueTasks(Instant now) {
        if (!settings.equals(latestSettings)) {
            settings = latestSettings;
            failures.clear();
        }
        LocalDate today = now.atZone(settings.zone()).toLocalDate();
        try {
            resetPeaksIfRecorded();
            if (!context.isLeader()) {
                failures.clear();
                return;
            }
            if (isUsageDue(today) && isCurrentLeader() && isUsageDue(today)) {
                recordUsage();
            }
            for (ReportSchedule schedule : settings.schedules()) {
                for (ReportChannel channel : channels) {
                    deliverIfDue(schedule, channel, today);
                }
            }
        } catch (ExecutionException | TimeoutException e) {
            LOG.info("reports are postponed: {}", describe(e));
        } catch (RuntimeException e) {
            // It would otherwise cancel all later runs.
            LOG.error("internal error in the report scheduler", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** A failure does not hold up the deliveries; the next run tries again. */
    private void recordUsage() throws InterruptedException {
        try {
            SortedMap<String, ReportState.Peaks> peaks = capacity.peaks();
            await(context.commit(millis -> new ReportEntries.UsageRecorded(peaks, millis)));
        } catch (ExecutionException | TimeoutException | RuntimeException e) {
            LOG.warn("cannot record the daily usage for the capacity forecast, retrying: {}", describe(e));
        }
    }

    /**
     * True if this master leads and has applied all that earlier leaders committed. Anything due must be checked again.
     */
    private boolean isCurrentLeader() throws ExecutionException, TimeoutException, InterruptedException {
        await(context.catchUp());
        return context.isLeader();
    }

    private void resetPeaksIfRecorded() {
        long recordedMillis = lastUsageRecordMillis();
        if (recordedMillis != lastUsageMillis) {
            lastUsageMillis = recordedMillis;
            capacity.resetPeaks();
        }
    }

    private long lastUsageRecordMillis() {
        List<ReportState.DailyUsage> days = context.state().reports().usage();
        return days.isEmpty() ? 0 : days.getLast().timestampMillis();
    }

    private boolean isUsageDue(LocalDate today) {
        long recordedMillis = lastUsageRecordMillis();
        boolean newDay = recordedMillis == 0
                ? existedBefore(today)
                : !Instant.ofEpochMilli(recordedMillis)
                        .atZone(settings.zone())
                        .toLocalDate()
                        .equals(today);
        return newDay && !capacity.peaks().isEmpty();
    }

    /** False if the arbiter cluster's log begins on this day or later. */
    private boolean existedBefore(LocalDate day) {
        List<AuditEvent> events = context.state().recentEvents();
        return events.size() >= ClusterState.MAX_RECENT_EVENTS
                || (!events.isEmpty() && events.get(0).timestampMillis() < startMillis(day));
    }

    /** The first day of the oldest period that has ended and is not delivered; null if there is none. */
    private @Nullable LocalDate duePeriod(ReportSchedule schedule, String key, LocalDate today) {
        LocalDate current = schedule.firstDay(today);
        Long delivered = context.state().reports().delivered().get(key);
        // A delivery in the future was made by a clock that was ahead, and must not suppress reports until then.
        if (delivered == null || delivered > current.toEpochDay()) {
            return existedBefore(current) ? current.minus(schedule.length()) : null;
        }
        LocalDate next = LocalDate.ofEpochDay(delivered).plus(schedule.length());
        LocalDate oldest = current.minus(schedule.length().multipliedBy(MAX_BACKLOG));
        return !next.isBefore(current) ? null : next.isBefore(oldest) ? oldest : next;
    }

    private void deliverIfDue(ReportSchedule schedule, ReportChannel channel, LocalDate today)
            throws ExecutionException, TimeoutException, InterruptedException {
        String key = ReportState.key(schedule.label(), channel.name());
        LocalDate firstDay = duePeriod(schedule, key, today);
        if (firstDay == null) {
            failures.remove(key);
            return;
        }
        Failure failure = failures.get(key);
        if ((failure != null && ticker.nanos() - failure.retryNanos() < 0)
                || !isCurrentLeader()
                || !firstDay.equals(duePeriod(schedule, key, today))) {
            return;
        }
        if (!firstDay.equals(accepted.get(key))) {
            String name = schedule.label() + " report from " + firstDay;
            String error = buildAndSend(schedule, channel, firstDay, name);
            context.onAttempt(channel.name(), error == null);
            if (error != null) {
                int delay =
                        failure == null ? FIRST_RETRY_SECONDS : Math.min(MAX_RETRY_SECONDS, 2 * failure.delaySeconds());
                Problem problem = Problem.warning(
                        ProblemCode.REPORT_DELIVERY_FAILED,
                        "The " + name + " is not delivered by " + channel.name() + " to " + channel.server() + ": "
                                + error + ".",
                        "Check that server and reports." + channel.name()
                                + ", and test them with 'hactl send-report'. The leader keeps retrying.");
                failures.put(key, new Failure(problem, delay, ticker.nanos() + TimeUnit.SECONDS.toNanos(delay)));
                LOG.warn("{}", problem);
                return;
            }
            accepted.put(key, firstDay);
            failures.remove(key);
        }
        await(context.commit(millis ->
                new ReportEntries.ReportDelivered(schedule.label(), channel.name(), firstDay.toEpochDay(), millis)));
    }

    /** Returns the error; null if the report was accepted. */
    private @Nullable String buildAndSend(
            ReportSchedule schedule, ReportChannel channel, LocalDate firstDay, String name)
            throws InterruptedException {
        long fromMillis = startMillis(firstDay);
        ReportView report;
        try {
            report = await(context.report(fromMillis, startMillis(firstDay.plus(schedule.length()))));
        } catch (ExecutionException | TimeoutException e) {
            return "cannot build the report: " + describe(e);
        }
        String id = report.cluster() + "-" + schedule.label() + "-" + firstDay;
        return send(channel, new ReportChannel.Delivery(id, name, fromMillis, report));
    }

    /** Returns the error; null if the report was accepted. */
    private static @Nullable String send(ReportChannel channel, ReportChannel.Delivery delivery) {
        try {
            channel.send(delivery);
            LOG.info("the {} is delivered by {} to {}", delivery.name(), channel.name(), channel.server());
            return null;
        } catch (IOException | RuntimeException e) {
            return describe(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return "interrupted by shutdown";
        }
    }

    /**
     * Audits the command, and sends a report on every channel without a retry. The schedules are not affected.
     * Thread-safe; does not block.
     *
     * @return accepted only if every channel confirmed the report in time; fails if this master does not lead
     */
    public CompletableFuture<CommandResult> sendNow(AdminCommand.SendReport command, long nowMillis) {
        List<ReportChannel> current = channels;
        if (current.isEmpty()) {
            return rejected(
                    "the shared settings have neither reports.mail nor reports.webhook. Add one with 'hactl config set'.");
        }
        if (!commandRunning.compareAndSet(false, true)) {
            return rejected("the previous send-report is still waiting for a server. Retry in a minute.");
        }
        long fromMillis = nowMillis - command.periodMillis();
        CompletableFuture<Long> audited =
                context.commit(millis -> new ReportEntries.ReportRequested(command.actor(), command.reason(), millis));
        CompletableFuture<ReportChannel.Delivery> built = audited.thenCompose(
                        index -> context.report(fromMillis, nowMillis))
                .thenApply(report -> new ReportChannel.Delivery(
                        report.cluster() + "-manual-" + nowMillis, "report on request", fromMillis, report));
        List<CompletableFuture<String>> errors = new ArrayList<>();
        for (ReportChannel channel : current) {
            errors.add(built.thenApplyAsync(delivery -> sendOnRequest(channel, delivery), commandExecutor));
        }
        return CompletableFuture.allOf(errors.toArray(CompletableFuture<?>[]::new))
                .whenComplete((done, failure) -> commandRunning.set(false))
                .thenApply(done -> true)
                .completeOnTimeout(false, COMMAND_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .thenApply(finished -> summarize(current, errors, audited.getNow(0L)));
    }

    /** Returns the error; empty if the report was accepted. */
    private static String sendOnRequest(ReportChannel channel, ReportChannel.Delivery delivery) {
        String error = send(channel, delivery);
        if (error == null) {
            return "";
        }
        LOG.warn("the {} is not delivered by {} to {}: {}", delivery.name(), channel.name(), channel.server(), error);
        return error;
    }

    private static CommandResult summarize(
            List<ReportChannel> channels, List<CompletableFuture<String>> errors, long index) {
        List<String> results = new ArrayList<>();
        boolean delivered = true;
        for (int i = 0; i < channels.size(); i++) {
            String error = errors.get(i)
                    .getNow("no confirmation within " + COMMAND_TIMEOUT_SECONDS
                            + " s (the leader's log will show the result)");
            delivered &= error.isEmpty();
            results.add(channels.get(i).name() + " to " + channels.get(i).server() + ": "
                    + (error.isEmpty() ? "delivered" : error));
        }
        return new CommandResult(delivered, String.join("; ", results), 0, index);
    }

    private static CompletableFuture<CommandResult> rejected(String message) {
        return CompletableFuture.completedFuture(new CommandResult(false, message, 0, 0));
    }

    /** The scheduled reports that this leader fails to deliver. Thread-safe; does not block. */
    public List<Problem> problems() {
        return failures.values().stream().map(Failure::problem).toList();
    }

    private long startMillis(LocalDate day) {
        return day.atStartOfDay(settings.zone()).toInstant().toEpochMilli();
    }

    private static <T> T await(CompletableFuture<T> future)
            throws ExecutionException, TimeoutException, InterruptedException {
        return future.get(MASTER_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    /** Joins the messages of a failure and its causes in one line. They may contain a server's response. */
    private static String describe(Throwable failure) {
        StringBuilder text = new StringBuilder();
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            String message = ErrorText.of(cause).strip();
            if (!(cause instanceof ExecutionException) && text.indexOf(message) < 0) {
                text.append(text.isEmpty() ? "" : ": ").append(message);
            }
        }
        return TextSanitizer.truncate(text.toString().replaceAll("[\\s\\p{Cc}]+", " "), MAX_ERROR_LENGTH);
    }

    @Override
    public void close() {
        executor.shutdownNow();
        commandExecutor.shutdownNow();
    }
}
