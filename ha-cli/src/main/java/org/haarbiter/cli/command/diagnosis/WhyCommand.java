package org.haarbiter.cli.command.diagnosis;

import static org.haarbiter.cli.client.AdminClient.urlEncode;
import static org.haarbiter.cli.output.TablePrinter.padRight;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.TimeParser;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.report.OutageFormat;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "why",
        description = "Explains why a group is or is not failing over. Shows the group's problems, its guarantees,"
                + " and the failover rule that fires or blocks.")
public final class WhyCommand extends ArbiterCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Option(
            names = "--rules",
            description = "Show the result and the description of every rule, including the skipped ones.")
    private boolean rules;

    @Override
    protected int run(AdminClient client) throws CliException {
        return show(client, "/v1/groups/" + urlEncode(group) + "/why", WhyView.class, this::print);
    }

    private static String describeLastSwitch(WhyView view) {
        WhyView.CompletedSwitch last = view.lastSuccessfulSwitch();
        return last == null
                ? "no successful switch within the last year: no other member has taken over (test with hactl drill "
                        + view.group() + " --reason ...)"
                : "last successful switch " + TimeParser.format(last.timestampMillis()) + ": " + last.to()
                        + " took over from "
                        + last.from() + " after " + OutageFormat.summary(last.outage()) + "; " + last.kind()
                        + (last.drill() ? " (drill)" : "") + " by " + last.actor();
    }

    private void print(WhyView view) {
        TablePrinter printer = hactl().printer();
        out().println(printer.bold("Group " + view.group()) + ": " + printer.state(view.state()));
        out().println(view.summary());
        out().println();
        hactl().problemPrinter().print(view.problems());
        if (!view.guarantees().isEmpty()) {
            out().println(printer.bold("GUARANTEES"));
            for (WhyView.Guarantee guarantee : view.guarantees()) {
                out().println("  - " + guarantee.failure() + ": " + (guarantee.survived() ? "survived" : "not survived")
                        + (guarantee.warning() ? " (warning)" : "") + "; loses " + guarantee.loss());
                out().println("      " + guarantee.detail());
            }
            out().println("  - " + describeLastSwitch(view));
        }
        if (!view.stats().isEmpty()) {
            out().println();
            out().println(printer.bold("POSITIONS"));
            view.stats().forEach(message -> out().println("  - " + message));
        }
        out().println();
        if (rules) {
            printRules(view);
        } else {
            out().println("Run 'hactl why " + view.group() + " --rules' for the result of every rule.");
        }
    }

    private void printRules(WhyView view) {
        TablePrinter printer = hactl().printer();
        out().println(printer.bold("RULES")
                + ", in evaluation order; evaluation stops at the first rule that fires or blocks");
        int width = view.rules().stream().mapToInt(r -> r.rule().length()).max().orElse(0);
        for (WhyView.RuleView rule : view.rules()) {
            out().println("  " + padRight(rule.rule(), width) + "  " + printer.state(padRight(rule.outcome(), 9)) + "  "
                    + rule.message());
            out().println("  " + padRight("", width) + "  " + rule.description());
        }
    }
}
