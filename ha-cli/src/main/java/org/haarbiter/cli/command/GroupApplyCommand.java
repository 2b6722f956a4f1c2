package org.haarbiter.cli.command;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.stream.Stream;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.GroupSettings;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "apply",
        description = "Updates groups to match YAML files. Prints the changes. Settings and groups that the files"
                + " omit are left unchanged. All errors in all files are reported at once; if there are any,"
                + " nothing is changed.")
final class GroupApplyCommand extends GroupFilesCommand {
    private static final String EXTENSION = ".yaml";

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
        return applyAll(client, desired, dryRun, reasonText);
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
                throw new CliException(ExitCode.USAGE, path + ": cannot be listed: " + e);
            }
            if (found.size() == before) {
                throw new CliException(
                        ExitCode.USAGE,
                        path + ": no file in it ends with " + EXTENSION + " (must contain at least one)");
            }
        }
        return found;
    }
}
