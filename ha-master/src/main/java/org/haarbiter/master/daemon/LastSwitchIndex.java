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
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.SwitchStep;
import org.jspecify.annotations.Nullable;

/**
 * Each group's newest switch by which another member took over. The switch log's files are read once, and again only if more has happened
 * since the last reading than the state keeps. One thread calls {@link #catchUp}; any thread may call the rest.
 */
final class LastSwitchIndex {
    /** The age up to which a switch counts as proof: a year. An older switch proves little. */
    private static final long MAX_AGE_MILLIS = 366L * 86_400_000;

    private final AuditHistory history;
    private final Map<String, WhyView.CompletedSwitch> lastSwitches = new ConcurrentHashMap<>();

    /** The steps so far of each switch that is under way. */
    private final Map<String, List<AuditEvent>> inProgress = new HashMap<>();

    private volatile long readIndex;

    LastSwitchIndex(AuditHistory history) {
        this.history = history;
    }

    /** The group's proof, as far as the log was read; null if there is none. */
    WhyView.@Nullable CompletedSwitch get(String group) {
        WhyView.CompletedSwitch lastSwitch = lastSwitches.get(group);
        return lastSwitch == null || System.currentTimeMillis() - lastSwitch.timestampMillis() > MAX_AGE_MILLIS
                ? null
                : lastSwitch;
    }

    /** True if the state has lines that weren't read yet. */
    boolean isBehind(ClusterState state) {
        List<AuditEvent> recent = state.recentEvents();
        return !recent.isEmpty() && recent.get(recent.size() - 1).index() > readIndex;
    }

    /** Reads what has happened since the last call. */
    void catchUp(ClusterState state, MasterInfo masterInfo) throws IOException {
        if (!isBehind(state)) {
            return;
        }
        List<AuditEvent> recent = state.recentEvents();
        if (recent.get(0).index() > readIndex) {
            var unused = history.readSince(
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

    private void apply(AuditEvent event, ClusterState state, MasterInfo masterInfo) {
        if (event.index() <= readIndex) {
            return;
        }
        SwitchStep step = SwitchStep.of(event);
        String group = event.group();
        if (step == SwitchStep.GROUP_ADOPTED) {
            // Of a group that had this name before.
            lastSwitches.remove(group);
        } else if (step == SwitchStep.SWITCH_STARTED) {
            inProgress.put(group, new ArrayList<>());
        }
        List<AuditEvent> steps = inProgress.get(group);
        if (steps != null && step != null) {
            steps.add(event);
            if (step == SwitchStep.SWITCH_COMPLETED || step == SwitchStep.SWITCH_ABORTED) {
                WhyView.CompletedSwitch lastSwitch = Views.lastSuccessfulSwitch(steps, state, masterInfo, group);
                inProgress.remove(group);
                if (lastSwitch != null) {
                    lastSwitches.put(group, lastSwitch);
                }
            }
        }
        readIndex = event.index();
    }
}
