package org.haarbiter.master.daemon;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.master.admin.MasterInfo;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.audit.AuditHistory;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.ReportEntries;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.audit.SwitchStep;
import org.jspecify.annotations.Nullable;

/**
 * Tracks each group's latest switch that changed the primary. The audit log files are read once, and again only if more
 * events have occurred since then than the state retains. One thread calls {@link #catchUp}; the other methods are
 * thread-safe.
 */
final class LastSwitchIndex {
    /** The maximum age of a reported switch: one year. An older switch is weak evidence that failover still works. */
    private static final long MAX_AGE_MILLIS = 366L * 86_400_000;

    private final AuditHistory history;
    private final Map<String, WhyView.CompletedSwitch> lastSwitches = new ConcurrentHashMap<>();

    /** The steps so far of each switch in progress, and the outages that were logged around its start. */
    private final Map<String, List<AuditEvent>> inProgress = new HashMap<>();

    /** The same for each group's completed switch, until an outage is logged that does not extend it. */
    private final Map<String, List<AuditEvent>> justCompleted = new HashMap<>();

    /** Each group's last outage without a switch, which the next switch may continue. */
    private final Map<String, AuditEvent> lastGaps = new HashMap<>();

    private volatile long readIndex;

    LastSwitchIndex(AuditHistory history) {
        this.history = history;
    }

    /** Returns the group's last successful switch in the events read so far; null if there is none. */
    WhyView.@Nullable CompletedSwitch get(String group) {
        WhyView.CompletedSwitch lastSwitch = lastSwitches.get(group);
        return lastSwitch == null || System.currentTimeMillis() - lastSwitch.timestampMillis() > MAX_AGE_MILLIS
                ? null
                : lastSwitch;
    }

    /** True if the state has unread events. */
    boolean isBehind(ClusterState state) {
        List<AuditEvent> recent = state.recentEvents();
        return !recent.isEmpty() && recent.getLast().index() > readIndex;
    }

    /** Reads the events since the last call. */
    void catchUp(ClusterState state, MasterInfo masterInfo) throws IOException {
        if (!isBehind(state)) {
            return;
        }
        List<AuditEvent> recent = state.recentEvents();
        if (recent.get(0).index() > readIndex) {
            var _ = history.readSince(
                    System.currentTimeMillis() - MAX_AGE_MILLIS,
                    state,
                    event -> {
                        apply(event, state, masterInfo);
                        return null;
                    },
                    0);
        }
        recent.forEach(event -> apply(event, state, masterInfo));
    }

    void apply(AuditEvent event, ClusterState state, MasterInfo masterInfo) {
        if (event.index() <= readIndex) {
            return;
        }
        SwitchStep step = SwitchStep.of(event);
        String group = event.group();
        if (step == SwitchStep.GROUP_ADOPTED) {
            // Any recorded switch belongs to an earlier group of the same name.
            lastSwitches.remove(group);
            justCompleted.remove(group);
            lastGaps.remove(group);
        } else if (step == SwitchStep.SWITCH_STARTED) {
            // A switch that supersedes another continues its outage.
            List<AuditEvent> gaps = inProgress.getOrDefault(group, new ArrayList<>());
            gaps.removeIf(earlier -> SwitchStep.of(earlier) != null);
            AuditEvent lastGap = lastGaps.remove(group);
            if (lastGap != null) {
                gaps.add(lastGap);
            }
            inProgress.put(group, gaps);
            justCompleted.remove(group);
        } else if (event.kind().equals(ReportEntries.OutageRecorded.KIND)) {
            applyGap(event, state, masterInfo);
        }
        List<AuditEvent> steps = inProgress.get(group);
        if (steps != null && step != null) {
            steps.add(event);
            if (step == SwitchStep.SWITCH_COMPLETED || step == SwitchStep.SWITCH_ABORTED) {
                WhyView.CompletedSwitch lastSwitch = Views.lastSuccessfulSwitch(steps, state, masterInfo, group);
                inProgress.remove(group);
                if (lastSwitch != null) {
                    lastSwitches.put(group, lastSwitch);
                    justCompleted.put(group, steps);
                }
            }
        }
        readIndex = event.index();
    }

    private void applyGap(AuditEvent gap, ClusterState state, MasterInfo masterInfo) {
        String group = gap.group();
        List<AuditEvent> steps = inProgress.get(group);
        if (steps != null) {
            steps.add(gap);
            return;
        }
        lastGaps.put(group, gap);
        List<AuditEvent> completed = justCompleted.remove(group);
        if (completed != null) {
            completed.add(gap);
            WhyView.CompletedSwitch extended = Views.lastSuccessfulSwitch(completed, state, masterInfo, group);
            if (extended != null && !extended.equals(lastSwitches.put(group, extended))) {
                justCompleted.put(group, completed);
            }
        }
    }
}
