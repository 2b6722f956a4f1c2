package org.haarbiter.cli.command.groups;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.PolicyPatch;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "topology",
        description = "Shows a group's replication tree. Members that are not in the primary's tree are listed last.")
public final class TopologyCommand extends ArbiterCommand {
    private static final String INDENT = "  ";

    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Override
    protected int run(AdminClient client) throws CliException {
        return show(client, "/v1/groups/" + urlEncode(group), GroupView.class, this::print);
    }

    private void print(GroupView view) {
        TablePrinter printer = hactl().printer();
        out().println(printer.bold("Group " + view.name()) + ": " + printer.state(view.state())
                + (view.epoch() == 0
                        ? ""
                        : ", epoch " + view.epoch() + ", " + view.guarantees().durability()));
        List<List<String>> rows = new ArrayList<>();
        TreeSet<String> visited = new TreeSet<>();
        for (MemberView member : view.members()) {
            if (member.name().equals(view.primary())) {
                addSubtree(view, member, 0, rows, visited);
            }
        }
        int primaryTreeSize = rows.size();
        // Add the roots of other trees, then the members of replication cycles.
        for (MemberView member : view.members()) {
            if (sourceOf(view, member) == null) {
                addSubtree(view, member, 0, rows, visited);
            }
        }
        for (MemberView member : view.members()) {
            addSubtree(view, member, 0, rows, visited);
        }
        out().print(printer.table(List.of("MEMBER", "SITE", "ADDRESS", "ROLE", "STATE", "REPLICATION", "LAG"), rows));
        List<String> priorities = view.members().stream()
                .filter(member -> member.promotionPriority() != PolicyPatch.DEFAULT_PROMOTION_PRIORITY)
                .map(member -> member.name() + "=" + member.promotionPriority())
                .toList();
        if (!priorities.isEmpty()) {
            out().println("Promotion priorities (lowest first, default 100, 0 never): "
                    + String.join(", ", priorities));
        }
        if (primaryTreeSize > 0 && primaryTreeSize < rows.size()) {
            out().println((rows.size() - primaryTreeSize) + " of " + rows.size()
                    + " are not in the replication tree of the primary, " + view.primary());
        }
    }

    private static void addSubtree(
            GroupView view, MemberView member, int depth, List<List<String>> rows, TreeSet<String> visited) {
        if (!visited.add(member.name())) {
            return;
        }
        rows.add(List.of(
                (depth == 0 ? "" : INDENT.repeat(depth - 1) + "+ ") + member.name(),
                TablePrinter.orDash(member.site()),
                TablePrinter.orDash(member.address()),
                member.role(),
                member.state(),
                replication(member),
                TablePrinter.duration(member.replication().lagMillis())));
        for (MemberView other : view.members()) {
            MemberView source = sourceOf(view, other);
            if (source != null && source.name().equals(member.name())) {
                addSubtree(view, other, depth + 1, rows, visited);
            }
        }
    }

    private static String replication(MemberView member) {
        if (member.replication().source().isEmpty()) {
            return "-";
        }
        if (member.state().equals("unreachable")) {
            return "?";
        }
        return member.replication().receiving()
                ? member.replication().applying() ? "receiving, applying" : "receiving, not applying"
                : member.replication().applying() ? "not receiving, applying" : "stopped";
    }

    private static @Nullable MemberView sourceOf(GroupView view, MemberView member) {
        return view.members().stream()
                .filter(other -> !member.replication().source().isEmpty()
                        && !other.name().equals(member.name())
                        && (other.address().equals(member.replication().source())
                                || other.name().equals(member.replication().source())))
                .findFirst()
                .orElse(null);
    }
}
