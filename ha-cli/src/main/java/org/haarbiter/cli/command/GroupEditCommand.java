package org.haarbiter.cli.command;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.settings.SettingsException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "edit",
        description = "Edits a group's policy and traffic classes in an editor. Uses $VISUAL, $EDITOR or vi, and"
                + " applies the saved file.")
final class GroupEditCommand extends GroupFilesCommand {
    private static final String DEFAULT_EDITOR = "vi";

    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Option(
            names = "--reason",
            required = true,
            paramLabel = "TEXT",
            description = "The reason, recorded in the audit log.")
    private String reason = "";

    @Override
    int run(AdminClient client) throws CliException {
        requireReason(reason);
        Path file = null;
        boolean keepFile = false;
        try {
            // The JDK creates temporary files with owner-only permissions.
            file = Files.createTempFile("hactl-", ".yaml");
            Files.writeString(file, GroupFile.toYaml(group, fetchSettings(client, group)));
            edit(file);
            keepFile = true;
            int code = applyAll(client, readEdited(file), false, reason.strip());
            keepFile = code != ExitCode.OK;
            return code;
        } catch (IOException e) {
            throw new CliException(ExitCode.USAGE, "cannot edit the settings: " + e);
        } finally {
            if (keepFile) {
                hactl().context()
                        .err()
                        .println("hactl: your edits are saved; to retry, run hactl group apply -f " + file);
            } else if (file != null) {
                delete(file);
            }
        }
    }

    private SortedMap<String, GroupSettings> readEdited(Path file) throws CliException {
        SortedMap<String, GroupSettings> desired;
        try {
            desired = GroupFile.read(List.of(file));
        } catch (SettingsException e) {
            throw new CliException(ExitCode.USAGE, e.getMessage() + "\nnothing was changed");
        }
        if (!desired.keySet().equals(Set.of(group))) {
            throw new CliException(
                    ExitCode.USAGE,
                    "groups: " + String.join(", ", desired.keySet()) + " (must be " + group + "); nothing was changed");
        }
        return desired;
    }

    private void edit(Path file) throws IOException, CliException {
        Map<String, String> environment = hactl().context().environment();
        String editor = environment.getOrDefault("VISUAL", environment.getOrDefault("EDITOR", DEFAULT_EDITOR));
        try {
            // Run through a shell, because the variable may include options.
            int code = new ProcessBuilder("sh", "-c", editor + " \"$1\"", "sh", file.toString())
                    .inheritIO()
                    .start()
                    .waitFor();
            if (code != 0) {
                throw new CliException(
                        ExitCode.USAGE,
                        "the editor '" + editor + "' exited with code " + code + "; nothing was changed");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CliException(ExitCode.USAGE, "interrupted; nothing was changed");
        }
    }

    private void delete(Path file) {
        try {
            Files.deleteIfExists(file);
        } catch (IOException e) {
            hactl().context().err().println("hactl: " + file + " cannot be deleted: " + e);
        }
    }
}
