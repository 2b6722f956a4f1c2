package org.haarbiter.cli.command.masters;

import java.nio.file.Path;
import java.util.List;
import java.util.SortedMap;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.ParentCommand;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.ChangeView;
import org.haarbiter.common.api.ChangesView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.ConfigView;
import org.haarbiter.common.settings.SettingsDocument;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "config",
        description = "Shows and changes the settings that all masters share.",
        subcommands = {ConfigCommand.Show.class, ConfigCommand.Set.class, ConfigCommand.Apply.class})
public final class ConfigCommand extends ParentCommand {
    private static final String PATH = "/v1/config";

    @Command(
            name = "show",
            description = "Shows the shared settings and the users. The output is a file for hactl config apply.")
    static final class Show extends ArbiterCommand {
        @Override
        protected int run(AdminClient client) throws CliException {
            return show(client, PATH, ConfigView.class, this::print);
        }

        private void print(ConfigView view) {
            out().println("# Version " + view.version() + ". All other settings have their defaults.");
            out().print(new SettingsDocument(view.settings()).toYaml());
            view.users().forEach((name, role) -> out().println("# User " + name + ": " + role));
        }
    }

    /** Validates the desired settings, prints the difference, and commits it unless another change has come first. */
    abstract static class Change extends ArbiterCommand {
        @Option(names = "--dry-run", description = "Only validate, and show the difference.")
        private boolean dryRun;

        @Option(
                names = "--expected-version",
                paramLabel = "N",
                description = "Change nothing unless the settings are still at this version of hactl config show.")
        private long expectedVersion;

        @Option(names = "--reason", paramLabel = "TEXT", description = "The reason, recorded in the audit log.")
        private String reason = "hactl config";

        /** The desired settings; throws {@link SettingsException} for malformed input. */
        abstract SettingsDocument desired(SettingsDocument current);

        @Override
        protected final int run(AdminClient client) throws CliException {
            String validReason = requireReason(reason);
            ConfigView view = client.read(client.get(PATH), ConfigView.class);
            if (expectedVersion != 0 && expectedVersion != view.version()) {
                throw new CliException(
                        ExitCode.REJECTED,
                        "rejected: the shared settings are at version " + view.version() + ", not " + expectedVersion
                                + " (see 'hactl changes')");
            }
            SettingsDocument current = new SettingsDocument(view.settings());
            SortedMap<String, String> changes;
            try {
                changes = current.changesTo(desired(current));
            } catch (SettingsException e) {
                throw new CliException(ExitCode.USAGE, String.valueOf(e.getMessage()));
            }
            if (changes.isEmpty()) {
                return finish(new CommandResult(true, "unchanged", 0, 0));
            }
            AdminCommand command = new AdminCommand.SetConfig(
                    changes, view.version(), hactl().context().user(), validReason);
            String body =
                    client.post("/v1/plans", AdminCommandBinder.write(command)).body();
            CommandResult plan = client.read(body, CommandResult.class);
            if (!plan.accepted()) {
                throw new CliException(ExitCode.REJECTED, "rejected: " + plan.message(), body);
            }
            changes.forEach((key, value) -> note(key + ": " + view.settings().getOrDefault(key, "(none)") + " -> "
                    + (value.isEmpty() ? "(none)" : value)));
            if (dryRun) {
                return finish(new CommandResult(true, "dry run: nothing was changed", 0, 0));
            }
            long index = submitAndPrint(client, command).index();
            for (ChangeView change :
                    client.read(client.get("/v1/changes"), ChangesView.class).changes()) {
                if (change.index() == index) {
                    note("to reverse this: hactl undo " + change.id() + " --reason ...");
                }
            }
            return ExitCode.OK;
        }

        private void note(String line) {
            (hactl().isMachineOutput() ? hactl().context().err() : out()).println(line);
        }

        private int finish(CommandResult result) throws CliException {
            if (hactl().isMachineOutput()) {
                hactl().print(AdminClient.toJson(result));
            } else {
                out().println(result.message());
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "set",
            description =
                    "Changes shared settings on all masters, without a restart. Validates them first, and shows the difference.")
    static final class Set extends Change {

        @Parameters(
                arity = "1..*",
                paramLabel = "KEY=VALUE",
                description =
                        "Such as dns.zone=db.example or 'reports.schedules=[daily, weekly]'. An empty value removes a key"
                                + " or a section. A name that contains . or = needs double quotes.")
        private List<String> assignments = List.of();

        @Override
        SettingsDocument desired(SettingsDocument current) {
            SettingsDocument desired = current;
            for (String assignment : assignments) {
                desired = desired.with(assignment);
            }
            return desired;
        }
    }

    @Command(
            name = "apply",
            description =
                    "Replaces all shared settings by those of a file. An omitted setting returns to its default. Users are not affected.")
    static final class Apply extends Change {
        @Parameters(paramLabel = "FILE", description = "The settings in YAML, as hactl config show prints them.")
        private Path file = Path.of("");

        @Override
        SettingsDocument desired(SettingsDocument current) {
            // A file that a failed command has left empty must not turn off DNS.
            SettingsDocument desired = SettingsReader.literalFile(file).document();
            if (file.toFile().isFile() && file.toFile().length() == 0) {
                throw new SettingsException(file + ": empty (must be {} to remove all settings)", null);
            }
            return desired;
        }
    }
}
