package org.haarbiter.cli.command;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.CliSession;
import org.haarbiter.cli.command.base.HactlCommand;
import org.haarbiter.cli.command.base.UsageErrors;
import org.haarbiter.cli.command.changes.ChangesCommand;
import org.haarbiter.cli.command.changes.FreezeCommand;
import org.haarbiter.cli.command.changes.MarkCommand;
import org.haarbiter.cli.command.changes.UndoCommand;
import org.haarbiter.cli.command.changes.UnfreezeCommand;
import org.haarbiter.cli.command.diagnosis.AckWarningCommand;
import org.haarbiter.cli.command.diagnosis.CheckCommand;
import org.haarbiter.cli.command.diagnosis.ExplainCommand;
import org.haarbiter.cli.command.diagnosis.InspectCommand;
import org.haarbiter.cli.command.diagnosis.LogCommand;
import org.haarbiter.cli.command.diagnosis.ReportCommand;
import org.haarbiter.cli.command.diagnosis.SendReportCommand;
import org.haarbiter.cli.command.diagnosis.WhyCommand;
import org.haarbiter.cli.command.groups.AdoptCommand;
import org.haarbiter.cli.command.groups.GroupCommand;
import org.haarbiter.cli.command.groups.MemberCommand;
import org.haarbiter.cli.command.groups.ReleaseCommand;
import org.haarbiter.cli.command.groups.StatusCommand;
import org.haarbiter.cli.command.groups.TopologyCommand;
import org.haarbiter.cli.command.groups.WatchCommand;
import org.haarbiter.cli.command.maintenance.AcceptErrantCommand;
import org.haarbiter.cli.command.maintenance.DowntimeCommand;
import org.haarbiter.cli.command.maintenance.FenceCommand;
import org.haarbiter.cli.command.maintenance.PauseCommand;
import org.haarbiter.cli.command.maintenance.RebuildCommand;
import org.haarbiter.cli.command.maintenance.ResumeCommand;
import org.haarbiter.cli.command.maintenance.UnfenceCommand;
import org.haarbiter.cli.command.masters.BackupCommand;
import org.haarbiter.cli.command.masters.CertificateCommand;
import org.haarbiter.cli.command.masters.ConfigCommand;
import org.haarbiter.cli.command.masters.MasterCommand;
import org.haarbiter.cli.command.masters.TokenCommand;
import org.haarbiter.cli.command.masters.UserCommand;
import org.haarbiter.cli.command.routing.DnsCommand;
import org.haarbiter.cli.command.routing.EndpointCommand;
import org.haarbiter.cli.command.routing.TrafficClassCommand;
import org.haarbiter.cli.command.switching.ClearCooldownCommand;
import org.haarbiter.cli.command.switching.DemoteCommand;
import org.haarbiter.cli.command.switching.DrillCommand;
import org.haarbiter.cli.command.switching.EvacuateCommand;
import org.haarbiter.cli.command.switching.FailbackCommand;
import org.haarbiter.cli.command.switching.FailoverCommand;
import org.haarbiter.cli.command.switching.PlanCommand;
import org.haarbiter.cli.command.switching.PromoteCommand;
import org.haarbiter.cli.command.switching.SwitchoverCommand;
import org.haarbiter.common.transport.HostNames;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.UnmatchedArgumentException;

/** The command line of the arbiter. Its commands are in {@link #CATEGORIES}. */
@Command(
        name = "hactl",
        description = {
            "Inspects and controls HA Arbiter, which fails over MySQL, MariaDB, Redis and Elasticsearch.",
            "A group is a primary and its replicas, and each of these servers is a member. A master is an ha-master"
                    + " process, never a database server. A switch is a failover or a switchover, and raises the"
                    + " group's epoch."
        },
        exitCodeList = {
            "0:success",
            "1:rejected by the arbiter, the switch did not end as requested, or DNS records differ (dns diff)",
            "2:invalid command line or settings",
            "3:no master can be reached, or the server to inspect is unreachable",
            "4:masters respond, but there is no leader",
            "5:no such group, member, master, switch, change or problem code",
            "6:sent, but completion was not confirmed in time",
            "7:not allowed: you are not authenticated, or lack the required role",
            "8:hactl check or inspect found problems, and the worst is a warning",
            "9:hactl check or inspect found a critical problem"
        })
public final class Hactl extends CliSession {

    /** Commands with a common purpose, which the help lists under one heading. */
    record Category(String title, List<Class<?>> commands) {
        Category(String title, Class<?>... commands) {
            this(title, List.of(commands));
        }
    }

    /**
     * The command classes, in help order. A command's name is its class name without "Command". Picocli reads
     * annotations by reflection, and doing so for all commands would dominate hactl's run time, so only the commands
     * named on the command line are loaded.
     */
    static final List<Category> CATEGORIES = List.of(
            new Category(
                    "Monitoring",
                    StatusCommand.class,
                    WatchCommand.class,
                    TopologyCommand.class,
                    LogCommand.class,
                    ReportCommand.class,
                    SendReportCommand.class),
            new Category("Troubleshooting", CheckCommand.class, WhyCommand.class, ExplainCommand.class),
            new Category(
                    "Changing the primary",
                    PlanCommand.class,
                    SwitchoverCommand.class,
                    FailoverCommand.class,
                    PromoteCommand.class,
                    DemoteCommand.class,
                    ClearCooldownCommand.class,
                    DrillCommand.class),
            new Category(
                    "Maintenance",
                    PauseCommand.class,
                    ResumeCommand.class,
                    AckWarningCommand.class,
                    DowntimeCommand.class,
                    FenceCommand.class,
                    UnfenceCommand.class,
                    RebuildCommand.class,
                    AcceptErrantCommand.class,
                    EvacuateCommand.class,
                    FailbackCommand.class),
            new Category(
                    "Change management",
                    ChangesCommand.class,
                    UndoCommand.class,
                    MarkCommand.class,
                    FreezeCommand.class,
                    UnfreezeCommand.class),
            new Category(
                    "Groups and DNS",
                    AdoptCommand.class,
                    ReleaseCommand.class,
                    GroupCommand.class,
                    MemberCommand.class,
                    TrafficClassCommand.class,
                    DnsCommand.class,
                    EndpointCommand.class,
                    InspectCommand.class),
            new Category(
                    "Arbiter cluster",
                    MasterCommand.class,
                    ConfigCommand.class,
                    UserCommand.class,
                    TokenCommand.class,
                    CertificateCommand.class,
                    BackupCommand.class),
            new Category("Other commands", HelpCommand.class, VersionCommand.class, CompletionCommand.class));

    /**
     * The machine-readable form of an error that hactl detected itself. It has the fields of the API's errors.
     *
     * @param error see {@link ExitCode#errorName}
     */
    record ErrorReport(String error, String message) {}

    @Option(
            names = {"-h", "--help"},
            scope = ScopeType.INHERIT,
            usageHelp = true,
            description = "Show the help of the command.")
    private boolean help;

    @Option(
            names = {"-V", "--version"},
            versionHelp = true,
            description = "Show the version of hactl.")
    private boolean version;

    Hactl(CliEnvironment context) {
        super(context);
    }

    /** Runs one command and exits with its exit code. */
    public static void main(String[] arguments) {
        HostNames.limitCaching();
        System.exit(run(CliEnvironment.ofProcess(), arguments));
    }

    /** Runs one command and returns its exit code. */
    public static int run(CliEnvironment context, String... arguments) {
        Hactl hactl = new Hactl(context);
        try {
            return hactl.execute(hactl.commandLine(List.of(arguments)::contains).parseArgs(arguments));
        } catch (ParameterException e) {
            return new Hactl(context).reportParserError(e, arguments);
        } catch (CliException e) {
            return hactl.report(e);
        } finally {
            context.out().flush();
            context.err().flush();
        }
    }

    private int execute(ParseResult root) throws CliException {
        List<String> path = new ArrayList<>();
        ParseResult parsed = root;
        while (parsed.hasSubcommand()) {
            parsed = parsed.subcommand();
            path.add(parsed.commandSpec().name());
        }
        if (help) {
            context().out().print(HelpCommand.help(this, path));
            return ExitCode.OK;
        }
        if (version) {
            context().out().println(VersionCommand.clientVersion());
            return ExitCode.OK;
        }
        if (!(parsed.commandSpec().userObject() instanceof HactlCommand command)) {
            throw new CliException(ExitCode.USAGE, "missing command (see 'hactl help')");
        }
        if (isHtml() && !command.supportsHtml()) {
            throw new CliException(
                    ExitCode.USAGE, "--output: html (must be table, json or yaml: only hactl report writes HTML)");
        }
        return command.run();
    }

    /**
     * Parses the arguments again, with all commands for the suggestions. This pass continues after an error, so that it
     * finds {@code --output} wherever it stands.
     */
    private int reportParserError(ParameterException original, String[] arguments) {
        CommandLine commandLine = commandLine();
        collectErrors(commandLine);
        List<ParameterException> errors = new ArrayList<>();
        for (ParseResult parsed = commandLine.parseArgs(arguments); parsed != null; parsed = parsed.subcommand()) {
            for (Exception error : parsed.errors()) {
                if (error instanceof ParameterException parserError) {
                    errors.add(parserError);
                }
            }
        }
        // A mistyped option is also reported as missing, and the typo is the more useful error.
        return report(UsageErrors.of(errors.stream()
                .filter(error -> error instanceof UnmatchedArgumentException unmatched && unmatched.isUnknownOption())
                .findFirst()
                .orElse(errors.isEmpty() ? original : errors.get(0))));
    }

    private static void collectErrors(CommandLine commandLine) {
        commandLine.getCommandSpec().parser().collectErrors(true);
        commandLine.getSubcommands().values().forEach(Hactl::collectErrors);
    }

    /** Prints the error on standard error and, for JSON or YAML output, as an object on standard output. */
    private int report(CliException error) {
        String message = String.valueOf(error.getMessage());
        context().err().println("hactl: " + message);
        try {
            if (isMachineOutput() && !error.json().isEmpty()) {
                print(error.json());
            } else if (isMachineOutput() && !isHtml() && !hasPrinted()) {
                print(AdminClient.toJson(new ErrorReport(ExitCode.errorName(error.exitCode()), message)));
            }
        } catch (CliException e) {
            context().err().println("hactl: " + e.getMessage());
        }
        return error.exitCode();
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
        return commandLine(name -> true);
    }

    private CommandLine commandLine(Predicate<String> isNeeded) {
        // Otherwise picocli replaces an argument such as the reason '@alice' with the contents of that file.
        CommandLine commandLine = new CommandLine(this).setExpandAtFiles(false);
        for (Category category : CATEGORIES) {
            for (Class<?> command : category.commands()) {
                if (isNeeded.test(commandName(command))) {
                    commandLine.addSubcommand(command);
                }
            }
        }
        return commandLine;
    }
}
