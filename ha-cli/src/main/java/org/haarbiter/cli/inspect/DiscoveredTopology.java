package org.haarbiter.cli.inspect;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.agent.engine.inspect.InspectionException;
import org.haarbiter.agent.engine.inspect.ServerInspector;
import org.haarbiter.agent.engine.inspect.TopologyNode;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/** The servers that are connected by replication, found by following sources and replicas. Confined to one thread. */
final class DiscoveredTopology {
    /** Bounds the search, because the servers choose the addresses. */
    private static final int MAX_ADDRESSES = 256;

    private final ServerInspector inspector;

    /** The members in the order of their discovery. Each server appears once, whatever its addresses. */
    private final List<TopologyNode> members = new ArrayList<>();

    private final Map<HostPort, TopologyNode> reached = new TreeMap<>();
    private final Map<HostPort, InspectionException> failures = new TreeMap<>();

    private DiscoveredTopology(ServerInspector inspector) {
        this.inspector = inspector;
    }

    /**
     * Discovers the group of the given servers.
     *
     * @throws CliException if one of them cannot be inspected
     */
    static DiscoveredTopology discover(ServerInspector inspector, List<HostPort> seeds) throws CliException {
        DiscoveredTopology topology = new DiscoveredTopology(inspector);
        for (HostPort seed : seeds) {
            topology.add(topology.locate(seed));
            InspectionException failure = topology.failures.get(seed);
            if (failure != null) {
                throw toCliException(seed, failure);
            }
        }
        for (int i = 0; i < topology.members.size(); i++) {
            topology.expand(topology.members.get(i));
        }
        return topology;
    }

    static CliException toCliException(HostPort server, InspectionException failure) {
        int exitCode = switch (failure.kind()) {
            case UNREACHABLE -> ExitCode.UNREACHABLE;
            case DENIED -> ExitCode.NOT_ALLOWED;
            case UNSUPPORTED -> ExitCode.CRITICAL;
        };
        return new CliException(exitCode, "cannot inspect " + server + ": " + failure.getMessage());
    }

    private void expand(TopologyNode member) {
        add(sourceOf(member));
        for (HostPort address : member.replicaAddresses()) {
            if (unidentifiedReplicas(member) <= 0) {
                return;
            }
            TopologyNode candidate = locate(seenFrom(member, address));
            if (candidate != null && member.equals(sourceOf(candidate))) {
                add(candidate);
            }
        }
    }

    private void add(@Nullable TopologyNode server) {
        if (server != null && !members.contains(server)) {
            members.add(server);
        }
    }

    /** The server at an address; null if it cannot be inspected. Each address is tried once. */
    private @Nullable TopologyNode locate(HostPort address) {
        if (!reached.containsKey(address)
                && !failures.containsKey(address)
                && reached.size() + failures.size() < MAX_ADDRESSES) {
            try {
                TopologyNode server = inspector.locate(address);
                reached.put(
                        address,
                        reached.values().stream()
                                .filter(known -> known.instance().equals(server.instance()))
                                .findFirst()
                                .orElse(server));
            } catch (InspectionException e) {
                failures.put(address, e);
            }
        }
        return reached.get(address);
    }

    /** A loopback address that a remote server reports refers to that server's host. */
    private static HostPort seenFrom(TopologyNode server, HostPort address) {
        return address.onLoopback() && !server.address().onLoopback()
                ? new HostPort(server.address().host(), address.port())
                : address;
    }

    List<TopologyNode> members() {
        return members;
    }

    /** The server's source; null if it has none, or if that cannot be inspected. */
    @Nullable
    TopologyNode sourceOf(TopologyNode server) {
        TopologyNode.Source link = server.source();
        if (link == null) {
            return null;
        }
        TopologyNode source = locate(seenFrom(server, link.address()));
        if (source != null || !link.receiving()) {
            return source;
        }
        // Replication may use a name or a network that this host cannot reach.
        return members.stream()
                .filter(member ->
                        !member.equals(server) && member.replicationId().equals(link.replicationId()))
                .findFirst()
                .orElse(null);
    }

    /** The only member without a source; null if there is none, or more than one. */
    @Nullable
    TopologyNode primary() {
        List<TopologyNode> roots =
                members.stream().filter(member -> member.source() == null).toList();
        return roots.size() == 1 ? roots.get(0) : null;
    }

    /** The members that receive directly from this one. */
    List<TopologyNode> connectedReplicas(TopologyNode source) {
        return members.stream()
                .filter(member ->
                        member.source() != null && member.source().receiving() && source.equals(sourceOf(member)))
                .toList();
    }

    private int unidentifiedReplicas(TopologyNode member) {
        return member.replicaHosts().size() - connectedReplicas(member).size();
    }

    /** The problems of the topology's shape and of its replication links. */
    List<Problem> problems() {
        List<Problem> all = new ArrayList<>();
        for (TopologyNode member : members) {
            List<Problem> found = new ArrayList<>();
            TopologyNode.Source link = member.source();
            if (link == null) {
                checkRoot(member, found);
            } else {
                checkSource(member, link, found);
                checkLink(link, found);
            }
            checkPeers(member, found);
            found.forEach(
                    problem -> all.add(problem.withSubject(member.address().toString())));
        }
        return all;
    }

    private void checkRoot(TopologyNode member, List<Problem> found) {
        if (primary() == null) {
            found.add(Problem.critical(
                    ProblemCode.TOPOLOGY_UNSUPPORTED,
                    "The server is one of several without a source, but a group has one primary.",
                    "Inspect each group separately, or make the others replicas of the primary."));
        } else if (!member.writable()) {
            found.add(Problem.warning(
                    ProblemCode.PRIMARY_NOT_WRITABLE,
                    "The server has no source, but is read-only.",
                    "Enable writes if it is the primary. Otherwise inspect the primary."));
        }
        if (members.size() == 1) {
            found.add(Problem.warning(
                    ProblemCode.TOO_FEW_REPLICAS,
                    "No replica was found, so no server could take over.",
                    "Add a replica, or name an existing one with --member HOST:PORT."));
        }
    }

    private void checkSource(TopologyNode member, TopologyNode.Source link, List<Problem> found) {
        TopologyNode source = sourceOf(member);
        if (source == null) {
            found.add(Problem.critical(
                    ProblemCode.SERVER_NOT_INSPECTED,
                    "Its source cannot be inspected." + describeFailures(member, List.of(link.address())),
                    "Fix the cause, or give another address of the source with --member HOST:PORT."));
        } else if (isInCycle(member)) {
            found.add(Problem.critical(
                    ProblemCode.TOPOLOGY_UNSUPPORTED,
                    "Replication is circular: the server's changes return to it through " + source.address() + ".",
                    "Send all writes to one server, then remove that server's replication source."));
        } else if (source.source() != null && !isInCycle(source)) {
            found.add(Problem.warning(
                    ProblemCode.TOPOLOGY_UNSUPPORTED,
                    "The replica is chained: its source " + source.address() + " is a replica too.",
                    "Repoint it to the primary, or leave it outside the group, without an agent."));
        }
    }

    private boolean isInCycle(TopologyNode member) {
        TopologyNode current = sourceOf(member);
        for (int i = 0; i < members.size() && current != null && !current.equals(member); i++) {
            current = sourceOf(current);
        }
        return member.equals(current);
    }

    private static void checkLink(TopologyNode.Source link, List<Problem> found) {
        String cause = link.error().isEmpty() ? "." : ": " + Problem.withPeriod(link.error());
        String remedy = "Repair and start replication before the adoption.";
        if (!link.receiving()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_RECEIVER_STOPPED,
                    "The replica receives nothing from " + link.address() + cause,
                    remedy));
        }
        if (!link.applying()) {
            found.add(Problem.warning(
                    ProblemCode.REPLICATION_APPLIER_STOPPED, "The replica's applier is stopped" + cause, remedy));
        }
    }

    private void checkPeers(TopologyNode member, List<Problem> found) {
        if (unidentifiedReplicas(member) > 0) {
            found.add(
                    Problem.warning(
                            ProblemCode.SERVER_NOT_INSPECTED,
                            unidentifiedReplicas(member) + " of its replication clients (connected from "
                                    + String.join(", ", member.replicaHosts()) + ") cannot be inspected."
                                    + describeFailures(member, member.replicaAddresses()),
                            "Name each missing replica with --member HOST:PORT. A backup or change data capture tool is not a member."));
        }
        for (TopologyNode other : members.subList(0, members.indexOf(member))) {
            if (!member.replicationId().isEmpty() && member.replicationId().equals(other.replicationId())) {
                found.add(Problem.critical(
                        ProblemCode.TOPOLOGY_UNSUPPORTED,
                        "The server has the same ID (" + member.replicationId() + ") as " + other.address()
                                + ", so neither can replicate from the other.",
                        "Give each server its own server_id."));
            }
        }
    }

    private String describeFailures(TopologyNode reporter, List<HostPort> addresses) {
        StringBuilder text = new StringBuilder();
        for (HostPort reported : addresses) {
            HostPort address = seenFrom(reporter, reported);
            InspectionException failure = failures.get(address);
            if (failure != null) {
                text.append(Problem.withPeriod(" " + address + ": " + failure.getMessage()));
            }
        }
        return text.toString();
    }
}
