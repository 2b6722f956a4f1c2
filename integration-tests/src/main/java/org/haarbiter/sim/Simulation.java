package org.haarbiter.sim;

import java.util.List;
import java.util.SortedMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.hearing.WhenArbiterLost;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.state.Drills;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;

/** One run from one seed: first faults, then everything heals and progress is demanded. */
public final class Simulation {
    /** Faults that only some seeds inject. A fixed pattern lets a run select those seeds with {@code --from} and {@code --step}. */
    enum ExtraFaults {
        /** {@link MasterRestoreFaults}. */
        RESTORED_MASTERS(3, 10),
        /** {@link OutsiderFaults}. */
        OUTSIDERS(5, 10),
        /** {@link RestoreFaults}. */
        RESTORED_MEMBERS(7, 10),
        /** {@link ProbeFaults}. */
        PROBES(8, 10),
        /** A primary is cut off from its replicas. */
        ISOLATION(17, 20);

        final int firstSeed;
        final int step;

        ExtraFaults(int firstSeed, int step) {
            this.firstSeed = firstSeed;
            this.step = step;
        }

        boolean injectedBy(long seed) {
            return seed % step == firstSeed;
        }
    }

    private static final long SECOND = 1_000_000_000L;
    private static final long PATIENCE = 8 * SECOND;

    /**
     * The result of a run.
     *
     * @param seed the seed
     * @param invariant the invariant that broke; null if none did
     * @param sentence a description of what happened
     * @param recent the last events before the end
     * @param counts how often each kind of event happened
     */
    public record Result(
            long seed,
            @Nullable String invariant,
            String sentence,
            List<String> recent,
            SortedMap<String, Long> counts) {}

    private Simulation() {}

    /** Runs one seed. */
    public static Result run(long seed) {
        return run(seed, 0, false);
    }

    /** With {@code fleet} groups the story is a storm, and groups move; with 0 the seed draws the number and the faults. */
    static Result run(long seed, int fleet, boolean everything) {
        Chance chance = new Chance(seed);
        boolean mysql = chance.percent(65);
        Chance engine = chance.split("engine");
        boolean redis = engine.percent(12);
        Policy drawn = policy(chance);
        Policy policy = redis ? asynchronous(engine) : drawn;
        boolean lossless = policy.durability() == Durability.LOSSLESS;
        int members = 2 + chance.below(4);
        Chance mass = chance.split("mass");
        int groups = fleet > 0 ? fleet : mass.percent(8) ? 2 + mass.below(4) : 1;
        int open = chance.percent(60) ? -1 : lossless ? chance.below(2) : 0;
        World world = new World(
                new World.Shape(
                        chance.percent(85) ? 3 : 5,
                        members,
                        redis
                                ? PositionKind.REPLICATION_OFFSET
                                : mysql ? PositionKind.MYSQL_GTID : PositionKind.MARIADB_GTID,
                        policy,
                        // Without a log that is lossless nothing else would stop a server whose agent is gone.
                        !lossless || chance.percent(30),
                        open,
                        chance.percent(90) ? WhenArbiterLost.HOLD : WhenArbiterLost.FENCE,
                        groups,
                        ExtraFaults.PROBES.injectedBy(seed)),
                chance.split("world"),
                everything);
        world.timeline.note("seed " + seed + ": " + world.shape);
        String invariant = null;
        String sentence = "";
        try {
            play(seed, world, chance, fleet > 0);
        } catch (Truth.Violation e) {
            invariant = e.invariant;
            sentence = String.valueOf(e.getMessage());
        } catch (RuntimeException e) {
            java.io.StringWriter trace = new java.io.StringWriter();
            e.printStackTrace(new java.io.PrintWriter(trace));
            invariant = "exception";
            sentence = trace.toString();
        }
        world.counts.put("events", world.timeline.count());
        world.counts.put("writes-acknowledged", world.writes);
        return new Result(
                seed,
                invariant,
                sentence,
                everything ? world.timeline.transcript() : world.timeline.recent(),
                world.counts);
    }

    private static Policy policy(Chance chance) {
        if (chance.percent(70)) {
            return new Policy(
                    Durability.LOSSLESS,
                    0,
                    0,
                    chance.percent(40) ? OnNoAcknowledger.DEGRADE : OnNoAcknowledger.WAIT,
                    Policy.USUAL_PRIORITY,
                    Drills.KILL);
        }
        return chance.percent(50)
                ? Policy.AVAILABLE
                : new Policy(
                        Durability.BOUNDED,
                        chance.percent(80) ? 1_600 + chance.below(3_000) : 0,
                        5 + chance.below(100),
                        OnNoAcknowledger.WAIT,
                        Policy.USUAL_PRIORITY,
                        Drills.KILL);
    }

    private static Policy asynchronous(Chance chance) {
        return chance.percent(50)
                ? Policy.AVAILABLE
                : new Policy(
                        Durability.BOUNDED,
                        1_600 + chance.below(3_000),
                        0,
                        chance.percent(70) ? OnNoAcknowledger.DEGRADE : OnNoAcknowledger.WAIT,
                        Policy.USUAL_PRIORITY,
                        Drills.KILL);
    }

    private static void play(long seed, World world, Chance chance, boolean storm) {
        Faults faults = new Faults(world, chance.split("faults"));
        long safety = (8 + chance.below(8)) * SECOND;
        world.timeline.after(chance.percent(80) ? 2_500_000_000L : 0, () -> faults.between(safety));
        faults.untidy(chance.split("untidy"), safety);
        if (world.shape.probeFaults()) {
            new ProbeFaults(world, faults, chance.split("probe-faults")).start();
        }
        if (ExtraFaults.ISOLATION.injectedBy(seed)) {
            faults.isolatePrimary(chance.split("isolation"), safety);
        }
        if (ExtraFaults.RESTORED_MEMBERS.injectedBy(seed)) {
            new RestoreFaults(world, faults, chance.split("restore-faults")).start();
        }
        if (ExtraFaults.RESTORED_MASTERS.injectedBy(seed)) {
            new MasterRestoreFaults(world, faults, chance.split("master-restore-faults")).start();
        }
        if (ExtraFaults.OUTSIDERS.injectedBy(seed)) {
            new OutsiderFaults(world, faults, chance.split("outsider-faults")).start();
        }
        if (storm) {
            faults.storm(safety);
        }
        world.start();
        while (world.timeline.step(safety)) {
            // Each event checks the invariants it could break.
        }
        world.timeline.note("everything heals");
        faults.healAll();
        long healed = world.timeline.now();
        operate(world, healed);
        long next = healed + SECOND;
        for (SimGroup group : world.groups) {
            while (world.truth.notWell(group, healed) != null
                    && next
                            < Math.max(
                                    healed + 5 * PATIENCE,
                                    Math.min(group.orderedAt, healed + 10 * PATIENCE) + PATIENCE)) {
                while (world.timeline.step(next)) {
                    // Each event checks the invariants it could break.
                }
                next += SECOND / 2;
            }
            String bad = world.truth.notWell(group, healed);
            if (bad != null) {
                throw new Truth.Violation(
                        "liveness", "group " + group.name + " isn't well: " + bad + "; " + world.why(group));
            }
        }
        SimEndpoints endpoints = world.endpoints;
        if (endpoints != null) {
            for (long until = next; endpoints.notWell() != null && until < next + PATIENCE; until += SECOND / 2) {
                while (world.timeline.step(until)) {
                    // Each event checks the invariants it could break.
                }
            }
            String bad = endpoints.notWell();
            if (bad != null) {
                throw new Truth.Violation("liveness", "endpoints: " + bad);
            }
        }
    }

    /**
     * Rebuilds servers that hold more than an open primary. Such a server waits for an operator, who has it rebuilt or provisions it by
     * hand.
     */
    private static void rebuild(World world, SimGroup group, Group committed) {
        SimServer primary = group.server(committed.primary());
        for (SimServer server : group.servers) {
            Member member = committed.members().get(server.name);
            if (!(committed.phase() instanceof Phase.Steady) || !primary.answers() || !server.answers()) {
                continue;
            }
            if (member == null) {
                // Nobody rebuilds what was removed, and joins only where it fits.
                if (committed.history().past().removed().contains(server.name)) {
                    if (world.chance.percent(10)) {
                        world.count("provisioned-anew-removed");
                        server.provision(primary);
                    }
                } else if (world.whyNotJoined(group).startsWith(server.name + " holds ")) {
                    world.count("rebuilt-stranger");
                    world.command(new Command.Rebuild(group.name, server.name, null, "person", "it may go"));
                }
                continue;
            }
            if (server == primary) {
                // It may have parted from an earlier one, and was promoted all the same.
                server.parted = false;
            } else if (server.parted) {
                world.count("provisioned-anew-parted");
                server.provision(primary);
            } else if (member.standing() == Standing.AWAY
                    && member.donor() == null
                    && (server.beyond(primary) != 0
                            || server.rebuilding
                            // What a primary's commits wait for isn't in its position, and this one alone could
                            // acknowledge it.
                            || world.whyNotJoined(group).startsWith(server.name + " holds "))) {
                world.command(new Command.Rebuild(group.name, server.name, null, "person", "it has parted"));
            }
        }
    }

    /** Guesses the group's primary. Restarted Redis servers all follow no source, so there the server that takes writes is the primary. */
    private static SimServer likelyPrimary(World world, SimGroup group) {
        SimServer any = group.servers.get(world.chance.below(group.servers.size()));
        return group.kind.copiedByFollowing()
                ? group.servers.stream()
                        .filter(server -> server.writable)
                        .findFirst()
                        .orElse(any)
                : any;
    }

    /** The time that an operator waits after ordering a promotion. An impossible promotion is given up only after its limit. */
    private static final long ORDER_TAKES = 4 * SECOND;

    private static final Pattern ADVICE = Pattern.compile("hactl promote \\S+ (\\S+) --accept-data-loss");
    private static final Pattern HELD = Pattern.compile("(CHOOSE_SEALED|CANDIDATE_LOST) holds");

    /** Acts as a watching operator: ends pauses, names the primary, and accepts a loss if nothing else helps. */
    private static void operate(World world, long healed) {
        world.timeline.after(SECOND / 2, () -> {
            for (SimGroup group : world.groups) {
                Group committed = world.committed(group);
                if (committed != null && committed.maintenance().pause() != null) {
                    world.command(new Command.Resume(group.name, "person", "all is well"));
                }
                for (String member : committed == null
                        ? List.<String>of()
                        : committed.maintenance().orders().fenced().keySet()) {
                    world.command(new Command.Unfence(group.name, member, "person", "all is well"));
                }
                if (world.truth.newest().keptElsewhere(group.name)) {
                    world.takeOver(group);
                }
                if (committed != null) {
                    rebuild(world, group, committed);
                }
                // What was ordered takes its time.
                boolean patient = world.timeline.now() < Math.max(healed + PATIENCE, group.orderedAt + ORDER_TAKES);
                if (world.restores > 0) {
                    MasterRestoreFaults.operate(world, group, patient);
                }
                if (!patient && world.why(group).contains("LOG_OUTDATED holds")) {
                    continue;
                }
                if (!patient && committed == null) {
                    SimServer likely = likelyPrimary(world, group);
                    Outcome outcome = world.command(
                            new Command.Promote(group.name, likely.name, false, "person", "it was the primary"));
                    if (outcome != null
                            && outcome.sentence().contains("--accept-data-loss")
                            && (world.chance.percent(30) || world.timeline.now() > healed + 2 * PATIENCE)) {
                        world.count("a-person-had-to-accept-loss");
                        world.command(new Command.Promote(group.name, likely.name, true, "person", "it is the newest"));
                    }
                } else if (!patient && HELD.matcher(world.why(group)).find() && world.chance.percent(50)) {
                    SimServer other = group.servers.get(world.chance.below(group.servers.size()));
                    group.orderedAt = world.timeline.now();
                    world.command(new Command.Promote(group.name, other.name, false, "person", "another"));
                } else if (!patient && world.why(group).contains("accept-data-loss")) {
                    world.count("a-person-had-to-accept-loss");
                    String whole = world.truth.holdsEverything(group);
                    // One that was chosen and can't open is given up by a command that loses nothing.
                    if (whole != null && !world.why(group).contains("CANDIDATE_LOST holds")) {
                        throw new Truth.Violation(
                                "17 nobody is asked for what isn't lost",
                                "a person must accept a loss though " + whole
                                        + " runs and holds every acknowledged write; " + world.why(group));
                    }
                    group.orderedAt = world.timeline.now();
                    Matcher advice = ADVICE.matcher(world.why(group));
                    SimServer most = advice.find() && world.chance.percent(70)
                            ? group.server(advice.group(1))
                            : group.servers.get(world.chance.below(group.servers.size()));
                    world.command(new Command.Promote(group.name, most.name, true, "person", "no proof"));
                }
            }
            operate(world, healed);
        });
    }
}
