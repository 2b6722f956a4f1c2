package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.api.GroupHistoryView;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MembershipStatus;
import org.jspecify.annotations.Nullable;

/**
 * The last hour of each group's replication lag and commit wait, for the console's charts. This is soft state, 3 KB per
 * group. Every master records it from the heartbeats that it receives, so it survives a leader change but not a restart
 * of the master. Confined to the arbiter's thread.
 */
public final class ReplicationHistory {
    /** How often the owner should call {@link #sample} for each group. Shorter spikes may be missed. */
    public static final int SAMPLE_INTERVAL_SECONDS = 2;

    private static final long STEP_MILLIS = 10_000;
    private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(STEP_MILLIS);
    private static final int STEPS = 360;

    /** As in {@link MemberReport}. It is below every known value, so a maximum ignores it. */
    private static final int UNKNOWN = -1;

    private final long heartbeatTimeoutNanos;
    private final Map<String, RingBuffer> buffers = new HashMap<>();

    /** Creates an empty history. A report that is older than the heartbeat timeout counts as unknown. */
    public ReplicationHistory(long heartbeatTimeoutMillis) {
        this.heartbeatTimeoutNanos = TimeUnit.MILLISECONDS.toNanos(heartbeatTimeoutMillis);
    }

    /** Records a group's current values, unless it is not adopted. {@code nowNanos} must not decrease between calls. */
    public void sample(Arbiter arbiter, String name, long nowNanos) {
        Group group = arbiter.state().group(name);
        if (group == null) {
            return;
        }
        long lagMillis = UNKNOWN;
        long commitWaitMillis = UNKNOWN;
        for (ReceivedReport received : arbiter.reportsOf(name).values()) {
            MemberReport report = received.report();
            // The last values of an unresponsive server are stale.
            if (nowNanos - received.arrivedNanos() >= heartbeatTimeoutNanos
                    || !report.state().acceptsCommands()) {
                continue;
            }
            var member = group.members().get(report.member());
            if (report.member().equals(group.primary())) {
                commitWaitMillis = report.waitingMillis();
            } else if (member != null && member.status() == MembershipStatus.IN_SYNC) {
                lagMillis = Math.max(lagMillis, report.lagMillis());
            }
        }
        add(name, nowNanos, lagMillis, commitWaitMillis);
    }

    /** Records values in ms, or -1 for unknown. Each step keeps its maximum. */
    void add(String group, long nowNanos, long lagMillis, long commitWaitMillis) {
        long step = Math.floorDiv(nowNanos, STEP_NANOS);
        buffers.computeIfAbsent(group, _ -> new RingBuffer(step)).add(step, lagMillis, commitWaitMillis);
    }

    /** Discards the history of groups that were deleted or moved. */
    public void evictUnknown(Arbiter arbiter) {
        buffers.keySet().removeIf(group -> arbiter.state().group(group) == null);
    }

    /**
     * Returns a group's last hour.
     *
     * @param timestampMillis the wall-clock time at {@code nowNanos}
     * @throws AdminException if the group is unknown
     */
    public GroupHistoryView view(Arbiter arbiter, String group, long nowNanos, long timestampMillis)
            throws AdminException {
        Views.requireGroup(arbiter, group);
        return view(group, nowNanos, timestampMillis);
    }

    GroupHistoryView view(String group, long nowNanos, long timestampMillis) {
        List<GroupHistoryView.HistorySample> samples = new ArrayList<>();
        RingBuffer buffer = buffers.get(group);
        long currentStep = Math.floorDiv(nowNanos, STEP_NANOS);
        long currentStartMillis = timestampMillis - Views.millis(Math.floorMod(nowNanos, STEP_NANOS));
        for (long step = currentStep - STEPS + 1; buffer != null && step <= buffer.lastStep; step++) {
            Long lag = valueAt(buffer.lagMillis, step);
            Long commitWait = valueAt(buffer.commitWaitMillis, step);
            if (lag != null || commitWait != null) {
                samples.add(new GroupHistoryView.HistorySample(
                        currentStartMillis - (currentStep - step) * STEP_MILLIS, lag, commitWait));
            }
        }
        return new GroupHistoryView(
                group, timestampMillis - STEPS * STEP_MILLIS, timestampMillis, STEP_MILLIS, samples);
    }

    private static @Nullable Long valueAt(int[] values, long step) {
        return Views.nullIfUnknown(values[Math.floorMod(step, STEPS)]);
    }

    /** The values of the {@link #STEPS} steps up to {@code lastStep}, indexed by step modulo {@link #STEPS}. */
    private static final class RingBuffer {
        final int[] lagMillis = new int[STEPS];
        final int[] commitWaitMillis = new int[STEPS];
        long lastStep;

        RingBuffer(long step) {
            Arrays.fill(lagMillis, UNKNOWN);
            Arrays.fill(commitWaitMillis, UNKNOWN);
            lastStep = step;
        }

        void add(long step, long lag, long commitWait) {
            for (long reused = Math.max(lastStep, step - STEPS) + 1; reused <= step; reused++) {
                lagMillis[Math.floorMod(reused, STEPS)] = UNKNOWN;
                commitWaitMillis[Math.floorMod(reused, STEPS)] = UNKNOWN;
            }
            lastStep = step;
            int index = Math.floorMod(step, STEPS);
            lagMillis[index] = saturatedMax(lagMillis[index], lag);
            commitWaitMillis[index] = saturatedMax(commitWaitMillis[index], commitWait);
        }

        private static int saturatedMax(int stored, long value) {
            return (int) Math.min(Integer.MAX_VALUE, Math.max(stored, value));
        }
    }
}
