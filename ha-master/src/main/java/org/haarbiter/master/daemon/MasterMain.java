package org.haarbiter.master.daemon;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.systemd.SystemdNotifier;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.dns.DnsProvider;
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
            usage: ha-master --config FILE [--check]
                   ha-master restore --config FILE [--check] BACKUP
                   ha-master recover --config FILE [--check]
                   ha-master reset --config FILE

              --config FILE   the settings file; see docs/reference/configuration.md
              --check         validate the settings and the data directory's format version, then exit

            For a stopped master, following the runbooks in docs/how-to/manage-masters.md. The previous log is moved aside, never deleted.
              restore         start a new generation of the arbiter cluster from a backup; --check only verifies the backup
              recover         start a new generation from this master's log, as the only voter; --check only prints the log's end
              reset           empty this master's log, so that it can join the others
            """;

    private static final List<String> OFFLINE_COMMANDS = List.of("restore", "recover", "reset");

    private MasterMain() {}

    /** Runs the master; see the usage text for the arguments. */
    public static void main(String[] arguments) throws InterruptedException {
        Path file = null;
        boolean checkOnly = false;
        String command = arguments.length > 0 && OFFLINE_COMMANDS.contains(arguments[0]) ? arguments[0] : "";
        Path backup = null;
        for (int i = command.isEmpty() ? 0 : 1; i < arguments.length; i++) {
            if (arguments[i].equals("--config") && i + 1 < arguments.length) {
                file = Path.of(arguments[++i]);
            } else if (arguments[i].equals("--check") && !command.equals("reset")) {
                checkOnly = true;
            } else if (command.equals("restore") && backup == null && !arguments[i].startsWith("-")) {
                backup = Path.of(arguments[i]);
            } else if (arguments[i].equals("--help") || arguments[i].equals("-h")) {
                System.out.print(USAGE);
                return;
            } else {
                System.err.print(
                        "ha-master: '" + arguments[i] + "' is not an option, or its value is missing\n" + USAGE);
                System.exit(2);
            }
        }
        if (file == null) {
            System.err.print("ha-master: --config is missing\n" + USAGE);
            System.exit(2);
            return;
        }
        if (command.equals("restore") && backup == null) {
            System.err.print("ha-master: BACKUP is missing\n" + USAGE);
            System.exit(2);
        }
        Logging.configure();
        MasterSettings settings;
        try {
            settings = MasterSettings.read(file);
            if (checkOnly && settings.security().tls() != null) {
                TlsContext.load(settings.security().tls());
            }
        } catch (SettingsException e) {
            System.err.println(e.getMessage());
            System.exit(2);
            return;
        }
        if (!command.isEmpty()) {
            System.exit(runOffline(settings, command, backup, checkOnly));
        }
        try {
            // Before the audit file and the DNS provider are opened: a master of the wrong release must change nothing.
            JraftNode.checkFormatVersion(settings.storage().dataDirectory());
        } catch (RaftStartException e) {
            System.err.println("ha-master cannot start: " + e.getMessage());
            System.exit(1);
        }
        if (checkOnly) {
            System.out.println(file + ": no errors");
            return;
        }
        System.exit(run(settings));
    }

    private static int runOffline(MasterSettings settings, String command, @Nullable Path backup, boolean checkOnly) {
        String operator = System.getenv().getOrDefault("SUDO_USER", System.getProperty("user.name"));
        DisasterRecovery recovery = new DisasterRecovery(settings, operator, System.out);
        try {
            if (backup != null) {
                recovery.restore(backup, checkOnly);
            } else if (command.equals("recover")) {
                recovery.recover(checkOnly);
            } else {
                recovery.reset();
            }
            return 0;
        } catch (RaftStartException | SettingsException | IOException e) {
            // The message of a file system error may be only the path.
            System.err.println(
                    "ha-master " + command + ": " + (e instanceof FileSystemException ? e.toString() : e.getMessage()));
            return 1;
        }
    }

    private static int run(MasterSettings settings) throws InterruptedException {
        Logger log = LoggerFactory.getLogger(MasterMain.class);
        CompletableFuture<Integer> exitCode = new CompletableFuture<>();
        SystemdNotifier systemd =
                SystemdNotifier.of(System.getenv(), ProcessHandle.current().pid());
        MasterNode node;
        try {
            node = new MasterNode(
                    settings,
                    openDnsProvider(settings),
                    CollectorRegistry.defaultRegistry,
                    systemd,
                    (message, cause) -> {
                        log.error("this master is stopping: {}", message, cause);
                        exitCode.complete(1);
                    });
        } catch (SettingsException | IOException e) {
            System.err.println("ha-master cannot start: " + e.getMessage());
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
            System.err.println("ha-master cannot start: " + e.getMessage());
            // A partly started node cannot be closed gracefully, and it has had no effect yet.
            Runtime.getRuntime().halt(1);
            return 1;
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    private static @Nullable DnsProvider openDnsProvider(MasterSettings settings) {
        MasterSettings.Dns dnsSettings = settings.dns();
        return dnsSettings == null ? null : dnsSettings.provider().open();
    }
}
