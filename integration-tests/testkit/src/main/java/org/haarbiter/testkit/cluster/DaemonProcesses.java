package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;

/**
 * The {@code ha-master} or {@code ha-agent} processes of a test cluster. Each has a directory with its configuration
 * file and log.
 */
final class DaemonProcesses {
    private final String program;
    private final Path workDir;
    private final String prefix;
    private final DaemonSetup setup;
    private final TreeMap<String, ChildProcess> processes = new TreeMap<>();
    private final TreeMap<String, DaemonSetup.Daemon> daemons = new TreeMap<>();

    /** Creates an empty set. Each process, and its directory in {@code workDir}, is named {@code prefix + name}. */
    DaemonProcesses(String program, Path workDir, String prefix, DaemonSetup setup) {
        this.setup = setup;
        this.program = program;
        this.workDir = workDir;
        this.prefix = prefix;
    }

    Path directory(String name) {
        return workDir.resolve(prefix + name);
    }

    Path configFile(String name) {
        return directory(name).resolve(program + ".yaml");
    }

    /** The command that runs the checkout's build with these environment variables, each as {@code NAME=VALUE}. */
    List<String> launcher(List<String> environment) {
        return withEnvironment(environment, List.of(Checkout.launcher(program)));
    }

    private static List<String> withEnvironment(List<String> environment, List<String> launcher) {
        List<String> command = new ArrayList<>();
        if (!environment.isEmpty()) {
            command.add("env");
            command.addAll(environment);
        }
        command.addAll(launcher);
        return command;
    }

    /** Writes a configuration file and registers its process, without starting it. */
    ChildProcess configure(String name, Host host, String address, String config) throws IOException {
        Files.createDirectories(directory(name));
        DaemonSetup.Daemon daemon =
                new DaemonSetup.Daemon(program.equals("ha-master"), name, host, address, directory(name));
        daemons.put(name, daemon);
        Files.writeString(configFile(name), setup.prepare(daemon) + config);
        return register(name, host, launcher(setup.environment(daemon)), configFile(name), directory(name));
    }

    /** Registers a process without starting it. It replaces any process of that name. */
    ChildProcess register(String name, Host host, List<String> launcher, Path config, Path logDir) {
        List<String> command = new ArrayList<>(launcher);
        command.add("--config");
        command.add(config.toAbsolutePath().toString());
        ChildProcess process = new ChildProcess(prefix + name, host, command, logDir.resolve("log"));
        processes.put(name, process);
        return process;
    }

    /** Stops a process gracefully and starts it with another command. Does not wait for it to be ready. */
    void restart(String name, Host host, List<String> launcher) throws IOException {
        stopGracefully(get(name));
        List<String> command = withEnvironment(setup.environment(Objects.requireNonNull(daemons.get(name))), launcher);
        register(name, host, command, configFile(name), directory(name)).start();
    }

    ChildProcess get(String name) {
        ChildProcess process = processes.get(name);
        if (process == null) {
            throw new IllegalArgumentException("no process '" + name + "' (expected one of " + names() + ")");
        }
        return process;
    }

    List<String> names() {
        return List.copyOf(processes.keySet());
    }

    List<ChildProcess> all() {
        return List.copyOf(processes.values());
    }

    void startAll() throws IOException {
        for (ChildProcess process : processes.values()) {
            process.start();
        }
    }

    void stopAll() throws IOException {
        for (ChildProcess process : processes.values()) {
            stopGracefully(process);
        }
    }

    private static void stopGracefully(ChildProcess process) throws IOException {
        process.terminate();
        process.awaitExit(TestCluster.START_TIMEOUT);
        process.close();
    }
}
