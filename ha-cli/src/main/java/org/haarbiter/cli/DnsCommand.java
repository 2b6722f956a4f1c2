package org.haarbiter.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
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
        description = {
            "The zone: each authoritative server with what it doesn't show as it should, each name with its addresses, and records that were"
                    + " set by hand. With a group: its names only."
        },
        subcommands = {DnsCommand.Diff.class, DnsCommand.Repair.class, DnsCommand.Set.class, DnsCommand.Remove.class})
final class DnsCommand extends ArbiterCommand {

    private static final String GROUP = "Of this group only.";
    private static final String NAME = "The name, relative to the zone.";
    private static final String TYPE = "A, AAAA, CNAME, SRV or TXT.";
    private static final String REGION = "For the clients of this region only, instead of the answer for all others.";
    private static final long POLL_MILLIS = 200;

    @Parameters(paramLabel = "GROUP", arity = "0..1", description = GROUP)
    private @Nullable String group;

    @Override
    int run(AdminClient client) throws CliException {
        return show(client, path(group, false), DnsView.class, this::print);
    }

    private void print(DnsView view) {
        TablePrinter printer = hactl().printer();
        if (view.zone().isEmpty()) {
            out().println("These masters keep no DNS (section 'dns' of their settings).");
            return;
        }
        out().println(printer.bold("Zone " + view.zone()) + ", kept by " + view.description());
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
                    "by hand" + (records.region().isEmpty() ? "" : ", region " + records.region())));
        }
        out().print(printer.table(List.of("NAME", "HOLDS", "TTL", "GROUP", "EPOCH", "STATE"), rows));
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
                            ? "shows everything as it should be"
                            : printer.problem("is wrong for " + messages.size() + " of "
                                    + view.groups().size() + " groups")));
            messages.forEach(message -> out().println("    ! " + message));
        });
    }

    private static String path(@Nullable String group, boolean readNow) {
        List<String> query = new ArrayList<>();
        if (group != null) {
            query.add("group=" + ArbiterCommand.urlEncode(group));
        }
        if (readNow) {
            query.add("read=now");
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
                }
                for (DnsNamesView.Difference difference : server.differences()) {
                    lines.add(group.group() + "  " + server.server() + "  " + difference.name() + "  wanted: "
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
            description = {
                "Asks every authoritative server now, and prints what it serves beside what is wanted, a line for each name that differs."
                        + " Ends with 1 where one does, or where a server can't be asked."
            })
    static final class Diff extends ArbiterCommand {
        @Parameters(paramLabel = "GROUP", arity = "0..1", description = GROUP)
        private @Nullable String group;

        @Override
        int run(AdminClient client) throws CliException {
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
            description = {
                "Sends the names of all groups to the DNS again, whatever it showed last, and waits until every server serves them."
                        + " If the zone holds newer epochs than the log, as after a restore of the masters, it first raises the log's epochs."
            })
    static final class Repair extends MutatingCommand {
        @Parameters(paramLabel = "GROUP", arity = "0..1", description = GROUP)
        private @Nullable String group;

        @Option(names = "--wait", paramLabel = "SECONDS", description = "How long to wait for that (if not given: 30).")
        private int waitSeconds = 30;

        @Override
        int run(AdminClient client) throws CliException {
            if (waitSeconds < 1 || waitSeconds > 3_600) {
                throw new CliException(ExitCode.USAGE, "--wait: " + waitSeconds + " (must be 1 to 3600 seconds)");
            }
            CommandResult result = send(client, new AdminCommand.RepairDns(group, user(), reason()));
            long deadline = System.nanoTime() + waitSeconds * 1_000_000_000L;
            List<String> remaining = fetchDifferences(client);
            while (!remaining.isEmpty()) {
                if (System.nanoTime() - deadline > 0) {
                    throw new CliException(
                            ExitCode.INCOMPLETE,
                            "sent, and not served everywhere within " + waitSeconds + " s:\n"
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
            description = {
                "Puts records into the zone that the masters serve themselves, instead of those that the name has of this type. Records of"
                        + " groups and of traffic classes come by themselves."
            })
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
                description = "For how long resolvers may keep them (if not given: 60).")
        private int ttlSeconds = 60;

        @Option(names = "--region", paramLabel = "REGION", description = REGION)
        private String region = "";

        @Override
        int run(AdminClient client) throws CliException {
            DnsRecordSpec spec = new DnsRecordSpec(name, type, region, ttlSeconds, values);
            send(client, new AdminCommand.SetRecords(spec, user(), reason()));
            return ExitCode.OK;
        }
    }

    @Command(name = "remove", description = "Takes records out of the zone that were set by hand.")
    static final class Remove extends MutatingCommand {
        @Parameters(index = "0", paramLabel = "NAME", description = NAME)
        private String name = "";

        @Parameters(index = "1", paramLabel = "TYPE", description = TYPE)
        private String type = "";

        @Option(names = "--region", paramLabel = "REGION", description = REGION)
        private String region = "";

        @Override
        int run(AdminClient client) throws CliException {
            DnsRecordSpec spec = new DnsRecordSpec(name, type, region, 0, List.of());
            send(client, new AdminCommand.RemoveRecords(spec, user(), reason()));
            return ExitCode.OK;
        }
    }
}
