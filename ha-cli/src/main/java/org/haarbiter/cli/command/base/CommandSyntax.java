package org.haarbiter.cli.command.base;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine.Model.ArgGroupSpec;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Formats commands and arguments for the help, the manual pages and usage errors. Stateless. */
public final class CommandSyntax {
    private CommandSyntax() {}

    /** The command's name with its parameters and required options. */
    public static String synopsis(CommandSpec command) {
        List<String> parts = new ArrayList<>(List.of(command.qualifiedName()));
        if (!command.subcommands().isEmpty()) {
            parts.add(command.userObject() instanceof ArbiterCommand ? "[COMMAND]" : "COMMAND");
        }
        for (ArgSpec parameter : command.positionalParameters()) {
            if (parameter.group() == null) {
                String label = parameter.paramLabel() + (parameter.isMultiValue() ? "..." : "");
                parts.add(parameter.arity().min() == 0 ? "[" + label + "]" : label);
            }
        }
        for (ArgGroupSpec group : command.argGroups()) {
            if (group.multiplicity().min() > 0) {
                parts.add(group.args().stream().map(CommandSyntax::usage).collect(Collectors.joining(" | ", "(", ")")));
            }
        }
        for (OptionSpec option : command.options()) {
            if (option.group() == null && option.required()) {
                parts.add(usage(option));
            }
        }
        parts.add("[OPTIONS]");
        return String.join(" ", parts);
    }

    /** How an argument is given: {@code GROUP}, {@code --yes} or {@code --reason TEXT}. */
    static String usage(ArgSpec argument) {
        return argument instanceof OptionSpec option ? option.longestName() + value(option) : argument.paramLabel();
    }

    /** An argument with all of its names, such as {@code -o, --output FORMAT} or {@code --wait, --no-wait}. */
    public static String term(ArgSpec argument) {
        if (!(argument instanceof OptionSpec option)) {
            return argument.paramLabel();
        }
        return String.join(", ", option.names())
                + (option.negatable() ? ", --no-" + option.longestName().substring(2) : "")
                + value(option);
    }

    private static String value(OptionSpec option) {
        return option.arity().max() == 0 ? "" : " " + option.paramLabel();
    }
}
