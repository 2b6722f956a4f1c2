package org.haarbiter.cli.command;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.PlanView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "plan",
        description = {
            "Shows what a switch would do, without changing anything. Lists the eligible and ineligible"
                    + " candidates, data loss, DNS changes, and the duration of earlier switches. Exits with 1 if"
                    + " the switch would be rejected.",
            "Save the output of -o yaml or json to execute the plan later, with the option --plan of"
                    + " hactl switchover or hactl failover."
        })
final class PlanCommand extends ArbiterCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Option(
            names = "--to",
            paramLabel = "MEMBER",
            description = "The member to promote (default: the best eligible replica).")
    private String to = "";

    @Option(names = "--failover", description = "Plan a failover even if the primary is healthy.")
    private boolean failover;

    @Override
    int run(AdminClient client) throws CliException {
        String body = client.get("/v1/groups/" + urlEncode(group) + "/plan?kind="
                + (failover ? "failover" : "switchover") + (to.isEmpty() ? "" : "&to=" + urlEncode(to)));
        PlanView plan = client.read(body, PlanView.class);
        if (hactl().isMachineOutput()) {
            hactl().print(body);
        } else {
            print(plan);
        }
        return plan.accepted() ? ExitCode.OK : ExitCode.REJECTED;
    }

    private void print(PlanView plan) {
        TablePrinter printer = hactl().printer();
        out().println(printer.bold("Group " + plan.group() + ", epoch " + plan.epoch() + ": " + plan.kind() + " from "
                        + plan.primary() + (plan.to().isEmpty() ? "" : " to " + plan.to()))
                + (plan.accepted() ? "" : ": " + printer.problem("rejected: " + plan.message())));
        if (plan.accepted()) {
            out().println("  Data loss: " + plan.loss());
            out().println("  Outage:    " + plan.outage().description());
            plan.warnings().forEach(warning -> out().println("  Warning:   " + printer.problem(warning)));
            for (PlanView.DnsChange name : plan.dnsChanges()) {
                out().println("  DNS:       " + name.name() + ": " + addresses(name.before()) + " -> "
                        + addresses(name.after()));
            }
        }
        List<List<String>> rows = new ArrayList<>();
        for (PlanView.Candidate candidate : plan.candidates()) {
            rows.add(List.of(
                    candidate.member(),
                    candidate.site(),
                    candidate.address(),
                    candidate.eligible() ? candidate.electable() ? "yes" : "with --to" : "no",
                    Objects.toString(candidate.missing(), "?"),
                    candidate.ineligibleReason().isEmpty() ? "-" : candidate.ineligibleReason()));
        }
        out().print(printer.table(List.of("CANDIDATE", "SITE", "ADDRESS", "ELIGIBLE", "MISSING", "REASON"), rows));
    }

    private static String addresses(List<String> addresses) {
        return addresses.isEmpty() ? "(no address)" : String.join(", ", addresses);
    }
}
