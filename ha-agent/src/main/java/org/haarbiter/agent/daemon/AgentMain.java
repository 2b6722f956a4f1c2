package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.agent.process.SighupHandler;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.settings.SettingsException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The agent's entry point. Exits with 143 after a graceful stop on SIGTERM (the JVM's convention), and with 1 if it
 * could not start or could not leave its server in a safe state. {@code fence-after-stop} exits with 0 if the server is
 * fenced or needs no fence, otherwise with 1. {@code check} exits with 0 if it finds no problem, 8 for warnings and 9
 * for critical problems. All exit with 2 for invalid arguments or settings.
 */
public final class AgentMain {
    private static final String USAGE = """
            usage: ha-agent [check | fence-after-stop] --config FILE|DIRECTORY [--check]

              check              check that this host is ready: server settings, account privileges (with the statement that
                                 grants any missing ones), disk, ports, masters and certificates. Lists all problems, most severe
                                 first. Exit code 8 for warnings, 9 for critical problems
              fence-after-stop   for ExecStopPost in a systemd unit: fence the server, unless SERVICE_RESULT shows that the agent
                                 stopped gracefully or the server is a running replica
              --config FILE      the settings file; see docs/reference/configuration.md for all keys. SIGHUP reloads it
              --config DIRECTORY manage one server for each *.yaml file in it. NAME.d is used if NAME.yaml does not exist
              --check            validate the settings, report any errors, and exit
            """;

    private AgentMain() {}

    /** Runs the agent; see the usage text for the arguments. */
    public static void main(String[] arguments) throws InterruptedException {
        Path file = null;
        boolean configCheck = false;
        boolean stopHook = false;
        boolean preflight = false;
        for (int i = 0; i < arguments.length; i++) {
            if (arguments[i].equals("--config") && i + 1 < arguments.length) {
                file = Path.of(arguments[++i]);
            } else if (arguments[i].equals("--check")) {
                configCheck = true;
            } else if (i == 0 && arguments[i].equals(StopHook.COMMAND)) {
                stopHook = true;
            } else if (i == 0 && arguments[i].equals(PreflightCheck.COMMAND)) {
                preflight = true;
            } else if (arguments[i].equals("--help") || arguments[i].equals("-h")) {
                System.out.print(USAGE);
                return;
            } else {
                System.err.print(
                        "ha-agent: '" + arguments[i] + "' is not an option, or its value is missing\n" + USAGE);
                System.exit(2);
            }
        }
        if (file == null) {
            System.err.print("ha-agent: --config is missing\n" + USAGE);
            System.exit(2);
            return;
        }
        // A blocked standard error must not block a fence.
        Logging.configureAsync();
        try {
            if (stopHook && stoppedGracefully()) {
                return;
            }
            List<SettingsFiles> sources = SettingsFiles.of(file);
            SettingsFiles files = sources.get(0);
            if (configCheck || preflight) {
                System.exit(check(files, preflight));
            }
            if (stopHook) {
                System.exit(fence(sources));
            }
            if (sources.size() > 1) {
                LoggerFactory.getLogger(AgentMain.class)
                        .warn("{} is ignored because {} exists", SettingsFiles.fallbackDirectory(file), file);
            }
            run(files, file);
        } catch (SettingsException e) {
            System.err.println(e.getMessage());
            System.exit(2);
        } catch (IOException e) {
            System.err.println("ha-agent cannot start: " + e.getMessage());
            System.exit(1);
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
        return invalid ? 2 : PreflightCheck.exitCode(problems);
    }

    private static boolean stoppedGracefully() {
        Logger log = LoggerFactory.getLogger(StopHook.class);
        Boolean clean = StopHook.wasCleanStop(System.getenv());
        if (clean == null) {
            System.err.println("ha-agent " + StopHook.COMMAND
                    + ": SERVICE_RESULT is not set, so nothing was done. systemd sets it for"
                    + " ExecStopPost; set SERVICE_RESULT=signal to fence manually.");
            System.exit(2);
        }
        boolean graceful = Boolean.TRUE.equals(clean);
        log.info(
                "the agent has exited ({}): {}",
                StopHook.describeExit(System.getenv()),
                graceful ? "graceful stop; leaving the server unchanged" : "abnormal exit; checking the server");
        return graceful;
    }

    /** Fences all servers in parallel and returns the highest exit code. */
    private static int fence(List<SettingsFiles> sources) {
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
            if (StopHook.isManagedByAnotherAgent(settings)) {
                LoggerFactory.getLogger(StopHook.class).info("leaving the server unchanged: another agent manages it");
                return 0;
            }
            // The engine is not closed: that would wait for threads, and the process is about to exit.
            return StopHook.fence(
                            settings,
                            settings.server().open(),
                            multiServer ? StopHook.MULTI_SERVER_TIMEOUT : StopHook.TIMEOUT)
                    ? 0
                    : 1;
        } catch (SettingsException e) {
            System.err.println(e.getMessage());
            return 2;
        } catch (RuntimeException e) {
            LoggerFactory.getLogger(StopHook.class).error("internal error in the stop hook", e);
            return 1;
        }
    }

    private static void run(SettingsFiles files, Path configPath) throws IOException, InterruptedException {
        AgentProcess process = new AgentProcess(
                files, SystemdUnit.of(System.getenv(), ProcessHandle.current().pid(), configPath));
        SighupHandler.install(process::reload);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(process), "stop"));
        process.run();
    }

    private static void stop(AgentProcess process) {
        if (!process.stop()) {
            // The log may be closed already.
            System.err.println("ha-agent: cannot leave the server in a safe state (a stop hook fences it)");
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
