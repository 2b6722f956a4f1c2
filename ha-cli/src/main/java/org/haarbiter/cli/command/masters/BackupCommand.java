package org.haarbiter.cli.command.masters;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.model.text.ErrorText;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "backup",
        description = "Writes the masters' state to a file. ha-master restore rebuilds the arbiter cluster from it."
                + " The file contains no database data. Needs the admin role.")
public final class BackupCommand extends ArbiterCommand {
    @Parameters(paramLabel = "FILE", description = "The file to create. Only its owner can read it.")
    private String file = "";

    @Option(names = "--overwrite", description = "Replace FILE if it exists.")
    private boolean overwrite;

    @Option(
            names = "--local",
            description = "Back up the first master that responds, whose state may be stale. Works without a leader.")
    private boolean local;

    @Override
    protected int run(AdminClient client) throws CliException {
        String json = client.get("/v1/backup?local=" + local);
        Backup backup = client.read(json, Backup.class);
        try {
            backup.verifiedState();
        } catch (IOException e) {
            throw new CliException(
                    ExitCode.REJECTED, "The backup arrived damaged: " + ErrorText.of(e) + ". Nothing was written.");
        }
        if (backup.index() == 0) {
            throw new CliException(
                    ExitCode.REJECTED,
                    "The master's state is empty, so there is nothing to back up. Nothing was written.");
        }
        try {
            Backup.write(Path.of(file), json, overwrite);
        } catch (FileAlreadyExistsException e) {
            throw new CliException(ExitCode.USAGE, file + " exists. Choose another name, or add --overwrite.");
        } catch (IOException e) {
            throw new CliException(ExitCode.USAGE, file + " cannot be written: " + ErrorText.of(e) + ".");
        }
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(new TreeMap<>(Map.of(
                    "file", file,
                    "cluster", backup.cluster(),
                    "index", backup.index(),
                    "timestampMillis", backup.timestampMillis(),
                    "groups", backup.groups(),
                    "sha256", backup.sha256()))));
        } else {
            out().println("Wrote " + file + ": " + backup.summary() + ".");
        }
        return ExitCode.OK;
    }
}
