package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonCommandLine;
import org.haarbiter.common.os.DaemonCommandLine.Exit;
import org.haarbiter.common.os.DaemonCommandLine.Invocation;
import org.haarbiter.common.os.DaemonCommandLine.Run;
import org.haarbiter.common.os.DaemonCommandLine.Syntax;
import org.haarbiter.common.os.SignalHandlers;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.transport.HostNames;
import org.slf4j.LoggerFactory;

/**
 * The agent's entry point. Exits with 143 after a graceful stop on SIGTERM (the JVM's convention), and with 1 if it
 * could not start or could not leave its server in a safe state. {@code fence-after-stop} exits with 0 if the server is
 * fenced or needs no fence, otherwise with 1. {@code check} exits with 0 if it finds no problem, 8 for warnings and 9
 * for critical problems. All exit with 2 for invalid arguments or settings.
 */
public final class AgentMain {
    private static final String USAGE = """
            Usage: ha-agent [COMMAND] --config FILE|DIRECTORY
            Monitors, fences and promotes the database servers on this host. Without a command, runs the agent.

            Commands:
              join               Set up and start an agent for the server on this host; see 'ha-agent join --help'.
              leave              Reverse a join. Neither command takes --config.
              check              Check that this host is ready: the settings, the server's configuration, account
                                 privileges, disk, ports, masters and certificates. Changes nothing.
              fence-after-stop   Fence the server, unless SERVICE_RESULT shows that the agent stopped gracefully or the
                                 server is a running replica. For ExecStopPost in a systemd unit.
              before-start DATA-DIRECTORY
                                 Wait for at most 30 s while the agent truncates a crashed MySQL primary's binary log.
                                 For ExecStartPre in the server's unit. It does not take --config.
              before-stop STATE-DIRECTORY
                                 If the agent's server is the primary, request a switchover and wait for at most 60 s.
                                 For a unit that stops before the server's. It does not take --config.
              watchdog           Kill the agent if it hangs, and fence its server unless it stopped gracefully. Replaces
                                 the systemd unit; run it in a container of its own, with the agent's settings.
              help               Show this help.
              version            Print the version.

            Options:
              --config FILE      The settings; docs/reference/configuration.md lists all keys. SIGHUP reloads them.
              --config DIRECTORY Manage one server for each *.yaml file. NAME.d is used if NAME.yaml does not exist.
              --settings-only    With check: only validate the settings, without connecting to the server or the masters.
              -h, --help         Show this help.
              -V, --version      Print the version.

            Exit codes:
              0   success
              1   the agent cannot start, cannot fence the server, or does not respond to before-stop
              2   invalid command line or settings
              8   check found warnings
              9   check found critical problems
            """;

    private AgentMain() {}

    /** Runs the agent; see the usage text for the arguments. */
    public static void main(String[] arguments) throws InterruptedException {
        HostNames.limitCaching();
        Invocation invocation = new DaemonCommandLine(
                        "ha-agent",
                        USAGE,
                        new Syntax(PreflightCheck.COMMAND, "--settings-only", null),
                        new Syntax(StopHook.COMMAND, null, null),
                        new Syntax(WatchdogProcess.COMMAND, null, null))
                .parse(arguments);
        if (invocation instanceof Exit exit) {
            exit.print();
            System.exit(exit.code());
        } else if (invocation instanceof Run run) {
            // A blocked standard error must not block a fence.
            Logging.configureAsync();
            System.exit(execute(run));
        }
    }

    /** Returns the exit code; does not return once the agent has started. */
    private static int execute(Run run) throws InterruptedException {
        try {
            List<SettingsFiles> sources = SettingsFiles.of(run.config());
            return switch (run.command()) {
                case PreflightCheck.COMMAND -> check(sources.get(0), !run.flag());
                case StopHook.COMMAND -> fenceAfterStop(sources);
                case WatchdogProcess.COMMAND -> watch(sources.get(0));
                default -> serve(sources.get(0), run.config());
            };
        } catch (SettingsException e) {
            Logging.printFatal(String.valueOf(e.getMessage()));
            return DaemonCommandLine.EXIT_USAGE;
        } catch (IOException e) {
            Logging.printFatal("ha-agent cannot start: " + ErrorText.of(e));
            return 1;
        }
    }

    /** Validates each settings file and, if requested, runs its preflight checks. Returns the exit code. */
    private static int check(SettingsFiles files, boolean preflight) {
        Map<Path, AgentSettings> accepted = new HashMap<>();
        List<Problem> problems = new ArrayList<>();
        boolean invalid = false;
        for (Path file : files.listNonEmpty()) {
            try {
                AgentSettings settings = AgentSettings.read(file);
                SettingsFiles.checkConflicts(file, settings, accepted);
                accepted.put(file, settings);
                if (!preflight || files.isDirectory()) {
                    System.out.println(file + ": no errors");
                }
                for (PreflightCheck.Result result :
                        preflight ? PreflightCheck.run(settings, file) : List.<PreflightCheck.Result>of()) {
                    System.out.println(result.summary());
                    result.problems()
                            .forEach(problem -> problems.add(
                                    problem.withSubject(settings.identity().member())));
                }
            } catch (SettingsException e) {
                System.err.println(e.getMessage());
                invalid = true;
            }
        }
        if (!problems.isEmpty()) {
            System.out.println();
            PreflightCheck.report(problems).forEach(System.out::println);
            System.out.println("Run 'hactl explain CODE' for details.");
        }
        return invalid ? DaemonCommandLine.EXIT_USAGE : PreflightCheck.exitCode(problems);
    }

    /** After an abnormal exit, fences all servers in parallel and returns the highest exit code. */
    private static int fenceAfterStop(List<SettingsFiles> sources) {
        Boolean graceful = StopHook.wasCleanStop(System.getenv());
        if (graceful == null) {
            System.err.println("ha-agent " + StopHook.COMMAND
                    + ": SERVICE_RESULT is not set, so nothing was done. systemd sets it for"
                    + " ExecStopPost; set SERVICE_RESULT=signal to fence manually.");
            return DaemonCommandLine.EXIT_USAGE;
        }
        if (graceful) {
            return 0;
        }
        List<CompletableFuture<Integer>> exitCodes = new ArrayList<>();
        for (SettingsFiles files : sources) {
            for (Path file : files.list()) {
                exitCodes.add(CompletableFuture.supplyAsync(
                        () -> fence(file, files.isDirectory()), task -> new Thread(task, "fence-hook").start()));
            }
        }
        return exitCodes.stream().mapToInt(CompletableFuture::join).max().orElse(0);
    }

    private static int fence(Path file, boolean multiServer) {
        if (multiServer) {
            Logging.labelThread(SettingsFiles.name(file));
        }
        try {
            AgentSettings settings = AgentSettings.read(file);
            Logging.apply(settings.log());
            LoggerFactory.getLogger(StopHook.class)
                    .info(
                            "the agent exited abnormally ({}); checking the server",
                            StopHook.describeExit(System.getenv()));
            if (StopHook.isManagedByAnotherAgent(settings)) {
                LoggerFactory.getLogger(StopHook.class).info("leaving the server unchanged: another agent manages it");
                return 0;
            }
            // The engine is not closed: that would wait for threads, and the process is about to exit.
            return StopHook.fence(
                            settings,
                            StopHook.openEngine(settings),
                            multiServer ? StopHook.MULTI_SERVER_TIMEOUT : StopHook.TIMEOUT)
                    ? 0
                    : 1;
        } catch (SettingsException e) {
            Logging.printFatal(String.valueOf(e.getMessage()));
            return DaemonCommandLine.EXIT_USAGE;
        } catch (RuntimeException e) {
            LoggerFactory.getLogger(StopHook.class).error("internal error in the stop hook", e);
            return 1;
        }
    }

    private static int watch(SettingsFiles files) throws IOException, InterruptedException {
        // The JVM would exit otherwise.
        SignalHandlers.onHangup(() -> LoggerFactory.getLogger(WatchdogProcess.class)
                .info("ignoring SIGHUP: changed settings are read automatically"));
        Runtime.getRuntime().addShutdownHook(new Thread(Logging::flush, "stop"));
        new WatchdogProcess(files).run();
        return 0;
    }

    private static int serve(SettingsFiles files, Path configPath) throws IOException, InterruptedException {
        AgentProcess process = new AgentProcess(
                files,
                ServiceManager.of(System.getenv(), ProcessHandle.current().pid(), configPath));
        SignalHandlers.onHangup(process::reload);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(process), "stop"));
        process.run();
        return 0;
    }

    private static void stop(AgentProcess process) {
        if (!process.stop()) {
            Logging.printFatal("ha-agent: cannot leave the server in a safe state (a stop hook fences it)");
            Logging.flush();
            Runtime.getRuntime().halt(1);
        }
        Logging.flush();
    }

    /** Halts the process after an internal error that leaves a server without an agent, so that the stop hook runs. */
    static void fail(Thread thread, Throwable error) {
        LoggerFactory.getLogger(AgentMain.class)
                .error("internal error in agent thread {}; exiting", thread.getName(), error);
        Logging.flush();
        Runtime.getRuntime().halt(1);
    }
}
