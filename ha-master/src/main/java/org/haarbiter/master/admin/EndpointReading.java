package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.admin.EndpointGroupView;
import org.haarbiter.admin.EndpointsChange;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.hearing.EndpointReport;
import org.haarbiter.master.core.rules.Advice;
import org.haarbiter.master.core.state.CheckedEndpoint;
import org.haarbiter.master.core.state.EndpointCheck;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.EndpointShares;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Severity;
import org.jspecify.annotations.Nullable;

/** Describes a group of endpoints for operators. Must be used on the arbiter's thread. */
final class EndpointReading {
    private final Arbiter arbiter;
    private final EndpointGroup group;
    private final long nowNanos;
    private final EndpointShares shares;

    EndpointReading(
            Arbiter arbiter, EndpointGroup group, SortedMap<String, List<String>> sitesByRegion, long nowNanos) {
        this.arbiter = arbiter;
        this.group = group;
        this.nowNanos = nowNanos;
        this.shares = EndpointShares.of(group, sitesByRegion);
    }

    EndpointGroupView view() {
        List<EndpointGroupView.EndpointView> endpoints = new ArrayList<>();
        SortedMap<String, Integer> parts = shares.ofAll(group.loads());
        group.endpoints().forEach((name, each) -> endpoints.add(endpoint(name, each, parts.getOrDefault(name, 0))));
        return new EndpointGroupView(group.name(), settings(), endpoints, shares.perMille(), problems());
    }

    private EndpointGroupView.EndpointView endpoint(String name, CheckedEndpoint each, int sharePerMille) {
        CheckedEndpoint.State state = each.state();
        CheckedEndpoint.ByHand byHand = state.byHand();
        List<EndpointGroupView.Finding> findings = new ArrayList<>();
        arbiter.findingsOf(group, name, nowNanos).forEach((master, finding) -> findings.add(finding(master, finding)));
        return new EndpointGroupView.EndpointView(
                name,
                each.address(),
                each.site(),
                Views.word(state.health()),
                state.sinceMillis(),
                state.why(),
                state.served(),
                byHand == null ? "" : byHand.order().words(),
                byHand == null ? "" : byHand.by(),
                byHand == null ? "" : byHand.reason(),
                sharePerMille,
                findings);
    }

    private static EndpointGroupView.Finding finding(String master, EndpointReport.@Nullable Finding finding) {
        return finding == null
                ? new EndpointGroupView.Finding(master, "unknown", "")
                : new EndpointGroupView.Finding(master, finding.healthy() ? "healthy" : "unhealthy", finding.detail());
    }

    private EndpointsChange settings() {
        EndpointCheck check = group.check();
        TreeMap<String, EndpointsChange.Endpoint> endpoints = new TreeMap<>();
        group.endpoints()
                .forEach((name, each) -> endpoints.put(
                        name,
                        new EndpointsChange.Endpoint(
                                each.address(), each.site(), each.weight(), each.order(), each.capacity())));
        return new EndpointsChange(
                group.ttlSeconds(),
                Views.word(group.mode()),
                group.minHealthy(),
                new EndpointsChange.Check(
                        Views.word(check.kind()),
                        check.port(),
                        check.path(),
                        check.host(),
                        check.expectedStatus(),
                        check.expectedBody(),
                        check.trusted(),
                        check.intervalMillis(),
                        check.timeoutMillis(),
                        check.rise(),
                        check.fall()),
                group.loads(),
                endpoints);
    }

    /** The group's problems, worst first. Their subject is the group. */
    List<Problem> problems() {
        List<Problem> problems = new ArrayList<>();
        group.endpoints().forEach((name, each) -> {
            Problem problem = problem(name, each);
            if (problem != null) {
                problems.add(problem);
            }
        });
        problems.addAll(shares.limits());
        if (arbiter.leading()) {
            problems.addAll(checkersProblems());
        }
        if (arbiter.state().fleetPause() != null) {
            problems.add(Advice.run("To end the pause", "resume --fleet")
                    .problem(
                            ProblemCode.FAILOVER_PAUSED,
                            Severity.CRITICAL,
                            "The fleet is paused, so health checks neither remove nor restore endpoints."));
        }
        problems.replaceAll(problem -> problem.about(group.name()));
        return Views.worstFirst(problems);
    }

    private @Nullable Problem problem(String name, CheckedEndpoint each) {
        String at = name + " (" + each.address() + ")";
        if (each.state().health() == CheckedEndpoint.Health.UNHEALTHY) {
            String unhealthy =
                    Problem.sentence(at + " is unhealthy: " + each.state().why());
            String remedy = "Fix the endpoint. It returns automatically once its checks pass.";
            if (!each.state().served()) {
                return Problem.warning(ProblemCode.ENDPOINT_UNHEALTHY, unhealthy, remedy);
            }
            String because = each.state().byHand() == null
                    ? "there are fewer than " + Math.max(1, group.minHealthy()) + " healthy endpoints."
                    : "it is held in.";
            return Problem.critical(
                    ProblemCode.ENDPOINT_UNHEALTHY,
                    unhealthy + " Clients are still sent to it, because " + because,
                    remedy);
        }
        return each.state().health() == CheckedEndpoint.Health.UNCHECKED
                ? Problem.warning(
                        ProblemCode.ENDPOINT_UNCHECKED,
                        at + " has not been checked by a majority of the masters yet.",
                        "")
                : null;
    }

    /** The problems with the checking masters: too few of them report for a judgement, or they disagree. */
    private List<Problem> checkersProblems() {
        List<Problem> problems = new ArrayList<>();
        TreeMap<String, Integer> silent = new TreeMap<>();
        int masters = 0;
        for (String name : group.endpoints().keySet()) {
            List<String> healthy = new ArrayList<>();
            List<String> unhealthy = new ArrayList<>();
            Map<String, EndpointReport.@Nullable Finding> findings = arbiter.findingsOf(group, name, nowNanos);
            masters = findings.size();
            findings.forEach((master, finding) -> {
                if (finding == null) {
                    silent.merge(master, 1, Integer::sum);
                } else if (finding.healthy()) {
                    healthy.add(master);
                } else {
                    unhealthy.add(master + ": " + finding.detail());
                }
            });
            if (!healthy.isEmpty() && !unhealthy.isEmpty()) {
                problems.add(Problem.warning(
                        ProblemCode.ENDPOINT_CHECKS_DISAGREE,
                        Problem.sentence("The masters disagree about " + name + ": " + String.join(", ", healthy)
                                + " can use it, and " + String.join("; ", unhealthy)),
                        "Check the network between the masters and the endpoint."));
            }
        }
        silent.values().removeIf(count -> count < group.endpoints().size());
        if (masters - silent.size() < masters / 2 + 1) {
            problems.add(Problem.warning(
                    ProblemCode.ENDPOINT_UNCHECKED,
                    "Too few of the " + masters + " masters report check results, so endpoint health is not updated."
                            + " No results come from " + String.join(", ", silent.keySet()) + ".",
                    "Check these masters with 'hactl master list'."));
        }
        return problems;
    }
}
