package org.haarbiter.cli.command.switching;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.output.SiteLossPrinter;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.PlanView;
import org.haarbiter.common.api.SiteLossView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "plan",
        description = {
            "Shows what a switch would do, without changing anything. Lists the eligible and ineligible"
                    + " candidates, data loss, DNS changes, and the expected duration. Exits with 1 if"
                    + " the switch would be rejected.",
            "Save the output of -o yaml or json to execute the plan later, with the option --plan of"
                    + " hactl switchover or hactl failover.",
            "With --lose-site, shows what the loss of a site would do to the masters and to every group, and exits with 1 if"
                    + " the writes of a group would stop."
        })
public final class PlanCommand extends ArbiterCommand {
    @Parameters(paramLabel = "GROUP", arity = "0..1", description = "The group's name. Required without --lose-site.")
    private String group = "";

    @Option(
            names = "--to",
            paramLabel = "MEMBER",
            description = "The member to promote (default: the best eligible replica).")
    private String to = "";

    @Option(names = "--failover", description = "Plan a failover even if the primary is healthy.")
    private boolean failover;

    @Option(
            names = "--lose-site",
            paramLabel = "SITE",
            description = "Predict the loss of this site for the whole fleet.")
    private String lostSite = "";

    @Override
    protected int run(Clusters clusters) throws CliException {
        if (lostSite.isEmpty() && group.isEmpty()) {
            throw new CliException(ExitCode.USAGE, "nothing to plan: give a GROUP, or --lose-site SITE");
        }
        if (!lostSite.isEmpty() && !(group.isEmpty() && to.isEmpty() && !failover)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--lose-site covers the whole fleet, and takes no GROUP, --to or --failover (hactl why GROUP has one group's forecast)");
        }
        return super.run(clusters);
    }

    @Override
    protected int run(AdminClient client) throws CliException {
        return lostSite.isEmpty() ? planSwitch(client) : planSiteLoss(client);
    }

    private int planSiteLoss(AdminClient client) throws CliException {
        String body = client.get("/v1/sites/" + urlEncode(lostSite) + "/loss");
        SiteLossView view = client.read(body, SiteLossView.class);
        if (hactl().isMachineOutput()) {
            hactl().print(body);
        } else {
            SiteLossPrinter.print(out(), hactl().printer(), view);
        }
        return view.groups().stream().anyMatch(forecast -> forecast.outcome().equals("stops"))
                ? ExitCode.REJECTED
                : ExitCode.OK;
    }

    private int planSwitch(AdminClient client) throws CliException {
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
