package org.haarbiter.cli;

import org.haarbiter.common.api.WhyView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "why", description = "What the arbiter does about a group, and what keeps it from doing more.")
final class WhyCommand extends ArbiterCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Option(names = "--rules", description = "With what each rule is for.")
    private boolean rules;

    @Override
    int run(AdminClient client) throws CliException {
        return show(client, "/v1/groups/" + urlEncode(group) + "/why", WhyView.class, this::print);
    }

    private static String describeLastSwitch(WhyView view) {
        WhyView.CompletedSwitch last = view.lastSuccessfulSwitch();
        return last == null
                ? "that a switch works wasn't proved within the last year: no other member has taken over (hactl drill "
                        + view.group() + " --reason ...)"
                : "last proved " + TimeParser.format(last.timestampMillis()) + ": " + last.to() + " took over from "
                        + last.from() + " after " + OutageFormat.summary(last.outage()) + "; " + last.kind()
                        + (last.drill() ? " (drill)" : "") + " by " + last.actor();
    }

    private void print(WhyView view) {
        TablePrinter printer = hactl().printer();
        out().println(printer.bold("Group " + view.group()) + ": " + printer.state(view.state()));
        out().println(view.summary());
        out().println();
        new ProblemPrinter(hactl()).print(view.problems());
        out().println(printer.bold("PROTECTION"));
        view.guarantees().forEach(message -> out().println("  - " + message));
        if (!view.state().equals("not-adopted")) {
            out().println("  - " + describeLastSwitch(view));
        }
        if (!view.stats().isEmpty()) {
            out().println();
            out().println(printer.bold("POSITIONS"));
            view.stats().forEach(message -> out().println("  - " + message));
        }
        out().println();
        out().println(printer.bold("RULES")
                + ", in the order in which they are asked; the first that acts or holds ends it");
        int width = view.rules().stream().mapToInt(r -> r.rule().length()).max().orElse(0);
        for (WhyView.RuleView rule : view.rules()) {
            out().println("  " + pad(rule.rule(), width) + "  " + printer.state(pad(rule.outcome(), 9)) + "  "
                    + rule.message());
            if (rules) {
                out().println("  " + pad("", width) + "  " + rule.description());
            }
        }
    }

    private static String pad(String text, int width) {
        return text + " ".repeat(Math.max(0, width - text.length()));
    }
}
