package org.haarbiter.bench;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SentinelProcess;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.WriteWorkload;

/**
 * Runs groups on one overloaded machine, together with their masters, clients and background load. For comparison,
 * Redis Sentinel manages two additional Redis groups under the same faults. Exited servers are restarted after one
 * second, as by a service manager. Not thread-safe.
 */
final class OverloadScenario implements AutoCloseable {
    static final List<Integer> DOWN_AFTER_MILLIS = List.of(1_000, 5_000);

    private static final Duration START_TIMEOUT = Duration.ofMinutes(3);
    private static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(90);
    private static final int SENTINELS = 3;
    private static final int FIRST_SENTINEL_PORT = 17_801;
    private static final int FIRST_SENTINEL_GROUP = 90;
    private static final int EXTRA_GROUP_RATE = 20;
    private static final long POLL_NANOS = 100_000_000;
    private static final long RESTART_NANOS = 1_000_000_000;

    /**
     * Matches the log line for a server killed by its agent, which is the only warning that {@link ExitHandler} logs.
     */
    private static final Pattern AGENT_KILL = Pattern.compile(" WARN\\w* \\S*" + ExitHandler.class.getSimpleName());

    /** A switch that starts later than this after a kill is not attributed to the kill. */
    private static final long MAX_SWITCH_DELAY_MILLIS = 30_000;

    /**
     * The parameters of the benchmark.
     *
     * @param engine the engine of the first group, which has four members and the main write load
     * @param extraEngine the engine of the other groups, which have three members each
     * @param groups the total number of groups
     * @param profile the timing profile of masters and agents
     * @param rate writes per second to the first group
     */
    record Spec(
            TestClusterSpec.Engine engine, TestClusterSpec.Engine extraEngine, int groups, String profile, int rate) {}

    /**
     * The outcome of the benchmark under one HA system.
     *
     * @param primariesKilled primaries killed by the benchmark
     * @param needlessSwitches switches not caused by one of these kills
     * @param killedByAgents servers killed by the HA system
     * @param leaderChanges leader changes among the masters
     * @param downGroups groups that did not become writable again after the load and faults ended
     * @param maxOutageMillis the longest time without an acknowledged write, in any group
     */
    record Outcome(
            String system,
            int primariesKilled,
            int needlessSwitches,
            int killedByAgents,
            long leaderChanges,
            List<String> downGroups,
            double maxOutageMillis) {}

    private record Kill(String server, long timestampMillis) {}

    /** One group with its client. */
    private static final class LoadedGroup {
        final String name;
        final String system;
        final List<? extends DatabaseServer> servers;
        final WriteWorkload.Target target;
        final DataClient client;
        final int rate;
        final List<Kill> kills = new ArrayList<>();
        final List<WriteWorkload> workloads = new ArrayList<>();

        LoadedGroup(
                String name,
                String system,
                List<? extends DatabaseServer> servers,
                WriteWorkload.Target target,
                DataClient client,
                int rate) {
            this.name = name;
            this.system = system;
            this.servers = servers;
            this.target = target;
            this.client = client;
            this.rate = rate;
        }

        boolean isManagedByArbiter() {
            return !(target instanceof WriteWorkload.Sentinels);
        }

        void startWriting() {
            workloads.add(
                    WriteWorkload.start(target, WriteWorkload.Config.of(4, rate).withClient(client)));
        }

        Optional<DatabaseServer> writer() {
            Optional<HostPort> last =
                    workloads.isEmpty() ? Optional.empty() : workloads.get(0).lastServer();
            return last.flatMap(address -> servers.stream()
                    .filter(server -> server.address().equals(address))
                    .map(server -> (DatabaseServer) server)
                    .findFirst());
        }
    }

    private final Spec spec;
    private final TestCluster cluster;
    private final List<LoadedGroup> groups = new ArrayList<>();
    private final List<SentinelProcess> sentinels = new ArrayList<>();
    private final List<ChildProcess> busyProcesses = new ArrayList<>();
    private final TreeMap<String, Long> exitedNanos = new TreeMap<>();
    private final TreeMap<String, SwitchView> switches = new TreeMap<>();
    private final TreeSet<String> rebuilt = new TreeSet<>();
    private long firstTerm;

    private OverloadScenario(Spec spec, TestCluster cluster) {
        this.spec = spec;
        this.cluster = cluster;
    }

    /** Starts the test cluster and the Sentinels, and waits until all groups are healthy. */
    static OverloadScenario open(Spec spec, Path workDir) throws IOException, SQLException {
        TestClusterSpec defaults = TestClusterSpec.of(spec.engine(), workDir, false);
        TestCluster cluster = TestCluster.open(defaults.withProfile(spec.profile()));
        OverloadScenario scenario = new OverloadScenario(spec, cluster);
        try {
            scenario.start();
        } catch (IOException | RuntimeException e) {
            scenario.close();
            throw e;
        }
        return scenario;
    }

    private void start() throws IOException {
        String system = "arbiter, " + spec.profile();
        groups.add(new LoadedGroup(
                TestCluster.GROUP,
                system,
                cluster.servers().group().servers(),
                cluster.servers().anyMemberTarget(),
                cluster.servers().dataClient(),
                spec.rate()));
        for (int i = 1; i < spec.groups(); i++) {
            String name = "group%02d".formatted(i);
            ReplicatedGroup<? extends DatabaseServer> added = cluster.addGroup(name, i, spec.extraEngine());
            groups.add(new LoadedGroup(
                    name,
                    system,
                    added.servers(),
                    new WriteWorkload.DnsName(
                            cluster.dns().server().address(),
                            name + "-rw." + TestCluster.ZONE + ".",
                            added.servers().get(0).address().port()),
                    spec.extraEngine().isSql() ? DataClient.jdbc() : DataClient.redis(),
                    EXTRA_GROUP_RATE));
        }
        startSentinels();
        for (LoadedGroup group : groups) {
            if (group.system.equals(system)) {
                awaitRecovered(group);
            }
        }
    }

    /**
     * Waits until a group is healthy. Restarts exited servers meanwhile, because a server may be starved of CPU and
     * killed when many start at once.
     */
    private void awaitRecovered(LoadedGroup group) throws IOException {
        long deadline = System.nanoTime() + START_TIMEOUT.toNanos();
        GroupView view = cluster.api().group(group.name);
        while (view == null || !ArbiterApi.isRecovered(view, group.servers.size())) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(
                        group.name + " has not recovered after " + START_TIMEOUT.toSeconds() + " s: " + view);
            }
            restartExitedServers();
            pollGroups();
            LockSupport.parkNanos(POLL_NANOS);
            view = cluster.api().group(group.name);
        }
    }

    private void startSentinels() throws IOException {
        List<SentinelProcess.MonitoredGroup> monitored = new ArrayList<>();
        List<HostPort> addresses = new ArrayList<>();
        for (int i = 0; i < SENTINELS; i++) {
            addresses.add(new HostPort("127.0.0.1", FIRST_SENTINEL_PORT + i));
        }
        for (int downAfter : DOWN_AFTER_MILLIS) {
            String name = "sentinel" + downAfter;
            ReplicatedGroup<? extends DatabaseServer> added = cluster.servers()
                    .startUnmanagedGroup(name, FIRST_SENTINEL_GROUP + monitored.size(), TestClusterSpec.Engine.REDIS);
            SentinelProcess.configureServers(added.servers());
            monitored.add(
                    SentinelProcess.MonitoredGroup.of(name, added.primary().address(), downAfter));
            groups.add(new LoadedGroup(
                    name,
                    "Sentinel, down-after " + downAfter,
                    added.servers(),
                    new WriteWorkload.Sentinels(addresses, name),
                    DataClient.redis(),
                    EXTRA_GROUP_RATE));
        }
        for (int i = 0; i < SENTINELS; i++) {
            SentinelProcess sentinel = new SentinelProcess(
                    "sentinel-" + (i + 1),
                    addresses.get(i),
                    Host.local(),
                    cluster.spec().workDir(),
                    monitored,
                    List.of());
            sentinels.add(sentinel);
            sentinel.start();
        }
        for (SentinelProcess sentinel : sentinels) {
            for (SentinelProcess.MonitoredGroup group : monitored) {
                sentinel.awaitDiscovery(
                        group.name(), TestCluster.EXTRA_GROUP_MEMBERS - 1, SENTINELS - 1, START_TIMEOUT);
            }
        }
    }

    /** Runs for the given duration without writes or faults. */
    void idle(Duration duration) throws IOException {
        firstTerm = latestTerm();
        runFor(duration);
    }

    /**
     * Starts the write load, saturates all CPUs, and kills the groups' primaries in round-robin order.
     *
     * @param pause the interval between two kills
     */
    void overload(Duration duration, Duration pause) throws IOException {
        groups.forEach(LoadedGroup::startWriting);
        runFor(pause);
        startBusyProcesses(duration);
        long deadline = System.nanoTime() + duration.toNanos();
        int next = 0;
        while (System.nanoTime() - deadline < 0) {
            killPrimary(groups.get(next++ % groups.size()));
            runFor(pause);
        }
        stopBusyProcesses();
    }

    /** Kills a group's primary, unless a server is already down or too few members are healthy for a failover. */
    private void killPrimary(LoadedGroup group) {
        Optional<DatabaseServer> writer = group.writer();
        long aliveCount = group.servers.stream().filter(DatabaseServer::isAlive).count();
        if (writer.isPresent()
                && writer.get().isAlive()
                && aliveCount == group.servers.size()
                && toleratesFailure(group)) {
            group.kills.add(new Kill(writer.get().name(), System.currentTimeMillis()));
            writer.get().kill9();
        }
    }

    private boolean toleratesFailure(LoadedGroup group) {
        if (!group.isManagedByArbiter()) {
            return true;
        }
        GroupView view = cluster.api().group(group.name);
        // Require only three healthy members (the primary and two candidates): under overload a group is rarely fully
        // recovered.
        return view != null
                && view.phase().equals("steady")
                && view.members().stream().filter(MemberView::healthy).count() > 2;
    }

    /** Starts one busy loop per CPU, and a repeated javac build that adds file I/O and memory pressure. */
    private void startBusyProcesses(Duration duration) throws IOException {
        String loopPrefix = "while [ $SECONDS -lt " + duration.toSeconds() + " ]; do ";
        Path home = Checkout.root();
        Path classes = cluster.spec().workDir().resolve("build");
        String build = "rm -rf " + classes + "; mkdir -p " + classes + "; javac -nowarn -proc:none -d " + classes
                + " -cp '" + home.resolve("integration-tests/benchmarks/target/lib") + "/*' $(find "
                + home.resolve("ha-common/src/main/java/org/haarbiter") + " -name '*.java'); ";
        List<String> scripts = new ArrayList<>(List.of(build));
        for (int i = 0; i < Runtime.getRuntime().availableProcessors(); i++) {
            scripts.add(":; ");
        }
        for (String script : scripts) {
            ChildProcess process = new ChildProcess(
                    "work-" + busyProcesses.size(),
                    Host.local(),
                    List.of("bash", "-c", loopPrefix + script + "done"),
                    cluster.spec().workDir().resolve("work-" + busyProcesses.size() + ".log"));
            busyProcesses.add(process);
            process.start();
        }
    }

    private void stopBusyProcesses() throws IOException {
        for (ChildProcess process : busyProcesses) {
            process.close();
        }
    }

    private void runFor(Duration duration) throws IOException {
        long deadline = System.nanoTime() + duration.toNanos();
        while (System.nanoTime() - deadline < 0) {
            restartExitedServers();
            LockSupport.parkNanos(POLL_NANOS);
        }
        pollGroups();
    }

    /** Restarts exited servers after a delay, as a service manager would. */
    private void restartExitedServers() throws IOException {
        long now = System.nanoTime();
        for (LoadedGroup group : groups) {
            for (DatabaseServer server : group.servers) {
                if (server.isAlive()) {
                    exitedNanos.remove(server.name());
                } else if (now - exitedNanos.computeIfAbsent(server.name(), name -> now) > RESTART_NANOS) {
                    server.start();
                }
            }
        }
    }

    /** Records switches before they drop out of the audit log, and rebuilds members with errant transactions. */
    private void pollGroups() throws IOException {
        for (LoadedGroup group : groups) {
            if (!group.isManagedByArbiter()) {
                continue;
            }
            for (SwitchView switchView : cluster.api().switches(group.name)) {
                if (!switchView.kind().equals("adoption")) {
                    switches.put(group.name + "/" + switchView.epoch(), switchView);
                }
            }
            GroupView view = cluster.api().group(group.name);
            for (MemberView member : view == null ? List.<MemberView>of() : view.members()) {
                if (view != null && needsRebuild(member) && rebuilt.add(member.name() + "@" + view.epoch())) {
                    cluster.api()
                            .command(new AdminCommand.Rebuild(
                                    group.name, member.name(), null, 0, "bench", "errant transactions"));
                }
            }
        }
    }

    private static boolean needsRebuild(MemberView member) {
        return !member.role().equals("replica")
                && member.problems().stream()
                        .anyMatch(problem -> problem.code() == ProblemCode.ERRANT_TRANSACTIONS
                                && !problem.command().isEmpty());
    }

    /**
     * The masters' newest term. Retries, since on an overloaded host the first attempt may get no response from any
     * master.
     */
    private long latestTerm() throws IOException {
        long deadline = System.nanoTime() + RECOVERY_TIMEOUT.toNanos();
        long newest = 0;
        while (newest == 0) {
            if (System.nanoTime() - deadline > 0) {
                throw new IOException("no master reported its term within " + RECOVERY_TIMEOUT.toSeconds() + " s");
            }
            LockSupport.parkNanos(100_000_000);
            for (String master : cluster.masters().names()) {
                StatusView status = cluster.api().localStatus(cluster.masters().adminAddress(master));
                newest = status == null ? newest : Math.max(newest, status.term());
            }
        }
        return newest;
    }

    /** Waits until every group is writable again, and returns the outcome for each HA system. */
    List<Outcome> outcomes() throws IOException {
        long startNanos = System.nanoTime();
        long deadline = startNanos + RECOVERY_TIMEOUT.toNanos();
        List<LoadedGroup> down = new ArrayList<>(groups);
        while (!down.isEmpty() && System.nanoTime() - deadline < 0) {
            restartExitedServers();
            down.removeIf(
                    group -> group.workloads.stream().anyMatch(workload -> hasWrittenSince(workload, startNanos)));
            LockSupport.parkNanos(POLL_NANOS);
        }
        pollGroups();
        long leaderChanges = latestTerm() - firstTerm;
        List<Outcome> outcomes = new ArrayList<>();
        for (String system :
                groups.stream().map(group -> group.system).distinct().toList()) {
            List<LoadedGroup> systemGroups =
                    groups.stream().filter(group -> group.system.equals(system)).toList();
            boolean isArbiter = systemGroups.get(0).isManagedByArbiter();
            int needlessSwitches = 0;
            int killed = 0;
            double maxOutageMillis = 0;
            for (LoadedGroup group : systemGroups) {
                needlessSwitches += isArbiter
                        ? countNeedlessSwitches(group)
                        : Math.max(0, countSentinelSwitches(group) - group.kills.size());
                killed += isArbiter ? countAgentKills(group) : 0;
                for (WriteWorkload workload : group.workloads) {
                    maxOutageMillis =
                            Math.max(maxOutageMillis, workload.history().maxGapMillis());
                }
            }
            outcomes.add(new Outcome(
                    system,
                    systemGroups.stream().mapToInt(group -> group.kills.size()).sum(),
                    needlessSwitches,
                    killed,
                    isArbiter ? leaderChanges : 0,
                    down.stream()
                            .filter(systemGroups::contains)
                            .map(group -> group.name)
                            .toList(),
                    maxOutageMillis));
        }
        return outcomes;
    }

    private static boolean hasWrittenSince(WriteWorkload workload, long nanos) {
        return workload.history().acks().stream().anyMatch(ack -> ack.sentNanos() - nanos > 0);
    }

    /** The number of switches away from a primary that had no injected fault. */
    private int countNeedlessSwitches(LoadedGroup group) {
        List<Kill> unmatched = new ArrayList<>(group.kills);
        int count = 0;
        for (SwitchView switchView : switches.values()) {
            if (!switchView.group().equals(group.name)) {
                continue;
            }
            Optional<Kill> cause = unmatched.stream()
                    .filter(kill -> kill.server().equals(switchView.from())
                            && switchView.startedAtMillis() - kill.timestampMillis() >= 0
                            && switchView.startedAtMillis() - kill.timestampMillis() < MAX_SWITCH_DELAY_MILLIS)
                    .findFirst();
            cause.ifPresent(unmatched::remove);
            if (cause.isEmpty()) {
                count++;
                System.out.println("  needless: " + switchView.group() + " epoch " + switchView.epoch() + ", "
                        + switchView.origin().trigger() + ": "
                        + switchView.origin().cause());
            }
        }
        return count;
    }

    private int countAgentKills(LoadedGroup group) throws IOException {
        int count = 0;
        for (DatabaseServer server : group.servers) {
            for (String line : lines(
                    cluster.spec().workDir().resolve("agent-" + server.name()).resolve("log"))) {
                if (AGENT_KILL.matcher(line).find()) {
                    count++;
                    System.out.println("  killed: " + server.name() + ": " + line);
                }
            }
        }
        return count;
    }

    private int countSentinelSwitches(LoadedGroup group) throws IOException {
        return (int)
                lines(cluster.spec().workDir().resolve(sentinels.get(0).name()).resolve("output.log")).stream()
                        .filter(line -> line.contains("+switch-master " + group.name + " "))
                        .count();
    }

    private static List<String> lines(Path log) throws IOException {
        return Arrays.asList(new String(Files.readAllBytes(log), StandardCharsets.UTF_8).split("\n", -1));
    }

    @Override
    public void close() throws IOException {
        for (LoadedGroup group : groups) {
            group.workloads.forEach(WriteWorkload::close);
        }
        stopBusyProcesses();
        for (SentinelProcess sentinel : sentinels) {
            sentinel.close();
        }
        cluster.close();
    }
}
