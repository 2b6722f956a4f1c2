package org.haarbiter.cli.command;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.cli.command.base.HactlCommand;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.os.BuildVersion;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;

@Command(
        name = "version",
        description = "Shows the versions of hactl and of the masters. Queries each configured master, and exits with 0"
                + " even if none is configured or reachable. hactl --version contacts no master.")
final class VersionCommand extends HactlCommand {

    /**
     * The machine-readable output.
     *
     * @param client the version of hactl
     * @param masters one entry per configured admin address
     */
    record Report(String client, List<MasterVersion> masters) {}

    /**
     * The version of one master. Either {@code name} and {@code version} are null, or {@code error} is.
     *
     * @param admin the configured admin address
     */
    record MasterVersion(
            String admin,
            @Nullable String name,
            @Nullable String version,
            @Nullable String error) {}

    @Override
    public int run() throws CliException {
        if (!hactl().isMachineOutput()) {
            out().println(clientVersion());
            out().flush();
        }
        List<MasterVersion> masters = queryMasters(hactl().optionalClusters().perMaster());
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(new Report(BuildVersion.VERSION, masters)));
        } else if (!masters.isEmpty()) {
            out().println();
            out().print(hactl().printer()
                    .table(
                            List.of("MASTER", "ADMIN", "VERSION"),
                            masters.stream().map(VersionCommand::row).toList()));
        }
        return ExitCode.OK;
    }

    static String clientVersion() {
        return "hactl " + BuildVersion.VERSION;
    }

    private static List<MasterVersion> queryMasters(Clusters masters) throws CliException {
        List<MasterVersion> versions = new ArrayList<>();
        for (Map.Entry<String, Clusters.QueryResult> entry :
                masters.queryAll("/v1/masters?local=true").entrySet()) {
            String admin = entry.getKey();
            try {
                MastersView view =
                        masters.clientNamed(admin).read(entry.getValue().requireBody(), MastersView.class);
                versions.add(new MasterVersion(admin, view.respondingMaster(), view.version(), null));
            } catch (CliException e) {
                String error = e.exitCode() == ExitCode.UNREACHABLE ? "unreachable" : e.getMessage();
                versions.add(new MasterVersion(admin, null, null, error));
            }
        }
        return versions;
    }

    private static List<String> row(MasterVersion master) {
        String name = master.name();
        String version = master.version();
        return List.of(
                name == null ? "-" : name, master.admin(), version == null ? "unknown: " + master.error() : version);
    }
}
