package org.haarbiter.cli.command.base;

import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.settings.TypoSuggester;
import picocli.CommandLine.MaxValuesExceededException;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.MutuallyExclusiveArgsException;
import picocli.CommandLine.OverwrittenOptionException;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Translates picocli's parser errors into one-line errors with {@link ExitCode#USAGE}, worded like all others. */
public final class UsageErrors {
    private UsageErrors() {}

    public static CliException of(ParameterException error) {
        CommandSpec command = error.getCommandLine().getCommandSpec();
        if (error instanceof UnmatchedArgumentException unmatched
                && !unmatched.getUnmatched().isEmpty()) {
            String argument = unmatched.getUnmatched().get(0);
            if (unmatched.isUnknownOption()) {
                List<String> options =
                        command.options().stream().map(OptionSpec::longestName).toList();
                return unknown("option", argument.split("=", 2)[0], options, command);
            }
            return command.subcommands().isEmpty() || command.userObject() instanceof ArbiterCommand
                    ? withUsage(command, "unexpected argument '" + argument + "'")
                    : unknownCommand(command, argument);
        }
        if (error instanceof MissingParameterException missing) {
            // The members of an argument group are alternatives.
            boolean alternatives = missing.getMissing().size() > 1
                    && missing.getMissing().stream().allMatch(argument -> argument.group() != null);
            return withUsage(command, "missing " + join(missing.getMissing(), alternatives ? " or " : " and "));
        }
        if (error instanceof OverwrittenOptionException overwritten) {
            return new CliException(ExitCode.USAGE, name(overwritten.getOverwritten()) + " is given more than once");
        }
        if ((error instanceof MutuallyExclusiveArgsException || error instanceof MaxValuesExceededException)
                && command.argGroups().size() == 1) {
            return withUsage(
                    command,
                    "give only one of " + join(command.argGroups().get(0).args(), ", "));
        }
        ArgSpec argument = error.getArgSpec();
        if (argument != null && error.getValue() != null) {
            return new CliException(
                    ExitCode.USAGE,
                    name(argument) + ": '" + error.getValue() + "' (must be " + expected(argument) + ")");
        }
        return withUsage(command, String.valueOf(error.getMessage()));
    }

    public static CliException unknownCommand(CommandSpec parent, String name) {
        return unknown("command", name, parent.subcommands().keySet(), parent);
    }

    /** An error followed by the command's synopsis. */
    public static CliException withUsage(CommandSpec command, String message) {
        return new CliException(ExitCode.USAGE, message + " (usage: " + CommandSyntax.synopsis(command) + ")");
    }

    private static CliException unknown(String kind, String name, Collection<String> known, CommandSpec command) {
        String nearest = TypoSuggester.nearest(name, known);
        String help = command.root().name() + " help"
                + command.qualifiedName().substring(command.root().name().length());
        return new CliException(
                ExitCode.USAGE,
                "unknown " + kind + " '" + name + "' (" + (nearest == null ? "" : "did you mean '" + nearest + "'? ")
                        + "see '" + help + "')");
    }

    private static String expected(ArgSpec argument) {
        Class<?> type = argument.auxiliaryTypes()[0];
        if (type.isEnum()) {
            return "one of "
                    + Arrays.stream(type.getEnumConstants())
                            .map(String::valueOf)
                            .collect(Collectors.joining(", "));
        }
        if (List.of(int.class, long.class, Long.class).contains(type)) {
            return "a whole number";
        }
        if (type == double.class) {
            return "a number";
        }
        return type == boolean.class ? "true or false" : "a valid " + argument.paramLabel();
    }

    private static String name(ArgSpec argument) {
        return argument instanceof OptionSpec option ? option.longestName() : argument.paramLabel();
    }

    private static String join(Collection<ArgSpec> arguments, String separator) {
        return arguments.stream().map(CommandSyntax::usage).collect(Collectors.joining(separator));
    }
}
