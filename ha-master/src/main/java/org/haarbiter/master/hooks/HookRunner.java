package org.haarbiter.master.hooks;

import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BooleanSupplier;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs due hooks on the leader, on its own threads. Hooks run concurrently across groups and sequentially within a
 * group. Pending hooks are kept in the replicated state, so there is no queue here that could grow. If a hook's
 * completion is not committed, the next leader runs it again: each hook runs at least once. A failed "after" hook is
 * retried until a later switch begins, because its variables then name the wrong primary.
 */
public final class HookRunner implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(HookRunner.class);
    private static final int MAX_CONCURRENT = 8;
    private static final int MAX_QUOTED_CHARS = 300;

    /** Hooks that keep timing out must leave threads for the next switches. */
    private static final int MAX_CONCURRENT_WITH_RETRY = MAX_CONCURRENT / 2;

    private static final long FIRST_RETRY_NANOS = 1_000_000_000L;
    private static final long MAX_RETRY_NANOS = 30_000_000_000L;
    private static final long NEVER = Long.MAX_VALUE;

    /**
     * A hook that this leader has started.
     *
     * @param backoffNanos the delay after its last failure; 0 if it has not failed
     * @param retryNanos when it may run again; {@link #NEVER} while it runs, and once it is done
     */
    private record Attempt(long backoffNanos, long retryNanos) {}

    /** Receives hook results. Called on any thread. */
    public interface Listener {
        /**
         * Called when the hook before a switch has finished.
         *
         * @param startIndex the index of the log entry that began the switch or its preparation
         * @param veto why a switchover must not proceed; empty if it may
         */
        void onBeforeHookFinished(String group, long startIndex, String veto);

        /** Commits the entry, which is created from the wall-clock time. */
        void commit(LongFunction<LogEntry> entry);
    }

    private HookSettings settings;
    private final Listener listener;
    private final Ticker ticker;
    private final ExecutorService executor =
            Executors.newFixedThreadPool(MAX_CONCURRENT, DaemonThreads.factory("hook"));
    private final TreeSet<String> busyGroups = new TreeSet<>();

    /** The hooks that this leader has started, by the index of the entry that made each due. */
    private final TreeMap<Long, Attempt> attempts = new TreeMap<>();

    /** Increases with each gain or loss of leadership, which cancels the running "after" hooks. */
    private long leadership;

    private boolean isLeader;
    private boolean hookFinished;
    private long nextRetryNanos = NEVER;
    private @Nullable List<AuditEvent> lastSeenEvents;

    /** Creates a runner that is idle until this master becomes leader. */
    public HookRunner(HookSettings settings, Listener listener, Ticker ticker) {
        this.settings = settings;
        this.ticker = ticker;
        this.listener = listener;
    }

    /** Replaces the settings. A hook that is running keeps the old ones. */
    public synchronized void setSettings(HookSettings changed) {
        settings = changed;
        lastSeenEvents = null;
    }

    /**
     * Records a gain or loss of leadership, and has the running "after" hooks killed. The next leader runs them again,
     * and they must not undo what the hooks of its switches do.
     */
    public synchronized void setLeader(boolean leader) {
        isLeader = leader;
        leadership++;
        attempts.clear();
        lastSeenEvents = null;
    }

    /** Starts due hooks, up to the concurrency limit. Does not block; cheap if nothing has changed. */
    @SuppressWarnings("ReferenceEquality") // The same instance shows cheaply that no event was added.
    public synchronized void startDueHooks(ClusterState state) {
        long nowNanos = ticker.nanos();
        if (!isLeader
                || settings.equals(HookSettings.NONE)
                || (lastSeenEvents == state.recentEvents() && !hookFinished && nowNanos < nextRetryNanos)) {
            return;
        }
        lastSeenEvents = state.recentEvents();
        hookFinished = false;
        nextRetryNanos = NEVER;
        List<HookCall> due = HookCall.due(state.groups().values());
        // First runs come first, and then the retries that have waited longest.
        due.sort(Comparator.comparingLong(this::dueNanos).thenComparingLong(HookCall::index));
        attempts.keySet().retainAll(due.stream().map(HookCall::index).collect(Collectors.toSet()));
        HookSettings current = settings;
        long startedIn = leadership;
        for (HookCall call : due) {
            Path program = call.isBefore() ? current.before() : current.after();
            Attempt last = attempts.get(call.index());
            boolean retry = last != null || call.hasFailed();
            if (nowNanos < dueNanos(call)) {
                nextRetryNanos = Math.min(nextRetryNanos, dueNanos(call));
            } else if (program != null
                    && (!retry || call.switchInfo().isCurrent(call.group().epoch()))
                    && busyGroups.size() < (retry ? MAX_CONCURRENT_WITH_RETRY : MAX_CONCURRENT)
                    && busyGroups.add(call.group().name())) {
                attempts.put(call.index(), new Attempt(last == null ? 0 : last.backoffNanos(), NEVER));
                // A "before" hook may never be due again, and only its result makes due the hook that undoes it.
                executor.execute(() -> run(call, program, current, () -> !call.isBefore() && hasEnded(startedIn)));
            }
        }
    }

    private synchronized boolean hasEnded(long earlierLeadership) {
        return leadership != earlierLeadership;
    }

    private long dueNanos(HookCall call) {
        Attempt last = attempts.get(call.index());
        return last != null ? last.retryNanos() : Long.MIN_VALUE + (call.hasFailed() ? 1 : 0);
    }

    private synchronized void scheduleRetry(HookCall call) {
        attempts.computeIfPresent(call.index(), (index, last) -> {
            long backoffNanos = Math.min(MAX_RETRY_NANOS, Math.max(FIRST_RETRY_NANOS, 2 * last.backoffNanos()));
            return new Attempt(backoffNanos, ticker.nanos() + backoffNanos);
        });
    }

    private void run(HookCall call, Path program, HookSettings current, BooleanSupplier cancelled) {
        try {
            HookProcess.Result result =
                    HookProcess.run(program, call.environment(), current.timeoutMillis(), cancelled);
            if (cancelled.getAsBoolean()) {
                LOG.info(
                        "group {}, epoch {}: the hook {} the switch is left to the next leader",
                        call.group().name(),
                        call.switchInfo().epoch(),
                        call.hookName());
                return;
            }
            if (!call.isBefore() && !result.problem().isEmpty()) {
                scheduleRetry(call);
            }
            reportResult(call, program, current.veto(), result);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // this master is stopping; the next leader reruns the hook
        } finally {
            synchronized (this) {
                busyGroups.remove(call.group().name());
                hookFinished = true;
            }
        }
    }

    private void reportResult(HookCall call, Path program, boolean veto, HookProcess.Result result) {
        boolean succeeded = result.problem().isEmpty();
        String lastLines = result.output().replace("\n", " | ");
        String text = "the hook " + call.hookName() + " the switch, " + program + ", "
                + (succeeded ? "succeeded after " + result.durationMillis() + " ms" : result.problem())
                + (lastLines.isEmpty()
                        ? ""
                        : ": " + lastLines.substring(Math.max(0, lastLines.length() - MAX_QUOTED_CHARS)));
        String group = call.group().name();
        LOG.info("group {}, epoch {}: {}", group, call.switchInfo().epoch(), text);
        if (call.isBefore()) {
            listener.onBeforeHookFinished(group, call.index(), succeeded || !veto ? "" : "vetoed: " + text);
        }
        if (!succeeded && call.hasFailed()) {
            // Retries would flood the audit log.
            return;
        }
        TreeMap<String, String> details = new TreeMap<>();
        details.put("exit_code", Integer.toString(result.exitCode()));
        details.put("millis", Long.toString(result.durationMillis()));
        details.put("output", result.output());
        details.put("output_quoted", Boolean.toString(lastLines.length() <= MAX_QUOTED_CHARS));
        listener.commit(timestampMillis -> call.toLogEntry(!succeeded, text, details, timestampMillis));
    }

    /** Kills the running hooks. */
    @Override
    public void close() {
        executor.shutdownNow();
    }
}
