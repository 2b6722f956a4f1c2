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
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Entry;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the hooks that the state says are due, while this master leads, on threads of its own. Several hooks run at once, but
 * those of one group run one after the other. Waiting hooks are kept in the state, not here, so nothing grows. A hook whose end
 * didn't reach the log is run again by the next leader: each hook is run at least once.
 */
public final class HookRuns implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(HookRuns.class);
    private static final int AT_ONCE = 8;
    private static final int QUOTED = 300;

    /** A listener that is told how a hook ended. Called on any thread. */
    public interface Listener {
        /**
         * The hook before a switch has ended.
         *
         * @param begunIndex the index of the log entry with which the switch, or its preparation, began
         * @param veto why a planned switch must not go on; empty if it may go on
         */
        void endedBefore(String group, long begunIndex, String veto);

        /** Commits the entry, which is made from the wall clock's time. */
        void record(LongFunction<Entry> entry);
    }

    private final HookSettings settings;
    private final Listener listener;
    private final ExecutorService threads = Executors.newFixedThreadPool(AT_ONCE, task -> {
        Thread thread = new Thread(task, "hook");
        thread.setDaemon(true);
        return thread;
    });
    private final TreeSet<String> busy = new TreeSet<>();

    /** The hooks that this leader has begun, each as the index of the entry that made it due. */
    private final TreeSet<Long> begun = new TreeSet<>();

    private boolean leading;
    private boolean ended;
    private @Nullable List<AuditEvent> seen;

    /** Runs no hook before this master leads. */
    public HookRuns(HookSettings settings, Listener listener) {
        this.settings = settings;
        this.listener = listener;
    }

    /** This master leads from here on, or no longer. */
    public synchronized void leading(boolean leads) {
        leading = leads;
        begun.clear();
        seen = null;
    }

    /** Starts the hooks that are due, as far as there is room. Returns at once; cheap if nothing has changed. */
    public synchronized void look(ClusterState state) {
        if (!leading || (seen == state.recent() && !ended)) {
            return;
        }
        seen = state.recent();
        ended = false;
        List<HookCall> due = HookCall.due(state.groups().values());
        due.sort(Comparator.comparingLong(HookCall::index));
        begun.retainAll(due.stream().map(HookCall::index).collect(Collectors.toSet()));
        for (HookCall call : due) {
            if (program(call) != null
                    && !begun.contains(call.index())
                    && busy.size() < AT_ONCE
                    && busy.add(call.group().name())) {
                begun.add(call.index());
                threads.execute(() -> run(call));
            }
        }
    }

    private @Nullable Path program(HookCall call) {
        return call.before() ? settings.before() : settings.after();
    }

    private void run(HookCall call) {
        Path program = program(call);
        try {
            if (program != null) {
                tell(call, program, HookProcess.run(program, call.environment(), settings.limitMillis()));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // this master stops; the next leader runs it again
        } finally {
            synchronized (this) {
                busy.remove(call.group().name());
                ended = true;
            }
        }
    }

    private void tell(HookCall call, Path program, HookProcess.End end) {
        boolean well = end.problem().isEmpty();
        String lastLines = end.output().replace("\n", " | ");
        String text = "the hook " + call.word() + " the switch, " + program + ", "
                + (well ? "ended well after " + end.millis() + " ms" : end.problem())
                + (lastLines.isEmpty() ? "" : ": " + lastLines.substring(Math.max(0, lastLines.length() - QUOTED)));
        String group = call.group().name();
        LOG.info("group {}, epoch {}: {}", group, call.of().epoch(), text);
        if (call.before()) {
            listener.endedBefore(group, call.index(), well || !settings.veto() ? "" : "vetoed: " + text);
        }
        TreeMap<String, String> details = new TreeMap<>();
        details.put("exit_code", Integer.toString(end.exitCode()));
        details.put("millis", Long.toString(end.millis()));
        details.put("output", end.output());
        details.put("output_quoted", Boolean.toString(lastLines.length() <= QUOTED));
        listener.record(wallMillis -> call.ran(text, details, wallMillis));
    }

    /** Kills the running hooks. */
    @Override
    public void close() {
        threads.shutdownNow();
    }
}
