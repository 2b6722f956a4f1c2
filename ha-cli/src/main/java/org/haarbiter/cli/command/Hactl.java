package org.haarbiter.cli.command;

import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.ClientConfig;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.cli.output.ProblemPrinter;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.cli.output.YamlText;
import org.haarbiter.common.os.BuildVersion;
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
        description = "Inspects and controls HA Arbiter.",
        exitCodeListHeading = "%nExit codes:%n",
        exitCodeList = {
            "0:success",
            "1:rejected by the arbiter, the switch did not end as requested, or DNS records differ (dns diff)",
            "2:invalid command line or settings",
            "3:no master can be reached, or the Sentinel to import from is unreachable",
            "4:masters respond, but there is no leader",
            "5:no such group, member, master, switch or problem code",
            "6:sent, but completion was not confirmed in time",
            "7:not allowed: you are not authenticated, or lack the required role",
            "8:hactl check found problems, and the worst is a warning",
            "9:hactl check found a critical problem"
        })
public final class Hactl implements Runnable {

    /**
     * The command classes, in help order. A command's name is its class name without "Command". Picocli reads
     * annotations by reflection, and doing so for all commands would dominate hactl's run time, so only the commands
     * named on the command line are loaded.
     */
    private static final List<Class<?>> COMMANDS = List.of(
            StatusCommand.class,
            WatchCommand.class,
            TopologyCommand.class,
            GroupCommand.class,
            MemberCommand.class,
            TrafficClassCommand.class,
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
            FailbackCommand.class,
            MasterCommand.class,
            BackupCommand.class,
            CompletionCommand.class);

    /** The output format. */
    enum Output {
        /** Human-readable text. */
        table,
        /** The raw API response: one JSON object. */
        json,
        /** The API response as YAML, one document per object. */
        yaml,
        /** An HTML page. */
        html
    }

    /** The build's version. */
    static final class Version implements IVersionProvider {
        @Override
        public String[] getVersion() {
            return new String[] {"hactl " + BuildVersion.VERSION};
        }
    }

    private final CliEnvironment context;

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
            description =
                    "One of the 'clusters' in hactl.yaml; otherwise $HA_CLUSTER, or the cluster that owns the group.")
    private @Nullable String cluster;

    @Option(
            names = "--ca",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description =
                    "The CA that issues the masters' certificates, which enables HTTPS; otherwise $HA_CA or 'ca' in hactl.yaml. Without a CA, plain"
                            + " HTTP is used.")
    private @Nullable Path ca;

    @Option(
            names = "--cert",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description = "Your client certificate; otherwise $HA_CERT or 'certificate' in hactl.yaml.")
    private @Nullable Path certificate;

    @Option(
            names = "--key",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description = "The certificate's key, readable only by you; otherwise $HA_KEY or 'key' in hactl.yaml.")
    private @Nullable Path key;

    @Option(
            names = "--token-file",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description =
                    "The file with your token, readable only by you; otherwise $HA_TOKEN_FILE or 'token-file' in hactl.yaml.")
    private @Nullable Path tokenFile;

    @Option(
            names = "--timeout",
            scope = ScopeType.INHERIT,
            paramLabel = "SECONDS",
            defaultValue = "10",
            description = "The maximum time to wait for a response (default: ${DEFAULT-VALUE}).")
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

    Hactl(CliEnvironment context) {
        this.context = context;
    }

    /** Runs one command and exits with its exit code. */
    public static void main(String[] arguments) {
        System.exit(run(CliEnvironment.ofProcess(), arguments));
    }

    /** Runs one command and returns its exit code. */
    static int run(CliEnvironment context, String... arguments) {
        List<String> args = List.of(arguments);
        List<Class<?>> requested = COMMANDS.stream()
                .filter(type -> args.contains(commandName(type)))
                .toList();
        Hactl hactl = new Hactl(context);
        CommandLine commandLine = hactl.commandLine(requested.isEmpty() ? COMMANDS : requested);
        if (!requested.isEmpty()) {
            // The usage text and the suggestions need all commands.
            commandLine.setParameterExceptionHandler((exception, rawArgs) ->
                    new Hactl(context).commandLine(COMMANDS).execute(rawArgs));
        }
        int code = commandLine.execute(arguments);
        context.out().flush();
        context.err().flush();
        return code;
    }

    /** The name of a command on the command line. */
    static String commandName(Class<?> command) {
        return command.getSimpleName()
                .replace("Command", "")
                .replaceAll("(?<=.)(?=[A-Z])", "-")
                .toLowerCase(Locale.ROOT);
    }

    /** A command line parser with all commands. */
    CommandLine commandLine() {
        return commandLine(COMMANDS);
    }

    private CommandLine commandLine(List<Class<?>> commands) {
        CommandLine commandLine = new CommandLine(this);
        commands.forEach(commandLine::addSubcommand);
        commandLine.setOut(context.out());
        commandLine.setErr(context.err());
        commandLine.setColorScheme(CommandLine.Help.defaultColorScheme(
                useColor(context) ? CommandLine.Help.Ansi.ON : CommandLine.Help.Ansi.OFF));
        commandLine.setParameterExceptionHandler((exception, rawArgs) -> printUsageError(exception));
        commandLine.setExecutionExceptionHandler((exception, failedCommand, parseResult) -> {
            if (!(exception instanceof CliException e)) {
                throw exception;
            }
            if (isMachineOutput() && !e.json().isEmpty()) {
                print(e.json());
            }
            context.err().println("hactl: " + e.getMessage());
            return e.exitCode();
        });
        return commandLine;
    }

    /** Prints the error and a short usage line, so that a typo does not produce the full list of options. */
    private int printUsageError(ParameterException exception) {
        PrintWriter err = context.err();
        CommandLine commandLine = exception.getCommandLine();
        CommandSpec command = commandLine.getCommandSpec();
        err.println(commandLine.getColorScheme().errorText(String.valueOf(exception.getMessage())));
        boolean suggested = CommandLine.UnmatchedArgumentException.printSuggestions(exception, err);
        if (command.subcommands().isEmpty()) {
            err.println("Usage: " + synopsis(command) + "   (see " + command.qualifiedName() + " --help)");
        } else if (!suggested) {
            commandLine.usage(err);
        }
        return command.exitCodeOnInvalidInput();
    }

    /** A command's short usage: its required options and its positional parameters. */
    private static String synopsis(CommandSpec command) {
        StringBuilder synopsis = new StringBuilder(command.qualifiedName());
        for (PositionalParamSpec arg : command.positionalParameters()) {
            if (arg.group() == null) {
                synopsis.append(arg.arity().min() == 0 ? " [" + arg.paramLabel() + "]" : " " + arg.paramLabel());
            }
        }
        for (ArgGroupSpec arg : command.argGroups()) {
            if (arg.multiplicity().min() > 0) {
                synopsis.append(' ').append(arg.synopsis());
            }
        }
        for (OptionSpec arg : command.options()) {
            if (arg.group() == null && arg.required()) {
                synopsis.append(' ').append(arg.longestName()).append(' ').append(arg.paramLabel());
            }
        }
        return synopsis.toString();
    }

    @Override
    public void run() {
        CommandSpec commandSpec = spec;
        if (commandSpec != null) {
            throw new ParameterException(commandSpec.commandLine(), "missing command (see below)");
        }
    }

    private boolean useColor(CliEnvironment environment) {
        return environment.terminal() && !noColor && !environment.environment().containsKey("NO_COLOR");
    }

    CliEnvironment context() {
        return context;
    }

    /** Whether the output is machine-readable, in which case nothing else is written to standard output. */
    boolean isMachineOutput() {
        return output != Output.table;
    }

    boolean isHtml() {
        return output == Output.html;
    }

    /** Prints an API response in the requested format. */
    void print(String json) throws CliException {
        if (output == Output.yaml) {
            context.out().print(YamlText.of(json));
        } else {
            context.out().println(json);
        }
    }

    TablePrinter printer() {
        return new TablePrinter(useColor(context) && !isMachineOutput());
    }

    ProblemPrinter problemPrinter() {
        return new ProblemPrinter(context.out(), printer());
    }

    /** All configured clusters, regardless of {@code --cluster}. */
    Clusters clusters() throws CliException {
        String selected = cluster != null ? cluster : context.environment().getOrDefault("HA_CLUSTER", "");
        return new Clusters(
                ClientConfig.resolve(new ClientConfig.Options(masters, ca, certificate, key, tokenFile), context),
                selected,
                timeoutMillis(),
                context.err());
    }

    /** The client of the selected cluster, or of the only one. */
    AdminClient client() throws CliException {
        return clusters().client(null);
    }

    /** The response timeout; 100 to 3,600,000 ms. */
    int timeoutMillis() throws CliException {
        if (!(timeoutSeconds >= 0.1 && timeoutSeconds <= 3_600)) {
            throw new CliException(ExitCode.USAGE, "--timeout: " + timeoutSeconds + " (must be 0.1 to 3600 seconds)");
        }
        return (int) (timeoutSeconds * 1_000);
    }
}
