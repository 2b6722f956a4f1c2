package org.haarbiter.cli.command;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.haarbiter.cli.command.base.CommandSyntax;
import org.haarbiter.cli.output.TablePrinter;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Formats the help of one command for an 80-column terminal. Picocli's own layout cannot group commands, repeats the
 * global options for every command, and breaks lines inside file names and options. Each instance formats one page.
 */
final class HelpFormatter {
    private static final int COLUMNS = 80;

    /** A longer term gets a line of its own, so that it does not narrow the descriptions of the others. */
    private static final int MAX_TERM_WIDTH = 24;

    private final TablePrinter printer;
    private final StringBuilder text = new StringBuilder();

    HelpFormatter(TablePrinter printer) {
        this.printer = printer;
    }

    /** The help of a command; for the root command, which must have all subcommands loaded, the overview. */
    String format(CommandSpec command) {
        wrap("Usage: ", CommandSyntax.synopsis(command));
        for (String paragraph : command.usageMessage().description()) {
            text.append('\n');
            wrap("", paragraph);
        }
        if (command.parent() == null) {
            overview(command);
        } else {
            commands("Commands", command, List.copyOf(command.subcommands().keySet()));
            arguments("Arguments", command.positionalParameters());
            arguments("Options", ownOptions(command));
            text.append("\nRun 'hactl help' for the global options and the exit codes.\n");
        }
        return text.toString();
    }

    private void overview(CommandSpec root) {
        for (Hactl.Category category : Hactl.CATEGORIES) {
            commands(
                    category.title(),
                    root,
                    category.commands().stream().map(Hactl::commandName).toList());
        }
        arguments("Global options", root.options());
        section("Exit codes", root.usageMessage().exitCodeList(), 0);
        text.append("\nRun 'hactl help COMMAND' for the arguments and options of a command.\n");
    }

    private void commands(String heading, CommandSpec parent, List<String> names) {
        Map<String, String> rows = new LinkedHashMap<>();
        for (String name : names) {
            rows.put(
                    name,
                    summary(Objects.requireNonNull(parent.subcommands().get(name))
                            .getCommandSpec()));
        }
        section(heading, rows, width(parent.subcommands()));
    }

    private void arguments(String heading, List<? extends ArgSpec> arguments) {
        Map<String, String> rows = new LinkedHashMap<>();
        arguments.forEach(argument -> rows.put(CommandSyntax.term(argument), String.join(" ", argument.description())));
        section(heading, rows, 0);
    }

    private void section(String heading, Map<String, String> rows, int minTermWidth) {
        if (rows.isEmpty()) {
            return;
        }
        text.append('\n').append(printer.bold(heading + ":")).append('\n');
        int width = Math.max(minTermWidth, width(rows));
        rows.forEach((term, description) -> {
            boolean ownLine = term.length() > width;
            if (ownLine) {
                text.append("  ").append(term).append('\n');
            }
            wrap("  " + TablePrinter.padRight(ownLine ? "" : term, width + 2), description);
        });
    }

    private static int width(Map<String, ?> rows) {
        return Math.min(
                MAX_TERM_WIDTH,
                rows.keySet().stream().mapToInt(String::length).max().orElse(0));
    }

    /** Appends the prefix and the words. Continuation lines are indented by the length of the prefix. */
    private void wrap(String prefix, String words) {
        text.append(prefix);
        int column = prefix.length();
        for (String word : words.split(" ", -1)) {
            if (column > prefix.length()) {
                boolean fits = column + 1 + word.length() <= COLUMNS;
                text.append(fits ? " " : "\n" + " ".repeat(prefix.length()));
                column = fits ? column + 1 : prefix.length();
            }
            text.append(word);
            column += word.length();
        }
        text.append('\n');
    }

    /** The first sentence of the command's description, without the full stop. */
    static String summary(CommandSpec command) {
        String description = String.join(" ", command.usageMessage().description()) + " ";
        return description.substring(0, description.indexOf(". "));
    }

    /** The options that are not global. */
    static List<OptionSpec> ownOptions(CommandSpec command) {
        return command.options().stream().filter(option -> !option.inherited()).toList();
    }
}
