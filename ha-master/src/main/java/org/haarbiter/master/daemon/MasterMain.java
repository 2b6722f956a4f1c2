package org.haarbiter.master.daemon;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonCommandLine;
import org.haarbiter.common.os.DaemonCommandLine.Exit;
import org.haarbiter.common.os.DaemonCommandLine.Invocation;
import org.haarbiter.common.os.DaemonCommandLine.Run;
import org.haarbiter.common.os.DaemonCommandLine.Syntax;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.systemd.SystemdNotifier;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.transport.HostNames;
import org.haarbiter.master.raft.JraftNode;
import org.haarbiter.master.raft.RaftStartException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The master's entry point. Exit codes: 0 after a clean stop, 1 after a failed start or a fatal error, 2 for invalid
 * arguments or settings.
 */
public final class MasterMain {
    private static final String USAGE = """
            Usage: ha-master [COMMAND] --config FILE
                   ha-master init | join [OPTION...]
            A member of the Raft quorum that decides on failovers. Without a command, runs the master.

            Commands:
              init             Create an arbiter cluster with a CA on this host, and start it. See 'ha-master init --help'.
              join HOST:PORT   Add this host to an arbiter cluster. See 'ha-master join --help'.
              check            Validate the settings, the TLS files and the data directory's format version. Changes nothing.
              help             Show this help.
              version          Print the version.

            Commands for a stopped master (docs/how-to/manage-masters.md). The previous log is moved aside, never deleted.
              restore BACKUP   Start a new generation of the arbiter cluster from a backup.
              recover          Start a new generation from this master's log, as the only voter.
              reset            Empty this master's log, so that it can join the others.

            Options:
              --config FILE    The settings; docs/reference/configuration.md lists all keys.
              --dry-run        With restore: only verify the backup. With recover: only print the log's last term and index.
              -h, --help       Show this help.
              -V, --version    Print the version.

            Exit codes:
              0   success
              1   the master cannot start, or the command failed
              2   invalid command line or settings
            """;

    /**
     * The time for which Kubernetes' DNS caches an answer by default, and a margin. Below the unit's TimeoutStartSec.
     */
    private static final int OWN_NAME_TIMEOUT_SECONDS = 40;

    private static final String CHECK = "check";
    private static final String DRY_RUN = "--dry-run";

    private MasterMain() {}

    /** Runs the master; see the usage text for the arguments. */
    public static void main(String[] arguments) throws InterruptedException {
        HostNames.limitCaching();
        if (MasterSetup.handles(arguments)) {
            Logging.configure();
            System.exit(MasterSetup.run(
                    new PrintWriter(System.out, true, StandardCharsets.UTF_8),
                    new PrintWriter(System.err, true, StandardCharsets.UTF_8),
                    arguments));
        }
        Invocation invocation = new DaemonCommandLine(
                        "ha-master",
                        USAGE,
                        new Syntax(CHECK, null, null),
                        new Syntax("restore", DRY_RUN, "BACKUP"),
                        new Syntax("recover", DRY_RUN, null),
                        new Syntax("reset", null, null))
                .parse(arguments);
        if (invocation instanceof Exit exit) {
            exit.print();
            System.exit(exit.code());
        } else if (invocation instanceof Run run) {
            Logging.configure();
            System.exit(execute(run));
        }
    }

    private static int execute(Run run) throws InterruptedException {
        boolean check = run.command().equals(CHECK);
        MasterSettings settings;
        try {
            settings = MasterSettings.read(run.config());
            if ((check || run.flag()) && settings.security().tls() != null) {
                TlsContext.load(settings.security().tls());
            }
        } catch (SettingsException e) {
            Logging.printFatal(String.valueOf(e.getMessage()));
            return DaemonCommandLine.EXIT_USAGE;
        }
        if (run.command().isEmpty()) {
            Logging.apply(settings.log());
        } else if (!check) {
            return runOffline(settings, run.command(), run.operand(), run.flag());
        }
        try {
            // Before the audit file and the DNS provider are opened: a master of the wrong release must change nothing.
            JraftNode.checkFormatVersion(settings.storage().dataDirectory());
        } catch (RaftStartException e) {
            Logging.printFatal("ha-master cannot start: " + e.getMessage());
            return 1;
        }
        if (check) {
            System.out.println(run.config() + ": no errors");
            return 0;
        }
        return run(settings, run.config());
    }

    private static int runOffline(MasterSettings settings, String command, @Nullable Path backup, boolean dryRun) {
        DisasterRecovery recovery = new DisasterRecovery(settings, operator(), System.out);
        try {
            if (backup != null) {
                recovery.restore(backup, dryRun);
            } else if (command.equals("recover")) {
                recovery.recover(dryRun);
            } else {
                recovery.reset();
            }
            return 0;
        } catch (RaftStartException | SettingsException | IOException e) {

            System.err.println("ha-master " + command + ": " + ErrorText.of(e));
            return 1;
        }
    }

    private static int run(MasterSettings settings, Path settingsFile) throws InterruptedException {
        Logger log = LoggerFactory.getLogger(MasterMain.class);
        CompletableFuture<Integer> exitCode = new CompletableFuture<>();
        SystemdNotifier systemd =
                SystemdNotifier.of(System.getenv(), ProcessHandle.current().pid());
        MasterNode node;
        try {
            awaitOwnNames(settings, log);
            node = new MasterNode(
                    settings, settingsFile, null, CollectorRegistry.defaultRegistry, systemd, (message, cause) -> {
                        log.error("this master is stopping: {}", message, cause);
                        exitCode.complete(1);
                    });
        } catch (SettingsException | IOException e) {
            Logging.printFatal("ha-master cannot start: " + ErrorText.of(e));
            return 1;
        }
        Thread shutdownHook = new Thread(
                () -> {
                    systemd.notifyStopping();
                    node.close();
                },
                "stop");
        try {
            node.start();
            Runtime.getRuntime().addShutdownHook(shutdownHook);
            log.info(
                    "master {} of cluster {} is up: raft {}, agents {}, admin {}",
                    settings.name(),
                    settings.clusterId(),
                    settings.self().raft(),
                    settings.self().agents(),
                    settings.self().admin());
            systemd.notifyReady();
            return exitCode.get();
        } catch (RaftStartException | IOException e) {
            Logging.printFatal("ha-master cannot start: " + ErrorText.of(e));
            // A partly started node cannot be closed gracefully, and it has had no effect yet.
            Runtime.getRuntime().halt(1);
            return 1;
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Waits until this master's host names resolve to this host, which takes a few seconds in a new container. */
    private static void awaitOwnNames(MasterSettings settings, Logger log) throws IOException, InterruptedException {
        MasterAddresses self = settings.self();
        List<HostPort> addresses = Stream.of(self.raft(), self.agents(), self.admin(), self.sentinel(), self.join())
                .filter(Objects::nonNull)
                .toList();
        long startNanos = System.nanoTime();
        for (boolean first = true; ; first = false) {
            try {
                for (HostPort address : addresses) {
                    HostNames.requireLocal(address);
                }
                return;
            } catch (IOException e) {
                if (System.nanoTime() - startNanos >= TimeUnit.SECONDS.toNanos(OWN_NAME_TIMEOUT_SECONDS)) {
                    throw e;
                }
                if (first) {
                    log.warn("waiting up to {} s for DNS: {}", OWN_NAME_TIMEOUT_SECONDS, ErrorText.of(e));
                }
                TimeUnit.MILLISECONDS.sleep(250);
            }
        }
    }

    /** The user who runs the command, for the audit log. */
    static String operator() {
        return System.getenv().getOrDefault("SUDO_USER", System.getProperty("user.name"));
    }
}
