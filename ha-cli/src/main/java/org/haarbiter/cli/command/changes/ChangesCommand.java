package org.haarbiter.cli.command.changes;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.io.PrintWriter;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.DurationParser;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.ChangeView;
import org.haarbiter.common.api.ChangesView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "changes",
        description = "Lists who changed what, when and why. Shows the operators' changes with the values before and"
                + " after, and release markers, newest first. For automatic actions, see hactl log.")
public final class ChangesCommand extends ArbiterCommand {
    private static final int MAX_LIMIT = 1_000;

    @Parameters(
            paramLabel = "GROUP",
            arity = "0..1",
            description = "Only changes of this database group or endpoint group, and markers without a group.")
    private @Nullable String group;

    @Option(
            names = "--limit",
            paramLabel = "N",
            defaultValue = "20",
            description = "The maximum number of changes to show (default: ${DEFAULT-VALUE}).")
    private int limit;

    @Option(
            names = "--since",
            paramLabel = "DURATION",
            description = "Only changes within this duration: 90s, 15m, 12h, 7d.")
    private @Nullable String since;

    @Option(
            names = "--actor",
            paramLabel = "NAME",
            description = "Only changes by an operator whose name contains this text.")
    private @Nullable String actor;

    @Override
    protected int run(AdminClient client) throws CliException {
        if (limit < 1 || limit > MAX_LIMIT) {
            throw new CliException(ExitCode.USAGE, "--limit: " + limit + " (must be 1 to " + MAX_LIMIT + ")");
        }
        long sinceMillis = since == null
                ? 0
                : Math.max(0, System.currentTimeMillis() - DurationParser.parseMillis("--since", since));
        String path = "/v1/changes?limit=" + limit + "&since=" + sinceMillis
                + (group == null ? "" : "&group=" + urlEncode(group))
                + (actor == null ? "" : "&actor=" + urlEncode(actor));
        return show(client, path, ChangesView.class, this::print);
    }

    private void print(ChangesView view) {
        for (ChangeView change : view.changes()) {
            out().println(hactl().printer().bold(heading(change)));
            if (change.values().isEmpty()) {
                out().println("    " + change.summary());
            }
            printValues(out(), change, false);
        }
        if (view.changes().isEmpty()) {
            out().println("No changes");
        }
        if (view.hasMore()) {
            out().println("There are older changes (--limit shows more)");
        } else if (view.oldestId() > 1) {
            out().println("Changes before " + view.oldestId() + " are only in the audit log (hactl log)");
        }
    }

    /** One line with the ID, the time, the command, the operator and the reason. */
    static String heading(ChangeView change) {
        return change.id() + "  " + TablePrinter.dateTime(change.timestampMillis()) + "  " + change.command()
                + (change.undo().undoes() == 0 ? "" : " " + change.undo().undoes())
                + (change.group().isEmpty() ? "" : " " + change.group())
                + (change.outcome().equals("applied") ? "" : " (" + change.outcome() + ")")
                + " by " + change.actor() + ": " + change.reason();
    }

    /** Prints the changed values, or with {@code reversed} those of the change's undo. */
    static void printValues(PrintWriter out, ChangeView change, boolean reversed) {
        if (!change.values().isEmpty()) {
            out.println("    " + change.subject());
        }
        for (ChangeView.ChangedValue value : change.values()) {
            out.println("      " + value.name() + ": " + orNone(reversed ? value.after() : value.before()) + " -> "
                    + orNone(reversed ? value.before() : value.after()));
        }
    }

    private static String orNone(String value) {
        return value.isEmpty() ? "(none)" : value;
    }
}
