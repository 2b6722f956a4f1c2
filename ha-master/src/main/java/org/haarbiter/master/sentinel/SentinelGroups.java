package org.haarbiter.master.sentinel;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.PauseAllowance;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.failover.Readiness;
import org.haarbiter.master.core.rules.goals.GoalPlanner;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * The Redis groups in this master's applied state, and those that it only observes. Written by the decision thread,
 * readable by any. Replica reports are as of the decision thread's last tick.
 */
public final class SentinelGroups implements SentinelCommandHandler.GroupSource {
    /**
     * The interval for evaluating group readiness. Only CKQUORUM needs it, and monitors send that every few seconds.
     */
    private static final long EVALUATION_NANOS = 1_000_000_000;

    /**
     * The members' reports at a tick. Their age counts from that tick, so that a replica's flags never change without
     * an event.
     */
    private record Tick(Map<String, SortedMap<String, ReceivedReport>> reports, long nanos) {
        SortedMap<String, ReceivedReport> reportsOf(String group) {
            return reports.getOrDefault(group, Collections.emptySortedMap());
        }
    }

    /** The failover from a silent host that a group expects. */
    private record DueFailover(String primary, long nanos) {}

    /**
     * How long a query for the primary's address may wait for a due failover. Clients' timeouts are usually longer.
     */
    static final long MAX_HOLD_NANOS = 400_000_000;

    private final long heartbeatTimeoutNanos;
    private final Ticker ticker;
    private final SentinelEvents events;
    private volatile ClusterState state = ClusterState.empty();
    private volatile Tick lastTick = new Tick(Map.of(), 0);
    private volatile Map<String, String> failoverBlockers = Map.of();
    private volatile Map<String, DueFailover> dueFailovers = Map.of();

    /** The groups whose agents report Redis servers, as of the last evaluation. Confined to the decision thread. */
    private List<String> reportingGroups = List.of();

    private long evaluatedNanos = Long.MIN_VALUE / 2;

    /**
     * Starts without any groups.
     *
     * @param events gets the channel and the message of each event, on the decision thread
     */
    public SentinelGroups(long heartbeatTimeoutNanos, Ticker ticker, BiConsumer<String, String> events) {
        this.heartbeatTimeoutNanos = heartbeatTimeoutNanos;
        this.ticker = ticker;
        this.events = new SentinelEvents(events);
    }

    /** Updates the state after a new entry, or during log replay after a restart. */
    public void onApplied(ClusterState after) {
        List<Group> changed = after.changedSince(state);
        state = after;
        for (Group group : changed) {
            if (SentinelGroup.isMonitored(group)) {
                announcePrimary(group);
            }
        }
    }

    /**
     * Announces a new primary only once it is writable. It would reject the writes of a client that was notified
     * earlier.
     */
    private void announcePrimary(Group group) {
        if (group.phase() instanceof Phase.Sealing || group.phase() instanceof Phase.Promoting) {
            return;
        }
        events.announcePrimary(group.name(), group.clientAddressOf(group.primary()));
    }

    /**
     * Refreshes the members' heartbeats and the groups' readiness, and publishes the changes, at a tick of the loop.
     */
    public void tick(Arbiter arbiter, long nowNanos, long timestampMillis) {
        TreeMap<String, SortedMap<String, ReceivedReport>> newReports = new TreeMap<>();
        boolean evaluate = nowNanos - evaluatedNanos >= EVALUATION_NANOS;
        evaluatedNanos = evaluate ? nowNanos : evaluatedNanos;
        TreeMap<String, String> newBlockers = new TreeMap<>();
        TreeMap<String, DueFailover> newDue = new TreeMap<>();
        for (Group group : arbiter.state().groups().values()) {
            if (SentinelGroup.isMonitored(group)) {
                newReports.put(group.name(), new TreeMap<>(arbiter.reportsOf(group.name())));
                Readiness readiness = evaluate ? arbiter.readiness(group.name(), nowNanos, timestampMillis) : null;
                String blocker = readiness != null ? readiness.firstBlocker() : failoverBlockers.get(group.name());
                if (blocker != null) {
                    newBlockers.put(group.name(), blocker);
                }
                if (arbiter.reportsOf(group.name()).values().stream()
                        .anyMatch(last -> last.report().agentStatus().primaryUnreachableEpoch() != 0)) {
                    newDue.put(group.name(), dueFailover(arbiter.snapshot(group.name(), nowNanos, timestampMillis)));
                }
            }
        }
        if (evaluate) {
            reportingGroups = arbiter.groups().stream()
                    .filter(name -> arbiter.reportsOf(name).values().stream()
                            .anyMatch(last -> last.report().protocol() == ReplicationProtocol.REDIS))
                    .toList();
        }
        List<String> observed = reportingGroups.stream()
                .filter(name -> arbiter.state().group(name) == null)
                .toList();
        observed.forEach(name -> newReports.put(name, arbiter.reportsOfKnownMembers(name, nowNanos)));
        lastTick = new Tick(newReports, nowNanos);
        failoverBlockers = newBlockers;
        dueFailovers = newDue;
        newReports.keySet().forEach(this::announce);
    }

    private static DueFailover dueFailover(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary == null) {
            return new DueFailover(group.primary(), Long.MAX_VALUE);
        }
        long leaseNanos = Nanos.ofMillis(GoalPlanner.steadyLeaseMillis(group, primary.report(), snapshot.settings()));
        return new DueFailover(
                group.primary(),
                Math.max(PauseAllowance.silentHostNanos(snapshot, primary), primary.arrivedNanos() + leaseNanos));
    }

    /**
     * True if the group's primary is on a silent host, and is due to be replaced within {@link #MAX_HOLD_NANOS}. A
     * client that got its address now would wait for a connection timeout.
     */
    boolean isAboutToFailOver(String name) {
        Group group = state.group(name);
        DueFailover due = dueFailovers.get(name);
        return group != null
                && due != null
                && due.primary().equals(group.primary())
                && due.nanos() != Long.MAX_VALUE
                && Math.abs(due.nanos() - ticker.nanos()) < MAX_HOLD_NANOS;
    }

    private void announce(String name) {
        Group adopted = state.group(name);
        SentinelGroup group = get(name);
        // As with Sentinel, the new primary's replicas are announced after the switch.
        if (group == null || (adopted != null && adopted.phase() instanceof Phase.Promoting)) {
            return;
        }
        if (adopted == null) {
            events.announcePrimary(name, group.primary());
        }
        events.announceMembers(group, lastTick.nanos());
    }

    @Override
    public SortedMap<String, SentinelGroup> all() {
        TreeMap<String, SentinelGroup> all = new TreeMap<>();
        Stream.concat(state.groups().keySet().stream(), lastTick.reports().keySet().stream())
                .distinct()
                .map(this::get)
                .filter(Objects::nonNull)
                .forEach(group -> all.put(group.name(), group));
        return Collections.unmodifiableSortedMap(all);
    }

    @Override
    public @Nullable SentinelGroup get(String name) {
        Group group = state.group(name);
        if (group == null) {
            return SentinelGroup.observed(name, lastTick.reportsOf(name), heartbeatTimeoutNanos, ticker.nanos());
        }
        return SentinelGroup.isMonitored(group) ? toSentinelGroup(group) : null;
    }

    private SentinelGroup toSentinelGroup(Group group) {
        Tick tick = lastTick;
        return SentinelGroup.of(
                group,
                tick.reportsOf(group.name()),
                failoverBlockers.getOrDefault(group.name(), ""),
                heartbeatTimeoutNanos,
                tick.nanos());
    }
}
