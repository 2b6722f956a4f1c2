package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Function;
import org.haarbiter.admin.OutageView;
import org.haarbiter.admin.PlanView;
import org.haarbiter.admin.SwitchView;
import org.haarbiter.dns.WantedNames;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.acts.Plan;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.jspecify.annotations.Nullable;

/** Describes a plan for operators, with the DNS and the durations of the group's former switches. */
final class PlanReading {
    private static final int FORMER = 1_000;

    private PlanReading() {}

    static PlanView of(
            Arbiter arbiter,
            MasterFacts facts,
            AdminBackend.PlanQuery query,
            Function<Group, @Nullable WantedNames> names,
            long nowNanos,
            long wallMillis)
            throws AdminException {
        Group group = arbiter.state().group(query.group());
        Plan plan = arbiter.plan(query.group(), query.failover(), query.to(), nowNanos, wallMillis);
        if (group == null || plan == null) {
            throw new AdminException(
                    AdminException.Kind.NOT_FOUND,
                    "group '" + query.group() + "' isn't adopted, so nothing can be planned (hactl why " + query.group()
                            + ")");
        }
        String to = query.to();
        if (to != null && !group.members().containsKey(to)) {
            throw new AdminException(
                    AdminException.Kind.NOT_FOUND,
                    "no member '" + to + "' in group '" + group.name() + "' (known: "
                            + String.join(", ", group.members().keySet()) + ")");
        }
        List<PlanView.Candidate> candidates = new ArrayList<>();
        for (Plan.Candidate one : plan.candidates()) {
            candidates.add(new PlanView.Candidate(
                    one.member().name(),
                    one.member().site(),
                    one.member().address().toString(),
                    one.refusal().isEmpty(),
                    one.electable(),
                    one.lacks(),
                    group.positionKind().unit(),
                    one.refusal()));
        }
        List<Long> former = former(arbiter, facts, group.name(), plan.planned());
        String kind = plan.planned() ? "switchover" : "failover";
        long median = former.isEmpty() ? -1 : former.get(former.size() / 2);
        Group after = plan.after();
        return new PlanView(
                group.name(),
                kind,
                group.epoch(),
                group.primary(),
                plan.to() == null ? "" : plan.to(),
                plan.accepted(),
                plan.sentence(),
                candidates,
                plan.accepted() ? loss(group, plan) : "",
                after == null ? List.of() : changes(names.apply(group), names.apply(after)),
                new PlanView.Outage(
                        median,
                        former.isEmpty()
                                ? "not known: the log has no " + kind + " of this group that was completed"
                                : median + " ms without writes, the median of " + former.size() + " (the longest: "
                                        + former.get(former.size() - 1) + " ms)"),
                wallMillis);
    }

    private static String loss(Group group, Plan plan) {
        String to = plan.to() == null ? "whoever takes over" : plan.to();
        if (plan.planned()) {
            return "nothing: " + to + " opens once it holds everything that " + group.primary() + " has";
        }
        if (group.durability() == Durability.LOSSLESS) {
            return "nothing that was acknowledged: nobody is chosen without the proof of it";
        }
        long lacks = plan.candidates().stream()
                .filter(candidate -> candidate.member().name().equals(plan.to()))
                .mapToLong(Plan.Candidate::lacks)
                .findFirst()
                .orElse(-1);
        return "what " + to + " hasn't received when " + group.primary() + " stops: "
                + (lacks < 0
                        ? "how much isn't known"
                        : lacks + " " + group.positionKind().unit() + " now")
                + " (the group is " + group.policy().words(group.positionKind()) + ")";
    }

    /** The durations for which the group took no writes in its former switches, the shortest first. */
    private static List<Long> former(Arbiter arbiter, MasterFacts facts, String group, boolean planned)
            throws AdminException {
        List<Long> millis = new ArrayList<>();
        AdminBackend.LogQuery all = new AdminBackend.LogQuery(group, 0, FORMER, 0, 0, Long.MAX_VALUE, null, null, null);
        for (SwitchView one : SwitchLog.of(arbiter.state().recent(), arbiter.state(), facts, all)
                .switches()) {
            boolean alike = planned
                    ? one.kind().equals("switchover")
                    : one.kind().equals("failover") || one.kind().equals("manual");
            if (!alike || !one.outcome().equals("completed")) {
                continue;
            }
            // The primary serves writes until an operator's switch begins, so there is nothing to detect.
            OutageView outage = one.times().outage();
            Long failoverMillis = outage == null ? null : outage.failoverMillis();
            if (failoverMillis != null) {
                millis.add(failoverMillis);
            }
        }
        millis.sort(null);
        return millis;
    }

    private static List<PlanView.NameChange> changes(@Nullable WantedNames before, @Nullable WantedNames after) {
        List<PlanView.NameChange> changes = new ArrayList<>();
        if (before == null || after == null) {
            return changes;
        }
        TreeMap<String, List<String>> were = new TreeMap<>();
        before.names().forEach(name -> were.put(name.name(), name.addresses()));
        after.names().forEach(name -> {
            List<String> was = were.getOrDefault(name.name(), List.of());
            if (!was.equals(name.addresses())) {
                changes.add(new PlanView.NameChange(name.name(), was, name.addresses()));
            }
        });
        return changes;
    }
}
