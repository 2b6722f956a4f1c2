package org.haarbiter.master.daemon;

import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.Counter;
import io.prometheus.client.Gauge;
import io.prometheus.client.Histogram;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointWeights;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.adoption.AdoptionCheck;
import org.haarbiter.master.core.rules.failover.Readiness;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.audit.SwitchStep;
import org.haarbiter.master.core.state.audit.WriteOutage;
import org.haarbiter.master.loop.MasterLoop;
import org.jspecify.annotations.Nullable;

/** The Prometheus metrics of a master. Called on the loop's thread, except for {@link #recordDnsStatus}. */
final class MasterMetrics {
    private static final double[] OUTAGE_BUCKETS = {0.05, 0.1, 0.25, 0.5, 1, 2, 3, 5, 10, 30, 60, 300, 1_800};

    private final Gauge leader;
    private final Gauge groups;
    private final Gauge groupEpoch;
    private final Gauge memberUp;
    private final Gauge dnsPending;
    private final Gauge dnsServerBehind;
    private final Counter auditEvents;
    private final Counter promotions;
    private final Counter rejectedHeartbeats;
    private final Histogram outages;
    private final Histogram detections;
    private final Histogram phases;
    private final Histogram adminReadDuration;
    private final Gauge endpointHealthy;
    private final Gauge endpointShareLimited;
    private final Counter droppedHeartbeats;
    private final Counter heartbeats;
    private final Counter logBytes;
    private final Gauge memberDowntime;
    private final Gauge writable;
    private final Gauge primaryMember;
    private final Gauge candidates;
    private final Gauge failoverEstimate;
    private final Gauge auditFailing;
    private final Gauge changesFrozen;
    private final Gauge lastBackupTime;
    private final Counter reportDeliveries;
    private final Gauge unreachableMembers;
    private final Gauge massFailureSuspected;
    private final Gauge queuedSwitches;

    /**
     * The interval for evaluating group readiness. Evaluating a thousand groups takes several ms, and this is often
     * enough for a scrape every few seconds.
     */
    private static final long EVALUATION_NANOS = 1_000_000_000;

    private long lastCountNanos = Long.MIN_VALUE / 2;
    private long lastUpdateNanos = Long.MIN_VALUE;
    private final Map<String, Long> readinessNanos = new HashMap<>();

    /** The member label of each group's series of {@link #primaryMember}. */
    private final Map<String, String> exportedPrimaries = new HashMap<>();

    /** The site label of each series of {@link #memberUp}, by group and member. */
    private final Map<String, Map<String, String>> memberSites = new HashMap<>();

    /** The kind label of each series of {@link #auditEvents}, by group. */
    private final Map<String, Set<String>> auditedKinds = new HashMap<>();

    MasterMetrics(CollectorRegistry registry) {
        leader = Gauge.build("ha_master_leader", "1 if this master is the leader, otherwise 0")
                .register(registry);
        groups = Gauge.build("ha_groups", "groups that are steady, switching, observed or not-adopted; leader only")
                .labelNames("state")
                .register(registry);
        groupEpoch = Gauge.build(
                        "ha_group_epoch", "the group's epoch, which increases with each switch; on every master")
                .labelNames("group")
                .register(registry);
        memberUp = Gauge.build(
                        "ha_member_up",
                        "1 if the server responds to its agent and the agent is reachable, otherwise 0; leader only")
                .labelNames("group", "member", "site")
                .register(registry);
        memberDowntime = Gauge.build(
                        "ha_member_downtime",
                        "1 while the member is in a downtime, so its problems are expected; leader only")
                .labelNames("group", "member")
                .register(registry);
        writable = Gauge.build(
                        "ha_group_writable",
                        "1 if the group's primary is reported as writable and nothing blocks its writes, such as missing acks, otherwise 0; leader only")
                .labelNames("group")
                .register(registry);
        primaryMember = Gauge.build("ha_group_primary", "1 for the member that is the group's primary; leader only")
                .labelNames("group", "member")
                .register(registry);
        candidates = Gauge.build(
                        "ha_group_candidates", "replicas currently eligible for automatic failover; leader only")
                .labelNames("group")
                .register(registry);
        failoverEstimate = Gauge.build(
                        "ha_group_failover_estimate_seconds",
                        "how long a failover would take now, without failure detection; absent if none could succeed; leader only")
                .labelNames("group")
                .register(registry);
        auditFailing = Gauge.build("ha_audit_failing", "1 while the audit log file cannot be written, otherwise 0")
                .register(registry);
        changesFrozen = Gauge.build("ha_changes_frozen", "1 during a change freeze, otherwise 0; on every master")
                .register(registry);
        lastBackupTime = Gauge.build(
                        "ha_backup_timestamp_seconds",
                        "Unix time of this master's newest scheduled backup; 0 if there is none, and in the first minute")
                .register(registry);
        reportDeliveries = Counter.build(
                        "ha_report_deliveries_total",
                        "attempts of this master to deliver a scheduled report; channel is mail or webhook, result is delivered or failed")
                .labelNames("channel", "result")
                .register(registry);
        dnsPending = Gauge.build(
                        "ha_dns_pending",
                        "1 while a DNS server returns outdated records of the group, their update fails, or no server responds, otherwise 0; leader only")
                .labelNames("group")
                .register(registry);
        dnsServerBehind = Gauge.build(
                        "ha_dns_server_groups_behind",
                        "groups whose records on this authoritative server are out of date or cannot be queried; leader only")
                .labelNames("server")
                .register(registry);
        promotions = Counter.build(
                        "ha_promotions_total",
                        "completed switches by the basis of their proof; loss is none, bounded or unknown; counted by the leader")
                .labelNames("basis", "loss")
                .register(registry);
        // A series that first appears with the value 1 shows no increase, so an alert would miss the first loss.
        for (Proof.Basis basis : Proof.Basis.values()) {
            for (DataLoss.Kind loss : DataLoss.Kind.values()) {
                promotions.labels(basis.label(), loss.label());
            }
        }
        auditEvents = Counter.build(
                        "ha_audit_events_total",
                        "audit events that this master has committed as leader since it started")
                .labelNames("group", "kind")
                .register(registry);
        rejectedHeartbeats = Counter.build(
                        "ha_heartbeats_rejected_total",
                        "heartbeats rejected, such as for a duplicate member name or a changed address")
                .register(registry);
        endpointHealthy = Gauge.build(
                        "ha_endpoint_healthy",
                        "1 if a quorum of masters reports the endpoint as healthy, otherwise 0; on every master")
                .labelNames("group", "endpoint")
                .register(registry);
        endpointShareLimited = Gauge.build(
                        "ha_endpoint_group_share_limited",
                        "1 while endpoint capacity limits divert clients from their preferred endpoints, otherwise 0; on every master")
                .labelNames("group")
                .register(registry);
        droppedHeartbeats = Counter.build(
                        "ha_heartbeats_dropped_total", "heartbeats dropped because the loop was overloaded")
                .register(registry);
        heartbeats = Counter.build("ha_heartbeats_total", "heartbeats that this master has read")
                .register(registry);
        logBytes = Counter.build(
                        "ha_raft_applied_bytes_total",
                        "bytes of Raft log entries that this master has applied since it started")
                .register(registry);
        unreachableMembers = Gauge.build(
                        "ha_members_unreachable",
                        "members of adopted groups that are unreachable from the leader; 0 on followers")
                .register(registry);
        massFailureSuspected = Gauge.build(
                        "ha_mass_failure_suspected",
                        "1 while so many primaries are unreachable that the leader suspects a network partition, otherwise 0")
                .register(registry);
        queuedSwitches = Gauge.build(
                        "ha_switches_queued", "groups whose switch is queued by the concurrency limit; 0 on followers")
                .register(registry);
        adminReadDuration = Histogram.build(
                        "ha_admin_read_duration_seconds",
                        "time for which reads by API clients and the sampling of replication history occupied the decision thread, per batch")
                .buckets(0.001, 0.0025, 0.005, 0.01, 0.025, 0.1)
                .register(registry);
        outages = Histogram.build(
                        "ha_write_outage_seconds",
                        "time without writes of each failover (detection included) and switchover; lower_bound is true if it may have been longer; counted by the leader")
                .labelNames("type", "lower_bound")
                .buckets(OUTAGE_BUCKETS)
                .register(registry);
        // increase() misses the first observation of a series that did not exist before, and failovers are rare.
        for (String type : List.of("failover", "switchover")) {
            outages.labels(type, "false");
            outages.labels(type, "true");
        }
        detections = Histogram.build(
                        "ha_write_outage_detection_seconds",
                        "the part of a failover's time without writes that passed before the failover began; counted by the leader")
                .buckets(OUTAGE_BUCKETS)
                .register(registry);
        phases = Histogram.build("ha_switch_phase_seconds", "duration of each phase of a switch, as the leader saw it")
                .labelNames("phase")
                .buckets(0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30)
                .register(registry);
    }

    void setLeader(boolean isLeader) {
        leader.set(isLeader ? 1 : 0);
        if (!isLeader) {
            groups.clear();
            memberUp.clear();
            memberSites.clear();
            memberDowntime.clear();
            writable.clear();
            primaryMember.clear();
            exportedPrimaries.clear();
            candidates.clear();
            failoverEstimate.clear();
            dnsPending.clear();
            dnsServerBehind.clear();
            unreachableMembers.set(0);
            massFailureSuspected.set(0);
            queuedSwitches.set(0);
        }
    }

    /** Counts an attempt to deliver a scheduled report. Any thread. */
    void recordReportAttempt(String channel, boolean delivered) {
        reportDeliveries.labels(channel, delivered ? "delivered" : "failed").inc();
    }

    /** Sets the time of the newest scheduled backup. Any thread. */
    void setLastBackupTime(long unixSeconds) {
        lastBackupTime.set((double) unixSeconds);
    }

    /** Records an applied entry; {@code isLeader} keeps log replay after a restart out of the counters. */
    void onApplied(ClusterState before, ClusterState after, Iterable<AuditEvent> events, boolean isLeader) {
        if (isLeader) {
            countEvents(events);
        }
        after.changedSince(before)
                .forEach(group -> groupEpoch.labels(group.name()).set((double) group.epoch()));
        if (!after.tombstones().equals(before.tombstones())) {
            after.tombstones().keySet().forEach(groupEpoch::remove);
            for (String name : after.tombstones().keySet()) {
                auditedKinds.getOrDefault(name, Set.of()).forEach(kind -> auditEvents.remove(name, kind));
                auditedKinds.remove(name);
            }
        }
        if (after.groups().size() < before.groups().size()
                || !after.tombstones().equals(before.tombstones())) {
            // A released, deleted or moved group must not keep its last values, or its alerts would never end.
            before.groups().keySet().stream()
                    .filter(name -> after.group(name) == null)
                    .forEach(name -> {
                        writable.remove(name);
                        removePrimary(name, exportedPrimaries.remove(name));
                        candidates.remove(name);
                        failoverEstimate.remove(name);
                        readinessNanos.remove(name);
                    });
        }
    }

    private void countEvents(Iterable<AuditEvent> events) {
        for (AuditEvent event : events) {
            auditEvents.labels(event.group(), event.kind()).inc();
            auditedKinds.computeIfAbsent(event.group(), name -> new HashSet<>()).add(event.kind());
            SwitchStep step = SwitchStep.of(event);
            WriteOutage outage =
                    step == SwitchStep.SWITCH_COMPLETED ? event.switchFacts().outage() : null;
            if (outage != null) {
                observe(outage, event.timestampMillis());
            }
            if (step == SwitchStep.SWITCH_COMPLETED || step == SwitchStep.DNS_PUBLISHED) {
                event.switchFacts()
                        .phaseMicros()
                        .forEach((phase, micros) -> phases.labels(phase).observe(micros / 1e6));
            }
            Proof proof =
                    step == SwitchStep.SWITCH_COMPLETED ? event.switchFacts().proof() : null;
            if (proof != null) {
                promotions
                        .labels(proof.basis().label(), proof.loss().kind().label())
                        .inc();
            }
        }
    }

    private void observe(WriteOutage outage, long endedAtMillis) {
        outages.labels(
                        outage.switchover() ? "switchover" : "failover",
                        Boolean.toString(outage.isLowerBound(endedAtMillis)))
                .observe(outage.totalMillis(endedAtMillis) / 1e3);
        if (!outage.switchover()) {
            detections.observe(outage.detection().millis() / 1e3);
        }
    }

    /** Sets the endpoint metrics from the current endpoint groups. */
    void updateEndpoints(SortedMap<String, EndpointGroup> groups, SortedMap<String, List<String>> sitesByRegion) {
        endpointHealthy.clear();
        endpointShareLimited.clear();
        for (EndpointGroup group : groups.values()) {
            group.endpoints()
                    .forEach((name, endpoint) -> endpointHealthy
                            .labels(group.name(), name)
                            .set(endpoint.state().health() == CheckedEndpoint.Health.HEALTHY ? 1 : 0));
            boolean limited =
                    !EndpointWeights.of(group, sitesByRegion).capacityProblems().isEmpty();
            endpointShareLimited.labels(group.name()).set(limited ? 1 : 0);
        }
    }

    /**
     * Updates the metrics at a tick of the loop.
     *
     * @param auditUnwritable true if the audit log file cannot be written
     */
    void update(
            Arbiter arbiter,
            MasterLoop.Counters counts,
            boolean auditUnwritable,
            long heartbeatTimeoutNanos,
            long nowNanos,
            long timestampMillis) {
        droppedHeartbeats.inc(counts.droppedHeartbeats() - droppedHeartbeats.get());
        heartbeats.inc(counts.heartbeats() - heartbeats.get());
        logBytes.inc(counts.logBytes() - logBytes.get());
        auditFailing.set(auditUnwritable ? 1 : 0);
        changesFrozen.set(arbiter.state().changes().freezeAt(timestampMillis) == null ? 0 : 1);
        if (!arbiter.isLeader()) {
            return;
        }
        for (String name : arbiter.activeSince(lastUpdateNanos)) {
            Group group = arbiter.state().group(name);
            updateMembers(name, group, arbiter.reportsOf(name), nowNanos - heartbeatTimeoutNanos);
            if (group != null && isReadinessDue(name, nowNanos)) {
                Readiness readiness = arbiter.readiness(name, nowNanos, timestampMillis);
                candidates
                        .labels(name)
                        .set(
                                readiness != null && readiness.firstBlocker() == null
                                        ? readiness.candidates().size()
                                        : 0);
                Long failoverMillis = readiness == null ? null : readiness.failoverMillis();
                if (failoverMillis == null) {
                    failoverEstimate.remove(name);
                } else {
                    failoverEstimate.labels(name).set(failoverMillis / 1e3);
                }
            }
        }
        unreachableMembers.set(arbiter.liveness().unreachableCount());
        massFailureSuspected.set((arbiter.liveness().massFailureMessage() != null) ? 1 : 0);
        queuedSwitches.set(arbiter.queuedSwitches());
        lastUpdateNanos = nowNanos + 1;
        if (nowNanos - lastCountNanos >= EVALUATION_NANOS) {
            lastCountNanos = nowNanos;
            countGroups(arbiter, nowNanos, timestampMillis);
            updateWritable(arbiter, nowNanos - heartbeatTimeoutNanos);
        }
    }

    /**
     * Keeps exactly one series for each member that is recorded or has reported. An agent can report another site with
     * each heartbeat.
     */
    private void updateMembers(
            String name, @Nullable Group group, Map<String, ReceivedReport> reports, long freshSinceNanos) {
        Map<String, String> sites = new HashMap<>();
        if (group != null) {
            group.members().forEach((member, recorded) -> sites.put(member, recorded.site()));
        }
        reports.forEach(
                (member, received) -> sites.put(member, received.report().site()));
        removeMembers(name, memberSites.put(name, sites), sites);
        sites.forEach((member, site) ->
                memberUp.labels(name, member, site).set(isUp(reports.get(member), freshSinceNanos) ? 1 : 0));
    }

    private void removeMembers(String group, @Nullable Map<String, String> exported, Map<String, String> kept) {
        if (exported != null) {
            exported.forEach((member, site) -> {
                if (!site.equals(kept.get(member))) {
                    memberUp.remove(group, member, site);
                }
            });
        }
    }

    private static boolean isUp(@Nullable ReceivedReport received, long freshSinceNanos) {
        return received != null
                && received.arrivedNanos() - freshSinceNanos > 0
                && received.report().state() == ServerState.RUNNING;
    }

    /** Covers quiet groups too, because a growing commit wait does not end their evaluation backoff at once. */
    private void updateWritable(Arbiter arbiter, long freshSinceNanos) {
        for (Group group : arbiter.state().groups().values()) {
            ReceivedReport primary = arbiter.reportsOf(group.name()).get(group.primary());
            // The restart of an agent must page nobody. The failover of a lost host changes the epoch.
            long restartNanos = group.primaryTerm().restartId() == 0 ? 0 : Nanos.ofMillis(Leases.restartMillis(0));
            boolean serving = primary != null
                    && isUp(primary, freshSinceNanos - restartNanos)
                    && primary.report().writableEpoch() == group.epoch()
                    && primary.report().servesWrites();
            writable.labels(group.name()).set(serving ? 1 : 0);
            String exported = exportedPrimaries.put(group.name(), group.primary());
            if (!group.primary().equals(exported)) {
                primaryMember.labels(group.name(), group.primary()).set(1);
                removePrimary(group.name(), exported);
            }
        }
    }

    private void removePrimary(String group, @Nullable String member) {
        if (member != null) {
            primaryMember.remove(group, member);
        }
    }

    private boolean isReadinessDue(String group, long nowNanos) {
        Long last = readinessNanos.get(group);
        boolean due = last == null || nowNanos - last >= EVALUATION_NANOS / 2;
        if (due) {
            readinessNanos.put(group, nowNanos);
        }
        return due;
    }

    private void countGroups(Arbiter arbiter, long nowNanos, long timestampMillis) {
        int steady = 0;
        memberDowntime.clear();
        for (Group group : arbiter.state().groups().values()) {
            for (String member : group.maintenance().downtimes().keySet()) {
                memberDowntime.labels(group.name(), member).set(1);
            }
            steady += group.phase() instanceof Phase.Steady ? 1 : 0;
        }
        int adopted = arbiter.state().groups().size();
        groups.labels("steady").set(steady);
        groups.labels("switching").set(adopted - steady);
        int observed = 0;
        SortedSet<String> names = arbiter.groups();
        for (String name : names) {
            if (arbiter.state().group(name) == null
                    && AdoptionCheck.isObserved(arbiter.snapshot(name, nowNanos, timestampMillis))) {
                observed++;
            }
        }
        for (String name : List.copyOf(memberSites.keySet())) {
            if (!names.contains(name)) {
                removeMembers(name, memberSites.remove(name), Map.of());
            }
        }
        groups.labels("observed").set(observed);
        groups.labels("not-adopted").set(names.size() - adopted - observed);
    }

    void recordRejectedHeartbeat() {
        rejectedHeartbeats.inc();
    }

    void recordDnsStatus(String group, boolean served, SortedMap<String, Integer> behindByServer) {
        dnsPending.labels(group).set(served ? 0 : 1);
        behindByServer.forEach(
                (server, behind) -> dnsServerBehind.labels(server).set(behind));
    }

    /** Removes the DNS metric of a group whose records are no longer managed. */
    void removeDnsMetrics(String group) {
        dnsPending.remove(group);
    }

    /** Removes the DNS metrics of all groups and servers. */
    void clearDnsMetrics() {
        dnsPending.clear();
        dnsServerBehind.clear();
    }

    void recordAdminRead(long nanos) {
        adminReadDuration.observe(nanos / 1e9);
    }
}
