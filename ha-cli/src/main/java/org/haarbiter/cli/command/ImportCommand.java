package org.haarbiter.cli.command;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.cli.sentinel.AgentFiles;
import org.haarbiter.cli.sentinel.ImportedGroup;
import org.haarbiter.cli.sentinel.SentinelImport;
import org.haarbiter.cli.sentinel.SentinelMasterInfo;
import org.haarbiter.cli.sentinel.SentinelReader;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.Timing;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "import",
        description = "Imports groups from another HA system.",
        subcommands = {ImportCommand.FromSentinel.class})
final class ImportCommand extends ParentCommand {

    @Command(
            name = "sentinel",
            description = {
                "Imports the groups of a Redis Sentinel. Prints their translated settings, problems and"
                        + " migration steps. Without --apply, nothing is changed and no master is needed. The"
                        + " Sentinel is never modified.",
                "With --apply, registers the groups with the masters. Each is adopted once the agents"
                        + " of all its servers send heartbeats."
            })
    static final class FromSentinel extends HactlCommand {
        @Parameters(paramLabel = "HOST:PORT", description = "Any Sentinel; the others are discovered through it.")
        private String sentinel = "";

        @Option(names = "--apply", description = "Register the groups with the masters.")
        private boolean apply;

        @Option(
                names = "--group",
                paramLabel = "NAME,...",
                split = ",",
                description = "Only these groups; may be given more than once.")
        private List<String> groupNames = new ArrayList<>();

        @Mixin
        private PolicyOptions policy = new PolicyOptions();

        @Option(
                names = "--credentials-file",
                paramLabel = "FILE",
                description = {
                    "A file with the Sentinels' 'user:' and 'password:', readable only by its owner; with requirepass, the user is 'default'."
                })
        private @Nullable Path credentialsFile;

        @Option(
                names = "--agents",
                paramLabel = "DIR",
                description =
                        "Write the settings of each server's agent to DIR/GROUP/HOST-PORT/ha-agent.yaml; the files must not exist yet.")
        private @Nullable Path agentsDirectory;

        @Option(
                names = "--profile",
                paramLabel = "PROFILE",
                description = "With --agents: the masters' timing profile (default: the closest match).")
        private @Nullable String profile;

        @Option(
                names = "--site",
                paramLabel = "SITE",
                defaultValue = "main",
                description = "With --agents: the servers' data centre (default: ${DEFAULT-VALUE}).")
        private String site = "main";

        @Option(
                names = "--reason",
                paramLabel = "TEXT",
                description = "With --apply: the reason, recorded in the audit log (default: a note about the import).")
        private @Nullable String reason;

        @Override
        int run() throws CliException {
            HostPort address = sentinelAddress();
            validateOptions();
            Credentials credentials = readCredentials();
            List<SentinelMasterInfo> monitored =
                    selectGroups(address, new SentinelReader(address, credentials, hactl().timeoutMillis()).groups());
            List<ImportedGroup> groups = monitored.stream()
                    .map(group -> ImportedGroup.of(group, monitored, address, policy.toPatch()))
                    .toList();
            String timingProfile = profile != null ? profile : bestProfile(groups);
            List<ImportedGroup> importable =
                    groups.stream().filter(ImportedGroup::importable).toList();
            // Detect existing files before anything is changed.
            AgentFiles agentFiles = agentsDirectory == null
                    ? null
                    : new AgentFiles(agentsDirectory, importable, fetchAgentAddresses(), timingProfile, site);
            SentinelImport result = new SentinelImport(
                    address.toString(),
                    timingProfile,
                    groups,
                    SentinelImport.steps(address.toString(), timingProfile, importable),
                    List.of(),
                    List.of(),
                    List.of());
            if (!hactl().isMachineOutput()) {
                print(result);
            }
            List<String> applied = new ArrayList<>();
            List<String> rejected = new ArrayList<>();
            if (apply) {
                register(groups, applied, rejected);
            }
            List<String> written = agentFiles == null ? List.of() : agentFiles.write(rejected);
            if (hactl().isMachineOutput()) {
                hactl().print(AdminClient.toJson(new SentinelImport(
                        result.sentinel(), timingProfile, groups, result.steps(), applied, rejected, written)));
            } else {
                written.forEach(file -> out().println("written: " + file));
                if (!apply) {
                    out().println("Nothing was changed. --apply registers the groups with the masters.");
                }
            }
            if (!rejected.isEmpty()) {
                throw new CliException(
                        ExitCode.REJECTED,
                        "rejected: " + String.join(", ", rejected) + " (" + (groups.size() - rejected.size()) + " of "
                                + groups.size() + " groups are now registered)");
            }
            return ExitCode.OK;
        }

        private HostPort sentinelAddress() throws CliException {
            try {
                return HostPort.parse(sentinel);
            } catch (IllegalArgumentException e) {
                throw new CliException(ExitCode.USAGE, "the Sentinel's address: " + e.getMessage());
            }
        }

        private void validateOptions() throws CliException {
            List<String> profiles = List.of("fast", "normal", "wan");
            if (profile != null && !profiles.contains(profile)) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--profile: '" + profile + "' (must be one of " + String.join(", ", profiles) + ")");
            }
            if (!NameSyntax.NAME.matcher(site).matches()) {
                throw new CliException(
                        ExitCode.USAGE, "--site: '" + site + "' (must be letters, digits, '.', '_' or '-')");
            }
            if (reason != null) {
                requireReason(reason);
            }
        }

        private @Nullable Credentials readCredentials() throws CliException {
            if (credentialsFile == null) {
                return null;
            }
            try {
                return Credentials.read(credentialsFile);
            } catch (SettingsException e) {
                throw new CliException(ExitCode.USAGE, "--credentials-file: " + e.getMessage());
            }
        }

        private List<SentinelMasterInfo> selectGroups(HostPort address, List<SentinelMasterInfo> all)
                throws CliException {
            List<String> known = all.stream().map(SentinelMasterInfo::name).toList();
            Set<String> requested = new LinkedHashSet<>(groupNames);
            for (String name : requested) {
                if (!known.contains(name)) {
                    throw new CliException(
                            ExitCode.NOT_FOUND,
                            "--group: the Sentinel " + address + " monitors no group '" + name + "' ("
                                    + (known.isEmpty() ? "it monitors none" : "known: " + String.join(", ", known))
                                    + ")");
                }
            }
            if (known.isEmpty()) {
                throw new CliException(
                        ExitCode.NOT_FOUND, "the Sentinel " + address + " monitors no group (see SENTINEL MASTERS)");
            }
            return all.stream()
                    .filter(group -> requested.isEmpty() || requested.contains(group.name()))
                    .toList();
        }

        /** The timing profile shared by all groups: the fastest that any group needs. */
        private static String bestProfile(List<ImportedGroup> groups) {
            return groups.stream()
                    .map(group -> Timing.Profile.valueOf(group.profile().toUpperCase(Locale.ROOT)))
                    .min(Comparator.naturalOrder())
                    .map(ImportedGroup::profileName)
                    .orElse("normal");
        }

        /** The addresses at which the masters listen for agents; empty, with a warning, if they are unknown. */
        private List<String> fetchAgentAddresses() throws CliException {
            List<MasterView> known;
            try {
                AdminClient client = hactl().client();
                known = client.read(client.get("/v1/masters?local=true"), MastersView.class)
                        .masters();
            } catch (CliException e) {
                if (apply) {
                    throw e;
                }
                hactl().context()
                        .err()
                        .println(
                                "hactl: 'masters' is left empty in the agents' settings, because the masters could not be queried: "
                                        + e.getMessage());
                return List.of();
            }
            return known.stream()
                    .map(MasterView::agents)
                    .filter(address -> !address.isEmpty())
                    .toList();
        }

        private void register(List<ImportedGroup> groups, List<String> applied, List<String> rejected)
                throws CliException {
            AdminClient client = hactl().client();
            String reasonText = reason == null ? "imported from the Redis Sentinel " + sentinel : reason.strip();
            for (ImportedGroup group : groups) {
                String message;
                boolean accepted = false;
                if (group.importable()) {
                    CommandResponse response = submit(
                            client,
                            new AdminCommand.RegisterGroup(
                                    group.name(),
                                    group.registration(),
                                    group.policy(),
                                    hactl().context().user(),
                                    reasonText));
                    message = response.result().message();
                    accepted = response.result().accepted();
                } else {
                    message = group.problems().get(0).message();
                }
                applied.add(message);
                if (!accepted) {
                    rejected.add(group.name());
                }
                if (!hactl().isMachineOutput()) {
                    out().println((accepted ? "applied: " : "rejected: " + group.name() + ": ") + message);
                }
            }
        }

        // Human-readable output

        private void print(SentinelImport result) {
            TablePrinter printer = hactl().printer();
            out().println("Read from the Sentinel " + result.sentinel() + ": "
                    + String.join(
                            ", ",
                            result.groups().stream().map(ImportedGroup::name).toList()));
            for (ImportedGroup group : result.groups()) {
                print(printer, group);
            }
            out().println();
            out().println(printer.bold("MIGRATION STEPS"));
            int number = 0;
            for (String step : result.steps()) {
                out().println(step.startsWith(" ") ? "   " + step : ++number + ". " + step);
            }
            out().println();
        }

        private void print(TablePrinter printer, ImportedGroup group) {
            out().println();
            out().println(printer.bold("Group " + group.name()) + ": primary " + group.primary());
            hactl().problemPrinter().print(group.problems());
            List<List<String>> rows = new ArrayList<>();
            for (ImportedGroup.SentinelMember member : group.members()) {
                rows.add(List.of(
                        member.address(),
                        member.role(),
                        member.state(),
                        member.priority() == null
                                ? "-"
                                : member.priority() == 0 ? "0 (never promoted)" : Long.toString(member.priority())));
            }
            out().print(printer.table(List.of("ADDRESS", "ROLE", "STATE", "PRIORITY"), rows));
            out().println("Sentinel's settings become:");
            group.settings()
                    .forEach(setting -> out().println(
                                    "  " + setting.setting() + " " + setting.value() + ": " + setting.replacement()));
            out().println("Group settings:");
            group.yaml().lines().forEach(line -> out().println("  " + line));
        }
    }
}
