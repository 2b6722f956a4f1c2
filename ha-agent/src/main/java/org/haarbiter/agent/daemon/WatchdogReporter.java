package org.haarbiter.agent.daemon;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.settings.Timing;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports one agent's liveness and status to its {@link ServiceManager}, and determines how the watchdog protects its
 * server. Thread-safe.
 */
public final class WatchdogReporter {
    private static final Logger LOG = LoggerFactory.getLogger(WatchdogReporter.class);

    /**
     * The time from a watchdog timeout until the server is fenced, in ms. Covers a kill, a JVM start, a login and a
     * fence on a busy host.
     */
    static final int HOOK_MILLIS = 1_000;

    /** An agent has started once its loop has met the short timeout for this long. That outlasts the JVM's warm-up. */
    private static final long STEADY_NANOS = 5_000_000_000L;

    private final ServiceManager unit;
    private final @Nullable WatchdogClient client;
    private final Object server;
    private final Timing timing;
    private final Consumer<String> statusSink;
    private final AtomicBoolean progressed = new AtomicBoolean();
    private volatile long progressNanos;

    /** Null until the agent's loop has run. */
    private volatile @Nullable WatchdogTimeout timeout;

    // Confined to the agent loop's thread.
    private long steadySinceNanos;
    private long selectedNanos;
    private boolean started;

    private volatile ServiceManager.@Nullable Protection logged;

    /**
     * Creates the reporter of one agent.
     *
     * @param server see {@link ServiceManager#setTimeout}
     * @param statusSink receives the status; its owner reports for the entire process
     */
    WatchdogReporter(
            ServiceManager unit,
            @Nullable WatchdogClient client,
            Object server,
            Timing timing,
            Consumer<String> statusSink) {
        this.server = server;
        this.client = client;
        this.unit = unit;
        this.timing = timing;
        this.statusSink = statusSink;
    }

    /** A reporter for an agent without a service manager. */
    public static WatchdogReporter none() {
        return new WatchdogReporter(
                ServiceManager.none(), null, new Object(), Timing.Profile.NORMAL.timing(), message -> {});
    }

    /** Reports the agent's status in one sentence. The supplier is called only if there is a service manager. */
    void reportStatus(Supplier<String> message) {
        if (unit.notifier().isEnabled()) {
            statusSink.accept(message.get());
        }
    }

    /**
     * Selects the watchdog's timeout. Call in each iteration of the agent's loop, on its thread.
     *
     * @param mayNeedFence see {@link org.haarbiter.agent.core.AgentCore#mayNeedFence}
     * @param commitsWait see {@link org.haarbiter.agent.core.AgentCore#commitsWaitForAcks}
     * @param hasGoal true once a leader has responded, and so counts on this agent
     * @param gated true if the kernel enforces the lease. The agent is then not killed for a short pause of its host
     */
    void selectTimeout(boolean mayNeedFence, boolean commitsWait, boolean hasGoal, boolean gated, long nowNanos) {
        if (!started) {
            // The loop runs at least twice per timeout, unless it is starved.
            long maxGapNanos = TimeUnit.MILLISECONDS.toNanos(unit.watchdogMillis()) * 3 / 4;
            if (timeout == null || (maxGapNanos > 0 && nowNanos - selectedNanos > maxGapNanos)) {
                steadySinceNanos = nowNanos;
            }
            selectedNanos = nowNanos;
            started = nowNanos - steadySinceNanos >= STEADY_NANOS;
        }
        WatchdogTimeout selected = started || hasGoal ? WatchdogTimeout.RELAXED : WatchdogTimeout.STARTING;
        if (mayNeedFence) {
            selected = gated || (commitsWait && !started) ? WatchdogTimeout.GRACE : WatchdogTimeout.SHORT;
        }
        if (selected != timeout) {
            unit.setTimeout(server, selected.minMillis(timing), nowNanos);
            if (client != null) {
                client.setTimeout(selected, nowNanos);
            }
            timeout = selected;
        }
    }

    /** True if the server would be fenced by this time even after {@link WatchdogTimeout#RELAXED}. */
    boolean allowsRelaxedTimeout(long fencedByNanos, long nowNanos) {
        long millis = Math.max(unit.watchdogMillis(), WatchdogTimeout.RELAXED.minMillis(timing))
                + HOOK_MILLIS
                + timing.heartbeatIntervalMillis();
        return nowNanos + TimeUnit.MILLISECONDS.toNanos(millis) < fencedByNanos;
    }

    /** See {@link WatchdogTimeout#minMillis}. */
    long minTimeoutMillis() {
        WatchdogTimeout selected = timeout;
        return (selected == null ? WatchdogTimeout.STARTING : selected).minMillis(timing);
    }

    /**
     * True while the short timeout is needed, but systemd has not received it. Writes must not be enabled meanwhile.
     */
    boolean isShortTimeoutPending() {
        return timeout == WatchdogTimeout.SHORT && unit.notifier().isWatchdogExtended();
    }

    /** Records that the agent loop has made progress. */
    void recordProgress(long nowNanos) {
        progressNanos = nowNanos;
        progressed.set(true);
        unit.keepAlive(nowNanos);
    }

    /** True if the loop has made progress since the previous call. */
    boolean pollProgress() {
        return progressed.getAndSet(false);
    }

    /** When {@link #recordProgress} is next due; {@link Long#MAX_VALUE} if it is not needed or is overdue. */
    long dueNanos(long nowNanos) {
        long keepAliveDue = unit.notifier().dueNanos(nowNanos);
        // Another agent in this process may have sent the keep-alive, but this one must show progress too.
        long progressDue = progressNanos + TimeUnit.MILLISECONDS.toNanos(unit.watchdogMillis()) / 2;
        return progressDue - nowNanos > 0 ? Math.min(keepAliveDue, progressDue) : keepAliveDue;
    }

    /** The verified watchdog protection of the server. Logs any change. */
    WatchdogStatus status() {
        ServiceManager.Protection protection = protection();
        if (protection == null) {
            return WatchdogStatus.NONE;
        }
        WatchdogStatus status = status(protection.watchdogMillis(), protection.problem() == null, timing);
        if (!protection.equals(logged)) {
            logged = protection;
            String message = message(status, protection, timing);
            if (status.kind().compareTo(WatchdogStatus.Kind.IN_TIME) >= 0) {
                LOG.info(message);
            } else {
                LOG.warn(message);
            }
        }
        return status;
    }

    /**
     * A warning if a watchdog process was set up for this agent or is required, but does not guard it now; otherwise
     * null.
     */
    @Nullable
    Problem problem() {
        ServiceManager.Protection protection = protection();
        return protection == null || protection.systemd() || protection.problem() == null
                ? null
                : Problem.warning(
                        ProblemCode.AGENT_NOT_GUARDED,
                        "Nothing fences the server if its agent exits or hangs: " + protection.problem() + ".",
                        "Run the watchdog container (ha-agent watchdog) with the agent's user, settings, volumes, and pid"
                                + " and network namespaces.");
    }

    /** A watchdog process counts unless it fails and there is a systemd unit. */
    private ServiceManager.@Nullable Protection protection() {
        ServiceManager.Protection process = client == null ? null : client.protection();
        ServiceManager.Protection systemd = unit.unitProtection();
        return process == null || (process.problem() != null && systemd != null) ? systemd : process;
    }

    /** The protection that results from the watchdog timeout and the stop hook. */
    static WatchdogStatus status(long watchdogMillis, boolean hook, Timing timing) {
        if (watchdogMillis == 0 || !hook) {
            return new WatchdogStatus(
                    hook
                            ? WatchdogStatus.Kind.STOP_HOOK
                            : watchdogMillis > 0 ? WatchdogStatus.Kind.WATCHDOG : WatchdogStatus.Kind.NONE,
                    0);
        }
        long withinMillis = watchdogMillis + HOOK_MILLIS;
        WatchdogStatus.Kind kind = WatchdogStatus.Kind.LATE;
        if (withinMillis <= timing.fenceBudgetMillis()) {
            kind = WatchdogStatus.Kind.ALWAYS;
        } else if (timing.heartbeatIntervalMillis() + withinMillis <= timing.leaseMillis()) {
            // Masters count a lease from the last heartbeat, which may precede the last keep-alive.
            kind = WatchdogStatus.Kind.IN_TIME;
        }
        return new WatchdogStatus(kind, (int) Math.min(withinMillis, Integer.MAX_VALUE));
    }

    /** The startup log message that describes the server's watchdog protection. */
    static String message(WatchdogStatus status, ServiceManager.Protection protection, Timing timing) {
        long watchdogMillis = protection.watchdogMillis();
        String hookProblem = protection.problem();
        String fenced = "if this agent exits or hangs, its server is fenced within " + status.withinMillis()
                + " ms (watchdog " + watchdogMillis + ", hook " + HOOK_MILLIS + ")";
        return switch (status.kind()) {
            case NONE ->
                "not protected: " + (protection.systemd() ? "the unit has no WatchdogSec; " : "") + hookProblem;
            case STOP_HOOK -> "not protected against an agent hang: the unit has no WatchdogSec";
            case WATCHDOG -> "not protected against an agent exit: " + hookProblem;
            case LATE ->
                "protected too late: " + fenced + ", which together with the heartbeat interval of "
                        + timing.heartbeatIntervalMillis()
                        + " ms exceeds the lease of " + timing.leaseMillis()
                        + " ms. " + (protection.systemd() ? "Lower WatchdogSec in the unit, or use" : "Use")
                        + " a timing profile with a longer lease";
            case IN_TIME ->
                "protected: " + fenced + ", before its lease of " + timing.leaseMillis()
                        + " ms expires, provided that the masters were responding until then";
            case ALWAYS -> "protected: " + fenced + ", which is within fence-budget-millis";
        };
    }
}
