package org.haarbiter.cli.command.diagnosis;

import java.io.Console;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.HactlCommand;
import org.haarbiter.cli.inspect.GroupInspection;
import org.haarbiter.cli.inspect.HostFileWriter;
import org.haarbiter.cli.inspect.InspectionPrinter;
import org.haarbiter.cli.inspect.InspectionReport;
import org.haarbiter.cli.inspect.ServerUrl;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "inspect",
        description = {
            "Shows what adopting running servers would change. Discovers their group from one server, and reports the online changes,"
                    + " the restarts, the effects on applications and the hazards. Needs only a read-only account: no master, and no"
                    + " agent. Changes no server.",
            "The password is read from --credentials-file, $HA_SERVER_PASSWORD or a prompt. Exits with 8 for a warning, and with 9 for"
                    + " a critical problem."
        })
public final class InspectCommand extends HactlCommand {
    @Parameters(
            paramLabel = "URL",
            description = "Any member: mysql://, mariadb://, redis:// or rediss:// (TLS), then [USER@]HOST[:PORT].")
    private String url = "";

    @Option(
            names = "--member",
            paramLabel = "HOST:PORT",
            description =
                    "A member that is not discovered, such as a disconnected replica; may be given more than once.")
    private List<String> members = new ArrayList<>();

    @Option(
            names = "--credentials-file",
            paramLabel = "FILE",
            description = "A file with the account's 'user:' and 'password:', readable only by its owner.")
    private @Nullable Path credentialsFile;

    @Option(
            names = "--server-ca",
            paramLabel = "FILE",
            description = "Require TLS, and verify each server's certificate with these CAs before the login.")
    private @Nullable Path serverCa;

    @Option(names = "--server-cert", paramLabel = "FILE", description = "The client certificate for Redis servers.")
    private @Nullable Path serverCertificate;

    @Option(names = "--server-key", paramLabel = "FILE", description = "The private key of --server-cert.")
    private @Nullable Path serverKey;

    @Option(
            names = "--write",
            paramLabel = "DIR",
            description =
                    "Write each host's agent settings, server configuration, account statements and their undo into this new or empty directory.")
    private @Nullable Path directory;

    @Option(
            names = "--group",
            paramLabel = "NAME",
            defaultValue = "main",
            description = "With --write: the group's name (default: ${DEFAULT-VALUE}).")
    private String group = "";

    @Option(
            names = "--site",
            paramLabel = "SITE",
            defaultValue = "main",
            description = "With --write: the servers' data centre (default: ${DEFAULT-VALUE}).")
    private String site = "";

    @Option(
            names = "--agent-masters",
            paramLabel = "HOST:PORT,...",
            defaultValue = "127.0.0.1:7201",
            description = "With --write: where the masters listen for agents (default: ${DEFAULT-VALUE}).")
    private String agentMasters = "";

    @Override
    public int run() throws CliException {
        ServerUrl server = ServerUrl.parse(url);
        List<HostPort> seeds = new ArrayList<>(List.of(server.address()));
        seeds.addAll(addresses("--member", members));
        HostFileWriter writer = directory == null ? null : writer(directory);
        Duration timeout = Duration.ofMillis(hactl().timeoutMillis());
        GroupInspection inspection = GroupInspection.run(
                server.inspector(account(server), serverCa, serverCertificate, serverKey, timeout), seeds);
        InspectionReport report =
                inspection.report(writer != null && inspection.hasPlan() ? writer.write(inspection) : List.of());
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(report));
        } else {
            new InspectionPrinter(out(), hactl().printer(), report).print();
        }
        if (writer != null && !inspection.hasPlan()) {
            throw new CliException(
                    ExitCode.CRITICAL,
                    "--write: nothing was written, because the primary or a server's changes are unknown");
        }
        return report.exitCode();
    }

    private HostFileWriter writer(Path target) throws CliException {
        String groupError = NameSyntax.groupNameError(group);
        if (groupError != null) {
            throw new CliException(ExitCode.USAGE, "--group: " + groupError);
        }
        if (!NameSyntax.NAME.matcher(site).matches()) {
            throw new CliException(ExitCode.USAGE, "--site: '" + site + "' (must be " + NameSyntax.NAME_EXPECTED + ")");
        }
        HostFileWriter writer = new HostFileWriter(
                target, group, site, addresses("--agent-masters", List.of(agentMasters.split(",", -1))));
        writer.requireEmptyDirectory();
        return writer;
    }

    private static List<HostPort> addresses(String option, List<String> values) throws CliException {
        try {
            return values.stream().map(HostPort::parse).toList();
        } catch (IllegalArgumentException e) {
            throw new CliException(ExitCode.USAGE, option + ": " + e.getMessage());
        }
    }

    private Credentials account(ServerUrl server) throws CliException {
        if (credentialsFile != null) {
            Credentials account;
            try {
                account = Credentials.read(credentialsFile);
            } catch (SettingsException e) {
                throw new CliException(ExitCode.USAGE, "--credentials-file: " + e.getMessage());
            }
            if (!server.user().isEmpty() && !server.user().equals(account.user())) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--credentials-file: user '" + account.user() + "' (must be the URL's user, '" + server.user()
                                + "')");
            }
            return account;
        }
        if (server.user().isEmpty() && !server.isRedis()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "URL: '" + url + "' (must name a user, as in " + server.scheme() + "://reader@" + server.address()
                            + ")");
        }
        String user = server.user().isEmpty() ? "default" : server.user();
        String password = hactl().context().environment().get("HA_SERVER_PASSWORD");
        Console console = password == null && hactl().context().terminal() ? System.console() : null;
        if (console != null) {
            char[] typed = console.readPassword("Password for %s: ", user);
            password = typed == null ? null : new String(typed);
        }
        if (password == null && !server.user().isEmpty()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "no password for " + user
                            + ": set HA_SERVER_PASSWORD (empty for none), give --credentials-file, or use a terminal");
        }
        return new Credentials(user, Objects.requireNonNullElse(password, ""));
    }
}
