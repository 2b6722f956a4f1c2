package org.haarbiter.cli;

import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.Acts;
import org.haarbiter.admin.ClassChange;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.DnsView;
import org.haarbiter.admin.ExpectedGroup;
import org.haarbiter.admin.ExpectedView;
import org.haarbiter.admin.GroupSettings;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.MasterView;
import org.haarbiter.admin.StatusView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "move",
        description = {
            "Moves a group to another of the 'clusters' in hactl.yaml, with its promises and traffic classes. The primary stays, and"
                    + " goes on taking writes.",
            "The first run reserves the group there, and says which masters to add to its agents' settings. The second moves it."
                    + " A run that was interrupted is finished by the next."
        })
final class GroupMoveCommand extends ActCommand {
    private static final long POLL_MILLIS = 100;
    private static final String AGAIN = "run this command again";

    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Option(names = "--to", required = true, paramLabel = "CLUSTER", description = "The cluster that is to keep it.")
    private String to = "";

    @Override
    int run(Clusters clusters) throws CliException {
        checkReason();
        AdminClient target = clusters.named("--to", to);
        SortedMap<String, Clusters.Said> all = clusters.askAll(path());
        for (Map.Entry<String, Clusters.Said> each : all.entrySet()) {
            // It may have the group: two clusters must never answer its agents.
            CliException failure = each.getValue().failure();
            if (failure != null && failure.exitCode() != ExitCode.NOT_FOUND) {
                throw new CliException(
                        failure.exitCode(),
                        "cluster " + each.getKey() + ": " + failure.getMessage() + "; a move needs every cluster");
            }
        }
        SortedMap<String, GroupView> known = clusters.groups(all);
        TreeMap<String, GroupView> sources = new TreeMap<>(known);
        sources.remove(to);
        boolean released = sources.values().stream().allMatch(view -> view.epoch() == 0);
        GroupView there = known.get(to);
        if (released && there != null && there.epoch() > 0) {
            say("Cluster " + to + " keeps group " + group + " already.");
            return ExitCode.OK;
        }
        if (sources.isEmpty()) {
            throw new CliException(ExitCode.NOT_FOUND, "no group '" + group + "' that could move to " + to);
        }
        if (released) {
            if (sources.values().stream()
                    .noneMatch(view -> view.orders().keptBy().equals(to))) {
                throw new CliException(
                        ExitCode.REFUSED,
                        "refused: group '" + group + "' is adopted nowhere, and wasn't released to " + to
                                + " (hactl why " + group + ")");
            }
            int code = run(target);
            say("Traffic classes don't move in a run that was interrupted: set them again (hactl group edit " + group
                    + " --reason ...).");
            return code;
        }
        sources.entrySet().removeIf(each -> each.getValue().epoch() == 0);
        if (sources.size() > 1) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "refused: a group '" + group + "' is adopted in " + String.join(" and ", sources.keySet())
                            + " (must be in one)");
        }
        if (!clusters.chosen().isEmpty() && !sources.containsKey(clusters.chosen())) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--cluster: '" + clusters.chosen() + "' (must be the cluster that has the group, "
                            + sources.firstKey() + ")");
        }
        return move(
                sources.firstKey(),
                clusters.named("--cluster", sources.firstKey()),
                sources.firstEntry().getValue(),
                target);
    }

    private int move(String from, AdminClient source, GroupView view, AdminClient target) throws CliException {
        GroupSettings settings = view.orders().settings();
        if (settings == null || view.promise().positionKind().isEmpty()) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "refused: the masters of cluster " + from + " are too old for a move (upgrade them)");
        }
        Act release = new Act.ReleaseGroup(group, to, view.epoch(), user(), why());
        mustBe(plan(source, release), "cluster " + from);
        checkDns(from, dns(source), dns(target));
        tell(target, new Act.ReserveGroup(group, from, view.epoch(), user(), why()));
        List<String> addresses =
                view.members().stream().map(member -> member.place().address()).toList();
        ExpectedGroup expected = new ExpectedGroup(view.engine(), view.promise().positionKind(), addresses);
        tell(target, new Act.ExpectGroup(group, expected, settings.policy(), user(), why()));
        awaitAdoptable(target);
        List<ClassChange> classes = settings.classes() == null ? List.of() : settings.classes();
        CommandResult released;
        try {
            released = judge(source, release).result();
            if (released.accepted()) {
                run(target);
            }
        } catch (CliException e) {
            throw new CliException(
                    ExitCode.INCOMPLETE,
                    e.getMessage() + "; cluster " + from
                            + " may have released the group, and then nobody fails it over until " + to
                            + " has adopted it (" + AGAIN
                            + (classes.isEmpty()
                                    ? ""
                                    : "; then set its traffic classes anew: " + AdminClient.write(classes))
                            + ")");
        }
        mustBe(released, "cluster " + from);
        say("Now take the masters of " + from + " out of its agents' settings, and reload the agents: "
                + agentPorts(source));
        return setClasses(target, classes);
    }

    /** Sets each class, whatever becomes of the others. Nobody keeps the DNS name of one that fails. */
    private int setClasses(AdminClient target, List<ClassChange> classes) throws CliException {
        int code = ExitCode.OK;
        for (ClassChange each : classes) {
            try {
                tell(target, new Act.SetClass(group, each, user(), why()));
            } catch (CliException e) {
                hactl().surroundings()
                        .err()
                        .println(
                                "hactl: the group has moved without this traffic class, whose DNS name follows no switch any more: "
                                        + AdminClient.write(each) + ": " + e.getMessage());
                code = ExitCode.INCOMPLETE;
            }
        }
        return code;
    }

    /** Lets the new cluster take the released group over, and waits until it is well there. */
    @Override
    int run(AdminClient target) throws CliException {
        if (!view(target).orders().keptBy().isEmpty()) {
            send(target, new Act.TakeOverGroup(group, true, user(), why()));
        }
        long end = deadline();
        GroupView view = view(target);
        while (view.epoch() == 0 || !view.phase().equals("steady")) {
            if (System.nanoTime() - end > 0) {
                throw new CliException(
                        ExitCode.INCOMPLETE,
                        "group '" + group + "' isn't at rest in cluster " + to + " yet: "
                                + ProblemPrinter.inline(view.problems()));
            }
            pause(POLL_MILLIS, "the move goes on");
            view = view(target);
        }
        say("Cluster " + to + " keeps group " + group + ": primary " + view.primary() + ", epoch " + view.epoch()
                + ".");
        return ExitCode.OK;
    }

    /** Returns once the new cluster would adopt the group at once. Until then the old one keeps it. */
    private void awaitAdoptable(AdminClient target) throws CliException {
        ExpectedView expected = view(target).orders().expected();
        if (expected != null && !expected.awaited().isEmpty()) {
            throw new CliException(
                    ExitCode.INCOMPLETE,
                    "group '" + group + "' is reserved in cluster " + to + ", which doesn't hear the agents of "
                            + String.join(", ", expected.awaited()) + " yet. Add " + agentPorts(target)
                            + " to 'masters' in their settings, beside the old ones, reload them, and " + AGAIN);
        }
        Act takeOver = new Act.TakeOverGroup(group, false, user(), why());
        long end = deadline();
        CommandResult planned = plan(target, takeOver);
        while (!planned.accepted() && System.nanoTime() - end < 0) {
            pause(POLL_MILLIS, "the group hasn't moved");
            planned = plan(target, takeOver);
        }
        mustBe(planned, "cluster " + to);
    }

    /** The names must stay the same and go on being kept, so both clusters must update one zone on other servers. */
    private void checkDns(String from, DnsView old, DnsView next) throws CliException {
        if (!old.sharedWith(next)) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "refused: clients would lose the group's DNS names: " + words(from, old) + ", and "
                            + words(to, next)
                            + " (must be the same, with the provider rfc2136 or powerdns-api, or no zone)");
        }
    }

    private static String words(String cluster, DnsView dns) {
        return cluster
                + (dns.zone().isEmpty() ? " has no zone" : " has " + dns.kept() + " with names " + dns.templates());
    }

    private static DnsView dns(AdminClient client) throws CliException {
        return client.read(client.get("/v1/dns"), DnsView.class);
    }

    private static String agentPorts(AdminClient client) throws CliException {
        return client.read(client.get("/v1/status"), StatusView.class).masters().stream()
                .map(MasterView::agents)
                .collect(Collectors.joining(", "));
    }

    private static CommandResult plan(AdminClient client, Act act) throws CliException {
        return client.read(client.post("/v1/plans", Acts.write(act)).body(), CommandResult.class);
    }

    /** Sends an act to the new cluster, which must accept it. */
    private void tell(AdminClient target, Act act) throws CliException {
        mustBe(judge(target, act).result(), "cluster " + to);
    }

    private static void mustBe(CommandResult accepted, String who) throws CliException {
        if (!accepted.accepted()) {
            throw new CliException(ExitCode.REFUSED, "refused: " + who + ": " + accepted.sentence());
        }
    }

    private void say(String sentence) {
        (hactl().forMachines() ? hactl().surroundings().err() : out()).println(sentence);
    }

    private long deadline() throws CliException {
        return System.nanoTime() + hactl().limitMillis() * 1_000_000L;
    }

    private String path() {
        return "/v1/groups/" + segment(group);
    }

    private GroupView view(AdminClient client) throws CliException {
        return client.read(client.get(path()), GroupView.class);
    }
}
