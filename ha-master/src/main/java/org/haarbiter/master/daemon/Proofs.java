package org.haarbiter.master.daemon;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.haarbiter.admin.WhyView;
import org.haarbiter.master.admin.MasterFacts;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.audit.AuditHistory;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.SwitchStep;
import org.jspecify.annotations.Nullable;

/**
 * Each group's newest switch by which another member took over. The switch log's files are read once, and again only if more has happened
 * since the last reading than the state keeps. One thread calls {@link #read}; any thread may call the rest.
 */
final class Proofs {
    /** The age up to which a switch counts as proof: a year. An older switch proves little. */
    private static final long PROOF_MILLIS = 366L * 86_400_000;

    private final AuditHistory history;
    private final Map<String, WhyView.Proof> proofs = new ConcurrentHashMap<>();

    /** The steps so far of each switch that is under way. */
    private final Map<String, List<AuditEvent>> underWay = new HashMap<>();

    private volatile long readIndex;

    Proofs(AuditHistory history) {
        this.history = history;
    }

    /** The group's proof, as far as the log was read; null if there is none. */
    WhyView.@Nullable Proof of(String group) {
        WhyView.Proof proof = proofs.get(group);
        return proof == null || System.currentTimeMillis() - proof.wallMillis() > PROOF_MILLIS ? null : proof;
    }

    /** True if the state has lines that weren't read yet. */
    boolean behind(ClusterState state) {
        List<AuditEvent> recent = state.recent();
        return !recent.isEmpty() && recent.get(recent.size() - 1).index() > readIndex;
    }

    /** Reads what has happened since the last call. */
    void read(ClusterState state, MasterFacts facts) throws IOException {
        if (!behind(state)) {
            return;
        }
        List<AuditEvent> recent = state.recent();
        if (recent.get(0).index() > readIndex) {
            var unused = history.since(
                    System.currentTimeMillis() - PROOF_MILLIS,
                    state,
                    event -> {
                        take(event, state, facts);
                        return null;
                    },
                    0);
        }
        recent.forEach(event -> take(event, state, facts));
    }

    private void take(AuditEvent event, ClusterState state, MasterFacts facts) {
        if (event.index() <= readIndex) {
            return;
        }
        SwitchStep step = SwitchStep.of(event);
        String group = event.group();
        if (step == SwitchStep.GROUP_ADOPTED) {
            // Of a group that had this name before.
            proofs.remove(group);
        } else if (step == SwitchStep.SWITCH_STARTED) {
            underWay.put(group, new ArrayList<>());
        }
        List<AuditEvent> steps = underWay.get(group);
        if (steps != null && step != null) {
            steps.add(event);
            if (step == SwitchStep.SWITCH_COMPLETED || step == SwitchStep.SWITCH_ABANDONED) {
                WhyView.Proof proof = Views.proved(steps, state, facts, group);
                underWay.remove(group);
                if (proof != null) {
                    proofs.put(group, proof);
                }
            }
        }
        readIndex = event.index();
    }
}
