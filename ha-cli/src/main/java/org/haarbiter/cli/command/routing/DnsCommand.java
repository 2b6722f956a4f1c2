package org.haarbiter.cli.command.routing;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.DnsRecordSpec;
import org.haarbiter.common.api.DnsView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "dns",
        description = "Shows, verifies and repairs DNS records. Without a command, shows each authoritative server"
                + " with its mismatches, each name with its addresses, and the static records.",
        subcommands = {DnsCommand.Diff.class, DnsCommand.Repair.class, DnsCommand.Set.class, DnsCommand.Remove.class})
public final class DnsCommand extends ArbiterCommand {

    private static final String GROUP = "Only this group.";
    private static final String NAME = "The name, relative to the zone.";
    private static final String TYPE = "A, AAAA, CNAME, SRV or TXT.";
    private static final String REGION = "Only for clients in this region, overriding the default answer.";
    private static final long POLL_MILLIS = 200;

    @Parameters(paramLabel = "GROUP", arity = "0..1", description = GROUP)
    private @Nullable String group;

    @Override
    protected int run(AdminClient client) throws CliException {
        return show(client, path(group, false), DnsView.class, this::print);
    }

    private void print(DnsView view) {
        TablePrinter printer = hactl().printer();
        if (view.zone().isEmpty()) {
            out().println("These masters do not manage DNS (see section 'dns' of their settings).");
            return;
        }
        out().println(printer.bold("Zone " + view.zone()) + ", managed by " + view.description());
        printServers(view, printer);
        out().println();
        List<List<String>> rows = new ArrayList<>();
        for (DnsView.GroupDns groupRecords : view.groups()) {
            for (DnsNamesView.Name name : groupRecords.dns().desired()) {
                rows.add(List.of(
                        name.name(),
                        name.addresses().isEmpty() ? "-" : String.join(", ", name.addresses()),
                        name.ttlSeconds() + " s",
                        groupRecords.group(),
                        Long.toString(groupRecords.dns().epoch()),
                        groupRecords.dns().state() + (name.rule().isEmpty() ? "" : ", " + name.rule())));
            }
        }
        for (DnsView.Records records : view.records()) {
            rows.add(List.of(
                    records.name(),
                    records.type() + " " + String.join(", ", records.values()),
                    records.ttlSeconds() + " s",
                    "-",
                    "-",
                    "static" + (records.region().isEmpty() ? "" : ", region " + records.region())));
        }
        out().print(printer.table(List.of("NAME", "VALUE", "TTL", "GROUP", "EPOCH", "STATE"), rows));
    }

    private void printServers(DnsView view, TablePrinter printer) {
        TreeMap<String, List<String>> errorsByServer = new TreeMap<>();
        for (DnsView.GroupDns group : view.groups()) {
            for (DnsNamesView.Server server : group.dns().servers()) {
                List<String> messages = errorsByServer.computeIfAbsent(server.server(), s -> new ArrayList<>());
                if (!server.state().equals("matches")) {
                    messages.add(group.group() + ": " + server.state() + ": " + server.detail());
                }
            }
        }
        errorsByServer.forEach((server, messages) -> {
            out().println("  " + server + "  "
                    + (messages.isEmpty()
                            ? "all records match"
                            : printer.problem("does not match for " + messages.size() + " of "
                                    + view.groups().size() + " groups")));
            messages.forEach(message -> out().println("    ! " + message));
        });
    }

    private static String path(@Nullable String group, boolean readNow) {
        List<String> query = new ArrayList<>();
        if (group != null) {
            query.add("group=" + AdminClient.urlEncode(group));
        }
        if (readNow) {
            query.add("verify=true");
        }
        return "/v1/dns" + (query.isEmpty() ? "" : "?" + String.join("&", query));
    }

    /** The differences between the served and the desired records. */
    private static List<String> differences(DnsView view) {
        List<String> lines = new ArrayList<>();
        for (DnsView.GroupDns group : view.groups()) {
            for (DnsNamesView.Server server : group.dns().servers()) {
                if (server.state().equals("unreachable")) {
                    lines.add(group.group() + "  " + server.server() + "  unreachable: " + server.detail());
                } else if (server.state().equals("differs")
                        && server.differences().isEmpty()) {
                    lines.add(group.group() + "  " + server.server() + "  differs: " + server.detail());
                }
                for (DnsNamesView.Difference difference : server.differences()) {
                    lines.add(group.group() + "  " + server.server() + "  " + difference.name() + "  desired: "
                            + difference.desired() + "  served: " + difference.served());
                }
            }
            if (group.dns().servers().isEmpty() && !group.dns().detail().isEmpty()) {
                lines.add(group.group() + "  " + group.dns().detail());
            }
        }
        return lines;
    }

    @Command(
            name = "diff",
            description = "Compares the served records with the desired ones. Queries every authoritative server now."
                    + " Exits with 1 if a name differs or a server is unreachable.")
    static final class Diff extends ArbiterCommand {
        @Parameters(paramLabel = "GROUP", arity = "0..1", description = GROUP)
        private @Nullable String group;

        @Override
        protected int run(AdminClient client) throws CliException {
            String body = client.get(path(group, true));
            List<String> lines = differences(client.read(body, DnsView.class));
            if (hactl().isMachineOutput()) {
                hactl().print(body);
            } else if (lines.isEmpty()) {
                out().println("no difference");
            } else {
                lines.forEach(out()::println);
            }
            return lines.isEmpty() ? ExitCode.OK : ExitCode.REJECTED;
        }
    }

    @Command(
            name = "repair",
            description = "Republishes DNS records, and waits until they are served. If the zone has newer epochs"
                    + " than the masters, as after a restore from a backup, the masters' epochs are raised first.")
    static final class Repair extends MutatingCommand {
        @Parameters(paramLabel = "GROUP", arity = "0..1", description = GROUP)
        private @Nullable String group;

        @Option(
                names = "--wait-timeout",
                paramLabel = "SECONDS",
                description = "The maximum time to wait (default: 30).")
        private int waitSeconds = 30;

        @Override
        protected int run(AdminClient client) throws CliException {
            checkWaitTimeout(waitSeconds, 3_600);
            CommandResult result = send(client, new AdminCommand.RepairDns(group, user(), reason()));
            long deadline = System.nanoTime() + waitSeconds * 1_000_000_000L;
            List<String> remaining = fetchDifferences(client);
            while (!remaining.isEmpty()) {
                if (System.nanoTime() - deadline > 0) {
                    throw new CliException(
                            ExitCode.INCOMPLETE,
                            "published, but not served by every server within " + waitSeconds + " s:\n"
                                    + String.join("\n", remaining));
                }
                sleep(POLL_MILLIS, result.message());
                remaining = fetchDifferences(client);
            }
            if (!hactl().isMachineOutput()) {
                out().println("served by every server");
            }
            return ExitCode.OK;
        }

        private List<String> fetchDifferences(AdminClient client) throws CliException {
            DnsView view = client.read(client.get(path(group, true)), DnsView.class);
            return differences(view);
        }
    }

    @Command(
            name = "set",
            description = "Sets static records in the embedded DNS server. Replaces the name's records of this type."
                    + " Records of groups and traffic classes are managed automatically.")
    static final class Set extends MutatingCommand {
        @Parameters(index = "0", paramLabel = "NAME", description = NAME)
        private String name = "";

        @Parameters(index = "1", paramLabel = "TYPE", description = TYPE)
        private String type = "";

        @Parameters(
                index = "2..*",
                paramLabel = "VALUE",
                arity = "1..*",
                description =
                        "As in a zone file: an address; a host name; for SRV 'PRIORITY WEIGHT PORT HOST'; for TXT the text itself.")
        private List<String> values = new ArrayList<>();

        @Option(
                names = "--ttl",
                paramLabel = "SECONDS",
                description = "How long resolvers may cache the records (default: 60).")
        private int ttlSeconds = 60;

        @Option(names = "--region", paramLabel = "REGION", description = REGION)
        private String region = "";

        @Override
        protected int run(AdminClient client) throws CliException {
            DnsRecordSpec spec = new DnsRecordSpec(name, type, region, ttlSeconds, values);
            send(client, new AdminCommand.SetRecords(spec, user(), reason()));
            return ExitCode.OK;
        }
    }

    @Command(name = "remove", description = "Removes static records from the zone.")
    static final class Remove extends MutatingCommand {
        @Parameters(index = "0", paramLabel = "NAME", description = NAME)
        private String name = "";

        @Parameters(index = "1", paramLabel = "TYPE", description = TYPE)
        private String type = "";

        @Option(names = "--region", paramLabel = "REGION", description = REGION)
        private String region = "";

        @Override
        protected int run(AdminClient client) throws CliException {
            DnsRecordSpec spec = new DnsRecordSpec(name, type, region, 0, List.of());
            send(client, new AdminCommand.RemoveRecords(spec, user(), reason()));
            return ExitCode.OK;
        }
    }
}
