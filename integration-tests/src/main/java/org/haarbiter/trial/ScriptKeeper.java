package org.haarbiter.trial;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.haarbiter.agent.daemon.AgentSettings;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.WriteLoad;
import org.haarbiter.words.Position;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * A keeper like a script that somebody could write for one group on one machine. It has sessions open with all servers, and switches
 * as soon as the primary's process ends. It asks no quorum, grants no lease, keeps no log, and publishes nothing in the DNS. Two
 * such scripts would make two writers. So its time is the time that servers, clients and machine take. Any time beyond that is an
 * arbiter's own.
 */
final class ScriptKeeper implements Keeper, AutoCloseable {
    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final Duration LOOK = Duration.ofMillis(500);
    private static final long BETWEEN_LOOKS_NANOS = 100_000_000;

    private final Arena arena;
    private final TreeMap<String, Seat> seats = new TreeMap<>();
    private final SortedMap<String, Double> phases = new TreeMap<>();
    private volatile boolean closed;
    private volatile String primary;
    private volatile @Nullable String failure;
    private long epoch = 1_000;

    /** A server with its engine. Commands have a thread of their own, and probes run on another thread. */
    private static final class Seat {
        final DatabaseServer server;
        final Engine engine;
        final ExecutorService commands = Executors.newSingleThreadExecutor(task -> {
            Thread thread = new Thread(task, "script");
            thread.setDaemon(true);
            return thread;
        });
        volatile @Nullable Observation seen;

        Seat(DatabaseServer server, Engine engine) {
            this.server = server;
            this.engine = engine;
        }

        Position position(String text) {
            return engine.traits().positionKind().parse(text);
        }
    }

    /** A command of the engine. */
    private interface Order<T> {
        @Nullable
        T carryOut(Engine engine) throws EngineException;
    }

    private ScriptKeeper(Arena arena, DatabaseServer primary) {
        this.arena = arena;
        this.primary = primary.name();
    }

    /** Ends the arena's arbiter, and starts a script keeper in its place. */
    static ScriptKeeper start(Arena arena, DatabaseServer primary) throws IOException {
        arena.endArbiter();
        ScriptKeeper keeper = new ScriptKeeper(arena, primary);
        for (DatabaseServer server : arena.databases().servers()) {
            Path settings =
                    arena.plan().work().resolve("agent-" + server.name()).resolve("ha-agent.yaml");
            Seat seat = new Seat(server, AgentSettings.read(settings).server().open());
            seat.engine.onDeath((instance, evidence) -> keeper.died(seat));
            keeper.seats.put(server.name(), seat);
        }
        Thread looks = new Thread(keeper::look, "script-looks");
        looks.setDaemon(true);
        looks.start();
        keeper.awaitRunning();
        Seat open = keeper.seat(primary.name());
        order(open, engine -> {
                    engine.promote(new Promotion(keeper.epoch, "", keeper.acknowledgers()), () -> true, LIMIT);
                    return null;
                })
                .join();
        return keeper;
    }

    /** The number of acknowledgers that an arbiter would use. */
    private int acknowledgers() {
        return Math.max(1, seats.size() / 2);
    }

    private Seat seat(String name) {
        Seat seat = seats.get(name);
        if (seat == null) {
            throw new IllegalArgumentException("no server '" + name + "'");
        }
        return seat;
    }

    private void look() {
        while (!closed) {
            for (Seat seat : seats.values()) {
                seat.seen = seat.engine.observe(LOOK);
            }
            LockSupport.parkNanos(BETWEEN_LOOKS_NANOS);
        }
    }

    private void awaitRunning() throws IOException {
        await(
                "all servers run",
                LIMIT,
                () -> seats.values().stream().allMatch(seat -> {
                    Observation seen = seat.seen;
                    return seen != null && seen.state() == ServerState.RUNNING;
                }));
    }

    /** A condition that the keeper waits for. */
    private interface Condition {
        boolean holds();
    }

    private void await(String what, Duration limit, Condition condition) throws IOException {
        long end = System.nanoTime() + limit.toNanos();
        while (!condition.holds()) {
            String problem = failure;
            if (problem != null || System.nanoTime() - end > 0) {
                throw new IOException(
                        "by hand: " + (problem == null ? "not in time: " + what + "; " + states() : problem));
            }
            LockSupport.parkNanos(1_000_000);
        }
    }

    private String states() {
        return seats.values().stream()
                .map(seat -> seat.server.name() + " " + seat.seen)
                .collect(Collectors.joining("; "));
    }

    private static <T> CompletableFuture<@Nullable T> order(Seat seat, Order<T> order) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return order.carryOut(seat.engine);
                    } catch (EngineException e) {
                        throw new CompletionException(e);
                    }
                },
                seat.commands);
    }

    private void died(Seat seat) {
        if (!closed && seat.server.name().equals(primary)) {
            CompletableFuture.runAsync(() -> replace(seat)).exceptionally(problem -> {
                failure = String.valueOf(problem.getMessage());
                return null;
            });
        }
    }

    private void replace(Seat old) {
        long began = System.nanoTime();
        List<Seat> replicas =
                seats.values().stream().filter(seat -> seat != old).toList();
        List<CompletableFuture<@Nullable Observation>> sealing = new ArrayList<>();
        for (Seat replica : replicas) {
            sealing.add(order(replica, engine -> {
                Observation after = engine.seal(LIMIT);
                return after == null ? engine.observe(LOOK) : after;
            }));
        }
        Seat best = replicas.get(0);
        String holds = "";
        for (int i = 0; i < replicas.size(); i++) {
            Observation sealed = sealing.get(i).join();
            Seat replica = replicas.get(i);
            if (sealed != null && replica.position(sealed.received()).covers(replica.position(holds))) {
                best = replica;
                holds = sealed.received();
            }
        }
        long sealed = System.nanoTime();
        String upTo = holds;
        Seat chosen = best;
        epoch++;
        CompletableFuture<@Nullable Object> opening = order(chosen, engine -> {
            engine.promote(new Promotion(epoch, upTo, acknowledgers()), () -> true, LIMIT);
            return null;
        });
        for (Seat replica : replicas) {
            if (replica != chosen) {
                follow(replica, chosen);
            }
        }
        opening.join();
        phases.put("sealed", (sealed - began) / 1e6);
        phases.put("promoted", (System.nanoTime() - sealed) / 1e6);
        primary = chosen.server.name();
    }

    private static CompletableFuture<@Nullable Object> follow(Seat replica, Seat source) {
        return order(replica, engine -> {
            engine.follow(new Following(source.server.address(), true), LIMIT);
            return null;
        });
    }

    /** Brings the struck server back as a replica. If it holds more than the others, it gets a copy of the primary's data. */
    void heal(String struck) throws IOException {
        Seat back = seat(struck);
        Seat open = seat(primary);
        order(open, engine -> {
                    engine.settle(LIMIT);
                    return null;
                })
                .join();
        back.seen = null;
        back.server.restart();
        back.server.awaitReady(LIMIT);
        awaitRunning();
        Observation own = back.seen;
        Observation newest = open.seen;
        boolean whole = own != null
                && newest != null
                && back.position(newest.received()).covers(back.position(own.received()));
        if (!whole) {
            order(back, engine -> {
                        engine.rebuild(open.server.address(), (stage, done, total) -> {}, LIMIT);
                        return null;
                    })
                    .join();
        }
        follow(back, open).join();
    }

    @Override
    public String word() {
        return "by hand";
    }

    @Override
    public DatabaseServer awaitWhole(Duration limit) throws IOException {
        await(
                "the others follow " + primary,
                limit,
                () -> seats.values().stream().allMatch(seat -> {
                    Observation seen = seat.seen;
                    return seen != null
                            && (seat.server.name().equals(primary)
                                    ? seen.writable()
                                    : seen.receiving()
                                            && seat(primary).server.address().equals(seen.source()));
                }));
        return awaitSettled(limit);
    }

    @Override
    public DatabaseServer awaitSettled(Duration limit) throws IOException {
        await("the primary is open", limit, () -> seat(primary).server.isAlive());
        return seat(primary).server;
    }

    @Override
    public WriteLoad.Target target(FailoverTrial.Client client) {
        return arena.byMembers();
    }

    @Override
    public void switchOver() {
        throw new UnsupportedOperationException("by hand nobody switches as planned here");
    }

    @Override
    public SortedMap<String, Double> phases() {
        return new TreeMap<>(phases);
    }

    @Override
    public void close() {
        closed = true;
        for (Seat seat : seats.values()) {
            seat.commands.shutdownNow();
            seat.engine.close();
        }
    }
}
