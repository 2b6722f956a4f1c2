package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.common.api.AddressChange;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.api.GroupState;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.ReadinessView;
import org.haarbiter.common.api.ScheduledView;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.failover.FailoverEstimate;
import org.haarbiter.master.core.rules.failover.Readiness;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.OperatorOverrides;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/** Builds the API's views of one group from its state at one instant. Use it on the master's loop thread only. */
final class GroupViewBuilder {

    private final ObservedGroup observed;
    private final String name;
    private final GroupSnapshot snapshot;
    private final @Nullable Group group;
    private final @Nullable Readiness readiness;
    private final SortedMap<String, ReceivedReport> reports;
    private final MasterInfo masterInfo;
    private final DnsNamesView dns;
    private final GuaranteeDescriber guarantees;
    private final List<MemberView> members;
    private final GroupState state;
    private final List<Problem> problems;

    GroupViewBuilder(Arbiter arbiter, MasterInfo masterInfo, String name, long nowNanos, long timestampMillis) {
        this.observed = new ObservedGroup(arbiter, name, nowNanos, timestampMillis);
        this.name = name;
        this.snapshot = observed.snapshot();
        this.group = observed.group();
        this.readiness = observed.readiness();
        this.reports = observed.reports();
        this.masterInfo = masterInfo;
        this.dns = group == null ? DnsNamesView.none() : dnsView(group, masterInfo);
        this.guarantees = new GuaranteeDescriber(observed);
        MemberViewBuilder memberViews = new MemberViewBuilder(observed, arbiter, masterInfo);
        this.members = observed.memberNames().stream().map(memberViews::build).toList();
        GroupProblemFinder.Diagnosis diagnosis = GroupProblemFinder.diagnose(observed, masterInfo, dns, members);
        this.state = diagnosis.state();
        this.problems = diagnosis.problems();
    }

    GroupSummary summary() {
        String primary = observed.primary();
        Optional<MemberView> primaryView =
                members.stream().filter(member -> member.name().equals(primary)).findFirst();
        long lag = -1;
        for (MemberView member : members) {
            if (member.role().equals("replica")) {
                lag = Math.max(
                        lag, Objects.requireNonNullElse(member.replication().lagMillis(), -1L));
            }
        }
        return new GroupSummary(
                name,
                engine(),
                state.label(),
                primary,
                primaryView.map(MemberView::address).orElse(""),
                primaryView.map(MemberView::site).orElse(""),
                group == null ? 0 : group.epoch(),
                new GroupSummary.Health(
                        members.size(),
                        (int) members.stream().filter(MemberView::healthy).count(),
                        syncReplicas(),
                        Views.nullIfUnknown(lag),
                        readiness == null ? null : readiness.failoverMillis(),
                        unreachableSites(),
                        members.stream()
                                .filter(member -> !member.healthy())
                                .map(member -> member.site())
                                .toList(),
                        problemSites()),
                dns.state(),
                addressChanges(),
                problems,
                scheduledSwitchover(),
                group == null
                        ? new GroupSummary.PolicySummary(0, "", "", observed.pause() != null)
                        : new GroupSummary.PolicySummary(
                                group.policy().priority(),
                                Views.label(group.durability()),
                                Views.label(group.policy().drills()),
                                observed.pause() != null),
                masterInfo.lastSwitch().apply(name));
    }

    /**
     * Updates the cached summary of a healthy, unchanged group with its current lag, failover estimate and last
     * successful switch.
     *
     * @return null if the summary must be rebuilt because the group may no longer be healthy
     */
    static @Nullable GroupSummary reuseSummary(
            GroupSummary cached, Arbiter arbiter, MasterInfo masterInfo, long nowNanos, long timestampMillis) {
        Group group = arbiter.state().group(cached.name());
        if (group == null
                || !masterInfo.groupProblems().apply(cached.name()).isEmpty()
                || !dnsView(group, masterInfo).state().equals(cached.dns())) {
            return null;
        }
        long lag = -1;
        boolean hasBacklog = false;
        for (ReceivedReport lastReport : arbiter.reportsOf(cached.name()).values()) {
            if (!lastReport.report().member().equals(group.primary())) {
                lag = Math.max(lag, lastReport.report().lagMillis());
                hasBacklog |= lastReport.backlog().applyMillis() > 0;
            }
        }
        Long failoverMillis = cached.health().failoverMillis() == null ? null : FailoverEstimate.BASE_MILLIS;
        if (hasBacklog) {
            Readiness current = arbiter.readiness(cached.name(), nowNanos, timestampMillis);
            failoverMillis = current == null ? null : current.failoverMillis();
        }
        return lag >= MemberProblemFinder.HIGH_LAG_MILLIS
                ? null
                : cached.withCurrentValues(
                        Views.nullIfUnknown(lag),
                        failoverMillis,
                        masterInfo.lastSwitch().apply(cached.name()));
    }

    private List<String> syncReplicas() {
        return group == null || !group.commitsWait()
                ? List.of()
                : members.stream()
                        .filter(member -> member.writes().ackRole().equals(Views.label(AckRole.SYNC)))
                        .map(MemberView::name)
                        .toList();
    }

    private List<AddressChange> addressChanges() {
        List<AddressChange> changes = new ArrayList<>();
        if (group != null) {
            snapshot.unconfirmedAddresses().forEach((member, address) -> {
                Member recorded = snapshot.adopted().member(member);
                changes.add(new AddressChange(
                        member, recorded.site(), recorded.address().toString(), address.toString()));
            });
        }
        return changes;
    }

    private List<String> unreachableSites() {
        TreeMap<String, Boolean> unreachable = new TreeMap<>();
        members.forEach(
                member -> unreachable.merge(member.site(), member.state().equals("unreachable"), Boolean::logicalAnd));
        unreachable.values().removeIf(all -> !all);
        return List.copyOf(unreachable.keySet());
    }

    private SortedMap<String, String> problemSites() {
        SortedMap<String, String> sites = new TreeMap<>();
        for (MemberView member : members) {
            if (problems.stream().anyMatch(problem -> problem.subject().equals(member.name()))) {
                sites.put(member.name(), member.site());
            }
        }
        return sites;
    }

    GroupView toView() {
        return new GroupView(
                name,
                engine(),
                state.label(),
                group == null ? 0 : group.epoch(),
                group == null ? "none" : group.phase().kind().name().toLowerCase(Locale.ROOT),
                phaseDetail(),
                group == null ? 0 : Views.millis(snapshot.phaseNanos()),
                observed.primary(),
                new GroupView.Guarantees(
                        group == null ? "" : group.policy().describe(group.protocol()),
                        unit(),
                        group == null ? "" : group.protocol().describeAcks(group.requiredAcks()),
                        group == null ? 0 : group.requiredAcks(),
                        group == null ? 0 : group.desiredAcks(),
                        group == null ? List.of() : List.copyOf(group.peers()),
                        group == null ? "" : guarantees.agentLossProtection(group)),
                Views.pauseView(observed.pause(), observed.pauseScope()),
                group == null ? null : settings(group),
                group == null ? null : toPatch(snapshot.defaultPolicy()),
                scheduledSwitchover(),
                members,
                dns,
                jdbcUrl(),
                problems,
                readiness == null ? null : toView(readiness));
    }

    /**
     * The client uses the URL's host only while no master reports a route. That is the write name if the group has one,
     * because a member's address may later belong to another server.
     */
    private String jdbcUrl() {
        String driver = engine();
        String primary = members.stream()
                .filter(member -> member.name().equals(observed.primary()))
                .map(MemberView::address)
                .findFirst()
                .orElse("");
        if (!List.of("mysql", "mariadb").contains(driver)
                || primary.isEmpty()
                || masterInfo.clientParameters().isEmpty()) {
            return "";
        }
        MasterInfo.Zone zone = masterInfo.zone();
        String host = group == null || zone.templates().isEmpty()
                ? primary
                : (zone.templates().get(0).replace("{group}", name) + "." + zone.name()).replaceFirst("\\.$", "")
                        + primary.substring(primary.lastIndexOf(':'));
        return "jdbc:" + driver + "://" + host + "/DATABASE?socketFactory=org.haarbiter.client."
                + (driver.equals("mysql") ? "Mysql" : "Mariadb") + "SocketFactory&haGroup=" + name + "&"
                + masterInfo.clientParameters();
    }

    private static ReadinessView toView(Readiness readiness) {
        String missing = readiness.firstBlocker();
        return new ReadinessView(
                readiness.candidates(),
                readiness.spareReplicas(),
                missing == null ? "" : missing,
                readiness.failoverMillis());
    }

    private @Nullable ScheduledView scheduledSwitchover() {
        OperatorOverrides.Scheduled command =
                group == null ? null : group.maintenance().overrides().switchover();
        return command == null
                ? null
                : new ScheduledView(
                        command.target() == null ? "" : command.target(),
                        command.atMillis(),
                        command.actor(),
                        command.reason());
    }

    private static GroupSettings settings(Group group) {
        List<TrafficClassSpec> classes = new ArrayList<>();
        group.dns().classes().forEach((name, trafficClass) -> {
            if (!trafficClass.equals(TrafficClass.REMOVED)) {
                classes.add(new TrafficClassSpec(
                        name,
                        Views.label(trafficClass.target()),
                        List.copyOf(trafficClass.pinnedMembers()),
                        Views.label(trafficClass.fallback())));
            }
        });
        return new GroupSettings(toPatch(group.policy()), classes);
    }

    private static PolicyPatch toPatch(Policy policy) {
        return new PolicyPatch(
                Views.label(policy.durability()),
                policy.maxLagMillis(),
                policy.maxLagTransactions(),
                Views.label(policy.onNoSyncReplica()),
                (long) policy.priority(),
                Views.label(policy.drills()),
                policy.promotion().sitePolicy().label(),
                policy.promotion().catchUpTimeoutMillis(),
                policy.promotion().priorities(),
                Views.label(policy.rebuild()),
                Views.label(policy.survive()),
                policy.maxPauseMillis());
    }

    WhyView explain() {
        List<WhyView.RuleView> rules = new ArrayList<>();
        for (Explanation e : observed.explanations()) {
            rules.add(new WhyView.RuleView(e.rule().name(), e.rule().description(), e.outcome(), e.message()));
        }
        return new WhyView(
                name,
                state.label(),
                summaryMessage(),
                guarantees.describe(masterInfo.placement()),
                streamStats(),
                problems,
                null,
                rules);
    }

    /** Each member's stream progress and counters. Only for stream-fed groups. */
    private List<String> streamStats() {
        List<String> messages = new ArrayList<>();
        reports.forEach((member, lastReport) -> {
            MemberReport report = lastReport.report();
            if (!report.protocol().streamed()) {
                return;
            }
            long remaining = lastReport.received().countAheadOf(lastReport.applied());
            messages.add(member + " has applied "
                    + (report.applied().isEmpty() ? "nothing of the stream" : report.applied())
                    + (remaining > 0
                            ? ", and is " + remaining
                                    + " messages behind the end of the stream that its consumer has seen"
                            : "")
                    + (report.lagMillis() > 0 ? ", the oldest for " + DurationFormat.format(report.lagMillis()) : "")
                    + (report.sourceLastSeenMillis() < 0
                            ? "; its consumer has not queried the end of the stream yet"
                            : "; its consumer queried the end of the stream "
                                    + DurationFormat.format(report.sourceLastSeenMillis()
                                            + Views.millis(snapshot.nowNanos() - lastReport.arrivedNanos()))
                                    + " ago"));
            ClusterNode node = report.node();
            if (node != null) {
                node.stats().forEach(stat -> messages.add(member + ", " + stat));
            }
        });
        return messages;
    }

    private String engine() {
        if (group != null) {
            return group.engine();
        }
        return allReports().map(MemberReport::engine).findFirst().orElse("");
    }

    private Stream<MemberReport> allReports() {
        return Stream.concat(
                reports.values().stream().map(ReceivedReport::report), snapshot.unconnected().values().stream());
    }

    private String unit() {
        if (group != null) {
            return group.protocol().unit();
        }
        return allReports().map(report -> report.protocol().unit()).findFirst().orElse("");
    }

    private String summaryMessage() {
        Explanation decisive = observed.decisiveRule();
        if (decisive != null) {
            return decisive.outcome().equals("fires")
                    ? "rule " + decisive.rule().name() + " fires: " + decisive.message()
                    : "rule " + decisive.rule().name() + " blocks all later rules: " + decisive.message();
        }
        if (group == null) {
            return "the group is not adopted";
        }
        for (ReceivedReport report : reports.values()) {
            if (report.data().isTransferring()
                    && snapshot.isFresh(report.report().member())) {
                return report.report().member() + " is being rebuilt; no other automatic action applies";
            }
        }
        return state == GroupState.OK
                ? "healthy: " + group.primary() + " is writable at epoch " + group.epoch() + ", and no action is needed"
                : "no automatic action applies; the remaining problems need an operator or more time";
    }

    private String phaseDetail() {
        Explanation pending = observed.pendingRule();
        return pending == null ? "" : pending.message();
    }

    private static List<DnsNamesView.Name> withTrafficClasses(Group adoptedGroup, List<DnsNamesView.Name> desired) {
        return desired.stream()
                .map(name -> {
                    TrafficClass trafficClass = adoptedGroup.dns().classes().get(name.name());
                    return new DnsNamesView.Name(
                            name.name(),
                            name.addresses(),
                            name.ttlSeconds(),
                            trafficClass == null ? "" : trafficClass.describe());
                })
                .toList();
    }

    /** The state of a group's DNS records. */
    static DnsNamesView dnsView(Group group, MasterInfo masterInfo) {
        DnsNamesView dnsStatus = masterInfo.zone().dnsStatus().apply(group.name());
        boolean published = group.dns().publishedEpoch() >= group.epoch();
        if (dnsStatus != null) {
            boolean served = dnsStatus.state().equals("current") && dnsStatus.epoch() == group.epoch();
            return new DnsNamesView(
                    served ? "current" : "pending",
                    dnsStatus.epoch(),
                    group.dns().publishedEpoch(),
                    dnsStatus.detail(),
                    withTrafficClasses(group, dnsStatus.desired()),
                    dnsStatus.servers());
        }
        // Only the leader publishes; other masters know the published epoch from the log.
        return group.dns().publishedEpoch() == 0 || masterInfo.zone().name().isEmpty()
                ? DnsNamesView.none()
                : new DnsNamesView(
                        published ? "current" : "pending",
                        group.epoch(),
                        group.dns().publishedEpoch(),
                        "",
                        List.of(),
                        List.of());
    }
}
