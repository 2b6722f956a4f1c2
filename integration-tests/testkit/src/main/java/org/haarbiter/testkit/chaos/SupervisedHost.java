package org.haarbiter.testkit.chaos;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestDisks;
import org.haarbiter.testkit.server.ChildServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.RedisServer;
import org.jspecify.annotations.Nullable;

/**
 * The host of a master, or of a server and its agent. It restarts its processes as the units in {@code conf/systemd}
 * do, with their hooks but without their watchdog. Faults may overlap: a process resumes when the last one that holds
 * it is closed. Thread-safe.
 */
final class SupervisedHost {
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(60);

    /** The exit codes of a server that restarts after a clone, or that its agent has killed to fence it. */
    private static final Set<Integer> AGENT_CAUSED_EXITS = Set.of(16, 128 + 9);

    /** The exit codes of an agent that has stopped gracefully. The stop hook does nothing after them. */
    private static final Set<Integer> GRACEFUL_EXITS = Set.of(0, 128 + 15);

    /** A process and its restart policy. */
    private static final class Service {
        final ChildProcess process;
        final long restartNanos;

        /** Runs between an exit and the next start; null for none. */
        @Nullable
        ChildProcess hook;

        /** The process that a fault has ended. */
        long stoppedPid;

        /** The process whose exit was noticed last. */
        long exitedPid;

        long exitedNanos;
        boolean hookDue;
        int holds;

        Service(ChildProcess process, Duration restartDelay) {
            this.process = process;
            this.restartNanos = restartDelay.toNanos();
        }
    }

    private final VirtualNetwork.Node node;
    private final TestDisks disks;
    private @Nullable RedisServer redis;
    private final Service main;
    private final @Nullable Service agent;
    private final List<String> unexpectedExits = new ArrayList<>();
    private int powerCuts;
    private int fullDisks;

    /** The last server process that has run on a full disk. */
    private long fullDiskPid;

    private int pauses;
    private int hangs;
    private long hungPid;

    private SupervisedHost(TestCluster cluster, String name, ChildProcess main, @Nullable Service agent) {
        this.node = cluster.topology().node(name);
        this.disks = cluster.disks();
        this.main = new Service(main, Duration.ofSeconds(1));
        this.agent = agent;
    }

    static SupervisedHost ofMaster(TestCluster cluster, String name) {
        return new SupervisedHost(cluster, name, cluster.master(name), null);
    }

    static SupervisedHost ofMember(TestCluster cluster, ChildServer server) {
        if (!cluster.hasArbiter()) {
            return new SupervisedHost(cluster, server.name(), server.process(), null);
        }
        VirtualNetwork.Node node = cluster.topology().node(server.name());
        Path config = cluster.agents().configFile(server.name());
        Path log = config.resolveSibling("hooks.log");
        String launcher = Checkout.launcher("ha-agent");
        Service agent = new Service(cluster.agent(server.name()), Duration.ofMillis(100));
        agent.hook = new ChildProcess(
                "stop hook",
                node,
                List.of("env", "SERVICE_RESULT=signal", launcher, "fence-after-stop", "--config", config.toString()),
                log);
        SupervisedHost host = new SupervisedHost(cluster, server.name(), server.process(), agent);
        if (server instanceof MysqlServer) {
            host.main.hook = new ChildProcess(
                    "start hook",
                    node,
                    List.of(launcher, "before-start", server.dataDir().toString()),
                    log);
        } else if (server instanceof RedisServer redis) {
            host.redis = redis;
        }
        return host;
    }

    private List<Service> services() {
        return agent == null ? List.of(main) : List.of(agent, main);
    }

    /** Takes the next step in restarting each process that has exited. Does not block. */
    synchronized void supervise() throws IOException {
        for (Service service : services()) {
            // ChildProcess itself restarts a server at its agent's request.
            synchronized (service.process) {
                if (powerCuts == 0 && pauses == 0 && !service.process.isAlive()) {
                    advanceRestart(service);
                }
            }
        }
    }

    private void advanceRestart(Service service) throws IOException {
        long pid = service.process.pid();
        boolean isServer = agent != null && service == main;
        if (isServer && pid != service.stoppedPid && service.process.exitCode() == 0) {
            // Its agent has stopped it for a rebuild.
            return;
        }
        if (service.exitedPid != pid) {
            service.exitedPid = pid;
            service.exitedNanos = System.nanoTime();
            int exitCode = service.process.exitCode();
            service.hookDue = service != agent || !GRACEFUL_EXITS.contains(exitCode);
            boolean expected = AGENT_CAUSED_EXITS.contains(exitCode) || fullDisks > 0 || pid == fullDiskPid;
            if (pid != service.stoppedPid && !(isServer && expected)) {
                unexpectedExits.add(
                        (service == agent ? "the agent of " : "") + node.name() + " exited with " + exitCode);
            }
        }
        // A stop hook does not wait for the next start.
        boolean held = service.holds > 0 && !(service == agent && service.hookDue);
        if (held || System.nanoTime() - service.exitedNanos < service.restartNanos) {
            return;
        }
        if (service.hook != null && service.hookDue) {
            service.hookDue = false;
            service.hook.start();
        } else if (service.hook == null || !service.hook.isAlive()) {
            service.process.start();
        }
    }

    /** True if all processes run, and none is shutting down. */
    synchronized boolean isUp() {
        return services().stream()
                .allMatch(service -> service.process.isAlive() && service.process.pid() != service.stoppedPid);
    }

    /** The exits that neither a fault nor an agent caused, since the last call. */
    synchronized List<String> takeUnexpectedExits() {
        List<String> exits = List.copyOf(unexpectedExits);
        unexpectedExits.clear();
        return exits;
    }

    /** Kills the server or master, and keeps it down. */
    synchronized Closeable kill() {
        killProcess(main);
        return keepDown(main);
    }

    /** Sends SIGTERM to the server without the unit's stop command, as in a container, and keeps it down. */
    synchronized Closeable shutDown() {
        restart();
        return keepDown(main);
    }

    /** Sends SIGTERM to the agent, and keeps it down. */
    synchronized Closeable stopAgent() {
        terminate(Objects.requireNonNull(agent));
        return keepDown(agent);
    }

    private Closeable keepDown(Service service) {
        service.holds++;
        return () -> {
            synchronized (this) {
                service.holds--;
            }
        };
    }

    /** Leaves no free space for the server and its agent. The server may exit for that reason. */
    synchronized Closeable fillDisks() throws IOException {
        if (fullDisks++ == 0 && powerCuts == 0) {
            disks.fill(node.name());
        }
        return () -> {
            synchronized (this) {
                fullDiskPid = main.process.pid();
                if (--fullDisks == 0 && powerCuts == 0) {
                    disks.freeSpace(node.name());
                }
            }
        };
    }

    synchronized void killAgent() {
        killProcess(Objects.requireNonNull(agent));
    }

    private static void killProcess(Service service) {
        service.stoppedPid = service.process.pid();
        service.process.kill9();
    }

    /** Begins a clean restart of the server or master. */
    synchronized void restart() {
        terminate(main);
    }

    private static void terminate(Service service) {
        service.stoppedPid = service.process.pid();
        service.process.terminate();
    }

    /**
     * Suspends the server or master, or keeps it down if it is down.
     *
     * @param permanent true to keep it down if its agent kills it. Otherwise the next process is not affected
     */
    synchronized Closeable hang(boolean permanent) {
        if (!main.process.isAlive()) {
            return kill();
        }
        int holds = permanent ? 1 : 0;
        main.holds += holds;
        hangs++;
        hungPid = main.process.pid();
        main.process.freeze();
        return () -> {
            synchronized (this) {
                main.holds -= holds;
                if (--hangs == 0 && pauses == 0) {
                    main.process.thaw();
                }
            }
        };
    }

    /** Suspends all processes. The caller drops the host's packets. */
    synchronized Closeable pause() throws IOException {
        pauses++;
        node.signalAll("STOP");
        return () -> {
            synchronized (this) {
                if (--pauses == 0) {
                    node.signalAll("CONT");
                    if (hangs > 0 && main.process.pid() == hungPid) {
                        main.process.freeze();
                    }
                }
            }
        };
    }

    /** Kills all processes, and discards the unsynced pages. The caller drops the host's packets first. */
    synchronized Closeable powerOff() throws IOException {
        powerCuts++;
        // ChildProcess would otherwise restart a server that has just exited, on a disk that is off.
        main.process.suspendSupervision();
        services().forEach(SupervisedHost::killProcess);
        node.signalAll("KILL");
        disks.powerOff(node.name());
        main.hookDue = true;
        if (agent != null) {
            // No stop hook runs at boot.
            agent.exitedPid = agent.stoppedPid;
            agent.exitedNanos = System.nanoTime();
            agent.hookDue = false;
        }
        return () -> {
            synchronized (this) {
                for (Service service : services()) {
                    service.process.awaitExit(EXIT_TIMEOUT);
                }
                if (--powerCuts == 0) {
                    disks.powerOn(node.name());
                    if (fullDisks == 0) {
                        disks.freeSpace(node.name());
                    }
                    if (redis != null) {
                        redis.repairAppendOnlyFile();
                    }
                }
            }
        };
    }
}
