package org.haarbiter.sim;

import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.policy.DrillPolicy;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.PromotionPolicy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.haarbiter.master.core.state.policy.SitePolicy;
import org.haarbiter.master.core.state.policy.Survival;
import org.jspecify.annotations.Nullable;

/** One simulation run from one seed. It injects faults, then heals them all and checks that every group recovers. */
public final class Simulation {
    /**
     * Faults that only some seeds inject. A fixed pattern lets a run select those seeds with {@code --from} and
     * {@code --step}.
     */
    enum ExtraFaults {
        /** {@link MasterRestoreFaults}. */
        RESTORED_MASTERS(3, 10),
        /** {@link ExternalReplicaFaults}. */
        EXTERNAL_REPLICAS(5, 10),
        /** {@link RestoreFaults}. */
        RESTORED_MEMBERS(7, 10),
        /** {@link ProbeFaults}. */
        PROBES(8, 10),
        /** No other faults, but replicas probe the primary's host, and agents request a shorter lease. */
        EARLY_DETECTION(9, 10),
        /** {@link CatchUpFaults}. */
        CATCH_UP(11, 20),
        /** A primary is cut off from its replicas. */
        ISOLATION(17, 20),
        /** {@link ReplicaExitFaults}. */
        REPLICA_EXITS(4, 20),
        /** {@link FaultInjector#makeServersBusy}. */
        BUSY_SERVERS(SeedRange.COMBINED.firstSeed, 1),
        /** {@link PowerLossFaults}. */
        POWER_LOSS(SeedRange.COMBINED.firstSeed, 1),
        /** {@link PlannedStopFaults}. */
        PLANNED_STOPS(10, 40),
        /** {@link QueryTimeoutFaults}. */
        QUERY_TIMEOUTS(12, 20),
        /** {@link ServerStateFaults}. */
        SERVER_STATES(6, 20);

        /** The faults that need no operator, neither to inject them nor to recover. */
        private static final Set<ExtraFaults> UNATTENDED = EnumSet.of(
                PROBES,
                EARLY_DETECTION,
                ISOLATION,
                REPLICA_EXITS,
                BUSY_SERVERS,
                POWER_LOSS,
                QUERY_TIMEOUTS,
                SERVER_STATES);

        final int firstSeed;
        final int step;

        ExtraFaults(int firstSeed, int step) {
            this.firstSeed = firstSeed;
            this.step = step;
        }

        static Set<ExtraFaults> of(long seed, SeedRange range, SeededRandom random) {
            Set<ExtraFaults> chosen = EnumSet.allOf(ExtraFaults.class);
            chosen.removeIf(faults -> switch (range) {
                case COMBINED -> !random.percent(faults == BUSY_SERVERS ? 80 : 30);
                case UNATTENDED, STOPPED_REPLICAS -> !UNATTENDED.contains(faults) || !random.percent(40);
                default -> seed % faults.step != faults.firstSeed;
            });
            return chosen;
        }
    }

    private static final long SECOND = 1_000_000_000L;
    private static final long GRACE_PERIOD = 8 * SECOND;

    /** The lowest lag limit, 1.6 s with the simulator's timing, and time for an election. */
    private static final long LAG_LIMIT_WITH_ELECTION_MILLIS = 3_000;

    /**
     * The result of a run.
     *
     * @param seed the seed
     * @param invariant the violated invariant; null if the run passed
     * @param message a description of the violation
     * @param recentEvents the last events of the run
     * @param counts the number of events of each kind
     */
    public record Result(
            long seed,
            @Nullable String invariant,
            String message,
            List<String> recentEvents,
            SortedMap<String, Long> counts) {}

    private Simulation() {}

    /** Runs one seed. */
    public static Result run(long seed) {
        return run(seed, 0, false);
    }

    /**
     * Runs one seed. A positive {@code fleetSize} simulates a mass failure with that many groups. With
     * 0, the seed determines the number of groups and the faults.
     */
    static Result run(long seed, int fleetSize, boolean keepTrace) {
        SeededRandom random = new SeededRandom(seed);
        SeedRange range = SeedRange.of(seed);
        return switch (range) {
            case GENERAL, REBUILDS, COMBINED, UNATTENDED, STOPPED_REPLICAS, ERRANT_TRANSACTIONS ->
                runGroups(seed, range, random, fleetSize, keepTrace);
            case SCRIPTED, MORE_SCRIPTS -> {
                ScriptedFaults.Script script = ScriptedFaults.Script.of(seed);
                World world = new World(script.config(random), random.split("world"), keepTrace);
                yield run(seed, world, keepTrace, () -> {
                    FaultInjector faults = new FaultInjector(world, random.split("faults"));
                    new ScriptedFaults(world, faults, random.split("script")).start(script);
                    runAndRecover(
                            world,
                            faults,
                            ScriptedFaults.END_NANOS,
                            () -> surviveLastingFaults(world, random.split("lasting faults")));
                });
            }
            case LYING_AGENT -> {
                World world = new World(LyingAgentSimulation.config(random), random.split("world"), keepTrace);
                yield run(seed, world, keepTrace, new LyingAgentSimulation(world, random)::run);
            }
            case REDIS_CLUSTER -> {
                World world = new World(
                        World.Config.mastersOnly(ReplicationProtocol.REDIS_CLUSTER, Policy.AVAILABLE),
                        random.split("world"),
                        keepTrace);
                yield run(seed, world, keepTrace, new ShardSimulation(world, random)::run);
            }
            case ELASTICSEARCH -> {
                World world = new World(
                        World.Config.mastersOnly(ReplicationProtocol.STREAM, Policy.LOSSLESS),
                        random.split("world"),
                        keepTrace);
                yield run(seed, world, keepTrace, new StreamSimulation(world, random)::run);
            }
        };
    }

    private static Result runGroups(long seed, SeedRange range, SeededRandom random, int fleetSize, boolean keepTrace) {
        Set<ExtraFaults> extras = ExtraFaults.of(seed, range, random.split("extras"));
        boolean stopsReplicas = range == SeedRange.STOPPED_REPLICAS;
        boolean unattended = range == SeedRange.UNATTENDED || stopsReplicas;
        boolean purgesLogs = range == SeedRange.ERRANT_TRANSACTIONS;
        boolean mysql = random.percent(65) || purgesLogs;
        SeededRandom engineRandom = random.split("engine");
        boolean rebuilds = range == SeedRange.REBUILDS
                || ((range == SeedRange.COMBINED || purgesLogs)
                        && random.split("rebuilds").percent(30));
        boolean redis = engineRandom.percent(12) && !rebuilds && !stopsReplicas && !purgesLogs;
        Policy randomPolicy = randomPolicy(random);
        // Only CatchUpFaults enables the catch-up, so that changes to it do not affect the other seeds.
        Policy policy = (redis ? randomAsyncPolicy(engineRandom) : unattended ? Policy.LOSSLESS : randomPolicy)
                .withPromotion(new PromotionPolicy(SitePolicy.ANY, 0, new TreeMap<>()))
                .withRebuild(rebuilds || unattended ? RebuildPolicy.AUTOMATIC : RebuildPolicy.MANUAL)
                .withSurvive(random.split("survive").percent(25) ? Survival.HOST : Survival.AUTO);
        boolean lossless = policy.durability() == Durability.LOSSLESS;
        int members = unattended ? 3 + random.nextInt(3) : 2 + random.nextInt(4);
        SeededRandom groupsRandom = random.split("mass");
        int groups =
                fleetSize > 0 ? fleetSize : groupsRandom.percent(rebuilds ? 50 : 8) ? 2 + groupsRandom.nextInt(4) : 1;
        int initialAcks = random.percent(60) ? -1 : lossless ? random.nextInt(2) : 0;
        World world = new World(
                new World.Config(
                        random.percent(85) ? 3 : 5,
                        members,
                        redis
                                ? ReplicationProtocol.REDIS
                                : mysql ? ReplicationProtocol.MYSQL : ReplicationProtocol.MARIADB,
                        policy,
                        // A group that is not lossless needs a watchdog: nothing else stops writes when the agent is
                        // down.
                        !lossless || unattended || random.percent(30),
                        initialAcks,
                        random.percent(90) ? QuorumLossPolicy.PEER_LEASE : QuorumLossPolicy.FENCE,
                        groups,
                        extras.contains(ExtraFaults.PROBES),
                        extras.contains(ExtraFaults.EARLY_DETECTION),
                        unattended),
                random.split("world"),
                keepTrace);
        return run(seed, world, keepTrace, () -> {
            Runnable lastPhase = () -> surviveLastingFaults(world, random.split("lasting faults"));
            if (stopsReplicas) {
                StoppedReplicaFaults stops = new StoppedReplicaFaults(world, random.split("stopped replicas"));
                stops.start();
                lastPhase = stops::abandonBackups;
            }
            world.purgesLogs = purgesLogs;
            runPhases(extras, world, random, fleetSize > 0, lastPhase);
        });
    }

    private static Result run(long seed, World world, boolean keepTrace, Runnable phases) {
        world.eventQueue.log("seed " + seed + ": " + world.config);
        String invariant = null;
        String message = "";
        try {
            phases.run();
        } catch (InvariantChecker.Violation e) {
            invariant = e.invariant;
            message = String.valueOf(e.getMessage());
        } catch (RuntimeException e) {
            java.io.StringWriter trace = new java.io.StringWriter();
            e.printStackTrace(new java.io.PrintWriter(trace));
            invariant = "exception";
            message = trace.toString();
        }
        world.counts.put("events", world.eventQueue.count());
        world.counts.put("writes-acknowledged", world.ackedWrites);
        return new Result(
                seed,
                invariant,
                message,
                keepTrace ? world.eventQueue.trace() : world.eventQueue.recent(),
                world.counts);
    }

    private static Policy randomPolicy(SeededRandom random) {
        if (random.percent(70)) {
            return new Policy(
                    Durability.LOSSLESS,
                    0,
                    0,
                    random.percent(40) ? NoSyncReplicaPolicy.DEGRADE : NoSyncReplicaPolicy.WAIT,
                    Policy.DEFAULT_PRIORITY,
                    DrillPolicy.KILL,
                    PromotionPolicy.DEFAULT,
                    RebuildPolicy.MANUAL,
                    Survival.AUTO,
                    0);
        }
        return random.percent(50)
                ? Policy.AVAILABLE
                : new Policy(
                        Durability.BOUNDED,
                        random.percent(80) ? 1_600 + random.nextInt(3_000) : 0,
                        5 + random.nextInt(100),
                        NoSyncReplicaPolicy.WAIT,
                        Policy.DEFAULT_PRIORITY,
                        DrillPolicy.KILL,
                        PromotionPolicy.DEFAULT,
                        RebuildPolicy.MANUAL,
                        Survival.AUTO,
                        0);
    }

    private static Policy randomAsyncPolicy(SeededRandom random) {
        return random.percent(50)
                ? Policy.AVAILABLE
                : new Policy(
                        Durability.BOUNDED,
                        1_600 + random.nextInt(3_000),
                        0,
                        random.percent(70) ? NoSyncReplicaPolicy.DEGRADE : NoSyncReplicaPolicy.WAIT,
                        Policy.DEFAULT_PRIORITY,
                        DrillPolicy.KILL,
                        PromotionPolicy.DEFAULT,
                        RebuildPolicy.MANUAL,
                        Survival.AUTO,
                        0);
    }

    private static void runPhases(
            Set<ExtraFaults> extras, World world, SeededRandom random, boolean massFailure, Runnable lastPhase) {
        FaultInjector faults = new FaultInjector(world, random.split("faults"));
        long faultsEndNanos = (8 + random.nextInt(8)) * SECOND;
        // An adoption that faults interrupt needs an operator.
        boolean adoptsFirst = random.percent(80) || world.config.unattended();
        world.eventQueue.schedule(adoptsFirst ? 2_500_000_000L : 0, () -> startFaults(world, faults, faultsEndNanos));
        if (!world.config.unattended()) {
            faults.injectReplicaErrors(random.split("untidy"), faultsEndNanos);
        }
        if (world.config.probeFaults()) {
            new ProbeFaults(world, faults, random.split("probe-faults")).start();
        }
        if (extras.contains(ExtraFaults.ISOLATION)) {
            faults.isolatePrimary(random.split("isolation"), faultsEndNanos);
        }
        if (extras.contains(ExtraFaults.RESTORED_MEMBERS)) {
            new RestoreFaults(world, faults, random.split("restore-faults")).start();
        }
        if (extras.contains(ExtraFaults.RESTORED_MASTERS)) {
            new MasterRestoreFaults(world, faults, random.split("master-restore-faults")).start();
        }
        if (extras.contains(ExtraFaults.EXTERNAL_REPLICAS)) {
            new ExternalReplicaFaults(world, faults, random.split("outsider-faults")).start();
        }
        if (extras.contains(ExtraFaults.REPLICA_EXITS)) {
            new ReplicaExitFaults(world, faults, random.split("replica exits")).start();
        }
        if (extras.contains(ExtraFaults.PLANNED_STOPS)) {
            new PlannedStopFaults(world, faults, random.split("planned stops")).start();
        }
        if (extras.contains(ExtraFaults.CATCH_UP)) {
            new CatchUpFaults(world, faults, random.split("catch-up-faults")).start();
        }
        if (extras.contains(ExtraFaults.BUSY_SERVERS)) {
            faults.makeServersBusy(random.split("busy servers"));
        }
        if (extras.contains(ExtraFaults.POWER_LOSS)) {
            new PowerLossFaults(world, faults, random.split("power loss")).start();
        }
        if (extras.contains(ExtraFaults.QUERY_TIMEOUTS) && world.config.kind() == ReplicationProtocol.MARIADB) {
            new QueryTimeoutFaults(world, faults, random.split("query timeouts")).start();
        }
        if (extras.contains(ExtraFaults.SERVER_STATES) && world.config.kind().gtidBased()) {
            new ServerStateFaults(world, random.split("server states")).start();
        }
        if (world.purgesLogs) {
            new ErrantFaults(world, faults, random.split("errant transactions")).start();
        }
        if (world.rebuildsAutomatically()) {
            new RebuildFaults(world, faults, random.split("rebuild-faults")).start();
        }
        if (massFailure) {
            faults.injectMassFailure(faultsEndNanos);
        }
        runAndRecover(world, faults, faultsEndNanos, lastPhase);
    }

    /** Without an operator, the faults wait for an adoption that failing probes have delayed. */
    private static void startFaults(World world, FaultInjector faults, long faultsEndNanos) {
        if (world.awaitsAdoption()) {
            world.eventQueue.schedule(SECOND / 2, () -> startFaults(world, faults, faultsEndNanos));
        } else {
            faults.injectUntil(faultsEndNanos);
        }
    }

    /**
     * Runs until the faults end, heals them, and checks that every group recovers.
     *
     * @param lastPhase follows the recovery in a run without an operator
     */
    private static void runAndRecover(World world, FaultInjector faults, long faultsEndNanos, Runnable lastPhase) {
        world.start();
        while (world.eventQueue.step(faultsEndNanos)) {
            // Each event checks the invariants it could break.
        }
        world.eventQueue.log("all faults end");
        faults.healAll();
        long healedNanos = world.eventQueue.now();
        if (!world.config.unattended()) {
            runOperator(world, healedNanos);
        }
        long nextCheck = healedNanos + SECOND;
        for (SimGroup group : world.groups) {
            while (world.invariants.unhealthyReason(group, healedNanos) != null
                    && nextCheck
                            < Math.max(
                                    healedNanos + 5 * GRACE_PERIOD,
                                    Math.min(group.lastPromoteNanos, healedNanos + 10 * GRACE_PERIOD) + GRACE_PERIOD)) {
                while (world.eventQueue.step(nextCheck)) {
                    // Each event checks the invariants it could break.
                }
                nextCheck += SECOND / 2;
                if (world.config.unattended() && nextCheck > healedNanos + 2 * GRACE_PERIOD) {
                    RebuildFaults.rebuildIfAllMayHaveOnlyCopies(world, group);
                }
            }
            String reason = world.invariants.unhealthyReason(group, healedNanos);
            if (reason != null) {
                logReports(world, group);
                throw new InvariantChecker.Violation(
                        "liveness",
                        "group " + group.name + " is unhealthy: " + reason + "; " + world.explain(group.name));
            }
        }
        SimEndpoints endpoints = world.endpoints;
        if (endpoints != null) {
            for (long until = nextCheck;
                    endpoints.unhealthyReason() != null && until < nextCheck + GRACE_PERIOD;
                    until += SECOND / 2) {
                while (world.eventQueue.step(until)) {
                    // Each event checks the invariants it could break.
                }
            }
            String reason = endpoints.unhealthyReason();
            if (reason != null) {
                throw new InvariantChecker.Violation("liveness", "endpoints: " + reason);
            }
        }
        if (world.config.unattended()) {
            lastPhase.run();
        }
    }

    /** Adds what the leader knows of each member's data to the events that a failure prints. */
    private static void logReports(World world, SimGroup group) {
        SimMaster leader = world.leader();
        Group committed = world.committed(group);
        if (leader == null || committed == null) {
            return;
        }
        world.eventQueue.log("the primary is " + committed.primary() + ", its replicas are "
                + committed.replicas().stream()
                        .map(member -> member.name() + " " + member.ackRole())
                        .toList() + ", and the minimum position is "
                + committed.minPosition() + "; " + world.explainJoin(group));
        leader.arbiter()
                .reportsOf(group.name)
                .forEach((member, last) -> world.eventQueue.log(member + " has " + last.received() + ", " + last.data()
                        + ", " + last.report().data()));
    }

    /**
     * Cuts off a healthy group's primary and a minority of the masters, or a site, and never heals that. Writes must
     * resume.
     */
    private static void surviveLastingFaults(World world, SeededRandom random) {
        world.runFor(GRACE_PERIOD);
        SimGroup group = world.groups.get(random.nextInt(world.groups.size()));
        Group committed = Objects.requireNonNull(world.committed(group));
        // The recovery has shown that every other member needs an operator's rebuild.
        if (world.excuses(Exemption.MANUAL_REBUILD, committed.replicas().size() < 2)) {
            return;
        }
        if (committed.isLosslessByAcks()
                && committed.mustSurviveSite()
                && committed.replicas().size() == group.servers.size() - 1
                && random.percent(60)) {
            surviveSiteLoss(
                    world,
                    group,
                    committed
                            .member(group.servers.get(random.nextInt(group.servers.size())).name)
                            .site());
            return;
        }
        if (committed.isLosslessByAcks() && committed.replicas().size() > 2 && random.percent(50)) {
            world.count("replica-lost-for-good");
            world.partition(committed
                    .replicas()
                    .get(random.nextInt(committed.replicas().size()))
                    .name()::equals);
            world.runFor(2 * GRACE_PERIOD);
        }
        world.count("fault-never-healed");
        String primary = committed.primary();
        world.partition(primary::equals);
        int first = random.nextInt(world.masters.size());
        long maxLagMillis = committed.policy().maxLagMillis();
        boolean allowsElection = !world.excuses(
                Exemption.ELECTION_EXCEEDS_LAG_LIMIT,
                maxLagMillis > 0 && maxLagMillis < LAG_LIMIT_WITH_ELECTION_MILLIS);
        for (int i = 0; allowsElection && i < world.masters.size() / 2; i++) {
            world.partition(world.masters.get((first + i) % world.masters.size()).name::equals);
        }
        if (!world.runUntil(() -> !primary.equals(world.invariants.lastWriter(group)), 5 * GRACE_PERIOD)) {
            throw new InvariantChecker.Violation(
                    "liveness",
                    "group " + group.name + " has not replaced " + primary + "; " + world.explain(group.name));
        }
    }

    private static void surviveSiteLoss(World world, SimGroup group, String site) {
        world.count("site-lost-for-good");
        world.partition(host -> site.equals(world.sites.get(host)));
        world.runFor(SECOND);
        long lostNanos = world.eventQueue.now();
        if (!world.runUntil(
                () -> world.invariants.hasAcknowledgedSince(group, lostNanos)
                        && !site.equals(world.sites.get(world.invariants.lastWriter(group))),
                5 * GRACE_PERIOD)) {
            throw new InvariantChecker.Violation(
                    "liveness",
                    "group " + group.name + " has not survived the loss of site " + site + "; "
                            + world.explain(group.name));
        }
    }

    /**
     * Rebuilds servers that have errant transactions or have diverged from the primary. This takes an operator, who
     * either requests a rebuild or provisions the server manually.
     */
    private static void rebuildDiverged(World world, SimGroup group, Group committed) {
        SimServer primary = group.server(committed.primary());
        for (SimServer server : group.servers) {
            Member member = committed.members().get(server.name);
            if (!(committed.phase() instanceof Phase.Steady) || !primary.isResponsive() || !server.isResponsive()) {
                continue;
            }
            if (member == null) {
                // A removed member can rejoin with a copy of the primary's data. If its GTIDs were reused, the masters
                // trust only their own copy.
                if (committed.history().membership().removed().contains(server.name)
                        && (!RebuildFaults.mayHaveReusedGtids(world, committed, server)
                                || !isReportedErrant(world, server))) {
                    if (world.random.percent(10)) {
                        world.count("reprovisioned-removed");
                        server.provision(primary);
                    }
                } else if (isReportedErrant(world, server) || isReportedMissingTransactions(world, server)) {
                    world.count("rebuilt-non-member");
                    world.command(new AdminCommand.Rebuild(
                            group.name, server.name, null, 0, "operator", "its data can be discarded"));
                }
                continue;
            }
            if (server == primary) {
                // The server may have been promoted although it had diverged from an earlier primary.
                server.diverged = false;
            } else if (RebuildFaults.isLeftToLeader(world, committed, member)) {
                world.count("rebuild-left-to-leader");
            } else if (server.diverged && primary.writable) {
                // A primary that is not writable may be the one that has lost writes.
                world.count("reprovisioned-diverged");
                server.provision(primary);
            } else if (member.status() == MembershipStatus.OUT_OF_SYNC
                    && member.donor() == null
                    && (server.firstMissingFrom(primary) != 0
                            || server.rebuilding
                            // Commits that wait for an ack are not in the primary's position, so they look errant on
                            // this server, which may be the only one that could acknowledge them.
                            || isReportedErrant(world, server)
                            || isReportedMissingTransactions(world, server))) {
                world.command(
                        new AdminCommand.Rebuild(group.name, server.name, null, 0, "operator", "errant transactions"));
            }
        }
    }

    private static boolean isReportedErrant(World world, SimServer server) {
        return world.explainJoin(server.group).startsWith(server.name + " has errant transactions ");
    }

    private static boolean isReportedMissingTransactions(World world, SimServer server) {
        return world.explainJoin(server.group).startsWith(server.name + " is missing transactions ");
    }

    /**
     * Guesses the group's primary. Restarted Redis servers have no source, so for Redis the writable server is chosen.
     */
    private static SimServer likelyPrimary(World world, SimGroup group) {
        SimServer randomServer = group.servers.get(world.random.nextInt(group.servers.size()));
        return group.kind.resyncsAutomatically()
                ? group.servers.stream()
                        .filter(server -> server.writable)
                        .findFirst()
                        .orElse(randomServer)
                : randomServer;
    }

    /**
     * How long the operator waits after a promote command. A promotion that cannot succeed is aborted only after its
     * timeout.
     */
    private static final long PROMOTE_WAIT = 4 * SECOND;

    private static final Pattern REMEDY = Pattern.compile("hactl promote \\S+ (\\S+) --accept-data-loss");

    /**
     * Restarted masters cannot tell a writable server that has missed the adoption from one that was released after
     * their backup. They ask the operator to make it read-only.
     */
    private static void restartUnmanagedWriters(World world, SimGroup group) {
        for (SimAgent agent : group.agents) {
            if (agent.server.writable && agent.storedStamp().epoch() == 0) {
                world.count("operator-restarted-unmanaged-writer");
                agent.server.crash("an operator restarts it");
                agent.server.boot(0);
            }
        }
    }

    /** Simulates an operator who resumes paused groups, promotes a member, and accepts data loss as a last resort. */
    private static void runOperator(World world, long healedNanos) {
        world.eventQueue.schedule(SECOND / 2, () -> {
            for (SimGroup group : world.groups) {
                Group committed = world.committed(group);
                if (committed != null && committed.maintenance().pause() != null) {
                    world.command(new AdminCommand.Resume(group.name, null, "operator", "the faults are over"));
                }
                for (String member : committed == null
                        ? List.<String>of()
                        : committed.maintenance().overrides().fenced().keySet()) {
                    world.command(new AdminCommand.Unfence(group.name, member, "operator", "the faults are over"));
                }
                if (committed != null) {
                    committed.members().values().stream()
                            .filter(member -> member.rebuildFailure() != null)
                            .forEach(member -> world.command(new AdminCommand.Rebuild(
                                    group.name, member.name(), null, 0, "operator", "the faults are over")));
                    group.servers.stream()
                            .filter(server -> !committed.isAccepted(server.name))
                            .forEach(server -> world.command(new AdminCommand.AcceptMember(
                                    group.name, server.name, null, "operator", "it is expected")));
                }
                if (committed != null) {
                    ErrantFaults.acceptForStrandedReplicas(world, group, committed);
                    rebuildDiverged(world, group, committed);
                }
                // Allow time for automatic recovery and for the last promote command.
                boolean waiting = world.eventQueue.now()
                        < Math.max(
                                Math.max(healedNanos + GRACE_PERIOD, group.lastPromoteNanos + PROMOTE_WAIT),
                                group.awaitsFallbackUntilNanos);
                if (world.restores > 0) {
                    MasterRestoreFaults.runOperator(world, group, waiting);
                }
                if (!waiting && world.isBlockedBy(group, Rule.LOG_OUTDATED)) {
                    restartUnmanagedWriters(world, group);
                    continue;
                }
                if (!waiting && CatchUpFaults.overridePolicy(world, group)) {
                    continue;
                }
                if (!waiting && committed == null) {
                    SimServer candidate = likelyPrimary(world, group);
                    CommandOutcome outcome = world.command(new AdminCommand.Promote(
                            group.name, candidate.name, false, 0, "operator", "it was the primary"));
                    if (outcome != null
                            && outcome.message().contains("--accept-data-loss")
                            && (world.random.percent(30) || world.eventQueue.now() > healedNanos + 2 * GRACE_PERIOD)) {
                        world.count("operator-accepted-data-loss");
                        world.command(new AdminCommand.Promote(
                                group.name, candidate.name, true, 0, "operator", "it is the most advanced"));
                    }
                } else if (!waiting
                        && (world.isBlockedBy(group, Rule.SELECT_FAILOVER_CANDIDATE)
                                || world.isBlockedBy(group, Rule.CANDIDATE_LOST))
                        // A check that has waited for the fallback comes first.
                        && world.eventQueue.now() >= group.awaitsFallbackUntilNanos + SECOND / 2
                        && world.random.percent(50)) {
                    SimServer other = group.servers.get(world.random.nextInt(group.servers.size()));
                    group.lastPromoteNanos = world.eventQueue.now();
                    world.command(new AdminCommand.Promote(
                            group.name, other.name, false, 0, "operator", "try another member"));
                } else if (!waiting && world.explain(group.name).contains("accept-data-loss")) {
                    String completeServer = world.invariants.serverWithAllWrites(group);
                    // Until the drain timeout, only the member that the last command has named can be selected.
                    long fallbackNanos = group.lastPromoteNanos
                            + world.ruleSettings.waits().drainTimeoutMillis() * 1_000_000L
                            + SECOND;
                    if (completeServer != null && world.eventQueue.now() < fallbackNanos) {
                        group.awaitsFallbackUntilNanos = fallbackNanos;
                        continue;
                    }
                    world.count("operator-accepted-data-loss");
                    if (completeServer != null) {
                        throw new InvariantChecker.Violation(
                                "15 no needless data-loss override",
                                "an operator must accept data loss although " + completeServer
                                        + " is running and has every acknowledged write; " + world.explain(group.name));
                    }
                    group.lastPromoteNanos = world.eventQueue.now();
                    Matcher remedy = REMEDY.matcher(world.explain(group.name));
                    SimServer target = remedy.find() && world.random.percent(70)
                            ? group.server(remedy.group(1))
                            : group.servers.get(world.random.nextInt(group.servers.size()));
                    world.command(new AdminCommand.Promote(group.name, target.name, true, 0, "operator", "no proof"));
                }
            }
            runOperator(world, healedNanos);
        });
    }
}
