package org.haarbiter.master.core.observed;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.protocol.WireLimits;
import org.jspecify.annotations.Nullable;

/**
 * Combines the agent reports of one cluster's nodes into a member report. The agent of the elected node reports for the
 * cluster. The other agents matter only if no node is elected: the cluster has then exited, is hung, or is holding an
 * election. Confined to the arbiter's thread.
 */
public final class NodeReportAggregator {
    /**
     * The part of a node's report that the rules need. A full report can be a megabyte, and one agent can report any
     * number of node names.
     *
     * @param elected whether the node reports for the cluster, unless it is dead
     * @param acceptedTerm the latest master term in which the agent has accepted a goal
     */
    private record NodeState(
            ServerState state,
            StateCause cause,
            String detail,
            boolean elected,
            long acceptedTerm,
            @Nullable Problem loginRejection,
            @Nullable Problem accountProblem,
            @Nullable HostPort metrics,
            long arrivedNanos) {

        /** True if the node runs again, as a process that its agent can neither identify nor fence. */
        boolean isUnsupervised() {
            return state == ServerState.DEAD && cause == StateCause.LOGIN_REJECTED;
        }
    }

    private final TreeMap<String, NodeState> nodes = new TreeMap<>();
    private String clusterId = "";
    private String electedNode = "";
    private long term;

    /**
     * True if all nodes were down at once, so that they start fenced. After a rolling restart, the cluster is still
     * writable.
     */
    private boolean fullyStopped;

    /** The latest report for the whole cluster. */
    private @Nullable MemberReport lastClusterReport;

    /** The cluster's nodes according to the last agent that reported for the cluster. */
    private TreeSet<String> knownNodes = new TreeSet<>();

    /**
     * Records the report of a node's agent.
     *
     * @param heartbeatTimeoutNanos the age beyond which a report is stale
     * @return the resulting cluster report; null if the report changes nothing
     */
    @Nullable
    public MemberReport aggregate(MemberReport report, long arrivedNanos, long heartbeatTimeoutNanos) {
        ClusterNode node = Objects.requireNonNull(report.node(), "the member is a single server");
        if (nodes.size() >= WireLimits.MAX_NODES && !nodes.containsKey(node.name())) {
            // Evict the oldest name: it is obsolete, or an agent made it up.
            nodes.entrySet().stream()
                    .min(Comparator.comparingLong(entry -> entry.getValue().arrivedNanos()))
                    .ifPresent(oldest -> nodes.remove(oldest.getKey()));
        }
        nodes.put(
                node.name(),
                new NodeState(
                        report.state(),
                        report.server().cause(),
                        report.detail(),
                        node.elected(),
                        report.acceptedTerm(),
                        report.loginRejection(),
                        report.problems().stream()
                                .filter(problem -> problem.code() == ProblemCode.ES_ACCOUNT_NOT_IN_FILE)
                                .findFirst()
                                .orElse(null),
                        report.agentStatus().metrics(),
                        arrivedNanos));
        boolean dead = report.state() == ServerState.DEAD;
        fullyStopped &= dead;
        if (!dead && node.elected() && (node.term() >= term || !node.cluster().equals(clusterId))) {
            electedNode = node.name();
            term = node.term();
            clusterId = node.cluster();
            knownNodes = new TreeSet<>(node.nodes().keySet());
            lastClusterReport = report;
            return clusterReport(report, report, report.state(), report.detail(), arrivedNanos - heartbeatTimeoutNanos);
        }
        // The last cluster report has the best information on the cluster's position.
        MemberReport base = lastClusterReport == null ? report : lastClusterReport;
        TreeSet<String> allNodes = new TreeSet<>(knownNodes);
        allNodes.addAll(node.nodes().keySet());
        allNodes.add(node.name());
        long cutoffNanos = arrivedNanos - heartbeatTimeoutNanos;
        if (dead) {
            List<String> exitDetails = new ArrayList<>();
            long minAcceptedTerm = Long.MAX_VALUE;
            boolean anyRunning = false;
            for (String name : allNodes) {
                NodeState nodeState = freshState(name, cutoffNanos);
                if (nodeState == null || nodeState.state() != ServerState.DEAD) {
                    return null;
                }
                exitDetails.add("on node " + name + ", " + nodeState.detail());
                minAcceptedTerm = Math.min(minAcceptedTerm, nodeState.acceptedTerm());
                anyRunning |= nodeState.isUnsupervised();
            }
            fullyStopped |= !anyRunning || allNodes.size() == 1;
            if (!fullyStopped) {
                return null;
            }
            // A node that was never seen in the cluster gives no information about the others.
            return node.nodes().isEmpty() && knownNodes.isEmpty()
                    ? null
                    : base.ofCluster(
                            ServerState.DEAD,
                            TextSanitizer.truncate(String.join("; ", exitDetails), WireLimits.MAX_TEXT),
                            report.server().cause() == StateCause.FENCE ? StateCause.FENCE : StateCause.OTHER,
                            minAcceptedTerm,
                            Set.of(),
                            Stream.concat(
                                            base.problems().stream()
                                                    .filter(problem ->
                                                            problem.code() != ProblemCode.AGENT_LOGIN_REJECTED),
                                            loginRejections(cutoffNanos).limit(1))
                                    .toList());
        }
        NodeState electedState = freshState(electedNode, cutoffNanos);
        boolean electedAlive =
                electedState != null && electedState.state() != ServerState.DEAD && electedState.elected();
        // A node that runs is in an election that may succeed, or follows an elected node whose agent is away.
        boolean anyRunning = nodes.values().stream()
                .anyMatch(other -> other.arrivedNanos() >= cutoffNanos && other.state() == ServerState.RUNNING);
        return report.state() == ServerState.HUNG && !electedAlive && !anyRunning
                ? clusterReport(
                        base, report, ServerState.HUNG, "on node " + node.name() + ", " + report.detail(), cutoffNanos)
                : null;
    }

    /** The metrics addresses of the nodes' agents, reachable or not. */
    public List<HostPort> metricsAddresses() {
        return nodes.values().stream()
                .flatMap(nodeState -> Stream.ofNullable(nodeState.metrics()))
                .toList();
    }

    /** True if all nodes were down at once, and no agent has logged in since. Only an agent starts the shards then. */
    public boolean isFullyStopped() {
        return fullyStopped;
    }

    /**
     * True if any node's agent has reported the cluster as active since the given time, whether or not a node is
     * elected. That includes a running node that its agent cannot query.
     */
    public boolean isActive(long sinceNanos) {
        return nodes.values().stream()
                .anyMatch(nodeState -> nodeState.arrivedNanos() >= sinceNanos
                        && (nodeState.state().acceptsCommands()
                                || nodeState.state() == ServerState.STOPPING
                                || nodeState.state() == ServerState.UNKNOWN
                                || (nodeState.isUnsupervised() && !fullyStopped)));
    }

    /**
     * Describes each node whose agent has reported since the given time. Shown to operators if no agent reports for the
     * cluster.
     */
    public List<String> describeNodes(long sinceNanos) {
        List<String> messages = new ArrayList<>();
        nodes.forEach((name, nodeState) -> {
            if (nodeState.arrivedNanos() >= sinceNanos) {
                messages.add(name + " " + describe(nodeState));
            }
        });
        return messages;
    }

    private static String describe(NodeState nodeState) {
        return "is " + nodeState.state().name().toLowerCase(Locale.ROOT)
                + (nodeState.detail().isEmpty() ? "" : ": " + nodeState.detail());
    }

    private MemberReport clusterReport(
            MemberReport base, MemberReport reporter, ServerState state, String detail, long sinceNanos) {
        return base.ofCluster(
                state,
                detail,
                reporter.server().cause(),
                base.acceptedTerm(),
                unavailableNodes(base, sinceNanos),
                problems(reporter, sinceNanos));
    }

    /**
     * Dead or hung nodes that the cluster may still list, although clients would wait for them in vain. Elasticsearch
     * takes half a minute to detect a hung node. Empty if all nodes are affected: excluding them would not help, and
     * DNS records need an address.
     */
    private Set<String> unavailableNodes(MemberReport base, long sinceNanos) {
        ClusterNode node = base.node();
        TreeSet<String> names = new TreeSet<>();
        nodes.forEach((name, nodeState) -> {
            if (nodeState.arrivedNanos() >= sinceNanos
                    && (nodeState.state() == ServerState.HUNG || nodeState.state() == ServerState.DEAD)) {
                names.add(name);
            }
        });
        return node != null && names.containsAll(node.nodes().keySet()) ? Set.of() : names;
    }

    private Stream<Problem> loginRejections(long sinceNanos) {
        return nodes.values().stream()
                .filter(nodeState -> nodeState.arrivedNanos() >= sinceNanos)
                .flatMap(nodeState -> Stream.ofNullable(nodeState.loginRejection()));
    }

    private @Nullable NodeState freshState(String name, long sinceNanos) {
        NodeState nodeState = nodes.get(name);
        return nodeState != null && nodeState.arrivedNanos() >= sinceNanos ? nodeState : null;
    }

    /** The problems of the reporting node and of the other nodes. */
    private List<Problem> problems(MemberReport reporter, long sinceNanos) {
        List<Problem> problems = new ArrayList<>(reporter.problems());
        ClusterNode reporterNode = reporter.node();
        nodes.forEach((name, nodeState) -> {
            if (reporterNode != null && name.equals(reporterNode.name())) {
                return;
            }
            if (nodeState.arrivedNanos() < sinceNanos) {
                problems.add(Problem.warning(
                        ProblemCode.AGENT_UNREACHABLE,
                        "The agent of node " + name + " is unreachable.",
                        "Check that ha-agent is running on that node and can reach the masters."));
            } else if (nodeState.state() != ServerState.RUNNING) {
                problems.add(Problem.warning(
                        ProblemCode.CLUSTER_NODE_UNHEALTHY,
                        Problem.withPeriod("Node " + name + " " + describe(nodeState)),
                        "Check the node's log, and restart it if it has exited or is hung."));
            } else if (nodeState.accountProblem() != null) {
                Problem problem = nodeState.accountProblem();
                problems.add(Problem.warning(
                        problem.code(), "On node " + name + ": " + problem.message(), problem.remedy()));
            }
        });
        return problems;
    }
}
