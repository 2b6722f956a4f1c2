package org.haarbiter.cli.command.groups;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.io.PrintWriter;
import java.util.List;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.CliSession;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.command.base.ParentCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.ReadinessView;
import org.haarbiter.common.api.StatusView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "group",
        description = "Lists, shows, configures and deletes groups.",
        subcommands = {
            GroupCommand.ListAll.class,
            GroupCommand.Show.class,
            GroupHistoryCommand.class,
            GroupCommand.Set.class,
            GroupApplyCommand.class,
            RotatePasswordCommand.class,
            GroupCommand.Forget.class
        })
public final class GroupCommand extends ParentCommand {
    static final List<String> HEADERS = List.of(
            "GROUP",
            "ENGINE",
            "STATE",
            "PRIMARY",
            "ADDRESS",
            "EPOCH",
            "HEALTHY",
            "LAG",
            "FAILOVER",
            "DNS",
            "ACKS FROM");

    static String table(TablePrinter printer, List<GroupSummary> groups) {
        return groups.isEmpty()
                ? "No groups.\n"
                : printer.table(HEADERS, groups.stream().map(GroupCommand::row).toList());
    }

    static List<String> row(GroupSummary group) {
        return List.of(
                group.name(),
                TablePrinter.orDash(group.engine()),
                group.state(),
                TablePrinter.orDash(group.primary()),
                TablePrinter.orDash(group.primaryAddress()),
                Long.toString(group.epoch()),
                group.health().healthyMembers() + "/" + group.health().members(),
                TablePrinter.duration(group.health().maxLagMillis()),
                TablePrinter.duration(group.health().failoverMillis()),
                group.dns(),
                TablePrinter.orDash(String.join(",", group.health().syncReplicas())));
    }

    @Command(name = "list", description = "Lists all groups, one per line.")
    static final class ListAll extends ArbiterCommand {
        @Override
        protected int run(AdminClient client) throws CliException {
            return show(client, "/v1/status", StatusView.class, status -> print(status.groups()));
        }

        @Override
        protected int run(Clusters clusters) throws CliException {
            return clusters.spansMultiple() ? FleetStatus.show(hactl(), clusters, true) : super.run(clusters);
        }

        private void print(List<GroupSummary> groups) {
            out().print(table(hactl().printer(), groups));
        }
    }

    @Command(
            name = "set",
            description = "Changes a group's durability, priority, drill or promotion policy. Omitted options are left"
                    + " unchanged. The arbiter reconfigures the servers to match.")
    static final class Set extends MutatingCommand {
        @Parameters(paramLabel = "GROUP", description = "The group's name.")
        private String group = "";

        @Mixin
        private PolicyOptions policy = new PolicyOptions();

        @Override
        protected int run(AdminClient client) throws CliException {
            PolicyPatch patch = policy.toPatch();
            if (patch.equals(PolicyPatch.NONE)) {
                throw new CliException(
                        ExitCode.USAGE,
                        "nothing to change: give --durability, --max-lag-millis, --max-lag-transactions,"
                                + " --max-pause-millis, --on-no-sync-replica, --priority, --drills, --rebuild, --survive, --site-policy, --promotion-priority"
                                + " or --catch-up-timeout-millis");
            }
            send(client, new AdminCommand.SetPolicy(group, patch, user(), reason()));
            return ExitCode.OK;
        }
    }

    @Command(
            name = "forget",
            description = {
                "Deletes a decommissioned group. It is removed from hactl status, alerts and DNS. Stop"
                        + " its servers and their agents first: while agents send heartbeats, the group would be"
                        + " adopted again. Prompts for confirmation."
            })
    static final class Forget extends MutatingCommand {
        @Parameters(paramLabel = "GROUP", description = "The group's name.")
        private String group = "";

        @Mixin
        private Confirmation confirmation = new Confirmation();

        @Override
        protected int run(AdminClient client) throws CliException {
            checkReason();
            if (!confirmation.isGiven() && fetchGroup(client, group).epoch() > 0) {
                confirmation.require(
                        hactl(), "The arbiter will delete " + group + " with all its members and DNS records.", group);
            }
            send(client, new AdminCommand.DeleteGroup(group, user(), reason()));
            return ExitCode.OK;
        }
    }

    @Command(
            name = "show",
            description = {
                "Shows one group in detail: members, positions, lease and DNS.",
                "BEHIND is what a replica has not yet received from the primary, and TO APPLY is what"
                        + " it has received but not applied. WRITES shows whether the member is writable, and"
                        + " since which epoch. ACKS shows whether a replica acknowledges commits."
                        + " LEASE is how long the primary may stay writable without a renewal."
            })
    static final class Show extends ArbiterCommand {
        @Parameters(paramLabel = "GROUP", description = "The group's name.")
        private String group = "";

        @Option(names = "--positions", description = "Show full replication positions.")
        private boolean positions;

        @Override
        protected int run(AdminClient client) throws CliException {
            return show(
                    client, "/v1/groups/" + urlEncode(group), GroupView.class, view -> print(hactl(), view, positions));
        }

        static void print(CliSession hactl, GroupView view, boolean positions) {
            PrintWriter out = hactl.context().out();
            TablePrinter printer = hactl.printer();
            out.println(printer.bold("Group " + view.name()) + ": " + printer.state(view.state())
                    + (view.primary().isEmpty() ? "" : ", primary " + view.primary())
                    + (view.epoch() == 0
                            ? ""
                            : ", epoch " + view.epoch() + ", "
                                    + view.guarantees().durability()));
            hactl.problemPrinter().print(view.problems());
            if (!view.phase().equals("steady") && !view.phase().equals("none")) {
                out.println("Phase:           " + view.phase() + " for "
                        + TablePrinter.duration(view.phaseMillis()) + ": "
                        + view.phaseDetail());
            }
            StatusCommand.printScheduled(out, view.name(), view.scheduled());
            if (!view.guarantees().durability().isEmpty()) {
                out.println("Commit acks:     " + view.guarantees().ackDescription() + " (desired: "
                        + view.guarantees().desiredAcks() + ")");
                out.println("On quorum loss:  "
                        + (view.guarantees().peers().isEmpty()
                                ? "the primary would be fenced"
                                : "the primary stays writable while the agents of "
                                        + String.join(", ", view.guarantees().peers()) + " renew its lease"));
                out.println("On agent loss:   " + view.guarantees().agentLossProtection());
            }
            ReadinessView readiness = view.readiness();
            if (readiness != null && readiness.failoverMillis() != null) {
                out.println("Failover now:    about " + TablePrinter.duration(readiness.failoverMillis()));
            }
            printVirtualIps(out, view.members());
            if (!view.jdbcUrl().isEmpty()) {
                out.println("JDBC URL:        " + view.jdbcUrl());
            }
            out.println();
            out.print(printer.table(
                    List.of(
                            "MEMBER",
                            "SITE",
                            "ADDRESS",
                            "ROLE",
                            "STATE",
                            "WRITES",
                            "ACKS",
                            "LAG",
                            "BEHIND",
                            "TO APPLY",
                            "LAST SEEN",
                            "LEASE"),
                    view.members().stream()
                            .map(member ->
                                    row(member, view.epoch(), view.guarantees().unit()))
                            .toList()));
            if (positions) {
                out.println();
                view.members()
                        .forEach(member -> out.println(member.name() + " received "
                                + TablePrinter.orDash(member.replication().received()) + ", applied "
                                + TablePrinter.orDash(member.replication().applied())));
            }
            print(out, printer, view.dns());
        }

        private static void printVirtualIps(PrintWriter out, List<MemberView> members) {
            for (String address : members.stream()
                    .flatMap(member -> member.virtualIps().addresses().stream())
                    .distinct()
                    .toList()) {
                List<String> holders = members.stream()
                        .filter(member -> member.virtualIps().held()
                                && member.virtualIps().addresses().contains(address))
                        .map(MemberView::name)
                        .toList();
                out.println("Virtual IP:      " + address
                        + (holders.isEmpty() ? ", no known holder" : " on " + String.join(", ", holders)));
            }
        }

        private static List<String> row(MemberView member, long epoch, String unit) {
            Long lastSeenMillisAgo = member.agent().lastSeenMillisAgo();
            Long leaseMillis = member.writes().leaseRemainingMillis();
            return List.of(
                    member.name(),
                    TablePrinter.orDash(member.site()),
                    TablePrinter.orDash(member.address()),
                    member.role(),
                    member.state(),
                    writeState(member, epoch),
                    TablePrinter.orDash(member.writes().ackRole()),
                    TablePrinter.duration(member.replication().lagMillis()),
                    formatCount(member.replication().transactionsBehind(), unit),
                    formatCount(member.replication().transactionsToApply(), unit),
                    lastSeenMillisAgo == null ? "never" : TablePrinter.duration(lastSeenMillisAgo) + " ago",
                    leaseMillis != null && leaseMillis > 0 ? "expires in " + TablePrinter.duration(leaseMillis) : "-");
        }

        private static String formatCount(@Nullable Long count, String unit) {
            return count == null
                    ? "-"
                    : count
                            + switch (unit) {
                                case "bytes" -> " B";
                                case "messages" -> " msg";
                                default -> " trx";
                            };
        }

        private static String writeState(MemberView member, long epoch) {
            if (member.state().equals("unreachable")) {
                return "?";
            }
            if (member.writes().writableEpoch() > 0) {
                return "writable" + unlessAt(epoch, member.writes().writableEpoch());
            }
            if (member.writes().writable()) {
                return "WRITABLE";
            }
            if (member.writes().sealedEpoch() > 0) {
                return "sealed" + unlessAt(epoch, member.writes().sealedEpoch());
            }
            return member.writes().fencedEpoch() > 0
                    ? "fenced" + unlessAt(epoch, member.writes().fencedEpoch())
                    : "read-only";
        }

        private static String unlessAt(long groupEpoch, long epoch) {
            return epoch == groupEpoch ? "" : " (epoch " + epoch + ")";
        }

        private static void print(PrintWriter out, TablePrinter printer, DnsNamesView names) {
            if (names.state().equals("none")) {
                return;
            }
            out.println();
            out.println("DNS: " + printer.state(names.state()) + ", epoch " + names.publishedEpoch()
                    + " on every server" + (names.detail().isEmpty() ? "" : ": " + names.detail()));
            for (DnsNamesView.Name name : names.desired()) {
                out.println("  " + name.name() + " -> "
                        + (name.addresses().isEmpty() ? "(no address)" : String.join(", ", name.addresses())) + " (ttl "
                        + name.ttlSeconds() + " s)"
                        + (name.rule().isEmpty() ? "" : ", " + name.rule()));
            }
            for (DnsNamesView.Server server : names.servers()) {
                out.println("  " + server.server() + " " + printer.state(server.state())
                        + (server.detail().isEmpty() ? "" : ": " + server.detail()));
            }
        }
    }
}
