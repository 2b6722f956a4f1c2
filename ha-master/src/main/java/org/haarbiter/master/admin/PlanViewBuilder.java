package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Function;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.PlanView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.Problem;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.commands.SwitchPlan;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.failover.FailoverEstimate;
import org.haarbiter.master.core.rules.failover.Readiness;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.policy.Durability;
import org.jspecify.annotations.Nullable;

/** Builds the API view of a switch plan, including DNS changes and the durations of the group's past switches. */
final class PlanViewBuilder {
    private static final int HISTORY_LIMIT = 1_000;

    private PlanViewBuilder() {}

    static PlanView build(
            Arbiter arbiter,
            MasterInfo masterInfo,
            AdminBackend.PlanQuery query,
            Function<Group, @Nullable DesiredRecords> desiredRecords,
            long nowNanos,
            long timestampMillis)
            throws AdminException {
        Group group = arbiter.state().group(query.group());
        SwitchPlan plan = arbiter.plan(query.group(), query.failover(), query.target(), nowNanos, timestampMillis);
        if (group == null || plan == null) {
            throw new AdminException(
                    AdminException.Kind.NOT_FOUND,
                    "group '" + query.group() + "' is not adopted, so no switch can be planned (hactl why "
                            + query.group() + ")");
        }
        String target = query.target();
        if (target != null && !group.members().containsKey(target)) {
            throw new AdminException(
                    AdminException.Kind.NOT_FOUND,
                    "no member '" + target + "' in group '" + group.name() + "' (known: "
                            + String.join(", ", group.members().keySet()) + ")");
        }
        List<String> warnings =
                new ArrayList<>(plan.warnings().stream().map(Problem::text).toList());
        boolean blocksWrites = false;
        List<PlanView.Candidate> candidates = new ArrayList<>();
        for (SwitchPlan.Candidate candidate : plan.candidates()) {
            if (!candidate.stranded().isEmpty()) {
                String name = candidate.member().name();
                warnings.add(String.join(", ", candidate.stranded()) + " could not replicate from " + name
                        + ", which has purged transactions that they lack, or lost some that they have."
                        + " See 'hactl status'.");
                blocksWrites |= name.equals(plan.target()) && leavesNoSyncReplica(group, plan, candidate);
            }
            candidates.add(new PlanView.Candidate(
                    candidate.member().name(),
                    candidate.member().site(),
                    candidate.member().address().toString(),
                    candidate.rejection().isEmpty(),
                    candidate.electable(),
                    Views.nullIfUnknown(candidate.missing()),
                    group.protocol().unit(),
                    candidate.rejection()));
        }
        List<Long> durations = pastFailoverMillis(arbiter, masterInfo, group.name(), plan.switchover());
        String kind = plan.switchover() ? "switchover" : "failover";
        Readiness readiness = arbiter.readiness(group.name(), nowNanos, timestampMillis);
        Long failoverMillis = readiness == null ? null : readiness.failoverMillis();
        ReceivedReport named =
                target == null ? null : arbiter.reportsOf(group.name()).get(target);
        if (named != null && !plan.switchover()) {
            failoverMillis = plan.accepted() ? FailoverEstimate.millis(named) : null;
        }
        Group after = plan.groupAfter();
        return new PlanView(
                group.name(),
                kind,
                group.epoch(),
                group.primary(),
                plan.target() == null ? "" : plan.target(),
                plan.accepted(),
                plan.message(),
                candidates,
                plan.accepted() ? describeDataLoss(group, plan) : "",
                warnings,
                after == null ? List.of() : dnsChanges(desiredRecords.apply(group), desiredRecords.apply(after)),
                blocksWrites
                        ? new PlanView.Outage(
                                null,
                                "until an operator acts: no member could replicate from " + plan.target()
                                        + " and acknowledge its commits")
                        : outage(plan.switchover(), durations, failoverMillis),
                timestampMillis);
    }

    private static boolean leavesNoSyncReplica(Group group, SwitchPlan plan, SwitchPlan.Candidate target) {
        return group.blocksWithoutSyncReplica()
                && (!plan.switchover() || target.stranded().contains(group.primary()))
                && plan.candidates().stream()
                        .allMatch(other -> other.equals(target)
                                || !other.mayAcknowledge()
                                || target.stranded().contains(other.member().name()));
    }

    private static PlanView.Outage outage(boolean switchover, List<Long> durations, @Nullable Long failoverMillis) {
        int count = durations.size();
        Long median = count == 0 ? null : (durations.get((count - 1) / 2) + durations.get(count / 2)) / 2;
        String past = median == null
                ? "unknown: the audit log has no completed " + (switchover ? "switchover" : "failover")
                        + " of this group"
                : median + " ms without writes, the median of " + count + " (the longest: " + durations.getLast()
                        + " ms)";
        if (failoverMillis == null) {
            return new PlanView.Outage(median, past);
        }
        String estimate = "about " + DurationFormat.format(failoverMillis) + " with the current backlog";
        return switchover
                ? new PlanView.Outage(median, past + "; a failover would take " + estimate)
                : new PlanView.Outage(failoverMillis, estimate + (median == null ? "" : "; earlier: " + past));
    }

    private static String describeDataLoss(Group group, SwitchPlan plan) {
        String target = plan.target() == null ? "the new primary" : plan.target();
        if (plan.switchover()) {
            return "nothing: " + target + " becomes writable only after it has applied everything from "
                    + group.primary();
        }
        if (group.durability() == Durability.LOSSLESS) {
            return "nothing that was acknowledged: no candidate is selected without a lossless proof";
        }
        long missing = plan.candidates().stream()
                .filter(candidate -> candidate.member().name().equals(plan.target()))
                .mapToLong(SwitchPlan.Candidate::missing)
                .findFirst()
                .orElse(-1);
        return "what " + target + " has not received when " + group.primary() + " stops: "
                + (missing < 0
                        ? "amount unknown"
                        : missing + " " + group.protocol().unit() + " now")
                + " (the group is " + group.policy().describe(group.protocol()) + ")";
    }

    /** The write outage durations of the group's past switches, shortest first. */
    private static List<Long> pastFailoverMillis(
            Arbiter arbiter, MasterInfo masterInfo, String group, boolean switchover) throws AdminException {
        List<Long> millis = new ArrayList<>();
        AdminBackend.LogQuery query =
                new AdminBackend.LogQuery(group, 0, HISTORY_LIMIT, 0, 0, Long.MAX_VALUE, null, null, null);
        for (SwitchView switchView : SwitchHistory.query(
                        arbiter.state().recentEvents(), arbiter.state(), masterInfo, query)
                .switches()) {
            boolean sameKind = switchover
                    ? switchView.kind().equals("switchover")
                    : switchView.kind().equals("failover") || switchView.kind().equals("manual");
            if (!sameKind || !switchView.outcome().equals("completed")) {
                continue;
            }
            // Exclude detection time: the primary accepts writes until an operator's switch begins.
            OutageView outage = switchView.outage();
            Long failoverMillis = outage == null ? null : outage.failoverMillis();
            if (failoverMillis != null) {
                millis.add(failoverMillis);
            }
        }
        millis.sort(null);
        return millis;
    }

    private static List<PlanView.DnsChange> dnsChanges(
            @Nullable DesiredRecords before, @Nullable DesiredRecords after) {
        List<PlanView.DnsChange> changes = new ArrayList<>();
        if (before == null || after == null) {
            return changes;
        }
        TreeMap<String, List<String>> oldByName = new TreeMap<>();
        before.names().forEach(name -> oldByName.put(name.name(), name.addresses()));
        after.names().forEach(name -> {
            List<String> oldAddresses = oldByName.getOrDefault(name.name(), List.of());
            if (!oldAddresses.equals(name.addresses())) {
                changes.add(new PlanView.DnsChange(name.name(), oldAddresses, name.addresses()));
            }
        });
        return changes;
    }
}
