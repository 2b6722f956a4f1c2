package org.haarbiter.master.hooks;

import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs due hooks on the leader, on its own threads. Hooks run concurrently across groups and sequentially within a
 * group. Pending hooks are kept in the replicated state, so there is no queue here that could grow. If a hook's
 * completion is not committed, the next leader runs it again: each hook runs at least once.
 */
public final class HookRunner implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(HookRunner.class);
    private static final int MAX_CONCURRENT = 8;
    private static final int MAX_QUOTED_CHARS = 300;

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
    private final ExecutorService executor =
            Executors.newFixedThreadPool(MAX_CONCURRENT, DaemonThreads.factory("hook"));
    private final TreeSet<String> busyGroups = new TreeSet<>();

    /** The hooks that this leader has started, by the index of the entry that made each due. */
    private final TreeSet<Long> startedIndexes = new TreeSet<>();

    private boolean isLeader;
    private boolean hookFinished;
    private @Nullable List<AuditEvent> lastSeenEvents;

    /** Creates a runner that is idle until this master becomes leader. */
    public HookRunner(HookSettings settings, Listener listener) {
        this.settings = settings;
        this.listener = listener;
    }

    /** Replaces the settings. A hook that is running keeps the old ones. */
    public synchronized void setSettings(HookSettings changed) {
        settings = changed;
        lastSeenEvents = null;
    }

    /** Records a gain or loss of leadership. */
    public synchronized void setLeader(boolean leader) {
        isLeader = leader;
        startedIndexes.clear();
        lastSeenEvents = null;
    }

    /** Starts due hooks, up to the concurrency limit. Does not block; cheap if nothing has changed. */
    public synchronized void startDueHooks(ClusterState state) {
        if (!isLeader
                || settings.equals(HookSettings.NONE)
                || (lastSeenEvents == state.recentEvents() && !hookFinished)) {
            return;
        }
        lastSeenEvents = state.recentEvents();
        hookFinished = false;
        List<HookCall> due = HookCall.due(state.groups().values());
        due.sort(Comparator.comparingLong(HookCall::index));
        startedIndexes.retainAll(due.stream().map(HookCall::index).collect(Collectors.toSet()));
        HookSettings current = settings;
        for (HookCall call : due) {
            Path program = call.isBefore() ? current.before() : current.after();
            if (program != null
                    && !startedIndexes.contains(call.index())
                    && busyGroups.size() < MAX_CONCURRENT
                    && busyGroups.add(call.group().name())) {
                startedIndexes.add(call.index());
                executor.execute(() -> run(call, program, current));
            }
        }
    }

    private void run(HookCall call, Path program, HookSettings current) {
        try {
            reportResult(
                    call,
                    program,
                    current.veto(),
                    HookProcess.run(program, call.environment(), current.timeoutMillis()));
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
        TreeMap<String, String> details = new TreeMap<>();
        details.put("exit_code", Integer.toString(result.exitCode()));
        details.put("millis", Long.toString(result.durationMillis()));
        details.put("output", result.output());
        details.put("output_quoted", Boolean.toString(lastLines.length() <= MAX_QUOTED_CHARS));
        listener.commit(timestampMillis -> call.toLogEntry(text, details, timestampMillis));
    }

    /** Kills the running hooks. */
    @Override
    public void close() {
        executor.shutdownNow();
    }
}
