package org.haarbiter.trial;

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
import org.haarbiter.admin.Act;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.MemberView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.admin.SwitchView;
import org.haarbiter.lab.DataClient;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.SentinelProcess;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.WriteLoad;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ProblemCode;

/**
 * A trial of groups that share one machine with their masters, their clients and other work. Redis Sentinel keeps two more groups of
 * Redis servers, which get the same treatment. A service manager starts an ended server again after a second. One thread.
 */
final class CrowdedHost implements AutoCloseable {
    static final List<Integer> DOWN_AFTER_MILLIS = List.of(1_000, 5_000);

    private static final Duration START_LIMIT = Duration.ofMinutes(3);
    private static final Duration HEAL_LIMIT = Duration.ofSeconds(90);
    private static final int SENTINELS = 3;
    private static final int FIRST_SENTINEL_PORT = 17_801;
    private static final int FIRST_SENTINEL_GROUP = 90;
    private static final int NEIGHBOURS_RATE = 20;
    private static final long LOOK_NANOS = 100_000_000;
    private static final long RESTART_NANOS = 1_000_000_000;

    /** The longest time from a kill to its switch. A later switch has nothing to do with the kill. */
    private static final long SWITCH_MILLIS = 30_000;

    /**
     * The plan of the trial.
     *
     * @param engine the engine of the first group, which has four members and whose clients never rest
     * @param neighbours the engine of the other groups, which have three members each
     * @param groups the total number of groups
     * @param profile the timing profile of masters and agents
     * @param rate writes a second to the first group
     */
    record Plan(ArenaPlan.Engine engine, ArenaPlan.Engine neighbours, int groups, String profile, int rate) {}

    /**
     * The outcome of the trial under one keeper.
     *
     * @param kills primaries that were killed for the trial
     * @param needless switches that followed none of these kills
     * @param killed servers that the keeper has killed
     * @param leaderChanges changes of the masters' leader
     * @param down groups that took no write again, though everything was over
     * @param longestMillis the longest time without an acknowledged write, in any group
     */
    record Outcome(
            String keeper,
            int kills,
            int needless,
            int killed,
            long leaderChanges,
            List<String> down,
            double longestMillis) {}

    private record Strike(String server, long wallMillis) {}

    /** One group with its client. */
    private static final class Kept {
        final String name;
        final String keeper;
        final List<? extends DatabaseServer> servers;
        final WriteLoad.Target target;
        final DataClient client;
        final int rate;
        final List<Strike> strikes = new ArrayList<>();
        final List<WriteLoad> loads = new ArrayList<>();

        Kept(
                String name,
                String keeper,
                List<? extends DatabaseServer> servers,
                WriteLoad.Target target,
                DataClient client,
                int rate) {
            this.name = name;
            this.keeper = keeper;
            this.servers = servers;
            this.target = target;
            this.client = client;
            this.rate = rate;
        }

        void write() {
            loads.add(WriteLoad.start(target, WriteLoad.Behaviour.of(4, rate).by(client)));
        }

        Optional<DatabaseServer> writer() {
            Optional<Endpoint> last =
                    loads.isEmpty() ? Optional.empty() : loads.get(0).lastServer();
            return last.flatMap(address -> servers.stream()
                    .filter(server -> server.address().equals(address))
                    .map(server -> (DatabaseServer) server)
                    .findFirst());
        }
    }

    private final Plan plan;
    private final Arena arena;
    private final List<Kept> kept = new ArrayList<>();
    private final List<SentinelProcess> sentinels = new ArrayList<>();
    private final List<ServerProcess> work = new ArrayList<>();
    private final TreeMap<String, Long> endedNanos = new TreeMap<>();
    private final TreeMap<String, SwitchView> switches = new TreeMap<>();
    private final TreeSet<String> rebuilt = new TreeSet<>();
    private long firstTerm;

    private CrowdedHost(Plan plan, Arena arena) {
        this.plan = plan;
        this.arena = arena;
    }

    /** Starts everything and waits until all groups are whole. */
    static CrowdedHost open(Plan plan, Path work) throws IOException, SQLException {
        ArenaPlan usual = ArenaPlan.of(plan.engine(), work, false);
        Arena arena = Arena.open(usual.withProfile(plan.profile()));
        CrowdedHost made = new CrowdedHost(plan, arena);
        try {
            made.start();
        } catch (IOException | RuntimeException e) {
            made.close();
            throw e;
        }
        return made;
    }

    private void start() throws IOException {
        String keeper = "arbiter, " + plan.profile();
        kept.add(new Kept(
                Arena.GROUP, keeper, arena.databases().servers(), arena.byMembers(), arena.writes(), plan.rate()));
        for (int i = 1; i < plan.groups(); i++) {
            String name = "group%02d".formatted(i);
            ReplicatedGroup<? extends DatabaseServer> added = arena.addNeighbour(name, i, plan.neighbours());
            kept.add(new Kept(
                    name,
                    keeper,
                    added.servers(),
                    new WriteLoad.DnsName(
                            arena.dns().address(),
                            name + "-rw." + Arena.ZONE + ".",
                            added.servers().get(0).address().port()),
                    plan.neighbours().isSql() ? DataClient.jdbc() : DataClient.redis(),
                    NEIGHBOURS_RATE));
        }
        startSentinels();
        for (Kept group : kept) {
            if (group.keeper.equals(keeper)) {
                awaitWhole(group);
            }
        }
    }

    /** Waits until a group is whole. Many servers that start at once starve each other: one may be given up, and has to be started again. */
    private void awaitWhole(Kept group) throws IOException {
        long end = System.nanoTime() + START_LIMIT.toNanos();
        GroupView view = arena.api().group(group.name);
        while (view == null || !ArbiterApi.whole(view, group.servers.size())) {
            if (System.nanoTime() - end > 0) {
                throw new IllegalStateException(
                        group.name + " isn't whole after " + START_LIMIT.toSeconds() + " s: " + view);
            }
            manage();
            look();
            LockSupport.parkNanos(LOOK_NANOS);
            view = arena.api().group(group.name);
        }
    }

    private void startSentinels() throws IOException {
        List<SentinelProcess.Watched> watched = new ArrayList<>();
        List<Endpoint> addresses = new ArrayList<>();
        for (int i = 0; i < SENTINELS; i++) {
            addresses.add(new Endpoint("127.0.0.1", FIRST_SENTINEL_PORT + i));
        }
        for (int downAfter : DOWN_AFTER_MILLIS) {
            String name = "sentinel" + downAfter;
            ReplicatedGroup<? extends DatabaseServer> added =
                    arena.startNeighbour(name, FIRST_SENTINEL_GROUP + watched.size(), ArenaPlan.Engine.REDIS);
            SentinelKeeper.leaveToSentinel(added.servers());
            watched.add(SentinelProcess.Watched.of(name, added.primary().address(), downAfter));
            kept.add(new Kept(
                    name,
                    "Sentinel, down-after " + downAfter,
                    added.servers(),
                    new WriteLoad.Sentinels(addresses, name),
                    DataClient.redis(),
                    NEIGHBOURS_RATE));
        }
        for (int i = 0; i < SENTINELS; i++) {
            SentinelProcess sentinel = new SentinelProcess(
                    "sentinel-" + (i + 1),
                    addresses.get(i),
                    Host.here(),
                    arena.plan().work(),
                    watched,
                    List.of());
            sentinels.add(sentinel);
            sentinel.start();
        }
        for (SentinelProcess sentinel : sentinels) {
            for (SentinelProcess.Watched group : watched) {
                sentinel.awaitKnows(group.name(), Arena.NEIGHBOURS_MEMBERS - 1, SENTINELS - 1, START_LIMIT);
            }
        }
    }

    /** Lets time pass without writes and without faults. */
    void rest(Duration time) throws IOException {
        firstTerm = term();
        pass(time);
    }

    /**
     * Clients write, other work keeps all processors busy, and the primary of one group after the other is killed.
     *
     * @param pause between two kills
     */
    void crowd(Duration time, Duration pause) throws IOException {
        kept.forEach(Kept::write);
        pass(pause);
        startWork(time);
        long end = System.nanoTime() + time.toNanos();
        int next = 0;
        while (System.nanoTime() - end < 0) {
            strike(kept.get(next++ % kept.size()));
            pass(pause);
        }
        for (ServerProcess one : work) {
            one.close();
        }
    }

    /** Kills a group's primary, but only while the group can survive that: a replica must be there. */
    private void strike(Kept group) {
        Optional<DatabaseServer> writer = group.writer();
        long there = group.servers.stream().filter(DatabaseServer::isAlive).count();
        if (writer.isPresent() && writer.get().isAlive() && there == group.servers.size() && mayLoseOne(group)) {
            group.strikes.add(new Strike(writer.get().name(), System.currentTimeMillis()));
            writer.get().kill9();
        }
    }

    private boolean mayLoseOne(Kept group) {
        if (!group.keeper.startsWith("arbiter")) {
            return true;
        }
        GroupView view = arena.api().group(group.name);
        // The primary, and two who could take over: on a crowded machine a group is rarely whole.
        return view != null
                && view.phase().equals("steady")
                && view.members().stream().filter(MemberView::healthy).count() > 2;
    }

    /** Starts busy processes and builds. A compiler's run takes files, memory and processors, and then begins again. */
    private void startWork(Duration time) throws IOException {
        String limit = "while [ $SECONDS -lt " + time.toSeconds() + " ]; do ";
        Path home = Arena.home();
        Path classes = arena.plan().work().resolve("build");
        String build = "rm -rf " + classes + "; mkdir -p " + classes + "; javac -nowarn -proc:none -d " + classes
                + " -cp '" + home.resolve("integration-tests/target/lib") + "/*' $(find "
                + home.resolve("ha-common/src/main/java/org/haarbiter") + " -name '*.java'); ";
        List<String> all = new ArrayList<>(List.of(build));
        for (int i = 0; i < Runtime.getRuntime().availableProcessors(); i++) {
            all.add(":; ");
        }
        for (String each : all) {
            ServerProcess process = new ServerProcess(
                    "work-" + work.size(),
                    Host.here(),
                    List.of("bash", "-c", limit + each + "done"),
                    arena.plan().work().resolve("work-" + work.size() + ".log"));
            work.add(process);
            process.start();
        }
    }

    private void pass(Duration time) throws IOException {
        long end = System.nanoTime() + time.toNanos();
        while (System.nanoTime() - end < 0) {
            manage();
            LockSupport.parkNanos(LOOK_NANOS);
        }
        look();
    }

    /** Starts servers that have ended, as a service manager does. */
    private void manage() throws IOException {
        long now = System.nanoTime();
        for (Kept group : kept) {
            for (DatabaseServer server : group.servers) {
                if (server.isAlive()) {
                    endedNanos.remove(server.name());
                } else if (now - endedNanos.computeIfAbsent(server.name(), name -> now) > RESTART_NANOS) {
                    server.start();
                }
            }
        }
    }

    /** Records the switches while the log still shows them, and has members rebuilt that hold unacknowledged writes. */
    private void look() throws IOException {
        for (Kept group : kept) {
            if (!group.keeper.startsWith("arbiter")) {
                continue;
            }
            for (SwitchView one : arena.api().switches(group.name)) {
                if (!one.kind().equals("adoption")) {
                    switches.put(group.name + "/" + one.epoch(), one);
                }
            }
            GroupView view = arena.api().group(group.name);
            for (MemberView member : view == null ? List.<MemberView>of() : view.members()) {
                if (view != null && mustBeRebuilt(member) && rebuilt.add(member.name() + "@" + view.epoch())) {
                    arena.api().command(new Act.Rebuild(group.name, member.name(), null, 0, "bench", "it has parted"));
                }
            }
        }
    }

    private static boolean mustBeRebuilt(MemberView member) {
        return !member.role().equals("replica")
                && member.problems().stream()
                        .anyMatch(problem -> problem.code() == ProblemCode.ERRANT_TRANSACTIONS
                                && !problem.command().isEmpty());
    }

    /** The masters' newest term. Retries, since on a crowded host the first try may get no answer from any master. */
    private long term() throws IOException {
        long end = System.nanoTime() + HEAL_LIMIT.toNanos();
        long newest = 0;
        while (newest == 0) {
            if (System.nanoTime() - end > 0) {
                throw new IOException("no master tells its term within " + HEAL_LIMIT.toSeconds() + " s");
            }
            LockSupport.parkNanos(100_000_000);
            for (String master : arena.masterNames()) {
                StatusView own = arena.api().ownStatus(arena.admin(master));
                newest = own == null ? newest : Math.max(newest, own.term());
            }
        }
        return newest;
    }

    /** Waits until every group takes writes again, and returns the outcome for each keeper. */
    List<Outcome> outcomes() throws IOException {
        long began = System.nanoTime();
        long end = began + HEAL_LIMIT.toNanos();
        List<Kept> down = new ArrayList<>(kept);
        while (!down.isEmpty() && System.nanoTime() - end < 0) {
            manage();
            down.removeIf(group -> group.loads.stream().anyMatch(load -> writesSince(load, began)));
            LockSupport.parkNanos(LOOK_NANOS);
        }
        look();
        long terms = term() - firstTerm;
        List<Outcome> all = new ArrayList<>();
        for (String keeper : kept.stream().map(group -> group.keeper).distinct().toList()) {
            List<Kept> own =
                    kept.stream().filter(group -> group.keeper.equals(keeper)).toList();
            boolean arbiter = keeper.startsWith("arbiter");
            int needless = 0;
            int killed = 0;
            double longest = 0;
            for (Kept group : own) {
                needless += arbiter ? needless(group) : Math.max(0, switchesOfSentinel(group) - group.strikes.size());
                killed += arbiter ? killed(group) : 0;
                for (WriteLoad load : group.loads) {
                    longest = Math.max(longest, load.history().longestSilenceMillis());
                }
            }
            all.add(new Outcome(
                    keeper,
                    own.stream().mapToInt(group -> group.strikes.size()).sum(),
                    needless,
                    killed,
                    arbiter ? terms : 0,
                    down.stream().filter(own::contains).map(group -> group.name).toList(),
                    longest));
        }
        return all;
    }

    private static boolean writesSince(WriteLoad load, long nanos) {
        return load.history().acknowledgements().stream().anyMatch(one -> one.sentNanos() - nanos > 0);
    }

    /** The number of switches away from a primary that wasn't struck. */
    private int needless(Kept group) {
        List<Strike> open = new ArrayList<>(group.strikes);
        int count = 0;
        for (SwitchView one : switches.values()) {
            if (!one.group().equals(group.name)) {
                continue;
            }
            Optional<Strike> cause = open.stream()
                    .filter(strike -> strike.server().equals(one.from())
                            && one.times().startedWallMillis() - strike.wallMillis() >= 0
                            && one.times().startedWallMillis() - strike.wallMillis() < SWITCH_MILLIS)
                    .findFirst();
            cause.ifPresent(open::remove);
            if (cause.isEmpty()) {
                count++;
                System.out.println("  needless: " + one.group() + " epoch " + one.epoch() + ", "
                        + one.origin().trigger() + ": " + one.origin().cause());
            }
        }
        return count;
    }

    private int killed(Kept group) throws IOException {
        int count = 0;
        for (DatabaseServer server : group.servers) {
            for (String line :
                    lines(arena.plan().work().resolve("agent-" + server.name()).resolve("log"))) {
                if (line.contains("killing the server, process")) {
                    count++;
                    System.out.println("  killed: " + server.name() + ": " + line);
                }
            }
        }
        return count;
    }

    private int switchesOfSentinel(Kept group) throws IOException {
        return (int) lines(arena.plan().work().resolve(sentinels.get(0).name()).resolve("output.log")).stream()
                .filter(line -> line.contains("+switch-master " + group.name + " "))
                .count();
    }

    private static List<String> lines(Path log) throws IOException {
        return Arrays.asList(new String(Files.readAllBytes(log), StandardCharsets.UTF_8).split("\n", -1));
    }

    @Override
    public void close() throws IOException {
        for (Kept group : kept) {
            group.loads.forEach(WriteLoad::close);
        }
        for (ServerProcess one : work) {
            one.close();
        }
        for (SentinelProcess sentinel : sentinels) {
            sentinel.close();
        }
        arena.close();
    }
}
