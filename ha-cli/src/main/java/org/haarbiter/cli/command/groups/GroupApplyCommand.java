package org.haarbiter.cli.command.groups;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "apply",
        description =
                "Updates groups to match YAML files. Prints the changes. A setting that a group omits returns to its"
                        + " default; groups that the files omit are left unchanged. A group with an error does not block the others,"
                        + " but the exit code is then 1.")
final class GroupApplyCommand extends ArbiterCommand {
    private static final String EXTENSION = ".yaml";

    /**
     * The result for one group.
     *
     * @param name the group
     * @param changes the differences from the files
     * @param rejected the errors in the group's definition, one per line, or the masters' reason for rejecting a
     *     change; otherwise empty
     */
    record GroupOutcome(String name, List<GroupDiff.Line> changes, String rejected) {}

    /**
     * The result for all files.
     *
     * @param groups the result of each group, by name
     * @param errors the errors in the files that are outside any group, and any error that stopped the command
     * @param applied false for a dry run
     */
    record Outcome(List<GroupOutcome> groups, List<String> errors, boolean applied) {}

    @Option(
            names = {"-f", "--file"},
            required = true,
            paramLabel = "FILE",
            description = "A YAML file of groups, or a directory of such files ending in .yaml; may be repeated.")
    private List<Path> files = List.of();

    @Option(names = "--dry-run", description = "Only show what would change.")
    private boolean dryRun;

    @Option(
            names = "--reason",
            paramLabel = "TEXT",
            description = "The reason, recorded in the audit log. Required unless --dry-run is given.")
    private @Nullable String reason;

    @Override
    protected int run(AdminClient client) throws CliException {
        String reasonText = dryRun ? "" : requireReason(reason);
        GroupFile.Contents contents = GroupFile.read(expandDirectories(files));
        if (contents.valid().isEmpty()) {
            throw new CliException(ExitCode.USAGE, String.join("\n", contents.allErrors()));
        }
        return applyAll(client, contents, reasonText);
    }

    private static List<Path> expandDirectories(List<Path> paths) throws CliException {
        List<Path> found = new ArrayList<>();
        for (Path path : paths) {
            if (!Files.isDirectory(path)) {
                found.add(path);
                continue;
            }
            int before = found.size();
            try (Stream<Path> entries = Files.list(path)) {
                entries.filter(entry -> entry.toString().endsWith(EXTENSION))
                        .sorted()
                        .forEach(found::add);
            } catch (IOException e) {
                throw new CliException(ExitCode.USAGE, path + ": cannot be listed: " + ErrorText.of(e));
            }
            if (found.size() == before) {
                throw new CliException(
                        ExitCode.USAGE,
                        path + ": no file in it ends with " + EXTENSION + " (must contain at least one)");
            }
        }
        return found;
    }

    /** Applies the differences unless this is a dry run, prints them, and returns the exit code. */
    private int applyAll(AdminClient client, GroupFile.Contents contents, String reasonText) throws CliException {
        TreeSet<String> names = new TreeSet<>(contents.valid().keySet());
        names.addAll(contents.invalid().keySet());
        List<GroupOutcome> groups = new ArrayList<>();
        Consumer<GroupOutcome> results = outcome -> {
            groups.add(outcome);
            if (!hactl().isMachineOutput()) {
                print(outcome);
            }
        };
        List<String> errors = new ArrayList<>(contents.fileErrors());
        for (String name : names) {
            GroupSettings desired = contents.valid().get(name);
            if (desired == null) {
                results.accept(new GroupOutcome(
                        name, List.of(), String.join("\n", contents.invalid().getOrDefault(name, List.of()))));
                continue;
            }
            try {
                applyGroup(client, name, desired, reasonText, results);
            } catch (CliException e) {
                if (groups.isEmpty()) {
                    throw e;
                }
                errors.add("stopped at group " + name + ", and skipped all later groups: " + e.getMessage());
                printResult(groups, errors);
                // Without the API's response, which would be printed as a second document.
                throw new CliException(e.exitCode(), String.valueOf(e.getMessage()));
            }
        }
        printResult(groups, errors);
        boolean complete = errors.isEmpty()
                && groups.stream().allMatch(group -> group.rejected().isEmpty());
        return complete ? ExitCode.OK : ExitCode.REJECTED;
    }

    private void printResult(List<GroupOutcome> groups, List<String> errors) throws CliException {
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(new Outcome(groups, errors, !dryRun)));
        } else {
            errors.forEach(error -> out().println("! " + hactl().printer().problem(error)));
            printSummary(groups, errors.size());
        }
    }

    /**
     * Throws only for an error that the other groups would have as well, such as a missing leader or role. If changes
     * were being sent, it reports them first.
     */
    private void applyGroup(
            AdminClient client, String name, GroupSettings desired, String reasonText, Consumer<GroupOutcome> results)
            throws CliException {
        List<GroupDiff.Line> changes = List.of();
        String rejected;
        try {
            GroupView group = fetchGroup(client, name);
            GroupSettings current = group.settings();
            PolicyPatch defaults = group.defaultPolicy();
            if (current == null || defaults == null) {
                rejected = "the group is not adopted yet (hactl group show " + name
                        + " shows what adoption is waiting for)";
            } else {
                GroupDiff difference = GroupDiff.of(current, desired, defaults);
                changes = difference.lines();
                rejected = dryRun ? "" : apply(client, name, difference, reasonText);
            }
        } catch (CliException e) {
            if (e.exitCode() != ExitCode.NOT_FOUND && e.exitCode() != ExitCode.USAGE) {
                if (!changes.isEmpty()) {
                    results.accept(new GroupOutcome(
                            name, changes, "interrupted; some of these changes may have been applied"));
                }
                throw e;
            }
            rejected = String.valueOf(e.getMessage());
        }
        results.accept(new GroupOutcome(name, changes, rejected));
    }

    /** Sends the changes until one is rejected. Returns the rejection message, or empty if all were accepted. */
    private String apply(AdminClient client, String group, GroupDiff difference, String reasonText)
            throws CliException {
        List<AdminCommand> commands = new ArrayList<>();
        String user = hactl().context().user();
        if (!difference.policy().equals(PolicyPatch.NONE)) {
            commands.add(new AdminCommand.SetPolicy(group, difference.policy(), user, reasonText));
        }
        // Remove first, so that the group stays within its limit on traffic classes.
        for (String name : difference.removed()) {
            commands.add(new AdminCommand.RemoveTrafficClass(
                    group, new TrafficClassSpec(name, "", List.of(), ""), user, reasonText));
        }
        for (TrafficClassSpec spec : difference.upserted()) {
            commands.add(new AdminCommand.SetTrafficClass(group, spec, user, reasonText));
        }
        for (AdminCommand command : commands) {
            CommandResponse response = submit(client, command);
            if (!response.result().accepted()) {
                return response.result().message();
            }
        }
        return "";
    }

    private void print(GroupOutcome group) {
        TablePrinter printer = hactl().printer();
        if (!group.changes().isEmpty() || !group.rejected().isEmpty()) {
            out().println(printer.bold("Group " + group.name()));
        }
        group.changes().forEach(line -> out().println("  " + line));
        group.rejected().lines().forEach(line -> out().println("  ! " + printer.problem("rejected: " + line)));
    }

    private void printSummary(List<GroupOutcome> groups, int errors) {
        long rejected = groups.stream().filter(g -> !g.rejected().isEmpty()).count();
        long changed = groups.stream()
                .filter(g -> g.rejected().isEmpty() && !g.changes().isEmpty())
                .count();
        out().println(groups.size() + " group(s): " + changed + (dryRun ? " would change, " : " changed, ")
                + (groups.size() - changed - rejected) + " unchanged"
                + (rejected > 0 ? ", " + rejected + " rejected" : "")
                + (errors > 0 ? "; " + errors + " other error(s)" : "")
                + (dryRun ? "; nothing was changed" : ""));
    }
}
