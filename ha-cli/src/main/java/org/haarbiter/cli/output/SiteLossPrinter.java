package org.haarbiter.cli.output;

import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.haarbiter.common.api.SiteLossView;
import org.haarbiter.common.api.SiteLossView.GroupForecast;

/** Prints the forecast for the loss of a site. Groups that are unaffected are only counted. Stateless. */
public final class SiteLossPrinter {
    private SiteLossPrinter() {}

    /** Prints the totals, the masters, the affected groups, and why a group would stop. */
    public static void print(PrintWriter out, TablePrinter printer, SiteLossView view) {
        Map<String, Long> totals = view.groups().stream()
                .collect(Collectors.groupingBy(GroupForecast::outcome, LinkedHashMap::new, Collectors.counting()));
        out.println(printer.bold("If site " + view.site() + " were lost now"));
        out.println("  Groups:  "
                + (totals.isEmpty()
                        ? "none"
                        : totals.entrySet().stream()
                                .map(total -> total.getKey() + " " + total.getValue())
                                .collect(Collectors.joining(", "))));
        printMasters(out, printer, view.masters());
        List<List<String>> rows = view.groups().stream()
                .filter(group -> !group.outcome().equals("unaffected"))
                .map(SiteLossPrinter::row)
                .toList();
        if (!rows.isEmpty()) {
            out.println();
            out.print(printer.table(
                    List.of("GROUP", "OUTCOME", "PRIMARY", "TO", "TO SITE", "ACKS", "MAX WAIT", "DATA LOSS"), rows));
        }
        for (GroupForecast group : view.groups()) {
            if (group.outcome().equals("stops") || group.outcome().equals("unknown")) {
                out.println();
                out.println(printer.problem(group.group() + ": " + group.reason()));
                if (!group.remedy().isEmpty()) {
                    out.println("    " + group.remedy());
                }
            }
        }
    }

    private static void printMasters(PrintWriter out, TablePrinter printer, SiteLossView.Quorum masters) {
        out.println("  Masters: " + masters.left().size() + " of " + masters.voters() + " left"
                + (masters.left().isEmpty() ? "" : " (" + String.join(", ", masters.left()) + ")") + ", "
                + (masters.kept() ? "a quorum" : printer.problem("no quorum")));
        if (!masters.withoutSite().isEmpty()) {
            out.println("  Warning: "
                    + printer.problem("masters without a 'site' in their settings are assumed to survive: "
                            + String.join(", ", masters.withoutSite())));
        }
    }

    private static List<String> row(GroupForecast group) {
        return List.of(
                group.group(),
                group.outcome(),
                TablePrinter.orDash(group.primary()),
                TablePrinter.orDash(String.join(" or ", group.candidates())),
                TablePrinter.orDash(String.join(" or ", group.toSites())),
                TablePrinter.orDash(group.acks()),
                TablePrinter.duration(group.waitMillis()),
                group.loss());
    }
}
