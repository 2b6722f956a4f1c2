package org.haarbiter.cli;

import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.IVersionProvider;
import picocli.CommandLine.Model.ArgGroupSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;

/** The command line of the arbiter. Its commands are in {@link #COMMANDS}. */
@Command(
        name = "hactl",
        mixinStandardHelpOptions = true,
        scope = ScopeType.INHERIT,
        versionProvider = Hactl.Version.class,
        sortOptions = false,
        description = "Asks and commands the HA Arbiter.",
        exitCodeListHeading = "%nExit codes:%n",
        exitCodeList = {
            "0:done",
            "1:refused by the arbiter, the switch ended in another way than was asked for, or DNS names differ (dns diff)",
            "2:the command line or the settings are wrong",
            "3:no master can be reached, or not the Sentinel that is to be read",
            "4:masters answer, and there is no leader",
            "5:no such group, member, master, switch or problem code",
            "6:sent, and not known to be complete in time",
            "7:not allowed: the masters don't know who you are, or your role is too low",
            "8:hactl check found problems, and the worst is a warning",
            "9:hactl check found a critical problem"
        })
public final class Hactl implements Runnable {

    /**
     * The command classes, in the order of the help. A command's name is that of its class, without "Command". Picocli reads a
     * command's annotations by reflection, which for all commands takes longer than anything else that hactl does. So only the
     * commands named on the command line are read.
     */
    private static final List<Class<?>> COMMANDS = List.of(
            StatusCommand.class,
            WatchCommand.class,
            TopologyCommand.class,
            GroupCommand.class,
            MemberCommand.class,
            ClassCommand.class,
            DnsCommand.class,
            EndpointCommand.class,
            ImportCommand.class,
            WhyCommand.class,
            CheckCommand.class,
            ExplainCommand.class,
            LogCommand.class,
            ReportCommand.class,
            PlanCommand.class,
            ApplyCommand.class,
            PromoteCommand.class,
            SwitchoverCommand.class,
            FailoverCommand.class,
            DemoteCommand.class,
            DrillCommand.class,
            FenceCommand.class,
            UnfenceCommand.class,
            RebuildCommand.class,
            AckCommand.class,
            NoteCommand.class,
            PauseCommand.class,
            ResumeCommand.class,
            DowntimeCommand.class,
            EvacuateCommand.class,
            ReturnCommand.class,
            MasterCommand.class,
            BackupCommand.class,
            CompletionCommand.class);

    /** How answers are written. */
    enum Output {
        /** For people. */
        table,
        /** The API's own answer: one JSON object. */
        json,
        /** The API's own answer as YAML, one document for each object. */
        yaml,
        /** A page for a browser. */
        html
    }

    /** The build's version. */
    static final class Version implements IVersionProvider {
        @Override
        public String[] getVersion() throws IOException {
            Properties properties = new Properties();
            try (InputStream in = Hactl.class.getResourceAsStream("hactl.properties")) {
                if (in != null) {
                    properties.load(in);
                }
            }
            return new String[] {"hactl " + properties.getProperty("version", "of unknown version")};
        }
    }

    private final Surroundings surroundings;

    @Option(
            names = "--masters",
            scope = ScopeType.INHERIT,
            paramLabel = "HOST:PORT,...",
            description = "The masters' admin addresses; otherwise $HA_MASTERS, ~/.config/ha-arbiter/hactl.yaml or"
                    + " /etc/ha-arbiter/hactl.yaml.")
    private @Nullable String masters;

    @Option(
            names = "--cluster",
            scope = ScopeType.INHERIT,
            paramLabel = "NAME",
            description = "One of that file's 'clusters'; otherwise $HA_CLUSTER, or the one that has the group.")
    private @Nullable String cluster;

    @Option(
            names = "--ca",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description =
                    "Who issues the masters' certificates: HTTPS; otherwise $HA_CA or 'ca' of that file; without it plain"
                            + " HTTP.")
    private @Nullable Path ca;

    @Option(
            names = "--cert",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description = "Your certificate; otherwise $HA_CERT or 'certificate' of that file.")
    private @Nullable Path certificate;

    @Option(
            names = "--key",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description = "Its key, readable by you alone; otherwise $HA_KEY or 'key' of that file.")
    private @Nullable Path key;

    @Option(
            names = "--token-file",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description =
                    "What holds your token, readable by you alone; otherwise $HA_TOKEN_FILE or 'token-file' of that"
                            + " file.")
    private @Nullable Path tokenFile;

    @Option(
            names = "--timeout",
            scope = ScopeType.INHERIT,
            paramLabel = "SECONDS",
            defaultValue = "10",
            description = "The longest to wait for an answer (default: ${DEFAULT-VALUE}).")
    private double timeoutSeconds;

    @Option(
            names = {"-o", "--output"},
            scope = ScopeType.INHERIT,
            paramLabel = "FORMAT",
            defaultValue = "table",
            description = "${COMPLETION-CANDIDATES} (default: ${DEFAULT-VALUE}); html is for hactl report.")
    private Output output = Output.table;

    @Option(names = "--no-color", scope = ScopeType.INHERIT, description = "No colours, even on a terminal.")
    private boolean noColor;

    @Spec
    private @Nullable CommandSpec spec;

    Hactl(Surroundings surroundings) {
        this.surroundings = surroundings;
    }

    /** Ends the process with the command's exit code. */
    public static void main(String[] arguments) {
        System.exit(run(Surroundings.ofProcess(), arguments));
    }

    /** Runs one command and returns its exit code. */
    static int run(Surroundings surroundings, String... arguments) {
        List<String> words = List.of(arguments);
        List<Class<?>> named =
                COMMANDS.stream().filter(type -> words.contains(name(type))).toList();
        Hactl hactl = new Hactl(surroundings);
        CommandLine commandLine = hactl.commandLine(named.isEmpty() ? COMMANDS : named);
        if (!named.isEmpty()) {
            // The usage and the guess at what was meant are made of all commands.
            commandLine.setParameterExceptionHandler((exception, given) ->
                    new Hactl(surroundings).commandLine(COMMANDS).execute(given));
        }
        int code = commandLine.execute(arguments);
        surroundings.out().flush();
        surroundings.err().flush();
        return code;
    }

    /** The word that a command is called by. */
    static String name(Class<?> command) {
        return command.getSimpleName().replace("Command", "").toLowerCase(Locale.ROOT);
    }

    /** A command line parser with all commands. */
    CommandLine commandLine() {
        return commandLine(COMMANDS);
    }

    private CommandLine commandLine(List<Class<?>> commands) {
        CommandLine commandLine = new CommandLine(this);
        commands.forEach(commandLine::addSubcommand);
        commandLine.setOut(surroundings.out());
        commandLine.setErr(surroundings.err());
        commandLine.setColorScheme(CommandLine.Help.defaultColorScheme(
                wouldColor(surroundings) ? CommandLine.Help.Ansi.ON : CommandLine.Help.Ansi.OFF));
        commandLine.setParameterExceptionHandler((exception, given) -> misused(exception));
        commandLine.setExecutionExceptionHandler((exception, failed, parsed) -> {
            if (!(exception instanceof CliException e)) {
                throw exception;
            }
            if (forMachines() && !e.json().isEmpty()) {
                print(e.json());
            }
            surroundings.err().println("hactl: " + e.getMessage());
            return e.exitCode();
        });
        return commandLine;
    }

    /** Prints the mistake and the nearest correct usage. An operator who mistyped one word needn't read about all options. */
    private int misused(ParameterException exception) {
        PrintWriter err = surroundings.err();
        CommandLine commandLine = exception.getCommandLine();
        CommandSpec command = commandLine.getCommandSpec();
        err.println(commandLine.getColorScheme().errorText(String.valueOf(exception.getMessage())));
        boolean guessed = CommandLine.UnmatchedArgumentException.printSuggestions(exception, err);
        if (command.subcommands().isEmpty()) {
            err.println("Usage: " + form(command) + "   (" + command.qualifiedName() + " --help tells all)");
        } else if (!guessed) {
            commandLine.usage(err);
        }
        return command.exitCodeOnInvalidInput();
    }

    /** A command's short usage: its required options and its positional parameters. */
    private static String form(CommandSpec command) {
        StringBuilder form = new StringBuilder(command.qualifiedName());
        for (PositionalParamSpec each : command.positionalParameters()) {
            if (each.group() == null) {
                form.append(each.arity().min() == 0 ? " [" + each.paramLabel() + "]" : " " + each.paramLabel());
            }
        }
        for (ArgGroupSpec each : command.argGroups()) {
            if (each.multiplicity().min() > 0) {
                form.append(' ').append(each.synopsis());
            }
        }
        for (OptionSpec each : command.options()) {
            if (each.group() == null && each.required()) {
                form.append(' ').append(each.longestName()).append(' ').append(each.paramLabel());
            }
        }
        return form.toString();
    }

    @Override
    public void run() {
        CommandSpec own = spec;
        if (own != null) {
            throw new ParameterException(own.commandLine(), "which command? (see below)");
        }
    }

    private boolean wouldColor(Surroundings where) {
        return where.terminal() && !noColor && !where.environment().containsKey("NO_COLOR");
    }

    Surroundings surroundings() {
        return surroundings;
    }

    /** True if answers are the API's own, and nothing else is written to standard output. */
    boolean forMachines() {
        return output != Output.table;
    }

    boolean html() {
        return output == Output.html;
    }

    /** Prints an answer of the API in the form that was asked for. */
    void print(String json) throws CliException {
        if (output == Output.yaml) {
            surroundings.out().print(YamlText.of(json));
        } else {
            surroundings.out().println(json);
        }
    }

    Paint paint() {
        return new Paint(wouldColor(surroundings) && !forMachines());
    }

    /** All clusters of the settings, whatever {@code --cluster} says. */
    Clusters clusters() throws CliException {
        String chosen = cluster != null ? cluster : surroundings.environment().getOrDefault("HA_CLUSTER", "");
        return new Clusters(
                MastersSetting.find(new MastersSetting.Options(masters, ca, certificate, key, tokenFile), surroundings),
                chosen,
                limitMillis(),
                surroundings.err());
    }

    /** The client of the only cluster, or of the chosen one. */
    AdminClient client() throws CliException {
        return clusters().client(null);
    }

    /** The longest to wait for an answer; 100 to 3,600,000 ms. */
    int limitMillis() throws CliException {
        if (!(timeoutSeconds >= 0.1 && timeoutSeconds <= 3_600)) {
            throw new CliException(ExitCode.USAGE, "--timeout: " + timeoutSeconds + " (must be 0.1 to 3600 seconds)");
        }
        return (int) (timeoutSeconds * 1_000);
    }
}
