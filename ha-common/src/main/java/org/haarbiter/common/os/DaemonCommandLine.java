package org.haarbiter.common.os;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Parses the command line of {@code ha-agent} and {@code ha-master}: {@code [COMMAND] --config FILE [FLAG] [OPERAND]},
 * in any order, or a request for help or the version. It does not use picocli, whose reflection would add to every
 * start of the agent and of its stop hook, which has one second to fence a server. Immutable.
 */
public final class DaemonCommandLine {
    /** The exit code for an invalid command line or invalid settings, as in {@code hactl}. */
    public static final int EXIT_USAGE = 2;

    /**
     * The syntax of one command.
     *
     * @param name empty for the command that runs the daemon
     * @param flag its option without a value, such as {@code --dry-run}; null for none
     * @param operand the name of its required file argument, such as {@code BACKUP}; null for none
     */
    public record Syntax(
            String name, @Nullable String flag, @Nullable String operand) {}

    /** The result of parsing. */
    public sealed interface Invocation {}

    /**
     * A command to run.
     *
     * @param command one of the names in the syntax; empty to run the daemon
     * @param flag whether the command's flag was given
     * @param operand null if the command takes none
     */
    public record Run(
            String command,
            Path config,
            boolean flag,
            @Nullable Path operand) implements Invocation {}

    /** The help, the version or a usage error, after which the process exits with this code. */
    public record Exit(int code, String text) implements Invocation {
        /** Prints the text, to standard error if it is an error. */
        public void print() {
            (code == 0 ? System.out : System.err).print(text);
        }
    }

    private static final String CONFIG = "--config";
    private static final Syntax DAEMON = new Syntax("", null, null);

    private final String program;
    private final String help;
    private final List<Syntax> commands;

    /**
     * Describes a program.
     *
     * @param help the text for {@code --help}, with a final line break
     * @param commands all commands except {@code help}, {@code version} and running the daemon
     */
    public DaemonCommandLine(String program, String help, Syntax... commands) {
        this.program = program;
        this.help = help;
        this.commands = List.of(commands);
    }

    /** Parses the arguments without printing anything. */
    public Invocation parse(String... arguments) {
        String config = null;
        List<String> flags = new ArrayList<>();
        List<String> words = new ArrayList<>();
        for (Iterator<String> remaining = List.of(arguments).iterator(); remaining.hasNext(); ) {
            String argument = remaining.next();
            if (!argument.equals(CONFIG)) {
                (argument.startsWith("-") ? flags : words).add(argument);
            } else if (config != null) {
                return error(CONFIG + " is given more than once");
            } else if (remaining.hasNext()) {
                config = remaining.next();
            } else {
                return error(CONFIG + " requires a value, the path of the settings");
            }
        }
        String name = words.isEmpty() ? "" : words.remove(0);
        if (name.equals("help") || flags.contains("--help") || flags.contains("-h")) {
            return new Exit(0, help);
        }
        if (name.equals("version") || flags.contains("--version") || flags.contains("-V")) {
            return new Exit(0, program + " " + BuildVersion.VERSION + "\n");
        }
        Syntax syntax = find(name);
        if (syntax == null) {
            List<String> names = commands.stream().map(Syntax::name).toList();
            return error("unknown command '" + name + "'", "must be " + String.join(", ", names) + ", help or version");
        }
        for (String flag : flags) {
            if (!flag.equals(syntax.flag())) {
                return error(
                        "unknown option '" + flag + "'",
                        "must be " + CONFIG + " FILE" + (syntax.flag() == null ? "" : " or " + syntax.flag()));
            }
        }
        int operands = syntax.operand() == null ? 0 : 1;
        if (words.size() > operands) {
            return error("unexpected argument '" + words.get(operands) + "'");
        }
        if (config == null || words.size() < operands) {
            return error("missing " + (config == null ? CONFIG + " FILE" : Objects.requireNonNull(syntax.operand())));
        }
        return new Run(name, Path.of(config), !flags.isEmpty(), operands == 0 ? null : Path.of(words.get(0)));
    }

    private @Nullable Syntax find(String name) {
        for (Syntax command : commands) {
            if (command.name().equals(name)) {
                return command;
            }
        }
        return name.isEmpty() ? DAEMON : null;
    }

    private Exit error(String message) {
        return error(message, "see '" + program + " help'");
    }

    /** A usage error in the form that {@code hactl} uses. */
    private Exit error(String message, String hint) {
        return new Exit(EXIT_USAGE, program + ": " + message + " (" + hint + ")\n");
    }
}
