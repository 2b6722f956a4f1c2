package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.jspecify.annotations.Nullable;

/**
 * Finds unsafe placements of a Redis Cluster shard and of its cluster's primaries. Failovers cause them without any
 * error. Stateless.
 */
final class ShardProblemFinder {
    private static final int MAX_NAMED_GROUPS = 8;

    private ShardProblemFinder() {}

    /** The placement problems of an adopted shard, without a subject. */
    static List<Problem> find(Arbiter arbiter, Group group) {
        List<Problem> problems = new ArrayList<>();
        Member primary = group.primaryMember();
        String host = primary.address().host();
        ShardStatus shard = statusOf(arbiter, group);
        List<Group> shards = shard == null
                ? List.of(group)
                : arbiter.state().groups().values().stream()
                        .filter(other -> other.protocol().electsPrimary())
                        .filter(other -> {
                            ShardStatus status = statusOf(arbiter, other);
                            return status != null && status.cluster().equals(shard.cluster());
                        })
                        .toList();
        long sites = shards.stream()
                .flatMap(other -> other.members().values().stream())
                .map(Member::site)
                .distinct()
                .count();

        // A shard without a replica is reported as one that cannot fail over.
        Collection<Member> members = group.members().values();
        if (members.size() > 1
                && members.stream().allMatch(member -> member.address().host().equals(host))) {
            problems.add(Problem.warning(
                    ProblemCode.SHARD_ON_ONE_HOST,
                    "All members of the shard are on host " + host
                            + ". If it fails, the shard's slots are unavailable.",
                    "Add a replica on another host."));
        } else if (members.size() > 1
                && members.stream().allMatch(member -> member.site().equals(primary.site()))) {
            problems.add(Problem.warning(
                            ProblemCode.SHARD_IN_ONE_SITE,
                            "All members of the shard are in site " + primary.site()
                                    + ". If it fails, the shard's slots are unavailable.",
                            "Add a replica in another site.")
                    .withSeverity(sites > 1 ? Severity.WARNING : Severity.INFO));
        }
        if (shard == null) {
            return problems;
        }

        List<String> onHost =
                groupsWithPrimary(shards, member -> member.address().host().equals(host));
        List<String> inSite = groupsWithPrimary(shards, member -> member.site().equals(primary.site()));
        String move = "Move primaries with 'hactl switchover GROUP --reason ...'";
        if (2 * onHost.size() >= shard.primaries()) {
            problems.add(Problem.warning(
                    ProblemCode.PRIMARIES_ON_ONE_HOST,
                    majorityMessage("Host " + host, onHost, shard),
                    move + ", or add shards on other hosts."));
        } else if (2 * inSite.size() >= shard.primaries()) {
            // With fewer than three sites, every placement has this problem.
            problems.add(Problem.warning(
                            ProblemCode.PRIMARIES_IN_ONE_SITE,
                            majorityMessage("Site " + primary.site(), inSite, shard),
                            sites > 2 ? move + "." : "Spread the primaries over three sites.")
                    .withSeverity(sites > 2 ? Severity.WARNING : Severity.INFO));
        }
        return problems;
    }

    /** The latest status that a running member of the group has reported; null if there is none. */
    private static @Nullable ShardStatus statusOf(Arbiter arbiter, Group group) {
        return ReceivedReport.latestShardStatus(arbiter.reportsOf(group.name()).values().stream()
                .filter(lastReport -> lastReport.report().state() == ServerState.RUNNING));
    }

    private static List<String> groupsWithPrimary(List<Group> shards, Predicate<Member> condition) {
        return shards.stream()
                .filter(shard -> condition.test(shard.primaryMember()))
                .map(Group::name)
                .toList();
    }

    private static String majorityMessage(String place, List<String> groups, ShardStatus shard) {
        return place + " has " + groups.size() + " of the Redis Cluster's " + shard.primaries() + " primaries ("
                + groups.stream().limit(MAX_NAMED_GROUPS).collect(Collectors.joining(", "))
                + (groups.size() > MAX_NAMED_GROUPS ? ", ..." : "")
                + "). If it fails, the others are no majority, and only a takeover can replace them.";
    }
}
