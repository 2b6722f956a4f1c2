package org.haarbiter.cli.command;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "apply",
        description = "Updates groups to match YAML files. Prints the changes. Settings and groups that the files"
                + " omit are left unchanged. All errors in all files are reported at once; if there are any,"
                + " nothing is changed.")
final class GroupApplyCommand extends ArbiterCommand {
    private static final String EXTENSION = ".yaml";

    /**
     * The result for one group.
     *
     * @param name the group
     * @param changes the differences from the files
     * @param rejected the masters' reason for rejecting a change; empty if all changes were accepted or none was sent
     */
    record GroupOutcome(String name, List<GroupDiff.Line> changes, String rejected) {}

    /**
     * The result for all files.
     *
     * @param groups the result of each group, by name
     * @param applied false for a dry run
     */
    record Outcome(List<GroupOutcome> groups, boolean applied) {}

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
    int run(AdminClient client) throws CliException {
        String reasonText = dryRun ? "" : requireReason(reason);
        SortedMap<String, GroupSettings> desired;
        try {
            desired = GroupFile.read(expandDirectories(files));
        } catch (SettingsException e) {
            throw new CliException(ExitCode.USAGE, String.valueOf(e.getMessage()));
        }
        return applyAll(client, desired, reasonText);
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
    private int applyAll(AdminClient client, SortedMap<String, GroupSettings> desired, String reasonText)
            throws CliException {
        List<GroupOutcome> groups = new ArrayList<>();
        boolean rejected = false;
        for (Map.Entry<String, GroupDiff> entry : diffAll(client, desired).entrySet()) {
            String rejection = dryRun ? "" : apply(client, entry.getKey(), entry.getValue(), reasonText);
            rejected |= !rejection.isEmpty();
            GroupOutcome outcome =
                    new GroupOutcome(entry.getKey(), entry.getValue().lines(), rejection);
            groups.add(outcome);
            if (!hactl().isMachineOutput()) {
                print(outcome);
            }
        }
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(new Outcome(groups, !dryRun)));
        } else {
            printSummary(groups);
        }
        return rejected ? ExitCode.REJECTED : ExitCode.OK;
    }

    /** The difference of each group. All groups are compared before anything is changed. */
    private static SortedMap<String, GroupDiff> diffAll(AdminClient client, SortedMap<String, GroupSettings> desired)
            throws CliException {
        TreeMap<String, GroupDiff> differences = new TreeMap<>();
        List<String> problems = new ArrayList<>();
        for (Map.Entry<String, GroupSettings> entry : desired.entrySet()) {
            String name = entry.getKey();
            try {
                differences.put(name, GroupDiff.of(fetchSettings(client, name), entry.getValue()));
            } catch (CliException e) {
                if (e.exitCode() != ExitCode.NOT_FOUND) {
                    throw e;
                }
                problems.add(String.valueOf(e.getMessage()));
            }
        }
        if (!problems.isEmpty()) {
            throw new CliException(ExitCode.NOT_FOUND, String.join("\n", problems) + "\nnothing was changed");
        }
        return differences;
    }

    /** Fetches the current settings of a group. A group that is not adopted has none and is reported as not found. */
    private static GroupSettings fetchSettings(AdminClient client, String name) throws CliException {
        GroupSettings settings = fetchGroup(client, name).settings();
        if (settings == null) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "group '" + name + "' is not adopted yet (hactl group show " + name
                            + " shows what adoption is waiting for)");
        }
        return settings;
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
        if (!group.changes().isEmpty()) {
            out().println(printer.bold("Group " + group.name()));
            group.changes().forEach(line -> out().println("  " + line));
        }
        if (!group.rejected().isEmpty()) {
            out().println("  ! " + printer.problem("rejected: " + group.rejected()));
        }
    }

    private void printSummary(List<GroupOutcome> groups) {
        long changedCount = groups.stream().filter(g -> !g.changes().isEmpty()).count();
        long rejected = groups.stream().filter(g -> !g.rejected().isEmpty()).count();
        out().println(groups.size() + " group(s): " + (changedCount - rejected)
                + (dryRun ? " would change, " : " changed, ")
                + (groups.size() - changedCount) + " unchanged"
                + (rejected > 0
                        ? ", " + rejected
                                + " rejected (the other changes remain in effect; fix the file and apply it again)"
                        : "")
                + (dryRun ? "; nothing was changed" : ""));
    }
}
