package org.haarbiter.cli.command;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.cli.output.ProblemPrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.GroupRegistration;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.RegistrationView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.TrafficClassSpec;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "move",
        description = {
            "Moves a group to another arbiter cluster. The target is one of 'clusters' in hactl.yaml."
                    + " The group keeps its policy and traffic classes, and its primary stays writable.",
            "The first run reserves the group in the target cluster and prints the masters to add to"
                    + " its agents' settings. The second run moves it. If a run is interrupted, the next one"
                    + " completes it."
        })
final class GroupMoveCommand extends MutatingCommand {
    private static final long POLL_MILLIS = 100;
    private static final String RETRY_HINT = "run this command again";

    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Option(names = "--to", required = true, paramLabel = "CLUSTER", description = "The target cluster.")
    private String to = "";

    @Override
    int run(Clusters clusters) throws CliException {
        checkReason();
        AdminClient target = clusters.clientNamed("--to", to);
        SortedMap<String, Clusters.QueryResult> results = clusters.queryAll(path());
        for (Map.Entry<String, Clusters.QueryResult> entry : results.entrySet()) {
            // A failing cluster may own the group, and two clusters must never respond to its agents.
            CliException failure = entry.getValue().failure();
            if (failure != null && failure.exitCode() != ExitCode.NOT_FOUND) {
                throw new CliException(
                        failure.exitCode(),
                        "cluster " + entry.getKey() + ": " + failure.getMessage() + "; a move needs every cluster");
            }
        }
        SortedMap<String, GroupView> views = clusters.groups(results);
        TreeMap<String, GroupView> sources = new TreeMap<>(views);
        sources.remove(to);
        boolean handedOver = sources.values().stream().allMatch(view -> view.epoch() == 0);
        GroupView targetView = views.get(to);
        if (handedOver && targetView != null && targetView.epoch() > 0) {
            printMessage("Cluster " + to + " already manages group " + group + ".");
            return ExitCode.OK;
        }
        if (sources.isEmpty()) {
            throw new CliException(ExitCode.NOT_FOUND, "no group '" + group + "' that could move to " + to);
        }
        if (handedOver) {
            if (sources.values().stream().noneMatch(view -> view.ownerCluster().equals(to))) {
                throw new CliException(
                        ExitCode.REJECTED,
                        "rejected: group '" + group + "' is not adopted in any cluster, and was not handed over to "
                                + to + " (hactl why " + group + ")");
            }
            int code = run(target);
            printMessage("An interrupted move does not transfer traffic classes: set them again"
                    + " with 'hactl traffic-class set'.");
            return code;
        }
        sources.entrySet().removeIf(entry -> entry.getValue().epoch() == 0);
        if (sources.size() > 1) {
            throw new CliException(
                    ExitCode.REJECTED,
                    "rejected: a group '" + group + "' is adopted in " + String.join(" and ", sources.keySet())
                            + " (must be adopted in exactly one cluster)");
        }
        if (!clusters.selected().isEmpty() && !sources.containsKey(clusters.selected())) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--cluster: '" + clusters.selected() + "' (must be the cluster that has the group, "
                            + sources.firstKey() + ")");
        }
        return move(
                sources.firstKey(),
                clusters.clientNamed("--cluster", sources.firstKey()),
                sources.firstEntry().getValue(),
                target);
    }

    private int move(String from, AdminClient source, GroupView view, AdminClient target) throws CliException {
        GroupSettings settings = view.settings();
        if (settings == null || view.guarantees().protocol().isEmpty()) {
            throw new CliException(
                    ExitCode.REJECTED,
                    "rejected: the masters of cluster " + from + " are too old for a move (upgrade them)");
        }
        AdminCommand handover = new AdminCommand.HandOverGroup(group, to, view.epoch(), user(), reason());
        requireAccepted(plan(source, handover), "cluster " + from);
        checkDns(from, fetchDns(source), fetchDns(target));
        sendToTarget(target, new AdminCommand.ReserveGroup(group, from, view.epoch(), user(), reason()));
        List<String> addresses =
                view.members().stream().map(member -> member.address()).toList();
        GroupRegistration registration =
                new GroupRegistration(view.engine(), view.guarantees().protocol(), addresses);
        sendToTarget(target, new AdminCommand.RegisterGroup(group, registration, settings.policy(), user(), reason()));
        awaitAdoptable(target);
        List<TrafficClassSpec> classes = settings.trafficClasses() == null ? List.of() : settings.trafficClasses();
        CommandResult handoverResult;
        try {
            handoverResult = submit(source, handover).result();
            if (handoverResult.accepted()) {
                run(target);
            }
        } catch (CliException e) {
            throw new CliException(
                    ExitCode.INCOMPLETE,
                    e.getMessage() + "; cluster " + from
                            + " may have handed over the group, in which case it cannot fail over until " + to
                            + " has adopted it (" + RETRY_HINT
                            + (classes.isEmpty()
                                    ? ""
                                    : "; then set its traffic classes again: " + AdminClient.toJson(classes))
                            + ")");
        }
        requireAccepted(handoverResult, "cluster " + from);
        printMessage("Now remove the masters of " + from
                + " from the settings of the group's agents, and reload the agents: " + agentAddresses(source));
        return setClasses(target, classes);
    }

    /** Sets each class, continuing after failures. The DNS name of a class that fails is left unmanaged. */
    private int setClasses(AdminClient target, List<TrafficClassSpec> classes) throws CliException {
        int code = ExitCode.OK;
        for (TrafficClassSpec spec : classes) {
            try {
                sendToTarget(target, new AdminCommand.SetTrafficClass(group, spec, user(), reason()));
            } catch (CliException e) {
                hactl().context()
                        .err()
                        .println(
                                "hactl: the group has moved without this traffic class, whose DNS records are no longer updated: "
                                        + AdminClient.toJson(spec) + ": " + e.getMessage());
                code = ExitCode.INCOMPLETE;
            }
        }
        return code;
    }

    /** Makes the target cluster take over the group, and waits until the group is steady there. */
    @Override
    int run(AdminClient target) throws CliException {
        if (!fetchGroup(target, group).ownerCluster().isEmpty()) {
            send(target, new AdminCommand.TakeOverGroup(group, true, user(), reason()));
        }
        long deadline = deadline();
        GroupView view = fetchGroup(target, group);
        while (view.epoch() == 0 || !view.phase().equals("steady")) {
            if (System.nanoTime() - deadline > 0) {
                throw new CliException(
                        ExitCode.INCOMPLETE,
                        "group '" + group + "' is not steady in cluster " + to + " yet: "
                                + ProblemPrinter.inline(view.problems()));
            }
            sleep(POLL_MILLIS, "the move continues");
            view = fetchGroup(target, group);
        }
        printMessage("Cluster " + to + " manages group " + group + ": primary " + view.primary() + ", epoch "
                + view.epoch() + ".");
        return ExitCode.OK;
    }

    /** Waits until the target cluster could adopt the group immediately. Until then, the source cluster manages it. */
    private void awaitAdoptable(AdminClient target) throws CliException {
        RegistrationView registration = fetchGroup(target, group).registration();
        if (registration != null && !registration.pendingMembers().isEmpty()) {
            throw new CliException(
                    ExitCode.INCOMPLETE,
                    "group '" + group + "' is reserved in cluster " + to
                            + ", which has no heartbeat from the agents of "
                            + String.join(", ", registration.pendingMembers()) + " yet. Add " + agentAddresses(target)
                            + " to 'masters' in their settings, keep the old entries, reload the agents, and "
                            + RETRY_HINT);
        }
        AdminCommand takeOver = new AdminCommand.TakeOverGroup(group, false, user(), reason());
        long deadline = deadline();
        CommandResult dryRun = plan(target, takeOver);
        while (!dryRun.accepted() && System.nanoTime() - deadline < 0) {
            sleep(POLL_MILLIS, "the group has not moved");
            dryRun = plan(target, takeOver);
        }
        requireAccepted(dryRun, "cluster " + to);
    }

    /**
     * The DNS names must stay the same and remain managed, so both clusters must update the same zone on external
     * servers.
     */
    private void checkDns(String from, DnsView sourceDns, DnsView targetDns) throws CliException {
        if (!sourceDns.sharesZoneWith(targetDns)) {
            throw new CliException(
                    ExitCode.REJECTED,
                    "rejected: clients would lose the group's DNS names: " + describeDns(from, sourceDns) + ", and "
                            + describeDns(to, targetDns)
                            + " (both clusters must use the same zone and names with the provider rfc2136, or no zone)");
        }
    }

    private static String describeDns(String cluster, DnsView dns) {
        return cluster
                + (dns.zone().isEmpty()
                        ? " has no zone"
                        : " has " + dns.description() + " with names " + dns.templates());
    }

    private static DnsView fetchDns(AdminClient client) throws CliException {
        return client.read(client.get("/v1/dns"), DnsView.class);
    }

    private static String agentAddresses(AdminClient client) throws CliException {
        return client.read(client.get("/v1/status"), StatusView.class).masters().stream()
                .map(MasterView::agents)
                .collect(Collectors.joining(", "));
    }

    private static CommandResult plan(AdminClient client, AdminCommand command) throws CliException {
        return client.read(
                client.post("/v1/plans", AdminCommandBinder.write(command)).body(), CommandResult.class);
    }

    /** Sends a command to the target cluster, which must accept it. */
    private void sendToTarget(AdminClient target, AdminCommand command) throws CliException {
        requireAccepted(submit(target, command).result(), "cluster " + to);
    }

    private static void requireAccepted(CommandResult result, String cluster) throws CliException {
        if (!result.accepted()) {
            throw new CliException(ExitCode.REJECTED, "rejected: " + cluster + ": " + result.message());
        }
    }

    private void printMessage(String message) {
        (hactl().isMachineOutput() ? hactl().context().err() : out()).println(message);
    }

    private long deadline() throws CliException {
        return System.nanoTime() + hactl().timeoutMillis() * 1_000_000L;
    }

    private String path() {
        return "/v1/groups/" + urlEncode(group);
    }
}
