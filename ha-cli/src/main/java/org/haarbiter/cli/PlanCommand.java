package org.haarbiter.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.haarbiter.common.api.PlanView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "plan",
        description = {
            "What a switch of a group would do now, with nothing done: who could take over and who not, what would be lost, which DNS"
                    + " names would change, and how long it took before. Ends with 1 where it would be refused. With -o json or"
                    + " yaml it can be saved, and carried out by hactl apply."
        })
final class PlanCommand extends ArbiterCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Option(
            names = "--to",
            paramLabel = "MEMBER",
            description = "Who is to take over (default: the best electable replica).")
    private String to = "";

    @Option(
            names = "--failover",
            description = "Plan what hactl failover would do (default: only where the primary isn't well).")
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
                + (plan.accepted() ? "" : ": " + printer.problem("refused: " + plan.message())));
        if (plan.accepted()) {
            out().println("  Lost:     " + plan.loss());
            out().println("  Expected: " + plan.outage().description());
            for (PlanView.DnsChange name : plan.dnsChanges()) {
                out().println("  DNS:      " + name.name() + ": " + addresses(name.before()) + " -> "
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
        out().print(printer.table(List.of("CANDIDATE", "SITE", "ADDRESS", "CAN", "LACKS", "WHY NOT"), rows));
    }

    private static String addresses(List<String> addresses) {
        return addresses.isEmpty() ? "nowhere" : String.join(", ", addresses);
    }
}
