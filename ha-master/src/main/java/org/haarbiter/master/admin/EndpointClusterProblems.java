package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointReport.CheckResult;
import org.haarbiter.master.core.endpoints.EndpointReport.ClusterView;
import org.jspecify.annotations.Nullable;

/** Finds the problems of a cluster whose servers each pass their own protocol check. */
final class EndpointClusterProblems {
    private EndpointClusterProblems() {}

    /**
     * Compares what the endpoints report. An endpoint's view counts only if a majority of the masters found the same.
     *
     * @param resultsByMaster gives the results for an endpoint, with null for each master that has none
     */
    static List<Problem> of(EndpointGroup group, Function<String, Map<String, @Nullable CheckResult>> resultsByMaster) {
        boolean leaderPossible = false;
        TreeMap<String, List<String>> endpointsByMembers = new TreeMap<>();
        for (String name : group.endpoints().keySet()) {
            ClusterView view = majorityView(resultsByMaster.apply(name).values());
            leaderPossible |= view == null || view.leader();
            if (view != null && !view.members().isEmpty()) {
                endpointsByMembers
                        .computeIfAbsent(view.members(), members -> new ArrayList<>())
                        .add(name);
            }
        }
        List<Problem> problems = new ArrayList<>();
        if (group.check().kind().passesWithoutLeader() && !leaderPossible) {
            problems.add(Problem.critical(
                    ProblemCode.ENDPOINT_NO_LEADER,
                    "No endpoint is the leader of its cluster, so the cluster has lost its quorum or its primary.",
                    "Restore the failed servers or their controllers. If the leader is not in this group, add it."));
        }
        if (endpointsByMembers.size() > 1) {
            problems.add(Problem.warning(
                    ProblemCode.ENDPOINT_MEMBERS_DIFFER,
                    endpointsByMembers.entrySet().stream()
                            .map(entry -> entry.getKey() + " according to " + String.join(", ", entry.getValue()))
                            .collect(Collectors.joining("; ", "The endpoints disagree about their cluster: ", ".")),
                    "Check the connection to the controllers of each broker that the others do not list, and drain it"
                            + " meanwhile."));
        }
        return problems;
    }

    private static @Nullable ClusterView majorityView(Collection<@Nullable CheckResult> results) {
        List<ClusterView> views = new ArrayList<>();
        for (CheckResult result : results) {
            ClusterView view = result == null ? null : result.cluster();
            if (view != null) {
                views.add(view);
            }
        }
        return views.stream()
                .filter(view -> views.stream().filter(view::equals).count() > results.size() / 2)
                .findFirst()
                .orElse(null);
    }
}
