package org.haarbiter.cli.command.groups;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AddressChange;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.StatusView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "confirm-address",
        description = {
            "Accepts the new addresses that agents report. Replicas, DNS records and Sentinel clients"
                    + " then use them.",
            "Shows the old and new addresses, and prompts for confirmation. Each group changes all of"
                    + " its addresses or none."
        })
final class ConfirmAddressCommand extends MutatingCommand {
    @Parameters(index = "0", arity = "0..1", paramLabel = "GROUP", description = "The group's name.")
    private @Nullable String group;

    @Parameters(
            index = "1..*",
            paramLabel = "MEMBER",
            description = "Only these members of the group. MEMBER=HOST:PORT also requires that new address.")
    private List<String> members = new ArrayList<>();

    @Option(names = "--site", paramLabel = "SITE", description = "The members in this site, in every group.")
    private @Nullable String site;

    @Option(names = "--all", description = "The members of every group.")
    private boolean all;

    @Option(names = "--dry-run", description = "Only show the addresses.")
    private boolean dryRun;

    @Mixin
    private Confirmation confirmation = new Confirmation();

    /**
     * The machine-readable output.
     *
     * @param changes the selected changes, by group
     * @param confirmed the groups whose changes were recorded
     * @param rejected the masters' reasons, by group
     */
    record Report(
            SortedMap<String, List<AddressChange>> changes,
            List<String> confirmed,
            SortedMap<String, String> rejected) {}

    @Override
    protected int run(AdminClient client) throws CliException {
        checkReason();
        if ((group == null ? 0 : 1) + (site == null ? 0 : 1) + (all ? 1 : 0) != 1) {
            throw new CliException(ExitCode.USAGE, "give exactly one of GROUP, --site and --all");
        }
        SortedMap<String, List<AddressChange>> changes =
                select(client.read(client.get("/v1/status"), StatusView.class));
        printChanges(changes);
        rejectDuplicates(changes);
        Report report = new Report(changes, new ArrayList<>(), new TreeMap<>());
        if (!dryRun && !changes.isEmpty()) {
            confirmation.require(hactl(), "Replicas and clients will be sent to the new addresses.", "yes");
            sendAll(client, report);
        }
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(report));
        } else if (changes.isEmpty()) {
            out().println("No member reports a new address.");
        } else if (!dryRun) {
            out().println("Confirmed the addresses of " + report.confirmed().size() + " of " + changes.size()
                    + " group(s).");
        }
        return report.rejected().isEmpty() ? ExitCode.OK : ExitCode.REJECTED;
    }

    private SortedMap<String, List<AddressChange>> select(StatusView status) throws CliException {
        if (group != null
                && status.groups().stream().noneMatch(each -> each.name().equals(group))) {
            throw new CliException(ExitCode.NOT_FOUND, "no group '" + group + "' (hactl group list shows them)");
        }
        if (site != null
                && status.sites().stream().noneMatch(each -> each.name().equals(site))) {
            throw new CliException(ExitCode.NOT_FOUND, "no member is recorded in site '" + site + "'");
        }
        SortedMap<String, List<AddressChange>> changes = new TreeMap<>();
        for (GroupSummary summary : status.groups()) {
            if (group != null && !group.equals(summary.name())) {
                continue;
            }
            List<AddressChange> selected = members.isEmpty()
                    ? summary.addressChanges().stream()
                            .filter(change -> site == null || site.equals(change.site()))
                            .toList()
                    : selectNamedMembers(summary);
            if (!selected.isEmpty()) {
                changes.put(summary.name(), selected);
            }
        }
        return changes;
    }

    private List<AddressChange> selectNamedMembers(GroupSummary summary) throws CliException {
        List<AddressChange> selected = new ArrayList<>();
        for (String argument : members) {
            String[] parts = argument.split("=", 2);
            AddressChange change = summary.addressChanges().stream()
                    .filter(each -> each.member().equals(parts[0]))
                    .findFirst()
                    .orElseThrow(() -> new CliException(
                            ExitCode.REJECTED,
                            "no member '" + parts[0] + "' of group '" + summary.name() + "' reports a new address."
                                    + " If its agent is down or rejected, 'hactl check " + summary.name()
                                    + "' shows why"));
            if (parts.length == 2 && !parts[1].equals(change.to())) {
                throw new CliException(
                        ExitCode.REJECTED,
                        "the agent of " + parts[0] + " reports " + change.to() + ", not " + parts[1]);
            }
            if (selected.contains(change)) {
                throw new CliException(ExitCode.USAGE, parts[0] + " is given twice (must be once)");
            }
            selected.add(change);
        }
        return selected;
    }

    private void printChanges(SortedMap<String, List<AddressChange>> changes) {
        List<List<String>> rows = new ArrayList<>();
        changes.forEach((name, groupChanges) -> groupChanges.forEach(
                change -> rows.add(List.of(name, change.member(), change.site(), change.from(), change.to()))));
        boolean prompts = !confirmation.isGiven() && !dryRun;
        if (!rows.isEmpty() && (prompts || !hactl().isMachineOutput())) {
            PrintWriter writer = hactl().isMachineOutput() ? hactl().context().err() : out();
            writer.print(
                    hactl().printer().table(List.of("GROUP", "MEMBER", "SITE", "OLD ADDRESS", "NEW ADDRESS"), rows));
            writer.flush();
        }
    }

    /** The masters would reject only the second of two groups, although the first may be the wrong one. */
    private static void rejectDuplicates(SortedMap<String, List<AddressChange>> changes) throws CliException {
        Map<String, String> owners = new HashMap<>();
        for (Map.Entry<String, List<AddressChange>> entry : changes.entrySet()) {
            for (AddressChange change : entry.getValue()) {
                String member = entry.getKey() + "/" + change.member();
                String other = owners.put(change.to(), member);
                if (other != null) {
                    throw new CliException(
                            ExitCode.REJECTED,
                            other + " and " + member + " both report " + change.to()
                                    + ", so nothing was confirmed. Correct 'address' in their agents' settings.");
                }
            }
        }
    }

    /** Sends one command for each group. A rejected group does not stop the others. */
    private void sendAll(AdminClient client, Report report) throws CliException {
        int sent = 0;
        for (Map.Entry<String, List<AddressChange>> entry : report.changes().entrySet()) {
            String name = entry.getKey();
            String progressMessage =
                    report.confirmed().size() + " group(s) were confirmed; run the command again for the others";
            pace(++sent, progressMessage);
            CommandResult result;
            try {
                result = submit(client, new AdminCommand.ConfirmAddresses(name, entry.getValue(), user(), reason()))
                        .result();
            } catch (CliException e) {
                if (!report.confirmed().isEmpty()) {
                    hactl().context().err().println("hactl: " + progressMessage);
                }
                throw e;
            }
            if (result.accepted()) {
                report.confirmed().add(name);
            } else {
                report.rejected().put(name, result.message());
                hactl().context().err().println("hactl: group '" + name + "' is unchanged: " + result.message());
            }
        }
    }
}
